"""docs/guides/backup.md under real systemd, from the package: failing disks, lost hosts and upgrades.

A failure has to last a minute before it is sent, so the scenarios run side by side, each on a network of its own.
"""

import contextlib
import json
import re
import shutil
from concurrent.futures import ThreadPoolExecutor
from functools import partial

import pytest
from support.booted import APT, CLIENT, DEADLINE_SECONDS, Network
from support.bucket_guide import LOAD, create_locked_bucket, write_settings
from support.buckets import s3_server
from support.guides import PACKAGED_BACKUPS, guide, replaced
from support.harness import until
from support.ntfy import ntfy_server
from support.single_host import DEFAULT_DIRECTORY, SingleHost
from support.three_hosts import ADDRESSES, DB1

DISK = "/backup"
ON_DISK = f"{DISK}/daybook"
TIMER_STATE = "systemctl is-enabled daybook-backup.timer || true; systemctl is-active daybook-backup.timer || true"


def assert_timer(site, *state):
    assert tuple(site.host.run(TIMER_STATE).split()) == state


def move_to_another_disk(site):
    site.host.add_disk(DISK, 256)
    site.follow("BACKUP_DIRECTORY=/backup")
    assert list(site.destinations()) == [ON_DISK]
    assert not site.until_backed_up(ON_DISK)["same_disk"]


# Installations


def new_installation(site):
    site.install()
    assert_timer(site, "enabled", "active")
    (line,) = [line for line in site.daybook("status").splitlines() if line.startswith("last backup")]
    assert f"{DB1}:{DEFAULT_DIRECTORY}" in line and "verified" in line
    assert site.destinations()[DEFAULT_DIRECTORY]["same_disk"]
    site.host.run(f"daybook verify {DEFAULT_DIRECTORY}")

    # Neither HTTPS, nor a removal and a new installation, nor a reboot ends the backups.
    client = site.go_live()
    site.daybook("doctor")
    site.host.run(f"{APT} remove daybook")
    site.host.install(site.packages.deb)
    assert_timer(site, "enabled", "active")
    site.until_ready()
    client.post()
    site.miss_a_night()
    site.until_backed_up(sequence=max(client.sequences.values()))

    site.follow("disable --now")
    site.host.run("systemctl restart daybook-serve")
    assert_timer(site, "disabled", "inactive")


def upgrade_with_a_timer(site):
    site.install_release("0.4.0")
    assert site.host.run("daybook version").startswith("daybook 0.4.0")
    # The guide of 0.4.0, with a directory of the administrator's choice.
    directory, settings = "/srv/daybook", "cat /etc/daybook/backup-token /etc/daybook/backup.conf"
    site.daybook("token create --kind admin --name backup --permission cluster/backup --out /etc/daybook/backup-token")
    site.host.run(f"""echo BACKUP_DIRECTORY={directory} >> /etc/daybook/backup.conf
        systemctl enable --now daybook-backup.timer
        systemctl start daybook-backup""")
    (first,), before = site.dated_backups(directory), site.host.run(settings)

    site.host.install(site.packages.deb)
    assert_timer(site, "enabled", "active")
    site.until_idle()
    assert site.dated_backups(directory) == [first]
    site.host.run("systemctl start daybook-backup")
    site.daybook("upgrade finish")
    site.miss_a_night()
    site.until_backed_up(directory)

    oldest, _, newest = site.dated_backups(directory)
    assert oldest == first
    site.host.run(f"daybook verify {first}; daybook verify {newest}; test ! -e {DEFAULT_DIRECTORY}")
    inodes = [set(site.host.run(f"find {each} -type f -printf '%i '").split()) for each in (first, newest)]
    assert inodes[0] & inodes[1], "backups of one series share their unchanged files"
    assert list(site.destinations()) == [directory]
    assert site.host.run(settings) == before


def upgrade_without_a_timer(site):
    site.install_release("0.4.0")
    site.host.install(site.packages.deb)
    site.until_ready()
    site.daybook("upgrade finish")
    assert_timer(site, "disabled", "inactive")
    site.host.run(f"test ! -e {DEFAULT_DIRECTORY}; test ! -e /etc/daybook/backup-token")
    site.follow("enable --now daybook-backup.timer")
    site.until_backed_up()


