"""Three nodes and a gateway of a release are upgraded one by one under load, with kills and a way back,
until the upgrade is finished and that release is refused.

`pytest -k from_0_7_0` selects the upgrade from one release.
"""

import signal

import pytest
from support import releases
from support.cluster import GATEWAY, TIMEOUT
from support.harness import BINARY, until
from support.load import Load, account_for
from support.members import members
from support.mixed_cluster import NEW, NODES, OLD, PROOF_RULES, Mixed, assert_understood
from support.program import HANG_SECONDS, daybook

# What came with release 0.2.0: the protocol for more conditions.
CONDITIONS_PROTOCOL = 5
# What came with release 0.3.0: queries, complete exports, counts of removals and whole dry runs.
QUERY_PROTOCOL = 6
WRITTEN_BY_PROTOCOL = TOKEN_RESET_PROTOCOL = 8
QUERYING_COMMANDS = (
    ("search", "--query", "a"),
    ("report", "--query", "a"),
    ("replay", "--query", "a", "--wait", "0"),
    ("replay", "--filter", "outcome:failed", "--follow", "--newest", "0", "--wait", "0"),
    ("export", "--query", "a", "--wait", "0"),
)


def newest(name):
    """The protocol or the rules of the new release."""
    return daybook("version", "--json").json[name]


def protocol_refusal(cluster):
    return f"protocol version {cluster.origin.protocol}, and the others need {newest('protocol')}"


def run_search(cluster, *arguments):
    """Asks again after the gateway's deadline: earlier releases are built unoptimized, and read slowly."""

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
    # Release 0.1.0 does not have this condition.
    done = run_search(cluster, "--count", "--filter", "recorded_since:2020-01-01")
    if cluster.release(cluster.leader()) == NEW or cluster.origin.protocol >= CONDITIONS_PROTOCOL:
        assert done.returncode == 0, done.stderr
        assert int(done.stdout) >= len(log)
    else:
        assert "runs an older release" in done.stderr


def check_features(cluster, load):
    """What needs rules 3 works in every mix: a subscription continues, and new events get proofs."""
    if cluster.origin.rules < PROOF_RULES:
        return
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
    for program in cluster.programs.values():
        daybook("verify", proof, "--key", key, binary=program)


def check_stores_long_filters(cluster):
    """Nodes of release 0.2.0 apply and store filters that are longer than their own gateways accept."""
    for name, is_found in (("file_name", False), ("not_file_name", True)):
        filters = {"filters": [f"{name}:{'f' * 1024}"]}
        found = cluster.request("POST", "/api/v1/audit_events_fmp/index", filters).json["data"]["results"]
        assert bool(found) == is_found, f"whether a long {name} finds events"
    cluster.request("POST", "/v1/subscriptions", {"name": "long", "from": 0, **filters})


def check_serves_long_filters(cluster):
    """An older gateway serves the subscription that `check_stores_long_filters` made."""
    assert cluster.request("GET", "/v1/subscriptions/long/events?limit=5").json["events"]
    cluster.request("DELETE", "/v1/subscriptions/long")


def dry_run_warns(cluster):
    """Whether a dry run says that the leader leaves out the open segment."""
    done = cluster.run("compact", "--dry-run", code=None)
    return done.returncode == 0 and "leaves out the open segment" in done.stderr


def check_export(cluster, is_counted):
    """An export has its rows. If the leader or the gateway cannot count removals, it says so."""
    done = cluster.run("export", "--format", "ndjson", "--until", "50")
    *rows, last = done.rows
    assert [row["sequence"] for row in rows] == [row["sequence"] for row in cluster.replay("until=50")]
    assert ("did not count removed revisions" not in done.stderr) == is_counted, done.stderr
    assert ("left_out" in last["export"]) == is_counted, last


def check_refuses_newer_reads(cluster, export_reason, query_reason):
    """No command takes the events of a server that ignores its query for matches."""
    path = cluster.directory / "complete.tar"
    assert export_reason in cluster.run("export", "--complete", "--out", path, code=1).stderr
    assert not path.exists()
    for words in QUERYING_COMMANDS:
        done = cluster.run(*words, code=None)
        assert done.returncode and query_reason in done.stderr and not done.stdout, f"{words}: {done.output}"
    check_export(cluster, is_counted=False)


def check_nodes_refuse_written_by(cluster):
    if cluster.origin.protocol not in range(QUERY_PROTOCOL, WRITTEN_BY_PROTOCOL):
        return
    for response in (
        cluster.ask("GET", f"/v1/events?written_by={'0' * 16}"),
        cluster.ask("POST", "/api/v1/audit_events_fmp/counts", {"written_by": "0" * 16}),
    ):
        assert response.status == 503 and b"older release" in response.body


def check_refuses_written_by(cluster):
    if cluster.origin.protocol not in range(QUERY_PROTOCOL, WRITTEN_BY_PROTOCOL):
        return
    for words in (("search",), ("report",), ("replay",), ("export", "--format", "ndjson")):
        done = cluster.run(*words, "--written-by", "0" * 16, code=None)
        assert done.returncode and "older release" in done.stderr and not done.stdout, f"{words}: {done.output}"


