"""What "Monitor this script" stores, and what the script's page says then."""

from playwright.sync_api import expect
from support.console_visit import press
from support.harness import until
from support.monitored_runs import incidents, run

PAGE = "#/script?application=ops&file=jobs&script="


def post(server, script, host, is_failed=False):
    server.append([run("jobs", script, is_failed, host_name=host, application="ops")])


class TestMonitorOfAScript:
    def test_it_watches_each_host_in_the_zone_of_the_application(self, visit, server):
        server.call("POST", "/api/v1/applications/create", {"slug": "ops", "time_zone": "Europe/Berlin"})
        for host in ("db1", "web1"):
            post(server, "backup", host)
        with visit.page(server.admin_token, f"{PAGE}backup") as page:
            expect(page.locator("#alerts")).to_contain_text("Nobody is told if this script does not run")
            press(page, "Monitor this script")
            expect(page.get_by_label("Expected runs")).to_have_value("")
            page.get_by_label("Expected runs").select_option(label="Monday to Friday")
            page.get_by_label("Start time").fill("02:30")
            expect(page.locator(".preview")).to_contain_text("Monday to Friday at 02:30 (Europe/Berlin)")
            expect(page.locator("#preview-due")).to_be_visible()
            expect(page.locator("#preview")).to_contain_text("already been missed do not raise an alert")
            page.get_by_label("Mail to").fill("https://hooks.example.com/secret")
            press(page, "Create")
            assert "Add a target" in page.get_by_label("Mail to").evaluate("field => field.validationMessage")
            page.get_by_label("Mail to").fill("ops@example.com")
            page.get_by_label("Mail from").fill("daybook@example.com")
            visit.look(page, "monitor-of-script")
            press(page, "Create")
            expect(page.locator("#alerts")).to_contain_text("ops@example.com")
            expect(page.locator("#alerts")).to_contain_text("cannot send mail yet")
        assert server.call("GET", "/v1/monitors/backup")["cron"] == "30 2 * * 1-5"
        post(server, "backup", "db1", is_failed=True)
        post(server, "backup", "web1")
        post(server, "backup", "web1", is_failed=True)
        until(lambda: len(incidents(server, "backup")) == 2, 60, "each host has its incident", 0.2)

    def test_only_the_page_of_that_script_names_the_monitor(self, visit, server):
        post(server, "other", "db1")
        with visit.page(server.admin_token, f"{PAGE}backup") as page:
            expect(page.locator("#alerts")).to_contain_text("02:30 (Europe/Berlin), on each of its 2 hosts")
            expect(page.get_by_role("button", name="Monitor this script")).to_have_count(0)
            visit.look(page, "monitored-script")
            page.goto(visit.address(f"{PAGE}other"))
            expect(page.get_by_role("button", name="Monitor this script")).to_be_visible()

    def test_a_monitor_of_all_scripts_does_not_promise_a_miss_that_it_cannot_see(self, visit, server):
        mail = {"targets": ["all@example.com"], "from": "daybook@example.com"}
        server.call("POST", "/v1/monitors", {"name": "other", "observed_schedule": True, **mail})
        with visit.page(server.admin_token, f"{PAGE}other") as page:
            expect(page.locator("#alerts")).to_contain_text("Monitor: other.")
            expect(page.locator("#alerts")).to_contain_text("Nobody is told if this script does not run")
            press(page, "Monitor this script")
            page.get_by_label("Expected runs").select_option(label="Once a week")
            page.get_by_label("Day of the week").select_option(label="Sunday")
            page.get_by_label("Start time").fill("06:00")
            press(page, "Create")
            expect(page.locator("#alerts")).to_contain_text("every Sunday at 06:00 (Europe/Berlin) on db1")
        assert server.call("GET", "/v1/monitors/other-2")["cron"] == "0 6 * * 0"

    def test_a_good_last_run_names_the_host_that_is_still_failing(self, visit, server):
        post(server, "backup", "web1")
        with visit.page(server.admin_token, f"{PAGE}backup") as page:
            expect(page.locator(".key-figures")).to_contain_text("ok on web1but failing on")

    def test_a_stored_monitor_keeps_its_zone(self, visit, server):
        server.call("POST", "/v1/monitors", {"name": "aged", "query": "application:ops", "cron": "0 1 * * *"})
        with visit.page(server.admin_token, "#/monitors") as page:
            page.get_by_role("row").get_by_role("button", name="Edit aged").click()
            page.get_by_label("Start time").fill("03:00")
            expect(page.locator(".preview")).to_contain_text("at 03:00 (UTC)")
            press(page, "Save")
            expect(page.get_by_role("dialog")).to_have_count(0)
        assert server.call("GET", "/v1/monitors/aged")["time_zone_in_effect"] == "UTC"
