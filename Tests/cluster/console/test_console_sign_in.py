"""Setting up a provider in the console, and logging in at a real glewlwyd."""

import contextlib
import re
from urllib.parse import parse_qsl, urlencode, urlsplit

import pytest
from playwright.sync_api import TimeoutError as PlaywrightTimeout
from playwright.sync_api import expect
from support import ports
from support.console_histories import MARKUP
from support.console_visit import PASSWORD, Visit, press, row_with
from support.glewlwyd import CLIENT_ID, CLIENT_SECRET, USER_PASSWORD, glewlwyd
from support.harness import until
from support.nginx import nginx
from support.wire import event

LOG_IN = "Log in with Acme"
UNEXPECTED = "This login did not begin in this tab"


@pytest.fixture(scope="class")
def provider(scratch):
    with glewlwyd(scratch / "glewlwyd") as started:
        yield started


@pytest.fixture(scope="class")
def visit(browsing, start_cluster, provider):
    """A server that the provider knows. It does not know the provider yet."""
    started = Visit(browsing, start_cluster(serve=True, flags=provider.flags))
    register(provider, started.address(""))
    yield started
    started.server.assert_healthy()


@pytest.fixture(scope="class")
def configured(visit, provider):
    configure(visit.server, provider, visit.address(""))


def register(provider, console):
    provider.add_client(console)
    for name, groups in {"ada": ["staff", MARKUP], "bob": ["staff"], "eve": ["guests"]}.items():
        provider.add_user(name, groups)


def configure(server, provider, console):
    client = {"client_id": CLIENT_ID, "client_secret": CLIENT_SECRET, "redirect_uri": console}
    mapping = [{"value": "staff", "application": "planox2", "role": "employee"}]
    server.call("PUT", "/v1/sso", {"issuer": provider.issuer, "label": "Acme", "mapping": mapping, **client})


@contextlib.contextmanager
def opened(browsing, address, token=""):
    """Only the browser ignores the provider's authority. The gateway checks it."""
    with browsing.page(token, bypass_csp=True, ignore_https_errors=True) as page:
        page.goto(address)
        yield page


def enter_password(page, name):
    """The provider's late responses can reset its form, so this repeats until it has taken the login."""
    username, password = page.get_by_placeholder("Your username"), page.get_by_placeholder("Your password")
    username.wait_for()

    def is_taken():
        page.wait_for_load_state("networkidle")
        with contextlib.suppress(PlaywrightTimeout):
            if username.is_visible():
                username.fill(name, timeout=5_000)
                password.fill(USER_PASSWORD, timeout=5_000)
                page.get_by_role("button", name="OK", exact=True).click(timeout=5_000)
            page.get_by_role("button", name="Continue").wait_for(timeout=15_000)
            return True
        return False

    until(is_taken, 90, "the provider takes the password")


def go_on(page):
    """Leaves the provider's page, on which somebody is logged in."""
    page.get_by_role("button", name="Continue").click()


def log_in(page, name, after=""):
    press(page, LOG_IN)
    if after:
        # The provider fills in the previous user late, and would overwrite the new name.
        expect(page.get_by_placeholder("Your username")).to_have_value(after)
    enter_password(page, name)
    go_on(page)


def token_of(page):
    return page.evaluate("sessionStorage.token ?? localStorage.token ?? ''")


def addresses(visit):
    return sorted(user["email"] for user in visit.rows("users"))


def test_a_login_begins_on_one_gateway_and_ends_on_another(browsing, start_cluster, provider, scratch):
    cluster, port = start_cluster(gateway_flags=provider.flags), ports.allocate(1)
    console = f"http://127.0.0.1:{port}/daybook/console/"
    register(provider, console)
    cluster.offline("target", "create-key", "--genesis", cluster.genesis)
    configure(cluster, provider, console)
    cluster.start("b")
    cluster.until_ready("b")
    with browsing.page(ignore_https_errors=True) as page:
        page.goto(f"{cluster.url}/console/")
        press(page, LOG_IN)
        expect(page.get_by_role("alert")).to_contain_text(f"works only at {console}")

        with nginx(scratch, port, cluster.gateway_port("a"), under_sub_path=True):
            page.goto(f"{console}#/events?query=orders")
            press(page, LOG_IN)
            enter_password(page, "ada")
        cluster.kill("a")
        with nginx(scratch, port, cluster.gateway_port("b"), under_sub_path=True):
            go_on(page)
            expect(page.locator("#user")).to_have_text("Ada")
            expect(page.get_by_label("Search events")).to_have_value("orders")
            assert page.url.startswith(f"{console}#/events?"), "the code has left the address"
            assert not [key for key in page.evaluate("Object.keys(sessionStorage)") if "provider" in key]


