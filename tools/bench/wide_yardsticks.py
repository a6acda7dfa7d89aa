"""The rows of tools/bench/wide with which the others are compared: plain tools, and Daybook's tuned paths."""

import hashlib
import itertools
import json
from collections.abc import Callable

from wide_history import batches, pieces
from wide_site import checked
from wide_survey import Survey

NOISY_JOB: list[object] = ["head", "-c", 200_000_000, "/dev/zero"]


def yardstick(survey: Survey) -> None:
    survey.fresh()
    history, ids = survey.store.history, survey.known["ids"]

    def scan(take: Callable[[bytes], object]) -> int:
        for data in pieces(history):
            take(data)
        return survey.revisions

    def parse() -> int:
        return sum(
            bool(json.loads(each)) for lines in itertools.islice(batches(history), 20) for each in lines
        )

    survey.row(
        "yardstick.grep", "rows", "", lambda: scan(lambda data: data.count(b"c007@example.com")), own=True
    )
    survey.row("yardstick.sha256", "rows", "", lambda: scan(hashlib.sha256().update), own=True)
    survey.row("yardstick.json", "rows", "", parse, own=True)
    survey.row("yardstick.head", "MB", "", lambda: survey.run(*NOISY_JOB[1:], program="head").size // 10**6)
    survey.calls("yardstick.true", "", lambda _: survey.run(program="true"), 10)
    survey.calls("yardstick.version", "", lambda _: survey.run("version"))
    survey.calls("yardstick.read", "", lambda n: survey.http(f"/v1/events/{ids[n % 100]}"), 100)
    survey.row("yardstick.replay", "rows", "", lambda: checked(survey.run("replay").count, survey.revisions))
    by_script = {"by": ["script_name"]}
    survey.question(
        "yardstick.count",
        lambda: survey.api("audit_events_fmp/counts", by_script)["count"],
        survey.events,
        "",
    )
    if survey.wants("yardstick.post", "yardstick.bulk"):
        survey.fresh(changes=True)
        runs, file = list(survey.new_runs(600)), survey.new_file("bulk.ndjson", survey.imported)
        survey.calls(
            "yardstick.post", "", lambda n: survey.api("audit_events_fmp/create", runs[n], survey.token), 200
        )
        survey.row(
            "yardstick.bulk",
            "rows",
            "",
            lambda: sum(survey.post(lines).count for lines in batches(file)),
            settles=True,
        )
