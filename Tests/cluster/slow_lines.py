#!/usr/bin/env python3
"""Slow lines and outages: imports without elections, the age of stale reads, dead connections."""

import json
import os
import signal
import sys
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor

from support.harness import Suite, until
from support.lines import LinedCluster
from support.wire import ask, bearer, equal, event, holds

NODES = (1, 2, 3)


def established(cluster: LinedCluster, node: int) -> int:
    """How many accepted connections the node has open."""
    port = f":{int(cluster.listen(node).split(':')[1]):04X}"
    with open("/proc/net/tcp", encoding="ascii") as table:
        rows = [line.split() for line in table]
    return len({row[2] for row in rows if row[1].endswith(port) and row[3] == "01"})


def check_dead_connections(cluster: LinedCluster) -> None:
    for _ in range(2):
        until(lambda: "event=linked peer=1" in cluster.log(3), 60, "node 3 links to node 1")
        cluster.cut(3, (1, 2))
        cluster.kill(3)
        # The relay must meet the close while the line is cut, or it passes it on.
        time.sleep(0.3)
        cluster.heal()
        cluster.start(3)
    until(lambda: "event=linked peer=1" in cluster.log(3), 60, "node 3 links to node 1")
    until(lambda: established(cluster, 1) == 4, 30, "node 1 has one connection for each peer and gateway")


def check_stale_age(cluster: LinedCluster, name: str, wake: Callable[[], None]) -> None:
    """Posts an event that node 3 cannot get yet, and reads it there through gateway b."""
    until(lambda: cluster.post(name) == 200, 60, "the event is acknowledged")
    acknowledged = time.monotonic()
    time.sleep(1.5)
    wake()

    def read() -> bool:
        elapsed = time.monotonic() - acknowledged
        path = f"/v1/events?unique_id={name}&stale=true"
        response = ask(cluster.port("b"), "GET", path, headers=bearer(cluster.token))
        if response.status == 200 and not response.lines:
            age = float(response.header("Daybook-Stale-Age"))
            holds(age >= elapsed - 0.002, f"an event of {elapsed:.3f} s ago is missing at an age of {age} s")
        return bool(response.status == 200)

    until(read, 60, "node 3 responds")


def check_stale_reads(suite: Suite, cluster: LinedCluster) -> None:
    cluster.make_leader(1)
    cluster.cut("b", (1, 2))
    until(lambda: not reaches(cluster, 1, 2), 60, "b has only 3")
    with suite.check("a stale read behind a long delay does not understate its age"):
        # In steps, so that heartbeats keep arriving.
        for step in range(1, 11):
            cluster.delay((1, 2), 3, step * 0.25, one_way=True)
            time.sleep(0.1)
        check_stale_age(cluster, "delayed", lambda: None)
    cluster.heal((1, 2), 3)
    with suite.check("a stale read after a pause does not understate its age"):
        path, headers = "/v1/events/delayed?stale=true", bearer(cluster.token)
        until(lambda: ask(cluster.port("b"), "GET", path, headers=headers).status == 200, 60, "node 3 is level")
        pid = cluster.pid(3)
        os.kill(pid, signal.SIGSTOP)
        try:
            # Heartbeats gather in its socket.
            time.sleep(0.3)
            cluster.cut(3, (1, 2))
            check_stale_age(cluster, "paused", lambda: os.kill(pid, signal.SIGCONT))
        finally:
            os.kill(pid, signal.SIGCONT)
    cluster.heal()


def reaches(cluster: LinedCluster, *nodes: int) -> bool:
    return any(row["reachable"] for row in cluster.view("b")["nodes"] if row["id"] in nodes)


def import_trouble(cluster: LinedCluster, attempt: int) -> str | None:
    """Imports 1 MB beside single posts. Says what went wrong, if anything did."""
    cluster.leader()
    term = cluster.term()
    lines = (json.dumps(event(f"import-{attempt}-{number}", notes=["x" * 2000])) for number in range(450))
    headers = [*bearer(cluster.token), ("Content-Type", "application/x-ndjson")]
    statuses: list[int] = []
    with ThreadPoolExecutor(1) as pool:
        bulk = pool.submit(ask, cluster.port(), "POST", "/v1/events", "\n".join(lines).encode(), headers, 120)
        while not bulk.done():
            statuses.append(cluster.post(f"beside-{attempt}-{len(statuses)}"))
    results = bulk.result().lines
    equal(len(results), 450, "the number of results")
    failed = sum(status != 200 for status in statuses) + sum(row["message"] != "Recorded." for row in results)
    elections = cluster.term() - term
    return f"{elections} elections, {failed} events failed" if failed or elections else None


def check_import(cluster: LinedCluster) -> None:
    cluster.delay(NODES, NODES, 0.025)
    cluster.limit(NODES, NODES, mbit=1)
    # An overloaded host can cause an election by itself, but not every time.
    troubles: list[str] = []
    for attempt in range(3):
        trouble = import_trouble(cluster, attempt)
        if trouble is None:
            return
        troubles.append(trouble)
    holds(False, "; ".join(troubles))


def check_replays() -> None:
    """One page for each reader takes longer than the request deadline."""
    flags = ("--loops", "1", "--request-deadline-ms", "2000")
    with LinedCluster(founders=(1,), gateway_flags=flags, node_flags=()) as cluster:
        lines = (json.dumps(event(f"page-{number}", notes=["x" * 2000])) for number in range(120))
        headers = [*bearer(cluster.token), ("Content-Type", "application/x-ndjson")]
        until(lambda: cluster.post("first") == 200, 60, "a post")
        ask(cluster.port(), "POST", "/v1/events", "\n".join(lines).encode(), headers, 120)
        expected = cluster.cli("replay", "--until", "120").stdout
        holds(len(expected) > 200_000, f"a replay of {len(expected)} bytes")
        cluster.limit(1, "a", mbit=2)
        before = cluster.carried(1, "a")
        with ThreadPoolExecutor(8) as pool:
            replays = list(pool.map(lambda _: cluster.cli("replay", "--until", "120", "--wait", "40"), range(8)))
        equal([(done.returncode, done.stdout == expected) for done in replays], [(0, True)] * 8, "the replays")
        carried = cluster.carried(1, "a") - before
        holds(carried < 1.5 * 8 * len(expected), f"{carried} bytes crossed the line for {8 * len(expected)}")


def main() -> int:
    suite = Suite()
    with LinedCluster(gateways="ab", gateway_flags=("--loops", "1"), node_flags=()) as cluster:
        with suite.check("a peer's new connection replaces the one that an outage left behind"):
            check_dead_connections(cluster)
        check_stale_reads(suite, cluster)
        with suite.check("an import at 1 Mbit/s and 50 ms causes no election, and no post fails"):
            check_import(cluster)
        with suite.check("a leader that stops is replaced over such lines"):
            leader = cluster.leader()
            os.kill(cluster.pid(leader), signal.SIGSTOP)
            until(lambda: cluster.post("after-the-stop") == 200, 60, "another leader takes events")
    with suite.check("many replays over a slow line finish, and their pages cross it once"):
        check_replays()
    return int(suite.finish())


if __name__ == "__main__":
    sys.exit(main())
