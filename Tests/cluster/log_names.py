#!/usr/bin/env python3
"""The header Daybook-Log, and how checkpoints, followers and sinks notice a restore."""

import contextlib
import json
import re
import subprocess
import sys
import tempfile
import threading
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from support import sink_payloads
from support.guides import guide, replaced
from support.harness import BINARY, Suite, until
from support.restorable import Restorable, restorable
from support.single_server import TIMEOUT
from support.wire import (
    CREATE,
    JSON_TYPE,
    Connection,
    ask,
    bearer,
    equal,
    event,
    holds,
    json_lines,
    request_bytes,
)

ORIGIN = "https://orders.example.com"
OTHER_LOG = "0123456789abcdef" * 2


def events(prefix: str, count: int) -> list[Any]:
    return [event(f"{prefix}-{number}", application="planox2") for number in range(count)]


def stored(server: Restorable) -> list[str]:
    return [row["unique_id"] for row in server.ask("GET", "/v1/events").lines]


def log_name(server: Restorable) -> str:
    """By the source of a CloudEvent, which does not depend on the header."""
    source: str = server.ask("GET", "/v1/events?resource=all&format=cloudevents").lines[0]["source"]
    return source.removeprefix("urn:daybook:cluster:")


def next_sequence(server: Restorable) -> int:
    return int(server.ask("GET", "/v1/events?resource=all").lines[-1]["sequence"]) + 1


class Program:
    """A process whose output is kept in files."""

    def __init__(self, server: Restorable, words: tuple[str, ...]) -> None:
        directory = Path(tempfile.mkdtemp(dir=server.directory))
        self.output, self.errors = directory / "output", directory / "errors"
        with self.output.open("w") as output, self.errors.open("w") as errors:
            self.process = subprocess.Popen(
                words, bufsize=0, env=server.environment, stdin=subprocess.PIPE, stdout=output, stderr=errors
            )

    def feed(self, lines: list[Any]) -> None:
        assert self.process.stdin is not None
        # It may have met the restored log already.
        with contextlib.suppress(BrokenPipeError):
            self.process.stdin.write(json_lines(lines))

    def await_output(self, text: str) -> None:
        until(lambda: text in self.output.read_text(), TIMEOUT, f"{text} is printed")

    def expect_failure(self, text: str) -> None:
        until(lambda: self.process.poll() is not None, 60, "the program stops")
        equal(self.process.returncode, 1, f"the exit code ({self.errors.read_text()})")
        holds(text in self.errors.read_text(), self.errors.read_text())


@contextlib.contextmanager
def running(server: Restorable, *words: str) -> Iterator[Program]:
    program = Program(server, words)
    with program.process:
        try:
            yield program
        finally:
            program.process.kill()


def check_responses(suite: Suite, server: Restorable) -> None:
    name, token = log_name(server), bearer(server.token)
    with suite.check("every response names the log: successes, refusals, files and streams"):
        for target in ("/health/live", "/metrics", "/console/", "/nothing", "/api/v1/x/y", "/v1/export"):
            for headers in ([("Accept", "*/*")], token):
                equal(ask(server.port, "GET", target, headers=headers).header("daybook-log"), name, target)
        equal(server.ask("POST", "/v1/events", events("bulk", 1)).header("daybook-log"), name, "a bulk")
        stream = [*token, ("Accept", "text/event-stream")]
        for request in (
            b"no request\r\n\r\n",
            request_bytes("GET", "/v1/events?follow=true", headers=stream),
        ):
            with Connection(server.port) as connection:
                connection.send(request)
                equal(dict(connection.head()[1]).get("daybook-log"), name, repr(request[:30]))
    with suite.check("a page of another origin may send the header, and can read the 409"):
        origin = [("Origin", ORIGIN)]
        asking = [*origin, ("Access-Control-Request-Method", "GET")]
        allowed = ask(server.port, "OPTIONS", "/v1/events", headers=asking)
        holds("Daybook-Log" in allowed.header("access-control-allow-headers"), allowed.headers)
        refused = ask(server.port, "GET", "/v1/events", headers=[*origin, ("Daybook-Log", OTHER_LOG)])
        equal((refused.status, refused.header("access-control-expose-headers")), (409, "*"), "the refusal")


