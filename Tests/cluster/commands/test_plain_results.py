"""Exports have the newest events, and `export`, `verify`, `erase`, `run` and `append` say what they did."""

import io
import json
import tarfile

import pytest
from support.dated_backups import undated
from support.screen import run_on_terminal
from support.wire import event, json_lines

MARCH = ("--since", "2026-03-01", "--before", "2026-04-01")


def append(box, *events):
    (box.root / "events.ndjson").write_bytes(json_lines(events))
    return box.run("append", box.root / "events.ndjson", "--application", "planox2")


def tar_events(content):
    with tarfile.open(fileobj=io.BytesIO(content)) as tar:
        return json.load(tar.extractfile("manifest.json"))["events"]


def test_a_tar_waits_for_events_that_are_not_signed_yet(box):
    with box.start("serve", "--data", box.fresh("data"), "--checkpoint-every-s", "4"):
        box.run("export", "-o", box.root / "empty.tar").expect(0, "the export has no events")
        for count in (1, 2):
            append(box, event(f"run-{count}", start_time="2026-03-05T10:00:00Z")).expect(0)
            path = box.root / f"{count}.tar"
            done = box.run("export", *MARCH, "-o", path).expect(0, f".tar: {count} event")
            assert tar_events(path.read_bytes()) == count and "warning" not in done.output
        append(box, event("last")).expect(0)
        box.run("export", "--complete", "-o", box.root / "all.tar").expect(0)
        assert b'"unique_id":"last"' in (box.root / "all.tar").read_bytes()


@pytest.mark.cluster(flags=("--checkpoint-every-s", "3600"))
def test_a_tar_says_that_it_lacks_events_unless_it_waits_which_has_them_signed(start_cluster):
    server = start_cluster(serve=True)
    path = "/v1/export?format=tar"
    signed = server.ask("GET", path, headers=[("Prefer", "wait=30")])
    assert signed.status == 200 and signed.header("daybook-unsigned") is None
    server.append([event("late", application="planox2")])
    response = server.ask("GET", path)
    assert response.header("daybook-unsigned") == "true" and tar_events(response.body) == 0
    unaffected = server.ask("GET", f"{path}&q=script:other")
    assert unaffected.status == 200 and unaffected.header("daybook-unsigned") is None
    # Checkpoints are a second apart, so this wait may or may not run out.
    response = server.ask("GET", path, headers=[("Prefer", "wait=1")])
    assert (response.header("daybook-unsigned"), tar_events(response.body)) in (("true", 0), (None, 1))
    response = server.ask("GET", path, headers=[("Prefer", "wait=30")])
    assert response.header("daybook-unsigned") is None and tar_events(response.body) == 1


@pytest.fixture(scope="class")
def filled(box):
    with box.serving(box.fresh("data")):
        notes = (["Acme GmbH"], ["paid"])
        runs = [event("order", start_time="2026-03-05T10:00:00Z", notes=n) for n in notes]
        # An export of March has a gap, however far the newest checkpoint reaches.
        append(box, runs[0], event("november"), runs[1]).expect(0)
        yield


@pytest.mark.usefixtures("filled")
class TestWords:
    def test_an_empty_export_gives_a_hint(self, box):
        box.run("export", "--query", "absent", "-o", box.root / "a.csv").expect(0, "has no events")
        period = ("--recorded-since", "2026-03-01", "--recorded-until", "2026-04-01")
        done = box.run("export", "--complete", *period, "-o", box.root / "a.tar").expect(0, "0 events")
        assert "on the day of its import" in done.output

    def test_verify_speaks_in_sentences_only_on_a_terminal(self, box):
        path = box.root / "march.tar"
        box.run("export", *MARCH, "-o", path).expect(0)
        box.run("verify", path).expect(2, "curl -H")
        box.run("backup", undated(box.root / "backup")).expect(0)
        words = ("verify", path, "--key", (box.root / "backup/log.vkey").read_text().strip())
        box.run(*words).expect(0, "2 events proven from sequence")
        shown = run_on_terminal(box, *words).expect(0, "The file has 2 events, unchanged")
        assert "does not prove that none is missing" in " ".join(shown.output.split())

    def test_notes_of_another_shape_get_an_example(self, box):
        append(box, event("shape", notes={"a": 1})).expect(1, '"notes": ["text", {"error": 301}]')

    def test_run_says_when_output_is_recorded_and_where_a_record_waits(self, box):
        box.run("run", "--help").expect(0, "unless it goes to a terminal")
        job = ("run", "--script", "Echo", "--spool", box.root / "spool", "--application", "planox2")
        run_on_terminal(box, *job, "--", "echo", "on-screen").expect(0)
        box.run(*job, "--", "echo", "in-pipe").expect(0)
        rows = box.run("search", "--query", "script:Echo", "--json").expect(0).stdout
        assert "in-pipe" in rows and "on-screen" not in rows
        unused = f"http://127.0.0.1:{box.port + 2}"
        box.run(*job, "--to", unused, "--", "true").expect(0, f"by `daybook run --flush --spool {job[4]}`")

    def test_erase_stops_on_a_terminal_before_a_reason_keeps_the_text(self, box):
        box.run("erase", "Acme GmbH").expect(2, "daybook erase --search 'Acme GmbH' --dry-run")
        words = ("erase", "--search", "Acme GmbH", "--at-most", "1")
        run_on_terminal(box, *words, "--reason", "for Acme GmbH").expect(1, "nothing was erased")
        run_on_terminal(box, *words, "--dry-run").expect(0, "1 event would be erased")
        run_on_terminal(box, *words, "--reason", "request 12").expect(0, "erased 1 event: 2 revisions")
