"""Exports: each form holds what the log holds, across gateways that die; spreadsheets open the table."""

import csv
import itertools
import json
import re
import subprocess

import pytest
from support.breakpoints import Breakpoint
from support.cluster import GATEWAY
from support.harness import require
from support.wire import event, post

# A busy machine needs more than the default deadline for a post of 5,000 events.
pytestmark = pytest.mark.cluster(gateway_flags=("--request-deadline-ms", "60000"))

# What spreadsheets calculate, cut or read otherwise, and what they must leave alone.
TEXTS = [
    "Übergröße 🙂",
    "=1+1",
    "+49 40",
    "-1",
    "@SUM(A1)",
    "a\nb",
    'say "x"',
    "a,b;c\td",
    "00123",
    "1/2",
    "2026-11-24",
    "TRUE",
    "1e5",
    " =1",
    "’quoted’",
    "\r\nx",
    "日本語",
    "1,5",
    "#REF!",
]


def many(count, name, host="fms-01"):
    for number in range(count):
        text = TEXTS[number % len(TEXTS)]
        notes = [text, {"number": number}]
        if number % 997 == 0:
            notes.append("long " * 8_000)
        yield event(
            f"{name}-{number}",
            script_name=text,
            host_name=host,
            stop_time="2026-11-24T03:12:25.5Z",
            notes=notes,
        )


def append(cluster, events):
    remaining = iter(events)
    while batch := list(itertools.islice(remaining, 5_000)):
        cluster.append(batch, token=cluster.token)


def export(cluster, *arguments, code=0):
    return cluster.run("export", *arguments, token=cluster.token, code=code)


def table(path):
    """The rows of a table, and what its last line says."""
    limit = csv.field_size_limit(1 << 20)
    try:
        with path.open(encoding="utf-8-sig", newline="") as file:
            rows = list(csv.DictReader(file))
    finally:
        csv.field_size_limit(limit)
    return rows[:-1], rows[-1]["sequence"]


def shown(text):
    """A text as the table has it."""
    text = text.replace("\r\n", "\n").replace("\r", "\n")
    inner = re.sub(r'(^ +|[;\t\n][ "]*)(?=[=+@-])', r"\1'", text)
    return f"'{inner}" if text[:1] and text[0] in "=+-@\t\n" else inner


def compare(found, rows):
    assert [row["sequence"] for row in found] == [str(row["sequence"]) for row in rows]
    for cells, row in zip(found, rows, strict=True):
        notes = json.dumps(row["notes"], ensure_ascii=False, separators=(",", ":"))
        assert cells["script_name"] == shown(str(row["script_name"]))
        assert cells["notes_cut"] == ("1" if len(notes) > 32_000 else "")
        if not cells["notes_cut"]:
            assert json.loads(cells["notes"]) == row["notes"]
        time = str(row["recorded_at"]).replace("T", " ")[:23]
        assert (cells["recorded_at_utc"], cells["duration_seconds"]) == (time, "60.5")


