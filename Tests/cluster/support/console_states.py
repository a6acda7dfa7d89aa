"""States of the console, for console.py. Answers that a sound cluster does not give are put in on the way."""

from __future__ import annotations

import re
from datetime import UTC, datetime, timedelta
from typing import TYPE_CHECKING

from axe_playwright_python.sync_playwright import Axe
from playwright.sync_api import Page, Route, expect

from support.console_browser import ROWS
from support.harness import Suite
from support.wire import equal, event

if TYPE_CHECKING:
    from console import Console

SEARCH = "**/audit_events_fmp/index"
STREAM = re.compile("follow=true")


def accessible(page: Page, name: str, within: str = "html") -> None:
    found = Axe().run(page, context=within).response["violations"]
    serious = [row for row in found if row["impact"] in ("serious", "critical")]
    equal([(row["id"], row["nodes"][0]["html"][:200]) for row in serious], [], f"faults of {name}")


def go_live(page: Page) -> None:
    """Returns when the stream is asked for: its first sequence is settled then."""
    with page.expect_request(STREAM):
        page.get_by_role("button", name="Live").click()


def look_for(page: Page, text: str) -> None:
    page.get_by_label("Search events").fill(text)
    page.keyboard.press("Enter")


def empty(suite: Suite, console: Console) -> None:
    with suite.check("an empty store says how to post an event"), console.page(console.cluster.token) as page:
        page.goto(f"{console.url}#/events")
        expect(page.locator(".empty pre")).to_contain_text("Bearer $DAYBOOK_TOKEN")
        console.take(page, "empty")


def loading(page: Page, console: Console) -> None:
    page.goto(f"{console.url}#/events?query=line")
    expect(page.locator(ROWS)).to_have_count(12)
    held: list[Route] = []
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


def nothing(page: Page, console: Console) -> None:
    page.goto(f"{console.url}#/events?query=line&f=host_name:fms-09&f=since:2026-10-31T23:00:00Z")
    expect(page.get_by_role("link", name="In the last 30 days")).to_be_visible()
    console.take(page, "nothing")
    page.get_by_role("link", name="Without “host: fms-09”").click()
    expect(page.locator(ROWS)).to_have_count(12)


def partial(page: Page, console: Console) -> None:
    cursors: list[str | None] = []

    def answer(route: Route) -> None:
        asked = route.request.post_data_json
        cursors.append(asked.pop("page.after", None))
        if len(cursors) > 5:
            route.continue_(post_data=asked)
            return
        searched = {"events": len(cursors), "of": 10}
        data = {"results": [], "complete": False, "next": str(len(cursors)), "searched": searched}
        route.fulfill(json={"data": data}, headers={"Daybook-Query-Time": "2026-11-24T00:00:00Z"})

    page.route(SEARCH, answer)
    page.goto(f"{console.url}#/events?query=line")
    expect(page.locator(".bar")).to_contain_text("0 events so far, searched 50% of the log")
    expect(page.get_by_text("Nothing matches")).to_have_count(0)
    console.take(page, "partial")
    page.get_by_role("button", name="Search further").click()
    expect(page.locator(".bar")).to_contain_text("12 events, newest first")
    equal(cursors, [None, *"12345"], "the cursors")


def forbidden(page: Page, console: Console) -> None:
    page.goto(f"{console.url}#/sinks")
    expect(page.locator("main")).to_contain_text(re.compile("may not see.*sinks/index.*An administrator"))
    expect(page.get_by_role("link", name="Sinks")).to_have_count(0)
    console.take(page, "forbidden")


def too_often(page: Page, console: Console) -> None:
    refusals = [429] * 3

    def answer(route: Route) -> None:
        if refusals:
            route.fulfill(status=refusals.pop(), headers={"Retry-After": "1"}, json={})
        else:
            route.continue_()

    page.route(SEARCH, answer)
    page.goto(f"{console.url}#/events?query=line")
    expect(page.get_by_role("heading", name="Too many requests")).to_be_visible()
    equal(len(refusals), 1, "refusals that are left")
    page.get_by_role("button", name="Try again").click()
    expect(page.locator(ROWS)).to_have_count(12)


