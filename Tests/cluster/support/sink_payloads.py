"""Captures what each kind of sink sends for the first events of a store, as JSON values.

Events are returned one by one, because it depends on timing how many share a request.
"""

import base64
import contextlib
import hmac
import json
import re
import socketserver
import struct
import threading
from collections.abc import Callable, Iterator
from http.server import BaseHTTPRequestHandler

from support.cluster import TIMEOUT
from support.harness import until
from support.stores import Json, RecordedStore

EVENT_COUNT = 30
WEBHOOK_KEY = bytes(range(32))
SECRETS = {
    "webhook": "whsec_" + base64.b64encode(WEBHOOK_KEY).decode(),
    "splunk": "a-token",
    "otlp": "X-Key: a-key",
    "syslog": "",
}
# By name: the kind, and further flags of `daybook sink create`.
SINKS = {
    "webhook": ("webhook",),
    "webhook-batch": ("webhook", "--batch", "--without-notes"),
    "splunk": ("splunk",),
    "otlp": ("otlp",),
    "syslog": ("syslog",),
}
# The other headers change with time, port or version.
STABLE_HEADERS = ("content-type", "authorization", "x-key")

Headers = dict[str, str]
Decoder = Callable[[Headers, bytes], Iterator[Json]]


def webhook_events(headers: Headers, body: bytes) -> Iterator[Json]:
    message_id = headers["webhook-id"]
    signed = f"{message_id}.{headers['webhook-timestamp']}.".encode() + body
    signature = base64.b64encode(hmac.digest(WEBHOOK_KEY, signed, "sha256")).decode()
    assert headers["webhook-signature"] == f"v1,{signature}", "the signature"
    content = json.loads(body)
    if isinstance(content, dict):
        yield {"webhook-id": message_id, "event": content}
        return
    bounds = "_".join(dict.fromkeys([content[0]["id"], content[-1]["id"]]))
    for event in content:
        yield {"webhook-id": message_id.removesuffix(bounds) + "FIRST_LAST", "event": event}


def splunk_events(_: Headers, body: bytes) -> Iterator[Json]:
    text, offset = body.decode(), 0
    while offset < len(text):
        event, offset = json.JSONDecoder().raw_decode(text, offset)
        yield {"event": event}


def read_varint(message: bytes, offset: int) -> tuple[int, int]:
    """Returns the value and the offset after it."""
    value = shift = 0
    while True:
        byte = message[offset]
        value |= (byte & 0x7F) << shift
        offset, shift = offset + 1, shift + 7
        if byte < 0x80:
            return value, offset


def protobuf_fields(message: bytes) -> dict[int, list[bytes]]:
    """The encoded values of a message by field number."""
    fields: dict[int, list[bytes]] = {}
    offset = 0
    while offset < len(message):
        key, offset = read_varint(message, offset)
        if key & 7 == 0:
            end = read_varint(message, offset)[1]
        elif key & 7 == 2:
            length, offset = read_varint(message, offset)
            end = offset + length
        else:
            end = offset + {1: 8, 5: 4}[key & 7]
        fields.setdefault(key >> 3, []).append(message[offset:end])
        offset = end
    return fields


def otlp_attributes(pairs: list[bytes]) -> Json:
    """Strings as they are, integers and doubles as numbers."""
    attributes: Json = {}
    for pair in map(protobuf_fields, pairs):
        value = protobuf_fields(pair[2][0])
        name = pair[1][0].decode()
        if 4 in value:
            attributes[name] = struct.unpack("<d", value[4][0])[0]
        else:
            attributes[name] = value[1][0].decode() if 1 in value else read_varint(value[3][0], 0)[0]
    return attributes


