"""What the console and the command line say about reports while column files are missing."""

import contextlib
import http.server
import json
import os
import pty
import select
import threading
from datetime import UTC, datetime

import pytest
from playwright.sync_api import expect
from support.cluster import TIMEOUT
from support.console_accessibility import accessible
from support.harness import until
from support.ports import allocate
from support.program import HANG_SECONDS, Daybook
from support.small_disks import MIB, SmallDiskCluster
from support.wire import ask, event

SEGMENT_BYTES = 262_144
WATERMARK = 10 * SEGMENT_BYTES
NO_ROOM = "Reports are slow: Daybook is short of disk space to prepare events for counting (0% done)."
REPORTS = ("/v1/scripts", "/api/v1/audit_events_fmp/")

pytestmark = pytest.mark.cluster(
    kind=SmallDiskCluster,
    disk_bytes=32 * MIB,
    flags=("--segment-bytes", str(SEGMENT_BYTES)),
    small=(1,),
    nodes=1,
)


class Proxy:
    """Stands before the gateway. It holds reports back until `release`, and may rewrite responses."""

    def __init__(self):
        self.port = allocate(1)
        self.url = f"http://127.0.0.1:{self.port}"
        self.released = threading.Event()
        self.held = REPORTS
        self.status_count = 0
        self.rewrite = lambda _target, _response: None

    def release(self):
        self.released.set()


@pytest.fixture
def proxy(cluster):
    state = Proxy()

    class Handler(http.server.BaseHTTPRequestHandler):
        def do_POST(self):
            body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
            if self.path.startswith(state.held):
                state.released.wait(HANG_SECONDS)
            headers = [(name, self.headers[name]) for name in ("Authorization", "Content-Type", "Prefer")]
            headers = [(name, value) for name, value in headers if value]
            response = ask(cluster.gateway_port(), self.command, self.path, body, headers)
            content = response.body
            if self.path.startswith((*REPORTS, "/v1/cluster")):
                parsed = response.json
                state.rewrite(self.path, parsed)
                content = json.dumps(parsed).encode()
            state.status_count += self.path == "/v1/cluster"
            # A page that was left has cancelled its requests.
            with contextlib.suppress(ConnectionError):
                self.send_response(response.status)
                for name, value in response.headers:
                    if name in ("content-type", "preference-applied") or name.startswith("daybook-"):
                        self.send_header(name, value)
                self.send_header("Content-Length", str(len(content)))
                self.end_headers()
                self.wfile.write(content)

        do_GET = do_POST

        def log_message(self, *_):
            pass

    class Server(http.server.ThreadingHTTPServer):
        request_queue_size = 128

    with Server(("127.0.0.1", state.port), Handler) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        yield state
        state.release()
        server.shutdown()


def cut_short(target, response):
    if target.endswith("/counts"):
        response["data"] |= {"complete": False, "searched": {"events": 1, "of": 2}}
    elif target.startswith("/v1/scripts"):
        response["complete"] = False


def slow_reports(cluster):
    return cluster.status().get("slow_reports", {})


