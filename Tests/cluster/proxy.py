#!/usr/bin/env python3
"""Sinks, witnesses and Mandrill through Debian's tinyproxy: only when asked for, and with every event."""

import base64
import hashlib
import json
import subprocess
import sys
import tempfile
from pathlib import Path

from support.harness import BINARY, Suite, until
from support.mandrill import Mandrill
from support.outbound import OK, Certificate, Endpoint, Request, Tinyproxy, sending
from support.ports import allocate
from support.wire import equal, holds

LOGIN = ("daybook", "Proxy-Password_7")
BASIC = base64.b64encode(":".join(LOGIN).encode()).decode()


class Setup:
    """An authority, a certificate for this machine's names, and the file with the proxy's login."""

    def __init__(self, directory: Path) -> None:
        self.directory = directory
        self.authority = Certificate.make(directory, "authority")
        self.server = Certificate.make(directory, "server", self.authority, "IP:127.0.0.1,DNS:localhost")
        self.login = directory / "login"
        self.login.write_text("\n".join(LOGIN) + "\n")
        self.trust: tuple[str | Path, ...] = ("--sink-ca", self.authority.pem)
        self.allow = (*self.trust, "--sink-allow", "localhost", "--sink-allow", "127.0.0.1")

    def through(self, proxy: Tinyproxy) -> tuple[str | Path, ...]:
        return ("--outbound-proxy", proxy.url, "--outbound-proxy-login-file", self.login)


def every_event(setup: Setup) -> None:
    with (
        Endpoint(setup.server.context()) as receiver,
        Tinyproxy(setup.directory, [receiver.port], LOGIN) as proxy,
        # These variables would turn the proxy off.
        sending(
            setup.directory, *setup.allow, *setup.through(proxy), sinks=["hook"], no_proxy="*", NO_PROXY="*"
        ) as sender,
    ):
        sender.create("hook", receiver.url("localhost"), "--batch")
        names = sender.append("before", 600)
        receiver.wait_for(names)
        equal(set(proxy.requests), {f"CONNECT localhost:{receiver.port}"}, "what the proxy saw")
        # The proxy dies while the receiver has a request, whose response is lost.
        lost: list[str] = []

        def respond(request: Request) -> bytes:
            if not lost:
                proxy.kill()
                lost.extend(request.events)
            return OK

        receiver.respond = respond
        names += sender.append("during", 600)
        until(
            lambda: f"connect to the proxy 127.0.0.1:{proxy.port}" in sender.log(),
            60,
            "the log has the cause",
        )
        names += sender.append("down", 50)
        proxy.start()
        receiver.wait_for(names)
        equal(list(dict.fromkeys(receiver.events)), names, "the events, in order")
        holds(
            lost and all(receiver.events.count(name) >= 2 for name in lost), "an unanswered batch came once"
        )
        equal({request.peer for request in receiver.requests}, {Tinyproxy.SOURCE}, "who connected")
        until(lambda: sender.get("/v1/sinks")["sinks"][0]["behind"] == 0, 60, "the sink has caught up")
        shown = [sender.log(), sender.succeed("sink", "list"), json.dumps(sender.get("/v1/cluster"))]
        shown += [request.head for request in receiver.requests]
        equal([text for text in shown if LOGIN[1] in text or BASIC in text], [], "texts with the password")


def opt_in(setup: Setup) -> None:
    with (
        Endpoint(setup.server.context()) as secure,
        Endpoint() as plain,
        Tinyproxy(setup.directory, [secure.port, plain.port]) as proxy,
    ):
        names = ("http_proxy", "https_proxy", "HTTPS_PROXY", "all_proxy", "ALL_PROXY")
        variables = dict.fromkeys(names, proxy.url) | {"no_proxy": "", "NO_PROXY": ""}
        bypass = ("--outbound-proxy", proxy.url, "--outbound-proxy-bypass", "127.0.0.0/8")
        for flags in ((), bypass):
            with sending(
                setup.directory, *setup.allow, *flags, sinks=["secure", "plain"], **variables
            ) as sender:
                sender.create("secure", secure.url())
                sender.create("plain", plain.url("localhost"))
                for name in ("secure", "plain"):
                    sender.succeed("sink", "test", name)
        equal(
            [request.peer for request in secure.requests + plain.requests], ["127.0.0.1"] * 4, "who connected"
        )
        equal(proxy.requests, [], "what the proxy saw")


def address_check(setup: Setup) -> None:
    with (
        Endpoint(setup.server.context()) as receiver,
        Tinyproxy(setup.directory, [receiver.port], LOGIN) as proxy,
        sending(setup.directory, *setup.trust, *setup.through(proxy), sinks=["hook"]) as sender,
    ):
        sender.create("hook", receiver.url())
        said = sender.failure("hook")
        holds("127.0.0.1 is no public address" in said, said)
        equal((proxy.requests, receiver.connections), ([], 0), "requests and connections")


