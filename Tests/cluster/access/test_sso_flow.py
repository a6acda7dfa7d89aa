"""The code flow against a mock provider: what is refused, each provider's habits, and what is never stored."""

import base64
import json
import socket
import struct
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from urllib.parse import parse_qsl, quote, urlsplit

import pytest
from support.harness import until
from support.mock_provider import (
    ADA,
    CLIENT_ID,
    CLIENT_SECRET,
    DISCOVERY,
    MockProvider,
    begin,
    encoded,
    finish,
    sign_in,
    visit,
)
from support.outbound import Certificate
from support.stored_files import holding
from support.wire import JSON_TYPE, ask, event, sensitive

ROLE = "planox2/administrator"
MAPPING = [{"value": "staff", "application": "planox2", "role": "administrator"}]
PASSWORD = "a good password"
# Requests that may wait for the provider in one loop.
WAITING = 32
NO_GROUPS = {"groups": None}

# Attributes of the mock, and a part of the refusal's message.
SPOILED = [
    *(({"id_token": {name: None}}, f"({name})") for name in ("iss", "aud", "nonce", "exp", "iat", "sub")),
    *(({"id_token": {name: "other"}}, f"({name})") for name in ("iss", "aud", "azp", "nonce", "exp", "nbf")),
    ({"id_token": {"iss": "accounts.google.com"}}, "(iss)"),
    ({"id_token": {"aud": ["other"], "azp": CLIENT_ID}}, "(aud)"),
    ({"id_token": {"sub": "s" * 256}}, "(sub)"),
    ({"skew": -420}, "(exp)"),
    ({"skew": 420}, "(iat)"),
    ({"header": {"alg": "none"}}, "no signed"),
    ({"tokens": {"id_token": None}}, "no signed"),
    ({"id_token": {"padding": "x" * 100_000}}, "at most 131072 bytes"),
    ({"id_token": {"email_verified": False}}, "not verified"),
    ({"id_token": {"email_verified": "false"}}, "not verified"),
    ({"id_token": {"email": None}, "user_info": {"email_verified": False}}, "not verified"),
    ({"id_token": {"email": "Ada <ada@example.test>"}}, "no usable e-mail"),
    ({"id_token": {"email": None}, "user_info": {"email": None}}, "no usable e-mail"),
    (
        {"id_token": {"email": None, "preferred_username": ADA["email"]}, "user_info": {"email": None}},
        "no usable e-mail",
    ),
    ({"tokens": {"token_type": None}}, "(token_type)"),
    ({"tokens": {"token_type": "mac"}}, "(token_type)"),
    ({"id_token": NO_GROUPS, "user_info": {"sub": "other"}}, "(sub)"),
    ({"id_token": NO_GROUPS, "user_info": {"sub": None}}, "(sub)"),
    ({"id_token": NO_GROUPS, "tokens": {"access_token": "a\r\nHost: b"}}, "no bearer token"),
    ({"id_token": NO_GROUPS, "answers": {"/userinfo": (401, {}, b"")}}, "HTTP 401"),
    ({"answers": {"/token": (307, {"Location": "/moved"}, b"")}}, "HTTP 307"),
    ({"answers": {"/token": (200, {}, b"[]")}}, "no JSON object"),
    ({"answers": {"/token": (200, {}, b" " * 300_000)}}, "more than 262144 bytes"),
    ({"discovery": {"issuer": "https://127.0.0.1/other"}}, "calls itself"),
]


@pytest.fixture
def provider(scratch):
    with MockProvider(scratch / "provider") as made:
        yield made


@pytest.fixture
def site(start_cluster, provider):
    flags = (*provider.flags, "--trusted-proxy", "127.0.0.1")
    server = start_cluster(serve=True, gateway_flags=flags)
    server.call("PUT", "/v1/sso", provider.settings(mapping=MAPPING))
    yield server
    server.assert_healthy()


def rows(site, resource):
    return site.call("POST", f"/api/v1/{resource}/index", {"view": "full"})["data"]["results"]


def status(answer):
    return answer.json["status"]


def user(site, answer):
    assert answer.status == 200, answer.body
    return site.call("POST", "/api/v1/users/read", {"id": answer.json["data"]["user_id"]})["data"]


