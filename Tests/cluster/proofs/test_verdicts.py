"""What `daybook verify` prints for released files, for files that are no exports, and for odd signed logs."""

import subprocess
import tarfile

import pytest
from support.forged_export import tar_entry, unpack
from support.made_up_log import MadeUpLog
from support.program import daybook
from support.releases import BY_VERSION

SENTENCE = "9120 events, and none is missing".replace(" ", "\xa0")
PERIOD, RECEIPT, PROOF, KEY = "period.tar", "receipt.tar", "event.tlog-proof", "log.vkey"


@pytest.fixture(scope="module")
def released():
    """Files that release 0.2.0 wrote, by name."""
    with tarfile.open(BY_VERSION["0.2.0"].recording / "store.tar.xz") as archive:
        return {
            name: archive.extractfile(member).read()
            for member in archive
            if (name := member.name.removeprefix("./")) in (PERIOD, RECEIPT, PROOF, KEY)
        }


@pytest.fixture
def verify(scratch, released):
    def output(contents, *flags, code=0, size=None):
        """With `size`, zeros extend the file to so many bytes."""
        with (scratch / "file").open("wb") as file:
            file.write(contents)
            file.truncate(size)
        key = released[KEY].decode().strip()
        # As bytes, so that a carriage return stays one.
        done = daybook("verify", scratch / "file", "--key", key, *flags, code=code, text=False, cwd=scratch)
        return done.output.decode()

    return output


def test_a_released_export_verifies_with_its_unproven_parts_named(verify, released):
    lines = verify(released[PERIOD]).splitlines()
    assert lines[0] == "187 events proven from sequence 1400 to 1599; 13 left out without proof"
    doubts = [line.removeprefix("not proven: ") for line in lines if line.startswith("not proven: ")]
    assert doubts[:2] == ["left out (administration): 9", "left out (compacted): 4"]
    assert [doubt[:9] for doubt in doubts[2:]] == ["UTC times", "the write", "who made "]
    assert "fails --strict" in verify(released[PERIOD], "--strict", code=1)


def test_a_released_receipt_keeps_its_first_and_its_last_line(verify, released):
    lines = verify(released[RECEIPT]).splitlines()
    assert lines[0] == "1 event, and none is missing from sequence 1505 to 1505"
    assert "covers: sequence 1505" in lines
    assert lines[-1].startswith("erased: events 20, 22 at ")
    assert lines[-1].endswith(": request 1")


def test_a_period_that_the_checker_demands_must_be_covered(verify, released):
    period, since, until = released[PERIOD], "--recorded-since", "--recorded-until"
    verify(period, since, "2026-12-25T13:09:46+01:00", until, "2026-12-25T12:09:49Z")
    assert "does not cover that period" in verify(period, since, "2026-12-25", code=1)
    assert "does not cover that period" in verify(period, until, "2026-12-25T12:09:50Z", code=1)
    assert "takes a time" in verify(period, since, "Christmas", code=2)
    assert "only to exports" in verify(released[PROOF], since, "2026-12-25", code=2)


def test_a_checkpoint_or_tree_that_would_not_be_compared_is_refused(verify, released):
    for name in (PERIOD, PROOF):
        for flag in ("--checkpoint", "--tree"):
            assert "only to backups" in verify(released[name], flag, "other", code=2)


def test_a_tar_that_was_packed_again_gets_advice_unless_it_has_the_same_order(verify, released, scratch):
    directory, members = scratch / "unpacked", unpack(released[PERIOD])
    directory.mkdir()
    for name, contents in members.items():
        (directory / name).write_bytes(contents)

    def packed(*words):
        return subprocess.check_output(["tar", "-cf", "-", *words], cwd=directory)

    for words in (sorted(members), ["."], ["--format=pax", *members]):
        assert "packed again, verify the original file" in verify(packed(*words), code=1)
    for form in ("gnu", "ustar"):
        assert "187 events proven" in verify(packed(f"--format={form}", *members))


def test_the_name_of_a_member_cannot_write_on_the_terminal(verify):
    for size in (b"10000000000", b"00000000000"):
        member = tar_entry(f"\r\x1b[2K{SENTENCE}\x1b[8m", b"", {124: size})
        line = verify(member + bytes(1024), code=1)[:-1]
        assert "proves nothing" in line
        assert line.isascii() and line.isprintable(), ascii(line)
        assert "9120 e" not in line


def test_a_proof_that_went_through_an_editor_or_a_shell_gets_advice(verify, released):
    proof = released[PROOF]
    assert "event 2000 is in the log" in verify(proof)
    for edited in (proof.replace(b"\n", b"\r\n"), proof.replace(b"\n", b" \n"), proof + b"\n", proof[:-1]):
        assert "line ends or spaces were changed" in verify(edited, code=1)


def test_empty_cut_and_huge_files_prove_nothing(verify, released):
    period, proof = released[PERIOD], released[PROOF]
    for contents in (b"", b"x", bytes(4096), period[:100], period[:9000], period[:-4096], proof[:-9]):
        assert "proves nothing" in verify(contents, code=1)
    for start in (proof, period, tar_entry("README.txt", b"", {124: b"01000000000"})):
        assert "proves nothing" in verify(start, size=1 << 34, code=1)


def verify_log(folder, log, *origin, **options):
    return daybook("verify", log.write(folder / "signed.tar", *origin), "--key", log.key, **options).output


def test_a_checkpoint_of_another_origin_than_that_of_the_key_is_refused(scratch):
    log = MadeUpLog()
    log.add_erased("request 1")
    assert "1 event, and none is missing from sequence 0 to 1" in verify_log(scratch, log)
    assert "of another log" in verify_log(scratch, log, "daybook/other", code=1)


def test_recording_times_may_not_go_backwards(scratch):
    log = MadeUpLog()
    log.add_erased("request 1")
    log.clock_offset = -2
    log.add_erased("request 2")
    assert "event 2 was recorded before" in verify_log(scratch, log, code=1)


def test_more_erasures_than_are_held_in_memory_are_all_printed_and_leave_no_file(scratch):
    log, reasons = MadeUpLog(), [f"{number} {'x' * 30_000}" for number in range(40)]
    for reason in reasons:
        log.add_erased(reason)
    directory = scratch / "temporary"
    directory.mkdir()
    lines = verify_log(scratch, log, environment={"TMPDIR": str(directory)}).splitlines()
    assert [line.rpartition(": ")[2] for line in lines[-40:]] == reasons
    assert list(directory.iterdir()) == []
    output = verify_log(scratch, log, environment={"TMPDIR": str(directory / "absent")}, code=4)
    assert "absent" in output
    assert "none is missing" not in output
