"""States of the console. Answers that a sound cluster does not give are put in on the way."""

import re
from datetime import UTC, datetime, timedelta
from pathlib import Path

import pytest
from playwright.sync_api import expect
from support.console_accessibility import accessible
from support.console_browser import ROWS, STREAM, Console, go_live, look_for
from support.harness import ROOT, until
from support.wire import event

pytestmark = pytest.mark.cluster(environment={"DAYBOOK_CHECKPOINT_EVERY_S": "1"})

SEARCH = "**/audit_events_fmp/index"


@pytest.fixture(scope="class")
def tab(console, sample_runs):
    with console.page(console.cluster.token, permissions=["clipboard-read"]) as page:
        # So that interception is not turned on and off under requests that are on their way.
        page.context.route("**/never", lambda route: route.abort())
        yield page


@pytest.fixture
def page(tab):
    """The class's tab, without the routes of earlier tests."""
    yield tab
    tab.unroute_all(behavior="ignoreErrors")


class TestSearching:
    def test_old_rows_stay_while_a_search_runs_and_esc_stops_it(self, page, console):
        page.goto(f"{console.url}#/events?query=line")
        expect(page.locator(ROWS)).to_have_count(12)
        held = []
        page.route(SEARCH, lambda route: held.append(route))
        look_for(page, "Error 420")
        expect(page.locator("tbody.old tr")).to_have_count(12)
        expect(page.locator("#progress")).to_be_visible()
        with page.expect_event("requestfailed", lambda request: request.url.endswith("/index")):
            page.keyboard.press("Escape")
        expect(page.get_by_role("alert")).to_contain_text("Stopped")
        console.take(page, "stopped")
        for route in held:
            route.abort()
        page.unroute(SEARCH)
        page.get_by_role("button", name="Try again").click()
        expect(page.locator(ROWS)).to_have_count(1)

    def test_a_search_that_finds_nothing_offers_wider_ones(self, page, console):
        page.goto(f"{console.url}#/events?query=line&f=host_name:fms-09&f=since:2026-10-31T23:00:00Z")
        expect(page.get_by_role("link", name="In the last 30 days")).to_be_visible()
        console.take(page, "nothing")
        page.get_by_role("link", name="Without “host: fms-09”").click()
        expect(page.locator(ROWS)).to_have_count(12)

    def test_a_search_that_was_cut_short_says_so_and_goes_on(self, page, console):
        cursors = []

        def answer(route):
            asked = route.request.post_data_json
            if "revisions" not in asked:
                cursors.append(asked.pop("page.after", None))
            if len(cursors) > 5:
                route.continue_(post_data=asked)
                return
            searched = {"events": len(cursors), "of": 10}
            data = {"results": [], "complete": False, "next": str(len(cursors)), "searched": searched}
            route.fulfill(json={"data": data})

        page.route(SEARCH, answer)
        page.goto(f"{console.url}#/events?query=line")
        expect(page.locator(".bar")).to_contain_text("0 events so far, searched 50% of all events")
        expect(page.get_by_text("Nothing matches")).to_have_count(0)
        console.take(page, "partial")
        page.get_by_role("button", name="Search further").click()
        expect(page.locator(".bar")).to_contain_text("12 events, last recorded first")
        assert cursors == [None, *"12345"]

    def test_a_missing_permission_is_named_with_who_gives_it(self, page, console):
        page.goto(f"{console.url}#/notifications")
        expect(page.locator("main")).to_contain_text(re.compile("may not see.*notifications/index.*An administrator"))
        expect(page.get_by_role("link", name="Notifications")).to_have_count(0)
        console.take(page, "forbidden")

    def test_after_too_many_requests_the_page_waits_once(self, page, console):
        refusals = [429] * 3

        def answer(route):
            if refusals:
                route.fulfill(status=refusals.pop(), headers={"Retry-After": "1"}, json={})
            else:
                route.continue_()

        page.route(SEARCH, answer)
        page.goto(f"{console.url}#/events?query=line")
        expect(page.get_by_role("heading", name="Too many requests")).to_be_visible()
        assert len(refusals) == 1, "refusals that are left"
        page.get_by_role("button", name="Try again").click()
        expect(page.locator(ROWS)).to_have_count(12)

    def test_other_errors_have_their_reason_and_a_request_id_to_copy(self, page, console):
        page.goto(f"{console.url}#/events?f=longer_than:soon")
        expect(page.locator("main")).to_contain_text(re.compile("That did not work.*Filters: longer_than"))
        # As without HTTPS.
        page.evaluate("() => { window.board = navigator.clipboard; delete Navigator.prototype.clipboard }")
        page.get_by_role("button", name="Copy the request ID").click()
        assert page.evaluate("board.readText()") == page.locator("main code").inner_text(), "what was copied"
        console.take(page, "error")
        page.goto(f"{console.url}#/event/no-such-event")
        expect(page.locator("#failure")).to_have_text("There is no such eventNo event has this ID.Try again")


