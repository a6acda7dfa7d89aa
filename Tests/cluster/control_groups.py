#!/usr/bin/env python3
"""A gateway fits its loops and its memory to the limits of its control groups.

The groups are directories of this test, which a mount namespace presents in /proc/self/cgroup and
/proc/self/mountinfo. So both versions are tested on any host. The gateway sees 32 cores.
"""

import contextlib
import re
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

from support.harness import BINARY, Daybook, Skip, Suite, is_ready, until
from support.ports import allocate
from support.preload import build_library
from support.wire import CREATE, Connection, ask, bearer, equal, event, holds, json_lines

PORT = allocate(2)
MIB, GIB = 1 << 20, 1 << 30
PATIENT = ("--request-deadline-ms", "60000")
PRESENT = 'for name in cgroup mountinfo; do mount --bind "$0/$name" /proc/$$/$name; done; exec "$@"'


@dataclass
class Host:
    groups: str
    # The group that is mounted, the directory, and the type with its source and options.
    mounts: list[tuple[str, str, str]]
    files: dict[str, object]


def version_2(files: dict[str, object], group: str = "/pods/pod/daybook") -> Host:
    return Host(f"0::{group}\n", [("/", ".", "cgroup2 cgroup2 rw")], files)


def version_1(files: dict[str, object], root: str = "/") -> Host:
    """Beside an empty hierarchy of v2, as systemd's hybrid layout has it."""
    mounts = [(root, "cpu", "cgroup cgroup rw,cpu,cpuacct"), (root, "memory", "cgroup cgroup rw,memory")]
    groups = "5:cpuset:/\n4:memory:/docker/a\n3:cpu,cpuacct:/docker/a\n0::/\n"
    return Host(groups, [*mounts, ("/", "unified", "cgroup2 cgroup2 rw")], files)


def quota(directory: str, microseconds: int) -> dict[str, object]:
    return {f"{directory}/cpu.cfs_quota_us": microseconds, f"{directory}/cpu.cfs_period_us": 100_000}


OWN = "pods/pod/daybook"
NO_LIMIT = 9223372036854771712
# The host, then the loops and the MiB of each.
CASES = {
    "v2 without limits": (version_2({f"{OWN}/cpu.max": "max 100000", f"{OWN}/memory.max": "max"}), 8, 960),
    "v2, a quota of half a core": (version_2({f"{OWN}/cpu.max": "50000 100000"}), 1, 960),
    "v2, a lower quota two groups up": (
        version_2({f"{OWN}/cpu.max": "1200000 100000", "pods/cpu.max": "175000 50000"}),
        2,
        960,
    ),
    "v2, memory for three loops": (version_2({"pods/pod/memory.max": 4 * GIB}), 3, 960),
    "v2, memory.high in a cgroup namespace": (
        version_2({"memory.max": "max", "memory.high": GIB}, "/"),
        1,
        768,
    ),
    "v2, a group outside the namespace": (version_2({"memory.max": GIB}, "/../other"), 8, 960),
    "v2, files that hold no limits": (version_2({"cpu.max": "5 0", "memory.max": "9" * 30}), 8, 960),
    "v1 without limits": (
        version_1({**quota("cpu/docker/a", -1), "memory/docker/a/memory.limit_in_bytes": NO_LIMIT}),
        8,
        960,
    ),
    "v1, a quota of the parent": (
        version_1(quota("cpu/docker/a", -1) | quota("cpu/docker", 600_000)),
        3,
        960,
    ),
    "v1, a container that sees its own group alone": (
        version_1({**quota("cpu", 800_000), "memory/memory.limit_in_bytes": 3 * GIB}, "/docker/a"),
        2,
        960,
    ),
    "v1, the limit of a hidden parent": (
        version_1({"memory/memory.stat": f"cache 0\nhierarchical_memory_limit {512 * MIB}"}, "/docker/a"),
        1,
        384,
    ),
}


