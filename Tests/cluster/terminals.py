#!/usr/bin/env python3
"""Users' text controls neither a terminal nor a log, and reaches files and pipes unchanged."""

import contextlib
import io
import json
import os
import pty
import re
import select
import subprocess
import sys
import tarfile
import tty
from pathlib import Path

from support.harness import BINARY, Suite
from support.sandbox import HANG_SECONDS, SERVE_FLAGS, Result, Sandbox, Word
from support.wire import ask, equal, event, holds, json_lines

MARK: str = "Zq"
# Ids take neither C0 nor C1 controls, and most names no C0 controls.
ID: str = f"{MARK}\u202e\u2066\u200f\u061c"
NAME: str = f"{ID}\u009b2J\u009d0"
TEXT: str = f"{NAME}\x1b[2J\x07\x08\x7f\r."
JOINED: str = "\u0645\u06cc\u200c\u0631\u0648\u0645 \U0001f469\u200d\U0001f4bb"
RULES: str = (
    f"# {NAME}\x1b[2J {JOINED}\r\nfrom = daybook@example.com\r\n"
    f'alert =\tnotes contains "{NAME}" -> ada@example.com'
)
CONTROL: re.Pattern[str] = re.compile(
    "[\x00-\x08\x0b\x0c\x0e-\x1f\x7f-\x9f\u061c\u200e\u200f\u2028-\u202e\u2066-\u2069]|\r(?!\n)"
)
ERASE_LINE: str = "\r\x1b[K"

Command = tuple[Word, ...]


def run_on_terminal(box: Sandbox, *words: Word) -> Result:
    """Runs a command whose output and errors go to a pseudo-terminal. They must be UTF-8."""
    master, slave = pty.openpty()
    # Otherwise the kernel adds a CR to each LF.
    tty.setraw(slave)
    output: bytes = b""
    with subprocess.Popen(
        [BINARY, *words],
        cwd=box.root,
        env=box.environment,
        stdin=subprocess.DEVNULL,
        stdout=slave,
        stderr=slave,
    ) as process:
        os.close(slave)
        # Reading fails with EIO once the command has closed its side.
        with contextlib.suppress(OSError), open(master, "rb", buffering=0) as screen:
            while select.select([screen], [], [], HANG_SECONDS)[0] and (piece := screen.read(65_536)):
                output += piece
            process.kill()
    return Result(words, process.returncode, output.decode())


def run_on_pipe(box: Sandbox, *words: Word) -> str:
    done = subprocess.run(
        [BINARY, *words], env=box.environment, capture_output=True, timeout=HANG_SECONDS, check=True
    )
    return done.stdout.decode()


def fill(box: Sandbox) -> None:
    fields: dict[str, object] = {"script_name": TEXT, "host_name": NAME, "file_name": JOINED, "notes": [TEXT]}
    # Not as JSON escapes, and with a lone CR as white space: notes are kept as they are sent.
    for name, unique_id in (("first.json", ID), (f"{NAME}.json", f"{ID}-2")):
        text: str = json.dumps(event(unique_id, application="planox2", **fields), ensure_ascii=False)
        (box.root / name).write_bytes(text.replace('"notes": [', '"notes": [\r\t').encode())
    box.run("append", box.root / "first.json").expect(0)
    (box.root / "unknown.ndjson").write_bytes(
        json_lines([event("x", start_time=TEXT), event("y", **{TEXT: 1})])
    )
    (box.root / "rules").write_bytes(RULES.encode())
    with tarfile.open(box.root / f"{NAME}.tar", "w", format=tarfile.USTAR_FORMAT) as archive:
        archive.addfile(tarfile.TarInfo(TEXT), io.BytesIO())


