"""Hosts that certify themselves: years of renewals, wrong clocks, failures, and the runbook for a theft."""

import os
import shutil
import signal
import subprocess
from pathlib import Path

import pytest
from support.fake_clock import DAY
from support.guides import guide
from support.harness import BINARY, require, until
from support.serve_hosts import SHARED_NAME, ServeHosts, gateway_of

UNTRUSTED = 60


def curl(hosts, authority, node=1, name=SHARED_NAME):
    """The exit code of curl, which shares the hosts' clock."""
    target = f"::127.0.0.1:{hosts.gateway_port(gateway_of(node))}"
    words = [require("curl"), "-sf", "--noproxy", "*", "--cacert", authority, "--connect-to", target]
    return subprocess.run(
        [*words, f"https://{name}/health/live"], env=os.environ | hosts.clock_variables(), capture_output=True, timeout=60, check=False
    ).returncode


def until_trusted(hosts, authority, node=1):
    until(lambda: curl(hosts, authority, node) == 0, 60, f"curl trusts host {node}", 0.2)


def clients_copy(hosts, name="trusted.pem"):
    return shutil.copy(hosts.data() / "tls/ca.pem", hosts.directory / name)


def findings(hosts):
    return [row for row in hosts.status()["findings"] if row["finding"] == "certificate-runs-out"]


def restart(hosts, node):
    hosts.stop(node)
    hosts.start(node)
    hosts.until_serving(node)


def test_running_hosts_renew_for_five_years_and_one_that_was_off_for_longer_returns(start_cluster):
    hosts = start_cluster(ServeHosts, fake_clock=True)
    hosts.grow(2, 3)
    authority = clients_copy(hosts)

    def are_renewed():
        rows = [row for name in "abc" for row in hosts.status(name)["certificates"]]
        return min(row["days_left"] for row in rows) > 60

    for days in (770, 770, 300):
        hosts.clock.move(days * DAY)
        until(are_renewed, 60, "all certificates are renewed", 0.2)
        for node in (1, 2, 3):
            assert curl(hosts, authority, node) == 0
            assert curl(hosts, authority, node, f"db{node}.example.test") == 0
        assert findings(hosts) == []
    hosts.stop(3)
    # This also passes the end of the peers' authority.
    hosts.clock.move(2_000 * DAY)
    restart(hosts, 3)
    assert hosts.post("after-ten-years", to="c").status == 200
    hosts.until_equal()


class TestOneHost:
    @pytest.fixture
    def host(self, start_cluster):
        with_clock = start_cluster(ServeHosts, fake_clock=True)
        yield with_clock
        with_clock.close()

    def test_certificates_follow_a_clock_that_is_corrected(self, host):
        authority = clients_copy(host)
        for days in (-0.9, 2_000, -2_000):
            host.clock.move(days * DAY)
            until_trusted(host, authority)
        host.clock.move(-100 * DAY)
        (finding,) = until(lambda: findings(host), 60, "the authority is not yet valid", 0.2)
        host.offline(*finding["problem"].split("`")[1].split()[1:])
        until_trusted(host, clients_copy(host))

    def test_a_failed_renewal_is_a_finding_and_prevents_no_start(self, host):
        authority, key = clients_copy(host), host.data() / "tls/ca.key"
        moved = key.rename(host.directory / "ca.key")
        host.clock.move(770 * DAY)
        restart(host, 1)
        (finding,) = findings(host)
        assert f"{key} is missing" in finding["problem"]
        assert finding["command"].split("'")[1] in host.log()
        assert curl(host, authority) == 0
        moved.rename(key)
        host.clock.move(100 * DAY)
        until_trusted(host, authority)
        until(lambda: not findings(host), 60, "the finding ends", 0.2)

    def test_the_remedy_for_an_old_authority_keeps_old_and_new_clients(self, host):
        old = clients_copy(host)
        host.clock.move(3_500 * DAY)
        until(lambda: len(findings(host)) == 1, 60, "only the authority is near its end", 0.2)
        assert "extended" in host.offline(*findings(host)[0]["command"].split()[1:]).stdout
        new = clients_copy(host, "new.pem")
        host.clock.move(DAY)
        until(lambda: not findings(host), 60, "the finding ends", 0.2)
        assert (curl(host, old), curl(host, new)) == (0, 0)
        host.clock.move(200 * DAY)
        assert (curl(host, old), curl(host, new)) == (UNTRUSTED, 0)


