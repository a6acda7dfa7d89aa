"""The limits of `no stop_time` rules can be reached, and a notification names the one that was."""

from support.smtp_alerts import notifications
from support.wire import event

RUNS = 10_000
RULES = 10
BATCH = 500


def set_rules(server):
    """Ten rules for all runs, and an eleventh for the script `Extra`."""
    conditions = [f"no stop_time after {hours + 1} h" for hours in range(RULES)]
    conditions.append('script_name is "Extra" and no stop_time after 1 d')
    rules = "".join(f"alert = {condition} -> ops@example.com\n" for condition in conditions)
    server.call("POST", "/api/v1/alerts/update", {"rules": f"from = audit@example.com\n{rules}"})


def post(server, numbers, **more):
    server.append([event(f"run-{number}", application="planox2", **more) for number in numbers])


class TestLimits:
    def test_ten_rules_watch_10000_runs_and_a_stop_makes_room_for_another(self, server):
        set_rules(server)
        for first in range(0, RUNS, BATCH):
            post(server, range(first, first + BATCH))
            assert notifications(server) == [], f"with {first + BATCH} runs"
        post(server, [17], stop_time="2026-11-24T03:12:25Z")
        post(server, [RUNS])
        assert notifications(server) == []

    def test_the_next_run_is_reported_once_as_not_watched(self, server):
        post(server, [RUNS + 1, RUNS + 2])
        rows = notifications(server)
        assert [(row["state"], row["reason"]) for row in rows] == [
            ("not-watched", "the limit of 10000 watched runs is reached")
        ]
        assert "not watched" in rows[0]["message"]

    def test_an_eleventh_rule_meets_the_limit_of_watches(self, server):
        # Setting the rules keeps the watches, and lets the limit be reported again.
        set_rules(server)
        post(server, [0], script_name="Extra")
        assert [row["reason"] for row in notifications(server) if "Extra" in row["alert"]] == [
            "the limit of 100000 watches (one for each run and rule) is reached"
        ]
