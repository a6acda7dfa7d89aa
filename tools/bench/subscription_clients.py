"""The single readers and the poster of tools/bench/subscriptions.

Readers of the whole log count line feeds and parse no row, because parsing would take longer than the servers do.
"""

import contextlib
import itertools
import json
import os
import select
import subprocess
from collections.abc import Generator, Iterable, Iterator
from pathlib import Path
from typing import Any

from limit_client import Client, Request, api
from limit_servers import BULK_EVENTS, event
from measuring import Failure
from peer_servers import System
from yardsticks import SILENCE_SECONDS, expect

LEASE: str = "1" * 32
LARGEST_PAGE: int = 10_000
# A page has one line for each row, and two more.
PAGE_LINES: int = 2
# The members of a page that follow its rows fit into this many bytes.
TAIL_BYTES: int = 1_024


def page_request(name: str, limit: int, wait: int = 0) -> Request:
    return Request("GET", f"/v1/subscriptions/{name}/events?lease={LEASE}&limit={limit}&wait={wait}")


def acknowledgement(name: str, page: dict[str, Any], sequence: int | None = None) -> Request:
    """Acknowledges the page, or its rows up to `sequence`."""
    last = page["sequence"] if sequence is None else sequence
    body = {"sequence": last, "lease": LEASE, "generation": page["generation"]}
    return Request("POST", f"/v1/subscriptions/{name}/acknowledge", body)


def page_members(tail: bytes) -> Any:
    """Parses the members that follow the rows, from the last bytes of a page."""
    return json.loads(b"{" + tail[tail.rindex(b"\n],") + 3 : tail.rindex(b"}") + 1])


def rows_of(pieces: Iterable[bytes]) -> Iterator[Any]:
    rest = b""
    for piece in pieces:
        *lines, rest = (rest + piece).split(b"\n")
        yield from map(json.loads, lines)


class Gateway:
    """A cluster, as an application's token reaches it."""

    def __init__(self, system: System, program: str) -> None:
        self.system: System = system
        self.program: str = program
        self.token_file: Path = Path(str(system.options["token-file"]))
        self.token: str = self.token_file.read_text().strip()
        self.numbers: Iterator[int] = itertools.count()

    def connect(self, token: str | None = None) -> contextlib.closing[Client]:
        client = Client(self.system.port, token or self.token)
        client.socket.settimeout(SILENCE_SECONDS)
        return contextlib.closing(client)

    def new_id(self) -> str:
        return f"event-{next(self.numbers)}"

    def post(self, client: Client, unique_id: str | None = None) -> int:
        """Returns the sequence of the new event."""
        receipt = client.json(api("audit_events_fmp/create", **event(unique_id or self.new_id())))["data"]
        expect("`duplicate` of a post", receipt["duplicate"], False)
        return int(receipt["sequence"])

    def fill(self, count: int) -> None:
        with self.connect() as client:
            for first in range(0, count, BULK_EVENTS):
                lines = [json.dumps(event(self.new_id())) for _ in range(min(BULK_EVENTS, count - first))]
                headers = ("Content-Type: application/x-ndjson",)
                results = client.call(Request("POST", "/v1/events", "\n".join(lines).encode(), headers))
                expect("recorded events", results.count(b'"duplicate":false'), len(lines))

    def log_entries(self) -> int:
        with self.connect(self.token_file.with_name("admin-token").read_text().strip()) as client:
            return int(client.json(Request("GET", "/v1/cluster"))["commit"])

    @contextlib.contextmanager
    def subscriptions(self, count: int, start: int | None) -> Iterator[list[str]]:
        """Creates subscriptions at `start`, or at the log's end, and yields their names.

        They are deleted afterwards, because the end of their leases would write to the log in a later run.
        """
        names = [f"reader-{next(self.numbers)}" for _ in range(count)]
        position = {} if start is None else {"from": start}
        with self.connect() as client:
            client.call_all(
                Request("POST", "/v1/subscriptions", {"name": name, **position}) for name in names
            )
        yield names
        with self.connect() as client:
            client.call_all(Request("DELETE", f"/v1/subscriptions/{name}") for name in names)

    def replay_command(self, *flags: str) -> Generator[bytes, None, None]:
        """Yields what `daybook replay` writes to a pipe. Closing the generator ends the command."""
        where = ("--to", f"http://127.0.0.1:{self.system.port}", "--token-file", str(self.token_file))
        command = [self.program, "replay", *flags, *where]
        with subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE) as child:
            assert child.stdout
            try:
                while select.select([child.stdout], [], [], SILENCE_SECONDS)[0]:
                    if not (piece := os.read(child.stdout.fileno(), 1 << 16)):
                        expect("the exit status of daybook replay", child.wait(), 0)
                        return
                    yield piece
                raise Failure(f"daybook replay printed nothing for {SILENCE_SECONDS} s")
            finally:
                child.kill()

    def replay_request(self, query: str) -> Generator[bytes, None, None]:
        with self.connect() as client:
            yield from client.stream(Request("GET", f"/v1/events?{query}"))

    def count_pages(self, name: str, limit: int) -> int:
        """Reads and acknowledges pages until it has caught up, and returns the number of rows."""
        rows = 0
        with self.connect() as client:
            while True:
                tail = b""
                for piece in client.stream(page_request(name, limit)):
                    rows += piece.count(b"\n")
                    tail = tail[-TAIL_BYTES:] + piece[-TAIL_BYTES:]
                rows -= PAGE_LINES
                page = page_members(tail)
                client.call(acknowledgement(name, page))
                if page["caught_up"]:
                    return rows

    def follow_pages(self, name: str) -> Generator[bytes, None, None]:
        """Yields the rows of each page as NDJSON, and then acknowledges the page."""
        with self.connect() as client:
            while True:
                page = client.json(page_request(name, LARGEST_PAGE, wait=30))
                if not page["events"]:
                    raise Failure("a subscription's follower got no row for 30 s")
                yield "".join(json.dumps(row) + "\n" for row in page["events"]).encode()
                client.call(acknowledgement(name, page))
