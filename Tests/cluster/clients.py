#!/usr/bin/env python3
"""Clients of others, unmodified: nginx in front, curl, Python's requests, node's fetch, wrk, a page in
Chromium. What is not installed is skipped, said by name, and counted."""

import base64
import http.client
import importlib.util
import json
import os
import shutil
import subprocess
import sys
import tempfile
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

from support.harness import Daybook, Skip, Suite, is_ready, require, until
from support.nginx import nginx
from support.ports import allocate
from support.wire import CREATE, ask, bearer, equal, event, holds, json_lines, post

PORT = allocate(10)
PROXY_PORT = PORT + 1
PAGE_PORT = PORT + 2

FETCH = """
const [base, token] = process.argv.slice(2);
const check = (what, holds) => { if (!holds) { console.error(what); process.exit(1); } };
const answer = await fetch(base + '/api/v1/audit_events_fmp/create', { method: 'POST',
  headers: { 'Content-Type': 'application/json' },
  body: JSON.stringify({ unique_id: 'fetch-1', script_name: 's', host_name: 'h', file_name: 'f',
                         start_time: '2026-11-24', token }) });
check('post', (await answer.json()).status === 'action-successful');
check('request id', answer.headers.get('x-request-id'));
const bulk = await fetch(base + '/v1/events', { method: 'POST', duplex: 'half',
  headers: { 'Content-Type': 'application/x-ndjson', Authorization: 'Bearer ' + token },
  body: new ReadableStream({ start(stream) {
    for (let i = 0; i < 20; i++)
      stream.enqueue(new TextEncoder().encode(JSON.stringify({ unique_id: 'fetch-b' + i,
        script_name: 's', host_name: 'h', file_name: 'f', start_time: '2026-11-24' }) + '\\n'));
    stream.close(); } }) });
check('bulk', (await bulk.text()).trim().split('\\n').every(line => JSON.parse(line).code === 200));
const ended = new AbortController();
const stream = await fetch(base + '/v1/events?follow=true',
  { headers: { Authorization: 'Bearer ' + token }, signal: ended.signal });
const chunk = await stream.body.getReader().read();
check('stream', chunk.value.length > 0);
ended.abort();
const refused = await fetch(base + '/v1/events');
check('401', refused.status === 401 && (await refused.json()).status === 401);
process.exit(0);
"""

# A page of an application's own server, which posts what came of it back there.
PAGE = """<!doctype html><title>Orders</title><script type="module">
const [base, token] = ['BASE', 'TOKEN'];
const found = {};
const event = id => JSON.stringify({ unique_id: id, script_name: 's', host_name: 'h', file_name: 'f',
                                     start_time: '2026-11-24' });
const bearer = { Authorization: 'Bearer ' + token };
try {
  const login = await fetch(base + '/api/v1/sessions/create', { method: 'POST',
    body: btoa(JSON.stringify({ email: 'page@example.com', password: 'correct horse',
                                application: 'planox2' })) });
  const session = (await login.json()).data.token;
  const posted = await fetch(base + '/api/v1/audit_events_fmp/create', { method: 'POST',
    headers: { 'Content-Type': 'application/json' },
    body: JSON.stringify({ ...JSON.parse(event('page-1')), token: session }) });
  found.post = (await posted.json()).status;
  found.named = posted.headers.get('x-request-id') !== null;
  const bulk = await fetch(base + '/v1/events', { method: 'POST', body: event('page-2'),
    headers: { ...bearer, 'Content-Type': 'application/x-ndjson' } });
  found.bulk = JSON.parse(await bulk.text()).code;
  const ended = new AbortController();
  const stream = await fetch(base + '/v1/events?follow=true&unique_id=page-2',
                             { headers: bearer, signal: ended.signal });
  const chunk = await stream.body.getReader().read();
  found.stream = JSON.parse(new TextDecoder().decode(chunk.value)).unique_id;
  ended.abort();
  found.refusal = (await fetch(base + '/v1/events')).status;
} catch (error) { found.error = error.name; }
await fetch('/found', { method: 'POST', body: JSON.stringify(found) });
</script>"""

REQUESTS = """
import json, sys, requests
base, token = sys.argv[1:]
event = dict(unique_id="requests-1", script_name="s", host_name="h", file_name="f",
             start_time="2026-11-24", token=token)
session = requests.Session()
assert session.post(base + "/api/v1/audit_events_fmp/create", json=event).json()["code"] == 200
lines = (json.dumps(dict(event, unique_id=f"requests-b{n}")).encode() + b"\\n" for n in range(20))
answer = session.post(base + "/v1/events", data=lines, headers={
    "Authorization": "Bearer " + token, "Content-Type": "application/x-ndjson"})
assert all(json.loads(line)["code"] == 200 for line in answer.iter_lines()), answer.text
with session.get(base + "/v1/events?follow=true", stream=True,
                 headers={"Authorization": "Bearer " + token}) as stream:
    assert json.loads(next(stream.iter_lines()))["unique_id"]
assert session.get(base + "/v1/events").status_code == 401
"""


