#!/usr/bin/env python3
"""Exports have the revisions that were asked for, and count those that were removed."""

from __future__ import annotations

import csv
import io
import json
import socket
import subprocess
import sys
import threading
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import Any
from urllib.parse import urlencode

from support.harness import BINARY, Suite
from support.single_server import Server, serving
from support.wire import Connection, ask, bearer, equal, event, holds, request_bytes

Row = dict[str, Any]
STOP = "2026-11-24T04:00:00Z"
NOTHING = {"compacted": 0, "erased": 0}


def post(server: Server, names: list[str], **more: object) -> None:
    server.append([event(name, application="planox2", **more) for name in names])


def run(server: Server, *arguments: str, port: int | None = None) -> subprocess.CompletedProcess[str]:
    token = Path(server.arguments[1], "admin-token")
    address = f"http://127.0.0.1:{port or server.port}"
    command = [BINARY, *arguments, "--to", address, "--token-file", str(token)]
    done = subprocess.run(command, capture_output=True, text=True, timeout=180, check=False)
    equal(done.returncode, 0, f"the exit code of {arguments}: {done.stderr}")
    return done


def compact(server: Server) -> None:
    run(server, "compact", "--policy", "latest", "--wait")


def export(server: Server, token: str = "", **parameters: object) -> tuple[list[Row], Row]:
    """The rows, and `left_out` of the last line."""
    target = f"/v1/export?format=ndjson&{urlencode(parameters)}"
    response = ask(server.port, "GET", target, headers=bearer(token or server.token), timeout=120)
    equal(response.status, 200, f"the status of {target} ({response.body[:200]!r})")
    *rows, last = (json.loads(line) for line in response.body.splitlines() if line)
    equal(last["export"]["rows"], len(rows), "the number of rows")
    return rows, last["export"]["left_out"]


def names(rows: list[Row]) -> list[str]:
    """Such as `a2` for revision 2 of `a`, and `(a2)` if it is compacted."""
    labels = [f"{row['unique_id']}{row['revision']}" if "unique_id" in row else "erased" for row in rows]
    return [f"({label})" if "compacted" in row else label for label, row in zip(labels, rows, strict=True)]


def check_selection(suite: Suite, server: Server) -> str:
    """Returns the end of a period in which a, b and c began."""
    post(server, ["a", "b", "c"])
    post(server, ["a"], stop_time=STOP)
    post(server, ["b"], notes=["Error 301"])
    post(server, ["c"], stop_time=STOP)
    period_end = str(export(server)[0][-1]["recorded_at"])
    with suite.check("history has all revisions of the events whose newest one matches"):
        for parameters, expected in (
            ({"running": "true"}, ["a1", "b1", "c1", "b2"]),
            ({"running": "true", "revisions": "newest"}, ["b2"]),
            ({"running": "true", "revisions": "history"}, ["b1", "b2"]),
            ({"search.term": "Error 301", "revisions": "history"}, ["b1", "b2"]),
            ({"unique_id": "a", "revisions": "history"}, ["a1", "a2"]),
            ({"recorded_since": period_end, "revisions": "history"}, ["c1", "c2"]),
            ({"revisions": "history"}, ["a1", "b1", "c1", "a2", "b2", "c2"]),
        ):
            rows, left_out = export(server, **parameters)
            equal((names(rows), left_out), (expected, NOTHING), f"the export of {parameters}")
    with suite.check("the newest revision is that at the end of the period"):
        rows, _ = export(server, recorded_until=period_end, revisions="newest")
        equal(names(rows), ["c1", "a2", "b2"], "the newest ones")
        rows, _ = export(server, recorded_until=period_end, revisions="history", running="true")
        equal(names(rows), ["b1", "c1", "b2"], "the histories")
    with suite.check("an event whose id is the name of an action replaces no administrative event"):
        before, _ = export(server, resource="administration")
        post(server, ["events/export"], host_name="namesake")
        rows, _ = export(server, resource="administration", revisions="newest")
        equal(rows[: len(before)], before, "the administrative events")
    with suite.check("the command warns that running alone finds finished runs too"):
        holds("--revisions history" in run(server, "export", "--filter", "running").stderr, "the note")
        equal(run(server, "export", "--filter", "running", "--revisions", "history").stderr, "", "notes")
    return period_end


