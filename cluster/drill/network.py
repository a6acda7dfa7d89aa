"""The network of a drill: one namespace a host, joined by bridges that lead nowhere else.

The drill's own namespace is the first gateway's host. The bridges have a namespace of their own: the
backbone, and one for each site. Everything is gone with the namespaces, however the drill ends.
"""

import contextlib
import ctypes
import os
import subprocess
from collections.abc import Iterator
from typing import BinaryIO

from uplink import Uplink

# A node's number, or a gateway's name.
Host = int | str

GATEWAY = "gateway"
GATEWAY_HOSTS = (GATEWAY, "gateway2", "gateway3")
SWITCH, BACKBONE = "switch", "backbone"
PREFIX = "10.77.0."
LIBC = ctypes.CDLL(None, use_errno=True)
BURST = ["burst", "32kb", "latency", "400ms"]


def run(*arguments, text=None):
    """Runs a program that must succeed."""
    done = subprocess.run(arguments, input=text, capture_output=True, text=True, timeout=30,
                          stdin=None if text is not None else subprocess.DEVNULL, check=False)
    if done.returncode != 0:
        raise RuntimeError(f"{' '.join(arguments)}: {done.stderr.strip() or done.stdout.strip()}")
    return done.stdout


def prepare():
    """Makes room for namespaces. The caller's network and mount namespaces are its own already."""
    run("mount", "-t", "tmpfs", "none", "/run")
    run("mkdir", "/run/netns")
    run("ip", "link", "set", "lo", "up")


def address(host: Host) -> str:
    return f"{PREFIX}{254 - GATEWAY_HOSTS.index(host) if host in GATEWAY_HOSTS else host}"


def namespace(host: Host) -> str:
    return f"node{host}" if isinstance(host, int) else host


@contextlib.contextmanager
def entered(host: Host) -> Iterator[None]:
    """Sockets that this thread makes meanwhile belong to the host."""
    def enter(file: BinaryIO) -> None:
        if LIBC.setns(file.fileno(), 0):
            raise RuntimeError(f"setns: {os.strerror(ctypes.get_errno())}")
    if host == GATEWAY:
        yield
        return
    with open("/proc/thread-self/ns/net", "rb") as own, \
            open(f"/run/netns/{namespace(host)}", "rb") as other:
        enter(other)
        try:
            yield
        finally:
            enter(own)


class Network:
    """Links between the hosts of nodes and gateways, each direction with its faults."""

    def __init__(self, hosts: list[Host], sites: dict[str, list[Host]]) -> None:
        """`hosts` includes GATEWAY. Those of no site are on the backbone."""
        self.hosts = hosts
        self.cuts = set()
        self.losses = {}
        self.largest = {}
        self.slow = set()
        self.uplinks = {}
        run("ip", "netns", "add", SWITCH)
        self.inside(SWITCH, "ip", "link", "add", "name", BACKBONE, "up", "type", "bridge")
        bridges = {}
        for number, (site, residents) in enumerate(sites.items()):
            bridge = f"s{number}"
            self.inside(SWITCH, "ip", "link", "add", "name", bridge, "up", "type", "bridge")
            self.uplinks[site] = Uplink(bridge, BACKBONE, self.prefix(SWITCH), run)
            bridges |= dict.fromkeys(residents, bridge)
        for host in hosts:
            self.attach(host, bridges.get(host, BACKBONE))

    def attach(self, host: Host, bridge: str) -> None:
        name = namespace(host)
        if host != GATEWAY:
            run("ip", "netns", "add", name)
        self.inside(host, "ip", "-batch", "-", text=(
            f"link add name eth0 type veth peer name {name} netns {SWITCH}\n"
            f"address add {address(host)}/24 dev eth0\nlink set lo up\nlink set eth0 up\n"))
        self.inside(SWITCH, "ip", "link", "set", "dev", name, "master", bridge, "up")

    def close(self):
        self.heal()
        for uplink in self.uplinks.values():
            uplink.close()
        run("ip", "link", "delete", "eth0")
        for host in [*self.hosts, SWITCH]:
            if host != GATEWAY:
                run("ip", "netns", "delete", namespace(host))

    @staticmethod
    def prefix(member):
        """The words in front of a command that runs where the member runs."""
        return [] if member == GATEWAY else ["nsenter", f"--net=/run/netns/{namespace(member)}"]

    def inside(self, member, *arguments, text=None):
        return run(*self.prefix(member), *arguments, text=text)

    def use_congestion_control(self, name: str) -> None:
        for host in self.hosts:
            self.inside(host, "ip", "route", "replace", f"{PREFIX}0/24", "dev", "eth0", "congctl", name)

    def cut(self, pairs):
        """Drops everything that goes from the first of each pair to the second."""
        self.cuts |= set(pairs)
        self.apply({receiver for _, receiver in pairs})

    def lose(self, pairs, percent):
        for pair in pairs:
            self.losses[pair] = percent
        self.apply({receiver for _, receiver in pairs})

    def lose_large(self, pairs: list[tuple[Host, Host]], largest_bytes: int) -> None:
        """Drops larger packets, and tells nobody: a black hole for path MTU discovery."""
        self.largest |= dict.fromkeys(pairs, largest_bytes)
        self.apply({receiver for _, receiver in pairs})

    def limit(self, node, rate):
        """Limits what goes to and from the node; the rate in words of tc, such as 1mbit."""
        self.slow.add(node)
        self.inside(SWITCH, "tc", "qdisc", "replace", "dev", namespace(node), "root", "tbf", "rate",
                    rate, *BURST)
        self.inside(node, "tc", "qdisc", "replace", "dev", "eth0", "root", "tbf", "rate", rate,
                    *BURST)

    def heal(self):
        receivers = {receiver for _, receiver in self.cuts | set(self.losses) | set(self.largest)}
        self.cuts.clear()
        self.losses.clear()
        self.largest.clear()
        self.apply(receivers)
        for node in self.slow:
            self.inside(SWITCH, "tc", "qdisc", "delete", "dev", namespace(node), "root")
            self.inside(node, "tc", "qdisc", "delete", "dev", "eth0", "root")
        self.slow.clear()
        for uplink in self.uplinks.values():
            uplink.heal()

    def apply(self, receivers):
        """Writes the rules of these receivers anew, each in one step."""
        for receiver in receivers:
            rules = [f"ip saddr {address(sender)} drop"
                     for sender, other in sorted(self.cuts, key=str) if other == receiver]
            rules += [f"ip saddr {address(sender)} numgen random mod 100 < {percent} drop"
                      for (sender, other), percent in sorted(self.losses.items(), key=str)
                      if other == receiver]
            rules += [f"ip saddr {address(sender)} meta length > {count} drop"
                      for (sender, other), count in self.largest.items() if other == receiver]
            text = "table inet drill {}\nflush table inet drill\ntable inet drill {\n" \
                "chain input { type filter hook input priority 0;\n" + "\n".join(rules) + "\n}\n}\n"
            self.inside(receiver, "nft", "-f", "-", text=text)
