"""Builds no_room.c, which leaves a node no room for the outputs of compactions."""

import subprocess
from pathlib import Path

from support.harness import require


def no_room(folder: Path) -> dict[str, str]:
    """Returns the environment that loads it."""
    library, source = folder / "no_room.so", Path(__file__).with_suffix(".c")
    subprocess.run([require("clang"), "-shared", "-fPIC", "-o", library, source], check=True)
    return {"LD_PRELOAD": str(library)}
