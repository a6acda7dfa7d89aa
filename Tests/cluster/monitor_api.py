#!/usr/bin/env python3
"""Routes and commands of monitors, incidents and dismissals: input, reach, erasure, restart and restore."""

from __future__ import annotations

import json
import sys
from datetime import UTC, datetime, timedelta
from typing import Any
from zoneinfo import ZoneInfo

from support.files import holds_text
from support.harness import Suite, until
from support.restorable import Restorable, restorable
from support.single_server import TIMEOUT
from support.wire import JSON_TYPE, Answer, ask, bearer, equal, event, holds, sensitive

NIGHTLY: tuple[str, ...] = ("--cron", "30 4 * * 1-5", "--time-zone", "Europe/Vienna", "--grace", "1h30m")
READ_ONLY: tuple[str, ...] = (
    *("id", "reach", "created_at", "changed_at", "open_incidents", "next_due", "time_zone_in_effect"),
)
# The server has no secrets and no mail server, so messages to these go nowhere.
TARGETS: list[str] = ["slack:ops", "ops@example.com"]


def run(server: Restorable, *words: str, code: int = 0) -> str:
    done = server.run(*words, "--to", server.url, code=code)
    return done.stdout + done.stderr if code else done.stdout


def contains(text: str, *parts: str) -> None:
    for part in parts:
        holds(part in text, f"{part!r} in {text!r}")


def send(server: Restorable, token: str, method: str, path: str, body: object = None, key: str = "") -> Answer:
    headers = [*bearer(token), *JSON_TYPE, *([("Idempotency-Key", key)] if key else [])]
    return ask(server.port, method, path, b"" if body is None else json.dumps(body).encode(), headers)


def finished(unique_id: str, script: str, outcome: str, application: str = "planox2") -> dict[str, Any]:
    now: str = datetime.now(UTC).isoformat()
    members = {"script_name": script, "start_time": now, "stop_time": now, "application": application}
    return dict(event(unique_id, notes=[{"outcome": outcome}], **members))


def record(server: Restorable, *runs: dict[str, Any]) -> None:
    for each in runs:
        server.call("POST", "/api/v1/audit_events_fmp/create", each)


def records_with(server: Restorable, text: str) -> list[dict[str, Any]]:
    rows = server.ask("GET", "/v1/events?resource=administration").lines
    return [row for row in rows if text in json.dumps(row)]


def problems(server: Restorable, script: str) -> list[list[str]]:
    return [row["problems"] for row in server.call("GET", f"/v1/scripts?search={script}")["scripts"]]


def session(server: Restorable, name: str, permissions: list[str]) -> str:
    """Logs in a new user whose only permissions are these, for the events of planox2."""
    login = {"email": f"{name}@example.com", "password": "a good password", "application": "planox2"}
    role = {"slug": name, "application": "planox2", "permissions": permissions, "reach": "own"}
    server.call("POST", "/api/v1/roles/create", role)
    server.call("POST", "/api/v1/users/create", login | {"records": ["client"], "roles": [f"planox2/{name}"]})
    return str(sensitive(server.port, "sessions/create", login).json["data"]["token"])


def defining(suite: Suite, server: Restorable) -> None:
    with suite.check("create prints the next due times, which the route has too"):
        contains(run(server, "monitor", "list"), "no monitors")
        notify = ("--notify", TARGETS[0], "--notify", TARGETS[1], "--from", "Daybook <daybook@example.com>")
        output = run(server, "monitor", "create", "nightly", "--query", "script:Nightly", *NIGHTLY, *notify)
        contains(output, "created monitor nightly", "04:30:00+0", "(Europe/Vienna)", "1h30m")
        shown = server.call("GET", "/v1/monitors/nightly")
        equal((shown["grace_seconds"], shown["targets"], shown["reach"]), (5400, TARGETS, "all"), "settings")
        due = [datetime.fromisoformat(text).astimezone(ZoneInfo("Europe/Vienna")) for text in shown["next_due"]]
        equal([(time.hour, time.minute, time.weekday() < 5) for time in due], [(4, 30, True)] * 3, "due times")
    with suite.check("a monitor's own members change nothing when they are sent back"):
        members = {name: value for name, value in shown.items() if name not in READ_ONLY}
        equal(server.call("POST", "/v1/monitors/nightly/update", members), shown, "the monitor")
    with suite.check("update changes and clears settings; --all-scripts is a preset"):
        run(server, "monitor", "create", "all", "--all-scripts", "--query", "script:None")
        preset = json.loads(run(server, "monitor", "show", "all", "--json"))
        equal([preset[name] for name in ("per", "observed_schedule", "hung")], ["script", True, True], "preset")
        changes = ("--every", "90s", "--hung=false", "--clear", "query", "--json")
        changed = json.loads(run(server, "monitor", "update", "all", *changes))
        names = ("interval_seconds", "observed_schedule", "hung", "query")
        equal([changed[name] for name in names], [90, False, False, ""], "the changed settings")
        contains(run(server, "monitor", "delete", "all"), "deleted")
    with suite.check("a repeated request with its key gets the first result"):
        for method, path, body in (("POST", "", {"name": "once"}), ("DELETE", "/once", None)):
            codes = [send(server, server.token, method, f"/v1/monitors{path}", body, key).status for key in "aab"]
            equal(codes, [200, 200, 409 if body else 404], f"the statuses of {method}")
    with suite.check("mute, unmute and test say what happened"):
        contains(run(server, "monitor", "mute", "nightly", "--for", "2h"), "muted until")
        left = datetime.fromisoformat(server.call("GET", "/v1/monitors/nightly")["muted_until"]) - datetime.now(UTC)
        holds(timedelta(hours=1) < left <= timedelta(hours=2), f"muted for {left}")
        contains(run(server, "monitor", "list"), "nightly: muted until", "slack:ops")
        contains(run(server, "monitor", "unmute", "nightly"), "not muted")
        contains(run(server, "monitor", "test", "nightly"), "queued 2 test messages")


