"""Dated backups in a bucket of a real S3 server: what is uploaded, damage, pruning, other logs and other writers."""

import contextlib
import json
import re
import signal

import pytest
from support.bucket_proxy import BucketFault, BucketProxy
from support.buckets import KINDS, s3_server
from support.dated_backups import clock_after, night
from support.harness import until
from support.program import Daybook
from support.stored_files import holding
from support.wire import CREATE, event, post


@pytest.fixture(scope="module")
def store(tmp_path_factory):
    with s3_server(tmp_path_factory.mktemp("s3")) as running:
        yield running


def use(box, bucket):
    box.environment |= bucket.variables() | {"TMPDIR": str(box.fresh("tmp"))}
    return bucket


@pytest.fixture(scope="class")
def running(box):
    with box.serving(box.root / "data"):
        yield


@pytest.fixture
def bucket(box, store):
    return use(box, store.bucket())


def listed(box, bucket):
    lines = box.run("backup", "list", bucket.url, "--json").expect(0).stdout.splitlines()
    return [json.loads(line)["path"] for line in lines]


def parts(bucket, name):
    """The file of the named backup to which each key belongs."""
    (key,) = (key for key in bucket.keys("backups/") if key.endswith(name))
    files = json.loads(bucket.get(key).split(b"\n")[0])["files"]
    return {f"files/{key.split('/')[1]}/{part}": file["name"] for file in files for part in file["parts"]}


def post_secret(box, name):
    token = (box.root / "data/admin-token").read_text().strip()
    assert post(box.port, CREATE, event(name, token=token, notes=[f"{name}-text"])).status == 200


def holds(box, bucket, text):
    """Whether any object has the text. Each is searched as a segment, which may be compressed."""
    folder = box.fresh("objects")
    for number, content in enumerate(bucket.objects().values()):
        (folder / f"{number:020}.segment").write_bytes(content)
    return bool(holding(folder, text))


def flipped(content):
    return content[:-2] + bytes([content[-2] ^ 1]) + content[-1:]


