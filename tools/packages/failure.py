"""The error that users see, and a way to run other programs."""

import os
import subprocess
from collections.abc import Mapping
from pathlib import Path


class Failure(Exception):
    """A sentence for the user: what is wrong, and what to do."""


def run(
    *command: str | Path, inside: Path | None = None, environment: Mapping[str, str] | None = None
) -> str:
    """Runs a program to its end and returns its standard output. Its error output is the failure."""
    done = subprocess.run(
        command,
        check=False,
        cwd=inside,
        env={**os.environ, "LC_ALL": "C.UTF-8", **(environment or {})},
        stdin=subprocess.DEVNULL,
        capture_output=True,
        text=True,
    )
    if done.returncode != 0:
        said = (done.stderr.strip() or done.stdout.strip()).splitlines()[-15:]
        raise Failure("\n".join([f"{command[0]} ended with {done.returncode}:", *said]))
    return done.stdout
