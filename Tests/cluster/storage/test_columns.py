"""Column files on real nodes: the same answers as the scan, after damage too, and nothing erased in them."""

from concurrent.futures import ThreadPoolExecutor

import pytest
from support.cluster import TIMEOUT
from support.dated_backups import undated
from support.expiry import APPLICATION, expire, expiring, record
from support.harness import until
from support.stored_files import flip_stored, holding
from support.wire import event

RUNS = 1_500
BATCH = 60
QUERIES = (
    "",
    "outcome:running",
    "host:fm2 duration:>5s",
    '"error 301" OR müller',
    "SO-10000777",
    "RUN-123",
    "notes.rows:>800 -script:*3",
)
# Parts of a script name and of notes that only one event has.
SECRETS = (b"Rumpelstilzchen", b"Dornroeschen")


def run(number, is_finished):
    start = f"2026-03-{1 + number // 50:02}T10:00"
    fields = {
        "script_name": f"Step {number % 7}",
        "host_name": f"fm{number % 3}",
        "start_time": f"{start}:00Z",
    }
    if is_finished:
        text = "Error 301" if number % 50 == 0 else "Müller" if number % 70 == 1 else "done"
        fields["stop_time"] = f"{start}:{number % 11:02}Z"
        fields["notes"] = [{"order": f"SO-{10_000_000 + number}", "rows": number}, text]
    return event(f"run-{number}", application=APPLICATION, **fields)


def post_runs(cluster):
    """Every tenth run never stops. The others stop one batch later, so links cross segments."""
    for first in range(0, RUNS + BATCH, BATCH):
        events = [run(n, False) for n in range(first, min(first + BATCH, RUNS))]
        events += [run(n, True) for n in range(max(first - BATCH, 0), first) if n % 10 != 9]
        cluster.append(events)


def answers(cluster):
    """For each query its figures, its search and its replay."""
    found = []
    for query in QUERIES:
        selection = {"application": APPLICATION, "q": query}
        grouping = {"by": ["script_name"], "every": "day", "value_buckets": True}
        counts = cluster.call("POST", "/api/v1/audit_events_fmp/counts", selection | grouping)["data"]
        paging = {"count": True, "page.size": 5}
        page = cluster.call("POST", "/api/v1/audit_events_fmp/index", selection | paging)["data"]
        assert page["count"] == counts["count"], query
        replayed = cluster.run("replay", "--query", query).stdout if query in QUERIES[3:5] else ""
        found.append((counts, page["results"], replayed))
    return found


def column_files(cluster):
    return sorted(cluster.files().glob("*.columns"))


def until_columns(cluster):
    until(
        lambda: all(row["columns"]["missing_segments"] == 0 for row in cluster.running_rows()),
        TIMEOUT,
        "every segment has its columns",
        0.1,
    )


@pytest.mark.cluster(**expiring(1))
def test_columns_give_the_answers_of_the_scan_and_are_rebuilt_after_damage(cluster):
    """Missing, damaged and half-written files change no answer."""
    cluster.start_all("--columns", "off", "--readers", "1")
    post_runs(cluster)
    expected = answers(cluster)
    assert [counts["count"] for counts, _, _ in expected[:2]] == [RUNS, RUNS // 10]
    assert 0 not in [counts["count"] for counts, _, _ in expected]
    assert column_files(cluster) == []
    assert "columns" not in cluster.view()[1]
    for readers in ("1", "2", "8"):
        cluster.start_all("--readers", readers)
        until_columns(cluster)
        with ThreadPoolExecutor() as clients:
            assert list(clients.map(answers, [cluster] * 2)) == [expected] * 2, readers
    originals = {path: path.read_bytes() for path in column_files(cluster)}
    assert len(originals) >= 6
    assert cluster.view()[1]["columns"]["bytes"] == sum(map(len, originals.values()))
    cluster.kill()
    cluster.offline("verify", cluster.data())
    cluster.offline("segment", "list", "--data", cluster.data())
    missing, cut, flipped, footer, *_ = originals
    unfinished = missing.rename(f"{missing}.new")
    cut.write_bytes(originals[cut][: len(originals[cut]) // 2])
    # In the codes of script names. Only a query that reads them can notice.
    flip_stored(flipped, 12)
    flip_stored(footer, len(originals[footer]) - 10)
    cluster.start_all("--query-memory-mib", "1", "--readers", "8")
    assert answers(cluster) == expected

    def is_rebuilt():
        assert answers(cluster) == expected
        return all(path.exists() and path.read_bytes() == data for path, data in originals.items())

    until(is_rebuilt, TIMEOUT, "the files are rebuilt", 0.2)
    assert not unfinished.exists()


@pytest.mark.cluster(**expiring(3))
def test_no_column_file_holds_erased_or_expired_content_and_a_backup_has_none(cluster):
    record(cluster, "secret", script_name=SECRETS[0].decode(), notes=[SECRETS[1].decode()])
    post_runs(cluster)
    cluster.until_equal()
    until_columns(cluster)
    for node in cluster.founders:
        for text in SECRETS:
            files = holding(cluster.files(node), text)
            assert any(name.endswith(".columns") for name in files), f"{text!r} is only in {files}"
    before = answers(cluster)
    cluster.run("erase", "secret", "--reason", "asked for", "--wait")
    assert holding(cluster.directory, *SECRETS) == []
    after = answers(cluster)
    assert after[0][0]["count"] == before[0][0]["count"] - 1
    until_columns(cluster)
    assert answers(cluster) == after
    cluster.run("backup", undated(cluster.directory / "backup"))
    assert list((cluster.directory / "backup").rglob("*.columns")) == []
    cluster.advance(10)
    expire(cluster, 5)
    assert holding(cluster.files(), b"SO-10000777") == []
