"""Messages of monitors, alert rules, sinks and tests at a real ntfy server."""

from urllib.parse import quote

import pytest
from support.harness import until
from support.monitored_runs import NOTE, create_monitor, incidents, run
from support.ntfy import ntfy_server

CONSOLE = "https://daybook.example.com/console/"
PASSWORD = "pä ss@w/ord%"


@pytest.fixture(scope="class")
def ntfy(scratch):
    with ntfy_server(scratch / "ntfy") as started:
        yield started


@pytest.fixture(scope="class")
def server(ntfy, start_cluster):
    started = start_cluster(serve=True, flags=("--sink-allow", "127.0.0.1", "--console-url", CONSOLE))
    yield started
    started.assert_healthy()


def add_target(server, name, secret):
    server.call("POST", "/v1/targets", {"name": name, "kind": "ntfy", "secret": secret})
    return f"ntfy:{name}"


def received(ntfy, topic, count):
    until(lambda: len(ntfy.messages(topic)) >= count, 60, f"{topic} has {count} messages")
    return ntfy.messages(topic)


class TestNtfy:
    def test_a_failure_is_urgent_and_its_recovery_is_not(self, server, ntfy):
        create_monitor(server, "nightly", add_target(server, "phone", ntfy.url("phone")))
        failed = run("nightly", "Sicherung für März")
        server.append([failed])
        received(ntfy, "phone", 1)
        server.append([run("nightly", "Sicherung für März", is_failed=False)])
        failure, recovery = received(ntfy, "phone", 2)
        assert failure["title"] == "Sicherung für März failed on fm1"
        assert failure["message"].startswith(f"Failure: {NOTE}\n")
        assert (failure["priority"], failure["tags"]) == (4, ["warning"])
        assert failure["click"] == f"{CONSOLE}#/event/{failed['unique_id']}"
        assert recovery["title"] == "Recovered: Sicherung für März on fm1"
        assert recovery["message"].startswith("Ended: ")
        assert (recovery["priority"], recovery["tags"]) == (3, ["white_check_mark"])

    def test_a_chosen_priority_is_not_that_of_recoveries(self, server, ntfy):
        forms = {"query": "?priority=max", "tight": "\nPriority:max", "alias": "\nX-Priority: 5"}
        targets = [add_target(server, name, ntfy.url(name) + form) for name, form in forms.items()]
        create_monitor(server, "loud", *targets)
        for count, priority in ((1, 5), (2, 3)):
            server.append([run("loud", "Backup", is_failed=count == 1)])
            assert [received(ntfy, name, count)[-1]["priority"] for name in forms] == [priority] * 3

    def test_a_token_or_password_is_taken_in_each_form(self, server, ntfy):
        token, url = ntfy.add_user("ann", PASSWORD), ntfy.url("private")
        secrets = [
            f"{url}\n{token}",
            url.replace("//", f"//ann:{quote(PASSWORD, safe='')}@"),
            url.replace("//", f"//{token}@"),
            url.replace("//", f"//:{token}@"),
            f"{url}\r\nann:{PASSWORD}\r\n",
            f"{url}\nAuthorization: Bearer {token}\nPriority: max",
        ]
        for number, secret in enumerate(secrets):
            add_target(server, f"form-{number}", secret)
            assert server.call("POST", f"/v1/targets/form-{number}/test")["ok"], secret
        assert [message["priority"] for message in ntfy.messages("private")] == [3, 3, 3, 3, 3, 5]
        assert token not in server.log() and PASSWORD not in server.log()

    @pytest.mark.parametrize(("credential", "status"), [("", 403), ("ann:wrong", 401)])
    def test_a_refusal_is_no_success(self, server, ntfy, credential, status):
        add_target(server, f"refused-{status}", f"{ntfy.url('private')}\n{credential}")
        result = server.call("POST", f"/v1/targets/refused-{status}/test")
        assert (result["ok"], result["status"]) == (False, status)

    @pytest.mark.parametrize("topic", ["", "s3cret.json", "s3cret" * 11, "t\ns3cret"])
    def test_a_mistake_is_refused_and_not_quoted(self, server, ntfy, topic):
        refusal = server.ask("POST", "/v1/targets", {"name": "x", "kind": "ntfy", "secret": ntfy.url(topic)})
        assert refusal.status == 400 and b"ntfy" in refusal.body and b"s3cret" not in refusal.body

    def test_a_name_stays_text(self, server, ntfy):
        create_monitor(server, "odd", add_target(server, "odd", ntfy.url("odd")))
        server.append([run("odd", "=?UTF-8?B?eA==?=\r\nPriority: 1")])
        (message,) = received(ntfy, "odd", 1)
        assert message["title"] == "=?UTF-8?B?eA==?=  Priority: 1 failed on fm-odd"
        assert message["priority"] == 4

    def test_many_incidents_are_one_message_within_the_limit(self, server, ntfy):
        create_monitor(server, "many", add_target(server, "many", ntfy.url("many")))
        server.call("POST", "/v1/monitors/many/mute", {"until": "2100-01-01T00:00:00Z"})
        server.append([run("many", f"{n}{'ü@' * 80}", host_name=f"{n}{'é@' * 80}") for n in range(25)])
        until(lambda: len(incidents(server, "many")) == 25, 60, "all incidents are open")
        server.call("POST", "/v1/monitors/many/unmute", {})
        (message,) = received(ntfy, "many", 1)
        assert message["title"] == "20 jobs failed, and 5 more incidents" and "attachment" not in message
        assert message["message"].endswith("\n\nNot listed here: 16 open incidents, 0 ended")
        assert message["click"] == f"{CONSOLE}#/monitors"

    def test_alert_rules_and_sinks_reach_a_topic(self, server, ntfy):
        rules = f'alert = script_name is "Export" -> {add_target(server, "rule", ntfy.url("rule"))}'
        server.call("POST", "/api/v1/alerts/update", {"rules": rules})
        add_target(server, "sink", ntfy.url("sink"))
        server.run("sink", "create", "sink", "--kind", "ntfy")
        server.append([run("other", "Export")])
        assert received(ntfy, "rule", 1)[0]["title"] == "Export on fm-other"
        assert received(ntfy, "sink", 1)[0]["title"].startswith("Export on fm-other in other: failed")
