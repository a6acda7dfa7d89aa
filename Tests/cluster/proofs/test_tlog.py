"""The tree over all events, checked by the packages that check Go's own log, by `daybook verify` and by a
verifier in Python: while leaders are killed, and after events were erased and compacted."""

import contextlib
import io
import itertools
import re
import shutil
import struct
import tarfile

import pytest
from support.cluster import SMALL_SEGMENTS
from support.dated_backups import undated
from support.harness import until
from support.program import daybook
from support.signed_log import Log, remove_some
from support.stored_files import plain_bytes
from support.tar_exports import both_verdicts
from support.wire import Closed, ask, event
from support.witness import COSIGNATURE, Witness, run

# Bytes in front of the first entry of a segment, and of an entry's first record.
SEGMENT_HEADER, ENTRY_HEADER = 64, 56
OTHER_LOGS_KEY = "audit.example/log1+5b593d9c+AddamAGCsQq31Uv+08lkBzoO4XLz2qYjJa8CGmj3B1Ea"

pytestmark = pytest.mark.cluster(flags=(*SMALL_SEGMENTS, "--checkpoint-every-s", "1"))


@pytest.fixture(scope="class")
def log(cluster, scratch):
    return Log(cluster, scratch)


def rewritten(archive, change):
    """The tar with other lines in its first part."""
    output = io.BytesIO()
    with tarfile.open(fileobj=io.BytesIO(archive)) as old, tarfile.open(fileobj=output, mode="w") as new:
        for member in old:
            file = old.extractfile(member)
            contents = file.read() if file else b""
            if member.name == "events-00001.ndjson":
                contents = b"".join(change(contents.splitlines(keepends=True)))
                member.size = len(contents)
            new.addfile(member, io.BytesIO(contents))
    return output.getvalue()


def change_line(archive):
    def change(lines):
        place = next(place for place, line in enumerate(lines) if b'"host_name":"' in line)
        lines[place] = lines[place].replace(b'"host_name":"', b'"host_name":"x', 1)
        return lines

    return rewritten(archive, change)


def drop_line(archive):
    return rewritten(archive, lambda lines: lines[:7] + lines[8:])


def records(segment):
    """Each event of a segment that was not compacted: its sequence, where its record begins, and its length."""
    found = []
    offset = SEGMENT_HEADER
    while offset + ENTRY_HEADER <= len(segment):
        length, sequence, count = (
            struct.unpack_from(form, segment, offset + place)[0]
            for form, place in (("<I", 4), ("<Q", 24), ("<I", 32))
        )
        record = offset + ENTRY_HEADER
        for ordinal in range(count):
            size = struct.unpack_from("<I", segment, record)[0]
            found.append((sequence + ordinal, record, size))
            record += size
        offset += length
    return found


def flip(segment):
    sequence, offset, size = records(segment)[5]
    segment[offset + size - 1] ^= 1
    return {sequence}


def leave_out(segment):
    """What follows the event in its entry takes its place."""
    sequence, offset, _ = records(segment)[7]
    _, after, _ = records(segment)[8]
    end = max(place + length for _, place, length in records(segment)[8:12])
    segment[offset : offset + end - after] = segment[after:end]
    return {sequence}


def exchange(segment):
    all_records = records(segment)
    for one, other in itertools.pairwise(all_records):
        if one[2] == other[2]:
            first, second = (slice(place, place + size) for _, place, size in (one, other))
            segment[first], segment[second] = segment[second], segment[first]
            return {one[0], other[0]}
    raise AssertionError("no two events have the same length")


def export(log, name, *conditions):
    path = log.folder / name
    log.cluster.run("export", "-o", path, *conditions, token=log.cluster.token)
    return path


def verify_files(log, path, code=0):
    """What `daybook verify` prints of a directory, held against the tree of the backup."""
    return daybook("verify", path, "--tree", log.folder / "backup", "--key", log.key, code=code).output


