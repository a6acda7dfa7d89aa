"""The rows of tools/bench/wide for imports of files and of FileMaker logs."""

import csv
import gzip
import json
import random
import time
from collections.abc import Callable, Iterable
from pathlib import Path

from wide_history import START_COLUMNS, Run, line, pieces, start_line
from wide_output import Output
from wide_site import checked
from wide_survey import Survey


def write_table(path: Path, rows: Iterable[list[str]]) -> None:
    with path.open("w", newline="", encoding="utf-8") as file:
        csv.writer(file).writerows(rows)


def write_csv(path: Path, runs: list[Run]) -> None:
    names = [*START_COLUMNS, "stop_time"]
    rows = (
        [*(run.get(name, "") for name in names), json.dumps(run.get("notes", []), ensure_ascii=False)]
        for run in runs
    )
    write_table(path, [[*names, "notes"], *rows])


def write_own_columns(path: Path, runs: list[Run]) -> None:
    rows = [["Date", "Time", "Script", "File", "Ticket", "Output"]]
    for run in runs:
        year, month, day = run["start_time"][:10].split("-")
        start, output = (
            [f"{month}/{day}/{year}", run["start_time"][11:19]],
            run.get("notes", [{}])[0].get("output", ""),
        )
        rows.append([*start, run["script_name"], run["file_name"], run["unique_id"], output])
    write_table(path, rows)


def lines(runs: list[Run]) -> bytes:
    return b"".join(map(line, runs))


def write_pairs(path: Path, runs: list[Run]) -> None:
    path.write_bytes(b"".join(start_line(run) + line(run | {"updated_in": "stop"}) for run in runs[::2]))


OWN_COLUMNS: list[str] = [
    *(
        "--columns",
        "script_name=Script,file_name=File,start_time=Date+Time,notes.Output=Output",
        "--set",
        "host_name=fms1",
    ),
    *("--set", "duration=0s", "--derive-id", "--other-to-notes", "--date-order", "mdy"),
]
# For each row: the name of a file, what writes it, and the flags that read it.
FORMATS: dict[str, tuple[str, Callable[[Path, list[Run]], object], list[str]]] = {
    "csv": ("a.csv", write_csv, []),
    "csv-own-columns": ("b.csv", write_own_columns, OWN_COLUMNS),
    "gzip": ("a.gz", lambda path, runs: path.write_bytes(gzip.compress(lines(runs), 1)), []),
    "json-array": (
        "a.json",
        lambda path, runs: path.write_text(json.dumps(runs, indent=2, ensure_ascii=False), "utf-8"),
        [],
    ),
    "utf-16": ("b.json", lambda path, runs: path.write_text(lines(runs).decode(), "utf-16"), []),
    "starts-and-stops": ("b.ndjson", write_pairs, []),
    "checkpoint": (
        "c.ndjson",
        lambda path, runs: path.write_bytes(lines(runs)),
        ["--checkpoint", "c.checkpoint"],
    ),
}


def append(survey: Survey) -> None:
    survey.fresh(changes=True)
    count = survey.imported

    def send(*words: object, member: str = "recorded", feed: Iterable[bytes] | None = None) -> int:
        return int(
            checked(
                survey.run("append", *words, "--json", token=survey.token, feed=feed).json()[member], count
            )
        )

    if survey.wants("append.ndjson", "append.dry-run", "append.again"):
        file = survey.new_file("a.ndjson", count)
        survey.row(
            "append.dry-run",
            "rows",
            "bulk",
            lambda: (
                checked(
                    f"{count}"
                    in survey.run("append", file, "--dry-run", token=survey.token).text().replace(",", ""),
                    True,
                )
                * count
            ),
        )
        survey.row("append.ndjson", "rows", "bulk", lambda: send(file), settles=True, before=["append.again"])
        survey.row("append.again", "rows", "bulk", lambda: send(file, member="duplicates"), settles=True)
    for name, (file_name, write, flags) in FORMATS.items():
        if survey.wants(f"append.{name}"):
            write(survey.scratch / file_name, list(survey.new_runs(count)))
            survey.row(f"append.{name}", "rows", "bulk", lambda: send(file_name, *flags), settles=True)
    if survey.wants("append.pipe"):
        file = survey.new_file("p.ndjson", count)
        survey.row("append.pipe", "rows", "bulk", lambda: send("-", feed=pieces(file, 1 << 16)), settles=True)
    if survey.wants("append.copy"):
        survey.run(
            "export",
            "--from",
            survey.known["last"] + 1 - count,
            "--until",
            survey.known["last"] + 1,
            "-o",
            "copy.csv",
        )
        survey.row(
            "append.copy",
            "rows",
            "bulk",
            lambda: send("copy.csv", "--copy", member="duplicates"),
            settles=True,
        )


def collect(survey: Survey) -> None:
    survey.fresh(changes=True)
    count, draw, logs = survey.imported, random.Random(survey.store.seed), survey.scratch / "Logs"
    logs.mkdir()

    def write() -> None:
        with open(logs / "Event.log", "a", encoding="utf-8") as file:
            for number in range(count):
                name, start = f'Schedule "Abgleich für {draw.randrange(200)}"', began + number * 20
                for second, code, text in (
                    (0, 148, "running."),
                    (1, 689, f'has started FileMaker script "Prüfung {name[23:-1]}".'),
                    (9, 150, "completed."),
                ):
                    stamp = time.strftime("%Y-%m-%d %H:%M:%S.000 +0000", time.gmtime(start + second))
                    file.write(f"{stamp}\tInformation\t{code}\tfms1\t{name} {text}\n")

    def read(*flags: str) -> Output:
        return survey.run(
            "collect", "filemaker", logs, "--json", "--time-zone", "UTC", "--application", "planox2", *flags
        )

    began = time.time() - 20 * count - 3_600
    write()
    survey.row("collect.dry-run", "runs", "bulk", lambda: checked(read("--dry-run").count, count))
    survey.row(
        "collect.first",
        "runs",
        "bulk",
        lambda: checked(read("--state", "state").json()["recorded"], count),
        settles=True,
        before=["collect.again"],
    )
    survey.row(
        "collect.again", "runs", "bulk", lambda: checked(read().json()["duplicates"], count), settles=True
    )
    survey.row(
        "collect.again-with-state",
        "runs",
        "bulk",
        lambda: count - checked(read("--state", "state").json()["recorded"], 0),
    )
