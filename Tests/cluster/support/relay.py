"""TCP relays on loopback that treat each direction between two parties like a line with faults.

Bytes are never lost or reordered. What a line does not carry waits, as in TCP, and the sender's
socket fills. All relays share one thread.
"""

import asyncio
import collections
import contextlib
import socket
import threading
import time
from collections.abc import Callable, Hashable
from dataclasses import dataclass, field

FRAME_HEADER_BYTES = 12
FRAME_KIND_OFFSET = 4
READ_BYTES = 65536
# A limited line takes this little at once, so that its connections share it.
LIMITED_READ_BYTES = 4096
# Keeps the kernel's buffer from adding megabytes to a line's queue.
RECEIVE_BUFFER_BYTES = 65536
# Reads that may be on their way in one direction of a connection; beyond them the sender waits.
READS_IN_FLIGHT = 1024
POLL_SECONDS = 0.01


@dataclass
class Line:
    """One direction between two parties, shared by all their connections."""

    is_cut: bool = False
    delay_seconds: float = 0
    bits_per_second: float | None = None
    queue_bytes: int = 0
    largest_frame: int | None = None
    blocks_handshakes: bool = False
    carried_bytes: int = 0
    # The frames that were sent into it, by their kind.
    frame_counts: collections.Counter[int] = field(default_factory=collections.Counter)
    # When the last queued byte will have been sent.
    busy_until: float = 0

    def heal(self) -> None:
        self.is_cut = self.blocks_handshakes = False
        self.delay_seconds = self.busy_until = 0
        self.bits_per_second = self.largest_frame = None

    async def enqueue(self, count: int) -> float:
        """Waits for room in the queue, and returns when the bytes will arrive."""
        now = time.monotonic()
        if not self.bits_per_second:
            return now + self.delay_seconds
        byte_seconds = 8 / self.bits_per_second
        sent = self.busy_until = max(now, self.busy_until) + count * byte_seconds
        await asyncio.sleep(sent - now - self.queue_bytes * byte_seconds)
        return sent + self.delay_seconds


class FrameSizes:
    """Follows the frames of the peer protocol through a stream without TLS."""

    def __init__(self, counts: collections.Counter[int]) -> None:
        self.counts = counts
        self.header = b""
        self.remaining = 0

    def starts(self, content: bytes) -> list[tuple[int, int]]:
        """The offset and size of each frame whose header ends in these next bytes."""
        found, offset = [], 0
        while offset + self.remaining < len(content):
            offset += self.remaining
            part = content[offset : offset + FRAME_HEADER_BYTES - len(self.header)]
            self.header, self.remaining = self.header + part, 0
            if len(self.header) == FRAME_HEADER_BYTES:
                self.remaining = int.from_bytes(self.header[:4], "little")
                self.counts[self.header[FRAME_KIND_OFFSET]] += 1
                self.header = b""
                found.append((offset, FRAME_HEADER_BYTES + self.remaining))
            offset += len(part)
        self.remaining -= len(content) - offset
        return found


async def _wait_while(condition: Callable[[], bool]) -> None:
    while condition():
        await asyncio.sleep(POLL_SECONDS)


