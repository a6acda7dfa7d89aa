"""Restores tell the truth: erasures, positions, the old log's name, founders that differ, `setup --restore`."""

import base64
import contextlib
import hashlib
import json
import os
import shutil
import subprocess
import tarfile
from types import SimpleNamespace

import pytest
from support.cluster import FULL_TOKEN, SMALL_SEGMENTS
from support.dated_backups import undated
from support.harness import is_ready, until
from support.offline import read_log
from support.ports import allocate
from support.program import Daybook, daybook
from support.served_directory import ServedDirectory
from support.signed_backups import FREQUENT_CHECKPOINTS
from support.stored_files import searchable_bytes
from support.wire import JSON_TYPE, ask, bearer, event, replay

HOSTS = ["127.0.0.1", "127.0.0.2", "127.0.0.3"]
# No account needs to have this number.
SERVICE_USER = 4321

three_nodes = pytest.mark.cluster(flags=SMALL_SEGMENTS, election_ms=400, token_flags=FULL_TOKEN)


class Client:
    """Requests with one token."""

    def __init__(self, token_file, port):
        self.token = token_file.read_text(encoding="ascii").strip()
        self.port = port

    def ask(self, method, target, body=None):
        """Repeats the request while the cluster is not ready."""
        content = b"" if body is None else json.dumps(body).encode()

        def attempt():
            answer = ask(self.port, method, target, content, bearer(self.token) + JSON_TYPE)
            return None if answer.status == 503 else answer

        found = until(attempt, 60, f"{method} {target} is answered")
        return found

    def call(self, method, target, body=None):
        answer = self.ask(method, target, body)
        assert answer.status == 200, f"the status of {target} ({answer.body[:300]!r})"
        return answer.json

    def append(self, *ids, **more):
        events = [event(name, application="planox2", **more) for name in ids]

        def attempt():
            return {line["code"] for line in self.ask("POST", "/v1/events", events).lines} == {200}

        until(attempt, 60, "the events are recorded")

    def rows(self):
        return list(self.ask("GET", "/v1/events?resource=all").lines)

    def run(self, *arguments):
        environment = {"DAYBOOK_TOKEN": self.token, "DAYBOOK_TO": f"http://127.0.0.1:{self.port}"}
        return daybook(*map(str, arguments), environment=environment).stdout

    def page(self, name, lease=""):
        return self.call("GET", f"/v1/subscriptions/{name}/events" + (lease and f"?lease={lease}"))

    def acknowledge(self, name, sequence, lease):
        body = {"sequence": sequence, "lease": lease}
        return self.ask("POST", f"/v1/subscriptions/{name}/acknowledge", body)


@contextlib.contextmanager
def served(data):
    """`daybook serve`, killed at the end."""
    with ServedDirectory(data, flags=FREQUENT_CHECKPOINTS) as server:
        yield Client(server.admin_token_file, server.port)


def run(*arguments, code=0):
    """All output of a command, on one line."""
    done = daybook(*map(str, arguments), code=code)
    return " ".join(f"{done.stdout} {done.stderr}".split())


def tree_root(leaves):
    """RFC 6962, section 2.1."""
    if len(leaves) == 1:
        return leaves[0]
    split = 1 << ((len(leaves) - 1).bit_length() - 1)
    return hashlib.sha256(b"\1" + tree_root(leaves[:split]) + tree_root(leaves[split:])).digest()


def stores(directory, text):
    """Whether a segment has the text, or was replaced while it was read."""
    try:
        return any(text in searchable_bytes(path) for path in directory.glob("0*.segment"))
    except FileNotFoundError:
        return True


