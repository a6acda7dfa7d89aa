"""Commands and readers that work on a node's directory."""

import os
import sys

from support.harness import ROOT
from support.program import daybook

sys.path.insert(0, os.path.join(ROOT, "tools"))
import read_segments


def listed(directory, code=0):
    return daybook("segment", "list", "--data", directory, "--json", code=code).json


def archive(cluster, node):
    return [row for row in listed(cluster.data(node)) if row["region"] == "archive"]


def read_log(directory):
    """The events by the independent reader, and what it holds against the files."""
    log = read_segments.Log(directory)
    return list(log.rows()), log.problems


def as_stored(rows):
    """Replayed rows without what the leaf does not cover: names of writers, addresses and outcomes."""
    derived = ("written_by_name", "client_address", "outcome", "outcome_note", "outcome_rule")
    return [{name: value for name, value in row.items() if name not in derived} for row in rows]


def snapshot(directory):
    """Names, sizes and times of all files."""
    return sorted((entry.name, entry.stat().st_size, entry.stat().st_mtime_ns)
                  for entry in os.scandir(directory))
