"""Requests to the hosts of one cluster, with failover, time limits and growing pauses."""

import math
import os
import random
import ssl
import time
from collections.abc import Callable, Iterator, Mapping
from typing import TypeVar

import urllib3
from urllib3 import BaseHTTPResponse as Response

from . import _json
from ._errors import Error, ErrorHandler, Refused, Unavailable
from ._settings import FilePath, read_authority

T = TypeVar("T")

# The next host is tried after these times. A gateway itself gives up on the cluster after 5 s.
CONNECT_SECONDS = 3.0
SILENCE_SECONDS = 15.0
LONGEST_PAUSE_SECONDS = 2.0
# A body is sent in pieces, each with its own time limit, and a slow line gets a second for each.
PIECE_BYTES = 128 * 1024
# Further threads open a connection for each request.
KEPT_CONNECTIONS = 64

# These mean a broken connection, or a response that was cut or is not Daybook's.
BROKEN = (urllib3.exceptions.HTTPError, OSError, ValueError)


class Attempts:
    """Counts the failures since the last progress, pauses after each round of hosts, and gives up."""

    def __init__(self, hosts: int, seconds: float, report: ErrorHandler | None) -> None:
        self._hosts, self._seconds, self._report = hosts, seconds, report
        self.reset()

    def reset(self) -> None:
        self._deadline: float | None = None
        self._pause = 0.05
        self._failures: list[Error] = []

    def failed(self, url: str, cause: Exception) -> None:
        """Returns when the next attempt is due, and raises if there is none."""
        if any(isinstance(part, ssl.SSLCertVerificationError) for part in cause.args):
            error = Error(f"{url}: {cause}. Check the address, and the certificate authority in `ca` or DAYBOOK_CA")
        else:
            error = Unavailable(f"{url}: {cause}")
        if isinstance(cause, Error):
            vars(error).update(vars(cause))
        error.__cause__ = cause
        self._failures.append(error)
        self._deadline = self._deadline or time.monotonic() + self._seconds
        if self._report:
            self._report(error)
        if len(self._failures) < self._hosts:
            return
        # A request that is too large stays so. Only endless attempts wait for a proxy's limit to change.
        if not self._report and (too_large := [each for each in self._failures if each.code == 413]):
            raise too_large[0]
        # A server's own words say more than a failed connection, and either may pass, unlike a wrong authority.
        error = max(self._failures, key=lambda each: (each.status is not None, isinstance(each, Unavailable)))
        left = self._deadline - time.monotonic()
        if left <= 0 or not isinstance(error, Unavailable):
            raise error
        time.sleep(min(left, max(self._pause * random.uniform(0.5, 1), error._retry_after)))
        self._pause, self._failures = min(2 * self._pause, LONGEST_PAUSE_SECONDS), []


class Transport:
    """Sends each request to the host that served the last one, and to the next if that fails."""

    def __init__(
        self, urls: list[str], token: str, ca: FilePath | None, timeout: float, report: ErrorHandler
    ) -> None:
        self.urls, self.timeout, self.report = urls, timeout, report
        self._headers = {"Authorization": f"Bearer {token}", **urllib3.make_headers(accept_encoding=True)}
        self._prefixes = [urllib3.util.parse_url(url).path or "" for url in urls]
        self._tls = read_authority(ca) if any(url.startswith("https:") for url in urls) else None
        self._host = 0
        self._open()

    def _open(self) -> None:
        self._pools = [
            urllib3.connection_from_url(
                url,
                maxsize=KEPT_CONNECTIONS,
                **({"ssl_context": self._tls} if url.startswith("https:") else {}),
            )
            for url in self.urls
        ]
        self._process = os.getpid()

    def close(self) -> None:
        """Closes the idle connections. A later request opens a new one."""
        pools = self._pools
        self._open()
        for pool in pools:
            pool.close()

    def attempts(self, seconds: float | None = None) -> Attempts:
        """Attempts for `seconds`, or the client's time limit. Endless ones report each failure."""
        seconds = self.timeout if seconds is None else seconds
        return Attempts(len(self.urls), seconds, self.report if seconds == math.inf else None)

    def request(
        self,
        path: str,
        read: Callable[[Response], T],
        body: bytes | None = None,
        headers: Mapping[str, str] = {},
        attempts: Attempts | None = None,
        silence: float = SILENCE_SECONDS,
        wait: float = 0,
    ) -> T:
        """Sends a GET, or with `body` a POST, until `read` accepts a response. It must be safe to repeat.

        `wait` is the time for which the server may hold back its response on purpose.
        """
        headers = {**self._headers, **headers}
        pieces = None
        if body is not None:
            pieces = [body[start : start + PIECE_BYTES] for start in range(0, len(body), PIECE_BYTES)]
            headers["Content-Length"] = str(len(body))
            wait += len(body) // PIECE_BYTES
        timeout = urllib3.Timeout(connect=min(CONNECT_SECONDS, silence), read=silence + wait)
        if self._process != os.getpid():
            self._open()  # A forked process must not share its parent's connections.
        host = self._host
        while True:
            try:
                response = self._pools[host].urlopen(
                    "GET" if body is None else "POST",
                    self._prefixes[host] + path,
                    pieces,
                    headers,
                    retries=False,
                    redirect=False,
                    assert_same_host=False,
                    timeout=timeout,
                    preload_content=False,
                )
                # A 422 lists the result of each event of a post.
                if response.status != 200 and (
                    response.status != 422 or "Daybook-Events" not in response.headers
                ):
                    raise _failure(response)
                if "Daybook-Log" not in response.headers:
                    response.close()
                    raise ValueError("the response is not Daybook's: it lacks the header Daybook-Log")
                self._host = host
                return read(response)
            except (Unavailable, *BROKEN) as cause:
                attempts = attempts or self.attempts()
                host = self._pass_over(host, cause, attempts)

    def broke_off(self, cause: Exception, attempts: Attempts) -> None:
        """Handles the failure of a stream that `request` has returned."""
        self._pass_over(self._host, cause, attempts)

    def _pass_over(self, host: int, cause: Exception, attempts: Attempts) -> int:
        self._host = following = (host + 1) % len(self.urls)
        attempts.failed(self.urls[host], cause)
        return following


def read_lines(response: Response) -> Iterator[list[_json.ParsedRow]]:
    """Yields the rows of a stream as they arrive, and reads no further until the caller asks."""
    rest = b""
    while chunk := response.read1(65536, decode_content=True):
        lines, _, rest = (rest + chunk).rpartition(b"\n")
        yield _json.decode_lines(lines)


def _failure(response: Response) -> Error:
    code = response.status
    try:
        # The response to a post has a line for each event, and the worst of them explains its status.
        lines = [line for line, _ in _json.decode_lines(response.data)]
        body = max(lines, key=lambda line: (line.get("code") == code, line.get("code") != 200))
    except (ValueError, AttributeError):
        body = {"message": response.reason}  # The page of a proxy says no more than its status.
    status = body.get("title", body.get("status"))
    is_final = body.get("reason") == "upgrade-unfinished" or (
        status == "application-crash" and "errors" in body
    )
    is_passing = code in (408, 429) or code >= 500 or status in ("service-not-found", "route-not-found")
    # A response without the log's name is a proxy's own, and another host may serve the request.
    log = response.headers.get("Daybook-Log")
    error = (Unavailable if log is None or (is_passing and not is_final) else Refused)._from_response(
        code, body
    )
    error.log = log
    if (seconds := response.headers.get("Retry-After", "")).isdecimal():
        error._retry_after = min(int(seconds), 60)
    return error
