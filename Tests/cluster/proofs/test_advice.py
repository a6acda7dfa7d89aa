"""Errors and warnings of `init`, `verify` and `compact`: they name the cause, and only a true one."""

import re
import shutil
from types import SimpleNamespace

import pytest
from support.cluster import TIMEOUT
from support.dated_backups import undated
from support.forged_export import pack, tar_entry
from support.harness import until
from support.program import daybook
from support.sandbox import SERVE_FLAGS
from support.wire import event


@pytest.mark.parametrize(
    ("members", "cause"),
    [
        pytest.param("0=127.0.0.1:7401", "node IDs start at 1", id="node-0"),
        pytest.param("1=127.0.0.1:7401,1=127.0.0.1:7402", "node 1 is listed twice", id="twice"),
        pytest.param("127.0.0.1:7401", "expected ID=HOST:PORT", id="no-id"),
        pytest.param("1=127.0.0.1", "the address of node 1 must be HOST:PORT", id="no-port"),
    ],
)
def test_wrong_members_are_a_usage_error_of_init_cluster(scratch, members, cause):
    files = ("--genesis", scratch / "genesis", "--admin-token-file", scratch / "token")
    assert cause in daybook("init", "cluster", *files, "--members", members, code=2).output
    assert list(scratch.iterdir()) == []


def add_lagging_readers(server):
    """A subscription and a paused sink, which lag by administrative events."""
    server.append([event("first")])
    server.call("POST", "/v1/subscriptions", {"name": "reader"})
    # No gateway has its secret, so nothing is sent.
    server.run("sink", "create", "hook", "--kind", "webhook", f"http://127.0.0.1:{server.port + 2}/")
    server.run("sink", "pause", "hook")
    until(lambda: server.call("GET", "/v1/sinks")["sinks"][0]["behind"], TIMEOUT, "the sink lags")


@pytest.mark.cluster(flags=SERVE_FLAGS)
class TestLaggingReaders:
    def test_compact_does_not_warn_of_a_lag_of_administrative_events(self, server):
        add_lagging_readers(server)
        assert "warning" not in server.run("compact", "--dry-run").output

    def test_compact_does_not_warn_of_an_unread_revision_that_stays(self, server):
        server.append([event("unread"), event("first", notes=["revised"])])
        done = server.run("compact", "--dry-run", "--json")
        assert (done.json["events_gone"], done.json["readers"]) == (1, [])
        assert "warning" not in server.run("compact", "--dry-run").output

    def test_compact_names_the_readers_of_an_unread_revision_that_would_go(self, server):
        server.append([event("unread", notes=["revised"])])
        output = server.run("compact", "--dry-run").output
        for reader in ("sink hook", "subscription reader"):
            assert re.search(f"would wait for {reader}: 1 outdated revision stays", output), output
        assert "warning" not in output

    def test_compact_also_names_them_to_a_caller_who_cannot_see_that_event(self, server):
        limited = ("--kind", "admin", "--name", "limited", "--application", "planox2")
        token = server.run("token", "create", *limited, "--json").json["token"]
        assert "would wait for sink hook" in server.run("compact", "--dry-run", token=token).output


class TestVerify:
    @pytest.fixture(scope="class")
    @classmethod
    def store(cls, start_cluster, scratch):
        """The data of a stopped server, and its signed backup."""
        server, backup = start_cluster(serve=True, flags=SERVE_FLAGS), scratch / "backup"
        add_lagging_readers(server)
        until(
            lambda: server.run("backup", undated(backup)) and (backup / "checkpoint").exists(),
            TIMEOUT,
            "a backup has a checkpoint",
            0.5,
        )
        assert server.stop() == 0
        key = (backup / "log.vkey").read_text(encoding="ascii").strip()
        return SimpleNamespace(data=server.data(), backup=backup, key=("--key", key))

    @pytest.fixture
    def verify(self, scratch):
        return lambda *words, code=0: daybook("verify", *words, code=code, cwd=scratch).output

    def test_a_key_for_a_data_directory_says_where_a_checkpoint_comes_from(self, store, verify):
        assert "Give a backup with --tree DIR" in verify(store.data, *store.key, code=2)
        assert "has none" in verify(store.data, *store.key, "--tree", store.data, code=2)
        verify(store.data, *store.key, "--tree", store.backup)

    def test_a_missing_checkpoint_and_a_file_given_as_the_key_are_named(self, store, verify, scratch):
        unsigned = shutil.copytree(store.backup, scratch / "unsigned")
        (unsigned / "checkpoint").unlink()
        assert "has no checkpoint" in verify(unsigned, *store.key, code=4)
        assert "there is no file absent" in verify(store.data, *store.key, "--checkpoint", "absent", code=4)
        assert '--key "$(cat ' in verify(store.backup, "--key", store.backup / "log.vkey", code=2)

    def test_a_checkpoint_or_tree_without_a_key_is_refused(self, store, verify):
        assert "--tree requires --key" in verify(store.data, "--tree", store.backup, code=2)
        assert "requires --key" in verify(store.data, "--checkpoint", store.backup / "checkpoint", code=2)

    def test_members_that_a_tar_hides_in_a_directory_are_reported(self, store, verify, scratch):
        members = pack([(path.name, path.read_bytes()) for path in sorted(store.backup.iterdir())])[:-1024]
        path, gap = scratch / "backup.tar", "1 member of the tar that no backup has"
        for hidden in (b"", tar_entry("checkpoint", b"replaced")):
            path.write_bytes(members + tar_entry("./", hidden, {156: b"5"}) + bytes(1024))
            assert (gap in verify(path, *store.key)) == bool(hidden)

    def test_the_path_of_a_member_may_begin_in_the_prefix_of_its_header(self, store, verify, scratch):
        first, *others = sorted(store.backup.iterdir())
        rest = pack([(f"nightly/{other.name}", other.read_bytes()) for other in others])
        path = scratch / "backup.tar"
        path.write_bytes(tar_entry(first.name, first.read_bytes(), {345: b"nightly"}) + rest)
        verify(path, *store.key)
        path.write_bytes(tar_entry(f"nightly/{first.name}", first.read_bytes(), {345: b"other"}) + rest)
        assert "more than one backup" in verify(path, *store.key, code=4)
