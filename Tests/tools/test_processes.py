"""Tools that read /proc survive a process that exits at any step of the reading."""

import signal
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

from checks.log import signal_all
from measuring import processor_seconds, thread_nanoseconds
from peer_servers import System

# Audit hooks cannot be removed, so there is one, which calls these.
observers = []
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


class ExitingProcessTests(unittest.TestCase):
    def survives(self, read):
        step = 1
        while read_while_exiting(read, step):
            step += 1
        self.assertGreater(step, 1, "the process was never read")

    def test_children_of_a_server(self):
        def read(child):
            with tempfile.TemporaryDirectory() as directory:
                system = type("Named", (System,), {"name": "named"})(Path(directory), 0)
                system.servers.append(child)
                self.assertEqual(system.pids(), [child.pid])

        self.survives(read)

    def test_processor_time(self):
        self.survives(lambda child: self.assertGreaterEqual(processor_seconds([child.pid]), 0))

    def test_time_of_threads(self):
        self.survives(lambda child: self.assertGreaterEqual(thread_nanoseconds(child.pid, "cat"), 0))

    def test_signal_to_a_session(self):
        self.survives(lambda child: signal_all(child.pid, signal.SIGCONT))
