#!/usr/bin/env python3
"""No text of an exported table becomes a formula, whichever separator its reader takes."""

import csv
import io
import itertools
import json
import re
import subprocess
import sys
import tarfile
from pathlib import Path

from support.harness import Suite, require
from support.sandbox import Sandbox
from support.wire import ask, bearer, equal, event, holds, json_lines

PREFIXES: list[str] = [
    "".join(parts) for count in range(4) for parts in itertools.product('a;,\t\n" ', repeat=count)
]
FORMULAS: list[str] = [
    *(f"{prefix}=1+1{end}" for prefix in PREFIXES for end in (";b", "\tb")),
    *(f"a;{sign}1+1;b" for sign in "+-@\uff1d"),
    *(f"a{gap}=1+1;b" for gap in ("\r", "\r\n", ";\x01", ";\u00a0", '";"";"')),
]
HARMLESS: list[str] = ["a;b", "a; b-c;", "a,=1", "1+1=2", "a\tb\nc", " a", "a;'=1", '"=1', "ada@example.com"]
INDENTED_NOTES: str = '[\r\n\t-1,\r\n\t"-a"\r\n]'
SIGNS: tuple[str, ...] = tuple("=+-@\uff1d")
# Names for the checks, and the character codes that LibreOffice takes.
OFFICE_SEPARATORS: dict[str, str] = {"commas": "44", "semicolons": "59", "tabs": "9", "all three": "44/59/9"}


def fill(box: Sandbox) -> None:
    events: list[dict[str, object]] = [
        event(f"run-{number}", script_name=text, notes=[text])
        for number, text in enumerate(FORMULAS + HARMLESS)
    ]
    indented: str = json.dumps(event("indented", notes="NOTES")).replace('"NOTES"', INDENTED_NOTES)
    for name, content in (("events.ndjson", json_lines(events)), ("indented.json", indented.encode())):
        (box.root / name).write_bytes(content)
        box.run("append", box.root / name, "--application", "planox2").expect(0)
    box.run("hold", "add", "run-0", "--reason", "a;=1+1;b").expect(0)


def get(box: Sandbox, target: str) -> bytes:
    token: str = (box.root / "data/admin-token").read_text().strip()
    response = ask(box.port, "GET", target, headers=bearer(token))
    equal(response.status, 200, f"the status of {target}")
    return bytes(response.body)


def export_tables(box: Sandbox, tables: Path) -> None:
    """The console downloads the gateway's tables. The command line makes its own."""
    for resource in ("audit_events_fmp", "administration"):
        (tables / f"gateway-{resource}.csv").write_bytes(get(box, f"/v1/export?resource={resource}"))
        box.run("export", "--resource", resource, "-o", tables / f"command-{resource}.csv").expect(0)


def read(table: Path) -> io.StringIO:
    return io.StringIO(table.read_bytes().decode("utf-8-sig"), newline="")


def check_readers(suite: Suite, tables: Path) -> None:
    with suite.check("no cell begins with a sign, for each separator, with and without trimming"):
        for table, separator, trims in itertools.product(sorted(tables.iterdir()), ",;\t", (False, True)):
            rows = csv.reader(read(table), delimiter=separator, skipinitialspace=trims)
            found: list[str] = [cell[:30] for row in rows for cell in row if cell.strip().startswith(SIGNS)]
            equal(found[:5], [], f"formulas in {table.name}, split at {separator!r}")
    with suite.check("formulas gain only apostrophes, other texts stay, and notes remain JSON"):
        *events, indented, _ = csv.DictReader(read(tables / "gateway-audit_events_fmp.csv"))
        cells: list[str] = [row["script_name"] for row in events]
        expected: list[str] = [re.sub("\r\n?", "\n", text).replace("\x01", " ") for text in FORMULAS]
        equal([cell.replace("'", "") for cell in cells[: len(FORMULAS)]], expected, "the formulas")
        equal(cells[len(FORMULAS) :], HARMLESS, "the other texts")
        equal({len(json.loads(row["notes"])) for row in events}, {1}, "the lengths of the notes")
        equal(json.loads(indented["notes"]), json.loads(INDENTED_NOTES), "the indented notes")


def check_tar(suite: Suite, box: Sandbox, table: Path) -> None:
    with suite.check("the table of a tar keeps the cells that released verifiers expect"):
        path: Path = box.root / "period.tar"
        box.run("export", "--until", str(len(FORMULAS)), "-o", path).expect(0)
        key: str = get(box, "/tlog/vkey").decode().strip()
        box.run("verify", path, "--key", key).expect(0)
        with tarfile.open(path) as archive:
            member = archive.extractfile("events-00001.csv")
            table.write_bytes(member.read() if member else b"")
        cells: set[str] = {row["script_name"] for row in csv.DictReader(read(table))}
        equal({"'=1+1;b", "a;=1+1;b", " =1+1;b", "'\t=1+1;b"} - cells, set(), "missing cells")


def office_formulas(box: Sandbox, separators: str, tables: list[Path]) -> dict[str, int]:
    """How many formulas LibreOffice finds in each table. It trims spaces, and evaluates quoted cells."""
    out: Path = box.fresh("office")
    options: str = f"{separators},34,76,1,,1033,false,true,false,false,true,0,true"
    subprocess.run(
        [
            *(require("soffice"), f"-env:UserInstallation=file://{box.root}/profile", "--headless"),
            *(f"--infilter=Text - txt - csv (StarCalc):{options}", "--convert-to", "fods"),
            *("--outdir", out, *tables),
        ],
        capture_output=True,
        timeout=600,
        check=True,
    )
    return {
        table.stem: (out / f"{table.stem}.fods").read_bytes().count(b"table:formula=") for table in tables
    }


def check_office(suite: Suite, box: Sandbox, tables: Path) -> None:
    # Shows that LibreOffice, as it is run here, does calculate what is not guarded.
    control: Path = box.root / "control.csv"
    control.write_text('"=1+1"\n =1+1\n')
    for name, separators in OFFICE_SEPARATORS.items():
        with suite.check(f"LibreOffice finds no formula when it splits at {name}"):
            counts: dict[str, int] = office_formulas(box, separators, [control, *tables.glob("gateway-*")])
            equal(counts.pop("control"), 2, "formulas in the control file")
            holds(counts and not any(counts.values()), f"formulas: {counts}")


def main() -> int:
    suite: Suite = Suite()
    with Sandbox() as box:
        tables: Path = box.fresh("tables")
        with box.serving(box.root / "data"):
            fill(box)
            export_tables(box, tables)
            check_tar(suite, box, box.root / "proof.csv")
        check_readers(suite, tables)
        check_office(suite, box, tables)
    return int(suite.finish())


if __name__ == "__main__":
    sys.exit(main())
