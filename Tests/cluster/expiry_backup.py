#!/usr/bin/env python3
"""Backups, `verify`, restores and the segment readers after an expiry, and after forged ones."""

import contextlib
import http.server
import json
import re
import shutil
import struct
import subprocess
import sys
import tempfile
import threading
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

from support import forged_expiry
from support.expiry import ExpiryCluster, expiry_cluster, file_sizes
from support.forged_expiry import forge
from support.harness import ROOT, Suite, until
from support.stored_files import holding
from support.wire import Answer, equal, holds

OLD: bytes = b"old-event-"
OLD_COUNT: int = 900
HELD: str = "held-event"
OTHER_APPLICATION: str = "planoorder"
FAR_ENTRY: int = 1 << 40


def says(done: subprocess.CompletedProcess[str], text: str) -> None:
    holds(text in done.stdout + done.stderr, f"no {text!r} in {done.stdout}{done.stderr}")


def contents(directory: Path) -> dict[str, bytes]:
    return {path.name: path.read_bytes() for path in directory.iterdir() if path.name != ".last-failure"}


def read_segments(directory: Path, code: int = 0) -> list[Any]:
    command: list[str] = [sys.executable, f"{ROOT}/tools/read_segments.py", str(directory)]
    done = subprocess.run(command, capture_output=True, text=True, timeout=120, check=False)
    equal(done.returncode, code, f"the exit code of read_segments.py ({done.stderr})")
    return [json.loads(line) for line in done.stdout.splitlines()]


def back_up(cluster: ExpiryCluster, name: str, *flags: str) -> subprocess.CompletedProcess[str]:
    """Waits until a checkpoint covers all events first."""
    end: int = cluster.status()["next_sequence"]

    def is_signed() -> bool:
        response: Answer = cluster.ask("GET", "/tlog/checkpoint")
        return response.status == 200 and int(response.body.split(b"\n")[1]) >= end

    until(is_signed, 120, "a checkpoint has all events", 0.1)
    return cluster.execute("backup", str(cluster.directory / name), *flags)


@contextlib.contextmanager
def proxy(cluster: ExpiryCluster, before_manifest: Callable[[], object]) -> Iterator[str]:
    """A proxy for the cluster that calls `before_manifest` before the first request for a manifest."""
    pending: list[Callable[[], object]] = [before_manifest]

    class Handler(http.server.BaseHTTPRequestHandler):
        protocol_version = "HTTP/1.1"

        def do_GET(self) -> None:
            if "piece=manifest" in self.path and pending:
                pending.pop()()
            response: Answer = cluster.ask(self.command, self.path)
            self.send_response(response.status)
            if response.status != 204:
                self.send_header("Content-Length", str(len(response.body)))
            self.end_headers()
            self.wfile.write(response.body)

        def do_POST(self) -> None:
            self.do_GET()

        def log_message(self, *_: object) -> None:
            pass

    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        try:
            yield f"http://127.0.0.1:{server.server_port}"
        finally:
            server.shutdown()


class Story:
    """One server with old and new events, and backups from before their expiry."""

    def __init__(self, cluster: ExpiryCluster) -> None:
        self.cluster: ExpiryCluster = cluster
        self.root: Path = cluster.directory
        self.copies: int = 0
        self.post_old(range(300))
        # Later backups take its anchor, so it ends inside a subtree.
        self.back_up("stale")
        self.post_old(range(300, 600))
        self.held: int = cluster.post(HELD)[0]["data"]["sequence"]
        cluster.command("hold", "add", HELD, "--reason", "a case")
        self.back_up("anchored")
        self.post_old(range(600, OLD_COUNT))
        cluster.seal()
        cluster.advance(40)
        cluster.post("recent-1", "recent-2")
        self.back_up("before")
        self.back_up("dated", "--keep", "1")
        self.key: str = (self.root / "before/log.vkey").read_text().strip()

    def post_old(self, numbers: range) -> None:
        ids: list[str] = [f"{OLD.decode()}{number}" for number in numbers]
        self.cluster.post_singly(*ids[:5])
        self.cluster.post(*ids[5:])
        self.cluster.seal()

    def back_up(self, name: str, *flags: str) -> subprocess.CompletedProcess[str]:
        return back_up(self.cluster, name, *flags)

    def copy(self, name: str) -> Path:
        self.copies += 1
        return Path(shutil.copytree(self.root / name, self.root / f"copy-{self.copies}"))

    def verify(self, path: Path, *flags: str, code: int = 0) -> subprocess.CompletedProcess[str]:
        return self.cluster.offline("verify", str(path), "--key", self.key, *flags, code=code)

    def check_expired(self, path: Path) -> None:
        equal(holding(path, OLD), [], "files with an expired unique_id")
        holds(holding(path, HELD.encode()), "the held event is gone")
        verdict: str = self.verify(path, "--strict").stdout
        count: re.Match[str] | None = re.search(r"signed record: .* (\d+) expired\n", verdict)
        holds(count and int(count[1]) >= OLD_COUNT, f"the verdict: {verdict}")


