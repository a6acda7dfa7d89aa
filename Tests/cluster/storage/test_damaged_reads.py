"""One `daybook serve` with a damaged archived segment: what reading commands, `doctor` and `status` say."""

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
