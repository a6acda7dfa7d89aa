"""The manual's FileMaker scripts, run as US, German and Japanese files would, against a gateway.

This is no FileMaker (support/filemaker_scripts.py says what it is), but it runs the text of the guide.
"""

import contextlib
import itertools
import json
import socket
from dataclasses import replace
from datetime import datetime, timedelta

import pytest
from support.filemaker_guide import scripts, steps
from support.filemaker_network import Response, forward, milliseconds
from support.filemaker_records import BROWSE, FIND, UNAVAILABLE_COMMAND
from support.filemaker_site import MINUTE, PASSWORD, REGIONS, WORK_MILLISECONDS, Site, prepare
from support.guides import guide
from support.smtp_alerts import alerting

NAMES = {"US": 'Import "Orders"', "German": "Aufträge übernehmen", "Japanese": "受注取込"}
ACCOUNT = {"account": "robot"}
EARLY_EXIT = 'If [ Get ( LayoutTableName ) = "DaybookWaiting" ]\nExit Script [ Text Result: 1 ]\nEnd If\n'


@pytest.fixture(params=REGIONS, ids=lambda region: region.name)
def site(request, gateway):
    """A new file of each region."""
    return Site(request.param, gateway)


def written(count):
    """The time in UTC, counted by Python."""
    return (datetime(1, 1, 1) + timedelta(milliseconds=count)).isoformat(timespec="milliseconds") + "Z"


def log_in(session, name, password=PASSWORD):
    parameter = {"email": f"{name}@example.com", "password": password, "application": "planox2"}
    return str(session.run("Daybook Log In", json.dumps(parameter, ensure_ascii=False)))


def run_caller(site, capture, abort, mode):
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
    assert session.window.set_field("Orders", "Total", 99) == 0, "the user's change"

    def observe(frame):
        states.append(
            (session.captures_errors, session.allows_abort, [each.state() for each in session.windows])
        )
        results.append(frame.result)
        return 0

    session.work = observe
    session.run("Caller")
    assert states == [states[0]] * 6, f"the state with capture {capture}, abort {abort} and mode {mode}"
    assert results[2] == "other", "the script result after the stop"
    assert (session.dialogs, session.pauses, session.globals.get("$$DaybookLost")) == ([], 0, None)
    session.window.revert()


def released_session(site):
    """Gives the file the scripts and the table of release 0.2.0."""
    site.scripts.update(site.released)
    site.queue.fields = ["Event", "Reason", "Since"]
    session = site.session(token=site.gateway.token)
    session.globals["$$DaybookURL"] = site.gateway.url
    return session


