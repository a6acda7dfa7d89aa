"""Clones, rolled-back disks and wrong clocks among the hosts of `daybook serve`."""

import email.utils
import shutil
import time

import pytest
from support.cluster import TIMEOUT
from support.fake_clock import HOUR, FakeClock
from support.harness import accepts, until
from support.serve_hosts import ServeHosts, gateway_of


@pytest.fixture
def hosts(start_cluster):
    hosts = start_cluster(ServeHosts)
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


@pytest.mark.parametrize("original", ["follows", "leads", "starts-later"])
def test_a_clone_leaves_its_original_the_vote(hosts, original):
    copy_second_host(hosts)
    hosts.make_leader(2 if original == "leads" else 1)
    # The clone was made to become a fourth host, so the members connect to it.
    hosts.run("member", "add", "4", "--address", hosts.address(4))
    if original == "starts-later":
        hosts.stop(2)
    hosts.start(4)
    if original == "starts-later":
        hosts.until_serving(4)
        hosts.start(2)
    until(lambda: "a copy of a host that still runs" in hosts.log(4), TIMEOUT, "the clone stands aside")
    until(lambda: accepts(hosts.gateway_port("d")), TIMEOUT, "the clone listens again")
    assert hosts.post("to-the-clone", to="d").status == 503
    hosts.stop(3)
    assert hosts.post("needs-the-original").status == 200
    assert "went back" not in hosts.log(1) + hosts.log(3)


def test_a_clone_from_before_the_growth_leaves_the_first_host_its_vote(start_cluster):
    hosts = start_cluster(ServeHosts)
    for node in (2, 3):
        hosts.run("member", "add", str(node), "--address", hosts.address(node))
    hosts.stop(1)
    shutil.copytree(hosts.data(1), hosts.data(4))
    hosts.restart(1)
    hosts.grow(2, 3)
    hosts.make_leader(2)
    hosts.start(4)
    until(lambda: "a copy of a host that still runs" in hosts.log(4), TIMEOUT, "the clone stands aside")
    hosts.stop(3)
    assert hosts.post("needs-the-original").status == 200
    hosts.close()


def test_a_disk_that_was_rolled_back_in_place_is_detected(hosts):
    copy_second_host(hosts)
    hosts.stop(2)
    shutil.rmtree(hosts.data(2))
    hosts.data(4).rename(hosts.data(2))
    hosts.start(2)
    until(lambda: hosts.view()[2].get("disk_went_back"), TIMEOUT, "the disk is refused")


def test_two_hosts_start_cold_although_one_has_never_heard_of_the_other(hosts):
    hosts.stop(3)
    hosts.grow(5)
    hosts.run("member", "delete", "2")
    assert hosts.post("before").status == 200
    hosts.close()
    for node in (3, 5):
        hosts.start(node)
    hosts.until_serving(5)
    assert hosts.post("after", to="e").status == 200


@pytest.mark.parametrize("leader", [1, 2])
def test_one_wrong_clock_makes_no_job_overdue(start_cluster, tmp_path, leader):
    hosts, clock = start_cluster(ServeHosts), FakeClock(tmp_path / "clock")
    hosts.restart(environment=clock.environment)
    hosts.run("monitor", "create", "job", "--query", "script:Sync", "--every", "10m", "--grace", "5m")
    until(lambda: "evaluating monitors" in hosts.log(1), TIMEOUT, "host 1 evaluates")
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