def check_serves_newer_reads(cluster):
    """What release 0.3.0 added works in every mix with it."""
    path = cluster.directory / "complete.tar"
    cluster.run("export", "--complete", "--until", "50", "--out", path)
    key = cluster.log_key()
    for program in cluster.programs.values():
        daybook("verify", path, "--key", key, "--strict", binary=program)
    path.unlink()
    log = cluster.replay("until=50")
    assert cluster.run("replay", "--until", "50", "--query", "script:Nightly").rows == log
    assert cluster.run("replay", "--until", "50", "--query", "script:Other").rows == []
    assert "leaves out the open segment" not in cluster.run("compact", "--dry-run").stderr
    check_export(cluster, is_counted=True)


@pytest.fixture(scope="class")
def cluster(request, start_cluster):
    return start_cluster(Mixed, origin=releases.BY_VERSION[request.cls.version])


@pytest.fixture(scope="class")
def load(cluster):
    with Load(cluster.port, cluster.token, "upgrade") as clients:
        yield clients


class RollingUpgrade:
    def test_the_old_release_serves_on_its_own(self, cluster, load):
        load.until_more(100)
        check_features(cluster, load)

    def test_a_new_gateway_serves_old_nodes(self, cluster, load):
        cluster.change(GATEWAY, NEW)
        cluster.binaries["cli"] = BINARY
        load.until_more(200)
        check_nodes_refuse_written_by(cluster)
        if cluster.origin.protocol >= QUERY_PROTOCOL:
            check_serves_newer_reads(cluster)
        else:
            until(lambda: dry_run_warns(cluster), TIMEOUT, "a dry run warns of the older leader", 0.2)
            unknown_query = "runs an older release, which does not know this query"
            check_refuses_newer_reads(cluster, "daybook upgrade finish", unknown_query)
        if cluster.origin.rules >= PROOF_RULES:
            check_stores_long_filters(cluster)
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
        check_refuses_written_by(cluster)
        if cluster.origin.protocol >= QUERY_PROTOCOL:
            check_serves_newer_reads(cluster)
        elif cluster.origin.rules >= PROOF_RULES:
            reason = "the gateway runs an older release"
            check_refuses_newer_reads(cluster, reason, reason)
        if cluster.origin.rules >= PROOF_RULES:
            check_serves_long_filters(cluster)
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

    def test_a_token_reset_needs_a_leader_that_knows_it_and_old_nodes_apply_it(self, cluster):
        reset = ("token", "reset", "--data", cluster.data(cluster.nodes_of(NEW)[0]), "--wait", "2")

        def attempt(release):
            cluster.lead(release)
            return cluster.offline(*reset, code=None)

        token = until(lambda: attempt(NEW).stdout.strip(), TIMEOUT, "a new leader makes the token")
        if cluster.origin.protocol < TOKEN_RESET_PROTOCOL:
            until(lambda: "older release" in attempt(OLD).stderr, TIMEOUT, "the old leader is named")
        else:
            token = until(lambda: attempt(OLD).stdout.strip(), TIMEOUT, "the old leader makes a token")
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
        assert cluster.status()["upgrade"]["rules"] == cluster.origin.rules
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
        node, reason = cluster.follower(), protocol_refusal(cluster)
        cluster.stop(node)
        cluster.binaries[node] = cluster.programs[OLD]
        old = cluster.start(node)
        until(lambda: reason in old.said() or old.has_exited(), TIMEOUT, f"node {node} is refused")
        load.until_more(200)
        until(lambda: not members(cluster)[node]["reachable"], TIMEOUT, f"node {node} does not count")
        cluster.change(node, NEW)
        load.until_more(200)

    def test_an_old_gateway_is_refused_after_finish(self, cluster):
        reason = protocol_refusal(cluster)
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


class TestFrom_0_7_0(RollingUpgrade):
    version = "0.7.0"


@pytest.mark.long_only
class TestFrom_0_6_0(RollingUpgrade):
    version = "0.6.0"


@pytest.mark.long_only
class TestFrom_0_5_0(RollingUpgrade):
    version = "0.5.0"


@pytest.mark.long_only
class TestFrom_0_4_0(RollingUpgrade):
    version = "0.4.0"


@pytest.mark.long_only
class TestFrom_0_3_0(RollingUpgrade):
    version = "0.3.0"


@pytest.mark.long_only
class TestFrom_0_2_0(RollingUpgrade):
    version = "0.2.0"


@pytest.mark.long_only
class TestFrom_0_1_0(RollingUpgrade):
    version = "0.1.0"


ORIGINS = [
    pytest.param(steps.version, id=steps.__name__[4:].lower(), marks=getattr(steps, "pytestmark", ()))
    for steps in RollingUpgrade.__subclasses__()
]


def test_every_release_is_upgraded():
    assert {steps.version for steps in RollingUpgrade.__subclasses__()} == set(releases.BY_VERSION)


@pytest.mark.parametrize("version", ORIGINS)
def test_serve_is_upgraded_in_place_and_can_go_back_until_finish(start_cluster, version):
    old = releases.program(releases.BY_VERSION[version])
    server = start_cluster(serve=True, binary=old, binaries={"cli": BINARY})
    for program in (BINARY, old, BINARY):
        server.binary = program
        server.restart()
    server.run("upgrade", "finish")
    server.stop()
    server.binary = old
    if releases.BY_VERSION[version].rules < newest("rules"):
        assert server.start().wait(TIMEOUT) > 0
        print(server.running[1].said())
    else:
        server.start_all()
        server.assert_healthy()