def other_error(page: Page, console: Console) -> None:
    page.goto(f"{console.url}#/events?f=longer_than:soon")
    expect(page.locator("main")).to_contain_text(re.compile("That did not work.*filters"))
    page.goto(f"{console.url}#/event/no-such-event")
    expect(page.get_by_role("heading", name="There is no such event")).to_be_visible()
    # As without HTTPS.
    page.evaluate("() => { window.board = navigator.clipboard; delete Navigator.prototype.clipboard }")
    page.get_by_role("button", name="Copy the request ID").click()
    equal(page.evaluate("board.readText()"), page.locator("main code").inner_text(), "what was copied")
    console.take(page, "error")


def broken_tail(page: Page, console: Console) -> None:
    def post(number: int) -> None:
        console.append(event(f"tail-{number}", script_name=f"Tail {number}"))

    def end_early(route: Route) -> None:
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


def dragging(page: Page, console: Console) -> None:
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


def neighbours(page: Page, console: Console) -> None:
    page.goto(f"{console.url}#/events?query=Error 500")
    page.locator(ROWS, has_text="Error 500").get_by_label("Neighbours").click()
    expect(page.locator(ROWS)).to_have_count(21)
    expect(page.locator("tr[aria-current]")).to_contain_text("Error 500")
    console.take(page, "neighbours")
    page.keyboard.press("Escape")
    expect(page.locator(ROWS)).to_have_count(1)


def without_zone(page: Page, console: Console) -> None:
    start = datetime.now(UTC) - timedelta(hours=7)
    console.append(event("no-zone", start_time=f"{start:%Y-%m-%d %H:%M:%S}"))
    page.goto(f"{console.url}#/event/no-zone")
    expect(page.locator("#lead")).to_contain_text("probably 7 h too early")


def whole_export(page: Page, console: Console) -> None:
    page.goto(f"{console.url}#/export?query=line")
    expect(page.get_by_label("Recorded from")).to_have_value("")
    with page.expect_download() as download:
        page.get_by_role("button", name="Export").click()
    equal(download.value.path().read_text().count("at line 12"), 12, "rows")


def other_events(page: Page, console: Console) -> None:
    headers = {"Authorization": f"Bearer {console.cluster.token}"}
    cluster = page.request.get(console.url.replace("console/", "v1/cluster"), headers=headers).json()
    cluster["nodes"][1]["differed_from"] = 0
    page.route("**/v1/cluster", lambda route: route.fulfill(json=cluster))
    page.goto(f"{console.url}#/cluster")
    expect(page.locator(".tasks")).to_contain_text("Node 2 had other events than the majority from entry 0")
    expect(page.locator(".tasks")).to_contain_text("runbooks.md#a-node-had-other-events")
    expect(page.locator("#health")).not_to_contain_text("healthy")
    expect(page.locator("main")).not_to_contain_text(cluster["cluster_id"])
    console.take(page, "cluster-differed")
    page.get_by_role("link", name="Skip to the content").press("Enter")
    expect(page.locator("main")).to_be_focused()
    expect(page).to_have_url(f"{console.url}#/cluster")


def full_disks(page: Page, console: Console) -> None:
    headers = {"Authorization": f"Bearer {console.cluster.token}"}
    cluster = page.request.get(console.url.replace("console/", "v1/cluster"), headers=headers).json()
    cluster["disks_full"] = True
    for node in cluster["nodes"]:
        node.update(disk_low=True, disk_free_bytes=100_000_000)
    page.route("**/v1/cluster", lambda route: route.fulfill(json=cluster))
    page.goto("about:blank")
    page.goto(f"{console.url}#/cluster")
    expect(page.get_by_role("heading", level=1)).to_have_text("No events are taken. The disks are full.")
    expect(page.locator("#health")).to_contain_text("Cluster takes no events")
    console.take(page, "cluster-full")


