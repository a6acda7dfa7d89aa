#!/usr/bin/env python3
"""One command erases many unique_ids, and their bytes leave the files while erasures go on."""

from __future__ import annotations

import json
import os
import re
import statistics
import subprocess
import sys
import tempfile
import time
from pathlib import Path
from typing import Any

from allocations import allocated_bytes, counter
from support.harness import BINARY, ROOT, Cluster, Daybook, Suite, is_ready, until
from support.operations import append, daybook, history
from support.ports import allocate
from support.signed_log import Log
from support.single_server import serving
from support.stored_files import searchable_bytes
from support.wire import Answer, ask, bearer, equal, event, holds

PORT: int = allocate(10)
BATCH: str = "/v1/erasures/batch"


def post(cluster: Cluster, names: list[str]) -> list[int]:
    return [receipt["sequence"] for receipt in append(cluster, [event(name) for name in names])]


def call(cluster: Cluster, path: str, body: dict[str, Any]) -> Answer:
    headers = [*bearer(cluster.admin_token), ("Content-Type", "application/json")]
    answer: Answer = ask(PORT, "POST", path, json.dumps(body).encode(), headers)
    return answer


def erase(cluster: Cluster, *words: str | Path, stdin: str = "") -> subprocess.CompletedProcess[str]:
    token: Path = Path(cluster.directory, "admin-token")
    command = [BINARY, "erase", *words, "--to", f"http://127.0.0.1:{PORT}", "--token-file", token]
    return subprocess.run(command, input=stdin, capture_output=True, text=True, timeout=600, check=False)


def is_stored(cluster: Cluster, text: str) -> bool:
    for path in (path for node in (1, 2, 3) for path in Path(cluster.data(node)).rglob("*")):
        try:
            if path.is_file() and text.encode() in searchable_bytes(path):
                return True
        except FileNotFoundError:
            # A compaction replaced it, and the new file was not listed.
            return True
    return False


def segment_count(cluster: Cluster) -> int:
    return int(max(node["segments"] for node in cluster.view().values()))


def check_file(suite: Suite, cluster: Cluster, folder: Path) -> None:
    names: list[str] = [f"secret-{number}" for number in range(1_200)] + ["secret-\u00fc", "secret-u\u0308"]
    sequences: list[int] = post(cluster, names)
    post(cluster, ["kept"])
    daybook(cluster, "hold", "add", "kept", "--reason", "court")
    # The receipt has to reach back to this one, which is in the middle of the list.
    daybook(cluster, "erase", names[600], "--reason", "earlier")
    post(cluster, ["between"])
    listed, receipt = folder / "ids.txt", folder / "receipt.tar"
    listed.write_text("\r\n".join([*names, "", "kept", "unknown", names[0]]), encoding="utf-8-sig")
    with suite.check("a file of unique_ids is erased, except for those that are named"):
        done = erase(cluster, "--ids-from", listed, "--reason", "r", "--wait", "--json", "--receipt", receipt)
        equal(done.returncode, 1, f"the exit code ({done.stderr})")
        report = json.loads(done.stdout)
        equal((report["erased"], report["events"]), (len(names), len(names)), "erased")
        equal(report["refused"], ["kept", "unknown"], "refused")
        holds("kept: held: " in done.stderr and "unknown: not-found: " in done.stderr, done.stderr)
        holds(not is_stored(cluster, "secret-"), "an erased unique_id is in a file")
        equal(history(cluster, "kept")[0]["unique_id"], "kept", "the held event")
    with suite.check("the receipt proves the erasure of each of them"):
        key: str = Log(cluster, folder).key
        subprocess.run([f"{ROOT}/tools/verify_export.py", receipt, key], capture_output=True, check=True)
        said: str = subprocess.check_output([BINARY, "verify", receipt, "--key", key], text=True)
        proven: list[int] = sorted(map(int, re.findall(r"erased: event (\d+) at ", said)))
        equal(proven, sequences, "the proven events")
    with suite.check("it verifies without the event in between, and --strict does not excuse that"):
        key = Log(cluster, folder).key
        holds(b"between" not in receipt.read_bytes().split(b"proof.txt")[-1], "it has another event")
        for command in (
            [BINARY, "verify", str(receipt), "--key", key],
            [f"{ROOT}/tools/verify_export.py", str(receipt), key],
        ):
            for flags, code in (([], 0), (["--strict"], 1)):
                done = subprocess.run([*command, *flags], capture_output=True, text=True, check=False)
                equal(done.returncode, code, f"the exit code of {flags}")
                holds(
                    "\na receipt: " in done.stdout and "left out (other): 1" in done.stdout, done.stdout[:900]
                )


def check_preparations(suite: Suite, cluster: Cluster, folder: Path) -> None:
    names: list[str] = ["listed-1", "listed-2", "listed-3"]
    post(cluster, names)
    (taken := folder / "taken.tar").write_text("mine")
    with suite.check("a dry run lists the ids of a file with any line ends"):
        for end in ("\r", "\n", "\r\n"):
            done = erase(cluster, "--ids-from", "-", "--dry-run", stdin=end.join(names))
            equal((done.returncode, done.stdout.splitlines()[:-1]), (0, names), "the ids")
        done = erase(cluster, "--ids-from", "-", "--dry-run", "--json", "--reason", "r", stdin=names[0])
        equal(json.loads(done.stdout), {"dry_run": True, "unique_ids": names[:1]}, "the JSON")
    with suite.check("a receipt that cannot be written erases nothing"):
        for path in (taken, folder / "missing" / "receipt.tar"):
            for words in ((names[0],), ("--ids-from", "-"), ("--search", "listed-", "--at-most", "3")):
                done = erase(cluster, *words, "--reason", "r", "--receipt", path, stdin=names[1])
                equal(done.returncode, 4, f"the exit code of {words}")
        equal([history(cluster, name)[0].get("unique_id") for name in names], names, "the events")
        equal(taken.read_text(), "mine", "the existing file")


