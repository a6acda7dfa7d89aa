#!/usr/bin/env python3
"""Commands act on the cluster that the user named, and destructive ones say which that is."""

from __future__ import annotations

import http.server
import json
import os
import subprocess
import sys
import tempfile
import threading
from pathlib import Path

from support.harness import BINARY, Suite
from support.single_server import Server, serving
from support.wire import equal, event, holds


class User:
    """Somebody with a login `prod`, and the token of a second cluster."""

    def __init__(self, directory: Path, prod: Server, copy: Server) -> None:
        self.directory, self.prod, self.copy = directory, prod, copy
        (directory / "prod-token").write_text(prod.token)
        (directory / "copy-token").write_text(copy.token)
        self.copy_flags = ("--to", url(copy), "--token-file", "copy-token")
        self.run("login", "prod", "--to", url(prod), "--token-file", "prod-token")

    def run(self, *words: str, code: int | None = 0, **variables: str) -> subprocess.CompletedProcess[str]:
        inherited = {name: value for name, value in os.environ.items() if not name.startswith("DAYBOOK_")}
        done = subprocess.run(
            [BINARY, *words],
            cwd=self.directory,
            env={**inherited, "XDG_CONFIG_HOME": str(self.directory), **variables},
            stdin=subprocess.DEVNULL,
            capture_output=True,
            text=True,
            timeout=180,
            check=False,
        )
        if code is not None:
            equal(done.returncode, code, f"the exit code of {words}: {done.stdout}{done.stderr}")
        return done

    def post(self, name: str) -> None:
        for server in (self.prod, self.copy):
            server.append([event(name, application="planox2")])

    def reached(self, *flags: str, **variables: str) -> str:
        """The id of the cluster that `status` reaches."""
        return str(json.loads(self.run("status", "--json", *flags, code=0, **variables).stdout)["cluster_id"])


def url(server: Server) -> str:
    return f"http://127.0.0.1:{server.port}"


def cluster_id(server: Server) -> str:
    return str(server.call("GET", "/v1/cluster")["cluster_id"])


def has_text(server: Server, name: str) -> bool:
    return name.encode() in server.ask("GET", "/v1/events").body


def precedence(suite: Suite, user: User) -> None:
    prod, copy = user.prod, user.copy
    with suite.check("--to and --token-file beat DAYBOOK_AS: the erasure hits the copy"):
        user.post("drill-1")
        user.run("erase", "drill-1", "--reason", "drill", *user.copy_flags, DAYBOOK_AS="prod")
        equal((has_text(prod, "drill-1"), has_text(copy, "drill-1")), (True, False), "where the event is")
        equal(user.reached(*user.copy_flags, DAYBOOK_AS="unknown"), cluster_id(copy), "the cluster")
        equal(
            user.reached("--to", url(copy), DAYBOOK_AS="prod", DAYBOOK_TOKEN=copy.token),
            cluster_id(copy),
            "it",
        )
    with suite.check("--as with another --to is refused, and erases nothing"):
        user.post("drill-2")
        done = user.run("erase", "drill-2", "--reason", "drill", "--as", "prod", *user.copy_flags, code=2)
        holds(url(prod) in done.stderr, done.stderr)
        holds(has_text(prod, "drill-2") and has_text(copy, "drill-2"), "an event is gone")
    with suite.check("--as beats variables, and a login serves its own gateway in --to"):
        variables = {"DAYBOOK_TO": url(copy), "DAYBOOK_TOKEN_FILE": "copy-token", "DAYBOOK_CA": "none"}
        equal(user.reached("--as", "prod", **variables), cluster_id(prod), "the cluster")
        equal(user.reached("--as", "prod", "--to", url(prod) + "/"), cluster_id(prod), "the cluster")
        equal(user.reached("--to", url(prod), DAYBOOK_AS="prod"), cluster_id(prod), "the cluster")
    with suite.check("--token-file beats the login's token"):
        user.run("status", "--as", "prod", "--token-file", "copy-token", code=1)
    with suite.check("DAYBOOK_AS against DAYBOOK_TO: a read warns, and an erasure is refused"):
        user.post("drill-3")
        done = user.run("status", DAYBOOK_AS="prod", DAYBOOK_TO=url(copy))
        holds("using DAYBOOK_AS" in done.stderr, done.stderr)
        user.run("erase", "drill-3", "--reason", "drill", code=2, DAYBOOK_AS="prod", DAYBOOK_TO=url(copy))
        holds(has_text(prod, "drill-3") and has_text(copy, "drill-3"), "an event is gone")
    with suite.check("doctor's commands name the cluster that it looked at"):
        done = user.run("doctor", "--json", *user.copy_flags, code=1, DAYBOOK_AS="prod")
        commands = [finding["command"] for finding in json.loads(done.stdout)["findings"]]
        holds(any(url(copy) in command for command in commands) and "--as" not in done.stdout, done.stdout)


