#!/usr/bin/env python3
"""The recipe of docs/guides/clickhouse.md against ClickHouse's engine: after each run the copy equals Daybook."""

from __future__ import annotations

import contextlib
import json
import secrets
import subprocess
import sys
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

from support.expiry import ExpiryCluster, expiry_cluster
from support.guides import guide, replaced
from support.harness import HERE, ROOT, Skip, require
from support.named_checks import run_checks
from support.ports import allocate
from support.terminal import Terminal, open_terminal
from support.wire import equal, holds

PYTHON: Path = Path(ROOT, ".build/clickhouse/bin/python")
LOAD: str = "bash load-clickhouse"
# Of a run that deletes something, up to its first look at the old parts.
STATEMENTS: int = 10
COMPARED: tuple[str, ...] = (
    *("sequence", "revision", "recorded_at", "unique_id", "application", "script_name", "host_name"),
    *("file_name", "start_time_utc", "stop_time_utc", "duration_seconds", "outcome", "notes", "written_by"),
)
# Takes `--query SQL` and standard input as the real client does. Two variables inject faults: the call with
# the number FAIL_AT fails after its statement has run, and an INSERT stores only its last STORE_LAST rows.
CLIENT: str = """#!/bin/bash
set -euo pipefail
echo >> calls
{ printf '%s\\n' "${2-}"; tail -n "${STORE_LAST-+1}"; } |
    curl -sS --fail-with-body --data-binary @- http://127.0.0.1:PORT/
[[ ${FAIL_AT-} != "$(wc -l < calls)" && ! ( -v STORE_LAST && ${2-} == *JSONEachRow ) ]]
"""


def block(words: str) -> str:
    return guide(words, "clickhouse")


class Recipe:
    """The guide's files in a terminal, between a Daybook and a ClickHouse."""

    def __init__(self, cluster: ExpiryCluster, terminal: Terminal, clickhouse_port: int) -> None:
        self.cluster: ExpiryCluster = cluster
        self.terminal: Terminal = terminal
        client: str = CLIENT.replace("PORT", str(clickhouse_port))
        terminal.write(".build/release/clickhouse-client", client).chmod(0o755)
        # The script has to notice HTTP errors without the terminal's help.
        terminal.write(".curlrc", 'noproxy = "*"\n')
        terminal.write("admin-token", cluster.token).chmod(0o600)
        # Uncompressed, so that a search of the files finds what they hold.
        plain: dict[str, str] = {"SETTINGS fsync": "SETTINGS default_compression_codec = 'NONE', fsync"}
        terminal.write("daybook.sql", replaced(block("CREATE DATABASE"), plain))
        terminal.write("load-clickhouse", replaced(block("#!/bin/bash"), {":7400": f":{cluster.port}"}))
        terminal.run(block("token create"))

    def set_up(self) -> None:
        self.terminal.run(block("daybook.sql &&"))

    def select(self, sql: str) -> list[Any]:
        self.terminal.write(
            "select.sql", f"{sql} FORMAT JSONEachRow SETTINGS date_time_output_format = 'iso'"
        )
        return [json.loads(line) for line in self.terminal.run("clickhouse-client < select.sql").splitlines()]

    def loaded(self, table: str = "revisions FINAL") -> list[Any]:
        rows: list[Any] = self.select(f"SELECT * FROM daybook.{table} ORDER BY sequence")
        return compared([row | {"notes": json.loads(row["notes"] or "null")} for row in rows])

    def assert_equal(self) -> None:
        """The table has the revisions of a replay, and the view the events of a search."""
        equal(self.loaded(), compared(self.cluster.rows()), "the revisions in ClickHouse")
        search: Any = self.cluster.call(
            "POST", "/api/v1/audit_events_fmp/index", {"application": "planox2", "page.size": 1000}
        )
        equal(self.loaded("events"), compared(search["data"]["results"]), "the events in ClickHouse")

    def load(self) -> None:
        self.terminal.run(LOAD)
        self.assert_equal()

    def files_with(self, text: str) -> list[str]:
        found: list[str] = []
        for path in (self.terminal.directory / "clickhouse").rglob("*"):
            with contextlib.suppress(FileNotFoundError, IsADirectoryError):
                if text.encode() in path.read_bytes():
                    found.append(path.name)
        return found

    def post_personal(self) -> str:
        """Two revisions that have a new text in every attribute, which is also their unique_id."""
        text: str = secrets.token_hex(12)
        names: dict[str, str] = dict.fromkeys(("script_name", "host_name", "file_name"), text)
        for number in range(2):
            self.cluster.post(text, notes=[text, number], **names)
        return text

    def erase(self, unique_id: str) -> None:
        self.cluster.call("POST", "/v1/erasures", {"unique_id": unique_id, "reason": "a request"})


def compared(rows: list[Any]) -> list[Any]:
    return [{name: row.get(name) for name in COMPARED} for row in rows]


@contextlib.contextmanager
def new_recipe() -> Iterator[Recipe]:
    if not PYTHON.exists():
        raise Skip("chDB is not installed")
    port: int = allocate(1)
    with expiry_cluster() as cluster, open_terminal(cluster.port) as terminal:
        command: list[str | Path] = [PYTHON, "-I", Path(HERE, "support/clickhouse_engine.py")]
        command += [terminal.directory / "clickhouse", str(port)]
        with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as engine:
            try:
                holds(engine.stdout and engine.stdout.readline() == "ready\n", "ClickHouse does not start")
                yield Recipe(cluster, terminal, port)
            finally:
                engine.kill()


