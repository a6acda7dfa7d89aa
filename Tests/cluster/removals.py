#!/usr/bin/env python3
"""Every stub has a removal record: after runs, erasures, dead leaders, an upgrade and restores."""

import contextlib
import json
import signal
import sys
import tempfile
from pathlib import Path
from typing import Any

from support import releases
from support.harness import BINARY, Daybook, Skip, Suite, is_ready, read_text, until
from support.nodes import Nodes
from support.offline import daybook
from support.ports import allocate
from support.removal_records import ACTION, causes, removal_records
from support.wire import CREATE, ask, bearer, equal, event, holds, post, replay

NODES = (1, 2, 3)
TIMEOUT = 120
# More segments than one compaction step takes.
MANY = 10


class Cluster(Nodes):
    """Three nodes of one program, which `upgrade` replaces."""

    def __init__(self, directory: Path, program: str) -> None:
        directory.mkdir()
        self.program = program
        super().__init__(str(directory), NODES, allocate(10))

    def binary(self, _: object) -> str:
        return self.program

    def run(self, *arguments: str) -> str:
        """Repeats the command until it succeeds: a leader may be lost at any time."""

        def attempt() -> Any:
            done = self.cli(*arguments)
            return done.returncode == 0 and done

        return str(until(attempt, TIMEOUT, f"{arguments} succeeds", 0.1).stdout)

    def record(self, unique_id: str, note: str) -> None:
        body = event(unique_id, token=self.token, notes=[note])
        until(lambda: post(self.base, CREATE, body).status == 200, TIMEOUT, f"{unique_id} is recorded")

    def fill(self, name: str, segments: int) -> None:
        """Segments that each hold two revisions of one event."""
        for number in range(segments):
            for note in ("begun", "ended"):
                self.record(f"{name}-{number}", note)
            until(
                lambda: (
                    ask(self.base, "POST", "/v1/cluster/seal", headers=bearer(self.admin_token)).status == 200
                ),
                TIMEOUT,
                "the segment is sealed",
            )

    def rows(self) -> list[Any]:
        return [json.loads(line) for line in self.run("replay", "--resource", "all").splitlines()]

    def await_causes(self, expected: list[str]) -> None:
        """Waits until the segments with stubs have records with these causes, on every node."""
        for node in NODES:
            with contextlib.suppress(AssertionError):
                until(lambda: causes(self.data(node)) == expected, 60, "")  # noqa: B023
            equal(causes(self.data(node)), expected, f"the causes on node {node}")

    def upgrade(self) -> None:
        self.close()
        self.program = BINARY
        for node in NODES:
            self.start(node)
        self.start_gateway()
        until(self.is_ready, TIMEOUT, "the gateway is ready")

    def replace_leader(self) -> None:
        leader = self.leader()
        self.kill(leader)
        self.start(leader)


def check_steps(suite: Suite, cluster: Cluster) -> None:
    with suite.check("a new cluster, and a run that removes nothing, write no record"):
        cluster.record("alone", "only")
        cluster.run("compact", "--wait")
        equal(removal_records(cluster.rows()), [], "the records")
        retention = until(lambda: cluster.view().get("retention"), TIMEOUT, "a leader reports")
        equal(retention["segments_to_record"], 0, "the segments to record")
    with suite.check("a run records each segment once, also if its leader dies"):
        cluster.fill("job", MANY)
        cluster.run("hold", "add", "job-0", "--reason", "case")
        cluster.run("compact")
        cluster.replace_leader()
        cluster.await_causes(["latest"] * (MANY - 1))
        cluster.run("compact", "--wait")
        records = removal_records(cluster.rows())
        equal(sum(len(record["ranges"]) for record in records), MANY - 1, "the recorded ranges")
        equal({record["baseline"] for record in records}, {"complete"}, "the baseline")
    with suite.check("an erasure moves a compacted revision to the other bitmap"):
        cluster.run("erase", "job-1", "--reason", "request", "--wait")
        cluster.await_causes(["erasure"] + ["latest"] * (MANY - 2))


def check_restores(suite: Suite, cluster: Cluster, place: Path) -> None:
    rows = cluster.rows()
    first_record = next((row["sequence"] for row in rows if row.get("action") == ACTION), len(rows))
    inside_segment = next(row["sequence"] for row in rows if row.get("unique_id") == "job-3")
    cluster.run("backup", str(place / "backup"))
    for end, segments in ((first_record, MANY - 1), (inside_segment, 3)):
        with suite.check(f"a log that is restored until {end}, before its records, gets new ones"):
            data, port = place / f"restored-{end}", allocate(1)
            daybook("restore", str(place / "backup"), "--data", str(data), "--until", str(end))
            equal(causes(data), [None] * segments, "the causes before the start")
            process = Daybook("serve", "--data", str(data), "--listen", f"127.0.0.1:{port}")
            try:
                await_baseline(port, data / "admin-token")
            finally:
                process.end(signal.SIGKILL)
            equal(causes(data), ["restored"] * segments, "the causes")


def await_baseline(port: int, token_file: Path) -> None:
    until(lambda: is_ready(port), TIMEOUT, "the server is ready")
    token = read_text(token_file).strip()
    until(
        lambda: any(
            "baseline" in one for one in removal_records(replay(port, token, "resource=administration"))
        ),
        TIMEOUT,
        "a record says that the baseline is complete",
    )


def check_upgrade(suite: Suite, place: Path) -> None:
    with suite.check("stubs of the previous release are recorded once, also if the leader dies"):
        program = releases.program(releases.BY_VERSION["0.2.0"])
        if program is None:
            raise Skip("the history does not reach back to release 0.2.0")
        with contextlib.closing(Cluster(place / "upgraded", program)) as cluster:
            cluster.fill("old", MANY)
            cluster.run("compact", "--wait")
            cluster.upgrade()
            cluster.run("erase", "old-1", "--reason", "request", "--wait")
            equal(removal_records(cluster.rows()), [], "the records under the old rules")
            cluster.run("upgrade", "finish")
            cluster.replace_leader()
            cluster.await_causes(["before-upgrade"] * MANY)
            cluster.record("old-0", "revised again")
            cluster.run("compact", "--wait")
            cluster.await_causes(["latest"] + ["before-upgrade"] * (MANY - 1))
            records = removal_records(cluster.rows())
            equal(sum(len(record["ranges"]) for record in records), MANY + 1, "the recorded ranges")
            holds(
                "baseline" not in records[0] and "baseline" in records[-2], f"the baseline's end: {records}"
            )


def main() -> int:
    suite = Suite()
    with tempfile.TemporaryDirectory(prefix="daybook-removals-") as directory:
        place = Path(directory)
        with contextlib.closing(Cluster(place / "new", BINARY)) as cluster:
            check_steps(suite, cluster)
            check_restores(suite, cluster, place)
        check_upgrade(suite, place)
    return int(suite.finish())


if __name__ == "__main__":
    sys.exit(main())