def works(site, answer):
    return site.ask("GET", "/v1/self", token=answer.json["data"]["token"]).status == 200


def refusals(site):
    found = [row for row in site.replay("resource=administration") if row["action"] == "sessions/refuse"]
    return {row["details"]["reason"] for row in found}


def test_a_sign_in_begins_on_one_gateway_and_ends_on_another(start_cluster, provider):
    cluster = start_cluster(nodes=1, gateway_flags=provider.flags)
    cluster.offline("target", "create-key", "--genesis", cluster.genesis)
    cluster.call("PUT", "/v1/sso", provider.settings(mapping=MAPPING))
    cluster.restart("b")
    visited = visit(cluster, provider)
    answer = finish(cluster, visited, to="b", application=None, iss=provider.issuer, view="full")
    assert answer.json["data"]["user"]["first_name"] == "Ada"
    until(lambda: works(cluster, answer), 60, "the session works on the first gateway")
    assert "/userinfo" not in provider.asked
    assert status(finish(cluster, visited)) == "invalid-token"


def test_each_beginning_has_secrets_of_its_own(site, provider):
    provider.discovery = {"authorization_endpoint": f"{provider.origin}/authorize?p=staff"}
    values = []
    for _ in range(2):
        data = begin(site).json["data"]
        query = dict(parse_qsl(urlsplit(data["url"]).query))
        assert (query["p"], query["redirect_uri"]) == ("staff", provider.settings()["redirect_uri"])
        assert data["verifier"] not in data["url"]
        values += [data["state"], data["verifier"], query["nonce"], query["code_challenge"]]
    assert len(set(values)) == 8


def test_no_spoiled_answer_gives_a_session(site, provider):
    for changes, words in SPOILED:
        provider.reset()
        visited = visit(site, provider)
        vars(provider).update(changes)
        refused = finish(site, visited)
        assert (status(refused), words in refused.json["message"]) == ("invalid-token", True), refused.body
        assert "/moved" not in provider.asked
    assert rows(site, "sessions") == rows(site, "users") == []
    until(lambda: "rejected-answer" in refusals(site), 60, "the refusals are on record")
    provider.reset()
    assert works(site, sign_in(site, provider))


def test_a_code_is_useless_without_its_verifier(site, provider):
    other = begin(site).json["data"]["verifier"]
    assert "invalid_grant" in sign_in(site, provider, verifier=other).json["message"]
    provider.checks_verifier = False
    assert "(nonce)" in sign_in(site, provider, verifier=other).json["message"]
    assert status(sign_in(site, provider, verifier=None)) == "missing-param"
    assert status(sign_in(site, provider, verifier="short")) == "invalid-param"
    assert status(sign_in(site, provider, code="made-up&code=")) == "invalid-token"
    provider.reset()
    assert status(sign_in(site, provider, iss=f"{provider.issuer}/other")) == "invalid-token"
    assert "/token" not in provider.asked
    assert rows(site, "sessions") == []


def test_nothing_is_sent_without_verified_https(site, provider, scratch):
    visited = visit(site, provider)
    for name in ("authorization", "token", "userinfo"):
        provider.discovery = {f"{name}_endpoint": provider.origin.replace("https:", "http:")}
        assert "no https:// URL" in finish(site, visited).json["message"]
    provider.reset()
    stranger = Certificate.make(scratch, "stranger")
    for authority, hosts in ((stranger, "IP:127.0.0.1"), (provider.authority, "DNS:other.test")):
        provider.context = Certificate.make(scratch, "wrong", authority, hosts).context()
        for answer in (begin(site), finish(site, visited)):
            assert (status(answer), "127.0.0.1" in answer.json["message"]) == ("not-ready", False)
        assert "certificate" in site.call("POST", "/v1/sso/test", visited)["problem"]
    assert provider.asked == rows(site, "sessions") == []


def test_the_provider_s_address_must_be_allowed(site, provider):
    visited = visit(site, provider)
    provider.reset()
    site.gateway_flags = ["--sink-ca", str(provider.authority.pem)]
    site.restart()
    assert finish(site, visited).json["message"].endswith("cannot be reached. The gateway's log says why.")
    until(lambda: "--sink-allow" in site.log(), 60, "the log says why")
    assert provider.asked == []


