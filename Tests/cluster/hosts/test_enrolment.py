"""`serve --cluster-hosts` with real processes. The area `containers` has the same with real engines."""

import functools
import json
import shutil
import socket
import ssl

import pytest
from support.fake_clock import DAY, FakeClock
from support.harness import until
from support.listed_hosts import SECONDS, SECRET, ListedHosts, name, names
from support.program import daybook
from support.wire import CREATE, event

ENROL = "/v1/cluster/enrol"


@pytest.fixture
def hosts(scratch):
    with ListedHosts(scratch / "hosts") as listed:
        yield listed
    assert not any(SECRET in log.read_text() for log in scratch.glob("hosts/logs/*"))


def form(hosts, **options):
    hosts.start(3, 2, 1, **options)
    hosts.until_members(1, 2, 3)
    assert not any((hosts.data(host) / "new-cluster").exists() for host in (1, 2, 3))
    hosts.post(2)
    for process in hosts.processes.values():
        assert "removed member" not in process.said() and "token reset" not in process.said()


def test_hosts_wait_for_all_others_and_then_form_one_cluster(hosts):
    hosts.start(1, 2)
    hosts.until_unready(1, f"{name(3)} does not answer")
    assert hosts.is_closed(1) and hosts.ask(1, "GET", "/health/live", waiting=True)[0] == 200
    assert "does not answer" in hosts.run(1, "health", code=3).stdout
    for changes, text in (
        ({"DAYBOOK_CLUSTER_SECRET": "a5" * 32}, "has another cluster secret"),
        ({"DAYBOOK_CLUSTER_HOSTS": names(3, 2, 1)}, "has another list of hosts"),
        ({"DAYBOOK_HOST_NAME": name(2)}, f"calls itself {name(2)}"),
    ):
        hosts.start(3, **changes)
        hosts.until_unready(1, text)
        hosts.kill(3)
    assert not list(hosts.directory.glob("data-*/genesis*"))
    hosts.start(3)
    hosts.until_members(1, 2, 3)
    assert set(hosts.voters(3)) == {name(1), name(2), name(3)}
    hosts.post(3)
    hosts.assert_has_all_events(1)
    assert len({(hosts.data(host) / "admin-token").read_text() for host in (1, 2, 3)}) == 3
    authority = daybook("tls", "show-ca", "--data", hosts.data(2)).stdout
    for host in (1, 2, 3):
        assert (
            hosts.ask(host, "GET", "/health/live", context=ssl.create_default_context(cadata=authority))[0]
            == 200
        )
    with socket.create_connection((name(1), hosts.port)) as plain:
        ssl.create_default_context(cadata=authority).wrap_socket(plain, server_hostname="localhost").close()
    until(lambda: hosts.run(2, "doctor", code=None).returncode == 0, SECONDS, "doctor finds nothing")

    # A member needs no secret, and a host without a majority is unready.
    hosts.kill(3)
    hosts.start(3, DAYBOOK_CLUSTER_SECRET=None)
    hosts.until_members(3)
    assert hosts.ask(3, "POST", ENROL, b"x")[0] == 404
    hosts.until_finding(1, "gateway-settings-differ", "DAYBOOK_CLUSTER_SECRET")
    hosts.kill(1, 2)
    hosts.until_unready(3, "")


def test_a_founder_takes_no_events_until_three_vote(hosts):
    # The third host's node cannot be reached, so it never gets a vote.
    hosts.start(1, 2)
    hosts.start(3, DAYBOOK_NODE_LISTEN=f"{name(9)}:{hosts.port + 1}")
    until(lambda: (hosts.data(2) / "admin-token").exists(), SECONDS, "the second host has joined")
    token = hosts.run(1, "token", "create", "--application", "planox2").stdout.strip()
    hosts.kill(1, 2)
    hosts.start(1, 2)
    for host in (1, 2):
        hosts.until_finding(host, "leader-not-serving", "until three hosts vote")
        status, body = hosts.ask(host, "POST", CREATE, json.dumps(event("early", token=token)))
        assert (status, b"until three hosts vote" in body) == (503, True)
        assert hosts.ask(host, "GET", "/health/ready")[0] == 503
        assert "until three hosts vote" in hosts.run(host, "status", code=3).stdout
    hosts.kill(3)
    hosts.start(3)
    hosts.until_members(1, 2, 3)
    hosts.post(1)
    hosts.assert_has_all_events(3)


