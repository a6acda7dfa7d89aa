"""Each row of the guide's "Lost volumes" under Docker Compose, with the guide's commands."""

import re

import pytest
from support.containers import block, curl, eventually
from support.guides import replaced

pytestmark = pytest.mark.long_only


def replacements(compose):
    rows = compose.daybook("db1", "replay --from 0 --resource administration").rows
    return sum("replaces" in row["details"]["reason"] for row in rows if row["action"] == "members/invite")


def has_store(compose, host):
    return (compose.volume(f"daybook_{host}-data") / "genesis").exists()


def assert_waiting(compose, *hosts):
    """Each has said what it waits for, and has founded nothing."""
    for host in hosts:
        compose.until_logged(host, "wait")
        assert not compose.is_healthy(host) and not has_store(compose, host)


@pytest.mark.parametrize("path", ["/var/lib/daybook", "/var/backups/daybook"])
def test_a_mistyped_mount_is_a_finding(compose, path):
    file = compose.folder / "compose.yaml"
    file.write_text(replaced(file.read_text(), {f':{path}"': f':{path}s"'}))
    compose.run(block("umask"))
    compose.until_finding("db1", "volume-temporary")
    assert path in compose.daybook("db1", "doctor", code=None).stdout


class TestOneAfterAnother:
    def test_one_is_replaced_unattended_and_recorded(self, compose, scratch):
        before = compose.start()
        compose.run(f"docker compose stop db3 && cp -a {compose.volume('daybook_db3-data')} {scratch}/old")
        with compose.clients():
            compose.empty("db3")
            assert compose.until_whole()["db3"] not in before.values()
        assert replacements(compose) == 1
        compose.assert_nothing_lost()

    def test_another_within_24_hours_waits_for_member_delete(self, compose):
        before = compose.until_whole()
        with compose.clients() as clients:
            compose.empty("db2")
            compose.until_finding("db1", "host-not-joined")
            compose.until_logged("db2", "member delete")
            assert_waiting(compose, "db2")
            clients.until_more(10)
            compose.run(replaced(block("member delete"), {"delete 2": f"delete {before['db2']}"}))
            assert compose.until_whole()["db2"] not in before.values()
        compose.assert_nothing_lost()

    def test_a_replaced_one_that_returns_is_kept_out(self, compose, scratch):
        volume = compose.volume("daybook_db3-data")
        with compose.clients():
            compose.run(f"docker compose stop db3 && rm -r {volume} && cp -a {scratch}/old {volume}")
            compose.run("docker compose start db3")
            compose.until_logged("db3", "removed")
        assert not compose.is_healthy("db3")
        assert set(compose.voters("db1")) == {"db1", "db2"}

    def test_it_joins_once_it_is_emptied(self, compose):
        compose.empty("db3")
        compose.until_logged("db3", "member delete")
        members = compose.daybook("db1", "member list --json").json["members"]
        (number,) = (row["id"] for row in members if row["address"].startswith("db3:"))
        compose.run(replaced(block("member delete"), {"delete 2": f"delete {number}"}))
        compose.until_whole()
        compose.assert_nothing_lost()


class TestTwo:
    def test_the_empty_hosts_wait_even_while_the_survivor_is_off(self, compose):
        compose.start()
        compose.assert_nothing_lost()
        compose.run("docker compose stop")
        compose.empty("db2", "db3")
        assert_waiting(compose, "db2", "db3")

    def test_the_survivor_takes_no_events(self, compose):
        compose.run("docker compose start db1")
        ask = "curl -s -o /dev/null -w %{http_code} --cacert ca.pem https://localhost:7400/health/ready"
        eventually(lambda: compose.run(ask, code=None).stdout == "503", "db1 answers that it is not ready")
        assert "action-successful" not in compose.run(curl()).stdout
        assert_waiting(compose, "db2", "db3")

    def test_they_join_the_restored_survivor_and_clients_need_nothing_new(self, compose):
        compose.run(block("restore /var/lib/daybook"))
        compose.until_whole()
        compose.post()
        compose.assert_nothing_lost()
        compose.until_well()

    def test_emptying_its_volume_removes_the_old_store(self, compose):
        assert list(compose.volume("daybook_db1-data").glob("set-aside-*"))
        compose.empty("db1")
        compose.until_whole()
        compose.assert_nothing_lost()


class TestAll:
    def test_hosts_with_backups_wait(self, compose):
        compose.start()
        compose.until_backed_up()
        compose.post()
        compose.daybook("db2", "backup /var/backups/daybook --keep 14")
        compose.empty(*compose.names)
        compose.until_logged("db1", "restore")
        assert_waiting(compose, *compose.names)

    def test_a_backup_brings_back_events_and_tokens(self, compose):
        def advice():
            said = compose.daybook("db1", "health", code=None).output
            return re.search(r"`daybook restore /var/backups/daybook` on (db\d)", said)

        assert eventually(advice, "health names the host with the newest backup")[1] == "db2"
        compose.run(replaced(block("daybook restore /var/backups/daybook"), {"db1": "db2"}))
        compose.until_whole()
        compose.run(block("curl").splitlines()[0])
        compose.post()
        compose.assert_nothing_lost()
        compose.until_well()

    def test_without_backups_a_new_cluster_starts(self, compose):
        before = compose.status("db1")["cluster_id"]
        compose.run("docker compose down --volumes && docker compose up --detach --wait")
        compose.until_whole()
        assert compose.status("db1")["cluster_id"] != before
        assert compose.daybook("db1", "replay --from 0").rows == []
