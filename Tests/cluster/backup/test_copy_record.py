"""The cluster's side of a copy that follows the log: its entries, its one writer, and its age."""

import shlex
import struct

import pytest
from support.cluster import TIMEOUT, USUAL_TOKEN, Cluster
from support.harness import until

COPIES = "/v1/cluster/copies"
BUCKET = "s3://audit/daybook"


@pytest.fixture
def site(tmp_path):
    with Cluster(tmp_path / "site", serve=True, fake_clock=True, token_flags=USUAL_TOKEN) as server:
        assert server.post("first").status == 200
        yield server


def claim(host, **members):
    return {"destination": BUCKET, "writer": host * 32, "host": host} | members


def report(server, host="a", **members):
    return server.call("POST", COPIES, claim(host, **members))


def copies(server):
    return server.status()["backups"].get("copies", [])


def late(server):
    return [row for row in server.status()["findings"] if row["finding"] == "copy-late"]


def log_end(server):
    """The next sequence. That in the status may be 100 ms old."""
    return int(server.ask("GET", "/v1/cluster/entries?after=0").header("daybook-next-sequence"))


def read_entries(server, after=0):
    """The bytes of all entries after the index, and the index of the last one."""
    found = b""
    while True:
        response = server.ask("GET", f"/v1/cluster/entries?after={after}")
        assert response.status == 200, response.body
        assert len(response.body) <= 2**20
        offset = 0
        while offset < len(response.body):
            length, _term, index = struct.unpack_from("<IQQ", response.body, offset + 4)
            assert index == after + 1
            after, offset = index, offset + length
        assert offset == len(response.body)
        found += response.body
        if after >= int(response.header("daybook-last-index")):
            return found, after


def test_entries_come_from_sealed_and_open_segments_until_an_erasure_rewrites_them(site):
    site.seal()
    sealed = site.view()[1]["archived_through"]
    for number in range(30):
        assert site.post(f"long-{number}", notes=["x" * 50_000]).status == 200
    everything, _ = read_entries(site)
    assert all(name in everything for name in (b"first", b"long-0", b"long-29"))
    # A response ends with its segment, and reading has sealed none.
    assert b"long-0" not in site.ask("GET", "/v1/cluster/entries?after=0").body
    assert site.post("last").status == 200
    assert b"last" in read_entries(site)[0] and site.view()[1]["archived_through"] == sealed
    site.run("erase", "first", "--reason", "asked", "--wait")
    response = site.ask("GET", "/v1/cluster/entries?after=0")
    assert response.status == 410 and response.json["type"].endswith("entries-rewritten")
    site.seal()
    _, end = read_entries(site, site.view()[1]["archived_through"])
    assert end > sealed
    assert site.ask("GET", f"/v1/cluster/entries?after={end + 10**6}").body == b""


def test_a_copy_ages_only_while_it_lacks_an_event_and_is_late_with_its_error(site):
    assert copies(site) == []
    end = log_end(site)
    assert report(site, until=end)["granted"]
    site.advance(1)
    assert copies(site)[0]["age_seconds"] == 0 and late(site) == []
    assert f"copy: {BUCKET}, copied through sequence {end - 1}, up to date" in site.run("status").stdout
    assert site.post("second").status == 200
    until(lambda: 0 < copies(site)[0].get("age_seconds", 0) < 300, TIMEOUT, "the copy lacks a young event")
    report(site, reason="403 AccessDenied", release=True)
    assert report(site, "b")["granted"]
    site.seal()
    site.restart()
    site.advance(1)
    (finding,) = until(lambda: late(site), TIMEOUT, "the copy is late")
    assert f"ends with sequence {end - 1}. Its last error: 403 AccessDenied." in finding["problem"]
    metrics = site.ask("GET", "/metrics").body.decode()
    assert int(metrics.split(f'copy_age_seconds{{destination="{BUCKET}"}} ')[1].split()[0]) >= 86_400
    assert 'daybook_findings{finding="copy-late"} 1' in metrics
    site.run(*shlex.split(finding["meaning"].split("`")[-2])[1:])
    assert copies(site) == [] and late(site) == []


def test_following_adds_no_events_but_one_record_of_reading(site):
    site.call("POST", "/v1/cluster/settings", {"record_reads": True})
    read_entries(site)
    end = log_end(site)
    for _ in range(3):
        report(site, until=end)
        read_entries(site)
    assert log_end(site) == end
    actions = [row.get("action") for row in site.replay("resource=administration")]
    assert actions.count("cluster/backup") == 1


def test_a_report_that_cannot_be_true_is_refused(site):
    beyond = site.ask("POST", COPIES, claim("a", until=10**6))
    assert beyond.status == 409 and beyond.json["type"].endswith("beyond-the-log")
    assert site.ask("POST", COPIES, claim("a", until=1), headers=[("Daybook-Log", "0" * 32)]).status == 409
    for wrong in ({"writer": "a"}, {"destination": "audit"}, {"host": ""}, {"until": -1}):
        assert site.ask("POST", COPIES, claim("a") | wrong).status == 400, wrong
    assert copies(site) == []


def test_a_restore_forgets_the_copies_of_the_old_log(site, tmp_path):
    report(site, until=1)
    site.run("backup", tmp_path / "backup")
    site.stop()
    site.offline("restore", tmp_path / "backup", "--data", site.data(), "--replace", "--keep-tokens")
    site.start_all()
    assert copies(site) == []


def test_the_writer_and_its_position_outlast_the_leader(cluster):
    assert cluster.post("first").status == 200
    assert report(cluster, until=1)["granted"]
    cluster.kill_leader()
    cluster.until_ready()
    (copy,) = copies(cluster)
    assert copy["last_sequence"] == 0
    assert b"first" in read_entries(cluster)[0]
    assert report(cluster)["granted"]
    assert report(cluster, "b", until=0) == {
        "destination": BUCKET,
        "granted": False,
        "writer": "a",
        "term_seconds": 15,
    }
    report(cluster, release=True)
    assert report(cluster, "b")["granted"]
    assert [(copy["writer"], copy["last_sequence"]) for copy in copies(cluster)] == [("b", 0)]