@pytest.mark.usefixtures("running")
class TestUploads:
    @pytest.mark.parametrize("kind", KINDS)
    def test_only_what_changed_is_uploaded_through_faults_and_all_restores(
        self, box, store, kind, rng, tmp_path
    ):
        with contextlib.nullcontext(store) if kind == store.kind else s3_server(tmp_path, kind) as server:
            bucket = use(box, server.bucket())
            with BucketProxy(server) as proxy:
                proxy.sometimes(rng, 0.1)
                first = night(box, bucket.url, "14", "--json", AWS_ENDPOINT_URL=proxy.url).expect(0).json
                proxy.heal()
                before, count = bucket.objects(), len(proxy.written())
                second = (
                    box.run("backup", bucket.url + "/", "--json", AWS_ENDPOINT_URL=proxy.url).expect(0).json
                )
                written = {target.split("/", 3)[3] for target in proxy.written()[count:]}
            assert before.items() <= bucket.objects().items() and not written & before.keys()
            old, new = (parts(bucket, made["backup"]) for made in (first, second))
            assert {key for key, name in old.items() if name.endswith(".segment")} < new.keys()
            assert second["objects_uploaded"] == len(new.keys() - old.keys())
            for made, path in zip((first, second), listed(box, bucket), strict=True):
                box.run("verify", path).expect(0, f"events 0 to {made['next_sequence'] - 1}\n")
            box.run("restore", bucket.url, "--data", box.fresh("new")).expect(0, f"restored from: {path}\n")
            assert [*(box.root / "tmp").iterdir(), *box.root.glob(".daybook*")] == []
        row = box.run("status", "--json").json["backups"]["destinations"][0]
        assert (row["destination"], row["verified"], row["same_disk"], row["keep"]) == (
            bucket.url,
            True,
            False,
            "14",
        )

    def test_any_missing_or_changed_object_is_reported(self, box, bucket):
        night(box, bucket.url).expect(0)
        name = night(box, bucket.url, "14", "--json").expect(0).json["backup"]
        record, done = (key for key in bucket.keys("backups/") if name in key)
        for key in (record, *parts(bucket, name)):
            content = bucket.get(key)
            for spoil in (bucket.delete, lambda key, content=content: bucket.put(key, flipped(content))):
                spoil(key)
                box.run("verify", bucket.url).expect(1, key)
                box.run("restore", bucket.url, "--data", box.root / "never").expect(1, key)
            box.run("doctor", bucket.url, "--to", "none", "--json").expect(1, key)
            bucket.put(key, content)
        assert not (box.root / "never").exists()
        bucket.delete(done)
        box.run("verify", bucket.url).expect(0, done)

    def test_the_next_backup_replaces_damaged_objects_for_all_backups(self, box, bucket):
        first = night(box, bucket.url, "14", "--json").expect(0).json["backup"]
        night(box, bucket.url).expect(0)
        keys = {name: key for key, name in parts(bucket, first).items()}
        changed = keys[min(name for name in keys if name.endswith(".segment"))]
        bucket.put(changed, flipped(bucket.get(changed)))
        bucket.delete(keys[max(name for name in keys if name.endswith(".segment"))])
        box.run("restore", bucket.url, "--data", box.fresh("rest"), "--drop-damaged").expect(0, changed)
        assert night(box, bucket.url, "14", "--json").expect(0).json["objects_damaged"] == [changed]
        for path in listed(box, bucket):
            box.run("verify", path).expect(0)

    def test_a_killed_run_leaves_the_last_backup_and_its_files_go_with_the_next(self, box, store, bucket):
        night(box, bucket.url).expect(0)
        before = listed(box, bucket)
        with BucketProxy(store) as proxy:
            proxy.once(BucketFault.HOLD, "/backups/", "PUT")
            with Daybook("backup", bucket.url, env=box.environment | bucket.variables(proxy.url)) as backup:
                until(lambda: proxy.spoiled(BucketFault.HOLD), 60, "the record is on its way")
                backup.end(signal.SIGKILL)
        (left,) = (box.root / "tmp").iterdir()
        assert (listed(box, bucket), left.stat().st_mode & 0o777) == (before, 0o700)
        night(box, bucket.url).expect(0, "2 backups kept")
        assert not left.exists()

    def test_objects_that_another_writer_prunes_meanwhile_are_uploaded_again(self, box, store, bucket):
        def choose(exchange):
            if exchange.method == "PUT" and re.search("/backups/.*Z$", exchange.target):
                for key in bucket.keys("files/"):
                    bucket.delete(key)
            return BucketFault.NONE

        with BucketProxy(store) as proxy:
            proxy.choose = choose
            night(box, bucket.url, AWS_ENDPOINT_URL=proxy.url).expect(0)
        box.run("verify", bucket.url).expect(0)

    def test_writers_at_the_same_time_leave_whole_backups(self, box, bucket):
        night(box, bucket.url).expect(0)
        writers = [Daybook("backup", bucket.url, "--keep", "3", env=box.environment) for _ in range(3)]
        assert [writer.wait() for writer in writers] == [0] * 3, [writer.said() for writer in writers]
        paths = listed(box, bucket)
        assert len(paths) >= 3
        for path in paths:
            box.run("verify", path).expect(0)

    def test_erased_bytes_and_pieces_leave_with_the_last_backup_that_has_them(self, box, bucket):
        post_secret(box, "secret")
        first = night(box, bucket.url, "1", "--json").expect(0).json
        bucket.put(f"pieces/{first['cluster_id']}/{first['backup']}/other", b"secret-text")
        box.run("erase", "secret", "--reason", "asked for", "--wait").expect(0)
        night(box, bucket.url, "1").expect(0, "1 backup kept, 1 removed")
        assert bucket.keys("pieces/") == []
        night(box, bucket.url, "1").expect(0)
        assert holds(box, bucket, b"secret-text"), "another writer may still rely on the files"
        night(box, bucket.url, "2", **clock_after(1)).expect(0)
        assert not holds(box, bucket, b"secret-text")
        for path in listed(box, bucket):
            box.run("verify", path).expect(0)

    def test_pieces_whose_record_has_vanished_stay_for_a_day(self, box, bucket):
        cluster = night(box, bucket.url, "14", "--json").expect(0).json["cluster_id"]
        bucket.put(orphan := f"pieces/{cluster}/2020-01-01T000000Z/other", b"entries")
        for days, left in ((0, [orphan]), (1, [])):
            night(box, bucket.url, **clock_after(days)).expect(0)
            assert bucket.keys("pieces/") == left

    @pytest.mark.parametrize("kind", ["versioned", "locked"])
    def test_a_bucket_that_keeps_versions_works_and_doctor_asks_for_a_rule(self, box, store, kind):
        bucket = use(box, store.bucket(**{kind: True}))
        night(box, bucket.url, "1").expect(0)
        night(box, bucket.url, "1").expect(0, "1 backup kept, 1 removed")
        box.run("verify", bucket.url).expect(0)
        box.run("doctor", bucket.url, "--to", "none", "--json").expect(1, "bucket-keeps-versions")

    def test_a_secret_in_the_url_is_neither_printed_nor_recorded(self, box):
        for url in ("s3://key:hunter2@bucket/x", "sftp://me:hunter2@host/x"):
            result = box.run("backup", url, "--metrics", box.root / "metrics")
            assert (
                result.code in (2, 4) and "hunter2" not in result.output + (box.root / "metrics").read_text()
            )
        assert holding(box.root / "data", b"hunter2") == []


