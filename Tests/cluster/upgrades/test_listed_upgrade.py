"""Listed hosts of the previous release roll to this one as the guide's containers do, and get a bucket."""

import json
import shutil

import pytest
from support.buckets import s3_server
from support.harness import BINARY, until
from support.listed_hosts import SECONDS, ListedHosts, name
from support.mixed_cluster import assert_understood
from support.program import daybook
from support.releases import PREVIOUS, program

HOSTS = (1, 2, 3)
CONTAINER = {"DAYBOOK_CONTAINER": "true"}


class Rollout(ListedHosts):
    def __init__(self, directory, bucket):
        super().__init__(directory)
        self.bucket = bucket
        self.containers = {}

    def start_old(self, host):
        self.up(host, program(PREVIOUS), {"DAYBOOK_BACKUP_DIRECTORY": str(self.backups(host))})

    def start_new(self, host):
        following = {"DAYBOOK_BACKUP_DIRECTORY": self.bucket.url, "DAYBOOK_FOLLOW_INTERVAL_MS": "200"}
        self.up(host, BINARY, self.bucket.variables() | following)

    def up(self, host, binary, variables):
        self.containers[host] = binary, self.settings(host) | CONTAINER | variables
        self.spawn(host, binary, **CONTAINER | variables)

    def run(self, host, *words, **options):
        """As `docker compose exec`: with the host's own program and variables."""
        binary, variables = self.containers[host]
        token = {"DAYBOOK_TOKEN_FILE": str(self.data(host) / "admin-token")}
        return daybook(*words, binary=binary, environment=variables | token, **options)

    def until_passes(self, host, *words):
        until(lambda: self.run(host, *words, code=None).returncode == 0, SECONDS, f"{words} on {host}", 0.2)

    def until_healthy(self):
        for host in HOSTS:
            self.until_passes(host, "health")

    def node(self, host):
        return self.voters(host)[name(host)]

    def lead(self, host):
        self.until_passes(host, "transfer", str(self.node(host)))
        until(lambda: self.status(host).get("leader") == self.node(host), SECONDS, f"host {host} leads", 0.2)

    def roll(self, host):
        self.until_passes(host, "doctor", "--can-stop", str(self.node(host)))
        old = self.processes.pop(host)
        assert old.end() == 0
        assert_understood(old)
        self.post(host % 3 + 1, 2)
        self.start_new(host)
        self.until_serving()

    def until_serving(self):
        self.until_healthy()
        for host in HOSTS:
            self.post(host, 2)

    def until_backups(self, holds, what):
        def found():
            backups = self.status(1).get("backups")
            return backups and holds(backups) and backups

        return until(found, SECONDS, what, 0.2)


@pytest.fixture(scope="class")
def hosts(scratch):
    with s3_server(scratch / "store") as store, Rollout(scratch / "hosts", store.bucket()) as rollout:
        yield rollout


class TestRollout:
    def test_the_previous_release_forms_a_cluster(self, hosts):
        for host in HOSTS:
            hosts.start_old(host)
        hosts.until_serving()

    def test_a_new_host_backs_up_under_an_old_leader_and_says_that_the_copy_waits(self, hosts):
        hosts.lead(3)
        hosts.roll(1)
        backups = hosts.until_backups(
            lambda backups: hosts.bucket.url in json.dumps(backups), "a run has ended"
        )
        place = next(each for each in backups["destinations"] if each["destination"] == hosts.bucket.url)
        assert place["verified"] and "failure" not in place and "copies" not in backups
        assert f"Until `daybook upgrade finish`, {hosts.bucket.url} gets only" in backups["advice"][0]
        assert "until `daybook upgrade finish`" in hosts.processes[1].said()
        assert hosts.until_finding(1, "release-older", "new image")["command"] == ""

    def test_an_empty_host_joins_once_its_own_release_leads(self, hosts):
        hosts.lead(3)
        hosts.roll(2)
        lost = hosts.node(2)
        hosts.lose_volume(2)
        hosts.start_new(2)
        hosts.until_unready(2, f"{name(3)} runs release {PREVIOUS.version}")
        assert hosts.is_closed(2)
        hosts.post(3, 2)
        hosts.lead(1)
        hosts.until_serving()
        assert hosts.node(2) != lost

    def test_the_copy_still_waits_after_the_last_host(self, hosts):
        hosts.roll(3)
        hosts.until_finding(1, "upgrade-unfinished")
        assert "gets only nightly backups" in hosts.run(3, "doctor", code=1).output
        assert "copies" not in hosts.status(1)["backups"]
        hosts.assert_has_all_events(2)

    def test_the_copy_follows_after_the_finish(self, hosts):
        hosts.until_passes(1, "upgrade", "finish")
        hosts.until_serving()
        end = hosts.status(3)["next_sequence"] - 1
        backups = hosts.until_backups(
            lambda backups: any(copy.get("last_sequence", -1) >= end for copy in backups.get("copies", [])),
            "the bucket has all events",
        )
        assert backups["advice"] == []
        for host in HOSTS:
            assert_understood(hosts.processes[host])

    def test_the_bucket_brings_back_every_event_and_the_old_authority(self, hosts):
        authority = hosts.run(1, "tls", "show-ca").stdout
        hosts.kill(*HOSTS)
        for host in HOSTS:
            shutil.rmtree(hosts.data(host))
            hosts.start_new(host)
        hosts.until_unready(1, "daybook restore")
        hosts.run(1, "restore", hosts.bucket.url)
        hosts.until_serving()
        hosts.assert_has_all_events(2)
        assert hosts.run(2, "tls", "show-ca").stdout == authority
