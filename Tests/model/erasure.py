"""Erasures and deleted users, and the search for their bytes."""

import contextlib
import json
import re
import time

import drawn_queries
import query_text
import retention
import values
from conditions import EXACT, NEGATED, Query
from expressions import And, Context, Expression, Field, Not, Or, holds_for_erasure
from model import current_of
from processes import NODES
from support.stored_files import searchable_bytes, spellings
from texts import fold
from violations import Violation, brief, expect, expect_status
from world import quote

# No drawn query has a part of it, which would be refused.
REASON = "§§"
QUOTING_ACTIONS = (
    "events/export",
    "subscriptions/create",
    "sinks/create",
    "sinks/update",
    "subscriptions/delete",
    "sinks/delete",
)


def requests(model):
    """The administrative events that may quote events, unless they were erased or have expired."""
    return [
        entry for entry in model.log if entry.row.get("action") in QUOTING_ACTIONS and entry.state == "live"
    ]


def quotes(details, term):
    """Whether a request's search term, its query, or a value that it compared with events, has the term."""
    compared = [text.partition(":")[::2] for text in details.get("filters", [])] + list(details.items())
    names = {"search.term", "q", *EXACT, *NEGATED} - {"application", "not_application"}
    old = {name: change["old"] for name, change in details.get("changes", {}).items() if change.get("old")}
    is_quoted = any(name in names and fold(term) in fold(value) for name, value in compared)
    return is_quoted or (bool(old) and quotes(old, term))


def without_times(details):
    """The times in a query quote nothing, although a term such as 0001 is found in them."""
    return details | {"q": re.sub(r"\d{4}-\d\d-\d\d(T[\d:.]+)?", "", details.get("q", ""))}


def leftovers(world, directories):
    """A violation for each text whose erasure was confirmed, and which a file still has.

    A search that quotes the text keeps it until `erase --search`, and a reader while it exists.
    """
    model = world.model
    ids = [unique_id for unique_id, confirmed in model.erased.items() if confirmed]
    readers = [reader.query for reader in (*model.sinks.values(), *model.subscriptions.values())]
    quotations = json.dumps(
        [*(entry.row["details"] for entry in requests(model)), *readers], ensure_ascii=False
    )
    texts = [
        text for text in (*ids, *map(values.secret, ids)) if text not in quotations
    ] + model.deleted_users
    problem = "erased content is still in a file"
    return [Violation("erased", problem, detail) for detail in find_texts(world, directories, texts)]


def find_texts(world, directories, texts) -> list[str]:
    """For each of the texts that a file has, a line that names both."""
    found = {}
    live_ids = [unique_id.encode() for unique_id in world.model.events if unique_id not in texts]
    for path in (path for directory in directories for path in sorted(directory.rglob("*"))):
        with contextlib.suppress(FileNotFoundError, IsADirectoryError):
            content = searchable_bytes(path)
            # Column files have ids folded, so a live id can look like its removed twin there.
            live = {form for unique_id in live_ids for form in spellings(path, unique_id)}
            held = [
                text
                for text in texts
                if any(form in content for form in spellings(path, text.encode()) - live)
            ]
            found |= dict.fromkeys(held, path.relative_to(world.directory))
    return [f"{brief(text)} in {path}" for text, path in found.items()]


def check_files(world, directories):
    world.record.checked.add("erased")
    for violation in leftovers(world, directories):
        world.report(violation)


def check_nodes(world):
    world.sync()
    directories = [world.cluster.data(name) for name in world.cluster.running_nodes()]
    if world.has_lost_node():
        # A node that was away removes the bytes when it has caught up. The check below names what stays.
        with contextlib.suppress(Violation):
            world.wait(lambda: not leftovers(world, directories), Violation("erased", "erased content stays"))
    check_files(world, directories)


def erase(world):
    """Erases a few events in a row, and does not wait for the files."""
    model = world.model
    for _ in range(world.random.randint(1, 3)):
        unique_id = values.unique_id(world)
        response = world.change("POST", "/v1/erasures", {"unique_id": unique_id, "reason": "request"})
        if model.is_held(unique_id):
            expect_status(response, 409)
        elif unique_id in model.erased or unique_id in model.events:
            expect_status(response, 200)
            if unique_id not in model.erased:
                expect(response.json["events"], len(model.events[unique_id]), "an erasure miscounts")
            model.erase(unique_id)
        else:
            expect_status(response, 404)


