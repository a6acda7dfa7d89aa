#!/usr/bin/env python3
"""Sinks deliver each event or list it as skipped: refusals, resends, updates, rewinds, erasures, compactions.

One gateway delivers. All questions go to another one.
"""

from __future__ import annotations

import json
import os
import subprocess
import sys
import tempfile
import threading
from collections.abc import Callable
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import Any

from opentelemetry.proto.collector.logs.v1.logs_service_pb2 import (
    ExportLogsServiceRequest,
    ExportLogsServiceResponse,
)
from support import receivers
from support.harness import BINARY, Cluster, Daybook, Suite, until
from support.ports import allocate
from support.wire import JSON_TYPE, ask, bearer, equal, event, holds

PORT = allocate(20)
GATEWAY, RECEIVER = PORT + 10, PORT + 11
TIMEOUT = 120
SECRETS = {"hook": receivers.SECRET, "filtered": receivers.SECRET, "hec": receivers.TOKEN, "otlp": ""}
SECRETS |= {"until": receivers.SECRET, "since": receivers.SECRET}
# Status and body.
Response = tuple[int, bytes]
TAKEN: Response = (200, b"")


def rows_of(path: str, body: bytes) -> list[Any]:
    if path == "/v1/logs":
        return [
            {
                pair.key.removeprefix("daybook."): getattr(pair.value, pair.value.WhichOneof("value"))
                for pair in record.attributes
            }
            for resource in ExportLogsServiceRequest.FromString(body).resource_logs
            for record in resource.scope_logs[0].log_records
        ]
    if path.startswith("/services"):
        return [json.loads(body)["event"]]
    return (
        [each["data"] for each in json.loads(body)] if body.startswith(b"[") else [json.loads(body)["data"]]
    )


class Receiver(ThreadingHTTPServer):
    """Responds as `respond` says, and keeps the rows that it took, by path."""

    daemon_threads = True

    def __init__(self) -> None:
        super().__init__(("127.0.0.1", RECEIVER), Handler)
        self.respond: Callable[[list[Any]], Response] = lambda _: TAKEN
        self.taken: dict[str, list[Any]] = {}
        threading.Thread(target=self.serve_forever, args=(0.05,), daemon=True).start()

    def ids(self, path: str = "/hook") -> list[str]:
        return [row.get("unique_id") for row in self.taken.get(path, [])]


class Handler(BaseHTTPRequestHandler):
    server: Receiver

    def do_POST(self) -> None:
        rows = rows_of(self.path, self.rfile.read(int(self.headers["Content-Length"])))
        status, body = self.server.respond(rows)
        if status == 200:
            self.server.taken.setdefault(self.path, []).extend(rows)
        self.send_response(status)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *_: object) -> None:
        pass


class Scene:
    def __init__(self, cluster: Cluster, receiver: Receiver, gateway: Daybook) -> None:
        self.cluster = cluster
        self.receiver = receiver
        self.gateway = gateway

    def run(self, *words: str, expected: int = 0) -> str:
        variables = {"DAYBOOK_TO": f"http://127.0.0.1:{PORT}", "DAYBOOK_TOKEN": self.cluster.admin_token}
        done = subprocess.run(
            [BINARY, *words],
            env=os.environ | variables,
            capture_output=True,
            text=True,
            timeout=300,
            check=False,
        )
        equal(done.returncode, expected, f"daybook {' '.join(words)}: {done.stdout}{done.stderr}")
        return done.stdout + done.stderr

    def call(self, method: str, target: str, body: object = None, status: int = 200) -> Any:
        content = b"" if body is None else json.dumps(body).encode()
        response = ask(PORT, method, target, content, bearer(self.cluster.admin_token) + JSON_TYPE, TIMEOUT)
        equal(response.status, status, f"the status of {method} {target} ({response.body[:300]!r})")
        return response.json

    def post(self, *names: str, **members: object) -> list[int]:
        """The sequences of the new events."""
        body = json.dumps([event(name, **members) for name in names]).encode()
        lines = ask(PORT, "POST", "/v1/events", body, bearer(self.cluster.token) + JSON_TYPE, TIMEOUT).lines
        equal({line["code"] for line in lines}, {200}, "the codes of a post")
        return [line["data"]["sequence"] for line in lines]

    def create(self, name: str, kind: str, path: str, *flags: str) -> None:
        self.run("sink", "create", name, f"http://127.0.0.1:{RECEIVER}{path}", "--kind", kind, *flags)

    def sink(self, name: str = "hook") -> Any:
        return next(row for row in self.call("GET", "/v1/sinks")["sinks"] if row["name"] == name)

    def wait(self, name: str = "hook", **wanted: object) -> None:
        try:
            until(lambda: wanted.items() <= self.sink(name).items(), TIMEOUT, f"{wanted}", 0.1)
        except AssertionError as error:
            raise AssertionError(f"{error}; {self.sink(name)}") from error

    def skipped(self, name: str = "hook") -> list[int]:
        ranges = self.call("GET", f"/v1/sinks/{name}/skipped")["skipped"]
        return [n for each in ranges for n in range(each["first_sequence"], each["last_sequence"] + 1)]

    def unread(self, state: str) -> list[Any]:
        rows = self.call("POST", "/api/v1/notifications/index", {"page.size": 100})["data"]["results"]
        return [row for row in rows if row["state"] == state and "read_at" not in row]


