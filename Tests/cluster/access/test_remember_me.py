"""A password login saves `remember_me`, and lengthens no other session."""

import pytest
from support.two_applications import PASSWORD, api, create_user
from support.wire import sensitive

pytestmark = pytest.mark.cluster(fake_clock=True)


def log_in(server, name, **more):
    login = {"email": f"{name}@example.com", "password": PASSWORD, "application": "planox2"}
    return sensitive(server.port, "sessions/create", login | more).json["data"]["token"]


def statuses(server, *tokens):
    return [server.ask("GET", "/v1/self", token=token).status for token in tokens]


def test_a_login_saves_the_preference_and_other_sessions_keep_their_limits(server):
    user = create_user(server, "ada")
    expired = log_in(server, "ada")
    server.advance(4)
    earlier, remembered = log_in(server, "ada"), log_in(server, "ada", remember_me=True)
    later, limited = log_in(server, "ada"), log_in(server, "ada", remember_me=False)
    assert api(server, "users/read", id=user)["remember_me"]
    assert statuses(server, expired, earlier) == [401, 200]
    server.advance(8)
    server.restart()
    assert statuses(server, earlier, limited, remembered, later) == [401, 401, 200, 200]
    records = server.ask("GET", "/v1/events?resource=administration").lines
    assert sum("remember_me" in str(row) for row in records if row["action"] == "sessions/create") == 1


def test_an_administrator_lengthens_an_open_session_as_in_earlier_releases(server):
    user = create_user(server, "dee")
    token = log_in(server, "dee")
    api(server, "users/update", id=user, remember_me=True)
    server.advance(8)
    assert statuses(server, token) == [200]


def test_a_session_only_turns_its_own_preference_off(server):
    user, other = create_user(server, "bob"), create_user(server, "cy")
    token = log_in(server, "bob", remember_me=True)
    off = {"id": user, "remember_me": False}
    for more in ({"remember_me": True}, {"id": other}, {"id": "no@example.com"}, {"phone": "1"}, {"roles": ["a/b"]}):
        assert server.ask("POST", "/api/v1/users/update", off | more, token).status == 403, more
    assert api(server, "users/update", token, **off)["remember_me"] is False
    assert server.call("GET", "/v1/self", token=token)["expires_at"]


@pytest.mark.parametrize("name", ["login", "administrator"])
def test_turning_it_on_again_revives_no_session(server, name):
    user = create_user(server, name)
    token = log_in(server, name, remember_me=True)
    api(server, "users/update", token, id=user, remember_me=False)
    server.advance(8)
    if name == "login":
        log_in(server, name, remember_me=True)
    else:
        api(server, "users/update", id=user, remember_me=True)
    assert api(server, "users/read", id=user)["remember_me"]
    assert statuses(server, token) == [401]
