"""Systems that have only what a package asks for, and deliveries from them. Needs root."""

import contextlib
import os
import shutil
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from pathlib import Path

from support.harness import ROOT, is_ready, until
from support.machine import Service
from support.outbound import Certificate, Endpoint, Sender
from support.ports import allocate

sys.path.append(os.path.join(ROOT, "tools"))
from packages import image

USER = 7400


@contextlib.contextmanager
def delivering(
    root: Path, scratch: Path, variables: dict[str, str], *flags: str
) -> Iterator[tuple[Sender, Endpoint]]:
    """`daybook serve` in `root` with one sink, whose authority is among those of that system."""
    work = Path(tempfile.mkdtemp(dir=scratch))
    authority = Certificate.make(work, "authority")
    bundle, port = root / image.AUTHORITIES, allocate(1)
    links = [path for path in (bundle, *bundle.parents) if root in path.parents and path.is_symlink()]
    assert links == [], f"{bundle} may lead out of the system"
    public = bundle.read_text()
    assert public.count("BEGIN CERTIFICATE") > 100, "the system lacks the public authorities"
    bundle.write_text(public + authority.pem.read_text())
    subject = subprocess.check_output(["openssl", "x509", "-noout", "-hash", "-in", authority.pem], text=True)
    hashed = Path(shutil.copy(authority.pem, bundle.with_name(f"{subject.strip()}.0")))
    sender = Sender(port, root / "delivery" / "data", root / "delivery" / "secrets")
    sender.secrets.mkdir(parents=True)
    (sender.secrets / "hook").touch()
    os.chown(root / "delivery", USER, USER)
    command = ["/usr/bin/daybook", "serve", "--data", "/delivery/data", "--listen", f"127.0.0.1:{port}"]
    command += ["--sink-secrets", "/delivery/secrets", "--sink-allow", "127.0.0.1", *flags]
    try:
        with (
            Endpoint(Certificate.make(work, "server", authority, "IP:127.0.0.1").context()) as receiver,
            Service(str(root), f"{USER}:{USER}", command, variables),
        ):
            until(lambda: is_ready(port), 60, "the service is ready")
            sender.create("hook", receiver.url())
            yield sender, receiver
    finally:
        bundle.write_text(public)
        hashed.unlink()
        shutil.rmtree(root / "delivery")


def check_delivery(root: Path, scratch: Path, variables: dict[str, str] | None = None) -> None:
    with delivering(root, scratch, variables or {}) as (sender, receiver):
        sender.succeed("sink", "test", "hook")
        receiver.wait_for(sender.append("packaged"))


def add(root: Path, libraries: list[str], others: list[str], scratch: Path) -> None:
    """Unpacks Debian's packages without their scripts: `libraries` with all that they need, `others` alone."""
    work = Path(tempfile.mkdtemp(dir=scratch)) / "download"
    work.mkdir()
    for package in image.download([*image.with_dependencies(libraries), *others], work):
        # A running program has some of them mapped.
        if not (marker := root / f"{package.name}.unpacked").exists():
            subprocess.run(["dpkg-deb", "--extract", package, root], check=True)
            marker.touch()
    if "ca-certificates" in others:
        image.write_authorities(root)
