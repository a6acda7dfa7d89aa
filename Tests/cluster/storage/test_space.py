"""Where the disk space goes: the figures against `du`, growth, previews, and what an expiry frees."""

import hashlib
import subprocess

import pytest
from support.cluster import TIMEOUT
from support.expiry import APPLICATION, expire, expiring, record
from support.fake_clock import DAY
from support.harness import until
from support.stored_files import holding, is_compressed
from support.wire import event

PARTS = {
    "segments": "segment_bytes",
    "index": "index_bytes",
    "tree": "tree_bytes",
    "other": "other_bytes",
    "preallocated": "preallocated_bytes",
}
PREFIX = "expiring-"

pytestmark = pytest.mark.cluster(**expiring(1, "--uncompressed-segments", "0"))


def post(cluster, numbers, batch=250, noise=64):
    """Each event has a note with `noise` bytes that do not compress."""
    for start in range(0, len(numbers), batch):
        cluster.append(
            event(
                f"{PREFIX}{number}",
                application=APPLICATION,
                notes=[hashlib.shake_128(b"%d" % number).hexdigest(noise)],
            )
            for number in numbers[start : start + batch]
        )


def du(cluster, *patterns):
    """Of the files that match, or else of the node's directory."""
    paths = [path for pattern in patterns for path in cluster.files().glob(pattern)]
    command = ["du", "--block-size=1", "--total", *(paths if patterns else [cluster.files()])]
    # A file may be removed meanwhile.
    return int(subprocess.run(command, capture_output=True, text=True, check=False).stdout.split()[-2])


def until_compressed(cluster):
    def is_done():
        node = cluster.view()[1]
        through = node["archived_through"]
        if node["columns"]["missing_segments"]:
            return False
        try:
            return all(
                int(path.name[:20]) > through or path.stat().st_size <= 4_096 or is_compressed(path)
                for path in cluster.files().glob("0*.segment")
            )
        except FileNotFoundError:
            return False

    until(is_done, TIMEOUT, "the archive is compressed, and has its columns", 0.1)


def measured(cluster):
    """The node's status, once its total and its parts are those of `du`."""

    def agrees():
        node = cluster.view()[1]
        space = node.get("space")
        if not space or space["total_bytes"] != du(cluster):
            return None
        found = [space["segment_bytes"] + space["preallocated_bytes"], space["index_bytes"]]
        expected = [du(cluster, "*.segment"), du(cluster, "*.index", "*.places", "*.columns")]
        return found == expected and space["tree_bytes"] == du(cluster, "tree*") and node

    return until(agrees, TIMEOUT, "the status agrees with du", 0.25)


def used(node):
    return node["space"]["total_bytes"] - node["space"]["preallocated_bytes"]


def test_the_parts_add_up_to_what_du_says_in_the_status_and_the_metrics(cluster):
    post(cluster, range(1_000))
    cluster.seal()
    until_compressed(cluster)
    record(cluster, "in the open segment")
    node = measured(cluster)
    space = node["space"]
    assert sum(space[name] for name in PARTS.values()) == space["total_bytes"]
    assert [name for name in PARTS.values() if space[name] <= 0] == []
    assert node["log_bytes"] == pytest.approx(space["segment_bytes"], rel=0.2)
    # Growth is unknown in the first hour.
    assert "growth_seconds" not in space
    assert "days_left" not in node
    line = next(line for line in cluster.run("status").stdout.splitlines() if line.startswith("disk 1: "))
    assert all(part in line for part in PARTS), line
    assert line.endswith("; growth unknown")

    def metrics_agree():
        metrics = cluster.ask("GET", "/metrics").body.decode()
        now = cluster.view()[1]["space"]
        return all(
            f'daybook_node_disk_used_bytes{{node="1",part="{part}"}} {now[name]}\n' in metrics
            for part, name in PARTS.items()
        )

    until(metrics_agree, TIMEOUT, "the metrics have the same parts", 0.25)


def test_growth_is_that_of_the_last_week_also_after_a_restart(cluster):
    # This burst is too old to count.
    post(cluster, range(2_000))
    cluster.seal()
    until_compressed(cluster)
    before = used(measured(cluster))
    for step in range(1, 3):
        cluster.advance(4)
        post(cluster, range(2_000 * step, 2_000 * step + 1_000))
        cluster.seal()
    until_compressed(cluster)
    daily = (used(measured(cluster)) - before) / 8
    cluster.start_all()
    node = measured(cluster)
    assert node["space"]["growth_seconds"] == pytest.approx(8 * DAY, rel=0.01)
    assert node["space"]["bytes_per_day"] == pytest.approx(daily, rel=0.2)
    assert node["bytes_per_day"] == node["space"]["bytes_per_day"]
    assert " a day, measured over 8 d\n" in cluster.run("status").stdout


@pytest.mark.parametrize(
    ("count", "batch", "noise"), [(6_000, 250, 64), (1_200, 1, 1_000)], ids=["bulk-posts", "single-posts"]
)
@pytest.mark.one_in(2)
def test_expiring_everything_frees_90_percent_as_previewed_and_leaves_no_id(cluster, count, batch, noise):
    """An empty store takes about 100 KB in blocks, so this one needs well over 1 MB."""
    post(cluster, range(count), batch, noise)
    cluster.seal()
    until_compressed(cluster)
    cluster.advance(10)
    before = measured(cluster)
    assert holding(cluster.data(), PREFIX.encode()) != []
    policies = cluster.run("status", "--space", "--days", "5", "--json").json["policies"]
    assert [row["policy"] for row in policies] == ["latest", "newer-than:5", "expire:5"]
    assert [row["events_gone"] for row in policies] == [0, count, count]
    run = expire(cluster, 5)
    after = measured(cluster)
    print(f"{used(before)} bytes became {used(after)}")
    assert used(after) <= used(before) / 10, f"{before['space']} became {after['space']}"
    assert after["log_bytes"] < 16 * count
    assert holding(cluster.data(), PREFIX.encode()) == []
    freed = before["log_bytes"] - after["log_bytes"]
    assert run["bytes_before"] - run["bytes_after"] == pytest.approx(freed, rel=0.1)
    promised = policies[2]["segment_bytes_freed"] + policies[2]["index_and_tree_bytes_freed"]
    assert promised == pytest.approx(used(before) - used(after), rel=0.25)


@pytest.mark.cluster(**expiring())
def test_space_takes_its_days_from_the_schedule_and_refuses_bad_ones(cluster):
    record(cluster, "a")
    assert "expire:90" in cluster.run("status", "--space").stdout
    cluster.run("retention", "set", "--policy", "expire:400", "--confirm")
    until(lambda: cluster.status()["retention"].get("policy"), TIMEOUT, "the status has the setting")
    assert "newer-than:400" in cluster.run("status", "--space").stdout
    assert "--days needs --space" in cluster.run("status", "--days", "5", code=2).stderr
    for days in ("0", "36501", "x"):
        assert "1 to 36500" in cluster.run("status", "--space", "--days", days, code=2).stderr
