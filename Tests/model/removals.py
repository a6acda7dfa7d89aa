"""Complete exports, and the removal records that account for every gap in them."""

import base64
import hashlib
import json
import tarfile

import proofs
import retention
from model import REMOVAL_ACTION
from violations import expect

# The bitmaps of a removal record, and the states that their events can have by now.
KINDS = {"compacted": ("compacted", "erased", "expired"), "erased": ("erased",), "expired": ("expired",)}


def read_lines(path, prefix):
    with tarfile.open(path) as archive:
        members = [member for member in archive if member.name.startswith(prefix)]
        parts = [archive.extractfile(member).read() for member in members if member.name.endswith(".ndjson")]
    return [json.loads(line) for part in parts for line in part.splitlines()]


def marked(first, bitmap):
    return [first + bit for bit in range(8 * len(bitmap)) if bitmap[bit // 8] >> bit % 8 & 1]


def check_bitmaps(model, lines):
    """A signed bitmap may excuse only what the model has lost."""
    signed = {
        (span["first"], kind, span[kind])
        for entry in model.log
        if entry.row.get("action") == REMOVAL_ACTION and not entry.content
        for span in entry.row["details"]["ranges"]
        for kind in KINDS.keys() & span
    }
    for line in (line for line in lines if "first" in line):
        for kind in sorted(KINDS.keys() & line):
            bitmap = base64.b64decode(line[kind])
            is_signed = (line["first"], kind, hashlib.sha256(bitmap).hexdigest()) in signed
            expect(is_signed, True, "no removal record has an export's bitmap", "provable")
            wrong = [
                each for each in marked(line["first"], bitmap) if model.log[each].state not in KINDS[kind]
            ]
            expect(wrong, [], f"a removal record calls other events {kind}", "provable")


def check_complete(world, start, until):
    path = world.directory / "complete.tar"
    path.unlink(missing_ok=True)
    before = [entry.state for entry in world.model.log[start:until]]
    world.command("export", "--complete", "--from", start, "--until", until, "-o", path)
    proofs.verify_file(world, path, "--strict")
    # A scheduled compaction may have come at any time in between.
    retention.compare_log(world)
    model = world.model
    lines = [line for line in read_lines(path, "events-") if line.get("left_out") != "outside"]
    proofs.check_expired_lines(model, lines)
    expect([line for line in lines if "outcome" in line], [], "a tar has an outcome")
    world.record.expiries["exported"] += any("subtree" in line for line in lines)
    lines = [line | {"sequence": each} for line in lines for each in proofs.sequences_of(line)]
    sequences = [line["sequence"] for line in lines]
    expect(sequences, list(range(start, until)), "a complete export has other sequences", "provable")
    wrong = [
        line["sequence"]
        for line, state, entry in zip(lines, before, model.log[start:until], strict=True)
        if line.get("left_out", "live") not in (state, entry.state)
    ]
    expect(wrong, [], "a complete export is wrong about what was removed", "provable")
    check_bitmaps(model, read_lines(path, "removals-"))


def export_complete(world):
    check_complete(world, *proofs.draw_period(world))


def check_whole_log(world):
    retention.compare_log(world)
    check_complete(world, 0, world.model.end)
