"""Generated accidents to the wall clock: afterwards jobs are watched, mutes hold and sessions end."""

import json
import math
import random
import uuid
from datetime import UTC, datetime
from email.utils import parsedate_to_datetime

import pytest
from support.amounts import Run, sample_begin
from support.cluster import GATEWAY
from support.fake_clock import DAY, HOUR
from support.harness import until
from support.outbound import Endpoint
from support.releases import BY_VERSION, program
from support.wire import event, sensitive

MINUTE = 60
YEAR = 365 * DAY
TIMEOUT = 60
FLAGS = ("--sink-allow", "127.0.0.1")
EMAIL, PASSWORD = "bob@example.com", "a long password"
# Each step of the clock is an outage, after which a monitor waits for its grace. A grace needs a schedule.
SCHEDULES = {
    "every": ("--every", "1m"),
    "cron": ("--cron", "* * * * *"),
    "hang": ("--max-duration", "1m", "--every", "1d"),
}
STORIES = 2 if Run.is_sample else 12
# The first story always leaves the log far ahead.
SEEDS = [0, *range(sample_begin(STORIES), sample_begin(STORIES) + STORIES - 1)]


class Site:
    """A cluster with one user, and a target that hears of its monitors and of a rule."""

    def __init__(self, cluster, receiver):
        self.cluster, self.receiver = cluster, receiver
        self.jobs = []
        if not cluster.is_serve:
            cluster.offline("target", "create-key", "--genesis", cluster.genesis)
            cluster.restart(GATEWAY)
        cluster.run("target", "create", "ops", "--kind", "json", input=receiver.url())
        cluster.run("settings", "notify=none")
        rule = 'alert = file_name is "ruled" and no stop_time after 10 min -> json:ops'
        cluster.call("POST", "/api/v1/alerts/update", {"rules": rule})
        password = cluster.directory / "password"
        password.write_text(PASSWORD)
        access = ("--access", "auditor", "--application", "planox2")
        cluster.run("user", "create", EMAIL, *access, "--password-file", password)
        self.watch("control")

    def step(self, seconds):
        """A gateway goes by the nodes' time, which it learns a moment later."""
        self.cluster.advance(seconds / DAY)

        def has_followed():
            date = parsedate_to_datetime(self.cluster.ask("GET", "/health").header("Date"))
            return abs(date.timestamp() - self.cluster.clock.now()) < 10

        until(has_followed, TIMEOUT, "the gateway's time follows")

    def watch(self, name, *flags):
        scope = ("--query", f"script:{name}", "--per", "host", "--notify", "json:ops")
        self.cluster.run("monitor", "create", name, *scope, *flags)

    def watch_jobs(self, when):
        for kind, flags in SCHEDULES.items():
            self.jobs.append(f"{kind}-{when}")
            self.watch(self.jobs[-1], *flags, "--grace", "2s")

    def row(self, script, outcome="ok", ago=0, file="jobs"):
        """Without an outcome the run stays open. Each script has a host, so that its news never waits."""
        now = datetime.fromtimestamp(self.cluster.clock.now() - ago, UTC).isoformat()
        names = {"script_name": script, "host_name": f"host-{script}", "file_name": file}
        row = event(uuid.uuid4().hex, application="planox2", start_time=now, **names)
        return row | {"stop_time": now, "notes": [{"outcome": outcome}]} if outcome else row

    def post(self, *rows):
        self.cluster.append(rows)

    def messages(self):
        return [json.loads(request.body) for request in list(self.receiver.requests) if request.body]

    def news(self, monitor):
        items = [item for message in self.messages() for item in message.get("incidents", [])]
        return [item["news"] for item in items if item["monitor"] == monitor]

    def is_alerted(self, row):
        return any(message.get("unique_id") == row["unique_id"] for message in self.messages())

    def open_incidents(self):
        rows = self.cluster.call("GET", "/v1/incidents?state=open&limit=1000")["incidents"]
        return {row["monitor"]: row for row in rows}

    def until_evaluated(self, *rows):
        """Posts the rows with a failure, whose message shows that all before it has been evaluated."""
        control = self.row("control", "failed")
        control["host_name"] = control["unique_id"]
        self.post(*rows, control)
        until(lambda: control["unique_id"] in json.dumps(self.messages()), TIMEOUT, "the control's alarm")

    def log_in(self):
        login = {"email": EMAIL, "password": PASSWORD, "application": "planox2"}
        return sensitive(self.cluster.gateway_port(), "sessions/create", login).json["data"]["token"]

    def admits(self, session):
        def status():
            found = self.cluster.ask("GET", "/v1/events?newest=1", token=session).status
            return found if found in (200, 401) else None

        return until(status, TIMEOUT, "a verdict on the session") == 200

    def set_wrong(self, error, at_start):
        if not at_start:
            return self.step(error)
        self.cluster.stop_all()
        self.cluster.clock.move(error)
        self.cluster.start_all()
        return self.step(0)


