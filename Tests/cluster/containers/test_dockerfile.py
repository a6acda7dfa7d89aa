"""The Dockerfile builds from a source archive, and gives the image of tools/package. The demo of start.md runs in it."""

import os
import re
import shutil
import tarfile
from pathlib import Path

import pytest
from support.containers import Compose, eventually
from support.engine import IMAGE
from support.guides import guide
from support.harness import BINARY, ROOT
from support.packaging import output
from support.stand_in_base import add_base

pytestmark = pytest.mark.long_only

BUILD_SECONDS = 7_200
SETTINGS = ("Cmd", "Entrypoint", "ExposedPorts", "StopSignal", "User", "Volumes", "WorkingDir")
CONTROL_C = b"\x03"
BUILDERS = {"classic": "DOCKER_BUILDKIT=0", "buildkit": "DOCKER_BUILDKIT=1"}
# Spares the compilation, for all builds but the demo's.
PREBUILT = """#!/bin/sh -e
test $# = 0
test ! -e cluster/containers/.env
install -D tools/prebuilt .build/release/daybook
"""


def copy_source(target: Path) -> Path:
    """The work tree as an archive has it: without .git and ignored files."""
    for name in output(
        "git", "-C", ROOT, "ls-files", "--cached", "--others", "--exclude-standard"
    ).splitlines():
        if Path(ROOT, name).exists():
            (target / name).parent.mkdir(parents=True, exist_ok=True)
            shutil.copy(Path(ROOT, name), target / name)
    return target


def described(engine):
    """The image's settings, and the mode, owner and size of its files."""
    config = engine.run(f"docker image inspect {IMAGE}").json[0]["Config"]
    settings = {(name, str(config[name])) for name in SETTINGS}
    # Builders add this variable, and engines add it to containers of images that lack it.
    settings |= {("Env", line) for line in config["Env"] if not line.startswith("PATH=")}
    engine.run(f"docker create --name files {IMAGE} && docker export files >files.tar && docker rm -v files")
    with tarfile.open(engine.directory / "files.tar") as files:
        return {(file.name, oct(file.mode), file.uid, file.gid, file.size) for file in files} | settings


@pytest.fixture
def terminal():
    ends = os.openpty()
    yield ends
    for end in ends:
        os.close(end)


class TestDockerfile:
    @pytest.fixture(scope="class")
    @staticmethod
    def packaged(engine, scratch):
        """The description of tools/package's image. The engine then has only the base."""
        description = described(engine)
        engine.run(f"docker rmi {IMAGE}")
        add_base(engine, scratch / "base")
        return description

    @pytest.fixture(scope="class")
    @staticmethod
    def prebuilt(scratch):
        source = copy_source(scratch / "prebuilt")
        shutil.copy(BINARY, source / "tools" / "prebuilt")
        (source / "tools" / "build").write_text(PREBUILT)
        return source

    @pytest.mark.parametrize("builder", BUILDERS.values(), ids=BUILDERS)
    def test_the_image_equals_that_of_the_packages(self, engine, packaged, prebuilt, builder):
        engine.run(f"{builder} {guide('docker build', 'installing')}", inside=prebuilt, seconds=BUILD_SECONDS)
        assert described(engine) ^ packaged == set()
        engine.run(f"docker rmi --no-prune {IMAGE}")

    def test_an_unknown_kind_of_build_is_refused(self, engine, prebuilt):
        command = guide("docker build", "installing").strip() + " --build-arg BUILD=fast"
        assert "optimized or quick, not fast" in engine.run(command, code=1, inside=prebuilt).output

    def test_compose_builds_the_missing_image_without_the_secret(self, engine, prebuilt):
        compose = Compose(engine, prebuilt)
        compose.start()
        compose.run("docker compose down --volumes")

    def test_the_first_command_for_docker_compiles_the_program(self, engine, scratch):
        build = guide("docker build", "docs/start.md").splitlines()[0]
        engine.run(build, inside=copy_source(scratch / "archive"), seconds=BUILD_SECONDS)

    def test_the_second_opens_the_demo(self, engine, terminal):
        keyboard, device = terminal
        demo = engine.start("bash", "-c", guide("docker build", "docs/start.md").splitlines()[1], stdin=device)

        def link():
            assert demo.poll() is None, engine.log("bash").read_text()
            return re.search(
                r"(http://127.0.0.1:7400/console/)#/login\?token=(\S+)\s", engine.log("bash").read_text()
            )

        page, token = eventually(link, "the demo prints its link").groups()
        assert "<html" in engine.run(f"curl -fsS {page}").stdout
        alias = re.search(r"`(alias daybook=.*?)`", Path(ROOT, "docs/start.md").read_text())[1]
        shell = f"shopt -s expand_aliases\nexport DAYBOOK_TOKEN={token}\n{alias}\n"
        for words, expected in (
            ("audit_events_fmp/create", "action-successful"),
            ("names the node that leads", " leads"),
            ("daybook replay", "compaction completed"),
        ):
            assert expected in engine.run(shell + guide(words, "README.md")).output
        os.write(keyboard, CONTROL_C)
        assert demo.wait(300) == 0
