"""The rows of tools/bench/limits: the order of their measurements, and the aims that judge them."""

import contextlib
import time
from collections.abc import Callable
from dataclasses import dataclass, field
from functools import partial
from pathlib import Path

import limit_stored as stored
from limit_client import Request
from limit_connections import Connections, DistinctReaders, Readers
from limit_servers import Servers
from limit_sessions import Sessions
from measuring import Failure

POSTS = 1_000
EDITS = 10
IDLE_SECONDS = 3.0
# No scale makes a row smaller, so the lowest limits are always reached.
FEWEST_ITEMS = 100
# All that the nodes write during an erasure, and two parts of it by their threads.
WRITERS = {"written_bytes": None, "logged_bytes": "log-writer", "spare_zero_bytes": "spare"}


@dataclass
class Level:
    """What a cluster costs with so many items. Times are the servers' CPU time, except the wall time."""

    items: int
    item_us: float | None = None
    total_s: float | None = None
    post_us: float | None = None
    restart_s: float | None = None
    restart_wall_s: float | None = None
    idle_percent: float | None = None


@dataclass
class Verdict:
    name: str
    value: float
    at_most: float
    is_met: bool


@dataclass
class Result:
    """It grows while the row runs, so an unfinished row keeps what was measured."""

    name: str
    levels: list[Level] = field(default_factory=list)
    verdicts: list[Verdict] = field(default_factory=list)
    figures: dict[str, int] = field(default_factory=dict)
    past_limit: str | None = None
    # `finished`, `unfinished` or `failed`.
    state: str = "unfinished"
    error: str | None = None
    seconds: float = 0.0

    def judge(self, name: str, value: float, at_most: float) -> None:
        self.verdicts.append(Verdict(name, value, at_most, value <= at_most))


@dataclass
class Run:
    """One row on its cluster."""

    servers: Servers
    scale: float
    result: Result

    def scaled(self, count: int) -> int:
        return min(count, max(FEWEST_ITEMS, round(count * self.scale)))

    def level(self, items: int) -> Level:
        self.result.levels.append(Level(items))
        return self.result.levels[-1]

    def measure_post(self, level: Level) -> float:
        level.post_us = self.servers.post_seconds(self.scaled(POSTS)) * 1e6
        return level.post_us

    def measure_idle(self, level: Level) -> float:
        self.servers.settle()
        level.idle_percent = self.servers.idle_share(max(0.5, IDLE_SECONDS * self.scale)) * 100
        return level.idle_percent

    def measure_restart(self, level: Level) -> float:
        level.restart_s, level.restart_wall_s = self.servers.restart()
        return level.restart_wall_s

    def add(self, limit: stored.Limit, items: range) -> float:
        """The CPU seconds that the items take."""
        limit.prepare(items)
        return self.servers.cpu_seconds_of(lambda: limit.add(items))


def require_count(limit: stored.Limit, expected: int) -> None:
    found = limit.count()
    if found != expected:
        raise Failure(f"the cluster has {found} items instead of {expected}")


