"""Exports in every format."""

import csv
import io
import json
import re
import tarfile

import gaps
import horizon
import moments
import outcome_rules
import proofs
import times
from conditions import QUERY_TIME, Query
from drawn_queries import count_use
from replays import resource_is_denied
from rows import compare_row, compare_rows, compare_sequences, removed_matches, select, select_with_removed
from violations import Violation, expect, expect_status

TABLE_COLUMNS = ("unique_id", "script_name", "host_name", "file_name", "start_time", "stop_time", "leaf_hash")
# What a complete export takes, besides `resource=all`.
COMPLETE_PARAMETERS = (
    *("complete", "format", "omit_names", "revisions", "query_time", "closing_row"),
    *("from", "until", "recorded_since", "recorded_until"),
)


def is_invalid(given: dict, query: Query, form: str, resource: str) -> bool:
    only_newest = given.get("revisions", "all") != "all"
    is_complete = given.get("complete") is True
    selects = any(
        name not in COMPLETE_PARAMETERS and value != "" and (name, value) != ("resource", "all")
        for name, value in given.items()
    )
    return bool(
        not query.is_valid
        or len(given.get("unique_id", "").encode()) > 255
        or (resource == "all" and form in ("csv", "tar") and not is_complete)
        or (is_complete and (form != "tar" or selects))
        or (form == "tar" and (only_newest or given.get("include_removed") or "count_from" in given))
        or ("columns" in given and (form != "csv" or resource == "administration"))
        or (form == "tar" and "as_of" in given)
        or (form in ("tar", "json", "parquet") and given.get("closing_row") is False)
    )


def check_export(world, read):
    given, model = read.given, world.model
    query = Query.of_replay(given)
    form, resource = given.get("format", "csv"), given.get("resource", "audit_events_fmp")
    is_complete = given.get("complete") is True
    end_before, time_before = model.end, world.clock.now()
    # The period of a tar may never be signed; `proofs.export_period` waits for one that will be.
    response = read.send(world, accept=lambda _: form == "tar")
    world.sync()
    if form == "tar" and response.status in (404, 503):
        expect(response.status == 404 and world.checkpoint_size > 0, False, "a tar finds no checkpoint")
        return
    denied = resource_is_denied(read) or (is_complete and read.reader.application is not None)
    denied |= Query.of_replay(read.given).is_beyond(read.reader)
    if refusals := read.refusals(invalid=is_invalid(given, query, form, resource), denied=denied):
        expect_status(response, *refusals)
        return
    ends = [given[name] for name in ("recorded_since", "recorded_until") if name in given]
    ends_later = any(times.parse(end) > time_before for end in ends)
    if form == "tar" and response.status == 400 and ends_later:
        # A period that has not ended cannot be proven.
        return
    if form == "tar" and response.status == 400 and b"has to end after it begins" in response.body:
        query = query.at(given.get("query_time", times.to_text(time_before)), given)
        required, _ = select(
            model.log[given.get("from", 0) : given.get("until")], read.reader, query, resource
        )
        expect(required, [], "a period with events is refused as empty")
        return
    edges = (given.get("from"), given.get("until"))
    if form == "tar" and response.status == 400 and horizon.is_refused_edge(model, response.body, *edges):
        return
    query = query.at(expect_status(response, 200).header(QUERY_TIME), given)
    if given.get("omit_names") is True:
        expect(b'"written_by_name":' in response.body, False, "an export has names that it should omit")
    if is_complete:
        path = world.directory / "complete.tar"
        path.write_bytes(response.body)
        proofs.verify_file(world, path, "--strict")
        return
    if form == "tar":
        check_tar(world, response.body, read.reader, given, query)
        return
    if (end := moments.confirmed_end(model, given, response)) is not None:
        read = read.with_parameters(read.drawn | {"until": min(given.get("until", end), end)})
    required, optional = expected_rows(model, read, query, resource)
    # An export may or may not include the administrative event that records it.
    optional += [sequence for sequence in required if sequence >= end_before]
    required = [sequence for sequence in required if sequence < end_before]
    left_out = left_out_bounds(model, read, query, resource, required)
    ranges, left_out["expired"] = expired_bounds(model, read, query, resource)
    if form == "csv":
        check_table(model, response.body, required, optional, left_out, ranges, given)
    elif form == "parquet":
        totals = check_parquet(response, required, optional, left_out, ranges)
        gaps.check_period(totals, query, end is not None)
    elif given.get("closing_row") is False:
        compare_rows(model, horizon.check_ranges(response.lines, *ranges), required, optional)
    else:
        check_json(model, response, form, required, optional, left_out, ranges)
        totals = response.lines[-1] if form == "ndjson" else response.json
        gaps.check_period(totals["export"], query, end is not None)
    count_use(world, "export", query, len(required))
    check_horizon(model, horizon.from_headers(response), query, read.given)


