"""`daybook append` imports log tables and Daybook's own exports, and its suggestions work in a shell."""

import csv
import http.server
import io
import json
import random
import subprocess
import sys
import threading
from collections.abc import Sequence
from pathlib import Path
from typing import Any

from imports import OlderGateway
from support.guides import guide, replaced
from support.harness import BINARY, Suite
from support.sandbox import HANG_SECONDS, Result, Sandbox
from support.wire import ask, bearer, equal, event, holds, json_lines

Row = dict[str, Any]

CONTENT = (
    "unique_id",
    "script_name",
    "host_name",
    "file_name",
    "start_time",
    "stop_time",
    "notes",
    "updated_in",
)
FLAGS = (
    "--columns", "script_name=Script,file_name=File,start_time=Date+Start,stop_time=Date+End",
    "--set", "host_name=fms1", "--derive-id", "--other-to-notes",
)  # fmt: skip
NAMES = (
    "ID",
    "Script",
    "Server's name",
    "File $HOME",
    "Start, local",
    "End",
    "Error",
    "token",
    "",
    "日付",
    "`a`!",
)
RULES = 'from = a@example.com\nalert = notes contains "error" -> b@example.com\n'


def write(box: Sandbox, name: str, text: str) -> Path:
    path = box.root / name
    path.write_text(text, encoding="utf-8")
    return path


def shell(box: Sandbox, script: str) -> Result:
    """Runs what a user would paste, in the sandbox's directory."""
    done = subprocess.run(
        ["sh", "-c", f'daybook() {{ "$DAYBOOK" "$@"; }}\n{script}'],
        cwd=box.root,
        env=box.environment | {"DAYBOOK": str(BINARY)},
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        timeout=HANG_SECONDS,
        check=False,
    )
    return Result([script], done.returncode, done.stdout.decode())


def rows(box: Sandbox) -> list[Row]:
    token = (box.root / "data/admin-token").read_text().strip()
    return list(ask(box.port, "GET", "/v1/events", headers=bearer(token), timeout=HANG_SECONDS).lines)


def contents(events: Sequence[Row]) -> list[list[Any]]:
    return [[row.get(name) for name in (*CONTENT, "revision", "start_time_utc", "outcome")] for row in events]


def post(box: Sandbox, events: Sequence[Row]) -> None:
    box.run("append", write(box, "events.ndjson", json_lines(events).decode())).expect(0)


