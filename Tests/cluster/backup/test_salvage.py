"""A restore from damaged files loses exactly the entries or compressed chunks that the damage touched."""

import shutil
import struct
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import pytest
from support.cluster import TIMEOUT, Cluster
from support.dated_backups import undated
from support.harness import until
from support.program import daybook
from support.stored_files import holding, is_compressed, plain_bytes
from support.wire import event

FLAGS = ("--segment-bytes", "131072", "--checkpoint-every-s", "1")
CHUNK_BYTES = 65_536
SEAL = 4


@dataclass
class Original:
    node: Path
    backup: Path
    # The audit events that each source shows.
    rows: dict[str, list[Any]]
    revoked: str
    # The sequences of the commands at the end of the node's open segment.
    commands: range


def post(server, numbers, note="first"):
    for start in range(0, len(numbers), 20):
        batch = numbers[start : start + 20]
        server.append(event(f"e{number}", application="planox2", notes=[note]) for number in batch)


def readable(server):
    return [row for row in server.replay() if "unique_id" in row]


def size(server):
    return server.replay("resource=all")[-1]["sequence"] + 1


@pytest.fixture(scope="module")
def original(tmp_path_factory):
    """Compacted, compressed and plain segments, with revisions and commands in the open one."""
    root = tmp_path_factory.mktemp("salvage")
    with Cluster(root, serve=True, flags=FLAGS) as server:
        token = server.run("token", "create", "--application", "planox2", "--name", "old", "--json").json["token"]
        post(server, range(900))
        post(server, range(0, 900, 9), "second")
        server.run("hold", "add", "e1", "--reason", "a case")
        server.run("erase", "e9", "--reason", "asked for", "--wait")
        post(server, range(900, 1_200))
        server.run("backup", undated(root / "backup"))
        rows = {"backup": readable(server)}
        for note in ("third", "fourth", "fifth"):
            post(server, range(1_170, 1_230), note)
        first = size(server)
        server.run("token", "revoke", token.split("_")[2])
        server.run("hold", "add", "e2", "--reason", "another case")
        rows["node"], end = readable(server), size(server)
        until(lambda: server.view()[1].get("signed_events") == end, TIMEOUT, "all events are signed")
        server.stop()
        return Original(server.files(), root / "backup", rows, token, range(first, end))


def entries(path):
    """The kind, bytes and sequences of each entry of an intact segment."""
    data = plain_bytes(path)
    offset = 64 if data[8] == 1 else 128
    while offset < len(data) and data[offset]:
        kind, length, first, count = struct.unpack_from("<xB2xI16xQI", data, offset)
        yield kind, slice(offset, offset + length), range(first, first + count)
        offset += length


def touched(path, damaged):
    """The sequences of each entry that `damaged`, the file's new content, does not have. SEALs do not count."""
    stored, plain = path.read_bytes(), plain_bytes(path)
    left = damaged
    if is_compressed(path):
        starts = range(0, len(plain), CHUNK_BYTES)
        offset, left = 64 + 8 * len(starts), b""
        for number, start in enumerate(starts):
            end = offset + struct.unpack_from("<I", stored, 64 + 8 * number)[0]
            is_intact = stored[offset:end] == damaged[offset:end]
            left += plain[start : start + CHUNK_BYTES] if is_intact else bytes(CHUNK_BYTES)
            offset = end
    return [sequences for kind, span, sequences in entries(path) if kind != SEAL and left[span] != plain[span]]


