#!/usr/bin/env python3
"""The outcome is the same in every way of reading, follows the manual, and stays out of proofs."""

from __future__ import annotations

import csv
import io
import json
import random
import subprocess
import sys
import tarfile
from pathlib import Path
from typing import Any

from support.harness import BINARY, ROOT, Suite
from support.single_server import Server, serving
from support.wire import equal, event, holds

sys.path.insert(0, str(Path(ROOT, "tools")))
import verify_leaf

Row = dict[str, Any]
STOP: str = "2026-11-24T04:00:00Z"
# By unique_id: further parameters, and the outcome with its note and rule.
CASES: dict[str, tuple[Row, tuple[object, ...]]] = {
    "open": ({}, ("running",)),
    "done": ({"stop_time": STOP, "notes": [{"status": "ok", "error": None}, "Last error: 0"]}, ("ok",)),
    "stated": ({"notes": ["Error 301", {"outcome": "ok"}]}, ("ok", 1, "stated")),
    "member": ({"stop_time": STOP, "notes": [{"errorCode": 1631}]}, ("failed", 0, "member")),
    "text": ({"stop_time": STOP, "notes": ["x" * 300, "エラー"]}, ("failed", 1, "text")),
}
EXPECTED: dict[str, tuple[object, ...]] = {name: outcome for name, (_, outcome) in CASES.items()}
MEMBERS: tuple[str, ...] = ("outcome", "outcome_note", "outcome_rule")


def run(server: Server, *arguments: str, code: int = 0) -> str:
    token: Path = Path(server.arguments[1], "admin-token")
    command: list[str] = [
        BINARY,
        *arguments,
        "--to",
        f"http://127.0.0.1:{server.port}",
        "--token-file",
        str(token),
    ]
    done = subprocess.run(command, capture_output=True, text=True, timeout=180, check=False)
    equal(done.returncode, code, f"the exit code of {arguments}: {done.stderr}")
    return done.stdout


def outcomes(rows: list[Row]) -> dict[str, tuple[object, ...]]:
    return {row["unique_id"]: tuple(row[name] for name in MEMBERS if name in row) for row in rows}


def search(server: Server, **parameters: object) -> list[Row]:
    rows: list[Row] = server.call("POST", "/api/v1/audit_events_fmp/index", parameters)["data"]["results"]
    return rows


def check_rows(suite: Suite, server: Server) -> None:
    with suite.check("every way of reading has the outcome"):
        page: str = "/v1/subscriptions/reader/events"
        server.call("POST", "/v1/subscriptions", {"name": "reader", "from": 0})
        ways: dict[str, list[Row]] = {
            **{view: search(server, view=view) for view in ("full", "list", "summary")},
            "replay": server.ask("GET", "/v1/events").lines,
            "history": [server.ask("GET", f"/v1/events/{name}?history=true").lines[0] for name in CASES],
            "CloudEvents": [row["data"] for row in server.ask("GET", "/v1/events?format=cloudevents").lines],
            "subscription": server.call("GET", f"{page}?limit={len(CASES)}")["events"],
            "export": server.call("GET", "/v1/export?format=json")["events"],
        }
        for way, rows in ways.items():
            equal(outcomes(rows), EXPECTED, way)
        administration: list[Row] = server.ask("GET", "/v1/events?resource=administration").lines
        holds(administration and not any("outcome" in row for row in administration), "administration")
    with suite.check("the tables of the command line show it"):
        for arguments in (("search", "member"), ("history", "member")):
            title, line = run(server, *arguments).splitlines()
            holds(line[title.index("OUTCOME") :].startswith("failed"), f"{title}\n{line}")
    with suite.check("the filter selects by it, and refuses other values"):
        for name in ("ok", "failed", "running"):
            wanted = {unique_id: found for unique_id, found in EXPECTED.items() if found[0] == name}
            equal(outcomes(search(server, filters=[f"outcome:{name}"])), wanted, "the search")
            equal(outcomes(server.ask("GET", f"/v1/events?outcome={name}").lines), wanted, "the replay")
        equal(search(server, filters=["outcome:ok", "outcome:failed"]), [], "two outcomes")
        refused = server.ask("GET", "/v1/events?outcome=error")
        holds(refused.status >= 400 and b"ok, failed or running" in refused.body, refused.body)


