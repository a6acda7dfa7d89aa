"""The manual's FileMaker scripts when the gateway or the table of waiting events fails."""

import json
from dataclasses import replace
from types import SimpleNamespace

import pytest
from support.filemaker_network import ConnectTimeoutError, Response, forward
from support.filemaker_records import UNAVAILABLE_COMMAND
from support.filemaker_site import MINUTE, REGIONS, WORK_MILLISECONDS, Site

NOT_TRIED = "not tried during an outage"
MISSPELT = 'JSONSetElement ( $event ; "updated_on" ; "Orders" ; JSONString )'


@pytest.fixture(params=REGIONS, ids=lambda region: region.name)
def site(request, gateway):
    """A new file of each region."""
    return Site(request.param, gateway)


def backlog(site, runs):
    """Runs whose starts and stops all wait."""
    with site.failing(TimeoutError()):
        return [site.audit() for _ in range(runs)]


def assert_recorded_in_order(site, runs):
    histories = [site.history(run) for run in runs]
    assert [len(history) for history in histories] == [2] * len(runs)
    sequences = [row["sequence"] for history in histories for row in history]
    assert sequences == sorted(sequences)
    assert {history[1]["duration_seconds"] for history in histories} == {WORK_MILLISECONDS / 1000}
    assert site.waiting == []


class TestSeveralAddresses:
    @pytest.fixture
    def hosts(self, site):
        """Ports 1 to 3 stand for hosts. They lead to the gateway unless they are in `failures`."""
        hosts = SimpleNamespace(session=site.session(), asked=[], failures={})
        hosts.session.globals["$$DaybookURL"] = ", ".join(f"http://127.0.0.1:{n}/api/v1/" for n in (1, 2, 3))

        def route(request):
            hosts.asked.append(request.port)
            failure = hosts.failures.get(request.port)
            if isinstance(failure, OSError):
                raise failure
            return failure or forward(replace(request, port=site.gateway.server.port))

        site.network.route = route
        return hosts

    def test_a_session_begins_with_the_address_that_worked_last(self, site, hosts):
        hosts.failures = {1: Response(503, '{"status":"not-ready"}'), 2: ConnectTimeoutError()}
        delay, first = site.delay(hosts.session)
        assert (delay, hosts.asked) == (1060, [1, 2, 3, 3])
        hosts.asked, hosts.failures = [], {3: ConnectionRefusedError()}
        second = site.audit(hosts.session)
        assert hosts.asked == [3, 1, 1]
        assert_recorded_in_order(site, [first, second])

    def test_events_wait_after_two_attempts_at_each_address(self, site, hosts):
        hosts.failures = dict.fromkeys((1, 2, 3), TimeoutError())
        assert (site.delay(hosts.session)[0], hosts.asked) == (6000, [1, 2, 3] * 2)
        assert site.reasons() == ["unavailable", NOT_TRIED]

    def test_a_refusal_is_not_repeated_at_another_address(self, site, hosts):
        hosts.failures = {1: Response(401, "")}
        site.audit(hosts.session)
        assert (hosts.asked, site.reasons()) == ([1, 1], ["unauthorized"] * 2)


