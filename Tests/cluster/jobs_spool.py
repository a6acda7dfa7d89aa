#!/usr/bin/env python3
"""`daybook run` starts its job whatever is wrong with Daybook, and loses no event without saying so."""

from __future__ import annotations

import collections
import os
import random
import resource
import signal
import subprocess
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from support.harness import is_running, until
from support.job_site import TIMEOUT, Done, Row, Site, Word, finish, new_token, next_line, result, run_checks
from support.mandrill import Mandrill
from support.ports import allocate
from support.single_server import serving
from support.wire import equal, holds

JOB: list[Word] = ["sh", "-c", "echo ran; exit 3"]
WAITING_JOB: list[Word] = ["sh", "-c", "echo $$; read line; echo still here"]


def warned(done: Done, words: str) -> None:
    """JOB ran, with this warning."""
    equal((done.returncode, done.stdout), (3, b"ran\n"), f"the job's result ({done.stderr!r})")
    holds(b"daybook: warning: " in done.stderr and words in done.stderr.decode(), f"{words}: {done.stderr!r}")


def outcomes(site: Site) -> dict[str, list[str]]:
    found: dict[str, list[str]] = collections.defaultdict(list)
    for row in site.revisions():
        found[row["script_name"]].append(row["outcome"])
    return found


def spool_runs(site: Site, names: list[str], *flags: Word) -> list[Done]:
    """Runs JOB under each name while the token's file is missing."""
    hidden: Path = site.token_file.rename(site.directory / "hidden")
    try:
        return [site.run(name, JOB, *flags) for name in names]
    finally:
        hidden.rename(site.token_file)


def outage(site: Site) -> None:
    """runs wait through an outage, and go with the next run or a flush"""
    with site.outage():
        for name in ("a", "b"):
            warned(site.run(name, JOB), f"waits in {site.spool}")
        equal(site.flush("--wait", "0", code=3), {"waiting": 2}, "a flush during the outage")
        token: bytes = site.token_file.read_bytes()
        holds(all(token[-16:] not in path.read_bytes() for path in site.spooled("*")), "the token is stored")
        equal({path.stat().st_mode & 0o777 for path in site.spooled("*")}, {0o600}, "the modes")
        long_job = site.start("long", WAITING_JOB)
        next_line(long_job)
        until(lambda: len(site.spooled()) == 3, TIMEOUT, "the start is in the spool")
        saved: dict[Path, bytes] = {path: path.read_bytes() for path in site.spooled()}
    until(lambda: len(site.revisions()) == 5, TIMEOUT, "the running job's wrapper sends what waits")
    equal(site.flush().get("running"), 1, "running jobs")
    equal(finish(long_job, b"\n").stderr, b"", "the warnings of a run that was recorded after all")
    spool_runs(site, ["c"])
    equal(result(site.run("d", JOB)), (3, b"ran\n", b""), "the next run")
    expected: dict[str, list[str]] = {name: ["running", "failed"] for name in "abcd"}
    equal(outcomes(site), expected | {"long": ["running", "ok"]}, "the revisions")
    # As after a power cut, which may undo removals.
    for path, content in saved.items():
        path.write_bytes(content)
    equal(site.flush(), {"sent": 3}, "the flush")
    equal(outcomes(site), expected | {"long": ["running", "ok"]}, "the revisions after repeated posts")
    equal(site.daybook("run", "--flush").stdout.decode(), f"{site.spool}: 0 runs sent, 0 waiting\n", "text")


def hanging(site: Site) -> None:
    """a silent gateway, and a resolver, disk or token file that hangs, hold neither job nor wrapper"""
    short: dict[str, str] = {"DAYBOOK_RUN_WAIT": ""}
    with site.silence():
        warned(site.run("silent", JOB, env=short), "no response from the gateway in time")
        equal(site.flush("--wait", "0", code=3), {"waiting": 1}, "a flush to a silent gateway")
    named: dict[str, str] = {"DAYBOOK_TO": f"http://localhost:{site.server.port}"}
    warned(site.run("resolver", JOB, env=short | named | site.fault("resolver")), "waits in")
    site.flush(env={"DAYBOOK_TO": f"{named['DAYBOOK_TO']},{site.environment['DAYBOOK_TO']}"})
    warned(site.run("disk", JOB, env=site.fault("disk")), "cannot use the spool: it does not respond")
    token: str = site.token_file.read_text()
    site.token_file.unlink()
    os.mkfifo(site.token_file)
    warned(site.run("token", JOB, env=short), "the token could not be read in time")
    site.token_file.unlink()
    site.token_file.write_text(token)
    site.flush()
    equal(outcomes(site), {n: ["running", "failed"] for n in ("silent", "resolver", "disk", "token")}, "runs")


