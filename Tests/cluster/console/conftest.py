"""Fixtures of the console's tests. Those that open pages fail at their end if a page had an error."""

import pytest
from support.console_browser import Browsing, Console, Scene, chromium
from support.console_histories import MARKUP
from support.console_visit import Visit
from support.wire import event


@pytest.fixture(scope="module")
def browser():
    with chromium() as started:
        yield started


@pytest.fixture(scope="class")
def browsing(browser, pytestconfig):
    with Browsing(browser, pytestconfig.getoption("pictures")) as pages:
        yield pages


@pytest.fixture(scope="class")
def console(browser, cluster, pytestconfig):
    """The console of three nodes."""
    with Console(browser, cluster, pytestconfig.getoption("pictures")) as pages:
        yield pages


@pytest.fixture(scope="class")
def sample_runs(console):
    """240 runs of three scripts, and one event with markup."""
    events = []
    for number in range(240):
        name = ("Import orders", "Nightly export", "Sync prices")[number % 3]
        start = f"2026-11-{10 + number // 24:02}T{number % 24:02}:05:00Z"
        more = {"script_name": name, "host_name": f"fms-0{number % 2 + 1}", "start_time": start}
        more["updated_in"] = ("Orders", "Prices")[number % 2]
        stop = start.replace(":05:00", f":0{6 + number % 3}:10")
        notes = [f"Error {400 + number} at line 12" if number % 20 == 0 else f"{number} rows"]
        events.append(event(f"run-{number}", notes=notes, **more))
        if number % 30:
            events.append(event(f"run-{number}", notes=notes, stop_time=stop, **more))
    events.append(event("hostile", script_name=MARKUP, notes=[MARKUP]))
    for start in range(0, len(events), 200):
        console.append(*events[start : start + 200])


@pytest.fixture
def scene(browsing, server):
    """A page on which the administrator of `server` is logged in."""
    with browsing.page(server.admin_token) as page:
        yield Scene(page, browsing, server)


@pytest.fixture(scope="class")
def visit(browsing, server):
    return Visit(browsing, server)
