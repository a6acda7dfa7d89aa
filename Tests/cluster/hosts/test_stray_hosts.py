"""Clones, rolled-back disks and wrong clocks among hosts of `daybook serve`, and with separate nodes and gateways."""

import email.utils
import shutil
import time

import pytest
from support import releases
from support.cluster import TIMEOUT
from support.fake_clock import HOUR, FakeClock
from support.harness import BINARY, accepts, is_ready, until
from support.separate_hosts import SeparateHosts
from support.serve_hosts import ServeHosts, gateway_of


@pytest.fixture(params=[ServeHosts, SeparateHosts], ids=["serve", "separate"])
def kind(request):
    return request.param


@pytest.fixture
def hosts(start_cluster, kind):
    hosts = start_cluster(kind)
    hosts.grow(2, 3)
    yield hosts
    hosts.close()


def copy_second_host(hosts):
    """Leaves an outdated copy in the directory of host 4, which listens elsewhere."""
    hosts.stop(2)
    shutil.copytree(hosts.data(2), hosts.data(4))
    hosts.start(2)
    hosts.until_serving(2)
    assert hosts.post("after-the-copy").status == 200
    hosts.until_equal()
    hosts.seal()


def start_clone(hosts, original):
    hosts.start(4)
    if not hosts.is_serve:
        hosts.start_gateway(4, original)


def until_aside(hosts):
    sign = "a copy of a host that still runs" if hosts.is_serve else "waits for a member to reach it"
    until(lambda: sign in hosts.log(4), TIMEOUT, "the clone stands aside")


@pytest.mark.parametrize("original", ["follows", "leads", "starts-later"])
def test_a_clone_leaves_its_original_the_vote(hosts, original):
    copy_second_host(hosts)
    hosts.make_leader(2 if original == "leads" else 1)
    # The clone was made to become a fourth host, so the members connect to it.
    hosts.run("member", "add", "4", "--address", hosts.address(4))
    if original == "starts-later":
        hosts.stop(2)
    start_clone(hosts, 2)
    if original == "starts-later":
        until(lambda: "waits for a member to reach it" in hosts.log(4), TIMEOUT, "the clone is silent")
        hosts.start(2)
    until_aside(hosts)
    if hosts.is_serve:
        until(lambda: accepts(hosts.gateway_port("d")), TIMEOUT, "the clone listens again")
        assert hosts.post("to-the-clone", to="d").status == 503
    hosts.stop(3)
    assert hosts.post("needs-the-original").status == 200
    assert "went back" not in hosts.log(1) + hosts.log(3)


def test_a_clone_from_before_the_growth_leaves_the_first_host_its_vote(start_cluster, kind):
    hosts = start_cluster(kind)
    for node in (2, 3):
        hosts.run("member", "add", str(node), "--address", hosts.address(node))
    hosts.stop(1)
    shutil.copytree(hosts.data(1), hosts.data(4))
    hosts.restart(1)
    hosts.grow(2, 3)
    hosts.make_leader(2)
    start_clone(hosts, 1)
    until_aside(hosts)
    hosts.stop(3)
    assert hosts.post("needs-the-original").status == 200
    hosts.close()


@pytest.mark.parametrize("kind", [ServeHosts])
def test_a_clone_records_no_backup(hosts):
    report = {"destination": "db2:/backup", "kind": "service"}
    hosts.call("POST", "/v1/cluster/backups", report | {"reason": "the disk is full"}, to="b")
    copy_second_host(hosts)
    # While the original is off, nothing shows that the clone is one.
    hosts.stop(2)
    hosts.start(4)
    hosts.until_serving(4)
    response = hosts.ask("POST", "/v1/cluster/backups", report | {"sequence": 1}, to="d")
    assert (response.status, "may be a copy" in response.body.decode()) == (503, True)
    assert "backup-failed" in [row["finding"] for row in hosts.status()["findings"]]
    hosts.start(2)
    until(
        lambda: hosts.has_leader("b") and hosts.ask("POST", "/v1/cluster/backups", report | {"sequence": 1}, to="b").status == 200,
        TIMEOUT,
        "the original records its backup",
    )


def test_a_disk_that_was_rolled_back_in_place_is_detected(hosts):
    copy_second_host(hosts)
    hosts.stop(2)
    shutil.rmtree(hosts.data(2))
    hosts.data(4).rename(hosts.data(2))
    hosts.start(2)
    until(lambda: hosts.view()[2].get("disk_went_back"), TIMEOUT, "the disk is refused")


