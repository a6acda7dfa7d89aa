"""Retiring and dismissing jobs on one of their hosts, and what a monitor says that it watches."""

import re
from datetime import UTC, datetime, timedelta

import pytest
from support.cluster import TIMEOUT
from support.harness import until
from support.wire import event

JOB = {"application": "planox2", "file_name": "jobs", "script_name": "rotate"}


def runs(script, host, hours_ago, count=240):
    """Hourly ones."""
    last = datetime.now(UTC) - timedelta(hours=hours_ago)
    starts = [(last - timedelta(hours=number)).isoformat() for number in range(count)]
    names = JOB | {"script_name": script, "host_name": host}
    return [event(f"{script} {host} {start}", start_time=start, stop_time=start, **names) for start in starts]


def open_hosts(server):
    return sorted(row["run"]["host_name"] for row in server.call("GET", "/v1/incidents")["incidents"])


def await_hosts(server, hosts):
    until(lambda: open_hosts(server) == hosts, TIMEOUT, f"incidents are open on {hosts}", 0.1)


def await_watching(server, text):
    until(lambda: text in server.run("monitor", "list").stdout, TIMEOUT, text, 0.3)


@pytest.fixture(scope="class", autouse=True)
def history(server):
    server.append(runs("rotate", "old1", 3.5) + runs("rotate", "old2", 4.5) + runs("rotate", "db1", 0.1))
    server.append(runs("by hand", "laptop", 1, count=1))


class TestWatches:
    def test_a_new_monitor_says_what_it_watches(self, server):
        done = server.run("monitor", "create", "all", "--all-scripts", "--grace", "1s")
        coverage = "whether 3 jobs run on time; it has not learned yet when 1 other job runs"
        assert f"It watches {coverage}." in done.stdout
        await_hosts(server, ["old1", "old2"])
        await_watching(server, f"all: watches {coverage}")

    def test_a_query_that_matches_no_run_gets_a_warning(self, server):
        assert "matches no run" in server.run("monitor", "create", "typo", "--query", "script:rotat").stderr

    def test_a_script_without_a_schedule_says_so(self, server):
        assert "Its runs show no schedule yet" in server.run("scripts", "show", "by hand").stdout

    def test_dismissing_one_host_leaves_the_other_and_keeps_the_watch(self, server):
        output = server.run("scripts", "dismiss", "rotate", "--host", "old1").stdout
        assert "on old1. The next missed run is reported" in output and "old2" not in output
        await_hosts(server, ["old2"])
        assert "not watched" not in server.run("scripts", "show", "rotate").stdout
        body = JOB | {"problem": "overdue", "sequence": 1, "past_only": False}
        assert b"/v1/scripts/retire" in server.ask("POST", "/v1/scripts/dismiss", body).body

    def test_retiring_needs_a_host_that_has_run_the_script(self, server):
        assert "has run on db1, old1, old2" in server.run("scripts", "retire", "rotate", code=2).stderr
        assert "not on old3" in server.run("scripts", "retire", "rotate", "--host", "old3", code=1).stderr
        response = server.ask("POST", "/v1/scripts/retire", JOB | {"host_name": "old3"})
        assert (response.status, response.json["title"]) == (404, "no-such-script")

    def test_a_retired_job_is_watched_again_after_an_undo_or_its_next_run(self, server):
        retire = ("scripts", "retire", "rotate", "--host", "old2")
        server.run(*retire)
        await_hosts(server, [])
        assert "not watched; was every hour" in server.run("scripts", "show", "rotate").stdout
        await_watching(server, "whether 2 jobs run on time;")
        server.run(*retire, "--undo")
        await_hosts(server, ["old2"])
        server.run(*retire)
        await_hosts(server, [])
        server.append(runs("rotate", "old2", 3.5, count=1))
        await_hosts(server, ["old2"])

    @pytest.mark.parametrize(
        ("script", "change", "schedule"),
        [
            ("dump", ("retire", "--host", "web1"), ("--per", "script", "--cron", "0 * * * *")),
            ("sync", ("retire", "sync"), ("--every", "1h")),
            ("scan", ("retire", "scan"), ("--observed-schedule",)),
        ],
    )
    def test_a_monitor_that_is_left_without_a_job_is_named(self, server, script, change, schedule):
        server.append(runs(script, "web1", 3.5, count=40))
        definition = ("--query", f"script:{script}", *schedule)
        server.run("monitor", "create", script, *definition)
        await_watching(server, f"{script}: watches whether 1 job runs on time")
        named = re.findall(r"the monitor (\S+) now (watches .*)", server.run("scripts", *change).stderr)
        assert [name for name, _ in named] == [script]
        await_watching(server, f"{script}: {named[0][1]}")
        assert "it has no active job" in server.run("monitor", "preview", *definition).stdout

    def test_the_preview_of_an_unknown_monitor_is_refused(self, server):
        assert server.ask("POST", "/v1/monitor-previews?monitor=none", {}).status == 404

    def test_no_record_has_the_names(self, server):
        trail = server.ask("GET", "/v1/events?resource=administration").body
        assert b"scripts/retire" in trail and b"old2" not in trail

    def test_the_overview_points_to_the_incident_of_a_job_that_has_never_run(self, server):
        server.run("monitor", "create", "new", "--query", "script:new", "--every", "1s", "--grace", "1s")
        until(
            lambda: "1 open incident without a run" in server.run("scripts").stdout, TIMEOUT, "the hint", 0.3
        )
