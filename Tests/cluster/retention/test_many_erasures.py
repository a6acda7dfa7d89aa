"""One command erases many unique_ids, and their bytes leave the files while erasures go on."""

import json
import re
import statistics
import subprocess
import time

import pytest
from support.allocations import allocated_bytes, counter
from support.harness import BINARY, ROOT, until
from support.operations import history
from support.signed_backups import FREQUENT_CHECKPOINTS
from support.stored_files import searchable_bytes
from support.wire import event

BATCH = "/v1/erasures/batch"
SECRETS = [f"secret-{number}" for number in range(1_200)] + ["secret-\u00fc", "secret-u\u0308"]
LISTED = ["listed-1", "listed-2", "listed-3"]

pytestmark = pytest.mark.cluster(flags=FREQUENT_CHECKPOINTS)


def post(cluster, names):
    return [
        receipt["sequence"]
        for receipt in cluster.append([event(name) for name in names], token=cluster.token)
    ]


def erase(cluster, *words, stdin=""):
    return cluster.run("erase", *words, input=stdin, code=None)


def log_key(cluster):
    return cluster.ask("GET", "/tlog/vkey").body.decode().strip()


def is_stored(cluster, text):
    for path in (path for node in (1, 2, 3) for path in cluster.data(node).rglob("*")):
        try:
            if path.is_file() and text.encode() in searchable_bytes(path):
                return True
        except FileNotFoundError:
            # A compaction replaced it, and the new file was not listed.
            return True
    return False


def segment_count(cluster):
    return int(max(node["segments"] for node in cluster.view().values()))


@pytest.fixture(scope="class")
def sequences(cluster):
    """Those of the secrets, beside which are a held event and another one."""
    found = post(cluster, SECRETS)
    post(cluster, ["kept"])
    cluster.run("hold", "add", "kept", "--reason", "court")
    # The receipt has to reach back to this one, which is in the middle of the list.
    cluster.run("erase", SECRETS[600], "--reason", "earlier")
    post(cluster, ["between"])
    return found


@pytest.fixture(scope="class")
def receipt(scratch):
    return scratch / "receipt.tar"


@pytest.mark.usefixtures("sequences")
class TestFileOfIds:
    def test_a_file_of_ids_is_erased_except_for_those_that_are_named(self, cluster, scratch, receipt):
        listed = scratch / "ids.txt"
        listed.write_text("\r\n".join([*SECRETS, "", "kept", "unknown", SECRETS[0]]), encoding="utf-8-sig")
        done = erase(cluster, "--ids-from", listed, "--reason", "r", "--wait", "--json", "--receipt", receipt)
        assert done.returncode == 1, f"the exit code ({done.stderr})"
        report = json.loads(done.stdout)
        assert (report["erased"], report["events"]) == (len(SECRETS), len(SECRETS))
        assert report["refused"] == ["kept", "unknown"]
        assert re.search(r"kept: .* \(held\)\n", done.stderr), done.stderr
        assert re.search(r"unknown: .* \(not-found\)\n", done.stderr), done.stderr
        assert not is_stored(cluster, "secret-"), "an erased unique_id is in a file"
        assert history(cluster, "kept")[0]["unique_id"] == "kept"

    def test_the_receipt_proves_each_erasure(self, cluster, sequences, receipt):
        key = log_key(cluster)
        subprocess.run([f"{ROOT}/tools/verify_export.py", receipt, key], capture_output=True, check=True)
        said = cluster.offline("verify", receipt, "--key", key).stdout
        proven = sorted(map(int, re.findall(r"erased: event (\d+) at ", said)))
        assert proven == sequences

    def test_the_receipt_verifies_without_the_event_in_between(self, cluster, receipt):
        """It verifies without the event in between, and --strict does not excuse that."""
        key = log_key(cluster)
        assert b"between" not in receipt.read_bytes().split(b"proof.txt")[-1]
        for command in (
            [BINARY, "verify", str(receipt), "--key", key],
            [f"{ROOT}/tools/verify_export.py", str(receipt), key],
        ):
            for flags, code in (([], 0), (["--strict"], 1)):
                done = subprocess.run([*command, *flags], capture_output=True, text=True, check=False)
                assert done.returncode == code, f"the exit code of {flags}"
                assert "\na receipt: " in done.stdout and "left out (other): 1" in done.stdout, done.stdout[
                    :900
                ]


