"""What each release stored opens whole, and what the previous one offered is still there.

Stores are checked after their first start, which raises old rules, after `upgrade finish`, and after a restart.
"""

import contextlib
import functools
import itertools
import json
import tempfile
from pathlib import Path

import pytest
from support import outputs, promises, sink_payloads
from support.cluster import TIMEOUT
from support.harness import until
from support.program import daybook
from support.releases import BY_VERSION, PREVIOUS, RELEASES
from support.removal_records import ACTION as REMOVAL_ACTION
from support.rotation import sample_marks
from support.stored_files import is_compressed, plain_bytes
from support.stores import APPLICATION, EMAIL, RecordedStore, read_rows
from support.tools import run_tool
from support.wire import ask, sensitive

STAGES = STARTED, FINISHED, RESTARTED = "started", "finished", "restarted"
SHOWN_DIFFERENCES = 5
# Hexadecimal digits of a hash in a tile.
HASH_DIGITS = 64
INDEX_FORMAT_OFFSET = 8


class ReleasedStore(RecordedStore):
    """A release's store, with the steps from one stage of the upgrade to the next."""

    def __init__(self, directory, release):
        super().__init__(directory, release.recording, flags=("--uncompressed-segments", "0"))
        self.recording = release.recording
        # The segments that the release backed up, unless they are too small to be compressed.
        paths = [self.files() / path.name for path in (directory / "backup").glob("*.segment")]
        self.archived = {path: plain_bytes(path) for path in paths if path.stat().st_size > 4_096}

    def recorded_json(self, name):
        return json.loads((self.recording / name).read_text(encoding="utf-8"))

    def recorded_output(self, name):
        return read_rows(self.recording / "outputs.json.xz")[0][name]

    def finish_upgrade(self):
        self.finished = self.run("upgrade", "finish", "--json").json
        # The restart then reads a state table in the format of the new rules.
        self.call("POST", "/v1/cluster/seal")

    def until_compressed(self):
        until(lambda: all(map(is_compressed, self.archived)), TIMEOUT, "all segments are compressed", 0.1)

    def until_columns(self):
        def is_done():
            return self.view()[1]["columns"]["missing_segments"] == 0

        until(is_done, TIMEOUT, "no segment lacks its columns", 0.1)

    def index_formats(self):
        while True:
            # A rewrite may remove a table that was just listed.
            with contextlib.suppress(FileNotFoundError):
                return {path.read_bytes()[INDEX_FORMAT_OFFSET] for path in self.files().glob("*.index")}

    def until_short_index(self):
        until(lambda: self.index_formats() == {2}, TIMEOUT, "all index tables are short", 0.1)

    def advance_to(self, stage):
        if stage != STARTED:
            self.finish_upgrade()
        if stage == RESTARTED:
            self.until_compressed()
            self.until_columns()
            self.until_short_index()
            self.flags = []
            self.restart()


@pytest.fixture(scope="module")
def served():
    """Returns a release's store at a stage. Tests share it, so they add only administrative events."""
    with contextlib.ExitStack() as stack:

        @functools.cache
        def at(release, stage):
            directory = Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="daybook-")))
            store = stack.enter_context(ReleasedStore(directory, release))
            store.advance_to(stage)
            return store

        yield at


@pytest.fixture
def store(request, served):
    found = served(*request.param)
    yield found
    # Shown with a failure.
    print(found.log()[-3000:])


@pytest.fixture
def unpacked(scratch, release):
    """A store of the test's own, which is not started."""
    with contextlib.closing(ReleasedStore(scratch / "store", release)) as store:
        yield store


def between(first, before=None):
    return RELEASES[RELEASES.index(BY_VERSION[first]) : before and RELEASES.index(BY_VERSION[before])]


def each_release(since="0.1.0"):
    cases = [pytest.param(release, id=release.version, marks=sample_marks(release)) for release in between(since)]
    return pytest.mark.parametrize("release", cases)


