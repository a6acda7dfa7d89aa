"""A start founds no second store by mistake, and a new single container serves HTTPS.

Each test has a network of its own, and its own copy of the directories that the package and the image use.
"""

import contextlib
import http.client
import json
import re
import shlex
import socket
import ssl
from pathlib import Path

import pytest
from packages import dockerfile
from support.harness import BINARY, ROOT, until
from support.machine import finished, held, own_network, require_namespaces
from support.program import Daybook, daybook
from support.wire import CREATE, JSON_TYPE, ask, event

DATA, BACKUPS = "/var/lib/daybook", "/var/backups/daybook"
# This host's address for other machines.
PUBLIC, PORT = "192.0.2.1", 7400
SECRET = "5a" * 32
USER = str(dockerfile.user())
IMAGE = dict(value.split("=", 1) for field, value in dockerfile.settings() if field == "env")
UNIT_FILE = Path(ROOT, "cluster/systemd/daybook-serve.service")
UNIT = dict(re.findall(r"(?m)^Environment=(\w+)=(.*)", UNIT_FILE.read_text()))
NIGHTLY = {"DAYBOOK_BACKUP_DIRECTORY": BACKUPS}
PLAIN = "DAYBOOK_INSECURE_PLAIN_HTTP"
MOUNTS = f"""for place in /run /srv /var/lib /var/backups; do mount -t tmpfs -o mode=755 tmpfs $place; done
    mkdir /run/changes /run/work
    mount -t overlay -o lowerdir=/etc,upperdir=/run/changes,workdir=/run/work overlay /etc
    rm -rf /etc/daybook
    install -d -o {USER} -g {USER} /etc/daybook /run/daybook-serve /srv {DATA} {BACKUPS}
    touch /run/daybook
    mount --bind {shlex.quote(str(BINARY))} /run/daybook
    echo $$"""


class Host:
    """Runs the program as the service's user. `variables` are those of its kind of installation."""

    def __init__(self, holder):
        self.enter = ("--target", holder, "--mount")
        self.program = (*self.enter, "--setuid", USER, "--setgid", USER, "/run/daybook")
        self.variables = {"DAYBOOK_DATA": DATA}
        self.server = None

    def shell(self, script):
        return finished(["nsenter", *self.enter, "bash", "-ec", script])

    def options(self, changes):
        return {"binary": "nsenter", "env": {"PATH": "/usr/bin:/bin"} | self.variables | changes}

    def run(self, *words, code=0, **changes):
        return daybook(*self.program, *words, code=code, **self.options(changes))

    def administer(self, *words, code=0):
        return self.run(*words, "--token-file", f"{DATA}/admin-token", code=code)

    def launch(self, *words, **changes):
        """Whether it serves, or else has exited."""
        self.stop()
        self.server = server = Daybook(*self.program, "serve", *words, **self.options(changes))
        until(lambda: "daybook serves" in server.said() or server.has_exited(), 60, "it starts or exits")
        return not server.has_exited()

    def start(self, *words, **changes):
        assert self.launch(*words, **changes), self.server.said()
        until(lambda: self.run("health", code=None).returncode == 0, 60, "the server is healthy")

    def refusal(self, *words, **changes):
        before = self.shell(f"find {DATA}")
        assert not self.launch(*words, **changes), self.server.said()
        assert self.server.wait() != 0 and self.shell(f"find {DATA}") == before
        return self.server.said().splitlines()[-2 if self.server.wait() == 2 else -1]

    def stop(self):
        if self.server:
            self.server.end()

    def lose_store(self):
        self.stop()
        self.shell(f"find {DATA} -mindepth 1 -delete")

    def findings(self, kind):
        rows = self.administer("status", "--json", code=None).json["findings"]
        return [row["problem"] for row in rows if row["finding"] == kind]

    def token(self):
        return self.administer("token", "create", "--application", "planox2").stdout.strip()

    def events(self):
        return [row["unique_id"] for row in self.administer("replay", "--from", "0").rows]

    def authority(self):
        return self.run("tls", "show-ca").stdout


@pytest.fixture
def host():
    require_namespaces("--net", "--mount")
    with own_network(), held(MOUNTS, ":", "unshare", "--mount") as holder:
        finished(["ip", "link", "set", "lo", "up"])
        finished(["ip", "address", "add", PUBLIC, "dev", "lo"])
        host = Host(holder)
        try:
            yield host
        finally:
            host.stop()


@pytest.fixture
def container(host):
    host.variables = dict(IMAGE)
    return host


