"""Loopback ports for tests that run side by side.

A block is reserved by abstract Unix sockets. Their names are shared by all users and clones in a network
namespace, as ports are, and the kernel releases them when the process exits.
"""

import contextlib
import secrets
import socket
from pathlib import Path

# Browsers refuse port 10080.
LOWEST = 10_100
# Ports are reserved in units of this many.
UNIT = 10

_reservations: list[socket.socket] = []


def _first_ephemeral_port() -> int:
    return int(Path("/proc/sys/net/ipv4/ip_local_port_range").read_text(encoding="ascii").split()[0])


def _reserve(first: int, count: int) -> bool:
    """Reserves the block, unless another process has part of it or a port of it is in use."""
    with contextlib.ExitStack() as stack:
        held = []
        try:
            for unit in range(first, first + count, UNIT):
                held.append(stack.enter_context(socket.socket(socket.AF_UNIX)))
                held[-1].bind(f"\0daybook-test-ports-{unit}")
            for port in range(first, first + count):
                with socket.socket() as probe:
                    probe.bind(("127.0.0.1", port))
        except OSError:
            return False
        stack.pop_all()
    _reservations.extend(held)
    return True


def allocate(count: int) -> int:
    """Returns the first of `count` consecutive free ports, reserved until `release` or the process's exit."""
    if count < 1:
        raise ValueError(f"cannot allocate {count} ports")
    # Outgoing connections take their ports from the ephemeral range at any moment.
    candidates = range(LOWEST, _first_ephemeral_port() - count + 1, UNIT)
    # A random start rarely meets a block that another test has, or has just used.
    start = secrets.randbelow(len(candidates) or 1)
    for first in (*candidates[start:], *candidates[:start]):
        if _reserve(first, count):
            return first
    raise RuntimeError(f"no {count} consecutive free ports between {LOWEST} and the ephemeral range")


def release() -> None:
    """Gives up all reservations of this process."""
    while _reservations:
        _reservations.pop().close()