@pytest.fixture(scope="module")
def old(tmp_path_factory):
    """A backup, its checkpoint, a lease of its log, and a newer backup with more events."""
    folder = tmp_path_factory.mktemp("old-log")
    with served(folder / "data") as client:
        client.append(*(f"old-{number}" for number in range(40)))
        sink = {"name": "siem", "kind": "webhook", "address": f"http://127.0.0.1:{allocate(1)}/"}
        client.call("POST", "/v1/sinks", sink)
        client.call("POST", "/v1/subscriptions", {"name": "early", "from": 3})
        client.call("POST", "/v1/subscriptions", {"name": "reader", "from": 0})
        page = client.page("reader")
        assert client.acknowledge("reader", page["sequence"], page["lease"]).status == 200
        size = str(len(client.rows()))

        def signed():
            lines = client.ask("GET", "/tlog/checkpoint").body.decode().splitlines()
            return lines if lines[1:2] == [size] else None

        checkpoint = until(signed, 60, "all events are signed")
        client.run("backup", undated(folder / "backup"))
        client.append("later")
        client.run("backup", undated(folder / "newer"))
    return SimpleNamespace(
        backup=folder / "backup", newer=folder / "newer", checkpoint=checkpoint, lease=page["lease"]
    )


@pytest.fixture(scope="class")
def checklist(scratch, old):
    """The output of a restore of the first ten events."""
    return run("restore", old.backup, "--data", scratch / "until", "--until", 10, "--keep-tokens")


@pytest.fixture(scope="class")
def cut_short(scratch, checklist):
    """A client of that restored log."""
    with served(scratch / "until") as client:
        yield client


class Hosts:
    """The hosts of `daybook setup`, each with a directory for /etc/daybook and /var/lib/daybook."""

    def __init__(self, place, *flags):
        self.place, self.port = place, allocate(10)
        self.setup = place / "setup"
        self.said = run("setup", "--hosts", ",".join(HOSTS), "--port", self.port, "--out", self.setup, *flags)
        self.stack = contextlib.ExitStack()
        for number, host in enumerate(HOSTS, 1):
            self.directory(number).mkdir()
            self.unpack(f"{host}.tar", number)

    def directory(self, number):
        return self.place / str(number)

    def unpack(self, archive, number):
        subprocess.run(["tar", "-xf", self.setup / archive, "-C", self.directory(number)], check=True)

    def restore(self, backup, number, *flags, code=0):
        home = self.directory(number)
        node = ("--genesis", home / "genesis", "--node", number, "--data", home / "node")
        return run("restore", backup, *node, *flags, code=code)

    def start(self, number):
        """Without TLS, which test_setup.py covers."""
        home = self.directory(number)
        flags = ("--data", f"{home}/node", "--genesis", f"{home}/genesis", "--founding", f"{home}/founding")
        return self.stack.enter_context(Daybook("node", *flags))

    def refusal(self, number):
        node = self.start(number)
        assert node.wait(60) != 0, f"node {number} starts"
        return str(node.said())

    def serve(self):
        flags = ("--genesis", str(self.setup / "genesis"), "--listen", f"127.0.0.1:{self.port}")
        self.stack.enter_context(Daybook("gateway", *flags))
        until(lambda: is_ready(self.port), 60, "the cluster serves")
        return Client(self.setup / "admin-token", self.port)


@pytest.fixture(scope="class")
def hosts(scratch, old):
    hosts = Hosts(scratch / "by-setup", "--restore", old.backup)
    with hosts.stack:
        yield hosts


@pytest.mark.parametrize("revised", [False, True], ids=["without-a-revision", "with-a-revision"])
def test_erasures_in_the_tail_of_a_node_stay(scratch, revised):
    names = [f"secret-{number}" for number in range(8)]
    data, new = scratch / "erased", scratch / "erased-restored"
    with served(data) as client:
        client.append("first", *names)
        client.append(*names[4:], notes=["revision 2"])
        client.run("compact", "--wait")
        # The first erasure seals the log. The others are a burst, which stays in the tail.
        for name in names:
            if revised:
                client.append(name, notes=["revision 3"])
            client.call("POST", "/v1/erasures", {"unique_id": name, "reason": "request"})
        before = [row["sequence"] for row in client.rows() if row.get("erased")]
    assert len(before) == (20 if revised else 12)
    run("restore", data, "--data", new)
    with served(new) as client:
        assert [row["sequence"] for row in client.rows() if row.get("erased")] == before
        client.run("compact", "--wait")
        until(lambda: not stores(new, b"secret-"), 60, "the bytes leave the segments")