class TestRecording:
    def test_the_example_records_start_stop_outcome_and_account(self, site):
        """The example records start, stop, outcome and account, and the error only of a failure."""
        name, session = NAMES[site.region.name], site.session("Jörg")
        site.scripts[name] = site.scripts["Import Orders"]
        good, failed = site.audit(session, script=name), site.audit(session, 301, name)
        first, last = json.loads(str(session.run("Daybook History", good)))["data"]["results"]
        assert (first["outcome"], first["notes"]) == ("running", [{"account": "Jörg"}])
        assert (last["outcome"], last["notes"]) == ("ok", [{"account": "Jörg", "outcome": "ok"}])
        assert (last["script_name"], last["file_name"], last["written_by_name"]) == (name, site.name, "fm1")
        assert last["duration_seconds"] == WORK_MILLISECONDS / 1000
        last = site.history(failed)[1]
        assert last["notes"] == [{"account": "Jörg", "error": 301, "outcome": "failed"}]
        assert (last["outcome"], last["outcome_rule"]) == ("failed", "stated")
        assert (session.windows_opened, site.network.requests) == (0, 5), "windows and requests"
        assert session.dialogs == [("Work", 301)], "errors that the user sees"
        assert session.errors == session.dialogs, "errors that a server logs"
        # The two revisions of a run have different starts, and must still be one run.
        rows = site.gateway.server.call("GET", "/v1/scripts")["scripts"]
        (row,) = [row for row in rows if (row["script_name"], row["file_name"]) == (name, site.name)]
        assert (row["runs"], row["failures"], row["problems"]) == (2, 1, ["failing"]), "the script's summary"
        session.work = lambda _: 301
        assert (session.run(name), session.last_error) == ("", 0), "the script's result and last error"
        text = site.scripts[name]
        site.scripts[name] = [*text[:-1], *steps('Set Variable [ $error ; Value: "timeout" ]'), text[-1]]
        assert site.history(site.audit(script=name))[1]["notes"][0].get("error") == "timeout", (
            "a text as the error"
        )

    def test_times_are_utc_and_every_name_stays_a_name(self, site):
        # An example of Claris' documentation, and ends of days, months and years.
        assert written(63568967107528) == "2015-06-03T22:25:07.528Z", "the count begins with the year 1"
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
            assert (row["start_time"], row["script_name"]) == (written(count), name), "start and name"

    def test_the_notes_of_the_caller_follow_those_of_daybook(self, site):
        """The caller's notes follow Daybook's, and a stop without an error states no outcome."""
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
            assert (last["notes"], last["outcome"]) == (notes, outcome), change
        assert site.history(site.audit(script="Old Import"))[1]["notes"] == [ACCOUNT], (
            "a caller of release 0.2.0"
        )

    def test_a_long_error_and_message_are_cut_so_that_the_stop_is_recorded(self, site):
        # JSON needs six bytes for this character, and the caller's outcome makes the note appear twice.
        text = chr(1) * 70_000
        event = json.loads(str(site.session().run("Daybook Event", "Long")))
        stop = {**event, "error": text, "message": text, "notes": [{"outcome": "ok"}]}
        site.session().run("Daybook Event", json.dumps(stop))
        last = site.history(event["unique_id"])[-1]
        assert (last["outcome"], site.reasons()) == ("failed", []), "the outcome, and what waits"
        assert (last["notes"][0]["error"], last["notes"][0]["message"]) == (text[:200], text[:4000])


def test_an_event_whose_alert_mail_is_late_counts_as_recorded(start_cluster):
    """An event whose alert mail is late counts as recorded, not as an outage or as refused."""
    with (
        socket.create_server(("127.0.0.1", 0)) as silent,
        alerting(start_cluster, "--smtp-server", f"smtp://127.0.0.1:{silent.getsockname()[1]}") as server,
    ):
        site = Site(REGIONS[0], prepare(server))
        late = []

        def route(request):
            response = forward(request)
            if "mandrill-email-failed" not in response.body:
                return response
            late.append(response)
            return replace(response, held_milliseconds=2000)

        session = site.session()
        site.network.route = route
        runs = [site.audit(session, 301)]
        assert (site.reasons(), session.windows_opened, len(late)) == ([], 0, 1), (
            "reasons, windows and late mail"
        )
        with site.failing(TimeoutError()):
            runs.append(site.audit(session, 301))
        site.network.route = route
        assert (site.schedule(), len(late)) == ("", 2), "the schedule's result, and late mail"
        assert [len(site.history(run)) for run in runs] == [2, 2]


