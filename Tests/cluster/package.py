#!/usr/bin/env python3
"""Packages of tools/package: reproducible; installed, used, upgraded under load, removed and purged.

They are installed on an overlay over this machine, which stays unchanged. --fresh installs a new Debian
instead, with apt and systemd. It also follows the guide for three hosts (three_hosts.py). That takes some
minutes, and needs mmdebstrap, systemd-container and iproute2.
"""

import contextlib
import glob
import hashlib
import json
import os
import re
import shlex
import shutil
import signal
import subprocess
import sys
import tempfile
from pathlib import Path

from support import fresh_roots, harness, image, versions
from support.guides import guide, replaced
from support.harness import BINARY, ROOT, Daybook, Suite, is_ready, until
from support.honest_files import HonestLog
from support.load import Load, account_for
from support.machine import Booted, Machine, Service, apart, run_in
from support.ports import allocate
from support.sandbox import Sandbox
from support.three_hosts import three_hosts
from support.wire import CREATE, ask, equal, event, holds, post, replay

PORT = allocate(20)
TOOL = os.path.join(ROOT, "tools", "package")
TOOLS = ("chrpath", "dpkg-shlibdeps", "lintian", "/usr/sbin/logrotate", "skopeo", "strip", "umoci")
FRESH = "--fresh" in sys.argv
APT = ("apt-get", "--quiet", "--yes", "--no-install-recommends")


def package(*arguments, tool=TOOL, **environment):
    """Starts the tool; the caller reads its output."""
    return subprocess.Popen(
        [sys.executable, tool, *arguments],
        stdin=subprocess.DEVNULL,
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        env={**os.environ, **environment},
        text=True,
    )


def refused(suite, name, expected, *arguments, **options):
    with suite.check(f"{name}: refused in one sentence"):
        process = package(*arguments, **options)
        said = process.communicate(timeout=30)[0]
        equal(process.returncode, 1, f"the exit code, {said}")
        holds(said.startswith("tools/package: ") and expected in said and said.count("\n") == 1, said)


def refusals(suite, scratch):
    dirty, bare = os.path.join(scratch, "clone"), os.path.join(scratch, "bare")
    subprocess.run(["git", "clone", "--quiet", "--shared", ROOT, dirty], check=True)
    shutil.copytree(os.path.join(ROOT, "tools"), os.path.join(dirty, "tools"), dirs_exist_ok=True)
    with open(os.path.join(dirty, "README.md"), "a", encoding="utf-8") as file:
        file.write("more\n")
    os.mkdir(bare)
    for program in ("apt-get", "dpkg-deb", "git"):
        os.symlink(shutil.which(program), os.path.join(bare, program))
    now = ("--with-changes", "--out", os.path.join(scratch, "refused"))
    refused(suite, "a missing program", "no such file", *now, "--binary", "/nowhere/daybook")
    refused(suite, "a text as the program", "does not run", *now, "--binary", harness.__file__)
    refused(suite, "another program", "is not daybook", *now, "--binary", "/bin/true")
    refused(suite, "a file in place of the directory", "File exists", "--with-changes", "--out", __file__)
    refused(suite, "changes since the commit", "README.md", tool=os.path.join(dirty, "tools", "package"))
    refused(suite, "missing tools", "tools/setup --packages", *now, PATH=bare)


def sums(place):
    found = {}
    for entry in os.scandir(place):
        if entry.is_file():
            with open(entry, "rb") as file:
                found[entry.name] = hashlib.sha256(file.read()).hexdigest()
    return found


def make(suite, scratch):
    """Packages of what is built, made twice at the same time; returns the directory."""
    places = [os.path.join(scratch, name) for name in ("one", "two")]
    with suite.check("two runs give the same bytes, whatever the time zone and the umask"):
        runs = [package("--with-changes", "--binary", BINARY, "--out", places[0])]
        mask = os.umask(0o077)
        runs.append(package("--with-changes", "--binary", BINARY, "--out", places[1], TZ="Asia/Tokyo"))
        os.umask(mask)
        for run in runs:
            said = run.communicate(timeout=300)[0]
            equal(run.returncode, 0, f"the exit code, {said}")
        found = [sums(place) for place in places]
        equal(found[0], found[1], "the files")
        equal(len(found[0]), 5, "how many there are")
        subprocess.run(["sha256sum", "--check", "--quiet", "SHA256SUMS"], cwd=places[0], check=True)
    return places[0]


