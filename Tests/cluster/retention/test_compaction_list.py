"""`compaction list` has each run with its result, through restarts and leaders, until its records expire."""

import re

import pytest
from support.expiry import APPLICATION, events, expire, expiring, record
from support.retention_runs import await_run, confirm
from support.wire import event

IDS = [f"run-{number}" for number in range(200)]


def runs(cluster):
    return cluster.run("compaction", "list", "--json").json["runs"]


def summary(run):
    return (run["policy"], run["scheduled"], run["result"], run["revisions_removed"])


@pytest.mark.cluster(**expiring(3) | {"election_ms": 500, "token_flags": ("--application", APPLICATION)})
class TestList:
    def test_a_new_cluster_has_no_runs_and_an_application_may_not_ask(self, cluster):
        assert cluster.call("GET", "/v1/compactions") == {"runs": [], "next": None}
        assert "permission-denied" in cluster.run("compaction", "list", token=cluster.token, code=1).stderr

    def test_a_run_by_hand_has_its_author_and_figures(self, cluster, rng):
        for _ in range(3):
            # A stub is larger than a revision that compresses well.
            cluster.append(
                event(name, application=APPLICATION, notes=[rng.randbytes(200).hex()]) for name in IDS
            )
        cluster.run("compact", "--wait")
        (run,) = runs(cluster)
        assert summary(run) == ("latest", False, "completed", 2 * len(IDS))
        assert run["bytes_freed"] > 0
        begin, end = (
            row for row in cluster.replay("resource=administration") if "compactions/" in row["action"]
        )
        assert (end["action"], end["written_by"]) == ("compactions/end", "compaction")
        assert (run["sequence"], run["written_by"]) == (begin["sequence"], cluster.admin_token.split("_")[2])
        assert (run["started_at"], run["ended_at"]) == (begin["recorded_at"], end["recorded_at"])
        status = cluster.status()["compaction"]["run"]
        assert (status["revisions_removed"], status["bytes_freed"]) == (2 * len(IDS), run["bytes_freed"])

    def test_an_erasure_is_no_run_and_a_run_without_effect_has_zeros(self, cluster):
        cluster.run("erase", IDS[0], "--reason", "request", "--wait")
        cluster.run("compact", "--policy", "newer-than:30", "--wait")
        newest, _ = runs(cluster)
        assert (*summary(newest), newest["bytes_freed"]) == ("newer-than:30", False, "completed", 0, 0)

    def test_scheduled_runs_are_marked(self, cluster):
        record(cluster, *IDS[1:11], notes=["again"])
        first = confirm(cluster, "--policy", "latest")["compaction"]["run"]
        record(cluster, *IDS[1:4], notes=["once more"])
        cluster.seal()
        cluster.advance(1.1)
        await_run(cluster, first["id"])
        cluster.run("retention", "clear", "--confirm")
        listed = runs(cluster)
        assert [summary(run) for run in listed[:2]] == [
            ("latest", True, "completed", count) for count in (3, 10)
        ]
        table = cluster.run("compaction", "list").stdout.splitlines()
        assert ["schedule" in line for line in table[1:]] == [True, True, False, False]
        assert all(word in table[-1].split() for word in ("latest", "completed", "400")), table

    def test_pages_continue_before_a_sequence(self, cluster):
        first = cluster.call("GET", "/v1/compactions?limit=3")
        second = cluster.call("GET", f"/v1/compactions?limit=3&before={first['next']}")
        assert (len(first["runs"]), second["next"]) == (3, None)
        assert first["runs"] + second["runs"] == runs(cluster)
        for query in ("limit=0", "limit=x", "before=-1"):
            assert cluster.ask("GET", f"/v1/compactions?{query}").status == 400, query

    def test_the_list_outlives_the_leader_and_a_restart_of_all(self, cluster):
        listed = runs(cluster)
        cluster.kill_leader()
        assert runs(cluster) == listed
        cluster.stop_all()
        cluster.start_all()
        assert runs(cluster) == listed

    def test_old_runs_expire_with_their_records_and_stubs_are_not_counted(self, cluster):
        whole = len(events(cluster))
        cluster.advance(10)
        record(cluster, "new")
        expire(cluster, 5)
        assert [summary(run) for run in runs(cluster)] == [("expire:5", False, "completed", whole)]
        assert "may be missing" in cluster.run("compaction", "list").stderr
        actions = [row["action"] for row in cluster.replay("resource=administration")]
        assert [name for name in actions if "compactions/" in name] == [
            "compactions/create",
            "compactions/end",
        ]


def test_a_first_compaction_leads_with_what_the_removal_freed(server, rng):
    """Sealing writes the index and tree of the open segment, which may outweigh what goes."""
    starts = [event(f"run-{number}", notes=[rng.randbytes(60).hex()]) for number in range(300)]
    server.append(starts + [start | {"stop_time": "2026-11-24T03:12:00Z"} for start in starts])
    for flag, lead in (("--dry-run", "the removal would free"), ("--wait", "the removal freed")):
        text = server.run("compact", flag).stdout
        assert "300 revisions" in text
        before, found, after = text.lower().partition(lead)
        assert found and re.match(r" (about )?[\d.]+ kib", after), text
        assert "apart from that" in after, text
        assert not re.search("grow|grew", before), text
