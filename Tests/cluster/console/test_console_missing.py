"""The console says when a compaction may have changed what it shows."""

import re

import pytest
from playwright.sync_api import expect
from support.console_visit import Visit, press
from support.expiry import expiring, record


@pytest.mark.cluster(**expiring())
def test_events_scripts_and_erasures_mention_compacted_events(browsing, cluster):
    visit = Visit(browsing, cluster)
    record(cluster, "old", notes=["ada@example.com"])
    cluster.advance(40)
    record(cluster, "recent")
    cluster.run("compact", "--policy", "newer-than:30", "--wait")
    with visit.page(cluster.admin_token, "#/events") as page:
        expect(page.locator("#may-lack")).to_contain_text("a compaction has removed")
        visit.save(page, "missing-events")
        page.evaluate("location.hash = '#/'")
        expect(page.locator("main")).to_contain_text("A compaction has removed old runs")
        visit.save(page, "missing-runs")
        page.evaluate("location.hash = '#/changes'")
        expect(page.locator("main")).to_contain_text(
            re.compile(r"Deleted the content of events .*They were in \d+ segments?, between sequences \d+ and \d+")
        )
        page.evaluate("location.hash = '#/retention'")
        press(page, "Erase events")
        page.get_by_role("radio", name="By search").check()
        page.get_by_role("textbox", name="Search for").fill("ada@example.com")
        press(page, "Preview")
        expect(page.get_by_role("dialog")).to_contain_text("could not be searched")
        visit.save(page, "missing-erasure")
