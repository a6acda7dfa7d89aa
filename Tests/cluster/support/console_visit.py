"""A browser on a server of its own, which checks each screen for accessibility and can save pictures of it."""

from __future__ import annotations

import base64
import contextlib
import json
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from playwright.sync_api import Browser, Locator, Page

from support.console_states import accessible
from support.restorable import Restorable
from support.wire import JSON_TYPE, Answer, ask, bearer, holds

PASSWORD = "a-good-password"
DESKTOP = (1280, 900)
PHONE = (390, 844)


class Screens:
    """The pages of the gateway at `port`."""

    def __init__(self, browser: Browser, port: int, pictures: Path | None) -> None:
        self.browser = browser
        self.port = port
        self.pictures = pictures
        self.errors: list[str] = []

    @contextlib.contextmanager
    def page(self, token: str, fragment: str) -> Iterator[Page]:
        context = self.browser.new_context(timezone_id="Europe/Vienna", bypass_csp=True)
        if token:
            context.add_init_script(f"try {{ sessionStorage.token ??= '{token}' }} catch {{}}")
        page = context.new_page()
        resize(page, DESKTOP)
        page.on("pageerror", lambda error: self.errors.append(str(error)))
        try:
            page.goto(self.address(fragment))
            yield page
        finally:
            context.close()

    def address(self, fragment: str) -> str:
        return f"http://127.0.0.1:{self.port}/console/{fragment}"

    def look(self, page: Page, name: str) -> None:
        """The screen is accessible, and fits a phone."""
        has_dialog = page.get_by_role("dialog").count() > 0
        accessible(page, name, within="dialog" if has_dialog else "main")
        self.save(page, f"{name}-light")
        if self.pictures:
            page.emulate_media(color_scheme="dark")
            self.save(page, f"{name}-dark")
            page.emulate_media(color_scheme="light")
        resize(page, PHONE)
        self.save(page, f"{name}-phone")
        part = page.locator("dialog" if has_dialog else "main").last
        holds(part.evaluate("part => part.scrollWidth <= part.clientWidth"), f"{name} is wider than a phone")
        resize(page, DESKTOP)

    def save(self, page: Page, name: str) -> None:
        if self.pictures:
            page.screenshot(path=self.pictures / f"admin-{name}.png")


class Visit(Screens):
    """The same for one server, with requests that check what the pages did."""

    def __init__(self, browser: Browser, server: Restorable, pictures: Path | None) -> None:
        super().__init__(browser, server.port, pictures)
        self.server = server

    def ask(self, token: str, target: str, body: object = None) -> Answer:
        content = b"" if body is None else json.dumps(body).encode()
        method = "GET" if body is None else "POST"
        answer: Answer = ask(self.server.port, method, target, content, bearer(token) + JSON_TYPE)
        return answer

    def log_in(self, email: str, password: str = PASSWORD) -> str:
        """The token of a new session; empty if the login is refused."""
        login = json.dumps({"email": email, "password": password, "application": "planox2"}).encode()
        headers = [("Content-Type", "text/plain")]
        answer = ask(self.server.port, "POST", "/api/v1/sessions/create", base64.b64encode(login), headers)
        return str(answer.json["data"]["token"]) if answer.status == 200 else ""

    def add_user(self, email: str, **more: object) -> None:
        user = {"email": email, "password": PASSWORD, "records": ["employee"], **more}
        self.server.call("POST", "/api/v1/users/create", user)

    def rows(self, resource: str) -> list[Any]:
        page = self.server.call("POST", f"/api/v1/{resource}/index", {"page.size": 1000})
        return list(page["data"]["results"])


def resize(page: Page, size: tuple[int, int]) -> None:
    page.set_viewport_size({"width": size[0], "height": size[1]})


def press(within: Page | Locator, name: str) -> None:
    within.get_by_role("button", name=name, exact=True).click()


def row_with(page: Page, text: str) -> Locator:
    return page.get_by_role("row").filter(has_text=text)
