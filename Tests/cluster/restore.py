#!/usr/bin/env python3
"""Restores tell the truth: erasures, positions, the old log's name, founders that differ, `setup --restore`."""

import base64
import contextlib
import hashlib
import json
import os
import shutil
import signal
import subprocess
import sys
import tarfile
import tempfile
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from support.harness import Daybook, Skip, Suite, is_ready, until
from support.nodes import Nodes
from support.offline import daybook, read_log
from support.ports import allocate
from support.stored_files import searchable_bytes
from support.wire import JSON_TYPE, Answer, ask, bearer, equal, event, holds, replay

PORT = allocate(10)
HOSTS = ["127.0.0.1", "127.0.0.2", "127.0.0.3"]
# No account needs to have this number.
SERVICE_USER = 4321


class Client:
    """Requests with one token."""

    def __init__(self, token_file: Path, port: int = PORT) -> None:
        self.token = token_file.read_text(encoding="ascii").strip()
        self.port = port

    def ask(self, method: str, target: str, body: object = None) -> Answer:
        """Repeats the request while the cluster is not ready."""
        content = b"" if body is None else json.dumps(body).encode()

        def attempt() -> Answer | None:
            answer: Answer = ask(self.port, method, target, content, bearer(self.token) + JSON_TYPE)
            return None if answer.status == 503 else answer

        found: Answer = until(attempt, 60, f"{method} {target} is answered")
        return found

    def call(self, method: str, target: str, body: object = None) -> Any:
        answer = self.ask(method, target, body)
        equal(answer.status, 200, f"the status of {target} ({answer.body[:300]!r})")
        return answer.json

    def append(self, *ids: str, **more: object) -> None:
        events = [event(name, application="planox2", **more) for name in ids]

        def attempt() -> bool:
            return {line["code"] for line in self.ask("POST", "/v1/events", events).lines} == {200}

        until(attempt, 60, "the events are recorded")

    def rows(self) -> list[dict[str, Any]]:
        return list(self.ask("GET", "/v1/events?resource=all").lines)

    def run(self, *arguments: object) -> str:
        environment = {"DAYBOOK_TOKEN": self.token, "DAYBOOK_TO": f"http://127.0.0.1:{self.port}"}
        return str(daybook(*map(str, arguments), environment=environment)[0])

    def page(self, name: str, lease: str = "") -> Any:
        return self.call("GET", f"/v1/subscriptions/{name}/events" + (lease and f"?lease={lease}"))

    def acknowledge(self, name: str, sequence: int, lease: str) -> Answer:
        body = {"sequence": sequence, "lease": lease}
        return self.ask("POST", f"/v1/subscriptions/{name}/acknowledge", body)


@contextlib.contextmanager
def served(data: Path) -> Iterator[Client]:
    """`daybook serve`, killed at the end."""
    flags = ("--listen", f"127.0.0.1:{PORT}", "--checkpoint-every-s", "1")
    process = Daybook("serve", "--data", str(data), *flags)
    try:
        until(lambda: process.process.poll() is not None or is_ready(PORT), 60, "it serves")
        holds(process.process.poll() is None, f"the server exits: {process.said()[-600:]}")
        yield Client(data / "admin-token")
    finally:
        process.end(signal.SIGKILL)


def run(*arguments: object, expected: int = 0) -> str:
    """All output of a command, on one line."""
    return " ".join(" ".join(daybook(*map(str, arguments), expected=expected)).split())


def tree_root(leaves: list[bytes]) -> bytes:
    """RFC 6962, section 2.1."""
    if len(leaves) == 1:
        return leaves[0]
    split = 1 << ((len(leaves) - 1).bit_length() - 1)
    return hashlib.sha256(b"\1" + tree_root(leaves[:split]) + tree_root(leaves[split:])).digest()


