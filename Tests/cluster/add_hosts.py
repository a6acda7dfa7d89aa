#!/usr/bin/env python3
"""`daybook setup --add-host`: from `daybook serve` to three hosts, a further host, and its renewals."""

from __future__ import annotations

import contextlib
import json
import os
import shutil
import subprocess
import sys
import tarfile
import tempfile
from pathlib import Path

from support.harness import BINARY, ROOT, Daybook, Suite, is_ready, until
from support.offline import daybook
from support.ports import allocate
from support.wire import equal, event, holds

PORT = allocate(3)
# Where the genesis of `daybook serve` says that its node is. Nothing listens there.
SERVE_NODE = f"127.0.0.1:{PORT + 2}"


def address(node: int) -> str:
    return f"127.0.0.{node}"


def client(node: int) -> dict[str, str]:
    """The variables of a client of this host's gateway."""
    to = f"https://{address(node)}:{PORT}"
    return {"DAYBOOK_TO": to, "DAYBOOK_CA": "setup/ca.pem", "DAYBOOK_TOKEN_FILE": "setup/admin-token"}


def eventually(command: str, node: int = 1) -> str:
    """Repeats a command until it succeeds; its output."""
    attempts: list[subprocess.CompletedProcess[str]] = []

    def succeeds() -> bool:
        words, variables = [BINARY, *command.split()], {**os.environ, **client(node)}
        attempts.append(
            subprocess.run(words, env=variables, capture_output=True, text=True, timeout=120, check=False)
        )
        return attempts[-1].returncode == 0

    try:
        until(succeeds, 120, command, 0.2)
    except AssertionError as error:
        raise AssertionError(f"{error}: {attempts[-1].stderr}") from None
    return attempts[-1].stdout


def start(node: int) -> contextlib.ExitStack:
    """Unpacks a host's archive and starts its servers as the packaged services do."""
    etc, var = Path(f"{node}/etc"), Path(f"{node}/var")
    for directory in (etc, var):
        directory.mkdir(parents=True, exist_ok=True)
    archive = Path(f"setup/{address(node)}.tar")
    subprocess.run(["tar", "-xf", archive, "-C", etc], check=True)
    archive.unlink()
    shutil.move(etc / "founding", var / "founding")
    servers = contextlib.ExitStack()
    for name in ("node", "gateway"):
        text = (etc / f"{name}.conf").read_text().replace("/etc/daybook", str(etc))
        lines = text.replace("/var/lib/daybook", str(var)).splitlines()
        variables = dict(line.split("=", 1) for line in lines if line and not line.startswith("#"))
        servers.enter_context(Daybook(name, environment=variables))
    return servers


def write_event(name: str) -> str:
    Path(f"{name}.json").write_text(json.dumps(event(name, application="planox2")))
    return f"{name}.json"


def serve_one_event() -> None:
    Path("1/var").mkdir(parents=True)
    files = ("--genesis", "1/var/genesis", "--admin-token-file", "1/var/admin-token")
    daybook("init", "cluster", *files, "--members", f"1={SERVE_NODE}")
    with Daybook("serve", "--data", "1/var", "--listen", f"127.0.0.1:{PORT}"):
        until(lambda: is_ready(PORT), 120, "the server is ready")
        flags = ("--to", f"http://127.0.0.1:{PORT}", "--token-file", "1/var/admin-token")
        daybook("token", "create", "--application", "planox2", "--out", "app-token", *flags)
        daybook("append", write_event("before"), *flags, "--token-file", "app-token")


def voters(node: int) -> list[int]:
    members = json.loads(eventually("member list --json", node))["members"]
    return [member["id"] for member in members if member["member"] == "voter" and member["reachable"]]


def grow(suite: Suite, running: contextlib.ExitStack) -> None:
    with suite.check("one host becomes three, and the other two serve its events without it"):
        serve_one_event()
        daybook("tls", "make-ca", "--dir", "setup")
        for name in ("genesis", "genesis.tlog-key", "admin-token"):
            shutil.copy(f"1/var/{name}", "setup")
        hosts = ",".join(address(node) for node in (1, 2, 3))
        daybook("setup", "--add-host", hosts, "--node", "1", "--out", "setup", "--port", str(PORT))
        with start(1):
            eventually(f"member move 1 --address {address(1)}:{PORT + 1}")
            for node in (2, 3):
                eventually(f"member add {node} --address {address(node)}:{PORT + 1}")
                running.enter_context(start(node))
            for node in (2, 3):
                eventually(f"member promote {node}")
            until(lambda: voters(1) == [1, 2, 3], 60, "three voters", 0.2)
        eventually(f"append {write_event('after')} --token-file app-token", 2)
        names = [json.loads(line)["unique_id"] for line in eventually("replay", 3).splitlines()]
        equal(names, ["before", "after"], "the events")
        equal(
            Path("3/var/node/tlog-key").read_text(), Path("1/var/node/tlog-key").read_text(), "the log's key"
        )
    with suite.check("a host with a new name gets the next number, and replaces the lost one"):
        said, _ = daybook("setup", "--add-host", address(4), "--out", "setup", "--port", str(PORT))
        command = f"member add 4 --address {address(4)}:{PORT + 1}"
        holds(command in said, said)
        eventually("member remove 1", 2)
        eventually(command, 2)
        running.enter_context(start(4))
        eventually("member promote 4", 2)
        until(lambda: voters(4) == [2, 3, 4], 60, "three voters", 0.2)


