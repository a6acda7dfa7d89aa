"""A proxy that cuts each response short."""

import socket
import threading
from contextlib import contextmanager, suppress


@contextmanager
def cutting_proxy(port, limit):
    """Passes one request of each connection on, and `limit` bytes back. Gives its port and the requests."""
    requests = []

    def serve():
        with suppress(OSError):
            while True:
                with (
                    listener.accept()[0] as client,
                    socket.create_connection(("127.0.0.1", port)) as upstream,
                ):
                    request = b""
                    while b"\r\n\r\n" not in request and (part := client.recv(65_536)):
                        request += part
                    requests.append(request)
                    upstream.sendall(request.replace(b"\r\n\r\n", b"\r\nConnection: close\r\n\r\n"))
                    with upstream.makefile("rb") as response:
                        client.sendall(response.read(limit))

    with socket.create_server(("127.0.0.1", 0)) as listener:
        thread = threading.Thread(target=serve, daemon=True)
        thread.start()
        try:
            yield listener.getsockname()[1], requests
        finally:
            listener.shutdown(socket.SHUT_RDWR)
            thread.join(60)
