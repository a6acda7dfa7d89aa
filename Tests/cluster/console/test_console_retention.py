"""Holds, erasure and retention in the console: what is previewed is what happens, and only once it is confirmed."""

import re
import time

import pytest
from playwright.sync_api import expect
from support.console_visit import Visit, press, row_with
from support.expiry import event_ids, expiring, record
from support.harness import until
from support.wire import event

STOP = "2030-01-01T00:00:00Z"
GONE = "is deleted from disk."


def post(visit, *ids, **members):
    visit.server.append([event(name, **{"application": "planox2", **members}) for name in ids])


def stored(visit, *ids):
    """Those of the ids that a replay still shows."""
    shown = {row.get("unique_id") for row in visit.server.ask("GET", "/v1/events").lines}
    return [name for name in ids if name in shown]


def is_on_disk(visit, text):
    return any(
        text.encode() in path.read_bytes() for path in visit.server.data().rglob("*") if path.is_file()
    )


def preview(page, ids="", query=""):
    press(page, "Erase events")
    if query:
        page.get_by_role("radio", name="By search").check()
    page.get_by_role("textbox", name="Search for" if query else "Event IDs").fill(query or ids)
    press(page, "Preview")


def confirm(page, count, reason="request 12"):
    page.get_by_label("Reason").fill(reason)
    page.get_by_label("To confirm").fill(str(count))
    page.locator("button.danger").click()


def quoting_records(visit):
    body = {"search.term": "erika@example.com", "dry_run": True}
    return len(visit.server.call("POST", "/v1/erasures/records", body)["records"])


def test_an_event_is_held_and_released_and_a_mistyped_id_is_pointed_out(visit):
    name = "a/b <i>ü</i>?#"
    post(visit, name)
    with visit.page(
        visit.server.admin_token, "#/retention?hold=a%2Fb%20%3Ci%3E%C3%BC%3C%2Fi%3E%3F%23"
    ) as page:
        expect(page.get_by_label("Event ID")).to_have_value(name)
        page.get_by_label("Reason").fill("audit")
        visit.look(page, "hold")
        press(page, "Hold")
        expect(row_with(page, name)).to_contain_text("audit")
        assert [hold["unique_id"] for hold in visit.server.call("GET", "/v1/holds")["holds"]] == [name]
        press(row_with(page, name), "Release")
        press(page.get_by_role("dialog"), "Release")
        expect(page.locator("#no-holds")).to_be_visible()
        assert visit.server.call("GET", "/v1/holds")["holds"] == []
        press(page, "Hold an event")
        page.get_by_label("Reason").fill("audit")
        expect(page.get_by_label("Hold this ID anyway")).to_be_hidden()
        for wrong in ("mistyped", f"{name} "):
            page.get_by_label("Event ID").fill(wrong)
            press(page, "Hold")
            expect(page.get_by_role("alert")).to_contain_text(
                f'No event was found with the ID "{wrong}"'
            )
        expect(page.get_by_role("dialog")).to_contain_text("begins or ends with a space")
        visit.look(page, "hold-unknown")
        assert visit.server.call("GET", "/v1/holds")["holds"] == [], "the holds before the box is ticked"
        page.get_by_label("Hold this ID anyway").check()
        press(page, "Hold")
        expect(page.locator("#holds")).to_contain_text(f'"{name} "')