def erasures(suite: Suite, place: Path) -> None:
    names = [f"secret-{number}" for number in range(8)]
    for revised in (False, True):
        with suite.check(
            f"erasures in a node's tail stay, {'with' if revised else 'without'} a revision there"
        ):
            data, new = place / f"erased-{revised}", place / f"erased-{revised}-restored"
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
            equal(len(before), 20 if revised else 12, "erased revisions")
            run("restore", data, "--data", new)
            with served(new) as client:
                equal([row["sequence"] for row in client.rows() if row.get("erased")], before, "erased rows")
                client.run("compact", "--wait")
                until(lambda new=new: not stores(new, b"secret-"), 60, "the bytes leave the segments")


def stores(directory: Path, text: bytes) -> bool:
    """Whether a segment has the text, or was replaced while it was read."""
    try:
        return any(text in searchable_bytes(path) for path in directory.glob("0*.segment"))
    except FileNotFoundError:
        return True


def make_backups(place: Path) -> list[str]:
    """Makes `backup`, and `newer` with more events. Returns the checkpoint of the first."""
    with served(place / "old") as client:
        client.append(*(f"old-{number}" for number in range(40)))
        sink = {"name": "siem", "kind": "webhook", "address": f"http://127.0.0.1:{PORT + 9}/"}
        client.call("POST", "/v1/sinks", sink)
        client.call("POST", "/v1/subscriptions", {"name": "early", "from": 3})
        client.call("POST", "/v1/subscriptions", {"name": "reader", "from": 0})
        page = client.page("reader")
        equal(client.acknowledge("reader", page["sequence"], page["lease"]).status, 200, "the status")
        (place / "lease").write_text(page["lease"], encoding="ascii")
        size = str(len(client.rows()))

        def signed() -> list[str] | None:
            lines: list[str] = client.ask("GET", "/tlog/checkpoint").body.decode().splitlines()
            return lines if lines[1:2] == [size] else None

        checkpoint: list[str] = until(signed, 60, "all events are signed")
        client.run("backup", place / "backup")
        client.append("later")
        client.run("backup", place / "newer")
    return checkpoint


def positions(suite: Suite, place: Path, checkpoint: list[str]) -> None:
    said = run("restore", place / "backup", "--data", place / "until", "--until", 10, "--keep-tokens")
    with suite.check("restore lists what did not come back"):
        for text in (
            *(
                "sink siem was cut from 41 to 10",
                "subscription reader was cut from",
                "Secrets of sinks (siem)",
            ),
            *(f"--until left out {int(checkpoint[1]) - 10} events", "Erasures after", "signing key"),
            *("--compact-every", "TLS certificates", "into a new directory"),
        ):
            holds(text in said, f"{text!r} is not in: {said}")
        holds("subscription early" not in said and "Tokens:" not in said, said)
    with served(place / "until") as client:
        with suite.check("the checklist of --until names the time of the last restored event"):
            words = " ".join(said.split())
            last = next(row["recorded_at"] for row in client.rows() if row["sequence"] == 9)
            holds(f"Events recorded after {last}." in words, f"{last} is not in: {said}")
            # Erasures are those of the whole backup.
            holds(words.split("Erasures after ")[1].split(": ")[0] > last, said)
        with suite.check("positions beyond the restored end are cut, others stay, and old leases end"):
            client.append("new-0", "new-1")
            equal(client.call("GET", "/v1/sinks")["sinks"][0]["next_sequence"], 10, "the sink's position")
            old_lease = (place / "lease").read_text(encoding="ascii")
            equal(client.acknowledge("reader", 12, old_lease).status, 409, "a page of the old log")
            equal([row["unique_id"] for row in client.page("reader")["events"]], ["new-0", "new-1"], "events")
            equal(client.page("early")["events"][0]["sequence"], 3, "the first event of an early reader")
        with suite.check("cluster-restored has the old log's name and root, and what was dropped"):
            rows = client.rows()
            details = rows[10]["details"]
            root = tree_root([bytes.fromhex(row["leaf_hash"]) for row in rows[:10]])
            equal(details.get("parent_log"), checkpoint[0], "the name")
            equal(details["parent_root"], base64.b64encode(root).decode(), "the root of ten events")
            equal(details["dropped_events"], int(checkpoint[1]) - 10, "dropped events")
            equal(details["parent_checkpoint"], {"size": int(checkpoint[1]), "root": checkpoint[2]}, "signed")
    with suite.check("the root of a whole restore is the one that the old log signed"):
        result = json.loads(run("restore", place / "backup", "--data", place / "whole", "--json"))
        found = [result.get(name) for name in ("parent_log", "parent_root", "dropped_events")]
        equal(found, [checkpoint[0], checkpoint[2], 0], "name, root and dropped events")
        holds(any(item.startswith("Tokens: 1 token ") for item in result["checklist"]), str(result))
        holds(any("not its name" in item for item in result["checklist"]), "no word of the writers' names")


