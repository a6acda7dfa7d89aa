"""Posts: new events, revisions and repeats, one at a time and in bulk."""

import json
from collections.abc import Callable
from random import Random

import outcome_rules
import values
from model import APPLICATIONS, CONTENT, Entry, current_of
from support.client_additions import Additions
from texts import to_json
from violations import Violation, brief, expect, expect_status
from world import EVENTS, World, quote

NDJSON = [("Content-Type", "application/x-ndjson")]
OUTCOME_NAMES = {"outcome", "status", "state", "result", "level", "success", "ok", "error", "errors", "exit_code"}
STATUSES = {"appended": 200, "duplicate": 200, "erased": 200, "denied": 403, "conflict": 400}


def addressed(world, writer, content):
    """An administrator names the application for which it posts."""
    return content if writer.application else content | {"application": world.random.choice(APPLICATIONS)}


def apply(world, writer, event, result, may_be_repeated):
    """Checks the result of one post, and returns the entries that it appended."""
    model = world.model
    content = {name: event[name] for name in CONTENT if name in event}
    application = writer.application or event["application"]
    outcome = model.outcome(writer, content, event.get("expected_revision"))
    equal = [entry for entry in model.events.get(event["unique_id"], []) if entry.content == content]
    if result["code"] != STATUSES[outcome]:
        raise Violation("equal", f"a post is not {outcome}", f"{brief(event)}\n{brief(result)}")
    receipt = result.get("data", {})
    expect(receipt.get("erased", False), outcome == "erased", "a receipt has a wrong `erased`")
    if outcome == "duplicate":
        numbers = ("sequence", "revision", "recorded_at", "leaf_hash")
        receipts = [{name: entry.row[name] for name in numbers} | {"duplicate": True} for entry in equal]
        if not any(known.items() <= receipt.items() for known in receipts):
            raise Violation("equal", "a repeated post gets another receipt", f"{receipt}, not of {receipts}")
        check_standing(world, event["unique_id"], receipt, may_be_repeated)
    if outcome != "appended":
        return []
    if receipt["duplicate"]:
        expect(may_be_repeated(), True, "a new revision is called a duplicate")
        if equal:
            # The receipt of a resent return to old content can name the old revision.
            receipt = world.get(f"/v1/events/{quote(event['unique_id'])}").json
    if event["unique_id"] not in model.events:
        world.record.expiries["posted again"] += any(old.content == content for old in model.expired())
    entry = model.add_revision(writer, application, content, receipt, "expected_revision" in event)
    expect(receipt["revision"], entry.row["revision"], "a receipt has a wrong revision")
    check_standing(world, entry.unique_id, receipt, may_be_repeated)
    world.record.queries[f"outcome by {entry.row.get('outcome_rule', 'stop_time')}"] += 1
    return [entry]


def check_standing(world: World, unique_id: str, receipt: dict, may_be_repeated: Callable[[], bool]) -> None:
    """A receipt says if its revision is not the current one, or no longer readable."""
    revisions = world.model.events[unique_id]
    entry, current = revisions[receipt["revision"] - 1], current_of(revisions)
    expected = {} if entry is current else {"current": False, "current_revision": current.row["revision"]}
    expected |= {"compacted": True} if entry.state == "compacted" else {}
    found = {name: receipt[name] for name in ("current", "current_revision", "compacted") if name in receipt}
    # A bulk post that is sent again meets its own later lines.
    if found != expected and not may_be_repeated():
        raise Violation("equal", "a receipt misjudges its revision", f"{receipt}, expected {expected}")


def summary(event):
    return json.dumps(event | {"notes": "..."} if "notes" in event else event, ensure_ascii=False)


def encode(event: dict) -> bytes:
    return to_json(event, event["unique_id"]).encode()


def with_loose_outcome(event: dict) -> dict:
    """For some ids, moves the members of the last note beside the parameters, from where they must come back."""
    *notes, last = event.get("notes") or [None]
    is_kept = isinstance(last, dict) and last and last.keys() <= OUTCOME_NAMES and None not in last.values()
    # Daybook writes that note without spaces, so it is as the model expects only if the post has none.
    is_compact = to_json([0, 0], event["unique_id"]) == "[0,0]"
    return event | {"notes": notes} | last if is_kept and is_compact else event


def post_one(world, writer, event):
    epoch = world.epoch()
    # A generator of its own changes no other draw of a seed.
    additions = Additions(Random(encode(event)))
    body, headers = encode(with_loose_outcome(event) | additions.members), additions.headers
    if Random(body).random() < 0.1:
        body, headers = body.decode().encode("utf-16"), [*headers[:-1], ("Content-Type", "application/json; charset=utf-16")]
    result = world.request(writer, "POST", f"{EVENTS}/create{additions.query}", body, headers).json
    world.note(
        f"{writer.name} posts -> {result['code']} #{result.get('data', {}).get('sequence')} {summary(event)}"
    )
    posted = apply(world, writer, event, result, lambda: world.epoch() != epoch)
    world.sync(posted)
    return posted


def has_results(response):
    return "ndjson" in (response.header("content-type") or "")