def check_horizon(model, told, query: Query, given: dict) -> None:
    start: int = given.get("from", 0)
    counted_from: int = min(given.get("count_from", start), start)
    horizon.check(model, told, query, counted_from if told else start, given.get("until"))


def check_json(model, response, form: str, required, optional, left_out, ranges) -> None:
    *rows, last = response.lines if form == "ndjson" else (*response.json["events"], response.json)
    compare_rows(model, horizon.check_ranges(rows, *ranges), required, optional)
    expect(last["export"]["rows"], len(rows), "an export has wrong totals")
    check_removals(last["export"], response, left_out)


def check_parquet(response, required, optional, left_out, ranges) -> dict:
    """Returns the footer's totals. `cluster/reading/test_parquet.py` compares the rows with NDJSON."""
    body: bytes = response.body
    expect((body[:4], body[-4:]), (b"PAR1", b"PAR1"), "a Parquet file is not whole")
    totals: dict = json.loads(body[body.rindex(b'{"export":') :].partition(b"\n")[0])["export"]
    least, most = len(required) + bool(ranges[0]), len({*required, *optional, *ranges[1]})
    if not least <= totals["rows"] <= most:
        raise Violation("equal", "an export has wrong totals", f"{totals['rows']}, not {least} to {most}")
    check_removals(totals, response, left_out)
    return totals


def check_removals(totals: dict, response, left_out) -> None:
    expect(totals.get("expired"), horizon.from_headers(response), "an export has two horizons")
    for state, (least, most) in left_out.items():
        if not least <= (count := ({"expired": 0} | totals["left_out"])[state]) <= most:
            detail = f"{count} {state}, expected {least} to {most}"
            raise Violation("equal", "an export miscounts what it leaves out", detail)


def end_of_export(model, given: dict) -> int:
    until = min(given.get("until", model.end), model.end)
    if "recorded_until" in given:
        end = times.parse(given["recorded_until"])
        until = min(until, sum(entry.recorded_at < end for entry in model.log))
    return until


def candidates(model, given, start: int) -> list:
    """The entries from `start` on that an export compares with its conditions."""
    if given.get("revisions", "all") == "all":
        return model.log[start : given.get("until")]
    until = end_of_export(model, given)
    newest = {entry.unique_id: entry for entry in model.current(until)}
    return [
        entry
        for entry in model.log[start:until]
        if entry.state == "erased" or not entry.content or newest[entry.unique_id] is entry
    ]


def expected_rows(model, read, query, resource) -> tuple[list[int], list[int]]:
    """The sequences that an export must have, and those that it may have."""
    given = read.given
    start, revisions = given.get("from", 0), given.get("revisions", "all")
    # A stop in an earlier part of the export can have late starts in this one.
    first = min(given.get("count_from", start), start) if revisions == "history" else start
    entries = candidates(model, given, first)
    if given.get("include_removed"):
        required, optional = select_with_removed(entries, read.reader, query, resource)
    else:
        entries = [entry for entry in entries if revisions == "all" or entry.state == "live"]
        required, optional = select(entries, read.reader, query, resource)
    if revisions != "history":
        return required, optional

    exported = set(range(start, end_of_export(model, given)))

    def with_other_revisions(sequences: list[int]) -> set[int]:
        selected = [model.log[sequence] for sequence in sequences]
        ids = {entry.unique_id for entry in selected if entry.content and entry.state != "erased"}
        return exported & {*sequences, *(other.sequence for name in ids for other in model.events[name])}

    histories = with_other_revisions(required)
    return sorted(histories), sorted(with_other_revisions(optional) - histories)


def left_out_bounds(model, read, query, resource, required) -> dict[str, tuple[int, int]]:
    """The least and most removed revisions of each state that the export has to count as left out."""
    given = read.given
    if given.get("include_removed"):
        return {"compacted": (0, 0), "erased": (0, 0)}
    start = given.get("from", 0)
    entries = candidates(model, given, min(given.get("count_from", start), start))
    matched = set(removed_matches(entries, read.reader, query, resource)) - set(required)
    if given.get("revisions", "all") == "all":
        # Before `from`, an erased revision that would have had a row is not missing.
        matched -= set(select(entries, read.reader, query, resource)[0])
    matched = within_period(model, matched, query, given)
    visible = [entry for entry in entries if entry.is_visible_to(read.reader)]
    return {
        state: (
            sum(entry.state == state and entry.sequence in matched for entry in visible),
            sum(entry.state == state for entry in visible),
        )
        for state in ("compacted", "erased")
    }