def check_backups(suite: Suite, story: Story) -> None:
    cluster, root = story.cluster, story.root
    with suite.check("an expiry between a backup's SEAL and its copy enters it with a signed record"):
        during: Path = story.copy("before")
        with proxy(cluster, lambda: cluster.expire(30)) as address:
            cluster.execute("backup", str(during), "--to", address)
        equal(holding(during, OLD), [], "files with an expired unique_id")
        verdict: str = story.verify(during).stdout
        holds(" expired\n" in verdict and "the expiry of" not in verdict, verdict)
    with suite.check("a backup shrinks, with its tree, and the next run copies nothing"):
        shutil.copytree(root / "before", root / "after")
        equal(story.back_up("after", "--verify").stderr, "", "warnings")
        story.check_expired(root / "after")
        for prefix in ("0", "tree"):
            before, after = (
                sum(size for file, size in file_sizes(root / name).items() if file.startswith(prefix))
                for name in ("before", "after")
            )
            holds(after < before / 2, f"{prefix}*: {before} bytes became {after}")
        equal(json.loads(story.back_up("after", "--json").stdout)["segments_copied"], 0, "segments")
    with suite.check("backups older than the bound go on, and say what was not compared"):
        for name in ("stale", "anchored"):
            copy: Path = story.copy(name)
            done = story.back_up(copy.name)
            story.check_expired(copy)
            if name == "stale":
                says(done, "so its events 256 to ")
    with suite.check("new backups, dated ones and tars have no expired event"):
        story.back_up("new", "--pipe", f"cat > {root}/new.tar")
        story.back_up("dated", "--keep", "1")
        story.check_expired(root / "new")
        story.check_expired(root / "dated")
        says(story.verify(root / "new.tar", "--strict"), " expired\n")
        cluster.offline("doctor", str(root / "dated"), "--to", "none")
    with suite.check("a checkpoint inside a pruned subtree is neither false nor proven"):
        stale: tuple[str, ...] = ("--checkpoint", str(root / "stale/checkpoint"))
        done = story.verify(root / "after", *stale)
        says(done, "ends among expired events, and cannot be checked")
        holds("are those that" not in done.stdout and "signed record" not in done.stdout, done.stdout)
        story.verify(root / "after", *stale, "--strict", code=1)
        says(story.verify(cluster.data(), "--tree", str(root / "before")), "are those that")


def check_readers(suite: Suite, story: Story) -> None:
    cluster, after = story.cluster, story.root / "after"
    with suite.check("the segment commands and the Python reader agree on what expired"):
        rows: list[Any] = read_segments(after)
        equal([row["unique_id"] for row in rows if "unique_id" in row], cluster.ids(), "the ids")
        expired: int = sum(row.get("count", 1) for row in rows if row.get("expired"))
        says(story.verify(after), f"marked as expired: {expired} events")
        for directory in (after, cluster.data()):
            data: tuple[str, ...] = ("--data", str(directory))
            listed: list[Any] = json.loads(cluster.offline("segment", "list", *data, "--json").stdout)
            equal(sum(row.get("expired_events", 0) for row in listed), expired, "expired events")
            first: Any = json.loads(cluster.offline("segment", "inspect", "1", *data, "--json").stdout)
            holds(first["merged_segments"] > 1 and first["entries"]["pruned"] > 0, f"{first}")
        cluster.offline("segment", "verify", "--data", str(cluster.data()))


def check_restores(suite: Suite, story: Story) -> None:
    cluster, root = story.cluster, story.root
    with suite.check("a restore to an expired point is refused before anything is written"):
        done = cluster.offline("restore", f"{root}/after", "--data", f"{root}/no", "--until", "400", code=1)
        says(done, "which have expired")
        holds(not (root / "no").exists(), "a directory was made")
    cluster.kill()
    everything: list[str] = [HELD, "recent-1", "recent-2"]
    for what, source, flags, ids in (
        ("a backup", root / "after", (), everything),
        ("a merged segment's first part", root / "after", ("--until", str(story.held + 1)), [HELD]),
        ("the last node", cluster.data(), (), everything),
    ):
        with suite.check(f"a cluster restored from {what} serves, expires again and is backed up"):
            restored: ExpiryCluster = ExpiryCluster(Path(tempfile.mkdtemp(dir=root)), 1, cluster.flags)
            with contextlib.closing(restored):
                check_restored(restored, cluster, source, flags, ids)