def restore_without_tokens_and_growth(site):
    site.install()
    host, token = site.host, "cat /etc/daybook/backup-token"
    first, old = site.dated_backups(), host.run(token)
    host.run("echo DAYBOOK_LISTEN=127.0.0.1:8400 >> /etc/daybook/serve.conf; systemctl restart daybook-serve")
    site.until_idle()
    assert site.dated_backups() == first

    site.daybook("token create --application planox2 --out token")
    host.run("systemctl stop daybook-serve; daybook run --token-file token --script Spooled -- true")
    assert "has stopped" in host.run("daybook token list --token-file token 2>&1 || true")
    host.run("systemctl start daybook-serve; daybook run --token-file token --flush")
    assert "Spooled" in site.daybook("replay")

    site.follow("tar -cPf")
    host.run(f"BACKUP={DEFAULT_DIRECTORY}\n" + guide("tar -xPf", PACKAGED_BACKUPS).replace("--keep-tokens", ""))
    host.run("systemctl start daybook-backup")
    assert host.run(token) != old

    # A revoked token stays revoked, even if its file is older than the store.
    site.daybook("token delete backup")
    host.run("""touch --date yesterday /etc/daybook/backup-token
        if systemctl start daybook-backup; then exit 1; fi
        rm /etc/daybook/backup-token""")

    host.run(guide("make-ca --dir setup") + guide("member move 1 --address db1").partition("for node")[0])
    host.run("systemctl reset-failed; systemctl start daybook-backup")
    assert_timer(site, "enabled", "active")
    assert len(site.dated_backups()) == 3


# Failing disks. Each fault yields the reason that the message must give.


@contextlib.contextmanager
def full(host):
    host.run(f"""fallocate --length 1G {DISK}/ballast || true
        cat /dev/zero >> {DISK}/rest || true""")
    yield "No space left"
    host.run(f"rm -f {DISK}/ballast {DISK}/rest")


@contextlib.contextmanager
def unmounted(host):
    host.run(f"umount {DISK}")
    yield "mounted"
    assert host.run(f"ls -A {DISK}") == "", "files on the root disk"
    host.run(f"mount {DISK}")


@contextlib.contextmanager
def hanging(host):
    host.run("echo DAYBOOK_DEADLINE=5s >> /etc/daybook/backup.conf")
    with host.frozen(DISK):
        yield "did not finish within"
    host.run("sed -i /^DAYBOOK_DEADLINE/d /etc/daybook/backup.conf")


def failing_disk(site, fault):
    site.install()
    client = site.go_live()
    move_to_another_disk(site)
    client.post(20)
    site.back_up(client, ON_DISK)
    checksums = f"find {ON_DISK}/2* -type f -exec sha256sum {{}} + | sort"
    before = site.host.run(checksums)

    def post_and_look():
        client.post()
        return site.message(f"The backup to {DB1}:{ON_DISK} failed")

    with fault(site.host) as reason:
        client.post(20)
        site.host.run("systemctl start --no-block daybook-backup")
        message = until(post_and_look, DEADLINE_SECONDS, "the failure is sent", 2)
        assert reason in message
    site.until_idle()
    assert site.host.run(checksums) == before
    older, newer = site.dated_backups(ON_DISK)
    site.host.run(f"daybook verify {older}; daybook verify {newer}")
    site.back_up(client, ON_DISK)
    client.assert_a_user_reads_all_posts()
    site.daybook(re.search(r"`daybook (retire-backup .*?)`", message)[1])
    assert site.destinations() == {}


# Lost hosts


def lose_host(site, starts_first):
    """Only the saved keys reach the new host. With `starts_first`, it founds and backs up an empty store."""
    site.follow("tar -cPf")
    keys = shutil.copy(site.host.home / "daybook-keys.tar", site.desk)
    site.replace_host()
    # On another host, the service's user has another number.
    site.host.run("useradd --system --user-group another")
    if starts_first:
        site.install()
    else:
        site.host.install(site.packages.deb)
    shutil.copy(keys, site.host.home)


