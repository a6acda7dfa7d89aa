"""Each kind of stored file meets each kind of accident. The commands agree, and their remedy works."""

import os
import random
import re
import shlex
import shutil

import pytest
from support.accident_site import ERASED, open_site, printed_commands
from support.accidents import FAULTS, FILES, choose, harm
from support.amounts import ROUND
from support.bad_blocks import BLOCK, MARK
from support.harness import until
from support.stored_files import flip_stored, holding
from support.wire import event

pytestmark = [pytest.mark.skipif(os.geteuid() != 0, reason="only root can change owners")]

# The remedies that need a running server.
ONLINE = ("daybook compact", "daybook token reset", "daybook target update")


def accidents(subject, step):
    """Every `step`th fault of each kind of file runs by default, and the others with --long."""
    cases = [
        pytest.param(kind, fault, marks=[pytest.mark.long_only] if (row + column + ROUND) % step else [])
        for row, kind in enumerate(FILES[subject])
        for column, fault in enumerate(FAULTS)
    ]
    return pytest.mark.parametrize(("kind", "fault"), cases)


@pytest.fixture(scope="module")
def host():
    with open_site(is_serve=True) as site:
        yield site


@pytest.fixture(scope="module")
def three():
    with open_site(is_serve=False) as site:
        yield site


def strike(site, directory, subject, kind, fault, rng):
    site.reset()
    rng = random.Random(f"{rng.random()} {ROUND} {subject} {kind} {fault}")
    return harm(choose(directory, subject, kind, rng), kind, fault, rng)


def consult(site, directory):
    """Returns whether `doctor` and `verify` fail, their commands and their text. They must agree."""
    doctor, verify = site.offline("doctor", directory, "--json"), site.offline("verify", directory)
    print(verify.output.partition("not proven")[0])
    assert doctor.returncode == verify.returncode in (0, 1), doctor.output
    commands = [row["command"] for row in doctor.json["findings"] if row["command"]]
    commands += printed_commands(" ".join(doctor.json["warnings"]))
    assert commands == printed_commands(verify.stdout)
    return doctor.returncode == 1, commands, verify.stdout


def assert_serves(site, wanted, touched):
    cluster = site.cluster
    token = cluster.admin_token_file.read_text().strip()
    found = site.events(token)
    assert sorted(at for key, at in wanted.items() if key not in found and at not in touched) == []
    assert found.keys() <= wanted.keys() and not {name for name, _ in found} & {*ERASED}
    client = token if touched & site.administration else site.client_token
    cluster.append([event("afterwards", application="planox2")], client)
    shutil.rmtree(site.root / "next", ignore_errors=True)
    site.shell(f"daybook backup {site.root}/next --verify")


def until_whole(site, data):
    until(lambda: site.offline("verify", data).returncode == 0, 60, "the files are repaired", 0.5)


def follow_advice(site, data):
    """Runs the first remedy until none is left, and leaves `serve` running."""
    for _ in range(4):
        site.cluster.stop()
        fails, commands, advice = consult(site, data)
        if last := re.findall("That last resort is `(.*?)`", advice):
            assert not site.backup.exists() and not commands
            commands = last
        refusal = site.start_serve()
        if refusal:
            assert fails and f"`{commands[0]}`" in refusal, refusal
        if not commands:
            return
        if commands[0].startswith("daybook serve"):
            site.cluster.restart(1, *shlex.split(commands[0])[4:])
            until_whole(site, data)
            continue
        if not commands[0].startswith(ONLINE):
            site.cluster.stop()
        site.shell(commands[0] + " || test $? = 1" * commands[0].startswith("daybook repair"))
    pytest.fail(f"the advice does not end: {commands}")


