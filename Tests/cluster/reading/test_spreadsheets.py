"""No text of an exported table becomes a formula, whichever separator its reader takes."""

import csv
import io
import itertools
import json
import re
import subprocess
import tarfile

import pytest
from support.harness import require
from support.program import daybook
from support.sandbox import SERVE_FLAGS
from support.wire import event, json_lines

PREFIXES = ["".join(parts) for count in range(4) for parts in itertools.product('a;,\t\n" ', repeat=count)]
FORMULAS = [
    *(f"{prefix}=1+1{end}" for prefix in PREFIXES for end in (";b", "\tb")),
    *(f"a;{sign}1+1;b" for sign in "+-@\uff1d"),
    *(f"a{gap}=1+1;b" for gap in ("\r", "\r\n", ";\x01", ";\u00a0", '";"";"')),
]
HARMLESS = ["a;b", "a; b-c;", "a,=1", "1+1=2", "a\tb\nc", " a", "a;'=1", '"=1', "ada@example.com"]
INDENTED_NOTES = '[\r\n\t-1,\r\n\t"-a"\r\n]'
SIGNS = tuple("=+-@\uff1d")
# Names for the tests, and the character codes that LibreOffice takes.
OFFICE_SEPARATORS = {"commas": "44", "semicolons": "59", "tabs": "9", "all-three": "44/59/9"}


def fill(server, folder):
    events = [
        event(f"run-{number}", script_name=text, notes=[text])
        for number, text in enumerate(FORMULAS + HARMLESS)
    ]
    indented = json.dumps(event("indented", notes="NOTES")).replace('"NOTES"', INDENTED_NOTES)
    for name, content in (("events.ndjson", json_lines(events)), ("indented.json", indented.encode())):
        (folder / name).write_bytes(content)
        server.run("append", folder / name, "--application", "planox2")
    server.run("hold", "add", "run-0", "--reason", "a;=1+1;b")


def get(server, target):
    response = server.ask("GET", target)
    assert response.status == 200, target
    return response.body


def read(table):
    return io.StringIO(table.decode("utf-8-sig"), newline="")


def office_formulas(folder, separators, tables):
    """How many formulas LibreOffice finds in each table. It trims spaces, and evaluates quoted cells."""
    out = folder / f"office-{separators.replace('/', '-')}"
    options = f"{separators},34,76,1,,1033,false,true,false,false,true,0,true"
    subprocess.run(
        [
            *(require("soffice"), f"-env:UserInstallation=file://{folder}/profile", "--headless"),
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


class TestTables:
    @pytest.fixture(scope="class")
    @classmethod
    def server(cls, start_cluster):
        server = start_cluster(serve=True, flags=SERVE_FLAGS)
        yield server
        server.assert_healthy()
        assert server.stop() == 0

    @pytest.fixture(scope="class", autouse=True)
    @classmethod
    def tables(cls, server, scratch):
        """The console downloads the gateway's tables. The command line makes its own."""
        fill(server, scratch)
        tables = scratch / "tables"
        tables.mkdir()
        for resource in ("audit_events_fmp", "administration"):
            (tables / f"gateway-{resource}.csv").write_bytes(get(server, f"/v1/export?resource={resource}"))
            server.run("export", "--resource", resource, "-o", tables / f"command-{resource}.csv")
        return tables

    def test_the_table_of_a_tar_keeps_the_cells_that_released_verifiers_expect(self, server, scratch):
        path = scratch / "period.tar"
        server.run("export", "--until", str(len(FORMULAS)), "-o", path)
        daybook("verify", path, "--key", get(server, "/tlog/vkey").decode().strip())
        with tarfile.open(path) as archive:
            table = archive.extractfile("events-00001.csv").read()
        cells = {row["script_name"] for row in csv.DictReader(read(table))}
        assert {"'=1+1;b", "a;=1+1;b", " =1+1;b", "'\t=1+1;b"} - cells == set()

    def test_no_cell_begins_with_a_sign_for_any_separator_with_or_without_trimming(self, tables):
        for table, separator, trims in itertools.product(sorted(tables.iterdir()), ",;\t", (False, True)):
            rows = csv.reader(read(table.read_bytes()), delimiter=separator, skipinitialspace=trims)
            found = [cell[:30] for row in rows for cell in row if cell.strip().startswith(SIGNS)]
            assert found[:5] == [], f"formulas in {table.name}, split at {separator!r}"

    def test_formulas_gain_only_apostrophes_other_texts_stay_and_notes_remain_json(self, tables):
        *events, indented, _ = csv.DictReader(read((tables / "gateway-audit_events_fmp.csv").read_bytes()))
        cells = [row["script_name"] for row in events]
        expected = [re.sub("\r\n?", "\n", text).replace("\x01", " ") for text in FORMULAS]
        assert [cell.replace("'", "") for cell in cells[: len(FORMULAS)]] == expected
        assert cells[len(FORMULAS) :] == HARMLESS
        assert {len(json.loads(row["notes"])) for row in events} == {1}
        assert json.loads(indented["notes"]) == json.loads(INDENTED_NOTES)

    @pytest.mark.parametrize("separators", OFFICE_SEPARATORS)
    def test_libreoffice_finds_no_formula(self, scratch, tables, separators):
        # Shows that LibreOffice, as it is run here, does calculate what is not guarded.
        control = scratch / "control.csv"
        control.write_text('"=1+1"\n =1+1\n')
        counts = office_formulas(scratch, OFFICE_SEPARATORS[separators], [control, *tables.glob("gateway-*")])
        assert counts == {"control": 2, "gateway-audit_events_fmp": 0, "gateway-administration": 0}
