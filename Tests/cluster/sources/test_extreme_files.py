"""Oversized, endless and oddly encoded files lose no event silently, within caps on memory and CPU."""

import gzip
import io
import json
import os
import resource
import subprocess
import tarfile

import pytest
from support.dated_backups import undated
from support.harness import until
from support.program import daybook
from support.sandbox import Result, Sandbox
from support.wire import ask, bearer, event, json_lines

MIB = 2**20
MEMORY_BYTES = 400 * MIB
# Processor time, so a busy machine does not matter. It is far above what an unoptimized build needs.
CPU_SECONDS = 100
HEADER = "unique_id,script_name,host_name,file_name,start_time,notes\n"
ROW = "{},s,h,f,2026-11-24T03:11:25Z,{}\n"
LAYOUTS = {
    "one-line": json.dumps,
    "indented": lambda events: json.dumps(events, indent=2),
    "leading-commas": lambda events: "[ " + "\n, ".join(map(json.dumps, events)) + "\n]",
    "shared-lines": lambda events: "[" + ", ".join(json.dumps(e, indent=1) for e in events) + "]",
}


def capped(box, *words):
    def set_caps():
        resource.setrlimit(resource.RLIMIT_DATA, (MEMORY_BYTES, MEMORY_BYTES))
        resource.setrlimit(resource.RLIMIT_CPU, (CPU_SECONDS, CPU_SECONDS))

    options = {"env": box.environment, "stderr": subprocess.STDOUT, "preexec_fn": set_caps, "timeout": None}
    done = daybook(*words, code=None, text=False, **options)
    return Result(words, done.returncode, done.stdout.decode(errors="replace"))


def append(box, content, *flags):
    path = box.root / "input"
    path.write_bytes(content.encode() if isinstance(content, str) else content)
    return capped(box, "append", path, *flags)


def get(box, target):
    token = (box.root / "data/admin-token").read_text().strip()
    return ask(box.port, "GET", target, headers=bearer(token), timeout=120)


def repeated(byte, mebibytes):
    """Members of a gzip that unpack to so much of one byte."""
    return gzip.compress(byte * MIB) * mebibytes


@pytest.mark.parametrize("layout", LAYOUTS)
def test_an_oversized_event_in_an_array_loses_no_other(box, layout):
    events = [event(f"{layout} {number}") for number in range(100)]
    events[10]["notes"] = ["x" * 2 * MIB]
    append(box, LAYOUTS[layout](events)).expect(1, "100 events: 99 recorded, 0 already there, 1 refused")


def test_many_broken_events_on_one_line_are_counted(box):
    text = "[" + '{"unique_id":x},' * 20_000 + json.dumps(event("after the broken ones")) + "]"
    append(box, text).expect(1, "1 recorded, 0 already there, 20000 refused")


def test_a_text_of_10_gib_stops_the_import_after_the_events_before_it(box):
    head = gzip.compress(json_lines([event("before the text")]) + b'{"notes":["')
    result = append(box, head + repeated(b"x", 10_240))
    result.expect(1, "in line 2 that does not end").expect(1, "was not read").expect(1, "1 recorded")


def test_endless_white_space_is_reported_and_is_not_kept_in_memory(box):
    first, last = (gzip.compress(json.dumps(event(name)).encode()) for name in ("first", "last"))
    append(box, first + repeated(b" ", 72) + last).expect(0, "still reading").expect(0, "2 recorded")


def test_a_long_unknown_name_is_abbreviated(box):
    result = append(box, json_lines([event("long name", **{"n" * 900_000: 1})])).expect(1, "nnn…")
    assert len(result.output) < 500, f"{len(result.output)} characters are printed"


def test_the_lines_of_an_oversized_cell_are_not_recorded(box):
    cell = "".join(ROW.format(f"inner {number}", "n" * 200) for number in range(8_000))
    text = HEADER + ROW.format("long cell", f'"\n{cell}"') + ROW.format("after the cell", "")
    append(box, text).expect(1, "2 events: 1 recorded").expect(1, "lines 2 to 8003 are one row")


def test_30_000_unknown_columns_take_a_few_lines(box):
    names = "".join(f"c{number}," for number in range(30_000))
    result = append(box, names + HEADER + "x," * 30_000 + ROW.format("wide", ""))
    assert len(result.expect(1, "no field takes").output) < 2_000, result
    result = append(box, names + "script_name,host_name\n").expect(1, "and 29982 more")
    assert len(result.output) < 2_000, result


def test_rows_that_end_in_different_ways_are_all_read(box):
    rows = [ROW.format(f"mixed {number}", "n").replace("\n", end) for number, end in enumerate("\n\r\n\n")]
    append(box, HEADER.replace("\n", "\r") + "".join(rows)).expect(0, "4 recorded")


