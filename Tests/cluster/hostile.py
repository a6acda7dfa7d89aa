#!/usr/bin/env python3
"""Clients that mean harm (attacks.py), one kind at a time, while a good one goes on: what they cost
others, what they cost in memory, that nothing of theirs is recorded, and what the access log says.

Attackers bring their own processors. Here they share those of the gateway, the node and the good client,
so they run at the lowest priority (SCHED_IDLE) and get a share of one processor: what the good client waits
for is what gateway and node do for them. What an attack got done is printed beside what it cost, so that
one that got nothing done is seen. The quiet phases are in front of each attack and behind it. The first
attack is none: a process that spins shows what the attackers' own processor time costs.

With names of attacks, these run alone, and no other check. Latencies are printed; only --timed, which needs
a quiet machine, fails on them.
"""

import argparse
import base64
import contextlib
import json
import multiprocessing
import os
import re
import resource
import shutil
import signal
import ssl
import subprocess
import sys
import tempfile
import time

from support import attacks
from support.attacks import MIB
from support.good_client import GoodClient, at
from support.harness import BINARY, ROOT, Cluster, Daybook, Suite, is_ready, until
from support.ports import allocate
from support.wire import (
    CREATE,
    JSON_TYPE,
    Connection,
    ask,
    bearer,
    equal,
    event,
    holds,
    post,
    replay,
    request_bytes,
)

PORT = allocate(20)
TLS_PORT = PORT + 1
LIMITED_PORT = PORT + 2
PIPE_PORT = PORT + 3
# Of one kind of attack, and of each quiet phase.
SECONDS = 3
# How many times as long a good client's request may take as in quiet, at the median (--timed).
SLOWER = 3
# Groups of the scheduler, and the microseconds in which attackers have their share.
GROUP = f"/sys/fs/cgroup/cpu/daybook-hostile-{os.getpid()}"
ATTACKERS = f"{GROUP}/attackers"
PERIOD = 4000
# Percent of a processor that attackers get. They get two thirds and more done of what they would with all that is left.
SHARE = 40


def enter(group):
    write(f"{group}/cgroup.procs", os.getpid())


def write(path, value):
    with open(path, "w", encoding="ascii") as file:
        file.write(str(value))


