"""The package on other systems than the one that builds it."""

import re

import pytest
from support.booted import Network
from support.packaging import output
from support.three_hosts import ADDRESSES, DB1

# The libraries of Ubuntu 22.04. In 24.04 all are newer, and the renamed ones provide these names.
OLDEST = {
    "libc6": "2.35",
    "libcurl4": "7.81.0",
    "libgcc-s1": "12",
    "libssl3": "3.0.2",
    "libstdc++6": "12",
    "libzstd1": "1.4.8",
    "zlib1g": "1:1.2.11",
}


def test_the_dependencies_admit_ubuntu(packages):
    bounds = re.findall(r"(\S*lib\S+) \(>= (\S+)\)", output("dpkg-deb", "--field", packages.deb, "Depends"))
    assert "libzstd1" in dict(bounds)
    for name, bound in bounds:
        output("dpkg", "--compare-versions", OLDEST[name], "ge", bound)


@pytest.mark.long_only
@pytest.mark.usefixtures("base_system")
def test_it_installs_and_records_on_debian_13(packages, tmp_path):
    output("unshare", "--mount", "mmdebstrap", "--quiet", "--variant=apt", "--dpkgopt=force-unsafe-io",
           "--include=systemd-sysv,dbus,libcurl4t64,ca-certificates,tzdata", "trixie", tmp_path / "base")
    with Network(tmp_path / "base", tmp_path, ADDRESSES) as network:
        host = network.new_host(DB1)
        host.install(packages.deb)
        assert "Hello" in host.run("""systemctl enable --now daybook-serve
            daybook host invite
            daybook token create --application planox2 --out token
            daybook run --script Hello --token-file token -- true
            daybook replay""")
