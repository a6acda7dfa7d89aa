"""Targets learn the state of incidents after outages, refusals, corrections and an upgrade."""

import pytest
from support.chat_services import ChatServices, Hook
from support.harness import until
from support.monitored_runs import create_monitor, incidents, run
from support.ports import allocate
from support.releases import BY_VERSION, program
from support.smtp_alerts import make_certificate, notification, owed
from support.smtp_mock import server_context

ALLOW = ("--sink-allow", "127.0.0.1")
DOWN = (503, "", 0)


@pytest.fixture(scope="class")
def tls(scratch):
    return make_certificate(scratch / "tls")


@pytest.fixture(scope="class")
def chat(tls):
    services = ChatServices(allocate(1), server_context(tls), "https://daybook.example.com/")
    yield services
    services.stop()
    assert services.faults == []


@pytest.fixture(scope="class")
def server(start_cluster, tls):
    started = start_cluster(serve=True, flags=("--sink-ca", str(tls.authority), *ALLOW))
    yield started
    started.assert_healthy()


def add_target(server, chat, name, kind="json"):
    chat.hooks[f"/{name}"] = hook = Hook(kind)
    server.run("target", "create", name, "--kind", kind, input=f"https://127.0.0.1:{chat.port}/{name}")
    return hook


def change(server, monitor, script, is_failed=True):
    """Opens or closes an incident, on a host of its own."""
    count = len(incidents(server, monitor)) + (1 if is_failed else -1)
    server.append([run(monitor, script, is_failed, host_name=script.lower())])
    until(lambda: len(incidents(server, monitor)) == count, 60, "the incident changes", 0.1)


def titles(hook):
    texts = [row["subject"] if hook.kind == "json" else row.split("\n")[0] for row in hook.taken]
    return [text for text in texts if not text.startswith("Test")]


def drain(server):
    until(lambda: owed(server) == 0, 150, "nothing waits", 0.2)


class TestOneServer:
    def test_added_and_corrected_targets_get_open_incidents_and_a_removed_one_an_end(self, server, chat):
        old, new = add_target(server, chat, "old"), add_target(server, chat, "new")
        create_monitor(server, "moved", "json:old")
        change(server, "moved", "A")
        server.run("monitor", "update", "moved", "--notify", "json:new")
        drain(server)
        chat.hooks["/right"] = right = Hook("json")
        server.run("target", "update", "new", input=f"https://127.0.0.1:{chat.port}/right")
        drain(server)
        assert titles(old) == ["A failed on a", "Monitor changed: A failed on a"]
        assert titles(new) == titles(right) == ["A failed on a"]

    def test_a_failing_message_blocks_no_other_and_is_retried(self, server, chat):
        hook = add_target(server, chat, "picky")
        hook.script = [(400, "", 0)] * 3
        create_monitor(server, "picky", "json:picky")
        for script in "AB":
            change(server, "picky", script)
        assert until(lambda: titles(hook), 60, "a message arrives")[0] == "B failed on b"
        server.run("target", "test", "picky")
        drain(server)
        assert titles(hook) == ["B failed on b", "A failed on a"]


def test_a_gateway_that_may_not_send_is_named_and_leaves_the_target_to_another(start_cluster, chat, tls):
    cluster = start_cluster(nodes=1, gateway_flags=("--sink-ca", str(tls.authority)))
    cluster.offline("target", "create-key", "--genesis", cluster.genesis)
    hook = add_target(cluster, chat, "near")
    create_monitor(cluster, "near", "json:near")
    change(cluster, "near", "A")
    reason = notification(cluster, recipient="json:near", attempts=1)["reason"]
    assert f"--sink-allow HOST (gateway 127.0.0.1:{cluster.port} on " in reason
    cluster.restart("b", *ALLOW)
    drain(cluster)
    assert titles(hook) == ["A failed on a"]


@pytest.mark.long_only
def test_an_upgrade_from_0_4_0_loses_no_message_and_repeats_none(start_cluster, chat, tls):
    old = program(BY_VERSION["0.4.0"])
    flags = ("--sink-ca", str(tls.authority), *ALLOW)
    server = start_cluster(serve=True, flags=flags, binaries={1: old, "cli": old})
    steady, hook = add_target(server, chat, "steady"), add_target(server, chat, "hook")
    slack = add_target(server, chat, "ops", "slack")
    create_monitor(server, "jobs", "json:steady", "json:hook", "slack:ops")
    for script in "AB":
        change(server, "jobs", script)
    drain(server)
    hook.standing = slack.standing = DOWN
    for script, is_failed in (("B", False), ("C", True), ("D", True)):
        change(server, "jobs", script, is_failed)
    until(lambda: owed(server) == 6, 60, "only the messages to two targets wait")
    server.binaries.clear()
    server.restart()
    change(server, "jobs", "D", is_failed=False)
    until(lambda: owed(server) == 7, 60, "Slack's messages about D are one")
    server.seal()
    server.restart()
    hook.standing = slack.standing = None
    server.call("POST", "/v1/monitors/jobs/test", {})
    drain(server)
    common = ["A failed on a", "B failed on b", "Recovered: B on b", "C failed on c"]
    assert titles(steady) == titles(hook) == [*common, "D failed on d", "Recovered: D on d"]
    assert titles(slack) == [*common, "D failed on d, and has recovered"]
    server.assert_healthy()


def test_without_an_audience_the_heartbeat_stops_while_all_targets_fail(start_cluster, chat, tls):
    chat.hooks["/pulse"] = Hook("heartbeat")
    flags = ("--sink-ca", str(tls.authority), *ALLOW)
    server = start_cluster(serve=True, flags=flags)
    server.run("target", "create", "pulse", "--kind", "json", input=f"https://127.0.0.1:{chat.port}/pulse")
    add_target(server, chat, "pager").script = [DOWN] * 100
    create_monitor(server, "single", "json:pager")
    server.restart(1, "--heartbeat", "pulse", "--heartbeat-every-s", "1")
    change(server, "single", "Backup")
    until(lambda: "messages fail to reach any recipient" in server.log(), 60, "the heartbeat stops", 0.2)


class TestNobodyHears:
    def test_the_heartbeat_stops_while_all_recipients_fail(self, server, chat, tls):
        pulse = chat.hooks["/pulse"] = Hook("heartbeat")
        url = f"https://127.0.0.1:{chat.port}/pulse"
        server.run("target", "create", "pulse", "--kind", "json", input=url)
        phone = add_target(server, chat, "phone")
        server.run("monitor", "create", "all", "--all-scripts", "--notify", "json:phone")
        server.stop()
        server.start_all("--sink-ca", str(tls.authority), *ALLOW, "--heartbeat", "pulse", "--heartbeat-every-s", "1")
        until(lambda: pulse.requests, 60, "the heartbeat begins", 0.2)
        phone.script = [DOWN] * 100
        change(server, "all", "Backup")
        until(lambda: "messages fail to reach any recipient" in server.log(), 60, "the heartbeat stops", 0.2)
        count = len(pulse.requests)
        phone.script = []
        until(lambda: len(pulse.requests) > count, 150, "the heartbeat resumes", 0.2)

    @pytest.mark.parametrize("words", [("update", "all", "--query", "script:one"), ("delete", "all")])
    def test_removing_the_last_recipient_warns(self, server, words):
        warning = "nobody gets Daybook's health alerts"
        assert warning not in server.run("monitor", "update", "all", "--clear", "query").stderr
        assert warning in server.run("monitor", *words).stderr
