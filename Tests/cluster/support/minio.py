"""A real S3 server. tools/setup --checks installs MinIO from conda-forge."""

import contextlib
import os
import shutil
import subprocess
from collections.abc import Iterator
from pathlib import Path
from unittest import SkipTest

from support.harness import ROOT, until
from support.ports import allocate
from support.wire import Closed, ask

PATH = f"{ROOT}/.build/s3/bin:{os.environ['PATH']}"
KEY, SECRET = "recovery-test", "recovery-test-secret"


@contextlib.contextmanager
def minio_server(directory: Path, host: str = "127.0.0.1") -> Iterator[dict[str, str]]:
    """Yields its endpoint, region and key."""
    if not shutil.which("minio", path=PATH):
        raise SkipTest("MinIO is not installed: run tools/setup --checks")
    port = allocate(1)

    def serves() -> bool:
        with contextlib.suppress(OSError, Closed):
            return bool(ask(port, "GET", "/minio/health/cluster", host=host).status == 200)
        return False

    settings = {"MINIO_ROOT_USER": KEY, "MINIO_ROOT_PASSWORD": SECRET, "HOME": str(directory)}
    settings |= {"MINIO_UPDATE": "off", "MINIO_BROWSER": "off", "PATH": PATH}
    command = ["minio", "server", "--quiet", "--address", f"{host}:{port}", f"{directory}/s3"]
    with subprocess.Popen(command, env=settings, stdout=subprocess.DEVNULL) as minio:
        try:
            until(serves, 120, "MinIO serves", 0.1)
            yield {"S3_ENDPOINT": f"http://{host}:{port}", "S3_REGION": "us-east-1", "S3_KEY": KEY, "S3_SECRET": SECRET}
        finally:
            minio.kill()