class Clients:
    """The gateway and those who speak to it."""

    def __init__(self, suite, directory):
        self.suite = suite
        self.directory = directory

    def run(self, *arguments, stdin=""):
        done = subprocess.run(arguments, input=stdin, capture_output=True, text=True, timeout=60,
                              check=False)
        equal(done.returncode, 0, f"{arguments[0]}: {done.stdout[-500:]}{done.stderr[-500:]}")
        return done.stdout

    def script(self, name, text):
        path = os.path.join(self.directory, name)
        with open(path, "w", encoding="utf-8") as file:
            file.write(text)
        return path


def check_each(clients, port, token, where):
    base = f"http://127.0.0.1:{port}"
    with clients.suite.check(f"curl: posts, a sensitive route, a replay, a stream; {where}"):
        body = json.dumps(event(f"curl-{port}", token=token))
        answer = clients.run("curl", "-sS", "-H", "Content-Type: application/json", "-d", "@-",
                             base + CREATE, stdin=body)
        equal(json.loads(answer)["code"], 200, answer)
        login = base64.b64encode(b'{"email":"x@example.com","password":"p",'
                                 b'"application":"planox2"}').decode()
        answer = clients.run("curl", "-sS", "-H", "Content-Type: text/plain", "--data-binary", "@-",
                             base + "/api/v1/sessions/create", stdin=login)
        equal(json.loads(answer)["status"], "email-not-found", answer)
        rows = clients.run("curl", "-sS", "-H", f"Authorization: Bearer {token}",
                           base + "/v1/events")
        holds(f"curl-{port}" in rows, "the event is replayed")
        check_stream(clients, base, token)
    with clients.suite.check(f"node's fetch, as a browser has it; {where}"):
        clients.run(require("node"), clients.script("fetch.mjs", FETCH), base, token)
    with clients.suite.check(f"Python's requests; {where}"):
        if importlib.util.find_spec("requests") is None:
            raise Skip("the Python package requests is not installed")
        clients.run(sys.executable, clients.script("client.py", REQUESTS), base, token)
    with clients.suite.check(f"wrk: no error in a second of load; {where}"):
        said = clients.run(require("wrk"), "-t1", "-c8", "-d1s", "--timeout", "60s", base + "/health/live")
        holds("Requests/sec" in said and "Non-2xx" not in said and "Socket errors" not in said,
              said)


def check_stream(clients, base, token):
    """A followed replay shows what is recorded while it is open."""
    with subprocess.Popen(
            ["curl", "-sSN", "-H", f"Authorization: Bearer {token}",
             base + "/v1/events?follow=true"], stdout=subprocess.PIPE, text=True) as follower:
        try:
            holds(json.loads(follower.stdout.readline())["unique_id"], "the first row")
            name = "while-open-" + base[-4:]
            equal(post(PORT, CREATE, event(name, token=token)).status, 200, "a post meanwhile")
            while json.loads(follower.stdout.readline())["unique_id"] != name:
                pass
        finally:
            follower.kill()


class Pages:
    """Serves the page, and keeps what each visit to it found, by the origin."""

    def __init__(self, page):
        owner = self

        class Handler(BaseHTTPRequestHandler):
            """A visit, or its outcome."""

            def do_GET(self):  # pylint: disable=invalid-name
                self.send_response(200)
                self.send_header("Content-Type", "text/html")
                self.end_headers()
                self.wfile.write(page.encode())

            def do_POST(self):  # pylint: disable=invalid-name
                owner.found[self.headers["Origin"]] = json.loads(
                    self.rfile.read(int(self.headers["Content-Length"])))
                self.send_response(204)
                self.end_headers()

            def log_message(self, *_):  # pylint: disable=arguments-differ
                pass

        self.found = {}
        self.server = ThreadingHTTPServer(("127.0.0.1", PAGE_PORT), Handler)
        threading.Thread(target=self.server.serve_forever, args=(0.05,), daemon=True).start()


