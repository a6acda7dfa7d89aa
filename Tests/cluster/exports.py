#!/usr/bin/env python3
"""Exports: each form holds what the log holds, across gateways that die; spreadsheets open the table."""

from __future__ import annotations

import csv
import json
import os
import re
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from pathlib import Path

from support.harness import BINARY, Cluster, Suite, require, until
from support.ports import allocate
from support.wire import ask, bearer, equal, event, holds, json_lines, post, replay

PORT = allocate(10)
Row = dict[str, object]
# What spreadsheets calculate, cut or read otherwise, and what they must leave alone.
TEXTS = [
    "Übergröße 🙂", "=1+1", "+49 40", "-1", "@SUM(A1)", "a\nb", 'say "x"', "a,b;c\td", "00123", "1/2",
    "2026-11-24", "TRUE", "1e5", " =1", "’quoted’", "\r\nx", "日本語", "1,5", "#REF!",
]


def many(count: int, name: str, host: str = "fms-01") -> Iterator[Row]:
    for number in range(count):
        text = TEXTS[number % len(TEXTS)]
        notes: list[object] = [text, {"number": number}]
        if number % 997 == 0:
            notes.append("long " * 8_000)
        yield event(
            f"{name}-{number}", script_name=text, host_name=host, stop_time="2026-11-24T03:12:25.5Z", notes=notes)


def append(cluster: Cluster, events: Iterator[Row]) -> None:
    while batch := [found for _, found in zip(range(5_000), events, strict=False)]:
        headers = [*bearer(cluster.token), ("Content-Type", "application/x-ndjson")]
        answer = ask(PORT, "POST", "/v1/events", json_lines(batch), headers, timeout=120)
        codes = {json.loads(line)["code"] for line in answer.body.splitlines()}
        equal(codes, {200}, "the codes")


def export(cluster: Cluster, *arguments: str, seconds: int = 120) -> subprocess.CompletedProcess[str]:
    return subprocess.run(
        [BINARY, "export", "--to", f"http://127.0.0.1:{PORT}", "--token-file",
         os.path.join(cluster.directory, "token"), *arguments],
        capture_output=True, text=True, timeout=seconds, check=False)


def cluster_command(cluster: Cluster, *arguments: str) -> None:
    subprocess.run(
        [BINARY, *arguments, "--to", f"http://127.0.0.1:{PORT}", "--token-file",
         os.path.join(cluster.directory, "admin-token")],
        capture_output=True, timeout=60, check=True)


def table(path: Path) -> tuple[list[dict[str, str]], str]:
    """The rows of a table, and what its last line says."""
    csv.field_size_limit(1 << 20)
    with path.open(encoding="utf-8-sig", newline="") as file:
        rows = list(csv.DictReader(file))
    return rows[:-1], rows[-1]["sequence"]


def shown(text: str) -> str:
    """A text as the table has it."""
    text = text.replace("\r\n", "\n").replace("\r", "\n")
    inner = re.sub(r'(^ +|[;\t\n][ "]*)(?=[=+@-])', r"\1'", text)
    return f"'{inner}" if text[:1] and text[0] in "=+-@\t\n" else inner


def compare(found: list[dict[str, str]], rows: list[Row]) -> None:
    equal([row["sequence"] for row in found], [str(row["sequence"]) for row in rows], "the sequences")
    for cells, row in zip(found, rows, strict=True):
        notes = json.dumps(row["notes"], ensure_ascii=False, separators=(",", ":"))
        equal(cells["script_name"], shown(str(row["script_name"])), "a script's name")
        equal(cells["notes_cut"], "1" if len(notes) > 32_000 else "", "whether notes were cut")
        if not cells["notes_cut"]:
            equal(json.loads(cells["notes"]), row["notes"], "notes")
        time = str(row["recorded_at"]).replace("T", " ")[:23]
        equal((cells["recorded_at_utc"], cells["duration_seconds"]), (time, "60.5"), "times")


