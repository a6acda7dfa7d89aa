"""`daybook token reset` gives the owner of a server's files a new administrator's token."""

import contextlib
import os
import re
import shlex
import shutil
import socket
import stat

import pytest
from support.cluster import TIMEOUT, Cluster
from support.harness import BINARY, until
from support.program import daybook
from support.wire import sensitive

OTHER_USER = 4242
needs_root = pytest.mark.skipif(os.geteuid() != 0, reason="only root can act as another user")


def reset(cluster, *flags, node=1, **options):
    return cluster.offline("token", "reset", "--data", cluster.data(node), *flags, **options)


def resets(cluster, token=None):
    rows = cluster.replay("resource=administration", token)
    return [row for row in rows if row["written_by"] == "token-reset"]


def socket_name(server):
    lock = (server.files() / "lock").stat()
    return f"\0daybook/{lock.st_dev}/{lock.st_ino}"


@contextlib.contextmanager
def as_other_user():
    os.seteuid(OTHER_USER)
    try:
        yield
    finally:
        os.seteuid(0)


def revoke_all(server):
    """Only the revocation of the last token warns."""
    login = {"email": "ada@example.com", "password": "a-good-password"}
    user = {**login, "records": ["employee"], "cluster_administrator": True}
    server.call("POST", "/api/v1/users/create", user)
    session = sensitive(server.port, "sessions/create", {**login, "application": "planox2"}).json["data"]
    server.run("token", "create", "--kind", "admin", "--name", "spare")
    server.run("token", "create", "--kind", "admin", "--name", "brief", "--expires", "1d")
    for name, warns in (("spare", False), ("founding administrator", True), ("brief", False)):
        assert ("token reset" in server.run("token", "delete", name, token=session["token"]).stderr) == warns


def overwrite(server):
    server.admin_token_file.write_text("something else\n")
    server.admin_token_file.chmod(0o400)


def delete(server):
    server.admin_token_file.unlink()


def restore_and_delete(server):
    """A restored directory has another layout."""
    server.run("backup", server.directory / "backup")
    server.stop()
    shutil.rmtree(server.data())
    server.offline("restore", server.directory / "backup", "--data", server.data())
    delete(server)


@pytest.mark.parametrize("lose", [revoke_all, overwrite, delete, restore_and_delete])
def test_the_command_that_serve_prints_gives_access_to_the_same_log(scratch, lose):
    # The path is longer than a socket's may be.
    with Cluster(scratch / ("long name " * 15), serve=True) as server:
        assert "token reset" not in server.log()
        lose(server)
        server.restart()
        genesis = (server.data() / "genesis").read_bytes()
        advice = until(lambda: re.search("`daybook (token reset .*)`", server.log()), TIMEOUT, "the advice")
        done = server.offline(*shlex.split(advice[1]))
        server.admin_token = server.admin_token_file.read_text().strip()
        assert server.admin_token not in done.output + server.log()
        assert stat.S_IMODE(server.admin_token_file.stat().st_mode) == 0o600
        (record,) = resets(server)
        assert (record["action"], record["subject"]) == ("tokens/create", server.admin_token.split("_")[2])
        server.restart()
        server.assert_healthy()
        assert "token reset" not in server.running[1].said()
        assert (server.data() / "genesis").read_bytes() == genesis


class TestCluster:
    def test_every_node_gives_one_token(self, cluster):
        for node in cluster.founders:
            token = reset(cluster, "--wait", "60", node=node).stdout.strip()
            assert [row["details"]["node"] for row in resets(cluster, token)] == cluster.founders[:node]

    def test_a_stopped_node_and_a_minority_give_none(self, cluster):
        leader, out = cluster.leader(), cluster.directory / "new.token"
        for node in set(cluster.founders) - {leader}:
            cluster.kill(node)
            assert "no running server" in reset(cluster, node=node, code=3).stderr
        assert "no majority" in reset(cluster, "--wait", "2", "--out", out, node=leader, code=3).stderr
        assert not out.exists()


def test_out_leaves_the_first_token_and_overwrites_nothing(server):
    out = server.directory / "new.token"
    made = reset(server, "--out", out, "--json").json
    assert "exists already" in reset(server, "--out", out, code=4).stderr
    assert [{"id": row["subject"]} for row in resets(server, out.read_text().strip())] == [made]
    assert server.admin_token_file.read_text().strip() == server.admin_token


@needs_root
def test_root_gives_the_file_to_the_owner_and_other_users_get_nothing(server):
    server.data().chmod(0o755)
    server.files().chmod(0o755)
    # The other user may not search the directories above the program and the data.
    with open(BINARY, "rb") as program:
        options = {"binary": f"/proc/self/fd/{program.fileno()}", "pass_fds": [program.fileno()]}
        done = daybook("token", "reset", "--data", ".", cwd=server.data(), user=OTHER_USER, code=4, **options)
    assert "as the owner" in done.stderr
    os.chown(server.data(), OTHER_USER, OTHER_USER)
    reset(server)
    assert server.admin_token_file.stat().st_uid == OTHER_USER
    assert len(resets(server)) == 1


def test_the_node_responds_only_to_a_whole_request_with_its_lock_file_open_for_writing(server):
    def is_answered(request, *files):
        with socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET) as client:
            client.settimeout(TIMEOUT)
            client.connect(socket_name(server))
            with contextlib.suppress(ConnectionError):
                socket.send_fds(client, [request], [file.fileno() for file in files])
                return bool(client.recv(1))
            return False

    lock, request = server.files() / "lock", b"\1" * 40
    with lock.open("r+b") as writable, lock.open("rb") as readable, open(os.devnull, "r+b") as other:
        for files in ((), (readable,), (other,), (other, other, other)):
            assert not is_answered(request, *files)
        for malformed in (b"", request[1:], request * 100, bytes(40)):
            assert not is_answered(malformed, writable)
        assert resets(server) == []
        until(lambda: is_answered(request, writable), TIMEOUT, "a good request gets a response")


@needs_root
def test_a_socket_of_another_user_gets_no_request_and_stops_no_start(server):
    server.stop()
    with socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET) as other:
        other.bind(socket_name(server))
        with as_other_user():
            other.listen()
        server.restart()
        assert "nothing was sent" in reset(server, code=4).stderr
        with other.accept()[0] as connection:
            assert connection.recv(100) == b""
    assert "`daybook token reset` is unavailable" in server.log()
