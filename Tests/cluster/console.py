#!/usr/bin/env python3
"""The web console in Chromium: each page and state against three nodes, with a leader killed in between.

Tests/cluster/console.py [--pictures DIR]
"""

from __future__ import annotations

import argparse
import json
import os
import re
import subprocess
import sys
import tempfile
from pathlib import Path

from playwright.sync_api import Browser, expect, sync_playwright
from support import (
    console_access,
    console_exports,
    console_queries,
    console_sinks,
    console_space,
    console_states,
    harness,
)
from support.console_browser import Browsing, find_chromium
from support.console_states import accessible, go_live
from support.harness import BINARY, Cluster, Suite, until
from support.ports import allocate
from support.wire import ask, bearer, equal, event, holds, json_lines

PORT = allocate(20)
URL = f"http://127.0.0.1:{PORT}/console/"
EVENTS = f"{URL}#/events"
PAGES = {
    "scripts": "Import orders",
    "events": "No stop yet",
    "cluster": "Events are taken",
    "changes": "Who changed",
    "notifications": "There are none",
    "sinks": "There are none",
    "people": "Tokens",
    "export": "The file has times in UTC",
}
HOSTILE = "<img src=x onerror=document.title='bad'>"


class Console(Browsing):
    """A browser, and the cluster that it shows."""

    def __init__(self, browser: Browser, cluster: Cluster, pictures: Path | None) -> None:
        super().__init__(browser, pictures)
        self.url = URL
        self.cluster = cluster

    def append(self, *events: dict[str, object]) -> None:
        append(self.cluster, *events)


def append(cluster: Cluster, *events: dict[str, object]) -> None:
    headers = [*bearer(cluster.token), ("Content-Type", "application/x-ndjson")]
    answer = ask(PORT, "POST", "/v1/events", json_lines(list(events)), headers)
    holds(all(b'"code":200' in line for line in answer.body.splitlines()), answer.body[:300])


def fill(cluster: Cluster) -> None:
    events = []
    for number in range(240):
        name = ("Import orders", "Nightly export", "Sync prices")[number % 3]
        start = f"2026-11-{10 + number // 24:02}T{number % 24:02}:05:00Z"
        more = {"script_name": name, "host_name": f"fms-0{number % 2 + 1}", "start_time": start}
        more["updated_in"] = ("Orders", "Prices")[number % 2]
        stop = start.replace(":05:00", f":0{6 + number % 3}:10")
        notes = [f"Error {400 + number} at line 12" if number % 20 == 0 else f"{number} rows"]
        events.append(event(f"run-{number}", notes=notes, **more))
        if number % 30:
            events.append(event(f"run-{number}", notes=notes, stop_time=stop, **more))
    events.append(event("hostile", script_name=HOSTILE, notes=[HOSTILE]))
    for start in range(0, len(events), 200):
        append(cluster, *events[start : start + 200])


