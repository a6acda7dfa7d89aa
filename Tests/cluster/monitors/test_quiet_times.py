"""Quiet times of monitors: what they hold, their commands, erasure, changes of the clocks, and a failover."""

import itertools
import time
from datetime import UTC, datetime, timedelta

import pytest
from support.chat_services import ChatServices, Hook
from support.cluster import GATEWAY
from support.harness import is_ready, until
from support.ports import allocate
from support.smtp_alerts import make_certificate
from support.smtp_mock import server_context
from support.stored_files import holding
from support.wire import ask, event

TIMEOUT = 120
SECOND = "b"
NUMBERS = itertools.count()
LATER = "2099-01-01T00:00:00Z"


def stamp(seconds):
    return datetime.fromtimestamp(seconds, UTC).isoformat()


class Watch:
    """A monitor of the runs in the file of its name, which tells the target of that name if there is one."""

    def __init__(self, server, name, **members):
        self.server, self.name, self.path, self.to = server, name, f"/v1/monitors/{name}", GATEWAY
        definition = {"name": name, "query": f"file_name:{name}", "per": "host", "targets": [f"json:{name}"]}
        if name not in server.call("GET", "/v1/targets")["targets"]:
            # There is no mail server, so these messages only wait.
            definition |= {"targets": [f"{name}@example.com"], "from": "daybook@example.com"}
        server.call("POST", "/v1/monitors", definition | members)

    def call(self, method, target, body=None):
        return self.server.call(method, target, body, to=self.to)

    def run(self, verb, *words, **options):
        return self.server.run("monitor", verb, self.name, *map(str, words), to=self.to, **options)

    def post(self, script, host, outcome="failed"):
        """Without an outcome the run stays open."""
        now = stamp(self.server.clock.now() if self.server.clock else time.time())
        row = event(f"run-{next(NUMBERS)}", application="planox2", file_name=self.name, script_name=script)
        row |= {"host_name": host, "start_time": now, "stop_time": now, "notes": [{"outcome": outcome}]}
        if not outcome:
            del row["stop_time"], row["notes"]
        assert self.server.ask("POST", "/v1/events", [row], to=self.to).lines[0]["code"] < 300

    def quiet_times(self):
        return self.call("GET", self.path).get("quiet_times", [])

    def expect(self, *wanted):
        """Waits for exactly these incidents, each as "SCRIPT HOST STATE" and "held" or "told"."""

        def found():
            return sorted(
                f"{row['run']['script_name']} {row['run']['host_name']} {row['state']} "
                + ("told" if "notified_at" in row else "held")
                for row in self.call("GET", f"/v1/incidents?monitor={self.name}&state=all&limit=1000")[
                    "incidents"
                ]
            )

        until(lambda: found() == sorted(wanted), TIMEOUT, f"the incidents are {wanted}", 0.1)


@pytest.fixture(scope="class")
def chat(scratch):
    certificate = make_certificate(scratch / "tls")
    (scratch / "secrets").mkdir()
    services = ChatServices(allocate(1), server_context(certificate), "")
    services.flags = (
        *("--sink-secrets", str(scratch / "secrets"), "--sink-ca", certificate.authority),
        *("--sink-allow", "127.0.0.1"),
    )
    services.hooks["/hook"] = Hook("json")
    (scratch / "secrets" / "sent").write_text(f"https://127.0.0.1:{services.port}/hook")
    yield services
    services.stop()


def watch_with_hook(server, chat, name, **members):
    chat.hooks[f"/{name}"] = Hook("json")
    server.run("target", "create", name, "--kind", "json", input=f"https://127.0.0.1:{chat.port}/{name}")
    return Watch(server, name, **members)


def expect_news(chat, *wanted, hook="hook", seconds=TIMEOUT):
    def news():
        items = [item for body in chat.hooks[f"/{hook}"].taken for item in body["incidents"]]
        return [f"{item['news']} {item['run']['host_name']}" for item in items]

    until(lambda: len(news()) >= len(wanted), seconds, f"the messages are {wanted}", 0.1)
    assert news() == list(wanted)


