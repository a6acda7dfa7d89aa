"""A test login decides as a sign-in does. Also link codes, unusual claims, and a session's application."""

import pytest
from support.mock_provider import CLIENT_ID, MockProvider, begin, finish, sign_in, visit
from support.wire import ask, bearer, event

PASSWORD = "a good password"
MAPPING = [
    {"value": "staff", "application": "planox2", "role": "administrator"},
    {"value": "sales", "application": "planoorder", "role": "liaison"},
]


@pytest.fixture(scope="class")
def provider(scratch):
    with MockProvider(scratch / "provider") as made:
        yield made


@pytest.fixture(scope="class")
def site(start_cluster, provider):
    server = start_cluster(serve=True, gateway_flags=provider.flags)
    server.call("PUT", "/v1/sso", provider.settings(mapping=MAPPING))
    yield server
    server.assert_healthy()


def outcome(site, provider, name, **claims):
    """The outcome of a test login, after checking that a real sign-in agrees."""
    provider.person = {"sub": name, "email": f"{name}@example.test", "groups": ["staff"]} | claims
    tested = site.call("POST", "/v1/sso/test", visit(site, provider))
    real = sign_in(site, provider, application=None).json
    assert (real["code"] == 200) == tested["outcome"].endswith("_user"), (tested, real)
    assert ("link_code" in real.get("account", {})) == (tested["outcome"] == "needs_password"), real
    assert ("problem" in tested) == (tested["outcome"] == "refused")
    if "problem" in tested and real["status"] != "user-requires-role":
        assert tested["problem"] == real["message"]
    return tested["outcome"]


def add_user(site, name, **more):
    user = {"email": f"{name}@example.test", "records": ["employee"], **more}
    return site.call("POST", "/api/v1/users/create", user)["data"]["id"]


class TestDecisions:
    def test_the_test_agrees_with_the_sign_in(self, site, provider):
        assert [outcome(site, provider, "ada") for _ in range(2)] == ["new_user", "existing_user"]
        assert outcome(site, provider, "ada", sub="created again") == "refused"
        assert outcome(site, provider, "guest", groups=["guests"]) == "refused"
        add_user(site, "unlinked")
        assert outcome(site, provider, "unlinked") == "refused"
        assert outcome(site, provider, "leaver") == "new_user"
        site.run("user", "update", "leaver@example.test", "--access", "none")
        assert outcome(site, provider, "leaver") == "refused"

    def test_a_link_code_needs_its_verifier_and_the_password(self, site, provider):
        bob = add_user(site, "bob", password=PASSWORD)
        assert outcome(site, provider, "bob") == "needs_password"
        visited = visit(site, provider)
        visited["code"] = finish(site, visited).json["account"]["link_code"]
        other = begin(site).json["data"]["verifier"]
        provider.reset()
        unproven = finish(site, visited).json
        assert (unproven["status"], "account" in unproven) == ("email-already-registered", False)
        assert finish(site, visited, password="a wrong one").json["status"] == "invalid-password"
        assert finish(site, visited, password=PASSWORD, verifier=other).status == 401
        assert finish(site, visited, password=PASSWORD).json["data"]["user_id"] == bob
        assert [finish(site, visited, password=text).status for text in (None, PASSWORD)] == [401, 401]
        assert provider.asked == []

    def test_further_audiences_need_this_client_as_azp(self, site, provider):
        for azp, expected in ((None, "refused"), ("project", "refused"), (CLIENT_ID, "existing_user")):
            assert outcome(site, provider, "ada", aud=["project", CLIENT_ID], azp=azp) == expected

    def test_a_header_chooses_a_sessions_application(self, site, provider):
        site.append([event(slug, application=slug) for slug in ("planox2", "planoorder", "planoauth")])
        provider.person["groups"] = ["staff", "sales"]
        session = sign_in(site, provider, application="planoorder").json["data"]["token"]

        def get(target, slug, token=session):
            return ask(site.port, "GET", target, headers=[*bearer(token), ("Daybook-Application", slug)])

        own = get("/v1/self", "").json
        assert (own["application"], own["applications"]) == ("planoorder", ["planoorder", "planox2"])
        assert [row["unique_id"] for row in get("/v1/events", "planox2").lines] == ["planox2"]
        assert [get("/v1/events", slug).status for slug in ("", "planoauth", "none")] == [403, 403, 400]
        assert get("/v1/self", "planox2", site.admin_token).json["application"] == ""

    def test_unverified_addresses_need_the_setting_that_the_refusal_names(self, site, provider):
        assert outcome(site, provider, "una", email_verified=False) == "refused"
        site.run(*sign_in(site, provider).json["message"].split("`")[1].split()[1:])
        assert outcome(site, provider, "una", email_verified=False) == "new_user"
        for name in ("ada", "unlinked"):
            assert outcome(site, provider, name, sub="another", email_verified=False) == "refused"
        provider.person |= {"sub": "una", "email": "ada@example.test"}
        assert sign_in(site, provider, view="full").json["data"]["user"]["email"] == "una@example.test"

    def test_after_a_new_issuer_no_unverified_address_gets_a_user(self, site, provider):
        provider.issuer += "/new"
        site.call("PUT", "/v1/sso", provider.settings())
        assert outcome(site, provider, "ada", email_verified=True) == "refused"
        site.run("sso", "set", "--carry-links")
        assert outcome(site, provider, "ada", email_verified=False) == "refused"
        provider.id_token = {"groups": None}
        provider.user_info = {"email": "other@example.test", "email_verified": True}
        assert outcome(site, provider, "ada", sub="new") == "refused"
        provider.reset()
        assert outcome(site, provider, "ada", sub="new", email_verified=True) == "existing_user"

    def test_a_claim_may_be_nested(self, site, provider):
        site.run("sso", "set", "--claim", "access.my.app.roles")
        nested = {"access": {"my.app": {"roles": ["staff"]}}}
        for claims, expected in (
            (nested, "new_user"),
            ({"access.my.app.roles": "staff"}, "existing_user"),
            (nested | {"access.my.app.roles": []}, "refused"),
            ({"access": ["staff"]}, "refused"),
            ({"access": {"my.app": {"roles": {"staff": 1}}}}, "refused"),
        ):
            assert outcome(site, provider, "kay", **claims) == expected, claims
