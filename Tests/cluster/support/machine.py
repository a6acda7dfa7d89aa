"""Systems to install packages on. They need root.

`Machine` is an overlay over another system, with its changes in memory. Programs run in it by chroot, and
calls of systemctl are recorded. `support.booted` has hosts with a real systemd.
"""

import contextlib
import ctypes
import os
import shlex
import signal
import subprocess
from collections.abc import Iterator
from pathlib import Path
from unittest import SkipTest

from support.harness import read_text

ENVIRONMENT = {"PATH": "/usr/sbin:/usr/bin:/sbin:/bin", "HOME": "/root", "LC_ALL": "C.UTF-8"}
CLONE_NEWNET = 0x40000000
# Replaces the two programs by which packages call systemd.
NOTES = '#!/bin/sh\necho "$(basename "$0") $*" >> /run/asked\n'


def require_namespaces(*flags):
    """Skips the test unless `unshare` works with these flags."""
    if subprocess.run(["unshare", *flags, "true"], capture_output=True, check=False).returncode != 0:
        raise SkipTest(f"this user may not create namespaces: unshare {' '.join(flags)}")


def attempt(command: list[str], seconds: float | None = None) -> subprocess.CompletedProcess[str]:
    return subprocess.run(
        command,
        stdin=subprocess.DEVNULL,
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        env={**ENVIRONMENT, "DEBIAN_FRONTEND": "noninteractive"},
        text=True,
        timeout=seconds,
        check=False,
    )


def finished(command: list[str], code: int = 0) -> str:
    done = attempt(command)
    assert done.returncode == code, f"the exit code of {shlex.join(command)}, {done.stdout}"
    return done.stdout


@contextlib.contextmanager
def held(acquire: str, release: str, *wrapper: str) -> Iterator[str]:
    """Runs the script `acquire`, and yields the one line that it prints when it is done.

    Its shell runs `release` when its input ends: after the block, and also if this process is killed.
    """
    script = f"release() {{ set +e; {release}\n}}; trap release EXIT\n{acquire}\nread -r"
    with subprocess.Popen(
        [*wrapper, "bash", "-ec", script],
        stdin=subprocess.PIPE,
        stdout=subprocess.PIPE,
        env=ENVIRONMENT,
        text=True,
        start_new_session=True,
    ) as shell:
        line = shell.stdout.readline() if shell.stdout else ""
        assert line, f"this script failed:\n{acquire}"
        yield line.strip()


def overlay(lower: Path, place: Path, *namespaces: str) -> contextlib.AbstractContextManager[str]:
    """Mounts `place/merged` over `lower`, with its changes in memory.

    Yields the id of the process whose mount namespace has it. `namespaces` are further flags of `unshare`.
    """
    script = f"""mount -t tmpfs tmpfs {shlex.quote(str(place))}
        cd {shlex.quote(str(place))}
        mkdir -m 755 merged changes work
        mount -t overlay -o lowerdir={shlex.quote(str(lower))},upperdir=changes,workdir=work overlay merged
        echo $$"""
    return held(script, ":", "unshare", "--mount", *namespaces)


class Machine:
    """An overlay over this system, which stays unchanged. `place` is an empty directory.

    Its mounts are in the namespace of a holder process and end with it. `root` reaches them through /proc.
    """

    def __init__(self, place):
        self.place = place

    def __enter__(self):
        with contextlib.ExitStack() as stack:
            self.holder = stack.enter_context(overlay(Path("/"), self.place))
            self.prepare()
            self.stack = stack.pop_all()
        return self

    def __exit__(self, *_):
        self.stack.close()

    def prepare(self):
        place, seen = self.place, f"/proc/{self.holder}/root{self.place}"
        self.root, self.changes = f"{seen}/merged", f"{seen}/changes"
        self.mount("-t", "proc", "proc", f"{place}/merged/proc")
        self.mount("-t", "tmpfs", "tmpfs", f"{place}/merged/run")
        self.mount("--rbind", "/dev", f"{place}/merged/dev")
        # Indexing all man pages of the machine takes longer than the tests.
        with contextlib.suppress(FileNotFoundError):
            os.remove(self.path("/var/lib/man-db/auto-update"))

    def mount(self, *words):
        finished(["nsenter", "--target", self.holder, "--mount", "mount", *map(str, words)])

    def path(self, name):
        return self.root + name

    def write(self, name, text, mode=0o644):
        with open(self.path(name), "w", encoding="utf-8") as file:
            file.write(text)
        os.chmod(self.path(name), mode)

    def run(self, *command, code=0):
        """Runs a command as root to its end; returns what it printed."""
        return finished(["chroot", self.root, *command], code)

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


def enter_network(process: str) -> None:
    """Moves this thread into the network namespace of a process."""
    with open(f"/proc/{process}/ns/net", "rb") as network:
        assert ctypes.CDLL(None).setns(network.fileno(), CLONE_NEWNET) == 0, "the result of setns"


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
