#!/usr/bin/env python3
"""Members that come, vote and go, under load: growth from one node to five and back, a wrong address,
a learner that lags, the leader removed, a wiped disk, a disk that went back, a foreign node.
"""

import contextlib
import json
import os
import re
import shutil
import signal
import sys
import tempfile
import time

from support.harness import Daybook, Suite, is_ready, until
from support.load import Load, account_for
from support.nodes import ELECTION_MS, Nodes
from support.ports import allocate
from support.wire import ask, bearer, equal, event, holds, replay

BASE = allocate(40)


def grow(suite, nodes, load):
    with suite.check("a cluster of one takes a second node as a learner, and commits without it"):
        nodes.add(2)
        equal(nodes.roles(), {1: "voter", 2: "learner"}, "the members")
        load.until_more(100)
        nodes.kill(2)
        load.until_more(100)
        nodes.start(2)
        nodes.promote(2)
        equal(nodes.roles(), {1: "voter", 2: "voter"}, "the members")
        load.until_more(100)
    with suite.check("adding and promoting again change nothing; another address is refused"):
        nodes.member("add", 2, "--address", nodes.address(2))
        nodes.member("promote", 2)
        text = nodes.member("add", 2, "--address", nodes.address(9), expected=1)
        holds("member already" in text, text)
        text = nodes.member("promote", 9, expected=1)
        holds("no member 9" in text, text)
    with suite.check("a third node joins and votes"):
        nodes.add(3)
        nodes.promote(3)
        load.until_more(100)
    with suite.check("a learner that lags is refused, and the refusal says by how much"):
        nodes.add(4)
        until(lambda: nodes.members()[4]["lag_entries"] < 1000, 60, "4 catches up")
        process = nodes.running[4].pid
        os.kill(process, signal.SIGSTOP)
        try:
            load.until_more(300)
            # One that answered a moment ago and lacks little would be promoted, and rightly.
            until(lambda: not nodes.members()[4]["reachable"], 60, "4 counts as silent")
            text = nodes.member("promote", 4, expected=1)
            holds(re.search(r"Node 4 lacks \d+ entries", text), text)
            equal(nodes.roles()[4], "learner", "the role of 4")
        finally:
            os.kill(process, signal.SIGCONT)
        nodes.promote(4)
    with suite.check("a fifth node joins: five voters"):
        nodes.add(5)
        nodes.promote(5)
        equal(set(nodes.roles().values()), {"voter"}, "the roles")
        load.until_more(100)


def wrong_address(suite, nodes, load):
    with suite.check("a mistyped address costs nothing: the member stays a learner"):
        nodes.member("add", 6, "--address", f"127.0.0.1:{nodes.base + 9}")
        load.until_more(100)
        text = nodes.member("promote", 6, expected=1)
        holds("lacks" in text, text)
        equal(nodes.roles()[6], "learner", "the role of 6")
        nodes.member("remove", 6)
        holds(6 not in nodes.roles(), "6 is there yet")
        load.until_more(100)


def far_behind(suite, nodes, load):
    with suite.check("a node that is far behind says how far its takeover is, at its own pace"):
        lines = "".join(
            json.dumps(event(f"far-{number}", notes=["x" * 1_500])) + "\n"
            for number in range(8_000))
        answer = ask(nodes.base, "POST", "/v1/events", lines.encode(),
                     [*bearer(nodes.token), ("Content-Type", "application/x-ndjson")], 60)
        equal(answer.status, 200, "the status of the bulk")
        nodes.add(7, "--fetch-mib-per-s", "1")
        seen = []

        def is_under_way():
            seen.extend(row["takeover"] for row in nodes.view()["nodes"]
                        if row["id"] == 7 and "takeover" in row)
            return any(0 < row["fetched_bytes"] < row["total_bytes"] for row in seen)
        until(is_under_way, 60, "its takeover is seen")
        status = nodes.cli("status").stdout
        holds("node 7 is far behind and takes over" in status, status)
        load.until_more(100)
        equal([row["fetched_bytes"] for row in seen],
              sorted(row["fetched_bytes"] for row in seen), "the progress")
        # On a fast machine the others append more in a second than it may fetch.
        nodes.kill(7)
        nodes.start(7)
        until(lambda: nodes.members()[7]["lag_entries"] < 1000, 60, "7 catches up")
        nodes.member("remove", 7)
        nodes.kill(7)


