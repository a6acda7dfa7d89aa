"""`daybook serve` as a member of a cluster, and beside the separate units."""

import shutil
import socket

import pytest
from support.cluster import SMALL_SEGMENTS, TIMEOUT
from support.files import flip, segments
from support.harness import until
from support.program import Daybook, daybook
from support.serve_hosts import ServeHosts, gateway_of
from support.wire import event

WRONG_UNIT = 78


def unique_ids(hosts, node):
    return {row["unique_id"] for row in hosts.ask("GET", "/v1/events", to=gateway_of(node)).lines}


def rewrite_archive(hosts, name):
    """Compacts, so that a node that is behind has to copy the archive and reopen its files."""
    for revision in "ab":
        hosts.append([event(f"{name}-{number}", notes=[revision]) for number in range(20)], hosts.token)
    hosts.seal()
    hosts.run("compact", "--wait")
    hosts.until_settled()


def as_unit(hosts, genesis, data=None):
    """The command line and variables of daybook-serve.service, with a single host's settings."""
    words = ("serve", "--data", data or hosts.data(), "--listen", f"127.0.0.1:{hosts.port}")
    return words, {"DAYBOOK_UNITS_GENESIS": str(genesis)}


class TestThreeHosts:
    @pytest.fixture(scope="class")
    @classmethod
    def hosts(cls, start_cluster):
        hosts = start_cluster(ServeHosts, flags=SMALL_SEGMENTS)
        assert hosts.status()["one_process"] is True
        rewrite_archive(hosts, "early")
        hosts.grow(2, 3)
        return hosts

    def test_each_gateway_knows_all_members_and_never_tries_the_address_in_the_genesis(self, hosts):
        for node in (1, 2, 3):
            status = hosts.status(gateway_of(node))
            assert status["serve"] and "one_process" not in status
            assert [row["address"] for row in status["nodes"]] == [hosts.address(each) for each in (1, 2, 3)]
            assert "early-0" in unique_ids(hosts, node)
        assert "127.0.0.1:7401" not in hosts.log(2) + hosts.log(3)

    def test_the_others_go_on_without_the_first_host_and_name_its_unit(self, hosts):
        hosts.kill(1)
        assert [hosts.post(f"without-{to}", to=to).status for to in "bc"] == [200, 200]

        def remedies():
            return [(row.get("host"), row["command"]) for row in hosts.status("b")["findings"]]

        until(lambda: ("127.0.0.1", "systemctl restart daybook-serve") in remedies(), TIMEOUT, "it is missed")
        report = hosts.run("doctor", to="ab", code=None).output
        assert "does not answer" in report and "daybook-gateway" not in report

    def test_the_unit_of_a_single_host_leaves_a_store_that_setup_has_grown(self, hosts):
        hosts.kill(1)
        words, variables = as_unit(hosts, hosts.genesis)
        assert "daybook-node" in daybook(*words, environment=variables, code=WRONG_UNIT).output
        hosts.restart(1)

    def test_a_host_that_missed_a_compaction_copies_the_archive_and_leads(self, hosts):
        assert hosts.stop(3) == 0
        rewrite_archive(hosts, "missed")
        hosts.start(3)
        hosts.until_equal()
        hosts.make_leader(3)
        assert hosts.post("reopened", to="c").status == 200
        assert hosts.running[3].said().count(f"listens address={hosts.address(3)}") > 1

    def test_a_damaged_log_is_repaired_from_the_peers(self, hosts):
        for name in ("to-be-damaged", "behind-it", "last"):
            assert hosts.post(name).status == 200
        hosts.until_equal()
        hosts.stop(2)
        for command in ("doctor", "verify"):
            assert "does not know" not in daybook(command, hosts.data(2)).output
        path = segments(hosts.files(2))[-1]
        with open(path, "rb") as file:
            flip(path, file.read().index(b"to-be-damaged"))
        assert "systemctl restart daybook-serve" in daybook("verify", hosts.data(2), code=1).output
        hosts.start(2)
        hosts.until_serving(2)
        assert "is whole again" in hosts.running[2].said()

    def test_a_separate_node_and_gateway_take_the_place_of_a_host(self, hosts):
        def certificate(name):
            tls = hosts.data(3) / "tls"
            own = ("--peer-certificate", tls / f"{name}.pem", "--peer-key", tls / f"{name}.key")
            return (*own, "--peer-ca", tls / "peer-ca.pem")

        hosts.stop(3)
        hosts.start("c", "--nodes", f"2={hosts.address(2)}", *certificate("gateway"))
        with Daybook("node", "--data", hosts.files(3), *certificate("node")):
            hosts.make_leader(3)
            hosts.until_ready("c")
            assert [hosts.post(f"mixed-{to}", to=to).status for to in "abc"] == [200] * 3
        hosts.stop("c")

    def test_a_host_with_lost_files_is_told_to_join_again_and_founds_nothing(self, hosts):
        hosts.stop(3)
        data = hosts.data(3)
        (data / "genesis").unlink()
        assert "from another member" in daybook(*hosts.arguments(3), code=4).output
        shutil.copy(hosts.genesis, data)
        for lose in ((data / "node/identity").unlink, lambda: shutil.rmtree(data / "node"), lambda: shutil.rmtree(data)):
            lose()
            assert "Run: `daybook host invite --replace " in daybook(*hosts.arguments(3), code=4).output
        assert not data.exists()

    def test_an_unfinished_join_founds_nothing(self, hosts):
        hosts.install(4)
        (hosts.data(4) / "genesis").unlink()
        assert "daybook host join" in daybook(*hosts.arguments(4), code=4).output
        assert not hosts.files(4).exists()

    @pytest.mark.parametrize("node", [2, 5])
    def test_a_voter_or_a_joining_host_starts_alone_but_takes_no_events(self, hosts, scratch, node):
        hosts.close()
        if node == 5:
            hosts.install(node)
        with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as manager:
            manager.bind(str(scratch / f"notify-{node}"))
            manager.settimeout(TIMEOUT)
            hosts.start(node, environment={"NOTIFY_SOCKET": manager.getsockname()})
            until(lambda: b"READY=1" in manager.recv(4096), TIMEOUT, "the unit is active")
        assert not hosts.has_leader(gateway_of(node))
        assert not (hosts.data(node) / "joining").exists()
        assert hosts.stop(node) == 0


