"""Packages of tools/package: reproducible; installed, used, upgraded under load, removed and purged.

They are installed on an overlay over this machine, which stays unchanged.
"""

import glob
import hashlib
import json
import os
import re
import shlex
import shutil
import signal
import stat
import subprocess
import tarfile
from pathlib import Path

import pytest
from support import fresh_roots
from support.guides import guide, replaced
from support.harness import ROOT, is_ready, read_text, until
from support.load import Load, account_for
from support.machine import Machine, Service, finished, require_namespaces
from support.outbound import Certificate
from support.outputs import download
from support.packaging import RELEASED_VERSIONS, Packages, inspect_image, output
from support.ports import allocate
from support.program import daybook
from support.wire import CREATE, event, post, replay

IMAGE_NAME = "localhost/daybook:latest"


@pytest.fixture(scope="class")
def as_root():
    require_namespaces("--mount")


def until_ready(port):
    until(lambda: is_ready(port), 60, "the service is ready")


def sums(packages):
    files = [path for path in packages.directory.iterdir() if path.is_file()]
    return {path.name: hashlib.sha256(path.read_bytes()).hexdigest() for path in files}


@pytest.mark.long_only
def test_two_runs_give_the_same_bytes_whatever_the_time_zone_and_the_umask(packages, scratch):
    again = Packages(scratch / "again", environment={"TZ": "Asia/Tokyo"}, umask=0o077)
    assert sums(again) == sums(packages)


def test_the_checksums_match_the_packages(packages):
    assert len(sums(packages)) == 5
    subprocess.run(["sha256sum", "--check", "--quiet", "SHA256SUMS"], cwd=packages.directory, check=True)


@pytest.mark.one_in(3)
def test_lintian_has_neither_errors_nor_warnings(packages):
    output("lintian", "--no-cfg", "--allow-root", "--fail-on", "error,warning", packages.deb)


# Versions


def debian_version(packages):
    return output("dpkg-deb", "--field", packages.deb, "Version")


def is_lower(left, right):
    return subprocess.run(["dpkg", "--compare-versions", left, "lt", right], check=False).returncode == 0


def unpacked_programs(packages, target):
    for name in ("tar", "layout", "image"):
        (target / name).mkdir()
    output("dpkg-deb", "--extract", packages.deb, target / "deb")
    output("tar", "-xf", packages.tar, "-C", target / "tar", "--strip-components=1")
    output("tar", "-xf", packages.image, "-C", target / "layout")
    (layer,) = inspect_image(f"oci-archive:{packages.image}")["Layers"]
    blob = target / "layout" / "blobs" / layer.replace(":", "/")
    output("tar", "-xf", blob, "-C", target / "image", "usr/bin/daybook")
    return [target / name / "daybook" for name in ("deb/usr/bin", "tar/bin", "image/usr/bin")]


def test_version_prints_the_fields_of_earlier_releases_and_the_commit():
    program = daybook("version", "--json").json
    name = f"{program['version']}+commit.{program['commit'][:12]}{'.dirty' if program['dirty'] else ''}"
    line = f"daybook {name}, protocol {program['protocol']}, rules {program['rules']}\n"
    assert daybook("version").stdout == line


def test_the_packages_name_the_version_and_the_commit_of_their_program(packages, scratch):
    program, version = daybook("version", "--json").json, debian_version(packages)
    count = output("git", "-C", ROOT, "rev-list", "--count", program["commit"])
    expected = f"{program['version'].replace('-', '~')}+{count}.commit.{program['commit'][:12]}"
    assert version.removesuffix(".dirty") == expected
    assert version.endswith(".dirty") or not program["dirty"]
    for file in (packages.deb, packages.tar, packages.image):
        assert version in file.name
    labels = inspect_image(f"oci-archive:{packages.image}")["Labels"]
    found = [labels[f"org.opencontainers.image.{name}"] for name in ("version", "revision")]
    assert found == [version, program["commit"]]
    for binary in unpacked_programs(packages, scratch):
        assert daybook("version", "--json", binary=binary).json == program, binary


def test_debian_sorts_the_version_after_the_releases_and_before_later_builds(packages):
    version = debian_version(packages)
    for released in RELEASED_VERSIONS.values():
        assert is_lower(released, version)
    release, _, suffix = daybook("version", "--json").json["version"].partition("-")
    next_commit = re.sub(r"\+(\d+).*", lambda count: f"+{int(count[1]) + 1}.commit.000000000000", version)
    for later in (next_commit, release) if suffix else (next_commit,):
        assert is_lower(version, later)