class TestRestoreUntil:
    def test_restore_lists_what_did_not_come_back(self, old, checklist):
        for text in (
            *(
                "sink siem was cut from 41 to 10",
                "subscription reader was cut from",
                "Secrets of sinks (siem)",
            ),
            *(f"--until left out {int(old.checkpoint[1]) - 10} events", "withdrawals of access after", "signing key"),
            *("--compact-every", "TLS certificates", "Backups: make one", "expired events"),
        ):
            assert text in checklist, f"{text!r} is not in: {checklist}"
        assert "subscription early" not in checklist and "Tokens:" not in checklist, checklist

    def test_the_checklist_names_the_time_of_the_last_restored_event(self, checklist, cut_short):
        last = next(row["recorded_at"] for row in cut_short.rows() if row["sequence"] == 9)
        assert f"Events recorded after {last}." in checklist, f"{last} is not in: {checklist}"
        # Erasures are those of the whole backup.
        assert checklist.split("withdrawals of access after ")[1].split(", ")[0] > last, checklist

    def test_positions_beyond_the_end_are_cut_and_old_leases_end(self, old, cut_short):
        cut_short.append("new-0", "new-1")
        assert cut_short.call("GET", "/v1/sinks")["sinks"][0]["next_sequence"] == 10
        assert cut_short.acknowledge("reader", 12, old.lease).status == 409, "a page of the old log"
        assert [row["unique_id"] for row in cut_short.page("reader")["events"]] == ["new-0", "new-1"]
        assert cut_short.page("early")["events"][0]["sequence"] == 3

    def test_the_first_new_event_names_the_old_log_and_what_was_dropped(self, old, cut_short):
        rows = cut_short.rows()
        details = rows[10]["details"]
        root = tree_root([bytes.fromhex(row["leaf_hash"]) for row in rows[:10]])
        assert details.get("parent_log") == old.checkpoint[0]
        assert details["parent_root"] == base64.b64encode(root).decode()
        assert details["dropped_events"] == int(old.checkpoint[1]) - 10
        assert details["parent_checkpoint"] == {"size": int(old.checkpoint[1]), "root": old.checkpoint[2]}


def test_the_root_of_a_whole_restore_is_the_one_that_was_signed(scratch, old):
    result = json.loads(run("restore", old.backup, "--data", scratch / "whole", "--json"))
    found = [result.get(name) for name in ("parent_log", "parent_root", "dropped_events")]
    assert found == [old.checkpoint[0], old.checkpoint[2], 0]
    assert any(item.startswith("Tokens: 1 token ") for item in result["checklist"]), str(result)
    assert any("not its name" in item for item in result["checklist"]), "no word of the writers' names"


def test_doctor_accepts_only_the_segments_that_a_restore_took_over(scratch, old):
    data = scratch / "examined"
    run("restore", old.backup, "--data", data)
    assert "All is well" in run("doctor", data, "--to", "none")
    with served(data) as client:
        client.append("old-0", notes=["revision 2"])
        client.run("compact", "--wait")
    said = run("doctor", data, "--to", "none")
    assert "All is well" in said, said
    other = scratch / "examined-other"
    run("restore", old.backup, "--data", scratch / "examined-again")
    run("restore", old.backup, "--data", other)
    shutil.copy(max((scratch / "examined-again").glob("0*.segment")), other)
    assert "is damaged" in run("doctor", other, "--to", "none", code=1)


