#!/usr/bin/env python3
"""Messages about incidents to mocks of an SMTP server, Mandrill, Slack, Teams and a JSON webhook, and the heartbeat."""

from __future__ import annotations

import contextlib
import email
import email.policy
import itertools
import json
import os
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import Any
from zoneinfo import ZoneInfo

from support.chat_services import ChatServices, Hook
from support.harness import BINARY, Cluster, Daybook, Suite, is_ready, until
from support.mandrill import Mandrill
from support.ports import allocate
from support.single_server import Server, serving
from support.smtp_alerts import make_certificate, owed
from support.smtp_mock import Mock, mock_server, server_context
from support.wire import ask, bearer, equal, event, holds

CONSOLE: str = "https://daybook.example.com/console/"
# Part of every webhook's path.
SECRET: str = "T0psecret7Xq"
HOSTILE: str = "<!channel> @here [a](http://e.example) {{D}}\nWhat: x\u202e =?a?="
NOTE: str = "Record is in use"
SENDER: dict[str, str] = {"from": "monitor@example.com"}
RUN_NUMBERS: Iterator[int] = itertools.count()


@dataclass(frozen=True)
class Mail:
    sender: str
    subject: str
    body: str


class Mocks:
    """The receivers, and the flags that lead a gateway to them."""

    def __init__(self, directory: Path, stack: contextlib.ExitStack) -> None:
        certificate = make_certificate(directory / "tls")
        self.secrets: Path = directory / "secrets"
        self.secrets.mkdir()
        self.smtp: Mock = stack.enter_context(mock_server(certificate))
        self.chat: ChatServices = ChatServices(allocate(1), server_context(certificate), CONSOLE)
        stack.callback(self.chat.stop)
        self.flags: tuple[str, ...] = (
            *("--sink-secrets", str(self.secrets), "--sink-ca", certificate.authority),
            *("--sink-allow", "127.0.0.1", "--console-url", CONSOLE),
        )

    def hook(self, name: str, kind: str, *lines: str) -> Hook:
        target: str = f"/services/{name}/{SECRET}"
        self.chat.hooks[target] = hook = Hook(kind)
        (self.secrets / name).write_text("\n".join([f"https://127.0.0.1:{self.chat.port}{target}", *lines]))
        return hook

    def taken(self, hook: Hook, count: int) -> list[Any]:
        until(lambda: len(hook.taken) >= count or self.chat.faults, 90, f"{hook.kind} takes {count}")
        equal(self.chat.faults, [], "invalid or early requests")
        return hook.taken

    def mails(self, recipient: str, count: int = 0) -> list[Mail]:
        """Waits for at least `count` of them."""

        def contents() -> list[bytes]:
            return [content for to, content in self.smtp.messages if to == recipient]

        until(lambda: len(contents()) >= count, 90, f"{recipient} gets mail number {count}")
        messages = [email.message_from_bytes(content, policy=email.policy.default) for content in contents()]
        return [
            Mail(str(message["From"]), str(message["Subject"]), message.get_content().replace("\r\n", "\n"))
            for message in messages
        ]


def create_monitor(server: Server, name: str, *targets: str, **more: object) -> None:
    """Watches each script in the file `name`."""
    definition: dict[str, object] = {"name": name, "query": f"file_name:{name}", "per": "script"}
    server.call("POST", "/v1/monitors", {**definition, "targets": targets, **more})


def run(file: str, script: str, is_failed: bool = True, **more: object) -> dict[str, Any]:
    """A run that has just stopped."""
    now: str = datetime.now(UTC).isoformat()
    notes: list[dict[str, str]] = [{"outcome": "failed", "message": NOTE} if is_failed else {"outcome": "ok"}]
    row = event(f"run-{next(RUN_NUMBERS)}", application="planox2", file_name=file, script_name=script)
    return {**row, "host_name": "fm1", "start_time": now, "stop_time": now, "notes": notes, **more}


def incidents(server: Server, monitor: str, state: str = "open") -> list[dict[str, Any]]:
    return list(server.call("GET", f"/v1/incidents?monitor={monitor}&state={state}")["incidents"])


def notification(server: Server, recipient: str) -> dict[str, Any]:
    def found() -> list[dict[str, Any]]:
        rows = server.call("POST", "/api/v1/notifications/index", {"page.size": 1000})["data"]["results"]
        return [row for row in rows if row["recipient"] == recipient]

    return dict(until(found, 90, f"a notification about {recipient}", 0.2)[0])


