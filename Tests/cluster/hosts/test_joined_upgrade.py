"""A cluster from release 0.5.0's `host join` is upgraded by the guide."""

import shutil
import ssl
import time

import pytest
from support.booted import CLIENT, DEADLINE_SECONDS, Network
from support.client_site import DATA, SETTINGS, ClientSite
from support.guides import guide
from support.harness import require, until
from support.invited_hosts import NAMES, SHARED_NAME
from support.machine import finished
from support.ntfy import ntfy_server

# A problem is sent after a minute.
MESSAGE_SECONDS = 80


def put_behind_nat(host):
    """The tests' own machine takes the host's address, and forwards both ports to a private one."""
    private = "ip address flush dev eth0; ip address add 10.0.1.3/24 dev eth0; ip route add default via 10.0.1.1"
    finished(["nsenter", "--target", host.holder, "--net", "sh", "-ec", private])
    router = f"""ip link set {host.port} nomaster; ip address add 10.0.1.1/24 dev {host.port}
        ip address add 10.0.0.3/24 dev switch; echo 1 > /proc/sys/net/ipv4/ip_forward"""
    finished(["sh", "-ec", router])
    rules = """table ip nat {
        chain in { type nat hook prerouting priority -100; iif switch ip daddr 10.0.0.3 dnat to 10.0.1.3; }
        chain out { type nat hook postrouting priority 100; ip saddr 10.0.1.3 snat to 10.0.0.3; }
    }"""
    finished([require("nft"), rules])


def lifetime_days(host):
    dates = host.run(f"openssl x509 -noout -dates -in {DATA}/tls/web.pem").splitlines()
    start, end = (ssl.cert_time_to_seconds(line.partition("=")[2]) for line in dates)
    return (end - start) / 86_400


def upgrade(site, package):
    posted = site.post("--retry-all-errors")
    for host in site.hosts:
        shutil.copy(package, host.home)
        host.run(guide("systemctl stop", "upgrading"))
    for host in site.hosts:
        host.run(guide("systemctl start", "upgrading"))
    assert f'"{posted}"' in site.hosts[0].until_done("daybook replay")


@pytest.mark.long_only
@pytest.mark.parametrize("kind", ["plain", "nat", "mixed"])
def test_clients_change_nothing_and_every_message_is_true(tmp_path, base_system, packages, kind):
    with Network(base_system, tmp_path, NAMES) as network, ntfy_server(tmp_path / "ntfy", CLIENT) as phone:
        site = ClientSite(network, packages.released_deb("0.5.0"))
        first, _, third = site.hosts
        site.reset()
        first.run(f"""echo DAYBOOK_SINK_ALLOW={CLIENT} >> {SETTINGS}; systemctl restart daybook-serve
            export DAYBOOK_TOKEN_FILE={DATA}/admin-token
            echo {phone.url("phone")} | daybook target create phone --kind ntfy
            daybook settings notify=ntfy:phone""")
        if kind == "mixed":
            site.use_company_certificate(first, SHARED_NAME)
        if kind == "nat":
            put_behind_nat(third)
        site.grow("--behind-nat")
        site.trust(site.own_authority, site.company.pem)
        authority = site.own_authority.read_text()
        assert lifetime_days(third) > 825

        upgrade(site, packages.deb)
        assert lifetime_days(third) < 825
        assert {host.run(f"cat {DATA}/tls/ca.pem") for host in site.hosts} == {authority}
        site.until_whole("failing" if kind == "mixed" else "usable")
        time.sleep(MESSAGE_SECONDS)
        if kind == "mixed":
            for message in until(lambda: phone.messages("phone"), DEADLINE_SECONDS, "the difference is told", 1):
                print(message)
                assert 'that trust only "Company" refuse' in str(message) and "resolved" not in str(message).lower()
        else:
            assert phone.messages("phone") == []
