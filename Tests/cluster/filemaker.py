#!/usr/bin/env python3
"""The scripts of docs/guides/filemaker.md, run as US, German and Japanese files would, against a gateway.

This is no FileMaker (support/filemaker_scripts.py says what it is), but it runs the text of the guide. Each
check gets a new file, and its docstring is its name. More are in support/filemaker_outages.py and
support/filemaker_windows.py.
"""

import contextlib
import itertools
import json
import socket
import sys
from dataclasses import replace
from datetime import datetime, timedelta

from support import filemaker_outages, filemaker_windows
from support.filemaker_guide import scripts, steps
from support.filemaker_network import Request, Response, forward, milliseconds
from support.filemaker_records import BROWSE, FIND, UNAVAILABLE_COMMAND
from support.filemaker_scripts import Frame, Session
from support.filemaker_site import MINUTE, PASSWORD, WORK_MILLISECONDS, Gateway, Site
from support.filemaker_values import Region
from support.harness import Suite, until
from support.single_server import Server, serving
from support.smtp_alerts import alerting
from support.wire import equal, holds, post

# Era dates in full-width digits: the worst that a file can make of a date.
WIDE = str.maketrans("0123456789", "".join(chr(0xFF10 + digit) for digit in range(10)))
REGIONS = [
    Region("US", ".", lambda day: f"{day.month}/{day.day}/{day.year}"),
    Region("German", ",", lambda day: f"{day:%d.%m.%Y}"),
    Region("Japanese", ".", lambda day: f"令和{day.year - 2018}年{day:%m月%d日}".translate(WIDE)),
]
NAMES = {"US": 'Import "Orders"', "German": "Aufträge übernehmen", "Japanese": "受注取込"}
ACCOUNT = {"account": "robot"}


def written(count: int) -> str:
    """The time in UTC, counted by Python."""
    return (datetime(1, 1, 1) + timedelta(milliseconds=count)).isoformat(timespec="milliseconds") + "Z"


def log_in(session: Session, name: str, password: str = PASSWORD) -> str:
    parameter = {"email": f"{name}@example.com", "password": password, "application": "planox2"}
    return str(session.run("Daybook Log In", json.dumps(parameter, ensure_ascii=False)))


def check_example(site: Site) -> None:
    """the example records start, stop, outcome and account, and the error only of a failure"""
    name, session = NAMES[site.region.name], site.session("Jörg")
    site.scripts[name] = site.scripts["Import Orders"]
    good, failed = site.audit(session, script=name), site.audit(session, 301, name)
    first, last = json.loads(str(session.run("Daybook History", good)))["data"]["results"]
    equal((first["outcome"], first["notes"]), ("running", [{"account": "Jörg"}]), "the start")
    equal((last["outcome"], last["notes"]), ("ok", [{"account": "Jörg", "outcome": "ok"}]), "the stop")
    equal(
        (last["script_name"], last["file_name"], last["written_by_name"]), (name, site.name, "fm1"), "names"
    )
    equal(last["duration_seconds"], WORK_MILLISECONDS / 1000, "the duration")
    last = site.history(failed)[1]
    equal(last["notes"], [{"account": "Jörg", "error": 301, "outcome": "failed"}], "a failure")
    equal((last["outcome"], last["outcome_rule"]), ("failed", "stated"), "its outcome")
    equal((session.windows_opened, site.network.requests), (0, 5), "windows and requests")
    equal(session.dialogs, [("Work", 301)], "errors that the user sees")
    equal(session.errors, session.dialogs, "errors that a server logs")
    # The two revisions of a run have different starts, and must still be one run.
    rows = site.gateway.server.call("GET", "/v1/scripts")["scripts"]
    (row,) = [row for row in rows if (row["script_name"], row["file_name"]) == (name, site.name)]
    equal((row["runs"], row["failures"], row["problems"]), (2, 1, ["failing"]), "the script's summary")
    session.work = lambda _: 301
    equal((session.run(name), session.last_error), ("", 0), "the script's result and last error")
    text = site.scripts[name]
    site.scripts[name] = [*text[:-1], *steps('Set Variable [ $error ; Value: "timeout" ]'), text[-1]]
    equal(site.history(site.audit(script=name))[1]["notes"][0].get("error"), "timeout", "a text as the error")


def check_times(site: Site) -> None:
    """times are UTC, and every name stays a name"""
    # An example of Claris' documentation, and ends of days, months and years.
    equal(written(63568967107528), "2015-06-03T22:25:07.528Z", "the count begins with the year 1")
    moments = [
        datetime(2028, 2, 29, 23, 59, 59, 999000),
        datetime(2027, 1, 1),
        datetime(2026, 12, 31, 9, 5, 7, 40000),
    ]
    for count, name in zip(
        [63568967107528, *map(milliseconds, moments)], ["123", "{x}", "?", "[1]"], strict=True
    ):
        site.clock.now = count
        (row,) = site.history(json.loads(str(site.session().run("Daybook Event", name)))["unique_id"])
        equal((row["start_time"], row["script_name"]), (written(count), name), "start and name")


