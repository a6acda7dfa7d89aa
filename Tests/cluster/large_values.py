#!/usr/bin/env python3
"""Filters select the longest values that can be stored, and large local files work or name their limit."""

from __future__ import annotations

import gzip
import json
import sys
from typing import Any
from urllib.parse import urlencode

from support import receivers
from support.harness import Suite
from support.ports import allocate
from support.sandbox import Sandbox
from support.single_server import TIMEOUT, Server, serving
from support.wire import equal, event, holds, json_lines

MIB = 2**20
INDEX = "/api/v1/audit_events_fmp/index"
BYTES = {"unique_id": 255, "script_name": 1024, "host_name": 255, "file_name": 1024, "updated_in": 255}


def longest(name: str, last: str) -> str:
    """A value at its limit, all of which is percent-encoded in a URL. Two differ only in their end."""
    return ":" * (1 + BYTES[name] % 2) + "ü" * (BYTES[name] // 2 - 1) + last


WANTED = {name: longest(name, "&") for name in BYTES}
OTHER = {name: longest(name, "=") for name in BYTES}
SELECTING = [f"{name}:{value}" for name, value in WANTED.items()]
EXCLUDING = [f"not_{name}:{value}" for name, value in OTHER.items() if name != "unique_id"]
STORED = {"filters": [*SELECTING, EXCLUDING[0]], "search.term": WANTED["file_name"]}


def fill(server: Server) -> None:
    server.append([event(application="planox2", **values) for values in (OTHER, WANTED)])


def ids(rows: list[dict[str, Any]]) -> list[str]:
    return [row["unique_id"] for row in rows if "unique_id" in row]


def command(box: Sandbox, server: Server, *words: str) -> str:
    (token := box.root / "token").write_text(server.token)
    return box.run(*words, "--to", f"http://127.0.0.1:{server.port}", "--token-file", token).expect(0).output


def check_searches(server: Server) -> None:
    server.call("POST", "/v1/cluster/settings", {"record_reads": True})
    bodies: list[dict[str, object]] = [{"filters": text} for text in SELECTING + EXCLUDING]
    bodies += [{"filters": SELECTING + EXCLUDING}, {"search.term": WANTED["script_name"]}]
    for body in bodies:
        equal(ids(server.call("POST", INDEX, body)["data"]["results"]), [WANTED["unique_id"]], "the rows")
        equal(server.call("POST", "/api/v1/audit_events_fmp/counts", body)["data"]["count"], 1, "the count")


def check_cursors(server: Server) -> None:
    body = {"filters": [f"not_file_name:{longest('file_name', '?')}"] * 16, "page.size": 1}
    first = server.call("POST", INDEX, body)["data"]
    second = server.call("POST", INDEX, body | {"page.after": first["next"]})["data"]
    found = ids(first["results"] + second["results"])
    equal(sorted(found), [WANTED["unique_id"], OTHER["unique_id"]], "the pages")
    changed = {"filters": [f"not_file_name:{longest('file_name', '#')}"] * 16, "page.after": first["next"]}
    equal(server.ask("POST", INDEX, body | changed).status, 400, "the status with another last byte")


def check_urls(server: Server) -> None:
    conditions = dict(text.split(":", 1) for text in SELECTING + EXCLUDING)
    query = urlencode(conditions | {"search.term": WANTED["file_name"]})
    for target in ("/v1/events?", "/v1/export?format=ndjson&"):
        answer = server.ask("GET", target + query)
        equal(answer.status, 200, f"the status of {target}")
        equal(ids(answer.lines), [WANTED["unique_id"]], f"the rows of {target}")


def check_refusals(server: Server) -> None:
    for target, body, detail in (
        (INDEX, {"filters": ["not_script_name:" + "x" * 1025]}, "1040 bytes"),
        (INDEX, {"search.term": "x" * 1025}, "1024 bytes"),
        (
            "/v1/subscriptions",
            {"name": "large", "filters": ["not_file_name:" + "x" * 1011] * 4},
            "4096 bytes",
        ),
    ):
        answer = server.ask("POST", target, body)
        holds(answer.status == 400 and detail in answer.body.decode(), answer.body[:300])


def check_subscription(server: Server) -> None:
    server.call("POST", "/v1/subscriptions", {"name": "long", "from": 0, **STORED})
    server.call("POST", "/v1/cluster/seal")
    server.process.end()
    server.start()
    page = server.call("GET", "/v1/subscriptions/long/events")
    equal(ids(page["events"]), [WANTED["unique_id"]], "the events")


def check_sink(server: Server) -> None:
    receiver = receivers.Receiver(allocate(1), receivers.webhook)
    receiver.start()
    try:
        settings = {"name": "hook", "kind": "webhook", "address": f"http://127.0.0.1:{receiver.port}/"}
        server.call("POST", "/v1/sinks", {**settings, "from": 0, **STORED})
        receivers.wait_for(receiver, [WANTED["unique_id"]], TIMEOUT, "the receiver")
        equal(set(receiver.taken), {WANTED["unique_id"]}, "the events")
        sink = server.call("POST", "/v1/sinks/hook/update", {"filters": EXCLUDING})
        equal(sink["filters"], EXCLUDING, "the new filters")
    finally:
        receiver.stop()


def check_commands(box: Sandbox, server: Server) -> None:
    flags = [word for text in SELECTING + EXCLUDING for word in ("--filter", text)]
    equal(command(box, server, "search", WANTED["script_name"], "--count", *flags).strip(), "1", "the count")
    flags += ["--search", WANTED["script_name"]]
    holds(WANTED["script_name"] in command(box, server, "report", "scripts", "--json", *flags), "the report")
    output = command(box, server, "erase", "--at-most", "1", "--reason", "test", *flags)
    holds("erased 1 unique_id" in output and "too long" not in output, output[-600:])
    equal(
        ids(server.call("POST", INDEX, {"count": True})["data"]["results"]), [OTHER["unique_id"]], "the rest"
    )


def check_line_breaks(server: Server) -> None:
    server.append([event("lines", application="planox2", script_name="first\nsecond")])
    body: dict[str, str] = {"search.term": "first\nsecond"}
    equal(ids(server.call("POST", INDEX, body)["data"]["results"]), ["lines"], "the rows")
    equal(server.call("POST", "/api/v1/audit_events_fmp/counts", body)["data"]["count"], 1, "the count")
    server.call("POST", "/v1/subscriptions", {"name": "lines", "from": 0, **body})
    equal(ids(server.call("GET", "/v1/subscriptions/lines/events")["events"]), ["lines"], "the events")


def check_sample_events(box: Sandbox) -> None:
    (rules := box.root / "rules").write_text(
        'from = a@example.com\nalert = notes contains "error" -> devs@example.com\n'
    )
    last = json_lines([event("last", notes=["an error"])])
    (path := box.root / "events").write_bytes((b" " * 1023 + b"\n") * 65 * 1024 + last)
    box.run("alert", "check", rules, "--events", path).expect(0, f"line {65 * 1024 + 1}: notes contains")
    path.write_bytes(gzip.compress(b'{"unique_id":x}\n' + last))
    result = box.run("alert", "check", rules, "--events", path)
    result.expect(1, "line 1: no event").expect(1, "line 2: notes contains")


def check_configuration(box: Sandbox) -> None:
    (path := box.root / "settings").write_text("data = new\n".ljust(MIB, "#"))
    box.run("config", "serve", "--config", path).expect(0)
    path.write_text("data = new\n".ljust(MIB + 1, "#"))
    box.run("config", "serve", "--config", path).expect(2, f"--config: {path} is larger than {MIB} bytes")


def check_logins(box: Sandbox) -> None:
    path = box.root / ".config/daybook/connections"
    with box.serving(box.root / "data"):
        box.run("login", "first").expect(0)
        first = path.read_bytes()

        def padded(size: int) -> bytes:
            line = b'{"name":"filler","to":"%s","token":"t"}\n'
            return first + line % (b"x" * (size - len(first) - len(line % b"")))

        path.write_bytes(padded(16 * MIB - 10))
        box.run("login", "second").expect(4, f"{path} would be larger than {16 * MIB} bytes")
        holds(path.read_bytes() == padded(16 * MIB - 10), "the file was changed")
        box.run("logout", "filler").expect(0)
        equal(json.loads(path.read_bytes())["name"], "first", "the remaining login")
        path.write_bytes(padded(16 * MIB + 1))
        box.run("status", "--as", "first").expect(4, f"{path} is larger than {16 * MIB} bytes")


def main() -> int:
    suite = Suite()
    with Sandbox() as box:
        (secret := box.fresh("secrets") / "hook").write_text(f"127.0.0.1\n{receivers.SECRET}\n")
        secret.chmod(0o600)
        with serving("--sink-secrets", str(secret.parent), "--sink-allow", "127.0.0.1") as server:
            fill(server)
            for name, check in (
                ("searches and counts select the longest value of each attribute", check_searches),
                ("a cursor is bound to all of 16 long filters", check_cursors),
                ("all long conditions fit into the URL of a replay or export", check_urls),
                ("longer filters and terms are refused with their limit", check_refusals),
                ("a subscription keeps long filters across a restart", check_subscription),
                ("a sink delivers by long filters", check_sink),
            ):
                with suite.check(name):
                    check(server)
            with suite.check("search, report and erase take long filters"):
                check_commands(box, server)
            with suite.check("a term may have line breaks"):
                check_line_breaks(server)
        with suite.check("alert check reads more than 64 MiB, and the files that append reads"):
            check_sample_events(box)
        with suite.check("a configuration may have 1 MiB, and a longer one names the limit"):
            check_configuration(box)
        with suite.check("login writes no file that it cannot read"):
            check_logins(box)
    return int(suite.finish())


if __name__ == "__main__":
    sys.exit(main())