class TestOneServer:
    @pytest.fixture(scope="class")
    def server(self, chat, start_cluster):
        server = start_cluster(serve=True, flags=chat.flags)
        yield server
        server.assert_healthy()

    def test_only_its_host_is_quiet_and_what_outlasts_it_is_sent(self, server, chat):
        watch = Watch(server, "sent")
        watch.run("mute", "--host", "web1", "--for", "1d")
        watch.run("mute", "--host", "web3", "--for", "1d")
        watch.post("backup", "web1")
        watch.post("backup", "web2")
        watch.post("backup", "web3")
        watch.post("backup", "web3", "ok")
        watch.expect("backup web1 open held", "backup web2 open told", "backup web3 closed held")
        expect_news(chat, "opened web2")
        assert "not muted" in watch.run("unmute").output
        expect_news(chat, "opened web2", "opened web1")
        watch.run("mute", "--host", "web1", "--for", "1d")
        watch.post("backup", "web1", "ok")
        expect_news(chat, "opened web2", "opened web1", "closed web1")

    def test_the_end_of_a_reported_problem_is_sent_under_a_mute(self, server, chat):
        watch = watch_with_hook(server, chat, "ended")
        watch.post("backup", "e1")
        expect_news(chat, "opened e1", hook="ended")
        watch.run("mute", "--for", "1d")
        for job in (("backup", "e2"), ("backup", "e2", "ok"), ("backup", "e1", "ok")):
            watch.post(*job)
        expect_news(chat, "opened e1", "closed e1", hook="ended")

    @pytest.mark.parametrize("scope", [(), ("--host", "p1")], ids=["all", "host"])
    def test_muted_news_of_a_host_does_not_wait_for_its_minute(self, server, chat, scope):
        name = f"prompt{len(scope)}"
        watch, began = watch_with_hook(server, chat, name), time.monotonic()
        watch.run("mute", *scope, "--for", "1d")
        watch.post("backup", "p1")
        watch.expect("backup p1 open held")
        watch.post("sync", "p1")
        watch.expect("backup p1 open held", "sync p1 open held")
        watch.post("sync", "p1", "ok")
        watch.expect("backup p1 open held", "sync p1 closed held")
        watch.run("unmute")
        expect_news(chat, "opened p1", hook=name)
        assert time.monotonic() - began < 50

    def test_the_end_of_a_quiet_time_does_not_wait_for_the_news_of_another_host(self, server, chat):
        watch = watch_with_hook(server, chat, "behind")
        watch.run("mute", "--host", "b1", "--for", "8s")
        watch.post("backup", "b1")
        watch.post("backup", "b2")
        expect_news(chat, "opened b2", hook="behind")
        watch.post("sync", "b2")
        expect_news(chat, "opened b2", "opened b2", "opened b1", hook="behind", seconds=45)

    @pytest.mark.parametrize("scope", [(), ("--host", "q1")], ids=["all", "host"])
    def test_a_queued_message_waits_for_the_end(self, server, chat, scope):
        name = f"queued{len(scope)}"
        watch = watch_with_hook(server, chat, name)
        hook = chat.hooks[f"/{name}"]
        hook.script = [(503, "", 5)]
        watch.post("backup", "q1")
        until(lambda: hook.requests, TIMEOUT, "the first attempt fails", 0.05)
        watch.run("mute", *scope, "--for", "1d")
        time.sleep(15)
        assert len(hook.requests) == 1
        mail = server.call("GET", "/v1/cluster")["mail"]
        assert mail["oldest_unmuted_at"] != mail["oldest_owed_at"]
        watch.run("unmute")
        expect_news(chat, "opened q1", hook=name)

    def test_a_quiet_time_of_another_host_does_not_hide_a_stuck_message(self, server, chat):
        watch = watch_with_hook(server, chat, "stuck")
        hook = chat.hooks["/stuck"]
        hook.script = [(503, "", 10)]
        watch.run("mute", "--host", "s1", "--for", "1d")
        watch.post("backup", "s2")
        until(lambda: hook.requests, TIMEOUT, "the first attempt fails", 0.05)
        mail = server.call("GET", "/v1/cluster")["mail"]
        assert mail.get("oldest_unmuted_at", mail["oldest_owed_at"])
        expect_news(chat, "opened s2", hook="stuck")

    def test_a_queued_message_does_not_keep_back_the_end_of_its_incident(self, server, chat):
        watch = watch_with_hook(server, chat, "overtaken")
        hook = chat.hooks["/overtaken"]
        hook.script = [(503, "", 5)]
        watch.post("backup", "e1")
        until(lambda: hook.requests, TIMEOUT, "the first attempt fails", 0.05)
        watch.run("mute", "--for", "1d")
        time.sleep(8)
        watch.post("backup", "e1", "ok")
        expect_news(chat, "opened e1", "closed e1", hook="overtaken")

    def test_a_script_is_quiet_on_all_hosts_or_on_one(self, server):
        watch = Watch(server, "names")
        watch.run("mute", "--script", "all", "--for", "1d")
        watch.run("mute", "--script", "one", "--host", "n2", "--for", "1d")
        jobs = [("all", "n1"), ("one", "n2"), ("one", "n3"), ("other", "n2")]
        for job in jobs:
            watch.post(*job)
        watch.expect("all n1 open held", "one n2 open held", "one n3 open told", "other n2 open told")

    @pytest.mark.parametrize("per", ["script", "all"])
    def test_a_host_does_not_hide_another_that_shares_its_incident(self, server, chat, per):
        watch = watch_with_hook(server, chat, f"shared-{per}", per=per)
        watch.run("mute", "--host", f"{per}1", "--for", "1d")
        watch.post("sync", f"{per}1")
        watch.expect(f"sync {per}1 open held")
        watch.post("sync", f"{per}2")
        watch.expect(f"sync {per}1 open told")
        expect_news(chat, f"opened {per}2", hook=watch.name)

    def test_nor_another_that_hangs(self, server, chat):
        watch = watch_with_hook(server, chat, "hang", per="script", max_duration_seconds=1)
        watch.run("mute", "--host", "h1", "--for", "1d")
        watch.post("export", "h1", None)
        watch.expect("export h1 open held")
        watch.post("export", "h2", None)
        watch.expect("export h1 open told")
        expect_news(chat, "opened h2", hook="hang")

    def test_a_missed_run_is_excused_until_its_quiet_time_is_removed(self, server):
        watch = Watch(server, "miss", per="all", interval_seconds=3, grace_seconds=1)
        watch.run("mute", "--host", "m1", "--for", "1d")
        watch.post("poll", "m1", "ok")
        unmuted = Watch(server, "unmuted", query="file_name:miss", interval_seconds=3, grace_seconds=2)
        unmuted.expect("poll m1 open told")
        watch.expect()
        watch.run("unmute", "--id", watch.quiet_times()[0]["id"])
        watch.expect("poll m1 open told")

    def test_they_stand_beside_each_other_and_beside_a_plain_mute(self, server):
        watch = Watch(server, "list")
        weekly = ("--cron", "0 2 * * 0", "--for", "2h", "--time-zone", "Europe/Vienna")
        watch.run("mute", *weekly)
        watch.run("mute", *weekly)
        watch.run("mute", "--from", LATER, "--for", "1h")
        watch.run("mute", "--host", "l1", "--until", (datetime.now(UTC) + timedelta(400)).isoformat())
        assert "muted until" in watch.run("mute", "--for", "1h").output
        first, planned, _ = watch.quiet_times()
        assert (planned["active"], planned["ends_at"]) == (False, "2099-01-01T01:00:00.000000Z")
        for listing in (watch.run("show"), server.run("monitor", "list")):
            assert "everything, for 2 h at 0 2 * * 0 (Europe/Vienna), muted " in listing.output
            assert "host l1, muted now until 20" in listing.output
        assert "muted until" not in watch.run("unmute").output
        server.restart()
        assert [row["id"] for row in watch.quiet_times()] == [first["id"], planned["id"]]
        response = server.ask("POST", "/v1/monitors/names/remove-quiet-time", {"id": first["id"]})
        assert response.status == 404 and b"no-such-quiet-time" in response.body
        watch.run("unmute", "--id", first["id"])
        assert watch.quiet_times() == [planned]
        watch.run("delete")
        assert Watch(server, "list").quiet_times() == []

    def test_names_that_no_run_has_get_a_warning(self, server):
        watch = Watch(server, "hint")
        watch.post("known", "k1", "ok")
        assert "warning" not in watch.run("mute", "--host", "k1", "--script", "known", "--for", "1h").output
        assert 'No run on the host "K1"' in watch.run("mute", "--host", "K1", "--for", "1h").output
        assert 'of the script "knwon"' in watch.run("mute", "--script", "knwon", "--for", "1h").output

    def test_a_quiet_time_of_years_is_saved_with_a_warning(self, server):
        Watch(server, "years")
        saved = server.call("POST", "/v1/monitors/years/mute", {"host_name": "a", "until": LATER})
        assert len(saved["quiet_times"]) == 1 and "over 400 days" in saved["warning"]

    def test_bad_input_is_refused_with_its_cause(self, server):
        watch = Watch(server, "bad")
        daily = {"cron": "0 2 * * *", "duration_seconds": 60}
        for body, cause in [
            ({"host_name": "a"}, "it is required"),
            ({"host_name": "", "until": LATER}, "at least one character"),
            ({"host_name": "a" * 256, "until": LATER}, "255 bytes"),
            ({"host": "a", "until": LATER}, "no such parameter"),
            ({"from": LATER, "until": "2098-01-01T00:00:00Z"}, "after from"),
            ({"from": "2020-01-01T00:00:00Z", "duration_seconds": 60}, "in the future"),
            ({"from": "9999-12-31T23:59:00Z", "duration_seconds": 3_600}, "year 9999"),
            ({"until": LATER, "duration_seconds": 60}, "not together"),
            ({"until": LATER, "time_zone": "UTC"}, "only together with cron"),
            ({"cron": "0 2 * * *"}, "the length"),
            (daily | {"cron": "0 2 * *"}, "5 fields"),
            (daily | {"duration_seconds": 0}, "from 1 to"),
            (daily | {"cron": "* 2 * * *", "duration_seconds": 3_600}, "at most 1 min"),
            (daily | {"time_zone": "Europe/Viena"}, "perhaps Europe/Vienna"),
            (daily | {"from": LATER, "until": "2099-01-01T01:00:00Z"}, "never due"),
            (daily | {"from": "9999-12-31T23:59:00Z"}, "never due"),
        ]:
            response = server.ask("POST", f"{watch.path}/mute", body)
            assert response.status in (400, 422) and cause in response.body.decode(), (body, response.body)
        assert watch.quiet_times() == [] and "muted_until" not in watch.call("GET", watch.path)

    def test_a_reload_after_an_erasure_keeps_the_incidents_of_new_scripts(self, server):
        watch = Watch(server, "reload")
        watch.run("mute", "--host", "r1", "--for", "1d")
        server.append([event(f"gone-{number}", application="planox2") for number in range(0, 400, 40)])
        for number in range(400):
            if number % 40 == 0:
                server.call("POST", "/v1/erasures", {"unique_id": f"gone-{number}", "reason": "request"})
            watch.post(f"new{number}", "r1")
            time.sleep(0.01)
        watch.expect(*(f"new{number} r1 open held" for number in range(400)))

    def test_an_erasure_names_a_quiet_time_and_erases_its_record_once_it_is_gone(self, server):
        watch = Watch(server, "erased")
        erase = ("erase", "--search", "*mustermann*", "--at-most", "1", "--reason", "request", "--wait")
        watch.run("mute", "--host", "pc-mustermann", "--for", "1d")
        watch.run("mute", "--script", "Mustermann's pay", "--for", "2s")
        until(lambda: len(watch.quiet_times()) == 1, TIMEOUT, "the short one is over", 0.1)
        command = f"daybook monitor unmute erased --id {watch.quiet_times()[0]['id']}"
        assert command in server.run(*erase).output
        assert holding(server.data(), b"pc-mustermann")
        server.run(*command.split()[1:])
        assert "stays" not in server.run(*erase).output
        assert holding(server.data(), b"mustermann", b"Mustermann") == []
        server.restart()
        assert watch.quiet_times() == []


