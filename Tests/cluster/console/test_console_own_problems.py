"""The Cluster tab says and changes who hears of Daybook's own problems."""

import re

from playwright.sync_api import expect
from support.console_visit import open_details, press


def test_recipients_are_chosen_on_the_status_page(visit, server):
    server.restart(1, "--sink-allow", "127.0.0.1")
    server.call("POST", "/v1/targets", {"name": "phone", "kind": "ntfy", "secret": f"{server.url}/phone"})
    with visit.page(server.admin_token, "#/cluster") as page:
        open_details(page, "If Daybook has a problem")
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


def test_a_copy_shows_its_position_age_and_last_error(visit, server):
    report = {"destination": "s3://audit/<b>daybook", "writer": "1" * 32, "host": "db1"}
    for _ in range(2):
        server.call("POST", "/v1/cluster/backups", {"destination": report["destination"], "sequence": 0})
    end = server.status()["next_sequence"]
    server.call("POST", "/v1/cluster/copies", report | {"until": end - 1, "reason": "403 AccessDenied"})
    with visit.page(server.admin_token, "#/cluster") as page:
        press(page, "all backups")
        expect(page.locator("#last-backup")).to_contain_text(re.compile("copy: .* behind"))
        expect(page.locator("#log li.backup").last).to_contain_text("Copy")
        copy = page.locator("#backups li").first
        for text in (report["destination"], f"Copied through sequence {end - 2}, ", "403 AccessDenied"):
            expect(copy).to_contain_text(text)
        visit.look_twice(page, "status-copy")


def test_backups_appear_on_the_pages_status_and_changes(visit, server, scratch):
    server.run("backup", scratch / "nightly", "--keep", "2")
    server.call("POST", "/v1/cluster/backups", {"destination": "nas:/<b>x", "reason": "No space left"})
    with visit.page(server.admin_token, "#/cluster") as page:
        press(page, "all backups")
        expect(page.locator("#last-backup")).to_contain_text("a backup failed")
        failed, good = (page.locator("#backups li").nth(place) for place in (0, 1))
        expect(failed).to_contain_text("nas:/<b>x")
        expect(good).to_contain_text(", verified.")
        expect(page.locator("[data-finding=backup-failed]")).to_contain_text("No space left")
        visit.look_twice(page, "status-backups")
    with visit.page(server.admin_token, "#/changes") as page:
        for text in ("Finished a backup", "A backup failed", "nas:/<b>x"):
            expect(page.locator("main")).to_contain_text(text)
        visit.look(page, "changes-backups")
