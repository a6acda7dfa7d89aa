"""`host invite` and `host join` under real systemd, when things go wrong. The tests are one story, in order."""

import contextlib
import json
import shutil
import socket
import ssl
from concurrent.futures import ThreadPoolExecutor

import pytest
from support.booted import CLIENT, Network
from support.fake_clock import faketime_library
from support.harness import require
from support.machine import finished
from support.preload import build_library
from support.single_host import ADMINISTRATOR, DEFAULT_DIRECTORY
from support.three_hosts import ADDRESSES, DB1, DB2, DB3, DESK, HOSTS

DATA = "/var/lib/daybook"
SETTINGS = "/etc/daybook/serve.conf"
INVITE = f"daybook host invite {DB2} {DB3} --name {DESK}"
JOIN = "daybook host join < /line"
SURVIVES = "survives the loss of any one host.\n"
POST = "daybook run --script job --token-file token --to http://127.0.0.1:7400 -- true"


@pytest.fixture(scope="module")
def hosts(tmp_path_factory, base_system, packages, upgraded_release):
    """Three hosts as the README installs them. The first was upgraded, and it and the third have an event."""
    require("nft")
    desk = tmp_path_factory.mktemp("invitations")
    build_library(desk, "kill_once")
    with Network(base_system, desk, ADDRESSES) as network:
        found = {name: network.new_host(name) for name in HOSTS}
        for name, host in found.items():
            shutil.copy(desk / "kill_once.so", host.path("/"))
            host.install(packages.released_deb(upgraded_release) if name == DB1 else packages.deb)
            host.run("systemctl enable --now daybook-serve")
            if name != DB2:
                host.until_done(f"daybook token create --application planox2 --out token {ADMINISTRATOR}")
                host.run(POST)
        found[DB1].install(packages.deb)
        found[DB1].run(f"""mkdir /etc/daybook/secrets
            echo 'a secret' > /etc/daybook/secrets/siem
            printf 'DAYBOOK_SINK_SECRETS=/etc/daybook/secrets\\nDAYBOOK_COMPACT_EVERY=7d' >> {SETTINGS}
            systemctl restart daybook-serve""")
        found[DB2].until_done(f"test -e {DEFAULT_DIRECTORY}/latest")
        yield found


def refused(host, script, code, *words):
    done = host.attempt(script)
    assert done.returncode == code and all(word in done.stdout for word in words), done.stdout


def members(host):
    rows = json.loads(host.run(f"daybook member list --json {ADMINISTRATOR}"))["members"]
    return {row["id"]: row["member"] for row in rows}


def events(host):
    return host.run(f"""curl -fsS -H "Authorization: Bearer $(cat {DATA}/admin-token)" \
        http://127.0.0.1:7400/v1/events?resource=all""")


def hand_out(hosts, output):
    for line in output.splitlines():
        if line.startswith("daybook-invitation:"):
            hosts[line.split(":")[1]].path("/line").write_text(line + "\n")


def killed_at_each_step(host, command, least, between=":"):
    """Repeats a command that is killed one step later each time, and returns the last run's output."""
    host.run("mkdir -m 777 /tmp/steps")
    for kills in range(80):
        done = host.attempt(f"LD_PRELOAD=/kill_once.so {command} || exit")
        if done.returncode != 137:
            assert done.returncode == 0 and kills >= least, done.stdout
            return done.stdout
        host.run(between)
    raise AssertionError("the command makes no progress")


@contextlib.contextmanager
def closed_node_port(host):
    nft = ["nsenter", "--target", host.holder, "--net", "nft"]
    rule = "type filter hook input priority 0; tcp dport 7401 drop;"
    finished([*nft, f"table ip wall {{ chain input {{ {rule} }}; }}"])
    try:
        yield
    finally:
        finished([*nft, "delete table ip wall"])


