"""A server that sends alerts by SMTP, and what it says about them."""

from __future__ import annotations

import contextlib
import subprocess
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from support.harness import BINARY, until
from support.single_server import Server, serving
from support.wire import CREATE, equal, event, holds

DEVELOPERS = "devs@example.com"


@dataclass(frozen=True)
class Certificate:
    authority: str
    chain: str
    key: str


def make_certificate(directory: Path) -> Certificate:
    """For 127.0.0.1, from an authority of its own."""
    for words in (["make-ca"], ["issue", "--web", "--host", "127.0.0.1"]):
        subprocess.run(
            [BINARY, "tls", *words, "--dir", directory], check=True, capture_output=True, timeout=120
        )
    return Certificate(
        *(str(directory / name) for name in ("ca.pem", "web-127.0.0.1.pem", "web-127.0.0.1.key"))
    )


@contextlib.contextmanager
def alerting(*flags: str, recipients: Sequence[str] = (DEVELOPERS,)) -> Iterator[Server]:
    """A new server, on which each event of `alert` owes one mail to each recipient."""
    with serving(*flags) as server:
        rule = f'alert = notes contains "error" -> {", ".join(recipients)}'
        server.call(
            "POST", "/api/v1/alerts/update", {"rules": f"from = Prüfung <audit@example.com>\n{rule}\n"}
        )
        yield server


def alert(server: Server, unique_id: str, **more: object) -> None:
    """Records an event that owes mail. Its status depends on how fast the mail is."""
    answer = server.ask("POST", CREATE, event(unique_id, application="planox2", notes=["an error"], **more))
    holds(answer.json["status"] in ("action-successful", "mandrill-email-failed"), answer.body)


def owed(server: Server) -> int:
    return int(server.call("GET", "/v1/cluster")["mail"]["owed"])


def deliver(server: Server, unique_id: str, **more: object) -> None:
    """Records such an event, and waits until its mail is gone."""
    alert(server, unique_id, **more)
    until(lambda: owed(server) == 0 or failures(server), 60, "the end of an attempt")
    equal(failures(server), [], "failed mail")


def failures(server: Server) -> list[dict[str, Any]]:
    """The notifications of mail with a failed attempt; others tell only of slow mail."""
    rows = server.call("POST", "/api/v1/notifications/index", {"page.size": 1000})["data"]["results"]
    return [row for row in rows if row["attempts"] and row["state"] != "delivered"]


def refusal(server: Server) -> str:
    """Records an event whose only mail must fail and be kept. Returns the reason."""
    alert(server, "refused")
    until(lambda: owed(server) == 0 or failures(server), 60, "the end of an attempt")
    rows = failures(server)
    equal([row["state"] for row in rows], ["retrying"], "the notifications")
    equal(owed(server), 1, "mail that is owed")
    return str(rows[0]["reason"])
