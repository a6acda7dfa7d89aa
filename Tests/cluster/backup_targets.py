#!/usr/bin/env python3
"""Nightly backups on ordinary targets: missing mounts, other programs' files, tars, wrong clocks."""

import io
import json
import os
import re
import shlex
import shutil
import subprocess
import sys
import tarfile
from pathlib import Path

from support.harness import BINARY, HERE, ROOT, Skip, Suite, require
from support.sandbox import Sandbox
from support.wire import CREATE, equal, event, holds, post

UNITS = Path(ROOT, "cluster/systemd")


def dated(directory):
    return sorted(directory.glob("2*Z"))


def night(box, directory, keep="14", *flags, **environment):
    """Posts an event, so that each backup differs, and runs a dated backup."""
    token = (box.root / "data/admin-token").read_text().strip()
    equal(post(box.port, CREATE, event(os.urandom(8).hex(), token=token)).status, 200, "a post")
    return box.run("backup", directory, "--keep", keep, *flags, **environment)


def check_mounts(suite, box):
    with suite.check("no backup is made below an empty mount point"):
        mount, metrics = box.fresh("mnt"), box.root / "backup.prom"
        night(box, mount / "nas/daybook", "14", "--metrics", metrics).expect(4, "mounted")
        equal(list(mount.iterdir()), [], "what was made")
        holds(re.search(r"last_run_succeeded\S* 0", metrics.read_text()), metrics.read_text())
    with suite.check("first runs make their directory, and its parents"):
        night(box, mount / "daybook", "14", "--metrics", metrics).expect(0)
        box.run("backup", box.root / "2026/12/24").expect(0)
        box.run("backup", "relative/path").expect(0)
    with suite.check("a directory that held a backup is not made again, and the metrics keep its time"):
        success = re.search(r"(?m)^daybook_backup_last_success.*", metrics.read_text())[0]
        box.fresh("mnt")
        for _ in range(2):
            night(box, mount / "daybook", "14", "--metrics", metrics).expect(4, "held a backup before")
            holds(success in metrics.read_text(), metrics.read_text())
        (mount / "daybook").mkdir()
        night(box, mount / "daybook", "14", "--metrics", metrics).expect(0)
    with suite.check("a mount point of /etc/fstab must be mounted"):
        if subprocess.run(["unshare", "--mount", "true"], capture_output=True, check=False).returncode:
            raise Skip("this user may not create mount namespaces")
        disk, etc = box.fresh("usb disk"), box.fresh("etc")
        escaped = str(disk).replace(" ", "\\040")
        (etc / "fstab").write_text(f"# backups\nnone {escaped}/ tmpfs noauto 0 0\n")
        for mounting, code in (("", 4), ('mount -t tmpfs none "$2"', 0)):
            script = f'mount --bind "$1" /etc\n{mounting}\nexec "$0" backup "$2" --keep 14'
            command = ["unshare", "--mount", "sh", "-ec", script, BINARY, etc, disk]
            done = subprocess.run(command, env=box.environment, capture_output=True, text=True, check=False)
            equal((done.returncode, "fstab" in done.stderr), (code, code == 4), done.stderr)
        equal(list(disk.iterdir()), [], "files below the mount point")


def check_units(suite, box):
    def prepare(directory):
        """Runs the unit's step that creates the directory, for this user."""
        unit = (UNITS / "daybook-backup.service").read_text().replace("\\\n", " ").replace("$$", "$")
        line = re.search(r"(?m)^ExecStartPre=-\+(.*install -d.*)", unit)[1]
        line = line.replace("-o daybook -g daybook", f"-o {os.getuid()} -g {os.getgid()}")
        values = {"${BACKUP_DIRECTORY}": directory, "${DAYBOOK_METRICS}": box.root / "unit.prom"}
        subprocess.run([values.get(word, word) for word in shlex.split(line)], check=True)

    with suite.check("the unit creates only a first backup's directory, and takes over none"):
        shared = box.fresh("shared")
        shared.chmod(0o755)
        for directory in (shared, shared / "nas/daybook", shared / "daybook"):
            prepare(directory)
        equal(shared.stat().st_mode & 0o777, 0o755, "the mode of a directory that exists")
        equal([path.name for path in shared.iterdir()], ["daybook"], "new directories")
        night(box, shared / "daybook", "14", "--metrics", box.root / "unit.prom").expect(0)
        prepare(box.fresh("shared") / "daybook")
        equal(list(shared.iterdir()), [], "directories after the disk is gone")
    with suite.check("the timer fires on the days when clocks go forward"):
        calendar = re.search(r"OnCalendar=(.*)", (UNITS / "daybook-backup.timer").read_text())[1]
        for zone, day in (("Europe/Vienna", 28), ("America/New_York", 14), ("Europe/Helsinki", 28)):
            command = [require("systemd-analyze"), "calendar", f"--base-time=2027-03-{day - 1} 12:00", calendar]
            output = subprocess.check_output(command, env=os.environ | {"TZ": zone}, text=True)
            holds(f"Next elapse: Sun 2027-03-{day}" in output, output)


