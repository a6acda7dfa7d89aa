"""The processes of one cluster: `serve`, or three nodes and a gateway."""

import os
import re
import signal
import subprocess
import threading
import time
from typing import NamedTuple

from disks import Disk
from support.fake_clock import remove_shared_memory
from support.harness import BINARY, processor_seconds
from violations import Violation, brief

PORTS = 4
READERS = (1, 2, 8)
NODES = {"node-1": 1, "node-2": 2, "node-3": 3}


class Settings(NamedTuple):
    # "serve", "three", or "setup": three nodes that `setup --restore` has made.
    topology: str
    # None: the default, under which a small store never seals by itself.
    segment_bytes: int | None
    # The policy of daily compactions, or None.
    schedule: str | None
    # The share of each node's own small disk that is in use; None for no such disks.
    fullness: float | None = None


class Cluster:
    def __init__(self, directory, port, clock, settings, timeout, seed):
        self.directory = directory
        self.port = port
        self.clock = clock
        self.settings = settings
        self.timeout = timeout
        self.seed = seed
        self.running = {}
        self.node_was_stopped = False
        self.has_columns = True
        # The monotonic time at which the gateway last died without releasing its leases.
        self.gateway_killed_at = float("-inf")
        # Held by a thread that restarts a process.
        self.lock = threading.Lock()
        self.genesis = directory / "genesis"
        self.secrets = directory.parent / "sink-secrets"
        self.secrets.mkdir(exist_ok=True)
        self.target_key = directory.parent / "target-key"
        self.target_key.write_text("daybook-target-key-1:" + "7" * 64)
        directory.mkdir()
        is_single = settings.topology == "serve"
        self.nodes = ["serve"] if is_single else list(NODES)
        self.gateway = "serve" if is_single else "gateway"
        self.names = self.nodes if is_single else [*self.nodes, self.gateway]
        self.disks: dict[str, Disk] = {}
        for name in self.nodes if settings.fullness else ():
            self.disks[name] = Disk(directory / f"disk-of-{name}", settings.fullness)
        # The node whose disk has no room at all, the nodes that missed entries, and how often each
        # has said that its disk is low.
        self.full_disk: str | None = None
        self.were_away: set[str] = set()
        self.low_warnings: dict[str, int] = {}
        self.token_file = (self.data("serve") if is_single else directory) / "admin-token"

    def environment(self, process):
        inherited = {name: value for name, value in os.environ.items() if not name.startswith("DAYBOOK_")}
        return inherited | self.clock.environment(process)

    def command(self, *arguments, token=None):
        """Runs the command line; with a token, against this cluster."""
        environment = self.environment("command")
        if token:
            environment |= {"DAYBOOK_TO": f"http://127.0.0.1:{self.port}", "DAYBOOK_TOKEN": token}
        words = [str(argument) for argument in arguments]
        pipes = {"stdin": subprocess.DEVNULL, "stdout": subprocess.PIPE, "stderr": subprocess.PIPE}
        with subprocess.Popen([BINARY, *words], env=environment, encoding="utf-8", **pipes) as process:
            try:
                output = process.communicate(timeout=3 * self.timeout)
            except subprocess.TimeoutExpired:
                self.check_alive()
                raise Violation("alive", f"`{words[0]}` does not end", " ".join(words)) from None
            finally:
                process.kill()
                remove_shared_memory(process.pid)
        done = subprocess.CompletedProcess(process.args, process.returncode, *output)
        if done.returncode < 0:
            raise Violation("alive", f"`{words[0]}` crashes", f"{' '.join(words)}\n{brief(done.stderr)}")
        return done

    def succeed(self, *arguments, invariant="equal"):
        done = self.command(*arguments)
        if done.returncode != 0:
            detail = f"{' '.join(done.args)}\n{brief(done.stdout + done.stderr)}"
            raise Violation(invariant, f"`{arguments[0]}` exits with {done.returncode}", detail)
        return done.stdout

    def create(self, source=None, options=()):
        """Makes the data directories, empty or restored from `source`."""
        if self.settings.topology == "serve":
            if source:
                self.succeed("restore", source, "--data", self.data("serve"), *options)
            return
        if self.settings.topology == "setup":
            self.set_up(source, options)
            return
        members = ",".join(f"{number}=127.0.0.1:{self.port + number}" for number in NODES.values())
        genesis = ("--genesis", self.genesis)
        self.succeed("init", "cluster", *genesis, "--members", members, "--admin-token-file", self.token_file)
        for name, number in NODES.items():
            action = ("restore", source, *options) if source else ("init", "node")
            self.succeed(*action, *genesis, "--node", number, "--data", self.data(name))

    def set_up(self, source, options):
        """Unpacks the archives of `setup --restore` for each node. Their certificates are not used."""
        out = self.directory / "setup"
        hosts = {name: f"127.0.0.{number}" for name, number in NODES.items()}
        flags = ("--hosts", ",".join(hosts.values()), "--port", self.port, "--out", out)
        self.succeed("setup", "--restore", source, *flags, *options)
        self.genesis, self.token_file = out / "genesis", out / "admin-token"
        for name, host in hosts.items():
            home = self.data(name).parent
            home.mkdir()
            for archive in (f"{host}.tar", "restored.tar"):
                subprocess.run(["tar", "-xmf", out / archive, "-C", home], check=True)

    def data(self, name):
        directory = (self.disks[name].path if name in self.disks else self.directory) / name
        return directory / "data" if self.settings.topology == "setup" else directory

    def node_directory(self, name):
        nested = self.data(name) / "node"
        return nested if nested.exists() else self.data(name)

    def readers(self, name):
        return os.environ.get("DAYBOOK_TEST_READERS") or READERS[(self.seed + NODES.get(name, 0)) % len(READERS)]

    def arguments(self, name):
        node = ["--data", self.data(name), "--checkpoint-every-s", 1, "--readers", self.readers(name)]
        if not self.has_columns:
            node += ["--columns", "off"]
        if self.settings.segment_bytes:
            node += ["--segment-bytes", self.settings.segment_bytes]
        if self.settings.schedule:
            node += ["--compact-every", "24h", "--compact-policy", self.settings.schedule]
        gateway = ["--listen", f"127.0.0.1:{self.port}", "--requests-per-second-per-token", "off"]
        gateway += ["--sink-secrets", self.secrets, "--sink-allow", "127.0.0.1"]
        gateway += ["--target-key", self.target_key, "--sink-ca", self.directory.parent / "provider-ca.pem"]
        if name == "serve":
            return ["serve", *node, *gateway]
        if name == "gateway":
            return ["gateway", "--genesis", self.genesis, "--loops", 1, *gateway]
        if self.settings.topology == "setup":
            node += ["--genesis", self.genesis, "--founding", self.data(name).parent / "founding"]
        return ["node", *node]

    def start(self):
        """Starts every process that does not run."""
        for name in self.stopped():
            with open(self.directory / f"{name}.log", "ab") as log:
                self.running[name] = subprocess.Popen(
                    [BINARY, *map(str, self.arguments(name))],
                    env=self.environment(name),
                    # For a fair share of the processors, as in support/cluster.py.
                    start_new_session=True,
                    stdin=subprocess.DEVNULL,
                    stdout=log,
                    stderr=log,
                )

    def stop(self, name, number=signal.SIGKILL):
        process = self.running[name]
        process.send_signal(number)
        try:
            process.wait(self.timeout)
        except subprocess.TimeoutExpired:
            raise Violation("alive", "a process ignores SIGTERM", self.log_tail(name)) from None
        del self.running[name]
        self.node_was_stopped |= name in self.nodes
        if name == self.gateway and number == signal.SIGKILL:
            self.gateway_killed_at = time.monotonic()
        remove_shared_memory(process.pid)

    def stop_all(self):
        for name in list(self.running):
            self.stop(name)

    def stopped(self):
        return [name for name in self.names if name not in self.running]

    def running_nodes(self):
        return [name for name in self.nodes if name in self.running]

    def check_alive(self):
        with self.lock:
            exited = [
                (name, process.returncode)
                for name, process in self.running.items()
                if process.poll() is not None
            ]
        if exited:
            name, code = exited[0]
            raise Violation("alive", "a process exits", f"{name} exits with {code}:\n{self.log_tail(name)}")

    def log_tail(self, name):
        lines = (self.directory / f"{name}.log").read_text(errors="replace").splitlines()
        return "\n".join("  " + re.sub(r"^\S+Z level=", "", line)[:200] for line in lines[-5:])

    def lost_links(self):
        return (self.directory / f"{self.gateway}.log").read_bytes().count(b"lost a node")

    def processor_seconds(self):
        self.check_alive()
        return {name: processor_seconds(process.pid) for name, process in self.running.items()}
