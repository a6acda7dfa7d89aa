"""The browser and the chat receiver of console_scripts.py."""

from __future__ import annotations

import re
import ssl
import subprocess
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass, field
from datetime import datetime
from pathlib import Path

from playwright.sync_api import Browser, Page, ViewportSize, expect

from support.chat_services import ChatServices, Hook
from support.console_histories import Run
from support.console_states import accessible
from support.harness import BINARY
from support.ports import allocate
from support.single_server import Server
from support.wire import equal

DESKTOP: ViewportSize = {"width": 1280, "height": 800}
# What a phone's browser leaves of its screen.
PHONE: ViewportSize = {"width": 390, "height": 664}
REPORT = re.compile(r"/v1/scripts(/detail)?\?")


@dataclass
class Site:
    """The server, a browser, and the runs that were posted."""

    server: Server
    browser: Browser
    pictures: Path | None
    runs: list[Run] = field(default_factory=list)
    errors: list[str] = field(default_factory=list)

    @property
    def url(self) -> str:
        return f"http://127.0.0.1:{self.server.port}/console/"

    @contextmanager
    def page(self, zone: str = "Europe/Vienna", token: str = "") -> Iterator[Page]:
        with self.browser.new_context(viewport=DESKTOP, timezone_id=zone) as context:
            context.add_init_script(
                f"try {{ sessionStorage.token ??= '{token or self.server.token}' }} catch {{}}"
            )
            page = context.new_page()
            page.set_default_timeout(60_000)
            page.on("pageerror", lambda error: self.errors.append(str(error)))
            yield page

    def open(self, page: Page, address: str) -> datetime:
        """Shows a page about scripts, and returns the time of its report."""
        with page.expect_response(REPORT) as response:
            # Going to the same address would load nothing until the page refreshes.
            if page.url == self.url + address:
                page.reload()
            else:
                page.goto(self.url + address)
        expect(page.locator("main > .old")).to_have_count(0)
        expect(page.locator(".page-head h1")).to_be_visible()
        return datetime.fromisoformat(response.value.json()["as_of"])

    def review(self, page: Page, name: str, *audited: str) -> None:
        """Checks that the screen fits a phone, and runs axe, which is slow, in the `audited` looks."""
        has_dialog = page.get_by_role("dialog").count() > 0
        for look, size, scheme in (
            ("dark", DESKTOP, "dark"),
            ("phone", PHONE, "light"),
            ("light", DESKTOP, "light"),
        ):
            page.set_viewport_size(size)
            page.emulate_media(color_scheme="dark" if scheme == "dark" else "light")
            if self.pictures:
                page.screenshot(path=self.pictures / f"{name}-{look}.png", full_page=not has_dialog)
            excess = "boxes => boxes.filter(box => box.scrollWidth > box.clientWidth).map(box => box.tagName)"
            equal(page.locator("html, dialog").evaluate_all(excess), [], f"too wide in {name}, {look}")
            if look in audited:
                accessible(page, f"{name}, {look}", "dialog" if has_dialog else "main")


@contextmanager
def webhook() -> Iterator[tuple[Hook, list[str]]]:
    """A receiver on loopback, and the flags that make it a server's chat target `pager`."""
    with tempfile.TemporaryDirectory(prefix="daybook-") as directory:
        tls, secrets = Path(directory, "tls"), Path(directory, "secrets")
        for words in (["make-ca"], ["issue", "--web", "--host", "127.0.0.1"]):
            subprocess.run([BINARY, "tls", *words, "--dir", tls], check=True, capture_output=True, timeout=60)
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(tls / "web-127.0.0.1.pem", tls / "web-127.0.0.1.key")
        services = ChatServices(allocate(1), context, "")
        services.hooks["/pager"] = hook = Hook("json")
        secrets.mkdir()
        (secrets / "pager").write_text(f"https://127.0.0.1:{services.port}/pager\n")
        try:
            yield (
                hook,
                [
                    "--sink-secrets",
                    str(secrets),
                    "--sink-ca",
                    str(tls / "ca.pem"),
                    "--sink-allow",
                    "127.0.0.1",
                ],
            )
        finally:
            services.stop()
