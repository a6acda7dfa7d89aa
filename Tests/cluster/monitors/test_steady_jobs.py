"""Jobs that fit no pattern are missed, and one refused message holds up no other job's."""

import email
import email.policy
import random
import threading
import time
from datetime import UTC, datetime

import pytest
from support.harness import until
from support.monitored_runs import create_monitor, incidents, run
from support.releases import BY_VERSION, program
from support.smtp_alerts import alert, alerting, make_certificate, owed
from support.smtp_mock import mock_server

HOUR, DAY = 3_600, 86_400
SENDER = {"from": "daybook@example.com"}
OPS, GONE = "ops@example.com", "gone@example.com"


@pytest.fixture(scope="module")
def certificate(tmp_path_factory):
    return make_certificate(tmp_path_factory.mktemp("steady") / "tls")


@pytest.fixture
def smtp(certificate):
    with mock_server(certificate) as mock:
        yield mock


def bodies(smtp):
    mails = [email.message_from_bytes(content, policy=email.policy.default) for _, content in smtp.messages]
    return [mail.get_content() for mail in mails if not mail["Subject"].startswith("Daybook")]


def runs(script, starts, **more):
    times = [datetime.fromtimestamp(start, UTC).isoformat() for start in sorted(starts)]
    return [run("nightly", script, False, start_time=at, stop_time=at, **more) for at in times]


def timer(script, last):
    """Twice a day, with a random delay of 12 hours."""
    dice = random.Random(script)
    return runs(script, [last - (slot + dice.random()) * 12 * HOUR for slot in range(60)])


def problems(server, kind):
    return [row["problem"] for row in server.status()["findings"] if row["finding"] == kind]


