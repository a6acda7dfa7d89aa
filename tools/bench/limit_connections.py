"""The limit of a gateway's connections, filled with idle clients or with readers that follow the log."""

import resource
import socket

from limit_client import Request
from limit_servers import Servers, event
from limit_stored import Limit
from measuring import Failure

# Connections that are opened before their responses are read; the listener's backlog holds them.
WINDOW = 100


def receives(connection: socket.socket, text: bytes) -> bool:
    """Reads until the text has come. False if the connection ends before."""
    received = b""
    while text not in received:
        try:
            piece = connection.recv(65_536)
        except ConnectionResetError:
            return False
        if not piece:
            return False
        received += piece
    return True


class Connections(Limit):
    """Clients that have made one request. The benchmark's own connection is item 0."""

    # A gateway raises its limit of open files to the hard one, and uses three quarters of it.
    limit = min(16_384, resource.getrlimit(resource.RLIMIT_NOFILE)[1] // 4 * 3)
    survives_restart = False

    def __init__(self, servers: Servers) -> None:
        super().__init__(servers)
        self.sockets: list[socket.socket] = []

    def path(self, number: int) -> str:
        return "/v1/self"

    def connect(self, number: int) -> socket.socket:
        connection = socket.create_connection(("127.0.0.1", self.servers.cluster.base))
        self.sockets.append(connection)
        connection.sendall(Request("GET", self.path(number)).encoded(self.servers.admin_token))
        return connection

    def add(self, items: range) -> None:
        for first in range(0, len(items), WINDOW):
            for connection in [self.connect(number) for number in items[first : first + WINDOW]]:
                head = connection.recv(65_536)
                if not head.startswith(b"HTTP/1.1 200"):
                    raise Failure(f"a new connection got {head[:100]!r}")

    def count(self) -> int:
        return self.servers.metric("daybook_gateway_connections")

    def exceed(self) -> str:
        self.add(range(self.limit, self.limit + 1))
        closed = self.servers.metric("daybook_gateway_connections_shed_total")
        if (closed, self.count()) != (1, self.limit):
            raise Failure(f"past the limit: {self.count()} connections, and {closed} were closed")
        return "oldest closed"

    def close(self) -> None:
        for connection in self.sockets:
            connection.close()


class Readers(Connections):
    """They follow the log with one filter, which no measured post matches."""

    def host(self, number: int) -> str:
        return "other"

    def path(self, number: int) -> str:
        return f"/v1/events?follow=true&newest=0&host_name={self.host(number)}"

    def count(self) -> int:
        """Counts only the readers that get an event which is meant for them."""
        mark = f"mark-{next(self.servers.numbers)}-"
        hosts = {self.host(number) for number in range(1, len(self.sockets) + 1)}
        self.servers.append(event(mark + host, host_name=host) for host in sorted(hosts))
        return 1 + sum(receives(connection, mark.encode()) for connection in self.sockets)

    def exceed(self) -> str:
        # The first one takes the place of the benchmark's own connection, the only idle one.
        self.add(range(self.limit, self.limit + 1))
        try:
            is_served = receives(self.connect(self.limit + 1), b"HTTP/1.1 200")
        except ConnectionError:
            is_served = False
        if is_served:
            raise Failure("a reader past the limit is served")
        return "refused"


class DistinctReaders(Readers):
    """Each has a filter of its own."""

    def host(self, number: int) -> str:
        return f"other-{number}"
