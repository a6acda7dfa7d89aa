"""Moving through the console: searches that stay, Back, new tabs, phones, and a proxy's sub-path."""

import json
import re
from datetime import UTC, datetime, timedelta

import pytest
from playwright.sync_api import expect
from support.console_browser import PHONE, ROWS, download, go_live, look_for, open_section
from support.nginx import nginx
from support.ports import allocate
from support.wire import ask, event

ODD_ID = "a//b?c#d %2F"


@pytest.fixture(autouse=True)
def recorded_events(server):
    now = datetime.now(UTC)
    events = [event(ODD_ID, script_name="Odd")]
    for number in range(300):
        start = now - timedelta(minutes=10 * (300 - number))
        times = {"start_time": start.isoformat(), "stop_time": (start + timedelta(seconds=20)).isoformat()}
        notes = ["Error 301: record is locked" if number % 7 == 4 else f"{number} rows"]
        events.append(
            event(f"run-{number}", script_name="Import", host_name=f"fm{number % 2}", notes=notes, **times)
        )
    server.append(events)


def log_in(page, token):
    page.get_by_role("button", name="Use a token").click()
    page.get_by_label("Token", exact=True).fill(token)
    page.get_by_role("button", name="Log in").click()
    expect(page.get_by_role("dialog")).to_have_count(0)


def test_the_root_leads_browsers_to_the_console_and_stays_a_404_for_programs(server):
    """/ leads browsers to the console by a relative address, and stays a 404 for programs."""
    browser = [("Accept", "text/html,application/xhtml+xml,*/*;q=0.8")]
    for method, path, headers, expected in (
        ("GET", "/", browser, (302, "console/")),
        ("HEAD", "/", browser, (302, "console/")),
        ("GET", "/console", [], (308, "console/")),
        ("GET", "/", [("Accept", "*/*")], (404, None)),
        ("POST", "/", browser, (404, None)),
    ):
        response = ask(server.port, method, path, headers=headers)
        assert (response.status, response.header("location")) == expected, f"{method} {path}"


def test_a_healthy_server_does_not_speak_of_nodes_and_only_a_demo_has_its_banner(scene):
    page = scene.page
    scene.open(path="cluster")
    expect(page.get_by_role("heading", level=1)).to_have_text("Accepting events, with no known problem")
    expect(page.locator("#health")).to_be_hidden()
    assert not re.search("(?i)leader|node|7401", page.locator("body").inner_text())
    expect(page.locator("#demo")).to_have_count(0)
    page.route("**/settings.json", lambda route: route.fulfill(json={"demo": "true"}))
    for path in ("events", "cluster"):
        scene.open(path=path)
        expect(page.locator("#demo")).to_contain_text(re.compile("generated samples.*deleted when"))
    scene.take("demo")


def test_enter_refreshes_and_typed_text_survives_periods_and_values(scene):
    """Enter refreshes, typed text survives periods and values, and ready-made searches keep the period."""
    page = scene.page
    box = page.get_by_label("Search events")
    scene.server.append([event("one", script_name="Refresh")])
    scene.open(query="Refresh")
    scene.shows("one")
    scene.server.append([event("two", script_name="Refresh")])
    box.press("Enter")
    scene.shows("one", "two")
    box.fill("299 rows")
    page.get_by_label("Time", exact=True).select_option("Last 7 days")
    scene.shows("run-299")
    expect(box).to_have_value("299 rows")
    box.fill("half a thought")
    page.get_by_role("button", name="fm1", exact=True).click()
    expect(page.locator(".chip")).to_contain_text("host: fm1")
    expect(box).to_have_value("half a thought")
    page.get_by_role("link", name="Failed", exact=True).click()
    expect(box).to_have_value("outcome:failed")
    expect(page.locator(ROWS)).to_have_count(43)
    expect(page.locator("option:checked")).to_have_text("Last 7 days")


def test_back_restores_the_search_its_rows_and_the_scroll_position(scene):
    """Back and the link to the events restore the search, its rows and the scroll position."""
    page = scene.page
    scene.open(query="script:Import")
    page.get_by_role("button", name="Show more", exact=True).click()
    row = scene.row("run-100")
    row.scroll_into_view_if_needed()
    position = page.evaluate("scrollY")
    assert position > 5000, f"the row is far down: {position}"
    for go_back in (page.go_back, page.get_by_role("link", name="← Events").click):
        row.click()
        expect(page.locator(".runs")).to_be_visible()
        assert page.evaluate("scrollY") == 0, "the position on the event's page"
        go_back()
        expect(page.locator(".bar")).to_contain_text("250 events of 300")
        expect(page.get_by_label("Search events")).to_have_value("script:Import")
        assert page.evaluate("scrollY") == position, "the position in the list"


def test_new_tabs_need_no_login_and_logging_out_ends_them_all(scene):
    """Ctrl-click and pasted links open tabs without a login, and logging out ends them all."""
    address = f"{scene.server.url}/console/#/events?query=script:Import"
    with scene.console.page() as page:
        page.goto(address)
        log_in(page, scene.server.admin_token)
        page.goto(address)
        for cell in (".script a", ".host"):
            with page.context.expect_page() as opened:
                page.locator(f"{ROWS} {cell}").first.click(modifiers=["Control"])
            expect(opened.value.get_by_role("heading", level=1)).to_have_text("Import on fm1 took 20 s")
            opened.value.close()
        expect(page).to_have_url(address)
        pasted = page.context.new_page()
        pasted.goto(address)
        expect(pasted.locator(ROWS)).to_have_count(50)
        assert pasted.evaluate("localStorage.token") is None, "the token that outlives the tabs"
        page.locator("#user").click()
        page.get_by_role("button", name="Log out").click()
        for tab in (page, pasted):
            expect(tab.get_by_role("button", name="Log in")).to_be_visible()
            assert tab.evaluate("sessionStorage.token") == "", "the token after the logout"


