"""Pings: their statuses, the runs that they make, real clients, and that no key gets out."""

import gzip
import json
import time
import uuid
from concurrent.futures import ThreadPoolExecutor

import pytest
from support.cluster import SMALL_SEGMENTS, TIMEOUT
from support.guides import guide, replaced
from support.harness import require, until
from support.outbound import Endpoint
from support.stored_files import holding
from support.tools import attempt, run_tool
from support.wire import CREATE, Connection, ask, event

GUIDE_URL = "https://daybook.example.com:7400/ping/KEY/nightly-backup"
SECRET_LENGTH = 43


class Pinger:
    """A new key, and the runs of its application."""

    def __init__(self, cluster, name="web1", application="planox2"):
        self.cluster = cluster
        made = cluster.run(
            "token", "create", "--ping", "--application", application, "--name", name, "--json"
        )
        self.id, self.key = made.json["id"], made.json["token"]

    def url(self, slug):
        return f"{self.cluster.url}/ping/{self.key}/{slug}"

    def ask(self, rest, body=b"", method=None, to="a", headers=()):
        method = method or ("POST" if body else "GET")
        return ask(self.cluster.gateway_port(to), method, f"/ping/{self.key}/{rest}", body, headers)

    def send(self, *rests, **options):
        for rest in rests:
            response = self.ask(rest, **options)
            assert (response.status, response.body) == (200, b"OK"), rest

    def started(self, slug, seconds_ago):
        """Stores the run that a start would have opened then."""
        start = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(time.time() - seconds_ago))
        names = {"script_name": slug, "file_name": "ping", "host_name": "web1", "application": "planox2"}
        self.cluster.append([event(slug, start_time=start, updated_in="daybook ping", **names)])

    def revisions(self, slug):
        return self.cluster.replay(f"script_name={slug}")

    def runs(self, slug):
        """The newest revision of each, in the order of their first ones."""
        return list({row["unique_id"]: row for row in self.revisions(slug)}.values())

    def states(self, slug):
        return [(row["outcome"], row["revision"]) for row in self.runs(slug)]


@pytest.fixture(scope="class")
def pinger(cluster):
    return Pinger(cluster)