def test_a_japanese_windows_file_needs_its_encoding_and_is_read_unchanged(box):
    name = "C:\\受注\\~①㈱髙.fmp12"
    content = (HEADER + f"japanese,s,h,{name},2026-11-24,\n").encode("cp932")
    append(box, content).expect(1, "is not UTF-8 in line 2")
    append(box, content, "--encoding", "shift_jis").expect(0)
    assert get(box, "/v1/events/japanese").json["file_name"] == name, "the file's name"


def test_nothing_is_recorded_of_a_file_whose_last_row_is_not_utf8(box):
    rows = [ROW.format(f"late {number}", "x" * 1000) for number in range(100)] + [ROW.format("late", "Prüfen")]
    content = (HEADER + "".join(rows)).encode("cp1252")
    append(box, content).expect(1, "is not UTF-8 in line 102")
    append(box, content, "--encoding", "windows-1252").expect(0, "101 recorded")


def test_utf_16_without_a_mark_needs_its_encoding(box):
    content = (HEADER + ROW.format("unmarked", "n")).encode("utf-16-le")
    append(box, content).expect(1, "--encoding utf-16le")
    append(box, content, "--encoding", "utf-16le").expect(0, "1 recorded")


def test_the_last_letter_of_a_vietnamese_windows_file_is_kept(box):
    text = "unique_id,host_name,file_name,start_time,script_name\nvietnamese,h,f,2026-11-24,Import"
    append(box, text, "--encoding", "windows-1258").expect(0)
    assert get(box, "/v1/events/vietnamese").json["script_name"] == "Import", "the script's name"


def test_alert_check_reads_60_mib_of_line_ends(box):
    path = box.root / "line ends"
    (rules := box.root / "rules").write_text("from = a@example.com\n")
    path.write_bytes(b"\r\n" + b"\n" * 60 * MIB + json_lines([event("last")]))
    capped(box, "alert", "check", rules, "--events", path).expect(0, f"line {60 * MIB + 2}: no alert")


def test_verify_refuses_a_tar_with_60_mib_of_line_ends(box):
    path = box.root / "line ends"
    append(box, json_lines([event(f"exported {number}") for number in range(400)])).expect(0)
    export = box.root / "export.tar"
    until(lambda: box.run("export", "-o", export).code == 0, 120, "a signed export", pause=0.2)
    with tarfile.open(export) as source, tarfile.open(path, "w", format=tarfile.USTAR_FORMAT) as target:
        for member in source:
            content = source.extractfile(member).read()
            content = b"\n" * 60 * MIB if member.name.endswith(".ndjson") else content
            member.size = len(content)
            target.addfile(member, io.BytesIO(content))
    key = get(box, "/tlog/vkey").body.decode().strip()
    capped(box, "verify", path, "--key", key).expect(1, "its line for event 0 is damaged")


class TestGrownFiles:
    @pytest.fixture(scope="class")
    @staticmethod
    def box():
        """Its server runs only during the first test, and leaves its files to the second."""
        with Sandbox() as sandbox:
            yield sandbox

    @pytest.mark.one_in(3)
    def test_commands_name_a_stored_file_that_has_outgrown_their_memory_and_do_not_load_it(self, box):
        backup = box.root / "backup"
        with box.serving(box.root / "data"):
            append(box, json_lines([event("one", application="planox2")])).expect(0)
            until(lambda: get(box, "/tlog/checkpoint").status == 200, 120, "a checkpoint")
            box.run("backup", undated(box.fresh("small"))).expect(0)
            segment = min((box.root / "small").glob("*.segment")).name
            for name in sorted(path.name for path in (box.root / "small").iterdir()):
                if name == "lock" or (name.endswith(".segment") and name != segment):
                    continue
                os.truncate(box.fresh("backup", box.root / "small") / name, MEMORY_BYTES)
                # Bytes after a level's last hash are left by an interrupted write, and mean nothing.
                expected = (0, "") if name.startswith("tree.") else (1, f"DAMAGED  {name}")
                capped(box, "verify", backup).expect(*expected)
                for words in (
                    ("restore", backup, "--data", box.fresh("restored")),
                    ("doctor", backup, "--to", "none"),
                    ("backup", backup, "--verify"),
                ):
                    result = capped(box, *words)
                    assert not result.crashed, f"with a long {name}: {result}"

    @pytest.mark.one_in(3)
    def test_verify_and_doctor_load_no_file_of_a_node_that_has_outgrown_their_memory(self, box):
        original = box.root / "data/node"
        for name in ("identity", "vote", "persist", *sorted(path.name for path in original.glob("0*"))):
            node = box.fresh("node", original)
            os.truncate(node / name, MEMORY_BYTES)
            for words in (("verify", node), ("doctor", node, "--to", "none")):
                result = capped(box, *words)
                assert not result.crashed, f"with a long {name}: {result}"