def test_one_lost_volume_a_day_is_replaced(hosts):
    form(hosts)
    before = hosts.voters(2)
    old = hosts.lose_volume(1)
    hosts.start(1)
    hosts.until_members(1, 2, 3)
    assert hosts.voters(1) == before | {name(1): 4}
    hosts.until_finding(1, "volume-replaced", name(1))
    hosts.run(1, "token", "list", "--token-file", old / "admin-token", code=1)
    records = hosts.run(1, "replay", "--from", "0", "--resource", "administration").stdout
    assert "replaces node 1, whose volume was empty" in records
    hosts.post(1)

    hosts.lose_volume(2)
    hosts.start(2)
    remedy = f"daybook member delete {before[name(2)]}"
    hosts.until_unready(2, remedy)
    assert hosts.is_closed(2)
    for host in (1, 3):
        hosts.until_finding(host, "host-not-joined", remedy)
        others = [each for each in hosts.status(host)["findings"] if each.get("node") == before[name(2)]]
        assert others == []
    hosts.run(3, *remedy.split()[1:])
    hosts.until_members(1, 2, 3)
    hosts.assert_has_all_events(2)

    hosts.kill(1)
    hosts.start(1, DAYBOOK_DATA=str(old))
    until(lambda: "serves no clients" in hosts.processes[1].said(), SECONDS, "the old volume is excluded")
    assert "{" not in hosts.run(1, "health", code=3).output
    hosts.post(2)
    hosts.assert_has_all_events(3)


def test_two_lost_volumes_wait_for_a_restore(hosts):
    form(hosts)
    until(lambda: len({node["applied"] for node in hosts.status(3)["nodes"]}) == 1, SECONDS, "all are level")
    hosts.kill(3)
    hosts.lose_volume(1)
    old = hosts.lose_volume(2)
    hosts.start(1, 2)
    hosts.until_unready(1, f"{name(3)} does not answer")
    hosts.start(3)
    hosts.until_unready(1, "daybook restore")
    for host in (1, 2):
        hosts.until_finding(3, "host-not-joined", f"{name(host)} has an empty volume")
    assert "systemctl" not in json.dumps(hosts.status(3)["findings"])
    hosts.kill(2, 3)
    data = hosts.data(3)
    daybook(
        "restore",
        data,
        "--data",
        data,
        "--replace",
        "--keep-tokens",
        "--members",
        f"1={name(3)}:{hosts.port + 1}",
    )
    shutil.rmtree(hosts.data(2))
    old.rename(hosts.data(2))
    hosts.start(2)
    until(lambda: hosts.ask(2, "GET", "/health/live")[0] == 200, SECONDS, "the old store runs")
    hosts.start(3)
    hosts.until_unready(3, "another one still has the old store")
    hosts.until_finding(2, "host-not-joined", "the store of another cluster")
    hosts.lose_volume(2)
    hosts.start(2)
    hosts.until_members(1, 2, 3)
    hosts.assert_has_all_events(1)


def test_backups_run_every_night_and_prevent_a_second_founding(hosts, scratch):
    clock = FakeClock(scratch / "clock")

    def recorded():
        return {
            place["host"] for place in hosts.status(1)["backups"]["destinations"] if place.get("succeeded_at")
        }

    form(hosts, backs_up=True, **clock.environment)
    until(lambda: recorded() == {name(1), name(2), name(3)}, SECONDS, "each host has made its first backup")
    hosts.post(1)
    first = set(hosts.backups(2).glob("2*"))
    clock.move(DAY)
    until(
        lambda: (hosts.backups(2) / "latest").resolve() not in first, SECONDS, "the next night has a backup"
    )
    for host in (1, 2, 3):
        hosts.lose_volume(host)
    shutil.rmtree(hosts.backups(1))
    hosts.start(1, 2, 3, backs_up=True, **clock.environment)
    hosts.until_unready(1, ", which has the newest backup")
    # The waiting host notices the store, so it need not be stopped.
    words = ("restore", hosts.backups(2), "--data", hosts.data(2), "--replace", "--keep-tokens")
    daybook(*words, environment=clock.environment)
    hosts.until_members(1, 2, 3)
    hosts.assert_has_all_events(3)