@pytest.mark.cluster(serve=True)
class TestRequests:
    @pytest.mark.parametrize("method", ["GET", "HEAD", "POST"])
    def test_each_slug_request_of_healthchecks_is_accepted(self, pinger, method):
        for ending in ("", "/", "/start", "/fail", "/log", "/0", "/1", "/255"):
            for query in ("", "?create=0", "?create=1", f"?rid={uuid.uuid4()}"):
                response = pinger.ask(f"database-backup_2{ending}{query}", method=method)
                assert (response.status, response.body) == (200, b"" if method == "HEAD" else b"OK")
                assert response.header("ping-body-limit") == "8192"
                assert response.header("content-type") == "text/plain; charset=utf-8"

    def test_http_1_0_works(self, cluster, pinger):
        with Connection(cluster.port, TIMEOUT) as connection:
            connection.send(f"GET /ping/{pinger.key}/old HTTP/1.0\r\n\r\n".encode())
            assert connection.answer("GET").body == b"OK"

    def test_a_malformed_ping_is_refused_with_its_reason_and_stores_nothing(self, cluster, pinger):
        before = cluster.replay()
        for words, rests in {
            "The slug": ("Backup", "a.b", "a%20b", "a" * 256, "/start"),
            "The URL": ("", "a/256", "a/-1", "a/+1", "a/finish", "a/start/fail", "a//"),
            "slash: /start": ("a?host=web1/fail", "a?rid=1/start", "a?create=1/fail", "a?other=/1"),
            "/ping/KEY/SLUG/fail": ("a?status=fail", "a?fail", "a/start?rid=1&exit=1", "a?exit_status=1", "a?RC=1"),
            "`host`": ("a?host=a%2Fb", "a?host=a%0Ab", "a?host=" + "h" * 256),
            "`rid`": ("a?rid=a%2Fb", "a?rid=" + "r" * 256),
            "malformed": ("a?host=%ff", "a?rid=1&rid=2"),
        }.items():
            for rest in rests:
                response = pinger.ask(rest)
                assert (response.status, words in response.json["detail"]) == (400, True), rest
        response = pinger.ask("a", b"plain", headers=[("Content-Encoding", "gzip")])
        assert (response.status, "gzip" in response.json["detail"]) == (400, True)
        assert [pinger.ask("a", method=method).status for method in ("PUT", "DELETE")] == [405, 405]
        assert cluster.replay() == before

    def test_only_a_valid_ping_key_works_here(self, cluster, pinger):
        revoked = Pinger(cluster)
        revoked.send("revoked")
        cluster.run("token", "delete", revoked.id)
        other = cluster.run("token", "create", "--application", "planox2", "--json").json["token"]
        wrong = pinger.key[:-SECRET_LENGTH] + "A" * SECRET_LENGTH
        for key in (revoked.key, wrong, pinger.key[:-1], cluster.admin_token, other, str(uuid.uuid4())):
            response = cluster.ask("GET", f"/ping/{key}/refused")
            assert (response.status, "--ping" in response.json["detail"]) == (404, True)
        assert pinger.runs("refused") == []

    def test_a_ping_key_works_nowhere_else(self, cluster, pinger):
        for path, methods in cluster.call("GET", "/openapi.json")["paths"].items():
            for method, operation in methods.items():
                kinds = operation.get("requestBody", {}).get("content", {})
                if operation["security"] and "text/plain" not in kinds:
                    target = path.replace("{", "").replace("}", "")
                    response = cluster.ask(method.upper(), target, {"x": 1} if kinds else None, pinger.key)
                    assert response.status == 401, path
        assert "ping key" in cluster.ask("POST", CREATE, event("e"), pinger.key).json["message"]
        operations = cluster.call("GET", f"/v1/permissions?who={pinger.id}")["operations"]
        assert [row["operation"] for row in operations if row["may"] and row["routes"]] == []

    def test_a_key_needs_a_name_and_an_application_and_takes_no_more_rights(self, cluster):
        usual = ("--application", "planox2", "--name", "web1")
        for words, flags in (
            ("--name", usual[:2]),
            ("--application", usual[2:]),
            ("--kind admin", (*usual, "--kind", "admin")),
            ("only reports runs", (*usual, "--permission", "*")),
            ("only reports runs", (*usual, "--reach", "all")),
        ):
            done = cluster.run("token", "create", "--ping", *flags, code=None)
            assert done.returncode != 0 and words in done.stderr, flags

    def test_an_administrators_token_cannot_have_the_reach_own(self, cluster):
        before = cluster.run("token", "list", "--json").rows
        done = cluster.run("token", "create", "--kind", "admin", "--reach", "own", code=1)
        assert "reaches all applications" in done.stderr
        assert len(cluster.run("token", "list", "--json").rows) == len(before)