def test_new_keys_and_four_minutes_of_skew_change_nothing(site, provider):
    first = user(site, sign_in(site, provider))["id"]
    for skew in (-240, 240):
        provider.skew, provider.key = skew, provider.key[::-1]
        assert user(site, sign_in(site, provider))["id"] == first
    assert "/keys" not in provider.asked


def test_the_secret_goes_into_the_form_only_where_it_must(site, provider):
    for methods in (["client_secret_post"], ["client_secret_post", "client_secret_basic"]):
        provider.discovery = {"token_endpoint_auth_methods_supported": methods}
        assert works(site, sign_in(site, provider))
    site.call("PUT", "/v1/sso", {"client_secret": "another"})
    assert "client secret is wrong" in sign_in(site, provider).json["message"]


def test_the_client_s_registered_method_can_be_stated(site, provider):
    provider.discovery = {
        "token_endpoint_auth_methods_supported": ["client_secret_basic", "client_secret_post"]
    }
    provider.registered_method = "client_secret_post"
    assert "auth_method" in site.call("POST", "/v1/sso/test", visit(site, provider))["problem"]
    assert "client_secret_post" in site.run("sso", "set", "--auth-method", "client_secret_post").stdout
    assert works(site, sign_in(site, provider))
    assert site.ask("PUT", "/v1/sso", {"auth_method": "none"}).status == 400


def test_a_pending_code_never_goes_to_a_new_provider(site, provider):
    visited = visit(site, provider)
    provider.issuer = f"{provider.origin}/other"
    site.call("PUT", "/v1/sso", provider.settings())
    assert "not begun with this provider" in finish(site, visited).json["message"]
    assert "/token" not in provider.asked


def test_a_slow_change_does_not_undo_another(site, provider):
    provider.reset()
    provider.hanging = {DISCOVERY}
    with ThreadPoolExecutor(1) as pool:
        slow = pool.submit(site.ask, "PUT", "/v1/sso", {"client_secret": CLIENT_SECRET})
        until(lambda: provider.asked, 60, "the change waits for the provider")
        site.call("PUT", "/v1/sso", {"passwords": False})
        provider.release.set()
        assert b"changed meanwhile" in slow.result().body
    assert site.call("GET", "/v1/sso")["passwords"] is False


def test_a_denial_counts_although_its_client_has_left(site, provider):
    earlier = sign_in(site, provider)
    provider.person["groups"] = ["guests"]
    body = base64.b64encode(json.dumps(visit(site, provider)).encode())
    head = "POST /api/v1/sessions/create_sso HTTP/1.1\r\nHost: daybook\r\nContent-Type: text/plain\r\n"
    provider.hanging = {"/token"}
    with socket.create_connection(("127.0.0.1", site.port)) as client:
        client.sendall(f"{head}Content-Length: {len(body)}\r\n\r\n".encode() + body)
        until(lambda: provider.asked.count("/token") == 2, 60, "the sign-in waits for the provider")
        client.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
    assert works(site, earlier)
    provider.release.set()
    until(lambda: not works(site, earlier), 60, "the session has ended")


def test_one_address_takes_few_of_the_places(site, provider):
    def send(address, route, body=b"{}", kind=JSON_TYPE):
        return ask(
            site.port, "POST", f"/api/v1/sessions/{route}", body, [*kind, ("X-Forwarded-For", address)]
        )

    body = base64.b64encode(json.dumps(visit(site, provider)).encode())
    provider.reset()
    provider.hanging = {DISCOVERY}
    with ThreadPoolExecutor(9) as pool:
        waiting = [pool.submit(send, "192.0.2.1", "begin_sso") for _ in range(8)]
        until(lambda: len(provider.asked) == 8, 60, "all wait for the provider")
        refused = send("192.0.2.1", "create_sso", body, [("Content-Type", "text/plain")])
        assert refused.json["reason"] == "overloaded"
        waiting.append(pool.submit(send, "192.0.2.2", "begin_sso"))
        until(lambda: len(provider.asked) == 9, 60, "another address has a place")
        provider.release.set()
        assert {future.result().status for future in waiting} == {200}
    until(lambda: "provider-unavailable" in refusals(site), 60, "the refusal is on record")


