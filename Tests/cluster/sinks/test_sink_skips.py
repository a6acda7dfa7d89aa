"""Sinks deliver each event or list it as skipped: refusals, resends, updates, rewinds, erasures, compactions.

One gateway delivers. All questions go to another one.
"""

import json
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import pytest
from opentelemetry.proto.collector.logs.v1.logs_service_pb2 import (
    ExportLogsServiceRequest,
    ExportLogsServiceResponse,
)
from support import receivers
from support.harness import until
from support.ports import allocate
from support.smtp_alerts import notifications
from support.wire import ask, event

DELIVERER = "b"
TIMEOUT = 120
SECRETS = {"hook": receivers.SECRET, "filtered": receivers.SECRET, "hec": receivers.TOKEN, "otlp": ""}
SECRETS |= {"until": receivers.SECRET, "since": receivers.SECRET}
# Status and body.
TAKEN = (200, b"")
REFUSED = [f"r-{number}" for number in range(10)]


def rows_of(path, body):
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

    def __init__(self):
        super().__init__(("127.0.0.1", allocate(1)), Handler)
        self.address = f"127.0.0.1:{self.server_port}"
        self.respond = lambda _: TAKEN
        self.taken = {}
        threading.Thread(target=self.serve_forever, args=(0.05,), daemon=True).start()

    def ids(self, path="/hook"):
        return [row.get("unique_id") for row in self.taken.get(path, [])]


class Handler(BaseHTTPRequestHandler):
    def do_POST(self):
        rows = rows_of(self.path, self.rfile.read(int(self.headers["Content-Length"])))
        status, body = self.server.respond(rows)
        if status == 200:
            self.server.taken.setdefault(self.path, []).extend(rows)
        self.send_response(status)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *_):
        pass


class Scene:
    def __init__(self, cluster, receiver):
        self.cluster = cluster
        self.receiver = receiver
        # Those of the events `REFUSED`.
        self.sequences = []

    def run(self, *words, code=0):
        return self.cluster.run(*words, code=code).output

    def post(self, *names, **members):
        """The sequences of the new events."""
        receipts = self.cluster.append([event(name, **members) for name in names], token=self.cluster.token)
        return [receipt["sequence"] for receipt in receipts]

    def create(self, name, kind, path, *flags):
        self.run("sink", "create", name, f"http://{self.receiver.address}{path}", "--kind", kind, *flags)

    def sink(self, name="hook"):
        return next(row for row in self.cluster.call("GET", "/v1/sinks")["sinks"] if row["name"] == name)

    def wait(self, name="hook", **wanted):
        try:
            until(lambda: wanted.items() <= self.sink(name).items(), TIMEOUT, f"{wanted}", 0.1)
        except AssertionError as error:
            raise AssertionError(f"{error}; {self.sink(name)}") from error

    def skipped(self, name="hook"):
        ranges = self.cluster.call("GET", f"/v1/sinks/{name}/skipped")["skipped"]
        return [n for each in ranges for n in range(each["first_sequence"], each["last_sequence"] + 1)]

    def unread(self, state):
        return [row for row in notifications(self.cluster, state=state) if "read_at" not in row]


@pytest.fixture(scope="class")
def receiver():
    with Receiver() as server:
        yield server
        server.shutdown()


@pytest.fixture(scope="class")
def scene(cluster, scratch, receiver):
    secrets = scratch / "secrets"
    secrets.mkdir()
    for name, secret in SECRETS.items():
        (secrets / name).write_text(f"127.0.0.1\n{secret}\n")
    cluster.restart(DELIVERER, "--sink-secrets", secrets, "--sink-allow", "127.0.0.1")
    return Scene(cluster, receiver)


