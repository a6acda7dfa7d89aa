#!/usr/bin/env python3
"""Retention: a dry run equals its run, a schedule removes what is due, and a clock jump deletes nothing."""

from __future__ import annotations

import contextlib
import json
import os
import signal
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator
from datetime import datetime
from pathlib import Path
from typing import Any

from support.harness import BINARY, Daybook, Skip, Suite, is_ready, until
from support.ports import allocate
from support.wire import JSON_TYPE, ask, bearer, equal, event, holds, replay

HOUR = 3_600
DAY = 24 * HOUR
TIMEOUT = 120


def daily(policy: str) -> tuple[str, ...]:
    return ("--compact-every", "24h", "--compact-policy", policy)


def seconds(text: str) -> float:
    return datetime.fromisoformat(text).timestamp()


def faketime_library() -> str:
    for library in Path("/usr").glob("lib/*/faketime/libfaketimeMT.so.1"):
        return str(library)
    raise Skip("libfaketime is not installed")


class Store:
    """`daybook serve` with a wall clock that the test moves."""

    def __init__(self, directory: Path) -> None:
        self.directory = directory
        self.library = faketime_library()
        self.port = allocate(1)
        self.process: Daybook | None = None
        self.offset = 0
        self.move_clock(0)

    def start(self, *flags: str, **variables: str) -> Daybook:
        self.stop()
        variables |= {
            "LD_PRELOAD": self.library,
            "FAKETIME_TIMESTAMP_FILE": str(self.directory / "clock"),
            "FAKETIME_NO_CACHE": "1",
            "FAKETIME_DONT_FAKE_MONOTONIC": "1",
        }
        places = ("--data", str(self.directory / "data"), "--listen", f"127.0.0.1:{self.port}")
        process = Daybook("serve", *places, "--request-deadline-ms", "60000", *flags, environment=variables)
        self.process = process
        until(lambda: process.process.poll() is not None or is_ready(self.port), TIMEOUT, "the server starts")
        holds(process.process.poll() is None, f"the server does not start: {process.said()[-600:]}")
        self.token = (self.directory / "data" / "admin-token").read_text(encoding="ascii").strip()
        return process

    def stop(self) -> None:
        if self.process:
            self.process.end(signal.SIGKILL)
            # libfaketime removes these only in its exit handler.
            for name in ("faketime_shm", "sem.faketime_sem"):
                with contextlib.suppress(OSError):
                    os.unlink(f"/dev/shm/{name}_{self.process.pid}")
        self.process = None

    def move_clock(self, distance: int) -> None:
        self.offset += distance
        (self.directory / "clock.new").write_text(f"{self.offset:+}\n")
        os.replace(self.directory / "clock.new", self.directory / "clock")

    def call(self, method: str, target: str, body: object = None) -> Any:
        content = b"" if body is None else json.dumps(body).encode()
        response = ask(self.port, method, target, content, bearer(self.token) + JSON_TYPE, TIMEOUT)
        equal(response.status, 200, f"the status of {target} ({response.body[:300]!r})")
        return response.lines if target == "/v1/events" else response.json

    def command(self, *arguments: str) -> str:
        return self.execute(*arguments).stdout

    def execute(self, *arguments: str, code: int = 0) -> subprocess.CompletedProcess[str]:
        address = f"http://127.0.0.1:{self.port}"
        variables = {**os.environ, "DAYBOOK_TOKEN": self.token, "DAYBOOK_TO": address}
        done = subprocess.run(
            [BINARY, *arguments], env=variables, capture_output=True, text=True, timeout=TIMEOUT, check=False
        )
        equal(done.returncode, code, f"the exit code of {arguments} ({done.stderr})")
        return done

    def post(self, *ids: str, script: str = "first") -> None:
        events = [event(unique_id, application="planox2", script_name=script) for unique_id in ids]
        equal({row["code"] for row in self.call("POST", "/v1/events", events)}, {200}, "the codes of a post")

    def seal(self) -> None:
        through = self.call("POST", "/v1/cluster/seal")["sealed_through"]
        until(lambda: self.status()["nodes"][0]["archived_through"] >= through, TIMEOUT, "it is archived")

    def rows(self) -> list[Any]:
        return [row for row in replay(self.port, self.token) if "unique_id" in row]

    def ids(self) -> list[str]:
        return [row["unique_id"] for row in self.rows()]

    def status(self) -> Any:
        return self.call("GET", "/v1/cluster")

    def await_run(self) -> Any:
        """The status once a run that began within the last hour has completed."""

        def finished() -> Any:
            status = self.status()
            run, node = status["compaction"]["run"], status["nodes"][0]["compaction"]
            is_recent = run and seconds(run["started_at"]) > time.time() + self.offset - HOUR
            return is_recent and run["state"] == "completed" and node["settled"] and status

        return until(finished, TIMEOUT, "a scheduled run completes")

    def pass_day(self) -> Any:
        self.move_clock(DAY + HOUR)
        return self.await_run()

    def await_oldest(self, expected: object) -> None:
        holds("retention" in self.status(), "the status says nothing of retention")
        until(
            lambda: self.status()["retention"].get("oldest_event", "unknown") == expected,
            TIMEOUT,
            f"the oldest event is {expected}",
        )

    def compact(self, policy: str, expected: int) -> None:
        """A dry run that changes nothing, and its run: both count `expected` events."""
        before = (self.rows(), self.segment_count())
        preview = json.loads(self.command("compact", "--policy", policy, "--dry-run", "--json"))
        equal((self.rows(), self.segment_count()), before, "events and segments after the dry run")
        equal(preview["events_gone"], expected, "events that the dry run announces")
        run = json.loads(self.command("compact", "--policy", policy, "--wait", "--json"))
        equal((run["events_compacted"], len(before[0]) - len(self.rows())), (expected, expected), "the run")

    def segment_count(self) -> int:
        return int(self.status()["nodes"][0]["segments"])


