#!/usr/bin/env python3
"""Queries in subscriptions and sinks, and `erase --query`.

Needs the packages of tools/requirements.txt.
"""

import json
import os
import subprocess
import sys
import tempfile
import threading
from http.server import BaseHTTPRequestHandler, HTTPServer
from pathlib import Path
from typing import Any, ClassVar
from urllib.parse import quote

from support.files import holds_text
from support.harness import BINARY, ROOT, Cluster, Daybook, Suite, is_ready, until
from support.operations import append, daybook
from support.ports import allocate
from support.receivers import SECRET, Receiver
from support.stores import ADMIN_TOKEN, Store
from support.wire import Answer, ask, bearer, equal, event, holds

PORT: int = allocate(12)
SENDER: int = PORT + 9
HOOK: int = PORT + 10
PROXY: int = PORT + 11
STOP: str = "2026-11-24T03:31:25Z"
FAILED: dict[str, str] = {"outcome": "failed"}

# A later revision replaces the notes of an earlier one.
REVISIONS: list[dict[str, Any]] = [
    event("moved", notes=["erika"]),
    event("moved", notes=["mustermann"], stop_time=STOP),
    event("recovered", notes=["erika", FAILED]),
    event("recovered", notes=["retried"], stop_time=STOP),
    event("broken", notes=["erika"], host_name="fms-02"),
    event("broken", notes=["mustermann", FAILED], host_name="fms-02", stop_time=STOP),
    event("open", notes=[{"customer": "k-4711"}]),
    event("other", notes=["mustermann"], stop_time="2026-11-24T03:11:26Z"),
]
MATCHES: dict[str, list[str]] = {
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


def call(cluster: Cluster, method: str, path: str, body: object = None, token: str = "") -> Answer:
    headers = [*bearer(token or cluster.admin_token), ("Content-Type", "application/json")]
    return ask(PORT, method, path, b"" if body is None else json.dumps(body).encode(), headers)


def succeed(cluster: Cluster, method: str, path: str, body: object = None) -> Answer:
    response = call(cluster, method, path, body)
    equal(response.status, 200, f"the status of {path}: {response.body!r}")
    return response


def preview(cluster: Cluster, query: str, *flags: str) -> dict[str, Any]:
    return dict(json.loads(daybook(cluster, "erase", f"--query={query}", *flags, "--dry-run", "--json")))


def erase(cluster: Cluster, query: str, most: int, *flags: str, code: int = 0) -> str:
    words = ("erase", "--query", query, "--at-most", str(most), "--reason", "request 12", "--wait")
    return str(daybook(cluster, *words, *flags, code=code))


def records_with(cluster: Cluster, text: str) -> list[dict[str, Any]]:
    rows = succeed(cluster, "GET", "/v1/events?resource=administration").lines
    return [row for row in rows if text in json.dumps(row)]


def remaining_ids(cluster: Cluster) -> set[str]:
    return {row["unique_id"] for row in succeed(cluster, "GET", "/v1/events").lines if not row.get("erased")}


def selecting(suite: Suite, cluster: Cluster) -> None:
    with suite.check("texts match any revision; outcome, duration and negations the newest"):
        for query, expected in MATCHES.items():
            equal(preview(cluster, query)["unique_ids"], expected, query)
        equal(preview(cluster, "erika mustermann")["revisions"], 4, "the matching revisions")
        equal(preview(cluster, "erika", "--filter", "host_name:fms-02")["unique_ids"], ["broken"], "--filter")
        equal(preview(cluster, "erika", "--search", "retried")["unique_ids"], ["recovered"], "--search")
    with suite.check("the search of an erasure is recorded without its text"):
        holds(records_with(cluster, '"purpose": "erasure"'), "records of the listings")
        equal(records_with(cluster, "erika"), [], "records with the text")
    with suite.check("a blank, invalid or unconfirmed query erases nothing"):
        holds("blank" in erase(cluster, " ", 9, code=2), "a blank query")
        holds("--query" in erase(cluster, "erika (", 9, code=1), "an invalid query")
        holds("more than --at-most 2" in erase(cluster, "erika", 2, code=1), "too many")
        holds("--attribute" in erase(cluster, "erika", 9, "--attribute", "notes", code=2), "--attribute")
        holds("--query" in erase(cluster, "erika", 9, "moved", code=2), "with a unique_id")
        holds("--at-most" in daybook(cluster, "erase", "--query", "erika", "--reason", "r", code=2), "no N")
        listing = call(cluster, "GET", "/v1/erasures/matches?q=erika&part=0", token=cluster.token)
        equal(listing.status, 403, "a listing for a reader who may not erase")
        equal(len(remaining_ids(cluster)), 5, "the events")


class FailingProxy(BaseHTTPRequestHandler):
    """Passes requests to the gateway, but responds to the second listing as an older gateway does."""

    paths: ClassVar[list[str]] = []

    def forward(self) -> None:
        body = self.rfile.read(int(self.headers.get("Content-Length", "0")))
        headers = [
            (name, self.headers[name]) for name in ("Authorization", "Content-Type") if name in self.headers
        ]
        response = ask(
            PORT, self.command, "/v1/unknown" if "part=1" in self.path else self.path, body, headers
        )
        self.send_response(response.status)
        if "from=4503599627370496" in self.path:
            self.send_header("Daybook-End", response.header("daybook-end"))
        self.send_header("Content-Length", str(len(response.body)))
        self.send_header("Connection", "close")
        self.end_headers()
        self.wfile.write(response.body)
        self.paths.append(self.path)

    do_GET = do_POST = forward

    def log_message(self, *_: object) -> None:
        pass


def incomplete(suite: Suite, cluster: Cluster) -> None:
    with (
        suite.check("nothing is erased if one part cannot be listed"),
        HTTPServer(("127.0.0.1", PROXY), FailingProxy) as proxy,
    ):
        threading.Thread(target=proxy.serve_forever, args=(0.05,), daemon=True).start()
        words = ["erase", "--query", "erika OR outcome:running", "--at-most", "9", "--reason", "r"]
        where = ["--to", f"http://127.0.0.1:{PROXY}", "--token-file", f"{cluster.directory}/admin-token"]
        done = subprocess.run([BINARY, *words, *where], capture_output=True, text=True, check=False)
        proxy.shutdown()
        equal(done.returncode, 1, done.stderr)
        holds("part=1" in FailingProxy.paths[-1], f"the last request of {FailingProxy.paths}")
        equal(len(remaining_ids(cluster)), 5, "the events")


def subscriptions(suite: Suite, cluster: Cluster) -> None:
    with suite.check("a subscription returns the revisions that match its query and its filters"):
        body = {"name": "watch", "q": "erika OR outcome:failed", "filters": ["host_name:fms-02"], "from": 0}
        created = succeed(cluster, "POST", "/v1/subscriptions", body).json
        equal((created["q"], created["filters"]), (body["q"], body["filters"]), "its conditions")
        page = succeed(cluster, "GET", "/v1/subscriptions/watch/events").json
        equal(
            [(row["unique_id"], row["revision"]) for row in page["events"]],
            [("broken", 1), ("broken", 2)],
            "",
        )
        for query in ("started:>-24h", "erika ("):
            equal(call(cluster, "POST", "/v1/subscriptions", {"name": "bad", "q": query}).status, 400, query)
    with suite.check("a stored filter that no longer parses stops its subscription"):
        daybook(cluster, "application", "update", "planox2", "--date-order", "ymd")
        dated = {"name": "dated", "filters": ["since:99-11-02", "host_name:none"], "from": 0}
        equal(call(cluster, "POST", "/v1/subscriptions", dated, cluster.token).status, 200, "its creation")
        daybook(cluster, "application", "update", "planox2", "--date-order", "mdy")
        response = call(cluster, "GET", "/v1/subscriptions/dated/events", token=cluster.token)
        equal((response.status, response.json.get("title")), (409, "subscription-unreadable"), "its page")


def sinks(suite: Suite, cluster: Cluster, hook: Receiver) -> None:
    def shown() -> tuple[object, object]:
        row = succeed(cluster, "GET", "/v1/sinks").json["sinks"][0]
        return row.get("q"), row["filters"]

    with suite.check("a sink delivers what matches its query, which an update keeps or replaces"):
        address = f"http://127.0.0.1:{HOOK}/"
        daybook(cluster, "sink", "create", "hook", address, "--kind", "webhook", "--query", "outcome:failed")
        append(cluster, [event("sink-1", stop_time=STOP), event("sink-2", notes=[FAILED])])
        until(lambda: hook.taken, 60, "the failed event")
        equal(hook.taken, ["sink-2"], "the delivered events")
        daybook(cluster, "sink", "update", "hook", "--filter", "finished")
        equal(shown(), ("outcome:failed", ["finished"]), "after new filters")
        daybook(cluster, "sink", "update", "hook", "--query", "notes:gerda")
        equal(shown(), ("notes:gerda", ["finished"]), "after a new query")
        holds("the text stays in the sink hook" in erase(cluster, "gerda", 1), "the live sink")
        holds("the sink hook" in daybook(cluster, "erase", "--search", "gerda", "--dry-run"), "--search")
        daybook(cluster, "sink", "update", "hook", "--no-query")
        equal(shown(), (None, ["finished"]), "without a query")
        holds("no file" in erase(cluster, "gerda", 1), "the repeated command")
        holds(not any(holds_text(cluster.data(node), "gerda") for node in (1, 2, 3)), "no file has the text")
        daybook(cluster, "sink", "delete", "hook")


def erasing(suite: Suite, cluster: Cluster, scratch: Path) -> None:
    with suite.check("records go if they quote all texts of the query; others are named"):
        for target in (f"q={quote('mustermann erika')}", "search.term=erika+mustermann", "search.term=erika"):
            succeed(cluster, "GET", f"/v1/events?{target}")
        result = json.loads(erase(cluster, "erika mustermann", 2, "--json"))
        equal((result["erased"], result["events"], result["records_erased"]), (2, 4, 2), "the result")
        left = [(holder["kind"], holder.get("spared")) for holder in result["remaining"]]
        equal(left, [("record", True), ("subscription", None)], "what keeps a text")
    with suite.check("a held event stays"):
        succeed(cluster, "POST", "/v1/holds", {"unique_id": "recovered", "reason": "case 7"})
        holds("recovered: held" in erase(cluster, "erika", 1, code=1), "the refusal")
        succeed(cluster, "DELETE", "/v1/holds/recovered")
    with suite.check("afterwards no file has the text, and the receipt verifies"):
        succeed(cluster, "DELETE", "/v1/subscriptions/watch")
        succeed(cluster, "GET", "/v1/events?q=notes.customer:k-4711")
        receipt = str(scratch / "receipt.tar")
        holds("no file" in erase(cluster, "erika", 1, "--receipt", receipt), "the result")
        holds("no file" in erase(cluster, "notes.customer:k-4711", 1), "a member of notes")
        for text in ("erika", "k-4711"):
            holds(not any(holds_text(cluster.data(node), text) for node in (1, 2, 3)), f"no file has {text}")
            holds(text not in cluster.log("gateway"), f"the gateway's log does not have {text}")
        equal(remaining_ids(cluster), {"other", "sink-1", "sink-2"}, "the other events")
        key = succeed(cluster, "GET", "/tlog/vkey").body.decode().strip()
        subprocess.run([BINARY, "verify", receipt, "--key", key], capture_output=True, check=True)


def older_rules(suite: Suite, scratch: Path) -> None:
    with suite.check("a log of release 0.2.0 takes a stored query after its upgrade, and keeps it"):
        store = Store(Path(tempfile.mkdtemp(dir=scratch)))
        store.unpack(Path(ROOT) / "Tests/Recorded/released/eb5b249")
        body = {"name": "long", "q": " OR ".join(["x" * 1000] * 4).ljust(4096)}

        def create() -> int:
            headers = [*bearer(store.read(ADMIN_TOKEN)), ("Content-Type", "application/json")]
            return int(
                ask(store.port, "POST", "/v1/subscriptions", json.dumps(body).encode(), headers).status
            )

        with store.served():
            equal(create(), 400, "under rules 3")
            store.run("upgrade", "finish")
            until(lambda: create() == 200, 60, "rules 4")
        with store.served():
            rows = store.request("GET", "/v1/subscriptions").json["subscriptions"]
            equal([row["q"] for row in rows if row["name"] == "long"], [body["q"]], "after a restart")


def main() -> int:
    os.environ["DAYBOOK_CHECKPOINT_EVERY_S"] = "1"
    suite = Suite()
    with Cluster(PORT, suite=suite) as cluster, tempfile.TemporaryDirectory() as directory:
        scratch = Path(directory)
        daybook(cluster, "settings", "record_reads=true")
        append(cluster, REVISIONS)
        selecting(suite, cluster)
        incomplete(suite, cluster)
        subscriptions(suite, cluster)
        (scratch / "hook").write_text(f"127.0.0.1\n{SECRET}\n")
        hook = Receiver(HOOK, lambda _, body: [json.loads(body)["data"]["unique_id"]])
        hook.start()
        where = ("--genesis", f"{cluster.directory}/genesis", "--listen", f"127.0.0.1:{SENDER}")
        with Daybook("gateway", *where, "--sink-secrets", directory, "--sink-allow", "127.0.0.1"):
            until(lambda: is_ready(SENDER), 60, "the second gateway")
            sinks(suite, cluster, hook)
        hook.stop()
        erasing(suite, cluster, scratch)
        older_rules(suite, scratch)
    return int(suite.finish())


if __name__ == "__main__":
    sys.exit(main())
