"""A cluster whose members are started one by one, each with a program of its own choice."""

import json
import os
import signal
import subprocess

from support import harness
from support.harness import BINARY, Daybook, is_ready, until
from support.wire import CREATE, ask, bearer, equal, event, post

ELECTION_MS = 400
SEGMENT_BYTES = 131072


class Nodes:
    """Nodes that are started one by one, and a gateway that knows only the founders."""

    def __init__(self, directory, founders, base):
        self.directory = directory
        self.base = base
        self.genesis = os.path.join(directory, "genesis")
        self.admin = os.path.join(directory, "admin-token")
        self.running = {}
        self.gateway = None
        try:
            self.found(founders)
        except BaseException:
            self.close()
            raise

    def found(self, founders):
        members = ",".join(f"{node}={self.address(node)}" for node in founders)
        self.init("cluster", "--genesis", self.genesis, "--admin-token-file", self.admin,
                  "--members", members)
        for node in founders:
            self.make(node)
            self.start(node)
        self.start_gateway()
        until(self.is_ready, 60, "the gateway is ready")
        self.admin_token = harness.read_text(self.admin).strip()
        path = os.path.join(self.directory, "token")
        done = self.cli("token", "create", "--application", "planoorder", "--name", "load",
                        "--permission", "*", "--out", path)
        equal(done.returncode, 0, f"the token's making, {done.stderr}")
        self.token = harness.read_text(path).strip()

    def close(self):
        for process in [self.gateway, *self.running.values()]:
            if process:
                process.end(signal.SIGKILL)

    def binary(self, _):
        """The program of a node's number, "gateway" or "cli"."""
        return BINARY

    def start_gateway(self, *more):
        self.gateway = Daybook("gateway", "--listen", f"127.0.0.1:{self.base}", "--genesis",
                               self.genesis, *more, binary=self.binary("gateway"))

    def address(self, node):
        return f"127.0.0.1:{self.base + node}"

    def listen(self, node):
        return self.address(node)

    def data(self, node):
        return os.path.join(self.directory, f"node-{node}")

    def is_ready(self):
        return is_ready(self.base)

    def init(self, *arguments):
        done = subprocess.run([self.binary("cli"), "init", *arguments], stdin=subprocess.DEVNULL,
                              capture_output=True, text=True, timeout=60, check=False)
        equal(done.returncode, 0, f"the exit code of init, {done.stderr}")

    def make(self, node, *more):
        self.init("node", "--genesis", self.genesis, "--node", str(node), "--data",
                  self.data(node), *more)

    def start(self, node, *more):
        self.running[node] = Daybook(
            "node", "--data", self.data(node), "--listen", self.listen(node),
            "--election-timeout-ms", str(ELECTION_MS), "--segment-bytes", str(SEGMENT_BYTES), *more,
            binary=self.binary(node))

    def kill(self, node):
        self.running.pop(node).end(signal.SIGKILL)

    def cli(self, *arguments):
        return subprocess.run(
            [self.binary("cli"), *arguments, "--to", f"http://127.0.0.1:{self.base}", "--token-file",
             self.admin], stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=60,
            check=False)

    def member(self, verb, node, *more, expected=0):
        done = self.cli("member", verb, str(node), *more)
        equal(done.returncode, expected,
              f"the exit code of member {verb} {node}: {done.stdout}{done.stderr}")
        return done.stdout + done.stderr

    def members(self):
        done = self.cli("member", "list", "--json")
        equal(done.returncode, 0, f"the exit code of member list: {done.stderr}")
        return {row["id"]: row for row in json.loads(done.stdout)["members"]}

    def roles(self):
        return {node: row["member"] for node, row in self.members().items()}

    def add(self, node, *more):
        """The documented way: two commands at the cluster, two at the new machine."""
        self.member("add", node, "--address", self.address(node))
        self.make(node, "--join")
        self.start(node, *more)

    def promote(self, node, seconds=60):
        def done():
            return self.cli("member", "promote", str(node)).returncode == 0
        until(done, seconds, f"node {node} is promoted", 0.1)

    def view(self):
        answer = ask(self.base, "GET", "/v1/cluster", headers=bearer(self.admin_token))
        equal(answer.status, 200, "the status of /v1/cluster")
        return answer.json

    def leader(self, seconds=60):
        def found():
            view = self.view()
            return view["leader"] if view["serves"] else None
        return until(found, seconds, "a leader serves")

    def term(self):
        return self.view()["term"]

    def post(self, unique_id):
        """The status of one event's post."""
        return post(self.base, CREATE, event(unique_id, token=self.token)).status

    def said(self, node, text, seconds=60):
        until(lambda: text in self.running[node].said(), seconds, f"node {node} says: {text}")
