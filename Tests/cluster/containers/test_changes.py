"""The guide's recipes that change a cluster under Docker Compose, each with its way back."""

import re

import pytest
from support.containers import PORTS, block, curl, eventually, guides_bucket
from support.engine import NAME_SERVER

pytestmark = pytest.mark.long_only

NEW_SECRET = "sed -i"


def refusals(compose):
    pages = " ".join(f"https://localhost:{port}/metrics" for port in PORTS.values())
    metrics = compose.run(f"curl -fsS --cacert ca.pem {pages}").stdout
    return re.findall(r'(?m)^daybook_gateway_requests_total\{status="4\d\d"\} [1-9].*', metrics)


def key_files(compose):
    volume = compose.volume("daybook_db2-data")
    keys = [*volume.glob("tls/*ca.key"), *volume.glob("genesis.*-key")]
    return {key.name: key.read_bytes() for key in keys}


class TestSettings:
    @pytest.fixture(scope="class")
    @staticmethod
    def bucket(engine):
        with guides_bucket(engine) as settings:
            yield settings

    def test_another_machine_reaches_each_host_by_the_given_name(self, compose):
        compose.start(block("CLIENT_NAMES"))
        for port in PORTS.values():
            place = f"audit.example.com:{port}"
            compose.run(
                f"curl -fsS --cacert ca.pem --resolve {place}:{NAME_SERVER} https://{place}/health/live"
            )
        compose.until_backed_up()
        compose.until_well()

    def test_a_rollout_stops_no_second_host(self, compose, bucket):
        compose.run(bucket + "docker compose stop db3")
        running = compose.containers()
        assert "Do not stop node" in compose.run(block("--can-stop")).stdout
        assert compose.containers() == running

    def test_a_bucket_is_added_once_the_host_is_back(self, compose):
        compose.run("docker compose start db3")
        compose.until_whole()
        with compose.clients():
            compose.roll_out()
        compose.run(block("retire-backup"))
        compose.until_copied()
        compose.run(block("daybook verify"))
        compose.until_well()

    def test_hosts_with_another_secret_are_no_refused_clients(self, compose):
        compose.run(block(NEW_SECRET) + "docker compose up --detach --wait db1")
        eventually(lambda: "DAYBOOK_CLUSTER_SECRET" in str(compose.status("db2")["findings"]), "a finding")
        assert refusals(compose) == []

    def test_the_new_secret_opens_the_keys_in_the_bucket(self, compose):
        with compose.clients():
            compose.run(block("--can-stop"), seconds=900)
        compose.until_well()
        compose.until_copied()
        compose.run("docker compose down --volumes\n" + block("db1 daybook restore s3://"))
        compose.until_whole()
        compose.post()
        compose.assert_nothing_lost()


class TestWithoutBucket:
    def test_a_copied_folder_comes_back_on_an_empty_machine(self, compose):
        compose.start()
        compose.until_backed_up()
        compose.daybook("db1", "backup /var/backups/daybook")
        compose.run(block("docker compose cp") + "docker compose down --volumes")
        compose.run(block("--user 0") + block("curl").splitlines()[0])
        compose.until_whole()
        compose.post()
        compose.assert_nothing_lost()
        compose.until_backed_up()
        compose.until_well()

    def test_the_recipe_for_a_break_in_keeps_the_events_and_no_key_or_token(self, compose):
        before = key_files(compose)
        compose.run(block(NEW_SECRET) + block("--keep-tokens=false") + block("curl").splitlines()[0])
        compose.until_whole()
        after = key_files(compose)
        assert len(before) >= 3 and not set(before.values()) & set(after.values())
        assert "action-successful" not in compose.run(curl()).stdout
        compose.run(block("curl"))
        compose.post()
        compose.assert_nothing_lost()