def files(suite: Suite) -> None:
    with suite.check("an added host has the founders' ports, and the renewal timer delivers to it"):
        daybook("setup", "--hosts", "a.example,b.example,c.example", "--out", "named", "--port", "8400")
        said, _ = daybook("setup", "--add-host", "D.example", "--out", "named", "--days", "20")
        holds("member add 4 --address d.example:8401" in said, said)
        with tarfile.open("named/a.example.tar") as founder, tarfile.open("named/d.example.tar") as added:
            equal(sorted(added.getnames()), sorted(founder.getnames()), "the files")
        Path("bin").mkdir()
        Path("bin/daybook").symlink_to(BINARY)
        # Keeps the archive under the name of its destination.
        Path("bin/ssh").write_text('#!/bin/sh\nshift $(($# - 2))\ncat > "$1"\n')
        Path("bin/ssh").chmod(0o755)
        variables = {**os.environ, "PATH": f"{Path('bin').resolve()}:{os.environ['PATH']}"}
        script = Path(ROOT, "cluster", "systemd", "renew.sh")
        subprocess.run(["sh", script, "named"], env=variables, capture_output=True, timeout=120, check=True)
        equal([path.name for path in Path().glob("root@*")], ["root@d.example"], "the deliveries")
        with tarfile.open("root@d.example") as renewal:
            holds(
                "node.pem" in renewal.getnames() and "founding" not in renewal.getnames(),
                "the renewal's files",
            )
    with suite.check("hosts that cannot be added are refused, and nothing is written"):
        before = sorted(Path("named").rglob("*"))
        cases = {
            "--add-host e.example,a.example": "exists already",
            "--add-host e.example --node 2": "node 2 is on b.example",
            "--add-host e.example,f.example --node 4294967295": "no node number left",
            "--add-host ../e": "is no host name",
            "--add-host ,": "takes 1 to",
            "--add-host e.example --hosts a,b,c": "--hosts",
            "--add-host e.example --out missing": "missing/genesis is missing",
        }
        for flags, reason in cases.items():
            _, said = daybook("setup", "--out", "named", *flags.split(), expected=2)
            holds(reason in said, f"{reason} in {said}")
        equal(sorted(Path("named").rglob("*")), before, "the files")


def gateway_settings(archive: str) -> str:
    command = ["tar", "-xOf", archive, "gateway.conf"]
    return subprocess.run(command, capture_output=True, text=True, check=True).stdout


def ports(suite: Suite) -> None:
    with suite.check("--port does not change the addresses of the founders"):
        daybook("setup", "--hosts", "a.example,b.example,c.example", "--out", "ports")
        daybook("setup", "--add-host", "d.example", "--out", "ports", "--port", "9400")
        settings = gateway_settings("ports/d.example.tar")
        holds(":9400" in settings and "DAYBOOK_NODES" not in settings, settings)
    with suite.check("hosts that were added keep their ports"):
        daybook("tls", "make-ca", "--dir", "grown")
        genesis = ("--genesis", "grown/genesis", "--admin-token-file", "grown/admin-token")
        daybook("init", "cluster", *genesis, "--members", "1=127.0.0.1:7401")
        daybook("setup", "--add-host", "a.example", "--node", "1", "--out", "grown", "--port", "8400")
        daybook("setup", "--add-host", "b.example", "--out", "grown", "--port", "9400")
        daybook("setup", "--add-host", "c.example", "--out", "grown")
        settings = gateway_settings("grown/c.example.tar")
        holds("DAYBOOK_NODES=1=a.example:8401,2=b.example:9401,3=c.example:8401\n" in settings, settings)
        Path("grown/b.example/port").write_text("65535\n")
        _, said = daybook("setup", "--add-host", "d.example", "--out", "grown", expected=2)
        holds("b.example/port must hold" in said, said)


def main() -> int:
    suite = Suite()
    with tempfile.TemporaryDirectory() as directory, contextlib.chdir(directory):
        files(suite)
        ports(suite)
        with contextlib.ExitStack() as running:
            grow(suite, running)
    return suite.finish()


if __name__ == "__main__":
    sys.exit(main())
