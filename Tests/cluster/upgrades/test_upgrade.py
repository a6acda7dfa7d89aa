"""Three nodes and a gateway of the previous release are upgraded one by one under load, with kills and a way
back, until the upgrade is finished and that release is refused.

test_raising.py has the clusters whose rules are older.
"""

import functools
import signal

import pytest
from support.cluster import GATEWAY, TIMEOUT
from support.harness import BINARY, until
from support.load import Load, account_for
from support.members import members
from support.mixed_cluster import NEW, NODES, OLD, Mixed, assert_understood
from support.program import HANG_SECONDS, daybook
from support.releases import PREVIOUS, program


def newest(name):
    """The protocol or the rules of the new release."""
    return daybook("version", "--json").json[name]


def protocol_refusal():
    return f"protocol version {PREVIOUS.protocol}, and the others need {newest('protocol')}"


def run_search(cluster, *arguments):
    """Asks again after the gateway's deadline: the previous release is built unoptimized, and reads slowly."""

    def answered():
        done = cluster.run("search", *arguments, code=None)
        return "does not answer at the moment" not in done.stderr and done

    return until(answered, HANG_SECONDS, "the search is answered")


def search(cluster, *arguments):
    """The first events that a search finds, and the cursor after them."""
    done = run_search(cluster, "--json", "--limit", "20", "--order", "asc", *arguments)
    assert done.returncode == 0, done.stderr
    return [row["sequence"] for row in done.rows], done.stderr.split("--after ")[1].strip()


def check_searches(cluster, meanwhile=lambda: None):
    """A search finds the log's first events, and its cursor is good for the next leader."""
    log = [row["sequence"] for row in cluster.run("replay", "--until", "200").rows]
    pages = {order: search(cluster, "--sort", order) for order in ("sequence", "recorded_at")}
    meanwhile()
    for order, (first, after) in pages.items():
        second, _ = search(cluster, "--sort", order, "--after", after)
        assert first + second == log[:40], f"two pages by {order}"
    assert int(run_search(cluster, "--count", "--filter", "recorded_since:2020-01-01").stdout) >= len(log)


def check_features(cluster, load):
    """A subscription continues in every mix, and new events get proofs."""
    cluster.request("POST", "/v1/subscriptions", {"name": "reader", "from": 0})
    lease = f"&lease={cluster.lease}" if cluster.lease else ""
    page = cluster.request("GET", f"/v1/subscriptions/reader/events?limit=5{lease}").json
    expected = cluster.replay(f"from={cluster.read_through + 1}&until={page['sequence'] + 1}", cluster.token)
    assert expected, "the subscription does not advance"
    assert page["events"] == expected
    cluster.lease, cluster.read_through = page["lease"], page["sequence"]
    acknowledgement = {"sequence": cluster.read_through, "lease": cluster.lease}
    cluster.request("POST", "/v1/subscriptions/reader/acknowledge", acknowledgement)

    proof = cluster.directory / "event.tlog-proof"
    proof.write_bytes(cluster.request("GET", f"/tlog/proof?sequence={load.acknowledged[-1].sequence}").body)
    key = cluster.log_key()
    for binary in cluster.programs.values():
        daybook("verify", proof, "--key", key, binary=binary)


def check_reads(cluster):
    """Exports, queries and dry runs work in every mix."""
    path = cluster.directory / "complete.tar"
    cluster.run("export", "--complete", "--until", "50", "--out", path)
    key = cluster.log_key()
    for binary in cluster.programs.values():
        daybook("verify", path, "--key", key, "--strict", binary=binary)
    path.unlink()
    log = cluster.replay("until=50")
    assert cluster.run("replay", "--until", "50", "--query", "script:Nightly").rows == log
    assert cluster.run("replay", "--until", "50", "--query", "script:Other").rows == []
    cluster.run("compact", "--dry-run")
    *rows, last = cluster.run("export", "--format", "ndjson", "--until", "50").rows
    assert [row["sequence"] for row in rows] == [row["sequence"] for row in log]
    assert "left_out" in last["export"]


@pytest.fixture(scope="class")
def cluster(start_cluster):
    return start_cluster(Mixed)


@pytest.fixture(scope="class")
def load(cluster):
    with Load(cluster.port, cluster.token, "upgrade") as clients:
        yield clients


