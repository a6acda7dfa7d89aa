#!/usr/bin/env python3
"""Sinks: webhooks, Splunk, OTLP and rsyslog get every event, in order, through kills of gateways, leader and receivers.

Needs the packages of tools/requirements.txt; rsyslog is skipped where it is not installed.
"""

from __future__ import annotations

import contextlib
import json
import os
import select
import shutil
import signal
import socket
import ssl
import subprocess
import sys
import tempfile
import time
from pathlib import Path

from support import receivers
from support.harness import BINARY, Cluster, Daybook, Suite, resident_bytes, until
from support.ports import allocate
from support.receivers import Receiver, Syslog, first_ones, wait_for
from support.wire import ask, bearer, equal, event, holds, json_lines

PORT = allocate(20)
FIRST, SECOND, HOOK, SPLUNK, OTLP, SYSLOG, HASTY = range(PORT + 9, PORT + 16)
ADDRESSES = {
    "hook": ("webhook", f"https://127.0.0.1:{HOOK}/hook"),
    "splunk": ("splunk", f"http://127.0.0.1:{SPLUNK}"),
    "otlp": ("otlp", f"http://127.0.0.1:{OTLP}"),
    "syslog": ("syslog", f"tls://127.0.0.1:{SYSLOG}"),
}
SECRETS = {"hook": receivers.SECRET, "splunk": receivers.TOKEN, "otlp": "X-Key: k", "syslog": ""}


class Place:
    """A cluster with two gateways that deliver, and the receivers."""

    def __init__(self, cluster: Cluster, directory: Path) -> None:
        self.cluster = cluster
        self.secrets = directory / "secrets"
        self.secrets.mkdir()
        self.tls = directory / "tls"
        for words in (["make-ca"], ["issue", "--web", "--host", "127.0.0.1"]):
            self.run("tls", words[0], "--dir", str(self.tls), *words[1:])
        self.certificate = self.tls / "web-127.0.0.1"
        self.context = context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(f"{self.certificate}.pem", f"{self.certificate}.key")
        self.hook = Receiver(HOOK, receivers.webhook, context)
        self.splunk = Receiver(SPLUNK, receivers.splunk)
        self.otlp = Receiver(OTLP, receivers.otlp)
        self.all: dict[str, Receiver | Syslog] = {"hook": self.hook, "splunk": self.splunk, "otlp": self.otlp}
        for receiver in (self.hook, self.splunk, self.otlp):
            receiver.start()
        if program := shutil.which("rsyslogd"):
            self.all["syslog"] = Syslog(program, SYSLOG, directory / "syslog", self.tls, self.certificate)
        for name in self.all:
            (self.secrets / name).write_text(f"127.0.0.1\n{SECRETS[name]}\n")
        self.gateways = [self.gateway(FIRST), self.gateway(SECOND)]
        self.names: list[str] = []

    def gateway(self, port: int, *flags: str) -> Daybook:
        flags = flags or ("--sink-allow", "127.0.0.1")
        genesis = os.path.join(self.cluster.directory, "genesis")
        where = ("--sink-secrets", str(self.secrets), "--sink-ca", str(self.tls / "ca.pem"))
        return Daybook("gateway", "--genesis", genesis, "--listen", f"127.0.0.1:{port}", *where, *flags)

    def run(self, *words: str, expected: int = 0) -> str:
        done = subprocess.run([BINARY, *words], capture_output=True, text=True, timeout=60, check=False)
        equal(done.returncode, expected, f"daybook {' '.join(words)}: {done.stdout}{done.stderr}")
        return done.stdout + done.stderr

    def sink(self, *words: str, port: int = PORT, expected: int = 0) -> str:
        token = os.path.join(self.cluster.directory, "admin-token")
        return self.run(
            "sink", *words, "--to", f"http://127.0.0.1:{port}", "--token-file", token, expected=expected
        )

    def row(self, name: str) -> dict[str, object]:
        answer = ask(PORT, "GET", "/v1/sinks", headers=bearer(self.cluster.admin_token))
        return next(row for row in answer.json["sinks"] if row["name"] == name)

    def append(self, prefix: str, count: int, port: int = PORT) -> list[str]:
        """New events; those of them that were acknowledged, which are all."""
        names = [f"{prefix}-{number}" for number in range(count)]
        notes = ['Übung\nmit "Zeichen" <&>', {"error": 401}]
        headers = [*bearer(self.cluster.token), ("Content-Type", "application/x-ndjson")]
        for start in range(0, count, 500):
            body = json_lines([event(name, notes=notes) for name in names[start : start + 500]])
            answer = ask(port, "POST", "/v1/events", body, headers, timeout=60)
            equal({json.loads(line)["code"] for line in answer.body.splitlines()}, {200}, "the codes")
        self.names += names
        return names

    def end(self) -> None:
        for gateway in self.gateways:
            gateway.end()
        for receiver in self.all.values():
            receiver.stop()

    def faults(self) -> list[str]:
        return self.hook.faults + self.splunk.faults + self.otlp.faults


