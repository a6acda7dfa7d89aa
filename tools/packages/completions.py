"""Completions of commands, flags and file names for bash, zsh and fish."""

from packages.helptexts import DIRECTORY_VALUES, FILE_VALUES, Command, Flag, Program

BASH = """\
# Completions of daybook for bash.
_daybook() {{
    local current=${{COMP_WORDS[COMP_CWORD]}} previous=${{COMP_WORDS[COMP_CWORD - 1]}}
    local words='' flags='' files='' arguments=''
    COMPREPLY=()
    # The words before the cursor.
    case "${{COMP_WORDS[*]:1:COMP_CWORD - 1}} " in
{cases}
    esac
    # Of --flag=VALUE, bash makes three words.
    if [[ $current == = ]]; then
        current=''
    elif [[ $previous == = ]]; then
        previous=${{COMP_WORDS[COMP_CWORD - 2]}}
    fi
    if [[ " $files " == *" $previous "* || ($current != -* && $arguments == files) ]]; then
        compopt -o filenames 2>/dev/null
        mapfile -t COMPREPLY < <(compgen -f -- "$current")
    elif [[ -n $words || $current == -* ]]; then
        mapfile -t COMPREPLY < <(compgen -W "$words $flags" -- "$current")
    fi
}}
complete -F _daybook daybook
"""

ZSH = """\
#compdef daybook
# Completions of daybook for zsh.
_daybook() {{
    local -a rows
    # The words before the cursor.
    case "${{(j: :)words[2,CURRENT-1]}} " in
{cases}
    esac
    if (($#rows)); then _describe command rows; fi
}}
_daybook "$@"
"""

FISH = """\
# Completions of daybook for fish.
function __daybook_behind -d 'these are the words before the cursor'
    test (commandline -opc | string join ' ') = "$argv"
end
function __daybook_on -d 'the words before the cursor begin with these'
    string match -q -- "$argv *" (commandline -opc | string join ' ')' '
end
complete -c daybook -f
{rows}
"""


def takes_files(values: list[str]) -> bool:
    return any(value in FILE_VALUES for value in values)


def single(commands: list[Command]) -> bool:
    return " " not in commands[0].name


def meanings(program: Program) -> dict[str, str]:
    """What the first word of a command means; of a group, the words that may follow."""
    return {
        group: commands[0].summary
        if single(commands)
        else ", ".join(command.name.split()[1] for command in commands)
        for group, commands in program.groups().items()
    }


# bash


def bash(program: Program) -> str:
    cases = [f"    ' ') words='{' '.join(program.groups())} help' ;;"]
    for group, commands in program.groups().items():
        if not single(commands):
            words = " ".join(command.name.split()[1] for command in commands)
            cases.append(f"    '{group} ') words='{words}' ;;")
        for command in commands:
            flags = " ".join(f"--{flag.name}" for flag in command.flags)
            files = " ".join(f"--{flag.name}" for flag in command.flags if flag.value in FILE_VALUES)
            cases += [
                f"    '{command.name} '*)",
                f"        flags='{flags} --help'",
                *([f"        files='{files}'"] if files else []),
                *(["        arguments=files"] if takes_files(command.arguments) else []),
                "        ;;",
            ]
    return BASH.format(cases="\n".join(cases))


# zsh


def zsh_text(text: str) -> str:
    """For use between apostrophes, in a place where colons and brackets mean something."""
    for sign in "\\:[]":
        text = text.replace(sign, "\\" + sign)
    return text.replace("'", "'\\''")


def zsh_option(flag: Flag) -> str:
    value = ""
    if flag.value:
        action = "_files -/" if flag.value in DIRECTORY_VALUES else "_files" * (flag.value in FILE_VALUES)
        value = f":{zsh_text(flag.value)}:{action or ' '}"
    return f"'*--{flag.name}{'=' if flag.value else ''}[{zsh_text(flag.meaning)}]{value}'"


def zsh_arguments(command: Command) -> str:
    """The command's own words are shifted away, so that the others are counted from it."""
    shifted = command.name.count(" ") + 1
    options = [zsh_option(flag) for flag in command.flags]
    files = ["'*:file:_files'"] if takes_files(command.arguments) else []
    call = " \\\n            ".join(["_arguments -S", *options, *files])
    return f"shift {shifted} words; ((CURRENT -= {shifted}))\n        {call}"


def zsh_rows(pattern: str, rows: dict[str, str]) -> list[str]:
    described = [f"        '{word}:{zsh_text(meaning)}'" for word, meaning in rows.items()]
    return [f"    '{pattern} ') rows=(", *described, "        ) ;;"]


def zsh(program: Program) -> str:
    cases = zsh_rows("", meanings(program))
    for group, commands in program.groups().items():
        if not single(commands):
            rows = {command.name.split()[1]: command.summary for command in commands}
            cases += zsh_rows(group, rows)
        for command in commands:
            cases += [f"    '{command.name} '*)", f"        {zsh_arguments(command)}", "        ;;"]
    return ZSH.format(cases="\n".join(cases))


# fish


def fish_text(text: str) -> str:
    return "'" + text.replace("\\", "\\\\").replace("'", "\\'") + "'"


def fish_rows(words: str, rows: dict[str, str]) -> list[str]:
    return [
        f"complete -c daybook -n '__daybook_behind {words}' -a {word} -d {fish_text(meaning)}"
        for word, meaning in rows.items()
    ]


def fish(program: Program) -> str:
    rows = fish_rows("daybook", meanings(program))
    for group, commands in program.groups().items():
        if not single(commands):
            words = {command.name.split()[1]: command.summary for command in commands}
            rows += fish_rows(f"daybook {group}", words)
        for command in commands:
            on = f"complete -c daybook -n '__daybook_on daybook {command.name}'"
            if takes_files(command.arguments):
                rows.append(f"{on} -F")
            for flag in command.flags:
                value = " -r" * bool(flag.value) + " -F" * (flag.value in FILE_VALUES)
                rows.append(f"{on} -l {flag.name}{value} -d {fish_text(flag.meaning)}")
    return FISH.format(rows="\n".join(rows))
