"""Stored mail settings: commands, gateways, flags, the key, and where the password never goes."""

import shutil

import pytest
from support.harness import until
from support.outbound import Certificate
from support.restoring import restore
from support.smtp_alerts import owed
from support.smtp_mock import mock_server
from support.stored_files import holding

PASSWORD = "T0p sécret7Xq"
PAT = "pat@example.com"
SENDER = "stored@example.com"
REFUSED = "the mail server refused the login"
ALLOW = ("--sink-allow", "127.0.0.1")


def set_up(cluster, exim, password=PASSWORD):
    (exim.directory / "account").write_text(f"daybook {PASSWORD}", encoding="utf-8")
    address = f"smtp://127.0.0.1:{exim.port}"
    cluster.run(
        "mail", "set", "--smtp-server", address, "--user", "daybook", "--from", SENDER, input=password
    )


def failure(cluster, recipient=PAT):
    return " ".join(cluster.run("mail", "test", recipient, code=1).stderr.split())


def mail_findings(cluster):
    return " ".join(
        row["problem"] for row in cluster.status()["findings"] if row["finding"] == "mail-failing"
    )


def ciphertext(server):
    """The start of the newest password. In a command it follows the user, key id and length."""
    data = b"".join(path.read_bytes() for path in sorted(server.files().glob("*.segment*")))
    marker = SENDER.encode() + b"\0\1\7\0\0\0daybook"
    return data[data.rindex(marker) + len(marker) + 12 :][:28]


@pytest.fixture(scope="class")
def server(start_cluster, tls):
    return start_cluster(serve=True, gateway_flags=(*ALLOW, "--sink-ca", tls.authority))


class TestOneServer:
    def test_a_wrong_password_fails_both_tests_and_is_a_finding(self, server, exim):
        assert "daybook mail set" in failure(server)
        set_up(server, exim, "wrong")
        assert REFUSED in failure(server)
        assert REFUSED in mail_findings(server)
        assert REFUSED in server.run("mail", "show").stdout
        server.run("monitor", "create", "all", "--all-scripts", "--notify", PAT)
        for _ in range(2):
            assert f"{PAT}: failed: {REFUSED}" in server.run("monitor", "test", "all", code=1).stdout

    def test_the_right_one_sends_what_waited_and_the_old_one_leaves_the_files(self, server, exim):
        old = ciphertext(server)
        server.run("mail", "set", "--new-password", input=PASSWORD)
        until(lambda: owed(server) == 0, 60, "the waiting mail is sent")
        assert exim.message(exim.arrivals()[0])["From"] == SENDER
        assert f"{PAT}: delivered" in server.run("monitor", "test", "all").stdout
        assert "does not know the recipient" in failure(server, "gone@example.com")
        assert mail_findings(server) == ""
        until(lambda: holding(server.data(), old) == [], 60, "the old password is removed")

    def test_bad_settings_change_nothing(self, server, exim):
        stored = server.call("GET", "/v1/mail")
        for body, member in [
            ({"server": f"smtps://127.0.0.1:{exim.secure_port}"}, "password"),
            ({"user": "another"}, "password"),
            ({"insecure_plain": True}, "insecure_plain"),
            ({"server": f"smtp://pat:hidden@127.0.0.1:{exim.port}", "password": "hidden"}, "server"),
            ({"password": "hidden\r\nQUIT"}, "password"),
            ({"password": "hidden" * 200}, "password"),
            ({"user": "", "password": "hidden"}, "user"),
            ({"from": "a@example.com\nwelcome = on"}, "from"),
            ({"from": "nobody"}, "from"),
            ({"sever": "x"}, "sever"),
        ]:
            answer = server.ask("PUT", "/v1/mail", body)
            assert (answer.status, [row["attr"] for row in answer.json["errors"]]) == (400, [member])
            assert b"hidden" not in answer.body
        assert server.call("GET", "/v1/mail") == stored

    def test_flags_replace_the_server_and_login(self, server, tls):
        with mock_server(tls, "AUTH PLAIN") as mock:
            server.restart(1, *mock.flags)
            assert "ignores stored settings" in server.run("mail", "show").stdout
            assert f"sender in use: {SENDER}" in server.run("mail", "show").stdout
            server.run("mail", "test", PAT, "--from", "own@example.com")
            assert (mock.logins, len(mock.messages)) == ([], 1)

    def test_a_restore_needs_the_key_or_the_password(self, server, scratch):
        assert server.run("backup", scratch / "backup", "--json").json["needs_target_key"]
        assert holding(scratch, PASSWORD.encode()) + holding(server.directory, PASSWORD.encode()) == []
        shutil.copy(server.data() / "genesis.target-key", scratch / "key")
        restore(server, scratch / "backup", "--target-key", scratch / "key")
        server.run("mail", "test", PAT)
        server.data().with_suffix(".target-key").unlink()
        assert "cannot decrypt" in failure(server)
        assert "cannot decrypt" in mail_findings(server)
        server.run("mail", "set", "--new-password", input=PASSWORD)
        server.run("mail", "test", PAT)

    def test_a_relay_without_tls_must_be_asked_for(self, server, tls):
        with mock_server(tls, "AUTH PLAIN") as mock:
            server.run("mail", "set", *mock.flags, input=PASSWORD)
            assert "does not offer STARTTLS" in failure(server)
            server.run("mail", "set", "--no-login", "--insecure-plain-mail")
            server.run("mail", "test", PAT)
            assert (mock.logins, len(mock.messages)) == ([], 1)

    def test_after_removal_a_monitors_test_says_what_is_missing(self, server):
        server.run("mail", "delete")
        assert "waiting: mail is not set up" in server.run("monitor", "test", "all", code=3).stdout


