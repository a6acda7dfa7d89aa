"""The cluster's side of joining: the routes, the promotion and the findings, on running servers."""

import hashlib
import hmac
import http.client
import json
import os
import ssl
from concurrent.futures import ThreadPoolExecutor

import pytest
from support.cluster import TIMEOUT
from support.harness import until
from support.members import roles
from support.serve_hosts import ServeHosts
from support.stored_files import holding

KEYS = ["a" * 64, "b" * 64]
PRIVATE = b"PRIVATE KEY"


@pytest.fixture(scope="class")
def hosts(start_cluster):
    return start_cluster(ServeHosts)


def invite(hosts, node):
    secret = os.urandom(32)
    digest = hashlib.sha256(secret).digest()
    key = (hosts.data() / "tls/peer-ca.key").read_bytes()
    proof = hmac.digest(key, f"daybook invitation {node}\n".encode() + digest, "sha256")
    hosts.run("member", "add", str(node), "--address", hosts.address(node))
    hosts.call("POST", "/v1/cluster/invitations", {"node": node, "digest": digest.hex(), "proof": proof.hex()})
    return {"node": node, "secret": secret.hex()}


def join(hosts, invitation, key=KEYS[0], path=""):
    """Returns the status and the body."""
    context = ssl.create_default_context(cafile=hosts.data() / "tls/ca.pem")
    context.check_hostname = False
    connection = http.client.HTTPSConnection("127.0.0.1", hosts.port, timeout=TIMEOUT, context=context)
    headers = {"Content-Type": "application/json", "Idempotency-Key": "same"}
    connection.request("POST", f"/v1/cluster/join{path}", json.dumps(invitation | {"key": key}), headers)
    response = connection.getresponse()
    body = response.read()
    connection.close()
    return response.status, body


def until_found(hosts, words):
    def found():
        return [row for row in hosts.status()["findings"] if words in row["problem"] + row["meaning"]]

    return until(found, TIMEOUT, f"a finding says {words!r}")[0]


class TestGrowth:
    def test_of_two_hosts_with_one_line_only_one_gets_the_keys(self, hosts):
        line = invite(hosts, 2)
        assert hosts.ask("POST", "/v1/cluster/join", line | {"key": KEYS[0]}).status == 403, "plain HTTP"
        with ThreadPoolExecutor() as pool:
            answers = list(pool.map(lambda key: join(hosts, line, key), KEYS))
        assert sorted((status, PRIVATE in body) for status, body in answers) == [(200, True), (403, False)]
        records = hosts.replay("resource=administration")[-2:]
        assert [(row["action"], row["subject"], row["client_address"]) for row in records] == [
            ("members/invite", "2", "127.0.0.1"),
            ("members/join", "2", "127.0.0.1"),
        ]
        hosts.restart()
        assert [join(hosts, line, key)[0] for key in KEYS] == [status for status, _ in answers]
        for secret in (line["secret"].encode(), bytes.fromhex(line["secret"])):
            assert not holding(hosts.data(), secret)

    def test_inviting_again_voids_the_line_and_a_look_binds_nothing(self, hosts):
        old, new = invite(hosts, 2), invite(hosts, 2)
        assert join(hosts, old)[0] == 401
        assert until_found(hosts, "Connection refused")["command"] == "daybook host join"
        member = json.loads(join(hosts, new, KEYS[1], "/status")[1])["members"][1]
        assert (member["address"], member["invited"]) == (hosts.address(2), True)
        assert "Connection refused" in member["link_error"]
        assert join(hosts, new)[0] == 200

    def test_a_second_host_stays_a_learner_until_the_third_comes(self, hosts):
        hosts.install(2)
        hosts.start(2)
        hosts.until_serving(2)
        assert until_found(hosts, "one more host")["node"] == 2
        line = invite(hosts, 3)
        assert until_found(hosts, "has not joined")["node"] == 3
        assert roles(hosts) == {1: "voter", 2: "learner", 3: "learner"}
        hosts.install(3)
        hosts.start(3, "--sink-allow", "127.0.0.1")
        until(lambda: set(roles(hosts).values()) == {"voter"}, TIMEOUT, "all three vote")
        assert join(hosts, line)[0] == 401
        records = [row for row in hosts.replay("resource=administration") if row["action"] == "members/promote"]
        assert [row["written_by"] for row in records] == ["invitation"] * 2

    def test_doctor_names_the_setting_that_differs(self, hosts):
        hosts.until_serving(3)
        findings = hosts.run("doctor", "--json", to="abc", code=1).json["findings"]
        (problem,) = [row["problem"] for row in findings if row["finding"] == "gateway-settings-differ"]
        assert hosts.urls("c") in problem and problem.endswith(": DAYBOOK_SINK_ALLOW.")

    def test_another_node_at_an_address_is_named(self, hosts):
        hosts.run("member", "add", "9", "--address", hosts.address(3).replace("127.0.0.1", "localhost"))
        assert "restart" not in until_found(hosts, "node 3 answers there")["command"]
        hosts.run("member", "delete", "9")

    def test_the_others_finish_when_the_inviter_dies_after_the_fetch(self, hosts):
        for node in (4, 5):
            assert join(hosts, invite(hosts, node))[0] == 200
            hosts.install(node)
        hosts.kill(1)
        for node in (4, 5):
            hosts.start(node)
        until(lambda: [row.get("member") for row in hosts.view("b").values()] == ["voter"] * 5, TIMEOUT, "five vote")
