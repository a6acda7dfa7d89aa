"""The line between a site's bridge and the backbone, with delay and limited bandwidth.

    site -- shaper -- delay -- shaper -- backbone

Each direction is shaped after its delay. A shaper that the sender's own packets reach directly would
hold the socket back (TCP small queues), and its queue would never fill as a router's does.
"""

import contextlib
import functools
import shutil
import socket
import subprocess
import tempfile
import time
from collections.abc import Callable
from pathlib import Path

# Packets that a device or the delay may hold. Far more than any line here has in flight.
QUEUE_PACKETS = "20000"
# A full queue of a limited line adds this much delay; beyond it packets are dropped.
SHAPER = ("burst", "16kb", "latency", "200ms")
START_SECONDS = 60
PROMPT = b"VDEwf$ "
ENDS = ("in", "out")


@functools.cache
def has_netem() -> bool:
    command = ["unshare", "--net", "tc", "qdisc", "add", "dev", "lo", "root", "netem", "delay", "1ms"]
    return subprocess.run(command, capture_output=True, timeout=60, check=False).returncode == 0


class Uplink:
    """Joins `bridge` to `backbone`, in the network namespace that the command `prefix` enters."""

    def __init__(self, bridge: str, backbone: str, prefix: list[str], run: Callable[..., str]) -> None:
        self.bridge, self.prefix = bridge, prefix
        self.run = functools.partial(run, *prefix)
        self.is_limited = False
        self.resources = contextlib.ExitStack()
        self.control: socket.socket | None = None
        delays = [self.device("delay", end) for end in ENDS]
        if has_netem():
            commands = [f"link add name {delays[0]} type veth peer name {delays[1]}"]
        else:
            commands = [f"tuntap add name {name} mode tap" for name in delays]
        for end, delay, outer in zip(ENDS, delays, (bridge, backbone), strict=True):
            joint, shaper, port = (self.device(part, end) for part in ("joint", "rate", "port"))
            commands += [
                f"link add name {joint} up type bridge",
                f"link add name {shaper} type veth peer name {port}",
                f"link set dev {delay} master {joint} txqueuelen {QUEUE_PACKETS} up",
                f"link set dev {shaper} master {joint} up",
                f"link set dev {port} master {outer} up",
            ]
        self.run("ip", "-batch", "-", text="\n".join(commands) + "\n")
        if not has_netem():
            self.start_wirefilter(*delays)

    def device(self, part: str, end: str) -> str:
        return f"{self.bridge}{part}{end}"

    def start_wirefilter(self, inner: str, outer: str) -> None:
        """wirefilter takes one tap by itself, and the other through a hub."""
        directory = Path(self.resources.enter_context(tempfile.TemporaryDirectory(dir="/run")))
        hub, control = directory / "hub", directory / "control"
        # The hub passes packets as datagrams, of which a socket holds ten by default.
        self.run("sh", "-c", f"echo {QUEUE_PACKETS} > /proc/sys/net/unix/max_dgram_qlen")
        self.start(hub / "ctl", "vde_switch", "--hub", "--tap", inner, "--sock", str(hub)).close()
        self.control = self.start(control, "wirefilter", "-v", f"{hub}:tap://{outer}", "-M", str(control))
        self.response(self.control)

    def start(self, listens_at: Path, *command: str) -> socket.socket:
        """Starts a program, and returns a connection to its socket."""
        # Both programs end when their input does. A busy machine must not add to the delay.
        process = subprocess.Popen(
            [*self.prefix, "nice", "-n", "-10", *command],
            stdin=subprocess.PIPE,
            stdout=subprocess.DEVNULL,
            stderr=subprocess.DEVNULL,
        )
        self.resources.enter_context(process)
        self.resources.callback(process.kill)
        connection = self.resources.enter_context(socket.socket(socket.AF_UNIX))
        deadline = time.monotonic() + START_SECONDS
        while connection.connect_ex(str(listens_at)):
            if process.poll() is not None or time.monotonic() > deadline:
                raise RuntimeError(f"{' '.join(command)} did not start")
            time.sleep(0.01)
        connection.settimeout(START_SECONDS)
        return connection

    @staticmethod
    def response(control: socket.socket) -> bytes:
        received = b""
        while not received.endswith(PROMPT):
            if not (more := control.recv(4096)):
                raise RuntimeError("wirefilter has ended")
            received += more
        return received

    def delay(self, milliseconds: float) -> None:
        """Delays each direction by so much."""
        if self.control is None:
            for end in ENDS:
                netem = ("netem", "delay", f"{milliseconds}ms", "limit", QUEUE_PACKETS)
                self.run("tc", "qdisc", "replace", "dev", self.device("delay", end), "root", *netem)
            return
        self.control.sendall(f"delay {milliseconds}\n".encode())
        if b"Success" not in (response := self.response(self.control)):
            raise RuntimeError(f"wirefilter refused a delay of {milliseconds} ms: {response!r}")

    def limit(self, rate: str) -> None:
        """Limits each direction to a rate in the words of tc, such as 5mbit."""
        self.is_limited = True
        for end in ENDS:
            device = self.device("rate", end)
            self.run("tc", "qdisc", "replace", "dev", device, "root", "tbf", "rate", rate, *SHAPER)

    def heal(self) -> None:
        self.delay(0)
        if self.is_limited:
            for end in ENDS:
                self.run("tc", "qdisc", "delete", "dev", self.device("rate", end), "root")
        self.is_limited = False

    def close(self) -> None:
        self.resources.close()


def missing_packages() -> list[str]:
    """What a kernel without netem needs and lacks."""
    programs = {"vde_switch": "vde-switch", "wirefilter": "vde-wirefilter"}
    return [] if has_netem() else [package for name, package in programs.items() if not shutil.which(name)]
