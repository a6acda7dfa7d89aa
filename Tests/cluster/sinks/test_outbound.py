"""The gateway's HTTP client: odd responses, kept connections, erasures, TLS, and a missing libcurl."""

import json
import socket
import threading

import pytest
from support.harness import until
from support.outbound import OK, Certificate, Endpoint, sending
from support.ports import allocate

ALLOW = ("--sink-allow", "127.0.0.1")
PRIVATE = "erika@example.com"
TARGET = "/a/../b//%7e?sig=x%2Fy&z={1}"
SUCCESSES = {
    "without-a-length-or-close-notify": b"HTTP/1.0 200 OK\r\n\r\n",
    "with-a-body-of-5-mb": b"HTTP/1.1 200 OK\r\nContent-Length: 5000000\r\n\r\n" + b"x" * 5_000_000,
    "after-interim-responses": b"HTTP/1.1 100 Continue\r\n\r\nHTTP/1.1 103 Hints\r\nA: b\r\n\r\n" + OK,
}
# The response, and what the failure says. OTHER stands for the URL of another receiver.
FAILURES = {
    "a-redirect": (
        b"HTTP/1.1 307 Moved\r\nLocation: OTHER\r\nContent-Length: 0\r\n\r\n",
        "redirects are not followed",
    ),
    "half-a-head": (b"HTTP/1.1 200 OK\r\nServer: x\r\n", ""),
    "an-interim-response-alone": (b"HTTP/1.1 100 Continue\r\n\r\n", ""),
    "a-head-without-an-end": (
        b"HTTP/1.1 200 OK\r\n" + (b"A: " + b"b" * 200 + b"\r\n") * 500,
        "bytes of headers",
    ),
    "not-http": (b"220 mail ready\r\n\r\n", "is not HTTP"),
}


@pytest.fixture(scope="class")
def root(scratch):
    return Certificate.make(scratch, "root")


@pytest.fixture(scope="class")
def certificate(scratch, root):
    return Certificate.make(scratch, "server", root, "IP:127.0.0.1,DNS:localhost")


@pytest.fixture(scope="class")
def stock(scratch, root):
    """Like Splunk's: a common name alone."""
    return Certificate.make(scratch, "SplunkServerDefaultCert", root)


@pytest.fixture(scope="class")
def issuing(scratch, root):
    return Certificate.make(scratch, "issuing", root)


@pytest.fixture(scope="class")
def issued(scratch, issuing):
    return Certificate.make(scratch, "issued", issuing, "IP:127.0.0.1")


@pytest.fixture(scope="class")
def sender(scratch, root):
    with sending(scratch, *ALLOW, "--sink-ca", root.pem, sinks=["hook"]) as started:
        yield started


@pytest.fixture(scope="class")
def receiver(sender, certificate):
    with Endpoint(certificate.context()) as endpoint:
        sender.create("hook", endpoint.url(path=TARGET))
        yield endpoint


class TestResponses:
    def test_requests_share_a_connection_keep_their_target_and_have_no_headers_of_libcurl(
        self, sender, receiver
    ):
        receiver.wait_for(sender.append("kept", 20, notes=["x" * 2_000]))
        # A new connection follows a timeout, which a busy machine can cause.
        assert receiver.connections < 5
        first, *headers = receiver.requests[0].head.splitlines()
        assert first == f"POST {TARGET} HTTP/1.1"
        found = sorted(line.partition(":")[0].lower() for line in headers if not line.startswith("webhook-"))
        assert found == ["content-length", "content-type", "host", "user-agent"]

    @pytest.mark.parametrize("name", SUCCESSES)
    def test_an_odd_200_is_a_success(self, sender, receiver, name):
        receiver.respond = lambda _: SUCCESSES[name]
        sender.succeed("sink", "test", "hook")
        receiver.wait_for(sender.append(name, 3))

    @pytest.mark.parametrize("name", FAILURES)
    def test_another_response_is_a_failure(self, sender, receiver, name):
        response, expected = FAILURES[name]
        with Endpoint() as other:
            receiver.respond = lambda _: response.replace(b"OTHER", other.url().encode())
            said = sender.failure("hook")
            assert expected in said
            assert "sig=" not in said
            assert other.connections == 0