class TestLogs:
    def test_another_log_and_a_rolled_back_one_change_nothing(self, box, bucket):
        data = box.root / "data"
        with box.serving(data):
            night(box, bucket.url).expect(0)
        box.fresh("snapshot", data)
        with box.serving(data):
            night(box, bucket.url).expect(0)
            night(box, bucket.url).expect(0)
        before = bucket.objects()
        for source, text in ((box.root / "snapshot", "Keep this backup"), (None, "does not continue")):
            with box.serving(box.fresh("data", source)):
                night(box, bucket.url, "1").expect(1, text)
                assert ("backup-ahead" in box.run("doctor", bucket.url, "--json").output) == bool(source)
        assert bucket.objects() == before

    def test_an_older_backup_is_restored_with_later_erasures_and_begins_a_series(self, box, bucket):
        with box.serving(box.fresh("data")):
            post_secret(box, "erased")
            night(box, bucket.url).expect(0)
            post_secret(box, "later")
            box.run("erase", "erased", "--reason", "asked for", "--wait").expect(0)
            old = night(box, bucket.url, "14", "--json").expect(0).json["cluster_id"]
        first, last = listed(box, bucket)
        said = box.run("restore", first, "--data", box.fresh("data")).expect(0, last).output
        assert ".daybook-unpacked" not in said
        with box.serving(box.root / "data"):
            box.run("recover", last, "--data", box.root / "data").expect(0, last)
            events = box.run("replay").expect(0).stdout
            assert "later-text" in events and "erased-text" not in events
            night(box, bucket.url, "1").expect(0, "begins a new series")
            assert listed(box, bucket)[0] == last
            for days in (8, 9):
                night(box, bucket.url, "1", **clock_after(days)).expect(0, "1 backup kept")
        assert [key for key in bucket.objects() if old in key and not key.startswith("keys/")] == []
        box.run("verify", bucket.url).expect(0)

    def test_a_lost_segment_is_repaired_from_the_bucket(self, box, bucket):
        with box.serving(data := box.fresh("data")):
            for _ in range(2):
                night(box, bucket.url).expect(0)
        min((data / "node").glob("*.segment")).unlink()
        box.run("repair", "--data", data, "--from", bucket.url).expect(0, f"from {bucket.url}/")
        box.run("verify", data).expect(0)
