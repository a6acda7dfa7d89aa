"""The signed tree after an expiry: smaller files, the same roots, and proofs that Go's packages accept."""

import contextlib
import hashlib
import struct
import subprocess
from pathlib import Path
from types import SimpleNamespace

import pytest
from support.cluster import GATEWAY, TIMEOUT, Cluster
from support.expiry import expire, expiring, file_sizes, record
from support.harness import ROOT, accepts, require, until
from support.mutations import edit_record
from support.ports import allocate
from support.signed_log import verify_with_go

WITNESS = Path(ROOT, ".build", "witness", "bin", "aics-witness")
WITNESS_NAME = "witness.example/w1"
FLAGS = ("--checkpoint-every-s", "1", "--scrub-period-s", "2")


class Log(Cluster):
    """Three nodes, the leaf hashes of their receipts, and a witness."""

    def __init__(self, directory):
        super().__init__(directory, **expiring(3, *FLAGS))
        self.leaves = {}
        self.sequences = {}
        self.witness_port = allocate(2)

    def get(self, path):
        response = self.ask("GET", f"/tlog/{path}")
        assert response.status == 200, f"the status of {path} ({response.body[:300]!r})"
        return str(response.body.decode())

    def expired(self, path):
        response = self.ask("GET", f"/tlog/{path}")
        assert (response.status, b"expired" in response.body) == (404, True), (
            f"{path} ({response.body[:300]!r})"
        )
        return str(response.body.decode())

    def record(self, prefix, count):
        """Posts events, and saves the first checkpoint that has all of them."""
        ids = [f"{prefix}-{number}" for number in range(count)]
        for start in range(0, count, 100):
            batch = ids[start : start + 100]
            for unique_id, receipt in zip(batch, record(self, *batch), strict=True):
                self.sequences[unique_id] = receipt["sequence"]
                self.leaves[receipt["sequence"]] = receipt["leaf_hash"]

        def signed():
            response = self.ask("GET", "/tlog/checkpoint")
            note = response.body.decode()
            return note if response.status == 200 and size_of(note) > max(self.leaves) else None

        path = self.directory / f"{prefix}.checkpoint"
        path.write_text(until(signed, TIMEOUT, "a checkpoint has the events", 0.1), encoding="utf-8")
        return path

    def leaves_of(self, *prefixes):
        return {
            number: self.leaves[number]
            for name, number in self.sequences.items()
            if name.startswith(prefixes)
        }

    def verify(self, leaves, old):
        require("go")
        verify_with_go(self.directory, self.port, self.get("vkey").strip(), self.admin_token, leaves, old)

    def leaf_files(self, node):
        return {
            name: size
            for name, size in file_sizes(self.data(node)).items()
            if name.startswith(("tree.0", "tree.nodes"))
        }

    def nodes_file(self, node):
        return b"".join(path.read_bytes() for path in self.data(node).glob("tree.nodes.*"))

    def await_trees(self):
        """Waits until every running node has all the events that are posted now in its tree."""
        until(
            lambda: all(node.get("tree_events", 0) > max(self.leaves) for node in self.running_rows()),
            TIMEOUT,
            "all trees have the events",
            0.1,
        )

    def add_witness(self):
        config = str(self.directory / "witness.json")
        address = f"127.0.0.1:{self.witness_port}"
        printed = run(WITNESS, "init", "-c", config, "--name", WITNESS_NAME, "--listen", address)
        witness_key = next(word for word in printed.split() if word.startswith(f"{WITNESS_NAME}+"))
        key = self.get("vkey").strip()
        run(WITNESS, "add-log", "-c", config, "--origin", key.split("+")[0], "--vkey", key)
        self.gateway_flags += ("--witness", f"{witness_key}@http://{address}")

    @contextlib.contextmanager
    def witness(self):
        """Runs the witness and a new gateway, which knows nothing of earlier cosignatures."""
        if not WITNESS.exists():
            pytest.skip("aics-witness is not installed")
        if "--witness" not in self.gateway_flags:
            self.add_witness()
        arguments = [WITNESS, "serve", "-c", self.directory / "witness.json"]
        with subprocess.Popen(arguments, stderr=subprocess.DEVNULL) as process:
            try:
                until(lambda: accepts(self.witness_port), TIMEOUT, "the witness listens", 0.05)
                self.start(GATEWAY)
                self.until_ready()
                yield
            finally:
                process.terminate()

    def await_cosignature(self):
        def cosigned():
            note = self.ask("GET", "/tlog/checkpoint").body.decode()
            return note if f" {WITNESS_NAME} " in note else None

        return str(until(cosigned, TIMEOUT, "the witness signs", 0.1))


