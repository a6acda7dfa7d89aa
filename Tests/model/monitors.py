"""Operations on monitors and dismissals, and runs for the monitors to judge."""

from typing import Any

import erasure
import expiry
import incidents
import times
import values
import writes
from model import APPLICATIONS, Entry
from script_overview import shows_failing
from violations import Violation, brief, expect, expect_status
from watching import FILE, TIMED_FILE, Monitor
from world import World, target

NAMES: tuple[str, ...] = ("first", "second", "third")
SCRIPTS: tuple[str, ...] = ("Backup", "Billing")
TARGETS: list[str] = [f"json:{incidents.TARGET}", f"pagerduty:{incidents.PAGER}"]
DEFAULTS: dict[str, Any] = {"failed_query": "", "misses": 1, "targets": TARGETS}
DEFAULTS |= dict.fromkeys(("observed_schedule", "hung", "slower"), False)
# The members that are drawn; 0 leaves one out. A change of the rule moves `changed_at`.
RULE: dict[str, tuple[Any, ...]] = {
    "query": (f"file:{FILE}", f'file:"{FILE}"'),
    "per": ("all", "script", "script", "host"),
    "failures": (1, 1, 2),
    "interval_seconds": (0, 0, 399 * 86_400),
}
DELIVERY: dict[str, tuple[Any, ...]] = {"reminder_seconds": (0, 3_600), "include_notes": (True, True, False)}
QUIET: tuple[dict[str, Any], ...] = (
    {"from": "9000-01-01T00:00:00.000000Z", "until": "9001-01-01T00:00:00.000000Z"},
    {"cron": "0 */2 * * *", "duration_seconds": 3_600, "time_zone": "Europe/Vienna"},
)


def draw_members(world: World) -> dict[str, Any]:
    return {name: world.random.choice(choices) for name, choices in (RULE | DELIVERY).items()}


def without_cleared(row: dict[str, Any]) -> dict[str, Any]:
    return {name: value for name, value in row.items() if value or not name.endswith("_seconds")}


def send(world: World, path: str, body: dict[str, Any] | None = None) -> dict[str, Any]:
    data: dict[str, Any] = expect_status(world.change("POST", path, body), 200).json
    world.sync()
    return data


def create(world: World, name: str, members: dict[str, Any]) -> None:
    (world.cluster.secrets / incidents.TARGET).write_text(world.receiver.address(incidents.PATH) + "\n")
    pager: str = world.receiver.address(incidents.PAGER_PATH)
    (world.cluster.secrets / incidents.PAGER).write_text(f"{pager}\n{'k' * 32}\n")
    definition: dict[str, Any] = {"name": name} | DEFAULTS | members
    earlier: list[int] = [row["id"] for row in incidents.read_incidents(world, world.admin)]
    # The default need not be sent.
    sent = {name: value for name, value in definition.items() if (name, value) != ("per", "script")}
    created: dict[str, Any] = send(world, "/v1/monitors", sent)
    row: dict[str, Any] = without_cleared(definition) | {
        "reach": "own" if "application" in members else "all"
    }
    row |= {"id": created["id"], "created_at": created["created_at"], "changed_at": created["created_at"]}
    world.model.monitors[name] = Monitor(row, world.model.end, max(earlier, default=0) + 1)


def delete(world: World, name: str) -> None:
    expect_status(world.change("DELETE", f"/v1/monitors/{name}"), 200)
    del world.model.monitors[name]
    world.sync()


def create_monitor(world: World) -> None:
    name: str = world.random.choice(NAMES)
    if name in world.model.monitors:
        expect_status(world.change("POST", "/v1/monitors", {"name": name}), 409)
        delete(world, name)
    members: dict[str, Any] = draw_members(world)
    if world.random.random() < 0.3:
        members["application"] = world.random.choice(APPLICATIONS)
    create(world, name, members)
    post_runs(world, "+++--", members.get("application"))


def any_monitor(world: World) -> Monitor:
    if not world.model.monitors:
        create_monitor(world)
    return world.random.choice(list(world.model.monitors.values()))


def delete_monitor(world: World) -> None:
    delete(world, any_monitor(world).row["name"])


