"""Debian hosts with their own systemd, on a network without a way out. They need root.

Each host is an overlay over the system of tools/base-system, with its changes in memory. Namespaces, control groups
and disks belong to `held` shells, which release them even if the tests are killed.
"""

import contextlib
import os
import shlex
import shutil
import subprocess
import time
from pathlib import Path
from typing import Self

from support.harness import is_running, read_text, until
from support.machine import attempt, finished, held, overlay, own_network

# The address of the tests themselves, and of the servers that they start beside the hosts.
CLIENT = "10.0.0.100"
APT = "apt-get --quiet --yes --no-install-recommends"
DEADLINE_SECONDS = 240


def new_control_groups() -> list[str]:
    """Paths for groups below those of this process. Systemds that share one kill each other's services."""
    own = dict(line.split(":", 2)[1:] for line in read_text("/proc/self/cgroup").splitlines())
    mounts = {"": "unified", "name=systemd": "systemd"} if "name=systemd" in own else {"": ""}
    # One name for all, because systemd-nspawn mirrors one hierarchy in the other.
    unique = f"daybook-{os.urandom(4).hex()}"
    return [f"/sys/fs/cgroup/{mount}{own[name]}/{unique}" for name, mount in mounts.items() if name in own]


class Booted:
    """One host of a `Network`. Its journal is saved below `place` whenever it goes down."""

    def __init__(self, base: Path, place: Path, name: str, addresses: dict[str, str]) -> None:
        self.base, self.place, self.name, self.addresses = base, place, name, addresses
        self.hardware = contextlib.ExitStack()
        self.power = contextlib.ExitStack()
        # The process that holds the overlay and the network interface, and systemd while it runs.
        self.holder = ""
        self.init = ""

    def __enter__(self) -> Self:
        (self.place / "logs").mkdir(parents=True)
        (self.place / "system").mkdir()
        try:
            self.holder = self.hardware.enter_context(overlay(self.base, self.place / "system", "--net"))
            self.connect()
            self.set_time_zone()
            self.boot()
        except BaseException:
            self.__exit__()
            raise
        return self

    def __exit__(self, *_: object) -> None:
        with self.hardware:
            self.switch_off()

    def connect(self) -> None:
        finished(["ip", "link", "add", self.port, "up", "type", "veth", "peer", "eth0", "netns", self.holder])
        address = self.addresses[self.name]
        # A replacement gets the same hardware address, so that no neighbor has a stale one.
        hardware = ":".join(f"{int(part):02x}" for part in f"2.0.{address}".split("."))
        script = f"""ip address add {address}/24 dev eth0
            ip link set eth0 address {hardware} up
            ip link set lo up"""
        finished(["nsenter", "--target", self.holder, "--net", "sh", "-ec", script])
        names = {"localhost": "127.0.0.1", **self.addresses}
        self.path("/etc/hosts").write_text("".join(f"{names[name]} {name}\n" for name in names))
        self.path("/etc/hostname").write_text(f"{self.name}\n")

    def set_time_zone(self) -> None:
        """Makes it about noon on the host, so that no nightly timer interferes."""
        self.path("/etc/localtime").unlink()
        self.path("/etc/localtime").symlink_to(f"/usr/share/zoneinfo/Etc/GMT{time.gmtime().tm_hour - 12:+}")

    @property
    def port(self) -> str:
        return f"port{self.holder}"

    def path(self, name: str) -> Path:
        """A file of the root disk as the tests reach it, also while the host is off."""
        return Path(f"/proc/{self.holder}/root{self.place}/system/merged{name}")

    @property
    def home(self) -> Path:
        return self.path("/root")

    # Power and cable

    def boot(self) -> None:
        self.plug_in()
        groups, log = shlex.join(new_control_groups()), self.place / "logs" / "boot.log"
        root = shlex.quote(f"{self.place}/system/merged")
        # A /run of its own keeps the locks of systemd-nspawn off this machine.
        start = f"""mount -t tmpfs tmpfs /run
            mkdir {groups}
            (
                for group in {groups}; do echo $BASHPID > "$group/cgroup.procs"; done
                exec systemd-nspawn --quiet --boot --directory {root} --register=no --keep-unit --console=pipe \
                    --resolv-conf=off --timezone=off --link-journal=no
            ) < /dev/null &> {shlex.quote(str(log))} &
            until pgrep --parent $! --exact systemd; do kill -0 $!; sleep 0.1; done"""
        stop = f"""while [[ $(jobs -r) ]]; do pkill -KILL --parent $!; sleep 0.1; done
            for _ in {{1..100}}; do find {groups} -depth -type d -delete && break; sleep 0.1; done"""
        inside = ("nsenter", "--target", self.holder, "--mount", "--net", "unshare", "--mount")
        self.init = self.power.enter_context(held(start, stop, *inside))
        self.until_done("{ systemctl is-system-running --wait || true; } | grep -Ex 'running|degraded'")

    def reboot(self) -> None:
        # The shutdown may kill the command that asked for it.
        self.attempt("systemctl start --no-block reboot.target")
        until(lambda: not is_running(self.init), DEADLINE_SECONDS, f"{self.name} shuts down", 0.1)
        self.switch_off()
        self.boot()

    def cut_power(self) -> None:
        """Kills all processes, and no peer is told. Unlike a real disk, this one keeps unflushed writes."""
        self.unplug()
        self.switch_off()

    def switch_off(self) -> None:
        with self.power:
            if self.init and is_running(self.init):
                self.save_journal()
        self.init = ""

    def unplug(self) -> None:
        """Packets to and from the host vanish."""
        finished(["ip", "link", "set", self.port, "nomaster"])

    def plug_in(self) -> None:
        finished(["ip", "link", "set", self.port, "master", "switch"])

    def journal(self, line_count: int) -> str:
        return self.attempt(f"journalctl --quiet --no-hostname --lines {line_count} --unit 'daybook*'").stdout

    def save_journal(self) -> None:
        (self.place / "logs" / "journal.log").write_text(self.journal(5000))

    # Commands

    def attempt(self, script: str) -> subprocess.CompletedProcess[str]:
        """Runs lines of a shell in root's home directory, until one fails."""
        shell = ["nsenter", "--target", self.init, "--all", "bash", "-ec", f"umask 022; cd\n{script}"]
        return attempt(shell, DEADLINE_SECONDS)

    def run(self, script: str) -> str:
        """The output of a script that must succeed."""
        __tracebackhide__ = True
        return self.until_done(script, seconds=0)

    def until_done(self, script: str, seconds: float = DEADLINE_SECONDS, pause: float = 0.5) -> str:
        """Repeats a script until it succeeds, and returns that run's output."""
        __tracebackhide__ = True
        deadline = time.monotonic() + seconds
        while (done := self.attempt(script)).returncode != 0:
            if time.monotonic() >= deadline:
                self.save_journal()
                raise AssertionError(f"exit code {done.returncode} on {self.name}:\n{script}\n{done.stdout}")
            time.sleep(pause)
        return done.stdout

    def install(self, package: Path) -> None:
        shutil.copy(package, self.path("/package.deb"))
        self.run(f"{APT} install --reinstall /package.deb; rm /package.deb")

    # Disks

    def add_disk(self, mount_point: str, mebibytes: int) -> None:
        """Mounts a new ext4, with an entry in /etc/fstab."""
        device = f"/disk{mount_point.replace('/', '-')}"
        image = shlex.quote(f"{self.place}{device}.img")
        attach = f"""truncate --size {mebibytes}M {image}
            mkfs.ext4 -q -m 0 -b 4096 {image} >&2
            loop=$(losetup --find --show {image})
            rm {image}
            echo $loop"""
        loop = os.stat(self.hardware.enter_context(held(attach, "losetup --detach $loop")))
        # The host's /dev is new at each boot.
        os.mknod(self.path(device), loop.st_mode, loop.st_rdev)
        self.run(f"""echo '{device} {mount_point} ext4 nofail' >> /etc/fstab
            mount --mkdir {mount_point}""")

    def frozen(self, mount_point: str) -> contextlib.AbstractContextManager[str]:
        """During the block, each write to a disk of `add_disk` hangs, and no signal ends it."""
        freeze = f"""exec 3< /proc/{self.init}/root{mount_point}
            fsfreeze --freeze /dev/fd/3
            echo frozen"""
        return held(freeze, "fsfreeze --unfreeze /dev/fd/3")


class Network:
    """A switch for hosts whose `addresses`, by name, are in 10.0.0.0/24.

    The thread that enters it is connected too, as `CLIENT`, and reaches nothing else. So are the threads and
    processes that it starts. Any number of networks can exist at once.
    """

    def __init__(self, base: Path, directory: Path, addresses: dict[str, str]) -> None:
        self.base, self.directory, self.addresses = base, directory, addresses
        self.stack = contextlib.ExitStack()

    def __enter__(self) -> Self:
        # A bridge would take the lowest hardware address of its ports, and change it as they come.
        script = f"""ip link add switch address 02:00:00:00:00:01 up type bridge
            ip address add {CLIENT}/24 dev switch
            ip link set lo up"""
        with contextlib.ExitStack() as stack:
            stack.enter_context(own_network())
            finished(["sh", "-ec", script])
            self.stack = stack.pop_all()
        return self

    def __exit__(self, *_: object) -> None:
        self.stack.close()

    def new_host(self, name: str) -> Booted:
        """Boots a new Debian. It may take the name of a host whose power is cut."""
        place = self.directory / f"{name}-{os.urandom(4).hex()}"
        return self.stack.enter_context(Booted(self.base, place, name, self.addresses))
