"""The console's first visit, logins, passwords and tokens."""

import subprocess
from datetime import UTC, datetime, timedelta

from playwright.sync_api import expect
from support.console_visit import PASSWORD, press, row_with
from support.harness import until
from support.wire import event


def run_command(page):
    """Runs the command that the page offers, as a user would."""
    command = page.locator("#command").inner_text()
    return subprocess.run(
        ["sh", "-c", command], capture_output=True, text=True, check=True, timeout=60
    ).stdout


def log_in(page, email, password=PASSWORD):
    page.get_by_label("E-mail address").fill(email)
    page.get_by_label("Password").fill(password)
    press(page, "Log in")


class TestFirstVisit:
    def test_each_first_step_can_be_skipped_and_taken_up_later(self, visit):
        with visit.page(visit.server.admin_token, "") as page:
            expect(page).to_have_url(visit.address("#/welcome"))
            for step in ("user", "zone", "token"):
                press(page.locator(f"#step-{step}[open]"), "Skip")
            expect(page.locator("#command")).to_contain_text("$DAYBOOK_TOKEN")
            page.reload()
            expect(page.locator("#step-user summary")).to_contain_text("Skipped")
            page.locator("#step-user summary").click()
            expect(page.get_by_label("E-mail address")).to_be_visible()
        assert (visit.rows("users"), len(visit.rows("tokens"))) == ([], 1), "what skipping has created"

    def test_the_first_visit_leads_to_a_user_a_zone_a_token_and_an_event(self, visit):
        """The first visit leads to a user, a zone, a token and an event that colleagues see."""
        server = visit.server
        with visit.page("", "") as page:
            expect(page.get_by_role("dialog")).not_to_contain_text("no users")
            page.get_by_text("Forgot your password?").click()
            expect(page.get_by_text("daybook token reset")).to_be_visible()
            visit.look(page, "login")
            press(page, "Use a token")
            expect(page.get_by_role("dialog")).to_contain_text("/var/lib/daybook/admin-token")
            page.get_by_label("Token").fill("dbk_admin_€")
            press(page, "Log in")
            expect(page.get_by_role("alert")).to_contain_text("This token is not valid")
            visit.look(page, "login-token")
            page.get_by_label("Token").fill(server.admin_token)
            press(page, "Log in")

            page.get_by_label("E-mail address").fill("ada@example.com")
            page.get_by_label("Password, 8").fill(PASSWORD)
            page.get_by_label("Type it again").fill("another-password")
            press(page, "Create the user")
            expect(page.get_by_role("alert")).to_contain_text("differ")
            visit.look(page, "welcome-user")
            page.get_by_label("Type it again").fill(PASSWORD)
            press(page, "Create the user")
            expect(page.locator("#step-zone[open]").get_by_label("Time zone")).to_have_value("Europe/Vienna")
            expect(page.locator("#user")).to_have_text("ada@example.com")
            assert server.admin_token not in page.evaluate(
                "JSON.stringify([sessionStorage, localStorage])"
            ), "the token stays"
            assert [user["cluster_administrator"] for user in visit.rows("users")] == [True]

            page.reload()
            page.get_by_label("Name of your application").fill("Orders")
            page.get_by_label("Order of dates").select_option("dmy")
            visit.look(page, "welcome-zone")
            press(page, "Save")
            press(page, "Make the token")
            expect(page.locator("#arrival")).to_contain_text("Waiting for an event of planox2")
            stored = server.call("POST", "/api/v1/applications/read", {"slug": "planox2"})["data"]
            assert (stored["name"], stored["time_zone"], stored["date_order"]) == ("Orders", "Europe/Vienna", "dmy")
            expect(page.locator("#step-zone > summary")).to_contain_text("Orders (planox2), Europe/Vienna")

            server.append([event("without-application")])
            expect(page.locator("#arrival")).to_contain_text("belongs to no application")
            visit.look(page, "welcome-waiting")
            assert '"Recorded."' in run_command(page), "the command records no event"
            expect(page.locator("#arrival")).to_contain_text("An event has arrived.")
            visit.look(page, "welcome-arrived")
        visit.add_user("ben@example.com")
        seen = visit.ask(visit.log_in("ben@example.com"), "/v1/events").lines
        assert [row["script_name"] for row in seen] == ["Test"], "what a colleague sees"

    def test_a_login_can_name_its_application_and_says_if_it_is_wrong(self, visit):
        with visit.page("", "#/cluster") as page:
            expect(page.get_by_label("Application")).to_be_hidden()
            press(page, "More login options")
            page.get_by_label("Application").fill("nope")
            log_in(page, "ben@example.com")
            expect(page.get_by_role("alert")).to_contain_text('There is no application "nope"')
            visit.look(page, "login-application")
            page.get_by_label("Application").fill("planoorder")
            press(page, "Log in")
            for _ in ("typed", "remembered"):
                page.locator("#user").click()
                expect(page.get_by_role("dialog")).to_contain_text("Application: planoorder")
                press(page, "Log out")
                log_in(page, "ben@example.com")

    def test_only_a_demo_takes_a_token_from_a_link_and_no_history_keeps_it(self, visit):
        link = f"#/login?token={visit.server.admin_token}"
        with visit.page("", link) as page:
            expect(page.get_by_role("dialog")).to_contain_text("Only a demo server accepts a token from a link")
            expect(page).to_have_url(visit.address(""))
            assert page.evaluate("sessionStorage.token ?? ''") == "", "the stored token"
            page.route("**/settings.json", lambda route: route.fulfill(json={"demo": "true"}))
            page.goto("about:blank")
            page.goto(visit.address(link))
            expect(page.locator("#user")).to_have_text("founding administrator")
            history = page.evaluate("navigation.entries().map((entry) => entry.url).join()")
            assert "dbk_" not in history, f"the history has a token: {history}"

    def test_an_employee_changes_the_own_password_and_all_earlier_sessions_end(self, visit):
        elsewhere, here = visit.log_in("ben@example.com"), visit.log_in("ben@example.com")
        with visit.page(here, "#/cluster") as page:
            page.locator("#user").click()
            visit.look(page, "menu")
            press(page, "Change password")
            page.get_by_label("Current password").fill("not-the-password")
            page.get_by_label("New password").fill("ein neues Paßwort")
            page.get_by_label("Type it again").fill("ein neues Paßwort")
            press(page, "Change")
            expect(page.get_by_role("dialog").get_by_role("alert")).to_have_text(
                "The current password is wrong."
            )
            visit.look(page, "password")
            page.get_by_label("Current password").fill(PASSWORD)
            press(page, "Change")
            expect(page.get_by_role("dialog")).to_contain_text("on other devices, log in again")
            visit.look(page, "password-changed")
            tokens = (elsewhere, here, page.evaluate("sessionStorage.token"))
            assert [visit.ask(token, "/v1/self").status for token in tokens] == [401, 401, 200]
        assert visit.log_in("ben@example.com", "ein neues Paßwort"), "the new password does not work"


