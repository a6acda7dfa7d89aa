"""Edge values in every parameter of every route: the server lives, keeps its link, and answers no 5xx."""

import base64
import itertools
from collections.abc import Iterable, Iterator

import pytest
from support.cluster import TIMEOUT, Cluster
from support.edge_values import NUMBERS, TIMES, Operation, Request, Values, operations, shortened
from support.harness import until
from support.ports import allocate
from support.routes import distinct_routes, known_routes
from support.wire import Answer, Closed, Connection, bearer, event, request_bytes, sensitive

# What is withdrawn could not be swept afterwards.
ROUTES = sorted(known_routes(), key=lambda name: name.endswith("/withdraw"))
API = "POST /api/v1"
SEARCH = f"{API}/audit_events_fmp/index"
COUNTS = f"{API}/audit_events_fmp/counts"
READS = [
    *(f"{API}/audit_events_fmp/{action}" for action in ("read", "history", "index", "counts")),
    *("GET /v1/events", "GET /v1/events/{unique_id}", "GET /v1/volume"),
]
SESSION_ROUTES = ("/api/v1/users/client_register", "/api/v1/users/change_password", "/api/v1/sessions/read")
ROUTE_VALUES = {
    "/v1/cluster/recoveries": {"from": 0, "until": 1, "recorded_until": "2026-11-02T06:00:00.000000Z"},
    "/v1/erasures/marks": {"marks": ["ab" * 32], "until": 1},
    "/v1/cluster/copies": {"writer": "1" * 32, "host": "db1"},
}
CREATIONS = ("/create", "/v1/sinks", "/v1/subscriptions", "/v1/case-holds", "/v1/monitors", "/v1/targets")
LOGIN = {"email": "ada@example.com", "password": "a good password", "application": "planox2"}
# The statuses from 500 that the reference documents for a well-formed request, by their text.
DOCUMENTED = (b"The node does not answer.", b"is not signed yet", b"this gateway has no --sink-secrets")


def removes(operation: Operation) -> bool:
    is_deletion = operation.method == "DELETE" and not operation.path.endswith("/skipped")
    return is_deletion or operation.path.endswith(("/delete", "/revoke"))


