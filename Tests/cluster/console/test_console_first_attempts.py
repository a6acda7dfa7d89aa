"""Tasks in which the console once misled an administrator who did them for the first time."""

from datetime import UTC, datetime, timedelta

import pytest
from playwright.sync_api import expect
from support.console_browser import download, look_for
from support.console_visit import PASSWORD, press, row_with
from support.harness import until
from support.wire import event, json_lines

MARCH = {"application": "planox2", "script_name": "Imported", "start_time": "2020-03-05T10:00:00Z"}


@pytest.fixture(scope="module")
def march():
    runs = [event(f"march-{number}", **MARCH) for number in range(3)]
    return [*runs, event("march-0", stop_time="2020-03-05T10:01:00Z", **MARCH)]


def fill_hold(page, script):
    press(page, "Hold many events")
    page.get_by_label("Name of the case").fill("Audit")
    page.get_by_label("Reason").fill("audit")
    page.get_by_label("Script").fill(script)
    page.get_by_label("From (").first.fill("2020-03-01")
    page.get_by_label("To", exact=True).fill("2020-03-31")


def add_viewer(visit, email):
    user = {"email": email, "password": PASSWORD, "access": "planox2/viewer"}
    return visit.server.call("POST", "/api/v1/users/create", user)["data"]["id"]


