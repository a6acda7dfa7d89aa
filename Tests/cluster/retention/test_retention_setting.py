"""The cluster's retention setting, and `expire:DAYS` in commands, dry runs and schedules."""

import itertools
import json

import pytest
from support.cluster import TIMEOUT
from support.dated_backups import undated
from support.expiry import event_ids, expire, expiring, record, record_singly
from support.fake_clock import DAY
from support.harness import until
from support.retention_runs import await_run, confirm
from support.stored_files import is_compressed
from support.two_applications import new_session

OTHER = "planoorder"
PRICE = "it is recorded as new"


pytestmark = pytest.mark.cluster(**expiring())


def pass_days(cluster, days):
    """A little more, so that a run with this interval is due."""
    cluster.advance(days + 0.05)
    return await_run(cluster)


def shown(cluster, *names):
    setting = cluster.run("retention", "show", "--json").json
    return [setting[name] for name in names]


def test_a_dry_run_counts_what_an_expiry_removes_and_states_the_price(cluster):
    record(cluster, "revised", "old", "held")
    cluster.call("POST", "/v1/holds", {"unique_id": "held", "reason": "case"})
    cluster.seal()
    record_singly(cluster, "open")
    cluster.advance(31)
    record(cluster, "revised", "young", script_name="again")
    done = cluster.run("compact", "--policy", "expire:30", "--dry-run", "--json")
    assert PRICE in done.stderr, f"the price is not stated: {done.stderr}"
    assert (json.loads(done.stdout)["events_gone"], len(event_ids(cluster))) == (3, 6)
    run = expire(cluster, 30)
    assert (run["policy"], run["events_expired"], run["events_compacted"]) == ("expire", 2, 1)
    assert event_ids(cluster) == ["held", "revised", "young"]
    metrics = cluster.ask("GET", "/metrics").body.decode()
    assert 'daybook_node_events_expired_total{node="1"} 2' in metrics
    # Places in the archive are no longer numbers of sealed segments.
    again = cluster.run("compact", "--policy", "expire:30", "--dry-run", "--json").json
    assert again["events_gone"] == 0


@pytest.mark.cluster(**expiring(1, "--uncompressed-segments", "2"))
def test_a_dry_run_gives_the_stored_bytes_of_a_compressed_segment(cluster):
    ids = [f"e-{number}" for number in range(100)]
    record(cluster, *ids, notes=["x" * 300])
    for number in range(3):
        cluster.seal()
        record(cluster, *ids[:50], script_name=f"revision {number}")
    cluster.seal()

    def first_segment():
        return min(cluster.files().glob("0*.segment"))

    until(lambda: is_compressed(first_segment()), TIMEOUT, "the segment is compressed")
    row = cluster.run("compact", "--dry-run", "--json").json["segments"][0]
    assert row["bytes_before"] == first_segment().stat().st_size
    cluster.run("compact", "--wait")
    until(lambda: is_compressed(first_segment()), TIMEOUT, "the output is compressed")
    # Checksums differ, because the run's entry is not that of the dry run.
    assert abs(row["bytes_after"] - first_segment().stat().st_size) < 100, f"the bytes after: {row}"


def test_only_a_confirmed_setting_applies_the_periods(cluster):
    """A preview changes nothing, and a confirmed setting applies each application's period."""
    record(cluster, "old")
    cluster.advance(40)
    record(cluster, "kept")
    record(cluster, "short", application=OTHER)
    cluster.advance(10)
    record(cluster, "young", application=OTHER)
    flags = ("--policy", "expire:30", "--period", f"{OTHER}:7")
    before = cluster.ask("GET", "/v1/events?resource=all").lines
    done = cluster.run("retention", "set", *flags)
    assert "2 revisions would go" in done.stdout and PRICE in done.stderr, done.stdout + done.stderr
    assert cluster.ask("GET", "/v1/events?resource=all").lines == before
    assert shown(cluster, "source") == [None]
    confirm(cluster, *flags)
    assert event_ids(cluster) == ["kept", "young"]
    assert OTHER not in json.dumps(cluster.status()["retention"])
    confirm(cluster, "--every", "7d")
    expected = ["expire:30", 7 * DAY, [f"{OTHER}:7"]]
    assert shown(cluster, "policy", "every_seconds", "periods") == expected
    for command in ("status", "doctor"):
        text = " ".join(cluster.run(command, code=None).stdout.split())
        assert "expire:30 every 7 d" in text and "the cluster's setting" in text, text
    pass_days(cluster, 7)
    assert event_ids(cluster) == ["kept"]
    rows = cluster.ask("GET", "/v1/events?resource=administration").lines
    changes = [row["details"] for row in rows if row.get("action") == "retention/set"]
    assert [change["every_seconds"] for change in changes] == [DAY, 7 * DAY]


