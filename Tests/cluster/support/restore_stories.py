"""Stories of several restores, in which an administrator follows only the printed advice.

The model is a store that was never restored. Each difference from it has to be named in some output.
"""

import random
import re
import shlex
import shutil
import signal
import time
from dataclasses import dataclass, field
from http.server import BaseHTTPRequestHandler
from typing import Any

from read_segments import load_manifest

from support.cluster import TIMEOUT, Cluster
from support.harness import until
from support.interrupted_posts import run_with_relay
from support.receivers import Receiver
from support.story_changes import change_setting, kinds
from support.wire import event

# The changes whose effect `restore` repeats, with the check of that effect in `Story.check_repeated`.
REPEATED = {"tokens/revoke", "users/delete", "holds/create", "case_holds/create"}
ROUTINE = ("compactions/", "audit_events_fmp/", "cluster/signing_key", "sessions/", "tokens/refuse")


@dataclass
class Change:
    """An administrative event, with the name of its object, and the number of outputs before it."""

    row: Any
    name: str
    outputs: int


@dataclass
class Model:
    # The notes of each event's current revision, and whether that has a stop.
    current: dict[str, tuple[str, bool]] = field(default_factory=dict)
    erased: set[str] = field(default_factory=set)
    # Events that are served again after an erasure, with a revision that is not predicted.
    undone: set[str] = field(default_factory=set)
    objects: list[tuple[str, str]] = field(default_factory=list)
    changes: list[Change] = field(default_factory=list)
    # For each deleted sink, the number of the first post that it must not get.
    deleted_sinks: dict[str, int] = field(default_factory=dict)
    # The numbers of each event's posts.
    posts: dict[str, set[int]] = field(default_factory=dict)
    # For each kind and name of an object, the access that it has lost and not been given again.
    ended: dict[tuple[str, str], set[str]] = field(default_factory=dict)


class PathReceiver(Receiver):
    """Notes the number of each post that arrives, with the request's path."""

    def __init__(self, port: int) -> None:
        super().__init__(port, lambda *_: [])
        self.arrivals: list[tuple[str, int]] = []

    def take(self, handler: BaseHTTPRequestHandler, body: bytes) -> None:
        self.arrivals += [(handler.path, int(number)) for number in re.findall(rb"post-(\d+)", body)]
        super().take(handler, body)


