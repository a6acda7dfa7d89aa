"""The programs and commands of the README and of the guides to clients and replays, as they are printed."""

import json
import sys
import sysconfig

import pytest
from support.cluster import TIMEOUT
from support.guides import guide, program_of, replaced
from support.harness import ROOT, until
from support.library_drivers import PYTHON_PATH
from support.program import Daybook
from support.swift_package import programs
from support.terminal import Terminal

README = "README.md"
CLIENTS = "docs/guides/clients.md"


@pytest.fixture
def terminal(host, scratch):
    """A project's folder beside the clone. Its token is an administrator's, like that of the demo."""
    (scratch / "daybook").symlink_to(ROOT)
    terminal = Terminal(scratch / "hello", host.port)
    terminal.variables["DAYBOOK_TOKEN"] = host.admin_token
    return terminal


def test_the_readme_in_swift(host, terminal):
    terminal.write("Package.swift", guide("swift-tools-version", README))
    terminal.write("Sources/main.swift", program_of(README, "swift"))
    # The terminal keeps its `daybook` where SwiftPM builds.
    output = terminal.run("swift run --scratch-path ../build")
    (row,) = host.replay()
    assert output.splitlines()[-1] == f"{row['sequence']} Hello ok"
    assert "warning" not in output


def test_the_readme_in_python(host, terminal):
    terminal.write("hello.py", program_of(README, "python"))
    # pip finds the library's dependencies among the tests' packages, so it needs no network.
    packages = sysconfig.get_path("purelib")
    terminal.variables |= {"PYTHONPATH": packages, "PIP_NO_INDEX": "1", "PIP_NO_BUILD_ISOLATION": "0"}
    output = terminal.run(guide("pip install", README))
    (row,) = host.replay()
    assert output.splitlines()[-1] == f"{row['sequence']} Hello ok"


def test_the_guide_records_a_job_searches_and_subscribes(host, scratch, language):
    stop = {"stop_time": "2026-11-24T03:12:00Z", "notes": [{"outcome": "failed"}]}
    assert host.post("broken", script_name="Backup", **stop).status == 200
    if language == "swift":
        # Swift's `print` would otherwise keep its lines while the program runs.
        words = ("stdbuf", "-oL", programs()["clients"])
    else:
        words = (sys.executable, "-u", "-c", program_of(CLIENTS, "python"))
    variables = PYTHON_PATH | host.client_variables(host.token)
    with Daybook(*words[1:], binary=words[0], environment=variables, cwd=scratch) as program:

        def has_acknowledged():
            assert not program.has_exited(), program.said()
            listed = host.call("GET", "/v1/subscriptions", token=host.token)["subscriptions"]
            return listed and listed[0]["next_sequence"] > host.replay()[0]["sequence"]

        until(has_acknowledged, TIMEOUT, "the program has acknowledged the failure", 0.05)
        (job,) = host.run("search", "--query", 'script:"Import orders"', "--json").rows
        assert job["notes"] == [{"rows": 1200}, {"outcome": "ok"}]
        assert program.said().splitlines() == [f"{job['unique_id']} 2 revisions", "broken failed"]


def test_the_commands_for_replays(host, terminal):
    assert host.post("first", start_time="2026-03-02T06:00:00Z").status == 200
    terminal.variables["DAYBOOK_TOKEN"] = host.token

    def ids(block):
        return [json.loads(line)["unique_id"] for line in terminal.run(block).splitlines() if line[:1] == "{"]

    assert ids(replaced(guide("--since 2026-03-01", "replay"), {" --follow": ""})) == ["first"] * 3
    assert ids(guide("--fields posted", "replay")) == ["first"] * 2
    subscribe = replaced(guide("subscription create", "replay"), {" --follow": ""})
    assert ids(subscribe + "cat copy.ndjson") == ["first"] * 2
    # Only an administrator has sinks, and test_waiting_sinks.py creates this one.
    rewind = guide("subscription reset", "replay").partition("daybook sink")[0]
    assert ids(rewind + "daybook replay --subscription copy") == ["first"]
    terminal.variables["DAYBOOK_TOKEN"] = host.admin_token
    terminal.run(guide("--as-of yesterday", "replay") + guide("--revisions any", "replay"))
