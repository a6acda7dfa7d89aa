#!/usr/bin/env python3
"""Receipts that outsiders check: proofs by `Prefer: wait`, and those of erasures."""

from __future__ import annotations

import json
import os
import subprocess
import sys
import tempfile
import threading
from concurrent.futures import ThreadPoolExecutor
from http.server import BaseHTTPRequestHandler, HTTPServer
from pathlib import Path
from typing import Any

from support.harness import BINARY, ROOT, Cluster, Daybook, Suite, until
from support.operations import daybook
from support.ports import allocate
from support.signed_log import Log
from support.wire import CREATE, ask, bearer, equal, event, holds, replay

PORT = allocate(10)


def posted(cluster: Cluster, name: str, prefer: str, **members: object) -> dict[str, Any]:
    headers = [*bearer(cluster.token), ("Content-Type", "application/json"), ("Prefer", prefer)]
    answer = ask(PORT, "POST", CREATE, json.dumps(event(name, **members)).encode(), headers, timeout=60)
    equal(answer.status, 200, f"the status ({answer.body!r})")
    return dict(answer.json["data"])


def said_by(*command: str | Path) -> str:
    return subprocess.run(command, capture_output=True, text=True, timeout=60, check=True).stdout


def expect_proof(log: Log, proof: str, receipt: dict[str, Any]) -> None:
    path = log.folder / "proof"
    path.write_text(proof, encoding="utf-8")
    said = said_by(f"{ROOT}/tools/verify_proof.py", path, log.key)
    holds(f"leaf {receipt['leaf_hash']} " in said, said)


def check_waiting(suite: Suite, cluster: Cluster, log: Log) -> None:
    with suite.check("a post that prefers to wait gets its proof, a repeated one too"):
        for prefer in ("wait=30", 'respond-async, WAIT = "30"; x=y, wait=0', f"wait={'9' * 30}"):
            receipt = posted(cluster, "one", prefer)
            expect_proof(log, receipt["proof"], receipt)
    with suite.check("what is no time to wait is ignored"):
        for prefer in ("wait=0", "wait", "wait=-1", "wait=soon", "waits=5", "return=minimal", "=,;"):
            holds("proof" not in posted(cluster, "one", prefer), prefer)
    with suite.check("a proof by sequence waits through the death of the leader, and not beyond its time"):
        receipt = posted(cluster, "two", "wait=0")
        target = f"/tlog/proof?sequence={receipt['sequence'] + 1}"
        equal(
            ask(PORT, "GET", target, headers=[*bearer(cluster.token), ("Prefer", "wait=1")]).status,
            404,
            "the status",
        )
        with ThreadPoolExecutor() as pool:
            headers = [*bearer(cluster.token), ("Prefer", "wait=60")]
            waiting = pool.submit(ask, PORT, "GET", target, headers=headers, timeout=70)
            leader = cluster.leader()
            cluster.kill(leader)
            cluster.leader()
            receipt = posted(cluster, "three", "wait=0")
            expect_proof(log, waiting.result().body.decode(), receipt)
        cluster.restart(leader)


def check_erasures(suite: Suite, cluster: Cluster, log: Log) -> None:
    path = log.folder / "receipt.tar"

    def erased(*words: str) -> str:
        path.unlink(missing_ok=True)
        daybook(cluster, "erase", *words, "--receipt", str(path))
        said_by(f"{ROOT}/tools/verify_export.py", path, log.key)
        holds(b"ada-" not in path.read_bytes(), "the receipt has the unique_id")
        return said_by(BINARY, "verify", path, "--key", log.key)

    with suite.check("the receipt of an erasure names its events, also when it is asked for again"):
        first, second = (posted(cluster, "ada-1", "wait=0", notes=[turn])["sequence"] for turn in (1, 2))
        for reason in ("request 12", "again"):
            said = erased("ada-1", "--reason", reason, "--wait")
            holds(f"erased: events {first}, {second} at " in said and said.endswith(": request 12\n"), said)
    with suite.check("one receipt has all erasures of a search"):
        sequences = [posted(cluster, f"ada-{number}", "wait=0")["sequence"] for number in (2, 3, 4)]
        said = erased("--search", "ada-", "--at-most", "3", "--reason", "request 13")
        holds(all(f"erased: event {sequence} at " in said for sequence in sequences), said)
    with suite.check("each receipt is on record as one export"):
        rows = replay(PORT, cluster.admin_token, "resource=administration")
        equal(sum(row["action"] == "events/export" for row in rows), 3, "exports")
    with suite.check("a post to an erased unique_id waits for no proof"):
        equal(posted(cluster, "ada-1", "wait=300").get("erased"), True, "erased")