def late_signal(site: Site) -> None:
    """a SIGTERM after the job, such as the second one of `timeout`, leaves the gateway its time"""
    with site.silence():
        wrapper = site.start("late", JOB)
        until(lambda: any(b"stop_time" in p.read_bytes() for p in site.spooled()), TIMEOUT, "the stop")
        signalled: float = time.monotonic()
        wrapper.terminate()
        warned(finish(wrapper), "no response from the gateway in time")
        holds(time.monotonic() - signalled > 1.9, "the gateway is blamed before its time")
    site.flush()
    equal(site.note("late")["exit_code"], 3, "the exit code")


def slow_mail(site: Site) -> None:
    """a failure whose alert mail hangs is confirmed without a warning, and recorded once"""
    key: Path = site.directory / "key"
    key.write_text("md-key\n")
    with (
        Mandrill(allocate(1)) as mail,
        serving("--mandrill-key-file", str(key), "--mandrill-endpoint", mail.url) as server,
    ):
        mail.mode = "hold"
        rules: str = 'from = a@example.com\nalert = notes contains "failed" -> b@example.com\n'
        server.call("POST", "/api/v1/alerts/update", {"rules": rules})
        own: Site = Site(server, site.directory, new_token(server)["token"])
        with own.cleanup:
            # A busy machine can miss the wait by itself. Held responses would miss it every time.
            name: str | None = next(
                (n for n in "abcde" if not own.run(n, JOB, env={"DAYBOOK_RUN_WAIT": ""}).stderr), None
            )
        assert name, "every run warns"
        equal(own.note(name)["exit_code"], 3, "the exit code")
        until(mail.taken, TIMEOUT, "the mail is attempted")


def late_reports(site: Site) -> None:
    """a run that is lost, and runs that were dropped, 30 hours before their report open incidents"""
    with serving() as server:
        own: Site = Site(server, site.directory, new_token(server)["token"])
        server.call("POST", "/v1/monitors", {"name": "all", "per": "script"})
        with own.cleanup:
            wrapper = own.start("long", WAITING_JOB, env=own.fault("past"))
            job: int = int(next_line(wrapper))
            until(own.revisions, TIMEOUT, "the start is recorded")
            own.kill_if_running(wrapper)
            wrapper.wait()
            until(lambda: not is_running(job), TIMEOUT, "the job ends")
            equal(own.flush(), {"sent": 1}, "the flush")
            own.environment |= own.fault("past")
            spool_runs(own, ["dropped", "old"], "--spool-limit", "1")
        own.flush(env={"JOB_FAULT": ""})

        def failing() -> list[str]:
            rows: list[Row] = server.call("GET", "/v1/incidents")["incidents"]
            return sorted(row["run"]["script_name"] for row in rows if row["problem"] == "failing")

        until(lambda: len(failing()) >= 2, 30, "two incidents", 0.1)
        equal(failing(), ["daybook spool", "long"], "the incidents")
        equal(own.revisions("long")[-1].get("stop_time"), None, "the stop time")


def simultaneous_flushes(site: Site) -> None:
    """simultaneous flushes count each run once"""
    spool_runs(site, ["waited"])
    copy_run(site.spooled()[0], range(1000, 1063))
    with ThreadPoolExecutor(3) as pool:
        counts: list[dict[str, int]] = list(pool.map(lambda _: site.flush(), range(3)))
    equal(sum(count.get("sent", 0) for count in counts), 64, "the runs that were sent")


