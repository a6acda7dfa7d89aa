#!/usr/bin/env python3
"""Writes FileMaker's clipboard XML for the manual's scripts and their table.

    tools/filemaker_clipboard.py [--check]

The scripts are read from docs/reference/filemaker-scripts.txt, and the table from docs/guides/filemaker.md.
The files go into Sources/Features/CConsole/files. Claris does not document the format, and FileMaker is reported
to drop unexpected parts without a message. So ids, names, order and indentation follow public examples
(docs/reference/tested-with.md names them), and a step or option that is not known here is an error.
"""

import argparse
import graphlib
import re
import sys
from collections.abc import Callable, Iterable
from pathlib import Path
from xml.sax.saxutils import escape, quoteattr

ROOT = Path(__file__).resolve().parent.parent
sys.path.insert(0, str(ROOT / "Tests" / "cluster"))

from support import filemaker_guide
from support.filemaker_guide import STRING, Step

FILES = ROOT / "Sources" / "Features" / "CConsole" / "files"
TABLE = "DaybookWaiting"
EXAMPLE_URL = "https://audit.example:7400/api/v1/"
TOKEN_TEXT = "PASTE-TOKEN-HERE"
# FileMaker resolves a reference by its id first, and then by its name. So the ids are some that a file is
# unlikely to have.
FIRST_ID = 9001
DATA_TYPES = {"text": "Text", "number": "Number", "timestamp": "TimeStamp"}
# FileMaker is reported to read a window's style from these bits alone.
WINDOW_STYLES = {"Document": 1076299266, "Card": 3222339600}
ASCII_OPERATORS = {"≠": "<>", "≤": "<=", "≥": ">="}
# Text that would end a loader's quoted XML, or that would be taken for a marker of its template.
RESERVED = re.compile(r"^\s*['‘’‚‛]@|DAYBOOK_XML|@TABLE@|@SCRIPTS@", re.MULTILINE)

# A line of XML. A calculation counts as one, because its own lines are not indented.
Lines = list[str]


class GuideError(Exception):
    """The guide has something that cannot be written as clipboard XML."""


def start_tag(name: str, attributes: dict[str, object]) -> str:
    return f"<{name}" + "".join(f" {key}={quoteattr(str(value))}" for key, value in attributes.items())


def element(tag: str, children: Iterable[str] = (), **attributes: object) -> Lines:
    lines = ["  " + line for line in children]
    start = start_tag(tag, attributes)
    return [start + ">", *lines, f"</{tag}>"] if lines else [start + "/>"]


def text_element(tag: str, text: str) -> Lines:
    return [f"<{tag}>{escape(text)}</{tag}>"]


def states(**values: bool) -> Lines:
    return [line for tag, value in values.items() for line in element(tag, state=value)]


def calculation(text: str, inside: str = "") -> Lines:
    if not text or "]]>" in text:
        raise GuideError(f"a calculation is empty or contains ]]>: {text}")
    text = re.sub(f"{STRING}|[≠≤≥]", lambda found: ASCII_OPERATORS.get(found[0], found[0]), text)
    lines = [f"<Calculation><![CDATA[{text}]]></Calculation>"]
    return element(inside, lines) if inside else lines


class Options:
    """The options of one step. Each is removed when it is used, so that unknown ones remain."""

    def __init__(self, options: list[str], scripts: list[str], fields: list[str]) -> None:
        self.remaining = list(options)
        self.scripts = scripts
        self.fields = fields

    def flag(self, name: str) -> bool:
        if name not in self.remaining:
            return False
        self.remaining.remove(name)
        return True

    def optional(self, label: str) -> str | None:
        for option in self.remaining:
            if option.startswith(label + ":"):
                self.remaining.remove(option)
                return option.removeprefix(label + ":").strip()
        return None

    def labelled(self, label: str, *allowed: str) -> str:
        value = self.optional(label)
        if value is None or allowed and value not in allowed:
            raise GuideError(f"expected the option {label}: {' or '.join(allowed) or '…'}")
        return value

    def is_on(self, label: str) -> bool:
        return self.labelled(label, "On", "Off") == "On"

    def next(self, pattern: str = r"(?![A-Za-z ()]+:\s).+") -> str:
        """The first option, which by default must have no label."""
        if not self.remaining or not re.fullmatch(pattern, self.remaining[0], re.DOTALL):
            raise GuideError(f"expected an option of the form {pattern}, found {self.remaining[:1]}")
        return self.remaining.pop(0)

    def optional_calculation(self, label: str, inside: str = "") -> Lines:
        text = self.optional(label)
        return calculation(text, inside) if text else []


def reference_id(name: str, known: list[str]) -> int:
    if name not in known:
        raise GuideError(f"{name} is not among the pasted objects {known}")
    return FIRST_ID + known.index(name)


def layout(quoted: str) -> Lines:
    return element("Layout", id=reference_id(quoted, [f'"{TABLE}"']), name=TABLE)


