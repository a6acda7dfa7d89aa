"""Clients that mean harm. Each attack runs in a process of its own until it is ended; those of
`WITH_TOKEN` have a token that may do everything with events. `DONE` counts what it got done.
Their sleeps are their pace; no check waits by them."""

import contextlib
import gzip
import json
import multiprocessing
import os
import select
import socket
import time

from support.wire import CREATE, JSON_TYPE, bearer, event, request_bytes

MIB = 1024 * 1024
IDLE = 10_000
POST_LINE = b"POST /api/v1/audit_events_fmp/create HTTP/1.1\r\nHost: a\r\n"
JSON_LINE = b"Content-Type: application/json\r\n"
NDJSON = [("Content-Type", "application/x-ndjson")]

# Bytes of one send. The kernel lets nobody else run before it is over, which would cost the good client
# what an attacker's own machine does not.
PIECE = 65_536
# Connections opened, and bytes sent, by all attacks so far; shared with the process that starts them.
DONE = multiprocessing.RawArray("Q", 2)


def nothing(_port):
    """No attack, but a process spins: what a busy processor alone costs, which is a part of the others' figures.
    The host of a virtual machine takes away processors that are busy, for milliseconds at a time."""
    while True:
        pass


def connect(port, number=0):
    """A connection from one of many addresses, each of which has its own range of ports."""
    source = (f"127.0.0.{2 + number // 2000}", 0) if number else None
    sock = socket.create_connection(("127.0.0.1", port), timeout=5, source_address=source)
    sock.setblocking(False)
    DONE[0] += 1
    return sock


def send_all(sock, content):
    """Sends everything, however long the other end takes for it."""
    sock.settimeout(60)
    rest = memoryview(content)
    with contextlib.suppress(OSError):
        while rest:
            count = sock.send(rest[:PIECE])
            DONE[1] += count
            rest = rest[count:]
    sock.setblocking(False)


def send_together(rest):
    """Sends to each socket its bytes, to all of them at once."""
    rest = {sock: memoryview(content) for sock, content in rest.items()}
    while rest:
        _, ready, _ = select.select([], list(rest), [], 60)
        for sock in ready:
            try:
                count = sock.send(rest[sock][:PIECE])
            except OSError:
                count = len(rest[sock])
            DONE[1] += count
            rest[sock] = rest[sock][count:]
            if not rest[sock]:
                del rest[sock]


def ask(port, content):
    """Sends a request on a connection of its own, and takes what comes first of the answer."""
    with contextlib.suppress(OSError):
        with connect(port) as sock:
            send_all(sock, content)
            sock.settimeout(5)
            sock.recv(4096)


def send(sock, content):
    """Sends what the kernel takes; False when the connection is over."""
    try:
        DONE[1] += sock.send(content[:PIECE])
        return True
    except BlockingIOError:
        return True
    except OSError:
        return False


def drip(port, count, head, drop):
    """Connections that say a byte at a time, and are opened anew when they are closed."""
    open_ones = []
    while True:
        while len(open_ones) < count:
            sock = connect(port)
            send(sock, head)
            open_ones.append(sock)
        open_ones = [sock for sock in open_ones if send(sock, drop)]
        time.sleep(0.05)


def slow_headers(port):
    drip(port, 300, b"GET / HTTP/1.1\r\nHost: a\r\n", b"a")


def slow_bodies(port):
    drip(port, 300, POST_LINE + JSON_LINE + b"Content-Length: 100000\r\n\r\n", b" ")


def header_flood(port):
    while True:
        ask(port, b"GET / HTTP/1.1\r\n" + b"A: b\r\n" * 50_000)


def chunk_sizes(port):
    chunked = POST_LINE + JSON_LINE + b"Transfer-Encoding: chunked\r\n\r\n"
    while True:
        for size in (b"ffffffff", b"fffffffffffffffff", b"-1", b"0x5", b"5;", b"", b"\0", b"5 "):
            ask(port, chunked + size + b"\r\nhello\r\n0\r\n\r\n")


def connection_flood(port):
    held = []
    while True:
        with contextlib.suppress(OSError):
            held.append(connect(port))
        if len(held) >= 4000:
            for sock in held[:2000]:
                sock.close()
            held = held[2000:]


def pipelining(port):
    """Thousands of requests, and no answer read."""
    socks = [connect(port) for _ in range(30)]
    line = b"GET /metrics HTTP/1.1\r\nHost: a\r\n\r\n" * 500
    while True:
        for place, sock in enumerate(socks):
            if not send(sock, line):
                socks[place] = connect(port)
        select.select([], socks, [], 0.1)


def half_open(port):
    while True:
        socks = []
        for number in range(300):
            sock = connect(port)
            send(sock, (b"", b"GET", POST_LINE, b"GET /health/live HTTP/1.1\r\nHost: a\r\n\r\n")
                 [number % 4])
            with contextlib.suppress(OSError):
                sock.shutdown(socket.SHUT_WR)
            socks.append(sock)
        time.sleep(0.2)
        for sock in socks:
            sock.close()


def held_bodies(port):
    """More bodies than fit, each without its last byte; at a pace that is no flood of bandwidth."""
    head = POST_LINE + JSON_LINE + b"Content-Length: %d\r\n\r\n" % MIB
    body = b" " * (MIB - 1)
    held = []
    while True:
        if len(held) >= 450:
            held.pop(0).close()
        with contextlib.suppress(OSError):
            held.append(connect(port))
            send_all(held[-1], head + body)
        time.sleep(0.005)


