#!/usr/bin/env python3
"""One `daybook serve` with a damaged archived segment: what reading commands, `doctor` and `status` say."""

import sys
from pathlib import Path

from support.files import flip, segments
from support.harness import Suite, until
from support.sandbox import SERVE_FLAGS, Sandbox
from support.stored_files import plain_bytes
from support.wire import JSON_TYPE, Answer, ask, bearer, equal, event, holds, json_lines

TIMEOUT = 120
ADVICE = "cannot be read until their file is repaired: run `daybook doctor`"
MARK = b"DamagedScript"
# More than the first slice of a read, so that its response has begun when it meets the damage.
INTACT_COUNT = 20


def call(box: Sandbox, method: str, target: str, body: bytes = b"") -> Answer:
    token = (box.root / "data/admin-token").read_text(encoding="ascii").strip()
    kind = [("Content-Type", "application/x-ndjson")] if body else JSON_TYPE
    answer: Answer = ask(box.port, method, target, body, bearer(token) + kind, TIMEOUT)
    equal(answer.status, 200, f"the status of {target} ({answer.body[:300]!r})")
    return answer


def fill(box: Sandbox) -> None:
    """Archives intact events, then one with the mark in a segment of its own, then further ones."""
    intact = [event(f"intact-{number}", notes=["x" * 60000]) for number in range(INTACT_COUNT)]
    marked = [event("damaged", script_name=MARK.decode())]
    for events in (intact, marked, [event("later")], [event("last")]):
        call(box, "POST", "/v1/events?strict=true", json_lines(events))
        sealed = call(box, "POST", "/v1/cluster/seal").json["sealed_through"]
    until(
        lambda: call(box, "GET", "/v1/cluster").json["nodes"][0]["archived_through"] >= sealed,
        TIMEOUT,
        "the segments are archived",
    )
    # An export ends at the newest checkpoint, which has to cover the marked event.
    token = (box.root / "data/admin-token").read_text(encoding="ascii").strip()
    target = f"/tlog/proof?sequence={INTACT_COUNT + 2}"
    until(
        lambda: ask(box.port, "GET", target, b"", bearer(token), TIMEOUT).status == 200,
        TIMEOUT,
        "the events are signed",
    )
    box.run("export", "-o", box.root / "signed.tar").expect(0)


def flip_mark(data: Path) -> None:
    """Damages the marked event, and undoes that the second time."""
    (path,) = [path for path in segments(data / "node") if MARK[1:] in plain_bytes(path)]
    flip(path, plain_bytes(path).index(MARK[1:]) - 1)


def check_reads(suite: Suite, box: Sandbox) -> None:
    at_damage = ("--from", str(INTACT_COUNT), "--wait", "0")
    for words in (
        ("replay", *at_damage),
        ("export", *at_damage, "-o", "events.csv"),
        ("search", "nothing"),
        ("history", "damaged"),
    ):
        with suite.check(f"{words[0]} names the damage and the remedy, and exits with 1"):
            output = box.run(*words).expect(1, ADVICE).output
            holds(".segment is damaged at offset" in output and "go on with" not in output, output)
    with suite.check("replay says where to continue after the repair"):
        box.run("replay", *at_damage).expect(1, f"After the repair, continue with --from {INTACT_COUNT}")
    with suite.check("a tar export that breaks off at the damage exits with 1"):
        box.run("export", "--wait", "0", "-o", "events.tar").expect(1, ADVICE)
    with suite.check("events after the damage are readable"):
        box.run("replay", "--from", str(INTACT_COUNT + 1)).expect(0, '"later"')


def check_reports(suite: Suite, box: Sandbox) -> None:
    with suite.check("doctor reports the damage that a read has met"):
        until(
            lambda: "damage-unmended" in box.run("doctor", "--json").output, TIMEOUT, "doctor finds it", 0.5
        )
    with suite.check("status reports it, and promises no repair"):
        box.run("status").expect(0, "node 1 has DAMAGED ENTRIES, and no reachable node has an intact copy")


def main() -> int:
    suite = Suite()
    with Sandbox() as box:
        data = box.root / "data"
        with box.start("serve", "--data", data, "--checkpoint-every-s", "1"):
            fill(box)
        flip_mark(data)
        with box.start("serve", "--data", data, *SERVE_FLAGS):
            check_reads(suite, box)
            check_reports(suite, box)
        flip_mark(data)
        with box.serving(data), suite.check("with the file restored, reads succeed and nothing is reported"):
            box.run("history", "damaged", "--json").expect(0, MARK.decode())
            holds("DAMAGED" not in box.run("status").output, "the status names damage")
    code: int = suite.finish()
    return code


if __name__ == "__main__":
    sys.exit(main())
