"""Searches, counts and exports as of a past moment, and searches of all revisions."""

import json
from urllib.parse import urlencode

import pytest
from support.wire import event

INDEX = "/api/v1/audit_events_fmp/index"
COUNTS = "/api/v1/audit_events_fmp/counts"
FAILED = ("--query", "outcome:failed")


def ended(name, outcome, second, order=1):
    times = {"start_time": f"2024-02-29T03:00:0{second}Z", "stop_time": "2024-02-29T04:00:00Z"}
    return event(name, application="planox2", notes=[{"outcome": outcome, "order": order}], **times)


def pages(server, body):
    """The sequences that a search finds, in pages of two."""
    found, cursor = [], {}
    while True:
        data = server.call("POST", INDEX, {"page.size": 2, "count": True} | body | cursor)["data"]
        found += [row["sequence"] for row in data["results"]]
        if "next" not in data:
            assert data["count"] == len(found)
            return found
        cursor = {"page.after": data["next"]}


@pytest.fixture(scope="class")
def server(start_cluster):
    server = start_cluster(serve=True)
    server.append([ended("a", "failed", 3, order=48213), ended("gone", "failed", 4), ended("b", "failed", 1)])
    server.append([ended("c", "ok", 2), ended("a", "ok", 3)])
    server.seal()
    server.append([ended("b", "ok", 1), ended("d", "failed", 0), ended("c", "failed", 2)])
    server.call("POST", "/v1/erasures", {"unique_id": "gone", "reason": "test"})
    yield server
    server.assert_healthy()


@pytest.fixture(scope="class")
def rows(server):
    return [row for row in server.replay() if not row.get("erased")]


class TestPastMoments:
    @pytest.mark.parametrize("member", ["sequence", "recorded_at"])
    def test_every_moment_shows_the_revisions_of_then_without_the_erased_event(self, server, rows, member):
        for index, last in enumerate(rows):
            then = {row["unique_id"]: row for row in rows[: index + 1]}.values()
            moment = {"as_of": last[member]}
            for sort in ("sequence", "start_time"):
                wanted = [sequence for _, sequence in sorted((row[sort], row["sequence"]) for row in then)]
                assert pages(server, moment | {"sort.by": sort}) == wanted
                assert pages(server, moment | {"sort.by": sort, "sort.order": "desc"}) == wanted[::-1]
                second = server.call("POST", INDEX, moment | {"sort.by": sort, "page": {"size": 1, "number": 2}})
                assert [row["sequence"] for row in second["data"]["results"]] == wanted[1:2]
            counts = server.call("POST", COUNTS, moment)["data"]
            failed = sum(row["outcome"] == "failed" for row in then)
            assert (counts["count"], counts["failed"], counts["as_of"]) == (len(then), failed, last["sequence"])
            export = server.ask("GET", "/v1/export?format=ndjson&revisions=newest&" + urlencode(moment))
            assert [row["sequence"] for row in export.lines[:-1]] == sorted(wanted)
            assert export.header("Daybook-As-Of") == str(last["sequence"])

    def test_any_revision_matches_but_no_erased_one(self, server, rows):
        every, sequences = {"revisions": "any"}, [row["sequence"] for row in rows]
        assert pages(server, every) == sequences
        assert sorted(pages(server, every | {"sort.by": "start_time"})) == sequences
        assert pages(server, every | {"as_of": sequences[3]}) == sequences[:4]
        assert pages(server, every | {"filters": ["unique_id:gone"]}) == []
        assert "--revisions any" in server.run("search", "48213").stderr
        for flags in (["--count"], ["--json"], ["-q", "outcome:running"], ["--filter", "running"]):
            assert "--revisions" not in server.run("search", "48213", *flags).stderr
        assert server.run("search", "48213", "--revisions", "any", "--json").json["revision"] == 1

    def test_a_cursor_belongs_to_its_moment_and_its_revisions(self, server, rows):
        for past in ({"as_of": rows[3]["sequence"]}, {"revisions": "any"}):
            cursor = {"page.after": server.call("POST", INDEX, past | {"page.size": 1})["data"]["next"]}
            for other in ({}, {"as_of": rows[4]["sequence"]}):
                assert server.ask("POST", INDEX, other | cursor).json["errors"][0]["attr"] == "page.after"

    @pytest.mark.parametrize("moment", ["2025", "9" * 30, "2999-01-01", "9999-12-31", "soon", "2024-13", -1])
    def test_a_moment_that_has_not_been_is_refused(self, server, moment):
        responses = [server.ask("POST", route, {"as_of": moment}) for route in (INDEX, COUNTS)]
        for response in (*responses, server.ask("GET", f"/v1/export?as_of={moment}")):
            assert (response.status, response.json["errors"][0]["attr"]) == (400, "as_of")

    def test_a_day_or_month_that_has_begun_includes_everything_so_far(self, server, rows):
        for moment in ("now", "today", rows[-1]["recorded_at"][:10], rows[-1]["recorded_at"][:7]):
            assert pages(server, {"as_of": moment}) == pages(server, {})

    def test_imported_history_is_absent_before_its_import(self, server):
        data = server.call("POST", COUNTS, {"as_of": "30d"})["data"]
        assert (data["count"], data["as_of"]) == (0, None)
        for command in ("search", "report", "export"):
            assert "use --before" in server.run(command, "--as-of", "2024-03").stderr

    def test_commands_answer_what_had_failed(self, server, rows):
        past = (*FAILED, "--as-of", rows[3]["recorded_at"])
        assert server.run("search", "--count", *past).stdout == "1\n"
        assert server.run("report", "--json", *past).json["data"]["count"] == 1
        lines = server.run("export", "--format", "ndjson", "--revisions", "newest", *past).stdout.splitlines()
        assert [json.loads(line)["unique_id"] for line in lines[:-1]] == ["b"]
        assert "count from now" in server.run("search", "--since", "7d", *past).stderr
        assert server.ask("GET", "/v1/export?format=tar&as_of=1").status == 400

    def test_a_limit_on_the_time_of_recording_gets_a_hint(self, server, rows):
        time = rows[3]["recorded_at"]
        assert "--as-of" in server.run("search", "--filter", f"recorded_until:{time}").stderr
        assert "--as-of" in server.run("report", "--query", f"recorded:<{time}").stderr
        assert "--as-of" not in server.run("report", "--query", f"recorded:>{time}").stderr

    def test_the_past_needs_the_permission_for_histories(self, server):
        rights = {"application": "planox2", "name": "finder", "permissions": ["audit_events_fmp/index"]}
        token = server.call("POST", "/api/v1/tokens/create", rights)["data"]["token"]
        server.call("POST", INDEX, {"revisions": "newest"}, token=token)
        for route, body in ((INDEX, {"as_of": 1}), (COUNTS, {"as_of": 1}), (INDEX, {"revisions": "any"})):
            assert server.ask("POST", route, body, token).status == 403

    def test_a_read_of_the_past_is_recorded_once(self, server):
        server.call("POST", "/v1/cluster/settings", {"record_reads": True})
        server.call("POST", COUNTS, {"as_of": "17s"})
        reads = [row for row in server.replay("resource=administration") if '"17s"' in json.dumps(row)]
        assert [row["action"] for row in reads] == ["audit_events_fmp/index"]
