"""A job under `daybook run` behaves as it does without, and its run is recorded."""

import contextlib
import fcntl
import os
import random
import resource
import select
import shlex
import signal
import socket
import subprocess
import sys
import termios
from pathlib import Path

import pytest
from support.guides import guide, replaced
from support.harness import BINARY, is_running, read_text, until
from support.job_site import TIMEOUT, Site, finish, next_line, python, result

# Prints the name of each signal that it gets, and exits at SIGUSR2.
SIGNAL_PRINTER = """
import os, signal
names = {getattr(signal, "SIG" + name): name for name in "TERM INT HUP QUIT USR1 USR2 ALRM".split()}
signal.pthread_sigmask(signal.SIG_BLOCK, names)
print("ready", os.getpid(), os.isatty(1), flush=True)
while (number := signal.sigwait(names)) != signal.SIGUSR2:
    print(names[number], flush=True)
"""


@pytest.fixture
def site(server, scratch):
    with Site(server, scratch / "jobs") as jobs:
        yield jobs


def test_a_run_is_a_start_and_a_stop_without_arguments(site):
    """A run is a start and a stop, without arguments, and a success has no word of ours."""
    job = site.start("good", ["sh", "-c", "read line; echo out; echo warn >&2", "secret-argument"])
    start = until(lambda: site.revisions("good"), TIMEOUT, "the start is recorded")[0]
    assert (start["outcome"], start["host_name"]) == ("running", socket.gethostname())
    assert result(finish(job, b"\n")) == (0, b"out\n", b"warn\n")
    assert site.note("good") == {"outcome": "ok", "exit_code": 0, "output": "out\nwarn\n"}
    assert "secret-argument" not in str(site.revisions()), "an argument is recorded"
    assert site.spooled() == []
    assert site.spool.stat().st_mode & 0o777 == 0o700, "the spool's mode"
    assert site.run("quiet", ["echo", "secret"], "--no-output", "--host", "h").stdout == b"secret\n"
    assert site.note("quiet") == {"outcome": "ok", "exit_code": 0}, "the note with --no-output"
    assert site.revisions("quiet")[1]["host_name"] == "h"


def test_a_token_in_the_output_is_redacted_even_if_its_beginning_is_cut_off(site):
    token = site.token_file.read_text()
    env = {"DAYBOOK_TOKEN": token, "DAYBOOK_TOKEN_FILE": ""}
    assert site.run("whole", ["printenv", "DAYBOOK_TOKEN"], env=env).stdout.decode() == token + "\n"
    assert site.note("whole")["output"] == token[:-43] + "[redacted]\n"
    site.run("long", python("print('. ' * 50_000, end='')"))
    kept = len(site.note("long")["output"])
    site.run("cut", python(f"print({token!r}, '.' * {kept - 51}, end='')"))
    assert site.note("cut")["output"].startswith("[redacted] ...")


def test_an_accepted_exit_code_is_a_success_and_still_passed_on(site):
    for code, outcome in ((24, "ok"), (23, "failed")):
        done = site.run(f"rsync {code}", ["sh", "-c", f"exit {code}"], "--ok-exit-code", "24")
        assert (done.returncode, site.revisions(f"rsync {code}")[1]["outcome"]) == (code, outcome)


def test_a_failure_shows_the_last_line_of_its_output(site):
    site.run("full", ["sh", "-c", "seq 400; echo No space left on device >&2; exit 11"])
    assert "exited with code 11: No space left on device" in site.server.run("scripts", "show", "full").stdout


def test_every_user_may_write_to_the_pipe_that_stands_for_dev_null(site):
    """A job that changes its user opens /dev/stderr again."""
    check = ["sh", "-c", "stat -L -c %a /dev/stderr"]
    assert finish(site.start("null", check, stderr=subprocess.DEVNULL)).stdout == b"622\n"


