"""What the console says about reach, password resets and a restored log."""

import pytest
from playwright.sync_api import expect
from support.console_accessibility import accessible
from support.console_browser import go_live
from support.console_visit import PASSWORD, press, row_with
from support.restoring import restore
from support.wire import event, replay

pytestmark = pytest.mark.cluster(environment={"DAYBOOK_CHECKPOINT_EVERY_S": "1"})

# By label: what the dialog's sentence says, and the events that such a token reads.
REACHES = {
    "this application": ("the events of one application only", ["order"]),
    "all applications": (
        "the events of all applications",
        ["order", "payroll"],
    ),
}


@pytest.fixture(autouse=True)
def events(server):
    server.append([event("order", application="planoorder"), event("payroll", application="planox2")])


@pytest.fixture
def page(scene):
    """The page of people."""
    scene.page.goto(f"{scene.server.url}/console/#/people")
    return scene.page


def test_tokens_and_roles_reach_what_their_dialog_says(page, browsing, server):
    for label, (sentence, readable) in REACHES.items():
        page.get_by_role("button", name="Make a token").click()
        page.get_by_role("radio", name="Read and search").check()
        expect(page.get_by_label("Events of").locator("option")).to_have_text(list(REACHES))
        page.get_by_label("Name of the token").fill(f"reads {len(readable)}")
        page.get_by_label("For the application").select_option("planoorder")
        page.get_by_label("Events of").select_option(label=label)
        expect(page.get_by_role("dialog").get_by_role("status")).to_contain_text(sentence)
        browsing.take(page, f"token-{label.replace(' ', '-')}")
        page.get_by_role("button", name="Make", exact=True).click()
        rows = replay(server.port, page.locator("#secret").inner_text())
        assert [row["unique_id"] for row in rows] == readable, f"what {label} reads"
        page.get_by_role("button", name="I have it").click()
        listed = page.get_by_role("row").filter(has_text=f"reads {len(readable)}")
        expect(listed.get_by_text("all applications")).to_have_count(len(readable) - 1)
    browsing.take(page, "reaches")

    page.get_by_role("heading", name="Roles").click()
    page.get_by_role("button", name="Add a role").click()
    page.get_by_label("For the application").select_option("planoorder")
    page.get_by_label("audit_events_fmp/read").check()
    expect(page.get_by_label("Events of").locator("option")).to_have_text(list(REACHES))
    for label, (sentence, _) in REACHES.items():
        page.get_by_label("Events of").select_option(label=label)
        expect(page.get_by_role("dialog").get_by_role("status")).to_contain_text(sentence)
    browsing.take(page, "role-reach")


def test_a_password_reset_is_on_record_and_nothing_else(page, browsing, server, scratch):
    roles = ["planox2/administrator", "planoorder/administrator"]
    user = {"email": "eva@example.com", "first_name": "Eva", "records": ["liaison", "client"], "roles": roles}
    server.call("POST", "/api/v1/users/create", user)
    password = scratch / "password"
    password.write_text("a-first-password\n")
    server.run("user", "update", "eva@example.com", "--password-file", password)
    page.reload()
    for fields in ({"New password": "a-second-password"}, {}, {"First name": "Evi", "Last name": "Berg"}):
        page.get_by_role("row").filter(has_text="eva@example.com").get_by_role(
            "button", name="Change"
        ).click()
        for label, value in fields.items():
            page.get_by_label(label).fill(value)
        page.get_by_role("dialog").get_by_role("button", name="Change").click()
        expect(page.get_by_role("dialog")).to_have_count(0)
    expect(page.get_by_role("row").filter(has_text="eva@example.com")).to_contain_text("Berg")
    page.get_by_role("row").filter(has_text="eva@example.com").get_by_role("button", name="Change").click()
    page.get_by_label("Last name").fill("")
    page.get_by_role("dialog").get_by_role("button", name="Change").click()
    expect(page.get_by_role("alert")).to_contain_text("not removed")
    page.get_by_role("button", name="Cancel").click()
    rows = server.ask("GET", "/v1/events?resource=administration").lines
    changes = [row["details"]["changed"] for row in rows if row["action"] == "users/update"]
    assert changes == ["password", "password", "first_name,last_name"], "the recorded changes"
    page.get_by_role("link", name="Changes").click()
    expect(page.get_by_text("password: changed", exact=True)).to_have_count(2)
    browsing.take(page, "password-reset")


def test_a_live_page_stops_at_a_restored_log_and_shows_it_after_a_reload(browsing, server, scratch):
    with browsing.page(server.admin_token, bypass_csp=True) as page:
        server.run("backup", scratch / "backup")
        server.append(
            [event(f"lost-{number}", script_name="Lost", application="planox2") for number in range(5)]
        )
        page.goto(f"{server.url}/console/#/events")
        expect(page.locator("tbody")).to_contain_text("Lost")
        go_live(page)
        restore(server, scratch / "backup")
        server.append([event("new", script_name="After the restore", application="planox2")])
        expect(page.get_by_role("heading", name="This page is out of date")).to_be_visible()
        browsing.take(page, "other-log")
        accessible(page, "another log", within="dialog")
        page.get_by_role("button", name="Reload").click()
        expect(page.locator("tbody")).to_contain_text("After the restore")
        expect(page.locator("tbody")).not_to_contain_text("Lost")


def test_a_user_is_remembered_until_choosing_otherwise(visit):
    def is_remembered():
        return visit.server.call("POST", "/api/v1/users/read", {"id": "rae@example.com"})["data"]["remember_me"]

    visit.add_user("rae@example.com")
    with visit.page("", "#/events") as page:
        page.get_by_label("E-mail address").fill("rae@example.com")
        page.get_by_label("Password", exact=True).fill(PASSWORD)
        page.get_by_label("Remember me").check()
        press(page, "Log in")
        page.locator("#user", has_text="rae@").click()
        assert is_remembered()
        with visit.page(visit.server.admin_token, "#/changes") as changes:
            expect(changes.locator("main")).to_contain_text("remember me")
            changes.goto(visit.address("#/people"))
            expect(row_with(changes, "rae@").get_by_role("button", name="Stop remembering")).to_be_visible()
        press(page, "Stop remembering me")
        visit.look(page, "stop-remembering")
        press(page, "Stop")
        expect(page.get_by_role("dialog")).to_have_count(0)
        assert not is_remembered()
