"""`daybook backup --follow` into a directory and into a bucket, and what `verify` and `restore` make of its pieces."""

import contextlib
import hashlib
import json
import os
import re
import shutil
import signal
import struct
import threading
import time
from pathlib import Path

import pytest
from support.bucket_proxy import BucketFault, BucketProxy
from support.buckets import s3_server
from support.dated_backups import clock_after, dated
from support.harness import until
from support.listed_hosts import ListedHosts
from support.minio import SECRET
from support.mutations import crc32c
from support.program import Daybook
from support.sandbox import SERVE_FLAGS, Sandbox
from support.wire import CREATE, event, post

SECONDS = 120
INTERVAL_MS = 200
NEVER_MS = 3_600_000


class Site:
    """A sandbox's server, and the directory or bucket that follows it."""

    def __init__(self, box, bucket=None, endpoint=None):
        self.box, self.bucket, self.posted = box, bucket, []
        self.data, self.directory = box.root / "data", box.root / "copy"
        self.destination = bucket.url if bucket else str(self.directory)
        box.environment |= {"TMPDIR": str(box.root)} | (bucket.variables(endpoint) if bucket else {})

    def follower(self, *flags, destination=None, interval=INTERVAL_MS, **variables):
        words = ("backup", destination or self.destination, "--follow", "--follow-interval-ms", str(interval))
        return Daybook(*words, *flags, env=self.box.environment | variables)

    def post(self, count=1):
        """Returns the last sequence."""
        token = (self.data / "admin-token").read_text().strip()
        for _ in range(count):
            self.posted.append(f"run-{os.urandom(6).hex()}")
            response = post(self.box.port, CREATE, event(self.posted[-1], token=token, notes=["n" * 2000]))
            assert response.status == 200
        return response.json["data"]["sequence"]

    def copy(self):
        copies = self.box.run("status", "--json").json.get("backups", {}).get("copies", [])
        return next((each for each in copies if each["destination"].endswith(self.destination)), {})

    def until_copied(self, sequence=0):
        def is_copied():
            copy = self.copy()
            return copy.get("last_sequence", -1) >= sequence and copy.get("age_seconds") == 0

        until(is_copied, SECONDS, f"the copy has event {sequence}", 0.1)

    def until_signed(self):
        """Waits for the piece with a checkpoint of all events."""

        def is_signed():
            head = self.head(self.pieces()[-1]) if self.pieces() else {}
            return "checkpoint" in head and int(head["checkpoint"].split("\n")[1]) == head["next_sequence"]

        self.until_copied()
        until(is_signed, SECONDS, "the last piece is signed", 0.1)

    def backups(self):
        if self.bucket:
            return [key.rpartition("/")[2] for key in self.bucket.keys("backups/") if key.endswith("Z")]
        return [path.name for path in dated(self.directory)]

    def pieces(self):
        if self.bucket:
            return self.bucket.keys("pieces/")
        return sorted(str(path) for path in self.directory.glob("2*Z/*.piece"))

    def read(self, piece):
        return self.bucket.get(piece) if self.bucket else Path(piece).read_bytes()

    def head(self, piece):
        return json.loads(self.read(piece).partition(b"\n")[0])

    def write(self, piece, content):
        """None removes the piece."""
        if self.bucket:
            self.bucket.delete(piece) if content is None else self.bucket.put(piece, content)
        else:
            Path(piece).unlink() if content is None else Path(piece).write_bytes(content)

    @contextlib.contextmanager
    def changed(self, piece, content):
        original = self.read(piece)
        self.write(piece, content)
        yield
        self.write(piece, original)

    def restore(self, *flags):
        return self.box.run("restore", self.destination, "--data", self.box.fresh("restored"), *flags)

    def restored_ids(self):
        """Restores the copy, which must verify before and after, and replays it."""
        self.box.run("verify", self.destination).expect(0)
        self.restore().expect(0)
        with Sandbox() as other:
            with other.serving(other.fresh("data", self.box.root / "restored")):
                lines = other.run("replay", "--from", "0").expect(0).stdout.splitlines()
            other.run("verify", other.root / "data").expect(0)
        return [row["unique_id"] for row in map(json.loads, lines) if "unique_id" in row]


@pytest.fixture(scope="module")
def store(tmp_path_factory):
    with s3_server(tmp_path_factory.mktemp("store")) as running:
        yield running


@pytest.fixture(scope="class")
def site(request):
    bucket = request.getfixturevalue("store").bucket() if request.cls.uses_bucket else None
    with Sandbox() as own, own.serving(own.root / "data"):
        yield Site(own, bucket)


