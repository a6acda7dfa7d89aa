#!/usr/bin/env python3
"""Two of three nodes down: refused in time, stale reads marked, and service back by itself.

Then a leader that is stopped rather than dead, and goes on later.
"""

import http.client
import json
import os
import signal
import sys
import time

from support.harness import Cluster, Suite, until
from support.load import Load, account_for
from support.ports import allocate
from support.wire import CREATE, ask, bearer, equal, event, holds, json_lines, post, replay

BASE = allocate(10)
READ = "/api/v1/audit_events_fmp/read"


def refused(answer):
    """Checks an answer of the compatible surface that says `not-ready`; returns its outcome."""
    equal(answer.status, 503, f"the status of {answer.body!r}")
    equal(answer.json["status"], "not-ready", "the word")
    holds(int(answer.header("retry-after")) >= 1, "Retry-After is a number of seconds")
    return answer.json["data"]["outcome"]


def kill_two(cluster):
    """Kills the leader and one more; returns who is left and who is down."""
    leader = cluster.leader()
    other = next(node for node in (1, 2, 3) if node != leader)
    os.kill(cluster.pid(other), signal.SIGKILL)
    os.kill(cluster.pid(leader), signal.SIGKILL)
    return next(node for node in (1, 2, 3) if node not in (leader, other)), [leader, other]


def check_refusals(suite, cluster):
    base, token = cluster.base, cluster.token
    with suite.check("ready is 503 and says why, live is 200"):
        until(lambda: ask(base, "GET", "/health/ready").status == 503, 60, "ready is 503")
        ready = ask(base, "GET", "/health/ready?verbose")
        holds(b"leads" in ready.body, f"the reason is named: {ready.body!r}")
        holds(ready.header("retry-after"), "Retry-After")
        equal(ask(base, "GET", "/health/live").status, 200, "live")
    with suite.check("a create is not-ready with its outcome"):
        outcome = refused(post(base, CREATE, event("minority-1", token=token)))
        equal(outcome, "none", "nobody took it, so nothing was appended")
    with suite.check("a read is not-ready"):
        refused(post(base, READ, {"token": token, "unique_id": "kept"}))
    for target in ("/v1/events", "/v1/events/kept"):
        with suite.check(f"GET {target} is 503"):
            answer = ask(base, "GET", target, headers=bearer(token))
            equal(answer.status, 503, "the status")
            equal(answer.header("content-type"), "application/problem+json", "the content type")
            holds(answer.header("retry-after"), "Retry-After")
    with suite.check("a bulk append says not-ready on each line"):
        answer = ask(base, "POST", "/v1/events", b'{"unique_id":"b-1"}\n'
                     + b'{"unique_id":"b-2","script_name":"s","host_name":"h","file_name":"f",'
                     + b'"start_time":"2026-11-24"}\n',
                     bearer(token) + [("Content-Type", "application/x-ndjson")])
        holds(answer.status in (200, 503), f"the status {answer.status}")
        if answer.status == 200:
            equal([line["status"] for line in answer.lines], ["missing-param", "not-ready"],
                  "the lines")


def check_stale(suite, cluster):
    base, headers = cluster.base, bearer(cluster.token)

    def age(answer):
        equal(answer.status, 200, f"the status of {answer.body[:200]!r}")
        return float(answer.header("daybook-stale-age"))
    with suite.check("stale reads are answered, and say how old they may be"):
        first = ask(base, "GET", "/v1/events/kept?stale=true", headers=headers)
        equal(first.json["unique_id"], "kept", "the event")
        holds(age(first) > 0, "the age is above 0")
        until(lambda: age(ask(base, "GET", "/v1/events/kept?stale=true", headers=headers))
              > age(first), 60, "the age grows")
    with suite.check("a stale replay is answered, and says its age"):
        answer = ask(base, "GET", "/v1/events?stale=true", headers=headers)
        holds(age(answer) > 0, "the age is above 0")
        equal([row["unique_id"] for row in answer.lines], ["kept"], "the events")


