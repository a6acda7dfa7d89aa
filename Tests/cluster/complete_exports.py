#!/usr/bin/env python3
"""Complete exports pass `verify --strict` or fail clearly: with compactions, pending erasures and failovers."""

import contextlib
import http.client
import json
import socket
import sys
import tarfile
import tempfile
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from lost_outputs import no_room
from support.harness import Daybook, Suite, until
from support.nodes import SEGMENT_BYTES, Nodes
from support.operations import append
from support.ports import allocate
from support.tar_exports import causes, expect_strict, labels, lines
from support.wire import ask, bearer, equal, event, holds, post, replay, sensitive

BASE = allocate(10)
NODES = (1, 2, 3)
TARGET = "/v1/export?format=tar&complete=true"
# An erasure's record names this many revisions at most.
NAMED_REVISIONS = 1000


class Signing(Nodes):
    """Nodes that sign every second, and can be made unable to compact."""

    environment: dict[str, str] | None = None

    def start(self, node: int, *more: str) -> None:
        flags = ("--data", self.data(node), "--listen", self.listen(node), "--checkpoint-every-s", "1")
        self.running[node] = Daybook(
            "node", *flags, "--segment-bytes", str(SEGMENT_BYTES), *more, environment=self.environment
        )

    def restart_all(self, environment: dict[str, str] | None) -> None:
        self.until_level()
        self.environment = environment
        for node in NODES:
            self.kill(node)
        for node in NODES:
            self.start(node)
        until(lambda: self.post("restarted") == 200, 120, "the cluster takes events")

    def until_level(self) -> None:
        end = self.end()
        until(lambda: all(row.get("next_sequence", 0) >= end for row in self.view()["nodes"]), 120, "level")

    def run(self, *arguments: str) -> str:
        done = self.cli(*arguments)
        equal(done.returncode, 0, f"the exit code of {arguments}: {done.stderr}")
        return str(done.stdout)

    def get(self, target: str, token: str = "") -> Any:
        headers = [*bearer(token or self.admin_token), ("Prefer", "wait=90")]
        return ask(self.base, "GET", target, headers=headers, timeout=120)

    def end(self) -> int:
        def read() -> str:
            return str(self.get(f"/v1/events?from={2**52}").header("daybook-end") or "")

        return int(until(read, 120, "the leader names the end of the log"))

    @property
    def path(self) -> Path:
        return Path(self.directory, "export.tar")

    def verify(self) -> Path:
        expect_strict(self.path, self.get("/tlog/vkey").body.decode().strip())
        return self.path

    def export(self, *flags: str) -> Path:
        """Makes a complete export, which has to pass `--strict`."""
        self.path.unlink(missing_ok=True)
        self.run("export", "--complete", "--out", str(self.path), *flags)
        return self.verify()

    def export_token(self, reach: str) -> str:
        flags = ("--application", "planox2", "--reach", reach, "--permission", "events/export")
        made = self.run("token", "create", *flags, "--json")
        return str(json.loads(made)["token"])


def revisions(cluster: Signing, name: str, count: int, padding: int = 0) -> list[int]:
    events = [event(name, notes=[f"turn {turn} of {name}", "x" * padding]) for turn in range(count)]
    return [receipt["sequence"] for receipt in append(cluster, events)]