@pytest.mark.parametrize("step", ["begin", "finish"])
def test_a_secret_that_cannot_be_read_is_on_record(site, provider, step):
    visited = visit(site, provider)
    next(site.directory.rglob("*.target-key")).unlink()
    site.restart()
    answer = begin(site) if step == "begin" else finish(site, visited)
    assert "cannot decrypt" in answer.json["message"]
    until(lambda: "provider-unavailable" in refusals(site), 60, "the refusal is on record")


def test_entra(site, provider):
    for tenant in ("common", "organizations", "consumers"):
        provider.issuer = f"{provider.origin}/{tenant}/v2.0"
        assert b"shared by many tenants" in site.ask("PUT", "/v1/sso", provider.settings()).body
    provider.issuer = f"{provider.origin}/5e1f0c7a-0000-4000-8000-000000000001/v2.0"
    provider.discovery = {"code_challenge_methods_supported": None}
    site.call("PUT", "/v1/sso", provider.settings(claim="roles"))
    provider.person = {"sub": "pairwise", "preferred_username": "ada@corp.test", "roles": ["staff"]}
    provider.id_token = {"tid": "5e1f0c7a-0000-4000-8000-000000000001"}
    answer = sign_in(site, provider)
    assert user(site, answer)["email"] == "ada@corp.test"

    site.call("PUT", "/v1/sso", {"claim": "groups"})
    assert not works(site, answer)
    provider.person["groups"] = ["staff"]
    answer = sign_in(site, provider)
    before = rows(site, "users")
    del provider.person["groups"]
    provider.person["_claim_names"] = {"groups": "src1"}
    provider.person["_claim_sources"] = {"src1": {"endpoint": f"{provider.origin}/groups"}}
    assert "above 200 groups" in sign_in(site, provider).json["message"]
    assert (rows(site, "users"), works(site, answer), "/groups" in provider.asked) == (before, True, False)


def test_google(site, provider):
    """Its short `iss` needs its real issuer, so ProviderParsingTests has that case."""
    site.call("PUT", "/v1/sso", {"claim": "hd", "mapping": [MAPPING[0] | {"value": "example.test"}]})
    provider.person = ADA | {"email_verified": True}
    assert status(sign_in(site, provider)) == "user-requires-role"
    provider.person["hd"] = "example.test"
    assert user(site, sign_in(site, provider))["mapped_roles"] == [ROLE]


def test_okta(site, provider):
    provider.id_token = {"groups": None, "email": None}
    answer = sign_in(site, provider)
    assert (user(site, answer)["email"], user(site, answer)["mapped_roles"]) == (ADA["email"], [ROLE])
    provider.answers = {"/userinfo": (503, {}, b"")}
    assert (status(sign_in(site, provider)), works(site, answer)) == ("not-ready", True)


def test_keycloak_and_dex(site, provider):
    provider.issuer = f"{provider.origin}/realms/corp"
    mapping = [MAPPING[0] | {"value": "/corp/staff"}]
    site.call("PUT", "/v1/sso", provider.settings(scopes=["openid", "email", "groups"], mapping=mapping))
    assert "scope=openid%20email%20groups&" in begin(site).json["data"]["url"]
    provider.person["groups"] = ["/corp", "/corp/staff"]
    provider.id_token = {"aud": [CLIENT_ID], "azp": CLIENT_ID}
    answer = sign_in(site, provider)
    assert user(site, answer)["mapped_roles"] == [ROLE]
    provider.person["groups"] = ["/corp"]
    assert (status(sign_in(site, provider)), works(site, answer)) == ("user-requires-role", False)


def test_only_the_password_links_a_user(site, provider):
    login = {"email": ADA["email"], "password": PASSWORD}
    made = site.call("POST", "/api/v1/users/create", login | {"records": ["employee"]})["data"]["id"]
    login["application"] = "planox2"
    earlier = sensitive(site.port, "sessions/create", login)
    assert status(sign_in(site, provider)) == "email-already-registered"
    assert status(sign_in(site, provider, password="a wrong password")) == "invalid-password"
    assert works(site, earlier)
    assert user(site, sign_in(site, provider, password=PASSWORD))["id"] == made
    assert not works(site, earlier)
    assert status(sensitive(site.port, "sessions/create", login)) == "user-has-no-password"
    provider.person["sub"] = "a namesake"
    refused = sign_in(site, provider, password=PASSWORD)
    assert status(refused) == "email-already-registered"
    assert "belongs to another account" in refused.json["message"]
    until(lambda: {"email-registered", "wrong-password"} <= refusals(site), 60, "both are on record")


