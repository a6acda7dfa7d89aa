"""Who changed an order, why a run failed, and members of notes as columns and filters."""

import csv
import io
import json
import re
from datetime import UTC, datetime, timedelta

import pytest
from playwright.sync_api import expect
from support.console_accessibility import accessible
from support.console_browser import PHONE, Scene, download, look_for
from support.wire import event

LINES = ".history tbody tr"
# Each note, with the reason that it gives.
REASONS = {
    "smtp": (
        {"outcome": "failed", "error": 1506, "message": "SMTP refused the login"},
        "error 1506: SMTP refused the login",
    ),
    "words": ({"Last_Error": "Disk full", "errors": 0}, "Disk full"),
    "job": (
        {"exit_code": 3, "message": "exited with code 3", "output": "copying\r\nno space\n\n"},
        "exited with code 3: no space",
    ),
    "text": ("Fehler <b>301</b>", "Fehler <b>301</b>"),
    "formula": ({"error": "=1+1"}, "=1+1"),
}


@pytest.fixture
def scene(browsing, server):
    """With `bypass_csp`, which the accessibility check needs."""
    with browsing.page(server.admin_token, bypass_csp=True) as page:
        yield Scene(page, browsing, server)


def order(unique_id, **members):
    return event(unique_id, script_name="Edit order", notes=[members])


def test_every_revision_says_who_changed_what(scene):
    page = scene.page
    first = {"user": "ana", "price": 100, "items": [{"count": 1}], "code": 1, "gift": True}
    second = {**first, "user": "ben", "price": 10}
    third = {"user": "ben", "price": 10, "items": [{"count": 2}], "code": "1", "paid": "<i>yes"}
    later = [{**third, "step": step} for step in range(4)]
    scene.server.append([order("order-7", **members) for members in (first, second, third, *later)])
    scene.open(query="order-7")
    expect(scene.row("order-7")).to_contain_text("7 revisions")
    scene.row("order-7").click()
    lines = page.locator(LINES)
    expect(lines).to_have_count(7)
    expect(lines.nth(6)).to_contain_text(re.compile("user: ana.*First revision"))
    expect(lines.nth(5).locator(".who")).to_contain_text("user: bensent by founding administrator (")
    expect(lines.nth(5).locator(".what")).to_have_text("price 100 → 10")
    expect(lines.nth(4).locator(".what > div")).to_have_text(
        ["items[1].count 1 → 2", 'code 1 → "1"', "gift removed, was true", "paid added: <i>yes"]
    )
    accessible(page, "the history")
    scene.take("history")


def test_a_late_start_leaves_the_result_on_the_page(scene):
    scene.server.append([event("late", stop_time="2026-11-24T03:12:25Z", notes=["error"]), event("late")])
    scene.open(path="event/late")
    expect(scene.page.locator("h1")).to_contain_text("failed after")
    expect(scene.page.locator(LINES).first).to_contain_text("arrived after its end")
    scene.take("late-start")


def test_a_change_is_found_among_thousands_also_in_json_inside_a_text(scene):
    page = scene.page
    notes = [json.dumps({"price": 100 if step < 5 else 10, "step": step}) for step in range(3000)]
    scene.server.append([event("busy", notes=[note]) for note in notes])
    scene.open(path="event/busy")
    expect(page.locator(LINES)).to_have_count(20)
    page.get_by_role("button", name="Show 500 earlier revisions").click()
    expect(page.locator(LINES)).to_have_count(520)
    page.get_by_label("Find a change").fill("Price")
    expect(page.locator(f"{LINES} .what > div")).to_have_text(["price 100 → 10", "step 4 → 5"])
    # Queries do not see these members.
    expect(page.get_by_role("link", name="Filter by this")).to_have_count(0)


def test_a_history_that_is_too_long_for_one_response_is_shown(scene):
    for step in range(260):
        scene.server.append([order("large", text="a" * 25_000 + f" {step} " + "b" * 25_000)])
    assert scene.server.ask("GET", "/v1/events/large?history=true").status == 400
    scene.open(path="event/large")
    expect(scene.page.locator("#history h2")).to_contain_text("260 revisions")
    expect(scene.page.locator(f"{LINES} ins").first).to_have_text(re.compile("^…a+ 259 b+…$"))


