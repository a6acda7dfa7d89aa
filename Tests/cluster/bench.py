#!/usr/bin/env python3
"""tools/bench/run works in each mode. Nothing is asserted about its speed."""

import json
import os
import subprocess
import sys

from support.harness import ROOT, Suite
from support.ports import allocate
from support.wire import equal, holds

MODES = ["single", "bulk", "replay"]


def main() -> int:
    suite = Suite()
    with suite.check("the benchmark moves events in each mode, and finds them all in the log"):
        options = ["--clients", "8", "--seconds", "2", "--modes", ",".join(MODES), "--json", "--no-build"]
        done = subprocess.run(
            [os.path.join(ROOT, "tools", "bench", "run"), *options, "--ports", str(allocate(10))],
            capture_output=True,
            text=True,
            timeout=900,
            check=False,
        )
        equal(done.returncode, 0, f"the exit code ({done.stderr})")
        runs = json.loads(done.stdout)["runs"]
        equal({run["mode"] for run in runs}, set(MODES), "the modes")
        holds(all(run["events_per_second"] > 0 for run in runs), f"a mode moved no events: {runs}")
    return int(suite.finish())


if __name__ == "__main__":
    sys.exit(main())