def test_a_case_hold_is_counted_and_refuses_an_erasure_by_its_name(visit):
    post(visit, "pay-1", "pay-2", script_name="Payroll")
    with visit.page(visit.server.admin_token, "#/retention") as page:
        for name, script, count in (("4712", "payroll", "This hold covers no event"), ("4711", "Payroll", "2")):
            press(page, "Hold many events")
            page.get_by_label("Name of the case").fill(name)
            page.get_by_label("Reason").fill("tax audit")
            page.get_by_label("Script").fill(script)
            page.get_by_label("From (").first.fill("2020-03-01")
            if name == "4711":
                expect(page.locator("#coverage")).to_contain_text("This protects 2 events from deletion.")
                visit.look(page, "case")
            else:
                page.get_by_label("Save the hold anyway").check()
            press(page, "Hold")
            expect(row_with(page, name).get_by_role("status")).to_have_text(re.compile(rf"^{count}\b"))
        visit.look(page, "retention")
        press(row_with(page, "4712"), "Release")
        press(page.get_by_role("dialog"), "Release")
        expect(row_with(page, "4712")).to_have_count(0)
        cases = visit.server.call("GET", "/v1/case-holds")["case_holds"]
        assert [(c["name"], c["started_since"]) for c in cases] == [("4711", "2020-02-29T23:00:00.000000Z")]

        visit.server.call("DELETE", "/v1/case-holds/4711")
        preview(page, ids="pay-1")
        expect(page.locator("#preview")).to_contain_text("1 event would be erased")
        visit.server.call("POST", "/v1/case-holds", {"name": "4711", "reason": "x", "script_name": "Payroll"})
        confirm(page, 1)
        expect(page.locator("#result")).to_have_text("0 of 1 event erased.")
        expect(page.get_by_role("dialog")).to_contain_text("legal hold for case 4711")
    assert stored(visit, "pay-1") == ["pay-1"], "the held event"
    visit.server.call("DELETE", "/v1/case-holds/4711")


def test_an_event_is_erased_only_after_its_confirmation(visit):
    """An event is erased only after its confirmation, and is called gone when no file has it."""
    post(visit, "single", notes=["first-secret-note"])
    post(visit, "single", notes=["first-secret-note"], stop_time=STOP)
    with visit.page(visit.server.admin_token, "#/retention?erase=single") as page:
        expect(page.locator("#preview")).to_contain_text("1 event would be erased. An event is erased with")
        expect(page).to_have_url(visit.address("#/retention"))
        page.keyboard.press("Enter")
        confirm(page, 2)
        expect(page.get_by_role("alert")).to_contain_text("Nothing was erased")
        press(page, "Cancel")
        assert stored(visit, "single") and is_on_disk(visit, "first-secret-note"), (
            "erased without a confirmation"
        )
        preview(page, ids="single")
        confirm(page, 1)
        expect(page.locator("#result")).to_contain_text("1 of 1 event erased.")
        expect(page.locator("#files")).to_contain_text(GONE)
        assert not is_on_disk(visit, "first-secret-note"), "a file still has the bytes"
        visit.look(page, "erased")
        press(page, "Close")
        preview(page, ids="single")
        expect(page.locator("#preview")).to_have_text("No event would be erased.")


def test_a_list_erases_what_its_preview_showed_also_if_a_hold_is_released_meanwhile(visit):
    ids = ("list-1", "list 2+&", "list-held", "list-other")
    post(visit, *ids)
    visit.server.call("POST", "/v1/holds", {"unique_id": "list-held", "reason": "audit"})
    with visit.page(visit.server.admin_token, "#/retention") as page:
        preview(page, ids="list-1\n\nlist 2+&\nlist-1\nlist-held\nunknown\n")
        expect(page.locator("#preview")).to_contain_text("2 events would be erased")
        expect(page.locator(".listed", has_text="Under a legal hold")).to_contain_text("list-held")
        expect(page.locator(".listed", has_text="Not found")).to_contain_text("unknown")
        visit.look(page, "erase-list")
        visit.server.call("DELETE", "/v1/holds/list-held")
        confirm(page, 2)
        expect(page.locator("#result")).to_contain_text("2 of 2 events erased")
    assert stored(visit, *ids) == ["list-held", "list-other"], "what is left"


