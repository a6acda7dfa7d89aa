"""The summary of an `append` that gives up on one line while the server records later ones."""

import http.server
import json
import threading

import pytest
from support.ports import allocate
from support.program import HANG_SECONDS
from support.wire import ask, event

NOT_READY = b'{"code":503,"status":"not-ready","message":"A segment is damaged."}'


@pytest.fixture
def proxy(server):
    """The URL of a proxy that answers `not-ready` for the event called `damaged`."""

    class Handler(http.server.BaseHTTPRequestHandler):
        def do_POST(self):
            body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
            headers = [("Authorization", self.headers["Authorization"]), ("Content-Type", "application/x-ndjson")]
            response = ask(server.port, self.command, self.path, body, headers, HANG_SECONDS)
            answers = response.body.split(b"\n")
            for position, line in enumerate(body.splitlines()):
                if b'"damaged"' in line and b"expected_revision" not in line:
                    answers[position] = NOT_READY
            text = b"\n".join(answers)
            self.send_response(response.status)
            self.send_header("Preference-Applied", "handling=strict")
            if count := response.header("daybook-events"):
                self.send_header("Daybook-Events", count)
            self.send_header("Content-Length", str(len(text)))
            self.end_headers()
            self.wfile.write(text)

        do_GET = do_POST

        def log_message(self, *_):
            pass

    with http.server.ThreadingHTTPServer(("127.0.0.1", allocate(1)), Handler) as listener:
        threading.Thread(target=listener.serve_forever, daemon=True).start()
        yield f"http://127.0.0.1:{listener.server_port}"
        listener.shutdown()


def lines(*ids):
    return "".join(json.dumps(event(name)) + "\n" for name in ids)


@pytest.mark.parametrize(("flags", "next_line"), [((), 2), (("--anew", "2"), 1)])
def test_lines_behind_one_that_is_given_up_count_by_their_results(append, proxy, flags, next_line):
    append(lines("damaged", "known"))
    log = lines(f"before-{next_line}", "damaged", "known", f"after-{next_line}")
    summary = append(log, *flags, "--to", proxy, "--wait", "1", "--json", code=3).json
    counts = [summary[name] for name in ("recorded", "duplicates", "not_recorded", "next_line")]
    assert counts == [2, 1, 1, next_line]
    assert "0 recorded, 4 already there" in append(log).stdout


def test_an_erased_line_whose_substitute_was_never_sent_is_not_recorded(server, append, proxy):
    append(lines("gone"))
    server.run("erase", "gone", "--reason", "request", "--wait")
    done = append(lines("gone", "damaged"), "--anew", "2", "--to", proxy, "--wait", "1", "--json", code=3)
    assert done.json["not_recorded"] == 2
    assert "--anew 3" not in done.stderr