def expired_bounds(model, read, query, resource) -> tuple[tuple[set[int], set[int]], tuple[int, int]]:
    """The expired sequences that must and may have rows, and the least and most that are only counted."""
    given = read.given
    start: int = given.get("from", 0)
    has_rows: bool = bool(given.get("include_removed")) and given.get("revisions") != "history"
    first: int = start if has_rows else min(given.get("count_from", start), start)
    required, allowed = horizon.bounds(model.log[first : given.get("until")], read.reader, query, resource)
    least = len(within_period(model, required, query, given))
    return ((required, allowed), (0, 0)) if has_rows else ((set(), set()), (least, len(allowed)))


def within_period(model, sequences: set[int], query: Query, given: dict) -> set[int]:
    earliest = gaps.period_start(query, "as_of" in given)
    return {sequence for sequence in sequences if model.log[sequence].recorded_at >= earliest}


def table_cell(text: str) -> str:
    """A text without control characters, with an apostrophe wherever a formula could begin."""
    return re.sub(r'(^ *|;[ "]*)(?=[=+@-])', r"\1'", text)


def check_closing_line(text: str, row_count: int, left_out: dict[str, tuple[int, int]]) -> None:
    expect(text.split(" ")[:5], ["End", "of", "the", "export:", str(row_count)], "a wrong last line")
    least, most = map(sum, zip(*left_out.values()))
    expect(("INCOMPLETE" in text) in (least > 0, most > 0), True, "a table is wrong about being complete")


def check_table(model, body, required, optional, left_out, ranges, given):
    added = given["columns"].split(",") if "columns" in given else []
    table = csv.DictReader(io.StringIO(body.decode("utf-8-sig"), newline=""))
    rows, names = list(table), table.fieldnames
    expect([name for name in names if name.startswith(("outcome", "reason"))], added, "a table has wrong columns")
    expect(names[len(names) - len(added) :], added, "a table's added columns are not the last")
    if given.get("closing_row", True):
        *rows, last = rows
        check_closing_line(last["sequence"], len(rows), left_out)
    for row in rows:
        row["sequence"] = int(row["sequence"])
        if first := re.fullmatch(r"expired from (\d+)", row.get("removed") or ""):
            row |= {"expired": True, "first_sequence": int(first[1])}
    rows = horizon.check_ranges(rows, *ranges)
    compare_sequences([row["sequence"] for row in rows], required, optional)
    for row in rows:
        entry = model.log[row["sequence"]]
        for name in (*TABLE_COLUMNS, *added[:1]):
            cell: str = table_cell(entry.visible_row().get(name, ""))
            expect(row.get(name, ""), cell, f"a table has a wrong `{name}`")
        is_failed: bool = row.get("outcome") == "failed"
        expect(bool(row.get("reason")) and not is_failed, False, "a run that did not fail has a reason")
        expect(row.get("removed") or "live", entry.state, "a table has a wrong `removed`")


def check_tar(world, body, reader, given, query):
    proofs.verify(world, "export.tar", body)
    with tarfile.open(fileobj=io.BytesIO(body)) as archive:
        parts = [archive.extractfile(member).read() for member in archive if member.name.endswith(".ndjson")]
        tables = [
            archive.extractfile(member).readline() for member in archive if member.name.endswith(".csv")
        ]
    lines = [json.loads(line) for part in parts for line in part.splitlines()]
    has_outcome: bool = any(line.keys() & outcome_rules.MEMBERS for line in lines)
    expect(has_outcome or any(b"outcome" in table for table in tables), False, "a tar has an outcome")
    proofs.check_expired_lines(world.model, lines)
    until = given.get("until")
    if until is None and "recorded_until" not in given:
        # Without an end it goes as far as the newest checkpoint.
        until = lines[-1]["sequence"] + 1 if lines else 0
    entries = [entry for entry in world.model.log[given.get("from", 0) : until] if entry.state == "live"]
    required, optional = select(entries, reader, query, given.get("resource", "audit_events_fmp"))
    rows: list[dict] = [line for line in lines if "left_out" not in line]
    compare_sequences([row["sequence"] for row in rows], required, optional)
    for row in rows:
        ignored = (*outcome_rules.MEMBERS, "alerts_suppressed", "current")
        compare_row(row, world.model.log[row["sequence"]], ignored=ignored)


def export_period(world):
    """Exports a range of the log with its proof, and waits for the signature."""
    given = dict(zip(("from", "until"), proofs.draw_period(world)))
    reader, path = world.any_credential(), "/v1/export?format=tar&from={from}&until={until}".format(**given)
    world.note(f"{reader.name}: GET {path}")
    response = expect_status(proofs.when_signed(world, reader, path), 200)
    world.sync()
    check_tar(world, response.body, reader, given, Query())