def test_a_repetition_follows_the_clocks_of_its_zone(start_cluster):
    """Vienna's clocks skip 02:30 on the last Sunday of March, and show it twice on that of October."""
    server = start_cluster(serve=True, fake_clock=True)
    watch = Watch(server, "clocks")
    watch.run("mute", "--cron", "30 2 * * *", "--for", "45m", "--time-zone", "Europe/Vienna")
    year = datetime.now(UTC).year + 1
    sundays = [
        datetime(year, month, 31, tzinfo=UTC)
        - timedelta(datetime(year, month, 31, tzinfo=UTC).isoweekday() % 7)
        for month in (3, 10)
    ]
    # Days after the change, and minutes after midnight in UTC at which the quiet time begins.
    nights = [(0, -1, 90), (0, 0, 60), (0, 1, 30), (1, 0, 30), (1, 1, 90)]
    told = []
    for number, (change, days, minutes) in enumerate(nights):
        start = sundays[change] + timedelta(days, minutes=minutes)
        for offset, state in ((-5, "told"), (5, "held"), (50, None), (65, "told")):
            server.clock.move((start + timedelta(minutes=offset)).timestamp() - server.clock.now())
            (quiet,) = watch.quiet_times()
            assert quiet["active"] == (state == "held"), (start, offset, quiet)
            if offset < 0:
                assert datetime.fromisoformat(quiet["begins_at"]) == start
            if not state:
                watch.expect(*told)
                continue
            job = f"job{number}{offset} host{number}{offset}"
            watch.post(*job.split())
            watch.expect(*told, f"{job} open {state}")
            told.append(f"{job} open told")


