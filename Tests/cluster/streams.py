#!/usr/bin/env python3
"""Followed streams: as lines, Server-Sent Events and CloudEvents, across gateways and leaders."""

import contextlib
import json
import os
import re
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor

from support.harness import BINARY, Cluster, Daybook, Suite, until
from support.ports import allocate
from support.wire import Closed, Connection, ask, bearer, equal, event, holds, json_lines, request_bytes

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
            if "data" in lines:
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


def reconnect(suite, cluster):
    with suite.check("a stream without a first event has an id, from which nothing is lost"):
        with Stream(PORT, cluster.token, "newest=0&follow=true&host_name=late", SSE) as stream:
            name, last = stream.part("\n\n").split(": ")
        append(cluster, "e-0", host_name="late")
        with Stream(OTHER, cluster.token, "newest=0&follow=true", SSE, ("Last-Event-ID", last)) as stream:
            equal((name, stream.sent(1)[0][1]["unique_id"]), ("id", "e-0"), "the field and the event")
    with suite.check("an EventSource gets 204 after a finished replay, also after an empty one"):
        for query in ("until=3", "until=3&follow=true", "host_name=late", "host_name=nowhere"):
            headers = [*bearer(cluster.token), SSE]
            first = ask(PORT, "GET", f"/v1/events?{query}", headers=headers)
            equal(first.status, 200, f"the first status of {query}")
            # A slow search begins with 200, and ends with an id from which nothing is left to search.
            response, statuses = first, []
            while response.status == 200 and len(statuses) < 2:
                last = re.findall(r"^id: (\d+)$", response.body.decode(), re.MULTILINE)[-1]
                response = ask(PORT, "GET", f"/v1/events?{query}", headers=[*headers, ("Last-Event-ID", last)])
                holds(b"data:" not in response.body, response.body)
                statuses.append(response.status)
            equal(statuses[-1], 204, f"the last status of {query}")


def outage(suite, cluster):
    with suite.check("without a majority an EventSource is told to retry, unless it would miss events"):
        for node in (1, 2):
            cluster.kill(node)
        # All at once, because each waits for the request deadline.
        requests = [
            ("follow=true", [SSE], 200), ("newest=0", [SSE, ("Last-Event-ID", "3")], 200),
            ("follow=true&newest=0", [SSE], 503), ("", [SSE], 503), ("follow=true", [], 503),
        ]
        until(lambda: ask(PORT, "GET", "/health/ready").status == 503, 60, "the gateway is not ready")
        with ThreadPoolExecutor(len(requests)) as pool:
            streams = list(pool.map(lambda asked: Stream(PORT, cluster.token, asked[0], *asked[1]), requests))
        for stream, (query, _, status) in zip(streams, requests, strict=True):
            with stream:
                equal(stream.status, status, f"the status of {query}")
                if status == 200:
                    equal([stream.part(), stream.part()], [": not-ready", "retry: 1000"], "the body")
                    with contextlib.suppress(Closed):
                        raise AssertionError(f"the stream is not broken off: {stream.connection.chunk()!r}")
        for node in (1, 2):
            cluster.restart(node)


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
        start = int(events.part("\n\n").removeprefix("id: "))
        # The record of an export is an event that these streams pass by.
        ask(PORT, "GET", "/v1/export?until=0", headers=bearer(cluster.token))
        equal(lines.part(), "", "the sign of life")
        until(lambda: events.part("\n\n") == f"id: {start + 1}", 60, "the new position comes")
        equal(events.part("\n\n"), ":", "the comment")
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
            reconnect(suite, cluster)
            outage(suite, cluster)
    return suite.finish()


if __name__ == "__main__":
    sys.exit(main())
