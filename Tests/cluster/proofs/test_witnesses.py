"""Gateways against a real witness: cosignatures everywhere, and an alarm only when the log has forked."""

import itertools
import re
import shutil
import tarfile

import pytest
from support.cluster import FULL_TOKEN, GATEWAY, SMALL_SEGMENTS
from support.dated_backups import undated
from support.harness import is_ready, until
from support.program import daybook
from support.tar_exports import both_verdicts
from support.wire import CREATE, event
from support.witness import COSIGNATURE, NAME, Witness

pytestmark = pytest.mark.cluster(
    nodes=1, flags=(*SMALL_SEGMENTS, "--checkpoint-every-s", "1"), election_ms=400, token_flags=FULL_TOKEN
)


class WitnessedLog:
    """One node, and gateways that ask the witness."""

    def __init__(self, cluster, witness, key):
        self.cluster, self.witness, self.key = cluster, witness, key
        self.numbers = itertools.count()
        cluster.gateway_flags += witness.gateway_flags
        cluster.restart(GATEWAY)

    def get(self, path, to=GATEWAY):
        return self.cluster.ask("GET", path, to=to).body.decode()

    def record(self):
        """Posts an event, and returns its receipt with the proof."""
        options = {"token": self.cluster.token, "headers": [("Prefer", "wait=50")]}
        return self.cluster.call("POST", CREATE, event(f"event-{next(self.numbers)}"), **options)["data"]

    def until_cosigned(self, to=GATEWAY):
        """Returns the size of the checkpoint."""
        note = until(
            lambda: COSIGNATURE in (text := self.get("/tlog/checkpoint", to)) and text, 60, "a cosignature"
        )
        return int(note.split("\n")[1])

    def metric(self, name):
        start = f'daybook_witness_{name}{{witness="{NAME}"}} '
        lines = self.get("/metrics").splitlines()
        return next((int(line.removeprefix(start)) for line in lines if line.startswith(start)), None)

    def findings(self):
        found = self.cluster.run("doctor", "--json", code=None).json["findings"]
        return [finding["finding"] for finding in found]

    def conflicts(self):
        rows = self.cluster.run("notification", "list", "--json").rows
        return [row for row in rows if row["state"] == "witness-conflict"]

    def copy_node(self, source, target):
        """Copies the directory while the node is stopped, like the snapshot of a machine."""
        self.cluster.stop(1)
        until(lambda: not is_ready(self.cluster.port), 60, "the gateway has lost the node")
        shutil.rmtree(target, ignore_errors=True)
        shutil.copytree(source, target)
        self.cluster.start(1)
        self.cluster.until_ready()


@pytest.fixture(scope="class")
def log(cluster, scratch):
    key = cluster.ask("GET", "/tlog/vkey").body.decode().strip()
    with Witness(scratch, key) as witness:
        yield WitnessedLog(cluster, witness, key)


class TestCosignatures:
    def test_the_proof_of_a_waiting_post_has_the_cosignature(self, log, scratch):
        proof, path = log.record()["proof"], scratch / "event.tlog-proof"
        assert COSIGNATURE in proof
        path.write_text(proof, encoding="utf-8")
        both_verdicts(path, log.key, "--witness", log.witness.key, script="verify_proof")

    @pytest.mark.parametrize(
        "command",
        [
            pytest.param(("export", "-o"), id="default"),
            pytest.param(("export", "--complete", "-o"), id="complete"),
            pytest.param(("erase", "event-0", "--reason", "request 12", "--wait", "--receipt"), id="receipt"),
        ],
    )
    def test_a_tar_has_the_cosignature(self, cluster, log, scratch, command):
        path = scratch / "cosigned.tar"
        path.unlink(missing_ok=True)
        cluster.run(*command, path)
        with tarfile.open(path) as archive:
            assert COSIGNATURE in archive.extractfile("proof.txt").read().decode()
        both_verdicts(path, log.key, "--witness", log.witness.key)

    def test_the_checkpoint_of_a_backup_has_the_cosignature(self, cluster, log, scratch):
        log.record()
        cluster.run("backup", undated(scratch / "backup"))
        assert COSIGNATURE in (scratch / "backup" / "checkpoint").read_text(encoding="utf-8")
        daybook("verify", scratch / "backup", "--key", log.key, "--witness", log.witness.key)

    def test_a_restarted_gateway_gets_the_current_checkpoint_cosigned_again(self, cluster, log):
        log.record()
        log.until_cosigned()
        cluster.restart(GATEWAY)
        log.until_cosigned()

    def test_two_gateways_that_share_the_witness_both_get_cosignatures_and_no_alarm(self, cluster, log):
        cluster.restart("b")
        for _ in range(3):
            sequence = log.record()["sequence"]
            for gateway in "ab":
                assert log.until_cosigned(gateway) > sequence, f"gateway {gateway}"
        lines = [line for gateway in "ab" for line in cluster.running[gateway].said().splitlines()]
        assert [line for line in lines if "witness" in line] == []
        assert log.conflicts() == []


