"""Three hosts with HTTPS behind faulty proxies, and programs of both libraries that write and read all the time."""

import collections
import contextlib
import itertools
import json
import random
import shutil
import signal
import sqlite3
import threading
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

from support.faulty_proxy import Exchange, Fault, FaultyProxy
from support.harness import SEED, until
from support.library_drivers import LANGUAGES, Driver, LibraryError, spawn
from support.listed_hosts import SECONDS, ListedHosts, name
from support.program import Environment, daybook

HOSTS = (1, 2, 3)
# The chances of each fault for a request. A held response costs a whole time limit, so it has its own test.
CHANCES = {Fault.NONE: 82, Fault.UNSENT: 3, Fault.DROP: 6, Fault.CUT: 6, Fault.DELAY: 3}
PAUSE_SECONDS = 0.2


class Writer:
    """Posts single events and batches. The library chooses each id and time, so a mark in the notes
    identifies a post: a retry with another id or time would record its mark twice."""

    def __init__(self, language: str, variables: Environment, folder: Path, has_spool: bool) -> None:
        self.name = f"{language}-{'spooling' if has_spool else 'direct'}"
        self.language, self.variables, self.log = language, variables, folder / "logs" / f"{self.name}.log"
        self.settings = {"spool": str(folder / f"{self.name}-spool")} if has_spool else {}
        self.numbers = itertools.count()
        # The receipt of each post that returned, by its mark, in the order of posting.
        self.returned: dict[str, Any] = {}
        self.start()

    def start(self) -> None:
        self.driver = Driver(self.language, self.variables, self.log)
        self.driver.call("open", **self.settings)

    def new_event(self) -> dict[str, Any]:
        mark = f"{self.name}-{next(self.numbers)}"
        return {"script_name": self.name, "file_name": "Orders.fmp12", "notes": [{"mark": mark}]}

    def post(self, count: int = 1) -> list[Any]:
        events = [self.new_event() for _ in range(count)]
        if count == 1:
            receipts = [self.driver.call("post", event=events[0])]
        else:
            receipts = self.driver.call("post_many", events=events)
        self.returned.update(zip(map(mark_of, events), receipts, strict=True))
        return receipts

    def write_until(self, stop: threading.Event) -> None:
        for count in itertools.cycle((1, 1, 3)):
            try:
                self.post(count)
            except LibraryError:
                # Only a client without a spool may give up.
                if self.settings:
                    raise
            if stop.wait(PAUSE_SECONDS):
                return

    def has_flushed(self) -> bool:
        with contextlib.suppress(LibraryError):
            self.driver.call("flush")
            return True
        return False


def mark_of(event: dict[str, Any]) -> str | None:
    return next((note["mark"] for note in event.get("notes", []) if "mark" in note), None)


class Example:
    """The reader of docs/examples."""

    def __init__(self, language: str, variables: Environment, folder: Path, role: str = "first") -> None:
        self.name, self.language, self.variables = f"{language}-example-{role}", language, variables
        self.folder, self.log = folder / self.name, folder / "logs" / f"{self.name}.log"
        self.folder.mkdir()
        self.start()

    def start(self) -> None:
        self.program = spawn(self.language, "reader", self.variables, log=self.log, cwd=self.folder)

    def kill(self) -> None:
        self.program.end(signal.SIGKILL)

    def table(self, table: str = "events") -> dict[str, Any] | None:
        """None while the reader has not made the table."""
        assert not self.program.has_exited(), f"{self.name} has ended: {self.program.said()[-2000:]}"
        # The reader's change of the journal mode would fail beside another connection.
        if not (self.folder / "events.db-wal").exists():
            return None
        connection = sqlite3.connect(f"file:{self.folder}/events.db?mode=ro", uri=True)
        with contextlib.closing(connection), contextlib.suppress(sqlite3.OperationalError):
            rows = [json.loads(text) for (text,) in connection.execute(f"SELECT json FROM {table}")]
            return {row["unique_id"]: row for row in rows}
        return None


class Subscriber:
    """A copy of the events, made of the pages that a driver gets from `subscribe`."""

    def __init__(self, language: str, variables: Environment, folder: Path, subscription: str) -> None:
        self.name = f"{language}-{subscription}"
        self.events: dict[str, Any] = {}
        self.driver = Driver(language, variables, folder / "logs" / f"{self.name}.log")
        self.driver.call("open")
        self.driver.begin("subscribe", name=self.name)
        self.driver.reply("all")

    def kill(self) -> None:
        self.driver.kill()

    def table(self) -> dict[str, Any]:
        while not self.driver.lines.empty():
            for row in self.driver.item():
                self.apply(row)
        return self.events

    def apply(self, row: dict[str, Any]) -> None:
        if row["kind"] == "restart":
            self.events = {}
        elif row["kind"] == "removal":
            self.events = {
                unique_id: event
                for unique_id, event in self.events.items()
                if not any(first <= event["sequence"] <= last for first, last in row["ranges"])
            }
        elif row["current"]:
            self.events[row["unique_id"]] = row["data"]


