"""Lists and metrics show the age of the oldest revision that a sink or subscription has yet to get."""

import re

import pytest
from support import readers
from support.cluster import TIMEOUT
from support.fake_clock import DAY, HOUR
from support.harness import until
from support.wire import event

SUBSCRIPTIONS, SINKS = ("all", "second-host"), ("hook", "filtered", "trail")


def rows(cluster):
    listed = cluster.call("GET", "/v1/cluster/subscriptions")["subscriptions"]
    return {row["name"]: row for row in listed + cluster.call("GET", "/v1/sinks")["sinks"]}


def oldest(cluster):
    return {name: row["oldest_unread_at"] for name, row in rows(cluster).items()}


def table_row(cluster, noun, name):
    head, *lines = (re.split(r"  +", line.strip()) for line in cluster.run(noun, "list").stdout.splitlines())
    return next(dict(zip(head, cells, strict=False)) for cells in lines if name in cells[:2])


def samples(cluster):
    """The ages in /metrics, by the reader's name."""
    text = cluster.ask("GET", "/metrics").body.decode()
    patterns = (
        r'daybook_subscription_oldest_unread_age_seconds\{application="planox2",subscription="(.+)"\} (.+)',
        r'daybook_sink_oldest_unread_age_seconds\{sink="(.+)"\} (.+)',
    )
    return {name: float(age) for pattern in patterns for name, age in re.findall(pattern, text)}


def await_ages(cluster, expected):
    """Lists and metrics have these ages, in days."""
    listed = {name: round(row["oldest_unread_age_seconds"] / DAY) for name, row in rows(cluster).items()}
    assert listed == expected

    def agree():
        return {name: round(age / DAY) for name, age in samples(cluster).items()} == expected

    until(agree, TIMEOUT, f"the metrics have {expected}", 0.1)


def post(cluster, name, application="planox2", **fields):
    return cluster.append([event(name, application=application, **fields)])[0]


@pytest.fixture(scope="class")
def posted():
    """Receipts by the event's id."""
    return {}


@pytest.mark.cluster(fake_clock=True)
class TestLag:
    def test_administrative_events_are_unread_only_for_a_sink_that_sends_them(self, cluster, posted):
        cluster.run("subscription", "create", "all", token=cluster.token)
        cluster.run("subscription", "create", "second-host", "--query", "host:fms-02", token=cluster.token)
        readers.create_waiting_sink(cluster, "hook")
        readers.create_waiting_sink(cluster, "filtered", "--filter", "host_name:fms-02")
        readers.create_waiting_sink(cluster, "trail", "--administration")
        cluster.run("hold", "add", "some-run", "--reason", "audit")
        start = readers.sink(cluster, "trail")["next_sequence"]
        posted["hold"] = cluster.replay(f"resource=administration&from={start}")[0]
        cluster.advance(1)
        assert oldest(cluster) == dict.fromkeys(SUBSCRIPTIONS + SINKS) | {
            "trail": posted["hold"]["recorded_at"]
        }
        assert rows(cluster)["all"]["oldest_unread_age_seconds"] == 0
        assert rows(cluster)["all"]["behind"] > 0
        assert table_row(cluster, "subscription", "all")["BEHIND"] == "0"
        assert table_row(cluster, "sink", "hook")["BEHIND"] == "0"
        await_ages(cluster, dict.fromkeys(SUBSCRIPTIONS + SINKS, 0) | {"trail": 1})

    def test_only_revisions_within_filter_and_reach_count(self, cluster, posted):
        for name, fields in (
            ("foreign", {"application": "planoorder"}),
            ("plain", {}),
            ("matching", {"host_name": "fms-02"}),
        ):
            posted[name] = post(cluster, name, **fields)
            cluster.advance(1)
        first = {"trail": "hold", "hook": "foreign", "all": "plain", "second-host": "matching"}
        first["filtered"] = "matching"
        assert oldest(cluster) == {reader: posted[name]["recorded_at"] for reader, name in first.items()}
        await_ages(cluster, {"trail": 4, "hook": 3, "all": 2, "second-host": 1, "filtered": 1})

    def test_the_applications_own_list_and_the_tables_have_it(self, cluster, posted):
        own = cluster.call("GET", "/v1/subscriptions", token=cluster.token)["subscriptions"]
        row = next(row for row in own if row["name"] == "all")
        assert row["oldest_unread_at"] == posted["plain"]["recorded_at"]
        assert row["oldest_unread_age_seconds"] == pytest.approx(2 * DAY, abs=HOUR)
        for noun in ("subscription", "sink"):
            assert cluster.run(noun, "list").stdout.splitlines()[0].endswith("OLDEST UNREAD")
        for noun, name in (("subscription", "all"), ("sink", "hook")):
            assert table_row(cluster, noun, name)["BEHIND"] == f"<={rows(cluster)[name]['behind']}"

    def test_it_follows_acknowledgements_and_resets_and_outlasts_a_compaction(self, cluster, posted):
        cluster.run("replay", "--subscription", "all", token=cluster.token)
        assert oldest(cluster)["all"] is None
        cluster.run("subscription", "reset", "planox2/all", "--from", "0")
        assert oldest(cluster)["all"] == posted["plain"]["recorded_at"]
        post(cluster, "plain", notes=["revised"])
        cluster.run("compact", "--wait")
        cluster.until_settled()
        assert oldest(cluster)["all"] == posted["plain"]["recorded_at"]
        await_ages(cluster, {"trail": 4, "hook": 3, "all": 2, "second-host": 1, "filtered": 1})

    def test_without_a_leader_it_is_unknown(self, cluster):
        cluster.kill(1)
        cluster.kill(2)
        until(lambda: not cluster.has_leader(), TIMEOUT, "no leader serves")
        until(lambda: not samples(cluster), TIMEOUT, "the metrics have no ages", 0.1)
        listed = rows(cluster)
        assert set(listed) == {*SUBSCRIPTIONS, *SINKS}
        assert [name for row in listed.values() for name in row if name.startswith("oldest_unread")] == []
        assert cluster.run("subscription", "list").stdout.splitlines()[1].endswith("unknown")

    def test_a_new_leader_knows_it_again(self, cluster):
        cluster.restart(1)
        cluster.until_ready()
        await_ages(cluster, {"trail": 4, "hook": 3, "all": 2, "second-host": 1, "filtered": 1})