def preview_of_open_segment(store: Store) -> None:
    """a dry run counts the open segment, and changes nothing"""
    store.start()
    ids = [f"e-{number}" for number in range(1_000)]
    store.post(*ids)
    store.post(*ids, script="revised")
    store.compact("latest", 1_000)
    store.post("young")
    store.move_clock(31 * DAY)
    store.post("younger")
    store.compact("newer-than:30", 1_001)
    equal(store.ids(), ["younger"], "what stays")


def preview_across_segments(store: Store) -> None:
    """a dry run sees revisions of sealed events in the open segment, and holds, over several pages"""
    store.start()
    for number in range(6):
        store.post(f"e-{number}", "often", "held", script=str(number))
        store.seal()
    store.post("e-0", "e-5", "often", "held", "new", script="open")
    store.call("POST", "/v1/holds", {"unique_id": "held", "reason": "case"})
    store.compact("latest", 2 + 6)
    store.compact("latest", 0)


def schedule_by_age(store: Store) -> None:
    """a schedule removes expired events from a quiet store, and idle runs make no segment"""
    store.start(*daily("newer-than:3"))
    store.await_run()
    store.post("sealed", "held")
    store.seal()
    store.post("open")
    store.call("POST", "/v1/holds", {"unique_id": "held", "reason": "case"})
    count = store.segment_count()
    for _ in range(2):
        store.pass_day()
    equal((store.ids(), store.segment_count()), (["sealed", "held", "open"], count), "before the bound")
    store.post("young")
    equal(store.pass_day().get("retention", {}).get("held_back", False), False, "held back")
    equal(store.ids(), ["held", "young"], "after the bound")
    store.call("DELETE", "/v1/holds/held")
    for _ in range(2):
        store.pass_day()
    equal(store.ids(), [], "at the end")
    count = store.segment_count()
    for _ in range(3):
        store.pass_day()
    equal(store.segment_count(), count, "segments after idle runs")


