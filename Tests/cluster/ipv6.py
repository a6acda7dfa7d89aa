#!/usr/bin/env python3
"""IPv6: `*:PORT` with and without it, printed addresses, the hosts of `setup`, and a cluster on ::1.

It runs in a network namespace of its own, so that servers on every address reach no other host.
"""

import contextlib
import json
import socket
import ssl
import subprocess
import sys
import tarfile
import tempfile
from collections.abc import Iterator
from pathlib import Path

from support.harness import BINARY, Daybook, Suite, until
from support.machine import finished, own_network
from support.preload import build_library
from support.wire import equal, event, holds

PORT = 7400
ANY = ("--listen", f"*:{PORT}", "--insecure-plain-http")


def set_kernel(name: str, value: int) -> None:
    Path("/proc/sys/net/ipv6", name).write_text(f"{value}\n")


def accepts(host: str, port: int = PORT) -> bool:
    with contextlib.suppress(OSError), socket.create_connection((host, port), timeout=60):
        return True
    return False


def daybook(*words: str | Path) -> subprocess.CompletedProcess[str]:
    return subprocess.run([BINARY, *words], capture_output=True, text=True, timeout=180, check=False)


def succeeds(*words: str | Path) -> str:
    done = daybook(*words)
    equal(done.returncode, 0, f"the exit code of {words}: {done.stdout}{done.stderr}")
    return done.stdout


@contextlib.contextmanager
def serving(folder: Path, *flags: str, environment: dict[str, str] | None = None) -> Iterator[Daybook]:
    with Daybook("serve", "--data", str(folder / "data"), *flags, environment=environment) as server:
        until(lambda: "daybook serves" in server.said() or server.process.poll() is not None, 60, "a start")
        equal(server.process.poll(), None, f"the exit code: {server.said()}")
        yield server


def every_address(suite: Suite, folder: Path) -> None:
    with suite.check("*:PORT takes both families, also with bindv6only, and logs IPv4 clients as such"):
        set_kernel("bindv6only", 1)
        log = folder / "access.log"
        with serving(folder, *ANY, "--access-log", str(log)):
            for host in ("127.0.0.1", "[::1]"):
                succeeds(
                    "status", "--to", f"http://{host}:{PORT}", "--token-file", folder / "data/admin-token"
                )
            until(lambda: "127.0.0.1" in log.read_text() and "::1" in log.read_text(), 60, "both are logged")
            holds("ffff:" not in log.read_text(), log.read_text())
    set_kernel("bindv6only", 0)
    with suite.check("0.0.0.0 stays IPv4"), serving(folder, "--listen", f"0.0.0.0:{PORT}", ANY[2]):
        equal((accepts("127.0.0.1"), accepts("::1")), (True, False), "who connects")
    with (
        suite.check("*:PORT works on a kernel without IPv6"),
        serving(folder, *ANY, environment={**build_library(folder), "FAILING_CALLS": "ipv6"}),
    ):
        equal((accepts("127.0.0.1"), accepts("::1")), (True, False), "who connects")
    set_kernel("conf/all/disable_ipv6", 1)
    with suite.check("*:PORT works where IPv6 is switched off"), serving(folder, *ANY):
        equal((accepts("127.0.0.1"), accepts("::1")), (True, False), "who connects")
    set_kernel("conf/all/disable_ipv6", 0)
    with suite.check("serve prints an address at which it can be reached"):
        for listen, host in (("[::1]", "[::1]"), ("[::]", "[::1]"), ("127.0.0.2",) * 2, ("*", "127.0.0.1")):
            with serving(folder, "--listen", f"{listen}:{PORT}", ANY[2]) as server:
                holds(f"serves http://{host}:{PORT}," in server.said(), server.said())
                holds(accepts(host.strip("[]")), f"{host} refuses")


