"""`replay --subscription` acknowledges only what has been written and read, however it ends."""

import json
import os
import select
import signal
import subprocess

import pytest
from support import readers
from support.amounts import scaled
from support.cluster import TIMEOUT, USUAL_TOKEN
from support.harness import BINARY, until
from support.program import with_variables
from support.releases import PREVIOUS, program
from support.wire import event

PAGE_ROWS = 10_000


def post(cluster, *names, **fields):
    return cluster.append([event(name, **fields) for name in names], token=cluster.token)


def subscribe(cluster, name, *flags):
    return cluster.run("subscription", "create", name, *flags, "--json", token=cluster.token).json


def replay(cluster, name, *flags, **options):
    return cluster.run("replay", "--subscription", name, *flags, token=cluster.token, **options)


def spawn(cluster, name, *flags, **options):
    return cluster.spawn("replay", "--subscription", name, *flags, token=cluster.token, **options)


def position(cluster, name):
    return readers.subscription(cluster, name)["next_sequence"]


def whole_rows(output):
    return [json.loads(line) for line in output.split(b"\n")[:-1]]


def ids(rows):
    return [row["unique_id"] for row in rows]


def read_lines(descriptor, count):
    """Takes at least that many lines from a pipe, or all that come."""
    output = bytearray()
    while count > 0:
        assert select.select([descriptor], [], [], TIMEOUT)[0], "the command writes nothing"
        if not (piece := os.read(descriptor, 4096)):
            break
        output += piece
        count -= piece.count(b"\n")
    return bytes(output)


def kill_at_pipe(cluster, name, count):
    """What is still in the pipe is lost."""
    with spawn(cluster, name, stdout=subprocess.PIPE) as command, command.process.stdout as pipe:
        output = read_lines(pipe.fileno(), count)
        assert command.end(signal.SIGKILL) in (0, -signal.SIGKILL), command.said()
    return output


def kill_at_file(cluster, name, count):
    path = cluster.directory / "rows.ndjson"
    path.unlink(missing_ok=True)

    def written():
        return path.read_bytes() if path.exists() else b""

    with spawn(cluster, name, "--out", path) as command:
        until(lambda: command.has_exited() or written().count(b"\n") >= count, TIMEOUT, "it writes", 0.002)
        assert command.end(signal.SIGKILL) in (0, -signal.SIGKILL), command.said()
    return written()


