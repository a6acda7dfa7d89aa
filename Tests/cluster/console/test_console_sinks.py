"""The console's pages of sinks and notifications, with a receiver that takes events and refuses them."""

import pytest
from playwright.sync_api import expect
from support import receivers
from support.console_accessibility import accessible
from support.console_browser import open_section
from support.console_visit import open_details
from support.harness import until
from support.ports import allocate
from support.wire import event

pytestmark = pytest.mark.cluster(environment={"DAYBOOK_CHECKPOINT_EVERY_S": "1"})


@pytest.fixture(scope="class")
def receiver():
    with receivers.Receiver(allocate(1), receivers.splunk) as started:
        yield started


@pytest.fixture(scope="class")
def page(console, cluster, sample_runs, receiver, scratch):
    """The page of sinks at gateway b, which delivers to the sink `siem`."""
    cluster.run("sink", "create", "siem", f"http://127.0.0.1:{receiver.port}", "--kind", "splunk")
    secrets = scratch / "secrets"
    secrets.mkdir(mode=0o700)
    (secrets / "siem").write_text(f"127.0.0.1\n{receivers.TOKEN}\n")
    cluster.start("b", "--sink-secrets", secrets, "--sink-allow", "127.0.0.1")
    cluster.until_ready("b")
    with console.page(cluster.admin_token, bypass_csp=True) as page:
        page.goto(f"{cluster.urls('b')}/console/#/sinks")
        yield page
    cluster.stop("b")
    cluster.run("sink", "delete", "siem")


class TestSink:
    def test_a_sink_is_tried_and_one_whose_secret_is_refused_leaves_a_notification(
        self, page, console, receiver
    ):
        open_details(page, "All readers")
        row = page.get_by_role("row").filter(has_text="siem").last
        row.get_by_role("button", name="Test").click()
        expect(page.locator("body")).to_contain_text("siem accepted a test event")
        receiver.answer = lambda _: 401
        row.get_by_role("button", name="Test").click()
        expect(page.locator("body")).to_contain_text("HTTP 401")
        console.append(event("for-the-sink"))
        until(lambda: "paused" in console.cluster.run("sink", "list").stdout, 60, "the sink is paused")
        expect(page.locator("#readers")).to_contain_text("siem sink, paused")
        expect(row).to_contain_text("paused: HTTP 401")
        console.take(page, "sink-paused")
        accessible(page, "a sink")
        open_section(page, "Notifications")
        button = row.get_by_role("button", name="Mark as read")
        expect(button).to_be_visible()
        console.take(page, "notification")
        accessible(page, "a notification")
        button.click()
        expect(button).to_have_count(0)

    def test_a_sink_is_resumed_and_paused_on_a_telephone_too(self, page, console, receiver):
        receiver.answer = lambda _: 200
        page.get_by_role("link", name="Cluster", exact=True).click()
        page.set_viewport_size({"width": 390, "height": 800})
        open_details(page, "All readers")
        page.get_by_role("button", name="Resume").click()
        until(lambda: "for-the-sink" in receiver.taken, 60, "the receiver gets what it missed")
        console.take(page, "sink-telephone")
        width = page.evaluate("document.documentElement.scrollWidth")
        assert width <= 390, f"the page is {width} wide"
        page.get_by_role("button", name="Pause").click()
        page.get_by_role("dialog").get_by_role("button", name="Pause").click()
        expect(page.get_by_role("button", name="Resume")).to_be_visible()

    def test_a_replay_gives_a_sink_its_events_again(self, page, receiver):
        receiver.taken.clear()
        page.get_by_role("button", name="Replay from …").first.click()
        page.get_by_role("radio", name="The beginning").check()
        page.get_by_role("button", name="Preview").click()
        page.get_by_role("button", name="Replay", exact=True).click()
        until(lambda: "run-0" in receiver.taken, 60, "the receiver gets the first event")