def let_in(suite: Suite, console: Console) -> None:
    token = os.path.join(console.cluster.directory, "admin-token")
    with tempfile.NamedTemporaryFile("w") as password:
        password.write("a-good-password\n")
        password.flush()
        words = ["--record", "employee", "--role", "planox2/administrator", "--password-file", password.name]
        to = ["--to", f"http://127.0.0.1:{PORT}", "--token-file", token]
        subprocess.run(
            [BINARY, "user", "create", "ana@example.com", *words, *to],
            check=True,
            capture_output=True,
            timeout=60,
        )
    with (
        suite.check("people log in with address and password, and stay where they were when a session ends"),
        console.page() as page,
    ):
        page.goto(EVENTS)
        console.take(page, "login")
        page.get_by_label("E-mail address").fill("ana@example.com")
        page.get_by_label("Password").fill("a-bad-password")
        page.get_by_role("button", name="Log in").click()
        expect(page.get_by_role("alert")).not_to_be_empty()
        page.get_by_label("Password").fill("a-good-password")
        page.get_by_role("button", name="Log in").click()
        expect(page.get_by_role("link", name="No stop yet")).to_be_visible()
        held = page.evaluate("sessionStorage.token")
        answer = ask(
            PORT,
            "POST",
            "/api/v1/sessions/delete",
            json.dumps({"token": held}).encode(),
            [*bearer(held), ("Content-Type", "application/json")],
        )
        equal(answer.status, 200, "the end of the session")
        # Not by typing: a request that is still under way may have opened the dialog already.
        page.goto(f"{URL}#/events?query=Nightly")
        expect(page.get_by_role("heading", name="Your session is over")).to_be_visible()
        page.get_by_role("button", name="Use a token").click()
        page.get_by_label("Token").fill(console.cluster.admin_token)
        page.get_by_role("button", name="Log in").click()
        expect(page.locator("tbody mark").first).to_have_text("Nightly")
    with suite.check("half an e-mail address does not block a login by token"), console.page() as page:
        page.goto(EVENTS)
        page.get_by_label("E-mail address").fill("ana")
        page.get_by_role("button", name="Use a token").click()
        page.get_by_label("Token").fill(console.cluster.admin_token)
        page.get_by_role("button", name="Log in").click()
        expect(page.get_by_role("link", name="No stop yet")).to_be_visible()


def search(suite: Suite, console: Console) -> None:
    with (
        suite.check("events are found, narrowed by a click, and followed"),
        console.page(console.cluster.token) as page,
    ):
        page.goto(EVENTS)
        expect(page.locator("#total")).to_have_text(" of 241")
        expect(page.get_by_role("heading", name="Updated in")).to_be_visible()
        expect(page.get_by_role("heading", name="Application")).to_have_count(0)
        console.take(page, "events")
        page.locator(".facet", has_text="Nightly export").get_by_role("button", name="All but").click()
        expect(page.locator(".chip.not")).to_contain_text("not script: Nightly export")
        expect(page.locator("#total")).to_have_text(" of 161")
        page.locator(".chip button").click()
        expect(page.locator("#total")).to_have_text(" of 241")
        page.locator(".bars button").nth(3).click()
        expect(page.get_by_label("Time", exact=True)).to_have_class("chosen")
        page.get_by_label("Time", exact=True).select_option("November 2026")
        expect(page.locator("#total")).to_have_text(" of 241")
        page.goto(f"{URL}#/events?query=no-such-thing")
        expect(page.get_by_text("Nothing matches.")).to_be_visible()
        page.goto(EVENTS)
        expect(page.locator("#total")).to_have_text(" of 241")
        go_live(page)
        append(console.cluster, event("newest", script_name="Came just now"))
        expect(page.locator("tbody tr").first).to_contain_text("Came just now")
    with suite.check("an export holds what the search shows"), console.page(console.cluster.token) as page:
        page.goto(EVENTS)
        page.get_by_role("button", name="+ Filter").click()
        page.get_by_label("Events by", exact=True).select_option("Started")
        page.get_by_label("From").fill("2026-11-12T00:00")
        page.get_by_label("Before").fill("2026-11-14T00:00")
        page.get_by_role("button", name="Add").click()
        expect(page.locator("tbody tr")).to_have_count(48)
        page.get_by_role("link", name="Export these").click()
        expect(page.get_by_label("Rows")).to_have_value("newest")
        console.take(page, "export-of-search")
        with page.expect_download() as download:
            page.get_by_role("button", name="Export").click()
        lines = download.value.path().read_text().splitlines()
        holds("48 rows" in lines[-1], lines[-1])
    with suite.check("an open page notices another release"), console.page(console.cluster.token) as page:
        page.clock.install()
        page.goto(EVENTS)
        expect(page.locator("tbody tr").first).to_be_visible()
        button = page.get_by_role("button", name="Daybook was updated: reload")
        page.clock.fast_forward(61_000)
        expect(button).to_have_count(0)
        page.route(URL, lambda route: route.fulfill(body='<script src="other/main.js"></script>'))
        page.clock.fast_forward(61_000)
        expect(button).to_be_visible()