def check_requests(suite: Suite, server: Restorable) -> None:
    name, token = log_name(server), bearer(server.token)
    with suite.check("every route refuses another log's name as its document says, and appends nothing"):
        end = next_sequence(server)
        body = json.dumps(events("refused", 1)[0]).encode()
        headers = [*token, *JSON_TYPE, ("Daybook-Log", OTHER_LOG)]
        for path, item in server.call("GET", "/openapi.json")["paths"].items():
            for method, operation in item.items():
                response = ask(server.port, method.upper(), re.sub("[{}]", "", path), body, headers)
                equal((response.status, response.header("daybook-log")), (409, name), f"{method} {path}")
                holds("Daybook-Log" in operation["responses"]["409"]["headers"], f"{method} {path}")
                if method != "head":
                    equal(response.json["status" if path.startswith("/api/") else "title"], "other-log", path)
        equal(next_sequence(server), end, "the end of the log")
    with suite.check("the log's own name and an empty header pass; a part of the name does not"):
        for value, status in ((name, 200), ("", 200), (name[:-1], 409), (name + "0", 409), ("ü" * 16, 409)):
            body = json.dumps(events("named", 1)[0]).encode()
            response = ask(server.port, "POST", CREATE, body, [*token, *JSON_TYPE, ("Daybook-Log", value)])
            equal(response.status, status, f"the status with {value!r}")
    with suite.check("the name may be in upper case"):
        headers = [*token, ("Daybook-Log", name.upper())]
        equal(ask(server.port, "GET", "/v1/events", headers=headers).status, 200, "the status")
        server.run("replay", "--to", server.url, "--log", name.upper())


def check_positions(suite: Suite, server: Restorable) -> None:
    end, token = next_sequence(server), bearer(server.token)
    with suite.check("a Last-Event-ID beyond the end of the log is refused"):
        for query, last, status in (("", end - 1, 204), ("", end, 400), ("follow=true", end + 9, 400)):
            headers = [*token, ("Accept", "text/event-stream"), ("Last-Event-ID", str(last))]
            response = ask(server.port, "GET", f"/v1/events?{query}", headers=headers)
            equal(response.status, status, f"the status after {last} of {end}")
        equal(response.json["errors"][0]["attr"], "Last-Event-ID", "the error")
    with suite.check("a `from` beyond the end still works, with a warning"):
        for start, header in ((end, None), (end + 1, str(end))):
            response = server.ask("GET", f"/v1/events?from={start}")
            equal((response.status, response.header("daybook-end")), (200, header), f"from {start}")
            done = server.run("replay", "--from", str(start), "--to", server.url)
            equal("beyond the end" in done.stderr, header is not None, f"the warning ({done.stderr})")


def check_checkpoints(suite: Suite, server: Restorable) -> None:
    file, checkpoint = server.directory / "events.ndjson", server.directory / "checkpoint"

    def append(*flags: str, code: int = 0) -> subprocess.CompletedProcess[str]:
        return server.run("append", file, "--checkpoint", checkpoint, "--to", server.url, *flags, code=code)

    def imported() -> list[str]:
        return [name for name in stored(server) if name.startswith("file-")]

    with suite.check("after a restore, an import with a checkpoint sends the lost events again"):
        file.write_bytes(json_lines(events("file", 5)))
        append()
        server.back_up()
        file.write_bytes(json_lines(events("file", 9)))
        equal(append().stderr, "", "the messages before the restore")
        server.restore()
        done = append()
        equal(imported(), [f"file-{number}" for number in range(9)], "the events")
        holds("restored" in done.stderr and "line 1" in done.stderr, done.stderr)
        done = append()
        holds(done.stdout.startswith("0 events") and not done.stderr, f"{done.stdout}{done.stderr}")
    with suite.check("a checkpoint of a release continues, and learns its log without new events"):
        saved = json.loads(checkpoint.read_text())
        checkpoint.write_text(json.dumps({key: value for key, value in saved.items() if key != "log"}))
        holds(append().stdout.startswith("0 events"), "events were sent again")
        equal(json.loads(checkpoint.read_text()).get("log"), log_name(server), "the checkpoint's log")
    with suite.check("without a gateway, a checkpoint is kept and reported as not compared"):
        before = checkpoint.read_text()
        server.process.end()
        try:
            errors = append().stderr
        finally:
            server.start()
        holds("could not be compared" in errors, errors)
        equal(checkpoint.read_text(), before, "the checkpoint")
    with suite.check("--from-line after a restore warns, and the next run sends the skipped events"):
        server.back_up()
        file.write_bytes(json_lines(events("file", 10)))
        equal(append("--from-line", "10").stderr, "", "the messages before the restore")
        server.restore()
        file.write_bytes(json_lines(events("file", 11)))
        done = append("--from-line", "11")
        append()
        equal(sorted(imported()), sorted(f"file-{number}" for number in range(11)), "the events")
        holds("restored" in done.stderr and done.stdout.startswith("1 event:"), done.stdout + done.stderr)
    with suite.check("an interrupted import with a checkpoint is to be run again"):
        file.write_bytes(json_lines(events("file", 12)))
        server.process.end()
        try:
            errors = append("--wait", "0", code=3).stderr
        finally:
            server.start()
        holds("run the command again" in errors and "--from-line" not in errors, errors)


