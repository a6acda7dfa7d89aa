"""A server, a token and a spool for tests of `daybook run`."""

import contextlib
import os
import signal
import subprocess
import sys
from collections.abc import Iterable, Iterator
from pathlib import Path
from typing import Any, Self

from support.cluster import Cluster
from support.harness import BINARY, require
from support.program import Done, Word, daybook

Row = dict[str, Any]
TIMEOUT = 120
# Long enough for a busy machine to confirm every run.
PATIENT = {"DAYBOOK_RUN_WAIT": "100"}


def python(code: str) -> list[Word]:
    return [sys.executable, "-S", "-c", code]


class Site:
    """A directory for jobs, whose name is their runs' `file_name`. Leaving it kills those that still run."""

    def __init__(self, server: Cluster, directory: Path) -> None:
        directory.mkdir()
        self.server = server
        self.directory = directory
        self.spool = directory / "spool"
        self.token_file = directory / "token"
        self.token_file.write_text(new_token(server)["token"], encoding="ascii")
        self.cleanup = contextlib.ExitStack()
        self.environment = PATIENT | {
            "PATH": os.environ["PATH"],
            "HOME": str(directory),
            "DAYBOOK_TO": server.url,
            "DAYBOOK_TOKEN_FILE": str(self.token_file),
            "DAYBOOK_SPOOL": str(self.spool),
            "DAYBOOK_RUN_FILE": directory.name,
        }

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.cleanup.close()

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
        """A wrapper in a session of its own, all of which is killed after the test."""
        pipes: dict[str, Any] = dict.fromkeys(("stdin", "stdout", "stderr"), subprocess.PIPE)
        process = subprocess.Popen(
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
        return daybook(*words, code=None, text=False, env=self.environment | (env or {}), cwd=self.directory)

    def flush(self, *flags: Word, code: int = 0, env: dict[str, str] | None = None) -> dict[str, int]:
        """The counts that are not zero."""
        done = self.daybook("run", "--flush", "--json", *flags, env=env)
        assert done.returncode == code, f"the exit code of --flush ({done.stdout!r}, {done.stderr!r})"
        return {name: count for name, count in done.json.items() if count}

    def revisions(self, script: str | None = None) -> list[Row]:
        """Of one script, or of all of this site."""
        rows = [row for row in self.server.ask("GET", "/v1/events").lines if "script_name" in row]
        if script == "daybook spool":
            return [row for row in rows if row["script_name"] == script]
        own = [row for row in rows if row["file_name"] == self.directory.name]
        return [row for row in own if script in (None, row["script_name"])]

    def note(self, script: str) -> Row:
        """Of the script's only run, which must have a start and then one more revision."""
        rows = self.revisions(script)
        assert [(row["revision"], bool(row.get("notes"))) for row in rows] == [(1, False), (2, True)], script
        note = rows[1]["notes"][0]
        return note

    def spooled(self, pattern: str = "*.run") -> list[Path]:
        return sorted(self.spool.glob(pattern))

    @contextlib.contextmanager
    def outage(self) -> Iterator[None]:
        self.server.stop()
        try:
            yield
        finally:
            self.server.start_all()

    @contextlib.contextmanager
    def silence(self) -> Iterator[None]:
        """The kernel accepts connections, and nothing responds."""
        os.kill(self.server.running[1].pid, signal.SIGSTOP)
        try:
            yield
        finally:
            os.kill(self.server.running[1].pid, signal.SIGCONT)

    def fault(self, name: str) -> dict[str, str]:
        """The environment for a fault of job_faults.c."""
        library = self.directory.parent / "job_faults.so"
        if not library.exists():
            source = Path(__file__).with_name("job_faults.c")
            subprocess.run([require("clang"), "-shared", "-fPIC", "-o", library, source], check=True)
        return {"LD_PRELOAD": str(library), "JOB_FAULT": name}


def finish(process: subprocess.Popen[bytes], stdin: bytes = b"") -> Done:
    output, error = process.communicate(stdin, timeout=TIMEOUT)
    return Done(process.args, process.returncode, output, error)


def result(done: Done) -> tuple[int, bytes, bytes]:
    return done.returncode, done.stdout, done.stderr


def next_line(process: subprocess.Popen[bytes]) -> bytes:
    assert process.stdout is not None
    line = process.stdout.readline()
    return line


def new_token(server: Cluster, application: str = "planox2", permission: str = "create") -> Row:
    request = {"application": application, "permissions": [f"audit_events_fmp/{permission}"]}
    created = server.call("POST", "/api/v1/tokens/create", request)["data"]
    return created
