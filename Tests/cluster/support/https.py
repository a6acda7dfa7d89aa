"""A cluster whose gateways serve HTTPS."""

import contextlib
import http.client
import ssl

from support.cluster import GATEWAY, TIMEOUT, Cluster


class HTTPSCluster(Cluster):
    """`gateway_flags` name the certificate. Requests in plain HTTP, such as `ask`, do not work."""

    def __init__(self, *arguments, **options) -> None:
        super().__init__(*arguments, **{"token_flags": ()} | options)
        self.url = self.urls()

    def urls(self, gateways: str = GATEWAY) -> str:
        return super().urls(gateways).replace("http:", "https:")

    def fetch(self, target: str, gateway: str = GATEWAY) -> str | None:
        """The body of a GET that succeeds, whatever the gateway's certificate is."""
        context = ssl.create_default_context()
        context.check_hostname = False
        context.verify_mode = ssl.CERT_NONE
        port = self.gateway_port(gateway)
        connection = http.client.HTTPSConnection("127.0.0.1", port, timeout=TIMEOUT, context=context)
        with contextlib.suppress(OSError), contextlib.closing(connection):
            connection.request("GET", target)
            response = connection.getresponse()
            return response.read().decode() if response.status == 200 else None
        return None

    def has_leader(self, gateway: str = GATEWAY) -> bool:
        return self.fetch("/health/ready", gateway) is not None
