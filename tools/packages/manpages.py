"""Man pages of section 1: one for the program, and one for each command or group of commands."""

import time

from packages.helptexts import Command, Flag, Program

FILES = [
    ("/etc/daybook/", "genesis, certificates, and flags of the services as variables"),
    ("/var/lib/daybook/", "data of the services"),
    ("/usr/share/doc/daybook/docs/", "guides and reference"),
]


def escaped(text: str) -> str:
    """The text as roff prints it; signs that it would replace by typographic ones stay."""
    for sign, name in (("\\", "\\e"), ("-", "\\-"), ("'", "\\(aq"), ("`", "\\(ga"), ("^", "\\(ha")):
        text = text.replace(sign, name)
    return "\\&" + text if text.startswith(".") else text


def header(title: str, program: Program, epoch: int) -> list[str]:
    day = time.strftime("%Y-%m-%d", time.gmtime(epoch))
    return [f'.TH {title.upper()} 1 {day} "Daybook {program.version}" "Daybook"', ".SH NAME"]


def row(term: str, meaning: str) -> list[str]:
    return [".TP", f".B {term}", escaped(meaning)]


def option(flag: Flag) -> list[str]:
    value = f" \\fI{escaped(flag.value)}" if flag.value else ""
    short = f", \\fB{escaped(flag.short)}\\fR" if flag.short else ""
    return [".TP", f"\\fB\\-\\-{escaped(flag.name)}\\fR{value}\\fR{short}", escaped(flag.meaning)]


def literal(lines: list[str]) -> list[str]:
    return [".PP", ".nf", ".RS 2", *map(escaped, lines), ".RE", ".fi"]


def paragraphs(lines: list[str]) -> list[str]:
    """Prose is filled anew; lines that begin with two spaces stay as they are."""
    page: list[str] = []
    shown: list[str] = []
    for line in [*lines, ""]:
        if line.startswith("  "):
            shown.append(line.strip())
            continue
        if shown:
            page += [*literal(shown), *([".PP"] if line else [])]
            shown = []
        page.append(escaped(line) if line else ".PP")
    return page[:-1]


def synopsis(command: Command) -> list[str]:
    arguments = "".join(f" \\fI{escaped(word)}\\fR" for word in command.arguments)
    flags = "" if "[FLAGS]" in command.arguments else " [\\fIFLAGS\\fR]"
    return [f"\\fBdaybook {escaped(command.name)}\\fR{arguments}{flags}"]


def one_command(command: Command) -> list[str]:
    description = [".SH DESCRIPTION", *paragraphs(command.description)] if command.description else []
    return [
        *(".SH SYNOPSIS", *synopsis(command), *description),
        *([".SH OPTIONS"] if command.flags else []),
        *(line for flag in command.flags for line in option(flag)),
        *(".SH EXAMPLES", *literal(command.examples)[1:]),
    ]


def several_commands(commands: list[Command]) -> list[str]:
    """A section for each; flags that all of them have are explained once, behind them."""
    common = [flag for flag in commands[0].flags if all(flag in command.flags for command in commands)]
    page = [".SH SYNOPSIS"]
    for command in commands:
        page += [*synopsis(command), ".br"]
    del page[-1]
    page.append(".SH COMMANDS")
    for command in commands:
        summary = command.summary[0].upper() + command.summary[1:] + "."
        page += [f".SS daybook {escaped(command.name)}", escaped(summary)]
        if command.description:
            page += [".PP", *paragraphs(command.description)]
        for flag in command.flags:
            if flag not in common:
                page += option(flag)
        page += literal(command.examples)
    if common:
        page += [".SH COMMON OPTIONS", *(line for flag in common for line in option(flag))]
    return page


def program_page(program: Program, epoch: int) -> list[str]:
    page = [
        *header("daybook", program, epoch),
        f"daybook \\- {escaped(program.summary)}",
        *(".SH SYNOPSIS", "\\fBdaybook\\fR \\fICOMMAND\\fR [\\fIFLAGS\\fR]", ".SH COMMANDS"),
    ]
    for command in program.commands:
        page += row(escaped(command.name), command.summary)
    page.append(".SH NOTES")
    for note in program.notes:
        page += [escaped(note), ".PP"]
    page[-1] = ".SH FILES"
    for path, meaning in FILES:
        page += row(path, meaning)
    return [*page, ".SH SEE ALSO", *see_also([f"daybook-{group}" for group in program.groups()])]


def see_also(names: list[str]) -> list[str]:
    return [f".BR {escaped(name)} (1){',' if name != names[-1] else ''}" for name in names]


def man_pages(program: Program, epoch: int) -> dict[str, str]:
    """The pages by the names of their files."""
    pages = {"daybook.1": program_page(program, epoch)}
    for group, commands in program.groups().items():
        single = len(commands) == 1 and commands[0].name == group
        summary = commands[0].summary if single else "; ".join(command.summary for command in commands)
        pages[f"daybook-{group}.1"] = [
            *header(f"daybook-{group}", program, epoch),
            f"daybook\\-{group} \\- {escaped(summary)}",
            *(one_command(commands[0]) if single else several_commands(commands)),
            *(".SH SEE ALSO", *see_also(["daybook"])),
        ]
    return {name: "\n".join(lines) + "\n" for name, lines in pages.items()}
