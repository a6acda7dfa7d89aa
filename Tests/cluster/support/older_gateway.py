"""A proxy that makes a gateway look like those up to release 0.2, which ignore a post's query and name no log."""

import contextlib
import http.server
import threading
from collections.abc import Iterator

from support.ports import allocate
from support.program import HANG_SECONDS
from support.wire import ask


@contextlib.contextmanager
def older_gateway(target: int) -> Iterator[str]:
    """The URL of such a proxy for the gateway at port `target`."""

    class Handler(http.server.BaseHTTPRequestHandler):
        def do_POST(self) -> None:
            body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
            headers = [
                ("Authorization", self.headers["Authorization"]),
                ("Content-Type", "application/x-ndjson"),
            ]
            response = ask(target, self.command, self.path.split("?")[0], body, headers, HANG_SECONDS)
            self.send_response(response.status)
            self.send_header("Content-Length", str(len(response.body)))
            self.end_headers()
            self.wfile.write(response.body)

        do_GET = do_POST

        def log_message(self, *_: object) -> None:
            pass

    with http.server.ThreadingHTTPServer(("127.0.0.1", allocate(1)), Handler) as proxy:
        threading.Thread(target=proxy.serve_forever, daemon=True).start()
        try:
            yield f"http://127.0.0.1:{proxy.server_port}"
        finally:
            proxy.shutdown()
