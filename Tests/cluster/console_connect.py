#!/usr/bin/env python3
"""The console's page Connect: its commands, and files with the same bytes as the command line's.

Tests/cluster/console_connect.py [--pictures DIR] [CHECK ...]
"""

import json
import re
import shlex
import subprocess
import sys
import tempfile
from pathlib import Path

from playwright.sync_api import Page, expect
from support.console_browser import PHONE, Scene, run_scenes
from support.console_states import accessible
from support.filemaker_guide import scripts, steps
from support.harness import BINARY, require
from support.nginx import nginx
from support.paste_addresses import ACCEPTED, REFUSED
from support.ports import allocate
from support.single_server import Server
from support.wire import JSON_TYPE, ask, bearer, equal, event, holds

ADDRESS = "The gateway's address"
DOWNLOADS = {
    "Download for macOS": ("daybook-paste.sh", "macos"),
    "Download for Windows": ("daybook-paste.ps1", "windows"),
    "Download the table": ("daybook-table.xml", "table-xml"),
    "Download the scripts": ("daybook-scripts.xml", "xml"),
}


def fill(server: Server) -> None:
    server.append([event("one", script_name="Import")])


def daybook(*arguments: str) -> bytes:
    return subprocess.run([BINARY, *arguments], env={}, capture_output=True, timeout=60, check=True).stdout


def compare_downloads(page: Page, url: str) -> None:
    page.get_by_text("XML for a clipboard tool").click()
    for button, (name, form) in DOWNLOADS.items():
        with page.expect_download() as download:
            page.get_by_role("button", name=button).click()
        equal(download.value.suggested_filename, name, "the file's name")
        expected = daybook("filemaker", "scripts", "--url", url, "--format", form)
        holds(Path(download.value.path()).read_bytes() == expected, f"{name} equals the command's output")


def links(scene: Scene) -> None:
    """Scripts and the first steps lead to the page"""
    page = scene.page
    scene.open(path="scripts")
    page.get_by_role("link", name="Connect a server or job").click()
    expect(page.get_by_label(ADDRESS)).to_have_value(f"http://127.0.0.1:{scene.server.port}")
    scene.open(path="welcome")
    page.get_by_role("heading", name="Post the first event").click()
    with page.context.expect_page() as opened:
        page.get_by_role("link", name="Connect", exact=True).click()
    expect(opened.value.get_by_role("heading", level=1)).to_have_text("Connect a server or job")


def downloads(scene: Scene) -> None:
    """downloads and copied XML have the bytes of `daybook filemaker scripts`"""
    page, url = scene.page, "https://[2001:db8::1]/day/book"
    page.context.grant_permissions(["clipboard-read", "clipboard-write"])
    scene.open(path="connect")
    compare_downloads(page, f"http://127.0.0.1:{scene.server.port}")
    page.get_by_label(ADDRESS).fill(url)
    compare_downloads(page, url)
    page.get_by_role("button", name="Copy the scripts").click()
    expect(page.locator("#said")).to_have_text("XML of the scripts copied")
    copied = page.evaluate("navigator.clipboard.readText()")
    holds(copied.encode() == daybook("filemaker", "scripts", "--url", url), "the copied XML")


def addresses(scene: Scene) -> None:
    """the page accepts, warns about and refuses the same addresses as the command line"""
    page = scene.page
    scene.open(path="connect")
    remark = page.locator("#address-remark")
    for text, url, warning in ACCEPTED:
        page.get_by_label(ADDRESS).fill(text)
        expect(page.locator("#filemaker code").first).to_have_text(url)
        equal(re.findall("own machine|not HTTPS", remark.inner_text()), warning, text)
    for text in REFUSED:
        page.get_by_label(ADDRESS).fill(text)
        holds(remark.inner_text().startswith("The address is"), f"{text} is refused")
        expect(page.locator(".connect button")).to_have_count(0)


