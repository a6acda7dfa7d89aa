"""Events that were edited with all checksums right: no backup takes them, and no restore."""

import json
import tarfile
from types import SimpleNamespace

import pytest
from support import mutations
from support.dated_backups import undated
from support.files import flip
from support.harness import until
from support.signed_backups import FREQUENT_CHECKPOINTS
from support.stored_files import contents, holding, plain_bytes
from support.wire import CREATE, ask, bearer, event, json_lines, post

# The polynomial of CRC-32C: bytes that differ by it have the same checksum.
POLYNOMIAL = 0x105EC76F1.to_bytes(5, "little")


def edit(directory, salt):
    """Changes the event with this salt, and the manifest's digest. Returns the segment's name."""
    (path,) = (path for path in directory.glob("0*.segment") if salt in plain_bytes(path))
    forged = bytes(one ^ other for one, other in zip(salt, POLYNOMIAL, strict=False))
    mutations.set_field(path, plain_bytes(path).index(salt), forged)
    for places in directory.glob(f"{path.name[:20]}*.places"):
        places.unlink()
    return path.name


def post_signed(port, token, name, count=300):
    """Posts events until a checkpoint has them; returns the sequence and salt of one in the middle."""
    headers = [*bearer(token), ("Content-Type", "application/x-ndjson")]
    body = json_lines(event(f"{name}-{number}") for number in range(count))
    receipts = ask(port, "POST", "/v1/events", body, headers, timeout=120).lines
    assert {receipt["code"] for receipt in receipts} == {200}
    middle = post(port, CREATE, event(name, token=token)).json["data"]
    last = post(port, CREATE, event(f"{name}-last", token=token)).json["data"]["sequence"]

    def is_signed():
        response = ask(port, "GET", "/tlog/checkpoint", headers=bearer(token))
        return response.status == 200 and int(response.body.split(b"\n")[1]) > last

    until(is_signed, 120, "a checkpoint has all events")
    return middle["sequence"], bytes.fromhex(middle["salt"])


@pytest.fixture(scope="class")
def made(box):
    """A stopped node, and backups that have the first of two signed events."""
    data, good, dated = box.root / "data", box.root / "good", box.root / "dated"
    with box.serving(data):
        token = (data / "admin-token").read_text().strip()
        sequence, salt = post_signed(box.port, token, "first")
        box.run("backup", undated(good)).expect(0)
        box.run("backup", dated, "--keep", "1").expect(0)
        _, later_salt = post_signed(box.port, token, "second")
        box.run("backup", box.root / "seal").expect(0)
    return SimpleNamespace(
        data=data, good=good, dated=dated, sequence=sequence, salt=salt, later_salt=later_salt
    )