def switch(options: Options) -> Lines:
    return states(Set=options.next("On|Off") == "On")


def condition(options: Options) -> Lines:
    return states(Restore=False) + calculation(options.next())


def perform_script(options: Options) -> Lines:
    name = options.next(STRING)[1:-1]
    script = element("Script", id=reference_id(name, options.scripts), name=name)
    return options.optional_calculation("Parameter") + script


def set_variable(options: Options) -> Lines:
    name = text_element("Name", options.next(r"\$\$?\w+"))
    return calculation(options.labelled("Value"), "Value") + calculation("1", "Repetition") + name


def insert_from_url(options: Options) -> Lines:
    flags = states(
        NoInteract=not options.is_on("With dialog"),
        DontEncodeURL=False,
        SelectAll=options.flag("Select"),
        VerifySSLCertificates=options.flag("Verify SSL Certificates"),
    )
    target = options.labelled("Target")
    if not target.startswith("$"):
        raise GuideError(f"the target {target} is not a variable")
    curl = options.optional_calculation("cURL options", "CURLOptions")
    return flags + curl + calculation(options.next()) + element("Text") + text_element("Field", target)


def new_window(options: Options) -> Lines:
    style = options.labelled("Style", *WINDOW_STYLES)
    has_frame, dims = ("No", "Yes") if style == "Card" else ("Yes", "No")
    shown = {"Close": "Yes"} | dict.fromkeys(("Minimize", "Maximize", "Resize"), has_frame)
    bars = {"DimParentWindow": dims, "Toolbars": has_frame, "MenuBar": has_frame}
    return [
        *element("LayoutDestination", value="SelectedLayout"),
        *options.optional_calculation("Name", "Name"),
        *element("NewWndStyles", (), **bars, Style=style, **shown, Styles=WINDOW_STYLES[style]),
        *layout(options.labelled("Using layout")),
    ]


def close_window(options: Options) -> Lines:
    options.next("Current Window")
    return states(LimitToWindowsOfCurrentFile=True) + element("Window", value="Current")


def select_window(options: Options) -> Lines:
    limit = states(LimitToWindowsOfCurrentFile=options.flag("Current file"))
    return limit + element("Window", value="ByName") + calculation(options.labelled("Name"), "Name")


def go_to_layout(options: Options) -> Lines:
    return element("LayoutDestination", value="SelectedLayout") + layout(options.next(STRING))


def set_field(options: Options) -> Lines:
    name = options.next(rf"{TABLE}::\w+").removeprefix(f"{TABLE}::")
    field = element("Field", table=TABLE, id=reference_id(name, options.fields), name=name)
    return calculation(options.next()) + field


def go_to_record(options: Options) -> Lines:
    location = options.next("First|Last|Next")
    exits = states(Exit=options.flag("Exit after last: On")) if location == "Next" else []
    return states(NoInteract=False) + exits + element("RowPageLocation", value=location)


def dialog(options: Options) -> Lines:
    return states(NoInteract=not options.is_on("With dialog"))


def no_children(_: Options) -> Lines:
    return []


STEPS: dict[str, tuple[int, Callable[[Options], Lines]]] = {
    "Perform Script": (1, perform_script),
    "Go to Layout": (6, go_to_layout),
    "New Record/Request": (7, no_children),
    "Delete Record/Request": (9, dialog),
    "Go to Record/Request/Page": (16, go_to_record),
    "Show All Records": (23, no_children),
    "Revert Record/Request": (51, dialog),
    "Enter Browse Mode": (55, lambda options: states(Pause=options.is_on("Pause"))),
    "If": (68, condition),
    "Else": (69, lambda _: states(Restore=False)),
    "End If": (70, no_children),
    "Loop": (71, lambda _: states(Restore=False) + element("FlushType", value="Always")),
    "Exit Loop If": (72, lambda options: calculation(options.next())),
    "End Loop": (73, no_children),
    "Commit Records/Requests": (
        75,
        lambda options: dialog(options) + states(Option=False, ESSForceCommit=False),
    ),
    "Set Field": (76, set_field),
    "Allow User Abort": (85, switch),
    "Set Error Capture": (86, switch),
    "#": (89, lambda options: text_element("Text", options.next(".*"))),
    "Exit Script": (103, lambda options: options.optional_calculation("Text Result")),
    "Close Window": (121, close_window),
    "New Window": (122, new_window),
    "Select Window": (123, select_window),
    "Else If": (125, condition),
    "Open Record/Request": (133, no_children),
    "Set Variable": (141, set_variable),
    "Insert from URL": (160, insert_from_url),
}


def step_lines(name: str, options: Options) -> Lines:
    if name not in STEPS:
        raise GuideError("unknown step")
    step_id, write = STEPS[name]
    children = write(options)
    if options.remaining:
        raise GuideError(f"unknown options {options.remaining}")
    return element("Step", children, enable=True, id=step_id, name="# (comment)" if name == "#" else name)


