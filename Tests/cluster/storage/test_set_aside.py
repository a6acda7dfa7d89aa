"""Two of three disks are rolled back: the third node keeps the only copy, and erasures name such stores."""

import re
import shlex
import shutil
import subprocess
import time

import pytest
from support import bad_blocks
from support.cluster import TIMEOUT
from support.harness import until
from support.stored_files import flip_stored, holding
from support.wire import event

pytestmark = pytest.mark.cluster(flags=("--segment-bytes", "131072"))


def post(cluster, prefix, count):
    """One entry for each event."""
    names = [f"{prefix}-{number}" for number in range(count)]
    for name in names:
        cluster.append([event(name, application="planox2")])
    return set(names)


def stored(cluster):
    return {row["unique_id"] for row in cluster.replay() if "unique_id" in row}


def findings(cluster):
    return {row["finding"]: row for row in cluster.run("doctor", "--json", code=None).json["findings"]}


def until_found(cluster, name):
    return until(lambda: findings(cluster).get(name), TIMEOUT, f"doctor finds {name}", 0.2)


def start_majority(cluster):
    for member in (2, 3, "a"):
        cluster.start(member)
    until(cluster.has_leader, TIMEOUT, "nodes 2 and 3 serve")


def roll_back_majority(cluster, scratch, is_archived=False):
    """Returns the unique_ids that only node 1 has, which is down."""
    post(cluster, "common", 3)
    cluster.until_equal()
    cluster.stop_all()
    for node in (2, 3):
        shutil.copytree(cluster.data(node), scratch / f"snapshot-{node}")
    cluster.start_all()
    lost = post(cluster, "lost", 12)
    cluster.until_equal()
    if is_archived:
        cluster.seal()
    # A leader that stops hands over, which would begin another term.
    leader = cluster.leader()
    for node in sorted((1, 2, 3), key=lambda node: node == leader):
        cluster.stop(node)
    cluster.stop_all()
    for node in (2, 3):
        shutil.rmtree(cluster.data(node))
        shutil.move(scratch / f"snapshot-{node}", cluster.data(node))
    start_majority(cluster)
    return lost


def recover(cluster, finding, is_damaged=False):
    """Runs the finding's command, and then the same without --dry-run."""
    command = finding["command"].replace("old-node", str(cluster.data(1)))
    words = shlex.split(command.replace("/var/lib/daybook/node", str(cluster.data(2))))[1:]
    assert ("its damaged entries" in cluster.offline(*words).stdout) == is_damaged
    cluster.run(*(word for word in words if word != "--dry-run"))


@pytest.mark.parametrize(
    ("is_archived", "new_events", "seals", "has_new_term"),
    [
        pytest.param(False, 2, 0, True, id="truncation"),
        pytest.param(False, 2, 0, False, id="shorter log in a reused term"),
        pytest.param(False, 30, 0, False, id="longer log in a reused term"),
        pytest.param(False, 30, 6, True, id="takeover"),
        pytest.param(False, 30, 6, False, id="takeover in a reused term"),
        pytest.param(True, 30, 6, False, id="takeover of archived events"),
    ],
)
@pytest.mark.one_in(2)
def test_the_only_copy_is_set_aside_and_the_advice_brings_it_back(
    cluster, scratch, is_archived, new_events, seals, has_new_term
):
    lost = roll_back_majority(cluster, scratch, is_archived)
    if has_new_term:
        start_majority(cluster)
    new = post(cluster, "new", new_events)
    for number in range(seals):
        new |= post(cluster, f"sealed-{number}", 1)
        cluster.seal()
    cluster.start(1)
    finding = until_found(cluster, "log-set-aside")
    cluster.until_equal()
    assert finding["node"] == 1 and not lost & stored(cluster)
    assert "edited" not in cluster.run("doctor", code=1).output
    recover(cluster, finding)
    cluster.make_leader(1)
    assert lost | new <= stored(cluster)
    assert [len(list(cluster.data(node).glob("set-aside*"))) for node in (1, 2, 3)] == [1, 0, 0]


