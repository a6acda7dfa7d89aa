"""The header Daybook-Log, and how checkpoints, followers and sinks notice a restore."""

import contextlib
import functools
import json
import re
import shutil
import subprocess
import tempfile
import threading
from pathlib import Path
from types import SimpleNamespace

import pytest
from support import sink_payloads
from support.cluster import TIMEOUT
from support.dated_backups import undated
from support.harness import BINARY, until
from support.program import with_variables
from support.restoring import restore
from support.wire import CREATE, JSON_TYPE, Connection, ask, bearer, event, json_lines, request_bytes

ORIGIN = "https://orders.example.com"
OTHER_LOG = "0123456789abcdef" * 2


def events(prefix, count):
    return [event(f"{prefix}-{number}", application="planox2") for number in range(count)]


def stored(server):
    return [row["unique_id"] for row in server.ask("GET", "/v1/events").lines]


def log_name(server):
    """By the source of a CloudEvent, which does not depend on the header."""
    source = server.ask("GET", "/v1/events?resource=all&format=cloudevents").lines[0]["source"]
    return source.removeprefix("urn:daybook:cluster:")


def next_sequence(server):
    return int(server.ask("GET", "/v1/events?resource=all").lines[-1]["sequence"]) + 1


class Program:
    """A process whose output is kept in files."""

    def __init__(self, server, words):
        directory = Path(tempfile.mkdtemp(dir=server.directory))
        self.output, self.errors = directory / "output", directory / "errors"
        with self.output.open("w") as output, self.errors.open("w") as errors:
            self.process = subprocess.Popen(
                words,
                bufsize=0,
                env=with_variables(server.client_variables()),
                stdin=subprocess.PIPE,
                stdout=output,
                stderr=errors,
            )

    def feed(self, lines):
        assert self.process.stdin is not None
        # It may have met the restored log already.
        with contextlib.suppress(BrokenPipeError):
            self.process.stdin.write(json_lines(lines))

    def await_output(self, text):
        until(lambda: text in self.output.read_text(), TIMEOUT, f"{text} is printed")

    def expect_failure(self, text):
        until(lambda: self.process.poll() is not None, 60, "the program stops")
        assert self.process.returncode == 1, f"the exit code ({self.errors.read_text()})"
        assert text in self.errors.read_text(), self.errors.read_text()


@contextlib.contextmanager
def running(server, *words):
    program = Program(server, words)
    with program.process:
        try:
            yield program
        finally:
            program.process.kill()


@pytest.fixture(scope="class")
def secrets(scratch):
    (scratch / "secrets").mkdir(mode=0o700)
    return scratch / "secrets"


@pytest.fixture(scope="class")
def server(start_cluster, secrets):
    """Its `admin_token` stays that of the first log, which a restore may make void."""
    sinks = ("--sink-secrets", str(secrets), "--sink-allow", "127.0.0.1")
    server = start_cluster(serve=True, gateway_flags=("--allowed-origin", ORIGIN, *sinks))
    server.append(events("first", 3))
    return server


@pytest.fixture
def name(server):
    return log_name(server)


@pytest.fixture
def token(server):
    return bearer(server.admin_token)


@pytest.fixture
def file(server):
    return server.directory / "events.ndjson"


@pytest.fixture
def checkpoint(server):
    return server.directory / "checkpoint"


@pytest.fixture
def append(server, file, checkpoint):
    """Imports `file` with `checkpoint`."""
    return functools.partial(server.run, "append", file, "--checkpoint", checkpoint)


def imported(server):
    return [unique_id for unique_id in stored(server) if unique_id.startswith("file-")]


def back_up(server):
    """Replaces the backup, which may be that of an earlier log."""
    shutil.rmtree(server.directory / "backup", ignore_errors=True)
    server.run("backup", undated(server.directory / "backup"))


@pytest.fixture(scope="class")
def overtaken(server):
    """A follower and an import that ran while the log was restored, and the name of the first log."""
    back_up(server)
    first_log, checkpoint = log_name(server), server.directory / "pipe-checkpoint"
    with (
        running(server, BINARY, "replay", "--follow", "--wait", "600") as follower,
        running(server, BINARY, "append", "-", "--checkpoint", checkpoint, "--wait", "600") as writer,
    ):
        writer.feed(events("lost", 10))
        follower.await_output("lost-9")
        until(checkpoint.exists, TIMEOUT, "the import has a checkpoint")
        restore(server, server.directory / "backup")
        server.append(events("new", 12))
        yield SimpleNamespace(follower=follower, writer=writer, checkpoint=checkpoint, first_log=first_log)


