"""Chromium for the console's checks."""

from __future__ import annotations

import argparse
import shutil
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path
from typing import Any
from urllib.parse import urlencode

from playwright.sync_api import Browser, Locator, Page, expect, sync_playwright

from support.harness import Suite
from support.single_server import Server, serving
from support.wire import equal

ROWS = "tbody:not(.old) tr[data-id]"
PHONE: dict[str, int] = {"width": 390, "height": 800}


def find_chromium() -> str | None:
    return next((path for name in ("chromium", "google-chrome") if (path := shutil.which(name))), None)


class Browsing:
    """A browser, and the errors of its pages."""

    def __init__(self, browser: Browser, pictures: Path | None) -> None:
        self.browser: Browser = browser
        self.pictures: Path | None = pictures
        self.errors: list[str] = []

    @contextmanager
    def page(self, token: str = "", **more: Any) -> Iterator[Page]:
        options = {"viewport": {"width": 1280, "height": 800}, "timezone_id": "Europe/Vienna", **more}
        context = self.browser.new_context(**options)
        if token:
            context.add_init_script(f"try {{ sessionStorage.token ??= '{token}' }} catch {{}}")
        context.set_default_timeout(60_000)
        context.on("weberror", lambda error: self.errors.append(str(error.error)))
        try:
            yield context.new_page()
        finally:
            context.close()

    def take(self, page: Page, name: str) -> None:
        if self.pictures:
            page.screenshot(path=str(self.pictures / f"{name}.png"))


@dataclass
class Scene:
    """A page of the server's console."""

    page: Page
    console: Browsing
    server: Server

    def open(self, *filters: str, path: str = "events", **parameters: str) -> None:
        address = urlencode([*parameters.items(), *(("f", name) for name in filters)])
        self.page.goto("about:blank")
        self.page.goto(f"http://127.0.0.1:{self.server.port}/console/#/{path}?{address}")

    def shows(self, *unique_ids: str) -> None:
        expect(self.page.locator(ROWS)).to_have_count(len(unique_ids))
        for unique_id in unique_ids:
            expect(self.row(unique_id)).to_be_visible()

    def row(self, unique_id: str) -> Locator:
        return self.page.locator(f'{ROWS}[data-id="{unique_id}"]')

    def take(self, name: str) -> None:
        self.console.take(self.page, name)


# What fills a new server, and the checks that then use it.
Group = tuple[Callable[[Server], None], list[Callable[[Scene], None]]]


def run_scenes(description: str, groups: list[Group]) -> int:
    """The main function of a script: runs each check under its docstring. Returns the exit code."""
    parser = argparse.ArgumentParser(description=description)
    parser.add_argument("--pictures", type=Path, help="where pictures of the pages go")
    parser.add_argument("checks", nargs="*", help="names of the checks' functions; by default all")
    options = parser.parse_args()
    if unknown := set(options.checks) - {check.__name__ for _, checks in groups for check in checks}:
        parser.error(f"no such check: {', '.join(sorted(unknown))}")
    suite = Suite()
    expect.set_options(timeout=60_000)
    program = find_chromium()
    if program is None:
        suite.skip("the console in a browser", "chromium is not installed")
        return int(suite.finish())
    with sync_playwright() as playwright:
        browser = playwright.chromium.launch(executable_path=program, args=["--no-sandbox"])
        browsing = Browsing(browser, options.pictures)
        for fill, checks in groups:
            with serving() as server:
                fill(server)
                for check in checks:
                    if check.__name__ in options.checks or not options.checks:
                        with suite.check(check.__doc__), browsing.page(server.token) as page:
                            check(Scene(page, browsing, server))
        with suite.check("no page had an error"):
            equal(browsing.errors, [], "errors")
        browser.close()
    return int(suite.finish())