def two_of_three(suite):
    with Cluster(BASE, suite=suite) as cluster:
        with suite.check("an event is kept while all run"):
            equal(post(cluster.base, CREATE, event("kept", token=cluster.token)).status, 200,
                  "the status")
            cluster.until_equal()
        left, down = kill_two(cluster)
        check_refusals(suite, cluster)
        check_stale(suite, cluster)
        with suite.check("status names who is down, and ends with 0"):
            roles = {node["id"]: node["role"] for node in cluster.status()["nodes"]}
            equal({node for node, role in roles.items() if role == "down"}, set(down), "down")
            holds(roles[left] in ("follower", "leader"), f"node {left} is {roles[left]}")
        with suite.check("a create is served when a node comes back by itself"):
            cluster.restart(down[0])
            # After 10 s without a leader the gateway refuses at once, until it hears one again.
            until(lambda: post(cluster.base, CREATE, event("waited", token=cluster.token)).status == 200,
                  60, "the create is served")
            cluster.until_ready()
        with suite.check("what was refused may be sent again, and is there once"):
            answer = post(cluster.base, CREATE, event("minority-1", token=cluster.token))
            equal(answer.status, 200, "the status")
            cluster.restart(down[1])
            cluster.until_equal()
            rows = [row["unique_id"] for row in replay(cluster.base, cluster.token)]
            equal(sorted(row for row in rows if row != "b-2"),
                  ["kept", "minority-1", "waited"], "the events")


def unknown_outcome(suite):
    """A leader that took the event and cannot commit it: nobody knows what becomes of it."""
    with Cluster(BASE, suite=suite) as cluster:
        leader = cluster.leader()
        others = [node for node in (1, 2, 3) if node != leader]
        stopped = [cluster.pid(node) for node in others]
        try:
            with suite.check("an event that a leader took and could not commit is unknown"):
                for pid in stopped:
                    os.kill(pid, signal.SIGSTOP)
                answer = post(cluster.base, CREATE, event("unknown", token=cluster.token))
                equal(refused(answer), "unknown", "the outcome")
        finally:
            for pid in stopped:
                os.kill(pid, signal.SIGCONT)
        with suite.check("sent again it is there once"):
            cluster.leader()
            answer = post(cluster.base, CREATE, event("unknown", token=cluster.token))
            equal(answer.status, 200, f"the status of {answer.body!r}")
            rows = replay(cluster.base, cluster.token)
            equal([row["unique_id"] for row in rows], ["unknown"], "the events")


def stop_before_start(suite):
    """One request with an event's start and, in its next window, the event's end."""
    lines = [event("long job"), *(event(f"filler {number}") for number in range(4095)),
             event("long job", stop_time="2026-11-24 12:00:00"), event("other job")]
    with Cluster(BASE, suite=suite) as cluster:
        leader = cluster.leader()
        stopped = [cluster.pid(node) for node in (1, 2, 3) if node != leader]
        for pid in stopped:
            os.kill(pid, signal.SIGSTOP)
        try:
            connection = http.client.HTTPConnection("127.0.0.1", cluster.base, timeout=60)
            connection.request("POST", "/v1/events", json_lines(lines), dict(
                [*bearer(cluster.token), ("Content-Type", "application/x-ndjson")]))
            answer = connection.getresponse()
            first = json.loads(answer.readline())
        finally:
            for pid in stopped:
                os.kill(pid, signal.SIGCONT)
        with suite.check("what belongs behind an event that is to be sent again is not recorded"):
            equal(first["status"], "not-ready", "the start")
            *_, end, other = [json.loads(line) for line in answer]
            equal(end["status"], "not-ready", "the end")
            equal(other["status"], "action-successful", "another event")


def stopped_leader(suite):
    """A leader that stops for a while, as a hung machine does, and then believes that it leads."""
    with Cluster(BASE, suite=suite) as cluster:
        with Load(cluster.base, cluster.token, "stopped") as load:
            for turn in range(3):
                leader = cluster.leader()
                pid = cluster.pid(leader)
                with suite.check(f"turn {turn + 1}: a stopped leader is replaced, and returns"):
                    load.until_more(50)
                    os.kill(pid, signal.SIGSTOP)
                    try:
                        moment = time.monotonic()
                        load.until_more(200, 60)
                        suite.note(f"{time.monotonic() - moment:.2f} s until 200 more events")
                    finally:
                        os.kill(pid, signal.SIGCONT)
                    until(lambda: cluster.view()[leader].get("role") == "follower", 60,
                          "the old leader follows")
        with suite.check("nothing acknowledged is lost, doubled, moved or changed"):
            equal(load.errors, [], "answers that are neither 200 nor 503")
            account_for(load.acknowledged, replay(cluster.base, cluster.admin_token, "resource=all"))
        with suite.check("all three end with the same commit"):
            cluster.until_equal()


def main():
    suite = Suite()
    two_of_three(suite)
    unknown_outcome(suite)
    stop_before_start(suite)
    stopped_leader(suite)
    return suite.finish()


if __name__ == "__main__":
    sys.exit(main())
