"""A look inside: `daybook segment` and the independent reader, beside running nodes and without."""

import hashlib
import re

import checksums
import pytest
import read_segments
from support.amounts import scaled
from support.files import SCALED_SEGMENTS, fill, flip
from support.harness import until
from support.load import Load
from support.offline import archive, as_stored, listed, read_log, snapshot
from support.outages import follower
from support.program import daybook
from support.stored_files import plain_bytes
from support.wire import event

KEYS = [
    "file",
    "region",
    "generation",
    "first_sequence",
    "last_sequence",
    "bytes",
    "live_bytes",
    "superseded_bytes",
    "erased_bytes",
    "sha256",
]
REVISED = 40


def segment(command, directory, *flags, **options):
    return daybook("segment", command, *flags, "--data", directory, **options)


def until_equal_archives(cluster):
    """Returns the rows of the archive that all nodes have."""

    def common():
        first, second, third = (archive(cluster, node) for node in (1, 2, 3))
        return first == second == third and first

    return until(common, 60, "all nodes list the same archive", 0.2)


def replayed(cluster):
    """What a replay prints of the log."""
    return as_stored(cluster.run("replay", "--resource", "all").rows)


def assert_same_rows(found, expected):
    """Row by row, since a diff of 20 MiB would take too long."""
    assert len(found) == len(expected)
    for row, other in zip(found, expected, strict=True):
        assert row == other


def test_the_readers_crc32c_is_that_of_rfc_3720(rng):
    assert read_segments.crc32c(b"123456789") == 0xE3069283
    assert read_segments.crc32c(bytes(32)) == 0x8A9136AA
    data = rng.randbytes(3000)
    assert read_segments.crc32c(data) == checksums.step(0xFFFFFFFF, data) ^ 0xFFFFFFFF


def test_directories_without_a_log_and_with_garbage_are_called_so(scratch, rng):
    for command in ("list", "verify"):
        assert "is not a data directory" in segment(command, scratch, code=4).stderr
        assert "there is no directory" in segment(command, scratch / "none", code=4).stderr
    (scratch / "identity").write_bytes(rng.randbytes(64))
    (scratch / f"{1:020}.segment").write_bytes(rng.randbytes(100_000))
    report = segment("verify", scratch, code=1).stdout
    assert "identity" in report
    assert "DAMAGED" in report
    assert listed(scratch, code=1)[0]["live_bytes"] == 0
    assert "has no segment 2" in segment("inspect", scratch, "2", code=4).stderr


