"""The case of tools/bench/search --readers: single posts, while one client counts and another replays."""

import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor

from limit_client import Client, Request
from search_posting import posting
from search_questions import REPORT
from search_store import Store

RATE = 200
# Each replay reads the log up to this sequence.
REPLAYED = 50_000


def posts_beside_readers(store: Store, seconds: float) -> dict[str, float]:
    """The figures of the posts, and the rates of the readers. Both readers get default responses."""

    def rate(read: Callable[[Client], int]) -> float:
        began, amount = time.monotonic(), 0
        with store.connect() as client:
            while time.monotonic() < began + seconds:
                amount += read(client)
        return amount / (time.monotonic() - began)

    with store.connect() as client:
        # Warms the caches.
        count(client)
    posts: list[dict[str, float]] = []
    with posting(store.port, store.token("token"), RATE, posts), ThreadPoolExecutor(2) as pool:
        counts, rows = pool.map(rate, (count, replay))
    return posts[0] | {"counts_per_second": counts, "rows_per_second": rows}


def count(client: Client) -> int:
    REPORT.ask(client, as_query=False)
    return 1


def replay(client: Client) -> int:
    return client.call(Request("GET", f"/v1/events?until={REPLAYED}")).count(b"\n")


def show_readers(turns: list[dict[str, float]]) -> None:
    for turn in turns:
        print(
            "beside {counts_per_second:,.1f} counts/s and {rows_per_second:,.0f} replayed rows/s, "
            "{posts:,} posts: p50 {p50_ms:.1f} ms, p99 {p99_ms:.1f} ms".format(**turn)
        )
