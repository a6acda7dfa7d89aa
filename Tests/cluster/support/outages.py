"""Pausing members, faults of one node's disk or clock, and waiting for what a cluster does about them."""

import contextlib
import os
import signal
import sys
from collections.abc import Iterator

from support.cluster import GATEWAY, Cluster, Member
from support.harness import ROOT, require, until

sys.path.append(os.path.join(ROOT, "cluster", "drill"))
from faults import Faults, compile_shim


def follower(cluster: Cluster) -> int:
    return followers(cluster)[0]


def followers(cluster: Cluster) -> list[int]:
    """The founders that do not lead."""
    leader = cluster.leader()
    return [node for node in cluster.founders if node != leader]


def send_signal(cluster: Cluster, number: int, *members: Member) -> None:
    """Unlike `Cluster.kill`, it does not wait, so all members get the signal at about the same moment."""
    for member in members:
        cluster.running[member].process.send_signal(number)


@contextlib.contextmanager
def paused(cluster: Cluster, *members: Member) -> Iterator[None]:
    send_signal(cluster, signal.SIGSTOP, *members)
    try:
        yield
    finally:
        send_signal(cluster, signal.SIGCONT, *members)


def new_faults(cluster: Cluster, node: int) -> tuple[Faults, dict[str, str]]:
    """The control of a node's disk and clock, and the environment that the node must start with."""
    library = cluster.directory / "shim.so"
    if not library.exists():
        require("cc")
        compile_shim(cluster.directory)
    faults = Faults(str(cluster.directory / f"faults-{node}"))
    return faults, faults.environment(str(library))


def start_with_faults(cluster: Cluster, node: int) -> Faults:
    cluster.kill(node)
    faults, environment = new_faults(cluster, node)
    cluster.start(node, environment=environment)
    return faults


def until_said(cluster: Cluster, member: Member, text: str) -> None:
    """Waits for the text in what the member has logged since its last start."""
    until(lambda: text in cluster.running[member].said(), 60, f"member {member} logs {text!r}")


def until_posted(cluster: Cluster, unique_id: str, to: str = GATEWAY, **fields: object) -> None:
    """Repeats the post until it is acknowledged."""
    until(lambda: cluster.post(unique_id, to, **fields).status == 200, 60, f"gateway {to} takes {unique_id}")
