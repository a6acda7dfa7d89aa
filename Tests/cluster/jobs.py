#!/usr/bin/env python3
"""A job under `daybook run` behaves as it does without, and its run is recorded."""

from __future__ import annotations

import contextlib
import fcntl
import os
import random
import select
import shlex
import signal
import socket
import subprocess
import sys
import termios
from collections.abc import Iterator
from pathlib import Path

from support.guides import guide, replaced
from support.harness import BINARY, is_running, read_text, until
from support.job_site import TIMEOUT, Done, Row, Site, Word, finish, next_line, python, result, run_checks
from support.wire import equal, holds

# Prints the name of each signal that it gets, and exits at SIGUSR2.
SIGNAL_PRINTER: str = """
import os, signal
names = {getattr(signal, "SIG" + name): name for name in "TERM INT HUP QUIT USR1 USR2 ALRM".split()}
signal.pthread_sigmask(signal.SIG_BLOCK, names)
print("ready", os.getpid(), os.isatty(1), flush=True)
while (number := signal.sigwait(names)) != signal.SIGUSR2:
    print(names[number], flush=True)
"""


def events(site: Site) -> None:
    """a run is a start and a stop, without arguments, and a success has no word of ours"""
    job = site.start("good", ["sh", "-c", "read line; echo out; echo warn >&2", "secret-argument"])
    start: Row = until(lambda: site.revisions("good"), TIMEOUT, "the start is recorded")[0]
    equal((start["outcome"], start["host_name"]), ("running", socket.gethostname()), "the start")
    equal(result(finish(job, b"\n")), (0, b"out\n", b"warn\n"), "the result")
    equal(site.note("good"), {"outcome": "ok", "exit_code": 0, "output": "out\nwarn\n"}, "the note")
    holds("secret-argument" not in str(site.revisions()), "an argument is recorded")
    equal(site.spooled(), [], "the spool")
    equal(site.spool.stat().st_mode & 0o777, 0o700, "the spool's mode")
    equal(site.run("quiet", ["echo", "secret"], "--no-output", "--host", "h").stdout, b"secret\n", "output")
    equal(site.note("quiet"), {"outcome": "ok", "exit_code": 0}, "the note with --no-output")
    equal(site.revisions("quiet")[1]["host_name"], "h", "the host")


def exit_codes(site: Site) -> None:
    """exit codes and fatal signals pass through, and 126 and 127 are those of a shell"""
    (site.directory / "plain").write_text("exit 7\n")
    (site.directory / "no-interpreter").write_text("exit 7\n")
    (site.directory / "no-interpreter").chmod(0o700)
    cases: list[tuple[list[Word], int, int, str]] = [
        (["sh", "-c", "exit 255"], 255, 255, "exited with code 255"),
        (["./no-interpreter"], 7, 7, "exited with code 7"),
        (["./plain"], 126, 126, "could not be started: Permission denied"),
        (["./absent"], 127, 127, "could not be started: No such file or directory"),
        (["sh", "-c", "kill -KILL $$"], -9, 137, "killed by SIGKILL"),
        (["sh", "-c", "ulimit -c 0; kill -SEGV $$"], -11, 139, "killed by SIGSEGV"),
        (["sh", "-c", "kill -TERM 0"], -15, 143, "killed by SIGTERM"),
    ]
    for command, status, code, message in cases:
        done: Done = site.run(message, command)
        equal(done.returncode, status, message)
        equal(bool(done.stderr), code in (126, 127), f"whether there is a message ({done.stderr!r})")
        named: Row = {"signal": message.split()[-1]} if status < 0 else {}
        equal(
            site.note(message), {"outcome": "failed", "exit_code": code, "message": message} | named, "note"
        )


def words_and_environment(site: Site) -> None:
    """arguments and the environment pass as bytes"""
    words: list[bytes] = [b"\xff\xc3", b"", b"--help", b"--", b"--flush", b"-o", b"a b\n"]
    equal(result(site.run("a", ["printf", "%s\\0", *words])), (0, b"\0".join(words) + b"\0", b""), "words")
    odd: dict[str, str] = {"ODD\udcfe": "\udcff=", "DAYBOOK_FLUSH": "1"}
    expected: list[bytes] = [os.fsencode(f"{k}={v}") for k, v in (site.environment | odd).items()]
    equal(site.run("b", ["env", "-0"], env=odd).stdout.split(b"\0")[:-1], expected, "the environment")