def run(*arguments):
    done = subprocess.run(arguments, capture_output=True, text=True, timeout=TIMEOUT, check=False)
    assert done.returncode == 0, f"the exit code of {arguments[1]} ({done.stdout}{done.stderr})"
    return done.stdout + done.stderr


def integrity_events(cluster):
    rows = cluster.run("replay", "--resource", "administration").rows
    return [row for row in rows if row.get("action") in ("nodes/repair", "nodes/alarm")]


def size_of(note):
    return int(note.split("\n")[1])


def as_run(sequence, record, recorded_at):
    """A pruned run of one event, with its true leaf hash."""
    leaf = struct.pack("<BQq", 1, sequence, recorded_at) + hashlib.sha256(record[56:]).digest()
    return struct.pack("<IIQIqB", 61, 6, sequence, 1, recorded_at, 0) + hashlib.sha256(b"\0" + leaf).digest()


@pytest.fixture(scope="class")
def log(start_cluster):
    return start_cluster(Log)


@pytest.fixture(scope="class")
def away(log):
    """A follower that is down from the first events on."""
    node = min(set(log.founders) - {log.leader()})
    log.record("a", 301)
    log.call("POST", "/v1/holds", {"unique_id": "a-7", "reason": "a case"})
    saved = log.directory / "a-9.tlog-proof"
    saved.write_text(log.get(f"proof?sequence={log.sequences['a-9']}"), encoding="utf-8")
    log.run("erase", "a-200", "--reason", "request 12", "--wait")
    log.seal()
    log.until_settled()
    log.kill(node)
    log.record("b", 290)
    return node


@pytest.fixture(scope="class")
def other(log, away):
    return min(set(log.founders) - {away})


@pytest.fixture(scope="class")
def expiry(log):
    """Lets all but the newest events expire. Has two earlier checkpoints, and the earlier size of level 0."""
    backed_up = log.record("c", 100)
    size = size_of(backed_up.read_text(encoding="utf-8"))
    log.call("POST", f"/v1/cluster/anchor?name=backup-checkpoint&size={size}")
    at_bound = log.record("d", 500)
    log.seal()
    log.advance(3)
    log.record("new", 420)
    before = sum(log.leaf_files(min(log.running_nodes())).values())
    expire(log, 2)
    log.record("newer", 1)
    return SimpleNamespace(backed_up=backed_up, at_bound=at_bound, bytes_before=before)