def check_guide(suite: Suite, box: Sandbox) -> None:
    box.run("application", "update", "planox2", "--time-zone", "Europe/Vienna").expect(0)
    header, *lines = guide("Date,Start", "importing").splitlines(keepends=True)
    log = write(box, "log.csv", header + "".join(lines))
    shell(box, replaced(guide("token create", "importing"), {"admin-token": "data/admin-token"})).expect(0)
    token = ("--token-file", box.root / "import.token")

    with suite.check("without the permission, --no-alerts records nothing, and a dry run says so"):
        box.run("token", "create", "--application", "planox2", "--out", box.root / "plain.token").expect(0)
        for more in ((), ("--dry-run",)):
            result = box.run(
                "append", log, *FLAGS, "--no-alerts", "--token-file", box.root / "plain.token", *more
            )
            result.expect(1, "needs a token with events/suppress_alerts")
        equal(rows(box), [], "the events")

    with suite.check("nor does it at a gateway that ignores the flag"):
        with http.server.ThreadingHTTPServer(("127.0.0.1", box.port + 1), OlderGateway) as proxy:
            vars(proxy)["target"] = box.port
            threading.Thread(target=proxy.serve_forever, daemon=True).start()
            try:
                for more in ((), ("--dry-run",)):
                    to = ("--to", f"http://127.0.0.1:{box.port + 1}")
                    box.run("append", log, *FLAGS, "--no-alerts", *token, *to, *more).expect(
                        1, "too old for --no-alerts"
                    )
            finally:
                proxy.shutdown()
        equal(rows(box), [], "the events")

    with suite.check("the guide's table gives runs with outcomes, in the application's zone"):
        command = "export DAYBOOK_TOKEN_FILE=import.token\n" + guide("--derive-id", "importing")
        shell(box, command).expect(0, "2 events read, none recorded")
        shell(box, replaced(command, {" --dry-run": ""})).expect(0, "2 recorded")
        found = [
            (row["start_time_utc"][:16], row["outcome"], row["notes"], row["alerts_suppressed"])
            for row in rows(box)
        ]
        wanted = [
            ("2026-11-24T14:11", "ok", [{"Account": "robot"}], True),
            ("2026-11-24T15:00", "failed", [{"Account": "ann", "Error": "301"}], True),
        ]
        equal(found, wanted, "the events")

    with suite.check("a longer, re-sorted export adds only its new rows"):
        other = lines[0].replace("robot", "bob")
        longer = write(box, "longer.csv", "".join([header, lines[1], other, lines[0], other]))
        box.run("append", longer, *FLAGS, *token).expect(0, "1 recorded, 3 already there").expect(
            0, "one derived id"
        )
        equal([row.get("alerts_suppressed") for row in rows(box)], [True, True, None], "the marks")

    with suite.check("a checkpoint notices other flags"):
        command_words = ("append", log, *FLAGS, *token, "--checkpoint", box.root / "checkpoint")
        box.run(*command_words).expect(0, "2 already there")
        holds(
            "warning" not in box.run(*command_words).expect(0, "0 events").output,
            "a warning for the same flags",
        )
        box.run(*command_words, "--set", "updated_in=x").expect(0, "read with other").expect(0, "0 events")
        box.run(*command_words, "--set", "updated_in=x", "--from-line", "1").expect(0, "2 recorded")


def check_alert_check(suite: Suite, box: Sandbox) -> None:
    log = box.root / "log.csv"
    with suite.check("alert check reads the table with the same flags, and dates in the same order"):
        rules = write(box, "rules", RULES + "alert = longer than 1 h -> b@example.com\n")
        box.run("alert", "check", rules, "--events", log, *FLAGS).expect(
            0, "line 2: no alert\nline 3: notes contains"
        )
        night = event("a", start_time="01/02/2026 23:59", stop_time="02/02/2026 00:01")
        path = write(box, "night.ndjson", json.dumps(night))
        box.run("alert", "check", rules, "--events", path).expect(0, "longer than")
        box.run("alert", "check", rules, "--events", path, "--date-order", "dmy").expect(0, "no alert")
        path = write(box, "night.ndjson", json.dumps(night) + json.dumps(event("b", start_time="24/02/2026")))
        holds(
            "longer" not in box.run("alert", "check", rules, "--events", path).expect(0).output,
            "read month first",
        )


def random_table(chance: random.Random, width: int, has_header: bool) -> str:
    """Three different rows with a time in some column."""
    forms = ("K-{}", "Import", "{}", "", "a; 'b'\n", "1{}:30", "2{}/11/2026 10:00", "Nov 1{}, 2026")
    columns = [chance.choice(forms[-2:]), *chance.choices(forms, k=width - 1)]
    chance.shuffle(columns)
    text = io.StringIO()
    writer = csv.writer(text, delimiter=chance.choice(",;\t"), quoting=csv.QUOTE_ALL)
    if has_header:
        writer.writerow([chance.choice(NAMES) or ("" if width > 1 else "When") for _ in columns])
    writer.writerows([form.format(number) for form in columns] for number in range(3))
    return text.getvalue()


