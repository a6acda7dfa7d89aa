"""Requests that once ended a process or a link: each is an error for that request alone."""

import json

from support.cluster import TIMEOUT
from support.harness import until
from support.wire import CREATE, JSON_TYPE, Connection, bearer, event, request_bytes

RECORD_BYTES = 98_304
NOTIFICATIONS = 500


def assert_too_long(response, parameter):
    assert response.status == 400, response.body[:200]
    assert [(error["attr"], error["message"]) for error in response.json["errors"]] == [
        (parameter, "too long")
    ]


def test_an_export_for_a_unique_id_of_256_bytes_is_refused(server):
    for form in ("csv", "tar"):
        assert_too_long(server.ask("GET", f"/v1/export?format={form}&unique_id={'a' * 256}"), "unique_id")
    assert server.ask("GET", f"/v1/export?unique_id={'a' * 255}").status == 200


def test_acknowledging_a_subscription_that_nobody_has_read_is_refused(server):
    server.call("POST", "/v1/subscriptions", {"name": "new", "from": 0})
    response = server.ask("POST", "/v1/subscriptions/new/acknowledge", {"sequence": 0, "lease": "ab" * 16})
    assert (response.status, response.json["title"]) == (409, "subscription-in-use")
    assert server.call("GET", "/v1/subscriptions")["subscriptions"][0]["next_sequence"] == 0


def test_a_compaction_policy_that_no_record_can_hold_is_refused(server):
    policy = "newer-than:" + "0" * RECORD_BYTES + "30"
    assert_too_long(server.ask("POST", "/v1/compactions", {"policy": policy}), "parameters")


def recorded_search(server, padding):
    """A search for one event whose parameters go on record as they are sent, with their spaces."""
    body = f'{{"filters":["unique_id:a"],"search.attributes":[{" " * padding}"notes"]}}'
    return server.ask("POST", "/api/v1/audit_events_fmp/index", body.encode())


def test_a_search_that_no_record_can_hold_is_refused_while_reads_go_on_record(server):
    server.call("POST", "/v1/cluster/settings", {"record_reads": True})
    assert_too_long(recorded_search(server, 2 * RECORD_BYTES), "parameters")


def test_a_search_around_the_limit_of_its_record_is_answered_or_refused(server):
    """The leader adds the mark of the unique_id to the record, so the gateway must leave room for it."""
    server.call("POST", "/v1/cluster/settings", {"record_reads": True})
    statuses = [
        recorded_search(server, padding).status for padding in range(RECORD_BYTES - 300, RECORD_BYTES)
    ]
    assert statuses == sorted(statuses)
    assert set(statuses) == {200, 400}


def test_a_console_file_is_sent_uncompressed_while_a_body_is_unread(server):
    with Connection(server.port, TIMEOUT) as connection:
        # Only clients that have shown a token get compressed responses.
        assert connection.ask("GET", "/v1/self", headers=bearer(server.admin_token)).status == 200
        page = connection.ask("GET", "/console/").body
        script = page.split(b' src="')[1].split(b'"')[0].decode().removeprefix("/console/")
        headers = [("Accept-Encoding", "gzip"), ("Content-Length", str(2**21))]
        response = connection.ask("GET", f"/console/{script}", headers=headers)
    assert (response.status, response.header("content-encoding")) == (200, None)
    assert len(response.body) > 1_024, "the file is too short to be compressed"


def doubted_event(number):
    """Its date cannot be month first, which brings a notification for each of ten hosts of an application."""
    where = {"application": f"app{number // 10}", "host_name": f"host{number}"}
    return event(f"doubted{number}", start_time="13/01/2026 08:00:00", **where)


def notifications(server):
    rows = server.call("POST", "/api/v1/notifications/index", {"page.size": 1_000})["data"]["results"]
    return [int(row["id"]) for row in rows]


def test_a_notification_can_be_marked_as_read_while_it_is_evicted(server):
    """The leader accepts the command, and an entry before it in the log evicts its notification."""
    tries = 100
    for number in range((NOTIFICATIONS + tries) // 10):
        server.call("POST", "/api/v1/applications/create", {"slug": f"app{number}", "date_order": "mdy"})
    for first in range(0, NOTIFICATIONS, 100):
        server.append([doubted_event(number) for number in range(first, first + 100)])
    until(lambda: len(notifications(server)) == NOTIFICATIONS, TIMEOUT, "the list of notifications is full")
    headers = bearer(server.admin_token) + JSON_TYPE
    with Connection(server.port, TIMEOUT) as poster, Connection(server.port, TIMEOUT) as reader:
        for number in range(NOTIFICATIONS, NOTIFICATIONS + tries):
            post = json.dumps(doubted_event(number)).encode()
            read = json.dumps({"id": str(notifications(server)[0])}).encode()
            poster.send(request_bytes("POST", CREATE, post, headers))
            reader.send(request_bytes("POST", "/api/v1/notifications/read", read, headers))
            assert (poster.answer().status, reader.answer().status) in ((200, 200), (200, 400))
