"""Administering sign-in: the `sso` commands, passwords off, the guide's way in, and the client secret's key."""

import os
import pty
import re
import shlex
import shutil
import subprocess
from urllib.parse import urlencode

import pytest
from support.guides import guide, replaced
from support.harness import BINARY, until
from support.mock_provider import ADA, CLIENT_ID, CLIENT_SECRET, MockProvider, sign_in
from support.program import daybook, with_variables
from support.restoring import restore
from support.stored_files import holding
from support.wire import sensitive

KEY = "genesis.target-key"
PASSWORD = "a good password"
ROLE = "planox2/administrator"


@pytest.fixture(scope="class")
def provider(tmp_path_factory):
    with MockProvider(tmp_path_factory.mktemp("provider")) as made:
        yield made


def allow(cluster, provider):
    cluster.gateway_flags += provider.flags
    cluster.restart(1 if cluster.is_serve else "a")


def set_up(cluster, provider, **options):
    flags = ("--issuer", provider.issuer, "--client-id", CLIENT_ID, "--map", f"staff={ROLE}")
    return cluster.run("sso", "set", *flags, input=CLIENT_SECRET, **options)


def settings(cluster):
    return cluster.run("sso", "show", "--json").json


def findings(cluster):
    return {row["finding"]: row["problem"] for row in cluster.call("GET", "/v1/cluster")["findings"]}


def log_in(cluster, email):
    body = {"email": email, "password": PASSWORD, "application": "planox2"}
    return sensitive(cluster.port, "sessions/create", body).json


def follow(cluster, block, **options):
    """Runs the commands of a block of the guide."""
    for line in block.replace("\\\n", " ").splitlines():
        done = cluster.run(*shlex.split(line)[1:], **options)
    return done


def try_login(cluster, provider, **changes):
    """The exit code and all output of `sso test`, whose browser comes back with these changes."""
    pipes = dict.fromkeys(("stdin", "stdout", "stderr"), subprocess.PIPE)
    variables = with_variables(cluster.client_variables(None, "a"))
    with subprocess.Popen([BINARY, "sso", "test"], env=variables, text=True, **pipes) as process:
        assert "Open this address" in process.stderr.readline()
        returned = provider.authorize(process.stderr.readline().strip()) | changes
        query = urlencode({name: value for name, value in returned.items() if value})
        output = "".join(process.communicate(f"https://daybook.example.com/console/?{query}#/\n", 60))
    return process.returncode, output


