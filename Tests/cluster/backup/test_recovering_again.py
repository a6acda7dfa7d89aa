"""Recoveries after a second restore, from other backups, and of receivers that had been dropped."""

import re
import shlex
import shutil

import pytest
from support.cluster import TIMEOUT
from support.dated_backups import undated
from support.files import flip
from support.harness import until
from support.load import Load
from support.ports import allocate
from support.receivers import Receiver
from support.stored_files import plain_bytes
from support.two_applications import PASSWORD, api
from support.wire import event, sensitive

STOP = {"stop_time": "2030-01-01T00:00:00Z"}


@pytest.fixture
def server(start_cluster):
    options = {"token_flags": ("--application", "planox2"), "gateway_flags": ("--sink-allow", "127.0.0.1")}
    server = start_cluster(serve=True, fake_clock=True, **options)
    yield server
    server.close()


def back_up(server):
    server.run("backup", server.directory / "backups", "--keep", "9")
    return max((server.directory / "backups").glob("2*"))


def replace(server, *flags, source=None):
    """Restores and starts. Returns the output, and the words of the command in it."""
    server.stop()
    source = source or server.directory / "backups"
    said = server.offline(
        "restore", source, "--data", server.data(), "--replace", "--keep-tokens", *flags
    ).stdout
    server.start_all()
    return said, shlex.split("".join(re.findall(r"^  daybook (recover .*)$", said, re.MULTILINE)))


def post(server, name, *notes, **more):
    return server.append([event(name, notes=list(notes), **more)], server.token)[0]


def current(server):
    return {
        row["unique_id"]: row.get("notes") for row in server.run("search", "--json", "--limit", "1000").rows
    }


@pytest.mark.parametrize("erases", [False, True])
def test_damage_in_the_shared_history_of_an_old_store_costs_no_later_event(server, erases):
    """Only the search for an erased event reads the shared segments."""
    for name in ("damaged", "erased"):
        post(server, name)
    back_up(server)
    post(server, "later")
    replace(server)
    path = next(
        path for path in server.data().glob("set-aside-*/node/0*.segment") if b"damaged" in plain_bytes(path)
    )
    flip(path, plain_bytes(path).index(b"damaged"))
    if erases:
        server.run("erase", "erased", "--reason", "request")
    server.run("recover", server.data())
    assert set(current(server)) == {"damaged", "later"} | (set() if erases else {"erased"})


@pytest.mark.parametrize("newest_first", [False, True])
def test_stores_that_are_recovered_and_deleted_one_by_one_keep_their_order(server, newest_first):
    back_up(server)
    for outcome in ("failed", "ok"):
        post(server, "pay", outcome)
        replace(server)
    for store in sorted(server.data().glob("set-aside-*"), reverse=newest_first):
        server.run("recover", store)
        shutil.rmtree(store)
    assert current(server) == {"pay": ["ok"]}


def test_a_child_comes_after_its_parent_whose_clock_was_ahead(server):
    back_up(server)
    server.advance(300)
    post(server, "pay", "failed")
    server.stop()
    server.clock.move(-300 * 86_400)
    replace(server)
    post(server, "pay", "ok")
    server.run(*replace(server)[1])
    assert [row["notes"] for row in server.replay()] == [["failed"], ["ok"]]


def test_the_checklist_names_the_clocks_time_after_one_that_was_ahead(server):
    today = post(server, "early")["recorded_at"][:4]
    server.advance(4000)
    post(server, "ahead")
    server.stop()
    server.clock.move(-4000 * 86_400)
    server.start_all()
    back_up(server)
    years = re.findall(r"(?:access|recorded) after (\d{4})-", " ".join(replace(server)[0].split()))
    assert len(years) == 2 and all(int(year) <= int(today) + 1 for year in years)


def test_a_backup_of_another_history_is_named_and_recovered(server):
    first = back_up(server)
    post(server, "kept")
    second = back_up(server)
    replace(server, source=first)
    third = back_up(server)
    server.stop()
    shutil.rmtree(server.data())
    said, command = replace(server)
    assert (
        f"restored from: {third}" in said and f"{second} has, beyond the present store:\n  1 revision" in said
    )
    server.run(*command)
    assert current(server).keys() == {"kept"}


