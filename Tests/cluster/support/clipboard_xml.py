"""Reads FileMaker's clipboard XML back into the text of scripts.

It shares no code with tools/filemaker_clipboard.py or with the parser of the guide. A step is known by its id
and its exact children, as FileMaker would know it.
"""

import re
from xml.etree.ElementTree import Element

# For each id: the name, and the forms as children, then options. `Tag=x` is a required state or value, and
# `{Tag}` in the options is that child's content.
STEPS: dict[int, tuple[str, dict[str, str]]] = {
    1: (
        "Perform Script",
        {"Script": '"{Script}"', "Calculation Script": '"{Script}" ; Parameter: {Calculation}'},
    ),
    6: ("Go to Layout", {"LayoutDestination=SelectedLayout Layout": '"{Layout}"'}),
    7: ("New Record/Request", {"": ""}),
    9: ("Delete Record/Request", {"NoInteract=True": "With dialog: Off"}),
    16: (
        "Go to Record/Request/Page",
        {
            "NoInteract=False RowPageLocation=First": "First",
            "NoInteract=False RowPageLocation=Last": "Last",
            "NoInteract=False Exit=True RowPageLocation=Next": "Next ; Exit after last: On",
            "NoInteract=False Exit=False RowPageLocation=Next": "Next",
        },
    ),
    23: ("Show All Records", {"": ""}),
    51: ("Revert Record/Request", {"NoInteract=True": "With dialog: Off"}),
    55: ("Enter Browse Mode", {"Pause=False": "Pause: Off"}),
    68: ("If", {"Restore=False Calculation": "{Calculation}"}),
    69: ("Else", {"Restore=False": ""}),
    70: ("End If", {"": ""}),
    71: ("Loop", {"Restore=False FlushType=Always": ""}),
    72: ("Exit Loop If", {"Calculation": "{Calculation}"}),
    73: ("End Loop", {"": ""}),
    75: (
        "Commit Records/Requests",
        {"NoInteract=True Option=False ESSForceCommit=False": "With dialog: Off"},
    ),
    76: ("Set Field", {"Calculation Field": "{Field} ; {Calculation}"}),
    85: ("Allow User Abort", {"Set=True": "On", "Set=False": "Off"}),
    86: ("Set Error Capture", {"Set=True": "On", "Set=False": "Off"}),
    89: ("# (comment)", {"Text": "{Text}"}),
    103: ("Exit Script", {"": "Text Result:", "Calculation": "Text Result: {Calculation}"}),
    121: ("Close Window", {"LimitToWindowsOfCurrentFile=True Window=Current": "Current Window"}),
    122: (
        "New Window",
        {
            "LayoutDestination=SelectedLayout Name NewWndStyles Layout": (
                'Style: {NewWndStyles} ; Name: {Name} ; Using layout: "{Layout}"'
            )
        },
    ),
    123: (
        "Select Window",
        {"LimitToWindowsOfCurrentFile=True Window=ByName Name": "Name: {Name} ; Current file"},
    ),
    125: ("Else If", {"Restore=False Calculation": "{Calculation}"}),
    133: ("Open Record/Request", {"": ""}),
    141: ("Set Variable", {"Value Repetition Name": "{Name} ; Value: {Value}"}),
    160: (
        "Insert from URL",
        {
            "NoInteract=True DontEncodeURL=False SelectAll=True VerifySSLCertificates=True "
            "CURLOptions Calculation Text Field": (
                "Verify SSL Certificates ; Select ; With dialog: Off ; Target: {Field} ; {Calculation} ; "
                "cURL options: {CURLOptions}"
            )
        },
    ),
}


def content(child: Element) -> str:
    if "table" in child.attrib:
        return f"{child.attrib['table']}::{child.attrib['name']}"
    return child.get("name") or child.get("Style") or child.findtext("Calculation") or child.text or ""


def step_text(step: Element) -> str:
    name, forms = STEPS[int(step.attrib["id"])]
    assert (step.tag, step.get("name"), step.get("enable")) == ("Step", name, "True"), "the step"
    assert step.findtext("Repetition/Calculation", "1") == "1", "the repetition"
    form = " ".join("=".join(filter(None, (c.tag, c.get("state"), c.get("value")))) for c in step)
    options = forms[form].format_map({child.tag: content(child) for child in step})
    if name == "# (comment)":
        return f"# {options}"
    return f"{name} [ {options} ]" if options else name


def words(script: str) -> list[str]:
    """Without layout, and with ASCII operators. Strings stay as they are."""
    operators = {"≠": "<>", "≤": "<=", "≥": ">="}
    return [operators.get(word, word) for word in re.findall(r'"(?:\\.|[^"\\])*"|[^\s"]+|"', script)]


def script_words(script: Element) -> list[str]:
    return words("\n".join(step_text(step) for step in script))