# The archive for other systems


@pytest.fixture
def prefix(packages, scratch):
    """Stands for /usr, with the archive unpacked as the guide says."""
    place = scratch / "usr"
    place.mkdir()
    unpack = replaced(guide("tar -xzf", "installing").splitlines()[0], {"x86_64": "*", "/usr": str(place)})
    subprocess.run(["sh", "-c", unpack], cwd=packages.directory, check=True)
    return place


def test_the_archive_has_the_program_and_its_units(prefix):
    assert daybook("version", binary=prefix / "bin/daybook").stdout.startswith("daybook ")
    units = sorted(path.name for path in Path(ROOT, "cluster", "systemd").glob("daybook-*"))
    assert sorted(os.listdir(prefix / "lib/systemd/system")) == units


def test_the_guide_removes_all_files_of_the_archive(packages, prefix):
    remove = replaced(guide("xargs rm", "installing"), {"x86_64": "*", "/usr": str(prefix)})
    subprocess.run(["sh", "-c", remove], cwd=packages.directory, check=True)
    assert [path for path in prefix.rglob("*") if not path.is_dir()] == []


@pytest.mark.cluster(flags=("--checkpoint-every-s", "1"))
def test_the_python_verifiers_run_where_they_are_and_leave_nothing_behind(prefix, server, scratch):
    folder = prefix / "share/daybook/verifiers"
    installed = sorted(folder.iterdir())
    (receipt,) = server.append([event("one", application="planox2")])
    proof = download(server, f"/tlog/proof?sequence={receipt['sequence']}", {"Prefer": "wait=90"})
    (scratch / "proof").write_bytes(proof.body)
    server.run("export", "--format", "tar", "--out", scratch / "export.tar")
    key, row = download(server, "/tlog/vkey").body.decode(), download(server, "/v1/events").body
    for script, arguments, expected in (
        ("verify_export.py", ("export.tar", key), "1 event"),
        ("verify_proof.py", ("proof", key), f"leaf {receipt['leaf_hash']}"),
        ("verify_leaf.py", (receipt["salt"],), f"ok {receipt['leaf_hash']}"),
    ):
        assert (
            expected
            in subprocess.check_output([folder / script, *arguments], cwd=scratch, input=row).decode()
        )
    assert sorted(folder.iterdir()) == installed


def test_the_file_for_logrotate_rotates_the_access_log(prefix, scratch):
    logs, settings = scratch / "logs", scratch / "rotation"
    logs.mkdir(mode=0o750)
    (logs / "access.log").write_text("a line\n")
    text = (prefix / "share/daybook/logrotate").read_text().replace("/var/log/daybook", str(logs))
    settings.touch(0o600)
    # Without the user and the services of an installation.
    settings.write_text(re.sub(r"(?s)su daybook daybook|postrotate.*endscript", "", text))
    output("logrotate", "--force", "--state", scratch / "state", settings)
    assert (logs / "access.log.1").read_text() == "a line\n"


def test_a_crash_of_the_packaged_program_names_its_source_line(prefix, start_cluster):
    server = start_cluster(serve=True, binary=str(prefix / "bin/daybook"))
    assert server.stop(1, signal.SIGILL) == -signal.SIGILL
    assert re.search(r"event=crashed .*\.swift:\d+", server.log())


# The image


def test_the_image_is_the_same_in_the_formats_of_docker_and_oci(packages):
    docker = inspect_image("--config", f"docker-archive:{packages.image}:{IMAGE_NAME}")
    assert docker == inspect_image("--config", f"oci-archive:{packages.image}")
    with tarfile.open(packages.image) as files:
        (entry,) = json.load(files.extractfile("index.json"))["manifests"]
    assert entry["annotations"].get("io.containerd.image.name") == IMAGE_NAME


class Image:
    """The unpacked image, whose programs run by chroot."""

    def __init__(self, archive, directory):
        self.root = directory / "bundle" / "rootfs"
        self.config = inspect_image("--config", f"oci-archive:{archive}")["config"]
        self.variables = dict(line.split("=", 1) for line in self.config["Env"])
        self.user = self.config["User"].split(":")[0]
        (directory / "layout").mkdir()
        output("tar", "--extract", "--file", archive, "--directory", directory / "layout")
        output("umoci", "unpack", "--image", f"{directory}/layout:daybook", self.root.parent)

    def service(self, *words, **variables):
        command = [*self.config["Entrypoint"], *words]
        return Service(str(self.root), self.config["User"], command, self.variables | variables)

    def run(self, *words):
        return finished(["env", *self.config["Env"], *self.service(*words).command])


