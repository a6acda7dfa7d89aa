"""Real servers on loopback: nodes with gateways, or one `daybook serve`.

Members are named by number (nodes) or letter (gateways). `daybook serve` is node 1, and serves at
gateway a's port.
"""

import json
import signal
from collections.abc import Iterable, Sequence
from pathlib import Path
from typing import Any, Self

from support.fake_clock import DAY, FakeClock
from support.harness import BINARY, accepts, is_ready, until
from support.ports import allocate
from support.program import Daybook, Done, Environment, Word, daybook
from support.wire import CREATE, JSON_TYPE, Answer, Closed, ask, bearer, event, json_lines, post, replay

Member = int | str

GATEWAY = "a"
TIMEOUT = 120
# Gateway a has the first port, node N is at offset N, and gateway b at offset 11.
PORT_COUNT, GATEWAY_OFFSET = 20, 10
SEGMENT_BYTES = 131_072
SMALL_SEGMENTS = ("--segment-bytes", str(SEGMENT_BYTES))
# Flags of `daybook token create`.
USUAL_TOKEN = ("--application", "planox2")
FULL_TOKEN = ("--application", "planoorder", "--name", "load", "--permission", "*")
# What a node or gateway logs when it rejects a frame or loses its link.
LINK_ERRORS = ("closed a connection", "closed a link", "lost a node")
# Several rounds of the reports in which nodes exchange their clocks.
CLOCK_REPORTS_MS = 1_000