def check_browser(clients, token):
    """The same page by two names: the gateway was told of one."""
    pages = Pages(PAGE.replace("BASE", f"http://127.0.0.1:{PORT}").replace("TOKEN", token))
    try:
        for host, expected in (
                ("127.0.0.1", {"post": "action-successful", "named": True, "bulk": 200,
                               "stream": "page-2", "refusal": 401}),
                ("localhost", {"error": "TypeError"})):
            origin = f"http://{host}:{PAGE_PORT}"
            with clients.suite.check(f"a page in Chromium, from {host}: {', '.join(expected)}"):
                with subprocess.Popen(
                        ["chromium", "--headless=new", "--no-sandbox", "--disable-gpu",
                         f"--user-data-dir={clients.directory}/{host}", origin + "/"],
                        stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as browser:
                    try:
                        until(lambda: origin in pages.found, 60, "the page is through")
                    finally:
                        browser.terminate()
                equal(pages.found[origin], expected, "what the page found")
    finally:
        pages.server.shutdown()
        pages.server.server_close()


def check_lone_replay(clients, token):
    """Nobody else keeps the gateway awake: each page is to be asked for when the one before is taken."""
    with clients.suite.check("a replay alone is not slower than beside others"):
        # Pages as long as they get, for an entry of the log is never split.
        for number in range(8):
            lines = json_lines([event(f"long-{number}-{place}", notes=["n" * 400])
                                for place in range(4000)])
            answer = ask(PORT, "POST", "/v1/events", lines,
                         bearer(token) + [("Content-Type", "application/x-ndjson")])
            equal(answer.status, 200, "a bulk")

        def seconds():
            return min(float(clients.run(
                "curl", "-sS", "-o", "/dev/null", "-w", "%{time_total}", "-H",
                f"Authorization: Bearer {token}", f"http://127.0.0.1:{PORT}/v1/events"))
                for _ in range(3))
        alone = seconds()
        is_over = threading.Event()

        def keep_awake():
            while not is_over.is_set():
                ask(PORT, "GET", "/health/live")
        other = threading.Thread(target=keep_awake)
        other.start()
        try:
            beside = seconds()
        finally:
            is_over.set()
            other.join()
        holds(alone < 3 * beside, f"{alone:.3f} s alone, {beside:.3f} s beside others")


def accepted():
    for line in ask(PORT, "GET", "/metrics").body.decode().splitlines():
        if line.startswith("daybook_gateway_connections_accepted_total "):
            return int(line.split()[-1])
    raise AssertionError("no count of connections")


def check_proxy(clients, token):
    suite = clients.suite
    with suite.check("nginx keeps its connections to the gateway"):
        connection = http.client.HTTPConnection("127.0.0.1", PROXY_PORT, timeout=60)
        before = accepted()
        for number in range(50):
            connection.request("POST", CREATE, json.dumps(event(f"kept-{number}", token=token)),
                               {"Content-Type": "application/json"})
            answer = connection.getresponse()
            equal(answer.status, 200, answer.read())
            answer.read()
        holds(accepted() - before < 10, f"{accepted() - before} connections for 50 requests")
    with suite.check("a bulk body in chunks goes through nginx, and its answer comes in order"):
        lines = [event(f"chunked-{number}") for number in range(500)]
        connection = http.client.HTTPConnection("127.0.0.1", PROXY_PORT, timeout=60)
        connection.request("POST", "/v1/events", iter([json_lines([line]) for line in lines]),
                           {**dict(bearer(token)), "Content-Type": "application/x-ndjson"},
                           encode_chunked=True)
        answer = connection.getresponse().read().splitlines()
        equal([json.loads(line)["data"]["unique_id"] for line in answer],
              [line["unique_id"] for line in lines], "the lines")
    with suite.check("a bulk post of 3 MB goes through nginx"):
        body = json_lines([event(f"large-{number}", notes=["n" * 30_000]) for number in range(100)])
        holds(len(body) > 3_000_000, f"only {len(body)} bytes")
        answer = ask(PROXY_PORT, "POST", "/v1/events?strict=true", body,
                     bearer(token) + [("Content-Type", "application/x-ndjson")])
        equal(answer.status, 200, "the status")
        equal([line["code"] for line in answer.lines], [200] * 100, "the lines")
    with suite.check("refusals and their names come through nginx as they are"):
        answer = ask(PROXY_PORT, "POST", "/api/v1/nothing/x", b"{}", [("X-Request-Id", "through")])
        equal((answer.status, answer.json["request_id"], answer.header("x-request-id")),
              (500, "through", "through"), "route-non-existent")
        equal(ask(PROXY_PORT, "GET", "/v1/events").status, 401, "no token")


def main():
    suite = Suite()
    with tempfile.TemporaryDirectory(prefix="daybook-clients-") as directory:
        data = os.path.join(directory, "data")
        clients = Clients(suite, directory)
        with Daybook("serve", "--data", data, "--listen", f"127.0.0.1:{PORT}", "--trusted-proxy",
                     "127.0.0.1", "--requests-per-second-per-address", "off",
                     "--allowed-origin", f"http://127.0.0.1:{PAGE_PORT}"):
            until(lambda: is_ready(PORT), 60, "the gateway is ready")
            with open(os.path.join(data, "admin-token"), encoding="utf-8") as file:
                admin = file.read().strip()
            token = post(PORT, "/api/v1/tokens/create",
                         {"token": admin, "application": "planox2",
                          "permissions": ["*"]}).json["data"]["token"]
            check_each(clients, PORT, token, "directly")
            check_lone_replay(clients, token)
            if not shutil.which("chromium"):
                suite.skip("a page in Chromium", "chromium is not installed")
            else:
                equal(post(PORT, "/api/v1/users/create",
                           {"token": admin, "email": "page@example.com",
                            "password": "correct horse", "records": ["employee"]}).status, 200,
                      "a user for the page")
                check_browser(clients, token)
            if not shutil.which("nginx"):
                suite.skip("all clients behind nginx", "nginx is not installed")
            else:
                with nginx(Path(directory), PROXY_PORT, PORT):
                    check_proxy(clients, token)
                    check_each(clients, PROXY_PORT, token, "behind nginx")
    return suite.finish()


if __name__ == "__main__":
    sys.exit(main())
