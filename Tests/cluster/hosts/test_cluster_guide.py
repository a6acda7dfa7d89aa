"""The life of a cluster by the guides, under real systemd, while clients post and jobs use the shared name."""

import shutil
import time

import pytest
from support.booted import CLIENT, DEADLINE_SECONDS, Network
from support.guides import guide
from support.harness import until
from support.invited_hosts import COPY, NAMES, InvitedSite, LoopbackLoad
from support.ntfy import ntfy_server
from support.single_host import DEFAULT_DIRECTORY
from support.three_hosts import DB1, DB2, DB3, HOSTS

SAFE = "survives the loss of any one host"


def grow(site):
    assert SAFE in site.invite(DB1, guide("host invite", "cluster"), DB2, DB3)
    assert site.voters() == list(HOSTS)


def assert_backs_up_by_itself(member):
    member.host.run("systemctl is-enabled daybook-backup.timer; systemctl is-active daybook-backup.timer")
    until(member.dated_backups, DEADLINE_SECONDS, f"{member.host.name} has a backup", 1)
    member.until_backed_up()


def back_up(site, name):
    site.members[name].until_idle()
    site.run("systemctl start daybook-backup", name)
    site.members[name].until_backed_up(sequence=max(sent.sequence for sent in site.acknowledged))


class TestInvitedHosts:
    @pytest.fixture(scope="class")
    @classmethod
    def site(cls, scratch, base_system, packages):
        with Network(base_system, scratch, NAMES) as network, ntfy_server(scratch / "ntfy", CLIENT) as phone:
            yield InvitedSite(network, packages, phone)

    def test_three_commands_grow_one_host_to_three(self, site):
        first, second, _ = (site.new_host(name) for name in HOSTS)
        token = site.go_live()
        # Somebody has followed the README here too.
        second.start()
        for member in (first, second):
            member.until_backed_up()
        with LoopbackLoad(first, token) as load:
            load.until_more(50)
            begun = time.monotonic()
            grow(site)
            print(f"the three commands took {time.monotonic() - begun:.1f} s")
            load.until_more(50)
        assert load.errors == []
        site.acknowledged += load.acknowledged
        shutil.copy(first.host.path("/var/lib/daybook/tls/ca.pem"), site.home)
        for member in site.members.values():
            member.host.run(guide("daybook status", "cluster"))
            assert_backs_up_by_itself(member)
        site.until_well()

    def test_each_host_reboots(self, site):
        with site.jobs(), site.load("reboot", *HOSTS):
            for name in HOSTS:
                site.systems[name].reboot()
                site.until_well()

    def test_the_loss_of_the_first_host_is_told_and_backups_go_on(self, site):
        def is_told():
            return site.survivor.message(f"({DB1}:7401) does not answer")

        site.survivor.host.until_done("daybook transfer 1 --token-file /var/lib/daybook/admin-token")
        with site.jobs(), site.load("loss", DB2, DB3):
            site.lose(DB1)
            print(until(is_told, DEADLINE_SECONDS, "the administrator is told", 1))
        back_up(site, DB2)

    def test_a_survivor_replaces_it(self, site):
        with site.jobs(), site.load("replacement", DB2, DB3):
            new = site.new_host(DB1)
            assert SAFE in site.invite(DB3, guide("invite --replace", "members"), DB1)
            assert site.voters() == list(HOSTS)
            assert_backs_up_by_itself(new)
            site.until_well()

    def test_the_package_is_installed_again_on_each(self, site, packages, pytestconfig):
        process = "systemctl show --property MainPID --value daybook-serve"
        with site.jobs(), site.load("package", *HOSTS):
            for name in HOSTS:
                before = site.run(process, name)
                site.systems[name].install(packages.deb)
                assert site.run(process, name) not in (before, "0\n")
                site.until_well()
        print(f"{len(site.acknowledged)} events, {len(site.ended_jobs)} jobs, deferred: {site.deferred_jobs}")
        # A busy machine can exceed the time that a job waits for its report.
        assert not (pytestconfig.getoption("long") and site.deferred_jobs)

    def test_one_restore_serves_the_same_clients_after_the_loss_of_all_hosts(self, site):
        back_up(site, DB1)
        old = site.members[DB1]
        old.follow("tar -cPf")
        old.host.run(f"tar -cPf copy.tar {DEFAULT_DIRECTORY}")
        site.lose(*HOSTS)
        new = site.new_host(DB1)
        for name in ("daybook-keys.tar", "copy.tar"):
            shutil.copy(old.host.path("/root") / name, new.host.path("/root"))
        new.host.run("tar -xPf copy.tar")
        print(new.follow("tar -xPf", f"BACKUP={DEFAULT_DIRECTORY}"))
        with site.jobs(), site.load("restored", DB1):
            assert_backs_up_by_itself(new)
            site.until_well()

    @pytest.mark.long_only
    def test_the_restored_host_grows_again(self, site):
        for name in (DB2, DB3):
            site.new_host(name)
        with site.jobs(), site.load("regrowth", *HOSTS):
            grow(site)
            site.until_well()

    @pytest.mark.long_only
    def test_a_remote_copy_has_no_vote_and_outlives_the_main_site(self, site):
        copy = site.new_host(COPY)
        site.invite(DB2, f"daybook host invite {COPY}", COPY)
        site.run(guide("member add 4", "cluster"), DB2)
        site.until_done(guide("token reset", "cluster"), COPY)
        site.until_well()
        assert site.voters() == list(HOSTS)
        events = [row["unique_id"] for row in site.rows("replay")]
        site.lose(*HOSTS)
        copy.host.run(guide("daybook restore", "restore#a-majority-is-lost"))
        copy.until_ready()
        assert [row["unique_id"] for row in site.rows("replay")] == events
        for name in (DB2, DB3):
            site.new_host(name)
        assert SAFE in site.invite(COPY, guide("host invite", "cluster"), DB2, DB3)