def test_a_member_becomes_a_filter_and_a_column_that_the_address_keeps(scene):
    page = scene.page
    changes = [("a", 48213, 100), ("b", 48213, 10), ("c", 148213, 5)]
    scene.server.append(
        [order(f"change-{name}", **{"order no": number, "price": price}) for name, number, price in changes]
    )
    scene.open(path="event/change-a")
    page.get_by_role("row").filter(has_text="order no").get_by_role("link", name="Filter by this").click()
    scene.shows("change-a", "change-b")
    scene.row("change-b").click()
    page.get_by_role("row").filter(has_text="price").get_by_role("link", name="Add column").click()
    expect(page.locator("td.extra")).to_have_text(["10", "100"])
    page.get_by_role("button", name="Columns").click()
    accessible(page, "the columns", "dialog")
    page.get_by_label("Sent by").check()
    page.get_by_role("button", name="Show", exact=True).click()
    look_for(page, "148213")
    scene.shows("change-c")
    page.reload()
    expect(page.locator("td.extra")).to_have_text(["5", re.compile(r"^founding administrator \(\w{8}\)$")])
    accessible(page, "extra columns")


def test_a_number_that_is_only_in_an_id_is_one_click_away(scene):
    scene.server.append([order("invoice-90210", price=1)])
    scene.open(query="invoice 90210")
    scene.page.locator(".similar", has_text="in their ID").get_by_role("link", name="Show all").click()
    scene.shows("invoice-90210")


def test_row_heading_csv_and_scripts_give_the_same_reason(scene):
    page = scene.page
    start = (datetime.now(UTC) - timedelta(minutes=5)).isoformat()
    run = {"script_name": "Reasons", "start_time": start, "stop_time": start}
    scene.server.append([event(name, notes=["begun", note], **run) for name, (note, _) in REASONS.items()])
    scene.server.append([event("fine", notes=[{"message": "done"}], **run)])
    reasons = {name: reason for name, (_, reason) in REASONS.items()}
    scene.open("script_name:Reasons")
    for name, reason in reasons.items():
        expect(scene.row(name).locator(".notes")).to_contain_text(f"failed{reason} · begun")
    page.locator("#export").click()
    table = list(csv.DictReader(io.StringIO(download(page, "csv").read_text("utf-8-sig"))))[:-1]
    cells = {name: ("failed", reason) for name, reason in (reasons | {"formula": "'=1+1"}).items()}
    assert {row["unique_id"]: (row["outcome"], row["reason"]) for row in table} == cells | {"fine": ("ok", "")}
    scene.open(path="event/smtp")
    expect(page.get_by_role("heading", level=1)).to_contain_text(reasons["smtp"])
    report = scene.server.call("GET", "/v1/scripts/detail?file_name=PlanoX2.fmp12&script_name=Reasons&application=")
    assert {group["message"] for group in report["failures"]} == set(reasons.values())


def test_without_a_reason_the_heading_has_the_members_of_the_note_that_failed(scene):
    scene.server.append([event("bare", notes=[{"user": "ana"}, {"outcome": "failed", "step": "import"}])])
    scene.open(path="event/bare")
    expect(scene.page.locator("h1 .reason")).to_have_text("step: import")


def test_a_phone_shows_the_start_of_an_imported_run_and_fits_long_names(scene):
    page = scene.page
    times = {"start_time": "2025-03-04T10:00:00Z", "stop_time": "2025-03-04T10:01:00Z"}
    scene.server.append([event("imported", **times), event("long", script_name="W" * 250)])
    page.set_viewport_size({"width": PHONE["width"], "height": PHONE["height"]})
    scene.open(query="imported")
    expect(scene.row("imported").locator(".time:visible")).to_have_text("4 Mar 2025, 11:00")
    scene.row("imported").click()
    expect(page.locator(".around")).to_contain_text("WWW")
    assert page.evaluate("document.documentElement.scrollWidth") == PHONE["width"]


def test_arrow_keys_go_through_the_periods(scene):
    page = scene.page
    scene.open()
    page.get_by_label("Time", exact=True).focus()
    for name in ("Today", "Since yesterday 18:00", "Yesterday"):
        page.keyboard.press("ArrowDown")
        expect(page.locator("#period option[selected]")).to_have_text(name)
    expect(page.get_by_role("heading", level=1)).to_have_text("Events")