class TestFailingGateway:
    def test_a_silent_gateway_delays_one_script_by_2_s(self, site):
        """A silent gateway delays one script by 2 s, also among new sessions, and changes no duration."""
        results = []
        with site.dead_port(listens=True):
            for _ in range(12):
                results.append(site.delay())
                assert "waiting. unavailable: no response: error 1631" in site.schedule(), (
                    "the schedule's result"
                )
                site.clock.now += MINUTE
        assert [delay for delay, _ in results] == [2000] + [0] * 11
        assert site.reasons() == ["unavailable"] + [NOT_TRIED] * 23
        assert "dbk_" not in str(site.waiting), "no token is kept"
        assert site.schedule() == "", "the schedule's result"
        assert_recorded_in_order(site, [run for _, run in results])
        assert len(site.history(site.audit())) == 2, "revisions of the next run, at once"

    def test_an_unavailable_gateway_is_tried_by_one_script_only(self, site):
        """A closed port, dropped packets, 503, 429 and a proxy's pages are tried by one script only."""
        with site.dead_port(listens=False):
            runs = [site.audit(), site.audit()]
        assert (site.network.requests, site.schedule()) == (2, ""), "requests, and what is left"
        failures = [
            ConnectTimeoutError(),
            Response(503, '{"code":503,"status":"not-ready"}'),
            Response(429, '{"code":429,"status":"rate-limit-exceeded"}'),
            Response(408, '{"type":"about:blank","status":408}'),
            Response(502, "<html><h1>502 Bad Gateway</h1>nginx/1.24.0</html>"),
            Response(200, "<html>Log in to the guest network</html>"),
            Response(200, ""),
            Response(302, '{"status":"moved"}'),
        ]
        for failure in failures:
            before = site.network.requests
            with site.failing(failure):
                delay, run = site.delay()
                site.schedule()
            assert delay <= 2000, f"{failure}: a delay of {delay} ms"
            requests = 2 if isinstance(failure, Response) else 3
            assert site.network.requests - before == requests, (
                f"{failure}: requests of the script and the schedule"
            )
            assert site.reasons() == ["unavailable", NOT_TRIED], f"{failure}: reasons"
            site.schedule()
            runs.append(run)
        assert_recorded_in_order(site, runs)

    def test_a_slow_gateway_changes_no_duration_and_records_each_event_once(self, site):
        """A slow gateway changes no duration, and what it recorded unanswered is recorded once."""
        runs = []
        for latency in (900, 5000):
            site.network.latency_milliseconds = latency
            runs.append(site.audit())
        assert (len(site.history(runs[1])), len(site.waiting)) == (1, 2), "recorded and waiting"
        site.schedule()
        assert_recorded_in_order(site, runs)

    def test_events_with_a_wrong_token_wait_and_keep_no_other_session_from_posting(self, site):
        wrong = site.session(token="dbk_app_old")
        runs = [site.audit(wrong)]
        assert "invalid-token" in str(site.waiting[0]["Reason"]), f"the reason: {site.waiting[0]}"
        with site.failing(Response(401, "")):
            runs.append(site.audit(wrong))
        before = site.network.requests
        assert str(wrong.run("Daybook Send Waiting")).startswith("4 waiting. unauthorized"), "the result"
        assert (site.reasons(), site.network.requests - before) == (["unauthorized"] * 4, 1), (
            "reasons and requests"
        )
        site.audit()
        assert_recorded_in_order(site, runs)

    def test_a_refused_event_blocks_no_other_is_counted_and_can_be_corrected(self, site):
        with site.failing(TimeoutError()):
            refused, good = site.stop_with(MISSPELT), site.audit()
        assert '"attr":"updated_on"' in site.schedule(), "what is wrong with it"
        assert (site.reasons(), len(site.history(good))) == (["refused"], 2), "what waits, and is recorded"
        session = site.session()
        assert site.history(site.audit(session))[1]["notes"][0]["refused_events"] == 1
        assert session.windows_opened == 0, "windows opened for it"
        event = str(site.waiting[0]["Event"])
        site.waiting[0]["Event"] = event[:-9]
        assert site.schedule().startswith("1 waiting. refused: 400"), "an event that is no longer JSON"
        site.waiting[0]["Event"] = event.replace("updated_on", "updated_in")
        assert (site.schedule(), site.history(refused)[1]["updated_in"]) == ("", "Orders"), (
            "the corrected event"
        )
        for failure in (
            Response(413, "<html>Too large</html>", "HTTP/1.1 200 Connection established\r\n\r\n"),
            Response(400, '{"type":"about:blank","status":400}', "HTTP/1.1 100 Continue\r\n\r\n"),
        ):
            with site.failing(failure):
                run = site.audit()
            assert site.reasons() == ["refused"] * 2, f"{failure}"
            site.schedule()
            assert_recorded_in_order(site, [run])


class TestBacklog:
    def test_without_the_schedule_later_stops_send_the_backlog_in_order(self, site):
        """Without the schedule, later stops send the backlog in order, for a second each."""
        runs = backlog(site, 15)
        site.clock.now += 5 * MINUTE
        site.network.latency_milliseconds = 100
        delays = [site.delay()[0] for _ in range(4)]
        assert delays == [1200, 1200, 1200, 200], "delays: two posts, and ten of the backlog"
        assert_recorded_in_order(site, runs)

    def test_a_run_of_the_schedule_ends_after_30_s(self, site):
        """A run of the schedule ends after 30 s, and refused events cannot use up its time."""
        for _ in range(20):
            site.stop_with(MISSPELT)
        runs = backlog(site, 10)
        site.network.latency_milliseconds, begun = 1000, site.clock.now
        assert site.schedule().startswith("25 waiting. refused: 400"), "the result"
        assert site.clock.now - begun == 30_000
        site.schedule()
        assert site.reasons() == ["refused"] * 20, "what is left"
        site.queue.records.clear()
        assert_recorded_in_order(site, runs)

    def test_a_start_that_waited_does_not_replace_its_stop(self, site):
        """A start that waited does not replace its stop, and a wrong clock makes no lasting outage."""
        with site.failing(TimeoutError()):
            event = str(site.session().run("Daybook Event", "Long"))
        site.waiting[0]["FailedAt"] = site.clock.now + 60 * MINUTE
        assert "stop_time" in str(site.session().run("Daybook Event", event)), (
            "a plain stop returns the event"
        )
        (row,) = site.history(json.loads(event)["unique_id"])
        assert "stop_time" in row, f"the stop stays: {row}"
        assert site.waiting == []
        site.stop_with('JSONSetElement ( $event ; "expected_revision" ; 7 ; JSONNumber )')
        assert site.reasons() == ["refused"], "any other conflict"

    def test_opening_and_closing_scripts_send_what_waits(self, site):
        """Opening and closing scripts send what waits, and wait for a silent gateway once in 5 minutes."""
        runs, delays = backlog(site, 1), []
        with site.failing(TimeoutError()):
            for minutes in (0, 5, 1):
                site.clock.now += minutes * MINUTE
                begun = site.clock.now
                site.session().run("Daybook Send Waiting", "quick")
                delays.append(site.clock.now - begun)
        assert delays == [0, 2000, 0]
        site.clock.now += 5 * MINUTE
        site.session().run("Daybook Send Waiting", "quick")
        assert_recorded_in_order(site, runs)


