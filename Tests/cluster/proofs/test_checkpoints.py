"""Checkpoints never go back, and signing does not stop silently: partitions, restarts and missing keys."""

import itertools
from concurrent.futures import ThreadPoolExecutor

import pytest
from support.cluster import FULL_TOKEN, GATEWAY, SMALL_SEGMENTS
from support.dated_backups import undated
from support.harness import until
from support.lines import LinedCluster
from support.program import daybook
from support.stored_files import holding
from support.wire import ask

EVERY_SECOND = ("--checkpoint-every-s", "1")
SIGNING = {
    "flags": (*SMALL_SEGMENTS, *EVERY_SECOND),
    "gateway_flags": ("--tlog-public",),
    "election_ms": 400,
    "token_flags": FULL_TOKEN,
}
SHORT_DEADLINE = ("--request-deadline-ms", "1000")
IDS = itertools.count()


def size(port):
    response = ask(port, "GET", "/tlog/checkpoint")
    return int(response.body.split(b"\n")[1]) if response.status == 200 else 0


def sign_more(cluster):
    """Posts an event, and returns the size of a newer checkpoint."""
    before = until(lambda: size(cluster.port), 60, "there is a checkpoint")
    until(lambda: cluster.post(f"event-{next(IDS)}").status == 200, 60, "an event is recorded")
    return until(lambda: (now := size(cluster.port)) > before and now, 60, "the checkpoint grows")


def findings(cluster):
    found = cluster.run("doctor", "--json", code=None).json["findings"]
    return [(finding["finding"], finding.get("node")) for finding in found]


def until_status_says(cluster, text):
    until(lambda: text in cluster.run("status", code=None).stdout, 60, f"status says: {text}", 0.2)


def until_metric(cluster, line):
    until(lambda: f"{line}\n" in cluster.ask("GET", "/metrics").body.decode(), 60, f"the metric {line}", 0.2)


def expect_no_rollback(port, signed):
    """What belongs to a published checkpoint is there or unavailable, and never missing."""
    paths = (
        "checkpoint",
        f"proof?sequence={signed - 1}",
        f"tile/0/000.p/{signed}",
        f"tile/entries/000.p/{signed}",
    )
    with ThreadPoolExecutor(len(paths)) as pool:
        responses = list(pool.map(lambda path: ask(port, "GET", f"/tlog/{path}"), paths))
    for path, response in zip(paths, responses, strict=True):
        assert response.status in (200, 503), f"{path} after a checkpoint of {signed}"
    if responses[0].status == 200:
        assert int(responses[0].body.split(b"\n")[1]) >= signed, "the checkpoint went back"


def test_init_cluster_names_the_key_and_init_node_warns_without_it(scratch):
    genesis, key = scratch / "genesis", scratch / "genesis.tlog-key"
    files = ("--genesis", genesis, "--admin-token-file", scratch / "admin-token")
    assert str(key) in daybook("init", "cluster", *files, "--members", "1=127.0.0.1:7401").stdout
    node = ("init", "node", "--genesis", genesis, "--node", "1", "--data")
    assert daybook(*node, scratch / "with-key").stderr == ""
    key.unlink()
    said = daybook(*node, scratch / "without-key").stderr
    assert "warning" in said
    assert "tlog-key" in said


class TestRollback:
    @pytest.fixture(scope="class")
    @classmethod
    def cluster(cls, start_cluster):
        return start_cluster(LinedCluster, **SIGNING)

    def test_a_gateway_cut_off_with_the_old_leader_returns_no_older_checkpoint(self, cluster):
        cluster.start("b", *SHORT_DEADLINE)
        cluster.until_ready("b")
        sign_more(cluster)
        cluster.make_leader(1)
        cluster.cut([1, "b"], [2, 3])
        try:
            assert ask(cluster.gateway_port("b"), "GET", "/tlog/checkpoint").status == 503
            expect_no_rollback(cluster.gateway_port("b"), sign_more(cluster))
        finally:
            cluster.heal()

    def test_a_node_that_restarts_without_a_majority_returns_no_older_checkpoint(self, cluster):
        signed = sign_more(cluster)
        for node in cluster.founders:
            cluster.kill(node)
        cluster.start(1)
        try:
            until(lambda: cluster.view()[1]["reachable"], 60, "node 1 is back")
            expect_no_rollback(cluster.port, signed)
        finally:
            cluster.start(2)
            cluster.start(3)

    def test_the_checkpoint_only_grows_while_leaders_restart(self, cluster):
        for _ in range(2):
            signed = sign_more(cluster)
            cluster.start(cluster.leader())
            expect_no_rollback(cluster.port, signed)

    def test_what_no_checkpoint_covers_is_still_404(self, cluster):
        for path in ("proof?sequence=200", "tile/0/000.p/200", "tile/1/000.p/1", "tile/entries/001"):
            target = f"/tlog/{path}"
            until(lambda target=target: ask(cluster.port, "GET", target).status == 404, 60, f"{path} is 404")


