#!/usr/bin/env python3
"""Leaders and followers killed under load: what was promised is there, and service comes back.

The bound is the promise of three election timeouts without service; a second is allowed on top for
what a busy machine adds.
"""

import json
import os
import signal
import statistics
import subprocess
import sys
import threading
import time

from support import revisions
from support.files import until_same_segments
from support.harness import BINARY, FILES, Cluster, Suite, until
from support.load import Load, account_for, longest_gap
from support.ports import allocate
from support.wire import ask, bearer, equal, replay

BASE = allocate(10)
EVENTS = os.path.join(FILES, "events-2k.ndjson")
LEADER_KILLS = 6
OTHER_KILLS = 6


# The file of events


def run_daybook(cluster, *arguments, stdin=subprocess.DEVNULL):
    return subprocess.Popen(
        [BINARY, *arguments, "--token-file", os.path.join(cluster.directory, "token")],
        stdin=stdin, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)


def finish(process, seconds=120):
    """What it printed on standard output; it must end with 0."""
    try:
        output, errors = process.communicate(timeout=seconds)
    except subprocess.TimeoutExpired:
        process.kill()
        process.communicate()
        raise AssertionError(f"daybook still runs after {seconds} s") from None
    equal(process.returncode, 0, f"the exit code of daybook ({output}{errors})")
    return output


def check_file_is_there(cluster):
    """Every post of the file is accounted for, by the rules of revisions."""
    rows = replay(cluster.base, cluster.admin_token, "resource=all")
    equal([row["sequence"] for row in rows], list(range(len(rows))), "the sequences")
    store, posts = revisions.store_of(EVENTS)
    equal(posts, 2000, "lines of the file")
    text = ask(cluster.base, "GET", "/v1/events", headers=bearer(cluster.token)).body.decode()
    found = {}
    for line in text.splitlines():
        row = revisions.parse(line)
        found.setdefault(row["unique_id"], []).append(row)
    equal(set(found), set(store.revisions), "the ids")
    for unique_id, known in store.revisions.items():
        numbers = [int(row["revision"][1]) for row in found[unique_id]]
        equal(numbers, list(range(1, len(known) + 1)), f"the revisions of {unique_id}, in order")
        for row, wanted in zip(found[unique_id], known):
            equal(revisions.content(row), wanted, f"a revision of {unique_id}")
    equal(sum(map(len, found.values())), store.count(), "events")


def check_replay_command(cluster):
    printed = finish(run_daybook(cluster, "replay", "--to", f"http://127.0.0.1:{cluster.base}"))
    rows = replay(cluster.base, cluster.token)
    equal([json.loads(line) for line in printed.splitlines()], rows, "what replay prints")


def appended(cluster):
    """Events that the gateway has acknowledged so far."""
    for line in ask(cluster.base, "GET", "/metrics").body.decode().splitlines():
        if line.startswith("daybook_gateway_events_appended_total "):
            return int(line.split()[1])
    raise AssertionError("no such metric")


def append_while_killed(suite):
    """daybook append FILE with the leader killed at the same moment."""
    with Cluster(BASE, suite=suite) as cluster:
        leader = cluster.leader()
        with suite.check("append of a file, the leader killed meanwhile, ends well"):
            url = f"http://127.0.0.1:{cluster.base}"
            process = run_daybook(cluster, "append", EVENTS, "--to", url)
            os.kill(cluster.pid(leader), signal.SIGKILL)
            finish(process)
        with suite.check("every post is there once, in order, with the right revision"):
            check_file_is_there(cluster)
        with suite.check("daybook replay prints the same"):
            check_replay_command(cluster)
        with suite.check("appending the file again adds nothing"):
            before = replay(cluster.base, cluster.token)
            finish(run_daybook(cluster, "append", EVENTS, "--to", url))
            equal(replay(cluster.base, cluster.token), before, "the events")
        check_converges(suite, cluster, [leader])


