"""Reproducible archives: the same files give the same bytes for every user, machine and time."""

from pathlib import Path

from packages.failure import run
from packages.release import Release

MODE = "u+rw,go=rX,a-s"


def tar(archive: Path, release: Release, inside: Path, *names: str, owner: int = 0, mode: str = MODE) -> None:
    """Makes an archive, or appends to an existing one."""
    run(
        *("tar", "--append", "--file", str(archive), "--format=gnu", "--sort=name"),
        *(f"--mtime=@{release.epoch}", f"--owner=:{owner}", f"--group=:{owner}", "--numeric-owner"),
        *(f"--mode={mode}", "--directory", str(inside), *names),
    )


def write_archive(tree: Path, release: Release, out: Path) -> Path:
    """For systems without Debian's packages: everything in one directory, to be unpacked into /usr."""
    name = f"daybook-{release.version}"
    named = tree.rename(tree.with_name(name))
    archive = out / f"{name}-linux-{release.machine}.tar"
    archive.unlink(missing_ok=True)
    tar(archive, release, named.parent, name)
    named.rename(tree)
    run("gzip", "--no-name", "--force", archive)
    return archive.with_name(f"{archive.name}.gz")