def check_removed(suite: Suite, server: Server, period_end: str) -> None:
    compact(server)
    period = {"recorded_until": period_end}
    with suite.check("compacted revisions are counted, or have rows"):
        for parameters, expected, compacted in (
            (period, ["a2", "b2"], 3),
            ({**period, "include_removed": "true"}, ["(a1)", "(b1)", "(c1)", "a2", "b2"], 0),
            ({**period, "revisions": "newest"}, ["a2", "b2"], 1),
            ({**period, "revisions": "newest", "include_removed": "true"}, ["(c1)", "a2", "b2"], 0),
            ({**period, "revisions": "history", "finished": "true"}, ["(a1)", "a2"], 1),
            ({"revisions": "newest", "host_name": "fms-01"}, ["a2", "b2", "c2"], 0),
            ({"host_name": "nowhere"}, [], 3),
            ({"unique_id": "a"}, ["a2"], 1),
        ):
            rows, left_out = export(server, **parameters)
            equal((names(rows), left_out["compacted"]), (expected, compacted), f"the export of {parameters}")
    with suite.check("a table says so in its last line, or in the column removed"):
        done = run(server, "export", "--recorded-until", period_end)
        holds("INCOMPLETE" in done.stderr and "3 compacted, 0 erased" in done.stdout.splitlines()[-1], done)
        done = run(server, "export", "--recorded-until", period_end, "--include-removed")
        *rows, last = csv.DictReader(io.StringIO(done.stdout))
        equal([row["removed"] for row in rows], ["compacted"] * 3 + [""] * 2, "the column")
        holds("INCOMPLETE" not in str(last) + done.stderr, done)
    with suite.check("a replay has compacted revisions only if it asks for them"):
        equal(names(server.ask("GET", "/v1/events?unique_id=a").lines), ["a2"], "the default")
        target = "/v1/events?unique_id=a&newest=2&include_removed=true&format=cloudevents"
        types = [line["type"].split(".")[3] for line in server.ask("GET", target).lines]
        equal(types, ["compacted", "recorded"], "the types")


def check_erased(suite: Suite, server: Server) -> None:
    with suite.check("erased revisions are counted, or have rows, before and after their bytes are gone"):
        for flags in ((), ("--wait",)):
            run(server, "erase", "b", "--reason", "asked for", *flags)
            for parameters, erased_rows, counted in (
                ({}, 2, 0),
                ({"host_name": "fms-01"}, 0, 2),
                ({"revisions": "newest"}, 0, 2),
                ({"revisions": "history"}, 0, 2),
                ({"revisions": "history", "include_removed": "true"}, 2, 0),
            ):
                rows, left_out = export(server, **parameters)
                equal((names(rows).count("erased"), left_out["erased"]), (erased_rows, counted), parameters)
                holds(all(row.get("unique_id") != "b" for row in rows), rows)
    with suite.check("a table of administrative events marks removed rows if it was asked for them"):
        table = run(server, "export", "--resource", "administration", "--include-removed").stdout
        *rows, _ = csv.DictReader(io.StringIO(table))
        equal([row.get("removed") for row in rows if not row["action"]], ["erased"] * 2, "the marks")
        equal({row["removed"] for row in rows if row["action"]}, {""}, "the other rows")
        table = run(server, "export", "--resource", "administration").stdout
        holds(table.splitlines()[0].endswith(",leaf_hash"), table)
    with suite.check("another application learns nothing of them"):
        flags = ("--application", "planoorder", "--reach", "own", "--json")
        token = json.loads(run(server, "token", "create", *flags).stdout)["token"]
        end = ask(server.port, "GET", "/v1/export?format=ndjson", headers=bearer(token)).lines[-1]["export"]
        equal(end["erasures_counted"], False, "what the last line admits")
        for revisions in ("all", "newest", "history"):
            equal(export(server, token, revisions=revisions), ([], NOTHING), revisions)
            equal(
                export(server, token, revisions=revisions, include_removed="true"), ([], NOTHING), revisions
            )