def examined(suite: Suite, place: Path) -> None:
    with suite.check("doctor accepts the segments that a restore took over, and no others"):
        data = place / "examined"
        run("restore", place / "backup", "--data", data)
        holds("All is well" in run("doctor", data, "--to", "none"), "a new restore")
        with served(data) as client:
            client.append("old-0", notes=["revision 2"])
            client.run("compact", "--wait")
        said = run("doctor", data, "--to", "none")
        holds("All is well" in said, said)
        other = place / "examined-other"
        run("restore", place / "backup", "--data", place / "examined-again")
        run("restore", place / "backup", "--data", other)
        shutil.copy(max((place / "examined-again").glob("0*.segment")), other)
        holds("is damaged" in run("doctor", other, "--to", "none", expected=1), "a foreign segment")


def compacted_revisions(suite: Suite, place: Path) -> None:
    with suite.check("the checklist counts events that --until takes back to a compacted revision"):
        backup = place / "revised-backup"
        with served(place / "revised") as client:
            client.append("lost", "early", "plain")
            client.append("early", notes=["revision 2"])
            rows = client.rows()
            first = next(row["sequence"] for row in rows if row.get("unique_id") == "lost")
            client.append("lost", notes=["revision 2"])
            client.run("compact", "--wait")
            client.append("plain", "early", notes=["after the compaction"])
            client.run("backup", backup)
        said = run("restore", backup, "--data", place / "revised-part", "--until", len(rows))
        holds(f"The content of 1 event before sequence {len(rows)}, the first at {first}:" in said, said)
        said = run("restore", backup, "--data", place / "revised-more", "--until", len(rows) + 1)
        holds("The content of" not in said, said)


def beyond_end(suite: Suite, place: Path) -> None:
    (place / "three").mkdir()
    nodes = Nodes(str(place / "three"), [1, 2, 3], PORT)
    listen = f"127.0.0.1:{PORT + 5}"
    with contextlib.closing(nodes), Daybook("gateway", "--genesis", nodes.genesis, "--listen", listen):
        until(lambda: is_ready(PORT + 5), 60, "the second gateway is ready")
        client, other = Client(Path(nodes.admin)), Client(Path(nodes.admin), PORT + 5)
        client.call("POST", "/v1/subscriptions", {"name": "reader"})
        lease = client.page("reader")["lease"]
        with suite.check("a position beyond the end of the log is refused, and changes nothing"):
            end = len(client.rows())
            sink = {"kind": "webhook", "address": "https://siem.invalid/"}
            for position in (end + 1, 10**12):
                for answer in (
                    client.acknowledge("reader", position - 1, lease),
                    client.ask("POST", "/v1/subscriptions", {"name": "far", "from": position}),
                    client.ask("POST", "/v1/sinks", {"name": "far", "from": position, **sink}),
                ):
                    equal(answer.status, 400, f"the status for {position} in a log of {end}")
                    holds(f"next sequence is {end}".encode() in answer.body, str(answer.body))
            equal(
                client.call("GET", "/v1/subscriptions")["subscriptions"][0]["next_sequence"], end, "position"
            )
        with suite.check("the end itself is accepted at once by a gateway that has not heard of it"):
            for number in range(10):
                line = client.ask("POST", "/v1/events", [event(f"e{number}", application="planox2")]).lines[0]
                if line["code"] == 200:
                    body = {"name": f"reader-{number}", "from": line["data"]["sequence"] + 1}
                    equal(
                        other.call("POST", "/v1/subscriptions", body)["next_sequence"], body["from"], "from"
                    )