def check_notes(site: Site) -> None:
    """the caller's notes follow Daybook's, and a stop without an error states no outcome"""
    failed = {**ACCOUNT, "outcome": "failed"}
    cases = [
        ('"notes[0].orders" ; 12 ; JSONNumber', [ACCOUNT, {"orders": 12}], "ok"),
        ('"notes[0].outcome" ; "failed" ; JSONString', [ACCOUNT, {"outcome": "failed"}], "failed"),
        ('"notes" ; "[1,2]" ; JSONArray', [ACCOUNT, 1, 2], "ok"),
        ('"notes" ; "[]" ; JSONArray', [ACCOUNT], "ok"),
        ('"notes" ; "[x] 3 errors" ; JSONString', [ACCOUNT, "[x] 3 errors"], "failed"),
        ('"notes.orders" ; 12 ; JSONNumber', [ACCOUNT, {"orders": 12}], "ok"),
        ('"error" ; "0" ; JSONString', [{**ACCOUNT, "outcome": "ok"}], "ok"),
        ('"error" ; "disk 2" ; JSONString', [{**failed, "error": "disk 2"}], "failed"),
        (
            '[ "error" ; -1 ; JSONNumber ] ; [ "message" ; "a" & Char ( 13 ) & "\\"b" ; JSONString ]',
            [{**failed, "error": -1, "message": 'a\r"b'}],
            "failed",
        ),
        (
            '[ "error" ; 301 ; JSONNumber ] ; [ "notes[0].outcome" ; "ok" ; JSONString ]',
            [{**failed, "error": 301}, {"outcome": "ok"}, {**failed, "error": 301}],
            "failed",
        ),
        (
            '[ "error" ; 0 ; JSONNumber ] ; [ "notes[0].outcome" ; "failed" ; JSONString ]',
            [{**ACCOUNT, "outcome": "ok"}, {"outcome": "failed"}],
            "failed",
        ),
    ]
    for change, notes, outcome in cases:
        last = site.history(site.stop_with(f"JSONSetElement ( $event ; {change} )"))[-1]
        equal((last["notes"], last["outcome"]), (notes, outcome), change)
    equal(site.history(site.audit(script="Old Import"))[1]["notes"], [ACCOUNT], "a caller of release 0.2.0")


def check_long_texts(site: Site) -> None:
    """a long error and message are cut, so that the stop is recorded"""
    # JSON needs six bytes for this character, and the caller's outcome makes the note appear twice.
    text = chr(1) * 70_000
    event = json.loads(str(site.session().run("Daybook Event", "Long")))
    stop = {**event, "error": text, "message": text, "notes": [{"outcome": "ok"}]}
    site.session().run("Daybook Event", json.dumps(stop))
    last = site.history(event["unique_id"])[-1]
    equal((last["outcome"], site.reasons()), ("failed", []), "the outcome, and what waits")
    equal((last["notes"][0]["error"], last["notes"][0]["message"]), (text[:200], text[:4000]), "the texts")


def check_late_mail(site: Site) -> None:
    """an event whose alert mail is late counts as recorded, not as an outage or as refused"""
    late = []

    def route(request: Request) -> Response:
        response = forward(request)
        if "mandrill-email-failed" not in response.body:
            return response
        late.append(response)
        return replace(response, held_milliseconds=2000)

    session = site.session()
    site.network.route = route
    runs = [site.audit(session, 301)]
    equal((site.reasons(), session.windows_opened, len(late)), ([], 0, 1), "reasons, windows and late mail")
    with site.failing(TimeoutError()):
        runs.append(site.audit(session, 301))
    site.network.route = route
    equal((site.schedule(), len(late)), ("", 2), "the schedule's result, and late mail")
    equal([len(site.history(run)) for run in runs], [2, 2], "revisions")


