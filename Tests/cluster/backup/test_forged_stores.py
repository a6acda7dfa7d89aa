"""`daybook verify` calls nothing proven in a backup or a node's directory that somebody forged."""

import functools
import json
import random
import re
import tarfile
from collections import Counter

import pytest
from support import store_mutants
from support.amounts import ROUND
from support.dated_backups import undated
from support.forged_store import AUDIT, COMPACTED, ERASED, ForgedStore
from support.harness import until
from support.known_forgeries import Signer
from support.wire import ask, bearer, event, json_lines

UNCHANGED = "All of it is as it was written"
UNRECORDED = "removed without a record"


class Stores:
    """A node and its backup, compacted, with an erasure and a hold, and fully signed."""

    def __init__(self, box):
        self.box = box
        self.node, self.backup, self.early = (box.root / name for name in ("data", "backup", "early"))
        with box.serving(self.node):
            self.token = (self.node / "admin-token").read_text().strip()
            for turn in range(3):
                self.post(f"id-{number}" for number in range(turn * 60, turn * 60 + 90))
            self.back_up(self.early)
            box.run("hold", "add", "id-3", "--reason", "lawsuit").expect(0)
            box.run("erase", "id-70", "--reason", "request", "--wait").expect(0)
            box.run("compact", "--wait").expect(0)
            self.post(f"late-{number}" for number in range(20))
            self.back_up(self.backup)
            self.key = self.get("/tlog/vkey").body.decode().strip()

    def ask(self, method, target):
        return ask(self.box.port, method, target, headers=bearer(self.token), timeout=120)

    def get(self, target):
        return self.ask("GET", target)

    def post(self, names):
        times = (store_mutants.ZONED.decode() + "Z", store_mutants.UNZONED.decode())
        # Not in the canonical form of the content digest.
        notes = [self.get("/v1/cluster").json["next_sequence"], {"z": "\xfc\n", "a": 1.50}]
        events = (
            event(name, application="planox2", start_time=times[number % 2], notes=notes)
            for number, name in enumerate(names)
        )
        headers = [*bearer(self.token), ("Content-Type", "application/x-ndjson")]
        receipts = ask(self.box.port, "POST", "/v1/events", json_lines(events), headers, 120).lines
        assert {receipt["code"] for receipt in receipts} == {200}, f"the codes ({receipts[0]})"

    def back_up(self, path):
        def is_signed():
            end = self.get("/v1/events?resource=all&newest=1").lines[-1]["sequence"] + 1
            response = self.get("/tlog/checkpoint")
            return response.status == 200 and int(response.body.split(b"\n")[1]) >= end

        until(is_signed, 120, "a checkpoint has all events")
        self.box.run("backup", undated(path), "--verify").expect(0)

    @functools.cached_property
    def signed_node(self):
        """Without the backup's record, whose change no checkpoint would show."""
        store = ForgedStore(self.box.fresh("signed", self.node))
        last = store.events()[-1]
        del last.entry.records[last.index]
        store.write()
        store.write_tree(2)
        self.verify(store.root, "--strict").expect(0)
        return store.root

    def verify(self, path, *flags):
        tree = () if (path / "backup").exists() or path.is_file() else ("--tree", self.backup)
        return self.box.run("verify", path, "--key", self.key, *tree, *flags)


def forge(box, source, edit):
    store = ForgedStore(box.fresh("forged", source))
    edit(store)
    store.write()
    return store.root


def held(store):
    return next(event for event in store.events(AUDIT) if b"\4\0id-3" in event.stored)


@pytest.fixture(scope="class")
def stores(box):
    return Stores(box)


