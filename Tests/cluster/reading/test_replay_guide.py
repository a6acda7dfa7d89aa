"""Copies equal `search`: the example reader, which is killed at random, a subscription and a webhook."""

import json
import time

import pytest
from support import receivers
from support.cluster import TIMEOUT
from support.expiry import expire, expiring, record
from support.harness import until
from support.library_site import Example
from support.ports import allocate
from support.restoring import restore
from support.two_applications import create_user, log_in
from support.wire import ask, bearer

STOP = {"stop_time": "2026-11-24T03:12:00Z", "notes": [{"outcome": "failed"}]}
SUBSCRIPTIONS = "/v1/subscriptions"
COPY = {"name": "copy", "from": 0, "removals": True}
LEASE = "ab" * 16


def summary(rows):
    return {row["unique_id"]: (row["sequence"], row["leaf_hash"]) for row in rows}


def table_of(rows):
    """Applies the guide's table of rows."""
    table = {}
    for row in rows:
        if "restart" in row:
            table = {}
        elif "removal" in row:
            for first, last in row["removal"]["sequences"]:
                table = {name: kept for name, kept in table.items() if not first <= kept[0] <= last}
        elif "script_name" in row and row.get("current", True):
            table |= summary([row])
    return table


class Copies:
    def __init__(self, server, consumer, receiver, rng):
        self.server, self.consumer, self.receiver, self.rng = server, consumer, receiver, rng
        self.subscribed = []

    def post_runs(self, prefix):
        """Posts 40 runs, of which ten start late and ten still run, and kills the program meanwhile."""
        names = [f"{prefix}-{number}" for number in range(40)]
        batches = [(names[10:], {}), (names[:30], STOP), (names[:10], {})]
        fatal = self.rng.choice(batches)
        for batch in batches:
            record(self.server, *batch[0], **batch[1])
            if batch is fatal:
                self.interrupt()
        record(self.server, f"{prefix}-foreign", application="planoorder")

    def interrupt(self):
        time.sleep(self.rng.uniform(0, 0.005))
        self.consumer.kill()
        self.consumer.start()

    def call(self, method, path="", body=None):
        return self.server.call(method, SUBSCRIPTIONS + path, body, token=self.server.token)

    def read_subscription(self):
        page = self.call("GET", f"/copy/events?lease={LEASE}")
        self.subscribed += page["events"]
        self.call("POST", "/copy/acknowledge", {name: page[name] for name in ("sequence", "lease", "generation")})
        return table_of(self.subscribed)

    def delivered(self):
        return [event["data"] for event in self.receiver.taken]

    def search(self, token=None):
        return summary(self.server.run("search", "--limit", "0", "--json", token=token).rows)

    def assert_right(self):
        """Returns the ids of the application's events."""
        own = self.search(self.server.token)
        for name, table, wanted in (
            ("the program", lambda: summary((self.consumer.table() or {}).values()), own),
            ("the subscription", self.read_subscription, own),
            ("the webhook", lambda: table_of(self.delivered()), self.search()),
        ):
            assert_becomes(table, wanted, name)
        return set(own)


def assert_becomes(table, wanted, name):
    try:
        until(lambda: table() == wanted, TIMEOUT, f"{name} equals the search", 0.1)
    except AssertionError as error:
        raise AssertionError(f"{error}: {sorted(table().items() ^ wanted.items())}") from error


