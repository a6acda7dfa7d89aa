"""What an administrator and a failing receiver do to sinks. deliveries.py has the checks."""

import base64
import time

import deliveries
import drawn_queries
import retention
import values
import writes
from deliveries import Settings, Sink
from subscriptions import draw_start, report_position
from violations import expect, expect_status
from world import target

NAMES = ("hook", "siem")
FLAGS = ("batch", "without_notes", "administration")
SECRET = "whsec_" + base64.b64encode(bytes(range(32))).decode()
# The statuses of a failing receiver: the sink tries again, pauses, skips events, or skips and then pauses.
FAILURES = ([503], [404], [409], [401], [401], [400], [400, 400], [400] * 7)


def delete(world, sink: Sink) -> None:
    retries = world.retries
    response = world.change("DELETE", f"/v1/sinks/{sink.name}")
    expect_status(response, 200, *([404] if world.retries != retries else []))
    del world.model.sinks[sink.name]
    world.sync()


def new_address(world, path: str) -> str:
    return world.receiver.address(f"{path}?{world.next_number('address')}")


def excuse_compacted(world, sink: Sink, start: int) -> None:
    """The sink begins at `start`, and does not owe what is gone by now."""
    retention.compare_log(world)
    sink.excused = {sequence for sequence in sink.excused if sequence < start}
    sink.excused |= {
        entry.sequence for entry in world.model.log[start:] if entry.state in ("compacted", "expired")
    }


def create_sink(world, selection: dict | None = None) -> None:
    """Creates a sink; one that has this name is deleted first."""
    model, name = world.model, world.random.choice(NAMES)
    if name in model.sinks:
        delete(world, model.sinks[name])
    (world.cluster.secrets / name).write_text(f"127.0.0.1\n{SECRET}\n")
    path = f"/{name}-{world.next_number('sink')}"
    body = {"name": name, "kind": "webhook", "address": new_address(world, path)}
    body |= {flag: True for flag in FLAGS if world.random.random() < 0.3}
    body |= selection or drawn_queries.selection(world) | draw_start(world)
    end = model.end
    response = world.change("POST", "/v1/sinks", body)
    world.sync()
    if body.get("from", 0) > end and response.status == 400:
        return
    expect_status(response, 200)
    settings = Settings(body)
    sink = Sink(name, "admin", settings.query, body.get("from", model.end), path, [settings])
    model.sinks[name] = sink
    if sink.position > model.end:
        report_position(world, sink.position)
        delete(world, sink)
    excuse_compacted(world, sink, sink.position)


def deliver_by_query(world) -> None:
    """From the start of the log, so that the queries meet the events from which they were drawn."""
    for _ in range(2):
        create_sink(world, {"q": drawn_queries.draw(world), "from": 0, "batch": True})
        drain(world, list(world.model.sinks.values())[-1])


def any_sink(world) -> Sink:
    while not world.model.sinks:
        create_sink(world)
    return values.pick(world, world.model.sinks.values())


def delete_sink(world) -> bool:
    if not (sink := values.pick(world, world.model.sinks.values())):
        return False
    delete(world, sink)
    return True


def change(world, sink: Sink, action: str, query=None, body=None, method: str = "POST") -> None:
    expect_status(world.change(method, target(f"/v1/sinks/{sink.name}/{action}", query or {}), body), 200)
    world.sync()


def resume(world, sink: Sink) -> None:
    change(world, sink, "resume")
    sink.paused = False


def pause_or_resume_sink(world) -> None:
    sink = any_sink(world)
    change(world, sink, "resume" if sink.paused else "pause")
    sink.paused = not sink.paused


def allow_disorder(world, sink: Sink) -> None:
    """Events that are in the log by now may come for the first time after later ones."""
    sink.ordered_from = (sink.ordered_from[0], world.model.end)


def update_sink(world) -> None:
    sink = any_sink(world)
    body = {world.random.choice(FLAGS): world.random.random() < 0.5}
    if world.random.random() < 0.5:
        body["address"] = new_address(world, sink.path)
    if world.random.random() < 0.5:
        body |= {"filters": [], "search.term": "", "q": ""} | drawn_queries.selection(world)
    change(world, sink, "update", body=body)
    old = sink.settings.pop()
    sink.settings += [old._replace(until=world.model.end), Settings(old.members | body)]
    sink.query = sink.settings[-1].query
    allow_disorder(world, sink)


