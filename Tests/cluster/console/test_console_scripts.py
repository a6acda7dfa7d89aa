"""The console's pages of scripts and monitors in Chromium, on seeded histories with planted problems."""

import re
import ssl
import statistics
from datetime import UTC, datetime, timedelta
from urllib.parse import parse_qs
from zoneinfo import ZoneInfo

import pytest
from playwright.sync_api import expect
from support.chat_services import ChatServices, Hook
from support.console_histories import (
    DEAD,
    FAILING,
    HUNG,
    LOCKED,
    MANUAL,
    MARKUP,
    ODD,
    SLOWED,
    TWINS,
    ZONES,
    Run,
    Script,
    by_day,
    histories,
)
from support.console_site import DESKTOP, PHONE, REPORT, Site
from support.harness import until
from support.ports import allocate
from support.smtp_alerts import make_certificate

PLANTED = {"failing": FAILING, "overdue": DEAD, "hung": HUNG, "slower": SLOWED}
TITLES = "bars => bars.map(bar => bar.title)"
MONITOR = "rebuild-search-index"


@pytest.fixture(scope="class")
def hook():
    """What arrives at the chat target `pager`."""
    return Hook("json")


@pytest.fixture(scope="class")
def server(start_cluster, scratch, hook):
    certificate = make_certificate(scratch / "tls")
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(certificate.chain, certificate.key)
    services = ChatServices(allocate(1), context, "")
    try:
        services.hooks["/pager"] = hook
        secrets = scratch / "secrets"
        secrets.mkdir()
        (secrets / "pager").write_text(f"https://127.0.0.1:{services.port}/pager\n")
        flags = ("--sink-secrets", secrets, "--sink-ca", certificate.authority, "--sink-allow", "127.0.0.1")
        started = start_cluster(serve=True, flags=flags)
        yield started
        started.assert_healthy()
    finally:
        services.stop()


@pytest.fixture(scope="class")
def now():
    return datetime.now(UTC)


@pytest.fixture(scope="class")
def site(server, browsing, now, rng):
    runs = histories(now, rng)
    for start in range(0, len(runs), 200):
        server.append([run.event() for run in runs[start : start + 200]])
    return Site(server, browsing, runs)


@pytest.fixture(scope="class")
def page(site):
    with site.page() as page:
        yield page


def day_label(day):
    return f"{day:%a} {day.day} {day:%b}"


def runs_title(day, runs, is_missed=False):
    failed = sum(1 for run in runs if run.error)
    remarks = f", {failed} failed" * bool(failed) + ", overdue" * is_missed
    return f"{day_label(day)}: {len(runs)} run{'s' * (len(runs) != 1)}{remarks}"


def titles(bars):
    """British English shortens September to four letters."""
    return [title.replace("Sept", "Sep") for title in bars.evaluate_all(TITLES)]


def script_of(address):
    names = parse_qs(address.split("?", 1)[1], keep_blank_values=True)
    return Script(names["script"][0], names["file"][0], names.get("application", [""])[0])


def test_without_events_the_start_page_leads_to_the_first_steps(server, browsing):
    site = Site(server, browsing)
    with site.page() as page:
        page.goto(f"{site.url}#/scripts")
        expect(page.get_by_role("link", name="Record the first run")).to_have_attribute("href", "#/welcome")
        site.review(page, "scripts-empty")
        page.goto(site.url)
        expect(page).to_have_url(f"{site.url}#/welcome")


