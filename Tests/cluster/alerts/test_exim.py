"""Alerts to Debian's Exim: by STARTTLS with LOGIN alone, by TLS with PLAIN, and through a proxy."""

import re

from support.harness import until
from support.outbound import Tinyproxy
from support.smtp_alerts import DEVELOPERS, alert, alerting, deliver, failures, owed, refusal

EVENTS = 12


def starttls(exim):
    return "--smtp-server", f"smtp://127.0.0.1:{exim.port}"


def implicit_tls(exim):
    return "--smtp-server", f"smtps://127.0.0.1:{exim.secure_port}"


def test_after_a_wrong_password_each_mail_arrives_once_or_is_reported_as_given_up(
    start_cluster, exim, tls, login
):
    """The server offers LOGIN alone."""
    known = [DEVELOPERS, "jörg@müller.test"]
    flags = (*starttls(exim), *login, "--smtp-ca", tls.authority)
    (exim.directory / "account").write_text("daybook another")
    with alerting(start_cluster, *flags, recipients=[*known, "gone@example.com"]) as server:
        for number in range(EVENTS):
            alert(server, f"event-{number}", script_name="Übung")
        until(lambda: len(failures(server)) == 3 * EVENTS, 60, "a failed attempt for each mail")
        assert {(row["state"], row["reason"]) for row in failures(server)} == {
            ("retrying", "the mail server refused the login (SMTP 535 to AUTH)")
        }
        assert exim.arrivals() == []
        (exim.directory / "account").write_text("daybook secret")
        until(lambda: owed(server) == 0, 300, "all mail is settled")
        rows = failures(server)
    assert [(row["recipient"], row["state"], row["reason"]) for row in rows] == [
        ("gone@example.com", "given-up", "the mail server does not know the recipient (SMTP 550 5.1.1 to RCPT TO)")
    ] * EVENTS
    received = []
    for arrival in exim.arrivals():
        recipient, message = arrival.split()[-1], exim.message(arrival)
        protocol = "esmtpsa" if recipient.isascii() else "utf8esmtpsa"
        assert f" P={protocol} " in arrival
        assert " A=login " in arrival
        assert message["From"] == "Prüfung <audit@example.com>"
        assert message["Subject"] == "Daybook: Übung on fms-01"
        received.append((recipient, *re.findall(r"unique_id: (\S+)", message.get_content())))
    expected = [(recipient, f"event-{number}") for recipient in known for number in range(EVENTS)]
    assert sorted(received) == sorted(expected)


def test_a_forgotten_login_keeps_the_mail_and_is_named(start_cluster, exim, tls):
    with alerting(start_cluster, *starttls(exim), "--smtp-ca", tls.authority) as server:
        assert refusal(server) == ("the mail server refused mail from this sender to this recipient (SMTP 550 to RCPT TO); " "the server offers a login, and none is set")


def test_plain_by_tls_from_the_start_goes_only_to_a_trusted_server(start_cluster, exim, tls, login):
    with alerting(start_cluster, *implicit_tls(exim), *login, "--smtp-ca", tls.authority) as server:
        deliver(server, "one")
    with alerting(start_cluster, *implicit_tls(exim), *login, "--insecure-plain-mail") as server:
        reason = refusal(server)
    assert reason.startswith("TLS: certificate verify failed")
    assert "--smtp-ca" in reason
    (arrival,) = exim.arrivals()
    assert " A=plain " in arrival


def test_mail_uses_a_proxy_only_by_the_flag_and_is_kept_if_that_refuses(
    start_cluster, scratch, exim, tls, login
):
    flags = (*login, "--smtp-ca", tls.authority)
    with Tinyproxy(scratch, [exim.port]) as proxy:
        variables = {"ALL_PROXY": proxy.url, "smtp_proxy": proxy.url, "no_proxy": ""}
        with alerting(start_cluster, *starttls(exim), *flags, environment=variables) as server:
            deliver(server, "direct")
        assert proxy.requests == []
        flags += ("--outbound-proxy", proxy.url)
        variables["no_proxy"] = "*"
        with alerting(start_cluster, *starttls(exim), *flags, environment=variables) as server:
            deliver(server, "proxied")
        with alerting(start_cluster, *implicit_tls(exim), *flags) as server:
            reason = refusal(server)
    assert reason == f"the proxy answered HTTP 403 to CONNECT 127.0.0.1:{exim.secure_port}"
    peers = [re.findall(r" \[([\d.]+)\] P=esmtpsa ", line) for line in exim.arrivals()]
    assert peers == [["127.0.0.1"], [Tinyproxy.SOURCE]]
