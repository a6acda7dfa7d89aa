"""The console's page Connect: its commands, and files with the same bytes as the command line's."""

import json
import re
import shlex
from pathlib import Path

import pytest
from playwright.sync_api import expect
from support.console_accessibility import accessible
from support.console_browser import PHONE
from support.filemaker_guide import scripts, steps
from support.guides import guide
from support.nginx import nginx
from support.paste_addresses import ACCEPTED, REFUSED
from support.ports import allocate
from support.program import daybook
from support.wire import JSON_TYPE, ask, bearer, event

ADDRESS = "Daybook's network address"
DOWNLOADS = {
    "Download for macOS": ("daybook-paste.sh", "macos"),
    "Download for Windows": ("daybook-paste.ps1", "windows"),
    "Download the table": ("daybook-table.xml", "table-xml"),
    "Download the scripts": ("daybook-scripts.xml", "xml"),
}


@pytest.fixture(autouse=True)
def recorded_events(server):
    server.append([event("one", script_name="Import")])


def unfold(page):
    expect(page.locator("#job-command")).to_be_hidden()
    for way in ("collector", "job", "filemaker"):
        page.locator(f"#{way}").get_by_text("Show the steps").click()


def compare_downloads(page, url):
    page.get_by_text("a tool such as SharpFM").click()
    for button, (name, form) in DOWNLOADS.items():
        with page.expect_download() as download:
            page.get_by_role("button", name=button).click()
        assert download.value.suggested_filename == name, "the file's name"
        expected = daybook("filemaker", "scripts", "--url", url, "--format", form, env={}, text=False).stdout
        assert Path(download.value.path()).read_bytes() == expected, f"{name} equals the command's output"


def test_scripts_and_the_first_steps_lead_to_the_connect_page(scene):
    page = scene.page
    scene.open(path="scripts")
    page.get_by_role("link", name="Connect a server or job").click()
    expect(page.get_by_label(ADDRESS)).to_have_value(scene.server.url)
    scene.open(path="welcome")
    page.get_by_role("heading", name="Record the first event").click()
    with page.context.expect_page() as opened:
        page.get_by_role("link", name="Connect", exact=True).click()
    expect(opened.value.get_by_role("heading", level=1)).to_have_text("Connect a server or job")


def test_downloads_and_copied_xml_have_the_bytes_of_the_command(scene):
    page, url = scene.page, "https://[2001:db8::1]/day/book"
    page.context.grant_permissions(["clipboard-read", "clipboard-write"])
    scene.open(path="connect")
    unfold(page)
    compare_downloads(page, scene.server.url)
    page.get_by_label(ADDRESS).fill(url)
    compare_downloads(page, url)
    page.get_by_role("button", name="Copy the scripts").click()
    expect(page.locator("#said")).to_have_text("XML of the scripts copied")
    copied = page.evaluate("navigator.clipboard.readText()")
    assert copied.encode() == daybook("filemaker", "scripts", "--url", url, env={}, text=False).stdout, (
        "the copied XML"
    )


def test_the_page_accepts_warns_about_and_refuses_the_same_addresses_as_the_command(scene):
    page = scene.page
    scene.open(path="connect")
    remark = page.locator("#address-remark")
    for text, url, warning in ACCEPTED:
        page.get_by_label(ADDRESS).fill(text)
        expect(page.locator("#filemaker code").first).to_have_text(url)
        assert re.findall("own machine|not HTTPS", remark.inner_text()) == warning, text
    for text in REFUSED:
        page.get_by_label(ADDRESS).fill(text)
        assert remark.inner_text().startswith("The address is"), f"{text} is refused"
        expect(page.locator(".connect button")).to_have_count(0)


def test_the_program_knows_the_commands_of_the_page(scene):
    """The program knows the commands and their flags, and --to has the address's port."""
    page = scene.page
    scene.open(path="connect")
    unfold(page)
    for text, to in (("https://a.example", "https://a.example:443"), ("http://[::1]:81/", "http://[::1]:81")):
        page.get_by_label(ADDRESS).fill(text)
        for name in ("collector", "job"):
            words = shlex.split(page.locator(f"#{name}-command").inner_text())
            assert words[words.index("--to") + 1] == to
            own = words[1 : words.index("--")] if "--" in words else words[1:]
            assert daybook(*own, "--help", env={}, text=False).stdout.startswith(
                f"daybook {own[0]}".encode()
            ), f"the help of {own}"
    assert "--state" in page.locator("#collector-command").inner_text().split(), "the collector keeps a state"


def test_the_example_has_the_steps_of_the_guide(scene):
    scene.open(path="connect")
    unfold(scene.page)
    shown = steps(scene.page.locator("#example-script").inner_text())
    expected = [step for step in scripts()["Import Orders"] if step[0] != "#"]
    assert [step for step in shown if step[0] != "#"] == expected
    guard = scene.page.locator("#transaction-guard").text_content()
    assert guard == guide("JSONListKeys", "filemaker").strip()


def test_a_token_of_the_preset_for_the_collector_may_record_without_alerts(scene):
    page = scene.page
    scene.open(path="people")
    page.get_by_role("button", name="Make a token").click()
    page.get_by_label("Name of the token").fill("collector")
    page.get_by_role("radio", name="Collect logs").check()
    page.get_by_role("button", name="Make", exact=True).click()
    headers = bearer(page.locator("#secret").inner_text()) + JSON_TYPE
    body = json.dumps([event("old")]).encode()
    response = ask(scene.server.port, "POST", "/v1/events?alerts=false", body, headers)
    assert (response.status, response.lines[0]["code"]) == (200, 200)


def test_under_a_sub_path_the_scripts_and_the_commands_get_the_path(scene, scratch):
    port = allocate(1)
    base = f"http://127.0.0.1:{port}/daybook"
    with (
        nginx(scratch, port, scene.server.port, under_sub_path=True),
        scene.console.page() as page,
    ):
        page.goto(f"{base}/console/#/connect")
        page.get_by_role("button", name="Use a token").click()
        page.get_by_label("Token", exact=True).fill(scene.server.admin_token)
        page.get_by_role("button", name="Log in").click()
        unfold(page)
        compare_downloads(page, base)
        for name in ("collector", "job"):
            expect(page.locator(f"#{name}-command")).to_contain_text(f"--to {base} ")


def test_without_its_templates_the_page_offers_no_download_and_still_has_the_commands(scene):
    scene.page.route("**/filemaker-table.xml", lambda route: route.fulfill(status=404))
    scene.open(path="connect")
    unfold(scene.page)
    expect(scene.page.locator("#filemaker")).to_contain_text("The scripts could not be loaded.")
    expect(scene.page.locator("#filemaker button")).to_have_count(0)
    expect(scene.page.locator("#job-command")).to_be_visible()


def test_the_connect_page_is_accessible_fits_a_phone_and_has_no_token(scene):
    tall = {"width": 1280, "height": 1400}
    for name, viewport, scheme in (
        ("light", tall, "light"),
        ("dark", tall, "dark"),
        ("phone", PHONE, "light"),
    ):
        with scene.console.page(
            scene.server.admin_token, viewport=viewport, color_scheme=scheme, bypass_csp=True
        ) as page:
            page.goto(f"{scene.server.url}/console/#/connect")
            unfold(page)
            page.get_by_text("a tool such as SharpFM").click()
            accessible(page, name)
            assert page.evaluate("document.documentElement.scrollWidth > innerWidth") is False
            assert scene.server.admin_token not in page.content(), "the token is not on the page"
            scene.console.take(page, f"connect-{name}")
