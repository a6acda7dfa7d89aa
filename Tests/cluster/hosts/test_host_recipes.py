"""A packaged cluster's administrator follows the guides and findings. The tests are one story, in order."""

import contextlib
import re
import socket

import pytest
from support.booted import DEADLINE_SECONDS, Network
from support.client_site import DATA, SETTINGS, SHARED_LINES, ClientSite, nft, status, until_found
from support.guides import guide, replaced
from support.harness import until
from support.invited_hosts import COPY, NAMES, SHARED_NAME
from support.machine import enter_network, own_network
from support.outbound import Certificate, Endpoint, Tinyproxy
from support.three_hosts import DB1, DB2, DB3


@pytest.fixture(scope="module")
def site(tmp_path_factory, base_system, packages):
    with Network(base_system, tmp_path_factory.mktemp("recipes"), NAMES) as network:
        site = ClientSite(network, packages.deb)
        site.reset()
        # Hosts with keepalived have this.
        with inside(site.hosts[0]), open("/proc/sys/net/ipv4/ip_nonlocal_bind", "w") as setting:
            setting.write("1")
        site.grow()
        site.trust(site.own_authority)
        yield site


@contextlib.contextmanager
def inside(host):
    """Servers that start in the block listen on the host's loopback."""
    with own_network():
        enter_network(host.holder)
        yield


def said(host, command):
    return " ".join(host.attempt(command).stdout.split())


def test_root_administers_and_reads_with_the_token_of_the_server(site):
    assert site.post() in site.hosts[1].run("daybook member list; daybook replay")


@pytest.mark.parametrize(
    "command",
    [
        *(f"DAYBOOK_{name}= daybook replay" for name in ("TOKEN", "TOKEN_FILE", "AS", "TO")),
        "daybook replay --to http://127.0.0.1:7400",
        "DAYBOOK_TO=http://127.0.0.1:7400 daybook replay",
        "DAYBOOK_ADDRESS_FILE=/tmp/other daybook replay",
        "runuser -u daybook -- daybook replay",
        "echo {} | daybook append -",
        "daybook run --script job --spool spool -- true",
        "mkdir -p logs; touch logs/Event.log; daybook collect filemaker logs --time-zone UTC",
    ],
)
def test_all_other_commands_need_a_token(site, command):
    assert "no token" in said(site.hosts[0], command)


def test_the_token_does_not_go_to_whoever_takes_the_port(site):
    host = site.hosts[2]
    host.run("systemctl stop daybook-serve; echo http://127.0.0.1:7400 > /run/daybook-serve/address")
    with inside(host), socket.create_server(("127.0.0.1", 7400)) as stranger:
        assert "systemctl restart daybook-serve" in said(host, "daybook doctor")
        assert "has stopped" in said(host, "daybook token list")
        stranger.setblocking(False)
        with pytest.raises(BlockingIOError):
            stranger.accept()
    host.run("systemctl start daybook-serve")
    site.until_whole("usable")


def test_a_firewall_that_spares_only_the_open_links_is_found(site):
    rule = "type filter hook input priority 0; tcp dport 7401 tcp flags syn drop;"
    nft(site.hosts[1], f"table ip wall {{ chain input {{ {rule} }}; }}")
    assert [until_found(host, "link-down")["host"] for host in site.hosts] == [DB2] * 3
    nft(site.hosts[1], "flush ruleset")
    site.hosts[1].until_done("daybook doctor")


