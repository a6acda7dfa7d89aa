"""`daybook run` starts its job whatever is wrong with Daybook, and loses no event without saying so."""

import collections
import os
import resource
import shlex
import signal
import time
from concurrent.futures import ThreadPoolExecutor

import pytest
from support.harness import is_running, until
from support.job_site import TIMEOUT, Site, finish, new_token, next_line, result
from support.mandrill import Mandrill
from support.ports import allocate

JOB = ["sh", "-c", "echo ran; exit 3"]
WAITING_JOB = ["sh", "-c", "echo $$; read line; echo still here"]


@pytest.fixture
def site(server, scratch):
    with Site(server, scratch / "jobs") as jobs:
        yield jobs


def warned(done, words):
    """JOB ran, with this warning."""
    assert (done.returncode, done.stdout) == (3, b"ran\n"), f"the job's result ({done.stderr!r})"
    assert b"daybook: warning: " in done.stderr and words in done.stderr.decode(), f"{words}: {done.stderr!r}"


def outcomes(site):
    found = collections.defaultdict(list)
    for row in site.revisions():
        found[row["script_name"]].append(row["outcome"])
    return found


def spool_runs(site, names, *flags):
    """Runs JOB under each name while the token's file is missing."""
    hidden = site.token_file.rename(site.directory / "hidden")
    try:
        return [site.run(name, JOB, *flags) for name in names]
    finally:
        hidden.rename(site.token_file)


def crc32c(content):
    value = 0xFFFFFFFF
    for byte in content:
        value ^= byte
        for _ in range(8):
            value = value >> 1 ^ (0x82F63B78 if value & 1 else 0)
    return value ^ 0xFFFFFFFF


def copy_run(original, numbers):
    """Adds older runs that differ only in their id."""
    _, run_id, ending = original.name.split("-")
    record = original.read_bytes().split(b"\n", 1)[1]
    for number in numbers:
        body = record.replace(run_id.encode(), b"%032x" % number)
        path = original.with_name(f"{number:020}-{number:032x}-{ending}")
        path.write_bytes(b"daybook-spool 1 %d\n%s" % (crc32c(body), body))


def test_runs_wait_through_an_outage_and_go_with_the_next_run_or_a_flush(site):
    with site.outage():
        for name in ("a", "b"):
            warned(site.run(name, JOB), f"waits in {site.spool}")
        assert site.flush("--wait", "0", code=3) == {"waiting": 2}, "a flush during the outage"
        token = site.token_file.read_bytes()
        assert all(token[-16:] not in path.read_bytes() for path in site.spooled("*")), "the token is stored"
        assert {path.stat().st_mode & 0o777 for path in site.spooled("*")} == {0o600}
        long_job = site.start("long", WAITING_JOB)
        next_line(long_job)
        until(lambda: len(site.spooled()) == 3, TIMEOUT, "the start is in the spool")
        saved = {path: path.read_bytes() for path in site.spooled()}
    until(lambda: len(site.revisions()) == 5, TIMEOUT, "the running job's wrapper sends what waits")
    assert site.flush().get("running") == 1
    assert finish(long_job, b"\n").stderr == b"", "the warnings of a run that was recorded after all"
    spool_runs(site, ["c"])
    assert result(site.run("d", JOB)) == (3, b"ran\n", b""), "the next run"
    expected = {name: ["running", "failed"] for name in "abcd"}
    assert outcomes(site) == expected | {"long": ["running", "ok"]}
    # As after a power cut, which may undo removals.
    for path, content in saved.items():
        path.write_bytes(content)
    assert site.flush() == {"sent": 3}
    assert outcomes(site) == expected | {"long": ["running", "ok"]}, "the revisions after repeated posts"
    assert site.daybook("run", "--flush").stdout.decode() == f"{site.spool}: 0 runs sent, 0 waiting\n"


def test_the_advised_flush_finds_the_run_in_any_spool(site):
    # An empty variable counts as unset.
    unset = {"DAYBOOK_SPOOL": ""}
    for name, flags in (("standard", ()), ("other", ("--spool", site.directory / "other spool"))):
        hidden = site.token_file.rename(site.directory / "hidden")
        advice = shlex.split(site.run(name, JOB, *flags, env=unset).stderr.decode().split("`")[-2])
        hidden.rename(site.token_file)
        assert advice == ["daybook", "run", "--flush", *map(str, flags)]
        assert b"1 run sent" in site.daybook(*advice[1:], env=unset).stdout