def run_caller(site: Site, capture: str, abort: str, mode: int) -> None:
    """Calls each script from one with these settings, in a window with a found set and changes."""
    calls = [
        '"Daybook Event" ; Parameter: "Caller" ]\nSet Variable [ $event ; Value: Get ( ScriptResult )',
        '"Other" ]\nPerform Script [ "Daybook Event" ; Parameter: JSONSetElement ( $event ; "error" ; 0 ; 2 )',
        '"Daybook Send Waiting"',
        '"Daybook History" ; Parameter: "none"',
        '"Daybook Log In" ; Parameter: "{}"',
    ]
    text = f"Set Error Capture [ {capture} ]\nAllow User Abort [ {abort} ]\nWork\n"
    site.scripts["Caller"] = list(
        steps(text + "".join(f"Perform Script [ {each} ]\nWork\n" for each in calls))
    )
    site.scripts["Other"] = list(steps('Exit Script [ Text Result: "other" ]'))
    session, states, results = site.session(), [], []
    session.window.found.pop(0)
    session.window.mode = mode
    equal(session.window.set_field("Orders", "Total", 99), 0, "the user's change")

    def observe(frame: Frame) -> int:
        states.append(
            (session.captures_errors, session.allows_abort, [each.state() for each in session.windows])
        )
        results.append(frame.result)
        return 0

    session.work = observe
    session.run("Caller")
    equal(states, [states[0]] * 6, f"the state with capture {capture}, abort {abort} and mode {mode}")
    equal(results[2], "other", "the script result after the stop")
    equal((session.dialogs, session.pauses, session.globals.get("$$DaybookLost")), ([], 0, None), "trouble")
    session.window.revert()


def check_caller(site: Site) -> None:
    """the caller keeps its settings, window, mode, found set, open record and script result"""
    for failure in (None, TimeoutError(), Response(400, "{}")):
        for settings in itertools.product(("On", "Off"), ("On", "Off"), (BROWSE, FIND)):
            with site.failing(failure) if failure else contextlib.nullcontext():
                run_caller(site, *settings)
            equal((len(site.waiting), site.schedule()), (2 if failure else 0, ""), "what waited, and is left")
    session, allowed = site.session(), []

    def route(request: Request) -> Response:
        allowed.append(session.allows_abort)
        return forward(request)

    site.network.route = route
    site.audit(session)
    equal(allowed, [False, False], "whether the user can cancel before the event is safe")


def check_settings(site: Site) -> None:
    """variables of an opening script are kept, without their line ends"""
    session = site.session(token=site.gateway.token + "\n")
    session.globals["$$DaybookURL"] = site.gateway.url + "\r\n"
    site.scripts["Daybook Settings"] = scripts()["Daybook Settings"]
    equal(len(site.history(site.audit(session))), 2, "revisions")
    equal(log_in(session, "ada"), "action-successful", "a login in a file without a token")
    equal(log_in(session, "bob", "wrong"), "invalid-password", "a failed login")
    equal([row["written_by_name"] for row in site.history(site.audit(session))], ["fm1"] * 2, "the sender")


def check_login(site: Site) -> None:
    """a person is named, also by an event that waited, and never after another's failed login"""
    ada, bob = site.session("ada"), site.session("bob")
    equal([log_in(ada, "ada"), log_in(bob, "bob")], ["action-successful"] * 2, "logins")
    equal({row["written_by_name"] for row in site.history(site.audit(ada))}, {"ada Müller"}, "the sender")
    with site.failing(TimeoutError()):
        waited = site.audit(ada)
    site.clock.now += 6 * MINUTE
    site.audit(bob)
    equal(len(site.waiting), 2, "what another person's stop leaves waiting")
    site.schedule()
    names = [(row["notes"][0]["account"], row["written_by_name"]) for row in site.history(waited)]
    equal(names, [("ada", "fm1")] * 2, "account and sender")
    # The application owns a run whose start it has sent, so the person may not stop it.
    with site.failing(TimeoutError()):
        event = str(ada.run("Daybook Event", "Long"))
    site.schedule()
    site.clock.now += 6 * MINUTE
    ada.run("Daybook Event", event)
    holds(str(site.waiting[0]["Reason"]).startswith("refused: 403"), f"{site.waiting}")
    equal((site.schedule(), len(site.history(json.loads(event)["unique_id"]))), ("", 2), "the stop")
    equal(log_in(ada, "bob", "wrong"), "invalid-password", "a failed login")
    equal(site.history(site.audit(ada))[1]["written_by_name"], "fm1", "the sender after it")
    with site.failing(Response(502, "<html>")):
        equal((log_in(bob, "ada"), bob.run("Daybook History", waited)), ("unavailable", ""), "results")
    equal(site.history(site.audit(bob))[1]["written_by_name"], "fm1", "the sender after that")


def released_session(site: Site) -> Session:
    """Gives the file the scripts and the table of release 0.2.0."""
    site.scripts.update(site.released)
    site.queue.fields = ["Event", "Reason", "Since"]
    session = site.session(token=site.gateway.token)
    session.globals["$$DaybookURL"] = site.gateway.url
    return session


