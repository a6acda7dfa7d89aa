"""Alerts and dashboard of cluster/monitoring: Prometheus scrapes two gateways of a cluster that loses a node."""

import json
import math
import re
import subprocess
from datetime import UTC, datetime
from pathlib import Path
from urllib.parse import quote

import pytest
from support.expiry import record
from support.harness import ROOT, require, until
from support.load import Load
from support.ports import allocate
from support.program import Daybook
from support.wire import Closed, ask

MONITORING = Path(ROOT, "cluster", "monitoring")


def promtool(*arguments):
    command = [require("promtool"), *arguments]
    done = subprocess.run(command, cwd=MONITORING, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stdout + done.stderr


def test_promtool_accepts_configuration_and_rules():
    promtool("check", "config", "prometheus.yml")


def test_each_alert_fires_when_it_must_and_not_earlier():
    tests = sorted(MONITORING.glob("*_test.yml"))
    promtool("test", "rules", *(path.name for path in tests))
    tested = "".join(path.read_text() for path in tests)
    alerts = re.findall(r"- alert: (\w+)", (MONITORING / "alerts.yml").read_text())
    assert [name for name in alerts if name not in tested] == [], "alerts without a test"


def test_exactly_one_alert_covers_each_kind_of_finding(server):
    kinds = re.findall(
        r'^daybook_findings\{finding="(.+)"\} ', server.ask("GET", "/metrics").body.decode(), re.MULTILINE
    )
    rules = (MONITORING / "alerts.yml").read_text()
    named = " ".join(re.findall(r"- alert: \w+  # (.+)", rules)).split()
    left_to_others = "|".join(re.findall(r'finding!~"(.+?)"', rules)).split("|")
    assert sorted(named) == sorted(set(left_to_others))
    assert set(named) < set(kinds)


def queries():
    """The dashboard's queries with their panels' titles, for the cluster of the example."""
    return [
        (panel["title"], target["expr"].replace("$__rate_interval", "10s").replace("$cluster", "main"))
        for panel in json.loads((MONITORING / "grafana.json").read_text())["panels"]
        for target in panel["targets"]
    ]


def test_the_dashboard_reads_only_the_chosen_cluster():
    for title, query in queries():
        assert not re.search(r'\bdaybook_\w+\b(?!\{cluster="main")', query), title


def test_the_dashboard_makes_up_no_values_and_ignores_another_cluster(scratch):
    """No event is posted singly, and the growth is known only of the other cluster."""
    series = {
        'daybook_node_up{cluster="main",node="1"}': 0,
        'daybook_node_up{cluster="other",node="1"}': 1,
        'daybook_node_disk_free_bytes{cluster="other"}': 9,
        'daybook_node_disk_watermark_bytes{cluster="other"}': 1,
        'daybook_node_log_growth_bytes_per_day{cluster="other"}': 1,
        'daybook_gateway_append_duration_seconds_bucket{cluster="main",le="1"}': 5,
        'daybook_gateway_append_duration_seconds_bucket{cluster="main",le="+Inf"}': 5,
    }
    answering = next(query for title, query in queries() if title == "Nodes that answer")
    expected = {answering: [{"labels": "{}", "value": 0}]}
    expected |= {query: [] for title, query in queries() if title.startswith(("Days until", "Time until"))}
    test = {
        "interval": "1s",
        "input_series": [{"series": name, "values": f"{value}+0x20"} for name, value in series.items()],
        "promql_expr_test": [
            {"expr": query, "eval_time": "20s", "exp_samples": samples} for query, samples in expected.items()
        ],
    }
    (scratch / "dashboard.yml").write_text(json.dumps({"evaluation_interval": "1s", "tests": [test]}))
    promtool("test", "rules", scratch / "dashboard.yml")


def configure(directory, ports, token):
    """The example for these gateways, with its job for scripts. Scrapes and alerts wait only a second."""
    text = (MONITORING / "prometheus.yml").read_text()
    (scripts,) = re.findall(r"  # - job_name: daybook-scripts\n(?:  #   .*\n)+", text)
    (directory / "daybook.token").write_text(token)
    text = re.sub(r"(?<=_interval: )\w+", "1s", text.replace(scripts, scripts.replace("  # ", "  ")))
    targets = json.dumps([f"127.0.0.1:{port}" for port in ports])
    text, count = re.subn(r"(?<=- targets: )\[.*\]", targets, text)
    assert count == 2, "lists of targets"
    path = directory / "prometheus.yml"
    path.write_text(text)
    alerts = (MONITORING / "alerts.yml").read_text()
    (directory / "alerts.yml").write_text(re.sub(r"(?<= for: )\d+[mh]", "1s", alerts))
    return path


class Prometheus:
    def __init__(self):
        self.port = allocate(1)

    def fetch(self, path):
        response = ask(self.port, "GET", f"/api/v1/{path}")
        assert response.status == 200, f"{path}: {response.body!r}"
        return response.json["data"]

    def has_value(self, query):
        """Whether each result is a number, and there is one."""
        rows = self.fetch(f"query?query={quote(query)}")["result"]
        return bool(rows) and all(math.isfinite(float(row["value"][1])) for row in rows)

    def scrapes_both(self):
        try:
            return self.has_value('sum(up{job="daybook"}) == 2')
        except (OSError, Closed, AssertionError):
            return False

    def summaries(self, name):
        return [
            row["annotations"]["summary"]
            for row in self.fetch("alerts")["alerts"]
            if row["labels"]["alertname"] == name and row["state"] == "firing"
        ]

    def until_firing(self, name, summaries):
        """Alerts wait only a second here, so on a busy machine others may fire for a moment."""
        try:
            until(lambda: self.summaries(name) == summaries, 60, name, 0.1)
        except AssertionError:
            assert self.summaries(name) == summaries


@pytest.fixture(scope="class")
def prometheus(cluster, scratch):
    """Watches a cluster with two gateways, some load, an incident, and readers that get nothing."""
    program, prometheus = require("prometheus"), Prometheus()
    sink = {"name": "siem", "kind": "splunk", "address": f"https://127.0.0.1:{allocate(1)}"}
    cluster.call("POST", "/v1/sinks", sink)
    cluster.call("POST", "/v1/subscriptions", {"name": "copy"})
    cluster.call("POST", "/v1/monitors", {"name": "backup", "query": "script:Backup"})
    now = datetime.now(UTC).isoformat()
    record(
        cluster, "failed", script_name="Backup", start_time=now, stop_time=now, notes=[{"outcome": "failed"}]
    )
    cluster.start("b")
    flags = (
        f"--config.file={configure(scratch, map(cluster.gateway_port, 'ab'), cluster.admin_token)}",
        f"--storage.tsdb.path={scratch}/series",
        f"--web.listen-address=127.0.0.1:{prometheus.port}",
    )
    with (
        Daybook(*flags, binary=program, log=cluster.directory / "logs" / "prometheus.log"),
        Load(cluster.port, cluster.token, "watched", clients=2),
    ):
        until(prometheus.scrapes_both, 60, "Prometheus scrapes both gateways", 0.1)
        yield prometheus


class TestScrapedCluster:
    def test_each_query_of_the_dashboard_gives_a_value(self, prometheus):
        for title, query in queries():
            # A new node does not know its growth yet.
            known = re.sub(r"(?<=per_day\{cluster=\"main\"\}) > 0", " + 1", query)
            until(lambda known=known: prometheus.has_value(known), 60, f"{title}: {query}", 0.1)

    def test_the_dashboard_offers_the_cluster(self, prometheus):
        variables = json.loads((MONITORING / "grafana.json").read_text())["templating"]["list"]
        (query,) = (variable["query"] for variable in variables if variable["name"] == "cluster")
        series, label = re.fullmatch(r"label_values\((.+), (\w+)\)", query).groups()
        assert prometheus.fetch(f"label/{label}/values?match[]={quote(series)}") == ["main"]

    def test_an_alert_names_the_sink_that_gets_no_events(self, prometheus):
        prometheus.until_firing("DaybookSinkStuck", ["Sink siem gets no events."])

    def test_one_alert_names_a_killed_node_that_two_gateways_report(self, cluster, prometheus):
        prometheus.until_firing("DaybookNodeDown", [])
        # Not the leader: an election may take longer than alerts wait here.
        node = 2 if cluster.leader() == 1 else 1
        cluster.kill(node)
        prometheus.until_firing("DaybookNodeDown", [f"Node {node} does not answer."])
        prometheus.until_firing("DaybookTakesNoEvents", [])

    def test_the_alert_ends_when_the_node_is_back(self, cluster, prometheus):
        (node,) = set(cluster.founders) - set(cluster.running_nodes())
        cluster.restart(node)
        prometheus.until_firing("DaybookNodeDown", [])