@pytest.fixture
def local():
    with Sandbox() as box, box.serving(box.root / "data"):
        yield Site(box)


@pytest.fixture
def proxied(store):
    with Sandbox() as box, box.serving(box.root / "data"), BucketProxy(store) as proxy:
        yield Site(box, store.bucket(), proxy.url), proxy


class TestDirectory:
    uses_bucket = False

    def test_events_after_the_first_backup_come_back_from_few_pieces(self, site):
        start = time.monotonic()
        with site.follower() as follower:
            site.until_copied()
            for _ in range(4):
                site.until_copied(site.post(12))
            site.until_signed()
            assert follower.end() == 0, follower.said()
        assert len(site.backups()) == 1
        # One piece in each interval, one after the backup, and one at the stop.
        assert 4 <= len(site.pieces()) <= (time.monotonic() - start) * 1000 / INTERVAL_MS + 2
        assert site.restored_ids() == site.posted
        end = site.head(site.pieces()[-1])["next_sequence"]
        site.restore().expect(0, f"the copy ends with event {end - 1}, ").expect(0, "covers all events")
        site.box.run("verify", site.destination).expect(0, f"pieces follow it, through event {end - 1}")
        key = site.head(site.pieces()[-1])["key"].strip()
        site.box.run("verify", site.destination, "--key", key, "--strict").expect(
            0, f"The first {end} events"
        )

    def test_a_missing_or_changed_piece_is_an_error_until_the_loss_is_accepted(self, site):
        *_, before, piece, _ = site.pieces()
        end = site.head(before)["next_sequence"]
        for content in (None, site.read(piece)[:-1] + b"x"):
            with site.changed(piece, content):
                said = site.box.run("verify", site.destination).expect(1, "piece").output
                assert f"daybook backup {site.destination}" in said and ".daybook-unpacked" not in said
                if content is None:
                    site.box.run("doctor", site.destination, "--to", "none").expect(1, "piece")
                said = " ".join(site.restore("--drop-damaged").expect(0).output.split())
                assert "even intact ones" in said and "All intact events" not in said
                assert ".daybook-unpacked" not in said
                site.restore().expect(1, "is missing or damaged")
                for consent in (("--drop-damaged",), ("--until", str(end))):
                    assert site.restore("--json", *consent).expect(0).json["parent_size"] == end

    def test_events_that_contradict_the_newest_checkpoint_are_refused(self, site):
        """The last piece with a post is edited, and all checksums and digests from there on are made right."""
        pieces = site.pieces()
        first = max(place for place, piece in enumerate(pieces) if b"Nightly" in site.read(piece))
        previous, checksum, forged = site.head(pieces[first])["previous"], None, []
        with contextlib.ExitStack() as stack:
            for piece in pieces[first:]:
                head = site.head(piece) | {"previous": previous}
                body, checksum = edited(site.read(piece).partition(b"\n")[2], checksum)
                content = json.dumps(head).encode() + b"\n" + body
                digest = hashlib.sha256(content).hexdigest()
                forged.append(re.sub(r"-\w{64}-\w{64}", f"-{previous}-{digest}", piece))
                stack.enter_context(site.changed(piece, None))
                site.write(forged[-1], content)
                previous = digest
            site.restore().expect(1, "do not lead to its checkpoint")
            site.box.run("verify", site.destination).expect(1, "do not lead to its checkpoint")
            for piece in forged:
                site.write(piece, None)

    def test_the_next_writer_continues_the_chain_and_a_clean_stop_copies_the_rest(self, site):
        sequence = site.post()
        with site.follower(interval=NEVER_MS) as follower:
            site.until_copied(sequence)
            site.post(3)
            assert follower.end(signal.SIGINT) == 0, follower.said()
        assert len(site.backups()) == 1 and "writer" not in site.copy()
        assert site.restored_ids() == site.posted

    def test_entries_that_were_erased_meanwhile_lead_to_a_new_backup(self, site):
        site.post(2)
        site.box.run("erase", site.posted.pop(), "--reason", "asked", "--wait").expect(0)
        with site.follower():
            site.until_copied(site.post())
        assert len(site.backups()) == 2
        assert site.restored_ids() == site.posted

    def test_the_writer_makes_the_next_nights_backup_and_old_pieces_go_with_theirs(self, site):
        older = set(site.backups())
        # The bucket's client corrects its clock by the store's.
        with site.follower("--keep", "1", **clock_after(1)):
            until(lambda: not older & set(site.backups()), SECONDS, "the older backups are gone", 0.1)
            site.until_copied(site.post())
            (newest,) = site.backups()
            until(
                lambda: all(newest in piece for piece in site.pieces()), SECONDS, "so are their pieces", 0.1
            )
        assert site.restored_ids() == site.posted


