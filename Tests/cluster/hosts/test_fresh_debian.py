"""The package on new Debian systems with their own systemd, and the guides for three hosts and a balancer."""

import re

import pytest
from support.booted import CLIENT, Network
from support.guides import guide, replaced
from support.harness import until
from support.releases import PREVIOUS
from support.three_hosts import ADDRESSES, ADMINISTRATOR, DB1, DB2, DB3, DESK, HOSTS, booted_site

READY = "curl --fail --silent http://127.0.0.1:7400/health/ready"
PROCESSES = "systemctl show --property MainPID --value daybook-node daybook-gateway"
UNITS_AND_FILES = """find /etc/systemd/system -name 'daybook*' | sort
    sha256sum /etc/daybook/*
    ls /var/lib/daybook"""


def join_again(site):
    *steps, promotion = guide("init node --join").replace("\\\n", "").splitlines()
    site.run("\n".join(steps))
    site.until_done(f"{steps[0]}\n{promotion}")
    site.until_well()


def balancer_step(words):
    """A block of the balancer's guide, with the files and units of `daybook setup`."""
    return re.sub(r"/var/lib/daybook(/tls)?", "setup", guide(words, "load-balancer")).replace("serve", "gateway")


class TestThreeHosts:
    @pytest.fixture(scope="class")
    @classmethod
    def site(cls, scratch, base_system, packages):
        with booted_site(base_system, scratch, packages.released_deb(PREVIOUS.version)) as site:
            yield site

    def test_setup_of_the_previous_release_makes_a_cluster(self, site):
        assert site.run("daybook version").startswith(f"daybook {PREVIOUS.version}")
        # The README's service stays enabled on this host.
        site.run("systemctl enable --now daybook-serve; systemctl stop daybook-serve", DB1)
        site.run("mv /var/lib/daybook/node unused", DB1)
        # The commands of that release's guide.
        site.run(f"""daybook setup --hosts {",".join(HOSTS)} --out setup
            for host in {" ".join(HOSTS)}; do
                ssh root@$host 'tar -x -C /etc/daybook &&
                    systemctl enable --now daybook-node daybook-gateway' < setup/$host.tar
            done""")
        site.until_done(guide("status --to https://db1"))
        site.run(guide("--name spare", "docs/reference/manual-clusters.md#set-up-three-hosts"))
        site.until_well()
        site.run(f"daybook token create --application planox2 --out token {ADMINISTRATOR}")

    def test_an_upgrade_under_load_loses_nothing_and_keeps_units_and_files(self, site, packages):
        kept = [site.run(UNITS_AND_FILES, host) for host in HOSTS]
        with site.load("upgrade", *HOSTS) as load:
            for host in HOSTS:
                before = site.run(PROCESSES, host).split()
                site.systems[host].install(packages.deb)
                after = site.run(PROCESSES, host).split()
                assert not {"0", *before} & set(after), f"processes of {host}: {before}, then {after}"
                site.until_done(f"daybook doctor --can-stop {(HOSTS.index(host) + 1) % 3 + 1} {ADMINISTRATOR}")
                load.until_more(50)
            site.systems[DESK].install(packages.deb)
            site.until_done(f"daybook upgrade finish {ADMINISTRATOR}")
            site.until_well()
        assert [site.run(UNITS_AND_FILES, host) for host in HOSTS] == kept

    def test_the_service_for_one_host_stops_no_member_at_a_reboot_or_by_hand(self, site):
        with site.load("reboot", *HOSTS):
            site.systems[DB1].reboot()
            site.until_well()
            before = site.run(PROCESSES, DB1)
            site.run("systemctl is-enabled daybook-serve; ! systemctl restart daybook-serve", DB1)
            assert site.run(PROCESSES, DB1) == before
            assert site.run("systemctl show --property SubState --value daybook-serve", DB1) == "failed\n"

    @pytest.mark.long_only
    def test_a_pulled_cable_and_a_power_cut_lose_nothing(self, site):
        with site.load("outages", DB2) as load:
            third = site.systems[DB3]
            for fail, repair in ((third.unplug, third.plug_in), (third.cut_power, third.boot)):
                fail()
                assert site.systems[DESK].attempt(f"ssh -o ConnectTimeout=1 {DB3} true").returncode == 255
                load.until_more(50)
                repair()
                site.until_well()

    @pytest.mark.long_only
    def test_the_backup_service_copies_all_events_and_exports_metrics(self, site):
        site.run("mkdir -p /var/lib/prometheus/node-exporter", DB3)
        site.run(guide("scp backup-token"))
        site.run("daybook verify /var/backups/daybook", DB3)
        metrics = site.run("runuser -u nobody cat /var/lib/prometheus/node-exporter/daybook_backup.prom", DB3)
        events = int(re.search(r"(?m)^daybook_backup_events\S* (\d+)", metrics)[1])
        assert events >= len(site.acknowledged), f"{events} of {len(site.acknowledged)} events"
        site.run("test -f /usr/share/doc/daybook/examples/backup.conf", DB3)

    @pytest.mark.long_only
    def test_the_renewal_service_replaces_certificates_also_on_a_host_that_was_down(self, site):
        before = {host: site.certificate(host) for host in HOSTS}
        processes = [site.run(PROCESSES, host) for host in HOSTS]

        def renewed() -> list[str]:
            return [host for host in HOSTS if site.certificate(host) != before[host]]

        # Nothing is due, and the archives that found nodes still lie there.
        site.run(guide("daybook-renew.timer"))
        site.run("test ! -e /etc/daybook/founding", DB1)
        assert renewed() == [], "renewed too early"
        with site.load("renewal", *HOSTS):
            site.run("systemctl stop ssh", DB2)
            site.run("echo DAYBOOK_WITHIN=3650 >> /etc/daybook/renew.conf; ! systemctl start daybook-renew")
            until(lambda: renewed() == [DB1, DB3], 60, "two hosts have new certificates", 0.2)
            site.run("systemctl start ssh", DB2)
            site.run("sed -i /^DAYBOOK_WITHIN/d /etc/daybook/renew.conf; systemctl start daybook-renew")
            until(lambda: DB2 in renewed(), 60, "the third host has new certificates", 0.2)
        assert [site.run(PROCESSES, host) for host in HOSTS] == processes, "the processes"
        assert list(site.home.glob("setup/*.com.tar")) == [], "archives"

    @pytest.mark.long_only
    def test_a_node_whose_disk_is_lost_refuses_to_start_and_joins_again(self, site):
        with site.load("disk", *HOSTS):
            # The root of a new file system belongs to root.
            site.run("systemctl stop daybook-node; rm -r /var/lib/daybook; mkdir /var/lib/daybook", DB1)
            site.run("! systemctl start daybook-node", DB1)
            site.until_done("journalctl --unit daybook-node | grep -e --join", DB1)
            site.run("systemctl stop daybook-node; chown root: /var/lib/daybook", DB1)
            join_again(site)

    @pytest.mark.long_only
    def test_a_host_that_is_installed_anew_joins_again_and_votes(self, site, packages):
        with site.load("host", *HOSTS):
            site.run(guide("remove_data", "installing"), DB1)
            site.systems[DB1].install(packages.deb)
            site.run(guide("setup/genesis*"))
            join_again(site)
        # Now every majority needs the new disk.
        site.run("systemctl stop daybook-node", DB2)
        with site.load("majority", DB1):
            site.run("systemctl start daybook-node", DB2)

    @pytest.mark.long_only
    def test_clients_of_the_load_balancer_do_not_notice_a_killed_gateway(self, site):
        site.run(balancer_step("tls issue"))
        # These hosts have no name server, so the guide says to leave out the resolvers.
        settings = replaced(guide("listen daybook", "load-balancer"), {" resolvers daybook": ""})
        settings = settings[settings.index("listen daybook") :]
        site.run(f"cat >> /etc/haproxy/haproxy.cfg <<'END'\n{settings}END\nsystemctl restart haproxy")
        for host in HOSTS:
            site.run(balancer_step("TRUSTED_PROXY"), host)
            site.run(": > /var/log/daybook/access.log", host)
        site.until_done(balancer_step("daybook status"))
        with site.load("balancer", DESK) as load:
            for host in HOSTS:
                site.until_done(f"grep -qF {CLIENT} /var/log/daybook/access.log", host)
            retries = load.retries
            site.run("systemctl kill --signal KILL daybook-gateway; systemctl stop daybook-gateway", DB1)
            load.until_more(500, 60)
        assert load.retries == retries, "requests that clients had to repeat"

    @pytest.mark.long_only
    def test_a_purge_leaves_only_the_backups_and_their_owner(self, site):
        traces = "find /etc /usr /var -name '*daybook*' -prune; getent passwd daybook | cut -d: -f1"
        for host in ADDRESSES:
            site.run("rm -f /etc/haproxy/daybook-ca.pem\n" + guide("remove_data", "installing"), host)
            kept = ["/var/backups/daybook", "daybook"] if host == DB3 else []
            assert site.run(traces, host).split() == kept, f"what is left on {host}"
            assert site.run("systemctl list-units --quiet --state active 'daybook*'", host) == "", (
                "active units"
            )


