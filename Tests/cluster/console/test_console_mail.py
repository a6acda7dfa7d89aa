"""Mail is set up, corrected, tested and removed in the console, against Debian's Exim."""

import pytest
from playwright.sync_api import expect
from support.console_visit import Visit, press
from support.exim import running_exim
from support.smtp_alerts import make_certificate

REFUSED = "The mail server refused the login"


@pytest.fixture(scope="class")
def tls(scratch):
    return make_certificate(scratch / "tls")


@pytest.fixture(scope="class")
def exim(tls):
    with running_exim(tls) as running:
        yield running


@pytest.fixture(scope="class")
def visit(browsing, start_cluster, tls):
    flags = ("--sink-allow", "127.0.0.1", "--sink-ca", tls.authority)
    return Visit(browsing, start_cluster(serve=True, flags=flags))


@pytest.fixture(scope="class")
def page(visit):
    with visit.page(visit.server.admin_token, "#/monitors") as opened:
        yield opened


class TestMail:
    def test_each_mistake_is_named_until_the_mail_arrives(self, visit, page, exim):
        press(page, "Monitor all scripts")
        page.get_by_label("Mail to").fill("pat@example.com, gone@example.com")
        visit.save(page, "mail-offer")
        press(page.get_by_role("dialog"), "Set up mail")
        dialog = page.get_by_role("dialog", name="Set up mail")
        dialog.get_by_label("Encryption").select_option("tls")
        expect(dialog.get_by_label("Port")).to_have_value("465")
        for label, value in {
            "Mail server": "127.0.0.1",
            "Port": str(exim.port),
            "User name": "daybook",
            "Password": "wrong",
            "Send mail from": "Prüfung <audit@example.com>",
            "Send a test mail to": "pat@example.com",
        }.items():
            dialog.get_by_label(label).fill(value)
        press(dialog, "Save")
        expect(dialog.get_by_role("alert")).to_contain_text("choose STARTTLS")
        dialog.get_by_label("Encryption").select_option("starttls")
        press(dialog, "Save")
        expect(dialog.get_by_role("alert")).to_contain_text(REFUSED)
        visit.look(page, "mail-refused")
        assert exim.arrivals() == []

        dialog.get_by_label("Password").fill("secret")
        press(dialog, "Save")
        expect(dialog).to_have_count(0)
        (arrival,) = exim.arrivals()
        assert " P=esmtpsa " in arrival
        assert exim.message(arrival)["From"] == "Prüfung <audit@example.com>"
        press(page, "Create")
        expect(page.locator("#mail")).to_contain_text("Accepted")

    def test_a_monitors_test_and_row_give_the_result_for_each_address(self, visit, page, exim):
        press(page, "Test all-scripts")
        expect(page.locator("#test-result p")).to_contain_text(
            ["pat@example.com: sent", "gone@example.com: failed. The mail server does not know the recipient"]
        )
        visit.save(page, "mail-monitor-test")
        press(page, "Close")
        expect(page.locator("#monitors .targets > div")).to_contain_text(["Accepted", "does not know"])
        assert exim.message(exim.arrivals()[-1])["Subject"] == "Test of the monitor all-scripts"

    def test_a_password_that_stops_working_is_shown(self, visit, page, exim):
        (exim.directory / "account").write_text("daybook another")
        press(page, "Test the mail server")
        page.get_by_label("Send a test mail to").fill("pat@example.com")
        press(page, "Send")
        expect(page.get_by_role("dialog")).to_contain_text(REFUSED)
        press(page, "Cancel")
        expect(page.locator("#mail")).to_contain_text(REFUSED)
        visit.look(page, "mail-section")

    def test_a_change_keeps_the_password_and_removal_offers_the_set_up(self, visit, page):
        press(page, "Change the mail server")
        expect(page.get_by_label("Password")).to_have_value("")
        page.get_by_label("Send mail from").fill("other@example.com")
        press(page, "Save")
        expect(page.locator("#mail")).to_contain_text("other@example.com")
        assert visit.server.call("GET", "/v1/mail")["password_readable"]
        press(page, "Remove the mail server")
        press(page.get_by_role("dialog"), "Remove")
        expect(page.get_by_role("button", name="Set up mail")).to_be_visible()

    def test_start_options_use_the_stored_sender_and_say_when_there_is_none(self, visit, page, exim):
        address = f"smtp://127.0.0.1:{exim.port}"
        visit.server.run("mail", "set", "--smtp-server", address, "--from", "other@example.com")
        visit.server.restart(1, "--smtp-server", address)
        page.reload()
        expect(page.locator("#mail")).to_contain_text("Only its sender is used here")
        visit.look(page, "mail-start-options")
        press(page, "Remove the mail server")
        press(page.get_by_role("dialog"), "Remove")
        expect(page.locator("#mail")).to_contain_text("Mail needs a sender")
        visit.look(page, "mail-no-sender")