class Direction:
    """Moves one direction of a connection over its line."""

    def __init__(self, source: socket.socket, target: socket.socket, line: Line) -> None:
        self.source, self.target, self.line = source, target, line
        self.in_flight: asyncio.Queue[tuple[float, bytes]] = asyncio.Queue(READS_IN_FLIGHT)
        self.is_end_lost = False

    async def read(self) -> None:
        loop, frames = asyncio.get_running_loop(), FrameSizes(self.line.frame_counts)
        while True:
            count = LIMITED_READ_BYTES if self.line.bits_per_second else READ_BYTES
            try:
                content = await loop.sock_recv(self.source, count)
            except OSError:
                content = b""
            if not content:
                self.is_end_lost = self.line.is_cut
                await self.enqueue(b"")
                return
            done = 0
            for offset, size in frames.starts(content):
                if self.is_too_large(size):
                    if offset > done:
                        await self.enqueue(content[done:offset])
                    done = offset
                    while self.is_too_large(size):
                        await asyncio.sleep(POLL_SECONDS)
            await self.enqueue(content[done:])

    def is_too_large(self, size: int) -> bool:
        return self.line.largest_frame is not None and size > self.line.largest_frame

    async def enqueue(self, content: bytes) -> None:
        await self.in_flight.put((await self.line.enqueue(len(content)), content))

    async def write(self) -> None:
        """Returns when the connection is over."""
        loop = asyncio.get_running_loop()
        while True:
            arrival, content = await self.in_flight.get()
            await asyncio.sleep(arrival - time.monotonic())
            await _wait_while(lambda: self.line.is_cut)
            if not content:
                if self.is_end_lost:
                    # The other side finds out when it writes, which ends the opposite direction.
                    await asyncio.Event().wait()
                return
            try:
                await loop.sock_sendall(self.target, content)
            except OSError:
                return
            self.line.carried_bytes += len(content)


class Relays:
    """Listeners that forward to other ports. `identify` names the party that owns a client port."""

    def __init__(self, identify: Callable[[int, int], Hashable]) -> None:
        self.identify = identify
        self.lines: dict[tuple[Hashable, Hashable], Line] = {}
        self.listeners: list[socket.socket] = []
        self.tasks: set[asyncio.Task[None]] = set()
        self.loop = asyncio.new_event_loop()
        self.thread = threading.Thread(target=self.loop.run_forever, daemon=True)
        self.thread.start()

    def line(self, source: Hashable, target: Hashable) -> Line:
        return self.lines.setdefault((source, target), Line())

    def add(self, party: Hashable, port: int, target_port: int) -> None:
        """Forwards connections at `port` to `party`, which listens at `target_port`."""
        listener = socket.create_server(("127.0.0.1", port))
        listener.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, RECEIVE_BUFFER_BYTES)
        listener.setblocking(False)
        self.listeners.append(listener)
        asyncio.run_coroutine_threadsafe(self._accept(listener, party, target_port), self.loop)

    def close(self) -> None:
        if self.loop.is_closed():
            return
        asyncio.run_coroutine_threadsafe(self._cancel_all(), self.loop).result()
        self.loop.call_soon_threadsafe(self.loop.stop)
        self.thread.join()
        self.loop.close()
        for listener in self.listeners:
            listener.close()

    async def _cancel_all(self) -> None:
        tasks = asyncio.all_tasks() - {asyncio.current_task()}
        for task in tasks:
            task.cancel()
        await asyncio.gather(*tasks, return_exceptions=True)

    async def _accept(self, listener: socket.socket, party: Hashable, target_port: int) -> None:
        while True:
            client, (_, client_port) = await self.loop.sock_accept(listener)
            caller = self.identify(client_port, listener.getsockname()[1])
            if caller is None:
                client.close()
                continue
            lines = self.line(caller, party), self.line(party, caller)
            task = self.loop.create_task(self._relay(client, target_port, *lines))
            self.tasks.add(task)
            task.add_done_callback(self.tasks.discard)

    async def _relay(self, client: socket.socket, target_port: int, forth: Line, back: Line) -> None:
        with client, socket.socket() as server, contextlib.suppress(OSError):
            await _wait_while(lambda: any(line.is_cut or line.blocks_handshakes for line in (forth, back)))
            # TCP's own handshake.
            await asyncio.sleep(forth.delay_seconds + back.delay_seconds)
            server.setblocking(False)
            server.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, RECEIVE_BUFFER_BYTES)
            await self.loop.sock_connect(server, ("127.0.0.1", target_port))
            for end in (client, server):
                end.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            directions = Direction(client, server, forth), Direction(server, client, back)
            readers = [self.loop.create_task(direction.read()) for direction in directions]
            writers = [self.loop.create_task(direction.write()) for direction in directions]
            try:
                await asyncio.wait(writers, return_when=asyncio.FIRST_COMPLETED)
            finally:
                for task in readers + writers:
                    task.cancel()
                await asyncio.gather(*readers, *writers, return_exceptions=True)
