"""The console's exports: their rows and period, who is offered what, and what the page says of them."""

from __future__ import annotations

import json
from datetime import datetime, timedelta
from pathlib import Path
from typing import TYPE_CHECKING
from urllib.parse import urlencode

from playwright.sync_api import Page, expect

from support.harness import Suite
from support.operations import append, daybook
from support.tar_exports import expect_strict, lines
from support.wire import ask, bearer, equal, event, holds

if TYPE_CHECKING:
    from console import Console


def download(page: Page, kind: str) -> Path:
    page.get_by_label("As", exact=True).select_option(kind)
    with page.expect_download() as offered:
        page.get_by_role("button", name="Export").click()
    return offered.value.path()


def check_promises(suite: Suite, console: Console) -> None:
    cluster = console.cluster
    host = {"host_name": "promised"}
    append(cluster, [event(f"promise-{number}", **host) for number in range(6)])
    append(
        cluster, [event(f"promise-{number}", **host, stop_time="2026-11-24T04:00:00Z") for number in range(4)]
    )
    append(cluster, [event("promise-5", **host, notes=["half done"])])
    with suite.check("a file has the rows that the page promises"), console.page(cluster.admin_token) as page:
        page.goto(f"{console.url}#/export?f=running&f=host_name:promised")
        status = page.locator("form [role=status]")
        for choice, promise, rows in (
            ("newest", "2 events, one row each", 2),
            ("history", "2 events with all their revisions", 3),
            ("all", "even if its event no longer does", 7),
        ):
            page.get_by_label("Rows").select_option(choice)
            expect(status).to_contain_text(promise)
            console.take(page, f"export-{choice}")
            equal(len(download(page, "ndjson").read_text().splitlines()), rows + 1, f"the lines of {choice}")
            expect(status).to_contain_text(f"is saved: {rows} rows")
    with suite.check("the page says what a file lacks"), console.page(cluster.admin_token) as page:
        daybook(cluster, "erase", "promise-4", "--reason", "asked for")
        page.goto(f"{console.url}#/export?f=running&f=host_name:promised")
        for kind in ("json", "csv"):
            download(page, kind)
            expect(page.locator("form [role=status]")).to_contain_text(f"{kind} is saved: 1 row.")
            expect(page.locator("#missing")).to_contain_text("erased revision")
        console.take(page, "export-incomplete")
        page.route("**/v1/export*", lambda route: route.fulfill(body="sequence\r\n1\r\n"))
        page.get_by_role("button", name="Export").click()
        expect(page.locator("form [role=status]")).to_contain_text("no file was saved")


def walk(suite: Suite, console: Console) -> None:
    check_tars(suite, console)
    check_promises(suite, console)


def check_tars(suite: Suite, console: Console) -> None:
    cluster = console.cluster
    receipt = append(cluster, [event("started-long-ago", start_time="2020-01-01T00:00:00Z"), event("next")])[
        0
    ]
    ask(
        cluster.base,
        "GET",
        f"/tlog/proof?sequence={receipt['sequence']}",
        headers=[*bearer(cluster.token), ("Prefer", "wait=90")],
        timeout=120,
    )
    # Like the current month, this period of start times has not ended.
    tomorrow = (datetime.fromisoformat(receipt["recorded_at"]) + timedelta(days=1)).isoformat()
    period = [("f", f"since:{receipt['recorded_at']}"), ("f", f"until:{tomorrow}")]
    address = f"{console.url}#/export?{urlencode(period)}"
    with (
        suite.check("a tar goes by recording times, and says what it proves"),
        console.page(cluster.admin_token) as page,
    ):
        page.goto(address)
        found = lines(download(page, "tar"), "events")
        holds(any(line.get("unique_id") == "started-long-ago" for line in found), found)
        expect(page.locator("#proves")).to_contain_text("It does not prove that none is missing")
        expect(page.locator("#proves")).to_contain_text("not by when they started")
        expect(page.locator(".chip")).to_contain_text("recorded")
        key = ask(cluster.base, "GET", "/tlog/vkey", headers=bearer(cluster.token)).body.decode().strip()
        expect_strict(download(page, "complete"), key)
        console.take(page, "export-complete")
    with suite.check("the complete export is offered only where it can be made"):
        with console.page(cluster.admin_token) as page:
            page.goto(f"{address}&f=host_name:fms-01")
            expect(page.locator("option[value=complete]")).to_have_attribute("disabled", "")
        flags = ("--application", "planox2", "--reach", "own", "--permission", "*", "--json")
        with console.page(json.loads(daybook(cluster, "token", "create", *flags))["token"]) as page:
            page.goto(address)
            expect(page.locator("option[value=tar]")).to_have_count(1)
            expect(page.locator("option[value=complete]")).to_have_count(0)