class Site(ListedHosts):
    def __init__(self, directory: Path) -> None:
        super().__init__(directory)
        self.stack = contextlib.ExitStack()
        self.random = random.Random(SEED)
        self.writers: list[Writer] = []
        self.readers: list[Example | Subscriber] = []
        # The marks of posts that returned, and that an erasure or a restore has removed since.
        self.gone: set[str] = set()

    def __exit__(self, *_: object) -> None:
        for program in (*self.readers, *(writer.driver for writer in self.writers)):
            program.kill()
        self.stack.close()
        super().__exit__()

    def open(self) -> None:
        self.revive(*HOSTS)
        self.token = self.run(1, "token", "create", "--application", "planox2").stdout.strip()
        self.proxies = [
            self.stack.enter_context(FaultyProxy(self.port, name(host), self.data(host) / "tls"))
            for host in HOSTS
        ]
        self.choose(self.random_fault)
        self.authority = shutil.copy(self.data(1) / "tls" / "ca.pem", self.directory)
        urls = ",".join(proxy.url for proxy in self.proxies)
        self.client_settings = {"DAYBOOK_TO": urls, "DAYBOOK_TOKEN": self.token, "DAYBOOK_CA": self.authority}
        for language in LANGUAGES:
            self.readers.append(Example(language, self.client_settings, self.directory))
            for has_spool in (True, False):
                self.writers.append(Writer(language, self.client_settings, self.directory, has_spool))
        self.subscribe("copy")

    def subscribe(self, subscription: str) -> None:
        for language in LANGUAGES:
            self.readers.append(Subscriber(language, self.client_settings, self.directory, subscription))

    def choose(self, choice: Any) -> None:
        for proxy in self.proxies:
            proxy.choose = choice

    def random_fault(self, exchange: Exchange) -> Fault:
        # A followed stream is asked for only once unless it breaks, so nearly all are cut.
        if "follow=true" in exchange.target and self.random.random() < 0.9:
            exchange.cut_after = self.random.randrange(8000)
            return Fault.CUT
        exchange.cut_after = self.random.randrange(400)
        return self.random.choices(list(CHANCES), list(CHANCES.values()))[0]

    def spoiled(self, fault: Fault) -> list[Exchange]:
        return [exchange for proxy in self.proxies for exchange in proxy.spoiled(fault)]

    def revive(self, *hosts: int) -> None:
        self.start(*hosts)
        self.until_members(*HOSTS)

    def leader(self) -> int:
        def found() -> int | None:
            status = self.status(min(self.processes))
            nodes = status["nodes"] if status.get("serves") else []
            address = next((node["address"] for node in nodes if node["id"] == status["leader"]), "")
            return next((host for host in self.processes if address.startswith(f"{name(host)}:")), None)

        return until(found, SECONDS, "a running host leads", 0.1)

    def restore(self, backup: Path) -> None:
        """As the guide to containers says: one host is restored, and the others join it with empty volumes."""
        members = f"1={name(1)}:{self.port + 1}"
        daybook("restore", backup, "--data", self.data(1), "--replace", "--keep-tokens", "--members", members)
        for host in HOSTS[1:]:
            shutil.rmtree(self.data(host))
        self.revive(*HOSTS)

    def read(self, *words: str) -> list[Any]:
        """The rows of a command with the application's token, which does not go through a proxy."""
        urls = ",".join(f"https://{name(host)}:{self.port}" for host in self.processes)
        return daybook(*words, environment=self.client_settings | {"DAYBOOK_TO": urls}).rows

    @contextlib.contextmanager
    def writing(self) -> Iterator[None]:
        """All writers post before, during and after the block."""
        stop = threading.Event()
        with ThreadPoolExecutor(len(self.writers)) as threads:
            self.tasks = [threads.submit(writer.write_until, stop) for writer in self.writers]
            try:
                self.until_written()
                yield
                self.until_written()
            finally:
                stop.set()
        for task in self.tasks:
            task.result()

    def until_written(self, writers: list[Writer] | None = None) -> None:
        """Waits inside `writing` until several more posts of each writer have returned."""
        goals = {writer: len(writer.returned) + 5 for writer in writers or self.writers}

        def have_written() -> bool:
            for task in self.tasks:
                assert not task.done(), task.exception()
            return all(len(writer.returned) >= goal for writer, goal in goals.items())

        until(have_written, SECONDS, "posts return")

    def assert_right(self) -> None:
        for writer in self.writers:
            until(writer.has_flushed, SECONDS, f"{writer.name} has sent its spool", 0.1)
        self.assert_recorded_once()
        self.until_copies_are_equal()

    def assert_recorded_once(self) -> None:
        rows = [row for row in self.read("replay") if mark_of(row)]
        counts = collections.Counter(map(mark_of, rows))
        assert [mark for mark, count in counts.items() if count > 1] == []
        assert self.gone.isdisjoint(counts)
        recorded = {mark_of(row): row for row in rows}
        for writer in self.writers:
            expected = [mark for mark in writer.returned if mark not in self.gone]
            assert [mark for mark in recorded if mark in writer.returned] == expected, writer.name
            for mark in expected:
                receipt, row = writer.returned[mark], recorded[mark]
                assert (row["unique_id"], row["revision"]) == (receipt["unique_id"], 1)
                assert receipt["spooled"] or receipt["sequence"] == row["sequence"]

    def until_copies_are_equal(self) -> None:
        expected = {row["unique_id"]: row for row in self.read("search", "--json", "--limit", "0")}
        for reader in self.readers:
            try:
                until(lambda reader=reader: reader.table() == expected, SECONDS, reader.name, 0.2)
            finally:
                # This comparison shows the difference.
                assert reader.table() == expected, reader.name