@pytest.mark.usefixtures("configured")
class TestState:
    def returned_address(self, page, visit):
        """Logs in at the provider, whose redirect reaches no console."""
        press(page, LOG_IN)
        enter_password(page, "ada")
        found = []

        def hold(route):
            found.append(route.request.url)
            route.fulfill(body="held")

        page.route(re.compile(r"/api/oidc/auth\?.*g_continue"), hold, times=1)
        go_on(page)
        expect(page.locator("body")).to_have_text("held")
        address = page.request.get(found[0], max_redirects=0).headers["location"]
        assert address.startswith(visit.address("?"))
        return address

    def assert_unused(self, page, visit, address, looks=False):
        requests = []
        page.on("request", lambda request: requests.append(request.url))
        page.goto(address)
        expect(page.get_by_role("dialog", name=UNEXPECTED).locator("pre")).to_have_text(address)
        assert page.url == visit.address("")
        if looks:
            visit.look_twice(page, "sign-in-unexpected")
        press(page, "Close")
        expect(page.get_by_role("button", name=LOG_IN)).to_be_visible()
        assert not [url for url in requests if "create_sso" in url]
        assert (token_of(page), addresses(visit)) == ("", [])

    @pytest.mark.parametrize(
        "state", [{"state": "another"}, {"state": ""}, {}], ids=["wrong", "empty", "missing"]
    )
    def test_another_state_gives_no_session_and_ends_the_login(self, visit, state):
        with opened(visit.browsing, visit.address("")) as page:
            address = self.returned_address(page, visit)
            rest = {name: value for name, value in parse_qsl(urlsplit(address).query) if name != "state"}
            self.assert_unused(page, visit, visit.address(f"?{urlencode(rest | state)}"))
            self.assert_unused(page, visit, address)

    def test_only_the_browser_that_began_can_finish(self, visit):
        with opened(visit.browsing, visit.address("")) as page:
            address = self.returned_address(page, visit)
            with opened(visit.browsing, "about:blank") as other:
                self.assert_unused(other, visit, address, looks=True)
            page.goto(address)
            expect(page.locator("#user")).to_have_text("Ada")

    def test_an_error_of_the_provider_is_shown_as_text(self, visit):
        with opened(visit.browsing, visit.address("")) as page:
            state = dict(parse_qsl(urlsplit(self.returned_address(page, visit)).query))["state"]
            page.goto(
                visit.address(f"?{urlencode({'state': state, 'error': 'x', 'error_description': MARKUP})}")
            )
            expect(page.get_by_role("dialog")).to_contain_text(f"The provider refused the login: {MARKUP}")
            assert token_of(page) == ""

    def test_a_refusal_names_its_reason_and_another_account_can_switch_applications(self, visit):
        server = visit.server
        server.call("POST", "/api/v1/users/create", {"email": "bob@example.com", "records": ["employee"]})
        roles = {"planoorder": "liaison", "planox2": "administrator"}
        mapping = [{"value": "staff", "application": slug, "role": role} for slug, role in roles.items()]
        server.call("PUT", "/v1/sso", {"mapping": mapping})
        server.append([event("run", application="planox2", script_name="Nightly import")])
        with opened(visit.browsing, visit.address("")) as page:
            log_in(page, "bob")
            expect(page.get_by_role("dialog")).to_contain_text(re.compile("as bob@example.com.*no password"))
            visit.look(page, "sign-in-refused")
            log_in(page, "ada", after="bob")
            press(page, "planoorder ▾")
            visit.look(page, "sign-in-applications")
            press(page, "Switch to planox2")
            expect(page.locator("#switcher")).to_have_text("planox2 ▾")
            page.get_by_role("link", name="Events", exact=True).click()
            expect(page.locator("main")).to_contain_text("Nightly import")

            press(page, "Ada")
            press(page, "Log out")
            log_in(page, "ada", after="ada")
            expect(page.locator("#switcher")).to_have_text("planox2 ▾")
            server.call("PUT", "/v1/sso", {"mapping": mapping[:1]})
            page.reload()
            expect(page.locator("main")).to_contain_text("There are no events that you can see")
            expect(page.locator("#switcher")).to_be_hidden()