@pytest.mark.cluster(serve=True)
class TestRuns:
    def test_a_run_has_the_note_of_daybook_run(self, pinger):
        pinger.send("nightly/start")
        pinger.send("nightly/3", body=b"disk full\n")
        (run,) = pinger.runs("nightly")
        assert (run["application"], run["file_name"], run["host_name"]) == ("planox2", "ping", "web1")
        assert run["duration_seconds"] > 0
        note = {"outcome": "failed", "exit_code": 3, "message": "exited with code 3", "output": "disk full\n"}
        assert run["notes"] == [note]

    def test_an_end_closes_the_newest_open_run_and_otherwise_is_a_run(self, pinger):
        pinger.send("n", "n/start", "n/start?rid=1", "n/fail", "n/log", "n")
        pinger.send("n", body=b"fatal error")
        assert pinger.states("n") == [("ok", 1), ("ok", 3), ("failed", 2), ("ok", 1)]

    @pytest.mark.parametrize(
        ("hours", "state"), [(11, ("ok", 2)), (13, ("running", 1)), (168, ("running", 1))]
    )
    def test_a_repeated_end_leaves_a_run_that_crashed_long_ago(self, pinger, hours, state):
        slug = f"old{hours}"
        pinger.started(slug, hours * 3600)
        pinger.send(f"{slug}/start", slug, slug)
        assert pinger.states(slug)[:2] == [state, ("ok", 2)]

    def test_every_start_is_stored_with_its_output(self, pinger):
        pinger.started("retried", 11)
        pinger.send("retried/start")
        pinger.send("retried/start", body=b"again")
        pinger.send("retried/0", "retried/start", "retried/start")
        assert pinger.states("retried") == [*[("running", 1)] * 2, ("ok", 2), *[("running", 1)] * 2]
        assert pinger.runs("retried")[2]["notes"][0]["output"] == "again"

    def test_the_start_of_the_next_minute_is_no_retry(self, pinger):
        pinger.started("minutely", 55)
        pinger.send("minutely/start", "minutely/0", "minutely/start")
        assert pinger.states("minutely") == [("running", 1), ("ok", 2), ("running", 1)]

    def test_the_newest_run_is_the_one_that_began_last(self, pinger):
        pinger.send("mixed/start?rid=1", "mixed/start?rid=2", "mixed?rid=1", "mixed/fail")
        assert pinger.states("mixed") == [("ok", 2), ("failed", 2)]

    def test_a_rid_joins_overlapping_runs_and_repeats_store_nothing(self, pinger):
        pinger.send("r/start?rid=a", "r/start?rid=b", "r/start?rid=a", "r/fail?rid=a", "r?rid=b", "r?rid=a")
        pinger.send("r/start?rid=b", "r/0?rid=c", "r/start?rid=c")
        assert pinger.states("r") == [("failed", 2), ("ok", 2), ("ok", 1)]

    def test_hosts_and_applications_do_not_close_each_others_runs(self, cluster, pinger):
        others = (Pinger(cluster, "web2"), Pinger(cluster, application="planoorder"))
        pinger.send("h/start?rid=1")
        for other in others:
            other.send("h", "h?rid=1")
        pinger.send("h?host=web+3")
        assert pinger.states("h") == [("running", 1), *[("ok", 1)] * 5]
        assert pinger.runs("h")[-1]["host_name"] == "web 3"
        # A key that replaces another goes on with its runs.
        Pinger(cluster).send("h?rid=1")
        assert pinger.states("h")[0] == ("ok", 2)

    def test_a_run_that_no_ping_opened_stays_open(self, cluster, pinger):
        now = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime())
        names = {"script_name": "posted", "file_name": "ping", "host_name": "web1", "application": "planox2"}
        cluster.append([event("posted", start_time=now, **names)])
        pinger.send("posted")
        assert pinger.states("posted") == [("running", 1), ("ok", 1)]

    def test_logs_add_to_the_open_run_and_old_ones_make_room(self, pinger):
        pinger.send("l/start", "l/log", "l/log", body=b"error: retrying")
        assert [note["output"] for note in pinger.runs("l")[0]["notes"]] == ["error: retrying"] * 3
        assert pinger.states("l") == [("running", 3)]
        pinger.send(*["l/log"] * 3, body=b"x" * 7_000)
        pinger.send("l/1", body=b"\x01" * 9_000)
        assert [len(note["output"]) for note in pinger.runs("l")[0]["notes"]] == [7_000, 7_000, 8_192]

    def test_the_output_is_the_end_of_any_body(self, pinger):
        long = "é".encode() * 400_000 + b"!"
        for body, headers, output, is_cut in (
            (b'{"a": \xff', [("Content-Type", "application/json")], '{"a": \ufffd', False),
            (long, [("Content-Type", "image/png")], "é" * 4_095 + "!", True),
            (gzip.compress(long), [("Content-Encoding", "gzip")], "é" * 4_095 + "!", True),
        ):
            pinger.send("o?strict=true", body=body, headers=headers)
            (note,) = pinger.runs("o")[-1]["notes"]
            assert (note["output"], note.get("output_truncated", False)) == (output, is_cut)

    @pytest.mark.parametrize("header", ["Expect:", "Expect: 100-continue", "Transfer-Encoding: chunked"])
    def test_a_body_over_the_limit_does_not_lose_the_result(self, pinger, scratch, header):
        (scratch / "body").write_bytes(b"x" * 1_500_000)
        slug = f"huge{len(header)}"
        body = ("-H", header, "--data-binary", f"@{scratch}/body")
        assert run_tool(require("curl"), "-fsS", *body, pinger.url(f"{slug}/fail")) == "OK"
        (run,) = pinger.runs(slug)
        assert run["outcome"] == "failed" and "not read" in run["notes"][0]["output"]

    def test_an_erased_run_does_not_return(self, cluster, pinger):
        pinger.send("erased/start?rid=1")
        cluster.call(
            "POST", "/v1/erasures", {"unique_id": pinger.runs("erased")[0]["unique_id"], "reason": "r"}
        )
        pinger.send("erased?rid=1", "erased/start?rid=1")
        assert pinger.runs("erased") == []


