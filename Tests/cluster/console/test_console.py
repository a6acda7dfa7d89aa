"""The web console in Chromium: each page against three nodes, also while nodes are down."""

import json
import re
from pathlib import Path

import pytest
from playwright.sync_api import expect
from support.console_accessibility import accessible
from support.console_browser import go_live
from support.console_histories import MARKUP
from support.harness import ROOT, until
from support.wire import ask, bearer, event

pytestmark = pytest.mark.cluster(environment={"DAYBOOK_CHECKPOINT_EVERY_S": "1"})


@pytest.fixture(scope="class")
def ana(cluster, scratch):
    """An administrator of the application."""
    password = scratch / "password"
    password.write_text("a-good-password\n")
    words = ["--record", "employee", "--role", "planox2/administrator", "--password-file", password]
    cluster.run("user", "create", "ana@example.com", *words)


def test_the_page_names_all_its_modules():
    """The page names all its modules, so that they load side by side."""
    files = Path(ROOT, "Sources", "Features", "CConsole", "files")
    named = set(re.findall(r'"BUILD/([\w-]+\.js)"', (files / "index.html").read_text()))
    assert named == {path.name for path in files.glob("*.js")}


def test_an_empty_store_says_how_to_post_an_event(console):
    with console.page(console.cluster.token) as page:
        page.goto(f"{console.url}#/events")
        expect(page.locator(".empty pre")).to_contain_text("Bearer $DAYBOOK_TOKEN")
        console.take(page, "empty")


@pytest.mark.usefixtures("sample_runs", "ana")
class TestLogin:
    def test_people_log_in_and_stay_where_they_were_when_a_session_ends(self, console):
        with console.page() as page:
            page.goto(f"{console.url}#/events")
            console.take(page, "login")
            page.get_by_label("E-mail address").fill("ana@example.com")
            page.get_by_label("Password").fill("a-bad-password")
            page.get_by_role("button", name="Log in").click()
            expect(page.get_by_role("alert")).not_to_be_empty()
            page.get_by_label("Password").fill("a-good-password")
            page.get_by_role("button", name="Log in").click()
            expect(page.get_by_role("link", name="Not finished")).to_be_visible()
            held = page.evaluate("sessionStorage.token")
            answer = ask(
                console.cluster.port,
                "POST",
                "/api/v1/sessions/delete",
                json.dumps({"token": held}).encode(),
                [*bearer(held), ("Content-Type", "application/json")],
            )
            assert answer.status == 200, "the end of the session"
            # Not by typing: a request that is still under way may have opened the dialog already.
            page.goto(f"{console.url}#/events?query=Nightly")
            expect(page.get_by_role("heading", name="Your session is over")).to_be_visible()
            page.get_by_role("button", name="Use a token").click()
            page.get_by_label("Token").fill(console.cluster.admin_token)
            page.get_by_role("button", name="Log in").click()
            expect(page.locator("tbody mark").first).to_have_text("Nightly")

    def test_half_an_email_address_does_not_block_a_login_by_token(self, console):
        with console.page() as page:
            page.goto(f"{console.url}#/events")
            page.get_by_label("E-mail address").fill("ana")
            page.get_by_role("button", name="Use a token").click()
            page.get_by_label("Token").fill(console.cluster.admin_token)
            page.get_by_role("button", name="Log in").click()
            expect(page.get_by_role("link", name="Not finished")).to_be_visible()