def body(name, token):
    return json.dumps(event(name, token=token)).encode()


def post_plain(name, token, address=PUBLIC):
    return ask(PORT, "POST", CREATE, body(name, token), JSON_TYPE, host=address).status


def post_secure(name, token, authority, server="localhost"):
    context = ssl.create_default_context(cadata=authority)
    with contextlib.closing(http.client.HTTPConnection(server, PORT)) as connection:
        connection.sock = context.wrap_socket(
            socket.create_connection((PUBLIC, PORT), 60), server_hostname=server
        )
        connection.request("POST", CREATE, body(name, token), dict(JSON_TYPE))
        return connection.getresponse().status


# Backups

OTHER = "/srv/backups"
# The variables of the service, the timer's settings, and where the backups are.
INSTALLATIONS = {
    "flag": ({"DAYBOOK_DATA": DATA, "DAYBOOK_BACKUP_DIRECTORY": OTHER}, "", OTHER),
    "package": (UNIT | {"DAYBOOK_DATA": DATA}, f"#BACKUP_DIRECTORY={OTHER}", BACKUPS),
    "package_with_a_directory": (UNIT | {"DAYBOOK_DATA": DATA}, f'BACKUP_DIRECTORY="{OTHER}"', OTHER),
    "package_with_a_new_directory": (UNIT | {"DAYBOOK_DATA": DATA}, f"BACKUP_DIRECTORY={OTHER}", BACKUPS),
    "package_by_hand": ({"DAYBOOK_DATA": DATA}, "", BACKUPS),
    "container": (IMAGE | NIGHTLY, "", BACKUPS),
    "container_with_only_the_volume": (IMAGE, "", BACKUPS),
}


@pytest.mark.parametrize(("variables", "settings", "backups"), INSTALLATIONS.values(), ids=INSTALLATIONS)
def test_nothing_is_founded_beside_backups_and_both_remedies_work(host, variables, settings, backups):
    host.shell(f"echo {shlex.quote(settings)} > /etc/daybook/backup.conf")
    host.variables = variables | {"DAYBOOK_BACKUP_DIRECTORY": ""}
    host.start()
    token = host.token()
    assert post_plain("old", token, "127.0.0.1") == 200
    host.administer("backup", backups, "--keep", "14")
    host.variables = variables
    host.lose_store()

    said = host.refusal()
    assert f"{backups} has backups until 2" in said
    host.run(*shlex.split(re.search("`daybook (restore .*?)`", said)[1]))
    host.start()
    assert post_plain("new", token, "127.0.0.1") == 200
    assert host.events() == ["old", "new"]

    host.lose_store()
    assert f"move everything in {backups} elsewhere" in host.refusal()
    host.shell(f"mkdir /srv/former && mv {backups}/* /srv/former")
    host.start()
    assert host.events() == []


def test_backups_do_not_concern_a_store_in_another_directory(host):
    host.start()
    host.administer("backup", BACKUPS)
    host.start("--data", "/srv/trial")


def test_backups_that_cannot_be_seen_count_until_they_can(host):
    host.shell(f"mkdir -m 700 {OTHER}")
    assert f"{OTHER} cannot be read" in host.refusal("--backup-directory", OTHER)
    host.shell(f"chown {USER} {OTHER}; echo 'tmpfs {OTHER} tmpfs defaults' > /etc/fstab")
    assert "is not mounted" in host.refusal("--backup-directory", f"{OTHER}/daybook")
    host.shell(f"mount {OTHER}")
    host.start("--backup-directory", f"{OTHER}/daybook")


def test_a_container_of_another_user_need_not_read_the_images_empty_directory(container):
    container.shell(f"chown 1 {BACKUPS}; chmod 700 {BACKUPS}")
    container.start()


# Settings

