#!/usr/bin/env python3
"""Comments and switches in files of settings; doctor's warnings about mail and backups."""

from __future__ import annotations

import contextlib
import json
import re
import sys
import tempfile
from pathlib import Path

from support.harness import Suite, until
from support.offline import daybook
from support.ports import allocate
from support.single_server import Server, serving
from support.wire import equal, event, holds

RULES = 'from = audit@example.com\nalert = notes contains "never" -> ops@example.com\n'


def configured(text: str) -> tuple[dict[str, str], str]:
    """The values that `serve` takes from the text, and the warnings."""
    Path("serve.conf").write_text(text)
    table, warnings = daybook("config", "serve", "--data", "data", "--config", "serve.conf")
    rows = [re.split(r"  +", line) for line in table.splitlines()]
    return {row[0]: row[1] for row in rows}, warnings


def settings(suite: Suite) -> None:
    with suite.check("a comment after a value is no part of it"):
        values, warnings = configured(
            "access-log = a.log # audit\nlisten = 127.0.0.1:1\t#local\nconsole-url = # none"
        )
        equal(
            [values[name] for name in ("access-log", "listen", "console-url")],
            ["a.log", "127.0.0.1:1", "-"],
            "them",
        )
        holds("serve.conf" not in warnings, warnings)
    with suite.check("a # in quotes or inside a word stays"):
        cases = {'"a # b"': "a # b", "'a # b' # it's \"c\"": "a # b", "a#b": "a#b", "#a": "#a", '"': '"'}
        for written, value in cases.items():
            equal(configured(f"access-log = {written}\n")[0]["access-log"], value, f"the value of {written}")
    with suite.check("a file that an earlier release named with its comment stays in use"):
        Path("old.log # audit").touch()
        values, warnings = configured("access-log = old.log # audit\n")
        equal(values["access-log"], "old.log # audit", "the name")
        holds("serve.conf:1" in warnings and "exists" in warnings, warnings)
    with suite.check("a comment that systemd takes into a variable gets a warning"):
        holds("line of its own" in configured("DAYBOOK_ACCESS_LOG=a.log # audit\n")[1], "no warning")
        _, said = daybook(
            "serve", "--data", "data", expected=2, environment={"DAYBOOK_LISTEN": "127.0.0.1:1 # local"}
        )
        holds("DAYBOOK_LISTEN" in said and "line of its own" in said, said)
    with suite.check("switches are read in any case"):
        for written, value in {"FALSE": "false", "True # yes": "true", "Off": "false", "ON": "true"}.items():
            equal(
                configured(f"tlog-public = {written}\n")[0]["tlog-public"], value, f"the value of {written}"
            )


def run(server: Server, *words: str) -> str:
    output, _ = daybook(
        *words, "--to", f"http://127.0.0.1:{server.port}", environment={"DAYBOOK_TOKEN": server.token}
    )
    return str(output)


def prepare(server: Server) -> None:
    """Removes doctor's one finding about a new cluster."""
    run(server, "token", "create", "--kind", "admin", "--name", "spare")


def warnings(suite: Suite) -> None:
    Path("rules").write_text(RULES)
    with serving() as server:
        prepare(server)
        with suite.check("doctor warns of events without any backup, and ends with 0"):
            server.append([event("first", application="planox2")])
            text = run(server, "doctor")
            holds("no backup was ever made" in text and "All is well" not in text, text)
            run(server, "backup", "backup")
            text = run(server, "doctor")
            holds(text.startswith("All is well") and "backups: not checked" in text, text)
        with suite.check("doctor warns of mail rules without a mail server, and ends with 0"):
            run(server, "alert", "set", "rules")
            until(lambda: server.call("GET", "/v1/cluster")["mail"]["alerts"], 60, "the rules")
            holds("All is well" not in run(server, "doctor"), "all is well")
            report = json.loads(run(server, "doctor", "--json"))
            holds(not report["findings"] and "mail server" in " ".join(report["warnings"]), f"{report}")
    with (
        suite.check("with a mail server it does not"),
        serving("--smtp-server", f"smtp://127.0.0.1:{allocate(1)}") as s,
    ):
        prepare(s)
        run(s, "alert", "set", "rules")
        until(lambda: s.call("GET", "/v1/cluster")["mail"]["alerts"], 60, "the rules")
        text = run(s, "doctor")
        holds(text.startswith("All is well"), text)


def main() -> int:
    suite = Suite()
    with tempfile.TemporaryDirectory() as directory, contextlib.chdir(directory):
        settings(suite)
        warnings(suite)
    return suite.finish()


if __name__ == "__main__":
    sys.exit(main())
