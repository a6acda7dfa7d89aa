"""`daybook doctor` on clusters and directories that are well, and on ones that have a trouble."""

import contextlib
import os
import re
import shutil
import sys
from pathlib import Path

import pytest
from support.amounts import scaled
from support.cluster import Cluster
from support.dated_backups import undated
from support.files import SCALED_SEGMENTS, fill, flip, segments, small_disk
from support.harness import ROOT, until
from support.offline import snapshot
from support.program import daybook
from support.wire import Closed, ask, event

sys.path.insert(0, os.path.join(ROOT, "cluster", "drill"))
from faults import Faults, compile_shim

MIB = 2**20


def by_name(done):
    return {row["finding"]: row for row in done.json["findings"]}


def findings(cluster, *words, code=None, to="a"):
    return by_name(cluster.run("doctor", *words, "--to", cluster.urls(to), "--json", code=code))


def findings_in(directory, code=None):
    """Of a directory alone."""
    return by_name(daybook("doctor", directory, "--json", code=code))


def until_found(cluster, name):
    """In doctor, in the gateway's response and in its metric."""

    def found_by_all():
        is_shown = any(row["finding"] == name for row in cluster.status()["findings"])
        count = re.search(
            rf'daybook_findings{{finding="{name}"}} (\d+)', cluster.ask("GET", "/metrics").body.decode()
        )
        return is_shown and count[1] != "0" and findings(cluster).get(name)

    return until(found_by_all, 60, f"doctor and the gateway find {name}", 0.1)


def until_gone(cluster, name):
    until(lambda: name not in findings(cluster), 60, f"doctor no longer finds {name}", 0.1)


def advice(finding):
    """The words of its command."""
    return finding["command"].split()[1:]


@pytest.fixture(scope="class")
def filled(cluster):
    """More than one segment on every node."""
    fill(cluster, 20)
    cluster.until_equal()


@pytest.mark.cluster(flags=SCALED_SEGMENTS)
class TestHealthyCluster:
    def test_a_new_cluster_lacks_a_second_admin_token_and_the_advice_makes_it(self, cluster, scratch):
        cluster.until_equal()
        report = cluster.run("doctor", "--json").json
        assert report["findings"] == []
        (warning,) = report["warnings"]
        words = re.findall(r"`daybook (token create .*)`", warning)[0].split()
        words[words.index("--out") + 1] = scratch / "second"
        cluster.run(*words)

    def test_one_line_says_what_was_looked_at(self, cluster):
        text = cluster.run("doctor").output
        assert text.count("\n") == 1
        assert text.startswith("All is well.")
        assert "3 nodes" in text
        assert "not known yet" in text

    def test_doctor_says_what_the_token_of_an_application_did_not_see(self, cluster):
        assert "Not seen: tokens" in cluster.run("doctor", token=cluster.token).stdout

    @pytest.mark.usefixtures("filled")
    def test_a_paused_sink_that_is_behind_is_found_and_the_advice_resumes_it(self, cluster):
        # No gateway delivers to it.
        cluster.run(
            "sink",
            "create",
            "siem",
            f"http://127.0.0.1:{cluster.port + 7}",
            "--kind",
            "webhook",
            "--from",
            "0",
        )
        until_found(cluster, "sink-waiting")
        cluster.run("sink", "pause", "siem")
        cluster.run(*advice(findings(cluster, code=1)["sink-paused"]))
        cluster.run("sink", "delete", "siem")
        until(lambda: not findings(cluster), 60, "doctor finds nothing")


@pytest.fixture(scope="class")
def copy(cluster, filled, scratch):
    """Of node 3's directory."""
    cluster.stop(3)
    directory = shutil.copytree(cluster.data(3), scratch / "copy")
    directory.chmod(0o700)
    cluster.restart(3)
    return directory