def begin(suite: Suite, place: Place) -> None:
    with suite.check("each receiver gets each event once, in order, as the libraries of others read it"):
        for name in place.all:
            kind, address = ADDRESSES[name]
            place.sink("create", name, address, "--kind", kind)
        until(lambda: "took a test event" in place.sink("test", "hook", port=FIRST), 60, "a trial")
        names = place.append("a", 120)
        for name, receiver in place.all.items():
            wait_for(receiver, names, 30, name)
            equal(receiver.taken, names, f"what {name} got")
        equal(place.faults(), [], "requests that could not be read")
    with suite.check("status, list and metrics say how far they are"):
        until(lambda: place.row("splunk")["behind"] == 0, 60, "the log knows what was taken")
        equal(place.row("splunk")["state"], "delivering", "the state")
        holds("splunk" in place.sink("list"), "the list")
        metrics = ask(FIRST, "GET", "/metrics").body.decode()
        holds('daybook_sink_behind_entries{sink="splunk"} 0' in metrics, "the metrics")


def misbehave(suite: Suite, place: Place) -> None:
    hook = place.hook
    with suite.check("errors, redirects and half answers are tried again"):
        answers = [500, 302, 0, 429, 0, 503]
        hook.answer = lambda _: answers.pop() if answers else 200
        names = place.append("b", 3)
        wait_for(hook, names, 120, "the webhook")
        equal(hook.taken[-3:], names, "what it took")
    with suite.check("an event that is refused for good is told of, and the next ones come"):
        splunk = place.splunk
        before = len(splunk.taken)
        splunk.answer = lambda found: 400 if "c-4" in found else 200
        names = place.append("c", 9)
        wait_for(splunk, [name for name in names if name != "c-4"], 60, "Splunk")
        equal(splunk.taken[before:], [name for name in names if name != "c-4"], "what it took")
        told = notifications(place, "splunk")
        equal(
            [(row["state"], row["reason"]) for row in told], [("sink-refused", "HTTP 400")], "notifications"
        )
        splunk.answer = lambda _: 200
    with suite.check("a secret that is refused pauses the sink; resumed, it gets what it missed"):
        place.otlp.answer = lambda _: 401
        names = place.append("d", 5)
        until(lambda: place.row("otlp")["state"] == "paused", 60, "the sink is paused")
        equal([row["state"] for row in notifications(place, "otlp")], ["sink-paused"], "notifications")
        place.otlp.answer = lambda _: 200
        place.sink("resume", "otlp")
        wait_for(place.otlp, names, 20, "OTLP")


def hang_up(suite: Suite, place: Place) -> None:
    with (
        suite.check("a syslog server that closes before it has read everything gets the events again"),
        socket.create_server(("127.0.0.1", HASTY)) as server,
    ):
        server.settimeout(30)
        (place.secrets / "hasty").write_text("127.0.0.1\n")
        place.sink("create", "hasty", f"tls://127.0.0.1:{HASTY}", "--kind", "syslog")
        place.append("hasty", 1)
        for manner in ("reset", "notify", "read"):
            with place.context.wrap_socket(server.accept()[0], server_side=True) as connection:
                if manner == "read":
                    holds(b"hasty-0" in connection.makefile("rb").read(), "the event is lost")
                    break
                # Until the gateway has sent everything and waits for the end.
                poll = select.poll()
                poll.register(connection, select.POLLRDHUP)
                holds(poll.poll(30_000), "the gateway does not finish")
                if manner == "notify":
                    with contextlib.suppress(ssl.SSLError):
                        connection.unwrap()
        place.sink("delete", "hasty")


def notifications(place: Place, sink: str) -> list[dict[str, object]]:
    body = json.dumps({"token": place.cluster.admin_token, "page.size": 100}).encode()
    headers = [("Content-Type", "application/json")]
    answer = ask(PORT, "POST", "/api/v1/notifications/index", body, headers)
    return [row for row in answer.json["data"]["results"] if row.get("sink") == sink]


