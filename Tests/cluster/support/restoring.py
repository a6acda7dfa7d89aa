"""Replaces the log of a `daybook serve` by its backup, at the same address."""

import shutil
from pathlib import Path

from support.cluster import Cluster


def restore(server: Cluster, backup: Path, *flags: str, keep_tokens: bool = True) -> None:
    """`server.admin_token` stays that of the first log."""
    server.stop()
    shutil.rmtree(server.data())
    server.offline("restore", backup, "--data", server.data(), *flags, *["--keep-tokens"] * keep_tokens)
    server.start_all()
