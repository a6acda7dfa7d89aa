"""`compaction stop` ends a run for good, and leaves erasures and the schedule alone.

A run by age waits here, because the clock of one follower is wrong and the other one is silent.
"""

from types import SimpleNamespace

import pytest
from support.breakpoints import Breakpoint
from support.cluster import TIMEOUT
from support.expiry import APPLICATION, events, expiring, record
from support.fake_clock import HOUR, FakeClock
from support.harness import until
from support.removal_records import ACTION as REMOVAL_ACTION
from support.retention_runs import await_run
from support.stored_files import NO_COMPRESSION, holding

POLICY = "newer-than:5"
EVENT_COUNT = 1_200
SECRET = "a-note-that-must-go"


def runs(cluster):
    return cluster.call("GET", "/v1/compactions")["runs"]


def actions(cluster):
    return [row["action"] for row in cluster.replay("resource=administration")]


def findings(cluster):
    rows = cluster.run("doctor", "--json", code=None).json["findings"]
    notifications = cluster.call("POST", "/api/v1/notifications/index", {})["data"]["results"]
    return [row for row in rows + notifications if "compaction" in str(row)]


@pytest.fixture(scope="class")
def followers(cluster):
    """Records old events in more segments than two steps take."""
    for start in range(0, EVENT_COUNT, 40):
        record(cluster, *(f"old-{number}" for number in range(start, start + 40)), notes=["x" * 1_000])
    cluster.seal()
    cluster.advance(10)
    record(cluster, "new", notes=[SECRET])
    leader = cluster.leader()
    wrong, silent = (node for node in cluster.founders if node != leader)
    clock = FakeClock(cluster.directory / "wrong-clock")
    clock.move(cluster.clock.offset - HOUR)
    cluster.restart(wrong, environment=clock.environment)
    return SimpleNamespace(leader=leader, wrong=wrong, silent=silent)


@pytest.mark.cluster(**expiring(3) | {"token_flags": ("--application", APPLICATION)})
@pytest.mark.usefixtures("followers")
class TestStop:
    def test_without_a_run_or_the_permission_it_is_refused(self, cluster):
        response = cluster.ask("POST", "/v1/compactions/stop")
        assert (response.status, response.json["title"]) == (409, "no-compaction")
        assert "permission-denied" in cluster.run("compaction", "stop", token=cluster.token, code=1).stderr
        assert "compactions/stop" not in actions(cluster)

    def test_it_says_what_is_removed_and_nothing_more_goes(self, cluster, followers):
        output = Breakpoint(cluster.directory, "write", "0*.*.segment*")
        libraries = ":".join(each.environment["LD_PRELOAD"] for each in (output, cluster.clock))
        cluster.restart(
            followers.silent, environment=output.environment | NO_COMPRESSION | {"LD_PRELOAD": libraries}
        )
        cluster.make_leader(followers.leader)
        cluster.call("POST", "/v1/compactions", {"policy": POLICY})
        node = cluster.running[followers.silent]
        with output.holding(node, "a step is done", lambda: REMOVAL_ACTION in actions(cluster)):
            assert [(run["result"], run["ended_at"]) for run in runs(cluster)] == [("under-way", None)]
            stopped = cluster.run("compaction", "stop", "--json").json
        assert (stopped["state"], stopped["policy"].startswith("newer-than")) == ("cancelled", True)
        assert 0 < stopped["revisions_removed"] < EVENT_COUNT
        cluster.until_equal()
        cluster.until_settled()
        assert len(events(cluster)) == EVENT_COUNT + 1 - stopped["revisions_removed"]
        (run,) = runs(cluster)
        assert (run["result"], run["revisions_removed"]) == ("cancelled", stopped["revisions_removed"])
        assert [name for name in actions(cluster) if name.startswith("compactions/")] == [
            f"compactions/{name}" for name in ("create", "stop", "end")
        ]

    def test_the_status_says_that_segments_were_left(self, cluster):
        run = cluster.status()["compaction"]["run"]
        assert 0 < run["done_segments"] < run["segments"]

    def test_its_record_names_the_author(self, cluster):
        (row,) = (
            row for row in cluster.replay("resource=administration") if row["action"] == "compactions/stop"
        )
        assert (row["written_by"], row["client_address"]) == (cluster.admin_token.split("_")[2], "127.0.0.1")

    def test_it_raises_no_finding_and_cannot_be_repeated(self, cluster):
        assert "cancelled" in cluster.run("status", code=None).stdout
        assert findings(cluster) == []
        assert "no-compaction" in cluster.run("compaction", "stop", code=1).stderr

    def test_a_waiting_command_ends_and_an_erasure_goes_on(self, cluster, followers):
        cluster.kill(followers.silent)
        with cluster.spawn("compact", "--policy", POLICY, "--wait") as waiting:
            until(lambda: len(runs(cluster)) == 2, TIMEOUT, "the run begins")
            cluster.run("erase", "new", "--reason", "request")
            assert "revisions" in cluster.run("compaction", "stop").stdout
            assert waiting.wait() != 0
            assert "cancelled" in waiting.said()
        assert (runs(cluster)[0]["result"], runs(cluster)[0]["revisions_removed"]) == ("cancelled", 0)
        until(
            lambda: not holding(cluster.data(followers.leader), SECRET.encode()), TIMEOUT, "it is erased", 0.1
        )

    def test_a_schedule_goes_on_at_its_next_time(self, cluster, followers):
        remaining = len(events(cluster))
        cluster.run("retention", "set", "--policy", POLICY, "--confirm")
        until(lambda: runs(cluster)[0]["scheduled"], TIMEOUT, "the schedule begins a run")
        stopped = cluster.call("POST", "/v1/compactions/stop")
        cluster.restart(followers.silent)
        cluster.restart(followers.wrong)
        cluster.restart(cluster.kill_leader())
        until(lambda: cluster.status().get("retention", {}).get("next_run_at"), TIMEOUT, "a run is planned")
        assert [run["result"] for run in runs(cluster)] == ["cancelled"] * 3
        assert findings(cluster) == []
        cluster.advance(1.1)
        await_run(cluster, stopped["id"])
        newest, *earlier = runs(cluster)
        assert (newest["scheduled"], newest["revisions_removed"], len(earlier)) == (True, remaining, 3)
        assert events(cluster) == []


def test_a_stop_right_after_a_setting_meets_the_run_that_is_about_to_begin(start_cluster):
    """The schedule first searches the newest segments for something to remove."""
    cluster = start_cluster(**expiring(1))
    for number in range(3):
        for notes in ("first", "second"):
            record(cluster, *(f"run-{number}-{each}" for each in range(200)), notes=[notes * 100])
        setting = {"policy": "latest", "every_seconds": 86_400 + number, "confirm": True}
        cluster.call("POST", "/v1/retention", setting)
        response = cluster.ask("POST", "/v1/compactions/stop")
        listed = runs(cluster)
        assert len(listed) == number + 1
        assert listed[0]["result"] == (response.json["state"] if response.status == 200 else "completed")