def check_suggestions(suite: Suite, box: Sandbox) -> None:
    with suite.check("suggested flags work in a shell, for 1 to 30 columns with and without a header"):
        chance = random.Random(7)
        for width in range(1, 31):
            for has_header in (False, True):
                text = random_table(chance, width, has_header)
                advice = (
                    box.run("append", write(box, "table.csv", text)).expect(1, "add it: --columns ").output
                )
                flags = advice.split("add it: ")[1].strip()
                result = shell(box, f"daybook append table.csv --dry-run {flags}")
                holds(result.code == 0 and "3 events read" in result.output, f"{flags} for {text}: {result}")


def odd_events() -> list[Row]:
    """With texts that spreadsheets would take for formulas or numbers."""
    chance = random.Random(8)
    pieces = ("=", "-", "+", "@", "＝", ";", ",", '"', " ", "\u00a0", "\t", "\n", "a", "it's ok", "7", "\\")

    def text() -> str:
        return "".join(chance.choices(pieces, k=chance.randint(1, 6))) + "x"

    events = [
        event(f"e{n}", script_name=text(), updated_in=text(), notes=[text(), {text(): -1}])
        for n in range(200)
    ]
    return [
        *events,
        event("-007"),
        event("-007", notes=[]),
        event("-007", notes=[{"error": 5}]),
        event("1.23457E+11"),
    ]


def check_exports(suite: Suite, box: Sandbox) -> None:
    events = odd_events()
    post(box, [*events, event("gone")])
    box.run("erase", "gone", "--reason", "test", "--wait").expect(0)
    before = rows(box)
    export = box.root / "export.csv"

    with suite.check("no form of an export records anything new in its own cluster"):
        for flags in (
            ("--revisions", "newest"),
            ("--columns", "outcome"),
            ("--format", "ndjson", "--filter", "running"),
            (),
        ):
            export.unlink(missing_ok=True)
            box.run("export", "-o", export, *flags, *(() if flags else ("--include-removed",))).expect(0)
            result = box.run("append", export).expect(0, " 0 recorded")
            holds("cannot be restored" not in result.output and "closing" not in result.output, result.output)
        result.expect(0, "1 row of erased")
        box.run("export", "--resource", "administration", "-o", box.root / "administration.csv").expect(0)
        box.run("append", box.root / "administration.csv").expect(1, "administrative events")
        equal(rows(box), before, "the events")

    with suite.check("a truncated export says so"):
        whole = export.read_bytes()
        cut = box.root / "cut.csv"
        cut.write_bytes(whole[: whole.index(b'"End of the export')])
        box.run("append", cut).expect(0, "truncated")
        cut.write_bytes(whole[: whole.index(b'"[{""error')])
        box.run("append", cut).expect(1, "truncated").expect(1, " 0 recorded")

    altered = box.root / "altered.csv"
    with suite.check("texts that a table cannot hold are not sent to their own cluster"):
        post(box, [event(name, host_name="odd", **members) for name, members in (
            ("'-008", {}), ("control", {"script_name": "a\r\nb\x01"}), ("long", {"notes": ["x" * 40_000]}),
        )])  # fmt: skip
        box.run("export", "--filter", "host_name:odd", "-o", altered).expect(0)
        box.run("append", altered).expect(0, "0 recorded, 3 already there").expect(0, "this cluster wrote")
        token = box.root / "post.token"
        box.run("application", "create", "app").expect(0)
        box.run(
            "token",
            "create",
            "--application",
            "app",
            "--permission",
            "audit_events_fmp/create",
            "--out",
            token,
        ).expect(0)
        box.run("append", altered, "--token-file", token).expect(1, "nothing was sent")
        equal(len(rows(box)), len(before) + 3, "the number of events")

    with (
        suite.check("an empty cluster gets the same events"),
        Sandbox() as empty,
        empty.serving(empty.root / "data"),
    ):
        empty.run("append", export).expect(0, f"{len(events)} recorded")
        equal(contents(rows(empty)), contents([row for row in before if "script_name" in row]), "the events")
        empty.run("append", altered).expect(1, "cannot be restored").expect(
            1, "2 recorded, 0 already there, 1 refused"
        )