def bulk_status(results):
    """The status by which a shipper knows whether to send the request again."""
    codes = {result["code"] for result in results}
    return 503 if 503 in codes else 200 if codes == {200} else 422


def post_many(world, writer, events, meanwhile=None):
    """`meanwhile` is a thread that disturbs the cluster while the request is under way."""
    body = b"".join(encode(with_loose_outcome(event)) + b"\n" for event in events)
    is_strict = world.random.random() < 0.4
    is_suppressed = writer.application is None and world.random.random() < 0.5
    epoch = world.epoch()
    if meanwhile:
        meanwhile.start()

    def attempt():
        options = ["strict=true"] * is_strict + ["alerts=false"] * is_suppressed
        path = f"/v1/events?{'&'.join(options)}".removesuffix("?")
        response = world.request(writer, "POST", path, body, NDJSON, accept=has_results)
        results = expect_status(response, 200, 422, 503).lines
        expect(response.status, bulk_status(results), "a bulk post has a wrong status", "truthful")
        expect(len(results), len(events), "a bulk post has a wrong number of results")
        is_final = all(result["code"] != 503 for result in results)
        world.retries += not is_final
        return is_final and results

    results = world.wait(attempt, Violation("alive", "a bulk post keeps failing"))
    outcomes = [f"{e['unique_id'][:11]}#{r.get('data', {}).get('sequence')}" for e, r in zip(events, results)]
    world.note(f"{writer.name} posts in bulk{', strictly' * is_strict}: {' '.join(outcomes)}")

    def may_be_repeated():
        return meanwhile is not None or world.epoch() != epoch

    posted = []
    for event, result in zip(events, results):
        posted += apply(world, writer, event, result, may_be_repeated)
    for entry in posted if is_suppressed else ():
        entry.row["alerts_suppressed"] = True
    sequences = [entry.sequence for entry in posted]
    if sequences != sorted(sequences) and not may_be_repeated():
        raise Violation("equal", "a bulk post loses its order", str(sequences))
    world.sync(posted)


def new_event(world, writer):
    return addressed(world, writer, values.content(world, values.new_id(world)))


def with_expected_revision(world, event):
    if world.random.random() < 0.4:
        revisions = world.model.events.get(event["unique_id"], [])
        current = current_of(revisions).row["revision"] if revisions else 0
        return event | {"expected_revision": world.random.choice((current, len(revisions), 0, len(revisions) + 1))}
    return event


def post(world):
    for _ in range(world.random.randint(1, 5)):
        writer = world.any_credential()
        post_one(world, writer, with_expected_revision(world, new_event(world, writer)))


def revise(world):
    for _ in range(world.random.randint(1, 4)):
        writer = world.any_credential()
        event = addressed(world, writer, values.content(world, values.id_to_revise(world)))
        post_one(world, writer, with_expected_revision(world, event))


def start_of(stop: dict) -> dict:
    return {name: value for name, value in stop.items() if name not in ("stop_time", "notes")}


def start_late(world: World, stop: Entry, **members: int) -> None:
    post_one(world, world.model.credentials[stop.owner], start_of(stop.content) | members)


def post_late_starts(world: World) -> bool:
    """Posts the starts of runs that have stopped. Some are deliberate, and some stops are gone."""
    stops = [entry for entry in world.model.current() if entry.duration is not None and not entry.is_from_command]
    for _ in range(world.random.randint(1, 4) if stops else 0):
        writer = world.any_credential()
        event = addressed(world, writer, start_of(values.pick(world, stops).content))
        post_one(world, writer, with_expected_revision(world, event))
    return bool(stops)


def repeat(world):
    if not (entry := values.pick(world, (entry for entry in world.model.log if entry.content))):
        return False
    writer = world.any_credential()
    post_one(world, writer, with_expected_revision(world, addressed(world, writer, entry.content)))
    return True


def bulk_post(world, meanwhile=None):
    writer, events = world.any_credential(), []
    for _ in range(world.random.choice((2, 5, 10, 25))):
        kind = world.random.random()
        if kind < 0.6 or not events:
            events.append(new_event(world, writer))
        elif kind < 0.7 and "stop_time" in events[-1]:
            events.append(start_of(events[-1]))
        elif kind < 0.9:
            unique_id = world.random.choice((values.id_to_revise(world), events[-1]["unique_id"]))
            events.append(addressed(world, writer, values.content(world, unique_id)))
        else:
            events.append(world.random.choice(events))
    post_many(world, writer, events, meanwhile)


def preview_post(world):
    writer = world.any_credential()
    event = new_event(world, writer)
    response = expect_status(world.request(writer, "POST", "/v1/events/dry-run", encode(event), NDJSON), 200)
    (entry,) = post_one(world, writer, event)
    world.record.checked.add("previews")
    expect(response.json["data"].keys() & outcome_rules.MEMBERS, set(), "a dry run has an outcome")
    for name in (*CONTENT, "start_time_utc", "stop_time_utc", "duration_seconds"):
        expect(
            response.json["data"].get(name),
            entry.row.get(name),
            "a post differs from its dry run",
            "previews",
        )