def older(deb, scratch):
    """The same package as version 0.0.1 with other comments in its settings, quickly packed."""
    files, made = os.path.join(scratch, "files"), os.path.join(scratch, "older.deb")
    subprocess.run(["dpkg-deb", "--raw-extract", deb, files], check=True)
    control = os.path.join(files, "DEBIAN", "control")
    text = harness.read_text(control)
    with open(control, "w", encoding="utf-8") as file:
        file.write(re.sub(r"(?m)^Version: .*", "Version: 0.0.1", text))
    for settings in glob.glob(f"{files}/**/daybook/**/*.conf", recursive=True):
        with open(settings, "a", encoding="utf-8") as file:
            file.write("# An older comment.\n")
    subprocess.run(
        ["dpkg-deb", "--root-owner-group", "-Znone", "--build", files, made], check=True, capture_output=True
    )
    return made


# The package for Debian


def unit(machine, name):
    """How systemd starts a service: the two commands, and the variables from its settings."""
    text = harness.read_text(machine.path(f"/usr/lib/systemd/system/{name}.service")).replace("\\\n", " ")
    settings = re.search(r"(?m)^EnvironmentFile=-(.*)", text)[1]
    variables = re.findall(r"(?m)^(\w+)=(.*)", harness.read_text(machine.path(settings)))
    first = re.search(r"(?m)^ExecStartPre=-\+(.*)", text)[1]
    return shlex.split(first), shlex.split(re.search(r"(?m)^ExecStart=(.*)", text)[1]), dict(variables)


def manage(machine, verb, what):
    """Uses apt on a new system, and dpkg, which is faster, where all dependencies are installed."""
    machine.run(*((*APT, verb, what) if FRESH else ("dpkg", f"--{verb}", what)))


def install(suite, machine, deb):
    with suite.check("it is installed; nothing is enabled or started"):
        shutil.copy(deb, machine.path("/older.deb"))
        machine.pretend_systemd()
        manage(machine, "install", "/older.deb")
        asked = machine.asked()
        holds(asked and set(asked) == {"systemctl --system daemon-reload"}, asked)
        equal(glob.glob(machine.path("/etc/systemd/system/*/daybook*")), [], "enabled units")
    with suite.check("what root copies into /etc/daybook the service reads, and others do not"):
        machine.write("/etc/daybook/genesis", "secret", 0o600)
        machine.run(*unit(machine, "daybook-gateway")[0])
        read = ("cat", "/etc/daybook/genesis")
        equal(machine.run("runuser", "-u", "daybook", "--", *read), "secret", "what the service reads")
        machine.run("runuser", "-u", "nobody", "--", *read, code=1)
        machine.run("rm", "/etc/daybook/genesis")
    with suite.check("the Python verifiers are installed"):
        names = sorted(path.name for path in Path(ROOT, "tools").glob("verify_*.py"))
        equal(sorted(os.listdir(machine.path("/usr/share/daybook/verifiers"))), names, "the files")
        machine.run("test", "-x", "/usr/share/daybook/verifiers/verify_export.py")
    with suite.check("bash completes commands, flags and files"):
        script = """source /usr/share/bash-completion/completions/daybook
            t() { COMP_WORDS=("$@") COMP_CWORD=$(($# - 1)); _daybook; echo "${COMPREPLY[@]}"; }
            t daybook init c; t daybook token create --na; t daybook serve --data /et"""
        equal(machine.run("bash", "-c", script), "cluster\n--name\n/etc\n", "what it completes")


def started(machine):
    """The service for one host, as its unit starts it."""
    machine.write("/etc/daybook/serve.conf", f"DAYBOOK_LISTEN=127.0.0.1:{PORT}\n", 0o640)
    first, command, variables = unit(machine, "daybook-serve")
    machine.run(*first)
    return Service(machine.root, "daybook:daybook", command, variables)


def until_ready():
    until(lambda: is_ready(PORT), 15, "the service is ready")


def use(suite, machine, deb):
    """Posts an event, and upgrades while a client posts more."""
    with started(machine) as service:
        with suite.check("the service takes an event, and the command line finds it again"):
            until_ready()
            address = ("--to", f"http://127.0.0.1:{PORT}", "--token-file", "/var/lib/daybook/admin-token")
            machine.run("daybook", "token", "create", "--application", "planox2", "--out", "/token", *address)
            token = harness.read_text(machine.path("/token")).strip()
            equal(post(PORT, CREATE, event("first", token=token)).status, 200, "the status")
            found = machine.run("daybook", "history", "first", "--json", *address)
            equal(json.loads(found.splitlines()[0])["unique_id"], "first", "the event")
        with suite.check("an upgrade under load restarts what runs, loses nothing, and keeps settings"):
            shutil.copy(deb, machine.path("/newer.deb"))
            machine.asked()
            with Load(PORT, token, "upgrade", clients=1) as load:
                load.until_more(20)
                manage(machine, "install", "/newer.deb")
                units = "daybook-node.service daybook-gateway.service daybook-serve.service"
                units += " daybook-collect@*.service"
                equal(
                    machine.asked(),
                    ["systemctl --system daemon-reload", f"deb-systemd-invoke try-restart {units}"],
                    "asked",
                )
                service.restart()
                load.until_more(20)
            administrator = harness.read_text(machine.path("/var/lib/daybook/admin-token")).strip()
            equal(load.errors, [], "refused events")
            account_for(load.acknowledged, replay(PORT, administrator, "resource=all"))
            equal(unit(machine, "daybook-serve")[2], {"DAYBOOK_LISTEN": f"127.0.0.1:{PORT}"}, "settings")
    os.remove(machine.path("/token"))


