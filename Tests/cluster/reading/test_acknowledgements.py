"""Acknowledgements of subscriptions: without the lease, at another gateway, and of a restart row."""

from collections.abc import Callable
from typing import Any

import pytest
from support.cluster import FULL_TOKEN, GATEWAY, Cluster
from support.harness import BINARY, until
from support.lines import LinedCluster
from support.releases import PREVIOUS, program
from support.restoring import restore
from support.wire import Answer, event

FIRST, SECOND = "ab" * 16, "cd" * 16

pytestmark = pytest.mark.cluster(token_flags=FULL_TOKEN)


class Reader:
    def __init__(self, cluster: Cluster, name: str, lease: str = FIRST) -> None:
        self.cluster, self.name, self.lease = cluster, name, lease

    def create(self, **settings: object) -> None:
        body = {"name": self.name, "from": 0, **settings}
        self.cluster.call("POST", "/v1/subscriptions", body, token=self.cluster.token)

    def get(self, limit: int | None = None, to: str = GATEWAY) -> Answer:
        query = f"lease={self.lease}" + (f"&limit={limit}" if limit else "")
        target = f"/v1/subscriptions/{self.name}/events?{query}"
        return self.cluster.ask("GET", target, token=self.cluster.token, to=to)

    def page(self, limit: int | None = None, to: str = GATEWAY) -> Any:
        response = self.get(limit, to)
        assert response.status == 200, response.body[:300]
        return response.json

    def acknowledge(self, page: Any, **changes: object) -> Answer:
        body = {"sequence": page["sequence"], "generation": page["generation"], "lease": self.lease} | changes
        given = {name: value for name, value in body.items() if value is not None}
        return self.cluster.ask(
            "POST", f"/v1/subscriptions/{self.name}/acknowledge", given, self.cluster.token
        )


def post(cluster: Cluster, *names: str) -> None:
    cluster.append([event(name) for name in names], token=cluster.token)


def ids(page: Any) -> list[str]:
    return [row.get("unique_id", "restart") for row in page["events"]]


def refusal(response: Answer) -> tuple[int, str]:
    return response.status, response.json.get("title")


class TestOneServer:
    def test_an_acknowledgement_without_the_lease_counts_and_leaves_the_lease(self, server: Cluster) -> None:
        post(server, "a", "b", "c")
        standby, slow = Reader(server, "copy"), Reader(server, "copy", SECOND)
        standby.create()
        page = standby.page(2)
        assert refusal(slow.acknowledge(page, generation=None)) == (409, "subscription-in-use")
        assert refusal(slow.acknowledge(page, generation=1)) == (409, "subscription-reset")
        assert slow.acknowledge(page).json["next_sequence"] == page["sequence"] + 1
        assert refusal(slow.get()) == (409, "subscription-in-use")
        # The standby finishes the same page, and no late acknowledgement moves the position back.
        assert standby.acknowledge(page).status == 200
        assert slow.acknowledge(page, sequence=page["events"][0]["sequence"]).status == 200
        assert ids(standby.page()) == ["c"]

    def test_an_idle_reader_that_acknowledges_empty_pages_writes_nothing(self, server: Cluster) -> None:
        reader = Reader(server, "copy")
        assert reader.acknowledge(reader.page()).status == 200

        def writes_nothing() -> bool:
            """A checkpoint of the earlier events may come in between."""
            before = server.view()[1]["last_index"]
            for _ in range(100):
                assert reader.acknowledge(reader.page()).status == 200
            return bool(server.view()[1]["last_index"] == before)

        until(writes_nothing, 60, "the log stays as it is")

    def test_a_page_has_1000_rows_unless_it_asks_for_up_to_10000(self, server: Cluster) -> None:
        names = [f"many-{number}" for number in range(1100)]
        post(server, *names)
        reader = Reader(server, "copy")
        default, whole = reader.page(), reader.page(10_000)
        assert (ids(default), default["caught_up"]) == (names[:1000], False)
        assert (ids(whole), whole["caught_up"]) == (names, True)
        assert reader.get(10_001).status == 400