class TestRollingUpgrade:
    def test_the_old_release_serves_on_its_own(self, cluster, load):
        load.until_more(100)
        check_features(cluster, load)

    def test_a_new_gateway_serves_old_nodes(self, cluster, load):
        cluster.change(GATEWAY, NEW)
        cluster.binaries["cli"] = BINARY
        load.until_more(200)
        check_reads(cluster)
        check_searches(cluster)
        check_features(cluster, load)

    def test_finish_is_refused_with_old_nodes(self, cluster):
        assert "older release" in cluster.finish(code=1)

    def test_the_first_node_is_upgraded_and_leads_the_others(self, cluster, load):
        first = cluster.follower()
        cluster.until_can_stop(first)
        cluster.change(first, NEW)
        cluster.lead(NEW)
        load.until_more(200)
        cluster.until_same_files()
        check_searches(cluster)
        check_features(cluster, load)

    def test_the_status_and_finish_name_the_old_nodes(self, cluster):
        cluster.lead(NEW)
        for said in (cluster.run("upgrade", "status", code=None).stdout, cluster.finish(code=1)):
            named = [node for node in NODES if f"Node {node} runs an older release" in said]
            assert named == cluster.nodes_of(OLD), said

    def test_an_old_gateway_serves_a_new_leader(self, cluster, load):
        _, after = search(cluster)
        cluster.change(GATEWAY, OLD)
        load.until_more(200)
        found, _ = search(cluster, "--after", after)
        assert len(found) == 20
        check_reads(cluster)
        cluster.until_can_stop(cluster.follower())
        check_features(cluster, load)
        cluster.change(GATEWAY, NEW)

    def test_a_second_node_is_killed_and_upgraded_and_the_old_one_leads(self, cluster, load):
        cluster.change(cluster.nodes_of(OLD)[0], NEW, signal.SIGKILL)
        cluster.lead(NEW)
        check_searches(cluster, lambda: cluster.lead(OLD))
        load.until_more(200)
        check_features(cluster, load)
        cluster.until_same_files()

    def test_a_leader_of_either_release_resets_a_token(self, cluster):
        reset = ("token", "reset", "--data", cluster.data(cluster.nodes_of(NEW)[0]), "--wait", "2")

        def attempt(release):
            cluster.lead(release)
            return cluster.offline(*reset, code=None).stdout.strip()

        for release in (NEW, OLD):
            token = until(functools.partial(attempt, release), TIMEOUT, f"the {release} leader makes a token")
            cluster.run("token", "create", "--kind", "admin", token=token)

    def test_a_node_goes_back_to_the_old_release_on_its_files(self, cluster, load):
        cluster.change(cluster.nodes_of(NEW)[0], OLD, signal.SIGKILL)
        load.until_more(200)
        cluster.until_same_files()

    def test_the_last_nodes_are_upgraded_with_the_leader(self, cluster, load):
        for node in cluster.nodes_of(OLD):
            cluster.until_can_stop(node)
            cluster.change(node, NEW)
            load.until_more(100)
        check_features(cluster, load)
        cluster.until_same_files()

    def test_the_log_keeps_its_rules_and_an_old_gateway_delays_finish(self, cluster, load):
        assert cluster.rules() == PREVIOUS.rules
        cluster.change(GATEWAY, OLD)
        try:
            load.until_more(100)
            assert "1 gateway runs an older release" in cluster.finish(code=1)
        finally:
            cluster.change(GATEWAY, NEW)

    def test_finish_is_refused_while_a_node_is_not_heard(self, cluster):
        away = cluster.follower()
        cluster.kill(away)
        until(lambda: not members(cluster)[away]["reachable"], TIMEOUT, f"node {away} is missed")
        assert f"Node {away} is not heard" in cluster.finish(code=1)
        cluster.restart(away)
        until(lambda: members(cluster)[away]["reachable"], TIMEOUT, f"node {away} is heard")

    def test_the_upgrade_is_finished_once_though_the_leader_is_killed(self, cluster, load):
        assert f"the log has rules {newest('rules')}, since entry" in cluster.finish()
        leader = cluster.leader()
        cluster.kill(leader)
        assert "already" in cluster.finish()
        cluster.start(leader)
        load.until_more(200)
        rows = cluster.run("replay", "--resource", "administration").rows
        assert sum(row.get("action") == "cluster/upgrade" for row in rows) == 1
        check_features(cluster, load)
        cluster.until_same_files()

    def test_an_old_node_is_refused_after_finish(self, cluster, load):
        node, reason = cluster.follower(), protocol_refusal()
        cluster.stop(node)
        cluster.binaries[node] = cluster.programs[OLD]
        old = cluster.start(node)
        until(lambda: reason in old.said() or old.has_exited(), TIMEOUT, f"node {node} is refused")
        load.until_more(200)
        until(lambda: not members(cluster)[node]["reachable"], TIMEOUT, f"node {node} does not count")
        cluster.change(node, NEW)
        load.until_more(200)

    def test_an_old_gateway_is_refused_after_finish(self, cluster):
        reason = protocol_refusal()
        old = cluster.start("b")
        until(lambda: reason in old.said(), TIMEOUT, "the gateway is refused")
        cluster.stop("b")

    def test_every_acknowledged_event_is_there_once_on_equal_files(self, cluster, load):
        load.stop()
        assert load.errors == []
        account_for(load.acknowledged, cluster.replay("resource=all"))
        cluster.until_same_files()
        for process in cluster.running.values():
            assert_understood(process)
        print(f"{len(load.acknowledged)} events, {load.retries} posted again")


def test_serve_is_upgraded_in_place_and_can_go_back_until_finish(start_cluster):
    old = program(PREVIOUS)
    server = start_cluster(serve=True, binary=old, binaries={"cli": BINARY})
    for binary in (BINARY, old, BINARY):
        server.binary = binary
        server.restart()
    server.run("upgrade", "finish")
    server.stop()
    server.binary = old
    if PREVIOUS.rules < newest("rules"):
        assert server.start().wait(TIMEOUT) > 0
        print(server.running[1].said())
    else:
        server.start_all()
        server.assert_healthy()
