"""What no good client sends: the gateway and the nodes answer or close, and go on as before."""

import contextlib
import json
import os
import re
import select
import signal
import time
from types import SimpleNamespace

import pytest
from support import frames
from support.cluster import GATEWAY
from support.harness import processor_seconds, resident_bytes, socket_count, until
from support.malformed import MALFORMED
from support.wire import (
    CREATE,
    JSON_TYPE,
    Closed,
    Connection,
    ask,
    bearer,
    event,
    json_lines,
    post,
    request_bytes,
)

MIB = 1024 * 1024
MEMORY_LIMIT = 256 * MIB
IDLE_CONNECTIONS = 1000
SILENT_CONNECTIONS = 400
# So many may be silent at a node's port at once (docs/reference/limits.md).
UNIDENTIFIED = 256
NODES = (1, 2, 3)
MEMBERS = (*NODES, GATEWAY)
CHUNKED_HEAD = (
    f"POST {CREATE} HTTP/1.1\r\nHost: a\r\nContent-Type: application/json\r\nTransfer-Encoding: chunked\r\n\r\n"
).encode()


def assert_alive(cluster):
    """The gateway serves: an event goes all the way."""
    response = cluster.post("alive")
    assert response.status == 200, response.body


def final(request):
    """Repeats a request while it misses the gateway's deadline, as a large one can on a busy machine."""
    return until(lambda: (response := request()).status != 503 and response, 120, "a response other than 503")


def assert_bounded_memory(cluster):
    for member in MEMBERS:
        assert resident_bytes(cluster.pid(member)) < MEMORY_LIMIT, f"member {member}"


def create_bytes(unique_id, token):
    return request_bytes("POST", CREATE, json.dumps(event(unique_id, token=token)).encode(), JSON_TYPE)


def declared(path, size, content_type, headers=()):
    head = f"POST {path} HTTP/1.1\r\nHost: a\r\nContent-Type: {content_type}\r\n"
    head += "".join(f"{name}: {value}\r\n" for name, value in headers)
    return (head + f"Content-Length: {size}\r\n\r\n").encode()


def send_until_closed(port, content):
    with Connection(port) as connection, contextlib.suppress(Closed, OSError):
        connection.send(content)
        connection.end_output()
        connection.rest()


def response_to(cluster, head):
    with Connection(cluster.port) as connection:
        connection.send(head)
        return connection.answer()


