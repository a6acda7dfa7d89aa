"""Messages about incidents to mocks of an SMTP server, Mandrill, Slack, Teams and a JSON webhook, and the heartbeat."""

import contextlib
import email
import email.policy
import json
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta
from zoneinfo import ZoneInfo

import pytest
from support.chat_services import ChatServices, Hook
from support.harness import until
from support.mandrill import Mandrill
from support.monitored_runs import NOTE, create_monitor, incidents, run
from support.ports import allocate
from support.program import daybook
from support.smtp_alerts import make_certificate, notification, owed
from support.smtp_mock import mock_server, server_context

PULSING = "b"
CONSOLE = "https://daybook.example.com/console/"
# Part of every webhook's path.
SECRET = "T0psecret7Xq"
HOSTILE = "<!channel> @here [a](http://e.example) {{D}}\nWhat: x\u202e =?a?="
SENDER = {"from": "monitor@example.com"}


@dataclass(frozen=True)
class Mail:
    sender: str
    subject: str
    body: str


class Mocks:
    """The receivers, and the flags that lead a gateway to them."""

    def __init__(self, directory, stack):
        certificate = make_certificate(directory / "tls")
        self.secrets = directory / "secrets"
        self.secrets.mkdir()
        self.smtp = stack.enter_context(mock_server(certificate))
        self.chat = ChatServices(allocate(1), server_context(certificate), CONSOLE)
        stack.callback(self.chat.stop)
        self.flags = (
            *("--sink-secrets", str(self.secrets), "--sink-ca", certificate.authority),
            *("--sink-allow", "127.0.0.1", "--console-url", CONSOLE),
        )

    def hook(self, name, kind, *lines):
        target = f"/services/{name}/{SECRET}"
        self.chat.hooks[target] = hook = Hook(kind)
        (self.secrets / name).write_text("\n".join([f"https://127.0.0.1:{self.chat.port}{target}", *lines]))
        return hook

    def taken(self, hook, count):
        until(lambda: len(hook.taken) >= count or self.chat.faults, 90, f"{hook.kind} takes {count}")
        assert self.chat.faults == []
        return hook.taken

    def mails(self, recipient, count=0):
        """Waits for at least `count` of them."""

        def contents():
            return [content for to, content in self.smtp.messages if to == recipient]

        until(lambda: len(contents()) >= count, 90, f"{recipient} gets mail number {count}")
        messages = [email.message_from_bytes(content, policy=email.policy.default) for content in contents()]
        return [
            Mail(str(message["From"]), str(message["Subject"]), message.get_content().replace("\r\n", "\n"))
            for message in messages
        ]


@pytest.fixture(scope="class")
def mocks(scratch):
    with contextlib.ExitStack() as stack:
        yield Mocks(scratch, stack)


@pytest.fixture(scope="class")
def server(mocks, start_cluster):
    """It has an open incident from the start, whose reminder takes a minute."""
    server = start_cluster(serve=True, flags=(*mocks.flags, *mocks.smtp.flags))
    server.call("POST", "/api/v1/alerts/update", {"rules": "from = Daybook <rules@example.com>\n"})
    server.call("POST", "/api/v1/applications/update", {"slug": "planox2", "time_zone": "Asia/Kolkata"})
    create_monitor(server, "remind", "r@example.com", reminder_seconds=60)
    server.append([run("remind", "Backup")])
    mocks.mails("r@example.com", 1)
    yield server
    server.assert_healthy()


@pytest.fixture(scope="class")
def bare(start_cluster):
    """A server that owes mail and cannot send any. It takes a while to say so."""
    server = start_cluster(serve=True)
    create_monitor(server, "lost", "l@example.com", **SENDER)
    server.append([run("lost", "Backup")])
    yield server
    server.assert_healthy()


