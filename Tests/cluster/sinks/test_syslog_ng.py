"""Debian's syslog-ng with the configurations of the guides: as a sink's receiver, and as a shipper.

tools/setup --checks unpacks it into .build/syslog-ng.
"""

import json
import os
import re
import socket
import subprocess
import threading
from contextlib import suppress
from pathlib import Path

import pytest
from support.guides import guide, replaced
from support.harness import ROOT, read_text, require, until
from support.ports import allocate
from support.receivers import Syslog, first_ones
from support.smtp_alerts import make_certificate
from support.wire import event, json_lines

DELIVERER, ANONYMOUS = "b", "c"
PACKAGE = Path(ROOT, ".build", "syslog-ng")
HOST = "127.0.0.1"
# For each of syslog-ng's sources, the scheme and the flags of a sink that fits it.
SOURCES = {
    "tls": ("tls",),
    "counted": ("tcp",),
    "newline": ("tcp", "--newline-framing"),
    "newline_tls": ("tls", "--newline-framing"),
}
# The scheme, the listener and the flags of a sink that does not fit, and what its test says.
MISTAKES = {
    "tcp-to-tls": ("tcp", "tls", (), "needs tls://"),
    "tls-to-tcp": ("tls", "counted", (), "TLS"),
    "lines-to-lengths": ("tcp", "counted", ("--newline-framing",), "framing"),
    "web-server": ("tcp", "web", (), "sent a response"),
}


@pytest.fixture(scope="module", autouse=True)
def unpacked():
    if not (PACKAGE / "usr/sbin/syslog-ng").exists():
        pytest.skip("syslog-ng is not unpacked: run tools/setup --checks")


class SyslogNG:
    """One process, with all its files in `directory`."""

    def __init__(self, directory, configuration):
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

    def __enter__(self):
        until(lambda: "starting up" in self.log or self.process.poll() is not None, 60, "syslog-ng starts")
        assert self.process.poll() is None, self.log
        return self

    def __exit__(self, *_):
        self.process.kill()
        self.process.wait()

    @property
    def log(self):
        return str(read_text(str(self.directory / "log")))

    def posted(self):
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

    def __init__(self, cluster, directory):
        self.cluster = cluster
        self.directory = directory
        self.ports = {name: allocate(1) for name in (*SOURCES, "web")}
        self.secrets = directory / "secrets"
        self.secrets.mkdir()
        self.tls = directory / "tls"
        make_certificate(self.tls)
        cluster.offline("tls", "issue", "--dir", self.tls, "--gateway", "sender")
        self.server = self.tls / f"web-{HOST}"
        self.client = self.tls / "gateway-sender"
        self.names = fill(cluster)

    def sink(self, *words, to=DELIVERER, code=0):
        return self.cluster.run("sink", *words, to=to, code=code).output

    def create(self, name, address, *flags):
        (self.secrets / name).write_text(f"{HOST}\n")
        self.sink("create", name, address, "--kind", "syslog", "--from", "0", *flags)

    def row(self, name):
        sinks = self.cluster.call("GET", "/v1/sinks", to=DELIVERER)["sinks"]
        return next(row for row in sinks if row["name"] == name)

    def start(self, gateway, *flags):
        where = ("--sink-secrets", self.secrets, "--sink-ca", self.tls / "ca.pem")
        self.cluster.restart(gateway, *flags, *where, "--sink-allow", HOST)

    def receivers(self):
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
            "tls": secure,
            "counted": plain,
            "newline": replaced(plain, lines),
            "newline_tls": replaced(secure, lines),
        }
        return "".join(
            replaced(
                text,
                {
                    "_daybook": f"_{source}",
                    "port(6514)": f'ip("{HOST}") port({self.ports[source]})',
                    "/var/log/daybook.ndjson": str(self.directory / f"{source}.ndjson"),
                },
            )
            for source, text in variants.items()
        )

    def received(self, source):
        """Fails for a line that is no JSON. The last one may be half written."""
        path = self.directory / f"{source}.ndjson"
        lines = path.read_bytes().split(b"\n")[:-1] if path.exists() else []
        return [row for row in map(json.loads, lines) if "unique_id" in row]


def fill(cluster):
    """1,200 ordinary events, a run of notes across the size limit, and one that is too long without notes."""
    events = [event(f"a-{number}", notes=['Übung\nmit "Zeichen"\r', {"n": number}]) for number in range(1200)]
    events += [event(f"notes-{size}", notes=["x" * size]) for size in range(7300, 7900, 20)]
    events += [event("alone", host_name="alone")]
    events += [event("names", script_name="\x01" * 1024, file_name="\x02" * 1000, notes=[1])]
    kind = [("Content-Type", "application/x-ndjson")]
    assert (
        cluster.ask("POST", "/v1/events?strict=true", json_lines(events), cluster.token, kind).status == 200
    )
    return [entry["unique_id"] for entry in events]


def talk(server):
    """Reads, responds as a web server would, and closes in order after the client."""
    with suppress(OSError):
        while True:
            with server.accept()[0] as connection, suppress(ConnectionError):
                connection.recv(1 << 20)
                connection.sendall(b"HTTP/1.1 400 Bad Request\r\n\r\n")
                while connection.recv(1 << 20):
                    pass


@pytest.fixture(scope="class")
def site(cluster, scratch):
    site = Site(cluster, scratch)
    with SyslogNG(scratch, site.receivers()), socket.create_server((HOST, site.ports["web"])) as web:
        threading.Thread(target=talk, args=(web,), daemon=True).start()
        site.start(DELIVERER, "--sink-certificate", f"{site.client}.pem", "--sink-key", f"{site.client}.key")
        yield site
        web.shutdown(socket.SHUT_RDWR)


