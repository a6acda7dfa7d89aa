"""Records the frames that a release sends and the files that its node writes.

It runs three nodes, a gateway and a proxy in front of each node, until frames of every kind have
passed. `frames` gets some of each, one a line: kind and payload. `node` gets the files of one node:
all segments, also those that were compacted away meanwhile.
"""

import contextlib
import os
import shutil
import socket
import struct
import tempfile
import threading
from pathlib import Path

from support import frames
from support.cluster import FULL_TOKEN, GATEWAY, SMALL_SEGMENTS, Cluster
from support.harness import until
from support.mandrill import Mandrill
from support.members import members
from support.ports import allocate
from support.stored_files import is_compressed
from support.wire import Connection, event, post, replay, sensitive

# Missing are 28, 55 and 56, which need a differing log, a directory longer than a frame and a crash, and 38,
# which lease requests replace from rules 4 on.
KINDS = {1, 2, 3, *range(16, 22), *range(24, 28), *range(29, 38), 39, 40, *range(48, 55), 57, 58}
SESSION_USES = 36
STORED_ROWS = 58
OF_EACH_KIND = 8
PAYLOAD_BYTES = 4096


class Tape:
    """The frames that passed, a few of each kind: those that differ in length."""

    def __init__(self):
        self.kinds = {}
        self.lock = threading.Lock()

    def take(self, kind, payload):
        with self.lock:
            known = self.kinds.setdefault(kind, {})
            if len(payload) <= PAYLOAD_BYTES and len(known) < OF_EACH_KIND:
                known.setdefault(len(payload), payload)

    def has(self, kind):
        with self.lock:
            return bool(self.kinds.get(kind))

    def missing(self):
        return {kind for kind in KINDS if not self.has(kind)}

    def write(self, path):
        with open(path, "w", encoding="utf-8") as file:
            for kind, known in sorted(self.kinds.items()):
                file.writelines(f"{kind} {payload.hex()}\n" for payload in known.values())


class Proxy:
    """Passes on what comes to one port to another, and records the frames of both directions."""

    def __init__(self, port, target, tape):
        self.target = target
        self.tape = tape
        self.listener = socket.create_server(("127.0.0.1", port))
        threading.Thread(target=self.accept, daemon=True).start()

    def accept(self):
        while True:
            client, _ = self.listener.accept()
            try:
                server = socket.create_connection(("127.0.0.1", self.target), 5)
            except OSError:
                client.close()
                continue
            server.settimeout(None)
            for pair in ((client, server), (server, client)):
                threading.Thread(target=self.copy, args=pair, daemon=True).start()

    def copy(self, source, sink):
        waiting = b""
        with contextlib.suppress(OSError):
            while content := source.recv(1 << 16):
                sink.sendall(content)
                waiting += content
                while len(waiting) >= 12:
                    length, kind, _ = struct.unpack("<III", waiting[:12])
                    if len(waiting) < 12 + length:
                        break
                    self.tape.take(kind, waiting[12 : 12 + length])
                    waiting = waiting[12 + length :]
        for end in (source, sink):
            with contextlib.suppress(OSError):
                end.shutdown(socket.SHUT_RDWR)


class Recorded(Cluster):
    """Nodes whose addresses in the log are those of proxies."""

    def __init__(self, directory, tape):
        # A replay gets stored rows only from a node with several readers.
        flags = (*SMALL_SEGMENTS, "--readers", "2")
        super().__init__(directory, flags=flags, election_ms=400, token_flags=FULL_TOKEN)
        self.own_ports = allocate(10)
        self.proxies = [Proxy(self.port + node, self.own_ports + node, tape) for node in self.founders]

    def listen(self, node):
        return f"127.0.0.1:{self.own_ports + node}"

    def post_revisions(self, name, count=20):
        events = (event(f"{name}-{number % 7}", notes=[name, number, "x" * 300]) for number in range(count))
        self.append(events, token=self.token)

    def follower(self):
        return next(node for node in self.founders if node != self.leader())


def keep_files(cluster, node, folder):
    """Copies the log and the node's own files, but not what is derived from them."""
    folder.mkdir(exist_ok=True)
    for path in cluster.data(node).iterdir():
        is_derived = path.suffix in (".places", ".index", ".summary", ".columns")
        if not is_derived and path.name not in ("lock", "spare.segment"):
            shutil.copy(path, folder)


