"""Selecting the revisions that one token wrote, and noticing a revoked token that is still tried."""

import pytest
from support.harness import until
from support.wire import event

SEARCH, COUNTS = "/api/v1/audit_events_fmp/index", "/api/v1/audit_events_fmp/counts"


@pytest.fixture(scope="class")
def tokens(server):
    """Three tokens of one name."""
    wanted = {"application": "planox2", "name": "fm1"}
    return [server.call("POST", "/api/v1/tokens/create", wanted)["data"] for _ in range(3)]


def sequences(rows):
    return sorted(row["sequence"] for row in rows if "sequence" in row)


def check_reads(server, writer):
    log = server.replay()
    written = sequences(row for row in log if row["written_by"] == writer)
    newest = {row["unique_id"]: row["sequence"] for row in log}
    current = sorted(set(written) & set(newest.values()))
    assert sequences(server.replay(f"written_by={writer}")) == written
    for revisions, expected in (("any", written), ("newest", current)):
        body = {"written_by": writer, "revisions": revisions, "page.size": 1000, "count": True}
        found = server.call("POST", SEARCH, body)["data"]
        assert (sequences(found["results"]), found["count"]) == (expected, len(expected))
    assert server.call("POST", COUNTS, {"written_by": writer})["data"]["count"] == len(current)


class TestWrittenBy:
    def test_a_scan_and_the_columns_agree_with_the_log(self, server, tokens, rng):
        for segment, writers in enumerate((tokens[:2], tokens[1:]), 1):
            for batch in range(6):
                events = [event(f"run-{n}", notes=[f"{segment} {batch}"]) for n in rng.sample(range(60), 10)]
                server.append(events, writers[batch % 2]["token"])
            for token in tokens:
                check_reads(server, token["id"])
            server.seal()
        until(lambda: len(list(server.files().glob("*.columns"))) >= 2, 60, "the columns are written")
        for token in tokens:
            check_reads(server, token["id"])

    def test_commands_take_the_whole_token_and_record_only_its_id(self, server, tokens, scratch):
        writer, flag = tokens[0]["id"], ("--written-by", tokens[0]["token"])
        written = sequences(server.replay(f"written_by={writer}"))
        assert len(written) == 30
        for words in (("replay",), ("export", "--format", "ndjson"), ("search", "--json")):
            assert sequences(server.run(*words, *flag).rows) == written, words
        assert "daybook search --written-by" in server.run("report", *flag).stderr
        server.run("export", *flag, "--out", scratch / "written.tar")
        exports = server.replay("resource=administration&unique_id=events/export")
        assert {row["details"]["written_by"] for row in exports} == {writer}

    def test_what_cannot_select_by_a_token_is_refused(self, server, tokens):
        writer, text = tokens[0]["id"], tokens[0]["token"]
        for wrong in ("fm1", writer[:8], text):
            for response in (
                server.ask("POST", SEARCH, {"written_by": wrong}),
                server.ask("GET", f"/v1/events?written_by={wrong}"),
            ):
                assert b"16 digits" in response.body and text.encode() not in response.body
        assert server.ask("GET", f"/v1/export?format=tar&complete=true&written_by={writer}").status != 200
        server.run("search", "--written-by", "", code=2)
        for words in (("report", "recorded"), ("export", "--complete"), ("erase",)):
            assert "--written-by" in server.run(*words, "--written-by", writer, code=2).stderr
        assert text not in server.log()

    def test_a_query_keeps_its_meaning_and_points_to_the_flag(self, server, tokens):
        for writer in ("0123456789abcdef", "abcdef0123456789"):
            assert "--written-by" in server.run("search", "-q", f"written_by:{writer}", code=None).stderr
        server.append([event("quoting", notes=["written_by:0123456789abcdef"])], tokens[0]["token"])
        assert server.run("search", "-q", "written_by:0123456789abcdef", "--json").json["unique_id"] == "quoting"

    def test_only_repeated_tries_with_the_secret_of_a_revoked_token_are_reported(self, server, tokens):
        for token in tokens:
            server.call("POST", "/api/v1/tokens/revoke", {"id": token["id"]})
        checked, guessed, used = (token["token"] for token in tokens)
        for text in (checked, *[guessed[:-43] + "A" * 43] * 3, *[used] * 3):
            assert server.ask("GET", "/v1/self", None, text).status == 401
        tried = until(lambda: server.status().get("revoked_tokens_tried"), 60, "the tries are noticed")
        assert tried == {"count": 1, "first": [f"{tokens[2]['id']} (fm1)"]}
        assert tokens[2]["id"] in server.run("doctor", code=1).stdout
