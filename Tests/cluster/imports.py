"""`daybook append` reads dates in the file's own order, and records for the application it is told."""

import http.server
import json
import subprocess
import sys
import threading
from pathlib import Path

from support import harness
from support.harness import BINARY, Suite
from support.sandbox import HANG_SECONDS, Sandbox
from support.wire import ask, bearer, equal, event, holds, json_lines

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
        command = [BINARY, "append", "-", "--token-file", self.us_token, *flags]
        done = subprocess.run(
            command,
            env=self.box.environment,
            input=path.read_bytes(),
            capture_output=True,
            timeout=HANG_SECONDS,
            check=True,
        )
        return done.stderr.decode()

    def get(self, target):
        return ask(self.box.port, "GET", target, headers=bearer(self.admin), timeout=HANG_SECONDS)

    def rows(self, prefix):
        return [row for row in self.get("/v1/events").lines if row["unique_id"].startswith(prefix)]

    def days(self, path):
        return [row["start_time_utc"][:10] for row in self.rows(f"{path.name}.")]


def check_date_orders(suite, importer):
    box = importer.box
    with suite.check("a day-first file is read day first, and a repeated import is a duplicate"):
        path = Path(harness.FILES, "inputs/day-first.csv")
        importer.append(path, "--dry-run").expect(0, "02/11/2026 06:00  (2026-11-02T06:00")
        importer.append(path).expect(0, "day first (dmy), as “24/11/2026 06:00” in line 3 shows")
        rows = importer.rows("d")
        equal([row["start_time_utc"][:10] for row in rows], DAY_FIRST_DAYS, "the days")
        equal(tuple(row["start_time"] for row in rows), DAY_FIRST, "the times as sent")
        importer.append(path).expect(0, "3 already there").expect(0, "keep their dates")
        equal(importer.get("/v1/cluster").json.get("doubted_settings", []), [], "doubts about settings")

    with suite.check("the last row decides for earlier requests, and the first for later runs"):
        path = importer.file(*[DAY_FIRST[0]] * 600, DAY_FIRST[1])
        checkpoint = box.root / "checkpoint"
        importer.append(path, "--checkpoint", checkpoint).expect(0, "601 recorded")
        with path.open("ab") as file:
            file.write(json_lines([event(f"{path.name}.late", start_time=DAY_FIRST[2])]))
        importer.append(path, "--checkpoint", checkpoint).expect(0, "1 event: 1 recorded")
        equal(importer.days(path), [DAY_FIRST_DAYS[0]] * 600 + DAY_FIRST_DAYS[1:], "the days")

    with suite.check("a month-first file is read month first by a day-first application"):
        path = importer.file("11/02/2026 06:00", "11/24/2026 06:00")
        box.run("append", path, "--application", "at").expect(0, "month first (mdy)")
        equal(importer.days(path), DAY_FIRST_DAYS[:2], "the days")

    with suite.check("dates that contradict each other get a warning, and the application's order"):
        path = importer.file("02/11/2026", "24/11/2026", "11/25/2026")
        importer.append(path).expect(0, "contradict each other: “24/11/2026” in line 2 is day first")
        equal(importer.days(path), ["2026-02-11", "2026-11-24", "2026-11-25"], "the days")

    with suite.check("an order that would make a good event invalid is not chosen"):
        path = importer.file({"start_time": "01/12/2026", "stop_time": "02/11/2026"}, "24/11/2026")
        importer.append(path).expect(0, "contradict each other").expect(0, "2 recorded")

    with suite.check("invalid dates, dots, short years and other applications show no order"):
        for application, code, other in (
            ("us", 1, {"start_time": "31/02/2026"}),
            ("us", 0, {"start_time": "24.11.2026"}),
            ("jp", 0, {"start_time": "26/11/24"}),
            ("us", 0, {"start_time": "24/11/2026", "application": "at"}),
        ):
            path = importer.file({"start_time": "02/11/2026", "application": application}, other)
            flags = () if "application" in other else ("--application", application)
            box.run("append", path, *flags).expect(code)
            equal(importer.days(path)[0], "2026-02-11", f"the day beside {other}")


