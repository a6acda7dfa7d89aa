#!/usr/bin/env python3
"""Followed streams: as lines, Server-Sent Events and CloudEvents, across gateways and leaders."""

import json
import os
import subprocess
import sys

from support.harness import BINARY, Cluster, Daybook, Suite, until
from support.ports import allocate
from support.wire import Connection, ask, bearer, equal, event, holds, json_lines, request_bytes

PORT = allocate(10)
OTHER = PORT + 9
SSE = ("Accept", "text/event-stream")


class Stream:
    """A reader of `GET /v1/events`."""

    def __init__(self, port, token, query, *headers):
        self.connection = Connection(port, timeout=60)
        self.connection.send(request_bytes(
            "GET", f"/v1/events?{query}", headers=[*bearer(token), *headers]))
        self.status, fields = self.connection.head()
        self.fields = dict(fields)
        self.text = ""

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.connection.close()

    def part(self, end="\n"):
        """What comes next, up to `end`."""
        while end not in self.text:
            self.text += self.connection.chunk().decode()
        part, self.text = self.text.split(end, 1)
        return part

    def ids(self, count):
        """The unique_ids of the next rows."""
        return [json.loads(self.part())["unique_id"] for _ in range(count)]

    def sent(self, count):
        """Ids and rows of the next Server-Sent Events, comments left out."""
        found = []
        while len(found) < count:
            lines = dict(line.split(": ", 1) for line in self.part("\n\n").splitlines() if line != ":")
            if lines:
                found.append((lines["id"], json.loads(lines["data"])))
        return found


def append(cluster, *names, **more):
    body = json_lines([event(name, **more) for name in names])
    answer = ask(PORT, "POST", "/v1/events", body,
                 [*bearer(cluster.token), ("Content-Type", "application/x-ndjson")])
    equal([json.loads(line)["code"] for line in answer.body.splitlines()], [200] * len(names), "the codes")


def begin(suite, cluster):
    append(cluster, *(f"a-{number}" for number in range(40)))
    append(cluster, *(f"b-{number}" for number in range(8)), host_name="fms-02")
    append(cluster, "a-40", "a-41")
    with suite.check("a stream begins with the newest that match, and goes on"):
        with Stream(PORT, cluster.token, "newest=3&host_name=fms-02&follow=true") as stream:
            equal(stream.ids(3), ["b-5", "b-6", "b-7"], "the first rows")
            append(cluster, "a-42")
            append(cluster, "b-8", host_name="fms-02")
            equal(stream.ids(1), ["b-8"], "the next row")
        with Stream(PORT, cluster.token, "newest=0&follow=true") as stream:
            append(cluster, "a-43")
            equal(stream.ids(1), ["a-43"], "the first row after none")
        answer = ask(PORT, "GET", "/v1/events?newest=1000&host_name=fms-02", headers=bearer(cluster.token))
        equal(len(answer.body.splitlines()), 9, "rows where there are fewer")
    with suite.check("daybook replay --newest prints the last ones"):
        done = subprocess.run(
            [BINARY, "replay", "--newest", "2", "--filter", "host_name:fms-02", "--to",
             f"http://127.0.0.1:{PORT}", "--token-file", os.path.join(cluster.directory, "token")],
            capture_output=True, text=True, timeout=60, check=True)
        rows = [json.loads(line)["unique_id"] for line in done.stdout.splitlines()]
        equal(rows, ["b-7", "b-8"], "the rows")


def resume(suite, cluster):
    with suite.check("Server-Sent Events go on behind the last id: at another gateway, after a new leader"):
        with Stream(PORT, cluster.token, "newest=2&follow=true", SSE) as stream:
            equal((stream.status, stream.fields["content-type"]), (200, "text/event-stream"), "the head")
            found = stream.sent(2)
            append(cluster, "c-0", "c-1")
            found += stream.sent(1)
        equal([row["unique_id"] for _, row in found], ["b-8", "a-43", "c-0"], "the events")
        leader = cluster.leader()
        cluster.kill(leader)
        last = ("Last-Event-ID", found[-1][0])
        with Stream(OTHER, cluster.token, "newest=2&follow=true", SSE, last) as stream:
            until(lambda: cluster.leader() != leader, 60, "another node leads")
            append(cluster, "c-2")
            found = stream.sent(2)
        equal([row["unique_id"] for _, row in found], ["c-1", "c-2"], "the events behind the last one")
        cluster.restart(leader)


def wrap(suite, cluster):
    with suite.check("each row comes within a CloudEvent"):
        answer = ask(PORT, "GET", "/v1/events?newest=1&format=cloudevents", headers=bearer(cluster.token))
        [line] = answer.body.splitlines()
        wrapped = json.loads(line)
        data = wrapped["data"]
        equal((wrapped["specversion"], wrapped["type"], wrapped["subject"], wrapped["id"], wrapped["time"]),
              ("1.0", "dev.daybook.event.recorded.v1", "c-2", str(data["sequence"]), data["recorded_at"]),
              "the attributes")
        with Stream(PORT, cluster.token, "newest=1&format=cloudevents", SSE) as stream:
            equal(stream.sent(1), [(wrapped["id"], wrapped)], "the same as a Server-Sent Event")


def wait(suite, cluster):
    with (
        suite.check("a silent stream says every 15 seconds that it is there, if that is asked for"),
        Stream(PORT, cluster.token, "newest=0&follow=true&keep_alive=true") as lines,
        Stream(PORT, cluster.token, "newest=0&follow=true", SSE) as events,
        Stream(PORT, cluster.token, "newest=0&follow=true") as plain,
    ):
        equal((lines.part(), events.part("\n\n")), ("", ":"), "the signs of life")
        append(cluster, "d-0")
        equal(plain.ids(1), ["d-0"], "the first line of who did not ask")


def refuse(suite, cluster):
    with suite.check("what no stream can be is refused with its name"):
        for query, headers, name in (
            ("format=xml", (), "format"), ("newest=-1", (), "newest"), ("keep_alive=1", (), "keep_alive"),
            ("", (SSE, ("Last-Event-ID", "x")), "Last-Event-ID"),
        ):
            answer = ask(PORT, "GET", f"/v1/events?{query}", headers=[*bearer(cluster.token), *headers])
            holds(answer.status == 422 or answer.status == 400, f"{query}: {answer.status}")
            holds(name in answer.body.decode(), f"{name} in {answer.body}")


def main():
    suite = Suite()
    with Cluster(PORT, suite=suite) as cluster:
        genesis = os.path.join(cluster.directory, "genesis")
        with Daybook("gateway", "--genesis", genesis, "--listen", f"127.0.0.1:{OTHER}"):
            begin(suite, cluster)
            resume(suite, cluster)
            wrap(suite, cluster)
            wait(suite, cluster)
            refuse(suite, cluster)
    return suite.finish()


if __name__ == "__main__":
    sys.exit(main())