class TestCommands:
    def test_nothing_is_stored_unless_the_provider_answers(self, server, provider):
        assert "not set up" in server.run("sso", "show").stdout
        assert "--issuer" in server.run("sso", "set", "--passwords=false", code=2).stderr
        set_up(server, provider, code=1)
        assert server.ask("GET", "/v1/sso/login", token="").json["configured"] is False
        allow(server, provider)

    def test_the_secret_is_no_argument(self, server, provider):
        flags = ("sso", "set", "--issuer", provider.issuer, "--client-id", CLIENT_ID)
        assert "standard input" in server.run(*flags, code=2).stderr
        for words in (["--client-secret", CLIENT_SECRET], [f"--client-secret={CLIENT_SECRET}"]):
            assert CLIENT_SECRET not in server.run(*flags, *words, code=2).output

    def test_the_guides_command_sets_it_up(self, server, provider):
        changes = {"https://id.example.com": provider.issuer, "it-staff": "staff"}
        done = follow(server, replaced(guide("--issuer", "sign-in"), changes), input=CLIENT_SECRET + "\r\n")
        assert f"map: staff={ROLE}" in done.stdout
        assert server.ask("GET", "/v1/sso/login", token="").json == {
            "configured": True,
            "label": "",
            "passwords": True,
        }

    def test_a_prompt_takes_the_secret(self, server):
        master, terminal = pty.openpty()
        variables = with_variables(server.client_variables(None, "a"))
        streams = dict.fromkeys(("stdin", "stdout", "stderr"), terminal)
        command = [BINARY, "sso", "set", "--new-secret"]
        with subprocess.Popen(command, env=variables, start_new_session=True, **streams) as process:
            os.close(terminal)
            shown = b""
            while b"not shown" not in shown:
                shown += os.read(master, 4096)
            os.write(master, CLIENT_SECRET.encode() + b"\n")
            assert process.wait(60) == 0
        assert CLIENT_SECRET.encode() not in os.read(master, 4096)
        os.close(master)

    def test_a_test_login_shows_claims_and_roles_and_creates_nobody(self, server, provider):
        code, output = try_login(server, provider)
        assert code == 0 and '"groups": ["staff"]' in output and f"roles: {ROLE}" in output, output
        assert "user: a new one would be created" in output, output
        provider.person = ADA | {"groups": ["guests"]}
        code, output = try_login(server, provider)
        assert code == 1 and "guests" in output and "roles: none" in output, output
        provider.reset()
        assert try_login(server, provider, state="another")[0] == 1
        assert "not assigned" in try_login(server, provider, code="", error_description="not assigned")[1]
        assert server.run("user", "list", "--json").rows == []

    def test_only_what_is_given_changes(self, server):
        before = settings(server)
        rows = ("--map", f"cn=it,dc=example={ROLE}", "--map", f"staff={ROLE}")
        server.run("sso", "set", "--label", "Example", *rows)
        first = {"value": "cn=it,dc=example", "application": "planox2", "role": "administrator"}
        assert settings(server) == before | {"label": "Example", "mapping": [first, *before["mapping"]]}

    def test_bad_settings_change_nothing(self, server, provider):
        before = settings(server)
        row = before["mapping"][0]
        for name, values in {
            "issuer": ["http://127.0.0.1", 7, f"{provider.issuer}/other"],
            "redirect_uri": ["http://example.com/", "javascript:alert(1)", "https://example.com/#/"],
            "mapping": ["a", {}, [1], [{}], [row | {"role": "none"}], [row | {"value": ""}], [row] * 501],
            "session_hours": [0, 169, 2**63],
            "record": ["administrator"],
            "scopes": [["a\nb"]],
            "pasword": [False],
        }.items():
            for value in values:
                assert server.ask("PUT", "/v1/sso", {name: value}).status == 400, (name, value)
        assert server.ask("PUT", "/v1/sso", {"mapping": [row | {"value": "v" * 1000}] * 99}).status == 400
        assert settings(server) == before

    def test_the_permission_alone_is_not_enough(self, server):
        body = {"kind": "admin", "permissions": ["cluster/settings"]}
        token = server.call("POST", "/api/v1/tokens/create", body)["data"]["token"]
        for method, body in (("GET", None), ("PUT", {"label": "x"}), ("DELETE", None)):
            assert server.ask(method, "/v1/sso", body, token).status == 403

    def test_users_show_their_link(self, server, provider):
        assert sign_in(server, provider).status == 200
        (user,) = server.run("user", "list", "--json").rows
        assert (user["linked"], user["mapped_roles"], user["roles"]) == (True, [ROLE], [])
        assert ROLE in server.run("user", "list").stdout

    def test_passwords_go_off_after_a_list(self, server):
        for name in ("bob", "boss"):
            user = {"email": f"{name}@example.com", "password": PASSWORD, "records": ["employee"]}
            server.call("POST", "/api/v1/users/create", user | {"cluster_administrator": name == "boss"})
        told = follow(server, guide("--passwords=false", "sign-in"), code=1).stderr
        assert "bob@example.com" in told and "boss@" not in told and "ada@" not in told
        assert log_in(server, "bob@example.com")["status"] == "action-successful"
        server.run("sso", "set", "--passwords=false", "--confirm")
        assert log_in(server, "bob@example.com")["status"] == "user-has-no-password"
        assert log_in(server, "boss@example.com")["status"] == "action-successful"

    def test_with_the_provider_down_the_guide_lets_people_in(self, server, provider, scratch):
        provider.server.shutdown()
        provider.server.server_close()
        assert server.ask("POST", "/api/v1/sessions/begin_sso", {}).json["status"] == "not-ready"
        (scratch / "password").write_text(PASSWORD)
        shutil.copy(server.admin_token_file, scratch / "admin-token")
        follow(server, guide("rescue@", "sign-in"), cwd=scratch)
        session = log_in(server, "rescue@example.com")["data"]["token"]
        assert server.call("GET", "/v1/sso", token=session)["passwords"] is False
        block = replaced(guide("--passwords --token", "sign-in"), {"ada@example.com": ADA["email"]})
        follow(server, block, cwd=scratch)
        assert log_in(server, ADA["email"])["status"] == "action-successful"

    def test_deleting_turns_passwords_on(self, server):
        server.run("sso", "set", "--passwords=false", "--confirm")
        server.run("sso", "delete", "--confirm")
        assert settings(server)["configured"] is False
        assert log_in(server, "bob@example.com")["status"] == "action-successful"


