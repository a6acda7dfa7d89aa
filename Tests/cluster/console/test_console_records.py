"""What the console says of single records: notes, earlier runs, removed events and changes."""

import json
import re
from datetime import UTC, datetime, timedelta
from decimal import Decimal

import pytest
from playwright.sync_api import expect
from support.harness import until
from support.wire import event

NUMBERS = '{"id": 1234567890123456789, "parcel":9400111899223197428490,"price":19.90,"7":[1E400,-0,{},[]]}'
ESCAPES = r'"C:\\new\\temp\rline 2 ]\"", {"name":"M\u00fcller \u5c71"}, "{\"city\": \"K\\u00f6ln\"}"'


def post_notes(server, unique_id, notes):
    """Posts the notes' text as it is."""
    body = json.dumps([event(unique_id, script_name=unique_id, notes="NOTES")]).replace(
        '"NOTES"', f"[{notes}]"
    )
    assert server.ask("POST", "/v1/events", body.encode()).lines[0]["code"] == 200, "the code of the post"


@pytest.fixture(autouse=True)
def recorded_events(server):
    post_notes(server, "numbers", NUMBERS.replace("456789,", "456788,"))
    post_notes(server, "numbers", NUMBERS)
    post_notes(server, "escapes", ESCAPES)


def test_numbers_keep_their_digits(scene):
    """Numbers keep their digits in lists, notes, differences and Copy JSON, without JSON.rawJSON too."""
    page = scene.page
    page.add_init_script("delete JSON.rawJSON")
    page.context.grant_permissions(["clipboard-read", "clipboard-write"])
    members = {"id": "1234567890123456789", "parcel": "9400111899223197428490", "price": "19.90"}
    members |= {"7[1]": "1E400", "7[2]": "-0", "7[3]": "{}", "7[4]": "[]"}
    scene.open("script_name:numbers")
    expect(scene.row("numbers").locator(".notes")).to_have_text(" · ".join(map(": ".join, members.items())))
    scene.row("numbers").click()
    expect(page.locator(".members .value")).to_have_text(list(members.values()))
    expect(page.locator(".history .what").first).to_have_text("id 1234567890123456788 → 1234567890123456789")
    scene.take("digits")
    page.get_by_role("button", name="Copy JSON").click()
    expect(page.locator("#said")).to_have_text("JSON copied")
    copied = page.evaluate("navigator.clipboard.readText()")
    stored = scene.server.ask("GET", "/v1/events/numbers").body
    exact = [repr(json.loads(text, parse_float=Decimal, parse_int=Decimal)) for text in (copied, stored)]
    assert exact[0] == exact[1], "the copied JSON"


def test_notes_are_decoded_in_lists_and_keep_their_line_breaks_on_the_event_page(scene):
    scene.open("script_name:escapes")
    expected = 'C:\\new\\temp line 2 ]" · name: Müller 山 · city: Köln'
    expect(scene.row("escapes").locator(".notes")).to_have_text(expected)
    scene.row("escapes").click()
    expect(scene.page.locator(".members .value")).to_have_count(3)
    notes = ['C:\\new\\temp\nline 2 ]"', "Müller 山", "Köln"]
    assert scene.page.locator(".members .value").all_text_contents() == notes


def test_a_run_is_compared_with_the_earlier_runs_of_its_own_script_only(scene):
    """A run is compared with the earlier runs of its own script only, and nothing is called usual."""
    page = scene.page
    events = []
    for day in range(60):
        start = datetime(2025, 5, 1, 2, tzinfo=UTC) + timedelta(days=day)
        for file, seconds in (("Sales", 20 if day < 40 else 200), ("Stock", 900)):
            times = {
                "start_time": start.isoformat(),
                "stop_time": (start + timedelta(seconds=seconds)).isoformat(),
            }
            events.append(event(f"{file}-{day}", script_name="Slow & steady", file_name=file, **times))
    scene.server.append(events)
    scene.open(path="event/Sales-9")
    expect(page.locator("#lead")).to_contain_text("The previous 9 finished runs took 20 s each.")
    expect(page.locator(".runs li")).to_have_count(10)
    scene.open(path="event/Sales-59")
    expect(page.locator("#lead")).to_contain_text("The previous 29 finished runs took 20 s to 3 min 20 s.")
    expect(page.locator("main")).not_to_contain_text("usual")
    scene.take("slowdown")
    page.get_by_role("link", name="All runs of this script").click()
    expect(page).to_have_url(re.compile(r"#/script\?application=&file=Sales&script=Slow\+%26\+steady$"))
    expect(page.get_by_role("heading", level=1)).to_contain_text("Slow & steady")


