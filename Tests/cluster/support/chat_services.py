"""Mocks of Slack's incoming webhooks, of Teams Workflows and of a JSON receiver, on one port of loopback.

They refuse what the services document as invalid. Beyond that they refuse unknown members, and any
element in which text could become markup.
"""

from __future__ import annotations

import contextlib
import json
import re
import ssl
import threading
import time
from dataclasses import dataclass, field
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import Any

SLACK_SECONDS = 1.0
# 25 cards in 300 seconds.
TEAMS_SECONDS = 12.0
TEAMS_BYTES = 28_000
# What an app could turn into a link, a mention or a date, even in plain text.
ACTIVE_TEXT = re.compile(r"://|www\.|@\w|<[\w!@#/]|\]\(|\{\{|[\x00-\x09\x0b-\x1f\u2028\u202e]", re.IGNORECASE)


def members(value: Any, required: set[str], optional: frozenset[str] = frozenset()) -> None:
    assert isinstance(value, dict) and required <= set(value) <= required | optional, value


def slack(message: Any, console: str) -> list[str]:
    """The text of each section."""
    members(message, {"text", "blocks", "mrkdwn", "unfurl_links", "unfurl_media"})
    assert re.fullmatch(r"Daybook: [\w ,-]*", message["text"]) and "_" not in message["text"], message["text"]
    assert not (message["mrkdwn"] or message["unfurl_links"] or message["unfurl_media"]), message
    assert 1 <= len(message["blocks"]) <= 50, len(message["blocks"])
    texts = []
    for block in message["blocks"]:
        if block["type"] == "divider":
            members(block, {"type"})
        elif block["type"] == "context":
            members(block, {"type", "elements"})
            (element,) = block["elements"]
            members(element, {"type", "text", "verbatim"})
            page = r"event/[\w.~%-]+\|Open (in Daybook|the run|the last run)|monitors\|Open the monitors"
            link = rf"<{re.escape(console)}#/({page})>"
            assert element["type"] == "mrkdwn" and re.fullmatch(link, element["text"], re.ASCII), element
        else:
            members(block, {"type", "text"})
            members(block["text"], {"type", "text", "emoji"})
            kind, text = (block["type"], block["text"]["type"]), block["text"]["text"]
            assert kind == ("section", "plain_text") and block["text"]["emoji"] is False, block
            assert 1 <= len(text) <= 3000 and not re.search("[<>]|&(?!amp;|lt;|gt;)", text), text
            assert not ACTIVE_TEXT.search(text), text
            texts.append(text.replace("&lt;", "<").replace("&gt;", ">").replace("&amp;", "&"))
    return texts


def teams(message: Any, console: str) -> list[str]:
    """The lines from each title to the next."""
    members(message, {"type", "attachments"})
    (attachment,) = message["attachments"]
    members(attachment, {"contentType", "contentUrl", "content"})
    assert message["type"] == "message" and attachment["contentUrl"] is None, message
    assert attachment["contentType"] == "application/vnd.microsoft.card.adaptive", attachment
    card = attachment["content"]
    members(card, {"$schema", "type", "version", "body"})
    assert (card["type"], card["version"]) == ("AdaptiveCard", "1.2"), card
    entries: list[list[str]] = []
    for block in card["body"]:
        members(block, {"type", "inlines"}, frozenset({"separator", "spacing"}))
        (run,) = block["inlines"]
        members(run, {"type", "text"}, frozenset({"weight", "selectAction"}))
        assert (block["type"], run["type"]) == ("RichTextBlock", "TextRun"), block
        assert block.get("spacing", "none") == "none" and run.get("weight", "bolder") == "bolder", block
        assert not ACTIVE_TEXT.search(run["text"]) and "\n" not in run["text"], run
        if action := run.get("selectAction"):
            members(action, {"type", "url"})
            assert action["type"] == "Action.OpenUrl" and action["url"].startswith(console), action
        elif block.get("separator"):
            entries.append([run["text"]])
        else:
            entries[-1].append(run["text"])
    return ["\n".join(lines) for lines in entries]