def bad_tokens(port):
    forged = "dbk_app_" + "0" * 16 + "_" + "A" * 43
    body = json.dumps(event("forged", token=forged)).encode()
    content = request_bytes("POST", CREATE, body, JSON_TYPE)
    bulk = request_bytes("POST", "/v1/events", body, bearer(forged)
                         + [("Content-Type", "application/x-ndjson")])
    while True:
        for request in (content, bulk):
            ask(port, request)


def tls_garbage(port):
    hello = b"\x16\x03\x01\x02\x00\x01\x00\x01\xfc\x03\x03"
    while True:
        for content in (os.urandom(300), hello + os.urandom(505), hello, b"GET / HTTP/1.1\r\n\r\n",
                        b"\x16\x03\x01\xff\xff" + b"\0" * 500):
            with contextlib.suppress(OSError):
                with connect(port) as sock:
                    send_all(sock, content)
                    sock.settimeout(0.2)
                    sock.recv(4096)


def idle_connections(port):
    """Connections that were of use once, and are kept."""
    body = b" " * 6000
    request = request_bytes("POST", "/nothing", body)
    held = []
    for number in range(IDLE):
        with contextlib.suppress(OSError):
            sock = connect(port, number + 1)
            send(sock, request)
            held.append(sock)
    while True:
        for sock in held:
            with contextlib.suppress(OSError):
                sock.recv(4096)
        time.sleep(1)


def whole_bodies(port):
    """As many bodies of 1 MiB as go, all at once, and none worth reading."""
    bodies = [b"[" + b"0," * (MIB // 2 - 2) + b"0]", b"{\"token\":\"" + b"x" * (MIB - 20) + b"\"}"]
    requests = [request_bytes("POST", CREATE, body, JSON_TYPE) for body in bodies]
    while True:
        socks = [connect(port) for _ in range(64)]
        send_together({sock: requests[number % 2] for number, sock in enumerate(socks)})
        for sock in socks:
            sock.close()


def packed_bodies(port):
    """A few hundred bytes each that unpack to as much as a body may, or to more."""
    bodies = [gzip.compress(b" " * size) for size in (128 * 1024, MIB, 16 * MIB)]
    requests = [request_bytes("POST", CREATE, body, [*JSON_TYPE, ("Content-Encoding", "gzip")])
                for body in bodies]
    while True:
        socks = [connect(port) for _ in range(64)]
        for number, sock in enumerate(socks):
            send(sock, requests[number % 3])
        select.select(socks, [], [], 5)
        for sock in socks:
            sock.close()


def slow_readers(port, token):
    """Replays of everything, of which a byte is taken now and then."""
    request = request_bytes("GET", "/v1/events", headers=bearer(token))
    socks = []
    while True:
        while len(socks) < 400:
            sock = connect(port)
            send(sock, request)
            socks.append(sock)
        for sock in list(socks):
            try:
                sock.recv(1)
            except BlockingIOError:
                pass
            except OSError:
                socks.remove(sock)
        time.sleep(0.1)


def searches(port, token):
    """Hundreds of searches at once for all that there is."""
    body = json.dumps({"token": token, "page.size": 1000, "view": "full"}).encode()
    request = request_bytes("POST", "/api/v1/audit_events_fmp/index", body, JSON_TYPE)
    while True:
        socks = [connect(port) for _ in range(400)]
        for sock in socks:
            send(sock, request)
        select.select(socks, [], [], 5)
        time.sleep(1)
        for sock in socks:
            sock.close()


def held_bulks(port, token):
    """Bulk bodies as long as they may be: some stop behind the head, some before the last byte."""
    head = request_bytes("POST", "/v1/events", headers=bearer(token) + NDJSON)
    head = head.replace(b"Content-Length: 0", b"Content-Length: %d" % (16 * MIB))
    held = []
    while True:
        sock = connect(port)
        send(sock, head)
        if len(held) % 2:
            send_all(sock, b" " * (16 * MIB - 1))
        held.append(sock)
        if len(held) > 60:
            held.pop(0).close()


def dense_arrays(port, token):
    """Arrays of millions of elements, each of which is no event, of elements with as many values as may be, and of one."""
    element = b"[" + b"0," * 39_000 + b"0]"
    bodies = [b"[" + b"0," * (8 * MIB - 2) + b"0]",
              b"[" + b",".join([element] * (16 * MIB // (len(element) + 1) - 1)) + b"]",
              b"[[" + b"0," * (8 * MIB - 3) + b"0]]"]
    requests = [request_bytes("POST", "/v1/events", body, bearer(token) + JSON_TYPE)
                for body in bodies]
    while True:
        socks = [connect(port) for _ in range(16)]
        send_together({sock: requests[number % 3] for number, sock in enumerate(socks)})
        time.sleep(0.5)
        for sock in socks:
            sock.close()


WITHOUT_TOKEN = [nothing, slow_headers, slow_bodies, header_flood, chunk_sizes, connection_flood,
                 pipelining, half_open, held_bodies, whole_bodies, packed_bodies, bad_tokens,
                 idle_connections]
WITH_TOKEN = [slow_readers, searches, held_bulks, dense_arrays]
# As many bytes as the machine moves.
OF_BYTES = [whole_bodies, slow_readers, held_bulks, dense_arrays]