class TestBucket(TestDirectory):
    uses_bucket = True


def edited(body, checksum):
    """The entries with another script name and right checksums, and the last checksum."""
    body, offset = bytearray(body.replace(b"Nightly", b"Nightlx")), 0
    while offset < len(body):
        end = offset + struct.unpack_from("<I", body, offset + 4)[0]
        if checksum is not None:
            body[offset + 36 : offset + 40] = checksum
        body[offset + 52 : offset + 56] = checksum = crc32c(
            body[offset : offset + 52] + body[offset + 56 : end]
        )
        offset = end
    return bytes(body), checksum


def test_restore_counts_the_events_that_no_checkpoint_covers():
    with Sandbox() as box:
        site = Site(box)
        with box.start("serve", "--data", site.data, *SERVE_FLAGS, "--checkpoint-every-s", "3600"):
            # The only checkpoint of this hour can cover the posts of one round.
            for _ in range(2):
                with site.follower():
                    site.until_copied()
                    site.until_copied(site.post(3))
                head = site.head(site.pieces()[-1])
                signed = int(head.get("checkpoint", "\n0").split("\n")[1])
                if head["next_sequence"] - signed >= 3:
                    break
        made = site.restore("--json").expect(0).json
        assert made["unsigned_events"] == made["parent_size"] - signed >= 3
        site.restore().expect(0, f"no signed checkpoint covers the last {made['unsigned_events']} events")


def test_two_writers_at_once_do_no_harm(local):
    """The cluster takes the two names of one directory for two destinations, and grants both leases."""
    alias = local.box.root / "alias"
    with local.follower(interval=50):
        local.until_copied()
        alias.symlink_to(local.directory)
        with local.follower(destination=alias, interval=70):

            def has_branches():
                local.post()
                previous = [piece.split("-")[-2] for piece in local.pieces()]
                return len(set(previous)) < len(previous)

            until(has_branches, SECONDS, "two pieces follow the same one", 0.05)
        local.until_copied(local.post())
    assert local.restored_ids() == local.posted


def test_a_broken_chain_leads_to_a_new_backup(local):
    with local.follower():
        local.until_copied()
        for _ in range(2):
            local.until_copied(local.post())
    local.write(local.pieces()[0], None)
    with local.follower():
        until(lambda: len(local.backups()) == 2, SECONDS, "there is a new backup", 0.1)
        for _ in range(2):
            local.until_copied(local.post())
        local.until_signed()
        local.write(next(piece for piece in local.pieces() if local.backups()[-1] in piece), None)
        until(lambda: len(local.backups()) == 3, SECONDS, "the idle writer notices the gap", 0.1)
        local.until_copied(local.post())
    assert local.restored_ids() == local.posted


def test_an_erasure_and_a_compaction_in_the_pieces_hold_after_a_restore(local):
    local.post(40)
    with local.follower():
        local.until_copied()
        local.box.run("erase", local.posted.pop(0), "--reason", "asked", "--wait").expect(0)
        local.box.run("compact", "--wait").expect(0)
        local.until_copied(local.post())
    assert local.restored_ids() == local.posted


def test_recover_and_restore_read_the_pieces_of_a_backup_that_is_not_the_newest(local):
    """This is the state after a loss just when a new backup was finished, and before the writer has seen it."""
    with local.follower():
        local.until_copied(local.post())
    local.box.run("backup", local.directory).expect(0)
    newest, hidden = dated(local.directory)[-1], local.box.root / "hidden"
    newest.rename(hidden)
    with local.follower():
        local.until_copied(local.post(3))
    hidden.rename(newest)
    assert local.restored_ids() == local.posted
    with Sandbox() as other:
        other.run("restore", newest, "--data", other.root / "data").expect(0, "daybook recover")
        with other.serving(other.root / "data"):
            other.run("recover", local.directory, "--data", other.root / "data").expect(0)
            other.run("history", local.posted[-1]).expect(0)