class Hosts:
    """The hosts of `daybook setup`, each with a directory for /etc/daybook and /var/lib/daybook."""

    def __init__(self, place: Path, *flags: object) -> None:
        self.place = place
        self.setup = place / "setup"
        self.said = run("setup", "--hosts", ",".join(HOSTS), "--port", PORT, "--out", self.setup, *flags)
        self.stack = contextlib.ExitStack()
        for number, host in enumerate(HOSTS, 1):
            self.directory(number).mkdir()
            self.unpack(f"{host}.tar", number)

    def directory(self, number: int) -> Path:
        return self.place / str(number)

    def unpack(self, archive: str, number: int) -> None:
        subprocess.run(["tar", "-xf", self.setup / archive, "-C", self.directory(number)], check=True)

    def restore(self, backup: Path, number: int, *flags: object, expected: int = 0) -> str:
        home = self.directory(number)
        node = ("--genesis", home / "genesis", "--node", number, "--data", home / "node")
        return run("restore", backup, *node, *flags, expected=expected)

    def start(self, number: int) -> Daybook:
        """Without TLS, which setup.py covers."""
        home = self.directory(number)
        flags = ("--data", f"{home}/node", "--genesis", f"{home}/genesis", "--founding", f"{home}/founding")
        return self.stack.enter_context(Daybook("node", *flags))

    def refusal(self, number: int) -> str:
        node = self.start(number)
        holds(node.wait(60) != 0, f"node {number} starts")
        return str(node.said())

    def serve(self) -> Client:
        flags = ("--genesis", str(self.setup / "genesis"), "--listen", f"127.0.0.1:{PORT}")
        self.stack.enter_context(Daybook("gateway", *flags))
        until(lambda: is_ready(PORT), 60, "the cluster serves")
        return Client(self.setup / "admin-token")


def different_founders(suite: Suite, place: Path) -> None:
    with suite.check(
        "founders that were not restored stop when they meet one that was, and it keeps its log"
    ):
        hosts = Hosts(place / "one-host")
        with hosts.stack:
            hosts.restore(place / "backup", 3)
            before = read_log(str(hosts.directory(3) / "node"))[0]
            empty = [hosts.start(1), hosts.start(2)]
            hosts.serve().append("without-history")
            hosts.start(3)
            for node in empty:
                holds(node.wait(60) != 0 and "node 3 was restored from a backup" in node.said(), node.said())
        equal(read_log(str(hosts.directory(3) / "node"))[0], before, "the restored log")
    with suite.check("a founder from another backup is kept out, and keeps its log"):
        hosts = Hosts(place / "two-backups")
        with hosts.stack:
            for number, backup in ((1, "backup"), (2, "backup"), (3, "newer")):
                hosts.restore(place / backup, number)
            before = read_log(str(hosts.directory(3) / "node"))[0]
            third = [hosts.start(number) for number in (1, 2, 3)][-1]
            hosts.serve().append("after")
            until(lambda: "restored from different backups" in third.said(), 60, "node 3 is refused")
        equal(read_log(str(hosts.directory(3) / "node"))[0], before, "the log of node 3")


