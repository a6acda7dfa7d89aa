"""Systems to install packages on. They need root.

`Machine` is an overlay over another system, with its changes in memory. Programs run in it by chroot, and
calls of systemctl are recorded. `Booted` runs a system in a directory with its own systemd.
"""

import contextlib
import ctypes
import os
import pty
import shlex
import signal
import subprocess
import sys
from collections.abc import Iterator

from support.harness import ROOT, read_text, until
from support.wire import equal

PLACE = os.path.join(ROOT, ".build", "machine")
ENVIRONMENT = {"PATH": "/usr/sbin:/usr/bin:/sbin:/bin", "HOME": "/root", "LC_ALL": "C.UTF-8"}
CLONE_NEWNET = 0x40000000
# Replaces the two programs by which packages call systemd.
NOTES = '#!/bin/sh\necho "$(basename "$0") $*" >> /run/asked\n'


def apart():
    """Restarts this script in its own mount and process namespaces; false if that is not allowed."""
    if os.environ.get("DAYBOOK_TEST_APART"):
        return True
    unshare = ["unshare", "--mount", "--pid", "--fork", "--kill-child", "--mount-proc"]
    with contextlib.suppress(OSError):
        if subprocess.run([*unshare, "true"], capture_output=True, check=False).returncode == 0:
            os.environ["DAYBOOK_TEST_APART"] = "yes"
            sys.stdout.flush()
            os.execvp(unshare[0], [*unshare, sys.executable, *sys.argv])
    return False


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
    equal(done.returncode, code, f"the exit code of {shlex.join(command)}, {done.stdout}")
    return done.stdout


class Machine:
    """An overlay over the system `lower`, which stays unchanged."""

    def __init__(self, lower="/"):
        self.root = os.path.join(PLACE, "root")
        self.changes = os.path.join(PLACE, "changes")
        os.makedirs(PLACE, exist_ok=True)
        self.mount("tmpfs", "tmpfs", PLACE)
        for name in ("root", "changes", "work"):
            os.mkdir(os.path.join(PLACE, name))
        layers = f"lowerdir={lower},upperdir={self.changes},workdir={PLACE}/work"
        self.mount("overlay", "overlay", self.root, "-o", layers)
        self.mount("proc", "proc", self.path("/proc"))
        self.mount("tmpfs", "tmpfs", self.path("/run"))
        subprocess.run(["mount", "--rbind", "/dev", self.path("/dev")], check=True)
        # Indexing all man pages of the machine takes longer than the tests.
        with contextlib.suppress(FileNotFoundError):
            os.remove(self.path("/var/lib/man-db/auto-update"))

    @staticmethod
    def mount(kind, what, where, *options):
        subprocess.run(["mount", "-t", kind, *options, what, where], check=True)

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
        pid, terminal = pty.fork()
        if pid == 0:
            environment = {**ENVIRONMENT, "DEBIAN_FRONTEND": "teletype", "TERM": "dumb"}
            os.execvpe("chroot", ["chroot", self.root, *command], environment)
        said = b""
        with contextlib.suppress(OSError):
            while part := os.read(terminal, 4096):
                said += part
                if answer and question.encode() in said and said.rstrip().endswith(b"]"):
                    os.write(terminal, f"{answer}\n".encode())
                    answer = None
        os.close(terminal)
        equal((os.waitpid(pid, 0)[1], answer), (0, None), f"the end of {command}, {said.decode()}")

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
        equal(libc.unshare(CLONE_NEWNET), 0, "the result of unshare")
        try:
            yield
        finally:
            equal(libc.setns(before.fileno(), CLONE_NEWNET), 0, "the result of setns")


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
        self.command = ["systemd-nspawn", "--quiet", "--register=no", "--keep-unit", "--console=pipe"]
        self.command += ["--boot", "--directory", place, *options]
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