@pytest.mark.usefixtures("filled")
@pytest.mark.cluster(flags=SCALED_SEGMENTS)
class TestDirectories:
    def test_a_directory_is_looked_at_beside_its_node_and_does_not_change(self, cluster):
        assert "a node runs on it" in daybook("doctor", cluster.data(3)).output
        cluster.stop(3)
        before = snapshot(cluster.data(3))
        assert "no node runs on it" in daybook("doctor", cluster.data(3)).output
        assert snapshot(cluster.data(3)) == before

    def test_damaged_read_only_open_and_missing_files_are_found(self, copy):
        first = segments(copy)[0]
        flip(first, 8)
        finding = findings_in(copy, code=1)["files-damaged"]
        assert str(first) in finding["problem"]
        assert "from its peers" in finding["meaning"]
        flip(first, 8)
        os.chmod(first, 0o400)
        assert list(findings_in(copy, code=1)) == ["mode-wrong"]
        os.chmod(first, 0o600)
        copy.chmod(0o755)
        assert list(findings_in(copy, code=1)) == ["mode-open"]
        copy.chmod(0o700)
        (copy / "identity").rename(copy / "elsewhere")
        assert list(findings_in(copy, code=1)) == ["identity-missing"]
        (copy / "elsewhere").rename(copy / "identity")
        assert findings_in(copy, code=0) == {}

    def test_a_file_of_another_user_is_found(self, copy):
        if os.geteuid() != 0:
            pytest.skip("only root can give a file to another user")
        os.chown(segments(copy)[0], 65_534, 65_534)
        assert list(findings_in(copy, code=1)) == ["owner-wrong"]

    def test_a_directory_of_another_cluster_is_found_and_other_directories_are_refused(
        self, cluster, start_cluster, scratch
    ):
        foreign = start_cluster(serve=True)
        foreign.stop()
        assert "cluster-foreign" in findings(cluster, foreign.data(), code=1)
        assert "not a data directory or a backup" in daybook("doctor", scratch, code=4).output


@pytest.mark.cluster(nodes=1)
def test_a_directory_on_which_no_node_can_start_is_not_called_well(cluster, scratch):
    def without(name, choose):
        directory = shutil.copytree(cluster.data(), scratch / name)
        directory.chmod(0o700)
        for path in choose(directory):
            path.unlink()
        return directory

    cluster.append([event("gone")])
    cluster.run("erase", "gone", "--reason", "asked for", "--wait")
    cluster.append([event("last")])
    cluster.stop(1)
    assert findings_in(without("one", lambda at: [max(at.glob("*.state"))]), code=0) == {}
    found = findings_in(without("both", lambda at: list(at.glob("*.state"))), code=1)
    assert ".state" in found["files-damaged"]["problem"]
    cut = without("cut", lambda at: [max(at.glob("0*.segment"))])
    assert "were durable here" in findings_in(cut, code=1)["files-damaged"]["problem"]
    daybook("segment", "verify", "--data", cut, code=1)
    found = findings_in(without("manifests", lambda at: list(at.glob("manifest*"))), code=1)
    assert "manifest" in found["files-damaged"]["problem"]
    stray = without("stray", lambda _: [])
    (stray / "copy.segment").touch()
    assert "copy.segment" in findings_in(stray, code=1)["files-damaged"]["problem"]
    # The node does start where doctor found nothing.
    max(cluster.data().glob("*.state")).unlink()
    cluster.start(1)
    cluster.until_ready()


@pytest.mark.cluster(nodes=1)
def test_a_log_that_was_never_compacted_needs_no_state_table_but_every_segment(cluster, scratch):
    cluster.append([event("first")])
    cluster.run("backup", undated(scratch / "backup"))
    cluster.stop(1)
    gap = shutil.copytree(cluster.data(), scratch / "gap")
    gap.chmod(0o700)
    first = min(gap.glob("0*.segment"))
    for path in (first, *gap.glob("manifest*")):
        path.unlink()
    assert first.name in findings_in(gap, code=1)["files-damaged"]["problem"]
    tables = list(cluster.data().glob("*.state"))
    assert tables
    for path in tables:
        path.unlink()
    assert findings_in(cluster.data(), code=0) == {}
    cluster.start(1)
    cluster.until_ready()


def test_a_disk_without_room_is_found_from_the_gateway_and_the_directory():
    with small_disk() as disk:
        if not disk:
            pytest.skip("this user may not mount file systems")
        # Segments that leave the disk its room until it is filled here.
        with Cluster(Path(disk), serve=True, environment={"DAYBOOK_SEGMENT_BYTES": str(MIB)}) as server:
            Path(disk, "filler").write_bytes(bytes(shutil.disk_usage(disk).free - 4 * MIB))
            until(
                lambda: b"disks are full" in ask(server.port, "GET", "/health/ready").body,
                60,
                "the disk counts as full",
            )
            assert "disk-full" in findings(server, code=3)
            until_found(server, "disk-full")
            assert "disk-full" in findings_in(server.data())
            Path(disk, "filler").unlink()
            server.until_ready()


