"""Replays with `fields` and counts without percentiles, compared with the whole responses."""

import contextlib
import json

import pytest
from support.wire import Connection, bearer, event, request_bytes

COUNTS = "/api/v1/audit_events_fmp/counts"
GROUPED = {"by": ["script_name", "host_name"], "every": "day", "value_buckets": True}
# These notes have the members that a gateway looks for in rows.
NOTES = [{"outcome": "failed", "sequence": 7, "application": "planox2", "written_by": "0" * 16}]
STOP = {"stop_time": "2026-11-24T03:12:00Z", "notes": NOTES, "updated_in": "client"}
POSTED = {"unique_id", "script_name", "host_name", "file_name", "start_time", "application", *STOP}


def post(server, *names: str, **members) -> None:
    server.append([event(name, application="planox2", **members) for name in names])


def reduced(row: dict, names: set[str]) -> dict:
    if "script_name" not in row:
        return {name: value for name, value in row.items() if name != "written_by_name" or name in names}
    kept = {"sequence", "current", *names, *(POSTED if "posted" in names else ())}
    if "written_by_name" in names:
        kept |= {"application", "written_by"}
    return {name: value for name, value in row.items() if name in kept}


def assert_only_percentiles_go(server) -> None:
    def without(members: dict) -> dict:
        return {name: value for name, value in members.items() if name not in ("median_seconds", "p95_seconds")}

    for grouping in (GROUPED, {"by": "script_name"}, {"every": "hour"}):
        whole = server.ask("POST", COUNTS, grouping).body
        found = server.ask("POST", COUNTS, grouping | {"percentiles": False}).json
        assert b"p95_seconds" in whole and found["data"] == json.loads(whole, object_hook=without)["data"]


class TestReduced:
    @pytest.fixture(scope="class", autouse=True)
    @classmethod
    def prepared(cls, server):
        post(server, "compacted", "erased", "running")
        post(server, "compacted", "late", **STOP)
        server.run("erase", "erased", "--reason", "request", "--wait")
        server.run("compact", "--wait")
        post(server, "late")

    @pytest.mark.parametrize(("query", "kind"), [("removals=true", "removal"), ("resource=all", "action")])
    def test_each_member_comes_alone_and_other_rows_stay_whole(self, server, query, kind):
        query += f"&include_removed=true&until={server.replay('newest=1')[0]['sequence'] + 1}"
        whole = server.replay(query)
        assert {kind, "erased", "compacted", "current", "written_by_name"} <= {name for row in whole for name in row}
        names = {name for row in whole if "script_name" in row for name in row}
        for choice in (names, {"posted", "outcome"}, *({name} for name in names)):
            assert server.replay(f"{query}&fields={','.join(choice)}") == [reduced(row, choice) for row in whole]

    def test_server_sent_cloud_events_resume_with_any_fields(self, server):
        *_, before, stop, late = (str(row["sequence"]) for row in server.replay(""))
        headers = [("Accept", "text/event-stream"), ("Last-Event-ID", before)]
        for name in ("sequence", "notes"):
            text = server.ask("GET", f"/v1/events?format=cloudevents&fields={name}", headers=headers).body.decode()
            lines = [line.partition(": ")[2] for line in text.splitlines() if line]
            assert lines[::2] == [json.loads(line)["id"] for line in lines[1::2]] == [stop, late]

    def test_followers_with_one_filter_each_get_their_own_fields(self, server):
        with contextlib.ExitStack() as stack:
            streams = {}
            for choice in ("&fields=posted", "", "&fields=leaf_hash", "&fields=sequence"):
                stream = streams[choice] = stack.enter_context(contextlib.closing(Connection(server.port)))
                target = f"/v1/events?newest=0&follow=true{choice}"
                stream.send(request_bytes("GET", target, headers=bearer(server.admin_token)))
                assert stream.head()[0] == 200
            for name in ("first", "second"):
                post(server, name, **STOP)
                for choice, stream in streams.items():
                    assert [json.loads(stream.chunk())] == server.replay(f"newest=1{choice}")

    def test_the_command_selects_by_members_that_it_does_not_print(self, server):
        rows = server.run("replay", "--fields", "revision, unique_id", "--query", "outcome:failed").rows
        assert rows and rows == [reduced(row, {"unique_id", "revision"}) for row in server.replay("outcome=failed")]

    def test_wrong_names_are_refused_with_the_known_ones(self, server):
        for names in ("", "posted,", "hash"):
            response = server.ask("GET", f"/v1/events?fields={names}")
            assert response.status == 400 and b"leaf_hash" in response.body, names
            assert "leaf_hash" in server.run("replay", "--fields", names, code=2).stderr
        for other in ("purpose=erasure", "resource=administration"):
            assert server.ask("GET", f"/v1/events?fields=posted&{other}").json["errors"][0]["attr"] == "fields"

    def test_a_count_leaves_out_percentiles_unless_it_sorts_by_them(self, server):
        assert_only_percentiles_go(server)
        response = server.ask("POST", COUNTS, {"percentiles": False, "sort.by": "p95"})
        assert (response.status, response.json["errors"][0]["attr"]) == (400, "percentiles")
        assert server.run("report", "days", "--no-percentiles").stdout.split()[-2:] == ["-", "-"]
