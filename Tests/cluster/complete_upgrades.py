#!/usr/bin/env python3
"""A store of each release, compacted and erased before and after its upgrade, passes `verify --strict`."""

import json
import re
import shutil
import sys
import tempfile
from pathlib import Path

from support.harness import Suite
from support.stores import ADMIN_TOKEN, APP_TOKEN, RELEASES, Store
from support.tar_exports import causes, expect_strict, labels
from support.wire import ask, bearer, equal, event, holds, json_lines


def log_end(store: Store) -> int:
    return int(store.request("GET", f"/v1/events?from={2**52}").header("daybook-end"))


def log_key(store: Store) -> str:
    return str(store.request("GET", "/tlog/vkey").body.decode().strip())


def export(store: Store, name: str) -> Path:
    """A complete export of the whole log, which has to pass `--strict`."""
    path = store.directory / name
    store.run("export", "--complete", "--until", str(log_end(store)), "--out", str(path))
    store.run("verify", str(path), "--key", log_key(store), "--strict")
    return path


def remove_more(store: Store) -> dict[int, str]:
    """Erases an old event and compacts a new one; returns the labels that they should get."""
    old = next(row for row in store.rows("replay", "--until", "200") if "unique_id" in row)["unique_id"]
    held = json.dumps(store.rows("hold", "list", "--json"))
    if old in held:
        store.run("hold", "remove", old)
    erased = [row["sequence"] for row in store.rows("history", "--json", old)]
    revisions = store.directory / "revisions.ndjson"
    revisions.write_bytes(json_lines([event("after-upgrade", notes=[turn]) for turn in (1, 2)]))
    store.run("append", str(revisions), token=APP_TOKEN)
    replaced = store.rows("history", "--json", "after-upgrade")[0]["sequence"]
    store.run("erase", old, "--reason", "request 2", "--wait")
    store.run("compact", "--wait")
    return dict.fromkeys(erased, "erased") | {replaced: "compacted"}


def check_release(suite: Suite, release: Path, store: Store) -> None:
    store.unpack(release)
    key_file = store.directory / "data" / "node" / "tlog-key"
    if not key_file.exists():
        # Release 0.1.0 signed nothing.
        store.run("tlog", "create-key", "--genesis", store.path("data/genesis"))
        shutil.copy(store.path("data/genesis.tlog-key"), key_file)
    with store.served("--checkpoint-every-s", "1"):
        with suite.check(f"{release.name}: before upgrade finish it is refused, and says what to do"):
            headers = bearer(store.read(ADMIN_TOKEN))
            response = ask(store.port, "GET", "/v1/export?format=tar&complete=true", headers=headers)
            equal(response.status, 400, f"the status ({response.body!r})")
            holds(b"daybook upgrade finish" in response.body, response.body)
        with suite.check(f"{release.name}: what it removed is accounted for after the upgrade"):
            store.run("upgrade", "finish")
            path = export(store, "upgraded.tar")
            equal(set(labels(path).values()), {"compacted", "erased"}, "the labels")
            equal(causes(path), {"before-upgrade"}, "the causes")
        with suite.check(f"{release.name}: so is what is removed later"):
            expected = remove_more(store)
            found = labels(export(store, "later.tar"))
            equal({sequence: found.get(sequence) for sequence in expected}, expected, "the labels")
            expect_strict(store.directory / "later.tar", log_key(store))
        key = log_key(store)
        store.request("GET", f"/tlog/proof?sequence={log_end(store) - 1}", headers={"Prefer": "wait=90"})
        Path(store.path("checkpoint")).write_bytes(store.request("GET", "/tlog/checkpoint").body)
    with suite.check(f"{release.name}: the data directory passes --strict"):
        said = store.run(
            "verify", store.path("data"), "--key", key, "--checkpoint", store.path("checkpoint"), "--strict"
        ).stdout
    with suite.check(f"{release.name}: later removals do not make the earlier ones look ordered"):
        unordered = sum(map(int, re.findall(r"(\d+) (?:compacted or )?before-upgrade", said)))
        earlier, later = (labels(store.directory / name) for name in ("upgraded.tar", "later.tar"))
        compacted = sum(label == later[sequence] == "compacted" for sequence, label in earlier.items())
        holds("compacted or before-upgrade" in said and unordered >= compacted, f"{compacted}: {said}")


def main() -> int:
    suite = Suite()
    for release in sorted(path for path in RELEASES.iterdir() if path.is_dir()):
        with tempfile.TemporaryDirectory(prefix="daybook-complete-") as directory:
            check_release(suite, release, Store(Path(directory)))
    return int(suite.finish())


if __name__ == "__main__":
    sys.exit(main())
