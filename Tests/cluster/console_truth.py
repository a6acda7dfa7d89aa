#!/usr/bin/env python3
"""What the console says, against independent counts and awkward events.

Tests/cluster/console_truth.py [--pictures DIR] [CHECK ...]
"""

import sys

from support import console_counts, console_records
from support.console_browser import run_scenes

if __name__ == "__main__":
    sys.exit(run_scenes(__doc__, [(group.fill, group.CHECKS) for group in (console_counts, console_records)]))
