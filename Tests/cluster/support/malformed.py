"""Requests that break the grammar or the limits of HTTP, for gateway/test_bad_input.py."""

HOST = b"Host: a\r\n"
POST_LINE = b"POST /api/v1/audit_events_fmp/create HTTP/1.1\r\n" + HOST
# (what, bytes, status of the one answer after which the connection is closed)
MALFORMED = [
    ("a line that ends in LF alone", b"GET / HTTP/1.1\nHost: a\n\n", 400),
    ("a CR in a header", b"GET / HTTP/1.1\r\nHost: a\r\nA: b\rc\r\n\r\n", 400),
    ("a folded header", b"GET / HTTP/1.1\r\nHost: a\r\nA: b\r\n c\r\n\r\n", 400),
    ("a space in front of the colon", b"GET / HTTP/1.1\r\nHost : a\r\n\r\n", 400),
    ("a header without a colon", b"GET / HTTP/1.1\r\nHost: a\r\nnonsense\r\n\r\n", 400),
    ("a header without a name", b"GET / HTTP/1.1\r\nHost: a\r\n: b\r\n\r\n", 400),
    ("NUL in a header", b"GET / HTTP/1.1\r\nHost: a\r\nA: \0\r\n\r\n", 400),
    ("no Host", b"GET /health/live HTTP/1.1\r\n\r\n", 400),
    ("two Hosts", b"GET / HTTP/1.1\r\nHost: a\r\nHost: a\r\n\r\n", 400),
    ("two spaces in the request line", b"GET  / HTTP/1.1\r\nHost: a\r\n\r\n", 400),
    ("no version", b"GET /\r\nHost: a\r\n\r\n", 400),
    ("a version of the future", b"GET / HTTP/2.0\r\nHost: a\r\n\r\n", 505),
    ("the preface of HTTP/2", b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n", None),
    ("a TLS hello", b"\x16\x03\x01\x02\x00\x01\x00\x01\xfc\x03\x03" + b"\0" * 64, 400),
    ("a space in the target", b"GET /a b HTTP/1.1\r\nHost: a\r\n\r\n", 400),
    ("a byte above 127 in the target", b"GET /\xc3\xb6 HTTP/1.1\r\nHost: a\r\n\r\n", 400),
    ("both lengths", POST_LINE + b"Content-Length: 2\r\nTransfer-Encoding: chunked\r\n\r\n", 400),
    ("two lengths that differ", POST_LINE + b"Content-Length: 2\r\nContent-Length: 3\r\n\r\n", 400),
    ("two lengths that agree", POST_LINE + b"Content-Length: 2\r\nContent-Length: 2\r\n\r\n", 400),
    ("a list of lengths", POST_LINE + b"Content-Length: 2, 2\r\n\r\n", 400),
    ("a signed length", POST_LINE + b"Content-Length: +2\r\n\r\n", 400),
    ("a negative length", POST_LINE + b"Content-Length: -1\r\n\r\n", 400),
    ("a hexadecimal length", POST_LINE + b"Content-Length: 0x2\r\n\r\n", 400),
    ("an empty length", POST_LINE + b"Content-Length: \r\n\r\n", 400),
    ("a length of 40 digits", POST_LINE + b"Content-Length: " + b"9" * 40 + b"\r\n\r\n", 400),
    ("a coding that is not chunked", POST_LINE + b"Transfer-Encoding: gzip\r\n\r\n", 501),
    ("chunked twice", POST_LINE + b"Transfer-Encoding: chunked, chunked\r\n\r\n", None),
    ("chunked in HTTP/1.0", b"POST / HTTP/1.0\r\nTransfer-Encoding: chunked\r\n\r\n", 400),
    ("another expectation", POST_LINE + b"Expect: 200-ok\r\nContent-Length: 2\r\n\r\n", 417),
    ("a request line of 25 KiB", b"GET /" + b"a" * 25600 + b" HTTP/1.1\r\nHost: a\r\n\r\n", 414),
    ("a request line that never ends", b"GET /" + b"a" * 40000, 414),
    ("a header of 33 KiB", b"GET / HTTP/1.1\r\nHost: a\r\nA: " + b"b" * 33792 + b"\r\n\r\n", 431),
    ("101 headers", b"GET / HTTP/1.1\r\n" + HOST + b"A: b\r\n" * 100 + b"\r\n", 431),
]
MALFORMED += [
    (f"a chunk size {what}",
     POST_LINE + b"Content-Type: application/json\r\nTransfer-Encoding: chunked\r\n\r\n" + size,
     400)
    for what, size in [
        ("that is no number", b"zz\r\n"), ("that is signed", b"-1\r\n"), ("with 0x", b"0x2\r\n"),
        ("behind a space", b" 2\r\n"), ("in front of a space", b"2 \r\n"),
        ("of 9 digits", b"000000002\r\n"),
        ("that ends in LF", b"2\n{}\n0\n\n"), ("that is too small", b"1\r\n{}\r\n0\r\n\r\n"),
        ("that is empty", b"\r\n"), ("with 2 KiB of extensions", b"2;" + b"a" * 2048 + b"\r\n"),
    ]
]