class TestHeader:
    def test_every_response_names_the_log(self, server, name, token):
        """Every response names the log: successes, refusals, files and streams."""
        for target in ("/health/live", "/metrics", "/console/", "/nothing", "/api/v1/x/y", "/v1/export"):
            for headers in ([("Accept", "*/*")], token):
                assert ask(server.port, "GET", target, headers=headers).header("daybook-log") == name, target
        assert server.ask("POST", "/v1/events", events("bulk", 1)).header("daybook-log") == name
        stream = [*token, ("Accept", "text/event-stream")]
        for request in (
            b"no request\r\n\r\n",
            request_bytes("GET", "/v1/events?follow=true", headers=stream),
        ):
            with Connection(server.port) as connection:
                connection.send(request)
                assert dict(connection.head()[1]).get("daybook-log") == name, repr(request[:30])

    def test_a_page_of_another_origin_may_send_the_header_and_read_the_refusal(self, server):
        origin = [("Origin", ORIGIN)]
        asking = [*origin, ("Access-Control-Request-Method", "GET")]
        allowed = ask(server.port, "OPTIONS", "/v1/events", headers=asking)
        assert "Daybook-Log" in allowed.header("access-control-allow-headers"), allowed.headers
        refused = ask(server.port, "GET", "/v1/events", headers=[*origin, ("Daybook-Log", OTHER_LOG)])
        assert (refused.status, refused.header("access-control-expose-headers")) == (409, "*")

    def test_every_route_refuses_the_name_of_another_log(self, server, name, token):
        """Every route refuses another log's name as its document says, and appends nothing."""
        end = next_sequence(server)
        body = json.dumps(events("refused", 1)[0]).encode()
        headers = [*token, *JSON_TYPE, ("Daybook-Log", OTHER_LOG)]
        for path, item in server.call("GET", "/openapi.json")["paths"].items():
            for method, operation in item.items():
                response = ask(server.port, method.upper(), re.sub("[{}]", "", path), body, headers)
                assert (response.status, response.header("daybook-log")) == (409, name), f"{method} {path}"
                assert "Daybook-Log" in operation["responses"]["409"]["headers"], f"{method} {path}"
                if method != "head":
                    assert response.json["status" if path.startswith("/api/") else "title"] == "other-log", (
                        path
                    )
        assert next_sequence(server) == end

    def test_only_the_whole_name_or_an_empty_header_passes(self, server, name, token):
        for value, status in ((name, 200), ("", 200), (name[:-1], 409), (name + "0", 409), ("ü" * 16, 409)):
            body = json.dumps(events("named", 1)[0]).encode()
            response = ask(server.port, "POST", CREATE, body, [*token, *JSON_TYPE, ("Daybook-Log", value)])
            assert response.status == status, f"the status with {value!r}"

    def test_the_name_may_be_in_upper_case(self, server, name, token):
        headers = [*token, ("Daybook-Log", name.upper())]
        assert ask(server.port, "GET", "/v1/events", headers=headers).status == 200
        server.run("replay", "--log", name.upper())

    def test_a_last_event_id_beyond_the_end_is_refused(self, server, token):
        end = next_sequence(server)
        for query, last, status in (("", end - 1, 204), ("", end, 400), ("follow=true", end + 9, 400)):
            headers = [*token, ("Accept", "text/event-stream"), ("Last-Event-ID", str(last))]
            response = ask(server.port, "GET", f"/v1/events?{query}", headers=headers)
            assert response.status == status, f"the status after {last} of {end}"
        assert response.json["errors"][0]["attr"] == "Last-Event-ID"

    def test_a_from_beyond_the_end_is_marked_and_the_command_refuses_it(self, server):
        end = next_sequence(server)
        for start, header in ((end, None), (end + 1, str(end))):
            response = server.ask("GET", f"/v1/events?from={start}")
            assert (response.status, response.header("daybook-end")) == (200, header), f"from {start}"
            done = server.run("replay", "--from", str(start), code=0 if header is None else 1)
            assert ("beyond the end" in done.stderr) == (header is not None), done.stderr


