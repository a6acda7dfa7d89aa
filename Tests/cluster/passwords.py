#!/usr/bin/env python3
"""The cost of password hashes: new ones, a release's, and what a check's work says about the user."""

import os
import sys
import tempfile
from pathlib import Path
from unittest import mock

from support.harness import Suite
from support.preload import build_library
from support.stored_files import holding
from support.stores import APPLICATION, EMAIL, RELEASES, Store
from support.wire import ask, bearer, equal, holds, sensitive

# N, r and p of scrypt.
LEGACY, CURRENT = (32768, 8, 1), (32768, 8, 3)
NEW_EMAIL = "new@example.com"


class Logins:
    """Logs in, and reads which hashes the server computed for that."""

    def __init__(self, store: Store) -> None:
        self.store = store
        self.log = store.directory / "scrypt.log"
        self.salt = b""
        self.token = ""

    def costs(self, email: str, status: int, password: str = "") -> list[tuple[int, ...]]:
        self.log.write_text("")
        login = {"email": email, "password": password or self.store.read("pw"), "application": APPLICATION}
        response = sensitive(self.store.port, "sessions/create", login)
        equal(response.status // 100, status // 100, f"the login of {email}: {response.body!r}")
        if response.status == 200:
            self.token = response.json["data"]["token"]
        lines = [line.split() for line in self.log.read_text().splitlines()]
        self.salt = bytes.fromhex(lines[0][3])
        return sorted(tuple(map(int, line[:3])) for line in lines)

    def is_stored(self, cost: tuple[int, int, int], salt: bytes) -> bool:
        """Whether a segment holds a hash of this cost and salt."""
        start = bytes([cost[0].bit_length() - 1, *cost[1:]]) + salt
        return any(name.endswith(".segment") for name in holding(self.store.directory / "data", start))


def before_finish(suite: Suite, store: Store, logins: Logins) -> None:
    with suite.check("a new password is hashed with p = 3"):
        store.run("user", "create", NEW_EMAIL, "--record", "employee", "--password-file", store.path("pw"))
        logins.costs(NEW_EMAIL, 200)
        holds(logins.is_stored(CURRENT, logins.salt), "the log has no such hash")
    with suite.check("old, new and unknown users cost the same work"):
        for email in (EMAIL, NEW_EMAIL, "nobody@example.com"):
            equal(logins.costs(email, 400, "a wrong password"), [LEGACY, CURRENT], f"the work for {email}")
    with suite.check("under the release's rules an old user logs in, and the hash stays"):
        logins.costs(EMAIL, 200)
        holds(logins.is_stored(LEGACY, logins.salt), "the old hash is missing")
        holds(not logins.is_stored(CURRENT, logins.salt), "the release could not read this log")


def after_finish(suite: Suite, store: Store, logins: Logins) -> None:
    with suite.check("a wrong password replaces no hash"):
        logins.costs(EMAIL, 400, "a wrong password")
        holds(not logins.is_stored(CURRENT, logins.salt), "a hash was stored")
    with suite.check("after `upgrade finish` a login raises the cost, and ends no session"):
        earlier = logins.token
        equal(logins.costs(EMAIL, 200), [LEGACY, CURRENT], "the work of the first login")
        equal(logins.costs(EMAIL, 200), [CURRENT], "the work of the second")
        equal(ask(store.port, "GET", "/v1/permissions", headers=bearer(earlier)).status, 200, "the session")


def after_restart(suite: Suite, store: Store, logins: Logins) -> None:
    with suite.check("the new hash survives a restart, and unknown users cost as much"):
        equal(logins.costs("nobody@example.com", 400), [CURRENT], "the work for an unknown user")
        equal(logins.costs(EMAIL, 200), [CURRENT], "the work for the old user")
    with suite.check("deleting the user removes both hashes from the segments"):
        holds(logins.is_stored(CURRENT, logins.salt), "the new hash is missing")
        store.run("user", "delete", EMAIL, "--wait")
        equal([cost for cost in (LEGACY, CURRENT) if logins.is_stored(cost, logins.salt)], [], "hashes")


def main() -> int:
    suite = Suite()
    with tempfile.TemporaryDirectory(prefix="daybook-") as name:
        store = Store(Path(name))
        store.unpack(RELEASES / "eb5b249")
        logins = Logins(store)
        with mock.patch.dict(os.environ, build_library(Path(name)), SCRYPT_LOG=str(logins.log)):
            with store.served():
                before_finish(suite, store, logins)
            # A restart makes the gateway learn the rules before it serves.
            with store.served():
                store.run("upgrade", "finish")
            with store.served():
                after_finish(suite, store, logins)
            with store.served():
                after_restart(suite, store, logins)
    return suite.finish()


if __name__ == "__main__":
    sys.exit(main())