class TestFirstAttempts:
    def test_a_hold_covers_runs_that_were_imported_later(self, visit, march):
        april = MARCH | {"start_time": "2020-04-05T10:00:00Z"}
        visit.server.append([event("april-0", **april), *march, event("april-1", **april)])
        with visit.page(visit.server.admin_token, "#/retention") as page:
            fill_hold(page, "Imported")
            expect(page.locator("#coverage")).to_contain_text("This protects 3 events from deletion.")
            visit.look_twice(page, "hold-imported")
            press(page, "Hold")
            expect(page.locator("#said")).to_have_text("Case Audit holds 3 events")
            press(page, "Erase events")
            page.get_by_role("textbox", name="Event IDs").fill("march-1")
            press(page, "Preview")
            expect(page.locator("#preview")).to_have_text("No event would be erased.")
            expect(page.get_by_role("dialog")).to_contain_text("Under a legal hold, and not erased (1)")
            page.keyboard.press("Escape")
            covers, _, reason = row_with(page, "Audit").get_by_role("cell").all()[1:4]
            expect(covers).to_contain_text("that started from 1 Mar 2020 to 31 Mar 2020")
            expect(reason).to_have_text("audit")
            page.goto(visit.address("#/event/march-1"))
            expect(page.locator("#held")).to_contain_text("on legal hold for “Audit”")
            expect(page.get_by_role("link", name="Erase …")).to_have_count(0)
        erasure = {"unique_id": "march-1", "reason": "test"}
        assert visit.server.ask("POST", "/v1/erasures", erasure).status == 409
        visit.server.call("DELETE", "/v1/case-holds/Audit")

    def test_a_hold_leaves_out_the_events_of_other_dates(self, visit):
        starts = [f"2020-{month}-05T10:00:00Z" for month in ("03", "07", "03")]
        runs = [event(f"mixed-{n}", script_name="Mixed", start_time=start) for n, start in enumerate(starts)]
        visit.server.append(runs)
        with visit.page(visit.server.admin_token, "#/retention") as page:
            fill_hold(page, "Mixed")
            expect(page.locator("#coverage")).to_contain_text("This protects 2 events from deletion.")

    def test_no_way_of_removing_events_is_chosen_for_the_user(self, visit):
        with visit.page(visit.server.admin_token, "#/retention") as page:
            for address, button in (("#/cluster", "Compact …"), ("#/retention", "Set how long")):
                page.goto(visit.address(address))
                press(page, button)
                expect(page.get_by_role("radio")).to_have_count(3)
                expect(page.get_by_role("radio", checked=True)).to_have_count(0)
                press(page, "Preview")
                expect(page.locator("input:invalid")).to_have_count(3)
                press(page, "Cancel")

    def test_a_taken_address_is_refused_in_a_sentence(self, visit):
        add_viewer(visit, "taken@example.com")
        with visit.page(visit.server.admin_token, "#/people") as page:
            press(page, "Add a user")
            page.get_by_label("E-mail address").fill("taken@example.com")
            press(page, "Add")
            expect(page.get_by_role("alert")).to_have_text("Email: another user already has this address.")

    def test_changes_name_a_token_without_its_id(self, visit):
        token = {"kind": "ping", "name": "nas-1", "application": "planox2"}
        made = visit.server.call("POST", "/api/v1/tokens/create", token)["data"]
        with visit.page(visit.server.admin_token, "#/changes") as page:
            expect(row_with(page, "nas-1")).to_contain_text("Created a token")
            expect(row_with(page, "nas-1")).not_to_contain_text(made["id"])
            expect(row_with(page, "nas-1")).not_to_contain_text("made by")

    def test_an_empty_hold_is_not_saved_unasked(self, visit):
        with visit.page(visit.server.admin_token, "#/retention") as page:
            fill_hold(page, "No such script")
            press(page, "Hold")
            expect(page.get_by_role("alert")).to_contain_text("Nothing was held")
            expect(page.locator("#coverage")).to_contain_text("no event")
        assert visit.server.call("GET", "/v1/case-holds")["case_holds"] == []

    def test_times_of_recording_are_labelled(self, visit, march):
        visit.server.append(march)
        with visit.page(visit.server.admin_token, "#/event/march-0") as page:
            expect(page.locator("#history")).to_contain_text("Recorded by Daybook")
            expect(page.locator("#history")).to_contain_text("started 5 Mar 2020")
            expect(page.locator(".around")).to_contain_text("started 5 Mar 2020")
            expect(page.locator('.around a[href$="/march-0"]')).to_have_count(1)
            visit.look(page, "imported-event")

    def test_a_viewer_of_an_application_without_events_is_said_to_see_nothing(self, visit, march):
        visit.server.append([*march, event("unowned")])
        with visit.page(visit.server.admin_token, "#/people") as page:
            press(page, "Add a user")
            choice = page.get_by_role("dialog").locator("select[name=application]")
            choice.select_option("planoauth")
            expect(page.locator("#no-events")).to_contain_text("planoauth has no events. The newest event belongs to no")
            visit.look(page, "viewer-without-events")
            choice.select_option("planox2")
            expect(page.locator("#no-events")).to_be_empty()

    def test_a_login_after_no_access_draws_the_page_and_changes_says_so(self, visit, march):
        visit.server.append(march)
        user = add_viewer(visit, "sam@example.com")
        with visit.page(visit.log_in("sam@example.com"), "#/events") as page:
            expect(row_with(page, "Imported").first).to_be_visible()
            visit.server.call("POST", "/api/v1/users/update", {"id": user, "access": "none"})
            page.reload()
            page.get_by_label("E-mail address").fill("sam@example.com")
            page.get_by_label("Password", exact=True).fill(PASSWORD)
            press(page, "Log in")
            expect(page.get_by_role("dialog")).to_contain_text("has no access")
            expect(page.locator("#health")).to_be_hidden()
            visit.server.call("POST", "/api/v1/users/update", {"id": user, "access": "planox2/viewer"})
            page.get_by_label("Password", exact=True).fill(PASSWORD)
            press(page, "Log in")
            expect(row_with(page, "Imported").first).to_be_visible()

        def reasons():
            rows = visit.server.replay("resource=administration")
            return [row["details"]["reason"] for row in rows if row["action"] == "sessions/refuse"]

        # The ended session's refusal takes the first round of records, so the login's comes later.
        until(lambda: "suspended" in reasons(), 120, "the refused login is recorded", 1)
        with visit.page(visit.server.admin_token, "#/changes") as page:
            for text in ("set to No access", "given again", "Viewer of planox2"):
                expect(page.locator(".changes")).to_contain_text(text)
            expect(row_with(page, "Refused access").first).to_contain_text("Daybook")
            expect(page.locator(".changes")).not_to_contain_text("liaison")
            visit.look(page, "changes-access")

    def test_a_viewer_is_refused_in_words(self, visit):
        add_viewer(visit, "kim@example.com")
        with visit.page(visit.log_in("kim@example.com"), "#/monitors") as page:
            expect(page.locator("main")).to_contain_text("Your access does not include this page.")

    def test_a_refused_target_is_named_in_the_monitor_and_in_notifications(self, visit):
        with visit.page(visit.server.admin_token, "#/monitors") as page:
            press(page, "Monitor all scripts")
            press(page.get_by_role("dialog"), "Add a target")
            page.get_by_label("URL or key").fill(f"{visit.server.url}/topic")
            page.get_by_label("Service").select_option("ntfy")
            press(page, "Add")
            expect(page.locator("#allow-option")).to_have_text("--sink-allow 127.0.0.1")
            expect(page.locator("#test-result")).not_to_contain_text("TLS")
            press(page, "Close")
            expect(page.get_by_role("checkbox", name="ntfy", exact=True)).to_be_checked()
            expect(page.get_by_role("dialog")).to_contain_text("Nobody is told until sending to ntfy works.")
            page.get_by_label("Expected runs").select_option("daily")
            page.get_by_label("Start time").fill("03:00")
            page.get_by_label("Time zone").fill("UTC")
            expect(page.locator(".preview")).to_contain_text("(UTC), which is 0")
            expect(page.locator("#preview:not(.old) #preview-due")).to_be_visible()
            visit.look(page, "monitor-refused-target")
            page.goto(visit.address("#/notifications"))
            expect(page.locator("#warnings")).to_contain_text("ntfy")
            expect(page.locator("main")).not_to_contain_text("nothing to report")

    def test_the_retention_preview_says_why_imported_events_stay(self, visit, march):
        visit.server.append(march)
        with visit.page(visit.server.admin_token, "#/cluster") as page:
            dialog = page.get_by_role("dialog")
            press(page, "Compact …")
            page.get_by_role("radio", name="frees the most disk space").check()
            page.locator("[name=days]").fill("180")
            press(page, "Preview")
            expect(dialog).to_contain_text("imported history stays for the whole period after its import")
            expect(dialog).to_contain_text("it is recorded as new")
            visit.look(page, "retention-imported")
            press(page, "Back")
            page.locator("[name=days]").fill("9000")
            press(page, "Preview")
            expect(dialog).to_contain_text("more than 9,000 days ago")

    def test_a_search_for_a_person_finds_what_somebody_else_changed_later(self, visit):
        changes = (("order-1", "maria"), ("order-1", "tom"), ("order-2", "lea"), ("order-3", "lea"))
        for name, user in (*changes, ("order-3", "tom")):
            visit.server.append([event(name, application="planox2", notes=[{"user": user}])])
        with visit.page(visit.server.admin_token, "#/events") as page:
            earlier = page.locator("#earlier-matches")
            look_for(page, "lea")
            expect(earlier).to_contain_text("1 more event has a match in an earlier revision")
            expect(earlier.get_by_role("link")).to_contain_text("order-3")
            visit.look_twice(page, "earlier-matches")
            look_for(page, "user:maria")
            expect(page.get_by_label("Search events")).to_have_value("notes.user:maria")
            expect(earlier.get_by_role("link")).to_contain_text("order-1")
            expect(page.locator("main")).not_to_contain_text("Nothing matches")
            earlier.get_by_role("link").click()
            expect(page.locator("#history")).to_contain_text("maria")

    def test_a_failure_that_was_corrected_later_shows_as_of_its_moment(self, visit):
        failed, _ = visit.server.append(
            event("corrected", application="planox2", notes=[{"outcome": name}]) for name in ("failed", "ok")
        )
        address = f"#/events?query=outcome:failed&f=as_of:{failed['recorded_at']}"
        with visit.page(visit.server.admin_token, address) as page:
            row = page.locator('tr[data-id="corrected"]')
            expect(row).to_be_visible()
            expect(page.locator("#summary")).to_contain_text("failed")
            visit.look(page, "as-of")
            page.locator("#export").click()
            assert "corrected" in download(page, "ndjson").read_text()
            page.go_back()
            page.get_by_role("link", name="Back to now").click()
            expect(row).to_have_count(0)
            press(page, "As of …")
            page.get_by_label("as Daybook knew them").first.fill("2021-01-01")
            visit.save(page, "as-of-dialog")
            press(page, "Add")
            expect(page.locator("#past")).to_contain_text("as of 1 Jan 2021")
            expect(page.get_by_text("Nothing matches.")).to_be_visible()

    def test_pasted_text_with_a_colon_can_still_be_found(self, visit):
        visit.server.append([event("pasted", application="planox2", notes=["reason:timeout"])])
        with visit.page(visit.server.admin_token, "#/events?query=reason:timeout") as page:
            page.get_by_role("link", name="Look for the text").click()
            expect(page.locator('tr[data-id="pasted"]')).to_be_visible()

    def test_changes_describe_an_archive_of_an_import_by_its_moment(self, visit, march):
        visit.server.append(march)
        period = "f=since:2020-03-01T00:00:00Z&f=until:2020-04-01T00:00:00Z"
        with visit.page(visit.server.admin_token, f"#/export?{period}") as page:
            download(page, "complete")
            page.goto(visit.address("#/changes"))
            expect(row_with(page, "Exported events").first).to_contain_text("complete signed archive of events that")

    def test_a_target_says_how_its_name_is_saved_and_what_is_wrong_with_its_url(self, visit):
        with visit.page(visit.server.admin_token, "#/monitors") as page:
            press(page, "Add a target")
            page.get_by_label("URL or key").fill("https://ntfy.example.com/")
            page.get_by_label("Name of the target").fill("Pat's phone")
            expect(page.get_by_role("dialog")).to_contain_text("save the name as “pat-s-phone”")
            page.get_by_label("Send a test message").uncheck()
            press(page, "Add")
            expect(page.get_by_role("alert")).to_contain_text("Check what you pasted: ntfy needs")