def cut_links(page: Page, console: Console) -> None:
    page.goto(f"{console.url}#/cluster")
    expect(page.locator(".lead")).to_have_text("Any one node can fail, and events are still taken.")
    headers = {"Authorization": f"Bearer {console.cluster.token}"}
    cluster = page.request.get(console.url.replace("console/", "v1/cluster"), headers=headers).json()
    page.route("**/v1/cluster", lambda route: route.fulfill(json=cluster))
    first, second, third = cluster["nodes"]

    def shows(name: str, heading: str, task: str) -> None:
        page.goto("about:blank")
        page.goto(f"{console.url}#/cluster")
        expect(page.get_by_role("heading", level=1)).to_have_text(heading)
        expect(page.locator(".tasks")).to_contain_text(task)
        expect(page.locator("#health")).not_to_contain_text("healthy")
        console.take(page, name)

    cluster.update(leader=1, serves=True, survives_node_loss=False, critical_nodes=[1])
    first.update(role="leader", answers_leader=True, hears=[2, 3], does_not_hear=[])
    second.update(role="follower", answers_leader=True, hears=[1], does_not_hear=[3])
    third.update(role="follower", answers_leader=True, hears=[1], does_not_hear=[2])
    shows("cluster-link", "Events are taken. Not all nodes hear each other.", "Node 2 does not hear node 3")
    expect(page.locator(".lead")).to_have_text("If node 1 fails, no events are taken.")

    cluster.update(critical_nodes=[1, 2])
    first.update(hears=[2], does_not_hear=[3])
    third.update(answers_leader=False, hears=[], does_not_hear=[1, 2], lag_entries=301)
    shows("cluster-cut-off", "Events are taken. Node 3 does not answer the leader.", "stores no new events")

    cluster.update(leader=None, serves=False, unreached_leader=1, survives_node_loss=None, critical_nodes=[])
    for node in cluster["nodes"]:
        node.update(hears=[peer for peer in (1, 2, 3) if peer != node["id"]], does_not_hear=[])
        for member in ("answers_leader", "lag_entries"):
            node.pop(member, None)
    first.update(reachable=False, role="down", hears=[])
    shows("cluster-unreached", "Node 1 leads, and this gateway does not reach it.", "needs no restart")


def dark_and_dialogs(page: Page, console: Console) -> None:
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


STATES = {
    "old rows stay while a search runs, and Esc stops it": loading,
    "a search that finds nothing offers wider ones": nothing,
    "a search that was cut short says so, and goes on": partial,
    "a missing permission is named, with who gives it": forbidden,
    "after too many requests the page waits, once": too_often,
    "other errors have their reason and a request ID to copy": other_error,
    "a live tail that broke off says so, and goes on without gap or double": broken_tail,
    "bars zoom by dragging and by keys": dragging,
    "neighbours of a hit are shown in place, and Esc restores the filters": neighbours,
    "a time that was probably read in the wrong zone is pointed out": without_zone,
    "the export of a search gets no period that the search did not have": whole_export,
    "a node that had other events is warned of": other_events,
    "with full disks no events are taken": full_disks,
    "cut links are named, and what another loss would mean": cut_links,
}


def walk(suite: Suite, console: Console) -> None:
    with console.page(console.cluster.token, permissions=["clipboard-read"]) as page:
        # So that interception is not turned on and off under requests that are on their way.
        page.context.route("**/never", lambda route: route.abort())
        for name, state in STATES.items():
            with suite.check(name):
                state(page, console)
            page.unroute_all(behavior="ignoreErrors")
    with suite.check("an event, dialogs and the dark are accessible"), console.page(bypass_csp=True) as page:
        dark_and_dialogs(page, console)
