"""Checks of the guide's scripts when the gateway or the table of waiting events fails."""

import json

from support.filemaker_network import ConnectTimeoutError, Request, Response, forward
from support.filemaker_records import UNAVAILABLE_COMMAND
from support.filemaker_site import MINUTE, WORK_MILLISECONDS, Site
from support.wire import equal, holds

NOT_TRIED = "not tried during an outage"
MISSPELT = 'JSONSetElement ( $event ; "updated_on" ; "Orders" ; JSONString )'


def backlog(site: Site, runs: int) -> list[str]:
    """Runs whose starts and stops all wait."""
    with site.failing(TimeoutError()):
        return [site.audit() for _ in range(runs)]


def assert_recorded_in_order(site: Site, runs: list[str]) -> None:
    histories = [site.history(run) for run in runs]
    equal([len(history) for history in histories], [2] * len(runs), "revisions")
    sequences = [row["sequence"] for history in histories for row in history]
    equal(sequences, sorted(sequences), "the order")
    equal({history[1]["duration_seconds"] for history in histories}, {WORK_MILLISECONDS / 1000}, "durations")
    equal(site.waiting, [], "what waits")


def check_silent(site: Site) -> None:
    """a silent gateway delays one script by 2 s, also among new sessions, and changes no duration"""
    results = []
    with site.dead_port(listens=True):
        for _ in range(12):
            results.append(site.delay())
            holds("waiting. unavailable: no response: error 1631" in site.schedule(), "the schedule's result")
            site.clock.now += MINUTE
    equal([delay for delay, _ in results], [2000] + [0] * 11, "delays")
    equal(site.reasons(), ["unavailable"] + [NOT_TRIED] * 23, "reasons")
    holds("dbk_" not in str(site.waiting), "no token is kept")
    equal(site.schedule(), "", "the schedule's result")
    assert_recorded_in_order(site, [run for _, run in results])
    equal(len(site.history(site.audit())), 2, "revisions of the next run, at once")


def check_unavailable(site: Site) -> None:
    """a closed port, dropped packets, 503, 429 and a proxy's pages are tried by one script only"""
    with site.dead_port(listens=False):
        runs = [site.audit(), site.audit()]
    equal((site.network.requests, site.schedule()), (2, ""), "requests, and what is left")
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
        holds(delay <= 2000, f"{failure}: a delay of {delay} ms")
        requests = 2 if isinstance(failure, Response) else 3
        equal(site.network.requests - before, requests, f"{failure}: requests of the script and the schedule")
        equal(site.reasons(), ["unavailable", NOT_TRIED], f"{failure}: reasons")
        site.schedule()
        runs.append(run)
    assert_recorded_in_order(site, runs)


def check_slow(site: Site) -> None:
    """a slow gateway changes no duration, and what it recorded unanswered is recorded once"""
    runs = []
    for latency in (900, 5000):
        site.network.latency_milliseconds = latency
        runs.append(site.audit())
    equal((len(site.history(runs[1])), len(site.waiting)), (1, 2), "recorded and waiting")
    site.schedule()
    assert_recorded_in_order(site, runs)


def check_without_schedule(site: Site) -> None:
    """without the schedule, later stops send the backlog in order, for a second each"""
    runs = backlog(site, 15)
    site.clock.now += 5 * MINUTE
    site.network.latency_milliseconds = 100
    delays = [site.delay()[0] for _ in range(4)]
    equal(delays, [1200, 1200, 1200, 200], "delays: two posts, and ten of the backlog")
    assert_recorded_in_order(site, runs)


def check_without_server(site: Site) -> None:
    """opening and closing scripts send what waits, and wait for a silent gateway once in 5 minutes"""
    runs, delays = backlog(site, 1), []
    with site.failing(TimeoutError()):
        for minutes in (0, 5, 1):
            site.clock.now += minutes * MINUTE
            begun = site.clock.now
            site.session().run("Daybook Send Waiting", "quick")
            delays.append(site.clock.now - begun)
    equal(delays, [0, 2000, 0], "delays")
    site.clock.now += 5 * MINUTE
    site.session().run("Daybook Send Waiting", "quick")
    assert_recorded_in_order(site, runs)


def check_schedule_limits(site: Site) -> None:
    """a run of the schedule ends after 30 s, and refused events cannot use up its time"""
    for _ in range(20):
        site.stop_with(MISSPELT)
    runs = backlog(site, 10)
    site.network.latency_milliseconds, begun = 1000, site.clock.now
    holds(site.schedule().startswith("25 waiting. refused: 400"), "the result")
    equal(site.clock.now - begun, 30_000, "its time")
    site.schedule()
    equal(site.reasons(), ["refused"] * 20, "what is left")
    site.queue.records.clear()
    assert_recorded_in_order(site, runs)


def check_late_start(site: Site) -> None:
    """a start that waited does not replace its stop, and a wrong clock makes no lasting outage"""
    with site.failing(TimeoutError()):
        event = str(site.session().run("Daybook Event", "Long"))
    site.waiting[0]["FailedAt"] = site.clock.now + 60 * MINUTE
    holds("stop_time" in str(site.session().run("Daybook Event", event)), "a plain stop returns the event")
    (row,) = site.history(json.loads(event)["unique_id"])
    holds("stop_time" in row, f"the stop stays: {row}")
    equal(site.waiting, [], "what waits")
    site.stop_with('JSONSetElement ( $event ; "expected_revision" ; 7 ; JSONNumber )')
    equal(site.reasons(), ["refused"], "any other conflict")


