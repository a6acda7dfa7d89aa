"""The rows of tools/bench/wide for short commands, logins, and the jobs of `daybook run` and pings."""

import base64
import json
from collections.abc import Callable

from wide_output import Output
from wide_site import checked
from wide_survey import Survey
from wide_yardsticks import NOISY_JOB


def command(survey: Survey) -> None:
    survey.fresh()
    for name, words, text in (
        ("help", ["--help"], "replay"),
        ("help-of-search", ["search", "--help"], "--query"),
        ("status", ["status"], "leader"),
        ("status-json", ["status", "--json"], "serves"),
        ("token-list", ["token", "list"], "wide"),
        ("member-list", ["member", "list"], "1"),
        ("history", ["history", survey.known["ids"][7]], "ok"),
        ("newest-3", ["replay", "--newest", "3"], "sequence"),
        ("doctor", ["doctor", "--json"], "findings"),
    ):
        survey.calls(
            f"command.{name}",
            "true" if name == "help" else "version",
            lambda _: checked(
                text in survey.run(*words, codes=(0, 1) if name == "doctor" else (0,)).text(), True, text
            ),
            3,
        )
    for name, path in (
        ("cluster", "/v1/cluster"),
        ("metrics", "/metrics"),
        ("openapi", "/openapi.json"),
        ("ready", "/health/ready"),
        ("segments", "/v1/cluster/segments"),
        ("volume", "/v1/volume"),
        ("console", "/console/"),
    ):
        survey.calls(f"command.http-{name}", "read", lambda _: survey.http(path), 10)


def access(survey: Survey) -> None:
    survey.fresh(changes=True)
    login = {"email": "ada@example.com", "password": "a long password", "application": "planox2"}
    (survey.scratch / "password").write_text(login["password"])
    survey.calls(
        "access.user-create",
        "version",
        lambda _: survey.run(
            "user", "create", login["email"], "--cluster-administrator", "--password-file", "password"
        ),
        1,
        once=True,
        before=["access.login"],
    )
    survey.calls(
        "access.login",
        "post",
        lambda _: survey.http(
            "/api/v1/sessions/create",
            base64.b64encode(json.dumps(login).encode()),
            "",
            headers={"Content-Type": "text/plain"},
        ).json()["data"]["token"],
        3,
    )
    survey.calls(
        "access.token-create",
        "version",
        lambda n: survey.run("token", "create", "--application", "planox2", "--name", f"t{n}"),
        3,
    )
    survey.calls(
        "access.save-login",
        "version",
        lambda n: survey.run("login", f"l{n}", "--to", survey.url, "--token-file", survey.store.token_file),
        3,
    )


def job(survey: Survey) -> None:
    survey.fresh(changes=True)
    posted: dict[str, int] = {}
    spool = ["--spool", survey.scratch / "spool"]

    def wrap(script: str, *job: object) -> Output:
        return survey.run("run", "--script", script, *spool, *job, token=survey.token)

    def recorded(script: str, action: Callable[[int], object], times: int) -> int:
        for number in range(times):
            action(number)
        posted[script] = times
        return times

    survey.row(
        "job.run", "runs", "version", lambda: recorded("a", lambda _: wrap("a", "--", "true"), 20), once=True
    )
    survey.row(
        "job.run-output",
        "MB",
        "head",
        lambda: checked(wrap("b", "--", *NOISY_JOB).size // 10**6, 200),
        once=True,
    )
    survey.run("token", "create", "--ping", "--application", "planox2", "--name", "web1", "--out", "ping-key")
    key = (survey.scratch / "ping-key").read_text().strip()

    def ping(path: str, body: bytes | None = None) -> bytes:
        return checked(survey.http(f"/ping/{key}/{path}", body, "").head.strip(), b"OK")

    pings: list[tuple[str, str, int, Callable[[int], object]]] = [
        ("ping", "p", 100, lambda n: ping("p")),
        ("ping-start-end", "q", 50, lambda n: [ping("q/start"), ping("q/0", b"done\n" * 1_000)]),
        ("ping-rid", "r", 50, lambda n: [ping(f"r/start?rid={n}"), ping(f"r/0?rid={n}")]),
        ("ping-new-job", "s*", 50, lambda n: ping(f"s{n}")),
    ]
    for name, script, times, action in pings:
        survey.row(f"job.{name}", "runs", "post", lambda: recorded(script, action, times), once=True)
    if survey.wants("job.flush"):
        survey.stop()
        survey.row(
            "job.flush-while-down",
            "runs",
            "version",
            lambda: recorded("c", lambda _: wrap("c", "--wait", 0, "--", "true"), 100),
            once=True,
            before=["job.flush"],
        )
        survey.serve()
        survey.row(
            "job.flush",
            "runs",
            "post",
            lambda: checked(
                survey.run("run", "--flush", "--json", *spool, token=survey.token).json()["sent"], 100
            ),
            once=True,
        )
    for script, wanted in posted.items():
        checked(
            survey.count("--query", f"script:{script} -file:Datei* outcome:ok"), wanted, f"runs of {script}"
        )