def check_failure_and_recovery(server: Server, mocks: Mocks) -> None:
    """each kind of target gets one message at the failure and one at the recovery"""
    slack, teams, pager = mocks.hook("ops", "slack"), mocks.hook("flow", "teams"), mocks.hook("pager", "json")
    create_monitor(server, "nightly", "a@example.com", "slack:ops", "teams:flow", "json:pager")
    failed: dict[str, Any] = run("nightly", "Nightly import")
    server.append([failed])
    (mail,) = mocks.mails("a@example.com", 1)
    server.append([run("nightly", "Nightly import"), run("nightly", "Nightly import", is_failed=False)])
    subjects: list[str] = ["Nightly import failed on fm1", "Recovered: Nightly import on fm1"]
    equal([text.split("\n")[0] for text in mocks.taken(slack, 2)], subjects, "Slack")
    equal([text.split("\n")[0] for text in mocks.taken(teams, 2)], subjects, "Teams")
    until(lambda: owed(server) == 0, 60, "nothing waits")
    equal([row.subject for row in mocks.mails("a@example.com")], subjects, "the mails")
    equal(mail.sender, "Daybook <rules@example.com>", "the sender")
    start: datetime = datetime.fromisoformat(failed["start_time"]).astimezone(ZoneInfo("Asia/Kolkata"))
    for line in (
        f"Since: {start.isoformat(' ', 'seconds')} (Asia/Kolkata)",
        "Where: host fm1, file nightly, application planox2",
        f"{CONSOLE}#/event/{failed['unique_id']}",
        f"{CONSOLE}#/monitors",
    ):
        holds(line in mail.body and line.encode() in slack.requests[0][1], f"{line} in {mail.body}")
    (opened,), (closed,) = (body["incidents"] for body in pager.taken)
    equal((opened["news"], opened["run"]["unique_id"]), ("opened", failed["unique_id"]), "the failure")
    equal((closed["id"], closed["ending"]), (opened["id"], "recovered"), "the recovery")
    holds(NOTE not in json.dumps([mail.body, slack.taken, teams.taken, pager.taken]), "notes were sent")


def check_noise(server: Server, mocks: Mocks) -> None:
    """101 failures of one script make one message, and another script gets its own"""
    create_monitor(server, "noise", "b@example.com")
    server.append([run("noise", "Poll") for _ in range(101)])
    mocks.mails("b@example.com", 1)
    server.append([run("noise", "Payroll")])
    subjects: list[str] = [mail.subject for mail in mocks.mails("b@example.com", 2)]
    equal(subjects, ["Poll failed on fm1", "Payroll failed on fm1"], "the subjects")


def check_summary(server: Server, mocks: Mocks) -> None:
    """a muted monitor is silent, and then sends one summary of what is still open"""
    slack, pager = mocks.hook("many", "slack"), mocks.hook("many-json", "json")
    create_monitor(server, "many", "c@example.com", "slack:many", "json:many-json")
    server.call("POST", "/v1/monitors/many/mute", {"until": (datetime.now(UTC) + timedelta(1)).isoformat()})
    server.append([run("many", f"Script {number}") for number in range(30)])
    until(lambda: len(incidents(server, "many")) == 30, 60, "the incidents open", 0.1)
    equal((owed(server), mocks.mails("c@example.com"), slack.taken), (0, [], []), "messages while muted")
    server.call("POST", "/v1/monitors/many/unmute", {})
    (mail,) = mocks.mails("c@example.com", 1)
    holds(mail.subject.startswith("30 open incidents: Script "), mail.subject)
    equal(mail.body.count(" failed on fm1\n"), 20, "incidents in the mail")
    holds("Not listed here: 10 open incidents" in mail.body, mail.body)
    holds("Not listed here: 21 open incidents" in mocks.taken(slack, 10)[0], slack.taken[0])
    (body,) = mocks.taken(pager, 1)
    equal((len(body["incidents"]), body["further_open"]), (20, 10), "incidents in the JSON")


def check_durations(server: Server, mocks: Mocks) -> None:
    """a run that hangs and then fails is not called recovered"""
    create_monitor(server, "long", "h@example.com", max_duration_seconds=1, failures=0)
    stopped: dict[str, Any] = run("long", "Export")
    server.append([{name: value for name, value in stopped.items() if name not in ("stop_time", "notes")}])
    (mail,) = mocks.mails("h@example.com", 1)
    equal(mail.subject, "Export hangs on fm1", "the subject")
    holds("What: A run had not stopped after 1 s.\n" in mail.body, mail.body)
    server.append([stopped])
    ending: str = mocks.mails("h@example.com", 2)[1].subject
    equal(ending, "Ended with a failed run: Export hung on fm1", "the subject")


