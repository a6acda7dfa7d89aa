"""Whenever Daybook says that a host may be lost, a client of the shared name can still post."""

import itertools
import json
import re
from concurrent.futures import ThreadPoolExecutor

import pytest
from support.booted import Network
from support.client_site import DATA, SHARED_LINES, ClientSite, close_web_port, nft, status, until_found
from support.harness import until
from support.invited_hosts import NAMES, SHARED_NAME
from support.program import HANG_SECONDS
from support.single_host import ADMINISTRATOR
from support.three_hosts import DB1, DB2, DB3

CLAIM = "survives the loss of any one"
# For each kind of name: the domain that hosts have, the first host's flags, and its guests.
STARTS = {
    "short": ("", "", "db2 db3"),
    "full": (".example.com", "", f"{DB2} {DB3}"),
    "address": (".example.com", "--host-name 10.0.0.1", "10.0.0.2 10.0.0.3"),
}
CERTIFIED = {"own": None, "company": SHARED_NAME, "other-name": DB1}
CASES = list(itertools.product(STARTS, ("https-first", "at-once"), CERTIFIED, ("open", "closed")))


@pytest.fixture(scope="module")
def site(tmp_path_factory, base_system, packages):
    with Network(base_system, tmp_path_factory.mktemp("shared-name"), NAMES) as network:
        yield ClientSite(network, packages.deb)


def claimed_hosts(site, said=""):
    """The hosts of which any command on any host says that they may be lost."""
    for host in site.hosts:
        said += host.run(f"daybook status {ADMINISTRATOR}")
    questions = [(host, "doctor") for host in site.hosts]
    questions += [(host, f"doctor --can-stop {node}") for host in site.hosts for node in (1, 2, 3)]
    with ThreadPoolExecutor(len(questions)) as pool:
        replies = list(pool.map(lambda each: each[0].attempt(f"daybook {each[1]} {ADMINISTRATOR}"), questions))
    assert {reply.returncode for reply in replies} <= {0, 1, 3}
    said = " ".join(" ".join([said, *(reply.stdout for reply in replies)]).split())
    return [
        host
        for node, host in enumerate(site.hosts, 1)
        if CLAIM in said or "All is well" in said or f"Node {node} can be stopped" in said
    ]


def lose_each(site, hosts):
    for host in hosts:
        host.run("systemctl stop daybook-serve")
        site.post()
        host.run("systemctl start daybook-serve")
        site.until_whole()


def follow_advice(site):
    """Does what the first finding says, until there is none."""

    def examine():
        return json.loads(site.hosts[0].attempt("daybook doctor --json").stdout)["findings"]

    for _ in range(12):
        if not (findings := examine()):
            return
        print(finding := findings[0])
        host = site.hosts[finding["node"] - 1]
        if "Open the port in its firewall" in finding["meaning"]:
            nft(host, "flush ruleset")
        if f"for {SHARED_NAME} from its issuer, put it into /etc/daybook/company.pem" in finding["meaning"]:
            site.certify(host, SHARED_NAME)
        host.run(finding["command"].replace("daybook doctor", "daybook doctor || true"))
        site.until_whole()
        # A change on another host shows after a round of probes on each of the two.
        until(lambda finding=finding: finding not in examine(), HANG_SECONDS, "the finding ends", 0.5)
    raise AssertionError("the advice leads nowhere")


@pytest.mark.one_in(13)
@pytest.mark.parametrize(("start", "order", "certificate", "port"), CASES)
def test_every_claim_holds_and_the_advice_leads_to_one(site, start, order, certificate, port):
    (domain, flags, guests), first = STARTS[start], site.hosts[0]
    site.reset(domain)
    if name := CERTIFIED[certificate]:
        site.use_company_certificate(first, name)
    authority = site.company.pem if name else site.own_authority
    invite = f"daybook host invite {guests} --name {SHARED_NAME} {flags}"
    first.run(f"daybook host invite {flags}" if order == "https-first" else invite)
    site.trust(authority)
    if (refusal := first.attempt(invite)).returncode:
        assert start != "full" and "Give all clients the new ca.pem" in refusal.stdout, refusal.stdout
        first.run(re.findall("`(.*?)`", refusal.stdout)[0])
        site.trust(authority)
    if port == "closed":
        # One closed host cannot see its own fault, and two leave the clients none.
        for host in site.hosts[1 if order == "at-once" else 2 :]:
            close_web_port(host)
    said = site.join(first.run(invite), *site.hosts[1:])
    first.run(f"rm -rf backup; daybook backup backup {ADMINISTRATOR}")
    if port == "closed" or certificate == "other-name":
        lose_each(site, claimed := claimed_hosts(site, said))
        assert first not in claimed and "warning: " in said, said
        assert "Warning: " in first.until_done("daybook doctor --can-stop 1")
        follow_advice(site)
        site.until_whole("usable")
    else:
        assert CLAIM in said and "unchecked" not in said, said
    assert claimed_hosts(site) == site.hosts
    lose_each(site, site.hosts)


@pytest.mark.one_in(3)
def test_the_addresses_of_the_name_decide_what_is_checked(site):
    def point(lines):
        for host in site.hosts:
            site.write_names(host, lines)

    site.reset()
    point("")
    close_web_port(site.hosts[2])
    assert CLAIM not in site.grow()
    assert "Unless a proxy is in front" in site.hosts[0].run("daybook doctor")
    point(f"10.0.0.1 {SHARED_NAME}\n")
    assert f"leads only to {DB1}" in until_found(site.hosts[1], "shared-name-incomplete")["problem"]
    point(f"10.0.0.9 {SHARED_NAME}\n")
    site.use_company_certificate(site.hosts[1], SHARED_NAME)
    site.until_whole("unchecked")
    for command in ("status", "doctor", "doctor --can-stop 1"):
        assert "is unchecked" in site.hosts[0].until_done(f"daybook {command}")
    point(SHARED_LINES)
    nft(site.hosts[2], "flush ruleset")
    assert "append the missing one" in until_found(site.hosts[0], "host-unusable")["meaning"]
    for host in site.hosts:
        host.run(f"echo '{site.company.pem.read_text()}' >> {DATA}/tls/ca.pem")
        host.run(f"daybook tls renew --dir {DATA}/tls --permit audit.example.org")
    site.until_whole("usable")


@pytest.mark.one_in(2)
def test_a_certificate_that_was_renewed_on_one_host_is_found_on_the_others(site):
    first = site.hosts[0]
    site.reset()
    site.use_company_certificate(first, SHARED_NAME, age_days=3640)
    site.grow()
    site.certify(first, SHARED_NAME)
    first.run("systemctl reload daybook-serve")
    first.until_done(f"test $(daybook status | grep -Ec 'On ({DB2}|{DB3}): .*scp {DB1}:') = 2")
    follow_advice(site)
    assert len({host["expires_at"] for host in status(first)["clients"]["hosts"]}) == 1
    first.run("openssl genrsa -out /etc/daybook/company.key; systemctl reload daybook-serve")
    assert "a restart would fail" in until_found(site.hosts[1], "certificate-runs-out")["meaning"]
