#!/usr/bin/env python3
"""Debian's syslog-ng with the configurations of the guides: as a sink's receiver, and as a shipper.

tools/setup --checks unpacks it into .build/syslog-ng.
"""

from __future__ import annotations

import json
import os
import re
import shutil
import socket
import subprocess
import sys
import tempfile
import threading
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import Any, Self

from support.guides import guide, replaced
from support.harness import BINARY, ROOT, Cluster, Daybook, Skip, Suite, is_ready, read_text, until
from support.ports import allocate
from support.receivers import Syslog, first_ones
from support.wire import ask, bearer, equal, event, holds, json_lines, replay

PORT = allocate(20)
GATEWAY, ANONYMOUS, TLS, COUNTED, NEWLINE, NEWLINE_TLS, TALKER, RSYSLOG = range(PORT + 9, PORT + 17)
PACKAGE = Path(ROOT, ".build", "syslog-ng")
HOST = "127.0.0.1"


class SyslogNG:
    """One process, with all its files in `directory`."""

    def __init__(self, directory: Path, configuration: str) -> None:
        self.directory = directory
        libraries = [PACKAGE / "usr/lib/syslog-ng", *PACKAGE.glob("**/lib/*-linux-gnu")]
        self.environment = {**os.environ, "LD_LIBRARY_PATH": ":".join(map(str, libraries))}
        modules = next(PACKAGE.glob("usr/lib/syslog-ng/*/libafsocket.so")).parent
        (directory / "conf").write_text(f"@version: {modules.name}\n{configuration}")
        files = {"cfgfile": "conf", "persist-file": "persist", "pidfile": "pid", "control": "control"}
        command = [str(PACKAGE / "usr/sbin/syslog-ng"), "--foreground", "--stderr", "--no-caps"]
        command += [
            f"--module-path={modules}",
            *(f"--{flag}={directory / name}" for flag, name in files.items()),
        ]
        with open(directory / "log", "wb") as log:
            self.process = subprocess.Popen(
                command, stdin=subprocess.DEVNULL, stdout=log, stderr=log, env=self.environment
            )

    def __enter__(self) -> Self:
        until(lambda: "starting up" in self.log or self.process.poll() is not None, 60, "syslog-ng starts")
        holds(self.process.poll() is None, self.log)
        return self

    def __exit__(self, *_: object) -> None:
        self.process.kill()
        self.process.wait()

    @property
    def log(self) -> str:
        return str(read_text(str(self.directory / "log")))

    def posted(self) -> dict[str, int]:
        """The counters of its HTTP destination."""
        command = [
            str(PACKAGE / "usr/sbin/syslog-ng-ctl"),
            "stats",
            f"--control={self.directory / 'control'}",
        ]
        done = subprocess.run(command, env=self.environment, capture_output=True, text=True, check=True)
        rows = [line.split(";") for line in done.stdout.splitlines() if line.startswith("dst.http;")]
        return {row[-2]: int(row[-1]) for row in rows}


class Site:
    """A cluster, its certificates, and the commands for its sinks."""

    def __init__(self, cluster: Cluster, directory: Path) -> None:
        self.cluster = cluster
        self.directory = directory
        self.secrets = directory / "secrets"
        self.secrets.mkdir()
        self.tls = directory / "tls"
        self.run("tls", "make-ca", "--dir", str(self.tls))
        self.run("tls", "issue", "--dir", str(self.tls), "--web", "--host", HOST)
        self.run("tls", "issue", "--dir", str(self.tls), "--gateway", "sender")
        self.server = self.tls / f"web-{HOST}"
        self.client = self.tls / "gateway-sender"

    def run(self, *words: str, expected: int = 0) -> str:
        done = subprocess.run([BINARY, *words], capture_output=True, text=True, timeout=120, check=False)
        equal(done.returncode, expected, f"daybook {' '.join(words)}: {done.stdout}{done.stderr}")
        return done.stdout + done.stderr

    def sink(self, *words: str, port: int = GATEWAY, expected: int = 0) -> str:
        token = os.path.join(self.cluster.directory, "admin-token")
        where = ("--to", f"http://{HOST}:{port}", "--token-file", token)
        return self.run("sink", *words, *where, expected=expected)

    def create(self, name: str, address: str, *flags: str) -> None:
        (self.secrets / name).write_text(f"{HOST}\n")
        self.sink("create", name, address, "--kind", "syslog", "--from", "0", *flags)

    def row(self, name: str) -> dict[str, Any]:
        answer = ask(GATEWAY, "GET", "/v1/sinks", headers=bearer(self.cluster.admin_token))
        return next(row for row in answer.json["sinks"] if row["name"] == name)

    @contextmanager
    def gateway(self, port: int, *flags: str) -> Iterator[Daybook]:
        genesis = os.path.join(self.cluster.directory, "genesis")
        flags += ("--sink-secrets", str(self.secrets), "--sink-ca", str(self.tls / "ca.pem"))
        flags += ("--sink-allow", HOST, "--genesis", genesis, "--listen", f"{HOST}:{port}")
        with Daybook("gateway", *flags) as gateway:
            until(lambda: is_ready(port) or gateway.process.poll() is not None, 60, "the gateway starts")
            holds(gateway.process.poll() is None, gateway.said())
            yield gateway

    def receivers(self) -> str:
        """The guide's receiver, once for each framing and transport. Each writes a file of its own."""
        secure = replaced(
            guide("destination d_daybook", "sinks"),
            {
                "/etc/syslog-ng/tls/server": str(self.server),
                "/etc/syslog-ng/tls/ca.pem": str(self.tls / "ca.pem"),
            },
        )
        plain = replaced(
            re.sub(r"\n *tls\(.*?ca-file.*?\)\)", "", secure, flags=re.DOTALL), {'"tls"': '"tcp"'}
        )
        lines = {"syslog(": "network(flags(syslog-protocol) "}
        variants = {
            TLS: secure,
            COUNTED: plain,
            NEWLINE: replaced(plain, lines),
            NEWLINE_TLS: replaced(secure, lines),
        }
        return "".join(
            replaced(
                text,
                {
                    "port(6514)": f'ip("{HOST}") port({port})',
                    "/var/log/daybook.ndjson": str(self.directory / f"{port}.ndjson"),
                    "_daybook": f"_{port}",
                },
            )
            for port, text in variants.items()
        )

    def received(self, port: int) -> list[dict[str, Any]]:
        """Fails for a line that is no JSON. The last one may be half written."""
        path = self.directory / f"{port}.ndjson"
        lines = path.read_bytes().split(b"\n")[:-1] if path.exists() else []
        return [row for row in map(json.loads, lines) if "unique_id" in row]


