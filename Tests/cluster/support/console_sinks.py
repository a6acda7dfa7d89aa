"""The console's pages of sinks and notifications, with a receiver that takes events and refuses them."""

from __future__ import annotations

import tempfile
from pathlib import Path
from typing import TYPE_CHECKING

from playwright.sync_api import Page, expect

from support import receivers
from support.console_states import accessible
from support.harness import Daybook, Suite, is_ready, until
from support.operations import daybook
from support.wire import event, holds

if TYPE_CHECKING:
    from console import Console


def refuse(page: Page, console: Console, receiver: receivers.Receiver) -> None:
    row = page.get_by_role("row").filter(has_text="siem")
    row.get_by_role("button", name="Test").click()
    expect(page.locator("body")).to_contain_text("siem accepted a test event")
    receiver.answer = lambda _: 401
    row.get_by_role("button", name="Test").click()
    expect(page.locator("body")).to_contain_text("HTTP 401")
    console.append(event("for-the-sink"))
    until(lambda: "paused" in daybook(console.cluster, "sink", "list"), 60, "the sink is paused")
    page.reload()
    expect(row).to_contain_text("paused: HTTP 401")
    console.take(page, "sink-paused")
    accessible(page, "a sink")
    page.get_by_role("link", name="Notifications").click()
    button = row.get_by_role("button", name="Mark as read")
    expect(button).to_be_visible()
    console.take(page, "notification")
    accessible(page, "a notification")
    button.click()
    expect(button).to_have_count(0)


def resume(page: Page, console: Console, receiver: receivers.Receiver) -> None:
    receiver.answer = lambda _: 200
    page.get_by_role("link", name="Sinks").click()
    page.set_viewport_size({"width": 390, "height": 800})
    page.get_by_role("button", name="Resume").click()
    until(lambda: "for-the-sink" in receiver.taken, 60, "the receiver gets what it missed")
    console.take(page, "sink-telephone")
    width = page.evaluate("document.documentElement.scrollWidth")
    holds(width <= 390, f"the page is {width} wide")
    page.get_by_role("button", name="Pause").click()
    page.get_by_role("dialog").get_by_role("button", name="Pause").click()
    expect(page.get_by_role("button", name="Resume")).to_be_visible()


def walk(suite: Suite, console: Console) -> None:
    cluster = console.cluster
    port = cluster.base + 9
    receiver = receivers.Receiver(port + 1, receivers.splunk)
    receiver.start()
    daybook(cluster, "sink", "create", "siem", f"http://127.0.0.1:{receiver.port}", "--kind", "splunk")
    with tempfile.TemporaryDirectory() as secrets:
        Path(secrets, "siem").write_text(f"127.0.0.1\n{receivers.TOKEN}\n")
        flags = ("--listen", f"127.0.0.1:{port}", "--sink-secrets", secrets, "--sink-allow", "127.0.0.1")
        with (
            Daybook("gateway", "--genesis", f"{cluster.directory}/genesis", *flags),
            console.page(cluster.admin_token, bypass_csp=True) as page,
        ):
            until(lambda: is_ready(port), 60, "the gateway that delivers is ready")
            page.goto(f"http://127.0.0.1:{port}/console/#/sinks")
            with suite.check("a sink is tried, and one whose secret is refused leaves a notification"):
                refuse(page, console, receiver)
            with suite.check("a sink is resumed and paused, on a telephone too"):
                resume(page, console, receiver)
    daybook(cluster, "sink", "delete", "siem")
    receiver.stop()
