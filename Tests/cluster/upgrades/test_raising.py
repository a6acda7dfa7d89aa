"""A log with rules below the previous release's is raised to them, without a command.

The previous release runs under all older rules and keeps them, so it stands in for the older programs.
"""

import itertools

import pytest
from support.breakpoints import Breakpoint
from support.cluster import GATEWAY, TIMEOUT
from support.harness import BINARY, accepts, until
from support.load import Load, account_for
from support.members import add_node, members
from support.mixed_cluster import NEW, NODES, OLD, GrownStore, Mixed
from support.program import daybook
from support.promises import differences
from support.releases import PREVIOUS, RELEASES, program
from support.stored_files import plain_bytes
from support.stores import APPLICATION, RecordedStore, delete_readers, is_recording_removals, read_rows
from support.wire import event

OLDER = RELEASES[:-1]
# A cluster of the previous release has this one's rules if nobody finished its upgrade.
UNFINISHED = OLDER[-1]
DOOMED = "doomed-by-the-test"

each_older_release = pytest.mark.parametrize("release", OLDER, ids=lambda release: release.version)


def upgrades(cluster):
    rows = cluster.replay("resource=administration&unique_id=cluster/upgrade")
    return [(row["written_by"], row["details"]["changes"]["rules"]) for row in rows]


def assert_raised_once(cluster, release):
    assert cluster.status()["upgrade"]["rules"] == PREVIOUS.rules
    assert upgrades(cluster) == [("upgrade", {"old": release.rules, "new": PREVIOUS.rules})]


def assert_recorded_rows(cluster, release):
    recorded = read_rows(release.recording / "replay.ndjson.xz")
    rows = cluster.replay("resource=all")[: len(recorded)]
    assert list(itertools.islice(differences(recorded, rows), 5)) == []


def assert_nothing_lost(cluster, load):
    """A recorded store has gaps and revisions, so only the rows from the load's first one on count."""
    load.stop()
    assert load.errors == []
    first = min(sent.sequence for sent in load.acknowledged)
    rows = [
        row | {"sequence": row["sequence"] - first} for row in cluster.replay(f"resource=all&from={first}")
    ]
    account_for([sent._replace(sequence=sent.sequence - first) for sent in load.acknowledged], rows)


def install(cluster, nodes):
    """Starts the new program on these nodes and the gateway, after all servers have stopped."""
    cluster.stop_all()
    cluster.binaries = dict.fromkeys((*NODES, GATEWAY, "cli"), BINARY)
    for member in (*nodes, GATEWAY):
        cluster.start(member)
    cluster.until_ready()


# All servers stop


@each_older_release
def test_a_single_server_raises_its_store(scratch, release):
    with RecordedStore(scratch, release.recording) as store:
        assert_raised_once(store, release)
        assert_recorded_rows(store, release)
        # This warning is the promise: only rules 3 change permissions.
        assert ("the upgrade has changed permissions" in store.log()) == (release.rules < 3)


@pytest.mark.one_in(6)
@each_older_release
def test_a_server_that_is_killed_after_each_write_raises_its_store_once(scratch, release):
    store = RecordedStore(scratch, release.recording)
    try:
        # Each start writes an empty entry, then the raise if that is still due, and then other work.
        for count in (1, 2, 2, 3):
            writes = Breakpoint(scratch, "write", "0*.segment")
            process, stops = store.start(environment=writes.environment), itertools.count(1)
            with writes.holding(
                process, f"write {count}", lambda stops=stops, count=count: next(stops) == count
            ):
                store.kill()
        store.start_all()
        assert_raised_once(store, release)
        assert_recorded_rows(store, release)
    finally:
        store.close()


@pytest.mark.one_in(12)
@pytest.mark.parametrize("nodes", [NODES, NODES[1:]], ids=["three", "two-of-three"])
@each_older_release
def test_a_majority_raises_its_store_and_other_nodes_follow(start_cluster, release, nodes):
    cluster = start_cluster(GrownStore, store=release)
    install(cluster, nodes)
    assert_raised_once(cluster, release)
    assert_recorded_rows(cluster, release)
    assert cluster.post("after-the-raise").status == 200
    cluster.restart(1)
    cluster.binaries[4] = BINARY
    add_node(cluster, 4)
    cluster.until_equal((*NODES, 4))
    until(lambda: not is_recording_removals(cluster), TIMEOUT, "earlier removals are recorded", 0.2)
    cluster.until_same_files()


# Work that was under way


def stop_in(work, cluster):
    """Kills all servers while they write the outputs of a compaction or an erasure."""
    # Until the upgrade is finished, `latest` does not compact if there are readers. Rules 2 have none.
    if cluster.status()["upgrade"]["rules"] > 2:
        delete_readers(cluster)
    cluster.append(event("revised", application=APPLICATION, notes=[note]) for note in (DOOMED, "stays"))
    outputs = Breakpoint(cluster.directory, "write", "0*.*.segment*")
    # These are a majority, so that the step stays open.
    held = cluster.founders[:2]
    for node in held:
        cluster.restart(node, "--uncompressed-segments", "all", environment=outputs.environment)
    cluster.until_ready()
    words = ("compact",) if work == "compaction" else ("erase", "revised", "--reason", "asked")
    command = cluster.spawn(*words)
    with outputs.holding(cluster.running[held[0]], f"the {work} writes a file"):
        cluster.close()
    command.end()
    assert files_with_doomed_note(cluster, held)