def test_another_gateway_and_leader_go_on_holding_and_report_at_the_end(chat, start_cluster):
    cluster = start_cluster(gateway_flags=chat.flags)
    cluster.restart(SECOND)
    watch = Watch(cluster, "sent")
    watch.run("mute", "--host", "web1", "--for", "1d")
    watch.run("mute", "--host", "web4", "--cron", "* * * * *", "--for", "1m")
    watch.post("backup", "web1")
    watch.expect("backup web1 open held")

    def evaluates(gateway):
        port = cluster.gateway_port(gateway)
        return is_ready(port) and b"\ndaybook_gateway_monitors_current 1" in ask(port, "GET", "/metrics").body

    holder = until(lambda: next(filter(evaluates, (GATEWAY, SECOND)), None), TIMEOUT, "one evaluates", 0.1)
    leader = cluster.leader()
    watch.to = SECOND if holder == GATEWAY else GATEWAY
    cluster.kill(holder)
    cluster.kill(leader)
    until(lambda: evaluates(watch.to), TIMEOUT, "the other evaluates", 0.1)
    for host in ("web4", "web2"):
        watch.post("backup", host)
    watch.expect("backup web1 open held", "backup web4 open held", "backup web2 open told")
    watch.run("mute", "--script", "backup", "--for", "4s")
    end = watch.quiet_times()[-1]["ends_at"]
    watch.run("unmute", "--id", watch.quiet_times()[0]["id"])
    expect_news(chat, "opened web2", "opened web1")
    rows = watch.call("GET", "/v1/incidents?monitor=sent")["incidents"]
    assert [row["notified_at"] >= end for row in rows if row["run"]["host_name"] == "web1"] == [True]