def paste_order(scripts: dict[str, list[Step]]) -> list[str]:
    """Each script after those that it calls, so that a reference exists when it is pasted."""
    calls = {
        name: [options[0].strip('"') for step, options in steps if step == "Perform Script" and options]
        for name, steps in scripts.items()
    }
    try:
        return [name for name in graphlib.TopologicalSorter(calls).static_order() if name in scripts]
    except graphlib.CycleError as error:
        raise GuideError(f"scripts call each other: {error.args[1]}") from None


def snippet(lines: Lines) -> str:
    declaration = '<?xml version="1.0" encoding="UTF-8"?>'
    text = "\n".join([declaration, *element("fmxmlsnippet", lines, type="FMObjectList")]) + "\n"
    if found := RESERVED.search(text):
        raise GuideError(f"{found[0].strip()} cannot stand in the loaders")
    return text


def scripts_xml(scripts: dict[str, list[Step]], fields: list[str]) -> str:
    order = paste_order(scripts)
    lines: Lines = []
    for name in order:
        steps: Lines = []
        for step, options in scripts[name]:
            try:
                steps += step_lines(step, Options(options, order, fields))
            except GuideError as error:
                raise GuideError(f"{name}: {step}: {error}") from None
        script_id = reference_id(name, order)
        lines += element("Script", steps, includeInMenu=False, runFullAccess=False, id=script_id, name=name)
    folder_id = FIRST_ID - 1
    return snippet(
        element("Group", lines, groupCollapsed=False, includeInMenu=False, id=folder_id, name="Daybook")
    )


def field_lines(number: int, name: str, kind: str, content: str) -> Lines:
    def off(*names: str) -> dict[str, bool]:
        return dict.fromkeys(names, False)

    enters_time = "auto-enters the creation timestamp" in content
    if kind not in DATA_TYPES or "enters" in content and not enters_time:
        raise GuideError(f"the field {name} has an unknown type or option: {kind}, {content}")
    rules = ("NotEmpty", "Unique", "Existing", "StrictValidation")
    automatic = {"value": "CreationTimeStamp"} if enters_time else {}
    entered = automatic | off("constant", "furigana", "lookup", "calculation")
    validated = off("message", "maxLength", "valuelist", "calculation", "alwaysValidateCalculation")
    checks = [line for rule in rules for line in element(rule, value=False)]
    index = {"autoIndex": True, "index": "None", "indexLanguage": "English", "global": False}
    children = [
        *element("Comment"),
        *element("AutoEnter", element("ConstantData"), allowEditing=True, **entered),
        *element("Validation", checks, **validated, type="OnlyDuringDataEntry"),
        *element("Storage", (), **index, maxRepetition=1),
    ]
    return element("Field", children, id=number, dataType=DATA_TYPES[kind], fieldType="Normal", name=name)


def table_xml(fields: list[list[str]]) -> str:
    lines = [line for number, field in enumerate(fields, 1) for line in field_lines(number, *field)]
    return snippet(element("BaseTable", lines, comment="", name=TABLE))


def guide_fields() -> list[list[str]]:
    """The name, type and content of each field, from the first Markdown table after the queue's name."""
    text = filemaker_guide.MANUAL.partition(f"The table `{TABLE}`")[2]
    table = re.search(r"(?:^ *\|.*\n)+", text, re.MULTILINE)
    rows = [[cell.strip(" `") for cell in row.split("|")] for row in table[0].splitlines()] if table else []
    if len(rows) < 3 or rows[0][1:4] != ["field", "type", "content"]:
        raise GuideError(f"the fields of {TABLE} are not listed")
    return [row[1:4] for row in rows[2:]]


def generate() -> dict[Path, str]:
    # The guide's other scripts are examples.
    scripts = {
        name: steps for name, steps in filemaker_guide.scripts().items() if name.startswith("Daybook ")
    }
    fields = guide_fields()
    xml = scripts_xml(scripts, [field[0] for field in fields])
    if xml.count(EXAMPLE_URL) != 1 or TOKEN_TEXT not in xml:
        raise GuideError(f"the scripts must contain {EXAMPLE_URL} once, and {TOKEN_TEXT}")
    return {FILES / "filemaker-scripts.xml": xml, FILES / "filemaker-table.xml": table_xml(fields)}


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("--check", action="store_true", help="write nothing; fail if a file is out of date")
    checks_only: bool = parser.parse_args().check
    try:
        files = generate()
    except GuideError as error:
        print(f"filemaker-scripts.txt or filemaker.md: {error}", file=sys.stderr)
        return 1
    stale = [path for path, text in files.items() if not path.exists() or path.read_bytes() != text.encode()]
    for path in stale:
        if checks_only:
            print(f"{path.name} is out of date: run tools/filemaker_clipboard.py", file=sys.stderr)
        else:
            path.write_bytes(files[path].encode())
    return int(checks_only and bool(stale))


if __name__ == "__main__":
    sys.exit(main())