class TestAdministration:
    @pytest.fixture(scope="class")
    def page(self, visit):
        """The administrator's."""
        visit.add_user("bob@example.com")
        visit.add_user("carl@example.com")
        visit.add_user("root@example.com", cluster_administrator=True)
        with opened(visit.browsing, visit.address("#/people"), visit.server.admin_token) as started:
            yield started

    def test_the_provider_is_set_up(self, visit, provider, page):
        page.get_by_role("link", name="Set up single sign-on").click()
        expect(page.locator("#redirect-address")).to_have_text(visit.address(""))
        visit.look_twice(page, "sign-in-empty")
        press(page, "Set up a provider")
        page.get_by_label("Issuer").fill(f"{provider.issuer}/other")
        page.get_by_label("Client ID").fill(CLIENT_ID)
        page.get_by_label("Client secret").fill(CLIENT_SECRET)
        page.get_by_label("Name on the login button").fill("Acme")
        press(page, "Save")
        expect(page.get_by_role("alert")).not_to_be_empty()
        page.get_by_text("More settings").click()
        visit.look_twice(page, "sign-in-form")
        page.get_by_label("Issuer").fill(provider.issuer)
        press(page, "Save")
        expect(page.locator("#provider")).to_contain_text("No group has a role")
        assert CLIENT_SECRET not in page.content()

    def test_a_test_login_shows_claims_and_roles_and_changes_nothing(self, visit, page):
        press(page, "Test a login")
        enter_password(page, "ada")
        go_on(page)
        expect(page.locator("#test-login dl")).to_contain_text("ada@example.com")
        expect(page.locator("#test-login p.bad:not([role])")).to_contain_text("role")
        visit.look_twice(page, "sign-in-test-no-role")

        press(page, "Add a group")
        proposed = page.locator("#claim-values option").evaluate_all("all => all.map((one) => one.value)")
        assert sorted(proposed) == sorted(["staff", MARKUP])
        page.get_by_label("Group, as the provider").fill("staff")
        page.get_by_label("Gives the role").select_option("planox2/employee")
        visit.look_twice(page, "sign-in-mapping")
        press(page, "Add")
        expect(page.locator("#test-login")).to_contain_text("The settings have changed")

        press(page, "Test a login")
        go_on(page)
        expect(page.locator("#test-login")).to_contain_text("You would get planox2/employee.")
        visit.look_twice(page, "sign-in-test")
        assert token_of(page) == visit.server.admin_token
        assert "ada@example.com" not in addresses(visit)

    def test_a_change_keeps_the_secret_and_the_mapping(self, visit, page):
        press(page, "Change")
        page.get_by_text("More settings").click()
        page.get_by_label("Hours that a login lasts").fill("8")
        press(page, "Save")
        expect(page.locator("#provider")).to_contain_text("8 hours")
        with opened(visit.browsing, visit.address("")) as own:
            expect(own.get_by_role("button", name=LOG_IN)).to_be_focused()
            visit.look_twice(own, "sign-in-login")
            log_in(own, "ada")
            press(own, "Ada")
            expect(own.get_by_role("button", name="Log out")).to_be_visible()
            expect(own.get_by_role("button", name="Change password")).to_have_count(0)

    def test_somebody_without_a_mapped_group_is_told_so(self, visit):
        with opened(visit.browsing, visit.address("")) as own:
            log_in(own, "eve")
            expect(own.get_by_role("dialog")).to_contain_text("no access to Daybook")
            assert token_of(own) == "" and "eve@example.com" not in addresses(visit)

    def test_an_existing_user_is_linked_only_with_the_password(self, visit):
        with opened(visit.browsing, visit.address("")) as own:
            log_in(own, "bob")
            expect(own.get_by_role("dialog")).to_contain_text("already has your e-mail address")
            own.get_by_label("Your Daybook password").fill("not-the-password")
            press(own, "Link")
            expect(own.get_by_role("alert")).to_have_text("The password is wrong.")
            assert token_of(own) == "" and visit.log_in("bob@example.com")
            visit.look_twice(own, "sign-in-link")
            own.get_by_label("Your Daybook password").fill(PASSWORD)
            press(own, "Link")
            expect(own.locator("#user")).to_have_text("Bob")
        assert not visit.log_in("bob@example.com")

    def test_passwords_go_off_after_a_list_of_who_is_locked_out(self, visit, page):
        press(page, "Turn passwords off")
        expect(page.get_by_role("dialog").locator("b")).to_have_text(["carl@example.com"])
        visit.look_twice(page, "sign-in-passwords")
        assert visit.log_in("carl@example.com")
        press(page, "Go on")
        # The session began after the question, so the result differs from it.
        expect(page.locator(".access-changes").last).to_contain_text("is logged out")
        press(page, "Close")
        expect(page.locator("#provider")).to_contain_text("Off: only people with full access")
        with opened(visit.browsing, visit.address("")) as own:
            press(own, "Use a password")
            own.get_by_label("Password", exact=True).fill(PASSWORD)
            own.get_by_label("E-mail address").fill("carl@example.com")
            press(own, "Log in")
            expect(own.get_by_role("alert")).to_have_text(
                "This user cannot log in with a password. Use Acme."
            )
            visit.look_twice(own, "sign-in-password-refused")
            own.get_by_label("E-mail address").fill("root@example.com")
            press(own, "Log in")
            expect(own.locator("#user")).to_have_text("root@example.com")

    def test_people_shows_who_is_linked_and_what_is_mapped(self, visit, page):
        page.get_by_role("link", name="People").click()
        ada = row_with(page, "ada@example.com")
        for text in ("logs in with Acme", "Editor of planox2, by single sign-on"):
            expect(ada).to_contain_text(text)
        expect(row_with(page, "carl@example.com")).to_contain_text("passwords are off")
        visit.look_twice(page, "sign-in-people")
        press(ada, "Change")
        expect(page.get_by_role("dialog")).to_contain_text("Single sign-on also gives planox2/employee.")
        visit.look_twice(page, "sign-in-user")
        press(page, "Cancel")

    def test_leaving_the_group_ends_the_sessions_at_the_next_login(self, visit, provider):
        with opened(visit.browsing, visit.address("")) as own:
            log_in(own, "ada")
            expect(own.locator("#user")).to_have_text("Ada")
            token = token_of(own)
        provider.set_groups("ada", ["guests"])
        with opened(visit.browsing, visit.address("")) as own:
            log_in(own, "ada")
            expect(own.get_by_role("dialog")).to_contain_text("no access")
        assert visit.ask(token, "/v1/self").status == 401

    def test_changes_has_words_for_it(self, visit, page):
        page.goto(visit.address("#/changes?all=1"))
        for text in (
            "Set the sign-in provider",
            "Logged in at the provider",
            "Refused a login at the provider",
        ):
            expect(page.locator("main")).to_contain_text(text)
        visit.look_twice(page, "sign-in-changes")

    def test_the_mapping_and_the_provider_are_removed(self, visit, page):
        page.goto(visit.address("#/sign-in"))
        press(page, "Remove the mapping of staff to planox2/employee")
        press(page.get_by_role("dialog"), "Remove")
        press(page, "Go on")
        expect(page.locator("#provider")).to_contain_text("No group has a role")
        press(page, "Remove the provider")
        press(page.get_by_role("dialog"), "Remove")
        expect(page.locator(".access-changes")).to_contain_text("can log in with a password")
        press(page, "Close")
        expect(page.get_by_role("button", name="Set up a provider")).to_be_visible()
        assert visit.log_in("carl@example.com")
