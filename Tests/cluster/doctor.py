#!/usr/bin/env python3
"""`daybook doctor` on clusters and directories that are well, and on ones that have a trouble."""

import contextlib
import json
import os
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

from support import harness
from support.files import fill, flip, node_arguments, segments, small_disk, stop
from support.harness import BINARY, Cluster, Daybook, Skip, Suite, is_ready, until
from support.offline import daybook, snapshot
from support.operations import transfer
from support.ports import allocate
from support.wire import Closed, ask, bearer, equal, event, holds, json_lines

sys.path.insert(0, os.path.join(harness.ROOT, "cluster", "drill"))
from faults import Faults, compile_shim

BASE = allocate(10)


class Place:
    """A cluster, and what doctor says of it."""

    def __init__(self, cluster: Cluster, directory: Path) -> None:
        self.cluster = cluster
        self.directory = directory
        self.to = f"http://127.0.0.1:{cluster.base}"
        self.environment = {"DAYBOOK_TOKEN": cluster.admin_token}

    def run(self, *words: str, expected: int = 0) -> str:
        out, error = daybook(*words, expected=expected, environment=self.environment)
        return str(out + error)

    def found(
        self, *words: str, expected: int | None = None, to: str | None = None
    ) -> dict[str, dict[str, str]]:
        """The findings by their names; with `to` empty, of a directory alone."""
        to = self.to if to is None else to
        flags = ["--to", to] if to else []
        done = subprocess.run(
            [BINARY, "doctor", *words, *flags, "--json"],
            env={**os.environ, **self.environment},
            capture_output=True,
            text=True,
            timeout=60,
            check=False,
        )
        if expected is not None:
            equal(done.returncode, expected, f"the exit code with {done.stdout}{done.stderr}")
        return {row["finding"]: row for row in json.loads(done.stdout)["findings"]}


def well(suite: Suite, place: Place) -> None:
    with suite.check("a new cluster lacks a second administrator's token, and the command makes it"):
        found = place.found(expected=1)
        equal(list(found), ["token-single"], "the findings")
        words = found["token-single"]["command"].split()[1:]
        words[words.index("--out") + 1] = str(place.directory / "second")
        place.run(*words)
    with suite.check("of a cluster that is well one line says what was looked at"):
        text = place.run("doctor", "--to", place.to)
        equal(text.count("\n"), 1, f"lines of {text!r}")
        holds(text.startswith("All is well.") and "3 nodes" in text, text)
        holds("not known yet" in text, text)
    with suite.check("an application's token sees what it may, and doctor says what it did not see"):
        text, _ = daybook("doctor", "--to", place.to, environment={"DAYBOOK_TOKEN": place.cluster.token})
        holds("Not seen: tokens" in text, text)


def deliveries(suite: Suite, place: Place) -> None:
    with suite.check("a sink that is paused and behind is found, and the command resumes it"):
        place.run(
            *("sink", "create", "siem", f"http://127.0.0.1:{BASE + 7}", "--kind", "webhook", "--from", "0"),
            *("--to", place.to),
        )
        holds("sink-waiting" in place.found(expected=1), "no gateway delivers to it")
        place.run("sink", "pause", "siem", "--to", place.to)
        found = place.found(expected=1)
        holds("sink-paused" in found, f"{found}")
        place.run(*found["sink-paused"]["command"].split()[1:])
        place.run("sink", "delete", "siem", "--to", place.to)
        until(lambda: not place.found(), 60, "it is well")