class TestImage:
    @pytest.fixture(scope="class")
    @classmethod
    def image(cls, as_root, packages, scratch):
        return Image(packages.image, scratch)

    def test_a_file_of_settings_overrides_those_of_the_image_while_it_has_no_store(self, image):
        assert "/var/lib/daybook" in image.run("config", "serve")
        (image.root / "etc/daybook/serve.conf").write_text("DAYBOOK_DATA=/elsewhere\n")
        assert "/elsewhere" in image.run("config", "serve", "--config", "/etc/daybook/serve.conf")

    def test_the_image_serves_as_a_user_without_rights(self, image):
        assert image.user not in ("", "0", "root")
        port = allocate(1)
        with image.service(*image.config["Cmd"], DAYBOOK_LISTEN=f"127.0.0.1:{port}"):
            until_ready(port)

    def test_the_user_owns_the_directories_for_volumes_and_may_write_to_tmp(self, image):
        for name in ("etc/daybook", "run/daybook-serve", "var/backups/daybook", "var/lib/daybook"):
            found = (image.root / name).stat()
            assert f"{found.st_uid}:{found.st_gid}" == image.config["User"], name
        assert stat.S_IMODE((image.root / "tmp").stat().st_mode) == 0o1777
        assert not (image.root / "bin/sh").exists()

    def test_the_image_delivers_an_event_by_https(self, image, scratch):
        fresh_roots.check_delivery(image.root, scratch, image.variables)

    def test_the_image_tells_scanners_its_distribution(self, image):
        assert "ID=" in (image.root / "etc/os-release").read_text()
        assert (image.root / "etc/debian_version").read_text().strip()

    def test_a_gateway_listens_on_every_address_and_a_node_on_its_own(self, image):
        assert "*:7400" in image.run("config", "serve")
        data, port = image.variables["DAYBOOK_DEFAULT_DATA"] + "/cluster", allocate(2)
        finished(["install", "--directory", "--owner", image.user, f"{image.root}{data}"])
        genesis, members = ("--genesis", f"{data}/genesis"), f"1=127.0.0.1:{port + 1}"
        image.run("init", "cluster", *genesis, "--admin-token-file", f"{data}/token", "--members", members)
        image.run("init", "node", *genesis, "--node", "1", "--data", f"{data}/1")
        with (
            image.service("node", "--data", f"{data}/1"),
            image.service("gateway", *genesis, "--listen", f"127.0.0.1:{port}"),
        ):
            until_ready(port)


# Systems with only what the packages ask for


def dependencies(packages):
    field = output("dpkg-deb", "--field", packages.deb, "Depends")
    return [dependency.split()[0] for dependency in field.split(",")]


class TestBareSystem:
    @pytest.fixture(scope="class")
    @classmethod
    def root(cls, as_root, packages, scratch):
        root, needed = scratch / "root", dependencies(packages)
        output("dpkg-deb", "--extract", packages.deb, root)
        libraries = [name for name in needed if "lib" in name]
        fresh_roots.add(root, libraries, [name for name in needed if name == "ca-certificates"], scratch)
        return root

    def test_the_debian_package_delivers_with_only_its_dependencies(self, root, scratch):
        fresh_roots.check_delivery(root, scratch)

    def test_sink_ca_keeps_the_authorities_of_the_system(self, root, scratch):
        shutil.copy(Certificate.make(scratch, "other").pem, root / "other.pem")
        with fresh_roots.delivering(root, scratch, {}, "--sink-ca", "/other.pem") as (sender, _):
            sender.succeed("sink", "test", "hook")


@pytest.mark.one_in(3)
def test_the_archive_asks_for_libcurl_and_delivers_once_it_is_installed(as_root, packages, scratch):
    root = scratch / "root"
    (root / "usr").mkdir(parents=True)
    output("tar", "-xzf", packages.tar, "-C", root / "usr", "--strip-components=1")
    libraries = [name for name in dependencies(packages) if "lib" in name and name != "libcurl4"]
    fresh_roots.add(root, libraries, ["ca-certificates"], scratch)
    with fresh_roots.delivering(root, scratch, {}) as (sender, receiver):
        names = sender.append("archived")
        assert "install libcurl4" in sender.failure("hook")
        # Unlike an installation, unpacking shows half-written libraries, which no attempt may load.
        sender.succeed("sink", "pause", "hook")
        fresh_roots.add(root, ["libcurl4"], [], scratch)
        sender.succeed("sink", "resume", "hook")
        receiver.wait_for(names)