def test_a_run_names_the_oldest_run_of_its_job_that_is_alive(site):
    def named(script, *flags):
        site.run(script, ["true"], *flags)
        stops = [row for row in site.revisions(script) if "stop_time" in row]
        return max(stops, key=lambda row: row["start_time"])["notes"][0].get("earlier_run_start")

    wrappers, jobs = [], []
    for count in (1, 2):
        wrappers.append(site.start("sync", WAITING_JOB))
        jobs.append(int(next_line(wrappers[-1])))
        until(lambda count=count: len(site.revisions()) == count, TIMEOUT, "the start is recorded")
    first, second = (row["start_time"] for row in site.revisions())
    assert (named("other"), named("sync", "--host", "other"), named("sync")) == (None, None, first)
    wrappers[0].kill()
    wrappers[0].wait()
    assert named("sync") == first, "the job has outlived its wrapper"
    os.kill(jobs[0], signal.SIGKILL)
    until(lambda: not is_running(jobs[0]), TIMEOUT, "the first job ends")
    assert named("sync") == second
    finish(wrappers[1], b"\n")
    assert named("sync") is None


def test_a_run_without_a_spool_says_that_earlier_runs_are_unknown(site):
    site.run("sync", ["true"], "--spool", site.token_file / "spool")
    assert site.revisions()[-1]["notes"][0]["earlier_run_unknown"] is True


def test_nothing_that_hangs_holds_job_or_wrapper(site):
    """A silent gateway, and a resolver, disk or token file that hangs, hold neither job nor wrapper."""
    short = {"DAYBOOK_RUN_WAIT": ""}
    with site.silence():
        warned(site.run("silent", JOB, env=short), "no response from the gateway in time")
        assert site.flush("--wait", "0", code=3) == {"waiting": 1}, "a flush to a silent gateway"
    named = {"DAYBOOK_TO": f"http://localhost:{site.server.port}"}
    warned(site.run("resolver", JOB, env=short | named | site.fault("resolver")), "waits in")
    site.flush(env={"DAYBOOK_TO": f"{named['DAYBOOK_TO']},{site.environment['DAYBOOK_TO']}"})
    warned(site.run("disk", JOB, env=site.fault("disk")), "cannot use the spool: it does not respond")
    token = site.token_file.read_text()
    site.token_file.unlink()
    os.mkfifo(site.token_file)
    warned(site.run("token", JOB, env=short), "the token could not be read in time")
    site.token_file.unlink()
    site.token_file.write_text(token)
    site.flush()
    assert outcomes(site) == {n: ["running", "failed"] for n in ("silent", "resolver", "disk", "token")}


def test_a_sigterm_after_the_job_leaves_the_gateway_its_time(site):
    """A SIGTERM after the job, such as the second one of `timeout`, leaves the gateway its time."""
    with site.silence():
        wrapper = site.start("late", JOB)
        until(lambda: any(b"stop_time" in p.read_bytes() for p in site.spooled()), TIMEOUT, "the stop")
        signalled = time.monotonic()
        wrapper.terminate()
        warned(finish(wrapper), "no response from the gateway in time")
        assert time.monotonic() - signalled > 1.9, "the gateway is blamed before its time"
    site.flush()
    assert site.note("late")["exit_code"] == 3, "the exit code"


def test_a_failure_whose_alert_mail_hangs_is_confirmed_without_a_warning_and_recorded_once(
    start_cluster, scratch
):
    key = scratch / "key"
    key.write_text("md-key\n")
    with Mandrill(allocate(1)) as mail:
        server = start_cluster(
            serve=True, flags=("--mandrill-key-file", key, "--mandrill-endpoint", mail.url)
        )
        mail.mode = "hold"
        rules = 'from = a@example.com\nalert = notes contains "failed" -> b@example.com\n'
        server.call("POST", "/api/v1/alerts/update", {"rules": rules})
        with Site(server, scratch / "jobs") as site:
            # A busy machine can miss the wait by itself. Held responses would miss it every time.
            name = next(
                (n for n in "abcde" if not site.run(n, JOB, env={"DAYBOOK_RUN_WAIT": ""}).stderr), None
            )
        assert name, "every run warns"
        assert site.note(name)["exit_code"] == 3
        until(mail.taken, TIMEOUT, "the mail is attempted")
        server.assert_healthy()


