"""`daybook setup --add-host`: from `daybook serve` to three hosts, a further host, and its renewals."""

import functools
import json
import os
import re
import subprocess
import tarfile
from pathlib import Path

import pytest
from support.guides import guide, replaced
from support.harness import BINARY, ROOT, is_ready, until
from support.loopback_site import Site
from support.ports import allocate
from support.program import Daybook, daybook
from support.wire import event

HOSTS = {f"db{node}.example.com": f"127.0.0.{node}" for node in (1, 2, 3, 4)}


def adapted(block, site):
    """The block's commands, one by one, for an operator at host 1."""
    host = site.host("127.0.0.1")
    script = block.replace("\\\n", "").replace("db$node.example.com", "127.0.0.$node")
    script = script.replace(":7401", f":{site.port + 1}").replace("--node 1", f"--node 1 --port {site.port}")
    # `ssh` finds the other hosts' directories by itself.
    return [
        command
        if "ssh " in command
        else f"export HOST_ROOT={host}\n" + re.sub(r"/(etc|var/lib)/daybook", rf"{host}\g<0>", command)
        for command in re.split(r"\n(?! |done)", script.strip())
    ]


def eventually(site, script):
    """Repeats a command until it succeeds."""
    attempts = []

    def succeeds():
        attempts.append(site.attempt(script))
        return attempts[-1].returncode == 0

    try:
        until(succeeds, 120, script, 0.2)
    except AssertionError as error:
        raise AssertionError(f"{error}: {attempts[-1].stdout}") from None


def follow(site, block):
    """Runs a block of the guide, and repeats changes of members as it says. Returns the other output."""
    variables, output = "", ""
    for command in adapted(block, site):
        if "export DAYBOOK_TO" in command:
            variables = f"{command}\n"
        elif "\ndaybook member" in command:
            eventually(site, variables + command)
        else:
            output += site.run(variables + command)
    return output


def write_event(site, name):
    path = site.root / f"{name}.json"
    path.write_text(json.dumps(event(name, application="planox2")))
    return path


def serve_one_event(site):
    data, address = site.host("127.0.0.1") / "var/lib/daybook", f"127.0.0.1:{site.port}"
    files = ("--genesis", data / "genesis", "--admin-token-file", data / "admin-token")
    # Nothing listens where this genesis says that the node is.
    daybook("init", "cluster", *files, "--members", f"1=127.0.0.1:{site.port + 2}")
    daybook("init", "node", "--genesis", data / "genesis", "--node", "1", "--data", data / "node")
    with Daybook("serve", "--data", data, "--listen", address):
        until(lambda: is_ready(site.port), 120, "the server is ready")
        to, token = ("--to", f"http://{address}"), site.desk / "app-token"
        administrator = (*to, "--token-file", data / "admin-token")
        daybook("token", "create", "--application", "planox2", "--out", token, *administrator)
        daybook("append", write_event(site, "before"), *to, "--token-file", token)


def at_host(node, command):
    """A command line for this host's gateway."""
    variables = f"DAYBOOK_TO=https://db{node}.example.com:7400 DAYBOOK_CA=setup/ca.pem"
    return f"{variables} DAYBOOK_TOKEN_FILE=setup/admin-token daybook {command}"


def until_voters(site, expected):
    def voters():
        done = site.attempt(at_host(expected[-1], "member list --json") + " 2>/dev/null")
        members = json.loads(done.stdout)["members"] if done.returncode == 0 else []
        return [member["id"] for member in members if member["member"] == "voter" and member["reachable"]]

    until(lambda: voters() == expected, 60, f"the voters are {expected}", 0.2)


class TestGrowth:
    @pytest.fixture(scope="class")
    @classmethod
    def site(cls, scratch):
        site = Site(scratch, allocate(3), {}, HOSTS)
        with site.servers:
            yield site

    def test_one_host_becomes_three_and_the_other_two_serve_its_events(self, site):
        serve_one_event(site)
        follow(site, guide("make-ca --dir setup"))
        follow(site, guide("disable --now daybook-serve"))
        until_voters(site, [1, 2, 3])
        site.stop_servers("127.0.0.1")
        eventually(site, at_host(2, f"append {write_event(site, 'after')} --token-file app-token"))
        eventually(site, at_host(3, "replay > rows"))
        names = [json.loads(line)["unique_id"] for line in (site.desk / "rows").read_text().splitlines()]
        assert names == ["before", "after"]
        first, third = (site.host(f"127.0.0.{node}") / "var/lib/daybook/node/tlog-key" for node in (1, 3))
        assert third.read_text() == first.read_text()

    def test_a_host_with_a_new_name_gets_the_next_number_and_replaces_the_lost_one(self, site):
        eventually(site, at_host(2, "member remove 1"))
        output = follow(site, replaced(guide("--add-host db4"), {"db1": "db2"}))
        assert f"member add 4 --address 127.0.0.4:{site.port + 1}" in output
        until_voters(site, [2, 3, 4])