def check_removals(suite: Suite, cluster: Signing) -> None:
    with suite.check("an export without removals has administrative events, and nothing unsigned"):
        append(cluster, [event("zoneless", start_time="2026-11-24 03:11:25"), event("zoned")])
        path = cluster.export("--until", str(cluster.end()))
        with tarfile.open(path) as archive:
            parts = ["events-00001.ndjson", "events-00001.csv", "administration-00001.csv"]
            equal(archive.getnames(), ["README.txt", "proof.txt", *parts, "manifest.json"], "the members")
        found = lines(path, "events")
        holds(any("action" in line for line in found), "no administrative event")
        timed = {line["unique_id"]: "start_time_utc" in line for line in found if "unique_id" in line}
        equal(timed, {"zoneless": False, "zoned": True}, "which events have a UTC time")
        record = replay(BASE, cluster.admin_token, "resource=administration")[-1]
        equal((record["action"], record["details"]["complete"]), ("events/export", "true"), "its record")
    with suite.check("every compacted and erased event is accounted for"):
        revised, gone = revisions(cluster, "revised", 300, 1000), revisions(cluster, "gone", 3)
        cluster.run("erase", "gone", "--reason", "request", "--wait")
        cluster.run("compact", "--wait")
        path = cluster.export("--until", str(cluster.end()))
        equal(
            labels(path), dict.fromkeys(revised[:-1], "compacted") | dict.fromkeys(gone, "erased"), "labels"
        )
        holds("pending" not in causes(path), causes(path))
    with suite.check("a period inside one segment brings the later record of that segment"):
        path = cluster.export("--from", str(revised[3]), "--until", str(revised[6]))
        equal(labels(path), dict.fromkeys(revised[3:6], "compacted"), "labels")
        equal(
            [line["first"] <= revised[3] for line in lines(path, "removals") if "first" in line],
            [True],
            "ranges",
        )
    with suite.check("a period by time has one event before it and one after it"):
        times = {row["sequence"]: row["recorded_at"] for row in replay(BASE, cluster.admin_token)}
        path = cluster.export("--recorded-since", times[revised[-1]], "--recorded-until", times[gone[2]])
        expected = {revised[-2]: "outside", gone[0]: "erased", gone[1]: "erased", gone[2]: "outside"}
        equal(labels(path), expected, "labels")
    with suite.check("a default tar for reach own does not tell what became of other applications' events"):
        for reach, told in (("own", {"other"}), ("all", {"compacted", "erased"})):
            target = f"/v1/export?format=tar&until={cluster.end()}"
            cluster.path.write_bytes(cluster.get(target, cluster.export_token(reach)).body)
            found_labels = labels(cluster.path)
            equal({found_labels[sequence] for sequence in revised[:-1] + gone}, told, f"labels for {reach}")
        cluster.path.write_bytes(cluster.get(target, cluster.token).body)
        equal(labels(cluster.path)[revised[0]], "compacted", "the label of an own event")


def check_refusals(suite: Suite, cluster: Signing) -> None:
    with suite.check("it takes a period and no other condition"):
        for query in ("host_name=a", "since=2026-01-01", "search.term=a", "running=true", "revisions=newest"):
            response = cluster.get(f"{TARGET}&{query}")
            equal(response.status, 400, query)
            holds(query.split("=")[0] in response.body.decode(), response.body)
        for query in ("complete=true", "format=tar&complete=yes", "format=tar&recorded_since=2999-01-01"):
            equal(cluster.get(f"/v1/export?{query}").status, 400, query)
        out = ("--out", f"{cluster.directory}/refused.tar")
        for flags in ((), ("--out", "refused.csv"), (*out, "--search", "a"), (*out, "--format", "json")):
            equal(cluster.cli("export", "--complete", *flags).returncode, 2, f"the exit code of {flags}")
    with suite.check("it needs to read all audit events and administrative events"):
        export = ("token", "create", "--kind", "admin", "--json", "--permission", "events/export")
        user = {"email": "ana@example.com", "password": "a long enough password"}
        account = user | {"records": ["employee"], "roles": ["planox2/administrator"]}
        equal(
            post(BASE, "/api/v1/users/create", account | {"token": cluster.admin_token}).status, 200, "user"
        )
        session = sensitive(BASE, "sessions/create", user | {"application": "planox2"}).json["data"]["token"]
        equal(cluster.get("/v1/export?resource=administration", session).status, 200, "the session's export")
        for name, token, status in (
            ("both", json.loads(cluster.run(*export, "--permission", "administration/replay"))["token"], 200),
            ("events alone", json.loads(cluster.run(*export))["token"], 403),
            ("reach own", session, 403),
        ):
            equal(cluster.get(f"{TARGET}&until=2", token).status, status, name)
            equal(cluster.get("/v1/self", token).json["may_export_complete"], status == 200, "/v1/self")


