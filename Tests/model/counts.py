"""Counts and volume."""

import collections
import re
import zoneinfo

import horizon
import times
from conditions import SEARCHED, Query, as_list
from searches import matches
from violations import Violation, brief, expect, expect_status

# Outside of these years, zones have offsets with seconds, and Python's dates overflow.
ORDINARY_TIMES = range(times.parse("1996-01-01"), times.parse("2100-01-01"))


def durations(entries):
    return [entry.duration for entry in entries if entry.duration is not None]


RANKS = {
    "count": len,
    "running": lambda entries: len(entries) - len(durations(entries)),
    "seconds": lambda entries: sum(durations(entries)),
    "longest": lambda entries: max(durations(entries), default=0),
    "average": lambda entries: sum(durations(entries)) // max(len(durations(entries)), 1),
}


def expect_seconds(found, microseconds, problem):
    """Responses have three decimals, and a float of 10^12 seconds has hardly more."""
    expected = microseconds / times.SECOND
    if found is None or abs(found - expected) > 0.002 + expected * 1e-14:
        raise Violation("equal", problem, f"found {found}, expected {expected}")


def compare_totals(totals, entries):
    expect(totals["count"], len(entries), "a wrong `count`")
    expect(totals["running"], RANKS["running"](entries), "a wrong `running`")
    expect_seconds(totals["seconds"], RANKS["seconds"](entries), "a wrong `seconds`")
    if durations(entries):
        longest = RANKS["longest"](entries)
        expect_seconds(totals.get("longest_seconds"), longest, "a wrong `longest_seconds`")
        candidates = [entry.sequence for entry in entries if entry.duration == longest]
        if totals.get("longest_sequence") not in candidates:
            raise Violation("equal", "a wrong `longest_sequence`", f"{brief(totals)}, not of {candidates}")


def compare_values(data, name, entries, given):
    groups = collections.defaultdict(list)
    for entry in entries:
        groups[entry.row.get(name, "")].append(entry)
    listed = data["values"][name]
    for totals in listed:
        compare_totals(totals, groups.get(totals["value"], []))
    rank = RANKS[given.get("sort.by", "count")]
    best = sorted(map(rank, groups.values()), reverse=True)[: given.get("page.size", 100)]
    expect([rank(groups[totals["value"]]) for totals in listed], best, "a wrong top list")
    unlisted = len(entries) - sum(totals["count"] for totals in listed)
    expect(data["others"][name], unlisted, "a wrong `others`")


def compare_buckets(buckets, entries, given):
    zone = zoneinfo.ZoneInfo(given.get("time_zone", "UTC"))
    expected = collections.Counter()
    for entry in entries:
        if entry.start in ORDINARY_TIMES:
            local = times.to_datetime(entry.start).astimezone(zone)
            hour = local.replace(minute=0, second=0, microsecond=0)
            expected[hour.isoformat() if given["every"] == "hour" else local.date().isoformat()] += 1
    for bucket in buckets:
        if not re.match(r"[+-]?\d{4,}-\d\d-\d\d", bucket["time"]):
            raise Violation("equal", "a bucket's time is no date", brief(bucket))
    found = {bucket["time"]: bucket["count"] for bucket in buckets if bucket["time"].startswith("20")}
    expect(found, dict(expected), "wrong buckets")
    expect(sum(bucket["count"] for bucket in buckets), len(entries), "the buckets do not add up")


def check_counts(world, read):
    given = read.given
    response = read.send(world)
    query = Query.of_search(given)
    if response.status == 200 and not set(query.attributes) <= set(SEARCHED):
        world.report(Violation("equal", "counts accept an unknown attribute", str(read)))
        return
    if refusals := read.refusals(invalid=not query.is_valid):
        expect_status(response, *refusals)
        return
    data = expect_status(response, 200).json["data"]
    horizon.check(world.model, data.get("expired"), query)
    entries = matches(world.model, read.reader, query)
    if not data["complete"]:
        # A store of this size is counted at once, unless the time is short or the sum too large.
        has_excuse = "page.seconds" in given or RANKS["seconds"](entries) >= 2**63
        expect(has_excuse and data["count"] <= len(entries), True, "counts are incomplete")
        return
    compare_totals(data, entries)
    for name in as_list(given.get("by", [])):
        compare_values(data, name, entries, given)
    if "every" in given:
        compare_buckets(data["buckets"], entries, given)


def check_volume(world, read):
    response = read.send(world)
    invalid = not Query.of_replay(read.given).is_valid
    if refusals := read.refusals(invalid=invalid, denied=not read.reader.reaches_all):
        expect_status(response, *refusals)
        return
    data = expect_status(response, 200).json
    expect(len(data["buckets"]), read.given.get("buckets", 60), "a wrong number of buckets")
    period = Query.of_replay(read.given)
    horizon.check(world.model, data.get("expired"), period)
    expired = horizon.expired_sequences(world.model.log)
    for bucket in (*data["buckets"][:20], {"time": data["recorded_until"], "sequence": data["until"]}):
        moment = times.parse(bucket["time"])
        earlier = sum(entry.recorded_at < moment for entry in world.model.log)
        # Expired events have no time any more.
        low, high = sorted((bucket["sequence"], earlier))
        if not set(range(low, high)) <= expired:
            raise Violation("equal", "the volume has a wrong sequence", f"{bucket}, expected {earlier}")