def check_open_orders(suite, importer):
    box = importer.box

    with suite.check("dates that may begin with their year get a warning"):
        path = importer.file("26/11/02 08:00", "26/11/24 08:00", "26/12/01 08:00")
        result = importer.append(path, "--dry-run").expect(0, "--date-order ymd")
        holds("shows" not in result.output, result.output)
        importer.append(path, "--date-order", "ymd").expect(0, "3 recorded")
        equal(importer.days(path), DAY_FIRST_DAYS, "the days")
        holds("--date-order ymd" in importer.pipe(importer.file("26/11/02")), "no warning on a pipe")
        path = importer.file("02/11/26", "24/11/31")
        result = importer.append(path).expect(0, "day first (dmy)")
        holds("ymd" not in result.output, result.output)

    with suite.check("a date against its application's order gets a warning beside other applications"):
        path = importer.file("02/11/2026", {"start_time": "24/11/2026", "application": "us"})
        box.run("append", path).expect(0, "“24/11/2026” in line 2 is day first, which contradicts")

    with suite.check("a pipe gets a warning, and --date-order decides"):
        said = importer.pipe(importer.file(*DAY_FIRST))
        holds("cannot be checked in advance" in said and "use --date-order dmy" in said, said)
        path = importer.file(*DAY_FIRST)
        equal(importer.pipe(path, "--date-order", "dmy"), "", "what it says")
        equal(importer.days(path), DAY_FIRST_DAYS, "the days")
        importer.append(path, "--date-order", "first").expect(2, "mdy, dmy or ymd")

    with suite.check("date_order holds for one request, and is confirmed"):
        body = json_lines([event("api", start_time="02/11/2026")])
        headers = [*bearer(importer.admin), *NDJSON]
        for query, day in (("?date_order=dmy", "2026-11-02"), ("", "2026-02-11")):
            response = ask(box.port, "POST", "/v1/events/dry-run" + query, body, headers, HANG_SECONDS)
            equal(response.json["data"]["start_time_utc"][:10], day, f"the day with {query!r}")
            equal(response.header("daybook-date-order"), query[-3:] or None, "the header")
        response = ask(box.port, "POST", "/v1/events?date_order=dym", body, headers, HANG_SECONDS)
        equal((response.status, importer.rows("api")), (400, []), "an unknown order")


class OlderGateway(http.server.BaseHTTPRequestHandler):
    """Like gateways up to release 0.2, it ignores the query of a post and names no log."""

    def do_POST(self):
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        headers = [("Authorization", self.headers["Authorization"]), *NDJSON]
        response = ask(self.server.target, self.command, self.path.split("?")[0], body, headers, HANG_SECONDS)
        self.send_response(response.status)
        self.send_header("Content-Length", str(len(response.body)))
        self.end_headers()
        self.wfile.write(response.body)

    do_GET = do_POST

    def log_message(self, *_):
        pass


def check_older_gateway(suite, importer):
    port = importer.box.port
    to = ("--to", f"http://127.0.0.1:{port + 1}")
    with http.server.ThreadingHTTPServer(("127.0.0.1", port + 1), OlderGateway) as proxy:
        proxy.target = port
        threading.Thread(target=proxy.serve_forever, daemon=True).start()
        try:
            with suite.check("a gateway that ignores the order gets a warning, or nothing if it was stated"):
                path = importer.file(*DAY_FIRST)
                importer.append(path, *to, "--date-order", "dmy").expect(1, "too old for --date-order")
                equal(importer.days(path), [], "what is recorded")
                importer.append(path, *to).expect(0, "ignores the order dmy")

            with suite.check("a dry run reports the order that such a gateway uses"):
                result = importer.append(importer.file(*DAY_FIRST), *to, "--dry-run")
                result.expect(0, "line 1 are read month first")
                holds("read day first" not in result.output, result.output)

            with suite.check("a checkpoint gets a warning at a gateway that names no log"):
                path, checkpoint = importer.file({}), ("--checkpoint", importer.box.root / "named-checkpoint")
                importer.append(path, *checkpoint).expect(0, "1 recorded")
                importer.append(path, *checkpoint, *to).expect(0, "the gateway names no log")

            with suite.check("so does replay --log"):
                importer.box.run("replay", *to, "--log", "0" * 32).expect(0, "the gateway names no log")
        finally:
            proxy.shutdown()


