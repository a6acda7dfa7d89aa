"""Runs tools/package, and finds what it made."""

import fcntl
import json
import re
import shutil
import subprocess
import sys
import tempfile
from collections.abc import Callable
from pathlib import Path
from unittest import SkipTest

from support import releases
from support.harness import BINARY, ROOT, require
from support.program import daybook

TOOL = Path(ROOT, "tools", "package")
NEEDED = ("chrpath", "dpkg-shlibdeps", "lintian", "logrotate", "skopeo", "strip", "umoci")
# The versions of the releases' packages.
RELEASED_VERSIONS = {
    "0.2.0": "0.1.0+750",
    "0.3.0": "0.3.0~dev+1232.commit.41a9b0a6b5f3",
    "0.4.0": "0.4.0~dev+1636.commit.4561cab89c38",
    "0.5.0": "0.5.0~dev+1980.commit.56ab9ac61bad",
    "0.6.0": "0.6.0+2111.commit.c0e778ce4d6a",
    "0.7.0": "0.7.0+2242.commit.90b9f94e9f4a",
}
# The sources of the files that dpkg and systemd read in those packages.
RELEASED_FILES = {
    "tools/packages/debian/p*": "DEBIAN/{}",
    "tools/packages/debian/templates": "DEBIAN/{}",
    "tools/packages/settings/*": "usr/share/daybook/settings/{}",
    "cluster/systemd/daybook-*": "usr/lib/systemd/system/{}",
    "cluster/systemd/*.sh": "usr/share/daybook/{}",
    "cluster/systemd/sysusers.conf": "usr/lib/sysusers.d/daybook.conf",
    "cluster/systemd/tmpfiles.conf": "usr/lib/tmpfiles.d/daybook.conf",
}


def require_debian(*programs):
    if shutil.which("apt-get") is None:
        raise SkipTest("packages are made on Debian alone")
    for program in programs:
        require(program)


def package(*arguments, tool=TOOL, **options):
    __tracebackhide__ = True
    return daybook(tool, *arguments, binary=sys.executable, timeout=1_800, **options)


def output(*command):
    """The standard output of a command that must succeed."""
    __tracebackhide__ = True
    done = subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, text=True, check=False)
    assert done.returncode == 0, f"{command}: {done.stdout}{done.stderr}"
    return done.stdout.strip()


def inspect_image(*words):
    return json.loads(output("skopeo", "inspect", *words))


def made_once(path: Path, make: Callable[[Path], object]) -> Path:
    """Has `make` create a file or directory, unless another worker or thread did."""
    with path.with_name(f"{path.name}.lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not path.exists():
            with tempfile.TemporaryDirectory(dir=path.parent) as work:
                make(Path(work, path.name))
                Path(work, path.name).rename(path)
    return path


def pack_uncompressed(files: Path, version: str, deb: Path) -> None:
    control = files / "DEBIAN" / "control"
    control.write_text(re.sub(r"(?m)^Version: .*", f"Version: {version}", control.read_text()))
    output("dpkg-deb", "--root-owner-group", "-Znone", "--build", files, deb)


class Packages:
    """Packs the program under test into `directory`, unless that exists. `options` are those of `daybook`."""

    def __init__(self, directory, **options):
        require_debian(*NEEDED)
        self.directory = made_once(
            directory, lambda out: package("--with-changes", "--binary", BINARY, "--out", out, **options)
        )
        self.deb, self.tar, self.image = (
            next(directory.glob(name)) for name in ("*.deb", "*.tar.gz", "*-image-*.tar")
        )

    @property
    def older_deb(self) -> Path:
        """The same package with a lower version, and other comments in its settings."""
        return made_once(self.directory.with_name("older.deb"), self.pack_older)

    def pack_older(self, deb: Path) -> None:
        files = deb.with_name("files")
        output("dpkg-deb", "--raw-extract", self.deb, files)
        for settings in files.glob("**/daybook/**/*.conf"):
            settings.write_text(settings.read_text() + "# An older comment.\n")
        pack_uncompressed(files, output("dpkg-deb", "--field", self.deb, "Version") + "~older", deb)

    def released_deb(self, version: str) -> Path:
        """A release's own program, units, settings and maintainer scripts, without the manual."""
        return made_once(self.directory.with_name(f"{version}.deb"), lambda deb: self.pack_released(version, deb))

    def pack_released(self, version: str, deb: Path) -> None:
        release, work, files = releases.BY_VERSION[version], deb.parent, deb.with_name("files")
        output("install", "-D", releases.program(release), files / "usr/bin/daybook")
        releases.unpack(release, work, "cluster", "tools/packages")
        for pattern, target in RELEASED_FILES.items():
            for source in work.glob(pattern):
                mode = "755" if source.read_text().startswith("#!") else "644"
                output("install", "-D", "-m", mode, source, files / target.format(source.name))
        (files / "DEBIAN" / "control").write_text(output("dpkg-deb", "--field", self.deb) + "\n")
        pack_uncompressed(files, RELEASED_VERSIONS[version], deb)