def resume_sink_from(world) -> None:
    sink = any_sink(world)
    resume_from(world, sink, values.pick(world, range(world.model.end + 1)))


def resume_from(world, sink: Sink, start: int) -> None:
    """Back, so that events have to come again, or ahead, so that the gap has to be listed."""
    rewind(world, sink, start)
    excuse_compacted(world, sink, start)


def rewind(world, sink: Sink, start: int) -> None:
    sink.rewinds.append((start, len(world.receiver.deliveries(sink.path))))
    change(world, sink, "resume", {"from": start})
    sink.paused, sink.position, sink.resend = False, min(sink.position, start), (frozenset(), 0)
    sink.skipped = {sequence for sequence in sink.skipped if sequence < start}
    allow_disorder(world, sink)


def fail_receiver(world, sink: Sink | None = None, failures=FAILURES) -> None:
    sink, statuses = sink or any_sink(world), world.random.choice(failures)
    world.note(f"the receiver of {sink.name} responds next with {statuses}")
    world.receiver.fail(sink.path, statuses)


def some_skipped(world, sink: Sink) -> list[dict]:
    """Consecutive ranges of the sink's list. If it is empty, the sink is first made to skip events."""
    if not deliveries.skipped_ranges(world, sink):
        if world.random.random() < 0.5 and not waits_for_lease(world, sink):
            fail_receiver(world, sink, ([400] * 3, [400] * 7))
            writes.post(world)
            drain(world, sink)
        else:
            change(world, sink, "pause")
            writes.post(world)
            resume_from(world, sink, world.model.end)
    ranges = deliveries.skipped_ranges(world, sink)
    return ranges[world.random.randint(0, len(ranges) // 2) :]


def limits(ranges: list[dict]) -> dict:
    return {"from": ranges[0]["first_sequence"], "until": ranges[-1]["last_sequence"] + 1}


def resend_skipped(world) -> bool:
    sink = any_sink(world)
    if not (ranges := some_skipped(world, sink)):
        return False
    fail_receiver(world, sink, ([], [], [503], [400]))
    sink.resend = (frozenset(deliveries.sequences_of(ranges)), len(world.receiver.deliveries(sink.path)))
    change(world, sink, "resend", limits(ranges))
    allow_disorder(world, sink)
    return True


def dismiss_skipped(world) -> bool:
    sink = any_sink(world)
    if not (ranges := some_skipped(world, sink)):
        return False
    change(world, sink, "skipped", limits(ranges), method="DELETE")
    dismissed = deliveries.sequences_of(ranges)
    sink.excused |= dismissed
    kept = dismissed & deliveries.sequences_of(deliveries.skipped_ranges(world, sink))
    expect(sorted(kept), [], "dismissed events stay listed", "truthful")
    return True


def may_have_lost_lease(world) -> bool:
    """Whether a killed gateway may still have the leases of sinks. Leases run on monotonic clocks."""
    return time.monotonic() < world.cluster.gateway_killed_at + deliveries.LEASE_SECONDS / 2


def waits_for_lease(world, sink: Sink) -> bool:
    return sink.created_at < world.cluster.gateway_killed_at and may_have_lost_lease(world)


def drain(world, sink: Sink) -> None:
    """Resumes the sink, and waits until it has delivered or reported what it owes."""
    world.record.checked.add("delivered")
    world.note(f"wait for the deliveries of {sink.name}")
    if sink.paused:
        resume(world, sink)
    retention.compare_log(world)
    end = world.model.end
    deliveries.await_deliveries(world, sink, resume)
    deliveries.check_skips(world, sink)
    deliveries.check_compactions_reported(world, sink)
    deliveries.check_order(world, sink)
    sink.skipped = {sequence for sequence in deliveries.undelivered(world, sink) if sequence < end}
    sink.position = max(sink.position, end)
    deliveries.check_received(world)


def drain_sinks(world) -> bool:
    """Leaves out those that would take half a minute."""
    ready = [sink for sink in world.model.sinks.values() if not waits_for_lease(world, sink)]
    for sink in ready:
        drain(world, sink)
    return bool(ready)


def drain_all_sinks(world) -> None:
    for sink in world.model.sinks.values():
        drain(world, sink)
