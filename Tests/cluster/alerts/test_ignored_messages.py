"""A message that a service accepts and ignores is a finding, and known errors name their cause."""

import pytest
from support.chat_services import ChatServices, Hook
from support.harness import until
from support.mandrill import Mandrill
from support.monitored_runs import create_monitor, run
from support.ports import allocate
from support.smtp_alerts import owed
from support.smtp_mock import server_context
from support.wire import CREATE, event, post

OPS = "ops@example.com"


@pytest.fixture
def services(tls):
    made = ChatServices(allocate(1), server_context(tls), "https://daybook.example.com/")
    yield made
    made.stop()


@pytest.fixture
def mandrill():
    with Mandrill(allocate(1)) as mock:
        yield mock


@pytest.fixture
def site(start_cluster, services, mandrill, tls, scratch):
    """A server with Mandrill, and a heartbeat to the target `pulse`."""
    (scratch / "key").write_text("md-key\n")
    server = start_cluster(
        serve=True,
        gateway_flags=(
            *("--sink-ca", str(tls.authority), "--sink-allow", "127.0.0.1"),
            *("--heartbeat", "pulse", "--heartbeat-every-s", "1"),
            *("--mandrill-key-file", str(scratch / "key"), "--mandrill-endpoint", mandrill.url),
        ),
    )
    rules = f'from = audit@example.com\nalert = script_name is "loud" -> {OPS}'
    server.call("POST", "/api/v1/alerts/update", {"rules": rules})
    store(server, services, "pulse", "json", Hook("heartbeat"))
    return server


def store(server, services, name, kind, hook):
    services.hooks[f"/{name}"] = hook
    server.run("target", "create", name, "--kind", kind, input=f"https://127.0.0.1:{services.port}/{name}\n")


def problems(server, kind):
    return " ".join(row["problem"] for row in server.status()["findings"] if row["finding"] == kind)


def alert(server, unique_id):
    body = event(unique_id, script_name="loud", application="planox2", token=server.admin_token)
    return post(server.port, CREATE, body)


def test_a_heartbeat_that_healthchecks_ignores_is_a_finding_until_one_counts(site, services):
    for status, body, cause in (
        (200, "OK (not found)", "no such check"),
        (200, "OK (rate limited)", "rate limit"),
        (404, "not found", "HTTP 404"),
    ):
        services.hooks["/pulse"].standing = (status, body, 0)
        until(lambda cause=cause: cause in problems(site, "target-failing"), 60, f"{body} is a finding")
        assert "The last heartbeat to pulse failed" in site.run("doctor", code=1).stdout
        assert cause in site.run("target", "list").stdout
        services.hooks["/pulse"].standing = (200, "OK", 0)
        until(lambda: not problems(site, "target-failing"), 60, "the finding ends")


def test_mail_that_mandrill_holds_is_a_finding_and_is_not_sent_again(site, mandrill):
    mandrill.mode = "queued: sending-backlogged"
    site.run("mail", "test", OPS)
    mandrill.mode = "queued: account-suspended"
    alert(site, "held")
    until(lambda: "account-suspended" in problems(site, "mail-failing"), 60, "it is a finding")
    until(lambda: not owed(site), 60, "nothing waits")
    assert len(mandrill.taken("held")) == 1
    assert "account-suspended" in site.run("mail", "test", OPS, code=1).stderr
    mandrill.mode = "sent"
    site.run("mail", "test", OPS)
    until(lambda: not problems(site, "mail-failing"), 60, "the finding ends")


def test_the_heartbeat_stops_while_mandrill_holds_the_mail_of_the_only_recipient(site, mandrill, services):
    create_monitor(site, "nightly", OPS)
    mandrill.mode = "queued: monthly-limit-reached"
    pauses = site.log().count("sends no heartbeat")
    site.append([run("nightly", "Backup")])
    until(
        lambda: problems(site, "mail-failing") and site.log().count("sends no heartbeat") > pauses,
        60,
        "it stops",
    )
    count = len(services.hooks["/pulse"].requests)
    mandrill.mode = "sent"
    site.run("mail", "test", OPS)
    until(lambda: len(services.hooks["/pulse"].requests) > count + 1, 60, "it resumes")


def test_mail_from_an_unverified_domain_is_sent_once_it_is_verified(site, mandrill):
    mandrill.mode = "rejected: unsigned"
    alert(site, "early")
    until(lambda: "unsigned" in problems(site, "mail-failing"), 60, "it is a finding")
    mandrill.mode = "sent"
    until(lambda: mandrill.taken("early")[-1]["mode"] == "sent", 90, "it is sent")


def test_a_workflow_that_is_turned_off_is_named_without_the_rest_of_the_response(site, services):
    body = '{"error":{"code":"WorkflowTriggerIsNotEnabled","message":"private"}}'
    store(site, services, "team", "teams", Hook("teams", standing=(400, body, 0)))
    said = site.run("target", "test", "team", code=1).stderr
    assert "WorkflowTriggerIsNotEnabled: the workflow is turned off" in said and "private" not in said
