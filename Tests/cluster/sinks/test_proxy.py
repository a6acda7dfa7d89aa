"""Sinks, witnesses and Mandrill through Debian's tinyproxy: only when asked for, and with every event."""

import base64
import hashlib
import json

import pytest
from support.harness import until
from support.mandrill import Mandrill
from support.outbound import OK, Certificate, Endpoint, Tinyproxy, sending
from support.ports import allocate
from support.program import daybook

LOGIN = ("daybook", "Proxy-Password_7")
BASIC = base64.b64encode(":".join(LOGIN).encode()).decode()


class Site:
    """An authority, a certificate for this machine's names, and the file with the proxy's login."""

    def __init__(self, directory):
        self.directory = directory
        self.authority = Certificate.make(directory, "authority")
        self.server = Certificate.make(directory, "server", self.authority, "IP:127.0.0.1,DNS:localhost")
        self.login = directory / "login"
        self.login.write_text("\n".join(LOGIN) + "\n")
        self.trust = ("--sink-ca", self.authority.pem)
        self.allow = (*self.trust, "--sink-allow", "localhost", "--sink-allow", "127.0.0.1")

    def through(self, proxy):
        return ("--outbound-proxy", proxy.url, "--outbound-proxy-login-file", self.login)


@pytest.fixture
def site(scratch):
    return Site(scratch)


def test_every_event_arrives_in_order_through_a_proxy_that_dies_and_its_password_is_not_shown(site):
    with (
        Endpoint(site.server.context()) as receiver,
        Tinyproxy(site.directory, [receiver.port], LOGIN) as proxy,
        # These variables would turn the proxy off.
        sending(
            site.directory, *site.allow, *site.through(proxy), sinks=["hook"], no_proxy="*", NO_PROXY="*"
        ) as sender,
    ):
        sender.create("hook", receiver.url("localhost"), "--batch")
        names = sender.append("before", 600)
        receiver.wait_for(names)
        assert set(proxy.requests) == {f"CONNECT localhost:{receiver.port}"}
        # The proxy dies while the receiver has a request, whose response is lost.
        lost = []

        def respond(request):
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
        assert list(dict.fromkeys(receiver.events)) == names
        assert lost and all(receiver.events.count(name) >= 2 for name in lost)
        assert {request.peer for request in receiver.requests} == {Tinyproxy.SOURCE}
        until(lambda: sender.get("/v1/sinks")["sinks"][0]["behind"] == 0, 60, "the sink has caught up")
        shown = [sender.log(), sender.succeed("sink", "list"), json.dumps(sender.get("/v1/cluster"))]
        shown += [request.head for request in receiver.requests]
        assert [text for text in shown if LOGIN[1] in text or BASIC in text] == []


def test_variables_name_no_proxy_and_exceptions_and_plain_http_go_directly(site):
    with (
        Endpoint(site.server.context()) as secure,
        Endpoint() as plain,
        Tinyproxy(site.directory, [secure.port, plain.port]) as proxy,
    ):
        names = ("http_proxy", "https_proxy", "HTTPS_PROXY", "all_proxy", "ALL_PROXY")
        variables = dict.fromkeys(names, proxy.url) | {"no_proxy": "", "NO_PROXY": ""}
        bypass = ("--outbound-proxy", proxy.url, "--outbound-proxy-bypass", "127.0.0.0/8")
        for flags in ((), bypass):
            with sending(
                site.directory, *site.allow, *flags, sinks=["secure", "plain"], **variables
            ) as sender:
                sender.create("secure", secure.url())
                sender.create("plain", plain.url("localhost"))
                for name in ("secure", "plain"):
                    sender.succeed("sink", "test", name)
        assert [request.peer for request in secure.requests + plain.requests] == ["127.0.0.1"] * 4
        assert proxy.requests == []


def test_a_private_address_is_refused_before_the_proxy_is_asked(site):
    with (
        Endpoint(site.server.context()) as receiver,
        Tinyproxy(site.directory, [receiver.port], LOGIN) as proxy,
        sending(site.directory, *site.trust, *site.through(proxy), sinks=["hook"]) as sender,
    ):
        sender.create("hook", receiver.url())
        said = sender.failure("hook")
        assert "127.0.0.1 is no public address" in said
        assert (proxy.requests, receiver.connections) == ([], 0)