@dataclass
class Hook:
    """One webhook: `slack`, `teams`, `json` or `heartbeat`."""

    kind: str
    # Entries of chat messages as people see them, or JSON bodies; only those that were accepted.
    taken: list[Any] = field(default_factory=list)
    # The headers and body of each request.
    requests: list[tuple[dict[str, str], bytes]] = field(default_factory=list)
    # Status, body and Retry-After of the next responses; `standing` is for all after them.
    script: list[tuple[int, str, int]] = field(default_factory=list)
    standing: tuple[int, str, int] | None = None
    # No request may arrive earlier, by the monotonic clock.
    earliest: float = 0.0

    def ids(self) -> list[str]:
        if self.kind == "json":
            return [row.get("unique_id") for row in self.taken]
        return [found for text in self.taken for found in re.findall("^unique_id: (.*)$", text, re.MULTILINE)]


class ChatServices:
    """Serves `hooks`, each under its exact path and query, by TLS."""

    def __init__(self, port: int, context: ssl.SSLContext, console: str) -> None:
        self.port = port
        self.console = console
        self.hooks: dict[str, Hook] = {}
        # Requests that were invalid, or came too early.
        self.faults: list[str] = []
        owner = self

        class Handler(BaseHTTPRequestHandler):
            """One post."""

            protocol_version = "HTTP/1.1"

            def do_POST(self) -> None:
                body = self.rfile.read(int(self.headers["Content-Length"]))
                status, text, seconds = owner.respond(self.path, self.headers.items(), body)
                with contextlib.suppress(OSError):
                    self.send_response(status)
                    if seconds:
                        self.send_header("Retry-After", str(seconds))
                    self.send_header("Content-Length", str(len(text)))
                    self.end_headers()
                    self.wfile.write(text.encode())

            def log_message(self, *_: object) -> None:
                pass

        self.server = ThreadingHTTPServer(("127.0.0.1", port), Handler)
        self.server.daemon_threads = True
        self.server.handle_error = lambda *_: None  # type: ignore[method-assign]
        self.server.socket = context.wrap_socket(
            self.server.socket, server_side=True, do_handshake_on_connect=False
        )
        threading.Thread(target=self.server.serve_forever, args=(0.05,), daemon=True).start()

    def stop(self) -> None:
        self.server.shutdown()
        self.server.server_close()

    def respond(self, target: str, lines: list[tuple[str, str]], body: bytes) -> tuple[int, str, int]:
        now = time.monotonic()
        hook = self.hooks.get(target)
        if hook is None:
            self.faults.append(f"no such webhook: {target}")
            return 404, "no_service", 0
        headers = {name.lower(): value for name, value in lines}
        hook.requests.append((headers, body))
        if now < hook.earliest:
            self.faults.append(f"{hook.kind}: {hook.earliest - now:.2f} s too early")
            return 429, "rate_limited", 1
        response = hook.script.pop(0) if hook.script else hook.standing
        pace = {"slack": SLACK_SECONDS, "teams": TEAMS_SECONDS}.get(hook.kind, 0.0)
        hook.earliest = now + max(pace, response[2] if response else 0)
        try:
            assert len(headers) == len(lines), f"a header twice: {lines}"
            entries = self.read(hook.kind, headers, body)
        except (AssertionError, KeyError, TypeError, ValueError, IndexError) as error:
            self.faults.append(f"{hook.kind}: {error!r}")
            return 400, "invalid_payload", 0
        if response:
            return response
        hook.taken += entries
        return {"slack": (200, "ok", 0), "teams": (202, "", 0)}.get(hook.kind, (200, "{}", 0))

    def read(self, kind: str, headers: dict[str, str], body: bytes) -> list[Any]:
        if kind == "heartbeat":
            assert body == b"", body
            return [headers]
        assert headers["content-type"] == "application/json", headers
        message = json.loads(body.decode())
        if kind == "json":
            return message if isinstance(message, list) else [message]
        assert kind == "slack" or len(body) <= TEAMS_BYTES, len(body)
        texts = (slack if kind == "slack" else teams)(message, self.console)
        return [text.replace("\u2060", "") for text in texts]
