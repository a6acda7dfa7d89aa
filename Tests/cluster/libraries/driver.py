"""Calls the Python library as the lines on standard input say. support/library_drivers.py has the protocol."""

import dataclasses
import json
import sys
from collections.abc import Iterable
from typing import Any

import daybook

clients: dict[str, daybook.Client] = {}


class CallerError(Exception):
    """An error of the code that uses the library."""


def say(**line: object) -> None:
    print(json.dumps(line), flush=True)


def hand_over(items: Iterable[object]) -> None:
    """Writes each item, and waits for the test's reply before it asks the library for the next."""
    reply = "next"
    for item in items:
        say(item=item)
        if reply == "next":
            reply = input()
        if reply == "fail":
            raise CallerError("the caller failed")


def describe(row: daybook.Row, is_brief: bool = False) -> object:
    if is_brief:
        return row.unique_id if isinstance(row, daybook.Event) else None
    match row:
        case daybook.Event():
            members = {"unique_id": row.unique_id, "sequence": row.sequence, "current": row.current}
            return {"kind": "event", "cursor": row.cursor, "data": row.data, **members}
        case daybook.Removal():
            return {"kind": "removal", "cursor": row.cursor, "reason": row.reason, "ranges": row.ranges}
        case daybook.Restart():
            return {"kind": "restart", "cursor": row.cursor, "reason": row.reason}


def describe_receipt(receipt: daybook.Receipt) -> object:
    members = dataclasses.asdict(receipt).items()
    return {name: value for name, value in members if value is not None and name != "erased"}


def perform(do: str, client: str = "main", brief: bool = False, **arguments: Any) -> object:
    if do == "open":
        clients[client] = daybook.Client(**arguments, on_error=lambda error: say(report=str(error)))
        return None
    library = clients[client]
    match do:
        case "post":
            return describe_receipt(library.post(arguments["event"]))
        case "post_many":
            return [describe_receipt(receipt) for receipt in library.post_many(arguments["events"])]
        case "flush":
            library.flush()
        case "run":
            with library.run(arguments["script"], file=arguments["file"]) as run:
                run.note(arguments["note"])
                hand_over(["running"])
        case "event":
            event = library.event(arguments["id"])
            return event and describe(event)
        case "history":
            return [describe(event) for event in library.history(arguments["id"])]
        case "search":
            hand_over(describe(event, brief) for event in library.search(**arguments))
        case "replay":
            hand_over(describe(row, brief) for row in library.replay(**arguments))
        case "subscribe":
            hand_over([describe(row, brief) for row in page] for page in library.subscribe(**arguments))
        case _:
            sys.exit(f"unknown command {do}")
    return None


for line in sys.stdin:
    try:
        say(done=perform(**json.loads(line)))
    except (daybook.Error, CallerError, ValueError) as error:
        say(error={"text": str(error), "status": getattr(error, "status", None)})