def assert_restore_agrees(site, source, advice, touched):
    """A plain restore refuses exactly if the inspection counts a loss, and counts the same."""
    shutil.rmtree(site.root / "plain", ignore_errors=True)
    plain = site.offline("restore", source, "--data", site.root / "plain")
    assert plain.returncode in ((1,) if touched else (0, 1)), plain.output
    if plain.returncode:
        assert "--drop-damaged" in plain.stderr and "drop-damaged" in advice
        assert all(count in advice for count in re.findall(r"entries with .+? events?", plain.stderr))
    else:
        assert "--drop-damaged" not in advice


@accidents("serve", step=8)
def test_serve(host, rng, kind, fault):
    data = host.cluster.data()
    touched = strike(host, data, "serve", kind, fault, rng)
    shutil.rmtree(host.backup)
    assert_restore_agrees(host, data, host.offline("verify", data).stdout, touched)
    follow_advice(host, data)
    assert_serves(host, host.stored, touched)


@pytest.mark.one_in(7)
@pytest.mark.parametrize("copy", ["intact", "harmed"])
@pytest.mark.parametrize("server", ["stopped", "running"])
@pytest.mark.parametrize("fault", FAULTS[:-1])
@pytest.mark.parametrize("kind", ["first segment", "compacted segment", "sealed segment", "open segment"])
def test_beside_a_backup(host, rng, kind, fault, server, copy):
    cluster, data = host.cluster, host.cluster.data()
    host.reset()
    rng = random.Random(f"{rng.random()} {ROUND} {kind} {fault} {server} {copy}")
    if server == "running":
        assert host.start_serve() is None
    path = choose(data, "serve", kind, rng)
    touched = lost = harm(path, kind, fault, rng)
    if (saved := host.backup / path.name).exists():
        lost = touched & (harm(saved, kind, rng.choice(FAULTS[:-1]), rng) if copy == "harmed" else set())
    # A server ends if the file or the block to which it writes is gone.
    ends = kind == "open segment" and (fault == "deleted" or MARK in path.read_bytes().rstrip(b"\0")[-BLOCK:])
    if server == "running" and touched and not ends:
        follow_finding(host, is_repairable=saved.exists() and copy == "intact")
    follow_advice(host, data)
    assert_serves(host, host.stored, lost)
    assert not any(holding(cluster.files(), name.encode()) for name in ERASED)


def follow_finding(site, is_repairable):
    """A failed read is a finding, no request ends the server, and a repair needs no restart."""
    cluster = site.cluster

    def commands():
        return [row["command"] for row in cluster.status()["findings"] if row["finding"] == "damage-unmended"]

    if cluster.run("replay", "--resource", "all", "--wait", "0", code=None).returncode == 0:
        return
    (command,) = until(commands, 60, "the damage is a finding")
    shutil.rmtree(cluster.directory / "night", ignore_errors=True)
    cluster.run("compact", "--dry-run", code=None)
    backup = cluster.run("backup", cluster.directory / "night", "--wait", "1", code=None)
    assert backup.returncode and "EACCES" not in backup.stderr, backup.output
    cluster.append([event("meanwhile")], site.client_token)
    site.shell(command + " || test $? = 1" * (not is_repairable))
    if is_repairable:
        assert site.events() == site.stored
        until(lambda: not commands(), 60, "the finding ends", 0.2)


def test_a_backup_that_is_elsewhere_repairs_as_a_tar(host, rng):
    data, tar = host.cluster.data(), host.root / "backup.tar"
    assert strike(host, data, "serve", "first segment", "deleted", rng)
    host.shell(f"tar -C {host.backup} -cf {tar} . && rm -r {host.backup}")
    assert consult(host, data)[:2] == (True, [])
    assert str(host.backup) in host.offline("repair", "--data", data, code=1).stdout
    host.offline("repair", "--data", data, "--from", tar, code=0)
    assert host.start_serve() is None
    assert_serves(host, host.stored, set())


