"""Tools that read /proc survive a process that exits at any step of the reading."""

import subprocess
import sys

import pytest
from checks.sessions import kill_all
from measuring import processor_seconds, thread_nanoseconds
from peer_servers import System

# Audit hooks cannot be removed, so there is one, which calls these.
observers = []


@pytest.fixture(scope="module", autouse=True)
def audit_hook():
    sys.addaudithook(lambda event, arguments: [observer(event, arguments) for observer in observers])


def read_while_exiting(read, step):
    """Calls `read` with a process that is gone just before that access to its files; false if it lived."""
    with subprocess.Popen(["cat"], stdin=subprocess.PIPE, start_new_session=True) as child:
        accesses = []

        def observe(event, arguments):
            if event in ("open", "os.scandir", "os.listdir") and f"/proc/{child.pid}/" in str(arguments[0]):
                accesses.append(arguments[0])
                if len(accesses) == step:
                    child.kill()
                    child.wait()

        observers.append(observe)
        try:
            read(child)
        finally:
            observers.clear()
        return len(accesses) >= step


def assert_survives(read):
    step = 1
    while read_while_exiting(read, step):
        step += 1
    assert step > 1, "the process was never read"


def test_children_of_a_server(tmp_path_factory):
    def read(child):
        system = type("Named", (System,), {"name": "named"})(tmp_path_factory.mktemp("system"), 0)
        system.servers.append(child)
        assert system.pids() == [child.pid]

    assert_survives(read)


def test_processor_time():
    def read(child):
        assert processor_seconds([child.pid]) >= 0

    assert_survives(read)


def test_time_of_threads():
    def read(child):
        assert thread_nanoseconds(child.pid, "cat") >= 0

    assert_survives(read)


def test_search_for_what_a_command_left():
    assert_survives(lambda child: kill_all(-1, f"no marker of {child.pid}"))