def directories(suite: Suite, place: Place) -> None:
    cluster = place.cluster
    with suite.check("a directory is looked at beside its running node, and nothing in it changes"):
        text = place.run("doctor", cluster.data(3))
        holds("a node runs on it" in text, text)
        stop(cluster, 3)
        before = snapshot(cluster.data(3))
        holds("no node runs on it" in place.run("doctor", cluster.data(3)), "it is stopped")
        equal(snapshot(cluster.data(3)), before, "the files")
    copy = place.directory / "copy"
    shutil.copytree(cluster.data(3), copy)
    copy.chmod(0o700)
    cluster.restart(3)
    first = segments(str(copy))[0]
    with suite.check("damaged, short, closed and missing files are found"):
        flip(first, 8)
        found = place.found(str(copy), expected=1, to="")
        holds(first in found["files-damaged"]["problem"], f"{found}")
        place.run(*found["files-damaged"]["command"].split()[1:], expected=1)
        flip(first, 8)
        os.chmod(first, 0o400)
        equal(list(place.found(str(copy), expected=1, to="")), ["mode-wrong"], "a file that is read-only")
        os.chmod(first, 0o600)
        copy.chmod(0o755)
        equal(list(place.found(str(copy), expected=1, to="")), ["mode-open"], "a directory for everybody")
        copy.chmod(0o700)
        (copy / "identity").rename(copy / "elsewhere")
        equal(list(place.found(str(copy), expected=1, to="")), ["identity-missing"], "no identity")
        (copy / "elsewhere").rename(copy / "identity")
        equal(place.found(str(copy), expected=0, to=""), {}, "all is back")
    with suite.check("a file of another user is found"):
        if os.geteuid() != 0:
            raise Skip("only root can give a file to another user")
        os.chown(first, 65_534, 65_534)
        found = place.found(str(copy), expected=1, to="")
        os.chown(first, 0, 0)
        equal(list(found), ["owner-wrong"], "the findings")
    with suite.check("a directory of another cluster is found, and other directories are refused"):
        foreign = str(place.directory / "foreign")
        with Daybook("serve", "--data", foreign, "--listen", f"127.0.0.1:{cluster.base + 9}") as server:
            until(lambda: is_ready(cluster.base + 9), 60, f"it starts: {server.said()}")
        holds("cluster-foreign" in place.found(foreign, expected=1), "it is of another cluster")
        said = place.run("doctor", str(place.directory), expected=4)
        holds("neither a node's directory nor a backup" in said, said)


def clocks(suite: Suite, place: Place) -> None:
    """Two of three clocks are ten minutes behind."""
    cluster = place.cluster
    with suite.check("clocks that are apart are found, and the compaction that failed for them"):
        library = compile_shim(str(place.directory))
        with contextlib.ExitStack() as stack:
            for node in (2, 3):
                faults = Faults(str(place.directory / f"clock-{node}"))
                faults.clock(-600)
                stop(cluster, node)
                environment = faults.environment(library)
                stack.enter_context(Daybook(*node_arguments(cluster, node), environment=environment))
            until(lambda: "clock-apart" in place.found(), 60, "doctor finds the clocks")
            place.run("compact", "--policy", "newer-than:1", "--wait", "--to", place.to, expected=1)
            found = place.found(expected=1)
            holds("newer-than" in found["compaction-failed"]["command"], f"{found}")
        for node in (2, 3):
            cluster.restart(node)
        place.run("compact", "--wait", "--to", place.to)
        until(lambda: "clock-apart" not in place.found(), 60, "the clocks are right")


def damage(suite: Suite, place: Place) -> None:
    cluster = place.cluster
    with suite.check("damage that all nodes have is found, and what repaired files mean"):
        for node in (1, 2, 3):
            stop(cluster, node)
        paths = [segments(cluster.data(node))[0] for node in (1, 2, 3)]
        for path in paths:
            flip(path, 4 << 20)
        cluster.start()
        cluster.until_ready()
        with contextlib.suppress(Closed):
            ask(cluster.base, "GET", "/v1/events", headers=bearer(cluster.token), timeout=60)
        found = until(lambda: place.found().get("damage-unmended"), 60, "doctor finds it")
        holds("No other node has an intact copy" in found["meaning"], f"{found}")
        stop(cluster, 1)
        flip(paths[0], 4 << 20)
        cluster.restart(1)
        until(lambda: "damage-unmended" not in place.found(), 60, "the others copy it")
        until(lambda: "disk-damages" in place.found(), 60, "what was repaired is told")


def acknowledged(node: dict[str, int], sequence: int) -> bool:
    return node["next_sequence"] > sequence and node.get("lag_entries") == 0


