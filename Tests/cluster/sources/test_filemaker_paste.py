"""`daybook filemaker scripts`, and the clipboard XML that is generated from the manual's listings.

FileMaker, macOS and Windows are not involved. The loaders run with stand-ins for the clipboard.
"""

import json
import os
import re
import subprocess
import sys
from pathlib import Path
from xml.etree import ElementTree

import filemaker_clipboard
import pytest
from support.clipboard_xml import script_words, words
from support.harness import ROOT
from support.paste_addresses import ACCEPTED, REFUSED
from support.program import daybook

GUIDE = Path(ROOT, "docs", "guides", "filemaker.md").read_text("utf-8")
LISTINGS = Path(ROOT, "docs", "reference", "filemaker-scripts.txt").read_text("utf-8")
URL = "https://example.com/daybook"
SECRET = "dbk_app_must_not_appear"


def at_home(scratch, **variables):
    """Options for a process that has `scratch` as its home, its directory and the start of its path."""
    return {
        "cwd": scratch,
        "env": {"PATH": f"{scratch}:{os.environ['PATH']}", "HOME": str(scratch), **variables},
    }


def run(scratch, *command, typed=b"", **variables):
    options = at_home(scratch, **variables)
    return subprocess.run(command, input=typed, capture_output=True, timeout=120, check=False, **options)


def generate(scratch, *flags, code=0, **variables):
    return daybook("filemaker", "scripts", *flags, code=code, text=False, **at_home(scratch, **variables))


def filled_url(result):
    text = "".join(ElementTree.fromstring(result.stdout).itertext())
    (url,) = re.findall(r'"(https?://[^"]*)"', text)
    return str(url)


def snippets(scratch):
    forms = {"XMTB": "table-xml", "XMSC": "xml"}
    return {kind: generate(scratch, "--url", URL, "--format", form).stdout for kind, form in forms.items()}


def test_the_generated_files_are_those_of_the_current_guide(scratch):
    result = run(scratch, sys.executable, f"{ROOT}/tools/filemaker_clipboard.py", "--check")
    assert (result.returncode, result.stderr) == (0, b"")


def test_the_xml_reads_back_as_the_scripts_of_the_guide_word_for_word(scratch):
    root = ElementTree.fromstring(generate(scratch, "--url", "https://audit.example:7400").stdout)
    assert (root.tag, root.attrib) == ("fmxmlsnippet", {"type": "FMObjectList"})
    pasted = {script.attrib["name"]: script_words(script) for script in root.findall("Group/Script")}
    blocks = dict(re.findall(r"\*\*Script `(Daybook [^`]+)`\*\*.*?```\n(.*?)```", LISTINGS, re.DOTALL))
    assert sorted(pasted) == sorted(blocks)
    for name, text in blocks.items():
        assert pasted[name] == words(text), name
    named = Path(ROOT, "Sources/Features/CConsole/files/connect.js").read_text("utf-8")
    for name in re.findall(r'code\("(Daybook [^"]+)"\)', named):
        assert name in pasted, f"the console's instructions name {name}"


def test_each_script_field_and_layout_exists_before_it_is_referred_to(scratch):
    (table,) = ElementTree.fromstring(generate(scratch, "--format", "table-xml").stdout)
    assert (table.tag, table.attrib["name"]) == ("BaseTable", "DaybookWaiting")
    fields = {field.attrib["name"] for field in table}
    for field in table:
        enters = field.find("AutoEnter[@value='CreationTimeStamp']") is not None
        (row,) = re.findall(rf"\| `{field.attrib['name']}` \| (\w+) \|(.*)", GUIDE)
        assert (field.attrib["dataType"].lower(), enters) == (row[0], "creation" in row[1]), f"{field.attrib}"
    used = set()
    earlier = []
    for script in ElementTree.fromstring(generate(scratch).stdout).findall("Group/Script"):
        for call in script.findall("Step/Script"):
            assert call.attrib in earlier, f"{call.attrib} comes before {script.attrib['name']}"
        for layout in script.findall("Step/Layout"):
            assert layout.attrib["name"] == "DaybookWaiting"
        used |= set(re.findall(r"DaybookWaiting::(\w+)", " ".join(script_words(script))))
        earlier.append({key: script.attrib[key] for key in ("id", "name")})
    assert bool(used) and used <= fields, f"the scripts use {used} of {fields}"


