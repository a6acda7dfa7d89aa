#!/usr/bin/env python3
"""Moving through the console: searches that stay, Back, new tabs, phones, and a proxy's sub-path.

Tests/cluster/console_navigation.py [--pictures DIR] [CHECK ...]
"""

from __future__ import annotations

import json
import re
import sys
import tempfile
from collections.abc import Callable
from datetime import UTC, datetime, timedelta
from pathlib import Path

from playwright.sync_api import Page, expect
from support.console_browser import PHONE, ROWS, Scene, run_scenes
from support.console_exports import download
from support.console_states import go_live, look_for
from support.harness import require
from support.nginx import nginx
from support.ports import allocate
from support.single_server import Server
from support.wire import ask, equal, event, holds

ODD_ID = "a//b?c#d %2F"


def fill(server: Server) -> None:
    now = datetime.now(UTC)
    events = [event(ODD_ID, script_name="Odd")]
    for number in range(300):
        start = now - timedelta(minutes=10 * (300 - number))
        times = {"start_time": start.isoformat(), "stop_time": (start + timedelta(seconds=20)).isoformat()}
        notes = ["Error 301: record is locked" if number % 7 == 4 else f"{number} rows"]
        events.append(
            event(f"run-{number}", script_name="Import", host_name=f"fm{number % 2}", notes=notes, **times)
        )
    server.append(events)


def log_in(page: Page, token: str) -> None:
    page.get_by_role("button", name="Use a token").click()
    page.get_by_label("Token", exact=True).fill(token)
    page.get_by_role("button", name="Log in").click()
    expect(page.get_by_role("dialog")).to_have_count(0)


def typing(scene: Scene) -> None:
    """Enter refreshes, typed text survives periods and values, and ready-made searches keep the period"""
    page = scene.page
    box = page.get_by_label("Search events")
    scene.server.append([event("one", script_name="Refresh")])
    scene.open(query="Refresh")
    scene.shows("one")
    scene.server.append([event("two", script_name="Refresh")])
    box.press("Enter")
    scene.shows("one", "two")
    box.fill("299 rows")
    page.get_by_label("Time", exact=True).select_option("Last 7 days")
    scene.shows("run-299")
    expect(box).to_have_value("299 rows")
    box.fill("half a thought")
    page.get_by_role("button", name="fm1", exact=True).click()
    expect(page.locator(".chip")).to_contain_text("host: fm1")
    expect(box).to_have_value("half a thought")
    page.get_by_role("link", name="Failed", exact=True).click()
    expect(box).to_have_value("outcome:failed")
    expect(page.locator(ROWS)).to_have_count(43)
    expect(page.locator("option:checked")).to_have_text("Last 7 days")


def going_back(scene: Scene) -> None:
    """Back and the link to the events restore the search, its rows and the scroll position"""
    page = scene.page
    scene.open(query="script:Import")
    page.get_by_role("button", name="Show more", exact=True).click()
    row = scene.row("run-100")
    row.scroll_into_view_if_needed()
    position = page.evaluate("scrollY")
    holds(position > 5000, f"the row is far down: {position}")
    for go_back in (page.go_back, page.get_by_role("link", name="← Events").click):
        row.click()
        expect(page.locator(".runs")).to_be_visible()
        equal(page.evaluate("scrollY"), 0, "the position on the event's page")
        go_back()
        expect(page.locator(".bar")).to_contain_text("250 events of 300")
        expect(page.get_by_label("Search events")).to_have_value("script:Import")
        equal(page.evaluate("scrollY"), position, "the position in the list")


def new_tabs(scene: Scene) -> None:
    """Ctrl-click and pasted links open tabs without a login, and logging out ends them all"""
    address = f"http://127.0.0.1:{scene.server.port}/console/#/events?query=script:Import"
    with scene.console.page() as page:
        page.goto(address)
        log_in(page, scene.server.token)
        page.goto(address)
        for cell in (".script a", ".host"):
            with page.context.expect_page() as opened:
                page.locator(f"{ROWS} {cell}").first.click(modifiers=["Control"])
            expect(opened.value.get_by_role("heading", level=1)).to_have_text("Import on fm1 took 20 s")
            opened.value.close()
        expect(page).to_have_url(address)
        pasted = page.context.new_page()
        pasted.goto(address)
        expect(pasted.locator(ROWS)).to_have_count(50)
        equal(pasted.evaluate("localStorage.token"), None, "the token that outlives the tabs")
        page.locator("#user").click()
        page.get_by_role("button", name="Log out").click()
        for tab in (page, pasted):
            expect(tab.get_by_role("button", name="Log in")).to_be_visible()
            equal(tab.evaluate("sessionStorage.token"), "", "the token after the logout")


def saved_searches(scene: Scene) -> None:
    """a saved search survives a reload, its period moves with the date, and it can be deleted"""
    page = scene.page
    scene.open()
    page.evaluate("""localStorage.searches = '[null, 7, {"name": "no filters"}]'""")
    scene.open("host_name:fm0", query="locked")
    page.get_by_label("Time", exact=True).select_option("Last 7 days")
    expect(page.locator("select.chosen")).to_be_visible()
    page.get_by_role("button", name="Save this search").click()
    expect(page.get_by_label("Name", exact=True)).to_have_value("locked, host: fm0, Last 7 days")
    scene.take("save-search")
    page.get_by_label("Name", exact=True).fill("<b>Locks</b>")
    page.keyboard.press("Enter")
    expect(page.locator(".saved")).to_have_count(1)
    page.clock.set_fixed_time(datetime.now(UTC) + timedelta(days=2))
    scene.open()
    page.get_by_role("link", name="<b>Locks</b>").click()
    expect(page.locator(ROWS)).to_have_count(22)
    expect(page.locator("option:checked")).to_have_text("Last 7 days")
    scene.take("saved-search")
    page.get_by_role("button", name="Delete the saved search").click()
    page.reload()
    expect(page.locator(ROWS)).to_have_count(22)
    expect(page.locator(".saved")).to_have_count(0)


