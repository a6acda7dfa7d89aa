"""A problem that lasts is not hidden by skipped runs, and its expiry is announced."""

import email
import email.policy
from datetime import UTC, datetime

import pytest
from support.expiry import expire, expiring
from support.harness import require, until
from support.job_site import TIMEOUT, Site, finish, next_line
from support.monitored_runs import create_monitor, incidents, run
from support.smtp_alerts import make_certificate
from support.smtp_mock import mock_server

DAY = 86_400
SENDER = {"from": "daybook@example.com"}


@pytest.fixture
def smtp(scratch):
    with mock_server(make_certificate(scratch / "tls")) as mock:
        yield mock


def bodies(smtp):
    mails = [email.message_from_bytes(message[1], policy=email.policy.default) for message in smtp.messages]
    return [mail.get_content() for mail in mails]


def test_a_run_that_hangs_with_its_lock_is_recovered_only_by_its_own_end(server, scratch):
    with Site(server, scratch / "jobs") as site:
        lock = [require("flock"), "-n", "-E", "75", "lock"]
        create_monitor(server, "jobs", max_duration_seconds=2)
        hung = site.start("sync", [*lock, "sh", "-c", "echo locked; read line"], "--ok-exit-code", "75")
        next_line(hung)
        (incident,) = until(lambda: incidents(server, "jobs"), TIMEOUT, "the run hangs")
        for round_number in range(2):
            assert site.run("sync", [*lock, "true"], "--ok-exit-code", "75").returncode == 75
            # The incident of a later event shows that the skipped run was evaluated.
            server.append([run("jobs", f"later {round_number}", host_name=f"host{round_number}")])
            count = 2 + round_number
            until(lambda count=count: len(incidents(server, "jobs", "all")) >= count, TIMEOUT, "an incident")
            assert incident["id"] in [row["id"] for row in incidents(server, "jobs")]
            if round_number == 0:
                server.restart()
        finish(hung, b"\n")
        (ended,) = until(lambda: incidents(server, "jobs", "closed"), TIMEOUT, "the incident ends")
        assert (ended["id"], ended["ending"]) == (incident["id"], "recovered")


def test_an_expiry_counts_the_incidents_that_lose_their_runs_and_their_messages_say_so(start_cluster, smtp):
    server = start_cluster(**expiring(1, *smtp.flags))

    def warnings(policy):
        return server.run("compact", "--policy", policy, "--dry-run").stderr

    create_monitor(server, "nightly", "ops@example.com", **SENDER)
    server.call("POST", "/v1/monitors", {"name": "all", "per": "script"})
    server.append([run("nightly", "dump")])
    until(lambda: incidents(server, "all") and bodies(smtp), TIMEOUT, "two incidents about one run")
    server.clock.move(32 * DAY)
    now = datetime.fromtimestamp(server.clock.now(), UTC).isoformat()
    server.append([run("other", "recent", start_time=now, stop_time=now)])
    until(lambda: len(incidents(server, "all")) == 2, TIMEOUT, "an incident whose run stays")
    assert "2 open incidents would lose their runs" in warnings("expire:30")
    assert (
        server.run("compact", "--policy", "expire:30", "--dry-run", "--json").json["incidents_affected"] == 2
    )
    assert "incident" not in warnings("expire:40") + warnings("latest")
    expire(server, 30)
    (body,) = until(lambda: [text for text in bodies(smtp) if "Withdrawn" in text], TIMEOUT, "the message")
    assert "Its runs have expired" in body and "erased" not in body
