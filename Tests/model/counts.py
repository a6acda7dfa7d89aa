"""Counts and volume."""

import collections

import gaps
import horizon
import moments
import times
from buckets import Buckets
from conditions import QUERY_TIME, Query, as_list
from drawn_queries import count_use
from searches import matches
from sums import PERCENTILE_ERROR, PERCENTILES, RANKS, compare_sums
from violations import Violation, expect, expect_status


def groups_by(name: str, entries: list) -> dict[str, list]:
    groups: dict[str, list] = collections.defaultdict(list)
    for entry in entries:
        groups[entry.row.get(name, "")].append(entry)
    return groups


def compare_values(data, name, entries, given, buckets):
    groups, listed = groups_by(name, entries), data["values"][name]
    for sums in listed:
        compare_sums(sums, groups.get(sums["value"], []), given.get("percentiles", True))
        expect("buckets" in sums, bool(buckets and given.get("value_buckets")), "wrong lists of buckets")
        if "buckets" in sums:
            buckets.compare(sums["buckets"], groups[sums["value"]])
    order: str = given.get("sort.by", "count")
    best = sorted(map(RANKS[order], groups.values()), reverse=True)[: given.get("page.size", 100)]
    found: list[int] = [RANKS[order](groups[sums["value"]]) for sums in listed]
    # Two approximate figures can change places if they are close.
    error: float = 2.1 * PERCENTILE_ERROR if order in PERCENTILES else 0
    if len(found) != len(best) or any(abs(a - b) > error * abs(b) for a, b in zip(found, best)):
        raise Violation("equal", "a wrong top list", f"found {found}, expected {best}")
    if not error and order != "average":
        ranked: list[str] = sorted(groups, key=lambda value: (-RANKS[order](groups[value]), value.encode()))
        expect([sums["value"] for sums in listed], ranked[: len(listed)], "equal values are in a wrong order")
    unlisted = len(entries) - sum(sums["count"] for sums in listed)
    expect(data["others"][name], unlisted, "a wrong `others`")


def may_have_too_many_buckets(world, read, given: dict, query: Query) -> bool:
    """A refusal does not say from when relative times counted."""
    moment: str = given.get("query_time", times.to_text(world.clock.now()))
    query = query.at(moment, given)
    entries: list = matches(world.model, read.reader, query, moments.end_of(world.model, given))
    listed: int = sum(
        min(len(groups_by(name, entries)), given.get("page.size", 100))
        for name in as_list(given.get("by", []))
    )
    lists: int = max(listed if given.get("value_buckets") else 0, 1)
    return "every" in given and Buckets(given, query, entries).may_be_too_many(lists)


def check_counts(world, read):
    # The one parameter that is not missing when it is empty.
    given = read.given | ({"every": "day"} if read.drawn.get("every") == "" else {})
    response = read.send(world)
    query = Query.of_search(given)
    if refusals := read.refusals(invalid=not query.is_valid, denied=query.is_beyond(read.reader)):
        expect_status(response, *refusals)
        return
    if response.status == 400 and may_have_too_many_buckets(world, read, given, query):
        expect([error["attr"] for error in response.json["errors"]], ["every"], "a wrong error of counts")
        return
    data = expect_status(response, 200).json["data"]
    query = query.at(response.header(QUERY_TIME), given)
    end = moments.confirmed_end(world.model, given, response)
    horizon.check(world.model, data.get("expired"), query, until=end)
    gaps.check_search(world.model, read, query, data, end)
    entries = matches(world.model, read.reader, query, end)
    if not data["complete"]:
        # A store of this size is counted at once, unless the time is short or the sum too large.
        has_excuse = "page.seconds" in given or RANKS["seconds"](entries) >= 2**63
        expect(has_excuse and data["count"] <= len(entries), True, "counts are incomplete")
        return
    compare_sums(data, entries, given.get("percentiles", True))
    count_use(world, "counts", query, len(entries))
    buckets: Buckets | None = Buckets(given, query, entries) if "every" in given else None
    for name in as_list(given.get("by", [])):
        compare_values(data, name, entries, given, buckets)
    if buckets:
        buckets.compare(data["buckets"], entries)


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