def bad_settings(site: Site) -> None:
    """bad variables and an unusable spool give a warning, and the run is still recorded"""
    (site.directory / "open").mkdir()
    (site.directory / "open").chmod(0o777)
    cases: list[tuple[str, str, str]] = [
        ("DAYBOOK_SPOOL_LIMIT", "-1", "DAYBOOK_SPOOL_LIMIT is ignored"),
        ("DAYBOOK_RUN_HOST", "h" * 256, "DAYBOOK_RUN_HOST is ignored"),
        ("DAYBOOK_NO_OUTPUT", "please", "DAYBOOK_NO_OUTPUT must be true or false"),
        ("DAYBOOK_SPOOL", str(site.token_file / "below"), "cannot use the spool"),
        ("DAYBOOK_SPOOL", "open", "other users can write"),
    ]
    for variable, value, words in cases:
        warned(site.run(words, JOB, env={variable: value}), words)
        equal("output" in site.note(words), variable != "DAYBOOK_NO_OUTPUT", "whether output is recorded")

    def no_room() -> None:
        resource.setrlimit(resource.RLIMIT_FSIZE, (20, 20))

    warned(site.run("no room", JOB, preexec_fn=no_room), "File too large")
    equal((site.note("no room")["exit_code"], site.spooled("*.run*")), (3, []), "the run and the spool")
    warned(site.run("neither", JOB, preexec_fn=no_room, env={"DAYBOOK_TO": "x"}), "may be lost")
    warned(site.run("no fork", JOB, env=site.fault("fork")), "this run is not recorded")


def bad_connections(site: Site) -> None:
    """runs without a usable connection wait until it is repaired"""
    warned(site.run("login", JOB, "--as", "prod"), "no saved login prod")
    equal(site.daybook("login", "prod").returncode, 0, "the exit code of login")
    equal(site.flush("--as", "prod"), {"sent": 1}, "the flush with that login")
    warned(site.run("address", JOB, env={"DAYBOOK_TO": "nonsense"}), "is not a URL")
    token: str = site.token_file.read_text()
    site.token_file.write_text("dbk_app_wrong")
    warned(site.run("wrong token", JOB), "invalid-token")
    equal(site.flush(code=1), {"waiting": 2}, "the flush with a wrong token")
    site.token_file.write_text(new_token(site.server, permission="read")["token"])
    equal(site.flush(code=1), {"waiting": 2}, "the flush without permission")
    site.token_file.write_text(token)
    equal(site.flush(), {"sent": 2}, "the flush with the right token")
    warned(site.run("no token", JOB, env={"DAYBOOK_TOKEN_FILE": ""}), "no token")
    equal(site.flush(code=1), {"other_connections": 1}, "the flush of a run that names no token")
    equal(site.flush("--adopt"), {"sent": 1}, "the flush with --adopt")
    equal(list(outcomes(site).values()), [["running", "failed"]] * 4, "the revisions")


def destinations(site: Site) -> None:
    """runs go only to their cluster and application, also after their token was replaced"""
    first: Row = new_token(site.server)
    site.token_file.write_text(first["token"])
    site.run("before", JOB)
    site.server.call("POST", "/api/v1/tokens/revoke", {"id": first["id"]})
    warned(site.run("revoked", JOB), "invalid-token")
    site.token_file.write_text(new_token(site.server, "planoorder")["token"])
    equal(result(site.run("other application", JOB)), (3, b"ran\n", b""), "another application's run")
    equal(site.flush(code=1), {"other_connections": 1}, "the flush for another application")
    with serving() as other:
        site.token_file.write_text(new_token(other)["token"])
        equal(
            site.flush("--to", f"http://127.0.0.1:{other.port}", code=1), {"other_connections": 1}, "cluster"
        )
    successor: dict[str, str] = {"DAYBOOK_TOKEN_FILE": "", "DAYBOOK_TOKEN": new_token(site.server)["token"]}
    equal(site.flush(env=successor), {"sent": 1}, "the flush with the next token")
    equal([row["application"] for row in site.revisions("revoked")], ["planox2"] * 2, "the application")


def refusals(site: Site) -> None:
    """a refused run is set aside and reported, and can be sent later"""
    spool_runs(site, ["waited"], "--application", "planoorder")
    warned(site.run("direct", JOB, "--application", "planoorder"), "this run was refused: permission-denied")
    spool_runs(site, ["waited too"], "--application", "planoorder")
    spool_runs(site, ["good"])
    counts: dict[str, int] = site.flush("--application", "planoorder", code=1)
    equal(counts, {"refused": 3, "other_connections": 1}, "the flush")
    equal(site.flush(), {"sent": 1, "refused": 3}, "the flush of the others")
    equal(site.flush("--adopt"), {"sent": 3}, "the flush with --adopt")
    equal(list(outcomes(site).values()), [["running", "failed"]] * 4, "the revisions")


