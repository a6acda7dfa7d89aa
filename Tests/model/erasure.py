"""Erasures and deleted users, and the search for their bytes."""

import contextlib
import json
import time

import retention
import values
from conditions import Query
from violations import Violation, brief, expect, expect_status


def check_files(world, directories):
    """No file has content whose erasure was confirmed."""
    model = world.model
    world.record.checked.add("erased")
    ids = [unique_id for unique_id, confirmed in model.erased.items() if confirmed]
    texts = [*ids, *map(values.secret, ids), *model.deleted_users]
    quotations = json.dumps([entry.row for entry in model.log if not entry.content], ensure_ascii=False)
    for path in (path for directory in directories for path in sorted(directory.rglob("*"))):
        with contextlib.suppress(FileNotFoundError, IsADirectoryError):
            content = path.read_bytes().rstrip(b"\0")
            for text in [text for text in texts if text.encode() in content]:
                texts.remove(text)
                quoted = text in ids and text in quotations
                detail = f"{brief(text)} in {path.relative_to(world.directory)}"
                world.report(
                    Violation("erased", "erased content is still in a file", detail, quoted_by_request=quoted)
                )


def check_nodes(world):
    """A node that has just come back removes the bytes when it has caught up."""

    def have_caught_up():
        status = world.status()
        nodes = [node for node in status["nodes"] if node["reachable"]]
        through = status["compaction"]["done_through"]
        return len(nodes) == len(world.cluster.running_nodes()) and all(
            node["compaction"]["settled"] and node["compaction"]["swapped_through"] >= through
            for node in nodes
        )

    if world.node_restarted:
        world.wait(have_caught_up, Violation("erased", "a node does not catch up with an erasure"))
    world.sync()
    check_files(world, [world.cluster.data(name) for name in world.cluster.running_nodes()])


def erase(world):
    """Erases a few events in a row, and does not wait for the files."""
    model = world.model
    for _ in range(world.random.randint(1, 3)):
        unique_id = values.unique_id(world)
        response = world.change("POST", "/v1/erasures", {"unique_id": unique_id, "reason": "request"})
        if unique_id in model.holds:
            expect_status(response, 409)
        elif unique_id in model.erased or unique_id in model.events:
            expect_status(response, 200)
            if unique_id not in model.erased:
                expect(response.json["events"], len(model.events[unique_id]), "an erasure miscounts")
            model.erase(unique_id)
        else:
            expect_status(response, 404)


def confirm(world, ids):
    for unique_id in ids:
        world.model.erase(unique_id)
        world.model.erased[unique_id] = world.model.erased[unique_id] or time.monotonic()
    check_nodes(world)


def erase_and_wait(world):
    unique_id = values.pick(world, [name for name in world.model.events if name not in world.model.holds])
    if unique_id is None:
        return False
    world.command("erase", unique_id, "--reason", "request", "--wait")
    confirm(world, [unique_id])
    return True


def erase_by_search(world):
    model = world.model
    # The number of an event, or all but its last digit.
    term = values.unique_id(world)[4 : world.random.choice((8, 9, 9))]
    selection = ("--search", term, "--attribute", "unique_id")
    retention.compare_log(world)
    query = Query(term=term, attributes=("unique_id",))
    ids = sorted({entry.unique_id for entry in model.revisions() if query.matches(entry)})
    if not ids or model.holds & set(ids):
        return False
    listed = world.command("erase", *selection, "--dry-run", "--json").stdout
    world.record.checked.add("previews")
    found = sorted(json.loads(listed)["unique_ids"])
    expect(found, ids, "the dry run of an erasure lists other events", "previews")
    world.command("erase", *selection, "--at-most", len(ids), "--reason", "request", "--wait")
    confirm(world, ids)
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
    done = world.command("user", "delete", f"{name}@example.com", "--wait", codes=(0, 1))
    if done.returncode == 1:
        # The command was repeated, and the user was gone already.
        expect(world.epoch() != epoch, True, "a user cannot be deleted")
        return
    world.model.deleted_users.append(name)
    check_nodes(world)
