"""When shop has filled a limit of the cluster, payroll still has its reserve."""

import json
from concurrent.futures import ThreadPoolExecutor

import pytest
from support.cluster import TIMEOUT
from support.smtp_alerts import notifications
from support.two_applications import api, create_applications, create_token
from support.wire import JSON_TYPE, Connection, bearer, event

pytestmark = pytest.mark.cluster(
    flags=("--requests-per-second-per-address", "off", "--requests-per-second-per-token", "off")
)

CLIENTS = 8
ROLES_AT_FIRST = 2
SLOW = ("tokens", "monitors", "holds", "subscriptions")
# The route, the limit, and the members of one thing with a name.
THINGS = {
    "roles": (
        "/api/v1/roles/create",
        1_000,
        lambda name, slug: {"slug": name.replace("-", "_"), "application": slug},
    ),
    "case holds": (
        "/v1/case-holds",
        100,
        lambda name, slug: {"name": name, "reason": "r", "application": slug},
    ),
    "tokens": ("/api/v1/tokens/create", 10_000, lambda name, slug: {"name": name, "application": slug}),
    "monitors": ("/v1/monitors", 10_000, lambda name, slug: {"name": name, "application": slug}),
    "holds": ("/v1/holds", 10_000, lambda name, _: {"unique_id": name, "reason": "r"}),
    "subscriptions": ("/v1/subscriptions", 10_000, lambda name, _: {"name": name}),
}


def accepted(server, path, bodies, token=None):
    """Posts all, and counts those that succeed."""
    headers = bearer(token or server.admin_token) + JSON_TYPE

    def post_in_turn(first):
        with Connection(server.port, TIMEOUT) as connection:
            parts = (json.dumps(body).encode() for body in bodies[first::CLIENTS])
            return [connection.ask("POST", path, body, headers).status for body in parts]

    with ThreadPoolExecutor(CLIENTS) as pool:
        statuses = [status for part in pool.map(post_in_turn, range(CLIENTS)) for status in part]
    assert set(statuses) <= {200, 201, 400, 409}
    return sum(status < 300 for status in statuses)


@pytest.mark.parametrize(
    "kind",
    [pytest.param(kind, marks=pytest.mark.long_only if kind in SLOW else ()) for kind in THINGS],
)
def test_another_application_has_a_hundredth_of_a_full_limit(server, kind):
    create_applications(server)
    path, limit, members = THINGS[kind]
    counts = {}
    for slug, attempts in (("shop", limit + 1), ("payroll", limit // 100 + 1)):
        names = [f"{slug}-{number}" for number in range(attempts)]
        if kind == "holds":
            server.append([event(name, application=slug) for name in names])
        token = create_token(server, slug) if kind == "subscriptions" else None
        counts[slug] = accepted(server, path, [members(name, slug) for name in names], token)
    assert limit * 0.9 < counts["shop"] <= limit
    assert counts["payroll"] == limit // 100 - (ROLES_AT_FIRST if kind == "roles" else 0)


def test_another_application_has_its_runs_watched(server):
    create_applications(server)
    rules = "from = audit@example.com\nalert = no stop_time after 1 h -> ops@example.com\n"
    api(server, "alerts/update", rules=rules)
    for first in range(0, 10_000, 500):
        server.append([event(f"shop-{first + number}", application="shop") for number in range(500)])
    server.seal()
    server.restart()
    server.append([event(f"payroll-{number}", application="payroll") for number in range(100)])
    assert notifications(server) == []
    server.append([event("one-more", application="payroll")])
    assert [row["state"] for row in notifications(server)] == ["not-watched"]
