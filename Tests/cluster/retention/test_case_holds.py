"""Legal holds for a case: what they keep under each policy, erasure, refusals, failover and restore."""

from datetime import UTC, datetime

import pytest
from support.cluster import TIMEOUT
from support.dated_backups import undated
from support.expiry import event_ids, events, expire, expiring, record
from support.harness import until

OTHER = "planoorder"
CASE = "Müller 4711/26"
PAYROLL = ("--script", "Payroll")


pytestmark = pytest.mark.cluster(**expiring())


def add(cluster, *flags, name=CASE, code=0):
    return cluster.run("hold", "add", "--case", name, "--reason", "audit", *flags, code=code)


def count(cluster, name=CASE):
    return int(cluster.run("hold", "count", name, "--json").json["events"])


def now(cluster):
    return datetime.fromtimestamp(cluster.clock.now(), UTC).isoformat()


def compact(cluster, policy):
    """The unique_ids of the revisions that are left. The dry run has to agree."""
    preview = cluster.run("compact", "--policy", policy, "--dry-run", "--json").json
    run = cluster.run("compact", "--policy", policy, "--wait", "--json").json
    cluster.until_settled()
    assert preview["events_gone"] == run["events_compacted"] + run["events_expired"], (
        f"the dry run of {policy}"
    )
    return event_ids(cluster)


def test_each_policy_keeps_covered_events_until_the_release(cluster):
    """Each policy keeps all revisions of an event with a covered one, until the hold is released."""
    record(cluster, "first", script_name="Payroll")
    record(cluster, "last", "free", script_name="Other")
    assert "covers 1 stored event now" in add(cluster, *PAYROLL).stdout
    cluster.seal()
    record(cluster, "first", "free", script_name="payroll")
    record(cluster, "last", script_name="Payroll")
    cluster.advance(31)
    held = ["first", "last", "first", "last"]
    assert compact(cluster, "latest") == ["first", "last", "first", "free", "last"]
    assert compact(cluster, "newer-than:30") == held
    assert (compact(cluster, "expire:30"), count(cluster)) == (held, 2)
    cluster.run("hold", "delete", "--case", CASE)
    cluster.advance(31)
    expire(cluster, 30)
    assert event_ids(cluster) == []
    records = cluster.ask("GET", "/v1/events?resource=administration").lines
    assert [(row["action"], row["subject"]) for row in records if "holds" in row.get("action", "")] == [
        ("case_holds/create", CASE),
        ("case_holds/delete", CASE),
    ]


def test_an_event_has_to_meet_all_conditions(cluster):
    """An event has to meet all conditions, and the period includes its start but not its end."""
    for day in range(7):
        record(cluster, f"ours-{day}", script_name="Payroll")
        record(cluster, f"theirs-{day}", application=OTHER, script_name="Payroll")
        record(cluster, f"other-{day}")
        cluster.seal()
        cluster.advance(1)
    times = {row["unique_id"]: row["recorded_at"] for row in events(cluster)}
    period = ("--recorded-since", times["ours-1"], "--recorded-until", times["ours-3"])
    add(cluster, "--application", "planox2", *PAYROLL, *period)
    assert "covers 21 stored events" in add(cluster, name="all").stdout
    cluster.run("hold", "delete", "--case", "all")
    assert "no stored event matches" in add(cluster, "--script", "Payrol", name="typo").stderr
    add(cluster, "--application", OTHER, "--recorded-since", now(cluster), name="future")
    record(cluster, "later", application=OTHER)
    cluster.advance(31)
    assert compact(cluster, "expire:30") == ["ours-1", "ours-2", "later"]


def test_no_erasure_takes_a_covered_event(cluster):
    """No kind of erasure takes an event with a covered revision, and each names the case."""
    record(cluster, "held", script_name="Payroll", notes=["ada"])
    cluster.seal()
    record(cluster, "held", "free-1", "free-2", notes=["ada"])
    add(cluster, *PAYROLL)
    single = cluster.ask("POST", "/v1/erasures", {"unique_id": "held", "reason": "r"})
    assert single.status == 409 and CASE in single.json["detail"], f"{single.body!r}"
    old = cluster.ask("POST", "/api/v1/audit_events_fmp/erase", {"unique_id": "held", "reason": "r"})
    assert old.status == 400 and CASE in old.body.decode(), f"{old.body!r}"
    batch = cluster.call("POST", "/v1/erasures/batch", {"unique_ids": ["held", "free-1"], "reason": "r"})
    assert [(row["outcome"], row.get("case")) for row in batch["results"]] == [
        ("held", CASE),
        ("erased", None),
    ]
    search = ("erase", "--search", "ada", "--at-most", "2", "--reason", "r")
    assert CASE in cluster.run(*search, code=1).stderr
    assert event_ids(cluster) == ["held", "held"]
    cluster.run("hold", "delete", "--case", CASE)
    cluster.run(*search)
    assert event_ids(cluster) == []


