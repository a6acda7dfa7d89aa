"""A Docker engine of the test's own. It needs root.

It runs in new namespaces: a network without a way out, mounts with an empty /run, and processes that all end
with the engine, even if pytest is killed. Its sockets and files are in the test's directory.
"""

import contextlib
import ctypes
import json
import secrets
import shlex
import subprocess
import sysconfig
from collections.abc import Iterator
from pathlib import Path
from unittest import SkipTest

from support.harness import ROOT, require, until
from support.machine import CLONE_NEWNET, enter_network, held, require_namespaces
from support.program import HANG_SECONDS, Done

DOCKER = Path(ROOT, ".build", "docker")
COMPOSE = Path(ROOT, ".build", "compose", "bin", "docker-compose")
LIBRARIES = DOCKER / "usr" / "lib" / sysconfig.get_config_var("MULTIARCH")
IMAGE = "localhost/daybook:latest"
HOST_NAME = "engine"
NAME_SERVER = "10.77.3.1"
NAMESPACES = ("--mount", "--net", "--uts", "--ipc", "--pid")
# The first process of the namespaces. Engines would change the kernel's settings if they could.
FIRST_PROCESS = f"""hostname {HOST_NAME}
    ip link set lo up
    ip address add {NAME_SERVER}/32 dev lo
    mount -t tmpfs tmpfs /run
    mkdir -p "$(dirname "$(readlink -m /etc/resolv.conf)")"
    [[ -e /etc/resolv.conf ]] || touch /etc/resolv.conf
    mount --bind resolv.conf /etc/resolv.conf
    for part in kernel vm; do mount --bind -o ro /proc/sys/$part /proc/sys/$part; done
    mount --make-rshared /
    echo ready
    while :; do sleep infinity; done"""
CONTAINERD = """version = 2
root = "{directory}/containerd"
state = "/run/containerd"
disabled_plugins = ["io.containerd.internal.v1.opt"]
[grpc]
address = "{directory}/containerd.sock"
[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = "localhost/pause:latest"
restrict_oom_score_adj = true
disable_apparmor = true
disable_hugetlb_controller = true
[plugins."io.containerd.grpc.v1.cri".cni]
bin_dir = "{directory}/cni/bin"
conf_dir = "{directory}/cni"
"""


def require_engine() -> None:
    require_namespaces(*NAMESPACES, "--fork")
    for program in ("dnsmasq", "ip", "pgrep"):
        require(program)
    if not (DOCKER / "usr" / "sbin" / "dockerd").exists() or not COMPOSE.exists():
        raise SkipTest("Docker and Compose are not unpacked: run tools/setup --checks")


