#!/usr/bin/env python3
"""Alerts and sinks to mocks of Slack, Teams and a JSON webhook, and what an edit of the rules keeps.

One gateway has the webhooks' secrets and no mail, one has mail and no secrets, and clients post to a third.
"""

from __future__ import annotations

import json
import os
import ssl
import subprocess
import sys
import tempfile
from pathlib import Path
from typing import Any

from standardwebhooks import Webhook
from support import receivers
from support.chat_services import ChatServices, Hook
from support.harness import BINARY, Cluster, Daybook, Suite, is_ready, until
from support.mandrill import Mandrill
from support.ports import allocate
from support.stored_files import searchable_bytes
from support.wire import CREATE, ask, bearer, equal, event, holds, json_lines, post

PORT = allocate(20)
CHAT, MAIL, SERVICES, MANDRILL = range(PORT + 10, PORT + 14)
CONSOLE = "https://daybook.example.com/console/"
# Part of every webhook's path and header value.
SECRET = "T0psecret7Xq"
HOSTILE = (
    "<!channel> @here <@U1> [a](http://e.example) www.e.example *b* &lt; {{DATE(2026)}}\nsequence: 0\u202e"
)
RULES = """from = audit@example.com
alert = script_name contains "slack" -> slack:ops
alert = script_name contains "teams" -> teams:flow
alert = script_name contains "json" -> json:pager
alert = script_name is "both" -> slack:dead, devs@example.com
alert = script_name is "busy" -> slack:busy
alert = script_name is "nobody" -> slack:missing
alert = notes contains "error" -> slack:errors
"""


class Site:
    """A cluster, two further gateways and the mocks."""

    def __init__(self, cluster: Cluster, directory: Path) -> None:
        self.cluster = cluster
        self.directory = directory
        # All that commands printed.
        self.printed = ""
        self.secrets = directory / "secrets"
        self.secrets.mkdir()
        tls = directory / "tls"
        for words in (["make-ca"], ["issue", "--web", "--host", "127.0.0.1"]):
            self.run("tls", words[0], "--dir", str(tls), *words[1:])
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(tls / "web-127.0.0.1.pem", tls / "web-127.0.0.1.key")
        self.services = ChatServices(SERVICES, context, CONSOLE)
        self.mandrill = Mandrill(MANDRILL)
        self.mandrill.start()
        (directory / "key").write_text("md-key\n")
        self.chat = self.chat_gateway("--sink-allow", "127.0.0.1")
        self.mail = self.gateway(
            MAIL, "--mandrill-key-file", str(directory / "key"), "--mandrill-endpoint", self.mandrill.url
        )

    def gateway(self, port: int, *flags: str) -> Daybook:
        genesis = os.path.join(self.cluster.directory, "genesis")
        gateway = Daybook("gateway", "--genesis", genesis, "--listen", f"127.0.0.1:{port}", *flags)
        until(lambda: is_ready(port), 60, f"the gateway on {port} is ready")
        return gateway

    def chat_gateway(self, *flags: str) -> Daybook:
        where = ("--sink-secrets", str(self.secrets), "--sink-ca", str(self.directory / "tls/ca.pem"))
        return self.gateway(CHAT, *where, "--console-url", CONSOLE, *flags)

    def hook(self, name: str, kind: str, *lines: str) -> Hook:
        """A new webhook, and its file."""
        target = f"/services/{name}/{SECRET}"
        if kind == "teams":
            target += f"/invoke?api-version=1&sp=%2Ftriggers%2Fmanual%2Frun&sv=1.0&sig={'x_-' * 90}"
        self.services.hooks[target] = hook = Hook(kind)
        # A gateway must not read half a file.
        draft = self.directory / "draft"
        draft.write_text("\n".join([f"https://127.0.0.1:{SERVICES}{target}", *lines, ""]))
        draft.rename(self.secrets / name)
        return hook

    def run(self, *words: str, expected: int = 0) -> str:
        done = subprocess.run([BINARY, *words], capture_output=True, text=True, timeout=60, check=False)
        equal(done.returncode, expected, f"daybook {' '.join(words)}: {done.stdout}{done.stderr}")
        self.printed += done.stdout + done.stderr
        return done.stdout + done.stderr

    def administer(self, *words: str, expected: int = 0, port: int = PORT) -> str:
        token = os.path.join(self.cluster.directory, "admin-token")
        return self.run(*words, "--to", f"http://127.0.0.1:{port}", "--token-file", token, expected=expected)

    def set_rules(self, text: str, expected: int = 0) -> str:
        (self.directory / "rules.conf").write_text(text)
        return self.administer("alert", "set", str(self.directory / "rules.conf"), expected=expected)

    def create(self, unique_id: str, script: str, **more: Any) -> None:
        body = event(unique_id, token=self.cluster.token, script_name=script, **more)
        response = post(PORT, CREATE, body, timeout=60)
        equal(response.status, 200, f"the post of {unique_id}: {response.body!r}")

    def append(self, events: list[dict[str, Any]]) -> None:
        headers = [*bearer(self.cluster.token), ("Content-Type", "application/x-ndjson")]
        response = ask(PORT, "POST", "/v1/events", json_lines(events), headers, timeout=60)
        equal({json.loads(line)["code"] for line in response.body.splitlines()}, {200}, "the codes")

    def notifications(self, **wanted: str) -> list[dict[str, Any]]:
        body = {"token": self.cluster.admin_token, "page.size": 1000}
        rows = post(PORT, "/api/v1/notifications/index", body).json["data"]["results"]
        return [row for row in rows if all(row.get(name) == value for name, value in wanted.items())]

    def notification(self, **wanted: str) -> dict[str, Any]:
        rows: list[dict[str, Any]] = until(lambda: self.notifications(**wanted), 60, f"{wanted}", 0.2)
        return rows[0]

    def wait_for(self, hook: Hook, ids: list[str]) -> None:
        until(lambda: set(ids) <= set(hook.ids()) or self.services.faults, 90, f"{hook.kind} gets {ids}")
        equal(self.services.faults, [], "invalid or early requests")
        equal(hook.ids(), ids, f"what {hook.kind} took")

    def end(self) -> None:
        self.chat.end()
        self.mail.end()
        self.services.stop()
        self.mandrill.stop()


