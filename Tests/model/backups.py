"""Backups, and restores from a backup or from the last node."""

import copy

import erasure
import log_names
import proofs
import retention
import values
import writes
from violations import Violation, brief, expect, expect_status


def back_up(world):
    """Updates the backup of this cluster, and keeps the model of that moment."""
    directory = world.directory / f"backup-of-{world.cluster.directory.name}"
    retention.compare_log(world)
    world.command("backup", directory)
    while retention.compare_log(world):
        # A scheduled compaction came in between, so the model cannot tell what was copied.
        world.command("backup", directory)
    world.record.checked.add("provable")
    key = ("--key", proofs.public_key(world)) if (directory / "checkpoint").exists() else ()
    world.cluster.succeed("verify", directory, *key, invariant="provable")
    world.backups[directory] = copy.deepcopy(world.model)
    erasure.check_files(world, [directory])


def draw_until(world, model):
    return values.pick(world, range(model.end + 1))


def restore_backup(world):
    restore_from_backup(world, truncate=False)


def restore_until(world):
    restore_from_backup(world, truncate=True)


def restore_from_backup(world, truncate):
    if not world.backups or world.random.random() < 0.5:
        back_up(world)
    directory = values.pick(world, world.backups)
    model = copy.deepcopy(world.backups[directory])
    world.cluster.stop_all()
    restore(world, directory, model, draw_until(world, model) if truncate else None)


def restore_last_node(world):
    """All nodes die, and one directory is left. It has everything, so nothing may be missing."""
    cluster = world.cluster
    name = world.random.choice(cluster.running_nodes())
    # A node that has this event has all entries before it, also those without a sequence.
    writes.post_one(world, world.admin, writes.new_event(world, world.admin))
    retention.compare_log(world)

    def has_everything():
        status = world.status()
        node = status["nodes"][cluster.nodes.index(name)]
        is_current = node["reachable"] and node["next_sequence"] >= world.model.end
        return is_current and node["lag_entries"] == 0 and status

    status = world.wait(has_everything, Violation("alive", "a node does not catch up"))
    cluster.stop_all()
    unconfirmed = {unique_id for unique_id, confirmed in world.model.erased.items() if not confirmed}
    pending = unconfirmed if status["compaction"]["pending_erasures"] else set()
    until = draw_until(world, world.model) if world.random.random() < 0.25 else None
    restore(world, cluster.node_directory(name), world.model, until, pending)


def restore(world, source, model, until, pending=frozenset()):
    """`pending` are the erased ids whose bytes a node's directory may still have."""
    keep_tokens = world.random.random() < 0.75
    options = ["--keep-tokens"] if keep_tokens else []
    if until is not None:
        options += ["--until", until]
        model.truncate(until)
        for unique_id in pending - set(model.events):
            # No row can show whether this erasure came back, so the id is not used again.
            del model.erased[unique_id]
    world.note(f"daybook restore {source.relative_to(world.directory)} {' '.join(map(str, options))}")
    world.model, old_admin, end = model, model.credentials["admin"], model.end
    world.deleted_readers.clear()
    try:
        world.launch(world.cluster.settings, source, options)
        if not keep_tokens:
            expect_status(world.request(old_admin, "GET", "/v1/self"), 401)
            world.create_credentials()
        log_names.check_restored(world, old_admin)
        world.sync()
        check_erased(world, pending)
        retention.await_erasures(world)
    except Violation as violation:
        if violation.problem not in ("a process exits", "`restore` crashes"):
            raise
        several = len(pending) > 1
        raise Violation(
            "alive", "a restored store crashes", violation.detail, only_pending_erasures=several
        ) from None
    expect(model.log[end].row["action"], "cluster-restored", "a restored log does not say so")
    for sink in model.sinks.values():
        sink.checked = sink.before_restore = len(world.receiver.deliveries(sink.path))


def check_erased(world, pending):
    log = world.model.log
    found = {row["sequence"] for row in world.get("/v1/events").lines if row.get("erased")}
    if wrong := found ^ {entry.sequence for entry in log if entry.state == "erased"}:
        # An erasure that does not find its event takes sequence 0.
        explained = bool(pending) and all(n == 0 or log[n].unique_id in pending for n in wrong)
        detail = f"sequences {brief(sorted(wrong))}"
        raise Violation("erased", "a restore changes what is erased", detail, only_pending_erasures=explained)
