"""The rows of tools/bench/wide for replays, subscriptions and sinks."""

import base64
import contextlib
import hashlib
import itertools
import json
import shutil
from collections.abc import Callable

from peer_servers import until
from wide_output import Receiver
from wide_site import checked
from wide_survey import Survey


def replay(survey: Survey) -> None:
    survey.fresh()
    known, everything = survey.known, survey.revisions
    mark = b'"script_name"'
    for name, words in (
        ("posted", ["--fields", "posted"]),
        ("removals", ["--removals"]),
        ("include-removed", ["--include-removed"]),
        ("resource-all", ["--resource", "all"]),
        ("written-by", ["--written-by", survey.token.split("_")[2]]),
        ("stale", ["--stale"]),
    ):
        survey.row(
            f"replay.{name}",
            "rows",
            "replay",
            lambda: checked(survey.run("replay", *words, mark=mark).count, everything),
        )
    for name, query, headers in (
        ("ndjson", "", {}),
        ("sse", "", {"Accept": "text/event-stream"}),
        ("cloudevents", "&format=cloudevents", {}),
        ("gzip", "", {"Accept-Encoding": "gzip"}),
    ):
        survey.row(
            f"replay.http-{name}",
            "rows",
            "replay",
            lambda: checked(
                survey.http(f"/v1/events?from=0&strict=true{query}", mark=mark, headers=headers).count,
                everything,
            ),
        )
    if shutil.which("zstd") and shutil.which("curl"):
        survey.row(
            "replay.http-zstd",
            "rows",
            "replay",
            lambda: checked(
                survey.run(
                    "-c",
                    f'echo "Authorization: Bearer $DAYBOOK_TOKEN" | curl -sS -H @- -H "Accept-Encoding: zstd" '
                    f"{survey.url}/v1/events?from=0 | zstd -d",
                    program="sh",
                ).count,
                everything,
            ),
        )
    survey.row(
        "replay.follow",
        "rows",
        "replay",
        lambda: checked(
            survey.run("replay", "--follow", "--from", 0, "--until", known["last"] + 1).count, everything
        ),
    )
    survey.row(
        "replay.newest-5000",
        "rows",
        "replay",
        lambda: checked(survey.run("replay", "--newest", 5_000).count, 5_000),
    )
    filtered_replays(survey)


def filtered_replays(survey: Survey) -> None:
    known, counts = survey.known, survey.counts
    for name, words, wanted in (
        ("host", ["--filter", f"host_name:{known['host']}"], counts["host revisions"]),
        ("script", ["--query", f'script:"{known["script"]}"'], counts["script revisions"]),
        ("since", ["--since", known["week"]], counts["week revisions"]),
        ("failed", ["--query", "outcome:failed"], counts["failed"]),
        ("text", ["--search", "timeout"], counts["timeout"]),
        ("member", ["--query", "notes.rows:>9900"], counts["rows"]),
        ("unique-id", ["--unique-id", known["ids"][3]], 2),
    ):
        survey.question(f"replay.filter-{name}", lambda: survey.run("replay", *words).count, wanted, "replay")
    survey.question(
        "replay.administration",
        lambda: survey.run("replay", "--resource", "administration").count > 0,
        True,
        "replay",
    )


def same(survey: Survey) -> None:
    """Notes the digests of full and posted replays, which must be equal for all programs. Nothing is timed."""
    survey.fresh(changes=True)

    def note(state: str, revisions: int) -> None:
        for rows, flags in (("full", []), ("posted", ["--fields", "posted"])):
            path = survey.scratch / "rows"
            survey.run("-c", '"$@" > rows', "sh", survey.program, "replay", *flags, program="sh")
            with path.open("rb") as file:
                checked(sum(b'"script_name"' in row for row in file), revisions, f"{rows} rows, {state}")
                file.seek(0)
                survey.digests[f"same.{rows}-{state}"] = hashlib.file_digest(file, "sha256").hexdigest()

    note("as-filled", survey.revisions)
    survey.run("erase", survey.known["ids"][100], "--reason", "request 12", "--wait")
    note("erased", survey.revisions - 2)
    survey.run("compact", "--wait")
    note("compacted", survey.events - 1)