class TestFirstScreen:
    def test_the_first_screen_answers_the_four_questions_also_on_a_phone(self, site, page):
        site.open(page, "#/scripts")
        for size in (PHONE, DESKTOP):
            page.set_viewport_size(size)
            for problem, script in PLANTED.items():
                expect(page.locator(f"#count-{problem} b")).to_have_text("1")
                expect(page.locator(f"#count-{problem} small")).to_have_text(script.name)
                expect(page.locator(f"#count-{problem}")).to_be_in_viewport(ratio=1)
        rows = page.locator("#problems tr")
        expect(rows.locator(".who a")).to_have_text([script.name for script in PLANTED.values()])
        expect(rows.first.locator(".who small")).to_contain_text(FAILING.application)
        expect(rows.last).to_be_in_viewport(ratio=1)
        expect(rows.nth(1)).to_contain_text("on fms-02")
        hung = next(run for run in site.runs if run.seconds is None)
        link = rows.nth(2).get_by_role("link", name="Open the run")
        expect(link).to_have_attribute("href", f"#/event/{hung.unique_id}")
        expect(rows.nth(2).locator("time")).to_have_count(1)
        site.review(page, "scripts", "light", "dark")

    def test_counts_the_search_and_the_application_filter_the_scripts(self, site, page):
        names = page.locator("#scripts .who a")
        page.locator("#count-overdue").click()
        expect(names).to_have_text([DEAD.name])
        page.locator("#count-overdue").click()
        expect(names).to_have_count(len({run.script for run in site.runs}))
        page.get_by_label("Search scripts").fill("shop.fmp")
        expect(names).to_have_count(2)
        expect(page.locator("#count-failing b")).to_have_text("0")
        page.get_by_label("Search scripts").fill("")
        page.get_by_label("Application").select_option("planoorder")
        expect(names).to_have_text([MANUAL.name])
        page.reload()
        expect(page.locator("#no-problems")).to_contain_text("only if it knows the script's schedule")
        expect(page.locator("#scripts td.schedule")).to_have_text(["none learned"])

    def test_a_problem_is_dismissed_and_brought_back_and_keys_open_a_script(self, site, page):
        site.open(page, "#/scripts")
        page.get_by_role("button", name=f"Dismiss: {DEAD.name}").click()
        expect(page.locator("#count-overdue b")).to_have_text("0")
        page.get_by_text("1 dismissed problem").click()
        site.review(page, "scripts-dismissed", "light")
        expect(page.get_by_text("no longer expected")).to_have_count(0)
        page.get_by_role("button", name="Stop watching").click()
        expect(page.get_by_text("no longer expected")).to_have_count(1)
        page.get_by_role("button", name="Undo", exact=True).click()
        expect(page.locator("#count-overdue b")).to_have_text("1")
        page.locator("main").focus()
        for key in ("j", "j", "j", "k", "Enter"):
            page.keyboard.press(key)
        expect(page.get_by_role("heading", level=1)).to_have_text(DEAD.name)


def compare_overview(site, page, zone):
    now = site.open(page, "#/scripts")
    rows = page.locator("#scripts tbody tr").evaluate_all(
        """rows => rows.map(row => [row.querySelector('.who a').hash,
            [...row.querySelectorAll('.day-bars a')].map(bar => bar.title.replace('Sept', 'Sep')),
            ['td.total', 'td.failed'].map(cell => Number(row.querySelector(cell).textContent))])"""
    )
    assert {script_of(row[0]) for row in rows} == {run.script for run in site.runs}
    stopped = max(run.start for run in site.runs if run.script == DEAD)
    missed = (stopped + timedelta(days=1)).astimezone(ZoneInfo(zone)).date()
    for address, shown, sums in rows:
        days = by_day(site.runs, script_of(address), zone, now, 14)
        expected = [runs_title(*day, script_of(address) == DEAD and day[0] >= missed) for day in days.items()]
        assert shown == expected, f"the days of {address}"
        runs = [run for day in days.values() for run in day]
        assert sums == [len(runs), sum(1 for run in runs if run.error)], f"the sums of {address}"
    dead = page.locator("#scripts tr", has_text=DEAD.name)
    expect(dead.locator("td.median")).to_have_text("9 min")
    last = max(run.start for run in site.runs if run.script == DEAD).astimezone(ZoneInfo(zone))
    expect(dead.locator(".last time")).to_contain_text(f"{last:%H:%M}")


