"""The numbers of the Events page, against counts that Python makes with its own zone rules."""

import math
import random
import re
from collections import Counter
from dataclasses import dataclass
from datetime import UTC, date, datetime, timedelta
from urllib.parse import parse_qs
from zoneinfo import ZoneInfo

import pytest
from playwright.sync_api import expect
from support.console_browser import ROWS, Scene, go_live
from support.wire import event

HOUR = timedelta(hours=1)
# Days on which the clocks went forward and back. India has no such days, but an offset of half an hour.
CLOCK_CHANGES = {
    "America/Los_Angeles": (date(2025, 3, 9), date(2025, 11, 2)),
    "Europe/Vienna": (date(2025, 3, 30), date(2025, 10, 26)),
    "Asia/Kolkata": (date(2025, 3, 30), date(2025, 10, 26)),
    "Australia/Adelaide": (date(2025, 10, 5), date(2025, 4, 6)),
}


@dataclass(frozen=True)
class Run:
    unique_id: str
    script: str
    host: str
    start: datetime
    seconds: int
    has_failed: bool


def make_runs():
    """Around each change, mostly on whole half hours or a second before: the edges of bars in some zone."""
    generator = random.Random(1)
    runs = []
    for day in sorted({day for days in CLOCK_CHANGES.values() for day in days}):
        midnight = datetime(day.year, day.month, day.day, tzinfo=UTC)
        for half_hour in range(-4 * 48, 4 * 48):
            if generator.random() < 0.8:
                start = midnight + timedelta(minutes=30 * half_hour, seconds=generator.choice((0, -1, 700)))
                script, host = f"Script {generator.randrange(12)}", f"fm{generator.randrange(3)}"
                seconds, has_failed = generator.randrange(10, 119), generator.random() < 0.1
                runs.append(Run(f"run-{len(runs)}", script, host, start, seconds, has_failed))
    generator.shuffle(runs)
    return runs


RUNS = make_runs()


@pytest.fixture(autouse=True)
def recorded_events(server):
    """Each run is posted twice, at its start and at its stop."""
    events = []
    for run in RUNS:
        started = event(
            run.unique_id, script_name=run.script, host_name=run.host, start_time=run.start.isoformat()
        )
        stop = (run.start + timedelta(seconds=run.seconds)).isoformat()
        notes = [{"outcome": "failed" if run.has_failed else "ok"}]
        events += [started, {**started, "stop_time": stop, "notes": notes}]
    server.append(events)


def between(start, end):
    return [run for run in RUNS if start <= run.start < end]


def midnight(day, zone):
    return datetime(day.year, day.month, day.day, tzinfo=zone).astimezone(UTC)


def count_text(runs):
    failed = sum(run.has_failed for run in runs)
    return f"{len(runs)} event{'' if len(runs) == 1 else 's'}{f', {failed} failed' if failed else ''}"


def expect_bars(page, labels):
    bars = page.locator(".bars button")
    expect(bars).to_have_count(len(labels))
    shown = bars.evaluate_all("bars => bars.map((bar) => bar.ariaLabel)")
    assert [re.sub(r" \(UTC.*\)", "", label) for label in shown] == labels


def duration_text(seconds):
    parts = zip(divmod(seconds, 60), ("min", "s"), strict=True)
    return " ".join(f"{count} {unit}" for count, unit in parts if count) or "0 s"


def expect_figures(page, runs):
    """The total, the failures, the percentiles and the counts by value."""
    seconds = sorted(run.seconds for run in runs)
    median, p95 = (seconds[math.ceil(share * len(seconds)) - 1] for share in (0.5, 0.95))
    failed = sum(run.has_failed for run in runs)
    expect(page.locator("#summary > *")).to_have_text(
        [f"{failed} failed", f"typical duration: {duration_text(median)}", f"95% took at most {duration_text(p95)}"]
    )
    expect(page.locator("#total")).to_have_text(f" of {len(runs):,}")
    expect(page.locator(".bars figcaption")).to_contain_text(f"{len(runs):,} events by start time")
    page.get_by_role("button", name="Show 4 more values").click()
    shown = page.locator(".facet").evaluate_all(
        """facets => facets.map((facet) => [".value", ".count", ".failures"]
            .map((name) => facet.querySelector(name)?.firstChild.textContent ?? "0"))"""
    )
    counts = Counter(value for run in runs for value in (run.script, run.host, "PlanoX2.fmp12"))
    failures = Counter(
        value for run in runs if run.has_failed for value in (run.script, run.host, "PlanoX2.fmp12")
    )
    expected = [[value, f"{count:,}", str(failures[value])] for value, count in counts.items()]
    assert sorted(shown) == sorted(expected), "the counts by value"


