"""Runs either client library through its driver: libraries/driver.py, or libraries/swift/driver.swift.

A driver reads one command a line, as JSON, whose member `do` names the library's call. It writes these lines:

    {"item": VALUE}    a row, a page, or word that a job runs. The driver then waits for one of the replies below
    {"report": TEXT}   the library has called its error handler
    {"done": VALUE}    the call has returned
    {"error": {"text": …, "status": …}}    the call has failed

The reply `next` goes on, and `all` does so without further waits. `fail` throws the error "the caller failed".
"""

import json
import os
import queue
import signal
import subprocess
import sys
import threading
from pathlib import Path
from typing import Any, Self

import pytest

from support.cluster import TIMEOUT
from support.harness import ROOT
from support.program import Daybook, Environment
from support.swift_package import programs

LANGUAGES = ("python", "swift")
CALLER_FAILED = "the caller failed"
PYTHON_FILES = {"driver": "Tests/cluster/libraries/driver.py", "reader": "docs/examples/reader.py"}
PYTHON_PATH = {"PYTHONPATH": f"{ROOT}/tools/python/src", "PYTHONDONTWRITEBYTECODE": "1"}


def other(language: str) -> str:
    return LANGUAGES[1 - LANGUAGES.index(language)]


def spawn(language: str, name: str, environment: Environment, **options: Any) -> Daybook:
    """Starts the program `driver` or `reader` of that language."""
    if language == "swift":
        return Daybook(binary=programs()[name], environment=environment, **options)
    file = Path(ROOT, PYTHON_FILES[name])
    return Daybook(file, binary=sys.executable, environment={**PYTHON_PATH, **environment}, **options)


class LibraryError(Exception):
    """A library's call has failed. `status` is the API's, if the error has one."""

    def __init__(self, text: str, status: str | None = None) -> None:
        super().__init__(text)
        self.text, self.status = text, status


class Driver:
    """A driver's process. One thread at a time may use it."""

    def __init__(self, language: str, environment: Environment, log: Path) -> None:
        pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE}
        self.program = spawn(language, "driver", environment, log=log, **pipes)
        self.reports: list[str] = []
        self.lines: queue.Queue[dict[str, Any] | None] = queue.Queue()
        threading.Thread(target=self.collect, daemon=True).start()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.kill()

    def kill(self) -> None:
        self.program.end(signal.SIGKILL)

    def collect(self) -> None:
        with self.program.process.stdout as output:
            # A kill can leave half a line.
            for line in (json.loads(text) for text in output if text.endswith(b"\n")):
                if "report" in line:
                    self.reports.append(line["report"])
                else:
                    self.lines.put(line)
        self.lines.put(None)

    def reply(self, text: str) -> None:
        os.write(self.program.process.stdin.fileno(), f"{text}\n".encode())

    def begin(self, do: str, **arguments: object) -> None:
        self.reply(json.dumps({"do": do, **arguments}))

    def next_line(self) -> dict[str, Any]:
        __tracebackhide__ = True
        try:
            line = self.lines.get(timeout=TIMEOUT)
        except queue.Empty:
            raise AssertionError(f"the driver hangs; its last reports: {self.reports[-3:]}") from None
        assert line, f"the driver exited with {self.program.wait()}: {self.program.said()[-2000:]}"
        if "error" in line:
            raise LibraryError(**line["error"])
        return line

    def item(self) -> Any:
        return self.next_line()["item"]

    def result(self) -> Any:
        return self.next_line()["done"]

    def call(self, do: str, **arguments: object) -> Any:
        self.begin(do, **arguments)
        return self.result()

    def rest(self) -> list[Any]:
        """Ends the wait after an item, and returns the further items of the call."""
        self.reply("all")
        items = []
        while "item" in (line := self.next_line()):
            items.append(line["item"])
        return items

    def items(self, do: str, **arguments: object) -> list[Any]:
        """All items of a call that ends by itself."""
        self.begin(do, **arguments)
        line = self.next_line()
        return [line["item"], *self.rest()] if "item" in line else []

    def fail(self) -> None:
        """Throws an error in the caller's code after an item. The library must pass it on unchanged."""
        self.reply("fail")
        with pytest.raises(LibraryError) as raised:
            self.result()
        assert raised.value.text == CALLER_FAILED

    def refusal(self, do: str, **arguments: object) -> LibraryError:
        """The error of a call that must fail."""
        with pytest.raises(LibraryError) as raised:
            self.call(do, **arguments)
        return raised.value
