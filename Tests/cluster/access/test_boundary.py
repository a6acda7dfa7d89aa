"""Nothing that shop's credentials do changes what payroll's can read or are told.

Payroll stands still while shop does random things, many of them aimed at payroll. The exceptions are
listed in docs/guides/permissions.md, under "What applications share".
"""

import json
import re
from collections import Counter
from datetime import UTC, datetime, timedelta

from support.harness import until
from support.two_applications import api, create_applications, create_token, create_user, new_session
from support.wire import CREATE, event

STEPS = 2000
STEPS_PER_COMPARISON = 50
SLUGS = ("shop", "payroll")
SCRIPTS = ("Nightly", "Import")
# Both applications use the same names.
NAMES = ("one", "two")
PAYROLL_IDS = [f"pay-{number}" for number in range(6)]
HELD, ERASED = PAYROLL_IDS[:2]
OPERATOR = ["*", "monitors/*", "holds/*"]
PERMISSIONS = ["*", "audit_events_fmp/*", "audit_events_fmp/revise", "events/*", "users/update", "tokens/*"]
START = datetime.now(UTC) - timedelta(hours=2)
# They differ between any two responses.
SHARED = {"request_id", "as_of", "oldest_unread_age_seconds"}


def run(unique_id, script, minute, error):
    time = (START + timedelta(minutes=minute)).strftime("%Y-%m-%dT%H:%M:%SZ")
    return event(unique_id, script_name=script, start_time=time, stop_time=time, notes=[{"error": error}])


def script_key(slug, script):
    return {"application": slug, "file_name": "PlanoX2.fmp12", "script_name": script}


def leaves(value, path):
    """Each value that is not shared, with the names that lead to it."""
    if not isinstance(value, dict | list) or not value:
        yield path, value
        return
    for name, inner in value.items() if isinstance(value, dict) else enumerate(value):
        if name not in SHARED:
            yield from leaves(inner, f"{path} {name}")


def operator(server, slug):
    """The application's administrator, with the cluster's permissions that have a reach."""
    api(server, "roles/create", application=slug, slug="operator", permissions=OPERATOR)
    return new_session(server, f"{slug}-operator", f"{slug}/operator")


class Payroll:
    def __init__(self, server):
        self.server, self.session = server, operator(server, "payroll")
        made = api(server, "tokens/create", application="payroll")
        self.token, self.token_id = made["token"], made["id"]
        create_user(server, "clerk", "payroll/application")
        self.runs = [run(name, SCRIPTS[n % 2], n, 301) for n, name in enumerate(PAYROLL_IDS)]
        newest = server.append(self.runs, self.token)[-1]["sequence"]
        for path, body in [
            ("/v1/holds", {"unique_id": HELD, "reason": "audit"}),
            ("/v1/erasures", {"unique_id": ERASED, "reason": "request"}),
            (
                "/v1/case-holds",
                {"name": "pay", "reason": "suit", "application": "payroll", "script_name": "Old"},
            ),
            ("/v1/subscriptions", {"name": NAMES[0], "from": 0}),
            ("/v1/monitors", {"name": "pay", "application": "payroll", "query": "script:Salaries"}),
            (
                "/v1/scripts/dismiss",
                script_key("payroll", "Import") | {"problem": "failing", "sequence": newest},
            ),
        ]:
            server.call("POST", path, body, token=self.session)
        until(
            lambda: "watches" in server.call("GET", "/v1/monitors", token=self.session)["monitors"][0],
            60,
            "the monitor is evaluated",
        )

    def requests(self):
        """None of them changes anything."""
        for token in (self.token, self.session):
            for path in ("events", "events?include_removed=true", "scripts", "subscriptions", "permissions"):
                yield token, "GET", f"/v1/{path}", None
            yield token, "POST", "/api/v1/audit_events_fmp/index", {"count": True}
            yield token, "POST", "/api/v1/audit_events_fmp/counts", {"by": ["script_name"]}
            for unique_id in [*PAYROLL_IDS, "shop-0", "shop-1"]:
                yield token, "GET", f"/v1/events/{unique_id}?history=true", None
        for path in ("events?resource=administration", "monitors", "incidents", "holds", "case-holds"):
            yield self.session, "GET", f"/v1/{path}", None
        for resource in ("tokens", "roles", "users"):
            yield self.session, "POST", f"/api/v1/{resource}/index", {"count": True}
        # A repeated post, and one under a unique_id that shop took first.
        for body in [*self.runs, event("shop-0"), event("shop-1")]:
            yield self.token, "POST", CREATE, body
        for unique_id in ("shop-0", "shop-1", HELD):
            yield self.session, "POST", "/v1/erasures", {"unique_id": unique_id, "reason": "probe"}

    def view(self):
        seen = set()
        for number, (token, method, target, body) in enumerate(self.requests()):
            response = self.server.ask(method, target, body, token=token)
            told = {"status": response.status, "body": response.lines}
            seen |= {(path, json.dumps(value)) for path, value in leaves(told, f"{number} {target}")}
        return seen