def test_the_refusal_of_a_proxy_is_named_and_neither_skips_events_nor_pauses_the_sink(site):
    wrong = site.directory / "wrong-login"
    wrong.write_text("daybook\nWrong-Password_8\n")
    with Endpoint(site.server.context()) as receiver:
        for ports, login, expected in (
            ([receiver.port], (), "see --outbound-proxy-login-file"),
            ([receiver.port], ("--outbound-proxy-login-file", wrong), "see --outbound-proxy-login-file"),
            ([allocate(1)], ("--outbound-proxy-login-file", site.login), "the proxy answered HTTP 403"),
        ):
            with (
                Tinyproxy(site.directory, ports, LOGIN) as proxy,
                sending(
                    site.directory, *site.allow, "--outbound-proxy", proxy.url, *login, sinks=["hook"]
                ) as sender,
            ):
                sender.create("hook", receiver.url())
                sender.append("waits")
                until(lambda: expected in sender.succeed("sink", "list"), 60, f"the list has {expected}", 0.3)  # noqa: B023
                # A receiver's own 401 or 403 would pause the sink.
                row = sender.get("/v1/sinks")["sinks"][0]
                assert row["state"] == "failing" and row["behind"] > 0
                assert "-Password_" not in sender.log() + json.dumps(row)
        assert receiver.connections == 0


def test_witnesses_and_mandrill_use_the_proxy(site):
    public = b"\x04" + bytes(range(32))
    number = hashlib.sha256(b"witness.test\n" + public).hexdigest()[:8]
    key, rules = site.directory / "mandrill-key", site.directory / "rules"
    key.write_text("a-key\n")
    rules.write_text('from = daybook@example.com\nalert = notes contains "error" -> devs@example.com\n')
    with (
        Endpoint(site.server.context()) as witness,
        Mandrill(allocate(1), site.server.context()) as mandrill,
        Tinyproxy(site.directory, [witness.port, mandrill.port], LOGIN) as proxy,
    ):
        witness.respond = lambda _: b"HTTP/1.1 403 Forbidden\r\nContent-Length: 11\r\n\r\nunknown log"
        flags = ["--mandrill-key-file", key, "--mandrill-endpoint", mandrill.url]
        flags += ["--mandrill-ca", site.authority.pem, "--checkpoint-every-s", "1", "--witness"]
        flags += [f"witness.test+{number}+{base64.b64encode(public).decode()}@{witness.url(path='/w')}"]
        with sending(
            site.directory, *flags, *site.through(proxy), SSL_CERT_FILE=str(site.authority.pem)
        ) as sender:
            sender.succeed("alert", "set", rules)
            sender.append("failed", notes=["error"])
            until(lambda: mandrill.posts, 60, "Mandrill has the mail")
            until(lambda: "HTTP 403: unknown log" in sender.log(), 60, "the witness's response is logged")
        assert witness.requests[0].head.startswith("POST /w/add-checkpoint HTTP/1.1")
        expected = {f"CONNECT 127.0.0.1:{port}" for port in (witness.port, mandrill.port)}
        assert set(proxy.requests) == expected


def test_wrong_flags_are_refused_without_repeating_a_password(scratch):
    address = f"127.0.0.1:{allocate(1)}"
    for flags, expected in (
        (
            ["--outbound-proxy", f"http://{':'.join(LOGIN)}@{address}"],
            "belong in --outbound-proxy-login-file",
        ),
        (["--outbound-proxy", f"socks5://{address}"], "takes http://HOST:PORT"),
        (["--outbound-proxy-bypass", "localhost"], "require --outbound-proxy"),
        (["--outbound-proxy", f"http://{address}", "--outbound-proxy-bypass", "*"], "a domain such"),
    ):
        said = daybook("config", "serve", "--data", scratch / "unused", *flags, code=2).output
        assert said.count(expected) == 1
        assert LOGIN[1] not in said