def add_system_files(directory):
    (directory / "@eaDir/thumbnails").mkdir(parents=True)
    (directory / "#recycle").mkdir()
    for name in (".DS_Store", "._00000000000000000001.segment", "@eaDir/thumbnails/1", "Thumbs.db"):
        (directory / name).write_text("not ours")


def check_other_files(suite, box):
    with suite.check("other programs' files stop no backup, verify or restore, and are kept"):
        single, nightly = box.fresh("single"), box.fresh("nightly")
        add_system_files(single)
        add_system_files(nightly)
        box.run("backup", single).expect(0)
        (single / "notes.txt").write_text("mine")
        box.run("backup", single, "--verify").expect(0, "verified: no file is damaged")
        holds((single / "notes.txt").exists() and (single / ".DS_Store").exists(), "a file was removed")
        night(box, nightly, "1").expect(0)
        add_system_files(dated(nightly)[0])
        (nightly / "README").write_text("mine")
        for source in (single, nightly):
            box.run("verify", source).expect(0)
            box.run("restore", source, "--data", box.fresh("restored")).expect(0)
        night(box, nightly, "1").expect(0, "1 removed")
        equal(len(list(nightly.glob("2*"))), 1, "dated directories")
    for fault in ("links", "sync_file_range", "directory_sync"):
        with suite.check(f"a file system without {fault}"):
            library = box.root / "failing.so"
            if not library.exists():
                source = f"{HERE}/support/failing_calls.c"
                subprocess.run([require("clang"), "-shared", "-fPIC", "-o", library, source], check=True)
            nightly = box.fresh("nightly")
            night(box, nightly).expect(0)
            for _ in range(2):
                made = night(box, nightly, "2", "--json", LD_PRELOAD=str(library), FAILING_CALLS=fault)
            last = json.loads(made.expect(0).output)["next_sequence"] - 1
            box.run("verify", nightly).expect(0, f"events 0 to {last}\n")
            holds(not (nightly / "latest").exists() or fault != "links", "a stale link")


