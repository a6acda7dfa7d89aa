"""`daybook append` imports log tables and Daybook's own exports, and its suggestions work in a shell."""

import csv
import io
import json
import random
import subprocess

import pytest
from support.guides import guide, replaced
from support.harness import BINARY
from support.sandbox import HANG_SECONDS, Result, Sandbox
from support.wire import ask, bearer, event, json_lines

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


def write(box, name, text):
    path = box.root / name
    path.write_text(text, encoding="utf-8")
    return path


def shell(box, script):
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


def rows(box):
    token = (box.root / "data/admin-token").read_text().strip()
    return list(ask(box.port, "GET", "/v1/events", headers=bearer(token), timeout=HANG_SECONDS).lines)


def contents(events):
    return [[row.get(name) for name in (*CONTENT, "revision", "start_time_utc", "outcome")] for row in events]


def post(box, events):
    box.run("append", write(box, "events.ndjson", json_lines(events).decode())).expect(0)


class TestTableOfTheGuide:
    @pytest.fixture(scope="class")
    @staticmethod
    def log(box):
        box.run("application", "update", "planox2", "--time-zone", "Europe/Vienna").expect(0)
        return write(box, "log.csv", guide("Date,Start", "importing"))

    @pytest.fixture(scope="class")
    @staticmethod
    def token(box):
        """The flag for the token that the guide creates."""
        shell(box, replaced(guide("token create", "importing"), {"admin-token": "data/admin-token"})).expect(
            0
        )
        return "--token-file", box.root / "import.token"

    def test_without_the_permission_no_alerts_records_nothing_and_a_dry_run_says_so(self, box, log):
        box.run("token", "create", "--application", "planox2", "--out", box.root / "plain.token").expect(0)
        for more in ((), ("--dry-run",)):
            result = box.run(
                "append", log, *FLAGS, "--no-alerts", "--token-file", box.root / "plain.token", *more
            )
            result.expect(1, "needs a token with events/suppress_alerts")
        assert rows(box) == []

    @pytest.mark.usefixtures("log", "token")
    def test_the_table_gives_runs_with_outcomes_in_the_zone_of_the_application(self, box):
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
        assert found == wanted

    def test_a_longer_resorted_export_adds_only_its_new_rows(self, box, log, token):
        header, *lines = log.read_text(encoding="utf-8").splitlines(keepends=True)
        other = lines[0].replace("robot", "bob")
        longer = write(box, "longer.csv", "".join([header, lines[1], other, lines[0], other]))
        box.run("append", longer, *FLAGS, *token).expect(0, "1 recorded, 3 already there").expect(
            0, "the same in every column"
        )
        assert [row.get("alerts_suppressed") for row in rows(box)] == [True, True, None]

    def test_a_checkpoint_notices_other_flags(self, box, log, token):
        command_words = ("append", log, *FLAGS, *token, "--checkpoint", box.root / "checkpoint")
        box.run(*command_words).expect(0, "2 already there")
        assert "warning" not in box.run(*command_words).expect(0, "0 events").output, (
            "a warning for the same flags"
        )
        box.run(*command_words, "--set", "updated_in=x").expect(0, "read with other").expect(0, "0 events")
        box.run(*command_words, "--set", "updated_in=x", "--from-line", "1").expect(0, "2 recorded")

    def test_alert_check_reads_the_table_with_the_same_flags_and_dates_in_the_same_order(self, box, log):
        rules = write(box, "rules", RULES + "alert = longer than 1 h -> b@example.com\n")
        box.run("alert", "check", rules, "--events", log, *FLAGS).expect(
            0, "line 2: no alert\nline 3: notes contains"
        )
        night = event("a", start_time="01/02/2026 23:59", stop_time="02/02/2026 00:01")
        path = write(box, "night.ndjson", json.dumps(night))
        box.run("alert", "check", rules, "--events", path).expect(0, "longer than")
        box.run("alert", "check", rules, "--events", path, "--date-order", "dmy").expect(0, "no alert")
        path = write(box, "night.ndjson", json.dumps(night) + json.dumps(event("b", start_time="24/02/2026")))
        assert "longer" not in box.run("alert", "check", rules, "--events", path).expect(0).output, (
            "read month first"
        )


def random_table(chance, width, has_header):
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


def test_suggested_flags_work_in_a_shell(box):
    """Suggested flags work in a shell, for 1 to 30 columns with and without a header."""
    chance = random.Random(7)
    for width in range(1, 31):
        for has_header in (False, True):
            text = random_table(chance, width, has_header)
            advice = box.run("append", write(box, "table.csv", text)).expect(1, "add these flags: --columns ").output
            flags = advice.split("add these flags: ")[1].strip()
            if "If they have finished, add --set duration=0s" in advice:
                flags += " --set duration=0s"
            result = shell(box, f"daybook append table.csv --dry-run {flags}")
            assert result.code == 0 and "3 events read" in result.output, f"{flags} for {text}: {result}"


def odd_events():
    """With texts that spreadsheets would take for formulas or numbers."""
    chance = random.Random(8)
    pieces = ("=", "-", "+", "@", "＝", ";", ",", '"', " ", "\u00a0", "\t", "\n", "a", "it's ok", "7", "\\")

    def text():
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


