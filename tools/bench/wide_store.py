"""The store of tools/bench/wide. It is filled once, and every program works on a copy."""

import hashlib
import json
import shutil
import signal
from pathlib import Path

from peer_servers import until
from wide_history import Known, Runs, batches, write_history
from wide_site import PATIENCE_SECONDS, Site

# isort: split
from support.fake_clock import find_library

# Most segments of a large store are compressed, so those of a small one shall be too.
COMPRESS_ALL: tuple[str, ...] = ("--uncompressed-segments", "0")
COMPRESSED_FORMAT: bytes = (256).to_bytes(4, "little")


class Store:
    def __init__(self, folder: Path, program: str, run_count: int, seed: int) -> None:
        """Fills the store with `program`, unless `folder` has it from an earlier call."""
        with open(program, "rb") as file:
            digest = hashlib.file_digest(file, "sha256").hexdigest()
        self.directory: Path = folder.resolve() / f"wide-{run_count}-{seed}-{digest[:12]}"
        self.run_count: int = run_count
        self.seed: int = seed
        self.runs: Runs = Runs(seed)
        self.data: Path = self.directory / "data"
        self.history: Path = self.directory / "history.ndjson"
        self.token_file: Path = self.directory / "token"
        answers = self.directory / "known.json"
        if not answers.exists():
            shutil.rmtree(self.directory, ignore_errors=True)
            site = Site(program, self.directory)
            try:
                answers.write_text(json.dumps(self._fill(site)))
            finally:
                site.stop(signal.SIGKILL)
        self.known: Known = json.loads(answers.read_text())

    def _fill(self, site: Site) -> Known:
        """With libfaketime, the first tenth is recorded 400 days ago, so that it can expire."""
        known = write_history(self.history, self.runs, self.seed, self.run_count)
        library = find_library()
        past = {"LD_PRELOAD": str(library), "FAKETIME": "-400d", "FAKETIME_DONT_FAKE_MONOTONIC": "1"}
        site.serve(*COMPRESS_ALL, variables=past if library else None)
        site.run("token", "create", "--application", "planox2", "--name", "wide", "--out", self.token_file)
        site.token = self.token_file.read_text().strip()
        total, revisions, events = known["counts"]["all revisions"], 0, 0
        for lines in batches(self.history):
            answer = site.post(lines)
            revisions += len(lines)
            events += answer.head.count(b'"revision":1,')
            known["last"] = json.loads(answer.tail.splitlines()[-1])["data"]["sequence"]
            if revisions >= total // 2:
                known.setdefault("middle", [known["last"], events])
            if library and "old" not in known and revisions >= total // 10:
                known["old"] = revisions
                site.stop()
                site.serve(*COMPRESS_ALL)
        until(self._is_compressed, "the compression", PATIENCE_SECONDS)
        site.settle()
        site.stop()
        return known

    def _is_compressed(self) -> bool:
        for places in self.data.glob("node/*.places"):
            with places.with_name(places.name.partition(".")[0] + ".segment").open("rb") as segment:
                if segment.read(12)[8:] != COMPRESSED_FORMAT:
                    return False
        return True