def whole_segments(backup):
    """The segments that are as they were written, the largest last."""
    segments = sorted(backup.glob("*.segment"), key=lambda path: len(plain_bytes(path)))
    return [path for path in segments if path.name.count(".") == 1]


class TestTree:
    """Without Go, `log.verify` skips a test. It comes last in each, so later ones find the same log."""

    def test_go_finds_every_event_in_the_signed_tree(self, log):
        log.post(range(4))
        log.until_signed()
        (log.folder / "old").write_text(log.get("checkpoint"), encoding="utf-8")
        assert log.verify() > max(log.leaves)

    @pytest.mark.parametrize("turn", [4, 5, 6], ids=["first", "second", "third"])
    def test_the_tree_continues_the_old_one_after_a_leader_died(self, cluster, log, turn):
        leader = cluster.kill_leader()
        try:
            log.post(range(turn, turn + 1))
            log.until_signed()
            log.verify(log.folder / "old")
        finally:
            cluster.restart(leader)
            cluster.until_equal()

    def test_erased_and_compacted_events_keep_their_places_in_the_tree(self, cluster, log):
        remove_some(cluster)
        log.post(range(7, 8))
        log.until_signed()
        log.verify(log.folder / "old")

    def test_a_proof_holds_without_the_log_by_two_verifiers(self, log):
        path, sequence = log.folder / "event.tlog-proof", sorted(log.leaves)[100]
        path.write_text(log.get(f"proof?sequence={sequence}"), encoding="utf-8")
        own, python = both_verdicts(path, log.key, script="verify_proof")
        assert own.stdout.startswith(f"event {sequence} is in the log daybook/")
        assert f"leaf {log.leaves[sequence]} " in python.stdout

    def test_a_changed_proof_and_the_key_of_another_log_are_refused(self, log):
        path, sequence = log.folder / "event.tlog-proof", sorted(log.leaves)[100]
        text = path.read_text(encoding="utf-8")
        path.write_text(text.replace(f"index {sequence}", f"index {sequence + 1}"), encoding="utf-8")
        both_verdicts(path, log.key, script="verify_proof", code=1)
        path.write_text(text, encoding="utf-8")
        both_verdicts(path, OTHER_LOGS_KEY, script="verify_proof", code=1)

    def test_what_is_not_in_the_tree_or_no_path_of_it_is_refused(self, cluster, log):
        log.get("proof?sequence=99999999", 404)
        log.get("proof", 400)
        for wrong in ("0/99", "0/x000/001", "64/000", "0/000.p/256", "entries/x001/234", "x"):
            log.get(f"tile/{wrong}", 404)
        assert ask(cluster.port, "GET", "/tlog/checkpoint").status == 401

    def test_an_export_has_all_events_of_a_period_also_erased_and_compacted_ones(self, cluster, log):
        rows = cluster.replay(token=cluster.token)
        first, end = rows[10], rows[-10]
        period = ("--recorded-since", first["recorded_at"], "--recorded-until", end["recorded_at"])
        own, python = both_verdicts(export(log, "period.tar", *period), log.key)
        assert "the event before them" in own.output
        assert "the event after them" in own.output
        assert f"from sequence {first['sequence']} to {end['sequence'] - 1}" in own.output
        assert python.output == own.output

    def test_with_a_condition_the_others_are_counted_and_the_table_has_the_event(self, log):
        path = export(log, "filtered.tar", "--filter", "unique_id:id-3")
        for verdict in both_verdicts(path, log.key):
            assert "other" in verdict.output
            assert "compacted" in verdict.output
            # The token has the reach own, so erased events count as other.
            assert "erased" not in verdict.output
        with tarfile.open(path) as archive:
            names = archive.getnames()
            assert b"id-3" in archive.extractfile("events-00001.csv").read()
        assert names[:2] + names[-1:] == ["README.txt", "proof.txt", "manifest.json"]

    @pytest.mark.parametrize("change", [change_line, drop_line])
    def test_both_verifiers_refuse_an_export_with_an_edited_event(self, log, change):
        path = log.folder / "edited.tar"
        path.write_bytes(change((log.folder / "filtered.tar").read_bytes()))
        for verdict in both_verdicts(path, log.key, code=1):
            assert "proves nothing" in verdict.output

    def test_a_backup_and_each_node_have_the_events_that_were_signed(self, cluster, log):
        # After the last compaction, so that some segments are as they were written.
        log.post(range(8, 20))
        log.until_signed()
        cluster.run("backup", undated(log.folder / "backup"))
        cluster.until_equal()
        for path in (log.folder / "backup", *(cluster.data(node) for node in cluster.founders)):
            assert "are those that daybook/" in verify_files(log, path), path

    @pytest.mark.parametrize("change", [flip, leave_out, exchange])
    def test_an_event_that_was_edited_in_a_segment_is_named(self, log, change):
        """The tree alone shows it: checksums are not looked at here."""
        copy = shutil.copytree(log.folder / "backup", log.folder / change.__name__)
        segment = whole_segments(copy)[-1]
        content = bytearray(plain_bytes(segment))
        expected = change(content)
        segment.write_bytes(content)
        named = verify_files(log, copy, code=1).partition("CHANGED  of the first")[2]
        for sequence in expected:
            assert re.search(rf"\b{sequence}\b", named)

    def test_a_segment_in_the_place_of_another_is_named(self, log):
        copy = shutil.copytree(log.folder / "backup", log.folder / "segment")
        *_, other, segment = whole_segments(copy)
        sequences = [sequence for sequence, _, _ in records(plain_bytes(segment))]
        shutil.copy(other, segment)
        named = verify_files(log, copy, code=1).partition("CHANGED  of the first")[2]
        assert f"  {sequences[0]} to {sequences[-1]}\n" in named


