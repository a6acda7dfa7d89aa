"""Daybook's libraries, as tools/bench/libraries uses them: with their default settings, and without a spool."""

import contextlib
import json
import os
import subprocess
import sys
import uuid
from pathlib import Path

import daybook
from limit_servers import event
from measuring import ROOT, Failure
from peer_servers import System
from yardsticks import CLIENT_SHARE, RATE, Figures, Stopwatch, expect, expect_rows

SWIFT_PACKAGE: Path = ROOT / "tools" / "bench" / "swift"
SWIFT_OUTPUT: Path = ROOT / ".build" / "library-bench"
SWIFT_CONFIGURATION: str = "release"


class PythonClient:
    def __init__(self, system: System) -> None:
        self.url: str = f"http://127.0.0.1:{system.port}"
        self.token: str = Path(str(system.options["token-file"])).read_text().strip()

    def connect(self) -> daybook.Client:
        client = daybook.Client(self.url, self.token)
        # This opens the connection before the clock starts.
        client.event("none")
        return client

    def post(self, ids: list[str], in_bulk: bool) -> Figures:
        with self.connect() as client:
            watch = Stopwatch()
            events = map(event, ids)
            receipts = client.post_many(events) if in_bulk else [client.post(one) for one in events]
            expect("recorded events", sum(receipt.duplicate is False for receipt in receipts), len(ids))
            return watch.figures(len(ids))

    def read(self, ids: list[str], page: int) -> Figures:
        with self.connect() as client:
            watch = Stopwatch()
            found: list[str] = []
            with contextlib.closing(client.subscribe(uuid.uuid4().hex, limit=page)) as pages:
                for rows in pages:
                    found += [row.unique_id for row in rows if isinstance(row, daybook.Event)]
                    if found[-1:] == ids[-1:]:
                        break
            figures = watch.figures(len(ids))
        expect_rows("the Python library", found, ids)
        return figures


def clean_environment() -> dict[str, str]:
    """This process's variables, without those that the library or Daybook's manifest would read."""
    return {name: value for name, value in os.environ.items() if not name.startswith("DAYBOOK_")}


def build_swift() -> Path:
    """Builds tools/bench/swift, and returns its program."""
    folders = ("--package-path", str(SWIFT_PACKAGE), "--scratch-path", str(SWIFT_OUTPUT))
    command = ["swift", "build", "--configuration", SWIFT_CONFIGURATION, *folders]
    subprocess.run(command, check=True, stdout=sys.stderr, env=clean_environment())
    return SWIFT_OUTPUT / SWIFT_CONFIGURATION / "library-bench"


class SwiftClient:
    def __init__(self, system: System, program: Path) -> None:
        self.program: Path = program
        self.environment: dict[str, str] = {
            **clean_environment(),
            "DAYBOOK_TO": f"http://127.0.0.1:{system.port}",
            "DAYBOOK_TOKEN_FILE": str(system.options["token-file"]),
        }

    def run(self, mode: str, ids: list[str], page: int = 0) -> Figures:
        """The program posts or reads the events with these ids, checks them, and times itself."""
        done = subprocess.run(
            [self.program, mode, str(page)],
            input="\n".join(ids),
            env=self.environment,
            capture_output=True,
            text=True,
            check=False,
        )
        if done.returncode:
            raise Failure(f"the Swift program ended with {done.returncode}: {done.stderr[:600]}")
        seconds, cpu_seconds = json.loads(done.stdout)
        return {RATE: len(ids) / seconds, CLIENT_SHARE: 100 * cpu_seconds / seconds}
