"""Docker Compose with MinIO: the guide's one command brings a lost cluster back, and never makes a second one."""

import pytest
from support.containers import GUIDES_BUCKET, block, curl, eventually, guides_bucket
from support.guides import replaced


class TestBucket:
    @pytest.fixture(scope="class")
    @staticmethod
    def bucket(engine):
        with guides_bucket(engine) as settings:
            yield settings

    def test_the_bucket_gets_the_events(self, compose, bucket):
        compose.start(bucket)
        compose.until_copied()

    def test_the_shipped_alerts_are_silent(self, compose):
        compose.assert_no_alert()

    def test_one_command_brings_back_what_was_copied_and_clients_need_nothing_new(self, compose):
        compose.post()
        compose.until_copied()
        compose.run("docker compose down --volumes")
        compose.run(block("db1 daybook restore s3://"))
        compose.until_whole()
        compose.post()
        compose.assert_nothing_lost()

    def test_a_restore_beside_running_hosts_takes_no_event(self, compose):
        running = compose.status("db2")["cluster_id"]
        refused = compose.daybook("db1", f"restore {GUIDES_BUCKET}", code=None)
        assert refused.returncode != 0 and "stop Daybook first" in refused.stderr
        with compose.clients():
            compose.run(replaced(block("restore /var/lib/daybook"), {"/var/lib/daybook": GUIDES_BUCKET}))
            eventually(
                lambda: "db2" in compose.daybook("db1", "health", code=None).output, "db1 has met the others"
            )
        assert "action-successful" not in compose.run(curl(), code=None).stdout
        compose.names = ("db2", "db3")
        assert compose.status("db2")["cluster_id"] == running
        compose.assert_nothing_lost()

    def test_no_log_shows_a_secret(self, compose):
        lines = (compose.folder / ".env").read_text().splitlines()
        secrets = [line.partition("=")[2] for line in lines if "SECRET" in line]
        logs = compose.run("docker compose logs").output
        assert len(secrets) == 2 and not any(secret in logs for secret in secrets)
