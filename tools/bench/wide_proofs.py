"""The rows of tools/bench/wide for exports and proofs."""

import re
import sys
from collections.abc import Callable

from measuring import ROOT, Failure
from wide_site import checked
from wide_survey import Survey

WAIT: dict[str, str] = {"Prefer": "wait=60"}
# Shorter than the default of a minute, so that a program that waits for the timer can be measured quickly.
SIGNING_PERIOD_SECONDS: int = 5


def export(survey: Survey) -> None:
    survey.fresh(changes=True)
    mark = b".example.org"
    for name, words, wanted in (
        ("csv", [], survey.revisions),
        ("ndjson", ["--format", "ndjson"], survey.revisions),
        ("json", ["--format", "json"], survey.revisions),
        ("csv-newest", ["--revisions", "newest"], survey.events),
        ("csv-history", ["--revisions", "history"], survey.revisions),
    ):
        survey.row(
            f"export.{name}",
            "rows",
            "replay",
            lambda: checked(survey.run("export", *words, mark=mark).count, wanted),
        )
    survey.row(
        "export.http-csv",
        "rows",
        "replay",
        lambda: checked(survey.http("/v1/export?format=csv", mark=mark).count, survey.revisions),
    )
    for name, words, wanted in (
        ("newest", ["--revisions", "newest"], survey.counts["failed"]),
        ("history", ["--revisions", "history"], 2 * survey.counts["failed"]),
    ):
        survey.question(
            f"export.failed-{name}",
            lambda: survey.run("export", "--query", "outcome:failed", *words, mark=mark).count,
            wanted,
            "replay",
        )

    if "parquet" in survey.run("export", "--help").text():
        survey.row("export.parquet", "rows", "replay", lambda: parquet(survey))
    signed_exports(survey)


def parquet(survey: Survey) -> int:
    """Only a whole file has the footer, with its totals. Tests compare the values."""
    file = survey.scratch / "runs.parquet"
    file.unlink(missing_ok=True)
    survey.run("export", "-o", file.name)
    totals = re.findall(rb'\{"export":\{"rows":(\d+)', file.read_bytes()[-4_096:])
    checked(list(map(int, totals)), [survey.revisions], "the rows in the footer")
    return survey.revisions


def signed_exports(survey: Survey) -> None:
    key, end = survey.http("/tlog/vkey").text().strip(), ["--until", survey.known["last"] + 1]

    def tar(name: str, count: int, *words: object) -> int:
        survey.run("export", "-o", name, *words)
        return count

    def verdict(count: int, *words: object, program: str = "") -> int:
        output = survey.run(*words, program=program)
        if not any(
            count <= int(word) <= count + 50
            for word in output.text().replace(",", " ").split()
            if word.isdigit()
        ):
            raise Failure(f"not about {count} events: {output.text()[:300]}")
        return count

    whole, part = min(survey.revisions, 100_000), min(survey.revisions, 5_000)
    first = survey.known["last"] + 1
    survey.row(
        "export.tar-complete",
        "rows",
        "replay",
        lambda: tar("whole.tar", whole, "--complete", "--from", first - whole, *end),
        once=True,
        before=["export.verify"],
    )
    survey.row("export.verify", "rows", "sha256", lambda: verdict(whole, "verify", "whole.tar", "--key", key))
    survey.row(
        "export.tar-failed",
        "rows",
        "replay",
        lambda: tar("failed.tar", survey.counts["failed"], "--query", "outcome:failed"),
        once=True,
        before=["export.verify-failed"],
    )
    survey.question(
        "export.tar-one-event",
        lambda: tar("one.tar", 1, "--query", f"id:{survey.known['ids'][9]}"),
        1,
        "replay",
        once=True,
    )
    survey.row(
        "export.verify-failed",
        "rows",
        "sha256",
        lambda: verdict(survey.counts["failed"], "verify", "failed.tar", "--key", key),
    )
    if survey.wants("export.verify-python"):
        tar("part.tar", part, "--complete", "--from", first - part, *end)
        survey.row(
            "export.verify-python",
            "rows",
            "json",
            lambda: verdict(
                part, "-B", ROOT / "tools" / "verify_export.py", "part.tar", key, program=sys.executable
            ),
        )


def proof(survey: Survey) -> None:
    survey.fresh(changes=True)
    last, key = survey.known["last"], survey.http("/tlog/vkey").text().strip()
    (survey.scratch / "proof").write_bytes(survey.http(f"/tlog/proof?sequence={last}", headers=WAIT).head)
    paths: tuple[tuple[str, Callable[[int], str]], ...] = (
        ("inclusion", lambda n: f"proof?sequence={n * 7_919 % last}"),
        ("checkpoint", lambda n: "checkpoint"),
        ("consistency", lambda n: f"consistency?old={n * 7_919 % last + 1}"),
        ("tile", lambda n: f"tile/0/{n * 7 % min(last // 256, 999):03}"),
        ("entries", lambda n: f"tile/entries/{n * 7 % min(last // 256, 999):03}"),
    )
    for name, path in paths:
        survey.calls(f"proof.{name}", "read", lambda n: survey.http(f"/tlog/{path(n)}"), 30)
    survey.calls("proof.verify", "version", lambda _: survey.run("verify", "proof", "--key", key), 3)
    if survey.wants("proof.waiting-post"):
        waiting_post(survey)


def waiting_post(survey: Survey) -> None:
    """A post directly after a signature. A program that leaves it to the timer takes the whole period."""
    survey.stop()
    survey.serve(signs_every=SIGNING_PERIOD_SECONDS)
    runs = survey.new_runs(2)

    def post(_: int) -> object:
        response = survey.http("/api/v1/audit_events_fmp/create", next(runs), survey.token, headers=WAIT)
        return checked(bool(response.json()["data"]["proof"]), True, "a proof")

    post(0)
    survey.calls("proof.waiting-post", "post", post, 1, once=True, elapsed=True)