def check_dates(suite: Suite, box: Sandbox) -> None:
    box.run("application", "create", "mixed", "--date-order", "dmy").expect(0)
    with suite.check("a run that passes midnight stops on the next day, in the application's order"):
        text = "Date,Start,End,Script,File\n02/11/2026,23:50,00:10,Night,F\n03/11/2026,9:00,9:10,Day,F\n"
        command = ("append", write(box, "night.csv", text), *FLAGS, "--application", "mixed")
        box.run(*command).expect(0, "2 recorded")
        box.run(*command).expect(0, "2 already there")
        stops = [row["stop_time_utc"][:16] for row in rows(box)]
        equal(stops, ["2026-11-03T00:10", "2026-11-03T09:10"], "the stops")

    with suite.check("on a pipe, the date of such a run gets the same warning as any other"):
        command_line = f"head -2 night.csv | daybook append - {' '.join(FLAGS)} --application mixed"
        shell(box, command_line).expect(0, "1 already there").expect(0, "a pipe cannot be checked")

    dates = ("11/04/2026 10:00", "11/24/2026 10:00", "2026-11-05 10:00", "11/06/2026 10:00")
    post(box, [event(f"us{n}", application="mixed", start_time=date) for n, date in enumerate(dates)])
    post(box, [event("own", application="mixed", start_time="07/11/2026 10:00")])
    for form in ("csv", "ndjson"):
        with (
            suite.check(f"an export as {form} with dates in both orders keeps each row's times"),
            Sandbox() as empty,
            empty.serving(empty.root / "data"),
        ):
            export = box.root / f"mixed.{form}"
            box.run("export", "--format", form, "-o", export).expect(0)
            empty.run("application", "create", "mixed", "--date-order", "dmy").expect(0)
            shown = empty.run("append", export, "--dry-run").expect(0).output
            holds(all(row["start_time_utc"] in shown for row in rows(box)), shown)
            told = empty.run("append", export).expect(0, "7 recorded").output
            holds("is not a parameter" not in told, told)
            equal(contents(rows(empty)), contents(rows(box)), "the events")


def check_omissions(suite: Suite, box: Sandbox) -> None:
    table = write(box, "users.csv", "Script,File,Start,User,Password\nLogin,F,2026-11-24 10:00,ann,hush\n")
    names = ("--columns", "script_name=Script,file_name=File,start_time=Start")
    omission = ("--columns", "=Password")
    others = ("--set", "host_name=fms1", "--derive-id", "--other-to-notes")
    with suite.check("a column is left out wherever its --columns stands"):
        box.run("append", table, *omission, *names, *others).expect(0, "1 recorded")
        box.run("append", table, *names, *omission, *others).expect(0, "1 already there")
        box.run("append", table, "--columns", "=Pasword", *names, *others).expect(1, "no column Pasword")
        equal([row["notes"] for row in rows(box)], [[{"User": "ann"}]], "the notes")

    with suite.check("and so is a member of JSON"):
        path = write(box, "users.ndjson", json.dumps(event("json", User="bob", Password="hush")))
        box.run("append", path, *omission, *others).expect(0, "1 recorded")
        equal(rows(box)[-1]["notes"], [{"User": "bob"}], "the notes")
        box.run("append", path, "--columns", "=Pasword", *others, "--dry-run").expect(0, "no member Pasword")


def main() -> int:
    suite = Suite()
    with Sandbox() as box, box.serving(box.root / "data"):
        check_guide(suite, box)
        check_alert_check(suite, box)
        check_suggestions(suite, box)
    with Sandbox() as box, box.serving(box.root / "data"):
        check_exports(suite, box)
    with Sandbox() as box, box.serving(box.root / "data"):
        check_dates(suite, box)
    with Sandbox() as box, box.serving(box.root / "data"):
        check_omissions(suite, box)
    return int(suite.finish())


if __name__ == "__main__":
    sys.exit(main())
