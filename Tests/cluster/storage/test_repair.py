"""Damage to one node's files, mended by the others: the end of its log, its archive, whole files."""

import re
from pathlib import Path

import pytest
from support.amounts import scaled
from support.files import SCALED_SEGMENTS, fill, flip, segments
from support.harness import until
from support.outages import follower, until_said
from support.stored_files import NO_COMPRESSION
from support.wire import Closed, ask

MEGABYTES = 40
CHUNK_BYTES = 65536


def metric(cluster, name, node):
    """The value of a node's metric, as the gateway tells it."""
    text = ask(cluster.port, "GET", "/metrics").body.decode()
    found = re.search(rf'^{name}{{node="{node}"}} (\d+)$', text, re.MULTILINE)
    assert found, f"the metrics lack {name} of node {node}"
    return int(found.group(1))


def until_counted(cluster, name, node, least):
    """The gateway has its figures from the node's last report."""
    until(lambda: metric(cluster, name, node) >= least, 60, f"{name} of node {node} reaches {least}", 0.1)


def stopped_follower(cluster):
    """Stops a follower. Returns it, and the paths of its segments."""
    node = follower(cluster)
    cluster.stop(node)
    return node, paths_of(cluster, node)


def paths_of(cluster, node):
    return [Path(path) for path in segments(cluster.data(node))]


def everything(cluster):
    """All events; a gateway that is told to come again for a while is asked again."""

    def whole():
        try:
            response = cluster.ask("GET", "/v1/events", token=cluster.token)
        except Closed:
            # The stream broke off at a later place, which the node has yet to repair.
            return None
        assert response.status in (200, 500, 503)
        return response.lines if response.status == 200 else None

    return until(whole, 60, "all can be read")


def assert_same_events(found, expected):
    """Names the events that differ. A diff of 40 MiB would take too long."""
    assert len(found) == len(expected)
    assert [one["sequence"] for one, other in zip(found, expected, strict=True) if one != other] == []


def restart_and_read(cluster, node, events):
    """Starts the node, makes it lead, and reads everything from it."""
    cluster.restart(node)
    cluster.until_equal()
    cluster.make_leader(node)
    assert_same_events(everything(cluster), events)


def assert_bytes(found, good):
    is_same = found == good
    assert is_same, "the file's bytes are not what they were"


def length(path):
    """Bytes of the file up to the zeros behind the entries."""
    return len(path.read_bytes().rstrip(b"\0"))


