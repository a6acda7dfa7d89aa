"""`--from` takes a time in all five commands: it means the first record at or after it."""

import itertools
from datetime import UTC, datetime, timedelta

import pytest
from support import readers
from support.expiry import APPLICATION, expire, expiring, record_singly

NUMBERS = itertools.count()
OLD, MIDDLE, NEW = ["old-0", "old-1"], ["middle-0", "middle-1"], ["new-0", "new-1"]


def replay(cluster, when, code=0):
    done = cluster.run("replay", "--from", when, code=code)
    return done, done.rows[0]["sequence"] if done.rows else None


def create_subscription(cluster, when, code=0):
    name = f"reader-{next(NUMBERS)}"
    done = cluster.run("subscription", "create", name, "--from", when, token=cluster.token, code=code)
    return done, None if done.returncode else readers.subscription(cluster, name)["next_sequence"]


def reset_subscription(cluster, when, code=0):
    name = f"reader-{next(NUMBERS)}"
    cluster.run("subscription", "create", name, token=cluster.token)
    done = cluster.run("subscription", "reset", f"{APPLICATION}/{name}", "--from", when, code=code)
    return done, readers.subscription(cluster, name)["next_sequence"]


def create_sink(cluster, when, code=0):
    name = f"sink-{next(NUMBERS)}"
    done = readers.create_waiting_sink(cluster, name, "--from", when, code=code)
    return done, None if done.returncode else readers.sink(cluster, name)["next_sequence"]


def resume_sink(cluster, when, code=0):
    name = f"sink-{next(NUMBERS)}"
    readers.create_waiting_sink(cluster, name)
    cluster.run("sink", "pause", name)
    done = cluster.run("sink", "resume", name, "--from", when, code=code)
    return done, readers.sink(cluster, name)["next_sequence"]


# Each returns the command's result, and the sequence at which its reader then stands.
COMMANDS = (replay, create_subscription, reset_subscription, create_sink, resume_sink)
each_command = pytest.mark.parametrize("command", COMMANDS)


def unread(cluster, command, when):
    _, position = command(cluster, when)
    return [] if position is None else [row["unique_id"] for row in cluster.replay(f"from={position}")]


def shifted(text, **duration):
    return (datetime.fromisoformat(text) + timedelta(**duration)).isoformat(timespec="microseconds")


def from_now(cluster, seconds):
    return datetime.fromtimestamp(cluster.clock.now() + seconds, UTC).strftime("%Y-%m-%dT%H:%M:%SZ")


@pytest.fixture(scope="class")
def receipts(cluster):
    """Events that are 42 days old, two days old and new, by their ids."""
    found = record_singly(cluster, *OLD)
    cluster.advance(40)
    found += record_singly(cluster, *MIDDLE)
    cluster.seal()
    cluster.advance(2)
    found += record_singly(cluster, *NEW)
    return dict(zip([*OLD, *MIDDLE, *NEW], found, strict=True))


@pytest.mark.cluster(**expiring() | {"token_flags": ("--application", APPLICATION)})
@pytest.mark.usefixtures("receipts")
class TestStartTimes:
    @each_command
    def test_a_time_includes_the_revision_that_was_recorded_at_it(self, cluster, receipts, command):
        moment = receipts[MIDDLE[1]]["recorded_at"]
        assert unread(cluster, command, moment) == [MIDDLE[1], *NEW]
        assert unread(cluster, command, shifted(moment, microseconds=1)) == NEW

    @each_command
    def test_a_date_or_month_means_its_beginning_and_a_number_a_sequence(self, cluster, receipts, command):
        assert unread(cluster, command, receipts[NEW[0]]["recorded_at"][:10]) == NEW
        assert unread(cluster, command, receipts[MIDDLE[0]]["recorded_at"][:7]) == [*MIDDLE, *NEW]
        assert unread(cluster, command, "24h") == NEW
        assert unread(cluster, command, str(receipts[NEW[1]]["sequence"])) == NEW[1:]

    @each_command
    def test_a_time_before_the_oldest_event_means_all(self, cluster, command):
        assert unread(cluster, command, "1999-12-31") == [*OLD, *MIDDLE, *NEW]

    @each_command
    def test_a_time_after_the_newest_event_means_the_end_of_the_log(self, cluster, command):
        assert unread(cluster, command, from_now(cluster, 50)) == []

    def test_creations_and_resets_at_such_a_time_have_a_hint(self, cluster):
        body = {"name": "late", "from": from_now(cluster, 50)}
        sink = {"kind": "webhook", "address": f"http://127.0.0.1:{readers.sink_port(cluster)}/"}
        assert cluster.call("POST", "/v1/subscriptions", body)["hint"]
        assert cluster.call("POST", "/v1/subscriptions/late/reset", {"from": body["from"]})["hint"]
        assert cluster.call("POST", "/v1/sinks", body | sink | {"name": "late-sink"})["hint"]

    @each_command
    def test_a_time_in_the_future_and_other_words_are_refused(self, cluster, command):
        done, _ = command(cluster, from_now(cluster, 3_600), code=1)
        assert ("future" in done.stderr, done.stdout) == (True, ""), done.stderr
        done, _ = command(cluster, "soon", code=None)
        assert done.returncode in (1, 2) and "from" in done.stderr, done.stderr

    def test_the_old_events_expire(self, cluster):
        assert expire(cluster, 5)["events_expired"] >= len(OLD)

    @each_command
    def test_a_time_in_an_expired_period_gives_all_that_remains(self, cluster, receipts, command):
        when = receipts[OLD[1]]["recorded_at"]
        done, position = command(cluster, when)
        assert [row["unique_id"] for row in cluster.replay(f"from={position}")] == [*MIDDLE, *NEW]
        assert command is replay or position <= receipts[OLD[1]]["sequence"]
        assert "expired" in done.output or command not in (replay, reset_subscription)

    def test_the_responses_say_that_this_period_has_expired_and_a_later_one_has_not(self, cluster, receipts):
        for name, is_expired in ((OLD[0], True), (MIDDLE[0], False)):
            when = receipts[name]["recorded_at"]
            response = cluster.ask("GET", f"/v1/events?from={when}")
            assert (response.header("Daybook-Expired-Before") is not None) == is_expired
            cluster.call("POST", "/v1/subscriptions", {"name": name, "from": when})
            assert ("expired" in cluster.call("GET", f"/v1/subscriptions/{name}/events")) == is_expired
            answer = cluster.call("POST", "/v1/subscriptions/late/reset", {"from": when, "dry_run": True})
            assert answer["may_lack"] == ["expired"] * is_expired
            assert answer["read_again"] == len(MIDDLE + NEW)