def token_stays(suite: Suite, user: User) -> None:
    seen: list[str] = []

    class Recorder(http.server.BaseHTTPRequestHandler):
        def do_GET(self) -> None:
            seen.append(self.headers.get("Authorization", ""))
            self.send_error(404)

        def log_message(self, *_: object) -> None:
            pass

    with (
        suite.check("a login's token goes to no other address"),
        http.server.HTTPServer(("127.0.0.1", 0), Recorder) as other,
    ):
        threading.Thread(target=other.serve_forever, daemon=True).start()
        try:
            address = f"http://127.0.0.1:{other.server_port}"
            for to in (address, f"{address},{url(user.prod)}"):
                done = user.run("status", "--to", to, code=2, DAYBOOK_AS="prod")
                holds("no token" in done.stderr, done.stderr)
                user.run("status", "--to", to, "--as", "prod", code=2)
            user.run("status", "--to", address, code=None, DAYBOOK_AS="prod", DAYBOOK_TOKEN="own")
            equal(set(seen), {"Bearer own"}, "the tokens that arrived")
        finally:
            other.shutdown()


def notices(suite: Suite, user: User) -> None:
    (user.directory / "rules").write_text("# none\n")
    destructive = [
        "erase drill-4 --reason drill",
        "erase --search drill-2 --at-most 1 --reason drill",
        "compact",
        "hold remove none",
        "token revoke 0123456789abcdef",
        "user update nobody@example.com --first-name A",
        "user delete nobody@example.com",
        "role update planox2/none --name A",
        "role delete planox2/none",
        "application update none --name A",
        "application delete none",
        "alert set rules",
        "sink pause none",
        "sink delete none",
        "sink update none --no-search",
        "sink resume none --from 0",
        "sink dismiss none",
        "monitor delete none",
        "member add 1 --address 127.0.0.1:7401",
        "member move 9 --address 127.0.0.1:7401",
        "member promote 9",
        "member remove 9",
        "upgrade finish",
        "settings record_reads=false",
    ]
    user.post("drill-4")
    with suite.check("each destructive command names address and log once, on standard error"):
        log = user.prod.ask("GET", "/v1/cluster").header("daybook-log")
        for command in destructive:
            done = user.run(*command.split(), code=None, DAYBOOK_AS="prod")
            lines = done.stderr.splitlines()
            notice = f"daybook: cluster {url(user.prod)}, log {log}"
            equal((lines[:1], lines.count(notice)), ([notice], 1), f"the notice of {command}")
            holds(url(user.prod) not in done.stdout, done.stdout)
    with suite.check("commands that only read print no notice"):
        for command in (
            "status",
            "settings",
            "hold list",
            "compact --dry-run",
            "erase --search drill --dry-run",
        ):
            equal(user.run(*command.split(), DAYBOOK_AS="prod").stderr, "", f"standard error of {command}")


def main() -> int:
    suite = Suite()
    with tempfile.TemporaryDirectory() as directory, serving() as prod, serving() as copy:
        user = User(Path(directory), prod, copy)
        precedence(suite, user)
        token_stays(suite, user)
        notices(suite, user)
    return suite.finish()


if __name__ == "__main__":
    sys.exit(main())