class TestFailingFile:
    def test_a_locked_record_is_passed_over_and_two_senders_at_once_lose_nothing(self, site):
        runs = backlog(site, 3)
        editor = site.session("editor")
        assert editor.run("Daybook Show Waiting") == "open"
        assert (editor.window.go_to(1) or editor.window.open_record()) == 0, "the editor's error"
        assert site.schedule() == "1 waiting. cannot open a record: error 301"
        editor.window.commit()
        editor.window.found.clear()
        assert editor.run("Daybook Send Waiting") == "", "the result, from a window that has found nothing"
        runs += backlog(site, 3)
        posts = []

        def interleave(request):
            """While the first post is under way, a second sender sends one event and then times out."""
            posts.append(request)
            if len(posts) == 1:
                site.schedule()
            elif len(posts) == 3:
                raise TimeoutError
            return forward(request)

        site.network.route = interleave
        site.schedule()
        assert site.schedule() == "", "what is left"
        assert len({request.body for request in posts}) == 6, "different events that were sent"
        assert [site.history(run)[-1]["outcome"] for run in runs] == ["ok"] * 6

    def test_nothing_is_deleted_unsent_and_what_cannot_be_deleted_is_recorded_once(self, site):
        runs = backlog(site, 2)
        send = site.scripts.pop("Daybook Send")
        assert site.session().run("Daybook Send Waiting") == "4 waiting. cannot run Daybook Send: error 104"
        site.scripts["Daybook Send"] = send
        session = site.session()
        session.window_error = UNAVAILABLE_COMMAND
        assert session.run("Daybook Send Waiting") == "cannot open the table: no window: error 3"
        assert len(site.orders.records) == 3, "the user's records"
        session.window_error, session.denied, site.queue.fails_validation = 0, {"delete"}, True
        assert "recorded, but not deleted: error 200" in str(session.run("Daybook Send Waiting"))
        assert (len(session.windows), session.dialogs, len(site.waiting)) == (1, [], 4), "what is left behind"
        site.queue.fails_validation = False
        site.schedule()
        assert_recorded_in_order(site, runs)

    def test_an_event_that_can_be_neither_sent_nor_saved_is_counted_with_both_causes(self, site):
        for cause in ("window", "layout", "create", "modify", "validation"):
            session = site.session()
            session.window_error = UNAVAILABLE_COMMAND if cause == "window" else 0
            session.denied = {cause, "view"} if cause == "create" else {cause}
            site.layouts = {} if cause == "layout" else {site.queue.name: site.queue}
            site.queue.fails_validation = cause == "validation"
            before = session.window.state()
            with site.failing(TimeoutError()):
                site.audit(session)
            error = {"window": 3, "layout": 105, "create": 200, "modify": 201, "validation": 509}[cause]
            reason = str(session.globals["$$DaybookLostReason"])
            assert reason.endswith(f"error {error}; unavailable: no response: error 1631"), (
                f"{cause}: {reason}"
            )
            assert ([each.state() for each in session.windows], session.dialogs) == ([before], []), (
                f"{cause}: state"
            )
            assert (site.waiting, len(site.orders.records)) == ([], 3), f"{cause}: records"
            # The session still takes the gateway for unavailable, but cannot save.
            assert site.history(site.audit(session))[1]["notes"][0]["lost_events"] == 2, f"{cause}: the count"

    def test_a_script_that_is_missing_never_makes_an_event_count_as_recorded(self, site):
        for name in ("Record", "Save", "Show Waiting", "Send", "Request", "Settings"):
            script, session = site.scripts.pop(f"Daybook {name}"), site.session()
            with site.failing(TimeoutError()):
                site.audit(session)
            assert len(site.waiting) + int(str(session.globals.get("$$DaybookLost", 0))) == 2, (
                f"without {name}"
            )
            site.scripts[f"Daybook {name}"] = script
            site.queue.records.clear()
