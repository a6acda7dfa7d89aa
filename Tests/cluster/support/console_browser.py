"""Chromium for the console's tests."""

import contextlib
import re
import shutil
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any, Self
from unittest import SkipTest
from urllib.parse import urlencode

from playwright.sync_api import Browser, Locator, Page, expect, sync_playwright

from support.cluster import Cluster

ROWS = "tbody:not(.old) tr[data-id]"
STREAM = re.compile("follow=true")
PHONE = {"width": 390, "height": 800}
# Only a page that hangs reaches this limit.
HANG_MS = 60_000
# The headless shell has Chromium's engine without its windows, and takes half the processor time.
BROWSERS = ("chromium-headless-shell", "chromium", "google-chrome")


@contextlib.contextmanager
def chromium() -> Iterator[Browser]:
    """Playwright keeps an event loop in this thread meanwhile, so the block must not outlast a test file."""
    program = next(filter(None, map(shutil.which, BROWSERS)), None)
    if program is None:
        raise SkipTest("chromium is not installed")
    expect.set_options(timeout=HANG_MS)
    with (
        sync_playwright() as playwright,
        contextlib.closing(
            playwright.chromium.launch(executable_path=program, args=["--no-sandbox"])
        ) as browser,
    ):
        yield browser


class Browsing:
    """Opens pages. Leaving it asserts that none of them had an error."""

    def __init__(self, browser: Browser, pictures: Path | None = None) -> None:
        self.browser = browser
        self.pictures = pictures
        self.errors: list[str] = []

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        assert self.errors == [], "a page had an error"

    @contextlib.contextmanager
    def page(self, token: str = "", **more: Any) -> Iterator[Page]:
        options = {"viewport": {"width": 1280, "height": 800}, "timezone_id": "Europe/Vienna", **more}
        with self.browser.new_context(**options) as context:
            if token:
                context.add_init_script(f"try {{ sessionStorage.token ??= '{token}' }} catch {{}}")
            context.set_default_timeout(HANG_MS)
            context.on("weberror", lambda error: self.errors.append(str(error.error)))
            yield context.new_page()

    def take(self, page: Page, name: str, full_page: bool = False) -> None:
        if self.pictures:
            page.screenshot(path=self.pictures / f"{name}.png", full_page=full_page)


class Console(Browsing):
    """The same, with the cluster that it shows."""

    def __init__(self, browser: Browser, cluster: Cluster, pictures: Path | None = None) -> None:
        super().__init__(browser, pictures)
        self.cluster = cluster
        self.url = f"{cluster.url}/console/"

    def append(self, *events: object) -> list[Any]:
        """Posts as the application."""
        return self.cluster.append(events, token=self.cluster.token)


@dataclass
class Scene:
    """A page of the server's console."""

    page: Page
    console: Browsing
    server: Cluster

    def open(self, *filters: str, path: str = "events", **parameters: str) -> None:
        address = urlencode([*parameters.items(), *(("f", name) for name in filters)])
        self.page.goto("about:blank")
        self.page.goto(f"{self.server.url}/console/#/{path}?{address}")

    def shows(self, *unique_ids: str) -> None:
        expect(self.page.locator(ROWS)).to_have_count(len(unique_ids))
        for unique_id in unique_ids:
            expect(self.row(unique_id)).to_be_visible()

    def row(self, unique_id: str) -> Locator:
        return self.page.locator(f'{ROWS}[data-id="{unique_id}"]')

    def take(self, name: str) -> None:
        self.console.take(self.page, name)


def open_section(page: Page, title: str) -> None:
    """Goes to a section of Settings, from any page."""
    page.locator("#nav").get_by_role("link", name="Settings").click()
    page.locator("main .sections").get_by_role("link", name=title, exact=True).click()


def go_live(page: Page) -> None:
    """Returns when the stream is asked for: its first sequence is settled then."""
    with page.expect_request(STREAM):
        page.get_by_role("button", name="Live").click()


def look_for(page: Page, text: str) -> None:
    page.get_by_label("Search events").fill(text)
    page.keyboard.press("Enter")


def download(page: Page, kind: str) -> Path:
    """Exports from the page of exports."""
    page.get_by_label("Format", exact=True).select_option(kind)
    with page.expect_download() as offered:
        page.get_by_role("button", name="Export").click()
    return offered.value.path()
