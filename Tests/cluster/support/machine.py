"""Systems to install packages on. They need root.

`Machine` is an overlay over another system, with its changes in memory. Programs run in it by chroot, and
calls of systemctl are recorded. `Booted` runs a system in a directory with its own systemd.
"""

import contextlib
import ctypes
import os
import shlex
import signal
import subprocess
from collections.abc import Iterator
from unittest import SkipTest

from support.harness import read_text, until

ENVIRONMENT = {"PATH": "/usr/sbin:/usr/bin:/sbin:/bin", "HOME": "/root", "LC_ALL": "C.UTF-8"}
CLONE_NEWNET = 0x40000000
# Replaces the two programs by which packages call systemd.
NOTES = '#!/bin/sh\necho "$(basename "$0") $*" >> /run/asked\n'


def require_namespaces(*flags):
    """Skips the test unless `unshare` works with these flags."""
    if subprocess.run(["unshare", *flags, "true"], capture_output=True, check=False).returncode != 0:
        raise SkipTest(f"this user may not create namespaces: unshare {' '.join(flags)}")


def run_in(root, *command, code=0):
    """Runs a command in the system of a directory, by chroot."""
    return finished(["chroot", root, *command], code)


def finished(command, code=0):
    done = subprocess.run(
        command,
        stdin=subprocess.DEVNULL,
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        env={**ENVIRONMENT, "DEBIAN_FRONTEND": "noninteractive"},
        text=True,
        check=False,
    )
    assert done.returncode == code, f"the exit code of {shlex.join(command)}, {done.stdout}"
    return done.stdout


class Machine:
    """An overlay over the system `lower`, which stays unchanged. `place` is an empty directory.

    Its mounts are in the namespace of a holder process and end with it. `root` reaches them through /proc.
    """

    def __init__(self, place, lower="/"):
        self.place, self.lower = place, lower

    def __enter__(self):
        # It ends with its input, so also if this process is killed.
        self.holder = subprocess.Popen(
            ["unshare", "--mount", "sh", "-c", "echo; exec cat"],
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
        )
        try:
            assert self.holder.stdout.readline(), "the holder has no mount namespace"
            self.mount_overlay()
        except BaseException:
            self.__exit__()
            raise
        return self

    def __exit__(self, *_):
        self.holder.communicate()

    def mount_overlay(self):
        place, seen = self.place, f"/proc/{self.holder.pid}/root{self.place}"
        self.root, self.changes = f"{seen}/merged", f"{seen}/changes"
        self.mount("-t", "tmpfs", "tmpfs", place)
        for name in ("merged", "changes", "work"):
            os.mkdir(f"{seen}/{name}")
        layers = f"lowerdir={self.lower},upperdir={place}/changes,workdir={place}/work"
        self.mount("-t", "overlay", "-o", layers, "overlay", f"{place}/merged")
        self.mount("-t", "proc", "proc", f"{place}/merged/proc")
        self.mount("-t", "tmpfs", "tmpfs", f"{place}/merged/run")
        self.mount("--rbind", "/dev", f"{place}/merged/dev")
        # Indexing all man pages of the machine takes longer than the tests.
        with contextlib.suppress(FileNotFoundError):
            os.remove(self.path("/var/lib/man-db/auto-update"))

    def mount(self, *words):
        finished(["nsenter", "--target", str(self.holder.pid), "--mount", "mount", *map(str, words)])

    def path(self, name):
        return self.root + name

    def write(self, name, text, mode=0o644):
        with open(self.path(name), "w", encoding="utf-8") as file:
            file.write(text)
        os.chmod(self.path(name), mode)

    def run(self, *command, code=0):
        """Runs a command as root to its end; returns what it printed."""
        return run_in(self.root, *command, code=code)

    def answer(self, *command, question, answer):
        """Runs a command at a terminal, and answers the question that it asks there."""
        terminal, other_end = os.openpty()
        process = subprocess.Popen(
            ["setsid", "--ctty", "--wait", "chroot", self.root, *command],
            stdin=other_end,
            stdout=other_end,
            stderr=other_end,
            env={**ENVIRONMENT, "DEBIAN_FRONTEND": "teletype", "TERM": "dumb"},
        )
        os.close(other_end)
        said = b""
        with contextlib.suppress(OSError):
            while part := os.read(terminal, 4096):
                said += part
                if answer and question.encode() in said and said.rstrip().endswith(b"]"):
                    os.write(terminal, f"{answer}\n".encode())
                    answer = None
        os.close(terminal)
        assert (process.wait(), answer) == (0, None), f"the end of {command}, {said.decode()}"

    def pretend_systemd(self):
        """Makes packages believe that systemd runs, and records their calls for `asked`."""
        os.makedirs(self.path("/run/systemd/system"))
        for name in ("systemctl", "deb-systemd-invoke"):
            self.write(f"/usr/bin/{name}", NOTES, 0o755)

    def asked(self):
        """The calls of systemd since the last look."""
        try:
            with open(self.path("/run/asked"), encoding="utf-8") as file:
                lines = file.read().splitlines()
        except FileNotFoundError:
            return []
        os.remove(file.name)
        return lines

    def traces(self, name):
        """Changed files with this name in their path, and those in /etc that mention it."""
        found = []
        for directory, directories, files in os.walk(self.changes):
            place = directory.removeprefix(self.changes)
            found += [f"{place}/{entry}" for entry in directories + files if name in entry]
            # Names with a hyphen at the end are backups, such as /etc/passwd-.
            for entry in files if place.startswith("/etc") else []:
                file = os.path.join(directory, entry)
                if os.path.isfile(file) and not entry.endswith("-") and name in read_text(file):
                    found.append(f"{place}/{entry}")
        return found