def command_lines(site: Site) -> None:
    """a malformed command line runs nothing, and names of the longest length are recorded"""
    for flags in (
        ["--script", "a"],
        ["--"],
        ["--script", "", "--"],
        ["--script", "ü" * 513, "--"],
        ["--script", "a", "--host", "h" * 256, "--"],
        ["--script", "a", "--wait", "-1", "--"],
        ["--script", "a", "--spool-limit", "0", "--"],
        ["--script", "a", "--adopt", "--"],
        ["--script", "a", "stray", "--"],
        ["--flush", "--"],
    ):
        equal(site.daybook("run", *flags, "touch", "ran").returncode, 2, f"the exit code of {flags}")
    holds(not (site.directory / "ran").exists(), "a job ran")
    name: str = '"\x01\n\\' + "ü" * 510
    equal(result(site.run(name, ["true"], "--host", "\t" * 255)), (0, b"", b""), "the result")
    equal(site.note(name)["outcome"], "ok", "the outcome")


def binary_streams(site: Site) -> None:
    """32 MiB of any bytes pass through all three streams, and their end is recorded as text"""
    content: bytes = random.Random(1).randbytes(32 << 20) + b"\0\x01" * 5000 + b"\xff!"
    done: Done = site.run("copy", ["tee", "/dev/stderr"], stdin=content)
    holds(result(done) == (0, content, content), "the streams differ")
    half: str = content[-4096:].decode(errors="replace")
    expected: Row = {"outcome": "ok", "exit_code": 0, "output": f"{half}\n{half}", "output_truncated": True}
    equal(site.note("copy"), expected, "the note")
    site.run("long", ["seq", "30000"])
    numbers: str = "".join(f"{number}\n" for number in range(1, 30001))
    holds(site.note("long")["output"] == numbers[-8192:], "the end of one stream differs")
    lines: str = "for i in $(seq 300); do echo o$i; echo e$i >&2; done"
    in_order: str = "".join(f"o{i}\ne{i}\n" for i in range(1, 301))
    equal(site.run("merged", ["sh", "-c", lines], stderr=subprocess.STDOUT).stdout.decode(), in_order, "2>&1")
    equal(site.note("merged")["output"], in_order, "the recorded output")


def files_and_devices(site: Site) -> None:
    """a job writes to a file or device itself, and so sees a full disk"""
    log: Path = site.directory / "log"
    log.write_text("earlier\n")
    with log.open("ab") as file:
        site.run("file", ["sh", "-c", "test -f /dev/stdout && echo new"], stdout=file, stderr=file)
    equal((log.read_text(), site.note("file")["output"]), ("earlier\nnew\n", "new\n"), "file and note")
    with open("/dev/full", "wb") as full:
        equal(site.run("full", ["echo", "lost"], stdout=full).returncode, 1, "the exit code with a full disk")
    site.run("null", ["echo", "kept"], stdout=subprocess.DEVNULL)
    equal(site.note("null")["output"], "kept\n", "output that goes to /dev/null")
    near, far = socket.socketpair()
    with near, far:
        near.shutdown(socket.SHUT_WR)
        site.run("journal", ["echo", "line"], stdout=far)
        equal((near.recv(100), site.note("journal")["output"]), (b"line\n", "line\n"), "output to a socket")


def closed_pipes(site: Site) -> None:
    """a reader that leaves gives the job SIGPIPE, and others notice what the job closes"""
    job = site.start("yes", ["yes"])
    assert job.stdout
    next_line(job)
    job.stdout.close()
    equal((job.wait(TIMEOUT), site.note("yes")["signal"]), (-signal.SIGPIPE, "SIGPIPE"), "the end")
    reader, writer = os.pipe()
    os.close(reader)
    equal(site.run("gone", ["echo", "a"], stdout=writer).returncode, -signal.SIGPIPE, "without a reader")
    os.close(writer)
    job = site.start("closing", ["sh", "-c", "exec <&- >&- sleep 600"])
    equal(next_line(job), b"", "the output")
    assert job.stdin
    watch = select.poll()
    watch.register(job.stdin, 0)
    holds(watch.poll(TIMEOUT * 1000), "the input is still open")


def discarded_output(site: Site) -> None:
    """output that a reader has left behind gives a warning, and fails a run that ended with 0"""
    reader, writer = os.pipe()
    job = site.start("dump", ["sh", "-c", "head -c 100000 /dev/zero; echo done >&2"], stdout=writer)
    os.close(writer)
    assert job.stderr
    equal(job.stderr.readline(), b"done\n", "the job's last line")
    os.close(reader)
    done: Done = finish(job)
    holds(done.returncode == 0 and b"could not be passed on" in done.stderr, str(done))
    note: Row = site.note("dump")
    equal((note["outcome"], note["exit_code"], note["output_discarded"]), ("failed", 0, True), "the note")


