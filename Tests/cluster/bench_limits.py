#!/usr/bin/env python3
"""tools/bench/limits fills, counts and judges its rows. Nothing is asserted about their costs."""

import json
import os
import subprocess
import sys
from typing import Any

from support.harness import ROOT, Suite
from support.ports import allocate
from support.wire import equal, holds


def rows(*options: str, exit_code: int) -> dict[str, Any]:
    base = str(allocate(10))
    done = subprocess.run(
        [os.path.join(ROOT, "tools", "bench", "limits"), *options, "--json", "--ports", base],
        capture_output=True,
        text=True,
        timeout=1_800,
        check=False,
    )
    found = {row["name"]: row for row in map(json.loads, done.stdout.splitlines())}
    errors = {name: row["error"] for name, row in found.items() if row["error"]}
    equal(done.returncode, exit_code, f"the exit code ({errors} {done.stderr})")
    holds(not os.path.exists(os.path.join(ROOT, ".cluster", base)), "the cluster was left behind")
    return found


def main() -> int:
    suite = Suite()
    with suite.check("every default row finishes at a small scale, and the lowest limits are reached"):
        found = rows("--scale", "0.001", "--row-seconds", "600", exit_code=0)
        equal([name for name, row in found.items() if not row["verdicts"]], [], "rows without a verdict")
        equal([level["items"] for level in found["users"]["levels"]], [0, 10, 100], "the levels of users")
        past = {name: row["past_limit"] for name, row in found.items() if row["past_limit"]}
        equal(past, {"applications": "refused", "sinks": "refused"}, "the items past a limit")
    with suite.check("a row that runs out of time is reported as unfinished"):
        row = rows("--only", "revoked-tokens", "--row-seconds", "2", exit_code=1)["revoked-tokens"]
        equal((row["state"], row["verdicts"]), ("unfinished", []), "the row")
    return int(suite.finish())


if __name__ == "__main__":
    sys.exit(main())