class Engine:
    """`directory` must not exist. Commands start in `self.directory` unless they name another place."""

    def __init__(self, directory: Path) -> None:
        require_engine()
        self.directory = directory
        self.control_group = f"daybook-test-{secrets.token_hex(6)}"
        self.daemons: list[subprocess.Popen[bytes]] = []
        programs = (directory / "bin", DOCKER / "usr/sbin", DOCKER / "usr/bin")
        self.variables = {
            "PATH": ":".join(map(str, programs)) + ":/usr/sbin:/usr/bin:/sbin:/bin",
            "HOME": str(directory),
            "LC_ALL": "C.UTF-8",
            "LD_LIBRARY_PATH": f"{LIBRARIES}:{DOCKER}/lib/{LIBRARIES.name}",
            "DOCKER_HOST": f"unix://{directory}/docker.sock",
            # Keeps the engine from loading a profile into AppArmor.
            "container": "test",
        }
        if (LIBRARIES / "xtables").exists():
            self.variables["XTABLES_LIBDIR"] = str(LIBRARIES / "xtables")

    def __enter__(self):
        self.write_files()
        with contextlib.ExitStack() as stack:
            stack.callback(lambda: [daemon.wait() for daemon in self.daemons])
            self.first_process = stack.enter_context(self.namespaces())
            self.start_name_server(NAME_SERVER)
            self.start_docker()
            self.stack = stack.pop_all()
        return self

    def __exit__(self, *_):
        self.stack.close()

    def write_files(self) -> None:
        for name in ("bin", "logs", "cni", ".docker/cli-plugins"):
            (self.directory / name).mkdir(parents=True)
        (self.directory / ".docker/cli-plugins/docker-compose").symlink_to(COMPOSE)
        for name in ("iptables", "ip6tables"):
            for suffix in ("", "-save", "-restore"):
                (self.directory / "bin" / (name + suffix)).symlink_to(
                    DOCKER / "usr/sbin/xtables-legacy-multi"
                )
        (self.directory / "resolv.conf").write_text(f"nameserver {NAME_SERVER}\n")
        (self.directory / "containerd.toml").write_text(CONTAINERD.format(directory=self.directory))
        # By default the key would go to /etc/docker.
        settings = {"deprecated-key-path": f"{self.directory}/key.json"}
        (self.directory / "daemon.json").write_text(json.dumps(settings))

    def namespaces(self) -> contextlib.AbstractContextManager[str]:
        """Yields the id of their first process. The kernel ends all others when that is killed."""
        acquire = f"""cd {shlex.quote(str(self.directory))}
            exec 3< <(exec unshare {" ".join(NAMESPACES)} --fork --mount-proc --kill-child \\
                bash -ec {shlex.quote(FIRST_PROCESS)} 2>logs/namespaces.log)
            parent=$!
            read -r -u 3
            first=$(pgrep --parent $parent)
            echo $first"""
        release = f"""kill -KILL ${{first:-$parent}}; wait $parent
            find /sys/fs/cgroup/{{,*/}}{self.control_group} -depth -type d -delete 2>/dev/null"""
        return held(acquire, release)

    def start_name_server(self, address: str, *flags: str) -> None:
        """Unless `flags` give it names, it answers at once that there is none, as for a stopped container."""
        self.start(
            *("dnsmasq", "--keep-in-foreground", "--conf-file=/dev/null", "--no-resolv", "--no-hosts"),
            *("--local=/#/", f"--listen-address={address}", "--bind-interfaces", "--user=root"),
            *("--log-facility=-", f"--pid-file=/run/dnsmasq-{address}.pid", *flags),
        )

    def start_docker(self) -> None:
        containerd = self.directory / "containerd.sock"
        self.start("containerd", "--config", "containerd.toml", "--log-level", "warn")
        until(containerd.exists, 120, "containerd listens")
        self.start(
            *("dockerd", "--host", self.variables["DOCKER_HOST"], "--config-file", "daemon.json"),
            *("--containerd", containerd, "--data-root", self.directory / "docker"),
            *("--cgroup-parent", f"/{self.control_group}", "--oom-score-adjust", "0"),
            *("--log-level", "warn"),
            *("--dns", NAME_SERVER, "--bip", "10.77.0.1/24"),
            *("--default-address-pool", "base=10.78.0.0/16,size=24"),
        )
        until(lambda: self.succeeds("docker version"), 120, "Docker answers", 0.2)

    def command(self, *words: object, inside: Path | None = None) -> list[str]:
        """The command line that runs a program in the namespaces, with nothing of this process's environment."""
        variables = (f"{name}={value}" for name, value in self.variables.items())
        enter = ("nsenter", "--target", self.first_process, *NAMESPACES)
        return [*enter, "env", "-i", "-C", str(inside or self.directory), *variables, *map(str, words)]

    def start(
        self, *words: object, inside: Path | None = None, stdin: int = subprocess.DEVNULL
    ) -> subprocess.Popen[bytes]:
        """Starts a program that runs until the engine ends. `log` has its output."""
        with self.log(str(words[0])).open("ab") as log:
            command = self.command(*words, inside=inside)
            self.daemons.append(
                subprocess.Popen(command, stdin=stdin, stdout=log, stderr=log, process_group=0)
            )
        return self.daemons[-1]

    def log(self, name: str) -> Path:
        return self.directory / "logs" / f"{name}.log"

    def run(
        self, script: str, code: int | None = 0, inside: Path | None = None, seconds: float = HANG_SECONDS
    ) -> Done:
        """Runs lines of shell, which must exit with `code`; None accepts any."""
        __tracebackhide__ = True
        command = self.command("timeout", seconds, "bash", "-eo", "pipefail", "-c", script, inside=inside)
        done = subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, text=True, check=False)
        said = done.stdout[-3000:] + done.stderr[-3000:]
        assert code in (None, done.returncode), f"{script.strip()}\nexited with {done.returncode}:\n{said}"
        return Done(script, done.returncode, done.stdout, done.stderr)

    def succeeds(self, script: str, inside: Path | None = None) -> bool:
        return self.run(script, code=None, inside=inside).returncode == 0

    def load(self, archive: Path) -> None:
        self.run(f"docker load --input {shlex.quote(str(archive))}")

    def save_logs(self) -> None:
        """Puts the containers' logs where the report of a failure finds them."""
        script = """for name in $(docker ps --all --format '{{.Names}}'); do
            docker logs $name >logs/$name.log 2>&1; done"""
        self.run(script, code=None)

    @contextlib.contextmanager
    def network(self) -> Iterator[None]:
        """Sockets that this thread opens in the block are in the engine's network."""
        with open("/proc/thread-self/ns/net", "rb") as before:
            enter_network(self.first_process)
            try:
                yield
            finally:
                assert ctypes.CDLL(None).setns(before.fileno(), CLONE_NEWNET) == 0, "the result of setns"