def test_a_user_without_a_password_cannot_log_in_and_forms_offer_only_what_is_allowed(visit):
    visit.server.call("POST", "/api/v1/users/create", {"email": "cleo@example.com", "records": ["employee"]})
    with visit.page(visit.server.admin_token, "#/people") as page:
        expect(row_with(page, "cleo@example.com")).to_contain_text("no password: cannot log in")
    visit.add_user("dan@example.com", roles=["planox2/administrator"])
    with visit.page(visit.log_in("dan@example.com"), "#/people") as page:
        press(row_with(page, "dan@example.com"), "Change")
        expect(page.get_by_label("New password")).to_have_count(0)
        page.get_by_label("planox2/liaison", exact=True).check()
        press(page.get_by_role("dialog"), "Change")
        expect(page.locator(".access-changes")).to_contain_text("still has the role employee")
        press(page, "Close")
        expect(row_with(page, "dan@example.com")).to_contain_text("Viewer of")
        press(page, "Make a token")
        expect(page.get_by_role("radio")).to_have_count(4)
        expect(page.get_by_label("Administer")).to_have_count(0)
    visit.add_user("emil@example.com")
    with visit.page(visit.log_in("emil@example.com"), "#/people") as page:
        expect(page.get_by_role("heading", level=1)).to_have_text("You may not see this")
    role = {"application": "planox2", "slug": "support", "permissions": ["users/index", "users/update"]}
    visit.server.call("POST", "/api/v1/roles/create", role)
    visit.add_user("sam@example.com", roles=["planox2/support"])
    with visit.page(visit.log_in("sam@example.com"), "#/people") as page:
        press(row_with(page, "sam@example.com"), "Change")
        expect(page.get_by_label("New password")).to_be_visible()


