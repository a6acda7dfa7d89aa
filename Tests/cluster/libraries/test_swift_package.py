"""The Swift library as a dependency of another package, and what only Swift has: tasks and cancellation."""

import json
from pathlib import Path

import pytest
from support import swift_package
from support.cluster import USUAL_TOKEN
from support.harness import ROOT
from support.tools import run_tool


@pytest.fixture
def run_program(start_cluster):
    host = start_cluster(serve=True, token_flags=USUAL_TOKEN)

    def run(name):
        variables = {"DAYBOOK_TO": f"http://127.0.0.1:{host.port}", "DAYBOOK_TOKEN": host.token}
        output = run_tool(str(swift_package.programs()[name]), environment=variables)
        assert host.token not in output
        return output.splitlines()

    return run


def test_a_package_that_depends_on_a_tag_builds_nothing_of_the_server():
    built = swift_package.programs()["first_steps"].parent
    assert not built.is_relative_to(ROOT)
    (pin,) = json.loads((swift_package.PACKAGE / "Package.resolved").read_text())["pins"]
    assert pin["state"]["version"].startswith("1.0.")

    # This includes the targets of the system's libraries, which would need their -dev packages.
    folders = [path.relative_to(ROOT) for path in Path(ROOT, "Sources").glob("*/*")]
    others = {folder for folder in folders if folder.parent.name != "DaybookClient"}
    assert {"Server", "COpenSSL"} <= {folder.name for folder in others}
    plan = (built.parent / "debug.yaml").read_text()
    assert {folder.name for folder in others if f"/{folder}/" in plan} == {"CCurl"}


def test_a_new_program_posts_and_replays(run_program):
    assert run_program("first_steps") == [
        "Check running [[1.10, 123456789012345678901234567890123456789012345, 1e999]]",
        "Import orders running []",
        'Import orders ok [{"rows":1200}, {"outcome":"ok"}]',
    ]


def test_many_tasks_share_a_client_and_can_be_cancelled(run_program):
    assert run_program("many_tasks")[-3:] == ["posted 300", "cancelled 42", 'job ["running", "failed"]']