def test_wrong_settings_are_refused(cluster):
    """Longer periods, unknown applications and applications' tokens are refused."""
    cluster.call("POST", "/api/v1/applications/create", {"slug": "shop"})
    for flags, code, words in (
        (("--policy", "expire:30", "--period", "shop:31"), 1, "longer than the cluster's"),
        (("--policy", "latest", "--period", "shop:1"), 1, "only with the policy expire"),
        (("--policy", "expire:30", "--period", "shops:1"), 1, "no such application"),
        (("--policy", "expire:30", "--period", "shop:none"), 2, "has no period"),
        (("--policy", "expire:0"), 2, "--policy must be"),
        (("--every", "24h"), 2, "--policy is missing"),
    ):
        error = cluster.run("retention", "set", *flags, "--confirm", code=code).stderr
        assert words in error, error
    valid = {"policy": "expire:30", "every_seconds": 60, "confirm": True}
    for wrong in (
        {"every_seconds": 59},
        {"every_seconds": None},
        {"periods": ["shop:1", "shop:2"]},
        {"periods": [f"shop:{2**64 - 1}"]},
    ):
        assert cluster.ask("POST", "/v1/retention", valid | wrong).status == 400, f"the status of {wrong}"
    path = cluster.directory / "token"
    owner = ("--application", OTHER, "--name", "all", "--permission", "*")
    cluster.run("token", "create", *owner, "--out", str(path))
    for method in ("GET", "POST", "DELETE"):
        body = valid if method == "POST" else None
        assert cluster.ask(method, "/v1/retention", body, path.read_text().strip()).status == 403, method
    assert shown(cluster, "source") == [None]

    confirm(cluster, "--policy", "expire:30", "--period", "shop:7")
    assert "longer" in cluster.run("retention", "set", "--policy", "expire:6", code=1).stderr
    refused = cluster.ask("POST", "/api/v1/applications/delete", {"slug": "shop"})
    assert refused.status == 400 and b"retention period" in refused.body, f"{refused.body!r}"
    confirm(cluster, "--period", "shop:none")
    cluster.call("POST", "/api/v1/applications/delete", {"slug": "shop"})


def test_a_clock_jump_holds_all_periods_back(cluster):
    """On a single node a shortened setting applies at once, and a clock jump holds all periods back."""
    record(cluster, "old")
    cluster.advance(100)
    confirm(cluster, "--policy", "expire:365")
    status = confirm(cluster, "--policy", "expire:30", "--period", f"{OTHER}:10")
    assert (event_ids(cluster), status["retention"]["held_back"]) == ([], False)
    record(cluster, "a")
    record(cluster, "b", application=OTHER)
    for _ in range(2):
        status = pass_days(cluster, 400)
        assert (event_ids(cluster), status["retention"]["held_back"]) == (["a", "b"], True)
        cluster.start_all()
    until(
        lambda: "catch up: daybook retention set --confirm" in cluster.run("status").stdout, TIMEOUT, "advice"
    )
    assert (confirm(cluster)["retention"]["held_back"], event_ids(cluster)) == (False, [])


def test_a_revision_in_the_open_segment_keeps_an_expiring_stub(cluster):
    confirm(cluster, "--policy", "expire:30", "--every", "35d")
    first = record(cluster, "a")[0]
    for day in ("b", "c"):
        cluster.advance(10)
        record(cluster, day)
        cluster.seal()
    record(cluster, "a", notes=[2])
    pass_days(cluster, 15)
    assert event_ids(cluster) == ["b", "c", "a"]
    assert record(cluster, "a")[0]["sequence"] == first["sequence"]


@pytest.mark.cluster(**expiring(1, "--compact-every", "7d", "--compact-policy", "expire:30"))
def test_an_expiry_by_hand_does_not_lift_the_guard(cluster):
    """An expiry by hand that removes the schedule's last order does not lift the guard."""
    await_run(cluster)
    cluster.advance(3)
    record(cluster, "a")
    expire(cluster, 1)
    cluster.kill()
    cluster.advance(400)
    cluster.start_all()
    assert (await_run(cluster)["retention"]["held_back"], event_ids(cluster)) == (True, ["a"])


