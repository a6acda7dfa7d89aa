"""Links that users have kept open the same page and the same events, and the frame around every page."""

import re
from datetime import UTC, datetime, timedelta

import pytest
from playwright.sync_api import expect
from support.console_browser import ROWS
from support.wire import event

ODD_ID = "a/b?c#d %2F"
ALL = ["ok", "failed", "open", ODD_ID]

# The links that the console of release 0.3.0 made or read, with the events that they show.
SEARCHES = {
    "events": ALL,
    "events?query=outcome%3Afailed": ["failed"],
    "events?query=host%3Afm1+order": ["ok"],
    "events?query=started%3A%3C-1h&f=running": ["open"],
    "events?q=order+48213": ["ok"],
    "events?f=text%3Aorder+48213": ["ok"],
    "events?f=outcome%3Afailed": ["failed"],
    "events?f=not_outcome%3Afailed&f=finished": ["ok", ODD_ID],
    "events?f=host_name%3Afm1&f=host_name%3Afm2": ["ok", "failed"],
    "events?f=not_script_name%3AImport": ["open", ODD_ID],
    "events?f=application%3Aplanox2&f=file_name%3ASales&f=script_name%3AImport": ["ok", "failed"],
    "events?f=unique_id%3Aopen": ["open"],
    "events?f=updated_in%3AOrders": ["failed"],
    "events?f=longer_than%3A600": ["failed"],
    "events?f=shorter_than%3A30": ["ok"],
    "events?f=since%3A2025-03-02T00%3A00%3A00Z&f=until%3A2025-03-03T00%3A00%3A00Z": ["failed"],
    "events?f=recorded_since%3A2025-06-01T00%3A00%3A00Z": ALL,
    "events?f=recorded_until%3A2025-06-01T00%3A00%3A00Z": [],
}
# Its other links, and `sign-in` and `settings` of later releases, with their tab and a text of the page.
PAGES = {
    "": ("Scripts", "Import"),
    "no-such-page": ("Scripts", "Import"),
    "constructor": ("Scripts", "Import"),
    "scripts?search=Backup&application=planox2": ("Scripts", "Backup"),
    "scripts?problem=failing": ("Scripts", "SMTP refused"),
    "script?application=planox2&file=Sales&script=Import": ("Scripts", "SMTP refused"),
    "connect": ("Scripts", "FileMaker"),
    "event/failed": ("Events", "SMTP refused"),
    "event/a%2Fb%3Fc%23d%20%252F": ("Events", ODD_ID),
    "export?query=host%3Afm2": ("Events", "host:fm2"),
    "monitors": ("Alerts", "nightly"),
    "settings": ("Settings", "Retention"),
    "cluster": ("Cluster", "Add or replace a host"),
    "changes?all": ("Settings", "Created a monitor"),
    "notifications": ("Settings", "nothing to report"),
    "sinks": ("Cluster", "There is no sink"),
    "people": ("Settings", "founding administrator"),
    "sign-in": ("Settings", "provider"),
    "retention": ("Settings", "All events are kept"),
    "retention?erase=ok": ("Settings", "1 event would be erased"),
    "retention?query=SMTP": ("Settings", "1 event would be erased"),
    "retention?hold=ok": ("Settings", "until you release the hold"),
}


def run(unique_id, day, seconds, script, host, **more):
    start = datetime(2025, 3, day, 2, tzinfo=UTC)
    if seconds:
        more["stop_time"] = (start + timedelta(seconds=seconds)).isoformat()
    place = {"application": "planox2", "file_name": "Sales", "script_name": script, "host_name": host}
    return event(unique_id, start_time=start.isoformat(), **place, **more)


def failure(unique_id, script):
    times = {name: datetime.now(UTC).isoformat() for name in ("start_time", "stop_time")}
    return event(unique_id, script_name=script, notes=[{"outcome": "failed"}], **times)


