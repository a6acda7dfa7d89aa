#!/usr/bin/env python3
"""A revoked token ends within 10 s at a gateway that was paused, or that hears only a lagging node.

The three cases share one wait. It is a lower bound: a slow machine only makes it longer.
"""

import json
import os
import signal
import sys
import time

from support.harness import Suite, until
from support.lines import LinedCluster
from support.wire import Connection, ask, bearer, equal, holds, post, request_bytes

SILENCE_SECONDS = 10
NODES = (1, 2, 3)
READ = "/v1/events/kept?after=0"


def status(cluster: LinedCluster, gateway: str, target: str, token: str) -> int:
    return int(ask(cluster.port(gateway), "GET", target, headers=bearer(token)).status)


def create_token(cluster: LinedCluster) -> tuple[str, str]:
    """A token that every gateway knows, and its id."""
    request = {"token": cluster.admin_token, "application": "planoorder", "name": "reader"}
    made = post(cluster.base, "/api/v1/tokens/create", {**request, "permissions": ["*"]}).json["data"]
    until(
        lambda: all(status(cluster, name, READ, made["token"]) == 200 for name in "abcd"),
        60,
        "the token reads at every gateway",
    )
    return made["token"], made["id"]


def statuses_at_waking(cluster: LinedCluster, gateway: str, token: str, held: list[Connection]) -> set[int]:
    """Sends requests to the paused gateway, and lets it go on."""
    for number, connection in enumerate(held):
        connection.send(request_bytes("GET", READ if number % 2 else "/v1/self", headers=bearer(token)))
    os.kill(cluster.pid(gateway), signal.SIGCONT)
    found = {connection.answer().status for connection in held}
    for connection in held:
        connection.close()
    return found


def open_connections(cluster: LinedCluster, gateway: str, token: str) -> list[Connection]:
    connections = [Connection(cluster.port(gateway)) for _ in range(8)]
    for connection in connections:
        connection.ask("GET", "/v1/self", headers=bearer(token))
    return connections


def post_and_measure_lag(cluster: LinedCluster) -> int:
    """Posts an event, and returns how many node 3 has not applied."""
    view = cluster.view()
    cluster.post(f"fill-{view['next_sequence']}")
    time.sleep(0.05)
    row = next(row for row in view["nodes"] if row["id"] == 3)
    return int(view["next_sequence"] - row["next_sequence"]) if row["reachable"] else 0


def main() -> int:
    suite = Suite()
    with LinedCluster(gateways="abcd", gateway_flags=("--loops", "1")) as cluster:
        cluster.make_leader(1)
        equal(cluster.post("kept"), 200, "the post")
        token, token_id = create_token(cluster)
        held = {name: open_connections(cluster, name, token) for name in "cd"}
        for name in "cd":
            os.kill(cluster.pid(name), signal.SIGSTOP)
        # Node 3 hears the new leader, which gets no response and so sends it no entries.
        cluster.cut(3, (1, 2), one_way=True)
        cluster.make_leader(2)
        cluster.cut("b", (1, 2))
        until(lambda: post_and_measure_lag(cluster) > 3, 60, "node 3 gets no more entries")
        # Statuses from before the revocation wait in the sockets of c, and no later ones.
        cluster.cut("c", NODES)
        revoked = post(cluster.base, "/api/v1/tokens/revoke", {"token": cluster.admin_token, "id": token_id})
        equal(revoked.status, 200, json.dumps(revoked.json))
        time.sleep(SILENCE_SECONDS + 1)

        with suite.check("a gateway that reaches only a node that lags refuses the token"):
            found = {status(cluster, "b", READ, token) for _ in range(20)}
            holds(found <= {401, 503}, f"the statuses {found}")
        with suite.check("a gateway that was paused refuses the requests that waited for it"):
            found = statuses_at_waking(cluster, "d", token, held["d"])
            holds(found <= {401, 503}, f"the statuses {found}")
        with suite.check("old statuses in its sockets do not count as new"):
            found = statuses_at_waking(cluster, "c", token, held["c"])
            equal(found, {503}, "the statuses")
        with suite.check("after healing, every gateway takes good tokens and refuses the revoked one"):
            cluster.heal()
            until(
                lambda: all(status(cluster, name, READ, cluster.token) == 200 for name in "abcd"),
                60,
                "every gateway reads",
            )
            equal({status(cluster, name, READ, token) for name in "abcd"}, {401}, "the statuses")
    return int(suite.finish())


if __name__ == "__main__":
    sys.exit(main())
