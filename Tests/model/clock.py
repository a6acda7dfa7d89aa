"""The wall clocks of the processes under test, set through libfaketime. Monotonic clocks stay real."""

import os
import time

from support.fake_clock import find_library
from times import SECOND

PROCESSES = ("serve", "gateway", "node-1", "node-2", "node-3", "command")


class Clock:
    def __init__(self, directory):
        self.directory = directory
        self.library = find_library()
        self.offset = 0
        # The largest offset that any process has had, which the log's time may have followed.
        self.highest_offset = 0
        self.advance(0)

    def environment(self, process):
        return {
            "LD_PRELOAD": str(self.library),
            "FAKETIME_TIMESTAMP_FILE": str(self.directory / f"{process}.clock"),
            "FAKETIME_NO_CACHE": "1",
            "FAKETIME_DONT_FAKE_MONOTONIC": "1",
        }

    def now(self):
        return time.time_ns() // 1000 + self.offset

    def latest(self):
        """No clock has shown a later time."""
        return time.time_ns() // 1000 + self.highest_offset

    def set_error(self, process, error):
        """Puts the clock of one process ahead of the others."""
        self.highest_offset = max(self.highest_offset, self.offset + error)
        draft = self.directory / "clock.new"
        draft.write_text(f"+{(self.offset + error) // SECOND}\n")
        os.replace(draft, self.directory / f"{process}.clock")

    def advance(self, duration):
        self.offset += duration
        for process in PROCESSES:
            self.set_error(process, 0)

    def catch_up(self):
        self.advance(self.highest_offset - self.offset)
