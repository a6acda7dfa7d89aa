"""Records a store that uses each feature of a release, and what the release makes of it."""

import json
import lzma
import re
import tarfile
import tempfile
from pathlib import Path

from support import outputs, sink_payloads
from support.harness import FILES
from support.stores import APP_TOKEN, APPLICATION, EMAIL, Json, Store

ALERT_RULES = 'from = audit@example.com\nalert = script_name is "Payroll" -> ops@example.com\n'
# Small segments, so that the store has sealed and compacted ones; signatures without a wait.
SERVE_FLAGS = ("--segment-bytes", "262144", "--checkpoint-every-s", "1")
ARCHIVED = (
    *("data", "backup", APP_TOKEN, "pw", "more.ndjson", "rules"),
    *("log.vkey", "event.tlog-proof", "period.tar", "receipt.tar"),
)
# Lines of the sample that are posted before the compaction; the others are `more.ndjson`.
COMPACTED_LINES = 1000
# The hashes in `state.json` cover this many times 256 events.
TILE_WIDTH = 4


def write_rows(path: Path, rows: list[Json]) -> None:
    with lzma.open(path, "wt", encoding="utf-8") as file:
        file.writelines(json.dumps(row) + "\n" for row in rows)


def add_access(store: Store) -> None:
    (store.directory / "pw").write_text("a sample password\n", encoding="utf-8")
    permissions = ("--permission", "audit_events_fmp/*", "--permission", "events/*")
    store.run("token", "create", "--application", APPLICATION, *permissions, "--out", store.path(APP_TOKEN))
    store.run("application", "update", APPLICATION, "--time-zone", "Europe/Vienna")
    for email in (EMAIL, "deleted@example.com"):
        store.run("user", "create", email, "--record", "employee", "--password-file", store.path("pw"))


def add_events(store: Store) -> None:
    """Events on both sides of a hold, an erasure, a user's deletion and a compaction."""
    lines = Path(FILES, "events-2k.ndjson").read_bytes().splitlines(keepends=True)
    held, *_, erased = dict.fromkeys(json.loads(line)["unique_id"] for line in lines[:20])
    later = [line for line in lines[COMPACTED_LINES:] if json.loads(line)["unique_id"] != erased]
    (store.directory / "first.ndjson").write_bytes(b"".join(lines[:COMPACTED_LINES]))
    (store.directory / "more.ndjson").write_bytes(b"".join(later))
    store.run("append", store.path("first.ndjson"), token=APP_TOKEN)
    store.run("hold", "add", held, "--reason", "case 1")
    store.run("erase", erased, "--reason", "request 1", "--wait", "--receipt", store.path("receipt.tar"))
    store.run("user", "delete", "deleted@example.com", "--wait")
    store.run("compact", "--wait")
    store.run("append", store.path("more.ndjson"), token=APP_TOKEN)


def add_readers(store: Store) -> None:
    store.request("POST", "/v1/subscriptions", {"name": "reader", "from": 0}, APP_TOKEN)
    page = store.request("GET", "/v1/subscriptions/reader/events?limit=100", token=APP_TOKEN).json
    acknowledgement = {name: page[name] for name in ("sequence", "lease")}
    store.request("POST", "/v1/subscriptions/reader/acknowledge", acknowledgement, APP_TOKEN)
    # No gateway has a secret for this sink, so nothing is sent to its address.
    store.run("sink", "create", "siem", f"https://127.0.0.1:{store.port}", "--kind", "webhook", "--from", "5")
    store.run("sink", "pause", "siem")
    (store.directory / "rules").write_text(ALERT_RULES, encoding="utf-8")
    store.run("alert", "set", store.path("rules"))


def add_proofs(store: Store) -> None:
    for name, target in (("log.vkey", "/tlog/vkey"), ("event.tlog-proof", "/tlog/proof?sequence=1100")):
        response = store.request("GET", target, headers={"Prefer": "wait=90"})
        (store.directory / name).write_bytes(response.body)
    store.run("export", "--format", "tar", "--out", store.path("period.tar"))


def help_texts(store: Store) -> str:
    commands = re.findall(r"^  ([a-z][a-z -]*?)  +\S", store.run("help").stdout, re.MULTILINE)
    return "".join(f"### {name}\n{store.run(*name.split(), '--help').stdout}" for name in commands)


def state(store: Store) -> Json:
    found: Json = {
        kind: [
            {name: row[name] for name in ("name", "next_sequence", "state") if name in row} for row in rows
        ]
        for kind, rows in outputs.positions(store).items()
    }
    return found | {"tile": outputs.tile(store, TILE_WIDTH)}


def record_store(release: Path) -> None:
    """Writes the store, and the release's replay, search, help texts and API description."""
    with tempfile.TemporaryDirectory(prefix="daybook-") as directory:
        store = Store(Path(directory))
        with store.served(*SERVE_FLAGS):
            add_access(store)
            add_events(store)
            add_readers(store)
            add_proofs(store)
            store.run("backup", store.path("backup"))
            write_rows(release / "replay.ndjson.xz", store.rows("replay", "--resource", "all"))
            found = store.rows("search", "--limit", "0", "--json")
            write_rows(release / "search.ndjson.xz", [{"unique_id": row["unique_id"]} for row in found])
            (release / "state.json").write_text(json.dumps(state(store), indent=1) + "\n", encoding="utf-8")
            (release / "openapi.json").write_bytes(store.request("GET", "/openapi.json").body)
            (release / "help.txt").write_text(help_texts(store), encoding="utf-8")
        with tarfile.open(release / "store.tar.xz", "w:xz") as archive:
            for name in ARCHIVED:
                archive.add(store.path(name), name)


def record_outputs(release: Path) -> None:
    """Writes the cursors, tables, streams and sink payloads that the release gives for its store."""
    with tempfile.TemporaryDirectory(prefix="daybook-") as directory:
        store = Store(Path(directory))
        store.unpack(release)
        with store.served():
            # Cursors come first: they name the end of the log, and exports and sinks add events.
            recorded = {
                "cursors": outputs.cursors(store),
                "tables": outputs.tables(store),
                "streams": outputs.streams(store),
                "sinks": sink_payloads.capture(store),
            }
    write_rows(release / "outputs.json.xz", [recorded])