@pytest.mark.cluster(serve=True)
class TestMonitors:
    def problems(self, cluster):
        return sorted(row["problem"] for row in cluster.call("GET", "/v1/incidents")["incidents"])

    def test_a_failure_is_on_the_page_in_reports_and_an_incident(self, cluster, pinger):
        cluster.call("POST", "/v1/monitors", {"name": "all", "query": "script_name:job"})
        pinger.send("job/start", "job/2", body=b"no space")
        until(lambda: self.problems(cluster) == ["failing"], TIMEOUT, "the incident opens")
        assert "exited with code 2: no space" in json.dumps(cluster.call("GET", "/v1/scripts"))
        counts = cluster.call("POST", "/api/v1/audit_events_fmp/counts", {"q": "file_name:ping"})["data"]
        assert (counts["count"], counts["failed"]) == (1, 1)

    def test_a_log_is_no_run_and_ends_no_problem(self, cluster, pinger):
        pinger.send("job/log", "job/log?rid=unknown", body=b"still here")
        assert [row["file_name"] for row in pinger.runs("job")] == ["ping", "ping/log", "ping/log"]
        assert [row["file_name"] for row in cluster.call("GET", "/v1/scripts")["scripts"]] == ["ping"]
        # Events are evaluated in order, so this incident shows that the logs were.
        cluster.call("POST", "/v1/monitors", {"name": "marker", "query": "script_name:marker"})
        pinger.send("marker/fail")
        until(lambda: self.problems(cluster) == ["failing"] * 2, TIMEOUT, "both incidents are open")
        pinger.send("job", "marker")
        until(lambda: self.problems(cluster) == [], TIMEOUT, "both recover")

    def test_logs_satisfy_no_schedule(self, cluster, pinger):
        schedule = {"interval_seconds": 2, "grace_seconds": 1}
        cluster.call("POST", "/v1/monitors", {"name": "due", "query": "script_name:due", **schedule})
        pinger.send("due")

        def is_overdue():
            pinger.send("due/log")
            return self.problems(cluster) == ["overdue"]

        until(is_overdue, TIMEOUT, "the run is missed", 0.3)


@pytest.mark.cluster(serve=True)
class TestClients:
    def report(self, pinger, scratch, words, placeholder, *interpreter):
        """Runs the guide's block for a job that succeeds and for one that fails."""
        slug, job, script = interpreter[0], scratch / "job", scratch / "script.ps1"
        text = replaced(guide(words, "jobs"), {GUIDE_URL: pinger.url(slug), placeholder: str(job)})
        script.write_text(text)
        for code in (0, 7):
            job.write_text(f"#!/bin/sh\necho 'Größe 100%' >&2\nexit {code}\n")
            job.chmod(0o755)
            run_tool(require(interpreter[0]), *interpreter[1:], str(script))
        assert pinger.states(slug) == [("ok", 2), ("failed", 2)]
        notes = [run["notes"][0] for run in pinger.runs(slug)]
        assert [(note["exit_code"], note["output"].strip()) for note in notes] == [
            (code, "Größe 100%") for code in (0, 7)
        ]

    def test_curl(self, pinger, scratch):
        require("curl")
        self.report(pinger, scratch, "curl -fsS", "/usr/local/bin/backup", "sh")

    def test_powershell(self, pinger, scratch):
        self.report(
            pinger, scratch, "Invoke-RestMethod", r"C:\Jobs\backup.exe", "pwsh", "-NoProfile", "-File"
        )

    def test_powershell_fails_on_the_error_of_a_cmdlet(self, pinger, scratch):
        changes = {GUIDE_URL: pinger.url("cmdlet"), r"& 'C:\Jobs\backup.exe'": "Copy-Item ./nope ./x"}
        (scratch / "cmdlet.ps1").write_text(replaced(guide("Invoke-RestMethod", "jobs"), changes))
        run_tool(require("pwsh"), "-NoProfile", "-File", str(scratch / "cmdlet.ps1"))
        assert pinger.states("cmdlet") == [("failed", 2)]

    def test_borgmatic(self, pinger, scratch):
        home = {"HOME": str(scratch), "BORG_BASE_DIR": str(scratch)}
        (scratch / "files").mkdir()
        run_tool(require("borg"), "init", "-e", "none", f"{scratch}/repository", environment=home)
        hooks = replaced(guide("ping_url", "jobs"), {GUIDE_URL: pinger.url("borg")})
        for repository, code in (("repository", 0), ("missing", 1)):
            places = f"  source_directories: [{scratch}/files]\n  repositories: [{scratch}/{repository}]\n"
            (scratch / "config.yaml").write_text(f"location:\n{places}{hooks}")
            # At this level it puts its ping URL into the output.
            words = ("-c", f"{scratch}/config.yaml", "--monitoring-verbosity", "2", "create")
            assert attempt(require("borgmatic"), *words, environment=home).returncode == code
        assert pinger.states("borg") == [("ok", 2), ("failed", 2)]
        output = pinger.runs("borg")[1]["notes"][-1]["output"]
        assert "does not exist" in output and "[redacted]" in output
        assert pinger.key[-SECRET_LENGTH:] not in json.dumps(pinger.revisions("borg"))


