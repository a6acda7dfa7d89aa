"""Leases of sinks, mail and subscribers: takeovers, a log that is a day ahead, idle holders, recreated rows.

Terms run on elapsed time, so three stores wait for theirs side by side.
"""

import json
import signal
import time
from datetime import datetime
from types import SimpleNamespace

import pytest
from support.cluster import FULL_TOKEN, Cluster
from support.fake_clock import DAY
from support.harness import until
from support.mandrill import Mandrill
from support.ports import allocate
from support.receivers import SECRET, Receiver, wait_for
from support.smtp_alerts import owed
from support.wire import event

FIRST, SECOND = "b", "c"
TIMEOUT = 180
OWN_LEASE = "0123456789abcdef" * 2


def unique_ids(_, body):
    """Skips the signature, whose verifier refuses the timestamps of a wrong clock."""
    return [json.loads(body)["data"]["unique_id"]]


def post(cluster, *names, **members):
    """Records the events, also while the leader changes."""

    def is_recorded():
        response = cluster.ask(
            "POST", "/v1/events", [event(name, **members) for name in names], cluster.token
        )
        return response.status == 200 and all(line["code"] != 503 for line in response.lines)

    until(is_recorded, TIMEOUT, "the events are recorded", 0.2)


def create_sink(cluster, receiver):
    address = f"http://127.0.0.1:{receiver.port}/"
    cluster.call("POST", "/v1/sinks", {"name": "hook", "kind": "webhook", "address": address, "from": 0})


def sink(cluster):
    return cluster.call("GET", "/v1/sinks")["sinks"][0]


def wait_for_position(cluster):
    def has_caught_up():
        return sink(cluster)["next_sequence"] == cluster.status()["next_sequence"]

    until(has_caught_up, TIMEOUT, "the log has the sink's position", 0.2)


class Watched:
    """A store and its sink's receiver, which is to get `names`."""

    def __init__(self, cluster, receiver):
        self.cluster = cluster
        self.receiver = receiver
        self.names = []
        self.commit = None
        self.since = time.monotonic()
        create_sink(cluster, receiver)

    def deliver(self, *names, **members):
        self.names += names
        post(self.cluster, *names, **members)
        wait_for(self.receiver, self.names, TIMEOUT, "the receiver")

    def wait_for_quiet(self, seconds):
        def is_quiet():
            commit = self.cluster.status()["commit"]
            if commit != self.commit:
                self.commit, self.since = commit, time.monotonic()
            return time.monotonic() > self.since + seconds

        until(is_quiet, TIMEOUT, f"the log gets no entry for {seconds} s", 0.5)


@pytest.fixture(scope="class")
def sink_flags(scratch):
    secrets = scratch / "secrets"
    secrets.mkdir()
    (secrets / "hook").write_text(f"127.0.0.1\n{SECRET}\n")
    return "--sink-secrets", secrets, "--sink-allow", "127.0.0.1"


@pytest.fixture(scope="class")
def idle(start_cluster, sink_flags):
    """A sink that has delivered everything."""
    server = start_cluster(
        serve=True, flags=(*sink_flags, "--checkpoint-every-s", "1"), token_flags=FULL_TOKEN
    )
    with Receiver(allocate(1), unique_ids) as receiver:
        idle = Watched(server, receiver)
        idle.deliver("before")
        wait_for_position(server)
        # The last checkpoint and the sink's first success may follow its position.
        idle.wait_for_quiet(3)
        yield idle


@pytest.fixture(scope="class")
def ahead(scratch, sink_flags):
    """A server that took all leases with a clock one day ahead, was killed, and has the right time again."""
    key, rules = scratch / "key", scratch / "rules"
    key.write_text("a-key\n")
    rules.write_text('from = Daybook <a@example.com>\nalert = notes contains "error" -> b@example.com\n')
    mandrill = Mandrill(allocate(1))
    mandrill.mode = "garbage"
    flags = (*sink_flags, "--mandrill-key-file", key, "--mandrill-endpoint", mandrill.url)
    server = Cluster(scratch / "ahead", serve=True, flags=flags, token_flags=FULL_TOKEN, fake_clock=True)
    server.clock.move(DAY)

    def read(name, query=""):
        return server.ask("GET", f"/v1/subscriptions/{name}/events{query}", token=server.token)

    with mandrill, Receiver(allocate(1), unique_ids) as receiver, server:
        server.run("alert", "set", rules)
        Watched(server, receiver).deliver("ahead", notes=["error"])
        until(lambda: mandrill.taken("ahead"), TIMEOUT, "a first attempt to mail")
        for name, query in (("lost", ""), ("own", f"?lease={OWN_LEASE}")):
            server.call("POST", "/v1/subscriptions", {"name": name, "from": 0}, token=server.token)
            assert read(name, query).status == 200
        server.kill()
        server.clock.move(-DAY)
        mandrill.mode = "sent"
        server.start_all()
        post(server, "corrected")
        yield SimpleNamespace(server=server, mandrill=mandrill, receiver=receiver, read=read)


