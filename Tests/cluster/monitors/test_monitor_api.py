"""Routes and commands of monitors, incidents and dismissals: input, reach, erasure, restart and restore."""

import json
from datetime import UTC, datetime, timedelta
from zoneinfo import ZoneInfo

import pytest
from support.cluster import TIMEOUT
from support.harness import until
from support.restoring import restore
from support.stored_files import holding
from support.wire import event, sensitive

NIGHTLY = ("--cron", "30 4 * * 1-5", "--time-zone", "Europe/Vienna", "--grace", "1h30m")
READ_ONLY = (
    *("id", "reach", "created_at", "changed_at", "open_incidents", "next_due", "time_zone_in_effect"),
    "watches",
)
# The server may not reach the target's address and has no mail server, so messages to these go nowhere.
TARGETS = ["slack:ops", "ops@example.com"]
DISMISS_RETIRED = ("scripts", "dismiss", "Retired", "--application", "planox2")
# The words, the exit code and the cause.
BAD_INPUT = [
    (("create", "nightly"), 1, "monitor-exists"),
    (("create", "No Name"), 1, "lower-case"),
    (("create", "a", "--cron", "0 25 * * *"), 1, "hour"),
    (("create", "a", "--cron", "0 0 30 2 *"), 1, "cron"),
    (("create", "a", "--cron", "0 3 * * *", "--time-zone", "Europe/Viena"), 1, "perhaps Europe/Vienna"),
    (("create", "a", "--cron", "0 3 * * *", "--every", "1h"), 1, "one schedule at most"),
    (("create", "a", "--query", "started:>-1h"), 1, "relative"),
    (("create", "a", "--query", " "), 2, "--query is blank"),
    (("create", "a", "--every", "15"), 2, "such as 90s"),
    (("create", "a", "--failures", "0"), 1, "look for nothing"),
    (("create", "a", "--notify", "ops@example.com"), 1, "needs a sender"),
    (("update", "nightly"), 2, "nothing to change"),
    (("update", "nightly", "--clear", "grace", "--grace", "1m"), 2, "contradicts"),
    (("mute", "nightly", "--until", "2020-01-01T00:00:00Z"), 1, "future"),
    (("mute", "nightly"), 2, "either --for"),
    (("show", "nigthly"), 1, "no-such-monitor"),
]


def run(server, *words, code=0):
    done = server.run(*words, code=code)
    return done.output if code else done.stdout


def contains(text, *parts):
    for part in parts:
        assert part in text


def send(server, token, method, path, body=None, key=None):
    return server.ask(method, path, body, token, [("Idempotency-Key", key)])


def incidents(server, token, monitor):
    return server.call("GET", f"/v1/incidents?monitor={monitor}", token=token)["incidents"]


def finished(unique_id, script, outcome, application="planox2"):
    now = datetime.now(UTC).isoformat()
    members = {"script_name": script, "start_time": now, "stop_time": now, "application": application}
    return dict(event(unique_id, notes=[{"outcome": outcome}], **members))


def record(server, *runs):
    for each in runs:
        server.call("POST", "/api/v1/audit_events_fmp/create", each)


def records_with(server, text):
    rows = server.ask("GET", "/v1/events?resource=administration").lines
    return [row for row in rows if text in json.dumps(row)]


def problems(server, script):
    return [row["problems"] for row in server.call("GET", f"/v1/scripts?search={script}")["scripts"]]


def session(server, name, permissions):
    """Logs in a new user whose only permissions are these, for the events of planox2."""
    login = {"email": f"{name}@example.com", "password": "a good password", "application": "planox2"}
    role = {"slug": name, "application": "planox2", "permissions": permissions, "reach": "own"}
    server.call("POST", "/api/v1/roles/create", role)
    server.call("POST", "/api/v1/users/create", login | {"records": ["client"], "roles": [f"planox2/{name}"]})
    return str(sensitive(server.port, "sessions/create", login).json["data"]["token"])


def state(server):
    monitors = server.call("GET", "/v1/monitors")["monitors"]
    kept = [
        {name: value for name, value in row.items() if name not in ("next_due", "watches")}
        for row in monitors
    ]
    return kept, server.call("GET", "/v1/incidents?state=all"), problems(server, "Retired")