@pytest.mark.usefixtures("server", "bare")
class TestMessages:
    """One class, so that the other tests run while the reminder is awaited."""

    def test_each_kind_of_target_gets_one_message_at_the_failure_and_one_at_the_recovery(self, server, mocks):
        slack, teams, pager = (
            mocks.hook("ops", "slack"),
            mocks.hook("flow", "teams"),
            mocks.hook("pager", "json"),
        )
        create_monitor(server, "nightly", "a@example.com", "slack:ops", "teams:flow", "json:pager")
        failed = run("nightly", "Nightly import")
        server.append([failed])
        (mail,) = mocks.mails("a@example.com", 1)
        server.append([run("nightly", "Nightly import"), run("nightly", "Nightly import", is_failed=False)])
        subjects = ["Nightly import failed on fm1", "Recovered: Nightly import on fm1"]
        assert [text.split("\n")[0] for text in mocks.taken(slack, 2)] == subjects
        assert [text.split("\n")[0] for text in mocks.taken(teams, 2)] == subjects
        until(lambda: owed(server) == 0, 60, "nothing waits")
        assert [row.subject for row in mocks.mails("a@example.com")] == subjects
        assert mail.sender == "Daybook <rules@example.com>"
        start = datetime.fromisoformat(failed["start_time"]).astimezone(ZoneInfo("Asia/Kolkata"))
        for line in (
            f"Since: {start.isoformat(' ', 'seconds')} (Asia/Kolkata)",
            "Where: host fm1, file nightly, application planox2",
            f"{CONSOLE}#/event/{failed['unique_id']}",
            f"{CONSOLE}#/monitors",
        ):
            assert line in mail.body and line.encode() in slack.requests[0][1], line
        (opened,), (closed,) = (body["incidents"] for body in pager.taken)
        assert (opened["news"], opened["run"]["unique_id"]) == ("opened", failed["unique_id"])
        assert (closed["id"], closed["ending"]) == (opened["id"], "recovered")
        assert all(NOTE in json.dumps(each) for each in (mail.body, slack.taken, teams.taken, pager.taken))

    def test_many_failures_of_one_script_make_one_message_and_another_script_gets_its_own(
        self, server, mocks
    ):
        create_monitor(server, "noise", "b@example.com")
        server.append([run("noise", "Poll") for _ in range(101)])
        mocks.mails("b@example.com", 1)
        server.append([run("noise", "Payroll", host_name="fm2")])
        subjects = [mail.subject for mail in mocks.mails("b@example.com", 2)]
        assert subjects == ["Poll failed on fm-noise", "Payroll failed on fm2"]

    def test_a_muted_monitor_is_silent_and_then_sends_one_summary_of_what_is_still_open(self, server, mocks):
        slack, pager = mocks.hook("many", "slack"), mocks.hook("many-json", "json")
        create_monitor(server, "many", "c@example.com", "slack:many", "json:many-json")
        server.call(
            "POST", "/v1/monitors/many/mute", {"until": (datetime.now(UTC) + timedelta(1)).isoformat()}
        )
        server.append([run("many", f"Script {number}") for number in range(30)])
        until(lambda: len(incidents(server, "many")) == 30, 60, "the incidents open", 0.1)
        assert (owed(server), mocks.mails("c@example.com"), slack.taken) == (0, [], [])
        server.call("POST", "/v1/monitors/many/unmute", {})
        (mail,) = mocks.mails("c@example.com", 1)
        assert mail.subject == "fm-many: 20 jobs failed, and 10 more incidents"
        assert mail.body.count(" failed on fm-many\n") == 20
        assert "Not listed here: 10 open incidents" in mail.body
        assert "Not listed here: 21 open incidents" in mocks.taken(slack, 10)[0]
        (body,) = mocks.taken(pager, 1)
        assert (len(body["incidents"]), body["further_open"]) == (20, 10)

    def test_a_run_that_hangs_and_then_fails_is_not_called_recovered(self, server, mocks):
        create_monitor(server, "long", "h@example.com", max_duration_seconds=1, failures=0)
        stopped = run("long", "Export")
        server.append(
            [{name: value for name, value in stopped.items() if name not in ("stop_time", "notes")}]
        )
        (mail,) = mocks.mails("h@example.com", 1)
        assert mail.subject == "Export hangs on fm-long"
        assert "What: A run had not stopped after 1 s.\n" in mail.body
        server.append([stopped])
        ending = mocks.mails("h@example.com", 2)[1].subject
        assert ending == "Ended with a failed run: Export hung on fm-long"

    def test_names_stay_text_and_notes_go_out_if_the_monitor_asks_for_them(self, server, mocks):
        hooks = [mocks.hook(f"odd-{kind}", kind) for kind in ("slack", "teams", "json")]
        targets = [f"{hook.kind}:odd-{hook.kind}" for hook in hooks]
        create_monitor(server, "odd", "d@example.com", *targets, include_notes=True, **SENDER)
        server.append([run("odd", HOSTILE, notes=[{"outcome": "failed", "message": f"{NOTE} {HOSTILE}"}])])
        (mail,) = mocks.mails("d@example.com", 1)
        title = HOSTILE.replace("\n", " ").replace("\u202e", " ") + " failed on fm-odd"
        assert (mail.subject, mail.sender) == (title, SENDER["from"])
        for text in (mail.body, mocks.taken(hooks[0], 1)[0], mocks.taken(hooks[1], 1)[0]):
            lines = [line.strip() for line in text.split("\n")]
            assert [line for line in lines if line.startswith("What:")] == []
            assert lines[0] == title and NOTE in text
        shown = mocks.taken(hooks[2], 1)[0]["incidents"][0]["run"]
        assert shown["script_name"] == HOSTILE and NOTE in shown["failure"]

    def test_a_run_that_is_erased_while_its_message_waits_is_not_named_in_the_next_attempt(
        self, server, mocks
    ):
        pager = mocks.hook("erased", "json")
        pager.standing = (503, "", 0)
        mocks.smtp.replies["RCPT TO:<e@example.com>"] = "451 4.3.0 later"
        create_monitor(server, "erased", "e@example.com", "json:erased", include_notes=True)
        failed = run("erased", "Dismiss Mallory")
        server.append([failed])
        assert notification(server, recipient="json:erased")["alert"] == "monitor erased"
        notification(server, recipient="e@example.com", state="retrying")
        server.call(
            "POST", "/api/v1/audit_events_fmp/erase", {"unique_id": failed["unique_id"], "reason": "test"}
        )
        # An attempt that began before the erasure must still fail.
        count, commands = len(pager.requests), mocks.smtp.commands.count("RCPT TO:<e@example.com>")
        until(lambda: len(pager.requests) > count, 90, "another request")
        pager.standing = None
        until(lambda: mocks.smtp.commands.count("RCPT TO:<e@example.com>") > commands, 90, "another mail")
        del mocks.smtp.replies["RCPT TO:<e@example.com>"]
        mail, body = mocks.mails("e@example.com", 1)[0], mocks.taken(pager, 1)[0]
        assert mail.subject.removeprefix("Withdrawn: ") == "Monitor erased: a script failed"
        assert "The run was erased" in mail.body
        assert (body["incidents"][0]["news"], body["incidents"][0]["run_missing"]) == ("opened", "removed")
        assert body["id"] == json.loads(pager.requests[0][1])["id"]
        assert b"Mallory" in pager.requests[0][1]
        sent = json.dumps([[row.body for row in mocks.mails("e@example.com")], pager.taken])
        assert "Mallory" not in sent and NOTE not in sent

    def test_the_targets_are_listed_by_name_and_a_test_message_reaches_them(self, server, mocks):
        slack = mocks.hook("trial", "slack")
        (mocks.secrets / "README.txt").write_text("no target")
        names = sorted(path.name for path in mocks.secrets.iterdir() if path.suffix == "")
        expected = {"targets": names, "mail": True, "from": "rules@example.com"}
        assert server.call("GET", "/v1/targets").items() >= expected.items()
        create_monitor(server, "trial", "f@example.com", "slack:trial")
        server.call("POST", "/v1/monitors/trial/test", {})
        assert mocks.mails("f@example.com", 1)[0].subject == "Test of the monitor trial"
        assert mocks.taken(slack, 1)[0].startswith("Test of the monitor trial\n")

    def test_mandrill_gets_a_missed_run_of_a_monitor_that_has_never_seen_one(self, start_cluster, scratch):
        (scratch / "key").write_text("md-key\n")
        with Mandrill(allocate(1)) as mandrill:
            flags = ("--mandrill-key-file", scratch / "key", "--mandrill-endpoint", mandrill.url)
            server = start_cluster(serve=True, flags=flags)
            create_monitor(server, "late", "g@example.com", interval_seconds=1, grace_seconds=1, **SENDER)
            message = until(mandrill.taken, 90, "a mail")[0]["body"]["message"]
            server.assert_healthy()
            server.stop()
        assert message["subject"] == "Monitor late: a script did not run (file_name:late)"
        assert (message["from_email"], message["tags"]) == (SENDER["from"], ["daybook-incident"])
        assert "Last run: none is known\n  Schedule: every 1 s\n" in message["text"]

    def test_without_a_mail_server_a_notification_says_what_is_needed(self, bare):
        assert "daybook mail set" in notification(bare, recipient="l@example.com")["reason"]
        assert bare.status()["mail"]["needs_mail_server"]
        assert bare.call("GET", "/v1/targets").items() >= {"targets": [], "mail": False}.items()

    def test_the_heartbeat_stops_without_a_majority_and_resumes_with_one(self, cluster, mocks):
        hook = mocks.hook("pulse", "heartbeat", "X-Check: 7")
        cluster.restart(PULSING, *mocks.flags, "--heartbeat", "pulse", "--heartbeat-every-s", "1")
        hook.script = [(500, "", 0)]
        assert mocks.taken(hook, len(hook.taken) + 2)[0]["x-check"] == "7"
        until(lambda: "HTTP 500" in cluster.log(PULSING), 60, "the failure is logged")
        metrics = cluster.ask("GET", "/metrics", to=PULSING).body.decode()
        assert 'daybook_heartbeats_total{outcome="failed"} 1\n' in metrics
        assert "pulse" not in cluster.call("GET", "/v1/targets", to=PULSING)["targets"]
        followers = sorted({1, 2, 3} - {cluster.leader()})
        pauses = cluster.log(PULSING).count("sends no heartbeat")
        for node in followers:
            cluster.kill(node)
        until(lambda: cluster.log(PULSING).count("sends no heartbeat") > pauses, 60, "the heartbeat stops")
        count = len(hook.requests)
        # The refusal comes after the request deadline, which is several periods.
        assert cluster.ask("GET", "/v1/events", to=PULSING).status == 503
        assert len(hook.requests) == count
        cluster.restart(followers[0])
        until(lambda: len(hook.requests) > count, 60, "the heartbeat resumes")
        cluster.stop_all()
        assert SECRET not in cluster.log(PULSING) + metrics

    def test_an_incident_that_stays_open_gets_a_reminder(self, mocks):
        assert mocks.mails("r@example.com", 2)[1].subject == "Reminder: Backup failed on fm-remind"