@pytest.mark.usefixtures("filled")
@pytest.mark.cluster(flags=SCALED_SEGMENTS)
def test_clocks_that_are_apart_are_found_and_the_compaction_that_failed_for_them(cluster, scratch):
    library = compile_shim(str(scratch))
    for node in (2, 3):
        faults = Faults(str(scratch / f"clock-{node}"))
        faults.clock(-600)
        cluster.restart(node, environment=faults.environment(library))
    until_found(cluster, "clock-apart")
    cluster.run("compact", "--policy", "newer-than:1", "--wait", code=1)
    assert "newer-than" in findings(cluster, code=1)["compaction-failed"]["command"]
    for node in (2, 3):
        cluster.restart(node)
    cluster.run("compact", "--wait")
    until_gone(cluster, "clock-apart")


@pytest.mark.usefixtures("filled")
@pytest.mark.cluster(flags=SCALED_SEGMENTS)
def test_damage_that_all_nodes_have_is_found_and_then_its_repair(cluster):
    cluster.seal()
    for node in cluster.founders:
        cluster.stop(node)
    paths = [segments(cluster.data(node))[0] for node in cluster.founders]
    for path in paths:
        flip(path, scaled(4 * MIB))
    cluster.start_all()
    with contextlib.suppress(Closed):
        cluster.ask("GET", "/v1/events", token=cluster.token)
    assert "No other node has an intact copy" in until_found(cluster, "damage-unmended")["meaning"]
    cluster.stop(1)
    flip(paths[0], scaled(4 * MIB))
    cluster.restart(1)
    until_gone(cluster, "damage-unmended")
    until_found(cluster, "disk-damages")


def test_a_disk_that_went_back_is_found(cluster, scratch):
    cluster.until_equal()
    cluster.stop(3)
    earlier = shutil.copytree(cluster.data(3), scratch / "earlier")
    cluster.restart(3)
    # Only the leader that received an acknowledgement knows of it, so node 3 must not lead.
    cluster.make_leader(1)
    last = cluster.append([event(f"later-{number}") for number in range(50)], cluster.token)[-1]["sequence"]

    def has_acknowledged():
        row = cluster.view()[3]
        return row.get("next_sequence", 0) > last and row.get("lag_entries") == 0

    until(has_acknowledged, 60, "node 3 has acknowledged the events")
    cluster.stop(3)
    shutil.rmtree(cluster.data(3))
    shutil.copytree(earlier, cluster.data(3))
    cluster.start(3)
    until_found(cluster, "disk-went-back")


class TestLosses:
    def test_a_node_that_is_down_is_found_and_that_no_other_may_fail(self, cluster):
        cluster.until_equal()
        cluster.make_leader(1)
        cluster.stop(3)
        assert "If one more node fails" in until_found(cluster, "node-silent")["meaning"]

    def test_without_a_majority_doctor_ends_with_3_and_says_how_many_are_needed(self, cluster):
        cluster.kill(2)
        until(lambda: not cluster.view()[2]["reachable"], 60, "the gateway misses node 2")
        assert "1 of 3 nodes answers, and 2 are needed" in findings(cluster, code=3)["no-majority"]["problem"]

    def test_a_gateway_that_starts_without_a_majority_says_how_many_nodes_it_reaches(self, cluster):
        cluster.kill("a")
        cluster.start("a")
        until(
            lambda: "reaches 1 of 3 nodes" in cluster.run("doctor", code=3).output,
            60,
            "doctor counts the nodes",
        )

    def test_without_a_gateway_doctor_ends_with_3_and_of_two_it_asks_the_one_that_answers(self, cluster):
        # Gateway b is not started.
        assert list(findings(cluster, code=3, to="b")) == ["gateway-silent"]
        cluster.restart(2)
        cluster.until_ready()
        found = findings(cluster, code=1, to="ba")
        assert "gateway-silent" in found
        assert "no-majority" not in found


@pytest.mark.cluster(serve=True)
def test_serve_says_what_a_careless_cleanup_did(cluster):
    cluster.append([event("kept")])
    cluster.stop()
    data = cluster.data()
    serve = ("serve", "--data", data, "--listen", "127.0.0.1:0")
    stray = data / "node" / "1 copy.segment"
    stray.touch()
    assert "Move it out" in daybook(*serve, code=4).output
    advice = daybook("doctor", data, code=1).output
    assert "Move it out" in advice and "backup" not in advice
