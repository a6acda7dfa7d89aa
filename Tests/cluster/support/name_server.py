"""A name server for IPv4 addresses, which can stop answering."""

import contextlib
import re
import socket
import threading
from typing import Self


class NameServer:
    def __init__(self, address: str, names: dict[str, str]) -> None:
        self.names, self.hangs = names, False
        self.socket = socket.socket(type=socket.SOCK_DGRAM)
        self.socket.bind((address, 53))
        self.socket.settimeout(0.1)
        self.stopping = threading.Event()
        self.thread = threading.Thread(target=self.serve)

    def __enter__(self) -> Self:
        self.thread.start()
        return self

    def __exit__(self, *_: object) -> None:
        self.stopping.set()
        self.thread.join()
        self.socket.close()

    def serve(self) -> None:
        while not self.stopping.is_set():
            with contextlib.suppress(TimeoutError):
                query, client = self.socket.recvfrom(512)
                if not self.hangs:
                    self.socket.sendto(self.response(query), client)

    def response(self, query: bytes) -> bytes:
        """RFC 1035, section 4.1. Other types and unknown names get no record."""
        question = query[12 : query.index(0, 12) + 5]
        name = re.sub(rb"[\x00-\x1f]", b".", question[1:-5]).decode().lower()
        address = self.names.get(name) if question[-4:-2] == b"\0\1" else None
        record = bytes.fromhex("c00c 0001 0001 00000000 0004") + socket.inet_aton(address) if address else b""
        header = query[:2] + bytes.fromhex(f"8580 0001 {int(bool(address)):04x} 0000 0000")
        return header + question + record
