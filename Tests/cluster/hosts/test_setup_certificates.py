"""The certificates of `daybook setup`: a shared name, an administrator's own files, and unused archives."""

import os
import shutil
import subprocess
import tarfile
from pathlib import Path

import pytest
from support.harness import BINARY, ROOT, require
from support.program import daybook

SHARED = "audit.example"


@pytest.fixture(autouse=True)
def desk(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    Path("etc").mkdir()
    daybook("setup", "--hosts", "a.example,b.example,c.example", "--shared-name", SHARED, "--out", "setup")


def renew():
    return daybook("tls", "renew", "--dir", "setup", "--within", "3650").stdout


def unpack(archive="setup/a.example.tar", code=0):
    return daybook("tls", "unpack", archive, "--dir", "etc", code=code).output


def pair(path):
    return [Path(f"{path}.{kind}").read_text() for kind in ("pem", "key")]


def install_own(authority="company", name="a.example"):
    if not Path(authority).exists():
        daybook("tls", "make-ca", "--dir", authority)
    daybook("tls", "issue", "--dir", authority, "--web", "--host", name)
    for kind in ("pem", "key"):
        shutil.move(f"{authority}/web-{name}.{kind}", f"etc/web.{kind}")
    return pair("etc/web")


def test_added_hosts_and_renewals_keep_the_shared_name():
    assert "off the cluster's hosts" in daybook("setup", "--add-host", "d.example", "--out", "setup").stdout
    renew()
    verify = [require("openssl"), "verify", "-trusted", "setup/ca.pem", "-verify_hostname"]
    for host in ("a.example", "d.example"):
        for name in (host, SHARED):
            subprocess.run([*verify, name, f"setup/{host}/web.pem"], check=True)


@pytest.mark.parametrize(("authority", "name"), [("company", "a.example"), ("setup", "more.example")])
def test_growth_and_renewal_keep_an_administrators_certificate(authority, name):
    own = install_own(authority, name)
    for _ in range(2):
        assert "kept etc/web.pem" in unpack()
        assert (pair("etc/web"), pair("etc/node")) == (own, pair("setup/a.example/node"))
        renew()


def test_another_authority_stays_but_a_former_clusters_is_replaced():
    daybook("setup", "--hosts", "a.example,b.example,c.example", "--out", "former")
    shutil.copy("former/ca.pem", "etc")
    assert "rename it" in unpack(code=4)
    assert os.listdir("etc") == ["ca.pem"]
    assert unpack("former/a.example.tar") + unpack() == ""
    assert pair("etc/web") == pair("setup/a.example/web")
    assert Path("etc/ca.pem").read_text() == Path("setup/ca.pem").read_text()


@pytest.mark.parametrize("has_unpack", [True, False])
def test_the_timer_renews_only_the_clusters_certificates(tmp_path, has_unpack):
    unpack()
    # This ssh runs the command here, for the first host alone.
    stubs = "systemctl() { :; };" + ("" if has_unpack else "daybook() { false; };")
    Path("ssh").write_text(f"""#!/bin/sh
        shift $(($# - 2)); [ "$1" = root@a.example ] || exit 0
        sh -c "{stubs} $(echo "$2" | sed s,/etc/daybook,etc,g)"
    """)
    Path("ssh").chmod(0o755)
    variables = {"PATH": f"{tmp_path}:{Path(BINARY).parent}:{os.environ['PATH']}", "DAYBOOK_WITHIN": "3650"}
    for has_own in (False, True):
        own = has_own and install_own()
        subprocess.run(["sh", Path(ROOT, "cluster/systemd/renew.sh"), "setup"], env=variables, timeout=120, check=True)
        assert pair("etc/web") == (own or pair("setup/a.example/web"))
        assert pair("etc/node") == pair("setup/a.example/node")


def test_renewals_keep_an_unused_first_archive_whole():
    with tarfile.open("setup/a.example.tar") as first:
        names = sorted(first.getnames())
    for _ in range(2):
        assert "setup/a.example.first.tar" in renew()
    unpack("setup/a.example.first.tar")
    assert sorted(os.listdir("etc")) == names
    assert pair("etc/node") == pair("setup/a.example/node")


def test_issuing_without_an_authority_names_the_command_that_makes_one():
    assert "tls make-ca" in daybook("tls", "issue", "--web", "--host", "a.example", code=4).stderr
