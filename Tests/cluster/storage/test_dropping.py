"""A damaged segment without a good copy: runs pass over it, and `drop-damaged` gives up what is lost."""

import json
from pathlib import Path

import pytest
from support.cluster import TIMEOUT
from support.dated_backups import undated
from support.files import flip, segments
from support.harness import until
from support.screen import compact_at_terminal
from support.stored_files import flip_stored, plain_bytes
from support.wire import event

FLAGS = ("--segment-bytes", "131072", "--checkpoint-every-s", "1")
PLAIN_FLAGS = (*FLAGS, "--uncompressed-segments", "all")
COUNT = 3_000


def fill(cluster):
    for first in range(0, COUNT, 20):
        cluster.append(event(f"e{number}", application="planox2") for number in range(first, first + 20))
    cluster.seal()


def damage(cluster, place, harm, nodes=(1,)):
    cluster.stop_all()
    for node in nodes:
        path = Path(segments(cluster.files(node))[place])
        if harm == "missing":
            path.unlink()
        elif harm == "middle":
            flip_stored(path, path.stat().st_size // 2)
        else:
            flip(path, len(plain_bytes(path)) - 20)
    cluster.start_all()
    return path.name


def dropped(details):
    ranges = details.get("dropped_sequences", [])
    return [sequence for part in ranges for sequence in range(part["first"], part["last"] + 1)]


def recorded_drops(cluster):
    records = [row.get("details", {}) for row in cluster.replay("resource=administration")]
    assert all(details.get("events_dropped", 0) == len(dropped(details)) for details in records)
    return [sequence for details in records for sequence in dropped(details)]


def until_signed(cluster, count=0):
    def is_signed():
        status = cluster.status()
        is_recorded = not status["retention"].get("segments_to_record")
        # Just after a start, the gateway has no figures of a node yet.
        return is_recorded and all(
            row.get("signed_events", -1) == row.get("next_sequence") >= count for row in status["nodes"]
        )

    until(is_signed, TIMEOUT, "the removals are recorded and signed")


@pytest.mark.cluster(serve=True, flags=FLAGS, fake_clock=True)
def test_an_expiry_passes_over_it_and_says_so(cluster):
    fill(cluster)
    name = damage(cluster, 1, "middle")
    cluster.advance(40)
    assert "skip damaged segments" in cluster.run("compact", "--policy", "expire:30", "--dry-run").output
    done = json.loads(cluster.run("compact", "--policy", "expire:30", "--wait", "--json", code=1).stdout)
    assert done["state"] == "completed" and "damaged" in done["because"]
    assert COUNT * 0.7 < done["events_expired"] < COUNT
    assert name in cluster.run("backup", undated(cluster.directory / "backup"), code=1).output
    findings = cluster.run("doctor", code=1).output
    assert "drop-damaged" in findings and "altered" not in findings
    assert "skip damaged segments" in cluster.run("status", code=None).output
    code, shown = compact_at_terminal(cluster, b"n\n", "--policy", "drop-damaged", "--wait")
    assert code != 0 and "[y/n]" in shown and "alteration" in cluster.view()[1]
    cluster.run("compact", "--policy", "drop-damaged", "--wait")
    until(lambda: "alteration" not in cluster.view()[1], TIMEOUT, "the damage is gone")
    assert "differed_from" not in cluster.view()[1]
    cluster.run("compact", "--policy", "expire:30", "--wait")
    assert cluster.replay() == []


@pytest.mark.cluster(serve=True, flags=FLAGS)
@pytest.mark.parametrize("is_compressed", [False, True], ids=["plain", "compressed"])
@pytest.mark.parametrize(("place", "harm"), [(1, "middle"), (0, "missing"), (2, "end")])
@pytest.mark.one_in(3)
def test_only_unreadable_entries_go_and_the_store_is_whole_again(cluster, place, harm, is_compressed):
    if not is_compressed:
        cluster.flags += ["--uncompressed-segments", "all"]
        cluster.restart(1)
    fill(cluster)
    before = {row["unique_id"]: row for row in cluster.replay()}
    damage(cluster, place, harm)
    preview = json.loads(cluster.run("compact", "--policy", "drop-damaged", "--dry-run", "--json").stdout)
    done = json.loads(cluster.run("compact", "--policy", "drop-damaged", "--wait", "--json").stdout)
    after = cluster.replay()
    assert all(row == before[row["unique_id"]] for row in after)
    assert preview["events_gone"] == done["events_expired"] >= COUNT - len(after)
    assert COUNT - len(after) <= (20 if harm != "missing" and not is_compressed else 1_000)
    until_signed(cluster)
    records = [row for row in cluster.replay("resource=administration") if "details" in row]
    assert any(row["details"].get("cause") == "drop-damaged" for row in records)
    lost = {row["sequence"] for row in before.values()} - {row["sequence"] for row in after}
    assert recorded_drops(cluster) == dropped(preview) and lost <= set(dropped(preview))
    assert len(dropped(preview)) == done["events_dropped"]
    cluster.restart(1)
    told = cluster.replay("removals=true&from=1")
    ranges = [pair for row in told if "removal" in row for pair in row["removal"]["sequences"]]
    assert [sequence for first, last in ranges for sequence in range(first, last + 1)] == dropped(preview)
    assert told[-1]["restart"] == {"reason": "damaged"}
    receipts = cluster.append(event(name, application="planox2") for name in list(before)[::50])
    until_signed(cluster, max(receipt["sequence"] for receipt in receipts) + 1)
    backup, key = cluster.directory / "backup", cluster.ask("GET", "/tlog/vkey").body.decode().strip()
    cluster.run("backup", undated(backup))
    verdict = cluster.offline("verify", backup, "--key", key, "--strict").output
    assert f"{done['events_expired']} drop-damaged" in verdict or not done["events_expired"]
    cluster.run("export", "--complete", "-o", cluster.directory / "all.tar")
    cluster.offline("verify", cluster.directory / "all.tar", "--key", key, "--strict")
    cluster.offline("restore", backup, "--data", cluster.directory / "restored")
    assert "damaged" not in cluster.run("doctor", code=None).output


@pytest.mark.cluster(flags=PLAIN_FLAGS)
def test_nothing_goes_while_one_node_has_a_good_copy(cluster):
    fill(cluster)
    damage(cluster, 1, "middle", nodes=(1, 2))
    assert "no-majority" in cluster.run("compact", "--policy", "drop-damaged", "--wait", code=1).output
    until(lambda: all(row["damaged_entries"] == "" for row in cluster.running_rows()), TIMEOUT, "repairs end")
    assert "0 revisions dropped" in cluster.run("compact", "--policy", "drop-damaged", "--wait").output
    assert len(cluster.replay()) == COUNT
    damage(cluster, 1, "middle", nodes=(1, 2, 3))
    assert "skip damaged segments" in cluster.run("compact", "--wait", code=1).output
    cluster.stop(3)
    until(lambda: not cluster.view()[3]["reachable"], TIMEOUT, "node 3 is down")
    assert "good copy" in cluster.run("compact", "--policy", "drop-damaged", code=3).output
    cluster.restart(3)
    until(lambda: (row := cluster.view()[3])["reachable"] and row.get("answers_leader"), TIMEOUT, "node 3 is back")
    done = cluster.run("compact", "--policy", "drop-damaged", "--wait", "--json").json
    # A busy gateway splits a post of 20 events into several entries.
    assert 0 < done["events_expired"] == COUNT - len(cluster.replay()) <= 20
    assert len(recorded_drops(cluster)) == done["events_dropped"]


def fill_segments(cluster, count):
    """Sealed segments of five events, each in its own entry. A step of a run takes eight of them."""
    for segment in range(count):
        for number in range(5):
            cluster.append([event(f"e{segment}-{number}", application="planox2")])
        cluster.seal()


def segments_to_record(cluster):
    return cluster.status()["retention"]["segments_to_record"]


@pytest.mark.parametrize("serve", [True, False], ids=["one host", "three nodes"])
def test_waiting_ends_when_the_drops_of_several_steps_are_recorded(start_cluster, serve):
    cluster = start_cluster(serve=serve, flags=PLAIN_FLAGS)
    fill_segments(cluster, 12)
    for place in (1, 10):
        damage(cluster, place, "middle", nodes=cluster.founders)
    cluster.run("compact", "--policy", "drop-damaged", "--wait")
    assert segments_to_record(cluster) == 0
    for node in cluster.founders:
        cluster.offline("verify", cluster.data(node))
        assert "given up" not in cluster.log(node)


def damage_beyond_dropping(cluster):
    """An early segment loses the same entry on all nodes, and a late one another entry on each.

    Returns node 1's late segment, and its intact bytes.
    """
    fill_segments(cluster, 12)
    damage(cluster, 1, "middle", nodes=(1, 2, 3))
    cluster.stop_all()
    late = {node: Path(segments(cluster.files(node))[10]) for node in (1, 2, 3)}
    intact = late[1].read_bytes()
    for node, path in late.items():
        flip(path, intact.index(b"e10-%d" % node))
    cluster.start_all()
    return late[1], intact


def test_drops_that_await_their_record_are_no_edit(start_cluster):
    cluster = start_cluster(flags=PLAIN_FLAGS)
    path, intact = damage_beyond_dropping(cluster)
    # This erasure cannot finish, and holds up the baseline.
    cluster.run("erase", "e10-0", "--reason", "r")
    assert "no-majority" in cluster.run("compact", "--policy", "drop-damaged", "--wait", code=1).output
    assert segments_to_record(cluster) > 0
    cluster.stop_all()
    path.write_bytes(intact)
    assert "this copy has no record of it" in cluster.offline("verify", cluster.data()).output


def test_a_baseline_that_failed_on_damage_goes_on_after_the_repair(start_cluster):
    cluster = start_cluster(flags=PLAIN_FLAGS)
    path, intact = damage_beyond_dropping(cluster)
    cluster.run("compact", "--policy", "drop-damaged")
    until(
        lambda: sum(cluster.log(node).count("given up") for node in (1, 2, 3)) >= 2,
        TIMEOUT,
        "the run and the baseline fail",
    )
    assert segments_to_record(cluster) > 0
    with open(path, "r+b") as file:
        file.write(intact)
    until(lambda: segments_to_record(cluster) == 0, TIMEOUT, "the baseline ends")


def test_an_erasure_that_failed_on_damage_goes_on_after_the_repair(start_cluster):
    server = start_cluster(serve=True, flags=PLAIN_FLAGS)
    fill_segments(server, 3)
    server.run("backup", undated(server.directory / "backup"))
    damage(server, 1, "end")
    server.run("erase", "e1-0", "--reason", "r")
    until(lambda: "given up" in server.log(), TIMEOUT, "the erasure fails")
    server.offline("repair", "--data", server.data())
    until(lambda: server.status()["compaction"]["pending_erasures"] == 0, TIMEOUT, "the erasure ends")


@pytest.mark.cluster(serve=True, flags=FLAGS)
def test_the_preview_names_the_holds_that_would_lose_events(cluster):
    fill(cluster)
    held = {f"e{number}" for number in range(0, COUNT, 200)}
    for name in sorted(held):
        cluster.call("POST", "/v1/holds", {"unique_id": name, "reason": "a case"})
    cluster.run("hold", "add", "--case", "4711", "--script", "Payroll", "--reason", "audit")
    damage(cluster, 1, "missing")
    command = ("compact", "--policy", "drop-damaged")
    text, preview = cluster.run(*command, "--dry-run").stdout, cluster.run(*command, "--dry-run", "--json").json
    cluster.run(*command, "--wait")
    lost = sorted(held - {row["unique_id"] for row in cluster.replay()})
    assert lost and (preview["held_unique_ids"], preview["case_holds"]) == (lost, ["4711"])
    assert all(f": {name}\n" in text for name in [*lost, "4711"])


@pytest.mark.cluster(flags=PLAIN_FLAGS)
def test_a_run_that_waits_for_a_copy_holds_up_no_erasure(cluster):
    fill(cluster)
    damage(cluster, 1, "middle", nodes=(1, 2, 3))
    cluster.stop(3)
    cluster.leader()
    cluster.run("compact")
    until(lambda: "wait at damaged" in cluster.run("status", code=None).output, TIMEOUT, "the run waits")
    cluster.run("erase", f"e{COUNT - 1}", "--reason", "r")
    until(lambda: cluster.status()["compaction"]["pending_erasures"] == 0, TIMEOUT, "the erasure ends")


@pytest.mark.cluster(serve=True, flags=FLAGS)
def test_erasing_an_unreadable_event_does_not_end_the_server(cluster):
    fill(cluster)
    damage(cluster, 1, "missing")
    with cluster.spawn("erase", "e1200", "--reason", "r"):
        until(lambda: cluster.view()[1]["damaged_entries"], TIMEOUT, "the damage is reported")
        cluster.append([event("unrelated", application="planox2")])
    cluster.assert_running()
    cluster.restart(1, "--request-deadline-ms", "3000")
    until(
        lambda: (
            "no node can read the entries" in cluster.run("erase", "e1200", "--reason", "r", code=3).stderr
        ),
        TIMEOUT,
        "the command names the damage",
    )


@pytest.mark.cluster(serve=True)
def test_no_schedule_drops_anything(cluster):
    cluster.run("retention", "set", "--policy", "drop-damaged", "--confirm", code=2)


@pytest.mark.cluster(nodes=1)
def test_verify_and_doctor_name_a_damaged_signing_key(cluster):
    cluster.stop_all()
    (cluster.files() / "tlog-key").write_text("PRIVATE+KEY+cut")
    for command in ("verify", "doctor"):
        assert "tlog-key" in cluster.offline(command, cluster.data(), code=1).output