def assert_all_is_back(site, client, directory=DEFAULT_DIRECTORY):
    site.until_ready()
    client.post()
    client.assert_a_user_reads_all_posts()
    client.report_failure("payroll")
    until(lambda: site.message("payroll"), DEADLINE_SECONDS, "the monitor's alert arrives", 0.5)
    assert_timer(site, "enabled", "active")
    site.back_up(client, directory)
    assert list(site.destinations()) == [directory]
    site.daybook("doctor")


def lost_host(site, directory, starts_first):
    site.install()
    client = site.go_live()
    if directory == ON_DISK:
        move_to_another_disk(site)
    site.back_up(client, directory)
    older = site.dated_backups(directory)
    site.host.run(f"tar --numeric-owner -cPf copy.tar {directory}")
    copy = shutil.copy(site.host.home / "copy.tar", site.desk)

    lose_host(site, starts_first)
    if directory == ON_DISK:
        site.host.add_disk(DISK, 256)
    shutil.copy(copy, site.host.home)
    site.host.run("tar -xPf copy.tar")
    site.follow("tar -xPf", f"BACKUP={directory}")
    assert_all_is_back(site, client, directory)
    assert set(older) < set(site.dated_backups(directory))


def lost_store(site):
    site.install()
    move_to_another_disk(site)
    site.host.run(f"""systemctl stop daybook-serve
        rm -r /var/lib/daybook {DEFAULT_DIRECTORY}
        if systemctl start daybook-serve; then exit 1; fi""")
    refusal = f"journalctl -u daybook-serve | grep '{ON_DISK} has backups'"
    site.host.until_done(refusal)
    site.host.run(re.search("`(daybook restore .*?)`", site.host.run(refusal))[1])
    # systemd keeps trying.
    site.until_ready()
    assert "backup" in site.daybook("token list")


def until_copied(site, client):
    def has_all():
        copies = json.loads(site.daybook("status --json"))["backups"].get("copies", [])
        return any(copy.get("last_sequence", -1) >= max(client.sequences.values()) for copy in copies)

    until(has_all, DEADLINE_SECONDS, "the bucket has all posts", 1)


@contextlib.contextmanager
def lost_host_with_a_bucket(site, starts_first):
    """Only bucket.env reaches the new host. Yields a client whose last posts are in no nightly backup."""
    with s3_server(site.desk, host=CLIENT) as store:
        site.install()
        client = site.go_live()
        site.host.run(write_settings(store) + create_locked_bucket())
        site.follow("cat bucket.env >>")
        assert "which the secret opens" in site.follow("daybook verify")
        site.host.run(f'{LOAD}daybook doctor "$BACKUP_DIRECTORY"')
        client.post(5)
        until_copied(site, client)
        saved = shutil.copy(site.host.home / "bucket.env", site.desk)
        site.replace_host()
        site.host.run("useradd --system --user-group another")
        if starts_first:
            site.install()
        else:
            site.host.install(site.packages.deb)
        shutil.copy(saved, site.host.home)
        yield client


def restore_from_a_bucket(site, starts_first):
    with lost_host_with_a_bucket(site, starts_first) as client:
        site.follow('restore "$BACKUP_DIRECTORY"')
        site.until_ready()
        client.post()
        client.assert_a_user_reads_all_posts()
        client.report_failure("payroll")
        until(lambda: site.message("payroll"), DEADLINE_SECONDS, "the monitor's alert arrives", 0.5)
        until_copied(site, client)
        site.until_idle()
        assert "which the secret opens" in site.follow("daybook verify")
        site.daybook("doctor")


