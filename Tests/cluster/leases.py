#!/usr/bin/env python3
"""Leases of sinks, mail and subscribers: takeovers, a log that is a day ahead, idle holders, recreated rows.

Terms run on elapsed time, so three stores wait for theirs side by side.
"""

from __future__ import annotations

import contextlib
import json
import signal
import sys
import tempfile
import time
from pathlib import Path
from typing import Any

from retention import DAY, Store, seconds
from support import receivers
from support.harness import Cluster, Daybook, Skip, Suite, is_ready, until
from support.mandrill import Mandrill
from support.ports import allocate
from support.receivers import Receiver, wait_for
from support.wire import JSON_TYPE, Answer, ask, bearer, equal, event, holds

PORT = allocate(20)
FIRST, SECOND, HOOK, IDLE_HOOK, AHEAD_HOOK, MANDRILL = range(PORT + 10, PORT + 16)
TIMEOUT = 180
OWN_LEASE = "0123456789abcdef" * 2


def unique_ids(_: dict[str, str], body: bytes) -> list[str]:
    """Skips the signature, whose verifier refuses the timestamps of a wrong clock."""
    return [json.loads(body)["data"]["unique_id"]]


class Client:
    """Requests to one gateway."""

    def __init__(self, port: int, admin_token: str, token: str) -> None:
        self.port = port
        self.admin_token = admin_token
        self.token = token

    def ask(self, method: str, target: str, body: object = None, token: str = "") -> Answer:
        content = b"" if body is None else json.dumps(body).encode()
        return ask(self.port, method, target, content, bearer(token or self.token) + JSON_TYPE, TIMEOUT)

    def call(self, method: str, target: str, body: object = None, token: str = "") -> Any:
        response = self.ask(method, target, body, token)
        equal(response.status, 200, f"the status of {method} {target} ({response.body[:300]!r})")
        return response.json

    def administer(self, method: str, target: str, body: object = None) -> Any:
        return self.call(method, target, body, self.admin_token)

    def post(self, *names: str, **members: object) -> None:
        """Records the events, also while the leader changes."""

        def is_recorded() -> bool:
            response = self.ask("POST", "/v1/events", [event(name, **members) for name in names])
            return response.status == 200 and all(line["code"] != 503 for line in response.lines)

        until(is_recorded, TIMEOUT, "the events are recorded", 0.2)

    def create_sink(self, receiver: Receiver) -> None:
        address = f"http://127.0.0.1:{receiver.port}/"
        self.administer(
            "POST", "/v1/sinks", {"name": "hook", "kind": "webhook", "address": address, "from": 0}
        )

    def sink(self) -> Any:
        return self.administer("GET", "/v1/sinks")["sinks"][0]

    def status(self) -> Any:
        return self.administer("GET", "/v1/cluster")

    def wait_for_position(self) -> None:
        def has_caught_up() -> bool:
            return bool(self.sink()["next_sequence"] == self.status()["next_sequence"])

        until(has_caught_up, TIMEOUT, "the log has the sink's position", 0.2)


def connect(store: Store) -> Client:
    path = store.directory / "token"
    rights = ("--application", "planoorder", "--name", "leases", "--permission", "*")
    store.command("token", "create", *rights, "--out", str(path))
    return Client(store.port, store.token, path.read_text(encoding="ascii").strip())


class Scene:
    """A directory with the sink's secret, and what has to be stopped afterwards."""

    def __init__(self, stack: contextlib.ExitStack) -> None:
        self.stack = stack
        self.directory = Path(stack.enter_context(tempfile.TemporaryDirectory()))
        secrets = self.directory / "secrets"
        secrets.mkdir()
        (secrets / "hook").write_text(f"127.0.0.1\n{receivers.SECRET}\n")
        self.flags = ("--sink-secrets", str(secrets), "--sink-allow", "127.0.0.1")

    def receiver(self, port: int) -> Receiver:
        receiver = Receiver(port, unique_ids)
        receiver.start()
        self.stack.callback(receiver.stop)
        return receiver

    def store(self, name: str) -> Store:
        (self.directory / name).mkdir()
        store = Store(self.directory / name)
        self.stack.callback(store.stop)
        return store

    def gateway(self, cluster: Cluster, port: int) -> Daybook:
        places = ("--genesis", f"{cluster.directory}/genesis", "--listen", f"127.0.0.1:{port}")
        gateway = Daybook("gateway", *places, *self.flags)
        self.stack.callback(gateway.end, signal.SIGKILL)
        until(lambda: is_ready(port), TIMEOUT, "the gateway is ready")
        return gateway


class IdleSink:
    """A sink that has delivered everything."""

    def __init__(self, scene: Scene) -> None:
        store = scene.store("idle")
        store.start(*scene.flags, "--checkpoint-every-s", "1")
        self.client = connect(store)
        self.receiver = scene.receiver(IDLE_HOOK)
        self.client.create_sink(self.receiver)
        self.client.post("before")
        self.client.wait_for_position()
        self.commit = self.client.status()["commit"]
        self.since = time.monotonic()
        # The last checkpoint and the sink's first success may follow its position.
        self.wait_for_quiet(3)

    def wait_for_quiet(self, duration: int) -> None:
        def is_quiet() -> bool:
            commit = self.client.status()["commit"]
            if commit != self.commit:
                self.commit, self.since = commit, time.monotonic()
            return time.monotonic() > self.since + duration

        until(is_quiet, TIMEOUT, f"the log gets no entry for {duration} s", 0.5)

    def check(self, suite: Suite) -> None:
        with suite.check("an idle sink keeps its lease and adds no entries"):
            self.wait_for_quiet(35)
            equal(self.client.sink()["state"], "delivering", "the state")
            self.client.post("after")
            wait_for(self.receiver, ["after"], TIMEOUT, "the receiver")
            equal(self.receiver.taken, ["before", "after"], "the events")