def compare_script(site, page, zone):
    days = by_day(site.runs, MANUAL, zone, site.open(page, MANUAL.address), 70)
    assert titles(page.locator("#runs-chart a")) == [runs_title(*day) for day in days.items()]
    for title, runs in zip(titles(page.locator("#duration-chart a")), days.values(), strict=True):
        lengths = [run.seconds or 0 for run in runs]
        shown = [float(number) for number in re.findall(r"(?:median|within) ([\d.]+) s", title)]
        assert len(shown) == (2 if runs else 0), f"the figures in {title}"
        if runs:
            low, high = statistics.median_low(lengths), statistics.median_high(lengths)
            assert low - 0.15 <= shown[0] <= high + 0.15, f"{title}: the median of {lengths}"
            assert abs(shown[1] - max(lengths)) <= 0.15, f"{title}: the p95 of {lengths}"
    for host in ("mac-anna", "mac-ben"):
        runs = [run for run in site.runs if run.script == MANUAL and run.host == host]
        cells = page.locator("#hosts tr", has_text=host).locator("td").all_text_contents()
        assert cells[1:3] == [str(len(runs)), str(sum(1 for run in runs if run.error))], f"the runs on {host}"


def click_bar(site, page, zone, script, day):
    days = by_day(site.runs, script, zone, site.open(page, script.address), 70)
    assert days[day], f"{script} has no run on {day}"
    page.locator("#runs-chart a").nth(list(days).index(day)).click()
    rows = page.locator("tbody:not(.old) tr[data-id]")
    expect(rows.first).to_be_visible()
    found = rows.evaluate_all("rows => rows.map(row => row.dataset.id)")
    assert sorted(found) == sorted(run.unique_id for run in days[day]), f"the events of {script} on {day}"


@pytest.mark.parametrize("zone", ZONES)
@pytest.mark.one_in(2)
def test_every_number_equals_an_independent_count(site, zone):
    with site.page(zone) as page:
        compare_overview(site, page, zone)
        compare_script(site, page, zone)


@pytest.mark.parametrize("zone", ZONES)
@pytest.mark.one_in(2)
def test_bars_on_both_sides_of_a_midnight_open_exactly_their_events(site, now, zone):
    with site.page(zone) as page:
        for ago in (4, 5):
            click_bar(site, page, zone, MANUAL, now.date() - timedelta(days=ago))


def test_odd_empty_and_similar_names_stay_text_and_select_only_their_runs(site):
    with site.page() as page:
        for script in (*TWINS, *ODD):
            last = max(run.start for run in site.runs if run.script == script)
            click_bar(site, page, "Europe/Vienna", script, last.astimezone(ZoneInfo("Europe/Vienna")).date())
        site.open(page, ODD[0].address)
        expect(page.get_by_role("heading", level=1)).to_have_text(MARKUP)
        expect(page.locator("main img")).to_have_count(0)
        site.open(page, ODD[2].address)
        site.review(page, "script-odd")


def test_a_tenfold_slowdown_fills_the_chart_of_durations(site, page):
    site.open(page, SLOWED.address)
    heights = page.locator("#duration-chart .day-bars .median").evaluate_all(
        "bars => bars.map(bar => bar.offsetHeight / bar.parentNode.offsetHeight)"
    )
    assert min(heights[-8:]) > 0.6 and max(heights[:-8]) < 0.12, f"the heights {heights}"
    expect(page.locator("#duration-chart .axis span")).to_have_text(["0", "1 min", "2 min", "3 min", "4 min"])
    site.review(page, "script-slower")


def test_failures_are_grouped_by_message(site, page):
    site.open(page, FAILING.address)
    cells = page.locator("#failures tbody td:nth-child(-n+2)")
    expect(cells).to_have_text([LOCKED, "3", MARKUP, "2"])
    site.review(page, "script-failing", "light", "dark")


def test_a_script_that_does_not_exist_says_so(site, page):
    page.goto(site.url + Script("No such thing").address)
    expect(page.get_by_role("heading", level=1)).to_have_text("This script was not found")


def test_one_of_several_schedules_or_messages_is_marked_as_that(site):
    def with_variety(route):
        report = route.fetch().json()
        report["script"] |= {"host_count": 2, "schedule_count": 2}
        report["failures"][0]["varies"] = True
        route.fulfill(json=report)

    with site.page() as page:
        page.route(REPORT, with_variety)
        site.open(page, FAILING.address)
        expect(page.locator("#alerts")).to_contain_text("2 hosts have a schedule")
        expect(page.locator("#failures td:first-child")).to_have_text(
            [f"{LOCKED} and similar", MARKUP]
        )


