"""Damaged and mismatched files end a command with an error, never with a signal or a hang.

DAYBOOK_TEST_ROUNDS=20 tries 20 times as many mutations, and DAYBOOK_TEST_SEED chooses them.
"""

import base64
import contextlib
import csv
import gzip
import io
import json
import os
import re
import shutil
import struct
import subprocess
import tarfile

import pytest
from support import mutations
from support.dated_backups import undated
from support.harness import until
from support.sandbox import SERVE_FLAGS, Sandbox, expect_no_crash
from support.stored_files import contents, plain_bytes
from support.wire import Closed, ask, bearer, event, json_lines

ROUNDS = int(os.environ.get("DAYBOOK_TEST_ROUNDS", "1"))
EVENTS = [event(f"run-{number % 5}", notes=[f'Größe "{number}"']) for number in range(8)]
# PKCS #8 encoding of an Ed25519 key, up to its 32 bytes (RFC 8410).
ED25519_KEY_PREFIX = bytes.fromhex("302e020100300506032b657004220420")
READS = (
    "/v1/events?resource=all",
    "/v1/events?recorded_since=2020-01-01T00:00:00Z&newest=3",
    "/v1/export?format=csv&revisions=newest",
    "/v1/events/run-1?history=true",
    "/tlog/proof?sequence=1",
    "/v1/cluster",
)


class Store:
    """One cluster whose history forked: a node's directory and a backup of each branch."""

    def __init__(self, box):
        self.box = box
        self.data, self.fork = box.root / "data", box.root / "fork"
        self.backup, self.fork_backup = box.root / "backup", box.root / "fork-backup"
        with box.serving(self.data):
            self.token = (self.data / "admin-token").read_text().strip()
            self.post(EVENTS)
            box.run("compact", "--wait").expect(0)
        shutil.copytree(self.data, self.fork)
        with box.serving(self.fork):
            for number in range(9):
                self.post([event(f"fork-{number}")])
            box.run("backup", undated(self.fork_backup)).expect(0)
            self.post([event("fork-tail")])
        with box.serving(self.data):
            self.post([event(f"main-{number}") for number in range(20)])
            self.proof = self.signed_proof(25)
            box.run("export", "-o", box.root / "export.tar").expect(0)
            self.key = self.get("/tlog/vkey").decode().strip()
            box.run("backup", undated(self.backup)).expect(0)
            self.post([event("run-1", notes=["in the tail"])])
        with tarfile.open(box.root / "export.tar") as archive:
            self.export = {member.name: archive.extractfile(member).read() for member in archive}

    def get(self, target):
        response = ask(self.box.port, "GET", target, headers=bearer(self.token), timeout=120)
        return response.body if response.status == 200 else None

    def signed_proof(self, sequence):
        return until(lambda: self.get(f"/tlog/proof?sequence={sequence}"), 120, "a signed proof")

    def post(self, events):
        assert {line["code"] for line in self.try_post(events).lines} == {200}

    def try_post(self, events):
        headers = [*bearer(self.token), ("Content-Type", "application/x-ndjson")]
        return ask(self.box.port, "POST", "/v1/events", json_lines(events), headers, timeout=120)

    def sign(self, size):
        """A checkpoint of `size` events, signed with the log's own key."""
        _, _, name, key_id, secret = (self.data / "genesis.tlog-key").read_text().strip().split("+", 4)
        key, text = self.box.root / "key.der", self.box.root / "text"
        key.write_bytes(ED25519_KEY_PREFIX + base64.b64decode(secret)[1:])
        text.write_text(f"{name}\n{size}\n{'A' * 43}=\n")
        command = ["openssl", "pkeyutl", "-sign", "-rawin", "-keyform", "DER", "-inkey", key, "-in", text]
        signature = base64.b64encode(bytes.fromhex(key_id) + subprocess.check_output(command))
        return text.read_bytes() + f"\n\N{EM DASH} {name} ".encode() + signature + b"\n"

    def verify_export(self, members):
        path = self.box.root / "edited.tar"
        with tarfile.open(path, "w", format=tarfile.USTAR_FORMAT) as archive:
            for name, data in members.items():
                member = tarfile.TarInfo(name)
                member.size = len(data)
                archive.addfile(member, io.BytesIO(data))
        return self.box.run("verify", path, "--key", self.key)

    def read_offline(self, directory, damaged):
        commands = [
            ("verify", directory, "--key", self.key, "--checkpoint", self.backup / "checkpoint"),
            ("restore", directory, "--data", "new", "--members", f"1={self.box.address}", "--until", "20"),
        ]
        if damaged.endswith(".segment") or damaged.startswith("manifest"):
            first = damaged[:20] if damaged.endswith(".segment") else "1"
            commands.append(("segment", "list", "--data", directory))
            commands.append(("segment", "inspect", first, "--entries", "--data", directory))
            commands.append(("doctor", directory, "--to", "none"))
        return [self.box.run(*words) for words in commands]

    def serve(self, data):
        """Starts a server on `data`. If it accepts the files, it is made to read and extend them."""
        started = self.box.start("serve", "--data", data, *SERVE_FLAGS)
        with started as server, contextlib.suppress(OSError, Closed):
            for target in READS:
                self.get(target)
            self.try_post([event("run-2", notes=["after the start"])])
            ask(self.box.port, "POST", "/v1/cluster/seal", headers=bearer(self.token), timeout=120)
            self.box.run("compact", "--dry-run")
        return server

    def node_copy(self):
        return self.box.fresh("copy", self.data) / "node"