def old_disk(suite: Suite, place: Place) -> None:
    """Node 3 gets its directory of a while ago."""
    cluster = place.cluster
    with suite.check("a disk that went back is found"):
        stop(cluster, 3)
        copy = place.directory / "before"
        shutil.copytree(cluster.data(3), copy)
        cluster.restart(3)
        # Only the leader that received an acknowledgement knows of it, so node 3 must not lead.
        until(lambda: transfer(cluster, 1).returncode == 0, 60, "node 1 leads")
        lines = json_lines(event(f"later-{number}") for number in range(50))
        kind = [("Content-Type", "application/x-ndjson")]
        posted = ask(cluster.base, "POST", "/v1/events", lines, [*bearer(cluster.token), *kind])
        equal(posted.status, 200, "the status of the post")
        last = posted.lines[-1]["data"]["sequence"]
        until(lambda: acknowledged(cluster.view()[3], last), 60, "node 3 has acknowledged the events")
        stop(cluster, 3)
        shutil.rmtree(cluster.data(3))
        shutil.copytree(copy, cluster.data(3))
        with Daybook(*node_arguments(cluster, 3)):
            until(lambda: "disk-went-back" in place.found(), 60, "doctor finds it")


def losses(suite: Suite, place: Place) -> None:
    cluster = place.cluster
    with suite.check("a node that is down is found, and that no other may be lost"):
        found = until(lambda: place.found().get("node-silent"), 60, "doctor finds it")
        holds("If one more node fails" in found["meaning"], f"{found}")
    with suite.check("without a majority it ends with 3, and says how many to start"):
        cluster.kill(2)
        until(lambda: not cluster.view()[2]["reachable"], 60, "the gateway knows")
        found = place.found(expected=3)
        holds("1 of 3 nodes answers, and 2 are needed" in found["no-majority"]["problem"], f"{found}")
    with suite.check("without a gateway it ends with 3; of two, the one that answers is asked"):
        dead = f"http://127.0.0.1:{cluster.base + 8}"
        equal(list(place.found(expected=3, to=dead)), ["gateway-silent"], "the findings")
        cluster.restart(2)
        cluster.until_ready()
        found = place.found(expected=1, to=f"{dead},{place.to}")
        holds("gateway-silent" in found and "no-majority" not in found, f"{found}")


def full_disk(suite: Suite, place: Place) -> None:
    with suite.check("a disk without room is found, from the directory too"), small_disk() as disk:
        if not disk:
            raise Skip("this user may not mount file systems")
        data, port = f"{disk}/data", place.cluster.base + 9
        # Segments that leave the disk its room until it is filled here.
        small = {"DAYBOOK_SEGMENT_BYTES": str(1_048_576)}
        with Daybook("serve", "--data", data, "--listen", f"127.0.0.1:{port}", environment=small) as server:
            until(lambda: is_ready(port), 60, f"it starts: {server.said()}")
            Path(disk, "filler").write_bytes(bytes(shutil.disk_usage(disk).free - 4 * 1_048_576))
            token = Path(data, "admin-token").read_text().strip()
            other = Place(place.cluster, place.directory)
            other.environment, other.to = {"DAYBOOK_TOKEN": token}, f"http://127.0.0.1:{port}"

            until(lambda: b"disks are full" in ask(port, "GET", "/health/ready").body, 60, "it says so")
            holds("disk-full" in other.found(expected=3), "by the gateway")
            holds("disk-full" in other.found(data, to=""), "by the directory")
            Path(disk, "filler").unlink()
            until(lambda: is_ready(port), 60, "it is ready again")


def main() -> int:
    suite = Suite()
    with (
        tempfile.TemporaryDirectory(prefix="daybook-doctor-") as directory,
        Cluster(BASE, suite=suite) as cluster,
    ):
        place = Place(cluster, Path(directory))
        well(suite, place)
        fill(cluster, 20)
        deliveries(suite, place)
        directories(suite, place)
        full_disk(suite, place)
        clocks(suite, place)
        damage(suite, place)
        old_disk(suite, place)
        losses(suite, place)
    return int(suite.finish())


if __name__ == "__main__":
    sys.exit(main())
