"""The cases of data/*-cases.json, in order and on empty stores: against `daybook serve`, against a gateway
in front of three nodes, and against one whose nodes are killed all the time.

Tests/cluster/README.md says what cases are made of.
"""

import base64
import json
import os
import signal
import stat
import threading
from pathlib import Path

import pytest
from support.harness import FILES, until
from support.wire import Connection, ask, bearer, post, request_bytes

# One case in so many meets a kill; which ones, the seed says.
KILL_EVERY = 10
ENVELOPE = ["code", "status", "message", "data", "errors", "session", "application", "redirect", "request_id"]
CASES = [
    case
    for kind in ("contract", "more", "directory", "index", "reach")
    for case in json.loads(Path(FILES, f"{kind}-cases.json").read_bytes())
]
each_case = pytest.mark.parametrize("case", CASES, ids=lambda case: case["name"])


def expand(value, tokens):
    """The value with `$NAME` and `$repeat` replaced."""
    if isinstance(value, str):
        # The longest name first: one may begin with another.
        for name in sorted(tokens, key=len, reverse=True):
            value = value.replace("$" + name, tokens[name])
        return value
    if isinstance(value, list):
        return [expand(element, tokens) for element in value]
    if isinstance(value, dict):
        if "$repeat" in value:
            return value["$repeat"] * value["times"]
        return {name: expand(member, tokens) for name, member in value.items()}
    return value


def body_of(case, tokens):
    if "encoded_body" in case:
        return base64.b64encode(json.dumps(expand(case["encoded_body"], tokens)).encode())
    if "body" in case:
        return json.dumps(expand(case["body"], tokens)).encode()
    raw = case.get("raw_body", "")
    if isinstance(raw, dict):
        raw = "".join(expand(part, tokens) for part in raw["$join"])
    if raw.startswith("base64:"):
        return base64.b64decode(raw[7:])
    return expand(raw, tokens).encode()


def headers_of(case, tokens):
    headers = []
    if case.get("content_type") is not None:
        headers.append(("Content-Type", case["content_type"]))
    for name, value in case.get("headers", {}).items():
        headers.append((name, expand(value, tokens)))
    return headers


# What is compared


def matches(found, expected, what):
    """Objects by the members that are named, everything else by equality; `$any` is anything, `$some` anything but null."""
    if expected == "$any" or (expected == "$some" and found is not None):
        return
    if isinstance(expected, dict) and isinstance(found, dict):
        for name, member in expected.items():
            assert name in found, f"{what} lacks {name}: {found!r}"
            matches(found[name], member, f"{what}.{name}")
    elif isinstance(expected, list) and isinstance(found, list):
        assert len(found) == len(expected), f"the length of {what} ({found!r})"
        for place, element in enumerate(expected):
            matches(found[place], element, f"{what}[{place}]")
    else:
        assert type(found) is type(expected) and found == expected, (
            f"{what}: found {found!r}, expected {expected!r}"
        )


def compare_envelope(answer, expect):
    """What every answer of the compatible surface must be, whatever it says."""
    assert answer.header("content-type") == "application/json; charset=utf-8", "the content type"
    pairs = json.loads(answer.body, object_pairs_hook=lambda pairs: pairs)
    names = [name for name, _ in pairs]
    assert names == [name for name in ENVELOPE if name in names], "the order of the members"
    envelope = answer.json
    assert envelope["code"] == answer.status, "code"
    assert envelope["message"], "message is empty"
    assert envelope["request_id"], "request_id is empty"
    for error in envelope.get("errors", []):
        assert error["detail"], f"no detail in {error}"
    if "keys" in expect:
        assert names == expect["keys"], "the members"
    for name in expect.get("lacks", []):
        assert name not in names, f"the answer has {name}"
    assert envelope["status"] == expect["status"], "status"
    errors = [[error["attr"], error["message"]] for error in envelope.get("errors", [])]
    assert errors == expect.get("errors", []), "errors"
    if expect["http"] != 200 and expect["status"] != "not-ready":
        assert "data" not in envelope, f"a refusal has data: {envelope}"


def compare(answer, case, tokens):
    expect = expand(case["expect"], tokens)
    shown = answer.body[:400]
    assert answer.status == expect["http"], f"the HTTP status of {shown!r}"
    if "status" in expect:
        compare_envelope(answer, expect)
    if "data" in expect:
        found = answer.json["data"] if "status" in expect else answer.json
        matches(found, expect["data"], "data")
    if "lines" in expect:
        matches(answer.lines, expect["lines"], "lines")
    if "problem" in expect:
        assert answer.header("content-type") == "application/problem+json", "the content type"
        assert answer.json["type"].rsplit(":", 1)[1] == expect["problem"], "the problem"
        assert answer.json["status"] == expect["http"], "the problem's status"
        if "errors" in expect:
            errors = [[error["attr"], error["message"]] for error in answer.json["errors"]]
            assert errors == expect["errors"], "errors"
    for name, value in expect.get("headers", {}).items():
        found = answer.header(name)
        assert found is not None and value in ("$any", found), f"{name}: {found!r}, not {value!r}"
    if "contains" in expect:
        text = "".join(answer.body.decode().split())
        assert "".join(expect["contains"].split()) in text, f"{expect['contains']!r} is not there"


# Where it is sent


def run_case(port, case, tokens):
    """Adds what the case keeps to `tokens`."""
    route = expand(case["route"], tokens)
    answer = ask(port, case["method"], route, body_of(case, tokens), headers_of(case, tokens))
    compare(answer, case, tokens)
    for kept, path in case.get("keep", {}).items():
        value = answer.json
        for member in path.split("."):
            value = value[member]
        tokens[kept] = value


