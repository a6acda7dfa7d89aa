"""The section on disk space of the cluster's page, for console.py."""

from __future__ import annotations

from typing import TYPE_CHECKING

from playwright.sync_api import Locator, expect

from support.console_states import accessible
from support.harness import Suite
from support.wire import equal

if TYPE_CHECKING:
    from console import Console


def walk(suite: Suite, console: Console) -> None:
    with suite.check("the cluster's page shows the space, and previews policies only on request"):
        with console.page(console.cluster.admin_token) as page:
            requests: list[str] = []
            page.on("request", lambda request: requests.append(request.url))
            page.goto(f"{console.url}#/cluster")
            section: Locator = page.locator("#space")
            expect(section.locator("tbody tr")).to_have_count(3)
            expect(section.locator("tbody tr").first).to_contain_text("unknown")
            equal([url for url in requests if "compactions" in url], [], "dry runs before the click")
            section.get_by_label("Keeping").fill("30")
            section.get_by_role("button", name="Show what each policy would free").click()
            policies: Locator = section.locator("table").nth(1).locator("td:first-child")
            expect(policies).to_have_text(["latest", "newer-than:30", "expire:30"])
            accessible(page, "the section on space", "#space")
            console.take(page, "cluster-space")
        with console.page(console.cluster.token) as page:
            page.goto(f"{console.url}#/cluster")
            expect(page.locator("#space tbody tr")).to_have_count(3)
            expect(page.locator("#space button")).to_have_count(0)
