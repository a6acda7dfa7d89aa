"""The posting load of tools/bench/search. It has its own process, so that it does not delay the clock of a question."""

import contextlib
import itertools
import json
import statistics
import subprocess
import sys
import threading
import time
from collections.abc import Iterator
from concurrent.futures import Future, ThreadPoolExecutor
from typing import Any

from limit_client import Client, api
from measuring import Failure

POSTED_SCRIPT: str = "Posting load"
CLIENTS: int = 16
# No question selects it, except the one that counts all scripts.
EVENT: dict[str, Any] = {
    "script_name": POSTED_SCRIPT,
    "host_name": "load.example.net",
    "file_name": "Load.fmp12",
    "start_time": "2025-01-01T00:00:00Z",
    "stop_time": "2025-01-01T00:00:09Z",
    "notes": ["records written to the ledger"],
}


@contextlib.contextmanager
def posting(port: int, token: str, rate: int, results: list[dict[str, float]]) -> Iterator[None]:
    """Posts up to `rate` single events a second during the block, and appends their figures to `results`."""
    command: list[str] = [sys.executable, __file__, str(port), str(rate)]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as child:
        assert child.stdin and child.stdout
        print(token, file=child.stdin, flush=True)
        child.stdout.readline()
        try:
            yield
        finally:
            output: str = child.communicate()[0]
    if child.returncode != 0:
        raise Failure("the posting load failed")
    results.append(json.loads(output))


def post(client: Client, first_time: float, interval: float, stop: threading.Event) -> list[float]:
    """The seconds that each post took; at least one is sent. A client that is late does not pause."""
    seconds: list[float] = []
    for number in itertools.count():
        if stop.wait(first_time + number * interval - time.monotonic()) and seconds:
            break
        began: float = time.monotonic()
        client.call(api("audit_events_fmp/create", unique_id=f"load-{first_time}-{number}", **EVENT))
        seconds.append(time.monotonic() - began)
    return seconds


def main(port: int, rate: int) -> None:
    """Reads the token from standard input, and posts until that ends."""
    token: str = input()
    stop: threading.Event = threading.Event()
    clients: list[Client] = [Client(port, token) for _ in range(CLIENTS)]
    began: float = time.monotonic()
    with ThreadPoolExecutor(CLIENTS) as pool:
        posts: list[Future[list[float]]] = [
            pool.submit(post, client, began + number / rate, CLIENTS / rate, stop)
            for number, client in enumerate(clients)
        ]
        try:
            print("posting", flush=True)
            sys.stdin.read()
        finally:
            stop.set()
    seconds: list[float] = [one for future in posts for one in future.result()]
    percentiles: list[float] = statistics.quantiles(seconds, n=100, method="inclusive")
    rates: dict[str, float] = {
        "posts": len(seconds),
        "posts_per_second": len(seconds) / (time.monotonic() - began),
    }
    print(json.dumps(rates | {"p50_ms": percentiles[49] * 1000, "p99_ms": percentiles[98] * 1000}))


if __name__ == "__main__":
    main(int(sys.argv[1]), int(sys.argv[2]))