class TestSkips:
    def test_statuses_that_do_not_blame_the_event_are_retried_and_listed_at_once(self, scene, receiver):
        receiver.respond = lambda _: (404, b"")
        scene.create("hook", "webhook", "/hook")
        scene.post("first")
        for status in (404, 409):
            receiver.respond = lambda _, status=status: (status, b"")
            scene.wait(state="failing", reason=f"HTTP {status}", last_error=f"HTTP {status}", skipped=0)
        assert "last_success_at" not in scene.sink()
        receiver.respond = lambda _: (200, b"x" * 70_000)
        scene.wait(state="delivering", behind=0, last_error="HTTP 409")
        assert receiver.ids() == ["first"]
        assert scene.sink()["last_success_at"][:19] in scene.run("sink", "list")

    def test_a_receiver_that_refuses_everything_pauses_the_sink_and_every_skip_is_reported(
        self, scene, cluster, receiver
    ):
        receiver.respond = lambda _: (400, b"")
        scene.sequences = scene.post(*REFUSED)
        scene.wait(state="paused", reason="6 refusals in a row: HTTP 400", skipped=5)
        assert scene.skipped() == scene.sequences[:5]
        assert [row["attempts"] for row in scene.unread("sink-refused")] == [5]
        assert scene.run("sink", "skipped", "hook").count("HTTP 400") == 5
        assert "has skipped 5 events" in scene.run("status")
        assert "sink skipped hook" in scene.run("doctor", code=1)
        assert b'daybook_sink_skipped_events{sink="hook"} 5' in ask(cluster.port, "GET", "/metrics").body

    def test_an_update_keeps_position_and_skips_and_resent_events_leave_the_list(self, scene, receiver):
        receiver.respond = lambda rows: (
            (422, b"") if any(row["unique_id"] == "r-2" for row in rows) else TAKEN
        )
        address = f"http://{receiver.address}/new"
        changes = ("--address", address, "--enable", "batch")
        assert "paused" in scene.run("sink", "update", "hook", *changes)
        scene.run("sink", "resume", "hook")
        scene.wait(behind=0, address=address, batch=True)
        scene.run("sink", "resend", "hook")
        scene.wait(resending=0, skipped=1)
        assert receiver.ids("/new") == [*REFUSED[5:], "r-0", "r-1", "r-3", "r-4"]
        assert scene.skipped() == [scene.sequences[2]]
        assert "1 skipped" in scene.run("sink", "dismiss", "hook", "--until", str(scene.sequences[2]))
        scene.run("sink", "dismiss", "hook")
        assert (scene.skipped(), scene.unread("sink-refused")) == ([], [])

    def test_resuming_earlier_delivers_again_and_resuming_later_lists_the_gap(self, scene, receiver):
        receiver.respond = lambda _: TAKEN
        receiver.taken.clear()
        scene.run("sink", "resume", "hook", "--from", str(scene.sequences[7]))
        until(lambda: receiver.ids("/new") == REFUSED[7:], TIMEOUT, "the events come again")
        scene.run("sink", "pause", "hook")
        gap = scene.post("gap", "after")
        scene.run("sink", "resume", "hook", "--from", str(gap[1]))
        until(lambda: receiver.ids("/new")[-1] == "after", TIMEOUT, "the event after the gap")
        assert gap[0] in scene.skipped() and "gap" not in receiver.ids("/new")
        said = scene.run("sink", "dismiss", "hook", "--from", str(gap[0]), code=1)
        assert "only as a whole" in said and gap[0] in scene.skipped()
        said = scene.run(
            "sink", "update", "hook", "--address", f"https://me:hunter2@{receiver.address}", code=1
        )
        assert "is no URL" in said and "hunter2" not in said
        scene.run("sink", "pause", "hook")

    def test_changes_that_make_no_sense_are_refused_and_change_nothing(self, scene, cluster, receiver):
        before = scene.sink()
        for words, reason, code in (
            (("resume", "hook", "--from", "20261101"), "beyond the end", 1),
            (("update", "hook", "--address", f"ftp://{receiver.address}"), "is no URL", 1),
            (("update", "hook", "--enable", "newline-framing"), "only for a syslog sink", 1),
            (("update", "hook", "--filter", "colour:red"), "--filter is not valid", 1),
            (("update", "none", "--no-search"), "none of this name", 1),
            (("resend", "hook", "--from", "5", "--until", "4"), "not before from", 1),
            (("update", "hook"), "nothing to update", 2),
            (("update", "hook", "--enable", "speed"), "OPTION must be one of", 2),
            (("update", "hook", "--search", "a", "--no-search"), "exclude each other", 2),
        ):
            said = scene.run("sink", *words, code=code)
            assert reason in said, f"{words}: {said}"
        assert cluster.ask("POST", "/v1/sinks/hook/update", {"address": ""}).status == 400
        for member in ("address", "filters", "newline_framing", "state", "skipped", "resending"):
            assert scene.sink()[member] == before[member], member

    def test_a_web_page_is_no_success_of_splunk(self, scene, receiver):
        receiver.respond = lambda _: (200, b"<!DOCTYPE html><title>Log in</title>")
        (sequence,) = scene.post("page")
        scene.create("hec", "splunk", "", "--from", str(sequence))
        scene.wait("hec", state="failing", reason="HTTP 200 with a web page: check the address")
        assert scene.sink("hec")["next_sequence"] <= sequence
        scene.run("sink", "delete", "hec")

    def test_otlp_keeps_the_order_of_hosts_has_durations_and_lists_a_partial_success(
        self, scene, cluster, receiver
    ):
        partial = ExportLogsServiceResponse()
        partial.partial_success.rejected_log_records = 2
        partial.partial_success.error_message = "too old: " + "x" * 70_000
        receiver.respond = lambda _: (200, partial.SerializeToString())
        times = {"start_time": "2026-11-24T10:00:00Z", "stop_time": "2026-11-24T10:00:01.5Z"}
        sequences = [scene.post(f"o-{n}", host_name=f"h{n % 2}", **times)[0] for n in range(4)]
        scene.create("otlp", "otlp", "", "--from", str(sequences[0]))
        scene.wait("otlp", skipped=2)
        found = [(row["sequence"], row["duration_seconds"]) for row in receiver.taken["/v1/logs"]]
        assert found == [(sequence, 1.5) for sequence in sequences]
        assert scene.skipped("otlp") == sequences
        until(lambda: "too old" in cluster.log(DELIVERER), TIMEOUT, "the gateway logs the receiver's message")
        assert "too old" not in json.dumps(scene.sink("otlp"))
        scene.run("sink", "delete", "otlp")
        receiver.respond = lambda _: TAKEN

    def test_a_sink_with_a_condition_hears_of_erasures(self, scene, receiver):
        scene.create("filtered", "webhook", "/filtered", "--administration", "--filter", "host_name:wanted")
        scene.post("unwanted")
        (sequence,) = scene.post("erased", host_name="wanted")
        until(lambda: "erased" in receiver.ids("/filtered"), TIMEOUT, "the event comes")
        scene.run("erase", "erased", "--reason", "request", "--wait")

        def erasures():
            return [
                row for row in receiver.taken["/filtered"] if row.get("action") == "audit_events_fmp/erase"
            ]

        assert until(erasures, TIMEOUT, "the erasure comes")[0]["details"]["sequences"] == [sequence]
        assert "unwanted" not in receiver.ids("/filtered")

    def test_a_compaction_waits_for_the_readers_that_are_behind(self, scene, cluster):
        cluster.call("POST", "/v1/subscriptions", {"name": "slow"})
        scene.post("revised", notes=["error"])
        (last,) = scene.post("revised", notes=["fine"])
        # `behind` alone is also 0 before the gateway has heard of that event.
        until(lambda: scene.sink("filtered")["next_sequence"] > last, TIMEOUT, "the sink passes it")
        scene.wait("filtered", behind=0)
        for flag in ("--dry-run", "--wait"):
            said = scene.run("compact", flag)
            assert "for sink hook" in said and "for subscription slow" in said
            assert "filtered" not in said
        assert scene.unread("sink-compacted") == scene.unread("subscription-compacted") == []

    @pytest.mark.parametrize(("name", "year"), [("until", 2020), ("since", 2090)], ids=["until", "since"])
    def test_a_sink_with_a_period_hears_of_erasures_outside_it(self, scene, receiver, name, year):
        condition = f"recorded_{name}:{year}-01-01"
        scene.create(name, "webhook", f"/{name}", "--administration", "--from", "0", "--filter", condition)
        scene.wait(name, behind=0)
        rows = receiver.taken.get(f"/{name}", [])
        scene.run("sink", "delete", name)
        actions = [row.get("action") for row in rows]
        # The erasure is in the archive, and the sink's own creation in the open segment.
        assert "audit_events_fmp/erase" in actions
        assert name in [row.get("subject") for row in rows]
        assert None not in actions

    def test_skips_and_the_last_error_outlast_a_restart_of_everything(self, scene, cluster):
        before = (scene.skipped(), scene.sink()["last_error_at"])
        assert before[0] != []
        cluster.stop(DELIVERER)
        cluster.close()
        cluster.start_all()
        assert (scene.skipped(), scene.sink()["last_error_at"]) == before
