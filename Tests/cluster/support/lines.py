"""A cluster of real processes whose links go through relays that a test can break. Needs no root.

A member's address in the log is its relay, and the node listens at another port. The relay tells
callers apart by the process that owns the connection, so no process needs `--nodes`, and members
that are added later are behind lines too. Nodes are named by number, gateways by letter.
"""

import contextlib
import itertools
import os
import signal
import socket
import struct
import subprocess
import tempfile
from collections.abc import Iterable, Iterator
from pathlib import Path
from typing import Any, Self

from support.harness import BINARY, Daybook, is_ready, until
from support.nodes import SEGMENT_BYTES, Nodes
from support.ports import allocate
from support.relay import Line, Relays
from support.wire import CREATE, ask, bearer, equal, event, post

Party = int | str
Parties = Party | Iterable[Party]

NODES = range(1, 10)
GATEWAYS = "abcdefghi"
# Offsets from the first port, which is gateway a's. Node N's relay is at offset N.
LISTEN_OFFSET, GATEWAY_OFFSET, PORT_COUNT = 10, 20, 30
NETLINK_SOCK_DIAG, SOCK_DIAG_BY_FAMILY, NETLINK_HEADER_BYTES = 4, 20, 16
ALL_STATES, NO_COOKIE, INODE_OFFSET = -1, -1, 68


def _socket_name(local_port: int, remote_port: int) -> str | None:
    """What /proc/PID/fd shows for the connection between these ports.

    Asks sock_diag(7). Reading /proc/net/tcp takes so long on a busy machine that callers give up.
    """
    loopback = socket.inet_aton("127.0.0.1")
    request = struct.pack("=BBxxi", socket.AF_INET, socket.IPPROTO_TCP, ALL_STATES)
    request += struct.pack("!HH16s16sIq", local_port, remote_port, loopback, loopback, 0, NO_COOKIE)
    header = struct.pack("=IHHII", NETLINK_HEADER_BYTES + len(request), SOCK_DIAG_BY_FAMILY, 1, 0, 0)
    with socket.socket(socket.AF_NETLINK, socket.SOCK_DGRAM, NETLINK_SOCK_DIAG) as kernel:
        kernel.send(header + request)
        response = kernel.recv(4096)
    if struct.unpack_from("=H", response, 4)[0] != SOCK_DIAG_BY_FAMILY:
        return None
    return f"socket:[{struct.unpack_from('=I', response, NETLINK_HEADER_BYTES + INODE_OFFSET)[0]}]"


def _has_open(pid: int, name: str) -> bool:
    with contextlib.suppress(OSError):
        for descriptor in Path(f"/proc/{pid}/fd").iterdir():
            with contextlib.suppress(OSError):
                if os.readlink(descriptor) == name:
                    return True
    return False


def _each(parties: Parties) -> list[Party]:
    """A string names a gateway with each letter."""
    return [parties] if isinstance(parties, int) else list(parties)