class Cluster:
    """Entering it starts the servers, and leaving it kills them.

    - `nodes`: how many founders, or their numbers.
    - `serve`: one `daybook serve` instead, with a request deadline of 60 s.
    - `flags`, `gateway_flags`, `environment`: for every start of a node, of a gateway, and of both.
    - `election_ms`: the nodes' election timeout; None and `serve` leave the program's own.
    - `token_flags`: of the application's token, `token`. `serve` makes one only if they are given.
    - `fake_clock`: servers and commands share a wall clock that `advance` moves.
    - `binary`: the program. `binaries` gives another one to a member, or to commands as "cli".
    """

    def __init__(
        self,
        directory: Path,
        nodes: int | Iterable[int] = 3,
        *,
        serve: bool = False,
        flags: Sequence[str] = (),
        gateway_flags: Sequence[str] = (),
        environment: Environment | None = None,
        election_ms: int | None = 500,
        token_flags: Sequence[str] | None = None,
        fake_clock: bool = False,
        binary: str = BINARY,
        binaries: dict[Member, str] | None = None,
    ) -> None:
        self.directory = Path(directory)
        (self.directory / "logs").mkdir(parents=True, exist_ok=True)
        self.is_serve = serve
        self.founders = [1] if serve else list(range(1, nodes + 1) if isinstance(nodes, int) else nodes)
        self.flags, self.gateway_flags = list(flags), list(gateway_flags)
        self.election_ms = election_ms
        self.token_flags = USUAL_TOKEN if token_flags is None and not serve else token_flags
        self.binary, self.binaries = binary, dict(binaries or {})
        self.clock = FakeClock(self.directory / "clock") if fake_clock else None
        self.environment = dict(environment or {})
        self.port = allocate(PORT_COUNT)
        self.url = f"http://127.0.0.1:{self.port}"
        self.genesis = self.directory / "genesis"
        self.admin_token_file = (self.data() if serve else self.directory) / "admin-token"
        self.token_file = self.directory / "token"
        self.running: dict[Member, Daybook] = {}

    def __enter__(self) -> Self:
        try:
            self.create()
        except BaseException:
            self.close()
            raise
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def create(self) -> None:
        """Founds the cluster, and returns when it serves."""
        if not self.is_serve:
            members = ",".join(f"{node}={self.address(node)}" for node in self.founders)
            token = ("--admin-token-file", self.admin_token_file)
            self.offline("init", "cluster", "--genesis", self.genesis, *token, "--members", members)
            for node in self.founders:
                self.init_node(node)
        self.start_all()
        self.admin_token = self.admin_token_file.read_text().strip()
        if self.token_flags:
            self.run("token", "create", *self.token_flags, "--out", self.token_file)
            self.token = self.token_file.read_text().strip()

    def close(self) -> None:
        for member in list(self.running):
            self.kill(member)

    # Places

    def data(self, node: int = 1) -> Path:
        return self.directory / f"node-{node}"

    def files(self, node: int = 1) -> Path:
        """The directory with the segments, which `serve` has below its data directory."""
        return self.data(node) / "node" if self.is_serve else self.data(node)

    def address(self, node: int) -> str:
        """Where other members reach the node."""
        return f"127.0.0.1:{self.port + node}"

    def listen(self, node: int) -> str:
        return self.address(node)

    def gateway_port(self, gateway: str = GATEWAY) -> int:
        return self.port if gateway == GATEWAY else self.port + GATEWAY_OFFSET + "abcdefghij".index(gateway)

    def urls(self, gateways: str = GATEWAY) -> str:
        """A value for --to: "ba" names gateway b, then a."""
        return ",".join(f"http://127.0.0.1:{self.gateway_port(name)}" for name in gateways)

    def log_file(self, member: Member) -> Path:
        return self.directory / "logs" / f"{'node' if isinstance(member, int) else 'gateway'}-{member}.log"

    def log(self, member: Member = 1) -> str:
        """The output of all starts. `running[member].said()` has only that of the last one."""
        return self.log_file(member).read_text(encoding="utf-8", errors="replace")

    # Processes

    def init_node(self, node: int, *flags: Word) -> None:
        self.offline(
            "init", "node", "--genesis", self.genesis, "--node", str(node), "--data", self.data(node), *flags
        )

    def arguments(self, member: Member) -> list[Word]:
        """The member's command line."""
        if isinstance(member, str):
            listen = f"127.0.0.1:{self.gateway_port(member)}"
            return ["gateway", "--listen", listen, "--genesis", self.genesis, *self.gateway_flags]
        if self.is_serve:
            front = (
                "--listen",
                f"127.0.0.1:{self.port}",
                "--request-deadline-ms",
                "60000",
                *self.gateway_flags,
            )
            return ["serve", "--data", self.data(member), *front, *self.flags]
        timeout = ("--election-timeout-ms", str(self.election_ms)) if self.election_ms else ()
        return ["node", "--data", self.data(member), "--listen", self.listen(member), *timeout, *self.flags]

    def start(self, member: Member = 1, *flags: Word, environment: Environment | None = None) -> Daybook:
        """Starts a member, killing it first if it runs. Does not wait for it."""
        self.kill(member)
        self.running[member] = Daybook(
            *self.arguments(member),
            *flags,
            binary=self.binaries.get(member, self.binary),
            environment={
                # A server warns of each variable with its prefix that is no setting.
                "DAYBOOK_TEST_BINARY": None,
                **self.clock_variables(),
                **self.environment,
                **(environment or {}),
            },
            log=self.log_file(member),
            # Linux shares the processors among sessions first. In the tests' own session, other tests
            # would starve a node's background threads, which have a low priority.
            start_new_session=True,
        )
        return self.running[member]

    def start_all(self, *flags: Word) -> None:
        """Starts the founders with `flags`, killing those that run, and gateway a if it is down."""
        for node in self.founders:
            self.start(node, *flags)
        if not self.is_serve and GATEWAY not in self.running:
            self.start(GATEWAY)

        def serves() -> bool:
            for member in self.founders if self.is_serve else (*self.founders, GATEWAY):
                self.assert_running(member)
            return self.has_leader()

        until(serves, TIMEOUT, "the cluster serves")

    def restart(self, member: Member = 1, *flags: Word, environment: Environment | None = None) -> None:
        """Stops the member if it runs, starts it, and waits until it has caught up.

        Without a majority or gateway a, it waits only until the member accepts connections.
        """
        self.stop(member)
        self.start(member, *flags, environment=environment)
        is_front = self.is_serve or isinstance(member, str)
        gateway = member if isinstance(member, str) else GATEWAY
        port = self.gateway_port(gateway) if is_front else int(self.listen(int(member)).rpartition(":")[2])
        goal: list[int] = []

        def has_joined() -> bool:
            self.assert_running(member)
            if not accepts(port):
                return False
            if 2 * len(self.running_nodes()) <= len(self.founders):
                return True
            if is_front:
                return self.has_leader(gateway)
            if self.pid(GATEWAY) is None:
                return True
            response = self.ask("GET", "/v1/cluster")
            view = {row["id"]: row for row in response.json["nodes"]} if response.status == 200 else {}
            goal.extend(row.get("commit", 0) for row in view.values() if row.get("role") == "leader")
            own = view.get(member, {})
            has_role = own.get("reachable") and own.get("role") in ("leader", "follower", "learner")
            return bool(goal and has_role and own.get("commit", 0) >= goal[0])

        until(has_joined, TIMEOUT, f"member {member} has caught up", 0.05)

    def kill(self, member: Member = 1) -> None:
        self.stop(member, signal.SIGKILL)

    def stop(self, member: Member = 1, number: int = signal.SIGTERM) -> int | None:
        """Ends the member and returns its exit code; None if it was not started."""
        process = self.running.pop(member, None)
        return process.end(number) if process else None

    def stop_all(self) -> None:
        """Stops the gateways, then the nodes."""
        for member in sorted(self.running, key=lambda member: isinstance(member, int)):
            self.stop(member)

    def pid(self, member: Member = 1) -> int | None:
        """None if the member does not run."""
        process = self.running.get(member)
        return process.pid if process and not process.has_exited() else None

    def running_nodes(self) -> list[int]:
        return [member for member in self.running if isinstance(member, int) and self.pid(member)]

    def assert_running(self, member: Member = 1) -> None:
        process = self.running[member]
        assert not process.has_exited(), (
            f"member {member} exited with {process.wait()}: {process.said()[-1500:]}"
        )

    def assert_healthy(self) -> None:
        """The cluster still records events, and no running member has dropped a link."""
        for member in self.running:
            self.assert_running(member)
        self.append([event("still-alive", application="planox2")])
        lines = [line for process in self.running.values() for line in process.said().splitlines()]
        assert [line for line in lines if any(error in line for error in LINK_ERRORS)] == []

    # Commands

    def clock_variables(self) -> dict[str, str]:
        return self.clock.environment if self.clock else {}

    def client_variables(self, token: str | None = None, to: str = GATEWAY) -> dict[str, str]:
        """What a command needs to reach the cluster, by default as its administrator."""
        return {
            **self.clock_variables(),
            "DAYBOOK_TO": self.urls(to),
            "DAYBOOK_TOKEN": token or self.admin_token,
        }

    def offline(self, *words: Word, environment: Environment | None = None, **options: Any) -> Done:
        """`daybook` with the cluster's program and clock, but without its address or a token."""
        __tracebackhide__ = True
        options.setdefault("binary", self.binaries.get("cli", self.binary))
        return daybook(*words, environment={**self.clock_variables(), **(environment or {})}, **options)

    def run(
        self,
        *words: Word,
        token: str | None = None,
        to: str = GATEWAY,
        environment: Environment | None = None,
        **options: Any,
    ) -> Done:
        """`daybook` against the cluster, by default as its administrator."""
        __tracebackhide__ = True
        return self.offline(
            *words, environment={**self.client_variables(token, to), **(environment or {})}, **options
        )

    def spawn(self, *words: Word, token: str | None = None, to: str = GATEWAY, **options: Any) -> Daybook:
        """Like `run`, without waiting."""
        binary = self.binaries.get("cli", self.binary)
        return Daybook(*words, binary=binary, environment=self.client_variables(token, to), **options)

    # Requests

    def ask(
        self,
        method: str,
        target: str,
        body: object = None,
        token: str | None = None,
        headers: Iterable[tuple[str, str]] = (),
        to: str = GATEWAY,
    ) -> Answer:
        """A request, by default as the administrator. `body` is sent as JSON, unless it is bytes."""
        content = body if isinstance(body, bytes) else b"" if body is None else json.dumps(body).encode()
        fields = [*bearer(token or self.admin_token), *headers]
        if not any(name.lower() == "content-type" for name, _ in fields):
            fields += JSON_TYPE
        response: Answer = ask(self.gateway_port(to), method, target, content, fields, TIMEOUT)
        return response

    def call(self, method: str, target: str, body: object = None, **options: Any) -> Any:
        """The JSON of a request that must succeed."""
        __tracebackhide__ = True
        response = self.ask(method, target, body, **options)
        assert response.status == 200, f"{method} {target[:200]}: {response.body[:300]!r}"
        return response.json

    def post(self, unique_id: str, to: str = GATEWAY, **fields: object) -> Answer:
        """Posts one event with the application's token."""
        response: Answer = post(self.gateway_port(to), CREATE, event(unique_id, token=self.token, **fields))
        return response

    def append(self, events: Iterable[object], token: str | None = None) -> list[Any]:
        """Posts events in one request, and returns their receipts. The administrator's need `application`."""
        kind = [("Content-Type", "application/x-ndjson")]
        response = self.ask("POST", "/v1/events", json_lines(events), token, kind)
        assert response.status == 200, response.body[:300]
        assert [line for line in response.lines if line["code"] != 200][:3] == []
        return [line["data"] for line in response.lines]

    def replay(self, query: str = "", token: str | None = None) -> list[Any]:
        rows: list[Any] = replay(self.port, token or self.admin_token, query, TIMEOUT)
        return rows

    # State

    def status(self, to: str = GATEWAY) -> Any:
        return self.call("GET", "/v1/cluster", to=to)

    def view(self, to: str = GATEWAY) -> dict[int, Any]:
        """The nodes as a gateway sees them, by number."""
        return {row["id"]: row for row in self.status(to)["nodes"]}

    def has_leader(self, gateway: str = GATEWAY) -> bool:
        """Whether a leader serves, also with full disks: a cluster has to run to be compacted."""
        try:
            health = ask(self.gateway_port(gateway), "GET", "/health/ready")
        except (OSError, Closed):
            return False
        return bool(health.status == 200 or b"the disks are full" in health.body)

    def leader(self) -> int:
        """Waits for a node that leads and serves."""

        def found() -> int | None:
            leaders = [row for row in self.view().values() if row.get("role") == "leader"]
            best = max(leaders, key=lambda row: row["term"], default=None)
            return best["id"] if best and self.has_leader() else None

        return int(until(found, TIMEOUT, "a leader serves"))

    def kill_leader(self) -> int:
        """Returns the killed node once another one serves."""
        killed = self.leader()
        self.kill(killed)
        until(lambda: self.leader() != killed, TIMEOUT, "another node leads")
        return killed

    def make_leader(self, node: int) -> None:
        def leads() -> bool:
            if self.leader() != node:
                self.run("transfer", str(node), code=None)
            return self.leader() == node

        until(leads, TIMEOUT, f"node {node} leads", 0.1)

    def until_ready(self, gateway: str = GATEWAY) -> None:
        until(lambda: is_ready(self.gateway_port(gateway)), TIMEOUT, f"gateway {gateway} is ready")

    def until_equal(self, nodes: Iterable[int] | None = None) -> None:
        """Waits until the nodes, by default the founders, have the same commit with every acknowledged event."""
        wanted = list(nodes or self.founders)

        def end() -> str | None:
            response = self.ask("GET", f"/v1/events?from={2**52}")
            return response.header("daybook-end") if response.status == 200 else None

        # The gateway's view lags, so equal commits in it may all be from before the last post.
        least = int(until(end, TIMEOUT, "the leader names the end of the log"))

        def are_equal() -> bool:
            rows = [row for node, row in self.view().items() if node in wanted]
            commits = {row.get("commit") for row in rows}
            has_all = len(rows) == len(wanted) and all(row.get("next_sequence", -1) >= least for row in rows)
            return len(commits) == 1 and None not in commits and has_all

        until(are_equal, TIMEOUT, "all nodes have the same commit")

    def running_rows(self) -> list[Any]:
        return [row for node, row in self.view().items() if node in self.running]

    def seal(self) -> None:
        """Seals the open segment, and returns when every running node has archived it."""
        through = self.call("POST", "/v1/cluster/seal")["sealed_through"]
        until(
            lambda: all(row.get("archived_through", 0) >= through for row in self.running_rows()),
            TIMEOUT,
            "the segment is archived",
            0.05,
        )

    def until_settled(self) -> None:
        """Waits until every running node has replaced its files after a compaction."""
        until(
            lambda: all(row.get("compaction", {}).get("settled") for row in self.running_rows()),
            TIMEOUT,
            "the nodes have replaced their files",
            0.05,
        )

    def advance(self, days: float) -> None:
        """Moves the fake clock. A leader stamps the old time until it has read its peers' clocks again."""
        assert self.clock, "the cluster was started without fake_clock"
        self.clock.move(days * DAY)
        since: dict[int, int] = {}

        def have_agreed() -> bool:
            rows = self.running_rows()
            if any("uptime_ms" not in row or abs(row.get("clock_ahead_ms", 0)) > 60_000 for row in rows):
                since.clear()
                return False
            elapsed = [row["uptime_ms"] - since.setdefault(row["id"], row["uptime_ms"]) for row in rows]
            return bool(min(elapsed) >= CLOCK_REPORTS_MS)

        if len(self.running_nodes()) > 1:
            until(have_agreed, TIMEOUT, "the nodes have compared their clocks", 0.1)
