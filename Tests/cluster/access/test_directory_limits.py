"""The directory near its limits: the work of a start and of a page, revoked tokens, and `doctor`."""

import json
from concurrent.futures import ThreadPoolExecutor
from types import SimpleNamespace

import pytest
from support.allocations import count, counter
from support.cluster import TIMEOUT
from support.harness import is_ready, until
from support.wire import JSON_TYPE, Connection, bearer, event

pytestmark = pytest.mark.cluster(
    flags=("--requests-per-second-per-address", "off", "--requests-per-second-per-token", "off")
)

TOKEN_LIMIT = 10_000
CLIENTS = 4
IMPORTER = {"application": "planox2", "name": "importer"}


def create(server, resource, bodies):
    """The `data` of each new row, in any order."""
    headers = bearer(server.admin_token) + JSON_TYPE

    def create_in_turn(first):
        rows = []
        with Connection(server.port, TIMEOUT) as connection:
            for body in bodies[first::CLIENTS]:
                response = connection.ask(
                    "POST", f"/api/v1/{resource}/create", json.dumps(body).encode(), headers
                )
                assert response.status == 200, response.body[:300]
                rows.append(response.json["data"])
        return rows

    with ThreadPoolExecutor(CLIENTS) as pool:
        return [row for part in pool.map(create_in_turn, range(CLIENTS)) for row in part]


def create_users(server, name, number):
    return create(server, "users", [{"email": f"{name}{each}@example.com"} for each in range(number)])


def doctor(server, token=None):
    done = server.run("doctor", "--json", token=token, code=None)
    assert done.stdout, done.stderr
    return done.json


def allocations_with(server, environment):
    """Restarts the server; the allocations of its start, and of a page of 50 users."""
    server.stop()
    before = count(environment)
    server.start(environment=environment)
    # Seldom, for these requests allocate too.
    until(lambda: is_ready(server.port), 10 * TIMEOUT, "the server is ready", pause=0.2)
    start = count(environment) - before
    pages = []
    for _ in range(5):
        before = count(environment)
        server.call("POST", "/api/v1/users/index", {"count": True})
        pages.append(count(environment) - before)
    # The least, because timers allocate too.
    return SimpleNamespace(start=start, page=min(pages))


@pytest.fixture(scope="class")
def users(server, scratch):
    environment = counter(scratch)
    made = create_users(server, "user", 150)
    few = allocations_with(server, environment)
    made += create_users(server, "more", 1_350)
    many = allocations_with(server, environment)
    print(f"allocations: {few} with 150 users, {many} with 1,500")
    return SimpleNamespace(made=made, few=few, many=many)


class TestManyUsers:
    def test_a_start_with_ten_times_the_users_allocates_at_most_twelve_times_as_much(self, users):
        assert users.many.start <= 12 * users.few.start

    def test_a_page_costs_the_same_among_ten_times_the_users(self, users):
        assert users.many.page <= 1.2 * users.few.page

    def test_a_list_goes_on_although_the_last_user_of_a_page_was_deleted(self, server, users):
        first = server.call("POST", "/api/v1/users/index", {"page.size": 1_000})["data"]
        server.call("POST", "/api/v1/users/delete", {"id": first["results"][-1]["id"]})
        rest = server.call("POST", "/api/v1/users/index", {"page.size": 1_000, "page.after": first["next"]})
        listed = [row["id"] for row in first["results"] + rest["data"]["results"]]
        assert listed == sorted(row["id"] for row in users.made)


def after_removal(server, resource, removal, body):
    """The rows after the second one, and the response to a cursor at it once it is removed."""
    route = f"/api/v1/{resource}/index"
    rows = server.call("POST", route, body)["data"]["results"]
    cursor = server.call("POST", route, body | {"page.size": 2})["data"]["next"]
    server.call("POST", f"/api/v1/{resource}/{removal}", {"id": rows[1]["id"]})
    return rows[2:], server.ask("POST", route, body | {"page.after": cursor}).json


def test_a_filtered_list_goes_on_after_a_row_that_is_deleted_or_no_longer_matches(server):
    create_users(server, "user", 8)
    create(server, "tokens", [{"application": "planox2", "name": name} for name in "abcde"])
    for case in [
        ("users", "delete", {"search.term": "user"}),
        ("users", "delete", {"search.term": "user", "sort.order": "desc"}),
        ("tokens", "revoke", {"filters": ["state:active", "application:planox2"], "sort.by": "name"}),
    ]:
        rest, response = after_removal(server, *case)
        assert response["data"]["results"] == rest, case


def test_a_sorted_list_says_that_it_cannot_go_on_after_a_deleted_row(server):
    create_users(server, "user", 8)
    _, response = after_removal(server, "users", "delete", {"sort.by": "email"})
    assert [error["attr"] for error in response.get("errors") or []] == ["page.after"]


@pytest.fixture(scope="class")
def tokens(server):
    return create(server, "tokens", [IMPORTER] * (TOKEN_LIMIT * 8 // 10))


@pytest.mark.usefixtures("tokens")
class TestManyTokens:
    def test_doctor_warns_before_the_limit_of_tokens(self, server):
        warnings = doctor(server)["warnings"]
        assert any("8001 active tokens" in text and "close to" in text for text in warnings), warnings

    def test_doctor_says_that_the_token_of_an_application_sees_no_limits(self, server, tokens):
        unseen = doctor(server, tokens[1]["token"])["not_seen"]
        assert any(text.startswith("limits") for text in unseen), unseen

    def test_the_refusal_names_the_limit_and_what_to_do(self, server, tokens):
        create(server, "tokens", [IMPORTER] * (TOKEN_LIMIT - 1 - len(tokens)))
        refusal = server.ask("POST", "/api/v1/tokens/create", IMPORTER).json
        error = refusal["errors"][0]
        assert (refusal["status"], error["attr"], error["message"]) == ("invalid-param", "id", "not allowed")
        assert "10000 active tokens" in error["detail"]
        assert "daybook token delete" in error["detail"]

    def test_at_the_limit_doctor_does_not_advise_creating_a_token(self, server):
        (advice,) = [text for text in doctor(server)["warnings"] if "only one administrator token" in text]
        assert "does not allow a second one" in advice and "token create" not in advice

    def test_a_revoked_token_makes_room_and_still_names_its_events_after_a_restart(self, server, tokens):
        server.append([event("old")], tokens[0]["token"])
        server.call("POST", "/api/v1/tokens/revoke", {"id": tokens[0]["id"]})
        create(server, "tokens", [{"kind": "admin"}])
        server.restart()
        assert server.ask("POST", "/api/v1/tokens/create", IMPORTER).status == 400
        assert [row["written_by_name"] for row in server.replay("unique_id=old")] == ["importer"]