def each_store(*stages, since="0.1.0", before=None):
    """Runs a test on the stores of these releases, by default at every stage."""
    cases = [
        pytest.param((release, stage), id=f"{release.version}-{stage}", marks=sample_marks(release))
        for release in between(since, before)
        for stage in stages or STAGES
    ]
    return pytest.mark.parametrize("store", cases, indirect=True)


def assert_unchanged(recorded, now):
    __tracebackhide__ = True
    assert recorded, "nothing is recorded"
    found = list(itertools.islice(promises.differences(recorded, now), SHOWN_DIFFERENCES))
    assert not found, "\n".join(found)


def test_every_recorded_store_belongs_to_a_release():
    recordings = [release.recording for release in RELEASES]
    assert sorted(recordings[0].parent.iterdir()) == sorted(recordings)


@pytest.mark.long_only
def test_this_build_can_be_recorded_as_a_release(tmp_path):
    run_tool("tools/record-release", "--commit", "0000000", "--out", str(tmp_path))
    names = {path.name for path in (tmp_path / "released" / "0000000").iterdir()}
    assert names == {path.name for path in RELEASES[-1].recording.iterdir()}
    assert len(list(tmp_path.glob("protocol-*/frames"))) == 1


# Files


@each_release()
def test_the_data_directory_and_the_backup_verify(unpacked):
    for name in ("data", "backup"):
        daybook("verify", unpacked.directory / name)


@each_release(since="0.2.0")
def test_proofs_that_were_handed_out_verify(unpacked):
    for name in ("event.tlog-proof", "period.tar", "receipt.tar"):
        daybook("verify", unpacked.directory / name, "--key", unpacked.read("log.vkey"))


# Interfaces


def test_every_command_has_its_flags():
    def help_now(command):
        return daybook(*command.split(), "--help").stdout

    recorded = (PREVIOUS.recording / "help.txt").read_text(encoding="utf-8")
    assert list(promises.missing_flags(recorded, help_now)) == []


@each_store(STARTED, since=PREVIOUS.version)
def test_every_route_has_its_parameters_responses_and_members(store):
    now = ask(store.port, "GET", "/openapi.json").json
    assert list(promises.missing_operations(store.recorded_json("openapi.json"), now)) == []


# Contents


@each_store()
def test_replay_gives_every_row_as_it_was(store):
    recorded = read_rows(store.recording / "replay.ndjson.xz")
    assert_unchanged(recorded, store.run("replay", "--resource", "all").rows[: len(recorded)])


@each_store()
def test_search_finds_every_event(store):
    recorded = {row["unique_id"] for row in read_rows(store.recording / "search.ndjson.xz")}
    found = {row["unique_id"] for row in store.run("search", "--limit", "0", "--json").rows}
    assert sorted(recorded ^ found)[:SHOWN_DIFFERENCES] == []


@each_store()
def test_events_that_were_posted_before_are_duplicates(store):
    totals = store.run(
        "append", store.directory / "more.ndjson", "--date-order", "mdy", "--json", token=store.token
    ).json
    assert (totals["recorded"], totals["refused"]) == (0, 0)
    assert totals["duplicates"] + totals["erased"] == store.read("more.ndjson").count("\n") + 1


@each_store()
def test_the_hold_is_in_force(store):
    assert len(store.run("hold", "list", "--json").rows) == 1


@each_store()
def test_the_user_and_the_tokens_have_their_rights(store):
    login = {"email": EMAIL, "password": store.read("pw"), "application": APPLICATION}
    response = sensitive(store.port, "sessions/create", login)
    assert response.status == 200, response.body
    known = {"unique_id": read_rows(store.recording / "search.ndjson.xz")[0]["unique_id"]}
    reads = [("POST", f"/api/v1/audit_events_fmp/{action}", known) for action in ("read", "history")]
    reads += [("POST", "/api/v1/audit_events_fmp/index", {"page.size": 1}), ("GET", "/v1/events?until=1")]
    listings = [("POST", f"/api/v1/{resource}/index", {}) for resource in ("users", "roles", "tokens")]
    listings.append(("GET", "/v1/cluster/members"))
    # The user of 0.1.0 also has the role `administrator`, which then covered the cluster.
    session = (response.json["data"]["token"], store.recording == BY_VERSION["0.1.0"].recording)
    for token, administers in (session, (store.token, False), (store.admin_token, True)):
        allowed = [request for request in reads + listings if store.ask(*request, token=token).status == 200]
        assert allowed == (reads + listings if administers else reads)