def test_runs_that_were_lost_or_dropped_30_hours_before_their_report_open_incidents(site, server):
    server.call("POST", "/v1/monitors", {"name": "all", "per": "script"})
    wrapper = site.start("long", WAITING_JOB, env=site.fault("past"))
    job = int(next_line(wrapper))
    until(site.revisions, TIMEOUT, "the start is recorded")
    site.kill_if_running(wrapper)
    wrapper.wait()
    until(lambda: not is_running(job), TIMEOUT, "the job ends")
    assert site.flush() == {"sent": 1}
    site.environment |= site.fault("past")
    spool_runs(site, ["dropped", "old"], "--spool-limit", "1")
    site.flush(env={"JOB_FAULT": ""})

    def failing():
        rows = server.call("GET", "/v1/incidents")["incidents"]
        return sorted(row["run"]["script_name"] for row in rows if row["problem"] == "failing")

    until(lambda: len(failing()) >= 2, 30, "two incidents", 0.1)
    assert failing() == ["daybook spool", "long"]
    assert site.revisions("long")[-1].get("stop_time") is None


def test_simultaneous_flushes_count_each_run_once(site):
    spool_runs(site, ["waited"])
    copy_run(site.spooled()[0], range(1000, 1063))
    with ThreadPoolExecutor(3) as pool:
        counts = list(pool.map(lambda _: site.flush(), range(3)))
    assert sum(count.get("sent", 0) for count in counts) == 64, "the runs that were sent"


def test_bad_variables_and_an_unusable_spool_give_a_warning_and_the_run_is_still_recorded(site):
    (site.directory / "open").mkdir()
    (site.directory / "open").chmod(0o777)
    cases = [
        ("DAYBOOK_SPOOL_LIMIT", "-1", "DAYBOOK_SPOOL_LIMIT is ignored"),
        ("DAYBOOK_RUN_HOST", "h" * 256, "DAYBOOK_RUN_HOST is ignored"),
        ("DAYBOOK_NO_OUTPUT", "please", "DAYBOOK_NO_OUTPUT must be true or false"),
        ("DAYBOOK_SPOOL", str(site.token_file / "below"), "cannot use the spool"),
        ("DAYBOOK_SPOOL", "open", "other users can write"),
    ]
    for variable, value, words in cases:
        warned(site.run(words, JOB, env={variable: value}), words)
        assert ("output" in site.note(words)) == (variable != "DAYBOOK_NO_OUTPUT"), (
            "whether output is recorded"
        )

    def no_room():
        resource.setrlimit(resource.RLIMIT_FSIZE, (20, 20))

    warned(site.run("no room", JOB, preexec_fn=no_room), "File too large")
    assert (site.note("no room")["exit_code"], site.spooled("*.run*")) == (3, []), "the run and the spool"
    warned(site.run("neither", JOB, preexec_fn=no_room, env={"DAYBOOK_TO": "x"}), "may be lost")
    warned(site.run("no fork", JOB, env=site.fault("fork")), "this run is not recorded")


def test_runs_without_a_usable_connection_wait_until_it_is_repaired(site):
    warned(site.run("login", JOB, "--as", "prod"), "no saved login prod")
    assert site.daybook("login", "prod").returncode == 0, "the exit code of login"
    assert site.flush("--as", "prod") == {"sent": 1}, "the flush with that login"
    warned(site.run("address", JOB, env={"DAYBOOK_TO": "nonsense"}), "is not a URL")
    token = site.token_file.read_text()
    site.token_file.write_text("dbk_app_wrong")
    warned(site.run("wrong token", JOB), "invalid-token")
    assert site.flush(code=1) == {"waiting": 2}, "the flush with a wrong token"
    site.token_file.write_text(new_token(site.server, permission="read")["token"])
    assert site.flush(code=1) == {"waiting": 2}, "the flush without permission"
    site.token_file.write_text(token)
    assert site.flush() == {"sent": 2}, "the flush with the right token"
    warned(site.run("no token", JOB, env={"DAYBOOK_TOKEN_FILE": ""}), "no token")
    assert site.flush(code=1) == {"other_connections": 1}, "the flush of a run that names no token"
    assert site.flush("--adopt") == {"sent": 1}, "the flush with --adopt"
    assert list(outcomes(site).values()) == [["running", "failed"]] * 4


