"""Sign-in: the provider's secret and mapping last through restarts, compactions and restores."""

import base64
import json

from model import APPLICATIONS
from support.mock_provider import ADA
from support.wire import bearer
from violations import Violation, expect, expect_status

GROUPS = ("staff", "it", "cn=audit,dc=example")


def draw_groups(world):
    return world.random.sample(GROUPS, world.random.randint(0, len(GROUPS)))


def set_provider(world):
    """Sets it up, gives it another mapping, or now and then removes it.

    An open session goes on if its groups still give one of its roles. Otherwise it ends for good.
    """
    model = world.model
    groups = draw_groups(world)
    roles = mapped_roles(world, groups)
    token = sign_in(world, groups) if roles else None
    if model.mapping is not None and world.random.random() < 0.25:
        expect_status(world.change("DELETE", "/v1/sso"), 200)
        model.mapping = None
    else:
        mapping = [
            {"value": group, "application": world.random.choice(APPLICATIONS), "role": "administrator"}
            for group in draw_groups(world)
        ]
        body = world.provider.settings() if model.mapping is None else {}
        expect_status(world.change("PUT", "/v1/sso", body | {"mapping": mapping}), 200)
        model.mapping = mapping
    world.sync()
    status = 200 if set(roles) & set(mapped_roles(world, groups)) else 401
    check_session(world, token, status)
    check_provider(world)
    if status == 401:
        check_session(world, token, status)


def mapped_roles(world, groups):
    rows = world.model.mapping or []
    return sorted({f"{row['application']}/{row['role']}" for row in rows if row["value"] in groups})


def check_session(world, token, status):
    if token:
        world.wait(
            lambda: world.request(None, "GET", "/v1/self", headers=bearer(token)).status == status,
            Violation("equal", f"a session does not get {status} after a change of the provider"),
        )


def visit(world):
    begun = expect_status(world.request(None, "POST", "/api/v1/sessions/begin_sso", {}), 200).json["data"]
    return {"code": world.provider.authorize(begun["url"])["code"], "verifier": begun["verifier"]}


def check_provider(world):
    mapping = world.model.mapping
    expect(world.get("/v1/sso").json.get("mapping"), mapping, "another mapping is stored")
    told = expect_status(world.request(None, "GET", "/v1/sso/login"), 200).json
    expect(told["configured"], mapping is not None, "the login page is misinformed")
    if mapping is not None:
        sign_in(world, draw_groups(world))


def sign_in(world, groups):
    """A test login and a real one give the roles of the model's mapping. Returns the session's token, if any."""
    roles = mapped_roles(world, groups)
    world.provider.person = ADA | {"groups": groups}
    world.provider.skew = world.clock.offset / 1e6
    retries = world.retries
    tested = expect_status(world.change("POST", "/v1/sso/test", visit(world)), 200).json
    body = base64.b64encode(json.dumps(visit(world) | {"view": "full"}).encode())
    kind = [("Content-Type", "text/plain")]
    answer = world.request(None, "POST", "/api/v1/sessions/create_sso", body, kind).json
    # A request that was sent again has found its code used.
    if world.retries == retries:
        expect(tested["roles"], roles, "a test login shows other roles")
        expect(tested["outcome"] == "refused", not roles, "a test login decides otherwise")
        given = answer["data"]["user"]["mapped_roles"] if answer.get("data") else answer["status"]
        expect(given, roles or "user-requires-role", "a sign-in gives other roles")
    world.sync()
    return (answer.get("data") or {}).get("token")