@pytest.mark.usefixtures("sample_runs")
class TestEvents:
    def test_events_are_found_narrowed_by_a_click_and_followed(self, console):
        with console.page(console.cluster.token) as page:
            page.goto(f"{console.url}#/events")
            expect(page.locator("#total")).to_have_text(" of 241")
            expect(page.get_by_role("heading", name="Updated in")).to_be_visible()
            expect(page.get_by_role("heading", name="Application")).to_have_count(0)
            console.take(page, "events")
            page.locator(".facet", has_text="Nightly export").get_by_role("button", name="All but").click()
            expect(page.locator(".chip.not")).to_contain_text("not script: Nightly export")
            expect(page.locator("#total")).to_have_text(" of 161")
            page.locator(".chip button").click()
            expect(page.locator("#total")).to_have_text(" of 241")
            page.locator(".bars button").nth(3).click()
            expect(page.get_by_label("Time", exact=True)).to_have_class("chosen")
            page.get_by_label("Time", exact=True).select_option("November 2026")
            expect(page.locator("#total")).to_have_text(" of 241")
            page.goto(f"{console.url}#/events?query=no-such-thing")
            expect(page.get_by_text("Nothing matches.")).to_be_visible()
            page.goto(f"{console.url}#/events")
            expect(page.locator("#total")).to_have_text(" of 241")
            go_live(page)
            console.append(event("newest", script_name="Came just now"))
            expect(page.locator("tbody tr").first).to_contain_text("Came just now")

    def test_an_export_holds_what_the_search_shows(self, console):
        with console.page(console.cluster.token) as page:
            page.goto(f"{console.url}#/events")
            page.get_by_role("button", name="+ Filter").click()
            page.get_by_label("Filter by", exact=True).select_option("When it started")
            page.get_by_label("From", exact=True).fill("2026-11-12")
            page.get_by_label("To", exact=True).fill("2026-11-13")
            page.get_by_role("button", name="Add").click()
            expect(page.locator("tbody tr")).to_have_count(48)
            page.locator("#export").click()
            expect(page.get_by_label("Rows")).to_have_value("newest")
            console.take(page, "export-of-search")
            with page.expect_download() as download:
                page.get_by_role("button", name="Export").click()
            lines = download.value.path().read_text().splitlines()
            assert "48 rows" in lines[-1], lines[-1]

    def test_an_open_page_notices_another_release(self, console):
        with console.page(console.cluster.token) as page:
            page.clock.install()
            page.goto(f"{console.url}#/events")
            expect(page.locator("tbody tr").first).to_be_visible()
            button = page.get_by_role("button", name="Daybook was updated: reload")
            page.clock.fast_forward(61_000)
            expect(button).to_have_count(0)
            page.route(console.url, lambda route: route.fulfill(body='<script src="other/main.js"></script>'))
            page.clock.fast_forward(61_000)
            expect(button).to_be_visible()

    def test_text_of_events_stays_text(self, console):
        with console.page(console.cluster.token) as page:
            page.goto(f"{console.url}#/event/hostile")
            expect(page.get_by_role("heading", level=1)).to_contain_text(MARKUP)
            page.goto(f"{console.url}#/events")
            expect(page.locator("tbody")).to_contain_text(MARKUP)
            assert "bad" not in page.title(), page.title()

    def test_one_event_has_its_sentence_runs_revisions_and_neighbours(self, console):
        with console.page(console.cluster.token) as page:
            page.goto(f"{console.url}#/event/run-100")
            expect(page.get_by_role("heading", level=1)).to_contain_text("on fms-01 failed after")
            expect(page.locator("#lead")).to_contain_text("finished runs took")
            expect(page.locator(".runs li")).to_have_count(17)
            expect(page.locator(".around [aria-current]")).to_have_count(1)
            expect(page.locator(".history tbody tr")).to_have_count(2)
            console.take(page, "event")
            page.get_by_role("button", name="Check the signature").click()
            expect(page.locator("#proof")).to_contain_text("carries a valid signature")
            with page.expect_download() as saved:
                page.get_by_role("button", name="Save the proof").click()
            assert saved.value.path().read_text().startswith("c2sp.org/tlog-proof@v1"), "the saved proof"

    def test_the_live_tail_holds_still_while_somebody_reads(self, console):
        with console.page(console.cluster.token) as page:
            page.goto(f"{console.url}#/events")
            expect(page.locator("tbody tr[tabindex]")).to_have_count(50)
            go_live(page)
            page.locator("tbody tr").nth(3).hover()
            console.append(*(event(f"many-{number}", script_name="One of many") for number in range(100)))
            held = page.get_by_role("button", name="Paused while you read: show 100 new events")
            expect(held).to_be_visible()
            expect(page.locator("tbody")).not_to_contain_text("One of many")
            held.click()
            expect(page.locator("tbody tr").first).to_contain_text("One of many")
            console.append(*(event(f"more-{number}", script_name="One of more") for number in range(100)))
            expect(page.locator("tbody tr").first).to_have_attribute("data-id", "more-99")
            expect(page.locator("tbody tr")).to_have_count(30)
            page.get_by_role("button", name="Show more").click()
            expect(page.locator("tbody tr")).to_have_count(80)


