"""Tokens that expire: posts, open streams, restarts, and the tokens that they make."""

from datetime import UTC, datetime, timedelta

from support.harness import until
from support.wire import CREATE, event

CREATE_TOKEN = "/api/v1/tokens/create"


def after(seconds):
    return f"{datetime.now(UTC) + timedelta(seconds=seconds):%Y-%m-%dT%H:%M:%SZ}"


def test_at_its_expiry_a_token_is_refused_and_its_stream_ends(server):
    expiry = after(15)
    permissions = ["audit_events_fmp/create", "events/replay"]
    wanted = {"application": "planox2", "expires_at": expiry, "permissions": permissions}
    token = server.call("POST", CREATE_TOKEN, wanted)["data"]["token"]

    def post():
        return server.ask("POST", CREATE, event("run-1"), token)

    assert post().status == 200
    with server.spawn("replay", "--follow", token=token) as follower:
        until(lambda: "run-1" in follower.said(), 60, "the stream has the event")
        until(lambda: post().status == 401, 60, "the token is refused", 0.2)
        assert after(0) >= expiry, "it was refused early"
        assert follower.wait(60) != 0, "the stream ended as if it were complete"
    server.restart()
    response = post()
    assert response.status == 401
    assert b"invalid-token" in response.body
    assert b"expired at" in response.body


def test_a_token_that_expires_makes_none_that_outlasts_it_and_is_not_the_last_administrator(server):
    token = server.run("token", "create", "--kind", "admin", "--expires", "2h").stdout.strip()
    rows = server.call("POST", "/api/v1/tokens/index", {"page.size": 10})["data"]["results"]
    (expiry,) = [row["expires_at"] for row in rows if "expires_at" in row]
    assert after(7000) < expiry < after(7300)
    assert server.call("POST", CREATE_TOKEN, {"kind": "admin"}, token=token)["data"]["expires_at"] == expiry
    for time in (after(9000), after(-5), "soon", "9999-12-31T23:59:59-23:00"):
        assert server.ask("POST", CREATE_TOKEN, {"kind": "admin", "expires_at": time}, token).status == 400, (
            time
        )
    (founding,) = [row["id"] for row in rows if "expires_at" not in row]
    assert (
        b"nobody would be left" in server.ask("POST", "/api/v1/tokens/revoke", {"id": founding}, token).body
    )


def test_doctor_warns_of_tokens_that_expire_soon_and_counts_no_expired_one(server):
    def create(name, expiry, *flags):
        server.run("token", "create", "--name", name, "--expires", expiry, *flags)

    def doctor():
        return server.run("doctor", "--json", code=None).json

    for name, expiry in (("soon", "13d"), ("late", "15d"), ("revoked", "1d")):
        create(name, expiry, "--application", "planox2")
    server.run("token", "delete", "revoked")
    create("spare", after(5), "--kind", "admin")
    until(lambda: "only one administrator token" in str(doctor()["warnings"]), 60, "the spare token has expired", 0.5)
    (warning,) = [text for text in doctor()["warnings"] if "expires" in text]
    assert "(soon) expires on" in warning