def check_operands(suite: Suite, cluster: Cluster) -> None:
    post(cluster, ["a", "b", "c"])
    with suite.check("bad lists erase nothing"):
        for words, stdin, code in (
            (("a", "--reason", "request", "b"), "", 2),
            (("a", "b", "--at-most", "1", "--reason", "r"), "", 1),
            (("a", "", "--at-most", "2", "--reason", "r"), "", 2),
            (("a", "--ids-from", "-", "--reason", "r"), "b", 2),
            (("--ids-from", "-", "--search", "a", "--reason", "r"), "b", 2),
            (("--ids-from", "-", "--reason", "r"), f"a\n{'x' * 256}\n", 4),
        ):
            equal(erase(cluster, *words, stdin=stdin).returncode, code, f"the exit code of {words}")
        for ids in (None, [], ["a", ""], ["a", 1], ["a", "x" * 256], ["a"] * 1_001):
            equal(call(cluster, BATCH, {"unique_ids": ids, "reason": "r"}).status, 400, "the status")
        equal(call(cluster, BATCH, {"unique_ids": ["a"]}).status, 400, "the status without a reason")
        equal([history(cluster, name)[0].get("unique_id") for name in "abc"], list("abc"), "the events")
    with suite.check("operands and standard input are erased"):
        said: str = daybook(cluster, "erase", "a", "b", "--at-most", "2", "--reason", "r")
        holds(said.startswith("erased 2 unique_ids: 2 events are hidden"), said)
        equal(erase(cluster, "--ids-from", "-", "--reason", "r", stdin="c\n").returncode, 0, "the exit code")
        holds(all(history(cluster, name)[0]["erased"] for name in "abc"), "erased")
    with suite.check("a dry run's list keeps invisible characters in a pipe"):
        hidden: list[str] = ["cust\u200b17", "cust\u00ad18"]
        post(cluster, hidden)
        equal(erase(cluster, "--search", "cust", "--dry-run").stdout.splitlines()[:2], hidden, "the ids")
    with suite.check("the largest batch is taken"):
        ids = [f"{number:x>255}" for number in range(1_000)]
        results = call(cluster, BATCH, {"unique_ids": ids, "reason": "\x01" * 1_000}).json["results"]
        equal(
            [(row["unique_id"], row["outcome"]) for row in results], [(id, "not-found") for id in ids], "all"
        )


def check_rounds(suite: Suite, cluster: Cluster) -> None:
    names: list[str] = [f"steady-{number};" for number in range(400)]
    post(cluster, [*names, "waited-for"])
    with suite.check("`erase --wait` returns while other erasures go on, which make few segments"):
        before: int = segment_count(cluster)
        words = ["erase", "waited-for", "--reason", "r", "--wait", "--to", f"http://127.0.0.1:{PORT}"]

        def erase_next() -> None:
            body = {"unique_id": names.pop(0), "reason": "r"}
            until(lambda: call(cluster, "/v1/erasures", body).status == 200, 60, "an erasure")
            # Well below the pause after which a leader takes erasures to be over.
            time.sleep(0.25)

        for _ in range(4):
            erase_next()
        with Daybook(*words, environment={"DAYBOOK_TOKEN": cluster.admin_token}) as waiting:
            while names and waiting.process.poll() is None:
                erase_next()
            count: int = 400 - len(names)
            added: int = segment_count(cluster) - before
            suite.note(f"{count} erasures made {added} segments")
            equal(waiting.process.poll(), 0, f"the exit code ({waiting.said()})")
        until(lambda: not is_stored(cluster, "waited-for"), 10, "the bytes are gone")
        holds(added <= 12, f"{added} segments")


def check_cost(suite: Suite, folder: str) -> None:
    environment: dict[str, str] = counter(folder)
    names: list[str] = [f"single-{number}" for number in range(1_200)]
    with (
        suite.check("an erasure after 1,000 others allocates about as much as the first"),
        serving() as server,
    ):
        server.append([event(name, application="planox2") for name in names])
        server.process.end()
        server.process = Daybook(
            "serve", "--request-deadline-ms", "60000", *server.arguments, environment=environment
        )
        until(lambda: is_ready(server.port), 60, "the server is ready")
        costs: list[int] = []
        for name in names:
            before: int = allocated_bytes(environment)
            server.call("POST", "/v1/erasures", {"unique_id": name, "reason": "r"})
            costs.append(allocated_bytes(environment) - before)
        # Medians, because a compaction may begin at any time.
        first, last = statistics.median(costs[:200]), statistics.median(costs[-200:])
        suite.note(f"{first:,.0f} bytes at first, {last:,.0f} at the end")
        holds(last <= 1.5 * first, f"{first} and {last} bytes")


def main() -> int:
    os.environ["DAYBOOK_CHECKPOINT_EVERY_S"] = "1"
    suite: Suite = Suite()
    with Cluster(PORT, suite=suite) as cluster, tempfile.TemporaryDirectory() as folder:
        check_file(suite, cluster, Path(folder))
        check_preparations(suite, cluster, Path(folder))
        check_operands(suite, cluster)
        check_rounds(suite, cluster)
        check_cost(suite, folder)
    return int(suite.finish())


if __name__ == "__main__":
    sys.exit(main())
