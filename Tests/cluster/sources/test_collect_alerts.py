"""Collected runs and monitors, with the clock at the logs' date: what opens an incident, and what sends mail."""

import json
from datetime import datetime, timedelta

import pytest
from support.collecting import (
    APPLICATION,
    PERMISSIONS,
    collect,
    compare,
    sample_facts,
    site_at,
    time_text,
)
from support.harness import until
from support.log_folders import SAMPLES, apply, sample_lines, writes
from support.mandrill import Mandrill
from support.ports import allocate
from support.server_logs import EVENT, Line
from support.smtp_alerts import owed
from support.wire import event

LINUX_NOW, WINDOWS_NOW = "2026-10-25T04:01:00Z", "2026-11-03T15:31:00Z"
RULES = """from = audit@example.com
alert = notes contains "error" -> errors@example.com
alert = longer than 5 min -> slow@example.com
"""
LINUX_HOST = "fms1.example.test"


@pytest.fixture(scope="class")
def site(scratch):
    with site_at(scratch, LINUX_NOW) as started:
        yield started


def line(time, host, number, text):
    return Line(0, EVENT, f"{time:%Y-%m-%d %H:%M:%S.000 %z}\tInformation\t{number}\t{host}\t{text}")


def run_lines(host, schedule, script, start, due, code=0):
    """A run of one second."""
    began, subject = datetime.fromisoformat(start), f'Schedule "{schedule}"'
    ended = began + timedelta(seconds=1)
    yield line(began, host, 148, f"{subject} running.")
    yield line(began, host, 689, f'{subject} has started FileMaker script "{script}".')
    end = f"completed; last scripting error ({code})" if code else "completed"
    yield line(ended, host, 644 if code else 150, f"{subject} {end}.")
    yield line(ended, host, 126, f"{subject} scheduled for {due}.")


def open_incidents(site, host):
    rows = site.server.call("GET", "/v1/incidents")["incidents"]
    return sorted(
        (row["run"]["script_name"], row["problem"]) for row in rows if row["run"]["host_name"] == host
    )


def expect_incidents(site, host, expected, now):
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
    assert open_incidents(site, host) == expected, "the open incidents"


class TestSampleLinux:
    def test_only_the_missed_schedule_opens_an_incident(self, site):
        host = LINUX_HOST
        site.collect(SAMPLES / "linux")
        compare(site.runs(host), sample_facts("linux"), "the runs")
        expect_incidents(site, host, [("Fetch : new", "overdue")], LINUX_NOW)
        rows = site.server.call("GET", "/v1/incidents?state=all")["incidents"]
        dues = [time_text(row["due_at"]) for row in rows if row["run"]["host_name"] == host]
        assert dues == [time_text("2026-10-25T03:05:00Z")], "the due times of all its incidents"

    def test_the_next_run_of_that_schedule_closes_it(self, site):
        host = LINUX_HOST
        assert open_incidents(site, host), "no incident is open"
        late = run_lines(host, "Poll shop", "Fetch : new", "2026-10-25T05:00:30+01:00", "10/25/2026 08:05 AM")
        folder = apply(site.directory / "recovered", writes([*sample_lines("linux", host), *late]))
        site.collect(folder)
        until(lambda: not open_incidents(site, host), 60, "the recovery", 0.1)


def test_a_script_with_two_schedules_is_missed_at_the_earlier_due_time(site):
    lines = [
        *run_lines("two", "Hourly", "Sync", "2026-10-25T02:00:00Z", "10/25/2026 03:00 AM"),
        *run_lines("two", "Daily", "Sync", "2026-10-25T02:30:00Z", "10/26/2026 02:30 AM"),
    ]
    site.collect(apply(site.directory / "two", writes(lines)))
    expect_incidents(site, "two", [("Sync", "overdue")], LINUX_NOW)