@pytest.fixture(scope="class")
def run_setup(scratch):
    """Runs `daybook setup` on the directory `out`. It only writes files."""
    return functools.partial(daybook, "setup", "--out", "out", cwd=scratch)


REFUSALS = {
    "known-host": ("--add-host e.example,a.example", "already exists"),
    "taken-number": ("--add-host e.example --node 2", "node 2 is on b.example"),
    "last-number": ("--add-host e.example,f.example --node 4294967295", "no node number left"),
    "path": ("--add-host ../e", "is not a valid host name"),
    "no-host": ("--add-host ,", "takes 1 to"),
    "with-founders": ("--add-host e.example --hosts a,b,c", "--hosts"),
    "missing-directory": ("--add-host e.example --out missing", "missing/genesis is missing"),
}


class TestFiles:
    def test_an_added_host_has_the_ports_of_the_founders_and_gets_renewals(self, scratch, run_setup):
        run_setup("--hosts", "a.example,b.example,c.example", "--port", "8400")
        assert (
            "member add 4 --address d.example:8401"
            in run_setup("--add-host", "D.example", "--days", "20").stdout
        )
        with (
            tarfile.open(scratch / "out/a.example.tar") as founder,
            tarfile.open(scratch / "out/d.example.tar") as added,
        ):
            assert sorted(added.getnames()) == sorted(founder.getnames())
        programs = scratch / "bin"
        programs.mkdir()
        (programs / "daybook").symlink_to(BINARY)
        # Keeps the archive under the name of its destination.
        (programs / "ssh").write_text('#!/bin/sh\nshift $(($# - 2))\ncat > "$1"\n')
        (programs / "ssh").chmod(0o755)
        variables = {**os.environ, "PATH": f"{programs}:{os.environ['PATH']}"}
        script = Path(ROOT, "cluster", "systemd", "renew.sh")
        subprocess.run(["sh", script, "out"], cwd=scratch, env=variables, timeout=120, check=True)
        assert [path.name for path in scratch.glob("root@*")] == ["root@d.example"]
        with tarfile.open(scratch / "root@d.example") as renewal:
            assert "node.pem" in renewal.getnames() and "founding" not in renewal.getnames()

    @pytest.mark.parametrize(("flags", "reason"), REFUSALS.values(), ids=REFUSALS)
    def test_a_host_that_cannot_be_added_is_refused_and_nothing_is_written(
        self, scratch, run_setup, flags, reason
    ):
        before = sorted(scratch.rglob("*"))
        assert reason in run_setup(*flags.split(), code=2).stderr
        assert sorted(scratch.rglob("*")) == before


def gateway_settings(archive):
    with tarfile.open(archive) as files:
        return files.extractfile("gateway.conf").read().decode()


def test_port_does_not_change_the_addresses_of_the_founders(scratch, run_setup):
    run_setup("--hosts", "a.example,b.example,c.example")
    run_setup("--add-host", "d.example", "--port", "9400")
    settings = gateway_settings(scratch / "out/d.example.tar")
    assert ":9400" in settings and "DAYBOOK_NODES" not in settings


def test_hosts_that_were_added_keep_their_ports(scratch, run_setup):
    out = scratch / "out"
    daybook("tls", "make-ca", "--dir", out)
    genesis = ("--genesis", out / "genesis", "--admin-token-file", out / "admin-token")
    daybook("init", "cluster", *genesis, "--members", "1=127.0.0.1:7401")
    run_setup("--add-host", "a.example", "--node", "1", "--port", "8400")
    run_setup("--add-host", "b.example", "--port", "9400")
    run_setup("--add-host", "c.example")
    settings = gateway_settings(out / "c.example.tar")
    assert "DAYBOOK_NODES=1=a.example:8401,2=b.example:9401,3=c.example:8401\n" in settings
    (out / "b.example/port").write_text("65535\n")
    assert "b.example/port must hold" in run_setup("--add-host", "d.example", code=2).stderr
