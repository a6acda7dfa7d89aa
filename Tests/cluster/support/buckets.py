"""Real S3 servers, and a client that shares no code with Daybook's. tools/setup --checks installs the servers."""

import base64
import contextlib
import hashlib
import hmac
import http.client
import itertools
import json
import shutil
import subprocess
import time
from collections.abc import Iterator
from pathlib import Path
from unittest import SkipTest
from urllib.parse import quote, urlsplit
from xml.etree import ElementTree as ET

from support.harness import until
from support.minio import KEY, PATH, SECRET, minio_server
from support.ports import allocate

KINDS = ("minio", "seaweedfs")
REGION = "us-east-1"
PREFIX = "daybook"


class Store:
    """A running server."""

    def __init__(self, kind: str, endpoint: str) -> None:
        self.kind, self.endpoint = kind, endpoint
        self.host, self.port = urlsplit(endpoint).hostname, urlsplit(endpoint).port
        self.numbers = itertools.count(1)

    def ask(self, method, path, query=None, body=b"", headers=None) -> tuple[int, bytes]:
        """The status and the body of a signed request."""
        now = time.strftime("%Y%m%dT%H%M%SZ", time.gmtime())
        digest = hashlib.sha256(body).hexdigest()
        fields = {"host": f"{self.host}:{self.port}", "x-amz-content-sha256": digest, "x-amz-date": now}
        fields["content-md5"] = base64.b64encode(hashlib.md5(body).digest()).decode()
        fields = dict(sorted((fields | (headers or {})).items()))
        names, scope = ";".join(fields), f"{now[:8]}/{REGION}/s3/aws4_request"
        search = "&".join(f"{name}={quote(value, safe='')}" for name, value in sorted((query or {}).items()))
        lines = "".join(f"{name}:{value}\n" for name, value in fields.items())
        canonical = hashlib.sha256(f"{method}\n{quote(path)}\n{search}\n{lines}\n{names}\n{digest}".encode())
        code = f"AWS4{SECRET}".encode()
        for text in (*scope.split("/"), f"AWS4-HMAC-SHA256\n{now}\n{scope}\n{canonical.hexdigest()}"):
            code = hmac.digest(code, text.encode(), "sha256")
        fields["authorization"] = (
            f"AWS4-HMAC-SHA256 Credential={KEY}/{scope}, SignedHeaders={names}, Signature={code.hex()}"
        )
        with contextlib.closing(http.client.HTTPConnection(self.host, self.port, timeout=120)) as connection:
            connection.request(method, quote(path) + (f"?{search}" if search else ""), body, fields)
            response = connection.getresponse()
            return response.status, response.read()

    def call(self, *request, **options) -> bytes:
        """The body of a request that must succeed."""
        status, body = self.ask(*request, **options)
        assert status in (200, 204), (request[:2], status, body)
        return body

    def bucket(self, *, versioned: bool = False, locked: bool = False) -> "Bucket":
        """A new, empty bucket."""
        name = f"bucket-{next(self.numbers)}"
        self.call("PUT", f"/{name}", headers={"x-amz-bucket-object-lock-enabled": "true"} if locked else None)
        if versioned:
            setting = b"<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>"
            self.call("PUT", f"/{name}", {"versioning": ""}, setting)
        return Bucket(self, name)


