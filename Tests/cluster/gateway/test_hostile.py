"""Clients that mean harm (support/attacks.py), one kind at a time, while a good one goes on: what they cost
others, what they cost in memory, that nothing of theirs is recorded, and what the access log says.

A usual run tries a third of the attacks. `--long` tries all, and fails on latencies, so it needs a quiet
machine. `-s` prints what each attack cost and got done, so that one that got nothing done is seen.

Real attackers bring their own processors. Where latencies count, these run at the lowest priority and get
a share of one processor: what the good client waits for is what gateway and node do for them. The first
attack is none: a process that spins shows what the attackers' own processor time costs.
"""

import base64
import contextlib
import json
import multiprocessing
import os
import re
import signal
import ssl
import subprocess
import time
from pathlib import Path

import pytest
from support import attacks
from support.amounts import ROUND
from support.attacks import MIB
from support.cluster import GATEWAY
from support.good_client import GoodClient, at
from support.harness import ROOT, read_text, until
from support.https import HTTPSCluster
from support.program import Daybook, daybook
from support.wire import CREATE, JSON_TYPE, Connection, ask, bearer, event, post, request_bytes

# Of one kind of attack, and of each quiet phase.
SECONDS, SAMPLE_SECONDS = 3, 1
# How many times as long a good client's request may take as in quiet, at the median.
SLOWER = 3
# Percent of a processor that attackers get, in each period of so many microseconds. They get two thirds
# and more done of what they would with all that is left.
SHARE, PERIOD = 40, 4000
LONG_EVENTS = 150
PASSWORD, NOTE = "Pa55word-of-eve", "note-nobody-reads"


def pytest_generate_tests(metafunc):
    every = attacks.WITHOUT_TOKEN + attacks.WITH_TOKEN
    chosen = every if metafunc.config.getoption("long") else every[ROUND % 3 :: 3]
    for name, kind in (("attack", attacks.WITHOUT_TOKEN), ("attack_with_token", attacks.WITH_TOKEN)):
        if name in metafunc.fixturenames:
            metafunc.parametrize(
                name, [each for each in chosen if each in kind], ids=lambda each: each.__name__
            )


def enter(group):
    (group / "cgroup.procs").write_text(str(os.getpid()))


