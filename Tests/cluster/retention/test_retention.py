"""Retention: a dry run equals its run, a schedule removes what is due, and a clock jump deletes nothing."""

import json
from datetime import datetime

import pytest
from support.cluster import TIMEOUT
from support.expiry import event_ids, events, record
from support.fake_clock import DAY, HOUR
from support.harness import until
from support.retention_runs import is_recent

pytestmark = pytest.mark.cluster(serve=True, fake_clock=True)


def daily(policy):
    return ("--compact-every", "24h", "--compact-policy", policy)


def scheduled(policy):
    return pytest.mark.cluster(serve=True, fake_clock=True, flags=daily(policy))


def seconds(text):
    return datetime.fromisoformat(text).timestamp()


def await_run(cluster):
    """The status once a run that began within the last hour has completed."""

    def finished():
        status = cluster.status()
        run, node = status["compaction"]["run"], status["nodes"][0]["compaction"]
        return run and is_recent(cluster, run) and run["state"] == "completed" and node["settled"] and status

    return until(finished, TIMEOUT, "a scheduled run completes")


def pass_day(cluster):
    cluster.clock.move(DAY + HOUR)
    return await_run(cluster)


def await_oldest(cluster, expected):
    assert "retention" in cluster.status()
    until(
        lambda: cluster.status()["retention"].get("oldest_event", "unknown") == expected,
        TIMEOUT,
        f"the oldest event is {expected}",
    )


def compact(cluster, policy, expected):
    """A dry run that changes nothing, and its run: both count `expected` events."""
    before = (events(cluster), segment_count(cluster))
    preview = cluster.run("compact", "--policy", policy, "--dry-run", "--json").json
    assert (events(cluster), segment_count(cluster)) == before
    assert preview["events_gone"] == expected
    run = cluster.run("compact", "--policy", policy, "--wait", "--json").json
    assert (run["events_compacted"], len(before[0]) - len(events(cluster))) == (expected, expected)


def segment_count(cluster):
    return int(cluster.status()["nodes"][0]["segments"])


def test_a_dry_run_counts_the_open_segment_and_changes_nothing(cluster):
    ids = [f"e-{number}" for number in range(1_000)]
    record(cluster, *ids)
    record(cluster, *ids, script_name="revised")
    compact(cluster, "latest", 1_000)
    record(cluster, "young")
    cluster.clock.move(31 * DAY)
    record(cluster, "younger")
    compact(cluster, "newer-than:30", 1_001)
    assert event_ids(cluster) == ["younger"]


def test_a_dry_run_sees_revisions_and_holds_across_segments(cluster):
    """A dry run sees revisions of sealed events in the open segment, and holds, over several pages."""
    for number in range(6):
        record(cluster, f"e-{number}", "often", "held", script_name=str(number))
        cluster.seal()
    record(cluster, "e-0", "e-5", "often", "held", "new", script_name="open")
    cluster.call("POST", "/v1/holds", {"unique_id": "held", "reason": "case"})
    compact(cluster, "latest", 2 + 6)
    compact(cluster, "latest", 0)


@scheduled("newer-than:3")
def test_a_schedule_removes_old_events_from_a_quiet_store(cluster):
    """A schedule removes expired events from a quiet store, and idle runs make no segment."""
    await_run(cluster)
    record(cluster, "sealed", "held")
    cluster.seal()
    record(cluster, "open")
    cluster.call("POST", "/v1/holds", {"unique_id": "held", "reason": "case"})
    count = segment_count(cluster)
    for _ in range(2):
        pass_day(cluster)
    assert (event_ids(cluster), segment_count(cluster)) == (["sealed", "held", "open"], count)
    record(cluster, "young")
    assert pass_day(cluster).get("retention", {}).get("held_back", False) is False
    assert event_ids(cluster) == ["held", "young"]
    cluster.call("DELETE", "/v1/holds/held")
    for _ in range(2):
        pass_day(cluster)
    assert event_ids(cluster) == []
    count = segment_count(cluster)
    for _ in range(3):
        pass_day(cluster)
    assert segment_count(cluster) == count


@scheduled("latest")
def test_a_schedule_of_latest_seals_only_for_a_revision(cluster):
    await_run(cluster)
    record(cluster, "a", "b")
    pass_day(cluster)
    assert segment_count(cluster) == 1
    record(cluster, "a", script_name="revised")
    pass_day(cluster)
    assert event_ids(cluster) == ["b", "a"]
    count = segment_count(cluster)
    pass_day(cluster)
    assert segment_count(cluster) == count
    assert "latest every 1 d (removes earlier revisions, not old" in cluster.run("status").stdout


@scheduled("newer-than:1")
def test_runs_by_hand_do_not_postpone_the_schedule(cluster):
    """Runs by hand with another policy do not postpone the schedule."""
    await_run(cluster)
    record(cluster, "a")
    cluster.clock.move(20 * HOUR)
    cluster.run("compact", "--wait")
    assert "retention" in cluster.status()
    cluster.clock.move(5 * HOUR)
    until(lambda: event_ids(cluster) == [], TIMEOUT, "the expired event goes")


