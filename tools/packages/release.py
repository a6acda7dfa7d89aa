"""What is packed: the commit, its time, and the version that follows from it."""

import os
import subprocess
from dataclasses import dataclass
from pathlib import Path

from packages.failure import Failure, run
from packages.helptexts import Program

ROOT = Path(__file__).resolve().parent.parent.parent


@dataclass(frozen=True)
class Release:
    version: str
    """As `package_version` makes it."""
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


def package_version(version: str, count: int, commit: str, is_dirty: bool) -> str:
    """For example 0.3.0~dev+812.commit.0123456789ab.

    Debian sorts `~dev` before the release 0.3.0, and `count`, the number of commits, puts later builds higher.
    """
    return f"{version.replace('-', '~')}+{count}.commit.{commit[:12]}{'.dirty' if is_dirty else ''}"


def read_release(program: Program, with_changes: bool) -> Release:
    """Packages name the commit that their program names. They are dirty if any of their files may differ."""
    commit = program.commit
    if commit is None:
        raise Failure("the program does not know its commit: build it in a git clone with tools/build")
    known = subprocess.run(["git", "-C", ROOT, "cat-file", "-e", commit], capture_output=True, check=False)
    if known.returncode != 0:
        raise Failure(f"the program is of commit {commit[:12]}, which this clone lacks: build it again")
    is_dirty = program.is_dirty or commit != git("rev-parse", "HEAD") or bool(git("status", "--porcelain"))
    if is_dirty and not with_changes:
        raise Failure("the program is not a build of the last commit: build it again, or add --with-changes")
    return Release(
        version=package_version(program.version, int(git("rev-list", "--count", commit)), commit, is_dirty),
        commit=commit,
        epoch=int(git("log", "-1", "--format=%ct", commit)),
        architecture=run("dpkg", "--print-architecture").strip(),
        machine=os.uname().machine,
    )
