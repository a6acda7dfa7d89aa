"""The script runs of tools/bench/wide, and the right answers to questions about them."""

import itertools
import json
import random
import time
import uuid
from collections import Counter, deque
from collections.abc import Iterator
from pathlib import Path
from typing import Any, TypedDict

Run = dict[str, Any]
DAY: int = 86_400
START_COLUMNS: list[str] = ["unique_id", "script_name", "host_name", "file_name", "start_time"]
WORDS: list[str] = [
    "copied",
    "skipped",
    "opened",
    "closed",
    "record",
    "table",
    "layout",
    "invoice",
    "customer",
    "stock",
    "ledger",
    "batch",
    "retry",
    "mailbox",
    "Größe",
    "geändert",
    "übertragen",
    "Prüfung",
    "créé",
    "échec",
    "données",
    "処理",
    "完了",
    "請求書",
    "Загрузка",
    "готово",
    "αρχείο",
    "pedido",
    "año",
]
PEOPLE: list[str] = [
    "Müller",
    "Østergaard",
    "Nguyễn",
    "Şahin",
    "田中",
    "Петров",
    "García",
    "Smith",
    "O'Brien",
    "Kowalski",
    "Dubois",
    "Rossi",
]


class Known(TypedDict, total=False):
    """Values to ask for, and the right answers."""

    script: str
    file: str
    host: str
    week: str
    order: int
    # About 1,000 runs that have stopped.
    ids: list[str]
    scripts: int
    # The runs for which each of `facts` holds, and under "FACT revisions" their revisions.
    counts: dict[str, int]
    # The last sequence.
    last: int
    # A sequence in the middle, and the number of runs until then.
    middle: list[int]
    # The number of revisions that were recorded 400 days ago.
    old: int


def iso(seconds: float) -> str:
    return time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(seconds))


class Runs:
    """Runs of 2,000 scripts on 300 hosts. Notes have about 1 KB, and one in 20 has about 7 KB."""

    def __init__(self, seed: int) -> None:
        draw = random.Random(seed)
        hosts = [f"{draw.choice(('app', 'db', 'fms', 'büro'))}-{n:03}.example.org" for n in range(300)]
        self.scripts: list[tuple[str, str, list[str]]] = [
            (
                f"{draw.choice(WORDS).title()} {draw.choice(WORDS)} {n}",
                f"Datei {n % 60}.fmp12",
                draw.sample(hosts, draw.choice((1, 1, 2, 6))),
            )
            for n in range(2_000)
        ]
        self.weights: list[float] = list(itertools.accumulate(1 / (n + 10) for n in range(2_000)))
        self.lines: list[str] = [
            f"{' '.join(draw.choices(WORDS, k=4))} {draw.randrange(10**6)} /srv/{draw.getrandbits(40):x}"
            + (" timeout" if draw.random() < 0.02 else "")
            for _ in range(20_000)
        ]

    def make(self, seed: int, count: int, begin: float, end: float) -> Iterator[Run]:
        """Yields each run's last revision. One run in a hundred never stops."""
        draw = random.Random(seed)
        for number in range(count):
            script, file, hosts = draw.choices(self.scripts, cum_weights=self.weights)[0]
            start = int(begin + (end - begin) * number / count)
            run: Run = {
                "unique_id": str(uuid.UUID(int=draw.getrandbits(128), version=4)),
                "script_name": script,
                "host_name": draw.choice(hosts),
                "file_name": file,
                "start_time": iso(start),
            }
            if draw.random() >= 0.01:
                note = self._note(draw)
                run |= {"stop_time": iso(start + int(draw.expovariate(1 / 90))), "notes": [note]}
            yield run

    def _note(self, draw: random.Random) -> dict[str, Any]:
        size = draw.random()
        output = draw.choices(self.lines, k=3 if size < 0.7 else 24 if size < 0.95 else 110)
        note = {
            "outcome": "failed" if draw.random() < 0.03 else "ok",
            "order": draw.randrange(10**7, 10**8),
            "rows": draw.randrange(10_000),
            "output": "\n".join(output),
            "customer": {"name": draw.choice(PEOPLE), "mail": f"c{draw.randrange(400):03}@example.com"},
        }
        if note["outcome"] == "failed":
            note["error"] = f"{draw.choice(WORDS)} refused ({draw.choice((301, 401, 802))})"
        return note


def line(run: Run) -> bytes:
    """A quarter of the senders escape what is not ASCII, as Python and PowerShell do."""
    return json.dumps(run, ensure_ascii=run["unique_id"][0] < "4").encode() + b"\n"


def start_line(run: Run) -> bytes:
    return line({name: run[name] for name in START_COLUMNS})


def facts(run: Run, known: Known) -> dict[str, bool]:
    found = {
        "all": True,
        "script": run["script_name"] == known["script"],
        "host": run["host_name"] == known["host"],
        "week": run["start_time"] >= known["week"],
        "prefix": run["unique_id"].startswith("ab"),
    }
    for note in run.get("notes", []):
        found |= {
            "failed": note["outcome"] == "failed",
            "timeout": "timeout" in note["output"],
            "common": "invoice" in note["output"] or "invoice" in note.get("error", ""),
            "müller": note["customer"]["name"] == "Müller",
            "rows": note["rows"] > 9_900,
            "order": note["order"] == known["order"],
            "mail": note["customer"]["mail"].startswith("c007"),
        }
    return found


def write_history(path: Path, runs: Runs, seed: int, count: int) -> Known:
    """Writes the starts and stops of 60 days."""
    now = time.time() - 3_600
    script, file_name, hosts = runs.scripts[0]
    known = Known(script=script, file=file_name, host=hosts[0], week=iso(now - 7 * DAY), ids=[])
    counts: Counter[str] = Counter()
    stops: deque[bytes] = deque()
    scripts: set[str] = set()
    with path.open("wb") as file:
        for number, run in enumerate(runs.make(seed, count, now - 60 * DAY, now)):
            file.write(start_line(run))
            scripts.add(run["script_name"])
            if "notes" in run:
                stops.append(line(run))
                known.setdefault("order", run["notes"][0]["order"])
                if number % max(count // 1_000, 1) == 0:
                    known["ids"].append(run["unique_id"])
            for fact, holds in facts(run, known).items():
                counts[fact] += holds
                counts[f"{fact} revisions"] += holds * (1 + ("notes" in run))
            while len(stops) > 5:
                file.write(stops.popleft())
        file.writelines(stops)
    known["counts"], known["scripts"] = dict(counts), len(scripts)
    return known


def pieces(path: Path, size: int = 1 << 20) -> Iterator[bytes]:
    with path.open("rb") as file:
        yield from iter(lambda: file.read(size), b"")


def batches(path: Path) -> Iterator[list[bytes]]:
    with path.open("rb") as file:
        yield from iter(lambda: list(itertools.islice(file, 1_000)), [])