@pytest.fixture(scope="class")
def before(server):
    """The state that the earlier tests have left, with one monitor muted."""
    run(server, "monitor", "mute", "own", "--for", "1d")
    return state(server)


class TestMonitors:
    def test_create_prints_the_next_due_times_which_the_route_has_too(self, server):
        contains(run(server, "monitor", "list"), "no monitors")
        server.call("POST", "/v1/targets", {"name": "ops", "kind": "slack", "secret": f"{server.url}/ops"})
        notify = ("--notify", TARGETS[0], "--notify", TARGETS[1], "--from", "Daybook <daybook@example.com>")
        output = run(server, "monitor", "create", "nightly", "--query", "script:Nightly", *NIGHTLY, *notify)
        contains(output, "created monitor nightly", "04:30:00+0", "(Europe/Vienna)", "1 h 30 min")
        shown = server.call("GET", "/v1/monitors/nightly")
        assert (shown["grace_seconds"], shown["targets"], shown["reach"]) == (5400, TARGETS, "all")
        due = [
            datetime.fromisoformat(text).astimezone(ZoneInfo("Europe/Vienna")) for text in shown["next_due"]
        ]
        assert [(time.hour, time.minute, time.weekday() < 5) for time in due] == [(4, 30, True)] * 3

    def test_the_members_of_a_monitor_change_nothing_when_they_are_sent_back(self, server):
        shown = server.call("GET", "/v1/monitors/nightly")
        members = {name: value for name, value in shown.items() if name not in READ_ONLY}
        updated = server.call("POST", "/v1/monitors/nightly/update", members)
        assert updated | {"watches": None} == shown | {"watches": None}

    def test_update_changes_and_clears_settings_and_all_scripts_is_a_preset(self, server):
        run(server, "monitor", "create", "all", "--all-scripts", "--query", "script:None")
        preset = json.loads(run(server, "monitor", "show", "all", "--json"))
        assert [preset[name] for name in ("per", "observed_schedule", "hung")] == ["script", True, True]
        changes = ("--every", "90s", "--hung=false", "--clear", "query", "--json")
        changed = json.loads(run(server, "monitor", "update", "all", *changes))
        names = ("interval_seconds", "observed_schedule", "hung", "query")
        assert [changed[name] for name in names] == [90, False, False, ""]
        contains(run(server, "monitor", "delete", "all"), "deleted")

    def test_a_repeated_request_with_its_key_gets_the_first_result(self, server):
        for method, path, body in (("POST", "", {"name": "once"}), ("DELETE", "/once", None)):
            codes = [
                send(server, server.admin_token, method, f"/v1/monitors{path}", body, key).status
                for key in "aab"
            ]
            assert codes == [200, 200, 409 if body else 404], f"the statuses of {method}"

    def test_mute_unmute_and_test_say_what_happened(self, server):
        contains(run(server, "monitor", "mute", "nightly", "--for", "2h"), "muted until")
        left = datetime.fromisoformat(
            server.call("GET", "/v1/monitors/nightly")["muted_until"]
        ) - datetime.now(UTC)
        assert timedelta(hours=1) < left <= timedelta(hours=2), f"muted for {left}"
        contains(run(server, "monitor", "list"), "nightly: muted until", "slack:ops")
        contains(run(server, "monitor", "unmute", "nightly"), "not muted")
        contains(run(server, "monitor", "test", "nightly", "--no-wait"), "queued 2 test messages")

    def test_bad_input_is_refused_with_its_cause_and_changes_nothing(self, server):
        before = state(server)[0]
        for words, code, cause in BAD_INPUT:
            contains(run(server, "monitor", *words, code=code), cause)
        misspelled = server.ask("POST", "/v1/monitors", {"name": "a", "grace_second": 60})
        assert misspelled.status == 400
        contains(misspelled.json["errors"][0]["detail"], "perhaps grace_seconds")
        assert state(server)[0] == before

    def test_monitors_previews_and_incidents_show_only_runs_within_the_reach(self, server):
        narrow = session(server, "watcher", ["monitors/*", "scripts/dismiss", "audit_events_fmp/index"])
        definition = {"query": "script:Sync", "per": "script"}
        server.call("POST", "/v1/monitors", definition | {"name": "wide"})
        assert send(server, narrow, "POST", "/v1/monitors", definition | {"name": "own"}).status == 200
        record(server, finished("theirs", "Sync", "failed", "planoorder"), finished("ours", "Sync", "failed"))
        until(
            lambda: len(incidents(server, server.admin_token, "wide")) == 2,
            TIMEOUT,
            "both failures open incidents",
        )
        own = until(
            lambda: incidents(server, server.admin_token, "own"),
            TIMEOUT,
            "the narrow monitor has an incident",
        )
        assert [incident["run"]["unique_id"] for incident in own] == ["ours"]
        assert server.call("GET", "/v1/incidents", token=narrow)["incidents"] == own
        for token, more, count in (
            (server.admin_token, {}, 2),
            (server.admin_token, {"application": "planoorder"}, 1),
            (narrow, {}, 1),
        ):
            preview = send(server, token, "POST", "/v1/monitor-previews", definition | more).json
            assert (preview["runs"], preview["incidents"]["failing"]) == (count, count)
        assert send(server, narrow, "POST", "/v1/monitors/wide/update", {"failures": 2}).status == 403

    def test_the_commands_list_incidents_and_previews(self, server):
        contains(run(server, "incidents", "--monitor", "own"), "failing", "Sync", "fms-01", "open")
        assert len(run(server, "incidents", "--monitor", "wide", "--json").splitlines()) == 2
        contains(run(server, "incidents", "--monitor", "typo", code=1), "no-such-monitor")
        contains(run(server, "monitor", "preview", "--query", "script:Sync", "--per", "script"), "2 failing")
        contains(run(server, "monitor", "test", "own", code=1), "no-targets")

    def test_an_incident_outlasts_its_monitor_and_loses_an_erased_run(self, server):
        run(server, "monitor", "delete", "wide")
        server.call("POST", "/v1/erasures", {"unique_id": "theirs", "reason": "request 7"})
        closed = server.call("GET", "/v1/incidents?state=closed&monitor=wide")["incidents"]
        assert sorted(each.get("run", {}).get("unique_id", "") for each in closed) == ["", "ours"]
        contains(run(server, "incidents", "--all"), "monitor-changed")

    def test_a_problem_is_dismissed_by_name_and_its_record_has_no_names(self, server):
        record(server, finished("a", "Retired", "failed"), finished("b", "Retired", "failed", "planoorder"))
        contains(run(server, "scripts"), "Retired")
        contains(run(server, "scripts", "dismiss", "Retired", code=2), "2 scripts are named")
        contains(run(server, "scripts", "dismiss", "Retire", code=1), "found no script")
        contains(run(server, *DISMISS_RETIRED, "--problem", "hung", code=1), "has no problem")
        contains(run(server, *DISMISS_RETIRED), "dismissed: failing")
        assert problems(server, "Retired") == [["failing"], []]
        dismissals = records_with(server, '"action": "scripts/dismiss"')
        assert [sorted(row["details"]) for row in dismissals] == [["changes", "job", "problem", "sequence"]]
        assert records_with(server, "Retired") == []

    def test_undo_and_a_later_failure_show_a_problem_again(self, server):
        run(server, *DISMISS_RETIRED, "--undo")
        assert problems(server, "Retired") == [["failing"]] * 2
        run(server, *DISMISS_RETIRED)
        record(server, finished("c", "Retired", "failed"))
        assert problems(server, "Retired") == [["failing"]] * 2
        run(server, *DISMISS_RETIRED)

    def test_a_sequence_beyond_the_log_is_refused(self, server):
        body = {"file_name": "f", "script_name": "s", "problem": "hung"}
        for sequence in (10**6, 2**62 - 1, -1, None):
            response = server.ask("POST", "/v1/scripts/dismiss", body | {"sequence": sequence})
            assert (response.status, response.json["errors"][0]["attr"]) == (400, "sequence"), f"{sequence}"

    def test_problems_that_only_a_monitor_sees_are_dismissed_also_if_later_runs_have_them(self, server):
        def open_problems():
            return sorted(row["problem"] for row in incidents(server, server.admin_token, "strict"))

        rule = ("--query", "script:Strict", "--failed-query", "unique_id:bad*", "--max-duration", "1s")
        run(server, "monitor", "create", "strict", *rule, "--every", "1h", "--grace", "1s")
        for number in range(2):
            abandoned = finished(f"open{number}", "Strict", "ok") | {"notes": []}
            del abandoned["stop_time"]
            start = {"start_time": (datetime.now(UTC) - timedelta(minutes=90 - number)).isoformat()}
            bad = finished(f"bad{number}", "Strict", "ok") | start | {"stop_time": start["start_time"]}
            record(server, abandoned | start, bad)
        limit = datetime.now(UTC) + timedelta(seconds=1)
        kinds = ["failing", "hung", "overdue"]
        until(lambda: datetime.now(UTC) > limit and open_problems() == kinds, TIMEOUT, "the incidents open")
        assert problems(server, "Strict") == [["failing", "overdue", "hung"]]
        contains(run(server, "scripts", "show", "Strict"), 'The monitor "strict" has reported that a run')
        contains(run(server, "scripts", "dismiss", "Strict"), *(f"dismissed: {kind}" for kind in kinds))
        until(lambda: not open_problems(), TIMEOUT, "the incidents close")
        contains(run(server, "scripts", "dismiss", "Strict", code=1), "has no problem")
        contains(run(server, "scripts", "dismiss", "Strict", "--undo"), "no longer dismissed: hung")
        run(server, "monitor", "delete", "strict")

    def test_an_erasure_names_the_monitor_that_quotes_its_text_and_erases_the_records_after_it(self, server):
        erase = ("erase", "--search", "mustermann", "--at-most", "1", "--reason", "request 12", "--wait")
        server.call("POST", "/v1/cluster/settings", {"record_reads": True})
        record(server, finished("person", "Invoice", "ok") | {"notes": ["mustermann"]})
        run(server, "monitor", "preview", "--query", "mustermann")
        run(server, "monitor", "create", "person", "--query", "notes.customer:mustermann")
        run(server, "monitor", "update", "person", "--failed-query", "mustermann error")
        actions = [row["action"] for row in records_with(server, "mustermann")]
        assert actions == [
            "audit_events_fmp/index",
            "monitors/create",
            "audit_events_fmp/index",
            "monitors/update",
        ]
        contains(server.run(*erase).output, "the text stays in the monitor person")
        assert [row["action"] for row in records_with(server, "mustermann")] == ["monitors/create"]
        run(server, "monitor", "update", "person", "--query", "script:Invoice", "--clear", "failed-query")
        run(server, *erase)
        assert records_with(server, "mustermann") == []
        assert holding(server.data(), b"mustermann") == []

    def test_a_restart_keeps_monitors_incidents_and_dismissals(self, server, before):
        server.restart()
        assert state(server) == before

    def test_so_do_a_backup_and_a_restore(self, server, scratch, before):
        server.run("backup", scratch / "backup")
        restore(server, scratch / "backup")
        assert state(server) == before
        until(lambda: server.call("GET", "/v1/monitors")["evaluated"], TIMEOUT, "a gateway evaluates")
        assert "No gateway" not in run(server, "monitor", "list")


@pytest.mark.cluster(serve=True)
def test_an_update_of_targets_names_those_that_it_replaces(cluster):
    cluster.run("monitor", "create", "moved", "--query", "script:Moved")
    for name in ("pager", "phone"):
        cluster.call("POST", "/v1/targets", {"name": name, "kind": "ntfy", "secret": f"{cluster.url}/{name}"})
    update = ("monitor", "update", "moved")
    assert "no longer" not in cluster.run(*update, "--notify", "ntfy:pager").stderr
    contains(cluster.run(*update, "--notify", "ntfy:phone").stderr, "no longer notifies ntfy:pager:")