def check_pending(suite: Suite, cluster: Signing) -> None:
    hidden, long = revisions(cluster, "hidden", 2), revisions(cluster, "long", NAMED_REVISIONS + 5)
    cluster.restart_all(no_room(cluster.directory))
    period = ("--from", str(hidden[0]), "--until", str(long[-1] + 1))
    with suite.check("a pending erasure is proven by its own record"):
        cluster.run("erase", "hidden", "--reason", "request")
        path = cluster.export(*period)
        equal((labels(path), causes(path)), (dict.fromkeys(hidden, "erased"), {"pending"}), "the proofs")
    with suite.check("one with more revisions than its record names gives an error and no file"):
        cluster.run("erase", "long", "--reason", "request")
        cluster.path.unlink()
        # It would otherwise report that the record is not signed yet.
        cluster.get(f"/tlog/proof?sequence={cluster.end() - 1}")
        done = cluster.cli("export", "--complete", "--out", str(cluster.path), *period, "--wait", "0")
        equal(done.returncode, 3, f"the exit code: {done.stderr}")
        holds(f"Event {long[0]} is being erased" in done.stderr, done.stderr)
        holds(not cluster.path.exists(), "there is a file")
    with suite.check("the command waits until that erasure is compacted"):
        flags = ("--to", f"http://127.0.0.1:{BASE}", "--token-file", cluster.admin, *period)
        with Daybook("export", "--complete", "--out", str(cluster.path), *flags) as export:
            until(lambda: "is being erased" in export.said(), 120, "the export says why it waits")
            cluster.restart_all(None)
            equal(export.wait(300), 0, f"the exit code: {export.said()}")
        equal(labels(cluster.verify()), dict.fromkeys(hidden + long, "erased"), "labels")


@contextlib.contextmanager
def stalled_export(cluster: Signing, query: str) -> Iterator[http.client.HTTPResponse]:
    """An export that has begun. The gateway reads no more than its first part until the caller does."""
    with contextlib.closing(http.client.HTTPConnection("127.0.0.1", BASE)) as connection:
        connection.sock = socket.socket()
        connection.sock.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 16384)
        connection.sock.settimeout(120)
        connection.sock.connect(("127.0.0.1", BASE))
        headers = dict(bearer(cluster.admin_token)) | {"Prefer": "wait=90"}
        connection.request("GET", f"{TARGET}&{query}", headers=headers)
        response = connection.getresponse()
        equal(response.status, 200, "the status")
        yield response


def check_interruptions(suite: Suite, cluster: Signing) -> None:
    for number in range(40):
        revisions(cluster, f"large-{number}", 1, 60000)
    late = revisions(cluster, "late", 1)[0]
    query = f"until={late + 1}"
    with suite.check("an erasure that overtakes an export breaks it off, and the next one is complete"):
        with stalled_export(cluster, query) as response:
            cluster.run("erase", "late", "--reason", "request")
            try:
                response.read()
            except (http.client.IncompleteRead, ConnectionError):
                pass
            else:
                raise AssertionError("the response ended as if it were whole")
        cluster.run("erase", "late", "--reason", "request", "--wait")
        equal(
            labels(cluster.export("--from", str(late), "--until", str(late + 1))), {late: "erased"}, "labels"
        )
    with suite.check("an export goes on at another leader"):
        cluster.until_level()
        leader = cluster.leader()
        with stalled_export(cluster, query) as response:
            cluster.kill(leader)
            until(lambda: cluster.post("failed-over") == 200, 120, "another node leads")
            cluster.path.write_bytes(response.read())
        cluster.verify()
    with suite.check("a node that missed a compaction leads, and exports what it has"):
        missed = revisions(cluster, "missed", 3)
        cluster.run("compact", "--wait")
        cluster.start(leader)
        until(lambda: cluster.cli("transfer", str(leader)).returncode == 0, 120, "it leads", 0.2)
        path = cluster.export("--from", str(missed[0]), "--until", str(missed[-1] + 1))
        holds(labels(path) in ({}, dict.fromkeys(missed[:-1], "compacted")), labels(path))


def main() -> int:
    suite = Suite()
    with (
        tempfile.TemporaryDirectory(prefix="daybook-complete-") as directory,
        contextlib.closing(Signing(directory, NODES, BASE)) as cluster,
    ):
        for part in (check_removals, check_refusals, check_pending, check_interruptions):
            part(suite, cluster)
    return int(suite.finish())


if __name__ == "__main__":
    sys.exit(main())
