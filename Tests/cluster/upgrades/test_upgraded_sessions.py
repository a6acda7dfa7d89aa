"""Sessions of release 0.5.0 are never lengthened, and new rights wait until the upgrade is finished."""

import pytest
from support.harness import BINARY, until
from support.releases import BY_VERSION, program
from support.two_applications import PASSWORD, create_user
from support.wire import sensitive


@pytest.mark.long_only
@pytest.mark.parametrize("wish", [{}, {"remember_me": True}], ids=["no wish", "wish"])
def test_neither_the_upgrade_nor_a_login_lengthens_a_session(start_cluster, wish):
    def log_in(**more):
        login = {"email": "ada@example.com", "password": PASSWORD, "application": "planox2"}
        return sensitive(cluster.port, "sessions/create", login | more).json["data"]["token"]

    def read(token, gateway="a"):
        return cluster.ask("GET", "/v1/self", token=token, to=gateway)

    cluster = start_cluster(binary=program(BY_VERSION["0.5.0"]))
    cluster.start("b")
    create_user(cluster, "ada")
    old, limited = log_in(**wish), log_in(remember_me=False)
    for member in (1, "a"):
        cluster.binaries[member] = BINARY
        cluster.restart(member)
    cluster.make_leader(1)
    during = log_in(remember_me=True)
    auditor = {"email": "audit@example.com", "password": PASSWORD, "access": "planox2/cluster-auditor"}
    assert b"upgrade finish" in cluster.ask("POST", "/api/v1/users/create", auditor).body
    for member in (2, 3, "b"):
        cluster.binaries[member] = BINARY
        cluster.restart(member)
    until(lambda: cluster.ask("POST", "/v1/cluster/upgrade").status == 200, 120, "the upgrade is finished", 0.5)
    until(lambda: cluster.ask("POST", "/api/v1/users/create", auditor).status == 200, 60, "the level is known")
    assert read(old).json["expires_at"]
    new = log_in(remember_me=True)
    cluster.until_equal()
    until(lambda: read(new, "b").status == 200, 60, "the other gateway knows the session")
    for gateway in "ab":
        assert read(new, gateway).json["expires_at"] is None
        assert all(read(token, gateway).json["expires_at"] for token in (old, limited, during))
