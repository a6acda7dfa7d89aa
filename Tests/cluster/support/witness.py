"""aics-witness, a witness of transparency logs that others wrote, on a loopback port."""

import subprocess
from pathlib import Path
from typing import Self
from unittest import SkipTest

from support.harness import ROOT, accepts, until
from support.ports import allocate
from support.program import Daybook, Word

PROGRAMS = Path(ROOT, ".build", "witness", "bin")
NAME = "witness.example/w1"
# How the witness's line in a checkpoint begins.
COSIGNATURE = f"\n\N{EM DASH} {NAME} "


def run(program: str, *words: Word) -> str:
    """The output of one of the witness's programs, which must succeed."""
    done = subprocess.run(
        [PROGRAMS / program, *words], capture_output=True, text=True, timeout=120, check=False
    )
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout + done.stderr


class Witness:
    """Witnesses the log with the public key `log_key`. Entering it starts it."""

    def __init__(self, folder: Path, log_key: str) -> None:
        if not (PROGRAMS / "aics-witness").exists():
            raise SkipTest("aics-witness is not installed")
        self.config, self.port = folder / "witness.json", allocate(1)
        address = f"127.0.0.1:{self.port}"
        said = run("aics-witness", "init", "-c", self.config, "--name", NAME, "--listen", address)
        self.key = next(word for word in said.split() if word.startswith(f"{NAME}+"))
        self.gateway_flags = ("--witness", f"{self.key}@http://{address}")
        origin = log_key.split("+")[0]
        run("aics-witness", "add-log", "-c", self.config, "--origin", origin, "--vkey", log_key)

    def __enter__(self) -> Self:
        self.process = Daybook("serve", "-c", self.config, binary=PROGRAMS / "aics-witness")
        try:
            until(lambda: accepts(self.port), 60, "the witness listens")
        except BaseException:
            self.stop()
            raise
        return self

    def __exit__(self, *_: object) -> None:
        self.stop()

    def stop(self) -> None:
        self.process.end()