def test_lists_of_ids_show_no_case_and_wrong_holds_are_refused(cluster):
    add(cluster, *PAYROLL, "--recorded-since", "2026-03-01", "--recorded-until", "2026-04-01T02:00:00+02:00")
    listed = cluster.run("hold", "list", "--cases", "--json").json
    assert [listed[name] for name in ("name", "script_name", "recorded_since", "recorded_until")] == [
        CASE,
        "Payroll",
        "2026-03-01T00:00:00.000000Z",
        "2026-04-01T00:00:00.000000Z",
    ]
    assert cluster.call("GET", "/v1/holds") == {"holds": [], "more": False}
    plain = cluster.run("hold", "list")
    assert CASE not in plain.stdout and "1 case hold" in plain.stderr, f"{plain}"
    assert "1 case hold" in cluster.run("status").stdout
    cluster.run("hold", "delete", CASE, code=1)
    for flags, message in (
        (PAYROLL, "covers other events"),
        (("--application", "nobody"), "no such application"),
        (("--recorded-since", "soon"), "a time such as"),
        (("--recorded-since", "2026-03-01", "--recorded-until", "2026-03-01"), "after recorded_since"),
    ):
        error = add(cluster, *flags, code=1).stderr
        assert message in error, error
    add(cluster, "--script", "", code=2)
    cluster.run("hold", "add", "an-id", *PAYROLL, "--reason", "r", code=2)
    cluster.run("hold", "add", "--case", "two", "--script", "a", "--script", "b", "--reason", "r", code=2)
    for method in ("GET", "DELETE"):
        assert cluster.ask(method, "/v1/case-holds/unknown").status == 404, method
    for number in [*range(99), 0]:
        cluster.call("POST", "/v1/case-holds", {"name": f"case-{number}", "reason": "r"})
    assert "100 case holds" in add(cluster, name="one more", code=1).stderr


@pytest.mark.cluster(**expiring(3))
def test_a_node_that_missed_a_hold_takes_it_over(cluster):
    """A node that missed a hold and an expiry takes both over, and then leads."""
    record(cluster, "held", script_name="Payroll")
    record(cluster, "held", "free")
    away = next(node for node in cluster.founders if node != cluster.status()["leader"])
    cluster.kill(away)
    add(cluster, *PAYROLL)
    cluster.advance(31)
    assert compact(cluster, "expire:30") == ["held", "held"]
    cluster.start(away)
    until(
        lambda: cluster.ask("POST", "/v1/cluster/transfer", {"node": away}).status == 200,
        TIMEOUT,
        "the node leads",
        0.5,
    )
    cluster.until_settled()
    assert cluster.ask("POST", "/v1/erasures", {"unique_id": "held", "reason": "r"}).status == 409
    assert (compact(cluster, "latest"), count(cluster)) == (["held", "held"], 1)


def test_a_hold_is_in_force_after_a_restore(cluster):
    add(cluster, *PAYROLL)
    record(cluster, "held", script_name="Payroll")
    record(cluster, "free")
    backup = str(cluster.directory / "backup")
    cluster.run("backup", undated(backup))
    cluster.kill()
    cluster.data().rename(cluster.directory / "lost")
    cluster.advance(31)
    cluster.offline("restore", backup, "--data", str(cluster.data()), "--keep-tokens")
    cluster.start_all()
    assert (count(cluster), compact(cluster, "expire:30")) == (1, ["held"])


@pytest.mark.usefixtures("aged_store")
def test_an_old_store_gets_case_holds(cluster):
    cluster.start_all()
    add(cluster)
    ids = event_ids(cluster)
    assert (count(cluster), compact(cluster, "expire:1")) == (len(ids), ids)
