"""A program whose events keep being refused is a finding. FailingSendersTests has the rules of time."""

import json

import pytest
from support.cluster import TIMEOUT
from support.harness import until
from support.stored_files import holding
from support.two_applications import create_token
from support.wire import CREATE, JSON_TYPE, ask, bearer, event, json_lines, post

NDJSON = [("Content-Type", "application/x-ndjson")]
SECRET = "what-was-refused"


def senders(cluster):
    return {row["token_name"]: row for row in cluster.status().get("failing_senders", [])}


def found(cluster, kind, to="a"):
    return [row for row in cluster.status(to)["findings"] if row["finding"] == kind]


def until_failing(cluster, name, count=12):
    return until(lambda: (row := senders(cluster).get(name)) and row["count"] >= count and row, TIMEOUT, f"{name} is found")


def post_lines(cluster, token, events, path="/v1/events"):
    return cluster.ask("POST", path, json_lines(events), token, NDJSON)


@pytest.mark.cluster(nodes=1, fake_clock=True, gateway_flags=("--loops", "2"))
class TestRefusedEvents:
    def test_trials_imports_and_conflicts_are_no_finding(self, cluster, scratch):
        token, bad = create_token(cluster, "planox2", name="harmless"), event("bad", notes=SECRET)
        for _ in range(5):
            assert post(cluster.port, CREATE, bad | {"token": token}).status == 400
        (scratch / "rows").write_bytes(json_lines([event("bad", start_time="never")]))
        for number in range(12):
            assert post(cluster.port, CREATE, event("run", token=token, expected_revision=7)).status == 400
            post_lines(cluster, token, [event(f"good-{number}"), bad, bad])
            post_lines(cluster, token, [bad], "/v1/events/dry-run")
            cluster.run("append", scratch / "rows", token=token, code=1)

    def test_doctor_names_the_program_with_the_count_and_the_reason(self, cluster):
        token = create_token(cluster, "planox2", name="orders")
        for number in range(50):
            assert post(cluster.port, CREATE, event(f"run-{number}", token=token, notes=SECRET)).status == 400
        until_failing(cluster, "orders", 50)
        assert list(senders(cluster)) == ["orders"]
        said = " ".join(cluster.run("doctor", code=1).stdout.split())
        assert "(orders) of planox2 keep being refused: invalid-param (notes: wrong type" in said and "of 50 refusals" in said
        assert 'daybook_findings{finding="events-refused"' in ask(cluster.port, "GET", "/metrics").body.decode()
        assert cluster.log("a").count("events keep being refused") == 1
        assert "failing_senders" not in cluster.call("GET", "/v1/cluster", token=token)
        assert SECRET not in said + cluster.log("a") and holding(cluster.data(), SECRET.encode()) == []

    def test_every_way_of_posting_is_watched(self, cluster):
        names = ("shipper", "array", "gzip", "large", "taken", "reader", "ping")
        tokens = {name: create_token(cluster, "planoorder", name=name) for name in names[:5]}
        tokens["reader"] = create_token(cluster, "planox2", name="reader", permissions=["events/replay"])
        tokens["ping"] = create_token(cluster, "planox2", name="ping", kind="ping")
        for _ in range(12):
            post_lines(cluster, tokens["shipper"], [event("run", notes=SECRET)])
            cluster.ask("POST", "/v1/events", b"[{}", tokens["array"])
            cluster.ask("POST", CREATE, b"no gzip", tokens["gzip"], [("Content-Encoding", "gzip")])
            cluster.ask("POST", CREATE, event("run", notes=["x" * 2**20]), tokens["large"])
            post(cluster.port, CREATE, event("good-0", token=tokens["taken"]))
            post_lines(cluster, tokens["reader"], [event("run")])
            ask(cluster.port, "GET", f"/ping/{tokens['ping']}/job/999")
        reasons = [until_failing(cluster, name)["last_reason"].split()[0] for name in names]
        assert reasons == ["invalid-param", *["invalid-encoded-params"] * 2, "payload-too-large", *["permission-denied"] * 2, "invalid-param"]

    def test_it_ends_with_the_token_unless_the_program_goes_on(self, cluster):
        token = create_token(cluster, "planox2", name="forgotten")
        for revoked in (senders(cluster)["orders"]["token"], token.split("_")[2]):
            cluster.run("token", "revoke", revoked)
        for _ in range(12):
            assert post(cluster.port, CREATE, event("run", token=token)).status == 401
        assert "revoked" in until_failing(cluster, "forgotten")["last_reason"]
        assert "orders" not in senders(cluster)

    def test_another_gateway_and_a_restarted_one_have_it(self, cluster):
        before = senders(cluster)
        cluster.restart("a")
        assert senders(cluster) == before and len(before) == 8
        cluster.restart("b")
        assert len(found(cluster, "events-refused", to="b")) == 8
        cluster.stop("b")

    def test_it_ends_by_itself(self, cluster):
        cluster.advance(1.1 / 24)
        until(lambda: not senders(cluster), TIMEOUT, "the finding ends")
        assert "refused" not in cluster.run("doctor", code=None).stdout


