"""nginx in front of a gateway, with the settings of the load balancer guide."""

import contextlib
import subprocess
from collections.abc import Iterator
from pathlib import Path

from support.guides import guide
from support.harness import require, until
from support.wire import Closed, ask

CONFIGURATION = """
daemon off; worker_processes 1; pid {directory}/nginx.pid; error_log {directory}/error.log;
events {{ worker_connections 256; }}
http {{
    access_log off;
    client_body_temp_path {directory}/body; proxy_temp_path {directory}/proxy;
    fastcgi_temp_path {directory}/f; uwsgi_temp_path {directory}/u; scgi_temp_path {directory}/s;
    upstream gateways {{ server 127.0.0.1:{gateway}; keepalive 8; }}
    server {{
        listen 127.0.0.1:{port};
        {settings}
        {location}
    }}
}}
"""
ROOT_LOCATION = "location / { proxy_pass http://gateways; }"


def responds(port: int, prefix: str) -> bool:
    with contextlib.suppress(OSError, Closed):
        return bool(ask(port, "GET", f"{prefix}/health/ready").status == 200)
    return False


@contextlib.contextmanager
def nginx(
    directory: Path, port: int, gateway: int, under_sub_path: bool = False, settings: str | None = None
) -> Iterator[None]:
    """Forwards `port`, or only its path /daybook/, to a ready gateway's port. `settings` replace the guide's."""
    location = guide("location /daybook/", "load-balancer") if under_sub_path else ROOT_LOCATION
    settings = settings or guide("proxy_http_version", "load-balancer")
    path = directory / "nginx.conf"
    values = {"directory": directory, "port": port, "gateway": gateway, "settings": settings}
    path.write_text(CONFIGURATION.format(location=location, **values))
    command = [require("nginx"), "-c", path, "-p", directory]
    with subprocess.Popen(command, stderr=subprocess.DEVNULL) as process:
        try:
            prefix = "/daybook" if under_sub_path else ""
            until(lambda: responds(port, prefix), 60, "nginx responds")
            yield
        finally:
            process.terminate()
