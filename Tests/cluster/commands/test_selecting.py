"""`search`, `export`, `report` and `erase` select alike, and say in words what they find or refuse."""

import http.server
import json
import threading

import pytest
from support.screen import run_on_terminal
from support.wire import event, json_lines

MARCH = ("--since", "2026-03-01", "--before", "2026-04-01")
STARTS = {
    "february": "2026-02-28T23:59:59Z",
    "first": "2026-03-01T00:00:00Z",
    "last": "2026-03-31T23:59:59Z",
    "april": "2026-04-01T00:00:00Z",
}
FAILURE = {"outcome": "failed", "error": 1506, "message": "SMTP refused the login"}
ORDER = [
    [{"price": 100, "customer": {"name": "Ada"}}],
    [{"price": 10, "customer": {"name": "Ada"}}],
    [{"price": 10}, "checked"],
]


@pytest.fixture(scope="class")
def filled(box):
    events = [event(name, start_time=start) for name, start in STARTS.items()]
    events += [event("mail", notes=["connecting", FAILURE]), *(event("order", notes=n) for n in ORDER)]
    (box.root / "events.ndjson").write_bytes(json_lines(events))
    with box.serving(box.root / "data"):
        box.run("append", box.root / "events.ndjson", "--application", "planox2").expect(0)
        yield


def ids(result):
    rows = [json.loads(line) for line in result.expect(0).stdout.splitlines()]
    return sorted(row["unique_id"] for row in rows if "unique_id" in row)