def test_exit_codes_and_fatal_signals_pass_through(site):
    """Exit codes and fatal signals pass through, and 126 and 127 are those of a shell."""
    (site.directory / "plain").write_text("exit 7\n")
    (site.directory / "no-interpreter").write_text("exit 7\n")
    (site.directory / "no-interpreter").chmod(0o700)
    cases = [
        (["sh", "-c", "exit 255"], 255, 255, "exited with code 255"),
        (["./no-interpreter"], 7, 7, "exited with code 7"),
        (["./plain"], 126, 126, "could not be started: Permission denied"),
        (["./absent"], 127, 127, "could not be started: No such file or directory"),
        (["sh", "-c", "kill -KILL $$"], -9, 137, "killed by SIGKILL"),
        (["sh", "-c", "ulimit -c 0; kill -SEGV $$"], -11, 139, "killed by SIGSEGV"),
        (["sh", "-c", "kill -TERM 0"], -15, 143, "killed by SIGTERM"),
    ]
    for command, status, code, message in cases:
        done = site.run(message, command)
        assert done.returncode == status, message
        assert bool(done.stderr) == (code in (126, 127)), f"whether there is a message ({done.stderr!r})"
        named = {"signal": message.split()[-1]} if status < 0 else {}
        assert site.note(message) == {"outcome": "failed", "exit_code": code, "message": message} | named


def test_arguments_and_the_environment_pass_as_bytes(site):
    words = [b"\xff\xc3", b"", b"--help", b"--", b"--flush", b"-o", b"a b\n"]
    assert result(site.run("a", ["printf", "%s\\0", *words])) == (0, b"\0".join(words) + b"\0", b"")
    odd = {"ODD\udcfe": "\udcff=", "DAYBOOK_FLUSH": "1"}
    expected = [os.fsencode(f"{k}={v}") for k, v in (site.environment | odd).items()]
    assert site.run("b", ["env", "-0"], env=odd).stdout.split(b"\0")[:-1] == expected


def test_a_malformed_command_line_runs_nothing_and_the_longest_names_are_recorded(site):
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
        assert site.daybook("run", *flags, "touch", "ran").returncode == 2, f"the exit code of {flags}"
    assert not (site.directory / "ran").exists(), "a job ran"
    name = '"\x01\n\\' + "ü" * 510
    assert result(site.run(name, ["true"], "--host", "\t" * 255)) == (0, b"", b"")
    assert site.note(name)["outcome"] == "ok"


def test_any_bytes_pass_through_all_three_streams(site):
    """32 MiB of any bytes pass through all three streams, and their end is recorded as text."""
    content = random.Random(1).randbytes(32 << 20) + b"\0\x01" * 5000 + b"\xff!"
    done = site.run("copy", ["tee", "/dev/stderr"], stdin=content)
    assert result(done) == (0, content, content), "the streams differ"
    half = content[-4096:].decode(errors="replace")
    expected = {"outcome": "ok", "exit_code": 0, "output": f"{half}\n{half}", "output_truncated": True}
    assert site.note("copy") == expected
    site.run("long", ["seq", "30000"])
    numbers = "".join(f"{number}\n" for number in range(1, 30001))
    assert site.note("long")["output"] == numbers[-8192:], "the end of one stream differs"
    lines = "for i in $(seq 300); do echo o$i; echo e$i >&2; done"
    in_order = "".join(f"o{i}\ne{i}\n" for i in range(1, 301))
    assert site.run("merged", ["sh", "-c", lines], stderr=subprocess.STDOUT).stdout.decode() == in_order
    assert site.note("merged")["output"] == in_order, "the recorded output"


def test_the_record_lacks_what_others_write_to_the_same_file(site):
    log = site.directory / "log"
    log.write_text("earlier\n")
    with log.open("ab") as file:
        job = ["sh", "-c", 'echo foreign >> "$0"; echo out; echo error >&2', str(log)]
        site.run("file", job, stdout=file, stderr=file)
    assert (log.read_text(), site.note("file")["output"]) == (
        "earlier\nforeign\nout\nerror\n",
        "out\nerror\n",
    )