def wiped_disk(suite, nodes, load, node, whose):
    with suite.check(f"a wiped disk has no vote: {whose} is refused, and says so"):
        if nodes.leader() == node:
            successor = next(number for number in nodes.roles() if number != node)
            equal(nodes.cli("transfer", str(successor)).returncode, 0, "the transfer's exit code")
        nodes.kill(node)
        shutil.rmtree(nodes.data(node))
        nodes.make(node, "--join")
        nodes.start(node)
        nodes.said(node, "has another disk")
        load.until_more(100)
        # The leader may have heard the old one a moment ago.
        until(lambda: not nodes.members()[node]["reachable"], 60, "the wiped disk does not count")
    with suite.check("removed, added and promoted it is a voter again"):
        nodes.member("remove", node)
        nodes.member("add", node, "--address", nodes.address(node))
        nodes.promote(node)
        load.until_more(100)


def rolled_back_disk(suite, nodes, load):
    leader = nodes.leader()
    node = next(number for number in nodes.roles() if number != leader)
    copy = nodes.data(node) + "-before"
    with suite.check("a disk that went back to an earlier state is noticed and does not count"):
        nodes.kill(node)
        shutil.copytree(nodes.data(node), copy)
        nodes.start(node)
        until(lambda: nodes.members()[node]["reachable"], 60, "it is back")
        load.until_more(300)
        until(lambda: nodes.members()[node]["lag_entries"] < 100, 60, "it has caught up")
        nodes.kill(node)
        shutil.rmtree(nodes.data(node))
        os.rename(copy, nodes.data(node))
        nodes.start(node)
        nodes.said(node, "went back")
        holds(nodes.members()[node]["disk_went_back"], "the list does not say so")
        load.until_more(100)
    with suite.check("removed, added and promoted it is a voter again"):
        nodes.member("remove", node)
        nodes.member("add", node, "--address", nodes.address(node))
        nodes.promote(node)
        load.until_more(100)


def foreign_node(suite, nodes):
    with suite.check("a node of another cluster is refused, by either side"):
        genesis = os.path.join(nodes.directory, "foreign")
        data = os.path.join(nodes.directory, "foreign-node")
        known = next(iter(nodes.roles()))
        nodes.init("cluster", "--genesis", genesis, "--admin-token-file", genesis + "-token",
                   "--members", f"{known}={nodes.address(known)},8={nodes.address(8)}")
        nodes.init("node", "--genesis", genesis, "--node", "8", "--data", data)
        with Daybook("node", "--data", data) as process:
            until(lambda: "of different clusters" in process.said(), 60, "the foreigner says so")
        nodes.said(known, "of different clusters")


def removed_leader(suite, nodes, load):
    leader = nodes.leader()
    with suite.check("the leader is removed: it hands over first, and nobody waits"):
        nodes.member("remove", leader)
        holds(leader not in nodes.roles(), "it is there yet")
        holds(nodes.leader() != leader, "it leads yet")
        holds("hands over" in nodes.running[leader].said(), "it did not hand over")
        load.until_more(100)
    with suite.check("a removed node says so and stands for no election"):
        nodes.said(leader, "stands for no election")
        term = nodes.term()
        deadline = time.monotonic() + 4 * ELECTION_MS / 1000
        until(lambda: time.monotonic() > deadline, 60, "four election timeouts have passed")
        equal(nodes.term(), term, "the term")
        nodes.kill(leader)
        nodes.start(leader)
        nodes.said(leader, "stands for no election")
        equal(nodes.term(), term, "the term")
        nodes.kill(leader)
    load.until_more(100)


def shrink(suite, nodes, load):
    with suite.check("back to one node, the founder gone: the gateway follows"):
        with contextlib.suppress(KeyError):
            if 1 in nodes.roles():
                nodes.member("remove", 1)
                nodes.kill(1)
        while len(nodes.roles()) > 1:
            node = max(number for number in nodes.roles())
            nodes.member("remove", node)
            nodes.kill(node)
            load.until_more(50)
        text = nodes.member("remove", next(iter(nodes.roles())), expected=1)
        holds("only voter" in text, text)
    with suite.check("a gateway that is started now reaches the cluster by --nodes"):
        node = next(iter(nodes.roles()))
        with Daybook("gateway", "--listen", f"127.0.0.1:{nodes.base + 10}", "--genesis",
                     nodes.genesis, "--nodes", f"{node}={nodes.address(node)}"):
            until(lambda: is_ready(nodes.base + 10), 60, "the second gateway is ready")


