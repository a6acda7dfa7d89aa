"""Draws reads and checks them against the model. A failing read is reduced to the parameters it needs."""

import json
import random
import time
from typing import NamedTuple

import counts
import exports
import expressions
import lookups
import parameters
import query_text
import replays
import retention
import script_overview
import searches
from model import Credential
from support import wire
from violations import Violation, brief, expect_status
from world import EVENTS, quote, target

READS_PER_STEP = 12
# The check of each route, and its share of the reads. Other routes only have to respond.
CHECKS = {
    "/v1/events": (replays.check_replay, 8),
    "/v1/export": (exports.check_export, 2),
    f"{EVENTS}/index": (searches.check_search, 6),
    f"{EVENTS}/counts": (counts.check_counts, 2),
    "/v1/events/{unique_id}": (lookups.check_event, 1),
    f"{EVENTS}/read": (lookups.check_read, 0.5),
    f"{EVENTS}/history": (lookups.check_history, 0.5),
    "/v1/volume": (counts.check_volume, 0.5),
    "/v1/scripts": (script_overview.check_scripts, 2),
    "/v1/holds": (lookups.check_holds, 0.2),
    "/v1/cluster/entries": (lookups.check_entries, 0.2),
}


class Read(NamedTuple):
    route: parameters.Route
    reader: Credential
    drawn: dict

    @property
    def given(self):
        return parameters.effective(self.drawn)

    @property
    def is_valid(self):
        return parameters.are_valid(self.route.path, self.drawn)

    @property
    def names(self):
        """Of the parameters, and of the conditions in `filters`."""
        return {*self.drawn, *(text.partition(":")[0] for text in self.drawn.get("filters", []))}

    def message(self):
        """Method, target and body."""
        path, rest = self.route.path, dict(self.drawn)
        if self.route.method == "POST":
            # The compatible surface refuses a request without parameters.
            return "POST", path, {"application_view": "none"} | rest
        if "{" in path:
            name = path.partition("{")[2].partition("}")[0]
            value = rest.pop(name)
            path = path.format(**{name: value if name == "tile" else quote(value or "unknown")})
        return "GET", target(path, rest), None

    def send(self, world, **options):
        return world.request(self.reader, *self.message(), **options)

    def with_parameters(self, drawn):
        return self._replace(drawn=drawn)

    def refusals(self, *, invalid=False, denied=False):
        """The statuses of which the response must have one; none if the read is to succeed."""
        invalid |= not self.is_valid
        if self.route.method == "POST" and "application" in self.given:
            invalid |= self.given["application"] == "unknown"
            denied |= self.reader.application not in (None, self.given["application"])
        return [status for status, applies in ((400, invalid), (403, denied)) if applies]

    def __str__(self):
        method, path, body = self.message()
        return f"{self.reader.name}: {method} {brief(path)} {brief(json.dumps(body)) if body else ''}"


def check_responds(world, read):
    response = read.send(world, accept=lambda _: read.route.path == "/v1/cluster/files")
    expect_status(response, 200, 400, 403, 404, 503)


def draw_read(world):
    routes = list(world.routes.values())
    weights = [CHECKS.get(route.path, (None, 0.2 if route.optional else 0.03))[1] for route in routes]
    route = world.random.choices(routes, weights)[0]
    reader = world.admin if world.random.random() < 0.25 else world.any_credential()
    return Read(route, reader, parameters.draw(world, route))


def failure_of(world, read):
    """The violation that the read shows, or None."""
    check = CHECKS.get(read.route.path, (check_responds,))[0]
    # Any node may respond to these, and it may lag for a while.
    may_lag = read.route.path != "/v1/holds" and (read.given.get("stale") or "after" in read.given)
    deadline = time.monotonic() + (world.timeout if may_lag else 0)
    while True:
        try:
            check(world, read)
            world.cluster.check_alive()
            return None
        except Violation as violation:
            if violation.invariant != "equal":
                return violation
            # The model may not have known of a scheduled compaction, or of a request that timed out.
            end = world.model.end
            was_outdated = retention.compare_log(world) or world.model.end != end
            if not was_outdated and time.monotonic() > deadline:
                return violation
            time.sleep(0.02)


def reduce(world, read, violation):
    """Leaves out each parameter, item of a list and part of a query, if the problem stays without it."""

    def try_instead(drawn):
        nonlocal read, violation
        # Only here a short timeout is right: a mistake makes the report longer or shorter, not wrong.
        timeout, world.timeout = world.timeout, min(world.timeout, 2)
        try:
            found = failure_of(world, read.with_parameters(drawn))
        finally:
            world.timeout = timeout
        if found and found.invariant == "alive":
            world.recover()
        if found and found.problem == violation.problem:
            read, violation = read.with_parameters(drawn), found

    for name in [name for name in read.drawn if name not in read.route.required]:
        try_instead({key: value for key, value in read.drawn.items() if key != name})
    for name, items in list(read.drawn.items()):
        for item in items if isinstance(items, list) else ():
            try_instead(read.drawn | {name: [other for other in read.drawn[name] if other != item]})
    tree: expressions.Expression | None = None
    while tree is not (tree := getattr(read.drawn.get("q"), "tree", None)):
        for part in expressions.children(tree):
            try_instead(read.drawn | {"q": query_text.write(part, random.Random(0))})
    return read, violation


def check_drawn_reads(world):
    for _ in range(READS_PER_STEP):
        read = draw_read(world)
        if any(path == read.route.path and names <= read.names for path, names in world.record.fatal_reads):
            continue
        world.record.reads[read.route.path if read.route.path in CHECKS else "other routes"] += 1
        if violation := failure_of(world, read):
            report(world, read, violation)


def report(world, read, violation):
    world.note(str(read))
    try:
        if violation.invariant == "alive":
            world.recover()
        read, violation = reduce(world, read, violation)
    except Violation:
        # The cluster does not come back. The first failure is the one to report.
        raise violation from None
    violation.subject = read.route.path
    if read.drawn.get("q"):
        violation.detail = (
            f"q: {brief(repr(read.drawn['q']))}, {brief(read.drawn['q'].tree)}\n{violation.detail}"
        )
    violation.detail = f"{read}\n{violation.detail}"
    if violation.invariant == "alive":
        violation.subject += f" with {', '.join(sorted(read.names)) or 'no parameters'}"
        if world.record.options.keep_going and read.names:
            world.record.fatal_reads.append((read.route.path, read.names))
    world.report(violation)


def abandon_reads(world):
    """Clients leave without reading the response; then the processes have to come to rest."""
    for _ in range(10):
        read = draw_read(world)
        method, path, body = read.message()
        if read.route.path == "/v1/export":
            # Its administrative event would be recorded at a time that the model cannot know.
            continue
        world.note(f"abandoned: {read}")
        headers = wire.bearer(read.reader.token) + wire.JSON_TYPE
        with wire.Connection(world.port, world.timeout) as connection:
            content = json.dumps(body).encode() if body else b""
            connection.send(wire.request_bytes(method, path, content, headers))
            time.sleep(0.005)

    def is_idle():
        before = world.cluster.processor_seconds()
        time.sleep(0.2)
        return all(used - before[name] < 0.025 for name, used in world.cluster.processor_seconds().items())

    world.wait(is_idle, Violation("alive", "work goes on after its client has left"))
