#!/usr/bin/env python3
"""The tree over all events, checked by the packages that check Go's own log, by `daybook verify` and by a
verifier in Python: while leaders are killed, and after events were erased and compacted."""

from __future__ import annotations

import contextlib
import io
import itertools
import os
import re
import shutil
import struct
import subprocess
import sys
import tarfile
import tempfile
from collections.abc import Callable
from pathlib import Path

from support import harness
from support.harness import BINARY, ROOT, Cluster, Daybook, Suite, until
from support.operations import daybook
from support.ports import allocate
from support.signed_log import Log, remove_some
from support.stored_files import plain_bytes
from support.wire import ask, bearer, equal, event, holds, json_lines, replay

BASE = allocate(30)
SEGMENT_BYTES = 128 * 1024
# Bytes in front of the first entry of a segment, and of an entry's first record.
SEGMENT_HEADER, ENTRY_HEADER = 64, 56


def check_with_go(suite: Suite, cluster: Cluster, log: Log) -> None:
    old = log.folder / "old"
    with suite.check("Go's packages find every event in the signed tree"):
        log.post(range(4))
        log.until_signed()
        holds(log.verify() > max(log.leaves), "the checkpoint is older than the events")
        old.write_text(log.get("checkpoint"), encoding="utf-8")
    for turn in (4, 5, 6):
        with suite.check(f"the tree goes on from the old one behind a dead leader ({turn - 3})"):
            leader = cluster.leader()
            cluster.kill(leader)
            cluster.leader()
            log.post(range(turn, turn + 1))
            log.until_signed()
            log.verify(old)
            cluster.restart(leader)
            cluster.until_equal()
    with suite.check("erased and compacted events keep their places in the tree"):
        remove_some(cluster)
        log.post(range(7, 8))
        log.until_signed()
        log.verify(old)


def check_proofs(suite: Suite, cluster: Cluster, log: Log) -> None:
    path = log.folder / "event.tlog-proof"
    sequence = sorted(log.leaves)[100]

    def verified(*command: str) -> subprocess.CompletedProcess[str]:
        return subprocess.run(command, capture_output=True, text=True, timeout=60, check=False)

    with suite.check("a proof holds without the log, by two verifiers"):
        path.write_text(log.get(f"proof?sequence={sequence}"), encoding="utf-8")
        own = verified(BINARY, "verify", str(path), "--key", log.key)
        equal(own.returncode, 0, f"the exit code of daybook verify ({own.stdout}{own.stderr})")
        holds(own.stdout.startswith(f"event {sequence} is in the log daybook/"), own.stdout)
        other = verified(os.path.join(ROOT, "tools", "verify_proof.py"), str(path), log.key)
        equal(other.returncode, 0, f"the exit code of verify_proof.py ({other.stdout}{other.stderr})")
        holds(f"leaf {log.leaves[sequence]} " in other.stdout, other.stdout)
    with suite.check("a changed proof, and another log's key, are refused"):
        text = path.read_text(encoding="utf-8")
        path.write_text(text.replace(f"index {sequence}", f"index {sequence + 1}"), encoding="utf-8")
        for program in ([BINARY, "verify", str(path), "--key"], [f"{ROOT}/tools/verify_proof.py", str(path)]):
            equal(verified(*program, log.key).returncode, 1, f"the exit code of {program[0]}")
        path.write_text(text, encoding="utf-8")
        stranger = "audit.example/log1+5b593d9c+AddamAGCsQq31Uv+08lkBzoO4XLz2qYjJa8CGmj3B1Ea"
        for program in ([BINARY, "verify", str(path), "--key"], [f"{ROOT}/tools/verify_proof.py", str(path)]):
            equal(verified(*program, stranger).returncode, 1, f"the exit code of {program[0]}")
    with suite.check("what is not in the tree yet, or no path of it, is told"):
        log.get("proof?sequence=99999999", 404)
        log.get("proof", 400)
        for wrong in ("0/99", "0/x000/001", "64/000", "0/000.p/256", "entries/x001/234", "x"):
            status = 404
            log.get(f"tile/{wrong}", status)
        equal(ask(cluster.base, "GET", "/tlog/checkpoint").status, 401, "the status without a token")


