"""Replays, subscriptions and searches."""

import math
import os
import time
import uuid
from collections.abc import Callable, Generator, Iterable
from typing import Any, NamedTuple
from urllib.parse import quote, urlencode

from urllib3 import BaseHTTPResponse as Response

from . import _json
from ._errors import MayLack, Refused
from ._rows import Cursor, Event, Restart, Row, read_row
from ._transport import BROKEN, Transport, read_lines

# A quiet stream has an empty line this often. Pages and searches are given as long.
WAIT_SECONDS = 15

# The lease of each subscription whose loop has ended. A forked process must not use its parent's.
Leases = dict[tuple[int, str], str]

_JSON = {"Content-Type": "application/json"}


def _url(path: str, parameters: dict[str, Any]) -> str:
    given = {name: value for name, value in parameters.items() if value is not None}
    return f"{path}?{urlencode(given, quote_via=quote)}"


class _Page(NamedTuple):
    rows: list[Row]
    rest: Any
    """The response without its rows."""
    log: str


def _page_reader(marker: str) -> Callable[[Response], _Page]:
    """Reads a response whose rows follow `marker`: those of an array, or else a single one."""

    def read(response: Response) -> _Page:
        parsed, rest = _json.take_rows(response.data, marker)
        origin = Cursor(response.headers["Daybook-Log"])
        rows = [row for data, text in parsed if (row := read_row(data, text, origin))]
        return _Page(rows, _json.decode(rest) if marker.endswith("[") else {"data": {}}, origin.log)

    return read


_read_events, _read_results, _read_one = map(_page_reader, ('"events":[', '"results":[', '"data":'))


def _with_removals(response: Response) -> Response:
    if "Daybook-Removals" not in response.headers:
        response.close()
        raise Refused(
            "A copy would keep erased events: create the subscription with --removals, and let proxies pass "
            "the header Daybook-Removals"
        )
    return response