def commands(scene: Scene) -> None:
    """the program knows the commands and their flags, and --to has the address's port"""
    page = scene.page
    scene.open(path="connect")
    for text, to in (("https://a.example", "https://a.example:443"), ("http://[::1]:81/", "http://[::1]:81")):
        page.get_by_label(ADDRESS).fill(text)
        for name in ("collector", "job"):
            words = shlex.split(page.locator(f"#{name}-command").inner_text())
            equal(words[words.index("--to") + 1], to, "--to")
            own = words[1 : words.index("--")] if "--" in words else words[1:]
            holds(daybook(*own, "--help").startswith(f"daybook {own[0]}".encode()), f"the help of {own}")
    holds("--state" in page.locator("#collector-command").inner_text().split(), "the collector keeps a state")


def example(scene: Scene) -> None:
    """the example has the steps of the guide's"""
    scene.open(path="connect")
    shown = steps(scene.page.locator("#example-script").inner_text())
    expected = [step for step in scripts()["Import Orders"] if step[0] != "#"]
    equal([step for step in shown if step[0] != "#"], expected, "the steps")


def collector_token(scene: Scene) -> None:
    """a token of the preset for the collector may record without alerts"""
    page = scene.page
    scene.open(path="people")
    page.get_by_role("button", name="Make a token").click()
    page.get_by_label("Name, to know it by").fill("collector")
    page.get_by_role("radio", name="Collect logs").check()
    page.get_by_role("button", name="Make", exact=True).click()
    headers = bearer(page.locator("#secret").inner_text()) + JSON_TYPE
    body = json.dumps([event("old")]).encode()
    response = ask(scene.server.port, "POST", "/v1/events?alerts=false", body, headers)
    equal((response.status, response.lines[0]["code"]), (200, 200), "the response")


def sub_path(scene: Scene) -> None:
    """under a sub-path the scripts get the path, and the commands say that they cannot use it"""
    require("nginx")
    port = allocate(1)
    base = f"http://127.0.0.1:{port}/daybook"
    with (
        tempfile.TemporaryDirectory() as directory,
        nginx(Path(directory), port, scene.server.port, under_sub_path=True),
        scene.console.page() as page,
    ):
        page.goto(f"{base}/console/#/connect")
        page.get_by_role("button", name="Use a token").click()
        page.get_by_label("Token", exact=True).fill(scene.server.token)
        page.get_by_role("button", name="Log in").click()
        compare_downloads(page, base)
        expect(page.get_by_text("cannot use an address with a path")).to_have_count(2)


def missing_template(scene: Scene) -> None:
    """without its templates the page offers no download, and still has the commands"""
    scene.page.route("**/filemaker-table.xml", lambda route: route.fulfill(status=404))
    scene.open(path="connect")
    expect(scene.page.locator("#filemaker")).to_contain_text("The scripts could not be loaded.")
    expect(scene.page.locator("#filemaker button")).to_have_count(0)
    expect(scene.page.locator("#job-command")).to_be_visible()


def looks(scene: Scene) -> None:
    """the page is accessible in light and dark, fits a phone, and has no token"""
    tall = {"width": 1280, "height": 1400}
    for name, viewport, scheme in (
        ("light", tall, "light"),
        ("dark", tall, "dark"),
        ("phone", PHONE, "light"),
    ):
        with scene.console.page(
            scene.server.token, viewport=viewport, color_scheme=scheme, bypass_csp=True
        ) as page:
            page.goto(f"http://127.0.0.1:{scene.server.port}/console/#/connect")
            page.get_by_text("XML for a clipboard tool").click()
            accessible(page, name)
            equal(page.evaluate("document.documentElement.scrollWidth > innerWidth"), False, "it overflows")
            holds(scene.server.token not in page.content(), "the token is not on the page")
            scene.console.take(page, f"connect-{name}")


CHECKS = [links, downloads, addresses, commands, example, collector_token, sub_path, missing_template, looks]

if __name__ == "__main__":
    sys.exit(run_scenes(__doc__, [(fill, CHECKS)]))
