"""Backups in each form, and restores from them or from the last node."""

import copy
import shlex
import shutil

import erasure
import expiry
import log_names
import proofs
import retention
import values
import writes
from support.dated_backups import undated
from violations import Violation, brief, expect, expect_status

FORMS = ("plain", "plain", "dated", "tar")


def back_up(world, form=None):
    """Updates a backup of this cluster, keeps the model of that moment, and returns what to restore."""
    form = form or world.random.choice(FORMS)
    directory = source = world.directory / f"{form}-backup-of-{world.cluster.directory.name}"
    flags, files = [], directory
    if form == "dated":
        # Each restored cluster adds its series to the same directory.
        directory = source = world.directory / "dated-backups"
        flags, files = ["--keep", 2], directory / "latest"
    elif form == "tar":
        source = directory.with_suffix(".tar")
        flags = ["--pipe", f"cat > {shlex.quote(str(source))}"]
    if form != "dated":
        undated(directory)
    retention.compare_log(world)
    end, later = 0, None
    # If a compaction or an erasure's removal record came in between, the model cannot tell what was copied.
    while later != ["backups/finish"]:
        end = world.model.end
        done = world.command("backup", directory, *flags)
        retention.compare_log(world)
        later = [entry.row.get("action") for entry in world.model.log[end:]]
        is_told = "backups/finish" in later or "may be missing" in str(done.stderr)
        expect(is_told, True, "a backup is not on record", "truthful")
    last = world.status()["backups"]["destinations"][0]
    told = (last["directory"], last["last_sequence"], last["verified"], last["uploaded"])
    wanted = (str(directory), max(end - 1, 0), form != "plain", form == "tar")
    expect(told, wanted, "the status misreports a backup", "truthful")
    world.record.checked.add("provable")
    key = ("--key", proofs.public_key(world)) if (files / "checkpoint").exists() else ()
    world.cluster.succeed("verify", directory, *key, invariant="provable")
    world.backups[source] = copy.deepcopy(world.model)
    # The record of the backup follows it.
    del world.backups[source].log[end:]
    erasure.check_files(world, [files.resolve()])
    for violation in expiry.leftovers(world, [files.resolve()]):
        world.report(violation)
    world.record.expiries["backed up"] += bool(world.model.expired())
    return source


def draw_until(world, model):
    """A restore cannot end between two expired events."""
    expired = {entry.sequence for entry in model.expired()}
    return values.pick(world, (until for until in range(model.end + 1) if not {until - 1, until} <= expired))


def restore_backup(world):
    restore_from_backup(world, truncate=False)


def restore_until(world):
    restore_from_backup(world, truncate=True)


def restore_dated(world):
    restore_from_backup(world, world.random.random() < 0.25, back_up(world, "dated"))
    back_up(world, "dated")


def restore_tar(world):
    restore_from_backup(world, world.random.random() < 0.25, back_up(world, "tar"))


def restore_by_setup(world):
    """`setup --restore` makes three nodes, also from the backup of a single one."""
    restore_from_backup(world, world.random.random() < 0.25, topology="setup")


def restore_from_backup(world, truncate, source=None, topology=None):
    if source is None:
        if not world.backups or world.random.random() < 0.5:
            back_up(world)
        source = values.pick(world, world.backups)
    model = copy.deepcopy(world.backups[source])
    world.cluster.stop_all()
    restore(world, source, model, draw_until(world, model) if truncate else None, topology)


def restore_last_node(world):
    """All nodes die, and one directory is left. It has everything, so nothing may be missing."""
    cluster = world.cluster
    name = world.random.choice(cluster.running_nodes())
    # A node that has this event has all entries before it, also those without a sequence.
    writes.post_one(world, world.admin, writes.new_event(world, world.admin))
    # A removal record that came later would be unknown to the model.
    retention.await_erasures(world)
    retention.compare_log(world)

    def has_everything():
        status = world.status()
        node = status["nodes"][cluster.nodes.index(name)]
        is_current = node["reachable"] and node["next_sequence"] >= world.model.end
        return is_current and node["lag_entries"] == 0 and status

    world.wait(has_everything, Violation("alive", "a node does not catch up"))
    cluster.stop_all()
    until = draw_until(world, world.model) if world.random.random() < 0.25 else None
    restore(world, cluster.node_directory(name), world.model, until)


def restore(world, source, model, until, topology=None):
    if source != (dated := world.directory / "dated-backups"):
        # A later restore would repeat their erasures and revocations, which this model forgets.
        shutil.rmtree(dated, ignore_errors=True)
        world.backups.pop(dated, None)
    keep_tokens = world.random.random() < 0.75
    options = ["--keep-tokens"] if keep_tokens else []
    world.record.expiries["restored"] += bool(model.expired())
    dropped = 0 if until is None else model.end - until
    if until is not None:
        options += ["--until", until]
        model.truncate(until)
    world.note(f"restore {source.relative_to(world.directory)} {' '.join(map(str, options))}")
    world.model, old_admin, end = model, model.credentials["admin"], model.end
    model.is_retention_suspended = model.retention is not None
    settings = world.cluster.settings._replace(topology=topology or world.record.topology)
    world.launch(settings, source, options)
    if not keep_tokens:
        expect_status(world.request(old_admin, "GET", "/v1/self"), 401)
        world.create_credentials()
    log_names.check_restored(world, old_admin)
    expect(world.status()["backups"]["destinations"], [], "a restored log claims a backup", "truthful")
    world.sync()
    check_erased(world)
    retention.await_erasures(world)
    row = model.log[end].row
    expect(row["action"], "cluster-restored", "a restored log does not say so")
    told = (row["details"]["parent_size"], row["details"]["dropped_events"])
    expect(told, (end, dropped), "a restored log miscounts the old one", "truthful")
    model.move_future_incidents(model.log[end].recorded_at)
    for sink in model.sinks.values():
        sink.note_restore(end, len(world.receiver.deliveries(sink.path)))


def check_erased(world):
    found = {row["sequence"] for row in world.get("/v1/events").lines if row.get("erased")}
    if wrong := found ^ {entry.sequence for entry in world.model.log if entry.state == "erased"}:
        raise Violation("erased", "a restore changes what is erased", f"sequences {brief(sorted(wrong))}")
