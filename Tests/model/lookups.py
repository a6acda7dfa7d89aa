"""Reads of one event, the list of holds, and the entries for a copy."""

import struct

from model import current_of
from replays import consistency_is_invalid
from rows import compare_rows
from violations import expect, expect_status


def visible_revisions(world, read, whole_history):
    revisions = world.model.events.get(read.drawn["unique_id"], [])
    revisions = [entry for entry in revisions if entry.is_visible_to(read.reader)]
    if whole_history or not revisions:
        return revisions
    number = read.given.get("revision", current_of(revisions).row["revision"])
    return revisions[number - 1 : number]


def compare_lookup(world, read, whole_history, unknown_status, rows_of, invalid=False):
    response = read.send(world)
    if refusals := read.refusals(invalid=invalid):
        expect_status(response, *refusals, *([400] if read.drawn["unique_id"] == "" else []))
    elif revisions := visible_revisions(world, read, whole_history):
        rows = rows_of(expect_status(response, 200))
        compare_rows(world.model, rows, [entry.sequence for entry in revisions])
    else:
        expect_status(response, unknown_status)
        if read.drawn["unique_id"] and read.drawn["unique_id"] not in world.model.events:
            is_told = b"may have expired" in response.body
            expect(is_told, bool(world.model.expired()), "an unknown id is wrong about the horizon")


def check_event(world, read):
    invalid = consistency_is_invalid(world, read.given)
    compare_lookup(world, read, read.given.get("history"), 404, lambda response: response.lines, invalid)


def check_read(world, read):
    compare_lookup(world, read, False, 400, lambda response: [response.json["data"]])


def check_history(world, read):
    compare_lookup(world, read, True, 400, lambda response: response.json["data"]["results"])


def check_holds(world, read):
    response = read.send(world)
    after = read.given.get("after", "").encode()
    if refusals := read.refusals(denied=read.reader.application is not None):
        expect_status(response, *refusals)
        return
    listed = [hold["unique_id"] for hold in expect_status(response, 200).json["holds"]]
    expected = sorted(unique_id for unique_id in world.model.holds if unique_id.encode() > after)
    expect(listed, expected, "a wrong list of holds")


def check_entries(world, read):
    # Older rules refuse the route with 503.
    response = read.send(world, accept=lambda response: b"upgrade-unfinished" in response.body)
    if expect_status(response, 200, 400, 403, 410, 503).status != 200:
        return
    expect(read.reader.application, None, "an application reads the log's entries")
    index, offset = int(read.given.get("after", 0)), 0
    while offset < len(response.body):
        length, _, found = struct.unpack_from("<IQQ", response.body, offset + 4)
        index, offset = index + 1, offset + length
        expect(found, index, "entries do not follow each other")
    expect(offset, len(response.body), "an entry is cut")
    is_behind = index < int(response.header("daybook-last-index"))
    expect(is_behind and offset == 0, False, "entries are withheld")
