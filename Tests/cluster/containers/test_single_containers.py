"""The image under plain Docker: one server, volumes of other owners, and nodes from `daybook setup`."""

import os

import pytest
from support.containers import eventually
from support.engine import IMAGE
from support.guides import guide, replaced
from support.outbound import Certificate
from support.program import daybook

pytestmark = pytest.mark.long_only

HOSTS = ("n1", "n2", "n3")
READY = "https://localhost:7400/health/ready"


def until_succeeds(engine, script):
    eventually(lambda: engine.succeeds(script), script)


@pytest.mark.parametrize("is_given", [False, True], ids=["own_certificate", "given_certificate"])
def test_the_guides_container_is_healthy_makes_tokens_and_backs_up(engine, scratch, is_given):
    start = guide("docker run -d", "installing")
    if is_given:
        authority = Certificate.make(scratch, "authority")
        web = Certificate.make(scratch, "web", authority, "DNS:audit.example.com")
        os.chown(web.key, 7400, 7400)
        mounts = f"-v {web.pem}:/web.pem -v {web.key}:/web.key"
        variables = "-e DAYBOOK_TLS_CERTIFICATE=/web.pem -e DAYBOOK_TLS_KEY=/web.key"
        start = replaced(start, {" -d ": f" -d {mounts} {variables} "})
    engine.run(start)
    until_succeeds(engine, "docker exec daybook daybook health")
    engine.run(guide("token create", "installing"))
    until_succeeds(engine, "docker exec daybook daybook verify /var/backups/daybook")
    assert "expects HTTPS" in engine.run("curl -sS http://127.0.0.1:7400/health/ready").stdout


def test_a_mounted_certificate_is_reloaded_when_its_file_changes(engine, scratch):
    def certify(name):
        authority = Certificate.make(scratch, name)
        web = Certificate.make(scratch, "web", authority, "DNS:localhost")
        engine.run(f"install -D -o 7400 -m 600 -t {scratch}/mounted {web.key} {web.pem}")
        return f"curl -fsS --cacert {authority.pem} https://localhost:7400/health/ready"

    ask = certify("first")
    variables = "-e DAYBOOK_TLS_CERTIFICATE=/mounted/web.pem -e DAYBOOK_TLS_KEY=/mounted/web.key"
    engine.run(f"docker run -d -p 127.0.0.1:7400:7400 -v {scratch}/mounted:/mounted:ro {variables} {IMAGE}")
    until_succeeds(engine, ask)
    until_succeeds(engine, certify("second"))


@pytest.mark.parametrize("options", ["--user 1000:1000", "--user 1000:1000 --read-only"])
def test_it_serves_under_another_user_and_commands_find_it(engine, scratch, options):
    engine.run(f"install -d -o 1000 -g 1000 {scratch}/data")
    options += f" --name daybook -p 127.0.0.1:7400:7400 -v {scratch}/data:/var/lib/daybook"
    engine.run(f"docker run -d {options} {IMAGE}")
    until_succeeds(engine, f"curl -fsS --cacert {scratch}/data/tls/ca.pem {READY}")
    engine.run("docker exec daybook daybook status && docker restart daybook")
    until_succeeds(engine, "docker exec daybook daybook status")
    engine.run("docker exec daybook daybook doctor /var/lib/daybook")


class TestDirectoryOfAnotherOwner:
    @pytest.fixture(scope="class")
    @staticmethod
    def foreign(engine, scratch):
        engine.run(f"install -d -o 1000 -g 1000 -m 755 {scratch}/foreign")
        return scratch / "foreign"

    def assert_explained(self, done, directory):
        assert done.returncode != 0
        assert all(word in done.output for word in (directory, "1000", "7400")), done.output

    def test_serve_names_it_its_owner_and_the_user(self, engine, foreign):
        done = engine.run(f"docker run --rm -v {foreign}:/var/lib/daybook {IMAGE}", code=None)
        self.assert_explained(done, "/var/lib/daybook")

    def test_so_does_backup(self, engine, foreign):
        engine.run(f"docker run -d --name daybook -v {foreign}:/backups {IMAGE}")
        until_succeeds(engine, "docker exec daybook daybook health")
        done = engine.run("docker exec daybook daybook backup /backups --keep 14", code=None)
        self.assert_explained(done, "/backups")

    def test_so_does_tls_unpack(self, engine, foreign, scratch):
        daybook("setup", "--hosts", ",".join(HOSTS), "--out", scratch / "setup")
        unpack = f"docker run --rm -i -v {foreign}:/etc/daybook {IMAGE} tls unpack - --dir /etc/daybook"
        self.assert_explained(engine.run(f"{unpack} < {scratch}/setup/n1.tar", code=None), "/etc/daybook")


class TestNodesFromSetup:
    def docker_run(self, host):
        volumes = f"-v {host}-settings:/etc/daybook -v {host}-data:/var/lib/daybook"
        return f"docker run --network nodes {volumes}"

    def until_voters(self, engine, scratch):
        access = "--ca /etc/daybook/ca.pem --to https://n1:7400"
        token = (scratch / "setup" / "admin-token").read_text().strip()
        ask = f"{self.docker_run('n1')} --rm -e DAYBOOK_TOKEN={token} {IMAGE} member list --json {access}"

        def are_reachable():
            done = engine.run(ask, code=None)
            return done.returncode == 0 and [row["reachable"] for row in done.json["members"]] == [True] * 3

        eventually(are_reachable, "three nodes are reachable")

    def test_the_generated_settings_start_them_on_new_volumes(self, engine, scratch):
        daybook("setup", "--hosts", ",".join(HOSTS), "--out", scratch / "setup")
        engine.run("docker network create nodes")
        for host in HOSTS:
            run = self.docker_run(host)
            engine.run(f"{run} --rm -i {IMAGE} tls unpack - --dir /etc/daybook < {scratch}/setup/{host}.tar")
            engine.run(f"{run} -d --name {host} {IMAGE} node --config /etc/daybook/node.conf")
        beside = "docker run -d --name gateway --network container:n1 -v n1-settings:/etc/daybook"
        engine.run(f"{beside} {IMAGE} gateway --config /etc/daybook/gateway.conf")
        self.until_voters(engine, scratch)

    def test_a_node_lives_where_its_settings_say_and_starts_again(self, engine, scratch):
        engine.run("docker cp n2:/var/lib/daybook/node/identity - >/dev/null && docker restart n2")
        self.until_voters(engine, scratch)

    def test_a_node_does_not_found_an_emptied_volume_again(self, engine):
        engine.run("docker rm --force n3 && docker volume rm n3-data")
        done = engine.run(
            f"{self.docker_run('n3')} --rm {IMAGE} node --config /etc/daybook/node.conf", code=4
        )
        assert "member" in done.output
