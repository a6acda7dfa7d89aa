"""nginx in front of a gateway, with the settings of the load balancer guide."""

import contextlib
import subprocess
from collections.abc import Iterator
from pathlib import Path

from support.guides import guide
from support.harness import is_ready, until

CONFIGURATION = """
daemon off; worker_processes 1; pid {directory}/nginx.pid; error_log {directory}/error.log;
events {{ worker_connections 256; }}
http {{
    access_log off;
    client_body_temp_path {directory}/body; proxy_temp_path {directory}/proxy;
    fastcgi_temp_path {directory}/f; uwsgi_temp_path {directory}/u; scgi_temp_path {directory}/s;
    upstream daybook {{ server 127.0.0.1:{gateway}; keepalive 8; }}
    server {{
        listen 127.0.0.1:{port};
        location / {{
            proxy_pass http://daybook;
            {settings}
        }}
    }}
}}
"""


@contextlib.contextmanager
def nginx(directory: Path, port: int, gateway: int) -> Iterator[None]:
    """Forwards `port` to a ready gateway's port."""
    settings = guide("proxy_http_version", "load-balancer")
    path = directory / "nginx.conf"
    path.write_text(CONFIGURATION.format(directory=directory, port=port, gateway=gateway, settings=settings))
    with subprocess.Popen(["nginx", "-c", path, "-p", directory], stderr=subprocess.DEVNULL) as process:
        try:
            until(lambda: is_ready(port), 60, "nginx responds")
            yield
        finally:
            process.terminate()
