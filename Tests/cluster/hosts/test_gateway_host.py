"""The manual's storage nodes behind a gateway host, on hosts with real systemd. The tests are one story, in order."""

from pathlib import Path

import pytest
from support.booted import CLIENT, DEADLINE_SECONDS, Network
from support.guides import guide
from support.harness import ROOT, until
from support.ntfy import ntfy_server
from support.three_hosts import ADDRESSES, DB1, DB3, HOSTS

PAGE = "docs/reference/manual-clusters.md#storage-nodes-behind-a-gateway"
SCRIPTS = Path(ROOT, "docs/examples/gateway-hosts")
GATEWAY = "audit.example.com"
DESK = "desk.example.com"


@pytest.fixture(scope="module")
def hosts(tmp_path_factory, base_system, packages):
    names = ADDRESSES | {DESK: "10.0.0.8"}
    with Network(base_system, tmp_path_factory.mktemp("gateway-host"), names) as network:
        hosts = {name: network.new_host(name) for name in names}
        for host in hosts.values():
            host.run("systemctl enable --now ssh")
            host.install(packages.deb)
        hosts[DESK].run((SCRIPTS / "set-up.sh").read_text())
        yield hosts


def administer(hosts, script):
    return hosts[DESK].until_done("cd cluster\n" + guide("DAYBOOK_TO", PAGE).splitlines()[0] + "\n" + script)


def test_the_recipe_ends_with_a_cluster_that_is_well(hosts):
    hosts[DESK].until_done("cd cluster\n" + guide("DAYBOOK_TO", PAGE))
    assert "3 nodes" in administer(hosts, "daybook doctor")


def test_each_host_has_only_its_own_secrets(hosts):
    def files(name):
        return {file.name for file in hosts[name].path("/etc/daybook").iterdir() if file.suffix != ".conf"}

    for name in HOSTS:
        assert files(name) == {"ca.pem", "genesis", "node.pem", "node.key"}
        assert hosts[name].path("/var/lib/daybook/node/tlog-key").exists()
    assert files(GATEWAY) == {"ca.pem", "genesis", "genesis.target-key", "gateway.pem", "gateway.key", "web.pem", "web.key"}
    assert list(hosts[GATEWAY].path("/var/lib/daybook").iterdir()) == []


def test_the_gateway_sends_to_a_stored_target(hosts, tmp_path):
    hosts[GATEWAY].run(f"echo DAYBOOK_SINK_ALLOW={CLIENT} >> /etc/daybook/gateway.conf; systemctl restart daybook-gateway")
    with ntfy_server(tmp_path / "ntfy", CLIENT) as phone:
        administer(hosts, f"echo {phone.url('phone')} | daybook target create phone --kind ntfy")
        administer(hosts, "daybook target test phone")
        assert until(lambda: phone.messages("phone"), DEADLINE_SECONDS, "the message arrives")


def test_doctor_on_the_hosts_gives_true_hints(hosts):
    report = hosts[GATEWAY].attempt("daybook doctor").stdout
    assert "`daybook init cluster` wrote it" in report
    report = hosts[DB1].attempt("DAYBOOK_TOKEN=any daybook doctor").stdout
    assert "--to" in report and "daybook serve" not in report


def test_disabled_services_are_warnings(hosts):
    units = {DB3: "daybook-node", GATEWAY: "daybook-gateway"}
    for name, unit in units.items():
        hosts[name].run(f"systemctl disable {unit}")
        administer(hosts, f"daybook doctor | grep 'Warning: .*systemctl enable {unit}'")
        hosts[name].run(f"systemctl enable {unit}")
    assert "systemctl" not in administer(hosts, "daybook doctor > report; ! grep -q reboot report && cat report")


def test_renewed_certificates_and_all_hosts_survive_a_reboot(hosts):
    files = [hosts[name].path("/etc/daybook/node.pem") for name in HOSTS]
    files += [hosts[GATEWAY].path(f"/etc/daybook/{name}.pem") for name in ("gateway", "web")]
    before = [file.read_text() for file in files]
    hosts[DESK].run("cd cluster; export DAYBOOK_WITHIN=3650\n" + (SCRIPTS / "renew.sh").read_text())
    assert not {file.read_text() for file in files} & set(before)
    for name in (*HOSTS, GATEWAY):
        hosts[name].reboot()
    assert "3 nodes" in administer(hosts, "daybook doctor")
