#!/usr/bin/env python3
"""Every released state in `Tests/Recorded/released/`: what it stored opens whole, and what it offered is
still there."""

import base64
import contextlib
import json
import lzma
import os
import subprocess
import sys
import tarfile
import tempfile
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from support import promises
from support.harness import BINARY, ROOT, Daybook, Suite, until
from support.ports import allocate
from support.wire import ask, equal, holds

PORT = allocate(10)
RELEASES = Path(ROOT, "Tests", "Recorded", "released")


def rows(path: Path) -> list[dict[str, Any]]:
    with lzma.open(path, "rt", encoding="utf-8") as file:
        return [json.loads(line) for line in file]


class Store:
    """The files of a release, unpacked, and the commands that are asked about them."""

    def __init__(self, release: Path, directory: str) -> None:
        self.release = release
        self.directory = Path(directory)
        with tarfile.open(release / "store.tar.xz") as archive:
            archive.extractall(directory, filter="data")

    def run(self, *arguments: str, token: str = "data/admin-token") -> subprocess.CompletedProcess:
        environment = {
            **os.environ,
            "DAYBOOK_TO": f"http://127.0.0.1:{PORT}",
            "DAYBOOK_TOKEN_FILE": str(self.directory / token),
        }
        return subprocess.run(
            [BINARY, *arguments],
            stdin=subprocess.DEVNULL,
            capture_output=True,
            text=True,
            timeout=120,
            check=False,
            env=environment,
        )

    def lines(self, *arguments: str) -> list[dict[str, Any]]:
        done = self.run(*arguments)
        equal(done.returncode, 0, done.stderr)
        return [json.loads(line) for line in done.stdout.splitlines()]

    @contextlib.contextmanager
    def served(self) -> Iterator[None]:
        data = str(self.directory / "data")
        with Daybook("serve", "--data", data, "--listen", f"127.0.0.1:{PORT}") as server:
            until(lambda: "serves" in server.said(), 30, "it serves")
            yield


def check_files(suite: Suite, store: Store) -> None:
    with suite.check("its files and its backup verify, and the backup is restored"):
        for folder in ("data", "backup"):
            done = store.run("verify", str(store.directory / folder))
            equal(done.returncode, 0, f"{folder}: {done.stdout}{done.stderr}")
        target = str(store.directory / "restored" / "new")
        os.mkdir(store.directory / "restored")
        done = store.run("restore", str(store.directory / "backup"), "--data", target)
        equal(done.returncode, 0, done.stderr)


def check_content(suite: Suite, store: Store) -> None:
    with suite.check("replay gives every row as it was"):
        recorded = rows(store.release / "replay.ndjson.xz")
        now = store.lines("replay", "--resource", "all")
        holds(len(now) >= len(recorded), f"{len(now)} rows of {len(recorded)}")
        for row, then in zip(now, recorded):
            equal({name: row.get(name) for name in then}, then, "a row")
    with suite.check("search finds every event"):
        recorded = rows(store.release / "search.ndjson.xz")
        found = {row["unique_id"] for row in store.lines("search", "--limit", "0", "--json")}
        equal({row["unique_id"] for row in recorded} - found, set(), "events that are not found")
    with suite.check("what was posted before is recognised"):
        done = store.run("append", str(store.directory / "more.ndjson"), "--json", token="app.token")
        said = json.loads(done.stdout or "{}")
        equal((said.get("recorded"), said.get("refused")), (0, 0), f"{said} {done.stderr}")
        holds(said["duplicates"] > 5000, f"{said}")
    with suite.check("the hold holds, and a user logs in"):
        equal(len(store.lines("hold", "list", "--json")), 1, "holds")
        password = (store.directory / "pw").read_text(encoding="utf-8").strip()
        login = {"email": "ana@example.com", "password": password, "application": "planox2"}
        body = base64.b64encode(json.dumps(login).encode())
        answer = ask(PORT, "POST", "/api/v1/sessions/create", body, [("Content-Type", "text/plain")])
        equal(answer.status, 200, answer.body)


def check_offer(suite: Suite, store: Store) -> None:
    def help_now(command: str) -> str:
        done = store.run(*command.split(), "--help")
        return done.stdout + done.stderr

    with suite.check("every command has its flags"):
        recorded = (store.release / "help.txt").read_text(encoding="utf-8")
        equal(list(promises.missing_flags(recorded, help_now)), [], "missing")
    with suite.check("every route has its parameters, answers and members"):
        recorded = json.loads((store.release / "openapi.json").read_text(encoding="utf-8"))
        now = ask(PORT, "GET", "/openapi.json").json
        equal(list(promises.missing_operations(recorded, now)), [], "missing")


def main() -> int:
    suite = Suite()
    for release in sorted(RELEASES.iterdir()):
        suite.note(f"release {release.name}")
        with tempfile.TemporaryDirectory(prefix="daybook-") as directory:
            store = Store(release, directory)
            check_files(suite, store)
            with store.served():
                check_content(suite, store)
                check_offer(suite, store)
    return suite.finish()


if __name__ == "__main__":
    sys.exit(main())