class TestImportsWithACheckpoint:
    def test_an_import_sends_the_lost_events_again_after_a_restore(self, server, file, append):
        file.write_bytes(json_lines(events("file", 5)))
        append()
        back_up(server)
        file.write_bytes(json_lines(events("file", 9)))
        assert append().stderr == ""
        restore(server, server.directory / "backup")
        done = append()
        assert imported(server) == [f"file-{number}" for number in range(9)]
        assert "restored" in done.stderr and "line 1" in done.stderr, done.stderr
        done = append()
        assert done.stdout.startswith("0 events") and not done.stderr, f"{done.stdout}{done.stderr}"

    def test_a_checkpoint_of_a_release_continues_and_learns_its_log(self, server, checkpoint, append):
        saved = json.loads(checkpoint.read_text())
        checkpoint.write_text(json.dumps({key: value for key, value in saved.items() if key != "log"}))
        assert append().stdout.startswith("0 events")
        assert json.loads(checkpoint.read_text()).get("log") == log_name(server)

    def test_a_checkpoint_is_kept_and_not_compared_without_a_gateway(self, server, checkpoint, append):
        before = checkpoint.read_text()
        server.stop()
        try:
            errors = append().stderr
        finally:
            server.start_all()
        assert "could not be compared" in errors, errors
        assert checkpoint.read_text() == before

    def test_from_line_warns_after_a_restore(self, server, file, append):
        """--from-line after a restore warns, and the next run sends the skipped events."""
        back_up(server)
        file.write_bytes(json_lines(events("file", 10)))
        assert append("--from-line", "10").stderr == ""
        restore(server, server.directory / "backup")
        file.write_bytes(json_lines(events("file", 11)))
        done = append("--from-line", "11")
        append()
        assert sorted(imported(server)) == sorted(f"file-{number}" for number in range(11))
        assert "restored" in done.stderr and "\n1 event:" in done.stdout, done.stdout + done.stderr

    def test_an_interrupted_import_is_to_be_run_again(self, server, file, append):
        file.write_bytes(json_lines(events("file", 12)))
        server.stop()
        try:
            errors = append("--wait", "0", code=3).stderr
        finally:
            server.start_all()
        assert "run the command again" in errors and "--from-line" not in errors, errors


class TestRunningClients:
    def test_a_follower_stops_at_a_restored_log_and_says_why(self, overtaken):
        overtaken.follower.expect_failure("restored")
        assert "new-" not in overtaken.follower.output.read_text(), "it printed rows of both logs"

    def test_a_running_import_stops_and_goes_back_to_line_1(self, server, overtaken):
        overtaken.writer.feed(events("late", 1))
        overtaken.writer.expect_failure("(other-log); go on with --from-line 1\n")
        assert "late-0" not in stored(server), "an event went into the other log"
        assert json.loads(overtaken.checkpoint.read_text())["next_line"] == 1

    def test_replay_with_a_log_resumes_only_in_that_log(self, server, overtaken):
        resume = ("replay", "--from", "1", "--log")
        assert "new-11" in server.run(*resume, log_name(server)).stdout
        assert server.run(*resume, overtaken.first_log, code=1).stdout == ""
        server.run(*resume, "x\r\nHost: y", code=2)


@pytest.mark.parametrize("kind", ["splunk", "syslog", "otlp"])
def test_the_rows_of_a_sink_name_their_log(server, secrets, kind):
    # The first rows were then recorded under another name.
    back_up(server)
    restore(server, server.directory / "backup")
    server.append(events("sunk", 1))
    with sink_payloads.Receiver(kind) as receiver:
        threading.Thread(target=receiver.serve_forever, args=(0.05,), daemon=True).start()
        try:
            (secrets / kind).write_text(f"127.0.0.1\n{sink_payloads.SECRETS[kind]}\n", encoding="utf-8")
            sink = {"name": kind, "kind": kind, "address": receiver.address, "from": 0}
            server.call("POST", "/v1/sinks", sink)
            row = until(lambda: receiver.events, TIMEOUT, "the sink delivers")[0]
            server.call("DELETE", f"/v1/sinks/{kind}")
        finally:
            receiver.shutdown()
        while "event" in row:
            row = row["event"]
        found = row["attributes"].get("daybook.log") if kind == "otlp" else row.get("daybook_log")
        assert found == log_name(server)


def test_a_restored_log_responds_to_an_unknown_token_with_409(server):
    named = [("Daybook-Log", log_name(server))]
    back_up(server)
    restore(server, server.directory / "backup", keep_tokens=False)
    for method in ("GET", "POST"):
        for headers, status in (([], 401), (named, 409)):
            headers = [*headers, *bearer(server.admin_token), *JSON_TYPE]
            assert ask(server.port, method, "/v1/events", b"[]", headers).status == status, method