def killed_wrapper(site: Site) -> None:
    """a job outlives its killed wrapper, and only after its end is its run recorded as lost"""
    with site.outage():
        wrapper = site.start("orphan", WAITING_JOB)
        job: int = int(next_line(wrapper))
        until(site.spooled, TIMEOUT, "the start is in the spool")
        wrapper.kill()
        wrapper.wait()
    equal(site.flush(), {"running": 1}, "the flush while the job lives")
    site.run("next", ["true"])
    equal(outcomes(site)["orphan"], ["running"], "the revisions while the job lives")
    equal(finish(wrapper, b"\n").stdout, b"still here\n", "the job's further output")
    until(lambda: not is_running(job), TIMEOUT, "the job ends")
    equal(site.flush(), {"sent": 1}, "the flush")
    last: Row = site.revisions("orphan")[-1]
    equal(
        (last["outcome"], last.get("stop_time"), site.note("orphan")["ending"]),
        ("failed", None, "lost"),
        "end",
    )


def kill_points(site: Site) -> None:
    """a kill before any change of the spool leaves no run open, and a stored result is kept"""
    site.run("first", ["true"])
    killed: list[str] = []
    for point in range(1, 40):
        done: Done = site.run(f"kill {point}", JOB, env=site.fault(f"kill-{point}"))
        equal(done.stdout, b"ran\n", "the job's output")
        if done.returncode != -signal.SIGKILL:
            break
        killed.append(f"kill {point}")
        until(lambda: "running" not in site.flush(), TIMEOUT, "the job has ended")
    equal(site.spooled("*.run*"), [], "the spool")
    ends: list[object] = []
    for name in killed:
        ends.append(site.note(name).get("exit_code", "lost") if site.revisions(name) else None)
    # Nothing is written before the first point.
    equal(ends, [None, *["lost"] * 4, *[3] * 4], "what was recorded after each kill")


def crowd(site: Site, names: list[str]) -> list[Done]:
    """The jobs all run at the same time, and end while four flushes run."""
    jobs: list[subprocess.Popen[bytes]] = [site.start(name, WAITING_JOB) for name in names]
    for job in jobs:
        next_line(job)
    with ThreadPoolExecutor(len(jobs) + 4) as pool:
        flushes = [pool.submit(site.daybook, "run", "--flush", "--wait", "0") for _ in range(4)]
        ended: list[Done] = list(pool.map(lambda job: finish(job, b"\n"), jobs))
    holds(all(flush.result().returncode in (0, 3) for flush in flushes), f"{[f.result() for f in flushes]}")
    equal({(done.returncode, done.stdout) for done in ended}, {(0, b"still here\n")}, "the jobs' results")
    return ended


def fifty_at_once(site: Site) -> None:
    """50 jobs at once lose nothing and record nothing twice, during an outage and after it"""
    names: list[str] = [f"job {number}" for number in range(100)]
    with site.outage():
        crowd(site, names[:50])
    equal(len(site.spooled()), 50, "runs in the spool")
    equal({done.stderr for done in crowd(site, names[50:])}, {b""}, "warnings")
    equal(site.spooled("*.run*"), [], "the spool")
    equal(outcomes(site), {name: ["running", "ok"] for name in names}, "the revisions")


def full_spool(site: Site) -> None:
    """a full spool drops the oldest ended runs, and says so at once and in Daybook"""
    site.environment["DAYBOOK_SPOOL_LIMIT"] = "4"
    with site.outage():
        oldest = site.start("oldest", WAITING_JOB)
        next_line(oldest)
        until(site.spooled, TIMEOUT, "the start is in the spool")
        oldest.send_signal(signal.SIGSTOP)
        runs: list[Done] = [site.run(f"run {number}", JOB) for number in range(7)]
    equal(
        [b"dropped the events of the oldest 1 run" in d.stderr for d in runs],
        [False] * 3 + [True] * 4,
        "said",
    )
    equal(result(site.run("after", JOB)), (3, b"ran\n", b""), "a run that can be sent drops nothing")
    oldest.send_signal(signal.SIGCONT)
    finish(oldest, b"\n")
    equal(sorted(outcomes(site)), ["after", "oldest", "run 4", "run 5", "run 6"], "the recorded runs")
    report: Row = site.revisions("daybook spool")[-1]
    equal((report["outcome"], report["notes"][0]["dropped_runs"]), ("failed", 4), "the report")
    equal(site.flush(), {}, "what remains")
    before: int = len(site.revisions())
    with site.outage():
        crowd(site, [f"crowd {number}" for number in range(20)])
    equal(site.flush(), {"sent": 4}, "the flush after 20 jobs at once")
    equal(len(site.revisions()) - before, 8, "the new revisions")
    equal(site.revisions("daybook spool")[-1]["notes"][0]["dropped_runs"], 16, "the dropped runs")