def guide_reader(server: Restorable) -> str:
    """The program of the clients guide that reads a subscription."""
    return replaced(guide("import os, socket", "clients"), {"http://127.0.0.1:7400": server.url})


def check_running_clients(suite: Suite, server: Restorable) -> None:
    server.call("POST", "/v1/subscriptions", {"name": "errors"})
    server.back_up()
    name, checkpoint = log_name(server), server.directory / "pipe-checkpoint"
    connection = ("--to", server.url, "--wait", "600")
    with (
        running(server, BINARY, "replay", "--follow", *connection) as follower,
        running(server, BINARY, "append", "-", "--checkpoint", str(checkpoint), *connection) as writer,
    ):
        writer.feed(events("lost", 10))
        follower.await_output("lost-9")
        until(checkpoint.exists, TIMEOUT, "the import has a checkpoint")
        server.restore()
        server.append(events("new", 12))
        with suite.check("a follower stops at a restored log, and says why"):
            follower.expect_failure("restored")
            holds("new-" not in follower.output.read_text(), "it printed rows of both logs")
        with suite.check("a running import stops at a restored log, and goes back to line 1"):
            writer.feed(events("late", 1))
            writer.expect_failure("cluster; go on with --from-line 1\n")
            holds("late-0" not in stored(server), "an event went into the other log")
            equal(json.loads(checkpoint.read_text())["next_line"], 1, "the checkpoint's line")
    with suite.check("replay --log resumes in that log only"):
        resume = ("replay", "--from", "1", "--to", server.url, "--log")
        holds("new-11" in server.run(*resume, log_name(server)).stdout, "no rows")
        equal(server.run(*resume, name, code=1).stdout, "", "the rows of another log")
        server.run(*resume, "x\r\nHost: y", code=2)


def check_guide(suite: Suite, server: Restorable) -> None:
    with suite.check("the guide's subscription reader does not acknowledge into a restored log"):
        # Its first print waits for a line, so that the restore falls between page and acknowledgement.
        pause = (
            "import builtins, sys\ndef print(text): builtins.print(text, flush=True); sys.stdin.readline()\n"
        )
        with running(server, sys.executable, "-c", pause + guide_reader(server)) as reader:
            reader.await_output("new-0")
            server.restore()
            reader.feed([""] * 12)
            reader.expect_failure("restored")


def check_sinks(suite: Suite, server: Restorable, secrets: Path) -> None:
    server.append(events("sunk", 1))
    for kind in ("splunk", "syslog", "otlp"):
        with suite.check(f"rows for {kind} name their log"), sink_payloads.Receiver(kind) as receiver:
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
            equal(found, log_name(server), "the log")


def check_unknown_token(suite: Suite, server: Restorable) -> None:
    with suite.check("a restored log that does not know the token responds with 409, not 401"):
        named = [("Daybook-Log", log_name(server))]
        server.back_up()
        server.restore(keep_tokens=False)
        for method in ("GET", "POST"):
            for headers, status in (([], 401), (named, 409)):
                headers = [*headers, *bearer(server.token), *JSON_TYPE]
                equal(ask(server.port, method, "/v1/events", b"[]", headers).status, status, method)


def main() -> int:
    suite = Suite()
    with tempfile.TemporaryDirectory() as secrets:
        sinks = ("--sink-secrets", secrets, "--sink-allow", "127.0.0.1")
        with restorable("--allowed-origin", ORIGIN, *sinks) as server:
            server.append(events("first", 3))
            check_responses(suite, server)
            check_requests(suite, server)
            check_positions(suite, server)
            check_checkpoints(suite, server)
            check_running_clients(suite, server)
            check_guide(suite, server)
            check_sinks(suite, server, Path(secrets))
            check_unknown_token(suite, server)
    return int(suite.finish())


if __name__ == "__main__":
    sys.exit(main())
