"""Checkpoints, and files that `daybook verify` has to accept."""

import base64
import hashlib

import values
from model import Entry, Model
from violations import Violation, expect, expect_status


def public_key(world):
    return world.get("/tlog/vkey").body.decode().strip()


def verify_file(world, path, *flags):
    world.record.checked.add("provable")
    world.cluster.succeed("verify", path, "--key", public_key(world), *flags, invariant="provable")


def verify(world, name, content):
    path = world.directory / name
    path.write_bytes(content)
    verify_file(world, path)


def merkle_root(hashes):
    """RFC 6962, section 2.1."""
    if len(hashes) <= 1:
        return hashes[0] if hashes else hashlib.sha256().digest()
    split = 1 << (len(hashes) - 1).bit_length() - 1
    return hashlib.sha256(b"\1" + merkle_root(hashes[:split]) + merkle_root(hashes[split:])).digest()


def consistency_proof(old: int, hashes: list[bytes], is_whole: bool = True) -> list[bytes]:
    """RFC 6962, section 2.1.2."""
    if old == len(hashes):
        return [] if is_whole else [merkle_root(hashes)]
    split: int = 1 << (len(hashes) - 1).bit_length() - 1
    if old <= split:
        return [*consistency_proof(old, hashes[:split], is_whole), merkle_root(hashes[split:])]
    return [*consistency_proof(old - split, hashes[split:], False), merkle_root(hashes[:split])]


def leaves(entries: list[Entry]) -> list[bytes]:
    return [bytes.fromhex(entry.row["leaf_hash"]) for entry in entries]


def checkpoint_size(world):
    """The checkpoint has to sign the leaves that the receipts named."""
    response = expect_status(world.request(world.admin, "GET", "/tlog/checkpoint"), 200, 404)
    if response.status == 404:
        return 0
    world.record.checked.add("provable")
    _, size, root = response.body.decode().splitlines()[:3]
    if int(size) > world.model.end:
        world.sync()
    expected = merkle_root(leaves(world.model.log[: int(size)]))
    expect(base64.b64decode(root), expected, "a checkpoint signs other events", "provable")
    return int(size)


def check_checkpoint(world):
    size, largest = checkpoint_size(world), world.checkpoint_size
    if size < largest:
        raise Violation("provable", "the checkpoint shrinks", f"from {largest} to {size}")
    world.checkpoint_size = size


def when_signed(world, reader, path):
    """The response once a checkpoint reaches far enough, or the refusal for expired hashes."""

    def signed():
        response = expect_status(world.request(reader, "GET", path, headers=[("Prefer", "wait=2")]), 200, 404)
        return (response.status == 200 or b'"expired"' in response.body) and response

    return world.wait(signed, Violation("provable", "an event is never signed"))


def prove_event(world):
    check_proof(world, values.pick(world, range(world.model.end)))


def check_proof(world, sequence: int) -> None:
    entry: Entry = world.model.log[sequence]
    path: str = f"/tlog/proof?sequence={sequence}"
    world.note(f"GET {path}")
    response = when_signed(world, world.admin, path)
    if not entry.may_have_leaf:
        expected: int = 404 if entry.state == "expired" else 200
        expect(response.status, expected, "a proof is wrong about an expiry", "provable")
    if response.status == 200:
        verify(world, "event.tlog-proof", response.body)


def prove_consistency(world) -> None:
    """It may be refused only from a size between two expired events."""
    log: list[Entry] = world.model.log
    old: int = values.pick(world, range(1, len(log) + 1))
    path: str = f"/tlog/consistency?old={old}"
    world.note(f"GET {path}")
    response = when_signed(world, world.admin, path)
    world.sync()
    world.record.checked.add("provable")
    if response.status == 404:
        states: list[str] = [entry.state for entry in log[old - 1 : old + 1]]
        expect(states, ["expired"] * 2, "consistency cannot be proven", "provable")
        return
    lines: list[str] = response.body.decode().splitlines()
    count: int = lines.index("")
    expected: list[bytes] = consistency_proof(old, leaves(log[: int(lines[count + 2])]))
    expect(list(map(base64.b64decode, lines[:count])), expected, "a wrong consistency proof", "provable")


def draw_period(world) -> tuple[int, int]:
    """`from` and `until` of a tar, which cannot begin or end with a pruned event."""
    kept: list[int] = [entry.sequence for entry in world.model.log if entry.state != "expired"]
    first: int = world.random.randrange(len(kept))
    return kept[first], world.random.choice(kept[first:]) + 1


def sequences_of(line: dict) -> range:
    return range(line["sequence"], line["sequence"] + (line["count"] if "subtree" in line else 1))


def check_expired_lines(model: Model, lines: list[dict]) -> None:
    """A tar calls only expired events so, and has the true roots of all subtrees."""
    for line in (line for line in lines if line.get("left_out") == "expired" or "subtree" in line):
        entries: list[Entry] = [model.log[sequence] for sequence in sequences_of(line)]
        if line["left_out"] == "expired":
            expect({entry.state for entry in entries}, {"expired"}, "a tar calls other events expired")
        if "subtree" in line:
            root: bytes = merkle_root(leaves(entries))
            expect(base64.b64decode(line["subtree"]), root, "a tar has a wrong subtree", "provable")