def forms(suite: Suite, cluster: Cluster, directory: Path) -> None:
    append(cluster, many(2_000, "a"))
    rows = replay(PORT, cluster.token)
    with suite.check("a table, lines and JSON hold what a replay gives, and say so at their end"):
        for form in ("csv", "ndjson", "json"):
            path = directory / f"first.{form}"
            done = export(cluster, "-o", str(path))
            equal(done.returncode, 0, done.stderr)
            holds("2000 rows, sequences 1 to 2000" in done.stderr, done.stderr)
        found, end = table(directory / "first.csv")
        compare(found, rows)
        holds(end.startswith("End of the export: 2000 rows, sequences 1 to 2000"), end)
        lines = (directory / "first.ndjson").read_text(encoding="utf-8").splitlines()
        equal([json.loads(line) for line in lines[:-1]], rows, "the lines")
        whole = json.loads((directory / "first.json").read_text(encoding="utf-8"))
        equal(whole["events"], rows, "the JSON")
        equal(whole["export"], json.loads(lines[-1])["export"], "both ends")
    with suite.check("by HTTP it is a file to be saved, of whom may have it"):
        answer = ask(PORT, "GET", "/v1/export?from=1999", headers=bearer(cluster.token))
        equal(answer.status, 200, "the status")
        equal(answer.header("Content-Type"), "text/csv; charset=utf-8; header=present", "the type")
        equal(answer.header("Content-Disposition"), 'attachment; filename="daybook.csv"', "the name")
        equal(len(answer.body.split(b"\r\n")), 5, "lines")
    with suite.check("a file that is there is left alone"):
        done = export(cluster, "-o", str(directory / "first.csv"))
        equal(done.returncode, 4, done.stderr)


def conditions(suite: Suite, cluster: Cluster, directory: Path) -> None:
    with suite.check("filters, times of recording and the newest revisions alone"):
        append(cluster, iter([event("b-0", host_name="fms-02")]))
        since = str(replay(PORT, cluster.token, "newest=1")[0]["recorded_at"])
        append(cluster, iter([event("b-0", host_name="fms-02", stop_time="2026-11-24T04:00:00Z")]))
        for arguments, revisions in (
            (("--filter", "host_name:fms-02"), [1, 2]),
            (("--filter", "host_name:fms-02", "--revisions", "newest"), [2]),
            (("--recorded-since", since), [1, 2]), (("--recorded-until", since, "--filter", "host_name:fms-02"), []),
        ):
            done = export(cluster, "--format", "ndjson", *arguments)
            equal(done.returncode, 0, done.stderr)
            lines = [json.loads(line) for line in done.stdout.splitlines()]
            equal([line["revision"] for line in lines[:-1]], revisions, f"revisions with {arguments}")
    with suite.check("each export is on record, with who and what, and without the unique_id"):
        export(cluster, "--filter", "unique_id:b-0", "--filter", "host_name:fms-02")
        headers = bearer(cluster.admin_token)
        answer = ask(PORT, "GET", "/v1/events?resource=administration&newest=1", headers=headers)
        [row] = answer.lines
        equal((row["action"], row["details"]), ("events/export", {"format": "ndjson", "host_name": "fms-02"}),
              "the record")
        equal(len(row["subject"]), 64, "the mark of the unique_id")
        path = directory / "administration.csv"
        done = subprocess.run(
            [BINARY, "export", "--to", f"http://127.0.0.1:{PORT}", "--token-file",
             os.path.join(cluster.directory, "admin-token"), "--resource", "administration", "-o", str(path)],
            capture_output=True, text=True, timeout=60, check=False)
        equal(done.returncode, 0, done.stderr)
        found, _ = table(path)
        equal(found[-1]["action"], "events/export", "the export that shows itself")


