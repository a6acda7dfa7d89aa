"""The rows of tools/bench/wide for backups, restores, restarts and new nodes."""

import signal
from collections.abc import Sequence

from wide_history import line
from wide_site import checked
from wide_survey import Survey


def whole(survey: Survey, name: str, *words: object, text: str = "", before: Sequence[str] = ()) -> None:
    """A row for a command that passes over the whole store, and prints `text`."""
    survey.question(
        f"backup.{name}", lambda: text in survey.run(*words).text(), True, "sha256", once=True, before=before
    )


def start(survey: Survey) -> bool:
    """Starts the server, and reads an event."""
    survey.serve()
    return survey.http(f"/v1/events/{survey.known['ids'][0]}").size > 0


def backup(survey: Survey) -> None:
    survey.fresh(changes=True)
    key, nightly = survey.http("/tlog/vkey").text().strip(), ["backup", "nightly", "--keep", 14]

    whole(survey, "full", "backup", "copy", before=["backup."])
    whole(survey, "nightly-first", *nightly, before=["backup.nightly-next"])
    survey.post([line(run) for run in survey.new_runs(100)])
    survey.settle()
    whole(survey, "incremental", "backup", "copy", before=["backup.re"])
    whole(survey, "nightly-next", *nightly)
    whole(survey, "pipe", "backup", "copy", "--pipe", "cat > /dev/null")
    whole(survey, "verify", "verify", "copy")
    whole(survey, "verify-key", "verify", "copy", "--key", key)
    whole(survey, "verify-node", "verify", survey.data)
    whole(survey, "segment-list", "segment", "list", "--data", survey.data)
    whole(survey, "segment-verify", "segment", "verify", "--data", survey.data)
    survey.question(
        "backup.doctor-directory",
        lambda: "findings" in survey.run("doctor", survey.data, "--json", codes=(0, 1)).text(),
        True,
        "sha256",
        once=True,
    )
    if survey.wants("backup.re"):
        recovery(survey)


def recovery(survey: Survey) -> None:
    """Needs the backup `copy`, which has 100 runs more than the filled store."""
    lost = min(survey.imported, 2_000)
    survey.post([line(run) for run in survey.new_runs(lost)])
    survey.stop()
    if survey.wants("backup.repair"):
        with open(
            min(path for path in survey.data.glob("node/0*.segment") if path.stat().st_size > 10**6), "r+b"
        ) as file:
            file.seek(500_000)
            file.write(b"damage")
        whole(survey, "repair", "repair", "--data", survey.data, "--from", "copy", text="repaired")
    whole(
        survey,
        "restore",
        "restore",
        "copy",
        "--data",
        survey.data,
        "--replace",
        "--keep-tokens",
        before=["backup.restore-start", "backup.recover"],
    )

    survey.question(
        "backup.restore-start", lambda: start(survey), True, "sha256", settles=True, before=["backup.recover"]
    )
    if survey.servers:
        checked(survey.count(), survey.events + 100, "events after the restore")
        whole(survey, "recover-dry-run", "recover", survey.data, "--dry-run")
        if survey.wants("backup.recover"):
            whole(survey, "recover", "recover", survey.data)
            checked(survey.count(), survey.events + 100 + lost, "events after the recovery")


def restart(survey: Survey) -> None:
    for name, number in (("orderly", signal.SIGTERM), ("killed", signal.SIGKILL)):
        survey.fresh(changes=name == "killed")
        survey.stop(number)
        survey.question(f"restart.{name}", lambda: start(survey), True, "sha256", once=True)
        if not survey.servers:
            survey.serve()
    survey.question(
        "restart.first-report",
        lambda: survey.api("audit_events_fmp/counts", {"by": ["script_name"]})["count"],
        survey.events,
        "count",
        once=True,
    )


def join(survey: Survey) -> None:
    """A second node catches up with a cluster of one node and a gateway."""
    survey.fresh(changes=True)
    survey.run("backup", "copy")
    survey.stop()
    genesis, first, second = (survey.scratch / name for name in ("genesis", "n1", "n2"))
    survey.run(
        "init",
        "cluster",
        "--genesis",
        genesis,
        "--admin-token-file",
        "admin",
        "--members",
        f"1=127.0.0.1:{survey.port + 1}",
    )
    survey.run("restore", "copy", "--data", first, "--genesis", genesis, "--node", 1)
    survey.admin = (survey.scratch / "admin").read_text().strip()
    survey.spawn("node", "--data", first)
    survey.spawn("gateway", "--genesis", genesis, "--listen", f"127.0.0.1:{survey.port}")
    survey.until_ready()
    survey.settle(first)
    survey.run("member", "add", 2, "--address", f"127.0.0.1:{survey.port + 2}")
    survey.run("init", "node", "--genesis", genesis, "--node", 2, "--data", second, "--join")

    def catch_up() -> bool:
        survey.spawn("node", "--data", second, "--listen", f"127.0.0.1:{survey.port + 2}")
        survey.run("member", "promote", 2, "--wait", 600)
        confirmed: int = min(
            node["confirmed_sequence"] for node in survey.http("/v1/cluster").json()["nodes"]
        )
        survey.settle(first, second)
        return confirmed > survey.known["last"]

    survey.question("join.catch-up", catch_up, True, "sha256", once=True)
