"""Ports that the cluster tests allocate."""

import socket
import subprocess
import sys
from unittest import mock

import pytest
from support import ports
from support.harness import HERE

# Asks for the block that begins at the given port, and prints the one that it gets.
OTHER_PROCESS = """
import sys
from support import ports
ports.secrets.randbelow = lambda _: (int(sys.argv[1]) - ports.LOWEST) // ports.UNIT
print(ports.allocate(10))
"""


def test_another_process_gets_no_port_of_a_reserved_block():
    first = ports.allocate(25)
    for wanted in (first, first + 20):
        other = int(subprocess.check_output([sys.executable, "-c", OTHER_PROCESS, str(wanted)], cwd=HERE))
        assert not set(range(first, first + 25)) & set(range(other, other + 10))


def test_a_block_with_a_port_in_use_is_passed_over():
    first = ports.allocate(10)
    with socket.create_server(("127.0.0.1", first + 3)):
        ports.release()
        with mock.patch("secrets.randbelow", return_value=(first - ports.LOWEST) // ports.UNIT):
            assert ports.allocate(10) != first


def test_impossible_blocks_are_errors():
    with pytest.raises(ValueError):
        ports.allocate(0)
    with pytest.raises(RuntimeError):
        ports.allocate(60_000)
