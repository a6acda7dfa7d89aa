"""How to try each operation of /openapi.json on somebody else's objects. test_reach.py sends them."""

from collections.abc import Iterator
from dataclasses import dataclass, field
from typing import Any

from support.two_applications import ended_run

LEASE = "ab" * 16
EVENTS = "POST /api/v1/audit_events_fmp"


def operations(prefix: str, endings: str) -> set[str]:
    return {prefix + ending for ending in endings.split()}


# These name no object that has an owner, or only the caller's own.
UNOWNED = (
    operations("POST /api/v1/sessions/", "create create_sso begin_sso")
    | operations("POST /api/v1/users/", "client_register change_password")
    | operations("POST /api/v1/applications/", "read index")
    | operations("POST /v1/", "events/dry-run erasures/plan cluster/join cluster/join/status")
    | operations("GET /v1/", "self sso/login recording-period compactions/warnings")
    | operations("GET /tlog/", "checkpoint vkey proof consistency tile/{tile}")
    | operations("GET /", "health/host health/live health/member health/ready metrics openapi.json ping/{ping}")
    | {"POST /ping/{ping}"}
)

# These operate the cluster. Their permissions have no reach, and a role has them only by name.
OF_THE_CLUSTER = (
    operations("POST /api/v1/", "applications/create applications/delete")
    | operations("POST /api/v1/services/", "index deploy withdraw")
    | operations("POST /api/v1/routes/", "index deploy withdraw")
    | operations("GET /v1/", "sso mail retention cluster/settings cluster/members cluster/segments cluster/files")
    | {"GET /v1/compactions", "GET /v1/cluster/entries"}
    | operations("PUT /v1/", "sso mail")
    | operations("DELETE /v1/", "sso mail retention")
    | operations("POST /v1/", "sso/test mail/test compactions compactions/stop retention cluster/recoveries erasures/marks")
    | operations("POST /v1/cluster/", "settings transfer upgrade seal backups backups/retire copies anchor")
    | operations("POST /v1/cluster/", "invitations members members/move members/promote members/remove")
)


@dataclass
class Owner:
    """One application, or with an empty `scope` all of them. Its objects are called `name`."""

    name: str
    scope: dict[str, str]
    session: str
    target: str
    url: str
    ids: dict[str, Any] = field(default_factory=dict)


@dataclass
class Case:
    """A request that works for the owner. Others are refused, unless it has `shows`."""

    operation: str
    body: Any = None
    query: str = ""
    # The path's parameter; by default the owner's name.
    name: str | None = None
    # A text that the owner's response has, and nobody else's.
    shows: str | None = None
    # Even another application's role with the reach `all` is refused.
    is_administration: bool = False
    # A permission of the cluster allows it, so roles that name them all do not try it.
    is_granted_by_name: bool = False
    # The owner is the cluster's administrator.
    needs_administrator: bool = False


def cases(owner: Owner) -> Iterator[Case]:
    """In an order in which the owner's requests succeed."""
    yield from subscriptions(owner)
    yield from monitors_and_targets(owner)
    yield from case_holds(owner)
    if owner.scope:
        yield from dismissals(owner)
        yield from events_and_holds(owner)
        for case in administration(owner):
            case.is_administration = True
            yield case
    else:
        yield from sinks_and_rules(owner)


def subscriptions(owner: Owner) -> Iterator[Case]:
    yield Case("GET /v1/subscriptions", shows=owner.name)
    yield Case("GET /v1/cluster/subscriptions", shows=owner.name)
    if not owner.scope:
        yield Case("POST /v1/subscriptions", {"name": owner.name})
    yield Case("GET /v1/subscriptions/{name}/events", query=f"lease={LEASE}")
    yield Case("POST /v1/subscriptions/{name}/acknowledge", {"lease": LEASE, "sequence": 1})
    named = "application=payroll" if owner.scope else ""
    for is_dry_run in (True, False):
        yield Case("POST /v1/subscriptions/{name}/reset", {"from": 0, "dry_run": is_dry_run}, named)
    yield Case("DELETE /v1/subscriptions/{name}", query=named)


def monitors_and_targets(owner: Owner) -> Iterator[Case]:
    monitor, secret = "/v1/monitors/{name}", {"secret": owner.url}
    for path in ("monitors", "incidents", "targets"):
        yield Case(f"GET /v1/{path}", shows=owner.name)
    yield Case("GET /v1/incidents", query=f"monitor={owner.name}")
    yield Case("POST /api/v1/notifications/index", {}, shows=owner.name)
    yield Case("POST /api/v1/notifications/read", {"id": owner.ids["notification"]})
    yield Case("POST /v1/targets", secret | {"name": f"{owner.target}-missing", "kind": "json"})
    yield Case("PUT /v1/targets/{name}", secret, name=owner.target)
    yield Case("POST /v1/targets/{name}/test", {}, name=owner.target)
    # A target in use cannot be deleted, and the refusal names its users.
    yield Case("DELETE /v1/targets/{name}", name=owner.target, shows=owner.name)
    if owner.scope:
        yield Case("POST /v1/monitors", owner.scope | {"name": "another"})
        yield Case("POST /v1/monitor-previews", owner.scope)
    yield Case(f"GET {monitor}")
    yield Case(f"POST {monitor}/update", {"failures": 2})
    yield Case(f"POST {monitor}/test", {})
    yield Case(f"POST {monitor}/remove-quiet-time", {"id": owner.ids["quiet_time"]})
    yield Case(f"POST {monitor}/mute", {"duration_seconds": 60})
    yield Case(f"POST {monitor}/mute", {"duration_seconds": 60, "host_name": "fm2"})
    yield Case(f"POST {monitor}/unmute", {})
    yield Case(f"DELETE {monitor}")


