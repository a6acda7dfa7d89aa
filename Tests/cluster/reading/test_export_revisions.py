"""Exports have the revisions that were asked for, and count those that were removed."""

import csv
import io
import json
from urllib.parse import urlencode

import pytest
from support.cutting_proxy import cutting_proxy
from support.wire import Connection, bearer, event, request_bytes

STOP = "2026-11-24T04:00:00Z"
NOTHING = {"compacted": 0, "erased": 0}


def post(server, names, **more):
    server.append([event(name, application="planox2", **more) for name in names])


def compact(server):
    server.run("compact", "--policy", "latest", "--wait")


def export(server, token=None, **parameters):
    """The rows, and `left_out` of the last line."""
    response = server.ask("GET", f"/v1/export?format=ndjson&{urlencode(parameters)}", token=token)
    assert response.status == 200, f"{parameters}: {response.body[:200]!r}"
    *rows, last = response.lines
    assert last["export"]["rows"] == len(rows)
    return rows, last["export"]["left_out"]


def names(rows):
    """Such as `a2` for revision 2 of `a`, and `(a2)` if it is compacted."""
    labels = [f"{row['unique_id']}{row['revision']}" if "unique_id" in row else "erased" for row in rows]
    return [f"({label})" if "compacted" in row else label for label, row in zip(labels, rows, strict=True)]