class TestCopies:
    @pytest.fixture(scope="class")
    @classmethod
    def copies(cls, start_cluster, scratch, rng):
        (scratch / "secrets").mkdir(mode=0o700)
        (scratch / "secrets/copy").write_text(f"127.0.0.1\n{receivers.SECRET}\n")
        options = expiring(1, "--sink-secrets", str(scratch / "secrets"), "--sink-allow", "127.0.0.1")
        server = start_cluster(**options | {"token_flags": ("--application", "planox2")})
        with receivers.Receiver(allocate(1), lambda _, body: json.loads(body)) as receiver:
            flags = ("--kind", "webhook", "--removals", "--from", "0", "--batch")
            server.run("sink", "create", "copy", f"http://127.0.0.1:{receiver.port}/hook", *flags)
            assert server.call("POST", SUBSCRIPTIONS, COPY, token=server.token)["removals"]
            consumer = Example("python", server.client_variables(server.token), server.directory)
            yield Copies(server, consumer, receiver, rng)
            consumer.kill()

    def test_late_starts_leave_the_stop(self, copies, request):
        for number in range(30 if request.config.getoption("long") else 2):
            copies.post_runs(f"a{number}")
            assert len(copies.assert_right()) == 40 * (number + 1)
        assert any(row.get("current") is False for row in copies.subscribed)

    def test_an_erasure_reaches_only_its_application_and_only_on_request(self, copies):
        server = copies.server
        for name in ("a0-3", "a0-foreign"):
            server.run("erase", name, "--reason", "request")
        assert "a0-3" not in copies.assert_right()
        done = server.run("replay", "--removals", token=server.token)
        (row,) = [row for row in done.rows if "removal" in row]
        assert row["removal"]["reason"] == "erased" and '"a0-3"' not in done.stdout
        assert copies.receiver.taken[-1]["type"] == "dev.daybook.removal.v1"
        assert server.replay(f"from={row['sequence']}", server.token) == []
        headers = [*bearer(server.token), ("Accept", "text/event-stream")]
        stream = ask(server.port, "GET", f"/v1/events?removals=true&from={row['sequence']}", headers=headers)
        assert stream.body.startswith(f"id: {row['sequence']}\ndata: ".encode())
        server.run("erase", "a0-4", "--reason", "request", "--wait")
        copies.interrupt()

    def test_a_reader_that_was_away_loses_a_revision_whose_successor_it_never_saw(self, copies):
        server = copies.server
        copies.consumer.kill()
        record(server, "a0-35", **STOP)
        server.run("compact", "--wait")
        server.run("hold", "add", "a0-5", "--reason", "case")
        server.advance(10)
        record(server, "a0-36", **STOP)
        server.run("compact", "--policy", "newer-than:5", "--wait")
        server.until_settled()
        copies.consumer.start()
        assert copies.assert_right() == {"a0-5", "a0-36"}

    def test_expiry_after_a_restart_of_the_server(self, copies):
        copies.post_runs("b")
        copies.assert_right()
        copies.server.restart()
        copies.server.advance(10)
        copies.post_runs("c")
        expire(copies.server, 5)
        copies.interrupt()
        assert copies.assert_right() == {"a0-5", *(f"c-{number}" for number in range(40))}

    def test_after_a_restore_each_reader_starts_again_once(self, copies, scratch):
        server = copies.server
        copies.call("POST", body=COPY | {"name": "piped"})
        server.run("backup", scratch / "backup")
        copies.post_runs("lost")
        server.run("erase", "c-1", "--reason", "request")
        copies.assert_right()
        position = server.replay()[-1]["sequence"] + 1
        copies.consumer.kill()
        restore(server, scratch / "backup")
        assert record(server, *(f"d-{number}" for number in range(100)))[-1]["sequence"] > position
        copies.consumer.start()
        refused = server.run("replay", "--removals", "--from", str(position), code=1)
        assert "other-log" in refused.stderr and "Empty the copy" in refused.stderr
        assert not any("restart" in row for row in server.replay("removals=true"))

        copies.read_subscription()
        assert [row["restart"] for row in copies.subscribed if "restart" in row] == [{"reason": "restored"}]
        piped = server.run("replay", "--subscription", "piped", token=server.token)
        assert "no longer right" in piped.stderr and table_of(piped.rows) == copies.search(server.token)
        copies.call("DELETE", "/piped")

        until(lambda: server.call("GET", "/v1/sinks")["sinks"][0]["state"] == "paused", TIMEOUT, "a pause", 0.1)
        assert "daybook sink resume copy" in server.run("doctor", code=1).stdout
        assert "lost-1" in table_of(copies.delivered())
        server.run("backup", server.directory / "backup-while-paused")
        server.run("sink", "resume", "copy", "--from", "0")
        found = copies.assert_right()
        assert "c-1" in found and "lost-1" not in found
        assert "lost-1" in copies.consumer.table("set_aside")
        assert sum("restart" in row for row in copies.subscribed) == 1

    def test_requests_that_cannot_have_the_rows_are_refused(self, copies):
        server = copies.server
        server.call("POST", SUBSCRIPTIONS, {"name": "plain"})
        sink = {"name": "other", "address": f"http://127.0.0.1:{copies.receiver.port}", "removals": True}
        for target, body in (
            ("/v1/events?removals=true&resource=all", None),
            ("/v1/events?removals=true&stale=true", None),
            ("/v1/events?removals=true&purpose=erasure", None),
            ("/v1/export?removals=true", None),
            (f"{SUBSCRIPTIONS}/plain/events?removals=true", None),
            (f"{SUBSCRIPTIONS}?removals=true", {"name": "other"}),
            ("/v1/sinks", sink | {"kind": "otlp"}),
            ("/v1/sinks/copy/update", {"administration": True}),
        ):
            response = server.ask("POST" if body else "GET", target, body)
            assert (response.status, response.json["errors"][0]["attr"]) == (400, "removals"), target
        assert server.ask("POST", SUBSCRIPTIONS, {"name": "plain", "removals": True}).status == 400
        log = server.ask("GET", "/health/live").header("Daybook-Log")
        server.run("replay", "--removals", "--log", log, "--from", "5")
        assert "ends before" in server.run("replay", "--removals", "--log", log, "--from", "99999", code=1).stderr

    def test_replay_selects_periods_and_removed_revisions(self, copies):
        run = copies.server.run
        assert run("replay", "--since", "2026-11-24", "--before", "2026-11-25").rows
        assert run("replay", "--before", "2026-11-24").rows == []
        assert run("replay", "--recorded-until", "2020-01-01").rows == []
        assert any(row.get("expired") for row in run("replay", "--include-removed").rows)

    def test_a_start_or_permission_without_effect_is_pointed_out(self, copies):
        hint = copies.call("POST", body=COPY)["hint"]
        assert "exists already" in hint and "subscription reset copy" in hint
        past = {"name": "plain", "q": "started:<2020-01-01"}
        assert "from now on" in copies.call("POST", body=past)["hint"]
        assert "hint" not in copies.call("POST", body=past | {"name": "whole", "from": 0})
        words = ("past", f"http://127.0.0.1:{copies.receiver.port}", "--kind", "webhook", "--query", past["q"])
        assert "resume past --from 0" in copies.server.run("sink", "create", *words).stderr
        flags = ("--application", "planox2", "--permission", "administration/replay")
        assert "cannot use administration/replay" in copies.server.run("token", "create", *flags).stderr

    def test_only_an_administrator_deletes_the_subscription_of_another_application(self, copies):
        server = copies.server
        other = server.run("token", "create", "--application", "planoorder", "--json").json["token"]
        assert server.ask("DELETE", f"{SUBSCRIPTIONS}/plain?application=planox2", token=other).status == 403
        server.run("subscription", "delete", "planox2/plain")
        assert "plain" not in [row["name"] for row in copies.call("GET")["subscriptions"]]
        server.run("subscription", "delete", "plain")
        assert server.call("GET", SUBSCRIPTIONS)["subscriptions"] == []

    def test_a_backup_of_a_sink_that_awaited_its_refill_tells_the_receiver_again(self, copies):
        server = copies.server
        copies.post_runs("e")
        copies.assert_right()
        restore(server, server.directory / "backup-while-paused")
        until(lambda: server.call("GET", "/v1/sinks")["sinks"][0]["state"] == "paused", TIMEOUT, "a pause", 0.1)
        assert "e-39" in table_of(copies.delivered())
        server.run("sink", "resume", "copy")
        assert_becomes(lambda: table_of(copies.delivered()), copies.search(), "the webhook")


def test_a_session_does_not_delete_its_own_subscription_in_place_of_a_namesake(start_cluster):
    server = start_cluster(serve=True)
    create_user(server, "ada", cluster_administrator=True)
    session = log_in(server, "ada", "planox2")
    for token in (server.admin_token, session):
        server.call("POST", SUBSCRIPTIONS, {"name": "plain"}, token=token)
    assert "has no application" in server.run("subscription", "delete", "/plain", token=session, code=1).stderr
    assert len(server.call("GET", "/v1/cluster/subscriptions")["subscriptions"]) == 2
