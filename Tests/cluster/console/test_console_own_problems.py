"""The Status page says and changes who hears of Daybook's own problems."""

from playwright.sync_api import expect
from support.console_visit import press


def test_recipients_are_chosen_on_the_status_page(visit, server):
    server.restart(1, "--sink-allow", "127.0.0.1")
    server.call("POST", "/v1/targets", {"name": "phone", "kind": "ntfy", "secret": f"{server.url}/phone"})
    with visit.page(server.admin_token, "#/cluster") as page:
        section = page.locator("#own-problems")
        expect(section).to_contain_text("Nobody is told yet")
        expect(section).to_contain_text("--heartbeat")
        press(page, "Choose who is told")
        page.get_by_label("These recipients").check()
        press(page, "Save")
        expect(page.get_by_role("dialog")).to_contain_text("Choose a target")
        page.get_by_label("ntfy: phone").check()
        visit.look(page, "own-problems-dialog")
        press(page, "Save")
        expect(section).to_contain_text("is sent to ntfy: phone")
        visit.look(page, "own-problems")
        press(page, "Choose who is told")
        expect(page.get_by_label("ntfy: phone")).to_be_checked()
        page.get_by_label("Nobody").check()
        press(page, "Save")
        expect(section).to_contain_text("turned off")
    assert server.run("settings", "notify").stdout == "notify=none\n"
