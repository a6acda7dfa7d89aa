#!/usr/bin/env python3
"""The gateway's HTTP client: odd responses, kept connections, erasures, TLS, and a missing libcurl."""

import json
import socket
import sys
import tempfile
import threading
from pathlib import Path

from support.harness import Suite, until
from support.outbound import OK, Certificate, Endpoint, Request, Sender, sending
from support.ports import allocate
from support.wire import equal, holds

ALLOW = ("--sink-allow", "127.0.0.1")
PRIVATE = "erika@example.com"


def responses(suite: Suite, sender: Sender, server: Certificate) -> None:
    with Endpoint(server.context()) as receiver:
        target = "/a/../b//%7e?sig=x%2Fy&z={1}"
        sender.create("hook", receiver.url(path=target))
        with suite.check("requests share a connection, keep their target, and have no headers of libcurl"):
            names = sender.append("kept", 20, notes=["x" * 2_000])
            receiver.wait_for(names)
            # A new connection follows a timeout, which a busy machine can cause.
            holds(receiver.connections < 5, f"{receiver.connections} connections")
            first, *headers = receiver.requests[0].head.splitlines()
            equal(first, f"POST {target} HTTP/1.1", "the request line")
            found = sorted(
                line.partition(":")[0].lower() for line in headers if not line.startswith("webhook-")
            )
            equal(found, ["content-length", "content-type", "host", "user-agent"], "the headers")
        large = b"HTTP/1.1 200 OK\r\nContent-Length: 5000000\r\n\r\n" + b"x" * 5_000_000
        for name, response in (
            ("without a length or close_notify", b"HTTP/1.0 200 OK\r\n\r\n"),
            ("with a body of 5 MB", large),
            (
                "after interim responses",
                b"HTTP/1.1 100 Continue\r\n\r\nHTTP/1.1 103 Hints\r\nA: b\r\n\r\n" + OK,
            ),
        ):
            with suite.check(f"a 200 {name} is a success"):
                receiver.respond = lambda _, response=response: response  # type: ignore[misc]
                sender.succeed("sink", "test", "hook")
                receiver.wait_for(sender.append(name.split()[0], 3))
        with Endpoint() as other:
            moved = f"HTTP/1.1 307 Moved\r\nLocation: {other.url()}\r\nContent-Length: 0\r\n\r\n".encode()
            for name, response, expected in (
                ("a redirect", moved, "redirects are not followed"),
                ("half a head", b"HTTP/1.1 200 OK\r\nServer: x\r\n", ""),
                ("an interim response alone", b"HTTP/1.1 100 Continue\r\n\r\n", ""),
                (
                    "a head without an end",
                    b"HTTP/1.1 200 OK\r\n" + (b"A: " + b"b" * 200 + b"\r\n") * 500,
                    "bytes of headers",
                ),
                ("a response that is not HTTP", b"220 mail ready\r\n\r\n", "is not HTTP"),
            ):
                with suite.check(f"{name} is a failure"):
                    receiver.respond = lambda _, response=response: response  # type: ignore[misc]
                    said = sender.failure("hook")
                    holds(expected in said and "sig=" not in said, said)
                    equal(other.connections, 0, "connections to the redirect's target")
        sender.succeed("sink", "delete", "hook")
    with (
        suite.check("OTLP's 200 is a failure if its body, which may reject events, breaks off"),
        Endpoint() as otlp,
    ):
        otlp.respond = lambda _: b"HTTP/1.1 200 OK\r\ncontent-length: 9\r\n\r\n\x0a"
        sender.create("otlp", otlp.url(), kind="otlp")
        holds("before the end of its body" in sender.failure("otlp"), "another failure")
        sender.succeed("sink", "delete", "otlp")


