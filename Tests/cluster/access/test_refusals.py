"""Failed logins and refused credentials are on record, in few records however many there are."""

import base64
import json
import time
from concurrent.futures import ThreadPoolExecutor

import pytest
from support.harness import until
from support.stored_files import holding
from support.wire import CREATE, Connection, event, sensitive

PASSWORD = "correct horse battery"
ADA = "ada@example.com"


def add_user(server, email=ADA):
    user = {"email": email, "password": PASSWORD, "records": ["employee"]}
    return server.call("POST", "/api/v1/users/create", user)["data"]["id"]


def login(email, password):
    return {"email": email, "password": password, "application": "planox2"}


def refusals(server):
    return [row for row in server.replay("resource=administration") if row["action"].endswith("/refuse")]


def total(rows):
    return sum(row["details"]["count"] for row in rows)


def told(rows):
    return {(row["action"], row["details"]["reason"], row["subject"], row["application"]) for row in rows}


def test_a_failed_login_names_the_user_and_nothing_that_was_tried(server):
    ada = add_user(server)
    assert sensitive(server.port, "sessions/create", login(ADA, "wrong-guess-1")).status == 400
    (row,) = until(lambda: refusals(server), 60, "the login is on record")
    assert told([row]) == {("sessions/refuse", "wrong-password", ada, "planox2")}
    assert (row["written_by"], row["client_address"], row["details"]["count"]) == ("gateway", "127.0.0.1", 1)
    assert row["details"]["first_at"] == row["details"]["last_at"] <= row["recorded_at"]
    assert sensitive(server.port, "sessions/create", login("typed@example.com", PASSWORD)).status == 400
    server.restart()
    assert told(refusals(server)[1:]) == {("sessions/refuse", "unknown-user", "", "planox2")}
    assert holding(server.directory, b"typed@example.com", b"wrong-guess-1", PASSWORD.encode()) == []


def test_a_deleted_user_s_address_leaves_the_records_and_the_counts_that_wait(server):
    add_user(server)
    for _ in range(2):
        assert sensitive(server.port, "sessions/create", login(ADA, "wrong")).status == 400
        until(lambda: refusals(server), 60, "the first login is on record")
    server.run("user", "delete", ADA, "--wait")
    server.restart()
    assert [row.get("client_address") for row in refusals(server)] == [None, None]


@pytest.mark.cluster(fake_clock=True)
def test_each_kind_of_refused_credential_has_its_reason(server):
    ada, bob = add_user(server), add_user(server, "bob@example.com")
    old, suspended = (
        sensitive(server.port, "sessions/create", login(email, PASSWORD)).json["data"]["token"]
        for email in (ADA, "bob@example.com")
    )
    revoked, expired = (
        server.run("token", "create", "--application", "planox2", "--expires", "1d").stdout.strip()
        for _ in range(2)
    )
    revoked_id, expired_id = (token.split("_")[2] for token in (revoked, expired))
    server.run("token", "revoke", revoked_id)
    server.run("user", "update", bob, "--record", "none")
    assert server.ask("POST", CREATE, event("run-1"), suspended).status == 401
    assert sensitive(server.port, "sessions/create", login("bob@example.com", PASSWORD)).status == 403
    server.advance(8)
    for token in (revoked, expired, old, expired[:-43] + "A" * 43):
        assert server.ask("POST", CREATE, event("run-1"), token).status == 401
    lines = [("Content-Type", "application/x-ndjson")]
    assert server.ask("POST", "/v1/events", b"{}\n", "some-other-secret", lines).status == 401
    server.restart()
    rows = refusals(server)
    assert told(rows) == {
        ("sessions/refuse", "suspended", bob, "planox2"),
        ("sessions/refuse", "unknown", "", ""),
        ("sessions/refuse", "expired", ada, "planox2"),
        ("tokens/refuse", "revoked", revoked_id, "planox2"),
        ("tokens/refuse", "expired", expired_id, "planox2"),
        ("tokens/refuse", "wrong-secret", expired_id, "planox2"),
        ("tokens/refuse", "unknown", "", ""),
    }
    assert total(rows) == 7
    assert holding(server.directory, b"some-other-secret", revoked[-43:].encode()) == []


@pytest.mark.cluster(nodes=1, gateway_flags=("--loops", "2", "--trusted-proxy", "127.0.0.1"))
def test_10_000_failed_logins_add_few_records_that_count_them_all(cluster):
    add_user(cluster)
    body = base64.b64encode(json.dumps(login(ADA, "wrong")).encode())

    def guess(part):
        with Connection(cluster.port) as connection:
            for number in range(2_500):
                headers = [("Content-Type", "text/plain"), ("X-Forwarded-For", f"10.0.{part}.{number % 250}")]
                assert connection.ask("POST", "/api/v1/sessions/create", body, headers).status in (400, 429)

    start = time.monotonic()
    with ThreadPoolExecutor(4) as pool:
        list(pool.map(guess, range(4)))
    cluster.restart("a")
    # Rounds of nine records: at once, after 4, 20, 84 and 340 s, and one for each loop at the stop.
    rounds = sum(time.monotonic() - start >= due for due in (0, 4, 20, 84, 340)) + 2
    rows = refusals(cluster)
    assert total(rows) == 10_000
    assert len(rows) <= 9 * rounds
    assert {"throttled", "others"} <= {row["details"]["reason"] for row in rows}


@pytest.mark.cluster(nodes=1)
def test_refusals_wait_for_a_leader(cluster):
    cluster.kill(1)
    statuses = [cluster.ask("POST", CREATE, event("run-1"), "wrong").status for _ in range(3)]
    assert statuses == [401] * 3
    cluster.restart(1)
    cluster.until_ready()
    until(lambda: total(refusals(cluster)) == 3, 60, "all are on record")


def test_a_failed_login_for_any_application_is_filed_under_that_of_the_user(start_cluster):
    server = start_cluster(serve=True)
    user = {"email": ADA, "password": PASSWORD, "access": "planoauth/viewer"}
    ada = server.call("POST", "/api/v1/users/create", user)["data"]["id"]
    assert sensitive(server.port, "sessions/create", login(ADA, "wrong") | {"application": "*"}).status == 400
    rows = until(lambda: refusals(server), 60, "the login is on record")
    assert told(rows) == {("sessions/refuse", "wrong-password", ada, "planoauth")}
