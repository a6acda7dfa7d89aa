"""The guide's recipe copies logs from an OpenSSH server, through rotations and broken connections, and gives each run once."""

import contextlib
import fcntl
import getpass
import os
import select
import socket
import subprocess
import threading
from pathlib import Path

import pytest
from support.collecting import compare, dry_run, expected_facts, found_facts, note_of, site_at
from support.guides import guide, replaced
from support.harness import require, until
from support.log_folders import Write, apply, between_rotations, cut, writes
from support.ports import allocate
from support.server_logs import EVENT, HOUR, LOGS, Plan, simulate

PAGE = "filemaker-logs"
HOST = "fms1"
FOLDERS = {
    "windows": "/C:/Program Files/FileMaker/FileMaker Server/Logs",
    "macos": "/Library/FileMaker Server/Logs",
}
SSHD_CONFIGURATION = """
ListenAddress 127.0.0.1:{port}
HostKey {directory}/host_key
AuthorizedKeysFile {directory}/authorized_keys
PidFile none
StrictModes no
UsePAM no
PasswordAuthentication no
Subsystem sftp internal-sftp
"""


class Line:
    """Forwards connections to the SSH server, and can act in the middle of one."""

    def __init__(self, port, server_port):
        self.listener = socket.create_server(("127.0.0.1", port))
        self.server_port = server_port
        self.received = 0
        # After so many bytes from the server, the function is called once. If it returns True, the connection breaks.
        self.trap = None
        threading.Thread(target=self.accept, daemon=True).start()

    def accept(self):
        with contextlib.suppress(OSError):
            while True:
                threading.Thread(target=self.forward, args=(self.listener.accept()[0],), daemon=True).start()

    def forward(self, client):
        self.received = 0
        address = ("127.0.0.1", self.server_port)
        with client, socket.create_connection(address) as server, contextlib.suppress(OSError):
            while True:
                source = select.select([client, server], [], [])[0][0]
                data = source.recv(1024)
                self.received += len(data) * (source is server)
                if not data or self.springs_trap():
                    return
                (client if source is server else server).sendall(data)

    def springs_trap(self):
        if not self.trap or self.received < self.trap[0]:
            return False
        act, self.trap = self.trap[1], None
        return act() is True

    def close(self):
        self.listener.shutdown(socket.SHUT_RDWR)
        self.listener.close()


class Recipe:
    """The guide's steps, with the paths of both machines below one directory."""

    def __init__(self, directory, system, line, port):
        self.directory = directory
        self.line = line
        self.port = port
        self.remote = apply(Path(f"{directory}/server{FOLDERS[system]}"), [])
        self.local = directory / "copies" / HOST
        keys = {"/etc/filemaker-logs": f"{directory}/keys"}
        copies = {"/var/lib/filemaker-logs": f"{directory}/copies"}
        own = {"-g daybook": f"-g {os.getgid()}", "fms1.example.com": f"-p {port} 127.0.0.1"}
        prepared = self.shell(replaced(guide("ssh-keyscan", PAGE), keys | copies | own))
        assert prepared.returncode == 0 and "SHA256:" in prepared.stdout, prepared.stderr
        script = directory / "copy-filemaker-logs"
        script.write_text(replaced(guide("# Usage: copy-filemaker-logs", PAGE), keys))
        script.chmod(0o755)
        own = {
            "/usr/local/bin": str(directory),
            "daybook@fms1.example.com": f"{getpass.getuser()}@127.0.0.1:{port}",
            FOLDERS[system]: str(self.remote),
        }
        self.command = replaced(guide(f"'{FOLDERS[system]}'", PAGE), copies | own).split(maxsplit=6)[6]

    def shell(self, text):
        options = {"cwd": self.directory, "env": {"PATH": "/usr/bin:/bin"}, "timeout": 120}
        return subprocess.run(["sh", "-ec", text], capture_output=True, text=True, check=False, **options)

    def copy(self):
        done = self.shell(self.command)
        assert (done.returncode, done.stdout, done.stderr) == (0, "", ""), "a copy is silent"

    def fail(self, command=None):
        """Returns the message of a copy that fails, and changes nothing."""
        before = logs(self.local)
        done = self.shell(command or self.command)
        assert done.returncode != 0, "the copy fails"
        assert logs(self.local) == before, "the last whole copy stays"
        return done.stderr


def logs(folder):
    return {file.name: file.read_bytes() for file in folder.glob("*.log")}


def listens(port):
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", port)) == 0


