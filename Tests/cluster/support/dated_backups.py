"""Dated backups of a sandbox's server."""

import os
from pathlib import Path

from support.fake_clock import faketime_library
from support.wire import CREATE, event, post


def dated(directory):
    return sorted(directory.glob("2*Z"))


def undated(directory: Path | str) -> Path:
    """Makes `backup` keep a single backup with its files directly in the directory, as earlier releases began one."""
    path = Path(directory)
    if not (path / "backup").exists():
        path.mkdir(mode=0o700, parents=True, exist_ok=True)
        (path / "backup.new").touch(mode=0o600)
    return path


def post_event(box, **members):
    token = (box.root / "data/admin-token").read_text().strip()
    assert post(box.port, CREATE, event(os.urandom(8).hex(), token=token, **members)).status == 200


def night(box, directory, keep="14", *flags, **environment):
    """Posts an event, so that each backup differs, and runs a dated backup."""
    post_event(box)
    return box.run("backup", directory, "--keep", keep, *flags, **environment)


def clock_after(days):
    """The environment of a command that runs so many days from now."""
    return {"LD_PRELOAD": faketime_library(), "FAKETIME": f"{days:+}d", "DONT_FAKE_MONOTONIC": "1", "NO_FAKE_STAT": "1"}


def recorded(box, directory):
    """The server's record of the backups into this directory."""
    rows = box.run("status", "--json").json["backups"]["destinations"]
    return next((row for row in rows if row["directory"] == str(directory)), {})