def test_a_file_that_cannot_take_the_output_fails_the_command(site):
    def limit_files():
        resource.setrlimit(resource.RLIMIT_FSIZE, (1 << 20, 1 << 20))

    with (site.directory / "log").open("ab") as file:
        file.truncate(1 << 20)
        assert site.run("limited", ["echo", "lost"], stdout=file, preexec_fn=limit_files).returncode == 1
    assert (site.note("limited")["outcome"], site.note("limited")["output_discarded"]) == ("failed", True)


def test_a_token_that_may_only_create_records_start_and_stop(site):
    token = site.directory / "create.token"
    site.server.run(
        "token",
        "create",
        "--application",
        "planox2",
        "--permission",
        "audit_events_fmp/create",
        "--out",
        token,
    )
    assert site.run("least", ["true"], env={"DAYBOOK_TOKEN_FILE": str(token)}).stderr == b""
    assert [row["outcome"] for row in site.revisions("least")] == ["running", "ok"]


def test_a_job_writes_to_a_device_itself_and_so_sees_that_it_is_full(site):
    with open("/dev/full", "wb") as full:
        assert site.run("full", ["echo", "lost"], stdout=full).returncode == 1, (
            "the exit code with a full disk"
        )
    site.run("null", ["echo", "kept"], stdout=subprocess.DEVNULL)
    assert site.note("null")["output"] == "kept\n", "output that goes to /dev/null"
    near, far = socket.socketpair()
    with near, far:
        near.shutdown(socket.SHUT_WR)
        site.run("journal", ["echo", "line"], stdout=far)
        assert (near.recv(100), site.note("journal")["output"]) == (b"line\n", "line\n"), "output to a socket"


def test_a_reader_that_leaves_gives_the_job_sigpipe_and_others_notice_what_the_job_closes(site):
    job = site.start("yes", ["yes"])
    assert job.stdout
    next_line(job)
    job.stdout.close()
    assert (job.wait(TIMEOUT), site.note("yes")["signal"]) == (-signal.SIGPIPE, "SIGPIPE")
    reader, writer = os.pipe()
    os.close(reader)
    assert site.run("gone", ["echo", "a"], stdout=writer).returncode == -signal.SIGPIPE, "without a reader"
    os.close(writer)
    job = site.start("closing", ["sh", "-c", "exec <&- >&- sleep 600"])
    assert next_line(job) == b""
    assert job.stdin
    watch = select.poll()
    watch.register(job.stdin, 0)
    assert watch.poll(TIMEOUT * 1000), "the input is still open"


def test_output_that_a_reader_has_left_behind_gives_a_warning_and_fails_the_run(site):
    reader, writer = os.pipe()
    job = site.start("dump", ["sh", "-c", "head -c 100000 /dev/zero; echo done >&2"], stdout=writer)
    os.close(writer)
    assert job.stderr
    assert job.stderr.readline() == b"done\n", "the job's last line"
    os.close(reader)
    done = finish(job)
    assert done.returncode == 0 and b"could not be passed on" in done.stderr, str(done)
    note = site.note("dump")
    assert (note["outcome"], note["exit_code"], note["output_discarded"]) == ("failed", 0, True)


def test_the_wrapper_waits_for_a_slow_reader_unless_the_job_was_killed(site):
    """All output has been passed on when the wrapper exits, but a stalled reader holds no killed job."""
    reader, writer = os.pipe()
    os.set_blocking(writer, False)
    job = site.start("slow", ["sh", "-c", "head -c 100000 /dev/zero; echo $$ >&2"], stdout=writer)
    assert job.stderr
    pid = int(job.stderr.readline())
    until(lambda: not is_running(pid), TIMEOUT, "the job ends")
    assert job.poll() is None, "the wrapper's exit code while output waits"
    with open(reader, "rb") as file:
        assert len(file.read(100_000)) == 100_000
        assert job.wait(TIMEOUT) == 0, "the exit code"
        job = site.start("stalled", ["sh", "-c", "head -c 100000 /dev/zero; kill $$"], stdout=writer)
        assert (job.wait(TIMEOUT), site.note("stalled")["signal"]) == (-signal.SIGTERM, "SIGTERM")
    os.close(writer)


