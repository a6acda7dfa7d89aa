"""curl reads compressed responses, whole and as they come."""

import contextlib
import json
import subprocess

import pytest
from support.cluster import Cluster
from support.wire import event


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    with Cluster(tmp_path_factory.mktemp("compressed"), nodes=1) as cluster:
        cluster.append(event(f"run-{n}", notes=[f"note {n} " * 200]) for n in range(1_000))
        yield cluster


@contextlib.contextmanager
def curl(cluster, target, accepted, coding):
    headers = ("-H", f"Authorization: Bearer {cluster.admin_token}", "-H", f"Accept-Encoding: {accepted}")
    command = ["curl", "-isSN", "-m", "120", "--compressed", *headers, cluster.url + target]
    with subprocess.Popen(command, stdout=subprocess.PIPE) as process:
        try:
            assert f"Content-Encoding: {coding}".encode() in list(iter(lambda: process.stdout.readline().strip(), b""))
            yield process
        finally:
            process.kill()


@pytest.mark.parametrize(("accepted", "coding"), [("gzip, br, zstd", "zstd"), ("*", "gzip")])
@pytest.mark.parametrize("target", ["/v1/events", "/v1/export?format=csv", "/v1/events/run-7"])
def test_a_response_has_the_same_bytes(cluster, target, accepted, coding):
    with curl(cluster, target, accepted, coding) as process:
        assert process.stdout.read() == cluster.ask("GET", target).body
        assert process.wait() == 0


@pytest.mark.parametrize(("accepted", "coding"), [("gzip, br, zstd", "gzip"), ("br, zstd", "zstd")])
def test_a_follower_gets_each_event_at_once(cluster, accepted, coding):
    with curl(cluster, "/v1/events?follow=true&newest=1", accepted, coding) as process:
        process.stdout.readline()
        for name in (f"{coding}-1", f"{coding}-2"):
            cluster.post(name)
            assert json.loads(process.stdout.readline())["unique_id"] == name
