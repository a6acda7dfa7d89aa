"""Queries in subscriptions and sinks, and `erase --query`."""

import json
import threading
from http.server import BaseHTTPRequestHandler, HTTPServer
from urllib.parse import quote

import pytest
from support.cluster import GATEWAY
from support.files import holds_text
from support.harness import until
from support.signed_backups import FREQUENT_CHECKPOINTS
from support.wire import ask, event

STOP = "2026-11-24T03:31:25Z"
FAILED = {"outcome": "failed"}

# A later revision replaces the notes of an earlier one.
REVISIONS = [
    event("moved", notes=["erika"]),
    event("moved", notes=["mustermann"], stop_time=STOP),
    event("recovered", notes=["erika", FAILED]),
    event("recovered", notes=["retried"], stop_time=STOP),
    event("broken", notes=["erika"], host_name="fms-02"),
    event("broken", notes=["mustermann", FAILED], host_name="fms-02", stop_time=STOP),
    event("open", notes=[{"customer": "k-4711"}]),
    event("other", notes=["mustermann"], stop_time="2026-11-24T03:11:26Z"),
]
MATCHES = {
    "erika": ["moved", "recovered", "broken"],
    "erika mustermann": ["moved", "broken"],
    "erika outcome:failed": ["broken"],
    "erika outcome:ok": ["moved", "recovered"],
    "outcome:running": ["open"],
    "erika -mustermann": ["recovered"],
    "mustermann -erika": ["moved", "broken", "other"],
    "erika duration:>10m -host:fms-02": ["moved", "recovered"],
    "retried OR notes.customer:k-4711": ["recovered", "open"],
    "(erika retried) OR duration:<5s OR notes.customer:k*": ["recovered", "open", "other"],
    "erika recorded:>-1h": ["moved", "recovered", "broken"],
    "erika recorded:<-1h": [],
    "nobody erika": [],
}


def succeed(cluster, method, path, body=None):
    response = cluster.ask(method, path, body)
    assert response.status == 200, f"the status of {path}: {response.body!r}"
    return response


def preview(cluster, query, *flags):
    return cluster.run("erase", f"--query={query}", *flags, "--dry-run", "--json").json


def erase(cluster, query, most, *flags, code=0):
    words = ("erase", "--query", query, "--at-most", str(most), "--reason", "request 12", "--wait")
    done = cluster.run(*words, *flags, code=code)
    return done.stderr if code else done.stdout


def records_with(cluster, text):
    rows = succeed(cluster, "GET", "/v1/events?resource=administration").lines
    return [row for row in rows if text in json.dumps(row)]


def remaining_ids(cluster):
    return {row["unique_id"] for row in succeed(cluster, "GET", "/v1/events").lines if not row.get("erased")}


@pytest.fixture(scope="class")
def cluster(start_cluster):
    """It records reads."""
    cluster = start_cluster(flags=FREQUENT_CHECKPOINTS)
    cluster.run("settings", "record_reads=true")
    cluster.append(REVISIONS, token=cluster.token)
    return cluster


class FailingProxy(BaseHTTPRequestHandler):
    """Passes requests to the gateway, but cuts the last row of a preview short."""

    def forward(self):
        body = self.rfile.read(int(self.headers.get("Content-Length", "0")))
        headers = [
            (name, self.headers[name]) for name in ("Authorization", "Content-Type") if name in self.headers
        ]
        response = ask(self.server.gateway_port, self.command, self.path, body, headers)
        content = response.body[:-3] if self.path.endswith("/preview") else response.body
        self.send_response(response.status)
        self.send_header("Content-Length", str(len(content)))
        self.send_header("Preference-Applied", "handling=strict")
        self.send_header("Connection", "close")
        self.end_headers()
        self.wfile.write(content)
        self.server.paths.append(self.path)

    do_GET = do_POST = forward

    def log_message(self, *_):
        pass


def shown(cluster):
    row = cluster.call("GET", "/v1/sinks")["sinks"][0]
    return row.get("q"), row["filters"]


class TestSelecting:
    def test_texts_match_any_revision_and_the_rest_the_newest(self, cluster):
        """Texts match any revision; outcome, duration and negations the newest."""
        for query, expected in MATCHES.items():
            assert preview(cluster, query)["unique_ids"] == expected, query
        assert preview(cluster, "erika mustermann")["revisions"] == 4
        assert preview(cluster, "erika", "--filter", "host_name:fms-02")["unique_ids"] == ["broken"]
        assert preview(cluster, "erika", "--search", "retried")["unique_ids"] == ["recovered"]

    def test_the_search_of_an_erasure_is_recorded_without_its_text(self, cluster):
        assert records_with(cluster, '"purpose": "erasure"')
        assert records_with(cluster, "erika") == []

    def test_a_blank_invalid_or_unconfirmed_query_erases_nothing(self, cluster):
        assert "blank" in erase(cluster, " ", 9, code=2)
        assert "--query" in erase(cluster, "erika (", 9, code=1)
        assert "more than --at-most 2" in erase(cluster, "erika", 2, code=1)
        assert "--attribute" in erase(cluster, "erika", 9, "--attribute", "notes", code=2)
        assert "--query" in erase(cluster, "erika", 9, "moved", code=2)
        assert "--at-most" in cluster.run("erase", "--query", "erika", "--reason", "r", code=2).stderr
        listing = cluster.ask("GET", "/v1/erasures/matches?q=erika&part=0", token=cluster.token)
        assert listing.status == 403, "a listing for a reader who may not erase"
        assert len(remaining_ids(cluster)) == 5

    def test_nothing_is_erased_if_the_preview_is_incomplete(self, cluster):
        with HTTPServer(("127.0.0.1", 0), FailingProxy) as proxy:
            proxy.gateway_port, proxy.paths = cluster.port, []
            threading.Thread(target=proxy.serve_forever, args=(0.05,), daemon=True).start()
            words = ["erase", "--query", "erika OR outcome:running", "--at-most", "9", "--reason", "r"]
            try:
                done = cluster.run(*words, "--to", f"http://127.0.0.1:{proxy.server_port}", code=None)
            finally:
                proxy.shutdown()
            assert done.returncode == 3, done.stderr
            assert "/v1/erasures/preview" in proxy.paths, proxy.paths
            assert len(remaining_ids(cluster)) == 5

    def test_the_gateway_logs_no_text_of_these_queries(self, cluster):
        for text in ("erika", "k-4711"):
            assert text not in cluster.log(GATEWAY)