def fill(site: Site) -> list[str]:
    """1,200 ordinary events, a run of notes across the size limit, and one that is too long without notes."""
    events = [event(f"a-{number}", notes=['Übung\nmit "Zeichen"\r', {"n": number}]) for number in range(1200)]
    events += [event(f"notes-{size}", notes=["x" * size]) for size in range(7300, 7900, 20)]
    events += [event("alone", host_name="alone")]
    events += [event("names", script_name="\x01" * 1024, file_name="\x02" * 1000, notes=[1])]
    headers = [*bearer(site.cluster.token), ("Content-Type", "application/x-ndjson")]
    equal(ask(PORT, "POST", "/v1/events?strict=true", json_lines(events), headers).status, 200, "the post")
    return [entry["unique_id"] for entry in events]


def receive(suite: Suite, site: Site, names: list[str]) -> None:
    sinks = {
        TLS: ("tls",),
        COUNTED: ("tcp",),
        NEWLINE: ("tcp", "--newline-framing"),
        NEWLINE_TLS: ("tls", "--newline-framing"),
    }
    with suite.check("syslog-ng gets every event whole: both framings, in the clear and with certificates"):
        for port, (scheme, *flags) in sinks.items():
            site.create(f"to-{port}", f"{scheme}://{HOST}:{port}", *flags)
        posted = {row["unique_id"]: row for row in replay(PORT, site.cluster.token)}
        for port in sinks:
            until(lambda port=port: site.row(f"to-{port}")["behind"] == 0, 120, f"port {port} has all")
            until(lambda port=port: len(site.received(port)) >= len(names), 60, f"the file of {port}")
            rows = site.received(port)
            equal(first_ones([row["unique_id"] for row in rows]), names, f"the events at {port}")
            for row in rows:
                sent = posted[row["unique_id"]]
                equal(row.get("notes"), None if row.get("notes_cut") else sent.get("notes"), "the notes")
            long = {row.get("notes_cut", False) for row in rows if row["unique_id"].startswith("notes-")}
            equal(long, {False, True}, "whether long notes were cut")
            equal((rows[-1]["members_cut"], rows[-1]["file_name"]), (["script_name"], "\x02" * 1000), "names")
    with suite.check("sink test says that syslog confirms nothing"):
        said = site.sink("test", f"to-{TLS}")
        holds("no acknowledgement" in said and "took" not in said, said)
        until(lambda: b"sinks/test" in (site.directory / f"{TLS}.ndjson").read_bytes(), 60, "the test event")
    with suite.check("rsyslog, with its default message size, gets the long events whole"):
        program = shutil.which("rsyslogd")
        if program is None:
            raise Skip("rsyslogd is not installed")
        rsyslog = Syslog(program, RSYSLOG, site.directory / "rsyslog", site.tls, site.server)
        try:
            site.create("rsyslog", f"tls://{HOST}:{RSYSLOG}")
            until(lambda: first_ones(rsyslog.taken) == names, 120, "rsyslog has all")
            site.sink("delete", "rsyslog")
        finally:
            rsyslog.stop()
    with suite.check("newline framing is for syslog alone"):
        words = ("create", "x", f"https://{HOST}:{TALKER}", "--kind", "webhook", "--newline-framing")
        holds("only for a syslog sink" in site.sink(*words, expected=1), "the reason")


