"""A compaction's preview and report against the settled directory, for each policy and shape of data."""

import itertools
import random
import uuid

import pytest
from support import releases
from support.cluster import TIMEOUT
from support.expiry import APPLICATION, record
from support.harness import BINARY, SEED, until
from support.stored_files import flip_stored, is_compressed
from support.wire import event, json_lines

SEGMENT_BYTES = 262_144
POLICIES = ("latest", "newer-than:5", "expire:5")
# The number of events, the revisions of each, and the notes of a revision.
SHAPES = {
    "start-and-stop": (2_400, 2, lambda _: []),
    "many-revisions": (200, 20, lambda rng: [f"step {rng.randrange(10**6)}"]),
    "repetitive-notes": (300, 2, lambda rng: [f"row {rng.randrange(10**6)} was imported; " * 100]),
    "random-notes": (300, 2, lambda rng: [rng.randbytes(1_200).hex()]),
}
# The value of --uncompressed-segments, and the release that wrote the store.
STORES = {
    "compressed": ("0", None),
    "newest-uncompressed": ("2", None),
    "uncompressed": ("all", None),
    "released": ("0", "0.4.0"),
}


def post(server, shape, count, rng):
    _, revisions, notes = SHAPES[shape]
    rows = []
    for _ in range(count):
        unique_id = str(uuid.UUID(int=rng.getrandbits(128)))
        rows += [event(unique_id, application=APPLICATION, notes=notes(rng)) for _ in range(revisions)]
        rows[-1]["stop_time"] = f"2026-11-24T03:12:{rng.randrange(60):02}Z"
    step = SHAPES[shape][0] * revisions // 24
    for start in range(0, len(rows), step):
        server.append(rows[start : start + step])


def settled_bytes(server, uncompressed):
    """The directory's allocated bytes, once it is archived, compressed and has its columns."""
    sizes = []

    def is_settled():
        node = server.view()[1]
        segments = sorted(server.files().glob("0*.segment"))
        archive = [path for path in segments if int(path.name[:20]) <= node["archived_through"]]
        due = [] if uncompressed == "all" else archive[::-1][int(uncompressed) :]
        try:
            sizes.append(sum(path.stat().st_blocks * 512 for path in server.files().iterdir()))
            return (
                len(segments) <= len(archive) + 1
                and node["compaction"]["settled"]
                and not node["columns"]["missing_segments"]
                and (server.files() / "spare.segment").stat().st_size == SEGMENT_BYTES
                # The hashes that an expiry leaves may not compress.
                and all(path.stat().st_size <= 16_384 or is_compressed(path) for path in due)
                and sizes[-3:] == sizes[-1:] * 3
            )
        except FileNotFoundError:
            return False

    until(is_settled, TIMEOUT, "the directory has settled", 0.1)
    return sizes[-1]