def stored_files(directory):
    """The files that have checksums."""
    pattern = r"\d.*|manifest\.0|tree|vote|persist|identity"
    return sorted(path.name for path in directory.iterdir() if re.fullmatch(pattern, path.name))


@pytest.fixture(scope="module")
def store():
    """Tests change only copies of it."""
    with Sandbox() as box:
        yield Store(box)


@pytest.fixture(scope="module")
def box(store):
    return store.box


# Exports

LINES = "events-00001.ndjson"


def test_an_export_without_its_last_line_feed_is_refused(store):
    store.verify_export(store.export).expect(0, "events proven from sequence 0")
    store.verify_export(store.export | {LINES: store.export[LINES][:-1]}).expect(1, "cut off")


def test_an_export_with_a_number_in_place_of_a_time_is_refused(store):
    edited = re.sub(rb'"recorded_at":"[^"]*"', b'"recorded_at":5', store.export[LINES])
    store.verify_export(store.export | {LINES: edited}).expect(1, "proves nothing")


def test_a_proof_of_no_events_is_refused(store):
    note = store.export["proof.txt"].split(b"\n\n", 1)[1]
    proof = b"daybook/run-proof@v1\nfirst 0\ncount 0\n" + note.split(b"\n")[2] + b"\n\n" + note
    store.verify_export(store.export | {"proof.txt": proof}).expect(1, "covers no event")


def test_a_signed_checkpoint_of_the_largest_size_is_refused(store, box):
    note = store.sign(2**64 - 1)
    (checkpoint := box.root / "checkpoint").write_bytes(note)
    box.run("verify", store.backup, "--key", store.key, "--checkpoint", checkpoint).expect(1, "MISSING")
    proof = b"daybook/run-proof@v1\nfirst 0\ncount %d\n\n" % store.export[LINES].count(b"\n") + note
    store.verify_export(store.export | {"proof.txt": proof}).expect(1, "not those that were signed")


def test_mutated_exports_crash_nothing(store, rng):
    results = []
    for name in ["proof.txt", LINES, LINES] * 10 * ROUNDS:
        edited = mutations.mutate(store.export[name], rng)
        results.append((name, store.verify_export(store.export | {name: edited})))
    expect_no_crash(results)


# Two histories


def test_a_backup_of_another_history_is_refused_and_the_earlier_one_kept(store, box):
    for data, earlier in ((store.fork, store.backup), (store.data, store.fork_backup)):
        backup = box.fresh("target", earlier)
        with box.serving(box.fresh("copy", data)):
            for number in range(30):
                store.post([event(f"later-{number}")])
            result = box.run("backup", backup)
        assert contents(backup) == contents(earlier), f"the backup was changed: {result}"
        result.expect(1, "diverges from the cluster's history")


def test_a_backup_with_the_tree_of_another_history_names_the_files_to_remove(store, box):
    backup = box.fresh("target", store.backup)
    for path in store.fork_backup.glob("tree*"):
        shutil.copy(path, backup)
    with box.serving(box.fresh("copy", store.data)):
        for number in range(30):
            store.post([event(f"later-{number}")])
        box.run("backup", backup).expect(4, "tree.*")
        for path in backup.glob("tree*"):
            path.unlink()
        box.run("backup", backup, "--verify").expect(0)


