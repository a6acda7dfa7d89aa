"""A revoked token ends within 10 s at a gateway that was paused, or that hears only a lagging node.

The three cases share one wait. It is a lower bound: a slow machine only makes it longer.
"""

import contextlib
import os
import signal
import time
from types import SimpleNamespace

import pytest
from support.harness import until
from support.lines import LinedCluster
from support.wire import Connection, bearer, request_bytes

SILENCE_SECONDS = 10
READ = "/v1/events/kept?after=0"


def statuses(cluster, token, gateways="abcd"):
    return {cluster.ask("GET", READ, token=token, to=name).status for name in gateways}


def post_and_measure_lag(cluster):
    """Posts an event, and returns how many node 3 has not applied."""
    status = cluster.status()
    cluster.post(f"fill-{status['next_sequence']}")
    row = next(row for row in status["nodes"] if row["id"] == 3)
    return status["next_sequence"] - row["next_sequence"] if row["reachable"] else 0


@pytest.fixture(scope="class")
def cluster(start_cluster):
    return start_cluster(LinedCluster, gateways="abcd", gateway_flags=("--loops", "1"))


@pytest.fixture(scope="class")
def revoked(cluster):
    """A token that was revoked unheard by gateways b, c and d, and its connections to the paused c and d."""
    cluster.make_leader(1)
    assert cluster.post("kept").status == 200
    wanted = {"application": "planoorder", "name": "reader", "permissions": ["*"]}
    made = cluster.call("POST", "/api/v1/tokens/create", wanted)["data"]
    until(lambda: statuses(cluster, made["token"]) == {200}, 60, "the token reads at every gateway")
    with contextlib.ExitStack() as stack:
        held = {
            name: [stack.enter_context(Connection(cluster.gateway_port(name))) for _ in range(8)]
            for name in "cd"
        }
        for connection in held["c"] + held["d"]:
            connection.ask("GET", "/v1/self", headers=bearer(made["token"]))
        for name in "cd":
            os.kill(cluster.pid(name), signal.SIGSTOP)
        # Node 3 hears the new leader, which gets no response and so sends it no entries.
        cluster.cut(3, (1, 2), one_way=True)
        cluster.make_leader(2)
        cluster.cut("b", (1, 2))
        until(lambda: post_and_measure_lag(cluster) > 3, 60, "node 3 gets no more entries", 0.07)
        # Statuses from before the revocation wait in the sockets of c, and no later ones.
        cluster.cut("c", cluster.founders)
        cluster.call("POST", "/api/v1/tokens/revoke", {"id": made["id"]})
        time.sleep(SILENCE_SECONDS + 1)
        yield SimpleNamespace(token=made["token"], held=held)


def statuses_at_waking(cluster, gateway, revoked):
    """Sends requests to the paused gateway, and lets it go on."""
    for number, connection in enumerate(revoked.held[gateway]):
        connection.send(
            request_bytes("GET", READ if number % 2 else "/v1/self", headers=bearer(revoked.token))
        )
    os.kill(cluster.pid(gateway), signal.SIGCONT)
    return {connection.answer().status for connection in revoked.held[gateway]}


class TestRevocation:
    def test_a_gateway_that_reaches_only_a_lagging_node_refuses_the_token(self, cluster, revoked):
        assert statuses(cluster, revoked.token, "b" * 20) <= {401, 503}

    def test_a_gateway_that_was_paused_refuses_the_requests_that_waited(self, cluster, revoked):
        assert statuses_at_waking(cluster, "d", revoked) <= {401, 503}

    def test_old_statuses_in_the_sockets_of_a_gateway_do_not_count_as_new(self, cluster, revoked):
        assert statuses_at_waking(cluster, "c", revoked) == {503}

    def test_after_healing_every_gateway_refuses_only_the_revoked_token(self, cluster, revoked):
        cluster.heal()
        until(lambda: statuses(cluster, cluster.token) == {200}, 60, "every gateway reads")
        assert statuses(cluster, revoked.token) == {401}