MISSPELT = {
    "DAYBOOK_CLUSTER_HOST": "DAYBOOK_CLUSTER_HOSTS",
    "DAYBOOK_CLUSTER_SECERT": "DAYBOOK_CLUSTER_SECRET",
    "DAYBOOK_BACKUP_DIRECTROY": "DAYBOOK_BACKUP_DIRECTORY",
    "DAYBOOK_BACKUP_DIR": "DAYBOOK_BACKUP_DIRECTORY",
    "DAYBOOK_TLS_CERT": "DAYBOOK_TLS_CERTIFICATE",
    "DAYBOOK_TLS_KEY_FILE": "DAYBOOK_TLS_KEY",
    "DAYBOOK_DATA_DIR": "DAYBOOK_DATA",
    "DAYBOOK_HOSTNAME": "DAYBOOK_HOST_NAME",
    "DAYBOOK_KEPP": "DAYBOOK_KEEP",
    "DAYBOK_CLUSTER_HOSTS": "DAYBOOK_CLUSTER_HOSTS",
    "daybook_cluster-hosts": "DAYBOOK_CLUSTER_HOSTS",
}
# Those of Kubernetes for three services, of other commands, of the last image, and of other programs.
UNRELATED = (
    *(
        f"DAYBOOK{service}_{name}"
        for service in ("", "_CLUSTER", "_DATA")
        for name in ("PORT", "PORT_7400_TCP", "SERVICE_HOST", "SERVICE_PORT", "SERVICE_PORT_HTTPS")
    ),
    *(
        "DAYBOOK_SPOOL",
        "DAYBOOK_VERSION",
        "DAYBOOK_DEFAULT_INSECURE_PLAIN_HTTP",
        "PLAYBOOK_DATA",
        "CLUSTER_HOSTS",
    ),
)


def test_a_misspelt_variable_prevents_a_founding(host):
    for name, meant in MISSPELT.items():
        said = host.refusal(**{name: SECRET})
        assert f"{name} is not a setting and is ignored; did you mean {meant}?" in said
        assert SECRET not in host.server.said()
        host.run("config", "serve", code=2, **{name: SECRET})


def test_a_listed_host_with_a_misspelt_variable_does_not_say_that_it_has_no_backups(host):
    listed = ("--cluster-hosts", "127.0.0.1,127.0.0.2,127.0.0.3", "--host-name", "127.0.0.2")
    said = host.refusal(*listed, DAYBOOK_CLUSTER_SECRET=SECRET, DAYBOOK_BACKUP_DIRECTROY=OTHER)
    assert "did you mean DAYBOOK_BACKUP_DIRECTORY?" in said


def test_a_secret_without_hosts_prevents_a_founding_from_every_source(host):
    host.shell(f"""cd /srv; echo {SECRET} > cluster-secret-file
        echo 'cluster-secret-file = /srv/cluster-secret-file' > serve.conf""")
    for source in (
        {"DAYBOOK_CLUSTER_SECRET": SECRET, "DAYBOOK_CLUSTER_HOSTS": ""},
        {"DAYBOOK_CLUSTER_SECRET_FILE": "/srv/cluster-secret-file"},
        {"DAYBOOK_CONFIG": "/srv/serve.conf"},
        {"CREDENTIALS_DIRECTORY": "/srv"},
    ):
        assert "is ignored without --cluster-hosts" in host.refusal(**source)


def test_a_misspelt_name_in_a_file_prevents_a_founding(host):
    host.shell("echo 'cluster-host = db1,db2,db3' > /srv/serve.conf")
    assert "did you mean cluster-hosts?" in host.refusal("--config", "/srv/serve.conf")


def test_other_variables_are_ignored_and_with_a_store_mistakes_are_findings(host):
    host.start(**dict.fromkeys(UNRELATED, "1"), DAYBOOK_CLUSTER_HOST="")
    assert host.findings("setting-doubtful") == []
    mistakes = dict.fromkeys([*MISSPELT, "DAYBOOK_CLUSTER_SECRET"], SECRET)
    host.run("config", "serve", **mistakes)
    host.start(**mistakes)
    assert {problem.split()[0] for problem in host.findings("setting-doubtful")} == set(mistakes)
    report = host.run("doctor", "--token-file", f"{DATA}/admin-token", code=None, DAYBOOK_DATA="").stdout
    assert "DAYBOOK_TLS_CERT " in report and SECRET not in report


def test_a_gateway_has_the_finding_too(start_cluster):
    cluster = start_cluster(environment={"DAYBOOK_TLS_CERT": "web.pem"})
    findings = cluster.run("status", "--json", code=None).json["findings"]
    (problem,) = [row["problem"] for row in findings if row["finding"] == "setting-doubtful"]
    assert "did you mean DAYBOOK_TLS_CERTIFICATE?" in problem


def test_a_node_with_a_misspelt_variable_keeps_its_one_founding(host):
    host.run("setup", "--hosts", "n1,n2,n3", "--out", "/srv/setup")
    host.run("tls", "unpack", "/srv/setup/n1.tar", "--dir", "/etc/daybook")
    host.variables = {"DAYBOOK_COMPACT_EVRY": "7d"}
    done = host.run("node", "--config", "/etc/daybook/node.conf", code=2)
    assert "none is created" in done.stderr
    assert host.shell(f"find /etc/daybook {DATA} -name founding -printf x -o -name identity") == "x"