class TestWithoutTheProvider:
    def test_a_password_says_what_the_user_still_needs(self, server, provider, scratch):
        allow(server, provider)
        assert "next:" in set_up(server, provider).stdout
        assert sign_in(server, provider).status == 200
        assert "next:" not in server.run("sso", "set", "--passwords=false").stdout
        (scratch / "password").write_text(PASSWORD)
        told = server.run("user", "update", ADA["email"], "--password-file", scratch / "password").stderr
        assert "unlinked" in told and f"--role {ROLE}" in told and "sso set --passwords" in told
        for command in re.findall(r"(?m): (daybook .*)$", told):
            follow(server, command)
        assert log_in(server, ADA["email"])["status"] == "action-successful"

    def test_deleting_names_nobody_to_a_lesser_administrator(self, server):
        body = {"kind": "admin", "permissions": ["cluster/settings"]}
        token = server.call("POST", "/api/v1/tokens/create", body)["data"]["token"]
        told = daybook("sso", "delete", "--to", server.url, environment={"DAYBOOK_TOKEN": token}, code=None).stderr
        assert "Only an administrator of the cluster" in told and ADA["email"] not in told
        assert settings(server)["configured"]

    def test_deleting_names_a_linked_user_who_has_yet_to_register(self, server, provider):
        server.run("user", "delete", ADA["email"])
        server.call("POST", "/api/v1/users/create", {"email": ADA["email"], "password": PASSWORD})
        sign_in(server, provider, password=PASSWORD)
        assert ADA["email"] in server.run("sso", "delete", code=1).stderr
        server.run("user", "update", ADA["email"], "--access", "none")
        assert server.call("POST", "/api/v1/users/read", {"email": ADA["email"]})["data"]["suspended"]

    def test_deleting_names_who_needs_a_password(self, server, provider, scratch):
        server.run("user", "delete", ADA["email"])
        assert sign_in(server, provider).status == 200
        told = server.run("sso", "set", "--new-secret", "--map", f"it={ROLE}", input=CLIENT_SECRET).stdout
        assert "no longer mapped: " in told and "only a sign-in checks the secret" in told
        provider.person = ADA | {"groups": ["it"]}
        assert sign_in(server, provider).status == 200
        assert ADA["email"] in server.run("sso", "delete", code=1).stderr
        assert settings(server)["configured"]
        email, command = server.run("sso", "delete", "--confirm").stdout.splitlines()[-1].strip().split(": ")
        assert email == ADA["email"]
        (scratch / "FILE").write_text(PASSWORD)
        follow(server, command, cwd=scratch)
        assert log_in(server, email)["status"] == "action-successful"


class TestKey:
    def test_a_backup_names_the_key_and_has_no_secret(self, server, provider, scratch):
        allow(server, provider)
        set_up(server, provider)
        assert settings(server)["redirect_uri"] == f"{server.url}/console/"
        assert KEY in server.run("backup", scratch / "backup").stdout
        assert server.run("backup", scratch / "backup", "--json").json["needs_target_key"]
        for place in (scratch / "backup", server.directory):
            assert holding(place, CLIENT_SECRET.encode()) == []
        shutil.copy(server.data() / KEY, scratch / "key")
        done = server.offline("target", "create-key", "--genesis", server.data() / "genesis", code=None)
        assert done.returncode != 0 and "sign-in may need it" in done.stderr

    def test_setup_makes_no_other_key_and_says_what_is_missing(self, server, scratch):
        (scratch / "wrong").write_text("daybook-target-key-1:" + "1" * 64)
        words = ("setup", "--hosts", "127.0.0.1,127.0.0.2,127.0.0.3", "--restore", scratch / "backup")
        for name in ("key", "wrong", "none"):
            flags = () if name == "none" else ("--target-key", scratch / name)
            done = server.offline(*words, "--out", scratch / f"setup-{name}", *flags)
            assert ("The key of the client secret" in done.stdout) == (name != "key")
            assert ("is not the key" in done.stderr) == (name == "wrong")
            assert (scratch / f"setup-{name}" / KEY).exists() == (name == "key")

    def test_a_restore_with_the_key_signs_in(self, server, provider, scratch):
        restore(server, scratch / "backup", "--target-key", scratch / "key")
        assert sign_in(server, provider).status == 200
        assert "target-unreadable" not in findings(server)

    def test_without_the_key_there_is_a_finding_and_no_new_key(self, server, scratch):
        key = server.data().with_name(server.data().name + ".target-key")
        key.unlink()
        restore(server, scratch / "backup")
        assert "client secret" in findings(server)["target-unreadable"]
        assert "unreadable" in server.run("sso", "show").stdout
        words = ("target", "create", "ops", "--kind", "json")
        assert "sso set --new-secret" in server.run(*words, input=server.url, code=1).stderr
        assert not key.exists()

    def test_the_secret_mends_it(self, server, provider):
        server.run("sso", "set", "--new-secret", input=CLIENT_SECRET)
        assert sign_in(server, provider).status == 200
        assert "target-unreadable" not in findings(server)


def test_a_cluster_without_a_key_says_how_to_make_one(cluster, provider):
    allow(cluster, provider)
    assert "create-key" in set_up(cluster, provider, code=1).stderr
    cluster.offline("target", "create-key", "--genesis", cluster.genesis)
    set_up(cluster, provider)
    assert sign_in(cluster, provider).status == 200


def test_tokens_of_an_absent_user_are_a_finding_until_the_guide_revokes_them(start_cluster, provider):
    server = start_cluster(serve=True, fake_clock=True, gateway_flags=provider.flags)
    set_up(server, provider)
    session = sign_in(server, provider).json["data"]["token"]
    server.call("POST", "/api/v1/tokens/create", {"application": "planox2", "name": "nightly"}, token=session)
    server.advance(29)
    assert "tokens-of-absent-users" not in findings(server)
    server.advance(2)
    assert "nightly" in until(lambda: findings(server).get("tokens-of-absent-users"), 60, "the finding")
    block = replaced(guide("--revoke-tokens", "sign-in"), {"ada@example.com": ADA["email"]})
    assert "nightly" in follow(server, block).stdout
    assert "tokens-of-absent-users" not in findings(server)
