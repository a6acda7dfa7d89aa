#!/usr/bin/env python3
"""Collected runs and monitors, with the clock at the logs' date: what opens an incident, and what sends mail."""

import json
import sys
import tempfile
from collections.abc import Iterator
from datetime import datetime, timedelta
from pathlib import Path

from support.collecting import (
    APPLICATION,
    PERMISSIONS,
    Site,
    collect,
    compare,
    sample_facts,
    site_at,
    time_text,
)
from support.harness import Suite, until
from support.log_folders import SAMPLES, apply, sample_lines, writes
from support.mandrill import Mandrill
from support.ports import allocate
from support.server_logs import EVENT, Line
from support.smtp_alerts import owed
from support.wire import equal, event, holds

LINUX_NOW, WINDOWS_NOW = "2026-10-25T04:01:00Z", "2026-11-03T15:31:00Z"
RULES = """from = audit@example.com
alert = notes contains "error" -> errors@example.com
alert = longer than 5 min -> slow@example.com
"""


def line(time: datetime, host: str, number: int, text: str) -> Line:
    return Line(0, EVENT, f"{time:%Y-%m-%d %H:%M:%S.000 %z}\tInformation\t{number}\t{host}\t{text}")


def run_lines(host: str, schedule: str, script: str, start: str, due: str, code: int = 0) -> Iterator[Line]:
    """A run of one second."""
    began, subject = datetime.fromisoformat(start), f'Schedule "{schedule}"'
    ended = began + timedelta(seconds=1)
    yield line(began, host, 148, f"{subject} running.")
    yield line(began, host, 689, f'{subject} has started FileMaker script "{script}".')
    end = f"completed; last scripting error ({code})" if code else "completed"
    yield line(ended, host, 644 if code else 150, f"{subject} {end}.")
    yield line(ended, host, 126, f"{subject} scheduled for {due}.")


def open_incidents(site: Site, host: str) -> list[tuple[str, str]]:
    rows = site.server.call("GET", "/v1/incidents")["incidents"]
    return sorted(
        (row["run"]["script_name"], row["problem"]) for row in rows if row["run"]["host_name"] == host
    )


def expect_incidents(site: Site, host: str, expected: list[tuple[str, str]], now: str) -> None:
    """A later run that misses its due time shows that the monitor has seen everything before it."""
    marker = f"marker-{len(site.server.call('GET', '/v1/incidents?state=all')['incidents'])}"
    start, due = (datetime.fromisoformat(now) - timedelta(hours=hours) for hours in (2, 1))
    notes = [{"outcome": "ok", "next_due": due.isoformat()}]
    members = {"host_name": marker, "script_name": marker, "start_time": start.isoformat(), "notes": notes}
    site.server.append([event(marker, application=APPLICATION, **members)])
    # A run that is posted after the next due time gets 30 seconds for its successor.
    site.advance_clock(40)
    until(lambda: open_incidents(site, marker), 60, "the marker's incident", 0.1)
    until(lambda: set(expected) <= set(open_incidents(site, host)), 60, f"the incidents {expected}", 0.1)
    equal(open_incidents(site, host), expected, "the open incidents")


