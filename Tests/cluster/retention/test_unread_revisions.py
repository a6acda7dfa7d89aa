"""`compact` asks at a terminal, `latest` spares unread and recent revisions, and only true losses are reported."""

import json

import pytest
from support.cluster import TIMEOUT
from support.harness import until
from support.screen import compact_at_terminal
from support.wire import event

WITH_CLOCK = {"fake_clock": True}


def post(cluster, name, *notes, **fields):
    """Posts a revision for each note, and returns their receipts."""
    return cluster.append([event(name, notes=[note], **fields) for note in notes])


def subscribe(cluster, name, **members):
    cluster.call("POST", "/v1/subscriptions", {"name": name, **members})


def notes(rows):
    return [row["notes"][0] for row in rows if "notes" in row]


def read(cluster, name):
    return notes(cluster.run("replay", "--subscription", name).rows)


def compact(cluster, *flags):
    return cluster.run("compact", "--wait", "--json", *flags).json


def names(readers):
    return {row["name"]: row["revisions"] for row in readers}


def notified(cluster):
    rows = cluster.call("POST", "/api/v1/notifications/index", {"page.size": 50})["data"]["results"]
    return {row.get("sink") or row["subscription"] for row in rows if row["state"].endswith("-compacted")}


def findings(cluster):
    return {row["finding"]: row for row in cluster.status()["findings"]}


def create_paused_sink(cluster, name, *flags):
    """No gateway has its secret, so nothing is sent."""
    cluster.run("sink", "create", name, "--kind", "webhook", f"http://127.0.0.1:{cluster.port + 2}/", *flags)
    cluster.run("sink", "pause", name)


class TestTerminal:
    @pytest.mark.parametrize("flags", [(), ("--json",), ("--policy", "expire:30")], ids=["plain", "json", "expire"])
    def test_it_asks_wherever_its_output_goes(self, server, scratch, flags):
        post(server, "run", "failed", "ok")
        with (scratch / "log").open("w") as log:
            code, shown = compact_at_terminal(server, b"n\n", *flags, stdout=log)
        assert code == 1 and "would go" in shown and "This cannot be undone. [y/n]" in shown, shown
        assert server.status()["compaction"]["run"] is None

    def test_a_yes_compacts_and_leaves_only_the_result_in_the_output(self, server, scratch):
        with (scratch / "log").open("w") as log:
            assert compact_at_terminal(server, b"y\n", "--wait", "--json", stdout=log)[0] == 0
        assert json.loads((scratch / "log").read_text())["events_compacted"] == 1

    def test_confirm_and_a_script_are_not_asked(self, server):
        code, shown = compact_at_terminal(server, b"\n", "--confirm", "--wait")
        assert code == 0 and "[y/n]" not in shown
        assert compact(server)["state"] == "completed"