def outcome(model, unique_id):
    if model.is_held(unique_id):
        return "held"
    return "erased" if unique_id in model.erased or unique_id in model.events else "not-found"


def erase_batch(world):
    """Erases a few events with one request, and does not wait for the files."""
    model = world.model
    ids = [values.unique_id(world) for _ in range(world.random.randint(1, 5))]
    response = world.change("POST", "/v1/erasures/batch", {"unique_ids": ids, "reason": "request"})
    results = expect_status(response, 200).json["results"]
    expected = [(unique_id, outcome(model, unique_id)) for unique_id in dict.fromkeys(ids)]
    expect([(row["unique_id"], row["outcome"]) for row in results], expected, "a batch reports other results")
    for row in (row for row in results if row["outcome"] == "erased"):
        if row["unique_id"] not in model.erased:
            sequences = [entry.sequence for entry in model.events[row["unique_id"]]]
            expect((row["events"], row["sequence"]), (len(sequences), sequences[-1]), "a batch miscounts")
        model.erase(row["unique_id"])


def check_named_nodes(world, report):
    """`erase --wait` names every node, and one that it calls checked has no bytes from then on."""
    numbers = {name: NODES.get(name, 1) for name in world.cluster.nodes}
    named = sorted(report["checked_nodes"] + report["unchecked_nodes"])
    expect(named, sorted(numbers.values()), "an erasure does not name every node", "erased")
    checked = [name for name, number in numbers.items() if number in report["checked_nodes"]]
    check_files(world, [world.cluster.data(name) for name in checked])


def erase_by_command(world, ids, *selection):
    """Erases the events that the arguments select, which are `ids`, and checks the files."""
    flags = ("--at-most", len(ids), "--reason", REASON, "--wait", "--json")
    done = world.command("erase", *selection, *flags, codes=(0, 3))
    report = json.loads(done.stdout)
    expect(done.returncode == 3, bool(report["unchecked_nodes"]), "an erasure's exit code is wrong", "erased")
    for unique_id in ids:
        world.model.erase(unique_id)
        world.model.erased[unique_id] = world.model.erased[unique_id] or time.monotonic()
    check_named_nodes(world, report)
    check_nodes(world)


def erase_and_wait(world):
    """One event, or a list of up to three."""
    free = [name for name in world.model.events if not world.model.is_held(name)]
    if not free:
        return False
    ids = world.random.sample(free, min(len(free), world.random.choice((1, 1, 2, 3))))
    erase_by_command(world, ids, *ids)
    return True


def is_deleted(entry, names):
    """Whether the entry created a sink or subscription whose name is not among `names`."""
    return entry.row["action"] != "events/export" and entry.row["subject"] not in names


def erase_by_search(world):
    model = world.model
    # The number of an event, or all but its last digit.
    term = values.unique_id(world)[4 : world.random.choice((8, 9, 9))]
    selection = ("--search", f"*{term}*", "--attribute", "unique_id")
    # An access request usually comes first.
    world.get(f"/v1/export?format=ndjson&search.term={quote(term)}")
    retention.compare_log(world)
    query = Query(term=term, attributes=("unique_id",))
    ids = sorted({entry.unique_id for entry in model.revisions() if query.matches(entry)})
    if not ids or any(map(model.is_held, ids)):
        return False
    listed = world.command("erase", *selection, "--dry-run", "--json").stdout
    world.record.checked.add("previews")
    found = sorted(json.loads(listed)["unique_ids"])
    expect(found, ids, "the dry run of an erasure lists other events", "previews")
    # The record of a reader stays while it exists, and so does one about a held event.
    names = {*model.sinks, *model.subscriptions}
    quoting = [entry for entry in requests(model) if quotes(entry.row["details"], term)]
    certain = {
        entry.sequence
        for entry in quoting
        if (entry.row["subject"] == "" or is_deleted(entry, names))
        and quotes(without_times(entry.row["details"]), term)
    }
    previewed = {record["sequence"] for record in json.loads(listed)["records"]}
    is_right = certain <= previewed <= {entry.sequence for entry in quoting}
    expect(is_right, True, "the dry run of an erasure lists other records", "previews")
    erase_by_command(world, ids, *selection)
    world.sync()
    kept = sorted(sequence for sequence in certain if model.log[sequence].state != "erased")
    expect(kept, [], "a record that quotes an erased text stays", "erased")
    return True