def schedule_of_revisions(store: Store) -> None:
    """a schedule of `latest` seals for a revision, and for nothing else"""
    store.start(*daily("latest"))
    store.await_run()
    store.post("a", "b")
    store.pass_day()
    equal(store.segment_count(), 1, "segments without a revision")
    store.post("a", script="revised")
    store.pass_day()
    equal(store.ids(), ["b", "a"], "what stays")
    count = store.segment_count()
    store.pass_day()
    equal(store.segment_count(), count, "segments after an idle run")
    holds("latest every 24h (removes earlier revisions, not old" in store.command("status"), "the status")


def manual_runs(store: Store) -> None:
    """runs by hand with another policy do not postpone the schedule"""
    store.start(*daily("newer-than:1"))
    store.await_run()
    store.post("a")
    store.move_clock(20 * HOUR)
    store.command("compact", "--wait")
    holds("retention" in store.status(), "the status says nothing of retention")
    store.move_clock(5 * HOUR)
    until(lambda: store.ids() == [], TIMEOUT, "the expired event goes")


def clock_jump(store: Store) -> None:
    """after a clock jump each run advances two intervals, across restarts, until a run by hand"""
    store.start(*daily("newer-than:30"))
    store.await_run()
    store.post("a")
    store.seal()
    store.post("b")
    store.seal()
    bound = seconds(store.status()["compaction"]["run"]["started_at"]) - 30 * DAY

    def check_held_back() -> None:
        nonlocal bound
        store.await_run()
        equal(store.ids(), ["a", "b"], "the events after a jump")
        bound += 2 * DAY
        retention = store.status()["retention"]
        equal((retention["held_back"], round(seconds(retention["time_bound"]) - bound, 3)), (True, 0), "held")

    store.move_clock(400 * DAY)
    check_held_back()
    holds("retention is held back" in store.command("status"), "the command does not say so")
    # The previous bound is then neither in the newest run nor in the newest segment.
    store.command("compact", "--wait")
    store.stop()
    store.move_clock(400 * DAY)
    store.start(*daily("newer-than:30"))
    check_held_back()
    store.start(*daily("newer-than:30"))
    until(lambda: store.status()["retention"]["held_back"], TIMEOUT, "a restarted server says so")
    store.pass_day()
    check_held_back()
    store.compact("newer-than:30", 2)
    equal(store.status()["retention"]["held_back"], False, "held back after a run by hand")
    equal(store.pass_day()["retention"]["held_back"], False, "held back a day later")


def jump_and_correct(store: Store) -> None:
    """Leaves the events "a" and "b", one run that was held back, and a log 400 days ahead of the clock."""
    store.start(*daily("newer-than:30"))
    store.await_run()
    store.post("a", "b")
    store.move_clock(400 * DAY)
    store.await_run()
    store.stop()
    store.move_clock(-400 * DAY)
    store.start(*daily("newer-than:30"))

    def is_known() -> bool:
        status = store.status()
        return bool(status["retention"]["held_back"] and status["nodes"][0].get("log_ahead_ms"))

    until(is_known, TIMEOUT, "the status shows the bound and the log's time")


def abandoned_runs(store: Store) -> None:
    """a run by hand that fails does not move the bound, before or after a restart"""
    jump_and_correct(store)
    bound = store.status()["retention"]["time_bound"]
    # The second round finds a failed run that is not the newest.
    for _ in range(2):
        run = store.execute("compact", "--policy", "newer-than:30", "--wait", "--json", code=1)
        equal(json.loads(run.stdout)["state"], "no-majority", "the run by hand")
        equal(store.status()["retention"]["time_bound"], bound, "the bound after a failed run")
        store.start(*daily("newer-than:30"))
        found = until(lambda: store.status()["retention"]["time_bound"], TIMEOUT, "the bound is known")
        equal(found, bound, "the bound after a restart")
    store.command("compact", "--wait")
    store.stop()
    store.move_clock(402 * DAY)
    store.start(*daily("newer-than:30"))
    store.await_run()
    equal(store.ids(), ["a", "b"], "the events once the wrong clock is back")
    advance = seconds(store.status()["retention"]["time_bound"]) - seconds(bound)
    equal(round(advance, 3), 2 * DAY, "the advance of the bound")


