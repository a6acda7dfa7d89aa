"""A reader that stalls holds back the server, instead of collecting what it sends."""

import collections
import re

import pytest
from support.amounts import Run
from support.cluster import TIMEOUT, USUAL_TOKEN
from support.harness import processor_seconds, read_text, until
from support.wire import event

LIMIT_BYTES = 100_000_000
NOTE_BYTES = 60_000
EVENTS_PER_POST = 200
# The sample is smaller, but a reader that kept it would still be over the limit.
EVENTS = 1_800 if Run.is_sample else 6_800
QUIET_POLLS = 20


def assert_small(driver):
    peak = int(re.search(r"VmHWM:\s*(\d+)", read_text(f"/proc/{driver.program.pid}/status"))[1]) * 1024
    print(f"{peak} bytes at the peak")
    assert peak < LIMIT_BYTES


def until_quiet(driver, exchange):
    """Waits until no byte moves, and the driver does not work."""
    samples = collections.deque(maxlen=QUIET_POLLS)

    def is_quiet():
        samples.append((exchange.carried_bytes, processor_seconds(driver.program.pid)))
        return samples.count(samples[0]) == QUIET_POLLS

    until(is_quiet, TIMEOUT, "the stream stands still", 0.1)


class TestStalledReader:
    @pytest.fixture(scope="class")
    @classmethod
    def host(cls, start_cluster, rng):
        """The first half shrinks to almost nothing, so one read of the socket expands to many megabytes.
        The second half stays large, so the compressed bytes must not pile up either."""
        host = start_cluster(serve=True, token_flags=USUAL_TOKEN)

        def note(number):
            return "x" * NOTE_BYTES if number < EVENTS // 2 else rng.randbytes(NOTE_BYTES // 2).hex()

        for first in range(0, EVENTS, EVENTS_PER_POST):
            numbers = range(first, first + EVENTS_PER_POST)
            host.append((event(f"run-{number}", notes=[note(number)]) for number in numbers), host.token)
        return host

    def test_a_replay(self, proxy, start_driver, language):
        driver = start_driver(language)
        driver.begin("replay", brief=True)
        first = driver.item()
        until_quiet(driver, proxy.exchanges[-1])
        assert proxy.exchanges[-1].encoding in ("gzip", "zstd")
        assert_small(driver)
        assert [first, *driver.rest()] == [f"run-{number}" for number in range(EVENTS)]
        assert_small(driver)

    def test_a_subscription_with_the_largest_pages(self, proxy, start_driver, language):
        driver = start_driver(language)
        driver.begin("subscribe", name=language, limit=10_000, brief=True)
        names = []
        while len(names) < EVENTS // 4:
            names += filter(None, driver.item())
            driver.reply("next")
        until_quiet(driver, proxy.exchanges[-1])
        assert names == [f"run-{number}" for number in range(len(names))]
        assert_small(driver)

    def test_a_search(self, proxy, start_driver, language):
        driver = start_driver(language)
        driver.begin("search", brief=True)
        driver.item()
        until_quiet(driver, proxy.exchanges[-1])
        assert_small(driver)
