"""A restore onto a host of `--cluster-hosts`: the advice that leads to it, its one command, and one log at a time."""

import fcntl
import json
import os
import re
import shlex
import shutil

import pytest
from support.bucket_proxy import BucketFault, BucketProxy
from support.buckets import s3_server
from support.harness import until
from support.listed_hosts import SECONDS, ListedHosts, name
from support.program import daybook
from support.wire import CREATE, event

CONTAINER = {"DAYBOOK_CONTAINER": "true"}


@pytest.fixture
def hosts(scratch):
    with ListedHosts(scratch / "hosts") as listed:
        yield listed


def form(hosts, **variables):
    hosts.start(1, 2, 3, **variables)
    hosts.until_members(1, 2, 3)
    hosts.post(1)


def restore(hosts, host, *words, code=0, **variables):
    """Runs the command as in the host's container."""
    return daybook("restore", *words, environment=hosts.settings(host) | variables, code=code)


def advised(text):
    """The words after `daybook restore`, and the host on which to run them."""
    words, host = re.search(r"`daybook restore (.*?)` on ([\d.]+),", text).groups()
    return shlex.split(words), host


def assert_is_back(hosts):
    """The post has the old token."""
    hosts.until_members(1, 2, 3)
    hosts.post(3, 1)
    hosts.assert_has_all_events(2)


def test_a_restore_beside_running_hosts_takes_no_events(hosts):
    form(hosts)
    hosts.run(1, "backup", hosts.backups(1))
    assert "stop Daybook first" in restore(hosts, 1, hosts.backups(1), code=None).stderr
    hosts.kill(1)
    assert "another directory" in restore(hosts, 1, hosts.backups(1), "--rehearsal", code=2).stderr
    restore(hosts, 1, hosts.backups(1))
    # A start without the list does not end the founding.
    hosts.start(1, DAYBOOK_CLUSTER_HOSTS=None)
    until(lambda: hosts.status(1).get("serves"), SECONDS, "the single server runs")
    hosts.kill(1)
    hosts.start(1)
    hosts.until_unready(1, f"still has the old store: {name(2)}, {name(3)}")
    assert hosts.is_closed(1)
    hosts.until_finding(2, "host-not-joined", f"To keep this cluster, give {name(1)} an empty volume")
    hosts.post(2)
    hosts.assert_has_all_events(3)

    # Hosts that are silent may still take events.
    hosts.kill(2, 3)
    hosts.until_unready(1, f"{name(3)} does not answer")
    assert hosts.is_closed(1)

    # The third node cannot be reached, so the restored cluster has only two voters.
    for host in (2, 3):
        shutil.rmtree(hosts.data(host))
    hosts.start(2)
    hosts.start(3, DAYBOOK_NODE_LISTEN=f"{name(9)}:{hosts.port + 1}")
    hosts.until_finding(1, "leader-not-serving", "until three hosts vote")
    assert hosts.ask(1, "POST", CREATE, json.dumps(event("early", token=hosts.token)))[0] == 503


def test_the_advice_prefers_a_newer_backup_to_the_survivor(hosts):
    form(hosts)
    hosts.kill(3)
    hosts.post(1)
    hosts.run(1, "backup", hosts.backups(1))
    for host in (1, 2):
        hosts.lose_volume(host)
    hosts.start(1, 2, 3, backs_up=True)
    meaning = hosts.until_finding(3, "no-majority", "which has the newest backup")["meaning"]
    assert f"the store of {name(3)} ends at sequence" in meaning and "safe" not in meaning
    words, host = advised(meaning)
    assert (words[0], host) == (str(hosts.backups(1)), name(1))
    assert advised(hosts.until_unready(2, "daybook restore")) == (words, host)

    status = hosts.status(3)
    assert "have empty volumes" in status["summary"]["headline"]
    cards = {node["summary"]["name"]: node["summary"]["state"] for node in status["nodes"]}
    assert cards == {name(1): "Empty", name(2): "Empty", name(3): "Running"}
    found = sorted((each["finding"], each.get("subject")) for each in status["findings"])
    assert found == [("host-not-joined", name(1)), ("host-not-joined", name(2)), ("no-majority", None)]

    # Outside a container, the advised command needs none of the server's variables.
    daybook("restore", *words)
    hosts.until_unready(1, f"still has the old store: {name(3)}")
    hosts.lose_volume(3)
    hosts.start(3)
    assert_is_back(hosts)


