"""The questions of tools/bench/search, for Daybook and in SQL."""

from dataclasses import dataclass, field, replace
from typing import Any

from limit_client import Client, Request, api
from measuring import Failure
from search_posting import POSTED_SCRIPT

APPLICATION: str = "planox2"
PAGE: int = 1_000
COUNT: str = "select count(*) from runs"
LARGEST: str = f"group by script_name order by 1 desc limit {PAGE}"


class Incomplete(Failure):
    """Daybook has reached a limit of time or size."""


@dataclass(frozen=True)
class Question:
    name: str
    # Its first column has the counts that every system must give.
    sql: str
    parameters: dict[str, Any] = field(default_factory=dict)
    # The same selection as filters and search terms, and in the query language.
    conditions: dict[str, Any] = field(default_factory=dict)
    query: str = ""
    # Searches are asked of `index`, and are not part of the comparison. The others are asked of `counts`.
    is_search: bool = False

    @property
    def is_compared(self) -> bool:
        """Whether the peers are timed too. They keep no past moments."""
        return not self.is_search and "as_of" not in self.parameters

    def reduced(self) -> "Question":
        """The same count without percentiles."""
        return replace(self, parameters=self.parameters | {"percentiles": False})

    def ask(self, client: Client, as_query: bool) -> list[int]:
        selection: dict[str, Any] = {"q": self.query} if as_query and self.query else self.conditions
        parameters: dict[str, Any] = {"application": APPLICATION, **self.parameters, **selection}
        return search(client, parameters) if self.is_search else counts(client, parameters)


def counts(client: Client, parameters: dict[str, Any]) -> list[int]:
    data: Any = client.json(api("audit_events_fmp/counts", **parameters))["data"]
    if not data["complete"]:
        raise Incomplete
    groups: list[Any] = (
        data["values"][parameters["by"][0]] if "by" in parameters else data.get("buckets", [data])
    )
    return [group["count"] for group in groups if group.get("value") != POSTED_SCRIPT]


def search(client: Client, parameters: dict[str, Any]) -> list[int]:
    """The count over as many requests as it takes, or else the number of rows of the first page."""
    while True:
        data: Any = client.json(api("audit_events_fmp/index", **parameters))["data"]
        if "count" not in parameters:
            return [len(data["results"])]
        if data["complete"]:
            return [data["count"]]
        parameters = parameters | {"page.after": data["next"]}


def comparable(answer: list[int]) -> list[int]:
    """Without empty groups, and without the last place of a page, which the posting load's script may take."""
    return sorted(filter(None, answer), reverse=True)[: PAGE - 1]


def text(term: str, attribute: str) -> dict[str, Any]:
    return {"search.term": term, "search.attributes": [attribute]}


REPORT: Question = Question(
    "runs and seconds by script",
    f"select count(*), sum(date_diff('millisecond', start_time, stop_time)) from runs {LARGEST}",
    {"by": ["script_name"], "page.size": PAGE},
)


def can_reduce(client: Client) -> bool:
    """Whether the program takes `percentiles`."""
    return b'"percentiles"' in client.send(Request("GET", "/openapi.json")).body


def past_questions(client: Client) -> list[Question]:
    """`REPORT` as of the moment when ten months were loaded; nothing if the program ignores `as_of`."""
    day = "2026-10-01"
    # Parallel posts overtake each other, so only this filter makes the counts exact.
    earlier: dict[str, Any] = {"filters": [f"until_time:{day}"]}
    newest = earlier | {"application": APPLICATION, "as_of": "now", "page.size": 1, "sort.order": "desc"}
    data = client.json(api("audit_events_fmp/index", **newest))["data"]
    if "as_of" not in data:
        return []
    parameters = REPORT.parameters | {"as_of": data["results"][0]["recorded_at"]}
    return [Question("by script, as of a past day", f"{COUNT} where start_time < '{day}' {LARGEST}", parameters, earlier)]


def compared_questions(order_number: str) -> list[Question]:
    return [
        REPORT,
        Question(
            "one host by day",
            f"{COUNT} where host_name = 'fms-3.example.net' group by date_trunc('day', start_time)",
            {"every": "day"},
            {"filters": ["host_name:fms-3.example.net"]},
            "host:fms-3.example.net",
        ),
        Question(
            "one month by host",
            f"{COUNT} where start_time >= '2026-10-01' and start_time < '2026-11-01' group by host_name",
            {"by": ["host_name"]},
            {"filters": ["since:2026-10-01", "until_time:2026-11-01"]},
            "started:>=2026-10-01 started:<2026-11-01",
        ),
        Question(
            "runs without a stop",
            f"{COUNT} where stop_time is null",
            conditions={"filters": ["running"]},
            query="outcome:running",
        ),
        Question(
            "a rare script",
            f"{COUNT} where script_name = 'Orders | Step 290'",
            conditions={"filters": ["script_name:Orders | Step 290"]},
            query='script:"Orders | Step 290"',
        ),
        Question(
            "one order number in notes",
            f"{COUNT} where notes ilike '%{order_number}%'",
            conditions=text(order_number, "notes"),
            query=f"notes:{order_number}",
        ),
        Question(
            "errors by script",
            f"{COUNT} where notes ilike '%error 301%' {LARGEST}",
            REPORT.parameters,
            text("error 301", "notes"),
            'notes:"error 301"',
        ),
    ]


SEARCHES: tuple[Question, ...] = (
    Question(
        "count a quarter by a text",
        f"{COUNT} where host_name like '%fms-1%'",
        {"count": True, "page.size": 1},
        text("fms-1", "host_name"),
        "host:*fms-1*",
        is_search=True,
    ),
    Question(
        "a text that no event has",
        "select 0",
        {"count": True, "page.size": 1},
        {"search.term": "müller"},
        "müller",
        is_search=True,
    ),
    Question("the newest 20", "select 20", {"page.size": 20, "sort.order": "desc"}, is_search=True),
    Question(
        "the latest 1,000 by start",
        f"select {PAGE}",
        {"page.size": PAGE, "sort.order": "desc", "sort.by": "start_time"},
        is_search=True,
    ),
)