def remove(suite, machine):
    data = machine.path("/var/lib/daybook/node")
    with suite.check("removal stops the services and keeps data and settings"):
        manage(machine, "remove", "daybook")
        holds(any(line.startswith("deb-systemd-invoke stop") for line in machine.asked()), "nothing stopped")
        holds(not os.path.exists(machine.path("/usr/bin/daybook")), "the program is still there")
        holds(os.path.exists(data) and os.path.exists(machine.path("/etc/daybook/serve.conf")), "lost files")
    with suite.check("a purge with nobody to ask keeps the data and their owner, and nothing else"):
        manage(machine, "purge", "daybook")
        holds(os.path.exists(data), "the data are gone")
        holds("daybook" in machine.run("id", "daybook"), "their owner is gone")
        traces = {path for path in machine.traces("daybook") if path.startswith(("/usr", "/etc"))}
        holds(traces <= {"/etc/passwd", "/etc/group", "/etc/shadow", "/etc/gshadow"}, traces)
    with suite.check("a purge that is told to remove the data leaves no trace"):
        manage(machine, "install", "/newer.deb")
        holds(os.path.exists(data), "the data are gone")
        machine.answer("dpkg", "--purge", "daybook", question="Remove all events", answer="yes")
        equal(machine.traces("daybook"), [], "traces")


# The others


def check_verifiers(folder):
    with Sandbox() as box, box.serving(box.root / "data"):
        log, installed = HonestLog(box), sorted(folder.iterdir())
        receipt = log.post("one")
        target = f"/tlog/proof?sequence={receipt['sequence']}"
        (box.root / "proof").write_bytes(until(lambda: log.get(target), 120, "a signed proof"))
        log.export()
        key, row = log.get("/tlog/vkey").decode(), log.get("/v1/events")
        for script, arguments, expected in (
            ("verify_export.py", ("export.tar", key), "1 event"),
            ("verify_proof.py", ("proof", key), f"leaf {receipt['leaf_hash']}"),
            ("verify_leaf.py", (receipt["salt"],), f"ok {receipt['leaf_hash']}"),
        ):
            said = subprocess.check_output([folder / script, *arguments], cwd=box.root, input=row).decode()
            holds(expected in said, said)
        equal(sorted(folder.iterdir()), installed, "the files")


def archive(suite, packages, scratch):
    with suite.check("the archive for other systems has the program and its units"):
        place = os.path.join(scratch, "usr")
        os.mkdir(place)
        unpack = guide("tar -xzf", "installing").splitlines()[0]
        subprocess.run(
            ["sh", "-c", replaced(unpack, {"x86_64": "*", "/usr": place})], cwd=packages, check=True
        )
        said = subprocess.run([f"{place}/bin/daybook", "version"], check=True, capture_output=True).stdout
        holds(said.startswith(b"daybook "), said)
        units = sorted(name for name in os.listdir(f"{ROOT}/cluster/systemd") if name.startswith("daybook-"))
        equal(sorted(os.listdir(f"{place}/lib/systemd/system")), units, "units")
    with suite.check("its Python verifiers run where they are, and leave nothing behind"):
        check_verifiers(Path(place, "share", "daybook", "verifiers"))
    with suite.check("the archive's file for logrotate rotates the access log"):
        logs = Path(scratch, "logs")
        logs.mkdir(mode=0o750)
        (logs / "access.log").write_text("a line\n")
        text = harness.read_text(f"{place}/share/daybook/logrotate").replace("/var/log/daybook", str(logs))
        # Without the user and the services of an installation.
        text = re.sub(r"(?s)su daybook daybook|postrotate.*endscript", "", text)
        Path(scratch, "rotation").touch(0o600)
        Path(scratch, "rotation").write_text(text)
        rotate = ["/usr/sbin/logrotate", "--force", "--state", f"{scratch}/state", f"{scratch}/rotation"]
        subprocess.run(rotate, check=True)
        equal((logs / "access.log.1").read_text(), "a line\n", "the rotated log")
    with suite.check("a crash of the packaged program names its source line"):
        arguments = ("serve", "--data", f"{scratch}/crashed", "--listen", f"127.0.0.1:{PORT}")
        with Daybook(*arguments, binary=f"{place}/bin/daybook") as server:
            until(lambda: is_ready(PORT), 60, "the server starts")
            server.process.send_signal(signal.SIGILL)
            equal(server.wait(60), -signal.SIGILL, "the exit status")
            holds(re.search(r"event=crashed .*\.swift:\d+", server.said()), server.said())


