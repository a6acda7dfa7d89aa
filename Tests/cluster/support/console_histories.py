"""Seeded script runs for the console's pages of scripts, and what they come to by day, counted without Daybook."""

from __future__ import annotations

import random
from collections.abc import Iterable
from dataclasses import dataclass
from datetime import UTC, date, datetime, time, timedelta
from urllib.parse import urlencode
from zoneinfo import ZoneInfo

ZONES = ("America/Los_Angeles", "Europe/Vienna", "Asia/Kolkata", "Australia/Adelaide")
LOCKED = "Error 301: record is in use by another user"
MARKUP = "<img src=x onerror=document.title='bad'>"


@dataclass(frozen=True)
class Script:
    name: str
    file: str = "Orders.fmp12"
    application: str = "planox2"

    @property
    def address(self) -> str:
        return "#/script?" + urlencode(
            {"application": self.application, "file": self.file, "script": self.name}
        )


@dataclass(frozen=True)
class Run:
    script: Script
    start: datetime
    seconds: int | None
    unique_id: str
    host: str = "fms-01"
    error: str = ""

    def event(self) -> dict[str, object]:
        members: dict[str, object] = {
            "unique_id": self.unique_id,
            "script_name": self.script.name,
            "file_name": self.script.file,
            "host_name": self.host,
            "start_time": self.start.isoformat(),
        }
        if self.script.application:
            members["application"] = self.script.application
        if self.seconds is not None:
            members["stop_time"] = (self.start + timedelta(seconds=self.seconds)).isoformat()
        if self.error:
            members["notes"] = [{"outcome": "failed", "message": self.error}]
        return members


FAILING = Script("Import orders")
DEAD = Script("Nightly export", "Accounting.fmp12")
HUNG = Script("Sync prices", "Shop.fmp12")
SLOWED = Script("Rebuild search index", "Shop.fmp12")
MANUAL = Script("Print labels")
# Each differs from MANUAL in one way that a careless filter ignores.
TWINS = (
    Script("print labels"),
    Script("Print labels", "orders.fmp12"),
    Script("Print labels", application="planoorder"),
    Script("Print labels", application=""),
)
ODD = (
    Script(MARKUP, MARKUP),
    Script('a&b=c#d?e%20+f "g" * (h OR i): \\', "x/../y:z"),
    Script("\u202e月次 Müller " + "W" * 150, "ファイル" * 15),
)


def histories(now: datetime, generator: random.Random) -> list[Run]:
    """Sixty days. No run is due in the hours around `now`, so the findings hold while a test runs."""
    runs: list[Run] = []

    def add(
        script: Script, start: datetime, seconds: int | None, host: str = "fms-01", error: str = ""
    ) -> None:
        runs.append(Run(script, start, seconds, f"run-{len(runs)}", host, error))

    latest = (now - timedelta(hours=3)).replace(minute=0, second=0, microsecond=0)
    for ago in range(60):
        start = latest - timedelta(days=ago)
        error = LOCKED if ago < 3 else MARKUP if ago in (9, 30) else ""
        add(FAILING, start, 2 if error else 45, error=error)
        if ago >= 5:
            add(DEAD, start - timedelta(minutes=30), 540, "fms-02")
        add(SLOWED, start - timedelta(hours=1), (200 if ago < 8 else 20) + generator.randint(-2, 2))
        add(HUNG, start, None if ago == 0 else 30)
        add(HUNG, start - timedelta(hours=6), 30, "fms-02")
    for _ in range(150):
        start = latest - timedelta(days=1, seconds=generator.randrange(59 * 86400))
        error = LOCKED if generator.random() < 0.1 else ""
        add(MANUAL, start, generator.randint(3, 9), generator.choice(("mac-anna", "mac-ben")), error)
    for zone in ZONES:
        midnight = datetime.combine(now.date() - timedelta(days=4), time(), ZoneInfo(zone)).astimezone(UTC)
        add(MANUAL, midnight, 5, "mac-anna")
        add(MANUAL, midnight - timedelta(seconds=1), 5, "mac-anna")
    for host in ("mac-anna", "mac-ben"):
        add(MANUAL, latest, 5, host)
    for script in (*TWINS, *ODD):
        for hours in (0, 77, 95, 101):
            add(script, latest - timedelta(hours=hours), 7, MARKUP if script in ODD else "fms-01")
    return sorted(runs, key=lambda run: run.start)


def by_day(runs: Iterable[Run], script: Script, zone: str, now: datetime, days: int) -> dict[date, list[Run]]:
    """The script's runs on each of the last days, oldest first, with the empty days."""
    today = now.astimezone(ZoneInfo(zone)).date()
    found: dict[date, list[Run]] = {today - timedelta(days=ago): [] for ago in reversed(range(days))}
    for run in runs:
        day = run.start.astimezone(ZoneInfo(zone)).date()
        if run.script == script and day in found:
            found[day].append(run)
    return found