def check_hostile_names(server: Server, mocks: Mocks) -> None:
    """names stay text, and notes go out if the monitor asks for them"""
    hooks: list[Hook] = [mocks.hook(f"odd-{kind}", kind) for kind in ("slack", "teams", "json")]
    targets: list[str] = [f"{hook.kind}:odd-{hook.kind}" for hook in hooks]
    create_monitor(server, "odd", "d@example.com", *targets, include_notes=True, **SENDER)
    server.append([run("odd", HOSTILE, notes=[{"outcome": "failed", "message": f"{NOTE} {HOSTILE}"}])])
    (mail,) = mocks.mails("d@example.com", 1)
    title: str = HOSTILE.replace("\n", " ").replace("\u202e", " ") + " failed on fm1"
    equal((mail.subject, mail.sender), (title, SENDER["from"]), "subject and sender")
    for text in (mail.body, mocks.taken(hooks[0], 1)[0], mocks.taken(hooks[1], 1)[0]):
        lines: list[str] = [line.strip() for line in text.split("\n")]
        equal([line for line in lines if line.startswith("What:")], ["What: A run failed."], "forged lines")
        holds(lines[0] == title and NOTE in text, text)
    shown: dict[str, Any] = mocks.taken(hooks[2], 1)[0]["incidents"][0]["run"]
    holds(shown["script_name"] == HOSTILE and NOTE in shown["failure"], shown)


def check_erasure(server: Server, mocks: Mocks) -> None:
    """a run that is erased while its message waits is not named in the next attempt"""
    pager: Hook = mocks.hook("erased", "json")
    pager.standing = (503, "", 0)
    mocks.smtp.replies["RCPT TO:<e@example.com>"] = "451 4.3.0 later"
    create_monitor(server, "erased", "e@example.com", "json:erased", include_notes=True)
    failed: dict[str, Any] = run("erased", "Dismiss Mallory")
    server.append([failed])
    equal(notification(server, "json:erased")["alert"], "monitor erased", "the notification")
    equal(notification(server, "e@example.com")["state"], "retrying", "the notification")
    server.call("POST", "/api/v1/audit_events_fmp/erase", {"unique_id": failed["unique_id"], "reason": "test"})
    # An attempt that began before the erasure must still fail.
    count, commands = len(pager.requests), mocks.smtp.commands.count("RCPT TO:<e@example.com>")
    until(lambda: len(pager.requests) > count, 90, "another request")
    pager.standing = None
    until(lambda: mocks.smtp.commands.count("RCPT TO:<e@example.com>") > commands, 90, "another mail")
    del mocks.smtp.replies["RCPT TO:<e@example.com>"]
    mail, body = mocks.mails("e@example.com", 1)[0], mocks.taken(pager, 1)[0]
    equal(mail.subject, "Monitor erased: a script failed", "the subject")
    holds("The run was erased" in mail.body, mail.body)
    equal((body["incidents"][0]["news"], body["incidents"][0]["run_missing"]), ("opened", "removed"), "JSON")
    equal(body["id"], json.loads(pager.requests[0][1])["id"], "the id in both attempts")
    holds(b"Mallory" in pager.requests[0][1], "the first attempt named the script")
    sent: str = json.dumps([[row.body for row in mocks.mails("e@example.com")], pager.taken])
    holds("Mallory" not in sent and NOTE not in sent, sent)


def check_targets(server: Server, mocks: Mocks) -> None:
    """the targets are listed by name, and a test message reaches them"""
    slack: Hook = mocks.hook("trial", "slack")
    (mocks.secrets / "README.txt").write_text("no target")
    names: list[str] = sorted(path.name for path in mocks.secrets.iterdir() if path.suffix == "")
    expected: dict[str, object] = {"targets": names, "mail": True, "from": "rules@example.com"}
    equal(server.call("GET", "/v1/targets"), expected, "the targets")
    create_monitor(server, "trial", "f@example.com", "slack:trial")
    server.call("POST", "/v1/monitors/trial/test", {})
    equal(mocks.mails("f@example.com", 1)[0].subject, "Test of the monitor trial", "the subject")
    holds(mocks.taken(slack, 1)[0].startswith("Test of the monitor trial\n"), slack.taken)


def check_mandrill(directory: Path) -> None:
    (directory / "key").write_text("md-key\n")
    with Mandrill(allocate(1)) as mandrill:
        flags = ("--mandrill-key-file", str(directory / "key"), "--mandrill-endpoint", mandrill.url)
        with serving(*flags) as server:
            create_monitor(server, "late", "g@example.com", interval_seconds=1, grace_seconds=1, **SENDER)
            message: dict[str, Any] = until(mandrill.taken, 90, "a mail")[0]["body"]["message"]
    equal(message["subject"], "Monitor late: a script did not run", "the subject")
    equal((message["from_email"], message["tags"]), (SENDER["from"], ["daybook-incident"]), "the mail")
    holds("Last run: none is known\n  Schedule: every 1 s\n" in message["text"], message["text"])