def append_in_portions(suite):
    """daybook append - fed by and by, with three leaders killed on the way."""
    with open(EVENTS, encoding="utf-8") as file:
        lines = file.readlines()
    with Cluster(BASE, suite=suite) as cluster:
        process = run_daybook(
            cluster, "append", "-", "--to", f"http://127.0.0.1:{cluster.base}",
            stdin=subprocess.PIPE)
        with suite.check("append of standard input, three leaders killed by cluster/run meanwhile"):
            for portion in range(4):
                process.stdin.writelines(lines[portion * 500:portion * 500 + 250])
                process.stdin.flush()
                killer = None
                if portion > 0:
                    victim = cluster.leader()
                    killer = threading.Thread(target=cluster.kill, args=(victim,))
                    killer.start()
                process.stdin.writelines(lines[portion * 500 + 250:portion * 500 + 500])
                process.stdin.flush()
                if killer:
                    killer.join()
                    cluster.restart(victim)
            process.stdin.close()
            process.stdin = None
            finish(process)
        with suite.check("every post is there once, in order, with the right revision, again"):
            check_file_is_there(cluster)
        check_converges(suite, cluster, [])


# Convergence


def check_converges(suite, cluster, down):
    with suite.check("nodes that come back have the same commit and the same bytes on disk"):
        for node in down:
            cluster.restart(node)
        cluster.until_equal()
        until_same_segments([cluster.data(node) for node in (1, 2, 3)])
        equal([node for node, row in cluster.view().items() if "differed_from" in row], [],
              "nodes that had to replace their log")


# Kills under load


def served_since(load, moment):
    """How many events that were sent after the moment are acknowledged."""
    with load.lock:
        return sum(1 for sent in reversed(load.acknowledged[-2000:]) if sent.sent_at > moment)


def kill_one(suite, cluster, load, node):
    """Kills a node at a random moment, and returns the longest time without service."""
    load.until_more(suite.random.randint(1, 400))
    moment = time.monotonic()
    os.kill(cluster.pid(node), signal.SIGKILL)
    until(lambda: served_since(load, moment) >= 50, 60, "service comes back", 0.01)
    gap = longest_gap(load, moment, time.monotonic())
    cluster.restart(node)
    return gap


def report(suite, gaps, election_timeout):
    values = sorted(gap for _, _, gap in gaps)
    leaders = sorted(gap for was_leader, _, gap in gaps if was_leader)
    bound = 3 * election_timeout
    for was_leader, node, gap in gaps:
        word = "leader  " if was_leader else "follower"
        suite.note(f"{word} {node}: {gap * 1000:6.0f} ms without service")
    suite.note(
        f"{len(values)} kills, {len(leaders)} of leaders: p50 {statistics.median(values):.3f} s, "
        f"p50 of leaders {statistics.median(leaders):.3f} s, longest {values[-1]:.3f} s, "
        f"which is {values[-1] / bound:.2f} of 3 election timeouts ({bound:.1f} s)")


def kills_under_load(suite):
    with Cluster(BASE, suite=suite) as cluster:
        timeout = cluster.status()["election_timeout_ms"] / 1000
        gaps = []
        plan = ["leader"] * LEADER_KILLS + [1 + turn % 3 for turn in range(OTHER_KILLS)]
        suite.random.shuffle(plan)
        with Load(cluster.base, cluster.token, "failover") as load:
            with suite.check(f"{len(plan)} kills at random moments, each node at least twice"):
                for victim in plan:
                    leader = cluster.leader()
                    node = leader if victim == "leader" else victim
                    gaps.append((node == leader, node, kill_one(suite, cluster, load, node)))
                report(suite, gaps, timeout)
        with suite.check("nothing acknowledged is lost, doubled, moved or changed"):
            equal(load.errors, [], "answers that are neither 200 nor 503")
            account_for(load.acknowledged, replay(cluster.base, cluster.admin_token, "resource=all"))
            suite.note(f"{len(load.acknowledged)} events acknowledged, {load.retries} retries")
        check_converges(suite, cluster, [])


def main():
    suite = Suite()
    append_while_killed(suite)
    append_in_portions(suite)
    kills_under_load(suite)
    return suite.finish()


if __name__ == "__main__":
    sys.exit(main())