@pytest.fixture
def recipe(request, scratch):
    port = allocate(2)
    sshd = require("sshd")
    if os.getuid() == 0:
        # The service manager makes this directory, without which the server does not start as root.
        Path("/run/sshd").mkdir(mode=0o755, exist_ok=True)
    subprocess.run(["ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", scratch / "host_key"], check=True)
    (scratch / "sshd_config").write_text(SSHD_CONFIGURATION.format(port=port, directory=scratch))
    command = [sshd, "-D", "-f", scratch / "sshd_config", "-E", scratch / "sshd.log"]
    with subprocess.Popen(command) as server, contextlib.closing(Line(port + 1, port)) as line:
        try:
            until(lambda: listens(port), 60, "the SSH server listens")
            yield Recipe(scratch, getattr(request, "param", "macos"), line, port + 1)
        finally:
            server.terminate()


@pytest.mark.parametrize("recipe", FOLDERS, indirect=True)
@pytest.mark.one_in(2)
def test_each_run_is_recorded_once_through_rotations_and_interrupted_copies(recipe, scratch, rng):
    lines, runs = simulate(Plan(rng.randrange(10**6), HOST, duration=4 * HOUR, schedules=10, odd_names=()))
    is_windows = "C:" in str(recipe.remote)
    first, *parts = between_rotations(writes(lines, is_windows, rng.sample(range(len(lines)), 14)))
    assert len(parts) >= 3, "the logs rotate several times"
    apply(recipe.remote, first)
    recipe.copy()
    unrotated = apply(scratch / "unrotated", [write for write in first if write.content])
    with (
        site_at(apply(scratch / "site", []), "2026-11-03T16:00:00Z") as site,
        site.follow(recipe.local, "--state", str(scratch / "state")) as collector,
    ):
        for part in parts:
            site.until_recorded(HOST, [found_facts(row) for row in dry_run(unrotated)], collector)
            before, *during = cut(part, 2, rng)
            apply(recipe.remote, before)
            recipe.copy()
            size = recipe.line.received
            recipe.line.trap = (rng.randrange(size * 9 // 10), lambda: True)
            assert "were not copied" in recipe.fail()
            recipe.line.trap = (
                rng.randrange(size * 9 // 10),
                lambda rest=during[0]: apply(recipe.remote, rest),
            )
            recipe.copy()
            assert recipe.line.trap is None, "the logs changed during the copy"
            recipe.copy()
            apply(unrotated, [write for write in part if write.content])
        expected = [expected_facts(run) for run in runs]
        site.until_recorded(HOST, expected, collector)
        assert logs(recipe.local) == logs(recipe.remote)
        assert "missed" not in collector.said(), "no lines were missed"
        lost = [row for row in site.revisions(HOST) if note_of(row).get("ending") == "lost"]
        compare(
            list({row["unique_id"]: row for row in lost}.values()),
            [facts for facts in expected if facts.get("ending") == "lost"],
            "the runs that were ever taken for lost",
        )


def test_a_rotation_at_any_moment_of_a_copy_hides_no_file(recipe, rng):
    def rotate():
        apply(recipe.remote, [Write(EVENT, None), Write(EVENT, b"third\n")])

    def prepare():
        for log in LOGS:
            (recipe.remote / f"{log}-old.log").write_bytes(rng.randbytes(4000))
            (recipe.remote / f"{log}.log").write_bytes(rng.randbytes(4000))
        return logs(recipe.remote)["Event.log"]

    prepare()
    recipe.copy()
    for moment in range(1000, recipe.line.received - 2000, 3000):
        second = prepare()
        recipe.line.trap = (moment, rotate)
        recipe.copy()
        assert second in logs(recipe.local).values(), f"a rotation after {moment} bytes"


def test_a_copy_that_cannot_be_whole_says_why_and_changes_nothing(recipe):
    assert "has no logs" in recipe.fail()
    apply(recipe.remote, [Write(EVENT, b"one\n")]).joinpath("Event.log").chmod(0o600)
    recipe.copy()
    assert (recipe.local / "Event.log").stat().st_mode & 0o777 == 0o640, "the service's group can read it"
    apply(recipe.remote, [Write(EVENT, b"two\n")])
    assert "were not copied" in recipe.fail(recipe.command.replace("/Logs'", "/Log'"))
    (recipe.remote / "Event-old.log").mkdir()
    assert "Event-old.log" in recipe.fail()
    (recipe.remote / "Event-old.log").rmdir()
    with (recipe.local / ".lock").open() as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        recipe.copy()
    assert logs(recipe.local) == {"Event.log": b"one\n"}, "a copy gives way to one that still runs"
    (recipe.directory / "keys" / "known_hosts").write_text("")
    assert "Host key verification failed" in recipe.fail()


def test_the_key_cannot_change_the_logs(recipe):
    apply(recipe.remote, [Write(EVENT, b"one\n")])
    options = f"-i keys/key -o UserKnownHostsFile=keys/known_hosts -P {recipe.port}"
    done = recipe.shell(f"""echo 'rm "{recipe.remote}/Event.log"' | sftp -b - {options} 127.0.0.1""")
    assert "Permission denied" in done.stderr and "delete" in done.stderr
    assert logs(recipe.remote) == {"Event.log": b"one\n"}