def test_runs_go_only_to_their_cluster_and_application_also_with_a_replaced_token(site, start_cluster):
    first = new_token(site.server)
    site.token_file.write_text(first["token"])
    site.run("before", JOB)
    site.server.call("POST", "/api/v1/tokens/revoke", {"id": first["id"]})
    warned(site.run("revoked", JOB), "invalid-token")
    site.token_file.write_text(new_token(site.server, "planoorder")["token"])
    assert result(site.run("other application", JOB)) == (3, b"ran\n", b""), "another application's run"
    assert site.flush(code=1) == {"other_connections": 1}, "the flush for another application"
    other = start_cluster(serve=True)
    site.token_file.write_text(new_token(other)["token"])
    assert site.flush("--to", other.url, code=1) == {"other_connections": 1}
    other.assert_healthy()
    successor = {"DAYBOOK_TOKEN_FILE": "", "DAYBOOK_TOKEN": new_token(site.server)["token"]}
    assert site.flush(env=successor) == {"sent": 1}, "the flush with the next token"
    assert [row["application"] for row in site.revisions("revoked")] == ["planox2"] * 2


def test_a_refused_run_is_set_aside_and_reported_and_can_be_sent_later(site):
    spool_runs(site, ["waited"], "--application", "planoorder")
    refused = site.run("direct", JOB, "--application", "planoorder")
    warned(refused, "this run was refused: ")
    warned(refused, "(permission-denied)")
    spool_runs(site, ["waited too"], "--application", "planoorder")
    spool_runs(site, ["good"])
    counts = site.flush("--application", "planoorder", code=1)
    assert counts == {"refused": 3, "other_connections": 1}
    assert site.flush() == {"sent": 1, "refused": 3}, "the flush of the others"
    assert site.flush("--adopt") == {"sent": 3}, "the flush with --adopt"
    assert list(outcomes(site).values()) == [["running", "failed"]] * 4


def test_a_job_outlives_its_killed_wrapper_and_is_recorded_as_lost_only_after_its_end(site):
    with site.outage():
        wrapper = site.start("orphan", WAITING_JOB)
        job = int(next_line(wrapper))
        until(site.spooled, TIMEOUT, "the start is in the spool")
        wrapper.kill()
        wrapper.wait()
    assert site.flush() == {"running": 1}, "the flush while the job lives"
    site.run("next", ["true"])
    assert outcomes(site)["orphan"] == ["running"], "the revisions while the job lives"
    assert finish(wrapper, b"\n").stdout == b"still here\n", "the job's further output"
    until(lambda: not is_running(job), TIMEOUT, "the job ends")
    assert site.flush() == {"sent": 1}
    last = site.revisions("orphan")[-1]
    assert (last["outcome"], last.get("stop_time"), site.note("orphan")["ending"]) == (
        "failed",
        None,
        "lost",
    )


def test_a_kill_before_any_change_of_the_spool_leaves_no_run_open(site):
    """A kill before any change of the spool leaves no run open, and a stored result is kept."""
    site.run("first", ["true"])
    killed = []
    for point in range(1, 40):
        done = site.run(f"kill {point}", JOB, env=site.fault(f"kill-{point}"))
        assert done.stdout == b"ran\n", "the job's output"
        if done.returncode != -signal.SIGKILL:
            break
        killed.append(f"kill {point}")
        until(lambda: "running" not in site.flush(), TIMEOUT, "the job has ended")
    assert site.spooled("*.run*") == []
    ends = []
    for name in killed:
        ends.append(site.note(name).get("exit_code", "lost") if site.revisions(name) else None)
    # Nothing is written before the first point.
    assert ends == [None, *["lost"] * 4, *[3] * 4], "what was recorded after each kill"


def crowd(site, names):
    """The jobs all run at the same time, and end while four flushes run."""
    jobs = [site.start(name, WAITING_JOB) for name in names]
    for job in jobs:
        next_line(job)
    with ThreadPoolExecutor(len(jobs) + 4) as pool:
        flushes = [pool.submit(site.daybook, "run", "--flush", "--wait", "0") for _ in range(4)]
        ended = list(pool.map(lambda job: finish(job, b"\n"), jobs))
    assert all(flush.result().returncode in (0, 3) for flush in flushes), f"{[f.result() for f in flushes]}"
    assert {(done.returncode, done.stdout) for done in ended} == {(0, b"still here\n")}, "the jobs' results"
    return ended


