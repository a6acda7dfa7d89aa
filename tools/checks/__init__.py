"""Parts of tools/test and tools/tidy."""

from pathlib import Path

ROOT: Path = Path(__file__).resolve().parents[2]
