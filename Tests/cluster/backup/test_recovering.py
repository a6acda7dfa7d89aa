"""After `restore --replace`, the printed `daybook recover` brings back what only the replaced store has."""

import random
import re
import shlex

import pytest
from support.amounts import ROUND
from support.cluster import TIMEOUT
from support.dated_backups import undated
from support.harness import until
from support.ports import allocate
from support.receivers import Receiver
from support.two_applications import PASSWORD, api, create_user, ended_run
from support.wire import event, sensitive


@pytest.fixture
def server(start_cluster):
    server = start_cluster(serve=True, token_flags=("--application", "planox2"), gateway_flags=("--sink-allow", "127.0.0.1"))
    yield server
    server.close()


def back_up(server):
    server.run("backup", undated(server.directory / "backup"))


def replace_unseen(server):
    """Restores while the old store is out of sight. Returns the words of the command that recovers it."""
    server.stop()
    old = (server.data() / "node").rename(server.directory / "old")
    replace(server)
    return ["recover", old, "--data", server.data()]


def replace(server, *flags):
    """Restores and starts. Returns the output, and the words of the commands in it."""
    server.stop()
    said = server.offline("restore", server.directory / "backup", "--data", server.data(), "--replace", "--keep-tokens", *flags).stdout
    server.start_all()
    return said, [shlex.split(line) for line in re.findall(r"^  daybook (recover .*)$", said, re.MULTILINE)]


def current(server, member="notes"):
    return {row["unique_id"]: row.get(member) for row in server.run("search", "--json", "--limit", "1000").rows}


class History:
    """What a store that was never restored would have."""

    def __init__(self, server, rng):
        self.server, self.rng = server, rng
        self.revisions, self.erased, self.held = {}, set(), set()

    def go_on(self, steps):
        for _ in range(steps):
            name, draw = f"run-{self.rng.randrange(14)}", self.rng.random()
            is_stored = self.server.ask("GET", f"/v1/events/{name}").status == 200
            if draw < 0.1 and is_stored and name not in self.held | self.erased:
                is_unfinished = draw < 0.03 and any(self.server.data().glob("set-aside-*"))
                self.server.run("erase", name, "--reason", "request", *["--wait"] * (draw < 0.03), code=3 * is_unfinished)
                self.erased.add(name)
            elif draw < 0.2 and name not in self.erased:
                self.server.run("hold", "add", name, "--reason", "case")
                self.held.add(name)
            elif draw < 0.25:
                self.server.seal()
            else:
                notes = [self.rng.randbytes(6).hex(), {"a b": 'c " d'}]
                self.server.append([event(name, notes=notes)], self.server.token)
                self.revisions.setdefault(name, []).append(notes)

    def assert_whole(self):
        kept = {name: notes for name, notes in self.revisions.items() if name not in self.erased}
        assert current(self.server) == {name: notes[-1] for name, notes in kept.items()}
        found = {(row["unique_id"], row["notes"][0]) for row in self.server.replay(token=self.server.token) if "notes" in row}
        assert found == {(name, notes[0]) for name, revisions in kept.items() for notes in revisions}
        assert {row["unique_id"] for row in self.server.run("hold", "list", "--json").rows} == self.held


@pytest.mark.one_in(5)
@pytest.mark.parametrize("seed", range(20))
def test_the_printed_steps_join_the_histories(server, seed):
    history = History(server, rng := random.Random(f"{ROUND} {seed}"))
    history.go_on(10)
    back_up(server)
    for _ in range(1 + seed % 2):
        history.go_on(25)
        commands = replace(server)[1]
    history.go_on(12)
    for command in rng.sample(commands, len(commands)):
        server.run(*command)
    history.assert_whole()
    before = server.replay()
    for command in commands:
        assert "left to recover" in server.run(*command).stdout
    assert server.replay() == before