def test_revisions_that_were_recovered_and_compacted_are_not_missing(server):
    back_up(server)
    post(server, "run", stop_time=None)
    post(server, "run", **STOP)
    command = replace(server)[1]
    server.run(*command)
    server.run("compact", "--wait")
    assert "left to recover" in server.run(*command, "--dry-run").stdout


def test_after_until_the_printed_command_leaves_the_events_out(server):
    leaked = server.run("token", "create", "--application", "planox2", "--name", "leaked", "--json").json[
        "token"
    ]
    post(server, "good")
    cut = post(server, "forged")["sequence"]
    back_up(server)
    server.run("token", "delete", "leaked")
    said, command = replace(server, "--until", str(cut))
    assert "without the events, start Daybook" in said and "To get them back" not in said
    server.run(*command)
    assert current(server).keys() == {"good"}
    assert server.ask("GET", "/v1/self", token=leaked).status == 401


def test_erased_ids_are_closed_while_clients_post(server):
    back_up(server)
    names = [f"person-{number}" for number in range(120)]
    server.append([event(name) for name in names], server.token)
    server.call("POST", "/v1/erasures/batch", {"unique_ids": names, "reason": "request"})
    server.stop()
    command = ["recover", server.data().rename(server.directory / "old"), "--data", server.data()]
    replace(server)
    assert "120 erasures of events that the present store lacks" in server.run(*command, "--dry-run").stdout
    post(server, names[0])
    with Load(server.port, server.token, "busy", clients=1) as load:
        load.until_more(5)
        server.run(*command)
    assert all(
        receipt.get("erased") for receipt in server.append([event(name) for name in names], server.token)
    )
    assert not any(row.get("unique_id") in names for row in server.replay())
    server.restart()
    server.run("backup", undated(server.directory / "after"), "--verify")
    assert post(server, names[-1])["erased"]


def test_a_mark_is_not_closed_if_the_log_has_moved_on(server):
    end = post(server, "newest")["sequence"]
    body = {"marks": ["ab" * 32], "reason": "request", "until": end}
    assert server.call("POST", "/v1/erasures/marks", body) == {"outcomes": ["outdated"]}
    assert server.ask("POST", "/v1/erasures/marks", body, token=server.token).status == 403
    assert server.ask("POST", "/v1/erasures/marks", body | {"marks": ["ab"]}).status == 400


def test_the_first_writers_and_the_open_runs_of_users_are_named_and_recorded(server):
    user = api(server, "users/create", email="ada@example.com", password=PASSWORD, records=["client"])
    back_up(server)
    login = {"email": "ada@example.com", "password": PASSWORD, "application": "planox2"}
    session = sensitive(server.port, "sessions/create", login).json["data"]["token"]
    server.append([event("open", stop_time=None), event("ended", **STOP)], session)
    said = server.run(*replace(server)[1]).stdout
    assert re.search(r"first writers: ada@example.com \(\w+\) 2\n.*cannot end.*: open\n", said), user
    (record,) = [
        row for row in server.replay("resource=administration") if row["action"] == "cluster/recover"
    ]
    (run,) = [row for row in server.replay() if row["unique_id"] == "open"]
    assert record["details"]["open_runs"] == [str(run["sequence"])]
    assert [writer.partition(":")[2] for writer in record["details"]["writers"]] == ["2"]


