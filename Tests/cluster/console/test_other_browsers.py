"""Every page and dialog opens without an error in Firefox and WebKitGTK, and a period is chosen by days."""

import re
from datetime import UTC, datetime, timedelta
from pathlib import Path
from urllib.parse import parse_qsl

import pytest
from selenium.common.exceptions import StaleElementReferenceException
from selenium.webdriver import Keys
from support import receivers
from support.console_histories import FAILING, histories
from support.console_visit import PASSWORD
from support.harness import ROOT, until
from support.mock_provider import ADA, MockProvider
from support.other_browsers import Tab, firefox, require_browsers, webkit
from support.ports import allocate
from support.wire import event

pytestmark = pytest.mark.long_only

FILES = Path(ROOT, "Sources", "Features", "CConsole", "files")
DIALOG_CALL = re.compile(r"(?<!function )\b(\w+Dialog|agreed|inform|showModal)\(")
# The calls that the probe does not see, each by its file and a part of its line.
UNSEEN = {
    # These open while the console loads. The tests find them by their titles.
    ("provider-login.js", "Link your Daybook user"),
    ("provider-login.js", "This login did not begin in this tab"),
    # This only opens the login again, after Escape.
    ("login.js", "dialog.isConnected"),
    # These need a refused change, or a target from a file. Other callers open the same kinds of dialog.
    ("forms.js", "lines.map"),
    ("tokens.js", "inform("),
    ("targets.js", "This target was set up in a file"),
}
# These buttons leave the console, or save a file.
NOT_PRESSED = re.compile(r"\|(Test a login|Export|Download .*)$")
BEN = "ben@example.com"


def page_addresses(token_id):
    """One address for each page of main.js, and those that show more."""
    table = (FILES / "main.js").read_text().partition("const PAGES = {")[2].partition("\n};")[0]
    names = re.findall(r'\n  "?([\w-]+)"?:', table)
    assert "scripts" in names, "main.js has its pages in another form"
    details = {"script": FAILING.address.removeprefix("#/"), "event": "event/held", "token": f"token/{token_id}"}
    return [*(details.get(name, name) for name in names), "events?query=outcome:failed"]


def add_settings(cluster, provider, receiver):
    """Something of each kind, so that every button is shown. All addresses are those of the test's own mocks."""
    address = f"http://127.0.0.1:{receiver.port}"
    cluster.offline("target", "create-key", "--genesis", cluster.genesis)
    until(lambda: cluster.call("GET", "/v1/targets")["has_key"], 60, "the gateway reads the key")
    for name in ("spare", "used"):
        cluster.call("POST", "/v1/targets", {"name": name, "kind": "json", "secret": address})
    cluster.call("POST", "/v1/monitors", {"name": "jobs", "query": "script:Job", "targets": ["json:used"]})
    mail = {"server": f"smtp://127.0.0.1:{allocate(1)}", "insecure_plain": True, "from": "daybook@example.com"}
    cluster.call("PUT", "/v1/mail", mail)
    mapping = [{"value": "staff", "application": "planox2", "role": "viewer"}]
    cluster.call("PUT", "/v1/sso", provider.settings(mapping=mapping, redirect_uri=f"{cluster.url}/console/"))
    for email in (ADA["email"], BEN):
        user = {"email": email, "password": PASSWORD, "access": "planox2/administrator", "remember_me": True}
        cluster.call("POST", "/api/v1/users/create", user)
    cluster.call("POST", "/v1/holds", {"unique_id": "held", "reason": "audit"})
    cluster.call("POST", "/v1/subscriptions", {"name": "warehouse", "from": 0})
    cluster.run("sink", "create", "siem", address, "--kind", "splunk")
    cluster.run("retention", "set", "--policy", "expire:3650", "--confirm")


def press_every_button(tab, address):
    """Presses one button of each kind. A dialog is unfolded and checked, and not confirmed."""
    pressed = []
    tab.open(address)
    tab.unfold(address)
    while found := tab.run("return probe.nextButton(arguments[0])", pressed):
        button, kind = found
        if not NOT_PRESSED.search(kind):
            try:
                tab.click(button)
            except StaleElementReferenceException:
                # The page has refreshed itself.
                continue
            tab.settle(f"{address}: {kind}")
            if title := tab.dialog_title():
                tab.see_dialog(title)
            tab.open(address)
        pressed.append(kind)


