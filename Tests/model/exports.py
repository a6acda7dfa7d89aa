"""Exports in every format."""

import csv
import io
import json
import tarfile

import proofs
import times
from conditions import Query
from replays import resource_is_denied
from rows import compare_rows, compare_sequences, select
from violations import expect, expect_status

TABLE_COLUMNS = ("unique_id", "script_name", "host_name", "file_name", "start_time", "stop_time", "leaf_hash")
# What a complete export takes, besides `resource=all`.
COMPLETE_PARAMETERS = (
    *("complete", "format", "omit_names", "revisions"),
    *("from", "until", "recorded_since", "recorded_until"),
)


def check_export(world, read):
    given, model = read.given, world.model
    query = Query.of_replay(given)
    form, resource = given.get("format", "csv"), given.get("resource", "audit_events_fmp")
    only_newest = given.get("revisions") == "newest"
    is_complete = given.get("complete") is True
    selects = any(
        name not in COMPLETE_PARAMETERS and value != "" and (name, value) != ("resource", "all")
        for name, value in given.items()
    )
    invalid = (
        not query.is_valid
        or len(given.get("unique_id", "").encode()) > 255
        or (resource == "all" and form in ("csv", "tar") and not is_complete)
        or (is_complete and (form != "tar" or selects))
        or (only_newest and form == "tar")
    )
    end_before, time_before = model.end, world.clock.now()
    # The period of a tar may never be signed; `proofs.export_period` waits for one that will be.
    response = read.send(world, accept=lambda _: form == "tar")
    world.sync()
    if form == "tar" and response.status in (404, 503):
        expect(
            response.status == 404 and world.checkpoint_size > 0,
            False,
            "a tar finds no checkpoint",
        )
        return
    denied = resource_is_denied(read) or (is_complete and read.reader.application is not None)
    if refusals := read.refusals(invalid=invalid, denied=denied):
        expect_status(response, *refusals)
        return
    ends = [given[name] for name in ("recorded_since", "recorded_until") if name in given]
    ends_later = any(times.parse(end) > time_before for end in ends)
    if form == "tar" and response.status == 400 and ends_later:
        # A period that has not ended cannot be proven.
        return
    if form == "tar" and response.status == 400 and b"has to end after it begins" in response.body:
        required, _ = select(
            model.log[given.get("from", 0) : given.get("until")], read.reader, query, resource
        )
        expect(required, [], "a period with events is refused as empty")
        return
    expect_status(response, 200)
    if given.get("omit_names") is True:
        expect(b'"written_by_name":' in response.body, False, "an export has names that it should omit")
    if is_complete:
        path = world.directory / "complete.tar"
        path.write_bytes(response.body)
        proofs.verify_file(world, path, "--strict")
        return
    if form == "tar":
        check_tar(world, response.body, read.reader, given)
        return
    # An export may or may not include the administrative event that records it.
    until = min(given.get("until", model.end), model.end)
    entries = model.log[given.get("from", 0) : until]
    if only_newest:
        newest = {entry.sequence for entry in model.newest(until)}
        entries = [entry for entry in entries if entry.sequence in newest or "action" in entry.visible_row()]
    required, optional = select(entries, read.reader, query, resource)
    optional += [sequence for sequence in required if sequence >= end_before]
    required = [sequence for sequence in required if sequence < end_before]
    if form == "csv":
        check_table(model, response.body, required, optional)
    else:
        *rows, last = response.lines if form == "ndjson" else (*response.json["events"], response.json)
        compare_rows(model, rows, required, optional)
        expect(last["export"]["rows"], len(rows), "an export has wrong totals")


def check_table(model, body, required, optional):
    *rows, last = csv.DictReader(io.StringIO(body.decode("utf-8-sig"), newline=""))
    compare_sequences([int(row["sequence"]) for row in rows], required, optional)
    expect(
        last["sequence"].split(" ")[:5], ["End", "of", "the", "export:", str(len(rows))], "a wrong last line"
    )
    for row in rows:
        entry = model.log[int(row["sequence"])]
        for name in TABLE_COLUMNS:
            expect(row.get(name, ""), entry.visible_row().get(name, ""), f"a table has a wrong `{name}`")
        expect(row.get("removed") or "live", entry.state, "a table has a wrong `removed`")


def check_tar(world, body, reader, given):
    proofs.verify(world, "export.tar", body)
    with tarfile.open(fileobj=io.BytesIO(body)) as archive:
        parts = [archive.extractfile(member).read() for member in archive if member.name.endswith(".ndjson")]
    lines = [json.loads(line) for part in parts for line in part.splitlines()]
    until = given.get("until")
    if until is None and "recorded_until" not in given:
        # Without an end it goes as far as the newest checkpoint.
        until = lines[-1]["sequence"] + 1 if lines else 0
    entries = [entry for entry in world.model.log[given.get("from", 0) : until] if entry.state == "live"]
    required, optional = select(
        entries, reader, Query.of_replay(given), given.get("resource", "audit_events_fmp")
    )
    compare_rows(world.model, [line for line in lines if "left_out" not in line], required, optional)


def export_period(world):
    """Exports a range of the log with its proof, and waits for the signature."""
    start = world.random.randrange(world.model.end)
    given = {"from": start, "until": world.random.randint(start + 1, world.model.end)}
    reader, path = world.any_credential(), "/v1/export?format=tar&from={from}&until={until}".format(**given)
    world.note(f"{reader.name}: GET {path}")
    response = proofs.when_signed(world, reader, path)
    world.sync()
    check_tar(world, response.body, reader, given)