@pytest.mark.parametrize("is_in_place", [True, False])
def test_a_dropped_receiver_gets_nothing_until_the_administrator_says_so(server, is_in_place):
    with Receiver(allocate(1), lambda _, body: [body.decode()]) as receiver:
        server.run("target", "create", "vendor", "--kind", "json", input=f"http://127.0.0.1:{receiver.port}/")
        server.run("sink", "create", "vendor", "--kind", "json", "--batch")
        server.run("monitor", "create", "all", "--all-scripts", "--notify", "json:vendor")
        api(server, "alerts/update", rules='alert = script_name is "Payroll" -> json:vendor\n')
        server.call(
            "PUT",
            "/v1/mail",
            {"server": "smtp://127.0.0.1:9", "insecure_plain": True, "from": "a@example.com"},
        )
        back_up(server)
        server.run("alert", "set", "/dev/null")
        for words in (
            ("sink", "delete", "vendor"),
            ("monitor", "delete", "all"),
            ("target", "delete", "vendor"),
            ("mail", "delete"),
        ):
            server.run(*words)
        post(server, "secret", {"outcome": "failed"}, script_name="Payroll", **STOP)
        if is_in_place:
            said, command = replace(server)
        else:
            server.stop()
            (server.data() / "node").rename(old := server.directory / "old")
            said, _ = replace(server)
            said += server.run(*(command := ["recover", old, "--data", server.data()]), "--dry-run").stdout
        for line in (
            "sinks/delete: vendor",
            "monitors/delete: all",
            "targets/delete: vendor",
            "alerts/update",
            "mail/delete",
        ):
            assert f"\n  {line}" in said
        server.run(*command)
        for store in server.data().glob("set-aside-*"):
            shutil.rmtree(store)
        # A second restore of the same backup knows only the store that the first one made.
        server.run(*replace(server)[1])
        status = server.status()
        assert (status["sinks"][0]["state"], status["alerting"]["notify"], status["mail"]["alerts"]) == (
            "paused",
            [],
            0,
        )
        assert server.call("GET", "/v1/monitors")["monitors"][0]["muted_until"].startswith("9999")
        assert "secret" not in str(receiver.taken)
        server.run("sink", "resume", "vendor")
        server.run("recover", server.data())
        until(lambda: "secret" in str(receiver.taken), TIMEOUT, "the resumed sink delivers")


@pytest.mark.parametrize("keeps_newer_store", [False, True])
def test_a_recovery_whose_stores_are_partly_deleted_keeps_its_order(server, keeps_newer_store):
    first = back_up(server)
    post(server, "pay", "older")
    replace(server)
    post(server, "pay", "newer")
    second = back_up(server)
    server.run(*replace(server, source=first if keeps_newer_store else second)[1])
    shutil.rmtree(min(server.data().glob("set-aside-*")))
    server.run(*replace(server, source=first if keeps_newer_store else second)[1])
    assert current(server) == {"pay": ["newer"]}


def test_named_stores_give_their_erasures_although_a_set_aside_one_has_them_too(server):
    post(server, "person")
    back_up(server)
    server.run("erase", "person", "--reason", "request", "--wait")
    server.stop()
    copies = [shutil.copytree(server.files(), server.directory / name) for name in ("old-1", "old-2")]
    server.start_all()
    post(server, "later")
    server.stop()
    (server.data() / "node").rename(server.directory / "unseen")
    replace(server)
    shutil.copytree(copies[0], server.data() / "set-aside-2020-01-01T000000Z")
    assert "person" in current(server)
    server.run("recover", *copies, "--data", server.data())
    assert "person" not in current(server)


def test_backups_are_no_old_stores_in_json(server):
    first = back_up(server)
    post(server, "later")
    second = back_up(server)
    server.stop()
    result = server.offline("restore", first, "--data", server.directory / "new", "--json").json
    assert result["old_stores"] == [] and [row["path"] for row in result["other_backups"]] == [str(second)]


def test_events_are_recovered_while_the_log_is_ahead_of_the_clock(server):
    server.advance(1)
    post(server, "early")
    server.stop()
    server.clock.move(-86_400)
    server.start_all()
    post(server, "erased")
    back_up(server)
    names = {post(server, name)["unique_id"] for name in "abcde"}
    server.call("POST", "/v1/erasures", {"unique_id": "erased", "reason": "request"})
    server.run(*replace(server)[1])
    assert current(server).keys() == {"early", *names}


def test_a_sink_whose_target_has_moved_starts_paused(server):
    for name in ("moved", "kept"):
        server.run("target", "create", name, "--kind", "json", input="http://127.0.0.1:9/old")
        server.run("sink", "create", name, "--kind", "json")
    server.run("monitor", "create", "all", "--all-scripts", "--notify", "json:moved")
    back_up(server)
    server.run("target", "update", "moved", input="http://127.0.0.1:9/new")
    said = " ".join(replace(server)[0].split())
    assert (
        "the sink moved is paused" in said
        and "the monitor all is muted" in said
        and "the sink kept is paused" not in said
    )
    server.run("sink", "resume", "moved")
    server.run("recover", server.data())
    assert all(sink["state"] != "paused" for sink in server.status()["sinks"])