@pytest.mark.cluster(token_flags=USUAL_TOKEN)
class TestInterruptions:
    @pytest.fixture(scope="class")
    @classmethod
    def log(cls, server):
        for part in range(3):
            post(server, *(f"run-{part}-{number}" for number in range(PAGE_ROWS // 3 + 200)))
        return server.replay(token=server.token)

    @pytest.mark.parametrize("kill", [kill_at_pipe, kill_at_file])
    def test_a_killed_command_skips_no_row(self, server, log, rng, kill):
        name, taken = kill.__name__.replace("_", "-"), {}
        subscribe(server, name, "--from", "0")
        for _ in range(scaled(48)):
            # Around the end of a page, the acknowledgement is under way.
            count = rng.choice((0, 1, PAGE_ROWS, PAGE_ROWS + 1, rng.randrange(len(log))))
            taken |= {row["sequence"]: row for row in whole_rows(kill(server, name, count))}
            passed = position(server, name)
            assert [row for row in log if row["sequence"] < passed and row["sequence"] not in taken] == []
            if passed > log[-1]["sequence"]:
                server.run("subscription", "reset", name, "--from", "0", token=server.token)
                taken = {}
        taken |= {row["sequence"]: row for row in replay(server, name).rows}
        assert [taken[sequence] for sequence in sorted(taken)] == log
        assert replay(server, name).rows == []

    def test_head_takes_one_row_and_all_come_again(self, server, log):
        subscribe(server, "head", "--from", "0")
        done = subprocess.run(
            ["bash", "-c", '"$0" replay --subscription head | head -1', BINARY],
            env=with_variables(server.client_variables(server.token)),
            capture_output=True,
            timeout=TIMEOUT,
            check=True,
        )
        assert whole_rows(done.stdout) == log[:1]
        assert replay(server, "head").rows == log

    def test_a_dry_run_prints_all_pages_and_takes_none(self, server, log):
        subscribe(server, "dry", "--from", "0")
        assert replay(server, "dry", "--dry-run").rows == log
        assert position(server, "dry") == 0

    def test_a_reader_that_stops_in_a_later_page_gets_that_page_again(self, server):
        subscribe(server, "later")
        post(server, "first-page")
        with spawn(server, "later", "--follow", stdout=subprocess.PIPE) as command:
            with command.process.stdout as pipe:
                read_lines(pipe.fileno(), 1)
                post(server, "used", "unused")
                assert select.select([pipe], [], [], TIMEOUT)[0]
                assert ids(whole_rows(os.read(pipe.fileno(), 1 << 20))) == ["used"]
            post(server, "afterwards")
            command.wait()
        assert ids(replay(server, "later").rows)[-2:] == ["unused", "afterwards"]

    @pytest.mark.parametrize("is_closed_first", [True, False], ids=["closed", "left-unread"])
    def test_a_page_that_fits_into_a_pipe_stays_unless_it_is_read(self, server, is_closed_first):
        name = f"pipe-{is_closed_first:d}"
        subscribe(server, name)
        post(server, name)
        reading, writing = os.pipe()
        if is_closed_first:
            os.close(reading)
        with spawn(server, name, stdout=writing) as command:
            os.close(writing)
            if not is_closed_first:
                assert select.select([reading], [], [], TIMEOUT)[0]
                os.close(reading)
            command.wait()
        assert ids(replay(server, name).rows) == [name]

    def test_a_full_disk_fails_the_command_and_the_rows_stay(self, server):
        subscribe(server, "full")
        post(server, "unwritten")
        with open("/dev/full", "wb") as full:
            assert replay(server, "full", stdout=full, code=None).returncode != 0
        assert ids(replay(server, "full").rows) == ["unwritten"]


class TestFollowing:
    @pytest.fixture(scope="class")
    @classmethod
    def follower(cls, cluster, scratch):
        """The command, and a function that waits until it has written these events."""
        subscribe(cluster, "second-host", "--filter", "host_name:fms-02")
        path = scratch / "followed.ndjson"

        def await_rows(condition):
            def has_them():
                assert not command.has_exited(), command.said()
                return condition(ids(whole_rows(path.read_bytes())))

            until(has_them, TIMEOUT, "the command has written the rows")

        with path.open("wb") as output, spawn(cluster, "second-host", "--follow", stdout=output) as command:
            yield command, await_rows

    def test_new_rows_that_match_are_written_and_acknowledged(self, cluster, follower):
        post(cluster, "other")
        (receipt,) = post(cluster, "first", host_name="fms-02")
        follower[1](lambda names: names == ["first"])
        until(lambda: position(cluster, "second-host") > receipt["sequence"], TIMEOUT, "it acknowledges")

    def test_a_second_command_gets_nothing_meanwhile(self, cluster, follower):
        done = replay(cluster, "second-host", "--wait", "1", code=None)
        assert (done.returncode != 0, done.stdout) == (True, ""), done.stderr

    def test_a_dry_run_does_not_wait_for_the_lease(self, cluster, follower):
        assert replay(cluster, "second-host", "--dry-run", "--wait", "1").rows == []

    def test_after_a_reset_it_writes_the_rows_again(self, cluster, follower):
        cluster.run("subscription", "reset", "planox2/second-host", "--from", "0")
        follower[1](lambda names: names == ["first", "first"])

    def test_an_event_right_after_a_reset_does_not_overtake_the_earlier_ones(self, cluster, follower):
        cluster.call("POST", "/v1/subscriptions/second-host/reset", {"from": 0}, token=cluster.token)
        post(cluster, "later", host_name="fms-02")
        follower[1](lambda names: names[-2:] == ["first", "later"] and names.count("first") == 3)

    def test_it_outlives_the_leader_and_the_gateway(self, cluster, follower):
        cluster.kill_leader()
        cluster.restart("a")
        post(cluster, "second", host_name="fms-02")
        follower[1](lambda names: names[-1] == "second")

    def test_after_its_death_the_next_command_continues_at_once(self, cluster, follower):
        end = cluster.replay(token=cluster.token)[-1]["sequence"]
        until(lambda: position(cluster, "second-host") > end, TIMEOUT, "it acknowledges")
        follower[0].end(signal.SIGKILL)
        post(cluster, "third", host_name="fms-02")
        # A lease lasts for 60 s.
        assert ids(replay(cluster, "second-host", "--wait", "20").rows) == ["third"]

    def test_other_selections_and_an_unknown_name_are_refused(self, cluster):
        for flags in ("--from 0", "--until 5", "--newest 1", "--filter running", "--query a", "--removals"):
            assert flags.split()[0] in replay(cluster, "second-host", *flags.split(), code=2).stderr
        for flags in ((), ("--dry-run",)):
            assert "no subscription of that name" in replay(cluster, "unknown", *flags, code=1).stderr
        assert "--subscription" in cluster.run("replay", "--dry-run", code=2).stderr


@pytest.mark.cluster(token_flags=USUAL_TOKEN)
def test_a_dry_run_prints_what_the_reader_then_gets(server):
    """The previewing token reaches more events than the subscriptions do."""
    wide = server.run("token", "create", "--application", "planox2", "--reach", "all", "--json").json["token"]
    selections = (
        (),
        ("--query", "host:fm1 OR host:fm2"),
        ("--filter", "not_host_name:fm1", "--filter", "not_file_name:none"),
        ("--filter", "application:planox2", "--filter", "since:2020-01-01", "--search", 'a "},'),
        ("--removals", "--from", "0"),
    )
    post(server, "earlier")
    for number, flags in enumerate(selections):
        subscribe(server, f"s{number}", *flags)
    for host in ("fm1", "fm2", "fm3"):
        post(server, host, host_name=host, notes=['a "},\n]' if host == "fm3" else "b"])
        server.append([event(f"foreign-{host}", application="planoorder", host_name=host)])
    server.run("erase", "earlier", "--reason", "request")
    for number, flags in enumerate(selections):
        shown = server.run("replay", "--subscription", f"s{number}", "--dry-run", token=wide)
        assert readers.subscription(server, f"s{number}").get("read_until") is None
        own = replay(server, f"s{number}", "--dry-run")
        assert ("wider scope" in shown.stderr, "wider scope" in own.stderr) == (True, False)
        assert shown.stdout == own.stdout == replay(server, f"s{number}").stdout != "", flags
        assert replay(server, f"s{number}", "--dry-run").rows == []
    subscribe(server, "twice", "--filter", "not_host_name:fm1", "--filter", "not_host_name:fm2")
    assert "two filters" in replay(server, "twice", "--dry-run", code=1).stderr


def test_it_reads_several_pages_of_the_previous_release(start_cluster):
    old = start_cluster(serve=True, token_flags=USUAL_TOKEN, binary=program(PREVIOUS))
    old.binaries["cli"] = BINARY
    subscribe(old, "copy")
    post(old, *(f"run-{number}" for number in range(1_100)))
    log = old.replay(token=old.token)
    assert replay(old, "copy", "--dry-run").rows == replay(old, "copy").rows == log
    assert replay(old, "copy").rows == []


def test_it_warns_once_that_a_compaction_had_removed_revisions_before_it_began(start_cluster):
    cluster = start_cluster(serve=True, token_flags=USUAL_TOKEN)
    for notes in ("first", "second"):
        post(cluster, "revised", notes=[notes])
    cluster.run("compact", "--wait")
    cluster.call("POST", "/v1/subscriptions", {"name": "late", "from": 0}, token=cluster.token)
    assert replay(cluster, "late").stderr.count("a compaction has removed revisions") == 1
    assert replay(cluster, "late").stderr == ""