class TestRestore:
    @pytest.fixture(scope="class")
    @classmethod
    def old_page(cls, server: Cluster) -> Any:
        """A page of the log that the restore replaces."""
        post(server, "read", "unread")
        copy, plain = Reader(server, "copy"), Reader(server, "plain")
        copy.create(removals=True)
        plain.create()
        assert copy.acknowledge(copy.page(1)).status == 200
        server.run("backup", server.directory / "backup")
        post(server, "lost")
        page = plain.page()
        restore(server, server.directory / "backup")
        post(server, "new-0", "new-1")
        return page

    def test_a_page_of_the_old_log_cannot_be_acknowledged(self, server: Cluster, old_page: Any) -> None:
        plain = Reader(server, "plain")
        for _ in range(2):
            assert refusal(plain.acknowledge(old_page)) == (409, "subscription-reset")
            assert ids(plain.page()) == ["read", "unread", "new-0", "new-1"]

    def test_the_restart_row_has_its_own_page_and_cannot_be_skipped(self, server: Cluster) -> None:
        copy = Reader(server, "copy")
        page = copy.page()
        assert (ids(page), page["caught_up"]) == (["unread"], False)
        assert copy.acknowledge(page).status == 200
        page = copy.page()
        assert (ids(page), page["caught_up"]) == (["restart"], False)
        assert page["sequence"] == page["events"][-1]["sequence"]
        assert refusal(copy.acknowledge(page, sequence=page["sequence"] + 1)) == (409, "subscription-reset")
        assert copy.page()["events"] == page["events"]

    def test_its_acknowledgement_begins_the_copy_again_once(self, server: Cluster) -> None:
        copy = Reader(server, "copy")
        page = copy.page()
        assert copy.acknowledge(page).json["next_sequence"] == 0
        server.restart()
        again = copy.page()
        assert refusal(copy.acknowledge(page)) == (409, "subscription-reset")
        assert ids(again) == ids(copy.page()) == ["read", "unread", "new-0", "new-1"]
        assert copy.acknowledge(again).json["next_sequence"] == again["sequence"] + 1
        last = server.replay("resource=administration")[-1]
        assert (last["action"], last["subject"], last["written_by"]) == (
            "subscriptions/reset",
            "copy",
            "leader",
        )


def test_the_restart_row_comes_again_until_the_upgrade_is_finished(start_cluster: Callable[..., Cluster]) -> None:
    old = start_cluster(serve=True, token_flags=FULL_TOKEN, binary=program(PREVIOUS))
    post(old, "kept")
    copy = Reader(old, "copy")
    copy.create(removals=True)
    Reader(old, "piped").create(removals=True)
    old.run("backup", old.directory / "backup")
    restore(old, old.directory / "backup")
    old.binary = BINARY
    old.restart()
    assert copy.acknowledge(copy.page(1)).status == 200
    for _ in range(2):
        page = copy.page()
        assert ids(page) == ["restart"]
        assert copy.acknowledge(page).json["next_sequence"] == page["events"][0]["sequence"]
    stopped = old.run("replay", "--subscription", "piped", token=old.token, code=1)
    assert "upgrade finish" in stopped.stderr and ids({"events": stopped.rows}) == ["kept", "restart"]
    old.run("upgrade", "finish")
    until(lambda: copy.acknowledge(copy.page()).json["next_sequence"] == 0, 60, "the copy begins again")
    assert ids(copy.page()) == ["kept"]


@pytest.mark.cluster(kind=LinedCluster, flags=(), election_ms=2000, gateways="ab")
def test_a_gateway_that_lags_returns_no_acknowledged_row(cluster: LinedCluster) -> None:
    post(cluster, "a", "b", "c")
    cluster.delay([1, 2, 3], "b", 0.3, one_way=True)
    reader = Reader(cluster, "copy")
    reader.create()
    for name in "abc":
        page = reader.page(1, to="b")
        assert ids(page) == [name]
        assert reader.acknowledge(page).status == 200
