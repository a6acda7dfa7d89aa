"""Texts and addresses of users stay what they are in mail, as Python's parser reads it."""

import email
from email.policy import default

import pytest
from support.harness import until
from support.mandrill import Mandrill
from support.ports import allocate
from support.smtp_alerts import alerting, deliver, failures, owed
from support.wire import sensitive

WORD = "=?utf-8?Q?All_is_well?="
BIDI = "\u061c\u200e\u200f\u202a\u202b\u202c\u202d\u202e\u2066\u2067\u2068\u2069"
# What a client wrote, and what the reader of the mail must see.
SCRIPTS = {
    WORD: WORD,
    f"a{BIDI}b": f"a{' ' * len(BIDI)}b",
    "a\r\nBcc: x@example.com\x85\u2028b": "a  Bcc: x@example.com  b",
    "می\u200cشود": "می\u200cشود",
}
# An address, and how it is written. MailLetterTests has those that only earlier releases accepted.
ADDRESSES = {
    "a..b@example.com": '"a..b"@example.com',
    "c.@example.com": '"c."@example.com',
}
UNDELIVERABLE = ("=?utf-8?q?boss?=@example.com", "a\u200f@example.com", "a\u202eb@example.com")


def welcome(server, address, first_name="Ada"):
    """Registers a client, and waits until the welcome is sent or given up."""
    server.call("POST", "/api/v1/alerts/update", {"rules": "from = a@example.com\nwelcome = on\n"})
    user = {"email": address, "password": "a-good-password"}
    key = str(server.call("POST", "/api/v1/users/create", user)["data"]["id"])
    session = sensitive(server.port, "sessions/create", {**user, "application": "planox2"}, key=f"l{key}")
    names = {"token": session.json["session"]["token"], "first_name": first_name, "last_name": "L"}
    response = sensitive(server.port, "users/client_register", names, key=f"r{key}")
    assert response.json["status"] in ("action-successful", "mandrill-email-failed"), response.body
    until(lambda: owed(server) == 0, 60, f"the end of the mail to {address}")


def newest(exim):
    message = exim.message(exim.arrivals()[-1])
    assert "Bcc" not in message
    assert message.defects == []
    return message


def as_header(text: str) -> str:
    """What a reader sees if Mandrill puts the text into a header unchanged."""
    return str(email.message_from_string(f"Subject: {text}\n\n", policy=default)["Subject"])


@pytest.fixture
def by_smtp(start_cluster, exim, tls, login):
    flags = ("--smtp-server", f"smtp://127.0.0.1:{exim.port}", *login, "--smtp-ca", tls.authority)
    with alerting(start_cluster, *flags) as server:
        yield server


@pytest.fixture
def mandrill():
    with Mandrill(allocate(1)) as mock:
        yield mock


@pytest.fixture
def by_mandrill(start_cluster, scratch, mandrill):
    (scratch / "key").write_text("a-key-of-mandrill\n")
    flags = ("--mandrill-key-file", scratch / "key", "--mandrill-endpoint", mandrill.url)
    with alerting(start_cluster, *flags) as server:
        yield server


def test_by_smtp_subjects_names_and_bodies_stay_text(by_smtp, exim):
    for number, (script, shown) in enumerate(SCRIPTS.items()):
        deliver(by_smtp, f"event-{number}", script_name=script)
        message = newest(exim)
        assert message["Subject"] == f"Daybook: {shown} on fms-01"
        assert f"script_name: {shown}" in message.get_content().splitlines()
    welcome(by_smtp, "ada@example.com", first_name=WORD)
    assert [one.display_name for one in newest(exim)["To"].addresses] == [f"{WORD} L"]


def test_by_smtp_an_odd_address_is_one_mailbox(by_smtp, exim):
    for address, written in ADDRESSES.items():
        welcome(by_smtp, address)
        assert exim.arrivals()[-1].endswith(f" for {written}")
        header = newest(exim)["To"]
        assert [f"{one.username}@{one.domain}" for one in header.addresses] == [address]
        assert header.defects == ()
    assert len(exim.arrivals()) == len(ADDRESSES)
    assert failures(by_smtp) == []


def test_by_mandrill_subjects_names_and_bodies_stay_text(by_mandrill, mandrill):
    for number, (script, shown) in enumerate(SCRIPTS.items()):
        deliver(by_mandrill, f"event-{number}", script_name=script)
        message = mandrill.posts[-1]["body"]["message"]
        assert as_header(message["subject"]).replace("\u2060", "") == f"Daybook: {shown} on fms-01"
        assert f"script_name: {shown}" in message["text"].splitlines()
        assert message["merge"] is False
    welcome(by_mandrill, "ada@example.com", first_name=WORD)
    name = mandrill.posts[-1]["body"]["message"]["to"][0]["name"]
    assert as_header(name).replace("\u2060", "") == f"{WORD} L"


def test_by_mandrill_an_odd_address_is_one_mailbox(by_mandrill, mandrill):
    for address in ADDRESSES:
        welcome(by_mandrill, address)
    assert [post["to"] for post in mandrill.posts] == list(ADDRESSES.values())
    assert failures(by_mandrill) == []


def test_an_address_that_mail_would_give_up_on_is_not_stored(start_cluster, scratch):
    with alerting(start_cluster) as server:
        for address in UNDELIVERABLE:
            # The grammar takes no `=` in a recipient.
            sender, recipient = (address, "a@example.com") if "=" in address else ("a@example.com", address)
            rules = f"from = {sender}\nalert = longer than 1 s -> {recipient}\n"
            for route, parameters in (
                ("users/create", {"email": address}),
                ("alerts/update", {"rules": rules}),
            ):
                response = server.ask("POST", f"/api/v1/{route}", parameters)
                assert b"not allowed" in response.body, f"{route} of {address!a}: {response.body!r}"
            (scratch / "rules").write_text(rules, encoding="utf-8")
            done = server.offline("alert", "check", scratch / "rules", code=None)
            assert done.returncode != 0
            assert "mail allows no" in done.stderr
