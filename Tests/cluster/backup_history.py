#!/usr/bin/env python3
"""Events that were edited with all checksums right: no backup takes them, and no restore."""

import json
import os
import sys
import tarfile

from support import mutations
from support.files import flip
from support.harness import Cluster, Suite, until
from support.ports import allocate
from support.sandbox import Sandbox
from support.stored_files import holding, plain_bytes
from support.wire import CREATE, ask, bearer, equal, event, holds, json_lines, post

PORT = allocate(10)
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


def contents(directory):
    """All files but the note about a failed backup run."""
    return {path.name: path.read_bytes() for path in directory.iterdir() if path.name != ".last-failure"}


def post_signed(port, token, name, count=300):
    """Posts events until a checkpoint has them; returns the sequence and salt of one in the middle."""
    headers = [*bearer(token), ("Content-Type", "application/x-ndjson")]
    body = json_lines(event(f"{name}-{number}") for number in range(count))
    receipts = ask(port, "POST", "/v1/events", body, headers, timeout=120).lines
    equal({receipt["code"] for receipt in receipts}, {200}, "the codes")
    middle = post(port, CREATE, event(name, token=token)).json["data"]
    last = post(port, CREATE, event(f"{name}-last", token=token)).json["data"]["sequence"]

    def is_signed():
        response = ask(port, "GET", "/tlog/checkpoint", headers=bearer(token))
        return response.status == 200 and int(response.body.split(b"\n")[1]) > last

    until(is_signed, 120, "a checkpoint has all events")
    return middle["sequence"], bytes.fromhex(middle["salt"])


def check_edited_backup(suite, box, good, sequence, salt):
    new = box.root / "new"
    with suite.check("verify names an edited event, and restore stops before it"):
        edited = box.fresh("edited", good)
        segment = edit(edited, salt)
        box.run("verify", edited).expect(1, segment).expect(1, f"events: {sequence}\n")
        rows = [json.loads(line) for line in box.run("verify", edited, "--json").output.splitlines()]
        equal([row["file"] for row in rows if not row["ok"]], [segment], "damaged files")
        box.run("restore", edited, "--data", new).expect(1, f"--until {sequence} ")
        box.run("restore", edited, "--data", new, "--until", str(sequence + 1)).expect(1, "contradicts")
        holds(not new.exists(), "a directory was made")
        box.run("restore", edited, "--data", box.fresh("part"), "--until", str(sequence)).expect(0)
    with suite.check("without the tree, and in a tar, the checkpoint still refuses it"):
        for path in edited.glob("tree*"):
            path.unlink()
        with tarfile.open(box.root / "edited.tar", "w") as archive:
            archive.add(edited, ".")
        for source in (edited, box.root / "edited.tar"):
            box.run("verify", source).expect(1, "DAMAGED  checkpoint")
            box.run("restore", source, "--data", box.fresh("part")).expect(1, "contradicts")
    with suite.check("verify, doctor and restore agree on a backup without its key"):
        copy = box.fresh("edited", good)
        (copy / "log.vkey").unlink()
        box.run("verify", copy).expect(1, "DAMAGED  log.vkey")
        box.run("doctor", copy, "--to", "none").expect(1, "log.vkey")
        box.run("restore", copy, "--data", box.fresh("part")).expect(1, "log.vkey")
    with suite.check("a checkpoint with a wrong signature is refused, with a way out"):
        copy = box.fresh("edited", good)
        flip(copy / "checkpoint", (copy / "checkpoint").stat().st_size - 20)
        box.run("restore", copy, "--data", box.fresh("part")).expect(1, "move `checkpoint` away")
        (copy / "checkpoint").unlink()
        box.run("restore", copy, "--data", box.fresh("part")).expect(0)


def check_one_node(suite):
    with Sandbox() as box:
        data, good, dated = box.root / "data", box.root / "good", box.root / "dated"
        with box.serving(data):
            token = (data / "admin-token").read_text().strip()
            sequence, salt = post_signed(box.port, token, "first")
            box.run("backup", good).expect(0)
            box.run("backup", dated, "--keep", "1").expect(0)
            _, later_salt = post_signed(box.port, token, "second")
            box.run("backup", box.root / "seal").expect(0)
            with suite.check("backup --verify repairs an edited backup from the cluster"):
                copy = box.fresh("edited", good)
                edit(copy, salt)
                box.run("backup", copy, "--verify").expect(0)
                holds(holding(copy, salt), "the event is not back")
            with suite.check("backup --verify brings back a missing key"):
                (copy / "log.vkey").unlink()
                box.run("backup", copy, "--verify").expect(0)
                box.run("verify", copy).expect(0)
        check_edited_backup(suite, box, good, sequence, salt)
        for what, target in (("that the backup has", salt), ("that is new to the backup", later_salt)):
            with suite.check(f"an edited event {what} is refused, and the old files stay"):
                node = box.fresh("copy", data) / "node"
                segment = edit(node, target)
                before = contents(good), contents(dated / "latest")
                backup, nightly = box.fresh("target", good), box.fresh("nightly", dated)
                with box.serving(node.parent):
                    box.run("backup", backup, "--verify").expect(1, "Nothing was changed")
                    box.run("backup", nightly, "--keep", "1").expect(1, "Nothing was changed")
                    box.run("backup", box.fresh("first")).expect(1, "not those that were signed")
                (newest,) = nightly.glob("2*Z")
                holds((contents(backup), contents(newest)) == before, "a backup was changed")
                box.run("doctor", nightly, "--to", "none").expect(1, "failed")
                box.run("doctor", backup, "--to", "none").expect(1, "failed")
                box.run("verify", node).expect(1, segment)


def check_followers(suite):
    os.environ["DAYBOOK_CHECKPOINT_EVERY_S"] = "1"
    with (
        Sandbox() as box,
        Cluster(PORT, suite=suite) as cluster,
        suite.check("edited nodes are passed over for one that has the signed events"),
    ):
        flags = ("--to", f"http://127.0.0.1:{PORT}", "--token-file", f"{cluster.directory}/admin-token")
        _, salt = post_signed(PORT, cluster.admin_token, "first")
        box.run("backup", box.root / "good", *flags).expect(0)
        end = json.loads((box.root / "good/backup").read_text())["last_index"]
        until(
            lambda: all(node.get("archived_through", 0) >= end for node in cluster.view().values()),
            120,
            "all nodes have archived the event",
        )
        for node in (1, 2):
            cluster.kill(node)
            edit(box.root.joinpath(cluster.data(node)), salt)
            cluster.restart(node)
        # Followers are asked first, so at least one edited node is asked unless it lags.
        cluster.leader()
        cluster.until_equal()
        box.run("transfer", "3", *flags)
        for name in ("good", "first"):
            box.run("backup", box.root / name, "--verify", *flags).expect(0)
            holds(holding(box.root / name, salt), "it was edited")


def main() -> int:
    suite = Suite()
    check_one_node(suite)
    check_followers(suite)
    return int(suite.finish())


if __name__ == "__main__":
    sys.exit(main())