def send_oversized(cluster, head, total, chunked):
    """Sends a body that is too long as fast as it goes, and reads the answer afterwards."""
    with Connection(cluster.port) as connection:
        connection.send(head)
        piece = b"x" * 65536
        with contextlib.suppress(OSError):
            for _ in range(total // len(piece)):
                connection.send(b"10000\r\n" + piece + b"\r\n" if chunked else piece)
        return connection.answer()


def is_readable(connection, seconds=0):
    return bool(select.select([connection.socket], [], [], seconds)[0])


def open_connections(cluster):
    text = ask(cluster.port, "GET", "/metrics").body.decode()
    return int(re.search(r"^daybook_gateway_connections (\d+)", text, re.MULTILINE)[1])


@contextlib.contextmanager
def nodes_stopped(cluster):
    """Nobody can answer."""
    pids = [cluster.pid(node) for node in NODES]
    for pid in pids:
        os.kill(pid, signal.SIGSTOP)
    try:
        yield
    finally:
        for pid in pids:
            os.kill(pid, signal.SIGCONT)
        cluster.leader()


@pytest.fixture(scope="class")
def beginning(cluster):
    """The members' processes and sockets before any bad input."""
    cluster.until_equal()
    pids = {member: cluster.pid(member) for member in MEMBERS}
    counts = [None]

    # Links may still come, and the connections of the requests above still go.
    def have_settled():
        counts.append({member: socket_count(pid) for member, pid in pids.items()})
        return counts[-1] == counts[-2]

    until(have_settled, 60, "the numbers of sockets stay the same", pause=1)
    return SimpleNamespace(pids=pids, sockets=counts[-1])


@pytest.fixture(scope="class")
def leader(cluster):
    """The node that gets the bad frames."""
    node = cluster.leader()
    return SimpleNamespace(
        port=cluster.port + node, pid=cluster.pid(node), sockets=socket_count(cluster.pid(node))
    )


@pytest.mark.usefixtures("many_files", "beginning")
class TestBadInput:
    """One cluster gets all of it, so that the last test sees whatever has leaked."""

    @pytest.mark.parametrize(
        ("content", "status"), [pytest.param(content, status, id=what) for what, content, status in MALFORMED]
    )
    def test_a_malformed_request_is_refused_and_closed(self, cluster, content, status):
        with Connection(cluster.port) as connection:
            connection.send(content)
            with contextlib.suppress(OSError):
                connection.end_output()
            response = connection.answer()
            if status is not None:
                assert response.status == status, response.body
            assert 400 <= response.status < 600
            assert connection.rest() == b""

    def test_random_bytes_are_answered_or_closed(self, cluster, rng):
        for _ in range(500):
            send_until_closed(cluster.port, rng.randbytes(rng.randint(1, 300)))
        assert_alive(cluster)

    def test_requests_with_one_changed_byte_do_no_harm(self, cluster, rng):
        good = create_bytes("mutant", cluster.token)
        for _ in range(500):
            place = rng.randrange(len(good))
            send_until_closed(cluster.port, good[:place] + rng.randbytes(1) + good[place + 1 :])
        assert_alive(cluster)

    # Sizes

    def test_a_body_of_1_mib_and_a_byte_gets_a_readable_413(self, cluster):
        response = send_oversized(cluster, declared(CREATE, MIB + 1, "application/json"), MIB + 65536, False)
        assert (response.status, response.json["status"]) == (413, "payload-too-large")

    def test_a_chunked_body_of_2_mib_gets_a_readable_413(self, cluster):
        response = send_oversized(cluster, CHUNKED_HEAD, 2 * MIB, True)
        assert (response.status, response.json["status"]) == (413, "payload-too-large")

    def test_a_huge_length_is_413_before_any_body_is_sent(self, cluster):
        assert response_to(cluster, declared(CREATE, 10**17, "application/json")).status == 413

    def test_the_content_type_is_judged_before_the_size(self, cluster):
        response = response_to(cluster, declared(CREATE, 10**9, "text/plain"))
        assert response.json["status"] == "invalid-content-type"

    def test_a_bulk_body_of_16_mib_and_a_byte_is_413(self, cluster):
        head = declared("/v1/events", 16 * MIB + 1, "application/x-ndjson", bearer(cluster.token))
        assert response_to(cluster, head).status == 413

    def test_a_body_of_exactly_1_mib_is_read(self, cluster):
        body = json.dumps(event("exact", token=cluster.token)).encode()
        response = ask(cluster.port, "POST", CREATE, body.ljust(MIB), JSON_TYPE)
        assert response.status == 200, response.body

    def test_a_body_that_is_too_long_gets_no_100_continue(self, cluster):
        with Connection(cluster.port) as connection:
            connection.send(declared(CREATE, 2 * MIB, "application/json", [("Expect", "100-continue")]))
            assert connection.line().startswith(b"HTTP/1.1 413")

    # Slow and odd clients

    def test_a_request_that_comes_byte_by_byte_is_answered(self, cluster):
        with Connection(cluster.port) as connection:
            for byte in create_bytes("byte-by-byte", cluster.token):
                connection.send(bytes([byte]))
            assert connection.answer().status == 200

    def test_a_body_in_chunks_of_one_byte_is_answered(self, cluster):
        with Connection(cluster.port) as connection:
            connection.send(CHUNKED_HEAD)
            for byte in json.dumps(event("chunked", token=cluster.token)).encode():
                connection.send(b"1\r\n" + bytes([byte]) + b"\r\n")
            connection.send(b"0\r\nTrailer: x\r\n\r\n")
            assert connection.answer().status == 200

    def test_a_client_that_closes_its_sending_side_reads_its_answer(self, cluster):
        with Connection(cluster.port) as connection:
            connection.send(create_bytes("half-closed", cluster.token))
            connection.end_output()
            assert connection.answer().status == 200
            assert connection.rest() == b""

    def test_a_client_that_closes_inside_a_request_gets_no_answer(self, cluster):
        with Connection(cluster.port) as connection:
            connection.send(create_bytes("cut", cluster.token)[:-5])
            connection.end_output()
            assert connection.rest() == b""

    def test_pipelined_requests_are_answered_in_order(self, cluster):
        ids = [f"pipelined-{number}" for number in range(200)]
        with Connection(cluster.port) as connection:
            connection.send(b"".join(create_bytes(unique_id, cluster.token) for unique_id in ids))
            assert [connection.answer().json["data"]["unique_id"] for _ in ids] == ids

    def test_long_responses_keep_their_place_and_length(self, cluster):
        whole = ask(cluster.port, "GET", "/openapi.json").body
        assert len(whole) > 64 * 1024 and json.loads(whole)["paths"]
        methods = ["GET", "HEAD", "GET"] * 10
        with Connection(cluster.port) as connection:
            connection.send(b"".join(request_bytes(method, "/openapi.json") for method in methods))
            connection.send(create_bytes("after-long-ones", cluster.token))
            connection.end_output()
            for method in methods:
                status, headers = connection.head()
                assert (status, int(dict(headers)["content-length"])) == (200, len(whole))
                assert method == "HEAD" or connection.take(len(whole)) == whole
            assert connection.answer().json["data"]["unique_id"] == "after-long-ones"

    def test_good_requests_before_a_malformed_one_are_answered(self, cluster):
        with Connection(cluster.port) as connection:
            connection.send(create_bytes("before", cluster.token) * 2 + b"NONSENSE\r\n\r\n")
            assert [connection.answer().status for _ in range(3)] == [200, 200, 400]
            assert connection.rest() == b""

    # Clients that end by a reset, at every stage of a request

    def test_clients_vanish_inside_a_request(self, cluster):
        request = create_bytes("vanished", cluster.token)
        for number in range(300):
            connection = Connection(cluster.port)
            connection.send(request[: 1 + number % (len(request) - 1)])
            connection.vanish()
        assert_alive(cluster)

    def test_clients_vanish_before_their_answer(self, cluster):
        for _ in range(300):
            connection = Connection(cluster.port)
            connection.send(create_bytes("vanished", cluster.token))
            connection.vanish()
        assert_alive(cluster)

    def test_what_a_vanished_client_is_owed_never_goes_to_the_next(self, cluster):
        receipts = {}
        for number in range(500):
            gone = Connection(cluster.port)
            gone.send(create_bytes(f"gone-{number}", cluster.token))
            if number % 2:
                gone.vanish()
            with Connection(cluster.port) as connection:
                connection.send(create_bytes(f"own-{number}", cluster.token))
                gone.close()
                data = connection.answer().json["data"]
                assert data["unique_id"] == f"own-{number}"
                receipts[data["unique_id"]] = data["sequence"]
        rows = {row["unique_id"]: row["sequence"] for row in cluster.replay(token=cluster.token)}
        assert receipts == {unique_id: rows[unique_id] for unique_id in receipts}

    def test_clients_vanish_inside_a_replay_a_stream_and_a_bulk_post(self, cluster):
        bulk = json_lines(event(f"vanish-{number}") for number in range(2000))
        headers = [*bearer(cluster.token), ("Content-Type", "application/x-ndjson")]
        for request in [
            ("GET", "/v1/events", b""),
            ("GET", "/v1/events?follow=true", b""),
            ("POST", "/v1/events", bulk),
        ]:
            for _ in range(17):
                connection = Connection(cluster.port)
                connection.send(request_bytes(*request, headers))
                assert is_readable(connection, 60)
                connection.vanish()
        assert_alive(cluster)

    def test_clients_that_leave_while_nobody_can_answer_make_no_busy_loop(self, cluster):
        pid = cluster.pid(GATEWAY)
        with nodes_stopped(cluster), Connection(cluster.port) as half_closed:
            vanished = Connection(cluster.port)
            for connection in (half_closed, vanished):
                connection.send(create_bytes("vanisher", cluster.token))
            half_closed.end_output()
            vanished.vanish()
            before, start = processor_seconds(pid), time.monotonic()
            assert half_closed.answer().status == 503
            assert processor_seconds(pid) - before < 0.3 * (time.monotonic() - start)

    def test_a_search_ends_with_its_client_and_goes_on_for_one_that_waits(self, cluster):
        """Both get an interim response when they close their side. It ends the one that closed both."""
        body = json.dumps({"token": cluster.token}).encode()
        search = request_bytes("POST", "/api/v1/audit_events_fmp/index", body, JSON_TYPE)
        with nodes_stopped(cluster):
            until(lambda: open_connections(cluster) == 1, 60, "earlier ones are gone")
            with Connection(cluster.port) as waiting, Connection(cluster.port) as gone:
                waiting.send(search)
                gone.send(search)
                until(lambda: open_connections(cluster) == 3, 60, "both have come")
                gone.close()
                waiting.end_output()
                waiting.more()
                assert waiting.input == b"HTTP/1.1 100 Continue\r\n\r\n"
                until(lambda: open_connections(cluster) == 2, 60, "the one is gone")
                assert waiting.answer().status == 503

    def test_idle_connections_cost_little(self, cluster, beginning):
        """Half of them are inside a request."""
        pid, sockets = cluster.pid(GATEWAY), beginning.sockets[GATEWAY]
        # Those of clients that vanished go when what they asked is answered; links to nodes that stood
        # still come back.
        until(lambda: socket_count(pid) == sockets, 60, f"the gateway has its first {sockets} sockets")
        with contextlib.ExitStack() as idle:
            for number in range(IDLE_CONNECTIONS):
                connection = idle.enter_context(Connection(cluster.port))
                if number % 2:
                    connection.send(b"POST /v1/events HTTP/1.1\r\nHos")
            until(lambda: socket_count(pid) >= sockets + IDLE_CONNECTIONS, 60, "all are accepted")
            assert_alive(cluster)
            before = processor_seconds(pid)
            with Connection(cluster.port) as connection:
                for _ in range(200):
                    assert connection.ask("GET", "/health/live").status == 200
            assert processor_seconds(pid) - before < 1
        until(lambda: socket_count(pid) <= sockets, 60, "their sockets are closed")

    # The nodes' port

    def test_random_bytes_at_a_node_do_no_harm(self, cluster, leader, rng):
        for _ in range(300):
            send_until_closed(leader.port, rng.randbytes(rng.randint(1, 5000)))
        assert_alive(cluster)

    @pytest.mark.parametrize("what", frames.DEFECTIVE)
    def test_a_defective_frame_is_closed_without_harm(self, cluster, leader, what):
        with Connection(leader.port) as connection:
            connection.send(frames.DEFECTIVE[what](frames.cluster_id(cluster)))
            with contextlib.suppress(OSError):
                connection.end_output()
                connection.rest()
        assert_alive(cluster)

    @pytest.mark.parametrize("what", frames.REFUSED)
    def test_a_node_says_why_it_refuses_a_handshake(self, cluster, what):
        hello, reason = frames.REFUSED[what]
        # Only the present leader knows for certain who is a member.
        node = cluster.leader()
        with Connection(cluster.port + node) as connection:
            connection.send(hello(frames.cluster_id(cluster), node))
            kind, payload = frames.read(connection)
        assert kind == frames.REFUSAL
        assert reason in payload.decode(errors="replace")
        until(lambda: reason in cluster.log(node), 60, f"node {node} logs {reason!r}")

    def test_silent_connections_go_when_they_are_too_many_or_too_old(self, cluster, leader):
        with contextlib.ExitStack() as stack:
            silent = [stack.enter_context(Connection(leader.port)) for _ in range(SILENT_CONNECTIONS)]
            for connection in silent[:-UNIDENTIFIED]:
                assert connection.rest() == b""
            assert not any(is_readable(connection) for connection in silent[-8:]), "the last ones must stay"
            assert_alive(cluster)
            for connection in silent[-UNIDENTIFIED:]:
                assert connection.rest() == b""

    def test_the_node_has_as_many_sockets_as_before(self, leader):
        until(lambda: socket_count(leader.pid) <= leader.sockets, 60, f"at most {leader.sockets} sockets")

    def test_a_gateway_of_another_cluster_is_refused_and_both_log_why(self, cluster, start_cluster):
        other = start_cluster(nodes=1)
        with contextlib.closing(other):
            gateway = other.start("b", "--nodes", cluster.address(1))
            until(lambda: "of different clusters" in gateway.said(), 60, "the gateway logs the reason")
            until(lambda: "of different clusters" in cluster.log(1), 60, "node 1 logs the reason")

    # Long responses

    def test_clients_that_do_not_read_their_replays_hold_little_memory(self, cluster):
        """Each of 20 asks for 40 MiB."""
        for part in range(3):
            events = [event(f"long-{part}-{number}", notes=["x" * 60000]) for number in range(230)]
            cluster.append(events, cluster.token)
        with contextlib.ExitStack() as stack:
            connections = [stack.enter_context(Connection(cluster.port)) for _ in range(20)]
            for connection in connections:
                connection.send(request_bytes("GET", "/v1/events", headers=bearer(cluster.token)))
            assert all(is_readable(connection, 60) for connection in connections)
            assert_alive(cluster)
            assert_bounded_memory(cluster)

    def test_a_history_longer_than_a_frame_is_refused_and_ends_no_node(self, cluster):
        pids = [cluster.pid(node) for node in NODES]
        revisions = [event("revised", notes=[number, "x" * 60000]) for number in range(400)]
        for part in (revisions[:200], revisions[200:]):
            cluster.append(part, cluster.token)
        wanted = {"token": cluster.token, "unique_id": "revised"}
        response = final(lambda: post(cluster.port, "/api/v1/audit_events_fmp/history", wanted))
        assert [cluster.pid(node) for node in NODES] == pids
        assert response.json["status"] == "invalid-param"
        response = final(lambda: cluster.ask("GET", "/v1/events/revised?history=true", token=cluster.token))
        assert response.status in (400, 413)
        assert [cluster.pid(node) for node in NODES] == pids
        rows = cluster.replay("unique_id=revised", cluster.token)
        assert [row["revision"] for row in rows] == list(range(1, 401))

    def test_the_same_processes_run_with_as_many_sockets_and_bounded_memory(self, cluster, beginning):
        assert {member: cluster.pid(member) for member in MEMBERS} == beginning.pids
        for member, pid in beginning.pids.items():
            most = beginning.sockets[member]
            until(
                lambda pid=pid, most=most: socket_count(pid) <= most,
                60,
                f"{member} has at most {most} sockets",
            )
        assert_bounded_memory(cluster)