def talk(server: socket.socket) -> None:
    """Reads, responds as a web server would, and closes in order after the client."""
    with suppress(OSError):
        while True:
            with server.accept()[0] as connection, suppress(ConnectionError):
                connection.recv(1 << 20)
                connection.sendall(b"HTTP/1.1 400 Bad Request\r\n\r\n")
                while connection.recv(1 << 20):
                    pass


def misconfigure(suite: Suite, site: Site, gateway: Daybook) -> None:
    # One short event: the receiver reads all of it, so no reset gives the mistake away.
    only = ("--filter", "host_name:alone")
    cases = {
        "tcp-to-tls": ((f"tcp://{HOST}:{TLS}",), "needs tls://"),
        "tls-to-tcp": ((f"tls://{HOST}:{COUNTED}",), "TLS"),
        "lines-to-lengths": ((f"tcp://{HOST}:{COUNTED}", "--newline-framing"), "framing"),
        "web-server": ((f"tcp://{HOST}:{TALKER}",), "sent a response"),
    }
    with socket.create_server((HOST, TALKER)) as server:
        threading.Thread(target=talk, args=(server,), daemon=True).start()
        for name, (words, reason) in cases.items():
            with suite.check(f"{name}: the test fails, and the event does not count as delivered"):
                site.create(name, *words, *only)
                said = site.sink("test", name, expected=3)
                holds(reason in said and "Bad Request" not in said, said)
                until(lambda name=name: gateway.said().count(name) >= 2, 60, "two attempts have failed")
                first = replay(PORT, site.cluster.token, "host_name=alone")[0]["sequence"]
                holds(site.row(name)["next_sequence"] <= first, f"it was passed: {site.row(name)}")
                site.sink("delete", name)
    with suite.check("a gateway without a client certificate is told why it fails"), site.gateway(ANONYMOUS):
        said = site.sink("test", f"to-{TLS}", port=ANONYMOUS, expected=3)
        holds("certificate" in said, said)


def ship(suite: Suite, site: Site) -> None:
    cluster, directory = site.cluster, site.directory / "shipper"
    directory.mkdir()
    source = directory / "events.ndjson"
    source.touch()
    configuration = replaced(
        guide("destination d_daybook", "clients"),
        {
            "/var/log/app/events.ndjson": str(source),
            "https://audit.example:7400": f"http://{HOST}:{PORT}",
            "dbk_app_…": cluster.token,
        },
    )
    names: list[str] = []

    def write(count: int) -> None:
        new = [f"shipped-{len(names) + number}" for number in range(count)]
        names.extend(new)
        with source.open("ab") as file:
            file.write(json_lines([event(name, added_by_shipper=1) for name in new]))

    def shipped() -> list[str]:
        rows = replay(PORT, cluster.token)
        return [row["unique_id"] for row in rows if row["unique_id"].startswith("shipped-")]

    with SyslogNG(directory, configuration) as shipper:
        with suite.check("as a shipper it loses no event while two of three nodes are down"):
            write(30)
            until(lambda: shipper.posted().get("written") == 30, 60, "the first events")
            lost = [node for node in (1, 2, 3) if node != cluster.leader()]
            for node in lost:
                cluster.kill(node)
            try:
                write(30)
                until(lambda: "status_code='503'" in shipper.log, 60, "a post fails")
                write(700)
                equal(shipper.posted()["written"], 30, "events that count as written")
            finally:
                for node in lost:
                    cluster.restart(node)
            until(lambda: shipper.posted()["written"] == len(names), 120, "all are written", pause=0.2)
            equal((shipped(), shipper.posted()["dropped"]), (names, 0), "the log, and dropped events")
        with suite.check("it notices an invalid event, which holds up no other"):
            with source.open("ab") as file:
                file.write(json_lines([event("invalid", start_time="soon")]))
            write(5)
            until(lambda: shipper.posted()["dropped"] > 0, 60, "a drop is counted", pause=0.2)
            holds("status_code='422'" in shipper.log, shipper.log)
            write(5)
            until(lambda: shipped() == names, 60, "all valid events are recorded", pause=0.2)


def main() -> int:
    suite = Suite()
    if not (PACKAGE / "usr/sbin/syslog-ng").exists():
        suite.skip("syslog-ng as receiver and shipper", "it is not unpacked: run tools/setup --checks")
        return int(suite.finish())
    with Cluster(PORT, suite=suite) as cluster, tempfile.TemporaryDirectory() as directory:
        site = Site(cluster, Path(directory))
        names = fill(site)
        identity = ("--sink-certificate", f"{site.client}.pem", "--sink-key", f"{site.client}.key")
        with SyslogNG(site.directory, site.receivers()), site.gateway(GATEWAY, *identity) as gateway:
            receive(suite, site, names)
            misconfigure(suite, site, gateway)
        ship(suite, site)
    return int(suite.finish())


if __name__ == "__main__":
    sys.exit(main())