@contextlib.contextmanager
def own_network() -> Iterator[None]:
    """Moves this thread, and what it starts, into a new network namespace without a way out."""
    libc = ctypes.CDLL(None)
    with open("/proc/thread-self/ns/net", "rb") as before:
        assert libc.unshare(CLONE_NEWNET) == 0, "the result of unshare"
        try:
            yield
        finally:
            assert libc.setns(before.fileno(), CLONE_NEWNET) == 0, "the result of setns"


def new_control_groups() -> list[str]:
    """Groups below those of this process. Systemds that share one kill each other's services."""
    own = dict(line.split(":", 2)[1:] for line in read_text("/proc/self/cgroup").splitlines())
    mounts = {"": "unified", "name=systemd": "systemd"} if "name=systemd" in own else {"": ""}
    parents = [f"/sys/fs/cgroup/{mount}{own[name]}" for name, mount in mounts.items() if name in own]
    # One name for all, because systemd-nspawn mirrors one hierarchy in the other.
    unique = f"daybook-{os.urandom(4).hex()}"
    groups = [os.path.join(parent, unique) for parent in parents]
    for group in groups:
        os.mkdir(group)
    return groups


class Booted:
    """A system in a directory that its own systemd runs; `options` are those of systemd-nspawn."""

    def __init__(self, place, *options):
        self.place = place
        self.command = ["unshare", "--mount", "systemd-nspawn", "--quiet", "--register=no", "--keep-unit"]
        self.command += ["--console=pipe", "--boot", "--directory", place, *options]
        self.groups = []
        self.process = None
        self.leader = None

    def __enter__(self):
        self.groups = new_control_groups()
        join = "".join(f"echo $$ > {shlex.quote(group)}/cgroup.procs; " for group in self.groups)
        self.process = subprocess.Popen(  # pylint: disable=consider-using-with
            ["sh", "-ec", f"{join}exec {shlex.join(self.command)}"],
            stdin=subprocess.DEVNULL,
            stdout=subprocess.DEVNULL,
            stderr=subprocess.DEVNULL,
        )
        children = ["pgrep", "--parent", str(self.process.pid), "--exact", "systemd"]
        try:
            self.leader = until(
                lambda: subprocess.run(children, capture_output=True, text=True, check=False).stdout.split(),
                60,
                "systemd runs",
            )[0]
            state = "systemctl is-system-running || true"
            until(lambda: "running" in self.run(state), 60, "the system is up", 0.5)
        except BaseException:
            self.__exit__()
            raise
        return self

    def __exit__(self, *_):
        # Asked to end, it shuts the system down.
        self.process.terminate()
        self.process.wait(60)
        for group in self.groups:
            for directory, _, _ in os.walk(group, topdown=False):
                os.rmdir(directory)

    def run(self, script):
        """Runs lines of a shell as root, until one fails; returns what they printed."""
        return finished(["nsenter", "--target", self.leader, "--all", "/bin/sh", "-ec", script])


class Service:
    """What a unit starts, as its user; `place` is the root of its file system."""

    def __init__(self, place, user, command, environment):
        self.command = ["chroot", f"--userspec={user}", "--groups=", place, *command]
        self.environment = {**ENVIRONMENT, **environment}
        self.process = None

    def __enter__(self):
        self.process = subprocess.Popen(  # pylint: disable=consider-using-with
            self.command,
            stdin=subprocess.DEVNULL,
            stderr=subprocess.DEVNULL,
            stdout=subprocess.DEVNULL,
            env=self.environment,
        )
        return self

    def __exit__(self, *_):
        self.process.send_signal(signal.SIGTERM)
        self.process.wait(60)

    def restart(self):
        self.__exit__()
        self.__enter__()
