"""Reads tar exports, and has both verifiers check them."""

import json
import subprocess
import sys
import tarfile
from pathlib import Path
from typing import Any

from support.harness import BINARY, ROOT
from support.wire import equal, holds


def lines(path: Path, prefix: str) -> list[dict[str, Any]]:
    """The lines of all members `PREFIX-*.ndjson`."""
    found = []
    with tarfile.open(path) as archive:
        for member in archive:
            contents = archive.extractfile(member)
            if contents and member.name.startswith(f"{prefix}-") and member.name.endswith(".ndjson"):
                found += [json.loads(line) for line in contents]
    return found


def labels(path: Path) -> dict[int, str]:
    """Why events are left out, by sequence."""
    return {line["sequence"]: line["left_out"] for line in lines(path, "events") if "left_out" in line}


def causes(path: Path) -> set[str]:
    """The causes of its removal records, and `pending` for the record of an erasure."""
    records = [line for line in lines(path, "removals") if "action" in line]
    return {record["details"].get("cause", "pending") for record in records}


def expect_strict(path: Path, key: str) -> None:
    python = [sys.executable, f"{ROOT}/tools/verify_export.py", str(path), key]
    for command in ([BINARY, "verify", str(path), "--key", key], python):
        done = subprocess.run(
            [*command, "--strict"], capture_output=True, text=True, timeout=300, check=False
        )
        equal(done.returncode, 0, f"the exit code of {command[:2]}: {done.stdout}{done.stderr}")
        holds("none is missing" in done.stdout.split("\n")[0], done.stdout)