def check_files(suite: Suite, server: Server, directory: Path) -> None:
    def table(text: str) -> list[list[str]]:
        return list(csv.reader(io.StringIO(text)))[:-1]

    with suite.check("a CSV file gets a last column on request"):
        plain: list[list[str]] = table(server.ask("GET", "/v1/export").body.decode())
        cells: list[object] = ["outcome", *(found[0] for found in EXPECTED.values())]
        wanted = [[*row, cell] for row, cell in zip(plain, cells, strict=True)]
        equal(table(server.ask("GET", "/v1/export?columns=outcome").body.decode()), wanted, "the route")
        equal(table(run(server, "export", "--columns", "outcome")), wanted, "the command")
        for query in ("host", "outcome&format=tar", "outcome&format=json", "outcome&resource=administration"):
            refused = server.ask("GET", f"/v1/export?columns={query}")
            holds(refused.status >= 400 and b"columns" in refused.body, f"{query}: {refused.body[:200]!r}")
        run(server, "export", "--columns", "outcome", "-o", str(directory / "refused.tar"), code=2)
    with suite.check("a tar has no outcome in its rows and tables"):
        run(server, "export", "-o", str(directory / "proof.tar"))
        with tarfile.open(directory / "proof.tar") as archive:
            archive.extractall(directory / "proof", filter="data")
        texts: list[str] = [path.read_text() for path in (directory / "proof").rglob("*.*")]
        holds(sum("errorCode" in text for text in texts) >= 2, "rows or tables are missing")
        holds(not any('"outcome":"failed"' in text or ",outcome" in text for text in texts), "an outcome")
    with suite.check("replayed rows are duplicates when they are appended"):
        (directory / "rows.ndjson").write_text(run(server, "replay"))
        totals: Row = json.loads(run(server, "append", str(directory / "rows.ndjson"), "--json"))
        equal((totals["duplicates"], totals["recorded"]), (len(CASES), 0), "duplicates and new events")


def check_verifier(suite: Suite, server: Server) -> None:
    with suite.check("verify_leaf.py covers the outcome only if it follows from the notes"):
        sent: Row = event("proven", application="planox2", notes=["Fehler 5"])
        salt: str = server.call("POST", "/api/v1/audit_events_fmp/create", sent)["data"]["salt"]
        row = verify_leaf.raw_members(server.ask("GET", "/v1/events?unique_id=proven").body.decode())
        row.pop("written_by_name", None)
        without = {name: value for name, value in row.items() if name not in MEMBERS}
        for members, uncovered in ((row, []), (without, []), (row | {"outcome": '"ok"'}, ["outcome"])):
            equal(verify_leaf.verify_row(members, bytes.fromhex(salt))[1], uncovered, "uncovered members")


def documented_words() -> dict[str, list[str]]:
    manual: str = Path(ROOT, "docs/reference/outcome.md").read_text(encoding="utf-8")
    lines: list[str] = manual.split("| kind | words |\n")[1].split("\n\n")[0].splitlines()[1:]
    return {line.split("|")[1].strip(): line.split("|")[2].split() for line in lines}


def draw_notes(source: random.Random, words: dict[str, list[str]]) -> list[object]:
    def text() -> str:
        others: list[str] = ["0", "0", "0", "7", "1,0", "0x", "０", "rows", "Échec", "ERROR", "法", "ß", "😀"]
        gaps: list[str] = [*[" "] * 8, "", "", ": ", "=", "-", ", ", "\n", '"', "_", "：", "\\", "\u0301"]
        lists: list[list[str]] = [*words.values(), words["failure"], others, others, others]
        count: int = source.randint(1, 6)
        return "".join(source.choice(source.choice(lists)) + source.choice(gaps) for _ in range(count))

    def members() -> Row:
        names: list[str] = ["outcome", "Status", "ok", "success", "error", "exit_code", "LastError", "é", "a"]
        values: list[object] = ["ok", "Failed", "fatal", "0", "", "-", 0, -0.0, 1e-9, None, True, False]
        values += [[], {}, [0], {"error": 1}, text()]
        return {source.choice(names): source.choice(values) for _ in range(source.randint(0, 2))}

    return [
        source.choice([text, text, text, members, lambda: [text()]])() for _ in range(source.randint(1, 2))
    ]


def check_drawn(suite: Suite, server: Server) -> None:
    words: dict[str, list[str]] = documented_words()
    with suite.check("the verifier has the manual's words"):
        equal({kind: text.split() for kind, text in verify_leaf.WORD_LISTS.items()}, words, "the words")
    with suite.check("each listed word and drawn notes have the outcome that the verifier computes"):
        source: random.Random = random.Random(1)
        drawn: list[list[object]] = [[word] for word in words["failure"]]
        for word in (word for kind in words if kind != "failure" for word in words[kind]):
            drawn += [[f"{word} error"], [f"{word} a error"], [f"error {word}"], [f"error {word} 0"]]
        drawn += [draw_notes(source, words) for _ in range(1_000)]
        events = [
            event(f"d{n}", host_name="drawn", application="planox2", notes=d) for n, d in enumerate(drawn)
        ]
        server.append(events[::2])
        unescaped: bytes = json.dumps(events[1::2], ensure_ascii=False).encode()
        equal(
            {line["code"] for line in server.ask("POST", "/v1/events", unescaped).lines}, {200}, "the codes"
        )
        lines: list[bytes] = server.ask("GET", "/v1/events?host_name=drawn").body.splitlines()
        equal(len(lines), len(drawn), "the rows")
        for row in (verify_leaf.raw_members(line.decode()) for line in lines):
            found = {name: row[name] for name in MEMBERS if name in row}
            equal(found, verify_leaf.outcome_members(row), row["notes"])


def main() -> int:
    suite: Suite = Suite()
    with serving() as server:
        server.append([event(name, application="planox2", **more) for name, (more, _) in CASES.items()])
        check_rows(suite, server)
        check_files(suite, server, Path(server.arguments[1]).parent)
        check_verifier(suite, server)
        check_drawn(suite, server)
    return int(suite.finish())


if __name__ == "__main__":
    sys.exit(main())