@pytest.mark.cluster(flags=SMALL_SEGMENTS)
class TestCluster:
    def test_runs_begin_at_one_gateway_and_end_at_another_after_the_leaders_death(self, cluster, pinger):
        cluster.restart("b")
        pinger.send("plain/start", "joined/start?rid=1", "joined/start?rid=2")
        cluster.kill(dead := cluster.leader())
        for rest in ("plain/fail", "joined/start?rid=1", "joined/1?rid=1", "joined?rid=2"):
            curl = (require("curl"), "-fsS", "--retry", "20")
            run_tool(*curl, f"{cluster.urls('b')}/ping/{pinger.key}/{rest}")
        assert pinger.states("plain") == [("failed", 2)]
        assert pinger.states("joined") == [("failed", 2), ("ok", 2)]
        cluster.restart(dead)

    def test_no_ping_is_lost_or_doubled_while_the_leader_dies(self, cluster, pinger):
        def job(number, is_over):
            """Returns its runs, and how many pings were sent again."""
            count = retries = 0
            while not is_over():
                for ending, gateway in (("/start", "a"), ("/1", "b")):
                    query = f"?rid={count}" if number % 2 else ""
                    while (status := pinger.ask(f"busy{number}{ending}{query}", to=gateway).status) == 503:
                        retries += 1
                    assert status == 200
                count += 1
            return count, retries

        over = []
        with ThreadPoolExecutor(4) as pool:
            jobs = [pool.submit(job, number, lambda: over) for number in range(4)]
            try:
                until(lambda: len(pinger.runs("busy0")) > 3, TIMEOUT, "jobs run")
                cluster.restart(cluster.kill_leader())
            finally:
                over.append(True)
        for number, (count, retries) in enumerate(done.result() for done in jobs):
            states = pinger.states(f"busy{number}")
            assert states.count(("failed", 2)) == count
            assert len(states) - count <= (0 if number % 2 else retries)

    def test_concurrent_pings_of_one_run_all_count_once(self, pinger):
        def at_once(rest):
            with ThreadPoolExecutor(12) as pool:
                list(pool.map(lambda n: pinger.send(rest, body=b"%d" % n, to="ab"[n % 2]), range(12)))

        for rest in ("race/start?rid=1", "race/log", "race/fail?rid=1"):
            at_once(rest)
        assert pinger.states("race") == [("failed", 14)]
        assert sorted(int(note["output"]) for note in pinger.runs("race")[0]["notes"][1:-1]) == [*range(12)]

    def test_an_open_run_is_found_behind_many_segments_and_a_compaction(self, cluster, pinger):
        pinger.send("far/start", "far/start?rid=1", "far/log", "farther/start?rid=1")
        for batch in range(20):
            cluster.append(event(f"{batch}-{number}", application="planox2") for number in range(1_000))
        cluster.seal()
        cluster.run("compact", "--policy", "latest", "--wait")
        pinger.send("far/fail", "farther?rid=1", "far", to="b")
        assert pinger.states("far") == [("ok", 2), ("failed", 3)]
        assert pinger.states("farther") == [("ok", 2)]


@pytest.mark.cluster(serve=True, fake_clock=True)
def test_an_end_after_35_days_is_a_run_of_its_own_and_keys_expire(cluster):
    pinger = Pinger(cluster)
    flags = ("--ping", "--application", "planox2", "--name", "web1", "--expires", "1d", "--json")
    expiring = cluster.run("token", "create", *flags).json["token"]
    pinger.send("long/start", "lost/start")
    cluster.advance(34)
    pinger.send("long")
    cluster.advance(2)
    pinger.send("lost")
    assert (pinger.states("long"), pinger.states("lost")) == ([("ok", 2)], [("running", 1), ("ok", 1)])
    assert cluster.ask("GET", f"/ping/{expiring}/lost").status == 404


@pytest.mark.cluster(
    serve=True, flags=("--requests-per-second-per-token", "1", "--trusted-proxy", "127.0.0.0/8")
)
def test_a_key_has_the_rate_of_a_token(cluster):
    pinger = Pinger(cluster)

    def refusal():
        response = pinger.ask("fast", headers=[("X-Forwarded-For", "192.0.2.1")])
        return response if response.status != 200 else None

    response = until(refusal, TIMEOUT, "a ping is refused", 0)
    assert (response.status, response.header("retry-after")) == (429, "1")