def test_a_schedule_that_was_moved_to_a_later_time_or_disabled_is_not_missed(site):
    folder, changed = site.directory / "changed", datetime.fromisoformat("2026-10-25T02:40:00Z")
    lines = [
        *run_lines("changed", "Moved", "Moved", "2026-10-25T02:00:00Z", "10/25/2026 03:00 AM"),
        *run_lines("changed", "Off", "Off", "2026-10-25T02:10:00Z", "10/25/2026 03:10 AM"),
        *run_lines("changed", "Kept", "Kept", "2026-10-25T02:20:00Z", "10/25/2026 03:20 AM"),
        line(changed, "changed", 126, 'Schedule "Moved" scheduled for 10/25/2026 11:00 PM.'),
        line(changed, "changed", 675, 'Schedule "Off" disabled by "ops".'),
    ]
    site.collect(apply(folder, writes(lines)))
    expect_incidents(site, "changed", [("Kept", "overdue")], LINUX_NOW)


def test_a_run_that_a_restart_skips_is_missed_although_the_next_is_announced(site):
    back = datetime.fromisoformat("2026-10-25T01:31:00Z")
    lines = [
        *run_lines("restart", "Weekly", "Weekly", "2026-10-18T01:30:00Z", "10/25/2026 01:30 AM"),
        line(back, "restart", 486, "Database Server started."),
        line(back, "restart", 126, 'Schedule "Weekly" scheduled for 11/01/2026 01:30 AM.'),
    ]
    site.collect(apply(site.directory / "restart", writes(lines)))
    expect_incidents(site, "restart", [("Weekly", "overdue")], LINUX_NOW)


def test_a_schedule_that_names_its_script_only_in_a_later_run_recovers(site):
    began, subject = datetime.fromisoformat("2026-10-25T02:00:00Z"), 'Schedule "Payroll"'
    lines = [
        line(began, "named", 148, f"{subject} running."),
        line(began, "named", 732, f"{subject} aborted; invalid account name or password."),
        line(began, "named", 126, f"{subject} scheduled for 10/25/2026 03:00 AM."),
    ]
    folder, state = apply(site.directory / "named", writes(lines)), str(site.directory / "state")
    site.collect(folder, "--state", state)
    expect_incidents(site, "named", [("Payroll", "failing"), ("Payroll", "overdue")], LINUX_NOW)
    apply(folder, writes(run_lines("named", "Payroll", "Pay", LINUX_NOW, "10/26/2026 03:00 AM")))
    site.collect(folder, "--state", state)
    until(lambda: not open_incidents(site, "named"), 60, "the incidents close", 0.1)
    assert [row["script_name"] for row in site.runs("named")] == ["Payroll", "Payroll"]
    assert site.runs("named")[1]["notes"][0]["script"] == "Pay"
    rows = site.server.call("GET", "/v1/incidents?state=all")["incidents"]
    assert {row["ending"] for row in rows if row["run"]["host_name"] == "named"} == {"recovered"}


def test_a_run_that_a_start_shows_lost_after_a_weekend_opens_an_incident(site):
    began, back = (datetime.fromisoformat(time) for time in ("2026-10-22T18:00:00Z", "2026-10-25T03:50:00Z"))
    lines = [
        line(began, "off", 148, 'Schedule "Long" running.'),
        line(began, "off", 689, 'Schedule "Long" has started FileMaker script "Long".'),
    ]
    folder = apply(site.directory / "off", writes(lines))
    site.collect(folder)
    apply(folder, writes([line(back, "off", 486, "FileMaker Server started.")]))
    for _ in range(2):
        site.collect(folder)
    assert [row.get("stop_time") for row in site.revisions("off")] == [None, None], "the revisions' stops"
    expect_incidents(site, "off", [("Long", "failing")], LINUX_NOW)