def test_a_refused_invite_changes_nothing(hosts):
    host = hosts[DB1]
    before = host.path(SETTINGS).read_text()
    refused(host, f"daybook host invite {DB2} db3.exmaple.test", 1, "db3.exmaple.test:7401: ")
    refused(host, f"daybook host invite {DB1}", 1, "is this host")
    refused(host, f"runuser -u daybook -- {INVITE}", 4, "as root")
    for words in ("--replace", "''", "a" * 300, f"{DB2} {DB2}", "a:1", "--name ''", "--host-name $'a\\nb'"):
        refused(host, f"daybook host invite {words}", 2)
    for command in (INVITE, "daybook host join"):
        script = f"touch /etc/daybook/genesis; trap 'rm /etc/daybook/genesis' EXIT; {command}"
        refused(host, script, 1, "setup --add-host")
    assert host.path(SETTINGS).read_text() == before
    assert not host.path(f"{DATA}/tls").exists()
    assert members(host) == {1: "voter"}


def test_invite_follows_no_link_of_the_service(hosts):
    host = hosts[DB1]
    host.run(f"mkdir /etc/private; runuser -u daybook -- ln -s /etc/private {DATA}/tls")
    done = host.attempt(INVITE)
    assert (done.returncode, host.run(f"rm {DATA}/tls; ls /etc/private")) == (4, ""), done.stdout


def test_invite_can_be_killed_and_repeated_and_local_clients_go_on(hosts):
    host = hosts[DB1]
    before = host.path(SETTINGS).read_text()
    hand_out(hosts, killed_at_each_step(host, INVITE, 6))
    after = host.path(SETTINGS).read_text()
    assert after.startswith(before + "\n")
    output = host.run(INVITE)
    refused(hosts[DB2], JOIN, 1, "invit")
    hand_out(hosts, output)
    assert host.path(SETTINGS).read_text() == after
    assert members(host) == {1: "voter", 2: "learner", 3: "learner"}
    host.run(POST.replace("job", "later"))
    assert '"later"' in events(host)


def test_a_server_with_another_key_gets_no_byte(hosts):
    host = hosts[DB2]
    host.run(f"daybook tls make-ca --dir /tls; daybook tls issue --dir /tls --web --host {DB1}")
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(host.path(f"/tls/web-{DB1}.pem"), host.path(f"/tls/web-{DB1}.key"))
    script = f"cp /etc/hosts .; trap 'cp hosts /etc' EXIT; sed -i 's/.* {DB1}/{CLIENT} {DB1}/' /etc/hosts; {JOIN}"
    with socket.create_server((CLIENT, 7400)) as listener, ThreadPoolExecutor() as pool:
        listener.settimeout(60)
        joining = pool.submit(refused, host, script, 3, "TLS", "must lead to the inviting host")
        with listener.accept()[0] as connection, pytest.raises(OSError):
            context.wrap_socket(connection, server_side=True)
        joining.result()


def test_a_refused_join_uses_no_line_and_stops_no_server(hosts):
    host = hosts[DB2]
    refused(host, "daybook host join", 2, "not an invitation")
    refused(host, "head -c 100 /line | daybook host join", 2, "copy the whole line")
    refused(host, "daybook host join $(cat /line) &> said", 2)
    shutil.copy(hosts[DB3].path("/line"), host.path("/other"))
    refused(host, "daybook host join < /other", 1, DB3, "--behind-nat")
    shutil.copy(faketime_library(), host.path("/faketime.so"))
    # The flag passes the check of the name, so the clock is the next obstacle.
    script = "LD_PRELOAD=/faketime.so FAKETIME=+1h daybook host join --behind-nat < /other"
    refused(host, script, 1, "clock", "ahead of")
    with closed_node_port(hosts[DB1]):
        refused(host, JOIN, 3, f"{DB1}:7401: no answer")
    refused(hosts[DB3], JOIN, 1, "a store with events")
    assert '"job"' in events(hosts[DB3])
    assert members(host) == {1: "voter"}
    assert "members/join" not in events(hosts[DB1])


