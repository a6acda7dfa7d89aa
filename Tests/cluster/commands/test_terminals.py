"""Users' text controls neither a terminal nor a log, and reaches files and pipes unchanged."""

import io
import json
import re
import tarfile

import pytest
from support.program import daybook
from support.sandbox import SERVE_FLAGS
from support.screen import run_on_terminal
from support.wire import ask, event, json_lines

MARK = "Zq"
# Ids take neither C0 nor C1 controls, and most names no C0 controls.
ID = f"{MARK}\u202e\u2066\u200f\u061c"
NAME = f"{ID}\u009b2J\u009d0"
TEXT = f"{NAME}\x1b[2J\x07\x08\x7f\r."
JOINED = "\u0645\u06cc\u200c\u0631\u0648\u0645 \U0001f469\u200d\U0001f4bb"
RULES = (
    f"# {NAME}\x1b[2J {JOINED}\r\nfrom = daybook@example.com\r\n"
    f'alert =\tnotes contains "{NAME}" -> ada@example.com'
)
CONTROL = re.compile(
    "[\x00-\x08\x0b\x0c\x0e-\x1f\x7f-\x9f\u061c\u200e\u200f\u2028-\u202e\u2066-\u2069]|\r(?!\n)"
)
ERASE_LINE = "\r\x1b[K"


def run_on_pipe(box, *words):
    # As bytes, so that no CR is translated.
    return daybook(*words, env=box.environment, text=False).stdout.decode()


def fill(box):
    fields = {"script_name": TEXT, "host_name": NAME, "file_name": JOINED, "notes": [TEXT]}
    # Not as JSON escapes, and with a lone CR as white space: notes are kept as they are sent.
    for name, unique_id in (("first.json", ID), (f"{NAME}.json", f"{ID}-2")):
        text = json.dumps(event(unique_id, application="planox2", **fields), ensure_ascii=False)
        (box.root / name).write_bytes(text.replace('"notes": [', '"notes": [\r\t').encode())
    box.run("append", box.root / "first.json").expect(0)
    (box.root / "unknown.ndjson").write_bytes(
        json_lines([event("x", start_time=TEXT), event("y", **{TEXT: 1})])
    )
    (box.root / "rules").write_bytes(RULES.encode())
    with tarfile.open(box.root / f"{NAME}.tar", "w", format=tarfile.USTAR_FORMAT) as archive:
        archive.addfile(tarfile.TarInfo(TEXT), io.BytesIO())


def changes(box):
    """Commands that succeed, and repeat what they were given."""
    return [
        ("append", f"{NAME}.json", "--dry-run"),
        ("append", f"{NAME}.json"),
        ("user", "create", "ada@example.com", "--first-name", JOINED, "--record", "client"),
        ("hold", "add", ID, "--reason", NAME),
        ("hold", "add", f"{ID}-2", "--reason", NAME),
        ("hold", "delete", f"{ID}-2"),
        ("hold", "add", "--case", "a case", "--script", NAME, "--reason", NAME),
        ("token", "create", "--application", "planox2", "--out", f"{NAME}.token"),
        ("sink", "create", "sink", f"http://{box.address}", "--kind", "webhook", "--search", NAME),
        ("monitor", "create", "monitor", "--query", '"' + NAME.replace('"', '""') + '"'),
        ("alert", "check", "rules"),
        ("alert", "set", "rules"),
        ("export", "-o", f"{NAME}.csv"),
        ("export", "--until", "1", "-o", f"{NAME}-period.tar"),
        ("backup", f"{NAME}-backup"),
        ("restore", f"{NAME}-backup", "--data", f"{NAME}-restored"),
        ("tls", "make-ca", "--dir", f"{NAME}-tls"),
    ]


# Commands that print stored text, and take `--json`.
READS = [
    ("history", ID),
    ("search",),
    *(("report", what) for what in ("scripts", "hosts", "running")),
    ("hold", "list"),
    ("hold", "show", ID),
    ("hold", "list", "--cases"),
    ("alert", "show"),
    ("monitor", "show", "monitor"),
    ("erase", "--search", MARK, "--dry-run"),
]
STREAMS = [
    ("replay",),
    ("replay", "--resource", "administration"),
    *(("export", "--format", form) for form in ("ndjson", "json")),
]
# Commands that may fail, or refuse such a name.
OTHERS = [
    ("user", "create", f"{NAME}@example.com", "--first-name", NAME),
    ("user", "update", "ada@example.com", "--email", f"{NAME}2@example.com", "--company", NAME),
    ("token", "create", "--application", "planox2", "--name", NAME),
    ("role", "create", "planox2/auditor", "--name", NAME),
    ("application", "update", "planox2", "--name", NAME),
    *((noun, "list") for noun in ("user", "token", "role", "application", "sink", "subscription")),
    *(("monitor", "list"), ("monitor", "preview", "--all-scripts"), ("incidents",), ("scripts",)),
    ("scripts", "dismiss", NAME),
    ("compaction", "list"),
    ("can", f"{NAME}@example.com"),
    ("user", "delete", f"{NAME}@example.com"),
    ("append", "unknown.ndjson", "--application", "planox2"),
    ("alert", "check", "rules", "--events", "unknown.ndjson"),
    ("verify", f"{NAME}-backup"),
    ("doctor", f"{NAME}-backup"),
    ("segment", "list", "--data", f"{NAME}-backup"),
    ("segment", "verify", "--data", f"{NAME}-backup"),
    ("config", "serve", "--data", TEXT),
    ("erase", f"{ID}-2", "--reason", NAME, "--receipt", f"{NAME}-receipt.tar"),
    ("status",),
]


