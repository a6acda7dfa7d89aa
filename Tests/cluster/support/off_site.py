"""Listed hosts whose copy follows their log into a bucket, through a faulty proxy and under a fake clock."""

import contextlib
import json
import time
from pathlib import Path

from support.bucket_proxy import BucketProxy
from support.buckets import Bucket
from support.fake_clock import DAY, FakeClock
from support.harness import until
from support.listed_hosts import SECONDS, SECRET, ListedHosts
from support.program import daybook
from support.stored_files import compressed_segments
from support.wire import CREATE, event

HOSTS = (1, 2, 3)
KEPT_DAYS = 2


def noon_clock(directory: Path) -> FakeClock:
    """A clock that shows noon in UTC, so that no night begins unless a test moves it."""
    clock = FakeClock(directory / "clock")
    clock.move((43_200 - time.time()) % 86_400)
    clock.environment["TZ"] = "UTC"
    return clock


def by_sequence(rows: list[dict]) -> dict[int, dict]:
    """The rows of a replay, without those that only stand for an erased event."""
    return {row["sequence"]: row for row in rows if not row.get("erased")}


def readable_objects(bucket: Bucket) -> dict[str, bytes]:
    """Each object's bytes, followed by those of all compressed frames in it."""
    return {
        key: data + b"".join(compressed_segments.scan_frames(data)) for key, data in bucket.objects().items()
    }


def process_tree(pid: int) -> list[int]:
    """The process and its descendants, as far as they still run."""
    children = []
    with contextlib.suppress(OSError):
        for task in Path(f"/proc/{pid}/task").iterdir():
            with contextlib.suppress(OSError):
                children += map(int, (task / "children").read_text().split())
    return [pid, *(each for child in children for each in process_tree(child))]


class FollowedHosts(ListedHosts):
    """`interval_ms` is the time between two pieces; None leaves the program's own."""

    def __init__(
        self,
        directory: Path,
        bucket: Bucket,
        proxy: BucketProxy,
        clock: FakeClock,
        interval_ms: int | None = 400,
    ) -> None:
        super().__init__(directory)
        self.bucket, self.proxy, self.clock = bucket, proxy, clock
        self.following = {
            "DAYBOOK_BACKUP_DIRECTORY": bucket.url,
            "DAYBOOK_KEEP": str(KEPT_DAYS),
            "DAYBOOK_FOLLOW_INTERVAL_MS": interval_ms and str(interval_ms),
            "DAYBOOK_SEGMENT_BYTES": "65536",
            "DAYBOOK_SINK_ALLOW": "127.0.0.1",
            "DAYBOOK_TEST_BINARY": None,
        }
        # The highest sequence that any status has reported as copied.
        self.reported = -1
        (directory / "tmp").mkdir()

    def variables(self, host):
        own = {"TMPDIR": str(self.directory / "tmp")} | self.clock.environment
        return super().variables(host) | self.bucket.variables(self.proxy.url) | own

    def settings(self, host):
        return super().settings(host) | self.following

    def found(self) -> None:
        self.start(*HOSTS)
        self.until_members(*HOSTS)

    @property
    def front(self) -> int:
        """A host that runs."""
        return min(self.processes)

    def command(self, *words, **options):
        """Runs a command as the administrator."""
        __tracebackhide__ = True
        until((self.data(self.front) / "admin-token").exists, SECONDS, "the host has its token")
        return self.run(self.front, *words, **options)

    def record(self, unique_id: str, **fields) -> int:
        """Posts an event once, and returns the status."""
        self.token = self.token or self.command("token", "create", "--application", "planox2").stdout.strip()
        return self.ask(self.front, "POST", CREATE, json.dumps(event(unique_id, token=self.token, **fields)))[
            0
        ]

    def rows(self) -> dict[int, dict]:
        return by_sequence(self.command("replay", "--resource", "all", "--from", "0").rows)

    def copy(self) -> dict:
        """What the status says about the copy; empty if it says nothing."""
        (copy,) = self.status(self.front).get("backups", {}).get("copies") or [{}]
        self.reported = max(self.reported, copy.get("last_sequence", -1))
        return copy

    def until_copied(self) -> None:
        """Waits until the status reports all present events as copied."""
        last = max(self.rows())
        until(lambda: self.copy().get("last_sequence", -1) >= last, SECONDS, f"event {last} is copied", 0.3)

    def dated_backups(self) -> list[dict]:
        """The bucket's backups, the oldest first, as a command finds them past the proxy."""
        return self.offline("backup", "list", self.bucket.url, "--json", code=None).rows

    def offline(self, *words, **options):
        """Runs a command on a machine that has only the bucket's credentials and the cluster's secret."""
        __tracebackhide__ = True
        variables = self.variables(1) | self.bucket.variables() | {"DAYBOOK_BACKUP_SECRET": SECRET}
        return daybook(*words, environment=variables, **options)

    def pass_a_night(self, days: int = 1) -> None:
        """Moves the clock by whole days, and waits for that night's backup."""
        self.clock.move(days * DAY)
        start = time.strftime("%Y-%m-%dT", time.gmtime(self.clock.now()))

        def is_made() -> bool:
            actions = [row for row in self.rows().values() if row.get("action") == "backups/finish"]
            return bool(actions) and actions[-1]["recorded_at"].startswith(start)

        until(is_made, SECONDS, "the nightly backup is recorded", 0.3)
