"""The cluster records each backup, and finds those that are missing, failed or late."""

import shlex

import pytest
from support.cluster import USUAL_TOKEN, Cluster
from support.harness import until

RECORD = "/v1/cluster/backups"


@pytest.fixture
def site(tmp_path):
    with Cluster(tmp_path / "site", serve=True, fake_clock=True, token_flags=USUAL_TOKEN) as server:
        assert server.post("first").status == 200
        yield server


def doctor(server):
    return server.run("doctor", "--json", code=None).json


def findings(server):
    return {row["finding"]: row for row in doctor(server)["findings"] if row["finding"].startswith("backup-")}


def destinations(server):
    return server.status()["backups"]["destinations"]


def follow(server, finding):
    """The job's own flags are unknown, so the only command is in the text."""
    assert finding["command"] == ""
    server.run(*shlex.split(finding["meaning"].split("`")[-2])[1:])


def test_a_missing_backup_is_a_warning_and_after_a_day_a_finding(site):
    site.run("retention", "set", "--policy", "expire:730", "--confirm")
    site.seal()
    until(lambda: "no backup is on record" in str(doctor(site)["warnings"]), 60, "doctor warns")
    assert findings(site) == {}
    site.advance(2)
    assert "30 4 * * * daybook backup" in findings(site)["backup-missing"]["meaning"]
    assert site.run("settings", "watch_backups=false").stdout == "watch_backups=false\n"
    assert findings(site) == {}
    assert "backups: not watched" in site.run("status").stdout


def test_the_commands_of_findings_resolve_them(site, tmp_path):
    site.run("backup", tmp_path / "it's nightly", "--keep", "3")
    (first,) = destinations(site)
    assert first["verified"] and not first["uploaded"]
    assert f"last backup: {first['destination']}, " in site.run("status").stdout
    assert "same disk" in str(doctor(site)["warnings"])
    assert f"in {first['destination']} until" in site.run("erase", "first", "--reason", "asked").stderr
    site.until_settled()
    site.seal()
    site.restart()
    assert destinations(site) == [first]
    site.advance(40)
    assert findings(site)["backup-late"]["command"] == ""
    site.run("backup", first["directory"], "--keep", "3")
    site.run("backup", tmp_path / 'a"b', "--pipe", "false", code=4)
    assert b'/a\\"b"} 1\n' in site.ask("GET", "/metrics").body
    follow(site, findings(site)["backup-failed"])
    assert findings(site) == {}
    assert first["destination"] in site.run("retire-backup", "typo:/", code=1).stderr


def test_a_backup_token_records_and_can_silence_nothing(site, tmp_path):
    body = {"kind": "admin", "permissions": ["cluster/backup"]}
    token = site.call("POST", "/api/v1/tokens/create", body)["data"]["token"]
    # A pipe can be read only once.
    site.run("backup", tmp_path / "backup", "--token-file", "/dev/stdin", input=token)
    (row,) = destinations(site)
    assert site.ask("POST", f"{RECORD}/retire", {"destination": row["destination"]}, token).status == 403
    assert site.ask("POST", "/v1/cluster/settings", {"watch_backups": False}, token).status == 403
    assert "backups" not in site.call("GET", "/v1/cluster", token=site.token)
    names = ("a", ":/b", "-a:/b", "a:--pipe", "a:/\n", "a:/" + "b" * 600)
    for wrong in (*({"destination": name} for name in names), {"keep": "0"}, {"kind": "x"}, {"sequence": None}):
        assert site.ask("POST", RECORD, {"destination": "a:/b", "sequence": 1} | wrong, token).status == 400


def test_a_restored_store_needs_a_backup_of_its_own(site, tmp_path):
    for _ in range(3):
        site.advance(2)
        site.run("backup", tmp_path / "backup")
    site.stop()
    done = site.offline("restore", tmp_path / "backup", "--data", site.data(), "--replace", "--keep-tokens")
    assert "The record of backups to" in done.stdout
    site.restart()
    until(lambda: "since Daybook was restored" in str(doctor(site)["warnings"]), 60, "doctor warns")
    assert (destinations(site), findings(site)) == ([], {})
    site.advance(40)
    assert list(findings(site)) == ["backup-missing"]
