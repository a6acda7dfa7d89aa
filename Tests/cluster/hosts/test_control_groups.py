"""A gateway fits its loops and its memory to the limits of its control groups.

The groups are directories of this test, which a mount namespace presents in /proc/self/cgroup and
/proc/self/mountinfo. So both versions are tested on any host. The gateway sees 32 cores.
"""

import contextlib
import re
from dataclasses import dataclass

import pytest
from support.harness import BINARY, is_ready, until
from support.machine import require_namespaces
from support.ports import allocate
from support.preload import build_library
from support.program import Daybook, daybook
from support.wire import CREATE, Connection, ask, bearer, event, json_lines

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


@pytest.fixture
def port():
    return allocate(2)


@pytest.fixture
def start(scratch, port):
    """Starts a server that sees the host's groups, and waits until it listens."""
    require_namespaces("--mount")
    folder = scratch / "control groups"

    def present(host, *words, environment=None):
        for path, value in host.files.items():
            (folder / "sys" / path).parent.mkdir(parents=True, exist_ok=True)
            (folder / "sys" / path).write_text(f"{value}\n")
        escaped = str(folder).replace(" ", "\\040")
        lines = [
            f"9 1 0:9 {root} {escaped}/sys/{at} rw shared:4 - {kind}\n" for root, at, kind in host.mounts
        ]
        (folder / "mountinfo").write_text("1 0 8:1 / / rw - ext4 /dev/sda1 rw\n" + "".join(lines))
        (folder / "cgroup").write_text(host.groups)
        command = ("--mount", "sh", "-ec", PRESENT, folder, BINARY, *words, "--listen", f"127.0.0.1:{port}")
        server = stack.enter_context(Daybook(*command, environment=environment, binary="unshare"))
        until(lambda: "event=listens" in server.said() or server.has_exited(), 60, "the server listens")
        return server

    with contextlib.ExitStack() as stack:
        yield present


@pytest.fixture(scope="module")
def many_cores(tmp_path_factory):
    return {**build_library(tmp_path_factory.mktemp("preload")), "FAILING_CALLS": "many_cores"}


@pytest.fixture
def start_gateway(scratch, port, start, many_cores):
    genesis = ("--genesis", scratch / "genesis")
    founding = ("--admin-token-file", scratch / "token", "--members", f"1=127.0.0.1:{port + 1}")
    daybook("init", "cluster", *genesis, *founding)
    return lambda host, *flags: start(host, "gateway", *genesis, *flags, environment=many_cores)


def sizes(server):
    found = re.search(r" loops=(\d+) loop_memory_mib=(\d+)", server.said())
    assert found, server.said()
    return tuple(map(int, found.groups()))


@pytest.mark.parametrize(
    ("host", "loops", "mebibytes"), CASES.values(), ids=[re.sub(r"\W+", "-", name) for name in CASES]
)
def test_loops_and_memory_fit_the_limits(start_gateway, host, loops, mebibytes):
    gateway = start_gateway(host)
    assert sizes(gateway) == (loops, mebibytes)
    assert "memory limit" not in gateway.said()


def test_the_loops_flag_wins_and_a_limit_too_low_for_it_is_a_warning(start_gateway):
    gateway = start_gateway(version_2({"memory.max": GIB}), "--loops", "4")
    assert sizes(gateway) == (4, 320)
    until(lambda: "the memory limit is 1024 MiB" in gateway.said(), 60, "a warning names the limit")


def test_a_low_limit_sheds_unfinished_requests_and_fits_the_largest_bulk_request(scratch, port, start):
    start(version_2({"memory.max": 384 * MIB}), "serve", "--data", scratch / "data", *PATIENT)
    until(lambda: is_ready(port), 60, "the server is ready")
    token = (scratch / "data" / "admin-token").read_text().strip()
    head = f"POST {CREATE} HTTP/1.1\r\nHost: a\r\nContent-Type: application/json\r\n"
    head += f"Authorization: Bearer {token}\r\nContent-Length: {MIB}\r\n\r\n"

    def shed():
        metrics = ask(port, "GET", "/metrics", headers=bearer(token)).body.decode()
        return int(re.search(r"(?m)^daybook\w*_shed\w* (\d+)", metrics)[1])

    with contextlib.ExitStack() as stack:
        # 48 MiB: more than the 32 of this budget, and far less than the 256 without a limit.
        for _ in range(48):
            with contextlib.suppress(ConnectionError):
                stack.enter_context(Connection(port)).send(head.encode() + b" " * (MIB - 1))
        until(shed, 60, "connections are shed")
        events = [event(f"e-{number}", application="planox2", notes=["n" * 32_000]) for number in range(515)]
        headers = [*bearer(token), ("Content-Type", "application/x-ndjson")]
        response = ask(port, "POST", "/v1/events", json_lines(events), headers, 120)
        assert [line["code"] for line in response.lines] == [200] * len(events)
