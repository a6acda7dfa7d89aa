"""Every object of a bucket that a server has written is removed and changed in turn."""

import shutil

import pytest
from support.buckets import KINDS, s3_server
from support.harness import until

SECRET = {"DAYBOOK_BACKUP_SECRET": "a secret for the keys"}


def fill(start_cluster, bucket):
    """Leaves one backup with its keys and at least three pieces."""
    following = {"DAYBOOK_BACKUP_DIRECTORY": bucket.url, "DAYBOOK_FOLLOW_INTERVAL_MS": "100"}
    environment = bucket.variables() | following | SECRET
    server = start_cluster(serve=True, token_flags=("--application", "planox2"), environment=environment)
    until(lambda: bucket.keys("keys/") and bucket.keys("pieces/"), 120, "the copy follows", 0.1)
    for number in range(2):
        count = len(bucket.keys("pieces/"))
        assert server.post(f"run-{number}").status == 200
        until(lambda count=count: len(bucket.keys("pieces/")) > count, 120, "a piece is written", 0.1)
    server.stop()
    return server


@pytest.mark.one_in(2)
@pytest.mark.parametrize("kind", KINDS)
def test_verify_and_restore_tell_of_any_missing_or_changed_object(scratch, start_cluster, rng, kind):
    with s3_server(scratch, kind) as store:
        bucket = store.bucket()
        server = fill(start_cluster, bucket)

        def outcomes():
            shutil.rmtree(scratch / "restored", ignore_errors=True)
            return [
                server.offline(*words, environment=bucket.variables() | SECRET, code=None)
                for words in [("verify", bucket.url), ("restore", bucket.url, "--data", scratch / "restored")]
            ]

        assert [(done.returncode, "warning" in done.stderr) for done in outcomes()] == [(0, False)] * 2
        last_piece, unnoticed = bucket.keys("pieces/")[-1], []
        for key, content in bucket.objects().items():
            changed = bytearray(content or b"\0")
            changed[rng.randrange(len(changed))] ^= 1 << rng.randrange(8)
            # Nothing can show that the last piece is missing.
            for replacement in (bytes(changed), None)[: 1 if key == last_piece else 2]:
                bucket.delete(key) if replacement is None else bucket.put(key, replacement)
                # The events need neither the keys nor the mark of a finished run, so a warning is enough.
                warning = key if key.endswith(".done") else None
                if key.startswith("keys/") and replacement is None:
                    warning = "has no keys"
                for done in outcomes():
                    if done.returncode == 0 and not (warning and warning in done.output):
                        unnoticed.append((key, "changed" if replacement else "missing", done.args[1]))
            bucket.put(key, content)
        assert unnoticed == []