def test_a_follower_that_refuses_both_disks_says_so(cluster, scratch):
    lost = roll_back_majority(cluster, scratch, is_archived=True)
    cluster.start(1)
    until(lambda: cluster.view()[1].get("refused_disks") == [2, 3], TIMEOUT, "node 1 refuses both")
    finding = until_found(cluster, "log-diverged")
    assert "nodes 2 and 3" in finding["problem"] and "rolled back" in finding["problem"]
    assert not {"node-cut-off", "link-down", "disk-went-back"} & set(findings(cluster))
    assert "restart the other nodes" in finding["meaning"] and "undoes erasures" in finding["meaning"]
    cluster.stop(1)
    start_majority(cluster)
    recover(cluster, finding)
    assert lost <= stored(cluster)


def test_the_repair_of_a_damaged_tail_keeps_committed_entries(cluster, scratch):
    lost = roll_back_majority(cluster, scratch)
    start_majority(cluster)
    segment = max(cluster.data(1).glob("0*.segment"))
    flip_stored(segment, segment.read_bytes().index(b"lost-11"))
    cluster.start(1)
    recover(cluster, until_found(cluster, "log-set-aside"), is_damaged=True)
    assert lost - stored(cluster) == {"lost-11"}


def test_a_log_with_a_bad_block_is_set_aside(cluster, scratch):
    roll_back_majority(cluster, scratch)
    start_majority(cluster)
    segment = max(cluster.data(1).glob("0*.segment"))
    lost = bad_blocks.make_unreadable(segment, segment.read_bytes().index(b"lost-11"))
    intact = segment.read_bytes()[: lost.start]
    cluster.start(1, environment=bad_blocks.environment())
    until_found(cluster, "log-set-aside")
    (copy,) = cluster.data(1).glob(f"set-aside-*/{segment.name}")
    assert b"lost-0" in intact and copy.read_bytes().startswith(intact)


def test_an_erasure_names_the_store_until_it_is_deleted(cluster, scratch):
    roll_back_majority(cluster, scratch)
    post(cluster, "new", 30)
    cluster.start(1)
    until_found(cluster, "log-set-aside")
    cluster.restart(1)
    [store] = cluster.data(1).glob("set-aside*")
    erase = ("erase", "common-1", "--reason", "test", "--wait", "--json")
    done = cluster.run(*erase, code=3).json
    assert (done["checked_nodes"], done["unchecked_nodes"], done["set_aside"]) == ([2, 3], [1], [str(store)])
    assert holding(store, b"common-1")
    subprocess.run(shlex.split(re.findall("`(.*?)`", until_found(cluster, "erasure-unfinished")["meaning"])[-1]), check=True)
    until(lambda: cluster.run(*erase, code=None).returncode == 0, TIMEOUT, "the erasure is finished", 0.3)
    assert holding(cluster.data(1), b"common-1") == []
    assert not {"log-set-aside", "erasure-unfinished"} & set(findings(cluster))


@pytest.mark.cluster(serve=True)
def test_a_store_beside_the_node_is_a_warning_until_something_is_erased(cluster):
    cluster.run("token", "create", "--kind", "admin", "--name", "spare")
    post(cluster, "event", 2)
    store = cluster.data() / time.strftime("set-aside-%Y-%m-%dT%H%M%SZ", time.gmtime())
    store.mkdir()
    until(lambda: str(store) in cluster.run("doctor").output, TIMEOUT, "doctor warns and passes", 0.3)
    notice = f"not finished: the old data directory {store}"
    assert notice in cluster.run("erase", "event-0", "--reason", "test").stderr
    assert notice in cluster.run("erase", "event-1", "--reason", "test", "--wait", code=3).stdout
    assert str(store) in until_found(cluster, "erasure-unfinished")["problem"]
    assert str(store) in cluster.run("status").stdout
    # Erasures from before a restore do not count.
    later = store.rename(store.with_name("set-aside-2199-01-01T000000Z"))
    until(lambda: not findings(cluster), TIMEOUT, "the finding ends", 0.3)
    later.rmdir()
    until(lambda: "set_aside" not in cluster.view()[1], TIMEOUT, "the store is gone")
