"""Clusters whose nodes have real, small file systems on loop devices."""

import errno
import os
import shutil
import subprocess
from collections.abc import Sequence
from pathlib import Path
from typing import Any

import pytest

from support.cluster import Cluster
from support.harness import require

MIB = 1024 * 1024


def succeeds(program: str, *arguments: str | Path) -> bool:
    return subprocess.run([require(program), *arguments], capture_output=True, check=False).returncode == 0


def mount_small_disk(image: Path, path: Path, byte_count: int, *options: str) -> bool:
    """Mounts a new ext4 at `path`. False if this user may not. `options` are those of mkfs.ext4."""
    with image.open("wb") as file:
        file.truncate(byte_count)
    assert succeeds("mkfs.ext4", "-q", "-m", "0", *options, image)
    return succeeds("mount", "-o", "loop", image, path)


def unmount(path: Path) -> None:
    assert succeeds("umount", path) or succeeds("umount", "-l", path)


class SmallDiskCluster(Cluster):
    """Each of the nodes `small` has a file system of its own, with a ballast in it."""

    def __init__(
        self, directory: Path, small: Sequence[int], disk_bytes: int, ballast_bytes: int = 0, **options: Any
    ) -> None:
        super().__init__(directory, **options)
        self.small, self.disk_bytes, self.ballast_bytes = small, disk_bytes, ballast_bytes
        self.mounted: list[Path] = []

    def create(self) -> None:
        super().create()
        self.stop_all()
        for node in self.small:
            self.move_to_disk(node)
        self.start_all()
        self.until_ready()

    def move_to_disk(self, node: int) -> None:
        path, image = self.data(node), self.directory / f"disk-{node}.img"
        copy = shutil.copytree(path, self.directory / f"copy-{node}")
        if not mount_small_disk(image, path, self.disk_bytes):
            pytest.skip("this user may not mount file systems")
        self.mounted.append(path)
        shutil.copytree(copy, path, dirs_exist_ok=True)
        (path / "ballast").write_bytes(b"\1" * self.ballast_bytes)

    def close(self) -> None:
        super().close()
        for path in self.mounted:
            unmount(path)

    def free_bytes(self, node: int) -> int:
        return shutil.disk_usage(self.data(node)).free

    def leave_free(self, node: int, byte_count: int) -> None:
        """Grows the ballast. The node writes meanwhile, and may take the room first."""
        path = self.data(node) / "ballast"
        try:
            with path.open("ab") as ballast:
                ballast.write(b"\1" * max(self.free_bytes(node) - byte_count, 0))
        except OSError as error:
            if error.errno != errno.ENOSPC:
                raise
            os.truncate(path, path.stat().st_size - max(byte_count - self.free_bytes(node), 0))

    def make_room(self, node: int) -> None:
        (self.data(node) / "ballast").unlink()
