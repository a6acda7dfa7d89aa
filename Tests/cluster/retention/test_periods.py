"""A removal makes an answer warn only if it may touch that answer's period."""

import time

from support.wire import event

READS = [
    ("search",), ("search", "--count"), ("report",), ("replay",), ("export",),
    ("export", "--revisions", "newest"), ("export", "--revisions", "history", "--format", "csv"),
]


def post(server, *names, **more):
    now = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(server.clock.now()))
    server.append(event(name, application="planox2", start_time=now, stop_time=now, **more) for name in names)


def warns(server, *words):
    said = server.run(*words).output
    return any(word in said for word in ("warning", "INCOMPLETE", "expired or"))


def test_only_removals_within_the_period_are_warnings(start_cluster):
    server = start_cluster(serve=True, fake_clock=True)
    post(server, "expired")
    server.advance(300)
    post(server, "erased", "revised")
    post(server, "revised", notes=["corrected"])
    server.run("erase", "erased", "--reason", "request", "--wait")
    server.advance(100)
    post(server, "new", "other")
    for policy in ("latest", "expire:365"):
        server.run("compact", "--policy", policy, "--wait")
    for words in READS:
        assert not warns(server, *words, "--since", "7d"), words
        assert warns(server, *words, "--since", "500d"), words
    assert not warns(server, "search", "--query", "started:>-7d") and not warns(server, "scripts")
    server.run("erase", "other", "--reason", "request")
    assert "0 compacted, 1 erased" in server.run("export", "--since", "7d", "--format", "csv").stdout
