"""Clients of others, unmodified: nginx in front, curl, Python's requests, node's fetch, wrk, and Chromium."""

import base64
import contextlib
import http.client
import json
import os
import re
import signal
import subprocess
import sys
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import pytest
from support.harness import require, until
from support.nginx import nginx
from support.ports import allocate
from support.wire import CREATE, ask, bearer, event, json_lines

OPTIONS = {
    "serve": True,
    "flags": ("--trusted-proxy", "127.0.0.1", "--requests-per-second-per-address", "off"),
    "token_flags": ("--application", "planox2", "--permission", "*"),
}
pytestmark = pytest.mark.cluster(**OPTIONS)
NDJSON = [("Content-Type", "application/x-ndjson")]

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


def run(program, *words, stdin=""):
    command = [require(program), *words]
    done = subprocess.run(command, input=stdin, capture_output=True, text=True, timeout=120, check=False)
    assert done.returncode == 0, f"{program}: {done.stdout[-500:]}{done.stderr[-500:]}"
    return done.stdout


def accepted(cluster):
    text = ask(cluster.port, "GET", "/metrics").body.decode()
    return int(re.search(r"^daybook_gateway_connections_accepted_total (\d+)", text, re.MULTILINE)[1])


class EachClient:
    """The fixture `url` says where they go."""

    def test_curl_posts_logs_in_replays_and_follows(self, cluster, url):
        body = json.dumps(event("curl-1", token=cluster.token))
        text = run(
            "curl", "-sS", "-H", "Content-Type: application/json", "-d", "@-", url + CREATE, stdin=body
        )
        assert json.loads(text)["code"] == 200, text
        login = base64.b64encode(b'{"email":"x@example.com","password":"p","application":"planox2"}').decode()
        flags = ("-sS", "-H", "Content-Type: text/plain", "--data-binary", "@-")
        text = run("curl", *flags, url + "/api/v1/sessions/create", stdin=login)
        assert json.loads(text)["status"] == "email-not-found"
        token = ("-H", f"Authorization: Bearer {cluster.token}")
        assert "curl-1" in run("curl", "-sS", *token, url + "/v1/events")

        command = ["curl", "-sSN", "--max-time", "120", *token, url + "/v1/events?follow=true"]
        with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as follower:
            try:
                assert json.loads(follower.stdout.readline())["unique_id"]
                assert cluster.post("while-open").status == 200
                assert any(json.loads(line)["unique_id"] == "while-open" for line in follower.stdout)
            finally:
                follower.kill()

    def test_the_fetch_of_node_posts_and_follows(self, cluster, scratch, url):
        (script := scratch / "fetch.mjs").write_text(FETCH)
        run("node", script, url, cluster.token)

    def test_python_requests_posts_and_follows(self, cluster, url):
        pytest.importorskip("requests")
        run(sys.executable, "-c", REQUESTS, url, cluster.token)

    def test_wrk_meets_no_error_in_a_second_of_load(self, url):
        report = run("wrk", "-t1", "-c8", "-d1s", "--timeout", "60s", url + "/health/live")
        assert "Requests/sec" in report
        assert "Non-2xx" not in report
        assert "Socket errors" not in report


class TestDirectly(EachClient):
    @pytest.fixture
    def url(self, cluster):
        return cluster.url


@pytest.fixture(scope="class")
def proxy_port(cluster, scratch):
    port = allocate(1)
    # Started by root, nginx buffers large bodies there as another user.
    scratch.chmod(0o711)
    with nginx(scratch, port, cluster.port):
        yield port


class TestBehindNginx(EachClient):
    @pytest.fixture
    def url(self, proxy_port):
        return f"http://127.0.0.1:{proxy_port}"

    @pytest.fixture
    def connection(self, proxy_port):
        with contextlib.closing(
            http.client.HTTPConnection("127.0.0.1", proxy_port, timeout=60)
        ) as connection:
            yield connection

    def test_nginx_keeps_its_connections_to_the_gateway(self, cluster, connection):
        before = accepted(cluster)
        for number in range(50):
            body = json.dumps(event(f"kept-{number}", token=cluster.token))
            connection.request("POST", CREATE, body, {"Content-Type": "application/json"})
            response = connection.getresponse()
            text = response.read()
            assert response.status == 200, text
        assert accepted(cluster) - before < 10

    def test_a_chunked_bulk_post_is_answered_in_order(self, cluster, connection):
        ids = [f"chunked-{number}" for number in range(500)]
        chunks = (json_lines([event(unique_id)]) for unique_id in ids)
        connection.request(
            "POST", "/v1/events", chunks, dict(bearer(cluster.token) + NDJSON), encode_chunked=True
        )
        lines = connection.getresponse().read().splitlines()
        assert [json.loads(line)["data"]["unique_id"] for line in lines] == ids

    def test_a_bulk_post_of_3_mb_goes_through(self, cluster, proxy_port):
        body = json_lines([event(f"large-{number}", notes=["n" * 30_000]) for number in range(100)])
        assert len(body) > 3_000_000
        response = ask(proxy_port, "POST", "/v1/events?strict=true", body, bearer(cluster.token) + NDJSON)
        assert response.status == 200
        assert [line["code"] for line in response.lines] == [200] * 100

    def test_refusals_and_their_request_ids_come_through_unchanged(self, proxy_port):
        response = ask(proxy_port, "POST", "/api/v1/nothing/x", b"{}", [("X-Request-Id", "through")])
        assert response.status == 500
        assert response.json["request_id"] == response.header("x-request-id") == "through"
        assert ask(proxy_port, "GET", "/v1/events").status == 401