def by_setup(suite: Suite, place: Path) -> None:
    hosts = None
    with suite.check("setup --restore writes an archive for the service's user, and prints the checklist"):
        hosts = Hosts(place / "by-setup", "--restore", place / "backup")
        for text in ("tar -xf restored.tar -C /var/lib/daybook", "Not restored:", "the authority is new"):
            holds(text in hosts.said, hosts.said)
        with tarfile.open(hosts.setup / "restored.tar") as archive:
            found = {(item.uname, item.gname, item.mode) for item in archive}
        equal(found, {("daybook", "daybook", 0o700), ("daybook", "daybook", 0o600)}, "owners and modes")
        holds(not (hosts.setup / "restored").exists(), "a second copy of the log is left")
    if hosts is None:
        return
    with hosts.stack:
        with suite.check("its genesis admits no empty directory, other backup, other option or damaged log"):
            holds("tar -xf restored.tar" in hosts.refusal(1), "no advice")
            flags = ("--genesis", hosts.setup / "genesis", "--node", 1, "--data", place / "empty")
            holds("belongs to a restore" in run("init", "node", *flags, expected=4), "init node")
            for backup, *options in (["newer"], ["backup", "--until", "5"], ["backup", "--keep-tokens"]):
                holds(
                    "need the same backup" in hosts.restore(place / backup, 1, *options, expected=1), backup
                )
                shutil.rmtree(hosts.directory(1) / "node")
            hosts.unpack("restored.tar", 1)
            segment = min((hosts.directory(1) / "restored").glob("0*.segment"))
            segment.write_bytes(segment.read_bytes()[:-8])
            holds(f"{segment.name} is missing or damaged" in hosts.refusal(1), "a short segment")
            segment.unlink()
            holds(f"{segment.name} is missing or damaged" in hosts.refusal(1), "a missing segment")
        with suite.check("the hosts serve the old events, from the archive or from the backup itself"):
            hosts.unpack("restored.tar", 1)
            hosts.unpack("restored.tar", 2)
            hosts.restore(place / "backup", 3)
            for number in (1, 2, 3):
                hosts.start(number)
            client = hosts.serve()
            client.append("new")
            old = [row["leaf_hash"] for row in read_log(str(place / "backup"))[0]]
            rows = replay(PORT, client.token, "resource=all")
            equal([row["leaf_hash"] for row in rows[: len(old)]], old, "the old events")

            def have_all() -> bool:
                return {node.get("next_sequence") for node in client.call("GET", "/v1/cluster")["nodes"]} == {
                    len(rows)
                }

            until(have_all, 60, "all three nodes have the new event")
            equal(client.ask("GET", "/tlog/vkey").status, 200, "the status of the new key")
    with hosts.stack, suite.check("doctor and the node name an archive that was unpacked a second time"):
        doctor = ("doctor", hosts.directory(1) / "node", "--to", "none")
        run(*doctor)
        hosts.unpack("restored.tar", 1)
        holds(f"rm -r {hosts.directory(1)}/restored" in run(*doctor, expected=1), "no advice")
        node = hosts.start(1)
        until(lambda: "unused copy of the restored log" in node.said(), 60, "the node warns")


def mistakes(suite: Suite, place: Path) -> None:
    with suite.check("setup writes nothing for a wrong backup or option"):
        setup = ("setup", "--hosts", ",".join(HOSTS), "--out", place / "never")
        holds("need --restore" in run(*setup, "--until", 3, expected=2), "--until alone")
        run(*setup, "--restore", place / "absent", expected=4)
        holds("at most" in run(*setup, "--restore", place / "backup", "--until", 999, expected=1), "--until")
        holds(not (place / "never").exists(), "a directory is left")
    with suite.check("serve does not start empty on a restore that failed"):
        shutil.copytree(place / "backup", place / "damaged")
        max((place / "damaged").glob("*.state")).unlink()
        run("restore", place / "damaged", "--data", place / "failed", expected=1)
        with Daybook("serve", "--data", str(place / "failed"), "--listen", f"127.0.0.1:{PORT}") as server:
            until(lambda: server.process.poll() is not None or is_ready(PORT), 60, "it exits")
            holds("did not finish" in server.said(), server.said())
    with suite.check("root restores for the owner of the directory above"):
        if os.geteuid() != 0:
            raise Skip("needs root")
        home = place / "service"
        home.mkdir()
        os.chown(home, SERVICE_USER, SERVICE_USER)
        run("restore", place / "backup", "--data", home / "deeper" / "node")
        owners = {(path.stat().st_uid, path.stat().st_gid) for path in home.rglob("*")}
        equal(owners, {(SERVICE_USER, SERVICE_USER)}, "the owners")


def main() -> int:
    suite = Suite()
    with tempfile.TemporaryDirectory(prefix="daybook-") as directory:
        place = Path(directory)
        erasures(suite, place)
        positions(suite, place, make_backups(place))
        examined(suite, place)
        compacted_revisions(suite, place)
        beyond_end(suite, place)
        different_founders(suite, place)
        by_setup(suite, place)
        mistakes(suite, place)
    return int(suite.finish())


if __name__ == "__main__":
    sys.exit(main())
