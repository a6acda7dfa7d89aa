"""The rows of tools/bench/wide for searches, reports, the console and monitors."""

import contextlib
from collections.abc import Callable
from typing import Any
from urllib.parse import quote, urlencode

from wide_output import Receiver
from wide_site import checked
from wide_survey import Survey


def search(survey: Survey) -> None:
    survey.fresh()
    known, counts = survey.known, survey.counts
    for name, words, wanted in (
        ("all", [], survey.events),
        ("word", ["--query", "timeout"], counts["timeout"]),
        ("term", ["timeout"], counts["timeout"]),
        ("common-word", ["--query", "notes:invoice"], counts["common"]),
        ("non-ascii", ["--query", "MÜLLER"], counts["müller"]),
        ("absent-word", ["--query", "zeppelin"], 0),
        ("phrase", ["--query", '"c007@example.com"'], counts["mail"]),
        (
            "negation",
            ["--query", "-timeout outcome:(ok OR failed OR running)"],
            survey.events - counts["timeout"],
        ),
        ("number-word", ["--query", str(known["order"])], counts["order"]),
        ("number-term", [str(known["order"])], counts["order"]),
        ("id-word", ["--query", known["ids"][5]], 1),
        ("id-term", [known["ids"][5]], 1),
        ("id-prefix", ["--query", "id:ab*"], counts["prefix"]),
        ("member-equal", ["--query", f"notes.order:{known['order']}"], counts["order"]),
        ("member-greater", ["--query", "notes.rows:>9900"], counts["rows"]),
        ("member-pattern", ["--query", "notes.customer.name:Mül*"], counts["müller"]),
        ("failed", ["--query", "outcome:failed"], counts["failed"]),
        ("host", ["--query", f"host:{known['host']}"], counts["host"]),
        ("as-of", ["--as-of", str(known["middle"][0])], known["middle"][1]),
        (
            "any-revision",
            ["--revisions", "any", "--query", f"host:{known['host']}"],
            counts["host revisions"],
        ),
        ("written-by", ["--written-by", survey.token.split("_")[2], "--revisions", "newest"], survey.events),
    ):
        survey.question(f"search.count-{name}", lambda: survey.count(*words), wanted)
    for name, words, wanted in (
        ("newest", [], 50),
        ("word", ["timeout"], 50),
        ("absent", ["zeppelin"], 0),
        ("by-start", ["--sort", "start_time"], 50),
        ("member", ["--query", f"notes.order:{known['order']}"], counts["order"]),
    ):
        survey.question(f"search.page-{name}", lambda: survey.run("search", "--json", *words).count, wanted)
    count = min(survey.events, 20_000)
    for name, words, header in (
        ("json", ["--json"], 0),
        ("table", [], 1),
        ("by-start", ["--json", "--sort", "start_time"], 0),
    ):
        survey.row(
            f"search.list-{name}",
            "rows",
            "replay",
            lambda: checked(survey.run("search", "--limit", count, *words).count - header, count),
        )


def report(survey: Survey) -> None:
    survey.fresh()
    reports: list[tuple[str, str, list[object], int]] = [
        ("scripts", "scripts", [], survey.events),
        ("hosts", "hosts", [], survey.events),
        ("slowest", "slowest", [], survey.events),
        ("days", "days", ["--time-zone", "Europe/Vienna"], survey.events),
        ("hours", "hours", [], survey.events),
        ("minutes", "minutes", ["--since", survey.known["week"]], survey.counts["week"]),
        ("scripts-timeout", "scripts", ["--query", "timeout"], survey.counts["timeout"]),
        ("scripts-member", "scripts", ["--query", "notes.rows:>9900"], survey.counts["rows"]),
        ("scripts-as-of", "scripts", ["--as-of", survey.known["middle"][0]], survey.known["middle"][1]),
    ]
    for name, kind, words, wanted in reports:
        survey.question(
            f"report.{name}",
            lambda: survey.run("report", kind, "--json", *words).json()["data"]["count"],
            wanted,
            "count",
        )
    survey.question("report.hours-table", lambda: survey.run("report", "hours").count > 1_000, True, "count")