def early_refusal(sender: Sender) -> None:
    receiver = Endpoint()
    # The request cannot fit into the buffers, so the 413 arrives while it is sent.
    receiver.listener.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 16_384)
    receiver.listener.setsockopt(socket.IPPROTO_TCP, socket.TCP_MAXSEG, 1_400)
    receiver.body_limit = 100_000
    with receiver:
        names = sender.append("large", 120, notes=["x" * 4_000], host_name="large")
        sender.create("small", receiver.url(), "--batch", "--from", "0", "--filter", "host_name:large")
        receiver.wait_for(names)
        equal(list(dict.fromkeys(receiver.events)), names, "the events")
        holds(receiver.early_refusals > 0, "no request was too large")
        sender.succeed("sink", "delete", "small")


def erase(sender: Sender) -> None:
    sender.succeed("erase", "--search", PRIVATE, "--at-most", "5", "--reason", "a request", "--wait")


def erasure_while_connecting(sender: Sender, server: Certificate) -> None:
    with Endpoint(server.context()) as receiver:
        receiver.is_open.clear()
        sender.create("slow", receiver.url())
        sender.append("connecting", notes=[PRIVATE])
        until(lambda: receiver.connections, 60, "the gateway connects")
        erase(sender)
        receiver.is_open.set()
        receiver.wait_for(sender.append("connected"))
        equal([r.body for r in receiver.requests if PRIVATE.encode() in r.body], [], "requests with the text")
        sender.succeed("sink", "delete", "slow")


def erasure_before_repeat(sender: Sender) -> None:
    """libcurl repeats a request by itself when a kept connection ends without a response."""
    erased = threading.Event()

    def respond(request: Request) -> bytes:
        if PRIVATE.encode() not in request.body:
            return OK
        erased.wait(120)
        return b""

    with Endpoint() as receiver:
        receiver.respond = respond
        sender.create("repeat", receiver.url())
        receiver.wait_for(sender.append("first"))
        receiver.wait_for(sender.append("repeated", notes=[PRIVATE]))
        erase(sender)
        count = sum(PRIVATE.encode() in request.body for request in receiver.requests)
        erased.set()
        receiver.wait_for(sender.append("last"))
        equal(sum(PRIVATE.encode() in request.body for request in receiver.requests), count, "copies")
        sender.succeed("sink", "delete", "repeat")


def expect_failure(sender: Sender, name: str, url: str, *expected: str) -> None:
    sender.create(name, url)
    said = sender.failure(name)
    holds(all(text in said for text in expected), f"{expected} in {said}")


def certificates(suite: Suite, directory: Path, root: Certificate, server: Certificate) -> None:
    issuing = Certificate.make(directory, "issuing", root)
    issued = Certificate.make(directory, "issued", issuing, "IP:127.0.0.1")
    # Like Splunk's: a common name alone.
    stock = Certificate.make(directory, "SplunkServerDefaultCert", root)
    client = Certificate.make(directory, "client", root, "DNS:gateway.test")
    with (
        Endpoint(server.context()) as by_root,
        Endpoint(issued.context()) as by_issuing,
        Endpoint(stock.context()) as splunk,
        Endpoint(server.context(clients=root)) as demanding,
        Endpoint() as plain,
    ):
        with (
            suite.check("--sink-ca may be an issuing authority, and is the only one that is trusted"),
            sending(
                directory, *ALLOW, "--sink-ca", issuing.pem, sinks=["a"], SSL_CERT_FILE=str(root.pem)
            ) as sender,
        ):
            sender.create("a", by_issuing.url())
            sender.succeed("sink", "test", "a")
            expect_failure(
                sender, "b", by_root.url(), "certificate verify failed", "issuing.pem", "--sink-ca"
            )
        with (
            suite.check("failures name their cause, and the flag that helps"),
            sending(directory, *ALLOW, sinks=["a"], SSL_CERT_FILE=str(root.pem)) as sender,
        ):
            sender.create("a", by_root.url())
            sender.succeed("sink", "test", "a")
            expect_failure(sender, "b", splunk.url(), "SplunkServerDefaultCert", "--sink-server-name")
            expect_failure(sender, "c", demanding.url(), "certificate required", "--sink-certificate")
            expect_failure(sender, "d", by_issuing.url(), "the system's authorities", "--sink-ca")
            expect_failure(sender, "e", f"https://127.0.0.1:{allocate(1)}", "Connection refused")
            expect_failure(sender, "g", f"https://127.0.0.1:{sender.port}", "does not speak TLS")
            plain.is_open.clear()
            expect_failure(sender, "f", f"https://127.0.0.1:{plain.port}", "no connection in time")
            equal(splunk.requests + demanding.requests + by_issuing.requests[1:], [], "requests")
        flags = ["--sink-ca", root.pem, "--sink-certificate", client.pem, "--sink-key", client.key]
        flags += ["--sink-allow", "localhost", "--sink-server-name", "localhost=SplunkServerDefaultCert"]
        with (
            suite.check("a client certificate is shown, and another name expected of one host only"),
            sending(directory, *ALLOW, *flags, sinks=["a", "b"]) as sender,  # type: ignore[arg-type]
        ):
            sender.create("a", demanding.url())
            sender.create("b", splunk.url("localhost"))
            names = sender.append("named")
            demanding.wait_for(names)
            splunk.wait_for(names)
            holds(f"Host: localhost:{splunk.port}" in splunk.requests[0].head, splunk.requests[0].head)
            expect_failure(sender, "c", by_root.url("localhost"), "hostname mismatch")
            expect_failure(sender, "d", splunk.url(), "hostname mismatch")