def test_the_200_of_otlp_is_a_failure_if_its_body_breaks_off(sender):
    """That body may reject events."""
    with Endpoint() as otlp:
        otlp.respond = lambda _: b"HTTP/1.1 200 OK\r\ncontent-length: 9\r\n\r\n\x0a"
        sender.create("hook", otlp.url(), kind="otlp")
        assert "before the end of its body" in sender.failure("hook")


def test_a_413_that_arrives_while_the_body_is_sent_makes_the_batch_smaller(sender):
    receiver = Endpoint()
    # The request cannot fit into the buffers, so the 413 arrives while it is sent.
    receiver.listener.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 16_384)
    receiver.listener.setsockopt(socket.IPPROTO_TCP, socket.TCP_MAXSEG, 1_400)
    receiver.body_limit = 100_000
    with receiver:
        names = sender.append("large", 120, notes=["x" * 4_000], host_name="large")
        sender.create("hook", receiver.url(), "--batch", "--from", "0", "--filter", "host_name:large")
        receiver.wait_for(names)
        assert list(dict.fromkeys(receiver.events)) == names
        assert receiver.early_refusals > 0


def erase(sender):
    sender.succeed("erase", "--search", PRIVATE, "--at-most", "5", "--reason", "a request", "--wait")


def private_bodies(receiver):
    return [request.body for request in receiver.requests if PRIVATE.encode() in request.body]


def test_an_erasure_withdraws_a_request_whose_connection_is_being_made(sender, certificate):
    with Endpoint(certificate.context()) as receiver:
        receiver.is_open.clear()
        sender.create("hook", receiver.url())
        sender.append("connecting", notes=[PRIVATE])
        until(lambda: receiver.connections, 60, "the gateway connects")
        erase(sender)
        receiver.is_open.set()
        receiver.wait_for(sender.append("connected"))
        assert private_bodies(receiver) == []


def test_an_erasure_withdraws_the_repeat_of_a_request_on_a_new_connection(sender):
    """libcurl repeats a request by itself when a kept connection ends without a response."""
    erased = threading.Event()

    def respond(request):
        if PRIVATE.encode() not in request.body:
            return OK
        erased.wait(120)
        return b""

    with Endpoint() as receiver:
        receiver.respond = respond
        sender.create("hook", receiver.url())
        receiver.wait_for(sender.append("first"))
        receiver.wait_for(sender.append("repeated", notes=[PRIVATE]))
        erase(sender)
        before = private_bodies(receiver)
        erased.set()
        receiver.wait_for(sender.append("last"))
        assert private_bodies(receiver) == before


def expect_failure(sender, name, url, *expected):
    sender.create(name, url)
    said = sender.failure(name)
    for text in expected:
        assert text in said


def test_sink_ca_may_be_an_issuing_authority_and_adds_to_those_of_the_system(
    scratch, certificate, issuing, issued
):
    system = Certificate.make(scratch, "system")
    public = Certificate.make(scratch, "public", system, "IP:127.0.0.1")
    flags = (*ALLOW, "--sink-ca", issuing.pem)
    with (
        Endpoint(certificate.context()) as by_root,
        Endpoint(issued.context()) as by_issuing,
        Endpoint(public.context()) as by_system,
        sending(scratch, *flags, sinks=["a", "c"], SSL_CERT_FILE=str(system.pem)) as sender,
    ):
        sender.create("a", by_issuing.url())
        sender.create("c", by_system.url())
        names = sender.append("trusted", 3)
        for endpoint in (by_issuing, by_system):
            endpoint.wait_for(names)
        expect_failure(sender, "b", by_root.url(), "certificate verify failed", "issuing.pem", "--sink-ca")
        assert by_root.requests == []


def test_syslog_trusts_the_system_beside_sink_ca(scratch, root, certificate):
    flags = (*ALLOW, "--sink-ca", Certificate.make(scratch, "private").pem)
    with (
        socket.create_server(("127.0.0.1", 0)) as listener,
        sending(scratch, *flags, sinks=["a"], SSL_CERT_FILE=str(root.pem)) as sender,
    ):
        listener.settimeout(60)
        sender.create("a", f"tls://127.0.0.1:{listener.getsockname()[1]}", kind="syslog")
        [name] = sender.append("logged")
        plain = listener.accept()[0]
        plain.settimeout(60)
        with certificate.context().wrap_socket(plain, server_side=True) as connection:
            assert name.encode() in connection.recv(65_536)