def check_copies(suite, box):
    nightly, tar, scratch = box.fresh("nightly"), box.root / "backup.tar", box.fresh("scratch")
    night(box, nightly).expect(0)
    size = json.loads(night(box, nightly, "14", "--json", "--pipe", f"cat > {tar}").output)["next_sequence"]
    with suite.check("verify and restore take dated backups without `latest`, and the tar"):
        (nightly / "latest").unlink()
        for source in (nightly, tar):
            box.run("verify", source, TMPDIR=str(scratch)).expect(0, f"events 0 to {size - 1}\n")
            box.run("restore", source, "--data", scratch / "new").expect(0, f"{size} events")
            shutil.rmtree(scratch / "new")
            equal(list(scratch.iterdir()), [], "temporary files")
    with suite.check("a newest backup without its marker is not passed over silently"):
        copy = box.fresh("copy", nightly)
        (dated(copy)[-1] / "backup").unlink()
        box.run("verify", copy).expect(1)
        box.run("restore", copy, "--data", scratch / "new").expect(4, "neither a complete backup")
    with suite.check("a tar that is cut off or has two backups is refused; none writes elsewhere"):
        bad, whole = box.root / "bad.tar", tar.read_bytes()
        for length in (0, 100, 1024, len(whole) // 2, len(whole.rstrip(b"\0")) - 1):
            bad.write_bytes(whole[:length])
            for words in (("verify", bad), ("restore", bad, "--data", scratch / "new")):
                result = box.run(*words, TMPDIR=str(scratch))
                holds(result.code in (1, 2, 4), str(result))
        with tarfile.open(bad, "w") as archive:
            archive.add(nightly, "nightly")
        box.run("verify", bad, TMPDIR=str(scratch)).expect(4, "more than one backup")
        bad.write_bytes(whole)
        with tarfile.open(bad, "a") as archive:
            archive.addfile(tarfile.TarInfo("../outside"), io.BytesIO())
        box.run("verify", bad, TMPDIR=str(scratch)).expect(0)
        equal(list(scratch.iterdir()), [], "files that were left")
    with suite.check("doctor reports a failed off-site copy until a run succeeds"):
        for directory, flags in ((nightly, ("--keep", "14")), (box.fresh("single"), ())):
            box.run("backup", directory, *flags, "--pipe", "false").expect(4)
            (finding,) = json.loads(box.run("doctor", directory, "--to", "none", "--json").expect(1).output)["findings"]
            holds("backup-failed" in finding.values() and "--pipe" in finding["problem"], str(finding))
            box.run("backup", directory, *flags, "--pipe", "cat > /dev/null").expect(0)
            box.run("doctor", directory, "--to", "none").expect(0, "All is well")


def check_mixed(suite, box):
    nightly = box.fresh("nightly")
    night(box, nightly).expect(0)
    with suite.check("a run without --keep is refused among dated backups, and the next night works"):
        box.run("backup", nightly).expect(4, "holds dated backups")
        equal(list(nightly.glob("*.segment")), [], "segments beside the dated backups")
        night(box, nightly).expect(0)
    with suite.check("doctor reports a directory with both kinds, and its command separates them"):
        mixed = box.fresh("mixed")
        box.run("backup", mixed).expect(0)
        shutil.copytree(dated(nightly)[-1], mixed / dated(nightly)[-1].name)
        report = json.loads(box.run("doctor", mixed, "--to", "none", "--json").expect(1).output)
        (finding,) = report["findings"]
        subprocess.run(["sh", "-ec", finding["command"]], check=True)
        box.run("doctor", mixed, "--to", "none").expect(0)
        night(box, box.root / "mixed-nightly").expect(0, "2 backups kept")


def check_clocks(suite, box):
    def run(directory, days):
        library = next(Path("/usr/lib").glob("*/faketime/libfaketimeMT.so.1"), None)
        if library is None:
            raise Skip("libfaketime is not installed")
        clock = {"LD_PRELOAD": str(library), "FAKETIME": f"{days:+}d", "DONT_FAKE_MONOTONIC": "1"}
        return night(box, directory, "30d", **clock).expect(0)

    with suite.check("a clock that is 400 days ahead or behind removes no backup"):
        nightly = box.fresh("nightly")
        run(nightly, 0)
        run(nightly, 400).expect(0, "1 older backup held back")
        for days in (401, 1, -400, 2):
            run(nightly, days).expect(0, "kept, 0 removed")
    with suite.check("weekly backups go after 30 days, also one from a wrong clock"):
        nightly = box.fresh("nightly")
        for days in (0, 7, 14, 21, 28, 35):
            run(nightly, days)
        equal(len(dated(nightly)), 5, "backups")
        run(nightly, 400)
        wrong = dated(nightly)[-1]
        for days in range(42, 84, 7):
            run(nightly, days)
        equal((len(dated(nightly)), wrong.exists()), (5, False), "backups, and the one from the future")


def check_after_restore(suite, box):
    with suite.check("after a restore, the old backups stay and the message says what to do"):
        nightly, data = box.root / "before", box.root / "after"
        box.run("restore", nightly, "--data", data, "--keep-tokens").expect(0)
        with box.serving(data):
            night(box, nightly).expect(1, f"{nightly} is a backup of").expect(1, "use a new directory")
        box.run("verify", nightly).expect(0)


def main() -> int:
    suite = Suite()
    with Sandbox() as box:
        with box.serving(box.root / "data"):
            for check in (check_mounts, check_units, check_other_files, check_copies, check_clocks):
                check(suite, box)
            check_mixed(suite, box)
            night(box, box.root / "before").expect(0)
        check_after_restore(suite, box)
    return int(suite.finish())


if __name__ == "__main__":
    sys.exit(main())
