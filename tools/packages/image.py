"""The image for containers: the program and the packages of Debian that it needs, without a shell.

tools/package packs it. The Dockerfile runs `python3 -m packages.image PROGRAM ROOT`, which lays out the same files.
"""

import json
import os
import shutil
import sys
import tempfile
import time
from pathlib import Path

from packages import dockerfile
from packages.archive import MODE, tar
from packages.failure import Failure, run
from packages.release import ROOT, Release
from packages.tree import put_program

# Beside the libraries: /etc/os-release, without which scanners skip the packages, the authorities that
# certify mail servers and sinks, and time zones. Only their scripts need what they depend on.
MORE_PACKAGES = ["base-files", "ca-certificates", "tzdata"]
# With a host, so that every engine gives it the same name and none looks for it in a public registry.
NAME = "localhost/daybook:latest"
CACHE = ROOT / ".build" / "debian"
DATA = "var/lib/daybook"
# These belong to the image's user. A new volume takes the owner of the directory that it covers.
OWNED = ["etc/daybook", "run/daybook-serve", "var/backups/daybook", DATA]
AUTHORITIES = "etc/ssl/certs/ca-certificates.crt"


def libraries(program: Path, work: Path) -> list[str]:
    """The packages that have the program's libraries: those that it is linked with, and the one it loads."""
    # dpkg-shlibdeps insists on this file.
    (work / "debian").mkdir()
    (work / "debian" / "control").touch()
    listed = run("dpkg-shlibdeps", "-O", program, inside=work).partition("shlibs:Depends=")[2]
    return [dependency.split()[0] for dependency in listed.split(", ")] + ["libcurl4"]


def with_dependencies(names: list[str]) -> list[str]:
    """What apt would install for these packages on an empty system."""
    empty = ("-o", "Dir::State::status=/dev/null", "-o", "Dir::Cache::pkgcache=")
    try:
        plan = run("apt-get", "install", "--simulate", "--no-install-recommends", *empty, *names)
    except Failure as error:
        raise Failure(f"the image needs packages of Debian: run `apt-get update` first. {error}") from None
    return sorted(line.split()[1] for line in plan.splitlines() if line.startswith("Inst "))


def download(names: list[str], work: Path) -> list[Path]:
    """Debian's newest packages for this system, verified by apt and kept for the next run."""
    CACHE.mkdir(parents=True, exist_ok=True)
    # apt leaves out files that the current directory has already, hence another directory.
    try:
        listed = run("apt-get", "download", "--print-uris", *names, inside=work).splitlines()
    except Failure as error:
        raise Failure(f"the image needs packages of Debian: run `apt-get update` first. {error}") from None
    packages = sorted(CACHE / line.split()[1] for line in listed)
    if not all(package.exists() for package in packages):
        run("apt-get", "download", *names, inside=work)
        for package in packages:
            # Renamed when complete, because other runs use the same directory.
            copy = shutil.copy(work / package.name, CACHE / f"{work.parent.name}-{package.name}")
            Path(copy).replace(package)
    return packages


def unpack(packages: list[Path], root: Path) -> None:
    """Debian's files without its scripts, and the list by which scanners know their versions."""
    status = root / "var" / "lib" / "dpkg" / "status"
    status.parent.mkdir(parents=True)
    with status.open("w") as file:
        for package in packages:
            run("dpkg-deb", "--extract", package, root)
            file.write(run("dpkg-deb", "--field", package) + "Status: install ok installed\n\n")
    for name in ("man", "lintian"):
        shutil.rmtree(root / "usr" / "share" / name, ignore_errors=True)


def write_authorities(root: Path) -> None:
    """What the script of ca-certificates would write. This machine may trust further authorities."""
    certificates = sorted((root / "usr" / "share" / "ca-certificates").rglob("*.crt"))
    (root / AUTHORITIES).parent.mkdir(parents=True, exist_ok=True)
    (root / AUTHORITIES).write_text("".join(file.read_text() for file in certificates))