def refuse(suite: Suite, scene: Scene) -> None:
    receiver = scene.receiver
    scene.create("hook", "webhook", "/hook")
    with suite.check("statuses that do not blame the event are retried, and the list shows them at once"):
        scene.post("first")
        for status in (404, 409):
            receiver.respond = lambda _, status=status: (status, b"")  # type: ignore[misc]
            scene.wait(state="failing", reason=f"HTTP {status}", last_error=f"HTTP {status}", skipped=0)
        holds("last_success_at" not in scene.sink(), "a success")
        receiver.respond = lambda _: (200, b"x" * 70_000)
        scene.wait(state="delivering", behind=0, last_error="HTTP 409")
        equal(receiver.ids(), ["first"], "what came, in spite of a long response")
        holds(scene.sink()["last_success_at"][:19] in scene.run("sink", "list"), "the last success")
    names = [f"r-{number}" for number in range(10)]
    with suite.check("a receiver that refuses everything pauses the sink, and every skip is reported"):
        receiver.respond = lambda _: (400, b"")
        sequences = scene.post(*names)
        scene.wait(state="paused", reason="6 refusals in a row: HTTP 400", skipped=5)
        equal(scene.skipped(), sequences[:5], "the skipped sequences")
        equal([row["attempts"] for row in scene.unread("sink-refused")], [5], "notifications")
        equal(scene.run("sink", "skipped", "hook").count("HTTP 400"), 5, "lines of the command")
        holds("5 skipped" in scene.run("status"), "the status")
        holds("sink skipped hook" in scene.run("doctor", expected=1), "the doctor's command")
        holds(
            b'daybook_sink_skipped_events{sink="hook"} 5' in ask(PORT, "GET", "/metrics").body, "the metric"
        )
    with suite.check("an update keeps position and skips; resent events leave the list if they are taken"):
        receiver.respond = lambda rows: (
            (422, b"") if any(row["unique_id"] == "r-2" for row in rows) else TAKEN
        )
        address = f"http://127.0.0.1:{RECEIVER}/new"
        changes = ("--address", address, "--enable", "batch")
        holds("paused" in scene.run("sink", "update", "hook", *changes), "it stays paused")
        scene.run("sink", "resume", "hook")
        scene.wait(behind=0, address=address, batch=True)
        scene.run("sink", "resend", "hook")
        scene.wait(resending=0, skipped=1)
        equal(receiver.ids("/new"), [*names[5:], "r-0", "r-1", "r-3", "r-4"], "what came")
        equal(scene.skipped(), [sequences[2]], "what is still skipped")
        holds("1 skipped" in scene.run("sink", "dismiss", "hook", "--until", str(sequences[2])), "none goes")
        scene.run("sink", "dismiss", "hook")
        equal((scene.skipped(), scene.unread("sink-refused")), ([], []), "what is left")
    with suite.check("resuming from an earlier sequence delivers again, and from a later one lists the gap"):
        receiver.respond = lambda _: TAKEN
        receiver.taken.clear()
        scene.run("sink", "resume", "hook", "--from", str(sequences[7]))
        until(lambda: receiver.ids("/new") == names[7:], TIMEOUT, "the events come again")
        scene.run("sink", "pause", "hook")
        gap = scene.post("gap", "after")
        scene.run("sink", "resume", "hook", "--from", str(gap[1]))
        until(lambda: receiver.ids("/new")[-1] == "after", TIMEOUT, "the event after the gap")
        holds(gap[0] in scene.skipped() and "gap" not in receiver.ids("/new"), "the gap")
        said = scene.run("sink", "dismiss", "hook", "--from", str(gap[0]), expected=1)
        holds("only as a whole" in said and gap[0] in scene.skipped(), said)
        said = scene.run("sink", "update", "hook", "--address", "https://me:hunter2@127.0.0.1", expected=1)
        holds("is no URL" in said and "hunter2" not in said, said)
        scene.run("sink", "pause", "hook")