class Sweep:
    """A store with sealed and open segments and a signed tree, and a valid request for each route."""

    def __init__(self, server: Cluster) -> None:
        self.server = server
        self.connection = None
        self.numbers = itertools.count()
        # Nothing listens there.
        self.address = f"127.0.0.1:{allocate(1)}"
        self.operations = operations(server.call("GET", "/openapi.json"))
        key = {"kind": "ping", "application": "planox2", "name": "web1"}
        self.ping_key = server.call("POST", "/api/v1/tokens/create", key)["data"]["token"]
        zone = {"slug": "planox2", "time_zone": "Pacific/Kiritimati"}
        server.call("POST", "/api/v1/applications/update", zone)
        self.fill()
        server.call("POST", "/v1/subscriptions", {"name": "known", "from": 0})
        server.call("POST", "/v1/subscriptions", {"name": "unread", "from": 0})
        self.lease = server.call("GET", "/v1/subscriptions/known/events")["lease"]
        server.call("POST", "/v1/sinks", self.valid(self.operations["POST /v1/sinks"]) | {"name": "known"})
        target = self.valid(self.operations["POST /v1/targets"])
        server.call("POST", "/v1/targets", target | {"name": "known"})
        server.call("POST", "/v1/monitors", {"name": "known", "cron": "0 3 * * *", "targets": ["json:known"]})
        server.call("POST", "/api/v1/roles/create", {"slug": "known", "application": "planox2"})
        server.call("POST", "/api/v1/applications/create", {"slug": "known"})
        server.call("POST", "/v1/case-holds", {"name": "known", "reason": "r", "script_name": "held"})
        server.call("POST", "/api/v1/users/create", LOGIN | {"records": ["employee"]})
        self.session = sensitive(server.port, "sessions/create", LOGIN).json["data"]["token"]

    def fill(self) -> None:
        longest = event("longest", start_time=TIMES[0], stop_time=TIMES[4], application="planox2")
        latest = event("latest", start_time=TIMES[4], application="planox2")
        for turn in range(2):
            self.server.call("POST", "/v1/cluster/seal")
            usual = [event(f"{turn}-{number}", application="planox2") for number in range(140)]
            self.server.append([*usual, *(each | {"notes": [turn]} for each in (longest, latest))])

        def signed() -> int:
            answer = self.server.ask("GET", "/tlog/checkpoint")
            return int(answer.body.split(b"\n")[1]) if answer.status == 200 else 0

        until(lambda: signed() > 284, TIMEOUT, "a checkpoint has all events")

    def valid(self, operation: Operation) -> Values:
        """Values with which the request reaches the node, where it can."""
        fresh = f"new{next(self.numbers)}"
        is_new = operation.path.endswith(CREATIONS)
        is_removal = removes(operation)
        name = fresh if is_new or is_removal else "known"
        values = event(fresh if is_new or operation.is_bulk else "longest") | {
            "name": name,
            "slug": name,
            "email": f"{fresh}@example.com",
            "id": LOGIN["email"],
            "password": "a wrong password",
            "new_password": "another password",
            "application": "planox2",
            **dict.fromkeys(("first_name", "last_name"), "Ada"),
            "destination": "db1:/backup",
            **dict.fromkeys(("digest", "proof", "secret", "key"), "0" * 64),
            "reason": "a reason",
            "rules": "# none",
            "service": "notifications",
            "route": "alerts/read",
            "record_reads": False,
            "sequence": 1,
            "kind": "webhook",
            "node": 2,
            "address": self.address,
            "tile": "0/000",
            "search.term": "nobody@example.com",
            "unique_ids": ["0-8", "0-9"],
            "q": "nobody",
            "policy": "expire:36500",
            "every_seconds": 86_400,
            "problem": "failing",
            **ROUTE_VALUES.get(operation.path, {"until": TIMES[4]}),
            "code": "a code",
            "verifier": "v" * 43,
            "ping": f"{self.ping_key}/job/start",
        }
        wanted = [*operation.required, "application"]
        if operation.path == "/api/v1/sessions/create":
            values |= LOGIN
        elif "/sinks" in operation.path:
            values["address"] = f"http://{self.address}"
            wanted.append("address")
        elif operation.path in ("/v1/cluster/settings", "/v1/cluster/backups"):
            wanted += ["record_reads", "sequence"]
        elif "/targets" in operation.path:
            values |= {"kind": "json", "secret": f"http://{self.address}"}
        elif "/v1/monitor" in operation.path and "cron" in operation.schemas:
            values |= {"cron": "30 2 * * 1-5", "time_zone": "Pacific/Kiritimati"}
            wanted += ["cron", "time_zone"]
        elif operation.path == "/v1/scripts/detail":
            wanted += ["file_name", "script_name"]
        elif "/subscriptions/" in operation.path and not is_removal:
            values |= {"lease": self.lease, "from": 0}
            wanted.append("lease")
        elif operation.path.endswith(("/erase", "/erasures")):
            values["unique_id"] = "0-7"
        elif operation.path == "/v1/case-holds":
            # It must not keep other requests from erasing.
            values["script_name"] = "held"
            wanted.append("script_name")
        elif is_removal:
            values["id"] = "0" * 16
        elif operation.path == "/v1/cluster/files":
            values |= {"node": 1, "piece": "manifest"}
            wanted += ["node", "piece"]
        elif operation.path == "/api/v1/users/read":
            wanted.append("id")
        return {name: values[name] for name in wanted if name in operation.schemas}

    def send(self, request: Request) -> Answer:
        token = self.session if request.target in SESSION_ROUTES else self.server.admin_token
        connection = self.connection or Connection(self.server.port, TIMEOUT)
        self.connection = None
        headers = bearer(token) + request.headers
        connection.send(request_bytes(request.method, request.target, request.body, headers))
        is_endless = "follow=true" in request.target
        answer = Answer(*connection.head(), b"") if is_endless else connection.answer(request.method)
        if is_endless or answer.header("connection") == "close":
            connection.close()
        else:
            self.connection = connection
        return answer

    def run(self, requests: Iterable[Request]) -> None:
        """Sends all of them, also after a crash, and then reports the ones that failed."""
        failures, count = [], 0
        self.connection = None
        for request in requests:
            count += 1
            try:
                answer = self.send(request)
            except (Closed, OSError) as error:
                failures.append(f"{request.label}: {error!r}; the server's exit code is {self.server.stop()}")
                self.server.start_all()
                continue
            if answer.status >= 500 and not any(text in answer.body for text in DOCUMENTED):
                failures.append(f"{request.label}: {answer.status} {answer.body[:160]!r}")
        assert count > 0, "no request was sent"
        assert not failures, "\n".join([f"{len(failures)} of {count} requests failed", *failures[:12]])

    def route(self, name: str, /, **fixed: object) -> None:
        operation = self.operations[name]
        self.run(operation.requests(lambda: self.valid(operation) | fixed))