class TestBrowsing:
    def test_a_live_tail_that_broke_off_says_so_and_goes_on_without_gap_or_double(self, page, console):
        def post(number):
            console.append(event(f"tail-{number}", script_name=f"Tail {number}"))

        def end_early(route):
            url = route.request.url.replace("follow=true&keep_alive=true", "follow=false")
            route.fulfill(response=route.fetch(url=url))

        post(0)
        page.goto(f"{console.url}#/events?query=Tail")
        expect(page.locator(ROWS)).to_have_count(1)
        post(1)
        page.route(STREAM, lambda route: route.abort())
        page.route(STREAM, end_early, times=1)
        go_live(page)
        expect(page.locator(ROWS)).to_have_count(2)
        expect(page.get_by_text("Not connected, next try in")).to_be_visible()
        console.take(page, "not-connected")
        post(2)
        page.unroute(STREAM)
        expect(page.get_by_text("Not connected")).to_be_hidden()
        post(3)
        expect(page.locator("tbody .script")).to_have_text([f"Tail {number}" for number in (3, 2, 1, 0)])
        # A double would replace its row, but be counted.
        expect(page.locator(".bar")).to_contain_text("3 new events")

    def test_bars_zoom_by_dragging_and_by_keys(self, page, console):
        page.goto(f"{console.url}#/events?f=script_name:Sync prices")
        expect(page.locator("#total")).to_have_text(" of 80")
        bars = page.locator(".bars button")
        bars.nth(2).hover()
        page.mouse.down()
        box = bars.nth(4).bounding_box()
        page.mouse.move(box["x"] + box["width"] / 2, box["y"] + 120)
        expect(page.locator(".bars .in")).to_have_count(3)
        page.mouse.up()
        expect(page.locator("option:checked")).to_have_text("12 Nov 2026 to 14 Nov 2026")
        expect(page.locator(ROWS)).to_have_count(24)
        bars.first.focus()
        page.keyboard.press("ArrowRight")
        expect(bars.nth(1)).to_be_focused()
        page.keyboard.press("ArrowLeft")
        page.keyboard.press("Enter")
        expect(page.locator(ROWS)).to_have_count(1)

    def test_neighbours_of_a_hit_are_shown_in_place_and_esc_restores_the_filters(self, page, console):
        page.goto(f"{console.url}#/events?query=Error 500")
        page.locator(ROWS, has_text="Error 500").get_by_text("Nearby").click()
        expect(page.locator(ROWS)).to_have_count(21)
        expect(page.locator("tr[aria-current]")).to_contain_text("Error 500")
        console.take(page, "neighbours")
        page.keyboard.press("Escape")
        expect(page.locator(ROWS)).to_have_count(1)

    def test_a_time_that_was_probably_read_in_the_wrong_zone_is_pointed_out(self, page, console):
        start = datetime.now(UTC) - timedelta(hours=7)
        console.append(event("no-zone", start_time=f"{start:%Y-%m-%d %H:%M:%S}"))
        page.goto(f"{console.url}#/event/no-zone")
        expect(page.locator("#lead")).to_contain_text("probably 7 h too early")

    def test_the_export_of_a_search_gets_no_period_that_the_search_did_not_have(self, page, console):
        page.goto(f"{console.url}#/export?query=line")
        expect(page.get_by_label("Time", exact=True)).to_have_value("")
        with page.expect_download() as download:
            page.get_by_role("button", name="Export").click()
        assert sum("at line 12" in row for row in download.value.path().read_text().splitlines()) == 12


