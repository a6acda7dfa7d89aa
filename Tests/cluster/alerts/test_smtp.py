"""Alerts by SMTP where libcurl's defaults would be wrong: logins, TLS, refusals, tokens. See also test_exim.py."""

import email
import re
from email.policy import default
from pathlib import Path

import pytest
from support.harness import until
from support.program import daybook
from support.smtp_alerts import (
    DEVELOPERS,
    alert,
    alerting,
    deliver,
    failures,
    make_certificate,
    owed,
    refusal,
)
from support.smtp_mock import HANG_UP, SILENCE, mock_server, token_endpoint

INSECURE = "--insecure-plain-mail"
SECRET = "a&b=c+ü~secret"
NO_LOGIN = "the server offers no login by PLAIN or LOGIN"
REFUSED_STARTTLS = {"STARTTLS": "454 4.7.0 not now"}


def test_plain_is_chosen_and_a_silent_quit_does_not_hold_the_mail_back(start_cluster, tls, login):
    with (
        mock_server(tls, "AUTH NTLM CRAM-MD5 LOGIN PLAIN", replies={"QUIT": SILENCE}) as mock,
        alerting(start_cluster, *mock.flags, *login) as server,
    ):
        deliver(server, "one")
        assert mock.logins == [("PLAIN", "\0daybook\0secret")]
        assert mock.commands[0] == "EHLO example.com"
        assert len(mock.messages) == 1


@pytest.mark.parametrize(
    ("offer", "replies", "reason"),
    [
        pytest.param((), {}, NO_LOGIN, id="no-auth"),
        pytest.param(("AUTH CRAM-MD5",), {}, f"{NO_LOGIN}, only by CRAM-MD5", id="other-mechanisms"),
        pytest.param((), {"EHLO": "502 5.5.1 say HELO"}, "the mail server refused the connection (SMTP 502 5.5.1 to EHLO)", id="no-ehlo"),
    ],
)
def test_no_mail_goes_without_the_configured_login(start_cluster, tls, login, offer, replies, reason):
    with (
        mock_server(tls, *offer, replies=replies) as mock,
        alerting(start_cluster, *mock.flags, *login) as server,
    ):
        assert refusal(server) == reason
        assert mock.verbs() == {"EHLO"}


def test_insecure_plain_mail_still_uses_starttls_where_it_is_offered(start_cluster, tls, login):
    with (
        mock_server(tls, "STARTTLS", "AUTH PLAIN") as mock,
        alerting(start_cluster, *mock.flags, *login, INSECURE) as server,
    ):
        deliver(server, "one")
        assert mock.verbs(only_clear=True) == {"EHLO", "STARTTLS"}
        assert (len(mock.logins), len(mock.messages)) == (1, 1)


def test_mail_without_a_login_goes_on_in_the_clear_after_a_refused_starttls(start_cluster, tls):
    with (
        mock_server(tls, "STARTTLS", replies=REFUSED_STARTTLS) as mock,
        alerting(start_cluster, *mock.flags) as server,
    ):
        deliver(server, "one")
        assert len(mock.messages) == 1


@pytest.mark.parametrize("case", ["refused-starttls", "smtp-ca-without-starttls", "another-authority"])
def test_no_login_is_sent_despite_insecure_plain_mail(start_cluster, scratch, tls, login, case):
    authority = ("--smtp-ca", tls.authority)
    offer, replies, flags, reason = {
        "refused-starttls": (("STARTTLS",), REFUSED_STARTTLS, (), "the mail server refused to start TLS (SMTP 454 4.7.0 to STARTTLS)"),
        "smtp-ca-without-starttls": ((), {}, authority, "the server does not offer STARTTLS"),
        "another-authority": (("STARTTLS",), {}, authority, "TLS: certificate verify failed"),
    }[case]
    certificate = make_certificate(scratch / "stranger") if case == "another-authority" else tls
    with (
        mock_server(certificate, *offer, "AUTH PLAIN", replies=replies) as mock,
        alerting(start_cluster, *mock.flags, *login, *flags, INSECURE) as server,
    ):
        assert refusal(server).startswith(reason)
        assert mock.verbs() - {"STARTTLS"} == {"EHLO"}


def test_each_recipient_has_its_own_outcome_and_only_an_unknown_one_is_given_up(start_cluster, tls):
    cases = {
        "gone@example.com": ("550 5.1.1 <gone@example.com>", "given-up", "the mail server does not know the recipient (SMTP 550 5.1.1 to RCPT TO)"),
        "busy@example.com": ("451 4.3.0 later", "retrying", "the mail server asks to try again later (SMTP 451 4.3.0 to RCPT TO)"),
        "far@example.com": ("550-5.7.1 no\r\n550 5.7.1 relay", "retrying", "the mail server refused mail from this sender to this recipient (SMTP 550 5.7.1 to RCPT TO)"),
        "a@müller.test": (
            "250 ok",
            "retrying",
            "an address is not ASCII, and the server does not offer SMTPUTF8",
        ),
    }
    replies = {f"RCPT TO:<{address}>": case[0] for address, case in cases.items()}
    with (
        mock_server(tls, replies=replies) as mock,
        alerting(start_cluster, *mock.flags, recipients=[*cases, DEVELOPERS]) as server,
    ):
        alert(server, "one")
        until(lambda: len(failures(server)) == 4 and owed(server) == 3, 60, "five outcomes")
        rows = {row["recipient"]: row for row in failures(server)}
        assert {address: (row["state"], row["reason"]) for address, row in rows.items()} == {
            address: case[1:] for address, case in cases.items()
        }
        assert "refused for good" in rows["gone@example.com"]["message"]
        assert [recipient for recipient, _ in mock.messages] == [DEVELOPERS]
        assert [command for command in mock.commands if not command.isascii()] == []
        assert "gone@" not in server.log()


