"""Welcomes and alerts by way of a local Mandrill that answers well, badly, late or not at all, while gateways
and leaders are killed.

Gateways b and c have the key, and gateway a has none.
"""

import itertools
import signal
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from datetime import datetime, timedelta

import pytest
from support.cluster import GATEWAY
from support.harness import until
from support.mandrill import PATH, Mandrill
from support.outages import paused
from support.ports import allocate
from support.smtp_alerts import make_certificate, notifications, owed
from support.smtp_mock import server_context
from support.wire import ask, event, json_lines, post, sensitive

FIRST, SECOND = "b", "c"
OTHER = {FIRST: SECOND, SECOND: FIRST}
KEY = "md-a-secret-key-of-the-test"
# The takeover's bound: the lease, then a claim, then the attempt.
TAKEOVER = 30
RULES = """# whom to tell
from = Daybook <audit@example.com>
welcome = on
alert = notes contains "error" -> devs@example.com
alert = script_name is "Two" and notes contains "both" → a@example.com, b@example.com
alert = longer than 10 min -> slow@example.com
alert = file_name is "Watched.fmp12" and no stop_time after 2 s -> missing@example.com
"""
# For each way in which Mandrill fails, what the notification says.
REASONS = {
    "rejected": "rejected: hard-bounce",
    "error": "Invalid_Key: Invalid API key (the key)",
    "garbage": "HTTP 502, and no answer of Mandrill's in it",
    "invalid": "invalid: ",
    "closed": "truncated",
    "slow": "the mail service has not answered yet",
}


class Place:
    """A cluster, the files of its gateways, and Mandrill."""

    def __init__(self, cluster, directory, mandrill):
        self.cluster = cluster
        self.directory = directory
        self.mandrill = mandrill
        self.key_file = self.write("key", KEY + "\n")
        # The addresses of those who have registered.
        self.clients = []
        # Of the event whose mail met each failure.
        self.sequences = {}

    def write(self, name, text):
        (self.directory / name).write_text(text, encoding="utf-8")
        return self.directory / name

    def start(self, gateway, *flags, endpoint=None):
        key = ("--mandrill-key-file", self.key_file)
        self.cluster.restart(gateway, *key, "--mandrill-endpoint", endpoint or self.mandrill.url, *flags)

    def call(self, route, token, **parameters):
        return post(self.cluster.gateway_port(FIRST), f"/api/v1/{route}", {"token": token, **parameters})

    def sensitive(self, route, parameters, key=None):
        return sensitive(self.cluster.gateway_port(FIRST), route, parameters, key)

    def metrics(self, gateway):
        return ask(self.cluster.gateway_port(gateway), "GET", "/metrics").body.decode()

    def until_owed(self, count, seconds=60):
        """Asks gateway a, which hears a moment later of what the others know."""
        until(lambda: owed(self.cluster) == count, seconds, f"{count} mails are owed")

    def recipients(self, unique_id):
        return sorted(mail["to"] for mail in self.mandrill.taken(unique_id))

    def register(self):
        """A new user who registers as a client; the response, the address and the parameters."""
        number = len(self.clients) + 1
        email = f"client{number}@example.com"
        self.clients.append(email)
        user = {"email": email, "password": "a-good-password"}
        self.cluster.call("POST", "/api/v1/users/create", user, to=FIRST)
        session = self.sensitive("sessions/create", user | {"application": "planox2"}).json
        assert session["status"] == "client-required"
        parameters = {"token": session["session"]["token"], "first_name": "Ada", "last_name": f"L{number}"}
        return self.sensitive("users/client_register", parameters, key=email), email, parameters

    def deliverer(self):
        """Which of the two gateways delivers."""
        found = [name for name in (FIRST, SECOND) if "\ndaybook_mail_delivering 1\n" in self.metrics(name)]
        assert len(found) == 1
        return found[0]

    def hold(self, pool, unique_id):
        """Posts an event whose mail Mandrill holds. Returns the gateway that is handing it over."""
        self.mandrill.mode = "hold"
        pool.submit(self.cluster.post, unique_id, notes=["error"])
        until(lambda: self.mandrill.taken(unique_id), TAKEOVER, "an attempt")
        return self.deliverer()

    def lines_with_the_key(self):
        texts = [self.cluster.log(member) for member in (1, 2, 3, GATEWAY, FIRST, SECOND)]
        texts.append(self.cluster.run("notification", "list", "--json").output)
        return [line for text in texts for line in text.splitlines() if KEY in line]