def test_a_single_server_grows_and_keeps_its_plain_clients(hosts):
    image = {"DAYBOOK_CONTAINER": "true"}
    # A store without HTTPS, as earlier images founded it.
    hosts.start(2, DAYBOOK_CLUSTER_HOSTS=None, DAYBOOK_HOST_NAME=None)
    until(lambda: hosts.status(2).get("serves"), SECONDS, "the single server runs")
    hosts.token = hosts.run(2, "token", "create", "--application", "planox2").stdout.strip()
    hosts.kill(2)
    hosts.start(2, **image)
    hosts.post(2)
    hosts.start(1, 3, **image)
    hosts.until_members(1, 2, 3)
    hosts.assert_has_all_events(3)
    hosts.until_finding(1, "https-incomplete", f"{name(2)} has HTTPS")
    assert [
        each["subject"] for each in hosts.status(1)["findings"] if each["finding"] == "https-incomplete"
    ] == [name(2)]
    hosts.kill(3)
    assert hosts.until_finding(1, "node-silent", f"Restart the container {name(3)}.")["command"] == ""


def test_a_longer_list_grows_the_cluster_and_names_what_the_authority_lacks(hosts):
    form(hosts)
    # The authority permits 127.0.0.0/16.
    longer = {"DAYBOOK_CLUSTER_HOSTS": names(1, 2, 3, 4) + ",127.1.0.15"}
    for host in (1, 2, 3):
        hosts.kill(host)
        hosts.start(host, **longer)
        hosts.until_members(1, 2, 3)
    hosts.start(4, **longer)
    hosts.start(5, **longer, DAYBOOK_HOST_NAME="127.1.0.15", DAYBOOK_LISTEN=f"127.1.0.15:{hosts.port}")
    until(lambda: len(hosts.voters(1)) == 5, SECONDS, "five hosts vote")
    finding = hosts.until_finding(1, "https-incomplete", f"names on {name(1)}")
    daybook(*finding["command"].split()[1:])
    assert "--permit 127.1.0.15" in finding["command"]
    # A shorter list removes nobody.
    hosts.kill(4)
    hosts.start(4)
    hosts.until_members(4)
    assert len(hosts.voters(4)) == 5
    # Nor does a leader that has left the list, whose invitation nobody would fetch.
    for host in (1, 3):
        hosts.kill(host)
        hosts.start(host)
        hosts.until_members(1, 2, 3, 4)
    hosts.lose_volume(2)
    before = hosts.voters(4)
    until(
        lambda: hosts.run(4, "transfer", str(before[name(4)]), code=None).returncode == 0,
        SECONDS,
        "host 4 leads",
    )
    hosts.start(2)

    def outcome():
        findings = json.dumps(hosts.status(4).get("findings"))
        # An election may have made a listed host the leader.
        return "not on the list" in findings or hosts.ask(2, "GET", "/health/member")[0] == 200

    until(outcome, SECONDS, "the leader names the obstacle")
    assert "removed a member" not in hosts.processes[4].said()


def test_nobody_is_removed_while_the_last_removal_is_unknown(hosts):
    form(hosts)
    before = hosts.voters(1)
    tokens = {host: (hosts.data(host) / "admin-token").read_text() for host in (1, 2)}
    for host in tokens:
        (hosts.data(host) / "admin-token").write_text("lost\n")
    hosts.lose_volume(3)
    hosts.start(3)
    hosts.until_unready(3, "daybook token reset")
    for host, token in tokens.items():
        (hosts.data(host) / "admin-token").write_text(token)
    hosts.until_members(1, 2, 3)
    assert hosts.voters(1) == before | {name(3): 4}


def test_a_restore_onto_a_new_volume_takes_no_plain_http(hosts):
    hosts.start(1, backs_up=True, DAYBOOK_CLUSTER_HOSTS=None)
    until(lambda: (hosts.backups(1) / "latest").exists(), SECONDS, "the single server has a backup")
    hosts.kill(1)
    members = f"1={name(2)}:{hosts.port + 1}"
    daybook("restore", hosts.backups(1), "--data", hosts.data(2), "--replace", "--members", members)
    hosts.start(2, DAYBOOK_INSECURE_PLAIN_HTTP="true")
    shutil.rmtree(hosts.data(1))
    hosts.start(1, 3)
    hosts.until_members(1, 2, 3)
    assert "https-incomplete" not in json.dumps(hosts.status(2))


def test_the_waiting_hosts_name_the_one_with_the_newest_backup(hosts):
    hosts.start(1, DAYBOOK_CLUSTER_HOSTS=None)
    until(lambda: hosts.status(1).get("serves"), SECONDS, "the single server runs")
    for host in (1, 3, 2):
        hosts.run(1, "backup", hosts.backups(host), "--keep", "14")
    hosts.lose_volume(1)
    hosts.start(1, 2, 3, backs_up=True)
    for host in (1, 2, 3):
        hosts.until_unready(host, f"` on {name(2)}, which has the newest backup")


