"""The console's pages of scripts and monitors, on a server with seeded runs."""

import re
from contextlib import AbstractContextManager
from dataclasses import dataclass, field
from datetime import datetime

from playwright.sync_api import Page, ViewportSize, expect

from support.cluster import Cluster
from support.console_accessibility import accessible
from support.console_browser import Browsing
from support.console_histories import Run

DESKTOP: ViewportSize = {"width": 1280, "height": 800}
# What a phone's browser leaves of its screen.
PHONE: ViewportSize = {"width": 390, "height": 664}
# A page's report. The request for the number in the tab's title has only a limit.
REPORT = re.compile(r"/v1/scripts(/detail)?\?(?!limit=1$)")


@dataclass
class Site:
    """The server, a browser, and the runs that were posted."""

    server: Cluster
    browsing: Browsing
    runs: list[Run] = field(default_factory=list)

    @property
    def url(self) -> str:
        return f"{self.server.url}/console/"

    def page(self, zone: str = "Europe/Vienna", token: str = "") -> AbstractContextManager[Page]:
        return self.browsing.page(token or self.server.admin_token, viewport=DESKTOP, timezone_id=zone)

    def open(self, page: Page, address: str) -> datetime:
        """Shows a page about scripts, and returns the time of its report."""
        with page.expect_response(REPORT) as response:
            # Going to the same address would load nothing until the page refreshes.
            if page.url == self.url + address:
                page.reload()
            else:
                page.goto(self.url + address)
        expect(page.locator("main > .old")).to_have_count(0)
        expect(page.locator(".page-head h1")).to_be_visible()
        return datetime.fromisoformat(response.value.json()["as_of"])

    def review(self, page: Page, name: str, *audited: str) -> None:
        """Checks that the screen fits a phone, and runs axe, which is slow, in the `audited` looks."""
        has_dialog = page.get_by_role("dialog").count() > 0
        for look, size, scheme in (
            ("dark", DESKTOP, "dark"),
            ("phone", PHONE, "light"),
            ("light", DESKTOP, "light"),
        ):
            page.set_viewport_size(size)
            page.emulate_media(color_scheme="dark" if scheme == "dark" else "light")
            self.browsing.take(page, f"{name}-{look}", full_page=not has_dialog)
            excess = "boxes => boxes.filter(box => box.scrollWidth > box.clientWidth).map(box => box.tagName)"
            assert page.locator("html, dialog").evaluate_all(excess) == [], f"too wide in {name}, {look}"
            if look in audited:
                accessible(page, f"{name}, {look}", "dialog" if has_dialog else "main")