def check_heartbeat(suite: Suite, mocks: Mocks) -> None:
    hook: Hook = mocks.hook("pulse", "heartbeat", "X-Check: 7")
    flags: tuple[str, ...] = (*mocks.flags, "--heartbeat", "pulse", "--heartbeat-every-s", "1")
    port: int = allocate(1)
    with Cluster(allocate(10), suite=suite) as cluster:
        words = ("--genesis", os.path.join(cluster.directory, "genesis"), "--listen", f"127.0.0.1:{port}")
        with Daybook("gateway", *words, *flags) as gateway:
            until(lambda: is_ready(port), 60, "the gateway is ready")
            headers = bearer(cluster.admin_token)
            hook.script = [(500, "", 0)]
            equal(mocks.taken(hook, len(hook.taken) + 2)[0]["x-check"], "7", "the header")
            until(lambda: "HTTP 500" in gateway.said(), 60, "the failure is logged")
            metrics: bytes = ask(port, "GET", "/metrics", headers=headers).body
            holds(b'daybook_heartbeats_total{outcome="failed"} 1\n' in metrics, "the failure is counted")
            holds("pulse" not in ask(port, "GET", "/v1/targets", headers=headers).json["targets"], "listed")
            pauses: int = gateway.said().count("sends no heartbeat")
            leader: int = cluster.leader()
            followers: list[int] = [node for node in (1, 2, 3) if node != leader]
            for node in followers:
                cluster.kill(node)
            until(lambda: gateway.said().count("sends no heartbeat") > pauses, 60, "the heartbeat stops")
            count: int = len(hook.requests)
            # The refusal comes after the request deadline, which is several periods.
            equal(ask(port, "GET", "/v1/events", headers=headers).status, 503, "a read without a majority")
            equal(len(hook.requests), count, "heartbeats without a majority")
            cluster.restart(followers[0])
            until(lambda: len(hook.requests) > count, 60, "the heartbeat resumes")
            holds(SECRET not in gateway.said() + metrics.decode(), "the URL was shown")


def check_heartbeat_flags(mocks: Mocks, directory: Path) -> None:
    (mocks.secrets / "broken").write_text(SECRET)
    for flags, message in (
        (("--heartbeat", "pulse"), "requires --sink-secrets"),
        (("--heartbeat-every-s", "5"), "requires --heartbeat"),
        ((*mocks.flags, "--heartbeat", f"https://127.0.0.1:{mocks.chat.port}/{SECRET}"), "name of a file"),
        ((*mocks.flags, "--heartbeat", "missing"), "missing"),
        ((*mocks.flags, "--heartbeat", "broken"), "is not a URL"),
    ):
        words = [BINARY, "serve", "--data", str(directory / "refused"), "--listen", "127.0.0.1:0", *flags]
        done = subprocess.run(words, capture_output=True, text=True, timeout=60, check=False)
        holds(done.returncode != 0 and message in done.stderr and SECRET not in done.stderr, done.stderr)


def main() -> int:
    suite: Suite = Suite()
    with contextlib.ExitStack() as stack:
        directory: Path = Path(stack.enter_context(tempfile.TemporaryDirectory()))
        mocks: Mocks = Mocks(directory, stack)
        server: Server = stack.enter_context(serving(*mocks.flags, *mocks.smtp.flags))
        server.call("POST", "/api/v1/alerts/update", {"rules": "from = Daybook <rules@example.com>\n"})
        server.call("POST", "/api/v1/applications/update", {"slug": "planox2", "time_zone": "Asia/Kolkata"})
        # These two take time, so they start first.
        create_monitor(server, "remind", "r@example.com", reminder_seconds=60)
        server.append([run("remind", "Backup")])
        mocks.mails("r@example.com", 1)
        bare: Server = stack.enter_context(serving())
        create_monitor(bare, "lost", "l@example.com", **SENDER)
        bare.append([run("lost", "Backup")])
        for check in (
            *(check_failure_and_recovery, check_noise, check_summary, check_durations),
            *(check_hostile_names, check_erasure, check_targets),
        ):
            with suite.check(check.__doc__):
                check(server, mocks)
        with suite.check("Mandrill gets a missed run of a monitor that has never seen one"):
            check_mandrill(directory)
        with suite.check("without a mail server a notification says what is needed"):
            holds("--smtp-server" in notification(bare, "l@example.com")["reason"], "the reason")
            holds(bare.call("GET", "/v1/cluster")["mail"]["needs_mail_server"], "needs_mail_server")
            equal(bare.call("GET", "/v1/targets"), {"targets": [], "mail": False}, "the targets")
        with suite.check("the heartbeat stops without a majority, and resumes with one"):
            check_heartbeat(suite, mocks)
        with suite.check("wrong heartbeat flags are refused without the URL"):
            check_heartbeat_flags(mocks, directory)
        with suite.check("an incident that stays open gets a reminder"):
            equal(mocks.mails("r@example.com", 2)[1].subject, "Reminder: Backup failed on fm1", "the subject")
    return int(suite.finish())


if __name__ == "__main__":
    sys.exit(main())