@pytest.fixture(scope="class")
def mandrill():
    with Mandrill(allocate(1)) as mock:
        yield mock


@pytest.fixture(scope="class")
def secure_mandrill(tls):
    with Mandrill(allocate(1), server_context(tls)) as mock:
        yield mock


@pytest.fixture(scope="class")
def place(cluster, scratch, mandrill):
    place = Place(cluster, scratch, mandrill)
    place.start(FIRST)
    place.start(SECOND)
    return place


def succeeded(response):
    assert (response.status, response.json["status"]) == (200, "action-successful"), response.body
    return response.json["data"]


def was_late(response):
    """mandrill-email-failed, with all that a success would tell."""
    outcome = (response.status, response.json["code"], response.json["status"])
    assert outcome == (500, 500, "mandrill-email-failed"), response.body
    return response.json["data"]


class TestDelivery:
    def test_without_rules_nothing_is_owed_and_a_registration_answers_at_once(self, place, cluster):
        succeeded(place.register()[0])
        succeeded(cluster.post("before-rules", FIRST, notes=["error"]))
        assert owed(cluster) == 0

    def test_wrong_rules_are_refused_by_line_and_column(self, place, cluster):
        path = place.write("wrong.conf", 'from = a@example.com\nalert = notes has "x" -> b@c\n')
        assert (
            f"{path}:2:15: contains or is, not has" in cluster.offline("alert", "check", path, code=4).output
        )
        cluster.run("alert", "set", path, code=4)
        response = place.call("alerts/update", cluster.admin_token, rules=path.read_text())
        assert (response.status, response.json["status"]) == (400, "invalid-param")
        detail = "line 2, column 15: contains or is, not has"
        assert response.json["errors"] == [{"attr": "rules", "message": "unrecognized", "detail": detail}]

    def test_alert_check_says_what_sample_events_would_match(self, place, cluster):
        path = place.write("rules.conf", RULES)
        samples = [
            event("a", notes=["An Error"]),
            event("b"),
            event("c", stop_time="2026-11-24T04:11:25Z"),
            {"unique_id": "d"},
            event("e", notes=["caf\\u00e9 \\u0065rror"]),
        ]
        events = place.write("sample.ndjson", json_lines(samples).decode())
        lines = cluster.offline("alert", "check", path, "--events", events, code=1).output.splitlines()
        assert lines[0] == 'line 1: notes contains "error" -> devs@example.com'
        assert lines[1] == "line 2: no alert"
        assert lines[2] == "line 3: longer than 10 min -> slow@example.com"
        assert lines[3].startswith("line 4: no event: script_name: missing")
        assert "4 alerts, nothing wrong" in cluster.offline("alert", "check", path).output

    def test_only_an_administrator_sets_the_rules_and_all_gateways_have_them(self, place, cluster):
        assert place.call("alerts/update", cluster.token, rules=RULES).json["status"] == "permission-denied"
        cluster.run("alert", "set", place.write("rules.conf", RULES))
        until(lambda: cluster.run("alert", "show", to=SECOND).output == RULES, 60, "the same rules")

    def test_a_registration_is_welcomed_by_one_mail(self, place, mandrill):
        response, email, _ = place.register()
        assert succeeded(response)["records"] == ["client"]
        (mail,) = mandrill.taken(to=email)
        assert (mail["path"], mail["body"]["key"], mail["body"]["async"]) == (PATH, KEY, False)
        message = mail["body"]["message"]
        assert (message["from_email"], message["from_name"]) == ("audit@example.com", "Daybook")
        assert message["to"] == [{"email": email, "name": "Ada L2", "type": "to"}]
        assert message["headers"] == {"X-Daybook-Mail": mail["name"]}
        assert "Ada L2" in message["text"]

    def test_an_alert_goes_to_each_address_once_and_duplicates_owe_nothing(self, place, cluster, mandrill):
        succeeded(cluster.post("alert-1", FIRST, notes=["an ERROR"]))
        assert place.recipients("alert-1") == ["devs@example.com"]
        assert succeeded(cluster.post("alert-1", SECOND, notes=["an ERROR"]))["duplicate"] is True
        succeeded(cluster.post("quiet-1", FIRST, notes=["fine"]))
        succeeded(cluster.post("two-1", FIRST, script_name="Two", notes=["BOTH"]))
        assert place.recipients("two-1") == ["a@example.com", "b@example.com"]
        succeeded(cluster.post("long-1", FIRST, stop_time="2026-11-24T03:21:26Z"))
        succeeded(cluster.post("long-2", FIRST, stop_time="2026-11-24T03:21:25Z"))
        place.until_owed(0)
        counts = [len(mandrill.taken(name)) for name in ("alert-1", "quiet-1", "long-1", "long-2")]
        assert counts == [1, 0, 1, 0]

    def test_a_missing_stop_time_is_noticed_in_an_idle_cluster(self, place, cluster, mandrill):
        names = (f"stopped-in-time-{number}" for number in itertools.count())

        def record(name, **more):
            receipt = succeeded(cluster.post(name, FIRST, file_name="Watched.fmp12", **more))
            return datetime.fromisoformat(receipt["recorded_at"])

        def stopped_in_time():
            """On a busy machine a stop can miss the rule's 2 s."""
            name = next(names)
            start = record(name)
            return record(name, stop_time="2026-11-24T03:12:00Z") - start < timedelta(seconds=2) and name

        stopped = until(stopped_in_time, 60, "a run stops within 2 s")
        record("watch-1")
        until(lambda: mandrill.taken("watch-1"), 60, "mail about watch-1")
        place.until_owed(0)
        assert mandrill.taken(stopped) == []
        assert len(mandrill.taken("watch-1")) == 1

    @pytest.mark.parametrize("mode", REASONS)
    def test_after_a_failure_the_event_stands_and_is_reported(self, place, cluster, mandrill, mode):
        mandrill.mode = mode
        data = was_late(cluster.post(f"late-{mode}", FIRST, notes=["error"]))
        until(lambda: mandrill.taken(f"late-{mode}"), TAKEOVER, "an attempt")
        mandrill.mode = "sent"
        assert list(data) == [
            "unique_id",
            "sequence",
            "revision",
            "recorded_at",
            "duplicate",
            "leaf_hash",
            "salt",
        ]
        # Other gateways hear of it a moment later.
        (row,) = notifications(cluster, FIRST, sequence=data["sequence"])
        assert REASONS[mode] in row["reason"]
        if mode == "slow":
            mandrill.slow_released.set()
        place.sequences[mode] = data["sequence"]
        again = succeeded(cluster.post(f"late-{mode}", FIRST, notes=["error"]))
        assert (again["duplicate"], again["sequence"]) == (True, data["sequence"])

    def test_what_was_not_taken_is_tried_again_under_the_same_name(self, place, cluster, mandrill):
        """What may be under way waits, and what is rejected for good ends."""

        def is_settled():
            return owed(cluster) == 1 and notifications(
                cluster, sequence=place.sequences["slow"], state="delivered"
            )

        until(is_settled, 60, "all other mail is handed over")
        attempts = {}
        for mode, sequence in place.sequences.items():
            posts = mandrill.taken(f"late-{mode}")
            assert len({mail["name"] for mail in posts}) == 1, mode
            attempts[mode] = (min(len(posts), 2), notifications(cluster, sequence=sequence)[0]["state"])
        assert attempts == {
            "rejected": (1, "given-up"),
            "invalid": (1, "given-up"),
            "error": (2, "delivered"),
            "garbage": (2, "delivered"),
            "slow": (1, "delivered"),
            "closed": (1, "retrying"),
        }
        cluster.call(
            "POST", "/api/v1/audit_events_fmp/erase", {"unique_id": "late-closed", "reason": "a test"}
        )
        place.until_owed(0)

    def test_refused_connections_show_on_the_line_of_the_event_and_in_a_registration(
        self, place, cluster, mandrill
    ):
        mandrill.stop()
        events = [event("bulk-1", notes=["error"]), event("bulk-2"), event("bulk-3", notes=["error"])]
        kind = [("Content-Type", "application/x-ndjson")]
        lines = cluster.ask("POST", "/v1/events", json_lines(events), cluster.token, kind, FIRST).lines
        assert [line["status"] for line in lines] == [
            "mandrill-email-failed",
            "action-successful",
            "mandrill-email-failed",
        ]
        assert [line for line in lines if "sequence" not in line["data"]] == []
        registered, email, parameters = place.register()
        assert was_late(registered)["records"] == ["client"]
        assert succeeded(place.sensitive("users/client_register", parameters, email))["records"] == ["client"]
        assert (
            place.sensitive("users/client_register", parameters).json["status"] == "email-already-registered"
        )
        assert notifications(cluster, FIRST, recipient=email, state="retrying")

    def test_notifications_are_listed_and_read_and_status_and_metrics_show_what_is_owed(self, place, cluster):
        until(lambda: notifications(cluster, recipient=place.clients[-1]), 60, "gateway a has the last one")
        status = cluster.run("status").output
        assert "3 messages are owed" in status
        assert "unread notification" in status
        rows = cluster.run("notification", "list", "--unread", "--json").rows
        assert len(rows) == cluster.status()["mail"]["unread_notifications"]
        assert f"reason: {rows[0]['reason']}" in cluster.run("notification", "read", rows[0]["id"]).output
        assert cluster.status()["mail"]["unread_notifications"] == len(rows) - 1
        metrics = place.metrics(FIRST)
        assert "\ndaybook_mail_owed 3\n" in metrics
        assert 'daybook_mail_attempts_total{outcome="failed"}' in metrics
        assert place.call("notifications/index", cluster.token).json["status"] == "permission-denied"
        unknown = place.call("notifications/read", cluster.admin_token, id="999999")
        assert unknown.json["errors"][0]["message"] == "unknown id"

    def test_owed_mail_outlives_the_leader_and_a_restart_of_every_node(self, place, cluster, mandrill):
        leader = cluster.leader()
        cluster.kill(leader)
        until(lambda: cluster.leader() != leader, 60, "another leader")
        cluster.restart(leader)
        for node in (1, 2, 3):
            cluster.kill(node)
        for node in (1, 2, 3):
            cluster.restart(node)
        for gateway in (GATEWAY, FIRST, SECOND):
            cluster.until_ready(gateway)
        assert owed(cluster) == 3
        mandrill.start()
        place.until_owed(0, 180)
        assert mandrill.taken("bulk-1")
        assert mandrill.taken("bulk-3")
        assert mandrill.taken(to=place.clients[-1])

    def test_after_these_failures_the_key_is_in_no_log_and_no_row(self, place):
        assert place.lines_with_the_key() == []