def erasable(model, tree: Expression) -> list[str]:
    return sorted(
        name for name, revisions in model.events.items() if holds_for_erasure(tree, revisions, Context())
    )


def preview_running(world) -> None:
    """Every run may once have been running, so only its current revision counts."""
    retention.compare_log(world)
    listed = json.loads(world.command("erase", "--filter", "running", "--dry-run", "--json").stdout)
    running = Query(conditions=(("running", True),))
    ids = sorted(name for name, rows in world.model.events.items() if running.matches(current_of(rows)))
    expect(sorted(listed["unique_ids"]), ids, "the dry run of an erasure lists other events", "previews")


def has_negation(tree: Expression) -> bool:
    return isinstance(tree, Not) or (isinstance(tree, And | Or) and any(map(has_negation, tree.parts)))


def preview_query(world, tree: Expression) -> tuple[str, list[str]]:
    """Returns the text of the query, and the ids that it would erase."""
    text: str = query_text.write(tree, world.random)
    retention.compare_log(world)
    listed: dict = json.loads(world.command("erase", f"--query={text}", "--dry-run", "--json").stdout)
    ids: list[str] = erasable(world.model, tree)
    world.record.checked.add("previews")
    expect(sorted(listed["unique_ids"]), ids, "the dry run of an erasure lists other events", "previews")
    if not has_negation(tree):
        anywhere = Context(is_negated=True)
        widened = [
            name
            for name, revisions in world.model.events.items()
            if holds_for_erasure(tree, revisions, anywhere)
        ]
        expect(
            listed.get("inside_words", 0),
            len(widened) - len(ids),
            "an erasure miscounts the texts inside words",
            "previews",
        )
    drawn_queries.count_use(world, "erasure", Query(text=text), len(ids))
    return text, ids


def excludes_a_name(tree: Expression, is_negated: bool = False) -> bool:
    """An erasure refuses that if no event has the name."""
    if isinstance(tree, Not):
        return excludes_a_name(tree.part, not is_negated)
    if isinstance(tree, And | Or):
        return any(excludes_a_name(part, is_negated) for part in tree.parts)
    return is_negated and isinstance(tree, Field) and len(tree.pattern) == 1


def erase_by_query(world) -> bool:
    """Previews a query, and erases by one that is narrowed to ten events at most."""
    model = world.model
    preview_running(world)
    trees: list[Expression] = [drawn_queries.draw_tree(world) for _ in range(8)]
    trees = [tree for tree in trees if not excludes_a_name(tree)] or [Field("host_name", ("fms01",))]
    newest: dict[str, list] = {name: [current_of(revisions)] for name, revisions in model.events.items()}

    def needs_history(tree: Expression) -> bool:
        return any(not holds_for_erasure(tree, newest[name], Context()) for name in erasable(model, tree))

    tree: Expression = next(filter(needs_history, trees), trees[0])
    _, ids = preview_query(world, tree)
    free: list[str] = [name for name in ids if not model.is_held(name)]
    if not (name := values.pick(world, free)):
        return False
    # The number of the event, or all but its last digit unless that takes in a hold.
    narrowed: list[And] = [And((tree, Field("unique_id", (name[:end], "")))) for end in (8, 9)]
    unheld: list[And] = [each for each in narrowed if not any(map(model.is_held, erasable(model, each)))]
    if not unheld:
        return False
    text, ids = preview_query(world, world.random.choice(unheld))
    # An access request usually comes first.
    start: int = model.end
    world.get(f"/v1/export?format=ndjson&q={quote(text)}")
    world.sync()
    erase_by_command(world, ids, f"--query={text}")
    world.sync()
    kept: list[int] = [entry.sequence for entry in requests(model) if entry.sequence >= start]
    expect(kept, [], "a record that quotes an erased text stays", "erased")
    return True


def create_user(world):
    name = f"person{world.next_number('user'):05}"
    user = {"email": f"{name}@example.com", "last_name": name, "records": ["employee"]}
    expect_status(world.change("POST", "/api/v1/users/create", user), 200)
    world.model.users.append(name)


def delete_user(world):
    if not world.model.users:
        create_user(world)
    name, epoch = world.model.users.pop(0), world.epoch()
    done = world.command("user", "delete", f"{name}@example.com", "--wait", codes=(0, 1, 3))
    if done.returncode == 1:
        # The command was repeated, and the user was gone already.
        expect(world.epoch() != epoch, True, "a user cannot be deleted")
        return
    world.model.deleted_users.append(name)
    check_nodes(world)