class TestEditedEvents:
    def test_backup_verify_repairs_an_edited_backup(self, box, made):
        copy = box.fresh("edited", made.good)
        edit(copy, made.salt)
        with box.serving(made.data):
            box.run("backup", copy, "--verify").expect(0)
        assert holding(copy, made.salt)

    def test_backup_verify_brings_back_a_missing_key(self, box, made):
        copy = box.root / "edited"
        (copy / "log.vkey").unlink()
        with box.serving(made.data):
            box.run("backup", copy, "--verify").expect(0)
        box.run("verify", copy).expect(0)

    def test_verify_names_an_edited_event_and_restore_stops_before_it(self, box, made):
        new = box.root / "new"
        edited = box.fresh("edited", made.good)
        segment = edit(edited, made.salt)
        box.run("verify", edited).expect(1, segment).expect(1, f"events: {made.sequence}\n")
        rows = [json.loads(line) for line in box.run("verify", edited, "--json").stdout.splitlines()]
        assert [row["file"] for row in rows if not row["ok"]] == [segment]
        box.run("restore", edited, "--data", new).expect(1, f"--until {made.sequence} ")
        box.run("restore", edited, "--data", new, "--until", str(made.sequence + 1)).expect(1, "contradicts")
        assert not new.exists()
        box.run("restore", edited, "--data", box.fresh("part"), "--until", str(made.sequence)).expect(0)

    def test_the_checkpoint_refuses_it_without_the_tree_and_in_a_tar(self, box):
        edited = box.root / "edited"
        for path in edited.glob("tree*"):
            path.unlink()
        with tarfile.open(box.root / "edited.tar", "w") as archive:
            archive.add(edited, ".")
        for source in (edited, box.root / "edited.tar"):
            box.run("verify", source).expect(1, "DAMAGED  checkpoint")
            box.run("restore", source, "--data", box.fresh("part")).expect(1, "contradicts")

    @pytest.mark.parametrize("pattern", ["0*.segment", "*.state", "log.vkey"])
    def test_damage_does_not_hide_an_edit(self, box, made, pattern):
        edited = box.fresh("edited", made.good)
        edit(edited, made.salt)
        flip(min(edited.glob(pattern)), 70)
        box.run("restore", edited, "--data", box.root / "new", "--drop-damaged").expect(1)
        assert not (box.root / "new").exists()

    def test_verify_doctor_and_restore_agree_on_a_backup_without_its_key(self, box, made):
        copy = box.fresh("edited", made.good)
        (copy / "log.vkey").unlink()
        box.run("verify", copy).expect(1, "DAMAGED  log.vkey")
        box.run("doctor", copy, "--to", "none").expect(1, "log.vkey")
        box.run("restore", copy, "--data", box.fresh("part")).expect(0, "log.vkey")

    def test_a_checkpoint_with_a_wrong_signature_is_refused_unless_the_tree_is_left(self, box, made):
        copy = box.fresh("edited", made.good)
        flip(copy / "checkpoint", (copy / "checkpoint").stat().st_size - 20)
        box.run("restore", copy, "--data", box.fresh("part")).expect(0, "unsigned tree")
        (copy / "tree").unlink()
        box.run("restore", copy, "--data", box.fresh("part")).expect(1, "move `checkpoint` away")
        (copy / "checkpoint").unlink()
        box.run("restore", copy, "--data", box.fresh("part")).expect(0)

    @pytest.mark.parametrize("is_new", [False, True], ids=["in-the-backup", "new-to-the-backup"])
    def test_an_edited_event_of_a_node_is_refused_and_the_old_files_stay(self, box, made, is_new):
        target = made.later_salt if is_new else made.salt
        node = box.fresh("copy", made.data) / "node"
        segment = edit(node, target)
        before = contents(made.good), contents(made.dated / "latest")
        backup, nightly = box.fresh("target", made.good), box.fresh("nightly", made.dated)
        with box.serving(node.parent):
            box.run("backup", backup, "--verify").expect(1, "Nothing was changed")
            box.run("backup", nightly, "--keep", "1").expect(1, "Nothing was changed")
            box.run("backup", box.fresh("first")).expect(1, "not those that were signed")
        (newest,) = nightly.glob("2*Z")
        assert (contents(backup), contents(newest)) == before
        box.run("doctor", nightly, "--to", "none").expect(1, "failed")
        box.run("doctor", backup, "--to", "none").expect(1, "failed")
        box.run("verify", node).expect(1, segment)


@pytest.mark.cluster(flags=FREQUENT_CHECKPOINTS)
def test_edited_nodes_are_passed_over_for_one_with_the_signed_events(cluster, box):
    flags = ("--to", cluster.url, "--token-file", cluster.admin_token_file)
    _, salt = post_signed(cluster.port, cluster.admin_token, "first")
    box.run("backup", undated(box.root / "good"), *flags).expect(0)
    end = json.loads((box.root / "good/backup").read_text())["last_index"]
    until(
        lambda: all(node.get("archived_through", 0) >= end for node in cluster.view().values()),
        120,
        "all nodes have archived the event",
    )
    for node in (1, 2):
        cluster.kill(node)
        edit(cluster.data(node), salt)
        cluster.restart(node)
    # Followers are asked first, so at least one edited node is asked unless it lags.
    cluster.leader()
    cluster.until_equal()
    cluster.make_leader(3)
    for name in ("good", "first"):
        box.run("backup", undated(box.root / name), "--verify", *flags).expect(0)
        assert holding(box.root / name, salt)
