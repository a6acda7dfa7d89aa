"""A stand-in for the Dockerfile's base, swift:6.3-bookworm: Debian 12, this machine's toolchain, and a mirror."""

import re
import shlex
import shutil
from pathlib import Path

from packages import image
from packages.dockerfile import DOCKERFILE

from support.engine import Engine
from support.harness import ROOT, require
from support.packaging import output

# What the official image of Swift 6.2 for Debian 12 installs, by its Dockerfile in swiftlang/swift-docker.
INSTALLED = (
    *("binutils", "gcc", "git", "libcurl4-openssl-dev", "libedit-dev", "libicu-dev", "libncurses-dev"),
    *(
        "libpython3-dev",
        "libsqlite3-dev",
        "libstdc++-12-dev",
        "libxml2-dev",
        "pkg-config",
        "tzdata",
        "uuid-dev",
    ),
)
# Large parts of the toolchain that no build uses.
UNUSED = ("*lldb*", "*sourcekit*", "clangd", "docc", "embedded")
RECIPE = f"""FROM localhost/debian
ADD toolchain.tar /opt/swift/usr/
ENV PATH=/opt/swift/usr/bin:/usr/sbin:/usr/bin:/sbin:/bin
COPY mirror /mirror
RUN echo 'deb [trusted=yes] file:/mirror ./' >/etc/apt/sources.list && apt-get update \\
    && DEBIAN_FRONTEND=noninteractive apt-get install --yes --no-install-recommends {" ".join(INSTALLED)} \\
    && rm -r /var/lib/apt/lists/*
"""


def write_mirror(mirror: Path, work: Path) -> None:
    """Has only what the base and the Dockerfile ask for, with its dependencies."""
    text = DOCKERFILE.read_text().replace("\\\n", " ")
    asked = re.search(r"--no-install-recommends (.*)", text)[1].split()
    names = image.with_dependencies([*INSTALLED, *asked, *image.MORE_PACKAGES])
    mirror.mkdir()
    for package in image.download(names, work):
        # apt would read the escaped colon of an epoch as part of a URL.
        shutil.copy(package, mirror / package.name.replace("%3a", "-"))
    output("sh", "-c", 'cd "$0" && dpkg-scanpackages . >Packages', mirror)


def add_base(engine: Engine, directory: Path) -> None:
    """Gives the stand-in the real base's name, so that commands need no change."""
    require("mmdebstrap")
    context, work = directory / "context", directory / "download"
    for path in (context, work):
        path.mkdir(parents=True)
    write_mirror(context / "mirror", work)
    toolchain = Path(require("swiftc")).resolve().parent.parent
    unused = (f"--exclude={pattern}" for pattern in UNUSED)
    output("tar", "--create", "--file", context / "toolchain.tar", *unused, "--directory", toolchain, ".")
    (context / "Dockerfile").write_text(RECIPE)
    debian = shlex.quote(output(Path(ROOT, "tools", "base-system")))
    name = re.search(r"(?m)^ARG BASE=(.*)", DOCKERFILE.read_text())[1]
    script = (
        f"tar --create --directory {debian} . | docker import - localhost/debian && docker build -t {name} ."
    )
    engine.run(script, inside=context, seconds=3_600)
    shutil.rmtree(directory)
