"""Packaged hosts that would not come back, and others that come back unasked. The tests are one story, in order."""

import json
import time

import pytest
from support.booted import CLIENT, DEADLINE_SECONDS, Network
from support.client_site import DATA, SETTINGS, SHARED_LINES, ClientSite, status, until_found
from support.guides import guide
from support.harness import until
from support.invited_hosts import NAMES, SHARED_NAME
from support.name_server import NameServer
from support.ntfy import ntfy_server
from support.three_hosts import ADDRESSES, DB1, DB2, DB3


@pytest.fixture(scope="module")
def network(tmp_path_factory, base_system):
    with Network(base_system, tmp_path_factory.mktemp("returning"), NAMES) as network:
        yield network


@pytest.fixture(scope="module")
def phone(network):
    with ntfy_server(network.directory / "ntfy", CLIENT) as phone:
        yield phone


@pytest.fixture(scope="module")
def site(network, packages, phone):
    site = ClientSite(network, packages.deb)
    site.reset()
    site.hosts[0].run(f"""echo DAYBOOK_SINK_ALLOW={CLIENT} >> {SETTINGS}; systemctl restart daybook-serve
        echo {phone.url("phone")} | daybook target create phone --kind ntfy
        daybook settings notify=ntfy:phone
        daybook token create --kind admin --name spare""")
    site.grow()
    site.trust(site.own_authority)
    for host in site.hosts:
        host.run("systemctl enable daybook-serve ssh")
    site.until_whole("usable")
    return site


def until_warnings(host, *words):
    """Waits until there is one warning about a restart for each of the words, and no other."""

    def agree():
        found = [text for text in status(host)["warnings"] if "reboot" in text or "restart" in text]
        return len(found) == len(words) and all(word in text for word, text in zip(words, found, strict=True))

    until(agree, DEADLINE_SECONDS, f"{host.name} warns of {words}", 0.5)


def test_a_disabled_service_is_a_warning_on_every_host(site):
    for host in site.hosts[1:]:
        host.run("systemctl disable daybook-serve")
    for host in site.hosts:
        until_warnings(host, DB2, DB3)
    report = site.hosts[0].attempt("daybook doctor").stdout
    assert "All is well" not in report
    assert "would not start after a reboot" in site.hosts[0].run("daybook doctor --can-stop 3")
    for host in site.hosts[1:]:
        host.run(report.partition("Run there: ")[2].splitlines()[0])
    until_warnings(site.hosts[0])


def test_a_name_server_that_hangs_is_a_warning(site):
    host = site.hosts[2]
    with NameServer(CLIENT, ADDRESSES) as server:
        host.run(f"rm -f /etc/resolv.conf; echo nameserver {CLIENT} > /etc/resolv.conf; sed -i /^10.*db/d /etc/hosts")
        host.run("sed -i 's/^hosts:.*/hosts: files dns/' /etc/nsswitch.conf; systemctl restart daybook-serve")
        site.until_whole("usable")
        until_warnings(site.hosts[0])
        server.hangs = True
        until_warnings(site.hosts[0], f"({DB3}:7401) cannot look up {DB1}:7401, {DB2}:7401")
        assert "cannot look up" in site.hosts[0].run("daybook doctor --can-stop 3")
        server.hangs = False
        until_warnings(site.hosts[0])
        site.write_names(host)


def test_old_hosts_that_boot_after_a_restore_are_reported_by_both_sides(site, phone):
    *old, survivor = site.hosts
    events = [site.post()]
    survivor.until_done(f"grep -rq {events[0]} {DATA}/node")
    for host in old:
        host.cut_power()
    survivor.run(guide("daybook restore", "restore#a-majority-is-lost"))
    for host in (*site.hosts, site.desk):
        site.write_names(host, SHARED_LINES.splitlines(keepends=True)[2])
    events.append(site.post())
    known = len(phone.messages("phone"))

    for host in old:
        host.boot()
    booted = time.monotonic()
    events.append(site.post(f"--resolve {SHARED_NAME}:7400:{ADDRESSES[DB1]}"))
    assert events[-1] not in survivor.run("daybook replay")

    def told():
        texts = [f"{each['title']} {each['message']}" for each in phone.messages("phone")[known:]]
        return texts if all(any(words in text for text in texts) for words in ("but still runs", "has connected")) else None

    texts = until(told, DEADLINE_SECONDS, "both clusters send a message", 1)
    assert time.monotonic() - booted < 120
    print(*texts, sep="\n\n")
    replacement, returned = until_found(old[0], "cluster-replaced"), until_found(survivor, "old-cluster-runs")
    assert all(name in replacement["problem"] for name in (DB1, DB2)) and "db3" in replacement["problem"]
    assert all(ADDRESSES[name] in returned["problem"] for name in (DB1, DB2))
    for finding in (replacement, returned):
        assert finding["severity"] == "critical"
    reports = [host.attempt("daybook doctor") for host in site.hosts]
    assert [report.returncode for report in reports] == [1, 1, 1]
    for text in texts + [report.stdout for report in reports]:
        assert not any(words in " ".join(text.split()) for words in ("In DNS", "safe on", "systemctl restart"))

    # The second command runs on what the first has left, and does no harm.
    for finding in (returned, replacement):
        survivor.run(finding["command"] + "\nrm -r old-cluster")
        rows = [json.loads(line) for line in survivor.run("daybook replay 2> /dev/null").splitlines()]
        assert sorted(row["unique_id"] for row in rows) == events
    old[0].reboot()
    for host in old:
        assert host.attempt("systemctl is-active daybook-serve").stdout.strip() == "inactive"
    survivor.until_done("daybook status --json > status; ! grep old-cluster-runs status")
    for text in texts:
        assert all(words in text for words in ("disables daybook-serve", "daybook recover", "`daybook doctor` prints it"))