@pytest.mark.cluster(**expiring(3, "--compact-every", "24h", "--compact-policy", "expire:5"))
def test_the_setting_overrides_the_flags_on_every_leader(cluster):
    """The setting overrides the flags on every leader, and clearing it asks before they apply."""
    assert await_run(cluster)["retention"]["source"] == "flags"
    leader = confirm(cluster, "--policy", "expire:30")["leader"]
    record(cluster, "a")
    cluster.seal()
    cluster.kill(leader)
    until(lambda: cluster.status()["leader"] not in (None, leader), TIMEOUT, "another node leads")
    cluster.start(leader)
    pass_days(cluster, 10)
    assert event_ids(cluster) == ["a"]
    assert "overrides node 1's flags: expire:5" in cluster.run("status").stdout
    assert "expire:5" in cluster.run("retention", "clear", code=1).stderr
    assert shown(cluster, "source") == ["setting"]
    cluster.run("retention", "clear", "--confirm")
    pass_days(cluster, 1)
    assert (event_ids(cluster), shown(cluster, "source")) == ([], ["flags"])


def test_a_restored_setting_is_suspended_until_it_is_confirmed(cluster):
    """A restored setting is suspended, with the flags, until it is confirmed."""
    confirm(cluster, "--policy", "expire:30")
    record(cluster, "a")
    backup = str(cluster.directory / "backup")
    cluster.run("backup", undated(backup))
    cluster.kill()
    cluster.data().rename(cluster.directory / "lost")
    cluster.advance(100)
    done = cluster.offline("restore", backup, "--data", str(cluster.data()), "--keep-tokens")
    assert "(expire:30) is suspended" in " ".join(done.stdout.split()), done.stdout
    cluster.start_all("--compact-every", "1m", "--compact-policy", "expire:1")
    names = ("policy", "suspended_by", "next_run_at")
    assert shown(cluster, *names) == ["expire:30", "restore", None]
    assert "retention-suspended" in cluster.run("doctor", "--json", code=1).stdout
    assert event_ids(cluster) == ["a"]
    assert (confirm(cluster)["retention"]["suspended_by"], event_ids(cluster)) == (None, [])


@pytest.mark.usefixtures("aged_store")
def test_a_schedule_expires_the_events_of_an_old_store(cluster):
    cluster.start_all()
    before = event_ids(cluster)
    cluster.kill()
    cluster.start_all("--compact-every", "24h", "--compact-policy", "expire:1")
    assert await_run(cluster)["compaction"]["run"]["policy"] == "expire"
    assert set(event_ids(cluster)) < set(before)


def test_the_runs_of_an_idle_store_expire_their_own_entries(cluster):
    confirm(cluster, "--policy", "expire:1")
    record(cluster, "a")

    def peak(runs):
        nodes = [pass_days(cluster, 1)["nodes"][0] for _ in range(runs)]
        return max(node["log_bytes"] for node in nodes), max(node["segments"] for node in nodes)

    (early_bytes, early_count), _, (late_bytes, late_count) = peak(6), peak(4), peak(6)
    assert late_count <= early_count, f"{early_count} segments became {late_count}"
    assert late_bytes <= 1.2 * early_bytes, f"{early_bytes} bytes became {late_bytes}"


def test_the_status_shows_an_application_its_own_period(start_cluster):
    server = start_cluster(serve=True)
    server.run("retention", "set", "--policy", "expire:400", "--period", "planox2:30", "--confirm")
    until(lambda: server.status()["retention"]["period_count"] == 1, 60, "the gateway knows the setting")
    assert "1 shorter period (`daybook retention show`)" in server.run("status", code=None).stdout
    for own, days, other in (("planox2", 30, "planoorder"), ("planoorder", 400, "planox2")):
        token = server.call("POST", "/api/v1/tokens/create", {"application": own})["data"]["token"]
        said = server.run("status", token=token, code=None).stdout
        assert f"a period of {days} days for {own}" in said and other not in said and "retention show" not in said


def test_a_change_of_its_period_is_recorded_under_the_application(start_cluster):
    server = start_cluster(serve=True)
    for flags in ("--policy expire:400 --period planox2:30", "--policy expire:500", "--period planox2:none"):
        server.run("retention", "set", *flags.split(), "--confirm")
    server.run("retention", "set", "--period", "planox2:7", "--confirm")
    server.call("DELETE", "/v1/retention")

    def changes(application):
        rows = server.replay("resource=administration", new_session(server, application, f"{application}/built-in-auditor"))
        return [row["details"]["changes"]["policy"] for row in rows if row["action"].startswith("retention/")]

    policies = [None, "expire:30", "expire:500", "expire:7", None]
    assert changes("planox2") == [{"old": old, "new": new} for old, new in itertools.pairwise(policies)]
    assert changes(OTHER) == []
