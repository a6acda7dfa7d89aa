"""What plain TCP, a catch-up, a backup and an import achieve on one kind of line."""

import contextlib
import itertools
import shutil
import socket
import subprocess
import threading
import time
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from pathlib import Path

import network
from imports import NOTE_BYTES, Import
from members import PORT, Members, text_of
from network import GATEWAY, GATEWAY_HOSTS, Host, Network
from support.harness import until
from support.wire import CREATE, Closed, event, post

NODES = [1, 2, 3]
TCP_PORT = 7800
FAR_GATEWAY = GATEWAY_HOSTS[1]
POST_PAUSE_SECONDS = 0.05
IMPORT_SECONDS = 600


@dataclass(frozen=True)
class Line:
    round_trip_ms: float
    # In each direction. No limit if None.
    mbit: float | None
    loss_percent: int
    congestion_control: str

    def apply(self, net: Network, sites: dict[str, list[Host]]) -> None:
        """A single site has the whole delay towards the backbone; several have half of it each."""
        for site, hosts in sites.items():
            net.uplinks[site].delay(self.round_trip_ms / (2 if len(sites) == 1 else 4))
            if self.mbit:
                net.uplinks[site].limit(f"{self.mbit}mbit")
            pairs = [(one, other) for one in hosts for other in net.hosts if other not in hosts]
            if self.loss_percent:
                net.lose(pairs + [(other, one) for one, other in pairs], self.loss_percent)


@dataclass(frozen=True)
class Transfer:
    byte_count: int
    # None if it did not finish.
    seconds: float | None
    remark: str = ""


@contextlib.contextmanager
def hosts(line: Line, sites: dict[str, list[Host]]) -> Iterator[Network]:
    """The network, still without faults."""
    net = Network([*NODES, *GATEWAY_HOSTS], sites)
    try:
        net.use_congestion_control(line.congestion_control)
        yield net
    finally:
        net.close()


@contextlib.contextmanager
def cluster(net: Network, directory: Path, library: str, node_flags: list[str]) -> Iterator[Members]:
    """Three nodes of which node 1 leads, and three gateways that serve other hosts too."""
    directory.mkdir()
    members = Members(str(directory), NODES, net, library)
    members.gateway_address = "0.0.0.0"
    members.flags = {host: node_flags if host in NODES else ["--insecure-plain-http"] for host in net.hosts}
    try:
        members.found()
        members.start_all()
        members.until_ready()
        members.make_token()
        members.make_leader(1)
        yield members
    finally:
        members.end()


def plain_tcp(sender: Host, receiver: Host, seconds: float) -> Transfer:
    """What one new connection delivers in so many seconds."""

    def send() -> None:
        with contextlib.suppress(OSError), listener.accept()[0] as connection:
            while True:
                connection.sendall(bytes(1 << 18))

    with network.entered(sender):
        listener = socket.create_server((network.address(sender), TCP_PORT))
    threading.Thread(target=send, daemon=True).start()
    start, count = time.monotonic(), 0
    with listener, network.entered(receiver), socket.create_connection(listener.getsockname(), 60) as client:
        while time.monotonic() - start < seconds:
            count += len(client.recv(1 << 20))
        return Transfer(count, time.monotonic() - start)


def round_trip_ms(one: Host, other: Host) -> float:
    """The median time to connect."""
    times = []
    with network.entered(other):
        listener = socket.create_server((network.address(other), TCP_PORT))
    with listener, network.entered(one):
        for _ in range(9):
            start = time.monotonic()
            socket.create_connection(listener.getsockname(), 60).close()
            times.append(time.monotonic() - start)
    return sorted(times)[len(times) // 2] * 1000


def seconds_until(condition: Callable[[], bool], limit_seconds: float) -> float | None:
    start = time.monotonic()
    while not condition():
        if time.monotonic() - start > limit_seconds:
            return None
        time.sleep(0.05)
    return time.monotonic() - start


def fill(members: Members, byte_count: int) -> int:
    """Posts about so many bytes while node 3 is down. Returns the size of a backup of them."""
    members.kill(3)
    running = Import(members, GATEWAY, "fill", byte_count // NOTE_BYTES)
    until(running.is_done, IMPORT_SECONDS, "the events are posted")
    copy = Path(members.path("local-backup"))
    subprocess.run(members.client(GATEWAY, "backup", str(copy)), capture_output=True, timeout=600, check=True)
    size = sum(path.stat().st_size for path in copy.rglob("*") if path.is_file())
    shutil.rmtree(copy)
    return size


def catch_up(members: Members, byte_count: int, limit_seconds: float) -> Transfer:
    """From the start of node 3 until it has applied what the others have."""
    goal = max(node.get("commit") or 0 for node in members.view()["nodes"])

    def is_level() -> bool:
        return any(node["id"] == 3 and (node.get("applied") or 0) >= goal for node in members.view()["nodes"])

    members.start(3)
    seconds = seconds_until(is_level, limit_seconds)
    fetched = text_of(members.log(3)).count('event="fetched from peers"')
    return Transfer(byte_count, seconds, f"{fetched} segments fetched")


def backup(members: Members, gateway: Host, byte_count: int, limit_seconds: float) -> Transfer:
    """By a client at the distant site."""
    target = members.path(f"backup-{gateway}")
    command = members.client(FAR_GATEWAY, "backup", target, to=network.address(gateway))
    start = time.monotonic()
    try:
        done = subprocess.run(command, capture_output=True, text=True, timeout=limit_seconds, check=False)
    except subprocess.TimeoutExpired:
        return Transfer(byte_count, None)
    if done.returncode:
        return Transfer(byte_count, None, done.stderr.strip()[-200:])
    return Transfer(byte_count, time.monotonic() - start)


def import_beside_posts(members: Members, count: int) -> str:
    """An import at the leader's site, while a client at another site posts single events."""
    members.until_ready()
    term, token = members.view()["term"], members.token
    running = Import(members, GATEWAY, "import", count)
    moments, failed = [time.monotonic()], 0
    try:
        for number in itertools.count():
            if running.is_done():
                break
            if time.monotonic() - moments[0] > IMPORT_SECONDS:
                raise AssertionError(f"the import takes over {IMPORT_SECONDS} s")
            status = None
            with contextlib.suppress(OSError, Closed), network.entered(FAR_GATEWAY):
                status = post(PORT, CREATE, event(f"single-{number}", token=token)).status
            if status == 200:
                moments.append(time.monotonic())
            else:
                failed += 1
            time.sleep(POST_PAUSE_SECONDS)
    finally:
        running.end()
    moments.append(time.monotonic())
    gap = max(after - before for before, after in itertools.pairwise(moments))
    return (
        f"{count} events in {moments[-1] - moments[0]:.1f} s, {members.view()['term'] - term} elections; "
        f"{failed} of {number} other posts failed, longest wait {gap:.1f} s"
    )