def test_the_checklist_counts_events_that_go_back_to_a_compacted_revision(scratch):
    backup = scratch / "revised-backup"
    with served(scratch / "revised") as client:
        client.append("lost", "early", "plain")
        client.append("early", notes=["revision 2"])
        rows = client.rows()
        first = next(row["sequence"] for row in rows if row.get("unique_id") == "lost")
        client.append("lost", notes=["revision 2"])
        client.run("compact", "--wait")
        client.append("plain", "early", notes=["after the compaction"])
        client.run("backup", undated(backup))
    said = run("restore", backup, "--data", scratch / "revised-part", "--until", len(rows))
    assert f"The content of 1 event before sequence {len(rows)}, the first at {first}:" in said, said
    said = run("restore", backup, "--data", scratch / "revised-more", "--until", len(rows) + 1)
    assert "The content of" not in said, said


@three_nodes
def test_a_position_beyond_the_end_of_the_log_is_refused(cluster):
    client = Client(cluster.admin_token_file, cluster.port)
    client.call("POST", "/v1/subscriptions", {"name": "reader"})
    lease = client.page("reader")["lease"]
    end = len(client.rows())
    sink = {"kind": "webhook", "address": f"http://127.0.0.1:{allocate(1)}/"}
    for position in (end + 1, 10**12):
        for answer in (
            client.acknowledge("reader", position - 1, lease),
            client.ask("POST", "/v1/subscriptions", {"name": "far", "from": position}),
            client.ask("POST", "/v1/sinks", {"name": "far", "from": position, **sink}),
        ):
            assert answer.status == 400, f"the status for {position} in a log of {end}"
            assert f"next sequence is {end}".encode() in answer.body, str(answer.body)
    assert client.call("GET", "/v1/subscriptions")["subscriptions"][0]["next_sequence"] == end


@three_nodes
def test_the_end_is_accepted_by_a_gateway_that_has_not_heard_of_it(cluster):
    cluster.restart("b")
    client, other = (Client(cluster.admin_token_file, cluster.gateway_port(name)) for name in "ab")
    for number in range(10):
        line = client.ask("POST", "/v1/events", [event(f"e{number}", application="planox2")]).lines[0]
        if line["code"] == 200:
            body = {"name": f"reader-{number}", "from": line["data"]["sequence"] + 1}
            assert other.call("POST", "/v1/subscriptions", body)["next_sequence"] == body["from"]


def test_empty_founders_stop_when_they_meet_a_restored_one(scratch, old):
    """Founders that were not restored stop when they meet one that was, and it keeps its log."""
    hosts = Hosts(scratch / "one-host")
    with hosts.stack:
        hosts.restore(old.backup, 3)
        before = read_log(str(hosts.directory(3) / "node"))[0]
        empty = [hosts.start(1), hosts.start(2)]
        hosts.serve().append("without-history")
        hosts.start(3)
        for node in empty:
            assert node.wait(60) != 0 and "node 3 was restored from a backup" in node.said(), node.said()
    assert read_log(str(hosts.directory(3) / "node"))[0] == before


def test_a_founder_from_another_backup_is_kept_out_and_keeps_its_log(scratch, old):
    hosts = Hosts(scratch / "two-backups")
    with hosts.stack:
        for number, backup in ((1, old.backup), (2, old.backup), (3, old.newer)):
            hosts.restore(backup, number)
        before = read_log(str(hosts.directory(3) / "node"))[0]
        third = [hosts.start(number) for number in (1, 2, 3)][-1]
        hosts.serve().append("after")
        until(lambda: "restored from different backups" in third.said(), 60, "node 3 is refused")
    assert read_log(str(hosts.directory(3) / "node"))[0] == before