def test_a_gateway_that_may_reach_the_server_sends_for_one_that_may_not(start_cluster, tls, exim):
    cluster = start_cluster(nodes=1)
    cluster.offline("target", "create-key", "--genesis", cluster.genesis)
    cluster.restart("b", *ALLOW, "--sink-ca", tls.authority, "--loops", "2")
    set_up(cluster, exim)
    assert "is no public address" in failure(cluster)
    assert "--sink-allow" in mail_findings(cluster)
    cluster.run("monitor", "create", "all", "--all-scripts", "--notify", PAT)
    cluster.run("monitor", "test", "all", "--no-wait")
    until(exim.arrivals, 60, "the other gateway sends the mail")
    cluster.run("mail", "set", "--smtp-server", f"smtp://localhost:{exim.port}", input=PASSWORD)
    assert "is no public address" in failure(cluster)


def test_a_server_that_the_system_trusts_works_beside_sink_ca(start_cluster, scratch, tls, exim):
    flags = (*ALLOW, "--sink-ca", Certificate.make(scratch, "private").pem)
    server = start_cluster(serve=True, gateway_flags=flags, environment={"SSL_CERT_FILE": str(tls.authority)})
    set_up(server, exim, "wrong")
    assert REFUSED in failure(server)
    set_up(server, exim)
    server.run("mail", "test", PAT)
    until(exim.arrivals, 60, "the mail arrives")




@pytest.mark.long_only
def test_the_last_known_settings_work_without_a_majority(start_cluster, tls, exim):
    cluster = start_cluster(nodes=1, gateway_flags=(*ALLOW, "--sink-ca", tls.authority))
    cluster.offline("target", "create-key", "--genesis", cluster.genesis)
    set_up(cluster, exim)
    cluster.run("mail", "set", "--from", f"Audit <{SENDER}>")
    cluster.run("settings", f"notify={PAT}")
    cluster.kill(1)
    message = exim.message(until(exim.arrivals, 180, "the gateway reports the outage", 1)[0])
    assert (message["From"], message["To"]) == (f"Audit <{SENDER}>", PAT)