@pytest.fixture(scope="class")
def hook(cluster, sink_flags):
    """A sink of three nodes, which the first of two further gateways delivers."""
    with Receiver(allocate(1), unique_ids) as receiver:
        cluster.restart(FIRST, *sink_flags)
        yield Watched(cluster, receiver)


@pytest.mark.usefixtures("idle")
class TestLeases:
    def test_a_subscriber_that_chose_its_lease_goes_on_after_a_restart_while_others_wait(self, ahead):
        stranger, owner = ahead.read("lost"), ahead.read("own", f"?lease={OWN_LEASE}")
        assert (owner.status, stranger.status) == (200, 409)
        assert int(stranger.header("Retry-After") or 0) > 0
        newest = datetime.fromisoformat(owner.json["events"][-1]["recorded_at"])
        assert newest.timestamp() > time.time() + DAY / 2

    def test_a_sink_that_is_created_again_delivers_from_its_own_start(self, cluster, hook):
        for number in range(3):
            # Its position is still on the way to the log.
            hook.deliver(f"a-{number}", f"b-{number}")
            cluster.call("DELETE", "/v1/sinks/hook")
            hook.receiver.taken.clear()
            create_sink(cluster, hook.receiver)
            wait_for(hook.receiver, hook.names, TIMEOUT, "the receiver of the new sink")

    def test_a_subscription_that_is_created_again_starts_at_its_own_position(self, cluster, hook):
        token = cluster.token
        for _ in range(3):
            cluster.call("POST", "/v1/subscriptions", {"name": "again", "from": 0}, token=token)
            page = cluster.call("GET", "/v1/subscriptions/again/events", token=token)
            assert [row["unique_id"] for row in page["events"]] == hook.names
            position = {key: page[key] for key in ("sequence", "lease")}
            cluster.call("POST", "/v1/subscriptions/again/acknowledge", position, token=token)
            cluster.call("DELETE", "/v1/subscriptions/again", token=token)

    def test_a_holder_goes_on_under_a_new_leader(self, cluster, hook):
        cluster.kill(cluster.leader())
        hook.deliver("new-leader")
        wait_for_position(cluster)

    def test_another_gateway_takes_over_from_a_frozen_one_which_sends_nothing_when_it_wakes(
        self, cluster, hook, sink_flags
    ):
        cluster.restart(SECOND, *sink_flags)
        cluster.running[FIRST].process.send_signal(signal.SIGSTOP)
        hook.receiver.taken.clear()
        hook.names.clear()
        hook.deliver("frozen")
        cluster.running[FIRST].process.send_signal(signal.SIGCONT)
        cluster.until_ready(FIRST)
        hook.deliver("awake")
        wait_for_position(cluster)
        assert hook.receiver.taken == hook.names

    def test_a_gateway_that_is_stopped_hands_over_its_exact_position(self, cluster, hook):
        hook.deliver("last")
        cluster.stop(SECOND)
        hook.deliver("handed-over")
        assert hook.receiver.taken == hook.names

    def test_an_idle_sink_keeps_its_lease_and_adds_no_entries(self, idle):
        idle.wait_for_quiet(35)
        assert sink(idle.cluster)["state"] == "delivering"
        idle.deliver("after")
        assert idle.receiver.taken == ["before", "after"]

    def test_while_the_log_is_a_day_ahead_a_sink_is_taken_over(self, ahead):
        wait_for(ahead.receiver, ["corrected"], TIMEOUT, "the receiver")

    def test_while_the_log_is_a_day_ahead_failed_mail_is_tried_again(self, ahead):
        until(lambda: owed(ahead.server) == 0, TIMEOUT, "no mail is owed", 0.5)
        assert ahead.mandrill.taken("ahead")[-1]["mode"] == "sent"

    def test_while_the_log_is_a_day_ahead_the_lease_of_a_subscriber_ends(self, ahead):
        until(lambda: ahead.read("lost").status == 200, TIMEOUT, "another reader gets a page", 1)
