"""The parameters of reads: /openapi.json says which a route has, and this file how to draw each."""

import random
from collections.abc import Callable
from typing import NamedTuple

import buckets
import conditions
import drawn_queries
import moments
import times
import values
from model import APPLICATIONS
from rows import FIELDS
from sums import PERCENTILES, RANKS
from violations import Violation
from world import EVENTS

LAST_SEQUENCE = 2**62 - 1
GROUPS = ("script_name", "host_name", "file_name", "application", "updated_in")
PROBLEMS = ("failing", "overdue", "hung", "slower")
ZONES = (
    "UTC",
    "Europe/Vienna",
    "Asia/Kolkata",
    "Pacific/Kiritimati",
    "America/New_York",
    "Australia/Lord_Howe",
    "America/Santiago",
    "America/Havana",
)
# These mean little without each other, so they also come at a rate of their own.
LIKELIER: dict[str, float] = {
    "by": 0.5,
    "every": 0.6,
    "time_zone": 0.6,
    "value_buckets": 0.3,
    "empty_buckets": 0.3,
    "filters_in_time_zone": 0.2,
    "query_time": 0.1,
    "columns": 0.15,
    "as_of": 0.2,
    "revisions": 0.1,
}
# These only reduce a response. Their `draw` takes a generator of its own, and so changes no other draw of a seed.
REDUCING = ("fields", "percentiles")
# These are read by POST.
POSTED_READS = tuple(f"{EVENTS}/{action}" for action in ("read", "history", "index", "counts"))
# Reading a subscription takes its lease, so that is an operation of its own.
# The skipped events of a sink are read where its deliveries are checked.
# `erase --query` reads the matches of an erasure.
# A ping writes.
# A gateway without a node of its own is never ready as a member.
NOT_DRAWN = (
    "/v1/subscriptions/{name}/events",
    "/v1/sinks/{name}/skipped",
    "/v1/erasures/matches",
    "/ping/{ping}",
    "/health/member",
)


class Parameter(NamedTuple):
    draw: Callable
    # Whether the product has to accept a value. Query checks conditions and search terms.
    accepts: Callable = lambda value: True
    choices: tuple = ()


def one_of(*choices):
    return Parameter(lambda world: values.choice(world, choices), choices.__contains__, choices)


def view(*names):
    """The name of another view is ignored."""
    return one_of(*names)._replace(accepts=lambda value: True)


def any_of(*examples):
    return Parameter(lambda world: world.random.choice(examples))


def number(usual, lowest, highest):
    return Parameter(lambda world: values.integer(world, usual, highest), lambda n: lowest <= n <= highest)


def at_least(lowest, usual):
    return Parameter(lambda world: values.integer(world, usual, 2**32 - 1), lambda n: n >= lowest)


def condition(name):
    return Parameter(lambda world: values.condition(world, name))


def field_list(source: random.Random) -> str:
    names = source.sample(FIELDS, source.choice((1, 1, 2, 5, 12)))
    return ",".join(names + ["posted"] * (source.random() < 0.25))


