import pytest
from support.exim import running_exim
from support.smtp_alerts import make_certificate


@pytest.fixture(scope="module")
def tls(tmp_path_factory):
    return make_certificate(tmp_path_factory.mktemp("alerts") / "tls")


@pytest.fixture(scope="class")
def login(scratch):
    """The flags for an SMTP login that Exim accepts."""
    (scratch / "login").write_text("daybook\nsecret\n")
    return "--smtp-login-file", str(scratch / "login")


@pytest.fixture(scope="class")
def exim(tls):
    with running_exim(tls) as running:
        yield running
