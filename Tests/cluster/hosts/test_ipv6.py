"""IPv6: `*:PORT` with and without it, printed addresses, the hosts of `setup`, and a cluster on ::1.

Each test has a network namespace of its own, so that servers on every address reach no other host.
"""

import contextlib
import json
import socket
import ssl
import tarfile
from pathlib import Path

import pytest
from support.harness import until
from support.machine import finished, own_network, require_namespaces
from support.preload import build_library
from support.program import Daybook, daybook
from support.wire import event

PORT = 7400
KERNEL = Path("/proc/sys/net/ipv6")


@pytest.fixture(autouse=True)
def network():
    require_namespaces("--net")
    if not KERNEL.exists():
        pytest.skip("this kernel has no IPv6")
    with own_network():
        set_kernel("conf/all/disable_ipv6", 0)
        finished(["ip", "link", "set", "lo", "up"])
        yield


@pytest.fixture
def servers(network):
    with contextlib.ExitStack() as stack:
        yield stack


def set_kernel(name, value):
    (KERNEL / name).write_text(f"{value}\n")


def accepts(host, port=PORT):
    with contextlib.suppress(OSError), socket.create_connection((host, port), timeout=60):
        return True
    return False


@pytest.fixture
def serve(scratch, servers):
    """Starts `daybook serve` on a host, and waits for the line that has its address."""

    def start(host, *flags, environment=None):
        words = ("--data", scratch / "data", "--listen", f"{host}:{PORT}", "--insecure-plain-http", *flags)
        server = servers.enter_context(Daybook("serve", *words, environment=environment))
        until(lambda: "daybook serves" in server.said() or server.has_exited(), 60, "the server starts")
        assert not server.has_exited(), server.said()
        return server

    return start


def test_every_address_takes_both_families_and_logs_ipv4_clients_as_such(scratch, serve):
    set_kernel("bindv6only", 1)
    log = scratch / "access.log"
    serve("*", "--access-log", log)
    for host in ("127.0.0.1", "[::1]"):
        daybook("status", "--to", f"http://{host}:{PORT}", "--token-file", scratch / "data/admin-token")
    until(lambda: "127.0.0.1" in log.read_text() and "::1" in log.read_text(), 60, "both are logged")
    assert "ffff:" not in log.read_text()


def test_the_unspecified_ipv4_address_stays_ipv4(serve):
    set_kernel("bindv6only", 0)
    serve("0.0.0.0")
    assert (accepts("127.0.0.1"), accepts("::1")) == (True, False)


def test_every_address_works_on_a_kernel_without_ipv6(scratch, serve):
    serve("*", environment={**build_library(scratch), "FAILING_CALLS": "ipv6"})
    assert (accepts("127.0.0.1"), accepts("::1")) == (True, False)


def test_every_address_works_where_ipv6_is_switched_off(serve):
    set_kernel("conf/all/disable_ipv6", 1)
    serve("*")
    assert (accepts("127.0.0.1"), accepts("::1")) == (True, False)


@pytest.mark.parametrize(
    ("listen", "host"),
    [("[::1]", "[::1]"), ("[::]", "[::1]"), ("127.0.0.2", "127.0.0.2"), ("*", "127.0.0.1")],
    ids=["ipv6-loopback", "every-ipv6", "ipv4-loopback", "every-address"],
)
def test_serve_prints_an_address_at_which_it_can_be_reached(serve, listen, host):
    assert f"serves http://{host}:{PORT}," in serve(listen).said()
    assert accepts(host.strip("[]"))


def start_host(servers, archive):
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
        servers.enter_context(Daybook(name, "--config", settings))


def check_round_trip(folder, *client):
    """Waits for the cluster, records an event, and reads it."""
    until(lambda: daybook("replay", *client, code=None).returncode == 0, 120, "the cluster serves", 0.2)
    (folder / "event.json").write_text(json.dumps(event("over-ipv6", application="planox2")))
    daybook("append", folder / "event.json", *client)
    assert "over-ipv6" in daybook("replay", *client).stdout


def test_the_servers_of_a_host_that_setup_knows_by_name_take_ipv6(scratch, servers):
    out = scratch / "named"
    daybook("setup", "--hosts", "localhost,127.0.0.2,127.0.0.3", "--out", out)
    start_host(servers, out / "localhost.tar")
    until(lambda: accepts("127.0.0.1") and accepts("127.0.0.1", PORT + 1), 60, "both servers listen")
    assert accepts("::1", PORT + 1)
    with socket.create_connection(("::1", PORT), timeout=60) as plain:
        context = ssl.create_default_context(cafile=out / "ca.pem")
        context.wrap_socket(plain, server_hostname="localhost").close()


def test_three_hosts_of_setup_with_ipv6_addresses_serve(scratch, servers):
    out, hosts = scratch / "numbered", [f"fd00:da::{number}" for number in (1, 2, 3)]
    for host in hosts:
        finished(["ip", "address", "add", f"{host}/128", "dev", "lo", "nodad"])
    daybook("setup", "--hosts", f"{hosts[0]},[{hosts[1]}],{hosts[2]}", "--out", out)
    for archive in out.glob("*.tar"):
        start_host(servers, archive)
    to = ("--to", f"https://[{hosts[1]}]:{PORT}")
    check_round_trip(scratch, *to, "--ca", out / "ca.pem", "--token-file", out / "admin-token")


def test_a_cluster_on_ipv6_loopback_serves_without_certificates(scratch, servers):
    genesis, token = ("--genesis", scratch / "genesis"), scratch / "token"
    members = ",".join(f"{node}=[::1]:{PORT + node}" for node in (1, 2, 3))
    daybook("init", "cluster", *genesis, "--admin-token-file", token, "--members", members)
    for node in "123":
        daybook("init", "node", *genesis, "--node", node, "--data", scratch / node)
        servers.enter_context(Daybook("node", "--data", scratch / node))
    servers.enter_context(Daybook("gateway", *genesis, "--listen", f"[::1]:{PORT}"))
    check_round_trip(scratch, "--to", f"http://[::1]:{PORT}", "--token-file", token)
