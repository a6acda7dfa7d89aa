#!/usr/bin/env python3
"""The evaluation of monitors on three nodes and two gateways, while gateways and leaders are killed.

Most of its time it waits for the leases of killed gateways.
"""

from __future__ import annotations

import contextlib
import json
import shutil
import signal
import subprocess
import sys
import time
from datetime import UTC, datetime
from typing import Any

from support.harness import BINARY, Cluster, Daybook, Suite, is_ready, until
from support.ports import allocate
from support.stored_files import holding
from support.wire import JSON_TYPE, Answer, ask, bearer, equal, event, holds

PORT = allocate(20)
SECOND = PORT + 10
TIMEOUT = 120
FAILED = [{"outcome": "failed"}]
SECRET = "Payroll of Ada Quillfeather"
INTERVAL, GRACE, LIMIT = 6, 2, 3


def stamp(seconds: float) -> str:
    return datetime.fromtimestamp(seconds, UTC).isoformat(timespec="milliseconds")


def wait_until(moment: float) -> None:
    """Lets a due time or a limit pass. Nothing else depends on how long this takes."""
    until(lambda: time.time() > moment, TIMEOUT, "the time has come", 0.1)


class Scene:
    """A cluster with a second gateway, and the incidents that its monitors must have found."""

    def __init__(self, stack: contextlib.ExitStack, suite: Suite) -> None:
        self.stack = stack
        self.cluster = stack.enter_context(Cluster(PORT, suite=suite))
        self.second = self.start_second()
        self.port = PORT
        self.count = 0
        self.expected: dict[str, list[str]] = {}

    def start_second(self) -> Daybook:
        # The cluster takes every gateway with the path of its genesis for its own.
        genesis = shutil.copy(f"{self.cluster.directory}/genesis", f"{self.cluster.directory}/second-genesis")
        gateway = Daybook("gateway", "--genesis", genesis, "--listen", f"127.0.0.1:{SECOND}")
        self.stack.callback(gateway.end, signal.SIGKILL)
        until(lambda: is_ready(SECOND), TIMEOUT, "the second gateway is ready")
        return gateway

    def ask(self, method: str, target: str, body: object = None, token: str = "") -> Answer:
        """Repeats the request while there is no leader."""
        content = b"" if body is None else json.dumps(body).encode()
        headers = bearer(token or self.cluster.admin_token) + JSON_TYPE

        def served() -> Answer | None:
            response = ask(self.port, method, target, content, headers, TIMEOUT)
            return None if response.status == 503 or b'"code":503' in response.body else response

        response: Answer = until(served, TIMEOUT, f"{method} {target} is served", 0.1)
        holds(response.status == 200, f"{method} {target}: {response.status} {response.body[:300]!r}")
        return response

    def post(self, script: str, start: float | None = None, name: str = "", **members: object) -> str:
        """Records a run that has stopped now, unless `stop_time` is None. Returns its unique_id."""
        self.count += 1
        now = time.time()
        name = name or f"run-{self.count}"
        times = {"start_time": stamp(start or now), "stop_time": stamp(now)}
        values = event(name, script_name=script, **{**times, **members})
        body = [{key: value for key, value in values.items() if value is not None}]
        equal(
            self.ask("POST", "/v1/events", body, self.cluster.token).lines[0]["code"] < 300, True, "a receipt"
        )
        return name

    def create(self, name: str, **members: object) -> None:
        self.ask("POST", "/v1/monitors", {"name": name, "query": f"script:{name}", **members})
        self.expected[name] = []

    def metrics(self, port: int) -> dict[str, float]:
        lines = ask(port, "GET", "/metrics").body.decode().splitlines()
        return {line.rsplit(" ", 1)[0]: float(line.rsplit(" ", 1)[1]) for line in lines if line[0] != "#"}

    def holder(self) -> int:
        """The port of the gateway that evaluates and has caught up."""

        def found() -> int | None:
            ports = [port for port in (PORT, SECOND) if is_ready(port)]
            return next(
                (port for port in ports if self.metrics(port)["daybook_gateway_monitors_current"]), None
            )

        return int(until(found, TIMEOUT, "a gateway evaluates", 0.1))

    def kill_holder(self) -> int:
        port = self.holder()
        self.port = PORT + SECOND - port
        if port == PORT:
            self.cluster.kill("gateway")
        else:
            self.second.end(signal.SIGKILL)
        return port

    def restart(self, port: int) -> None:
        if port == PORT:
            self.cluster.restart("gateway")
            self.cluster.until_ready()
        else:
            self.second = self.start_second()

    def kill_leader(self) -> int:
        def found() -> Any:
            nodes = self.ask("GET", "/v1/cluster").json["nodes"]
            leaders = [node for node in nodes if node.get("role") == "leader"]
            return max(leaders, key=lambda node: node["term"], default=None)

        leader = int(until(found, TIMEOUT, "a node leads")["id"])
        self.cluster.kill(leader)
        return leader

    def incidents(self) -> dict[str, list[str]]:
        found: dict[str, list[str]] = {name: [] for name in self.expected}
        rows = self.ask("GET", "/v1/incidents?state=all&limit=100").json["incidents"]
        for row in sorted(rows, key=lambda row: row["id"]):
            found[row["monitor"]].append(f"{row['problem']} {row.get('ending', 'open')}")
        return found

    def check_incidents(self) -> None:
        with contextlib.suppress(AssertionError):
            until(lambda: self.incidents() == self.expected, 70, "the incidents", 0.2)
        equal(self.incidents(), self.expected, "the incidents")

    def fail_and_recover(self) -> None:
        self.post("fails", notes=FAILED)
        self.post("fails")
        self.expected["fails"].append("failing recovered")

    def hang_and_miss(self) -> None:
        """One run hangs and stops. Another ends the open miss, and the next ends a miss that began since."""
        start = time.time()
        name = self.post("hangs", start, stop_time=None)
        self.post("misses")
        wait_until(time.time() + INTERVAL + GRACE + 0.5)
        self.post("hangs", start, name)
        self.post("misses")
        self.expected["hangs"].append("hung recovered")
        self.expected["misses"][-1:] = ["overdue recovered", "overdue recovered", "overdue open"]