class TestUnits:
    """What the units promise, by systemd itself."""

    @pytest.fixture(scope="class")
    @classmethod
    def system(cls, scratch, base_system, packages):
        with Network(base_system, scratch, ADDRESSES) as network:
            system = network.new_host(DB1)
            system.install(packages.older_deb)
            yield system

    def test_systemd_runs_and_reloads_the_service_for_one_host(self, system):
        system.run(replaced(guide("daybook-serve", "README.md"), {"tools/package --install": ":"}))
        system.run("systemctl reload daybook-serve")
        system.until_done(READY)

    def test_an_upgrade_restarts_it_and_nothing_else(self, system, packages):
        state = "systemctl show --property MainPID --value daybook-serve daybook-node daybook-gateway"
        before = system.run(state).split()
        system.install(packages.deb)
        system.until_done(READY)
        after = system.run(state).split()
        assert before[0] != after[0] != "0"
        assert before[1:] == after[1:] == ["0", "0"]

    def test_the_guides_job_reaches_daybook_after_an_outage(self, system):
        address = {"https://daybook.example.com:7400": "http://127.0.0.1:7400"}
        units = [
            replaced(guide(f"/{name}.service", "jobs"), address) for name in ("nightly-backup", "flush-jobs")
        ]
        for unit in (*units, guide("[Timer]", "jobs")):
            system.path(unit.split()[1]).write_text(unit)
        system.run(f"""{guide("--out jobs.token", "jobs").splitlines()[0]}
            mv jobs.token /etc
            ln -s /bin/true /usr/local/bin/backup
            systemctl stop daybook-serve
            systemctl start nightly-backup
            {guide("systemctl enable", "jobs")}""")
        system.until_done("journalctl --unit flush-jobs | grep '0 runs sent, 1 waiting'")
        # The failed flush is repeated, and sooner than monitors stop waiting after an outage.
        timer = "systemctl show --value flush-jobs.timer --property"
        system.until_done(f"{timer} SubState | grep -x waiting")
        assert "OnUnitActiveUSec=10min" in system.run(f"{timer} TimersMonotonic")
        system.run("systemctl start daybook-serve")
        system.until_done(READY)
        # The timer's start stands in for the ten minutes.
        system.run("systemctl restart flush-jobs.timer")
        system.until_done(
            """daybook search --query 'script:"Nightly backup" outcome:ok' --json | grep stop_time"""
        )
        system.until_done("! ls /var/spool/daybook/*.run")
        system.run("systemctl disable --now flush-jobs.timer")

    def test_roots_run_without_a_token_is_spooled_and_leaves_the_servers_token_unread(self, system):
        token = "/var/lib/daybook/admin-token"
        system.run(f"touch -a --date @0 {token}")
        for _ in range(10):
            assert "The record waits in" in system.run("daybook run --script x -- true 2>&1")
        assert system.run(f"stat --format %X {token}") == "0\n"
        assert system.run(f"daybook status > /dev/null; stat --format %X {token}") != "0\n"

    def test_the_separate_units_do_not_stop_it(self, system):
        for unit in ("daybook-node", "daybook-gateway"):
            assert system.attempt(f"systemctl start {unit}").returncode != 0
            system.run(f"systemctl is-failed {unit} && systemctl is-active daybook-serve")

    def test_a_node_and_a_gateway_run_from_a_genesis_that_root_copied(self, system):
        system.run(f"""systemctl disable --now daybook-serve
            rm -r /var/lib/daybook/node
            daybook init cluster --genesis /genesis --admin-token-file /admin-token \
                --members 1=127.0.0.1:7401
            echo DAYBOOK_LISTEN=127.0.0.1:7400 >> /etc/daybook/gateway.conf
            cd /
            {guide("install -m 640")}""")
        system.until_done(READY)

    def test_they_win_when_all_three_units_start_together_as_at_a_boot(self, system):
        system.run("systemctl stop daybook-node daybook-gateway")
        assert system.attempt("systemctl start daybook-serve daybook-node daybook-gateway").returncode != 0
        system.until_done(READY)
        system.run("systemctl is-failed daybook-serve")

    def test_a_purge_stops_them_and_removes_the_links_of_enabled_units(self, system):
        system.run("dpkg --purge daybook")
        assert system.run("find /etc/systemd/system -name 'daybook*'") == ""
        assert system.attempt(READY).returncode != 0