def update_monitor(world: World) -> None:
    monitor: Monitor = any_monitor(world)
    members: dict[str, Any] = dict(world.random.sample(list(draw_members(world).items()), 2))
    updated: dict[str, Any] = send(world, f"/v1/monitors/{monitor.row['name']}/update", members)
    row: dict[str, Any] = without_cleared(monitor.row | members)
    if any(row.get(name) != monitor.row.get(name) for name in RULE):
        expect(updated["changed_at"] == row["changed_at"], False, "a new rule keeps its `changed_at`")
        row["changed_at"], monitor.undisturbed_from = updated["changed_at"], world.model.end
    monitor.row = row


def mute_or_unmute_monitor(world: World) -> None:
    monitor: Monitor = any_monitor(world)
    path: str = f"/v1/monitors/{monitor.row['name']}"
    if monitor.muted_until:
        send(world, f"{path}/unmute")
        monitor.muted_until = None
    else:
        # Clocks move by whole hours, so none comes near this time.
        until: int = world.clock.latest() + world.random.choice((1, 60)) * times.HOUR + 50 * times.MINUTE
        send(world, f"{path}/mute", {"until": times.to_text(until)})
        monitor.muted_until = until


def add_quiet_time(world: World, monitor: Monitor, members: dict[str, Any]) -> None:
    listed: list[dict[str, Any]] = send(world, f"/v1/monitors/{monitor.row['name']}/mute", members)[
        "quiet_times"
    ]
    if members not in [
        {name: quiet[name] for name in quiet.keys() - {"id"}} for quiet in monitor.quiet_times
    ]:
        monitor.quiet_times.append(members | {"id": listed[-1]["id"]})


def remove_quiet_time(world: World, monitor: Monitor, quiet: dict[str, Any]) -> None:
    send(world, f"/v1/monitors/{monitor.row['name']}/remove-quiet-time", {"id": quiet["id"]})
    monitor.quiet_times.remove(quiet)


def add_or_remove_quiet_time(world: World) -> None:
    monitor: Monitor = any_monitor(world)
    if monitor.quiet_times and world.random.random() < 0.4:
        remove_quiet_time(world, monitor, world.random.choice(monitor.quiet_times))
    else:
        add_quiet_time(
            world, monitor, {"script_name": world.random.choice(SCRIPTS)} | world.random.choice(QUIET)
        )


def fail_in_quiet_time(world: World) -> None:
    """A failure is announced only once its quiet time is removed."""
    any_monitor(world)
    if not incidents.is_evaluated(world):
        return
    name: str = f"quiet-{world.model.end}"
    members: dict[str, Any] = {"query": f"script:{name}", "failures": 1, "interval_seconds": 0}
    create(world, "quiet", draw_members(world) | members)
    monitor: Monitor = world.model.monitors["quiet"]
    end = {"until": times.to_text(world.clock.latest() + 30 * 24 * times.HOUR)}
    add_quiet_time(world, monitor, {world.random.choice(("script_name", "host_name")): name} | end)
    expiry.await_log_time(world)
    now: str = times.to_text(world.clock.now())
    event: dict[str, Any] = {"unique_id": values.new_id(world), "start_time": now, "stop_time": now}
    event |= {"script_name": name, "file_name": TIMED_FILE, "host_name": name, "notes": ["failed"]}
    writes.post_one(world, world.model.credentials[world.random.choice(APPLICATIONS)], event)
    incidents.await_announcement(world, monitor, False)
    remove_quiet_time(world, monitor, monitor.quiet_times[0])
    incidents.await_announcement(world, monitor, True)
    delete(world, "quiet")


def post_runs(world: World, results: str, slug: str | None = None) -> list[Entry]:
    """Posts runs of one script that have just ended: a failed one for each "-", a good one for each "+"."""
    if world.model.log[-1].recorded_at < world.clock.now() - times.HOUR:
        expiry.await_log_time(world)
    writer = world.model.credentials[slug or world.random.choice(APPLICATIONS)]
    names: dict[str, str] = {"script_name": world.random.choice(SCRIPTS), "file_name": FILE}
    # News of another script on the same host would wait for a minute.
    names["host_name"] = f"{world.random.choice('ab')}.{names['script_name']}.{writer.application}"
    posted: list[Entry] = []
    for result in results:
        unique_id: str = values.new_id(world)
        now: str = times.to_text(world.clock.now())
        notes: list[str] = [values.secret(unique_id), "failed" if result == "-" else "done"]
        event: dict[str, Any] = {"unique_id": unique_id, "start_time": now, "stop_time": now, "notes": notes}
        posted += writes.post_one(world, writer, event | names)
    return posted


