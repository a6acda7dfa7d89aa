"""Records a store that uses each feature of a release, and what the release makes of it."""

import json
import lzma
import re
import tarfile
import tempfile
from pathlib import Path

from support import outputs, sink_payloads
from support.cluster import TIMEOUT, Cluster
from support.dated_backups import undated
from support.harness import FILES, until
from support.mock_provider import MockProvider
from support.ports import allocate
from support.stores import APPLICATION, EMAIL, Json, RecordedStore
from support.wire import event, sensitive

ALERT_RULES = 'from = audit@example.com\nalert = script_name is "Payroll" -> ops@example.com\n'
# Small segments, so that the store has sealed and compacted ones; signatures without a wait.
SERVE_FLAGS = ("--segment-bytes", "262144", "--checkpoint-every-s", "1")
TOKEN_FLAGS = ("--application", APPLICATION, "--permission", "audit_events_fmp/*", "--permission", "events/*")
PASSWORD = "a sample password"
# Beside the data directory and the application's token.
ARCHIVED = (
    *("backup", "spool", "pw", "more.ndjson", "rules", "ping.key", "jobs.csv", "remembered.token"),
    *("log.vkey", "event.tlog-proof", "period.tar", "receipt.tar"),
)
IMPORT_FLAGS = (
    *("--columns", "script_name=job,start_time=started,duration=seconds,outcome=state"),
    *("--set", "host_name=nas", "--set", "file_name=jobs", "--derive-id"),
)
# Commands whose output, and queries whose number of matches, `state.json` keeps.
LISTINGS = ("monitor list", "incidents", "hold list")
QUERIES = ("outcome:failed", "outcome:running", "script:Pay* OR host:*2")
# Lines of the sample that are posted before the compaction; the others are `more.ndjson`.
COMPACTED_LINES = 1000
# An event of `more.ndjson`, as of which `state.json` counts events.
PAST_SEQUENCE = 1500
# The hashes in `state.json` cover this many times 256 events.
TILE_WIDTH = 4


def write_rows(path: Path, rows: list[Json]) -> None:
    with lzma.open(path, "wt", encoding="utf-8") as file:
        file.writelines(json.dumps(row) + "\n" for row in rows)


def add_access(store: Cluster) -> None:
    password = store.directory / "pw"
    password.write_text(f"{PASSWORD}\n", encoding="utf-8")
    store.run("application", "update", APPLICATION, "--time-zone", "Europe/Vienna")
    for email in (EMAIL, "deleted@example.com"):
        store.run("user", "create", email, "--record", "employee", "--password-file", password)
    auditor = ("--access", "cluster-auditor", "--application", APPLICATION, "--password-file", password)
    store.run("user", "create", "auditor@example.com", *auditor)
    login = {"email": "auditor@example.com", "password": PASSWORD, "application": APPLICATION, "remember_me": True}
    session = sensitive(store.port, "sessions/create", login).json["data"]["token"]
    (store.directory / "remembered.token").write_text(session, encoding="utf-8")


def add_secrets(store: Cluster) -> None:
    with MockProvider(store.directory / "provider") as provider:
        store.restart(1, *provider.flags)
        store.call("PUT", "/v1/sso", provider.settings())
        store.run("target", "create", "phone", "--kind", "json", input=f"{provider.origin}/sample-secret")
    relay = ("--smtp-server", f"smtp://127.0.0.1:{allocate(1)}", "--insecure-plain-mail")
    store.run("mail", "set", *relay, "--from", "audit@example.com")


def add_events(store: Cluster) -> None:
    """Events on both sides of a hold, an erasure, a user's deletion and a compaction."""
    lines = Path(FILES, "events-2k.ndjson").read_bytes().splitlines(keepends=True)
    held, *_, erased = dict.fromkeys(json.loads(line)["unique_id"] for line in lines[:20])
    later = [line for line in lines[COMPACTED_LINES:] if json.loads(line)["unique_id"] != erased]
    first, more, receipt = (store.directory / name for name in ("first.ndjson", "more.ndjson", "receipt.tar"))
    first.write_bytes(b"".join(lines[:COMPACTED_LINES]))
    more.write_bytes(b"".join(later))
    store.run("append", first, "--date-order", "mdy", token=store.token)
    store.run("hold", "add", held, "--reason", "case 1")
    store.run("erase", erased, "--reason", "request 1", "--wait", "--receipt", receipt)
    store.run("user", "delete", "deleted@example.com", "--wait")
    store.run("compact", "--wait")
    store.run("hold", "add", "--case", "4711", "--script", "Payroll", "--reason", "audit")
    store.run("retention", "set", "--policy", "expire:36500", "--every", "365d", "--confirm")
    store.run("append", more, "--date-order", "mdy", token=store.token)


