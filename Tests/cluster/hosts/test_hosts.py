"""Ordinary hosts: an older glibc, a container's first process, file systems, low ports, closed homes."""

import os
import re
import signal
import subprocess
from pathlib import Path

import pytest
from support.guides import guide
from support.harness import BINARY, ROOT, require, until
from support.machine import require_namespaces
from support.program import Daybook, daybook
from support.wire import Connection, bearer, event

RENEW = Path(ROOT, "cluster", "systemd", "renew.sh")
HOSTS = ("--hosts", "127.0.0.1,127.0.0.2,127.0.0.3")


def run(*words, cwd=None):
    environment = {**os.environ, "PATH": f"{Path(BINARY).parent}:{os.environ['PATH']}"}
    return subprocess.run(words, capture_output=True, text=True, cwd=cwd, env=environment, check=False)


def test_the_program_needs_no_symbol_of_a_glibc_after_2_34():
    symbols = re.findall(r"\(GLIBC_2\.(\d+)[.\d]*\) +(\w+)", run(require("objdump"), "-T", BINARY).stdout)
    assert symbols, "objdump lists no symbols"
    assert [name for minor, name in symbols if int(minor) > 34] == []


def test_head_of_a_replay_claims_no_length_and_leaves_the_connection_usable(server):
    server.append([event("first", application="planox2")])
    headers = bearer(server.admin_token)
    with Connection(server.port) as connection:
        for target in ("/v1/events", "/v1/events?follow=true"):
            response = connection.ask("HEAD", target, headers=headers)
            assert (response.status, response.header("content-length")) == (200, None), target
        assert b"first" in connection.ask("GET", "/v1/events", headers=headers).body


def test_a_client_that_is_process_1_ends_at_sigterm(server):
    require_namespaces("--pid", "--fork")
    server.append([event("first", application="planox2")])
    words = ("--pid", "--fork", "--kill-child", BINARY, "replay", "--follow")
    with Daybook(*words, environment=server.client_variables(), binary="unshare") as client:
        try:
            until(lambda: "first" in client.said(), 60, "the client follows")
            os.kill(int(run("pgrep", "--parent", str(client.pid)).stdout), signal.SIGTERM)
            assert client.wait(60) == 128 + signal.SIGTERM
        finally:
            client.process.kill()


def test_doctor_names_the_file_system_of_a_directory(server):
    data = server.data()
    magic = run("stat", "--file-system", "--format=%t", data).stdout.strip()
    name = run(require("findmnt"), "--noheadings", "--output=FSTYPE", "--target", data).stdout.split()[-1]
    said = daybook("doctor", data, code=None).stdout
    found = re.search(r"file\s+system\s+(\w+)", said)
    assert found and found[1] in (name.partition(".")[0], f"0x{magic}", "ext4" * (magic == "ef53")), said


def test_setup_says_what_a_port_below_1024_needs(scratch):
    for words in ((*HOSTS, "--port", "443"), ("--add-host", "127.0.0.4")):
        assert (
            "/usr/share/daybook/low-ports.conf" in daybook("setup", *words, "--out", scratch / "low").stderr
        )
    assert daybook("setup", *HOSTS, "--port", "1024", "--out", scratch / "high").stderr == ""


def test_the_renewal_service_explains_a_closed_home_and_reads_the_directory_of_the_guide(scratch):
    powerless = (require("setpriv"), "--bounding-set=-all", "--inh-caps=-all")
    if os.geteuid() != 0 or run(*powerless, "true").returncode != 0:
        pytest.skip("this user may not drop capabilities")
    home = scratch / "home"
    for directory in (home, scratch / "srv", scratch / "etc" / "daybook"):
        directory.mkdir(mode=0o750, parents=True)
    daybook("setup", *HOSTS, "--out", home / "setup")
    subprocess.run(["chown", "-R", "nobody", home], check=True)
    done = run(*powerless, "sh", RENEW, home / "setup")
    assert done.returncode != 0 and "/srv/daybook-setup" in done.stderr, done.stderr
    steps = re.sub(r"(?m)^systemctl .*", "", guide("daybook-renew.timer"))
    done = run("sh", "-ec", re.sub(r"/(srv|etc)/", rf"{scratch}/\1/", steps), cwd=home)
    assert done.returncode == 0, f"the guide's commands: {done.stderr}"
    directory = (scratch / "etc/daybook/renew.conf").read_text().strip().partition("=")[2]
    done = run(*powerless, "sh", RENEW, directory)
    assert done.returncode == 0, f"the renewal: {done.stderr}"
    assert (home / "setup" / "ca.pem").exists(), "the guide's other commands lost setup/"
