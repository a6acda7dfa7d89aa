"""Many readers of subscriptions, each with a connection, in one process that does not share the poster's GIL."""

import contextlib
import multiprocessing
import re
import resource
import select
import socket
from collections.abc import Iterator
from multiprocessing.connection import Connection

from limit_client import Request
from measuring import Failure
from subscription_clients import TAIL_BYTES, Gateway, acknowledgement, page_members, page_request
from yardsticks import CLIENT_SHARE, RATE, SILENCE_SECONDS, Figures, Stopwatch, expect

PAGE_ROWS: int = 1_000
CONTENT_LENGTH: re.Pattern[bytes] = re.compile(rb"\r\ncontent-length: (\d+)", re.IGNORECASE)


def is_complete(response: bytearray) -> bool:
    head = response.find(b"\r\n\r\n")
    if head < 0:
        return False
    length = CONTENT_LENGTH.search(response, 0, head)
    return len(response) == head + 4 + int(length[1]) if length else response.endswith(b"\r\n0\r\n\r\n")


class Reader:
    """Asks for a page, acknowledges it even if it is empty, and asks again. It waits once it has caught up."""

    def __init__(self, gateway: Gateway, name: str, wait: int) -> None:
        self.name: str = name
        self.token: str = gateway.token
        self.next_page: Request = page_request(name, PAGE_ROWS, wait)
        self.response: bytearray = bytearray()
        self.is_acknowledging: bool = False
        self.has_caught_up: bool = False
        self.rows: int = 0
        self.pages: int = 0
        self.socket: socket.socket = socket.create_connection(("127.0.0.1", gateway.system.port))
        self.socket.sendall(page_request(name, PAGE_ROWS).encoded(self.token))

    def receive(self) -> None:
        if not (piece := self.socket.recv(1 << 16)):
            raise Failure("the gateway closed a reader's connection")
        self.response += piece
        if not is_complete(self.response):
            return
        if not self.response.startswith(b"HTTP/1.1 200"):
            raise Failure(f"a reader got {self.response[:1_000].decode(errors='replace')}")
        if self.is_acknowledging:
            self.pages += self.has_caught_up
            request = self.next_page if self.has_caught_up else page_request(self.name, PAGE_ROWS)
        else:
            self.has_caught_up |= b'"caught_up":true' in self.response[-TAIL_BYTES:]
            self.rows += self.response.count(b'"unique_id":')
            request = acknowledgement(self.name, page_members(bytes(self.response[-TAIL_BYTES:])))
        self.is_acknowledging = not self.is_acknowledging
        self.response.clear()
        self.socket.sendall(request.encoded(self.token))


def read(gateway: Gateway, names: list[str], wait: int, parent: Connection) -> Figures:
    """1. Each reader takes its lease and reaches the end of the log, and the parent is told.
    2. They read until the parent sends the number of events that it has posted. The figures cover this step.
    3. They read until each has all of these events.
    """
    _, most_files = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (most_files, most_files))
    readers = {reader.socket.fileno(): reader for reader in (Reader(gateway, name, wait) for name in names)}
    poll = select.epoll()
    for descriptor in readers:
        poll.register(descriptor, select.EPOLLIN)

    def step() -> bool:
        """Serves the readers that have input. Returns whether the parent has sent something."""
        ready = dict(poll.poll(SILENCE_SECONDS))
        if readers and not ready:
            raise Failure(f"no reader got a response for {SILENCE_SECONDS} s")
        for descriptor in ready.keys() & readers.keys():
            readers[descriptor].receive()
        return parent.fileno() in ready

    for reader in readers.values():
        while not reader.pages:
            step()
    before = sum(reader.pages for reader in readers.values())
    poll.register(parent, select.EPOLLIN)
    parent.send({})
    watch = Stopwatch()
    while not step():
        pass
    figures = watch.figures(sum(reader.pages for reader in readers.values()) - before)
    posted = parent.recv()
    for reader in readers.values():
        # Three pages without a new row show that the rest is missing.
        rows, pages = reader.rows, reader.pages
        while reader.rows < posted and reader.pages < pages + 3:
            step()
            if reader.rows > rows:
                rows, pages = reader.rows, reader.pages
        expect(f"rows of {reader.name}", reader.rows, posted)
    return {"readers' pages/s": figures[RATE], "readers' CPU %": figures[CLIENT_SHARE]} if readers else {}


class Crowd:
    def __init__(self, child: Connection) -> None:
        self.child: Connection = child

    def receive(self) -> Figures:
        try:
            message: Figures | Failure = self.child.recv()
        except EOFError:
            raise Failure("the readers' process has ended") from None
        if isinstance(message, Failure):
            raise message
        return message

    def finish(self, posted: int) -> Figures:
        """Checks that each reader gets `posted` rows, and returns the readers' figures up to this call."""
        # If the readers have failed, their message is still in the pipe.
        with contextlib.suppress(BrokenPipeError):
            self.child.send(posted)
        return self.receive()


@contextlib.contextmanager
def reading(gateway: Gateway, count: int, wait: int) -> Iterator[Crowd]:
    """Yields when `count` new subscriptions each have a reader that waits `wait` seconds for a page."""
    ours, theirs = multiprocessing.Pipe()

    def work(names: list[str]) -> None:
        try:
            theirs.send(read(gateway, names, wait, theirs))
        except (Failure, OSError) as failure:
            theirs.send(Failure(str(failure)))

    with gateway.subscriptions(count, None) as names, ours:
        process = multiprocessing.get_context("fork").Process(target=work, args=(names,))
        process.start()
        theirs.close()
        try:
            crowd = Crowd(ours)
            crowd.receive()
            yield crowd
        finally:
            process.kill()
            process.join()
