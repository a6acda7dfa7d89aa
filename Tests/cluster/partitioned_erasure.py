#!/usr/bin/env python3
"""An erasure that a node misses: the commands name the node, and no gateway reads from it."""

import json
import os
import subprocess
import sys
import time
from pathlib import Path
from typing import Any

from support.files import holds_text
from support.harness import Suite, until
from support.lines import LinedCluster
from support.wire import ask, bearer, equal, holds

SECRET = "the-secret-note"
TARGETS = (
    "/v1/events/secret?after=0",
    "/v1/events/secret?stale=true",
    "/v1/events?after=0",
    "/v1/events?stale=true",
    "/v1/events?stale=true&search.term=secret",
    "/v1/export",
)


def reached(cluster: LinedCluster) -> list[int]:
    return [row["id"] for row in cluster.view()["nodes"] if row["reachable"]]


def run(cluster: LinedCluster, *arguments: str) -> str:
    done = cluster.cli(*arguments)
    equal(done.returncode, 0, f"the exit code of {arguments}: {done.stderr}")
    return done.stdout


def names_node_one(report: Any) -> None:
    equal(report.get("unchecked_nodes"), [1], "the unchecked nodes")
    equal(report.get("checked_nodes"), [2, 3], "the checked nodes")


def check_commands(suite: Suite, cluster: LinedCluster) -> None:
    erase = ("erase", "secret", "--reason", "request", "--wait")
    with suite.check("erase --wait names the node that does not answer, and ends with 0"):
        told = run(cluster, *erase)
        equal([node for node in (1, 2, 3) if holds_text(cluster.data(node), SECRET)], [1], "who has it")
        holds("node 1 does not answer and may still have the bytes" in told, told)
    with suite.check("so do its JSON and the file beside its receipt"):
        receipt = os.path.join(cluster.directory, "receipt.tar")
        names_node_one(json.loads(run(cluster, *erase, "--json", "--receipt", receipt)))
        names_node_one(json.loads(Path(receipt + ".nodes.json").read_text(encoding="utf-8")))
    with suite.check("so does an erasure by search, when the event is hidden already"):
        search = ("erase", "--search", SECRET, "--at-most", "1", "--reason", "request", "--wait")
        told = run(cluster, *search)
        holds("erased 0" in told and "node 1 does not answer" in told, told)
        names_node_one(json.loads(run(cluster, *search, "--json")))
    with suite.check("so does compact --wait"):
        names_node_one(json.loads(run(cluster, "compact", "--wait", "--json")))


def check_reads(suite: Suite, cluster: LinedCluster) -> None:
    headers = bearer(cluster.token)
    cluster.heal("a", 1)
    until(lambda: reached(cluster) == [1, 2, 3], 60, "the gateway reaches node 1")
    with suite.check("no read returns the event while the gateway reaches the node that has it"):
        for target in TARGETS:
            response = ask(cluster.base, "GET", target, headers=headers)
            holds(response.status in (200, 404), f"{target}: {response.status}")
            holds(SECRET.encode() not in response.body, f"{target} has the event")
    with suite.check("a stale read is refused when only that node is left"):
        cluster.cut("a", (2, 3))
        until(lambda: reached(cluster) == [1], 60, "the gateway reaches only node 1")
        equal(ask(cluster.base, "GET", TARGETS[1], headers=headers).status, 503, "the status")


def check_return(suite: Suite, cluster: LinedCluster) -> None:
    cluster.heal("a", (2, 3))
    until(lambda: reached(cluster) == [1, 2, 3], 60, "the gateway reaches all nodes")
    cluster.until_ready()
    command = cluster.command("erase", "secret", "--reason", "request", "--wait", "--json")
    errors = Path(cluster.directory, "errors")
    with errors.open("wb") as file, subprocess.Popen(command, stdout=subprocess.PIPE, stderr=file) as process:
        try:
            with suite.check("erase --wait waits for a node that is cut off from the leader, and says so"):
                until(lambda: b"node 1 still has its old files" in errors.read_bytes(), 60, "it names node 1")
            with suite.check("it waits while that node restarts and removes the bytes, and checks it"):
                cluster.kill(1)
                until(lambda: reached(cluster) == [2, 3], 60, "the gateway misses node 1")
                # Long enough for the command to see it too.
                time.sleep(1)
                cluster.heal()
                cluster.start(1)
                report = json.loads(process.communicate(timeout=120)[0])
                equal(report["checked_nodes"], [1, 2, 3], "the checked nodes")
                holds(not holds_text(cluster.data(1), SECRET), "node 1 has the bytes")
        finally:
            process.kill()


def check_removal(suite: Suite, cluster: LinedCluster) -> None:
    with suite.check("erase --wait names a node that is removed while it waits"):
        cluster.make_leader(2)
        cluster.cut(1, (2, 3))
        until(lambda: cluster.post("another") == 200, 60, "the post")
        command = cluster.command("erase", "another", "--reason", "request", "--wait", "--json")
        errors = Path(cluster.directory, "errors")
        with errors.open("wb") as file, subprocess.Popen(command, stdout=subprocess.PIPE, stderr=file) as erase:
            try:
                until(lambda: b"node 1 still has its old files" in errors.read_bytes(), 60, "it names node 1")
                until(lambda: cluster.cli("member", "remove", "1").returncode == 0, 60, "node 1 is removed")
                names_node_one(json.loads(erase.communicate(timeout=120)[0]))
            finally:
                erase.kill()


def main() -> int:
    suite = Suite()
    with LinedCluster(node_flags=("--checkpoint-every-s", "1")) as cluster:
        cluster.make_leader(2)
        equal(cluster.post("secret", notes=[SECRET]), 200, "the post")
        until(lambda: all(row["next_sequence"] >= 2 for row in cluster.view()["nodes"]), 60, "all have it")
        until(lambda: holds_text(cluster.data(1), SECRET), 60, "node 1 has the event")
        cluster.isolate(1)
        until(lambda: reached(cluster) == [2, 3], 60, "the gateway misses node 1")
        check_commands(suite, cluster)
        check_reads(suite, cluster)
        check_return(suite, cluster)
        check_removal(suite, cluster)
    return int(suite.finish())


if __name__ == "__main__":
    sys.exit(main())
