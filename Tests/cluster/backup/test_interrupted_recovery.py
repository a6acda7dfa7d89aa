"""No step of `daybook recover` puts an older revision in place of a newer one."""

import pytest
from support.dated_backups import undated
from support.interrupted_posts import run_with_relay
from support.wire import event

STOP = {"stop_time": "2030-01-01T00:00:00Z"}


@pytest.fixture
def server(start_cluster):
    """Restored from a backup that has only the first revision of `known`."""
    server = start_cluster(serve=True, token_flags=("--application", "planox2"))
    post(server, "known", "first")
    server.run("backup", undated(server.directory / "backup"))
    for name in ("known", "new"):
        post(server, name, "second")
        post(server, name, "third")
    server.stop()
    server.offline("restore", server.directory / "backup", "--data", server.data(), "--replace", "--keep-tokens")
    server.start_all()
    yield server
    server.close()


def post(server, name, note, **more):
    server.append([event(name, notes=[note], **STOP | more)], server.token)


def current(server):
    return {row["unique_id"]: row["notes"][0] for row in server.run("search", "--json").rows}


def test_a_compaction_after_a_killed_recovery_keeps_the_correction(server):
    post(server, "known", "corrected")
    run_with_relay(server, ["recover", str(server.data())], lambda posts: posts == 0)
    server.run("compact", "--wait")
    assert current(server) == {"known": "corrected", "new": "third"}
    assert "left to recover" in server.run("recover", server.data()).stdout
    assert current(server) == {"known": "corrected", "new": "third"}


def test_a_post_after_the_comparison_stays_current(server):
    def correct(posts):
        for name in ("known", "new") if posts == 0 else ():
            post(server, name, "corrected")
        return True

    run_with_relay(server, ["recover", str(server.data())], correct)
    assert current(server) == {"known": "corrected", "new": "corrected"}
    rows = [(row["notes"][0], row.get("current", True)) for row in server.replay() if row["unique_id"] == "new"]
    assert rows == [("corrected", True), ("second", False), ("third", False)]
    assert '(not current) ["third"]' in server.run("history", "new").stdout


def test_a_start_that_is_repeated_after_the_comparison_gets_its_stop(server):
    def repeat_start(posts):
        if posts == 0:
            post(server, "new", "start", stop_time=None)
        return True

    run_with_relay(server, ["recover", str(server.data())], repeat_start)
    assert current(server) == {"known": "third", "new": "third"}


def test_a_return_to_earlier_content_is_recovered_once(server):
    server.run("recover", server.data())
    server.run("backup", undated(server.directory / "later"))
    post(server, "known", "first", expected_revision=3)
    server.stop()
    server.offline("restore", server.directory / "later", "--data", server.data(), "--replace", "--keep-tokens")
    server.start_all()
    assert "recovered 1 revision," in server.run("recover", server.data()).stdout
    assert current(server) == {"known": "first", "new": "third"}
    assert "left to recover" in server.run("recover", server.data()).stdout


@pytest.mark.parametrize("flags", [(), ("--copy",)])
def test_an_export_keeps_the_current_revision_in_another_store(server, start_cluster, flags):
    post(server, "known", "corrected")
    server.run("recover", server.data())
    server.run("export", "--out", server.directory / "all.ndjson")
    other = start_cluster(serve=True)
    other.run("append", server.directory / "all.ndjson", *flags)
    assert current(other) == {"known": "corrected", "new": "third"}
