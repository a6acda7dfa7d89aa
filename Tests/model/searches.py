"""Searches and their cursors."""

import gaps
import horizon
import moments
import outcome_rules
import retention
from conditions import QUERY_TIME, Query
from drawn_queries import count_use
from rows import compare_rows
from violations import Violation, expect, expect_status

PAGES_FOLLOWED = 4
SUMMARY = (
    *("unique_id", "script_name", "start_time", "stop_time", "duration_seconds", "sequence", "revision"),
    "current",
    *outcome_rules.MEMBERS,
)
VIEWS = {
    "none": SUMMARY,
    "summary": SUMMARY,
    "list": (*SUMMARY, "host_name", "file_name", "updated_in", "leaf_hash"),
}


def matches(model, reader, query, end: int | None = None, revisions: str = "newest"):
    entries = model.log[:end] if revisions == "any" else model.current(end)
    live = (entry for entry in entries if entry.content and entry.state == "live")
    return [entry for entry in live if entry.is_visible_to(reader) and query.matches(entry)]


def next_page(world, read, cursor):
    """Skips pages that are empty because the work of one request is limited."""
    seen = set()
    while True:
        drawn = {name: value for name, value in read.drawn.items() if name != "count"}
        page = expect_status(read.with_parameters(drawn | {"page.after": cursor}).send(world), 200).json[
            "data"
        ]
        seen.add(cursor)
        cursor = page.get("next")
        if cursor in seen:
            raise Violation("alive", "a cursor does not advance", str(page)[:300])
        if page["results"] or not cursor:
            return page


def compare_page(world, read, page, remaining):
    """Returns the sequences that later pages still have to bring."""
    size = read.given.get("page.size", 50)
    if not page["complete"]:
        size = min(size, len(page["results"]))
    expected = remaining[:size] if "next" in page else remaining
    compare_rows(world.model, page["results"], expected, members=VIEWS.get(read.given.get("view")))
    expect(len(page["results"]) <= size, True, "a page is too long")
    return remaining[size:]


def check_search(world, read):
    given = read.given
    query = Query.of_search(given)
    by_start = given.get("sort.by") == "start_time"
    skipped = (given.get("page.number", 1) - 1) * given.get("page.size", 50)
    response = read.send(world)
    too_deep = by_start and skipped + given.get("page.size", 50) > 10_000
    if refusals := read.refusals(invalid=not query.is_valid or too_deep, denied=query.is_beyond(read.reader)):
        expect_status(response, *refusals)
        return
    page = expect_status(response, 200).json["data"]
    query = query.at(response.header(QUERY_TIME), given)
    end = moments.confirmed_end(world.model, given, response)
    expect(page.get("as_of"), end - 1 if end else None, "a search has a wrong `as_of`")
    horizon.check(world.model, page.get("expired"), query, until=end)
    gaps.check_search(world.model, read, query, page, end)
    found = matches(world.model, read.reader, query, end, given.get("revisions", "newest"))
    found.sort(key=lambda entry: (entry.start if by_start else 0, entry.sequence))
    if given.get("sort.order") == "desc":
        found.reverse()
    if given.get("count") and page["complete"]:
        expect(page.get("count"), len(found), "a search has a wrong count")
    remaining = [entry.sequence for entry in found[skipped:]]
    count_use(world, "search", query, len(remaining))
    for _ in range(PAGES_FOLLOWED):
        remaining = compare_page(world, read, page, remaining)
        if "next" not in page:
            return
        cursor = page["next"]
        page = next_page(world, read, cursor)
    world.open_search = (read, cursor, remaining)


def continue_search(world):
    """A cursor from an earlier step still shows its moment, less what was removed since."""
    if world.open_search is None:
        return False
    (read, cursor, remaining), world.open_search = world.open_search, None
    world.note(f"the next page of {read}")
    retention.compare_log(world)
    page = next_page(world, read, cursor)
    if not retention.compare_log(world):
        live = [sequence for sequence in remaining if world.model.log[sequence].state == "live"]
        compare_page(world, read, page, live)
        lost = {world.model.log[sequence].state for sequence in remaining} - {"live", "erased"}
        if Query.of_search(read.given).start_bounds()[0] is None:
            gaps.compare(page.get("may_lack", []), lost, {entry.state for entry in world.model.log})
    return True