class Story:
    def __init__(self, server: Cluster, receiver: PathReceiver, rng: random.Random) -> None:
        self.server, self.receiver, self.rng = server, receiver, rng
        self.model = Model()
        self.kinds = kinds(server, f"http://127.0.0.1:{receiver.port}")
        self.backups = server.directory / "backups"
        # The events that were erased when each dated backup was made.
        self.erased_at: dict[str, set[str]] = {}
        self.outputs: list[str] = []
        # The last command that a restore has printed, while it has not run.
        self.advice: list[str] = []
        self.count = 0
        # The number of arrivals at the last restore, and the posts that were erased by then.
        self.unsendable: tuple[int, set[int]] = (0, set())

    def tell(self) -> None:
        self.work()
        self.back_up()
        for _ in range(self.rng.choice([2, 3, 4])):
            # Without work before it, a backup's last segment has no event.
            if self.rng.random() < 0.7:
                self.work()
            if self.rng.random() < 0.5:
                self.back_up()
            self.work()
            if self.rng.random() < 0.25:
                self.damage()
            else:
                self.restore()
            if self.rng.random() < 0.25:
                self.back_up()
            if self.rng.random() < 0.6:
                self.work()
            if self.rng.random() < 0.6:
                self.recover()
        self.recover()
        self.check_events()
        self.check_changes()
        self.check_sinks()

    # Daily work

    def work(self) -> None:
        steps = [self.post] * 12 + [self.administer] * 6 + [self.erase, self.erase, self.compact]
        for _ in range(18):
            self.rng.choice(steps)()

    def post(self) -> None:
        self.count += 1
        name, has_stop, notes = f"run-{self.rng.randrange(12)}", self.rng.random() < 0.7, f"post-{self.count}"
        stop = "2030-01-01T00:00:00Z" if has_stop else None
        (receipt,) = self.server.append([event(name, notes=[notes], stop_time=stop)], self.server.token)
        self.model.posts.setdefault(name, set()).add(self.count)
        if receipt.get("erased") or name in self.model.erased:
            assert name in self.model.erased, f"{name} is closed, but its erasure was undone or never made"
        elif has_stop or (name not in self.model.undone and not self.model.current.get(name, ("", False))[1]):
            self.model.current[name] = (notes, has_stop)
            self.model.undone.discard(name)

    def erase(self) -> None:
        if served := sorted(self.served()):
            name = self.rng.choice(served)
            waits = self.rng.random() < 0.3
            done = self.server.run("erase", name, "--reason", "request", *["--wait"] * waits, code=None)
            # The status names a set-aside store for a moment after it is deleted.
            assert done.returncode == 3 * (waits and "the old data directory" in done.output), done.output
            self.model.erased.add(name)
            self.model.undone.discard(name)
            self.model.current.pop(name, None)

    def compact(self) -> None:
        self.server.run("compact", "--wait", code=None)

    def administer(self) -> None:
        self.count += 1
        before, name, draw = self.administration()[-1:], "", self.rng.random()
        if draw < 0.2:
            change_setting(self.server, self.rng)
        elif draw < 0.55 or not self.model.objects:
            kind = self.rng.choice([*self.kinds, "sink", "user", "token"])
            name = f"{kind}{self.count}x"
            self.kinds[kind].create(name)
            self.model.objects.append((kind, name))
        else:
            kind, name = self.rng.choice(self.model.objects)
            step = self.rng.choice([*self.kinds[kind].updates, self.kinds[kind].delete])
            had = self.kinds[kind].access(name)
            step(name)
            has = self.kinds[kind].access(name)
            self.model.ended[kind, name] = (self.model.ended.get((kind, name), set()) | had) - has
            if step is self.kinds[kind].delete:
                self.model.objects.remove((kind, name))
        for row in self.administration(before[0]["sequence"] + 1 if before else 0):
            if row["action"] == "sinks/delete":
                self.model.deleted_sinks[name] = self.count
            if not row["action"].startswith(ROUTINE):
                self.model.changes.append(Change(row, name, len(self.outputs)))

    def back_up(self) -> None:
        self.server.run("backup", self.backups, "--keep", "20")
        self.erased_at[max(self.backups.glob("2*")).name] = set(self.model.erased)

    # Accidents

    def follow(self, *words: object, is_offline: bool = False, code: int | None = 0) -> str:
        """Runs a command, sometimes after an attempt that is killed."""
        if self.rng.random() < 0.3:
            with self.server.spawn(*map(str, words)) as attempt:
                time.sleep(self.rng.random() * 0.3)
                attempt.end(signal.SIGKILL)
        run = self.server.offline if is_offline else self.server.run
        output: str = run(*map(str, words), code=code).output
        print(f"$ daybook {shlex.join(map(str, words))}\n{output}")
        self.outputs.append(output)
        if "--without-erasures" in words:
            for names in re.findall(r"has undone: (.*?)\. These", " ".join(output.split())):
                self.undo(set(names.split(", ")))
        return output

    def restore(self, *words: object) -> None:
        self.server.stop()
        self.check_sent()
        dated = sorted(self.backups.glob("2*"))
        source = self.rng.choice([self.backups, self.backups, *dated])
        flags = ["--replace", "--keep-tokens", *["--without-erasures"] * (self.rng.random() < 0.2)]
        output = self.follow(*words or ("restore", source, "--data", self.server.data(), *flags), is_offline=True)
        commands = re.findall(r"^  daybook (recover .*)$", output, re.MULTILINE)
        assert len(commands) <= 1, "one command recovers all old stores"
        self.advice = commands
        erased_posts = {number for name in self.model.erased for number in self.model.posts.get(name, ())}
        self.unsendable = (len(self.receiver.arrivals), erased_posts)
        self.server.start_all()
        self.check_first_start()
        for backup in re.findall(r"^restored from: .*/(.*)$", output, re.MULTILINE):
            for name in sorted(self.erased_at.get(backup, set()) - self.model.erased):
                self.follow_restored_erasure(name, output)

    def follow_restored_erasure(self, name: str, output: str) -> None:
        """An erasure that was undone returns with a backup that has it, and the restore has to say so."""
        self.count += 1
        notes = f"post-{self.count}"
        posted = event(name, notes=[notes], stop_time="2030-01-01T00:00:00Z")
        self.model.undone.discard(name)
        if self.server.append([posted], self.server.token)[0].get("erased"):
            assert "that the present store has erased" in output, f"{name} was erased again unannounced"
            self.model.erased.add(name)
            self.model.current.pop(name, None)
        else:
            self.model.current[name] = (notes, True)

    def damage(self) -> None:
        """Damages a segment that a backup has, perhaps from before its last compaction."""
        self.back_up()
        self.server.until_settled()
        end = load_manifest(self.backups / "latest").segments[-1].last_index
        self.rng.choice([self.post, self.erase, self.compact])()
        self.server.until_settled()
        self.server.stop()
        segments = load_manifest(self.server.files()).segments
        path = self.server.files() / self.rng.choice([one.file for one in segments if one.last_index <= end])
        data = bytearray(path.read_bytes())
        data[len(data) // 2] ^= 1
        path.write_bytes(data)
        output = self.follow("repair", "--data", self.server.data(), is_offline=True, code=None)
        if advice := re.search(r"run `daybook (restore [^`]*)`", " ".join(output.split())):
            self.restore(*shlex.split(advice[1]))
        else:
            assert "No event is damaged" in output
            self.server.start_all()

    def recover(self) -> None:
        for command in map(shlex.split, self.advice):
            right = {name: notes for name, notes in self.served().items() if self.is_current(name, notes)}

            def interfere(posts: int, right: dict[str, str] = right) -> bool:
                """Compacts between two steps, and sometimes ends the command there."""
                self.compact()
                assert right.items() <= self.served().items(), "a revision has stopped being current"
                return posts == 0 or self.rng.random() < 0.5

            if self.rng.random() < 0.6:
                run_with_relay(self.server, command, interfere)
            self.follow(*command)
            assert right.items() <= self.served().items(), "a revision has stopped being current"
            if self.rng.random() < 0.5:
                assert "left to recover" in self.follow(*command, "--dry-run")
                for store in self.server.data().glob("set-aside-*"):
                    shutil.rmtree(store)
        self.advice = []

    def is_current(self, name: str, notes: str) -> bool:
        return name not in self.model.undone and self.model.current.get(name, ("",))[0] == notes

    def undo(self, names: set[str]) -> None:
        for name in names & self.model.erased:
            self.model.erased.remove(name)
            self.model.undone.add(name)

    # Checks

    def served(self) -> dict[str, str]:
        found = self.server.call("POST", "/api/v1/audit_events_fmp/index", {"page.size": 100})
        return {row["unique_id"]: row["notes"][0] for row in found["data"]["results"]}

    def administration(self, start: int = 0) -> list[Any]:
        return self.server.replay(f"resource=administration&from={start}")

    def check_first_start(self) -> None:
        assert not self.model.erased & set(self.served()), "an erased event is served"
        for (kind, name), ended in self.model.ended.items():
            assert not ended or not ended & self.kinds[kind].access(name), f"{name} has ended access again"

    def check_sent(self) -> None:
        start, erased_posts = self.unsendable
        assert not erased_posts & {number for _, number in self.receiver.arrivals[start:]}, "an erased event was sent"

    def check_events(self) -> None:
        served = self.served()
        assert self.model.undone <= set(served), "an erasure that was undone went on deleting"
        predicted = {name: notes for name, notes in served.items() if name not in self.model.undone}
        assert predicted == {name: notes for name, (notes, _) in self.model.current.items()}
        for name in self.model.erased:
            assert self.server.append([event(name)], self.server.token)[0].get("erased"), f"{name} is not closed"

    def check_changes(self) -> None:
        kept = {(row["sequence"], row["recorded_at"]) for row in self.administration()}
        for index, change in enumerate(self.model.changes):
            action = change.row["action"]
            if (change.row["sequence"], change.row["recorded_at"]) in kept:
                continue
            if action in REPEATED:
                if all(later.name != change.name for later in self.model.changes[index + 1 :]):
                    self.check_repeated(action, change.name)
                continue
            lines = [line for output in self.outputs[change.outputs :] for line in output.splitlines()]
            names = (change.name, change.row["subject"])
            is_named = any(action in line and any(name in line for name in names) for line in lines)
            assert is_named, f"{action} of {change.name} was lost unnamed"

    def check_repeated(self, action: str, name: str) -> None:
        noun = {"tokens/revoke": "token", "users/delete": "user"}.get(action, "hold")
        listed = self.server.run(noun, "list", "--json", *["--cases"] * action.startswith("case")).stdout
        rows = re.findall(r"\{[^{}]*\}", listed)
        is_there = any(name in row and "revoked_at" not in row for row in rows)
        assert is_there == (noun == "hold"), f"{action} of {name} was not repeated"

    def check_sinks(self) -> None:
        def have_delivered() -> bool:
            sinks = self.server.call("GET", "/v1/sinks")["sinks"]
            return all(sink["state"] == "paused" or not sink.get("oldest_unread_at") for sink in sinks)

        until(have_delivered, TIMEOUT, "the sinks have delivered")
        self.check_sent()
        for path, number in self.receiver.arrivals:
            limit = self.model.deleted_sinks.get(path.strip("/"), number)
            assert number <= limit, f"the deleted sink {path} got post {number}"