def check_missed_runs(suite: Suite, site: Site) -> None:
    host = "fms1.example.test"
    with suite.check("of the sample linux, only the missed schedule opens an incident"):
        site.collect(SAMPLES / "linux").expect()
        compare(site.runs(host), sample_facts("linux"), "the runs")
        expect_incidents(site, host, [("Fetch : new", "overdue")], LINUX_NOW)
        rows = site.server.call("GET", "/v1/incidents?state=all")["incidents"]
        dues = [time_text(row["due_at"]) for row in rows if row["run"]["host_name"] == host]
        equal(dues, [time_text("2026-10-25T03:05:00Z")], "the due times of all its incidents")
    with suite.check("the next run of that schedule closes it"):
        holds(open_incidents(site, host), "no incident is open")
        late = run_lines(host, "Poll shop", "Fetch : new", "2026-10-25T05:00:30+01:00", "10/25/2026 08:05 AM")
        folder = apply(site.directory / "recovered", writes([*sample_lines("linux", host), *late]))
        site.collect(folder).expect()
        until(lambda: not open_incidents(site, host), 60, "the recovery", 0.1)
    with suite.check("a script with two schedules is missed at the earlier due time"):
        lines = [
            *run_lines("two", "Hourly", "Sync", "2026-10-25T02:00:00Z", "10/25/2026 03:00 AM"),
            *run_lines("two", "Daily", "Sync", "2026-10-25T02:30:00Z", "10/26/2026 02:30 AM"),
        ]
        site.collect(apply(site.directory / "two", writes(lines))).expect()
        expect_incidents(site, "two", [("Sync", "overdue")], LINUX_NOW)
    with suite.check("a schedule that was moved to a later time or disabled is not missed"):
        folder, changed = site.directory / "changed", datetime.fromisoformat("2026-10-25T02:40:00Z")
        lines = [
            *run_lines("changed", "Moved", "Moved", "2026-10-25T02:00:00Z", "10/25/2026 03:00 AM"),
            *run_lines("changed", "Off", "Off", "2026-10-25T02:10:00Z", "10/25/2026 03:10 AM"),
            *run_lines("changed", "Kept", "Kept", "2026-10-25T02:20:00Z", "10/25/2026 03:20 AM"),
            line(changed, "changed", 126, 'Schedule "Moved" scheduled for 10/25/2026 11:00 PM.'),
            line(changed, "changed", 675, 'Schedule "Off" disabled by "ops".'),
        ]
        site.collect(apply(folder, writes(lines))).expect()
        expect_incidents(site, "changed", [("Kept", "overdue")], LINUX_NOW)


def check_restart(suite: Suite, site: Site) -> None:
    with suite.check("a run that a restart skips is missed, although the server announces the next one"):
        back = datetime.fromisoformat("2026-10-25T03:01:00Z")
        lines = [
            *run_lines("restart", "Weekly", "Weekly", "2026-10-18T03:00:00Z", "10/25/2026 03:00 AM"),
            line(back, "restart", 486, "Database Server started."),
            line(back, "restart", 126, 'Schedule "Weekly" scheduled for 11/01/2026 03:00 AM.'),
        ]
        site.collect(apply(site.directory / "restart", writes(lines))).expect()
        expect_incidents(site, "restart", [("Weekly", "overdue")], LINUX_NOW)


def check_expired_run(suite: Suite, site: Site) -> None:
    with suite.check("a change to a run that has expired is not counted as recorded"):
        lines = run_lines("expired", "Rare", "Rare", "2026-11-03T15:00:00Z", "12/03/2026 03:00 PM")
        folder, state = apply(site.directory / "expired", writes(lines)), str(site.directory / "state")
        site.collect(folder, "--state", state).expect()
        site.advance_clock(3 * 86_400)
        site.administer("compact", "--policy", "expire:2", "--wait")
        equal(site.runs("expired"), [], "the runs")
        moved = 'Schedule "Rare" scheduled for 12/04/2026 03:00 PM.'
        apply(folder, writes([line(datetime.fromisoformat("2026-11-06T12:00:00Z"), "expired", 126, moved)]))
        summary = site.collect(folder, "--state", state).expect().rows[0]
        equal([summary.get(name) for name in ("recorded", "duplicates", "expired")], [0, 0, 1], "the counts")


def check_late_name(suite: Suite, site: Site) -> None:
    with suite.check("a schedule that names its script only in a later run leaves no incident behind"):
        began, subject = datetime.fromisoformat("2026-10-25T02:00:00Z"), 'Schedule "Payroll"'
        lines = [
            line(began, "named", 148, f"{subject} running."),
            line(began, "named", 732, f"{subject} aborted; invalid account name or password."),
            line(began, "named", 126, f"{subject} scheduled for 10/25/2026 03:00 AM."),
        ]
        folder, state = apply(site.directory / "named", writes(lines)), str(site.directory / "state")
        site.collect(folder, "--state", state).expect()
        expect_incidents(site, "named", [("Payroll", "failing"), ("Payroll", "overdue")], LINUX_NOW)
        apply(folder, writes(run_lines("named", "Payroll", "Pay", LINUX_NOW, "10/26/2026 03:00 AM")))
        site.collect(folder, "--state", state).expect()
        until(lambda: not open_incidents(site, "named"), 60, "the incidents close", 0.1)
        equal([row["script_name"] for row in site.runs("named")], ["Pay", "Pay"], "the scripts")


