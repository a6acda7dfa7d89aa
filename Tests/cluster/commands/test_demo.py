"""`daybook demo`: its samples, its monitor, and that it leaves nothing behind."""

import os
import re
import signal
import socket
import subprocess

import pytest
from support.breakpoints import Breakpoint
from support.demo import is_running, running_demo
from support.harness import BINARY, until
from support.program import Daybook, daybook
from support.wire import ask, bearer

PROBLEMS = {
    "Sync web shop": ["failing"],
    "Backup to NAS": ["overdue"],
    "Export to accounting": ["hung"],
    "Rebuild search index": ["slower"],
}


def variables(directory):
    # A real server's settings must not reach the demo.
    return {"TMPDIR": str(directory), "DAYBOOK_DATA": f"{directory}/real", "DAYBOOK_CONFIG": "/none"}


def test_the_demo_shows_each_problem_labels_its_samples_and_deletes_them(scratch):
    with (
        Daybook(
            "demo", "--port", "0", environment=variables(scratch), stdout=subprocess.PIPE, text=True
        ) as demo,
        demo.process.stdout as output,
    ):
        greeting = ""
        while "Ctrl-C" not in greeting and (line := output.readline()):
            greeting += line
        link = re.search(r"http://127\.0\.0\.1:(\d+)/console/#/login\?token=(\S+)", greeting)
        assert link, f"no link in {greeting!r}: {demo.said()[-600:]}"

        def get(target):
            return ask(int(link[1]), "GET", target, headers=bearer(link[2])).json

        rows = get("/v1/scripts")["scripts"]
        assert {row["script_name"]: row["problems"] for row in rows if row["problems"]} == PROBLEMS
        assert [row["file_name"] for row in rows if not row["file_name"].startswith("Sample ")] == []
        suggested = greeting.partition("terminal:")[2].partition("Ctrl-C")[0]
        assert "Backup to NAS" in subprocess.check_output(["/bin/sh", "-ec", suggested], env={}, text=True)
        assert get("/console/settings.json")["demo"]
        # Missed and hung runs wait 15 minutes after a server's start.
        until(lambda: get("/v1/incidents")["open"] >= 2, 120, "failures and slowdown have incidents", 0.2)
        assert [path.name[:13] for path in scratch.iterdir()] == ["daybook-demo-"]
        assert demo.end(signal.SIGHUP) == 0
    assert list(scratch.iterdir()) == []


def test_the_demo_says_that_its_port_is_in_use_and_leaves_nothing(scratch):
    with socket.create_server(("127.0.0.1", 0)) as other:
        done = daybook(
            "demo", "--port", str(other.getsockname()[1]), environment=variables(scratch), code=None
        )
    assert done.returncode != 0
    assert "in use" in done.stderr
    assert list(scratch.iterdir()) == []


@pytest.mark.parametrize("ending", [signal.SIGKILL, signal.SIGINT])
def test_no_node_outlives_the_demo(tmp_path, ending):
    with running_demo([BINARY, "demo", "--port", "0", "--nodes", "2"], tmp_path, os.environ) as demo:
        first, second = demo.node_processes
        os.kill(second, signal.SIGKILL)
        until(lambda: "Node 2 has stopped" in demo.output, 60, "the demo notices")
        for line in ("7", "2"):
            demo.type(line)
        until(lambda: len(demo.node_processes) == 3, 60, "the node restarts")
        assert "from 1 to 2" in demo.output and is_running(first) and is_running(demo.node_processes[2])
        demo.process.send_signal(ending)
        assert demo.process.wait(60) == (0 if ending == signal.SIGINT else -ending)
        until(lambda: not any(map(is_running, demo.node_processes)), 60, "all nodes end")
    assert ending == signal.SIGKILL or list((tmp_path / "data").iterdir()) == []


def test_the_demo_ends_cleanly_while_it_records_its_past(tmp_path, scratch):
    writing = Breakpoint(scratch, "write", "0*.segment")
    environment = variables(tmp_path) | writing.environment
    with Daybook("demo", "--port", "0", "--nodes", "3", environment=environment) as demo:
        with writing.holding(demo, "the demo begins", lambda: "Recording" in demo.said()):
            demo.process.terminate()
        assert demo.wait(60) == 0
        assert "Ctrl-C" not in demo.said()
    assert list(tmp_path.iterdir()) == []