def test_missed_jobs_have_one_entry_each_and_a_renamed_host_is_retired_at_once(start_cluster, smtp):
    server = start_cluster(serve=True, flags=smtp.flags)
    last = (time.time() // DAY - 5) * DAY + 2 * HOUR
    server.append(timer("certbot", last) + runs("backup", [last - night * DAY for night in range(20)]))
    server.append(runs("backup", [time.time()], host_name="fm10"))
    create_monitor(server, "nightly", OPS, observed_schedule=True, grace_seconds=1, **SENDER)
    (body,) = until(lambda: bodies(smtp), 60, "a message")
    assert body.count("did not run on fm1") == 2 and body.count("Due since") == 1
    assert "Schedule: daily at 02:00" in body and "Schedule: at least every" in body
    assert "now runs on fm10" in body and "What:" not in body
    assert "found no job" in server.run("scripts", "retire", "--host", "fm", code=1).stderr
    retired = server.run("scripts", "retire", "--host", "fm1")
    assert retired.stdout.count("retired:") == 2 and "schedules do not move" in retired.stderr
    until(lambda: not incidents(server, "nightly"), 60, "the incidents end")


def test_a_spam_filter_and_a_closed_mailbox_are_named_and_block_no_other_job(start_cluster, smtp):
    smtp.screen = lambda content: "550 5.7.1 spam" if b"alpha" in content else None
    smtp.replies[f"RCPT TO:<{GONE}>"] = "550-5.4.1 Access\r\n550 5.4.1 denied \x1b[2J"
    server = start_cluster(serve=True, flags=smtp.flags)
    create_monitor(server, "nightly", OPS, GONE, **SENDER)
    server.append([run("nightly", "alpha")])
    until(lambda: incidents(server, "nightly"), 60, "the first incident")
    server.append([run("nightly", "beta", host_name="db1")])
    assert until(lambda: bodies(smtp), 90, "a message")[0].startswith("beta failed")
    assert OPS in until(lambda: problems(server, "message-refused"), 60, "the refusal is reported")[0]
    (closed,) = problems(server, "target-failing")
    assert GONE in closed and "denied" not in closed
    tested = server.call("POST", "/v1/mail/test", {"email": GONE, **SENDER})
    assert tested["text"].endswith("It replied: 550 5.4.1 Access 5.4.1 denied ?[2J")
    assert problems(server, "mail-failing") == []

    smtp.screen = lambda _: None
    server.run("monitor", "update", "nightly", "--notify", OPS)
    server.run("monitor", "test", "nightly")
    until(lambda: not problems(server, "message-refused"), 60, "the refused message is delivered")
    assert bodies(smtp)[-1].startswith("alpha failed") and problems(server, "target-failing") == []


def test_a_lone_refused_mail_is_one_finding_from_its_first_failure(start_cluster, smtp):
    smtp.screen = lambda content: "550 5.7.1 spam" if b"alpha" in content else None
    server = start_cluster(serve=True, flags=smtp.flags)
    create_monitor(server, "nightly", OPS, **SENDER)
    server.append([run("nightly", "alpha")])
    until(lambda: problems(server, "mail-failing"), 60, "the refusal is reported")
    assert problems(server, "target-failing") == problems(server, "message-refused") == []


def test_a_mailbox_that_is_found_closed_after_the_text_is_a_failing_address(start_cluster, smtp):
    smtp.screen = lambda content: "550 5.1.1 no such user" if b"alpha" in content else None
    server = start_cluster(serve=True, flags=smtp.flags)
    create_monitor(server, "nightly", GONE, **SENDER)
    server.append([run("nightly", "alpha")])
    assert GONE in until(lambda: problems(server, "target-failing"), 60, "the address is reported")[0]


def test_an_alert_rules_refused_mail_is_not_called_a_message_about_a_job(start_cluster, smtp):
    smtp.screen = lambda _: "550 5.7.1 spam"
    with alerting(start_cluster, *smtp.flags, recipients=[OPS]) as server:
        alert(server, "refused")
        assert until(lambda: problems(server, "mail-failing"), 60, "the refusal is reported")
        assert problems(server, "message-refused") == []


def test_no_fourth_mail_is_sent_at_once(start_cluster, smtp):
    slots = threading.Semaphore(3)

    def throttle(_):
        if not slots.acquire(blocking=False):
            return "432 4.3.2 too many connections"
        time.sleep(0.3)
        return slots.release()

    smtp.screen = throttle
    server = start_cluster(serve=True, flags=smtp.flags)
    create_monitor(server, "many", *(f"{name}@example.com" for name in "abcdefg"), **SENDER)
    assert server.run("monitor", "test", "many").stdout.count(": delivered") == 7


@pytest.mark.long_only
def test_after_an_upgrade_jobs_that_stopped_long_ago_share_one_message(start_cluster, smtp):
    old = program(BY_VERSION["0.5.0"])
    server = start_cluster(serve=True, fake_clock=True, flags=smtp.flags, binaries={1: old, "cli": old})
    create_monitor(server, "nightly", OPS, observed_schedule=True, **SENDER)
    for name, target in (("strict", OPS), ("paged", "pagerduty:night")):
        create_monitor(
            server, name, target, query="file_name:nightly", observed_schedule=True, grace_seconds=1, **SENDER
        )
    for number in range(30):
        server.clock.move(2 * DAY)
        server.append(timer(f"timer{number}", server.clock.now()))
    server.clock.move(30 * DAY)
    server.append([run("nightly", "alive", False)])
    server.binaries.clear()
    server.restart()
    until(lambda: "30 jobs" in server.run("monitor", "list").stdout, 90, "the jobs are watched", 0.3)
    # A jump of the clock would be a new outage. The command makes the monitors see each step.
    for _ in range(16 * 15):
        server.clock.move(4)
        server.call("POST", "/v1/monitors/nightly/unmute")
    until(lambda: len(incidents(server, "nightly")) == 30 and owed(server) == 0, 90, "all are reported")
    assert (
        len(bodies(smtp)) == 1 and len(incidents(server, "strict")) == 30 and not incidents(server, "paged")
    )
