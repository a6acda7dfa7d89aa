"""The keys and settings in a bucket: when they are uploaded, under which secret, and how they come back."""

import shutil
import ssl
import urllib.request

import pytest
from support.buckets import s3_server
from support.cluster import USUAL_TOKEN
from support.harness import until
from support.program import daybook

SECRET = {"DAYBOOK_BACKUP_SECRET": "a secret of the backups"}
CLUSTER_SECRET = {"DAYBOOK_CLUSTER_SECRET": "aB" * 32}
KEYS = ("tls/ca.key", "tls/ca.pem", "genesis.target-key")
NAMED = ("--host-name", "localhost")


@pytest.fixture(scope="module")
def store(tmp_path_factory):
    with s3_server(tmp_path_factory.mktemp("s3")) as running:
        yield running


@pytest.fixture(scope="class")
def bucket(store):
    return store.bucket()


def back_up(server, bucket, secret, **options):
    variables = bucket.variables() | secret | {"DAYBOOK_DATA": str(server.data())}
    return server.run("backup", bucket.url, environment=variables, **options)


def run(bucket, secret, command, *words, **options):
    """Runs a command on the bucket, and returns its output on one line."""
    done = daybook(command, bucket.url, *words, environment=bucket.variables() | secret, **options)
    return " ".join(done.output.split())


def keys_in(data):
    return {name: (data / name).read_bytes() for name in KEYS}


@pytest.mark.cluster(flags=NAMED, token_flags=USUAL_TOKEN)
class TestBackupsByHand:
    def test_without_a_secret_nothing_is_uploaded_and_all_commands_say_so(self, server, bucket, scratch):
        server.run("target", "create", "chat", "--kind", "json", input="https://chat.example.com/hook")
        done = back_up(server, bucket, {})
        assert "set DAYBOOK_BACKUP_SECRET" in done.stderr and "not in the backup: the key" in done.stdout
        assert "this process uploads no keys" in done.stderr
        assert bucket.keys("keys/") == []
        assert "has no keys and settings" in run(bucket, {}, "doctor", code=1)
        assert "has no keys and settings" in run(bucket, {}, "verify")
        assert "has no keys and settings" in run(bucket, {}, "restore", "--data", scratch / "bare")

    def test_a_short_secret_fails_the_run_and_costs_no_backup(self, server, bucket):
        before = bucket.keys("backups/")
        said = back_up(server, bucket, {"DAYBOOK_BACKUP_SECRET": "short"}, code=4).stderr
        assert "the backup is good" in said and "at least 12 characters" in said
        assert bucket.keys("keys/") == [] and set(bucket.keys("backups/")) - set(before)

    def test_the_secret_of_the_cluster_is_the_default(self, server, bucket):
        assert "not in the backup" not in back_up(server, bucket, CLUSTER_SECRET).stdout
        assert "which the secret opens" in run(bucket, {"DAYBOOK_BACKUP_SECRET": "Ab" * 32}, "verify")

    def test_another_secret_by_hand_destroys_nothing(self, server, bucket, tmp_path):
        (first,) = bucket.keys("keys/")
        assert f"{first}, which stays" in back_up(server, bucket, SECRET | CLUSTER_SECRET).stderr
        assert f"under another secret {first}" in run(bucket, SECRET, "verify")
        assert "keys: the certificate authority" in run(
            bucket, CLUSTER_SECRET, "restore", "--data", tmp_path / "data"
        )

    def test_only_a_change_is_uploaded_and_replaces_the_object(self, server, bucket):
        assert "is now replaced" in back_up(server, bucket, SECRET | {"DAYBOOK_NIGHTLY": "true"}).stderr
        second = bucket.keys("keys/")
        server.offline("tls", "renew", "--dir", server.data() / "tls", "--permit", "audit.example.org")
        back_up(server, bucket, SECRET)
        assert [key[-2:] for key in (*second, *bucket.keys("keys/"))] == ["/2", "/3"]

    def test_a_key_that_the_host_has_lost_stays_in_the_bucket(self, server, bucket):
        before, key = bucket.objects("keys/"), server.data() / "genesis.target-key"
        away = key.rename(server.directory / "away")
        back_up(server, bucket, SECRET)
        away.rename(key)
        assert bucket.objects("keys/") == before

    def test_no_object_has_a_key_in_the_clear(self, server, bucket):
        files = keys_in(server.data())
        secrets = files["tls/ca.key"].splitlines()[1], files["genesis.target-key"][-65:-1]
        assert not any(secret in content for content in bucket.objects().values() for secret in secrets)

    @pytest.mark.parametrize(
        ("secret", "cause"),
        [
            ({}, "no secret is set"),
            (CLUSTER_SECRET, "wrong secret"),
            ({"DAYBOOK_BACKUP_SECRET": "x"}, "wrong secret"),
        ],
    )
    def test_a_restore_without_the_secret_writes_nothing(self, bucket, tmp_path, secret, cause):
        said = run(bucket, secret, "restore", "--data", tmp_path / "data", "--replace", code=1)
        assert cause in said and "--without-keys" in said
        assert list(tmp_path.iterdir()) == []

    def test_the_events_come_back_without_the_keys(self, bucket, tmp_path):
        said = run(bucket, {}, "restore", "--data", tmp_path / "data", "--without-keys")
        assert "The key of stored targets (chat)" in said and not (tmp_path / "data/tls").exists()

    def test_a_changed_object_is_called_damaged(self, bucket, tmp_path):
        ((key, content),) = bucket.objects("keys/").items()
        bucket.put(key, content[:100] + bytes([content[100] ^ 1]) + content[101:])
        for words in (("verify",), ("doctor",), ("restore", "--data", tmp_path / "data")):
            assert f"{key} are damaged" in run(bucket, SECRET, *words, code=1)
        bucket.put(key, content)

    def test_the_keys_of_another_store_are_set_aside(self, server, bucket, start_cluster):
        other = start_cluster(serve=True, flags=NAMED)
        other.stop()
        own = keys_in(other.data())
        run(bucket, SECRET, "restore", "--data", other.data(), "--replace")
        assert keys_in(other.data()) == keys_in(server.data())
        assert (other.data() / "tls.before-restore/ca.key").read_bytes() == own["tls/ca.key"]
        assert (other.data() / "genesis.target-key.before-restore").read_bytes() == own["genesis.target-key"]

    def test_newer_keys_of_the_same_log_stay(self, server, bucket):
        server.offline("tls", "renew", "--dir", server.data() / "tls", "--permit", "audit.example.net")
        server.stop()
        newer = keys_in(server.data())
        assert "may be newer" in run(
            bucket, SECRET, "restore", "--data", server.data(), "--replace", "--keep-tokens"
        )
        assert keys_in(server.data()) == newer
        server.start_all()
        server.admin_token = server.admin_token_file.read_text().strip()