@each_store(since="0.2.0")
def test_subscriptions_and_sinks_have_their_positions(store):
    state = store.recorded_json("state.json")
    assert_unchanged({kind: state[kind] for kind in ("subscriptions", "sinks")}, outputs.positions(store))


@each_store(since="0.2.0")
def test_the_alert_rules_are_in_force(store):
    assert store.read("rules") in store.run("alert", "show").stdout


@each_store(since="0.2.0")
def test_the_log_has_its_key_and_its_tree(store):
    assert store.read("log.vkey") in outputs.download(store, "/tlog/vkey").body.decode()
    tile = store.recorded_json("state.json")["tile"]
    assert outputs.tile(store, len(tile) // HASH_DIGITS) == tile


@each_store(since="0.3.0")
def test_monitors_incidents_and_holds_are_listed_as_they_were(store):
    listed = store.recorded_json("state.json")["listed"]
    # These depend on the time of the test. Runs that were missed since then open further incidents.
    (monitors,) = listed["monitor list"]
    del monitors["evaluated"]
    for monitor in monitors["monitors"]:
        if monitor.pop("next_due", None):
            del monitor["open_incidents"]
    now = {command: outputs.listing(store, command) for command in listed}
    now["incidents"] = now["incidents"][-len(listed["incidents"]) :]
    assert_unchanged(listed, now)


@each_store(since="0.3.0")
def test_queries_find_as_many_events(store):
    counts = store.recorded_json("state.json")["counts"]
    assert_unchanged(counts, {query: outputs.count(store, query) for query in counts})


@each_store(since="0.3.0")
def test_the_case_hold_and_the_retention_setting_are_in_force(store):
    assert "4711" in store.run("hold", "list", "--cases").stdout
    assert "36500" in store.run("retention", "show").stdout.replace(",", "")


@each_release(since="0.3.0")
def test_a_spooled_run_is_sent(unpacked):
    unpacked.start_all()
    assert outputs.count(unpacked, "script:Spooled") == 0
    unpacked.run("run", "--flush", "--adopt", "--spool", unpacked.directory / "spool", token=unpacked.token)
    assert outputs.count(unpacked, "script:Spooled") == 1


@each_store(since="0.4.0")
def test_an_imported_table_is_recognized(store):
    flags = store.recorded_json("state.json")["import"]
    totals = store.run("append", store.directory / "jobs.csv", *flags, "--json", token=store.token).json
    assert (totals["recorded"], totals["duplicates"]) == (0, store.read("jobs.csv").count("\n"))


@each_store(since="0.4.0")
def test_the_target_and_the_provider_are_kept(store):
    assert "phone" in store.run("target", "list").stdout
    assert "127.0.0.1" in store.run("sso", "show", "--json").stdout


@each_release(since="0.4.0")
def test_a_ping_key_works_after_the_upgrade(unpacked):
    unpacked.start_all()
    unpacked.finish_upgrade()
    assert ask(unpacked.port, "GET", f"/ping/{unpacked.read('ping.key')}/mirror").body == b"OK"


@each_store(since="0.5.0")
def test_removal_rows_and_a_past_moment_are_as_they_were(store):
    state = store.recorded_json("state.json")
    # The recording of 0.5.0 does not name its sequence.
    assert_unchanged(state["history"], outputs.history(store, state.get("history_sequence", 4000)))


@each_store(since="0.5.0")
def test_a_late_start_leaves_its_stop_current(store):
    [row] = store.run("search", "--query", "script:Late", "--json").rows
    assert row["stop_time"]


@each_store(since="0.5.0")
def test_the_mail_server_is_kept(store):
    assert "127.0.0.1" in store.run("mail", "show", "--json").stdout


@each_store(since="0.6.0")
def test_a_cluster_auditors_remembered_session_reads_events(store):
    assert len(store.run("search", "--limit", "1", "--json", token=store.read("remembered.token")).rows) == 1


# Outputs


@each_store(since="0.2.0")
def test_search_cursors_lead_to_the_same_pages(store):
    searches = store.recorded_output("cursors")
    pages = [outputs.page(store, search["arguments"], search["cursor"]) for search in searches]
    assert_unchanged([search["page"] for search in searches], pages)


@each_store(since="0.2.0")
def test_csv_exports_have_their_columns_and_cells(store):
    assert_unchanged(store.recorded_output("tables"), outputs.tables(store))


@each_store(since="0.2.0")
def test_server_sent_events_and_cloudevents_have_their_ids_and_members(store):
    assert_unchanged(store.recorded_output("streams"), outputs.streams(store))


@each_store(since="0.2.0")
def test_sinks_of_every_kind_send_the_same_payloads(store):
    recorded, sent = store.recorded_output("sinks"), sink_payloads.capture(store)
    # Releases up to 0.3.0 called a failed run "finished", with the severity INFO.
    for old, new in zip(recorded["otlp"], sent["otlp"], strict=True):
        if new["attributes"].get("daybook.outcome") == "failed":
            assert (new["fields"]["2"], bytes.fromhex(new["fields"]["3"])) == ("11", b"ERROR")
            assert b": failed" in bytes.fromhex(new["fields"]["5"])
            new["fields"] |= {number: old["fields"][number] for number in "235"}
    assert_unchanged(recorded, sent)


# The upgrade


@each_store(STARTED, before="0.7.0")
def test_compactions_from_before_the_raise_are_listed_without_figures(store):
    runs = store.run("compaction", "list", "--json").json["runs"]
    assert runs and {run["revisions_removed"] for run in runs} == {None}


@each_store(FINISHED)
def test_the_log_has_the_newest_rules(store):
    assert store.finished["rules"] == daybook("version", "--json").json["rules"]


@each_store(STARTED)
def test_the_segments_are_compressed_and_hold_the_same_bytes(store):
    assert len(store.archived) > 1
    store.until_compressed()
    assert [path.name for path, before in store.archived.items() if plain_bytes(path) != before] == []


@each_store(STARTED)
def test_the_segments_get_their_columns(store):
    store.until_columns()
    lacking = [path for path in store.archived if not list(path.parent.glob(f"{path.name[:20]}.*.columns"))]
    assert lacking == []


@each_store(RESTARTED)
def test_the_upgraded_data_directory_verifies(store):
    store.stop()
    try:
        daybook("verify", store.data())
    finally:
        store.start_all()


@each_release()
def test_a_cluster_from_the_backup_has_the_rows_of_the_backup(unpacked):
    unpacked.data().rename(unpacked.directory / "lost")
    flags = ("--data", unpacked.data(), "--keep-tokens", "--json")
    restored = daybook("restore", unpacked.directory / "backup", *flags)
    is_first = unpacked.recording == RELEASES[0].recording
    assert ("The permissions of release 0.1.0" in restored.output) == is_first
    end = restored.json["parent_size"]
    unpacked.start_all()
    rows = unpacked.run("replay", "--resource", "all", token=unpacked.read("data/admin-token")).rows
    # The backup may be older than the recorded replay. Removal records are written after the start.
    rows = [row for row in rows if row["sequence"] < end or row.get("action") != REMOVAL_ACTION]
    assert rows[-1].get("action") == "cluster-restored"
    recorded = read_rows(unpacked.recording / "replay.ndjson.xz")
    assert_unchanged([row for row in recorded if row["sequence"] < end], rows[:-1])
