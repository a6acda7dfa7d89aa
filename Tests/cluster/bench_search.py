#!/usr/bin/env python3
"""tools/bench/search works with each option, and notices wrong counts. Nothing is asserted about speed."""

import json
import subprocess
import sys
import tempfile
from pathlib import Path
from typing import Any

from support.harness import ROOT, Skip, Suite
from support.wire import equal, holds


def search(folder: str, *options: str, exit_code: int = 0) -> subprocess.CompletedProcess[str]:
    if not Path(ROOT, ".build/clickhouse/bin/python").exists():
        raise Skip("chDB is not installed")
    command: list[str] = [f"{ROOT}/tools/bench/search", "--runs", "1000", "--rounds", "1", "--folder", folder]
    done = subprocess.run([*command, *options], capture_output=True, text=True, timeout=1_800, check=False)
    equal(done.returncode, exit_code, f"the exit code ({done.stderr})")
    return done


def main() -> int:
    suite: Suite = Suite()
    with tempfile.TemporaryDirectory(prefix="daybook-") as folder:
        with suite.check("all systems agree on a store of single posts, and a missed ratio exits with 1"):
            done = search(folder, "--singly", "--within", "0", exit_code=1)
            holds("geometric mean" in done.stdout and "Daybook: segment" in done.stdout, done.stderr)
        with suite.check("a kept store is used again, cold, and a wrong count fails"):
            search(folder, "--singly", "--cold")
            (events,) = Path(folder).glob("*/events.ndjson")
            events.write_text("".join(events.read_text().splitlines(keepends=True)[10:]))
            holds("the counts differ" in search(folder, exit_code=1).stderr, "missing events go unnoticed")
        with suite.check("three nodes under posts answer the queries about distinct scripts"):
            done = search(folder, "--nodes", "3", "--posting", "20", "--scripts", "1000", "--query", "--json")
            result: Any = json.loads(done.stdout)["programs"][0]
            equal(len(result["questions"]), 11, "the number of questions")
            holds(result["posting"]["posts_per_second"] > 0, "nothing was posted")
    return int(suite.finish())


if __name__ == "__main__":
    sys.exit(main())
