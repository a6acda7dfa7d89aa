"""`q` and `--query` in searches, counts, replays, followed streams and exports, against a list."""

import contextlib
import csv
import http.server
import io
import json
import tarfile
from concurrent.futures import ThreadPoolExecutor
from datetime import UTC, datetime, timedelta
from urllib.parse import parse_qs, urlencode, urlsplit

import pytest
from support.files import holds_text
from support.harness import until
from support.program import daybook
from support.tar_exports import both_verdicts, lines
from support.wire import Connection, bearer, event, request_bytes

API = "/api/v1/audit_events_fmp"
NOW = datetime.now(UTC).replace(microsecond=0)
# Each query, and the same condition on an event as it was posted.
QUERIES = {
    "order 48007": lambda row: row["notes"][0]["order"] == 48007,
    "host:(FM0 OR fm2) -script:Import*": lambda row: (
        row["host_name"] != "fm1" and row["script_name"] == "Mail"
    ),
    '"record is locked" OR notes.order:<48003': lambda row: (
        is_locked(row) or row["notes"][0]["order"] < 48003
    ),
    "outcome:failed duration:>10m": lambda row: is_locked(row) and minutes(row) > 10,
    "started:>-90m": lambda row: row["start_time"] > text(NOW - timedelta(minutes=90)),
    "nothing has this": lambda _: False,
}


def text(time):
    return time.strftime("%Y-%m-%dT%H:%M:%SZ")


def is_locked(row):
    return len(row["notes"]) > 1


def minutes(row):
    stop = datetime.fromisoformat(row.get("stop_time", row["start_time"]))
    return (stop - datetime.fromisoformat(row["start_time"])).total_seconds() / 60


def revisions(number):
    """A run that began `number` hours ago: its start, and for most runs its end."""
    began = NOW - timedelta(hours=number)
    start = event(
        f"run-{number}",
        application="planoorder" if number % 4 == 3 else "planox2",
        script_name=f"Import {number}" if number % 2 else "Mail",
        host_name=f"fm{number % 3}",
        start_time=text(began),
        notes=[{"order": 48000 + number}],
    )
    notes = start["notes"] + (
        [{"outcome": "failed", "message": "Record is locked"}] if number % 5 == 0 else []
    )
    end = start | {"stop_time": text(began + timedelta(minutes=number)), "notes": notes}
    return [start] if number % 7 == 6 else [start, end]


def keys(rows):
    return [(row["unique_id"], bool(row.get("stop_time"))) for row in rows]


class Reader:
    """Requests with one token, by default the administrator's."""

    def __init__(self, server, token=None):
        self.server, self.token = server, token

    def post(self, action, body):
        return self.server.ask("POST", f"{API}/{action}", body, self.token)

    def data(self, action, body):
        return self.server.call("POST", f"{API}/{action}", body, token=self.token)["data"]

    def get(self, path, parameters, *headers, status=200):
        target = f"{path}?{urlencode(parameters)}&strict=true"
        response = self.server.ask("GET", target, token=self.token, headers=[("Prefer", "wait=90"), *headers])
        assert response.status == status, f"{target}: {response.body[:300]!r}"
        return response

    def pages(self, body):
        page = self.data("index", body)
        rows = page["results"]
        while "next" in page:
            page = self.data("index", body | {"page.after": page["next"]})
            rows += page["results"]
        return rows


