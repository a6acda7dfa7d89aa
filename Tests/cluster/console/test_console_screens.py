"""Every screen is accessible and fits a phone, in light and dark, with the demo's data and with an empty store."""

import re
import subprocess
from urllib.parse import quote, urlencode

import pytest
from playwright.sync_api import expect
from support.console_accessibility import accessible
from support.console_browser import STREAM
from support.harness import until
from support.program import Daybook
from support.wire import ask, bearer

SCREENS = (
    *("scripts", "events", "monitors", "export", "connect", "welcome"),
    *("settings", "people", "sign-in", "retention", "changes", "notifications", "cluster"),
)
LOOKS = {"light": (1366, "light"), "dark": (1366, "dark"), "phone": (390, "dark")}
# axe is slow. These two have both sizes and both colour schemes.
AUDITED = ("light", "phone")


def watch_requests(page):
    """The requests that are not answered yet, without streams, which stay open."""
    pending = set()
    page.on("request", lambda request: STREAM.search(request.url) or pending.add(request))
    for ending in ("requestfinished", "requestfailed"):
        page.on(ending, lambda request: pending.discard(request))
    return pending


def walk(browsing, url, token, store, screens):
    """The faults of all screens."""
    faults = []
    with browsing.page(token, bypass_csp=True) as page:
        pending = watch_requests(page)

        def is_loaded():
            had_none = not pending
            page.wait_for_timeout(100)
            return had_none and not pending

        for screen in screens:
            page.goto("about:blank")
            pending.clear()
            page.goto(f"{url}/console/#/{screen}")
            expect(page.locator("main")).not_to_be_empty()
            until(is_loaded, 60, f"{screen} has loaded")
            for look, (width, scheme) in LOOKS.items():
                name = f"{store}-{re.split('[/?]', screen)[0]}-{look}"
                page.set_viewport_size({"width": width, "height": 800})
                page.emulate_media(color_scheme=scheme)
                browsing.take(page, name, full_page=True)
                if page.evaluate("document.documentElement.scrollWidth") > width:
                    faults.append(f"{name} is too wide")
                try:
                    if look in AUDITED:
                        accessible(page, name)
                except AssertionError as error:
                    faults.append(str(error))
    return faults


@pytest.mark.long_only
def test_the_screens_of_an_empty_store(browsing, server):
    assert walk(browsing, server.url, server.admin_token, "empty", SCREENS) == []


def test_the_screens_of_the_demo(browsing, scratch):
    variables = {"TMPDIR": str(scratch)}
    with (
        Daybook("demo", "--port", "0", environment=variables, stdout=subprocess.PIPE, text=True) as demo,
        demo.process.stdout as output,
    ):
        links = (re.search(r"(http://127\.0\.0\.1:(\d+))/console/#/login\?token=(\S+)", line) for line in output)
        url, port, token = next(filter(None, links)).groups()
        (row,) = ask(int(port), "GET", "/v1/scripts?problem=failing", headers=bearer(token)).json["scripts"]
        script = {"application": row["application"], "file": row["file_name"], "script": row["script_name"]}
        details = (f"script?{urlencode(script)}", f"event/{quote(row['last_run']['unique_id'], safe='')}")
        assert walk(browsing, url, token, "demo", (*SCREENS, *details)) == []