def test_guesses_at_the_password_are_throttled(site, provider):
    site.call("POST", "/api/v1/users/create", {"email": ADA["email"], "password": PASSWORD})
    until(lambda: sign_in(site, provider, password="a guess").status == 429, 60, "guesses have to wait")


def test_one_address_cannot_keep_the_provider_busy(site, provider):
    provider.answers = {DISCOVERY: (503, {}, b"")}

    def begin_from(address):
        headers = [*JSON_TYPE, ("X-Forwarded-For", address)]
        return ask(site.port, "POST", "/api/v1/sessions/begin_sso", b"{}", headers).status

    with ThreadPoolExecutor(8) as pool:
        until(lambda: 429 in list(pool.map(begin_from, ["192.0.2.1"] * 100)), 60, "the address has to wait")
    assert begin_from("192.0.2.2") == 503


def test_the_test_login_shows_claims_and_changes_nothing(site, provider):
    def test():
        return site.call("POST", "/v1/sso/test", visit(site, provider))

    provider.id_token = NO_GROUPS
    shown = test()
    assert (shown["roles"], shown["claims"]["groups"], "problem" in shown) == ([ROLE], ["staff"], False)
    provider.person["groups"] = ["guests"]
    assert "No value of the claim groups" in test()["problem"]
    provider.person["email_verified"] = False
    shown = test()
    assert (shown["claims"]["sub"], "not verified" in shown["problem"]) == (ADA["sub"], True)
    provider.id_token = {"aud": "other"}
    assert test()["claims"] == {}
    assert rows(site, "sessions") == rows(site, "users") == []


def test_a_hanging_provider_delays_no_post_and_no_password(site, provider):
    # Without a trusted proxy, this machine is exempt from the limit of one address.
    site.gateway_flags = list(provider.flags)
    site.restart()
    login = {"email": "root@example.test", "password": PASSWORD}
    site.call("POST", "/api/v1/users/create", login | {"records": ["employee"]})
    visits = [visit(site, provider) for _ in range(WAITING)]
    provider.hanging = {"/token"}
    with ThreadPoolExecutor(WAITING) as pool:
        waiting = [pool.submit(finish, site, visited) for visited in visits]
        until(lambda: provider.asked.count("/token") == WAITING, 60, "all wait for the provider")
        assert begin(site).json["reason"] == "overloaded"
        site.append([event("meanwhile", application="planox2")])
        assert sensitive(site.port, "sessions/create", login | {"application": "planox2"}).status == 200
        assert not any(future.done() for future in waiting)
        assert Counter(status(future.result()) for future in waiting) == {"not-ready": WAITING}
    provider.reset()
    assert works(site, sign_in(site, provider))


def test_no_file_has_the_client_s_secret_or_a_token_of_the_provider(site, provider, scratch):
    provider.id_token = NO_GROUPS
    visited = visit(site, provider)
    answers = [finish(site, visited), site.ask("POST", "/v1/sso/test", visit(site, provider))]
    assert [answer.status for answer in answers] == [200, 200]
    echo = json.dumps({"error": CLIENT_SECRET, "error_description": CLIENT_SECRET}).encode()
    provider.answers = {"/token": (400, {}, echo)}
    answers += [sign_in(site, provider), site.ask("GET", "/v1/sso")]
    site.seal()
    site.run("backup", scratch / "backup")
    site.restart()
    escaped = quote(CLIENT_SECRET, safe="")
    basic = encoded(f"{CLIENT_ID}:{escaped}".encode())
    texts = [text.encode() for text in (CLIENT_SECRET, escaped, basic, visited["verifier"], *provider.issued)]
    assert [text for text in texts for answer in answers if text in answer.body] == []
    for directory in (site.directory, scratch / "backup"):
        assert holding(directory, ADA["email"].encode()) != []
        assert holding(directory, *texts) == []
