"""The previous release and the new program give the same rows, and compact to the same files."""

import io
import tarfile

import pytest
from support.cluster import TIMEOUT
from support.harness import BINARY, until
from support.mixed_cluster import NEW, NODES, OLD, Mixed
from support.releases import PREVIOUS, RELEASES, program
from support.rotation import sample_marks
from support.stored_files import is_compressed
from support.stores import RecordedStore, is_recording_removals
from support.wire import event

TARGETS = (
    "/v1/events?resource=all",
    "/v1/events?fields=posted",
    "/v1/events?fields=leaf_hash,written_by_name",
    "/v1/events?include_removed=true",
    "/v1/export?format=csv&include_removed=true",
    "/v1/export?format=csv&resource=administration",
    "/v1/export?format=json&revisions=newest",
    "/v1/export?format=ndjson&revisions=history",
)
COMMANDS = ("replay", "export --columns outcome")


def outputs(store, end):
    found = {}
    for target in TARGETS:
        response = store.ask("GET", f"{target}&until={end}")
        assert response.status == 200 and response.body.count(b"\n") > 2, (target, response.body)
        found[target] = response.body
    for command in COMMANDS:
        found[command] = store.run(*command.split(), "--until", str(end)).stdout
    tar = store.ask("GET", f"/v1/export?format=tar&until={min(end, 200)}")
    if tar.status == 200:
        with tarfile.open(fileobj=io.BytesIO(tar.body)) as files:
            found |= {file.name: files.extractfile(file).read() for file in files if file.name.endswith(".csv")}
    return found


@pytest.mark.parametrize("release", [pytest.param(one, id=one.version, marks=sample_marks(one)) for one in RELEASES])
def test_a_recorded_store_gives_the_same_rows(scratch, release):
    with RecordedStore(scratch, release.recording, binary=program(PREVIOUS)) as store:
        end = store.replay("newest=1")[0]["sequence"] + 1
        # The rules decide some outputs, and the new program would raise them.
        store.run("upgrade", "finish")
        until(lambda: not is_recording_removals(store), TIMEOUT, "earlier removals are recorded")
        old = outputs(store, end)
        store.binary = BINARY
        store.restart()
        new = outputs(store, end)
    assert [name for name in old | new if old.get(name) != new.get(name)] == []


def test_a_cluster_of_both_releases_compacts_to_equal_files(scratch):
    with Mixed(scratch) as cluster:
        cluster.flags += ["--uncompressed-segments", "0"]
        cluster.change(1, NEW)
        for step in range(6):
            cluster.append(event(f"run-{n}", notes=[f"step {step} " * n]) for n in range(step * 20, step * 20 + 50))
        until(lambda: any(map(is_compressed, cluster.files(1).glob("0*.segment"))), TIMEOUT, "a compressed input")
        for leader, words in ((NEW, ("erase", "run-30", "--reason", "asked")), (OLD, ("compact",))):
            cluster.lead(leader)
            cluster.run(*words, "--wait")
            cluster.until_same_files()
            places = [{path.name: path.read_bytes() for path in cluster.files(node).glob("*.[1-9].places")} for node in NODES]
            assert places[0] and places[0] == places[1] == places[2]
        # A node whose outputs differ would fetch those of the majority.
        assert "a majority made other files" not in cluster.log(1)
        assert "compacted" in cluster.log(1)
