"""Subscriptions: each event comes until it is acknowledged, through gateways and leaders that die."""

from concurrent.futures import ThreadPoolExecutor
from types import SimpleNamespace

import pytest
from support.cluster import GATEWAY, TIMEOUT
from support.harness import until
from support.wire import event

PATH = "/v1/subscriptions"


class Reader:
    """Takes the events of a subscription, page by page."""

    def __init__(self, cluster, name, gateway=GATEWAY):
        self.cluster, self.token, self.gateway = cluster, cluster.token, gateway
        self.path = f"{PATH}/{name}"
        self.lease = None
        self.taken = []

    def get(self, query=""):
        lease = f"&lease={self.lease}" if self.lease else ""
        return self.cluster.ask(
            "GET", f"{self.path}/events?{query}{lease}", token=self.token, to=self.gateway
        )

    def page(self, query=""):
        answer = self.get(query)
        assert answer.status == 200, answer.body[:200]
        self.lease = answer.json["lease"]
        return answer.json

    def acknowledge(self, sequence):
        body = {"sequence": sequence, "lease": self.lease}
        return self.cluster.ask("POST", f"{self.path}/acknowledge", body, self.token, to=self.gateway)

    def take(self, query=""):
        """The ids of the next events, which are acknowledged."""
        page = self.page(query)
        found = [row["unique_id"] for row in page["events"]]
        if "sequence" in page:
            answer = self.acknowledge(page["sequence"])
            assert answer.status == 200, answer.body[:200]
        self.taken += found
        return found

    def take_until(self, count, query):
        until(lambda: self.take(query) and len(self.taken) >= count, TIMEOUT, f"{count} events are taken")


def append(cluster, *names, **more):
    cluster.append([event(name, **more) for name in names], token=cluster.token)


def create(cluster, **parameters):
    return cluster.ask("POST", PATH, parameters, cluster.token)


class TestSubscriptions:
    @pytest.fixture(scope="class")
    @classmethod
    def waiting(cls, cluster):
        return Reader(cluster, "errors")

    def test_a_subscription_begins_where_the_log_ends_or_where_it_is_told_to(self, cluster):
        append(cluster, "a-0", "a-1")
        assert create(cluster, name="all", **{"from": 0}).json["next_sequence"] == 0
        assert create(cluster, name="errors", filters=["host_name:fms-02"]).json["next_sequence"] > 2
        assert create(cluster, name="all").json["next_sequence"] == 0
        assert create(cluster, name="all", filters=["running"]).status == 400

    def test_events_come_until_they_are_acknowledged_and_then_the_next(self, cluster):
        reader = Reader(cluster, "all")
        first = reader.page("limit=1")
        assert first == reader.page("limit=1")
        assert [reader.take("limit=1"), reader.take(), reader.take()] == [["a-0"], ["a-1"], []]

    def test_a_second_reader_has_to_wait_until_the_lease_is_over(self, cluster):
        reader = Reader(cluster, "all")
        answer = reader.get()
        assert (answer.status, answer.json["title"]) == (409, "subscription-in-use")
        assert 0 < int(answer.header("Retry-After") or 0) <= 61
        reader.lease = "ab" * 16
        assert reader.acknowledge(0).status == 409

    def test_a_waiting_reader_gets_the_next_event_that_matches(self, cluster, waiting):
        with ThreadPoolExecutor() as pool:
            found = pool.submit(waiting.take, "wait=30")
            append(cluster, "b-0")
            append(cluster, "b-1", host_name="fms-02")
            assert found.result() == ["b-1"]

    def test_a_wait_without_events_ends_with_an_empty_page(self, waiting):
        # A node holds the read for 2 s, so the gateway's own timer ends this page.
        assert waiting.take("wait=1") == []

    def test_each_event_is_taken_once_through_a_dead_leader_and_a_dead_gateway(self, cluster):
        cluster.restart("b")
        assert create(cluster, name="steady").status == 200
        reader = Reader(cluster, "steady", "b")
        names = [f"c-{number}" for number in range(300)]
        append(cluster, *names[:100])
        reader.take_until(60, "limit=20")
        leader = cluster.kill_leader()
        append(cluster, *names[100:200])
        reader.take_until(150, "limit=30")
        cluster.kill("b")
        reader.gateway = GATEWAY
        append(cluster, *names[200:])
        reader.take_until(300, "wait=5")
        assert reader.taken == names
        cluster.restart(leader)

    def test_a_deleted_subscription_is_gone_and_its_creation_and_deletion_are_on_record(self, cluster):
        assert cluster.call("DELETE", f"{PATH}/steady", token=cluster.token) == {"deleted": True}
        assert Reader(cluster, "steady").get().status == 404
        rows = cluster.call("GET", PATH, token=cluster.token)["subscriptions"]
        assert sorted(row["name"] for row in rows) == ["all", "errors"]
        rows = cluster.replay("resource=administration")
        actions = [(row["action"], row["subject"]) for row in rows if "subscriptions" in row["action"]]
        assert actions[-2:] == [("subscriptions/create", "steady"), ("subscriptions/delete", "steady")]

    @pytest.fixture(scope="class")
    @classmethod
    def wide(cls, cluster):
        """A subscription of reach all, whose reader has a page that it has not acknowledged."""
        tokens = {}
        for reach in ("all", "own"):
            flags = ("--application", "planoorder", "--reach", reach, "--json")
            tokens[reach] = cluster.run("token", "create", *flags).json["token"]
        until(
            lambda: cluster.ask("POST", PATH, {"name": "wide"}, tokens["all"]).status == 200, 60, "it exists"
        )
        append(cluster, "d-0")
        reader = Reader(cluster, "wide")
        reader.token = tokens["all"]
        return SimpleNamespace(tokens=tokens, reader=reader, sequence=reader.page()["sequence"])

    def test_a_position_beyond_the_end_of_the_log_is_refused(self, cluster, wide):
        assert wide.reader.acknowledge(10**12).status == 400
        assert create(cluster, name="late", **{"from": 20261101}).status == 400

    def test_a_reader_of_narrower_reach_can_neither_read_nor_acknowledge_even_with_the_lease(self, wide):
        wide.reader.token = wide.tokens["own"]
        for response in (wide.reader.get(), wide.reader.acknowledge(wide.sequence)):
            assert response.status == 403
            assert "scope `all`" in response.json["detail"]

    def test_administrators_see_all_subscriptions_and_how_far_each_is_behind(self, cluster, wide):
        rows = cluster.run("subscription", "list", "--json").json["subscriptions"]
        owners = [(row["application"], row["name"]) for row in rows]
        assert owners == [("planoorder", "wide"), ("planox2", "all"), ("planox2", "errors")]
        assert rows[0]["next_sequence"] + rows[0]["behind"] - 1 == wide.sequence
        cells = cluster.run("subscription", "list").stdout.splitlines()[1].split()
        members = ("application", "name", "reach", "made_by", "next_sequence")
        assert cells[:6] == [*(str(rows[0][member]) for member in members), f"<={rows[0]['behind']}"]
        assert cluster.ask("GET", "/v1/cluster/subscriptions", token=cluster.token).status == 403
        assert "planoorder" not in cluster.run("subscription", "list", token=cluster.token).stdout

    def test_after_these_refusals_the_event_is_still_there(self, wide):
        wide.reader.token = wide.tokens["all"]
        assert wide.reader.take() == ["d-0"]