def judge(stores, seed, listed):
    """Verifies one mutant; returns what is wrong with the verdicts, or None. Counts in `listed` what passes."""
    source = random.Random(seed)
    all_mutations = store_mutants.OF_EVENTS + store_mutants.OF_FILES
    mutation = all_mutations[seed % len(all_mutations)]
    original = source.choice((stores.backup, stores.signed_node))
    store = ForgedStore(stores.box.fresh("forged", original))
    change = mutation(store, source)
    if mutation in store_mutants.OF_EVENTS:
        store.write()
        # The forger makes the tree fit, or its leaves alone, or leaves it out.
        levels = source.randrange(3)
        if levels:
            store.write_tree(levels)
        if levels < 2:
            (store.directory / "tree").unlink()
    plain = stores.verify(store.directory)
    name = f"seed {seed}, {mutation.__name__} in {original.name}"
    if plain.crashed:
        return f"{name}: a crash: {plain}"
    if plain.code != 0:
        return None
    listed[mutation.__name__] += 1
    if change.is_false:
        return f"{name}: it passes: {plain}"
    if not re.search(f"^not proven: .*{change.listed}", plain.output, re.MULTILINE):
        return f"{name}: {change.listed!r} is not listed: {plain}"
    if change.touches_events and (
        UNCHANGED in plain.output or stores.verify(store.directory, "--strict").code != 1
    ):
        return f"{name}: it is called unchanged, or passes --strict: {plain}"
    return None


