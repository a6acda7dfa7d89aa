"""Commands and bulk posts against a running cluster."""

import json
import os
import subprocess

from support.harness import BINARY
from support.wire import ask, bearer, equal, event, holds, json_lines


def daybook(cluster, *arguments, code=0, token="admin-token", timeout=180):
    """Runs a command to its end; returns its standard output, or what it refused."""
    done = subprocess.run(
        [BINARY, *arguments, "--to", f"http://127.0.0.1:{cluster.base}", "--token-file",
         os.path.join(cluster.directory, token)],
        stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=timeout, check=False)
    equal(done.returncode, code, f"the exit code of {arguments}, {done.stdout}{done.stderr}")
    return done.stdout if code == 0 else done.stderr


def append(cluster, events):
    """Posts events in bulk; returns the receipts."""
    receipts = []
    for start in range(0, len(events), 500):
        answer = ask(
            cluster.base, "POST", "/v1/events", json_lines(events[start:start + 500]),
            bearer(cluster.token) + [("Content-Type", "application/x-ndjson")], timeout=60)
        equal(answer.status, 200, "the status of a bulk post")
        holds(all(line["code"] == 200 for line in answer.lines), f"{answer.lines[:1]}")
        receipts += [line["data"] for line in answer.lines]
    return receipts


def revision(number, turn):
    return event(f"id-{number}", notes=[f"turn {turn} of id-{number}", "x" * 300])


def history(cluster, unique_id):
    return [json.loads(line) for line in
            daybook(cluster, "history", "--json", unique_id).splitlines()]


def transfer(cluster, node, token="admin-token", base=None):
    """Runs daybook transfer to its end."""
    return subprocess.run(
        [BINARY, "transfer", str(node), "--to", f"http://127.0.0.1:{base or cluster.base}",
         "--token-file", os.path.join(cluster.directory, token)],
        stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=60, check=False)