def test_incomplete_data_a_broken_chart_and_an_unknown_zone_are_stated(site):
    """Responses that a sound server does not give are changed on the way."""

    def replace(page, **members):
        page.unroute(REPORT)
        page.route(REPORT, lambda route: route.fulfill(json=route.fetch().json() | members))

    def without_zone(route):
        route.fulfill(response=route.fetch(url=route.request.url.replace("Vienna", "Atlantis")))

    with site.page() as page:
        replace(page, complete=False, expired={"recorded_through": "2020-01-01T12:00:00Z"})
        site.open(page, "#/scripts?application=planoorder")
        expect(page.locator("main")).to_contain_text("Not all runs could be read")
        expect(page.locator("main")).to_contain_text("1 Jan 2020, 13:00:00 may have expired")
        expect(page.locator("#no-problems")).to_have_count(0)
        site.review(page, "scripts-incomplete", "light")
        replace(page, days=[{"date": "?", "runs": 1, "failures": 0}])
        site.open(page, FAILING.address)
        expect(page.locator("main")).to_contain_text("This chart could not be drawn")
        expect(page.locator("#failures")).to_contain_text(LOCKED)
        page.unroute(REPORT)
        page.route(REPORT, without_zone)
        page.goto(f"{site.url}#/scripts")
        expect(page.locator("body")).to_contain_text("does not know your time zone, Europe/Vienna")
        expect(page.locator("#problems tr")).to_have_count(4)


def create_monitor(site, page):
    site.open(page, SLOWED.address)
    page.get_by_role("button", name="Monitor this script").click()
    dialog = page.get_by_role("dialog")
    hour = max(run.start for run in site.runs if run.script == SLOWED).hour
    expect(dialog.get_by_label("Expected runs")).to_have_value("daily")
    expect(dialog.get_by_label("Start time")).to_have_value(f"{hour:02}:00")
    expect(dialog.locator("#preview-due")).to_contain_text("Next scheduled start")
    expect(dialog.locator("#preview-count")).to_contain_text("would have raised")
    expect(dialog).to_contain_text("Nobody receives")
    dialog.get_by_label("Target pager", exact=True).select_option("json")
    site.review(page, "monitor-form", "light", "dark")
    dialog.get_by_label("Expected runs").select_option("cron")
    dialog.get_by_role("textbox", name="Cron expression").fill("0 25 * * *")
    expect(dialog.locator("#monitor-cause")).to_contain_text("hour")
    dialog.get_by_role("button", name="Create").click()
    expect(dialog.get_by_role("alert")).to_contain_text("hour")
    site.review(page, "monitor-refused", "light")
    dialog.get_by_role("textbox", name="Cron expression").fill(f"0 {hour} * * *")
    dialog.get_by_text("More options").click()
    dialog.get_by_label("Alert when runs get much slower").uncheck()
    dialog.get_by_role("button", name="Create").click()
    expect(page.locator("#alerts")).to_contain_text("Webhook (JSON): pager")
    page.goto(f"{site.url}#/monitors")
    expect(page.locator("#monitors tbody tr")).to_contain_text("Webhook (JSON): pager")


def record(site, unique_id, error, state):
    """Posts a run of the monitor's script, and waits for an incident in that state."""
    site.server.append([Run(SLOWED, datetime.now(UTC), 0, unique_id, error=error).event()])
    path = f"/v1/incidents?monitor={MONITOR}&state={state}"
    until(lambda: site.server.call("GET", path)["incidents"], 60, f"an incident is {state}", 0.2)