def test_a_query_previews_what_the_command_does_and_erases_no_later_event_or_record(visit):
    server, query = visit.server, "erika@example.com host:fm1"
    many = [f"query-{number}" for number in range(520)]
    post(visit, *many, "split", notes=["to erika@example.com"], host_name="fm1")
    post(visit, "split", "host-only", notes=["nothing"], host_name="fm1", stop_time=STOP)
    post(visit, "text-only", notes=["to erika@example.com"], host_name="fm2")
    assert server.ask("GET", "/v1/export?search.term=erika@example.com&host_name=fm1").status == 200
    dry = server.run("erase", "--query", query, "--dry-run", "--json").json
    assert (len(dry["unique_ids"]), len(dry["records"])) == (521, 1), "the command's dry run"
    with visit.page(server.admin_token, "#/retention") as page:
        preview(page, query=query)
        expect(page.locator("#preview")).to_contain_text("521 events would be erased.")
        expect(page.locator("#preview")).to_contain_text("1 activity record.")
        confirm(page, 521, reason="for Erika@example.com")
        expect(page.get_by_role("alert")).to_contain_text("would be kept forever")
        confirm(page, 521, reason="for Erika@example.com")
        expect(page.get_by_role("alert")).to_contain_text("would be kept forever")
        visit.look(page, "erase-query")
        post(visit, "later", notes=["to erika@example.com"], host_name="fm1")
        confirm(page, 521)
        expect(page.locator("#result")).to_contain_text("521 of 521 events erased.")
        expect(page.locator("#result")).to_contain_text("Also erased: 1 activity record")
        assert stored(visit, *many, "split", "host-only", "text-only", "later") == [
            "host-only",
            "text-only",
            "later",
        ]
        assert quoting_records(visit) == 0, "records with the text"
        press(page, "Close")

        visit.add_user("erika@example.com")
        preview(page, query="erika@example.com")
        expect(page.get_by_role("dialog")).to_contain_text("The text stays in the user erika@example.com")
        server.ask("GET", "/v1/export?search.term=erika@example.com")
        confirm(page, 2)
        expect(page.get_by_role("dialog")).to_contain_text("more than the preview showed")
        expect(page.locator("#files")).to_contain_text("but the text may remain elsewhere")
        visit.look(page, "erased-partly")
        assert quoting_records(visit) == 1, "the record that no preview showed"


def test_an_erasure_that_is_refused_an_event_says_that_it_left_old_alert_settings(visit):
    post(visit, "olga-1", "olga-2", notes=["to olga@example.com"])
    with visit.page(visit.server.admin_token, "#/retention") as page:
        preview(page, query="olga@example.com")
        expect(page.get_by_role("dialog")).to_contain_text("earlier ones that mention this text are erased")
        visit.server.call("POST", "/v1/holds", {"unique_id": "olga-2", "reason": "audit"})
        confirm(page, 2)
        expect(page.locator("#result")).to_contain_text("1 of 2 events erased")
        expect(page.get_by_role("dialog")).to_contain_text("did not erase the text from its old copies")
    visit.server.call("DELETE", "/v1/holds/olga-2")


def test_a_query_matches_whole_words_and_its_preview_offers_the_longer_ones(visit):
    post(visit, "anna-1", "anna-2", notes=["customer Anna Berger."])
    post(visit, "hanna", notes=[{"customer": "Hanna Bergers"}])
    with visit.page(visit.server.admin_token, "#/retention") as page:
        preview(page, query='"anna berger"')
        expect(page.locator("#preview")).to_contain_text("2 events would be erased")
        expect(page.locator("#inside-words")).to_contain_text("1 other event with the text only inside a word")
        visit.look(page, "erase-whole-words")
        widened = page.locator("#inside-words code").inner_text()
        press(page, "Cancel")
        preview(page, query=widened)
        expect(page.locator("#matched li")).to_have_text(
            [
                "Hanna Bergers in 1 event, such as hanna (inside a longer word)",
                "Anna Berger in 2 events, such as anna-1",
            ]
        )
        expect(page.locator("#inside-words")).to_have_count(0)
        visit.look(page, "erase-inside")