def validate(suite: Suite, scene: Scene) -> None:
    with suite.check("changes that make no sense are refused, and change nothing"):
        before = scene.sink()
        for words, reason, code in (
            (("resume", "hook", "--from", "20261101"), "beyond the end", 1),
            (("update", "hook", "--address", "ftp://127.0.0.1"), "is no URL", 1),
            (("update", "hook", "--enable", "newline-framing"), "only for a syslog sink", 1),
            (("update", "hook", "--filter", "colour:red"), "filters", 1),
            (("update", "none", "--no-search"), "none of this name", 1),
            (("resend", "hook", "--from", "5", "--until", "4"), "not before from", 1),
            (("update", "hook"), "nothing to update", 2),
            (("update", "hook", "--enable", "speed"), "OPTION must be one of", 2),
            (("update", "hook", "--search", "a", "--no-search"), "exclude each other", 2),
        ):
            said = scene.run("sink", *words, expected=code)
            holds(reason in said, f"{words}: {said}")
        scene.call("POST", "/v1/sinks/hook/update", {"address": ""}, status=400)
        for member in ("address", "filters", "newline_framing", "state", "skipped", "resending"):
            equal(scene.sink()[member], before[member], member)


def decode(suite: Suite, scene: Scene) -> None:
    receiver = scene.receiver
    with suite.check("a web page is no success of Splunk"):
        receiver.respond = lambda _: (200, b"<!DOCTYPE html><title>Log in</title>")
        (sequence,) = scene.post("page")
        scene.create("hec", "splunk", "", "--from", str(sequence))
        scene.wait("hec", state="failing", reason="HTTP 200 with a web page: check the address")
        holds(scene.sink("hec")["next_sequence"] <= sequence, "the event is still owed")
        scene.run("sink", "delete", "hec")
    with suite.check("OTLP keeps the order of hosts, has durations, and lists a partial success"):
        partial = ExportLogsServiceResponse()
        partial.partial_success.rejected_log_records = 2
        partial.partial_success.error_message = "too old: " + "x" * 70_000
        receiver.respond = lambda _: (200, partial.SerializeToString())
        times = {"start_time": "2026-11-24T10:00:00Z", "stop_time": "2026-11-24T10:00:01.5Z"}
        sequences = [scene.post(f"o-{n}", host_name=f"h{n % 2}", **times)[0] for n in range(4)]
        scene.create("otlp", "otlp", "", "--from", str(sequences[0]))
        scene.wait("otlp", skipped=2)
        found = [(row["sequence"], row["duration_seconds"]) for row in receiver.taken["/v1/logs"]]
        equal(found, [(sequence, 1.5) for sequence in sequences], "sequences and durations")
        equal(scene.skipped("otlp"), sequences, "the batch")
        until(lambda: "too old" in scene.gateway.said(), TIMEOUT, "the gateway logs the receiver's message")
        holds("too old" not in json.dumps(scene.sink("otlp")), "it stays out of the cluster's log")
        scene.run("sink", "delete", "otlp")
        receiver.respond = lambda _: TAKEN