def header_requests(sweep: Sweep) -> Iterator[Request]:
    numbers = [str(number) for number in NUMBERS]
    texts = ["", ",", ";", "[", "a" * 30_000]
    headers = {
        "Last-Event-ID": [*numbers, *texts, "@", *(f"1@{time}" for time in TIMES)],
        "Daybook-Log": texts,
        "Prefer": [f"wait={value}" for value in numbers + texts],
        "Accept-Encoding": [f"gzip;q={value}" for value in [*numbers, "nan", "inf"]] + texts,
        "X-Forwarded-For": [*texts, "::", ":::", "[]:0", "[::1", "1.2.3.4:", "1:2:3:4:5:6:7::8", "::1%"],
        **dict.fromkeys(["Accept", "Content-Encoding", "Idempotency-Key", "X-Request-Id", "Origin"], texts),
        "traceparent": [*texts, "-" * 55],
    }
    names = ["GET /v1/events", "GET /tlog/proof", "POST /v1/holds", "POST /v1/events"]
    for name, (header, values) in itertools.product(names, headers.items()):
        operation = sweep.operations[name]
        for value in values:
            valid = sweep.valid(operation) | ({"sequence": 1} if "tlog" in name else {})
            request = operation.request(valid, f"{name}, {header}: {shortened(value)}")
            request.headers.append((header, value))
            yield request


def cursor_requests(sweep: Sweep) -> Iterator[Request]:
    """A cursor is text with eight numbers; each takes the edge values."""
    operation = sweep.operations[SEARCH]
    for by, order, count in itertools.product(("sequence", "start_time"), ("asc", "desc"), (False, True)):
        values = {"sort.by": by, "sort.order": order, "count": count, "page.size": 2}
        cursor = sweep.server.call("POST", operation.path, values)["data"]["next"]
        words = base64.urlsafe_b64decode(cursor + "==").decode().split("/")
        assert len(words) == 13
        for index, number in itertools.product(range(5, 13), [*NUMBERS, "-"]):
            text = "/".join([*words[:index], str(number), *words[index + 1 :]])
            edited = base64.urlsafe_b64encode(text.encode()).decode()
            yield operation.request(values | {"page.after": edited}, text)


@pytest.fixture(scope="class")
def sweep(cluster):
    return Sweep(cluster)


