"""The rows of tools/bench/wide for compactions and erasures."""

from collections.abc import Sequence

from wide_history import line
from wide_site import checked
from wide_survey import Survey


def change(survey: Survey, name: str, words: Sequence[object], left: int, before: Sequence[str] = ()) -> None:
    """A row for a command that removes revisions. Those that are left are counted afterwards."""
    if survey.question(name, lambda: bool(survey.run(*words)), True, "replay", settles=True, before=before):
        checked(
            survey.run("replay", "--fields", "unique_id", mark=b'"unique_id"').count,
            left,
            f"revisions after {name}",
        )


def compact(survey: Survey) -> None:
    survey.fresh(changes=True)
    outdated, old = survey.revisions - survey.events, survey.known.get("old", 0)
    survey.question(
        "compact.preview-first-request",
        lambda: (
            survey.http("/v1/compactions", {"policy": "latest", "dry_run": True}).json().keys()
            >= {"segments"}
        ),
        True,
        "replay",
        once=True,
    )
    # Without a new event, the next preview would reuse that work.
    survey.post([line(run) for run in survey.new_runs(1)])
    survey.revisions, survey.events = survey.revisions + 1, survey.events + 1
    for name, policy, wanted in (
        ("latest", "latest", outdated),
        ("newer-than", "newer-than:365", old),
        ("expire", "expire:365", old),
        ("nothing", "expire:3650", 0),
    ):
        survey.question(
            f"compact.preview-{name}",
            lambda: (
                wanted
                <= survey.run("compact", "--policy", policy, "--dry-run", "--json").json()["events_gone"]
                <= wanted + 50
            ),
            True,
            "replay",
        )
    survey.question(
        "compact.status-space",
        lambda: len(survey.run("status", "--space", "--days", 365, "--json").json()["policies"]),
        3,
        "replay",
    )
    change(survey, "compact.latest", ["compact", "--wait"], survey.events, before=["compact.latest-again"])
    change(survey, "compact.latest-again", ["compact", "--wait"], survey.events)
    for name in ("newer-than", "expire") if old else ():
        if survey.wants(f"compact.{name}"):
            survey.fresh(changes=True)
            words = ["compact", "--policy", f"{name}:365", "--wait", "--confirm"]
            change(survey, f"compact.{name}", words, survey.revisions - old, before=[f"compact.{name}-again"])
            change(survey, f"compact.{name}-again", words, survey.revisions - old)


def erase(survey: Survey) -> None:
    survey.fresh(changes=True)
    ids, person, count, why = (
        survey.known["ids"],
        "c007@example.com",
        survey.counts["mail"],
        ["--reason", "request 12", "--wait"],
    )
    for name, words in (("search", ["--search", person]), ("query", ["--query", person])):
        survey.question(
            f"erase.preview-{name}",
            lambda: survey.run("erase", *words, "--dry-run").count - 1,
            count,
            "replay",
        )
    change(
        survey,
        "erase.person",
        ["erase", "--search", person, "--at-most", count, *why],
        survey.revisions - 2 * count,
    )
    if survey.wants("erase.one", "erase.ids", "erase.hold"):
        survey.fresh(changes=True)
        change(
            survey,
            "erase.one",
            ["erase", ids[100], *why],
            survey.revisions - 2,
            before=["erase.ids", "erase.one-"],
        )
        change(
            survey,
            "erase.one-with-receipt",
            ["erase", ids[101], *why, "--receipt", "receipt.tar"],
            survey.revisions - 4,
            before=["erase.ids"],
        )
        (survey.scratch / "ids").write_text("\n".join(ids[200:700]))
        change(
            survey,
            "erase.ids",
            ["erase", "--ids-from", "ids", *why],
            survey.revisions - 4 - 2 * len(ids[200:700]),
        )
        survey.question(
            "erase.hold-case",
            lambda: (
                survey.run(
                    "hold", "add", "--case", "c", "--script", survey.known["script"], "--reason", "audit"
                ).size
                > 0
            ),
            True,
            "replay",
            once=True,
        )
