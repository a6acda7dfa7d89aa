"""A cluster whose members change between the previous release and the new program."""

import contextlib
import hashlib
import re
import shutil
import signal

from support import releases
from support.cluster import FULL_TOKEN, GATEWAY, SMALL_SEGMENTS, TIMEOUT, Cluster
from support.harness import BINARY, until
from support.members import add_node, promote
from support.stored_files import plain_bytes
from support.stores import unpack_store

NODES = (1, 2, 3)
OLD, NEW = "old", "new"
# Refusals of a transfer that pass by themselves.
TRANSIENT = "under-way|member-unreachable|member-lags|transfer-abandoned|not-ready"


class Mixed(Cluster):
    """Nodes, a gateway and commands, each of the release `origin` or of the new one."""

    def __init__(self, directory, origin=releases.PREVIOUS):
        self.programs = {OLD: releases.program(origin), NEW: BINARY}
        super().__init__(
            directory,
            flags=(*SMALL_SEGMENTS, "--checkpoint-every-s", "1"),
            election_ms=400,
            token_flags=FULL_TOKEN,
            binary=self.programs[OLD],
        )
        self.digests = {}
        self.lease = None
        self.read_through = -1

    def release(self, member):
        return NEW if self.binaries.get(member) == BINARY else OLD

    def nodes_of(self, release):
        return [node for node in NODES if self.release(node) == release]

    def follower(self):
        leader = self.leader()
        return next(node for node in NODES if node != leader)

    def change(self, member, release, number=signal.SIGTERM):
        """Ends the member, and starts the release on its files."""
        assert_understood(self.running[member])
        self.stop(member, number)
        self.binaries[member] = self.programs[release]
        self.restart(member)

    def until_can_stop(self, node):
        """Waits as the guide does."""

        def can_stop():
            return self.run("doctor", "--can-stop", str(node), code=None).returncode == 0

        until(can_stop, TIMEOUT, f"node {node} can be stopped", 0.2)

    def rules(self):
        return self.status()["upgrade"]["rules"]

    def finish(self, code=0):
        return self.run("upgrade", "finish", code=code).output

    def lead(self, release):
        """Has a node of that release lead."""

        def leads():
            if self.release(self.leader()) == release:
                return True
            # The leader refuses until it has reconnected to a node that was just restarted.
            done = self.run("transfer", str(self.nodes_of(release)[0]), code=None)
            assert done.returncode == 0 or re.search(TRANSIENT, done.stderr), done.stderr
            return False

        until(leads, TIMEOUT, f"a node of the {release} release leads", 0.2)

    def archived(self, node):
        """Digests of the node's sealed segments and state tables, by name."""
        found = {}
        paths = sorted(self.data(node).iterdir())
        segments = [path for path in paths if re.fullmatch(r"\d{20}(\.\d+)?\.segment", path.name)]
        for path in segments[:-1] + [path for path in paths if path.suffix == ".state"]:
            status = path.stat()
            # Decompressing everything at each look would take longer than a segment lasts under load.
            key = (path, status.st_ino, status.st_size, status.st_mtime_ns)
            if key not in self.digests:
                self.digests[key] = hashlib.sha256(plain_bytes(path)).hexdigest()
            found[path.name] = self.digests[key]
        return found

    def until_same_files(self):
        """Seals what there is, and waits until all nodes have the same files."""
        self.ask("POST", "/v1/cluster/seal")
        differences = []

        def are_same():
            # A table may be replaced by a newer one while it is looked at.
            with contextlib.suppress(FileNotFoundError):
                first, *others = [self.archived(node) for node in NODES]
                differences[:] = [sorted(set(first.items()) ^ set(other.items())) for other in others]
                return not any(differences)
            return False

        try:
            until(are_same, TIMEOUT, "all nodes have the same segments and state tables")
        except AssertionError as error:
            raise AssertionError(f"{error}; node 1 differs from the others in {differences}") from None

    def request(self, method, target, body=None):
        """The response to the application's request, which is repeated while the cluster is not ready."""

        def attempt():
            response = self.ask(method, target, body, self.token, [("Prefer", "wait=90")])
            return response if response.status != 503 else None

        response = until(attempt, 180, f"{method} {target}", 0.2)
        assert response.status == 200, f"{method} {target}: {response.body[:300]!r}"
        return response

    def log_key(self):
        return self.request("GET", "/tlog/vkey").body.decode().strip()


class GrownStore(Mixed):
    """The recorded store of the release `store` on three nodes of the previous release, which keeps its rules."""

    def __init__(self, directory, store):
        super().__init__(directory)
        self.store = store

    def create(self):
        unpack_store(self.store.recording, self.directory)
        served = self.directory / "data"
        (served / "node").rename(self.data(1))
        for path in served.iterdir():
            shutil.move(path, self.directory)
        self.admin_token = self.admin_token_file.read_text().strip()
        # The genesis has the first node's address at the time of the recording.
        self.flags += ["--nodes", f"1={self.address(1)}"]
        self.gateway_flags += self.flags[-2:]
        self.founders = [1]
        self.start_all()
        self.run("member", "move", "1", "--address", self.address(1))
        for node in NODES[1:]:
            add_node(self, node)
            promote(self, node)
        self.founders = list(NODES)
        self.gateway_flags[-1] = ",".join(f"{node}={self.address(node)}" for node in NODES)
        self.restart(GATEWAY)
        self.run("token", "create", *self.token_flags, "--out", self.token_file)
        self.token = self.token_file.read_text().strip()
        self.until_equal()
        assert self.rules() == self.store.rules


def assert_understood(process):
    """Nobody sent the process what it cannot read."""
    assert re.findall(r".*(?:refused a frame|closed a (?:connection|link)).*", process.said()) == []
