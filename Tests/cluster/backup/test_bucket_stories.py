"""Generated stories that end with the loss of all hosts, against real S3 servers behind a faulty proxy."""

import time

import pytest
from support.amounts import ROUND
from support.bucket_proxy import BucketProxy
from support.bucket_stories import BucketStory
from support.buckets import KINDS, s3_server
from support.cluster import Cluster
from support.harness import SEED
from support.off_site import FollowedHosts, noon_clock


def tell(scratch, kind, seed, further_steps):
    with s3_server(scratch, kind) as store, BucketProxy(store) as proxy:
        BucketStory(scratch, store, proxy, seed).tell(further_steps)


def test_a_short_story_restores_all_that_was_reported_as_copied(scratch):
    tell(scratch, KINDS[ROUND % len(KINDS)], SEED, further_steps=0)


@pytest.mark.long_only
@pytest.mark.parametrize("kind", KINDS)
@pytest.mark.parametrize("number", range(1, 9))
def test_a_long_story_restores_all_that_was_reported_as_copied(scratch, kind, number):
    tell(scratch, kind, 100 * SEED + 2 * number + KINDS.index(kind), further_steps=10)


@pytest.mark.long_only
@pytest.mark.parametrize("kind", KINDS)
def test_a_healthy_bucket_lacks_at_most_the_last_twenty_seconds(scratch, kind, rng):
    """At the default interval, with an event every second."""
    posted = {}
    with (
        s3_server(scratch, kind) as store,
        BucketProxy(store) as proxy,
        FollowedHosts(
            scratch / "site", store.bucket(), proxy, noon_clock(scratch), interval_ms=None
        ) as hosts,
    ):
        hosts.found()
        hosts.until_copied()
        before, start = len(proxy.written()), time.monotonic()
        for number in range(rng.randint(45, 55)):
            assert hosts.record(f"run-{number}") == 200
            posted[f"run-{number}"] = time.monotonic()
            time.sleep(1)
        lost_at = time.monotonic()
        hosts.kill(*hosts.processes)
        assert len(proxy.written()) - before <= (lost_at - start) / 10 + 2
        server = Cluster(scratch / "restored", serve=True, environment=hosts.clock.environment)
        hosts.offline("restore", hosts.bucket.url, "--data", server.data())
        with server:
            restored = {row["unique_id"] for row in server.replay()}
    assert {each for each, at in posted.items() if at < lost_at - 20} <= restored