@pytest.mark.parametrize("other", ["current", "previous-release"])
def test_two_hosts_start_cold_although_one_has_never_heard_of_the_other(start_cluster, kind, other):
    binary = BINARY if other == "current" else releases.program(releases.PREVIOUS)
    hosts = start_cluster(kind, binary=binary, binaries={5: BINARY})
    hosts.grow(2, 3)
    hosts.stop(3)
    hosts.grow(5)
    hosts.run("member", "delete", "2")
    assert hosts.post("before").status == 200
    hosts.close()
    for node in (3, 5):
        hosts.start(node)
    if not hosts.is_serve:
        hosts.start_gateway(5)
    hosts.until_serving(5)
    assert hosts.post("after", to="e").status == 200
    hosts.close()


@pytest.mark.parametrize("kind", [SeparateHosts])
def test_nodes_elect_a_leader_without_any_gateway(hosts):
    hosts.close()
    ports = {node: hosts.gateway_port(gateway_of(node)) for node in hosts.founders}
    for node, port in ports.items():
        hosts.start(node, "--http-listen", f"127.0.0.1:{port}")
    until(lambda: all(map(is_ready, ports.values())), TIMEOUT, "all nodes follow a leader")
    assert "refuse" not in "".join(hosts.running[node].said() for node in ports)


@pytest.mark.parametrize("leader", [1, 2])
def test_one_wrong_clock_makes_no_job_overdue(start_cluster, tmp_path, kind, leader):
    hosts, clock = start_cluster(kind), FakeClock(tmp_path / "clock")
    gateway = 1 if hosts.is_serve else "a"
    for member in {1, gateway}:
        hosts.restart(member, environment=clock.environment)
    hosts.run("monitor", "create", "job", "--query", "script:Sync", "--every", "10m", "--grace", "5m")
    until(lambda: "evaluating monitors" in hosts.log(gateway), TIMEOUT, "host 1 evaluates")
    hosts.grow(2, 3)
    hosts.make_leader(leader)
    hosts.run("run", "--script", "Sync", "--spool", tmp_path, "--", "true", token=hosts.token)
    # With only one other clock, the host would report half of the difference.
    clock.move(8)
    until(lambda: hosts.view()[1].get("clock_ahead_ms", 0) > 7_000, TIMEOUT, "it knows both other clocks")
    clock.move(2 * HOUR)
    until(lambda: hosts.view("b")[1].get("clock_ahead_ms", 0) > HOUR * 1_000, TIMEOUT, "the clock is found")
    date = hosts.ask("GET", "/health/live").header("date")
    assert abs(email.utils.parsedate_to_datetime(date).timestamp() - time.time()) < HOUR
    # A failure is evaluated after the jump, so a false alarm would be there by then.
    hosts.run("run", "--script", "Sync", "--spool", tmp_path, "--", "false", token=hosts.token, code=1)
    until(lambda: "failing" in hosts.run("incidents").stdout, TIMEOUT, "the failure is found")
    for node in (1, 2):
        assert "overdue" not in hosts.run("incidents", "--all", to=gateway_of(node)).stdout
    hosts.close()


def test_a_gateway_host_that_starts_with_a_wrong_clock_is_named_and_makes_no_job_overdue(start_cluster, tmp_path):
    cluster, clock = start_cluster(), FakeClock(tmp_path / "clock")
    cluster.run("monitor", "create", "job", "--query", "script:Sync", "--every", "10m", "--grace", "5m")
    cluster.run("run", "--script", "Sync", "--spool", tmp_path, "--", "true", token=cluster.token)
    clock.move(2 * HOUR)
    cluster.restart("a", environment=clock.environment)
    until(lambda: "evaluating monitors" in cluster.running["a"].said(), TIMEOUT, "the gateway evaluates")
    cluster.run("run", "--script", "Sync", "--spool", tmp_path, "--", "false", token=cluster.token, code=1)
    until(lambda: "failing" in cluster.run("incidents").stdout, TIMEOUT, "the failure is found")
    assert "overdue" not in cluster.run("incidents", "--all").stdout

    def clock_problems():
        return [row["problem"] for row in cluster.status()["findings"] if row["finding"] == "clock-apart"]

    (problem,) = clock_problems()
    assert "a gateway" in problem and "ahead" in problem
    clock.move(-2 * HOUR)
    assert clock_problems() == []
    cluster.close()
