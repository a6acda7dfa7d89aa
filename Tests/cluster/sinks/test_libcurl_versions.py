"""The oldest libcurl that the manual allows, and a new one. All other tests use the system's."""

from pathlib import Path

import pytest
from support.harness import ROOT
from support.outbound import Certificate, Endpoint, sending
from support.smtp_alerts import alerting, deliver, make_certificate
from support.smtp_mock import mock_server


@pytest.fixture(params=["libcurl-oldest", "libcurl-newest"])
def libraries(request):
    path = Path(ROOT, ".build", request.param, "lib").resolve()
    if not path.exists():
        pytest.skip(f"{request.param} is not installed")
    return str(path)


def test_a_sink_gets_events_by_https_only_with_a_trusted_certificate(scratch, libraries):
    root, stranger = Certificate.make(scratch, "root"), Certificate.make(scratch, "stranger")
    flags = ("--sink-allow", "127.0.0.1", "--sink-ca", root.pem)
    system = Certificate.make(scratch, "system")
    variables = {"LD_LIBRARY_PATH": libraries, "SSL_CERT_FILE": str(system.pem)}
    with (
        Endpoint(Certificate.make(scratch, "good", root, "IP:127.0.0.1").context()) as trusted,
        Endpoint(Certificate.make(scratch, "bad", stranger, "IP:127.0.0.1").context()) as untrusted,
        Endpoint(Certificate.make(scratch, "public", system, "IP:127.0.0.1").context()) as public,
        sending(scratch, *flags, sinks=["a", "b", "c"], **variables) as sender,
    ):
        sender.create("a", trusted.url())
        trusted.wait_for(sender.append("sent", 3))
        sender.create("b", untrusted.url())
        assert "certificate verify failed" in sender.failure("b")
        assert untrusted.requests == []
        sender.create("c", public.url())
        sender.succeed("sink", "test", "c")


def test_mail_is_sent_with_tls_and_a_login(start_cluster, scratch, libraries):
    (scratch / "login").write_text("daybook\nsecret\n")
    flags = ("--smtp-login-file", scratch / "login")
    with (
        mock_server(make_certificate(scratch / "tls"), "AUTH PLAIN") as mock,
        alerting(start_cluster, *mock.flags, *flags, environment={"LD_LIBRARY_PATH": libraries}) as server,
    ):
        deliver(server, "one")
        assert mock.logins == [("PLAIN", "\0daybook\0secret")]
        assert len(mock.messages) == 1
        assert f"{libraries}/libcurl.so" in Path(f"/proc/{server.pid()}/maps").read_text()
