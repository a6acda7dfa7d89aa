"""Stores that are missing as a whole, and `restore --replace`."""

import os
import pty
import shutil

import pytest
from support.accident_site import SERVICE_USER, TARGET_URL, printed_commands
from support.dated_backups import undated
from support.harness import BINARY, until
from support.program import daybook
from support.wire import event

needs_root = pytest.mark.skipif(os.geteuid() != 0, reason="only root can mount, and change owners")


@pytest.fixture
def backup(tmp_path):
    return tmp_path / "backup"


@pytest.fixture
def stopped(start_cluster, backup):
    """Has the events `old` and `new`; its backup has only `old`."""
    server = start_cluster(serve=True, flags=("--sink-allow", "127.0.0.1"))
    server.run("target", "create", "ops", "--kind", "json", input=TARGET_URL)
    server.append([event("old")])
    server.run("backup", undated(backup))
    server.append([event("new")])
    server.stop()
    return server


def served(server):
    """The ids that the server has, whose target must be readable."""
    server.start_all()
    assert [row["readable"] for row in server.call("GET", "/v1/targets")["details"]] == [True]
    names = [row["unique_id"] for row in server.replay()]
    server.stop()
    return names


def replace(source, data, **options):
    return daybook("restore", source, "--data", data, "--replace", "--keep-tokens", "--json", **options)


def commands_on(data, new):
    """Each command that takes a store, with its exit code if the store is missing."""
    serve = ("serve", "--data", data, "--listen", "127.0.0.1:0")
    return [(serve, 4), (("doctor", data), 1), (("verify", data), 1), (("restore", data, "--data", new), 1)]


def test_a_founding_is_announced_once(stopped):
    served(stopped)
    assert stopped.log().count("created a new, empty store") == 1


def test_an_interrupted_founding_is_continued(start_cluster):
    server = start_cluster(serve=True)
    for lost in ("node/tlog-key", "node"):
        server.stop()
        (server.data() / "genesis").rename(server.data() / "genesis.new")
        (server.data() / lost).rename(server.directory / lost.replace("/", "-"))
        server.start_all()
        server.append([event(lost)])


def test_no_command_takes_a_store_without_its_log_for_a_new_one(stopped, backup, tmp_path):
    shutil.rmtree(stopped.files())
    for words, code in commands_on(stopped.data(), tmp_path / "new"):
        assert f"daybook restore BACKUP --data {stopped.data()} --replace" in daybook(*words, code=code).output
    replace(backup, stopped.data())
    assert served(stopped) == ["old"]


@needs_root
def test_nothing_is_written_below_a_volume_that_is_not_mounted(stopped, backup, tmp_path):
    volume, table = tmp_path / "volume", tmp_path / "fstab"
    volume.mkdir()
    table.write_text(f"none {volume} tmpfs nofail 0 0\n")
    script = f'mount --bind {table} /etc/fstab && exec "$0" "$@"'
    for data in (volume, volume / "daybook"):
        more = [(("node", "--data", data), 4), (("restore", backup, "--data", data, "--replace"), 4)]
        for words, code in commands_on(data, tmp_path / "new") + more:
            said = daybook("-m", "sh", "-c", script, BINARY, *words, binary="unshare", code=code).output
            assert f"mount {volume}" in said
    assert list(volume.iterdir()) == []


@pytest.mark.parametrize("layout", ["serve", "restored"])
def test_a_replaced_store_is_kept_and_can_come_back(stopped, backup, tmp_path, layout):
    data = stopped.data()
    if layout == "restored":
        daybook("restore", shutil.move(data, tmp_path / "first"), "--data", data, "--keep-tokens")
    (data / "server.pem").write_text("a certificate")
    aside = replace(backup, data).json["set_aside"]
    assert served(stopped) == ["old"] and (data / "server.pem").exists()
    assert aside in daybook("doctor", data).stdout
    replace(aside, data)
    assert served(stopped) == ["old", "new"]


def test_a_refused_replacement_changes_nothing(stopped, backup):
    data = stopped.data()
    before = sorted(data.iterdir())
    assert "is a backup" in replace(data, backup, code=4).stderr
    daybook("restore", backup, "--data", data, "--replace", "--node", "2", code=4)
    daybook("restore", backup, "--data", data, environment={"DAYBOOK_REPLACE": "true"}, code=4)
    stopped.start_all()
    assert "stop Daybook first" in replace(backup, data, code=4).stderr
    assert served(stopped) == ["old", "new"] and sorted(data.iterdir()) == before


