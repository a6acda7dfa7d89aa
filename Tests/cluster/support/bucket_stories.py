"""Stories in which a cluster works while its bucket misbehaves, and then loses all its hosts.

The model is every row that the cluster has ever replayed. Invariants:

1. A restored log has only such rows, unchanged, or later ones.
2. Up to its end it has every row that the cluster had not removed.
3. It ends no earlier than any status has reported, or than the backup that was restored.
4. It serves no event whose erasure it has, and those bytes leave the bucket with the old backups.
"""

import random
import shutil
from pathlib import Path

from support.bucket_proxy import BucketFault, BucketProxy
from support.buckets import Store
from support.cluster import Cluster
from support.fake_clock import DAY
from support.harness import until
from support.listed_hosts import SECONDS, name
from support.off_site import HOSTS, KEPT_DAYS, FollowedHosts, by_sequence, noon_clock, readable_objects
from support.program import daybook

FAULT_SHARE = 0.1


def mark(unique_id: str) -> str:
    """A text that only the content of this event has."""
    return f"content-of-{unique_id}."


class BucketStory:
    def __init__(self, directory: Path, store: Store, proxy: BucketProxy, seed: int) -> None:
        self.directory, self.proxy, self.rng = directory, proxy, random.Random(seed)
        self.bucket, self.clock = store.bucket(), noon_clock(directory)
        self.hosts = FollowedHosts(directory / "site", self.bucket, proxy, self.clock)
        self.seen: dict[int, dict] = {}
        # The rows that the cluster had when it was last replayed.
        self.kept: dict[int, dict] = {}
        # The sequence of each erasure's own event, by the erased unique_id.
        self.erasures: dict[str, int] = {}
        self.count = 0

    def tell(self, further_steps: int) -> None:
        """Each kind of step comes once, in a random order, among `further_steps` random ones."""
        kinds = [self.compact, self.expire, self.erase, self.kill_host, self.back_up]
        steps = kinds + self.rng.choices([*kinds, self.cut_off, self.clock_night], k=further_steps)
        self.rng.shuffle(steps)
        with self.hosts:
            self.misbehave()
            self.hosts.found()
            self.post()
            self.hosts.until_copied()
            for step in steps:
                print(f"step: {step.__name__}")
                self.look()
                step()
                self.post()
                if self.rng.random() < 0.4:
                    self.misbehave()
                    self.hosts.until_copied()
            self.look()
            self.hosts.kill(*self.hosts.processes)
        shutil.rmtree(self.hosts.directory / "tmp")
        (self.hosts.directory / "tmp").mkdir()
        self.misbehave()
        self.check_kept_backups()
        self.come_back()

    def misbehave(self) -> None:
        self.proxy.sometimes(random.Random(self.rng.random()), FAULT_SHARE)

    def look(self) -> None:
        self.kept = self.hosts.rows()
        for sequence, row in self.kept.items():
            assert self.seen.setdefault(sequence, row) == row, "the cluster has changed a row"
        self.hosts.copy()

    # Steps

    def post(self) -> None:
        """Posts new events and revisions. Some are long, so that segments end."""
        for _ in range(self.rng.randint(3, 15)):
            self.count += 1
            unique_id = f"run-{self.rng.randint(max(1, self.count - 10), self.count)}"
            notes = [mark(unique_id), self.rng.randbytes(self.rng.choice([10, 10, 3_000])).hex()]
            if unique_id not in self.erasures:
                until(
                    lambda u=unique_id, n=notes: self.hosts.record(u, notes=n) == 200, SECONDS, "a post", 0.2
                )

    def compact(self) -> None:
        self.revive()
        self.hosts.command("compact", "--policy", "latest", "--wait")

    def expire(self) -> None:
        self.revive()
        self.clock_night()
        self.post()
        self.look()
        self.clock_night()
        self.hosts.command("compact", "--policy", "expire:2", "--wait")
        assert set(self.kept) - set(self.hosts.rows()), "nothing has expired"

    def clock_night(self) -> None:
        self.clock.move(DAY + 60)

    def erase(self) -> None:
        self.revive()
        unique_id = self.rng.choice([row["unique_id"] for row in self.kept.values() if "notes" in row])
        self.hosts.command("erase", unique_id, "--reason", "request", "--wait")
        self.look()
        self.erasures[unique_id] = max(
            sequence for sequence, row in self.kept.items() if row.get("action") == "audit_events_fmp/erase"
        )

    def kill_host(self) -> None:
        """Kills the host that writes the copy, or any other. It stays down until a step needs all hosts."""
        self.revive()
        writers = [host for host in HOSTS if name(host) == self.hosts.copy().get("writer")]
        self.hosts.kill(self.rng.choice([*writers * 3, *HOSTS]))

    def revive(self) -> None:
        self.hosts.start(*(host for host in HOSTS if host not in self.hosts.processes))
        self.hosts.until_members(*HOSTS)

    def back_up(self) -> None:
        """A second writer beside the follower. It fails while the bucket is cut off."""
        self.hosts.command("backup", self.bucket.url, "--keep", str(KEPT_DAYS), code=None)

    def cut_off(self) -> None:
        self.proxy.always(self.rng.choice([BucketFault.UNSENT, BucketFault.DROP, BucketFault.THROTTLE]))

    # Checks

    def check(self, rows: dict[int, dict], least: int, what: str) -> int:
        """Checks a restored log, which must reach the sequence `least`. Returns the first one that it lacks."""
        end = max(sequence for sequence, row in rows.items() if row.get("action") == "cluster-restored")
        assert end > least, f"{what} ends before event {end}, but event {least} was reported"
        old = {sequence: row for sequence, row in rows.items() if sequence < min(end, max(self.seen) + 1)}
        assert old == {sequence: self.seen.get(sequence) for sequence in old}, f"{what} has other rows"
        lacking = [sequence for sequence in self.kept if sequence < end and sequence not in rows]
        assert lacking == [], f"{what} lacks events before its end, {end}"
        served = {row.get("unique_id") for row in rows.values()}
        assert [each for each, sequence in self.erasures.items() if sequence < end and each in served] == []
        return end

    def check_kept_backups(self) -> None:
        backups = self.hosts.dated_backups()
        assert backups
        for backup in backups:
            server = Cluster(
                self.directory / backup["backup"], serve=True, environment=self.clock.environment
            )
            self.hosts.offline("restore", backup["path"], "--data", server.data(), "--keep-tokens")
            with server:
                rows = by_sequence(server.replay("resource=all"))
            self.check(rows, backup["next_sequence"] - 1, backup["backup"])

    def come_back(self) -> None:
        """The guide's one command on empty hosts. The old token goes on, and so does the copy."""
        with FollowedHosts(self.directory / "new-site", self.bucket, self.proxy, self.clock) as hosts:
            hosts.token = self.hosts.token
            hosts.start(*HOSTS)
            hosts.until_unready(1, "daybook restore")
            print(daybook("restore", self.bucket.url, environment=hosts.settings(1)).output)
            hosts.until_members(*HOSTS)
            end = self.check(hosts.rows(), self.hosts.reported, "the restored cluster")
            until(
                lambda: hosts.record("afterwards", notes=[mark("afterwards")]) == 200, SECONDS, "a post", 0.2
            )
            hosts.until_copied()
            self.proxy.heal()
            erased = [each for each, sequence in self.erasures.items() if sequence < end]
            # The old cluster's last backup is kept for a week, and files go a night after their last backup.
            hosts.pass_a_night(days=8)
            for _ in range(KEPT_DAYS):
                hosts.pass_a_night()
            objects = readable_objects(self.bucket)
        assert any(mark("afterwards").encode() in content for content in objects.values())
        assert [
            (each, key) for each in erased for key in objects if mark(each).encode() in objects[key]
        ] == []