def slow_reader(site: Site) -> None:
    """all output has been passed on when the wrapper exits, but a stalled reader holds no killed job"""
    reader, writer = os.pipe()
    os.set_blocking(writer, False)
    job = site.start("slow", ["sh", "-c", "head -c 100000 /dev/zero; echo $$ >&2"], stdout=writer)
    assert job.stderr
    pid: int = int(job.stderr.readline())
    until(lambda: not is_running(pid), TIMEOUT, "the job ends")
    equal(job.poll(), None, "the wrapper's exit code while output waits")
    with open(reader, "rb") as file:
        equal(len(file.read(100_000)), 100_000, "the bytes")
        equal(job.wait(TIMEOUT), 0, "the exit code")
        job = site.start("stalled", ["sh", "-c", "head -c 100000 /dev/zero; kill $$"], stdout=writer)
        equal((job.wait(TIMEOUT), site.note("stalled")["signal"]), (-signal.SIGTERM, "SIGTERM"), "the end")
    os.close(writer)


def descriptors(site: Site) -> None:
    """the job has exactly the descriptors of the wrapper, also if 0 to 2 are closed"""
    probe: str = "import os; os.write(9, bytes(n for n in range(99) if os.path.exists(f'/dev/fd/{n}')))"
    for closed, expected in (("", [0, 1, 2, 9]), ("<&- >&- 2>&-", [9]), (">&-", [0, 2, 9])):
        words: list[Word] = site.words(f"closed {closed}", python(probe))
        shell: list[Word] = ["sh", "-c", f'exec "$@" 9>open {closed}', "sh", *words]
        subprocess.run(
            shell, env=site.environment, cwd=site.directory, input=b"", timeout=TIMEOUT, check=True
        )
        equal(list((site.directory / "open").read_bytes()), expected, f"descriptors with {closed}")
        equal(site.note(f"closed {closed}")["outcome"], "ok", "the outcome")


def signal_state(site: Site) -> None:
    """blocked and ignored signals are inherited as they were"""

    def unusual() -> None:
        for number in (signal.SIGHUP, signal.SIGCHLD, signal.SIGPIPE, signal.SIGABRT):
            signal.signal(number, signal.SIG_IGN)
        signal.pthread_sigmask(signal.SIG_BLOCK, {signal.SIGUSR1, signal.SIGWINCH})

    command: list[Word] = ["grep", "-E", "^Sig(Blk|Ign)", "/proc/self/status"]
    for prepare in (lambda: None, unusual):
        alone: bytes = subprocess.run(command, preexec_fn=prepare, capture_output=True, check=True).stdout
        equal(result(site.run("state", command, preexec_fn=prepare)), (0, alone, b""), "the signals")
    equal(site.run("code", ["false"], preexec_fn=unusual).returncode, 1, "the code with SIGCHLD ignored")


def forwarded_signals(site: Site) -> None:
    """signals for the wrapper reach the job, and one for the whole group loses no output"""
    job = site.start("signals", python(SIGNAL_PRINTER))
    next_line(job)
    for name in ("TERM", "INT", "HUP", "QUIT", "USR1", "ALRM"):
        job.send_signal(getattr(signal, "SIG" + name))
        equal(next_line(job).decode(), name + "\n", "the signal")
    job.send_signal(signal.SIGUSR2)
    equal(result(finish(job)), (0, b"", b""), "the result")
    job = site.start("group", python(SIGNAL_PRINTER))
    next_line(job)
    os.killpg(job.pid, signal.SIGTERM)
    equal(next_line(job), b"TERM\n", "the output after a signal to the group")


@contextlib.contextmanager
def terminal(site: Site, words: list[Word]) -> Iterator[tuple[int, subprocess.Popen[bytes]]]:
    """The keyboard and screen of a new session, and its leader."""
    master, slave = os.openpty()
    leader: subprocess.Popen[bytes] = subprocess.Popen(
        words,
        env=site.environment,
        cwd=site.directory,
        stdin=slave,
        stdout=slave,
        stderr=slave,
        start_new_session=True,
        preexec_fn=lambda: fcntl.ioctl(0, termios.TIOCSCTTY, 0),  # noqa: PLW1509
    )
    os.close(slave)
    try:
        yield master, leader
    finally:
        with contextlib.suppress(OSError):
            os.close(master)
        site.kill_if_running(leader)
        leader.wait()


def screen_until(master: int, ending: bytes) -> bytes:
    text: bytes = b""
    while not text.endswith(ending):
        holds(select.select([master], [], [], TIMEOUT)[0], f"no {ending!r} after {text!r}")
        text += os.read(master, 1)
    return text