class LogAhead:
    """A server that took all leases with a clock one day ahead, was killed, and has the right time again."""

    def __init__(self, scene: Scene) -> None:
        self.mandrill = scene.stack.enter_context(Mandrill(MANDRILL))
        self.mandrill.mode = "garbage"
        key, rules = scene.directory / "key", scene.directory / "rules"
        key.write_text("a-key\n")
        rules.write_text('from = Daybook <a@example.com>\nalert = notes contains "error" -> b@example.com\n')
        flags = (*scene.flags, "--mandrill-key-file", str(key), "--mandrill-endpoint", self.mandrill.url)
        store = scene.store("ahead")
        store.move_clock(DAY)
        store.start(*flags)
        store.command("alert", "set", str(rules))
        self.client = connect(store)
        self.receiver = scene.receiver(AHEAD_HOOK)
        self.client.create_sink(self.receiver)
        self.client.post("ahead", notes=["error"])
        wait_for(self.receiver, ["ahead"], TIMEOUT, "the receiver")
        until(lambda: self.mandrill.taken("ahead"), TIMEOUT, "a first attempt to mail")
        for name, query in (("lost", ""), ("own", f"?lease={OWN_LEASE}")):
            self.client.call("POST", "/v1/subscriptions", {"name": name, "from": 0})
            self.client.call("GET", f"/v1/subscriptions/{name}/events{query}")
        store.stop()
        store.move_clock(-DAY)
        self.mandrill.mode = "sent"
        store.start(*flags)
        self.client.post("corrected")
        self.stranger = self.client.ask("GET", "/v1/subscriptions/lost/events")
        self.owner = self.client.ask("GET", f"/v1/subscriptions/own/events?lease={OWN_LEASE}")

    def check(self, suite: Suite) -> None:
        with suite.check("a subscriber that chose its lease goes on after a restart, while others wait"):
            equal((self.owner.status, self.stranger.status), (200, 409), "the statuses")
            holds(int(self.stranger.header("Retry-After") or 0) > 0, "the refusal says when to ask again")
            newest = self.owner.json["events"][-1]
            holds(seconds(newest["recorded_at"]) > time.time() + DAY / 2, f"the log is ahead: {newest}")
        with suite.check("while the log is a day ahead, a sink is taken over"):
            wait_for(self.receiver, ["corrected"], TIMEOUT, "the receiver")
        with suite.check("while the log is a day ahead, failed mail is tried again"):
            until(lambda: self.client.status()["mail"]["owed"] == 0, TIMEOUT, "no mail is owed", 0.5)
            equal(self.mandrill.taken("ahead")[-1]["mode"], "sent", "the last attempt")
        with suite.check("while the log is a day ahead, a subscriber's lease ends"):
            target = "/v1/subscriptions/lost/events"
            until(
                lambda: self.client.ask("GET", target).status == 200, TIMEOUT, "another reader gets a page", 1
            )


def check_cluster(suite: Suite, scene: Scene) -> None:
    cluster = scene.stack.enter_context(Cluster(PORT, suite=suite))
    client = Client(PORT, cluster.admin_token, cluster.token)
    receiver = scene.receiver(HOOK)
    first = scene.gateway(cluster, FIRST)
    client.create_sink(receiver)
    names: list[str] = []

    def deliver(*more: str) -> None:
        names.extend(more)
        client.post(*more)
        wait_for(receiver, names, TIMEOUT, "the receiver")

    with suite.check("a sink that is deleted and created again delivers from its own start"):
        for number in range(3):
            # Its position is still on the way to the log.
            deliver(f"a-{number}", f"b-{number}")
            client.administer("DELETE", "/v1/sinks/hook")
            receiver.taken.clear()
            client.create_sink(receiver)
            wait_for(receiver, names, TIMEOUT, "the receiver of the new sink")
    with suite.check("a subscription that is deleted and created again starts at its own position"):
        for _ in range(3):
            client.call("POST", "/v1/subscriptions", {"name": "again", "from": 0})
            page = client.call("GET", "/v1/subscriptions/again/events")
            equal([row["unique_id"] for row in page["events"]], names, "the events")
            client.call(
                "POST",
                "/v1/subscriptions/again/acknowledge",
                {key: page[key] for key in ("sequence", "lease")},
            )
            client.call("DELETE", "/v1/subscriptions/again")
    with suite.check("a holder goes on under a new leader"):
        leader = cluster.leader()
        cluster.kill(leader)
        deliver("new-leader")
        client.wait_for_position()
    with suite.check("another gateway takes over from a frozen one, which sends nothing when it wakes"):
        second = scene.gateway(cluster, SECOND)
        first.process.send_signal(signal.SIGSTOP)
        receiver.taken.clear()
        names.clear()
        deliver("frozen")
        first.process.send_signal(signal.SIGCONT)
        until(lambda: is_ready(FIRST), TIMEOUT, "the first gateway is back")
        deliver("awake")
        client.wait_for_position()
        equal(receiver.taken, names, "the events")
    with suite.check("a gateway that is stopped hands over its exact position"):
        deliver("last")
        second.end()
        deliver("handed-over")
        equal(receiver.taken, names, "the events")


def main() -> int:
    suite = Suite()
    with contextlib.ExitStack() as stack:
        scene = Scene(stack)
        waiting: list[LogAhead | IdleSink] = []
        try:
            waiting = [LogAhead(scene), IdleSink(scene)]
        except Skip as reason:
            suite.skip("leases with wrong clocks and idle holders", str(reason))
        check_cluster(suite, scene)
        for scenario in reversed(waiting):
            scenario.check(suite)
    return int(suite.finish())


if __name__ == "__main__":
    sys.exit(main())