class TestStoringAndErasing:
    def test_a_subscription_returns_what_matches_its_query_and_filters(self, cluster):
        body = {"name": "watch", "q": "erika OR outcome:failed", "filters": ["host_name:fms-02"], "from": 0}
        created = succeed(cluster, "POST", "/v1/subscriptions", body).json
        assert (created["q"], created["filters"]) == (body["q"], body["filters"])
        page = succeed(cluster, "GET", "/v1/subscriptions/watch/events").json
        assert [(row["unique_id"], row["revision"]) for row in page["events"]] == [
            ("broken", 1),
            ("broken", 2),
        ]
        for query in ("started:>-24h", "erika ("):
            assert cluster.ask("POST", "/v1/subscriptions", {"name": "bad", "q": query}).status == 400, query

    def test_a_stored_filter_that_no_longer_parses_stops_its_subscription(self, cluster):
        cluster.run("application", "update", "planox2", "--date-order", "ymd")
        dated = {"name": "dated", "filters": ["since:99-11-02", "host_name:none"], "from": 0}
        assert cluster.ask("POST", "/v1/subscriptions", dated, cluster.token).status == 200
        cluster.run("application", "update", "planox2", "--date-order", "mdy")
        response = cluster.ask("GET", "/v1/subscriptions/dated/events", token=cluster.token)
        assert (response.status, response.json.get("title")) == (409, "subscription-unreadable")

    def test_a_sink_delivers_what_matches_its_query(self, cluster, hook_url, start_hook):
        """A sink delivers what matches its query, which an update keeps or replaces."""
        hook = start_hook(lambda _, body: [json.loads(body)["data"]["unique_id"]])
        address = f"{hook_url}/"
        cluster.run("sink", "create", "hook", address, "--kind", "webhook", "--query", "outcome:failed")
        cluster.append(
            [event("sink-1", stop_time=STOP), event("sink-2", notes=[FAILED])], token=cluster.token
        )
        until(lambda: hook.taken, 60, "the failed event")
        assert hook.taken == ["sink-2"]
        cluster.run("sink", "update", "hook", "--filter", "finished")
        assert shown(cluster) == ("outcome:failed", ["finished"])
        cluster.run("sink", "update", "hook", "--query", "notes:gerda")
        assert shown(cluster) == ("notes:gerda", ["finished"])
        assert "the text stays in the sink hook" in erase(cluster, "gerda", 1)
        assert "the sink hook" in cluster.run("erase", "--search", "gerda", "--dry-run").stdout
        cluster.run("sink", "update", "hook", "--no-query")
        assert shown(cluster) == (None, ["finished"])
        assert "no file" in erase(cluster, "gerda", 1)
        assert not any(holds_text(cluster.data(node), "gerda") for node in (1, 2, 3))
        cluster.run("sink", "delete", "hook")

    def test_records_go_if_they_quote_all_texts_of_the_query(self, cluster):
        """Records go if they quote all texts of the query; others are named."""
        for target in (f"q={quote('mustermann erika')}", "search.term=erika+mustermann", "search.term=erika"):
            succeed(cluster, "GET", f"/v1/events?{target}")
        result = json.loads(erase(cluster, "erika mustermann", 2, "--json"))
        assert (result["erased"], result["events"], result["records_erased"]) == (2, 4, 2)
        left = [(holder["kind"], holder.get("spared")) for holder in result["remaining"]]
        assert left == [("record", True), ("subscription", None)]

    def test_a_held_event_stays(self, cluster):
        succeed(cluster, "POST", "/v1/holds", {"unique_id": "recovered", "reason": "case 7"})
        assert "recovered: It is under a legal hold" in erase(cluster, "erika", 1, code=1)
        succeed(cluster, "DELETE", "/v1/holds/recovered")

    def test_no_file_has_the_text_and_the_receipt_verifies(self, cluster, scratch):
        succeed(cluster, "DELETE", "/v1/subscriptions/watch")
        succeed(cluster, "GET", "/v1/events?q=notes.customer:k-4711")
        receipt = str(scratch / "receipt.tar")
        assert "no file" in erase(cluster, "erika", 1, "--receipt", receipt)
        assert "no file" in erase(cluster, "notes.customer:k-4711", 1)
        for text in ("erika", "k-4711"):
            assert not any(holds_text(cluster.data(node), text) for node in (1, 2, 3)), f"no file has {text}"
            assert text not in cluster.log(GATEWAY), f"the gateway's log does not have {text}"
        assert remaining_ids(cluster) == {"other", "sink-1", "sink-2"}
        key = succeed(cluster, "GET", "/tlog/vkey").body.decode().strip()
        cluster.offline("verify", receipt, "--key", key)


