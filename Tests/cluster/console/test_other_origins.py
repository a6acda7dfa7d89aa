"""Web pages post from Chromium, with the headers that their frameworks add."""

import contextlib
import functools
import http.server
import threading

import pytest
from support.ports import allocate
from support.wire import CREATE, event

POST = """async ([url, body, options]) => {
  try {
    const headers = { "Content-Type": "application/json", ...options.headers };
    const response = await fetch(url, { method: "POST", ...options, headers, body: JSON.stringify(body) });
    if (response.type === "opaque") return ["opaque"];
    return [(await response.json()).status, response.headers.get("Daybook-Log") !== null];
  } catch (error) {
    return [error.name];
  }
}"""
ADDED = {"X-Requested-With": "XMLHttpRequest", "X-CSRF-Token": "a", "Cache-Control": "no-cache", "tracestate": "a=b"}
OPTIONS = ({}, {"headers": ADDED}, {"headers": ADDED | {"Authorization": "Basic eDp5"}, "credentials": "include"})


@contextlib.contextmanager
def web_site(directory):
    handler = functools.partial(http.server.SimpleHTTPRequestHandler, directory=directory)
    with http.server.ThreadingHTTPServer(("127.0.0.1", allocate(1)), handler) as site:
        threading.Thread(target=site.serve_forever).start()
        try:
            yield f"http://127.0.0.1:{site.server_port}"
        finally:
            site.shutdown()


@pytest.fixture
def post_from(browsing, start_cluster, tmp_path):
    """Posts from the allowed origin, or from another. Returns what the page saw, and the recorded ids."""
    with web_site(tmp_path) as allowed, web_site(tmp_path) as other, browsing.page() as page:
        flags = ("--allowed-origin", allowed)
        server = start_cluster(serve=True, gateway_flags=flags, token_flags=("--application", "planox2"))

        def post(is_allowed, unique_id, options, path=CREATE):
            page.goto(allowed if is_allowed else other)
            seen = page.evaluate(POST, [server.url + path, event(unique_id, token=server.token), options])
            return seen, unique_id in [row["unique_id"] for row in server.replay()]

        yield post


def test_an_allowed_page_posts_with_any_header(post_from):
    for number, options in enumerate(OPTIONS):
        assert post_from(True, f"run-{number}", options) == (["action-successful", True], True)
    for path, options in ((CREATE + ".json", {}), (CREATE, {"method": "PATCH"})):
        assert post_from(True, "astray", options, path) == (["route-non-existent", True], False)


def test_another_page_cannot_post(post_from):
    for options in OPTIONS:
        assert post_from(False, "run", options) == (["TypeError"], False)
    # These need no preflight.
    for kind in ("text/plain", "text/plain; application/json", "application/json"):
        assert post_from(False, "run", {"mode": "no-cors", "headers": {"Content-Type": kind}}) == (["opaque"], False)