def make_tokens(port, admin, application=None):
    """The tokens that cases name."""

    def create(**parameters):
        answer = post(port, "/api/v1/tokens/create", {"token": admin, **parameters})
        assert answer.status == 200, f"a token is made ({answer.body!r})"
        return answer.json["data"]

    revoked = create(application="planox2")
    answer = post(port, "/api/v1/tokens/revoke", {"token": admin, "id": revoked["id"]})
    assert answer.status == 200, "a token is revoked"
    read_only = create(
        application="planox2",
        name="reader",
        permissions=["audit_events_fmp/read", "audit_events_fmp/history"],
    )
    tokens = {
        "APP_TOKEN": application or create(application="planox2")["token"],
        "ADMIN_TOKEN": admin,
        "READ_TOKEN": read_only["token"],
        "READ_ID": read_only["id"],
        "WRITE_TOKEN": create(application="planox2", permissions=["audit_events_fmp/create"])["token"],
        "REPLAY_TOKEN": create(application="planox2", permissions=["events/replay"])["token"],
        "ORDER_TOKEN": create(application="planoorder")["token"],
        "REVOKED_TOKEN": revoked["token"],
        "REVOKED_ID": revoked["id"],
    }
    until(
        lambda: is_known(port, tokens["ORDER_TOKEN"]) and not is_known(port, revoked["token"]),
        60,
        "the gateway knows the tokens",
    )
    return tokens


def is_known(port, token):
    answer = post(port, "/api/v1/audit_events_fmp/read", {"token": token, "unique_id": "none"})
    return answer.status != 401


def follow_until(port, admin, command):
    """`command`: what ends the reading, of the reader's token."""
    reader = post(
        port,
        "/api/v1/tokens/create",
        {"token": admin, "application": "planox2", "permissions": ["events/replay"]},
    ).json["data"]
    until(lambda: is_known(port, reader["token"]), 60, "the gateway knows the token")
    with Connection(port) as connection:
        connection.send(request_bytes("GET", "/v1/events?follow=true", headers=bearer(reader["token"])))
        assert connection.head()[0] == 200, "the status"
        assert connection.chunk(), "there are rows"
        route, parameters = command(reader)
        answer = post(port, "/api/v1/" + route, {"token": admin, **parameters})
        assert answer.status == 200, f"the status of {route}"
        # Cut off, without the last chunk: nobody takes it for the end of the log.
        assert not connection.rest().endswith(b"0\r\n\r\n"), "the answer is not whole"


class Killer:
    """Kills a node while a request is on its way, mostly the leader, and starts it again; the next one
    goes when it has caught up."""

    def __init__(self, cluster, rng):
        self.cluster = cluster
        self.random = rng
        self.cases = self.random.randrange(KILL_EVERY)
        self.leaders = 0
        self.others = 0
        self.failures = []
        self.thread = None

    def wait(self):
        if self.thread:
            self.thread.join()

    def strike(self, case):
        """Called right before the request of each case is sent."""
        self.cases += 1
        # Who asks for the state of the cluster is told that a node is down.
        asks_for_state = case["route"].startswith(("/health/", "/v1/cluster"))
        if self.cases % KILL_EVERY and not asks_for_state:
            return
        self.wait()
        leader = self.cluster.leader()
        if asks_for_state:
            return
        victim = leader if self.random.random() < 0.7 else self.random.choice([1, 2, 3])
        self.leaders += victim == leader
        self.others += victim != leader
        pid = self.cluster.pid(victim)
        # A request takes a few milliseconds: somewhere in them.
        self.thread = threading.Timer(self.random.uniform(0, 0.004), self.kill, (victim, pid))
        self.thread.start()

    def kill(self, victim, pid):
        try:
            os.kill(pid, signal.SIGKILL)
            self.cluster.restart(victim)
        except Exception as error:  # noqa: BLE001 - pytest only warns of what a thread raises.
            self.failures.append(error)


@pytest.fixture(scope="class")
def tokens(cluster):
    return make_tokens(cluster.port, cluster.admin_token, None if cluster.is_serve else cluster.token)


@pytest.fixture(scope="class")
def killer(cluster, rng):
    killer = Killer(cluster, rng)
    yield killer
    killer.wait()


class TestThreeNodes:
    @each_case
    def test_a_gateway_keeps_the_contract(self, cluster, tokens, case):
        run_case(cluster.port, case, tokens)

    def test_a_follower_of_the_log_reads_until_its_token_is_revoked(self, cluster):
        follow_until(
            cluster.port, cluster.admin_token, lambda reader: ("tokens/revoke", {"id": reader["id"]})
        )

    def test_a_follower_of_the_log_reads_until_the_route_is_withdrawn(self, cluster):
        follow_until(
            cluster.port, cluster.admin_token, lambda _: ("routes/withdraw", {"route": "events/replay"})
        )


# No answer may differ, so the gateway gets the time to find the next leader on a busy machine too.
@pytest.mark.cluster(gateway_flags=("--request-deadline-ms", "60000"))
class TestKilledNodes:
    @each_case
    def test_the_contract_holds_while_nodes_are_killed(self, cluster, tokens, killer, case):
        killer.strike(case)
        run_case(cluster.port, case, tokens)

    def test_enough_leaders_were_killed(self, killer):
        killer.wait()
        print(f"{killer.leaders} leaders and {killer.others} others")
        assert killer.failures == []
        assert killer.leaders >= 30


@pytest.mark.cluster(serve=True)
class TestServe:
    def test_only_the_owner_reads_the_first_token(self, cluster):
        cluster.until_ready()
        assert stat.S_IMODE(cluster.admin_token_file.stat().st_mode) == 0o600

    @each_case
    def test_serve_keeps_the_contract(self, cluster, tokens, case):
        run_case(cluster.port, case, tokens)
