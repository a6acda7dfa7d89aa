"""Sinks: webhooks, Splunk, OTLP and rsyslog get every event, in order, through kills of gateways, leader and receivers.

rsyslog is left out where it is not installed, and its own test is skipped.
"""

import contextlib
import select
import shutil
import socket
import ssl
import time

import pytest
from support import receivers
from support.amounts import scaled
from support.cluster import GATEWAY
from support.harness import require, resident_bytes, until
from support.ports import allocate
from support.receivers import Receiver, Syslog, first_ones, wait_for
from support.smtp_alerts import make_certificate, notification, notifications
from support.smtp_mock import server_context
from support.wire import ask, event

FIRST, SECOND = "b", "c"
SECRETS = {"hook": receivers.SECRET, "splunk": receivers.TOKEN, "otlp": "X-Key: k", "syslog": ""}


class Place:
    """A cluster with two gateways that deliver, and the receivers."""

    def __init__(self, cluster, directory, stack):
        self.cluster = cluster
        self.secrets = directory / "secrets"
        self.secrets.mkdir()
        self.tls = directory / "tls"
        self.context = server_context(make_certificate(self.tls))
        self.hook = stack.enter_context(Receiver(allocate(1), receivers.webhook, self.context))
        self.splunk = stack.enter_context(Receiver(allocate(1), receivers.splunk))
        self.otlp = stack.enter_context(Receiver(allocate(1), receivers.otlp))
        self.all = {"hook": self.hook, "splunk": self.splunk, "otlp": self.otlp}
        syslog_port = allocate(1)
        self.addresses = {
            "hook": ("webhook", f"https://127.0.0.1:{self.hook.port}/hook"),
            "splunk": ("splunk", f"http://127.0.0.1:{self.splunk.port}"),
            "otlp": ("otlp", f"http://127.0.0.1:{self.otlp.port}"),
            "syslog": ("syslog", f"tls://127.0.0.1:{syslog_port}"),
        }
        if program := shutil.which("rsyslogd"):
            certificate = self.tls / "web-127.0.0.1"
            self.all["syslog"] = Syslog(program, syslog_port, directory / "syslog", self.tls, certificate)
            stack.callback(self.all["syslog"].stop)
        for name in self.all:
            (self.secrets / name).write_text(f"127.0.0.1\n{SECRETS[name]}\n")
        self.restart(FIRST)
        self.restart(SECOND)
        self.names = []

    def restart(self, gateway, allowed="127.0.0.1"):
        where = ("--sink-secrets", self.secrets, "--sink-ca", self.tls / "ca.pem")
        self.cluster.restart(gateway, *where, "--sink-allow", allowed)

    def sink(self, *words, to=GATEWAY, code=0):
        return self.cluster.run("sink", *words, to=to, code=code).output

    def row(self, name):
        return next(row for row in self.cluster.call("GET", "/v1/sinks")["sinks"] if row["name"] == name)

    def append(self, prefix, count):
        """Records new events, and returns their names."""
        names = [f"{prefix}-{number}" for number in range(count)]
        notes = ['Übung\nmit "Zeichen" <&>', {"error": 401}]
        for start in range(0, count, 500):
            events = [event(name, notes=notes) for name in names[start : start + 500]]
            self.cluster.append(events, token=self.cluster.token)
        self.names += names
        return names

    def settled_count(self, name):
        """How many events the receiver has, once it has the newest."""
        wait_for(self.all[name], self.names[-1:], 120, name)
        return len(self.all[name].taken)

    def faults(self):
        return self.hook.faults + self.splunk.faults + self.otlp.faults


@pytest.fixture(scope="class")
def place(cluster, scratch):
    with contextlib.ExitStack() as stack:
        yield Place(cluster, scratch, stack)


