"""Earlier releases, each built once from the repository's own history."""

import fcntl
import os
import shutil
import subprocess
from dataclasses import dataclass
from pathlib import Path
from unittest import SkipTest

from support.amounts import Run
from support.harness import ROOT

RECORDED = Path(ROOT, "Tests", "Recorded")
NO_HISTORY = "the history does not reach back to release"


@dataclass(frozen=True)
class Release:
    version: str
    commit: str
    protocol: int
    rules: int

    @property
    def recording(self) -> Path:
        return RECORDED / "released" / self.commit[:7]


# Oldest first (CHANGELOG.md).
RELEASES = (
    Release("0.1.0", "db317537952fb317d377af7772318e388d276e3d", protocol=4, rules=2),
    Release("0.2.0", "eb5b249db3067a51a20add8421d1de8e507a3ad1", protocol=5, rules=3),
    Release("0.3.0", "41a9b0a6b5f33801b5048c021402782ac1d3f124", protocol=6, rules=4),
    Release("0.4.0", "4561cab89c38b5d416f16e3f891cc1e385afc8d5", protocol=7, rules=5),
    Release("0.5.0", "56ab9ac61badcc6d61f9717179c500332562c53f", protocol=8, rules=6),
    Release("0.6.0", "c0e778ce4d6a35a2f0f882b8fd3d6ec7ef02dc08", protocol=9, rules=7),
    Release("0.7.0", "90b9f94e9f4a67579bd831d94058ee8fe0387be1", protocol=10, rules=8),
)
PREVIOUS = RELEASES[-1]
BY_VERSION = {release.version: release for release in RELEASES}
# A release never changes, so all clones share its build.
BUILDS = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache", "daybook", "releases")

# Whole modules without optimization or debug information: the least work for the compiler.
BUILD = (
    *("swift", "build", "-c", "release", "-Xswiftc", "-Onone", "-debug-info-format", "none"),
    *("-Xswiftc", "-no-emit-module-separately-wmo"),
    *("--disable-index-store", "--static-swift-stdlib", "--product", "daybook"),
)


def program(release: Release) -> str:
    """The path of the release's program. Callers that need it at the same time share one build."""
    assert release == PREVIOUS or not Run.is_sample, "mark tests that build older releases long_only"
    folder = BUILDS / release.commit[:12]
    folder.mkdir(parents=True, exist_ok=True)
    with (folder / "lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not (folder / "daybook").exists():
            build(release, folder)
    return str(folder / "daybook")


def unpack(release: Release, directory: Path, *paths: str) -> None:
    """Writes the release's source tree, or the part that git's pathspecs select, into `directory`."""
    command = ["git", "-C", ROOT, "archive", release.commit, "--", *paths]
    archive = subprocess.run(command, capture_output=True, check=False)
    if archive.returncode != 0:
        raise SkipTest(f"{NO_HISTORY} {release.version}")
    subprocess.run(["tar", "-x", "-C", directory], input=archive.stdout, check=True)


def build(release: Release, folder: Path) -> None:
    source = folder / "source"
    shutil.rmtree(source, ignore_errors=True)
    source.mkdir()
    unpack(release, source)
    built = subprocess.run(BUILD, cwd=source, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, check=False)
    if built.returncode != 0:
        raise RuntimeError(
            f"release {release.version} does not build:\n{built.stdout.decode(errors='replace')}"
        )
    (source / ".build" / "release" / "daybook").rename(folder / "daybook")
    shutil.rmtree(source)