@pytest.fixture(scope="class")
def without_room(cluster):
    """Several segments, on a disk that has too little room for any column file."""
    start = datetime.now(UTC).strftime("%Y-%m-%dT%H:%M:%SZ")
    fields = {"application": "planox2", "start_time": start, "stop_time": start, "notes": ["x" * 2_000]}
    for first in range(0, 800, 50):
        cluster.append(event(f"e{number}", **fields) for number in range(first, first + 50))
    cluster.seal()

    def has_no_columns():
        cluster.leave_free(1, WATERMARK * 5 // 4)
        # Before the node has measured the disk again, the files may merely be unwritten.
        waiting = {"message": NO_ROOM, "percent": 0, "waits_for": "room"}
        return slow_reports(cluster) == waiting and not any(cluster.data().glob("*.columns"))

    until(has_no_columns, TIMEOUT, "the column files make room")


@pytest.mark.usefixtures("without_room")
class TestWhileFilesAreMissing:
    @pytest.mark.parametrize("words", [("report",), ("scripts", "--json"), ("search", "--count")])
    def test_a_command_that_waits_says_why_once(self, cluster, proxy, words, tmp_path):
        with (
            (tmp_path / "output").open("wb") as output,
            cluster.spawn(*words, "--to", proxy.url, token=cluster.token, stdout=output) as command,
        ):
            until(command.said, TIMEOUT, "the command gives a reason")
            proxy.release()
            assert command.wait() == 0
            assert command.said() == NO_ROOM + "\n"
        printed = (tmp_path / "output").read_text()
        assert "800" in printed
        assert "Reports are slow" not in printed

    @pytest.mark.parametrize("word", ["report", "scripts"])
    def test_an_incomplete_report_names_the_reason(self, cluster, proxy, word):
        proxy.release()
        proxy.rewrite = cut_short
        reason, warning = cluster.run(word, "--to", proxy.url, code=1).stderr.splitlines()
        assert reason == NO_ROOM
        assert "incomplete" in warning

    def test_a_terminal_shows_progress_on_a_line_that_goes(self, cluster, proxy):
        def progress(target, response):
            if target == "/v1/cluster":
                response["slow_reports"] = {"message": f"step {proxy.status_count}", "percent": 0}

        proxy.rewrite = progress
        master, slave = pty.openpty()
        shown = bytearray()

        def shows(text):
            if select.select([master], [], [], 0)[0]:
                shown.extend(os.read(master, 65_536))
            return text in shown

        environment = cluster.client_variables() | {"TERM": "xterm"}
        with Daybook("report", "--to", proxy.url, environment=environment, stderr=slave) as command:
            until(lambda: shows(b"\r\x1b[Kstep 0\r\x1b[Kstep 1"), TIMEOUT, "the line is drawn again")
            proxy.release()
            assert command.wait() == 0
        until(lambda: shows(b"") and shown.endswith(b"\r\x1b[K"), TIMEOUT, "the line is erased")
        assert b"\n" not in shown
        os.close(slave)
        os.close(master)

    @pytest.mark.parametrize("path", ["scripts", "events"])
    def test_a_page_says_why_only_while_it_waits(self, browsing, cluster, proxy, path):
        proxy.held = ("/v1/scripts", "/api/v1/audit_events_fmp/counts")
        with browsing.page(cluster.token) as page:
            page.goto(f"{proxy.url}/console/#/{path}")
            expect(page.locator("#slow-reports")).to_have_text(NO_ROOM)
            accessible(page, path, within="#slow-reports")
            browsing.take(page, f"slow-{path}")
            proxy.release()
            expect(page.locator("#slow-reports")).to_be_hidden()

    def test_an_incomplete_page_keeps_the_reason_until_it_is_left(self, browsing, cluster, proxy):
        proxy.release()
        proxy.rewrite = cut_short
        with browsing.page(cluster.token) as page:
            page.goto(f"{proxy.url}/console/#/scripts")
            expect(page.get_by_text("Not all runs could be read")).to_be_visible()
            expect(page.locator("#slow-reports")).to_have_text(NO_ROOM)
            browsing.take(page, "slow-incomplete")
            page.goto(f"{proxy.url}/console/#/cluster")
            expect(page.locator("#slow-reports")).to_be_hidden()


@pytest.mark.usefixtures("without_room")
class TestOnceThereIsRoom:
    def test_the_reason_goes_by_itself_and_a_slow_report_gets_none(self, browsing, cluster, proxy):
        proxy.release()
        proxy.rewrite = cut_short
        with browsing.page(cluster.token) as page:
            page.goto(f"{proxy.url}/console/#/scripts")
            expect(page.locator("#slow-reports")).to_have_text(NO_ROOM)
            cluster.make_room(1)
            until(lambda: not slow_reports(cluster), TIMEOUT, "the files are written")
            expect(page.locator("#slow-reports")).to_be_hidden()
        proxy.released.clear()
        proxy.rewrite = lambda _target, _response: None
        before = proxy.status_count
        with cluster.spawn("report", "--to", proxy.url) as command:
            until(lambda: proxy.status_count > before + 1, TIMEOUT, "the command asks for a reason")
            proxy.release()
            assert command.wait() == 0
            assert "Reports are slow" not in command.said()