def trim(folder):
    """Cuts off the zeros after each segment's last entry."""
    for path in folder.glob("*.segment"):
        if not is_compressed(path):
            os.truncate(path, (len(path.read_bytes().rstrip(b"\0")) + 7) // 8 * 8)


def install(cluster):
    """A node that is away for more segments than are held in memory takes over the archive."""
    away = cluster.follower()
    cluster.kill(away)
    for part in range(6):
        cluster.post_revisions(f"away-{part}", 2)
        cluster.call("POST", "/v1/cluster/seal")
    cluster.restart(away)


def greet_wrongly(cluster):
    with Connection(cluster.port + 1) as connection:
        connection.send(frames.hello(b"\7" * 16))
        assert frames.read(connection)[0] == frames.REFUSAL


def send_mail(cluster, tape):
    """A user registers by a gateway that hands over mail, which reports sessions and mail."""
    rules, key = cluster.directory / "rules", cluster.directory / "key"
    rules.write_text("from = a@example.com\nwelcome = on\n")
    key.write_text("md-key\n")
    cluster.run("alert", "set", rules)
    with Mandrill(allocate(1)) as mandrill:
        cluster.restart(GATEWAY, "--mandrill-key-file", key, "--mandrill-endpoint", mandrill.url)
        login = {"email": "ada@example.com", "password": "a-good-password"}
        cluster.call("POST", "/api/v1/users/create", login)
        session = sensitive(cluster.port, "sessions/create", {**login, "application": "planoorder"})
        token = session.json["session"]["token"]
        name = {"first_name": "Ada", "last_name": "L"}
        sensitive(cluster.port, "users/client_register", {"token": token, **name})
        until(mandrill.taken, 60, "mail is handed over")

        def is_reported():
            response = post(cluster.port, "/api/v1/sessions/read", {"token": token})
            assert response.status == 200, response.body
            return tape.has(SESSION_USES)

        # A use is reported a minute after the one before.
        until(is_reported, 120, "a use is reported", 1)


def read_by_subscription(cluster):
    """A reader takes a page and acknowledges it, which its gateway reports to the leader."""
    cluster.call("POST", "/v1/subscriptions", {"name": "reader", "from": 0}, token=cluster.token)
    page = cluster.call("GET", "/v1/subscriptions/reader/events?limit=2", token=cluster.token)
    acknowledgement = {name: page[name] for name in ("sequence", "lease")}
    cluster.call("POST", "/v1/subscriptions/reader/acknowledge", acknowledgement, token=cluster.token)


def replay_stored_rows(cluster, tape):
    """A long replay gets archived entries as they are stored. Compressed ones are short enough to keep."""
    for number in range(100):
        cluster.append([event(f"long-{number}", notes=["x" * 30_000])], token=cluster.token)
    cluster.seal()

    def is_recorded():
        replay(cluster.port, cluster.admin_token)
        return tape.has(STORED_ROWS)

    until(is_recorded, 60, "stored rows are sent", 1)


def record(cluster, target, tape):
    greet_wrongly(cluster)
    cluster.post_revisions("first")
    cluster.run("history", "first-1")
    cluster.run("search", "--limit", "2", "--filter", "recorded_since:2020-01-01")
    cluster.run("search", "--count", "--filter", "running")
    read_by_subscription(cluster)
    cluster.make_leader(cluster.follower())
    cluster.offline("token", "reset", "--data", cluster.data(cluster.follower()))
    send_mail(cluster, tape)
    cluster.call("POST", "/v1/cluster/seal")
    cluster.post_revisions("first")
    cluster.seal()
    kept = target / "node"
    keep_files(cluster, 1, kept)
    cluster.run("compact", "--wait")
    cluster.post_revisions("last", 3)
    until(lambda: {row["lag_entries"] for row in members(cluster).values()} == {0}, 60, "no node lags")
    cluster.until_settled()
    cluster.stop(1)
    keep_files(cluster, 1, kept)
    trim(kept)
    cluster.restart(1)
    install(cluster)
    replay_stored_rows(cluster, tape)
    until(lambda: not tape.missing(), 60, f"frames of the kinds {tape.missing()}")


def record_frames(target: Path) -> None:
    tape = Tape()
    with (
        tempfile.TemporaryDirectory(prefix="daybook-") as directory,
        Recorded(Path(directory), tape) as cluster,
    ):
        record(cluster, target, tape)
    tape.write(target / "frames")