def test_an_invalid_query_an_incomplete_preview_and_a_lost_response_are_named(visit):
    post(visit, "fragile")
    with visit.page(visit.server.admin_token, "#/retention") as page:
        preview(page, query="hots:fm1")
        expect(page.get_by_role("alert")).to_contain_text("unknown field")
        visit.look(page, "erase-form")
        press(page, "Cancel")
        page.route(
            "**/erasures/preview",
            lambda route: route.fulfill(body='{"texts":[]}\n{"unique_id":"fragile","sequences":[1]}\n{"uni'),
        )
        preview(page, query="fragile")
        expect(page.get_by_role("alert")).to_contain_text("The preview failed")
        expect(page.locator("button.danger")).to_have_count(0)
        press(page, "Cancel")

        page.route("**/erasures/batch", lambda route: route.abort(), times=1)
        preview(page, ids="fragile")
        confirm(page, 1)
        expect(page.get_by_role("dialog")).to_contain_text("Up to 1 more may be erased")


def test_the_administrator_of_an_application_erases_there_and_is_told_what_was_not_searched(visit):
    post(visit, "ours", notes=["shared-word"])
    post(visit, "theirs", notes=["shared-word"], application="planoorder")
    # Without any hold, the preview need not warn of those that it cannot list.
    visit.server.call("POST", "/v1/holds", {"unique_id": "another", "reason": "audit"})
    visit.add_user("eve@example.com", roles=["planox2/administrator"])
    with visit.page(visit.log_in("eve@example.com"), "#/retention") as page:
        expect(page.get_by_role("main").get_by_role("button")).to_have_text(["Erase events"])
        preview(page, query="shared-word")
        for warning in ("Only the events of planox2", "may not list legal holds", "could not be searched"):
            expect(page.get_by_role("dialog")).to_contain_text(warning)
        confirm(page, 1)
        expect(page.locator("#result")).to_contain_text("1 of 1 event erased")
        expect(page.locator("#files")).to_contain_text("but the text may remain elsewhere")
    assert stored(visit, "ours", "theirs") == ["theirs"], "what is left"


def test_a_compaction_removes_what_it_previewed_and_waits_for_a_reader_that_lags(visit):
    server, ids = visit.server, ("run-1", "run-2", "run-3")
    post(visit, *ids)
    server.call("POST", "/v1/subscriptions", {"name": "warehouse"})
    post(visit, "unread")
    post(visit, *ids, "unread", stop_time=STOP)
    server.call("POST", "/v1/holds", {"unique_id": "run-3", "reason": "audit"})

    def revisions():
        return sum(row.get("unique_id") in ids for row in server.ask("GET", "/v1/events").lines)

    with visit.page(server.admin_token, "#/cluster") as page:
        press(page, "Compact …")
        page.get_by_role("radio", name="Keep only each event's newest revision").check()
        page.get_by_label("Days of history").fill("30")
        visit.look(page, "compact-policy")
        press(page, "Preview")
        expect(page.get_by_role("dialog")).to_contain_text("the history of the last 30 days")
        expect(page.locator("#preview")).to_contain_text("Nothing would be removed")
        press(page, "Back")
        page.get_by_label("Days of history").fill("")
        press(page, "Preview")
        expect(page.locator("#preview")).to_contain_text(re.compile(r"^2 of [\d,]+ revisions would be removed"))
        expect(page.get_by_role("dialog")).to_contain_text("waits for subscription warehouse: 1 outdated")
        visit.look(page, "compact")
        press(page, "Remove 2 revisions")
        expect(page.locator("input:invalid")).to_have_count(1)
        assert revisions() == 6, "revisions before the confirmation"
        page.get_by_label("I understand").check()
        press(page, "Remove 2 revisions")
        expect(page.locator("#result")).to_contain_text("is complete: 2 revisions removed")
        expect(page.get_by_role("dialog")).to_contain_text("that subscription warehouse had yet to read")
        visit.look(page, "compacted")
        assert revisions() == 4
        press(page, "Close")
        expect(page.locator("#last-compaction")).to_contain_text("2 revisions removed")
        page.goto(visit.address("#/retention"))
        expect(page.locator("#activity")).to_contain_text("2 revisions removed")
        preview(page, ids="run-1")
        expect(page.locator("#preview")).to_contain_text("1 event would be erased.")
        page.clock.set_fixed_time(time.time() + 660)
        confirm(page, 1)
        expect(page.get_by_role("alert")).to_contain_text("preview again")
    assert revisions() == 4, "revisions after an old preview"