class TestQueries:
    @pytest.fixture(scope="class")
    @classmethod
    def server(cls, start_cluster, scratch):
        flags = ("--checkpoint-every-s", "1", "--access-log", scratch / "access.log")
        server = start_cluster(serve=True, flags=flags)
        yield server
        server.assert_healthy()

    @pytest.fixture(scope="class", autouse=True)
    @classmethod
    def posted(cls, server):
        """Some in a sealed segment, and some in the open one."""
        posted = [row for number in range(30) for row in revisions(number)]
        server.append(posted[:30])
        server.call("POST", "/v1/cluster/seal")
        server.append(posted[30:])
        return posted

    @pytest.fixture
    def reader(self, server):
        return Reader(server)

    def test_every_route_finds_what_a_list_has(self, reader, posted):
        newest = list({row["unique_id"]: row for row in posted}.values())
        for query, matches in QUERIES.items():
            asked = {"q": query, "query_time": text(NOW)}
            every, last = (keys([row for row in rows if matches(row)]) for rows in (posted, newest))
            assert bool(last) != query.startswith("nothing"), query
            assert keys(reader.pages(asked | {"page.size": 4, "sort.order": "asc"})) == last, query
            by_start = reader.pages(asked | {"page.size": 4, "sort.by": "start_time", "sort.order": "desc"})
            assert keys(by_start) == last, query
            assert reader.data("counts", asked)["count"] == len(last), query
            assert keys(reader.get("/v1/events", asked).lines) == every, query
            assert keys(reader.get("/v1/events", asked | {"newest": 2}).lines) == every[-2:], query
            history = keys([row for row in posted if row["unique_id"] in dict(last)])
            for which, expected in (("all", every), ("newest", last), ("history", history)):
                *rows, end = reader.get("/v1/export", asked | {"format": "ndjson", "revisions": which}).lines
                assert keys(rows) == expected, f"{query}, {which}"
                assert end["export"]["query"] == query
        both = {"q": "host:fm0 OR host:fm1", "search.term": "import", "filters": ["running"]}
        expected = keys([row for row in newest if row["unique_id"] in ("run-13", "run-27")])
        assert keys(reader.pages(both | {"sort.order": "asc"})) == expected

    def test_a_query_finds_only_events_within_the_reach_of_the_reader(self, server, posted):
        request = {"application": "planoorder", "name": "own", "reach": "own"}
        request |= {"permissions": ["audit_events_fmp/*", "events/*"]}
        own = Reader(server, server.call("POST", "/api/v1/tokens/create", request)["data"]["token"])
        wide = {"q": "application:plano* OR NOT application:planox2"}
        expected = keys([row for row in posted if row["application"] == "planoorder"])
        assert keys(own.get("/v1/events", wide).lines) == expected
        assert keys(own.get("/v1/export", wide | {"format": "json"}).json["events"]) == expected
        assert {row["unique_id"] for row in own.pages(wide)} == set(dict(expected))
        assert own.data("counts", wide)["count"] == len(dict(expected))

    def test_commands_take_a_query(self, server, posted):
        query = "outcome:failed duration:>10m"
        expected = keys([row for row in posted if QUERIES[query](row)])
        assert keys(server.run("search", "--query", query, "--order", "asc", "--json").rows) == expected
        assert server.run("search", "--query", query, "--count").rows == [len(expected)]
        assert keys(server.run("replay", "--query", query).rows) == expected
        exported = server.run("export", "--query", query).stdout.lstrip("\ufeff")
        *table, end = csv.DictReader(io.StringIO(exported))
        assert keys(table) == expected
        assert end["sequence"].endswith(f'by the query "{query}"')

    def test_an_error_has_its_position_and_a_suggestion(self, server, reader):
        asked = {"q": "order hots:fm1"}
        responses = [reader.post("index", asked), reader.post("counts", asked)]
        responses += [reader.get(path, asked, status=400) for path in ("/v1/events", "/v1/export")]
        for response in responses:
            (error,) = response.json["errors"]
            found = (response.status, error["attr"], error["position"], error["suggestion"])
            assert found == (400, "q", 7, "host:fm1")
        for command in ("search", "report", "replay", "export"):
            said = server.run(command, "--query", asked["q"], code=1).stderr
            assert "character 7" in said, command
            assert "host:fm1" in said, command

    def test_cursors_and_ids_of_events_keep_the_moment_of_a_relative_time(self, reader):
        """The first page counts from 20 hours ago; from now, the next ones would find nothing."""
        then = text(NOW - timedelta(hours=20))
        query = "started:>-210m started:<-30m outcome:ok"
        expected = ["run-21", "run-22", "run-23"]
        for by, order in (("sequence", "asc"), ("start_time", "desc")):
            body = {"q": query, "page.size": 1, "sort.by": by, "sort.order": order}
            first = reader.data("index", body | {"query_time": then})
            rest = reader.pages(body | {"page.after": first["next"]})
            assert [row["unique_id"] for row in first["results"] + rest] == expected, by
            for other in ({"q": query + " fm"}, {"q": ""}, {"query_time": text(NOW)}):
                refused = reader.post("index", body | {"page.after": first["next"]} | other)
                assert [error["attr"] for error in refused.json["errors"]] == ["page.after"], other
        accept = ("Accept", "text/event-stream")
        stream = reader.get("/v1/events", {"q": query, "query_time": then}, accept).body.decode()
        first_id = stream.splitlines()[0].removeprefix("id: ")
        resumed = reader.get("/v1/events", {"q": query}, accept, ("Last-Event-ID", first_id)).body.decode()
        assert resumed == stream.split("\n\n", 1)[1]

    def test_followed_streams_with_different_queries_get_their_own_events(self, server):
        queries = {"notes.tail:alpha": ["a", "c"], "notes.tail:beta": ["b", "c"], "-notes.tail:alpha": ["b"]}
        with contextlib.ExitStack() as stack:
            streams = {query: stack.enter_context(Connection(server.port)) for query in queries}
            for query, stream in streams.items():
                target = "/v1/events?follow=true&newest=0&" + urlencode({"q": f"{query} OR id:end"})
                stream.send(request_bytes("GET", target, headers=bearer(server.admin_token)))
                assert stream.head()[0] == 200
            for name, tail in (("a", "alpha"), ("b", "beta"), ("c", ["alpha", "beta"]), ("end", None)):
                server.append([event(name, application="planox2", notes=[{"tail": tail}])])
            for query, stream in streams.items():
                found = []
                while "end" not in found:
                    found += [json.loads(line)["unique_id"] for line in stream.chunk().splitlines()]
                assert found == [*queries[query], "end"], query

    def test_a_tar_states_its_query_verifies_and_does_not_claim_to_be_complete(self, server, reader, scratch):
        query, path = "order 48007 recorded:>-1h recorded:<2999-01-01T00:00:00Z", scratch / "order.tar"
        end = reader.get("/v1/events", {"newest": 1}).lines[0]["sequence"] + 1
        server.run("export", "--query", query, "--until", str(end), "-o", path)
        found = lines(path, "events")
        assert [line["unique_id"] for line in found if "unique_id" in line] == ["run-7"] * 2
        assert {line.get("left_out") for line in found} == {None, "other", "administration"}
        assert {line["left_out"] for line in found if "subtree" in line} == {"other"}
        assert len(found) < sum(line.get("count", 1) for line in found) == end
        with tarfile.open(path) as archive:
            request = json.load(archive.extractfile("manifest.json"))["request"]
        assert request["q"] == query
        assert "query_time" in request
        key = server.ask("GET", "/tlog/vkey").body.decode().strip()
        for verdict in both_verdicts(path, key):
            assert f"{end - 2} left out without proof" in verdict.stdout
            assert "README.txt" not in verdict.stdout
        both_verdicts(path, key, "--strict", code=1)
        empty_time = {"format": "tar", "q": query, "until": end, "query_time": ""}
        with tarfile.open(fileobj=io.BytesIO(reader.get("/v1/export", empty_time).body)) as archive:
            assert archive.extractfile("manifest.json").read().count(b'"query_time"') == 1
        refused = reader.get("/v1/export", {"format": "tar", "complete": "true", "q": "order"}, status=400)
        assert [error["attr"] for error in refused.json["errors"]] == ["q"]

    def test_recorded_queries_are_erased_also_if_they_escape_the_text(self, server, reader, scratch):
        name = 'Erika "Rika" Quandt'
        phrase = '"' + name.replace('"', '""') + '"'
        server.append([event("personal", application="planox2", notes=[name])])
        server.call("POST", "/v1/cluster/settings", {"record_reads": True})
        assert reader.data("counts", {"q": f"notes:{phrase}"})["count"] == 1
        reader.data("index", {"q": f"host:fm1 OR {phrase.upper()}"})
        reader.get("/v1/events", {"q": f"-{phrase}"})
        reader.get("/v1/export", {"q": phrase})
        reader.data("index", {"q": "Erika Mustermann"})

        def recorded():
            rows = reader.get("/v1/events", {"resource": "administration"}).lines
            return [query for row in rows if "erika" in (query := row["details"].get("q", "")).lower()]

        assert len(recorded()) == 5
        server.run("erase", "--search", name, "--at-most", "1", "--reason", "request 12", "--wait")
        assert recorded() == ["Erika Mustermann"]
        for spelling in ("Quandt", "QUANDT"):
            assert not holds_text(server.data(), spelling)
        access_log = scratch / "access.log"
        until(lambda: "audit_events_fmp/counts" in access_log.read_text(), 60, "the access log has a count")
        logged = (server.log() + access_log.read_text()).splitlines()
        assert [line for line in logged if "erika" in line.lower()] == []
        end = reader.get("/v1/export", {"q": "host:fms-01", "format": "json"}).json["export"]
        assert end["left_out"]["erased"] >= 1, "erased events that may match are not counted"


