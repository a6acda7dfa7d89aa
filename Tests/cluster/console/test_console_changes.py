"""The page Changes with its search and its erasures, and what the page People says of use, tokens and gains."""

import re
from datetime import UTC, datetime, timedelta

import pytest
from playwright.sync_api import expect
from support.console_histories import MARKUP
from support.console_visit import press, row_with
from support.harness import until
from support.ports import allocate
from support.wire import event

SEARCH = "audit_events_fmp/index"


def api(server, route, **parameters):
    return server.call("POST", f"/api/v1/{route}", parameters)["data"]


def recorded(server, action):
    return server.ask("GET", f"/v1/events?resource=administration&unique_id={action}").lines


def shows(page, *actions):
    """The rows are of these actions, the newest first."""
    cells = page.locator(".changes td:nth-child(3) > span")
    expect(cells).to_have_count(len(actions))
    for place, action in enumerate(actions):
        expect(cells.nth(place)).to_have_attribute("title", action)


def look_for(page, text):
    page.get_by_label("Search changes").fill(text)
    page.keyboard.press("Enter")


@pytest.fixture(scope="class")
def page(visit, server):
    with visit.page(server.admin_token, "#/changes") as opened:
        yield opened


class TestChanges:
    def test_a_row_has_old_and_new_values_and_the_address_as_text(self, visit, server, page):
        visit.add_user("ana@example.com", first_name="Ana", last_name="Berg")
        role = {"application": "planoorder", "slug": "reader"}
        api(server, "roles/create", **role, permissions=[SEARCH])
        api(server, "roles/update", **role, reach="all", name=MARKUP, permissions=[SEARCH, "events/replay"])
        api(server, "users/update", id="ana@example.com", password="another-password")
        server.call("POST", "/v1/monitors", {"name": "nightly", "query": "script:Nightly"})
        page.reload()
        row = row_with(page, "Changed a role")
        reach = "applies to: this application → all applications"
        for text in (reach, f"permissions: {SEARCH} → ", f"→ {MARKUP}", "from 127.0.0.1"):
            expect(row).to_contain_text(text)
        expect(row_with(page, "Changed a user").get_by_role("cell").last).to_have_text("password: changed")
        expect(page.locator(".changes img, .changes script")).to_have_count(0)
        visit.look(page, "changes")

    def test_a_text_is_found_in_details_names_and_addresses(self, page):
        for text, actions in (
            ("script:nightly", ["monitors/create"]),
            ("ANA@example", ["users/update", "users/create"]),
            ("changed a role", ["roles/update"]),
        ):
            look_for(page, text)
            shows(page, *actions)
        expect(page.get_by_label("Search changes")).to_be_focused()
        look_for(page, '") OR (')
        expect(page.get_by_text("No change matches.")).to_be_visible()
        look_for(page, "127.0.0.1")
        expect(row_with(page, "Changed a role")).to_be_visible()

    def test_the_link_keeps_kind_application_and_time(self, visit, page):
        page.get_by_role("link", name="Show all changes").click()
        expect(page.get_by_label("Search changes")).to_have_value("")
        page.get_by_label("Kind of change").select_option(label="Monitors and alerts")
        shows(page, "monitors/create")
        page.get_by_label("Kind of change").select_option(label="Users, tokens and roles")
        expect(row_with(page, "Changed a user")).to_be_visible()
        page.get_by_label("Application").select_option("planoorder")
        shows(page, "roles/update", "roles/create")
        later = f"{datetime.now(UTC) + timedelta(days=2):%Y-%m-%d}"
        page.get_by_label("To", exact=True).fill(later)
        press(page, "Search")
        expect(page).to_have_url(re.compile(r"\?kind=access&application=planoorder&until="))
        page.reload()
        shows(page, "roles/update", "roles/create")
        expect(page.get_by_label("To", exact=True)).to_have_value(later)
        visit.look(page, "changes-filtered")
        page.get_by_label("From", exact=True).fill(later)
        page.get_by_label("To", exact=True).fill("")
        press(page, "Search")
        expect(page.get_by_text("No change matches.")).to_be_visible()
        page.go_back()
        shows(page, "roles/update", "roles/create")
        page.goto(visit.address("#/changes?kind=constructor&since=never"))
        expect(row_with(page, "Created a monitor")).to_be_visible()

    def test_an_erasure_is_one_row(self, visit, server, page):
        ids = [f"person-{number}" for number in range(351)]
        server.append([event(unique_id) for unique_id in ids])
        server.call("POST", "/v1/erasures", {"unique_id": ids[0], "reason": "Request 6"})
        until(lambda: recorded(server, "audit_events_fmp/remove"), 60, "the first removal")
        server.call("POST", "/v1/erasures/batch", {"unique_ids": ids[1:], "reason": "Request 7"})
        until(lambda: len(recorded(server, "audit_events_fmp/remove")) > 1, 60, "the second removal")
        page.goto(visit.address("#/changes?kind=erasures"))
        shows(page, "audit_events_fmp/erase", "audit_events_fmp/erase")
        expect(row_with(page, "Request 6")).to_contain_text("Erased 1 event")
        row = row_with(page, "Request 7")
        expect(row).to_contain_text(re.compile("Erased 350 events.*last deleted from disk"))
        row.locator("summary").click()
        expect(row.get_by_role("listitem").filter(has_text="Erased an event")).to_have_count(350)
        visit.look(page, "changes-erasure")

    def test_refused_logins_and_changes_of_members_are_in_words(self, visit, server, page):
        assert not visit.log_in("ana@example.com", "not-her-password")
        server.run("member", "add", "2", "--address", f"127.0.0.1:{allocate(1)}")
        server.run("member", "delete", "2")
        until(lambda: recorded(server, "sessions/refuse"), 120, "the record of the refusal")
        page.goto(visit.address("#/changes"))
        expect(row_with(page, "Refused logins")).to_contain_text(
            re.compile("ana@example.com.*1 attempt because the password was wrong")
        )
        for words in ("Added a node", "Removed a node"):
            expect(row_with(page, words)).to_contain_text("address: 127.0.0.1:")
        visit.look(page, "changes-refusals")


