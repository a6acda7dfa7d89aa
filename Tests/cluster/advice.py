#!/usr/bin/env python3
"""Errors and warnings of `init`, `verify` and `compact`: they name the cause, and only a true one."""

import sys
from pathlib import Path

from support.forged_export import pack, tar_entry
from support.harness import Suite, until
from support.sandbox import Sandbox
from support.wire import JSON_TYPE, Answer, ask, bearer, equal, event, holds, json_lines

TIMEOUT = 120


def call(box: Sandbox, method: str, target: str, value: object = None) -> Answer:
    token = (box.root / "data/admin-token").read_text(encoding="ascii").strip()
    body = b"" if value is None else json_lines([value])
    answer: Answer = ask(box.port, method, target, body, bearer(token) + JSON_TYPE, TIMEOUT)
    equal(answer.status, 200, f"the status of {target} ({answer.body[:300]!r})")
    return answer


def check_members(suite: Suite, box: Sandbox) -> None:
    for members, cause in (
        ("0=127.0.0.1:7401", "node IDs start at 1"),
        ("1=127.0.0.1:7401,1=127.0.0.1:7402", "node 1 is listed twice"),
        ("127.0.0.1:7401", "expected ID=HOST:PORT"),
        ("1=127.0.0.1", "the address of node 1 must be HOST:PORT"),
    ):
        with suite.check(f"init cluster --members {members} is a usage error"):
            folder = box.fresh("cluster")
            files = ("--genesis", folder / "genesis", "--admin-token-file", folder / "token")
            box.run("init", "cluster", *files, "--members", members).expect(2, cause)
            equal(list(folder.iterdir()), [], "the files made")


def check_lagging(suite: Suite, box: Sandbox) -> None:
    call(box, "POST", "/v1/events", [event("first")])
    call(box, "POST", "/v1/subscriptions", {"name": "reader"})
    # No gateway has its secret, so nothing is sent.
    sink = ("--kind", "webhook", f"http://127.0.0.1:{box.port + 2}/")
    box.run("sink", "create", "hook", *sink).expect(0)
    box.run("sink", "pause", "hook").expect(0)
    until(lambda: call(box, "GET", "/v1/sinks").json["sinks"][0]["behind"], TIMEOUT, "the sink lags")
    with suite.check("compact does not warn of readers that lag only by administrative events"):
        output = box.run("compact", "--dry-run").expect(0).output
        holds("warning" not in output, output)
    call(box, "POST", "/v1/events", [event("unread")])
    with suite.check("compact warns of readers that lag by an audit event"):
        box.run("compact", "--dry-run").expect(0, "warning: sink hook").expect(
            0, "warning: subscription reader"
        )
    with suite.check("it also warns a caller who cannot see that event"):
        token = box.root / "limited-token"
        limited = ("--kind", "admin", "--name", "limited", "--application", "planox2", "--reach", "own")
        box.run("token", "create", *limited, "--out", token).expect(0)
        box.run("compact", "--dry-run", "--token-file", token).expect(0, "warning: sink hook")


def check_verify(suite: Suite, box: Sandbox, backup: Path) -> None:
    data, key = box.root / "data", (backup / "log.vkey").read_text(encoding="ascii").strip()
    with suite.check("verify --key on a data directory says where a checkpoint comes from"):
        box.run("verify", data, "--key", key).expect(2, "Give a backup with --tree DIR")
        box.run("verify", data, "--key", key, "--tree", data).expect(2, "has none")
        box.run("verify", data, "--key", key, "--tree", backup).expect(0)
    with suite.check("verify names a missing checkpoint, and a file given as the key"):
        unsigned = box.fresh("unsigned", backup)
        (unsigned / "checkpoint").unlink()
        box.run("verify", unsigned, "--key", key).expect(4, "has no checkpoint")
        box.run("verify", data, "--key", key, "--checkpoint", "absent").expect(4, "there is no file absent")
        box.run("verify", backup, "--key", backup / "log.vkey").expect(2, '--key "$(cat ')
    with suite.check("verify refuses a checkpoint or tree that it would ignore without a key"):
        box.run("verify", data, "--tree", backup).expect(2, "--tree requires --key")
        box.run("verify", data, "--checkpoint", backup / "checkpoint").expect(2, "requires --key")
    with suite.check("verify reports members that a backup's tar hides in a directory"):
        members = pack([(path.name, path.read_bytes()) for path in sorted(backup.iterdir())])[:-1024]
        path, gap = box.root / "backup.tar", "1 member of the tar that no backup has"
        for hidden in (b"", tar_entry("checkpoint", b"replaced")):
            path.write_bytes(members + tar_entry("./", hidden, {156: b"5"}) + bytes(1024))
            equal(gap in box.run("verify", path, "--key", key).expect(0).output, bool(hidden), "reported")
    with suite.check("verify reads the whole path of a member, whose start may be in the header's prefix"):
        first, *others = sorted(backup.iterdir())
        rest = pack([(f"nightly/{other.name}", other.read_bytes()) for other in others])
        path = box.root / "backup.tar"
        path.write_bytes(tar_entry(first.name, first.read_bytes(), {345: b"nightly"}) + rest)
        box.run("verify", path, "--key", key).expect(0)
        path.write_bytes(tar_entry(f"nightly/{first.name}", first.read_bytes(), {345: b"other"}) + rest)
        box.run("verify", path, "--key", key).expect(4, "more than one backup")


def main() -> int:
    suite = Suite()
    with Sandbox() as box:
        check_members(suite, box)
        backup = box.root / "backup"
        with box.serving(box.root / "data"):
            check_lagging(suite, box)
            until(
                lambda: box.run("backup", backup).expect(0) and (backup / "checkpoint").exists(),
                TIMEOUT,
                "a backup has a checkpoint",
                0.5,
            )
        check_verify(suite, box, backup)
    code: int = suite.finish()
    return code


if __name__ == "__main__":
    sys.exit(main())
