"""Runs a command through a relay that acts between its bulk posts."""

import http.client
import signal
import threading
from collections.abc import Callable
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

from support.cluster import TIMEOUT, Cluster
from support.ports import allocate


def run_with_relay(server: Cluster, words: list[str], before_write: Callable[[int], bool]) -> None:
    """Calls `before_write` with the number of bulk posts so far, ahead of each of them and of the
    record of a recovery. If it returns False, the command is killed there."""
    count = 0
    failures: list[Exception] = []

    def goes_on() -> bool:
        try:
            return before_write(count)
        except Exception as failure:  # noqa: BLE001
            failures.append(failure)
            return False

    class Handler(BaseHTTPRequestHandler):
        protocol_version = "HTTP/1.1"

        def relay(self) -> None:
            nonlocal count
            body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
            is_post = self.path.partition("?")[0] == "/v1/events" and bool(body.strip())
            if (is_post or self.path == "/v1/cluster/recoveries") and not goes_on():
                command.end(signal.SIGKILL)
                self.close_connection = True
                return
            count += is_post
            gateway = http.client.HTTPConnection("127.0.0.1", server.port, timeout=TIMEOUT)
            gateway.request(self.command, self.path, body, dict(self.headers))
            response = gateway.getresponse()
            content = response.read()
            gateway.close()
            self.send_response_only(response.status)
            for name, value in response.getheaders():
                if name.lower() not in ("content-length", "transfer-encoding"):
                    self.send_header(name, value)
            self.send_header("Content-Length", str(len(content)))
            self.end_headers()
            self.wfile.write(content)

        do_GET = do_POST = do_DELETE = relay

    with ThreadingHTTPServer(("127.0.0.1", allocate(1)), Handler) as relay:
        with server.spawn(*words, "--to", f"http://127.0.0.1:{relay.server_port}") as command:
            threading.Thread(target=relay.serve_forever, args=(0.02,), daemon=True).start()
            command.wait()
        relay.shutdown()
    if failures:
        raise failures[0]
