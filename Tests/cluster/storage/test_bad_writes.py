"""One flipped bit in any write of a new segment costs no event."""

import itertools
import shutil

import pytest
from support.cluster import TIMEOUT
from support.harness import until
from support.preload import build_library
from support.stored_files import is_compressed
from support.wire import event

PLAIN, COMPRESSED = ("--uncompressed-segments", "all"), ("--uncompressed-segments", "0")
COMPACT, ERASE = ("compact", "--wait"), ("erase", "run-7", "--reason", "request", "--wait")
# How the input is stored, how the node then stores segments, and the command.
WORK = {
    "compaction": (PLAIN, PLAIN, COMPACT),
    "erasure": (PLAIN, PLAIN, ERASE),
    "compression": (PLAIN, COMPRESSED, None),
    "compressed compaction": (COMPRESSED, COMPRESSED, COMPACT),
    "compressed erasure": (COMPRESSED, COMPRESSED, ERASE),
}


def fill(cluster, rng):
    """A segment that takes several writes, and has outdated revisions."""
    for count in (100, 20):
        cluster.append(event(f"run-{n}", application="planox2", notes=[rng.randbytes(4000).hex()]) for n in range(count))
    cluster.seal()


def has_compressed(cluster, node=1):
    return is_compressed(min(cluster.files(node).glob("0*.segment")))


def findings(cluster):
    return [row["finding"] for row in cluster.status()["findings"]]


def bad_write(scratch, rng, number, **more):
    mark = scratch / f"flipped-{number}"
    variables = {"BAD_WRITE": str(number), "BAD_WRITE_BYTE": str(rng.randrange(2**30)), "BAD_WRITE_MARK": str(mark)}
    return mark, build_library(scratch, "bad_write") | variables | more


def rewrite(server, work, environment):
    """Returns the findings afterwards."""
    _, flags, command = WORK[work]
    server.restart(1, *flags, environment=environment)
    if command:
        server.run(*command)
    else:
        until(lambda: has_compressed(server), TIMEOUT, "the segment is compressed")
    return findings(server)


@pytest.mark.parametrize("work", WORK)
def test_a_single_host_keeps_the_old_file_and_tries_again(start_cluster, scratch, rng, work):
    before, _, command = WORK[work]
    server = start_cluster(serve=True)
    server.restart(1, *before)
    fill(server, rng)
    until(lambda: before == PLAIN or has_compressed(server), TIMEOUT, "the input is compressed")
    server.stop()
    original = shutil.copytree(server.files(), scratch / "original")
    assert "disk-damages" not in rewrite(server, work, {})
    expected = server.replay()
    assert sum("notes" in row for row in expected) == {COMPACT: 100, ERASE: 118, None: 120}[command]

    for number in itertools.count(1):
        server.stop()
        shutil.rmtree(server.files())
        shutil.copytree(original, server.files())
        mark, environment = bad_write(scratch, rng, number, **{"BAD_WRITE_CACHED": "yes"} if number == 2 else {})
        found = rewrite(server, work, environment)
        server.stop()
        server.offline("verify", server.data())
        server.restart(1, *PLAIN)
        assert server.replay() == expected
        assert ("disk-damages" in found) == mark.exists(), f"write {number}"
        if not mark.exists():
            break
    assert number > 2, "the second write was not flipped: is the file read from the page cache?"


@pytest.mark.cluster(flags=PLAIN)
def test_a_node_with_peers_takes_their_copy(cluster, scratch, rng):
    fill(cluster, rng)
    mark, environment = bad_write(scratch, rng, 1)
    cluster.restart(1, environment=environment)
    cluster.make_leader(1)
    expected = cluster.replay()[20:]
    cluster.run(*COMPACT)
    assert mark.exists()
    assert cluster.run("replay").rows == expected
    until(lambda: "disk-damages" in findings(cluster), TIMEOUT, "the repair is a finding")