def make_root(program: Path, work: Path, root: Path) -> None:
    """All files but the directories in `OWNED`. `program` is stripped already."""
    unpack(download([*with_dependencies(libraries(program, work)), *MORE_PACKAGES], work), root)
    (root / "usr" / "bin").mkdir(parents=True, exist_ok=True)
    shutil.copy(program, root / "usr" / "bin" / "daybook")
    write_authorities(root)
    user = dockerfile.user()
    (root / "etc" / "passwd").write_text(f"daybook:x:{user}:{user}::/{DATA}:/usr/sbin/nologin\n")
    (root / "etc" / "group").write_text(f"daybook:x:{user}:\n")


def write_layer(root: Path, work: Path, release: Release, layer: Path) -> None:
    """Owners are set in the archive, so this needs no root."""
    tar(layer, release, root, *sorted(path.name for path in root.iterdir() if path.name != "tmp"))
    # The demo keeps its data there.
    tar(layer, release, root, "tmp", mode="1777")
    for name in OWNED:
        (work / "owned" / name).mkdir(parents=True)
    tar(layer, release, work / "owned", *OWNED, owner=dockerfile.user())


def describe(image: str, release: Release) -> None:
    """How the image is run."""
    created = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(release.epoch))
    labels = {"version": release.version, "revision": release.commit}
    run(
        *("umoci", "config", "--image", image, "--no-history", "--created", created),
        *("--os", "linux", "--architecture", release.architecture),
        *(f"--config.{field}={value}" for field, value in dockerfile.settings()),
        *(
            word
            for name, value in labels.items()
            for word in ("--config.label", f"org.opencontainers.image.{name}={value}")
        ),
    )


def name_for_engines(layout: Path) -> None:
    """Docker's classic store reads manifest.json; containerd and podman read the index."""
    index = json.loads((layout / "index.json").read_text())
    (entry,) = index["manifests"]
    entry["annotations"]["io.containerd.image.name"] = NAME
    (layout / "index.json").write_text(json.dumps(index) + "\n")

    def blob(descriptor: dict[str, str]) -> str:
        return "blobs/" + descriptor["digest"].replace(":", "/")

    manifest = json.loads((layout / blob(entry)).read_text())
    layers = [blob(layer) for layer in manifest["layers"]]
    image = {"Config": blob(manifest["config"]), "RepoTags": [NAME], "Layers": layers}
    (layout / "manifest.json").write_text(json.dumps([image]) + "\n")


def write_image(tree: Path, work: Path, release: Release, out: Path) -> Path:
    """An archive with the layout of the Open Container Initiative, which Docker loads too."""
    make_root(tree / "bin" / "daybook", work, work / "root")
    layer, layout = work / "layer.tar", work / "layout"
    write_layer(work / "root", work, release, layer)
    image = f"{layout}:daybook"
    run("umoci", "init", "--layout", layout)
    run("umoci", "new", "--image", image)
    run("umoci", "raw", "add-layer", "--no-history", "--image", image, layer)
    describe(image, release)
    run("umoci", "gc", "--layout", layout)
    name_for_engines(layout)
    archive = out / f"daybook-{release.version}-image-{release.architecture}.tar"
    archive.unlink(missing_ok=True)
    tar(archive, release, layout, *sorted(path.name for path in layout.iterdir()))
    return archive


def lay_out(binary: Path, root: Path) -> None:
    """The files, owners and modes of `write_layer`, for the Dockerfile's last stage to copy. Needs root."""
    os.umask(0o022)
    with tempfile.TemporaryDirectory() as work:
        put_program(binary, Path(work, "daybook"))
        make_root(Path(work, "daybook"), Path(work), root)
    run("chown", "--recursive", "--no-dereference", "0:0", root)
    run("chmod", "--recursive", MODE, root)
    (root / "tmp").chmod(0o1777)
    for name in OWNED:
        (root / name).mkdir()
        os.chown(root / name, dockerfile.user(), dockerfile.user())


if __name__ == "__main__":
    try:
        lay_out(Path(sys.argv[1]), Path(sys.argv[2]))
    except Failure as error:
        sys.exit(str(error))