class TestClusterPage:
    def test_any_finding_of_the_gateway_is_shown_as_text(self, page, console):
        headers = {"Authorization": f"Bearer {console.cluster.token}"}
        cluster = page.request.get(console.url.replace("console/", "v1/cluster"), headers=headers).json()
        finding = {
            "finding": "new-kind",
            "problem": "It is <b>new</b>.",
            "meaning": "See `this`.",
            "host": "fms-1",
        }
        cluster["findings"] = [finding | {"command": "daybook x", "severity": "critical", "runbook": "new"}]
        cluster["warnings"] = ["A limit is near."]
        page.route("**/v1/cluster", lambda route: route.fulfill(json=cluster))
        page.goto(f"{console.url}#/cluster")
        shown = "It is <b>new</b>. See this. On fms-1, run daybook x."
        expect(page.locator("#status .tasks li")).to_have_text([shown, "A limit is near."])
        expect(page.locator("#health")).to_have_text("2 warnings: It is <b>new</b>.")
        expect(page.locator("main")).not_to_contain_text(cluster["cluster_id"])
        console.take(page, "cluster-finding")
        page.get_by_role("link", name="Skip to the content").press("Enter")
        expect(page.locator("main")).to_be_focused()
        expect(page).to_have_url(f"{console.url}#/cluster")

    def test_durations_are_written_as_the_server_writes_them(self, page, console):
        rows = [line.split(" ", 1) for line in Path(ROOT, "Tests", "durations.txt").read_text().splitlines()]
        page.goto(f"{console.url}#/cluster")
        script = "async (all) => all.map((await import(document.querySelector('link[href$=\"/time.js\"]').href)).duration)"
        assert page.evaluate(script, [int(row[0]) / 1e6 for row in rows]) == [row[1] for row in rows]

    def test_cut_links_are_named(self, page, console):
        cluster = console.cluster.status()
        cluster["nodes"][0].update(hears=[2], does_not_hear=[3])
        cluster["nodes"][1].update(hears=[], does_not_hear=[])
        page.route("**/v1/cluster", lambda route: route.fulfill(json=cluster))
        page.goto("about:blank")
        page.goto(f"{console.url}#/cluster")
        links = ["Receives from node 2. Receives nothing from node 3.", "Unknown for nodes 1 and 3."]
        expect(page.locator("#connections tbody tr")).to_contain_text(links)


def test_a_lost_signing_key_is_shown_on_the_cluster_page(start_cluster, browser, pytestconfig):
    server = start_cluster(serve=True, environment={"DAYBOOK_CHECKPOINT_EVERY_S": "1"})
    server.append([event("signed", application="planox2")])
    until(lambda: server.view()[1].get("signed_events"), 60, "there is a checkpoint")
    server.stop()
    for key in server.data().rglob("*tlog-key"):
        key.unlink()
    server.start_all()
    with (
        Console(browser, server, pytestconfig.getoption("pictures")) as pages,
        pages.page(server.admin_token) as page,
    ):
        page.goto(f"{pages.url}#/cluster")
        expect(page.locator("[data-finding=log-key-missing]")).to_contain_text("has no usable tlog-key")
        expect(page.locator("#health")).to_have_text("The server has no usable tlog-key.")
        pages.take(page, "cluster-key")


@pytest.mark.usefixtures("sample_runs")
def test_an_event_dialogs_and_the_dark_are_accessible(console):
    with console.page(bypass_csp=True) as page:
        page.goto(console.url + "#/event/run-100")
        page.get_by_role("button", name="Use a token").click()
        accessible(page, "the login", "dialog")
        page.get_by_label("Token").fill(console.cluster.admin_token)
        page.keyboard.press("Enter")
        expect(page.locator(".runs, .around")).to_have_count(2)
        accessible(page, "an event")
        page.emulate_media(color_scheme="dark")
        accessible(page, "an event in the dark")
        page.goto(f"{console.url}#/events?query=line")
        expect(page.locator(ROWS)).to_have_count(12)
        accessible(page, "events in the dark")
        console.take(page, "dark")
        page.get_by_role("button", name="+ Filter").click()
        accessible(page, "the filter", "dialog")
        page.keyboard.press("Escape")
        page.goto(f"{console.url}#/people")
        page.get_by_role("button", name="Add a user").click()
        accessible(page, "a new user", "dialog")