def add_readers(store: Cluster) -> None:
    store.call("POST", "/v1/subscriptions", {"name": "reader", "from": 0}, token=store.token)
    page = store.call("GET", "/v1/subscriptions/reader/events?limit=100", token=store.token)
    acknowledgement = {name: page[name] for name in ("sequence", "lease")}
    store.call("POST", "/v1/subscriptions/reader/acknowledge", acknowledgement, token=store.token)
    # No gateway has a secret for this sink, so nothing is sent to its address.
    store.run("sink", "create", "siem", f"https://127.0.0.1:{store.port}", "--kind", "webhook", "--from", "5")
    store.run("sink", "pause", "siem")
    (store.directory / "rules").write_text(ALERT_RULES, encoding="utf-8")
    store.run("alert", "set", store.directory / "rules")


def add_sources(store: Cluster) -> None:
    key, table = store.directory / "ping.key", store.directory / "jobs.csv"
    store.run("token", "create", "--ping", "--application", APPLICATION, "--name", "web1", "--out", key)
    table.write_text("job;started;seconds;state\nCopy;2026-10-13 04:00:00;5;FAIL\n", encoding="utf-8")
    store.run("append", table, *IMPORT_FLAGS, token=store.token)
    start = event("late-start", script_name="Late")
    store.append([start | {"stop_time": start["start_time"]}, start], token=store.token)


def add_incident(store: Cluster) -> None:
    store.run("monitor", "create", "ledger", "--query", "script:Ledger")
    spool = ("--spool", store.directory / "sent")
    store.run("run", "--script", "Ledger", *spool, "--wait", "60", "--", "false", token=store.token, code=1)
    until(lambda: outputs.listing(store, "incidents"), TIMEOUT, "an incident is open", 0.2)


def add_proofs(store: Cluster) -> None:
    for name, target in (("log.vkey", "/tlog/vkey"), ("event.tlog-proof", "/tlog/proof?sequence=1100")):
        (store.directory / name).write_bytes(outputs.download(store, target, {"Prefer": "wait=90"}).body)
    store.run("export", "--format", "tar", "--out", store.directory / "period.tar")


def help_texts(store: Cluster) -> str:
    commands = re.findall(r"^  ([a-z][a-z -]*?)  +\S", store.run("help", "all").stdout, re.MULTILINE)
    return "".join(f"### {name}\n{store.run(*name.split(), '--help').stdout}" for name in commands)


def state(store: Cluster) -> Json:
    positions = {
        kind: [
            {name: row[name] for name in ("name", "next_sequence", "state") if name in row} for row in rows
        ]
        for kind, rows in outputs.positions(store).items()
    }
    return {
        "history": outputs.history(store, PAST_SEQUENCE),
        "history_sequence": PAST_SEQUENCE,
        "import": IMPORT_FLAGS,
        "listed": {command: outputs.listing(store, command) for command in LISTINGS},
        "counts": {query: outputs.count(store, query) for query in QUERIES},
        **positions,
        "tile": outputs.tile(store, TILE_WIDTH),
    }


def record_store(release: Path) -> None:
    """Writes the store, and the release's replay, search, help texts and API description."""
    with (
        tempfile.TemporaryDirectory(prefix="daybook-") as directory,
        Cluster(Path(directory), serve=True, flags=SERVE_FLAGS, token_flags=TOKEN_FLAGS) as store,
    ):
        add_access(store)
        add_secrets(store)
        add_events(store)
        add_readers(store)
        add_sources(store)
        add_incident(store)
        add_proofs(store)
        store.run("backup", undated(store.directory / "backup"))
        write_rows(release / "replay.ndjson.xz", store.run("replay", "--resource", "all").rows)
        found = store.run("search", "--limit", "0", "--json").rows
        write_rows(release / "search.ndjson.xz", [{"unique_id": row["unique_id"]} for row in found])
        (release / "state.json").write_text(json.dumps(state(store), indent=1) + "\n", encoding="utf-8")
        (release / "openapi.json").write_bytes(outputs.download(store, "/openapi.json").body)
        (release / "help.txt").write_text(help_texts(store), encoding="utf-8")
        store.stop()
        spool = ("--spool", store.directory / "spool")
        store.run("run", "--script", "Spooled", *spool, "--", "true", token=store.token)
        with tarfile.open(release / "store.tar.xz", "w:xz") as archive:
            archive.add(store.data(), "data")
            archive.add(store.token_file, "app.token")
            for name in ARCHIVED:
                archive.add(store.directory / name, name)


def record_outputs(release: Path) -> None:
    """Writes the cursors, tables, streams and sink payloads that the release gives for its store."""
    with (
        tempfile.TemporaryDirectory(prefix="daybook-") as directory,
        RecordedStore(Path(directory), release) as store,
    ):
        # Cursors come first: they name the end of the log, and exports and sinks add events.
        recorded = {
            "cursors": outputs.cursors(store),
            "tables": outputs.tables(store),
            "streams": outputs.streams(store),
            "sinks": sink_payloads.capture(store),
        }
    write_rows(release / "outputs.json.xz", [recorded])