def test_changes_names_its_subjects_and_finds_them_among_many_reads(scene):
    """Changes names users, holds, monitors and dismissed scripts, and finds them among many logins and reads."""
    page, server = scene.page, scene.server
    server.append([event("held"), event("broken", script_name="Brüchig", notes=[{"outcome": "failed"}])])
    server.call("POST", "/api/v1/users/create", {"email": "ana@example.com"})
    server.call("POST", "/v1/holds", {"unique_id": "held", "reason": "Case 12"})
    server.call("POST", "/v1/monitors", {"name": "nightly", "query": "script:Nightly", "failures": 2})
    script = {"file_name": "PlanoX2.fmp12", "script_name": "Brüchig", "problem": "failing"}
    sequence = server.call("GET", "/v1/events/broken")["sequence"]
    server.call("POST", "/v1/scripts/dismiss", {**script, "sequence": sequence})
    server.call("POST", "/v1/scripts/undismiss", script)
    server.call("POST", "/v1/cluster/settings", {"record_reads": True})
    for _ in range(310):
        server.call("GET", "/v1/events/held")
    server.call("POST", "/v1/cluster/settings", {"record_reads": False})
    scene.open(path="changes")
    for action, subject, details in (
        ("Created a user", "ana@example.com", "email"),
        ("Placed a hold", "held", "Case 12"),
        (
            "Created a monitor",
            "nightly",
            re.compile("query: script:Nightly.*Sends an alert when a script fails 2 times in a row"),
        ),
        ("Dismissed a problem", "Brüchig", "“Failing”"),
        ("Undid a dismissal", "Brüchig", "“Failing”"),
    ):
        cells = page.get_by_role("row").filter(has_text=action).get_by_role("cell")
        expect(cells.nth(3)).to_have_text(subject)
        expect(cells.nth(4)).to_contain_text(details)
    expect(page.get_by_text("Read an event")).to_have_count(0)
    expect(page.get_by_text("record reads: true → false")).to_be_visible()
    scene.take("changes")
    page.get_by_label("Also show routine entries").click()
    expect(page.get_by_text("Read an event")).to_have_count(299)
    page.get_by_role("button", name="Show earlier changes").click()
    expect(page.get_by_text("Read an event")).to_have_count(310)


def test_an_erased_event_says_who_erased_it_when_and_why(scene):
    scene.server.append([event("other-person"), event("person")])
    for unique_id, reason in (("other-person", "Request 6"), ("person", "Request 7")):
        scene.server.call("POST", "/v1/erasures", {"unique_id": unique_id, "reason": reason})
    scene.open(path="event/person")
    expect(scene.page.get_by_role("heading", level=1)).to_have_text("This event was erased")
    sentence = r"^founding administrator erased it on \d+ \w+ \d{4}, [\d:]+\. Reason: Request 7$"
    expect(scene.page.locator("#lead")).to_have_text(re.compile(sentence))
    expect(scene.page.locator("main")).not_to_contain_text("undefined")
    scene.take("erased")


def test_a_compacted_event_says_when_and_why_it_went(scene):
    """A compacted revision does not look empty, and a compacted event says when and why it went."""
    page, server = scene.page, scene.server
    server.append([event("twice"), event("twice", stop_time="2026-11-24T04:00:00Z")])

    def first_revision():
        return dict(server.ask("GET", "/v1/events/twice?history=true").lines[0])

    until(
        lambda: server.ask("POST", "/v1/compactions", {"policy": "latest"}).status == 200, 60, "a run begins"
    )
    until(lambda: first_revision().get("compacted"), 60, "the first revision is removed")
    scene.open(path="event/twice")
    expect(page.locator(".history tbody tr")).to_contain_text(
        ["Oldest revision available", "1 earlier revision was removed to save space."]
    )

    # No event is a day old here. The stub and the removal record are real, with the times of a run by age.
    stub = {**first_revision(), "recorded_at": "2025-01-10T12:00:00.000000Z"}

    def remove_by_age(route):
        record = json.loads(route.fetch().text().splitlines()[-1])
        records = [
            {**record, "recorded_at": f"2025-02-{day}T12:00:00Z", "details": {**record["details"], **details}}
            for day in ("05", "15", "25")
            for details in [{"cause": "newer-than", "time_bound": f"2025-01-{day}T12:00:00Z"}]
        ]
        route.fulfill(body="\n".join(map(json.dumps, records)))

    removals = "/v1/events?resource=administration&unique_id=audit_events_fmp/remove&from="
    until(lambda: server.ask("GET", f"{removals}{stub['sequence']}").lines, 60, "the removal is recorded")
    page.route("**/v1/events/twice?*", lambda route: route.fulfill(json=stub))
    page.route(re.compile("resource=administration"), remove_by_age)
    scene.open(path="event/twice")
    expect(page.get_by_role("heading", level=1)).to_have_text("This event was removed")
    expect(page.locator("#lead")).to_contain_text(
        re.compile("compaction of 15 Feb 2025.*recorded before 15 Jan 2025")
    )
    expect(page.locator("main")).not_to_contain_text("undefined")
    scene.take("compacted")