def test_a_replay_keeps_the_moment_of_its_query_when_it_reconnects_and_needs_it_confirmed():
    """A mock gateway breaks its first response off, and does not confirm the parameters in its third."""
    moment = "2026-11-24T10:00:00.000000Z"
    asked = []

    class Gateway(http.server.BaseHTTPRequestHandler):
        protocol_version = "HTTP/1.1"

        def do_GET(self):
            asked.append(parse_qs(urlsplit(self.path).query))
            row = b'{"sequence":%d}\n' % len(asked)
            self.send_response(200)
            self.send_header("Daybook-Query-Time", moment)
            if len(asked) < 3 and "handling=strict" in self.headers.get_all("Prefer"):
                self.send_header("Preference-Applied", "handling=strict")
            self.send_header("Content-Length", str(len(row) + 1))
            self.end_headers()
            self.wfile.write(row)
            self.close_connection = True

        def log_message(self, *_):
            pass

    with http.server.HTTPServer(("127.0.0.1", 0), Gateway) as mock, ThreadPoolExecutor() as pool:
        pool.submit(mock.serve_forever)
        try:
            words = ("replay", "--query", "started:>-1h", "--to", f"http://127.0.0.1:{mock.server_port}")
            done = daybook(*words, environment={"DAYBOOK_TOKEN": "any"}, code=1)
        finally:
            mock.shutdown()
    assert [each.get("query_time") for each in asked] == [None, [moment], [moment]]
    assert done.stdout == '{"sequence":1}\n{"sequence":2}\n'
    assert "it runs an older release, or a proxy removes" in done.stderr
