#!/usr/bin/env python3
"""Subscriptions: each event comes until it is acknowledged, through gateways and leaders that die."""

from __future__ import annotations

import json
import os
import signal
import sys
import threading

from support.harness import Cluster, Daybook, Suite, until
from support.operations import daybook
from support.ports import allocate
from support.wire import Answer, ask, bearer, equal, event, holds, json_lines

PORT = allocate(10)
OTHER = PORT + 9


class Reader:
    """Takes the events of a subscription, page by page."""

    def __init__(self, cluster: Cluster, name: str, port: int = PORT) -> None:
        self.token = cluster.token
        self.path = f"/v1/subscriptions/{name}"
        self.port = port
        self.lease: str | None = None
        self.taken: list[str] = []

    def get(self, query: str = "") -> Answer:
        lease = f"&lease={self.lease}" if self.lease else ""
        return ask(self.port, "GET", f"{self.path}/events?{query}{lease}", headers=bearer(self.token), timeout=70)

    def page(self, query: str = "") -> dict[str, object]:
        answer = self.get(query)
        equal(answer.status, 200, f"the status of a page ({answer.body[:200]!r})")
        page: dict[str, object] = answer.json
        self.lease = str(page["lease"])
        return page

    def acknowledge(self, sequence: object) -> Answer:
        body = json.dumps({"sequence": sequence, "lease": self.lease}).encode()
        headers = [*bearer(self.token), ("Content-Type", "application/json")]
        return ask(self.port, "POST", f"{self.path}/acknowledge", body, headers)

    def take(self, query: str = "") -> list[str]:
        """The next events, acknowledged; what another gateway has to answer for is asked for there."""
        page = self.page(query)
        found = [str(row["unique_id"]) for row in page["events"]]  # type: ignore[attr-defined]
        if "sequence" in page:
            answer = self.acknowledge(page["sequence"])
            equal(answer.status, 200, f"the status of an acknowledgement ({answer.body[:200]!r})")
        self.taken += found
        return found


def append(cluster: Cluster, *names: str, **more: str) -> None:
    headers = [*bearer(cluster.token), ("Content-Type", "application/x-ndjson")]
    answer = ask(PORT, "POST", "/v1/events", json_lines([event(name, **more) for name in names]), headers)
    equal({json.loads(line)["code"] for line in answer.body.splitlines()}, {200}, "the codes")


def create(cluster: Cluster, **parameters: object) -> Answer:
    headers = [*bearer(cluster.token), ("Content-Type", "application/json")]
    return ask(PORT, "POST", "/v1/subscriptions", json.dumps(parameters).encode(), headers)


def read(suite: Suite, cluster: Cluster) -> None:
    append(cluster, "a-0", "a-1")
    with suite.check("a subscription begins where the log ends, or where it is told to"):
        equal(create(cluster, name="all", **{"from": 0}).json["next_sequence"], 0, "the position")
        row = create(cluster, name="errors", filters=["host_name:fms-02"]).json
        holds(row["next_sequence"] > 2, f"a position behind what is there: {row}")
        equal(create(cluster, name="all").json["next_sequence"], 0, "the position when it is made again")
        equal(create(cluster, name="all", filters=["running"]).status, 400, "the status of another one")
    with suite.check("events come until they are acknowledged, and then the next"):
        reader = Reader(cluster, "all")
        first = reader.page("limit=1")
        equal(first, reader.page("limit=1"), "the page again")
        equal([reader.take("limit=1"), reader.take(), reader.take()], [["a-0"], ["a-1"], []], "the pages")
    with suite.check("one who waits gets the next event at once, of those that match"):
        waiting = Reader(cluster, "errors")
        found: list[list[str]] = []
        thread = threading.Thread(target=lambda: found.append(waiting.take("wait=30")))
        thread.start()
        append(cluster, "b-0")
        append(cluster, "b-1", host_name="fms-02")
        thread.join(60)
        equal(found, [["b-1"]], "what came")
    with suite.check("a wait without events ends with an empty page"):
        # A node holds the read for 2 s, so the gateway's own timer ends this page.
        equal(waiting.take("wait=1"), [], "the page")


def share(suite: Suite, cluster: Cluster) -> None:
    with suite.check("a second reader has to wait until the lease is over"):
        reader = Reader(cluster, "all")
        answer = reader.get()
        equal((answer.status, answer.json["title"]), (409, "subscription-in-use"), "the answer")
        holds(0 < int(answer.header("Retry-After") or 0) <= 61, "for how long")
        reader.lease = "ab" * 16
        equal(reader.acknowledge(0).status, 409, "the status of a stranger's acknowledgement")


