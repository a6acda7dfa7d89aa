#!/usr/bin/env python3
"""`daybook demo`: its samples, its monitor, and that it leaves nothing behind."""

import contextlib
import os
import re
import signal
import socket
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from pathlib import Path

from support.harness import BINARY, until
from support.named_checks import run_checks
from support.wire import ask, bearer, equal, holds

PROBLEMS = {
    "Sync web shop": ["failing"],
    "Backup to NAS": ["overdue"],
    "Export to accounting": ["hung"],
    "Rebuild search index": ["slower"],
}


@contextlib.contextmanager
def demo(port=0) -> Iterator[tuple[subprocess.Popen, Path]]:
    with tempfile.TemporaryDirectory() as directory:
        # A real server's settings must not reach the demo.
        environment = {
            **os.environ,
            "TMPDIR": directory,
            "DAYBOOK_DATA": f"{directory}/real",
            "DAYBOOK_CONFIG": "/none",
        }
        arguments = [BINARY, "demo", "--port", str(port)]
        with subprocess.Popen(
            arguments, env=environment, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True
        ) as process:
            try:
                yield process, Path(directory)
            finally:
                process.kill()


def samples():
    """the demo shows one script with each problem, labels its samples, and deletes them at its end"""
    with demo() as (process, directory):
        greeting = ""
        while "Ctrl-C" not in greeting and (line := process.stdout.readline()):
            greeting += line
        link = re.search(r"http://127\.0\.0\.1:(\d+)/console/#/login\?token=(\S+)", greeting)
        holds(link, f"no link in {greeting!r}")

        def get(target):
            return ask(int(link[1]), "GET", target, headers=bearer(link[2])).json

        rows = get("/v1/scripts")["scripts"]
        equal(
            {row["script_name"]: row["problems"] for row in rows if row["problems"]}, PROBLEMS, "the problems"
        )
        holds(all(row["file_name"].startswith("Sample ") for row in rows), "a file is not labelled")
        holds(get("/console/settings.json")["demo"], "the console does not know that it is a demo")
        # Missed and hung runs wait one grace period after a server's start.
        until(lambda: get("/v1/incidents")["open"] >= 2, 120, "failures and slowdown have incidents", 0.2)
        equal([path.name[:13] for path in directory.iterdir()], ["daybook-demo-"], "its files")
        process.send_signal(signal.SIGHUP)
        equal(process.wait(60), 0, "the exit code")
        equal(list(directory.iterdir()), [], "what is left")


def taken_port():
    """with its port in use, the demo says so and leaves nothing"""
    with (
        socket.create_server(("127.0.0.1", 0)) as other,
        demo(other.getsockname()[1]) as (process, directory),
    ):
        holds(process.wait(60) != 0, "it exited with 0")
        holds("in use" in (said := process.stderr.read()), said)
        equal(list(directory.iterdir()), [], "what is left")


if __name__ == "__main__":
    sys.exit(run_checks([samples, taken_port]))
