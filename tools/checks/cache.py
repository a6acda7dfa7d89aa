"""Rows that passed, by a hash of the files they depend on, so that a second run need not repeat them."""

import contextlib
import hashlib
import json
import os
import subprocess
from fnmatch import fnmatchcase
from pathlib import Path

from checks.results import Result


def matches(path: str, patterns: tuple[str, ...]) -> bool:
    """The last pattern that matches decides; one that begins with `!` excludes. `*` matches `/` too."""
    for pattern in reversed(patterns):
        if fnmatchcase(path, pattern.removeprefix("!")):
            return not pattern.startswith("!")
    return False


class Cache:
    """Keys are made of the tree as it was when the cache was opened, which is before anything is built."""

    def __init__(self, root: Path, context: str) -> None:
        """`context`: whatever else decides results, such as the user and the compiler."""
        self.root = root
        self.context = context
        self.directory = root / ".build" / "test-cache"
        self.digests: dict[tuple[str, int, int], str] = {}
        self.tree = self.read_tree()

    def read_tree(self) -> dict[str, str]:
        """The mode and digest of each file that git does not ignore."""
        listed = subprocess.check_output(
            ["git", "ls-files", "-z", "--cached", "--others", "--exclude-standard"], cwd=self.root
        )
        tree = {}
        for name in sorted(map(os.fsdecode, listed.split(b"\0")[:-1])):
            # A deleted file is still listed.
            with contextlib.suppress(FileNotFoundError):
                status = (self.root / name).stat()
                version = (name, status.st_ctime_ns, status.st_size)
                if version not in self.digests:
                    self.digests[version] = hashlib.sha256((self.root / name).read_bytes()).hexdigest()
                tree[name] = f"{status.st_mode:o} {self.digests[version]}"
        return tree

    def key(self, inputs: tuple[str, ...], tree: dict[str, str]) -> str:
        files = {name: digest for name, digest in tree.items() if matches(name, inputs)}
        return hashlib.sha256(json.dumps([self.context, files]).encode()).hexdigest()

    def load(self, row: str, inputs: tuple[str, ...]) -> Result | None:
        with contextlib.suppress(OSError, ValueError):
            key, passed = (self.directory / row).read_text().split()
            if key == self.key(inputs, self.tree):
                return Result(int(passed))
        return None

    def store(self, row: str, inputs: tuple[str, ...], result: Result) -> None:
        """Keeps only a result without failures and skips, whose inputs did not change during the run."""
        path = self.directory / row
        path.unlink(missing_ok=True)
        key = self.key(inputs, self.tree)
        if not result.failures and not result.skips and key == self.key(inputs, self.read_tree()):
            self.directory.mkdir(parents=True, exist_ok=True)
            path.write_text(f"{key} {result.passed}\n")