def test_the_job_has_exactly_the_descriptors_of_the_wrapper(site):
    """The job has exactly the descriptors of the wrapper, also if 0 to 2 are closed."""
    probe = "import os; os.write(9, bytes(n for n in range(99) if os.path.exists(f'/dev/fd/{n}')))"
    for closed, expected in (("", [0, 1, 2, 9]), ("<&- >&- 2>&-", [9]), (">&-", [0, 2, 9])):
        words = site.words(f"closed {closed}", python(probe))
        shell = ["sh", "-c", f'exec "$@" 9>open {closed}', "sh", *words]
        subprocess.run(
            shell, env=site.environment, cwd=site.directory, input=b"", timeout=TIMEOUT, check=True
        )
        assert list((site.directory / "open").read_bytes()) == expected, f"descriptors with {closed}"
        assert site.note(f"closed {closed}")["outcome"] == "ok"


def test_blocked_and_ignored_signals_are_inherited_as_they_were(site):
    def unusual():
        for number in (signal.SIGHUP, signal.SIGCHLD, signal.SIGPIPE, signal.SIGABRT):
            signal.signal(number, signal.SIG_IGN)
        signal.pthread_sigmask(signal.SIG_BLOCK, {signal.SIGUSR1, signal.SIGWINCH})

    command = ["grep", "-E", "^Sig(Blk|Ign)", "/proc/self/status"]
    for prepare in (lambda: None, unusual):
        alone = subprocess.run(command, preexec_fn=prepare, capture_output=True, check=True).stdout
        assert result(site.run("state", command, preexec_fn=prepare)) == (0, alone, b"")
    assert site.run("code", ["false"], preexec_fn=unusual).returncode == 1, "the code with SIGCHLD ignored"


def test_signals_for_the_wrapper_reach_the_job_and_one_for_the_group_loses_no_output(site):
    job = site.start("signals", python(SIGNAL_PRINTER))
    next_line(job)
    for name in ("TERM", "INT", "HUP", "QUIT", "USR1", "ALRM"):
        job.send_signal(getattr(signal, "SIG" + name))
        assert next_line(job).decode() == name + "\n"
    job.send_signal(signal.SIGUSR2)
    assert result(finish(job)) == (0, b"", b"")
    job = site.start("group", python(SIGNAL_PRINTER))
    next_line(job)
    os.killpg(job.pid, signal.SIGTERM)
    assert next_line(job) == b"TERM\n", "the output after a signal to the group"


def take_terminal():
    fcntl.ioctl(0, termios.TIOCSCTTY, 0)
    # Under nohup the tests ignore this signal, and their children would too.
    signal.signal(signal.SIGHUP, signal.SIG_DFL)


@contextlib.contextmanager
def terminal(site, words):
    """The keyboard and screen of a new session, and its leader."""
    master, slave = os.openpty()
    leader = subprocess.Popen(
        words,
        env=site.environment,
        cwd=site.directory,
        stdin=slave,
        stdout=slave,
        stderr=slave,
        start_new_session=True,
        preexec_fn=take_terminal,  # noqa: PLW1509
    )
    os.close(slave)
    try:
        yield master, leader
    finally:
        with contextlib.suppress(OSError):
            os.close(master)
        site.kill_if_running(leader)
        leader.wait()


def screen_until(master, ending):
    text = b""
    while not text.endswith(ending):
        assert select.select([master], [], [], TIMEOUT)[0], f"no {ending!r} after {text!r}"
        text += os.read(master, 1)
    return text