def remove(suite: Suite, scene: Scene) -> None:
    receiver = scene.receiver
    with suite.check("a sink with a condition hears of erasures"):
        scene.create("filtered", "webhook", "/filtered", "--administration", "--filter", "host_name:wanted")
        scene.post("unwanted")
        (sequence,) = scene.post("erased", host_name="wanted")
        until(lambda: "erased" in receiver.ids("/filtered"), TIMEOUT, "the event comes")
        scene.run("erase", "erased", "--reason", "request", "--wait")

        def erasures() -> list[Any]:
            return [
                row for row in receiver.taken["/filtered"] if row.get("action") == "audit_events_fmp/erase"
            ]

        equal(
            until(erasures, TIMEOUT, "the erasure comes")[0]["details"]["sequences"], [sequence], "its events"
        )
        holds("unwanted" not in receiver.ids("/filtered"), "the condition still selects events")
    with suite.check("a compaction warns of the readers that it overtakes, and notifies of them"):
        scene.call("POST", "/v1/subscriptions", {"name": "slow"})
        scene.post("revised", notes=["error"])
        (last,) = scene.post("revised", notes=["fine"])
        # `behind` alone is also 0 before the gateway has heard of that event.
        until(lambda: scene.sink("filtered")["next_sequence"] > last, TIMEOUT, "the sink passes it")
        scene.wait("filtered", behind=0)
        for flag in ("--dry-run", "--wait"):
            said = scene.run("compact", flag)
            holds("warning: sink hook" in said and "warning: subscription slow" in said, said)
            holds("filtered" not in said, said)
        equal([row["sink"] for row in scene.unread("sink-compacted")], ["hook"], "sinks")
        equal(
            [row["subscription"] for row in scene.unread("subscription-compacted")], ["slow"], "subscriptions"
        )
    for name, year in (("until", 2020), ("since", 2090)):
        with suite.check(f"a sink with recorded_{name} hears of erasures outside that period"):
            condition = f"recorded_{name}:{year}-01-01"
            scene.create(
                name, "webhook", f"/{name}", "--administration", "--from", "0", "--filter", condition
            )
            scene.wait(name, behind=0)
            rows = receiver.taken.get(f"/{name}", [])
            scene.run("sink", "delete", name)
            actions = [row.get("action") for row in rows]
            holds("audit_events_fmp/erase" in actions, f"the erasure in the archive: {actions}")
            holds(any(row.get("subject") == name for row in rows), "its own creation, in the open segment")
            holds(None not in actions, "the condition still selects events")


def restart(suite: Suite, scene: Scene) -> None:
    with suite.check("skips and the last error outlast a restart of everything"):
        before = (scene.skipped(), scene.sink()["last_error_at"])
        holds(before[0], "skipped events")
        scene.gateway.end()
        members = (1, 2, 3, "gateway")
        for member in members:
            scene.cluster.kill(member)
        for member in members:
            scene.cluster.restart(member)
        scene.cluster.until_ready(TIMEOUT)
        equal((scene.skipped(), scene.sink()["last_error_at"]), before, "the sink")


def main() -> int:
    suite = Suite()
    with (
        Cluster(PORT, suite=suite) as cluster,
        tempfile.TemporaryDirectory() as secrets,
        Receiver() as receiver,
    ):
        for name, secret in SECRETS.items():
            (Path(secrets) / name).write_text(f"127.0.0.1\n{secret}\n")
        where = ("--genesis", os.path.join(cluster.directory, "genesis"), "--listen", f"127.0.0.1:{GATEWAY}")
        with Daybook("gateway", *where, "--sink-secrets", secrets, "--sink-allow", "127.0.0.1") as gateway:
            scene = Scene(cluster, receiver, gateway)
            for part in (refuse, validate, decode, remove, restart):
                part(suite, scene)
        receiver.shutdown()
    return int(suite.finish())


if __name__ == "__main__":
    sys.exit(main())
