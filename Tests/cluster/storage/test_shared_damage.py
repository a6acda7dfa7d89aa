"""The advice for a sealed segment that is damaged on every node, followed as it is printed."""

import os
import re
import shutil
import subprocess

import pytest
from support.cluster import TIMEOUT
from support.dated_backups import undated
from support.files import flip
from support.harness import BINARY
from support.serve_hosts import ServeHosts
from support.stored_files import plain_bytes
from support.wire import event

EARLY = {f"early-{number}" for number in range(20)}
KEPT = EARLY - {"early-0"} | {"late"}


def back_up_and_rewrite(cluster, *flags):
    """Returns the backup. An erasure then rewrites the segment with the early events."""
    cluster.append(event(name, application="planox2") for name in sorted(EARLY))
    cluster.run("backup", undated(cluster.directory / "backup"), *flags)
    cluster.append([event("late", application="planox2")])
    cluster.run("erase", "early-0", "--reason", "asked for", "--wait")
    return cluster.directory / "backup"


def damage_everywhere(cluster):
    cluster.until_equal()
    cluster.stop_all()
    for node in cluster.founders:
        (path,) = [each for each in cluster.files(node).glob("0*.segment") if b"early-7" in plain_bytes(each)]
        flip(path, plain_bytes(path).index(b"early-7"))


def advice(cluster, *flags):
    return " ".join(cluster.offline("repair", "--data", cluster.data(), *flags, code=1).output.split())


def command(text, start):
    return re.search(rf"`({start} [^`]*)`", text)[1]


def shell(cluster, line, **variables):
    path = f"{os.path.dirname(BINARY)}:{os.environ['PATH']}"
    done = subprocess.run(
        line, shell=True, cwd=cluster.directory, env={"PATH": path, "DAYBOOK_TO": cluster.url, **variables},
        stdin=subprocess.DEVNULL, capture_output=True, text=True, check=False, timeout=TIMEOUT,
    )
    assert done.returncode == 0, done.stderr
    return done.stdout


def assert_kept(cluster):
    assert {row["unique_id"] for row in cluster.replay() if "script_name" in row} == KEPT
    cluster.until_equal()


def test_separate_nodes_keep_the_events_with_the_earlier_backup(start_cluster):
    cluster = start_cluster()
    backup = back_up_and_rewrite(cluster)
    damage_everywhere(cluster)
    said = advice(cluster)
    assert f"a new cluster from {backup}" in said
    assert f"a new cluster from {backup}" in " ".join(cluster.offline("verify", cluster.data(), code=1).output.split())
    shell(cluster, command(said, "daybook init cluster"))
    for node in cluster.founders:
        own = command(said, "mv").replace(str(cluster.data()), str(cluster.data(node)))
        shell(cluster, own.replace("--node 1", f"--node {node}"))
    for name in ("genesis", "genesis.tlog-key"):
        shutil.copy(cluster.directory / f"new-{name}", cluster.directory / name)
    cluster.start_all()
    shell(cluster, command(said, "daybook recover"))
    assert_kept(cluster)


def test_hosts_keep_the_events_with_the_earlier_backup(start_cluster):
    hosts = start_cluster(ServeHosts)
    hosts.grow(2, 3)
    back_up_and_rewrite(hosts)
    damage_everywhere(hosts)
    printed = shell(hosts, command(advice(hosts), "daybook restore"))
    hosts.founders = [1]
    hosts.start_all()
    shell(hosts, re.search(r"daybook recover [^`\n]*", printed)[0], DAYBOOK_TOKEN_FILE=str(hosts.admin_token_file))
    hosts.cluster_id = hosts.status()["cluster_id"]
    for node in (2, 3):
        shutil.rmtree(hosts.data(node))
    hosts.grow(2, 3)
    assert_kept(hosts)


@pytest.mark.parametrize("serve", [True, False], ids=["one host", "three nodes"])
def test_an_earlier_backup_that_has_moved_is_named_once_it_is_given(start_cluster, serve):
    cluster = start_cluster(serve=serve)
    moved = back_up_and_rewrite(cluster).rename(cluster.directory / "moved")
    damage_everywhere(cluster)
    assert "ount or fetch" in advice(cluster)
    assert f"daybook restore {moved} " in advice(cluster, "--from", moved)


def test_without_a_backup_the_last_resort_is_named(start_cluster):
    cluster = start_cluster()
    cluster.append(event(name, application="planox2") for name in sorted(EARLY))
    cluster.seal()
    damage_everywhere(cluster)
    said = advice(cluster)
    cluster.start_all()
    shell(cluster, command(said, "daybook compact"), DAYBOOK_TOKEN=cluster.admin_token)
    cluster.offline("verify", cluster.data())
