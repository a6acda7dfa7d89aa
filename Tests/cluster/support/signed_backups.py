"""Backups that a checkpoint covers, and backups that something else overtakes."""

import contextlib
import http.server
import threading
from collections.abc import Callable, Iterator

from support.cluster import TIMEOUT, Cluster
from support.dated_backups import undated
from support.harness import until
from support.program import Done

FREQUENT_CHECKPOINTS = ("--checkpoint-every-s", "1")


def back_up(cluster: Cluster, name: str, *flags: str) -> Done:
    """Waits until a checkpoint covers all events, then makes a backup in the cluster's directory."""
    end = cluster.status()["next_sequence"]

    def is_signed() -> bool:
        response = cluster.ask("GET", "/tlog/checkpoint")
        return bool(response.status == 200 and int(response.body.split(b"\n")[1]) >= end)

    until(is_signed, TIMEOUT, "a checkpoint has all events", 0.1)
    path = cluster.directory / name
    return cluster.run("backup", path if "--keep" in flags else undated(path), *flags)


@contextlib.contextmanager
def proxy(cluster: Cluster, before_manifest: Callable[[], object]) -> Iterator[str]:
    """A proxy for the cluster that calls `before_manifest` before the first request for a manifest."""
    pending = [before_manifest]

    class Handler(http.server.BaseHTTPRequestHandler):
        protocol_version = "HTTP/1.1"

        def do_GET(self) -> None:
            if "piece=manifest" in self.path and pending:
                pending.pop()()
            response = cluster.ask(self.command, self.path)
            self.send_response(response.status)
            self.send_header("Preference-Applied", "handling=strict")
            if response.status != 204:
                self.send_header("Content-Length", str(len(response.body)))
            self.end_headers()
            self.wfile.write(response.body)

        def do_POST(self) -> None:
            self.do_GET()

        def log_message(self, *_: object) -> None:
            pass

    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        try:
            yield f"http://127.0.0.1:{server.server_port}"
        finally:
            server.shutdown()