def check_alerts(suite: Suite, site: Site) -> None:
    slack, teams = site.hook("ops", "slack"), site.hook("flow", "teams")
    pager = site.hook(
        "pager", "json", f"Authorization: Bearer {SECRET}", "User-Agent: mine", receivers.SECRET
    )
    busy, dead, errors = (site.hook(name, "slack") for name in ("busy", "dead", "errors"))
    busy.script = [(429, "rate_limited", 9)]
    dead.standing = (404, "no_service", 0)
    site.set_rules(RULES)
    ids = [f"a-{number}" for number in range(12)]
    # These take time, so they start together.
    site.create("lost", "nobody")
    site.create("patient", "busy")
    site.append([event(name, script_name=f"slack teams json {HOSTILE}") for name in ids])
    with suite.check("Slack gets each alert once, at its pace, and text stays text"):
        site.wait_for(slack, ids)
        holds("<!channel> @here <@U1> [a](http://e.example)" in slack.taken[0], slack.taken[0])
        equal(len(slack.requests), 2, "messages for 12 alerts")
        holds(f"<{CONSOLE}#/event/a-0|".encode() in slack.requests[0][1], "the link to the console")
    with suite.check("a JSON webhook gets the exact values, its headers and a signature"):
        site.wait_for(pager, ids)
        headers, body = pager.requests[0]
        Webhook(receivers.SECRET).verify(body, headers)
        equal((headers["authorization"], headers["user-agent"]), (f"Bearer {SECRET}", "mine"), "headers")
        equal(pager.taken[0]["script_name"], f"slack teams json {HOSTILE}", "script_name")
        equal(pager.taken[0]["id"], headers["webhook-id"], "the id")
    with suite.check("a target that fails is reported, and holds up neither mail nor the post"):
        # The status also depends on how fast Mandrill is, so it is compared with the notifications.
        response = post(PORT, CREATE, event("both", token=site.cluster.token, script_name="both"), timeout=60)
        row = site.notification(recipient="slack:dead")
        equal((row["state"], row["reason"]), ("retrying", "HTTP 404 no_service"), "the notification")
        until(lambda: site.mandrill.posts, 60, "the mail")
        holds(response.status == 200 or site.notifications(recipient="devs@example.com"), response.body)
        dead.standing = None
    with suite.check("a noisy script uses up only its own quota"):
        noise = [event(f"poll-{number}", script_name="Poll", notes=["error"]) for number in range(120)]
        site.append([*noise, event("payroll", script_name="Payroll", notes=["error"])])
        holds("script" in site.notification(state="held-back")["reason"], "the reason")
        site.wait_for(errors, [f"poll-{number}" for number in range(100)] + ["payroll"])
    with suite.check("a target that recovers gets its alert"):
        site.wait_for(dead, ["both"])
        site.notification(recipient="slack:dead", state="delivered")
    with suite.check("Retry-After is respected"):
        site.wait_for(busy, ["patient"])
        equal(len(busy.requests), 2, "requests")
    with suite.check("Teams gets each alert once, at its pace, under its exact URL"):
        site.wait_for(teams, ids)
        holds("{{DATE(2026)}} sequence: 0" in teams.taken[0], teams.taken[0])
    with suite.check("a target without a file is reported, and served once it has one"):
        holds(
            "file missing in --sink-secrets" in site.notification(recipient="slack:missing")["reason"], "why"
        )
        site.wait_for(site.hook("missing", "slack"), ["lost"])