def test_a_witness_that_is_down_stops_no_proofs_and_shows_in_the_metrics_and_in_doctor(log):
    log.record()
    log.until_cosigned()
    log.witness.stop()
    assert COSIGNATURE not in log.record()["proof"]
    until(lambda: (log.metric("failures") or 0) >= 3, 60, "the metric counts failures", 0.2)
    assert "witness-failing" in log.findings()
    assert (log.metric("conflict"), log.conflicts()) == (0, [])


def expect_alarm(log, size):
    until(lambda: log.metric("conflict") == 1, 60, "the metric shows the conflict", 0.1)
    gateway = log.cluster.running[GATEWAY]
    until(lambda: f"checkpoint of {size} events" in gateway.said(), 60, "the gateway logs the conflict")
    assert "witness-conflict" in log.findings()
    assert "does not continue" in log.cluster.run("status", code=None).stdout
    (notification,) = until(log.conflicts, 60, "there is a notification")
    assert notification["witness"] == NAME
    schemas = log.cluster.call("GET", "/openapi.json")["components"]["schemas"]
    assert notification.keys() <= schemas["ListedNotification"]["properties"].keys()
    assert re.search(rf"\b{size}\b", notification["reason"])
    assert COSIGNATURE not in log.get("/tlog/checkpoint"), "the witness has signed a fork"


class TestFork:
    @pytest.fixture(scope="class")
    @classmethod
    def size(cls, cluster, log, scratch):
        """How far the witness has signed. The node is then rolled back from its copy `late` to `early`."""
        log.record()
        log.copy_node(cluster.data(), scratch / "early")
        log.record()
        size = log.record()["sequence"] + 1
        assert log.until_cosigned() == size
        log.copy_node(cluster.data(), scratch / "late")
        log.copy_node(scratch / "early", cluster.data())
        return size

    def test_a_witness_that_is_ahead_of_a_rolled_back_log_raises_the_alarm(self, cluster, log, size):
        cluster.restart(GATEWAY)
        expect_alarm(log, size)

    @pytest.mark.parametrize("at", ["the-same-size", "a-larger-size"])
    def test_another_root_raises_the_alarm(self, cluster, log, size, at):
        while log.record()["sequence"] + 1 < size:
            pass
        cluster.restart(GATEWAY)
        expect_alarm(log, size)

    def test_the_gateway_keeps_asking_and_the_alarm_ends_with_the_true_log(self, cluster, log, scratch):
        log.copy_node(scratch / "late", cluster.data())
        log.until_cosigned()
        until(lambda: log.metric("conflict") == 0, 60, "the conflict is over")

    def test_a_gateway_that_runs_through_the_rollback_raises_the_alarm_too(self, cluster, log, scratch):
        log.copy_node(scratch / "early", cluster.data())
        until(lambda: log.metric("conflict") == 1, 60, "the metric shows the conflict", 0.1)
