"""The accessibility check. It has its own module because the smoke test runs without axe."""

from axe_playwright_python.sync_playwright import Axe
from playwright.sync_api import Page


def accessible(page: Page, name: str, within: str = "html") -> None:
    found = Axe().run(page, context=within).response["violations"]
    faults = [(row["id"], row["nodes"][0]["html"][:200]) for row in found]
    assert not faults, f"faults of {name}: {faults}"