class TestReceivers:
    def test_each_gets_each_event_once_in_order_as_the_libraries_of_others_read_it(self, place):
        for name in place.all:
            kind, address = place.addresses[name]
            place.sink("create", name, address, "--kind", kind)
        assert "accepted a test event" in place.sink("test", "hook", to=FIRST)
        names = place.append("a", 120)
        for name, receiver in place.all.items():
            wait_for(receiver, names, 30, name)
            assert receiver.taken == names, name
        assert place.faults() == []

    def test_rsyslog_is_among_them(self, place):
        require("rsyslogd")
        assert place.all["syslog"].taken == place.names

    def test_status_list_and_metrics_say_how_far_they_are(self, place, cluster):
        until(lambda: place.row("splunk")["behind"] == 0, 60, "the log knows what was taken")
        assert place.row("splunk")["state"] == "delivering"
        assert "splunk" in place.sink("list")
        sample = b'daybook_sink_behind_entries{sink="splunk"} 0'
        until(lambda: sample in ask(cluster.gateway_port(FIRST), "GET", "/metrics").body, 60, sample.decode())

    def test_errors_redirects_and_half_answers_are_tried_again(self, place):
        answers = [500, 302, 0, 429, 0, 503]
        place.hook.answer = lambda _: answers.pop() if answers else 200
        names = place.append("b", 3)
        wait_for(place.hook, names, 120, "the webhook")
        assert place.hook.taken[-3:] == names

    def test_an_event_that_is_refused_for_good_is_reported_and_the_next_ones_come(self, place, cluster):
        before = place.settled_count("splunk")
        place.splunk.answer = lambda found: 400 if "c-4" in found else 200
        others = [name for name in place.append("c", 9) if name != "c-4"]
        wait_for(place.splunk, others, 60, "Splunk")
        assert place.splunk.taken[before:] == others
        notification(cluster, sink="splunk")
        told = notifications(cluster, sink="splunk")
        assert [(row["state"], row["reason"]) for row in told] == [("sink-refused", "HTTP 400")]
        place.splunk.answer = lambda _: 200

    def test_a_refused_secret_pauses_the_sink_which_gets_what_it_missed_when_resumed(self, place, cluster):
        place.otlp.answer = lambda _: 401
        names = place.append("d", 5)
        until(lambda: place.row("otlp")["state"] == "paused", 60, "the sink is paused")
        assert [row["state"] for row in notifications(cluster, sink="otlp")] == ["sink-paused"]
        place.otlp.answer = lambda _: 200
        place.sink("resume", "otlp")
        wait_for(place.otlp, names, 20, "OTLP")

    def test_a_syslog_server_that_closes_before_it_has_read_everything_gets_the_events_again(self, place):
        port = allocate(1)
        with socket.create_server(("127.0.0.1", port)) as server:
            server.settimeout(120)
            (place.secrets / "hasty").write_text("127.0.0.1\n")
            place.sink("create", "hasty", f"tls://127.0.0.1:{port}", "--kind", "syslog")
            place.append("hasty", 1)
            for manner in ("reset", "notify", "read"):
                with place.context.wrap_socket(server.accept()[0], server_side=True) as connection:
                    if manner == "read":
                        assert b"hasty-0" in connection.makefile("rb").read()
                        break
                    # Until the gateway has sent everything and waits for the end.
                    poll = select.poll()
                    poll.register(connection, select.POLLRDHUP)
                    assert poll.poll(120_000), "the gateway does not finish"
                    if manner == "notify":
                        with contextlib.suppress(ssl.SSLError):
                            connection.unwrap()
            place.sink("delete", "hasty")

    def test_every_event_comes_in_order_through_a_dead_gateway_a_dead_leader_and_absent_receivers(
        self, place, cluster
    ):
        before = {name: place.settled_count(name) for name in place.all}
        names = place.append("e", 300)
        if syslog := place.all.get("syslog"):
            # rsyslog may drop what it reads while it ends, and no sender can know.
            wait_for(syslog, names, 60, "syslog")
            syslog.stop()
        place.splunk.stop()
        names += place.append("f", 300)
        leader = cluster.leader()
        cluster.kill(leader)
        until(lambda: cluster.leader() != leader, 60, "another node leads")
        names += place.append("g", 300)
        cluster.kill(FIRST)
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
            assert first_ones(taken) == names, f"what {name} got"
            seconds = time.monotonic() - begun
            print(f"{name}: all after {seconds:.0f} s, {len(taken) - len(names)} of {len(names)} twice")
        assert place.faults() == []
        cluster.restart(leader)
        place.restart(FIRST)

    def test_a_backlog_is_delivered_while_clients_post_in_bounded_memory(self, place, cluster):
        place.append("i", scaled(20_000))
        place.sink("pause", "splunk")
        place.splunk.taken.clear()
        place.sink("create", "fast", place.addresses["splunk"][1], "--kind", "splunk", "--from", "0")
        start = time.monotonic()
        (place.secrets / "fast").write_text(f"127.0.0.1\n{receivers.TOKEN}\n")
        until(lambda: len(place.splunk.taken) > 0, 60, "the first events")
        begun = time.monotonic()
        place.append("j", scaled(2_000))
        wait_for(place.splunk, place.names, 120, "the new sink")
        rate = len(place.names) / (time.monotonic() - begun)
        print(f"{rate:.0f} events a second, begun after {begun - start:.1f} s")
        assert max(resident_bytes(cluster.pid(gateway)) for gateway in (FIRST, SECOND)) < 300 << 20

    def test_a_gateway_that_does_not_allow_the_address_connects_to_nothing(self, place):
        place.restart(SECOND, allowed="192.0.2.1")
        # The other gateway may still deliver the backlog.
        tests = place.hook.tests
        assert "no public address" in place.sink("test", "hook", to=SECOND, code=3)
        assert place.hook.tests == tests

    def test_what_is_no_sink_is_refused_by_name(self, place):
        host = f"127.0.0.1:{place.hook.port}"
        for words, reason in (
            (("x", f"http://{host}", "--kind", "kafka"), "webhook, splunk, otlp, syslog"),
            (("x", f"ftp://{host}", "--kind", "otlp"), "is no URL"),
            (("hook", f"https://{host}", "--kind", "webhook"), "another one"),
        ):
            assert reason in place.sink("create", *words, code=1)
        place.sink("delete", "hook")
        assert "hook" not in place.sink("list")
