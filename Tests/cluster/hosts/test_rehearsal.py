"""The backup guide's rehearsal, under systemd: it reaches no receiver, and leaves the real backups alone."""

import base64
import contextlib
import hashlib
import select
import shutil
import socket
import time

from support.booted import CLIENT, Network
from support.fake_clock import faketime_library
from support.harness import until
from support.single_host import SingleHost
from support.three_hosts import ADDRESSES

BACKUPS = "/srv/daybook"
LISTING = f"find {BACKUPS} -printf '%p %U:%G %m %s %T@ %C@\\n' | sort"
RECEIVERS = ("target", "sink", "copy", "syslog", "mail", "heartbeat", "witness")
FAILED_RUN = "daybook run --token-file /var/lib/daybook/admin-token --application planox2 --script Job -- false || true"


def witness_key():
    key = b"\x04" + bytes.fromhex("58" + "66" * 31)
    digest = hashlib.sha256(b"witness\n" + key).hexdigest()
    return f"witness+{digest[:8]}+{base64.b64encode(key).decode()}"


def called(listeners):
    """The receivers at which a connection waits."""
    return {name for name, listener in listeners.items() if select.select([listener], [], [], 0)[0]}


def furnish(site, at):
    site.install()
    site.host.run(f"""umask 077
        mkdir /etc/daybook/secrets
        printf '%s\\n' DAYBOOK_SINK_ALLOW={CLIENT} DAYBOOK_HEARTBEAT=heartbeat DAYBOOK_HEARTBEAT_EVERY_S=1 \\
            DAYBOOK_CHECKPOINT_EVERY_S=1 DAYBOOK_WITNESS={witness_key()}@http://{at["witness"]} \\
            DAYBOOK_SINK_SECRETS=/etc/daybook/secrets >> /etc/daybook/serve.conf
        echo {CLIENT} > /etc/daybook/secrets/syslog
        echo BACKUP_DIRECTORY={BACKUPS} >> /etc/daybook/backup.conf
        systemctl restart daybook-serve""")
    site.until_ready()
    for name in ("target", "sink", "copy", "heartbeat"):
        site.host.run(f"echo http://{at[name]}/ | daybook target create {name} --kind json")
    site.host.run(f"""daybook sink create sink --kind json
        daybook sink create copy --kind json --removals --from 0
        daybook sink create syslog tcp://{at["syslog"]} --kind syslog
        daybook mail set --smtp-server smtp://{at["mail"]} --from daybook@example.com
        daybook monitor create all --all-scripts --notify json:target --notify ops@example.com
        {FAILED_RUN}
        systemctl start daybook-backup""")


def move_to_spare_host(site):
    site.follow("tar -cPf")
    site.host.run(f"tar -cPf copy.tar {BACKUPS}")
    saved = [shutil.copy(site.host.home / name, site.desk) for name in ("copy.tar", "daybook-keys.tar")]
    site.replace_host()
    site.install()
    for path in saved:
        shutil.copy(path, site.host.home)
    shutil.copy(faketime_library(), site.host.path("/usr/lib/faketime.so"))
    site.host.run(f"""tar -xPf copy.tar && chown -hR 4711:4711 {BACKUPS}
        echo +0 > /etc/clock && chmod 644 /etc/clock
        mkdir /etc/systemd/system/daybook-serve.service.d
        printf '[Service]\\nEnvironment=%s\\n' 'LD_PRELOAD=/usr/lib/faketime.so FAKETIME_TIMESTAMP_FILE=/etc/clock' \\
            'FAKETIME_NO_CACHE=1 FAKETIME_DONT_FAKE_MONOTONIC=1' > /etc/systemd/system/daybook-serve.service.d/clock.conf
        systemctl daemon-reload""")


def test_a_rehearsal_runs_through_a_day_unnoticed(tmp_path, base_system, packages):
    with Network(base_system, tmp_path, ADDRESSES) as network, contextlib.ExitStack() as stack:
        listeners = {name: stack.enter_context(socket.create_server((CLIENT, 0))) for name in RECEIVERS}
        site = SingleHost(network, packages, None, tmp_path)
        furnish(site, {name: f"{CLIENT}:{listener.getsockname()[1]}" for name, listener in listeners.items()})
        for name in RECEIVERS:
            until(lambda name=name: name in called(listeners), 120, f"the real server calls {name}", 0.2)
        move_to_spare_host(site)
        while waiting := called(listeners):
            listeners[waiting.pop()].accept()[0].close()
        host, before = site.host, site.host.run(LISTING)

        site.follow("--rehearsal", f"BACKUP={BACKUPS}")
        site.until_ready()
        assert "failed" in site.daybook("search") and "This is a rehearsal" in site.daybook("status")
        assert "allowed to send" not in " ".join(site.daybook("doctor").split())
        for command in ("target test target", "sink test sink", "sink test syslog", "mail test ops@example.com"):
            assert "rehearsal" in host.attempt(f"daybook {command}").stdout, command
        site.daybook("sink resume copy")
        for hour in range(3, 30, 3):
            host.run(f"echo +{hour}h > /etc/next && chmod 644 /etc/next && mv /etc/next /etc/clock; {FAILED_RUN}; sleep 1")
        tomorrow = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(time.time() + 86_400))
        assert "unique_id" in site.daybook(f"replay --recorded-since {tomorrow}")
        assert "never backed up" in host.attempt(f"daybook backup {BACKUPS} --keep 1").stdout
        site.miss_a_night()
        host.until_done("journalctl -b -u daybook-backup | grep -q 'is a rehearsal'")
        host.run("systemctl stop daybook-serve; systemctl start daybook-backup")
        assert host.run(LISTING) == before
        assert not called(listeners)