def changes(box: Sandbox) -> list[Command]:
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
READS: list[Command] = [
    ("history", ID),
    ("search",),
    *(("report", what) for what in ("scripts", "hosts", "running")),
    ("hold", "list"),
    ("hold", "list", "--cases"),
    ("alert", "show"),
    ("monitor", "show", "monitor"),
    ("erase", "--search", MARK, "--dry-run"),
]
STREAMS: list[Command] = [
    ("replay",),
    ("replay", "--resource", "administration"),
    *(("export", "--format", form) for form in ("ndjson", "json")),
]
# Commands that may fail, or refuse such a name.
OTHERS: list[Command] = [
    ("user", "create", f"{NAME}@example.com", "--first-name", NAME),
    ("user", "update", "ada@example.com", "--email", f"{NAME}2@example.com", "--company", NAME),
    ("token", "create", "--application", "planox2", "--name", NAME),
    ("role", "create", "planox2/auditor", "--name", NAME),
    ("application", "update", "planox2", "--name", NAME),
    *((noun, "list") for noun in ("user", "token", "role", "application", "sink", "subscription")),
    *(("monitor", "list"), ("monitor", "preview", "--all-scripts"), ("incidents",), ("scripts",)),
    ("scripts", "dismiss", NAME),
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


def controls_in(results: list[Result]) -> list[str]:
    return [str(result) for result in results if CONTROL.search(result.output.replace(ERASE_LINE, ""))]


def json_values(text: str) -> list[object]:
    text = re.sub(r'"request_id":"[^"]*"', '"request_id":""', text)
    try:
        return [json.loads(text)]
    except json.JSONDecodeError:
        return [json.loads(line) for line in text.split("\n") if line]


def check_commands(suite: Suite, box: Sandbox) -> None:
    with suite.check("confirmations show no control character"):
        equal(controls_in([run_on_terminal(box, *words).expect(0) for words in changes(box)]), [], "commands")
    with suite.check("tables, JSON and exports show users' text without its control characters"):
        commands: list[Command] = [*STREAMS, ("export",), *READS, *((*words, "--json") for words in READS)]
        equal(
            controls_in([run_on_terminal(box, *words).expect(0, MARK) for words in commands]), [], "commands"
        )
    with suite.check("JSON has the same value on a terminal as in a pipe, where it is not escaped"):
        for words in (STREAMS[0], *STREAMS[2:], *((*words, "--json") for words in READS)):
            piped: str = run_on_pipe(box, *words)
            shown: str = run_on_terminal(box, *words).output
            equal(json_values(shown), json_values(piped), f"the value of {words}")
            holds(ID in piped, f"{words} changed the text in a pipe")
    with suite.check("errors, warnings, lists and verdicts show no control character"):
        key: str = (box.root / f"{NAME}-backup/log.vkey").read_text().strip()
        commands = [*OTHERS, *(("verify", f"{NAME}{end}.tar", "--key", key) for end in ("", "-period"))]
        results = [run_on_terminal(box, *words, *flags) for words in commands for flags in ((), ("--json",))]
        equal([str(result) for result in results if result.crashed], [], "crashes")
        equal(controls_in(results), [], "commands")
    with suite.check("no command repeats the control characters of an unknown flag"):
        names: list[str] = re.findall(r"^  (\S+(?: \S+)?)  ", run_on_pipe(box, "help"), re.MULTILINE)
        holds("user create" in names, f"the commands: {names}")
        results = [run_on_terminal(box, *name.split(), f"--{TEXT}").expect(2, MARK) for name in names]
        equal(controls_in(results), [], "commands")


def check_unchanged(suite: Suite, box: Sandbox) -> None:
    with suite.check("rules from Windows are shown byte for byte in a file, and can be set again"):
        saved: Path = box.root / "saved-rules"
        saved.write_bytes(run_on_pipe(box, "alert", "show").encode())
        equal(saved.read_bytes(), RULES.encode(), "the rules")
        box.run("alert", "set", saved).expect(0)
    with suite.check("tables keep joiners"):
        run_on_terminal(box, "report", "files").expect(0, JOINED)
        box.run("report", "files").expect(0, JOINED)
    with suite.check("a warning still erases the progress line, and only on a terminal"):
        words: Command = ("append", box.root / "unknown.ndjson", "--application", "planox2", "--dry-run")
        run_on_terminal(box, *words).expect(1, f"{ERASE_LINE}line 2: ")
        equal(CONTROL.findall(box.run(*words).output), [], "controls in a pipe")


def check_logs(suite: Suite, box: Sandbox) -> None:
    with suite.check("the server's log and the access log have no control character"):
        access_log: Path = box.root / "access.log"
        words: Command = ("serve", "--data", box.root / "logged", "--access-log", access_log, *SERVE_FLAGS)
        # The server logs the path at which it finds no time zones.
        with box.start(*words, TZDIR=str(box.root / TEXT)) as server:
            headers = [("X-Request-Id", f"{MARK}\x9b"), ("traceparent", f"{MARK}\x9b")]
            equal(ask(box.port, "GET", f"/{MARK}%C2%9B%1B", headers=headers).status, 404, "the status")
        equal(CONTROL.findall(server.output), [], "controls in the server's log")
        server.expect(0, json.dumps(TEXT.split("\x07")[0])[1:-1])
        lines: str = access_log.read_bytes().decode()
        holds('"status":404' in lines and not CONTROL.search(lines), f"the access log: {lines!a}")


def main() -> int:
    suite: Suite = Suite()
    with Sandbox() as box:
        with box.serving(box.root / "data"):
            fill(box)
            check_commands(suite, box)
            check_unchanged(suite, box)
        check_logs(suite, box)
    return int(suite.finish())


if __name__ == "__main__":
    sys.exit(main())
