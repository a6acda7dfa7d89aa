"""Users, roles and tokens that a release made can do the same under this program, at each stage of the upgrade.

test_released.py checks the credentials in the recorded stores of all releases.
"""

import pytest
from support.harness import BINARY
from support.mock_provider import MockProvider, sign_in
from support.releases import PREVIOUS, RELEASES, program
from support.wire import event, sensitive

PASSWORD = "a-long-password"
APPLICATIONS = ("planox2", "planoorder")
OPERATING = ["sinks/*", "alerts/*", "targets/*", "monitors/*", "holds/*", "events/*", "cluster/subscriptions"]
ROLES = {
    # The level of this name must not widen it.
    "auditor": {"permissions": ["audit_events_fmp/read"]},
    "operator": {"permissions": OPERATING},
    "overseer": {"permissions": [*OPERATING, "audit_events_fmp/*"], "reach": "all"},
    "support": {"permissions": ["users/index", "users/read", "tokens/index", "sessions/index"]},
}
GROUPS = (*ROLES, "client", "liaison", "employee", "administrator")
USERS = {
    "record": {"records": ["employee"], "roles": ["planoorder/administrator"]},
    "root": {"records": ["client"], "cluster_administrator": True},
}
TOKENS = {
    "default": {"application": "planox2"},
    "wide": {"application": "planox2", "reach": "all"},
    "star": {"application": "planox2", "permissions": ["*"]},
    "admin": {"kind": "admin"},
    "limited": {"kind": "admin", "permissions": OPERATING},
}
# Sinks and alert rules send the events of all applications, which a role with the reach `own` must not see.
WITHDRAWN = {("operator", "/v1/sinks"), ("operator", "alerts/read")}


def make_credentials(server, provider):
    def create(resource, **body):
        return server.call("POST", f"/api/v1/{resource}/create", body)["data"]

    made = {name: create("tokens", **body) for name, body in TOKENS.items()}
    for slug, body in ROLES.items():
        create("roles", application="planox2", slug=slug, **body)
    for name, body in USERS.items():
        login = {"email": f"{name}@example.test", "password": PASSWORD}
        create("users", **login, **body)
        made[name] = sensitive(server.port, "sessions/create", login | {"application": "planox2"}).json["data"]
    server.call("PUT", "/v1/sso", provider.settings(mapping=mapping(GROUPS)))
    return {name: data["token"] for name, data in made.items()} | sign_all_in(server, provider)


def mapping(groups):
    return [{"value": group, "application": "planox2", "role": group} for group in groups]


def sign_all_in(server, provider):
    tokens = {}
    for group in GROUPS:
        provider.person = {"sub": group, "email": f"{group}@example.test", "groups": [group]}
        tokens[group] = sign_in(server, provider).json["data"]["token"]
    return tokens


def requests(paths, name):
    """Every listing in `paths`, and reads and changes in both applications."""
    for path, methods in paths.items():
        if "get" in methods and path.startswith("/v1/") and "{" not in path and path != "/v1/export":
            yield path, "GET", path, None
        elif path.endswith(("/index", "alerts/read")):
            yield path.removeprefix("/api/v1/"), "POST", path, {}
    yield "export", "GET", "/v1/export?format=csv", None
    yield "changes", "GET", "/v1/events?resource=administration&until=1", None
    for slug in APPLICATIONS:
        own = f"{name}-{slug}"
        for route, body in {
            "audit_events_fmp/read": {"unique_id": slug},
            "audit_events_fmp/history": {"unique_id": slug},
            "audit_events_fmp/create": event(own, application=slug),
            "tokens/create": {"application": slug},
            "roles/update": {"application": slug, "slug": "client", "name": name},
        }.items():
            yield f"{route} in {slug}", "POST", f"/api/v1/{route}", body
        yield f"hold in {slug}", "POST", "/v1/holds", {"unique_id": slug, "reason": "a case"}
        yield f"release in {slug}", "DELETE", f"/v1/holds/{slug}", None


def allowed(server, paths, tokens):
    return {
        (name, label)
        for name, token in tokens.items()
        for label, *request in requests(paths, name)
        if server.ask(*request, token=token).status == 200
    }


@pytest.mark.parametrize(
    "release",
    [
        pytest.param(one, id=one.version, marks=() if one == PREVIOUS else pytest.mark.long_only)
        for one in RELEASES
        if one.rules >= 5
    ],
)
def test_credentials_can_do_what_they_could(start_cluster, scratch, release):
    with MockProvider(scratch) as provider:
        server = start_cluster(serve=True, binary=program(release), gateway_flags=provider.flags)
        server.append(event(slug, application=slug) for slug in APPLICATIONS)
        tokens, paths = make_credentials(server, provider), server.call("GET", "/openapi.json")["paths"]
        before = allowed(server, paths, tokens)
        assert {name for name, _ in before} == set(tokens)

        server.binary = BINARY
        server.restart()
        now = allowed(server, paths, tokens)
        assert (before - now, now - before) == (WITHDRAWN if release.version == "0.4.0" else set(), set())

        server.run("upgrade", "finish")
        # Release 0.4.0 did not store people's groups. Rows that stay must still keep their roles.
        server.call("PUT", "/v1/sso", {"mapping": mapping([*GROUPS, "application"])})
        server.seal()
        server.restart()
        # The role `client` has stopped reading the events of others.
        now.remove(("client", "audit_events_fmp/read in planox2"))
        assert allowed(server, paths, tokens) == now
        again = sign_all_in(server, provider)
        assert allowed(server, paths, again) == {pair for pair in now if pair[0] in again}
