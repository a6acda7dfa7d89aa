"""Sinks: each matching event reaches the receiver, or the product reports that it was skipped."""

import base64
import re
from dataclasses import dataclass

import retention
import values
from conditions import Query
from model import Reader
from rows import compare_row, select
from subscriptions import draw_start, report_position
from violations import Violation, brief, expect, expect_status

NAMES = ("hook", "siem")
SECRET = "whsec_" + base64.b64encode(bytes(range(32))).decode()
# The statuses of a failing receiver: the sink tries again, pauses, or skips the event.
FAILURES = ([503], [503], [401], [401], [400], [400, 400])


@dataclass
class Sink(Reader):
    path: str = ""
    resource: str = "audit_events_fmp"
    without_notes: bool = False
    paused: bool = False
    # How many of the receiver's deliveries have been compared with the model.
    checked: int = 0
    # How many had arrived when the cluster was restored.
    before_restore: int = 0


def listing(world, sink):
    """What `sink list` says about the sink."""

    def listed():
        rows = world.get("/v1/sinks").json["sinks"]
        return next((row for row in rows if row["address"].endswith(sink.path)), None)

    return world.wait(listed, Violation("truthful", "a sink is not listed", sink.name))


def delete(world, sink):
    retries = world.retries
    response = world.change("DELETE", f"/v1/sinks/{sink.name}")
    expect_status(response, 200, *([404] if world.retries != retries else []))
    del world.model.sinks[sink.name]
    world.sync()
    world.deleted_readers[sink.name] = sink.furthest(world.model.end)


def create_sink(world):
    """Creates a sink; one that has this name is deleted first."""
    model, name = world.model, world.random.choice(NAMES)
    if name in model.sinks:
        delete(world, model.sinks[name])
    (world.cluster.secrets / name).write_text(f"127.0.0.1\n{SECRET}\n")
    path = f"/{name}-{world.next_number('sink')}"
    body = {"name": name, "kind": "webhook", "address": world.receiver.address(path)}
    body |= {
        flag: True for flag in ("batch", "without_notes", "administration") if world.random.random() < 0.3
    }
    body |= values.selection(world) | draw_start(world)
    end = model.end
    response = world.change("POST", "/v1/sinks", body)
    world.sync()
    if body.get("from", 0) > end and response.status == 400:
        return
    expect_status(response, 200)
    sink = Sink(name, "admin", Query.of_search(body), body.get("from", model.end), path=path)
    sink.resource = "all" if body.get("administration") else "audit_events_fmp"
    sink.without_notes = body.get("without_notes", False)
    sink.predecessor_end = world.deleted_readers.get(name, 0)
    model.sinks[name] = sink
    if sink.position > model.end:
        report_position(world, sink.position)
        delete(world, sink)


def any_sink(world):
    if not world.model.sinks:
        create_sink(world)
    return values.pick(world, world.model.sinks.values())


def delete_sink(world):
    if not (sink := values.pick(world, world.model.sinks.values())):
        return False
    delete(world, sink)
    return True


def set_paused(world, sink, paused):
    expect_status(world.change("POST", f"/v1/sinks/{sink.name}/{'pause' if paused else 'resume'}"), 200)
    sink.paused = paused
    world.sync()


def pause_or_resume_sink(world):
    if not (sink := any_sink(world)):
        return False
    set_paused(world, sink, not sink.paused)
    return True


def fail_receiver(world):
    if not (sink := any_sink(world)):
        return False
    statuses = world.random.choice(FAILURES)
    world.note(f"the receiver of {sink.name} responds next with {statuses}")
    world.receiver.fail(sink.path, statuses)
    return True


def malformed_request(world, sink):
    """A violation if the sink has sent something that is no JSON, or None."""
    if (body := world.receiver.malformed.get(sink.path)) is None:
        return None
    is_joined = body.startswith(b"{") and body.count(b'{"specversion"') > 1
    facts = {"joined_after_recreation": is_joined and sink.predecessor_end > 0}
    return Violation("delivered", "a sink sends invalid JSON", brief(body, 3000), **facts)


def check_received(world):
    """What has arrived is in the log, was asked for, and was not erased before."""
    model = world.model
    for sink in list(model.sinks.values()):
        if violation := malformed_request(world, sink):
            world.report(violation)
            delete(world, sink)
            continue
        deliveries = world.receiver.deliveries(sink.path)
        world.sync()
        for arrived, _, row in deliveries[sink.checked :]:
            entry = model.log[row["sequence"]] if row["sequence"] < model.end else None
            if entry is None or entry.row["leaf_hash"] != row["leaf_hash"]:
                raise Violation("delivered", "a sink sent an event that is not in the log", brief(row))
            if "unique_id" not in row:
                continue
            confirmed = model.erased.get(entry.unique_id)
            if confirmed and arrived > confirmed:
                world.report(Violation("erased", "a sink sent an event after its erasure", brief(row)))
            if entry.state == "live":
                expect(
                    sink.query.matches(entry), True, "a sink sent an event that does not match", "delivered"
                )
                expect(sink.without_notes and "notes" in row, False, "a sink sent notes", "delivered")
                compare_row(
                    row, entry, [name for name in entry.row if name != "notes" or not sink.without_notes]
                )
        sink.checked = len(deliveries)


