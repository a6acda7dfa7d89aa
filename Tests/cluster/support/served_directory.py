"""`daybook serve` on a directory that a test names, such as a restored one."""

from pathlib import Path
from typing import Any

from support.cluster import Cluster


class ServedDirectory(Cluster):
    """Its logs are in a directory beside `data`."""

    def __init__(self, data: Path, **options: Any) -> None:
        self.path = data
        super().__init__(data.with_name(f"{data.name}-server"), **options | {"serve": True})

    def data(self, node: int = 1) -> Path:
        return self.path
