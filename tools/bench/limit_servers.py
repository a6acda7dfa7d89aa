"""The cluster of one row of tools/bench/limits, and what is measured on it."""

import contextlib
import itertools
import json
import socket
import subprocess
import time
from collections.abc import Callable, Iterable, Iterator
from pathlib import Path
from typing import Any

import control  # type: ignore[import-not-found]
import processes  # type: ignore[import-not-found]
import state  # type: ignore[import-not-found]
from limit_client import Client, Request, api
from measuring import Failure, process_nanoseconds, written_bytes

APPLICATION = "planox2"
BULK_EVENTS = 2_000
# Slow posts are measured for no longer than this.
POST_SECONDS = 3.0


def event(unique_id: str, **members: Any) -> dict[str, Any]:
    """A finished run, unless `stop_time` is None."""
    return {
        "unique_id": unique_id,
        "script_name": "Nightly export",
        "host_name": "fms01.example.com",
        "file_name": "Orders.fmp12",
        "start_time": "2026-03-01T02:00:00Z",
        "stop_time": "2026-03-01T02:00:09Z",
        "notes": ["1200 rows were exported to the archive of the accounting department"],
        **members,
    }


class Servers:
    """Nodes and a gateway with one loop, in the directory that cluster/run uses for these ports."""

    def __init__(self, base: int, topology: str) -> None:
        self.cluster: Any = state.Cluster(base, topology)
        self.directory = Path(self.cluster.directory)
        if self.directory.exists():
            raise Failure(f"there is a cluster on {base}: choose other --ports, or wipe it with cluster/run")
        control.check_ports(self.cluster, self.cluster.members())
        self.secrets = self.directory / "secrets"
        # Mail, chat and sinks go here. It is bound and never listens, so every attempt fails at once.
        self.receiver = socket.socket()
        self.receiver.bind(("127.0.0.1", 0))
        self.receiver_address = f"127.0.0.1:{self.receiver.getsockname()[1]}"
        self.children: list[tuple[int | str, subprocess.Popen[bytes]]] = []
        self.numbers = itertools.count()
        self.admin_token = ""
        self.token = ""
        self._client: Client | None = None

    def create(self) -> None:
        control.initialise(self.cluster)
        self.secrets.mkdir()
        self.admin_token = Path(self.cluster.admin_token_file).read_text().strip()
        self.token = self.admin_token
        self._start()
        self.token = self.client.json(api("tokens/create", application=APPLICATION))["data"]["token"]

    def remove(self) -> None:
        self.disconnect()
        self._kill()
        self.receiver.close()
        if self.directory.exists():
            self.cluster.erase()

    def _kill(self) -> None:
        for _, child in self.children:
            child.kill()
            child.wait()
        self.children = []

    def _start(self) -> None:
        """Returns when a post is acknowledged."""
        flags = ["--loops", "1", "--requests-per-second-per-token", "off"]
        flags += ["--sink-secrets", str(self.secrets), "--sink-allow", "127.0.0.1"]
        flags += ["--smtp-server", f"smtp://{self.receiver_address}"]
        for member in self.cluster.members():
            command = self.cluster.command(member) + (flags if member == "gateway" else [])
            self.children.append((member, processes.launch(command, self.cluster.log(member))))
        self.wait_until(self._takes_post, pause=0.01)

    def _takes_post(self) -> bool:
        try:
            response = self.client.send(self._post(), self.token)
        except ConnectionError:
            self.disconnect()
            return False
        if response.status not in (200, 503):
            raise Failure(f"a post got {response}")
        return response.status == 200

    def wait_until(self, condition: Callable[[], bool], pause: float = 0.1) -> None:
        """Only the row's time cap, or the end of a server, ends the wait otherwise."""
        while not condition():
            control.check_alive(self.cluster, self.children)
            time.sleep(pause)

    # Requests

    @property
    def client(self) -> Client:
        """The administrator's connection."""
        self._client = self._client or Client(self.cluster.base, self.admin_token)
        return self._client

    def disconnect(self) -> None:
        if self._client:
            self._client.close()
        self._client = None

    def _post(self) -> Request:
        return api("audit_events_fmp/create", **event(f"post-{next(self.numbers)}"))

    def append(self, events: Iterable[dict[str, Any]]) -> None:
        """Records new events in bulk. Their mail may fail."""
        waiting = iter(events)
        while lines := [json.dumps(one) for one in itertools.islice(waiting, BULK_EVENTS)]:
            body = "\n".join(lines).encode()
            request = Request("POST", "/v1/events", body, ("Content-Type: application/x-ndjson",))
            results = [json.loads(line) for line in self.client.call(request, self.token).splitlines()]
            failed = [result for result in results if result.get("data", {}).get("duplicate") is not False]
            if failed or len(results) != len(lines):
                raise Failure(f"not all events were recorded: {failed[:1]}")

    def status(self) -> Any:
        return self.client.json(Request("GET", "/v1/cluster"))

    def used(self, limit: str) -> int:
        """How much of a limit is used. A node's status can lag, so this waits for one with a new post."""
        sequence = json.loads(self.client.call(self._post(), self.token))["data"]["sequence"]
        self.wait_until(
            lambda: any(
                node["role"] == "leader" and node["next_sequence"] > sequence
                for node in self.status()["nodes"]
            )
        )
        for row in self.status().get("limits", []):
            if row["name"] == limit:
                return int(row["used"])
        raise Failure(f"GET /v1/cluster does not count {limit}")

    def metric(self, name: str) -> int:
        for line in self.client.call(Request("GET", "/metrics")).decode().splitlines():
            if line.startswith(name + " "):
                return int(line.split()[1])
        raise Failure(f"there is no metric {name}")

    def command(self, *arguments: str) -> Any:
        """Runs `daybook` as the administrator, and returns what `--json` prints."""
        where = ["--to", self.cluster.url, "--token-file", self.cluster.admin_token_file, "--json"]
        done = subprocess.run(
            [state.BINARY, *arguments, *where], stdin=subprocess.DEVNULL, capture_output=True, check=False
        )
        # The gateway may have closed it as idle.
        self.disconnect()
        if done.returncode != 0:
            raise Failure(f"daybook {arguments[0]}: {done.stderr[-300:].decode(errors='replace')}")
        return json.loads(done.stdout)

    # Measurements

    def cpu_seconds(self) -> float:
        """Of all servers, since their start."""
        return sum(process_nanoseconds(child.pid) for _, child in self.children) / 1e9

    def written_bytes(self, thread: str | None) -> int:
        return sum(written_bytes(child.pid, thread) for member, child in self.children if member != "gateway")

    def cpu_seconds_of(self, work: Callable[[], object]) -> float:
        before = self.cpu_seconds()
        work()
        return self.cpu_seconds() - before

    def idle_share(self, seconds: float) -> float:
        """The share of a core that the servers use while no request comes."""
        began = time.monotonic()
        return self.cpu_seconds_of(lambda: time.sleep(seconds)) / (time.monotonic() - began)

    def settle(self) -> None:
        """Gives work in the background, such as a new spare segment, up to a second."""
        for _ in range(10):
            if self.idle_share(0.1) < 0.05:
                return

    def post_seconds(self, count: int) -> float:
        """The mean CPU time of posts that one client sends one after another."""
        self.settle()
        self._posts(count // 10, POST_SECONDS / 10)
        before = self.cpu_seconds()
        sent = self._posts(count, POST_SECONDS)
        return (self.cpu_seconds() - before) / sent

    def _posts(self, count: int, seconds: float) -> int:
        end = time.monotonic() + seconds
        for sent in range(1, count + 1):
            self.client.call(self._post(), self.token)
            if time.monotonic() > end:
                return sent
        return count

    def restart(self) -> tuple[float, float]:
        """Kills the nodes and starts everything: CPU and wall seconds until a post is acknowledged."""
        self.disconnect()
        # The gateway releases its leases, or the next one would deliver nothing for a term.
        _, gateway = self.children[-1]
        gateway.terminate()
        gateway.wait()
        self.children.pop()
        self.settle()
        self._kill()
        began = time.monotonic()
        self._start()
        return self.cpu_seconds(), time.monotonic() - began


@contextlib.contextmanager
def running(base: int, topology: str) -> Iterator[Servers]:
    servers = Servers(base, topology)
    try:
        servers.create()
        yield servers
    finally:
        servers.remove()
