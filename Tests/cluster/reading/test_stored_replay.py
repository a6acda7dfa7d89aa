"""A fast replay, whose rows the gateway renders from stored chunks, is like any other."""

import gzip
import http.client
import socket
import subprocess
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest
from support import stored_files
from support.cluster import GATEWAY
from support.harness import until
from support.wire import event

EVENTS = 4_000


def ask(cluster, query="", token=None, coding="identity"):
    connection = http.client.HTTPConnection("127.0.0.1", cluster.gateway_port(), timeout=120)
    connection.connect()
    # So that the gateway cannot finish a response that is not read.
    connection.sock.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 512 * 1024)
    headers = {"Authorization": f"Bearer {token or cluster.admin_token}", "Accept-Encoding": coding}
    connection.request("GET", f"/v1/events?from=0{query}", headers=headers | {"Connection": "close"})
    response = connection.getresponse()
    assert response.status == 200
    return response


def rendered_by_node(cluster, query=""):
    """With gzip, slices stay too small for stored chunks."""
    return gzip.decompress(ask(cluster, query, coding="gzip").read())


@pytest.mark.cluster(flags=("--segment-bytes", "1048576", "--readers", "2"))
class TestStoredReplay:
    def test_rows_equal_those_of_the_node(self, cluster):
        for first in range(0, EVENTS, 200):
            cluster.append(event(f"run-{n}", notes=[f"note {n} " * 200]) for n in range(first, first + 200))
        cluster.seal()
        cluster.until_settled()
        for query in ("", "&fields=posted"):
            expected = rendered_by_node(cluster, query)
            assert expected.count(b"\n") == EVENTS
            assert ask(cluster, query).read() == expected

    def test_the_gateway_has_rendered_them(self, cluster):
        def has_workers():
            ask(cluster).read()
            threads = Path(f"/proc/{cluster.pid(GATEWAY)}/task").glob("*/comm")
            return "replay-1\n" in [name.read_text() for name in threads]

        # Slices grow only while the client keeps up.
        until(has_workers, 60, "a replay from stored chunks")

    def test_workers_compress_them_into_one_stream(self, cluster):
        headers = ("-H", f"Authorization: Bearer {cluster.admin_token}", "-H", "Accept-Encoding: zstd")
        command = ["curl", "-sS", "-m", "120", "--compressed", *headers, cluster.url + "/v1/events"]
        assert subprocess.check_output(command) == rendered_by_node(cluster)

    def test_whole_replays_beside_abandoned_ones_are_complete(self, cluster):
        expected = rendered_by_node(cluster)

        def replay(number):
            with ask(cluster) as response:
                count = len(expected) if number % 3 == 0 else 1_500_000
                return response.read(count) == expected[:count]

        with ThreadPoolExecutor(12) as pool:
            assert all(pool.map(replay, range(24)))

    def test_a_flipped_bit_is_repaired(self, cluster):
        expected = rendered_by_node(cluster)
        segment = sorted(cluster.files(cluster.leader()).glob("0*.segment"))[3]
        intact = stored_files.plain_bytes(segment)
        stored_files.flip_stored(segment, segment.stat().st_size // 2)
        assert ask(cluster).read() == expected
        assert stored_files.plain_bytes(segment) == intact

    def test_an_event_that_is_erased_meanwhile_is_not_sent(self, cluster):
        response = ask(cluster)
        rows = response.read(1_500_000)
        cluster.run("erase", f"run-{EVENTS - 1}", "--reason", "asked for")
        rows += response.read()
        assert rows.count(b"\n") == EVENTS
        assert rows.splitlines()[-1].startswith(b'{"erased":true')

    def test_a_revoked_token_gets_no_further_rows(self, cluster):
        made = cluster.run("token", "create", "--kind", "admin", "--json").json
        response = ask(cluster, token=made["token"])
        response.read(1_500_000)
        cluster.run("token", "revoke", made["id"])
        with pytest.raises((http.client.IncompleteRead, ConnectionResetError)):
            response.read()
