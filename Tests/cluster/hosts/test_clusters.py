"""What cluster/run promises (cluster/README.md), and how `daybook serve` starts and ends."""

import json
import os
import shutil
import signal
import socket
import subprocess
from pathlib import Path

import pytest
from support.harness import is_ready, is_running, require, until
from support.local_cluster import RUN, LocalCluster
from support.ports import allocate
from support.program import Daybook, daybook
from support.wire import CREATE, event, post, replay

NODE_KEYS = ["id", "pid", "port", "role", "term", "commit", "data"]
STATUS_KEYS = ["gateway", "nodes", "token_file", "admin_token_file", "election_timeout_ms"]


@pytest.fixture(scope="class")
def unstarted():
    with LocalCluster() as local:
        yield local


@pytest.fixture(scope="class")
def local(unstarted):
    unstarted.start()
    return unstarted


def check_status(local):
    """The object is exactly what the README says, with its words and types."""
    status = local.status()
    assert list(status) == STATUS_KEYS
    assert status["gateway"] == f"http://127.0.0.1:{local.port}"
    assert status["election_timeout_ms"] == 500
    for name in ("token_file", "admin_token_file"):
        assert Path(status[name]).read_text().startswith("dbk_")
        assert os.stat(status[name]).st_mode & 0o077 == 0
    for number, node in enumerate(status["nodes"], 1):
        assert list(node) == NODE_KEYS
        assert (node["id"], node["port"]) == (number, local.port + number)
        assert node["role"] in ("leader", "follower", "learner", "down")
        assert os.path.isabs(node["data"]) and os.path.isdir(node["data"])
        assert type(node["term"]) is int and type(node["commit"]) is int
        assert node["pid"] == local.pid(number)


def roles(local):
    return sorted(node["role"] for node in local.status()["nodes"])


def pasted(output):
    """Runs the curl line that start printed, in a shell, as a newcomer does."""
    line = next(line for line in output.splitlines() if line.startswith("curl "))
    return json.loads(subprocess.check_output(line, shell=True, timeout=60))


class TestStart:
    def test_start_prints_gateway_token_and_a_working_curl_line(self, local):
        output = local.start()
        assert "runs already" in output
        assert f"http://127.0.0.1:{local.port}" in output
        assert local.token in output
        assert pasted(output)["status"] == "action-successful"
        assert pasted(output)["data"]["duplicate"] is True

    def test_a_second_start_changes_no_process(self, local):
        before = local.pids()
        local.start()
        assert local.pids() == before

    def test_status_prints_the_documented_object(self, local):
        until(lambda: roles(local) == ["follower", "follower", "leader"], 60, "two nodes follow one", 0.1)
        check_status(local)

    def test_no_descriptor_of_the_caller_is_inherited(self, local):
        local.run("kill", "1")
        read, write = os.pipe()
        with open(read, "rb", buffering=0) as pipe:
            with open(write, "wb"):
                local.run("restart", "1", pass_fds=[write])
            os.set_blocking(read, False)
            assert pipe.read(1) == b"", "a server holds the pipe open"


class TestKillAndRestart:
    def test_kill_ends_one_node_at_once_and_status_says_down(self, local):
        pid = local.pid(2)
        local.run("kill", "2")
        assert not is_running(pid)
        node = local.status()["nodes"][1]
        assert (node["role"], node["pid"]) == ("down", None)
        check_status(local)
        assert "down already" in local.run("kill", "2").stdout

    def test_start_brings_back_only_what_is_missing(self, local):
        before = local.pids()
        local.start()
        after = local.pids()
        assert after[2] is not None
        assert {**after, 2: None} == before

    def test_restart_returns_when_the_node_has_what_was_committed(self, local):
        goal = max(node["commit"] for node in local.status()["nodes"])
        before = local.pid(3)
        local.run("restart", "3")
        node = local.status()["nodes"][2]
        assert node["pid"] not in (None, before)
        assert node["role"] in ("follower", "leader")
        assert node["commit"] >= goal

    def test_the_gateway_can_be_killed_and_restarted(self, local):
        local.run("kill", "gateway")
        assert set(roles(local)) == {"down"}, "what nobody can see is down"
        local.run("restart", "gateway")
        assert is_ready(local.port)

    @pytest.mark.parametrize("verb", ["kill", "restart"])
    def test_a_member_that_does_not_exist_is_an_error(self, local, verb):
        assert "no member 9" in local.run(verb, "9", code=1).stderr


