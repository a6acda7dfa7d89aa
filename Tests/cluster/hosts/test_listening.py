"""Who reaches a server, by HTTP and by HTTPS. Each test has a network and an /etc/hosts of its own."""

import contextlib
import signal
import socket
import ssl

import pytest
from support.harness import BINARY, until
from support.machine import finished, own_network, require_namespaces
from support.program import Daybook, daybook
from support.wire import ask

NAME = "db1.example.test"
SHARED = "audit.example.test"
# This host's address for other hosts.
PUBLIC = "192.0.2.1"
PORT = 7400


@pytest.fixture
def serve(scratch):
    require_namespaces("--net", "--mount")
    (scratch / "hosts").write_text(f"127.0.0.1 localhost\n127.0.1.1 {NAME}\n")
    wrapper = ("--mount", "sh", "-c", 'mount --bind "$0" /etc/hosts && exec "$@"', scratch / "hosts", BINARY)
    with own_network(), contextlib.ExitStack() as servers:
        finished(["ip", "link", "set", "lo", "up"])
        finished(["ip", "address", "add", PUBLIC, "dev", "lo"])

        def start(*flags):
            servers.close()
            words = ("serve", "--data", scratch / "data", "--listen", f"{NAME}:{PORT}", *flags)
            server = servers.enter_context(Daybook(*wrapper, *words, binary="unshare"))
            until(lambda: "daybook serves" in server.said() or server.has_exited(), 60, "the server starts")
            assert not server.has_exited(), server.said()
            return server

        yield start


def plain(host):
    return ask(PORT, "GET", "/health/live", host=host)


def certificate(authority, name=NAME):
    context = ssl.create_default_context(cafile=authority)
    with context.wrap_socket(socket.create_connection((PUBLIC, PORT), 60), server_hostname=name) as stream:
        return stream.getpeercert(binary_form=True)


def test_the_own_name_means_all_addresses_with_tls_and_a_warning_without(serve, scratch):
    assert "other hosts cannot connect" in serve().said()
    with pytest.raises(ConnectionRefusedError):
        plain(PUBLIC)
    serve("--host-name", NAME, "--node-listen", f"{NAME}:{PORT + 1}")
    assert certificate(scratch / "data/tls/ca.pem")
    socket.create_connection((PUBLIC, PORT + 1), 60).close()


def test_a_proxy_keeps_the_public_port(serve):
    with socket.create_server((PUBLIC, PORT)):
        assert "other hosts cannot connect" in serve("--host-name", NAME).said()


def test_plain_http_is_served_to_those_who_had_it_and_explained_to_others(serve, scratch):
    own = scratch / "own"
    daybook("tls", "make-ca", "--dir", own)
    daybook("tls", "issue", "--dir", own, "--web", "--host", NAME)
    configured = ("--tls-certificate", next(own.glob("web*.pem")), "--tls-key", next(own.glob("web*.key")))
    for flags, local, remote in (
        (("--host-name", NAME), 200, 503),
        (("--host-name", NAME, "--insecure-plain-http"), 200, 200),
        (configured, 503, 503),
        ((*configured, "--host-name", NAME), 200, 503),
    ):
        serve(*flags)
        assert (plain("127.0.0.1").status, plain(PUBLIC).status) == (local, remote), flags
    assert b"Change http:// to https://" in plain(PUBLIC).body
    assert certificate(own / "ca.pem")


def test_a_reload_issues_a_missing_certificate_for_both_names(serve, scratch):
    server = serve("--host-name", NAME, "--shared-name", SHARED)
    authority = scratch / "data/tls/ca.pem"
    before = certificate(authority)
    (scratch / "data/tls/web.pem").unlink()
    server.process.send_signal(signal.SIGHUP)
    until(lambda: certificate(authority, SHARED) != before, 60, "the new certificate is served")
