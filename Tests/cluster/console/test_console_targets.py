"""Targets in the console, and the way from a new server to a message at a real ntfy server."""

import subprocess

import pytest
from playwright.sync_api import expect
from support.console_visit import Visit, press, row_with
from support.harness import until
from support.ntfy import ntfy_server

SECRET = "URL or key to send to"
ACCEPTED = "The test message was delivered."
ALLOW_LOOPBACK = ("--sink-allow", "127.0.0.1")
# These are only typed, and never stored or called.
GUESSES = {
    "https://ntfy.sh/topic": "ntfy",
    "https://ntfy.example.com/topic\nAuthorization: Bearer tk_1": "ntfy",
    "https://hooks.slack.com/services/T/B/x": "slack",
    "https://hooks.slack.com.example.com/services": "",
    "https://a.westeurope.logic.azure.com:443/workflows/1": "teams",
    "0123456789abcdef0123456789ABCDEF": "pagerduty",
    "https://example.com/ntfy.sh": "",
    "http://[": "",
}


@pytest.fixture(scope="class")
def ntfy(scratch):
    with ntfy_server(scratch / "ntfy") as started:
        yield started


def fill_target(page, url):
    page.get_by_role("button", name="Add a target").last.click()
    dialog = page.get_by_role("dialog", name="Add a target")
    dialog.get_by_label(SECRET).fill(url)
    dialog.get_by_label("Service").select_option("ntfy")
    return dialog


def close_test(page, text):
    expect(page.locator("#test-result")).to_contain_text(text)
    press(page, "Close")


def test_a_missed_run_reaches_ntfy_from_a_new_server(browsing, start_cluster, ntfy):
    visit = Visit(browsing, start_cluster(serve=True, flags=ALLOW_LOOPBACK))
    with visit.page(visit.server.admin_token, "#/monitors") as page:
        dialog = fill_target(page, ntfy.url("phone"))
        expect(dialog).to_contain_text("Save the server's file genesis.target-key")
        press(dialog, "Add")
        close_test(page, ACCEPTED)
        assert len(ntfy.messages("phone")) == 1, "the test message"

        page.get_by_role("link", name="Scripts", exact=True).click()
        page.get_by_role("link", name="Connect a server or job").click()
        page.get_by_label("The host that runs the job").fill("db1")
        press(page, "Make a key for this host")
        expect(page.locator("#ping-key")).to_be_visible()
        command = page.locator("#ping-text").inner_text().split(maxsplit=5)[5]
        subprocess.run(["sh", "-c", command.replace("/usr/local/bin/backup", "true")], check=True, timeout=60)

        page.get_by_role("navigation").get_by_role("link", name="Scripts").click()
        page.get_by_role("link", name="backup", exact=True).click()
        press(page, "Monitor this script")
        expect(page.get_by_role("checkbox", name="ntfy", exact=True)).to_be_checked()
        page.get_by_label("Expected runs").select_option("interval")
        page.get_by_text("More options").click()
        for label, seconds in (("A run at least every", "5"), ("A run may be late by", "1")):
            page.get_by_label(label, exact=True).fill(seconds)
            page.get_by_label(f"Unit of “{label}”").select_option("seconds")
        press(page, "Create")

        message = until(lambda: ntfy.messages("phone")[1:], 120, "the message arrives", 0.5)[0]
        assert "backup" in message["title"] and "db1" in message["message"], message
        page.reload()
        expect(page.locator("#alerts")).to_contain_text("every 5 seconds on db1")
        expect(page.locator("#alerts")).to_contain_text("Last alert or test: Delivered")
        expect(page.locator("#runs-chart .day-bars .missed")).to_have_count(1)
        visit.look_twice(page, "script-alerts")
        page.goto(visit.address("#/monitors"))
        expect(page.locator("#open-incidents")).to_contain_text("Did not run", ignore_case=True)
        expect(page.locator("#targets")).to_contain_text("Delivered")
        visit.look_twice(page, "targets-incident")
    visit.server.assert_healthy()


def test_a_private_address_is_refused_with_the_flag_that_allows_it(visit, ntfy):
    with visit.page(visit.server.admin_token, "#/monitors") as page:
        press(fill_target(page, ntfy.url("phone")), "Add")
        expect(page.locator("#allow-option")).to_have_text("--sink-allow 127.0.0.1")
        visit.look_twice(page, "target-refused")
        close_test(page, "The test failed.")
        expect(page.locator("#targets")).to_contain_text("--sink-allow 127.0.0.1")
        visit.look_twice(page, "targets-refused")
    assert ntfy.messages("phone") == []


def test_the_console_alone_mends_a_target_whose_key_is_lost(browsing, start_cluster, ntfy):
    visit = Visit(browsing, start_cluster(serve=True, flags=ALLOW_LOOPBACK))
    visit.server.run("target", "create", "lost", "--kind", "ntfy", input=ntfy.url("lost"))
    (visit.server.data() / "genesis.target-key").unlink()
    with visit.page(visit.server.admin_token, "#/monitors") as page:
        expect(row_with(page, "lost")).to_contain_text("choose Change")
        press(page, "Change the target lost")
        page.get_by_label(SECRET).fill(ntfy.url("lost"))
        press(page, "Replace")
        close_test(page, ACCEPTED)
        expect(row_with(page, "lost")).to_contain_text("Delivered")


