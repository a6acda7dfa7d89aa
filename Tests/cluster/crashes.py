#!/usr/bin/env python3
"""What is left after a crash: a log line with its location, and a majority. Hosts that lack an algorithm."""

import contextlib
import os
import re
import signal
import subprocess
import sys
import tempfile
from pathlib import Path
from unittest import mock

from support.harness import BINARY, ROOT, Cluster, Daybook, Suite, is_ready, until
from support.ports import allocate
from support.preload import build_library
from support.wire import CREATE, ask, bearer, equal, event, holds, post, replay, sensitive

PORT = allocate(10)
CRASH_LINE = re.compile(r"^\S+Z level=error from=process event=crashed (.*)$", re.MULTILINE)


def run(*arguments, environment=None):
    environment = {**os.environ, **(environment or {})}
    return subprocess.run([BINARY, *arguments], capture_output=True, text=True, env=environment, check=False)


@contextlib.contextmanager
def serve(data, environment=None):
    arguments = ("serve", "--data", str(data), "--listen", f"127.0.0.1:{PORT}")
    with Daybook(*arguments, environment=environment) as server:
        until(lambda: is_ready(PORT) or server.process.poll() is not None, 60, "the server starts")
        holds(server.process.poll() is None, f"the server ended: {server.said()}")
        yield server, (data / "admin-token").read_text().strip()


def record(token, unique_id):
    return post(PORT, CREATE, {"token": token, **event(unique_id)}).status


def crash_line(log):
    found = CRASH_LINE.findall(log)
    equal(len(found), 1, f"crash lines in {log[-2000:]!r}")
    return found[0]


def log_lines(suite, folder, preload):
    with suite.check("a trap leaves one log line with its source line, and the signal's exit status"):
        environment = {**preload, "FAILING_CALLS": "random"}
        done = run("serve", "--data", folder / "trap", "--listen", f"127.0.0.1:{PORT}", environment=environment)
        holds(-done.returncode in (signal.SIGILL, signal.SIGTRAP), f"exit status {done.returncode}")
        path, line = re.search(r" at=(\S+):(\d+) ", crash_line(done.stderr)).groups()
        source = (Path(ROOT) / "Sources" / path).read_text().splitlines()[int(line) - 1]
        holds("RAND_bytes failed" in source, f"{path}:{line} is {source!r}")
    with suite.check("another fatal signal is logged too"), serve(folder / "signal") as (server, _):
        server.process.send_signal(signal.SIGSEGV)
        equal(server.wait(60), -signal.SIGSEGV, "the exit status")
        holds("signal=SIGSEGV" in crash_line(server.said()), server.said())


def crashing_read(cluster, trigger, target, flags):
    """`trigger` makes the read of `target`, which `flags` ask for too, crash every node that it is sent to."""
    for number in range(5):
        equal(record(cluster.token, f"e-{number}"), 200, "a post")
    to = ("--to", f"http://127.0.0.1:{PORT}", "--token-file", f"{cluster.directory}/admin-token")
    with tempfile.TemporaryDirectory() as backup:
        equal(run("backup", f"{backup}/b", *to).returncode, 0, "the backup, which seals")
    # After a start nothing is cached.
    cluster.run("stop")
    cluster.start()
    cluster.leader(60)
    with trigger:
        for _ in range(4):
            response = ask(PORT, "GET", target, headers=bearer(cluster.admin_token), timeout=60)
            equal(response.status, 500, f"the status of {response.body[:300]!r}")
            holds(b"This read crashed node" in response.body, f"the message: {response.body!r}")
            cluster.until_ready(60)
        done = run("replay", *to, *flags)
        holds(done.returncode == 1 and "This read crashed node" in done.stderr, f"daybook replay: {done}")
    # The node reports the read first, and then looks up the source line for its log.
    crashed = until(lambda: [node for node in (1, 2, 3) if CRASH_LINE.search(cluster.log(node))], 60, "a crash")
    equal(len(crashed), 1, "nodes that crashed")
    until(lambda: cluster.pid(crashed[0]) is None, 60, "the crashed node ends")
    until(lambda: record(cluster.token, "later") == 200, 60, "a post is recorded")
    equal(len(replay(PORT, cluster.token, "host_name=fms-01")), 6, "events that another filter finds")


@contextlib.contextmanager
def armed(file, text):
    file.write_text(text)
    try:
        yield
    finally:
        file.unlink()


def crashing_reads(suite, folder, preload):
    file = folder / "trigger"
    for name, trigger, target, flags in (
        ("the reader thread", "reader .segment", "/v1/events?follow=true", ["--follow"]),
        ("the node's loop", f"{Path(BINARY).name} .index", "/v1/events?unique_id=e-3", ["--filter", "unique_id:e-3"]),
    ):
        with (
            suite.check(f"a read that crashes {name} takes one node, however often it is repeated"),
            mock.patch.dict(os.environ, {**preload, "CRASH_TRIGGER": str(file)}),
            Cluster(PORT, suite=suite) as cluster,
        ):
            crashing_read(cluster, armed(file, trigger), target, flags)


def unusual_hosts(suite, folder, preload):
    with (
        suite.check("without scrypt the start warns, logins are refused, and tokens work"),
        serve(folder / "scrypt", {**preload, "FAILING_CALLS": "scrypt"}) as (server, token),
    ):
        login = {"email": "nobody@example.com", "password": "a long password", "application": "planox2"}
        response = sensitive(PORT, "sessions/create", login)
        holds(response.status == 500 and b"scrypt" in response.body, f"the login: {response.body!r}")
        equal(record(token, "a"), 200, "a post")
        holds("OpenSSL has no scrypt" in server.said(), server.said())
    without = {**preload, "FAILING_CALLS": "ed25519"}
    with suite.check("without Ed25519 a new or a signed store warns and records, and no proof is called wrong"):
        with serve(folder / "signed") as (_, token):
            equal(record(token, "a"), 200, "a post")
            sequence = replay(PORT, token)[0]["sequence"]
            headers = [*bearer(token), ("Prefer", "wait=30")]
            proof = ask(PORT, "GET", f"/tlog/proof?sequence={sequence}", headers=headers, timeout=60)
            equal(proof.status, 200, "the proof")
            key = ask(PORT, "GET", "/tlog/vkey", headers=bearer(token)).body.decode().strip()
        (folder / "a.tlog-proof").write_bytes(proof.body)
        done = run("verify", folder / "a.tlog-proof", "--key", key, environment=without)
        said = done.stdout + done.stderr
        holds(done.returncode > 0 and "OpenSSL has no Ed25519" in said, said)
        for name in ("signed", "unsigned"):
            with serve(folder / name, without) as (server, token):
                equal(record(token, "b"), 200, "a post")
                holds("OpenSSL has no Ed25519" in server.said(), server.said())
    with (
        suite.check("a container that refuses epoll_pwait2 with EPERM runs the server"),
        serve(folder / "epoll", {**preload, "FAILING_CALLS": "epoll_pwait2"}) as (_, token),
    ):
        equal(record(token, "a"), 200, "a post")


def main():
    suite = Suite()
    with tempfile.TemporaryDirectory() as name:
        folder = Path(name)
        preload = build_library(folder)
        for part in (log_lines, crashing_reads, unusual_hosts):
            part(suite, folder, preload)
    return suite.finish()


if __name__ == "__main__":
    sys.exit(main())
