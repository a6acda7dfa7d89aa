"""Incidents of a log whose clock was ahead, after a restore."""

from datetime import UTC, datetime, timedelta

from support.expiry import record
from support.harness import until
from support.restoring import restore


def test_no_incident_of_a_restored_log_opened_after_the_restore(start_cluster, scratch):
    server = start_cluster(serve=True, fake_clock=True)
    server.call("POST", "/v1/monitors", {"name": "all", "failures": 1})
    [before] = record(server, "before")
    server.advance(1)
    now = datetime.fromtimestamp(server.clock.now(), UTC).isoformat()
    record(server, "broken", start_time=now, stop_time=now, notes=["error 301"])
    [opened] = until(lambda: server.call("GET", "/v1/incidents")["incidents"], 60, "an incident opens")
    server.run("backup", scratch / "backup")
    server.stop()
    server.advance(-1)
    restore(server, scratch / "backup", "--until", str(before["sequence"]))

    [kept] = server.call("GET", "/v1/incidents?state=all")["incidents"]
    [restored] = [row for row in server.replay("resource=all") if row.get("action") == "cluster-restored"]
    restored_at = datetime.fromisoformat(restored["recorded_at"])
    assert kept["id"] == opened["id"]
    assert datetime.fromisoformat(opened["opened_at"]) > restored_at + timedelta(hours=23)
    assert datetime.fromisoformat(kept["opened_at"]) == restored_at + timedelta(microseconds=1)