def subscription(survey: Survey) -> None:
    survey.fresh(changes=True)
    count, names = min(6_000, survey.revisions // 2), (f"s{n}" for n in itertools.count())

    def create(*flags: str, start: int = survey.known["last"] + 1 - count) -> str:
        survey.run("subscription", "create", name := next(names), "--from", start, *flags, token=survey.token)
        return name

    def pages(name: str, size: int, most: int) -> int:
        rows, path = 0, f"/v1/subscriptions/{name}"
        while rows < most:
            page = survey.http(
                f"{path}/events?limit={size}&lease={'5' * 32}", token=survey.token, mark=b'"script_name"'
            )
            position = json.loads(b"{" + page.tail.rpartition(b"\n],")[2])
            survey.http(
                f"{path}/acknowledge",
                {k: position[k] for k in ("sequence", "lease", "generation")},
                survey.token,
            )
            rows += checked(page.count, size)
        return rows

    readers: list[tuple[str, Callable[[str], int]]] = [
        (
            "cli",
            lambda name: checked(
                survey.run("replay", "--subscription", name, token=survey.token).count, count
            ),
        ),
        ("http", lambda name: pages(name, 1_000, count // 1_000 * 1_000)),
        ("http-pages-of-1", lambda name: pages(name, 1, 6)),
    ]
    for row, action in readers:
        if survey.wants(f"subscription.{row}"):
            name = create()
            survey.row(f"subscription.{row}", "rows", "replay", lambda: action(name), elapsed=True, once=True)
    name = create("--query", "notes.rows:>99999", start=0)
    survey.question(
        "subscription.list",
        lambda: name in survey.run("subscription", "list").text(),
        True,
        "replay",
        once=True,
    )
    survey.question(
        "subscription.metrics", lambda: survey.http("/metrics").size > 0, True, "replay", once=True
    )
    survey.question(
        "subscription.rare",
        lambda: survey.run("replay", "--subscription", name, token=survey.token).count,
        0,
        "replay",
        once=True,
    )
    survey.question(
        "subscription.reset",
        lambda: survey.run("subscription", "reset", name, "--from", 0, "--json", token=survey.token).json()[
            "read_again"
        ],
        0,
        "replay",
        once=True,
    )


def sink(survey: Survey) -> None:
    survey.fresh(changes=True)
    address, many = f"http://127.0.0.1:{survey.receiver_port}", min(survey.revisions // 2, 60_000)
    signing = "whsec_" + base64.b64encode(bytes(32)).decode()
    mark, chat = b'"script_name"', b'"type":"section"'
    sinks: tuple[tuple[str, list[str], str, bytes, int], ...] = (
        ("webhook", [], f"127.0.0.1\n{signing}", mark, 1_000),
        ("webhook-batch", ["--batch"], f"127.0.0.1\n{signing}", mark, many),
        ("json", [], f"{address}/hook", mark, 1_000),
        ("json-batch", ["--batch"], f"{address}/hook", mark, many),
        ("splunk", [], "127.0.0.1\ntoken", mark, many),
        ("otlp", [], "127.0.0.1", b"daybook.script_name", many),
        ("syslog", [], "127.0.0.1", mark, many),
        ("slack", [], f"{address}/hook", chat, 40),
        ("json-50ms-away", [], f"{address}/hook", mark, 150),
        ("json-batch-50ms-away", ["--batch"], f"{address}/hook", mark, min(many, 19_000)),
    )

    def deliver(name: str, flags: list[str], receiver: Receiver, count: int) -> int:
        kind = name.partition("-")[0]
        where = (
            []
            if kind in ("json", "slack")
            else [address.replace("http", "tcp") if kind == "syslog" else address]
        )
        survey.run(
            "sink", "create", name, *where, "--kind", kind, "--from", survey.known["last"] + 1 - count, *flags
        )
        survey.client_seconds = 0
        until(lambda: receiver.output.count >= count, f"the delivery of {name}", pause_seconds=0.02)
        return checked(receiver.output.count, count)

    for name, flags, secret, mark, count in sinks:
        (survey.secrets / name).write_text(secret + "\n")
        body = {"splunk": b'{"text":"Success","code":0}', "slack": b"ok"}.get(name, b"")
        delay = 0.05 if name.endswith("away") else 0
        with contextlib.closing(
            Receiver(survey.receiver_port, mark, body, name != "syslog", delay)
        ) as receiver:
            is_paced = name == "slack" or delay > 0
            if survey.row(
                f"sink.{name}",
                "rows",
                "replay",
                lambda: deliver(name, flags, receiver, count),
                once=True,
                elapsed=is_paced,
            ):
                survey.run("sink", "delete", name)