class TestGateways:
    def test_of_two_gateways_one_delivers_and_no_mail_goes_out_twice(self, place, cluster, mandrill):
        cluster.run("alert", "set", place.write("rules.conf", RULES))

        def run(gateway):
            return [
                cluster.post(f"pair-{gateway}-{number}", gateway, notes=["error"]) for number in range(15)
            ]

        with ThreadPoolExecutor() as pool:
            for response in itertools.chain(*pool.map(run, (FIRST, SECOND))):
                succeeded(response)
        counts = [
            len(mandrill.taken(f"pair-{name}-{number}")) for name in (FIRST, SECOND) for number in range(15)
        ]
        assert counts == [1] * 30

    @pytest.mark.long_only
    def test_mail_that_was_given_up_before_the_receipt_was_read_is_reported(self, place, cluster, mandrill):
        mandrill.mode = "rejected"
        with ThreadPoolExecutor() as pool, ExitStack() as nodes:
            nodes.enter_context(paused(cluster, 1, 2, 3))
            response = pool.submit(cluster.post, "overtaken-1", notes=["error"])
            # The gateway needs a moment to send the event to the leader.
            time.sleep(0.1)
            with paused(cluster, GATEWAY):
                nodes.close()
                until(lambda: notifications(cluster, FIRST, state="given-up"), TAKEOVER, "mail is given up")
        mandrill.mode = "sent"
        was_late(response.result())

    def test_a_gateway_that_is_stopped_hands_the_lease_on(self, place, cluster, mandrill):
        gateway = place.deliverer()
        cluster.stop(gateway)
        succeeded(cluster.post("handover-1", OTHER[gateway], notes=["error"]))
        assert len(mandrill.taken("handover-1")) == 1
        place.start(gateway)

    def test_one_that_is_stopped_while_it_hands_mail_over_ends_that_first(self, place, cluster, mandrill):
        with ThreadPoolExecutor() as pool:
            gateway = place.hold(pool, "stopped-1")
            cluster.running[gateway].process.send_signal(signal.SIGTERM)
            mandrill.mode = "sent"
            mandrill.released.set()
            assert cluster.running[gateway].wait() == 0
            mandrill.released.clear()
        succeeded(cluster.post("stopped-2", OTHER[gateway], notes=["error"]))
        assert [len(mandrill.taken(f"stopped-{each}")) for each in (1, 2)] == [1, 1]
        place.start(gateway)

    def test_a_gateway_that_dies_between_commit_and_delivery_loses_nothing(self, place, cluster, mandrill):
        with ThreadPoolExecutor() as pool:
            gateway = place.hold(pool, "killed-1")
            cluster.kill(gateway)
        start = time.monotonic()
        mandrill.mode = "sent"
        until(lambda: len(mandrill.taken("killed-1")) >= 2, TAKEOVER, "another gateway's attempt")
        print(f"taken over after {time.monotonic() - start:.1f} s")
        mandrill.released.set()
        place.until_owed(0)
        assert len({mail["name"] for mail in mandrill.taken("killed-1")}) == 1
        place.start(gateway)

    def test_where_no_gateway_can_deliver_the_response_and_a_notification_say_so(self, cluster):
        cluster.stop(FIRST)
        cluster.stop(SECOND)
        data = was_late(cluster.post("nobody-1", notes=["error"]))
        found = until(lambda: notifications(cluster, sequence=data["sequence"]), 60, "a notification")
        assert [row["reason"] for row in found] == ["no gateway has tried it yet"]

    def test_https_with_another_authority_or_name_gets_nothing(
        self, place, cluster, scratch, tls, secure_mandrill
    ):
        for authority, endpoint in (
            (make_certificate(scratch / "other").authority, secure_mandrill.url),
            (tls.authority, secure_mandrill.url.replace("127.0.0.1", "localhost")),
        ):
            place.start(FIRST, "--mandrill-ca", authority, endpoint=endpoint)
            until(lambda: "TLS: " in cluster.running[FIRST].said(), TAKEOVER, "a refused attempt")
            cluster.stop(FIRST)
            assert secure_mandrill.posts == []

    def test_https_with_the_right_authority_and_name_hands_mail_over(
        self, place, cluster, tls, secure_mandrill
    ):
        place.start(FIRST, "--mandrill-ca", tls.authority, endpoint=secure_mandrill.url)
        place.until_owed(0, 120)
        assert len(secure_mandrill.taken("nobody-1")) == 1
        succeeded(cluster.post("secure-1", FIRST, notes=["error"]))
        assert len(secure_mandrill.taken("secure-1")) == 1

    def test_plain_http_to_another_host_an_empty_key_and_flags_alone_are_refused(
        self, place, cluster, mandrill
    ):
        key, endpoint = "--mandrill-key-file", "--mandrill-endpoint"
        for flags, reason in (
            # This address leads to the mock too, but does not count as loopback.
            ([key, place.key_file, endpoint, f"http://0.0.0.0:{mandrill.port}/api"], "--insecure-plain-mail"),
            ([key, place.write("empty", "\n"), endpoint, mandrill.url], "holds no Mandrill key"),
            ([endpoint, mandrill.url], "requires --mandrill-key-file"),
            ([key, place.key_file, endpoint, f"ftp://127.0.0.1:{mandrill.port}"], "is no URL"),
        ):
            assert reason in cluster.offline(*cluster.arguments("d"), *flags, code=2).output

    def test_after_these_takeovers_the_key_is_in_no_log_and_no_row(self, place):
        assert place.lines_with_the_key() == []