def test_a_backup_without_a_token_fails_aloud(hosts):
    hosts.start(1, DAYBOOK_CLUSTER_HOSTS=None)
    until(lambda: hosts.status(1).get("serves"), SECONDS, "the single server runs")
    hosts.kill(1)
    (hosts.data(1) / "admin-token").unlink()
    hosts.start(1, backs_up=True, DAYBOOK_CLUSTER_HOSTS=None)
    until(lambda: "If the token is lost" in hosts.processes[1].said(), SECONDS, "the backup names its cause")


@pytest.mark.parametrize(
    ("variables", "file", "has_store", "expected"),
    [
        ({}, "", False, "default"),
        ({}, "data = DIR/file", False, "file"),
        ({}, "data = DIR/file", True, "default"),
        ({"DAYBOOK_DATA": "DIR/variable"}, "data = DIR/file", True, "variable"),
    ],
)
def test_the_image_sets_only_defaults(scratch, variables, file, has_store, expected):
    (scratch / "default").mkdir()
    if has_store:
        (scratch / "default" / "identity").touch()
    (scratch / "node.conf").write_text(file.replace("DIR", str(scratch)) + "\n")
    environment = {key: value.replace("DIR", str(scratch)) for key, value in variables.items()}
    environment["DAYBOOK_DEFAULT_DATA"] = str(scratch / "default")
    shown = daybook("config", "node", "--config", scratch / "node.conf", environment=environment)
    assert str(scratch / expected) in shown.stdout


@pytest.mark.parametrize("has_store", [False, True])
def test_the_route_is_bounded_and_gives_nothing_without_the_secret(hosts, rng, has_store):
    if has_store:
        hosts.start(1, DAYBOOK_CLUSTER_HOSTS=None)
        until(lambda: hosts.status(1).get("serves"), SECONDS, "the single server runs")
        hosts.kill(1)
    hosts.start(1)
    ask = functools.partial(hosts.ask, 1, waiting=not has_store)
    until(lambda: ask("GET", "/health/live")[0] == 200, SECONDS, "the host answers")
    for size in (0, 1, 27, 28, 200, 4_096):
        assert ask("POST", ENROL, rng.randbytes(size))[0] == 403
    assert ask("POST", ENROL, bytes(4_097))[0] == 413
    # Requests in one write are faster than the limit on any machine.
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
    request = f"POST {ENROL} HTTP/1.1\r\nHost: x\r\nContent-Length: 1\r\n".encode()
    address = (name(1), hosts.port if has_store else hosts.port + 1)
    with context.wrap_socket(socket.create_connection(address, timeout=60)) as connection:
        connection.sendall((request + b"\r\nx") * 300 + request + b"Connection: close\r\n\r\nx")
        responses = b"".join(iter(lambda: connection.recv(65_536), b""))
    assert responses.count(b"HTTP/1.1 429") >= 100
    assert responses.count(b"HTTP/1.1 429") + responses.count(b"HTTP/1.1 403") == 301


@pytest.mark.parametrize(
    ("changes", "text"),
    [
        ({"DAYBOOK_CLUSTER_SECRET": "correct horse battery staple"}, "64 hexadecimal digits"),
        ({"DAYBOOK_CLUSTER_SECRET": SECRET + "0"}, "64 hexadecimal digits"),
        ({"DAYBOOK_CLUSTER_SECRET": None}, "openssl rand -hex 32"),
        ({"DAYBOOK_CLUSTER_HOSTS": names(1, 2)}, "takes 3 to 15 hosts"),
        ({"DAYBOOK_CLUSTER_HOSTS": names(1, 2, 2)}, "named twice"),
        ({"DAYBOOK_HOST_NAME": None}, "matches none of --cluster-hosts"),
        ({"DAYBOOK_LISTEN": f"{name(1)}:65535"}, "the next one for the node"),
    ],
)
def test_bad_settings_are_refused_before_anything_is_written(hosts, changes, text):
    process = hosts.spawn(1, **changes)
    assert process.wait() == 2
    assert text in process.said()
    assert "battery" not in process.said()
    assert not hosts.data(1).exists()


@pytest.mark.parametrize("encoding", ["utf-8-sig", "utf-16"])
def test_a_secret_file_may_come_from_windows(hosts, scratch, encoding):
    file = scratch / "secret"
    file.write_bytes(f"{SECRET.upper()}\r\n".encode(encoding))
    hosts.start(1)
    hosts.start(2, 3, DAYBOOK_CLUSTER_SECRET=None, DAYBOOK_CLUSTER_SECRET_FILE=str(file))
    until(lambda: (hosts.data(1) / "genesis").exists(), SECONDS, "the first host founds")