def test_the_retention_setting_is_previewed_stored_and_removed_and_overwrites_no_newer_one(visit):
    post(visit, "kept")
    post(visit, "kept-order", application="planoorder")
    server = visit.server

    def current():
        body = server.call("GET", "/v1/retention")
        return (body["policy"], body["every_seconds"], body["periods"])

    with visit.page(server.admin_token, "#/retention") as page:
        expect(page.locator("#schedule")).to_contain_text("All events are kept")
        press(page, "Set how long")
        page.get_by_role("radio", name="frees the most disk space").check()
        page.get_by_label("Days to keep").fill("400")
        page.get_by_text("Delete the events of some applications sooner").click()
        page.get_by_label("planoorder").fill("30")
        visit.look(page, "setting")
        press(page, "Preview")
        expect(page.locator("#preview")).to_contain_text("Nothing would be removed now")
        visit.look(page, "setting-preview")
        assert current() == (None, None, []), "the setting after a preview"
        page.get_by_label("I understand").check()
        press(page, "Save")
        expect(page.locator("#schedule")).to_contain_text("Events of planoorder are deleted after 30 days")
        assert current() == ("expire:400", 86400, ["planoorder:30"])

        press(page, "Set how long")
        expect(page.get_by_label("planoorder")).to_have_value("30")
        press(page, "Preview")
        page.get_by_label("I understand").check()
        server.call("POST", "/v1/retention", {"policy": "expire:500", "every_seconds": 3600, "confirm": True})
        press(page, "Save")
        expect(page.get_by_role("alert")).to_contain_text("changed the setting meanwhile")
        assert current() == ("expire:500", 3600, []), "the other administrator's setting"
        press(page, "Cancel")
        expect(page.locator("#schedule")).to_contain_text("Every hour")
        press(page, "Remove the setting")
        press(page, "Remove")
        expect(page.locator("#schedule")).to_contain_text("All events are kept")
        assert current() == (None, None, []), "the setting after its removal"


@pytest.mark.cluster(**expiring(3))
def test_three_nodes_expire_what_was_previewed_and_a_silent_one_is_named_until_it_is_back(browsing, cluster):
    visit = Visit(browsing, cluster)
    record(cluster, "old-1", "old-2", "old-3", "old-held")
    cluster.call("POST", "/v1/holds", {"unique_id": "old-held", "reason": "audit"})
    cluster.advance(40)
    record(cluster, "recent", "private")
    with visit.page(cluster.admin_token, "#/cluster") as page:
        press(page, "Compact …")
        page.get_by_role("radio", name="frees the most disk space").check()
        page.get_by_label("Days to keep").fill("30")
        press(page, "Preview")
        expect(page.locator("#preview")).to_contain_text(re.compile(r"^3 of \d+ revisions would be removed"))
        page.get_by_label("I understand").check()
        press(page, "Remove 3 revisions")
        expect(page.locator("#result")).to_contain_text("is complete: 3 revisions removed")
        expect(page.locator("#result")).to_contain_text(re.compile(r"The data (grew|shrank) by \d"))
        assert event_ids(cluster) == ["old-held", "recent", "private"], "what is left"
        press(page, "Close")
        page.goto(visit.address("#/retention"))

        follower = next(node["id"] for node in cluster.running_rows() if node["role"] == "follower")
        cluster.kill(follower)
        until(
            lambda: not all(node["reachable"] for node in cluster.status()["nodes"]), 60, "the node is missed"
        )
        preview(page, ids="private")
        confirm(page, 1)
        expect(page.locator("#files")).to_contain_text("on the nodes that answer")
        expect(page.locator("#files")).to_contain_text(f"Node {follower} does not answer and may still have")
        visit.look(page, "erased-silent")
        cluster.start(follower)
        expect(page.locator("#files")).to_contain_text(GONE)