@contextlib.contextmanager
def running(host: Host, environment: dict[str, str], *words: str) -> Iterator[Daybook]:
    if subprocess.run(["unshare", "--mount", "true"], capture_output=True, check=False).returncode != 0:
        raise Skip("this user may not create mount namespaces")
    with tempfile.TemporaryDirectory(prefix="daybook groups ") as name:
        for path, value in host.files.items():
            Path(name, "sys", path).parent.mkdir(parents=True, exist_ok=True)
            Path(name, "sys", path).write_text(f"{value}\n")
        escaped = name.replace(" ", "\\040")
        lines = [
            f"9 1 0:9 {root} {escaped}/sys/{at} rw shared:4 - {kind}\n" for root, at, kind in host.mounts
        ]
        Path(name, "mountinfo").write_text("1 0 8:1 / / rw - ext4 /dev/sda1 rw\n" + "".join(lines))
        Path(name, "cgroup").write_text(host.groups)
        command = ("--mount", "sh", "-ec", PRESENT, name, BINARY, *words, "--listen", f"127.0.0.1:{PORT}")
        with Daybook(*command, environment=environment, binary="unshare") as server:
            until(
                lambda: "event=listens" in server.said() or server.process.poll() is not None, 60, "a start"
            )
            yield server


def sizes(server: Daybook) -> tuple[int, ...]:
    found = re.search(r" loops=(\d+) loop_memory_mib=(\d+)", server.said())
    holds(found, server.said())
    return tuple(map(int, found.groups()))


def sizing(suite: Suite, folder: Path) -> None:
    environment = {**build_library(folder), "FAILING_CALLS": "many_cores"}
    genesis = ("--genesis", str(folder / "genesis"))
    founding = ("--admin-token-file", str(folder / "token"), "--members", f"1=127.0.0.1:{PORT + 1}")
    subprocess.run([BINARY, "init", "cluster", *genesis, *founding], check=True, capture_output=True)
    for name, (host, loops, mebibytes) in CASES.items():
        with (
            suite.check(f"{name}: {loops} x {mebibytes} MiB"),
            running(host, environment, "gateway", *genesis) as server,
        ):
            equal(sizes(server), (loops, mebibytes), "loops and memory")
            holds("memory limit" not in server.said(), server.said())
    with (
        suite.check("--loops wins, and a limit that is too low for them is a warning"),
        running(version_2({"memory.max": GIB}), environment, "gateway", *genesis, "--loops", "4") as server,
    ):
        equal(sizes(server), (4, 320), "loops and memory")
        holds("the memory limit is 1024 MiB" in server.said(), server.said())


def shedding(suite: Suite, folder: Path) -> None:
    with (
        suite.check(
            "under a low limit unfinished requests are shed early, and the largest bulk request fits"
        ),
        running(version_2({"memory.max": 384 * MIB}), {}, "serve", "--data", str(folder / "data"), *PATIENT),
        contextlib.ExitStack() as stack,
    ):
        until(lambda: is_ready(PORT), 60, "the server is ready")
        token = (folder / "data" / "admin-token").read_text().strip()
        head = f"POST {CREATE} HTTP/1.1\r\nHost: a\r\nContent-Type: application/json\r\n"
        head += f"Authorization: Bearer {token}\r\nContent-Length: {MIB}\r\n\r\n"
        # 48 MiB: more than the 32 of this budget, and far less than the 256 without a limit.
        for _ in range(48):
            with contextlib.suppress(ConnectionError):
                stack.enter_context(Connection(PORT)).send(head.encode() + b" " * (MIB - 1))

        def shed() -> int:
            metrics = ask(PORT, "GET", "/metrics", headers=bearer(token)).body.decode()
            return int(re.search(r"(?m)^daybook\w*_shed\w* (\d+)", metrics)[1])

        until(shed, 60, "connections are shed")
        events = [event(f"e-{number}", application="planox2", notes=["n" * 32_000]) for number in range(515)]
        headers = [*bearer(token), ("Content-Type", "application/x-ndjson")]
        response = ask(PORT, "POST", "/v1/events", json_lines(events), headers, 120)
        equal([line["code"] for line in response.lines], [200] * len(events), "the codes")


def main() -> int:
    suite = Suite()
    with tempfile.TemporaryDirectory(prefix="daybook-") as name:
        sizing(suite, Path(name))
        shedding(suite, Path(name))
    return suite.finish()


if __name__ == "__main__":
    sys.exit(main())
