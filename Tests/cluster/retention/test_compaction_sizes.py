"""A compaction reports bytes on disk, also where it leaves compressed segments as they are."""

import pytest
from support.harness import until
from support.stored_files import is_compressed
from support.wire import event


@pytest.mark.cluster(flags=("--segment-bytes", "262144"))
def test_unchanged_compressed_segments_do_not_seem_to_grow(server):
    for revision in range(2):
        for start in range(0, 8000, 500):
            notes = [f"revision {revision} " + "the same words again " * 10]
            server.append([event(f"run-{number}", notes=notes) for number in range(start, start + 500)])
    server.call("POST", "/v1/cluster/seal")

    def are_compressed():
        segments = sorted(server.files().glob("0*.segment"))
        return len(segments) > 8 and all(map(is_compressed, segments[:-4]))

    until(are_compressed, 30, "the older segments are compressed")
    result = server.run("compact", "--wait", "--json").json
    on_disk = sum(path.stat().st_size for path in server.files().glob("0*.segment"))
    # Up to two segments may have been compressed since. Uncompressed, the others had three times the size.
    assert result["bytes_after"] <= on_disk + 2 * 262_144