class TestCallers:
    def test_the_caller_keeps_its_state(self, site):
        """The caller keeps its settings, window, mode, found set, open record and script result."""
        for failure in (None, TimeoutError(), Response(400, "{}")):
            for settings in itertools.product(("On", "Off"), ("On", "Off"), (BROWSE, FIND)):
                with site.failing(failure) if failure else contextlib.nullcontext():
                    run_caller(site, *settings)
                assert (len(site.waiting), site.schedule()) == (2 if failure else 0, ""), (
                    "what waited, and is left"
                )
        session, allowed = site.session(), []

        def route(request):
            allowed.append(session.allows_abort)
            return forward(request)

        site.network.route = route
        site.audit(session)
        assert allowed == [False, False], "whether the user can cancel before the event is safe"

    def test_a_script_that_a_trigger_runs_does_not_cancel_the_event(self, site):
        """As a trigger's script, neither the example nor Daybook Send Waiting cancels the event."""
        site.triggers = {"OnRecordCommit": "Import Orders", "OnLastWindowClose": "Daybook Send Waiting"}
        assert [site.session().trigger(name) for name in site.triggers] == [True, True], "the events proceed"

    def test_events_wait_and_are_sent_while_a_dialog_window_is_open(self, site):
        session = site.session()
        session.window.style = "Dialog"
        before = session.window.state()
        with site.failing(TimeoutError()):
            run = site.audit(session)
        assert (len(site.waiting), session.run("Daybook Send Waiting")) == (2, ""), "what waited, and is left"
        assert ([each.state() for each in session.windows], session.dialogs) == ([before], [])
        assert len(site.history(run)) == 2

    def test_the_caller_goes_on_in_its_own_window_whatever_window_triggers_do(self, site):
        # A trigger's script, whether events can wait, and whether the table's windows close.
        cases = [
            ("OnWindowOpen", 'Go to Layout [ "Orders" ]', True, True),
            ("OnWindowOpen", "Close Window [ Current Window ]", False, True),
            ("OnWindowClose", "Exit Script [ Text Result: 0 ]", True, False),
            ("OnWindowClose", EARLY_EXIT + "Exit Script [ Text Result: 0 ]", True, True),
        ]
        for name, text, waits, closes in cases:
            site.triggers.clear()
            site.set_trigger(name, text)
            session = site.session()
            before = session.window.state()
            with site.failing(TimeoutError()):
                run = site.audit(session)
            assert session.window.state() == before, f"{text}: the window after saving"
            assert (len(site.waiting), "$$DaybookLost" in session.globals) == (2 * waits, not waits), text
            session.run("Daybook Send Waiting")
            assert session.window.state() == before, f"{text}: the window after sending"
            assert (len(site.history(run)), len(session.windows) == 1) == (2 * waits, closes), text
        site.set_trigger("OnWindowClose", "Exit Script [ Text Result: 0 ]")
        del site.layouts["DaybookWaiting"]
        session.run("Daybook Send Waiting")
        assert session.window.state() == before, "the window, without the table's layout"

    @pytest.mark.parametrize("tables", [["Orders"], ["DaybookWaiting", "Orders"]])
    def test_an_audited_transaction_trigger_does_not_set_itself_off(self, site, tables):
        """A server runs the trigger for each commit after all scripts have ended, in the caller's window."""
        guard = steps(guide("JSONListKeys", "filemaker"))
        site.scripts["Trigger"] = [*guard, *site.scripts["Import Orders"]]
        session, commits = site.session(), [tables]
        with site.failing(TimeoutError()):
            while commits and (before := len(site.waiting)) < 10:
                changes = {table: [["New", 1, ""]] for table in commits.pop(0)}
                session.run("Trigger", json.dumps({"Orders 2.1": changes}))
                commits += [["DaybookWaiting"]] * (len(site.waiting) - before)
        assert len(site.waiting) == 2, "the start and the stop for the user's commit"


