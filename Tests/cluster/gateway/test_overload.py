"""When bulk uploads fill the gateway's memory, they go on and a newcomer gets `not-ready`."""

import contextlib
import http.client
import select

from support.harness import until
from support.wire import Connection, bearer, event, json_lines, request_bytes

BODY_BYTES = 16 << 20
PIECE_BYTES = 16 << 10
NDJSON = [("Content-Type", "application/x-ndjson")]


class Upload:
    """A bulk post of the greatest size, whose head is sent."""

    def __init__(self, connection: Connection, token: str, name: str) -> None:
        self.connection = connection
        self.rest = memoryview(json_lines([event(name, application="planox2")]).ljust(BODY_BYTES, b"\n"))
        head = request_bytes("POST", "/v1/events", headers=[*bearer(token), *NDJSON, ("Expect", "100-continue")])
        connection.send(head.replace(b"Length: 0", b"Length: %d" % BODY_BYTES))
        connection.more()
        self.is_admitted = connection.input.startswith(b"HTTP/1.1 100")

    def send(self, count: int) -> None:
        self.connection.send(self.rest[:count])
        self.rest = self.rest[count:]


def test_admitted_uploads_are_closed_only_once_they_stall(server):
    uploads: list[Upload] = []
    with contextlib.ExitStack() as stack:

        def begin() -> Upload:
            return Upload(stack.enter_context(Connection(server.port)), server.admin_token, f"run-{len(uploads)}")

        while (newcomer := begin()).is_admitted:
            uploads.append(newcomer)
            assert len(uploads) < 20, "every upload is admitted"
            for upload in uploads:
                upload.send(PIECE_BYTES)
        refusal = newcomer.connection.answer()
        assert (refusal.status, refusal.header("retry-after"), refusal.json["title"]) == (503, "1", "not-ready")

        # This client reads only after it has sent everything.
        blocking = stack.enter_context(contextlib.closing(http.client.HTTPConnection("127.0.0.1", server.port)))
        blocking.request("POST", "/v1/events", newcomer.rest, dict(bearer(server.admin_token) + NDJSON))
        assert blocking.getresponse().status == 503

        *steady, stalled = uploads

        def is_admitted() -> bool:
            for upload in steady:
                upload.send(PIECE_BYTES)
            return begin().is_admitted

        server.append([event("small", application="planox2")])
        until(is_admitted, 60, "the stalled upload makes room", pause=0.25)
        assert stalled.connection.rest().count(b"HTTP/1.1") == 1, "it is closed without a response"
        assert select.select([upload.connection.socket for upload in steady], [], [], 0)[0] == []
        steady[0].send(BODY_BYTES)
        assert steady[0].connection.answer().status == 200