def test_wrong_heartbeat_flags_are_refused_without_the_url(mocks, scratch):
    (mocks.secrets / "broken").write_text(SECRET)
    for flags, message in (
        (("--heartbeat-every-s", "5"), "requires --heartbeat"),
        ((*mocks.flags, "--heartbeat", f"https://127.0.0.1:{mocks.chat.port}/{SECRET}"), "name of a target"),
        ((*mocks.flags, "--heartbeat", "broken"), "is not a URL"),
    ):
        done = daybook("serve", "--data", scratch / "refused", "--listen", "127.0.0.1:0", *flags, code=None)
        assert done.returncode != 0
        assert message in done.stderr
        assert SECRET not in done.stderr


class TestApplications:
    def test_another_applications_run_is_no_recovery(self, server, mocks):
        for per in ("script", "all"):
            create_monitor(server, f"by-{per}", f"{per}@example.com", per=per)
            server.append([run(f"by-{per}", "Import")])
            mocks.mails(f"{per}@example.com", 1)
            server.append([run(f"by-{per}", "Import", is_failed=False, application="planoorder")])
        subject = mocks.mails("all@example.com", 2)[1].subject
        assert subject == "Ended by a good run of the application planoorder: Import failed on fm-by-all"
        assert len(incidents(server, "by-script")) == 1

    def test_a_monitor_without_room_says_so_once_and_leaves_others_their_reserve(self, server, mocks):
        def flood(file, numbers):
            server.append([run(file, f"Send invoice {number}") for number in numbers])

        def warnings():
            return [row["incidents"] for row in hook.taken if row["incidents"][0]["news"] == "no-room"]

        hook = mocks.hook("shop", "json")
        create_monitor(server, "shop", "json:shop")
        create_monitor(server, "pay", "pay@example.com")
        for first in range(0, 20_000, 2_000):
            flood("shop", range(first, first + 2_000))
        subject = "The monitor shop cannot report all problems"
        assert until(warnings, 300, "shop is told") == [
            [{"news": "no-room", "monitor": "shop", "subject": subject}]
        ]
        server.append([run("pay", "Salaries")])
        assert mocks.mails("pay@example.com", 1)[0].subject == "Salaries failed on fm-pay"
        server.seal()
        server.restart()
        flood("shop", [20_000])
        flood("pay", range(12))
        until(
            lambda: any("Too many incidents" in row.body for row in mocks.mails("pay@example.com")),
            300,
            "pay is told",
        )
        until(lambda: owed(server) == 0, 60, "nothing waits")
        assert (len(incidents(server, "pay")), len(warnings())) == (10, 1)
