"""The console shows events that a wrong clock has misdated, although their times of recording are refused."""

from playwright.sync_api import expect
from support.cluster import FULL_TOKEN
from support.console_visit import Visit
from support.fake_clock import DAY, HOUR


def test_a_misdated_event_has_its_earlier_runs(start_cluster, browsing):
    server = start_cluster(serve=True, fake_clock=True, token_flags=FULL_TOKEN)
    for number, step in enumerate((0, 2 * HOUR, 0, -2 * HOUR, DAY)):
        server.stop()
        server.clock.move(step)
        server.start_all()
        times = {"start_time": f"2026-11-1{number}T10:00:00Z", "stop_time": f"2026-11-1{number}T10:01:00Z"}
        assert server.post(f"run-{number}", **times).status == 200
    recorded = next(row["recorded_at"] for row in server.replay() if row["unique_id"] == "run-1")
    assert server.ask("GET", f"/v1/events?recorded_until={recorded}").status == 400
    visit = Visit(browsing, server)
    with visit.page(server.admin_token, "#/event/run-1") as page:
        expect(page.locator(".runs li")).to_have_count(2)
        visit.save(page, "misdated-event")