class TestSampleWindows:
    @pytest.fixture(scope="class")
    @staticmethod
    def site(scratch):
        with site_at(scratch, WINDOWS_NOW) as started:
            yield started

    def test_scripts_whose_last_run_was_aborted_are_failing(self, site):
        site.collect(SAMPLES / "windows")
        expect_incidents(site, "FMS2", [("Mailer", "failing"), ("Payroll", "failing")], WINDOWS_NOW)

    def test_a_change_to_a_run_that_has_expired_is_not_counted_as_recorded(self, site):
        lines = run_lines("expired", "Rare", "Rare", "2026-11-03T15:00:00Z", "12/03/2026 03:00 PM")
        folder, state = apply(site.directory / "expired", writes(lines)), str(site.directory / "state")
        site.collect(folder, "--state", state)
        site.jump_clock(3 * 86_400)
        site.server.run("compact", "--policy", "expire:2", "--wait")
        assert site.runs("expired") == []
        moved = 'Schedule "Rare" scheduled for 12/04/2026 03:00 PM.'
        apply(folder, writes([line(datetime.fromisoformat("2026-11-06T12:00:00Z"), "expired", 126, moved)]))
        summary = site.collect(folder, "--state", state).rows[0]
        assert [summary.get(name) for name in ("recorded", "duplicates", "expired")] == [0, 0, 1]


class TestAlertRules:
    @pytest.fixture(scope="class")
    @staticmethod
    def mail():
        with Mandrill(allocate(1)) as service:
            yield service

    @pytest.fixture(scope="class")
    @staticmethod
    def site(scratch, mail):
        key = scratch / "key"
        key.write_text("md-key\n")
        flags = ("--mandrill-key-file", str(key), "--mandrill-endpoint", mail.url)
        with site_at(scratch, "2026-11-10T12:00:00Z", *flags) as started:
            started.server.call("POST", "/api/v1/alerts/update", {"rules": RULES})
            yield started

    def test_old_runs_set_off_no_alert_rule_and_a_new_failure_does(self, site, mail):
        def recipients():
            until(lambda: owed(site.server) == 0, 60, "all mail is delivered")
            return sorted(post["to"] for post in mail.taken())

        lines = sample_lines("windows", "old")
        lines += run_lines("old", "Fine", "Fine", "2026-11-10T11:00:00Z", "11/11/2026 11:00 AM", 401)
        site.collect(apply(site.directory / "old", writes(lines)))
        assert (len(site.runs("old")), recipients()) == (6, []), "the runs and the mail"
        lines += run_lines("old", "New", "New", "2026-11-10T11:30:00Z", "11/11/2026 11:30 AM", 802)
        folder = apply(site.directory / "new", writes(lines))
        for _ in range(2):
            site.collect(folder)
            assert recipients() == ["errors@example.com"]

    def test_without_the_permission_to_suppress_alerts_old_runs_are_recorded_with_a_warning(self, site):
        token = {"DAYBOOK_TOKEN_FILE": site.make_token("plain", PERMISSIONS[:2])}
        folder = apply(site.directory / "plain", writes(sample_lines("linux", "plain")))
        result = collect(folder, environment=site.environment | token)
        assert PERMISSIONS[2] in result.stderr
        compare(site.runs("plain"), sample_facts("linux", "plain"), "the runs")

    def test_a_token_that_may_not_record_is_an_error(self, site):
        token = {"DAYBOOK_TOKEN_FILE": site.make_token("reader", PERMISSIONS[1:2])}
        folder = apply(site.directory / "reader", writes(sample_lines("linux", "reader")))
        result = collect(folder, environment=site.environment | token, code=None)
        assert result.returncode in range(1, 5) and result.stderr, str(result)
        assert " 0 lines" not in result.stdout, result.stdout
        assert site.runs("reader") == []

    def test_a_run_or_an_appended_event_whose_mail_is_late_counts_as_recorded(self, site, mail):
        mail.mode = "hold"
        failed = run_lines("late", "Late", "Late", "2026-11-10T11:40:00Z", "11/11/2026 11:40 AM", 802)
        summary = site.collect(apply(site.directory / "late", writes(failed))).rows[0]
        assert (summary["recorded"], summary["refused"]) == (1, 0)
        path = site.directory / "late.ndjson"
        path.write_text(json.dumps(event("late", application=APPLICATION, notes=["error"])))
        assert "1 recorded" in site.server.run("append", path).stdout