def check_unauthorized(site: Site) -> None:
    """events with a wrong token wait, and keep no other session from posting"""
    wrong = site.session(token="dbk_app_old")
    runs = [site.audit(wrong)]
    holds("invalid-token" in str(site.waiting[0]["Reason"]), f"the reason: {site.waiting[0]}")
    with site.failing(Response(401, "")):
        runs.append(site.audit(wrong))
    before = site.network.requests
    holds(str(wrong.run("Daybook Send Waiting")).startswith("4 waiting. unauthorized"), "the result")
    equal((site.reasons(), site.network.requests - before), (["unauthorized"] * 4, 1), "reasons and requests")
    site.audit()
    assert_recorded_in_order(site, runs)


def check_refused(site: Site) -> None:
    """a refused event blocks no other, is counted in later stops, and can be corrected"""
    with site.failing(TimeoutError()):
        refused, good = site.stop_with(MISSPELT), site.audit()
    holds('"attr":"updated_on"' in site.schedule(), "what is wrong with it")
    equal((site.reasons(), len(site.history(good))), (["refused"], 2), "what waits, and is recorded")
    session = site.session()
    equal(site.history(site.audit(session))[1]["notes"][0]["refused_events"], 1, "the count")
    equal(session.windows_opened, 0, "windows opened for it")
    event = str(site.waiting[0]["Event"])
    site.waiting[0]["Event"] = event[:-9]
    holds(site.schedule().startswith("1 waiting. refused: 400"), "an event that is no longer JSON")
    site.waiting[0]["Event"] = event.replace("updated_on", "updated_in")
    equal((site.schedule(), site.history(refused)[1]["updated_in"]), ("", "Orders"), "the corrected event")
    for failure in (
        Response(413, "<html>Too large</html>", "HTTP/1.1 200 Connection established\r\n\r\n"),
        Response(400, '{"type":"about:blank","status":400}', "HTTP/1.1 100 Continue\r\n\r\n"),
    ):
        with site.failing(failure):
            run = site.audit()
        equal(site.reasons(), ["refused"] * 2, f"{failure}")
        site.schedule()
        assert_recorded_in_order(site, [run])


def check_two_senders(site: Site) -> None:
    """a locked record is passed over, and two senders at once lose nothing"""
    runs = backlog(site, 3)
    editor = site.session("editor")
    equal(editor.run("Daybook Show Waiting"), "open", "the window")
    equal(editor.window.go_to(1) or editor.window.open_record(), 0, "the editor's error")
    equal(site.schedule(), "1 waiting. cannot open a record: error 301", "the result")
    editor.window.commit()
    editor.window.found.clear()
    equal(editor.run("Daybook Send Waiting"), "", "the result, from a window that has found nothing")
    runs += backlog(site, 3)
    posts = []

    def interleave(request: Request) -> Response:
        """While the first post is under way, a second sender sends one event and then times out."""
        posts.append(request)
        if len(posts) == 1:
            site.schedule()
        elif len(posts) == 3:
            raise TimeoutError
        return forward(request)

    site.network.route = interleave
    site.schedule()
    equal(site.schedule(), "", "what is left")
    equal(len({request.body for request in posts}), 6, "different events that were sent")
    equal([site.history(run)[-1]["outcome"] for run in runs], ["ok"] * 6, "outcomes")


def check_undeletable(site: Site) -> None:
    """nothing is deleted unsent, and what cannot be deleted is recorded once"""
    runs = backlog(site, 2)
    send = site.scripts.pop("Daybook Send")
    equal(
        site.session().run("Daybook Send Waiting"), "4 waiting. cannot run Daybook Send: error 104", "result"
    )
    site.scripts["Daybook Send"] = send
    session = site.session()
    session.window_error = UNAVAILABLE_COMMAND
    equal(session.run("Daybook Send Waiting"), "cannot open the table: no window: error 3", "the result")
    equal(len(site.orders.records), 3, "the user's records")
    session.window_error, session.denied, site.queue.fails_validation = 0, {"delete"}, True
    holds("recorded, but not deleted: error 200" in str(session.run("Daybook Send Waiting")), "the result")
    equal((len(session.windows), session.dialogs, len(site.waiting)), (1, [], 4), "what is left behind")
    site.queue.fails_validation = False
    site.schedule()
    assert_recorded_in_order(site, runs)


def check_lost(site: Site) -> None:
    """an event that can be neither sent nor saved is counted, with both causes"""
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
        holds(reason.endswith(f"error {error}; unavailable: no response: error 1631"), f"{cause}: {reason}")
        equal(
            ([each.state() for each in session.windows], session.dialogs), ([before], []), f"{cause}: state"
        )
        equal((site.waiting, len(site.orders.records)), ([], 3), f"{cause}: records")
        # The session still takes the gateway for unavailable, but cannot save.
        equal(site.history(site.audit(session))[1]["notes"][0]["lost_events"], 2, f"{cause}: the count")


def check_missing_script(site: Site) -> None:
    """a script that is missing never makes an event count as recorded"""
    for name in ("Record", "Save", "Show Waiting", "Send", "Request", "Settings"):
        script, session = site.scripts.pop(f"Daybook {name}"), site.session()
        with site.failing(TimeoutError()):
            site.audit(session)
        equal(len(site.waiting) + int(str(session.globals.get("$$DaybookLost", 0))), 2, f"without {name}")
        site.scripts[f"Daybook {name}"] = script
        site.queue.records.clear()


CHECKS = (
    *(check_silent, check_unavailable, check_slow, check_without_schedule, check_schedule_limits),
    *(check_late_start, check_unauthorized, check_refused, check_two_senders, check_undeletable),
    *(check_lost, check_missing_script, check_without_server),
)
