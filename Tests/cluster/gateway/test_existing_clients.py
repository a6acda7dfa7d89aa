"""A post that fits the API's description is recorded, whatever clients and proxies add to it."""

import json

import pytest
from support.amounts import scaled
from support.client_additions import OTHER_SCHEMES, Additions
from support.two_applications import PASSWORD, create_token, create_user, log_in
from support.wire import CREATE, JSON_TYPE, ask, bearer, event, json_lines, sensitive

FREE_TEXT = ("script_name", "host_name", "file_name", "updated_in")
PIECES = ("a", " ", "ü", "😀", "\ud83d", "\ude00", "\\", "\\ud83d", '"', "\n", "\0", "\u2028", "\ufffd", "\uffff")


def draw_text(rng):
    return "".join(rng.choices(PIECES, k=rng.randint(1, 6)))


def draw_event(rng, unique_id):
    notes = [rng.choice([text, {text: [text]}]) for text in (draw_text(rng) for _ in range(rng.randint(0, 3)))]
    return event(unique_id, notes=notes, **{name: draw_text(rng) for name in FREE_TEXT if rng.random() < 0.3})


def as_stored(value):
    """The value as it is after Python's own decoder of UTF-16 has replaced unpaired surrogates."""
    text = json.dumps(value, ensure_ascii=False)
    return json.loads(text.encode("utf-16", "surrogatepass").decode("utf-16", "replace"))


def post_with_additions(server, rng, content, token):
    additions = Additions(rng)
    body = content | additions.members | ({"comment": draw_text(rng)} if rng.random() < 0.3 else {})
    if rng.random() < 0.3:
        credential = bearer(token)
    else:
        body["token"] = token
        credential = [("Authorization", rng.choice(OTHER_SCHEMES))] if rng.random() < 0.5 else []
    target, headers = CREATE + additions.query, additions.headers + credential
    response = ask(server.port, "POST", target, json.dumps(body).encode(), headers)
    print(target, headers, ascii(body), response.body)
    return response


@pytest.mark.cluster(fake_clock=True, token_flags=("--application", "planox2"))
class TestGeneratedPosts:
    def test_each_is_recorded_once_with_the_same_content(self, server, rng):
        create_user(server, "ada")
        tokens = (server.token, log_in(server, "ada", "planox2"))
        sent = [draw_event(rng, f"run-{number}") for number in range(scaled(4000))]
        for content in sent:
            token = rng.choice(tokens)
            is_altered = as_stored(content) != json.loads(json.dumps(content))
            for is_repeated in (False, True):
                response = post_with_additions(server, rng, content, token).json
                assert (response["code"], response["data"]["duplicate"]) == (200, is_repeated)
                assert ("U+FFFD" in response["message"]) == is_altered
        rows = server.replay()
        assert [{name: row[name] for name in content} for row, content in zip(rows, sent, strict=True)] == as_stored(sent)

    def test_each_is_still_refused_without_the_right(self, server, rng):
        before, expired = server.replay(), log_in(server, "ada", "planox2")
        server.advance(8)
        refusals = {
            server.token[:-8] + "AAAAAAAA": "invalid-token",
            expired: "session-expired",
            create_token(server, "planox2", permissions=["events/replay"]): "permission-denied",
        }
        for number in range(scaled(2400)):
            token, status = rng.choice(list(refusals.items()))
            response = post_with_additions(server, rng, draw_event(rng, f"refused-{number}"), token).json
            # The cluster deletes an expired session at some time.
            assert response["status"] == status or (token, response["status"]) == (expired, "invalid-token")
        assert server.replay() == before


@pytest.mark.cluster(token_flags=("--application", "planox2"))
class TestUnknownViews:
    def test_a_post_gets_the_summary_and_is_told(self, server):
        known, unknown = (server.post("run", application_view=view) for view in ("summary", "default"))
        assert unknown.json["application"] == known.json["application"]
        assert [one.header("daybook-ignored-parameters") for one in (known, unknown)] == [None, "application_view"]

    def test_a_login_and_a_search_work_too(self, server):
        create_user(server, "ada")
        login = {"email": "ada@example.com", "password": PASSWORD, "application": "planox2"}
        response = sensitive(server.port, "sessions/create", login | {"view": "mine", "session_view": "default"})
        assert response.json["session"]["token"] == response.json["data"]["token"]
        assert response.header("daybook-ignored-parameters") == "view, session_view"
        plain, unknown = (server.call("POST", CREATE.replace("create", "index"), body) for body in ({}, {"view": "mine"}))
        assert unknown["data"] == plain["data"]

    def test_a_strict_request_and_another_type_are_refused(self, server):
        body = json.dumps(event("strict", token=server.token, session_view="default")).encode()
        strict = ask(server.port, "POST", CREATE + "?strict=true", body, JSON_TYPE)
        for response, fault in ((strict, "unrecognized"), (server.post("number", session_view=1), "wrong type")):
            assert [(row["attr"], row["message"]) for row in response.json["errors"]] == [("session_view", fault)]

    @pytest.mark.parametrize(("query", "code"), [("?strict=true", 400), ("", 200)])
    def test_a_bulk_post_follows_the_same_rule(self, server, query, code):
        body, kind = json_lines([event("bulk", session_view="default")]), [("Content-Type", "application/x-ndjson")]
        assert server.ask("POST", f"/v1/events{query}", body, server.token, kind).json["code"] == code