def keyboard(site: Site) -> None:
    """on a terminal the job has that terminal, gets Ctrl-C once, and stops and continues as one"""
    (site.directory / "printer.py").write_text(SIGNAL_PRINTER)
    line: str = shlex.join(map(str, site.words("keys", [sys.executable, "-S", "printer.py"])))
    script: str = f"set -m; {line}; echo stopped $?; read line; fg >/dev/null; echo ended $?"
    with terminal(site, ["bash", "--norc", "-c", script]) as (master, _):
        pid: int = int(screen_until(master, b"True\r\n").split()[1])
        wrapper: int = os.getpgid(pid)
        for _round in range(20):
            os.write(master, b"\x03")
            equal(screen_until(master, b"\n").replace(b"^C", b""), b"INT\r\n", "the screen after Ctrl-C")
            # Forwarded in order, so a second SIGINT would come before it.
            os.kill(wrapper, signal.SIGUSR1)
            equal(screen_until(master, b"\n").replace(b"^C", b""), b"USR1\r\n", "the next signal")
        os.write(master, b"\x1a")
        screen_until(master, b"stopped 148\r\n")
        until(lambda: "T (stopped)" in read_text(f"/proc/{pid}/status"), TIMEOUT, "the job is stopped")
        os.kill(wrapper, signal.SIGUSR2)
        os.write(master, b"\n")
        screen_until(master, b"ended 0\r\n")
    equal(site.note("keys"), {"outcome": "ok", "exit_code": 0}, "the note")


def hangup(site: Site) -> None:
    """as a session's leader, the wrapper passes a hangup on"""
    with terminal(site, site.words("hup", ["sh", "-c", "echo ready; exec sleep 600"])) as (master, wrapper):
        screen_until(master, b"ready\r\n")
        os.close(master)
        equal(wrapper.wait(TIMEOUT), -signal.SIGHUP, "the end")
    equal(site.note("hup")["signal"], "SIGHUP", "the recorded signal")


def background_process(site: Site) -> None:
    """a process that the job leaves behind neither holds the wrapper nor loses its output"""
    job = site.start("parent", ["sh", "-c", "exec 3<&0; (read line <&3; echo late; echo too >&2) & echo now"])
    equal((job.wait(TIMEOUT), site.note("parent")["output"]), (0, "now\n"), "the end")
    for entry in Path("/proc").glob("[0-9]*"):
        with contextlib.suppress(OSError):
            if os.getsid(int(entry.name)) == job.pid:
                holds(b"--script" not in (entry / "cmdline").read_bytes(), "ps still shows the job")
    equal(result(finish(job, b"\n")), (0, b"now\nlate\n", b"too\n"), "the output")


def clock_set_back(site: Site) -> None:
    """a clock that is set back changes no duration"""
    equal(
        result(site.run("clock", ["touch", "clock-set-back"], env=site.fault("clock"))), (0, b"", b""), "run"
    )
    stop: Row = site.revisions("clock")[1]
    holds(stop["stop_time"] > stop["start_time"], f"the times of {stop}")


def guide_examples(site: Site) -> None:
    """the guide's crontab and units record runs that its monitor selects"""
    program: Path = site.directory / "backup"
    program.write_text("#!/bin/sh\n")
    program.chmod(0o700)
    table: str = replaced(guide("30 2 * * * daybook", "jobs"), {"/usr/local/bin/backup": str(program)})
    unit: str = replaced(guide("KillMode", "jobs"), {"/usr/local/bin/backup": str(program)})
    lines: list[str] = [line.split(maxsplit=5)[5] for line in table.splitlines() if " * " in line]
    lines += [line.split("=/usr/bin/")[1] for line in unit.splitlines() if line.startswith("ExecStart=")]
    for line in lines:
        shell: list[str] = ["sh", "-c", line.replace("daybook", shlex.quote(BINARY), 1)]
        done: Done = subprocess.run(shell, env=site.environment, capture_output=True, check=False)
        equal(result(done), (0, b"", b""), line)
    equal([row["outcome"] for row in site.revisions("Nightly backup")], ["running", "ok"] * 2, "the runs")
    monitor: list[str] = shlex.split(guide("monitor create", "jobs").replace("\\\n", ""))
    admin: dict[str, str] = {"DAYBOOK_TOKEN_FILE": str(Path(site.server.arguments[1], "admin-token"))}
    found: Done = site.daybook("search", *monitor[4:6], env=admin)
    equal(found.stdout.count(b"Nightly backup"), 2, f"the runs of the monitor's query ({found.stderr!r})")


if __name__ == "__main__":
    sys.exit(
        run_checks(
            [
                events,
                exit_codes,
                words_and_environment,
                command_lines,
                binary_streams,
                files_and_devices,
                closed_pipes,
                discarded_output,
                slow_reader,
                descriptors,
                signal_state,
                forwarded_signals,
                keyboard,
                hangup,
                background_process,
                clock_set_back,
                guide_examples,
            ]
        )
    )