FLAG = any_of(True, True, False)
SEQUENCE = Parameter(lambda world: values.sequence(world, LAST_SEQUENCE), lambda n: 0 <= n <= LAST_SEQUENCE)
REVISION = at_least(1, (1, 2, 3))
AS_OF = Parameter(moments.draw, lambda value: value not in moments.INVALID)
VIEW = view("none", "summary", "full")
UNIQUE_ID = condition("unique_id")
QUERY: dict[str, Parameter] = {
    "q": Parameter(drawn_queries.for_read),
    "written_by": Parameter(
        lambda world: values.choice(world, [world.any_credential().id]), lambda value: value != "unknown"
    ),
    "query_time": Parameter(drawn_queries.query_time, conditions.is_valid_query_time),
}
REPLAY = {name: condition(name) for name in conditions.CONDITIONS} | {
    **QUERY,
    "outcome": one_of(*conditions.OUTCOMES),
    "from": SEQUENCE,
    "until": SEQUENCE,
    "search.term": Parameter(values.term),
    "search.attributes": one_of(*conditions.SEARCHED),
    "resource": one_of("audit_events_fmp", "administration", "all"),
    "include_removed": any_of(True, False, False),
}
CONSISTENCY = {"after": SEQUENCE, "stale": FLAG}
COMMON = {
    # The token in the header comes first, so this one has no effect.
    "token": any_of("", "unknown"),
    "application": any_of(*APPLICATIONS, *APPLICATIONS, "", "unknown"),
    "application_view": VIEW,
    "session_view": VIEW,
}
SEARCH = COMMON | {
    **QUERY,
    "as_of": AS_OF,
    "skip_damaged": FLAG,
    "filters": Parameter(values.filters),
    "search.term": Parameter(values.term),
    "search.attributes": Parameter(lambda world: values.some(world, conditions.SEARCHED)),
    "page.size": number((1, 2, 3, 10, 100), 1, 1000),
    "page.seconds": number((1, 30), 1, 60),
}
PARAMETERS = {
    "/v1/events": REPLAY
    | CONSISTENCY
    | {
        "newest": at_least(0, (1, 2, 5, 50)),
        "follow": FLAG,
        "fields": Parameter(field_list),
        "keep_alive": FLAG,
        "removals": FLAG,
        # `erasure.preview_running` checks the second.
        "purpose": one_of("erasure")._replace(choices=("erasure", "erasure-current")),
        "format": one_of("ndjson", "cloudevents"),
    },
    "/v1/export": REPLAY
    | {"format": one_of("csv", "ndjson", "json", "parquet", "tar")}
    | {"revisions": one_of("all", "newest", "history")}
    | {"complete": any_of(True, False, False), "omit_names": FLAG, "count_from": SEQUENCE}
    | {
        "columns": one_of("outcome", "outcome,reason"),
        "as_of": AS_OF,
        "closing_row": any_of(True, False, False),
    },
    "/v1/sso": {"check": FLAG},
    "/v1/events/{unique_id}": CONSISTENCY | {"unique_id": UNIQUE_ID, "revision": REVISION, "history": FLAG},
    f"{EVENTS}/read": COMMON | {"unique_id": UNIQUE_ID, "revision": REVISION},
    f"{EVENTS}/history": COMMON | {"unique_id": UNIQUE_ID},
    f"{EVENTS}/index": SEARCH
    | {
        "view": view("none", "summary", "full", "list"),
        "count": FLAG,
        "revisions": one_of("newest", "any"),
        "page.number": number((1, 2, 3), 1, 1_000_000),
        # The check of a search follows the real cursors.
        "page.after": Parameter(lambda world: world.random.choice(("", "", "", "ZTEv")), lambda _: False),
        "sort.by": one_of("sequence", "recorded_at", "start_time"),
        "sort.order": one_of("asc", "desc"),
    },
    f"{EVENTS}/counts": SEARCH
    | {
        "by": Parameter(
            lambda world: values.some(world, GROUPS), lambda by: set(conditions.as_list(by)) <= set(GROUPS)
        ),
        "every": one_of(*buckets.LENGTHS),
        "percentiles": Parameter(lambda source: source.random() < 0.2),
        "value_buckets": FLAG,
        "empty_buckets": FLAG,
        "filters_in_time_zone": FLAG,
        "time_zone": one_of(*ZONES),
        "sort.by": one_of(*RANKS),
    },
    "/v1/volume": {
        "recorded_since": condition("recorded_since"),
        "recorded_until": condition("recorded_until"),
        "buckets": number((1, 2, 7), 1, 1000),
    },
    "/v1/scripts": {
        "search": Parameter(values.term),
        "application": condition("application"),
        "problem": one_of(*PROBLEMS),
        "time_zone": one_of(*ZONES),
        "days": at_least(1, (1, 14, 35)),
        "limit": at_least(1, (1, 2, 100)),
        "offset": at_least(0, (0, 1, 5)),
        "format": one_of("json", "prometheus"),
    },
    "/v1/scripts/detail": {name: condition(name) for name in ("application", "file_name", "script_name")}
    | {"time_zone": one_of(*ZONES), "days": at_least(1, (1, 14, 70))},
    "/v1/scripts/dismissals": {
        "application": condition("application"),
        "limit": number((1, 2, 100), 1, 1000),
        "offset": at_least(0, (0, 1, 5)),
    },
    "/v1/monitors/{name}": {"name": any_of("unknown", "é/1", "x" * 256)},
    "/v1/incidents": {
        "state": one_of("open", "closed", "all"),
        "monitor": any_of("", "unknown", "x" * 256),
        "limit": number((1, 2, 100), 1, 1000),
        "before": SEQUENCE,
    },
    "/v1/compactions": {"limit": number((1, 2, 100), 1, 1000), "before": SEQUENCE},
    "/v1/compactions/warnings": {
        "policy": any_of("latest", "latest:30", "expire:30", "newer-than:0", "é", "x" * 256),
        "rewritten_bytes": SEQUENCE,
        "freed_bytes": SEQUENCE,
        "counted": FLAG,
    },
    "/v1/recording-period": {
        "since": condition("since"),
        "before": condition("until_time"),
        "complete": FLAG,
    },
    "/v1/holds": {"after": UNIQUE_ID},
    "/v1/case-holds/{name}": {"name": any_of("unknown", "é/1", "x" * 256), "from": SEQUENCE},
    "/v1/permissions": {
        "who": any_of("", "unknown", "shop/employee", "shop/", "a@example.com", "0" * 16, "x" * 256),
        "application": condition("application"),
        "route": any_of("", "/", "events/replay", "/v1/events", "GET /v1/export", "x" * 256),
    },
    "/v1/cluster/files": {
        "node": number((1, 2, 3), 0, 2**32 - 1),
        "piece": one_of("manifest", "state", "digests", "chunk"),
        "index": Parameter(lambda world: values.integer(world, (1, values.sequence(world)), LAST_SEQUENCE)),
        "generation": number((0, 0, 1, 2), 0, 2**32 - 1),
        "chunk": number((0, 0, 1, 2), 0, 2**32 - 1),
    },
    "/v1/cluster/entries": {"after": SEQUENCE},
    "/tlog/proof": {"sequence": SEQUENCE},
    "/tlog/consistency": {"old": SEQUENCE},
    "/tlog/tile/{tile}": {
        "tile": Parameter(
            lambda world: (
                "/".join(
                    (
                        world.random.choice(("0", "0", "1", "63", "64", "entries")),
                        world.random.choice(("000", "000", "001", "x999/x999/x999/x999/x999/x999/999")),
                    )
                )
                + world.random.choice(("", f".p/{values.sequence(world, 255)}"))
            )
        )
    },
    "/health/ready": {"verbose": any_of("", "true")},
}


