"""Commands get past dead hosts within the few seconds that `daybook run` waits."""

import contextlib
import http.server
import socket
import subprocess
import threading

import pytest
from support.harness import until
from support.job_site import TIMEOUT, Site, finish, result
from support.outages import follower, paused

# Less than the timeout of one connection.
SHORT_WAIT = {"DAYBOOK_RUN_WAIT": "4"}


@pytest.fixture
def site(cluster, scratch, request):
    with Site(cluster, scratch / request.node.name) as site:
        yield site


@contextlib.contextmanager
def shared_name(site, port):
    """The variables for a name whose first host drops packets, and whose second one hangs."""
    with (
        socket.create_server(("127.0.0.3", port), backlog=0) as full,
        socket.create_connection(full.getsockname()),
        socket.create_server(("127.0.0.2", port)),
    ):
        yield site.fault("three-addresses") | {"DAYBOOK_TO": f"http://localhost:{port}"}


@contextlib.contextmanager
def failing_proxy(health_status):
    """It refuses everything but the health check, and closes after each response."""
    seen = []

    class Handler(http.server.BaseHTTPRequestHandler):
        def do_GET(self):
            seen.append((self.path, "Authorization" in self.headers))
            self.send_error(health_status if self.path == "/health/ready" else 503)

        def log_message(self, *_):
            pass

    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler) as server:
        threading.Thread(target=server.serve_forever, args=(0.02,), daemon=True).start()
        try:
            yield f"http://127.0.0.1:{server.server_port}", seen
        finally:
            server.shutdown()


class TestFailover:
    def test_a_run_gets_past_the_dead_addresses_of_one_name(self, cluster, site):
        with shared_name(site, cluster.port) as variables:
            assert result(site.run("job", ["true"], env=variables | SHORT_WAIT)) == (0, b"", b"")
        assert site.note("job")["exit_code"] == 0

    def test_a_run_gets_past_a_stalled_look_up_and_handshake(self, cluster, site):
        with socket.create_server(("127.0.0.1", 0)) as hung:
            port = hung.getsockname()[1]
            to = {"DAYBOOK_TO": f"http://localhost:{port},https://127.0.0.1:{port},{cluster.url}"}
            done = site.run("job", ["true"], env=to | SHORT_WAIT | site.fault("resolver"))
        assert result(done) == (0, b"", b"")
        assert site.note("job")["exit_code"] == 0

    @pytest.mark.parametrize("health", [404, 503])
    def test_gateways_that_all_fail_are_each_asked_once(self, cluster, health):
        with failing_proxy(health) as (first, seen), failing_proxy(health) as (second, also_seen):
            assert "503" in cluster.run("subscription", "list", "--to", f"{first},{second}", code=3).stderr
        assert [sum(has_token for _, has_token in each) for each in (seen, also_seen)] == [1, 1]

    def test_an_unready_gateway_gets_only_the_probe(self, cluster):
        with failing_proxy(503) as (url, seen):
            cluster.run("subscription", "list", "--to", f"{url},{cluster.url}")
            assert until(lambda: set(seen), TIMEOUT, "the proxy is probed") == {("/health/ready", False)}

    def test_a_run_outlasts_refusals_during_a_slow_election(self, cluster, site):
        cluster.restart("b", "--request-deadline-ms", "500")
        with shared_name(site, cluster.gateway_port("b")) as variables:
            wrapper = site.start("job", ["head", "-n1"], env=variables | {"DAYBOOK_RUN_WAIT": ""})
            until(lambda: site.revisions("job"), TIMEOUT, "the start is recorded")
            other = follower(cluster)
            with paused(cluster, cluster.leader()):
                with paused(cluster, other):
                    wrapper.stdin.write(b"\n")
                    wrapper.stdin.flush()
                    with pytest.raises(subprocess.TimeoutExpired):
                        wrapper.wait(2.5)
                assert result(finish(wrapper)) == (0, b"\n", b"")
        assert (site.note("job")["exit_code"], site.spooled()) == (0, [])