def refusing(suite: Suite, server: Restorable) -> None:
    cases: list[tuple[tuple[str, ...], int, str]] = [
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
    with suite.check("bad input is refused with its cause, and changes nothing"):
        before = server.call("GET", "/v1/monitors")["monitors"]
        for words, code, cause in cases:
            contains(run(server, "monitor", *words, code=code), cause)
        misspelled = server.ask("POST", "/v1/monitors", {"name": "a", "grace_second": 60})
        equal(misspelled.status, 400, "the status")
        contains(misspelled.json["errors"][0]["detail"], "perhaps grace_seconds")
        equal(server.call("GET", "/v1/monitors")["monitors"], before, "the monitors")


def reaching(suite: Suite, server: Restorable) -> None:
    narrow: str = session(server, "watcher", ["monitors/*", "scripts/dismiss", "audit_events_fmp/index"])

    def incidents(token: str, monitor: str) -> list[dict[str, Any]]:
        return list(send(server, token, "GET", f"/v1/incidents?monitor={monitor}").json["incidents"])

    with suite.check("monitors, previews and incidents show only runs within the reach"):
        definition = {"query": "script:Sync", "per": "script"}
        server.call("POST", "/v1/monitors", definition | {"name": "wide"})
        equal(send(server, narrow, "POST", "/v1/monitors", definition | {"name": "own"}).status, 200, "create")
        record(server, finished("theirs", "Sync", "failed", "planoorder"), finished("ours", "Sync", "failed"))
        until(lambda: len(incidents(server.token, "wide")) == 2, TIMEOUT, "both failures open incidents")
        own = until(lambda: incidents(server.token, "own"), TIMEOUT, "the narrow monitor has an incident")
        equal([incident["run"]["unique_id"] for incident in own], ["ours"], "its runs")
        seen = sorted(incident.get("run", {}).get("unique_id", "") for incident in incidents(narrow, "wide"))
        equal(seen, ["", "ours"], "the runs that the narrow reader sees")
        for token, more, count in (
            (server.token, {}, 2),
            (server.token, {"application": "planoorder"}, 1),
            (narrow, {}, 1),
        ):
            preview = send(server, token, "POST", "/v1/monitor-previews", definition | more).json
            equal((preview["runs"], preview["incidents"]["failing"]), (count, count), "the preview")
        equal(send(server, narrow, "POST", "/v1/monitors/wide/update", {"failures": 2}).status, 403, "update")
    with suite.check("the commands list incidents and previews"):
        contains(run(server, "incidents", "--monitor", "own"), "failing", "Sync", "fms-01", "open")
        equal(len(run(server, "incidents", "--monitor", "wide", "--json").splitlines()), 2, "the lines")
        contains(run(server, "incidents", "--monitor", "typo", code=1), "no-such-monitor")
        contains(run(server, "monitor", "preview", "--query", "script:Sync", "--per", "script"), "2 failing")
        contains(run(server, "monitor", "test", "own", code=1), "no-targets")
    with suite.check("an incident outlasts its monitor, and loses an erased run"):
        run(server, "monitor", "delete", "wide")
        server.call("POST", "/v1/erasures", {"unique_id": "theirs", "reason": "request 7"})
        closed = server.call("GET", "/v1/incidents?state=closed&monitor=wide")["incidents"]
        equal(sorted(each.get("run", {}).get("unique_id", "") for each in closed), ["", "ours"], "the runs")
        contains(run(server, "incidents", "--all"), "monitor-changed")


def dismissing(suite: Suite, server: Restorable) -> None:
    with suite.check("a problem is dismissed by name, and its record has no names"):
        record(server, finished("a", "Retired", "failed"), finished("b", "Retired", "failed", "planoorder"))
        contains(run(server, "scripts"), "Retired")
        contains(run(server, "scripts", "dismiss", "Retired", code=2), "2 scripts are named")
        contains(run(server, "scripts", "dismiss", "Retire", code=1), "found no script")
        chosen = ("scripts", "dismiss", "Retired", "--application", "planox2")
        contains(run(server, *chosen, "--problem", "hung", code=1), "has no problem")
        contains(run(server, *chosen), "dismissed: failing")
        equal(problems(server, "Retired"), [["failing"], []], "the problems")
        dismissals = records_with(server, '"action": "scripts/dismiss"')
        equal([sorted(row["details"]) for row in dismissals], [["problem", "sequence"]], "the record")
        equal(records_with(server, "Retired"), [], "records with the name")
    with suite.check("--undo and a later failure show it again"):
        run(server, *chosen, "--undo")
        equal(problems(server, "Retired"), [["failing"]] * 2, "the problems after --undo")
        run(server, *chosen)
        record(server, finished("c", "Retired", "failed"))
        equal(problems(server, "Retired"), [["failing"]] * 2, "the problems after another failure")
        run(server, *chosen)
    with suite.check("a sequence beyond the log is refused"):
        body = {"file_name": "f", "script_name": "s", "problem": "hung"}
        for sequence in (10**6, 2**62 - 1, -1, None):
            response = server.ask("POST", "/v1/scripts/dismiss", body | {"sequence": sequence})
            equal((response.status, response.json["errors"][0]["attr"]), (400, "sequence"), f"{sequence}")


def dismissing_incidents(suite: Suite, server: Restorable) -> None:
    def open_problems() -> list[str]:
        return sorted(row["problem"] for row in server.call("GET", "/v1/incidents?monitor=strict")["incidents"])

    with suite.check("problems that only a monitor sees are dismissed, also if later runs have them"):
        rule = ("--query", "script:Strict", "--failed-query", "unique_id:bad*", "--max-duration", "1s")
        run(server, "monitor", "create", "strict", *rule, "--every", "1s", "--grace", "1s")
        for number in range(2):
            abandoned: dict[str, Any] = finished(f"open{number}", "Strict", "ok") | {"notes": []}
            del abandoned["stop_time"]
            record(server, abandoned, finished(f"bad{number}", "Strict", "ok"))
        limit: datetime = datetime.now(UTC) + timedelta(seconds=1)
        kinds: list[str] = ["failing", "hung", "overdue"]
        until(lambda: datetime.now(UTC) > limit and open_problems() == kinds, TIMEOUT, "the incidents open")
        equal(problems(server, "Strict"), [[]], "the overview's problems")
        contains(run(server, "scripts", "dismiss", "Strict"), *(f"dismissed: {kind}" for kind in kinds))
        until(lambda: not open_problems(), TIMEOUT, "the incidents close")
        contains(run(server, "scripts", "dismiss", "Strict", code=1), "has no problem")
        contains(run(server, "scripts", "dismiss", "Strict", "--undo"), "no longer dismissed: hung")
        run(server, "monitor", "delete", "strict")


def erasing(suite: Suite, server: Restorable) -> None:
    erase = ("erase", "--search", "mustermann", "--at-most", "1", "--reason", "request 12", "--wait")
    with suite.check("an erasure names the monitor that quotes its text, and erases the records after it"):
        server.call("POST", "/v1/cluster/settings", {"record_reads": True})
        record(server, finished("person", "Invoice", "ok") | {"notes": ["mustermann"]})
        run(server, "monitor", "preview", "--query", "mustermann")
        run(server, "monitor", "create", "person", "--query", "notes.customer:mustermann")
        run(server, "monitor", "update", "person", "--failed-query", "mustermann error")
        actions = [row["action"] for row in records_with(server, "mustermann")]
        equal(actions, ["audit_events_fmp/index", "monitors/create", "monitors/update"], "the records")
        first = server.run(*erase, "--to", server.url)
        contains(first.stdout + first.stderr, "the text stays in the monitor person")
        equal([row["action"] for row in records_with(server, "mustermann")], ["monitors/create"], "records")
        run(server, "monitor", "update", "person", "--query", "script:Invoice", "--clear", "failed-query")
        run(server, *erase)
        equal(records_with(server, "mustermann"), [], "records with the text")
        holds(not holds_text(str(server.directory / "data"), "mustermann"), "a file has the text")


def surviving(suite: Suite, server: Restorable) -> None:
    def state() -> object:
        monitors = server.call("GET", "/v1/monitors")["monitors"]
        kept = [{name: value for name, value in row.items() if name != "next_due"} for row in monitors]
        return kept, server.call("GET", "/v1/incidents?state=all"), problems(server, "Retired")

    run(server, "monitor", "mute", "own", "--for", "1d")
    before = state()
    with suite.check("a restart keeps monitors, incidents and dismissals"):
        server.process.end()
        server.start()
        equal(state(), before, "the state")
    with suite.check("so do a backup and a restore"):
        server.back_up()
        server.restore()
        equal(state(), before, "the state")
        until(lambda: server.call("GET", "/v1/monitors")["evaluated"], TIMEOUT, "a gateway evaluates")
        holds("No gateway" not in run(server, "monitor", "list"), "the list warns")


def main() -> int:
    suite = Suite()
    with restorable() as server:
        for checks in (defining, refusing, reaching, dismissing, dismissing_incidents, erasing, surviving):
            checks(suite, server)
    return int(suite.finish())


if __name__ == "__main__":
    sys.exit(main())