def test_files_mixed_from_two_histories_crash_nothing(store, box):
    results = []
    for pattern in ("manifest.*", "*.segment", "*.places", "*.state", "*.index", "tree*", "persist"):
        backup, node = box.fresh("target", store.backup), store.node_copy()
        for source, target in ((store.fork_backup, backup), (store.fork / "node", node)):
            for path in source.glob(pattern):
                shutil.copy(path, target)
            results += [(pattern, result) for result in store.read_offline(target, "manifest")]
        results.append((pattern, store.serve(node.parent)))
    expect_no_crash(results)


# Stored files

LARGEST = b"\xff" * 8


def last_places(node):
    return max(node.glob("*.places"))


def first_index(node):
    return min(node.glob("*.index"))


def sequence_offset(index):
    """The offset of the first row's sequence in a table's last block, which begins with its keys."""
    data = index.read_bytes()
    key_count = data[-14]
    return len(data) - 4096 + 16 * key_count + 1


def tail(node):
    return max(node.glob("0*.segment"))


def entry_count(places):
    return struct.unpack_from("<I", places.read_bytes(), 56)[0]


# From a node's directory: the file, an offset in it, and the bytes to put there.
WRONG_FIELDS = {
    "a tree of 2^64-1 events": lambda node: (node / "tree", 24, LARGEST),
    "a tree that ends with entry 2^64-1": lambda node: (node / "tree", 16, LARGEST),
    "a tree that ends with another entry": lambda node: (node / "tree", 16, struct.pack("<Q", 1)),
    "a vote with the counter 2^64-1": lambda node: (node / "vote", 16, LARGEST),
    "a vote in term 2^64-1": lambda node: (node / "vote", 24, LARGEST),
    "a persist record with the counter 2^64-1": lambda node: (node / "persist", 16, LARGEST),
    "places that end before their entries": lambda node: (last_places(node), 60, bytes(4)),
    "places with an unknown kind of entry": lambda node: (
        last_places(node),
        72 + 20 * entry_count(last_places(node)),
        b"\xff",
    ),
    "an index row outside its table": lambda node: (
        first_index(node),
        sequence_offset(first_index(node)),
        LARGEST[:7],
    ),
    "an entry from before the year 1": lambda node: (tail(node), 64 + 40, struct.pack("<q", -(2**57))),
}


@pytest.mark.parametrize("what", WRONG_FIELDS)
def test_a_wrong_field_with_a_right_checksum_crashes_nothing(store, what):
    copy = store.node_copy()
    path, offset, value = WRONG_FIELDS[what](copy)
    mutations.set_field(path, offset, value)
    results = [*store.read_offline(copy, path.name), store.serve(copy.parent)]
    expect_no_crash([(path.name, result) for result in results])


def test_a_segment_whose_entries_claim_too_many_events_is_refused(store):
    """More than 2^32."""
    copy = store.node_copy()
    segment = tail(copy)
    mutations.append_entries(segment, count=4098, records=2**20)
    store.serve(copy.parent).expect(4, segment.name)


def test_a_tree_that_is_ahead_of_the_log_is_rebuilt_and_never_signed(store, box):
    copy = box.fresh("copy", store.fork)
    for path in store.data.glob("node/tree*"):
        shutil.copy(path, copy / "node")
    with box.serving(copy):
        store.post([event("after the start")])
        last = ask(box.port, "GET", "/v1/cluster", headers=bearer(store.token)).json["next_sequence"] - 1
        (proof := box.root / "proof").write_bytes(store.signed_proof(last))
    box.run("verify", proof, "--key", store.key).expect(0)


def test_mutated_fields_with_right_checksums_crash_nothing(store, rng):
    results = []
    for name in stored_files(store.data / "node") * 2 * ROUNDS:
        path = store.node_copy() / name
        offset = mutations.field_offset(path, rng)
        value = mutations.edge_value(plain_bytes(path)[offset:], rng)
        mutations.set_field(path, offset, value)
        found = [*store.read_offline(path.parent, name), store.serve(path.parent.parent)]
        results += [(f"{name} with {value.hex()} at {offset}", result) for result in found]
    expect_no_crash(results)


def test_backups_with_mutated_bytes_crash_nothing(store, box, rng):
    results = []
    for name in sorted(contents(store.backup)) * ROUNDS:
        path = box.fresh("target", store.backup) / name
        path.write_bytes(mutations.mutate(path.read_bytes(), rng))
        results += [(name, result) for result in store.read_offline(path.parent, name)]
    expect_no_crash(results)