def test_failures_name_their_cause_and_the_flag_that_helps(scratch, root, certificate, issued, stock):
    with (
        Endpoint(certificate.context()) as by_root,
        Endpoint(issued.context()) as by_issuing,
        Endpoint(stock.context()) as splunk,
        Endpoint(certificate.context(clients=root)) as demanding,
        Endpoint() as plain,
        sending(scratch, *ALLOW, sinks=["a"], SSL_CERT_FILE=str(root.pem)) as sender,
    ):
        sender.create("a", by_root.url())
        sender.succeed("sink", "test", "a")
        expect_failure(sender, "b", splunk.url(), "SplunkServerDefaultCert", "--sink-server-name")
        expect_failure(sender, "c", demanding.url(), "certificate required", "--sink-certificate")
        expect_failure(sender, "d", by_issuing.url(), "the system's certificate authorities", "--sink-ca")
        expect_failure(sender, "e", f"https://127.0.0.1:{allocate(1)}", "Connection refused")
        expect_failure(sender, "g", f"https://127.0.0.1:{sender.port}", "does not speak TLS")
        plain.is_open.clear()
        expect_failure(sender, "f", f"https://127.0.0.1:{plain.port}", "no connection in time")
        assert splunk.requests + demanding.requests + by_issuing.requests == []


def test_a_client_certificate_is_shown_and_another_name_expected_of_one_host_only(
    scratch, root, certificate, stock
):
    client = Certificate.make(scratch, "client", root, "DNS:gateway.test")
    flags = ["--sink-ca", root.pem, "--sink-certificate", client.pem, "--sink-key", client.key]
    flags += ["--sink-allow", "localhost", "--sink-server-name", "localhost=SplunkServerDefaultCert"]
    with (
        Endpoint(certificate.context()) as by_root,
        Endpoint(stock.context()) as splunk,
        Endpoint(certificate.context(clients=root)) as demanding,
        sending(scratch, *ALLOW, *flags, sinks=["a", "b"]) as sender,
    ):
        sender.create("a", demanding.url())
        sender.create("b", splunk.url("localhost"))
        names = sender.append("named")
        demanding.wait_for(names)
        splunk.wait_for(names)
        assert f"Host: localhost:{splunk.port}" in splunk.requests[0].head
        expect_failure(sender, "c", by_root.url("localhost"), "hostname mismatch")
        expect_failure(sender, "d", splunk.url(), "hostname mismatch")


@pytest.fixture
def broken_library(scratch):
    """The loader stops at the first file of the name, also if that is no library."""
    path = scratch / "libraries" / "libcurl.so.4"
    path.parent.mkdir()
    path.touch()
    return path


def findings(sender):
    return [finding["finding"] for finding in json.loads(sender.run("doctor", "--json")[1])["findings"]]


def test_without_libcurl_a_gateway_with_nothing_to_deliver_does_not_complain(scratch, broken_library):
    with sending(scratch, LD_LIBRARY_PATH=str(broken_library.parent)) as sender:
        sender.append("recorded")
        assert "libcurl" not in sender.log() + str(findings(sender))


def test_without_libcurl_a_gateway_with_a_sink_says_what_to_install_and_then_delivers(
    scratch, broken_library
):
    with (
        Endpoint() as receiver,
        sending(scratch, *ALLOW, sinks=["hook"], LD_LIBRARY_PATH=str(broken_library.parent)) as sender,
    ):
        until(lambda: "install libcurl4" in sender.log(), 60, "the log has the advice")
        sender.create("hook", receiver.url())
        names = sender.append("waiting", 3)
        until(
            lambda: "install libcurl4" in sender.succeed("sink", "list"), 60, "the list has the advice", 0.3
        )
        assert "gateway-lacks-libcurl" in findings(sender)
        broken_library.unlink()
        receiver.wait_for(names)
        assert "gateway-lacks-libcurl" not in findings(sender)