def test_the_generator_refuses_steps_options_and_references_that_it_does_not_know():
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
        with pytest.raises(filemaker_clipboard.GuideError, match=re.escape(message)):
            filemaker_clipboard.scripts_xml({"A": [(step, options)]}, ["Event"])


def test_an_address_is_filled_in_with_its_warning_or_refused_without_being_repeated(scratch):
    for text, url, warning in ACCEPTED:
        result = generate(scratch, "--url", text)
        assert filled_url(result) == url, text
        assert re.findall(r"warning: .*(own machine|not HTTPS)", result.stderr.decode()) == warning, text
    for text in (*REFUSED, "https://a/\udcff", "https://a\n/", "", "https://a,", "https://a,b"):
        result = generate(scratch, "--url", text, "-o", "refused.sh", code=2)
        assert b"the gateway's address is" in result.stderr and b"hunter2" not in result.stderr, text
        assert not (scratch / "refused.sh").exists(), f"no file for {text}"


def test_the_address_comes_from_the_connection_flags_or_a_login_and_their_token_goes_nowhere(scratch):
    logins = scratch / ".config" / "daybook" / "connections"
    logins.parent.mkdir(parents=True)
    logins.write_text(json.dumps({"name": "saved", "to": "https://saved.example:1", "token": SECRET}) + "\n")
    logins.chmod(0o600)
    (scratch / "token").write_text(SECRET)
    variable = {"DAYBOOK_TO": "https://variable.example"}
    for flags, variables, base in (
        ([], {}, "http://127.0.0.1:7400"),
        ([], variable, "https://variable.example:7400"),
        (["--as", "saved"], variable, "https://saved.example:1"),
        (["--to", "https://a.example,https://b.example"], {"DAYBOOK_AS": "saved"}, "https://a.example:7400/api/v1/,https://b.example:7400"),
        (["--url", f"https://a.example,{URL}"], {}, f"https://a.example/api/v1/,{URL}"),
        (["--as", "saved", "--url", URL, "--token-file", "token"], {}, URL),
    ):
        result = generate(scratch, *flags, code=0, DAYBOOK_TOKEN=SECRET, **variables)
        assert filled_url(result) == f"{base}/api/v1/", f"{flags}"
        assert SECRET.encode() not in result.stdout + result.stderr, "the token is not printed"
        assert b"PASTE-TOKEN-HERE" in result.stdout, "the token's place is marked"
    assert filled_url(generate(scratch, "--to", URL, code=0)) == "https://example.com:443/daybook/api/v1/"


def test_the_name_of_a_file_chooses_its_format_and_no_file_is_replaced(scratch):
    for name, form, advice in (("a b.sh", "macos", b"sh 'a b.sh'"), ("a.PS1", "windows", b'-File "a.PS1"')):
        result = generate(scratch, "-o", name)
        assert result.stdout == b"" and advice in result.stderr, f"the instructions {result.stderr!r}"
        written = generate(scratch, "--format", form).stdout
        generate(scratch, "-o", name, "--url", URL, code=4)
        assert (scratch / name).read_bytes() == written, name
    # Windows PowerShell 5.1 would read the file in the system's code page.
    assert (scratch / "a.PS1").read_bytes().startswith(b"\xef\xbb\xbf#"), "the byte order mark"
    generate(scratch, "--format", "linux", code=2)


def test_the_loader_for_macos_gives_osascript_the_table_and_then_the_scripts(scratch):
    """The loader for macOS gives osascript the table and then the scripts, and stops if that fails."""
    generate(scratch, "--url", URL, "-o", "paste.sh")
    commands = {
        kind: f"set the clipboard to «data {kind}{xml.hex()}»" for kind, xml in snippets(scratch).items()
    }
    (scratch / "osascript").write_text('#!/bin/sh\ncat >> received\nexit "${CODE:-0}"\n')
    (scratch / "osascript").chmod(0o755)
    for arguments, typed, kinds in (
        ([], b"\n", ["XMTB", "XMSC"]),
        ([], b"", ["XMTB"]),
        (["table"], b"", ["XMTB"]),
        (["scripts"], b"", ["XMSC"]),
    ):
        assert run(scratch, "sh", "paste.sh", *arguments, typed=typed).returncode == 0, "the exit code"
        received = (scratch / "received").read_text("utf-8").splitlines()
        assert received == [commands[kind] for kind in kinds], f"the clipboard gets {kinds}"
        (scratch / "received").unlink()
    failed = run(scratch, "sh", "paste.sh", typed=b"\n", CODE="1")
    assert (failed.returncode, failed.stdout) == (1, b""), "after a failure"
