"""Giving a colleague access in the console, changing it, and taking it away."""

import re

import pytest
from playwright.sync_api import expect
from support.console_browser import ROWS
from support.console_visit import PASSWORD, press, row_with
from support.wire import event

EMAIL = "vera@example.com"


def log_in(page, email, password):
    page.get_by_label("E-mail address").fill(email)
    page.get_by_label("Password").fill(password)
    press(page, "Log in")


def change(page, level, application=None):
    press(row_with(page, EMAIL), "Change")
    page.get_by_role("radio", name=re.compile(f"^{level}")).check()
    if application:
        page.get_by_role("combobox", name="Application").select_option(label=application)
    press(page.get_by_role("dialog"), "Change")
    if level != "No access":
        press(page, "Close")
    expect(row_with(page, EMAIL)).to_contain_text(level)


class TestColleague:
    @pytest.fixture(scope="class")
    @classmethod
    def page(cls, visit):
        """The administrator's."""
        visit.server.run("application", "create", "shop", "--name", "Web shop")
        visit.server.append([event("sold", application="shop"), event("paid", application="planox2")])
        with visit.page(visit.server.admin_token, "#/people") as opened:
            yield opened

    @pytest.fixture(scope="class")
    @classmethod
    def password(cls, visit, page):
        """Adds a viewer, who gets the password that the console proposes."""
        visit.look(page, "people-empty")
        press(page, "Add a user")
        page.get_by_label("E-mail address").fill(EMAIL)
        expect(page.get_by_role("radio", name=re.compile("^Viewer"))).to_be_checked()
        page.get_by_role("combobox", name="Application").select_option(label="Web shop (shop)")
        visit.look_twice(page, "add-viewer")
        press(page, "Add")
        login = page.locator("#new-login").inner_text()
        visit.look(page, "added-viewer")
        press(page, "Done")
        expect(row_with(page, EMAIL)).to_contain_text("Viewer of Web shop (shop)")
        return login.split()[-1]

    @pytest.mark.parametrize("remembered", ["", "planox2", "deleted"])
    def test_a_viewer_logs_in_at_once_and_sees_one_application(self, visit, password, remembered):
        with visit.page("", "#/events") as own:
            own.evaluate("(slug) => localStorage.setItem('application', slug)", remembered)
            own.reload()
            log_in(own, EMAIL, password)
            expect(own.locator(ROWS)).to_have_count(1)
            expect(own.locator(ROWS)).to_have_attribute("data-id", "sold")
            token = own.evaluate("sessionStorage.token")
        assert visit.ask(token, "/api/v1/audit_events_fmp/create", event("new")).status == 403

    def test_another_user_does_not_get_the_page_of_an_ended_session(self, visit, password):
        visit.add_user("root@example.com", cluster_administrator=True)
        token = visit.log_in("root@example.com", PASSWORD)
        with visit.page(token, "#/people") as own:
            expect(row_with(own, EMAIL)).to_be_visible()
            visit.look_twice(own, "people-users")
            press(row_with(own, EMAIL), "Delete")
            visit.ask(token, "/api/v1/sessions/delete", {"token": token})
            press(own.get_by_role("dialog"), "Delete")
            expect(own.get_by_role("heading", name="Your session is over")).to_be_visible()
            log_in(own, EMAIL, password)
            expect(own.locator("#user")).to_have_text(EMAIL)
            expect(own.locator("main")).to_contain_text("Your access does not include this page")
            expect(own.locator("body")).not_to_contain_text("root@example.com")

    def test_access_is_changed_taken_away_and_given_again(self, visit, page, password):
        with visit.page("", "#/events") as own:
            log_in(own, EMAIL, password)
            expect(own.locator(ROWS)).to_have_count(1)
            change(page, "Editor")
            expect(row_with(page, EMAIL)).to_contain_text("Editor of Web shop")
            change(page, "No access")
            own.reload()
            expect(own.get_by_role("dialog")).to_contain_text("Log in")
            log_in(own, EMAIL, password)
            expect(own.get_by_role("dialog").get_by_role("alert")).to_contain_text("This user has no access")
        change(page, "Viewer", "Web shop (shop)")
        expect(row_with(page, EMAIL)).to_contain_text("Viewer of Web shop")


def test_an_administrator_of_one_application_is_offered_no_access_only_where_it_ends_access(visit):
    for name, level in (("olga", "administrator"), ("plain", "viewer"), ("full", "viewer")):
        visit.add_user(f"{name}@example.com", records=None, access=f"planox2/{level}")
    full = next(user for user in visit.rows("users") if user["email"] == "full@example.com")
    visit.server.call("POST", "/api/v1/users/update", {"id": full["id"], "cluster_administrator": True})
    with visit.page(visit.log_in("olga@example.com"), "#/people") as page:
        press(row_with(page, "full@example.com"), "Change")
        expect(page.get_by_role("radio", name="Custom")).to_be_visible()
        expect(page.get_by_role("radio", name="No access")).to_have_count(0)
        press(page, "Cancel")
        press(row_with(page, "plain@example.com"), "Change")
        page.get_by_role("radio", name="No access").check()
        press(page.get_by_role("dialog"), "Change")
        expect(page.get_by_role("dialog")).to_have_count(0)
    assert visit.log_in("plain@example.com") == "", "the login is refused"
