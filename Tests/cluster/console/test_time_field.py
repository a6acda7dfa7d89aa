"""The field for a day and an optional time, on the Changes page."""

from urllib.parse import parse_qsl

import pytest
from playwright.sync_api import expect
from support.console_visit import press

INPUTS = ("#since-day", "#since-time", "#until-day", "#until-time")
# A zone, what the four inputs show, and the period in the address.
PERIODS = [
    ("UTC", ("2026-03-01", "", "2026-03-31", ""), ("2026-03-01T00:00:00.000Z", "2026-04-01T00:00:00.000Z")),
    ("UTC", ("2026-03-01", "08:00:15", "2026-03-01", "14:30"), ("2026-03-01T08:00:15.000Z", "2026-03-01T14:30:00.000Z")),
    # This day has 23 hours.
    ("Europe/Vienna", ("2026-03-29", "", "2026-03-29", ""), ("2026-03-28T23:00:00.000Z", "2026-03-29T22:00:00.000Z")),
]


def search(page):
    page.get_by_label("Search changes").fill("anything")
    press(page, "Search")
    page.wait_for_url(lambda url: "anything" in url)
    given = dict(parse_qsl(page.url.partition("?")[2]))
    return given.get("since"), given.get("until")


class TestTimeField:
    @pytest.mark.parametrize(("zone", "texts", "period"), PERIODS)
    def test_a_period_goes_into_the_address_and_comes_back(self, browsing, server, zone, texts, period):
        with browsing.page(server.admin_token, timezone_id=zone) as page:
            page.goto(f"{server.url}/console/#/changes")
            for selector, text in zip(INPUTS, texts, strict=True):
                page.locator(selector).fill(text)
            assert search(page) == period
            page.reload()
            for selector, text in zip(INPUTS, texts, strict=True):
                expect(page.locator(selector)).to_have_value(text)

    def test_a_day_without_a_midnight_does_not_start_on_the_day_before(self, browsing, server):
        with browsing.page(server.admin_token, timezone_id="America/Santiago") as page:
            page.goto(f"{server.url}/console/#/changes")
            page.locator("#since-day").fill("2024-09-08")
            assert search(page) == ("2024-09-08T04:00:00.000Z", None)

    def test_a_links_period_stays_exact_while_it_is_not_edited(self, scene):
        # Vienna's clocks show 02:30 twice in this night.
        period = ("2026-10-25T00:30:00.250Z", "2026-10-25T01:30:00.000Z")
        scene.open(path="changes", since=period[0], until=period[1])
        assert search(scene.page) == period

    def test_a_time_needs_a_day_and_must_exist(self, scene):
        scene.open(path="changes")
        invalid = scene.page.locator("input:invalid")
        scene.page.locator("#since-time").fill("14:30")
        expect(invalid).to_have_id("since-day")
        scene.page.locator("#since-day").fill("2026-03-01")
        scene.page.locator("#since-time").fill("25:00")
        expect(invalid).to_have_id("since-time")

    def test_a_past_moment_cannot_lie_in_the_future(self, scene):
        scene.open()
        press(scene.page, "As of …")
        scene.page.locator("#filter-as-of-day").fill("2999-01-01")
        assert "or earlier" in scene.page.locator("input:invalid").evaluate("input => input.validationMessage")
