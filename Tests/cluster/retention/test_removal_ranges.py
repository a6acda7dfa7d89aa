"""Removal rows when applications' events alternate, and when the rows themselves expire."""

import pytest
from support.expiry import APPLICATION, expire, expiring
from support.harness import until
from support.wire import event, replay

OTHER = "planoorder"
# More than the ranges of one row.
PAIRS = 1_050


def sequences(cluster, token):
    return {row["sequence"] for row in replay(cluster.port, token)}


def removals(cluster, token):
    return [row for row in replay(cluster.port, token, "removals=true") if "removal" in row]


def left(copy, rows):
    ranges = [pair for row in rows for pair in row["removal"]["sequences"]]
    return copy - {sequence for first, last in ranges for sequence in range(first, last + 1)}


@pytest.mark.cluster(**expiring() | {"flags": ()})
def test_each_reader_gets_its_own_ranges_also_after_their_rows_have_expired(cluster):
    def reader(application, reach):
        token = {"application": application, "name": reach, "reach": reach, "permissions": ["events/replay"]}
        return cluster.call("POST", "/api/v1/tokens/create", token)["data"]["token"]

    short, long, everything = reader(OTHER, "own"), reader(APPLICATION, "own"), reader(APPLICATION, "all")
    for first in range(0, PAIRS, 350):
        numbers = range(first, first + 350)
        cluster.append(event(f"{slug}-{n}", application=slug) for n in numbers for slug in (APPLICATION, OTHER))
    cluster.run("hold", "add", f"{OTHER}-500", "--reason", "court")
    copies = {token: sequences(cluster, token) for token in (short, long, everything)}

    def check():
        for token, copy in copies.items():
            assert left(copy, removals(cluster, token)) == sequences(cluster, token)

    cluster.advance(10)
    cluster.run("retention", "set", "--policy", "expire:30", "--period", f"{OTHER}:5", "--confirm")
    until(lambda: cluster.status()["compaction"].get("done_through"), 120, "the run has begun")
    cluster.until_settled()
    assert len(sequences(cluster, short)) == 1
    check()
    assert removals(cluster, long) == []
    assert sum(len(row["removal"]["sequences"]) for row in removals(cluster, short)) < 20
    early = removals(cluster, everything)
    assert len(early) > 1 and all(len(row["removal"]["sequences"]) <= 1_000 for row in early)

    cluster.run("retention", "clear")
    cluster.seal()
    cluster.advance(40)
    expire(cluster, 30)
    assert removals(cluster, everything)[0]["sequence"] > early[-1]["sequence"], "the first rows have expired"
    assert len(sequences(cluster, everything)) == 1
    check()