def rehearsal_and_break_in(site):
    """Neither takes over the settings, so neither writes to the bucket."""
    with lost_host_with_a_bucket(site, starts_first=False):
        settings = "cat /etc/daybook/*.conf"
        before = site.host.run(settings)
        rehearse = replaced(guide("--rehearsal", PACKAGED_BACKUPS), {"tar --extract -Pf daybook-keys.tar &&": ""})
        site.host.run(f"{LOAD}BACKUP=$BACKUP_DIRECTORY\n{rehearse}")
        site.until_ready()
        told = " ".join(site.daybook("doctor").split())
        assert "systemctl enable" not in told and "a real server would not be allowed to send to" in told
        flags = {"--keep-tokens": replaced(guide("--until", PACKAGED_BACKUPS), {"2026-03-01 14:00": "now"}).strip()}
        said = site.host.run(replaced(guide('restore "$BACKUP_DIRECTORY"', PACKAGED_BACKUPS), flags))
        site.until_ready()
        assert "saved-settings" in said and site.host.run(settings) == before
        site.host.run("grep -q ^AWS_ /var/lib/daybook/saved-settings/backup.conf")


def followed_bucket(site):
    with s3_server(site.desk, host=CLIENT) as store:
        bucket = store.bucket()
        site.install()
        client = site.go_live()
        assert "inactive" in site.host.run("systemctl is-active daybook-follow || true")
        settings = bucket.variables() | {"BACKUP_DIRECTORY": bucket.url, "DAYBOOK_BACKUP_SECRET": "a long secret"}
        lines = " ".join(f"'{name}={value}'" for name, value in settings.items())
        site.host.run(f"printf '%s\\n' {lines} >> /etc/daybook/backup.conf; systemctl start daybook-backup")
        client.post()
        until_copied(site, client)
        # The follower stops before the server, and copies the last post.
        client.post()
        site.host.run("systemctl stop daybook-serve")
        assert any(list(client.sequences)[-1].encode() in piece for piece in bucket.objects("pieces/").values())
        site.miss_a_night()
        site.host.until_done("journalctl -b -u daybook-backup | grep -q 'daybook-follow makes'")
        client.post()
        until_copied(site, client)


WAITING = {f"{fault.__name__}_disk": partial(failing_disk, fault=fault) for fault in (hanging, full, unmounted)}
WORKING = {
    "new_installation": new_installation,
    "restore_without_tokens_and_growth": restore_without_tokens_and_growth,
    "lost_store": lost_store,
    "lost_host_from_a_disk": partial(lost_host, directory=ON_DISK, starts_first=False),
    "lost_host_from_a_copy_after_a_start": partial(lost_host, directory=DEFAULT_DIRECTORY, starts_first=True),
    "lost_host_from_s3_after_a_start": partial(restore_from_a_bucket, starts_first=True),
}
LONG = {
    "followed_bucket": followed_bucket,
    "upgrade_with_a_timer": upgrade_with_a_timer,
    "upgrade_without_a_timer": upgrade_without_a_timer,
    "lost_host_from_a_disk_after_a_start": partial(lost_host, directory=ON_DISK, starts_first=True),
    "lost_host_from_a_copy": partial(lost_host, directory=DEFAULT_DIRECTORY, starts_first=False),
    "lost_host_from_s3": partial(restore_from_a_bucket, starts_first=False),
    "rehearsal_and_break_in": rehearsal_and_break_in,
}
SCENARIOS = WAITING | WORKING | LONG


@pytest.fixture(scope="module")
def outcomes(request, tmp_path_factory, base_system, packages):
    """Starts the selected scenarios. One thread works while the others wait."""

    def play(name, desk):
        with Network(base_system, desk, ADDRESSES) as network, ntfy_server(desk / "ntfy", CLIENT) as phone:
            site = SingleHost(network, packages, phone, desk)
            try:
                SCENARIOS[name](site)
            except Exception as failure:
                failure.add_note(f"The journals are in {desk}. The last one ends:\n{site.host.journal(25)}")
                raise

    names = [item.callspec.params["name"] for item in request.session.items if item.path == request.path]
    pool = ThreadPoolExecutor(len(WAITING) + 1)
    yield {name: pool.submit(play, name, tmp_path_factory.mktemp(name)) for name in names}
    pool.shutdown(cancel_futures=True)


@pytest.mark.parametrize(
    "name", [*WAITING, *WORKING, *(pytest.param(name, marks=pytest.mark.long_only) for name in LONG)]
)
def test_the_backup_guide_holds(outcomes, name):
    outcomes[name].result()
