#!/usr/bin/env python3
"""Tokens that expire: posts, open streams, restarts, and the tokens that they make."""

import json
import os
import subprocess
import sys
from datetime import UTC, datetime, timedelta

from support.harness import BINARY, until
from support.named_checks import run_checks
from support.single_server import serving
from support.wire import JSON_TYPE, ask, bearer, equal, event, holds

CREATE = "/api/v1/tokens/create"


def after(seconds):
    return f"{datetime.now(UTC) + timedelta(seconds=seconds):%Y-%m-%dT%H:%M:%SZ}"


def send(server, token, target, body):
    return ask(server.port, "POST", target, json.dumps(body).encode(), bearer(token) + JSON_TYPE)


def command(server, token, *words):
    environment = {**os.environ, "DAYBOOK_TOKEN": token, "DAYBOOK_TO": f"http://127.0.0.1:{server.port}"}
    return subprocess.Popen(
        [BINARY, *words], env=environment, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True
    )


def refusal():
    """a token works until its expiry; then posts get 401 and its stream ends, also after a restart"""
    with serving() as server:
        expiry = after(15)
        wanted = {
            "application": "planox2",
            "expires_at": expiry,
            "permissions": ["audit_events_fmp/create", "events/replay"],
        }
        token = server.call("POST", CREATE, wanted)["data"]["token"]

        def post():
            return send(server, token, "/api/v1/audit_events_fmp/create", event("run-1"))

        equal(post().status, 200, "the status before the expiry")
        with command(server, token, "replay", "--follow") as follower:
            holds("run-1" in follower.stdout.readline(), "the stream has no event")
            until(lambda: post().status == 401, 60, "the token is refused", 0.2)
            holds(after(0) >= expiry, "it was refused early")
            holds(follower.wait(60) != 0, "the stream ended as if it were complete")
        server.process.end()
        server.start()
        response = post()
        equal(response.status, 401, "the status after a restart")
        holds(b"invalid-token" in response.body and b"expired at" in response.body, response.body)


def made_tokens():
    """a token that expires makes none that outlasts it, and is not the last administrator"""
    with serving() as server:
        with command(server, server.token, "token", "create", "--kind", "admin", "--expires", "2h") as create:
            token = create.stdout.read().strip()
        rows = server.call("POST", "/api/v1/tokens/index", {"page.size": 10})["data"]["results"]
        (expiry,) = [row["expires_at"] for row in rows if "expires_at" in row]
        holds(after(7000) < expiry < after(7300), expiry)
        equal(
            send(server, token, CREATE, {"kind": "admin"}).json["data"]["expires_at"], expiry, "the default"
        )
        for time in (after(9000), after(-5), "soon", "9999-12-31T23:59:59-23:00"):
            equal(send(server, token, CREATE, {"kind": "admin", "expires_at": time}).status, 400, time)
        (founding,) = [row["id"] for row in rows if "expires_at" not in row]
        holds(
            b"nobody would be left" in send(server, token, "/api/v1/tokens/revoke", {"id": founding}).body,
            "revoked",
        )


if __name__ == "__main__":
    sys.exit(run_checks([refusal, made_tokens]))
