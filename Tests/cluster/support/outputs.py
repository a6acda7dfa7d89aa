"""What a served store gives to other programs, as JSON values.

The recorder runs these functions against a release, and `test_released.py` runs them against the
current build on the same store.
"""

import csv
import io
import json

from support.cluster import Cluster
from support.stores import Json
from support.wire import Answer

# Exports and streams end at this sequence, so that events of later checks are not in them.
UNTIL = 60
SEARCHES = (
    ("--order", "desc"),
    ("--order", "asc", "--sort", "recorded_at"),
    ("--sort", "start_time", "--filter", "finished"),
    ("invoice", "--attribute", "script_name", "--filter", "recorded_since:2020-01-01"),
)
SEARCH = ("search", "--json", "--limit", "10")


def download(store: Cluster, target: str, headers: dict[str, str] | None = None) -> Answer:
    response = store.ask("GET", target, headers=(headers or {}).items())
    assert response.status == 200, f"{target}: {response.body[:500]!r}"
    return response


def positions(store: Cluster) -> Json:
    return {
        "subscriptions": store.call("GET", "/v1/subscriptions", token=store.token)["subscriptions"],
        "sinks": store.call("GET", "/v1/sinks")["sinks"],
    }


def listing(store: Cluster, command: str) -> list[Json]:
    return store.run(*command.split(), "--json").rows


def count(store: Cluster, query: str) -> int:
    return len(store.run("search", "--limit", "0", "--query", query, "--json").rows)


def history(store: Cluster, sequence: int) -> Json:
    """The removal rows of a replay, and how many events a search finds as of an earlier sequence."""
    return {
        "removals": [row for row in store.run("replay", "--removals").rows if "removal" in row],
        "as_of": len(store.run("search", "--limit", "0", "--as-of", str(sequence), "--json").rows),
    }


def tile(store: Cluster, width: int) -> str:
    """The first hashes of the tree's level 1, each of which covers 256 events."""
    return str(download(store, f"/tlog/tile/1/000.p/{width}").body.hex())


def cursors(store: Cluster) -> list[Json]:
    """Searches, the cursor after the first page of each, and the page that it leads to."""
    found = []
    for arguments in SEARCHES:
        cursor = store.run(*SEARCH, *arguments).stderr.split("--after ")[1].strip()
        found.append({"arguments": arguments, "cursor": cursor, "page": page(store, list(arguments), cursor)})
    return found


def page(store: Cluster, arguments: list[str], cursor: str) -> list[Json]:
    return store.run(*SEARCH, *arguments, "--after", cursor).rows


def tables(store: Cluster) -> Json:
    """CSV exports by resource. Cells are keyed by column number, so new columns may only be appended."""
    found = {}
    for resource in ("audit_events_fmp", "administration"):
        response = download(store, f"/v1/export?format=csv&resource={resource}&until={UNTIL}")
        # The last line has the time of the export. A byte order mark stays in the first cell.
        *lines, _ = csv.reader(io.StringIO(response.body.decode(), newline=""))
        header, *rows = [{str(column): cell for column, cell in enumerate(line)} for line in lines]
        found[resource] = {"content-type": response.header("content-type"), "header": header, "rows": rows}
    return found


def server_sent_events(store: Cluster, headers: dict[str, str]) -> list[Json]:
    accept = {"Accept": "text/event-stream", **headers}
    response = download(store, f"/v1/events?resource=all&until={UNTIL}", headers=accept)
    events = []
    for block in response.body.decode().split("\n\n"):
        fields = dict(line.split(": ", 1) for line in block.split("\n") if line and not line.startswith(":"))
        if "data" in fields:
            events.append({**fields, "data": json.loads(fields["data"])})
    return events


def streams(store: Cluster) -> Json:
    return {
        "sse": server_sent_events(store, {}),
        "sse-resumed": server_sent_events(store, {"Last-Event-ID": str(UNTIL // 2)}),
        "cloudevents": download(store, f"/v1/events?resource=all&until={UNTIL}&format=cloudevents").lines,
    }