def follow(suite: Suite, console: Console) -> None:
    with (
        suite.check("the live tail holds still while somebody reads"),
        console.page(console.cluster.token) as page,
    ):
        page.goto(EVENTS)
        expect(page.locator("tbody tr[tabindex]")).to_have_count(50)
        go_live(page)
        page.locator("tbody tr").nth(3).hover()
        append(
            console.cluster, *(event(f"many-{number}", script_name="One of many") for number in range(100))
        )
        held = page.get_by_role("button", name="Paused while you read: show 100 new events")
        expect(held).to_be_visible()
        expect(page.locator("tbody")).not_to_contain_text("One of many")
        held.click()
        expect(page.locator("tbody tr").first).to_contain_text("One of many")
        append(
            console.cluster, *(event(f"more-{number}", script_name="One of more") for number in range(100))
        )
        expect(page.locator("tbody tr").first).to_contain_text("One of more")
        expect(page.locator("tbody tr")).to_have_count(30)
        page.get_by_role("button", name="Show more").click()
        expect(page.locator("tbody tr")).to_have_count(80)


def look(suite: Suite, console: Console) -> None:
    """One event."""
    with suite.check("text of events stays text"), console.page(console.cluster.token) as page:
        page.goto(f"{URL}#/event/hostile")
        expect(page.get_by_role("heading", level=1)).to_contain_text(HOSTILE)
        page.goto(EVENTS)
        expect(page.locator("tbody")).to_contain_text(HOSTILE)
        holds("bad" not in page.title(), page.title())
    with (
        suite.check("one event has its sentence, its last runs, its revisions and its neighbours"),
        console.page(console.cluster.token) as page,
    ):
        page.goto(f"{URL}#/event/run-100")
        expect(page.get_by_role("heading", level=1)).to_contain_text("on fms-01 failed after")
        expect(page.locator("#lead")).to_contain_text("finished runs took")
        expect(page.locator(".runs li")).to_have_count(17)
        expect(page.locator(".around [aria-current]")).to_have_count(1)
        expect(page.locator(".revisions thead th")).to_have_count(3)
        console.take(page, "event")
        page.get_by_role("button", name="Check its proof").click()
        expect(page.locator("#proof")).to_contain_text("Its leaf hash is in the signed log of")
        with page.expect_download() as saved:
            page.get_by_role("button", name="Save the proof").click()
        holds(saved.value.path().read_text().startswith("c2sp.org/tlog-proof@v1"), "the saved proof")


