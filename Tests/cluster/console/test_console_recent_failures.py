"""What the start page says about last night, also when the scripts work again."""

import re
from datetime import UTC, date, datetime, time, timedelta

import pytest
from playwright.sync_api import expect
from support.console_histories import LOCKED, MARKUP, Run, Script
from support.console_site import REPORT, Site

MENDED = Script("Send invoices")
BROKEN = Script("Import orders")
EARLIER = Script("Close the week")
GAPPED = Script("Backup")
MONDAY = date(2026, 11, 2)


@pytest.fixture(scope="class")
def site(server, browsing):
    def at(days_ago, hour, minute=0):
        day = datetime.now(UTC).date() - timedelta(days=days_ago)
        return datetime.combine(day, time(hour, minute), UTC)

    runs = [Run(MENDED, at(1, 22, minute), 1, f"mail-{minute}", error=LOCKED) for minute in range(9)]
    runs += [
        Run(MENDED, at(1, 22, 30), 1, "mended"),
        Run(BROKEN, at(1, 23), 1, "broken", error=MARKUP),
        Run(EARLIER, at(3, 18), 1, "earlier", error="Disk full"),
        Run(EARLIER, at(3, 19), 1, "earlier-mended"),
    ]
    runs += [Run(GAPPED, at(ago, 12), 1, f"backup-{ago}") for ago in range(1, 30) if ago != 4]
    server.append([run.event() for run in runs])
    return Site(server, browsing, runs)


def open_on(site, page, today):
    """Opens the start page with the days renamed, so that the last one is `today`."""

    def rename(route):
        report = route.fetch().json()
        for ago, day in enumerate(reversed(report["days"])):
            day["date"] = (today - timedelta(days=ago)).isoformat()
        route.fulfill(json=report)

    page.route(REPORT, rename)
    site.open(page, "#/scripts")


class TestRecentFailures:
    def test_every_failed_run_is_counted_and_has_its_reason_and_time(self, site):
        with site.page("UTC") as page:
            open_on(site, page, MONDAY + timedelta(days=2))
            expect(page.locator("#count-failures")).to_have_text("10 Failed runs since yesterday")
            rows = page.locator("#recent-failures tr")
            expect(rows.locator(".tag")).to_have_text(["Failing", "Recovered"])
            expect(rows.locator(".sentence")).to_have_text([MARKUP, LOCKED])
            expect(rows.last).to_contain_text("9 runs failed, from yesterday, 22:00 to yesterday, 22:08")
            site.review(page, "scripts-recent-failures", "light", "dark")
            page.locator("#count-failures").click()
            expect(page.locator("tbody:not(.old) tr[data-id]")).to_have_count(10)

    def test_monday_shows_the_failures_since_friday(self, site):
        with site.page("UTC") as page:
            open_on(site, page, MONDAY)
            expect(page.locator("#count-failures")).to_have_text("11 Failed runs since Friday")
            expect(page.locator("#recent-failures tr").last).to_contain_text("Disk full")

    def test_a_gap_that_the_server_does_not_report_is_a_day_without_runs(self, site):
        with site.page("UTC") as page:
            site.open(page, GAPPED.address)
            earlier = page.locator("#runs-chart .day-bars a:not(:last-child)")
            expect(earlier.nth(-4)).to_have_attribute("title", re.compile(": 0 runs$"))
            expect(earlier.locator(".missed")).to_have_count(0)
