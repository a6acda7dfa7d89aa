"""What a post stores besides its parameters as sent: kept members, redacted tokens and converted text."""

import gzip
import json
import urllib.parse

import pytest
from support.cluster import Cluster
from support.wire import CREATE, Answer, ask, bearer, event

STOP = {"stop_time": "2026-11-24T03:12:00Z"}
WAYS = {"single": (CREATE, "application/json"), "bulk": ("/v1/events", "application/x-ndjson")}


def send(server: Cluster, way: str, body: dict | bytes, suffix: str = "", *headers: tuple[str, str]) -> Answer:
    """`suffix` follows the media type."""
    (path, kind), content = WAYS[way], body if isinstance(body, bytes) else json.dumps(body).encode()
    return ask(server.port, "POST", path, content, [*bearer(server.token), ("Content-Type", kind + suffix), *headers])


def stored(server: Cluster, unique_id: str) -> dict:
    return server.call("GET", f"/v1/events/{urllib.parse.quote(unique_id)}")


@pytest.mark.cluster(token_flags=("--application", "planox2"))
@pytest.mark.parametrize("way", WAYS)
class TestContents:
    def test_outcomes_and_near_misses_are_kept_and_nothing_else(self, server, way):
        cases = [
            ({"outcome": "failed", "error": 301}, [{"outcome": "failed", "error": 301}], "failed"),
            ({"notes": [1], "exitCode": 2, "password": "a"}, [1, {"exitCode": 2}], "failed"),
            ({"notes": [], "Status": "done", "stop_tme": "x"}, [{"Status": "done", "stop_tme": "x"}], "ok"),
            ({"note": "Error 301", "Notes": [{"rows": 1}]}, ["Error 301", {"rows": 1}], "failed"),
            ({"tokn": "a", "Token": "a", "_status": "failed", "error": None, "@timestamp": 1}, None, "ok"),
            ({"error": "e" * 70_000, "result": [0] * 200}, [{"error": "e" * 256 + "…", "result": ["…"]}], "failed"),
        ]
        for number, (members, notes, outcome) in enumerate(cases):
            body = event(f"{way}-{number}", **STOP, **members)
            assert send(server, way, body).status == 200
            row = stored(server, body["unique_id"])
            assert (row.get("notes"), row["outcome"]) == (notes, outcome), members
            assert send(server, way, body | {"attempt": 2}).json["data"]["duplicate"], members
            assert send(server, way, row).json["data"]["duplicate"], "a row that was read is posted again"

    def test_the_outcome_of_a_row_does_not_override_its_new_notes(self, server, way):
        send(server, way, event(f"{way}-revised", **STOP))
        send(server, way, stored(server, f"{way}-revised") | {"notes": ["Error 301"]})
        assert stored(server, f"{way}-revised")["outcome"] == "failed"

    def test_the_secret_of_a_token_is_redacted_and_a_retry_is_a_duplicate(self, server, way):
        redacted = server.token[:-43] + "[redacted]"
        body = event(f"{way}-token", notes=[{"url": f"/a?token={server.token}&b", "a": 1}], error=server.token)
        escaped = json.dumps(body).replace("dbk_", "\\u0064bk_").encode()
        assert [send(server, way, one).json["data"]["duplicate"] for one in (body, body, escaped)] == [False, True, True]
        assert stored(server, f"{way}-token")["notes"] == [{"url": f"/a?token={redacted}&b", "a": 1}, {"error": redacted}]

    def test_text_is_read_in_its_declared_charset_unless_it_is_utf8(self, server, way):
        text = json.dumps(event(f"{way}-charset", notes=["Müller"]), ensure_ascii=False)
        for charset, encoding in (("ISO-8859-1", "latin-1"), ('"cp850"', "cp850"), ("utf-16", "utf-16"), ("latin1", "utf-8")):
            assert send(server, way, text.encode(encoding), f"; a=b; Charset={charset}").status == 200, charset
        packed = gzip.compress(text.encode("latin-1"))
        assert send(server, way, packed, ";charset=latin1", ("Content-Encoding", "gzip")).status == 200
        row = stored(server, f"{way}-charset")
        assert (row["notes"], row["revision"]) == (["Müller"], 1)
        assert send(server, way, json.dumps(event("wide")).encode("utf-16-le"), "; charset=utf-16le").status == 200

    def test_other_bytes_are_refused_with_the_cause(self, server, way):
        body = json.dumps(event("undeclared", notes=["Müller"]), ensure_ascii=False).encode("latin-1")
        for name in (None, "utf-8", "us-ascii", "unknown", "ascii//IGNORE", ""):
            response = send(server, way, body, "" if name is None else f"; charset={name}")
            assert response.status in (400, 422) and "UTF-8" in response.json["message"], name


@pytest.mark.cluster(token_flags=("--application", "planox2"))
class TestSinglePosts:
    def test_the_query_string_is_kept_by_the_same_rule(self, server):
        cases = {
            "notes[]=Error+301": ["Error 301", {"level": "info"}],
            "notes[]=a&notes[]=Error%20301&x=1&x=2": ["a\nError 301", {"level": "info"}],
            "status=failed&level=other&secret=a": [{"level": "info", "status": "failed"}],
        }
        for number, (query, notes) in enumerate(cases.items()):
            assert server.ask("POST", f"{CREATE}?{query}", event(f"q{number}", level="info"), server.token).status == 200
            row = stored(server, f"q{number}")
            assert (row["notes"], row["outcome"]) == (notes, "failed"), query

    def test_the_limit_holds_for_the_converted_body(self, server):
        body = json.dumps(event("long", comment="ü" * 600_000), ensure_ascii=False).encode("latin-1")
        assert send(server, "single", body, "; charset=latin1").status == 413

    def test_only_a_bearer_token_of_daybook_hides_the_parameter(self, server):
        wrong = server.token[:-8] + "AAAAAAAA"
        for header, status in (("eyJhbGciOiJub25lIn0.e30.x", 200), ("undefined", 200), ("", 200), (wrong, 401)):
            body = json.dumps(event("proxied", token=server.token)).encode()
            headers = [*bearer(header), ("Content-Type", "application/json")]
            assert ask(server.port, "POST", CREATE, body, headers).status == status, header