def expect_rows(page, runs):
    expect(page.locator(".bar b")).to_have_text(count_text(runs).split(",")[0])
    shown = page.locator(ROWS).evaluate_all("rows => rows.map((row) => row.dataset.id)")
    assert sorted(shown) == sorted(run.unique_id for run in runs), "the events of the bar"


def expect_period(page, start, end):
    filters = parse_qs(page.url.partition("?")[2])["f"]
    assert [datetime.fromisoformat(text.partition(":")[2]) for text in filters] == [start, end], (
        "the bar's period"
    )


def check_clock_change(scene, zone, changed):
    """Six day bars, then the hour bars of the day of the change, then the hour after the change."""
    page = scene.page
    days = [changed + timedelta(days=offset) for offset in range(-3, 4)]
    edges = [midnight(day, zone) for day in days]
    scene.open(f"since:{edges[0].isoformat()}", f"until:{edges[-1].isoformat()}")
    expect_figures(page, between(edges[0], edges[-1]))
    by_day = [[run for run in RUNS if run.start.astimezone(zone).date() == day] for day in days[:-1]]
    expect_bars(
        page, [f"{day:%-d %b %Y}: {count_text(runs)}" for day, runs in zip(days, by_day, strict=False)]
    )
    page.locator(".bars li").nth(3).click()
    expect_rows(page, by_day[3])
    expect_period(page, edges[3], edges[4])
    hours = [edges[3] + HOUR * index for index in range((edges[4] - edges[3]) // HOUR)]
    by_hour = [between(hour, hour + HOUR) for hour in hours]
    names = [f"{hour.astimezone(zone):%-d %b %Y, %H:%M}" for hour in hours]
    expect_bars(page, [f"{name}: {count_text(runs)}" for name, runs in zip(names, by_hour, strict=True)])
    index = next(index for index in range(2, len(hours)) if by_hour[index])
    page.locator(".bars li").nth(index).click()
    expect_rows(page, by_hour[index])
    expect_period(page, hours[index], hours[index] + HOUR)
    times = [f"{run.start.astimezone(zone):%-d %b %Y, %H:%M}" for run in by_hour[index]]
    assert sorted(page.locator(f"{ROWS} td:first-child").all_inner_texts()) == sorted(times), (
        "the rows' times"
    )


@pytest.mark.parametrize("name", CLOCK_CHANGES)
@pytest.mark.one_in(2)
def test_figures_and_bars_are_right_in_four_zones_and_across_clock_changes(scene, name):
    """In four zones and across clock changes, all figures are right, and a bar opens exactly its events."""
    with scene.console.page(scene.server.admin_token, timezone_id=name) as page:
        for day in CLOCK_CHANGES[name]:
            check_clock_change(Scene(page, scene.console, scene.server), ZoneInfo(name), day)


def test_the_total_counts_events_and_not_revisions(scene):
    """Without a search there is one total, of events and not of revisions, and Show more keeps it."""
    scene.open()
    expect_figures(scene.page, RUNS)
    scene.page.get_by_role("button", name="Show more", exact=True).click()
    expect(scene.page.locator(".bar")).to_contain_text(f"250 events of {len(RUNS):,}, last recorded first")
    scene.page.evaluate("scrollTo(0, 0)")
    scene.take("totals")


def test_old_zone_names_are_replaced_and_an_unknown_zone_becomes_utc(scene):
    """Old zone names are sent as the new ones, and a zone that the server lacks becomes UTC, with a notice."""
    with scene.console.page(scene.server.admin_token, timezone_id="Asia/Calcutta") as page:
        with page.expect_request("**/counts") as request:
            Scene(page, scene.console, scene.server).open("host_name:fm1")
        assert '"Asia/Kolkata"' in (request.value.post_data or ""), request.value.post_data
        expect(page.locator("#zone")).to_have_text("Kolkata, UTC+5:30")

    def misname_zone(route):
        route.continue_(post_data=(route.request.post_data or "").replace("Europe/Vienna", "Europe/Unknown"))

    scene.page.route("**/audit_events_fmp/counts", misname_zone)
    start = datetime(2025, 10, 23, tzinfo=UTC)
    days = [start + timedelta(days=offset) for offset in range(7)]
    scene.open(f"since:{days[0].isoformat()}", f"until:{days[-1].isoformat()}")
    expect(scene.page.locator("#zone-unknown")).to_contain_text("does not know your time zone, Europe/Vienna")
    expect(scene.page.locator("#zone")).to_have_text("UTC")
    labels = [f"{day:%-d %b %Y}: {count_text(between(day, day + 24 * HOUR))}" for day in days[:-1]]
    expect_bars(scene.page, labels)
    scene.take("unknown-zone")


def test_a_count_that_fails_leaves_the_rows_and_the_search_box(scene):
    scene.page.route("**/audit_events_fmp/counts", lambda route: route.fulfill(status=500, json={}))
    scene.open()
    warning = "The events could not be counted: The server answered with the error 500."
    expect(scene.page.locator("#summary")).to_contain_text(warning)
    expect(scene.page.locator(ROWS)).to_have_count(50)
    expect(scene.page.get_by_label("Search events")).to_be_editable()


def test_live_counts_runs_and_not_their_starts_and_stops(scene):
    scene.server.append([event("before", script_name="Tail")])
    scene.open("script_name:Tail")
    scene.shows("before")
    go_live(scene.page)
    names = [f"live-{number}" for number in range(5)]
    scene.server.append([event(name, script_name="Tail") for name in names])
    stop = "2026-11-24T04:00:00Z"
    scene.server.append([event(name, script_name="Tail", stop_time=stop) for name in (*names, "before")])
    expect(scene.page.locator(".bar > span").first).to_have_text("5 new events and 1 updated event")
    scene.shows("before", *names)


def test_starts_in_distant_years_leave_the_pages_working(scene):
    """Starts in the years 1, 26, 1970 and 9999 leave rows, figures and the event's page working."""
    starts = {
        "0001": "01-01T00:00:00",
        "0026": "06-01T12:00:00",
        "1970": "01-01T00:00:00",
        "9999": "12-31T23:59:59",
    }
    for year, rest in starts.items():
        old = event(year, script_name=year, start_time=f"{year}-{rest}Z")
        scene.server.append([old, event(f"{year}-now", script_name=year)])
    # West of Greenwich the first day lies before the year 1, and east of it the last after 9999.
    for zone, years in (("America/Los_Angeles", ("0001", "1970")), ("Australia/Adelaide", ("0026", "9999"))):
        with scene.console.page(scene.server.admin_token, timezone_id=zone) as page:
            distant = Scene(page, scene.console, scene.server)
            distant.open()
            expect(page.locator("#no-chart")).to_contain_text("between 1 Jan 0001 and 31 Dec 9999")
            expect(page.locator(ROWS)).to_have_count(50)
            for year in years:
                page.evaluate("year => { location.hash = `#/events?f=script_name:${year}` }", year)
                distant.shows(year, f"{year}-now")
                expect(page.locator("#summary")).to_have_text("None failed")
                expect(page.locator(".facet").first).to_contain_text(year)
                page.locator(".bars li:has(button:not(.none))").nth(-1 if year == "9999" else 0).click()
                distant.shows(year)
                distant.row(year).click()
                shown = "19(69|70)" if year == "1970" else year
                expect(page.locator("#lead")).to_contain_text(re.compile(f"This run started on .* {shown}, "))


def test_of_many_events_the_newest_are_counted_first_and_marked_as_a_part(scene):
    page = scene.page
    scene.server.append([event(f"many-{number}", script_name="Many") for number in range(12_000)])
    total = len({row["unique_id"] for row in scene.server.ask("GET", "/v1/events").lines})

    def time_out_whole_count(route):
        if "recorded_since" in (route.request.post_data or ""):
            route.continue_()
        else:
            route.fulfill(json={"data": {"count": 1, "searched": {"events": 1, "of": total}}})

    page.route("**/audit_events_fmp/counts", time_out_whole_count)
    scene.open()
    expect(page.locator("#total")).to_contain_text(" of at least ")
    part = page.locator("#total").inner_text().split()[-1]
    expect(page.locator("#summary")).to_contain_text(f"Of the newest {part} events")
    expect(page.locator("aside")).to_contain_text(f"In the newest {part} events")
    scene.take("many")
    page.unroute_all(behavior="wait")
    scene.open()
    expect(page.locator("#total")).to_have_text(f" of {total:,}")
    expect(page.locator("main")).not_to_contain_text("the newest")