class TestRevisions:
    @pytest.fixture(scope="class", autouse=True)
    @classmethod
    def period_end(cls, server):
        """The end of a period in which a, b and c began."""
        post(server, ["a", "b", "c"])
        post(server, ["a"], stop_time=STOP)
        post(server, ["b"], notes=["Error 301"])
        post(server, ["c"], stop_time=STOP)
        return export(server)[0][-1]["recorded_at"]

    def test_history_has_all_revisions_of_the_events_whose_newest_one_matches(self, server, period_end):
        for parameters, expected in (
            ({"running": "true"}, ["a1", "b1", "c1", "b2"]),
            ({"running": "true", "revisions": "newest"}, ["b2"]),
            ({"running": "true", "revisions": "history"}, ["b1", "b2"]),
            ({"search.term": "Error 301", "revisions": "history"}, ["b1", "b2"]),
            ({"unique_id": "a", "revisions": "history"}, ["a1", "a2"]),
            ({"recorded_since": period_end, "revisions": "history"}, ["c1", "c2"]),
            ({"revisions": "history"}, ["a1", "b1", "c1", "a2", "b2", "c2"]),
        ):
            rows, left_out = export(server, **parameters)
            assert (names(rows), left_out) == (expected, NOTHING), parameters

    def test_the_newest_revision_is_that_at_the_end_of_the_period(self, server, period_end):
        rows, _ = export(server, recorded_until=period_end, revisions="newest")
        assert names(rows) == ["c1", "a2", "b2"]
        rows, _ = export(server, recorded_until=period_end, revisions="history", running="true")
        assert names(rows) == ["b1", "c1", "b2"]

    def test_an_id_that_is_the_name_of_an_action_replaces_no_administrative_event(self, server):
        before, _ = export(server, resource="administration")
        post(server, ["events/export"], host_name="namesake")
        rows, _ = export(server, resource="administration", revisions="newest")
        assert rows[: len(before)] == before

    def test_the_command_takes_no_finished_run_for_a_running_one(self, server):
        def exported(*flags):
            words = ("export", "--format", "ndjson", "--no-closing-row", "--filter", "host_name:fms-01")
            return names(server.run(*words, *flags).rows)

        assert exported("--filter", "running") == ["b1", "b2"]
        # The error in its notes has failed b.
        assert exported("--filter", "outcome:running") == exported("-q", "outcome:running") == []
        assert exported("-q", "outcome:(ok OR running)") == exported(
            "-q", "outcome:ok", "--revisions", "history"
        )
        assert exported("-q", "NOT outcome:running") == exported(
            "-q", "NOT outcome:running", "--revisions", "all"
        )
        assert exported("--filter", "running", "--revisions", "all") == ["a1", "b1", "c1", "b2"]

    def test_compacted_revisions_are_counted_or_have_rows(self, server, period_end):
        compact(server)
        period = {"recorded_until": period_end}
        for parameters, expected, compacted in (
            (period, ["a2", "b2"], 3),
            ({**period, "include_removed": "true"}, ["(a1)", "(b1)", "(c1)", "a2", "b2"], 0),
            ({**period, "revisions": "newest"}, ["a2", "b2"], 1),
            ({**period, "revisions": "newest", "include_removed": "true"}, ["(c1)", "a2", "b2"], 0),
            ({**period, "revisions": "history", "finished": "true"}, ["(a1)", "a2"], 1),
            ({"revisions": "newest", "host_name": "fms-01"}, ["a2", "b2", "c2"], 0),
            ({"host_name": "nowhere"}, [], 3),
            ({"unique_id": "a"}, ["a2"], 1),
        ):
            rows, left_out = export(server, **parameters)
            assert (names(rows), left_out["compacted"]) == (expected, compacted), parameters

    def test_a_table_names_compacted_revisions_in_its_last_line_or_in_a_column(self, server, period_end):
        done = server.run("export", "--recorded-until", period_end)
        assert "INCOMPLETE" in done.stderr
        assert "3 compacted, 0 erased" in done.stdout.splitlines()[-1]
        done = server.run("export", "--recorded-until", period_end, "--include-removed")
        *rows, last = csv.DictReader(io.StringIO(done.stdout))
        assert [row["removed"] for row in rows] == ["compacted"] * 3 + [""] * 2
        assert "INCOMPLETE" not in str(last) + done.stderr

    def test_a_replay_has_compacted_revisions_only_if_it_asks_for_them(self, server):
        assert names(server.replay("unique_id=a")) == ["a2"]
        lines = server.replay("unique_id=a&newest=2&include_removed=true&format=cloudevents")
        assert [line["type"].split(".")[3] for line in lines] == ["compacted", "recorded"]

    def test_erased_revisions_are_counted_or_have_rows_before_and_after_their_bytes_are_gone(self, server):
        for flags in ((), ("--wait",)):
            server.run("erase", "b", "--reason", "asked for", *flags)
            for parameters, erased_rows, counted in (
                ({}, 2, 0),
                ({"host_name": "fms-01"}, 0, 2),
                ({"revisions": "newest"}, 0, 2),
                ({"revisions": "history"}, 0, 2),
                ({"revisions": "history", "include_removed": "true"}, 2, 0),
            ):
                rows, left_out = export(server, **parameters)
                assert (names(rows).count("erased"), left_out["erased"]) == (erased_rows, counted), parameters
                assert "b" not in [row.get("unique_id") for row in rows], parameters

    def test_a_table_of_administrative_events_marks_removed_rows_if_asked_for_them(self, server):
        table = server.run("export", "--resource", "administration", "--include-removed").stdout
        *rows, _ = csv.DictReader(io.StringIO(table))
        assert [row.get("removed") for row in rows if not row["action"]] == ["erased"] * 2
        assert {row["removed"] for row in rows if row["action"]} == {""}
        table = server.run("export", "--resource", "administration").stdout
        assert table.splitlines()[0].endswith(",leaf_hash")

    def test_another_application_learns_nothing_of_removed_revisions(self, server):
        flags = ("--application", "planoorder", "--reach", "own", "--json")
        token = server.run("token", "create", *flags).json["token"]
        end = server.ask("GET", "/v1/export?format=ndjson", token=token).lines[-1]["export"]
        assert end["erasures_counted"] is False
        for revisions in ("all", "newest", "history"):
            for more in ({}, {"include_removed": "true"}):
                assert export(server, token, revisions=revisions, **more) == ([], NOTHING), revisions

    @pytest.fixture(scope="class")
    @classmethod
    def many_events(cls, server):
        events = [f"many-{number}" for number in range(700)]
        post(server, events, host_name="many")
        post(server, events[::3], host_name="many", stop_time=STOP)

    @pytest.mark.usefixtures("many_events")
    @pytest.mark.parametrize("revisions", ["all", "newest", "history"])
    def test_an_interrupted_export_has_the_same_rows_and_counts(self, server, revisions):
        rows, left_out = export(server, host_name="many", revisions=revisions)
        assert len(rows) == (700 if revisions == "newest" else 934)
        assert left_out["erased"] > 0, "nothing is removed before the first row"
        arguments = ("--format", "ndjson", "--filter", "host_name:many", "--revisions", revisions)
        with cutting_proxy(server.port, 120_000) as (port, requests):
            *found, last = server.run("export", *arguments, "--to", f"http://127.0.0.1:{port}").rows
        assert len(requests) > 2
        assert (found, last["export"]["left_out"]) == (rows, left_out)


def test_an_export_counts_what_is_compacted_while_it_runs(server):
    # Far more than the sockets and the gateway buffer, so that the export waits for its reader.
    events = [f"long-{number}" for number in range(600)]
    for start in range(0, len(events), 100):
        post(server, events[start : start + 100], host_name="long", notes=["x" * 30_000])
    with Connection(server.port) as reader:
        target = "/v1/export?format=ndjson&revisions=newest&host_name=long"
        reader.send(request_bytes("GET", target, headers=bearer(server.admin_token)))
        assert reader.head()[0] == 200
        post(server, events[-10:], host_name="long", stop_time=STOP)
        compact(server)
        totals = json.loads(b"".join(iter(reader.chunk, b"")).splitlines()[-1])["export"]
    assert (totals["rows"], totals["left_out"]["compacted"]) == (590, 10)


def test_an_event_with_more_revisions_than_a_slice_lists_has_each_of_them_once(server):
    count = 8_300
    server.append([event("busy", application="planox2", host_name="busy", notes=[n]) for n in range(count)])
    rows, _ = export(server, host_name="busy", revisions="history")
    assert [row["revision"] for row in rows] == list(range(1, count + 1))
