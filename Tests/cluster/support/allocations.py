"""Counts a program's allocations with allocations.c."""

import struct
import subprocess
from pathlib import Path


def counter(directory: Path | str) -> dict[str, str]:
    """The environment that loads the library, and names the file in which it counts."""
    library, file = Path(directory, "count.so"), Path(directory, "count")
    # Swift brings clang.
    source = Path(__file__).with_suffix(".c")
    subprocess.run(["clang", "-O2", "-shared", "-fPIC", "-o", library, source], check=True)
    file.write_bytes(bytes(16))
    return {"LD_PRELOAD": str(library), "ALLOCATIONS": str(file)}


def count(environment: dict[str, str]) -> int:
    return int(struct.unpack("QQ", Path(environment["ALLOCATIONS"]).read_bytes())[0])


def allocated_bytes(environment: dict[str, str]) -> int:
    return int(struct.unpack("QQ", Path(environment["ALLOCATIONS"]).read_bytes())[1])