@contextlib.contextmanager
def kept_awake(cluster):
    is_over = threading.Event()

    def keep_asking():
        while not is_over.is_set():
            ask(cluster.port, "GET", "/health/live")

    other = threading.Thread(target=keep_asking)
    other.start()
    try:
        yield
    finally:
        is_over.set()
        other.join()


def test_a_replay_alone_is_not_slower_than_beside_others(cluster):
    """Nobody else keeps the gateway awake: each page is to be asked for when the one before is taken."""
    # Pages as long as they get, for an entry of the log is never split.
    for number in range(8):
        cluster.append(
            [event(f"long-{number}-{place}", notes=["n" * 400]) for place in range(4000)], cluster.token
        )

    def seconds():
        flags = (
            "-sS",
            "-o",
            "/dev/null",
            "-w",
            "%{time_total}",
            "-H",
            f"Authorization: Bearer {cluster.token}",
        )
        return float(run("curl", *flags, cluster.url + "/v1/events"))

    # Other work only adds time, so the best of more turns is closer to the truth on both sides.
    alone, beside = [], []
    while len(alone) < 3 or (len(alone) < 20 and min(alone) >= 3 * min(beside)):
        alone.append(seconds())
        with kept_awake(cluster):
            beside.append(seconds())
    assert min(alone) < 3 * min(beside)


class Page(BaseHTTPRequestHandler):
    """Serves the server's `page`, and keeps what each visit found in its `found`, by origin."""

    def do_GET(self):
        self.send_response(200)
        self.send_header("Content-Type", "text/html")
        self.end_headers()
        self.wfile.write(self.server.page.encode())

    def do_POST(self):
        body = self.rfile.read(int(self.headers["Content-Length"]))
        self.server.found[self.headers["Origin"]] = json.loads(body)
        self.send_response(204)
        self.end_headers()

    def log_message(self, *_):
        pass


@pytest.fixture
def site(start_cluster):
    """An application's own server. The gateway allows it under the name 127.0.0.1."""
    require("chromium")
    with ThreadingHTTPServer(("127.0.0.1", allocate(1)), Page) as site:
        cluster = start_cluster(
            **OPTIONS, gateway_flags=("--allowed-origin", f"http://127.0.0.1:{site.server_port}")
        )
        user = {"email": "page@example.com", "password": "correct horse", "records": ["employee"]}
        cluster.call("POST", "/api/v1/users/create", user)
        site.page, site.found = PAGE.replace("BASE", cluster.url).replace("TOKEN", cluster.token), {}
        threading.Thread(target=site.serve_forever, args=(0.05,), daemon=True).start()
        yield site
        site.shutdown()


@pytest.mark.parametrize(
    ("host", "expected"),
    [
        (
            "127.0.0.1",
            {"post": "action-successful", "named": True, "bulk": 200, "stream": "page-2", "refusal": 401},
        ),
        ("localhost", {"error": "TypeError"}),
    ],
    ids=["allowed", "other"],
)
def test_a_page_in_chromium_works_only_from_an_allowed_origin(site, scratch, host, expected):
    origin = f"http://{host}:{site.server_port}"
    command = [
        *(
            "chromium",
            "--headless=new",
            "--no-sandbox",
            "--disable-gpu",
            f"--user-data-dir={scratch}/profile",
        ),
        # The browser reaches nothing but this machine.
        *("--no-proxy-server", "--disable-background-networking"),
        "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE localhost, EXCLUDE 127.0.0.1",
        origin + "/",
    ]
    quiet = {"stdout": subprocess.DEVNULL, "stderr": subprocess.DEVNULL}
    environment = {**os.environ, "TMPDIR": str(scratch)}
    with subprocess.Popen(command, env=environment, start_new_session=True, **quiet) as browser:
        try:
            until(lambda: origin in site.found, 120, "the page has reported")
        finally:
            # With its children, which would go on writing to the profile.
            os.killpg(browser.pid, signal.SIGKILL)
    assert site.found[origin] == expected