class TestPreparations:
    def test_a_dry_run_lists_the_ids_of_a_file_with_any_line_ends(self, cluster):
        post(cluster, LISTED)
        for end in ("\r", "\n", "\r\n"):
            done = erase(cluster, "--ids-from", "-", "--dry-run", stdin=end.join(LISTED))
            assert (done.returncode, done.stdout.splitlines()[:-1]) == (0, LISTED)
        done = erase(cluster, "--ids-from", "-", "--dry-run", "--json", "--reason", "r", stdin=LISTED[0])
        assert json.loads(done.stdout) == {"dry_run": True, "unique_ids": LISTED[:1]}

    def test_a_receipt_that_cannot_be_written_erases_nothing(self, cluster, scratch):
        (taken := scratch / "taken.tar").write_text("mine")
        for path in (taken, scratch / "missing" / "receipt.tar"):
            for words in ((LISTED[0],), ("--ids-from", "-"), ("--search", "listed-", "--at-most", "3")):
                done = erase(cluster, *words, "--reason", "r", "--receipt", path, stdin=LISTED[1])
                assert done.returncode == 4, f"the exit code of {words}"
        assert [history(cluster, name)[0].get("unique_id") for name in LISTED] == LISTED
        assert taken.read_text() == "mine"


class TestOperands:
    def test_bad_lists_erase_nothing(self, cluster):
        post(cluster, ["a", "b", "c"])
        for words, stdin, code in (
            (("a", "--reason", "request", "b"), "", 2),
            (("a", "b", "--at-most", "1", "--reason", "r"), "", 1),
            (("a", "", "--at-most", "2", "--reason", "r"), "", 2),
            (("a", "--ids-from", "-", "--reason", "r"), "b", 2),
            (("--ids-from", "-", "--search", "a", "--reason", "r"), "b", 2),
            (("--ids-from", "-", "--reason", "r"), f"a\n{'x' * 256}\n", 4),
        ):
            assert erase(cluster, *words, stdin=stdin).returncode == code, f"the exit code of {words}"
        for ids in (None, [], ["a", ""], ["a", 1], ["a", "x" * 256], ["a"] * 1_001):
            assert cluster.ask("POST", BATCH, {"unique_ids": ids, "reason": "r"}).status == 400
        assert cluster.ask("POST", BATCH, {"unique_ids": ["a"]}).status == 400
        assert [history(cluster, name)[0].get("unique_id") for name in "abc"] == list("abc")

    def test_operands_and_standard_input_are_erased(self, cluster):
        said = cluster.run("erase", "a", "b", "--at-most", "2", "--reason", "r").stdout
        assert said.startswith("erased 2 unique_ids: 2 revisions are hidden"), said
        assert erase(cluster, "--ids-from", "-", "--reason", "r", stdin="c\n").returncode == 0
        assert all(history(cluster, name)[0]["erased"] for name in "abc")

    def test_a_dry_run_keeps_invisible_characters_in_a_pipe(self, cluster):
        hidden = ["cust\u200b17", "cust\u00ad18"]
        post(cluster, hidden)
        assert erase(cluster, "--search", "cust*", "--dry-run").stdout.splitlines()[:2] == hidden

    def test_the_largest_batch_is_taken(self, cluster):
        ids = [f"{number:x>255}" for number in range(1_000)]
        results = cluster.ask("POST", BATCH, {"unique_ids": ids, "reason": "\x01" * 1_000}).json["results"]
        assert [(row["unique_id"], row["outcome"]) for row in results] == [(id, "not-found") for id in ids]


def test_erase_wait_returns_while_other_erasures_go_on(cluster):
    """`erase --wait` returns while other erasures go on, which make few segments."""
    names = [f"steady-{number};" for number in range(400)]
    post(cluster, [*names, "waited-for"])
    before = segment_count(cluster)
    words = ["erase", "waited-for", "--reason", "r", "--wait"]

    def erase_next():
        body = {"unique_id": names.pop(0), "reason": "r"}
        until(lambda: cluster.ask("POST", "/v1/erasures", body).status == 200, 60, "an erasure")
        # Well below the pause after which a leader takes erasures to be over.
        time.sleep(0.25)

    for _ in range(4):
        erase_next()
    with cluster.spawn(*words) as waiting:
        while names and not waiting.has_exited():
            erase_next()
        count = 400 - len(names)
        added = segment_count(cluster) - before
        print(f"{count} erasures made {added} segments")
        assert waiting.process.poll() == 0, f"the exit code ({waiting.said()})"
    until(lambda: not is_stored(cluster, "waited-for"), 10, "the bytes are gone")
    assert added <= 12, f"{added} segments"


@pytest.mark.cluster(flags=())
def test_an_erasure_after_1000_others_allocates_as_much_as_the_first(server, scratch):
    environment = counter(scratch)
    names = [f"single-{number}" for number in range(1_200)]
    server.append([event(name, application="planox2") for name in names])
    server.restart(environment=environment)
    costs = []
    for name in names:
        before = allocated_bytes(environment)
        server.call("POST", "/v1/erasures", {"unique_id": name, "reason": "r"})
        costs.append(allocated_bytes(environment) - before)
    # Medians, because a compaction may begin at any time.
    first, last = statistics.median(costs[:200]), statistics.median(costs[-200:])
    print(f"{first:,.0f} bytes at first, {last:,.0f} at the end")
    assert last <= 1.5 * first, f"{first} and {last} bytes"
