"""`daybook append` reads dates in the file's own order, and records for the application it is told."""

import json
from pathlib import Path

import pytest
from support.harness import FILES
from support.program import daybook
from support.sandbox import HANG_SECONDS
from support.wire import ask, bearer, event, json_lines

DAY_FIRST = ("02/11/2026 06:00", "24/11/2026 06:00", "01/12/2026 06:00")
DAY_FIRST_DAYS = ["2026-11-02", "2026-11-24", "2026-12-01"]
NDJSON = [("Content-Type", "application/x-ndjson")]


class Importer:
    """Imports files whose events have ids of their own, and reads them back."""

    def __init__(self, box):
        self.box = box
        self.admin = (box.root / "data/admin-token").read_text().strip()
        self.files = 0
        for slug, order, zone in (("us", "mdy", "UTC"), ("at", "dmy", "Europe/Vienna"), ("jp", "ymd", "UTC")):
            box.run("application", "create", slug, "--date-order", order, "--time-zone", zone).expect(0)
        created = box.run("token", "create", "--application", "us", "--json").expect(0)
        self.us_token = box.root / "us-token"
        self.us_token.write_text(json.JSONDecoder().raw_decode(created.output)[0]["token"])

    def file(self, *rows):
        """A row is a start time, or the members of an event."""
        self.files += 1
        path = self.box.root / f"file-{self.files}"
        members = [{"start_time": row} if isinstance(row, str) else row for row in rows]
        path.write_bytes(json_lines([event(f"{path.name}.{n}", **row) for n, row in enumerate(members)]))
        return path

    def append(self, path, *flags):
        return self.box.run("append", path, "--token-file", self.us_token, *flags)

    def pipe(self, path, *flags):
        words = ("append", "-", "--token-file", self.us_token, *flags)
        return daybook(*words, env=self.box.environment, input=path.read_text(), code=None).stderr

    def get(self, target):
        return ask(self.box.port, "GET", target, headers=bearer(self.admin), timeout=HANG_SECONDS)

    def rows(self, prefix):
        return [row for row in self.get("/v1/events").lines if row["unique_id"].startswith(prefix)]

    def days(self, path):
        return [row["start_time_utc"][:10] for row in self.rows(f"{path.name}.")]


@pytest.fixture(scope="class")
def importer(box):
    return Importer(box)


class TestDateOrders:
    def test_a_day_first_file_is_read_day_first_and_a_repeated_import_is_a_duplicate(self, importer):
        path = Path(FILES, "inputs/day-first.csv")
        importer.append(path, "--dry-run").expect(0, "02/11/2026 06:00  (2026-11-02T06:00")
        importer.append(path).expect(0, "day first (dmy), as “24/11/2026 06:00” in line 3 shows")
        rows = importer.rows("d")
        assert [row["start_time_utc"][:10] for row in rows] == DAY_FIRST_DAYS
        assert tuple(row["start_time"] for row in rows) == DAY_FIRST, "the times as sent"
        importer.append(path).expect(0, "3 already there")
        assert importer.get("/v1/cluster").json.get("doubted_settings", []) == [], "doubts about settings"

    def test_the_last_row_decides_for_earlier_requests_and_the_first_for_later_runs(self, box, importer):
        path = importer.file(*[DAY_FIRST[0]] * 600, DAY_FIRST[1])
        checkpoint = box.root / "checkpoint"
        importer.append(path, "--checkpoint", checkpoint).expect(0, "601 recorded")
        with path.open("ab") as file:
            file.write(json_lines([event(f"{path.name}.late", start_time=DAY_FIRST[2])]))
        importer.append(path, "--checkpoint", checkpoint).expect(0, "1 event: 1 recorded")
        assert importer.days(path) == [DAY_FIRST_DAYS[0]] * 600 + DAY_FIRST_DAYS[1:]

    def test_a_month_first_file_is_read_month_first_by_a_day_first_application(self, box, importer):
        path = importer.file("11/02/2026 06:00", "11/24/2026 06:00")
        box.run("append", path, "--application", "at").expect(0, "month first (mdy)")
        assert importer.days(path) == DAY_FIRST_DAYS[:2]

    def test_dates_that_contradict_each_other_need_the_order_of_an_application(self, box, importer):
        path = importer.file("02/11/2026", "24/11/2026", "11/25/2026")
        box.run("append", path).expect(1, "“24/11/2026” in line 2 and “11/25/2026” in line 3 have different")
        importer.append(path).expect(0, "read month first")
        assert importer.days(path) == ["2026-02-11", "2026-11-24", "2026-11-25"]

    def test_an_order_that_would_make_a_good_event_invalid_is_not_chosen(self, importer):
        path = importer.file({"start_time": "01/12/2026", "stop_time": "02/11/2026"}, "24/11/2026")
        importer.append(path).expect(0, "2 recorded")

    def test_invalid_dates_dots_short_years_and_other_applications_show_no_order(self, box, importer):
        for application, code, other in (
            ("us", 1, {"start_time": "31/02/2026"}),
            ("us", 0, {"start_time": "24.11.2026"}),
            ("jp", 0, {"start_time": "26/11/24"}),
            ("us", 0, {"start_time": "24/11/2026", "application": "at"}),
        ):
            path = importer.file({"start_time": "02/11/2026", "application": application}, other)
            flags = () if "application" in other else ("--application", application)
            box.run("append", path, *flags).expect(code)
            assert importer.days(path)[0] == "2026-02-11", f"the day beside {other}"


