"""What is packed: the commit, its time, and the version that follows from it."""

import os
import subprocess
from dataclasses import dataclass
from pathlib import Path

from packages.failure import Failure, run

ROOT = Path(__file__).resolve().parent.parent.parent


@dataclass(frozen=True)
class Release:
    version: str
    """The program's version and the number of commits, so that later ones are higher: 0.1.0+748."""
    commit: str
    epoch: int
    """The commit's time, which all files get."""
    architecture: str
    """As Debian names it: amd64, arm64."""
    machine: str
    """As the kernel names it: x86_64, aarch64."""


def git(*arguments: str) -> str:
    return run("git", "-C", ROOT, *arguments).strip()


def check_clone(with_changes: bool) -> None:
    """Version and contents come from the commit, so there has to be one, with all before it."""
    inside = subprocess.run(["git", "-C", ROOT, "rev-parse", "HEAD"], capture_output=True, check=False)
    if inside.returncode != 0:
        raise Failure(f"{ROOT} is no git clone, or git refuses it: {inside.stderr.decode().strip()}")
    if git("rev-parse", "--is-shallow-repository") == "true":
        raise Failure("the clone lacks older commits, which the version counts: run `git fetch --unshallow`")
    changes = git("status", "--porcelain").splitlines()
    if changes and not with_changes:
        first = changes[0][2:].strip()
        more = f" and {len(changes) - 1} more" if len(changes) > 1 else ""
        raise Failure(f"{first}{more} changed since the last commit: commit first, or add --with-changes")


def read_release(program_version: str) -> Release:
    changed = "+changed" if git("status", "--porcelain") else ""
    return Release(
        version=f"{program_version}+{git('rev-list', '--count', 'HEAD')}{changed}",
        commit=git("rev-parse", "HEAD"),
        epoch=int(git("log", "-1", "--format=%ct")),
        architecture=run("dpkg", "--print-architecture").strip(),
        machine=os.uname().machine,
    )
