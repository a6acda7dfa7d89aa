"""What the console says about reach, password resets and a restored log, on a server of its own."""

from __future__ import annotations

from typing import TYPE_CHECKING

from playwright.sync_api import Page, expect

from support.console_states import accessible, go_live
from support.harness import Suite
from support.restorable import Restorable, restorable
from support.wire import equal, event, replay

if TYPE_CHECKING:
    from console import Console

# By label: what the dialog's sentence says, and the events that such a token reads.
REACHES = {
    "this application": ("all events of planoorder, whoever wrote them, and no others", ["order"]),
    "all applications": ("the events of all applications, not only those of planoorder", ["order", "payroll"]),
}


def check_tokens(page: Page, console: Console, server: Restorable) -> None:
    for label, (sentence, readable) in REACHES.items():
        page.get_by_role("button", name="Make a token").click()
        page.get_by_role("radio", name="Read and search").check()
        expect(page.get_by_label("Reaches").locator("option")).to_have_text(list(REACHES))
        page.get_by_label("Name, to know it by").fill(f"reads {len(readable)}")
        page.get_by_label("For the application").select_option("planoorder")
        page.get_by_label("Reaches").select_option(label=label)
        expect(page.get_by_role("dialog").get_by_role("status")).to_contain_text(sentence)
        console.take(page, f"token-{label.replace(' ', '-')}")
        page.get_by_role("button", name="Make", exact=True).click()
        rows = replay(server.port, page.locator("#secret").inner_text())
        equal([row["unique_id"] for row in rows], readable, f"what {label} reads")
        page.get_by_role("button", name="I have it").click()
        expect(page.get_by_role("row").filter(has_text=f"reads {len(readable)}")).to_contain_text(label)
    console.take(page, "reaches")


def check_roles(page: Page, console: Console) -> None:
    page.get_by_role("button", name="Add a role").click()
    page.get_by_label("Of the application").select_option("planoorder")
    expect(page.get_by_label("Reaches").locator("option")).to_have_text(list(REACHES))
    for label, (sentence, _) in REACHES.items():
        page.get_by_label("Reaches").select_option(label=label)
        expect(page.get_by_role("dialog").get_by_role("status")).to_contain_text(sentence)
    console.take(page, "role-reach")


def check_passwords(page: Page, console: Console, server: Restorable) -> None:
    roles = ["planox2/administrator", "planoorder/administrator"]
    user = {"email": "eva@example.com", "first_name": "Eva", "records": ["liaison", "client"], "roles": roles}
    server.call("POST", "/api/v1/users/create", user)
    password = server.directory / "password"
    password.write_text("a-first-password\n")
    server.run("user", "update", "eva@example.com", "--password-file", password, "--to", server.url)
    page.reload()
    for fields in ({"New password": "a-second-password"}, {}, {"First name": "Evi", "Last name": "Berg"}):
        page.get_by_role("row").filter(has_text="eva@example.com").get_by_role("button", name="Change").click()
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
    equal(changes, ["password", "password", "first_name,last_name"], "the recorded changes")
    page.get_by_role("link", name="Changes").click()
    expect(page.get_by_text("changed: password", exact=True)).to_have_count(2)
    console.take(page, "password-reset")


def check_restore(page: Page, console: Console, server: Restorable) -> None:
    server.back_up()
    server.append([event(f"lost-{number}", script_name="Lost", application="planox2") for number in range(5)])
    page.goto(f"{server.url}/console/#/events")
    expect(page.locator("tbody")).to_contain_text("Lost")
    go_live(page)
    server.restore()
    server.append([event("new", script_name="After the restore", application="planox2")])
    expect(page.get_by_role("heading", name="The log has changed")).to_be_visible()
    console.take(page, "other-log")
    accessible(page, "another log", within="dialog")
    page.get_by_role("button", name="Reload").click()
    expect(page.locator("tbody")).to_contain_text("After the restore")
    expect(page.locator("tbody")).not_to_contain_text("Lost")


def walk(suite: Suite, console: Console) -> None:
    with restorable() as server:
        server.append([event("order", application="planoorder"), event("payroll", application="planox2")])
        people = f"{server.url}/console/#/people"
        with suite.check("tokens and roles reach what their dialog says"), console.page(server.token) as page:
            page.goto(people)
            check_tokens(page, console, server)
            check_roles(page, console)
        with suite.check("a password reset is on record, and nothing else"), console.page(server.token) as page:
            page.goto(people)
            check_passwords(page, console, server)
        with (
            suite.check("a live page stops at a restored log, and shows it after a reload"),
            console.page(server.token, bypass_csp=True) as page,
        ):
            check_restore(page, console, server)
