"""A line of limited rate between two network namespaces, which only this process and its children are in."""

import contextlib
import ctypes
import os
from collections.abc import Iterator

from measuring import Failure
from peer_servers import carry_out, program

SERVER_ADDRESS: str = "192.0.2.1"
CLIENT_ADDRESS: str = "192.0.2.2"
CLONE_NEWNET: int = 0x4000_0000
LIBC: ctypes.CDLL = ctypes.CDLL(None, use_errno=True)


def require(status: int) -> None:
    if status:
        raise Failure(f"a slow line needs network namespaces, and so root: {os.strerror(ctypes.get_errno())}")


def new_namespace() -> int:
    """Moves this thread into a new network namespace, and returns a descriptor of that."""
    require(LIBC.unshare(CLONE_NEWNET))
    return os.open("/proc/thread-self/ns/net", os.O_RDONLY)


class Line:
    def __init__(self) -> None:
        """Moves this thread to the servers' end for good. Their traffic on loopback is not limited."""
        ip = program("ip")
        self.client_end: int = new_namespace()
        self.server_end: int = new_namespace()
        other_end = f"/proc/{os.getpid()}/fd/{self.client_end}"
        carry_out(ip, "link", "set", "lo", "up")
        carry_out(ip, "link", "add", "line", "type", "veth", "peer", "name", "line", "netns", other_end)
        for end, address in ((self.server_end, SERVER_ADDRESS), (self.client_end, CLIENT_ADDRESS)):
            with self.at(end):
                carry_out(ip, "address", "add", f"{address}/24", "dev", "line")
                carry_out(ip, "link", "set", "line", "up")

    @contextlib.contextmanager
    def at(self, end: int) -> Iterator[None]:
        """Sockets and processes that this thread makes meanwhile are at that end."""
        require(LIBC.setns(end, CLONE_NEWNET))
        try:
            yield
        finally:
            require(LIBC.setns(self.server_end, CLONE_NEWNET))

    def limit(self, rate: str) -> None:
        """Of what the servers send, in the words of tc, such as `100mbit`."""
        bucket = ("tbf", "rate", rate, "burst", "256kb", "latency", "50ms")
        carry_out(program("tc"), "qdisc", "replace", "dev", "line", "root", *bucket)

    def sent_bytes(self) -> int:
        with open("/proc/thread-self/net/dev") as file:
            return next(int(row.split(":")[1].split()[8]) for row in file if row.strip().startswith("line:"))