def controls_in(results):
    return [str(result) for result in results if CONTROL.search(result.output.replace(ERASE_LINE, ""))]


def json_values(text):
    text = re.sub(r'"request_id":"[^"]*"', '"request_id":""', text)
    try:
        return [json.loads(text)]
    except json.JSONDecodeError:
        return [json.loads(line) for line in text.split("\n") if line]


@pytest.fixture(scope="class")
def filled(box):
    with box.serving(box.root / "data"):
        fill(box)
        yield


@pytest.mark.usefixtures("filled")
class TestCommands:
    def test_confirmations_show_no_control_character(self, box):
        assert controls_in([run_on_terminal(box, *words).expect(0) for words in changes(box)]) == []

    def test_tables_json_and_exports_show_text_without_its_control_characters(self, box):
        commands = [*STREAMS, ("export",), *READS, *((*words, "--json") for words in READS)]
        assert controls_in([run_on_terminal(box, *words).expect(0, MARK) for words in commands]) == []

    def test_json_has_the_same_value_on_a_terminal_as_unescaped_in_a_pipe(self, box):
        for words in (STREAMS[0], *STREAMS[2:], *((*words, "--json") for words in READS)):
            piped = run_on_pipe(box, *words)
            assert json_values(run_on_terminal(box, *words).output) == json_values(piped), ascii(words)
            assert ID in piped, ascii(words)

    def test_errors_warnings_lists_and_verdicts_show_no_control_character(self, box):
        key = (box.root / f"{NAME}-backup/latest/log.vkey").read_text().strip()
        commands = [*OTHERS, *(("verify", f"{NAME}{end}.tar", "--key", key) for end in ("", "-period"))]
        results = [run_on_terminal(box, *words, *flags) for words in commands for flags in ((), ("--json",))]
        assert [str(result) for result in results if result.crashed] == []
        assert controls_in(results) == []

    def test_no_command_repeats_the_control_characters_of_an_unknown_flag(self, box):
        names = re.findall(r"^  (\S+(?: \S+)?)  ", run_on_pipe(box, "help", "all"), re.MULTILINE)
        assert "user create" in names
        results = [run_on_terminal(box, *name.split(), f"--{TEXT}").expect(2, MARK) for name in names]
        assert controls_in(results) == []

    def test_rules_from_windows_are_shown_byte_for_byte_and_can_be_set_again(self, box):
        (saved := box.root / "saved-rules").write_bytes(run_on_pipe(box, "alert", "show").encode())
        assert saved.read_bytes() == RULES.encode()
        box.run("alert", "set", saved).expect(0)

    def test_tables_keep_joiners(self, box):
        run_on_terminal(box, "report", "files").expect(0, JOINED)
        box.run("report", "files").expect(0, JOINED)

    def test_a_warning_erases_the_progress_line_only_on_a_terminal(self, box):
        words = ("append", box.root / "unknown.ndjson", "--other-to-notes", "--dry-run")
        run_on_terminal(box, *words).expect(1, f"{ERASE_LINE}warning: ")
        assert CONTROL.findall(box.run(*words).output) == []


def test_the_log_of_the_server_and_the_access_log_have_no_control_character(box):
    access_log = box.root / "access.log"
    words = ("serve", "--data", box.root / "logged", "--access-log", access_log, *SERVE_FLAGS)
    # The server logs the path at which it finds no time zones.
    with box.start(*words, TZDIR=str(box.root / TEXT)) as server:
        headers = [("X-Request-Id", f"{MARK}\x9b"), ("traceparent", f"{MARK}\x9b")]
        assert ask(box.port, "GET", f"/{MARK}%C2%9B%1B", headers=headers).status == 404
    assert CONTROL.findall(server.output) == []
    server.expect(0, json.dumps(TEXT.split("\x07")[0])[1:-1])
    lines = access_log.read_bytes().decode()
    assert '"status":404' in lines
    assert CONTROL.findall(lines) == []