def start_host(stack: contextlib.ExitStack, archive: Path) -> None:
    """Starts a node and a gateway by the settings in a host's archive."""
    root = archive.with_suffix(".root")
    with tarfile.open(archive) as files:
        root.mkdir()
        for member in files:
            (root / member.name).touch(0o600)
            (root / member.name).write_bytes(files.extractfile(member).read())
    for name in ("node", "gateway"):
        settings = root / f"{name}.conf"
        text = settings.read_text().replace("/etc/daybook", str(root))
        settings.write_text(text.replace("/var/lib/daybook", str(root)))
        stack.enter_context(Daybook(name, "--config", str(settings)))


def round_trip(folder: Path, *client: str | Path) -> None:
    """Waits for the cluster, records an event, and reads it."""
    until(lambda: daybook("replay", *client).returncode == 0, 120, "the cluster serves", 0.2)
    (folder / "event.json").write_text(json.dumps(event("over-ipv6", application="planox2")))
    succeeds("append", folder / "event.json", *client)
    holds("over-ipv6" in succeeds("replay", *client), "the event is missing")


def clusters(suite: Suite, folder: Path) -> None:
    with (
        suite.check("the servers of a host that `setup` knows by name take IPv6"),
        contextlib.ExitStack() as stack,
    ):
        out = folder / "named"
        succeeds("setup", "--hosts", "localhost,127.0.0.2,127.0.0.3", "--out", out)
        start_host(stack, out / "localhost.tar")
        until(lambda: accepts("127.0.0.1") and accepts("127.0.0.1", PORT + 1), 60, "both servers listen")
        holds(accepts("::1", PORT + 1), "the node refuses IPv6")
        with socket.create_connection(("::1", PORT), timeout=60) as plain:
            context = ssl.create_default_context(cafile=out / "ca.pem")
            context.wrap_socket(plain, server_hostname="localhost").close()
    with suite.check("three hosts of `setup` with IPv6 addresses serve"), contextlib.ExitStack() as stack:
        out, hosts = folder / "numbered", [f"fd00:da::{number}" for number in (1, 2, 3)]
        for host in hosts:
            finished(["ip", "address", "add", f"{host}/128", "dev", "lo", "nodad"])
        succeeds("setup", "--hosts", f"{hosts[0]},[{hosts[1]}],{hosts[2]}", "--out", out)
        for archive in out.glob("*.tar"):
            start_host(stack, archive)
        to = ("--to", f"https://[{hosts[1]}]:{PORT}")
        round_trip(folder, *to, "--ca", out / "ca.pem", "--token-file", out / "admin-token")
    with suite.check("a cluster on ::1 serves without certificates"), contextlib.ExitStack() as stack:
        genesis, token = ("--genesis", str(folder / "genesis")), folder / "token"
        members = ",".join(f"{node}=[::1]:{PORT + node}" for node in (1, 2, 3))
        succeeds("init", "cluster", *genesis, "--admin-token-file", token, "--members", members)
        for node in "123":
            succeeds("init", "node", *genesis, "--node", node, "--data", folder / node)
            stack.enter_context(Daybook("node", "--data", str(folder / node)))
        stack.enter_context(Daybook("gateway", *genesis, "--listen", f"[::1]:{PORT}"))
        round_trip(folder, "--to", f"http://[::1]:{PORT}", "--token-file", token)


def main() -> int:
    suite = Suite()
    if subprocess.run(["unshare", "--net", "true"], capture_output=True, check=False).returncode != 0:
        suite.skip("IPv6", "this user may not create network namespaces")
    elif not Path("/proc/sys/net/ipv6").exists():
        suite.skip("IPv6", "this kernel has none")
    else:
        with own_network(), tempfile.TemporaryDirectory(prefix="daybook-") as name:
            set_kernel("conf/all/disable_ipv6", 0)
            finished(["ip", "link", "set", "lo", "up"])
            every_address(suite, Path(name))
            clusters(suite, Path(name))
    return suite.finish()


if __name__ == "__main__":
    sys.exit(main())