def check_periods(suite: Suite, cluster: Cluster, log: Log) -> None:
    path = log.folder / "period.tar"
    admin = bearer(cluster.admin_token)

    def exports() -> int:
        rows = replay(PORT, cluster.admin_token, "resource=administration")
        return sum(row["action"] == "events/export" for row in rows)

    def export(query: str, seconds: int, headers: list[tuple[str, str]] = admin) -> int:
        headers = [*headers, ("Prefer", f"wait={seconds}")]
        return int(ask(PORT, "GET", f"/v1/export?format=tar&{query}", headers=headers, timeout=70).status)

    with suite.check("an export waits until its period is signed, and is on record once"):
        before = exports()
        end = posted(cluster, "last", "wait=0")["recorded_at"]
        daybook(cluster, "export", "-o", str(path), "--recorded-until", end)
        said_by(f"{ROOT}/tools/verify_export.py", path, log.key)
        equal(exports(), before + 1, "exports")
    with suite.check("it waits no longer than asked, and not for a period that cannot be"):
        equal(export("until=1000000", 1), 503, "the status")
        for query in ("until=0", "from=3&until=3", "from=5&until=2"):
            equal(export(query, 60), 400, query)
    with suite.check("a token that is revoked while its export waits gets no events"):
        made = json.loads(daybook(cluster, "token", "create", "--kind", "admin", "--json"))
        before, end = exports(), posted(cluster, "later", "wait=0")["sequence"] + 3
        with ThreadPoolExecutor() as pool:
            waiting = pool.submit(export, f"until={end}", 60, bearer(made["token"]))
            until(lambda: exports() > before, 60, "the export waits")
            daybook(cluster, "token", "revoke", made["id"])
            equal(waiting.result(), 401, "the status")


class Breaking(BaseHTTPRequestHandler):
    """Ends each answer at the same byte, as a proxy with a limit does."""

    protocol_version = "HTTP/1.1"

    def do_GET(self) -> None:
        self.wfile.write(b"HTTP/1.1 200 OK\r\nContent-Length: 2048\r\n\r\n" + bytes(1024))
        self.close_connection = True


def check_breaking(suite: Suite, path: Path) -> None:
    with (
        suite.check("a download that breaks at the same place again and again is given up"),
        HTTPServer(("127.0.0.1", 0), Breaking) as server,
    ):
        threading.Thread(target=server.serve_forever, daemon=True).start()
        words = ["export", "-o", str(path), "--wait", "1", "--to", f"http://127.0.0.1:{server.server_port}"]
        with Daybook(*words, environment={"DAYBOOK_TOKEN": "any"}) as export:
            equal(export.wait(60), 3, f"the exit code ({export.said()})")
        server.shutdown()
        holds(not path.exists(), "half a file is left")


def check_unsigned(suite: Suite, cluster: Cluster) -> None:
    cluster.run("stop")
    for node in (1, 2, 3):
        os.remove(f"{cluster.data(node)}/tlog-key")
    cluster.start()
    with suite.check("where nothing is signed, the receipt comes without a proof: in time, or at a stop"):
        holds("proof" not in posted(cluster, "four", "wait=1"), "a proof")
        with ThreadPoolExecutor() as pool:
            waiting = pool.submit(posted, cluster, "five", "wait=300")
            until(
                lambda: ask(PORT, "GET", "/v1/events/five", headers=bearer(cluster.token)).status == 200,
                60,
                "it is recorded",
            )
            cluster.run("stop")
            holds("salt" in waiting.result(), "no receipt")


def main() -> int:
    os.environ["DAYBOOK_CHECKPOINT_EVERY_S"] = "1"
    suite = Suite()
    with tempfile.TemporaryDirectory() as folder, Cluster(PORT, suite=suite) as cluster:
        log = Log(cluster, Path(folder))
        check_waiting(suite, cluster, log)
        check_erasures(suite, cluster, log)
        check_periods(suite, cluster, log)
        check_breaking(suite, Path(folder, "broken.tar"))
        check_unsigned(suite, cluster)
    return int(suite.finish())


if __name__ == "__main__":
    sys.exit(main())
