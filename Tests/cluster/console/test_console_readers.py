"""The console of those who only read: Viewers and Auditors."""

import re

import pytest
from playwright.sync_api import expect
from support.console_browser import download
from support.console_visit import PASSWORD, press, resize, row_with
from support.harness import until
from support.wire import event

OLD = event("old", application="planox2", start_time="2023-09-28T08:00:00Z")


@pytest.mark.cluster(flags=("--checkpoint-every-s", "1"))
class TestReaders:
    def test_a_viewer_is_offered_nothing_that_would_be_refused(self, visit):
        visit.add_user("kim@example.com", records=None, access="planox2/viewer")
        with visit.page(visit.log_in("kim@example.com"), "") as page:
            expect(page.locator("main .empty a")).to_have_text(["Show the events"])
            for name in ("export", "connect", "welcome", "retention"):
                page.goto(visit.address("#/events"))
                expect(page.locator("main .empty")).to_have_text("There are no events that you can see.")
                page.goto(visit.address(f"#/{name}"))
                expect(page.locator("#failure")).to_contain_text("Your access does not include this page.")
            visit.save(page, "viewer-refused")
            proof = f"/tlog/proof?sequence={visit.server.append([OLD])[0]['sequence']}"
            until(lambda: visit.server.ask("GET", proof).status == 200, 60, "the event is signed")
            page.goto(visit.address("#/event/old"))
            press(page, "Check the signature")
            expect(page.locator("#proof")).to_contain_text("valid signature")
            expect(page.locator("#proof")).not_to_contain_text("export")

    def test_an_auditor_is_added_and_then_follows_exports_and_sees_changes(self, visit):
        with visit.page(visit.server.admin_token, "#/people") as page:
            press(page, "Add a user")
            page.get_by_label("E-mail address").fill("audit@example.com")
            page.get_by_label("First password").fill(PASSWORD)
            page.get_by_role("radio", name=re.compile("^Auditor")).check()
            visit.save(page, "add-auditor")
            press(page, "Add")
            press(page, "Done")
            expect(row_with(page, "audit@example.com")).to_contain_text("Auditor of planox2")
        with visit.page(visit.log_in("audit@example.com"), "#/events") as page:
            page.locator(".live").click()
            visit.server.append([OLD | {"unique_id": "new"}])
            expect(page.locator("tr[data-id=new]")).to_be_visible()
            page.get_by_role("link", name="Export").click()
            assert b'"unique_id":"old"' in download(page, "tar").read_bytes()
            visit.save(page, "auditor-export")
            page.goto(visit.address("#/changes"))
            expect(row_with(page, "Exported events")).to_contain_text("audit@example.com")
            expect(page.locator(".changes")).to_contain_text("kim@example.com")
            expect(page.locator("#partial-changes")).to_contain_text("only a part")
            visit.save(page, "auditor-changes")

    def test_a_cluster_auditor_is_added_and_sees_all_changes(self, visit):
        with visit.page(visit.server.admin_token, "#/people") as page:
            press(page, "Add a user")
            page.get_by_label("E-mail address").fill("all@example.com")
            page.get_by_label("First password").fill(PASSWORD)
            page.get_by_role("radio", name=re.compile("^Cluster auditor")).check()
            press(page, "Add")
            press(page, "Done")
            expect(row_with(page, "all@example.com")).to_contain_text("Cluster auditor of every application")
        with visit.page(visit.log_in("all@example.com"), "#/changes") as page:
            expect(page.locator(".changes")).to_contain_text("all@example.com")
            expect(page.locator("#partial-changes")).to_have_count(0)

    def test_times_are_shown_whole(self, visit):
        with visit.page(visit.server.admin_token, "#/events") as page:
            resize(page, (1200, 800))
            started = page.locator("tr[data-id=old] .started")
            expect(started).to_contain_text("2023")
            assert started.evaluate("cell => cell.scrollWidth <= cell.clientWidth")
            visit.save(page, "earlier-year")
            shown = page.evaluate("""async () => {
                const { shownClock } = await import(document.querySelector("link[href$='/time.js']").href);
                return shownClock("every 30 minutes, 12:00 to 17:30, Monday to Friday; Sunday at 14:00", "Asia/Tokyo");
            }""")
            assert re.match(r", which is \d\d:00 to \d\d:30, \d\d:00 in ", shown)