def harm(path, kind, rng):
    """Damages the file, and returns `touched` for a segment."""
    data = path.read_bytes()
    used = max(len(data.rstrip(b"\0")), 1)
    offset = {"head": 0, "end": max(used - 20, 0), "middle": used // 2}.get(kind, rng.randrange(used))
    count = min(rng.choice((1, 40, 512)), len(data) - offset)
    overwritten = data[:offset] + bytes(byte ^ 0x5A for byte in data[offset:][:count]) + data[offset + count :]
    damaged = {"delete": b"", "truncate": data[:offset]}.get(kind, overwritten)
    lost = touched(path, damaged) if path.match("0*.segment") else []
    path.unlink()
    if kind != "delete":
        path.write_bytes(damaged)
    return lost


def restore(source, data, lost):
    """Checks that the flag is needed exactly if entries are lost, and that the count is right."""
    words = ("restore", source, "--data", data, "--keep-tokens", "--json")
    if lost:
        assert "--drop-damaged" in daybook(*words, code=1).stderr and not data.exists()
    result = daybook(*words, *["--drop-damaged"] * bool(lost)).json
    count = sum(map(len, lost))
    assert result["lost_events"] == count or (not result["loss_is_exact"] and result["lost_events"] < count)
    daybook("verify", data)
    return result


def serve(server, source, lost):
    server.stop()
    shutil.rmtree(server.data())
    result = restore(source, server.data(), lost)
    server.admin_token = (server.data() / "admin-token").read_text().strip()
    server.start_all()
    return result


def assert_works(server, rows, lost):
    """The restored server has all other events, takes lost ones again, erases, compacts and is backed up."""
    gone = {sequence for sequences in lost for sequence in sequences}

    def content(row):
        return [row[name] for name in ("sequence", "recorded_at", "unique_id", "revision", "notes")]

    kept = [row for row in rows if row["sequence"] not in gone]
    assert list(map(content, readable(server))) == list(map(content, kept))
    again = [row for row in rows if row["sequence"] in gone][:50]
    for row in again:
        server.append([event(row["unique_id"], application="planox2", notes=row["notes"])])
    assert len(readable(server)) == len(kept) + len(again)
    server.append([event(kept[-1]["unique_id"], application="planox2", notes=["a secret"])])
    server.run("erase", kept[-1]["unique_id"], "--reason", "asked for", "--wait")
    server.run("compact", "--wait")
    server.restart()
    server.run("backup", undated(server.directory / "again"))
    daybook("verify", server.directory / "again")
    assert not holding(server.directory / "again", b"a secret")


@pytest.mark.parametrize("source", ["node", "backup"])
def test_damage_to_any_file_costs_what_it_touched(original, source, tmp_path, rng, pytestconfig):
    whole = getattr(original, source)
    root = restore(whole, tmp_path / "whole", [])["parent_root"]
    names = sorted(path.name for path in whole.iterdir() if path.stat().st_size and path.name != "backup")
    cases = [(name, kind) for name in names for kind in ("delete", "truncate", "head", "end", "anywhere")]
    for name, kind in cases if pytestconfig.getoption("long") else rng.sample(cases, 10):
        print(name, kind)
        copy = shutil.copytree(whole, tmp_path / "case" / "source")
        result = restore(copy, tmp_path / "case" / "new", harm(copy / name, kind, rng))
        assert result["parent_root"] == root
        shutil.rmtree(tmp_path / "case")


@pytest.mark.parametrize(
    ("source", "faults"),
    [
        ("node", [("0*.segment", -1, "middle")]),
        ("node", [("0*.segment", -1, "middle"), ("tree.0", 0, "delete")]),
        ("node", [("manifest.*", 0, "delete"), ("manifest.*", 0, "head"), ("0*.segment", 1, "truncate")]),
        ("backup", [("0*.segment", 0, "delete")]),
        ("backup", [("*.state", -1, "middle")]),
        ("backup", [("*.state", -1, "delete"), ("0*.segment", 0, "delete")]),
    ],
    ids=["open-segment", "hashes", "manifests", "first-segment", "state", "state-and-genesis"],
)
def test_the_restored_store_works(original, start_cluster, tmp_path, rng, source, faults):
    copy = shutil.copytree(getattr(original, source), tmp_path / "source")
    lost = [gap for files, at, kind in faults for gap in harm(sorted(copy.glob(files))[at], kind, rng)]
    server = start_cluster(serve=True, flags=FLAGS)
    result = serve(server, copy, lost)
    has_hashes = (copy / "tree.0").exists()
    assert ("parent_root" in result) == has_hashes == ("recorded anew" not in str(result["checklist"]))
    records = server.replay("resource=administration")
    details = next(row["details"] for row in records if "parent_size" in row.get("details", {}))
    assert details.get("lost_events", 0) == result["lost_events"]
    held = [row["unique_id"] for row in server.run("hold", "list", "--json").rows]
    assert held == (["e1", "e2"] if source == "node" else ["e1"])
    if source == "node":
        assert server.ask("GET", "/v1/events", token=original.revoked).status == 401
    assert server.ask("POST", "/v1/events", event("e9", application="planox2")).status >= 400
    assert_works(server, original.rows[source], lost)


def test_a_lost_command_is_warned_of_and_all_members_get_the_same_log(original, tmp_path):
    copy = shutil.copytree(original.node, tmp_path / "source")
    path = max(copy.glob("0*.segment"))
    data = bytearray(path.read_bytes())
    data[next(span.start for _, span, sequences in entries(path) if original.commands[0] in sequences)] ^= 1
    path.write_bytes(data)
    words = ("restore", copy, "--drop-damaged", "--data")
    first = daybook(*words, tmp_path / "1", "--members", "1=127.0.0.1:1,2=127.0.0.1:2", "--json").json
    assert first["commands_may_be_lost"] and "a revocation or an erasure" in str(first["checklist"])
    daybook(*words, tmp_path / "2", "--genesis", tmp_path / "1" / "genesis", "--node", "2")
    assert (tmp_path / "1" / "manifest.0").read_bytes() == (tmp_path / "2" / "manifest.0").read_bytes()
    daybook("restore", copy, "--data", tmp_path / "before", "--until", str(original.commands[0]))
    setup = ("setup", "--hosts", "127.0.0.1,127.0.0.2,127.0.0.3", "--out", tmp_path / "setup", "--restore", copy)
    assert "--drop-damaged" in daybook(*setup, code=1).stderr
    daybook(*setup, "--drop-damaged")


def test_a_torn_write_needs_no_flag(original, tmp_path):
    copy = shutil.copytree(original.node, tmp_path / "source")
    path = max(copy.glob("0*.segment"))
    with path.open("r+b") as file:
        file.seek(list(entries(path))[-1][1].stop)
        file.write(b"\x01\x02 half of an entry")
    result = restore(copy, tmp_path / "new", [])
    assert result["parent_size"] == original.commands.stop and "incomplete write" in result["damage"]


@pytest.mark.parametrize("kind", ["genesis", "delete"])
def test_the_only_segment_may_be_damaged(start_cluster, tmp_path, kind):
    server = start_cluster(serve=True)
    post(server, range(60))
    rows = readable(server)
    server.stop()
    (path,) = shutil.copytree(server.files(), tmp_path / "source").glob("0*.segment")
    damaged = b"" if kind == "delete" else bytes(128) + path.read_bytes()[128:]
    lost = touched(path, damaged)
    path.write_bytes(damaged)
    serve(server, path.parent, lost)
    post(server, range(100, 101))
    assert_works(server, rows * (kind == "genesis") + readable(server)[-1:], [])


@pytest.mark.parametrize("pattern", ["*.state", "0*.segment", "manifest.*"])
def test_holds_and_voided_tokens_outlast_an_expiry_and_an_earlier_restore(start_cluster, tmp_path, pattern):
    server = start_cluster(serve=True, flags=FLAGS, fake_clock=True)
    post(server, range(300))
    server.run("hold", "add", "e1", "--reason", "a case")
    server.advance(40)
    server.run("compact", "--policy", "expire:30", "--wait")
    server.stop()
    first, voided = server.data().rename(server.directory / "first"), server.admin_token

    def start_from(*words):
        result = server.offline("restore", *words, "--data", server.data(), "--json").json
        server.admin_token = (server.data() / "admin-token").read_text().strip()
        server.start_all()
        return result

    start_from(first)
    post(server, range(300, 340))
    rows = [row for row in readable(server) if pattern != "0*.segment" or row["unique_id"] != "e1"]
    server.run("backup", undated(tmp_path / "backup"))
    server.stop()
    shutil.rmtree(server.data())
    for path in sorted((tmp_path / "backup").glob(pattern))[: 1 if pattern == "0*.segment" else None]:
        path.write_bytes(b"junk")
    result = start_from(tmp_path / "backup", "--keep-tokens", "--drop-damaged")
    assert result["loss_is_exact"] == (pattern != "*.state") and result["lost_events"] < 20
    assert [row["unique_id"] for row in server.run("hold", "list", "--json").rows] == ["e1"]
    assert server.ask("GET", "/v1/events", token=voided).status == 401
    assert_works(server, rows, [])