def otlp_events(_: Headers, body: bytes) -> Iterator[Json]:
    """Log records in the order of the log; a request groups them by resource."""
    events: list[Json] = []
    for group in map(protobuf_fields, protobuf_fields(body)[1]):
        resource = otlp_attributes(protobuf_fields(group[1][0])[1])
        logs = protobuf_fields(group[2][0])
        scope = protobuf_fields(logs[1][0])[1][0].decode()
        for record in map(protobuf_fields, logs[2]):
            attributes = otlp_attributes(record.pop(6))
            fields = {str(number): values[0].hex() for number, values in record.items()}
            events.append({"resource": resource, "scope": scope, "attributes": attributes, "fields": fields})
    yield from sorted(events, key=lambda event: event["attributes"]["daybook.sequence"])


def syslog_events(stream: bytes) -> Iterator[Json]:
    """Messages with octet counting. An incomplete last one is left out; it is sent again."""
    offset = 0
    while length := re.compile(rb"(\d+) ").match(stream, offset):
        offset = length.end() + int(length[1])
        if offset > len(stream):
            return
        *header, row = stream[length.end() : offset].decode().split(" ", 7)
        yield {"header": " ".join(header), "event": json.loads(row)}


DECODERS: dict[str, Decoder] = {"webhook": webhook_events, "splunk": splunk_events, "otlp": otlp_events}


class Receiver(socketserver.ThreadingTCPServer):
    """Accepts every delivery of one sink, and keeps the first events."""

    daemon_threads = True

    def __init__(self, kind: str) -> None:
        super().__init__(("127.0.0.1", 0), SyslogHandler if kind == "syslog" else HTTPHandler)
        self.kind = kind
        self.address = f"{'tcp' if kind == 'syslog' else 'http'}://127.0.0.1:{self.server_address[1]}"
        self.events: list[Json] = []
        self.errors: list[str] = []

    def keep(self, events: Iterator[Json]) -> None:
        try:
            while len(self.events) < EVENT_COUNT and (event := next(events, None)):
                # Delivery is at least once.
                if event not in self.events:
                    self.events.append(event)
        except (AssertionError, LookupError, TypeError, ValueError) as error:
            self.errors.append(repr(error))

    def is_done(self) -> bool:
        return len(self.events) >= EVENT_COUNT or bool(self.errors)


class HTTPHandler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    server: Receiver

    def handle(self) -> None:
        with contextlib.suppress(ConnectionError):
            super().handle()

    def do_POST(self) -> None:
        headers = {name.lower(): value for name, value in self.headers.items()}
        body = self.rfile.read(int(headers["content-length"]))
        request = {"path": self.path, **{name: headers[name] for name in STABLE_HEADERS if name in headers}}
        self.server.keep(request | event for event in DECODERS[self.server.kind](headers, body))
        self.send_response(200)
        self.send_header("Content-Length", "0")
        self.end_headers()

    def log_message(self, *_: object) -> None:
        pass


class SyslogHandler(socketserver.StreamRequestHandler):
    server: Receiver

    def handle(self) -> None:
        with contextlib.suppress(ConnectionError):
            self.server.keep(syslog_events(self.rfile.read()))


def capture(store: RecordedStore) -> dict[str, list[Json]]:
    """Creates a sink of each kind, waits for its first events, and deletes it."""
    receivers: dict[str, Receiver] = {}
    with contextlib.ExitStack() as cleanup:
        for name, (kind, *flags) in SINKS.items():
            receiver = receivers[name] = cleanup.enter_context(Receiver(kind))
            threading.Thread(target=receiver.serve_forever, args=(0.05,), daemon=True).start()
            cleanup.callback(receiver.shutdown)
            (store.sink_secrets / name).write_text(f"127.0.0.1\n{SECRETS[kind]}\n", encoding="utf-8")
            selection = ("--from", "0", "--administration")
            store.run("sink", "create", name, receiver.address, "--kind", kind, *selection, *flags)
            cleanup.callback(store.run, "sink", "delete", name)
        for name, receiver in receivers.items():
            until(receiver.is_done, TIMEOUT, f"the sink {name} delivers")
            assert receiver.errors == [], f"unreadable deliveries of {name}"
    return {name: receiver.events for name, receiver in receivers.items()}