class TestReleasedLinks:
    @pytest.fixture(scope="class")
    @staticmethod
    def page(visit, server):
        note = {"outcome": "failed", "message": "SMTP refused"}
        server.append(
            [
                run("ok", 1, 20, "Import", "fm1", notes=["order 48213"]),
                run("failed", 2, 900, "Import", "fm2", notes=[note], updated_in="Orders"),
                run("open", 3, 0, "Backup", "fm3"),
                run(ODD_ID, 4, 60, "Backup", "fm3"),
            ]
        )
        visit.add_user("ana@example.com")
        server.call("POST", "/v1/monitors", {"name": "nightly", "query": "script:Nightly"})
        with visit.page(server.admin_token, "#/settings") as opened:
            yield opened

    @staticmethod
    def follow(visit, page, link):
        page.goto("about:blank")
        page.goto(visit.address(f"#/{link}"))

    def test_a_search_shows_the_same_events(self, visit, server, page):
        sequence = server.call("GET", "/v1/events/failed")["sequence"]
        for link, ids in {**SEARCHES, f"events?query=SMTP&around={sequence}": ALL}.items():
            self.follow(visit, page, link)
            expect(page.locator(ROWS if ids else "main .empty").first).to_be_visible()
            shown = page.locator(ROWS).evaluate_all("rows => rows.map(row => row.dataset.id)")
            assert sorted(shown) == sorted(ids), link

    def test_a_page_opens_under_its_tab(self, visit, page):
        for link, (tab, text) in PAGES.items():
            self.follow(visit, page, link)
            expect(page.locator("#nav [aria-current]"), link).to_have_text(tab)
            expect(page.locator("body"), link).to_contain_text(text)


def test_a_user_who_may_only_export_gets_there_by_the_events_tab(visit, server):
    token = {"name": "auditor", "application": "planox2", "permissions": ["events/export"]}
    secret = server.call("POST", "/api/v1/tokens/create", token)["data"]["token"]
    with visit.page(secret, "#/settings") as page:
        expect(page.locator("#nav a")).to_have_text(["Events", "Cluster", "Settings"])
        expect(page.locator("main")).to_contain_text("does not include any settings")
        page.get_by_role("link", name="Events").click()
        expect(page).to_have_url(visit.address("#/export"))
        expect(page.locator("#nav [aria-current]")).to_have_text("Events")


def test_the_title_and_icon_count_the_problems_on_every_page(browsing, server):
    server.append([failure("one", "Import"), failure("two", "Backup")])
    with browsing.page(server.admin_token) as page:
        page.goto(f"{server.url}/console/#/settings")
        expect(page).to_have_title("(2) Settings – Daybook")
        expect(page.locator("#icon")).to_have_attribute("href", re.compile("%3E2%3C"))
        page.goto(f"{server.url}/console/#/scripts?search=Import")
        expect(page).to_have_title("(2) Scripts – Daybook")
        page.get_by_role("button", name="Dismiss").click()
        expect(page).to_have_title("(1) Scripts – Daybook")


def test_a_tab_that_is_hidden_for_twelve_hours_stops_counting_until_it_is_shown(browsing, server):
    set_hidden = """(value) => {
        Object.defineProperty(document, "hidden", { value, configurable: true });
        document.dispatchEvent(new Event("visibilitychange"));
    }"""
    counted = re.compile(r"^\(\d+\) Settings")
    server.append([failure("unseen", "Import")])
    with browsing.page(server.admin_token) as page:
        page.clock.install()
        page.goto(f"{server.url}/console/#/settings")
        expect(page).to_have_title(counted)
        page.evaluate(set_hidden, True)
        page.clock.fast_forward("12:01:00")
        expect(page).to_have_title("Settings – Daybook")
        requests = []
        page.on("request", lambda request: requests.append(request.url))
        page.clock.fast_forward("01:00:00")
        assert requests == []
        page.evaluate(set_hidden, False)
        expect(page).to_have_title(counted)


def test_a_page_says_that_selected_text_pauses_its_updates(browsing, server):
    server.append([failure("first", "Import")])
    with browsing.page(server.admin_token) as page:
        page.clock.install()
        page.goto(f"{server.url}/console/#/scripts")
        page.get_by_role("heading", name="Scripts", exact=True).select_text()
        server.append([failure("later", "Came meanwhile")])
        page.clock.fast_forward(31_000)
        notice = page.get_by_text("not updated while text is selected")
        expect(notice).to_be_visible()
        page.evaluate("getSelection().removeAllRanges()")
        expect(page.locator("main")).to_contain_text("Came meanwhile")
        expect(notice).to_be_hidden()