def check_jobs(site):
    """Runs that stop are reported after their period, whenever their monitor or rule was made."""
    runs = [site.row(job, None if job.startswith("hang") else "ok") for job in site.jobs]
    unfinished = site.row("unfinished", None, file="ruled")
    site.until_evaluated(*runs, unfinished)
    posted_at = site.cluster.clock.now()
    site.step(3 * MINUTE)

    def unreported():
        incidents = site.open_incidents()
        known = {job for job, row in incidents.items() if "notified_at" in row}
        due = {job: row["due_at"] for job, row in incidents.items() if "due_at" in row}
        known -= {job for job in due if datetime.fromisoformat(due[job]).timestamp() > posted_at + 2 * MINUTE}
        return [job for job in site.jobs if job not in known]

    until(lambda: not unreported(), TIMEOUT, "each job is reported", 0.2)
    assert not site.is_alerted(unfinished)
    site.step(8 * MINUTE)
    until(lambda: site.is_alerted(unfinished), TIMEOUT, "the rule's alert")


def check_mute_and_suspend(site):
    site.watch("muted")
    site.watch("spooled", "--every", "20m", "--grace", "10m")
    site.cluster.run("monitor", "mute", "muted", "--for", "2h")
    site.until_evaluated(site.row("muted", "failed"), site.row("spooled"))
    site.step(HOUR)
    site.until_evaluated()
    site.until_evaluated(*(site.row("spooled", ago=minutes * MINUTE) for minutes in (40, 20, 0)))
    assert site.news("muted") == [] and site.news("spooled") == []
    site.step(HOUR + MINUTE)
    until(lambda: site.news("muted") == ["opened"], TIMEOUT, "the alarm after the mute")


def check_sessions(site, older):
    used, unused = site.log_in(), site.log_in()
    site.step(71 * HOUR)
    assert site.admits(used)
    site.step(2 * HOUR)
    assert not site.admits(unused)
    site.step(69 * HOUR)
    assert site.admits(used)
    site.step(25 * HOUR)
    assert site.admits(used)
    site.step(2 * HOUR)
    assert [site.admits(session) for session in (used, *older)] == [False] * (1 + len(older))


def check_retention(site):
    """As in 0.6.0, an expiry refuses to run while the log is ahead, and `latest` reaches the newest events."""
    row = site.row("revised", None)
    site.post(row)
    site.post(row | {"stop_time": row["start_time"]})
    before = site.cluster.replay()
    is_ahead = datetime.fromisoformat(before[-1]["recorded_at"]).timestamp() > site.cluster.clock.now() + HOUR
    if is_ahead:
        site.cluster.run("compact", "--policy", "expire:1", "--confirm", "--wait", code=1)
        assert site.cluster.replay() == before
    site.cluster.run("compact", "--policy", "latest", "--confirm", "--wait")
    assert site.cluster.replay() == [*before[:-2], before[-1]]


def check_all(site, sessions, failed=frozenset()):
    site.step(5 * MINUTE)
    until(lambda: failed <= site.open_incidents().keys(), TIMEOUT, "the earlier failures are reported")
    site.watch_jobs("after")
    check_jobs(site)
    check_mute_and_suspend(site)
    check_sessions(site, sessions)
    check_retention(site)


@pytest.fixture
def receiver():
    with Endpoint() as endpoint:
        yield endpoint