class TestPeople:
    @pytest.mark.parametrize("action", ["Delete", "Change"])
    def test_the_tokens_of_a_deleted_or_suspended_user_can_be_revoked(self, visit, server, page, action):
        email = f"{action.lower()}@example.com"
        visit.add_user(email, cluster_administrator=True)
        session = visit.log_in(email)
        admin, sender = (
            visit.ask(session, "/api/v1/tokens/create", token).json["data"]["token"]
            for token in (
                {"kind": "admin", "name": "laptop", "permissions": ["*"], "application": "planox2"},
                {"name": MARKUP, "application": "planox2", "permissions": ["audit_events_fmp/create"]},
            )
        )
        page.goto(visit.address("#/people"))
        page.reload()
        press(row_with(page, email), action)
        dialog = page.get_by_role("dialog")
        if action == "Change":
            dialog.get_by_role("radio", name="No access").check()
        press(dialog, action)
        expect(dialog.get_by_role("heading")).to_have_text(f"1 token that {email} made still works")
        assert [visit.ask(token, "/v1/self").status for token in (admin, sender)] == [401, 200]
        expect(dialog.get_by_label(MARKUP)).not_to_be_checked()
        visit.look(page, f"tokens-after-{action.lower()}")
        # The deleted user's token stays for the next step.
        if action == "Change":
            dialog.get_by_label(MARKUP).check()
            press(dialog, "Revoke")
        else:
            page.keyboard.press("Escape")
        expect(dialog).to_have_count(0)
        assert visit.ask(sender, "/v1/self").status == (401 if action == "Change" else 200)

    def test_users_and_tokens_show_their_last_use(self, visit, server, page):
        visit.add_user("new@example.com")
        visit.add_user("eva@example.com")
        assert visit.log_in("eva@example.com")
        until(lambda: any(row["last_used_on"] for row in visit.rows("tokens")), 120, "a token's use")
        page.reload()
        uses = page.locator('td[data-title="Last used"]')
        expect(row_with(page, "new@example.com").locator(uses)).to_have_text("no use recorded")
        for name in ("eva@example.com", "you are using it"):
            expect(row_with(page, name).locator(uses)).to_have_text(re.compile(r"^\d+ \w+ \d{4} \(UTC\)$"))
        expect(page.get_by_text("made by a deleted user")).to_have_count(1)
        visit.look(page, "last-use")

    def test_a_widened_role_says_who_gains_what(self, visit, server, page):
        api(server, "roles/create", application="planoorder", slug="exporter", permissions=["events/export"])
        api(server, "users/update", id="eva@example.com", roles=["planoorder/exporter"])
        page.reload()
        page.get_by_role("heading", name="Roles").click()
        press(
            page.get_by_role("row").filter(has=page.get_by_role("cell", name="exporter", exact=True)),
            "Change",
        )
        dialog = page.get_by_role("dialog")
        dialog.get_by_label("Events of").select_option("all")
        press(dialog, "Change")
        gain = "1 user with the role exporter may now also use, in all applications: events/export"
        expect(dialog.get_by_role("listitem")).to_have_text(["gains events/export for all applications, by a role in planoorder"])
        visit.look(page, "role-gains")
        press(dialog, "Close")
        page.get_by_role("link", name="Changes").click()
        expect(row_with(page, "Changed a role")).to_contain_text(gain)
