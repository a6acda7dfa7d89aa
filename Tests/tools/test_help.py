"""Each tool explains itself without a build."""

import os
import subprocess
from pathlib import Path

import pytest
from support.harness import ROOT

TOOLS = [
    path for path in sorted(Path(ROOT, "tools").rglob("*")) if path.is_file() and os.access(path, os.X_OK)
]


@pytest.mark.parametrize("tool", TOOLS, ids=lambda path: str(path.relative_to(ROOT)))
def test_help_builds_nothing(tool, tmp_path):
    compiler = tmp_path / "swift"
    compiler.write_text(f"#!/bin/sh\ntouch {tmp_path}/called\nexit 1\n")
    compiler.chmod(0o755)
    environment = os.environ | {"PATH": f"{tmp_path}:{ROOT}/.venv/bin:{os.environ['PATH']}"}
    done = subprocess.run([tool, "--help"], env=environment, capture_output=True, text=True, check=False)
    assert not (tmp_path / "called").exists()
    assert (done.stdout or done.stderr) and "Traceback" not in done.stderr
