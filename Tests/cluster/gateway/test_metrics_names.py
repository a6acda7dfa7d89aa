"""`/metrics` is open, but names monitors and backup destinations only to a client with a token."""

from datetime import UTC, datetime

from support.harness import until
from support.two_applications import create_token, create_user, log_in
from support.wire import ask, bearer, event

NAMES = ("payroll-watch", "db1:/srv/backups/payroll")


def test_names_need_a_token_and_the_series_do_not(server):
    def metrics(token: str | None = None) -> str:
        response = ask(server.port, "GET", "/metrics", headers=bearer(token) if token else ())
        assert response.status == 200
        return response.body.decode()

    server.call("POST", "/v1/monitors", {"name": NAMES[0], "query": "script:Nightly"})
    server.call("POST", "/v1/cluster/backups", {"destination": NAMES[1], "reason": "no space"})
    server.append([event("run", application="planox2", start_time=datetime.now(UTC).isoformat(), notes=[{"outcome": "failed"}])])
    token = create_token(server, "planox2")
    until(lambda: f'daybook_incidents_open{{monitor="{NAMES[0]}",problem="failing"}} 1' in metrics(token), 60, "an incident")
    assert f'daybook_cluster_backup_failed{{destination="{NAMES[1]}"}} 1' in metrics(token)
    create_user(server, "ada")
    for other in (None, token[:-8] + "AAAAAAAA", create_token(server, "planox2", kind="ping", name="fm1"), log_in(server, "ada", "planox2")):
        text = metrics(other)
        assert [name for name in NAMES if name in text] == []
        assert 'problem="failing"} 1' in text and 'daybook_cluster_backup_failed{destination="1"} 1' in text
