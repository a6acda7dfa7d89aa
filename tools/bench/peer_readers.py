"""How tools/bench/peers fills Daybook and Redis with the same script runs, and reads them over a line or into polars."""

import fcntl
import functools
import json
import random
import socket
import subprocess
import uuid
from collections.abc import Callable, Iterator
from datetime import UTC, datetime, timedelta
from http.client import HTTPConnection
from pathlib import Path
from typing import Any

import hiredis  # type: ignore[import-not-found]
import polars  # type: ignore[import-not-found]
from measuring import Failure
from peer_line import SERVER_ADDRESS
from peer_servers import Daybook, Redis, System, carry_out, redis_command, until
from yardsticks import expect

# Reads all events, and returns their number.
Reader = Callable[[], int]
PAGE_EVENTS: int = 1_000
# Redis prepares the next pages while its client parses one.
PAGES_IN_FLIGHT: int = 4
# The lines of an entry in a reply of Redis. A page has one more.
ENTRY_LINES: int = 8
PIECE_BYTES: int = 1 << 20
# Of the gateway that listens on the line.
LINE_PORT_OFFSET: int = 10


def script_runs() -> Iterator[bytes]:
    """Starts and stops. Their notes vary, because those of tools/bench/load would compress to almost nothing."""
    source, start = random.Random(1), datetime(2025, 12, 1, tzinfo=UTC)
    draw = source.randrange

    def text(moment: datetime) -> str:
        return moment.isoformat(timespec="milliseconds").replace("+00:00", "Z")

    while True:
        start += timedelta(milliseconds=draw(200_000))
        run = {
            "unique_id": str(uuid.UUID(bytes=source.randbytes(16))).upper(),
            "script_name": f"Orders | Step {draw(1 + draw(300))}",
            "host_name": f"fms-{draw(12)}.example.net",
            "file_name": f"Sales{draw(20)}.fmp12",
            "start_time": text(start),
        }
        notes = [
            f"order SO-{draw(10**7, 10**8)}, {draw(5_000)} rows, user{draw(400)}",
            "records written to the ledger" if draw(50) else "Error 301: record is in use",
        ]
        stop = {"stop_time": text(start + timedelta(milliseconds=draw(1 + draw(90_000)))), "notes": notes}
        for event in (run, run | stop):
            yield json.dumps(event, separators=(",", ":")).encode()


class DaybookReaders:
    def __init__(self, system: Daybook, events: list[bytes]) -> None:
        self.system: Daybook = system
        self.token_file: Path = system.cluster_directory / "token"
        file = system.directory / "events.ndjson"
        file.write_bytes(b"\n".join(events) + b"\n")
        local = f"http://127.0.0.1:{system.port}"
        carry_out(system.binary, "append", file, "--to", local, "--token-file", self.token_file)

    def over_line(self) -> dict[str, Reader]:
        """Starts a gateway that listens on the line."""
        system, port = self.system, self.system.port + LINE_PORT_OFFSET
        genesis, address = system.cluster_directory / "genesis", f"{SERVER_ADDRESS}:{port}"
        system.run(
            system.binary, "gateway", "--genesis", genesis, "--listen", address, "--insecure-plain-http"
        )

        def is_ready() -> bool:
            connection = HTTPConnection(SERVER_ADDRESS, port, timeout=10)
            connection.request("GET", "/health/ready")
            return connection.getresponse().status == 200

        until(is_ready, "the gateway on the line")
        return {
            system.name: functools.partial(self._replay, address),
            f"{system.name} posted": functools.partial(self._replay, address, "--fields", "posted"),
        }

    def _replay(self, address: str, *flags: str) -> int:
        command = [
            str(self.system.binary),
            "replay",
            "--to",
            f"http://{address}",
            "--token-file",
            str(self.token_file),
        ]
        count = 0
        with subprocess.Popen([*command, *flags], stdout=subprocess.PIPE, bufsize=0) as child:
            assert child.stdout
            fcntl.fcntl(child.stdout, fcntl.F_SETPIPE_SZ, PIECE_BYTES)
            while piece := child.stdout.read(PIECE_BYTES):
                count += piece.count(b"\n")
        expect("the exit code of the replay", child.returncode, 0)
        return count

    def into_polars(self) -> dict[str, Reader]:
        name = self.system.name
        readers: dict[str, Reader] = {
            f"{name} posted": lambda: len(polars.read_ndjson(self._get("/v1/events?from=0&fields=posted")))
        }
        if b"parquet" in subprocess.check_output([self.system.binary, "export", "--help"]):
            readers[f"{name} parquet"] = lambda: len(
                polars.read_parquet(self._get("/v1/export?format=parquet"))
            )
        return readers

    def _get(self, target: str) -> bytes:
        connection = HTTPConnection("127.0.0.1", self.system.port, timeout=60)
        connection.request(
            "GET", target, headers={"Authorization": f"Bearer {self.token_file.read_text().strip()}"}
        )
        response = connection.getresponse()
        body = response.read()
        connection.close()
        expect(f"the status of {target}", response.status, 200)
        return body