def log_ahead(store: Store) -> None:
    """while the log's time is ahead, the status advises no run, and a dry run says that it would fail"""
    jump_and_correct(store)
    text = store.command("status")
    holds("catch up" not in text and "retention is paused: the log's time" in text, text)
    warning = "a run would fail now and remove nothing"
    by_age = ("compact", "--policy", "newer-than:30", "--dry-run")
    holds(warning in store.execute(*by_age).stderr, "no warning by age")
    holds("warning" not in store.execute("compact", "--dry-run").stderr, "a warning for `latest`")
    store.stop()
    store.move_clock(400 * DAY + HOUR)
    store.start(*daily("newer-than:30"))
    until(lambda: "catch up" in store.command("status"), TIMEOUT, "the advice returns")
    holds("warning" not in store.execute(*by_age).stderr, "a warning once the clock is there")


def first_run(store: Store) -> None:
    """the first scheduled run uses the full bound"""
    store.start()
    store.post("a")
    store.command("compact", "--wait")
    store.post("b")
    store.stop()
    store.move_clock(400 * DAY)
    store.start(*daily("newer-than:365"))
    status = store.await_run()
    equal((store.ids(), status.get("retention", {}).get("held_back")), ([], False), "events, and held back")


def status_lines(store: Store) -> None:
    """the status shows the policy and the oldest event that is neither compacted nor erased"""
    store.start()
    store.await_oldest(None)
    holds("retention: no schedule, events are kept\noldest event: none\n" in store.command("status"), "empty")
    store.post("a", "b", "c")
    a, b, c = ({name: row[name] for name in ("sequence", "recorded_at")} for row in store.rows())
    store.await_oldest(a)
    store.post("a", script="revised")
    store.command("compact", "--wait")
    store.await_oldest(b)
    store.command("erase", "b", "--reason", "request")
    store.await_oldest(c)
    store.start("--compact-every", "7d", "--compact-policy", "newer-than:365")
    store.await_oldest(c)
    retention = store.status()["retention"]
    equal((retention["policy"], retention["every_seconds"]), ("newer-than:365", 7 * DAY), "the policy")
    text = store.command("status")
    holds("retention: newer-than:365 every 7d" in text, text)
    holds(f"oldest event: sequence {c['sequence']}, recorded {c['recorded_at']}\n" in text, text)


def misspelt_variable(store: Store) -> None:
    """a server names a misspelt variable without its value, and starts"""
    variables = {"DAYBOOK_COMPACT_EVERYY": "secret", "DAYBOOK_COMPACT_POLICY": "newer-than:9"}
    log = store.start(**variables, DAYBOOK_TOKEN="t", DAYBOOK_JSON="false").said()
    holds("EVERYY is not a setting and is ignored; did you mean DAYBOOK_COMPACT_EVERY?" in log, log)
    holds("--compact-policy newer-than:9 has no effect without --compact-every" in log, log)
    holds("secret" not in log and "_TOKEN" not in log and "_JSON" not in log, log)


CHECKS: tuple[Callable[[Store], None], ...] = (
    preview_of_open_segment,
    preview_across_segments,
    schedule_by_age,
    schedule_of_revisions,
    manual_runs,
    clock_jump,
    abandoned_runs,
    log_ahead,
    first_run,
    status_lines,
    misspelt_variable,
)


@contextlib.contextmanager
def new_store() -> Iterator[Store]:
    with tempfile.TemporaryDirectory(prefix="daybook-") as directory:
        store = Store(Path(directory))
        try:
            yield store
        finally:
            store.stop()


def main() -> int:
    suite = Suite()
    for check in CHECKS:
        with suite.check(check.__doc__), new_store() as store:
            check(store)
    return int(suite.finish())


if __name__ == "__main__":
    sys.exit(main())