@scheduled("newer-than:30")
def test_after_a_clock_jump_each_run_advances_two_intervals(cluster):
    """After a clock jump each run advances two intervals, across restarts, until a run by hand."""
    await_run(cluster)
    record(cluster, "a")
    cluster.seal()
    record(cluster, "b")
    cluster.seal()
    bound = seconds(cluster.status()["compaction"]["run"]["started_at"]) - 30 * DAY

    def check_held_back():
        nonlocal bound
        await_run(cluster)
        assert event_ids(cluster) == ["a", "b"]
        bound += 2 * DAY
        retention = cluster.status()["retention"]
        assert (retention["held_back"], round(seconds(retention["time_bound"]) - bound, 3)) == (True, 0)

    cluster.clock.move(400 * DAY)
    check_held_back()
    assert "Retention is held back" in cluster.run("status").stdout
    # The previous bound is then neither in the newest run nor in the newest segment.
    cluster.run("compact", "--wait")
    cluster.kill()
    cluster.clock.move(400 * DAY)
    cluster.start_all()
    check_held_back()
    cluster.start_all()
    until(lambda: cluster.status()["retention"]["held_back"], TIMEOUT, "a restarted server says so")
    pass_day(cluster)
    check_held_back()
    compact(cluster, "newer-than:30", 2)
    assert cluster.status()["retention"]["held_back"] is False, "held back after a run by hand"
    assert pass_day(cluster)["retention"]["held_back"] is False


def jump_and_correct(cluster):
    """Leaves the events "a" and "b", one run that was held back, and a log 400 days ahead of the clock."""
    await_run(cluster)
    record(cluster, "a", "b")
    cluster.clock.move(400 * DAY)
    await_run(cluster)
    cluster.kill()
    cluster.clock.move(-400 * DAY)
    cluster.start_all()

    def is_known():
        status = cluster.status()
        return bool(status["retention"]["held_back"] and status["nodes"][0].get("log_ahead_ms"))

    until(is_known, TIMEOUT, "the status shows the bound and the log's time")


@scheduled("newer-than:30")
def test_a_failed_run_by_hand_does_not_move_the_bound(cluster):
    """A run by hand that fails does not move the bound, before or after a restart."""
    jump_and_correct(cluster)
    bound = cluster.status()["retention"]["time_bound"]
    # The second round finds a failed run that is not the newest.
    for _ in range(2):
        run = cluster.run("compact", "--policy", "newer-than:30", "--wait", "--json", code=1)
        assert json.loads(run.stdout)["state"] == "no-majority"
        assert cluster.status()["retention"]["time_bound"] == bound
        cluster.start_all()
        found = until(lambda: cluster.status()["retention"]["time_bound"], TIMEOUT, "the bound is known")
        assert found == bound
    cluster.run("compact", "--wait")
    cluster.kill()
    cluster.clock.move(402 * DAY)
    cluster.start_all()
    await_run(cluster)
    assert event_ids(cluster) == ["a", "b"]
    advance = seconds(cluster.status()["retention"]["time_bound"]) - seconds(bound)
    assert round(advance, 3) == 2 * DAY


@scheduled("newer-than:30")
def test_no_run_is_advised_while_the_log_is_ahead(cluster):
    """While the log's time is ahead, the status advises no run, and a dry run says that it would fail."""
    jump_and_correct(cluster)
    text = cluster.run("status").stdout
    assert "catch up" not in text and "Retention is paused: the log's time" in text, text
    warning = "a compaction would fail now and remove nothing"
    by_age = ("compact", "--policy", "newer-than:30", "--dry-run")
    assert warning in cluster.run(*by_age).stderr
    assert "warning" not in cluster.run("compact", "--dry-run").stderr
    cluster.kill()
    cluster.clock.move(400 * DAY + HOUR)
    cluster.start_all()
    until(lambda: "catch up" in cluster.run("status").stdout, TIMEOUT, "the advice returns")
    assert "warning" not in cluster.run(*by_age).stderr, "a warning once the clock is there"


def test_the_first_scheduled_run_uses_the_full_bound(cluster):
    record(cluster, "a")
    cluster.run("compact", "--wait")
    record(cluster, "b")
    cluster.kill()
    cluster.clock.move(400 * DAY)
    cluster.start_all(*daily("newer-than:365"))
    status = await_run(cluster)
    assert (event_ids(cluster), status.get("retention", {}).get("held_back")) == ([], False)


def test_the_status_shows_the_policy_and_the_oldest_event(cluster):
    """The status shows the policy and the oldest event that is neither compacted nor erased."""
    await_oldest(cluster, None)
    assert "retention: no schedule, events are kept\noldest event: none\n" in cluster.run("status").stdout
    record(cluster, "a", "b", "c")
    a, b, c = ({name: row[name] for name in ("sequence", "recorded_at")} for row in events(cluster))
    await_oldest(cluster, a)
    record(cluster, "a", script_name="revised")
    cluster.run("compact", "--wait")
    await_oldest(cluster, b)
    cluster.run("erase", "b", "--reason", "request")
    await_oldest(cluster, c)
    cluster.start_all("--compact-every", "7d", "--compact-policy", "newer-than:365")
    await_oldest(cluster, c)
    retention = cluster.status()["retention"]
    assert (retention["policy"], retention["every_seconds"]) == ("newer-than:365", 7 * DAY)
    text = cluster.run("status").stdout
    assert "retention: newer-than:365 every 7 d" in text, text
    assert f"oldest event: sequence {c['sequence']}, recorded {c['recorded_at']}\n" in text, text


def test_a_misspelt_variable_is_named_without_its_value(start_cluster):
    variables = {"DAYBOOK_COMPACT_EVERYY": "secret", "DAYBOOK_COMPACT_POLICY": "newer-than:9"}
    log = start_cluster(environment=variables | {"DAYBOOK_TOKEN": "t", "DAYBOOK_JSON": "false"}).log()
    assert "EVERYY is not a setting and is ignored; did you mean DAYBOOK_COMPACT_EVERY?" in log, log
    assert "--compact-policy newer-than:9 has no effect without --compact-every" in log, log
    assert "secret" not in log and "_TOKEN" not in log and "_JSON" not in log, log
