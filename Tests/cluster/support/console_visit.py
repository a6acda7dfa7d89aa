"""A browser on a server of its own, which checks each screen for accessibility and can save pictures of it."""

import base64
import contextlib
import json
from collections.abc import Iterator
from typing import Any

from playwright.sync_api import Locator, Page

from support.cluster import Cluster
from support.console_accessibility import accessible
from support.console_browser import Browsing
from support.wire import Answer, ask

PASSWORD = "a-good-password"
DESKTOP = (1280, 900)
PHONE = (390, 844)


class Visit:
    """The pages of a server or cluster, with requests that check what they did."""

    def __init__(self, browsing: Browsing, server: Cluster) -> None:
        self.browsing = browsing
        self.server = server

    @contextlib.contextmanager
    def page(self, token: str, fragment: str) -> Iterator[Page]:
        with self.browsing.page(token, bypass_csp=True) as page:
            resize(page, DESKTOP)
            page.goto(self.address(fragment))
            yield page

    def address(self, fragment: str) -> str:
        return f"{self.server.url}/console/{fragment}"

    def look(self, page: Page, name: str) -> None:
        """The screen is accessible, and fits a phone."""
        has_dialog = page.get_by_role("dialog").count() > 0
        accessible(page, name, within="dialog" if has_dialog else "main")
        self.save(page, f"{name}-light")
        if self.browsing.pictures:
            page.emulate_media(color_scheme="dark")
            self.save(page, f"{name}-dark")
            page.emulate_media(color_scheme="light")
        resize(page, PHONE)
        self.save(page, f"{name}-phone")
        part = page.locator("dialog" if has_dialog else "main").last
        assert part.evaluate("part => part.scrollWidth <= part.clientWidth"), f"{name} is wider than a phone"
        resize(page, DESKTOP)

    def look_twice(self, page: Page, name: str) -> None:
        """The same, and the dark colours are accessible too."""
        self.look(page, name)
        page.emulate_media(color_scheme="dark")
        accessible(page, f"{name}, dark", within="dialog" if page.get_by_role("dialog").count() else "main")
        page.emulate_media(color_scheme="light")

    def save(self, page: Page, name: str) -> None:
        self.browsing.take(page, f"admin-{name}")

    def ask(self, token: str, target: str, body: object = None) -> Answer:
        # Without one, the request would be the administrator's.
        assert token, "the login was refused"
        return self.server.ask("GET" if body is None else "POST", target, body, token)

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


def open_details(page: Page, title: str) -> None:
    """Opens a part at the end of the Cluster tab."""
    page.locator(".more summary", has_text=title).click()


def row_with(page: Page | Locator, text: str) -> Locator:
    return page.get_by_role("row").filter(has_text=text)