def test_the_token_of_a_preset_does_what_its_name_says_and_its_command_works(visit):
    # Whether the token posts, searches and lists users.
    expected = {
        "Post events": [True, False, False],
        "Read and search": [False, True, False],
        "Post and read": [True, True, False],
        "Administer": [True, True, True],
    }
    with visit.page(visit.server.admin_token, "#/people") as page:
        for number, (preset, abilities) in enumerate(expected.items()):
            press(page, "Make a token")
            expect(page.get_by_label("For the application")).to_have_value("planox2")
            expect(page.get_by_role("checkbox")).to_have_count(0)
            page.get_by_label("Name of the token").fill(f"preset {number}")
            page.get_by_role("radio", name=preset).check()
            if number == 1:
                visit.look(page, "token")
            press(page, "Make")
            token = page.locator("#secret").inner_text()
            output = run_command(page)
            assert '"sequence"' in output or '"permissions"' in output, f"the command of {preset}: {output}"
            if number == 0:
                visit.look(page, "token-secret")
            press(page, "I have it")
            requests = {
                "audit_events_fmp/create": event(f"preset-{number}"),
                "audit_events_fmp/index": {"page.size": 1},
                "users/index": {"page.size": 1},
            }
            statuses = [visit.ask(token, f"/api/v1/{route}", body).status for route, body in requests.items()]
            assert statuses == [200 if allowed else 403 for allowed in abilities], f"what {preset} allows"
            expect(row_with(page, f"preset {number}")).to_contain_text(preset)


def test_tokens_expire_when_the_form_says_and_the_list_marks_them(visit):
    end = datetime.now(UTC) + timedelta(seconds=5)
    brief = {"application": "planox2", "name": "brief", "expires_at": f"{end:%Y-%m-%dT%H:%M:%SZ}"}
    secret = visit.server.call("POST", "/api/v1/tokens/create", brief)["data"]["token"]
    with visit.page(visit.server.admin_token, "#/people") as page:
        for name, lifetime in (("auditor", "On a date"), ("trial", "In 7 days")):
            press(page, "Make a token")
            page.get_by_label("Name of the token").fill(name)
            page.get_by_label("Expires").select_option(label=lifetime)
            if name == "auditor":
                page.get_by_label("Last day").fill("2090-07-31")
                page.get_by_role("radio", name="Custom").check()
                visit.look(page, "token-custom")
            press(page, "Make")
            expect(page.get_by_role("dialog")).to_contain_text("It expires on")
            press(page, "I have it")
        ends = {row["name"]: row.get("expires_at") for row in visit.rows("tokens")}
        assert ends["auditor"] == "2090-07-31T21:59:59.000000Z", "the end of that day in Vienna"
        until(lambda: visit.ask(secret, "/v1/self").status == 401, 60, "the token expires")
        page.reload()
        expect(row_with(page, "brief")).to_contain_text("expired")
        expect(row_with(page, "trial")).to_contain_text("soon")
        expect(row_with(page, "auditor")).not_to_contain_text("soon")
        visit.look(page, "people")


def test_revoking_the_last_full_token_warns_and_changes_shows_a_reset(visit):
    visit.add_user("ada@example.com", cluster_administrator=True)
    with visit.page(visit.log_in("ada@example.com"), "#/people") as page:
        dialog = page.get_by_role("dialog")
        press(row_with(page, "founding administrator"), "Revoke")
        expect(dialog).to_contain_text("daybook token reset")
        visit.look(page, "revoke-last-token")
        visit.server.offline("token", "reset", "--data", visit.server.data())
        page.reload()
        press(row_with(page, "founding administrator"), "Revoke")
        expect(dialog).not_to_contain_text("daybook token reset")
        press(dialog, "Cancel")
        page.goto(visit.address("#/changes"))
        expect(row_with(page, "token-reset")).to_contain_text("administrator (reset on node 1)")
        visit.save(page, "changes-token-reset")