@pytest.fixture(scope="class")
def attackers_group(amounts):
    """Makes this process and all that it starts one group to the scheduler, and yields the attackers' group
    in it. None where latencies do not count, or no group can be made.

    A priority counts only within a group. By default each session is one, and whoever wants a processor that
    another one has waits for the next tick, which takes up to 4 ms.
    """
    if not amounts.is_timed:
        yield None
        return
    own = re.search(r"^\d+:cpu(?:,\w+)?:/(.*)", read_text("/proc/self/cgroup"), re.MULTILINE)
    everybody = Path("/sys/fs/cgroup/cpu", own[1] if own else "", f"daybook-hostile-{os.getpid()}")
    attackers = everybody / "attackers"
    try:
        everybody.mkdir()
        attackers.mkdir()
        for name, value in (("idle", 1), ("cfs_period_us", PERIOD), ("cfs_quota_us", PERIOD * SHARE // 100)):
            (attackers / f"cpu.{name}").write_text(str(value))
        enter(everybody)
    except OSError as error:
        for group in (attackers, everybody):
            with contextlib.suppress(OSError):
                group.rmdir()
        print(f"no group for the scheduler, so p99 is higher: {error}")
        yield None
        return
    yield attackers
    enter(everybody.parent)
    # What was started has ended, and leaves its group a moment later.
    for group in (attackers, everybody):
        until(lambda group=group: not read_text(group / "cgroup.procs"), 60, f"{group} is empty")
        group.rmdir()


def last_in_line(group, attack, *arguments):
    """Runs the attack with what the others leave of the processors, which on a busy machine is nothing."""
    os.sched_setscheduler(0, os.SCHED_IDLE, os.sched_param(0))
    # Where there is no group of all, the session is one.
    os.setsid()
    with contextlib.suppress(OSError):
        Path("/proc/self/autogroup").write_text("19")
    if group:
        enter(group)
    attack(*arguments)


@contextlib.contextmanager
def under(attack, *arguments):
    process = multiprocessing.get_context("fork").Process(target=attack, args=arguments, daemon=True)
    process.start()
    try:
        yield
        assert process.is_alive(), "the attack ended early"
    finally:
        process.kill()
        process.join()


def metric(port, name):
    text = ask(port, "GET", "/metrics").body.decode()
    return float(re.search(rf"^daybook_gateway_{name} (\S+)$", text, re.MULTILINE)[1])


def peak_bytes(pid):
    """The most memory that the process had."""
    return int(re.search(r"^VmHWM:\s*(\d+)", read_text(f"/proc/{pid}/status"), re.MULTILINE)[1]) * 1024


def memory_bound():
    """The most memory of a gateway, by the constants that docs/reference/limits.md adds up."""
    text = read_text(Path(ROOT, "docs/reference/limits.md"))
    names = re.search(r"(?ms)^The memory of a gateway is .*? at most\s+(.*?)\s+and\s+(\d+)\s+MiB", text)
    total = int(names[2]) * MIB
    values = read_text(Path(ROOT, "docs/reference/all-limits.md"))
    for times, name in re.findall(r"(twice )?`(\w+)`", names[1]):
        value = re.search(rf"\| (\d+) MiB \| \[`{name}`\]", values)[1]
        total += int(value) * MIB * (2 if times else 1)
    return total


class Siege:
    """A good client in quiet, beside an attack, in quiet, beside the next."""

    def __init__(self, cluster, log, is_timed, group):
        self.cluster, self.log, self.is_timed, self.group = cluster, log, is_timed, group
        self.port = cluster.port
        self.seconds = SECONDS if is_timed else SAMPLE_SECONDS
        self.client = GoodClient(self.port, cluster.token)
        self.client.latencies(1)
        self.before = self.client.latencies(self.seconds)

    def run(self, attack, *arguments):
        """What the attack costs the client and the gateway."""
        port = self.port
        with under(*((last_in_line, self.group) if self.is_timed else ()), attack, port, *arguments):
            if attack is attacks.idle_connections:
                until(lambda: metric(port, "connections") > attacks.IDLE, 60, "all are open")
            if attack is attacks.held_bodies:
                until(lambda: metric(port, "connections_shed_total") > 0, 60, "some make room for others")
            start, done = time.monotonic(), list(attacks.DONE)
            busy = self.client.latencies(self.seconds)
            took = time.monotonic() - start
            done = [(now - then) / took for now, then in zip(attacks.DONE, done, strict=True)]
            self.client.post_in_bulk()
        # Bodies of 256 MiB that have come are judged to their end.
        until(lambda: metric(port, "connections") < 10, 60, "the attack's connections are gone")
        after = self.client.latencies(self.seconds)
        quiet, self.before = self.before + after, after
        self.judge(attack, busy, quiet, done)

    def judge(self, attack, busy, quiet, done):
        peak = peak_bytes(self.cluster.pid(GATEWAY))
        # The host of a virtual machine takes processors away more often the busier the machine is.
        median, p99 = (
            at(busy.undisturbed or busy.all, share) / at(quiet.undisturbed or quiet.all, share)
            for share in (0.5, 0.99)
        )
        print(
            f"{attack.__name__}: p50 {at(busy.all, 0.5) / at(quiet.all, 0.5):.1f} times the quiet one, "
            f"p99 {at(busy.all, 0.99) / at(quiet.all, 0.99):.1f} times, {median:.1f} and {p99:.1f} without the "
            f"{100 - 100 * len(busy.undisturbed) / len(busy.all):.1f} % during which the host took a processor "
            f"({1000 * at(quiet.all, 0.5):.1f} and {1000 * at(quiet.all, 0.99):.1f} ms); "
            f"{done[0]:,.0f} connections and {done[1] / MIB:,.1f} MiB a second; {peak // MIB} MiB at most so far"
        )
        # A flood of bytes takes the processors from all who run here, the good client among them: that
        # it goes on is held, what it pays is told.
        if self.is_timed and attack not in attacks.OF_BYTES:
            assert median <= SLOWER
        assert peak < memory_bound()


@pytest.fixture(scope="class")
def siege(many_files, attackers_group, amounts, start_cluster, scratch):
    """The gateway is apart from its node, for it is the gateway's memory that is measured."""
    log = scratch / "access.log"
    with contextlib.closing(start_cluster(nodes=1, gateway_flags=("--access-log", str(log)))) as cluster:
        yield Siege(cluster, log, amounts.is_timed, attackers_group)


@pytest.fixture(scope="class")
def long_events(siege):
    for number in range(LONG_EVENTS):
        siege.cluster.post(f"good-long-{number}", notes=["n" * 60_000])


def spread_secrets(port, token):
    """Sends the token, a password and a note in every place that a request has."""
    ask(port, "GET", f"/v1/events/{token}", headers=bearer(token))
    ask(port, "GET", f"/v1/events?token={token}&unique_id={token}", headers=bearer(token))
    names = ("X-Request-Id", "Referer", "User-Agent", "traceparent")
    ask(port, "GET", f"/{token}", headers=[(name, token) for name in names])
    ask(port, token.upper(), "/x")
    with Connection(port) as connection:
        connection.send(f"GET /{token} HTTP/1.1 {token}\r\n\r\n".encode())
        connection.rest()
    post(port, CREATE, event("", token=token, notes=[NOTE]))
    log_in(port, "eve@example.com", PASSWORD)
    ask(port, "POST", f"/api/v1/sessions/create?password={PASSWORD}", b"x", [("Content-Type", "text/plain")])
    ask(port, "GET", "/health/live", headers=[("X-Request-Id", "last-request")])


def log_in(port, email, password, address=None):
    body = base64.b64encode(
        json.dumps({"email": email, "password": password, "application": "planox2"}).encode()
    )
    headers = [("Content-Type", "text/plain"), ("X-Forwarded-For", address)]
    return ask(port, "POST", "/api/v1/sessions/create", body, headers)


@pytest.mark.alone
class TestAttacks:
    def test_a_good_client_goes_on_beside_a_stranger(self, siege, attack):
        siege.run(attack)

    @pytest.mark.usefixtures("long_events")
    def test_a_good_client_goes_on_beside_a_holder_of_a_token(self, siege, attack_with_token):
        siege.run(attack_with_token, siege.cluster.token)

    def test_nothing_is_recorded_but_what_the_good_client_posted(self, siege):
        ids = [row["unique_id"] for row in siege.cluster.replay(token=siege.cluster.token)]
        assert len(ids) == siege.client.posted + siege.client.sent_in_bulk + LONG_EVENTS
        assert [unique_id for unique_id in ids if not unique_id.startswith("good-")] == []

    def test_the_logs_have_no_token_password_or_body(self, siege):
        cluster = siege.cluster
        spread_secrets(siege.port, cluster.token)
        until(lambda: "last-request" in read_text(siege.log), 60, "the last line is written")
        text = read_text(siege.log) + cluster.log(GATEWAY)
        secrets = [token.split("_", 3)[3] for token in (cluster.token, cluster.admin_token)]
        secrets += [PASSWORD, NOTE, cluster.token, "dbk_app_", "dbk_admin_"]
        assert [secret for secret in secrets if secret in text] == []

    def test_each_line_of_the_access_log_is_json_that_describes_a_request(self, siege):
        # The last line may be half written.
        lines = [json.loads(line) for line in read_text(siege.log).split("\n")[:-1]]
        assert len(lines) > 100
        for line in lines:
            assert {"time", "request_id", "address", "method"} <= line.keys()
            assert "status" in line or line.get("broken_off"), line
        public_half = siege.cluster.token.split("_")[2]
        assert public_half in {line.get("credential") for line in lines}

    def test_every_answer_names_its_request_by_the_id_of_the_client(self, siege):
        trace = "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01"
        for target in ("/health/live", "/nothing", "/api/v1/nothing/x", "/v1/cluster"):
            answer = ask(
                siege.port, "GET", target, headers=[("X-Request-Id", "mine.1"), ("traceparent", trace)]
            )
            assert answer.header("x-request-id") == "mine.1", target
            assert answer.header("traceparent") == trace, target
            if target != "/health/live":
                assert answer.json["request_id"] == "mine.1", target
            other = ask(siege.port, "GET", target, headers=[("X-Request-Id", "no, sir")])
            assert other.header("x-request-id") not in (None, "no, sir"), target
        with Connection(siege.port) as connection:
            connection.send(b"GET /\r\n\r\n")
            answer = connection.answer()
            assert answer.json["request_id"] == answer.header("x-request-id")
        until(lambda: trace in read_text(siege.log), 60, "the trace is logged")

    def test_sighup_opens_the_access_log_anew_and_nothing_is_lost(self, siege):
        siege.log.rename(f"{siege.log}.1")
        os.kill(siege.cluster.pid(GATEWAY), signal.SIGHUP)
        until(siege.log.exists, 60, "the new file is there")
        ask(siege.port, "GET", "/health/live", headers=[("X-Request-Id", "after-rotation")])
        until(lambda: "after-rotation" in read_text(siege.log), 60, "the line is in the new file")
        assert metric(siege.port, "access_log_dropped_total") == 0


@pytest.mark.cluster(
    serve=True,
    flags=(
        *("--requests-per-second-per-address", "5", "--requests-per-second-per-token", "off"),
        *("--trusted-proxy", "127.0.0.0/8"),
    ),
    token_flags=(
        "--application",
        "planox2",
        "--permission",
        "audit_events_fmp/*",
        "--permission",
        "events/*",
    ),
)
class TestRateLimits:
    @staticmethod
    def post_for(cluster, address, number):
        """As a proxy that names the client's address."""
        body = json.dumps(event(f"{address}-{number}", token=cluster.token)).encode()
        return ask(
            cluster.port, "POST", CREATE, body, [*JSON_TYPE, ("X-Forwarded-For", f"1.2.3.4, {address}")]
        )

    def test_each_address_has_its_own_limit(self, cluster):
        answers, refused = [], []
        while len(refused) <= 10 and len(answers) < 1000:
            answers.append(self.post_for(cluster, "9.9.9.9", len(answers)))
            refused = [answer for answer in answers if answer.status == 429]
        assert len(refused) > 10
        for answer in refused:
            assert answer.json["status"] == "rate-limit-exceeded"
            assert int(answer.header("retry-after")) >= 1
        assert self.post_for(cluster, "9.9.9.8", 0).status == 200
        assert len(cluster.replay(token=cluster.token)) == sum(answer.status == 200 for answer in answers) + 1

    def test_a_refused_address_is_served_again_later(self, cluster):
        until(lambda: self.post_for(cluster, "9.9.9.9", 1000).status == 200, 60, "it is served again")

    def test_guessing_a_password_is_slowed_down_whether_or_not_the_user_exists(self, cluster):
        for email in ("admin@example.com", "nobody@example.com"):
            # An address for each user, whose requests are no more than the limit lets through.
            address = f"9.9.8.{len(email)}"
            statuses = [
                log_in(cluster.port, email, f"guess-{number}", address).status for number in range(10)
            ]
            assert statuses[:6] == [400] * 6
            assert 429 in statuses[6:]
        text = ask(cluster.port, "GET", "/metrics").body.decode()
        assert 'rate_limited_total{by="login"} 0' not in text
        assert 'rate_limited_total{by="address"} 0' not in text


@pytest.mark.cluster(serve=True)
def test_an_access_log_that_nobody_reads_drops_lines_and_counts_them(cluster):
    cluster.stop()
    with (
        Daybook(*cluster.arguments(1), "--access-log", "-", stdout=subprocess.PIPE) as server,
        server.process.stdout,
    ):
        cluster.until_ready()
        with Connection(cluster.port) as connection:
            for _ in range(100):
                connection.send(request_bytes("GET", "/health/live") * 100)
                assert [connection.answer().status for _ in range(100)] == [200] * 100
        assert metric(cluster.port, "access_log_dropped_total") > 0


def test_a_good_client_goes_on_beside_tls_garbage(start_cluster, scratch):
    tls = scratch / "tls"
    daybook("tls", "make-ca", "--dir", tls)
    daybook("tls", "issue", "--dir", tls, "--web", "--host", "localhost")
    flags = ("--tls-certificate", f"{tls}/web-localhost.pem", "--tls-key", f"{tls}/web-localhost.key")
    server = start_cluster(HTTPSCluster, serve=True, gateway_flags=flags)
    client = GoodClient(server.port, server.admin_token, ssl.create_default_context(cafile=tls / "ca.pem"))
    with under(attacks.tls_garbage, server.port):
        client.latencies(SECONDS)
