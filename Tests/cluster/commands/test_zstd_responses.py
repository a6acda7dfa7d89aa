"""Commands ask for zstd beyond loopback, and take a compressed response only as far as it is whole."""

import contextlib
import http.server
import resource
import struct
import subprocess
import threading

import pytest
from support.machine import finished, own_network, require_namespaces
from support.program import BINARY, daybook, with_variables

ROWS = [b'{"sequence":%d}\n' % number for number in range(3)]
TOKEN = {"DAYBOOK_TOKEN": "secret"}
# The magic number, no flags, and a window of 128 KiB (RFC 8878).
FRAME_HEADER = b"\x28\xb5\x2f\xfd\x00\x38"


def block(content, is_last=False, repeats=None):
    """A raw block, or one of a repeated byte."""
    kind, size = (1, repeats) if repeats else (0, len(content))
    return struct.pack("<I", size << 3 | kind << 1 | is_last)[:3] + content


def frame(content):
    return FRAME_HEADER + block(content, is_last=True)


@contextlib.contextmanager
def gateway(*bodies, host="127.0.0.1"):
    """Sends the parts of one body for each request, and ends it in order. Yields its URL and the requests."""
    requests = []

    class Handler(http.server.BaseHTTPRequestHandler):
        def do_GET(self):
            requests.append((self.path, self.headers["Accept-Encoding"]))
            self.send_response(200)
            self.send_header("Preference-Applied", "handling=strict")
            self.send_header("Content-Encoding", "zstd")
            self.end_headers()
            with contextlib.suppress(ConnectionError):
                self.wfile.writelines(bodies[min(len(requests), len(bodies)) - 1])

        def log_message(self, *_):
            pass

    with http.server.ThreadingHTTPServer((host, 0), Handler) as server:
        threading.Thread(target=server.serve_forever, args=(0.02,), daemon=True).start()
        try:
            yield f"http://{host}:{server.server_port}", requests
        finally:
            server.shutdown()


@pytest.mark.parametrize(("host", "accepted"), [("127.0.0.1", None), ("192.0.2.1", "zstd")])
def test_zstd_is_asked_for_only_beyond_loopback(host, accepted):
    require_namespaces("--net")
    with own_network():
        finished(["sh", "-ec", "ip link set lo up; ip address add 192.0.2.1/32 dev lo"])
        with gateway([frame(row) for row in ROWS], host=host) as (url, requests):
            assert daybook("replay", "--to", url, environment=TOKEN, text=False).stdout == b"".join(ROWS)
    assert [coding for _, coding in requests] == [accepted]


@pytest.mark.parametrize(
    "end",
    [b"", block(ROWS[1][:5]), block(ROWS[1])[:2], b"\xff" * 8],
    ids=["row", "in-row", "in-block", "damaged"],
)
def test_a_replay_resumes_after_the_last_whole_row_of_an_unfinished_frame(end):
    with gateway([frame(ROWS[0]), FRAME_HEADER + end], [frame(ROWS[1] + ROWS[2])]) as (url, requests):
        assert daybook("replay", "--to", url, environment=TOKEN, text=False).stdout == b"".join(ROWS)
    assert len(requests) == 2 and "from=1" in requests[1][0]


def test_a_cut_response_is_not_taken_as_whole():
    with gateway([FRAME_HEADER + block(b"{}")]) as (url, _):
        assert "cut short" in daybook("status", "--json", "--to", url, environment=TOKEN, code=3).stderr


@pytest.mark.parametrize("words", [("status",), ("replay", "--wait", "0")])
def test_decompressed_bytes_are_limited(words):
    """64 KB on the line stand for 2 GiB, which is more than the command may allocate."""

    def limit_memory():
        resource.setrlimit(resource.RLIMIT_DATA, (1 << 30, 1 << 30))

    with gateway([FRAME_HEADER + block(b"x", repeats=1 << 17) * (1 << 14)]) as (url, _):
        done = daybook(*words, "--to", url, environment=TOKEN, code=3, preexec_fn=limit_memory)
    assert "is larger than" in done.stderr


def test_a_follower_prints_a_row_before_its_frame_ends():
    is_printed = threading.Event()

    def body():
        yield FRAME_HEADER + block(ROWS[0])
        has_waited_in_vain = not is_printed.wait(60)
        yield block(b"" if has_waited_in_vain else ROWS[1], is_last=True)

    with gateway(body()) as (url, _):
        words = [BINARY, "replay", "--follow", "--until", "2", "--to", url]
        with subprocess.Popen(words, env=with_variables(TOKEN), stdout=subprocess.PIPE) as process:
            assert process.stdout.readline() == ROWS[0]
            is_printed.set()
            assert process.stdout.read() == ROWS[1]
