#!/usr/bin/env python3
"""Alerts and dashboard of cluster/monitoring: Prometheus scrapes two gateways of a cluster that loses a node."""

from __future__ import annotations

import json
import math
import os
import re
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path
from typing import Any
from urllib.parse import quote

from support import harness
from support.harness import Cluster, Daybook, Suite, until
from support.load import Load
from support.ports import allocate
from support.wire import ask, bearer, equal, holds

MONITORING = Path(harness.ROOT, "cluster", "monitoring")
PORT = allocate(10)
SECOND, PROMETHEUS = PORT + 4, PORT + 5


def promtool(*arguments: str) -> subprocess.Popen[str]:
    return subprocess.Popen(
        ["promtool", *arguments], cwd=MONITORING, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True
    )


def accepted(tool: subprocess.Popen[str]) -> None:
    said, _ = tool.communicate(timeout=120)
    equal(tool.returncode, 0, f"the exit code of promtool, which says: {said}")


def rules(suite: Suite, tests: list[str], running: subprocess.Popen[str]) -> None:
    with suite.check("promtool accepts configuration and rules"):
        accepted(promtool("check", "config", "prometheus.yml"))
    with suite.check("each alert fires when it must, and not earlier"):
        accepted(running)
        tested = "".join((MONITORING / name).read_text() for name in tests)
        alerts = re.findall(r"- alert: (\w+)", (MONITORING / "alerts.yml").read_text())
        equal([name for name in alerts if name not in tested], [], "alerts without a test")


def configure(directory: Path) -> Path:
    """The example for these gateways, scraped each second; alerts wait for a second too."""
    text = (MONITORING / "prometheus.yml").read_text().replace("15s", "1s")
    targets = json.dumps([f"127.0.0.1:{port}" for port in (PORT, SECOND)])
    text, count = re.subn(r"(?<=- targets: )\[.*\]", targets, text)
    equal(count, 1, "lists of targets")
    path = directory / "prometheus.yml"
    path.write_text(text)
    alerts = (MONITORING / "alerts.yml").read_text()
    (directory / "alerts.yml").write_text(re.sub(r"(?<= for: )\d+[mh]", "1s", alerts))
    return path


def fetch(path: str) -> dict[str, list[Any]]:
    answer = ask(PROMETHEUS, "GET", f"/api/v1/{path}")
    equal(answer.status, 200, f"the status of {path}: {answer.body!r}")
    found: dict[str, list[Any]] = answer.json["data"]
    return found


def has_value(query: str) -> bool:
    """Whether each answer is a number, and there is one."""
    rows = fetch(f"query?query={quote(query)}")["result"]
    return bool(rows) and not any(math.isnan(float(row["value"][1])) for row in rows)


def is_ready() -> bool:
    try:
        return has_value("sum(up) == 2")
    except (OSError, AssertionError):
        return False


def summaries(name: str) -> list[str]:
    """What the alerts of this name that fire say."""
    return [
        row["annotations"]["summary"]
        for row in fetch("alerts")["alerts"]
        if row["labels"]["alertname"] == name and row["state"] == "firing"
    ]


def dashboard(suite: Suite) -> None:
    panels = json.loads((MONITORING / "grafana.json").read_text())["panels"]
    with suite.check("each query of the dashboard gives a value"):
        for panel in panels:
            for target in panel["targets"]:
                query = target["expr"].replace("$__rate_interval", "10s")
                until(lambda query=query: has_value(query), 60, f"{panel['title']}: {query}", 0.1)


def alert(suite: Suite, cluster: Cluster) -> None:
    with suite.check("an alert names the sink that no gateway delivers to"):
        until(lambda: summaries("DaybookSinkStuck"), 60, "the alert fires", 0.1)
        equal(summaries("DaybookSinkStuck"), ["Sink siem gets no events."], "summaries")
    # Not the leader: an election may take longer than alerts wait here.
    node = next(node for node in (1, 2) if node != cluster.leader())
    with suite.check("a node is killed: one alert names it, though two gateways report it"):
        equal(summaries("DaybookNodeDown"), [], "alerts before")
        cluster.kill(node)
        until(lambda: summaries("DaybookNodeDown"), 60, "the alert fires", 0.1)
        equal(summaries("DaybookNodeDown"), [f"Node {node} does not answer."], "summaries")
        equal(summaries("DaybookTakesNoEvents"), [], "alerts about the whole cluster")
    with suite.check("it is back: the alert is over"):
        cluster.restart(node)
        until(lambda: not summaries("DaybookNodeDown"), 60, "no alert fires", 0.1)


def add_sink(cluster: Cluster) -> None:
    """A sink to which no gateway delivers."""
    sink = {"name": "siem", "kind": "splunk", "address": f"https://127.0.0.1:{PORT + 8}"}
    headers = [*bearer(cluster.admin_token), ("Content-Type", "application/json")]
    answer = ask(PORT, "POST", "/v1/sinks", json.dumps(sink).encode(), headers)
    holds(answer.status in (200, 201), f"the sink: {answer.status} {answer.body!r}")


def scraped(suite: Suite) -> None:
    """A cluster with two gateways, some load and a Prometheus."""
    with Cluster(PORT, suite=suite) as cluster, tempfile.TemporaryDirectory() as directory:
        add_sink(cluster)
        genesis = os.path.join(cluster.directory, "genesis")
        configuration = configure(Path(directory))
        flags = (f"--storage.tsdb.path={directory}/data", f"--web.listen-address=127.0.0.1:{PROMETHEUS}")
        with (
            Daybook("gateway", "--genesis", genesis, "--listen", f"127.0.0.1:{SECOND}"),
            Daybook(f"--config.file={configuration}", *flags, binary="prometheus"),
            Load(PORT, cluster.token, "watched", clients=2),
        ):
            until(is_ready, 60, "Prometheus scrapes both gateways", 0.1)
            dashboard(suite)
            alert(suite, cluster)


def main() -> int:
    suite = Suite()
    if not (shutil.which("prometheus") and shutil.which("promtool")):
        suite.skip("alerts and the dashboard", "Prometheus is not installed")
        return int(suite.finish())
    tests = sorted(path.name for path in MONITORING.glob("*_test.yml"))
    # They take as long as the cluster, and run beside it.
    with promtool("test", "rules", *tests) as running:
        scraped(suite)
        rules(suite, tests, running)
    return int(suite.finish())


if __name__ == "__main__":
    sys.exit(main())
