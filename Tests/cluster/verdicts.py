"""What `daybook verify` prints for released files, for files that are no exports, and for odd signed logs."""

import functools
import subprocess
import sys
import tarfile

from support.forged_export import tar_entry, unpack
from support.harness import Suite
from support.made_up_log import MadeUpLog
from support.sandbox import Sandbox
from support.stores import RELEASES
from support.wire import equal, holds

SENTENCE = "9120 events, and none is missing".replace(" ", "\xa0")


def released(name):
    with tarfile.open(RELEASES / "eb5b249/store.tar.xz") as archive:
        return next(
            archive.extractfile(each).read() for each in archive if each.name.removeprefix("./") == name
        )


def verify_bytes(box, key, contents, *flags, size=None):
    """With `size`, zeros extend the file to so many bytes."""
    with (box.root / "file").open("wb") as file:
        file.write(contents)
        file.truncate(size)
    return box.run("verify", box.root / "file", "--key", key, *flags)


def check_released(suite, verify, period):
    with suite.check("a released export verifies, with its unproven parts named"):
        lines = verify(period).expect(0).output.splitlines()
        equal(
            lines[0], "187 events proven from sequence 1400 to 1599; 13 left out without proof", "the verdict"
        )
        doubts = [line.removeprefix("not proven: ") for line in lines if line.startswith("not proven: ")]
        equal(doubts[:2], ["left out (administration): 9", "left out (compacted): 4"], "the labels")
        equal([doubt[:9] for doubt in doubts[2:]], ["UTC times", "the write", "who made "], "the other parts")
        verify(period, "--strict").expect(1, "fails --strict")

    with suite.check("a released receipt keeps its first and its last line"):
        lines = verify(released("receipt.tar")).expect(0).output.splitlines()
        equal(lines[0], "1 event, and none is missing from sequence 1505 to 1505", "the verdict")
        holds("covers: sequence 1505" in lines, lines)
        holds(lines[-1].startswith("erased: events 20, 22 at ") and lines[-1].endswith(": request 1"), lines)

    with suite.check("a period that the checker demands must be covered"):
        since, until = "--recorded-since", "--recorded-until"
        verify(period, since, "2026-12-25T13:09:46+01:00", until, "2026-12-25T12:09:49Z").expect(0)
        verify(period, since, "2026-12-25").expect(1, "does not cover that period")
        verify(period, until, "2026-12-25T12:09:50Z").expect(1, "does not cover that period")
        verify(period, since, "12/25/2026").expect(2, "takes a time")
        verify(released("event.tlog-proof"), since, "2026-12-25").expect(2, "only to exports")

    with suite.check("a checkpoint or tree that would not be compared is refused"):
        for contents in (period, released("event.tlog-proof")):
            for flag in ("--checkpoint", "--tree"):
                verify(contents, flag, "other").expect(2, "only to backups")


def check_damaged(suite, box, verify, period):
    with suite.check("a tar that was packed again gets advice, unless it has the same order"):
        directory, members = box.fresh("unpacked"), unpack(period)
        for name, contents in members.items():
            (directory / name).write_bytes(contents)

        def packed(*words):
            return subprocess.check_output(["tar", "-cf", "-", *words], cwd=directory)

        for words in (sorted(members), ["."], ["--format=pax", *members]):
            verify(packed(*words)).expect(1, "packed again, verify the original file")
        for form in ("gnu", "ustar"):
            verify(packed(f"--format={form}", *members)).expect(0, "187 events proven")

    with suite.check("a member's name cannot write on the terminal"):
        for size in (b"10000000000", b"00000000000"):
            member = tar_entry(f"\r\x1b[2K{SENTENCE}\x1b[8m", b"", {124: size})
            output = verify(member + bytes(1024)).expect(1, "proves nothing").output
            holds(
                output[:-1].isascii() and output[:-1].isprintable() and "9120 e" not in output, ascii(output)
            )

    with suite.check("a proof that went through an editor or a shell gets advice"):
        proof = released("event.tlog-proof")
        verify(proof).expect(0, "event 2000 is in the log")
        for edited in (
            proof.replace(b"\n", b"\r\n"),
            proof.replace(b"\n", b" \n"),
            proof + b"\n",
            proof[:-1],
        ):
            verify(edited).expect(1, "line ends or spaces were changed")

    with suite.check("empty, cut and huge files prove nothing"):
        for contents in (b"", b"x", bytes(4096), period[:100], period[:9000], period[:-4096], proof[:-9]):
            verify(contents).expect(1, "proves nothing")
        for start in (proof, period, tar_entry("README.txt", b"", {124: b"01000000000"})):
            verify(start, size=1 << 34).expect(1, "proves nothing")


def check_signed(suite, box):
    def verify(log, *origin, **environment):
        return box.run("verify", log.write(box.root / "signed.tar", *origin), "--key", log.key, **environment)

    with suite.check("a checkpoint of another origin than the key's is refused"):
        log = MadeUpLog()
        log.add_erased("request 1")
        verify(log).expect(0, "1 event, and none is missing from sequence 0 to 1")
        verify(log, "daybook/other").expect(1, "of another log")

    with suite.check("recording times may not go backwards"):
        log = MadeUpLog()
        log.add_erased("request 1")
        log.clock_offset = -2
        log.add_erased("request 2")
        verify(log).expect(1, "event 2 was recorded before")

    with suite.check("more erasures than are held in memory are all printed, and leave no file"):
        log, reasons = MadeUpLog(), [f"{number} {'x' * 30_000}" for number in range(40)]
        for reason in reasons:
            log.add_erased(reason)
        directory = box.fresh("temporary")
        lines = verify(log, TMPDIR=str(directory)).expect(0).output.splitlines()
        holds([line.rpartition(": ")[2] for line in lines[-40:]] == reasons, "other reasons were printed")
        equal(list(directory.iterdir()), [], "the temporary files")
        result = verify(log, TMPDIR=str(directory / "absent")).expect(4, "absent")
        holds("none is missing" not in result.output, result)


def main():
    suite = Suite()
    with Sandbox() as box:
        verify = functools.partial(verify_bytes, box, released("log.vkey").decode().strip())
        period = released("period.tar")
        check_released(suite, verify, period)
        check_damaged(suite, box, verify, period)
        check_signed(suite, box)
    return suite.finish()


if __name__ == "__main__":
    sys.exit(main())
