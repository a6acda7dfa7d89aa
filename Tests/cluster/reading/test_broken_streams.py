"""No reader takes a stream that broke off for a whole one: with HTTP/1.0 and 1.1, and behind a plain nginx.

Readers take only their first bytes until the stream is broken. The network has small buffers, so the rest is unsent.
"""

import contextlib
import signal
import subprocess

import pytest
from support.cluster import TIMEOUT
from support.files import flip, segments
from support.harness import require, until
from support.machine import finished, own_network, require_namespaces
from support.nginx import nginx
from support.ports import allocate
from support.two_applications import api
from support.wire import event

EVENT_COUNT = 6_000
READS = (
    *("/v1/events", "/v1/events?follow=true", "/v1/erasures/matches?q=script:Nightly&part=0"),
    *(f"/v1/export?format={form}" for form in ("ndjson", "csv", "json", "tar")),
)
COMMANDS = (("replay",), ("export", "--format", "ndjson"), ("export", "--format", "csv"))
# nginx speaks HTTP/1.0 to the gateway by default. With a temporary file, it would read the whole stream at once.
PLAIN_NGINX = "proxy_max_temp_file_size 0; client_body_buffer_size 1m;"


class Site:
    def __init__(self, server, proxy, outer_proxy):
        self.server = server
        # The inner of two proxies ends a broken stream in order, so only a closing row tells.
        self.urls = [server.url, *(f"http://127.0.0.1:{port}" for port in (proxy, outer_proxy))]
        self.ways = {"1.0": ("--http1.0", server.url), "1.1": ("--http1.1", server.url), "nginx": ("--http1.1", self.urls[1])}

    def curl(self, way, target, token):
        version, url = self.ways[way]
        words = [require("curl"), "-sSfN", version, "-H", f"Authorization: Bearer {token}", url + target]
        return subprocess.Popen(words, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL)

    def requests(self):
        return [(way, target) for way in self.ways for target in READS]

    def command(self, words, url):
        variables = self.server.client_variables() | {"DAYBOOK_TO": url}
        return subprocess.Popen([self.server.binary, *words], env=variables, stdout=subprocess.PIPE)


@pytest.fixture(scope="class")
def site(start_cluster, scratch):
    require_namespaces("--net")
    with own_network():
        sizes = "for name in rmem wmem; do echo 16384 16384 16384 > /proc/sys/net/ipv4/tcp_$name; done"
        finished(["sh", "-ec", f"ip link set lo mtu 1500 up; {sizes}"])
        flags = ("--segment-bytes", "1048576", "--uncompressed-segments", "all", "--checkpoint-every-s", "1")
        server, proxy = start_cluster(serve=True, flags=flags), allocate(2)
        for first in range(0, EVENT_COUNT, 500):
            numbers = range(first, first + 500)
            server.append(event(f"{number:0250}", application="planox2", notes=["x" * 400]) for number in numbers)
        server.seal()
        until(lambda: server.view()[1].get("signed_events", 0) >= EVENT_COUNT, TIMEOUT, "the events are signed")
        (scratch / "outer").mkdir()
        with (
            nginx(scratch, proxy, server.port, settings=PLAIN_NGINX),
            nginx(scratch / "outer", proxy + 1, proxy, settings=PLAIN_NGINX),
        ):
            yield Site(server, proxy, proxy + 1)


@contextlib.contextmanager
def begun(processes):
    """Enters when each process has printed something."""
    with contextlib.ExitStack() as stack:
        for name, process in processes.items():
            stack.enter_context(process)
            stack.callback(process.kill)
            assert process.stdout.peek(1), name
        yield processes


def finish(process):
    output = process.stdout.read()
    return process.wait(TIMEOUT), output


class TestBrokenStreams:
    def test_every_streaming_route_is_tried(self, site):
        paths = site.server.call("GET", "/openapi.json")["paths"]
        streaming = {(method.upper(), path) for path in paths for method, item in paths[path].items() if item.get("x-streaming")}
        tried = {("GET", target.partition("?")[0]) for target in READS}
        assert {route for route in streaming if route[0] != "HEAD"} == tried

    def test_a_whole_stream_ends_without_an_error(self, site):
        for request in site.requests():
            if "follow" not in request[1]:
                with site.curl(*request, site.server.admin_token) as process:
                    code, output = finish(process)
                assert code == 0 and output.count(b"\n") >= EVENT_COUNT, request

    @pytest.mark.parametrize("cause", ["kill", "stop", "revocation"])
    def test_curl_fails(self, site, cause):
        server = site.server
        token = api(server, "tokens/create", kind="admin")["token"]
        with begun({request: site.curl(*request, token) for request in site.requests()}) as processes:
            if cause == "revocation":
                server.run("token", "revoke", token.split("_")[2])
            else:
                server.stop(1, signal.SIGKILL if cause == "kill" else signal.SIGTERM)
                server.restart()
            results = {request: finish(process) for request, process in processes.items()}
        broken = {request for request, (_, output) in results.items() if output.count(b"\n") < EVENT_COUNT}
        assert [request for request in broken if results[request][0] == 0] == []
        # After a revocation, the rows that the gateway has read already are still sent.
        assert broken if cause == "revocation" else broken == set(results)

    def test_commands_resume_after_a_kill(self, site):
        server = site.server
        with begun({(words, url): site.command(words, url) for words in COMMANDS for url in site.urls}) as processes:
            server.kill()
            server.restart()
            for name, process in processes.items():
                code, output = finish(process)
                assert (code, output.count(b"Nightly")) == (0, EVENT_COUNT), name

    def test_curl_and_commands_fail_at_damage(self, site):
        server = site.server
        server.stop()
        paths = segments(server.files())
        flip(paths[len(paths) // 2], 100_000)
        server.restart()
        processes = {request: site.curl(*request, server.admin_token) for request in site.requests() if request[1] == "GET"}
        for url in site.urls:
            processes |= {(words, url): site.command((*words, "--wait", "1"), url) for words in COMMANDS}
        for name, process in processes.items():
            with process:
                code, output = finish(process)
            assert code != 0 or output.count(b"\n") >= EVENT_COUNT, name