def refusals(setup: Setup) -> None:
    wrong = setup.directory / "wrong-login"
    wrong.write_text("daybook\nWrong-Password_8\n")
    with Endpoint(setup.server.context()) as receiver:
        for ports, login, expected in (
            ([receiver.port], (), "see --outbound-proxy-login-file"),
            ([receiver.port], ("--outbound-proxy-login-file", wrong), "see --outbound-proxy-login-file"),
            ([allocate(1)], ("--outbound-proxy-login-file", setup.login), "the proxy answered HTTP 403"),
        ):
            with (
                Tinyproxy(setup.directory, ports, LOGIN) as proxy,
                sending(
                    setup.directory, *setup.allow, "--outbound-proxy", proxy.url, *login, sinks=["hook"]
                ) as sender,
            ):
                sender.create("hook", receiver.url())
                sender.append("waits")
                until(lambda: expected in sender.succeed("sink", "list"), 60, f"the list has {expected}", 0.3)  # noqa: B023
                # A receiver's own 401 or 403 would pause the sink.
                row = sender.get("/v1/sinks")["sinks"][0]
                holds(row["state"] == "failing" and row["behind"] > 0, row)
                holds("-Password_" not in sender.log() + json.dumps(row), "a password is shown")
        equal(receiver.connections, 0, "connections")


def other_services(setup: Setup) -> None:
    public = b"\x04" + bytes(range(32))
    number = hashlib.sha256(b"witness.test\n" + public).hexdigest()[:8]
    key, rules = setup.directory / "mandrill-key", setup.directory / "rules"
    key.write_text("a-key\n")
    rules.write_text('from = daybook@example.com\nalert = notes contains "error" -> devs@example.com\n')
    with (
        Endpoint(setup.server.context()) as witness,
        Mandrill(allocate(1), setup.server.context()) as mandrill,
        Tinyproxy(setup.directory, [witness.port, mandrill.port], LOGIN) as proxy,
    ):
        witness.respond = lambda _: b"HTTP/1.1 403 Forbidden\r\nContent-Length: 11\r\n\r\nunknown log"
        flags: list[str | Path] = ["--mandrill-key-file", key, "--mandrill-endpoint", mandrill.url]
        flags += ["--mandrill-ca", setup.authority.pem, "--checkpoint-every-s", "1", "--witness"]
        flags += [f"witness.test+{number}+{base64.b64encode(public).decode()}@{witness.url(path='/w')}"]
        with sending(
            setup.directory, *flags, *setup.through(proxy), SSL_CERT_FILE=str(setup.authority.pem)
        ) as sender:
            sender.succeed("alert", "set", rules)
            sender.append("failed", notes=["error"])
            until(lambda: mandrill.posts, 60, "Mandrill has the mail")
            until(lambda: "HTTP 403: unknown log" in sender.log(), 60, "the witness's response is logged")
        holds(
            witness.requests[0].head.startswith("POST /w/add-checkpoint HTTP/1.1"), witness.requests[0].head
        )
        expected = {f"CONNECT 127.0.0.1:{port}" for port in (witness.port, mandrill.port)}
        equal(set(proxy.requests), expected, "what the proxy saw")


def flags_are_checked(setup: Setup) -> None:
    for flags, expected in (
        (
            ["--outbound-proxy", f"http://{':'.join(LOGIN)}@127.0.0.1:3128"],
            "belong in --outbound-proxy-login-file",
        ),
        (["--outbound-proxy", "socks5://127.0.0.1:1080"], "takes http://HOST:PORT"),
        (["--outbound-proxy-bypass", "localhost"], "require --outbound-proxy"),
        (["--outbound-proxy", "http://127.0.0.1:3128", "--outbound-proxy-bypass", "*"], "a domain such"),
    ):
        command = [BINARY, "config", "serve", "--data", str(setup.directory / "unused"), *flags]
        done = subprocess.run(command, capture_output=True, text=True, timeout=120, check=False)
        said = done.stdout + done.stderr
        holds(done.returncode == 2 and said.count(expected) == 1 and LOGIN[1] not in said, said)


def main() -> int:
    suite = Suite()
    with tempfile.TemporaryDirectory(prefix="daybook-") as directory:
        setup = Setup(Path(directory))
        for name, check in (
            (
                "every event arrives in order through a proxy that dies; its password is shown nowhere",
                every_event,
            ),
            ("variables name no proxy; exceptions and plain HTTP go directly", opt_in),
            ("a private address is refused before the proxy is asked", address_check),
            ("a proxy's refusal is named, and neither skips events nor pauses the sink", refusals),
            ("witnesses and Mandrill use the proxy", other_services),
            ("wrong flags are refused without repeating a password", flags_are_checked),
        ):
            with suite.check(name):
                check(setup)
    return int(suite.finish())


if __name__ == "__main__":
    sys.exit(main())
