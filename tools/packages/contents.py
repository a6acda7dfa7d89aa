"""What is in the packages, as lists that people and programs read, and their checksums."""

import hashlib
from pathlib import Path

from packages.failure import run
from packages.release import Release


def listed(package: Path, image: Path) -> list[str]:
    """Mode, owner, size, time and name of each file."""
    if package.suffix == ".deb":
        return run("dpkg-deb", "--contents", package, environment={"TZ": "UTC"}).splitlines()
    archive = image / "layer.tar" if package.suffix == ".tar" else package
    return run("tar", "--list", "--verbose", "--file", archive, environment={"TZ": "UTC"}).splitlines()


def write_contents(packages: list[Path], image: Path, release: Release, out: Path) -> Path:
    contents = out / f"daybook-{release.version}-contents.txt"
    lines = [f"Daybook {release.version}, commit {release.commit}"]
    for package in packages:
        lines += ["", f"{package.name}:", *listed(package, image)]
    status = (image / "root" / "var" / "lib" / "dpkg" / "status").read_text().splitlines()
    fields = [line.split(": ")[1] for line in status if line.startswith(("Package: ", "Version: "))]
    lines += ["", "Packages of Debian in the image:"]
    lines += [f"{name} {version}" for name, version in zip(fields[::2], fields[1::2], strict=True)]
    contents.write_text("\n".join(lines) + "\n")
    return contents


def write_sums(files: list[Path], out: Path) -> Path:
    """To be checked by `sha256sum --check SHA256SUMS`."""
    sums = out / "SHA256SUMS"
    sums.write_text(
        "".join(f"{hashlib.sha256(file.read_bytes()).hexdigest()}  {file.name}\n" for file in files)
    )
    return sums