@pytest.mark.cluster(
    serve=True,
    flags=(
        *("--checkpoint-every-s", "1", "--trusted-proxy", "127.0.0.1"),
        *("--requests-per-second-per-address", "off", "--requests-per-second-per-token", "off"),
    ),
)
class TestSweep:
    def test_every_combination_of_the_bounds_of_a_proven_export(self, sweep):
        recorded = sweep.server.call("GET", "/v1/events/1-7")["recorded_at"]
        sequences, times = [None, 0, 3, 200, 2**62 - 1], [None, TIMES[0], recorded, TIMES[4]]
        bounds = {"from": sequences, "until": sequences, "recorded_since": times, "recorded_until": times}
        sweep.run(sweep.operations["GET /v1/export"].combinations({"format": "tar"}, bounds))

    def test_tiles_of_every_level_number_and_width(self, sweep):
        numbers = ["000", "001", "002", "x999/x999/x999/x999/999", "x001/x000/x000/x000/x000/000", "", "x"]
        widths = ["", ".p", ".p/0", ".p/1", ".p/255", ".p/256", f".p/{2**32}"]
        parts = itertools.product(["entries", 0, 1, 7, 8, 63, 64, 2**32], numbers, widths)
        tiles = [f"{level}/{number}{width}" for level, number, width in parts]
        sweep.run(sweep.operations["GET /tlog/tile/{tile}"].combinations({}, {"tile": tiles}))

    def test_pieces_of_the_files_of_a_node(self, sweep):
        pieces = {
            "piece": ["manifest", "state", "digests", "chunk"],
            "index": [0, 1, 2, 4, 2**62 - 1],
            "generation": [0, 2**32 - 1],
            "chunk": [0, 1, 2**32 - 1],
        }
        sweep.run(sweep.operations["GET /v1/cluster/files"].combinations({"node": 1}, pieces))

    def test_counts_by_hour_and_day_on_both_sides_of_utc(self, sweep):
        zones = {"every": ["hour", "day"], "time_zone": ["UTC", "Pacific/Kiritimati", "America/Adak"]}
        sweep.run(sweep.operations[COUNTS].combinations({}, zones))

    def test_relative_times_from_the_first_and_the_last_moment(self, sweep):
        queries = [f"{name}:>-{days}d" for name in ("started", "recorded") for days in (0, 1, 10**6)]
        moments = {"q": queries, "query_time": ["1970-01-01T00:00:00Z", TIMES[4]]}
        for name in (SEARCH, COUNTS, "GET /v1/events", "GET /v1/export"):
            sweep.run(sweep.operations[name].combinations({}, moments))

    def test_past_moments_at_the_ends_of_the_log_and_of_time(self, sweep):
        moments = {"as_of": [0, 1, 2**62, 2**64, f"{10**6}d", "2199-12", *TIMES[:5]]}
        for name in (SEARCH, COUNTS, "GET /v1/export"):
            sweep.run(sweep.operations[name].combinations({}, moments))

    def test_the_least_and_the_greatest_writer(self, sweep):
        for name in (SEARCH, COUNTS, "GET /v1/events", "GET /v1/export"):
            sweep.run(sweep.operations[name].combinations({}, {"written_by": ["0" * 16, "F" * 16, "é" * 8]}))

    def test_the_shortest_rows_in_each_format(self, sweep):
        choices = {"fields": ["sequence", "notes", "written_by_name", ","], "format": ["ndjson", "cloudevents"]}
        sweep.run(sweep.operations["GET /v1/events"].combinations({}, choices))

    def test_each_kind_of_schedule_at_the_bounds_of_its_numbers(self, sweep):
        seconds = [0, 1, 400 * 86_400]
        numbers_in_range = {"grace_seconds": seconds, "max_duration_seconds": seconds, "misses": [1, 1000]}
        for schedule in (
            {"cron": "0 0 29 2 *"},
            {"interval_seconds": seconds[2]},
            {"observed_schedule": True},
        ):
            sweep.run(sweep.operations["POST /v1/monitor-previews"].combinations(schedule, numbers_in_range))

    def test_edited_cursors(self, sweep):
        sweep.run(cursor_requests(sweep))

    def test_edge_values_in_headers(self, sweep):
        sweep.run(header_requests(sweep))

    @pytest.mark.parametrize("route", ROUTES)
    def test_edge_values_in_each_parameter(self, sweep, route):
        sweep.route(route)

    def test_complete_mail_settings(self, sweep):
        settings = {"server": f"smtp://{sweep.address}", "from": LOGIN["email"]}
        sweep.route("PUT /v1/mail", **settings, user="ada", password="a password")

    def test_acknowledgements_of_a_subscription_that_nobody_has_read(self, sweep):
        sweep.route("POST /v1/subscriptions/{name}/acknowledge", name="unread")

    @pytest.mark.parametrize("route", READS)
    def test_edge_values_with_reads_on_record(self, sweep, route):
        sweep.server.call("POST", "/v1/cluster/settings", {"record_reads": True})
        sweep.route(route)

    def test_the_server_is_healthy_after_a_sweep_of_all_routes(self, sweep):
        sweep.server.assert_healthy()
        assert distinct_routes(sweep.operations) == set(ROUTES)
