#!/usr/bin/env python3
"""Ordinary hosts: an older glibc, a container's first process, file systems, low ports, closed homes."""

import os
import re
import signal
import subprocess
import sys
import tempfile
from pathlib import Path

from support.guides import guide
from support.harness import BINARY, ROOT, Daybook, Skip, Suite, require, until
from support.single_server import Server, serving
from support.wire import Connection, bearer, equal, event, holds

SYSTEMD = Path(ROOT, "cluster", "systemd")
HOSTS = ("--hosts", "127.0.0.1,127.0.0.2,127.0.0.3")


def run(*words: str | Path, cwd: Path | None = None) -> subprocess.CompletedProcess[str]:
    environment = {**os.environ, "PATH": f"{Path(BINARY).parent}:{os.environ['PATH']}"}
    return subprocess.run(words, capture_output=True, text=True, cwd=cwd, env=environment, check=False)


def oldest_glibc(suite: Suite) -> None:
    with suite.check("the program needs no symbol of a glibc after 2.34"):
        symbols = re.findall(r"\(GLIBC_2\.(\d+)[.\d]*\) +(\w+)", run(require("objdump"), "-T", BINARY).stdout)
        holds(symbols, "objdump lists no symbols")
        equal([name for minor, name in symbols if int(minor) > 34], [], "newer symbols")


def head_of_replay(suite: Suite, server: Server) -> None:
    with (
        suite.check("HEAD of a replay claims no length, and leaves the connection usable"),
        Connection(server.port) as connection,
    ):
        for target in ("/v1/events", "/v1/events?follow=true"):
            response = connection.ask("HEAD", target, headers=bearer(server.token))
            equal((response.status, response.header("content-length")), (200, None), f"HEAD {target}")
        holds(b"first" in connection.ask("GET", "/v1/events", headers=bearer(server.token)).body, "GET")


def first_process(suite: Suite, server: Server) -> None:
    environment = {"DAYBOOK_TO": f"http://127.0.0.1:{server.port}", "DAYBOOK_TOKEN": server.token}
    with suite.check("a client that is process 1 ends at SIGTERM"):
        if run("unshare", "--pid", "--fork", "true").returncode != 0:
            raise Skip("this user may not create process namespaces")
        words = ("--pid", "--fork", "--kill-child", BINARY, "replay", "--follow")
        with Daybook(*words, environment=environment, binary="unshare") as client:
            try:
                until(lambda: "first" in client.said(), 60, "the client follows")
                os.kill(int(run("pgrep", "--parent", str(client.pid)).stdout), signal.SIGTERM)
                equal(client.wait(60), 128 + signal.SIGTERM, "the exit code")
            finally:
                client.process.kill()


def file_system(suite: Suite, server: Server) -> None:
    with suite.check("doctor names the file system of a node's directory"):
        data = server.arguments[1]
        magic = run("stat", "--file-system", "--format=%t", data).stdout.strip()
        name = run(require("findmnt"), "--noheadings", "--output=FSTYPE", "--target", data).stdout.split()[-1]
        said = run(BINARY, "doctor", data).stdout
        found = re.search(r"file\s+system\s+(\w+)", said)
        holds(found and found[1] in (name.partition(".")[0], f"0x{magic}", "ext4" * (magic == "ef53")), said)


def low_ports(suite: Suite, folder: Path) -> None:
    with suite.check("setup says what a port below 1024 needs, also for an added host"):
        for words in ((*HOSTS, "--port", "443"), ("--add-host", "127.0.0.4")):
            done = run(BINARY, "setup", *words, "--out", folder / "low")
            holds(done.returncode == 0 and "/usr/share/daybook/low-ports.conf" in done.stderr, done.stderr)
        equal(run(BINARY, "setup", *HOSTS, "--port", "1024", "--out", folder / "high").stderr, "", "warnings")


def renewal(suite: Suite, folder: Path) -> None:
    with suite.check("the renewal service explains a closed home, and reads the guide's directory"):
        powerless = (require("setpriv"), "--bounding-set=-all", "--inh-caps=-all")
        if os.geteuid() != 0 or run(*powerless, "true").returncode != 0:
            raise Skip("this user may not drop capabilities")
        home = folder / "home"
        for directory in (home, folder / "srv", folder / "etc" / "daybook"):
            directory.mkdir(mode=0o750, parents=True)
        equal(run(BINARY, "setup", *HOSTS, "--out", home / "setup").returncode, 0, "the exit code of setup")
        equal(run("chown", "-R", "nobody", home).returncode, 0, "the exit code of chown")
        done = run(*powerless, "sh", SYSTEMD / "renew.sh", home / "setup")
        holds(done.returncode != 0 and "/srv/daybook-setup" in done.stderr, done.stderr)
        steps = re.sub(r"(?m)^systemctl .*", "", guide("daybook-renew.timer"))
        done = run("sh", "-ec", re.sub(r"/(srv|etc)/", rf"{folder}/\1/", steps), cwd=home)
        equal(done.returncode, 0, f"the guide's commands: {done.stderr}")
        directory = (folder / "etc/daybook/renew.conf").read_text().strip().partition("=")[2]
        done = run(*powerless, "sh", SYSTEMD / "renew.sh", directory)
        equal(done.returncode, 0, f"the renewal: {done.stderr}")
        holds((home / "setup" / "ca.pem").exists(), "the guide's other commands lost setup/")


def main() -> int:
    suite = Suite()
    oldest_glibc(suite)
    with serving() as server:
        server.append([event("first", application="planox2")])
        head_of_replay(suite, server)
        first_process(suite, server)
        file_system(suite, server)
    with tempfile.TemporaryDirectory(prefix="daybook-") as name:
        low_ports(suite, Path(name))
        renewal(suite, Path(name))
    return suite.finish()


if __name__ == "__main__":
    sys.exit(main())
