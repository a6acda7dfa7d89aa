#!/usr/bin/env python3
"""`daybook filemaker scripts`, and the clipboard XML that is generated from docs/guides/filemaker.md.

FileMaker, macOS and Windows are not involved. The loaders run with stand-ins for the clipboard.
"""

import json
import os
import re
import subprocess
import sys
import tempfile
from pathlib import Path
from xml.etree import ElementTree

from support.clipboard_xml import script_words, words
from support.harness import BINARY, ROOT, Suite
from support.paste_addresses import ACCEPTED, REFUSED
from support.wire import equal, holds

sys.path.insert(0, str(Path(ROOT, "tools")))

import filemaker_clipboard

GUIDE = Path(ROOT, "docs", "guides", "filemaker.md").read_text("utf-8")
URL = "https://example.com/daybook"
SECRET = "dbk_app_must_not_appear"
Result = subprocess.CompletedProcess[bytes]


def run(directory: Path, *command: str, typed: bytes = b"", **variables: str) -> Result:
    environment = {"PATH": f"{directory}:{os.environ['PATH']}", "HOME": str(directory), **variables}
    return subprocess.run(
        command, cwd=directory, env=environment, input=typed, capture_output=True, timeout=120, check=False
    )


def daybook(directory: Path, *flags: str, code: int = 0, **variables: str) -> Result:
    result = run(directory, BINARY, "filemaker", "scripts", *flags, typed=b"", **variables)
    equal(result.returncode, code, f"the exit code of {flags} ({result.stderr[:300]!r})")
    return result


def filled_url(result: Result) -> str:
    text = "".join(ElementTree.fromstring(result.stdout).itertext())
    (url,) = re.findall(r'"(https?://[^"]*)"', text)
    return str(url)


def up_to_date(directory: Path) -> None:
    """the generated files are those of today's guide"""
    result = run(directory, sys.executable, f"{ROOT}/tools/filemaker_clipboard.py", "--check")
    equal((result.returncode, result.stderr), (0, b""), "the check")


def read_back(directory: Path) -> None:
    """the program's XML reads back as the guide's scripts, word for word"""
    root = ElementTree.fromstring(daybook(directory, "--url", "https://audit.example:7400").stdout)
    equal((root.tag, root.attrib), ("fmxmlsnippet", {"type": "FMObjectList"}), "the root")
    pasted = {script.attrib["name"]: script_words(script) for script in root.findall("Group/Script")}
    blocks = dict(re.findall(r"\*\*Script `(Daybook [^`]+)`\*\*.*?```\n(.*?)```", GUIDE, re.DOTALL))
    equal(sorted(pasted), sorted(blocks), "the scripts")
    for name, text in blocks.items():
        equal(pasted[name], words(text), name)
    named = Path(ROOT, "Sources/Front/CConsole/files/connect.js").read_text("utf-8")
    for name in re.findall(r'code\("(Daybook [^"]+)"\)', named):
        holds(name in pasted, f"the console's instructions name {name}")


def references(directory: Path) -> None:
    """each script, field and layout exists before it is referred to"""
    (table,) = ElementTree.fromstring(daybook(directory, "--format", "table-xml").stdout)
    equal((table.tag, table.attrib["name"]), ("BaseTable", "DaybookWaiting"), "the table")
    fields = {field.attrib["name"] for field in table}
    for field in table:
        enters = field.find("AutoEnter[@value='CreationTimeStamp']") is not None
        (row,) = re.findall(rf"\| `{field.attrib['name']}` \| (\w+) \|(.*)", GUIDE)
        equal((field.attrib["dataType"].lower(), enters), (row[0], "creation" in row[1]), f"{field.attrib}")
    used: set[str] = set()
    earlier: list[dict[str, str]] = []
    for script in ElementTree.fromstring(daybook(directory).stdout).findall("Group/Script"):
        for call in script.findall("Step/Script"):
            holds(call.attrib in earlier, f"{call.attrib} comes before {script.attrib['name']}")
        for layout in script.findall("Step/Layout"):
            equal(layout.attrib["name"], "DaybookWaiting", "the layout")
        used |= set(re.findall(r"DaybookWaiting::(\w+)", " ".join(script_words(script))))
        earlier.append({key: script.attrib[key] for key in ("id", "name")})
    holds(bool(used) and used <= fields, f"the scripts use {used} of {fields}")


def unknown_steps(_: Path) -> None:
    """the generator refuses steps, options and references that it does not know"""
    for step, options, message in (
        ("Send Mail", [], "unknown step"),
        ("Show All Records", ["Restore"], "unknown options"),
        ("Commit Records/Requests", ["With dialog: Off", "Force Commit"], "unknown options"),
        ("Commit Records/Requests", ["With dialog: Perhaps"], "expected the option With dialog"),
        ("Set Variable", ["$a[2]", "Value: 1"], "expected an option"),
        ("If", ["Collapsed: On", "1"], "expected an option"),
        ("If", ["$a[$b[1]]> 2"], "]]>"),
        ("If", ['"\n\'@"'], "cannot stand in the loaders"),
        ("Perform Script", ['"Missing"'], "not among the pasted objects"),
        ("Perform Script", ['"A"'], "call each other"),
        ("Set Field", ["DaybookWaiting::Missing", "1"], "not among the pasted objects"),
    ):
        try:
            filemaker_clipboard.scripts_xml({"A": [(step, options)]}, ["Event"])
        except filemaker_clipboard.GuideError as error:
            holds(message in str(error), f"{step} {options}: {error}")
        else:
            raise AssertionError(f"{step} {options} was accepted")