@pytest.mark.parametrize("hosts", [1, 3])
@pytest.mark.parametrize("seed", SEEDS)
def test_five_minutes_after_the_clock_is_right(start_cluster, receiver, seed, hosts):
    draw = random.Random(f"{seed} {hosts}")
    cluster = start_cluster(
        serve=hosts == 1, fake_clock=True, **{"flags" if hosts == 1 else "gateway_flags": FLAGS}
    )
    site = Site(cluster, receiver)
    site.watch_jobs("before")
    site.watch("broken")
    site.watch("meanwhile")
    site.until_evaluated(site.row("broken", "failed"))
    sessions = [site.log_in()]
    for number in range(draw.randint(1, 3)):
        size = round(math.exp(draw.uniform(math.log(2 * MINUTE), math.log(YEAR))))
        error = YEAR if seed == number == 0 else draw.choice([size, size, -size])
        at_start = draw.random() < 0.5
        print(f"the clock is {error:+} s off", "at a start" if at_start else "while running")
        site.set_wrong(error, at_start)
        # The job's own clock is right.
        site.post(site.row("other"), site.row("meanwhile", "failed", ago=error))
        if draw.random() < 0.5:
            site.step(10 * MINUTE)
            site.post(site.row("other"))
        if draw.random() < 0.7 or seed == 0:
            site.watch_jobs(f"wrong{number}")
            sessions.append(site.log_in())
        site.set_wrong(-error, at_start=draw.random() < 0.3)
        site.post(site.row("other"))
    check_all(site, sessions, failed={"broken", "meanwhile"})
    cluster.stop_all()


def test_a_short_time_behind_ends_no_session_and_raises_no_alert(start_cluster, receiver):
    flags = (*FLAGS, "--heartbeat", "ops", "--heartbeat-every-s", "1")
    site = Site(start_cluster(serve=True, fake_clock=True, flags=flags), receiver)
    site.watch("muted")
    site.cluster.run("monitor", "mute", "muted", "--host", "host-muted", "--for", "2h")
    session, runs = (
        site.log_in(),
        [site.row("early", None, file="ruled"), site.row("late", None, file="ruled")],
    )
    site.until_evaluated(runs[0])
    site.set_wrong(-YEAR, at_start=True)
    site.post(runs[1])
    until(lambda: "ahead of the clocks" in site.cluster.log(), TIMEOUT, "the heartbeat stops")
    site.step(YEAR)
    site.until_evaluated()
    assert set(site.news("control")) == {"opened"}
    assert site.admits(session) and not any(map(site.is_alerted, runs))
    site.step(11 * MINUTE)
    until(lambda: all(map(site.is_alerted, runs)), TIMEOUT, "both alerts")
    # A host's mute is also kept through a clock that is past its end.
    site.step(YEAR)
    site.until_evaluated()
    site.step(-YEAR)
    site.post(site.row("other"))
    site.step(5 * MINUTE)
    site.until_evaluated(site.row("muted", "failed"))
    assert site.news("muted") == []


def test_a_long_time_behind_changes_no_date_of_an_incident_or_monitor(start_cluster, receiver):
    site = Site(start_cluster(serve=True, fake_clock=True, flags=FLAGS), receiver)
    site.watch("failing")
    site.until_evaluated(site.row("failing", "failed"))

    def dates():
        monitors = site.cluster.call("GET", "/v1/monitors")["monitors"]
        incidents = site.cluster.call("GET", "/v1/incidents?state=all")["incidents"]
        return [
            min(incidents, key=lambda row: row["id"])["opened_at"],
            *(row["created_at"] for row in monitors),
        ]

    before = dates()
    site.set_wrong(-YEAR, at_start=True)
    site.post(site.row("other"))
    site.step(4 * MINUTE)
    until(lambda: dates() != before, TIMEOUT, "the dates follow the clock")
    site.step(YEAR)
    until(lambda: dates() == before, TIMEOUT, "the dates return")