@pytest.mark.parametrize("name", ["10.0.0.1", "app"])
def test_curl_accepts_a_host_without_a_domain(start_cluster, name):
    host = start_cluster(serve=True, flags=("--host-name", name))
    assert curl(host, clients_copy(host), name=name) == 0


def test_wget_accepts_a_host_that_has_only_an_address(start_cluster):
    host = start_cluster(serve=True, flags=("--host-name", "127.0.0.1"))
    words = [require("wget"), "-qO-", "--no-proxy", "--ca-certificate", clients_copy(host)]
    assert subprocess.check_output([*words, f"https://127.0.0.1:{host.port}/health/live"], timeout=60) == b"live\n"


def follow(hosts, node, block, *copied):
    """Runs a block of the manual on a host, which first gets the `copied` files. Returns its directory."""
    home = hosts.directory / f"home-{node}"
    home.mkdir(exist_ok=True)
    for path in copied:
        subprocess.run(["cp", "-r", path, home], check=True)
    script, _, action = block.partition("systemctl ")
    script = script.replace("/var/lib/daybook", str(hosts.data(node))).replace("-o daybook", "")
    variables = {"PATH": f"{Path(BINARY).parent}:{os.environ['PATH']}", "DAYBOOK_DATA": str(hosts.data(node))}
    subprocess.run(["bash", "-ec", script], cwd=home, env=variables, timeout=60, check=True)
    if action.startswith("restart"):
        restart(hosts, node)
    elif action:
        reloads = hosts.log(node).count("reloaded the peer")
        os.kill(hosts.pid(node), signal.SIGHUP)
        until(lambda: hosts.log(node).count("reloaded the peer") > reloads, 60, f"host {node} reloads")
    return home


def test_the_runbook_locks_a_removed_host_out_while_the_cluster_takes_events(start_cluster):
    hosts = start_cluster(ServeHosts)
    hosts.grow(2, 3, 4)
    hosts.stop(4)
    hosts.run("member", "delete", "4")
    hosts.founders.remove(4)
    old = hosts.data(4) / "tls"
    hosts.start(
        "d", "--nodes", ",".join(f"{node}={hosts.address(node)}" for node in hosts.founders),
        *("--peer-ca", old / "peer-ca.pem", "--peer-certificate", old / "gateway.pem", "--peer-key", old / "gateway.key"),
    )
    hosts.until_ready("d")

    new = hosts.directory / "new-ca"
    hosts.offline("tls", "make-ca", "--dir", new)
    # The removed host trusts the new authority too, so the refusal below is the cluster's.
    (old / "peer-ca.pem").write_text((old / "peer-ca.pem").read_text() + (new / "ca.pem").read_text())
    os.kill(hosts.pid("d"), signal.SIGHUP)
    for node in hosts.founders:
        follow(hosts, node, guide("replace-peer-ca", "runbooks"), new)
        assert [hosts.post(f"{node}-{name}", to=name).status for name in "abc"] == [200] * 3

    follow(hosts, 1, guide("rm ca.key ca.pem", "tls"))
    for node in (2, 3):
        follow(hosts, node, guide("-o daybook ca.key", "tls"), hosts.data() / "tls/ca.key")
    keys = (follow(hosts, 1, guide("--drop-old", "runbooks")) / "new-keys").rename(hosts.directory / "new-keys")
    for node in hosts.founders:
        follow(hosts, node, guide("rm -r new-keys", "runbooks"), keys)
        assert hosts.post(f"restarted-{node}").status == 200
        assert (curl(hosts, clients_copy(hosts), node), curl(hosts, old / "ca.pem", node)) == (0, UNTRUSTED)
        for name in ("node/tlog-key", "genesis.target-key"):
            assert (hosts.data(node) / name).read_bytes() != (hosts.data(4) / name).read_bytes()
    hosts.until_equal()
    for node in hosts.founders:
        server = hosts.running[node]
        until(lambda server=server: "certificate verify failed" in server.said(), 60, f"host {node} refuses")
    until(lambda: not hosts.has_leader("d"), 60, "the old keys reach no node")
