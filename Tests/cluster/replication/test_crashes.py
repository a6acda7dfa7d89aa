"""What is left after a crash: a log line with its location, and a majority. Hosts that lack an algorithm."""

import re
import signal
from pathlib import Path

import pytest
from support.harness import BINARY, ROOT, until
from support.outages import until_posted, until_said
from support.ports import allocate
from support.preload import build_library
from support.program import daybook
from support.wire import CREATE, event, post, sensitive

CRASH_LINE = re.compile(r"^\S+Z level=error from=process event=crashed (.*)$", re.MULTILINE)


@pytest.fixture(scope="module")
def preload(tmp_path_factory):
    return build_library(tmp_path_factory.mktemp("preload"))


def assert_records(server, unique_id):
    response = post(server.port, CREATE, event(unique_id, token=server.admin_token))
    assert response.status == 200, response.body


def crash_line(log):
    found = CRASH_LINE.findall(log)
    assert len(found) == 1, f"{len(found)} crash lines in {log[-2000:]!r}"
    return found[0]


def test_a_trap_leaves_one_log_line_with_its_source_line(scratch, preload):
    words = ("serve", "--data", scratch / "data", "--listen", f"127.0.0.1:{allocate(1)}")
    done = daybook(*words, environment={**preload, "FAILING_CALLS": "random"}, code=None)
    assert -done.returncode in (signal.SIGILL, signal.SIGTRAP)
    path, line = re.search(r" at=(\S+):(\d+) ", crash_line(done.stderr)).groups()
    source = Path(ROOT, "Sources", path).read_text().splitlines()[int(line) - 1]
    assert "RAND_bytes failed" in source, f"{path}:{line}"


@pytest.mark.cluster(serve=True)
def test_another_fatal_signal_is_logged_too(cluster):
    assert cluster.stop(1, signal.SIGSEGV) == -signal.SIGSEGV
    assert "signal=SIGSEGV" in crash_line(cluster.log())


@pytest.mark.parametrize(
    ("trigger", "target", "flags"),
    [
        pytest.param("reader .segment", "/v1/events?follow=true", ["--follow"], id="reader-thread"),
        pytest.param(
            f"{Path(BINARY).name} .index",
            "/v1/events?unique_id=e-3",
            ["--filter", "unique_id:e-3"],
            id="node-loop",
        ),
    ],
)
def test_a_crashing_read_takes_one_node_however_often_it_is_repeated(
    start_cluster, scratch, preload, trigger, target, flags
):
    """`trigger` makes the read of `target`, which `flags` ask for too, crash every node that it is sent to."""
    trigger_file = scratch / "trigger"
    cluster = start_cluster(environment={**preload, "CRASH_TRIGGER": str(trigger_file)})
    for number in range(5):
        assert cluster.post(f"e-{number}").status == 200
    # A backup seals the segment, and after a start nothing is cached.
    cluster.run("backup", scratch / "backup")
    cluster.stop_all()
    cluster.start_all()
    cluster.leader()
    trigger_file.write_text(trigger)
    for _ in range(4):
        response = cluster.ask("GET", target)
        assert response.status == 500, response.body[:300]
        assert b"This read crashed node" in response.body
        cluster.until_ready()
    assert "This read crashed node" in cluster.run("replay", *flags, code=1).stderr
    trigger_file.unlink()
    # The node reports the read first, and then looks up the source line for its log.
    crashed = until(
        lambda: [node for node in (1, 2, 3) if CRASH_LINE.search(cluster.log(node))], 60, "a crash"
    )
    assert len(crashed) == 1
    until(lambda: cluster.pid(crashed[0]) is None, 60, "the crashed node ends")
    until_posted(cluster, "later")
    assert len(cluster.replay("host_name=fms-01", cluster.token)) == 6


def test_without_scrypt_the_start_warns_logins_are_refused_and_tokens_work(start_cluster, preload):
    server = start_cluster(serve=True, environment={**preload, "FAILING_CALLS": "scrypt"})
    login = {"email": "nobody@example.com", "password": "a long password", "application": "planox2"}
    response = sensitive(server.port, "sessions/create", login)
    assert response.status == 500
    assert b"scrypt" in response.body
    assert_records(server, "a")
    until_said(server, 1, "OpenSSL has no scrypt")


def test_without_ed25519_stores_warn_and_record_and_no_proof_is_called_wrong(start_cluster, scratch, preload):
    without = {**preload, "FAILING_CALLS": "ed25519"}
    signed = start_cluster(serve=True)
    assert_records(signed, "a")
    sequence = signed.replay()[0]["sequence"]
    proof = signed.ask("GET", f"/tlog/proof?sequence={sequence}", headers=[("Prefer", "wait=30")])
    assert proof.status == 200
    key = signed.ask("GET", "/tlog/vkey").body.decode().strip()
    (scratch / "a.tlog-proof").write_bytes(proof.body)
    done = daybook("verify", scratch / "a.tlog-proof", "--key", key, environment=without, code=None)
    assert done.returncode > 0
    assert "OpenSSL has no Ed25519" in done.output
    signed.restart(environment=without)
    for server in (signed, start_cluster(serve=True, environment=without)):
        assert_records(server, "b")
        until_said(server, 1, "OpenSSL has no Ed25519")


def test_a_container_that_refuses_epoll_pwait2_runs_the_server(start_cluster, preload):
    assert_records(start_cluster(serve=True, environment={**preload, "FAILING_CALLS": "epoll_pwait2"}), "a")