@pytest.mark.cluster(serve=True, flags=("--access-log", "-"))
def test_no_key_is_stored_logged_or_shown(cluster, scratch):
    pinger = Pinger(cluster)
    key = pinger.key
    cluster.call("POST", "/v1/cluster/settings", {"record_reads": True})
    paths = [f"/ping/{key}/{rest}" for rest in ("a", "a/start", "A", key, f"a/{key}", f"a?{key}", "a?rid=%")]
    paths += [f"/ping/{key}/a?{name}={key}" for name in ("host", "rid", "create", "strict")]
    paths += [f"/ping/{key}", f"/ping/a/{key}", f"/ping/{key}x/a", f"/pings/{key}/a", f"//ping/{key}/a"]
    paths += [f"/{key}/a", f"/api/v1/ping/{key}/a", f"/console/ping/{key}/a", f"/v1/ping/{key}/a"]
    documented = cluster.call("GET", "/openapi.json")["paths"]
    paths += [
        path[: path.index("{")] + key + path[path.index("}") + 1 :] for path in documented if "{" in path
    ]
    shown = {}
    for path in paths:
        for method in ("GET", "HEAD", "POST", "PUT", "DELETE", "OPTIONS", "PATCH"):
            for token in (key, cluster.admin_token):
                body = {"output": key} if method == "POST" else None
                response = cluster.ask(method, path, body, token, [("X-Request-Id", key)])
                shown[method, path, token == key] = f"{response.headers} {response.body!r}"
    # The cut falls into the key.
    pinger.send("cut", body=key.encode() + b" " * (8_192 - SECRET_LENGTH))
    done = cluster.run("search", token=key, code=None)
    assert "ping key" in done.stderr
    shown["commands"] = done.stderr + cluster.run("token", "list").stdout + cluster.run("status").stdout
    shown["metrics"] = cluster.ask("GET", "/metrics").body.decode()

    def has_recorded_refusal():
        shown["log"] = json.dumps(cluster.replay("resource=all"))
        return "wrong-route" in shown["log"]

    until(has_recorded_refusal, TIMEOUT, "the refusals are recorded", 0.2)
    cluster.run("backup", scratch / "backup")
    cluster.stop()
    secret = key[-SECRET_LENGTH:]
    assert [where for where, text in shown.items() if secret[:16] in text] == []
    assert "/ping/" in cluster.log() and pinger.id in cluster.log()
    assert holding(cluster.directory, secret.encode()) + holding(scratch, secret.encode()) == []


@pytest.mark.cluster(serve=True)
def test_a_restore_keeps_keys_only_with_the_tokens(cluster, scratch):
    pinger = Pinger(cluster)
    pinger.send("restored/start")
    cluster.run("backup", scratch / "backup")
    for status, flags in ((404, ()), (200, ("--keep-tokens",))):
        cluster.stop()
        cluster.data().rename(scratch / f"lost-{status}")
        cluster.offline("restore", scratch / "backup", "--data", cluster.data(), *flags)
        cluster.start_all()
        assert pinger.ask("restored").status == status
    assert pinger.states("restored") == [("ok", 2)]


def test_a_retried_start_raises_no_alert_of_a_rule(start_cluster):
    with Endpoint() as receiver:
        server = start_cluster(serve=True, fake_clock=True, flags=("--sink-allow", "127.0.0.1"))
        server.run("target", "create", "ops", "--kind", "json", input=receiver.url())
        server.call("POST", "/api/v1/alerts/update", {"rules": "alert = no stop_time after 1 h -> json:ops"})
        pinger = Pinger(server)
        pinger.send("slow/start", "named/start?rid=1", "hosts/start?host=other")
        server.clock.move(50)
        pinger.send("retried/start", "retried/start", "named/start?rid=2", "hosts/start", "slow/start")
        # The state table has to bring the index of pinged runs back.
        server.seal()
        server.restart()
        pinger.send("retried/0", "named/0?rid=2", "hosts/0", "slow/0", "last/start")
        server.clock.move(3_700)

        def alerted():
            return [json.loads(request.body).get("script_name") for request in list(receiver.requests)]

        until(lambda: "last" in alerted(), TIMEOUT, "the last alert")
        assert sorted(filter(None, alerted())) == ["hosts", "last", "named", "slow"]
