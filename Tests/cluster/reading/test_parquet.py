"""pyarrow, DuckDB, polars and chDB read the values of the NDJSON export from a Parquet export, and nothing from a cut one."""

import base64
import json
import subprocess
from datetime import UTC, datetime, timedelta
from pathlib import Path

import pytest
from support.cutting_proxy import cutting_proxy
from support.guides import guide
from support.harness import HERE, ROOT
from support.wire import event

TEXTS = ("a", "PAR1", 'q"\\/', "tab\tline\nend\r", "ü€😀\u2028", "=1+1", " x ", "null", "\x01\x7f", "w" * 255)
TIMES = (
    *("0001-01-01T00:00:00Z", "1969-12-31T23:59:59.999999Z", "1970-01-01T00:00:00Z"),
    *("2026-11-24T03:11:25.5+05:30", "2262-04-12T00:00:00Z", "9999-12-31T23:59:59.999999Z"),
)
NOTES = (
    [],
    ["fine"],
    ["ok", "Error 301"],
    [{"outcome": "failed"}],
    [{"error": 301, "n": 1e300}],
    list(TEXTS),
)
SELECTIONS = (
    *(
        "",
        "revisions=newest",
        "revisions=history&running=true",
        "q=outcome:failed",
        "host_name=nowhere",
        "unique_id=PAR1",
    ),
    *("unique_id=run-7&omit_names=true", "resource=administration&until={end}"),
    *("resource=all&include_removed=true&until={end}", "revisions=newest&include_removed=true"),
)


def generated(rng, number):
    run = event(f"run-{number}", application="planox2", start_time=rng.choice(TIMES))
    run |= {name: rng.choice(TEXTS) for name in ("script_name", "host_name", "file_name")}
    stops = TIMES[TIMES.index(run["start_time"]) :]
    optional = {"stop_time": rng.choice(stops), "notes": rng.choice(NOTES), "updated_in": rng.choice(TEXTS)}
    return run | {name: value for name, value in optional.items() if rng.random() < 0.6}


def read(folder, files):
    """For each file, what each reader finds: its rows, or None."""
    python = Path(ROOT, ".build/clickhouse/bin/python")
    if not any(python.parent.parent.glob("lib/*/site-packages/pyarrow")):
        pytest.skip("the readers of Parquet are not installed")
    paths = [folder / f"{number}.parquet" for number in range(len(files))]
    for path, contents in zip(paths, files, strict=True):
        path.write_bytes(contents)
    command = [python, "-I", Path(HERE, "support/parquet_readers.py"), *paths]
    return json.loads(subprocess.run(command, stdout=subprocess.PIPE, check=True, cwd=folder).stdout)


def from_ndjson(row):
    row = {name: value for name, value in row.items() if name != "leaf_hash"}
    times = {
        name: datetime.fromisoformat(row[name])
        for name in row
        if name == "recorded_at" or name.endswith("_utc")
    }
    epoch = datetime(1970, 1, 1, tzinfo=UTC)
    floats = {name: float(row[name]) for name in row if name == "duration_seconds"}
    return row | floats | {name: (time - epoch) // timedelta(microseconds=1) for name, time in times.items()}


def from_parquet(row):
    parsers = {"notes": json.loads, "details": json.loads, "duration_seconds": float}
    return {
        name: parsers[name](value) if name in parsers else value
        for name, value in row.items()
        if value is not None
    }


def export(server, form, selection="", token=None):
    response = server.ask("GET", f"/v1/export?format={form}&{selection}", token=token)
    assert response.status == 200, response.body[:300]
    return response


def compare(server, folder, requests):
    """Each request is a selection and a token. Returns the files."""
    files = [export(server, "parquet", *request).body for request in requests]
    for request, contents, found in zip(requests, files, read(folder, files), strict=True):
        response = export(server, "ndjson", *request)
        expected = [from_ndjson(row) for row in response.lines[:-1]]
        for reader, rows in found.items():
            assert rows is not None and [from_parquet(row) for row in rows] == expected, (request[0], reader)
        totals = json.loads(contents[contents.rindex(b'{"export":') :].partition(b"\n")[0])
        assert totals["export"] | {"query_time": None} == response.lines[-1]["export"] | {"query_time": None}
    return files


class TestParquet:
    def test_readers_find_the_values_of_ndjson_also_after_removals(self, server, rng, tmp_path):
        server.append(generated(rng, rng.randrange(150)) for _ in range(300))
        server.run("compact", "--policy", "latest", "--wait")
        server.append(generated(rng, number) for number in (*range(100, 200), *range(180, 200)))
        server.append([event("PAR1", application="planox2")])
        server.run("erase", "run-120", "--reason", "asked for")
        end = export(server, "ndjson").lines[-1]["export"]["last_sequence"] + 1
        token = server.run("token", "create", "--application", "planoorder", "--reach", "own", "--json").json[
            "token"
        ]
        server.append([event("of-another-application")], token)
        requests = [(selection.format(end=end), None) for selection in SELECTIONS]
        compare(server, tmp_path, [*requests, ("include_removed=true", token)])
        assert server.ask("GET", "/v1/export?format=parquet&resource=all", token=token).status == 403

    def test_the_command_warns_of_removed_revisions(self, server, tmp_path):
        done = server.run("export", "--filter", "host_name:a", "-o", tmp_path / "a.parquet")
        assert "INCOMPLETE" in done.stderr and "compacted" in done.stderr
        *words, name = guide("-o runs.parquet", "exports").split()[1:]
        rows = export(server, "ndjson", "revisions=newest").lines[:-1]
        assert f"{len(rows)} rows" in server.run(*words, tmp_path / name).stderr
        assert "--out" in server.run("export", "--format", "parquet", code=2).stderr
        assert server.ask("GET", "/v1/export?format=parquet&closing_row=false").status == 400

    def test_a_cut_file_is_unreadable_and_not_kept(self, server, rng, tmp_path):
        whole = export(server, "parquet").body
        # Only here can a file end for a reader.
        assert whole.count(b"PAR1") == 2
        assert export(server, "parquet", "unique_id=PAR1").body.count(b"PAR1") == 2
        cuts = [4, len(whole) - 8, len(whole) - 1, *rng.sample(range(12, len(whole)), 5)]
        for found in read(tmp_path, [whole[:cut] for cut in cuts]):
            assert set(found.values()) == {None}
        with cutting_proxy(server.port, 3_000) as (port, _):
            done = server.run(
                "export",
                "-o",
                tmp_path / "cut.parquet",
                "--wait",
                "1",
                "--to",
                f"http://127.0.0.1:{port}",
                code=None,
            )
        assert "no progress" in done.stderr and not list(tmp_path.glob("cut*"))

    def test_a_dictionary_grows_from_slice_to_slice(self, server, rng, tmp_path):
        fields = {"application": "planox2", "host_name": "many"}
        server.append(
            event(f"label-{number}", script_name=f"Step {rng.randint(0, number)}", **fields) for number in range(1_500)
        )
        compare(server, tmp_path, [("host_name=many", None)])

    def test_a_file_has_several_row_groups(self, server, rng, tmp_path):
        for number in range(120):
            notes = [base64.b64encode(rng.randbytes(40_000)).decode()]
            server.append([event(f"large-{number}", application="planox2", script_name="Large", notes=notes)])
        (contents,) = compare(server, tmp_path, [("script_name=Large", None)])
        assert contents.count(b"written_by_name") == 3, "once in the schema, and once in each group"
