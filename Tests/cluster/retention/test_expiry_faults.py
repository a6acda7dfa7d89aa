"""Expiry together with damage, races, catching up, released holds and readers without headers."""

import json
import shutil
from pathlib import Path

import pytest
from support.cluster import TIMEOUT
from support.dated_backups import undated
from support.expiry import APPLICATION, event_ids, events, expire, expiring, record
from support.retention_runs import confirm
from support.signed_backups import FREQUENT_CHECKPOINTS, back_up, proxy
from support.stored_files import flip_stored, holding
from support.wire import ask, bearer

OTHER_APPLICATION = "planoorder"
WARNING = "may have expired"


pytestmark = pytest.mark.cluster(**expiring())


def fill(cluster):
    """Events that are 40 days old, and a new one."""
    record(cluster, *(f"old-{number}" for number in range(300)))
    cluster.seal()
    cluster.advance(40)
    record(cluster, "new")
    cluster.seal()


def flip(directory, pattern):
    """Damages the first such file, and returns its name."""
    path = min(directory.glob(pattern))
    flip_stored(path, path.stat().st_size // 2)
    return path.name


@pytest.mark.cluster(**expiring(1, *FREQUENT_CHECKPOINTS))
def test_a_backup_repairs_its_expired_segments_and_pruned_tree(cluster):
    """A backup repairs its damaged expired segments and its pruned tree, also in older dated backups."""
    fill(cluster)
    expire(cluster, 30)
    backup = cluster.directory / "backup"
    back_up(cluster, backup.name)
    for pattern in ("0*.segment", "tree.nodes.*"):
        for flags in ((), ("--verify",)):
            name = flip(backup, pattern)
            done = back_up(cluster, backup.name, *flags)
            if pattern == "0*.segment":
                assert f"{name} was damaged and copied anew" in done.output
            cluster.offline("verify", str(backup))
    dated = cluster.directory / "dated"
    back_up(cluster, dated.name, "--keep", "3")
    older = (dated / "latest").resolve()
    flip(older, "0*.segment")
    cluster.advance(1)
    assert "was damaged and copied anew" in back_up(cluster, dated.name, "--keep", "3").output
    cluster.offline("verify", str(older))


@pytest.mark.cluster(**expiring(1, *FREQUENT_CHECKPOINTS))
def test_a_first_backup_that_an_expiry_overtakes_gets_its_record(cluster):
    fill(cluster)
    back_up(cluster, "other")
    backup = cluster.directory / "backup"
    with proxy(cluster, lambda: expire(cluster, 30)) as address:
        cluster.run("backup", undated(backup), "--to", address)
    assert holding(backup, b"old-") == []
    key = (backup / "log.vkey").read_text().strip()
    verdict = cluster.offline("verify", str(backup), "--key", key).stdout
    assert " expired\n" in verdict and "the expiry of" not in verdict, verdict


@pytest.mark.cluster(**expiring(3))
def test_a_node_that_fetched_its_archive_names_the_same_horizon(cluster):

    def horizon():
        response = cluster.ask("GET", "/v1/events")
        assert response.status == 200
        return [response.header(f"Daybook-Expired-{name}") for name in ("Before", "Through")]

    cluster.kill(3)
    cluster.until_ready()
    last = record(cluster, "old-1", "old-2", application=OTHER_APPLICATION)[-1]
    cluster.advance(40)
    record(cluster, "new")
    confirm(cluster, "--policy", "expire:90", "--period", f"{OTHER_APPLICATION}:30")
    expected = horizon()
    assert expected[0] == str(last["sequence"] + 1)
    cluster.start(3)
    cluster.until_settled()
    cluster.make_leader(3)
    assert horizon() == expected


def test_the_id_of_a_released_hold_goes_with_its_event(cluster):
    """The unique_id of a released hold goes with its event, also from segments after the bound."""
    record(cluster, "gone-1", "gone-2")
    cluster.run("hold", "add", "gone-1", "--reason", "a case")
    for number in range(5):
        cluster.advance(40 if number == 0 else 1)
        record(cluster, f"new-{number}")
        if number == 2:
            cluster.run("hold", "add", "gone-2", "--reason", "a case")
        cluster.seal()
    cluster.run("hold", "delete", "gone-1")
    cluster.run("hold", "delete", "gone-2")
    confirm(cluster, "--policy", "expire:30")
    assert event_ids(cluster) == [f"new-{number}" for number in range(5)]
    assert holding(cluster.data(), b"gone-") == []
    rewritten = list(cluster.files().glob("0*.*.segment"))
    assert len(rewritten) <= 4, f"segments without a hold were rewritten: {rewritten}"


def test_searches_reports_and_streams_tell_of_expired_events(cluster):
    fill(cluster)
    record(cluster, "newer")
    expire(cluster, 30)
    for command in ("search", "search --count", "search --json", "report", "report recorded"):
        assert WARNING in cluster.run(*command.split()).stderr, f"no warning from {command}"
    recent = ("--filter", f"recorded_since:{events(cluster)[0]['recorded_at']}")
    for words in (("search", *recent), ("report", *recent), ("search", "--limit", "1")):
        assert WARNING not in cluster.run(*words).stderr, f"a warning from {words}"
    token = {"application": APPLICATION, "name": "own", "reach": "own", "permissions": ["events/replay"]}
    own = cluster.call("POST", "/api/v1/tokens/create", token)["data"]["token"]

    def stream(query, secret):
        headers = [*bearer(secret), ("Accept", "text/event-stream"), ("Last-Event-ID", "9")]
        response = ask(cluster.port, "GET", f"/v1/events?{query}", b"", headers, TIMEOUT)
        assert response.status == 200
        return response

    response = stream("include_removed=true", own)
    name, _, data = response.body.split(b"\n\n")[0].partition(b"\ndata: ")
    assert name == b"event: expired"
    assert str(json.loads(data)["before_sequence"]) == response.header("Daybook-Expired-Before")
    for query, secret in (("", own), ("include_removed=true", cluster.admin_token)):
        assert b"event:" not in stream(query, secret).body, f"a named event with {query!r}"


def test_a_start_names_a_damaged_expired_segment(cluster):
    """A single node whose start meets a damaged expired segment names it, and starts with a good copy."""
    fill(cluster)
    cluster.kill()
    tables = {path: path.read_bytes() for path in cluster.files().glob("*.index")}
    cluster.start_all()
    expire(cluster, 30)
    cluster.kill()
    # As after a crash before the index has lost the expired rows.
    for path in cluster.files().glob("*.index"):
        path.unlink()
    for path, table in tables.items():
        path.write_bytes(table)
    segment = min(cluster.files().glob("0*.segment"))
    good = Path(shutil.copy(segment, cluster.directory))
    flip(cluster.files(), segment.name)
    done = cluster.offline(*cluster.arguments(1), code=None)
    assert f"{segment.name} is damaged at offset" in done.output
    assert "in your backups" in done.output and "--replace --keep-tokens" in done.output
    shutil.copy(good, segment)
    cluster.start_all()
    assert event_ids(cluster) == ["new"]