def cosigned_size(cluster):
    """The size of gateway b's checkpoint, once the witness has signed it."""
    with contextlib.suppress(OSError, Closed):
        answer = ask(cluster.gateway_port("b"), "GET", "/tlog/checkpoint")
        if answer.status == 200 and COSIGNATURE in answer.body.decode():
            return int(answer.body.split(b"\n")[1])
    return 0


class TestWitness:
    """A witness that others wrote signs what the log says, and a verifier that others wrote agrees."""

    @pytest.fixture(scope="class")
    @classmethod
    def witness(cls, log):
        with Witness(log.folder, log.key) as witness:
            yield witness

    def test_a_witness_signs_checkpoints_and_a_verifier_accepts_both_signatures(self, cluster, log, witness):
        log.post(range(8))
        remove_some(cluster)
        log.until_signed()
        cluster.start("b", "--tlog-public", *witness.gateway_flags)
        before = until(lambda: cosigned_size(cluster), 60, "the witness signs")
        keys = ("--log-key", log.key, "--witness-key", witness.key, "--quorum", "1")
        run("aics-tlog", "verify-checkpoint", "--tiles", f"{cluster.urls('b')}/tlog", *keys)
        log.post(range(8, 9))
        until(lambda: cosigned_size(cluster) > before, 60, "the witness signs the next checkpoint")

    def test_a_gateway_that_starts_anew_learns_how_far_the_witness_is(self, cluster, log, witness):
        cluster.stop("b")
        before = log.size()
        log.post(range(9, 10))
        cluster.start("b", "--tlog-public", *witness.gateway_flags)
        until(lambda: cosigned_size(cluster) > before, 60, "the witness signs")


@pytest.mark.cluster(flags=(*SMALL_SEGMENTS, "--checkpoint-every-s", "1", "--tlog-public"))
def test_one_node_signs_alone_and_tells_everybody_with_tlog_public(server):
    server.append([event("one")])
    until(lambda: ask(server.port, "GET", "/tlog/checkpoint").status == 200, 60, "there is a checkpoint")
