"""Oversized, endless and oddly encoded files lose no event silently, within caps on memory and CPU."""

import gzip
import io
import json
import os
import resource
import subprocess
import sys
import tarfile

from support.harness import BINARY, Suite, until
from support.sandbox import Result, Sandbox
from support.wire import ask, bearer, equal, event, holds, json_lines

MIB = 2**20
MEMORY_BYTES = 400 * MIB
# Processor time, so a busy machine does not matter. It is far above what an unoptimized build needs.
CPU_SECONDS = 100
HEADER = "unique_id,script_name,host_name,file_name,start_time,notes\n"
ROW = "{},s,h,f,2026-11-24T03:11:25Z,{}\n"


def capped(box, *words):
    def set_caps():
        resource.setrlimit(resource.RLIMIT_DATA, (MEMORY_BYTES, MEMORY_BYTES))
        resource.setrlimit(resource.RLIMIT_CPU, (CPU_SECONDS, CPU_SECONDS))

    done = subprocess.run(
        [BINARY, *words],
        env=box.environment,
        stdin=subprocess.DEVNULL,
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        preexec_fn=set_caps,
        check=False,
    )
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


def check_json(suite, box):
    layouts = {
        "one line": json.dumps,
        "indented": lambda events: json.dumps(events, indent=2),
        "leading commas": lambda events: "[ " + "\n, ".join(map(json.dumps, events)) + "\n]",
        "shared lines": lambda events: "[" + ", ".join(json.dumps(e, indent=1) for e in events) + "]",
    }
    for name, write in layouts.items():
        with suite.check(f"an oversized event in an array loses no other: {name}"):
            events = [event(f"{name} {number}") for number in range(100)]
            events[10]["notes"] = ["x" * 2 * MIB]
            append(box, write(events)).expect(1, "100 events: 99 recorded, 0 already there, 1 refused")

    with suite.check("many broken events on one line are counted"):
        text = "[" + '{"unique_id":x},' * 20_000 + json.dumps(event("after the broken ones")) + "]"
        append(box, text).expect(1, "1 recorded, 0 already there, 20000 refused")

    with suite.check("a text of 10 GiB stops the import, after the events before it"):
        head = gzip.compress(json_lines([event("before the text")]) + b'{"notes":["')
        result = append(box, head + repeated(b"x", 10_240))
        result.expect(1, "in line 2 that does not end").expect(1, "was not read").expect(1, "1 recorded")

    with suite.check("endless white space is reported, and is not kept in memory"):
        first, last = (gzip.compress(json.dumps(event(name)).encode()) for name in ("first", "last"))
        append(box, first + repeated(b" ", 72) + last).expect(0, "still reading").expect(0, "2 recorded")

    with suite.check("a long unknown name is abbreviated"):
        result = append(box, json_lines([event("long name", **{"n" * 900_000: 1})])).expect(0, "nnn…")
        holds(len(result.output) < 500, f"{len(result.output)} characters are printed")


def check_tables(suite, box):
    with suite.check("the lines of an oversized cell are not recorded"):
        cell = "".join(ROW.format(f"inner {number}", "n" * 200) for number in range(8_000))
        text = HEADER + ROW.format("long cell", f'"\n{cell}"') + ROW.format("after the cell", "")
        append(box, text).expect(1, "2 events: 1 recorded").expect(1, "lines 2 to 8003 are one row")

    with suite.check("30,000 unknown columns take a few lines"):
        names = "".join(f"c{number}," for number in range(30_000))
        result = append(box, names + HEADER + "," * 30_000 + ROW.format("wide", "")).expect(0, "1 recorded")
        holds(len(result.expect(0, "more than 20 unknown").output) < 2_000, result)
        result = append(box, names + "script_name,host_name\n").expect(1, "and 29982 more")
        holds(len(result.output) < 2_000, result)

    with suite.check("rows that end in different ways are all read"):
        rows = [
            ROW.format(f"mixed {number}", "n").replace("\n", end) for number, end in enumerate("\n\r\n\n")
        ]
        append(box, HEADER.replace("\n", "\r") + "".join(rows)).expect(0, "4 recorded")


def check_encodings(suite, box):
    with suite.check("a Japanese Windows file is recognised, and read unchanged"):
        name = "C:\\受注\\~①㈱髙.fmp12"
        content = (HEADER + f"japanese,s,h,{name},2026-11-24,\n").encode("cp932")
        append(box, content).expect(1, "--encoding cp932")
        append(box, content, "--encoding", "shift_jis").expect(0)
        equal(get(box, "/v1/events/japanese").json["file_name"], name, "the file's name")

    with suite.check("the last letter of a Vietnamese Windows file is kept"):
        text = "unique_id,host_name,file_name,start_time,script_name\nvietnamese,h,f,2026-11-24,Import"
        append(box, text, "--encoding", "windows-1258").expect(0)
        equal(get(box, "/v1/events/vietnamese").json["script_name"], "Import", "the script's name")


def check_line_ends(suite, box):
    path = box.root / "line ends"
    with suite.check("alert check reads 60 MiB of line ends"):
        (rules := box.root / "rules").write_text("from = a@example.com\n")
        path.write_bytes(b"\r\n" + b"\n" * 60 * MIB + json_lines([event("last")]))
        capped(box, "alert", "check", rules, "--events", path).expect(0, f"line {60 * MIB + 2}: no alert")

    with suite.check("verify refuses a tar with 60 MiB of line ends"):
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


def check_grown_files(suite, box):
    backup = box.root / "backup"
    with suite.check("commands name a stored file that has outgrown their memory, and do not load it"):
        until(lambda: get(box, "/tlog/checkpoint").status == 200, 120, "a checkpoint")
        box.run("backup", box.fresh("small")).expect(0)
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
                holds(not result.crashed, f"with a long {name}: {result}")


def main():
    suite = Suite()
    with Sandbox() as box, box.serving(box.root / "data"):
        for check in (check_json, check_tables, check_encodings, check_line_ends):
            check(suite, box)
    with Sandbox() as box:
        with box.serving(box.root / "data"):
            append(box, json_lines([event("one", application="planox2")])).expect(0)
            check_grown_files(suite, box)
        with suite.check("verify and doctor load no file of a node that has outgrown their memory"):
            original = box.root / "data/node"
            for name in ("identity", "vote", "persist", *sorted(path.name for path in original.glob("0*"))):
                node = box.fresh("node", original)
                os.truncate(node / name, MEMORY_BYTES)
                for words in (("verify", node), ("doctor", node, "--to", "none")):
                    result = capped(box, *words)
                    holds(not result.crashed, f"with a long {name}: {result}")
    return suite.finish()


if __name__ == "__main__":
    sys.exit(main())
