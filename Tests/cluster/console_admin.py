#!/usr/bin/env python3
"""Administration in the web console, in Chromium: the first visit, passwords, tokens, holds, erasure and retention.

Tests/cluster/console_admin.py [--pictures DIR]
"""

from __future__ import annotations

import argparse
import contextlib
import sys
import tempfile
from pathlib import Path

from playwright.sync_api import expect, sync_playwright
from support import console_retention, console_setup
from support.console_browser import find_chromium
from support.console_visit import Screens, Visit
from support.expiry import ExpiryCluster
from support.harness import Suite
from support.restorable import restorable
from support.wire import equal


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--pictures", type=Path, help="where each screen is saved: light, dark and phone size")
    options = parser.parse_args()
    suite = Suite()
    expect.set_options(timeout=60_000)
    program = find_chromium()
    if program is None:
        suite.skip("the console in a browser", "chromium is not installed")
        return int(suite.finish())
    errors: list[str] = []
    with sync_playwright() as playwright:
        browser = playwright.chromium.launch(executable_path=program, args=["--no-sandbox"])
        for checks in (console_setup.CHECKS, console_retention.CHECKS):
            with restorable() as server:
                visit = Visit(browser, server, options.pictures)
                for name, check in checks.items():
                    with suite.check(name):
                        check(visit)
                errors += visit.errors
        with (
            suite.check("three nodes expire what was previewed, and a silent one is named until it is back"),
            tempfile.TemporaryDirectory(prefix="daybook-") as directory,
            contextlib.closing(ExpiryCluster(Path(directory), 3, ())) as cluster,
        ):
            cluster.create()
            console_retention.three_nodes(Screens(browser, cluster.port, options.pictures), cluster)
        browser.close()
    with suite.check("no page had an error"):
        equal(errors, [], "errors")
    return int(suite.finish())


if __name__ == "__main__":
    sys.exit(main())