def test_pruning_spares_the_pieces_that_were_written_during_a_backup(proxied):
    site, proxy = proxied
    is_held, may_pass = threading.Event(), threading.Event()

    def hold_the_record(exchange):
        if exchange.method == "PUT" and "/backups/" in exchange.target:
            is_held.set()
            may_pass.wait(SECONDS)
        return BucketFault.NONE

    with site.follower() as follower:
        site.until_copied(site.post())
        proxy.choose = hold_the_record
        with Daybook("backup", site.destination, "--keep", "1", env=site.box.environment) as backup:
            assert is_held.wait(SECONDS)
            site.until_copied(site.post())
            follower.end(signal.SIGKILL)
            may_pass.set()
            assert backup.wait() == 0, backup.said()
    assert len(site.backups()) == 2
    assert site.restored_ids() == site.posted


def test_a_bucket_that_refuses_is_reported_and_caught_up_and_an_idle_one_gets_nothing(proxied):
    site, proxy = proxied
    with site.follower() as follower:
        site.until_copied(site.post())
        proxy.choose = lambda _: (403, {}, b"<Error><Code>AccessDenied</Code></Error>")
        sequence = site.post(40)
        until(
            lambda: "AccessDenied" in site.copy().get("failure", ""), SECONDS, "the status has the cause", 0.1
        )
        assert site.copy()["last_sequence"] < sequence
        proxy.heal()
        site.until_copied(sequence)
        site.until_signed()
        until(lambda: "failure" not in site.copy(), SECONDS, "the failure is cleared", 0.1)
        written = proxy.written()
        # The stop takes one more round, and the next writer two.
        assert follower.end() == 0, follower.said()
    with site.follower():
        until(lambda: "writer" in site.copy(), SECONDS, "the next writer has the lease", 0.1)
    assert proxy.written() == written and len(site.backups()) == 1
    assert site.restored_ids() == site.posted


def test_the_writer_takes_the_bucket_back_from_a_drill(proxied):
    site, _ = proxied
    with site.follower(), Sandbox() as spare:
        site.until_copied(site.post())
        drill = Site(spare, site.bucket)
        spare.run("restore", drill.destination, "--data", drill.data).expect(0)
        with spare.serving(drill.data):
            spare.run("backup", drill.destination).expect(0)
        site.until_copied(site.post())
    assert site.restored_ids() == site.posted


def test_what_cannot_be_followed_is_refused_at_once(local):
    for flags, text in ((("--pipe", "cat"), "--pipe"), (("--keep", "0"), "--keep")):
        local.box.run("backup", local.directory, "--follow", *flags).expect(2, text)
    local.box.run("backup", local.directory).expect(0)
    single = shutil.copytree(dated(local.directory)[0], local.box.root / "single")
    local.box.run("backup", single, "--follow").expect(4, "holds a single backup")


def test_serve_follows_a_bucket_and_copies_the_last_events_when_it_stops(store):
    with Sandbox() as box:
        site = Site(box, store.bucket())
        words = ("serve", "--data", site.data, *SERVE_FLAGS, "--backup-directory", site.destination)
        with box.start(*words, DAYBOOK_FOLLOW_INTERVAL_MS=str(NEVER_MS)) as server:
            site.until_copied()
            site.post(3)
        server.expect(0)
        assert "is not a setting" not in server.output
        assert site.restored_ids() == site.posted


def test_one_of_three_hosts_writes_and_another_takes_over(store, scratch):
    bucket = store.bucket()
    settings = {"DAYBOOK_BACKUP_DIRECTORY": bucket.url, "DAYBOOK_FOLLOW_INTERVAL_MS": str(INTERVAL_MS)}

    def copy(host):
        return (hosts.status(host).get("backups", {}).get("copies") or [{}])[0]

    def has_last_post():
        return any(hosts.posted[-1].encode() in piece for piece in bucket.objects("pieces/").values())

    with ListedHosts(scratch) as hosts:
        hosts.start(1, 2, 3, TMPDIR=str(scratch), **settings, **bucket.variables())
        hosts.until_members(1, 2, 3)
        until(lambda: copy(1).get("age_seconds") == 0, SECONDS, "the copy is up to date", 0.2)
        hosts.post(1)
        until(has_last_post, SECONDS, "the events are in a piece", 0.2)
        writer = int(copy(1)["writer"][-1])
        (follower,) = children(hosts.processes[writer].pid)
        words = Path(f"/proc/{follower}/cmdline").read_text()
        assert "--follow" in words and SECRET not in words and "5a5a" not in words
        hosts.kill(writer)
        hosts.post(writer % 3 + 1)
        until(has_last_post, SECONDS, "another host has copied the events", 0.2)
    assert len([key for key in bucket.keys("backups/") if key.endswith("Z")]) == 1


def children(pid):
    tasks = Path(f"/proc/{pid}/task")
    return [child for task in os.listdir(tasks) for child in (tasks / task / "children").read_text().split()]