class TestSenders:
    def test_variables_of_an_opening_script_are_kept_without_their_line_ends(self, site):
        session = site.session(token=site.gateway.token + "\n")
        session.globals["$$DaybookURL"] = site.gateway.url + "\r\n"
        site.scripts["Daybook Settings"] = scripts()["Daybook Settings"]
        assert len(site.history(site.audit(session))) == 2
        assert log_in(session, "ada") == "action-successful", "a login in a file without a token"
        assert log_in(session, "bob", "wrong") == "invalid-password", "a failed login"
        assert [row["written_by_name"] for row in site.history(site.audit(session))] == ["fm1"] * 2

    def test_a_person_is_named_as_the_sender(self, site):
        """A person is named, also by an event that waited, and never after another's failed login."""
        ada, bob = site.session("ada"), site.session("bob")
        assert [log_in(ada, "ada"), log_in(bob, "bob")] == ["action-successful"] * 2
        assert {row["written_by_name"] for row in site.history(site.audit(ada))} == {"ada Müller"}
        with site.failing(TimeoutError()):
            waited = site.audit(ada)
        site.clock.now += 6 * MINUTE
        site.audit(bob)
        assert len(site.waiting) == 2, "what another person's stop leaves waiting"
        site.schedule()
        names = [(row["notes"][0]["account"], row["written_by_name"]) for row in site.history(waited)]
        assert names == [("ada", "fm1")] * 2, "account and sender"
        # The application owns a run whose start it has sent, so the person may not stop it.
        with site.failing(TimeoutError()):
            event = str(ada.run("Daybook Event", "Long"))
        site.schedule()
        site.clock.now += 6 * MINUTE
        ada.run("Daybook Event", event)
        assert str(site.waiting[0]["Reason"]).startswith("refused: 403"), f"{site.waiting}"
        assert (site.schedule(), len(site.history(json.loads(event)["unique_id"]))) == ("", 2)
        assert log_in(ada, "bob", "wrong") == "invalid-password", "a failed login"
        assert site.history(site.audit(ada))[1]["written_by_name"] == "fm1", "the sender after it"
        with site.failing(Response(502, "<html>")):
            assert (log_in(bob, "ada"), bob.run("Daybook History", waited)) == ("unavailable", "")
        assert site.history(site.audit(bob))[1]["written_by_name"] == "fm1", "the sender after that"


class TestReleasedScripts:
    def test_the_scripts_of_0_2_0_still_work_and_the_new_ones_send_what_those_left_waiting(self, site):
        new_scripts, new_fields = dict(site.scripts), site.queue.fields
        session = released_session(site)
        session.run("Daybook Log In", email="bob@example.com", password=PASSWORD)
        runs = [site.audit(session, script="Old Import")]
        with site.dead_port(listens=False):
            runs.append(site.audit(session, script="Old Import"))
        session.run("Daybook Send Waiting")
        assert json.loads(str(session.run("Daybook History", runs[1])))["code"] == 200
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
        assert len(site.waiting) == 4, "what waits, also while the new field is missing"
        site.queue.fields = new_fields
        assert site.schedule() == "", "what is left"
        senders = [[row["written_by_name"] for row in site.history(run)] for run in runs]
        assert site.history(runs[-1])[1]["notes"] == [ACCOUNT], (
            "the notes of the old caller with the new scripts"
        )
        assert senders == [["bob Müller"] * 2] * 2 + [["fm1"] * 2] * 2

    def test_the_interpreter_shows_the_faults_of_the_scripts_of_0_2_0(self, gateway):
        site = Site(REGIONS[0], gateway)
        session = released_session(site)
        session.work = lambda _: 401
        session.run("Old Import")
        assert (session.errors, session.dialogs, session.last_error) == ([("Work", 401)], [], 0), (
            "a hidden error"
        )
        with site.failing(TimeoutError()):
            delay, run = site.delay(session, "Old Import")
        session.run("Daybook Send Waiting")
        assert (delay, session.pauses, site.history(run)[1]["duration_seconds"]) == (102_000, 4, 52.5)
        session.run("Daybook Log In", email="ada@example.com", password=PASSWORD)
        session.run("Daybook Log In", email="bob@example.com", password=PASSWORD + "?")
        assert site.history(site.audit(session, script="Old Import"))[1]["written_by_name"] == "ada Müller"
        session.globals["$$DaybookToken"] = site.gateway.token + "\n"
        session.window.mode = FIND
        lost = site.audit(session, script="Old Import")
        assert (site.history(lost), site.waiting) == ([], []), "a token with a line end, in Find mode"
        session.window.mode, session.window_error = BROWSE, UNAVAILABLE_COMMAND
        session.run("Daybook Event", "Import")
        assert (len(site.orders.records), session.windows) == (4, []), "the user's records and windows"
