"""Followed streams: as lines, Server-Sent Events and CloudEvents, across gateways and leaders."""

import contextlib
import json
import re
from concurrent.futures import ThreadPoolExecutor

import pytest
from support.cluster import GATEWAY
from support.harness import until
from support.wire import Closed, Connection, ask, bearer, event, request_bytes

SSE = ("Accept", "text/event-stream")


class Stream:
    """A reader of `GET /v1/events`."""

    def __init__(self, cluster, query, *headers, to=GATEWAY):
        self.connection = Connection(cluster.gateway_port(to))
        fields = [*bearer(cluster.token), *headers]
        self.connection.send(request_bytes("GET", f"/v1/events?{query}", headers=fields))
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
    cluster.append([event(name, **more) for name in names], token=cluster.token)


def get(cluster, query, *headers):
    return cluster.ask("GET", f"/v1/events?{query}", token=cluster.token, headers=headers)


class TestStreams:
    @pytest.fixture(scope="class", autouse=True)
    @classmethod
    def prepared(cls, cluster):
        # Its streams have to outlast an election, however long that takes.
        cluster.restart("b", "--request-deadline-ms", "60000")
        append(cluster, *(f"a-{number}" for number in range(40)))
        append(cluster, *(f"b-{number}" for number in range(8)), host_name="fms-02")
        append(cluster, "a-40", "a-41")

    def test_a_stream_begins_with_the_newest_that_match_and_goes_on(self, cluster):
        with Stream(cluster, "newest=3&host_name=fms-02&follow=true") as stream:
            assert stream.ids(3) == ["b-5", "b-6", "b-7"]
            append(cluster, "a-42")
            append(cluster, "b-8", host_name="fms-02")
            assert stream.ids(1) == ["b-8"]
        with Stream(cluster, "newest=0&follow=true") as stream:
            append(cluster, "a-43")
            assert stream.ids(1) == ["a-43"]
        assert len(get(cluster, "newest=1000&host_name=fms-02").body.splitlines()) == 9

    def test_replay_newest_prints_the_last_ones(self, cluster):
        done = cluster.run("replay", "--newest", "2", "--filter", "host_name:fms-02", token=cluster.token)
        assert [row["unique_id"] for row in done.rows] == ["b-7", "b-8"]

    def test_server_sent_events_go_on_after_the_last_id_at_another_gateway_and_leader(self, cluster):
        with Stream(cluster, "newest=2&follow=true", SSE) as stream:
            assert (stream.status, stream.fields["content-type"]) == (200, "text/event-stream")
            found = stream.sent(2)
            append(cluster, "c-0", "c-1")
            found += stream.sent(1)
        assert [row["unique_id"] for _, row in found] == ["b-8", "a-43", "c-0"]
        leader = cluster.leader()
        cluster.kill(leader)
        with Stream(cluster, "newest=2&follow=true", SSE, ("Last-Event-ID", found[-1][0]), to="b") as stream:
            until(lambda: cluster.leader() != leader, 60, "another node leads")
            append(cluster, "c-2")
            found = stream.sent(2)
        assert [row["unique_id"] for _, row in found] == ["c-1", "c-2"]
        cluster.restart(leader)

    def test_each_row_comes_within_a_cloud_event(self, cluster):
        (line,) = get(cluster, "newest=1&format=cloudevents").body.splitlines()
        wrapped = json.loads(line)
        expected = {
            "specversion": "1.0",
            "type": "dev.daybook.event.recorded.v1",
            "subject": "c-2",
            "id": str(wrapped["data"]["sequence"]),
            "time": wrapped["data"]["recorded_at"],
        }
        assert {name: wrapped[name] for name in expected} == expected
        with Stream(cluster, "newest=1&format=cloudevents", SSE) as stream:
            assert stream.sent(1) == [(wrapped["id"], wrapped)]

    def test_wrong_parameters_are_refused_by_name(self, cluster):
        for query, headers, name in (
            ("format=xml", (), "format"),
            ("newest=-1", (), "newest"),
            ("keep_alive=1", (), "keep_alive"),
            ("", (SSE, ("Last-Event-ID", "x")), "Last-Event-ID"),
        ):
            answer = get(cluster, query, *headers)
            assert answer.status in (400, 422), name
            assert name in answer.body.decode()

    def test_a_stream_without_a_first_event_has_an_id_from_which_nothing_is_lost(self, cluster):
        with Stream(cluster, "newest=0&follow=true&host_name=late", SSE) as stream:
            name, last = stream.part("\n\n").split(": ")
        append(cluster, "e-0", host_name="late")
        with Stream(cluster, "newest=0&follow=true", SSE, ("Last-Event-ID", last), to="b") as stream:
            assert (name, stream.sent(1)[0][1]["unique_id"]) == ("id", "e-0")

    def test_an_event_source_gets_204_after_a_finished_replay_also_after_an_empty_one(self, cluster):
        for query in ("until=3", "until=3&follow=true", "host_name=late", "host_name=nowhere"):
            response, statuses = get(cluster, query, SSE), []
            assert response.status == 200, query
            # A slow search begins with 200, and ends with an id from which nothing is left to search.
            while response.status == 200 and len(statuses) < 2:
                last = re.findall(r"^id: (\d+)$", response.body.decode(), re.MULTILINE)[-1]
                response = get(cluster, query, SSE, ("Last-Event-ID", last))
                assert b"data:" not in response.body
                statuses.append(response.status)
            assert statuses[-1] == 204, query

    def test_without_a_majority_an_event_source_is_told_to_retry_unless_it_would_miss_events(self, cluster):
        for node in (1, 2):
            cluster.kill(node)
        # All at once, because each waits for the request deadline.
        requests = [
            ("follow=true", [SSE], 200),
            ("newest=0", [SSE, ("Last-Event-ID", "3")], 200),
            ("follow=true&newest=0", [SSE], 503),
            ("", [SSE], 503),
            ("follow=true", [], 503),
        ]
        until(lambda: ask(cluster.port, "GET", "/health/ready").status == 503, 60, "the gateway is not ready")
        with ThreadPoolExecutor(len(requests)) as pool, contextlib.ExitStack() as stack:
            opened = pool.map(lambda asked: Stream(cluster, asked[0], *asked[1]), requests)
            streams = [stack.enter_context(stream) for stream in opened]
            for stream, (query, headers, status) in zip(streams, requests, strict=True):
                assert stream.status == status, (query, headers)
                if status == 200:
                    assert [stream.part(), stream.part()] == [": not-ready", "retry: 1000"]
                    with pytest.raises(Closed):
                        stream.connection.chunk()
        for node in (1, 2):
            cluster.restart(node)


def test_a_silent_stream_gives_a_sign_of_life_every_15_seconds_if_asked_to(cluster):
    append(cluster, "a-0")
    with (
        Stream(cluster, "newest=0&follow=true&keep_alive=true") as lines,
        Stream(cluster, "newest=0&follow=true", SSE) as events,
        Stream(cluster, "newest=0&follow=true") as plain,
    ):
        start = int(events.part("\n\n").removeprefix("id: "))
        # The record of an export is an event that these streams pass by.
        cluster.ask("GET", "/v1/export?until=0", token=cluster.token)
        assert lines.part() == ""
        until(lambda: events.part("\n\n") == f"id: {start + 1}", 60, "the new position comes")
        assert events.part("\n\n") == ":"
        append(cluster, "d-0")
        assert plain.ids(1) == ["d-0"]