class RedisReaders:
    """They use hiredis directly, which is quicker than redis-py."""

    def __init__(self, system: Redis, events: list[bytes]) -> None:
        """Event N gets the id N-1, so that a client can ask for several pages at once."""
        self.system: Redis = system
        self.count: int = len(events)
        with self._connect("127.0.0.1") as link:
            replies = self._replies(link)
            for first in range(0, len(events), PAGE_EVENTS):
                page = list(enumerate(events[first : first + PAGE_EVENTS], first + 1))
                link.sendall(
                    b"".join(redis_command("XADD", "events", f"{n}-1", "event", event) for n, event in page)
                )
                for _ in page:
                    next(replies)

    def over_line(self) -> dict[str, Reader]:
        system = self.system
        addresses = ("bind", f"127.0.0.1 {SERVER_ADDRESS}", "protected-mode", "no")
        expect(
            "Redis's reply",
            system.ask(redis_command("CONFIG", "SET", *addresses).decode(), r"(.*)\r\n"),
            "+OK",
        )
        return {system.name: self._count_over_line}

    def _count_over_line(self) -> int:
        """Parses nothing: it only counts lines, as Daybook's reader does."""
        requests, buffer = self._requests(), bytearray(PIECE_BYTES)
        sent = lines = 0
        with self._connect(SERVER_ADDRESS) as link:
            while lines < len(requests) + ENTRY_LINES * self.count:
                due = lines // (1 + ENTRY_LINES * PAGE_EVENTS) + PAGES_IN_FLIGHT
                link.sendall(b"".join(requests[sent:due]))
                sent = due
                if not (size := link.recv_into(buffer)):
                    raise Failure("Redis closed the connection")
                lines += buffer.count(b"\n", 0, size)
        return (lines - len(requests)) // ENTRY_LINES

    def into_polars(self) -> dict[str, Reader]:
        def load() -> int:
            texts = [b"\n".join([fields[1] for _, fields in page]) for page in self._pages()]
            return len(polars.read_ndjson(b"\n".join(texts)))

        return {self.system.name: load}

    def _requests(self) -> list[bytes]:
        firsts = range(1, self.count + 1, PAGE_EVENTS)
        return [redis_command("XRANGE", "events", first, "+", "COUNT", PAGE_EVENTS) for first in firsts]

    def _connect(self, host: str) -> socket.socket:
        link = socket.create_connection((host, self.system.port), timeout=60)
        link.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        return link

    def _pages(self) -> Iterator[list[tuple[bytes, list[bytes]]]]:
        requests = self._requests()
        with self._connect("127.0.0.1") as link:
            replies = self._replies(link)
            link.sendall(b"".join(requests[:PAGES_IN_FLIGHT]))
            for number in range(PAGES_IN_FLIGHT, len(requests) + PAGES_IN_FLIGHT):
                page = next(replies)
                if number < len(requests):
                    link.sendall(requests[number])
                yield page

    @staticmethod
    def _replies(link: socket.socket) -> Iterator[Any]:
        parser, buffer = hiredis.Reader(), bytearray(PIECE_BYTES)
        while size := link.recv_into(buffer):
            parser.feed(buffer, 0, size)
            while (reply := parser.gets()) is not False:
                if isinstance(reply, hiredis.ReplyError):
                    raise Failure(f"Redis: {reply}")
                yield reply
        raise Failure("Redis closed the connection")


def filled(system: System, events: list[bytes]) -> DaybookReaders | RedisReaders:
    if isinstance(system, Daybook):
        return DaybookReaders(system, events)
    assert isinstance(system, Redis)
    return RedisReaders(system, events)
