"""The console of three nodes works in Chromium. Tests/cluster/console has the thorough tests."""

import pytest
from playwright.sync_api import expect
from support.console_browser import ROWS, Console, chromium
from support.wire import event


@pytest.fixture(scope="module")
def browser():
    with chromium() as started:
        yield started


def test_the_console_shows_a_posted_event_and_its_script_after_a_login(browser, cluster):
    with Console(browser, cluster) as console, console.page() as page:
        console.append(event("smoke", script_name="Import orders", stop_time="2026-11-24T03:11:45Z"))
        page.goto(f"{console.url}#/events")
        page.get_by_role("button", name="Use a token").click()
        page.get_by_label("Token", exact=True).fill(cluster.admin_token)
        page.get_by_role("button", name="Log in").click()
        expect(page.locator(f"{ROWS} .script")).to_have_text(["Import orders"])

        page.locator("#nav").get_by_role("link", name="Scripts").click()
        expect(page.locator("#scripts .who a")).to_have_text(["Import orders"])
        assert console.errors == []