@pytest.mark.cluster(**SIGNING)
class TestKeys:
    def test_a_node_without_the_key_is_named_in_its_log_status_doctor_and_metrics(self, cluster, scratch):
        sign_more(cluster)
        (cluster.data(1) / "tlog-key").rename(scratch / "tlog-key")
        node = cluster.start(1)
        until(lambda: "has no tlog-key" in node.said(), 60, "node 1 logs that it has no tlog-key")
        cluster.make_leader(1)
        until_status_says(cluster, "has no usable tlog-key")
        until(lambda: ("log-key-missing", 1) in findings(cluster), 60, "doctor finds log-key-missing", 0.2)
        until_metric(cluster, 'daybook_node_log_key_id{node="1"} 0')

    def test_proofs_go_on_while_that_node_leads(self, cluster, scratch):
        cluster.make_leader(1)
        key = ask(cluster.port, "GET", "/tlog/vkey")
        assert key.status == 200
        proof = scratch / "event.tlog-proof"
        proof.write_bytes(ask(cluster.port, "GET", f"/tlog/proof?sequence={sign_more(cluster) - 1}").body)
        daybook("verify", proof, "--key", key.body.decode().strip())

    def test_a_node_with_another_key_is_named(self, cluster, scratch):
        path = (scratch / "tlog-key").rename(cluster.data(1) / "tlog-key")
        daybook("tlog", "rotate-key", path, "--drop-old")
        node = cluster.start(1)
        until(lambda: "tlog-key differs" in node.said(), 60, "node 1 logs that its tlog-key differs")
        until(lambda: ("log-keys-differ", None) in findings(cluster), 60, "doctor finds log-keys-differ", 0.2)
        until_status_says(cluster, "different signing keys")


@pytest.mark.cluster(**SIGNING)
def test_a_backup_is_made_with_a_warning_while_every_node_with_the_key_is_down(cluster, scratch):
    old, new = scratch / "old-backup", scratch / "new-backup"
    sign_more(cluster)
    cluster.run("backup", undated(old))
    checkpoint = (old / "checkpoint").read_bytes()
    for node in (2, 3):
        (cluster.data(node) / "tlog-key").unlink()
        cluster.start(node)
    cluster.kill(1)
    cluster.restart(GATEWAY, *SHORT_DEADLINE)
    until(lambda: cluster.post("without-key").status == 200, 60, "an event is recorded")
    assert ask(cluster.port, "GET", "/tlog/checkpoint").status == 503
    for path in (old, new):
        assert "no signed checkpoint" in cluster.run("backup", undated(path)).stderr
        daybook("verify", path)
        assert holding(path, b"without-key")
    assert (old / "checkpoint").read_bytes() == checkpoint


class TestStalledSigning:
    @pytest.fixture(scope="class")
    @classmethod
    def stalled(cls, start_cluster):
        """A server that has signed, and then lost its key."""
        server = start_cluster(serve=True, flags=EVERY_SECOND, gateway_flags=("--tlog-public",))
        create_token = ("token", "create", "--application", "planoorder", "--permission", "*")
        server.run(*create_token, "--name", "signed")
        until(lambda: size(server.port), 60, "there is a checkpoint")
        server.stop()
        (server.files() / "tlog-key").unlink()
        server.start_all()
        server.run(*create_token, "--name", "unsigned")
        return server

    def test_a_backup_says_that_it_has_no_checkpoint(self, stalled, scratch):
        assert "no signed checkpoint" in stalled.run("backup", undated(scratch / "backup")).stderr

    def test_stalled_signing_shows_in_the_metrics_and_in_doctor(self, stalled):
        until_metric(stalled, 'daybook_node_signing_stalled{node="1"} 1')
        assert "signing-stalled" in [finding for finding, _ in findings(stalled)]