def chunk_count(content):
    return -(-len(content) // CHUNK_BYTES)


@pytest.fixture(scope="class")
def events(cluster):
    """What the first test has posted, read before any damage."""
    return cluster.replay(token=cluster.token)


# test_compression.py damages compressed files.
@pytest.mark.cluster(flags=SCALED_SEGMENTS, environment=NO_COMPRESSION)
class TestThreeNodes:
    def test_all_nodes_archive_two_segments(self, cluster):
        fill(cluster, MEGABYTES)
        for number in range(40):
            assert cluster.post(f"tail-{number}").status == 200
        cluster.until_equal()
        until(lambda: all(len(paths_of(cluster, node)) >= 3 for node in (1, 2, 3)), 60, "three segments")
        until(
            lambda: len({row["archived_through"] for row in cluster.view().values()}) == 1,
            60,
            "all have archived as much",
        )

    def test_a_node_mends_the_end_of_its_log_before_it_joins(self, cluster, events):
        node, (*_, path) = stopped_follower(cluster)
        good = path.read_bytes().rstrip(b"\0")
        for part in range(1, 8):
            flip(path, len(good) * part // 8)
        restart_and_read(cluster, node, events)
        until_said(cluster, node, "the end of the log is damaged")
        until_said(cluster, node, "the end of the log is whole again")
        assert_bytes(path.read_bytes()[: len(good)], good)
        until_counted(cluster, "daybook_repair_entries_total", node, 1)
        assert cluster.view()[node]["repaired_entries"] > 0

    def test_all_nodes_mend_different_damage_in_the_ends_of_their_logs(self, cluster, events):
        for node in (1, 2, 3):
            cluster.stop(node)
        for node in (1, 2, 3):
            path = paths_of(cluster, node)[-1]
            # Among the last events, which are short: no two of these places are in one entry.
            flip(path, length(path) - 3000 * node)
        cluster.start_all()
        cluster.until_equal()
        assert_same_events(cluster.replay(token=cluster.token), events)
        for node in (1, 2, 3):
            until_said(cluster, node, "the end of the log is whole again")

    def test_reads_of_a_damaged_archived_segment_are_right_once_they_succeed(self, cluster, events):
        node, (path, *_) = stopped_follower(cluster)
        good = path.read_bytes()
        for part in range(1, 8):
            flip(path, len(good) * part // 8)
        restart_and_read(cluster, node, events)
        assert_bytes(path.read_bytes(), good)
        until_counted(cluster, "daybook_repair_chunks_total", node, 7)
        until(lambda: metric(cluster, "daybook_damaged_segments", node) == 0, 60, "no segment is damaged")

    def test_a_deleted_archived_segment_comes_back_whole(self, cluster, events):
        node, (path, *_) = stopped_follower(cluster)
        good = path.read_bytes()
        path.unlink()
        restart_and_read(cluster, node, events)
        assert_bytes(path.read_bytes(), good)
        until_counted(cluster, "daybook_repair_chunks_total", node, chunk_count(good))

    def test_a_deleted_last_segment_comes_back_entry_by_entry(self, cluster, events):
        node, (*_, path) = stopped_follower(cluster)
        path.unlink()
        restart_and_read(cluster, node, events)
        until_counted(cluster, "daybook_repair_entries_total", node, 1)

    def test_segments_that_the_start_has_to_read_are_mended(self, cluster, events):
        """Without the tables of its index a node reads all segments before it can serve."""
        node, (first, second, *_) = stopped_follower(cluster)
        good = first.read_bytes()
        tables = list(cluster.data(node).glob("*.index"))
        assert tables
        for path in (*tables, first):
            path.unlink()
        flip(second, scaled(1 << 20))
        restart_and_read(cluster, node, events)
        assert_bytes(first.read_bytes(), good)
        until_said(cluster, node, "a segment that the start has to read is damaged")
        until_said(cluster, node, "a segment that the start has to read is whole again")
        until_counted(cluster, "daybook_repair_chunks_total", node, chunk_count(good) + 1)

    def test_the_scrubber_mends_a_flipped_bit_that_nobody_reads(self, cluster):
        node, (path, *_) = stopped_follower(cluster)
        good = path.read_bytes()
        flip(path, len(good) // 3)
        cluster.start(node, "--scrub-period-s", "1")
        until(lambda: path.read_bytes() == good, 60, "the bytes are what they were", 0.1)
        until_counted(cluster, "daybook_scrub_passes_total", node, 2)
        assert metric(cluster, "daybook_scrub_bytes_total", node) >= len(good)
        assert metric(cluster, "daybook_scrub_last_pass_seconds", node) > 0
        cluster.restart(node)
        cluster.until_equal()

    def test_the_same_damage_on_all_nodes_is_named_and_the_rest_is_readable(self, cluster, events):
        def flip_archive(node):
            for offset in (1024, scaled(8 << 20)):
                flip(paths_of(cluster, node)[0], offset)

        for node in (1, 2, 3):
            cluster.stop(node)
        for node in (1, 2, 3):
            flip_archive(node)
        cluster.start_all()
        response = cluster.ask("GET", "/v1/events", token=cluster.token)
        assert response.status == 500, response.body[:200]
        assert b"entries 1 to" in response.body
        # Pages without rows stand before the damage.
        response = cluster.ask("GET", "/v1/events?resource=administration&from=60")
        assert response.status == 500, response.body[:200]
        assert b"is damaged at offset" in response.body
        assert cluster.replay(f"from={events[-1]['sequence']}", cluster.token)[-1:] == events[-1:]
        assert cluster.post("beside").status == 200
        until(
            lambda: any(row["damaged_entries"].startswith("1-") for row in cluster.view().values()),
            60,
            "the status names the damaged entries",
        )
        # One right copy is enough.
        cluster.stop(1)
        flip_archive(1)
        cluster.restart(1)
        cluster.until_ready()
        cluster.until_equal()
        assert_same_events(everything(cluster)[:-1], events)


@pytest.fixture(scope="class")
def place(cluster):
    """Stops the node. Returns its last segment, and an offset among its entries."""
    for number in range(20):
        assert cluster.post(f"alone-{number}").status == 200
    cluster.stop(1)
    path = paths_of(cluster, 1)[-1]
    return path, length(path) // 2


@pytest.mark.cluster(nodes=1, environment=NO_COMPRESSION)
class TestOneNode:
    """Nobody can help, so the node names the place and changes nothing."""

    def test_a_damaged_node_that_is_alone_refuses_to_start_and_says_where(self, cluster, place):
        path, offset = place
        flip(path, offset)
        node = cluster.start(1)
        assert node.wait(60) > 0
        assert path.name in node.said()
        named = re.search(r"damaged at offset (\d+)", node.said())
        assert named, "it names no offset"
        assert offset - 4096 < int(named.group(1)) <= offset

    def test_the_mended_node_starts_and_has_all_events(self, cluster, place):
        flip(*place)
        cluster.restart(1)
        cluster.until_ready()
        assert len(cluster.replay(token=cluster.token)) == 20