# HTTPS


def test_a_new_container_serves_https_for_good(container):
    container.start(**NIGHTLY)
    token, authority = (
        container.run("token", "create", "--application", "planox2").stdout.strip(),
        container.authority(),
    )
    until(lambda: container.run("verify", BACKUPS, code=None).returncode == 0, 60, "it has a backup")
    container.start(**NIGHTLY)
    for name in ("localhost", "127.0.0.1", "daybook"):
        assert post_secure(name, token, authority, name) == 200
    assert post_plain("plain", token) == 503
    assert container.findings("https-incomplete") == []

    container.start(**{PLAIN: "true"})
    assert (post_plain("plain", token), post_secure("both", token, authority)) == (200, 200)


def test_a_container_is_certified_for_its_given_name_too(container):
    container.start(DAYBOOK_HOST_NAME="audit.example.com")
    token, authority = container.token(), container.authority()
    for name in ("audit.example.com", "localhost"):
        assert post_secure(name, token, authority, name) == 200
    assert post_plain("plain", token) == 503


def test_the_remedy_for_a_later_name_works(container):
    container.start()
    token = container.token()
    container.start(DAYBOOK_HOST_NAME="audit.example.com")
    assert post_secure("before", token, container.authority(), "daybook") == 200
    rows = container.run("status", "--json", code=None).json["findings"]
    (command,) = [row["command"] for row in rows if row["finding"] == "https-incomplete"]
    container.run(*shlex.split(command)[1:])
    container.start(DAYBOOK_HOST_NAME="audit.example.com")
    assert post_secure("after", token, container.authority(), "audit.example.com") == 200


def test_clients_keep_their_authority_when_a_container_grows(container):
    container.start()
    token, authority = container.token(), container.authority()
    listed = {"DAYBOOK_CLUSTER_HOSTS": "db1,db2,db3", "DAYBOOK_CLUSTER_SECRET": SECRET}
    container.shell("echo 127.0.0.1 localhost db1 > /srv/hosts; mount --bind /srv/hosts /etc/hosts")
    assert container.launch(**listed, DAYBOOK_HOST_NAME="db1", DAYBOOK_SHARED_NAME="daybook")
    for name in ("db1", "daybook", "localhost"):
        until(lambda name=name: post_secure(name, token, authority, name) == 200, 60, f"a post to {name}")
    assert container.findings("https-incomplete") == []


@pytest.mark.parametrize(
    "founder", [{"DAYBOOK_DATA": DATA}, IMAGE | {PLAIN: "true"}], ids=["earlier", "asked"]
)
def test_a_store_that_began_with_plain_http_keeps_it_until_it_is_told(host, founder):
    host.variables = founder
    host.start()
    token = host.token()
    host.variables = IMAGE
    host.start()
    assert post_plain("kept", token) == 200
    assert len(host.findings("https-incomplete")) == 1
    host.administer("backup", BACKUPS)
    host.stop()
    host.run("restore", BACKUPS, "--replace", "--keep-tokens")
    host.start()
    assert post_plain("restored", token) == 200

    host.start(**{PLAIN: "true"})
    assert host.findings("https-incomplete") == []
    for value in ("false", ""):
        host.start(**{PLAIN: value})
        assert (post_plain("ended", token), post_secure("secure", token, host.authority())) == (503, 200)
        assert host.findings("https-incomplete") == []


@pytest.mark.parametrize("flags", [(), ("--replace",)], ids=["new", "replace"])
def test_a_container_that_is_restored_onto_an_empty_volume_serves_https(container, flags):
    container.start()
    token = container.token()
    container.run("backup", BACKUPS)
    container.lose_store()
    container.run("restore", BACKUPS, "--keep-tokens", *flags)
    container.start()
    assert (post_plain("plain", token), post_secure("secure", token, container.authority())) == (503, 200)


def test_a_gateway_in_a_container_takes_plain_http_only_if_it_is_asked(container):
    genesis = ("--genesis", "/srv/genesis")
    container.run(
        "init", "cluster", *genesis, "--admin-token-file", "/srv/token", "--members", "1=127.0.0.1:7401"
    )
    assert "--insecure-plain-http" in container.run("config", "gateway", *genesis, code=2).stderr
    container.run("config", "gateway", *genesis, **{PLAIN: "true"})