class TestSideBySide:
    @pytest.fixture(scope="class")
    @classmethod
    def second(cls):
        with LocalCluster("one") as second:
            second.start()
            yield second

    def test_two_clusters_have_their_own_events_and_tokens(self, local, second):
        assert post(local.port, CREATE, event("first", token=local.token)).status == 200
        assert len(second.status()["nodes"]) == 1
        assert post(second.port, CREATE, event("second", token=second.token)).status == 200
        assert post(second.port, CREATE, event("x", token=local.token)).status == 401
        assert [row["unique_id"] for row in replay(second.port, second.token)] == ["second"]

    def test_stopping_one_leaves_the_other_alone(self, local, second):
        before = local.pids()
        second.run("stop")
        assert second.pid(1) is None
        assert local.pids() == before

    def test_another_topology_than_that_of_the_data_is_an_error(self, second):
        assert "topology one" in second.run("start", "--no-build", "--topology", "five", code=1).stderr


def test_a_port_in_use_is_named_with_its_owner_and_nothing_is_left(unstarted):
    with socket.create_server(("127.0.0.1", unstarted.port + 2)):
        said = unstarted.run("start", "--no-build", code=1).stderr
        assert f"port {unstarted.port + 2} is in use" in said
        assert f"pid {os.getpid()}" in said
        assert {node["pid"] for node in unstarted.status()["nodes"]} == {None}


class TestStopAndWipe:
    def test_stop_ends_every_process_and_keeps_the_data(self, local):
        assert post(local.port, CREATE, event("stays", token=local.token)).status == 200
        local.first_token = local.token
        pids = local.pids().values()
        local.run("stop")
        assert list(filter(is_running, pids)) == []
        assert "Nothing runs" in local.run("stop").stdout
        check_status(local)
        assert set(roles(local)) == {"down"}

    def test_start_goes_on_with_the_data_and_the_token(self, local):
        local.start()
        assert local.token == local.first_token
        assert [row["unique_id"] for row in replay(local.port, local.token)] == ["stays"]

    def test_logs_shows_the_lines_of_one_member_or_of_all(self, local):
        assert "from=node-1" in local.run("logs", "1").stdout
        everything = local.run("logs").stdout
        assert "from=node-3" in everything and "from=gateway" in everything

    def test_wipe_stops_first_and_removes_everything(self, local):
        pids = local.pids().values()
        local.run("wipe")
        assert list(filter(is_running, pids)) == []
        assert not local.directory.exists()
        assert "Nothing to wipe" in local.run("wipe").stdout


def test_status_stop_and_wipe_succeed_without_a_cluster(unstarted):
    for verb in ("status", "stop", "wipe"):
        unstarted.run(verb)
    unstarted.run("kill", "1", code=1)


def test_an_interrupted_start_leaves_no_process(unstarted):
    def is_interrupted():
        """On a busy machine the start may be complete before the signal."""
        unstarted.run("wipe")
        with Daybook("start", "--no-build", "--ports", str(unstarted.port), binary=RUN) as start:
            until(lambda: unstarted.pid(1), 60, "node 1 is started", 0.001)
            return start.end() != 0

    until(is_interrupted, 120, "a start is interrupted")
    assert unstarted.pids() == {1: None, 2: None, 3: None, "gateway": None}


class TestServe:
    def test_sigterm_ends_serve_with_0(self, server):
        assert post(server.port, CREATE, event("kept", token=server.admin_token)).status == 200
        assert server.stop(1, signal.SIGTERM) == 0

    def test_a_killed_serve_starts_again_with_its_data_and_token(self, server):
        server.start_all()
        server.kill()
        server.start_all()
        assert [row["unique_id"] for row in server.replay()] == ["kept"]

    def test_a_second_serve_is_refused_the_directory_and_the_port(self, server, scratch):
        for data, port in ((server.data(), allocate(1)), (scratch / "empty", server.port)):
            done = daybook("serve", "--data", data, "--listen", f"127.0.0.1:{port}", code=None)
            assert done.returncode > 0, done.output
            assert "in use" in done.output


def test_arguments_arrive_whatever_a_preloaded_library_does_to_the_environment(scratch):
    """Monitoring and allocators are preloaded, and some of them set variables before the program begins."""
    source = (
        "#include <stdlib.h>\n"
        '__attribute__((constructor)) static void add(void) { setenv("ADDED", "1", 1); }\n'
    )
    library, compiler = scratch / "preloaded.so", shutil.which("clang") or require("cc")
    command = [compiler, "-shared", "-fPIC", "-x", "c", "-", "-o", library]
    subprocess.run(command, input=source, text=True, check=True)
    assert "protocol" in daybook("version", environment={"LD_PRELOAD": str(library)}).output
