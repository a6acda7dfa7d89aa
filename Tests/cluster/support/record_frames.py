"""Records the frames that a release sends and the files that its node writes.

It runs three nodes, a gateway and a proxy in front of each node, until frames of every kind have
passed. `frames` gets some of each, one a line: kind and payload. `node` gets the files of one node:
all segments, also those that were compacted away meanwhile.
"""

import contextlib
import json
import os
import shutil
import signal
import socket
import struct
import tempfile
import threading

from support import frames
from support.harness import until
from support.mandrill import Mandrill
from support.nodes import Nodes
from support.ports import allocate
from support.stored_files import is_compressed
from support.wire import Connection, ask, bearer, equal, event, json_lines, post, sensitive

BASE = allocate(40)
KINDS = {1, 2, 3, 16, 17, 18, 19, 20, 21, 24, 25, 26, 27, *range(32, 39), *range(48, 55)}
SESSION_USES = 36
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
                for payload in known.values():
                    file.write(f"{kind} {payload.hex()}\n")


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
                    self.tape.take(kind, waiting[12:12 + length])
                    waiting = waiting[12 + length:]
        for end in (source, sink):
            with contextlib.suppress(OSError):
                end.shutdown(socket.SHUT_RDWR)


class Recorded(Nodes):
    """Nodes whose addresses in the log are those of proxies."""

    def __init__(self, directory, tape):
        self.proxies = [Proxy(BASE + node, BASE + 10 + node, tape) for node in (1, 2, 3)]
        super().__init__(directory, [1, 2, 3], BASE)

    def listen(self, node):
        return f"127.0.0.1:{self.base + 10 + node}"

    def do(self, *arguments):
        done = self.cli(*arguments)
        equal(done.returncode, 0, f"{arguments}: {done.stdout}{done.stderr}")

    def post(self, name, count=20, size=300):
        lines = json_lines(event(f"{name}-{number % 7}", notes=[name, number, "x" * size])
                           for number in range(count))
        answer = ask(self.base, "POST", "/v1/events", lines,
                     [*bearer(self.token), ("Content-Type", "application/x-ndjson")])
        equal({line["code"] for line in answer.lines}, {200}, "the codes")


def keep_files(nodes, node, folder):
    """The files that say something: the log and the node's own; not what is made from them."""
    os.makedirs(folder, exist_ok=True)
    for name in os.listdir(nodes.data(node)):
        if name.endswith((".places", ".index", ".summary", ".columns")) or name in ("lock", "spare.segment"):
            continue
        shutil.copy(os.path.join(nodes.data(node), name), folder)


def trim(folder):
    """Zeros behind the last entry say nothing."""
    for name in os.listdir(folder):
        if name.endswith(".segment") and not is_compressed(os.path.join(folder, name)):
            with open(os.path.join(folder, name), "r+b") as file:
                content = file.read().rstrip(b"\0")
                file.truncate((len(content) + 7) // 8 * 8)


def install(nodes):
    """A node that is away for more segments than are held in memory takes over the archive."""
    away = next(node for node in (1, 2, 3) if node != nodes.leader())
    nodes.kill(away)
    for part in range(6):
        nodes.post(f"away-{part}", 2)
        ask(nodes.base, "POST", "/v1/cluster/seal", headers=bearer(nodes.admin_token))
    nodes.start(away)
    until(lambda: nodes.members()[away]["lag_entries"] == 0, 30, "it has caught up")


def greet_wrongly(nodes):
    with Connection(int(nodes.address(1).split(":")[1])) as connection:
        connection.send(frames.hello(b"\7" * 16))
        equal(frames.read(connection)[0], frames.REFUSAL, "the answer")


def send_mail(nodes, directory, tape):
    """A user registers by a gateway that hands over mail, which reports sessions and mail."""
    rules, key = (os.path.join(directory, name) for name in ("rules", "key"))
    for path, text in ((rules, "from = a@example.com\nwelcome = on\n"), (key, "md-key\n")):
        with open(path, "w", encoding="utf-8") as file:
            file.write(text)
    nodes.do("alert", "set", rules)
    with Mandrill(BASE + 30) as mandrill:
        nodes.gateway.end()
        nodes.start_gateway("--mandrill-key-file", key, "--mandrill-endpoint", mandrill.url)
        until(nodes.is_ready, 20, "the gateway is ready")
        email, password = "ada@example.com", "a-good-password"
        answer = post(nodes.base, "/api/v1/users/create", {
            "token": nodes.admin_token, "email": email, "password": password})
        equal(answer.status, 200, answer.body)
        token = sensitive(nodes.base, "sessions/create", {
            "email": email, "password": password, "application": "planoorder",
        }).json["session"]["token"]
        sensitive(nodes.base, "users/client_register", {
            "token": token, "first_name": "Ada", "last_name": "L"})
        until(mandrill.taken, 20, "mail is handed over")
        # A use is told a minute after the one before.
        def is_told():
            answer = post(nodes.base, "/api/v1/sessions/read", {"token": token})
            equal(answer.status, 200, answer.body)
            return tape.has(SESSION_USES)
        until(is_told, 90, "a use is told", 1)


def read_by_subscription(nodes: Recorded) -> None:
    """A reader takes a page and acknowledges it, which its gateway reports to the leader."""
    headers = [*bearer(nodes.token), ("Content-Type", "application/json")]

    def request(method: str, path: str, body: dict[str, object] | None = None) -> dict[str, object]:
        content = json.dumps(body).encode() if body else b""
        response = ask(nodes.base, method, "/v1/subscriptions" + path, content, headers)
        equal(response.status, 200, response.body)
        return response.json

    request("POST", "", {"name": "reader", "from": 0})
    page = request("GET", "/reader/events?limit=2")
    request("POST", "/reader/acknowledge", {name: page[name] for name in ("sequence", "lease")})


def record(nodes, directory, target, tape):
    greet_wrongly(nodes)
    nodes.post("first")
    nodes.do("history", "first-1")
    nodes.do("search", "--limit", "2", "--filter", "recorded_since:2020-01-01")
    nodes.do("search", "--count", "--filter", "running")
    read_by_subscription(nodes)
    nodes.do("transfer", str(next(node for node in (1, 2, 3) if node != nodes.leader())))
    send_mail(nodes, directory, tape)
    ask(nodes.base, "POST", "/v1/cluster/seal", headers=bearer(nodes.admin_token))
    nodes.post("first")
    ask(nodes.base, "POST", "/v1/cluster/seal", headers=bearer(nodes.admin_token))
    until(lambda: min(row["archived_through"] for row in nodes.view()["nodes"]) > 0
          and len({row["archived_through"] for row in nodes.view()["nodes"]}) == 1, 20, "archived")
    kept = os.path.join(target, "node")
    keep_files(nodes, 1, kept)
    nodes.do("compact", "--wait")
    nodes.post("last", 3)
    until(lambda: {row["lag_entries"] for row in nodes.members().values()} == {0}, 20, "all equal")
    nodes.running.pop(1).end(signal.SIGTERM)
    keep_files(nodes, 1, kept)
    trim(kept)
    nodes.start(1)
    install(nodes)
    until(lambda: not tape.missing(), 20, f"frames of all kinds but {tape.missing()}")


def record_frames(target: str) -> None:
    tape = Tape()
    with tempfile.TemporaryDirectory(prefix="daybook-") as directory:
        nodes = Recorded(directory, tape)
        try:
            record(nodes, directory, target, tape)
        finally:
            nodes.close()
    tape.write(os.path.join(target, "frames"))
