"""The console's search box, outcomes and bars."""

import json
import re
from datetime import UTC, datetime, timedelta

import pytest
from playwright.sync_api import expect
from support.console_accessibility import accessible
from support.console_browser import ROWS, Scene, download, go_live, look_for
from support.wire import event

pytestmark = pytest.mark.cluster(environment={"DAYBOOK_CHECKPOINT_EVERY_S": "1"})

ODD_NAME = 'Say "hi" (a OR b) * <b>C:\\'
LONG_NUMBER = 1234567890123456789
PADDING = "Checked the stock of one more article. " * 12
NOTES = {
    "clean": [{"status": "ok", "error": None}],
    "zero": ["Last error: 0"],
    "late": [PADDING, "Fehler beim Import"],
    "member": [{"errorCode": 1631}],
    "stated": ["Error 301, tried again", {"outcome": "ok"}],
    "order": [f"{PADDING}Order 48213 for Große Straße", {"parcel": LONG_NUMBER}],
}


def run(unique_id, start, seconds, **more):
    stop = start + timedelta(seconds=seconds)
    return event(unique_id, start_time=start.isoformat(), stop_time=stop.isoformat(), **more)


@pytest.fixture(autouse=True)
def recorded_events(server):
    start = datetime(2025, 6, 2, 8, tzinfo=UTC)
    events = [
        run(name, start + timedelta(days=number), 10 * (number + 1), script_name="Billing", notes=notes)
        for number, (name, notes) in enumerate(NOTES.items())
    ]
    events += [run(host, start, 1, script_name="Hosts", host_name=host) for host in ("fm1", "fm2", "fm3")]
    events.append(run("odd", start, 1, script_name=ODD_NAME, updated_in="Layout"))
    # Vienna's clocks went back on 26 October 2025 at 01:00 UTC. One run in each hour of that day.
    midnight = datetime(2025, 10, 25, 22, 30, tzinfo=UTC)
    for hour in range(25):
        notes = [{"outcome": "failed" if hour == 3 else "ok"}]
        events.append(
            run(f"hour-{hour}", midnight + timedelta(hours=hour), 1, script_name="Hourly", notes=notes)
        )
    server.append(events)


@pytest.fixture
def scene(browsing, server):
    """With `bypass_csp`, which the accessibility check needs."""
    with browsing.page(server.admin_token, bypass_csp=True) as page:
        yield Scene(page, browsing, server)


def test_the_search_box_takes_the_language_and_marks_matches_late_in_the_notes(scene):
    page = scene.page
    scene.open()
    look_for(page, "48213 order STRASSE")
    scene.shows("order")
    expect(page.locator("tbody mark")).to_have_text(["Order", "48213", "Straße"])
    cell, mark = (page.locator(name).last.bounding_box() for name in ("td.notes", "tbody mark"))
    assert cell and mark and mark["x"] + mark["width"] < cell["x"] + cell["width"], "the match is in sight"
    scene.take("query-match")
    look_for(page, f"notes.parcel:{LONG_NUMBER}")
    expect(page.locator("tbody mark")).to_have_text([f"parcel: {LONG_NUMBER}"])
    look_for(page, "host:(fm1 OR fm2) -fm2")
    scene.shows("fm1")
    expect(page.locator("tbody mark")).to_have_text(["fm1"])


def test_a_habit_is_translated_or_gets_a_hint_that_leads_to_the_result(scene):
    page = scene.page
    scene.open()
    look_for(page, "host=fm1")
    scene.shows("fm1")
    expect(page.locator("#query-remark")).to_contain_text("Searched for host:fm1")
    scene.take("query-read-as")
    look_for(page, "host:(fm1 fm2) -fm1")
    expect(page.locator("#query-remark")).to_contain_text("AND and OR seem to be swapped")
    accessible(page, "query-hint")
    scene.take("query-hint")
    page.locator("#query-remark a").click()
    scene.shows("fm2")
    expect(page.locator("#query-remark")).to_be_empty()


def test_fields_and_values_are_completed_by_keys_and_values_are_quoted(scene):
    page = scene.page
    scene.open()
    box, options = page.get_by_label("Search events"), page.get_by_role("listbox").get_by_role("option")
    box.press_sequentially("-fm1 scr")
    expect(options).to_have_text([re.compile("^script:")])
    box.press("ArrowDown")
    expect(box).to_have_attribute("aria-activedescendant", "completion-0")
    box.press("Enter")
    expect(options).to_have_text(["Hourly", "Billing", "Hosts", ODD_NAME])
    box.press("ArrowUp")
    accessible(page, "completions")
    scene.take("query-completion")
    box.press("Escape")
    expect(box).to_have_attribute("aria-expanded", "false")
    box.press_sequentially('"say ""h')
    expect(options).to_have_text([ODD_NAME])
    box.press("ArrowDown")
    box.press("Tab")
    box.press("Enter")
    scene.shows("odd")
    expect(page.locator("tbody .script")).to_have_text(ODD_NAME)
    box.fill("host:(fm1 OR ) hosts")
    for _ in ") hosts":
        box.press("ArrowLeft")
    page.keyboard.type("3")
    options.get_by_text("fm3").click()
    expect(box).to_have_value("host:(fm1 OR fm3) hosts")