def case_holds(owner: Owner) -> Iterator[Case]:
    hold = {"name": owner.name, "reason": "a case"}
    yield Case("POST /v1/case-holds", hold | owner.scope)
    yield Case("GET /v1/case-holds", shows=owner.name)
    yield Case("GET /v1/case-holds/{name}")
    yield Case("DELETE /v1/case-holds/{name}")


def dismissals(owner: Owner) -> Iterator[Case]:
    script = owner.scope | {"file_name": "PlanoX2.fmp12", "script_name": owner.name}
    job = script | {"host_name": "fms-01"}
    yield Case("GET /v1/scripts", shows=owner.name)
    yield Case("GET /v1/scripts/detail", query="&".join(map("=".join, script.items())))
    yield Case("POST /v1/scripts/dismiss", job | {"problem": "failing", "sequence": owner.ids["run"]})
    yield Case("GET /v1/scripts/dismissals", shows=owner.name)
    yield Case("POST /v1/scripts/undismiss", job | {"problem": "failing"})
    yield Case("POST /v1/scripts/retire", job)
    yield Case("POST /v1/scripts/unretire", job)


def events_and_holds(owner: Owner) -> Iterator[Case]:
    name, reason = owner.name, {"reason": "asked"}
    yield Case(f"{EVENTS}/index", {}, shows=name)
    yield Case(f"{EVENTS}/counts", {"by": ["script_name"]}, shows=name)
    yield Case(f"{EVENTS}/read", {"unique_id": name})
    yield Case(f"{EVENTS}/history", {"unique_id": name})
    yield Case("GET /v1/events/{unique_id}")
    for query in ("", "resource=administration"):
        yield Case("GET /v1/events", query=query, shows=name)
    yield Case("GET /v1/export", query="format=csv", shows=name)
    yield Case(f"{EVENTS}/create", ended_run(name, "payroll", name))
    yield Case("POST /v1/events", [ended_run(name, "payroll", name, "ok")], shows='"sequence"')
    yield Case("POST /v1/holds", reason | {"unique_id": name})
    yield Case("GET /v1/holds", shows=name)
    yield Case("POST /v1/held-events", {"unique_ids": [name]}, shows='"unique_id"')
    yield Case("DELETE /v1/holds/{unique_id}")
    yield Case("POST /v1/erasures/preview", {"q": "host:fms-01"}, shows=name)
    yield Case("GET /v1/erasures/matches", query="q=host:fms-01", shows=name)
    yield Case(f"{EVENTS}/erase", reason | {"unique_id": name})
    yield Case("POST /v1/erasures", reason | {"unique_id": f"{name}-2"})
    yield Case("POST /v1/erasures/batch", reason | {"unique_ids": [f"{name}-3"]}, shows='"erased":1')


def administration(owner: Owner) -> Iterator[Case]:
    user, session = {"id": f"{owner.name}@example.com"}, {"id": owner.ids["session"]}
    role, roles = owner.scope | {"slug": owner.name}, ["payroll/administrator"]
    yield Case("POST /api/v1/roles/create", role | {"permissions": ["events/replay"]})
    yield Case("POST /api/v1/tokens/create", owner.scope)
    for resource in ("tokens", "roles", "users"):
        for body in ({}, owner.scope):
            yield Case(f"POST /api/v1/{resource}/index", body, shows=owner.name)
    for who in (owner.ids["token"], user["id"], f"payroll/{owner.name}"):
        yield Case("GET /v1/permissions", query=f"who={who}")
    yield Case("POST /api/v1/users/read", user)
    yield Case("POST /api/v1/sessions/index", {}, shows=session["id"], is_granted_by_name=True)
    yield Case("POST /api/v1/sessions/read", session, is_granted_by_name=True)
    yield Case("POST /api/v1/sessions/delete", session)
    for method in ("POST", "PUT"):
        yield Case(f"{method} /api/v1/applications/update", {"slug": "payroll", "name": method})
        yield Case(f"{method} /api/v1/roles/update", role | {"name": method})
        yield Case(f"{method} /api/v1/users/update", user | {"first_name": method})
    yield Case("POST /api/v1/users/update", user | {"roles": roles})
    yield Case("POST /api/v1/users/create", {"email": "new@example.com", "records": [], "roles": roles})
    yield Case("POST /api/v1/users/delete", user)
    yield Case("POST /api/v1/roles/delete", role)
    yield Case("POST /api/v1/tokens/revoke", {"id": owner.ids["token"]})


def sinks_and_rules(owner: Owner) -> Iterator[Case]:
    sink = "/v1/sinks/{name}"
    for method in ("POST", "PUT"):
        yield Case(f"{method} /api/v1/alerts/update", {"rules": f"# {owner.name}"})
    yield Case("POST /api/v1/alerts/read", {})
    yield Case("POST /v1/sinks", {"name": owner.name, "kind": "json"})
    yield Case("POST /v1/targets", {"name": owner.name, "kind": "json", "secret": owner.url})
    yield Case("GET /v1/sinks", shows=owner.name)
    yield Case("GET /v1/cluster", shows=owner.name, needs_administrator=True)
    yield Case(f"POST {sink}/update", {"q": "host:fm1"})
    for action in ("test", "pause", "resume", "resend"):
        yield Case(f"POST {sink}/{action}", {})
    yield Case(f"GET {sink}/skipped")
    yield Case(f"DELETE {sink}/skipped")
    yield Case(f"DELETE {sink}")
    yield Case("PUT /v1/targets/{name}", {"secret": owner.url, "new_key": True}, name=owner.target)
    yield Case("GET /v1/volume")
    yield Case("POST /v1/erasures/records", {"search.term": "nothing has this", "reason": "asked"})
