#!/usr/bin/env python3
"""Ten erasures in a row while the index is merged, segments are compacted and backed up, and a client
posts: every node goes on, and every event answers.

The events are so many that a merge of their index tables takes several steps, and the first erasure
seals the segment that makes one due.
"""

import json
import os
import subprocess
import sys
import tempfile

from support.harness import BINARY, Cluster, Suite, until
from support.load import Load
from support.operations import daybook, history
from support.ports import allocate
from support.wire import ask, bearer, equal, event, holds

BASE = allocate(10)
SEGMENT_BYTES = 7 * 1024 * 1024
SEGMENTS = 7
REQUEST_EVENTS = 2000
NODES = (1, 2, 3)
SECRETS = [f"secret-{number}" for number in range(10)]


def segment_count(cluster: Cluster) -> int:
    return min(node["segments"] for node in cluster.view().values())


def fill(cluster: Cluster) -> int:
    """Posts until seven segments are sealed, with a revision of each secret in every request; returns how
    many other events that took."""
    template = json.dumps(event("UNIQUE", notes=["NOTE"]))
    headers = [*bearer(cluster.token), ("Content-Type", "application/x-ndjson")]
    count = 0
    while segment_count(cluster) <= SEGMENTS:
        names = [f"e-{count + place}" for place in range(REQUEST_EVENTS)]
        body = "\n".join(
            template.replace("UNIQUE", name).replace("NOTE", str(count)) for name in names + SECRETS
        )
        answer = ask(cluster.base, "POST", "/v1/events", body.encode(), headers, timeout=60)
        equal(answer.status, 200, "the status of a bulk post")
        count += len(names)
    return count


def start(cluster: Cluster, *arguments: str) -> subprocess.Popen[str]:
    """A command of the administrator that runs beside others."""
    return subprocess.Popen(
        [BINARY, *arguments, "--to", f"http://127.0.0.1:{cluster.base}"],
        stdin=subprocess.DEVNULL,
        stdout=subprocess.DEVNULL,
        stderr=subprocess.PIPE,
        text=True,
        env={**os.environ, "DAYBOOK_TOKEN": cluster.admin_token},
    )


def erase_all(cluster: Cluster, suite: Suite, kept: str) -> None:
    """Stops at the first that fails: the others would wait for nodes that are gone."""
    pids = [cluster.pid(node) for node in NODES]
    backup = start(cluster, "backup", kept)
    for secret in SECRETS:
        with suite.check(f"{secret} is erased beside a compaction"):
            # One that is under way from the round before is as good.
            compaction = start(cluster, "compact")
            daybook(cluster, "erase", secret, "--reason", "request 12", "--wait")
            compaction.communicate(timeout=60)
            equal([cluster.pid(node) for node in NODES], pids, "the nodes' processes")
        if suite.failures:
            backup.kill()
            return
    with suite.check("the backup that ran beside them is whole, or says that files changed"):
        said = backup.communicate(timeout=300)[1]
        holds(backup.returncode == 0 or "try again" in said, f"the backup: {said}")


def main() -> int:
    os.environ["DAYBOOK_SEGMENT_BYTES"] = str(SEGMENT_BYTES)
    suite = Suite()
    with Cluster(BASE, suite=suite) as cluster, tempfile.TemporaryDirectory() as kept:
        count = fill(cluster)
        suite.note(f"{count} events")
        with Load(cluster.base, cluster.token, "client", clients=1) as load:
            erase_all(cluster, suite, kept)
        if suite.failures:
            return suite.finish()
        with suite.check("every event answers, and of the erased ones nothing but that"):
            equal(load.errors, [], "refused posts")
            holds(load.acknowledged, "the client posted")
            for name in [f"e-{place}" for place in range(0, count, count // 50)]:
                equal([row["unique_id"] for row in history(cluster, name)], [name], "the history")
            for sent in load.acknowledged[:: max(1, len(load.acknowledged) // 50)]:
                equal(
                    [row["sequence"] for row in history(cluster, sent.unique_id)],
                    [sent.sequence],
                    "the history of what the client posted",
                )
            for secret in SECRETS:
                holds(all(row.get("erased") for row in history(cluster, secret)), secret)
            until(
                lambda: len({node["archived_through"] for node in cluster.view().values()}) == 1,
                60,
                "all nodes have archived the same",
            )
    return suite.finish()


if __name__ == "__main__":
    sys.exit(main())