def test_no_page_looks_calm_about_missing_runs_that_have_no_alert(visit):
    starts = [(datetime.now(UTC) - timedelta(days=days)).isoformat() for days in range(25, 2, -1)]
    runs = [event(start, script_name="Stopped", start_time=start, stop_time=start) for start in starts]
    visit.server.run("append", "-", "--no-alerts", "--application", "planox2", input=json_lines(runs).decode())
    visit.server.run("monitor", "create", "all", "--all-scripts", "--notify", "ops@example.com", "--from", "a@example.com")
    with visit.page(visit.server.admin_token, "#/monitors") as page:
        page.get_by_role("link", name="the Scripts page shows 1 problem").click()
        page.get_by_role("link", name="Stopped", exact=True).first.click()
        expect(page.locator("#alerts")).to_contain_text("No alert has been raised for the missing runs.")


@pytest.mark.parametrize("words", ["deleted", "Deletions", "deleted records", "Who deleted customers?"])
@pytest.mark.one_in(2)
def test_words_that_find_nothing_show_similar_events(visit, words):
    visit.server.append([event("gone", script_name="Delete customer", notes=[{"user": "<b>dora"}])])
    with visit.page(visit.server.admin_token, "#/events") as page:
        look_for(page, words)
        similar = page.locator(".similar", has_text="Delete customer: gone")
        expect(similar).to_contain_text("user: <b>dora")
        expect(page.locator(".empty")).to_contain_text("Nothing matches exactly")
        visit.look_twice(page, "similar-matches")
        similar.get_by_role("link", name="Show all").click()
        expect(page.locator('tr[data-id="gone"]')).to_be_visible()


