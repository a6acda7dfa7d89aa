"""A real ntfy server. tools/setup --checks installs it from conda-forge."""

import contextlib
import re
import subprocess
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from support import ports
from support.harness import require, until
from support.tools import run_tool
from support.wire import Closed, ask

# Everybody may read every topic. Only users may write to those that begin with `private`.
CONFIGURATION = """
listen-http: {host}:{port}
auth-file: {directory}/users.db
# The default cache in memory fails a request that meets another.
cache-file: {directory}/cache.db
cache-startup-queries: pragma journal_mode = WAL;
auth-access: ["everyone:private*:read-only"]
visitor-request-limit-exempt-hosts: {host}
"""


class Ntfy:
    """`address` is what a gateway needs as `--sink-allow`."""

    def __init__(self, directory: Path, host: str) -> None:
        directory.mkdir()
        self.host, self.port = host, ports.allocate(1)
        self.address = f"{host}:{self.port}"
        self.configuration = directory / "server.yml"
        self.configuration.write_text(CONFIGURATION.format(host=host, port=self.port, directory=directory))

    def url(self, topic: str) -> str:
        return f"http://{self.address}/{topic}"

    def messages(self, topic: str) -> list[dict[str, Any]]:
        """What a phone would get, oldest first, with `title`, `message`, `priority`, `tags` and `click`."""
        answer = ask(self.port, "GET", f"/{topic}/json?poll=1", host=self.host)
        assert answer.status == 200, answer.body
        return list(answer.lines)

    def add_user(self, name: str, password: str) -> str:
        """Returns an access token of the new user, who may write to every topic."""
        program, option = require("ntfy"), f"--config={self.configuration}"
        run_tool(
            program, "user", option, "add", "--role=admin", name, environment={"NTFY_PASSWORD": password}
        )
        return str(re.findall(r"tk_\w+", run_tool(program, "token", option, "add", name))[0])

    def responds(self) -> bool:
        with contextlib.suppress(OSError, Closed):
            return bool(ask(self.port, "GET", "/v1/health", host=self.host).status == 200)
        return False


@contextlib.contextmanager
def ntfy_server(directory: Path, host: str = "127.0.0.1") -> Iterator[Ntfy]:
    """Creates `directory` for the server's files. Skips the test if ntfy is not installed."""
    program, server = require("ntfy"), Ntfy(directory, host)
    command = [program, "serve", f"--config={server.configuration}", f"--log-file={directory}/ntfy.log"]
    with subprocess.Popen(command) as process:
        try:
            until(server.responds, 60, "ntfy responds")
            yield server
        finally:
            process.terminate()