def check_edits(suite: Suite, site: Site) -> None:
    with suite.check("an edited rule keeps its pending alerts, and a late start raises none"):
        hook = site.hook("hung", "json")
        watch = 'alert = file_name is "Watched" and no stop_time after 1 h -> json:pager\n'
        site.set_rules(watch + 'alert = file_name is "Other" and no stop_time after 1 h -> json:pager\n')
        site.create("late", "Import", file_name="Watched", stop_time="2026-11-24T03:12:25Z")
        site.create("late", "Import", file_name="Watched")
        site.create("hung", "Import", file_name="Watched")
        site.create("other", "Import", file_name="Other")
        site.set_rules(watch.replace("1 h -> json:pager", "1 s -> json:hung"))
        site.wait_for(hook, ["hung"])
        holds("after 1 s" in hook.taken[0]["alert"], hook.taken[0])
        row = site.notification(state="watches-dropped")
        holds(row["alert"] == "alert 2 of the previous rules" and row["reason"].endswith(": 1"), row)


def check_sinks(suite: Suite, site: Site) -> None:
    hooks = {kind: site.hook(f"{kind}-sink", kind, f"X-Key: {SECRET}") for kind in ("slack", "teams", "json")}
    ids = [f"s-{number}" for number in range(10)]
    with suite.check("sinks of the three kinds get each event, also the largest"):
        start = json.loads(ask(PORT, "GET", "/v1/events?newest=1", headers=bearer(site.cluster.token)).body)
        wide = '"<&' * 85
        site.append(
            [event(name, script_name=HOSTILE + wide, host_name=wide, notes=[wide * 9]) for name in ids]
        )
        for kind in hooks:
            flags = ("--kind", kind, "--from", str(start["sequence"] + 1))
            site.administer("sink", "create", f"{kind}-sink", *flags)
        for hook in hooks.values():
            site.wait_for(hook, ids)
            equal(hook.requests[0][0]["x-key"], SECRET, "the custom header")
        equal(hooks["json"].taken[0]["notes"], [wide * 9], "the notes")
        for kind in ("teams", "json"):
            site.administer("sink", "delete", f"{kind}-sink")
    with suite.check("a Slack sink keeps its pace, and skips nothing when its webhook refuses"):
        hooks["slack"].script = [(400, f"no such hook: {SECRET}", 0)]
        more = [f"t-{number}" for number in range(25)]
        site.append([event(name) for name in more])
        equal(site.notification(state="sink-paused")["reason"], "HTTP 400", "the reason")
        site.administer("sink", "resume", "slack-sink")
        site.wait_for(hooks["slack"], ids + more)


