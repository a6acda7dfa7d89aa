"""A recorded store of a release, unpacked into a directory and served by the program under test."""

import contextlib
import json
import lzma
import os
import subprocess
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from support.harness import BINARY, ROOT, Daybook, is_ready, until
from support.ports import allocate
from support.wire import Answer, ask, bearer, equal

RELEASES = Path(ROOT, "Tests", "Recorded", "released")
ADMIN_TOKEN, APP_TOKEN = "data/admin-token", "app.token"
# Every recorded store has this user, whose password is in the file `pw`, and this application.
EMAIL, APPLICATION = "ana@example.com", "planox2"
TIMEOUT_SECONDS = 180

Json = dict[str, Any]


def read_rows(path: Path) -> list[Json]:
    with lzma.open(path, "rt", encoding="utf-8") as file:
        return [json.loads(line) for line in file]


class Store:
    """A directory with `data/` for `daybook serve`, and the tokens to use it."""

    def __init__(self, directory: Path) -> None:
        self.directory = directory
        self.port = allocate(1)
        self.sink_secrets = directory / "sink-secrets"
        self.sink_secrets.mkdir(mode=0o700)

    def unpack(self, release: Path) -> None:
        archive = release / "store.tar.xz"
        subprocess.run(["tar", "--no-same-owner", "-xf", archive, "-C", self.directory], check=True)

    def path(self, name: str) -> str:
        return str(self.directory / name)

    def read(self, name: str) -> str:
        return (self.directory / name).read_text(encoding="utf-8").strip()

    def run(self, *arguments: str, token: str = ADMIN_TOKEN) -> subprocess.CompletedProcess[str]:
        """Runs a command that must succeed."""
        environment = {
            **os.environ,
            "DAYBOOK_TO": f"http://127.0.0.1:{self.port}",
            "DAYBOOK_TOKEN_FILE": self.path(token),
        }
        done = subprocess.run(
            [BINARY, *arguments],
            stdin=subprocess.DEVNULL,
            capture_output=True,
            encoding="utf-8",
            timeout=TIMEOUT_SECONDS,
            check=False,
            env=environment,
        )
        equal(done.returncode, 0, f"daybook {' '.join(arguments)}: {done.stdout[-500:]}{done.stderr}")
        return done

    def rows(self, *arguments: str, token: str = ADMIN_TOKEN) -> list[Json]:
        """Runs a command that prints one JSON object a line."""
        return [json.loads(line) for line in self.run(*arguments, token=token).stdout.split("\n") if line]

    def request(
        self,
        method: str,
        target: str,
        body: Json | None = None,
        token: str = ADMIN_TOKEN,
        headers: dict[str, str] | None = None,
    ) -> Answer:
        """Sends a request that must succeed."""
        fields = [*bearer(self.read(token)), *(headers or {}).items()]
        content = b""
        if body is not None:
            content = json.dumps(body).encode()
            fields.append(("Content-Type", "application/json"))
        response: Answer = ask(self.port, method, target, content, fields, TIMEOUT_SECONDS)
        equal(response.status, 200, f"{method} {target}: {response.body[:500]!r}")
        return response

    @contextlib.contextmanager
    def served(self, *flags: str, data: str = "data") -> Iterator[None]:
        sinks = ("--sink-secrets", str(self.sink_secrets), "--sink-allow", "127.0.0.1")
        listen = ("--listen", f"127.0.0.1:{self.port}")
        with Daybook("serve", "--data", self.path(data), *listen, *sinks, *flags) as server:
            until(lambda: server.process.poll() is not None or is_ready(self.port), TIMEOUT_SECONDS, "ready")
            equal(server.process.poll(), None, f"the server's exit code: {server.said()}")
            yield