@pytest.mark.parametrize(
    ("reply", "reason"),
    [("554 5.7.1 spam", "the mail server refused the message (SMTP 554 5.7.1 to the mail)"), (HANG_UP, "no reply to the mail: ")],
    ids=["refusal", "hang-up"],
)
def test_a_mail_is_kept_after_a_failure_at_its_end(start_cluster, tls, reply, reason):
    with mock_server(tls, replies={".": reply}) as mock, alerting(start_cluster, *mock.flags) as server:
        assert refusal(server).startswith(reason)


def test_subjects_arrive_as_written_in_short_lines_and_the_text_has_crlf(start_cluster, tls):
    with mock_server(tls) as mock, alerting(start_cluster, *mock.flags) as server:
        for number, script in enumerate(("Übung " * 11, "x" * 80, "=?utf-8?Q?a?=")):
            deliver(server, f"event-{number}", script_name=script)
            content = mock.messages[number][1]
            assert [line for line in content.split(b"\r\n") if b"=?" in line and len(line) > 76] == []
            message = email.message_from_bytes(content, policy=default)
            assert message["Subject"] == f"Daybook: {script} on fms-01"
            text = message.get_content()
            assert f"unique_id: event-{number}\r\n" in text
            assert "\n" not in text.replace("\r\n", "")


@pytest.fixture
def oauth_flags(scratch, tls):
    def flags(url, secret=SECRET):
        (scratch / "oauth").write_text(f"audit@example.com\nclient-1\n{secret}\n", encoding="utf-8")
        return [
            *("--smtp-oauth-file", scratch / "oauth", "--smtp-oauth-url", url),
            *("--smtp-oauth-scope", "https://example.com/.default"),
            *("--smtp-oauth-ca", tls.authority, "--smtp-ca", tls.authority),
        ]

    return flags


def test_a_token_is_fetched_once_replaced_after_a_refusal_and_renewed_when_it_expires(
    start_cluster, tls, oauth_flags
):
    with (
        mock_server(tls, "STARTTLS", "AUTH PLAIN OAUTHBEARER XOAUTH2") as mock,
        token_endpoint(tls, mock, SECRET) as endpoint,
        alerting(start_cluster, *mock.flags, *oauth_flags(endpoint.url)) as server,
    ):
        deliver(server, "one")
        deliver(server, "two")
        form = {"client_id": "client-1", "client_secret": SECRET, "scope": "https://example.com/.default"}
        assert endpoint.requests == [{"grant_type": "client_credentials", **form}]
        response = f"user=audit@example.com\x01auth=Bearer {mock.tokens.pop()}\x01\x01"
        assert mock.logins == [("XOAUTH2", response)] * 2
        endpoint.lifetime_seconds = 1
        alert(server, "three")
        until(lambda: owed(server) == 0, 60, "a second attempt")
        deliver(server, "four")
        assert (len(endpoint.requests), len(mock.logins), len(mock.messages)) == (3, 5, 4)
        until(lambda: "AUTH failed" in server.log(), 60, "the refusal is logged")
        assert "token-" not in server.log()
        assert SECRET not in server.log()


@pytest.mark.parametrize(
    ("offer", "secret", "reason"),
    [
        ("AUTH PLAIN", SECRET, "the server offers no login by XOAUTH2, only by PLAIN"),
        ("AUTH XOAUTH2", "wrong", "no OAuth token: HTTP 401 invalid_client"),
    ],
    ids=["not-offered", "wrong-secret"],
)
def test_without_oauth_mail_is_kept_and_no_other_login_tried(
    start_cluster, tls, oauth_flags, offer, secret, reason
):
    with (
        mock_server(tls, "STARTTLS", offer) as mock,
        token_endpoint(tls, mock, SECRET) as endpoint,
        alerting(start_cluster, *mock.flags, *oauth_flags(endpoint.url, secret)) as server,
    ):
        assert refusal(server) == reason
        assert (mock.logins, mock.messages) == ([], [])


def test_oauth_flags_that_would_expose_the_secret_or_have_no_effect_are_refused(scratch, tls, oauth_flags):
    serve = ("serve", "--data", scratch / "data", "--listen", "127.0.0.1:0")
    with mock_server(tls) as mock, token_endpoint(tls, mock, SECRET) as endpoint:
        for more, message in (
            (oauth_flags(endpoint.url.replace("https", "http")), "takes https://"),
            ([*oauth_flags(endpoint.url), INSECURE], "cannot be used with"),
            (["--smtp-oauth-scope", "x"], "requires --smtp-oauth-file"),
        ):
            done = daybook(*serve, *mock.flags, *more, code=None)
            assert done.returncode != 0
            assert message in done.output


def test_with_a_libcurl_without_smtp_the_gateway_keeps_the_mail_and_says_what_to_install(
    start_cluster, scratch, tls
):
    with mock_server(tls) as mock:
        with alerting(start_cluster, *mock.flags) as server:
            deliver(server, "one")
            path = re.findall(r"/\S+/libcurl\.so\S*", Path(f"/proc/{server.pid()}/maps").read_text())[0]
        # A copy that does not list the protocol stands in for Fedora's libcurl-minimal.
        (scratch / "libcurl.so.4").write_bytes(Path(path).read_bytes().replace(b"smtp\0", b"none\0"))
        with alerting(start_cluster, *mock.flags, environment={"LD_LIBRARY_PATH": str(scratch)}) as server:
            until(lambda: "libcurl-minimal" in server.log(), 60, "a warning at the start")
            assert refusal(server).startswith("this libcurl has no smtp: install libcurl")
