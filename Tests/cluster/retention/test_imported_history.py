"""Imported history: holds by start time, its period of recording, and the previews of its removal."""

import pytest
from support.expiry import event_ids, expiring, record
from support.screen import compact_at_terminal

NEW_YORK = {"TZ": "America/New_York"}
MARCH = ("--since", "2020-03", "--before", "2020-04-01")
# In the order of the log. The clocks of New York change within this March.
STARTS = [
    ("february", "2020-02-29 23:59:59"),
    ("first", "2020-03-01 00:00:00"),
    ("april", "2020-04-01 00:00:00"),
    ("moved-out", "2020-03-10 12:00:00"),
    ("moved-in", "2020-05-10 12:00:00"),
    ("last", "2020-03-31 23:59:59"),
    ("moved-in", "2020-03-11 12:00:00"),
    ("moved-out", "2020-05-11 12:00:00"),
]
HELD = ["first", "moved-out", "moved-in", "last"]
OTHERS = [f"other-{number}" for number in range(70)]


def set_zone(cluster, zone):
    cluster.call("POST", "/api/v1/applications/update", {"slug": "planox2", "time_zone": zone})


@pytest.mark.cluster(**expiring(1, "--checkpoint-every-s", "1"))
class TestImportedMonth:
    @pytest.fixture(scope="class", autouse=True)
    @classmethod
    def receipts(cls, cluster):
        set_zone(cluster, "America/New_York")
        receipts = [record(cluster, name, start_time=start)[0] for name, start in STARTS[:-1]]
        # The summary of the next segment rules the month out.
        cluster.seal()
        record(cluster, STARTS[-1][0], *OTHERS, start_time=STARTS[-1][1])
        done = cluster.run("hold", "add", "--case", "tax", "--reason", "audit", "--application", "planox2", *MARCH, environment=NEW_YORK)
        assert "at or after 2020-03-01T05:00:00.000000Z and before 2020-04-01T04:00:00.000000Z" in done.stdout
        assert "covers 4 stored events" in done.stdout and "each matching revision" in done.stderr
        set_zone(cluster, "Asia/Tokyo")
        return receipts

    def test_wrong_periods_are_refused(self, cluster):
        for period in ({"since": "soon"}, {"since": "2020-03-01", "before": "2020-03-01"}):
            assert cluster.ask("POST", "/v1/case-holds", {"name": "wrong", "reason": "r"} | period).status == 400
            query = "&".join(map("=".join, period.items()))
            assert cluster.ask("GET", f"/v1/recording-period?{query}").status == 400

    def test_the_look_up_agrees_with_an_erasure(self, cluster):
        asked = [*OTHERS, *dict(STARTS), "unknown"]
        found = cluster.call("POST", "/v1/held-events", {"unique_ids": asked})
        assert found == {"held": [{"unique_id": name, "case": "tax"} for name in HELD], "unchecked": []}
        erasure = cluster.call("POST", "/v1/erasures/batch", {"unique_ids": HELD, "reason": "r"})
        assert {row["outcome"] for row in erasure["results"]} == {"held"}

    def test_a_preview_marks_held_events_beside_its_list(self, cluster):
        words = ("erase", "-q", "id:first OR id:april", "--dry-run")
        done = cluster.run(*words)
        assert done.stdout.startswith("first\napril\n") and "hold" not in done.stdout
        assert done.stderr.count("would not be erased") == 1 and "would not be erased: first\n" in done.stderr
        assert "stay closed for good" in done.stderr
        found = cluster.run(*words, "--json").json
        assert (found["unique_ids"], found["held"], found["holds_checked"]) == (["first", "april"], ["first"], True)

    def test_a_period_selects_events_by_their_corrected_date_as_a_search_does(self, cluster):
        for selection in (
            MARCH,
            ("--before", "2020-04", "-q", "id:moved* OR id:first"),
            ("--filter", "since:2020-05-01"),
            ("-q", "started:2020-05"),
        ):
            listed = cluster.run("erase", *selection, "--dry-run", "--json").json["unique_ids"]
            found = cluster.run("search", *selection, "--limit", "0", "--json").rows
            assert set(listed) == {row["unique_id"] for row in found}

    def test_a_query_of_nearly_everything_is_called_out(self, cluster):
        def warnings(query, *flags):
            return cluster.run("erase", "-q", query, "--dry-run", *flags).stderr

        assert "selects 75 of the 76 events" in warnings("first OR NOT april")
        assert "selects all 76 events" in warnings("application:planox2")
        assert "this query selects" not in warnings("id:other-1*")
        assert "this query selects" not in warnings("application:planox2", *MARCH)

    def test_a_complete_archive_gets_the_period_of_recording(self, cluster, receipts):
        path = cluster.directory / "march.tar"
        period = ("--since", "2020-03-01T05:00Z", "--before", "2020-04-01T04:00Z")
        said = cluster.run("export", "--complete", *period, "-o", path).stderr
        assert f"recorded from {receipts[1]['recorded_at']}" in said
        assert "were imported" in said and "2 events from outside this period" in said
        assert b"2020-03-11 12:00:00" in path.read_bytes() and b"february" not in path.read_bytes()
        unended = cluster.call("GET", "/v1/recording-period?since=2020-01-01&before=2999-01-01&complete=true")
        assert unended == {"recorded_since": "2020-01-01T00:00:00.000000Z", "notes": []}

    def test_a_compaction_by_age_asks_at_a_terminal(self, cluster):
        code, shown = compact_at_terminal(cluster, b"n\n", "--policy", "expire:365")
        assert code == 1 and "would go" in shown and "imported history stays" in shown, shown
        assert cluster.status()["compaction"]["run"] is None
        for typed, flags in ((b"y\n", ()), (b"", ("--confirm",))):
            code, shown = compact_at_terminal(cluster, typed, "--policy", "newer-than:365", "--wait", *flags)
            assert code == 0 and "completed" in shown and ("[y/n]" in shown) == bool(typed), shown

    def test_every_policy_keeps_all_revisions_after_a_restart(self, cluster):
        cluster.seal()
        cluster.kill()
        cluster.advance(31)
        cluster.start_all()
        for policy, free in (("latest", ["february", "april", *OTHERS]), ("newer-than:30", []), ("expire:30", [])):
            cluster.run("compact", "--policy", policy, "--wait")
            assert sorted(event_ids(cluster)) == sorted([*HELD, "moved-in", "moved-out", *free]), policy
