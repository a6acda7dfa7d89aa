"""Runs tools/package, and finds what it made."""

import functools
import json
import re
import shutil
import subprocess
import sys
from pathlib import Path
from unittest import SkipTest

from support.harness import BINARY, ROOT, require
from support.program import daybook

TOOL = Path(ROOT, "tools", "package")
NEEDED = ("chrpath", "dpkg-shlibdeps", "lintian", "logrotate", "skopeo", "strip", "umoci")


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


class Packages:
    """Packs the program under test into `directory`. `options` are those of `daybook`."""

    def __init__(self, directory, **options):
        require_debian(*NEEDED)
        self.directory = directory
        package("--with-changes", "--binary", BINARY, "--out", directory, **options)
        self.deb, self.tar, self.image = (
            next(directory.glob(name)) for name in ("*.deb", "*.tar.gz", "*-image-*.tar")
        )

    @functools.cached_property
    def older_deb(self):
        """The same package as version 0.0.1 with other comments in its settings, quickly packed."""
        files, made = self.directory.with_name("older"), self.directory.with_name("older.deb")
        output("dpkg-deb", "--raw-extract", self.deb, files)
        control = files / "DEBIAN" / "control"
        control.write_text(re.sub(r"(?m)^Version: .*", "Version: 0.0.1", control.read_text()))
        for settings in files.glob("**/daybook/**/*.conf"):
            settings.write_text(settings.read_text() + "# An older comment.\n")
        output("dpkg-deb", "--root-owner-group", "-Znone", "--build", files, made)
        return made
