"""A server, a token and a spool for checks of `daybook run`."""

from __future__ import annotations

import contextlib
import json
import os
import signal
import subprocess
import sys
import tempfile
from collections.abc import Callable, Iterable, Iterator
from pathlib import Path
from typing import Any

from support.harness import BINARY, Suite, require
from support.single_server import Server, serving
from support.wire import equal

Row = dict[str, Any]
Word = str | bytes | Path
Done = subprocess.CompletedProcess[bytes]
TIMEOUT: int = 120
# Long enough for a busy machine to confirm every run.
PATIENT: dict[str, str] = {"DAYBOOK_RUN_WAIT": "100"}


def python(code: str) -> list[Word]:
    return [sys.executable, "-S", "-c", code]


class Site:
    """One check's directory. Its runs have the check's name as their `file_name`."""

    def __init__(self, server: Server, directory: Path, token: str) -> None:
        self.server: Server = server
        self.directory: Path = directory
        self.spool: Path = directory / "spool"
        self.token_file: Path = directory / "token"
        self.token_file.write_text(token, encoding="ascii")
        self.cleanup: contextlib.ExitStack = contextlib.ExitStack()
        self.environment: dict[str, str] = PATIENT | {
            "PATH": os.environ["PATH"],
            "HOME": str(directory),
            "DAYBOOK_TO": f"http://127.0.0.1:{server.port}",
            "DAYBOOK_TOKEN_FILE": str(self.token_file),
            "DAYBOOK_SPOOL": str(self.spool),
            "DAYBOOK_RUN_FILE": directory.name,
        }

    @staticmethod
    def words(script: str, command: Iterable[Word], flags: Iterable[Word] = ()) -> list[Word]:
        return [BINARY, "run", "--script", script, *flags, "--", *command]

    def start(
        self,
        script: str,
        command: Iterable[Word],
        *flags: Word,
        env: dict[str, str] | None = None,
        **more: Any,
    ) -> subprocess.Popen[bytes]:
        """A wrapper in a session of its own, all of which is killed after the check."""
        pipes: dict[str, Any] = dict.fromkeys(("stdin", "stdout", "stderr"), subprocess.PIPE)
        process: subprocess.Popen[bytes] = subprocess.Popen(
            self.words(script, command, flags),
            env=self.environment | (env or {}),
            cwd=self.directory,
            start_new_session=True,
            **pipes | more,
        )
        self.cleanup.enter_context(process)
        self.cleanup.callback(self.kill_if_running, process)
        return process

    @staticmethod
    def kill_if_running(process: subprocess.Popen[bytes]) -> None:
        if process.poll() is None:
            os.killpg(process.pid, signal.SIGKILL)

    def run(
        self, script: str, command: Iterable[Word], *flags: Word, stdin: bytes = b"", **more: Any
    ) -> Done:
        return finish(self.start(script, command, *flags, **more), stdin)

    def daybook(self, *words: Word, env: dict[str, str] | None = None) -> Done:
        return subprocess.run(
            [BINARY, *words],
            env=self.environment | (env or {}),
            cwd=self.directory,
            capture_output=True,
            timeout=TIMEOUT,
            check=False,
        )

    def flush(self, *flags: Word, code: int = 0, env: dict[str, str] | None = None) -> dict[str, int]:
        """The counts that are not zero."""
        done: Done = self.daybook("run", "--flush", "--json", *flags, env=env)
        equal(done.returncode, code, f"the exit code of --flush ({done.stdout!r}, {done.stderr!r})")
        return {name: count for name, count in json.loads(done.stdout).items() if count}

    def revisions(self, script: str | None = None) -> list[Row]:
        """Of one script, or of all of this check."""
        rows: list[Row] = [row for row in self.server.ask("GET", "/v1/events").lines if "script_name" in row]
        if script == "daybook spool":
            return [row for row in rows if row["script_name"] == script]
        own: list[Row] = [row for row in rows if row["file_name"] == self.directory.name]
        return [row for row in own if script in (None, row["script_name"])]

    def note(self, script: str) -> Row:
        """Of the script's only run, which must have a start and then one more revision."""
        rows: list[Row] = self.revisions(script)
        equal([(row["revision"], bool(row.get("notes"))) for row in rows], [(1, False), (2, True)], script)
        note: Row = rows[1]["notes"][0]
        return note

    def spooled(self, pattern: str = "*.run") -> list[Path]:
        return sorted(self.spool.glob(pattern))

    @contextlib.contextmanager
    def outage(self) -> Iterator[None]:
        self.server.process.end()
        try:
            yield
        finally:
            self.server.start()

    @contextlib.contextmanager
    def silence(self) -> Iterator[None]:
        """The kernel accepts connections, and nothing responds."""
        os.kill(self.server.process.pid, signal.SIGSTOP)
        try:
            yield
        finally:
            os.kill(self.server.process.pid, signal.SIGCONT)

    def fault(self, name: str) -> dict[str, str]:
        """The environment for a fault of job_faults.c."""
        library: Path = self.directory.parent / "job_faults.so"
        if not library.exists():
            source: Path = Path(__file__).with_name("job_faults.c")
            subprocess.run([require("clang"), "-shared", "-fPIC", "-o", library, source], check=True)
        return {"LD_PRELOAD": str(library), "JOB_FAULT": name}


def finish(process: subprocess.Popen[bytes], stdin: bytes = b"") -> Done:
    output, error = process.communicate(stdin, timeout=TIMEOUT)
    return subprocess.CompletedProcess(process.args, process.returncode, output, error)


def result(done: Done) -> tuple[int, bytes, bytes]:
    return done.returncode, done.stdout, done.stderr


def next_line(process: subprocess.Popen[bytes]) -> bytes:
    assert process.stdout is not None
    line: bytes = process.stdout.readline()
    return line


def new_token(server: Server, application: str = "planox2", permission: str = "create") -> Row:
    request: Row = {"application": application, "permissions": [f"audit_events_fmp/{permission}"]}
    created: Row = server.call("POST", "/api/v1/tokens/create", request)["data"]
    return created


def run_checks(checks: Iterable[Callable[[Site], None]]) -> int:
    """Runs the checks that the command line names, or all, each under its docstring."""
    suite: Suite = Suite()
    with serving() as server, tempfile.TemporaryDirectory(prefix="daybook-") as root:
        token: str = new_token(server)["token"]
        for check in checks:
            if check.__name__ in sys.argv[1:] or not sys.argv[1:]:
                directory: Path = Path(root, check.__name__)
                directory.mkdir()
                site: Site = Site(server, directory, token)
                with suite.check(check.__doc__), site.cleanup:
                    check(site)
    return int(suite.finish())
