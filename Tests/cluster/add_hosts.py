#!/usr/bin/env python3
"""`daybook setup --add-host`: from `daybook serve` to three hosts, a further host, and its renewals."""

from __future__ import annotations

import contextlib
import json
import os
import re
import subprocess
import sys
import tarfile
import tempfile
from pathlib import Path

from support.guides import guide, replaced
from support.harness import BINARY, ROOT, Daybook, Suite, is_ready, until
from support.loopback_site import Site
from support.offline import daybook
from support.ports import allocate
from support.wire import equal, event, holds

PORT = allocate(3)
# Where the genesis of `daybook serve` says that its node is. Nothing listens there.
SERVE_NODE = f"127.0.0.1:{PORT + 2}"
HOSTS = {f"db{node}.example.com": f"127.0.0.{node}" for node in (1, 2, 3, 4)}


def adapted(block: str, site: Site) -> list[str]:
    """The block's commands, one by one, for an operator at host 1."""
    host = site.host("127.0.0.1")
    script = block.replace("\\\n", "").replace("db$node.example.com", "127.0.0.$node")
    script = script.replace(":7401", f":{PORT + 1}").replace("--node 1", f"--node 1 --port {PORT}")
    commands: list[str] = re.split(r"\n(?! |done)", script.strip())
    # `ssh` finds the other hosts' directories by itself.
    return [
        command
        if "ssh " in command
        else f"export HOST_ROOT={host}\n" + re.sub(r"/(etc|var/lib)/daybook", rf"{host}\g<0>", command)
        for command in commands
    ]


def eventually(site: Site, script: str) -> None:
    """Repeats a command until it succeeds."""
    attempts: list[subprocess.CompletedProcess[str]] = []

    def succeeds() -> bool:
        attempts.append(site.attempt(script))
        return attempts[-1].returncode == 0

    try:
        until(succeeds, 120, script, 0.2)
    except AssertionError as error:
        raise AssertionError(f"{error}: {attempts[-1].stdout}") from None


def follow(site: Site, block: str) -> str:
    """Runs a block of the guide, and repeats changes of members as it says. Returns the other output."""
    variables, output = "", ""
    for command in adapted(block, site):
        if "export DAYBOOK_TO" in command:
            variables = f"{command}\n"
        elif "\ndaybook member" in command:
            eventually(site, variables + command)
        else:
            output += site.run(variables + command)
    return output


def write_event(name: str) -> Path:
    path = Path(f"{name}.json").resolve()
    path.write_text(json.dumps(event(name, application="planox2")))
    return path


def serve_one_event(site: Site) -> None:
    data = site.host("127.0.0.1") / "var/lib/daybook"
    files = ("--genesis", f"{data}/genesis", "--admin-token-file", f"{data}/admin-token")
    daybook("init", "cluster", *files, "--members", f"1={SERVE_NODE}")
    with Daybook("serve", "--data", str(data), "--listen", f"127.0.0.1:{PORT}"):
        until(lambda: is_ready(PORT), 120, "the server is ready")
        flags = ("--to", f"http://127.0.0.1:{PORT}", "--token-file", f"{data}/admin-token")
        token = f"{site.desk}/app-token"
        daybook("token", "create", "--application", "planox2", "--out", token, *flags)
        daybook("append", str(write_event("before")), *flags, "--token-file", token)


def at_host(node: int, command: str) -> str:
    """A command line for this host's gateway."""
    variables = f"DAYBOOK_TO=https://db{node}.example.com:7400 DAYBOOK_CA=setup/ca.pem"
    return f"{variables} DAYBOOK_TOKEN_FILE=setup/admin-token daybook {command}"


def until_voters(site: Site, expected: list[int]) -> None:
    def voters() -> list[int]:
        done = site.attempt(at_host(expected[-1], "member list --json") + " 2>/dev/null")
        members = json.loads(done.stdout)["members"] if done.returncode == 0 else []
        return [member["id"] for member in members if member["member"] == "voter" and member["reachable"]]

    until(lambda: voters() == expected, 60, f"the voters are {expected}", 0.2)


def grow(suite: Suite, site: Site) -> None:
    with suite.check("one host becomes three, and the other two serve its events without it"):
        serve_one_event(site)
        follow(site, guide("tls make-ca"))
        follow(site, guide("disable --now daybook-serve"))
        until_voters(site, [1, 2, 3])
        site.stop_servers("127.0.0.1")
        eventually(site, at_host(2, f"append {write_event('after')} --token-file app-token"))
        eventually(site, at_host(3, "replay > rows"))
        names = [json.loads(line)["unique_id"] for line in (site.desk / "rows").read_text().splitlines()]
        equal(names, ["before", "after"], "the events")
        keys = [
            (site.host(f"127.0.0.{node}") / "var/lib/daybook/node/tlog-key").read_text() for node in (1, 3)
        ]
        equal(keys[1], keys[0], "the log's key")
    with suite.check("a host with a new name gets the next number, and replaces the lost one"):
        eventually(site, at_host(2, "member remove 1"))
        output = follow(site, replaced(guide("--add-host db4"), {"db1": "db2"}))
        holds(f"member add 4 --address 127.0.0.4:{PORT + 1}" in output, output)
        until_voters(site, [2, 3, 4])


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
            "--add-host e.example,a.example": "already exists",
            "--add-host e.example --node 2": "node 2 is on b.example",
            "--add-host e.example,f.example --node 4294967295": "no node number left",
            "--add-host ../e": "is not a valid host name",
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
        root = Path(directory, "site")
        root.mkdir()
        site = Site(root, PORT, {}, HOSTS)
        with site.servers:
            grow(suite, site)
    return suite.finish()


if __name__ == "__main__":
    sys.exit(main())