def revisions() -> None:
    """each run adds only the new revisions, unchanged; the view has the newest ones"""
    with new_recipe() as recipe:
        cluster: ExpiryCluster = recipe.cluster
        recipe.set_up()
        cluster.post("a", "b", script_name="Import", stop_time=None)
        recipe.load()
        cluster.post("a", script_name="Import", notes=[{"rows": 12, "outcome": "failed"}])
        cluster.post("c", script_name="Prüfen", notes=[{"rows": 5}, 'x"\\\n\n;\0😀', 10**30, [[{}]]])
        cluster.post("far", script_name="Prüfen", start_time="0001-01-02", stop_time="9999-12-30")
        recipe.terminal.run(f"{LOAD} --new-only")
        recipe.assert_equal()
        counts: list[Any] = [list(row.values()) for row in recipe.select(block("JSONExtractInt"))]
        equal(counts, [["Import", 2, 1, 12], ["Prüfen", 2, 0, 5]], "the result of the guide's query")
        recipe.terminal.run("clickhouse-client --query 'SYSTEM STOP MERGES'")
        recipe.load()
        equal(len(recipe.loaded("revisions")), 5, "the stored rows after a run without news")


def erasures() -> None:
    """erased events leave ClickHouse's files; a token that does not learn of erasures fails"""
    with new_recipe() as recipe:
        early, archived, recent = (recipe.post_personal() for _ in range(3))
        recipe.cluster.post("kept", notes=["kept for good"])
        recipe.erase(early)
        recipe.set_up()
        recipe.assert_equal()
        holds(recipe.files_with(archived) and recipe.files_with(recent), "no file has the loaded events")
        recipe.cluster.command("erase", archived, "--reason", "a request", "--wait")
        recipe.erase(recent)
        recipe.terminal.run(LOAD)
        for text in (early, archived, recent):
            equal(recipe.files_with(text), [], "the files with an erased event")
        holds(recipe.files_with("kept for good"), "no file has the remaining event")
        recipe.assert_equal()
        recipe.terminal.run("rm clickhouse.token\n" + replaced(block("token create"), {"all": "own"}))
        holds(recipe.terminal.exit_code(LOAD) != 0, "a run with the reach own succeeds")
        holds("Erasures are not listed" in recipe.terminal.output, recipe.terminal.output)


def retention() -> None:
    """compacted and expired revisions are deleted, and held ones stay"""
    with new_recipe() as recipe:
        cluster: ExpiryCluster = recipe.cluster
        cluster.post("first", "held", "reposted", "revised", notes=["replaced by a revision"])
        cluster.post("first", "reposted", "revised")
        old: str = recipe.post_personal()
        cluster.command("hold", "add", "held", "--reason", "a case")
        recipe.set_up()
        cluster.command("compact", "--policy", "latest", "--wait")
        cluster.await_settled()
        recipe.load()
        equal(len(recipe.loaded()), 5, "the revisions after the compaction")
        cluster.advance(40)
        cluster.post("revised", notes=["again"])
        cluster.expire(30)
        cluster.post("reposted")
        recipe.load()
        kept: list[Any] = [(row["unique_id"], row["revision"]) for row in recipe.loaded()]
        equal(kept, [("held", 1), ("revised", 3), ("reposted", 1)], "the revisions after the expiry")
        equal(recipe.files_with(old), [], "the files with an expired event")


def interruptions() -> None:
    """a run that stored part of its rows, or stopped after any statement, is completed by the next"""
    with new_recipe() as recipe:
        recipe.set_up()
        recipe.cluster.post("a", "b", "c")
        partly: str = recipe.post_personal()
        recipe.cluster.post("d")
        holds(recipe.terminal.exit_code(f"STORE_LAST=4 {LOAD}") != 0, "a failed INSERT goes unnoticed")
        equal([row["unique_id"] for row in recipe.loaded()], [partly, partly, "d"], "the stored part")
        recipe.erase(partly)
        recipe.load()
        equal(recipe.files_with(partly), [], "the files with an event of the interrupted run")
        for call in range(1, STATEMENTS + 1):
            text: str = recipe.post_personal()
            recipe.terminal.run(f"{LOAD} --new-only")
            recipe.erase(text)
            recipe.cluster.post(f"new-{call}")
            holds(recipe.terminal.exit_code(f"rm calls; FAIL_AT={call} {LOAD}") != 0, f"call {call} may fail")
            recipe.load()
            equal(recipe.files_with(text), [], f"the files with an erased event, after a stop at call {call}")


def restore() -> None:
    """after a restore the script stops and changes nothing; the guide saves the lost events and reloads"""
    require("jq")
    with new_recipe() as recipe:
        cluster: ExpiryCluster = recipe.cluster
        backup: str = str(cluster.directory / "backup")
        cluster.post("saved")
        cluster.command("backup", backup)
        cluster.post("lost-1", "lost-2")
        recipe.set_up()
        before: list[Any] = recipe.loaded()
        cluster.kill()
        cluster.data().rename(cluster.directory / "lost")
        cluster.offline("restore", backup, "--data", str(cluster.data()), "--keep-tokens")
        cluster.restart()
        cluster.post(*(f"other-{number}" for number in range(10)))
        holds(recipe.terminal.exit_code(LOAD) != 0, "a run against the restored log succeeds")
        holds("error: 409" in recipe.terminal.output, recipe.terminal.output)
        equal(recipe.loaded(), before, "the revisions after the refused run")
        lost: list[str] = recipe.terminal.run(block("lost.ndjson") + "cat lost.ndjson").splitlines()
        equal([json.loads(line)["unique_id"] for line in lost], ["lost-1", "lost-2"], "the saved events")
        recipe.terminal.run(block("DROP DATABASE"))
        recipe.assert_equal()


CHECKS: tuple[Callable[[], None], ...] = (revisions, erasures, retention, interruptions, restore)

if __name__ == "__main__":
    sys.exit(run_checks(CHECKS))
