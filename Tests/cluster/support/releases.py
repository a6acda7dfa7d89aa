"""Earlier releases, each built once from the repository's own history.

`python3 -m support.releases [VERSION]` builds one and prints its path; by default the previous release.
"""

import shutil
import subprocess
import sys
from dataclasses import dataclass
from pathlib import Path

from support.harness import ROOT


@dataclass(frozen=True)
class Release:
    version: str
    commit: str
    protocol: int
    rules: int


# Oldest first (docs/reference/versions.md).
RELEASES = (
    Release("0.1.0", "db317537952fb317d377af7772318e388d276e3d", protocol=4, rules=2),
    Release("0.2.0", "eb5b249db3067a51a20add8421d1de8e507a3ad1", protocol=5, rules=3),
)
BY_VERSION = {release.version: release for release in RELEASES}
PREVIOUS = RELEASES[-1]

# Whole modules without optimization or debug information: the least work for the compiler.
BUILD = (
    *("swift", "build", "-c", "release", "-Xswiftc", "-Onone", "-debug-info-format", "none"),
    *("--disable-index-store", "--static-swift-stdlib", "--product", "daybook"),
)


def git(*arguments: str) -> subprocess.CompletedProcess[bytes]:
    return subprocess.run(["git", "-C", ROOT, *arguments], capture_output=True, check=False)


def program(release: Release) -> str | None:
    """The path of the release's program; None if the history does not reach back to it."""
    folder = Path(ROOT, ".build", "previous", release.commit[:12])
    binary, source = folder / "daybook", folder / "source"
    if binary.exists():
        return str(binary)
    archive = git("archive", release.commit)
    if archive.returncode != 0:
        return None
    shutil.rmtree(source, ignore_errors=True)
    source.mkdir(parents=True)
    subprocess.run(["tar", "-x", "-C", source], input=archive.stdout, check=True)
    built = subprocess.run(BUILD, cwd=source, capture_output=True, text=True, check=False)
    if built.returncode != 0:
        raise RuntimeError(
            f"release {release.version} does not build:\n{(built.stdout + built.stderr)[-4000:]}"
        )
    (source / ".build" / "release" / "daybook").rename(binary)
    shutil.rmtree(source)
    return str(binary)


if __name__ == "__main__":
    print(
        program(BY_VERSION[sys.argv[1]] if sys.argv[1:] else PREVIOUS)
        or "the history does not reach back to it"
    )