def crc32c(content: bytes) -> int:
    value: int = 0xFFFFFFFF
    for byte in content:
        value ^= byte
        for _ in range(8):
            value = value >> 1 ^ (0x82F63B78 if value & 1 else 0)
    return value ^ 0xFFFFFFFF


def copy_run(original: Path, numbers: range) -> None:
    """Adds older runs that differ only in their id. Checks share a server, so each needs other numbers."""
    _, run_id, ending = original.name.split("-")
    record: bytes = original.read_bytes().split(b"\n", 1)[1]
    for number in numbers:
        body: bytes = record.replace(run_id.encode(), b"%032x" % number)
        path: Path = original.with_name(f"{number:020}-{number:032x}-{ending}")
        path.write_bytes(b"daybook-spool 1 %d\n%s" % (crc32c(body), body))


def backlog(site: Site) -> None:
    """1,000 runs are sent in order with few descriptors, though the first flush is killed"""
    spool_runs(site, ["waited"])
    copy_run(site.spooled()[0], range(999))
    equal(site.daybook("run", "--flush", env=site.fault("kill-100")).returncode, -signal.SIGKILL, "the kill")
    left: int = len(site.spooled())
    holds(0 < left < 1000, f"{left} runs are left")

    def few_descriptors() -> None:
        resource.setrlimit(resource.RLIMIT_NOFILE, (100, 100))

    equal(result(site.run("next", JOB, preexec_fn=few_descriptors)), (3, b"ran\n", b""), "the next run")
    equal(site.spooled(), [], "the spool")
    ids: list[str] = [row["unique_id"] for row in site.revisions("waited")]
    equal(len(ids), 2000, "the revisions")
    holds(ids[:-2] == [f"run-{number // 2:032x}" for number in range(1998)], "the order differs")


def damage(content: bytes, draw: random.Random) -> bytes:
    offset: int = draw.randrange(len(content))
    flipped: bytes = bytes([content[offset] ^ 1 << draw.randrange(8)])
    return draw.choice(
        [
            content[:offset],
            content[:offset] + flipped + content[offset + 1 :],
            content[:offset] + bytes(len(content) - offset),
            content + draw.randbytes(draw.randint(1, 9)),
            draw.randbytes(len(content)),
        ]
    )


def damaged_files(site: Site) -> None:
    """damaged files are set aside and reported, are never sent, and block nothing"""
    draw: random.Random = random.Random(int(os.environ.get("DAYBOOK_TEST_SEED", "1")))
    spool_runs(site, ["victim", "intact"])
    victim: Path = site.spooled()[0]
    content: bytes = victim.read_bytes()
    for number in range(300):
        (site.spool / f"{number}{victim.name}").write_bytes(damage(content, draw))
    (site.spool / f"{victim.name}.new").write_bytes(content[:50])
    victim.write_bytes(content + bytes(2 << 20))
    (site.spool / "directory.run").mkdir()
    (site.spool / "link.run").symlink_to(site.token_file)
    os.mkfifo(site.spool / "fifo.run")
    (site.spool / "notes.txt").write_text("not ours")
    done: Done = site.daybook("run", "--flush")
    summary: str = f"{site.spool}: 1 run sent, 0 waiting, 305 set aside as damaged\n"
    equal((done.returncode, done.stdout.decode(), done.stderr.count(b"\n")), (1, summary, 21), "the flush")
    equal(outcomes(site), {"intact": ["running", "failed"]}, "the revisions")
    equal(site.flush(), {"damaged": 305}, "the next flush")
    holds((site.spool / "notes.txt").exists(), "a foreign file is gone")


if __name__ == "__main__":
    sys.exit(
        run_checks(
            [
                outage,
                hanging,
                late_signal,
                slow_mail,
                late_reports,
                simultaneous_flushes,
                bad_settings,
                bad_connections,
                destinations,
                refusals,
                killed_wrapper,
                kill_points,
                fifty_at_once,
                full_spool,
                backlog,
                damaged_files,
            ]
        )
    )