# A new Debian


def fresh_system(scratch):
    place = os.path.join(scratch, "debian")
    command = ["mmdebstrap", "--quiet", "--variant=minbase", "--include=systemd-sysv", "bookworm", place]
    subprocess.run(command, check=True)
    run_in(place, "apt-get", "update")
    return place


def services(suite, place, old, new):
    """What the units promise, by systemd itself."""
    for name, file in (("older", old), ("newer", new)):
        shutil.copy(file, f"{place}/{name}.deb")
    run_in(place, *APT, "install", "/older.deb")
    state = "systemctl show --property MainPID --value"
    with Booted(place) as system:
        with suite.check("systemd runs the service for one host, and reloads it"):
            start = replaced(guide("daybook-serve", "README.md"), {"tools/package --install": ":"})
            system.run(f"""echo DAYBOOK_LISTEN=127.0.0.1:{PORT} >> /etc/daybook/serve.conf
                export DAYBOOK_TO=http://127.0.0.1:{PORT}
                {start}""")
            until_ready()
            system.run("systemctl reload daybook-serve")
        with suite.check("an upgrade restarts it, and nothing else"):
            before = system.run(f"{state} daybook-serve daybook-node daybook-gateway").split()
            system.run("dpkg --install /newer.deb")
            until_ready()
            after = system.run(f"{state} daybook-serve daybook-node daybook-gateway").split()
            holds(before[0] != after[0] != "0" and before[1:] == after[1:] == ["0", "0"], (before, after))
        with suite.check("a node and a gateway run from a genesis that root copied"):
            system.run(f"""systemctl disable --now daybook-serve
                rm -r /var/lib/daybook/node
                daybook init cluster --genesis /genesis --admin-token-file /admin-token \
                    --members 1=127.0.0.1:{PORT + 1}
                echo DAYBOOK_LISTEN=127.0.0.1:{PORT} >> /etc/daybook/gateway.conf
                cd /
                {guide("install -m 640")}""")
            until_ready()
        with suite.check("a purge stops them, and removes what `systemctl enable` made"):
            system.run("dpkg --purge daybook")
            equal(
                system.run("ls /etc/systemd/system/multi-user.target.wants | grep daybook || true"),
                "",
                "links",
            )
            with contextlib.suppress(ConnectionRefusedError):
                ask(PORT, "GET", "/health/ready")
                raise AssertionError("the gateway still runs")


def main():
    suite = Suite()
    with tempfile.TemporaryDirectory(prefix="daybook-package-") as scratch:
        if shutil.which("apt-get") is None:
            suite.skip("packages", "they are made on Debian alone")
            return suite.finish()
        refusals(suite, scratch)
        versions.check_stamps(suite, Path(scratch))
        if missing := [tool for tool in TOOLS if shutil.which(tool) is None]:
            suite.skip("packages", f"not installed: {', '.join(missing)}")
            return suite.finish()
        packages = make(suite, scratch)
        archive(suite, packages, scratch)
        image.check_format(suite, Path(packages))
        versions.check_packages(suite, Path(packages), Path(scratch))
        versions.check_other_commits(suite, Path(scratch))
        deb = glob.glob(f"{packages}/*.deb")[0]
        lintian = subprocess.Popen(
            ["lintian", "--no-cfg", "--allow-root", "--fail-on", "error,warning", deb],
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
        )
        if os.environ.get("DAYBOOK_TEST_APART"):
            image.check_servers(suite, Path(packages), Path(scratch))
            fresh_roots.check_packages(suite, Path(packages), Path(scratch))
            system = fresh_system(scratch) if FRESH else "/"
            machine, old = Machine(system), older(deb, scratch)
            install(suite, machine, old)
            use(suite, machine, deb)
            with suite.check("the installed package delivers an event by HTTPS"):
                fresh_roots.check_delivery(Path(machine.root), Path(scratch))
            remove(suite, machine)
            if FRESH:
                three_hosts(suite, system, old, deb)
                services(suite, system, old, deb)
        else:
            suite.skip("the image, and installing the package", "this user may not create mount namespaces")
        with suite.check("lintian has neither errors nor warnings"):
            said = lintian.communicate()[0]
            equal(lintian.returncode, 0, f"the exit code, {said}")
    return suite.finish()


if __name__ == "__main__":
    apart()
    sys.exit(main())