@accidents("backup", step=10)
def test_a_backup(host, rng, kind, fault):
    touched = strike(host, host.backup, "backup", kind, fault, rng)
    fails, commands, advice = consult(host, host.backup)
    assert "is a backup" in host.offline("serve", "--data", host.backup, "--listen", "127.0.0.1:0", code=4).stderr
    assert_restore_agrees(host, host.backup, advice, touched)
    data = host.cluster.data()
    restore = f"daybook restore {host.backup} --data DIR --replace --keep-tokens"
    if fails:
        restore = re.search(r"restore with `([^`]+)`", advice)[1]
    host.shell(restore.replace("DIR", str(data)))
    follow_advice(host, data)
    assert_serves(host, host.backed_up, touched)
    if commands:
        # The other remedy, for a server that still runs.
        host.backup.rename(host.root / "damaged")
        host.reset()
        shutil.rmtree(host.backup)
        (host.root / "damaged").rename(host.backup)
        assert host.start_serve() is None
        host.shell(commands[0])
        assert not consult(host, host.backup)[0]


@accidents("node", step=12)
def test_a_node(three, rng, kind, fault):
    cluster, data = three.cluster, three.cluster.data(3)
    strike(three, data, "node", kind, fault, rng)
    _, commands, _ = consult(three, data)
    for member in (1, 2, "a"):
        cluster.start(member)
    cluster.until_ready()
    flags, rejoins = [], False
    for command in commands:
        if command.startswith("daybook node"):
            flags = shlex.split(command)[4:]
            continue
        if "--join" in command:
            rejoins, process = True, cluster.start(3)
            assert process.wait(60) == 4 and command in printed_commands(process.said())
        three.shell(re.sub(r"\bID\b", "3", command).replace("HOST:PORT", cluster.address(3)))
    cluster.restart(3, *flags)
    if rejoins:
        until(lambda: cluster.run("member", "promote", "3", code=None).returncode == 0, 60, "node 3 votes", 0.2)
    until_whole(three, data)
    cluster.make_leader(3)
    assert_serves(three, three.stored, set())


def test_every_file_of_a_real_store_is_known(host, three):
    def unknown(directory):
        return host.offline("doctor", directory, "--json", code=0).json["not_seen"]

    host.reset()
    three.reset()
    stores = {"serve": host.cluster.data(), "backup": host.backup, "node": three.cluster.data(3)}
    for subject, directory in stores.items():
        assert unknown(directory) == []
        pattern = "|".join(["node", *FILES[subject].values()])
        assert [path for path in directory.rglob("*") if not re.fullmatch(pattern, path.name)] == []
        (directory / "new-kind").touch()
        assert "new-kind" in unknown(directory)[0]


def test_a_backup_from_before_an_erasure_saves_the_rewritten_segment(host):
    cluster, data = host.cluster, host.cluster.data()
    host.reset()
    assert host.start_serve() is None
    cluster.run("erase", "middle-9-1", "--reason", "asked for", "--wait")
    kept = host.events()
    cluster.stop()
    min(path for path in cluster.files().glob("*.*.segment") if not (host.backup / path.name).exists()).unlink()
    _, commands, advice = consult(host, data)
    assert not commands
    said = host.offline(*shlex.split(re.search("run `daybook (restore .*?)`", advice)[1]), code=0).stdout
    assert host.start_serve() is None
    host.shell(re.search("^  (daybook recover .*)", said, re.MULTILINE)[1])
    assert_serves(host, kept, set())


def test_events_that_only_the_running_server_has_are_rescued(host):
    cluster, data = host.cluster, host.cluster.data()
    host.reset()
    assert host.start_serve() is None
    cluster.seal()
    host.fill("newest", 3)
    kept, path = host.events(), max(cluster.files().glob("0*.segment"))
    flip_stored(path, path.read_bytes().index(b"newest-1-1"))
    rescue, append, salvage = re.findall("`(.*?)`", host.offline("repair", "--data", data, code=1).stdout)
    host.shell(f"cd {host.root} && {rescue}")
    cluster.stop()
    host.shell(salvage)
    assert host.start_serve() is None
    host.shell(f"cd {host.root} && {append}")
    assert_serves(host, kept, set())