def check_start(scene: Scene) -> None:
    start = time.time() - 60
    scene.post("hangs", start, "late-start", stop_time=stamp(start + 1))
    scene.post("hangs", start, "late-start", stop_time=None)
    scene.post("silent", notes=["0 rows exported"])
    scene.create("hangs", max_duration_seconds=LIMIT)
    scene.create("misses", interval_seconds=INTERVAL, grace_seconds=GRACE)
    scene.create("silent", failed_query='"0 rows"')
    scene.create("fails", per="host")
    scene.fail_and_recover()
    scene.expected["misses"].append("overdue open")
    scene.expected["silent"].append("failing open")
    scene.check_incidents()
    for port in (PORT, SECOND):
        until(
            lambda port=port: scene.metrics(port)["daybook_incidents_total"] == 3, TIMEOUT, "three incidents"
        )
        metrics = scene.metrics(port)
        equal(metrics["daybook_monitors"], 4, "the monitors")
        equal(metrics['daybook_incidents_open{monitor="misses",problem="overdue"}'], 1, "the open miss")
        equal(metrics["daybook_gateway_monitors_evaluating"], int(port == scene.holder()), "who evaluates")


def check_leaders(scene: Scene) -> None:
    for _ in range(2):
        scene.post("fails", notes=FAILED)
        leader = scene.kill_leader()
        scene.post("fails")
        scene.expected["fails"].append("failing recovered")
        scene.fail_and_recover()
        scene.cluster.restart(leader)
    scene.check_incidents()


def check_takeover(scene: Scene, kills_leader: bool) -> None:
    scene.post("fails", notes=FAILED)
    port = scene.kill_holder()
    leader = scene.kill_leader() if kills_leader else None
    scene.post("fails")
    scene.expected["fails"].append("failing recovered")
    scene.fail_and_recover()
    scene.hang_and_miss()
    if leader:
        scene.cluster.restart(leader)
    scene.check_incidents()
    scene.restart(port)


def check_preview(scene: Scene) -> None:
    preview = scene.ask("POST", "/v1/monitor-previews", {"query": "script:fails", "per": "script"}).json
    count = len(scene.expected["fails"])
    equal(preview["incidents"], {"failing": count, "overdue": 0, "hung": 0, "slower": 0}, "the incidents")
    equal((preview["runs"], preview["scripts"], preview["complete"]), (2 * count, 1, True), "the runs")
    equal(preview["examples"][0]["script_name"], "fails", "the newest example")


def check_erasure(scene: Scene) -> None:
    scene.create("payroll", query="host:payroll", per="script")
    name = scene.post(SECRET, host_name="payroll", notes=FAILED)
    scene.expected["payroll"].append("failing open")
    scene.check_incidents()
    holds(SECRET.encode() in scene.ask("GET", "/v1/incidents").body, "the incident names its script")
    place = (
        "--to",
        f"http://127.0.0.1:{scene.port}",
        "--token-file",
        f"{scene.cluster.directory}/admin-token",
    )
    command = [BINARY, "erase", name, "--reason", "request 12", "--wait", *place]
    subprocess.run(command, check=True, capture_output=True, timeout=TIMEOUT)
    scene.expected["payroll"] = ["failing withdrawn"]
    scene.check_incidents()
    for target in ("/v1/incidents?state=all", "/v1/monitors", "/v1/cluster", "/metrics"):
        holds(SECRET.encode() not in scene.ask("GET", target).body, f"{target} has no erased name")
    holds(SECRET not in scene.second.said(), "the second gateway's log has no erased name")
    until(lambda: not holding(scene.cluster.directory, SECRET.encode()), TIMEOUT, "no file has the name", 0.5)


def main() -> int:
    suite = Suite()
    with contextlib.ExitStack() as stack:
        scene = Scene(stack, suite)
        with suite.check("new monitors find what is wrong, and one gateway evaluates them"):
            check_start(scene)
        with suite.check("no incident is lost or opened twice when leaders are killed"):
            check_leaders(scene)
        with suite.check("nor when the evaluating gateway is killed"):
            check_takeover(scene, kills_leader=False)
        with suite.check("nor when it is killed together with the leader"):
            check_takeover(scene, kills_leader=True)
        with suite.check("a preview counts the incidents that the monitor has opened"):
            check_preview(scene)
        with suite.check("an erasure withdraws the incident and leaves no name"):
            check_erasure(scene)
    return int(suite.finish())


if __name__ == "__main__":
    sys.exit(main())