def test_a_script_is_muted_on_its_page_in_every_monitor(visit):
    now = datetime.now(UTC).isoformat()
    visit.server.append([event(name, script_name=name, start_time=now, stop_time=now) for name in ("Loud", "Other")])
    names = ("first", "second")
    for name in names:
        visit.server.run("monitor", "create", name, "--all-scripts", "--notify", "ops@example.com", "--from", "a@example.com")

    def muted(name):
        return [quiet["script_name"] for quiet in visit.server.call("GET", f"/v1/monitors/{name}").get("quiet_times", [])]

    with visit.page(visit.server.admin_token, "#/monitors") as page:
        press(page, "Mute first")
        page.get_by_role("dialog").get_by_label("Script").select_option("Other")
        press(page.get_by_role("dialog"), "Mute")
        expect(page.locator("#said")).to_contain_text("Other is muted until")
        page.goto(visit.address("#/scripts"))
        page.get_by_role("link", name="Loud", exact=True).click()
        press(page.locator("#alerts"), "Mute")
        visit.look_twice(page, "mute-script")
        press(page.get_by_role("dialog"), "Mute")
        expect(page.locator("#alerts")).to_contain_text("Script Loud is muted until")
        expect(page.locator("#alerts")).not_to_contain_text("Other")
        visit.look_twice(page, "muted-script")
        assert [muted(name) for name in names] == [["Other", "Loud"], ["Loud"]]
        press(page, "Unmute")
        expect(page.locator("#alerts")).not_to_contain_text("is muted")
        assert [muted(name) for name in names] == [["Other"], []]


@pytest.mark.parametrize(("every", "late"), [("1m", "5 minutes"), ("3h", "15 minutes"), ("7d", "2 hours")])
def test_a_monitor_says_how_late_a_run_may_be(visit, every, late):
    visit.server.run("monitor", "create", f"every-{every}", "--every", every, "--query", "script:none")
    with visit.page(visit.server.admin_token, "#/monitors") as page:
        expect(row_with(page, f"every-{every}")).to_contain_text(f"missed once it is {late} late")
