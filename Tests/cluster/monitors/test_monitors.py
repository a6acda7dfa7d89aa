"""The evaluation of monitors on three nodes and two gateways, while gateways and leaders are killed.

Most of its time it waits for the leases of killed gateways.
"""

import contextlib
import time
from datetime import UTC, datetime

import pytest
from support.cluster import GATEWAY
from support.harness import is_ready, until
from support.stored_files import holding
from support.wire import event

SECOND = "b"
OTHER = {GATEWAY: SECOND, SECOND: GATEWAY}
TIMEOUT = 120
FAILED = [{"outcome": "failed"}]
SECRET = "Payroll of Ada Quillfeather"
INTERVAL, GRACE, LIMIT = 6, 2, 3


def stamp(seconds):
    return datetime.fromtimestamp(seconds, UTC).isoformat(timespec="milliseconds")


def wait_until(moment):
    """Lets a due time or a limit pass. Nothing else depends on how long this takes."""
    until(lambda: time.time() > moment, TIMEOUT, "the time has come", 0.1)


class Scene:
    """A cluster with a second gateway, and the incidents that its monitors must have found."""

    def __init__(self, cluster):
        self.cluster = cluster
        cluster.restart(SECOND)
        # The one that gets the requests.
        self.gateway = GATEWAY
        self.count = 0
        self.expected = {}

    def ask(self, method, target, body=None, token=None):
        """Repeats the request while there is no leader."""

        def served():
            response = self.cluster.ask(method, target, body, token, to=self.gateway)
            return None if response.status == 503 or b'"code":503' in response.body else response

        response = until(served, TIMEOUT, f"{method} {target} is served", 0.1)
        assert response.status == 200, f"{method} {target}: {response.status} {response.body[:300]!r}"
        return response

    def post(self, script, start=None, name="", **members):
        """Records a run that has stopped now, unless `stop_time` is None. Returns its unique_id."""
        self.count += 1
        now = time.time()
        name = name or f"run-{self.count}"
        times = {"start_time": stamp(start or now), "stop_time": stamp(now)}
        values = event(name, script_name=script, **{**times, **members})
        body = [{key: value for key, value in values.items() if value is not None}]
        assert self.ask("POST", "/v1/events", body, self.cluster.token).lines[0]["code"] < 300
        return name

    def create(self, name, **members):
        self.ask("POST", "/v1/monitors", {"name": name, "query": f"script:{name}", **members})
        self.expected[name] = []

    def metrics(self, gateway):
        lines = self.cluster.ask("GET", "/metrics", to=gateway).body.decode().splitlines()
        return {line.rsplit(" ", 1)[0]: float(line.rsplit(" ", 1)[1]) for line in lines if line[0] != "#"}

    def holder(self):
        """The gateway that evaluates and has caught up."""

        def found():
            ready = [name for name in OTHER if is_ready(self.cluster.gateway_port(name))]
            return next(
                (name for name in ready if self.metrics(name)["daybook_gateway_monitors_current"]), None
            )

        return until(found, TIMEOUT, "a gateway evaluates", 0.1)

    def kill_holder(self):
        holder = self.holder()
        self.gateway = OTHER[holder]
        self.cluster.kill(holder)
        return holder

    def restart_node(self, node):
        """Waits for the catch-up through the gateway that is up, which need not be the first."""
        goal = self.ask("GET", "/v1/cluster").json["commit"]
        self.cluster.start(node)

        def has_caught_up():
            rows = self.ask("GET", "/v1/cluster").json["nodes"]
            return any(
                row["id"] == node and row["reachable"] and row.get("commit", 0) >= goal for row in rows
            )

        until(has_caught_up, TIMEOUT, f"node {node} has caught up", 0.1)

    def kill_leader(self):
        def found():
            nodes = self.ask("GET", "/v1/cluster").json["nodes"]
            leaders = [node for node in nodes if node.get("role") == "leader"]
            return max(leaders, key=lambda node: node["term"], default=None)

        leader = int(until(found, TIMEOUT, "a node leads")["id"])
        self.cluster.kill(leader)
        return leader

    def incidents(self):
        found = {name: [] for name in self.expected}
        rows = self.ask("GET", "/v1/incidents?state=all&limit=100").json["incidents"]
        for row in sorted(rows, key=lambda row: row["id"]):
            found[row["monitor"]].append(f"{row['problem']} {row.get('ending', 'open')}")
        return found

    def check_incidents(self):
        with contextlib.suppress(AssertionError):
            until(lambda: self.incidents() == self.expected, 70, "the incidents", 0.2)
        assert self.incidents() == self.expected

    def recover(self):
        """After three good runs the next failure is no relapse."""
        for _ in range(3):
            self.post("fails")

    def fail_and_recover(self):
        self.post("fails", notes=FAILED)
        self.recover()
        self.expected["fails"].append("failing recovered")

    def hang_and_miss(self):
        """One run hangs and stops. Another ends the open miss, and the next ends a miss that began since."""
        start = time.time()
        name = self.post("hangs", start, stop_time=None)
        self.post("misses")
        wait_until(time.time() + INTERVAL + GRACE + 0.5)
        self.post("hangs", start, name)
        self.post("misses")
        self.expected["hangs"].append("hung recovered")
        self.expected["misses"][-1:] = ["overdue recovered", "overdue recovered", "overdue open"]