def test_a_saved_search_survives_a_reload_moves_with_the_date_and_can_be_deleted(scene):
    page = scene.page
    scene.open()
    page.evaluate("""localStorage.searches = '[null, 7, {"name": "no filters"}]'""")
    scene.open("host_name:fm0", query="locked")
    page.get_by_label("Time", exact=True).select_option("Last 7 days")
    expect(page.locator("select.chosen")).to_be_visible()
    page.get_by_role("button", name="Save this search").click()
    expect(page.get_by_label("Name", exact=True)).to_have_value("locked, host: fm0, Last 7 days")
    scene.take("save-search")
    page.get_by_label("Name", exact=True).fill("<b>Locks</b>")
    page.keyboard.press("Enter")
    expect(page.locator(".saved")).to_have_count(1)
    page.clock.set_fixed_time(datetime.now(UTC) + timedelta(days=2))
    scene.open()
    page.get_by_role("link", name="<b>Locks</b>").click()
    expect(page.locator(ROWS)).to_have_count(22)
    expect(page.locator("option:checked")).to_have_text("Last 7 days")
    scene.take("saved-search")
    page.get_by_role("button", name="Delete the saved search").click()
    page.reload()
    expect(page.locator(ROWS)).to_have_count(22)
    expect(page.locator(".saved")).to_have_count(0)


def test_the_first_screen_of_a_phone_has_every_tab_and_whole_rows(scene):
    """A phone's first screen has every tab, and rows with host, notes and the word failed."""
    page = scene.page
    page.set_viewport_size({"width": PHONE["width"], "height": PHONE["height"]})
    scene.open("script_name:Import")
    expect(page.locator("#total")).to_have_text(" of 300")
    failed = scene.row("run-298")
    for part in (
        *page.locator("#nav a").all(),
        *(failed.locator(name) for name in (".host", ".notes", ".badge")),
    ):
        expect(part).to_be_in_viewport(ratio=1)
    scene.take("phone")
    page.get_by_role("button", name="Narrow by").click()
    scene.take("phone-values")
    page.get_by_role("button", name="fm0", exact=True).click()
    expect(page.locator("#total")).to_have_text(" of 150")
    assert page.evaluate("document.documentElement.scrollWidth") == PHONE["width"], "the page's width"


def use_every_page(page, server):
    tabs = page.locator("#nav a")
    expect(tabs).to_have_text(["Scripts", "Events", "Alerts", "Cluster", "Settings"])
    for tab in tabs.all():
        tab.click()
        expect(tab).to_have_attribute("aria-current", "page")
        expect(page.locator("main > .old")).to_have_count(0)
    for title in ("People", "Retention", "Changes", "Notifications"):
        open_section(page, title)
        expect(page).to_have_title(re.compile(f"{title} – Daybook$"))
    tabs.get_by_text("Events").click()
    look_for(page, "script:Odd")
    expect(page.locator(ROWS)).to_have_count(1)
    go_live(page)
    server.append([event("through-proxy", script_name="Odd")])
    expect(page.locator(ROWS)).to_have_count(2)
    page.locator("#export").click()
    rows = [json.loads(line) for line in download(page, "ndjson").read_text().splitlines()[:-1]]
    assert [row["unique_id"] for row in rows] == [ODD_ID, "through-proxy"], "the exported events"
    page.go_back()
    page.locator(ROWS).last.click()
    expect(page.locator("dl")).to_contain_text(ODD_ID)


def test_under_a_sub_path_both_logins_and_every_page_work(scene, scratch):
    """Under nginx's sub-path both logins and every page work, and no request leaves it."""
    server, port = scene.server, allocate(1)
    base = f"http://127.0.0.1:{port}/daybook"
    user = {"email": "ben@example.com", "password": "a-good-password", "records": ["employee"]}
    server.call("POST", "/api/v1/users/create", {**user, "roles": ["planox2/administrator"]})
    requests = []
    with nginx(scratch, port, server.port, under_sub_path=True):
        with scene.console.page(permissions=["clipboard-read", "clipboard-write"]) as page:
            page.context.on("request", lambda request: requests.append(request.url))
            page.goto(f"{base}/")
            expect(page).to_have_url(f"{base}/console/")
            log_in(page, server.admin_token)
            use_every_page(page, server)
            page.get_by_role("button", name="Copy as curl").click()
            expect(page.locator("#said")).to_have_text("Command copied")
            assert f"'{base}/v1/events/" in page.evaluate("navigator.clipboard.readText()"), (
                "the command's URL"
            )
            assert page.evaluate("sessionStorage.token") is None, "the token of a console at the host's root"
        with scene.console.page() as page:
            page.context.on("request", lambda request: requests.append(request.url))
            page.goto(f"{base}/console")
            page.get_by_label("E-mail address").fill("ben@example.com")
            page.get_by_label("Password", exact=True).fill("a-good-password")
            page.get_by_role("button", name="Log in").click()
            expect(page.locator("#user")).to_have_text("ben@example.com")
    assert [url for url in requests if not url.startswith((f"{base}/", "blob:"))] == [], (
        "requests outside the path"
    )