class TestSetupWithRestore:
    def test_setup_writes_an_archive_for_the_service_and_prints_the_checklist(self, hosts):
        for text in ("tar -xf restored.tar -C /var/lib/daybook", "Not restored:", "the certificate authority is new"):
            assert text in hosts.said, hosts.said
        with tarfile.open(hosts.setup / "restored.tar") as archive:
            found = {(item.uname, item.gname, item.mode) for item in archive}
        assert found == {("daybook", "daybook", 0o700), ("daybook", "daybook", 0o600)}
        assert not (hosts.setup / "restored").exists(), "a second copy of the log is left"

    def test_the_genesis_admits_no_other_log(self, scratch, old, hosts):
        """Its genesis admits no empty directory, other backup, other option or damaged log."""
        assert "tar -xf restored.tar" in hosts.refusal(1)
        flags = ("--genesis", hosts.setup / "genesis", "--node", 1, "--data", scratch / "empty")
        assert "belongs to a restore" in run("init", "node", *flags, code=4)
        for backup, *options in ([old.newer], [old.backup, "--until", "5"], [old.backup, "--keep-tokens"]):
            assert "need the same backup" in hosts.restore(backup, 1, *options, code=1), backup
            shutil.rmtree(hosts.directory(1) / "node")
        hosts.unpack("restored.tar", 1)
        segment = min((hosts.directory(1) / "restored").glob("0*.segment"))
        segment.write_bytes(segment.read_bytes()[:-8])
        assert f"{segment.name} is missing or damaged" in hosts.refusal(1)
        segment.unlink()
        assert f"{segment.name} is missing or damaged" in hosts.refusal(1)

    def test_the_hosts_serve_the_old_events(self, old, hosts):
        """The hosts serve the old events, from the archive or from the backup itself."""
        hosts.unpack("restored.tar", 1)
        hosts.unpack("restored.tar", 2)
        hosts.restore(old.backup, 3)
        for number in (1, 2, 3):
            hosts.start(number)
        client = hosts.serve()
        client.append("new")
        leaves = [row["leaf_hash"] for row in read_log(str(old.backup))[0]]
        rows = replay(hosts.port, client.token, "resource=all")
        assert [row["leaf_hash"] for row in rows[: len(leaves)]] == leaves

        def have_all():
            return {node.get("next_sequence") for node in client.call("GET", "/v1/cluster")["nodes"]} == {
                len(rows)
            }

        until(have_all, 60, "all three nodes have the new event")
        assert client.ask("GET", "/tlog/vkey").status == 200

    def test_doctor_and_the_node_name_an_archive_that_was_unpacked_twice(self, hosts):
        hosts.stack.close()
        doctor = ("doctor", hosts.directory(1) / "node", "--to", "none")
        run(*doctor)
        hosts.unpack("restored.tar", 1)
        assert f"rm -r {hosts.directory(1)}/restored" in run(*doctor, code=1)
        node = hosts.start(1)
        until(lambda: "unused copy of the restored log" in node.said(), 60, "the node warns")


def test_setup_writes_nothing_for_a_wrong_backup_or_option(scratch, old):
    setup = ("setup", "--hosts", ",".join(HOSTS), "--out", scratch / "never")
    assert "need --restore" in run(*setup, "--until", 3, code=2)
    run(*setup, "--restore", scratch / "absent", code=4)
    assert "at most" in run(*setup, "--restore", old.backup, "--until", 999, code=1)
    assert not (scratch / "never").exists()


def test_serve_does_not_start_empty_on_a_failed_restore(scratch, old):
    run("restore", old.backup, "--data", scratch / "failed", "--node", 2, code=4)
    port = allocate(1)
    with Daybook("serve", "--data", scratch / "failed", "--listen", f"127.0.0.1:{port}") as server:
        until(lambda: server.has_exited() or is_ready(port), 60, "it exits")
        assert "did not finish" in server.said(), server.said()


def test_root_restores_for_the_owner_of_the_directory_above(scratch, old):
    if os.geteuid() != 0:
        pytest.skip("needs root")
    home = scratch / "service"
    home.mkdir()
    os.chown(home, SERVICE_USER, SERVICE_USER)
    run("restore", old.backup, "--data", home / "deeper" / "node")
    owners = {(path.stat().st_uid, path.stat().st_gid) for path in home.rglob("*")}
    assert owners == {(SERVICE_USER, SERVICE_USER)}