def survive(suite: Suite, cluster: Cluster, other: Daybook) -> None:
    with suite.check("through a dead leader and a dead gateway each event is taken once it is acknowledged"):
        equal(create(cluster, name="steady").status, 200, "the status")
        reader = Reader(cluster, "steady", OTHER)
        names = [f"c-{number}" for number in range(300)]
        append(cluster, *names[:100])
        while len(reader.taken) < 60:
            reader.take("limit=20")
        leader = cluster.leader()
        cluster.kill(leader)
        until(lambda: cluster.leader() != leader, 60, "another node leads")
        append(cluster, *names[100:200])
        while len(reader.taken) < 150:
            reader.take("limit=30")
        other.end(signal.SIGKILL)
        reader.port = PORT
        append(cluster, *names[200:])
        while len(reader.taken) < 300:
            reader.take("wait=5")
        equal(reader.taken, names, "what was taken")
        cluster.restart(leader)


def forget(suite: Suite, cluster: Cluster) -> None:
    with suite.check("a deleted one is gone, and the record says who made and deleted it"):
        path = "/v1/subscriptions"
        headers = bearer(cluster.token)
        equal(ask(PORT, "DELETE", f"{path}/steady", headers=headers).json, {"deleted": True}, "the answer")
        equal(Reader(cluster, "steady").get().status, 404, "the status of a page")
        names = [row["name"] for row in ask(PORT, "GET", path, headers=headers).json["subscriptions"]]
        equal(sorted(names), ["all", "errors"], "those that are left")
        answer = ask(PORT, "GET", "/v1/events?resource=administration", headers=bearer(cluster.admin_token))
        actions = [(row["action"], row["subject"]) for row in answer.lines if "subscriptions" in row["action"]]
        equal(actions[-2:], [("subscriptions/create", "steady"), ("subscriptions/delete", "steady")], "the record")


def skip_nothing(suite: Suite, cluster: Cluster) -> None:
    tokens = {}
    for reach in ("all", "own"):
        flags = ("--application", "planoorder", "--reach", reach, "--json")
        tokens[reach] = json.loads(daybook(cluster, "token", "create", *flags))["token"]
    headers = [*bearer(tokens["all"]), ("Content-Type", "application/json")]
    until(lambda: ask(PORT, "POST", "/v1/subscriptions", b'{"name":"wide"}', headers).status == 200, 60, "it exists")
    append(cluster, "d-0")
    reader = Reader(cluster, "wide")
    reader.token = tokens["all"]
    page = reader.page()
    with suite.check("a position beyond the end of the log is refused"):
        equal(reader.acknowledge(10**12).status, 400, "the status of an acknowledgement")
        equal(create(cluster, name="late", **{"from": 20261101}).status, 400, "the status of a creation")
    with suite.check("a reader of narrower reach can neither read nor acknowledge, even with the lease"):
        reader.token = tokens["own"]
        for response in (reader.get(), reader.acknowledge(page["sequence"])):
            equal(response.status, 403, "the status")
            holds("reach `all`" in response.json["detail"], response.body)
    with suite.check("administrators see all subscriptions, and how far each is behind"):
        rows = json.loads(daybook(cluster, "subscription", "list", "--json"))["subscriptions"]
        owners = [(row["application"], row["name"]) for row in rows]
        equal(owners, [("planoorder", "wide"), ("planox2", "all"), ("planox2", "errors")], "the list")
        equal((rows[0]["next_sequence"] + rows[0]["behind"] - 1), page["sequence"], "the last sequence")
        cells = daybook(cluster, "subscription", "list").splitlines()[1].split()
        members = ("application", "name", "reach", "made_by", "next_sequence", "behind")
        equal(cells, [str(rows[0][member]) for member in members], "the table's first row")
        holds("permission-denied" in daybook(cluster, "subscription", "list", token="token", code=1), "a refusal")
    with suite.check("after these refusals the event is still there"):
        reader.token = tokens["all"]
        equal(reader.take(), ["d-0"], "the events")


def main() -> int:
    suite = Suite()
    with Cluster(PORT, suite=suite) as cluster:
        genesis = os.path.join(cluster.directory, "genesis")
        with Daybook("gateway", "--genesis", genesis, "--listen", f"127.0.0.1:{OTHER}") as other:
            read(suite, cluster)
            share(suite, cluster)
            survive(suite, cluster, other)
            forget(suite, cluster)
            skip_nothing(suite, cluster)
    return int(suite.finish())


if __name__ == "__main__":
    sys.exit(main())
