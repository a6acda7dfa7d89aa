"""Checkpoints, and files that `daybook verify` has to accept."""

import base64
import hashlib

import values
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


def checkpoint_size(world):
    """The checkpoint has to sign the leaves that the receipts named."""
    response = expect_status(world.request(world.admin, "GET", "/tlog/checkpoint"), 200, 404)
    if response.status == 404:
        return 0
    world.record.checked.add("provable")
    _, size, root = response.body.decode().splitlines()[:3]
    if int(size) > world.model.end:
        world.sync()
    leaves = [bytes.fromhex(entry.row["leaf_hash"]) for entry in world.model.log[: int(size)]]
    expect(base64.b64decode(root), merkle_root(leaves), "a checkpoint signs other events", "provable")
    return int(size)


def check_checkpoint(world):
    size, largest = checkpoint_size(world), world.checkpoint_size
    if size < largest:
        raise Violation("provable", "the checkpoint shrinks", f"from {largest} to {size}")
    world.checkpoint_size = size


def when_signed(world, reader, path):
    def signed():
        response = world.request(reader, "GET", path, headers=[("Prefer", "wait=2")])
        return expect_status(response, 200, 404).status == 200 and response

    return world.wait(signed, Violation("provable", "an event is never signed"))


def prove_event(world):
    path = f"/tlog/proof?sequence={values.pick(world, range(world.model.end))}"
    world.note(f"GET {path}")
    verify(world, "event.tlog-proof", when_signed(world, world.admin, path).body)
