"""A store with a history, which is put back before each accident, and its operator's shell."""

import contextlib
import os
import random
import re
import shutil
import subprocess
import tempfile
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from support import bad_blocks
from support.cluster import SMALL_SEGMENTS, Cluster
from support.dated_backups import undated
from support.harness import BINARY, until
from support.program import Done, Word, daybook
from support.stored_files import COMPRESSION_MARK
from support.wire import event

SERVICE_USER = 47_400
ERASED = ("early-3-1", "early-20-2")
# No alert rule uses the target, so nothing is sent there.
TARGET_URL = "http://127.0.0.1:9/hook"


class Site:
    """Servers run as a user of their own, and the operator is root."""

    def __init__(self, root: Path, cluster: Cluster) -> None:
        self.root, self.cluster = root, cluster
        self.backup = cluster.directory / "backup"
        self.directories = [self.backup, *map(cluster.data, cluster.founders)]
        self.rng = random.Random(1)
        cluster.run("token", "create", "--application", "planox2", "--out", cluster.directory / "client")
        self.client_token = (cluster.directory / "client").read_text().strip()
        if cluster.is_serve:
            cluster.run("target", "create", "ops", "--kind", "json", input=TARGET_URL)
        self.fill("early", 30)
        self.fill("early", 2)
        for name in ERASED:
            cluster.run("erase", name, "--reason", "asked for", "--wait")
        self.fill("middle", 60)
        subprocess.run(["chown", "-R", f"--reference={cluster.data(1)}", undated(self.backup)], check=True)
        cluster.run("backup", self.backup)
        self.backed_up = self.events()
        self.fill("late", 12)
        self.stored = self.events()
        rows = cluster.replay("resource=administration")
        self.administration = {row["sequence"] for row in rows if "sequence" in row}
        cluster.until_equal()
        files = cluster.files(cluster.founders[-1])
        late = ("*.columns", "*.index", "tree.1", "spare.segment", COMPRESSION_MARK)
        until(lambda: all(any(files.glob(name)) for name in late), 60, "all kinds of files are written")
        cluster.stop_all()
        (root / "saved").mkdir()
        subprocess.run(["cp", "-a", *self.directories, root / "saved"], check=True)

    def fill(self, name: str, batches: int) -> None:
        for batch in range(batches):
            events = [event(f"{name}-{batch}-{n}", notes=[self.rng.randbytes(700).hex()]) for n in range(4)]
            self.cluster.append(events, self.client_token)

    def events(self, token: str | None = None) -> dict[tuple[str, str], int]:
        """The sequence of each readable revision, by its id and text."""
        rows = self.cluster.replay(token=token)
        return {(row["unique_id"], str(row["notes"])): row["sequence"] for row in rows if row.get("notes")}

    def reset(self) -> None:
        self.cluster.close()
        for directory in self.directories:
            shutil.rmtree(directory, ignore_errors=True)
            subprocess.run(["cp", "-a", self.root / "saved" / directory.name, directory], check=True)

    def offline(self, *words: Word, **options: Any) -> Done:
        return daybook(*words, environment=bad_blocks.environment(), **{"code": None, **options})

    def shell(self, command: str) -> None:
        variables = {
            "PATH": f"{self.root}:{os.environ['PATH']}",
            "DAYBOOK_TO": self.cluster.url,
            "DAYBOOK_TOKEN_FILE": str(self.cluster.admin_token_file),
            **bad_blocks.environment(),
        }
        daybook("-c", command, binary="sh", env=variables, input=TARGET_URL)

    def start_serve(self) -> str | None:
        """None once it serves; otherwise what it said before it ended."""
        process = self.cluster.start()
        until(lambda: process.has_exited() or self.cluster.has_leader(), 60, "serve is ready or ends", 0.02)
        return process.said() if process.has_exited() else None


def printed_commands(text: str) -> list[str]:
    return re.findall(r"Run: `([^`]+)`", text)


@contextlib.contextmanager
def open_site(is_serve: bool) -> Iterator[Site]:
    with tempfile.TemporaryDirectory(prefix="daybook-accidents-", dir="/tmp") as name:
        root = Path(name)
        root.chmod(0o755)
        shutil.copy(BINARY, root / "daybook")
        service = root / "as-service"
        user = f"--reuid {SERVICE_USER} --regid {SERVICE_USER} --clear-groups"
        service.write_text(f'#!/bin/sh\nexec setpriv {user} {root}/daybook "$@"\n')
        service.chmod(0o755)
        (root / "site").mkdir()
        os.chown(root / "site", SERVICE_USER, SERVICE_USER)
        with Cluster(
            root / "site",
            serve=is_serve,
            flags=SMALL_SEGMENTS,
            gateway_flags=("--sink-allow", "127.0.0.1"),
            environment=bad_blocks.environment(),
            binary=str(service),
        ) as cluster:
            yield Site(root, cluster)
