"""Daybook's own problems and their ends, at a real ntfy server.

A problem has to last a minute, so all scenarios run side by side, each with a cluster of its own.
"""

import contextlib
import json
import time
from concurrent.futures import ThreadPoolExecutor

import pytest
from support.cluster import Cluster
from support.files import flip, segments
from support.harness import until
from support.monitored_runs import run
from support.ntfy import ntfy_server
from support.small_disks import MIB, SmallDiskCluster
from support.stored_files import plain_bytes
from support.wire import Closed

ALLOW = ("--sink-allow", "127.0.0.1")
PROMISED_SECONDS = 180
# Longer than a problem takes to be told.
SILENT_SECONDS = 80
MARK = b"DamagedScript"


class Site:
    """A cluster with one monitor of all scripts, and the phone that it writes to."""

    def __init__(self, cluster, ntfy):
        self.cluster, self.ntfy = cluster, ntfy
        if not cluster.is_serve:
            cluster.offline("target", "create-key", "--genesis", cluster.genesis)
        self.add_target("phone")
        cluster.run("monitor", "create", "everything", "--all-scripts", "--notify", "ntfy:phone")

    def topic(self, target):
        return f"{self.cluster.directory.name}-{target}"

    def add_target(self, name, kind="ntfy", topic=None):
        secret = self.ntfy.url(topic or self.topic(name))
        self.cluster.call("POST", "/v1/targets", {"name": name, "kind": kind, "secret": secret})

    def messages(self, target="phone"):
        return self.ntfy.messages(self.topic(target))

    def message(self, number, target="phone"):
        """Waits for that message, counted from 1, and returns its title and text."""
        until(lambda: len(self.messages(target)) >= number, PROMISED_SECONDS, f"message {number} comes", 1)
        found = self.messages(target)[number - 1]
        return f"{found.get('title', '')}\n{found['message']}"


def dead_follower(site):
    cluster = site.cluster
    cluster.restart("b")
    site.add_target("team")
    limited = {"name": "team", "application": "planox2", "per": "script", "targets": ["ntfy:team"]}
    cluster.call("POST", "/v1/monitors", limited)
    node = cluster.leader() % 3 + 1
    cluster.kill(node)
    problem = f"Node {node} ({cluster.address(node)}) does not answer."
    assert site.message(1).startswith(f"Daybook: {problem}")
    assert "systemctl restart daybook-node" in site.message(1)
    until(lambda: cluster.status()["mail"]["owed"] == 0, 60, "the delivery is in the log", 0.2)
    cluster.kill("a")
    cluster.restart(node)
    assert site.message(2).startswith(f"Daybook, resolved: {problem}")
    assert [message["priority"] for message in site.messages()] == [4, 3]
    assert site.messages("team") == []


def dead_leader_and_gateway(site):
    cluster = site.cluster
    until(lambda: "evaluating monitors" in cluster.log("a"), 60, "the first gateway evaluates", 0.2)
    cluster.restart("b")
    node = cluster.leader()
    cluster.kill("a")
    cluster.kill(node)
    assert site.message(1).startswith(f"Daybook: Node {node} ")
    cluster.restart(node)
    assert site.message(2).startswith(f"Daybook, resolved: Node {node} ")


def until_told(site, *parts):
    """Problems whose ends are some seconds apart come in separate messages."""

    def is_told():
        lines = [line for each in site.messages() for line in (each["title"], *each["message"].splitlines())]
        return any(all(part in line for part in parts) for line in lines)

    until(is_told, PROMISED_SECONDS, f"a message says {parts}", 1)


def lost_majority(site):
    for node in (1, 2):
        site.cluster.kill(node)
    assert site.message(1).startswith("Daybook: No events are accepted: 1 of 3 nodes answers")
    assert site.message(1).count("does not answer") == 2
    for node in (1, 2):
        site.cluster.start(node)
    for problem in ("No events are accepted", "Node 1 ", "Node 2 "):
        until_told(site, f"resolved: {problem}")
    assert [message["priority"] for message in site.messages()].count(4) == 1


def gateway_that_starts_without_a_majority(site):
    site.cluster.stop_all()
    site.cluster.restart("a")
    time.sleep(SILENT_SECONDS)
    site.cluster.start_all()
    until_told(site, "resolved: No events are accepted")