# The package for Debian


def unit(machine, name):
    """How systemd starts a service: the two commands, and the variables from its settings."""
    text = read_text(machine.path(f"/usr/lib/systemd/system/{name}.service")).replace("\\\n", " ")
    settings = re.search(r"(?m)^EnvironmentFile=-(.*)", text)[1]
    variables = re.findall(r"(?m)^(\w+)=(.*)", read_text(machine.path(settings)))
    first = re.search(r"(?m)^ExecStartPre=-\+(.*)", text)[1]
    return shlex.split(first), shlex.split(re.search(r"(?m)^ExecStart=(.*)", text)[1]), dict(variables)


def manage(machine, verb, what):
    machine.run("dpkg", f"--{verb}", what)


def prepare_backup(machine, directory):
    settings = (f"BACKUP_DIRECTORY={directory}", "DAYBOOK_METRICS=/metrics")
    machine.run("env", *settings, "/usr/share/daybook/backup.sh", "directory")


class TestInstallation:
    @pytest.fixture(scope="class")
    @classmethod
    def machine(cls, as_root, packages, scratch):
        (scratch / "machine").mkdir()
        with Machine(scratch / "machine") as machine:
            shutil.copy(packages.older_deb, machine.path("/older.deb"))
            shutil.copy(packages.deb, machine.path("/newer.deb"))
            machine.pretend_systemd()
            yield machine

    @pytest.fixture(scope="class")
    @classmethod
    def port(cls):
        return allocate(1)

    @pytest.fixture
    def service(self, machine, port):
        """The service for one host, as its unit starts it."""
        machine.write("/etc/daybook/serve.conf", f"DAYBOOK_LISTEN=127.0.0.1:{port}\n", 0o640)
        first, command, variables = unit(machine, "daybook-serve")
        machine.run(*first)
        with Service(machine.root, "daybook:daybook", command, variables) as service:
            until_ready(port)
            yield service

    def test_installing_enables_and_starts_nothing(self, machine):
        manage(machine, "install", "/older.deb")
        assert set(machine.asked()) == {"systemctl --system daemon-reload"}
        assert glob.glob(machine.path("/etc/systemd/system/*/daybook*")) == []

    def test_only_the_service_reads_what_root_copies_into_its_settings(self, machine):
        machine.write("/etc/daybook/genesis", "secret", 0o600)
        machine.run(*unit(machine, "daybook-gateway")[0])
        read = ("cat", "/etc/daybook/genesis")
        assert machine.run("runuser", "-u", "daybook", "--", *read) == "secret"
        machine.run("runuser", "-u", "nobody", "--", *read, code=1)
        machine.run("rm", "/etc/daybook/genesis")

    def test_the_backup_service_creates_only_the_directory_of_a_first_backup(self, machine):
        machine.run("mkdir", "-m", "755", "/shared")
        machine.write("/metrics", 'daybook_backup_last_success_seconds{directory="/shared/gone"} 1\n', 0o644)
        for directory in ("/shared", "/shared/nas/new", "/shared/gone", "/shared/new"):
            prepare_backup(machine, directory)
        found = machine.run("find", "/shared", "-printf", "%p %u %m\n")
        assert found == "/shared root 755\n/shared/new daybook 700\n"
        machine.run("rm", "-r", "/shared", "/metrics")

    def test_the_backup_service_takes_over_copied_backups_and_follows_no_link(self, machine):
        dated = "copy/2026-12-24T043000Z"
        script = f"""mkdir -p /shared/{dated} /shared/other && cd /shared
            touch {dated}/backup copy/lock copy/notes other/backup
            ln -s /shared/other {dated}/link && ln -s /shared/other copy/2026-12-25T043000Z
            ln -s copy link && chown -hR 4711 ."""
        machine.run("sh", "-ec", script)
        owned = ("find", "/shared", "-user", "daybook", "-printf", "%P\n")
        prepare_backup(machine, "/shared/link")
        assert machine.run(*owned) == ""
        prepare_backup(machine, "/shared/copy")
        expected = {"copy", "copy/lock", dated, f"{dated}/backup", f"{dated}/link"}
        assert set(machine.run(*owned).split()) == expected
        machine.run("rm", "-r", "/shared")

    def test_the_python_verifiers_are_installed(self, machine):
        names = sorted(path.name for path in Path(ROOT, "tools").glob("verify_*.py"))
        assert sorted(os.listdir(machine.path("/usr/share/daybook/verifiers"))) == names
        machine.run("test", "-x", "/usr/share/daybook/verifiers/verify_export.py")

    def test_bash_completes_commands_flags_and_files(self, machine):
        script = """source /usr/share/bash-completion/completions/daybook
            t() { COMP_WORDS=("$@") COMP_CWORD=$(($# - 1)); _daybook; echo "${COMPREPLY[@]}"; }
            t daybook init c; t daybook token create --na; t daybook serve --data /et"""
        assert machine.run("bash", "-c", script) == "cluster\n--name\n/etc\n"

    def test_the_service_takes_an_event_that_the_command_line_finds(self, machine, service, port):
        address = ("--to", f"http://127.0.0.1:{port}", "--token-file", "/var/lib/daybook/admin-token")
        machine.run("daybook", "token", "create", "--application", "planox2", "--out", "/token", *address)
        token = read_text(machine.path("/token")).strip()
        assert post(port, CREATE, event("first", token=token)).status == 200
        found = machine.run("daybook", "history", "first", "--json", *address)
        assert json.loads(found.splitlines()[0])["unique_id"] == "first"

    def test_an_upgrade_under_load_restarts_what_runs_and_keeps_events_and_settings(
        self, machine, service, port
    ):
        token = read_text(machine.path("/token")).strip()
        os.remove(machine.path("/token"))
        machine.asked()
        with Load(port, token, "upgrade", clients=1) as load:
            load.until_more(20)
            manage(machine, "install", "/newer.deb")
            units = (
                "daybook-node.service daybook-gateway.service daybook-serve.service "
                "daybook-follow.service daybook-collect@*.service"
            )
            assert machine.asked() == [
                "systemctl --system daemon-reload",
                f"deb-systemd-invoke try-restart {units}",
            ]
            service.restart()
            load.until_more(20)
        administrator = read_text(machine.path("/var/lib/daybook/admin-token")).strip()
        assert load.errors == []
        account_for(load.acknowledged, replay(port, administrator, "resource=all"))
        assert unit(machine, "daybook-serve")[2] == {"DAYBOOK_LISTEN": f"127.0.0.1:{port}"}

    def test_the_command_line_replays_revisions_and_compacts_them(self, machine, service, port):
        address = ("--to", f"http://127.0.0.1:{port}", "--token-file", "/var/lib/daybook/admin-token")
        token = read_text(machine.path("/var/lib/daybook/admin-token")).strip()
        for more in ({}, {"stop_time": "2026-11-24T03:12:00Z"}):
            parameters = event("twice", token=token, application="planox2", **more)
            assert post(port, CREATE, parameters).status == 200

        def revisions():
            lines = machine.run("daybook", "replay", "--from", "0", *address).splitlines()
            return [json.loads(line)["revision"] for line in lines if '"twice"' in line]

        assert revisions() == [1, 2]
        machine.run("daybook", "compact", "--wait", *address)
        assert revisions() == [2]

    def test_the_installed_package_delivers_an_event_by_https(self, machine, scratch):
        fresh_roots.check_delivery(Path(machine.root), scratch)

    def test_removal_stops_the_services_and_keeps_data_and_settings(self, machine):
        manage(machine, "remove", "daybook")
        asked = machine.asked()
        assert any(line.startswith("deb-systemd-invoke stop") for line in asked), asked
        assert not os.path.exists(machine.path("/usr/bin/daybook"))
        assert os.path.exists(machine.path("/var/lib/daybook/node"))
        assert os.path.exists(machine.path("/etc/daybook/serve.conf"))

    def test_a_purge_with_nobody_to_ask_keeps_only_the_data_and_their_owner(self, machine):
        manage(machine, "purge", "daybook")
        assert os.path.exists(machine.path("/var/lib/daybook/node"))
        assert "daybook" in machine.run("id", "daybook")
        traces = {path for path in machine.traces("daybook") if path.startswith(("/usr", "/etc"))}
        assert traces <= {"/etc/passwd", "/etc/group", "/etc/shadow", "/etc/gshadow"}

    def test_a_purge_that_is_told_to_remove_the_data_leaves_no_trace(self, machine):
        manage(machine, "install", "/newer.deb")
        assert os.path.exists(machine.path("/var/lib/daybook/node"))
        machine.answer("dpkg", "--purge", "daybook", question="Remove all events", answer="yes")
        assert machine.traces("daybook") == []
