"""The Python library as its users get it: installed into a fresh environment, from a wheel or a git URL."""

import importlib.metadata
import re
import shutil
import sys
import venv
from pathlib import Path

import pytest
from support.cluster import USUAL_TOKEN
from support.harness import BINARY, ROOT, require
from support.tools import attempt, run_tool

LIBRARY = Path(ROOT, "tools/python")
PIP = (sys.executable, "-m", "pip", "--disable-pip-version-check", "--no-cache-dir")
OFFLINE = ("--no-index", "--no-build-isolation")
# A user's program. Its last line must be a type error, or strict mypy reports the comment as unused.
PROGRAM = """
import importlib.metadata
import daybook

with daybook.Client() as client:
    receipt: daybook.Receipt = client.post({"script_name": "Packaging", "file_name": "f"})
    for row in client.replay():
        match row:
            case daybook.Event(unique_id, current=True) if unique_id == receipt.unique_id:
                name: str = row.script_name
                print(name, row.sequence == receipt.sequence)
            case daybook.Removal(ranges):
                print(sum(last - first for first, last in ranges))
print(importlib.metadata.version("daybook-client"), daybook.__file__)
wrong: int = receipt.unique_id  # type: ignore[assignment]
"""


def link(distribution, folder):
    """Puts a package of the tests' own environment into `folder`, so that pip needs no network."""
    found = importlib.metadata.distribution(distribution)
    folder.mkdir(parents=True, exist_ok=True)
    for name in {file.parts[0] for file in found.files}:
        (folder / name).symlink_to(found.locate_file(name))


def wheel(folder):
    run_tool(*PIP, "wheel", *OFFLINE, "--no-deps", "--wheel-dir", str(folder), str(LIBRARY))
    (built,) = folder.glob("daybook_client-*-py3-none-any.whl")
    return str(built)


def git_url(folder):
    shutil.copytree(LIBRARY, folder / "tools/python")
    git = (require("git"), "-C", str(folder), "-c", "user.name=Test", "-c", "user.email=test@example.com")
    for words in (
        ["init"],
        ["add", "."],
        ["commit", "--no-gpg-sign", "-m", "Release"],
        ["branch", "release"],
    ):
        run_tool(*git, *words)
    return f"git+{folder.as_uri()}@release#subdirectory=tools/python"


def install(source, folder):
    """Returns the Python of a new environment that has only the library and urllib3."""
    venv.create(folder / "venv", symlinks=True)
    python = str(folder / "venv/bin/python")
    link("urllib3", next(folder.glob("venv/lib/*/site-packages")))
    link("flit_core", folder / "backend")
    builds = {"PYTHONPATH": str(folder / "backend")}
    output = run_tool(
        *PIP, "--python", python, "install", *OFFLINE, source(folder / "source"), environment=builds
    )
    assert "Requirement already satisfied: urllib3" in output
    return python


@pytest.mark.cluster(token_flags=USUAL_TOKEN)
@pytest.mark.parametrize("source", [wheel, git_url])
def test_an_installed_package_posts_and_replays(server, tmp_path, source):
    python = install(source, tmp_path)
    variables = server.client_variables(server.token)
    posted, installed = run_tool(python, "-I", "-c", PROGRAM, environment=variables).splitlines()
    assert posted == "Packaging True"
    version, file = installed.split(" ", 1)
    assert Path(file).is_relative_to(tmp_path / "venv")
    assert re.split("[ +,]", run_tool(BINARY, "--version"))[1] == version.replace(".dev0", "-dev")


@pytest.mark.cluster(token_flags=USUAL_TOKEN)
def test_a_users_program_is_typed_and_the_readme_runs(server, tmp_path):
    python = install(wheel, tmp_path)
    (example,) = re.findall(r"```python\n(.*?)```", (LIBRARY / "README.md").read_text(), re.DOTALL)
    (tmp_path / "program.py").write_text(PROGRAM)
    (tmp_path / "example.py").write_text(example)
    options = (
        "--config-file=",
        "--strict",
        "--python-executable",
        python,
        "--cache-dir",
        str(tmp_path / "cache"),
    )
    run_tool(".venv/bin/mypy", *options, str(tmp_path / "program.py"), str(tmp_path / "example.py"))
    variables = server.client_variables(server.token) | {"HOME": str(tmp_path)}
    output = run_tool(python, "-I", str(tmp_path / "example.py"), environment=variables)
    assert output.splitlines() == ["Backup ok", "Import orders running", "Import orders ok"]


def test_only_the_spool_needs_flock(tmp_path):
    """Stands in for Windows, which has no module `fcntl`."""
    program = """
import sys, urllib3, uuid
sys.platform, sys.modules["fcntl"] = "win32", None
import daybook
print(daybook.Client("http://daybook.invalid", "t"), flush=True)
daybook.Client("http://daybook.invalid", "t", spool=sys.argv[1])
"""
    done = attempt(
        sys.executable, "-c", program, str(tmp_path), environment={"PYTHONPATH": str(LIBRARY / "src")}
    )
    lines = done.stdout.splitlines()
    assert lines[0] == "Client(['http://daybook.invalid:7400'])"
    assert lines[-1].endswith("SpoolError: A spool needs flock, which Windows lacks")