def full_disks(site):
    cluster = site.cluster
    for node in cluster.founders:
        cluster.leave_free(node, 0)
    assert " free, and " in site.message(1)
    for node in cluster.founders:
        cluster.make_room(node)
    for node in cluster.founders:
        until_told(site, f"resolved: Node {node} ", " free, and ")


def flip_mark(cluster, node):
    cluster.stop(node)
    (path,) = [path for path in segments(cluster.files(node)) if MARK[1:] in plain_bytes(path)]
    flip(path, plain_bytes(path).index(MARK[1:]) - 1)


def damage_without_a_good_copy(site):
    cluster = site.cluster
    for name in ("earlier", MARK.decode(), "later", "last"):
        cluster.append([run("jobs", name, is_failed=False)])
        cluster.seal()
    for node in cluster.founders:
        flip_mark(cluster, node)
    cluster.start_all()
    with contextlib.suppress(Closed):
        cluster.ask("GET", "/v1/events")
    assert "no reachable node has an intact copy" in site.message(1)
    flip_mark(cluster, 1)
    cluster.restart(1)
    for node in cluster.founders:
        until_told(site, f"no longer seen: Node {node} ", "damaged entries")


def rolling_restart(site):
    cluster = site.cluster
    for node in cluster.founders:
        cluster.stop(node)
        # The gateway looks every five seconds, and is to see each node down.
        time.sleep(6)
        cluster.restart(node)
    time.sleep(SILENT_SECONDS - 12)
    cluster.restart("a")
    cluster.append([run("jobs", "payroll")])
    assert site.message(1).startswith("payroll failed")


def failing_target(site):
    """ntfy takes any body, so it also serves as a JSON webhook."""
    server = site.cluster
    site.add_target("hook", "json")
    site.add_target("locked", topic="private")
    server.run("settings", "notify=hook,locked")
    server.run("target", "test", "locked", code=1)
    (start,) = json.loads(site.message(1, "hook"))["incidents"]
    assert (start["news"], start["state"], start["finding"]) == ("opened", "open", "target-failing")
    assert start["command"] == "daybook target test locked"
    server.run("target", "update", "locked", input=site.ntfy.url(site.topic("locked")))
    server.run("target", "test", "locked")
    message = json.loads(site.message(2, "hook"))
    assert set(message) == {"id", "subject", "incidents", "further_open", "further_closed", "daybook_log"}
    (end,) = message["incidents"]
    assert (end["id"], end["news"], end["ending"]) == (start["id"], "closed", "recovered")
    assert (len(site.messages()), len(site.messages("locked"))) == (0, 1)


def monitor_that_cannot_work(site):
    cluster, heartbeat = site.cluster, ("--heartbeat", "pulse", "--heartbeat-every-s", "2")
    site.add_target("pulse", "json")
    cluster.call("POST", "/v1/monitors", {"name": "leap", "cron": "0 3 29 2 *", "time_zone": "Asia/Tokyo"})
    cluster.restart("a", *heartbeat, environment={"TZDIR": str(cluster.directory / "no-zones")})
    until(lambda: "a monitor is not evaluated" in cluster.log("a"), 60, "the monitor fails", 0.2)
    cluster.restart("b", *heartbeat, environment={"TZDIR": str(cluster.directory / "no-zones")})
    assert "The monitor leap is not evaluated: this gateway does not know the time zone" in site.message(1)
    for gateway in "ab":
        assert "monitor-unevaluated" in [row["finding"] for row in cluster.status(gateway)["findings"]]
    until(lambda: "a monitor is not evaluated" in cluster.log("b"), 60, "the other heartbeat stops", 0.2)
    beats = len(site.messages("pulse"))
    time.sleep(3)
    assert len(site.messages("pulse")) == beats
    cluster.call("DELETE", "/v1/monitors/leap")
    assert site.message(2).startswith("Daybook, resolved: The monitor leap")
    site.message(beats + 1, "pulse")