def test_a_syntax_error_is_shown_at_its_position_with_the_suggestion(scene):
    page = scene.page
    scene.open(query="😀 <i> hots:fm1")
    expect(page.locator("#syntax pre")).to_have_text("😀 <i> hots:fm1")
    expect(page.locator("#syntax mark")).to_have_text("hots:fm1")
    expect(page.locator("#syntax code")).to_have_text("host:fm1")
    box = page.get_by_label("Search events")
    expect(box).to_be_focused()
    assert box.evaluate("box => box.value.slice(box.selectionStart)") == "hots:fm1", (
        "the text after the caret"
    )
    accessible(page, "a syntax error")
    scene.take("query-error")
    # In parentheses before the chips' terms, this text would be valid.
    scene.open("host_name:fm1", "host_name:fm2", query="a) OR (b")
    expect(page.locator("#syntax mark")).to_have_text(")")


def test_two_hosts_mean_either_and_exclusions_are_exported(scene):
    page = scene.page
    scene.open("host_name:fm1", "host_name:fm2", query="fm1 OR fm2 OR fm3")
    scene.shows("fm1", "fm2")
    scene.take("query-two-hosts")
    scene.open("script_name:Hosts", "not_host_name:fm1", "not_host_name:fm2", query="fm2 OR fm3")
    scene.shows("fm3")
    page.locator("#export").click()
    expect(page.locator("form [role=status]")).to_contain_text("will have 1 event.")
    scene.take("query-export")
    rows = [json.loads(line) for line in download(page, "ndjson").read_text().splitlines()[:-1]]
    assert [row["unique_id"] for row in rows] == ["fm3"], "the exported events"
    scene.open(query="fm1 OR layout")
    page.get_by_role("button", name="(none)", exact=True).click()
    scene.shows("fm1")


def test_a_link_from_before_the_language_still_has_a_literal_text(scene):
    # As a query, these two words would be found.
    scene.open(q="48213 order")
    expect(scene.page.get_by_text("Nothing matches.")).to_be_visible()
    expect(scene.page.get_by_text("looks only at the newest revision of each event")).to_be_visible()
    # As a query, this would not be valid.
    scene.open(q='hi" (a OR')
    scene.shows("odd")
    expect(scene.page.locator(".chip")).to_contain_text('text: hi" (a OR')
    expect(scene.page.locator("tbody mark")).to_have_text(['hi" (a OR'])


def test_the_outcome_marks_rows_bars_and_sums_and_an_event_says_why(scene):
    page = scene.page
    scene.open("script_name:Billing")
    expect(page.locator("#summary > *")).to_have_text(["2 failed", "typical duration: 30 s", "95% took at most 1 min"])
    expect(page.locator("tr.failed .notes")).to_have_text([re.compile("errorCode"), re.compile("^failedFehler")])
    expect(page.locator(".bars .failed")).to_have_count(2)
    accessible(page, "failed runs")
    scene.take("outcome-list")
    page.get_by_role("link", name="2 failed").click()
    scene.shows("late", "member")
    scene.row("late").click()
    expect(page.get_by_role("heading", level=1)).to_contain_text("failed after 30 s")
    expect(page.locator("h1 .reason")).to_have_text("Fehler beim Import")
    expect(page.locator("dl")).to_contain_text(re.compile('a guess.*{"outcome":"ok"}'))
    expect(page.locator(".runs figcaption")).to_contain_text("1 failed")
    scene.take("outcome-event")
    scene.open(path="event/stated")
    expect(page.locator("dl")).to_contain_text("as reported by the script")
    expect(page.locator("dl")).not_to_contain_text("a guess")
    page.set_viewport_size({"width": 390, "height": 800})
    scene.open("script_name:Billing")
    expect(page.locator("#summary")).to_contain_text("2 failed")
    scene.take("outcome-telephone")


def test_bars_select_what_they_count_when_clocks_go_back(scene):
    page = scene.page
    scene.open("since:2025-10-19T22:00:00Z", "until:2025-10-29T23:00:00Z")
    bars = page.locator(".bars button")
    expect(bars).to_have_count(10)
    page.get_by_role("button", name="26 Oct 2025: 25 events, 1 failed").click()
    expect(page.locator(ROWS)).to_have_count(25)
    expect(bars).to_have_count(25)
    expect(bars.nth(2)).to_have_attribute("aria-label", re.compile(r"02:00 \(UTC\+2\): 1 event$"))
    expect(bars.nth(3)).to_have_attribute("aria-label", re.compile(r"02:00 \(UTC\+1\): 1 event, 1 failed$"))
    scene.take("bars-clock-change")
    bars.nth(3).click()
    scene.shows("hour-3")


def test_bars_of_an_open_period_reach_to_now_and_an_early_date_breaks_nothing(scene):
    now = datetime.now(UTC)
    scene.server.append([run("silent", now - timedelta(days=5), 1, script_name="Silent")])
    scene.open("script_name:Silent", f"since:{(now - timedelta(days=9)).isoformat()}")
    expect(scene.page.locator(".bars button").last).to_have_attribute("aria-label", re.compile(": 0 events"))
    expect(scene.page.locator(".bars button:not(.none)")).to_have_count(1)
    scene.take("bars-silence")
    scene.server.append([event("early", script_name="Silent", start_time="0001-01-01T00:00:00Z")])
    scene.open("script_name:Silent")
    scene.shows("silent", "early")
    expect(scene.page.locator("#summary")).to_contain_text("None failed")


def test_the_live_tail_follows_a_query_and_drops_runs_that_are_over(scene):
    def post(unique_id, host, **more):
        scene.server.append([event(unique_id, script_name="Follow", host_name=host, **more)])

    post("first", "fm1")
    scene.open("host_name:fm1", "host_name:fm2", query="script:follow outcome:running")
    scene.shows("first")
    go_live(scene.page)
    post("elsewhere", "fm3")
    post("second", "fm2")
    scene.shows("first", "second")
    post("first", "fm1", stop_time="2026-11-24T04:00:00Z")
    scene.shows("second")
