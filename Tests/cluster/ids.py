#!/usr/bin/env python3
"""Ids and values are bytes: two spellings of an accent stay apart, and a leading accent is data."""

import json
import re
import subprocess
import sys
import tempfile
from pathlib import Path
from urllib.parse import quote

from support.harness import BINARY, Suite, until
from support.offline import daybook
from support.single_server import Server, serving
from support.wire import equal, event, holds

COMPOSED, DECOMPOSED = "M\u00fcller-17", "Mu\u0308ller-17"
STOPPED = {"stop_time": "2026-11-24T03:12:00Z"}


def run(server: Server, *words: str, expected: int = 0) -> str:
    environment = {"DAYBOOK_TOKEN": server.token}
    to = f"http://127.0.0.1:{server.port}"
    return str(daybook(*words, "--to", to, expected=expected, environment=environment)[0])


def post(server: Server, *ids: str, **more: object) -> None:
    server.append([event(unique_id, application="planox2", **more) for unique_id in ids])


def visible(server: Server) -> list[str]:
    return [row["unique_id"] for row in server.ask("GET", "/v1/events").lines if not row.get("erased")]


def owed_mail(server: Server) -> int:
    found = re.search(rb"^daybook_mail_owed (\d+)", server.ask("GET", "/metrics").body, re.MULTILINE)
    holds(found, "the metrics count the mail")
    return int(found[1])


def set_rule(server: Server, directory: Path, condition: str) -> None:
    rules = directory / "rules"
    rules.write_text(f"from = a@example.com\nalert = {condition} -> b@example.com\n", encoding="utf-8")
    run(server, "alert", "set", str(rules))


def erasure(suite: Suite) -> None:
    with suite.check("erase --search takes both spellings of an id"), serving() as server:
        post(server, COMPOSED, DECOMPOSED, notes=["ada@example.com"])
        preview = json.loads(run(server, "erase", "--search", "ada@example.com", "--dry-run", "--json"))
        equal(preview["unique_ids"], [COMPOSED, DECOMPOSED], "the preview")
        run(server, "erase", "--search", "ada@example.com", "--at-most", "2", "--reason", "asked", "--wait")
        equal(visible(server), [], "the remaining events")
    with suite.check("an erasure and a hold take one spelling only"), serving() as server:
        post(server, COMPOSED, DECOMPOSED)
        server.call("POST", "/v1/holds", {"unique_id": COMPOSED, "reason": "case 4"})
        run(server, "erase", DECOMPOSED, "--reason", "asked", "--wait")
        equal(visible(server), [COMPOSED], "the remaining events")


def alerts(suite: Suite, directory: Path) -> None:
    with suite.check("the stop of one spelling leaves the alert of the other"), serving() as server:
        set_rule(server, directory, "no stop_time after 1 s")
        # One request, so that the stop is recorded before the second has passed.
        runs = [event(COMPOSED), event(DECOMPOSED), event(DECOMPOSED, **STOPPED)]
        server.append([{**row, "application": "planox2"} for row in runs])
        until(lambda: owed_mail(server) >= 1, 60, "mail about the run that did not stop")
    with suite.check("the erasure of one spelling leaves the mail about the other"), serving() as server:
        set_rule(server, directory, "no stop_time after 1 s")
        post(server, COMPOSED, DECOMPOSED)
        until(lambda: owed_mail(server) == 2, 60, "mail about both")
        run(server, "erase", DECOMPOSED, "--reason", "asked", "--wait")
        until(lambda: owed_mail(server) < 2, 60, "the erased event's mail is gone")
        equal(owed_mail(server), 1, "the remaining mail")


def conditions(suite: Suite) -> None:
    with suite.check("a subscription with another spelling in its filter is another one"), serving() as server:
        token = run(server, "token", "create", "--application", "planox2", "--permission", "events/subscribe")
        admin, server.token = server.token, token.strip()
        server.call("POST", "/v1/subscriptions", {"name": "s", "filters": [f"host_name:{COMPOSED}"]})
        again = server.ask("POST", "/v1/subscriptions", {"name": "s", "filters": [f"host_name:{DECOMPOSED}"]})
        server.token = admin
        holds(b"there is another one of this name" in again.body, f"{again.status} {again.body!r}")
    with suite.check("a value that begins with an accent can be selected"), serving() as server:
        value = "\u0301x"
        post(server, "plain")
        post(server, "marked", host_name=value)
        for words in (["--filter", f"host_name:{value}"], [f"--search={value}-absent"]):
            rows = [json.loads(line)["unique_id"] for line in run(server, "replay", *words).splitlines()]
            equal(rows, ["marked"] if len(words) == 2 else [], f"the events of {words}")
        rows = server.ask("GET", f"/v1/events?host_name={quote(value)}").lines
        equal([row["unique_id"] for row in rows], ["marked"], "the events of the request")


def shell_words(suite: Suite, directory: Path) -> None:
    with suite.check("a quote with an accent stays quoted in a suggested command"):
        token = directory / "it'\u0301s"
        with serving() as server:
            token.write_text(server.token, encoding="ascii")
            words = ["doctor", "--json", "--to", f"http://127.0.0.1:{server.port}", "--token-file", str(token)]
            done = subprocess.run([BINARY, *words], capture_output=True, timeout=60, check=False)
        commands = [row.get("command") or "" for row in json.loads(done.stdout)["findings"]]
        command = next(command for command in commands if "--token-file" in command)
        listed = subprocess.run(["sh", "-c", f"printf '%s\\n' {command}"], capture_output=True, check=False)
        holds(str(token) in listed.stdout.decode().splitlines(), f"{command}: {listed}")


def main() -> int:
    suite = Suite()
    with tempfile.TemporaryDirectory(prefix="daybook-ids-") as name:
        erasure(suite)
        alerts(suite, Path(name))
        conditions(suite)
        shell_words(suite, Path(name))
    return int(suite.finish())


if __name__ == "__main__":
    sys.exit(main())
