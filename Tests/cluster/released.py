#!/usr/bin/env python3
"""Every release in `Tests/Recorded/released/`: what it stored opens whole, and what it offered is still
there. Stores are checked as they were written, after `upgrade finish`, and after a restart.

Arguments name other release directories to check instead.
"""

import base64
import itertools
import json
import sys
import tempfile
from contextlib import AbstractContextManager
from pathlib import Path
from typing import Any

from support import outputs, promises, sink_payloads
from support.harness import Suite, until
from support.removal_records import ACTION as REMOVAL_ACTION
from support.stored_files import is_compressed, plain_bytes
from support.stores import APP_TOKEN, APPLICATION, EMAIL, RELEASES, TIMEOUT_SECONDS, Store, read_rows
from support.wire import ask, equal, holds

SHOWN_DIFFERENCES = 5
# Hexadecimal digits of a hash in a tile.
HASH_DIGITS = 64


def unchanged(recorded: Any, now: Any) -> None:
    holds(recorded, "nothing is recorded")
    found = list(itertools.islice(promises.differences(recorded, now), SHOWN_DIFFERENCES))
    holds(not found, "\n".join(found))


class ReleaseChecks:
    """The checks of one release. Their names begin with the release and the stage of the upgrade."""

    def __init__(self, suite: Suite, release: Path, store: Store) -> None:
        self.suite = suite
        self.release = release
        self.store = store
        self.stage = "as written"
        self.replay = read_rows(release / "replay.ndjson.xz")
        # Release 0.1.0 had no subscriptions, sinks, tree, exports or other stream formats.
        self.is_first = release.name == "db31753"

    def check(self, name: str) -> AbstractContextManager[None]:
        return self.suite.check(f"{self.release.name}, {self.stage}: {name}")

    def run(self) -> None:
        self.check_files()
        archived: dict[Path, bytes] = self.archived_segments()
        with self.store.served("--uncompressed-segments", "0"):
            self.check_interfaces()
            self.check_served()
            with self.check("nothing is compressed"):
                equal([path.name for path in archived if is_compressed(path)], [], "compressed files")
            with self.check("no column file is written"):
                equal(list(Path(self.store.path("data")).rglob("*.columns")), [], "column files")
            self.stage = "after upgrade finish"
            self.finish_upgrade()
            self.check_compressed(archived)
            self.check_columns(archived)
            self.check_served()
        self.stage = "after a restart"
        with self.store.served():
            self.check_served()
        with self.check("the data directory verifies"):
            self.store.run("verify", self.store.path("data"))
        self.stage = "restored"
        self.check_restore()

    def check_files(self) -> None:
        store = self.store
        with self.check("the data directory and the backup verify"):
            for name in ("data", "backup"):
                store.run("verify", store.path(name))
        if not self.is_first:
            with self.check("proofs that were handed out verify"):
                for name in ("event.tlog-proof", "period.tar", "receipt.tar"):
                    store.run("verify", store.path(name), "--key", store.read("log.vkey"))

    def check_interfaces(self) -> None:
        def help_now(command: str) -> str:
            return self.store.run(*command.split(), "--help").stdout

        with self.check("every command has its flags"):
            recorded = (self.release / "help.txt").read_text(encoding="utf-8")
            equal(list(promises.missing_flags(recorded, help_now)), [], "missing")
        with self.check("every route has its parameters, responses and members"):
            document = json.loads((self.release / "openapi.json").read_text(encoding="utf-8"))
            now = ask(self.store.port, "GET", "/openapi.json").json
            equal(list(promises.missing_operations(document, now)), [], "missing")

    def finish_upgrade(self) -> None:
        with self.check("the log has the newest rules"):
            newest = self.store.rows("version", "--json")[0]["rules"]
            equal(self.store.rows("upgrade", "finish", "--json")[0]["rules"], newest, "the rules")
            # The restart then reads a state table in the format of the new rules.
            self.store.request("POST", "/v1/cluster/seal")

    def archived_segments(self) -> dict[Path, bytes]:
        """Those that the release backed up, unless they are too small to be compressed."""
        node: Path = Path(self.store.path("data/node"))
        paths: list[Path] = [node / path.name for path in Path(self.store.path("backup")).glob("*.segment")]
        return {path: path.read_bytes() for path in paths if path.stat().st_size > 4_096}

    def check_compressed(self, archived: dict[Path, bytes]) -> None:
        with self.check("the release's segments are compressed, and hold the same bytes"):
            holds(len(archived) > 3, f"only {len(archived)} segments")
            until(lambda: all(map(is_compressed, archived)), 120, "all are compressed")
            equal(
                [path.name for path in archived if plain_bytes(path) != archived[path]], [], "changed files"
            )

    def check_columns(self, archived: dict[Path, bytes]) -> None:
        def is_done() -> bool:
            node: Any = self.store.request("GET", "/v1/cluster").json["nodes"][0]
            return bool(node["columns"]["missing_segments"] == 0)

        with self.check("the release's segments get their columns"):
            until(is_done, 120, "no segment lacks its columns", 0.1)
            lacking: list[Path] = [p for p in archived if not list(p.parent.glob(f"{p.name[:20]}.*.columns"))]
            equal(lacking, [], "segments without a column file")

    def check_served(self) -> None:
        self.check_events()
        self.check_access()
        if not self.is_first:
            self.check_state()
            self.check_outputs()

    def check_events(self) -> None:
        store = self.store
        with self.check("replay gives every row as it was"):
            unchanged(self.replay, store.rows("replay", "--resource", "all")[: len(self.replay)])
        with self.check("search finds every event"):
            recorded = {row["unique_id"] for row in read_rows(self.release / "search.ndjson.xz")}
            found = {row["unique_id"] for row in store.rows("search", "--limit", "0", "--json")}
            equal(sorted(recorded ^ found)[:SHOWN_DIFFERENCES], [], "events that are missing or new")
        with self.check("events that were posted before are duplicates"):
            totals = store.rows("append", store.path("more.ndjson"), "--json", token=APP_TOKEN)[0]
            unchanged({"recorded": 0, "refused": 0}, totals)
            count = store.read("more.ndjson").count("\n") + 1
            equal(totals["duplicates"] + totals["erased"], count, "duplicates and erased events")

    def check_access(self) -> None:
        with self.check("the hold is in force, and a user logs in"):
            equal(len(self.store.rows("hold", "list", "--json")), 1, "holds")
            login = {"email": EMAIL, "password": self.store.read("pw"), "application": APPLICATION}
            body, headers = base64.b64encode(json.dumps(login).encode()), [("Content-Type", "text/plain")]
            response = ask(self.store.port, "POST", "/api/v1/sessions/create", body, headers, TIMEOUT_SECONDS)
            equal(response.status, 200, response.body)

    def check_state(self) -> None:
        store = self.store
        state = json.loads((self.release / "state.json").read_text(encoding="utf-8"))
        tile = state.pop("tile")
        with self.check("subscriptions and sinks have their positions"):
            unchanged(state, outputs.positions(store))
        with self.check("the alert rules are in force"):
            shown = store.run("alert", "show").stdout
            holds(store.read("rules") in shown, shown)
        with self.check("the log has its key and its tree"):
            key = store.request("GET", "/tlog/vkey").body.decode()
            holds(store.read("log.vkey") in key, key)
            equal(outputs.tile(store, len(tile) // HASH_DIGITS), tile, "the tile")

    def check_outputs(self) -> None:
        store = self.store
        recorded = read_rows(self.release / "outputs.json.xz")[0]
        with self.check("search cursors lead to the same pages"):
            searches = recorded["cursors"]
            pages = [outputs.page(store, search["arguments"], search["cursor"]) for search in searches]
            unchanged([search["page"] for search in searches], pages)
        with self.check("CSV exports have their columns and cells"):
            unchanged(recorded["tables"], outputs.tables(store))
        with self.check("Server-Sent Events and CloudEvents have their ids and members"):
            unchanged(recorded["streams"], outputs.streams(store))
        with self.check("sinks of every kind send the same payloads"):
            unchanged(recorded["sinks"], sink_payloads.capture(store))

    def check_restore(self) -> None:
        store = self.store
        with self.check("a cluster from the backup has the backup's rows"):
            flags = ("--data", store.path("restored"), "--keep-tokens", "--json")
            restored = store.rows("restore", store.path("backup"), *flags)
            with store.served(data="restored"):
                rows = store.rows("replay", "--resource", "all", token="restored/admin-token")
            # The backup may be older than the recorded replay. Removal records are written after the start.
            end = restored[0]["parent_size"]
            rows = [row for row in rows if row["sequence"] < end or row.get("action") != REMOVAL_ACTION]
            equal(rows[-1].get("action"), "cluster-restored", "the last row")
            unchanged([row for row in self.replay if row["sequence"] < end], rows[:-1])


def main() -> int:
    suite = Suite()
    for release in [Path(name) for name in sys.argv[1:]] or sorted(RELEASES.iterdir()):
        with tempfile.TemporaryDirectory(prefix="daybook-") as directory:
            store = Store(Path(directory))
            store.unpack(release)
            ReleaseChecks(suite, release, store).run()
    return int(suite.finish())


if __name__ == "__main__":
    sys.exit(main())