class Bucket:
    """Keys are relative to the prefix of `url`. These methods go straight to the server, past any proxy."""

    def __init__(self, store: Store, name: str) -> None:
        self.store, self.name = store, name
        self.url = f"s3://{name}/{PREFIX}"

    def variables(self, endpoint: str | None = None) -> dict[str, str]:
        """The environment of a program that uses the bucket, through the proxy at `endpoint` if one is given."""
        return {
            "AWS_ENDPOINT_URL": endpoint or self.store.endpoint,
            "AWS_ACCESS_KEY_ID": KEY,
            "AWS_SECRET_ACCESS_KEY": SECRET,
            "AWS_REGION": REGION,
        }

    def keys(self, prefix: str = "") -> list[str]:
        query, found = {"list-type": "2", "prefix": f"{PREFIX}/{prefix}"}, []
        while True:
            page = ET.fromstring(self.store.call("GET", f"/{self.name}", query))
            found += [key.text.removeprefix(f"{PREFIX}/") for key in page.iterfind("{*}Contents/{*}Key")]
            if page.findtext("{*}IsTruncated") == "false":
                return sorted(key for key in found if not key.endswith("/"))
            query["continuation-token"] = page.findtext("{*}NextContinuationToken")

    def get(self, key: str) -> bytes | None:
        status, body = self.store.ask("GET", f"/{self.name}/{PREFIX}/{key}")
        assert status in (200, 404), (key, status, body)
        return body if status == 200 else None

    def put(self, key: str, content: bytes) -> None:
        """Replaces the object, if there is one."""
        self.store.call("PUT", f"/{self.name}/{PREFIX}/{key}", body=content)

    def delete(self, key: str) -> None:
        self.store.call("DELETE", f"/{self.name}/{PREFIX}/{key}")

    def objects(self, prefix: str = "") -> dict[str, bytes]:
        return {key: content for key in self.keys(prefix) if (content := self.get(key)) is not None}


@contextlib.contextmanager
def s3_server(directory: Path, kind: str = "minio", host: str = "127.0.0.1") -> Iterator[Store]:
    """Runs a server of one of the `KINDS`, with its files below `directory`."""
    if kind == "minio":
        with minio_server(directory, host) as account:
            yield Store(kind, account["S3_ENDPOINT"])
    else:
        with seaweedfs_server(directory / "seaweedfs", host) as store:
            yield store


@contextlib.contextmanager
def seaweedfs_server(directory: Path, host: str) -> Iterator[Store]:
    if not shutil.which("weed", path=PATH):
        raise SkipTest("SeaweedFS is not installed: run tools/setup --checks")
    directory.mkdir(parents=True)
    credentials = [{"accessKey": KEY, "secretKey": SECRET}]
    identity = {"name": "test", "credentials": credentials, "actions": ["Admin", "Read", "Write", "List"]}
    (directory / "s3.json").write_text(json.dumps({"identities": [identity]}))
    first = allocate(8)
    parts = ("s3", "master", "volume", "filer")
    ports = [f"-{part}.port{end}" for part in parts for end in ("", ".grpc")]
    command = [
        *("weed", "server", "-dir=.", f"-ip={host}", "-s3", "-s3.config=s3.json", "-s3.port.iceberg=0"),
        *(f"{flag}={first + place}" for place, flag in enumerate(ports)),
        *("-s3.localSocket=s3.sock", "-filer.localSocket=filer.sock", "-master.telemetry=false"),
        *("-master.electionTimeout=1s", "-master.volumeSizeLimitMB=64", "-volume.max=1000"),
    ]
    store = Store("seaweedfs", f"http://{host}:{first}")
    settings = {"HOME": str(directory), "TMPDIR": str(directory), "PATH": PATH}

    def serves() -> bool:
        assert weed.poll() is None, (directory / "log").read_text()[-2000:]
        with contextlib.suppress(OSError, http.client.HTTPException):
            store.ask("PUT", "/probe")
            return store.ask("PUT", "/probe/probe", body=bytes(10_000))[0] == 200
        return False

    with (
        (directory / "log").open("wb") as log,
        subprocess.Popen(command, cwd=directory, env=settings, stdout=log, stderr=log) as weed,
    ):
        try:
            until(serves, 120, "SeaweedFS serves", 0.2)
            yield store
        finally:
            weed.kill()
            # No flag moves these sockets.
            for place, part in enumerate(parts):
                Path(f"/tmp/seaweedfs-{part}-grpc-{first + 2 * place + 1}.sock").unlink(missing_ok=True)