def check_exports(suite: Suite, cluster: Cluster, log: Log) -> None:
    """A period with its proof; who leaves an event out, or changes one, is found out by two verifiers."""
    path = log.folder / "period.tar"
    token = log.folder / "token"
    token.write_text(cluster.token, encoding="utf-8")
    own = (BINARY, "verify", str(path), "--key", log.key)
    other = (os.path.join(ROOT, "tools", "verify_export.py"), str(path), log.key)

    def verified(command: tuple[str, ...]) -> tuple[int, str]:
        done = subprocess.run(command, capture_output=True, text=True, timeout=60, check=False)
        return done.returncode, done.stdout + done.stderr

    def export(*conditions: str) -> None:
        path.unlink(missing_ok=True)
        to = f"http://127.0.0.1:{cluster.base}"
        words = ("export", "-o", str(path), "--to", to, "--token-file", str(token), *conditions)
        done = subprocess.run([BINARY, *words], capture_output=True, text=True, timeout=120, check=False)
        equal(done.returncode, 0, f"the exit code of an export ({done.stderr})")

    with suite.check("an export with its proof has all events of a period, erased and compacted ones too"):
        rows = replay(cluster.base, cluster.token)
        since, until = (str(rows[place]["recorded_at"]) for place in (10, -10))
        export("--recorded-since", since, "--recorded-until", until)
        code, text = verified(own)
        equal(code, 0, f"the exit code of daybook verify ({text})")
        holds("the event before them" in text and "the event after them" in text, text)
        equal(verified(other), (0, text), "the verdict of verify_export.py")
        first, last = rows[10]["sequence"], rows[-10]["sequence"]
        holds(f"from sequence {first} to {last - 1}" in text, text)
    with suite.check("with a condition the others are counted, and the table is for people"):
        export("--filter", "unique_id:id-3")
        for command in (own, other):
            code, text = verified(command)
            equal(code, 0, f"the exit code of {command[0]} ({text})")
            # The token has the reach own, so erased events count as other.
            holds("other" in text and "erased" not in text and "compacted" in text, text)
        with tarfile.open(path) as archive:
            names = archive.getnames()
            table = archive.extractfile("events-00001.csv")
            holds(table is not None and b"id-3" in table.read(), "the table lacks the event")
        equal(names[:2] + names[-1:], ["README.txt", "proof.txt", "manifest.json"], "the files")
    whole = path.read_bytes()
    for what, change in (("changed", change_line), ("left out", drop_line)):
        with suite.check(f"an event that was {what} is found out by both verifiers"):
            path.write_bytes(change(whole))
            for command in (own, other):
                code, text = verified(command)
                equal(code, 1, f"the exit code of {command[0]} ({text})")
                holds("proves nothing" in text, text)


def is_open(port: int) -> bool:
    with contextlib.suppress(OSError):
        ask(port, "GET", "/")
        return True
    return False


def check_witness(suite: Suite, cluster: Cluster, log: Log) -> None:
    """A witness that others wrote signs what the log says, and so says a verifier that others wrote."""
    programs = Path(ROOT, ".build", "witness", "bin")
    if not programs.exists():
        suite.skip("a witness cosigns the tree", "aics-witness is not installed")
        return
    port = BASE + 15
    config = str(log.folder / "witness.json")

    def run(*words: str) -> str:
        done = subprocess.run(words, capture_output=True, text=True, timeout=60, check=False)
        equal(done.returncode, 0, f"the exit code of {words[1]} ({done.stdout}{done.stderr})")
        return done.stdout + done.stderr

    program = str(programs / "aics-witness")
    name = "witness.example/w1"
    said = run(program, "init", "-c", config, "--name", name, "--listen", f"127.0.0.1:{port}")
    key = next(word for word in said.split() if word.startswith(f"{name}+"))
    run(program, "add-log", "-c", config, "--origin", log.key.split("+")[0], "--vkey", log.key)
    words = ("gateway", "--genesis", os.path.join(cluster.directory, "genesis"), "--tlog-public")
    place = ("--listen", f"127.0.0.1:{port + 1}", "--witness", f"{key}@http://127.0.0.1:{port}")

    def signed() -> int:
        """The size of the newest checkpoint, once the witness has signed that."""
        with contextlib.suppress(OSError):
            answer = ask(port + 1, "GET", "/tlog/checkpoint")
            if answer.status == 200 and f" {name} " in answer.body.decode():
                return int(answer.body.split(b"\n")[1])
        return 0

    with subprocess.Popen([program, "serve", "-c", config], stderr=subprocess.DEVNULL) as witness:
        try:
            until(lambda: is_open(port), 60, "the witness listens")
            with (
                suite.check("a witness signs checkpoints, and a verifier accepts both signatures"),
                Daybook(*words, *place) as gateway,
            ):
                until(signed, 60, f"the witness signs ({gateway.said()})")
                tiles = f"http://127.0.0.1:{port + 1}/tlog"
                keys = ("--log-key", log.key, "--witness-key", key, "--quorum", "1")
                run(str(programs / "aics-tlog"), "verify-checkpoint", "--tiles", tiles, *keys)
                before = signed()
                log.post(range(8, 9))
                until(lambda: signed() > before, 60, "it signs the next one")
            with suite.check("a gateway that begins anew learns how far the witness is"):
                before = log.size()
                log.post(range(9, 10))
                with Daybook(*words, *place) as gateway:
                    until(lambda: signed() > before, 60, f"the witness signs ({gateway.said()})")
        finally:
            witness.terminate()


def rewritten(archive: bytes, change: Callable[[list[bytes]], list[bytes]]) -> bytes:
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


def change_line(archive: bytes) -> bytes:
    def change(lines: list[bytes]) -> list[bytes]:
        place = next(place for place, line in enumerate(lines) if b'"host_name":"' in line)
        lines[place] = lines[place].replace(b'"host_name":"', b'"host_name":"x', 1)
        return lines

    return rewritten(archive, change)