def test_join_can_be_killed_and_repeated_and_moves_an_unused_store_aside(hosts):
    host = hosts[DB2]
    host.run(f"""echo DAYBOOK_COMPACT_EVERY=30d >> {SETTINGS}
        mkdir /etc/private; runuser -u daybook -- ln -s /etc/private {DATA}/tls""")
    identity = host.path(f"{DATA}/node/identity").read_bytes()
    # A reboot would start the server on the half-made directory.
    start = f"""if [ -e {DATA}/joining -a ! -e {DATA}/genesis ]; then
        timeout 20 runuser -u daybook -- daybook serve --data {DATA} || [ $? != 124 ]; fi"""
    output = killed_at_each_step(host, JOIN, 15, start)
    assert f"waits for {DB3}" in output and "survives" not in output
    assert members(host) == {1: "voter", 2: "learner", 3: "learner"}
    assert host.path(f"{DATA}/before-join/node/identity").read_bytes() == identity
    assert host.run(f"ls /etc/private; find {DATA} ! -user daybook") == ""
    script = f". {SETTINGS}; echo $DAYBOOK_COMPACT_EVERY; runuser -u daybook cat $DAYBOOK_SINK_SECRETS/siem"
    assert host.run(script) == "30d\na secret\n"
    assert host.run(f"daybook token list {ADMINISTRATOR}").count("node 2") == 1


def test_the_joined_host_backs_up_the_cluster_and_no_key(hosts):
    host = hosts[DB2]
    host.until_done(f"test -e {DEFAULT_DIRECTORY}/latest")
    host.run(f"daybook verify {DEFAULT_DIRECTORY}/before-join")
    cluster = json.loads(hosts[DB1].run(f"daybook status --json {ADMINISTRATOR} || true"))["cluster_id"]
    assert host.run(f"grep -L {cluster} {DEFAULT_DIRECTORY}/2*/backup || true") == ""
    script = f"""grep -hE '.{{40}}' {DATA}/tls/*.key {DATA}/genesis.*-key > secrets
        grep -rlFf secrets --exclude tlog-key {DATA}/node {DEFAULT_DIRECTORY} || true"""
    assert host.run(script) == ""


def test_a_closed_port_is_named_and_the_same_line_then_finishes(hosts):
    host = hosts[DB3]
    host.run(f"systemctl stop daybook-serve; mv {DATA} /var/lib/earlier")
    with closed_node_port(host):
        refused(host, JOIN, 3, f"cannot reach this host at {DB3}:7401: ")
        assert members(hosts[DB1]) == {1: "voter", 2: "learner", 3: "learner"}
    assert host.run(JOIN).endswith(SURVIVES)
    assert hosts[DB2].run(JOIN).endswith(SURVIVES)


def test_a_survivor_replaces_only_a_host_that_is_gone(hosts):
    first, survivor = hosts[DB1], hosts[DB3]
    replace = f"daybook host invite --replace {DB1}"
    refused(survivor, replace, 1, "still answers")
    first.run("systemctl stop daybook-serve")
    survivor.until_done(f"daybook member list {ADMINISTRATOR} | grep '{DB1}:7401 *no'")
    refused(survivor, f"daybook host invite {DB1}", 1, "--replace")
    refused(survivor, f"daybook host invite --replace {DESK}", 1, "not a member")
    # An interrupted replacement has got this far.
    survivor.run(f"daybook member delete 1 {ADMINISTRATOR}")
    assert "keeps the cluster's keys" in survivor.run(replace)
    hand_out(hosts, survivor.run(replace))
    refused(first, JOIN, 1, "holds node 1")
    first.run(f"rm -r {DATA}/node")
    assert first.run(JOIN).endswith(SURVIVES)
    assert members(first) == {2: "voter", 3: "voter", 4: "voter"}
    assert '"later"' in events(first)