def look(suite: Suite, cluster: Cluster) -> None:
    def asked() -> list[tuple[str, object]]:
        answer = ask(PORT, "GET", "/v1/events?resource=administration", headers=bearer(cluster.admin_token))
        return [(row["action"], row["details"]) for row in answer.lines]

    with suite.check("reads are on record where the cluster wants them to be"):
        cluster_command(cluster, "settings", "record_reads=true")
        before = len(asked())
        search = {"filters": ["unique_id:b-0", "running"], "search.term": "b", "token": cluster.token}
        equal(post(PORT, "/api/v1/audit_events_fmp/index", search).status, 200, "the status of a search")
        equal(post(PORT, "/api/v1/audit_events_fmp/read", {"unique_id": "b-0", "token": cluster.token}).status,
              200, "the status of a read")
        replay(PORT, cluster.token, "newest=1&host_name=fms-02")
        equal(asked()[before:-1], [
            ("audit_events_fmp/index", {"search.term": "b", "filters": ["running"]}),
            ("audit_events_fmp/read", {}), ("events/replay", {"newest": "1", "host_name": "fms-02"}),
        ], "the record")
        cluster_command(cluster, "settings", "record_reads=false")
        before = len(asked())
        replay(PORT, cluster.token, "newest=1")
        equal(len(asked()), before, "records when it is off")


def interrupt(suite: Suite, cluster: Cluster, directory: Path) -> None:
    append(cluster, many(100_000, "c", "fms-03"))
    path = directory / "long.csv"
    part = Path(f"{path}.part")
    with suite.check("a gateway dies meanwhile: the file has each event once, and its name at the end"):
        running = subprocess.Popen(
            [BINARY, "export", "--to", f"http://127.0.0.1:{PORT}", "--token-file",
             os.path.join(cluster.directory, "token"), "--filter", "host_name:fms-03", "-o", str(path)],
            stderr=subprocess.PIPE, text=True)
        until(lambda: path.exists() or part.exists() and part.stat().st_size > 0, 60, "the export runs")
        cluster.kill("gateway")
        if path.exists():
            equal(running.wait(60), 0, "the end of an export whose file has its name")
        cluster.restart("gateway")
        _, said = running.communicate(timeout=120)
        equal(running.returncode, 0, said)
        found, _ = table(path)
        rows = subprocess.run(
            [BINARY, "replay", "--to", f"http://127.0.0.1:{PORT}", "--token-file",
             os.path.join(cluster.directory, "token"), "--filter", "host_name:fms-03"],
            stdout=subprocess.PIPE, timeout=60, check=True)
        compare(found, [json.loads(line) for line in rows.stdout.splitlines()])


def office(suite: Suite, directory: Path) -> None:
    """What LibreOffice reads and writes again."""
    with suite.check("LibreOffice gives back the same 100,000 events"):
        source, out = directory / "long.csv", directory / "office"
        # Commas, quotes, UTF-8, quoted cells as texts, other ones as what they look like.
        subprocess.run(
            [require("soffice"), f"-env:UserInstallation=file://{directory}/profile", "--headless",
             "--infilter=Text - txt - csv (StarCalc):44,34,76,1,,1033,true,true",
             "--convert-to", "csv:Text - txt - csv (StarCalc):44,34,76,1,,1033,true,true",
             "--outdir", str(out), str(source)],
            capture_output=True, timeout=600, check=True)
        # Times are times: a text would have quotes.
        line = (out / "long.csv").read_bytes().split(b"\n", 2)[1]
        holds(re.match(rb"\d+,1,20\d\d-\d\d-\d\d \d\d:\d\d:\d\d\.\d{3},", line), f"a time in {line[:60]!r}")
        expected, _ = table(source)
        found, _ = table(out / "long.csv")
        equal(len(found), len(expected), "rows")
        for left, right in zip(found, expected, strict=True):
            for name, text in right.items():
                if left[name] != text:
                    raise AssertionError(f"{name} of {right['sequence']}: {left[name]!r}, not {text!r}")


def main() -> int:
    suite = Suite()
    with Cluster(PORT, suite=suite) as cluster, tempfile.TemporaryDirectory() as name:
        directory = Path(name)
        forms(suite, cluster, directory)
        conditions(suite, cluster, directory)
        look(suite, cluster)
        interrupt(suite, cluster, directory)
        office(suite, directory)
    return int(suite.finish())


if __name__ == "__main__":
    sys.exit(main())
