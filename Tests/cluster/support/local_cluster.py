"""A cluster that `cluster/run` keeps below `.cluster/`, for tests of that tool and of the guides that use it."""

import contextlib
import os
from pathlib import Path

from support.harness import BINARY, ROOT
from support.ports import allocate
from support.program import daybook

RUN = Path(ROOT, "cluster", "run")


class LocalCluster:
    """Entering it starts nothing, and leaving it wipes the cluster."""

    def __init__(self, topology="three"):
        self.topology = topology
        self.port = allocate(10)
        self.directory = Path(ROOT, ".cluster", str(self.port))

    def __enter__(self):
        self.clear()
        return self

    def __exit__(self, *_):
        self.clear()

    def clear(self):
        if self.directory.exists():
            self.run("wipe")
        self.directory.with_suffix(".lock").unlink(missing_ok=True)

    def run(self, verb, *words, **options):
        __tracebackhide__ = True
        return daybook(verb, "--ports", str(self.port), *words, binary=RUN, **options)

    def start(self):
        return self.run("start", "--no-build", "--topology", self.topology).stdout

    def status(self):
        return self.run("status", "--json").json

    @property
    def token(self):
        return (self.directory / "token").read_text().strip()

    def pid(self, member):
        """Looks in /proc, not at what the tool says. None if the node or "gateway" does not run."""
        flag, name = ("--genesis", "genesis") if member == "gateway" else ("--data", f"node-{member}")
        for process in Path("/proc").glob("[0-9]*"):
            with contextlib.suppress(OSError):
                command = os.fsdecode((process / "cmdline").read_bytes())
                if command.startswith(f"{BINARY}\0") and f"\0{flag}\0{self.directory / name}\0" in command:
                    return int(process.name)
        return None

    def pids(self):
        members = [*(node["id"] for node in self.status()["nodes"]), "gateway"]
        return {member: self.pid(member) for member in members}