def govern(suite: Suite, console: Console) -> None:
    """Changes from the page of people."""
    with console.page(console.cluster.admin_token) as page:
        row = page.get_by_role("row").filter(has_text="ben@example.com")
        with suite.check("a user is added, changed and deleted, and a sentence says what will happen"):
            page.goto(f"{URL}#/people")
            page.get_by_role("button", name="Add a user").click()
            page.get_by_label("E-mail address").fill("ben@example.com")
            page.get_by_label("First name").fill("Ben")
            page.get_by_label("First password").fill("a-good-password")
            expect(page.get_by_role("dialog")).to_contain_text("Ben cannot log in without a record.")
            page.get_by_label("employee", exact=True).check()
            page.get_by_label("planox2/administrator", exact=True).check()
            sentence = page.get_by_role("dialog").get_by_role("status")
            expect(sentence).to_contain_text("the role employee in every application that has one: now plano")
            expect(sentence).to_contain_text("Ben also has planox2/administrator.")
            console.take(page, "add-user")
            page.get_by_role("button", name="Add", exact=True).click()
            expect(row).to_contain_text("planox2/administrator")
            row.get_by_role("button", name="Change").click()
            page.get_by_label("planox2/administrator", exact=True).uncheck()
            page.get_by_role("dialog").get_by_role("button", name="Change").click()
            expect(row).not_to_contain_text("planox2/administrator")
            row.get_by_role("button", name="Delete").click()
            expect(page.get_by_role("dialog")).to_contain_text("All open sessions end at once.")
            page.get_by_role("dialog").get_by_role("button", name="Delete").click()
            expect(row).to_have_count(0)
        with suite.check("a refused change is said in the form, with what was typed"):
            page.get_by_role("button", name="Add a user").click()
            page.get_by_label("E-mail address").fill("ana@example.com")
            page.get_by_role("button", name="Add", exact=True).click()
            expect(page.get_by_role("alert")).not_to_be_empty()
            expect(page.get_by_label("E-mail address")).to_have_value("ana@example.com")
            page.get_by_role("button", name="Cancel").click()
        with suite.check("a token is shown once, works, and works no more when it is revoked"):
            page.get_by_role("button", name="Make a token").click()
            page.get_by_label("Name, to know it by").fill("backup script")
            page.get_by_role("button", name="Make", exact=True).click()
            token = page.locator("#secret").inner_text()
            equal(ask(PORT, "GET", "/v1/self", headers=bearer(token)).status, 200, "the token's status")
            page.get_by_role("button", name="I have it").click()
            made = page.get_by_role("row").filter(has_text="backup script")
            made.get_by_role("button", name="Revoke").click()
            page.get_by_role("dialog").get_by_role("button", name="Revoke").click()
            expect(made).to_have_count(0)
            equal(ask(PORT, "GET", "/v1/self", headers=bearer(token)).status, 401, "the token's status")
        with suite.check("a role is added with permissions, and changed"):
            page.get_by_role("button", name="Add a role").click()
            page.get_by_label("Short name").fill("reader")
            page.get_by_label("events/replay", exact=True).check()
            page.get_by_role("button", name="Add", exact=True).click()
            role = page.get_by_role("row").filter(has_text="reader")
            expect(role).to_contain_text("events/replay")
            role.get_by_role("button", name="Change").click()
            page.get_by_label("events/export", exact=True).check()
            page.get_by_role("dialog").get_by_role("button", name="Change").click()
            expect(role).to_contain_text("events/export")
            console.take(page, "people")


def walk(suite: Suite, console: Console) -> None:
    with (
        suite.check(
            "each page opens, by keyboard too, and an accessibility check has nothing serious to say"
        ),
        console.page(console.cluster.admin_token, bypass_csp=True) as page,
    ):
        for name, text in PAGES.items():
            page.goto("about:blank")
            page.goto(f"{URL}#/{name}")
            expect(page.locator("body")).to_contain_text(text)
            console.take(page, f"page-{name}")
            accessible(page, name)
        page.goto(EVENTS)
        expect(page.locator("tbody tr[tabindex]").first).to_be_visible()
        page.keyboard.press("j")
        page.keyboard.press("Enter")
        expect(page).to_have_url(re.compile("#/event/"))
    with suite.check("a telephone and a dark screen show the same"):
        telephone = {"viewport": {"width": 390, "height": 800}, "color_scheme": "dark"}
        with console.page(console.cluster.admin_token, **telephone) as page:
            page.goto(EVENTS)
            expect(page.locator("tbody tr").first).to_be_visible()
            for name, text in PAGES.items():
                page.goto(f"{URL}#/{name}")
                expect(page.locator("body")).to_contain_text(text)
                console.take(page, f"telephone-{name}")
                width = page.evaluate("document.documentElement.scrollWidth")
                holds(width <= 390, f"{name} is {width} wide")