class TestMonitors:
    @pytest.fixture
    def row(self, page):
        return page.locator("#monitors tr", has_text=MONITOR)

    def test_a_monitor_is_made_from_a_schedule_and_a_bad_schedule_shows_its_cause(self, site, page):
        page.goto(f"{site.url}#/monitors")
        expect(page.locator("main")).to_contain_text("There are no monitors")
        site.review(page, "monitors-empty")
        page.get_by_role("button", name="New monitor").click()
        page.get_by_label("Which script?").select_option("other")
        page.get_by_role("button", name="Next").click()
        expect(page.get_by_label("Runs to watch")).to_be_visible()
        page.get_by_label("Expected runs").select_option("cron")
        expect(page.get_by_role("dialog").get_by_label("Time zone")).to_have_value("")
        page.get_by_role("button", name="Cancel").click()
        create_monitor(site, page)

    def test_a_monitor_is_tested_and_its_incident_opens_and_closes(self, site, page, row, hook):
        row.get_by_role("button", name="Test").click()
        until(lambda: hook.taken, 60, "the test message arrives")
        expect(page.locator("#test-result")).to_contain_text("The receiver accepted the test message.")
        record(site, "broken", LOCKED, "open")
        page.reload()
        expect(page.locator("#open-incidents tr")).to_contain_text([SLOWED.name])
        expect(page.locator("#open-incidents")).to_contain_text(LOCKED)
        expect(page.get_by_role("link", name="Open the run")).to_have_attribute("href", "#/event/broken")
        record(site, "mended", "", "closed")
        page.reload()
        expect(page.locator("#closed-incidents tr")).to_contain_text(["Recovered"])
        expect(page.locator("#open-incidents")).to_have_count(0)

    def test_a_monitor_is_edited_muted_and_unmuted(self, site, page, row):
        before = site.server.call("GET", f"/v1/monitors/{MONITOR}")
        row.get_by_role("button", name="Edit").click()
        page.get_by_text("More options").click()
        page.get_by_label("Failures in a row").fill("3")
        page.get_by_role("button", name="Save").click()
        expect(row).to_contain_text("fails 3 times in a row")
        after = site.server.call("GET", f"/v1/monitors/{MONITOR}")
        assert {key for key in before | after if before.get(key) != after.get(key)} - {"watches"} == {
            "failures",
            "changed_at",
        }
        row.get_by_role("button", name=f"Mute {MONITOR}").click()
        page.get_by_role("button", name="1 week").click()
        site.review(page, "monitor-mute")
        page.get_by_role("dialog").get_by_role("button", name="Mute").click()
        expect(row).to_contain_text("muted until")
        end = datetime.fromisoformat(site.server.call("GET", f"/v1/monitors/{MONITOR}")["muted_until"])
        assert abs(end - datetime.now(UTC) - timedelta(days=7)) < timedelta(hours=2), f"muted until {end}"
        row.get_by_role("button", name="Unmute").click()
        expect(row).not_to_contain_text("muted until")

    def test_quiet_times_are_added_listed_and_removed(self, site, page, row):
        dialog = page.get_by_role("dialog")
        row.get_by_role("button", name=f"Mute {MONITOR}").click()
        (host,) = dialog.get_by_label("Host").select_option(index=1)
        dialog.get_by_role("button", name="Mute").click()
        expect(row).to_contain_text(f"Host {host} is muted until")
        row.get_by_role("button", name=f"Mute {MONITOR}").click()
        dialog.get_by_text("More options").click()
        dialog.get_by_label("Repeat").check()
        dialog.get_by_label("Begins at").fill("0 2 29 2")
        dialog.get_by_role("button", name="Mute").click()
        expect(dialog).to_contain_text("5 fields")
        dialog.get_by_label("Begins at").fill("0 2 29 2 *")
        site.review(page, "monitor-quiet-time")
        dialog.get_by_role("button", name="Mute").click()
        expect(row).to_contain_text("Everything is muted from")
        site.review(page, "monitor-quiet-times")
        for left in (1, 0):
            row.get_by_role("button", name="Remove mute").first.click()
            expect(row.locator(".quiet-time")).to_have_count(left)

    def test_all_scripts_are_monitored_in_one_step_and_a_monitor_is_deleted(self, site, page, row):
        page.get_by_role("button", name="Monitor all scripts").click()
        expect(page.locator("#preview-count")).to_be_visible()
        page.get_by_label("Mail to").fill("ops@example.com")
        expect(page.get_by_role("dialog")).to_contain_text("cannot send mail yet")
        site.review(page, "monitor-all")
        page.get_by_label("Mail to").fill("")
        page.get_by_role("button", name="Create").click()
        expect(page.locator("#monitors tr", has_text="all-scripts")).to_contain_text("Nobody receives")
        site.server.append([Run(FAILING, datetime.now(UTC), 0, "again", error=LOCKED).event()])
        until(lambda: site.server.call("GET", "/v1/incidents")["open"], 60, "an incident opens", 0.2)
        page.reload()
        expect(page.locator("#open-incidents")).to_be_visible()
        site.review(page, "monitors", "light", "dark")
        row.get_by_role("button", name="Delete").click()
        page.get_by_role("dialog").get_by_role("button", name="Delete").click()
        expect(page.locator("#monitors .who b")).to_have_text(["all-scripts"])

    def test_an_open_incident_is_dismissed(self, site, page):
        path = "/v1/incidents?monitor=all-scripts&state="

        def has(state, ending):
            incidents = site.server.call("GET", path + state)["incidents"]
            return any(row["problem"] == "failing" and row.get("ending") == ending for row in incidents)

        until(lambda: has("open", None), 60, "the incident opens", 0.2)
        page.reload()
        page.get_by_role("button", name=f"Dismiss: {FAILING.name} (failing)").click()
        site.review(page, "incident-dismiss")
        page.get_by_role("dialog").get_by_role("button", name="Dismiss").click()
        expect(page.locator("#said")).to_contain_text("The problem was dismissed")
        until(lambda: has("closed", "dismissed"), 60, "the incident closes as dismissed", 0.2)

    def test_the_page_says_when_nothing_evaluates_monitors(self, page):
        page.route(
            "**/v1/monitors",
            lambda route: route.fulfill(json=route.fetch().json() | {"evaluated": False}),
        )
        page.reload()
        expect(page.locator("main")).to_contain_text("Daybook is not checking its monitors")

    def test_a_reader_sees_one_application_and_no_button_that_would_be_refused(self, site):
        def token(permission, **members):
            body = {"name": "reader", "permissions": [permission], **members}
            return site.server.call("POST", "/api/v1/tokens/create", body)["data"]["token"]

        with site.page(token=token("audit_events_fmp/index", kind="app", application="planox2")) as page:
            site.open(page, "#/scripts")
            own = {run.script for run in site.runs if run.script.application == "planox2"}
            expect(page.locator("#scripts tbody tr")).to_have_count(len(own))
            expect(page.locator("main button")).to_have_count(0)
            site.open(page, FAILING.address)
            expect(page.locator("main button")).to_have_count(0)
        with site.page(token=token("monitors/index", kind="admin")) as page:
            page.goto(f"{site.url}#/monitors")
            expect(page.locator("#monitors")).to_be_visible()
            expect(page.locator("main button")).to_have_count(0)


def test_an_open_page_refreshes_keeps_its_selected_row_and_pages(site):
    with site.page() as page:
        page.clock.install()
        now = site.open(page, "#/scripts")
        page.keyboard.press("j")
        site.server.append(
            [Run(Script(f"Task {number}"), now, 0, f"task-{number}").event() for number in range(100)]
        )
        total = len({run.script for run in site.runs}) + 100
        requests = []
        page.on("request", lambda request: requests.append(request.url))
        page.clock.fast_forward(31_000)
        expect(page.locator("#checked")).to_contain_text(f"{total} scripts")
        expect(page.locator("#scripts tbody tr")).to_have_count(100)
        assert len([url for url in requests if "/v1/scripts?" in url and REPORT.search(url)]) == 1
        expect(page.locator("#problems tr").first).to_be_focused()
        page.get_by_role("link", name="Next", exact=True).click()
        expect(page.locator(".pager")).to_contain_text(f"101 to {total} of {total}")
        expect(page.locator("#scripts tbody tr")).to_have_count(total - 100)
        page.route(REPORT, lambda route: route.abort())
        page.clock.fast_forward(31_000)
        expect(page.locator("main")).to_contain_text("This page may be out of date")
