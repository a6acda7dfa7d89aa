"""What `status`, `doctor` and `sink list` say, against what the model knows."""

import json

import tables
from deliveries import skipped_ranges
from violations import Violation, brief


def discrepancy(world):
    """Something that the model knows and the reports do not say, or None."""
    model, cluster = world.model, world.cluster

    def report(*arguments):
        return cluster.command(*arguments, "--json", token=world.admin.token).stdout

    status = json.loads(report("status") or "{}")
    doctor = json.loads(report("doctor") or "{}")
    sinks = {row["name"]: row for row in json.loads(report("sink", "list") or "{}").get("sinks", [])}
    if not status.get("serves") or not doctor:
        return "the cluster is said not to serve", status
    down = [cluster.nodes.index(name) + 1 for name in cluster.stopped()]
    if [node["id"] for node in status["nodes"] if not node["reachable"]] != down:
        return "`status` is wrong about the nodes that are down", status["nodes"]
    if [finding["node"] for finding in doctor["findings"] if finding["finding"] == "node-silent"] != down:
        return "`doctor` is wrong about the nodes that are down", doctor
    if (status["next_sequence"], status["compaction"]["holds"]) != (model.end, len(model.holds)):
        return "`status` is wrong about the end of the log or the holds", status
    if status["compaction"]["case_holds"] != len(model.cases):
        return "`status` is wrong about the case holds", status
    used = {row["name"]: row["used"] for row in status["limits"]}
    # The tables have a sink and a subscription of their own.
    counts = (len(model.holds), len(model.sinks) + 1, len(model.sinks) + len(model.subscriptions) + 2)
    if (used["legal_holds"], used["sinks"], used["subscriptions"]) != counts:
        return "`status` is wrong about the use of the limits", status["limits"]
    if not sinks.pop(tables.SINK, None) or set(sinks) != set(model.sinks):
        return "`sink list` has other sinks", sinks
    for name, row in sinks.items():
        if model.sinks[name].paused and row["state"] != "paused":
            return "`sink list` hides a pause", row
        if row["behind"] != max(model.end - row["next_sequence"], 0):
            return "`sink list` has a wrong `behind`", row
        if row["skipped"] != sum(item["count"] for item in skipped_ranges(world, model.sinks[name])):
            return "`sink list` has a wrong `skipped`", row
    return None


def check_reports(world):
    """Reports are what a gateway last heard, so they get time to become true."""
    world.record.checked.add("truthful")
    violation = Violation("truthful", "")

    def agrees():
        world.sync()
        if found := discrepancy(world):
            violation.problem, violation.detail = found[0], brief(found[1])
        return not found

    world.wait(agrees, violation)