@pytest.mark.usefixtures("sample_runs", "ana")
class TestAdministration:
    @pytest.fixture(scope="class")
    @staticmethod
    def page(console):
        with console.page(console.cluster.admin_token) as page:
            yield page

    def test_a_user_is_added_changed_and_deleted(self, console, page):
        """A user is added, changed and deleted, and a sentence says what will happen."""
        row = page.get_by_role("row").filter(has_text="ben@example.com")
        page.goto(f"{console.url}#/people")
        page.get_by_role("button", name="Add a user").click()
        page.get_by_label("E-mail address").fill("ben@example.com")
        page.get_by_label("First name").fill("Ben")
        page.get_by_role("radio", name="Custom").check()
        expect(page.get_by_role("dialog")).to_contain_text("Ben cannot log in until you tick")
        page.get_by_label("employee", exact=True).check()
        page.get_by_label("planox2/administrator", exact=True).check()
        sentence = page.get_by_role("dialog").get_by_role("status")
        expect(sentence).to_be_empty()
        console.take(page, "add-user")
        page.get_by_role("button", name="Add", exact=True).click()
        expect(page.get_by_role("dialog")).to_contain_text("gains access as administrator and editor in planox2")
        page.get_by_role("button", name="Done").click()
        expect(row).to_contain_text("Administrator of planox2")
        row.get_by_role("button", name="Change").click()
        page.get_by_label("planox2/administrator", exact=True).uncheck()
        page.get_by_role("dialog").get_by_role("button", name="Change").click()
        expect(page.get_by_role("dialog")).to_contain_text("is now editor in planox2")
        page.get_by_role("button", name="Close").click()
        expect(row).not_to_contain_text("Administrator of planox2")
        row.get_by_role("button", name="Delete").click()
        expect(page.get_by_role("dialog")).to_contain_text("They are logged out at once, and administrator's tokens")
        page.get_by_role("dialog").get_by_role("button", name="Delete").click()
        expect(row).to_have_count(0)

    def test_a_refused_change_is_said_in_the_form_with_what_was_typed(self, page):
        page.get_by_role("button", name="Add a user").click()
        page.get_by_label("E-mail address").fill("ana@example.com")
        page.get_by_role("button", name="Add", exact=True).click()
        expect(page.get_by_role("alert")).not_to_be_empty()
        expect(page.get_by_label("E-mail address")).to_have_value("ana@example.com")
        page.get_by_role("button", name="Cancel").click()

    def test_a_token_is_shown_once_and_works_until_it_is_revoked(self, console, page):
        page.get_by_role("button", name="Make a token").click()
        page.get_by_label("Name of the token").fill("backup script")
        page.get_by_role("button", name="Make", exact=True).click()
        token = page.locator("#secret").inner_text()
        assert ask(console.cluster.port, "GET", "/v1/self", headers=bearer(token)).status == 200, (
            "the token's status"
        )
        page.get_by_role("button", name="I have it").click()
        made = page.get_by_role("row").filter(has_text="backup script")
        made.get_by_role("button", name="Revoke").click()
        page.get_by_role("dialog").get_by_role("button", name="Revoke").click()
        expect(made).to_have_count(0)
        assert ask(console.cluster.port, "GET", "/v1/self", headers=bearer(token)).status == 401, (
            "the token's status"
        )

    def test_a_role_is_added_with_permissions_and_changed(self, console, page):
        page.get_by_role("heading", name="Roles").click()
        page.get_by_role("button", name="Add a role").click()
        page.get_by_label("Short name").fill("reader")
        page.get_by_label("events/replay", exact=True).check()
        page.get_by_role("button", name="Add", exact=True).click()
        role = page.get_by_role("row").filter(has_text="reader")
        expect(role).to_contain_text("events/replay")
        role.get_by_role("button", name="Change").click()
        page.get_by_label("events/export", exact=True).check()
        page.get_by_role("dialog").get_by_role("button", name="Change").click()
        expect(role).to_contain_text("events/export")
        console.take(page, "people")

    def test_an_event_opens_by_keyboard(self, console):
        with console.page(console.cluster.admin_token) as page:
            page.goto(f"{console.url}#/events")
            expect(page.locator("tbody tr[tabindex]").first).to_be_visible()
            page.keyboard.press("j")
            page.keyboard.press("Enter")
            expect(page).to_have_url(re.compile("#/event/"))


