"""Two clients in one process, each of which trusts only its own server's authority."""

import pytest
from support.harness import until
from support.library_drivers import Driver
from support.listed_hosts import SECONDS, ListedHosts, name
from support.wire import event

# Both servers have this address, so only the authority tells their certificates apart.
HOST = 1


def start_server(hosts):
    """Returns the arguments of a client for a new server with HTTPS."""
    hosts.start(HOST, DAYBOOK_CLUSTER_HOSTS=None)
    until(lambda: hosts.status(HOST).get("serves"), SECONDS, "the server runs", 0.1)
    return {
        "urls": [f"https://{name(HOST)}:{hosts.port}"],
        "token": hosts.run(HOST, "token", "create", "--application", "planox2").stdout.strip(),
        "ca": str(hosts.data(HOST) / "tls" / "ca.pem"),
    }


@pytest.fixture
def servers(scratch):
    with ListedHosts(scratch / "east") as east, ListedHosts(scratch / "west") as west:
        yield {"east": start_server(east), "west": start_server(west)}


def test_each_client_trusts_its_own_authority_and_no_other(servers, scratch, language):
    with Driver(language, {}, scratch / "east" / "logs" / "driver.log") as driver:
        for client, settings in servers.items():
            driver.call("open", client=client, **settings)
        for number in range(2):
            for client in servers:
                driver.call("post", client=client, event=event(f"{client}-{number}"))
        # The trusting clients still have their connections and TLS sessions, which no other client may use.
        for client, stranger in (("east", "west"), ("west", "east")):
            for authority in (servers[stranger]["ca"], None):
                driver.call("open", client="wrong", **servers[client] | {"ca": authority}, timeout=5)
                assert "certificate" in driver.refusal("post", client="wrong", event=event("wrong")).text
        for client in servers:
            rows = driver.items("replay", client=client)
            assert [row["unique_id"] for row in rows] == [f"{client}-0", f"{client}-1"]