class Route(NamedTuple):
    method: str
    path: str
    required: list[str]
    optional: list[str]


def read_routes(document):
    """The routes that read. Fails if one has a parameter or a choice that the model does not know."""

    def resolve(node):
        while "$ref" in node:
            keys, node = node["$ref"].split("/")[1:], document
            for key in keys:
                node = node[key]
        return node

    routes = {}
    for path, methods in document["paths"].items():
        if path in POSTED_READS:
            body = resolve(methods["post"]["requestBody"]["content"]["application/json"]["schema"])
            method, schemas, required = "POST", body["properties"], body.get("required", [])
        elif "get" in methods and path not in NOT_DRAWN:
            listed = [resolve(parameter) for parameter in methods["get"].get("parameters", [])]
            # log_names.py covers the only header, Daybook-Log.
            listed = [parameter for parameter in listed if parameter["in"] != "header"]
            method, schemas = "GET", {parameter["name"]: parameter["schema"] for parameter in listed}
            required = [parameter["name"] for parameter in listed if parameter.get("required")]
        else:
            continue
        # It changes nothing for known parameters; Tests/cluster/gateway/test_strict.py covers it.
        schemas.pop("strict", None)
        for name, schema in schemas.items():
            known = PARAMETERS.get(path, {}).get(name)
            if known is None or not set(resolve(schema).get("enum", ())) <= set(known.choices):
                detail = f"{method} {path}: {name} {schema}; add it to Tests/model/parameters.py"
                raise Violation("equal", "the model does not know a parameter", detail)
        routes[path] = Route(method, path, required, [name for name in schemas if name not in required])
    return routes


def draw(world, route):
    """Any subset of the route's parameters. Small ones are likelier: large ones seldom match anything."""
    optional = [name for name in route.optional if name not in REDUCING]
    count = len(optional)
    size = min(count, world.random.choice((1, 2, 2, 3, 3, 4, 4, 5, 6, 8, world.random.randint(0, count))))
    names = route.required + world.random.sample(optional, size)
    has_query: bool = "q" in route.optional and world.random.random() < 0.45
    if has_query:
        names = [*names[: world.random.randint(0, 3)], "q"]
    # `filters` stands for as many conditions as a replay has parameters.
    if "filters" in route.optional and world.random.random() < (0.15 if has_query else 0.6):
        names.append("filters")
    names += [
        name for name, rate in LIKELIER.items() if name in route.optional and world.random.random() < rate
    ]
    drawn: dict = {name: PARAMETERS[route.path][name].draw(world) for name in dict.fromkeys(names)}
    if drawn.get("empty_buckets") and drawn.get("every") in buckets.LENGTHS and not values.is_edge(world):
        drawn["filters"] = [*drawn.get("filters", [])[:1], *short_period(world, drawn["every"])]
    # A reduced read with these would be refused, and check nothing else.
    if "purpose" in drawn or drawn.get("resource") == "administration" or drawn.get("sort.by") in PERCENTILES:
        return drawn
    source = random.Random(hash(world.random.getstate()[1]))
    for name in REDUCING:
        if name in route.optional and source.random() < 0.35:
            drawn[name] = PARAMETERS[route.path][name].draw(source)
    return drawn


def short_period(world, every: str) -> list[str]:
    """Filters around a start. Between the years 1 and 9999, empty buckets would be refused or slow."""
    starts: list[int] = [entry.start for entry in world.model.newest() if entry.start in times.ORDINARY]
    middle: int = values.pick(world, starts) or values.USUAL_START
    before, after = (world.random.randint(0, 40) * buckets.LENGTHS[every] // 2 for _ in range(2))
    return [f"since:{times.to_text(middle - before)}", f"until_time:{times.to_text(middle + after)}"]


def effective(parameters):
    """An empty value counts as missing."""
    return {name: value for name, value in parameters.items() if value != ""}


def are_valid(path, parameters):
    return all(PARAMETERS[path][name].accepts(value) for name, value in effective(parameters).items())
