"""One `daybook serve` with a damaged archived segment: what reading commands, `doctor` and `status` say."""

from datetime import UTC, datetime

import pytest
from support.cluster import TIMEOUT
from support.files import flip, segments
from support.harness import until
from support.stored_files import plain_bytes
from support.wire import event, json_lines

ADVICE = "cannot be read until their file is repaired: run `daybook doctor`"
MARK = b"DamagedScript"
# More than the first slice of a read, so that its response has begun when it meets the damage.
INTACT_COUNT = 20
AT_DAMAGE = ("--from", str(INTACT_COUNT), "--wait", "0")
RESTART_FLAGS = ("--segment-bytes", "65536", "--election-timeout-ms", "50")


def fill(server):
    """Archives intact events, then one with the mark in a segment of its own, then further ones."""
    intact = [event(f"intact-{number}", notes=["x" * 60000]) for number in range(INTACT_COUNT)]
    marked = [event("damaged", script_name=MARK.decode())]
    kind = [("Content-Type", "application/x-ndjson")]
    for events in (intact, marked, [event("later")], [event("last")]):
        assert server.ask("POST", "/v1/events?strict=true", json_lines(events), headers=kind).status == 200
        server.seal()
    # An export ends at the newest checkpoint, which has to cover the marked event.
    target = f"/tlog/proof?sequence={INTACT_COUNT + 2}"
    until(lambda: server.ask("GET", target).status == 200, TIMEOUT, "the events are signed")
    server.run("export", "-o", server.directory / "signed.tar")


def flip_mark(server):
    """Damages the marked event while the server is stopped, and undoes that the second time."""
    server.stop()
    (path,) = [path for path in segments(server.files()) if MARK[1:] in plain_bytes(path)]
    flip(path, plain_bytes(path).index(MARK[1:]) - 1)
    server.start_all(*RESTART_FLAGS)


@pytest.fixture(scope="class")
def damaged(start_cluster):
    server = start_cluster(serve=True, flags=("--checkpoint-every-s", "1"))
    fill(server)
    flip_mark(server)
    return server


class TestDamagedSegment:
    @pytest.mark.parametrize(
        "words",
        [
            ("replay", *AT_DAMAGE),
            ("export", *AT_DAMAGE, "-o", "events.csv"),
            ("search", "nothing"),
            ("history", "damaged"),
        ],
        ids=lambda words: words[0],
    )
    def test_a_read_names_the_damage_and_the_remedy_and_exits_with_1(self, damaged, scratch, words):
        output = damaged.run(*words, code=1, cwd=scratch).output
        assert ADVICE in output
        assert ".segment is damaged at offset" in output
        assert "go on with" not in output

    def test_replay_says_where_to_continue_after_the_repair(self, damaged):
        output = damaged.run("replay", *AT_DAMAGE, code=1).output
        assert f"After the repair, continue with --from {INTACT_COUNT}" in output

    def test_a_tar_export_that_breaks_off_at_the_damage_exits_with_1(self, damaged, scratch):
        assert ADVICE in damaged.run("export", "--wait", "0", "-o", scratch / "events.tar", code=1).output

    def test_events_after_the_damage_are_readable(self, damaged):
        assert '"later"' in damaged.run("replay", "--from", str(INTACT_COUNT + 1)).stdout

    def test_doctor_reports_the_damage_that_a_read_has_met(self, damaged):
        until(
            lambda: "damage-unmended" in damaged.run("doctor", "--json", code=None).stdout,
            TIMEOUT,
            "doctor finds damage-unmended",
            0.5,
        )

    def test_status_reports_the_damage_and_promises_no_repair(self, damaged):
        output = damaged.run("status").output
        assert "has damaged entries" in output and "no reachable node has an intact copy" in output

    def test_with_the_file_restored_reads_succeed_and_nothing_is_reported(self, damaged):
        flip_mark(damaged)
        assert MARK.decode() in damaged.run("history", "damaged", "--json").stdout
        assert "damaged entries" not in damaged.run("status", code=None).output
        assert damaged.stop() == 0


@pytest.fixture(scope="class")
def monitored(start_cluster):
    """A monitored server with three runs in one archived segment, of which the second is damaged."""
    server = start_cluster(serve=True, flags=("--columns", "off"))
    server.run("monitor", "create", "all", "--all-scripts")
    for script in ("Before", MARK.decode(), "After"):
        post_run(server, script)
    for _ in range(3):
        server.seal()
        post_run(server, "Later")
    flip_mark(server)
    return server


def post_run(server, script, **fields):
    now = datetime.now(UTC).isoformat()
    server.append([event(now, script_name=script, start_time=now, stop_time=now, **fields)])


def listed_scripts(server):
    done = server.run("scripts", "--json")
    assert done.json["damaged"] and not done.json["complete"]
    assert "damaged events were skipped" in done.output
    assert done.json["may_lack"] == ["damaged"]
    return {row["script_name"] for row in done.json["scripts"]}


def assert_failure_is_noticed(server, script):
    post_run(server, script, notes=[{"error": "no paper"}])
    until(lambda: script in server.run("incidents").stdout, TIMEOUT, "the monitor opens an incident", 0.3)


class TestBesideDamage:
    def test_a_replay_returns_every_event_before_the_damaged_one(self, monitored):
        done = monitored.run("replay", "--wait", "0", code=1)
        assert '"Before"' in done.stdout and '"After"' not in done.stdout
        assert ADVICE in done.output

    def test_scripts_lacks_only_the_damaged_run_and_says_so(self, monitored):
        assert listed_scripts(monitored) == {"Before", "After", "Later"}

    @pytest.mark.parametrize("words", [("search",), ("search", "--sort", "start_time"), ("report", "scripts")])
    def test_searches_and_counts_skip_it_only_on_request(self, monitored, words):
        assert ADVICE in monitored.run(*words, code=1).output
        done = monitored.run(*words, "--skip-damaged")
        assert "Before" in done.stdout and "After" in done.stdout
        assert "damaged events were skipped" in done.stderr

    def test_a_monitor_goes_on_and_says_what_it_skipped(self, monitored):
        assert_failure_is_noticed(monitored, "Payroll")
        assert "monitors skipped damaged events" in monitored.log()

    @pytest.mark.parametrize("suffix", ["segment", "places"])
    def test_a_lost_file_is_skipped_too(self, monitored, suffix):
        monitored.stop()
        min(monitored.files().glob(f"0*.{suffix}")).unlink()
        monitored.start_all(*RESTART_FLAGS)
        assert listed_scripts(monitored) & {"Before", "After", "Later"} == {"Later"}
        assert_failure_is_noticed(monitored, f"Without-{suffix}")