def test_on_a_terminal_the_job_gets_ctrl_c_once_and_stops_and_continues(site):
    """On a terminal the job has that terminal, gets Ctrl-C once, and stops and continues as one."""
    (site.directory / "printer.py").write_text(SIGNAL_PRINTER)
    line = shlex.join(map(str, site.words("keys", [sys.executable, "-S", "printer.py"])))
    script = f"set -m; {line}; echo stopped $?; read line; fg >/dev/null; echo ended $?"
    with terminal(site, ["bash", "--norc", "-c", script]) as (master, _):
        pid = int(screen_until(master, b"True\r\n").split()[1])
        wrapper = os.getpgid(pid)
        for _round in range(20):
            os.write(master, b"\x03")
            assert screen_until(master, b"\n").replace(b"^C", b"") == b"INT\r\n", "the screen after Ctrl-C"
            # Forwarded in order, so a second SIGINT would come before it.
            os.kill(wrapper, signal.SIGUSR1)
            assert screen_until(master, b"\n").replace(b"^C", b"") == b"USR1\r\n", "the next signal"
        os.write(master, b"\x1a")
        screen_until(master, b"stopped 148\r\n")
        until(lambda: "T (stopped)" in read_text(f"/proc/{pid}/status"), TIMEOUT, "the job is stopped")
        os.kill(wrapper, signal.SIGUSR2)
        os.write(master, b"\n")
        screen_until(master, b"ended 0\r\n")
    assert site.note("keys") == {"outcome": "ok", "exit_code": 0}


def test_as_the_leader_of_a_session_the_wrapper_passes_a_hangup_on(site):
    with terminal(site, site.words("hup", ["sh", "-c", "echo ready; exec sleep 600"])) as (master, wrapper):
        screen_until(master, b"ready\r\n")
        os.close(master)
        assert wrapper.wait(TIMEOUT) == -signal.SIGHUP
    assert site.note("hup")["signal"] == "SIGHUP", "the recorded signal"


def test_a_process_that_the_job_leaves_behind_neither_holds_the_wrapper_nor_loses_its_output(site):
    job = site.start("parent", ["sh", "-c", "exec 3<&0; (read line <&3; echo late; echo too >&2) & echo now"])
    assert (job.wait(TIMEOUT), site.note("parent")["output"]) == (0, "now\n")
    for entry in Path("/proc").glob("[0-9]*"):
        with contextlib.suppress(OSError):
            if os.getsid(int(entry.name)) == job.pid:
                assert b"--script" not in (entry / "cmdline").read_bytes(), "ps still shows the job"
    assert result(finish(job, b"\n")) == (0, b"now\nlate\n", b"too\n")


def test_a_clock_that_is_set_back_changes_no_duration(site):
    assert result(site.run("clock", ["touch", "clock-set-back"], env=site.fault("clock"))) == (0, b"", b"")
    stop = site.revisions("clock")[1]
    assert stop["stop_time"] > stop["start_time"], f"the times of {stop}"


def test_the_crontab_and_units_of_the_guide_record_runs_that_its_monitor_selects(site):
    program = site.directory / "backup"
    program.write_text("#!/bin/sh\n")
    program.chmod(0o700)
    table = replaced(guide("30 2 * * * daybook", "jobs"), {"/usr/local/bin/backup": str(program)})
    unit = replaced(guide("KillMode", "jobs"), {"/usr/local/bin/backup": str(program)})
    lines = [line.split(maxsplit=5)[5] for line in table.splitlines() if " * " in line]
    lines += [line.split("=/usr/bin/")[1] for line in unit.splitlines() if line.startswith("ExecStart=")]
    for line in lines:
        shell = ["sh", "-c", line.replace("daybook", shlex.quote(BINARY), 1)]
        done = subprocess.run(shell, env=site.environment, capture_output=True, check=False)
        assert result(done) == (0, b"", b""), line
    assert [row["outcome"] for row in site.revisions("Nightly backup")] == ["running", "ok"] * 2
    monitor = shlex.split(guide("monitor create", "jobs").replace("\\\n", ""))
    admin = {"DAYBOOK_TOKEN_FILE": str(site.server.admin_token_file)}
    found = site.daybook("search", *monitor[4:6], env=admin)
    assert found.stdout.count(b"Nightly backup") == 2, f"the runs of the monitor's query ({found.stderr!r})"