@pytest.mark.usefixtures("away")
class TestTreeAfterExpiry:
    def test_a_witness_signs_before_the_expiry(self, log):
        with log.witness():
            log.await_cosignature()

    def test_level_0_shrinks_to_the_remaining_events(self, log, expiry):
        for node in log.running_nodes():
            files = log.leaf_files(node)
            assert len(files) == 2 and sum(files.values()) < expiry.bytes_before * 0.4

    def test_go_verifies_the_remaining_events_and_consistency(self, log, expiry):
        """Go's packages verify the remaining events, and consistency from the bound and an anchor."""
        log.verify(
            log.leaves_of("new") | {log.sequences["a-7"]: log.leaves[log.sequences["a-7"]]}, expiry.at_bound
        )
        log.verify({}, expiry.backed_up)

    def test_what_has_expired_says_so(self, log, expiry):
        minimum = -(-size_of(expiry.at_bound.read_text(encoding="utf-8")) // 256) * 256
        for path in ("tile/0/000", "tile/entries/001", f"tile/0/{minimum // 256 - 1:03}"):
            assert f"begin at index {minimum}" in log.expired(path), f"{path} names another minimum index"
        for path in (f"tile/0/{minimum // 256:03}", f"tile/entries/{minimum // 256:03}", "tile/1/000.p/4"):
            assert log.ask("GET", f"/tlog/{path}").status == 200, f"the status of {path}"
        assert "has expired" in log.expired(f"proof?sequence={log.sequences['a-9']}")
        inside = log.sequences["d-250"] | 1
        assert "cannot be proven" in log.expired(f"consistency?old={inside}")
        log.offline("verify", log.directory / "a-9.tlog-proof", "--key", log.get("vkey").strip())

    def test_an_erasure_from_before_the_bound_still_has_its_receipt(self, log):
        receipt = str(log.directory / "receipt.tar")
        log.run("erase", "a-200", "--reason", "request 12", "--wait", "--receipt", receipt, code=3)
        verdict = log.offline("verify", receipt, "--key", log.get("vkey").strip(), "--strict").stdout
        assert "request 12" in verdict, verdict

    def test_the_witness_signs_again_after_it_was_away(self, log):
        with log.witness():
            assert size_of(log.await_cosignature()) > log.sequences["newer-0"]

    def test_a_node_whose_tree_ends_among_expired_events_catches_up(self, log, away, other):
        log.start(away)
        log.await_trees()
        until(lambda: log.nodes_file(away) == log.nodes_file(other), TIMEOUT, "it has the same nodes", 0.1)

    def test_a_lost_tree_is_rebuilt_from_pruned_segments(self, log, away, other):
        """A lost tree is rebuilt from pruned segments, and signs with one other node."""
        log.kill(away)
        for path in log.data(away).glob("tree*"):
            path.unlink()
        log.start(away)
        log.await_trees()
        assert log.nodes_file(away) == log.nodes_file(other)
        log.kill(other)
        log.record("last", 3)
        log.start(other)

    def test_an_honest_expiry_raises_no_alarm(self, log):
        log.await_trees()
        assert integrity_events(log) == []

    def test_an_event_that_was_turned_into_a_run_is_found_and_comes_back(self, log, away):
        sequence = log.sequences["a-7"]
        log.kill(away)
        edit_record(log.data(away), sequence, lambda record, time: as_run(sequence, record, time))
        log.start(away)

        def repairs():
            return [row["details"] for row in integrity_events(log) if row["action"] == "nodes/repair"]

        details = until(repairs, TIMEOUT, "a repair is recorded", 0.5)[0]
        found = [(row["sequence"], row["kind"]) for row in details["differences"]]
        assert (details["node"], found) == (away, [(sequence, "removed")])
        assert {row["details"]["node"] for row in integrity_events(log)} == {away}


@pytest.mark.cluster(**expiring(1, *FLAGS))
def test_a_node_alone_tells_a_forged_run_from_its_own_expiry(cluster):
    sequence = record(cluster, *(f"old-{number}" for number in range(20)))[7]["sequence"]
    cluster.call("POST", "/v1/holds", {"unique_id": "old-7", "reason": "a case"})
    cluster.advance(3)
    record(cluster, "new")
    expire(cluster, 2)
    cluster.kill()
    edited = edit_record(cluster.files(), sequence, lambda record, time: as_run(sequence, record, time))
    cluster.start_all()
    alarm = until(lambda: integrity_events(cluster), TIMEOUT, f"{edited.name} raises an alarm", 0.5)[0]
    found = [row["kind"] for row in alarm["details"]["differences"]]
    assert (alarm["action"], found) == ("nodes/alarm", ["unrecorded"])