class TestForms:
    def test_a_table_lines_and_json_have_what_a_replay_gives_and_a_summary(self, cluster, scratch):
        append(cluster, many(2_000, "a"))
        rows = cluster.replay(token=cluster.token)
        for form in ("csv", "ndjson", "json"):
            assert "2000 rows, sequences 1 to 2000" in export(cluster, "-o", scratch / f"first.{form}").stderr
        found, end = table(scratch / "first.csv")
        compare(found, rows)
        assert end.startswith("End of the export: 2000 rows, sequences 1 to 2000")
        lines = (scratch / "first.ndjson").read_text(encoding="utf-8").splitlines()
        assert [json.loads(line) for line in lines[:-1]] == rows
        whole = json.loads((scratch / "first.json").read_text(encoding="utf-8"))
        assert whole["events"] == rows
        assert whole["export"] == json.loads(lines[-1])["export"]

    def test_by_http_it_is_a_file_to_be_saved(self, cluster):
        answer = cluster.ask("GET", "/v1/export?from=1999", token=cluster.token)
        assert answer.status == 200
        assert answer.header("Content-Type") == "text/csv; charset=utf-8; header=present"
        assert answer.header("Content-Disposition") == 'attachment; filename="daybook.csv"'
        assert len(answer.body.split(b"\r\n")) == 5

    def test_an_existing_file_is_left_alone(self, cluster, scratch):
        export(cluster, "-o", scratch / "first.csv", code=4)

    def test_filters_times_of_recording_and_the_newest_revisions_select_rows(self, cluster):
        append(cluster, [event("b-0", host_name="fms-02")])
        since = cluster.replay("newest=1", cluster.token)[0]["recorded_at"]
        append(cluster, [event("b-0", host_name="fms-02", stop_time="2026-11-24T04:00:00Z")])
        for arguments, revisions in (
            (("--filter", "host_name:fms-02"), [1, 2]),
            (("--filter", "host_name:fms-02", "--revisions", "newest"), [2]),
            (("--recorded-since", since), [1, 2]),
            (("--recorded-until", since, "--filter", "host_name:fms-02"), []),
        ):
            *rows, _ = export(cluster, "--format", "ndjson", *arguments).rows
            assert [row["revision"] for row in rows] == revisions, arguments

    def test_each_export_is_on_record_without_the_unique_id(self, cluster, scratch):
        export(cluster, "--filter", "unique_id:b-0", "--filter", "host_name:fms-02")
        (row,) = cluster.replay("resource=administration&newest=1")
        assert row["action"] == "events/export"
        assert row["details"] == {"format": "ndjson", "host_name": "fms-02"}
        assert len(row["subject"]) == 64, "the subject is not the mark of the unique_id"
        cluster.run("export", "--resource", "administration", "-o", scratch / "administration.csv")
        found, _ = table(scratch / "administration.csv")
        assert found[-1]["action"] == "events/export"

    def test_reads_are_on_record_if_the_setting_says_so(self, cluster):
        def recorded():
            return [(row["action"], row["details"]) for row in cluster.replay("resource=administration")]

        cluster.run("settings", "record_reads=true")
        before = len(recorded())
        for action, parameters in (
            ("index", {"filters": ["unique_id:b-0", "running"], "search.term": "b"}),
            ("read", {"unique_id": "b-0"}),
        ):
            body = parameters | {"token": cluster.token}
            assert post(cluster.port, f"/api/v1/audit_events_fmp/{action}", body).status == 200, action
        cluster.replay("newest=1&host_name=fms-02", cluster.token)
        assert recorded()[before:-1] == [
            ("audit_events_fmp/index", {"search.term": "b", "filters": ["running"]}),
            ("audit_events_fmp/read", {}),
            ("events/replay", {"newest": "1", "host_name": "fms-02"}),
        ]
        cluster.run("settings", "record_reads=false")
        before = len(recorded())
        cluster.replay("newest=1", cluster.token)
        assert len(recorded()) == before


class TestLongTable:
    def test_through_the_death_of_a_gateway_the_file_has_each_event_once(self, cluster, scratch):
        """It gets its name only at the end."""
        append(cluster, many(100_000, "c", "fms-03"))
        path, where = scratch / "long.csv", ("--filter", "host_name:fms-03")
        writing = Breakpoint(scratch, "write", "long.csv.part")
        with writing.spawn(cluster, "export", *where, "-o", path, token=cluster.token) as command:
            with writing.holding(command, "the export runs"):
                cluster.kill(GATEWAY)
                assert not path.exists(), "the file had its name before the export was whole"
            cluster.restart(GATEWAY)
            assert command.wait() == 0, command.said()
        compare(table(path)[0], cluster.run("replay", *where, token=cluster.token).rows)

    @pytest.mark.long_only
    def test_libreoffice_gives_back_the_same_100000_events(self, scratch):
        source, out = scratch / "long.csv", scratch / "office"
        # Commas, quotes, UTF-8, quoted cells as texts, other ones as what they look like.
        subprocess.run(
            [
                require("soffice"),
                f"-env:UserInstallation=file://{scratch}/profile",
                "--headless",
                "--infilter=Text - txt - csv (StarCalc):44,34,76,1,,1033,true,true",
                "--convert-to",
                "csv:Text - txt - csv (StarCalc):44,34,76,1,,1033,true,true",
                "--outdir",
                out,
                source,
            ],
            capture_output=True,
            timeout=600,
            check=True,
        )
        # Times are times: a text would have quotes.
        line = (out / "long.csv").read_bytes().split(b"\n", 2)[1]
        assert re.match(rb"\d+,1,20\d\d-\d\d-\d\d \d\d:\d\d:\d\d\.\d{3},", line[:60])
        expected, _ = table(source)
        found, _ = table(out / "long.csv")
        assert len(found) == len(expected)
        for read_back, written in zip(found, expected, strict=True):
            assert read_back == written
