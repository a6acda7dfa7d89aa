"""ClickHouse's engine on a loopback port: .build/clickhouse/bin/python -I clickhouse_engine.py DIRECTORY PORT.

chDB has no server. This one runs the body of each POST as SQL, and stays alive between statements, so that
ClickHouse merges and deletes parts in the background.
"""

import sys
from http.server import BaseHTTPRequestHandler, HTTPServer
from unittest.mock import Mock

# chDB 3 imports Arrow, which only its data frames use.
sys.modules["pyarrow"] = Mock()

from chdb.session import Session


class Handler(BaseHTTPRequestHandler):
    def do_POST(self) -> None:
        statements: str = self.rfile.read(int(self.headers["Content-Length"])).decode()
        try:
            status, body = 200, session.query(statements, "TabSeparated").bytes()
        except RuntimeError as error:
            status, body = 500, str(error).encode()
        self.send_response(status)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *_: object) -> None:
        """Errors are in the responses."""


if __name__ == "__main__":
    # In a directory that it finds without databases, chDB 3 never ends a DROP … SYNC.
    with Session(sys.argv[1]) as first:
        first.query("CREATE DATABASE unused")
    session: Session = Session(sys.argv[1])
    # chDB waits for mutations by default; a server does not.
    session.query("SET mutations_sync = 0")
    with HTTPServer(("127.0.0.1", int(sys.argv[2])), Handler) as server:
        print("ready", flush=True)
        server.serve_forever()
