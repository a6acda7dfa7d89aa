"""A gateway with several loops is one gateway to its clients: new tokens, logins, counters and its end."""

import contextlib
import math
import re
import time
from concurrent.futures import ThreadPoolExecutor

import pytest
from support.cluster import GATEWAY
from support.harness import until
from support.wire import Connection, ask, event, sensitive

LOOPS = 3


def counted(cluster, name):
    """A counter of the gateway, over all its loops."""
    text = ask(cluster.port, "GET", "/metrics").body.decode()
    pattern = rf"^daybook_gateway_{name}(?:{{.*}})? (\S+)$"
    return sum(float(value) for value in re.findall(pattern, text, re.MULTILINE))


@pytest.mark.cluster(gateway_flags=("--loops", str(LOOPS)))
class TestLoops:
    def test_events_of_many_connections_are_all_counted_once(self, cluster):
        def append(client):
            cluster.append([event(f"loops-{client}-{number}") for number in range(50)], cluster.token)

        with ThreadPoolExecutor(8) as pool:
            list(pool.map(append, range(24)))
        until(lambda: counted(cluster, "events_appended_total") == 1_200, 60, "1,200 events are counted")

    def test_no_counter_falls_whichever_loop_answers(self, cluster):
        before = counted(cluster, "connections_accepted_total")
        with contextlib.ExitStack() as connections:
            for _ in range(4 * LOOPS):
                connections.enter_context(Connection(cluster.port))
            until(lambda: counted(cluster, "connections") > 4 * LOOPS, 60, "all are open")
            last = 0
            for _ in range(6 * LOOPS):
                now = counted(cluster, "connections_accepted_total")
                assert now > last
                last = now
            assert last - before >= 10 * LOOPS

    def test_every_loop_knows_new_and_revoked_tokens_at_once(self, cluster):
        def statuses(token):
            return [cluster.ask("GET", "/v1/self", token=token).status for _ in range(LOOPS)]

        for turn in range(40):
            wanted = {"application": "planox2", "name": f"loops-{turn}"}
            made = cluster.call("POST", "/api/v1/tokens/create", wanted)["data"]
            assert statuses(made["token"]) == [200] * LOOPS, f"turn {turn}"
            cluster.call("POST", "/api/v1/tokens/revoke", {"id": made["id"]})
            assert statuses(made["token"]) == [401] * LOOPS, f"turn {turn}"

    def test_parallel_logins_count_against_one_throttle(self, cluster):
        login = {"email": "eve@example.com", "password": "a-wrong-password", "application": "planox2"}
        start = time.monotonic()
        with ThreadPoolExecutor(8 * LOOPS) as pool:
            responses = pool.map(
                lambda _: sensitive(cluster.port, "sessions/create", login), range(8 * LOOPS)
            )
            statuses = [response.json["status"] for response in responses]
        # Six at once, and one more after each of the delays of 1, 2, 4 ... seconds.
        allowed = 6 + int(math.log2(time.monotonic() - start + 1))
        judged = len(statuses) - statuses.count("rate-limit-exceeded")
        assert 6 <= judged <= allowed, statuses

    def test_all_loops_end_at_sigterm(self, cluster):
        assert cluster.stop(GATEWAY) == 0