def test_the_survivor_is_restored_in_place_and_may_then_be_emptied_whatever_the_old_cluster_did(hosts):
    form(hosts, **CONTAINER)
    shutil.rmtree(hosts.lose_volume(1))
    hosts.start(1, **CONTAINER)
    hosts.until_members(1, 2, 3)
    hosts.run(1, "backup", hosts.backups(1))
    hosts.post(1, 1)
    until(lambda: len({node["applied"] for node in hosts.status(3)["nodes"]}) == 1, SECONDS, "all are level")
    # After a start without a leader, the survivor has applied none of the events that the backup lacks.
    hosts.kill(3)
    for host in (1, 2):
        hosts.lose_volume(host)
    hosts.start(1, 2, 3, backs_up=True, **CONTAINER)
    assert advised(hosts.until_unready(1, "daybook restore")) == ([str(hosts.data(3))], name(3))
    hosts.kill(3)
    restore(hosts, 3, hosts.data(3))
    hosts.start(3)
    hosts.until_members(1, 2, 3)
    # The old cluster has replaced a volume today.
    hosts.lose_volume(3)
    hosts.start(3)
    assert_is_back(hosts)


def test_a_waiting_host_leaves_its_volume_to_a_restore(hosts):
    hosts.start(1)
    hosts.until_unready(1, "does not answer")
    # This is the lock of a restore that has yet to write its first file.
    volume = os.open(hosts.data(1), os.O_RDONLY)
    try:
        fcntl.flock(volume, fcntl.LOCK_EX)
        hosts.until_unready(1, "a restore is under way")
        hosts.start(2, 3)
        hosts.until_unready(2, f"{name(1)} has a store")
        (hosts.data(1) / "node.new").mkdir()
    finally:
        os.close(volume)
    # After a killed restore the host keeps running, so that the command can be repeated in its container.
    hosts.kill(1)
    hosts.start(1)
    hosts.until_unready(1, "a restore did not finish")
    assert not list(hosts.directory.glob("data-*/genesis*"))


def test_one_command_brings_empty_hosts_back_from_their_bucket(hosts, scratch):
    with s3_server(scratch / "store") as store, BucketProxy(store) as proxy:
        bucket = store.bucket()
        variables = CONTAINER | bucket.variables(proxy.url) | {"DAYBOOK_BACKUP_DIRECTORY": bucket.url}
        variables["DAYBOOK_FOLLOW_INTERVAL_MS"] = "200"
        proxy.choose = lambda _: (403, {}, b"<Error><Code>AccessDenied</Code></Error>")
        hosts.start(1, 2, 3, **variables)
        assert "daybook restore" not in hosts.until_unready(1, f"{bucket.url} cannot be read")
        proxy.heal()
        hosts.until_members(1, 2, 3)

        def until_copied():
            end = hosts.status(1)["next_sequence"] - 1

            def is_copied():
                copies = hosts.status(1).get("backups", {}).get("copies", [])
                return any(copy.get("last_sequence", -1) >= end for copy in copies)

            until(is_copied, SECONDS, "the bucket has all events", pause=0.2)
            return end

        # The second posts are only in the pieces after the backup.
        for _ in range(2):
            hosts.post(1)
            end = until_copied()
        # A bucket lies on no volume of the container.
        assert not [
            each for each in hosts.status(1)["findings"] if f"exactly {bucket.url}" in each["meaning"]
        ]
        for host in (1, 2, 3):
            shutil.rmtree(hosts.lose_volume(host))
        hosts.start(1, 2, 3, **variables)
        advice = hosts.until_unready(2, "daybook restore")
        assert advised(advice)[0] == [bucket.url]
        assert int(re.search(r"ends at sequence (\d+)", advice)[1]) >= end
        restore(hosts, 2, bucket.url, **variables)
        assert_is_back(hosts)

        # A host joins a running cluster whatever the bucket does.
        proxy.always(BucketFault.HOLD)
        hosts.lose_volume(3)
        hosts.start(3, **variables)
        hosts.until_members(1, 2, 3)
        hosts.kill(1, 2, 3)

        proxy.heal()
        single = daybook("serve", "--data", scratch / "single", environment=variables, code=None)
        assert single.returncode != 0 and f"`daybook restore {bucket.url} " in single.stderr
