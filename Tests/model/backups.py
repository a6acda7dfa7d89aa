"""Backups, and restores from a backup or from the last node."""

import copy
import re
import shutil

import erasure
import proofs
import retention
import values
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
    done = world.cluster.command("verify", directory, *key)
    if done.returncode != 0:
        sizes = re.findall(r"(\d+) bytes, the manifest says", done.stdout)
        padded = len(sizes) == done.stdout.count("DAMAGED") > 0 and all(int(n) % 65_536 == 0 for n in sizes)
        detail = brief(done.stdout + done.stderr, 1500)
        world.report(Violation("provable", "a backup does not verify", detail, padded=padded))
        shutil.rmtree(directory)
        retention.await_erasures(world)
        back_up(world)
        return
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
    restore(world, directory, model, draw_until(world, model) if truncate else None, from_node=False)


def restore_last_node(world):
    """All nodes die, and one directory is left. It has everything, so nothing may be missing."""
    cluster = world.cluster
    name = world.random.choice(cluster.running_nodes())
    retention.compare_log(world)
    # A seal would change what is restored, and reads leave no entry: the status has to tell.
    number = cluster.nodes.index(name) + 1

    def has_everything():
        status = world.status()
        node = next(node for node in status["nodes"] if node["id"] == number)
        through = status["compaction"]["done_through"]
        return (
            node["reachable"]
            and node["applied"] >= status["commit"]
            and node["compaction"]["swapped_through"] >= through
        )

    world.wait(has_everything, Violation("alive", "a node does not catch up"))
    cluster.stop_all()
    until = draw_until(world, world.model) if world.random.random() < 0.25 else None
    restore(world, cluster.node_directory(name), world.model, until, from_node=True)


def restore(world, source, model, until, from_node):
    keep_tokens = world.random.random() < 0.75
    options = ["--keep-tokens"] if keep_tokens else []
    if until is not None:
        options += ["--until", until]
        model.truncate(until)
    world.note(f"daybook restore {source.relative_to(world.directory)} {' '.join(map(str, options))}")
    world.model, old_admin, end = model, model.credentials["admin"], model.end
    world.deleted_readers.clear()
    for sink in model.sinks.values():
        sink.checked = len(world.receiver.deliveries(sink.path))
    pending = {unique_id for unique_id, confirmed in model.erased.items() if not confirmed}
    try:
        world.launch(world.cluster.settings, source, options)
        if not keep_tokens:
            expect_status(world.request(old_admin, "GET", "/v1/self"), 401)
            world.create_credentials()
        world.sync()
        rows = world.get("/v1/events").lines
        readable = {row.get("unique_id") for row in rows} & set(model.erased)
        if readable:
            facts = {"from_node": from_node, "only_pending_erasures": readable <= pending}
            raise Violation("erased", "an erased event is readable after a restore", brief(readable), **facts)
        retention.await_erasures(world)
    except Violation as violation:
        if violation.problem != "a process exits":
            raise
        facts = {"from_node": from_node, "only_pending_erasures": len(pending) > 1}
        raise Violation("alive", "a restored node exits", violation.detail, **facts) from None
    expect(model.log[end].row["action"], "cluster-restored", "a restored log does not say so")