def check_lost_run(suite: Suite, site: Site) -> None:
    with suite.check("a run that the server's start shows lost after a weekend opens an incident"):
        began, back = (datetime.fromisoformat(time) for time in ("2026-10-22T18:00:00Z", "2026-10-25T03:50:00Z"))
        lines = [
            line(began, "off", 148, 'Schedule "Long" running.'),
            line(began, "off", 689, 'Schedule "Long" has started FileMaker script "Long".'),
        ]
        folder = apply(site.directory / "off", writes(lines))
        site.collect(folder).expect()
        apply(folder, writes([line(back, "off", 486, "FileMaker Server started.")]))
        for _ in range(2):
            site.collect(folder).expect()
        equal([row.get("stop_time") for row in site.revisions("off")], [None, None], "the revisions' stops")
        expect_incidents(site, "off", [("Long", "failing")], LINUX_NOW)


def check_failures(suite: Suite, site: Site) -> None:
    with suite.check("of the sample windows, the scripts whose last run was aborted are failing"):
        site.collect(SAMPLES / "windows").expect()
        expect_incidents(site, "FMS2", [("Mailer", "failing"), ("Payroll", "failing")], WINDOWS_NOW)


def check_rules(suite: Suite, site: Site, mail: Mandrill) -> None:
    def recipients() -> list[str]:
        until(lambda: owed(site.server) == 0, 60, "all mail is delivered")
        return sorted(post["to"] for post in mail.taken())

    site.server.call("POST", "/api/v1/alerts/update", {"rules": RULES})
    lines = sample_lines("windows", "old")
    with suite.check("old runs set off no alert rule, and a new failure does"):
        lines += run_lines("old", "Fine", "Fine", "2026-11-10T11:00:00Z", "11/11/2026 11:00 AM", 401)
        site.collect(apply(site.directory / "old", writes(lines))).expect()
        equal((len(site.runs("old")), recipients()), (6, []), "the runs and the mail")
        lines += run_lines("old", "New", "New", "2026-11-10T11:30:00Z", "11/11/2026 11:30 AM", 802)
        folder = apply(site.directory / "new", writes(lines))
        for _ in range(2):
            site.collect(folder).expect()
            equal(recipients(), ["errors@example.com"], "the mail")
    with suite.check("without the permission to suppress alerts, old runs are recorded with a warning"):
        token = {"DAYBOOK_TOKEN_FILE": site.make_token("plain", PERMISSIONS[:2])}
        folder = apply(site.directory / "plain", writes(sample_lines("linux", "plain")))
        result = collect(folder, environment=site.environment | token).expect()
        holds(PERMISSIONS[2] in result.errors, result.errors)
        compare(site.runs("plain"), sample_facts("linux", "plain"), "the runs")
    with suite.check("a token that may not record is an error"):
        token = {"DAYBOOK_TOKEN_FILE": site.make_token("reader", PERMISSIONS[1:2])}
        folder = apply(site.directory / "reader", writes(sample_lines("linux", "reader")))
        result = collect(folder, environment=site.environment | token)
        holds(result.code in range(1, 5) and result.errors, str(result))
        holds(" 0 lines" not in result.output, result.output)
        equal(site.runs("reader"), [], "the runs")
    with suite.check("a run or an appended event whose mail is late counts as recorded"):
        mail.mode = "hold"
        failed = run_lines("late", "Late", "Late", "2026-11-10T11:40:00Z", "11/11/2026 11:40 AM", 802)
        summary = site.collect(apply(site.directory / "late", writes(failed))).expect().rows[0]
        equal((summary["recorded"], summary["refused"]), (1, 0), "the counts")
        path = site.directory / "late.ndjson"
        path.write_text(json.dumps(event("late", application=APPLICATION, notes=["error"])))
        holds("1 recorded" in site.administer("append", str(path)), "append does not count it")


def main() -> int:
    suite = Suite()
    with site_at(LINUX_NOW) as site:
        check_missed_runs(suite, site)
        check_restart(suite, site)
        check_late_name(suite, site)
        check_lost_run(suite, site)
    with site_at(WINDOWS_NOW) as site:
        check_failures(suite, site)
        check_expired_run(suite, site)
    with Mandrill(allocate(1)) as mail, tempfile.TemporaryDirectory(prefix="daybook-") as directory:
        key = Path(directory, "key")
        key.write_text("md-key\n")
        flags = ("--mandrill-key-file", str(key), "--mandrill-endpoint", mail.url)
        with site_at("2026-11-10T12:00:00Z", *flags) as site:
            check_rules(suite, site, mail)
    return int(suite.finish())


if __name__ == "__main__":
    sys.exit(main())
