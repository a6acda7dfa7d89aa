"""The recorded store of a release, served by the program under test."""

import json
import lzma
import subprocess
from pathlib import Path
from typing import Any

from support.cluster import Cluster

# Every recorded store has this user, whose password is in the file `pw`, and this application.
EMAIL, APPLICATION = "ana@example.com", "planox2"

Json = dict[str, Any]


def read_rows(path: Path) -> list[Json]:
    with lzma.open(path, "rt", encoding="utf-8") as file:
        return [json.loads(line) for line in file]


def unpack_store(release: Path, directory: Path) -> None:
    subprocess.run(["tar", "--no-same-owner", "-xf", release / "store.tar.xz", "-C", directory], check=True)


class RecordedStore(Cluster):
    """`daybook serve` on a `Release.recording`, which is unpacked into `directory` before the first start."""

    def __init__(self, directory: Path, release: Path, **options: Any) -> None:
        self.sink_secrets = directory / "sink-secrets"
        sinks = ("--sink-secrets", str(self.sink_secrets), "--sink-allow", "127.0.0.1")
        super().__init__(directory, serve=True, gateway_flags=sinks, **options)
        self.sink_secrets.mkdir(mode=0o700)
        unpack_store(release, directory)
        self.token_file = directory / "app.token"
        self.admin_token, self.token = self.read("data/admin-token"), self.read("app.token")

    def data(self, node: int = 1) -> Path:
        return self.directory / "data"

    def read(self, name: str) -> str:
        return (self.directory / name).read_text(encoding="utf-8").strip()


def delete_readers(cluster: Cluster) -> None:
    for row in cluster.call("GET", "/v1/cluster/subscriptions")["subscriptions"]:
        cluster.call("DELETE", f"/v1/subscriptions/{row['name']}?application={row['application']}")
    for row in cluster.call("GET", "/v1/sinks")["sinks"]:
        cluster.run("sink", "delete", row["name"])


def is_recording_removals(cluster: Cluster) -> bool:
    """Whether the nodes still record what was removed under rules without removal records."""
    return "recording earlier removals" in cluster.run("status", code=None).stdout
