"""What an administrator is told about sign-in: rights that stay, leavers, refusals, an outage."""

import pytest
from support.harness import until
from support.mock_provider import ADA, CLIENT_ID, CLIENT_SECRET, MockProvider, begin, sign_in, visit
from support.wire import sensitive

PASSWORD = "a-long-password"
MAPPING = [
    {"value": "staff", "application": "planox2", "role": "liaison"},
    {"value": "it", "application": "planox2", "role": "administrator"},
]


@pytest.fixture
def provider(tmp_path):
    with MockProvider(tmp_path) as made:
        yield made


@pytest.fixture
def site(start_cluster, provider):
    server = start_cluster(serve=True, gateway_flags=provider.flags)
    server.call("PUT", "/v1/sso", provider.settings(mapping=MAPPING))
    return server


def add(site, email, **more):
    site.call(
        "POST", "/api/v1/users/create", {"email": email, "password": PASSWORD, "records": ["employee"]} | more
    )


def records(site, action):
    return [row for row in site.replay("resource=administration") if row["action"] == action]


def refusal(site, reason):
    """Counted refusals are recorded when the server stops, at the latest."""
    site.restart()
    found = lambda: [row for row in records(site, "sessions/refuse") if row["details"]["reason"] == reason]
    return until(found, 60, reason)[0]


def test_rights_that_the_provider_does_not_control_are_shown_and_can_be_taken(site, provider):
    def roles():
        return sign_in(site, provider, view="full", password=PASSWORD).json["data"]["roles"]

    def last_column():
        return site.run("user", "list", "--search", ADA["email"]).stdout.split()[-1]

    add(site, ADA["email"], roles=["planox2/administrator"])
    rights = "planox2/administrator, employee in every application (by account type)"
    tested = site.call("POST", "/v1/sso/test", visit(site, provider))
    assert tested["kept_rights"]["first"] == [f"{ADA['email']} (not linked yet): {rights}"]
    assert roles() == ["administrator", "employee", "liaison"]
    shown, before = site.run("sso", "show").stdout, last_column()
    assert f"{ADA['email']} (linked): {rights}" in shown
    site.run(*shown.split("linked user: daybook ")[1].replace("EMAIL", ADA["email"]).split())
    assert records(site, "users/update")[-1]["details"]["changes"]["assigned_roles_only"]["new"] is True
    site.restart()
    assert roles() == ["liaison"]
    assert ADA["email"] not in site.run("sso", "show").stdout
    assert last_column() != before
    site.run("user", "update", ADA["email"], "--assigned-roles-only=false")
    assert roles() == ["employee", "liaison"]


def test_tokens_of_a_refused_user_are_a_finding_that_advises_suspension(site, provider):
    def findings():
        return [row for row in site.call("GET", "/v1/cluster")["findings"] if "absent" in row["finding"]]

    provider.person = ADA | {"groups": ["it"]}
    session = sign_in(site, provider).json["data"]["token"]
    site.call("POST", "/api/v1/tokens/create", {"application": "planox2", "name": "nightly"}, token=session)
    assert findings() == []
    provider.person = ADA | {"groups": []}
    assert sign_in(site, provider).json["status"] == "user-requires-role"
    (finding,) = findings()
    assert f"(nightly) of {ADA['email']}" in finding["problem"]
    assert "--access none --revoke-tokens" in finding["meaning"]
    assert not records(site, "sessions/refuse_sso")[0].get("application")
    assert "suspend them instead" in site.run("user", "delete", "--help").stdout


def test_a_right_password_is_recorded_as_turned_off(site):
    add(site, "bob@example.test")
    site.call("PUT", "/v1/sso", {"passwords": False})
    login = {"email": "bob@example.test", "password": PASSWORD, "application": "planox2"}
    assert sensitive(site.port, "sessions/create", login).json["status"] == "user-has-no-password"
    assert refusal(site, "passwords-off")["subject"]