def phone(scene: Scene) -> None:
    """a phone's first screen has every tab, and rows with host, notes and the word failed"""
    page = scene.page
    page.set_viewport_size({"width": PHONE["width"], "height": PHONE["height"]})
    scene.open("script_name:Import")
    expect(page.locator("#total")).to_have_text(" of 300")
    failed = scene.row("run-298")
    for part in (
        *page.locator("nav a").all(),
        *(failed.locator(name) for name in (".host", ".notes", ".badge")),
    ):
        expect(part).to_be_in_viewport(ratio=1)
    scene.take("phone")
    page.get_by_role("button", name="Narrow by").click()
    scene.take("phone-values")
    page.get_by_role("button", name="fm0", exact=True).click()
    expect(page.locator("#total")).to_have_text(" of 150")
    equal(page.evaluate("document.documentElement.scrollWidth"), PHONE["width"], "the page's width")


def header(scene: Scene) -> None:
    """the header speaks of the cluster only, and only a demo has its banner, on every page"""
    page = scene.page
    scene.open()
    expect(page.locator("#health")).to_have_text("Cluster is healthy")
    expect(page.locator("#demo")).to_have_count(0)
    page.route("**/settings.json", lambda route: route.fulfill(json={"demo": "true"}))
    for path in ("events", "cluster"):
        scene.open(path=path)
        expect(page.locator("#demo")).to_contain_text(re.compile("generated samples.*deleted when"))
    scene.take("demo")


def root(scene: Scene) -> None:
    """/ leads browsers to the console by a relative address, and stays a 404 for programs"""
    browser = [("Accept", "text/html,application/xhtml+xml,*/*;q=0.8")]
    for method, path, headers, expected in (
        ("GET", "/", browser, (302, "console/")),
        ("HEAD", "/", browser, (302, "console/")),
        ("GET", "/console", [], (308, "console/")),
        ("GET", "/", [("Accept", "*/*")], (404, None)),
        ("POST", "/", browser, (404, None)),
    ):
        response = ask(scene.server.port, method, path, headers=headers)
        equal((response.status, response.header("location")), expected, f"{method} {path}")


def use_every_page(page: Page, server: Server) -> None:
    tabs = page.locator("nav a")
    expect(tabs).to_have_count(10)
    for tab in tabs.all():
        tab.click()
        expect(page).to_have_title(re.compile(f"^{tab.inner_text()}"))
    tabs.get_by_text("Events").click()
    look_for(page, "script:Odd")
    expect(page.locator(ROWS)).to_have_count(1)
    go_live(page)
    server.append([event("through-proxy", script_name="Odd")])
    expect(page.locator(ROWS)).to_have_count(2)
    page.get_by_role("link", name="Export these").click()
    rows = [json.loads(line) for line in download(page, "ndjson").read_text().splitlines()[:-1]]
    equal([row["unique_id"] for row in rows], [ODD_ID, "through-proxy"], "the exported events")
    page.go_back()
    page.locator(ROWS).last.click()
    expect(page.locator("dl")).to_contain_text(ODD_ID)


def sub_path(scene: Scene) -> None:
    """under nginx's sub-path both logins and every page work, and no request leaves it"""
    require("nginx")
    server, port = scene.server, allocate(1)
    base = f"http://127.0.0.1:{port}/daybook"
    user = {"email": "ben@example.com", "password": "a-good-password", "records": ["employee"]}
    server.call("POST", "/api/v1/users/create", {**user, "roles": ["planox2/administrator"]})
    requests: list[str] = []
    with (
        tempfile.TemporaryDirectory() as directory,
        nginx(Path(directory), port, server.port, under_sub_path=True),
    ):
        with scene.console.page(permissions=["clipboard-read", "clipboard-write"]) as page:
            page.context.on("request", lambda request: requests.append(request.url))
            page.goto(f"{base}/")
            expect(page).to_have_url(f"{base}/console/")
            log_in(page, server.token)
            use_every_page(page, server)
            page.get_by_role("button", name="Copy as curl").click()
            expect(page.locator("#said")).to_have_text("Command copied")
            holds(
                f"'{base}/v1/events/" in page.evaluate("navigator.clipboard.readText()"), "the command's URL"
            )
            equal(page.evaluate("sessionStorage.token"), None, "the token of a console at the host's root")
        with scene.console.page() as page:
            page.context.on("request", lambda request: requests.append(request.url))
            page.goto(f"{base}/console")
            page.get_by_label("E-mail address").fill("ben@example.com")
            page.get_by_label("Password", exact=True).fill("a-good-password")
            page.get_by_role("button", name="Log in").click()
            expect(page.locator("#user")).to_have_text("ben@example.com")
    equal(
        [url for url in requests if not url.startswith((f"{base}/", "blob:"))],
        [],
        "requests outside the path",
    )


CHECKS: list[Callable[[Scene], None]] = [
    root,
    header,
    typing,
    going_back,
    new_tabs,
    saved_searches,
    phone,
    sub_path,
]

if __name__ == "__main__":
    sys.exit(run_scenes(__doc__, [(fill, CHECKS)]))
