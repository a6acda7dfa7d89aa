"""Builds failing_calls.c, which makes library calls behave as they do on unusual hosts."""

import subprocess
from pathlib import Path

from support.harness import require


def build_library(folder: Path, name: str = "failing_calls") -> dict[str, str]:
    """Returns the environment that loads it."""
    library = folder / f"{name}.so"
    source = Path(__file__).parent / f"{name}.c"
    subprocess.run([require("clang"), "-O1", "-shared", "-fPIC", "-o", library, source], check=True)
    return {"LD_PRELOAD": str(library)}