class TestHonestStoresAndKnownForgeries:
    def test_honest_stores_pass_strict_and_their_removals_are_counted(self, box, stores):
        honest = ForgedStore(stores.backup)
        counts = f"{len(honest.events(COMPACTED))} compacted, {len(honest.events(ERASED))} erased, 0 before-upgrade"
        assert honest.events(COMPACTED) and honest.events(ERASED)
        with tarfile.open(box.root / "backup.tar", "w") as archive:
            archive.add(stores.backup, ".")
        rewritten = forge(box, stores.node, lambda store: store.write_tree())
        for path in (stores.backup, stores.node, box.root / "backup.tar", rewritten):
            stores.verify(path, "--strict").expect(0, counts).expect(0, UNCHANGED).expect(
                0, "not proven: users"
            ).expect(0, "not proven: the kinds of the log's entries")

    def test_nothing_is_proven_without_a_key_or_beyond_the_checkpoint(self, box, stores):
        for path in (stores.backup, stores.node):
            assert UNCHANGED not in box.run("verify", path).expect(0, "not proven: any event").output
            box.run("verify", path, "--strict").expect(1, "not proven: any event")
        early = ("--checkpoint", stores.early / "checkpoint")
        stores.verify(stores.backup, *early).expect(0, "after the checkpoint").expect(
            0, "no checked checkpoint covers its record"
        )
        stores.verify(stores.backup, *early, "--strict").expect(1, "0 compacted, 0 erased").expect(
            1, "fails --strict"
        )
        box.run("verify", stores.backup, "--recorded-since", "2026-01-01").expect(2, "only to exports")

    def test_strict_passes_no_unsigned_event_but_the_backups_own_record(self, box, stores):
        stores.verify(stores.node, "--strict").expect(0, "the backup's own record (backups/finish)")
        with box.serving(later := box.fresh("later", stores.node)):
            stores.post(["unsigned"])
        stores.verify(later, "--strict").expect(1, "2 events after the checkpoint")

    def test_an_older_copy_fails_and_is_not_called_changed(self, box, stores):
        for flags, text in (
            (("--tree", stores.backup), "The events that it has are those that were signed"),
            (("--checkpoint", stores.backup / "checkpoint"), "Its events were not compared"),
        ):
            result = stores.verify(stores.early, *flags).expect(1, text)
            result.expect(1, f"it lacks {len(ForgedStore(stores.early).events())} to ")
            assert "MISSING" in result.output and "CHANGED" not in result.output, result
        forged = forge(box, stores.early, lambda store: held(store).overwrite(60, b"forged"))
        stores.verify(forged, "--tree", stores.backup).expect(1, "CHANGED")

    def test_an_unwitnessed_backup_fails_and_is_not_called_changed(self, box, stores):
        witness = Signer(box.root, "witness.example/w1", 4, bytes(32))
        stores.verify(stores.backup, "--witness", witness.key).expect(1, "\nUNWITNESSED  ")

    def test_a_restored_log_is_not_taken_for_a_forged_one(self, box, stores):
        end = ForgedStore(stores.backup).events(COMPACTED)[-1].sequence
        for flags in ((), ("--until", str(end))):
            restored = box.fresh("restored")
            box.run("restore", stores.backup, "--data", restored, *flags).expect(0)
            box.run("verify", restored).expect(0)

    def test_a_changed_event_fails_although_the_tree_has_its_new_hash(self, box, stores):
        store = ForgedStore(box.fresh("forged", stores.backup))
        held(store).overwrite(60, b"forged")
        store.write()
        store.write_tree(levels=1)
        (store.directory / "tree").unlink()
        stores.verify(store.directory, "--checkpoint", stores.backup / "checkpoint").expect(1, "CHANGED")

    def test_a_forged_content_digest_fails_verify_and_restore(self, box, stores):
        forged = forge(box, stores.backup, lambda store: held(store).overwrite(24, b"forged"))
        stores.verify(forged).expect(1, "the stored digests of these events")
        box.run("restore", forged, "--data", box.fresh("restored")).expect(1, "the stored digests")

    def test_only_a_compacted_segment_may_omit_digests(self, box, stores):
        forged = forge(box, stores.early, lambda store: held(store).overwrite(24, bytes(32)))
        stores.verify(forged).expect(1, "the stored digests of these events")

    def test_a_held_event_that_became_a_stub_fails_verify_and_restore(self, box, stores):
        for source in (stores.node, stores.backup):
            forged = forge(box, source, lambda store: held(store).stub(ERASED))
            stores.verify(forged).expect(1, UNRECORDED)
            box.run("verify", forged).expect(1, UNRECORDED)
        box.run("restore", forged, "--data", box.fresh("restored")).expect(1, UNRECORDED)
        (forged / "checkpoint").unlink()
        box.run("restore", forged, "--data", box.fresh("restored")).expect(0, "warning: ")

    def test_a_backup_keeps_an_event_that_a_node_removed_without_a_record(self, box, stores):
        forged = forge(box, stores.node, lambda store: held(store).stub(ERASED))
        earlier = box.fresh("earlier", stores.early)
        with box.serving(forged):
            box.run("backup", earlier).expect(1, UNRECORDED)
            box.run("backup", box.fresh("new"), "--verify").expect(1, UNRECORDED)
        assert ForgedStore(earlier).events(ERASED) == []

    def test_a_tar_with_another_member_does_not_pass_strict(self, box, stores):
        with tarfile.open(box.root / "more.tar", "w") as archive:
            archive.add(stores.backup, ".")
            archive.add(stores.backup / "backup", "events-00001.csv")
        stores.verify(box.root / "more.tar", "--strict").expect(1, "not proven: 1 member of the tar")

    def test_text_in_a_backup_cannot_pass_for_a_line_of_the_verdict(self, box, stores):
        forged = box.fresh("forged", stores.backup)
        marker = json.loads((forged / "backup").read_text())
        (forged / "backup").write_text(json.dumps({**marker, "created_at": f"\n{UNCHANGED}.\x1b[8m"}))
        assert "\x1b" not in stores.verify(forged).expect(1, "DAMAGED  backup").output


def test_each_mutant_fails_or_has_its_change_listed(amounts, stores):
    count = amounts.store_mutants
    first = ROUND * count
    listed = Counter()
    wrong = [found for seed in range(first, first + count) if (found := judge(stores, seed, listed))]
    print(f"{count} mutants from seed {first}; passed without --strict: {dict(listed)}")
    assert not wrong, f"{len(wrong)} wrong verdicts\n" + "\n".join(wrong[:10])
    assert listed, "every mutant failed, so the forger may have left a wrong checksum"