@pytest.mark.cluster(flags=SCALED_SEGMENTS)
class TestFilesOfThreeNodes:
    def test_every_node_archives_a_segment_of_events_and_revisions(self, cluster):
        assert cluster.post("small").status == 200
        fill(cluster, 20)
        revisions = [event(f"fill-0-{number}", notes=["again"]) for number in range(REVISED)]
        cluster.append(revisions, token=cluster.token)
        cluster.until_equal()
        until(lambda: all(archive(cluster, node) for node in (1, 2, 3)), 60, "every node has an archive", 0.2)

    def test_the_list_says_what_the_files_hold_and_is_the_same_on_every_node(self, cluster):
        for node in (1, 2, 3):
            expected = 0
            for row in listed(cluster.data(node)):
                assert list(row) == KEYS
                data = plain_bytes(cluster.data(node) / row["file"])[: row["bytes"]]
                assert (len(data), hashlib.sha256(data).hexdigest()) == (row["bytes"], row["sha256"]), row
                assert row["first_sequence"] == expected
                if row["last_sequence"] is not None:
                    expected = row["last_sequence"] + 1
                assert 0 <= row["live_bytes"] + row["superseded_bytes"] + row["erased_bytes"] <= row["bytes"]
        assert until_equal_archives(cluster)[0]["superseded_bytes"] > REVISED * scaled(60_000)
        assert sum(row["superseded_bytes"] for row in listed(cluster.data(1))[1:]) == 0

    def test_the_list_for_people_has_a_bar_for_each_segment(self, cluster):
        for columns in ("80", "140"):
            text = segment(
                "list", cluster.data(1), environment={"COLUMNS": columns, "LANG": "C.UTF-8"}
            ).stdout
            assert text.isascii()
            assert re.search(r"^ +1  archive +0 +0-\d+ .* #+-+[#.]*\.$", text, re.MULTILINE), text
            assert "superseded" in text
            assert "segments of" in text

    @pytest.mark.parametrize("node", [1, 2, 3])
    def test_the_independent_reader_prints_what_a_replay_prints(self, cluster, node):
        printed = replayed(cluster)
        rows, problems = read_log(cluster.data(node))
        assert problems == []
        assert_same_rows(rows, printed)

    def test_inspect_shows_the_entries_that_the_independent_reader_finds(self, cluster):
        directory = cluster.data(1)
        first = listed(directory)[0]
        view = segment("inspect", directory, "1", "--json").json
        assert view["sha256"] == first["sha256"]
        log = read_segments.Log(directory)
        rows = daybook("segment", "inspect", "--entries", "--json", directory / first["file"]).rows
        names = ("index", "term", "kind", "bytes", "first_sequence", "records")
        expected = [
            (
                entry.index,
                entry.term,
                read_segments.KINDS[entry.kind],
                entry.bytes,
                entry.sequence,
                entry.records,
            )
            for entry in log.segments[0].entries
        ]
        assert [tuple(row[name] for name in names) for row in rows] == expected
        assert sum(view["entries"].values()) == len(expected)
        assert view["digest"] == log.manifest.segments[0].digest.hex()

    def test_compacted_segments_are_equal_readable_and_have_nothing_superseded(self, cluster):
        run = cluster.run("compact", "--wait", "--json").json
        assert run["state"] == "completed"
        assert run["events_compacted"] >= REVISED
        printed = replayed(cluster)
        cluster.until_settled()
        rows = until_equal_archives(cluster)
        assert rows[0]["generation"] > 0
        assert [row for row in rows if row["generation"] and row["superseded_bytes"]] == []
        for node in (1, 2, 3):
            found, problems = read_log(cluster.data(node))
            assert problems == []
            whole = [row for row in found if "compacted" not in row]
            assert_same_rows(whole, printed)
            assert len(found) - len(whole) == run["events_compacted"]
            segment("verify", cluster.data(node))

    def test_nothing_looks_damaged_while_nodes_write_seal_and_archive(self, cluster):
        with Load(cluster.port, cluster.token, "beside") as load:
            for turn in range(6):
                load.until_more(50)
                directory = cluster.data(turn % 3 + 1)
                segment("verify", directory)
                assert listed(directory)[-1]["region"] == "tail"
                if turn == 2:
                    fill(cluster, 18, "seal")
        assert load.errors == []

    def test_nothing_looks_damaged_after_a_kill_under_load(self, cluster):
        node = follower(cluster)
        with Load(cluster.port, cluster.token, "kill") as load:
            load.until_more(100)
            cluster.kill(node)
            segment("verify", cluster.data(node))
            listed(cluster.data(node))
        _, problems = read_log(cluster.data(node))
        # A torn write at the very end is no damage, but the reader may not know where it began.
        assert len(problems) <= 1
        cluster.restart(node)
        cluster.until_ready()

    def test_a_flipped_bit_in_any_file_of_a_stopped_node_is_found_and_named(self, cluster):
        cluster.until_equal()
        node = follower(cluster)
        cluster.stop(node)
        directory = cluster.data(node)
        before = snapshot(directory)
        segment("verify", directory)
        segment("list", directory)
        assert snapshot(directory) == before
        first, *_, tail = listed(directory)
        places = {first["file"]: first["bytes"] // 2, tail["file"]: 700, "identity": 20, "manifest.1": 100}
        places |= {path.name: 60 for path in directory.iterdir() if path.suffix in (".places", ".state")}
        for name, place in places.items():
            flip(directory / name, place)
            rows = segment("verify", directory, "--json", code=1).rows
            damaged = {row["file"]: row["damage"] for row in rows if row["damage"]}
            assert list(damaged) == [name]
            assert any(part["from"] <= place < part["to"] for part in damaged[name]), f"{place} in {damaged}"
            assert f" in 1 file:\n  {name}: " in segment("verify", directory, code=1).stdout
            if name.endswith(".segment"):
                assert f"{name} is damaged" in segment("list", directory, "--json", code=1).stderr
                assert name in "\n".join(read_log(directory)[1])
            flip(directory / name, place)
        segment("verify", directory)