def drop_line(archive: bytes) -> bytes:
    return rewritten(archive, lambda lines: lines[:7] + lines[8:])


def records(segment: bytearray) -> list[tuple[int, int, int]]:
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


def flip(segment: bytearray) -> set[int]:
    sequence, offset, size = records(segment)[5]
    segment[offset + size - 1] ^= 1
    return {sequence}


def leave_out(segment: bytearray) -> set[int]:
    """What follows the event in its entry takes its place."""
    sequence, offset, _ = records(segment)[7]
    _, after, _ = records(segment)[8]
    end = max(place + length for _, place, length in records(segment)[8:12])
    segment[offset : offset + end - after] = segment[after:end]
    return {sequence}


def exchange(segment: bytearray) -> set[int]:
    all_records = records(segment)
    for one, other in itertools.pairwise(all_records):
        if one[2] == other[2]:
            first, second = (slice(place, place + size) for _, place, size in (one, other))
            segment[first], segment[second] = segment[second], segment[first]
            return {one[0], other[0]}
    raise AssertionError("no two events have the same length")


def check_changes(suite: Suite, cluster: Cluster, log: Log) -> None:
    """Somebody with access to the files changes events, and makes no mistake about checksums: nobody looks
    at those here."""
    backup = log.folder / "backup"

    def verified(path: Path) -> tuple[int, str]:
        done = subprocess.run(
            [BINARY, "verify", str(path), "--tree", str(backup), "--key", log.key],
            capture_output=True,
            text=True,
            timeout=60,
            check=False,
        )
        return done.returncode, done.stdout + done.stderr

    # Behind the last compaction, so that some segments are as they were written.
    log.post(range(8, 20))
    log.until_signed()
    with suite.check("a backup and each node have the events that were signed"):
        daybook(cluster, "backup", str(backup))
        for path in (backup, *(Path(cluster.data(node)) for node in (1, 2, 3))):
            code, said = verified(path)
            equal(code, 0, f"the exit code for {path} ({said})")
            holds("are those that daybook/" in said, said)
    segments = sorted(backup.glob("*.segment"), key=lambda path: len(plain_bytes(path)))
    whole = [path for path in segments if path.name.count(".") == 1]
    for change in (flip, leave_out, exchange):
        with suite.check(f"an event is named behind: {change.__name__.replace('_', ' ')}"):
            copy = log.folder / change.__name__
            shutil.copytree(backup, copy)
            content = bytearray(plain_bytes(whole[-1]))
            expected = change(content)
            (copy / whole[-1].name).write_bytes(content)
            code, said = verified(copy)
            equal(code, 1, f"the exit code ({said})")
            named = said.partition("CHANGED  of the first")[2]
            holds(all(re.search(rf"\b{sequence}\b", named) for sequence in expected), f"{expected}: {said}")
    with suite.check("a segment in the place of another is named"):
        copy = log.folder / "segment"
        shutil.copytree(backup, copy)
        shutil.copy(whole[-2], copy / whole[-1].name)
        first, last = (records(bytearray(plain_bytes(whole[-1])))[place][0] for place in (0, -1))
        code, said = verified(copy)
        equal(code, 1, f"the exit code ({said})")
        holds(f"  {first} to {last}\n" in said.partition("CHANGED  of the first")[2], said)


def check_serve(suite: Suite, folder: Path) -> None:
    port = BASE + 20
    arguments = ["serve", "--data", str(folder / "serve"), "--listen", f"127.0.0.1:{port}"]
    with (
        suite.check("one node signs alone, and tells everybody with --tlog-public"),
        Daybook(*arguments, "--tlog-public") as server,
    ):
        until(lambda: "daybook serves" in server.said(), 60, "the gateway listens")
        token = harness.read_text(str(folder / "serve" / "admin-token")).strip()
        headers = [*bearer(token), ("Content-Type", "application/x-ndjson")]
        answer = ask(port, "POST", "/v1/events", json_lines([event("one")]), headers)
        equal(answer.status, 200, "the status of a post")
        until(lambda: ask(port, "GET", "/tlog/checkpoint").status == 200, 60, "there is a checkpoint")


def main() -> int:
    os.environ["DAYBOOK_SEGMENT_BYTES"] = str(SEGMENT_BYTES)
    os.environ["DAYBOOK_CHECKPOINT_EVERY_S"] = "1"
    suite = Suite()
    with tempfile.TemporaryDirectory(prefix="daybook-tlog-") as name:
        folder = Path(name)
        with Cluster(BASE, suite=suite) as cluster:
            log = Log(cluster, folder)
            if shutil.which("go"):
                check_with_go(suite, cluster, log)
            else:
                suite.skip("Go's packages verify the tree", "go is not installed")
                log.post(range(7))
                remove_some(cluster)
                log.post(range(7, 8))
                log.until_signed()
            check_proofs(suite, cluster, log)
            check_exports(suite, cluster, log)
            check_witness(suite, cluster, log)
            check_changes(suite, cluster, log)
        check_serve(suite, folder)
    return suite.finish()


if __name__ == "__main__":
    sys.exit(main())
