"""Streams and commands get past a gateway that has lost the leader, or hangs."""

import concurrent.futures
import contextlib
import json
import os
import signal
import socket
import subprocess
import sys

from support.harness import BINARY, Daybook, Suite, until
from support.lines import LinedCluster
from support.wire import Closed, Connection, bearer, equal, holds, request_bytes


def post(cluster, unique_id):
    until(lambda: cluster.post(unique_id) == 200, 60, f"{unique_id} is posted")


def followed(cluster, gateway, headers=()):
    """A followed stream that has delivered the event `first`."""

    def opened():
        connection = Connection(cluster.port(gateway))
        target = "/v1/events?follow=true&keep_alive=true"
        connection.send(request_bytes("GET", target, headers=[*bearer(cluster.token), *headers]))
        if connection.head()[0] == 200:
            return connection
        connection.close()
        return None

    connection = until(opened, 60, "the stream begins")
    equal(read_until(connection, b'"first"'), "delivered", "the first event")
    return connection


def read_until(connection, text):
    def outcome():
        try:
            chunk = connection.chunk()
        except (Closed, ConnectionResetError):
            return "broken off"
        return "delivered" if text in chunk else None if chunk else "complete"

    return until(outcome, 60, f"the stream delivers {text} or ends")


def check_streams(suite, cluster):
    post(cluster, "first")
    cluster.start_gateway("--request-deadline-ms", "1500", name="c")
    cluster.until_ready("c")
    with contextlib.ExitStack() as stack:
        idle = stack.enter_context(followed(cluster, "c"))
        streams = {
            "NDJSON": stack.enter_context(followed(cluster, "b")),
            "SSE": stack.enter_context(followed(cluster, "b", [("Accept", "text/event-stream")])),
        }
        replay = stack.enter_context(Daybook(*cluster.command("replay", "--follow", to="ba")[1:]))
        until(lambda: '"first"' in replay.said(), 60, "the command prints the first event")
        leader = cluster.leader()
        cluster.cut("b", leader)
        # No node has more gateways than the leader, so it does not hand over.
        cluster.cut(("a", "c"), {1, 2, 3} - {leader})

        for form, stream in streams.items():
            with suite.check(f"a followed {form} stream is broken off when its gateway loses the leader"):
                equal(read_until(stream, b'"second"'), "broken off", "the stream")

        with suite.check("replay --follow turns to the next gateway, and prints each event once"):
            post(cluster, "second")
            until(lambda: '"second"' in replay.said(), 60, "the command prints the second event")
            rows = [json.loads(line)["unique_id"] for line in replay.said().splitlines()]
            equal(rows, ["first", "second"], "the events")

        with suite.check("an idle stream outlasts a request deadline that is shorter than a node's wait"):
            post(cluster, "second")
            equal(read_until(idle, b'"second"'), "delivered", "the stream")
    cluster.heal()


def run(cluster, to, *arguments):
    command = [BINARY, *arguments, "--to", to, "--token-file", cluster.admin]
    return subprocess.run(
        command, stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=300, check=False
    )


def check_hung(suite, cluster):
    os.kill(cluster.pid("b"), signal.SIGSTOP)
    # Like a stopped process: the kernel accepts, and nobody reads.
    with socket.create_server(("127.0.0.1", 0)) as hung, concurrent.futures.ThreadPoolExecutor() as pool:
        to = f"http://127.0.0.1:{hung.getsockname()[1]},{cluster.urls('a')}"
        write = pool.submit(run, cluster, to, "hold", "add", "first", "--reason", "audit")
        secure = pool.submit(run, cluster, f"https://127.0.0.1:{cluster.port('b')}", "status")
        read = pool.submit(run, cluster, cluster.urls("ba"), "replay")

        with suite.check("a TLS handshake has the timeout of connecting"):
            holds("no answer in 5 s" in secure.result().stderr, f"the error: {secure.result().stderr}")

        with suite.check("a read goes on at the next gateway when the first is stopped"):
            equal(read.result().returncode, 0, f"the exit code, {read.result().stderr}")
            holds('"first"' in read.result().stdout, f"the output: {read.result().stdout}")

        with suite.check("a hung plain gateway is found out before it is sent a change or a token"):
            equal(write.result().returncode, 0, f"the exit code, {write.result().stderr}")
            with hung.accept()[0] as connection:
                sent = b"".join(iter(lambda: connection.recv(65536), b""))
            holds(sent.startswith(b"GET /health/live "), f"it was sent {sent[:30]!r}")
            holds(b"Bearer" not in sent and b"POST" not in sent, "it was sent more")


def main():
    suite = Suite()
    with LinedCluster(gateways="ab") as cluster:
        check_streams(suite, cluster)
        check_hung(suite, cluster)
    return suite.finish()


if __name__ == "__main__":
    sys.exit(main())