def survive(suite: Suite, place: Place) -> None:
    with suite.check(
        "through dead gateways, a dead leader and receivers that are away every event comes, in order"
    ):
        before = {name: len(receiver.taken) for name, receiver in place.all.items()}
        names = place.append("e", 300)
        if syslog := place.all.get("syslog"):
            # rsyslog may drop what it reads while it ends, and no sender can know.
            wait_for(syslog, names, 60, "syslog")
            syslog.stop()
        place.splunk.stop()
        names += place.append("f", 300)
        leader = place.cluster.leader()
        place.cluster.kill(leader)
        until(lambda: place.cluster.leader() != leader, 60, "another node leads")
        names += place.append("g", 300)
        place.gateways[0].end(signal.SIGKILL)
        place.otlp.stop()
        names += place.append("h", 300)
        place.splunk.start()
        place.otlp.start()
        if syslog:
            syslog.start()
        begun = time.monotonic()
        # The leases of the gateway that is gone last for 30 s, and pauses behind failures double.
        for name, receiver in place.all.items():
            wait_for(receiver, names, 200, name)
            taken = receiver.taken[before[name] :]
            equal(first_ones(taken), names, f"what {name} got")
            seconds = time.monotonic() - begun
            suite.note(
                f"{name}: all after {seconds:.0f} s, {len(taken) - len(names)} of {len(names)} twice"
            )
        equal(place.faults(), [], "requests that could not be read")
        place.cluster.restart(leader)
    place.gateways[0].end()
    place.gateways[0] = place.gateway(FIRST)


def hurry(suite: Suite, place: Place) -> None:
    with suite.check("a backlog is delivered while clients post, in bounded memory"):
        place.append("i", 20_000)
        place.sink("pause", "splunk")
        place.splunk.taken.clear()
        place.sink("create", "fast", ADDRESSES["splunk"][1], "--kind", "splunk", "--from", "0")
        start = time.monotonic()
        (place.secrets / "fast").write_text(f"127.0.0.1\n{receivers.TOKEN}\n")
        until(lambda: len(place.splunk.taken) > 0, 60, "the first events")
        begun = time.monotonic()
        place.append("j", 2_000)
        wait_for(place.splunk, place.names, 120, "the new sink")
        rate = len(place.names) / (time.monotonic() - begun)
        suite.note(f"{rate:.0f} events a second, begun after {begun - start:.1f} s")
        most = max(resident_bytes(gateway.pid) for gateway in place.gateways)
        holds(most < 300 << 20, f"{most >> 20} MiB of a gateway")


def guard(suite: Suite, place: Place) -> None:
    with suite.check("a gateway that does not allow the address connects to nothing"):
        place.gateways[1].end()
        place.gateways[1] = place.gateway(SECOND, "--sink-allow", "192.0.2.1")
        # The other gateway may still deliver the backlog.
        tests = place.hook.tests

        def refusal() -> str:
            try:
                return place.sink("test", "hook", port=SECOND, expected=3)
            except AssertionError as error:
                return str(error)

        until(lambda: "no public address" in refusal(), 60, f"the refusal: {refusal()}")
        equal(place.hook.tests, tests, "test events")
    with suite.check("what is no sink is refused by name"):
        for words, reason in (
            (("create", "x", "http://127.0.0.1", "--kind", "kafka"), "webhook, splunk, otlp, syslog"),
            (("create", "x", "ftp://127.0.0.1", "--kind", "otlp"), "is no URL"),
            (("create", "hook", "https://127.0.0.1", "--kind", "webhook"), "another one"),
        ):
            holds(reason in place.sink(*words, expected=1), reason)
        place.sink("delete", "hook")
        holds("hook" not in place.sink("list"), "the list")


def main() -> int:
    suite = Suite()
    with Cluster(PORT, suite=suite) as cluster, tempfile.TemporaryDirectory() as directory:
        place = Place(cluster, Path(directory))
        if "syslog" not in place.all:
            suite.skip("rsyslog gets every event", "rsyslogd is not installed")
        try:
            for part in (begin, misbehave, hang_up, survive, hurry, guard):
                part(suite, place)
        finally:
            place.end()
    return int(suite.finish())


if __name__ == "__main__":
    sys.exit(main())