def files_with_doomed_note(cluster, nodes):
    paths = [path for node in nodes for path in cluster.files(node).glob("0*.segment")]
    return [path for path in paths if DOOMED.encode() in plain_bytes(path)]


def assert_completed(work, cluster, nodes):
    def is_done():
        try:
            return not files_with_doomed_note(cluster, nodes) and not is_recording_removals(cluster)
        except FileNotFoundError:
            return False

    until(is_done, TIMEOUT, f"the {work} has removed the note", 0.2)
    cluster.until_settled()
    rows = [row for row in cluster.replay("unique_id=revised") if "notes" in row]
    assert [row["notes"] for row in rows] == ([["stays"]] if work == "compaction" else [])


@pytest.mark.one_in(5)
@pytest.mark.parametrize("work", ["compaction", "erasure"])
@each_older_release
def test_work_that_was_stopped_under_old_rules_completes(scratch, release, work):
    with RecordedStore(scratch, release.recording, binary=program(PREVIOUS)) as store:
        stop_in(work, store)
        store.binary = BINARY
        store.start_all()
        assert_raised_once(store, release)
        assert_completed(work, store, [1])
        store.stop()
        daybook("verify", store.data())


@pytest.mark.long_only
@pytest.mark.parametrize("work", ["compaction", "erasure"])
def test_two_nodes_complete_the_work_of_an_older_program_that_returns_later(start_cluster, work):
    cluster = start_cluster(Mixed, origin=UNFINISHED)
    stop_in(work, cluster)
    install(cluster, NODES[:2])
    cluster.binaries[3] = cluster.programs[OLD]
    cluster.start(3)
    assert_raised_once(cluster, UNFINISHED)
    with Load(cluster.port, cluster.token, "beside") as load:
        load.until_more(100)
        assert not members(cluster)[3]["reachable"]
        assert_nothing_lost(cluster, load)
    cluster.binaries[3] = BINARY
    cluster.restart(3)
    assert_completed(work, cluster, NODES)
    cluster.until_same_files()


# Host by host, from the previous release


def test_an_upgraded_follower_takes_the_lead_to_raise_the_log_and_can_go_back(start_cluster):
    cluster = start_cluster(GrownStore, store=UNFINISHED)
    with Load(cluster.port, cluster.token, "follower") as load:
        load.until_more(50)
        first = cluster.follower()
        cluster.change(first, NEW)
        until(lambda: cluster.rules() == PREVIOUS.rules, TIMEOUT, "the log is raised", 0.2)
        assert cluster.leader() == first
        cluster.change(first, OLD)
        load.until_more(50)
        for member in (GATEWAY, *NODES):
            cluster.change(member, NEW)
            load.until_more(50)
        assert_raised_once(cluster, UNFINISHED)
        cluster.binaries["cli"] = BINARY
        until(lambda: cluster.run("upgrade", "finish", code=None).returncode == 0, TIMEOUT, "finish", 0.2)
        assert_nothing_lost(cluster, load)
    cluster.until_same_files()


@pytest.mark.one_in(2)
def test_an_upgraded_gateway_has_an_old_leader_raise_the_log(start_cluster):
    cluster = start_cluster(GrownStore, store=UNFINISHED)
    with Load(cluster.port, cluster.token, "gateway") as load:
        load.until_more(50)
        cluster.change(GATEWAY, NEW)
        load.until_more(50)
        assert_raised_once(cluster, UNFINISHED)
        assert cluster.nodes_of(NEW) == []
        assert_nothing_lost(cluster, load)


@pytest.mark.one_in(2)
@pytest.mark.parametrize("release", [UNFINISHED, PREVIOUS], ids=lambda release: f"rules-{release.rules}")
def test_a_cluster_is_upgraded_while_a_host_is_down(start_cluster, release):
    cluster = start_cluster(GrownStore, store=release)
    with Load(cluster.port, cluster.token, "down") as load:
        load.until_more(50)
        down = cluster.follower()
        cluster.kill(down)
        until(lambda: not members(cluster)[down]["reachable"], TIMEOUT, f"node {down} is missed")
        leader = cluster.leader()
        [follower] = set(NODES) - {leader, down}
        cluster.stop(GATEWAY)
        cluster.binaries[GATEWAY] = BINARY
        cluster.start(GATEWAY)
        until(lambda: accepts(cluster.port), TIMEOUT, "the gateway listens")
        if release == UNFINISHED:
            until(lambda: refuses_for_old_rules(cluster), TIMEOUT, "the gateway names the remedy")
        for node in (follower, leader):
            cluster.change(node, NEW)
            load.until_more(50)
        assert cluster.rules() == PREVIOUS.rules
        # The host returns with the previous release.
        cluster.restart(down)
        assert_nothing_lost(cluster, load)
    cluster.until_same_files()


def refuses_for_old_rules(cluster):
    response = cluster.ask("GET", "/v1/events?until=1")
    assert response.status == 503, response.body[:300]
    return b"start all members, or upgrade a voter" in response.body