def fill(kind: type[stored.Limit], run: Run) -> None:
    """Measures the empty cluster, a tenth of the limit, and the limit."""
    empty = run.level(0)
    if kind.survives_restart:
        run.measure_restart(empty)
    alone = run.measure_post(empty)
    with contextlib.closing(kind(run.servers)) as limit:
        first = count = limit.count()
        size = run.scaled(limit.limit)
        # A new cluster has some items, such as roles.
        tenth = max(size // 10, first + 4)
        sample = (tenth - first) // 2
        total = 0.0
        means: list[float] = []
        for target in (tenth, size):
            level = run.level(target)
            total += run.add(limit, range(count, target - sample))
            last = run.add(limit, range(target - sample, target))
            count, total = target, total + last
            level.item_us, level.total_s = last / sample * 1e6, total
            means.append(total / (count - first))
            restart = run.measure_restart(level) if limit.survives_restart else None
            require_count(limit, count)
            if restart is None:
                run.measure_idle(level)
            post = run.measure_post(level)
        if restart is not None:
            run.result.judge("start, s", restart, 5)
        run.result.judge("post, times the empty cluster's", post / alone, 2)
        # About ten: a fill has some noise, and tables get deeper.
        run.result.judge("total, times a tenth's", 10 * means[1] / means[0], 15)
        if size == limit.limit:
            run.result.past_limit = limit.exceed()


def uncompressed_bytes(directory: Path) -> int:
    """Of a node's sealed segments. The status has their compressed size."""
    total: int = 0
    for path in sorted(directory.glob("0*.segment"))[:-1]:
        with path.open("rb") as file:
            header: bytes = file.read(20)
        is_compressed: bool = int.from_bytes(header[8:12], "little") == 256
        total += int.from_bytes(header[16:], "little") if is_compressed else path.stat().st_size
    return total


def erasure(run: Run) -> None:
    """One command erases all events of some segments."""
    servers, items = run.servers, range(run.scaled(100_000))
    level = run.level(len(items))
    limit = stored.ErasedEvents(servers)
    limit.prepare(items)
    servers.client.call(Request("POST", "/v1/cluster/seal"))
    # The next segment gets its file with its first entry.
    servers.post_seconds(1)
    servers.settle()
    affected = sum(uncompressed_bytes(Path(servers.cluster.data(node))) for node in servers.cluster.nodes)
    before = {name: servers.written_bytes(thread) for name, thread in WRITERS.items()}
    began = time.monotonic()
    level.total_s = servers.cpu_seconds_of(lambda: limit.add(items))
    seconds = time.monotonic() - began
    servers.settle()
    written = {name: servers.written_bytes(thread) - before[name] for name, thread in WRITERS.items()}
    level.item_us = level.total_s / len(items) * 1e6
    require_count(limit, len(items))
    run.result.figures = {"affected_bytes": affected, **written}
    run.result.judge("erasure, s", seconds, 60)
    run.result.judge("written, times the affected segments", written["written_bytes"] / affected, 3)


def rule_edits(run: Run) -> None:
    """Each item is an edit that moves all watches. The start repeats them."""
    limit = stored.RunsWatchedByTenRules(run.servers)
    runs = run.scaled(limit.limit)
    limit.add(range(runs))
    run.measure_restart(run.level(0))
    level = run.level(EDITS)
    level.total_s = sum(run.servers.cpu_seconds_of(limit.edit) for _ in range(EDITS))
    level.item_us = level.total_s / EDITS * 1e6
    restart = run.measure_restart(level)
    require_count(limit, runs)
    run.result.judge("edit, s", level.total_s / EDITS / len(run.servers.cluster.nodes), 0.1)
    run.result.judge("start, s", restart, 5)


def idle_readers(run: Run) -> None:
    run.measure_idle(run.level(0))
    level = run.level(run.scaled(10_000))
    with contextlib.closing(DistinctReaders(run.servers)) as readers:
        level.total_s = run.add(readers, range(1, level.items + 1))
        idle = run.measure_idle(level)
        require_count(readers, level.items + 1)
    run.result.judge("idle, % of a core", idle, 5)


def post_beside(kind: type[Readers], run: Run) -> None:
    alone = run.measure_post(run.level(0))
    level = run.level(run.scaled(1_000))
    with contextlib.closing(kind(run.servers)) as readers:
        level.total_s = run.add(readers, range(1, level.items + 1))
        post = run.measure_post(level)
        require_count(readers, level.items + 1)
    run.result.judge("post, times the empty cluster's", post / alone, 2)


ROWS: dict[str, Callable[[Run], None]] = {
    "tokens": partial(fill, stored.Tokens),
    "revoked-tokens": partial(fill, stored.RevokedTokens),
    "users": partial(fill, stored.Users),
    "sessions": partial(fill, Sessions),
    "applications": partial(fill, stored.Applications),
    "roles": partial(fill, stored.Roles),
    "subscriptions": partial(fill, stored.Subscriptions),
    "sinks": partial(fill, stored.Sinks),
    "skipped-ranges": partial(fill, stored.SkippedRanges),
    "holds": partial(fill, stored.Holds),
    "idempotency-keys": partial(fill, stored.IdempotencyKeys),
    "watched-runs": partial(fill, stored.WatchedRuns),
    "watches": partial(fill, stored.RunsWatchedByTenRules),
    "mail": partial(fill, stored.WaitingMail),
    "chat": partial(fill, stored.WaitingChat),
    "erased-events": partial(fill, stored.ErasedEvents),
    "connections": partial(fill, Connections),
    "readers": partial(fill, Readers),
    "erasure": erasure,
    "rule-edits": rule_edits,
    "idle-readers": idle_readers,
    "equal-filters": partial(post_beside, Readers),
    "distinct-filters": partial(post_beside, DistinctReaders),
}
# 200,000 commands take minutes.
ONLY_BY_NAME = ("revoked-tokens",)