def filled(start_cluster, shape, store):
    """Returns a server, and how many of its events are ten days old."""
    uncompressed, release = STORES[store]
    rng = random.Random(f"{SEED} {shape} {store}")
    server = start_cluster(
        serve=True,
        fake_clock=True,
        flags=("--segment-bytes", str(SEGMENT_BYTES), "--uncompressed-segments", uncompressed),
        binary=releases.program(releases.BY_VERSION[release]) if release else BINARY,
    )
    count = SHAPES[shape][0]
    old = rng.randrange(count // 2, count * 9 // 10)
    post(server, shape, old, rng)
    server.advance(10)
    post(server, shape, count - old, rng)
    if release:
        server.stop()
        server.binary = BINARY
        server.start_all()
    return server, old


def compare(server, store, policy, whole_events):
    """Previews and runs the policy. Both have to be right to within 5% of the directory's size."""
    before = settled_bytes(server, STORES[store][0])
    preview = server.run("compact", "--policy", policy, "--dry-run", "--json").json
    report = server.run("compact", "--policy", policy, "--wait", "--json").json
    change = settled_bytes(server, STORES[store][0]) - before
    print(f"{policy}: {before} bytes, {change:+}; preview {preview['effect']}; report {report['effect']}")
    for effect in (preview["effect"], report["effect"]):
        assert effect["directory_bytes"] == pytest.approx(change, abs=before * 0.05)
        assert effect["whole_events_gone"] == whole_events
    return change


@pytest.mark.parametrize(
    ("shape", "store"), [("start-and-stop", "newest-uncompressed"), ("random-notes", "compressed")]
)
@pytest.mark.one_in(2)
def test_previews_hold_for_one_policy_after_the_other(start_cluster, shape, store):
    server, old = filled(start_cluster, shape, store)
    for policy, whole_events in zip(POLICIES, (0, old, 0), strict=True):
        compare(server, store, policy, whole_events)


@pytest.mark.long_only
@pytest.mark.parametrize(
    ("shape", "store", "policy"), list(itertools.product(SHAPES, STORES, (*POLICIES, "drop-damaged")))
)
def test_a_preview_holds_for_every_policy_shape_and_store(start_cluster, shape, store, policy):
    server, old = filled(start_cluster, shape, store)
    compare(server, store, policy, old if ":" in policy else 0)


def test_a_store_without_an_archive_is_told_why_nothing_is_freed(server):
    record(server, *map(str, range(20)))
    text = server.run("compact", "--dry-run").stdout
    assert "nothing to remove: no event has an outdated revision" in text
    record(server, *map(str, range(20)), notes=["done"])
    assert "grows by about" in server.run("status", "--space").stdout
    for flag, words in (("--dry-run", "would grow by about"), ("--wait", "grew by")):
        text = server.run("compact", flag).stdout
        for expected in ("20 revisions", "(all events remain)", words, "preallocated"):
            assert expected in text
        assert "upgrade finish" not in text
        assert "sent again counts as new" not in text


def test_an_open_segment_of_an_earlier_size_is_counted(start_cluster):
    server = start_cluster(serve=True, flags=("--segment-bytes", str(8 * SEGMENT_BYTES)))
    record(server, "a")
    server.flags = ["--segment-bytes", str(SEGMENT_BYTES), "--uncompressed-segments", "all"]
    server.restart()
    assert compare(server, "uncompressed", "latest", 0) < 0


def test_policies_that_remove_nothing_agree_and_refusals_do_not_warn(start_cluster):
    server = start_cluster(
        serve=True, flags=("--segment-bytes", str(SEGMENT_BYTES)), token_flags=("--application", APPLICATION)
    )
    # A run's two index tables would complete a merge of eight.
    for number in range(6):
        server.seal()
        record(server, str(number))
    settled_bytes(server, "all")
    _, newer, expire = server.run("status", "--space", "--json").json["policies"]
    assert expire["effect"]["directory_bytes"] == pytest.approx(newer["effect"]["directory_bytes"], abs=8_192)
    assert "warning" not in server.run("compact", token=server.token, code=1).stderr


@pytest.mark.parametrize("open_events", ["", "a"])
def test_only_a_segment_with_events_completes_a_merge_of_the_index(start_cluster, open_events):
    server = start_cluster(serve=True, flags=("--segment-bytes", str(SEGMENT_BYTES), "--uncompressed-segments", "all"))
    for number in range(6):
        record(server, str(number))
        server.seal()
    # The new leader's first entry opens a segment.
    server.restart()
    for unique_id in open_events:
        record(server, unique_id)
    compare(server, "uncompressed", "latest", 0)


def test_the_first_estimate_and_a_retry_point_to_damage(start_cluster):
    server = start_cluster(serve=True, flags=("--segment-bytes", str(SEGMENT_BYTES)))
    server.seal()
    old = event("old", application=APPLICATION, notes=["x" * 4_000])
    server.append([old])
    for unique_id in "ab":
        server.seal()
        record(server, unique_id)
    server.restart()
    segment = sorted(server.files().glob("0*.segment"))[1]
    flip_stored(segment, segment.stat().st_size // 2)
    lines = json_lines([old, event("new", application=APPLICATION)])
    warnings = server.run("status", "--space").stderr
    answer = server.ask("POST", "/v1/events", lines, headers=[("Content-Type", "application/x-ndjson")])
    retried, new = answer.lines
    assert (retried["code"], new["data"]["duplicate"]) == (503, False)
    assert "may be damaged: run `daybook doctor`" in retried["message"]
    assert "the estimates leave out" in warnings
    for policy in POLICIES:
        preview = server.run("compact", "--policy", policy, "--dry-run").stdout
        assert "damaged ones may hold more" in preview
        assert "nothing to remove:" not in preview