def missing_library(suite: Suite, directory: Path) -> None:
    # The loader stops at the first file of the name, also if that is no library.
    broken = directory / "libraries" / "libcurl.so.4"
    broken.parent.mkdir()
    broken.touch()

    def findings(sender: Sender) -> list[str]:
        return [finding["finding"] for finding in json.loads(sender.run("doctor", "--json")[1])["findings"]]

    with (
        suite.check("without libcurl a gateway with nothing to deliver runs, and does not complain"),
        sending(directory, LD_LIBRARY_PATH=str(broken.parent)) as sender,
    ):
        sender.append("recorded")
        holds("libcurl" not in sender.log() + str(findings(sender)), sender.log())
    with (
        suite.check("one with a sink says what to install, and delivers once that is done"),
        Endpoint() as receiver,
        sending(directory, *ALLOW, sinks=["hook"], LD_LIBRARY_PATH=str(broken.parent)) as sender,
    ):
        until(lambda: "install libcurl4" in sender.log(), 60, "the log has the advice")
        sender.create("hook", receiver.url())
        names = sender.append("waiting", 3)
        until(
            lambda: "install libcurl4" in sender.succeed("sink", "list"), 60, "the list has the advice", 0.3
        )
        holds("gateway-lacks-libcurl" in findings(sender), "the doctor does not know")
        broken.unlink()
        receiver.wait_for(names)
        holds("gateway-lacks-libcurl" not in findings(sender), "the doctor still complains")


def main() -> int:
    suite = Suite()
    with tempfile.TemporaryDirectory(prefix="daybook-") as name:
        directory = Path(name)
        root = Certificate.make(directory, "root")
        server = Certificate.make(directory, "server", root, "IP:127.0.0.1,DNS:localhost")
        sinks = ["hook", "otlp", "small", "slow", "repeat"]
        with sending(directory, *ALLOW, "--sink-ca", root.pem, sinks=sinks) as sender:
            responses(suite, sender, server)
            with suite.check("a 413 that arrives while the body is sent makes the batch smaller"):
                early_refusal(sender)
            with suite.check("an erasure withdraws a request whose connection is being made"):
                erasure_while_connecting(sender, server)
            with suite.check("an erasure withdraws the repeat of a request on a new connection"):
                erasure_before_repeat(sender)
        certificates(suite, directory, root, server)
        missing_library(suite, directory)
    return int(suite.finish())


if __name__ == "__main__":
    sys.exit(main())
