"""The limit of sessions, filled without hashing 50,000 passwords.

A gateway that has verified a password sends the leader a command with the new session. The benchmark
sends its own cluster the same command (docs/internals/peer-protocol.md,
docs/reference/record-format.md).
"""

import base64
import hashlib
import json
import os
import socket
import struct
from dataclasses import dataclass
from pathlib import Path

from limit_client import Request, Response, api
from limit_servers import APPLICATION, Servers
from limit_stored import Limit
from measuring import Failure

HELLO, WELCOME, COMMAND, COMMAND_ANSWER = 1, 2, 34, 50
# The versions of the protocol in which the frames below are the same.
PROTOCOLS = (10, 11)
GATEWAY_ROLE = 2
ADMINISTRATIVE = 2
CREATE_SESSION = 11
NO_TIME = -(2**63)
# Commands in flight.
WINDOW = 32


def crc_of_byte(value: int) -> int:
    for _ in range(8):
        value = (value >> 1) ^ (0x82F63B78 if value & 1 else 0)
    return value


CRC_TABLE = [crc_of_byte(byte) for byte in range(256)]


def frame(kind: int, payload: bytes) -> bytes:
    header = struct.pack("<II", len(payload), kind)
    crc = 0xFFFFFFFF
    for byte in header + payload:
        crc = CRC_TABLE[(crc ^ byte) & 0xFF] ^ (crc >> 8)
    return header + struct.pack("<I", crc ^ 0xFFFFFFFF) + payload


def counted(content: bytes) -> bytes:
    return struct.pack("<I", len(content)) + content


@dataclass(frozen=True)
class Session:
    id: int
    user: int
    secret: bytes

    @property
    def token(self) -> str:
        return f"dbk_ses_{self.id:016x}_{base64.urlsafe_b64encode(self.secret).decode().rstrip('=')}"

    def record(self) -> bytes:
        """The stored record of the login's administrative event."""
        texts = (APPLICATION, f"{self.id:016x}/{self.user:016x}", "sessions/create", f"{self.id:016x}")
        canonical = struct.pack("<BB6x", 1, ADMINISTRATIVE)
        canonical += b"".join(struct.pack("<H", len(text)) + text.encode() for text in texts)
        canonical += counted(f'{{"user":"{self.user:016x}"}}'.encode())
        return struct.pack("<IB3xqq48x", 72 + len(canonical), ADMINISTRATIVE, NO_TIME, NO_TIME) + canonical

    def command(self, number: int) -> bytes:
        row = struct.pack("<QQ", self.id, self.user) + counted(APPLICATION.encode())
        row += hashlib.sha256(self.secret).digest() + struct.pack("<Bqq", 0, NO_TIME, NO_TIME)
        command = os.urandom(16) + struct.pack("<QB", self.id, CREATE_SESSION) + row
        return frame(COMMAND, struct.pack("<Q", number) + counted(self.record()) + command)


class LeaderLink:
    """A gateway's connection to the leader of the benchmark's cluster."""

    def __init__(self, servers: Servers) -> None:
        leader = next(node["id"] for node in servers.status()["nodes"] if node["role"] == "leader")
        cluster_id = Path(servers.cluster.data(leader), "identity").read_bytes()[16:32]
        self.socket = socket.create_connection(("127.0.0.1", servers.cluster.port(leader)))
        self.input = self.socket.makefile("rb")
        hello = b"DBK1" + struct.pack("<HHB", *PROTOCOLS, GATEWAY_ROLE) + cluster_id + bytes(20)
        self.socket.sendall(frame(HELLO, hello))
        self.receive(WELCOME)

    def close(self) -> None:
        self.input.close()
        self.socket.close()

    def receive(self, kind: int) -> bytes:
        """The payload of the next frame of this kind. Others, such as the node's status, are skipped."""
        while len(header := self.input.read(12)) == 12:
            length, found = struct.unpack_from("<II", header)
            payload = self.input.read(length)
            if found == kind:
                return payload
        raise Failure("the leader closed the connection")

    def create(self, sessions: list[Session]) -> None:
        for first in range(0, len(sessions), WINDOW):
            window = sessions[first : first + WINDOW]
            self.socket.sendall(b"".join(one.command(number) for number, one in enumerate(window, first + 1)))
            for _ in window:
                if (outcome := self.receive(COMMAND_ANSWER)[8:])[0] != 0:
                    raise Failure(f"a session got the outcome {outcome.hex()}")


class Sessions(Limit):
    """Each user has as many as a user may. Only the logins at the limit hash a password."""

    limit = 50_000
    OF_USER = 100
    # So many sessions, from the oldest to the newest, are used at each count.
    SAMPLE = 100

    def __init__(self, servers: Servers) -> None:
        super().__init__(servers)
        self.users: list[int] = []
        self.sessions: list[Session] = []

    def create_user(self, email: str, **more: str) -> int:
        request = api("users/create", email=email, records=["employee"], cluster_administrator=True, **more)
        return int(self.servers.client.json(request)["data"]["id"], 16)

    def prepare(self, items: range) -> None:
        for number in items:
            if number % self.OF_USER == 0:
                self.users.append(self.create_user(f"user{len(self.users)}@example.com"))
            self.sessions.append(Session(int.from_bytes(os.urandom(8)), self.users[-1], os.urandom(32)))

    def add(self, items: range) -> None:
        link = LeaderLink(self.servers)
        try:
            link.create(self.sessions[items.start : items.stop])
        finally:
            link.close()

    def listed(self) -> int:
        return int(self.servers.client.json(api("sessions/index", count=True))["data"]["count"])

    def count(self) -> int:
        """Fails unless the sessions authenticate requests."""
        for session in self.sessions[:: len(self.sessions) // self.SAMPLE + 1] + self.sessions[-1:]:
            shown = json.loads(
                self.servers.client.call(api("sessions/read", session_view="summary"), session.token)
            )["data"]
            if shown["user_id"] != f"{session.user:016x}":
                raise Failure(f"the token of session {session.id:016x} belongs to {shown['user_id']}")
        return self.listed()

    def exceed(self) -> str:
        """A login is refused, and succeeds once a session has ended."""
        login = {"email": "last@example.com", "password": "a long password"}
        self.create_user(**login)
        body = base64.b64encode(json.dumps({**login, "application": APPLICATION}).encode())
        request = Request("POST", "/api/v1/sessions/create", body, ("Content-Type: text/plain",))
        response: Response = self.servers.client.send(request)
        if b"as many as there may be" not in response.body or self.listed() != self.limit:
            raise Failure(f"the login past the limit got {response}")
        self.servers.client.call(api("sessions/delete", id=f"{self.sessions[0].id:016x}"))
        self.servers.client.call(request)
        if (count := self.listed()) != self.limit:
            raise Failure(f"there are {count} sessions after a logout and a login")
        return "refused"
