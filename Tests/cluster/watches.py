#!/usr/bin/env python3
"""The limits of `no stop_time` rules can be reached, and a notification names the one that was."""

from __future__ import annotations

import sys
from collections.abc import Iterable
from typing import Any

from support.harness import Suite
from support.single_server import Server, serving
from support.wire import equal, event, holds

RUNS = 10_000
RULES = 10
BATCH = 500


def set_rules(server: Server) -> None:
    """Ten rules for all runs, and an eleventh for the script `Extra`."""
    conditions = [f"no stop_time after {hours + 1} h" for hours in range(RULES)]
    conditions.append('script_name is "Extra" and no stop_time after 1 d')
    rules = "".join(f"alert = {condition} -> ops@example.com\n" for condition in conditions)
    server.call("POST", "/api/v1/alerts/update", {"rules": f"from = audit@example.com\n{rules}"})


def post(server: Server, numbers: Iterable[int], **more: object) -> None:
    server.append([event(f"run-{number}", application="planox2", **more) for number in numbers])


def notifications(server: Server) -> list[dict[str, Any]]:
    page = server.call("POST", "/api/v1/notifications/index", {"page.size": 100})
    rows: list[dict[str, Any]] = page["data"]["results"]
    return rows


def main() -> int:
    suite = Suite()
    with serving() as server:
        set_rules(server)
        with suite.check("ten rules watch 10,000 runs, and a stop makes room for another"):
            for first in range(0, RUNS, BATCH):
                post(server, range(first, first + BATCH))
                equal(notifications(server), [], f"notifications with {first + BATCH} runs")
            post(server, [17], stop_time="2026-11-24T03:12:25Z")
            post(server, [RUNS])
            equal(notifications(server), [], "notifications")
        with suite.check("the next run is reported as not watched, once"):
            post(server, [RUNS + 1, RUNS + 2])
            rows = notifications(server)
            equal(
                [(row["state"], row["reason"]) for row in rows],
                [("not-watched", "the limit of 10000 watched runs is reached")],
                "notifications",
            )
            holds("not watched" in rows[0]["message"], rows[0])
        with suite.check("an eleventh rule meets the limit of watches, and that is named"):
            # Setting the rules keeps the watches, and lets the limit be reported again.
            set_rules(server)
            post(server, [0], script_name="Extra")
            equal(
                [row["reason"] for row in notifications(server) if "Extra" in row["alert"]],
                ["the limit of 100000 watches (one for each run and rule) is reached"],
                "reasons",
            )
    return int(suite.finish())


if __name__ == "__main__":
    sys.exit(main())
