"""Three hosts whose bucket is down for a day, and what their copy may show to others."""

import base64
import contextlib
from pathlib import Path

import pytest
from support import listed_hosts, minio
from support.bucket_proxy import BucketFault, BucketProxy
from support.buckets import s3_server
from support.cluster import Cluster
from support.fake_clock import DAY, HOUR
from support.harness import until
from support.off_site import HOSTS, FollowedHosts, noon_clock, process_tree, readable_objects
from support.ports import allocate

WEBHOOK_SECRET = "a-webhooks-secret-0123456789"


@pytest.fixture(scope="class")
def command_lines():
    """What `ps` has shown of the hosts' processes, whenever one of them has asked the bucket."""
    return set()


@pytest.fixture(scope="class")
def hosts(scratch, command_lines):
    with (
        s3_server(scratch) as store,
        BucketProxy(store) as proxy,
        FollowedHosts(scratch / "site", store.bucket(), proxy, noon_clock(scratch)) as hosts,
    ):

        def look(_):
            for server in list(hosts.processes.values()):
                for pid in process_tree(server.pid):
                    with contextlib.suppress(OSError):
                        command_lines.add(Path(f"/proc/{pid}/cmdline").read_bytes())
            return BucketFault.NONE

        proxy.choose = look
        hosts.found()
        yield hosts


def findings(hosts):
    return [each["finding"] for each in hosts.status(1)["findings"]]


def secrets_of(hosts):
    """Each secret by its name, in the forms that a careless writer would give it."""
    texts = {
        "bucket": minio.SECRET,
        "cluster": listed_hosts.SECRET,
        "token": hosts.token,
        "target": WEBHOOK_SECRET,
    }
    found = {name: text.encode() for name, text in texts.items()}
    found["cluster's bytes"] = bytes.fromhex(listed_hosts.SECRET)
    for host in HOSTS:
        data = hosts.data(host)
        for path in (data / "admin-token", *data.glob("*-key"), *data.glob("tls/*.key")):
            found[f"{path.name} of host {host}"] = max(path.read_bytes().splitlines(), key=len)
    assert {"ca.key of host 1", "genesis.target-key of host 1", "genesis.tlog-key of host 1"} <= set(found)
    return {name: {secret, secret.hex().encode(), base64.b64encode(secret)} for name, secret in found.items()}


class TestOutage:
    def test_the_copy_follows(self, hosts):
        assert hosts.record("before") == 200
        address = f"http://127.0.0.1:{allocate(1)}/{WEBHOOK_SECRET}"
        hosts.command("target", "create", "ops", "--kind", "json", input=address)
        hosts.until_copied()
        assert "copy-late" not in findings(hosts)

    def test_a_day_without_the_bucket_costs_no_post(self, hosts):
        """It hangs for half of the day, and closes each connection for the other half."""
        for hour in range(24):
            hosts.proxy.always(BucketFault.HOLD if hour >= 12 else BucketFault.UNSENT)
            asked = len(hosts.proxy.exchanges)
            assert [hosts.record(f"hour-{hour}-{number}") for number in range(3)] == [200] * 3
            if hour in (0, 12):
                until(lambda asked=asked: len(hosts.proxy.exchanges) > asked, 120, "the bucket is asked")
            hosts.clock.move(HOUR)

    def test_it_is_a_finding_with_the_age_of_the_first_event_that_is_missing(self, hosts):
        until(lambda: "copy-late" in findings(hosts), 120, "the copy is late", 0.3)
        first = next(row for row in hosts.rows().values() if row.get("unique_id") == "hour-0-0")
        copy = hosts.copy()
        assert copy["last_sequence"] < first["sequence"]
        assert DAY <= copy["age_seconds"] < DAY + HOUR

    def test_the_copy_catches_up_by_itself(self, hosts):
        hosts.proxy.heal()
        hosts.until_copied()
        until(lambda: len(hosts.dated_backups()) == 2, 120, "the missed backup is made", 0.3)
        until(
            lambda: not [each for each in findings(hosts) if each.startswith(("copy", "backup"))],
            120,
            "calm",
            0.3,
        )

    def test_a_restore_has_the_whole_day(self, hosts, scratch):
        server = Cluster(scratch / "restored", serve=True, environment=hosts.clock.environment)
        hosts.offline("restore", hosts.bucket.url, "--data", server.data())
        with server:
            restored = [row["unique_id"] for row in server.replay()]
        assert restored == ["before", *(f"hour-{hour}-{number}" for hour in range(24) for number in range(3))]

    def test_no_secret_is_in_an_object_a_log_or_the_process_list(self, hosts, command_lines):
        places = readable_objects(hosts.bucket)
        assert {key.split("/")[0] for key in places} >= {"backups", "files", "keys", "pieces"}
        assert any(b"--follow=false" in line for line in command_lines), "no backup was seen running"
        places["process list"] = b"\n".join(command_lines)
        places["requests"] = str([(each.target, each.headers) for each in hosts.proxy.exchanges]).encode()
        places |= {f"log of host {host}": hosts.processes[host].said().encode() for host in HOSTS}
        places["status"] = hosts.command("status", "--json", code=None).output.encode()
        places["doctor"] = hosts.command("doctor", hosts.bucket.url, code=None).output.encode()
        leaks = [
            (name, place)
            for name, forms in secrets_of(hosts).items()
            for place, content in places.items()
            if any(form in content for form in forms)
        ]
        assert leaks == []
