"""A cluster of real processes whose links go through relays that a test can break. Needs no root.

A member's address in the log is its relay, and the node listens at another port. The relay tells
callers apart by the process that owns the connection, so no process needs `--nodes`, and members
that are added later are behind lines too. Nodes are named by number, gateways by letter.
"""

import contextlib
import itertools
import os
import socket
import struct
from collections.abc import Iterable, Iterator
from pathlib import Path
from typing import Any

from support.cluster import FULL_TOKEN, SMALL_SEGMENTS, Cluster
from support.ports import allocate
from support.relay import Line, Relays

Party = int | str
Parties = Party | Iterable[Party]

NODES = range(1, 10)
GATEWAYS = "abcdefghi"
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


class LinedCluster(Cluster):
    """A cluster with a line between any two processes. `gateways` has a letter for each gateway.

    By default it has small segments, the program's own timeouts, and a token that may do everything.
    """

    def __init__(
        self, directory: Path, nodes: int | Iterable[int] = 3, gateways: str = "a", **options: Any
    ) -> None:
        defaults = {"flags": SMALL_SEGMENTS, "election_ms": None, "token_flags": FULL_TOKEN}
        super().__init__(directory, nodes, **defaults | options)
        self.first_gateways = gateways
        self.first_listener = allocate(len(NODES)) - 1
        self.relays = Relays(self._owner)
        for node in NODES:
            self.relays.add(node, self.port + node, self.first_listener + node)

    def create(self) -> None:
        super().create()
        for name in self.first_gateways.replace("a", ""):
            self.start(name)
            self.until_ready(name)

    def close(self) -> None:
        super().close()
        self.relays.close()

    def listen(self, node: int) -> str:
        return f"127.0.0.1:{self.first_listener + node}"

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

    def _owner(self, client_port: int, relay_port: int) -> Party | None:
        """None if the connection is gone already, or its process is not yet known: it will retry."""
        name = _socket_name(client_port, relay_port)
        processes = list(self.running.items())
        return next((party for party, process in processes if name and _has_open(process.pid, name)), None)