@pytest.fixture(scope="class")
def scene(cluster):
    return Scene(cluster)


class TestEvaluation:
    def test_new_monitors_find_what_is_wrong_and_one_gateway_evaluates_them(self, scene):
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
        for gateway in OTHER:
            until(
                lambda gateway=gateway: scene.metrics(gateway)["daybook_incidents_total"] == 3,
                TIMEOUT,
                "three incidents",
            )
            metrics = scene.metrics(gateway)
            assert metrics["daybook_monitors"] == 4
            assert metrics['daybook_incidents_open{monitor="misses",problem="overdue"}'] == 1
            assert metrics["daybook_gateway_monitors_evaluating"] == int(gateway == scene.holder())

    def test_no_incident_is_lost_or_opened_twice_when_leaders_are_killed(self, scene):
        for _ in range(2):
            scene.post("fails", notes=FAILED)
            leader = scene.kill_leader()
            scene.recover()
            scene.expected["fails"].append("failing recovered")
            scene.fail_and_recover()
            scene.restart_node(leader)
        scene.check_incidents()

    @pytest.mark.parametrize("kills_leader", [False, True], ids=["alone", "with-the-leader"])
    def test_nor_when_the_evaluating_gateway_is_killed(self, scene, cluster, kills_leader):
        scene.post("fails", notes=FAILED)
        holder = scene.kill_holder()
        leader = scene.kill_leader() if kills_leader else None
        scene.recover()
        scene.expected["fails"].append("failing recovered")
        scene.fail_and_recover()
        scene.hang_and_miss()
        if leader:
            scene.restart_node(leader)
        scene.check_incidents()
        cluster.restart(holder)

    def test_a_preview_counts_the_incidents_that_the_monitor_has_opened(self, scene):
        preview = scene.ask("POST", "/v1/monitor-previews", {"query": "script:fails", "per": "script"}).json
        count = len(scene.expected["fails"])
        assert preview["incidents"] == {"failing": count, "overdue": 0, "hung": 0, "slower": 0}
        assert (preview["runs"], preview["scripts"], preview["complete"]) == (4 * count, 1, True)
        assert preview["examples"][0]["script_name"] == "fails"

    def test_an_erasure_withdraws_the_incident_and_leaves_no_name(self, scene, cluster):
        scene.create("payroll", query="host:payroll", per="script")
        name = scene.post(SECRET, host_name="payroll", notes=FAILED)
        scene.expected["payroll"].append("failing open")
        scene.check_incidents()
        assert SECRET.encode() in scene.ask("GET", "/v1/incidents").body
        cluster.run("erase", name, "--reason", "request 12", "--wait", to=scene.gateway)
        scene.expected["payroll"] = ["failing withdrawn"]
        scene.check_incidents()
        for target in ("/v1/incidents?state=all", "/v1/monitors", "/v1/cluster", "/metrics"):
            assert SECRET.encode() not in scene.ask("GET", target).body, target
        assert SECRET not in cluster.log(SECOND)
        until(lambda: not holding(cluster.directory, SECRET.encode()), TIMEOUT, "no file has the name", 0.5)