def parameters(tab):
    return parse_qsl(tab.driver.current_url.partition("?")[2])


class Walk:
    """The steps for one browser, which `start` starts."""

    @pytest.fixture(scope="class")
    @staticmethod
    def site(start_cluster, scratch, rng):
        require_browsers()
        with MockProvider(scratch / "provider") as provider, receivers.Receiver(allocate(1), lambda *_: []) as receiver:
            cluster = start_cluster(gateway_flags=provider.flags)
            now = datetime.now(UTC)
            events = [event("held"), *(run.event() for run in histories(now, rng))]
            for start in range(0, len(events), 200):
                cluster.append(events[start : start + 200])
            cluster.seal()
            add_settings(cluster, provider, receiver)
            times = {"start_time": now.isoformat(), "stop_time": now.isoformat()}
            cluster.append([event("failed", script_name="Job", notes=[{"outcome": "failed"}], **times)])
            until(lambda: cluster.call("GET", "/v1/incidents")["open"], 120, "an alert is open")
            yield cluster

    @pytest.fixture(scope="class")
    @classmethod
    def tab(cls, site, scratch, pytestconfig):
        with cls.start(scratch / "browser") as driver:
            tab = Tab(driver, site.url, pytestconfig.getoption("pictures"))
            tab.load(site.admin_token)
            yield tab

    def test_changes_are_searched_by_days(self, tab):
        tab.open("changes")
        tab.type("#since-day", "03/01/2020")
        tab.type("#until-day", "03/31/2020")
        tab.press("Search")
        assert parameters(tab) == [("since", "2020-02-29T23:00:00.000Z"), ("until", "2020-03-31T22:00:00.000Z")]
        tab.type("#until-time", "9:30")
        tab.take("period of changes")
        tab.press("Search")
        assert dict(parameters(tab))["until"] == "2020-03-31T07:30:00.000Z"

    def test_events_are_filtered_by_days(self, tab):
        tab.open("events")
        tab.press("+ Filter")
        tab.find("//dialog//option[. = 'When it started']").click()
        tab.type("#filter-since-day", "03/01/2020")
        tab.type("#filter-until-day", "03/01/2020")
        tab.take("period of events")
        tab.press("Add")
        assert parameters(tab) == [("f", "since:2020-02-29T23:00:00.000Z"), ("f", "until:2020-03-01T23:00:00.000Z")]

    def test_a_hold_is_chosen_by_days(self, tab, site):
        site.append([event("late", start_time="2020-03-31T21:59:00Z"), event("next", start_time="2020-03-31T22:00:00Z")])
        tab.open("retention")
        tab.press("Hold many events")
        typed = {"[name=name]": "Audit", "[name=reason]": "tax", "#since-day": "03/01/2020", "#until-day": "03/31/2020"}
        for selector, keys in typed.items():
            tab.type(f"dialog {selector}", keys)
        tab.find("//*[@id = 'coverage'][contains(., 'This protects 1 event ')]")
        tab.press("Hold")
        tab.find("//td[contains(., 'from 1 Mar 2020 to 31 Mar 2020')]")

    def test_every_page_and_its_buttons(self, tab, site):
        (token, *_) = site.call("POST", "/api/v1/tokens/index", {})["data"]["results"]
        for address in page_addresses(token["id"]):
            press_every_button(tab, address)

    def test_a_signature_is_checked(self, tab):
        tab.open("event/held")
        tab.press("Check the signature")
        tab.find("//*[@id = 'proof'][contains(., 'carries a valid signature')]")

    def test_a_mute_ends_with_its_last_day(self, tab, site):
        tab.open("monitors")
        tab.press("Mute")
        # The next 31 January that is at least a week away.
        year = (datetime.now(UTC) + timedelta(342)).year
        tab.type("#until-day", f"01/31/{year}")
        tab.type("#until-time", Keys.END + 5 * Keys.BACKSPACE)
        tab.press("Mute")
        assert site.call("GET", "/v1/monitors/jobs")["muted_until"].startswith(f"{year}-01-31T23:00:00")

    def test_dialogs_that_follow_a_change(self, tab):
        tab.open("people")
        tab.press("Add a user")
        tab.type("dialog [name=email]", "cleo@example.com")
        tab.press("Add")
        tab.see_dialog("cleo@example.com was added")
        tab.open("people")
        tab.press("Make a token")
        tab.type("dialog [name=name]", "reports")
        tab.press("Make")
        tab.see_dialog("The token")

    def test_the_dialogs_of_a_user(self, tab, site):
        tab.load()
        tab.see_dialog("Log in to Daybook")
        tab.press("Use a password")
        tab.type("[name=email]", BEN)
        tab.type("[name=password]", PASSWORD)
        tab.press("Log in")
        token = tab.run("return sessionStorage.token")
        site.call("POST", "/api/v1/tokens/create", {"name": "by Ben", "application": "planox2"}, token=token)
        for button, title in (("Stop remembering me", "Stop remembering me"), ("Change password", "Change your password")):
            tab.open("settings")
            tab.click(tab.find("//*[@id = 'user']"))
            tab.see_dialog("You are")
            tab.press(button)
            tab.see_dialog(title)
        for name, password in (("password", PASSWORD), ("new_password", "another-one"), ("repeated", "another-one")):
            tab.type(f"dialog [name={name}]", password)
        tab.press("Change")
        tab.see_dialog("Your password is changed")
        token = tab.run("return sessionStorage.token")
        site.call("POST", "/api/v1/sessions/delete", {"token": token}, token=token)
        tab.run("probe.open('#/events')")
        tab.see_dialog("Your session is over")
        tab.load(site.admin_token)
        tab.open("people")
        tab.press("Delete", within=f"//tr[contains(., '{BEN}')]")
        tab.press("Delete")
        tab.see_dialog(f"1 token that {BEN} made still works")

    def test_the_dialogs_of_single_sign_on(self, tab, site):
        tab.load(query="?code=unasked")
        tab.see_dialog("This login did not begin in this tab")
        tab.load()
        tab.click(tab.find("//dialog//button[starts-with(., 'Log in with')]"))
        tab.find("//dialog/h1[. = 'Link your Daybook user']")
        tab.take("dialog link")
        tab.load(site.admin_token)
        tab.open("sign-in")
        tab.press("Turn passwords off")
        tab.see_dialog("people out")
        tab.press("Go on")
        tab.open("sign-in")
        tab.press("Turn passwords on")
        tab.see_dialog("Access after this change")

    def test_the_dialog_for_another_log(self, tab):
        tab.run("""const original = fetch;
            window.fetch = (url, { headers, ...more }) => original(url, { ...more, headers: { ...headers, "Daybook-Log": "0".repeat(32) } });
            probe.open("#/notifications");""")
        tab.see_dialog("This page is out of date")

    def test_a_running_compaction_can_be_stopped(self, tab, site):
        """A real run ends too soon, so the page gets a status in which it goes on."""
        tab.load(site.admin_token)
        tab.open("cluster")
        tab.run("""const real = window.fetch;
            window.restoreFetch = () => { window.fetch = real; };
            window.fetch = async (address, options) => {
              const response = await real(address, options);
              if (!address.endsWith("/v1/cluster")) return response;
              const status = await response.json();
              status.compaction.run.state = "under-way";
              return new Response(JSON.stringify(status));
            };""")
        until(lambda: tab.run("return document.getElementById('compaction-progress') !== null"), 60, "the run is shown")
        tab.press("Stop …")
        tab.see_dialog(tab.dialog_title())
        tab.run("window.restoreFetch()")

    def test_every_call_of_a_dialog_was_reached(self, tab):
        """If this fails for a new dialog, give the site what its button needs, or add a step that opens it."""
        missed = [
            f"{file.name}:{number}"
            for file in sorted(FILES.glob("*.js"))
            for number, line in enumerate(file.read_text().splitlines(), 1)
            if DIALOG_CALL.search(line)
            and (file.name, number) not in tab.callers
            and not any(file.name == name and part in line for name, part in UNSEEN)
        ]
        assert not missed, " ".join(missed)


class TestFirefox(Walk):
    start = staticmethod(firefox)


class TestWebKit(Walk):
    start = staticmethod(webkit)