def moved_together(suite):
    """Three nodes that are all at other ports than their log says, and so reach nobody."""
    old = {node: BASE + 10 + node for node in (1, 2, 3)}
    new = {node: BASE + 20 + node for node in (1, 2, 3)}
    places = ",".join(f"{node}=127.0.0.1:{port}" for node, port in new.items())

    def restart(nodes, *more):
        for node in list(nodes.running):
            nodes.running.pop(node).end()
        for node in new:
            nodes.running[node] = Daybook("node", "--data", nodes.data(node),
                                          "--election-timeout-ms", str(ELECTION_MS), *more)

    def check_events(nodes, count):
        rows = replay(nodes.base, nodes.token)
        equal([row["unique_id"] for row in rows], [f"move-{n}" for n in range(count)], "the events")

    with tempfile.TemporaryDirectory(prefix="daybook-moved-") as directory:
        nodes = Nodes(directory, [1, 2, 3], base=BASE + 10)
        try:
            with suite.check("nodes that moved together name whom they do not reach, where and why"):
                equal(nodes.post("move-0"), 200, "the status")
                for node in (1, 2, 3):
                    nodes.running.pop(node).end()
                for node, port in new.items():
                    nodes.running[node] = Daybook("node", "--data", nodes.data(node), "--listen",
                                                  f"127.0.0.1:{port}")
                line = (f'event="does not reach a node" node=2 address=127.0.0.1:{old[2]} since=')
                nodes.said(1, line, 20)
                holds('why="Connection refused"' in nodes.running[1].said(), nodes.running[1].said())
                holds(not nodes.is_ready(), "somebody leads")
            with suite.check("with --nodes they elect and have every event, and a gateway finds them"):
                restart(nodes, "--nodes", places)
                nodes.gateway.end()
                nodes.start_gateway("--nodes", places)
                until(nodes.is_ready, 60, "the gateway is ready")
                equal(nodes.post("move-1"), 200, "the status")
                check_events(nodes, 2)
                nodes.said(1, "reaches a node elsewhere than the log says")
                todo = f"daybook member move 2 --address 127.0.0.1:{new[2]}\n"
                until(lambda: todo in nodes.cli("status").stdout, 60, f"the status says: {todo}")
            with suite.check("member move makes the addresses permanent"):
                for node, port in new.items():
                    nodes.member("move", node, "--address", f"127.0.0.1:{port}")
                equal({row["address"] for row in nodes.members().values()},
                      {f"127.0.0.1:{port}" for port in new.values()}, "the addresses")
                text = nodes.member("move", 1, "--address", f"127.0.0.1:{new[2]}", expected=1)
                holds("is the address of node 2" in text, text)
                restart(nodes)
                until(nodes.is_ready, 60, "the gateway is ready")
                holds("member move" not in nodes.cli("status").stdout, "something is left to do")
                equal(nodes.post("move-2"), 200, "the status")
                check_events(nodes, 3)
        finally:
            if suite.failures:
                for node, process in nodes.running.items():
                    suite.note(f"node {node}:\n" + process.said()[-3000:])
            nodes.close()


def main():
    suite = Suite()
    moved_together(suite)
    with tempfile.TemporaryDirectory(prefix="daybook-members-") as directory:
        nodes = Nodes(directory, [1], BASE)
        try:
            with Load(nodes.base, nodes.token, "members") as load:
                grow(suite, nodes, load)
                wrong_address(suite, nodes, load)
                far_behind(suite, nodes, load)
                wiped_disk(suite, nodes, load, 1, "the founder, whose genesis names nobody else,")
                wiped_disk(suite, nodes, load, 2, "one that joined")
                rolled_back_disk(suite, nodes, load)
                foreign_node(suite, nodes)
                removed_leader(suite, nodes, load)
                shrink(suite, nodes, load)
            with suite.check("every acknowledged event is there once, in order"):
                equal(load.errors, [], "answers that are neither 200 nor 503")
                rows = replay(nodes.base, nodes.admin_token, "resource=all")
                account_for(load.acknowledged, rows)
            suite.note(f"{len(load.acknowledged)} events acknowledged, {load.retries} retries")
        finally:
            if suite.failures:
                for node, process in nodes.running.items():
                    suite.note(f"node {node}:\n" + process.said()[-3000:])
            nodes.close()
    return suite.finish()


if __name__ == "__main__":
    sys.exit(main())