class TestReceiver:
    def test_syslog_ng_gets_every_event_whole(self, site, cluster):
        """With both framings, in the clear and with certificates."""
        for source, (scheme, *flags) in SOURCES.items():
            site.create(f"to-{site.ports[source]}", f"{scheme}://{HOST}:{site.ports[source]}", *flags)
        posted = {row["unique_id"]: row for row in cluster.replay(token=cluster.token)}
        for source in SOURCES:
            name = f"to-{site.ports[source]}"
            until(lambda name=name: site.row(name)["behind"] == 0, 120, f"{source} has all")
            until(
                lambda source=source: {row["unique_id"] for row in site.received(source)} >= set(site.names),
                60,
                f"the file of {source} has all",
                0.1,
            )
            rows = site.received(source)
            assert first_ones([row["unique_id"] for row in rows]) == site.names, source
            for row in rows:
                sent = posted[row["unique_id"]]
                assert row.get("notes") == (None if row.get("notes_cut") else sent.get("notes"))
            cut = {row.get("notes_cut", False) for row in rows if row["unique_id"].startswith("notes-")}
            assert cut == {False, True}
            assert (rows[-1]["members_cut"], rows[-1]["file_name"]) == (["script_name"], "\x02" * 1000)

    def test_sink_test_says_that_syslog_confirms_nothing(self, site):
        said = site.sink("test", f"to-{site.ports['tls']}")
        assert "no acknowledgement" in said
        assert "accepted" not in said
        until(lambda: b"sinks/test" in (site.directory / "tls.ndjson").read_bytes(), 60, "the test event")

    def test_rsyslog_with_its_default_message_size_gets_the_long_events_whole(self, site):
        port = allocate(1)
        rsyslog = Syslog(require("rsyslogd"), port, site.directory / "rsyslog", site.tls, site.server)
        try:
            site.create("rsyslog", f"tls://{HOST}:{port}")
            until(lambda: first_ones(rsyslog.taken) == site.names, 120, "rsyslog has all", 0.1)
            site.sink("delete", "rsyslog")
        finally:
            rsyslog.stop()

    def test_newline_framing_is_for_syslog_alone(self, site):
        words = ("x", f"https://{HOST}:{site.ports['web']}", "--kind", "webhook", "--newline-framing")
        assert "only for a syslog sink" in site.sink("create", *words, code=1)

    @pytest.mark.parametrize("name", MISTAKES)
    def test_with_a_mistake_the_test_fails_and_the_event_is_not_delivered(self, site, cluster, name):
        scheme, listener, flags, reason = MISTAKES[name]
        # One short event: the receiver reads all of it, so no reset gives the mistake away.
        site.create(name, f"{scheme}://{HOST}:{site.ports[listener]}", *flags, "--filter", "host_name:alone")
        said = site.sink("test", name, code=3)
        assert reason in said
        assert "Bad Request" not in said
        until(lambda: cluster.log(DELIVERER).count(name) >= 2, 60, "two attempts have failed")
        first = cluster.replay("host_name=alone", cluster.token)[0]["sequence"]
        assert site.row(name)["next_sequence"] <= first
        site.sink("delete", name)

    def test_a_gateway_without_a_client_certificate_is_told_why_it_fails(self, site):
        site.start(ANONYMOUS)
        assert "certificate" in site.sink("test", f"to-{site.ports['tls']}", to=ANONYMOUS, code=3)


class Source:
    """The file that the shipper reads."""

    def __init__(self, path):
        self.path = path
        self.names = []
        path.touch()

    def add(self, events):
        with self.path.open("ab") as file:
            file.write(json_lines(events))

    def write(self, count):
        new = [f"shipped-{len(self.names) + number}" for number in range(count)]
        self.names += new
        self.add(event(name, added_by_shipper=1) for name in new)


@pytest.fixture(scope="class")
def source(scratch):
    return Source(scratch / "events.ndjson")


@pytest.fixture(scope="class")
def shipper(cluster, scratch, source):
    places = {
        "/var/log/app/events.ndjson": str(source.path),
        "https://audit.example:7400": cluster.url,
        "dbk_app_…": cluster.token,
    }
    with SyslogNG(scratch, replaced(guide("destination d_daybook", "clients"), places)) as running:
        yield running


def shipped(cluster):
    return [row["unique_id"] for row in cluster.replay(token=cluster.token)]


class TestShipper:
    def test_it_loses_no_event_while_two_of_three_nodes_are_down(self, cluster, source, shipper):
        source.write(30)
        until(lambda: shipper.posted().get("written") == 30, 60, "the first events")
        lost = {1, 2, 3} - {cluster.leader()}
        for node in lost:
            cluster.kill(node)
        try:
            source.write(30)
            until(lambda: "status_code='503'" in shipper.log, 60, "a post fails")
            source.write(700)
            assert shipper.posted()["written"] == 30
        finally:
            for node in lost:
                cluster.restart(node)
        until(lambda: shipper.posted()["written"] == len(source.names), 120, "all are written", pause=0.2)
        assert shipped(cluster) == source.names
        assert shipper.posted()["dropped"] == 0

    def test_it_notices_an_invalid_event_which_holds_up_no_other(self, cluster, source, shipper):
        source.add([event("invalid", start_time="soon")])
        source.write(5)
        until(lambda: shipper.posted()["dropped"] > 0, 60, "a drop is counted", pause=0.2)
        until(lambda: "status_code='422'" in shipper.log, 60, "the status is logged")
        source.write(5)
        until(lambda: shipped(cluster) == source.names, 60, "all valid events are recorded", pause=0.2)
