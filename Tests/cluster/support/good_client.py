"""The client that attacks (attacks.py) must not keep from its work, and how long its requests take."""

import contextlib
import json
import os
import time

from support import attacks
from support.harness import until
from support.wire import CREATE, JSON_TYPE, Closed, Connection, ask, bearer, event


class Host:
    """What the host of this machine does with its processors."""

    def __init__(self):
        self.file = os.open("/proc/stat", os.O_RDONLY)

    def taken(self):
        """Milliseconds in which processors had work here and were others', in steps of 10."""
        return 1000 * int(os.pread(self.file, 256, 0).split()[8]) // os.sysconf("SC_CLK_TCK")


class Latencies:
    """Seconds of requests, one after the other, sorted; and of those during which the host took no processor."""

    def __init__(self, pairs):
        self.pairs = sorted(pairs)
        self.all = [seconds for seconds, _ in self.pairs]
        self.undisturbed = [seconds for seconds, taken in self.pairs if not taken]

    def __add__(self, other):
        return Latencies(self.pairs + other.pairs)


def at(values, share):
    return values[min(len(values) - 1, int(len(values) * share))]


class GoodClient:
    """Posts one event after the other, each on the connection before where that is open."""

    def __init__(self, port, token, context=None):
        self.port = port
        self.token = token
        self.context = context
        self.posted = 0
        self.sent_in_bulk = 0
        self.connection = None

    def post(self):
        body = json.dumps(event(f"good-{self.posted}", token=self.token)).encode()
        for _ in range(20):
            try:
                if self.connection is None:
                    self.connection = Connection(self.port, timeout=60)
                    if self.context:
                        self.connection.socket = self.context.wrap_socket(
                            self.connection.socket, server_hostname="localhost")
                answer = self.connection.ask("POST", CREATE, body, JSON_TYPE)
            except (OSError, Closed):
                # Its idle connection was the one to go; what was sent may be sent again.
                self.connection = None
                continue
            # The disk may be somebody else's for a while; to repeat the post is safe.
            if answer.status == 503:
                continue
            assert answer.status == 200, f"the good client's event: {answer.body[:300]}"
            self.posted += 1
            return
        raise AssertionError("twenty connections in a row were closed")

    def post_in_bulk(self):
        """A bulk request, again where there was no room for it."""
        self.sent_in_bulk += 1
        line = json.dumps(event(f"good-bulk-{self.sent_in_bulk}")).encode()
        headers = bearer(self.token) + attacks.NDJSON

        def is_taken():
            with contextlib.suppress(OSError, Closed):
                answer = ask(self.port, "POST", "/v1/events", line, headers, 20)
                return answer.status == 200 and answer.lines[0]["code"] == 200
            return False
        until(is_taken, 60, "a bulk request is taken")

    def latencies(self, seconds):
        """Of one request after the other."""
        found = []
        host = Host()
        end = time.monotonic() + seconds
        while time.monotonic() < end or len(found) < 5:
            before = host.taken()
            start = time.monotonic()
            self.post()
            found.append((time.monotonic() - start, host.taken() - before))
        os.close(host.file)
        return Latencies(found)