def test_a_long_time_behind_keeps_incidents_and_sessions_and_stops_the_heartbeat(start_cluster, receiver):
    flags = (*FLAGS, "--heartbeat", "ops", "--heartbeat-every-s", "1")
    site = Site(start_cluster(serve=True, fake_clock=True, flags=flags), receiver)
    site.watch("failing")
    site.watch("meanwhile")
    site.until_evaluated(site.row("failing", "failed"))
    session, opened_at = site.log_in(), site.open_incidents()["failing"]["opened_at"]
    site.set_wrong(-30 * DAY, at_start=True)
    site.step(4 * MINUTE)
    until(lambda: site.open_incidents()["failing"]["opened_at"] != opened_at, TIMEOUT, "the dates follow")
    site.post(site.row("meanwhile", "failed", ago=-30 * DAY))
    until(lambda: "ahead of the clocks" in site.cluster.log(), TIMEOUT, "the heartbeat stops")
    assert site.admits(session)
    site.step(30 * DAY)
    until(lambda: site.news("meanwhile") == ["opened"], TIMEOUT, "the new failure is told")
    assert site.news("failing") == ["opened"]
    assert site.admits(session)


@pytest.mark.parametrize("behind", [2 * HOUR, 30 * DAY])
def test_what_has_expired_stays_expired(start_cluster, receiver, behind):
    site = Site(start_cluster(serve=True, fake_clock=True, flags=FLAGS), receiver)
    cluster = site.cluster

    def token(life):
        flags = ("--application", "planox2", "--permission", "events/replay", "--expires", life)
        path = cluster.directory / uuid.uuid4().hex
        cluster.run("token", "create", *flags, "--out", path)
        return path.read_text().strip()

    credentials, lasting = [site.log_in(), token("72h")], token("60d")
    site.step(71 * HOUR + 30 * MINUTE)
    site.until_evaluated()
    site.step(HOUR)
    assert not site.admits(credentials[1])
    # No event shows that this time has come.
    for at_start in (True, False):
        site.set_wrong(-behind if at_start else -behind - HOUR, at_start)
        if not at_start:
            until(lambda: not site.admits(credentials[0]), TIMEOUT, "the leader notices the step")
        assert [site.admits(credential) for credential in credentials] == [False, False]
        assert [site.admits(credential) for credential in (lasting, token("1h"), site.log_in())] == [True] * 3
    site.set_wrong(2 * behind + HOUR, at_start=True)
    assert [site.admits(credential) for credential in (*credentials, lasting)] == [False, False, True]


def test_a_token_from_a_standstill_stays_expired_through_a_second_step(start_cluster):
    cluster = start_cluster(serve=True, fake_clock=True)

    def restart_at(step):
        cluster.stop_all()
        cluster.clock.move(step)
        cluster.start_all()

    def token(life):
        flags = ("--application", "planox2", "--permission", "events/replay", "--expires", life)
        path = cluster.directory / uuid.uuid4().hex
        cluster.run("token", "create", *flags, "--out", path)
        return path.read_text().strip()

    def statuses(*tokens):
        return [cluster.ask("GET", "/v1/events?newest=1", token=text).status for text in tokens]

    restart_at(-YEAR)
    short, lasting = token("1h"), token("60d")
    restart_at(2 * HOUR)
    token("1h")
    assert statuses(short, lasting) == [401, 200]
    for _ in range(2):
        restart_at(-DAY)
        assert statuses(short, lasting, token("1h")) == [401, 200, 200]


@pytest.mark.long_only
def test_a_released_store_that_is_a_year_ahead_works_once_it_is_raised(start_cluster, receiver):
    old = program(BY_VERSION["0.6.0"])
    cluster = start_cluster(serve=True, fake_clock=True, flags=FLAGS, binaries={1: old, "cli": old})
    site = Site(cluster, receiver)
    site.watch_jobs("before")
    site.set_wrong(YEAR, at_start=True)
    site.watch_jobs("wrong")
    sessions = [site.log_in()]
    site.step(-YEAR)
    site.watch_jobs("ahead")
    sessions.append(site.log_in())
    with Endpoint() as pulse:
        cluster.run("target", "create", "pulse", "--kind", "json", input=pulse.url())
        cluster.binaries.clear()
        cluster.restart(1, "--heartbeat", "pulse", "--heartbeat-every-s", "1")
        check_all(site, sessions)
        until(lambda: pulse.requests, TIMEOUT, "the heartbeat is sent")