def fail(suite: Suite, console: Console) -> None:
    """First one node down, then two of three."""
    cluster = console.cluster
    first = cluster.leader()
    with suite.check("a node that is down is named"), console.page(cluster.admin_token) as page:
        page.goto(f"{URL}#/cluster")
        cluster.kill(first)
        expect(page.get_by_role("heading", level=1)).to_contain_text(f"Node {first} does not answer")
        console.take(page, "cluster-silent")
        until(lambda: cluster.leader() != first, 60, "another node leads")
    second = cluster.leader()
    with console.page(cluster.token) as page:
        with suite.check("without a majority the page says so, and shows what one node has"):
            page.goto(EVENTS)
            expect(page.locator("tbody tr[tabindex]").first).to_be_visible()
            cluster.kill(second)
            expect(page.locator("#outage")).to_contain_text("takes no events now")
            console.take(page, "no-majority-while-open")
            page.get_by_role("link", name="No stop yet").click()
            heading = page.get_by_role("heading", name="The cluster takes no events now")
            expect(heading).to_be_visible()
            console.take(page, "no-majority")
            page.get_by_role("button", name="Show what one node has").click()
            expect(page.locator("#outage")).to_contain_text("may be missing")
            expect(page.locator("tbody")).to_contain_text("no stop")
            expect(page.locator("tbody")).not_to_contain_text("3 min")
            page.get_by_role("link", name="Events", exact=True).click()
            expect(page.locator("tbody tr[tabindex]").first).to_be_visible()
            console.take(page, "one-node")
            page.goto(f"{URL}#/event/run-100")
            expect(page.locator(".runs li")).to_have_count(17)
            expect(page.locator("#outage")).to_contain_text("may be missing")
            console.take(page, "one-node-event")
        with suite.check("a page that is opened only now shows what one node has, too"):
            look_at_one_node(console)
        with suite.check("pages are whole again by themselves when the cluster answers"):
            cluster.restart(first)
            cluster.restart(second)
            expect(page.locator("#outage")).to_be_hidden()
            expect(page.get_by_role("heading", level=1)).to_contain_text("on fms-01 failed after")
            page.goto(EVENTS)
            expect(page.locator("#total")).to_contain_text(" of ")


def look_at_one_node(console: Console) -> None:
    """On a telephone, in the dark."""
    telephone = {"viewport": {"width": 390, "height": 800}, "color_scheme": "dark"}
    with console.page(console.cluster.token, **telephone) as page:
        page.goto(URL)
        button = page.get_by_role("button", name="Show what one node has")
        expect(button).to_be_visible()
        console.take(page, "no-majority-telephone")
        button.click()
        expect(page.locator("tbody tr[tabindex]").first).to_be_visible()
        console.take(page, "one-node-telephone")
        width = page.evaluate("document.documentElement.scrollWidth")
        holds(width <= 390, f"the page is {width} wide")


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--pictures", type=Path, help="where pictures of the pages go")
    options = parser.parse_args()
    suite = Suite()
    expect.set_options(timeout=60_000)
    program = find_chromium()
    if program is None:
        suite.skip("the console in a browser", "chromium is not installed")
        return int(suite.finish())
    os.environ["DAYBOOK_CHECKPOINT_EVERY_S"] = "1"
    with Cluster(PORT, suite=suite) as cluster, sync_playwright() as playwright:
        browser = playwright.chromium.launch(executable_path=program, args=["--no-sandbox"])
        console = Console(browser, cluster, options.pictures)
        console_states.empty(suite, console)
        fill(cluster)
        for part in (
            let_in,
            search,
            look,
            console_states.walk,
            follow,
            govern,
            walk,
            console_sinks.walk,
            fail,
        ):
            part(suite, console)
        console_space.walk(suite, console)
        console_access.walk(suite, console)
        console_exports.walk(suite, console)
        console_queries.walk(suite, console)
        with suite.check("the page names all its modules, so that they load side by side"):
            files = Path(harness.ROOT, "Sources", "Front", "CConsole", "files")
            named = set(re.findall(r'"BUILD/([\w-]+\.js)"', (files / "index.html").read_text()))
            equal(named, {path.name for path in files.glob("*.js")}, "the modules")
        with suite.check("no page had an error"):
            equal(console.errors, [], "errors")
        browser.close()
    return int(suite.finish())


if __name__ == "__main__":
    sys.exit(main())