def console_file(survey: Survey, name: str) -> str:
    """Its folder is named after the build."""
    folder = survey.http("/console/").text().partition(f"/{name}")[0].rpartition('"')[2]
    return survey.http(f"/console/{folder}/{name}").text()


def console(survey: Survey) -> None:
    """The requests of its pages, and the commands that show the same."""
    survey.fresh()
    known, facets = survey.known, ["script_name", "host_name", "file_name", "application", "updated_in"]
    script = {
        "application": "planox2",
        "file_name": known["file"],
        "script_name": known["script"],
        "time_zone": "Europe/Vienna",
    }

    asks_twice = "MOST_SCRIPTS" not in console_file(survey, "scripts.js")

    def scripts(**query: object) -> Any:
        report = survey.http(
            "/v1/scripts?" + urlencode({"time_zone": "Europe/Vienna"} | query, quote_via=quote)
        ).json()
        return report["complete"] and report["counts"]["scripts"]

    def detail(**query: object) -> Any:
        return survey.http("/v1/scripts/detail?" + urlencode(script | query, quote_via=quote)).json()[
            "script"
        ]["script_name"]

    def counts(**body: object) -> Any:
        return survey.api("audit_events_fmp/counts", {"by": facets, "page.size": 100} | body)["count"]

    def page() -> int:
        return len(
            survey.api(
                "audit_events_fmp/index", {"sort.by": "recorded_at", "sort.order": "desc", "page.size": 50}
            )["results"]
        )

    def first_page() -> bool:
        """The Scripts page asks for all scripts, and for 20 that have failed."""
        if asks_twice:
            scripts(limit=100)
        query = "limit=1000&time_zone=Europe/Vienna" + ("&days=2" if asks_twice else "")
        listed = survey.http(f"/v1/scripts?{query}").json()["scripts"]
        for each in [each for each in listed if any(each["failures_by_day"][-2:])][:20]:
            detail(days=2, file_name=each["file_name"], script_name=each["script_name"])
        return True

    questions: list[tuple[str, Callable[[], object], object]] = [
        ("events-page", page, 50),
        (
            "events-facets",
            lambda: counts(every="day", time_zone="Europe/Vienna", empty_buckets=True),
            survey.events,
        ),
        ("events-facets-word", lambda: counts(every="day", q="timeout"), survey.counts["timeout"]),
        ("completion", lambda: counts(percentiles=False, **{"page.size": 1_000}), survey.events),
        ("scripts-request", lambda: scripts(limit=100), known["scripts"]),
        ("scripts-badge", lambda: scripts(limit=1), known["scripts"]),
        ("scripts-search", lambda: bool(scripts(limit=100, search=known["script"])), True),
        ("scripts-prometheus", lambda: survey.http("/v1/scripts?format=prometheus").count > 1_000, True),
        ("scripts-page", first_page, True),
        ("script-page", detail, known["script"]),
        ("scripts-cli", lambda: survey.run("scripts").count > 100, True),
        (
            "scripts-cli-json",
            lambda: survey.run("scripts", "--json", mark=b'"failures_by_day"').count,
            known["scripts"],
        ),
        ("script-cli", lambda: known["host"] in survey.run("scripts", "show", known["script"]).text(), True),
    ]
    for name, action, wanted in questions:
        survey.question(f"console.{name}", action, wanted, "count")


def monitor(survey: Survey) -> None:
    survey.fresh(changes=True)
    rule = {"name": "all", "per": "script", "hung": True, "failures": 1, "observed_schedule": True}
    survey.question(
        "monitor.preview", lambda: survey.http("/v1/monitor-previews", rule).json()["complete"], True, "count"
    )
    (survey.secrets / "ops").write_text(f"http://127.0.0.1:{survey.receiver_port}/hook\n")
    with contextlib.closing(Receiver(survey.receiver_port, b"news")):
        survey.question(
            "monitor.create",
            lambda: (
                "It watches"
                in survey.run("monitor", "create", "all", "--all-scripts", "--notify", "json:ops").text()
            ),
            True,
            "count",
            once=True,
        )
        survey.stop()
