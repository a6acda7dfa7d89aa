#!/usr/bin/env python3
"""`q` and `--query` in searches, counts, replays, followed streams and exports, against a list."""

from __future__ import annotations

import csv
import http.server
import io
import json
import subprocess
import sys
import tarfile
import tempfile
import threading
from collections.abc import Callable
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import Any
from urllib.parse import parse_qs, urlencode, urlsplit

from support.files import holds_text
from support.harness import BINARY, ROOT, Suite
from support.single_server import Server, serving
from support.tar_exports import lines
from support.wire import JSON_TYPE, Answer, Connection, ask, bearer, equal, event, holds, request_bytes

Row = dict[str, Any]
API = "/api/v1/audit_events_fmp"
NOW = datetime.now(UTC).replace(microsecond=0)
# Each query, and the same condition on an event as it was posted.
QUERIES: dict[str, Callable[[Row], bool]] = {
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


def text(time: datetime) -> str:
    return time.strftime("%Y-%m-%dT%H:%M:%SZ")


def is_locked(row: Row) -> bool:
    return len(row["notes"]) > 1


def minutes(row: Row) -> float:
    stop = datetime.fromisoformat(row.get("stop_time", row["start_time"]))
    return (stop - datetime.fromisoformat(row["start_time"])).total_seconds() / 60


def revisions(number: int) -> list[Row]:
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


def keys(rows: list[Row]) -> list[tuple[str, bool]]:
    return [(row["unique_id"], bool(row.get("stop_time"))) for row in rows]


class Reader:
    """Requests and commands with one token."""

    def __init__(self, server: Server, token: str, scratch: Path) -> None:
        self.port, self.token = server.port, token
        self.token_file = scratch / token[:24]
        self.token_file.write_text(token)
        self.token_file.chmod(0o600)

    def post(self, action: str, body: Row) -> Answer:
        return ask(
            self.port, "POST", f"{API}/{action}", json.dumps(body).encode(), bearer(self.token) + JSON_TYPE
        )

    def data(self, action: str, body: Row) -> Any:
        response = self.post(action, body)
        equal(response.status, 200, f"the status of {body}: {response.body!r}")
        return response.json["data"]

    def get(self, path: str, parameters: Row, *headers: tuple[str, str], status: int = 200) -> Answer:
        target = f"{path}?{urlencode(parameters)}&strict=true"
        response = ask(
            self.port, "GET", target, headers=[*bearer(self.token), ("Prefer", "wait=90"), *headers]
        )
        equal(response.status, status, f"the status of {target}: {response.body[:300]!r}")
        return response

    def pages(self, body: Row) -> list[Row]:
        page = self.data("index", body)
        rows = page["results"]
        while "next" in page:
            page = self.data("index", body | {"page.after": page["next"]})
            rows += page["results"]
        return list(rows)

    def run(self, *words: str, port: int = 0, code: int = 0) -> subprocess.CompletedProcess[str]:
        where = ["--to", f"http://127.0.0.1:{port or self.port}", "--token-file", str(self.token_file)]
        done = subprocess.run(
            [BINARY, *words, *where], capture_output=True, text=True, timeout=300, check=False
        )
        equal(done.returncode, code, f"the exit code of {words}: {done.stderr}")
        return done

    def rows(self, *words: str) -> list[Row]:
        return [json.loads(line) for line in self.run(*words).stdout.splitlines()]


def check_routes(reader: Reader, posted: list[Row]) -> None:
    newest = list({row["unique_id"]: row for row in posted}.values())
    for query, matches in QUERIES.items():
        asked = {"q": query, "query_time": text(NOW)}
        every, last = (keys([row for row in rows if matches(row)]) for rows in (posted, newest))
        holds(bool(last) != query.startswith("nothing"), f"the list has matches of {query}")
        equal(keys(reader.pages(asked | {"page.size": 4, "sort.order": "asc"})), last, f"the search {query}")
        by_start = reader.pages(asked | {"page.size": 4, "sort.by": "start_time", "sort.order": "desc"})
        equal(keys(by_start), last, f"the search {query} by start_time")
        equal(reader.data("counts", asked)["count"], len(last), f"the count of {query}")
        equal(keys(reader.get("/v1/events", asked).lines), every, f"the replay of {query}")
        equal(keys(reader.get("/v1/events", asked | {"newest": 2}).lines), every[-2:], f"the last of {query}")
        history = keys([row for row in posted if row["unique_id"] in dict(last)])
        for which, expected in (("all", every), ("newest", last), ("history", history)):
            *rows, end = reader.get("/v1/export", asked | {"format": "ndjson", "revisions": which}).lines
            equal(keys(rows), expected, f"the export of {query}, {which}")
            equal(end["export"]["query"], query, "the query in the last line")
    both = {"q": "host:fm0 OR host:fm1", "search.term": "import", "filters": ["running"]}
    expected = keys([row for row in newest if row["unique_id"] in ("run-13", "run-27")])
    equal(keys(reader.pages(both | {"sort.order": "asc"})), expected, "q with a term and a filter")


def check_commands(reader: Reader, posted: list[Row]) -> None:
    query = "outcome:failed duration:>10m"
    expected = keys([row for row in posted if QUERIES[query](row)])
    equal(keys(reader.rows("search", "--query", query, "--order", "asc", "--json")), expected, "search")
    equal(reader.rows("search", "--query", query, "--count"), [len(expected)], "search --count")
    equal(keys(reader.rows("replay", "--query", query)), expected, "replay")
    *table, end = csv.DictReader(io.StringIO(reader.run("export", "--query", query).stdout.lstrip("\ufeff")))
    equal(keys(table), expected, "export")
    holds(end["sequence"].endswith(f'by the query "{query}"'), end["sequence"])


def check_errors(reader: Reader) -> None:
    asked = {"q": "order hots:fm1"}
    responses = [reader.post("index", asked), reader.post("counts", asked)]
    responses += [reader.get(path, asked, status=400) for path in ("/v1/events", "/v1/export")]
    for response in responses:
        (error,) = response.json["errors"]
        found = (response.status, error["attr"], error["position"], error["suggestion"])
        equal(found, (400, "q", 7, "host:fm1"), "the error")
    for command in ("search", "report", "replay", "export"):
        said = reader.run(command, "--query", asked["q"], code=1).stderr
        holds("character 7" in said and "host:fm1" in said, said)


def check_relative_times(reader: Reader) -> None:
    """The first page counts from 20 hours ago; from now, the next ones would find nothing."""
    then = text(NOW - timedelta(hours=20))
    query = "started:>-210m started:<-30m outcome:ok"
    expected = ["run-21", "run-22", "run-23"]
    for by, order in (("sequence", "asc"), ("start_time", "desc")):
        body = {"q": query, "page.size": 1, "sort.by": by, "sort.order": order}
        first = reader.data("index", body | {"query_time": then})
        rest = reader.pages(body | {"page.after": first["next"]})
        equal([row["unique_id"] for row in first["results"] + rest], expected, f"the pages by {by}")
        for other in ({"q": query + " fm"}, {"q": ""}, {"query_time": text(NOW)}):
            refused = reader.post("index", body | {"page.after": first["next"]} | other)
            equal(
                [error["attr"] for error in refused.json["errors"]], ["page.after"], f"the errors of {other}"
            )
    accept = ("Accept", "text/event-stream")
    stream = reader.get("/v1/events", {"q": query, "query_time": then}, accept).body.decode()
    first_id = stream.splitlines()[0].removeprefix("id: ")
    resumed = reader.get("/v1/events", {"q": query}, accept, ("Last-Event-ID", first_id)).body.decode()
    equal(resumed, stream.split("\n\n", 1)[1], "the stream after its first event")


def check_reconnect(reader: Reader) -> None:
    """A mock gateway breaks its first response off, and does not confirm the query in its third."""
    moment = "2026-11-24T10:00:00.000000Z"
    asked: list[dict[str, list[str]]] = []

    class Gateway(http.server.BaseHTTPRequestHandler):
        protocol_version = "HTTP/1.1"

        def do_GET(self) -> None:
            asked.append(parse_qs(urlsplit(self.path).query))
            row = b'{"sequence":%d}\n' % len(asked)
            self.send_response(200)
            if len(asked) < 3:
                self.send_header("Daybook-Query-Time", moment)
            self.send_header("Content-Length", str(len(row) + 1))
            self.end_headers()
            self.wfile.write(row)
            self.close_connection = True

        def log_message(self, *_: Any) -> None:
            pass

    with http.server.HTTPServer(("127.0.0.1", 0), Gateway) as mock:
        threading.Thread(target=mock.serve_forever, daemon=True).start()
        try:
            done = reader.run("replay", "--query", "started:>-1h", port=mock.server_port, code=1)
        finally:
            mock.shutdown()
    equal([each.get("query_time") for each in asked], [None, [moment], [moment]], "the moments")
    equal(done.stdout, '{"sequence":1}\n{"sequence":2}\n', "the rows")
    holds("the gateway runs an older release" in done.stderr, done.stderr)


def check_streams(server: Server) -> None:
    queries = {"notes.tail:alpha": ["a", "c"], "notes.tail:beta": ["b", "c"], "-notes.tail:alpha": ["b"]}
    streams = {}
    for query in queries:
        target = "/v1/events?follow=true&newest=0&" + urlencode({"q": f"{query} OR id:end"})
        streams[query] = Connection(server.port)
        streams[query].send(request_bytes("GET", target, headers=bearer(server.token)))
        equal(streams[query].head()[0], 200, "the status")
    for name, tail in (("a", "alpha"), ("b", "beta"), ("c", ["alpha", "beta"]), ("end", None)):
        server.append([event(name, application="planox2", notes=[{"tail": tail}])])
    for query, stream in streams.items():
        with stream:
            found: list[str] = []
            while "end" not in found:
                found += [json.loads(line)["unique_id"] for line in stream.chunk().splitlines()]
        equal(found, [*queries[query], "end"], f"the stream of {query}")


def check_archives(server: Server, reader: Reader, scratch: Path) -> None:
    query, path = "order 48007 recorded:>-1h recorded:<2999-01-01", scratch / "order.tar"
    until = str(reader.get("/v1/events", {"newest": 1}).lines[0]["sequence"] + 1)
    reader.run("export", "--query", query, "--until", until, "-o", str(path))
    found = lines(path, "events")
    equal([line["unique_id"] for line in found if "unique_id" in line], ["run-7"] * 2, "the events")
    equal({line.get("left_out") for line in found}, {None, "other", "administration"}, "the reasons")
    with tarfile.open(path) as archive:
        request = json.load(archive.extractfile("manifest.json") or io.BytesIO())["request"]
    holds(request["q"] == query and "query_time" in request, request)
    key = server.ask("GET", "/tlog/vkey").body.decode().strip()
    python = [sys.executable, f"{ROOT}/tools/verify_export.py", str(path), key]
    for command in ([BINARY, "verify", str(path), "--key", key], python):
        done = subprocess.run(command, capture_output=True, text=True, check=False)
        holds(done.returncode == 0 and "left out without proof" in done.stdout, done.stdout + done.stderr)
        holds(subprocess.run([*command, "--strict"], capture_output=True, check=False).returncode, "--strict")
    refused = reader.get("/v1/export", {"format": "tar", "complete": "true", "q": "order"}, status=400)
    equal([error["attr"] for error in refused.json["errors"]], ["q"], "the errors of a complete export")


def check_erasure(server: Server, reader: Reader, scratch: Path) -> None:
    name = 'Erika "Rika" Quandt'
    phrase = '"' + name.replace('"', '""') + '"'
    server.append([event("personal", application="planox2", notes=[name])])
    server.call("POST", "/v1/cluster/settings", {"record_reads": True})
    equal(reader.data("counts", {"q": f"notes:{phrase}"})["count"], 1, "the count")
    reader.data("index", {"q": f"host:fm1 OR {phrase.upper()}"})
    reader.get("/v1/events", {"q": f"-{phrase}"})
    reader.get("/v1/export", {"q": phrase})
    reader.data("index", {"q": "Erika Mustermann"})

    def recorded() -> list[str]:
        rows = reader.get("/v1/events", {"resource": "administration"}).lines
        return [query for row in rows if "erika" in (query := row["details"].get("q", "")).lower()]

    equal(len(recorded()), 5, "the recorded queries")
    reader.run("erase", "--search", name, "--at-most", "1", "--reason", "request 12", "--wait")
    equal(recorded(), ["Erika Mustermann"], "the recorded queries after the erasure")
    for spelling in ("Quandt", "QUANDT"):
        holds(not holds_text(server.arguments[1], spelling), f"no file of the store has {spelling}")
    logs = server.process.said() + (scratch / "access.log").read_text()
    holds("audit_events_fmp/counts" in logs and "erika" not in logs.lower(), "no log has a query")
    end = reader.get("/v1/export", {"q": "host:fms-01", "format": "json"}).json["export"]
    holds(end["left_out"]["erased"] >= 1, f"an export counts erased events that may match: {end}")


def main() -> int:
    suite = Suite()
    posted = [row for number in range(30) for row in revisions(number)]
    with tempfile.TemporaryDirectory() as directory:
        scratch = Path(directory)
        with serving("--checkpoint-every-s", "1", "--access-log", str(scratch / "access.log")) as server:
            server.append(posted[:30])
            server.call("POST", "/v1/cluster/seal")
            server.append(posted[30:])
            everyone = Reader(server, server.token, scratch)
            with suite.check("every route finds what a list has"):
                check_routes(everyone, posted)
            with suite.check("a query finds only events within the reader's reach"):
                request = {"application": "planoorder", "name": "own", "reach": "own"}
                request |= {"permissions": ["audit_events_fmp/*", "events/*"]}
                own = Reader(
                    server, server.call("POST", "/api/v1/tokens/create", request)["data"]["token"], scratch
                )
                wide = {"q": "application:planox2 OR NOT application:planox2"}
                expected = keys([row for row in posted if row["application"] == "planoorder"])
                equal(keys(own.get("/v1/events", wide).lines), expected, "the replay")
                equal(
                    keys(own.get("/v1/export", wide | {"format": "json"}).json["events"]),
                    expected,
                    "the export",
                )
                equal({row["unique_id"] for row in own.pages(wide)}, set(dict(expected)), "the search")
                equal(own.data("counts", wide)["count"], len(dict(expected)), "the count")
            with suite.check("commands take --query"):
                check_commands(everyone, posted)
            with suite.check("an error has its position and a suggestion"):
                check_errors(everyone)
            with suite.check("cursors and ids of events keep the moment of a relative time"):
                check_relative_times(everyone)
            with suite.check("a replay keeps that moment when it reconnects, and needs the query confirmed"):
                check_reconnect(everyone)
            with suite.check("followed streams with different queries get their own events"):
                check_streams(server)
            with suite.check("a tar states its query, verifies, and does not claim to be complete"):
                check_archives(server, everyone, scratch)
            with suite.check("recorded queries are erased, also if they escape the text"):
                check_erasure(server, everyone, scratch)
    return int(suite.finish())


if __name__ == "__main__":
    sys.exit(main())