class TestTargets:
    @pytest.fixture(scope="class")
    def server(self, start_cluster, scratch, ntfy):
        (scratch / "secrets").mkdir()
        (scratch / "secrets" / "filed").write_text(ntfy.url("filed"))
        started = start_cluster(serve=True, flags=(*ALLOW_LOOPBACK, "--sink-secrets", scratch / "secrets"))
        yield started
        started.assert_healthy()

    @pytest.fixture
    def page(self, visit):
        with visit.page(visit.server.admin_token, "#/monitors") as opened:
            yield opened

    def test_the_kind_and_name_follow_the_url_until_they_are_chosen(self, page):
        press(page, "Add a target")
        for secret, kind in GUESSES.items():
            page.get_by_label(SECRET).fill(secret)
            expect(page.get_by_label("Service")).to_have_value(kind)
            expect(page.get_by_label("Name of the target")).to_have_value(kind)
        page.get_by_label("Service").select_option("json")
        page.get_by_label("Name of the target").fill("mine")
        page.get_by_label(SECRET).fill("https://ntfy.sh/topic")
        expect(page.get_by_label("Service")).to_have_value("json")
        expect(page.get_by_label("Name of the target")).to_have_value("mine")

    def test_a_refusal_keeps_the_form_and_a_failed_test_shows_the_status(self, visit, page, ntfy):
        dialog = fill_target(page, "my topic")
        press(dialog, "Add")
        expect(dialog.get_by_role("alert")).to_contain_text("URL")
        dialog.get_by_label(SECRET).fill(ntfy.url("private-topic"))
        dialog.get_by_label("Name of the target").fill("filed")
        press(dialog, "Add")
        expect(dialog.get_by_role("alert")).to_contain_text("has this name")
        visit.look_twice(page, "target-form")
        dialog.get_by_label("Name of the target").fill("Phone!")
        press(dialog, "Add")
        close_test(page, "403")
        expect(row_with(page, "phone")).to_contain_text("Failed")
        assert "private-topic" not in page.content()

    def test_a_new_secret_replaces_the_old_one(self, visit, page, ntfy):
        token = ntfy.add_user("ada", "a-good-password")
        press(page, "Change the target phone")
        page.get_by_label(SECRET).fill(f"{ntfy.url('private-topic')}\nAuthorization: Bearer {token}")
        visit.look_twice(page, "target-change")
        press(page, "Replace")
        close_test(page, ACCEPTED)
        expect(row_with(page, "phone")).to_contain_text("Delivered")
        assert len(ntfy.messages("private-topic")) == 1

    def test_a_file_is_tested_with_a_kind_and_cannot_be_changed(self, page, ntfy):
        expect(row_with(page, "filed").get_by_role("button")).to_have_text(["Test"])
        press(page, "Test the target filed")
        page.get_by_label("Service").select_option("ntfy")
        press(page, "Send")
        close_test(page, ACCEPTED)
        assert len(ntfy.messages("filed")) == 1

    def test_the_monitor_form_adds_a_target_and_keeps_what_was_entered(self, visit, page, ntfy):
        press(page, "New monitor")
        page.get_by_label("Expected runs").select_option("none")
        page.get_by_text("More options").click()
        page.get_by_label("Name", exact=True).fill("all")
        page.get_by_label("ntfy: phone").check()
        page.get_by_label("Target filed", exact=True).select_option("json")
        dialog = fill_target(page, ntfy.url("second"))
        dialog.get_by_label("Send a test message now").uncheck()
        press(dialog, "Add")
        expect(page.get_by_role("checkbox", name="ntfy", exact=True)).to_be_checked()
        visit.look_twice(page, "monitor-targets")
        press(page, "Create")
        expect(page.locator("#targets tr", has_text="phone")).to_contain_text("monitor all")
        (monitor,) = visit.server.call("GET", "/v1/monitors")["monitors"]
        assert sorted(monitor["targets"]) == ["json:filed", "ntfy:ntfy", "ntfy:phone"]
        assert ntfy.messages("second") == []
        visit.look_twice(page, "targets")

    def test_a_target_is_deleted_once_nothing_uses_it(self, visit, page):
        expect(page.locator("#targets tr", has_text="phone").get_by_role("button")).to_have_text(
            ["Test", "Change"]
        )
        press(page, "Edit all")
        page.get_by_label("ntfy: phone").uncheck()
        press(page, "Save")
        press(page, "Delete the target phone")
        press(page.get_by_role("dialog"), "Delete")
        expect(page.locator("#targets tbody tr")).to_have_count(2)
        assert visit.server.call("GET", "/v1/targets")["targets"] == ["filed", "ntfy"]

    def test_others_see_the_targets_and_change_none(self, visit):
        token = {"kind": "admin", "name": "viewer", "permissions": ["monitors/index"]}
        made = visit.server.call("POST", "/api/v1/tokens/create", token)["data"]["token"]
        with visit.page(made, "#/monitors") as page:
            expect(page.locator("#targets tbody tr")).to_have_count(2)
            expect(page.get_by_role("button", name="target")).to_have_count(0)
            expect(page.locator("#targets")).not_to_contain_text("nothing")
