"""Subscriptions: each returns every matching event until it is acknowledged."""

import drawn_queries
import horizon
import retention
import values
from conditions import Query
from model import Reader
from rows import compare_rows, select
from violations import Violation, brief, expect, expect_status
from world import target

NAMES = ("first", "second")
# A reader that chooses its own lease keeps it through lost responses and restarts.
LEASE = "0123456789abcdef" * 2
# The lease of a reader that was too slow, and has lost the subscription to the first.
LOST_LEASE = "fedcba9876543210" * 2


def draw_start(world):
    """`from` of a sink or subscription."""
    return world.random.choice(({}, {"from": 0}, {"from": max(values.sequence(world, 10**12), 0)}))


def report_position(world, position):
    detail = f"{position} in a log of {world.model.end}"
    world.report(Violation("delivered", "a position beyond the end of the log is accepted", detail))


def delete(world, subscription):
    credential = world.model.credentials[subscription.credential]
    retries = world.retries
    response = world.change("DELETE", f"/v1/subscriptions/{subscription.name}", credential=credential)
    expect_status(response, 200, *([404] if world.retries != retries else []))
    del world.model.subscriptions[subscription.name]
    world.sync()


def create_subscription(world, selection: dict | None = None):
    """Creates a subscription; one that has this name is deleted first."""
    model, name = world.model, world.random.choice(NAMES)
    credential = world.random.choice([item for item in model.credentials.values() if item.application])
    if old := model.subscriptions.get(name):
        credential = model.credentials[old.credential]
        delete(world, old)
    body = {"name": name} | (selection or drawn_queries.selection(world) | draw_start(world))
    end = model.end
    response = world.change("POST", "/v1/subscriptions", body, credential)
    world.sync()
    if body.get("from", 0) > end and response.status == 400:
        return
    if Query.of_search(body).is_beyond(credential):
        expect_status(response, 403)
        return
    expect(expect_status(response, 200).json.get("q"), body.get("q"), "a subscription shows another query")
    subscription = Reader(name, credential.name, Query.of_search(body), body.get("from", end))
    model.subscriptions[name] = subscription
    if subscription.position > model.end:
        report_position(world, subscription.position)
        delete(world, subscription)


def subscribe_by_query(world) -> None:
    """From the start of the log, so that the queries meet the events from which they were drawn."""
    for _ in range(3):
        create_subscription(world, {"q": drawn_queries.draw(world), "from": 0})
        check_subscriptions(world)


def delete_subscription(world):
    if not (subscription := values.pick(world, world.model.subscriptions.values())):
        return False
    delete(world, subscription)
    return True


def fetch_page(world, subscription, limit):
    credential = world.model.credentials[subscription.credential]
    path = target(f"/v1/subscriptions/{subscription.name}/events", {"limit": limit, "lease": LEASE})
    response = world.request(credential, "GET", path)
    if response.status == 409:
        raise Violation("delivered", "a subscription stays in use", brief(response.body))
    page = expect_status(response, 200).json
    sequences = [row["sequence"] for row in page["events"]]
    world.note(f"{credential.name}: GET {path.split('&')[0]} -> {sequences}, through {page.get('sequence')}")
    return page


def read_page(world, subscription, limit):
    """Returns the page, or None if the subscription had to be given up."""
    model = world.model
    retention.compare_log(world)
    page = fetch_page(world, subscription, limit)
    world.record.checked.add("delivered")
    if retention.compare_log(world):
        return read_page(world, subscription, limit)
    reader = model.credentials[subscription.credential]
    owed, _ = select(model.log[subscription.position :], reader, subscription.query)
    found = [row["sequence"] for row in page["events"]]
    covered = [sequence for sequence in owed if sequence <= page.get("sequence", model.end)]
    if skipped := [sequence for sequence in covered if sequence not in found]:
        detail = f"{subscription.name} at {subscription.position} skips {brief(skipped)}"
        world.report(Violation("delivered", "a subscription skips an event", detail))
        delete(world, subscription)
        return None
    compare_rows(model, page["events"], covered)
    drawn_queries.count_use(world, "subscription", subscription.query, len(covered))
    until = page["sequence"] + 1 if "sequence" in page else None
    horizon.check(model, page.get("expired"), subscription.query, subscription.position, until)
    expect(len(found) <= limit, True, "a page is too long")
    if page["caught_up"]:
        expect(covered, owed, "a page is not the last, but says so", "delivered")
    return page


def acknowledge(world, subscription, sequence, generation=None):
    credential = world.model.credentials[subscription.credential]
    body = {"sequence": sequence, "lease": LEASE} | ({} if generation is None else {"generation": generation})
    if generation is not None and sequence % 2:
        body["lease"] = LOST_LEASE
    response = world.change("POST", f"/v1/subscriptions/{subscription.name}/acknowledge", body, credential)
    if response.status == 409:
        world.report(Violation("delivered", "a reader loses its lease", brief(response.body)))
        delete(world, subscription)
        return
    world.sync()
    is_beyond_end = sequence >= world.model.end
    if expect_status(response, 200, *([400] if is_beyond_end else [])).status == 200:
        subscription.position = max(subscription.position, sequence + 1)
        if is_beyond_end:
            report_position(world, subscription.position)
            delete(world, subscription)


def consume(world):
    """Reads a page, and acknowledges all of it, a part, nothing, or any other sequence."""
    if not world.model.subscriptions:
        create_subscription(world)
    if not (subscription := values.pick(world, world.model.subscriptions.values())):
        return False
    page = read_page(world, subscription, world.random.choice((1, 3, 1000, 10_000)))
    if page and "sequence" in page:
        sequences = [row["sequence"] for row in page["events"]] or [page["sequence"]]
        other = max(values.sequence(world, 10**12), 0)
        sequence = world.random.choice((*[page["sequence"]] * 3, world.random.choice(sequences), other, None))
        if sequence is not None:
            acknowledge(world, subscription, sequence, world.random.choice((None, page["generation"])))
    return True


def check_subscriptions(world):
    for subscription in list(world.model.subscriptions.values()):
        read_page(world, subscription, 1000)
