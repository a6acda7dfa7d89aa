"""Searches and counts whose answers are saved, and asked for again later with `as_of`."""

import signal
from typing import Any, NamedTuple

import drawn_queries
import failures
import reads
import retention
import searches
from conditions import Query
from violations import Violation, brief, expect, expect_status
from world import EVENTS, World

SEARCH, COUNTS = f"{EVENTS}/index", f"{EVENTS}/counts"
# The members of a response that say how it came about.
REMARKS = ("as_of", "may_lack", "expired")
# Only this many of the newest answers are asked for again.
KEPT = 16


class Saved(NamedTuple):
    path: str
    reader: str
    parameters: dict[str, Any]
    # The end of the log when it was answered.
    end: int
    answer: Any


def ask(world: World, read: reads.Read) -> tuple[Any, list[str]]:
    """Returns the whole answer, and the kinds of events that it may lack."""
    data = expect_status(read.send(world), 200).json["data"]
    lacking = data.get("may_lack", [])
    if read.route.path == COUNTS:
        return {name: value for name, value in data.items() if name not in REMARKS}, lacking
    rows = data["results"]
    while "next" in data:
        data = searches.next_page(world, read, data["next"])
        rows += data["results"]
    # A restore can drop the token that had this name.
    return [row | {"written_by_name": None} for row in rows], lacking


def save_answers(world: World) -> None:
    """Saves a search and a count of all that one reader reaches, and the same for a drawn query."""
    model = world.model
    retention.compare_log(world)
    everything = model.credentials[world.random.choice(("admin", world.tables.application))]
    for reader, selection in ((everything, {}), (world.any_credential(), {"q": drawn_queries.draw(world)})):
        if Query.of_search(selection).is_beyond(reader):
            continue
        order = {"sort.by": world.random.choice(("sequence", "start_time")), "page.size": 40}
        for path, options in ((SEARCH, order), (COUNTS, {"by": ["script_name", "application"]})):
            read = reads.Read(world.routes[path], reader, selection | options)
            model.saved.append(Saved(path, reader.name, read.drawn, model.end, ask(world, read)[0]))
    del model.saved[:-KEPT]


def ask_again(world: World) -> list[Any]:
    """Each answer is the saved one or admits a removal, and the model knows what is left of it."""
    model, answers = world.model, []
    retention.compare_log(world)
    world.record.checked.add("remembered")
    for index, saved in enumerate(model.saved):
        moment = model.log[saved.end - 1].row["recorded_at" if index % 3 == 0 else "sequence"]
        reader = model.credentials[saved.reader]
        read = reads.Read(world.routes[saved.path], reader, saved.parameters | {"as_of": moment})
        answer, lacking = ask(world, read)
        if answer != saved.answer and not lacking:
            detail = f"{read}\nfound {brief(answer)}\nsaved {brief(saved.answer)}"
            raise Violation("remembered", "a past answer has changed without saying so", detail)
        if violation := reads.failure_of(world, read):
            reads.report(world, read, violation)
        count_answer(world, saved, read, answer, lacking)
        answers.append(answer)
    return answers


def count_answer(world: World, saved: Saved, read: reads.Read, answer: Any, lacking: list[str]) -> None:
    """An equal answer counts only if it has no caveat, and the present one differs."""
    if answer != saved.answer:
        world.record.answers.update(f"lacks {state}" for state in lacking)
    elif not lacking and answer != ask(world, read.with_parameters(saved.parameters))[0]:
        kind = "count" if saved.path == COUNTS else "search"
        world.record.answers[f"equal {kind} by {'columns' if world.cluster.has_columns else 'scan'}"] += 1


def switch_columns(world: World) -> None:
    cluster = world.cluster
    cluster.has_columns = not cluster.has_columns
    for name in cluster.running_nodes():
        failures.stop(world, name, signal.SIGTERM)
    world.start_processes()

    def has_switched() -> bool:
        nodes = retention.settle(world)["nodes"]
        return all(("columns" in node) == cluster.has_columns for node in nodes)

    world.wait(has_switched, Violation("truthful", "`status` is wrong about the use of columns"))


def ask_by_columns_and_scan(world: World) -> None:
    retention.await_erasures(world)
    expected = ask_again(world)
    states = [entry.state for entry in world.model.revisions()]
    switch_columns(world)
    found = ask_again(world)
    # A restart can begin a scheduled compaction.
    if states == [entry.state for entry in world.model.revisions()]:
        expect(found, expected, "columns and scan disagree about the past", "remembered")
    switch_columns(world)