@pytest.mark.usefixtures("sample_runs")
class TestOutage:
    """First one node down, then two of three."""

    @pytest.fixture(scope="class")
    @staticmethod
    def page(console):
        """It stays open from before the loss of the majority until after its return."""
        with console.page(console.cluster.token) as page:
            yield page

    def test_a_node_that_is_down_is_named(self, console, cluster):
        first = cluster.leader()
        with console.page(cluster.admin_token) as page:
            page.goto(f"{console.url}#/cluster")
            cluster.kill(first)
            expect(page.get_by_role("heading", level=1)).to_contain_text(f"node {first} is down")
            console.take(page, "cluster-silent")
            until(lambda: cluster.leader() != first, 60, "another node leads")

    def test_without_a_majority_the_page_says_so_and_shows_what_one_node_has(self, console, cluster, page):
        second = cluster.leader()
        page.goto(f"{console.url}#/events")
        expect(page.locator("tbody tr[tabindex]").first).to_be_visible()
        cluster.kill(second)
        expect(page.locator("#outage")).to_contain_text("Not accepting events")
        console.take(page, "no-majority-while-open")
        page.get_by_role("link", name="Not finished").click()
        heading = page.get_by_role("heading", name="Not accepting events")
        expect(heading).to_be_visible()
        console.take(page, "no-majority")
        page.get_by_role("button", name="Show the events of one server").click()
        expect(page.locator("#outage")).to_contain_text("may be missing")
        expect(page.locator("tbody")).to_contain_text("unfinished")
        expect(page.locator("tbody")).not_to_contain_text("3 min")
        page.get_by_role("link", name="Events", exact=True).click()
        expect(page.locator("tbody tr[tabindex]").first).to_be_visible()
        console.take(page, "one-node")
        page.goto(f"{console.url}#/event/run-100")
        expect(page.locator(".runs li")).to_have_count(17)
        expect(page.locator("#outage")).to_contain_text("may be missing")
        console.take(page, "one-node-event")

    def test_a_page_that_is_opened_only_now_shows_what_one_node_has_too(self, console):
        telephone = {"viewport": {"width": 390, "height": 800}, "color_scheme": "dark"}
        with console.page(console.cluster.token, **telephone) as page:
            page.goto(console.url)
            button = page.get_by_role("button", name="Show the events of one server")
            expect(button).to_be_visible()
            console.take(page, "no-majority-telephone")
            button.click()
            expect(page.locator("tbody tr[tabindex]").first).to_be_visible()
            console.take(page, "one-node-telephone")
            width = page.evaluate("document.documentElement.scrollWidth")
            assert width <= 390, f"the page is {width} wide"

    def test_pages_are_whole_again_by_themselves_when_the_cluster_answers(self, console, cluster, page):
        for node in set(cluster.founders) - set(cluster.running_nodes()):
            cluster.restart(node)
        expect(page.locator("#outage")).to_be_hidden()
        expect(page.get_by_role("heading", level=1)).to_contain_text("on fms-01 failed after")
        page.goto(f"{console.url}#/events")
        expect(page.locator("#total")).to_contain_text(" of ")


@pytest.mark.usefixtures("sample_runs")
def test_the_cluster_page_shows_the_space_and_previews_only_on_request(console):
    with console.page(console.cluster.admin_token) as page:
        requests = []
        page.on("request", lambda request: requests.append(request.url))
        page.goto(f"{console.url}#/cluster")
        page.locator("#disk").get_by_role("button", name="details").click()
        section = page.locator("#space")
        expect(section.locator("table")).to_be_visible()
        expect(section.locator("tbody tr")).to_have_count(3)
        expect(section.locator("tbody tr").first).to_contain_text("unknown")
        expect(page.locator("#compaction button")).to_have_text("Compact …")
        assert [url for url in requests if "compactions" in url] == [], "dry runs without a click"
        accessible(page, "the section on space", "#space")
        console.take(page, "cluster-space")
    with console.page(console.cluster.token) as page:
        page.goto(f"{console.url}#/cluster")
        expect(page.locator("#space tbody tr")).to_have_count(3)
        expect(page.locator("#compaction button")).to_have_count(0)
