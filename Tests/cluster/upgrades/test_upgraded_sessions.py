"""Sessions of release 0.5.0 are never lengthened."""

import pytest
from support.harness import BINARY
from support.releases import BY_VERSION, program
from support.two_applications import PASSWORD, create_user
from support.wire import sensitive


@pytest.mark.long_only
@pytest.mark.parametrize("wish", [{}, {"remember_me": True}], ids=["no wish", "wish"])
def test_neither_the_upgrade_nor_a_login_lengthens_a_session(start_cluster, wish):
    def log_in(**more):
        login = {"email": "ada@example.com", "password": PASSWORD, "application": "planox2"}
        return sensitive(cluster.port, "sessions/create", login | more).json["data"]["token"]

    def end(token):
        return cluster.call("GET", "/v1/self", token=token)["expires_at"]

    cluster = start_cluster(serve=True, binary=program(BY_VERSION["0.5.0"]))
    create_user(cluster, "ada")
    old, limited = log_in(**wish), log_in(remember_me=False)
    cluster.binary = BINARY
    cluster.restart()
    assert end(old)
    assert end(log_in(remember_me=True)) is None
    assert end(old) and end(limited)
