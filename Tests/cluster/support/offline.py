"""Commands and readers that work on a node's directory."""

import json
import os
import subprocess
import sys

from support.harness import BINARY, ROOT
from support.wire import equal

sys.path.insert(0, os.path.join(ROOT, "tools"))
import read_segments


def daybook(*arguments, expected=0, environment=None):
    """Runs a command to its end; returns standard output and standard error."""
    done = subprocess.run([BINARY, *arguments], stdin=subprocess.DEVNULL, capture_output=True,
                          text=True, timeout=120, check=False,
                          env={**os.environ, **(environment or {})})
    equal(done.returncode, expected, f"the exit code of {arguments}: {done.stdout}{done.stderr}")
    return done.stdout, done.stderr


def listed(directory, expected=0):
    return json.loads(daybook("segment", "list", "--data", directory, "--json",
                              expected=expected)[0])


def read_log(directory):
    """The events by the independent reader, and what it holds against the files."""
    log = read_segments.Log(directory)
    return list(log.rows()), log.problems


def as_stored(rows):
    """Replayed rows without what is in no file: names of writers, and outcomes."""
    derived = ("written_by_name", "outcome", "outcome_note", "outcome_rule")
    return [{name: value for name, value in row.items() if name not in derived} for row in rows]


def snapshot(directory):
    """Names, sizes and times of all files."""
    return sorted((entry.name, entry.stat().st_size, entry.stat().st_mtime_ns)
                  for entry in os.scandir(directory))