def check_dry_runs(suite, importer):
    with suite.check("a dry run checks the whole file"):
        good = "2026-11-02 06:00"
        path = importer.file(*[good] * 20, "2026-02-30", *[good] * 600, "never")
        result = importer.append(path, "--dry-run").expect(1, "622 events read, none recorded. 2 would")
        result.expect(1, "line 21: ").expect(1, "line 622: ")
        lines = importer.append(path, "--dry-run", "--json").expect(1).output.splitlines()
        equal([json.loads(line)["line"] for line in lines], [*range(1, 11), 21, 622], "the lines")
        equal(importer.days(path), [], "what is recorded")

    with suite.check("a dry run says how dates that fit both orders are read"):
        importer.append(importer.file("02/11/2026"), "--dry-run").expect(0, "line 1 are read month first")

    with suite.check("a file without events says so"):
        path = importer.box.root / "empty"
        for text in ("", "[]\n", "unique_id,script_name,host_name,file_name,start_time\r\n"):
            path.write_text(text)
            importer.append(path).expect(0, "has no events")
            importer.append(path, "--dry-run").expect(0, "has no events")


def check_applications(suite, importer):
    box = importer.box
    with suite.check("--application gives the events its time zone, date order and ownership"):
        start = {"start_time": "02/11/2026 06:00"}
        path = importer.file(start, start | {"application": ""}, start | {"application": "at"})
        equal(box.run("append", path, "--application", "at").expect(0).output.count("\n"), 1, "lines")
        found = [(row["application"], row["start_time_utc"]) for row in importer.rows(f"{path.name}.")]
        equal(found, [("at", "2026-11-02T05:00:00.000000Z")] * 3, "the events")
        path = importer.file({})
        box.run("append", path, "--application", "us").expect(0)
        importer.append(path).expect(0, "1 already there")

    with suite.check("--application refuses what contradicts it"):
        path = importer.file({"application": "us"})
        box.run("append", path, "--application", "at").expect(1, "line 1: its application is us, not at")
        box.run("append", path, "--application", "nobody").expect(1, "--application nobody")
        importer.append(path, "--application", "at").expect(1, "cannot act for at")
        equal(importer.days(path), [], "what is recorded")

    with suite.check("a token without an application gets a warning, unless the events name one"):
        for flags in ((), ("--dry-run",)):
            box.run("append", importer.file({}), *flags).expect(0, "belongs to no application")
        result = box.run("append", importer.file({"application": "us"})).expect(0)
        holds("warning" not in result.output, result.output)

    with suite.check("--application says that it does not move recorded events"):
        path = importer.file({})
        box.run("append", path).expect(0, "does not move events that are already recorded")
        box.run("append", path, "--application", "at").expect(0, "do not move to at")
        equal([row["application"] for row in importer.rows(f"{path.name}.")], [""], "the application")

    with suite.check("the variables of other commands' flags do not change an import"):
        path = importer.file("02/11/2026")
        variables = {"DAYBOOK_APPLICATION": "at", "DAYBOOK_DATE_ORDER": "dmy"}
        box.run("append", path, "--token-file", importer.us_token, **variables).expect(0)
        equal(importer.days(path), ["2026-02-11"], "the day")


def main():
    suite = Suite()
    with Sandbox() as box, box.serving(box.root / "data"):
        importer = Importer(box)
        check_date_orders(suite, importer)
        for check in (check_open_orders, check_older_gateway, check_dry_runs, check_applications):
            check(suite, importer)
    return suite.finish()


if __name__ == "__main__":
    sys.exit(main())