def table(delimiter):
    text = io.StringIO()
    writer = csv.DictWriter(text, list(EVENTS[0]), delimiter=delimiter)
    writer.writeheader()
    writer.writerows(row | {"notes": json.dumps(row["notes"], ensure_ascii=False)} for row in EVENTS[:3])
    return text.getvalue()


# Small files

KINDS = (
    *(
        "NDJSON",
        "JSON",
        "wrapped JSON",
        "CSV",
        "UTF-16",
        "Windows text",
        "gzip",
        "import checkpoint",
        "proof",
    ),
    *("tar", "log key", "genesis", "token", "settings", "mail rules", "events for rules", "certificate"),
)


@pytest.fixture(scope="class")
def tls(box):
    directory = box.fresh("certificates") / "tls"
    box.run("tls", "make-ca", "--dir", directory).expect(0)
    box.run("tls", "issue", "--dir", directory, "--node", "1").expect(0)
    return directory


@pytest.fixture(scope="class")
def small_files(store, box, tls):
    """Of each kind: a good file's contents, and a command that reads them from `input`. A server runs."""
    path = box.root / "input"
    (events := box.root / "events.ndjson").write_bytes(json_lines(EVENTS))
    (rules := box.root / "rules").write_text(
        'from = a@example.com\nalert = notes contains "1" -> b@example.com\n'
    )
    append = ("append", path, "--wait", "0")
    peers = ("config", "node", "--data", "new", "--peer-ca", tls / "ca.pem")
    kinds = {
        "NDJSON": (json_lines(EVENTS[:3]), append),
        "JSON": (json.dumps(EVENTS[:3], indent=2).encode(), append),
        "wrapped JSON": (json.dumps({"data": {"events": EVENTS[:1]}}).encode(), append),
        "CSV": (("sep=;\r\n" + table(";")).encode(), append),
        "UTF-16": (table("\t").encode("utf-16"), append),
        "Windows text": (table(",").encode("cp1252"), (*append, "--encoding", "windows-1252")),
        "gzip": (gzip.compress(json_lines(EVENTS), mtime=0), append),
        "import checkpoint": (
            b'{"input":"x","next_line":2,"text_bytes":150,"text_crc32c":7}',
            ("append", events, "--checkpoint", path),
        ),
        "proof": (store.proof, ("verify", path, "--key", store.key)),
        "tar": ((box.root / "export.tar").read_bytes(), ("verify", path, "--key", store.key)),
        "log key": ((store.data / "genesis.tlog-key").read_bytes(), ("tlog", "rotate-key", path)),
        "genesis": (
            (store.data / "genesis").read_bytes(),
            ("init", "node", "--genesis", path, "--node", "1", "--data", "new"),
        ),
        "token": (store.token.encode(), ("status", "--token-file", path)),
        "settings": (
            b"data = 'new'\ncompact-every = 24h\ntrusted-proxy = 10.0.0.0/24\ntlog-public = yes\n",
            ("config", "serve", "--config", path),
        ),
        "mail rules": (rules.read_bytes(), ("alert", "check", path, "--events", events)),
        "events for rules": (json_lines(EVENTS[:2]), ("alert", "check", rules, "--events", path)),
        "certificate": (
            (tls / "node-1.pem").read_bytes(),
            (*peers, "--peer-certificate", path, "--peer-key", tls / "node-1.key"),
        ),
    }
    assert tuple(kinds) == KINDS
    with box.serving(box.fresh("copy", store.data)):
        yield kinds


class TestSmallFiles:
    @pytest.mark.parametrize("kind", KINDS)
    def test_a_mutated_input_crashes_nothing(self, box, small_files, rng, kind):
        original, words = small_files[kind]
        results = []
        for data in [original, b"", *(mutations.mutate(original, rng) for _ in range(8 * ROUNDS))]:
            (box.root / "input").write_bytes(data)
            results.append((base64.b64encode(data[:900]).decode(), box.run(*words)))
        results[0][1].expect(0)
        expect_no_crash(results)


def test_a_certificate_whose_name_is_too_long_for_the_archive_changes_nothing(box, tls):
    (host := tls / "host").mkdir()
    for suffix in (".pem", ".key"):
        shutil.copy(tls / f"node-1{suffix}", host / ("n" * 100 + suffix))
    before = contents(host)
    box.run("tls", "renew", "--dir", tls, "--within", "3650").expect(4, "rename")
    assert contents(host) == before, "the certificates were replaced without a new archive"
