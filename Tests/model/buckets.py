"""The buckets of counts. A bucket is a run of moments that have one label on the zone's clocks."""

import collections
import itertools
import re
import zoneinfo
from datetime import datetime, timedelta
from typing import Any

import times
from conditions import Query
from model import Entry
from sums import compare_sums
from violations import Violation, brief, expect

# A month's is the average.
LENGTHS: dict[str, int] = {
    "minute": times.MINUTE,
    "hour": times.HOUR,
    "day": times.DAY,
    "week": 7 * times.DAY,
    "month": 2_629_746 * times.SECOND,
}
LIMIT: int = 100_000
# Of a long list of empty buckets, the others only have to join up.
EMPTY_ONES_COMPARED: int = 200


class Buckets:
    """What a request of counts says about the buckets of the total and of each value."""

    def __init__(self, given: dict[str, Any], query: Query, entries: list[Entry]) -> None:
        self.every: str = given["every"]
        self.zone: zoneinfo.ZoneInfo = zoneinfo.ZoneInfo(given.get("time_zone", "UTC"))
        self.has_empty_ones: bool = given.get("empty_buckets", False)
        self.has_percentiles: bool = given.get("percentiles", True)
        # The first and last moment that empty buckets have to cover.
        self.span: tuple[int, int] | None = None
        since, until = query.start_bounds()
        starts: list[int] = [entry.start for entry in entries]
        first: int | None = min(starts, default=None) if since is None else since
        last: int | None = max(starts, default=None) if until is None else until - 1
        if self.has_empty_ones and first is not None and last is not None and first <= last:
            self.span = (first, last)

    def may_be_too_many(self, lists: int) -> bool:
        """Whether so many lists of buckets are near the limit or above it."""
        count: int = (self.span[1] - self.span[0]) // LENGTHS[self.every] + 3 if self.span else 0
        return count * lists > LIMIT

    def label(self, moment: int) -> str:
        local: datetime = times.to_datetime(moment).astimezone(self.zone)
        if self.every in ("minute", "hour"):
            # Not `replace`: when clocks change by half an hour, the full hour has another offset.
            text: str = local.isoformat(timespec="seconds")
            return f"{text[:14]}{text[14:16] if self.every == 'minute' else '00'}:00{text[19:]}"
        days: int = {"day": 0, "week": local.weekday(), "month": local.day - 1}[self.every]
        return (local.date() - timedelta(days=days)).isoformat()

    def compare(self, found: list[dict[str, Any]], entries: list[Entry]) -> None:
        for bucket in found:
            if not re.match(r"[+-]?\d{4,}-\d\d-\d\d", bucket["time"]):
                raise Violation("equal", "a bucket's time is no date", brief(bucket))
        expect(sum(bucket["count"] for bucket in found), len(entries), "the buckets do not add up")
        groups: dict[str, list[Entry]] = collections.defaultdict(list)
        for entry in sorted(entries, key=lambda entry: entry.start):
            if entry.start in times.ORDINARY:
                groups[self.label(entry.start)].append(entry)
        ordinary: list[dict[str, Any]] = [bucket for bucket in found if bucket["time"].startswith("20")]
        filled: list[dict[str, Any]] = [bucket for bucket in ordinary if bucket["count"]]
        expect([bucket["time"] for bucket in filled], list(groups), "wrong buckets")
        empty: list[dict[str, Any]] = [bucket for bucket in ordinary if not bucket["count"]]
        for bucket in (*filled, *empty[-EMPTY_ONES_COMPARED:]):
            self.check_edges(bucket)
            compare_sums(bucket, groups[bucket["time"]], self.has_percentiles)
        if self.span:
            self.check_span(found, *self.span)
        else:
            expect([bucket for bucket in found if not bucket["count"]], [], "a bucket is empty")

    def check_edges(self, bucket: dict[str, Any]) -> None:
        start, end = times.parse(bucket["start"]), times.parse(bucket["end"])
        inside: list[bool] = [self.label(at) == bucket["time"] for at in (start - 1, start, end - 1, end)]
        if inside != [False, True, True, False]:
            raise Violation("equal", "a bucket has a wrong start or end", brief(bucket))

    def check_span(self, found: list[dict[str, Any]], first: int, last: int) -> None:
        if first not in times.ORDINARY or last not in times.ORDINARY:
            found = [bucket for bucket in found if bucket["time"].startswith("20")]
        for earlier, later in itertools.pairwise(found):
            expect(later["start"], earlier["end"], "buckets leave a gap or overlap")
        for moment, edge in ((first, found[:1]), (last, found[-1:])):
            if moment in times.ORDINARY:
                labels: list[str] = [bucket["time"] for bucket in edge]
                expect(labels, [self.label(moment)], "empty buckets cover another period")
