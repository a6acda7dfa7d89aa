#!/usr/bin/env python3
"""Erasures and compactions go on after every node with the last compaction's files was removed.

Of five nodes, two can neither make nor fetch the files. The other three die and are removed one by one.
"""

import contextlib
import json
import os
import subprocess
import sys
import tempfile
from pathlib import Path

from support.files import holds_text
from support.harness import Daybook, Suite, require, until
from support.nodes import SEGMENT_BYTES, Nodes
from support.ports import allocate
from support.removal_records import causes
from support.wire import CREATE, equal, event, holds, post, replay

# What the lost compactions removed: notes of erased events, a unique_id that was held, and a user.
GONE = ("first-note", "second-note", "once-held-id", "leaver@example.com")


def no_room(directory: str) -> dict[str, str]:
    """The environment of a node that has no room for the outputs of compactions."""
    library = os.path.join(directory, "no_room.so")
    source = Path(__file__).parent / "support" / "no_room.c"
    subprocess.run([require("clang"), "-shared", "-fPIC", "-o", library, source], check=True)
    return {"LD_PRELOAD": library}


def run(cluster: Nodes, *arguments: str) -> str:
    done = cluster.cli(*arguments)
    equal(done.returncode, 0, f"the exit code of {arguments}: {done.stderr}")
    return str(done.stdout)


def until_level(cluster: Nodes, member: str) -> None:
    def values() -> list[int]:
        return [row[member] for row in cluster.view()["nodes"]]

    newest = max(values())
    until(lambda: min(values()) >= newest, 60, f"all nodes have {member} {newest}")


def record(cluster: Nodes, unique_id: str, note: str) -> None:
    body = event(unique_id, token=cluster.token, notes=[note])
    until(lambda: post(cluster.base, CREATE, body).status == 200, 60, f"{unique_id} is recorded")


def fill(cluster: Nodes, name: str) -> None:
    """Posts more than two segments."""
    for number in range(7):
        record(cluster, f"{name}-{number}", "x" * 60000)
        until_level(cluster, "next_sequence")


def erase(cluster: Nodes, unique_id: str) -> None:
    """Returns when a majority has removed the bytes."""
    index = json.loads(run(cluster, "erase", unique_id, "--reason", "request", "--json")).get("log_index", 0)

    def is_done() -> bool:
        view = cluster.view()
        if 3 in cluster.running and view["leader"] in (4, 5):
            # A leader begins no compaction while it lacks the last one.
            cluster.cli("transfer", "3")
        state = view.get("compaction", {})
        return bool(state.get("pending_erasures") == 0 and state["done_through"] > index)

    until(is_done, 60, f"{unique_id} is erased")


def restart(cluster: Nodes, node: int, environment: dict[str, str] | None = None) -> None:
    cluster.kill(node)
    flags = ("--data", cluster.data(node), "--listen", cluster.listen(node))
    cluster.running[node] = Daybook(
        "node", *flags, "--segment-bytes", str(SEGMENT_BYTES), environment=environment
    )
    if environment:
        # It could not fetch an archive, so it must not fall behind.
        cluster.said(node, "event=follower")
        record(cluster, f"restart-{node}", "restarted")
        until_level(cluster, "next_sequence")


def remove(cluster: Nodes, node: int) -> None:
    until(lambda: cluster.cli("member", "remove", str(node)).returncode == 0, 60, f"{node} is removed", 0.1)


def lose_outputs(cluster: Nodes) -> None:
    """Leaves nodes 4 and 5, of which only 5 has the first compaction, and neither the later ones."""
    environment = no_room(cluster.directory)
    for unique_id, note in (("first", GONE[0]), (GONE[2], GONE[1]), ("third", "third-note")):
        record(cluster, unique_id, note)
    fill(cluster, "before")
    run(cluster, "hold", "add", GONE[2], "--reason", "case")
    run(cluster, "hold", "remove", GONE[2])
    fill(cluster, "between")
    run(cluster, "user", "create", GONE[3])
    restart(cluster, 4, environment)
    erase(cluster, "first")
    until(lambda: not holds_text(cluster.data(5), GONE[0]), 60, "node 5 has the first compaction")
    restart(cluster, 5, environment)
    run(cluster, "user", "delete", GONE[3])
    erase(cluster, GONE[2])
    # After two more SEALs, a restart no longer applies the entries of these compactions.
    fill(cluster, "after")
    until_level(cluster, "archived_through")
    for node in (1, 2, 3):
        cluster.kill(node)
        remove(cluster, node)
    for node in (4, 5):
        holds(holds_text(cluster.data(node), GONE[1]), f"node {node} lacks the compaction")
        restart(cluster, node)


def main() -> int:
    suite = Suite()
    with (
        tempfile.TemporaryDirectory(prefix="daybook-lost-") as directory,
        contextlib.closing(Nodes(directory, range(1, 6), allocate(10))) as cluster,
    ):
        lose_outputs(cluster)
        with suite.check("a later erasure completes"):
            record(cluster, "later", "later")
            erase(cluster, "third")
        with suite.check("so do the erasures and the deletion whose files were lost"):
            for text in (*GONE, "third-note"):
                until(
                    lambda: not any(holds_text(cluster.data(node), text) for node in (4, 5)),  # noqa: B023
                    60,
                    f"{text} is in no file",
                )
        with suite.check("a run completes, and no other event was lost"):
            equal(json.loads(run(cluster, "compact", "--wait", "--json"))["state"], "completed", "the run")
            kept = [row["unique_id"] for row in replay(cluster.base, cluster.token) if not row.get("erased")]
            filled = [f"{name}-{number}" for name in ("before", "between", "after") for number in range(7)]
            equal(sorted(kept), sorted([*filled, "restart-4", "restart-5", "later"]), "the events")
        with suite.check("the stubs are recorded again"):
            for node in (4, 5):
                until(lambda: causes(cluster.data(node)), 60, f"node {node} has stubs")  # noqa: B023
                holds(None not in causes(cluster.data(node)), f"node {node} has stubs without a record")
            holds(
                "outputs-lost" in run(cluster, "replay", "--resource", "administration"), "no record says why"
            )
    return int(suite.finish())


if __name__ == "__main__":
    sys.exit(main())