@pytest.mark.parametrize(("answer", "status"), [(b"y\n", 200), (b"no\n", 401)])
def test_a_terminal_is_asked_about_tokens(stopped, backup, answer, status):
    keyboard, terminal = pty.openpty()
    with open(keyboard, "wb", buffering=0) as typed, open(terminal, "rb") as stdin:
        typed.write(answer)
        assert "[y/n]" in daybook("restore", backup, "--data", stopped.data(), "--replace", stdin=stdin).stderr
    stopped.start_all()
    assert stopped.ask("GET", "/v1/cluster").status == status


def test_a_restore_into_the_folder_node_is_found_and_repaired(stopped, backup):
    shutil.rmtree(stopped.files())
    daybook("restore", backup, "--data", stopped.files(), "--keep-tokens")
    said = daybook("serve", "--data", stopped.data(), "--listen", "127.0.0.1:0", code=4).stderr
    (command,) = printed_commands(said)
    assert command in daybook("doctor", stopped.data(), code=1).stdout
    daybook(*command.split()[1:])
    assert served(stopped) == ["old"]


@needs_root
def test_a_restored_service_keeps_its_target_key_where_it_can_write(stopped, backup, tmp_path):
    data = tmp_path / "service"
    data.mkdir()
    os.chown(data, SERVICE_USER, SERVICE_USER)
    assert f"{data}/genesis.target-key" in daybook("restore", backup, "--data", data).stdout
    daybook("target", "create-key", "--genesis", data / "genesis")
    assert (data / "genesis.target-key").stat().st_uid == SERVICE_USER


def test_a_segment_from_before_an_erasure_is_pointed_out(stopped, backup):
    stopped.start_all()
    stopped.run("erase", "old", "--reason", "asked for", "--wait")
    stopped.stop()
    copy = shutil.copy(min(backup.glob("0*.segment")), stopped.files())
    for command in ("doctor", "verify"):
        assert printed_commands(daybook(command, stopped.data()).stdout) == [f"rm {copy}"]


def test_a_backup_that_was_copied_in_part_does_not_pass_for_whole(stopped, backup, tmp_path):
    part = tmp_path / "part"
    part.mkdir()
    shutil.copy(min(backup.glob("0*.segment")), part)
    words = ("restore", part, "--data", tmp_path / "new")
    assert "an unknown number of events" in daybook(*words, code=1).stderr
    assert daybook(*words, "--drop-damaged", "--json").json["loss_is_exact"] is False


def test_the_tree_shows_a_lost_end_when_the_persist_records_are_lost_too(stopped, tmp_path):
    stopped.start_all()
    count = stopped.replay()[-1]["sequence"] + 1
    until(lambda: (stopped.files() / "tree.0").stat().st_size >= 32 * count, 60, "all events are hashed")
    stopped.stop()
    for path in (max(stopped.files().glob("0*.segment")), stopped.files() / "persist"):
        path.unlink()
    for words, code in commands_on(stopped.data(), tmp_path / "new"):
        assert "--drop-damaged" in daybook(*words, code=code).output


def test_a_dated_backup_without_its_marker_is_rotated_too(server, backup):
    for _ in range(2):
        server.run("backup", backup, "--keep", "2")
    assert "not checked: the older backups" in daybook("verify", backup).stdout
    (backup / "latest" / "backup").unlink()
    newest = server.run("backup", backup, "--keep", "1", "--json").json["backup"]
    assert [path.name for path in backup.glob("2*")] == [newest]


def test_a_member_of_a_cluster_is_not_replaced_by_mistake(cluster):
    cluster.stop(3)
    assert "one of 3 nodes" in replace(cluster.data(3), cluster.data(3), code=4).stderr


@needs_root
def test_the_files_in_a_volume_of_root_stay_the_services(stopped, backup):
    for path in stopped.data().rglob("*"):
        os.chown(path, SERVICE_USER, SERVICE_USER)
    daybook("verify", stopped.data())
    replace(backup, stopped.data())
    assert {path.stat().st_uid for path in stopped.data().rglob("*")} == {SERVICE_USER}


def test_a_new_cluster_does_not_overwrite_a_signing_key(tmp_path):
    key = tmp_path / "genesis.tlog-key"
    key.write_text("the only copy")
    files = ("--genesis", tmp_path / "genesis", "--admin-token-file", tmp_path / "token")
    daybook("init", "cluster", *files, "--members", "1=127.0.0.1:7401", code=4)
    assert key.read_text() == "the only copy"