class Reading:
    """One call that reads. It reports each reason for missing events once."""

    def __init__(self, transport: Transport) -> None:
        self._transport = transport
        self._reported: set[str] = set()
        self._had_lease = False

    def replay(
        self, cursor: Cursor, follow: bool, query: str | None, fields: str | None
    ) -> Generator[Row, None, None]:
        transport = self._transport
        attempts = transport.attempts(math.inf if follow else None)
        parameters: dict[str, Any] = {"q": query, "fields": fields, "follow": "true" if follow else None}
        parameters |= {"removals": "true", "keep_alive": "true"}
        while True:
            path = _url("/v1/events", parameters | {"from": cursor.next})
            headers = {"Prefer": "closing-row"} | ({"Daybook-Log": cursor.log} if cursor.log else {})
            try:
                response = transport.request(path, _with_removals, None, headers, attempts, wait=WAIT_SECONDS)
            except Refused as error:
                if error.status != "other-log" or not error.log or cursor == Cursor(error.log):
                    raise
                cursor = Cursor(error.log)
                yield Restart("restored", str(cursor))
                continue
            cursor, position = cursor._replace(log=response.headers["Daybook-Log"]), cursor.next
            parameters["query_time"] = response.headers.get("Daybook-Query-Time")
            self._report(response.headers.get("Daybook-May-Lack", "").replace(",", " ").split())
            try:
                row: Row | None = None
                for rows in read_lines(response):
                    if rows:
                        attempts.reset()
                    for data, text in rows:
                        if "sequence" in data:
                            position = data["sequence"] + 1
                        elif data.get("replay") == "complete" and not follow:
                            response.drain_conn()
                            return
                        if row := read_row(data, text, cursor):
                            yield row
                            if type(row) is Restart:
                                break
                    if type(row) is Restart:
                        cursor, position = Cursor.parse(row.cursor), 0
                        break
                else:
                    raise ValueError("the stream ended before it was complete")
            except BROKEN as cause:
                transport.broke_off(cause, attempts)
            finally:
                response.close()
                response.release_conn()
            cursor = cursor._replace(next=position)

    def subscribe(
        self, name: str, query: str | None, limit: int | None, leases: Leases
    ) -> Generator[list[Row], None, None]:
        key = (os.getpid(), name)
        ended = leases.pop(key, None)
        lease, self._had_lease = ended or uuid.uuid4().hex, ended is not None
        try:
            yield from self._pages(name, query, limit, lease)
        finally:
            # A loop that only waited must not replace the lease that holds the subscription.
            if self._had_lease:
                leases[key] = lease

    def _pages(
        self, name: str, query: str | None, limit: int | None, lease: str
    ) -> Generator[list[Row], None, None]:
        base = f"/v1/subscriptions/{quote(name, safe='')}"
        path = _url(f"{base}/events", {"lease": lease, "limit": limit})
        settings = {"name": name, "from": 0, "q": query, "removals": True}
        is_first, is_waiting = True, False
        while True:
            try:
                # The first page does not wait, so that wrong settings show at once.
                rows, page, log = self._transport.request(
                    path if is_first else f"{path}&wait={WAIT_SECONDS}",
                    lambda response: _read_events(_with_removals(response)),
                    attempts=self._transport.attempts(math.inf),
                    wait=WAIT_SECONDS,
                )
            except Refused as error:
                if error.status == "no-such-subscription" and error.log:
                    self._check(settings)
                    # If it were created first, a crash here would leave the caller's copy stale.
                    yield [Restart("missing", str(Cursor(error.log)))]
                    self._persist("/v1/subscriptions", settings)
                    is_first = False
                elif error.status == "subscription-in-use":
                    if not is_waiting:
                        wait = "If that reader has ended, this takes about a minute at most"
                        error.args = (f"Subscription {name} waits for another reader's lease. {wait}",)
                        self._transport.report(error)
                    is_waiting = True
                    time.sleep(min(error._retry_after, 5) or 1)
                else:
                    raise
                continue
            self._had_lease = True
            if is_first and query is not None:
                # The server refuses this if the subscription selects other events.
                self._persist("/v1/subscriptions", settings, log)
            is_first = is_waiting = False
            self._report(page.get("may_lack", ()))
            if rows:
                yield rows
            if "sequence" in page:
                position = self._acknowledge(base, page, log)
                restart = next((row for row in rows if isinstance(row, Restart)), None)
                if position and restart:
                    # The cursor's `seen` is the sequence after the restart row.
                    if position < Cursor.parse(restart.cursor).seen:
                        raise Refused(
                            f"Subscription {name} cannot begin again at 0 before `daybook upgrade finish`. "
                            "Finish the upgrade, and subscribe again"
                        )
                    raise Refused(
                        f"An older leader let subscription {name} pass a restart, so the copy is incomplete. "
                        f"Finish the upgrade, and run `daybook subscription reset {name} --from 0`"
                    )

    def _check(self, settings: dict[str, Any]) -> None:
        """Raises if a creation would be refused. An invalid `from` makes the server only list the faults."""
        try:
            self._persist("/v1/subscriptions", settings | {"from": -1})
        except Refused as error:
            if error.code is None or not error.errors:
                raise
            if faults := [fault for fault in error.errors if fault.get("attr") != "from"]:
                body = {"title": error.status, "detail": "The subscription is invalid.", "errors": faults}
                raise Refused._from_response(error.code, body) from None

    def _acknowledge(self, base: str, page: dict[str, Any], log: str) -> int | None:
        """Returns the subscription's new position, or None if the acknowledgement did not count."""
        body = {name: page.get(name) for name in ("sequence", "lease", "generation")}
        try:
            return int(self._persist(f"{base}/acknowledge", body, log)["next_sequence"])
        except Refused as error:
            if error.status == "subscription-in-use":
                self._transport.report(error)
            elif error.status not in ("subscription-reset", "other-log", "no-such-subscription"):
                raise
            return None

    def _persist(self, path: str, body: object, log: str | None = None) -> Any:
        """Repeats a subscription's command for as long as the cluster is unavailable."""
        headers = _JSON | {"Daybook-Log": log} if log else _JSON
        attempts = self._transport.attempts(math.inf)
        return self._transport.request(
            path, lambda response: _json.decode(response.data.decode()), _json.encode(body), headers, attempts
        )

    def revisions(self, unique_id: str, history: bool) -> list[Event]:
        """The current revision of an event, or with `history` all. It has none if it is unknown."""
        path = f"/api/v1/audit_events_fmp/{'history' if history else 'read'}"
        try:
            rows, body, _ = self._transport.request(
                path, _read_results if history else _read_one, _json.encode({"unique_id": unique_id}), _JSON
            )
        except Refused as error:
            if any(fault.get("message") in ("unknown id", "erased") for fault in error.errors):
                return []
            raise
        self._report(body["data"].get("may_lack", ()))
        return [row for row in rows if isinstance(row, Event)]

    def search(self, query: str | None) -> Generator[Event, None, None]:
        page: dict[str, Any] = {"size": 1000, "seconds": 5}
        headers = _JSON
        while True:
            request = _json.encode({"q": query, "page": page})
            rows, body, log = self._transport.request(
                "/api/v1/audit_events_fmp/index", _read_results, request, headers, wait=WAIT_SECONDS
            )
            self._report(body["data"].get("may_lack", ()))
            yield from (row for row in rows if isinstance(row, Event))
            if body["data"].get("next") is None:
                return
            page["after"], headers = body["data"]["next"], _JSON | {"Daybook-Log": log}

    def _report(self, reasons: Iterable[str]) -> None:
        if new := [reason for reason in reasons if reason not in self._reported]:
            self._reported.update(new)
            error = MayLack(f"The read may lack revisions that were {' or '.join(new)}")
            error.reasons = new
            self._transport.report(error)
