"""A server that sends alerts by SMTP, and what it says about them."""

from __future__ import annotations

import contextlib
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from support.cluster import GATEWAY, Cluster
from support.harness import until
from support.program import Environment, Word, daybook
from support.wire import CREATE, event

DEVELOPERS = "devs@example.com"


@dataclass(frozen=True)
class Certificate:
    authority: str
    chain: str
    key: str


def make_certificate(directory: Path) -> Certificate:
    """For 127.0.0.1, from an authority of its own."""
    for words in (["make-ca"], ["issue", "--web", "--host", "127.0.0.1"]):
        daybook("tls", *words, "--dir", directory)
    return Certificate(
        *(str(directory / name) for name in ("ca.pem", "web-127.0.0.1.pem", "web-127.0.0.1.key"))
    )


@contextlib.contextmanager
def alerting(
    start_cluster: Callable[..., Cluster],
    *flags: Word,
    recipients: Sequence[str] = (DEVELOPERS,),
    environment: Environment | None = None,
) -> Iterator[Cluster]:
    """A new server, on which each event of `alert` owes one mail to each recipient.

    It must be healthy at the end of the block, and is stopped then.
    """
    server = start_cluster(serve=True, flags=flags, environment=environment)
    rule = f'alert = notes contains "error" -> {", ".join(recipients)}'
    server.call("POST", "/api/v1/alerts/update", {"rules": f"from = Prüfung <audit@example.com>\n{rule}\n"})
    yield server
    server.assert_healthy()
    server.stop()


def alert(server: Cluster, unique_id: str, **more: object) -> None:
    """Records an event that owes mail. Its status depends on how fast the mail is."""
    answer = server.ask("POST", CREATE, event(unique_id, application="planox2", notes=["an error"], **more))
    assert answer.json["status"] in ("action-successful", "mandrill-email-failed"), answer.body


def owed(server: Cluster) -> int:
    return int(server.call("GET", "/v1/cluster")["mail"]["owed"])


def deliver(server: Cluster, unique_id: str, **more: object) -> None:
    """Records such an event, and waits until its mail is gone."""
    alert(server, unique_id, **more)
    until(lambda: owed(server) == 0 or failures(server), 60, "the end of an attempt")
    assert failures(server) == []


def notifications(server: Cluster, to: str = GATEWAY, **wanted: object) -> list[dict[str, Any]]:
    """Those that have the `wanted` members, as gateway `to` knows them."""
    page = server.call("POST", "/api/v1/notifications/index", {"page.size": 1000}, to=to)
    return [row for row in page["data"]["results"] if wanted.items() <= row.items()]


def notification(server: Cluster, **wanted: object) -> dict[str, Any]:
    """Waits for one that has the `wanted` members."""
    try:
        return dict(until(lambda: notifications(server, **wanted), 90, f"one with {wanted}", 0.2)[0])
    except AssertionError as error:
        raise AssertionError(f"{error}; the notifications are {notifications(server)}") from None


def failures(server: Cluster) -> list[dict[str, Any]]:
    """The notifications of mail with a failed attempt; others tell only of slow mail."""
    return [row for row in notifications(server) if row["attempts"] and row["state"] != "delivered"]


def refusal(server: Cluster) -> str:
    """Records an event whose only mail must fail and be kept. Returns the reason."""
    alert(server, "refused")
    until(lambda: owed(server) == 0 or failures(server), 60, "the end of an attempt")
    rows = failures(server)
    assert [row["state"] for row in rows] == ["retrying"]
    assert owed(server) == 1
    return str(rows[0]["reason"])
