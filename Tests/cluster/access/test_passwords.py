"""The cost of password hashes: new ones, a release's, and what a check's work says about the user."""

import pytest
from support.preload import build_library
from support.releases import BY_VERSION
from support.stored_files import holding
from support.stores import APPLICATION, EMAIL, RecordedStore
from support.wire import sensitive

# N, r and p of scrypt.
LEGACY, CURRENT = (32768, 8, 1), (32768, 8, 3)
NEW_EMAIL = "new@example.com"


class Logins:
    """Logs in, and reads which hashes the server computed for that."""

    def __init__(self, store, log):
        self.store = store
        self.log = log
        self.salt = b""
        self.token = ""

    def costs(self, email, status, password=""):
        self.log.write_text("")
        login = {"email": email, "password": password or self.store.read("pw"), "application": APPLICATION}
        response = sensitive(self.store.port, "sessions/create", login)
        assert response.status // 100 == status // 100, f"the login of {email}: {response.body!r}"
        if response.status == 200:
            self.token = response.json["data"]["token"]
        lines = [line.split() for line in self.log.read_text().splitlines()]
        self.salt = bytes.fromhex(lines[0][3])
        return sorted(tuple(map(int, line[:3])) for line in lines)

    def is_stored(self, cost):
        """Whether a segment holds a hash of this cost with the last login's salt."""
        start = bytes([cost[0].bit_length() - 1, *cost[1:]]) + self.salt
        return any(name.endswith(".segment") for name in holding(self.store.data(), start))


@pytest.fixture(scope="class")
def store(start_cluster, scratch):
    environment = {**build_library(scratch), "SCRYPT_LOG": str(scratch / "scrypt.log")}
    return start_cluster(RecordedStore, release=BY_VERSION["0.2.0"].recording, environment=environment)


@pytest.fixture(scope="class")
def logins(store, scratch):
    return Logins(store, scratch / "scrypt.log")


class TestHashes:
    def test_a_new_password_is_hashed_with_p_3(self, store, logins):
        store.run(
            "user", "create", NEW_EMAIL, "--record", "employee", "--password-file", store.directory / "pw"
        )
        logins.costs(NEW_EMAIL, 200)
        assert logins.is_stored(CURRENT)

    def test_old_new_and_unknown_users_cost_the_same_work(self, logins):
        for email in (EMAIL, NEW_EMAIL, "nobody@example.com"):
            assert logins.costs(email, 400, "a wrong password") == [LEGACY, CURRENT], email

    def test_a_wrong_password_replaces_no_hash(self, store, logins):
        store.restart()
        logins.costs(EMAIL, 400, "a wrong password")
        assert not logins.is_stored(CURRENT)

    def test_a_login_raises_the_cost_of_an_old_hash(self, logins):
        assert logins.costs(EMAIL, 200) == [LEGACY, CURRENT]
        assert logins.is_stored(LEGACY)
        assert logins.costs(EMAIL, 200) == [CURRENT]

    def test_the_new_hash_survives_a_restart_and_unknown_users_cost_as_much(self, store, logins):
        store.restart()
        assert logins.costs("nobody@example.com", 400) == [CURRENT]
        assert logins.costs(EMAIL, 200) == [CURRENT]

    def test_deleting_the_user_removes_both_hashes_from_the_segments(self, store, logins):
        assert logins.is_stored(CURRENT)
        store.run("user", "delete", EMAIL, "--wait")
        assert [cost for cost in (LEGACY, CURRENT) if logins.is_stored(cost)] == []