def undelivered(world, sink):
    """The entries that the receiver is owed and has not taken, and those of them that it has refused."""
    deliveries = world.receiver.deliveries(sink.path)
    taken = {row["leaf_hash"] for _, status, row in deliveries if status == 200}
    refused = {row["leaf_hash"] for _, status, row in deliveries if status == 400} - taken
    entries = [entry for entry in world.model.log[sink.position :] if entry.state == "live"]
    owed, _ = select(entries, world.admin, sink.query, sink.resource)
    missing = [world.model.log[sequence].row for sequence in owed]
    return (
        [row["sequence"] for row in missing if row["leaf_hash"] not in taken | refused],
        [row["sequence"] for row in missing if row["leaf_hash"] in refused],
    )


def await_deliveries(world, sink):
    def has_everything():
        if violation := malformed_request(world, sink):
            raise violation
        # The position first: whatever lies before it has reached the receiver by now.
        listed = listing(world, sink)
        missing, refused = undelivered(world, sink)
        passed = [sequence for sequence in missing if sequence < listed["next_sequence"]]
        if passed and not retention.compare_log(world):
            detail = f"{brief(passed)} never came; {listed}"
            problem = "a sink passed an event without delivering it"
            raise Violation("delivered", problem, detail, **sink.explanations(passed[-1]))
        stalled.detail = f"{brief(missing)} do not come; {listed}"
        if listed["state"] == "paused":
            set_paused(world, sink, False)
        return not missing and all(sequence < listed["next_sequence"] for sequence in refused)

    stalled = Violation("delivered", "a sink does not deliver", log_ahead=world.clock.log_ahead)
    if world.record.expects(stalled):
        # An expected failure is not worth the whole timeout. The second wait leaves nothing hidden.
        try:
            world.wait(has_everything, stalled, seconds=3)
        except Violation as violation:
            if violation is not stalled:
                raise
            world.report(stalled)
            stalled.facts["log_ahead"] = False
            world.clock.catch_up()
            world.clock.expire_leases()
    # A gateway that takes over waits up to a minute for the lease.
    world.wait(has_everything, stalled, seconds=60 + world.timeout)


def check_skips_reported(world, sink):
    _, refused = undelivered(world, sink)
    if not refused:
        return
    response = world.request(world.admin, "POST", "/api/v1/notifications/index", {"page.size": 1000})
    rows = [
        row for row in expect_status(response, 200).json["data"]["results"] if row.get("sink") == sink.name
    ]
    named = {row.get("sequence") for row in rows}
    named |= {int(number) for row in rows for number in re.findall(r"\d+", row["message"])}
    if unnamed := [sequence for sequence in refused if sequence not in named]:
        skips = {row["sequence"] for _, status, row in world.receiver.deliveries(sink.path) if status == 400}
        detail = f"{unnamed} of {sink.name}; notifications: {brief(rows)}"
        world.report(
            Violation(
                "delivered",
                "a skipped event is not reported",
                detail,
                other_skip_reported=bool(skips & named),
            )
        )


def check_order(world, sink):
    """Events may come twice, but none comes for the first time after a later one."""
    deliveries = world.receiver.deliveries(sink.path)
    earlier = {row["leaf_hash"] for _, _, row in deliveries[: sink.before_restore]}
    rows = [row for _, _, row in deliveries if row["leaf_hash"] not in earlier]
    first_arrivals = list(dict.fromkeys(row["sequence"] for row in rows))
    expect(first_arrivals, sorted(first_arrivals), "a sink delivers out of order", "delivered")


def drain_sinks(world):
    """Resumes every sink, and waits until it has delivered what it owes."""
    if not world.model.sinks:
        return False
    world.record.checked.add("delivered")
    for sink in list(world.model.sinks.values()):
        world.note(f"wait for the deliveries of {sink.name}")
        if sink.paused:
            set_paused(world, sink, False)
        retention.compare_log(world)
        end = world.model.end
        try:
            await_deliveries(world, sink)
        except Violation as violation:
            if violation.invariant != "delivered":
                raise
            world.report(violation)
            delete(world, sink)
            continue
        check_skips_reported(world, sink)
        check_order(world, sink)
        sink.position = max(sink.position, end)
    check_received(world)
    return True