class LinedCluster(Nodes):
    """`Nodes` with several gateways, default timeouts, and a line between any two processes.

    `binaries` gives a node, a gateway or "cli" another program. Inherited methods use gateway a.
    """

    def __init__(
        self,
        founders: Iterable[int] = (1, 2, 3),
        gateways: str = "a",
        node_flags: Iterable[str] = ("--segment-bytes", str(SEGMENT_BYTES)),
        gateway_flags: Iterable[str] = (),
        binaries: dict[Party, str] | None = None,
    ) -> None:
        self.node_flags, self.gateway_flags = list(node_flags), list(gateway_flags)
        self.binaries = binaries or {}
        self.gateways: dict[str, Daybook] = {}
        self.running: dict[int, Daybook] = {}
        self.scratch = tempfile.TemporaryDirectory(prefix="daybook-lines-")
        self.relays = Relays(self._owner)
        base = allocate(PORT_COUNT)
        for node in NODES:
            self.relays.add(node, base + node, base + LISTEN_OFFSET + node)
        super().__init__(self.scratch.name, list(founders), base)
        try:
            for name in gateways.replace("a", ""):
                self.start_gateway(name=name)
                self.until_ready(name)
        except BaseException:
            self.close()
            raise

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def close(self) -> None:
        for process in self._processes().values():
            process.end(signal.SIGKILL)
        self.relays.close()
        self.scratch.cleanup()

    # Faults. Each applies to all lines between `one` and `other`, in both directions unless `one_way`.

    def cut(self, one: Parties, other: Parties, one_way: bool = False) -> None:
        """Nothing arrives and no error is reported. A connection closed meanwhile stays half open."""
        for line in self._lines(one, other, one_way):
            line.is_cut = True

    def isolate(self, party: Party) -> None:
        self.cut(party, [*NODES, *GATEWAYS])

    def delay(self, one: Parties, other: Parties, seconds: float, one_way: bool = False) -> None:
        """Delays each direction, so a round trip takes twice as long."""
        for line in self._lines(one, other, one_way):
            line.delay_seconds = seconds

    def limit(
        self, one: Parties, other: Parties, mbit: float, queue_bytes: int = 65536, one_way: bool = False
    ) -> None:
        """Limits the bandwidth of each pair. Senders wait while the line's queue is full."""
        for line in self._lines(one, other, one_way):
            line.queue_bytes, line.bits_per_second = queue_bytes, mbit * 1e6

    def swallow(self, one: Parties, other: Parties, over: int = 1400, handshakes: bool = True) -> None:
        """Stalls a connection at its first frame of over `over` bytes, as lost large packets do.

        With `handshakes`, new connections stall too, as they would with the certificates of TLS.
        """
        for line in self._lines(one, other, one_way=False):
            line.largest_frame, line.blocks_handshakes = over, handshakes

    def heal(self, one: Parties = (*NODES, *GATEWAYS), other: Parties = (*NODES, *GATEWAYS)) -> None:
        """Ends all faults of these lines, by default of all. What was held back arrives."""
        for line in self._lines(one, other, one_way=False):
            line.heal()

    def carried(self, source: Parties, target: Parties) -> int:
        """The bytes that have arrived in this direction since the start."""
        return sum(line.carried_bytes for line in self._lines(source, target, one_way=True))

    def _lines(self, one: Parties, other: Parties, one_way: bool) -> Iterator[Line]:
        for source, target in itertools.product(_each(one), _each(other)):
            yield self.relays.line(source, target)
            if not one_way:
                yield self.relays.line(target, source)

    def _processes(self) -> dict[Party, Daybook]:
        return {**self.running, **self.gateways}

    def _owner(self, client_port: int, relay_port: int) -> Party | None:
        """None if the connection is gone already, or its process is not yet known: it will retry."""
        name = _socket_name(client_port, relay_port)
        processes = self._processes().items()
        return next((party for party, process in processes if name and _has_open(process.pid, name)), None)

    # Processes

    def binary(self, party: Party) -> str:
        return self.binaries.get(party, BINARY)

    def listen(self, node: int) -> str:
        return f"127.0.0.1:{self.base + LISTEN_OFFSET + node}"

    def port(self, gateway: str = "a") -> int:
        return self.base if gateway == "a" else self.base + GATEWAY_OFFSET + GATEWAYS.index(gateway)

    def urls(self, gateways: str = "a") -> str:
        """A value for --to: "ba" names gateway b, then a."""
        return ",".join(f"http://127.0.0.1:{self.port(name)}" for name in gateways)

    def pid(self, party: Party) -> int:
        return self._processes()[party].pid

    def log(self, party: Party) -> str:
        return self._processes()[party].said()

    def start(self, node: int, *more: str, environment: dict[str, str] | None = None) -> None:
        flags = ("--data", self.data(node), "--listen", self.listen(node), *self.node_flags, *more)
        self.running[node] = Daybook("node", *flags, environment=environment, binary=self.binary(node))

    def start_gateway(self, *more: str, name: str = "a") -> None:
        flags = ("--listen", f"127.0.0.1:{self.port(name)}", "--genesis", self.genesis, *self.gateway_flags)
        self.gateways[name] = Daybook("gateway", *flags, *more, binary=self.binary(name))
        self.gateway = self.gateways.get("a")

    def kill(self, party: Party) -> None:
        process = self.gateways.pop(party) if isinstance(party, str) else self.running.pop(party)
        process.end(signal.SIGKILL)

    # Requests

    def until_ready(self, gateway: str = "a") -> None:
        until(lambda: is_ready(self.port(gateway)), 60, f"gateway {gateway} is ready")

    def command(self, *arguments: str, to: str = "a") -> list[str]:
        """The command line of a client command with the administrator's token."""
        return [self.binary("cli"), *arguments, "--to", self.urls(to), "--token-file", self.admin]

    def cli(self, *arguments: str, to: str = "a") -> subprocess.CompletedProcess[str]:
        command = self.command(*arguments, to=to)
        return subprocess.run(
            command, stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=300, check=False
        )

    def view(self, gateway: str = "a") -> Any:
        response = ask(self.port(gateway), "GET", "/v1/cluster", headers=bearer(self.admin_token))
        equal(response.status, 200, "the status of /v1/cluster")
        return response.json

    def post(self, unique_id: str, gateway: str = "a", **more: object) -> int:
        """The status of one event's post."""
        return post(self.port(gateway), CREATE, event(unique_id, token=self.token, **more)).status

    def make_leader(self, node: int) -> None:
        def leads() -> bool:
            if self.leader() != node:
                self.cli("transfer", str(node))
            return bool(self.leader() == node)

        until(leads, 60, f"node {node} leads", 0.1)
