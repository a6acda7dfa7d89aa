"""Reads tar exports, and has both verifiers check them."""

import json
import tarfile
from pathlib import Path
from typing import Any

from support.harness import ROOT
from support.program import Done, Word, daybook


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
    """Why events are left out, by sequence. The line of a subtree stands for several."""
    return {
        line["sequence"] + offset: line["left_out"]
        for line in lines(path, "events")
        if "left_out" in line
        for offset in range(line.get("count", 1))
    }


def causes(path: Path) -> set[str]:
    """The causes of its removal records, and `pending` for the record of an erasure."""
    records = [line for line in lines(path, "removals") if "action" in line]
    return {record["details"].get("cause", "pending") for record in records}


def python_verifier(script: str, *words: Word, code: int | None = 0) -> Done:
    """Runs `tools/SCRIPT.py`, which must exit with `code`."""
    __tracebackhide__ = True
    return daybook(*words, code=code, binary=Path(ROOT, "tools", f"{script}.py"))


def both_verdicts(
    path: Path, key: str, *flags: str, code: int | None = 0, script: str = "verify_export"
) -> list[Done]:
    """Runs `daybook verify` and a Python verifier. Both must exit with `code`."""
    __tracebackhide__ = True
    own = daybook("verify", path, "--key", key, *flags, code=code)
    return [own, python_verifier(script, path, key, *flags, code=code)]


def expect_strict(path: Path, key: str) -> None:
    for verdict in both_verdicts(path, key, "--strict"):
        assert "none is missing" in verdict.stdout.split("\n")[0]