def addresses(directory: Path) -> None:
    """an address is filled in with its warning, or refused without being repeated"""
    for text, url, warning in ACCEPTED:
        result = daybook(directory, "--url", text)
        equal(filled_url(result), url, text)
        equal(re.findall(r"warning: .*(own machine|not HTTPS)", result.stderr.decode()), warning, text)
    for text in (*REFUSED, "https://a/\udcff", "https://a\n/", ""):
        result = daybook(directory, "--url", text, "-o", "refused.sh", code=2)
        holds(b"the gateway's address is" in result.stderr and b"hunter2" not in result.stderr, text)
        holds(not (directory / "refused.sh").exists(), f"no file for {text}")


def connections(directory: Path) -> None:
    """the address comes from the connection flags or a login, and their token goes nowhere"""
    logins = directory / ".config" / "daybook" / "connections"
    logins.parent.mkdir(parents=True)
    logins.write_text(json.dumps({"name": "saved", "to": "https://saved.example:1", "token": SECRET}) + "\n")
    logins.chmod(0o600)
    (directory / "token").write_text(SECRET)
    variable = {"DAYBOOK_TO": "https://variable.example"}
    for flags, variables, base in (
        ([], {}, "http://127.0.0.1:7400"),
        ([], variable, "https://variable.example:7400"),
        (["--as", "saved"], variable, "https://saved.example:1"),
        (["--to", "https://a.example,https://b.example"], {"DAYBOOK_AS": "saved"}, "https://a.example:7400"),
        (["--as", "saved", "--url", URL, "--token-file", "token"], {}, URL),
    ):
        result = daybook(directory, *flags, code=0, DAYBOOK_TOKEN=SECRET, **variables)
        equal(filled_url(result), f"{base}/api/v1/", f"{flags}")
        holds(SECRET.encode() not in result.stdout + result.stderr, "the token is not printed")
        holds(b"PASTE-TOKEN-HERE" in result.stdout, "the token's place is marked")
    holds(b"use --url" in daybook(directory, "--to", URL, code=2).stderr, "--to with a path names --url")


def files(directory: Path) -> None:
    """a file's name chooses its format, and no file is replaced"""
    for name, form, advice in (("a b.sh", "macos", b"sh 'a b.sh'"), ("a.PS1", "windows", b'-File "a.PS1"')):
        result = daybook(directory, "-o", name)
        holds(result.stdout == b"" and advice in result.stderr, f"the instructions {result.stderr!r}")
        written = daybook(directory, "--format", form).stdout
        daybook(directory, "-o", name, "--url", URL, code=4)
        equal((directory / name).read_bytes(), written, name)
    # Windows PowerShell 5.1 would read the file in the system's code page.
    holds((directory / "a.PS1").read_bytes().startswith(b"\xef\xbb\xbf#"), "the byte order mark")
    daybook(directory, "--format", "linux", code=2)


def snippets(directory: Path) -> dict[str, bytes]:
    forms = {"XMTB": "table-xml", "XMSC": "xml"}
    return {kind: daybook(directory, "--url", URL, "--format", form).stdout for kind, form in forms.items()}


def macos_loader(directory: Path) -> None:
    """the loader for macOS gives osascript the table and then the scripts, and stops if that fails"""
    daybook(directory, "--url", URL, "-o", "paste.sh")
    commands = {
        kind: f"set the clipboard to «data {kind}{xml.hex()}»" for kind, xml in snippets(directory).items()
    }
    (directory / "osascript").write_text('#!/bin/sh\ncat >> received\nexit "${CODE:-0}"\n')
    (directory / "osascript").chmod(0o755)
    for arguments, typed, kinds in (
        ([], b"\n", ["XMTB", "XMSC"]),
        ([], b"", ["XMTB"]),
        (["table"], b"", ["XMTB"]),
        (["scripts"], b"", ["XMSC"]),
    ):
        equal(run(directory, "sh", "paste.sh", *arguments, typed=typed).returncode, 0, "the exit code")
        received = (directory / "received").read_text("utf-8").splitlines()
        holds(received == [commands[kind] for kind in kinds], f"the clipboard gets {kinds}")
        (directory / "received").unlink()
    failed = run(directory, "sh", "paste.sh", typed=b"\n", CODE="1")
    equal((failed.returncode, failed.stdout), (1, b""), "after a failure")


def main() -> int:
    suite = Suite()
    for check in (
        up_to_date,
        read_back,
        references,
        unknown_steps,
        addresses,
        connections,
        files,
        macos_loader,
    ):
        with suite.check(check.__doc__), tempfile.TemporaryDirectory() as directory:
            check(Path(directory))
    return int(suite.finish())


if __name__ == "__main__":
    sys.exit(main())
