"""What clients, proxies and browsers add to a post. None of it may change the event."""

from random import Random

MEDIA_TYPES = (
    *("application/json", "Application/JSON ;", "application/json; utf-8", "application/json;charset=ISO-8859-1"),
    *('application/json; charset="utf-8"; version=2', "application/json; odata.metadata=minimal"),
)
HEADERS = {
    "X-Requested-With": ("XMLHttpRequest",),
    "X-CSRF-Token": ("a+b/c==",),
    "Cache-Control": ("no-cache",),
    "Cookie": ("_session=" + "x" * 3000,),
    "Accept": ("*/*", "text/html", "text/event-stream", "application/vnd.api+json;q=", ""),
    "Accept-Encoding": ("br", "gzip, deflate, br, zstd", "identity;q=0"),
    "Content-Encoding": ("identity", "UTF-8"),
    "Origin": ("https://shop.example.com", "null"),
    "Proxy-Authorization": ("Basic eDp5",),
    "Forwarded": ("for=unknown",),
    "X-Forwarded-For": ("unknown", "203.0.113.7, ::1"),
    "X-Request-Id": ("Root=1-67891233; Parent=53995c3f", "ü" * 200),
    "traceparent": ("00-wrong",),
    "tracestate": ("a=b",),
    "Idempotency-Key": ("the same for every post",),
    "Prefer": ("return=minimal", "respond-async, wait=soon", "handling=lenient"),
    "Upgrade": ("h2c",),
    "If-None-Match": ("*",),
    "X-HTTP-Method-Override": ("DELETE",),
}
OTHER_SCHEMES = ("Basic c3RhZ2luZzpzZWNyZXQ=", "Negotiate YIIC", 'Digest username="a", nc=1', "NTLM", "", "Bearer eyJ.e30.x", "Bearer")
VIEWS = ("default", "Full", "with_permissions", "summary", "full", "none", "", "ü", None)
MEMBERS = {
    "application_view": VIEWS,
    "session_view": VIEWS,
    "view": ("default", 7),
    "id": (17, "a"),
    "format": ("json",),
    "page": ({"size": "all"}, []),
    "audit_events_fmp": ({"unique_id": "nested"},),
    "": (True,),
}
QUERY_PARTS = ("_=1736000000", "format=json", "ids[]=1&ids[]=2", "rate=100%", "name=M%FCller", "=", "view=mine")


class Additions:
    """A random choice of a query string, headers with a media type, and members of the body."""

    def __init__(self, rng: Random) -> None:
        parts = [part for part in QUERY_PARTS if rng.random() < 0.15]
        self.query = "?" + "&".join(parts) if parts else ""
        self.headers = [(name, rng.choice(values)) for name, values in HEADERS.items() if rng.random() < 0.2]
        self.headers.append(("Content-Type", rng.choice(MEDIA_TYPES)))
        self.members = {name: rng.choice(values) for name, values in MEMBERS.items() if rng.random() < 0.3}