def post_watched_runs(world: World) -> None:
    """Does not wait, so that the next operation meets the evaluation under way."""
    post_runs(
        world,
        world.random.choice(("+-", "+++--", "+++--+", "+++-+--", "+++--+---+", "+++--+--+++", "-", "+")),
    )


def post_last_runs(world: World) -> None:
    """Shows whether monitors still open and close incidents."""
    any_monitor(world)
    for _ in range(2):
        post_runs(world, "+++--+--")


def await_incidents(world: World) -> None:
    any_monitor(world)
    post_watched_runs(world)
    incidents.await_evaluation(world)


def erase_failed_run(world: World) -> None:
    """Erases a run that an incident names, by a text that a deleted monitor has quoted."""
    any_monitor(world)
    run: Entry = post_runs(world, "+--")[1]
    incidents.await_evaluation(world)
    if world.model.is_held(run.unique_id):
        return
    text: str = values.secret(run.unique_id)
    create(world, "quoting", draw_members(world) | {"query": text})
    delete(world, "quoting")
    erasure.erase_by_command(world, [run.unique_id], "--search", text)


def miss_and_hang(world: World) -> None:
    """A job's last run may be overdue or open. Then it runs well, or somebody retires it."""
    any_monitor(world)
    # A due time counts from the monitor's creation, by the log's clock.
    if world.clock.highest_offset > world.clock.offset or not incidents.is_evaluated(world):
        return
    expiry.await_log_time(world)
    is_late, is_open = world.random.choice(((True, False), (False, True), (True, True)))
    writer = world.model.credentials[world.random.choice(APPLICATIONS)]
    name: str = f"timed-{world.model.end}"
    names: dict[str, str] = {"script_name": name, "file_name": TIMED_FILE, "host_name": name}

    def post(age: int, has_stop: bool) -> Entry:
        start: str = times.to_text(world.clock.now() - age)
        event: dict[str, Any] = {"unique_id": values.new_id(world), "start_time": start} | names
        return writes.post_one(world, writer, event | ({"stop_time": start} if has_stop else {}))[0]

    run: Entry = post(4 * times.HOUR if is_late else 10 * times.MINUTE, not is_open)
    members: dict[str, Any] = {"query": f"script:{name}", "interval_seconds": 7_200, "grace_seconds": 1}
    create(world, "timed", draw_members(world) | members | {"max_duration_seconds": 1})
    problems: list[str] = ["overdue"] * is_late + ["hung"] * is_open
    incidents.await_courses(world, world.model.monitors["timed"], dict.fromkeys(problems, "open"))
    ending: str = world.random.choice(("recovered", "dismissed"))
    if ending == "recovered":
        post(0, True)
    else:
        send(world, "/v1/scripts/retire", names | {"application": run.row["application"]})
    incidents.await_courses(world, world.model.monitors["timed"], dict.fromkeys(problems, ending))
    delete(world, "timed")


def check_dismissed(world: World, script: dict[str, str], expected: bool) -> None:
    violation: Violation = Violation("monitored", "the scripts overview is wrong about a dismissal")

    def agrees() -> bool:
        row: dict[str, Any] = world.get(target("/v1/scripts/detail", script)).json["script"]
        violation.detail = brief(row, 1500)
        is_listed: bool = shows_failing(row, "dismissed")
        return (is_listed, not shows_failing(row)) == (expected, expected)

    world.wait(agrees, violation)


def dismiss_or_undismiss(world: World) -> None:
    """Dismisses a new failure. Half of the time it then takes back a dismissal, which may be an older one."""
    model = world.model
    any_monitor(world)
    run: Entry = post_runs(world, "+--")[-1]
    if world.random.random() < 0.5:
        incidents.await_evaluation(world)
    script: dict[str, str] = {name: run.row[name] for name in ("application", "file_name", "script_name")}
    send(world, "/v1/scripts/dismiss", script | {"problem": "failing", "sequence": run.sequence})
    model.dismissals[tuple(script.values())] = run.sequence
    check_dismissed(world, script, True)
    if world.random.random() < 0.5:
        key: tuple[str, ...] = world.random.choice(list(model.dismissals))
        send(world, "/v1/scripts/undismiss", dict(zip(script, key, strict=True)) | {"problem": "failing"})
        del model.dismissals[key]
        check_dismissed(world, script, key != tuple(script.values()))
    for monitor in model.monitors.values():
        monitor.undisturbed_from = model.end