def check_upgrade(site: Site) -> None:
    """the scripts of 0.2.0 still work, and the new ones send what those left waiting"""
    new_scripts, new_fields = dict(site.scripts), site.queue.fields
    session = released_session(site)
    session.run("Daybook Log In", email="bob@example.com", password=PASSWORD)
    runs = [site.audit(session, script="Old Import")]
    with site.dead_port(listens=False):
        runs.append(site.audit(session, script="Old Import"))
    session.run("Daybook Send Waiting")
    equal(json.loads(str(session.run("Daybook History", runs[1])))["code"], 200, "the history")
    with site.dead_port(listens=False):
        runs.append(site.audit(session, script="Old Import"))
    # FileMaker's calls follow a script that is renamed.
    for name in ("Old Import", *site.released):
        site.scripts[name] = [
            (step, [each.replace('"Daybook ', '"Old Daybook ') for each in options])
            for step, options in site.scripts[name]
        ]
    site.scripts = {
        **{f"Old {name}": site.scripts[name] for name in site.released},
        **new_scripts,
        "Old Import": site.scripts["Old Import"],
    }
    with site.dead_port(listens=False):
        runs.append(site.audit(session, script="Old Import"))
    equal(len(site.waiting), 4, "what waits, also while the new field is missing")
    site.queue.fields = new_fields
    equal(site.schedule(), "", "what is left")
    senders = [[row["written_by_name"] for row in site.history(run)] for run in runs]
    equal(site.history(runs[-1])[1]["notes"], [ACCOUNT], "the notes of the old caller with the new scripts")
    equal(senders, [["bob Müller"] * 2] * 2 + [["fm1"] * 2] * 2, "the senders")


def check_known_faults(site: Site) -> None:
    """the interpreter shows the faults of the scripts of 0.2.0"""
    session = released_session(site)
    session.work = lambda _: 401
    session.run("Old Import")
    equal((session.errors, session.dialogs, session.last_error), ([("Work", 401)], [], 0), "a hidden error")
    with site.failing(TimeoutError()):
        delay, run = site.delay(session, "Old Import")
    session.run("Daybook Send Waiting")
    equal((delay, session.pauses, site.history(run)[1]["duration_seconds"]), (102_000, 4, 52.5), "an outage")
    session.run("Daybook Log In", email="ada@example.com", password=PASSWORD)
    session.run("Daybook Log In", email="bob@example.com", password=PASSWORD + "?")
    equal(
        site.history(site.audit(session, script="Old Import"))[1]["written_by_name"], "ada Müller", "a login"
    )
    session.globals["$$DaybookToken"] = site.gateway.token + "\n"
    session.window.mode = FIND
    lost = site.audit(session, script="Old Import")
    equal((site.history(lost), site.waiting), ([], []), "a token with a line end, in Find mode")
    session.window.mode, session.window_error = BROWSE, UNAVAILABLE_COMMAND
    session.run("Daybook Event", "Import")
    equal((len(site.orders.records), session.windows), (4, []), "the user's records and windows")


def prepare(server: Server) -> Gateway:
    """Makes two users, and a token for the files. A client may revise only their own events."""
    for name, record in (("ada", "client"), ("bob", "employee")):
        user = {
            "email": f"{name}@example.com",
            "password": PASSWORD,
            "first_name": name,
            "last_name": "Müller",
        }
        server.call("POST", "/api/v1/users/create", {**user, "records": [record]})
    token = server.call("POST", "/api/v1/tokens/create", {"application": "planox2", "name": "fm1"})["data"][
        "token"
    ]
    body = {"token": token, "unique_id": "none"}
    until(
        lambda: post(server.port, "/api/v1/audit_events_fmp/read", body).status == 400,
        60,
        "the token is known",
    )
    return Gateway(server, token)


def main() -> int:
    suite = Suite()
    checks = (
        check_example,
        check_times,
        check_notes,
        check_long_texts,
        check_caller,
        check_settings,
        check_login,
        check_upgrade,
        *filemaker_outages.CHECKS,
        *filemaker_windows.CHECKS,
    )
    with serving() as server:
        gateway = prepare(server)
        for region, check in itertools.product(REGIONS, checks):
            with suite.check(f"{region.name}: {check.__doc__}"):
                check(Site(region, gateway))
        with suite.check(str(check_known_faults.__doc__)):
            check_known_faults(Site(REGIONS[0], gateway))
    with (
        suite.check(str(check_late_mail.__doc__)),
        socket.create_server(("127.0.0.1", 0)) as silent,
        alerting("--smtp-server", f"smtp://127.0.0.1:{silent.getsockname()[1]}") as server,
    ):
        check_late_mail(Site(REGIONS[0], prepare(server)))
    return suite.finish()


if __name__ == "__main__":
    sys.exit(main())