def check_compaction_meanwhile(suite: Suite, server: Server) -> None:
    # Far more than the sockets and the gateway buffer, so that the export waits for its reader.
    events = [f"long-{number}" for number in range(600)]
    for start in range(0, len(events), 100):
        post(server, events[start : start + 100], host_name="long", notes=["x" * 30_000])
    with suite.check("an export counts what is compacted while it runs"), Connection(server.port) as reader:
        target = "/v1/export?format=ndjson&revisions=newest&host_name=long"
        reader.send(request_bytes("GET", target, headers=bearer(server.token)))
        equal(reader.head()[0], 200, "the status")
        post(server, events[-10:], host_name="long", stop_time=STOP)
        compact(server)
        totals = json.loads(b"".join(iter(reader.chunk, b"")).splitlines()[-1])["export"]
        equal((totals["rows"], totals["left_out"]["compacted"]), (590, 10), "rows and compacted revisions")


@contextmanager
def cutting_proxy(port: int, limit: int) -> Iterator[tuple[int, list[bytes]]]:
    """Passes one request of each connection on, and `limit` bytes back. Gives its port and the requests."""
    requests: list[bytes] = []

    def serve() -> None:
        with suppress(OSError):
            while True:
                with (
                    listener.accept()[0] as client,
                    socket.create_connection(("127.0.0.1", port)) as upstream,
                ):
                    request = b""
                    while b"\r\n\r\n" not in request and (part := client.recv(65_536)):
                        request += part
                    requests.append(request)
                    upstream.sendall(request.replace(b"\r\n\r\n", b"\r\nConnection: close\r\n\r\n"))
                    with upstream.makefile("rb") as response:
                        client.sendall(response.read(limit))

    with socket.create_server(("127.0.0.1", 0)) as listener:
        threading.Thread(target=serve, daemon=True).start()
        yield listener.getsockname()[1], requests
        listener.shutdown(socket.SHUT_RDWR)


def check_resumption(suite: Suite, server: Server) -> None:
    events = [f"many-{number}" for number in range(700)]
    post(server, events, host_name="many")
    post(server, events[::3], host_name="many", stop_time=STOP)
    for revisions in ("all", "newest", "history"):
        with suite.check(f"an interrupted export of {revisions} has the same rows and counts"):
            rows, left_out = export(server, host_name="many", revisions=revisions)
            equal(len(rows), 700 if revisions == "newest" else 934, "the number of rows")
            holds(left_out["erased"] > 0, "removals before the first row")
            arguments = ("--format", "ndjson", "--filter", "host_name:many", "--revisions", revisions)
            with cutting_proxy(server.port, 120_000) as (port, requests):
                done = run(server, "export", *arguments, port=port)
            holds(len(requests) > 2, requests)
            *found, last = map(json.loads, done.stdout.splitlines())
            equal((found, last["export"]["left_out"]), (rows, left_out), "the export")


def check_long_history(suite: Suite, server: Server) -> None:
    with suite.check("an event with more revisions than a slice lists has each of them once"):
        count = 8_300
        server.append(
            [event("busy", application="planox2", host_name="busy", notes=[turn]) for turn in range(count)]
        )
        rows, _ = export(server, host_name="busy", revisions="history")
        equal([row["revision"] for row in rows], list(range(1, count + 1)), "the revisions")


def main() -> int:
    suite = Suite()
    with serving() as server:
        check_removed(suite, server, check_selection(suite, server))
        check_erased(suite, server)
        check_resumption(suite, server)
        check_compaction_meanwhile(suite, server)
        check_long_history(suite, server)
    return int(suite.finish())


if __name__ == "__main__":
    sys.exit(main())
