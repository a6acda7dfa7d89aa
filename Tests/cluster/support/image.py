"""The image for containers, as engines read it and as its servers run; part of package.py."""

import json
import subprocess
import tarfile
from pathlib import Path

from support.fresh_roots import check_delivery
from support.harness import Suite, is_ready, until
from support.machine import Service, finished
from support.ports import allocate
from support.wire import equal, holds

NAME = "localhost/daybook:latest"


def archive_in(packages: Path) -> Path:
    return next(packages.glob("*-image-*.tar"))


def configuration(source: str) -> dict:
    done = subprocess.run(["skopeo", "inspect", "--config", source], capture_output=True, check=False)
    equal(done.returncode, 0, f"skopeo's exit code for {source}: {done.stderr!r}")
    return json.loads(done.stdout)


def check_format(suite: Suite, packages: Path) -> None:
    archive = archive_in(packages)
    with suite.check("the image is the same in Docker's format and in OCI's, under one name"):
        equal(
            configuration(f"docker-archive:{archive}:{NAME}"), configuration(f"oci-archive:{archive}"), "it"
        )
        with tarfile.open(archive) as files:
            (entry,) = json.load(files.extractfile("index.json"))["manifests"]
        equal(entry["annotations"].get("io.containerd.image.name"), NAME, "the name for containerd")


def check_servers(suite: Suite, packages: Path, scratch: Path) -> None:
    layout, root = scratch / "layout", scratch / "bundle" / "rootfs"
    config = configuration(f"oci-archive:{archive_in(packages)}")["config"]
    variables = dict(line.split("=", 1) for line in config["Env"])
    port = allocate(3)

    def service(*words: str, **more: str) -> Service:
        return Service(str(root), config["User"], [*config["Entrypoint"], *words], variables | more)

    def run(*words: str) -> str:
        settings = [f"{name}={value}" for name, value in variables.items()]
        return finished(["env", *settings, *service(*words).command])

    with suite.check("the image serves as a user without rights"):
        layout.mkdir()
        subprocess.run(
            ["tar", "--extract", "--file", archive_in(packages), "--directory", layout], check=True
        )
        subprocess.run(["umoci", "unpack", "--image", f"{layout}:daybook", root.parent], check=True)
        holds(config["User"].split(":")[0] not in ("", "0", "root"), config["User"])
        with service(*config["Cmd"], DAYBOOK_LISTEN=f"127.0.0.1:{port}"):
            until(lambda: is_ready(port), 60, "the service is ready")
    with suite.check("the image delivers an event by HTTPS"):
        check_delivery(root, scratch, variables)
    with suite.check("the image tells scanners its distribution"):
        holds("ID=" in (root / "etc/os-release").read_text(), "os-release has no ID")
        holds((root / "etc/debian_version").read_text().strip(), "debian_version is empty")
    with suite.check("in the image a gateway listens on every address, and a node on its member's"):
        holds("*:7400" in run("config", "serve"), run("config", "serve"))
        data = variables["DAYBOOK_DATA"] + "/cluster"
        finished(["install", "--directory", "--owner", config["User"].split(":")[0], f"{root}{data}"])
        genesis, members = ("--genesis", f"{data}/genesis"), f"1=127.0.0.1:{port + 2}"
        run("init", "cluster", *genesis, "--admin-token-file", f"{data}/token", "--members", members)
        run("init", "node", *genesis, "--node", "1", "--data", f"{data}/1")
        with (
            service("node", "--data", f"{data}/1"),
            service("gateway", *genesis, "--listen", f"127.0.0.1:{port + 1}"),
        ):
            until(lambda: is_ready(port + 1), 60, "the gateway reaches the node")
