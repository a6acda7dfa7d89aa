"""GET /v1/scripts finds planted problems, and leaves healthy look-alikes alone.

DAYBOOK_TEST_SEED chooses the histories, and DAYBOOK_TEST_SCRIPTS how many there are.
"""

import itertools
import math
import os
import random
import shutil
import sys
import time
from dataclasses import dataclass
from datetime import datetime
from pathlib import Path
from zoneinfo import ZoneInfo

from support.cluster import Cluster
from support.harness import ROOT, SEED, require
from support.planted_histories import PROBLEMS, History, generate, time_text

sys.path.insert(0, str(Path(ROOT) / "cluster" / "drill"))
from faults import Faults, compile_shim

LEAST_FOUND = 0.98
MOST_FLAGGED = 0.005
SCRIPTS_PER_SERVER = 60
EVENTS_PER_POST = 4000
# The clock goes on while the runs are posted. No truth changes within the shortest grace of 5 minutes.
LONGEST_DELAY_SECONDS = 240
ZONES = {
    "vienna": "Europe/Vienna",
    "pacific": "America/Los_Angeles",
    "adelaide": "Australia/Adelaide",
    "utc": "UTC",
    "kolkata": "Asia/Kolkata",
}
# Each moment is within the hour after a local time of the application that has half of its scripts.
MOMENTS = (
    ("a Wednesday", "vienna", "2026-06-17T14:00"),
    ("a Monday morning", "pacific", "2026-08-17T07:30"),
    ("a Saturday", "vienna", "2026-02-14T11:00"),
    ("a Sunday night", "adelaide", "2026-07-19T23:30"),
    ("hours after clocks went forward", "vienna", "2026-03-29T04:00"),
    ("hours after clocks went back", "vienna", "2026-10-25T03:00"),
    ("a day after clocks went forward", "pacific", "2026-03-09T09:00"),
    ("hours after clocks went back", "pacific", "2026-11-01T08:00"),
    ("days after clocks went forward", "adelaide", "2026-10-08T17:30"),
    ("days after clocks went back", "adelaide", "2026-04-07T02:00"),
    ("weeks after clocks went back", "vienna", "2026-11-13T19:00"),
    ("the first night of a month", "utc", "2026-09-01T00:00"),
)


@dataclass
class Result:
    name: str
    moment: str
    history: History
    # Daybook's message for each problem that it reports.
    reported: dict[str, str]

    def wrong_problems(self):
        return [p for p in self.reported if p != self.history.problem and p not in self.history.consequences]

    def describe(self):
        history = self.history
        return (
            f"[{history.schedule}; {history.variant}] {self.name}, {history.zone.key}, {self.moment} "
            f"({time_text(history.now)}), {len(history.runs)} runs, jitter {history.jitter} s"
        )


def measure(server, scripts, now, rng):
    """Posts the histories, and returns what Daybook reports for each script."""
    for slug, zone in ZONES.items():
        created = server.ask(
            "POST",
            "/api/v1/applications/create",
            {"token": server.admin_token, "slug": slug, "name": slug, "time_zone": zone},
        )
        assert created.status in (200, 201), f"the application {slug}: {created.body[:300]!r}"
    events = [event for name, (slug, history) in scripts.items() for event in history.events(name, slug, rng)]
    events.sort(key=lambda event: str(event["start_time"]))
    for first in range(0, len(events), EVENTS_PER_POST):
        server.append(events[first : first + EVENTS_PER_POST])
    page = server.call("GET", f"/v1/scripts?limit={SCRIPTS_PER_SERVER}")
    delay = datetime.fromisoformat(page["as_of"]).timestamp() - now
    assert 0 <= delay <= LONGEST_DELAY_SECONDS, f"the server's clock is {delay:.0f} s after the chosen moment"
    assert page["complete"]
    assert sorted(row["script_name"] for row in page["scripts"]) == sorted(scripts)
    reports = {}
    for row in page["scripts"]:
        messages = {detail["problem"]: detail["message"] for detail in row["details"]}
        reports[row["script_name"]] = {problem: messages[problem] for problem in row["problems"]}
    return reports


def collect(scratch, count):
    """A third of the scripts have a planted problem."""
    results = []
    truths = [*PROBLEMS, *[None] * 8]
    library = compile_shim(scratch)
    for first, (moment, main_slug, local) in zip(
        range(0, count, SCRIPTS_PER_SERVER), itertools.cycle(MOMENTS)
    ):
        rng = random.Random(f"{SEED}/{first}")
        hour = datetime.fromisoformat(local).replace(tzinfo=ZoneInfo(ZONES[main_slug]))
        now = hour.timestamp() + rng.randrange(3600)
        scripts = {}
        for number in range(first, min(count, first + SCRIPTS_PER_SERVER)):
            slug = rng.choice((main_slug, rng.choice(list(ZONES))))
            history = generate(truths[number % len(truths)], ZoneInfo(ZONES[slug]), now, rng)
            scripts[f"job-{number}"] = (slug, history)
        clock = Faults(str(scratch / f"clock-{first}"))
        clock.clock(math.ceil(now - time.time()))
        with Cluster(
            scratch / f"server-{first}", serve=True, environment=clock.environment(library)
        ) as server:
            reports = measure(server, scripts, now, rng)
            server.assert_healthy()
        shutil.rmtree(server.data())
        results += [Result(name, moment, history, reports[name]) for name, (_, history) in scripts.items()]
    return results


def share(part, whole):
    return f"{part} of {whole} ({part / whole:.2%})" if whole else "none"


def report(results):
    """Prints the figures and each mistake. Returns the shares found and flagged."""
    healthy = [result for result in results if result.history.problem is None]
    planted = [result for result in results if result.history.problem is not None]
    found = [result for result in planted if result.history.problem in result.reported]
    flagged = [result for result in healthy if result.reported]
    print(f"{len(results)} scripts, {sum(len(result.history.runs) for result in results)} runs")
    print(f"{'':<9}{'planted problems found':<28}healthy scripts flagged")
    for problem in PROBLEMS:
        hits, total = (sum(r.history.problem == problem for r in group) for group in (found, planted))
        alarms = sum(problem in result.reported for result in healthy)
        print(f"{problem:<9}{share(hits, total):<28}{share(alarms, len(healthy))}")
    print(f"{'total':<9}{share(len(found), len(planted)):<28}{share(len(flagged), len(healthy))}")
    for result in results:
        history = result.history
        if history.problem is not None and history.problem not in result.reported:
            print(f"missed {history.problem}: {result.describe()}")
        for problem in result.wrong_problems():
            kind = "false alarm" if history.problem is None else f"beside {history.problem}, wrongly"
            by_chance = problem == "slower" and history.is_slower(2, 10)
            remark = " (The medians do differ that much, by chance.)" if by_chance else ""
            print(f"{kind} {problem}: {result.describe()}: {result.reported[problem]}{remark}")
    return len(found) / len(planted), len(flagged) / len(healthy)


def test_planted_problems_are_found_and_healthy_scripts_are_not_flagged(scratch):
    require("cc")
    count = int(os.environ.get("DAYBOOK_TEST_SCRIPTS", SCRIPTS_PER_SERVER * len(MOMENTS)))
    assert count > len(PROBLEMS), f"DAYBOOK_TEST_SCRIPTS must be above {len(PROBLEMS)}"
    found, flagged = report(collect(scratch, count))
    assert found >= LEAST_FOUND
    assert flagged <= MOST_FLAGGED