class TestOpenOrders:
    def test_dates_that_may_begin_with_their_year_are_refused(self, importer):
        path = importer.file("26/11/02 08:00", "26/11/24 08:00", "26/12/01 08:00")
        importer.append(path).expect(1, "--date-order dmy or --date-order ymd")
        importer.append(path, "--date-order", "ymd").expect(0, "3 recorded")
        assert importer.days(path) == DAY_FIRST_DAYS
        assert "--date-order ymd" in importer.pipe(importer.file("26/11/02"))
        path = importer.file("02/11/26", "24/11/31")
        result = importer.append(path).expect(0, "day first (dmy)")
        assert "ymd" not in result.output

    def test_each_application_of_a_file_has_its_own_order(self, box, importer):
        rows = (("02/11/2026", "us"), ("02/11/2026 06:00", "at"), ("11/02/2026", "jp"), ("11/24/2026", "jp"))
        path = importer.file(*({"start_time": date, "application": slug} for date, slug in rows))
        box.run("append", path).expect(0)
        assert importer.days(path) == ["2026-02-11", "2026-11-02", "2026-11-02", "2026-11-24"]

    def test_a_pipe_stops_where_it_disproves_its_order_and_the_date_order_flag_decides(self, importer):
        assert "later ones are day first: use --date-order dmy" in importer.pipe(importer.file(*DAY_FIRST))
        path = importer.file(*DAY_FIRST)
        assert importer.pipe(path, "--date-order", "dmy") == "", "what it says"
        assert importer.days(path) == DAY_FIRST_DAYS
        importer.append(path, "--date-order", "first").expect(2, "mdy, dmy or ymd")

    def test_date_order_holds_for_one_request_and_is_confirmed(self, box, importer):
        body = json_lines([event("api", start_time="02/11/2026")])
        headers = [*bearer(importer.admin), *NDJSON]
        for query, day in (("?date_order=dmy", "2026-11-02"), ("", "2026-02-11")):
            response = ask(box.port, "POST", "/v1/events/dry-run" + query, body, headers, HANG_SECONDS)
            assert response.json["data"]["start_time_utc"][:10] == day, f"the day with {query!r}"
            assert response.header("daybook-date-order") == (query[-3:] or None)
        response = ask(box.port, "POST", "/v1/events?date_order=dym", body, headers, HANG_SECONDS)
        assert (response.status, importer.rows("api")) == (400, []), "an unknown order"


class TestDryRuns:
    def test_a_dry_run_checks_the_whole_file(self, importer):
        good = "2026-11-02 06:00"
        path = importer.file(*[good] * 20, "2026-02-30", *[good] * 600, "never")
        result = importer.append(path, "--dry-run").expect(1, "622 events read, none recorded. 2 would")
        result.expect(1, "line 21: ").expect(1, "line 622: ")
        lines = importer.append(path, "--dry-run", "--json").expect(1).stdout.splitlines()
        assert [json.loads(line)["line"] for line in lines] == [*range(1, 11), 21, 622]
        assert importer.days(path) == [], "what is recorded"

    def test_a_dry_run_says_how_dates_that_fit_both_orders_are_read(self, importer):
        importer.append(importer.file("02/11/2026"), "--dry-run").expect(0, "line 1 are read month first")

    def test_a_file_without_events_says_so(self, importer):
        path = importer.box.root / "empty"
        for text in ("", "[]\n", "unique_id,script_name,host_name,file_name,start_time\r\n"):
            path.write_text(text)
            importer.append(path).expect(0, "has no events")
            importer.append(path, "--dry-run").expect(0, "has no events")


class TestApplications:
    def test_the_application_flag_gives_the_events_its_time_zone_date_order_and_ownership(
        self, box, importer
    ):
        start = {"start_time": "02/11/2026 06:00"}
        path = importer.file(start, start | {"application": ""}, start | {"application": "at"})
        output = box.run("append", path, "--application", "at").expect(0).output
        assert output.count("\n") == 3 and "are read day first" in output
        found = [(row["application"], row["start_time_utc"]) for row in importer.rows(f"{path.name}.")]
        assert found == [("at", "2026-11-02T05:00:00.000000Z")] * 3
        path = importer.file({})
        box.run("append", path, "--application", "us").expect(0)
        importer.append(path).expect(0, "1 already there")

    def test_the_application_flag_refuses_what_contradicts_it(self, box, importer):
        path = importer.file({"application": "us"})
        box.run("append", path, "--application", "at").expect(1, "line 1: its application is us, not at")
        box.run("append", path, "--application", "nobody").expect(1, "--application nobody")
        importer.append(path, "--application", "at").expect(1, "cannot act for at")
        assert importer.days(path) == [], "what is recorded"

    def test_a_token_without_an_application_gets_a_warning_unless_the_events_name_one(self, box, importer):
        for flags in ((), ("--dry-run",)):
            box.run("append", importer.file({}), *flags).expect(0, "belongs to no application")
        result = box.run("append", importer.file({"application": "us"})).expect(0)
        assert "warning" not in result.output

    def test_the_application_flag_says_that_it_does_not_move_recorded_events(self, box, importer):
        path = importer.file({})
        box.run("append", path).expect(0, "add --application SLUG before the first import")
        box.run("append", path, "--application", "at").expect(0, "also if that is not at")
        assert [row["application"] for row in importer.rows(f"{path.name}.")] == [""]

    def test_the_variables_of_other_commands_do_not_change_an_import(self, box, importer):
        path = importer.file("02/11/2026")
        variables = {"DAYBOOK_APPLICATION": "at", "DAYBOOK_DATE_ORDER": "dmy"}
        box.run("append", path, "--token-file", importer.us_token, **variables).expect(0)
        assert importer.days(path) == ["2026-02-11"]