def test_the_recipes_send_a_heartbeat_through_a_proxy(site):
    host, other = site.hosts[:2]
    context = Certificate.make(site.directory, "pulse", site.company, "IP:127.0.0.1").context()
    before = host.path(SETTINGS).read_text()
    host.path("/etc/daybook/company-ca.pem").write_text(site.company.pem.read_text())
    with (
        inside(host),
        Endpoint(context) as service,
        Tinyproxy(site.directory, [service.port], ("USER", "PASSWORD")) as proxy,
    ):
        host.run(f"printf 'DAYBOOK_SINK_%s\\n' ALLOW=127.0.0.1 CA=/etc/daybook/company-ca.pem >> {SETTINGS}")
        host.run(guide("daybook config", "installing"))
        host.until_done(f"echo {service.url()} | daybook target create pulse --kind json")
        host.run(guide("HEARTBEAT", "monitors"))
        until(lambda: service.requests, DEADLINE_SECONDS, "a heartbeat arrives", 0.2)
        host.run(replaced(guide("OUTBOUND_PROXY", "sinks"), {"http://proxy.example.com:3128": proxy.url}))
        until(lambda: service.requests[-1].peer == proxy.SOURCE, DEADLINE_SECONDS, "it takes the proxy", 0.2)
        # Each host knows of the others' problems.
        assert f"DAYBOOK_SINK_ALLOW in {SETTINGS}" in until_found(host, "target-unreadable")["meaning"]
        assert until_found(other, "gateway-settings-differ")["host"] == DB1
    host.path(SETTINGS).write_text(before)
    host.run("systemctl restart daybook-serve")
    host.until_done("daybook target delete pulse")


def test_a_member_gets_its_lost_settings_back_and_takes_a_new_name(site):
    host = site.hosts[1]
    host.run(f": > {SETTINGS}; systemctl restart daybook-serve")
    host.run(until_found(host, "host-excluded")["command"])
    site.until_whole("usable")
    assert "Nothing was changed" in said(host, "daybook host invite --host-name renamed.example.com")
    for each in site.hosts:
        site.write_names(each, SHARED_LINES + "10.0.0.2 renamed.example.com\n")
    for name in ("renamed.example.com", DB2):
        host.run(f"daybook host invite --host-name {name}")
        site.until_whole("usable")
        assert status(host)["nodes"][1]["address"] == f"{name}:7401"


def test_a_removed_host_serves_nobody_and_its_number_is_not_used_again(site):
    first, _, removed = site.hosts
    removed.run("daybook member delete 3")
    site.write_names(site.desk, f"10.0.0.3 {SHARED_NAME}\n{SHARED_LINES}")
    for command in (":", "systemctl restart daybook-serve"):
        removed.run(command)
        assert "was removed" in until_found(removed, "host-excluded")["problem"]
        site.desk.run(f"curl -k https://{DB3}:7400 || test $? = 7")
        site.post()
    assert "was removed" in said(removed, "daybook backup /tmp/backup --wait 1")
    first.run(f"daybook host invite {COPY}")
    assert [node["id"] for node in status(first)["nodes"]] == [1, 2, 4]
    first.run(f"daybook member delete 4; daybook member add 3 --address {DB3}:7401")
    first.run("daybook member promote 3")
    removed.run(f"daybook token reset --data {DATA} --wait 60")
    site.until_whole("usable")


def test_the_advice_leads_from_a_lost_majority_to_three_hosts(site):
    survivor, earlier = site.hosts[2], site.post()
    survivor.until_done(f"grep -rq {earlier} {DATA}/node")
    for host in site.hosts:
        host.cut_power()
    survivor.boot()
    report = said(survivor, "daybook doctor")
    assert DB1 in report and DB2 in report
    heading, page = re.findall(r'see "(.*?)" in (\S+\.md)', report)[0]
    survivor.run(f"grep '^## {heading}$' {page}")
    assert "daybook doctor" in said(survivor, f"daybook host invite --replace {DB1}")
    assert DB1 not in said(survivor, f"DAYBOOK_TOKEN={site.token} daybook status")
    survivor.run(guide("daybook restore", "restore#a-majority-is-lost"))
    site.post()
    site.hosts[:2] = [site.new_host(name) for name in (DB1, DB2)]
    assert "survives the loss" in site.join(survivor.run(f"daybook host invite {DB1} {DB2}"), *site.hosts[:2])
    survivor.cut_power()
    site.post()
    assert earlier in site.hosts[0].run("daybook replay")
