"""Responses with extreme numbers, or pages that never end, do not crash or hang the command line."""

import contextlib
import http.server
import json
import re
import threading

import pytest
from support.dated_backups import undated
from support.sandbox import expect_no_crash
from support.wire import ask, event, json_lines

LARGEST = 2**64 - 1
NUMBERS = (0, -(2**63), 2**63 - 1, LARGEST, "1e999", '"nan"', "null")
# A client that is still asking after so many requests would never stop.
REQUEST_LIMIT = 50
COMMANDS = (
    "status",
    "doctor",
    "member list",
    "upgrade status",
    "token index",
    "history run",
    "search Nightly",
    "replay --wait 0",
    "export --wait 0",
    "compact --dry-run",
    "retention show",
    "erase --search Nightly --dry-run",
    "report",
    "report slowest",
    "report hours",
    "report recorded",
)
ROW = {"unique_id": "run", "sequence": 5}
NODE = {"id": 1, "reachable": True}
# Members that a healthy cluster does not send: a command, the body of every response, and the exit code.
CASES = {
    "a takeover of 2^64-1 bytes": (
        "doctor",
        {
            "serves": True,
            "nodes": [NODE | {"takeover": {"fetched_bytes": LARGEST, "total_bytes": 2**63 - 1}}],
        },
        1,
    ),
    "a full disk of 2^64-1 bytes": (
        "doctor",
        {"serves": True, "nodes": [NODE | {"disk_low": True, "disk_free_bytes": LARGEST}]},
        1,
    ),
    "repairs that overflow": (
        "doctor",
        {"serves": True, "nodes": [NODE | {"repaired_chunks": LARGEST, "repaired_entries": 1}]},
        1,
    ),
    "a negative count of names": (
        "status",
        {"access": {"administrators": {"first": ["a"], "count": -(2**63)}}},
        3,
    ),
    "search progress that overflows": ("search", {"data": {"searched": {"events": 2**63 - 1, "of": 1}}}, 0),
    "erased events that overflow": (
        "erase --filter host_name:a --at-most 2 --reason r",
        [ROW | {"results": [{"outcome": "erased", "events": LARGEST}] * 2}, ROW | {"unique_id": "other"}],
        0,
    ),
    "a row with the last sequence": ("replay --wait 0", [ROW | {"sequence": LARGEST}], 3),
    "an export whose sequences fall": ("export --wait 0", [ROW, ROW | {"sequence": 1}], 3),
    "an export with a number for a time": ("export --wait 0", [{"recorded_at": 5} | ROW], 3),
}
ENDLESS = {
    "search": {"data": {"results": [], "next": "same"}},
    "search --count": {"data": {"count": 0, "next": "same"}},
    "token index": {"data": {"results": [], "next": "same"}},
    "hold list": {"holds": [ROW], "more": True},
    "compact --dry-run": {"segments": [], "effect": {}, "next": 0},
}


class Stub(http.server.ThreadingHTTPServer):
    """Responds with what `respond(method, target, body, headers)` returns, and counts the requests."""

    respond = None
    requests = 0


class Responder(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        headers = [
            (name, self.headers[name]) for name in ("Authorization", "Content-Type") if name in self.headers
        ]
        self.server.requests += 1
        status, response = self.server.respond(self.command, self.path, body, headers)
        self.send_response(status if self.server.requests < REQUEST_LIMIT else 400)
        self.send_header("Preference-Applied", "handling=strict")
        self.send_header("Daybook-Until", str(LARGEST))
        self.send_header("Content-Length", str(len(response)))
        self.end_headers()
        with contextlib.suppress(ConnectionError):
            self.wfile.write(response)

    do_POST = do_GET

    def log_message(self, *_):
        pass


def fixed(body):
    """Rows are for a GET; a POST gets the first of them."""
    rows = body if isinstance(body, list) else [body]
    lines = [json.dumps(row, separators=(",", ":")).encode() + b"\n" for row in rows]
    return lambda method, *_: (200, b"".join(lines) if method == "GET" else lines[0])


def with_numbers(port, number):
    """Passes requests on to the server, and replaces every number in its responses."""

    def respond(*request):
        response = ask(port, *request, timeout=120)
        return response.status, re.sub(rb'(?<=":)-?[\d.]+(?=[,}])', str(number).encode(), response.body)

    return respond


@pytest.fixture(scope="class")
def run(box):
    """Runs a command whose gateway is a stub. A real server with some events is at `box.port`."""
    with box.serving(box.root / "data"), Stub(("127.0.0.1", box.port + 1), Responder) as stub:
        events = [event("run"), event("run", stop_time="2026-11-24T04:00:00Z"), event("other")]
        (box.root / "events.ndjson").write_bytes(json_lines(events))
        box.run("append", box.root / "events.ndjson").expect(0)
        box.run("backup", undated(box.root / "backup")).expect(0)

        def run_command(command, respond):
            stub.respond, stub.requests = respond, 0
            result = box.run(*command.split(), "--to", f"http://127.0.0.1:{stub.server_port}")
            assert 0 < stub.requests < REQUEST_LIMIT, str(result)
            return result

        threading.Thread(target=stub.serve_forever, daemon=True).start()
        yield run_command
        stub.shutdown()


class TestBadResponses:
    @pytest.mark.parametrize("command", COMMANDS)
    def test_extreme_numbers_do_not_crash_a_command(self, box, run, command):
        expect_no_crash([(number, run(command, with_numbers(box.port, number))) for number in NUMBERS])

    @pytest.mark.parametrize("case", CASES)
    def test_an_impossible_response_gives_the_right_exit_code(self, run, case):
        command, body, code = CASES[case]
        run(command, fixed(body)).expect(code)

    @pytest.mark.parametrize("command", ENDLESS)
    def test_a_command_stops_at_a_page_that_repeats(self, run, command):
        run(command, fixed(ENDLESS[command])).expect(3, "same page")
