"""What a monitor does unless it is told otherwise, and updates that arrive together."""

from concurrent.futures import ThreadPoolExecutor

import pytest
from support.harness import until
from support.monitored_runs import incidents, run


def test_a_good_run_of_another_script_ends_no_failure(server):
    server.run("monitor", "create", "host", "--query", "file:nightly")
    server.call("POST", "/v1/monitors", {"name": "cleared", "per": "all"})
    assert server.call("POST", "/v1/monitors/cleared/update", {"per": None})["per"] == "script"
    server.append([run("nightly", "Backup")])
    until(lambda: incidents(server, "host"), 60, "the failure is found")
    server.append([run("nightly", "Ping", False), run("nightly", "Last")])

    def failing():
        return sorted(row["run"]["script_name"] for row in incidents(server, "host"))

    until(lambda: "Last" in failing(), 60, "the later runs are evaluated")
    assert failing() == ["Backup", "Last"]


def test_a_monitor_that_spans_scripts_by_choice_gets_no_warning(server):
    assert server.call("POST", "/v1/monitors", {"name": "any", "per": "all"})["per"] == "all"
    server.restart()
    assert "spanning_monitors" not in server.status()["alerting"]


def test_a_single_server_refuses_only_a_new_unknown_target(start_cluster, scratch):
    (secrets := scratch / "secrets").mkdir()
    server = start_cluster(serve=True, flags=("--sink-secrets", str(secrets)))
    create = ("monitor", "create", "all", "--notify", "json:ops")
    assert "there is no target ops" in server.run(*create, code=1).stderr
    (rules := scratch / "rules.conf").write_text('alert = notes contains "x" -> json:ops\n')
    assert "there is no target ops" in server.run("alert", "set", rules, code=1).stderr
    assert server.call("GET", "/v1/monitors")["monitors"] == []

    (secrets / "ops").write_text(f"{server.url}/unused\n")
    server.run(*create)
    (secrets / "ops").unlink()
    assert server.call("GET", "/v1/targets")["targets"] == []
    server.run("monitor", "update", "all", "--failures", "2")


@pytest.mark.cluster(nodes=1)
class TestSeveralGateways:
    def test_an_unknown_target_may_be_another_gateways_file(self, cluster):
        assert "has no target ops" in cluster.run("monitor", "create", "m", "--notify", "json:ops").stderr

    def test_no_simultaneous_update_of_a_monitor_is_lost(self, cluster):
        cluster.restart("b")
        cluster.until_ready("b")
        for number in range(2, 12):
            members = {"failures": number, "reminder_seconds": 60 * number, "max_duration_seconds": number}
            send_together(cluster, "POST", "/v1/monitors/m/update", members)
            # A change through a gateway makes sure that it knows all earlier ones.
            assert members.items() <= cluster.call("POST", "/v1/monitors/m/update", {"misses": 1}).items()

    def test_no_simultaneous_update_of_the_mail_server_is_lost(self, cluster):
        # A gateway that has not yet heard of the server would refuse a change without it.
        for gateway in "ab":
            settings = {"server": f"smtp://127.0.0.1:{cluster.port}", "from": f"{gateway}@example.com"}
            cluster.call("PUT", "/v1/mail", settings, to=gateway)
        for number in range(10):
            members = {"insecure_plain": number % 2 == 0, "from": f"a{number}@example.com"}
            send_together(cluster, "PUT", "/v1/mail", members)
            assert members.items() <= cluster.call("PUT", "/v1/mail", {"user": ""}).items()


def send_together(cluster, method, path, members):
    """Sends each member in a request of its own, through two gateways in turn."""
    with ThreadPoolExecutor(len(members)) as pool:
        calls = [
            pool.submit(cluster.call, method, path, {name: value}, to="ab"[place % 2])
            for place, (name, value) in enumerate(members.items())
        ]
    for call in calls:
        call.result()
