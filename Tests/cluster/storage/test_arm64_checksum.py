"""The CRC-32C of arm64, compiled by the toolchain's clang against Debian's cross libraries, and run by QEMU."""

import subprocess
from pathlib import Path

from support.harness import ROOT, require

SOURCE = Path(ROOT, "Sources", "Base", "CChecksum")


def test_the_instructions_are_used_and_agree_with_the_table(scratch):
    require("aarch64-linux-gnu-gcc")
    program, trace = scratch / "check", scratch / "trace"
    files = (SOURCE / "crc32c.c", Path(ROOT, "Tests", "cluster", "support", "crc32c_check.c"))
    flags = ("--target=aarch64-linux-gnu", "-O2", "-Werror", "-static", "-I", SOURCE / "include")
    subprocess.run([require("clang"), *flags, *files, "-o", program], check=True)
    command = [require("qemu-aarch64"), "-cpu", "cortex-a53", "-d", "in_asm", "-D", trace, program]
    # The check value of CRC-32C.
    assert subprocess.check_output(command, text=True) == "e3069283\n"
    assert "IN: crc32c_by_instruction" in trace.read_text()