@contextlib.contextmanager
def one_group(share):
    """This process and all that it starts are one group to the scheduler, where that can be had. A
    priority counts within a group alone: by default each session is one, and whoever wants a processor that
    another one has waits for the next tick, which takes up to 4 ms. In it is one for the attackers, with their share
    in percent of a processor."""
    try:
        os.mkdir(GROUP)
        os.mkdir(ATTACKERS)
        write(f"{ATTACKERS}/cpu.idle", 1)
        write(f"{ATTACKERS}/cpu.cfs_period_us", PERIOD)
        write(f"{ATTACKERS}/cpu.cfs_quota_us", PERIOD * share // 100)
        enter(GROUP)
    except OSError as error:
        for group in (ATTACKERS, GROUP):
            with contextlib.suppress(OSError):
                os.rmdir(group)
        print(f"no group for the scheduler, so p99 is higher: {error}", flush=True)
        yield
        return
    try:
        yield
    finally:
        enter(os.path.dirname(GROUP))
        # What was started has ended, and leaves its group a moment later.
        for group in (ATTACKERS, GROUP):
            until(lambda group=group: not read(f"{group}/cgroup.procs"), 60, "the group is empty")
            os.rmdir(group)


def last_in_line(attack, *arguments):
    """Runs the attack with what the others leave of the processors."""
    os.sched_setscheduler(0, os.SCHED_IDLE, os.sched_param(0))
    # Where there is no group of all, the session is one.
    os.setsid()
    with contextlib.suppress(OSError):
        write("/proc/self/autogroup", 19)
    if os.path.exists(ATTACKERS):
        enter(ATTACKERS)
    attack(*arguments)


@contextlib.contextmanager
def under(attack, *arguments):
    process = multiprocessing.get_context("fork").Process(
        target=last_in_line, args=(attack, *arguments), daemon=True)
    process.start()
    try:
        yield process
    finally:
        process.kill()
        process.join()


# The checks


def serve(directory, port, *flags, **more):
    return Daybook("serve", "--data", os.path.join(directory, str(port)), "--listen",
                   f"127.0.0.1:{port}", *flags, **more)


def until_ready(port):
    until(lambda: is_ready(port), 60, "the gateway is ready")


def admin_token(directory, port):
    with open(os.path.join(directory, str(port), "admin-token"), encoding="utf-8") as file:
        return file.read().strip()


def application_token(directory, port):
    answer = post(port, "/api/v1/tokens/create",
                  {"token": admin_token(directory, port), "application": "planox2", "name": "good",
                   "permissions": ["audit_events_fmp/*", "events/*"]})
    equal(answer.status, 200, f"tokens/create: {answer.body}")
    return answer.json["data"]["token"]


def metric(port, name):
    for line in ask(port, "GET", "/metrics").body.decode().splitlines():
        if line.startswith(name + " "):
            return float(line.split()[-1])
    raise AssertionError(f"no metric {name}")


def peak_bytes(pid):
    """The most memory that the process had."""
    for line in read(f"/proc/{pid}/status").splitlines():
        if line.startswith("VmHWM:"):
            return int(line.split()[1]) * 1024
    raise AssertionError(f"process {pid} has no memory")


def memory_bound():
    """The most memory of a gateway, by the constants that docs/reference/limits.md adds up."""
    text = read(os.path.join(ROOT, "docs", "reference", "limits.md"))
    names = re.search(r"^The memory of a gateway is .*? at most\s+(.*?)\s+and\s+(\d+)\s+MiB", text, re.S | re.M)
    total = int(names.group(2)) * MIB
    for times, name in re.findall(r"(twice )?`(\w+)`", names.group(1)):
        value = re.search(rf"^\| `{name}` \| ([\d,]+) \|", text, re.M).group(1)
        total += int(value.replace(",", "")) * (2 if times else 1)
    return total


def chosen_attacks(arguments):
    """Those that are named, else every third one from --part on, else all."""
    every = attacks.WITHOUT_TOKEN + attacks.WITH_TOKEN
    if arguments.attacks:
        return [attack for attack in every if attack.__name__ in arguments.attacks]
    return every if arguments.part is None else every[arguments.part % 3::3]


def check_attacks(suite, directory, arguments):
    """A gateway apart from its node, for it is the gateway's memory that is measured."""
    log = os.path.join(directory, "access.log")
    chosen = chosen_attacks(arguments)
    with Cluster(PORT + 4, "one", suite) as cluster, Daybook(
            "gateway", "--genesis", os.path.join(cluster.directory, "genesis"), "--listen",
            f"127.0.0.1:{PORT}", "--access-log", log) as server:
        until_ready(PORT)
        client = GoodClient(PORT, cluster.token)
        client.latencies(1)
        beside = Beside(suite, client, server, arguments.seconds, arguments.timed)
        for attack in attacks.WITHOUT_TOKEN:
            if attack in chosen:
                beside.run(attack, PORT)
        if attacks.held_bodies in chosen:
            with suite.check("bodies that do not end made room for others"):
                holds(metric(PORT, "daybook_gateway_connections_shed_total") > 0, "some were closed")
        for number in range(150):
            post(PORT, CREATE, event(f"good-long-{number}", token=cluster.token,
                                     notes=["n" * 60_000]))
        for attack in attacks.WITH_TOKEN:
            if attack in chosen:
                beside.run(attack, PORT, cluster.token)
        with suite.check("nothing is recorded but what the good client posted"):
            rows = replay(PORT, cluster.token)
            equal(len(rows), client.posted + client.sent_in_bulk + 150, "events")
            holds(all(row["unique_id"].startswith("good-") for row in rows), "whose they are")
        if not arguments.attacks:
            check_log(suite, server, log, cluster.token, cluster.admin_token)


class Beside:
    """A good client in quiet, beside an attack, in quiet, beside the next."""

    def __init__(self, suite, client, server, seconds, is_timed):
        self.suite = suite
        self.client = client
        self.server = server
        self.seconds = seconds
        self.is_timed = is_timed
        self.before = client.latencies(seconds)

    def run(self, attack, *arguments):
        """What the attack costs the client and the gateway."""
        name = attack.__name__.replace("_", " ")
        with self.suite.check(f"a good client goes on: {name}"):
            with under(attack, *arguments) as process:
                if attack is attacks.idle_connections:
                    until(lambda: metric(PORT, "daybook_gateway_connections") > attacks.IDLE, 60,
                          "all are open")
                if attack is attacks.held_bodies:
                    until(lambda: metric(PORT, "daybook_gateway_connections_shed_total") > 0, 60,
                          "they hold all that they may")
                start, done = time.monotonic(), list(attacks.DONE)
                busy = self.client.latencies(self.seconds)
                took = time.monotonic() - start
                done = [(now - then) / took for now, then in zip(attacks.DONE, done)]
                self.client.post_in_bulk()
                holds(process.is_alive(), "the attack goes on to the end")
            # Bodies of 256 MiB that have come are judged to their end.
            until(lambda: metric(PORT, "daybook_gateway_connections") < 10, 60, "they are gone")
            after = self.client.latencies(self.seconds)
            quiet, self.before = self.before + after, after
            self.judge(attack, busy, quiet, done)

    def judge(self, attack, busy, quiet, done):
        peak = peak_bytes(self.server.pid)
        # The host of a virtual machine takes processors away more often the busier the machine is.
        median = at(busy.undisturbed, .5) / at(quiet.undisturbed, .5)
        self.suite.note(
            f"p50 {at(busy.all, .5) / at(quiet.all, .5):.1f} times the quiet one, "
            f"p99 {at(busy.all, .99) / at(quiet.all, .99):.1f} times, {median:.1f} and "
            f"{at(busy.undisturbed, .99) / at(quiet.undisturbed, .99):.1f} without the "
            f"{100 - 100 * len(busy.undisturbed) / len(busy.all):.1f} % during which the host took a processor "
            f"({1000 * at(quiet.all, .5):.1f} and {1000 * at(quiet.all, .99):.1f} ms); {done[0]:,.0f} connections and "
            f"{done[1] / MIB:,.1f} MiB a second; {peak // MIB} MiB at most so far")
        # A flood of bytes takes the processors from all who run here, the good client among them: that
        # it goes on is held, what it pays is told.
        if self.is_timed and attack not in attacks.OF_BYTES:
            holds(median <= SLOWER,
                  f"the median is within {SLOWER} times the quiet one")
        holds(peak < memory_bound(), f"{peak // MIB} MiB of {memory_bound() // MIB}")


def check_log(suite, server, log, token, administrator):
    secrets = [token.split("_", 3)[3], administrator.split("_", 3)[3],
               "Pa55word-of-eve", "note-nobody-reads"]
    with suite.check("the access log has no token, password or body, wherever they were put"):
        spread_secrets(token, secrets)
        until(lambda: "last-request" in read(log), 60, "the last line is written")
        text = read(log) + server.said()
        for secret in secrets + [token, "dbk_app_", "dbk_admin_"]:
            holds(secret not in text, f"the log holds {secret}")
    with suite.check("each line is JSON with a request id, an address, a status and a time"):
        lines = [json.loads(line) for line in read(log).splitlines()]
        holds(len(lines) > 100, "there are lines")
        for line in lines:
            holds({"time", "request_id", "address", "method"} <= line.keys(), f"members of {line}")
            holds("status" in line or line.get("broken_off"), f"how it ended: {line}")
        holds(any(line.get("credential") == token.split("_")[2] for line in lines),
              "the public half of the token")
    with suite.check("every answer names its request: an id of one's own is taken over"):
        trace = "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01"
        for target in ("/health/live", "/nothing", "/api/v1/nothing/x", "/v1/cluster"):
            answer = ask(PORT, "GET", target, headers=[("X-Request-Id", "mine.1"),
                                                       ("traceparent", trace)])
            equal(answer.header("x-request-id"), "mine.1", target)
            equal(answer.header("traceparent"), trace, target)
            if target != "/health/live":
                equal(answer.json["request_id"], "mine.1", f"the body of {target}")
            other = ask(PORT, "GET", target, headers=[("X-Request-Id", "no, sir")])
            holds(other.header("x-request-id") not in (None, "no, sir"), "another id")
        with Connection(PORT) as connection:
            connection.send(b"GET /\r\n\r\n")
            answer = connection.answer()
            equal(answer.json["request_id"], answer.header("x-request-id"), "of no request")
        until(lambda: trace in read(log), 60, "the trace is logged")
    with suite.check("SIGHUP opens the log anew, and nothing is lost"):
        os.rename(log, log + ".1")
        server.process.send_signal(signal.SIGHUP)
        until(lambda: os.path.exists(log), 60, "the new file")
        ask(PORT, "GET", "/health/live", headers=[("X-Request-Id", "after-rotation")])
        until(lambda: "after-rotation" in read(log), 60, "the line in the new file")
        equal(metric(PORT, "daybook_gateway_access_log_dropped_total"), 0, "dropped lines")


def spread_secrets(token, secrets):
    """Sends the token, a password and a note in every place that a request has."""
    ask(PORT, "GET", f"/v1/events/{token}", headers=bearer(token))
    ask(PORT, "GET", f"/v1/events?token={token}&unique_id={token}", headers=bearer(token))
    ask(PORT, "GET", f"/{token}", headers=[("X-Request-Id", token), ("Referer", token),
                                           ("User-Agent", token), ("traceparent", token)])
    ask(PORT, token.upper(), "/x")
    with Connection(PORT) as connection:
        connection.send(f"GET /{token} HTTP/1.1 {token}\r\n\r\n".encode())
        connection.rest()
    post(PORT, CREATE, event("", token=token, notes=[secrets[3]]))
    login = base64.b64encode(json.dumps(
        {"email": "eve@example.com", "password": secrets[2], "application": "planox2"}).encode())
    ask(PORT, "POST", "/api/v1/sessions/create", login, [("Content-Type", "text/plain")])
    ask(PORT, "POST", "/api/v1/sessions/create?password=" + secrets[2], b"x",
        [("Content-Type", "text/plain")])
    ask(PORT, "GET", "/health/live", headers=[("X-Request-Id", "last-request")])


def read(path):
    with open(path, encoding="utf-8", errors="replace") as file:
        return file.read()


def check_pipe(suite, directory):
    with suite.check("a log that nobody reads holds up nothing: lines are dropped, and counted"):
        server = subprocess.Popen(  # pylint: disable=consider-using-with
            [BINARY, "serve", "--data", os.path.join(directory, str(PIPE_PORT)), "--listen",
             f"127.0.0.1:{PIPE_PORT}", "--access-log", "-"], stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE, stderr=subprocess.DEVNULL)
        try:
            until_ready(PIPE_PORT)
            with Connection(PIPE_PORT) as connection:
                for _ in range(100):
                    connection.send(request_bytes("GET", "/health/live") * 100)
                    for _ in range(100):
                        equal(connection.answer().status, 200, "an answer")
            holds(metric(PIPE_PORT, "daybook_gateway_access_log_dropped_total") > 0, "dropped")
        finally:
            server.stdout.close()
            server.terminate()
            server.wait(60)


def check_limits(suite, directory):
    flags = ("--requests-per-second-per-address", "5", "--requests-per-second-per-token", "off",
             "--trusted-proxy", "127.0.0.0/8")
    with serve(directory, LIMITED_PORT, *flags):
        until_ready(LIMITED_PORT)
        token = application_token(directory, LIMITED_PORT)

        def posted(address, number):
            body = json.dumps(event(f"{address}-{number}", token=token)).encode()
            return ask(LIMITED_PORT, "POST", CREATE, body,
                       JSON_TYPE + [("X-Forwarded-For", f"1.2.3.4, {address}")])

        with suite.check("one address has its limit, and another its own"):
            answers, refused = [], []
            while len(refused) <= 10 and len(answers) < 1000:
                answers.append(posted("9.9.9.9", len(answers)))
                refused = [answer for answer in answers if answer.status == 429]
            holds(len(refused) > 10, f"{len(refused)} were refused")
            for answer in refused:
                equal(answer.json["status"], "rate-limit-exceeded", "the slug")
                holds(int(answer.header("retry-after")) >= 1, "Retry-After")
            equal(posted("9.9.9.8", 0).status, 200, "another address")
            kept = len([answer for answer in answers if answer.status == 200]) + 1
            equal(len(replay(LIMITED_PORT, token)), kept, "what is recorded")
        with suite.check("the refused one may come back after the time that it was told"):
            until(lambda: posted("9.9.9.9", 1000).status == 200, 60, "it is served again")
        with suite.check("guessing a password is slowed down, whether or not the user exists"):
            for email in ("admin@example.com", "nobody@example.com"):
                statuses = [login(email, number).status for number in range(10)]
                equal(statuses[:6], [400] * 6, "the free attempts")
                holds(429 in statuses[6:], f"then it is slowed down: {statuses}")
            text = ask(LIMITED_PORT, "GET", "/metrics").body.decode()
            holds('rate_limited_total{by="login"} 0' not in text, "logins are counted")
            holds('rate_limited_total{by="address"} 0' not in text, "addresses are counted")


def login(email, number):
    """An attempt from an address of the user's own, whose requests are no more than the limit lets through."""
    body = base64.b64encode(json.dumps(
        {"email": email, "password": f"guess-{number}", "application": "planox2"}).encode())
    return ask(LIMITED_PORT, "POST", "/api/v1/sessions/create", body,
               [("Content-Type", "text/plain"), ("X-Forwarded-For", f"9.9.8.{len(email)}")])


def check_tls(suite, directory):
    tls = os.path.join(directory, "tls")
    for arguments in (("make-ca", "--dir", tls),
                      ("issue", "--dir", tls, "--web", "--host", "localhost")):
        subprocess.run([BINARY, "tls", *arguments], check=True, stdout=subprocess.DEVNULL)
    with serve(directory, TLS_PORT, "--tls-certificate", f"{tls}/web-localhost.pem", "--tls-key",
               f"{tls}/web-localhost.key") as server:
        until(lambda: "serves" in server.said(), 60, "it serves")
        with open(os.path.join(directory, str(TLS_PORT), "admin-token"), encoding="utf-8") as file:
            token = file.read().strip()
        context = ssl.create_default_context(cafile=f"{tls}/ca.pem")
        client = GoodClient(TLS_PORT, token, context)
        with suite.check("a good client goes on: tls garbage"):
            with under(attacks.tls_garbage, TLS_PORT) as process:
                client.latencies(SECONDS)
                holds(process.is_alive(), "the attack goes on to the end")


def main():
    parser = argparse.ArgumentParser(description="Clients that mean harm.")
    parser.add_argument("--seconds", type=float, default=SECONDS, help="of each phase")
    parser.add_argument("--share", type=int, default=SHARE, metavar="PERCENT",
                        help=f"of one processor for attackers; {SHARE} without it")
    parser.add_argument("--part", type=int, metavar="N", help="a third of the attacks, by N modulo 3")
    parser.add_argument("--timed", action="store_true", help="fail if the good client is slowed down")
    parser.add_argument("attacks", nargs="*", metavar="ATTACK")
    arguments = parser.parse_args()
    if unknown := set(arguments.attacks) - {attack.__name__ for attack in chosen_attacks(arguments)}:
        parser.error(f"no attack is called {', '.join(sorted(unknown))}")
    suite = Suite()
    _, most = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))
    directory = tempfile.mkdtemp(prefix="daybook-hostile-")
    try:
        with one_group(arguments.share):
            check_attacks(suite, directory, arguments)
        if not arguments.attacks:
            check_limits(suite, directory)
            check_pipe(suite, directory)
            check_tls(suite, directory)
    finally:
        shutil.rmtree(directory, ignore_errors=True)
    return suite.finish()


if __name__ == "__main__":
    sys.exit(main())