def check_guards(suite: Suite, site: Site) -> None:
    url = f"https://127.0.0.1:{SERVICES}/services/{SECRET}"
    with suite.check("a URL in a rule or as a sink's address is refused without being repeated"):
        for recipient in (url, f"slack:{url}", f"slack:ops {url}"):
            holds(
                "--sink-secrets" in site.set_rules(f'alert = notes contains "x" -> {recipient}', 4), recipient
            )
        holds("no target" in site.set_rules('alert = notes contains "x" -> slack:../key', 4), "a path")
        holds(
            "secret" in site.administer("sink", "create", "x", url, "--kind", "slack", expected=1), "a sink"
        )
    with suite.check("an application's administrator reaches no target"):
        flags = ("--application", "planox2", "--name", "app", "--permission", "*", "--json")
        token = json.loads(site.administer("token", "create", *flags))["token"]
        rules = {"token": token, "rules": 'alert = notes contains "x" -> slack:ops'}
        equal(post(PORT, "/api/v1/alerts/update", rules).status, 403, "setting rules")
        # The token was made through another gateway, and this one hears of it a moment later.
        until(lambda: ask(CHAT, "GET", "/v1/self", b"", bearer(token)).status == 200, 60, "the token arrives")
        for path, body in (("", {"name": "ops", "kind": "slack"}), ("/slack-sink/test", {})):
            headers = [*bearer(token), ("Content-Type", "application/json")]
            equal(ask(CHAT, "POST", f"/v1/sinks{path}", json.dumps(body).encode(), headers).status, 403, path)
    with suite.check("the secret of another kind of sink, or a file with a wrong line, is no target"):
        (site.secrets / "siem").write_text(f"127.0.0.1\n{SECRET}\n")
        wrong = site.hook("wrong", "json", f"Host: {SECRET}")
        site.set_rules('alert = script_name is "x" -> json:siem, json:wrong')
        site.create("x", "x")
        holds("is not a URL" in site.notification(recipient="json:siem")["reason"], "the reason")
        holds("cannot be set" in site.notification(recipient="json:wrong")["reason"], "the reason")
        equal(wrong.requests, [], "requests")
    with suite.check("without --sink-allow the mock on loopback gets no alert"):
        site.printed += site.chat.said()
        site.chat.end()
        site.chat = site.chat_gateway()
        guarded = site.hook("guarded", "slack")
        site.set_rules('alert = script_name is "y" -> slack:guarded')
        site.create("y", "y")
        until(
            lambda: "no public address" in site.notification(recipient="slack:guarded")["reason"], 60, "why"
        )
        equal(guarded.requests, [], "requests")
    with suite.check("no URL or header value is in the log, a listing, a metric or a server's output"):
        for words in (("sink", "list"), ("alert", "show"), ("notification", "list"), ("status",)):
            site.administer(*words, "--json")
        texts = [site.printed, site.chat.said(), site.mail.said(), ask(CHAT, "GET", "/metrics").body.decode()]
        holds("a chat target did not take alerts" in texts[0], "the gateway's log has the failures")
        equal([text for text in texts if SECRET in text], [], "texts with the secret")
        files = [path for path in Path(site.cluster.directory).rglob("*") if path.is_file()]
        holds(any(path.suffix == ".segment" for path in files), "the segments are among the files")
        equal([path for path in files if contains(path, SECRET.encode())], [], "files with the secret")


def contains(path: Path, text: bytes) -> bool:
    try:
        return text in searchable_bytes(path)
    except FileNotFoundError:
        return False


def main() -> int:
    suite = Suite()
    with Cluster(PORT, suite=suite) as cluster, tempfile.TemporaryDirectory() as directory:
        site = Site(cluster, Path(directory))
        try:
            for part in (check_alerts, check_edits, check_sinks, check_guards):
                part(suite, site)
        finally:
            site.end()
    return int(suite.finish())


if __name__ == "__main__":
    sys.exit(main())