def test_access_and_cases_apply_again_and_nobody_is_alerted(server):
    with Receiver(allocate(1), lambda _, body: [body.decode()]) as receiver:
        server.run("target", "create", "ops", "--kind", "json", input=f"http://127.0.0.1:{receiver.port}/")
        server.run("monitor", "create", "all", "--all-scripts", "--notify", "json:ops")
        leaked = server.run("token", "create", "--application", "planox2", "--name", "leaked", "--json").json["token"]
        for name in ("ada", "bob", "cy"):
            create_user(server, name)
        back_up(server)
        server.append([ended_run("failed", "planox2", "Payroll")])
        server.run("token", "delete", "leaked")
        api(server, "users/delete", id="ada@example.com")
        api(server, "users/update", id="bob@example.com", access="none")
        server.run("hold", "add", "--case", "4711", "--script", "Payroll", "--since", "2026-03-01", "--reason", "audit")
        until(lambda: "Payroll" in str(receiver.taken), TIMEOUT, "the old store's alert")
        command = replace_unseen(server)
        receiver.taken.clear()
        said = server.run(*command, "--dry-run").stdout
        assert "1 revision of 1 event" in said and "1 legal hold: case 4711" in said
        assert "3 revocations: token leaked, user " in said and "user ada@" in said and "user bob@" in said
        assert server.ask("GET", "/v1/self", token=leaked).status == 200
        server.run(*command)
        assert server.ask("GET", "/v1/self", token=leaked).status == 401
        for name in ("ada", "bob", "cy"):
            login = {"email": f"{name}@example.com", "password": PASSWORD, "application": "planox2"}
            assert (sensitive(server.port, "sessions/create", login).json["code"] == 200) == (name == "cy")
        server.run("erase", "failed", "--reason", "request", code=1)
        server.append([ended_run("later", "planox2", "Import")])
        until(lambda: "Import" in str(receiver.taken), TIMEOUT, "a new alert")
        assert "Payroll" not in str(receiver.taken)


def test_runs_keep_their_stops_moments_and_owners(server):
    back_up(server)
    server.run("application", "update", "planox2", "--time-zone", "America/New_York")
    server.run("application", "create", "shop", "--name", "Shop")
    start, stop = {"stop_time": None}, {"stop_time": "2030-01-01T00:00:00Z"}
    server.append([event("spans", **start), event("retried", **start), event("retried", **stop)], server.token)
    server.append([event("spooled", **stop), event("zone", start_time="2026-11-24 10:00", **stop)], server.token)
    server.append([event("new", application="shop", **stop), event("nobody's", **stop)])
    starts, owners = current(server, "start_time_utc"), current(server, "application")
    _, (command,) = replace(server)
    server.append([event("spans", **stop), event("retried", **start), event("spooled", **start)], server.token)
    assert "1 refused" in server.run(*command, code=1).stdout
    server.run("application", "create", "shop", "--name", "Shop")
    server.run(*command)
    assert all(current(server, "stop_time").values())
    assert (current(server, "start_time_utc"), current(server, "application")) == (starts, owners)
    assert server.append([event("zone", notes=["corrected"])], server.token)[0]["revision"] == 2


@pytest.mark.parametrize("undone_by", ["restore", "recover"])
def test_a_mistaken_erasure_stays_undone_until_its_store_is_named(server, undone_by):
    server.append([event("erased")], server.token)
    back_up(server)
    server.run("erase", "erased", "--reason", "request", "--wait")
    server.append([event("newer")], server.token)
    if undone_by == "restore":
        assert "restore again with --without-erasures" in " ".join(replace(server)[0].split())
        _, (command,) = replace(server, "--without-erasures")
        old, flags = min(server.data().glob("set-aside-*")), ()
    else:
        command = replace_unseen(server)
        old, flags = command[1], ("--old-store", command[1])
        assert "readable again: erased." in server.run(*command, "--without-erasures").stdout
    server.append([event("erased", notes=["corrected"])], server.token)
    for _ in range(2):
        said, (command,) = replace(server, *flags)
        assert "has undone: erased." in said
        server.run(*command)
        assert current(server) == {"erased": ["corrected"], "newer": None}
    server.run("recover", old, "--data", server.data())
    assert current(server).keys() == {"newer"}


def test_an_erasure_that_was_undone_and_made_again_stands(server):
    server.append([event("erased")], server.token)
    back_up(server)
    for flags in (("--without-erasures",), ()):
        server.run("erase", "erased", "--reason", "request")
        replace(server, *flags)
        assert bool(current(server)) == bool(flags)


def test_a_rehearsal_neither_replaces_a_real_store_nor_passes_anything_on(server):
    server.append([event("real")], server.token)
    back_up(server)
    server.stop()
    rehearse = ("restore", server.directory / "backup", "--data", server.data(), "--rehearsal")
    assert "only an unused store" in server.offline(*rehearse, "--replace", code=1).stderr
    server.data().rename(server.directory / "real")
    server.offline(*rehearse)
    server.offline(*rehearse, "--keep-tokens")
    server.offline("restore", server.data(), "--data", server.data(), "--replace", "--keep-tokens")
    server.start_all()
    assert server.status()["rehearsal"]
    server.run("erase", "real", "--reason", "practice")
    server.append([event("practice")], server.token)
    assert replace(server)[1] == []
    assert current(server).keys() == {"real"} and "rehearsal" not in server.status()


def test_events_that_a_damaged_backup_has_lost_are_named(server):
    server.seal()
    server.append([event("first"), event("second")], server.token)
    back_up(server)
    max((server.directory / "backup").glob("*.segment")).unlink()
    assert "2 earlier revisions that the present store has dropped" in replace(server, "--drop-damaged")[0]