def test_50_jobs_at_once_lose_nothing_and_record_nothing_twice(site):
    """50 jobs at once lose nothing and record nothing twice, during an outage and after it."""
    names = [f"job {number}" for number in range(100)]
    with site.outage():
        crowd(site, names[:50])
    assert len(site.spooled()) == 50, "runs in the spool"
    assert {done.stderr for done in crowd(site, names[50:])} == {b""}
    assert site.spooled("*.run*") == []
    assert outcomes(site) == {name: ["running", "ok"] for name in names}


def test_a_full_spool_drops_the_oldest_ended_runs_and_says_so(site):
    """A full spool drops the oldest ended runs, and says so at once and in Daybook."""
    site.environment["DAYBOOK_SPOOL_LIMIT"] = "4"
    with site.outage():
        oldest = site.start("oldest", WAITING_JOB)
        next_line(oldest)
        until(site.spooled, TIMEOUT, "the start is in the spool")
        oldest.send_signal(signal.SIGSTOP)
        runs = [site.run(f"run {number}", JOB) for number in range(7)]
    assert [b"dropped the events of the oldest 1 run" in d.stderr for d in runs] == [False] * 3 + [True] * 4
    assert result(site.run("after", JOB)) == (3, b"ran\n", b""), "a run that can be sent drops nothing"
    oldest.send_signal(signal.SIGCONT)
    finish(oldest, b"\n")
    assert sorted(outcomes(site)) == ["after", "oldest", "run 4", "run 5", "run 6"], "the recorded runs"
    report = site.revisions("daybook spool")[-1]
    assert (report["outcome"], report["notes"][0]["dropped_runs"]) == ("failed", 4)
    assert site.flush() == {}
    before = len(site.revisions())
    with site.outage():
        crowd(site, [f"crowd {number}" for number in range(20)])
    assert site.flush() == {"sent": 4}, "the flush after 20 jobs at once"
    assert len(site.revisions()) - before == 8, "the new revisions"
    assert site.revisions("daybook spool")[-1]["notes"][0]["dropped_runs"] == 16, "the dropped runs"


def test_1000_runs_are_sent_in_order_with_few_descriptors_though_the_first_flush_is_killed(site):
    spool_runs(site, ["waited"])
    copy_run(site.spooled()[0], range(999))
    assert site.daybook("run", "--flush", env=site.fault("kill-100")).returncode == -signal.SIGKILL
    left = len(site.spooled())
    assert 0 < left < 1000, f"{left} runs are left"

    def few_descriptors():
        resource.setrlimit(resource.RLIMIT_NOFILE, (100, 100))

    assert result(site.run("next", JOB, preexec_fn=few_descriptors)) == (3, b"ran\n", b""), "the next run"
    assert site.spooled() == []
    ids = [row["unique_id"] for row in site.revisions("waited")]
    assert len(ids) == 2000
    assert ids[:-2] == [f"run-{number // 2:032x}" for number in range(1998)], "the order differs"


def damage(content, rng):
    offset = rng.randrange(len(content))
    flipped = bytes([content[offset] ^ 1 << rng.randrange(8)])
    return rng.choice(
        [
            content[:offset],
            content[:offset] + flipped + content[offset + 1 :],
            content[:offset] + bytes(len(content) - offset),
            content + rng.randbytes(rng.randint(1, 9)),
            rng.randbytes(len(content)),
        ]
    )


def test_damaged_files_are_set_aside_and_reported_are_never_sent_and_block_nothing(site, rng):
    spool_runs(site, ["victim", "intact"])
    victim = site.spooled()[0]
    content = victim.read_bytes()
    for number in range(300):
        (site.spool / f"{number}{victim.name}").write_bytes(damage(content, rng))
    (site.spool / f"{victim.name}.new").write_bytes(content[:50])
    victim.write_bytes(content + bytes(2 << 20))
    (site.spool / "directory.run").mkdir()
    (site.spool / "link.run").symlink_to(site.token_file)
    os.mkfifo(site.spool / "fifo.run")
    (site.spool / "notes.txt").write_text("not ours")
    done = site.daybook("run", "--flush")
    summary = f"{site.spool}: 1 run sent, 0 waiting, 305 set aside as damaged\n"
    assert (done.returncode, done.stdout.decode(), done.stderr.count(b"\n")) == (1, summary, 21)
    assert outcomes(site) == {"intact": ["running", "failed"]}
    assert site.flush() == {"damaged": 305}, "the next flush"
    assert (site.spool / "notes.txt").exists(), "a foreign file is gone"
