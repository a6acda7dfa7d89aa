#!/usr/bin/env python3
"""A gateway with several loops is one gateway to its clients: new tokens, logins, counters and its end."""

from __future__ import annotations

import contextlib
import json
import math
import os
import re
import sys
import time
from concurrent.futures import ThreadPoolExecutor

from support.harness import Cluster, Daybook, Suite, until
from support.ports import allocate
from support.wire import Connection, ask, bearer, equal, event, holds, json_lines, post, sensitive

PORT = allocate(10)
SECOND = PORT + 9
LOOPS = 3


def counted(name: str) -> float:
    """A counter of the gateway, over all its loops."""
    text = ask(SECOND, "GET", "/metrics").body.decode()
    return sum(float(value) for value in re.findall(rf"^{name}(?:{{.*}})? (\S+)$", text, re.MULTILINE))


def is_ready(gateway: Daybook) -> bool:
    if gateway.process.poll() is not None:
        raise AssertionError(gateway.said())
    with contextlib.suppress(ConnectionRefusedError):
        return ask(SECOND, "GET", "/health/ready").status == 200
    return False


def serve_together(suite: Suite, cluster: Cluster) -> None:
    headers = [*bearer(cluster.token), ("Content-Type", "application/x-ndjson")]

    def append(name: str) -> None:
        body = json_lines([event(f"{name}-{number}") for number in range(50)])
        answer = ask(SECOND, "POST", "/v1/events", body, headers, timeout=60)
        equal({json.loads(line)["code"] for line in answer.body.splitlines()}, {200}, "the codes")

    with suite.check("events of many connections are recorded once, and all are counted"):
        with ThreadPoolExecutor(8) as pool:
            list(pool.map(append, (f"loops-{number}" for number in range(24))))
        until(lambda: counted("daybook_gateway_events_appended_total") == 1_200, 60, "all are counted")

    with suite.check("connections are spread evenly, and no counter falls, whichever loop answers"):
        before = counted("daybook_gateway_connections_accepted_total")
        connections = [Connection(SECOND) for _ in range(4 * LOOPS)]
        until(lambda: counted("daybook_gateway_connections") > 4 * LOOPS, 60, "all are open")
        last = 0.0
        for _ in range(6 * LOOPS):
            now = counted("daybook_gateway_connections_accepted_total")
            holds(now > last, f"{now} behind {last}")
            last = now
        equal(last - before > 10 * LOOPS - 1, True, f"{last - before:.0f} more were accepted")
        for connection in connections:
            connection.close()


def know_at_once(suite: Suite, cluster: Cluster) -> None:
    with suite.check("a new token works at once on every connection, and a revoked one on none"):
        for round_ in range(40):
            made = post(
                SECOND,
                "/api/v1/tokens/create",
                {"token": cluster.admin_token, "application": "planox2", "name": f"loops-{round_}"},
            )
            token = made.json["data"]["token"]
            for _ in range(LOOPS):
                answer = ask(SECOND, "GET", "/v1/self", headers=bearer(token))
                equal(answer.status, 200, f"round {round_}: {answer.body!r}")
            number = made.json["data"]["id"]
            ended = post(SECOND, "/api/v1/tokens/revoke", {"token": cluster.admin_token, "id": number})
            equal(ended.status, 200, f"{ended.body!r}")
            for _ in range(LOOPS):
                answer = ask(SECOND, "GET", "/v1/self", headers=bearer(token))
                equal(answer.status, 401, f"round {round_}: {answer.body!r}")


def throttle_together(suite: Suite) -> None:
    def log_in(_: int) -> str:
        login = {"email": "eve@example.com", "password": "a-wrong-password", "application": "planox2"}
        return str(sensitive(SECOND, "sessions/create", login).json["status"])

    with suite.check("parallel logins on all loops count against one throttle"):
        start = time.monotonic()
        with ThreadPoolExecutor(8 * LOOPS) as pool:
            statuses = list(pool.map(log_in, range(8 * LOOPS)))
        # Six at once, and one more after each of the delays of 1, 2, 4 ... seconds.
        allowed = 6 + int(math.log2(time.monotonic() - start + 1))
        judged = len(statuses) - statuses.count("rate-limit-exceeded")
        holds(6 <= judged <= allowed, f"{judged} were judged, of {allowed} at most: {statuses}")


def main() -> int:
    suite = Suite()
    with Cluster(PORT, suite=suite) as cluster:
        genesis = os.path.join(cluster.directory, "genesis")
        words = ("--genesis", genesis, "--listen", f"127.0.0.1:{SECOND}", "--loops", str(LOOPS))
        with Daybook("gateway", *words) as gateway:
            until(lambda: is_ready(gateway), 60, "it is ready")
            serve_together(suite, cluster)
            know_at_once(suite, cluster)
            throttle_together(suite)
            with suite.check("it ends whole when it is told to"):
                gateway.process.terminate()
                equal(gateway.process.wait(60), 0, "its exit code")
    return int(suite.finish())


if __name__ == "__main__":
    sys.exit(main())