@pytest.mark.usefixtures("filled")
class TestSelecting:
    def test_all_four_commands_select_by_start_time(self, box):
        assert ids(box.run("search", *MARCH, "--json")) == ["first", "last"]
        assert ids(box.run("export", *MARCH, "--format", "ndjson")) == ["first", "last"]
        assert box.run("report", *MARCH, "--json").json["data"]["count"] == 2
        for query in ((), ("--query", "script:Nightly")):
            preview = box.run("erase", *MARCH, *query, "--dry-run", "--json").json
            assert preview["unique_ids"] == ["first", "last"]
            assert "2026-04-01" in preview["understood"]

    def test_a_relative_time_is_repeated_as_the_moment_that_the_cursor_has(self, box):
        done = box.run("search", "--since", "9000d", "--limit", "1").expect(0, "in place of 9000d")
        cursor, moment = (done.output.split(flag)[1].split()[0] for flag in ("--after ", "--since "))
        assert len(ids(box.run("search", "--since", moment, "--after", cursor, "--json"))) == 5

    @pytest.mark.parametrize(
        ("words", "text"),
        [
            (("erase", *MARCH, "--reason", "r"), "--at-most is missing"),
            (("erase", "april", *MARCH, "--reason", "r"), "cannot be combined"),
            (("erase", "--ids-from", "-", *MARCH, "--reason", "r"), "cannot be combined"),
            (("erase", "--since", "", "--query", "Nightly", "--dry-run"), "--since is empty"),
            (("erase", *MARCH, "--before", "2027-01-01", "--dry-run"), "more than once"),
            (("erase", "--before", "6m", "--dry-run"), "--before: 6m can mean minutes or months"),
            (("export", "--until", "2026-04-01"), "For a time, use --before"),
            (("export", "--complete", *MARCH, "--from", "1", "--out", "march.tar"), "takes one period"),
            (("report", "recorded", *MARCH), "use --filter recorded_since"),
        ],
    )
    def test_a_selection_that_could_mislead_is_refused(self, box, words, text):
        box.run(*words).expect(2, text)

    @pytest.mark.parametrize("command", [("search",), ("export",), ("report",), ("erase", "--dry-run")])
    def test_an_error_begins_with_the_flag_at_fault(self, box, command):
        box.run(*command, "--query", "(a").expect(1, "daybook: --query is not valid: at character 1")
        for flag in ("--since", "--before"):
            box.run(*command, flag, "soon").expect(1, f"daybook: {flag} has no valid time")

    def test_other_errors_end_with_their_status(self, box):
        assert box.run("history", "absent").expect(1).output.endswith("this text: daybook search absent\n")
        box.run("search", "--sort", "size").expect(1, "--sort is not valid: expected sequence")
        box.run("monitor", "create", "m", "--cron", "0 2").expect(1, "not valid: cron expressions have 5")
        box.run("verify", "absent.tar").expect(4, "there is no file or directory absent.tar")
        box.run("search", "--to", f"http://127.0.0.1:{box.port + 2}").expect(3, "cannot reach Daybook")

    def test_a_dry_run_keeps_the_status_in_its_json(self, box):
        (path := box.root / "bad.ndjson").write_bytes(json_lines([event("x", start_time="soon")]))
        words = ("append", path, "--application", "planox2", "--dry-run")
        box.run(*words).expect(1, "line 1: start_time has no valid time")
        box.run(*words, "--json").expect(1, '"refused":"invalid-param: start_time: not a time (')

    def test_an_empty_result_names_a_misspelled_application(self, box):
        for flags in (("--query", "application:planx2"), ("--filter", "application:planx2")):
            for command in ("search", "report"):
                box.run(command, *flags).expect(0, "there is no application planx2; did you mean planox2?")
        assert "warning" not in box.run("search", "--query", "application:PlanoX2 absent").output

    def test_the_problem_failed_and_the_start_yesterday_are_understood(self, box):
        failed, failing = (box.run("scripts", "--problem", name).expect(0) for name in ("failed", "failing"))
        assert failed.stdout == failing.stdout
        box.run("search", "--query", "started:yesterday").expect(0)

    def test_a_terminal_shows_why_a_run_failed(self, box):
        words = ("search", "--query", "outcome:failed")
        run_on_terminal(box, *words).expect(0, "  mail\n    error 1506: SMTP refused the login\n")
        assert box.run(*words).stdout.startswith("SEQUENCE  UNIQUE ID  REVISION")
        run_on_terminal(box, "search", "absent").expect(0, "No events match.")

    def test_a_terminal_shows_what_each_revision_changed(self, box):
        lines = run_on_terminal(box, "history", "order").expect(0).output.splitlines()
        second = next(number for number, line in enumerate(lines) if line.startswith("2 "))
        assert lines[second + 1] == "    price: 100 → 10"
        assert lines[second + 3 :] == ['    note: "checked"', '    customer.name: "Ada" → (removed)']
        assert len(box.run("history", "order").stdout.splitlines()) == 1 + len(ORDER)

    def test_an_erasure_by_start_time_leaves_the_other_events(self, box):
        box.run("erase", *MARCH, "--at-most", "1", "--reason", "r").expect(1, "nothing was erased")
        box.run("erase", *MARCH, "--at-most", "2", "--reason", "r").expect(0, "erased 2 unique_ids")
        assert ids(box.run("search", "--json")) == ["april", "february", "mail", "order"]


def test_requests_go_to_the_path_of_a_proxy(box):
    paths = []

    class Proxy(http.server.BaseHTTPRequestHandler):
        def do_GET(self):
            paths.append(self.path)
            self.send_error(404)

    (token := box.root / "token").write_text("secret")
    with http.server.HTTPServer(("127.0.0.1", box.port), Proxy) as proxy:
        threading.Thread(target=proxy.serve_forever, daemon=True).start()
        words = ("history", "a/b", "--token-file", token, "--to")
        done = box.run(*words, f"http://{box.address}/audit/daybook/")
        proxy.shutdown()
    done.expect(1, "the server responded with HTTP 404")
    assert paths == ["/audit/daybook/v1/events/a%2Fb?history=true"]
    for path in ("/api/v1", "/console/", "//", "/a b", "/a?b", "?a", "/v1/events", "/ping/key", "/a/../b", "/."):
        box.run(*words, f"http://{box.address}{path}").expect(2, "is not Daybook's address")