def findings(server):
    return [row["problem"] for row in server.run("doctor", "--json", code=None).json["findings"]]


def test_a_server_saves_its_keys_and_its_clients_outlive_it(start_cluster, store):
    bucket = store.bucket()
    variables = bucket.variables() | {"DAYBOOK_FOLLOW_INTERVAL_MS": "100"}
    flags = (*NAMED, "--backup-directory", bucket.url)
    server = start_cluster(serve=True, flags=flags, environment=variables, token_flags=USUAL_TOKEN)
    assert any("does not upload its keys" in problem for problem in findings(server))

    server.restart(1, "--console-url", "https://audit.example.com", environment=SECRET)
    assert not any("does not upload its keys" in problem for problem in findings(server))
    first = until(lambda: bucket.keys("keys/"), 60, "the keys are uploaded", 0.1)
    server.offline("tls", "renew", "--dir", server.data() / "tls", "--permit", "audit.example.org")
    until(lambda: bucket.keys("keys/")[0] != first[0], 60, "the change is uploaded", 0.1)
    server.run("target", "create", "chat", "--kind", "json", input="https://chat.example.com/hook")
    back_up(server, bucket, SECRET)
    trust, keys = ssl.create_default_context(cafile=server.data() / "tls/ca.pem"), keys_in(server.data())
    server.stop()
    assert SECRET["DAYBOOK_BACKUP_SECRET"] not in server.log()
    shutil.rmtree(server.data())

    said = run(bucket, SECRET, "restore", "--data", server.data(), "--replace", "--keep-tokens")
    assert "DAYBOOK_CONSOLE_URL" in said and "The key of stored targets" not in said and "TLS" not in said
    assert (
        "DAYBOOK_CONSOLE_URL=https://audit.example.com\n"
        in (server.data() / "saved-settings/variables").read_text()
    )
    server.restart(environment=SECRET)
    assert keys_in(server.data()) == keys
    assert server.post("after the loss").status == 200
    opener = urllib.request.build_opener(
        urllib.request.ProxyHandler({}), urllib.request.HTTPSHandler(context=trust)
    )
    with opener.open(f"https://localhost:{server.port}/health/ready") as response:
        assert response.status == 200
