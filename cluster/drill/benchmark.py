"""The command line of tools/bench/lines."""

import argparse
import os
import subprocess
import sys
import tempfile
from pathlib import Path

import drill  # First: it makes the support modules importable.
import faults
import measurements
import network
from measurements import FAR_GATEWAY, Line, Transfer
from members import BINARY
from network import GATEWAY, GATEWAY_HOSTS, Host

MEASUREMENTS = ("catch-up", "backup", "import")
# A transfer is given up after this many times what plain TCP needs.
PATIENCE = 5
MOST_BYTES = 100_000_000
DEFAULT_SEGMENT_BYTES = 16 << 20
SMALLEST_SEGMENT_BYTES = 128 << 10
EXAMPLES = """examples:
  tools/bench/lines --mbit 2
  tools/bench/lines --loss 1 --only catch-up
  DAYBOOK_TEST_BINARY=other/daybook tools/bench/lines --mbit 5 --only import
"""


def parse() -> argparse.Namespace:
    parser = argparse.ArgumentParser(
        prog="tools/bench/lines",
        description="Compares catch-up and backup with plain TCP on a distant line, and counts elections "
        "during an import. Needs root and tools/setup --drill. See cluster/drill/README.md.",
        epilog=EXAMPLES,
        formatter_class=argparse.RawDescriptionHelpFormatter,
    )
    add = parser.add_argument
    add("--round-trip", type=float, default=50, metavar="MS", help="50 by default")
    add("--mbit", type=float, metavar="N", help="bandwidth of each direction; no limit by default")
    add("--loss", type=int, default=0, metavar="PERCENT", help="packets lost in each direction")
    add("--congestion", default="cubic", metavar="NAME", help="TCP's congestion control; cubic by default")
    add("--only", action="append", choices=MEASUREMENTS, help="again for more; all by default")
    add("--seconds", type=float, default=15, metavar="S", help="transfers have what TCP moves in S; 15")
    add("--events", type=int, default=4000, metavar="N", help="events of 2 KB in the import; 4000")
    add("--keep", action="store_true", help="keep logs and data")
    add("--inside", type=Path, help=argparse.SUPPRESS)
    options = parser.parse_args()
    if options.round_trip < 0 or not 0 <= options.loss < 100:
        parser.error("--round-trip is at least 0, and --loss from 0 to 99")
    if options.seconds <= 0 or options.events <= 0 or (options.mbit is not None and options.mbit <= 0):
        parser.error("--seconds, --events and --mbit are more than 0")
    options.only = options.only or MEASUREMENTS
    return options


def report(name: str, transfer: Transfer, tcp_rate: float) -> None:
    if transfer.seconds is None:
        outcome = f"not finished, under {1 / PATIENCE:.0%} of TCP"
    else:
        rate = transfer.byte_count / transfer.seconds
        outcome = f"in {transfer.seconds:5.1f} s {rate / 1e6:6.2f} MB/s {rate / tcp_rate:5.0%} of TCP"
    print(f"{name:<24}{transfer.byte_count / 1e6:6.1f} MB {outcome}  {transfer.remark}".rstrip(), flush=True)


def measure_transfers(options: argparse.Namespace, line: Line, library: str) -> None:
    """Node 3 and a gateway are at a distant site."""
    sites: dict[str, list[Host]] = {"far": [3, FAR_GATEWAY]}
    with measurements.hosts(line, sites) as net:
        line.apply(net, sites)
        print(f"{'round trip':<24}{measurements.round_trip_ms(3, 1):6.1f} ms", flush=True)
        tcp = measurements.plain_tcp(1, 3, options.seconds)
        rate = tcp.byte_count / (tcp.seconds or options.seconds)
        report("plain TCP", tcp, rate)
        net.heal()
        wanted = min(tcp.byte_count, MOST_BYTES)
        # Most of the log is then in sealed segments, as after a long outage.
        segment_bytes = max(SMALLEST_SEGMENT_BYTES, min(DEFAULT_SEGMENT_BYTES, wanted // 6))
        flags = ["--segment-bytes", str(segment_bytes)]
        with measurements.cluster(net, options.inside / "transfers", library, flags) as members:
            size = measurements.fill(members, wanted)
            limit = PATIENCE * size / rate
            line.apply(net, sites)
            if "backup" in options.only:
                for name, gateway in (("client", GATEWAY), ("gateway", FAR_GATEWAY)):
                    report(f"backup, distant {name}", measurements.backup(members, gateway, size, limit), rate)
            if "catch-up" in options.only:
                report("catch-up", measurements.catch_up(members, size, limit), rate)


def measure_import(options: argparse.Namespace, line: Line, library: str) -> None:
    """Each node is at a site of its own, with a gateway."""
    sites: dict[str, list[Host]] = {host: [node, host] for node, host in enumerate(GATEWAY_HOSTS, 1)}
    with (
        measurements.hosts(line, sites) as net,
        measurements.cluster(net, options.inside / "import", library, []) as members,
    ):
        line.apply(net, sites)
        print(f"{'import, three sites':<24}{measurements.import_beside_posts(members, options.events)}")


def inside(options: argparse.Namespace) -> None:
    network.prepare()
    library = faults.compile_shim(options.inside)
    line = Line(options.round_trip, options.mbit, options.loss, options.congestion)
    bandwidth = f"{line.mbit:g} Mbit/s" if line.mbit else "no limit"
    print(f"{line.round_trip_ms:g} ms, {bandwidth}, {line.loss_percent}% loss, {line.congestion_control}")
    if {"catch-up", "backup"} & set(options.only):
        measure_transfers(options, line, library)
    if "import" in options.only:
        measure_import(options, line, library)
    print(f"load average {os.getloadavg()[0]:.1f} on {os.cpu_count()} cores")


def outside(options: argparse.Namespace) -> int:
    if lacking := drill.missing(needs_delay=True):
        raise RuntimeError(f"missing {', '.join(lacking)}: run tools/setup --drill")
    if not Path(BINARY).exists():
        raise RuntimeError(f"no {BINARY}: run tools/build")
    if reason := drill.obstacle():
        raise RuntimeError(f"no network namespaces here ({reason})")
    directory = tempfile.mkdtemp(prefix="daybook-lines-")
    try:
        return int(drill.enter(sys.argv[1:], directory, "benchmark.py"))
    finally:
        drill.tidy_up(directory, options.keep)
        if options.keep:
            print(f"kept {directory}")


def main() -> int:
    options = parse()
    try:
        if options.inside is None:
            return outside(options)
        inside(options)
    except (AssertionError, RuntimeError, OSError, subprocess.SubprocessError) as error:
        print(f"tools/bench/lines: {error}", file=sys.stderr)
        return 1
    return 0


if __name__ == "__main__":
    sys.exit(main())
