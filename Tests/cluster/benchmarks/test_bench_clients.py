"""tools/bench/subscriptions and tools/bench/libraries print every figure. Nothing is asserted about speed."""

import sys
from pathlib import Path
from typing import Any

import pytest
from support.harness import BINARY, ROOT
from support.ports import allocate
from support.program import daybook


def figures(tool: str, *options: str) -> list[dict[str, Any]]:
    """The rows about the product, without those about the clients' CPU time."""
    port = str(allocate(40))
    common = ("--program", BINARY, "--rounds", "1", "--ports", port, "--json")
    script = Path(ROOT, "tools", "bench", tool)
    rows = daybook(script, *options, *common, binary=sys.executable, timeout=1_800).rows
    assert not Path(ROOT, ".cluster", port).exists(), "the cluster was left behind"
    return [row for row in rows if row["unit"] in ("events/s", "p50 ms", "p99 ms", "log entries")]


def test_each_figure_of_subscriptions_has_its_yardstick() -> None:
    rows = figures("subscriptions", "--events", "1100", "--readers", "3", "--seconds", "1")
    assert {row["name"]: row["yardstick_name"] for row in rows} == {
        "subscription, command": "replay, command",
        "subscription, HTTP, pages of 10,000": "replay, HTTP",
        "subscription, HTTP, pages of 1,000": "replay, HTTP",
        "acknowledging each event of a large page": "single posts",
        "acknowledging pages of one": "single posts",
        "following a subscription, command": "following a replay, command",
        "following a subscription, HTTP": "following a replay, HTTP",
        "posts beside 3 busy subscriptions": "posts alone",
        "3 idle subscriptions": "no subscription",
    }
    *timed, idle = rows
    assert idle["unit"] == "log entries"
    assert [row for row in timed if not 0 < row["ratio"] == row["figure"] / row["yardstick"]] == []


def test_the_python_library_is_measured_alone() -> None:
    rows = figures("libraries", "--events", "1100", "--no-peer", "--no-swift")
    assert [(row["name"], row["figure"] > 0, row["ratio"]) for row in rows] == [
        ("Python, subscription, pages of 1,000", True, None),
        ("Python, subscription, pages of 10,000", True, None),
        ("Python, single posts", True, None),
        ("Python, bulk posts", True, None),
    ]


@pytest.mark.long_only
def test_both_libraries_are_measured_and_python_beside_nats() -> None:
    pytest.importorskip("nats", reason="tools/setup --checks installs nats-py")
    rows = figures("libraries", "--events", "1100")
    assert [row["ratio"] > 0 for row in rows if row["name"].startswith("Python")] == [True] * 4
    assert [row["figure"] > 0 for row in rows if row["name"].startswith("Swift")] == [True] * 5
