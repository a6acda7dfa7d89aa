"""Receipts that outsiders check: proofs by `Prefer: wait`, and those of erasures."""

from concurrent.futures import ThreadPoolExecutor
from http.server import BaseHTTPRequestHandler, HTTPServer

import pytest
from support.harness import until
from support.program import daybook
from support.signed_log import Log
from support.tar_exports import both_verdicts, python_verifier
from support.wire import CREATE, event

pytestmark = pytest.mark.cluster(flags=("--checkpoint-every-s", "1"))


@pytest.fixture(scope="class")
def log(cluster, scratch):
    return Log(cluster, scratch)


def posted(cluster, name, prefer, **members):
    """The receipt of a post with this Prefer header."""
    options = {"token": cluster.token, "headers": [("Prefer", prefer)]}
    return cluster.call("POST", CREATE, event(name, **members), **options)["data"]


def waited_for(cluster, target, seconds, token=None):
    return cluster.ask("GET", target, token=token, headers=[("Prefer", f"wait={seconds}")])


def recorded_exports(cluster):
    return sum(row["action"] == "events/export" for row in cluster.replay("resource=administration"))


def expect_proof(log, proof, receipt):
    path = log.folder / "proof"
    path.write_text(proof, encoding="utf-8")
    assert f"leaf {receipt['leaf_hash']} " in python_verifier("verify_proof", path, log.key).stdout


class TestWaiting:
    def test_a_post_that_prefers_to_wait_gets_its_proof_and_so_does_a_repeated_one(self, cluster, log):
        for prefer in ("wait=30", 'respond-async, WAIT = "30"; x=y, wait=0', f"wait={'9' * 30}"):
            receipt = posted(cluster, "one", prefer)
            expect_proof(log, receipt["proof"], receipt)

    def test_what_is_no_time_to_wait_is_ignored(self, cluster):
        for prefer in ("wait=0", "wait", "wait=-1", "wait=soon", "waits=5", "return=minimal", "=,;"):
            assert "proof" not in posted(cluster, "one", prefer), prefer

    def test_a_proof_waits_through_the_death_of_the_leader_and_not_beyond_its_time(self, cluster, log):
        target = f"/tlog/proof?sequence={posted(cluster, 'two', 'wait=0')['sequence'] + 1}"
        assert waited_for(cluster, target, 1, cluster.token).status == 404
        with ThreadPoolExecutor() as pool:
            waiting = pool.submit(waited_for, cluster, target, 60, cluster.token)
            cluster.kill_leader()
            receipt = posted(cluster, "three", "wait=0")
            expect_proof(log, waiting.result().body.decode(), receipt)


def erased(log, *words):
    """Erases with a receipt, which both verifiers must accept. Returns what `daybook verify` prints."""
    path = log.folder / "receipt.tar"
    path.unlink(missing_ok=True)
    log.cluster.run("erase", *words, "--receipt", path)
    assert b"ada-" not in path.read_bytes(), "the receipt has the unique_id"
    return both_verdicts(path, log.key)[0].stdout


class TestErasures:
    def test_the_receipt_names_its_events_also_when_it_is_asked_for_again(self, cluster, log):
        first, second = (posted(cluster, "ada-1", "wait=0", notes=[turn])["sequence"] for turn in (1, 2))
        for reason in ("request 12", "again"):
            said = erased(log, "ada-1", "--reason", reason, "--wait")
            assert f"erased: events {first}, {second} at " in said
            assert said.endswith(": request 12\n")

    def test_one_receipt_has_all_erasures_of_a_search(self, cluster, log):
        sequences = [posted(cluster, f"ada-{number}", "wait=0")["sequence"] for number in (2, 3, 4)]
        said = erased(log, "--search", "ada-", "--at-most", "3", "--reason", "request 13")
        for sequence in sequences:
            assert f"erased: event {sequence} at " in said

    def test_each_receipt_is_on_record_as_one_export(self, cluster):
        assert recorded_exports(cluster) == 3

    def test_a_post_to_an_erased_unique_id_waits_for_no_proof(self, cluster):
        assert posted(cluster, "ada-1", "wait=300").get("erased") is True


def export_status(cluster, query, seconds, token=None):
    return waited_for(cluster, f"/v1/export?format=tar&{query}", seconds, token).status


class TestPeriods:
    def test_an_export_waits_until_its_period_is_signed_and_is_on_record_once(self, cluster, log):
        path = log.folder / "period.tar"
        # The next checkpoint is then a second away.
        posted(cluster, "first", "wait=60")
        end = posted(cluster, "last", "wait=0")["recorded_at"]
        cluster.run("export", "-o", path, "--recorded-until", end)
        python_verifier("verify_export", path, log.key)
        assert recorded_exports(cluster) == 1

    def test_it_waits_no_longer_than_asked_and_not_for_an_impossible_period(self, cluster):
        assert export_status(cluster, "until=1000000", 1) == 503
        for query in ("until=0", "from=3&until=3", "from=5&until=2"):
            assert export_status(cluster, query, 60) == 400, query

    def test_a_token_that_is_revoked_while_its_export_waits_gets_no_events(self, cluster):
        made = cluster.run("token", "create", "--kind", "admin", "--json").json
        before, end = recorded_exports(cluster), posted(cluster, "later", "wait=0")["sequence"] + 3
        with ThreadPoolExecutor() as pool:
            waiting = pool.submit(export_status, cluster, f"until={end}", 60, made["token"])
            until(lambda: recorded_exports(cluster) > before, 60, "the export waits")
            cluster.run("token", "revoke", made["id"])
            assert waiting.result() == 401


class Breaking(BaseHTTPRequestHandler):
    """Ends each answer at the same byte, as a proxy with a limit does."""

    protocol_version = "HTTP/1.1"

    def do_GET(self):
        head = b"HTTP/1.1 200 OK\r\nPreference-Applied: handling=strict\r\nContent-Length: 2048\r\n\r\n"
        self.wfile.write(head + bytes(1024))
        self.close_connection = True


def test_a_download_that_keeps_breaking_at_the_same_place_is_given_up(scratch):
    path = scratch / "broken.tar"
    with HTTPServer(("127.0.0.1", 0), Breaking) as mock, ThreadPoolExecutor() as pool:
        pool.submit(mock.serve_forever)
        try:
            words = ("export", "-o", path, "--wait", "1", "--to", f"http://127.0.0.1:{mock.server_port}")
            daybook(*words, environment={"DAYBOOK_TOKEN": "any"}, code=3, timeout=60)
        finally:
            mock.shutdown()
    assert not path.exists()


@pytest.mark.cluster(flags=("--checkpoint-every-s", "3600"))
def test_a_post_that_waits_does_not_wait_for_the_regular_checkpoint(cluster):
    for name in ("first", "second"):
        assert "proof" in posted(cluster, name, "wait=30")


def test_where_nothing_is_signed_the_receipt_comes_without_a_proof_in_time_or_at_a_stop(cluster):
    assert "proof" in posted(cluster, "signed", "wait=60")
    cluster.stop_all()
    for node in cluster.founders:
        (cluster.data(node) / "tlog-key").unlink()
    cluster.start_all()
    assert "proof" not in posted(cluster, "four", "wait=1")
    with ThreadPoolExecutor() as pool:
        waiting = pool.submit(posted, cluster, "five", "wait=300")
        until(
            lambda: cluster.ask("GET", "/v1/events/five", token=cluster.token).status == 200,
            60,
            "the event is recorded",
        )
        cluster.stop_all()
        assert "salt" in waiting.result()