def failed_backup(site):
    backup = ("backup", site.cluster.directory / "backup", "--pipe")
    site.cluster.run(*backup, "false", code=4)
    assert site.message(1).startswith("Daybook: The backup to ")
    site.cluster.run(*backup, "cat >/dev/null")
    assert site.message(2).startswith("Daybook, resolved: The backup to ")


def refused_events(site):
    server = site.cluster
    for number in range(10):
        assert server.post(f"run-{number}", notes="done").status == 400
    assert "Reason: invalid-param (notes: wrong type" in site.message(1) and "of 10 refusals" in site.message(1)
    server.run("token", "revoke", server.token.split("_")[2])
    assert site.message(2).startswith("Daybook, no longer seen: Posts by the token")


SMALL_DISKS = {"kind": SmallDiskCluster, "small": (1, 2, 3), "disk_bytes": 64 * MIB}
SCENARIOS = {
    dead_follower: {},
    dead_leader_and_gateway: {},
    lost_majority: {},
    gateway_that_starts_without_a_majority: {"nodes": 1},
    full_disks: SMALL_DISKS,
    damage_without_a_good_copy: {},
    rolling_restart: {},
    failing_target: {"serve": True},
    failed_backup: {"serve": True},
    refused_events: {"serve": True, "token_flags": ("--application", "planox2")},
    monitor_that_cannot_work: {"nodes": 1},
}


@pytest.fixture(scope="class")
def outcomes(scratch):
    def build(name, kind=Cluster, **options):
        return kind(scratch / name, gateway_flags=ALLOW, election_ms=2000, **options)

    def play(scenario, cluster):
        with cluster:
            scenario(Site(cluster, ntfy))

    with ntfy_server(scratch / "ntfy") as ntfy, ThreadPoolExecutor(len(SCENARIOS)) as pool:
        yield {each: pool.submit(play, each, build(each.__name__, **more)) for each, more in SCENARIOS.items()}


class TestOwnProblems:
    @pytest.mark.parametrize("scenario", SCENARIOS, ids=lambda scenario: scenario.__name__)
    def test_the_administrator_hears_what_lasts_and_its_end(self, outcomes, scenario):
        outcomes[scenario].result()


@pytest.mark.cluster(flags=ALLOW, token_flags=("--application", "planox2"))
def test_the_setting_is_checked_shown_and_kept(server):
    def setting(operand="notify"):
        return server.run("settings", operand).stdout.strip()

    assert setting() == "notify=default (none)"
    for name in ("phone", "other"):
        server.call("POST", "/v1/targets", {"name": name, "kind": "ntfy", "secret": f"{server.url}/{name}"})
    server.run("monitor", "create", "everything", "--all-scripts", "--notify", "ntfy:phone")
    narrow = {"name": "narrow", "query": "file_name:jobs", "per": "script", "targets": ["ntfy:other"]}
    server.call("POST", "/v1/monitors", narrow)
    assert setting() == "notify=default (ntfy:phone)"
    server.call("DELETE", "/v1/monitors/narrow")
    mistakes = {
        "ntfy:typo": "there is no target typo",
        "slack:phone": "write ntfy:phone",
        "phone,ntfy:phone": "named twice",
        "none,phone": "KIND:NAME",
        "ops@example.com": "needs a sender",
    }
    for value, reason in mistakes.items():
        done = server.run("settings", f"notify={value}", code=1)
        assert reason in " ".join(done.stderr.split())
    assert server.ask("POST", "/v1/cluster/settings", {"notify": [], "record_reads": True}).status == 400
    limited = server.call("POST", "/api/v1/tokens/create", {"kind": "admin", "permissions": ["cluster/settings"]})
    assert server.ask("POST", "/v1/cluster/settings", {"notify": []}, limited["data"]["token"]).status == 403
    assert setting("notify=other") == "notify=ntfy:other"
    assert "notify" in server.run("target", "delete", "other", code=1).stderr
    server.seal()
    server.restart()
    assert server.status()["alerting"]["notify"] == ["ntfy:other"]
    assert "alerting" not in server.call("GET", "/v1/cluster", token=server.token)
    assert server.run("settings").stdout == "record_reads=false\n"
    assert setting("notify=none") == "notify=none"
    assert setting("notify=default") == "notify=default (ntfy:phone)"