def test_a_refused_newcomer_is_hinted_at(site, provider):
    provider.person = ADA | {"groups": []}
    assert sign_in(site, provider).json["status"] == "user-requires-role"
    assert refusal(site, "no-role")["details"]["newcomer"] == "a…@example.test"


def test_an_unlinked_user_without_a_mapped_role_is_no_newcomer(site, provider):
    add(site, ADA["email"])
    provider.person = ADA | {"groups": []}
    assert sign_in(site, provider).json["status"] == "user-requires-role"
    record = refusal(site, "no-role")
    assert record["subject"] and "newcomer" not in record["details"]


def test_doctor_and_the_trail_show_a_provider_that_is_down(site, provider):
    site.run("token", "create", "--kind", "admin", "--name", "spare")
    said = site.run("doctor").stdout
    assert "sign-in: the provider answers" in said and "`daybook sso test` checks the client secret" in said
    provider.answers["/.well-known/openid-configuration"] = (503, {}, b"")
    assert "Nobody can sign in" in site.run("doctor", code=1).stdout
    assert begin(site).json["status"] == "not-ready"
    assert refusal(site, "provider-unavailable")["details"]["count"] == 1


def is_failing(site, **where):
    return "sign-in-failing" in {row["finding"] for row in site.call("GET", "/v1/cluster", **where)["findings"]}


def test_a_refused_secret_is_a_finding_until_a_sign_in_succeeds(site, provider):
    session = sign_in(site, provider).json["data"]["token"]
    site.call("PUT", "/v1/sso", {"client_secret": "an-expired-one"})
    assert sign_in(site, provider).status != 200
    said = site.run("doctor", code=1).stdout
    assert "invalid_client" in said and "sso set --new-secret" in said
    until(lambda: "invalid_client" in site.log(), 60, "the log says why")
    assert "an-expired-one" not in site.log() + said
    assert not is_failing(site, token=session)
    site.call("PUT", "/v1/sso", {"client_secret": CLIENT_SECRET})
    assert sign_in(site, provider, code="made-up").status != 200
    assert is_failing(site)
    assert sign_in(site, provider).status == 200
    assert not is_failing(site)


def test_only_a_failure_that_affects_everybody_is_a_finding(site, provider):
    assert sign_in(site, provider, code="made-up").status != 200
    assert not is_failing(site)
    for claims in ({"nonce": "other"}, {"email": None}):
        provider.id_token = provider.user_info = claims
        assert sign_in(site, provider).status != 200
        assert not is_failing(site)
    tested = lambda: site.call("POST", "/v1/sso/test", visit(site, provider))
    for end in (tested, lambda: site.run("sso", "delete", "--confirm")):
        provider.reset()
        provider.skew = 420
        assert sign_in(site, provider).status != 200
        assert is_failing(site)
        provider.reset()
        end()
        assert not is_failing(site)


def test_a_sign_in_at_another_gateway_ends_the_finding(start_cluster, provider):
    cluster = start_cluster(nodes=1, gateway_flags=provider.flags)
    cluster.offline("target", "create-key", "--genesis", cluster.genesis)
    cluster.call("PUT", "/v1/sso", provider.settings(mapping=MAPPING))
    cluster.restart("b")
    provider.answers["/token"] = (400, {}, b'{"error":"unauthorized_client"}')
    assert sign_in(cluster, provider, to="b").status != 200
    assert is_failing(cluster, to="b")
    provider.reset()
    assert sign_in(cluster, provider).status == 200
    until(lambda: not is_failing(cluster, to="b"), 60, "the other gateway hears of the sign-in")


def test_an_internal_provider_is_refused_with_both_flags(start_cluster, provider):
    server = start_cluster(serve=True)
    flags = ("--issuer", provider.issuer, "--client-id", CLIENT_ID)
    refused = server.run("sso", "set", *flags, input=CLIENT_SECRET, code=1).stderr
    for text in (refused, server.run("sso", "set", "--help").stdout):
        assert "--sink-allow" in text
        assert "--sink-ca" in text