class Shop:
    def __init__(self, server, rng, payroll):
        self.server, self.rng = server, rng
        self.operator = operator(server, "shop")
        self.administrator = new_session(server, "boss", "shop/administrator")
        self.seller = new_session(server, "seller", "shop/application")
        self.tokens = [create_token(server, "shop", permissions=["*"])]
        self.token_ids = [payroll.token_id]
        self.newest = server.append([event("shop-0"), event("shop-1")], self.tokens[0])[-1]["sequence"]

    def choices(self):
        """One request of each kind, with random parameters."""
        pick = self.rng.choice
        slug, name, script = pick(("shop", *SLUGS)), pick(NAMES), pick(SCRIPTS)
        unique_id = pick([*PAYROLL_IDS, *(f"shop-{number}" for number in range(12))])
        about = {"unique_id": unique_id, "reason": "test"}
        rights = {"permissions": self.rng.sample(PERMISSIONS, 2), "reach": pick(("own", "own", "all"))}
        role = {"application": slug, "slug": pick((*NAMES, *NAMES, "employee", "application"))}
        scope = pick(({}, {"application": slug}))
        shared_name = pick((*NAMES, "pay"))
        dismissal = script_key(slug, script) | {"problem": "failing"}
        roles = self.rng.sample([f"{slug}/application", f"shop/{name}"], pick((0, 1, 1, 2)))
        # Payroll's clerk gets no role in shop, because a user with both is shared.
        user = {"id": pick(("seller", "seller", "clerk")) + "@example.com", "roles": roles}
        if user["id"].startswith("clerk"):
            user["roles"] = pick(([], ["payroll/application"], ["payroll/administrator"]))
        posted = run(unique_id, script, self.rng.randrange(100), pick((0, 301)))
        muted_until = (START + timedelta(days=9)).isoformat()
        return [
            *[("POST", CREATE, posted | scope)] * 3,
            ("POST", "/v1/erasures", about),
            ("POST", "/v1/erasures/batch", {"unique_ids": [unique_id, pick(PAYROLL_IDS)], "reason": "test"}),
            ("POST", "/v1/erasures/records", {"search.term": "Salaries", "reason": "test"}),
            ("POST", "/api/v1/roles/create", role | rights),
            ("POST", "/api/v1/roles/update", role | rights),
            ("POST", "/api/v1/roles/delete", role),
            (
                "POST",
                "/api/v1/tokens/create",
                {"application": slug, "kind": pick(("app", "app", "admin"))} | rights,
            ),
            ("POST", "/api/v1/tokens/revoke", {"id": pick(self.token_ids)}),
            ("POST", "/api/v1/users/update", user),
            ("POST", "/api/v1/applications/update", {"slug": slug, "time_zone": "Asia/Tokyo"}),
            ("POST", "/v1/subscriptions", {"name": name, "from": 0}),
            ("GET", f"/v1/subscriptions/{name}/events", None),
            ("POST", f"/v1/subscriptions/{name}/reset", {"from": 0}),
            ("DELETE", f"/v1/subscriptions/{name}", None),
            ("GET", f"/v1/export?format=csv&application={slug}", None),
            ("POST", "/v1/monitors", {"name": shared_name, "query": f"script:{script}"} | scope),
            ("POST", f"/v1/monitors/{shared_name}/update", {"failures": pick((1, 2))}),
            ("POST", f"/v1/monitors/{shared_name}/mute", {"until": muted_until}),
            ("DELETE", f"/v1/monitors/{shared_name}", None),
            ("POST", "/v1/scripts/dismiss", dismissal | {"sequence": self.newest}),
            ("POST", "/v1/scripts/undismiss", dismissal),
            ("POST", "/v1/scripts/retire", script_key(slug, script) | {"host_name": "fms-01"}),
            ("POST", "/v1/holds", about),
            ("DELETE", f"/v1/holds/{unique_id}", None),
            (
                "POST",
                "/v1/case-holds",
                {"name": shared_name, "reason": "test", "script_name": script} | scope,
            ),
            ("DELETE", f"/v1/case-holds/{shared_name}", None),
        ]

    def act(self):
        """Returns the kind of the request, the request, and its status."""
        method, target, body = self.rng.choice(self.choices())
        others = [self.administrator, self.seller, self.rng.choice(self.tokens)]
        token = self.rng.choice([self.operator] * 5 + others)
        response = self.server.ask(method, target, body, token=token)
        assert response.status < 500, (target, body, response.body)
        if response.status == 200 and target.endswith("tokens/create"):
            self.tokens.append(response.json["data"]["token"])
            self.token_ids.append(response.json["data"]["id"])
        if response.status == 200 and target == CREATE:
            self.newest = response.json["data"].get("sequence") or self.newest
        kind = f"{method} " + re.sub(r"/((pay|shop)-\d+|one|two|pay)\b|\?.*", "", target)
        return kind, f"{method} {target} {json.dumps(body)}", response.status


def test_nothing_that_shop_does_changes_what_payroll_reads_or_is_told(server, rng):
    create_applications(server)
    payroll = Payroll(server)
    shop = Shop(server, rng, payroll)
    expected = payroll.view()
    assert {value for path, value in expected if re.fullmatch(r"\S+ \S+ status", path)} == {
        "200",
        "403",
        "404",
        "409",
    }
    tried, succeeded = Counter(), Counter()
    for _ in range(STEPS // STEPS_PER_COMPARISON):
        done = []
        for _ in range(STEPS_PER_COMPARISON):
            kind, request, status = shop.act()
            tried[kind] += 1
            if status == 200:
                succeeded[kind] += 1
                done.append(request)
        changes = sorted(payroll.view() ^ expected)
        assert not changes, "\n".join([*map(str, changes), "after:", *done])
    # A run in which shop is always refused would show nothing.
    assert len(succeeded) >= len(tried) - 3, set(tried) - set(succeeded)
