"""Runs the guides' commands for three hosts on this machine, without root and without systemd.

A host is a loopback address and a directory that stands for its root. `ssh` and `scp` run locally with
that directory's paths. `systemctl` only notes what was asked, and `Site.run` then does what the units do.
"""

import contextlib
import os
import shutil
import subprocess
from pathlib import Path

from support.harness import BINARY
from support.program import Daybook

HOSTS = {f"db{number}.example.com": f"127.0.0.{number}" for number in (1, 2, 3)}
DIRECTORIES = ("/etc/daybook", "/var/lib/daybook")
PROGRAMS = {
    "ssh": """export HOST_ROOT="$SITE/hosts/${1#root@}"
        cd "$HOST_ROOT" && exec sh -c "$(echo "$2" | sed -E "s,/(etc|var/lib)/daybook,$HOST_ROOT&,g")" """,
    "scp": """target=${2#root@}; exec cp "$1" "$SITE/hosts/${target%%:*}/${target#*:}" """,
    "systemctl": """echo "$*" >> "$HOST_ROOT/systemctl" """,
}


class Site:
    """Hosts, three by default, and the operator's working directory `desk`."""

    def __init__(
        self, root: Path, port: int, environment: dict[str, str], hosts: dict[str, str] = HOSTS
    ) -> None:
        self.hosts = hosts
        self.running: dict[str, contextlib.ExitStack] = {}
        self.root, self.port, self.desk = root, port, root / "desk"
        self.servers = contextlib.ExitStack()
        (root / "bin").mkdir()
        (root / "bin/daybook").symlink_to(BINARY)
        for name, script in PROGRAMS.items():
            (root / "bin" / name).write_text(f"#!/bin/sh\n{script}\n")
            (root / "bin" / name).chmod(0o755)
        path = f"{root}/bin:{environment.get('PATH', os.environ['PATH'])}"
        self.environment = environment | {"PATH": path, "HOME": str(root), "SITE": str(root)}
        self.replace_everything()

    def replace_everything(self) -> None:
        """Ends all servers, and leaves empty hosts and an empty desk."""
        self.servers.close()
        for directory in (self.root / "hosts", self.desk):
            shutil.rmtree(directory, ignore_errors=True)
            directory.mkdir()
        for address in self.hosts.values():
            for name in DIRECTORIES:
                Path(f"{self.host(address)}{name}").mkdir(parents=True)

    def host(self, address: str) -> Path:
        return self.root / "hosts" / address

    def attempt(self, script: str) -> subprocess.CompletedProcess[str]:
        """Runs a guide's commands at the desk, until one fails."""
        for name, address in self.hosts.items():
            script = script.replace(name, address)
        script = script.replace(":7400", f":{self.port}").replace("--hosts", f"--port {self.port} --hosts")
        return self.execute(["bash", "-e", "-o", "pipefail", "-c", script], {})

    def run(self, script: str) -> str:
        """Like `attempt`, but it must succeed, and services are started or stopped as it asked."""
        done = self.attempt(script)
        assert done.returncode == 0, f"the exit code of\n{script}\n{done.stdout}"
        for address in self.hosts.values():
            notes = self.host(address) / "systemctl"
            words = notes.read_text().split() if notes.exists() else []
            notes.unlink(missing_ok=True)
            if "disable" in words:
                self.stop_servers(address)
            elif "daybook-node" in words:
                self.start_servers(address)
            if "daybook-backup" in words:
                self.back_up(address)
        return done.stdout

    def execute(self, command: list[str], settings: dict[str, str]) -> subprocess.CompletedProcess[str]:
        return subprocess.run(
            command,
            cwd=self.desk,
            env=self.environment | settings,
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
            timeout=300,
            check=False,
        )

    def settings(self, address: str, name: str) -> dict[str, str]:
        text = (self.host(address) / f"etc/daybook/{name}.conf").read_text()
        for directory in DIRECTORIES:
            # A file that was written through `ssh` has the host's paths already.
            local = f"{self.host(address)}{directory}"
            text = text.replace(local, directory).replace(directory, local)
        return dict(line.split("=", 1) for line in text.splitlines() if line and line[0] != "#")

    def start_servers(self, address: str) -> None:
        etc, data = (f"{self.host(address)}{name}" for name in DIRECTORIES)
        with contextlib.suppress(FileNotFoundError):
            shutil.move(f"{etc}/founding", f"{data}/founding")
        self.running[address] = servers = self.servers.enter_context(contextlib.ExitStack())
        for name, *flags in (("node", "--data", f"{data}/node"), ("gateway", "--genesis", f"{etc}/genesis")):
            servers.enter_context(Daybook(name, *flags, environment=self.settings(address, name)))

    def stop_servers(self, address: str) -> None:
        if address in self.running:
            self.running.pop(address).close()

    def back_up(self, address: str) -> None:
        host = self.host(address)
        defaults = {"DAYBOOK_KEEP": "14", "DAYBOOK_TOKEN_FILE": f"{host}/etc/daybook/backup-token"}
        settings = defaults | self.settings(address, "backup")
        done = self.execute([BINARY, "backup", settings.get("BACKUP_DIRECTORY", f"{host}/backups")], settings)
        assert done.returncode == 0, f"the exit code of the backup service: {done.stdout}"