def check_restored(
    restored: ExpiryCluster, old: ExpiryCluster, source: Path, flags: tuple[str, ...], ids: list[str]
) -> None:
    restored.advance(40)
    says(old.offline("restore", str(source), "--data", str(restored.data()), *flags), "that had expired")
    restored.create()
    equal(restored.ids(), ids, "the restored ids")
    equal(restored.post(f"{OLD.decode()}7")[0]["data"]["revision"], 1, "the revision of an expired event")
    restored.command("backup", f"{restored.directory}/backup", "--verify")
    restored.advance(40)
    restored.expire(30)
    equal(restored.ids(), [HELD], "the ids after the next expiry")
    restored.command("backup", f"{restored.directory}/backup", "--verify")
    read_segments(restored.directory / "backup")


def check_forgeries(suite: Suite, story: Story) -> None:
    cluster, root = story.cluster, story.root
    future: bytes = struct.pack("<q", int(cluster.now()) * 1_000_000)
    shutil.copytree(cluster.data(), root / "honest")
    for what, edit, compaction, reason in (
        ("a run in the place of a held event", forged_expiry.as_run(HELD), None, "no expiry left"),
        ("an expired stub in the place of one", forged_expiry.as_stub(HELD), None, "no expiry left"),
        ("a wrong subtree hash", forged_expiry.in_run(forged_expiry.RUN_HASH, b"wrong"), None, "differ"),
        ("a run after the bound", forged_expiry.in_run(forged_expiry.RUN_TIME, future), None, "too early"),
        ("a run that claims a later step", forged_expiry.as_run(HELD), FAR_ENTRY, "not proven: the expiry"),
    ):
        with suite.check(f"{what} fails verify, and replaces no segment of a backup"):
            forged: Path = story.copy("after")
            forge(forged, edit, compaction)
            says(story.verify(forged, "--strict", code=1), reason)
            if compaction is None:
                story.verify(forged, code=1)
                cluster.offline("restore", str(forged), "--data", f"{root}/no", code=1)
            if reason in ("no expiry left", "differ"):
                read_segments(forged, code=1)
            cluster.kill()
            shutil.rmtree(cluster.data())
            shutil.copytree(root / "honest", cluster.data())
            forge(cluster.files(), edit, compaction)
            cluster.restart()
            good: Path = story.copy("before")
            says(cluster.execute("backup", str(good), code=1), "no node has events that agree")
            holds(contents(good) == contents(root / "before"), "the backup was changed")


def check_mixed_removals(cluster: ExpiryCluster) -> None:
    backup: Path = cluster.directory / "backup"

    def check(removed: str, *gone: bytes) -> None:
        equal(back_up(cluster, backup.name).stderr, "", "warnings")
        key: str = (backup / "log.vkey").read_text().strip()
        verdict: str = cluster.offline("verify", str(backup), "--key", key, "--strict").stdout
        holds(re.search(f"signed record: {removed}\n", verdict), verdict)
        equal(holding(backup, *gone), [], "files with removed ids")
        read_segments(backup)

    cluster.post("revised", "erased-first", "erased-later", HELD)
    cluster.post("revised", notes=["second"])
    cluster.post("short-1", "short-2", application=OTHER_APPLICATION)
    cluster.command("hold", "add", HELD, "--reason", "a case")
    cluster.command("compact", "--wait")
    cluster.command("erase", "erased-first", "--reason", "a request", "--wait")
    cluster.await_settled()
    check("1 compacted, 1 erased, 0 before-upgrade", b"erased-first")
    cluster.advance(20)
    period: tuple[str, ...] = ("--period", f"{OTHER_APPLICATION}:10", "--every", "24h")
    cluster.command("retention", "set", "--policy", "expire:365", *period, "--confirm")
    until(lambda: "short-1" not in cluster.ids(), 120, "the application's events expire", 0.1)
    until(lambda: cluster.status()["compaction"]["run"]["state"] == "completed", 120, "the run ends", 0.1)
    cluster.command("retention", "clear")
    cluster.command("erase", "erased-later", "--reason", "a request", "--wait")
    cluster.expire(365)
    check("1 compacted, 2 erased, 0 before-upgrade, 2 expired", b"short-", b"erased-")
    cluster.advance(20)
    cluster.expire(15)
    check(r"0 compacted, 2 erased, 0 before-upgrade, \d+ expired", b"revised")
    # The first records expire too, and the newest has an earlier bound than the runs.
    cluster.command("hold", "delete", HELD)
    cluster.post("last")
    cluster.advance(20)
    cluster.expire(15)
    cluster.expire(365)
    check(r"0 compacted, 2 erased, 0 before-upgrade, \d+ expired", HELD.encode())


def main() -> int:
    suite: Suite = Suite()
    with expiry_cluster(1, "--checkpoint-every-s", "1") as cluster:
        story: Story = Story(cluster)
        check_backups(suite, story)
        check_readers(suite, story)
        check_restores(suite, story)
        check_forgeries(suite, story)
    with (
        suite.check("a backup of three nodes stays proven through compactions, erasures and expiries"),
        expiry_cluster(3, "--checkpoint-every-s", "1") as cluster,
    ):
        check_mixed_removals(cluster)
    return int(suite.finish())


if __name__ == "__main__":
    sys.exit(main())