class TestExports:
    @pytest.fixture(scope="class", autouse=True)
    @staticmethod
    def before(box):
        """The rows of the odd events and of an erased one."""
        post(box, [*odd_events(), event("gone")])
        box.run("erase", "gone", "--reason", "test", "--wait").expect(0)
        return rows(box)

    @pytest.fixture
    def export(self, box):
        return box.root / "export.csv"

    @pytest.fixture
    def altered(self, box):
        return box.root / "altered.csv"

    def test_no_form_of_an_export_records_anything_new_in_its_own_cluster(self, box, before, export):
        for flags in (
            ("--revisions", "newest"),
            ("--columns", "outcome"),
            ("--format", "ndjson", "--filter", "running"),
            (),
        ):
            export.unlink(missing_ok=True)
            box.run("export", "-o", export, *flags, *(() if flags else ("--include-removed",))).expect(0)
            result = box.run("append", export).expect(0, " 0 recorded")
            assert "cannot be restored" not in result.output and "closing" not in result.output
        result.expect(0, "1 row of erased")
        box.run("export", "--resource", "administration", "-o", box.root / "administration.csv").expect(0)
        box.run("append", box.root / "administration.csv").expect(1, "administrative events")
        assert rows(box) == before

    def test_a_truncated_export_says_so(self, box, export):
        whole = export.read_bytes()
        cut = box.root / "cut.csv"
        cut.write_bytes(whole[: whole.index(b'"End of the export')])
        box.run("append", cut).expect(0, "truncated")
        cut.write_bytes(whole[: whole.index(b'"[{""error')])
        box.run("append", cut).expect(1, "truncated").expect(1, " 0 recorded")

    def test_texts_that_a_table_cannot_hold_are_not_sent_to_their_own_cluster(self, box, before, altered):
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
        assert len(rows(box)) == len(before) + 3, "the number of events"

    def test_an_empty_cluster_gets_the_same_events(self, before, export, altered):
        with Sandbox() as empty, empty.serving(empty.root / "data"):
            empty.run("append", export).expect(0, f"{len(odd_events())} recorded")
            assert contents(rows(empty)) == contents([row for row in before if "script_name" in row])
            empty.run("append", altered).expect(1, "cannot be restored").expect(
                1, "2 recorded, 0 already there, 1 refused"
            )


class TestDates:
    @pytest.fixture(scope="class")
    @staticmethod
    def both_orders(box):
        """Further events of the application, with dates in both orders."""
        dates = ("11/04/2026 10:00", "11/24/2026 10:00", "2026-11-05 10:00", "11/06/2026 10:00")
        post(box, [event(f"us{n}", application="mixed", start_time=date) for n, date in enumerate(dates)])
        post(box, [event("own", application="mixed", start_time="07/11/2026 10:00")])

    def test_a_run_that_passes_midnight_stops_on_the_next_day(self, box):
        """A run that passes midnight stops on the next day, in the application's order."""
        box.run("application", "create", "mixed", "--date-order", "dmy").expect(0)
        text = "Date,Start,End,Script,File\n02/11/2026,23:50,00:10,Night,F\n03/11/2026,9:00,9:10,Day,F\n"
        command = ("append", write(box, "night.csv", text), *FLAGS, "--application", "mixed")
        box.run(*command).expect(0, "2 recorded")
        box.run(*command).expect(0, "2 already there")
        stops = [row["stop_time_utc"][:16] for row in rows(box)]
        assert stops == ["2026-11-03T00:10", "2026-11-03T09:10"]

    def test_on_a_pipe_the_date_of_such_a_run_has_the_order_of_the_application(self, box):
        command_line = f"head -2 night.csv | daybook append - {' '.join(FLAGS)} --application mixed"
        shell(box, command_line).expect(0, "1 already there")

    @pytest.mark.usefixtures("both_orders")
    @pytest.mark.parametrize("form", ["csv", "ndjson"])
    def test_an_export_with_dates_in_both_orders_keeps_the_times_of_each_row(self, box, form):
        with Sandbox() as empty, empty.serving(empty.root / "data"):
            export = box.root / f"mixed.{form}"
            box.run("export", "--format", form, "-o", export).expect(0)
            empty.run("application", "create", "mixed", "--date-order", "dmy").expect(0)
            shown = empty.run("append", export, "--dry-run").expect(0).output
            assert all(row["start_time_utc"] in shown for row in rows(box)), shown
            told = empty.run("append", export).expect(0, "7 recorded").output
            assert "is not a parameter" not in told, told
            assert contents(rows(empty)) == contents(rows(box))


OMISSION = ("--columns", "=Password")
OTHERS = ("--set", "host_name=fms1", "--set", "duration=0s", "--derive-id", "--other-to-notes")


def test_a_column_is_left_out_wherever_its_flag_stands(box):
    table = write(box, "users.csv", "Script,File,Start,User,Password\nLogin,F,2026-11-24 10:00,ann,hush\n")
    names = ("--columns", "script_name=Script,file_name=File,start_time=Start")
    box.run("append", table, *OMISSION, *names, *OTHERS).expect(0, "1 recorded")
    box.run("append", table, *names, *OMISSION, *OTHERS).expect(0, "1 already there")
    box.run("append", table, "--columns", "=Pasword", *names, *OTHERS).expect(1, "no column Pasword")
    assert [row["notes"] for row in rows(box)] == [[{"User": "ann"}]]


def test_a_member_of_json_is_left_out_like_a_column(box):
    path = write(box, "users.ndjson", json.dumps(event("json", User="bob", Password="hush")))
    box.run("append", path, *OMISSION, *OTHERS).expect(0, "1 recorded")
    assert rows(box)[-1]["notes"] == [{"User": "bob"}]
    box.run("append", path, "--columns", "=Pasword", *OTHERS, "--dry-run").expect(1, "no field Pasword")