@pytest.mark.cluster(fake_clock=True)
@pytest.mark.parametrize("kind", ["events-refused", "sender-unknown"])
def test_a_nightly_job_is_found_across_restarts_until_it_has_a_good_token(server, kind):
    old, new = (create_token(server, "planox2", name=name) for name in ("old", "new"))
    server.run("token", "revoke", old.split("_")[2])
    token = old if kind == "events-refused" else "3f9a1c0e5b7d4f2a"
    for night in range(3):
        assert not found(server, kind)
        server.advance(1)
        assert post(server.port, CREATE, event(f"run-{night}", token=token)).status == 401
        server.restart()
    assert len(found(server, kind)) == 1
    assert post(server.port, CREATE, event("other", token=new, script_name="Another job")).status == 200
    server.restart()
    assert len(found(server, kind)) == 1
    # A sweep has passed once the refusal of another route is on record.
    assert server.ask("GET", "/v1/events", token="wrong").status == 401
    records = "resource=administration&unique_id=tokens/refuse"
    until(lambda: len(server.replay(records)) == 4, TIMEOUT, "the refusal is on record")
    assert post(server.port, CREATE, event("run-3", token=new)).status == 200
    until(lambda: not found(server, kind), TIMEOUT, "the finding ends")
    server.restart()
    assert not found(server, kind)


@pytest.mark.cluster(gateway_flags=("--trusted-proxy", "127.0.0.1"))
def test_without_a_known_token_the_address_is_named_and_nothing_that_was_sent(server):
    def send(address, path, body, token=None, headers=JSON_TYPE):
        data = body if isinstance(body, bytes) else json.dumps(body).encode()
        lines = [("X-Forwarded-For", address), *(bearer(token) if token else []), *headers]
        assert ask(server.port, "POST", path, data, lines).status in (400, 401, 404)

    sent = event(SECRET, script_name=SECRET)
    for _ in range(10):
        send("10.0.0.1", CREATE, sent | {"token": SECRET})
        send("10.0.0.2", CREATE, sent)
        send("10.0.0.3", "/v1/events", json_lines([sent]), SECRET, NDJSON)
        send("10.0.0.4", f"/ping/{SECRET}/{SECRET}", b"")
        send("10.0.0.5", CREATE, {"token": SECRET})
        send("10.0.0.6", "/wp-login.php", sent)
    server.restart()
    assert [row["subject"] for row in found(server, "sender-unknown")] == [f"10.0.0.{number}" for number in (1, 2, 3, 4)]
    said = " ".join(server.run("doctor", code=1).stdout.split())
    assert "Events from 10.0.0.1 keep being refused, because their token is unknown or missing: 10 posts" in said
    assert SECRET not in said and holding(server.directory, SECRET.encode()) == []
    assert not found(server, "events-refused")

    for number in range(500):
        send(f"10.1.{number // 250}.{number % 250}", CREATE, sent | {"token": SECRET})
    server.restart()
    rows = server.status()["unknown_senders"]
    assert [row["address"] for row in rows[4:]] == ["others"] and rows[4]["count"] >= 500 - 28