@pytest.mark.cluster(**WITH_CLOCK)
class TestWaiting:
    def test_preview_result_and_status_name_the_readers_that_latest_waits_for(self, cluster):
        post(cluster, "early", "read by all", "current")
        subscribe(cluster, "slow")
        post(cluster, "run", "failed", "ok")
        create_paused_sink(cluster, "hook")
        post(cluster, "later", "first", "second")
        subscribe(cluster, "quick")
        preview = cluster.run("compact", "--dry-run", "--json").json
        waits = {"slow": 2, "hook": 1}
        assert (preview["events_gone"], preview["readers"], names(preview["waits_for"])) == (1, [], waits)
        done = compact(cluster)
        assert (done["events_compacted"], done["revisions_spared"], names(done["waited_for"])) == (1, 2, waits)
        assert "it waited for subscription slow" in cluster.run("status").stdout
        assert cluster.run("compaction", "list", "--json").json["runs"][0]["revisions_spared"] == 2
        assert notified(cluster) == set() and "compaction-held-up" not in findings(cluster)
        cluster.until_equal()

    def test_an_application_does_not_see_their_names(self, cluster):
        run = cluster.call("GET", "/v1/cluster", token=cluster.token)["compaction"]["run"]
        assert run["revisions_spared"] == 2 and "waited_for" not in run

    def test_a_new_leader_knows_them_and_after_a_week_they_are_findings(self, cluster):
        cluster.start(cluster.kill_leader())
        cluster.until_ready()
        cluster.advance(8)

        def reported():
            rows = cluster.status()["findings"]
            return {row["subject"] for row in rows if row["finding"] == "compaction-held-up"}

        until(lambda: reported() == {"subscription slow", "sink hook"}, TIMEOUT, "both are reported")
        assert read(cluster, "slow") == ["failed", "ok", "first", "second"]
        until(lambda: reported() == {"sink hook"}, TIMEOUT, "only the sink is reported")

    def test_a_later_run_removes_what_has_been_read(self, cluster):
        text = cluster.run("compact", "--wait").stdout
        assert "1 revision compacted away" in text and "waited for sink hook: 1 outdated revision" in text, text
        assert notes(cluster.replay()) == ["current", "ok", "first", "second"]

    def test_a_sink_keeps_what_it_skipped_until_that_is_dismissed(self, cluster):
        (_, last) = post(cluster, "skipped", "third", "fourth")
        cluster.run("sink", "resume", "hook", "--from", str(last["sequence"] + 1))
        for name in ("slow", "quick"):
            read(cluster, name)
        assert names(compact(cluster)["waited_for"]) == {"hook": 2}
        cluster.run("sink", "dismiss", "hook")
        assert "waited_for" not in compact(cluster)
        assert notes(cluster.replay()) == ["current", "ok", "second", "fourth"]


@pytest.mark.cluster(**WITH_CLOCK)
class TestPeriod:
    def test_latest_with_days_keeps_what_was_current_at_any_moment_in_them(self, server):
        post(server, "run", "outdated long ago", "current at the start")
        server.advance(10)
        (other,) = post(server, "other", "only")
        post(server, "run", "corrected", "current")
        assert server.run("compact", "--policy", "latest:5", "--dry-run", "--json").json["events_gone"] == 1
        assert compact(server, "--policy", "latest:5")["events_compacted"] == 1
        body = {"as_of": other["sequence"], "view": "full"}
        found = server.call("POST", "/api/v1/audit_events_fmp/index", body)["data"]
        assert sorted(notes(found["results"])) == ["current at the start", "only"] and "may_lack" not in found
        assert server.run("compaction", "list", "--json").json["runs"][0]["policy"] == "latest:5"

    def test_a_schedule_removes_them_as_they_leave_the_period(self, server):
        server.run("retention", "set", "--policy", "latest:1", "--confirm")
        assert server.run("retention", "show", "--json").json["policy"] == "latest:1"
        until(lambda: server.status()["retention"]["time_bound"], TIMEOUT, "the first run ends")
        assert len(notes(server.replay())) == 4
        server.advance(1.5)
        until(lambda: notes(server.replay()) == ["only", "current"], TIMEOUT, "the next run removes them")

    @pytest.mark.parametrize("policy", ["latest:0", "latest:", "latest:36501", "latest:1:1"])
    def test_other_periods_are_refused(self, server, policy):
        assert server.ask("POST", "/v1/compactions", {"policy": policy}).status == 400


@pytest.mark.parametrize("policy", ["expire:5", "newer-than:5"])
def test_preview_and_notifications_name_exactly_the_readers_that_lose_something(start_cluster, policy):
    cluster = start_cluster(**WITH_CLOCK)
    for name, query in {"all": "", "errors": "error", "others": "host:other", "done": ""}.items():
        subscribe(cluster, name, q=query)
    create_paused_sink(cluster, "hook", "--query", "error")
    create_paused_sink(cluster, "quiet", "--query", "host:other")
    post(cluster, "run", "error", "fine")
    read(cluster, "done")
    cluster.advance(10)
    post(cluster, "new", "recent", host_name="other")
    preview = cluster.run("compact", "--policy", policy, "--dry-run", "--json").json
    assert names(preview["readers"]) == {"all": 2, "errors": 1, "hook": 1} and "waits_for" not in preview
    done = cluster.run("compact", "--policy", policy, "--wait")
    assert "warning" not in done.output and notes(cluster.replay()) == ["recent"]
    assert notified(cluster) == {"all", "errors", "hook"}