def test_beside_the_separate_units_only_a_single_store_is_served(start_cluster, scratch):
    server = start_cluster(serve=True)
    other = scratch / "genesis"
    founding = ("--admin-token-file", scratch / "token", "--members", f"1={server.address(1)}")
    daybook("init", "cluster", "--genesis", other, *founding)
    for genesis in (other, server.data() / "genesis"):
        server.restart(environment=as_unit(server, genesis)[1])
    server.stop()
    shutil.rmtree(server.files())
    daybook("init", "node", "--genesis", other, "--node", "1", "--data", server.files())
    for data in (server.data(), scratch / "new"):
        words, variables = as_unit(server, other, data)
        said = daybook(*words, environment=variables, code=WRONG_UNIT).output
        assert "systemctl disable daybook-serve" in said and "restore" not in said
    assert not (scratch / "new").exists()


@pytest.mark.parametrize("flag", ["--shared-name", "--node-listen"])
def test_the_flags_of_a_member_need_the_name_of_the_host(scratch, flag):
    assert "need --host-name" in daybook("config", "serve", "--data", scratch, flag, "a", code=2).output


def test_new_hosts_join_a_restored_one(start_cluster):
    hosts = start_cluster(ServeHosts)
    hosts.append([event("before", application="planox2")])
    hosts.stop(1)
    members = ("--members", f"1={hosts.address(1)}")
    daybook("restore", hosts.data(), "--data", hosts.data(), "--replace", "--keep-tokens", *members)
    hosts.start(1)
    hosts.until_serving(1)
    hosts.cluster_id = hosts.status()["cluster_id"]
    hosts.grow(2, 3)
    assert [row["unique_id"] for row in hosts.replay()] == ["before"]
    assert [path for node in (2, 3) for path in hosts.data(node).rglob("set-aside-*")] == []
