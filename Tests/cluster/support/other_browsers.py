"""Firefox and WebKitGTK, driven by WebDriver. Playwright drives only its own builds of them."""

import contextlib
import itertools
import os
import re
import shutil
import socket
import subprocess
from collections.abc import Iterator
from pathlib import Path
from typing import Any
from unittest import SkipTest

from checks.sessions import started
from selenium import webdriver
from selenium.common.exceptions import StaleElementReferenceException
from selenium.webdriver.common.by import By
from selenium.webdriver.remote.client_config import ClientConfig
from selenium.webdriver.remote.remote_connection import RemoteConnection
from selenium.webdriver.remote.webelement import WebElement

from support.harness import ROOT, until
from support.ports import allocate

GECKODRIVER = Path(ROOT, ".build", "geckodriver", "bin", "geckodriver")
PROGRAMS = ("firefox-esr", GECKODRIVER, "WebKitWebDriver", "Xvfb")
PROBE = Path(__file__).with_name("console_probe.js").read_text(encoding="utf-8")
ZONE = "Europe/Vienna"
# Only a page that hangs reaches this limit.
HANG_SECONDS = 60


def require_browsers() -> None:
    """The browsers are large, so only their tests install them."""
    if not all(map(shutil.which, PROGRAMS)):
        subprocess.run([Path(ROOT, "tools", "setup"), "--browsers"], stdin=subprocess.DEVNULL, check=False)
    if not all(map(shutil.which, PROGRAMS)):
        raise SkipTest("Firefox and WebKitGTK are not installed: tools/setup --browsers needs apt and micromamba")


def is_listening(port: int) -> bool:
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", port)) == 0


@contextlib.contextmanager
def driven(program: str | Path, options: Any, home: Path, **variables: str) -> Iterator[webdriver.Remote]:
    """A browser whose profile stays in `home`. Its date fields take the month first."""
    port = allocate(1)
    client = ClientConfig(f"http://127.0.0.1:{port}", timeout=2 * HANG_SECONDS)
    home.mkdir()
    variables |= {"PATH": os.environ["PATH"], "HOME": str(home), "TMPDIR": str(home), "TZ": ZONE, "LANG": "C.UTF-8"}
    # The mock provider has a certificate of its own.
    options.accept_insecure_certs = True
    with (
        (home / "driver.log").open("wb") as log,
        started([program, f"--port={port}"], env=variables, stdout=log, stderr=log),
    ):
        until(lambda: is_listening(port), HANG_SECONDS, f"{program} listens")
        with webdriver.Remote(RemoteConnection(client_config=client), options=options) as driver:
            driver.set_script_timeout(HANG_SECONDS)
            driver.set_window_size(1280, 1000)
            yield driver


@contextlib.contextmanager
def firefox(home: Path) -> Iterator[webdriver.Remote]:
    options = webdriver.FirefoxOptions()
    options.binary_location = str(shutil.which("firefox-esr"))
    options.add_argument("-headless")
    # `Tab.load` writes to the storage from a JSON file's page, which the viewer would replace.
    options.set_preference("devtools.jsonview.enabled", False)
    with driven(GECKODRIVER, options, home) as driver:
        yield driver


@contextlib.contextmanager
def webkit(home: Path) -> Iterator[webdriver.Remote]:
    screen = ["Xvfb", "-displayfd", "1", "-screen", "0", "1280x1000x24", "-nolisten", "tcp"]
    with started(screen, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL) as xvfb:
        assert xvfb.stdout
        display = f":{int(xvfb.stdout.readline())}"
        # A tail call would leave its caller out of the stack, from which the probe learns who opened a dialog.
        variables = {"DISPLAY": display, "JSC_useTailCalls": "false", "WEBKIT_DISABLE_COMPOSITING_MODE": "1"}
        with driven("WebKitWebDriver", webdriver.WebKitGTKOptions(), home, **variables) as driver:
            yield driver


class Tab:
    """The console in one of these browsers. Each step waits for the page's requests, and fails if the page shows a fault.

    `callers` has the file and line of every call that led to a dialog.
    """

    def __init__(self, driver: webdriver.Remote, url: str, pictures: Path | None) -> None:
        self.driver, self.url, self.pictures = driver, f"{url}/console/", pictures
        self.callers: set[tuple[str, int]] = set()
        self.numbers = itertools.count(1)

    def load(self, token: str = "", query: str = "") -> None:
        """Loads the console afresh. The probe starts only now, because WebKit's driver cannot run it any sooner."""
        self.driver.get(f"{self.url}settings.json")
        self.run("localStorage.clear(); sessionStorage.clear(); sessionStorage.token = arguments[0]", token)
        self.driver.get(f"{self.url}{query}#/settings")
        self.find("//main/* | //dialog")
        self.run(PROBE)

    def run(self, script: str, *arguments: object) -> Any:
        return self.driver.execute_script(script, *arguments)

    def open(self, address: str) -> None:
        self.run("probe.open(arguments[0])", f"#/{address}")
        self.settle(address)

    def settle(self, step: str) -> None:
        report = self.driver.execute_async_script("probe.report().then(arguments[0])")
        for stack in report["stacks"]:
            self.callers |= {(file, int(line)) for file, line in re.findall(r"/([\w-]+\.js):(\d+)", stack)}
        if report["faults"]:
            self.take(f"fault {step}")
        assert report["faults"] == [], step

    def find(self, path: str) -> WebElement:
        """Waits for a visible element with this XPath."""

        def visible() -> WebElement | None:
            with contextlib.suppress(StaleElementReferenceException):
                return next((one for one in self.driver.find_elements(By.XPATH, path) if one.is_displayed()), None)
            return None

        return until(visible, HANG_SECONDS, path)

    def click(self, element: WebElement) -> None:
        # At the edge, a sticky bar could cover the element.
        self.run("arguments[0].scrollIntoView({ block: 'center' })", element)
        element.click()

    def press(self, text: str, within: str = "") -> None:
        """Presses a button of the open dialog, or else of the page. `within` is an XPath."""
        within = within or ("(//dialog)[last()]" if self.dialog_title() else "")
        self.click(self.find(f'{within}//button[normalize-space() = "{text}"]'))
        self.settle(text)

    def type(self, selector: str, keys: str) -> None:
        """Types at the keyboard, so that the browser's own date field reads the keys."""
        self.run("document.querySelector(arguments[0]).focus()", selector)
        webdriver.ActionChains(self.driver).send_keys(keys).perform()

    def dialog_title(self) -> str:
        return self.run("return [...document.querySelectorAll('dialog[open] h1')].at(-1)?.textContent ?? ''")

    def see_dialog(self, title: str) -> None:
        self.find(f'//dialog/descendant::h1[contains(., "{title}")]')
        self.unfold(f"dialog {title}")

    def unfold(self, name: str) -> None:
        self.run("probe.unfold()")
        self.settle(name)
        self.take(name)

    def take(self, name: str) -> None:
        if self.pictures:
            browser, words = self.driver.name.lower(), "-".join(re.findall(r"\w+", name.lower())[:6])
            self.driver.save_screenshot(self.pictures / f"{browser}-{next(self.numbers):03}-{words}.png")
