"""`restore --until TIME` on dated backups, in a directory and in a bucket."""

import datetime
import shutil
from types import SimpleNamespace

import pytest
from support.buckets import s3_server
from support.cluster import USUAL_TOKEN
from support.harness import until
from support.program import Daybook, daybook


def names(server):
    return [(row["unique_id"], row["script_name"]) for row in server.replay() if "unique_id" in row]


@pytest.fixture(scope="class")
def place(request, tmp_path_factory):
    root = tmp_path_factory.mktemp("backups")
    if not request.cls.uses_bucket:
        yield SimpleNamespace(path=str(root / "dated"), variables={})
        return
    with s3_server(root) as store:
        bucket = store.bucket()
        yield SimpleNamespace(path=bucket.url, variables=bucket.variables())


def back_up(server, place):
    name = server.run("backup", place.path, "--json", environment=place.variables).json["backup"]
    return f"{place.path}/{name}"


def post(server, name, script="first"):
    """Returns the row of the new revision."""
    sequence = server.post(name, script_name=script).json["data"]["sequence"]
    return server.replay(f"from={sequence}")[0]


@pytest.fixture(scope="class")
def story(place, start_cluster):
    """Three backups. Only pieces have both revisions of `c`, and only the last backup knows of the removals."""
    server = start_cluster(serve=True, token_flags=USUAL_TOKEN)
    rows = {"a": post(server, "a"), "erased": post(server, "erased")}
    backups = [back_up(server, place)]
    rows |= {"b": post(server, "b"), "b2": post(server, "b2")}
    backups.append(back_up(server, place))
    variables = server.client_variables() | place.variables
    with Daybook("backup", place.path, "--follow", "--follow-interval-ms", "50", environment=variables):
        rows |= {"c": post(server, "c"), "c again": post(server, "c", "second"), "d": post(server, "d")}

        def copied():
            return [copy.get("last_sequence", -1) for copy in server.status()["backups"].get("copies", [])]

        until(lambda: max(copied(), default=-1) >= rows["d"]["sequence"], 60, "the pieces are written", 0.05)
    server.run("compact", "--policy", "latest", "--confirm", "--wait")
    server.run("erase", "erased", "--reason", "asked", "--wait")
    server.run("token", "delete", server.token.split("_")[2])
    backups.append(back_up(server, place))
    return SimpleNamespace(server=server, rows=rows, backups=backups)


def restored(place, data, moment, *flags, source=None, zone="UTC", **options):
    words = ("restore", source or place.path, "--data", data, "--until", moment, *flags)
    return daybook(*words, environment=place.variables | {"TZ": zone}, **options)


class TestDirectory:
    uses_bucket = False

    @pytest.mark.parametrize(("event", "backup"), [("erased", 0), ("b2", 1), ("c again", 1)])
    def test_the_oldest_backup_with_all_earlier_events_is_cut(self, story, place, tmp_path, event, backup):
        row = story.rows[event]
        found = restored(place, tmp_path / "data", row["recorded_at"], "--json").json
        assert found["parent_size"] == found["until_sequence"] == row["sequence"]
        assert found["source"] == story.backups[backup]

    def test_a_local_time_is_read_in_the_machines_zone(self, story, place, tmp_path):
        row = story.rows["d"]
        moment = datetime.datetime.fromisoformat(row["recorded_at"]) + datetime.timedelta(hours=9)
        said = restored(place, tmp_path / "data", f"{moment:%Y-%m-%d %H:%M:%S.%f}", zone="Asia/Tokyo").stdout
        assert f"until: {row['recorded_at']}, which is sequence {row['sequence']}." in said

    def test_a_number_is_a_sequence_of_the_newest_backup(self, story, place, tmp_path):
        found = restored(place, tmp_path / "data", "3", "--json").json
        assert (found["source"], found["parent_size"], found.get("until_time")) == (story.backups[2], 3, None)

    def test_a_named_backup_is_not_replaced_and_its_end_is_told(self, story, place, tmp_path):
        said = restored(place, tmp_path / "data", "now", source=story.backups[0]).stdout
        assert f"restored from: {story.backups[0]}\n" in said and "no later one before that moment" in said

    @pytest.mark.parametrize(
        ("moment", "code", "cause"),
        [
            ("2001-02-03", 1, "no event that was recorded before"),
            ("2999-01-01", 2, "in the future"),
            ("soon", 2, "or a time"),
        ],
    )
    def test_an_impossible_time_is_refused(self, story, place, tmp_path, moment, code, cause):
        assert cause in restored(place, tmp_path / "data", moment, code=code).stderr
        assert list(tmp_path.iterdir()) == []

    def test_a_compaction_is_undone_and_later_removals_are_repeated(self, story, place):
        server = story.server
        server.stop()
        shutil.rmtree(server.data())
        restored(place, server.data(), story.rows["d"]["recorded_at"], "--keep-tokens")
        server.start_all()
        assert names(server) == [
            ("a", "first"),
            ("b", "first"),
            ("b2", "first"),
            ("c", "first"),
            ("c", "second"),
        ]
        assert server.post("late").status == 401


class TestBucket(TestDirectory):
    uses_bucket = True
