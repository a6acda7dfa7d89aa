"""The image for containers: the program and the packages of Debian that it needs, without a shell."""

import json
import shutil
import time
from pathlib import Path

from packages.archive import tar
from packages.failure import Failure, run
from packages.release import ROOT, Release

# Beside the libraries: /etc/os-release, without which scanners skip the packages, the authorities that
# certify mail servers and sinks, and time zones. Only their scripts need what they depend on.
MORE_PACKAGES = ["base-files", "ca-certificates", "tzdata"]
# With a host, so that every engine gives it the same name and none looks for it in a public registry.
NAME = "localhost/daybook:latest"
CACHE = ROOT / ".build" / "debian"
USER = 7400
DATA = "var/lib/daybook"
AUTHORITIES = "etc/ssl/certs/ca-certificates.crt"
SETTINGS = {
    "DAYBOOK_DATA": f"/{DATA}",
    # Other hosts reach the container only by published ports.
    "DAYBOOK_DEFAULT_LISTEN": "*:7400",
    "DAYBOOK_INSECURE_PLAIN_HTTP": "true",
    "SSL_CERT_FILE": f"/{AUTHORITIES}",
}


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


def make_root(tree: Path, packages: list[Path], root: Path) -> None:
    unpack(packages, root)
    (root / "usr" / "bin").mkdir(parents=True, exist_ok=True)
    shutil.copy(tree / "bin" / "daybook", root / "usr" / "bin" / "daybook")
    write_authorities(root)
    (root / "etc" / "passwd").write_text(f"daybook:x:{USER}:{USER}::/{DATA}:/usr/sbin/nologin\n")
    (root / "etc" / "group").write_text(f"daybook:x:{USER}:\n")


def describe(image: str, release: Release) -> None:
    """How the image is run."""
    created = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(release.epoch))
    labels = {"title": "daybook", "version": release.version, "revision": release.commit}
    run(
        *("umoci", "config", "--image", image, "--no-history", "--created", created),
        *("--os", "linux", "--architecture", release.architecture, "--config.user", f"{USER}:{USER}"),
        *("--config.entrypoint", "/usr/bin/daybook", "--config.cmd", "serve"),
        *("--config.volume", f"/{DATA}", "--config.workingdir", f"/{DATA}"),
        *("--config.exposedports", "7400/tcp", "--config.stopsignal", "SIGTERM"),
        *(word for name, value in SETTINGS.items() for word in ("--config.env", f"{name}={value}")),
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


def write_image(tree: Path, work: Path, libraries: list[str], release: Release, out: Path) -> Path:
    """An archive with the layout of the Open Container Initiative, which Docker loads too."""
    packages = download([*with_dependencies(libraries), *MORE_PACKAGES], work)
    make_root(tree, packages, work / "root")
    layer, layout = work / "layer.tar", work / "layout"
    tar(layer, release, work / "root", *sorted(path.name for path in (work / "root").iterdir()))
    (work / "data" / DATA).mkdir(parents=True)
    tar(layer, release, work / "data", DATA, owner=USER)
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
