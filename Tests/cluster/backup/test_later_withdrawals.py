"""A restore repeats the holds and withdrawals of access that followed its backup, before the first start."""

import shutil

import pytest
from support.two_applications import PASSWORD, api, create_token, create_user, log_in
from support.wire import event, sensitive


@pytest.fixture
def server(start_cluster):
    server = start_cluster(serve=True, token_flags=("--application", "planox2"))
    yield server
    server.close()


def back_up(server):
    server.run("backup", server.directory / "backups", "--keep", "9")
    return max((server.directory / "backups").glob("2*"))


def replace(server, source, *flags):
    server.stop()
    said = server.offline("restore", source, "--data", server.data(), "--replace", *flags or ["--keep-tokens"]).stdout
    server.start_all()
    return " ".join(said.split())


def logs_in(server, name, password=PASSWORD):
    login = {"email": f"{name}@example.com", "password": password, "application": "planox2"}
    return sensitive(server.port, "sessions/create", login).json["code"] == 200


def works(server, token):
    return server.ask("GET", "/v1/self", token=token).status == 200


def roles(server, name):
    return api(server, "users/read", id=f"{name}@example.com")["roles"]


@pytest.mark.parametrize("source", ["replaced store", "newer backup"])
def test_no_ended_access_works_from_the_first_start_on(server, source):
    leaked, kept = (create_token(server, "planox2", name=name) for name in ("leaked", "kept"))
    server.run("role", "create", "planox2/clerk", "--permission", "events/replay", "--permission", "events/export")
    server.run("role", "create", "planox2/temp", "--permission", "events/export")
    for name in ("deleted", "suspended", "renewed", "kept"):
        create_user(server, name)
    create_user(server, "demoted", "planox2/clerk", "planox2/administrator", cluster_administrator=True)
    ended, open_session = log_in(server, "kept", "planox2"), log_in(server, "kept", "planox2")
    server.append([event("held")], kept)
    first = back_up(server)
    server.run("token", "delete", "leaked")
    api(server, "users/delete", id="deleted@example.com")
    api(server, "users/update", id="suspended@example.com", access="none")
    api(server, "users/update", id="renewed@example.com", password="another-good-password")
    api(server, "users/update", id="demoted@example.com", roles=["planox2/clerk"], cluster_administrator=False)
    api(server, "sessions/delete", token=ended)
    server.run("role", "update", "planox2/clerk", "--permission", "events/replay", "--permission", "events/subscribe")
    server.run("role", "delete", "planox2/temp")
    server.call("POST", "/api/v1/routes/withdraw", {"route": "users/client_register"})
    server.run("hold", "add", "held", "--reason", "audit")
    if source == "newer backup":
        back_up(server)
        server.stop()
        shutil.rmtree(server.data())
    said = replace(server, first)
    assert [works(server, token) for token in (leaked, ended, kept, open_session)] == [False, False, True, True]
    assert [name for name in ("deleted", "suspended", "renewed", "kept") if logs_in(server, name)] == ["kept"]
    assert "was changed: renewed@example.com." in said and not logs_in(server, "renewed", "another-good-password")
    demoted = api(server, "users/read", id="demoted@example.com")
    assert (demoted["roles"], demoted["cluster_administrator"]) == (["planox2/clerk"], False)
    listed = {row["slug"]: row["permissions"] for row in server.run("role", "list", "--json").rows}
    assert listed["clerk"] == ["events/replay"] and "temp" not in listed
    assert "Withdrawn routes and services: users/client_register." in said
    assert server.ask("POST", "/api/v1/users/client_register", {}, token=open_session).status == 404
    server.run("erase", "held", "--reason", "request", code=1)
    api(server, "users/update", id="renewed@example.com", password=PASSWORD)
    assert logs_in(server, "renewed")
    server.run("verify", back_up(server))


def test_access_that_was_granted_again_and_holds_that_were_released_stay_so(server):
    create_user(server, "ada")
    create_user(server, "promoted", "planox2/administrator")
    first = back_up(server)
    api(server, "users/update", id="ada@example.com", access="none")
    api(server, "users/update", id="promoted@example.com", roles=[], cluster_administrator=True)
    server.run("hold", "add", "run", "--reason", "audit")
    replace(server, first)
    assert not logs_in(server, "ada") and roles(server, "promoted") == ["planox2/administrator"]
    api(server, "users/update", id="ada@example.com", records=["employee"])
    server.run("hold", "delete", "run")
    for source in (back_up(server), first):
        replace(server, source)
        assert logs_in(server, "ada") and not server.run("hold", "list", "--json").rows


def test_a_store_that_turns_up_later_is_not_overruled_by_repeated_or_other_changes(server):
    create_user(server, "ada", "planox2/administrator")
    first = back_up(server)
    api(server, "users/update", id="ada@example.com", roles=[])
    back_up(server)
    api(server, "users/update", id="ada@example.com", password="another-good-password")
    server.stop()
    old = (server.data() / "node").rename(server.directory / "old")
    replace(server, first)
    api(server, "users/update", id="ada@example.com", first_name="Ada")
    assert logs_in(server, "ada") and roles(server, "ada") == []
    replace(server, first, "--keep-tokens", "--old-store", old)
    assert not logs_in(server, "ada")


def test_a_users_new_password_does_not_overrule_a_demotion(server):
    create_user(server, "ada", "planox2/administrator")
    first = back_up(server)
    api(server, "users/update", id="ada@example.com", roles=[])
    server.stop()
    old = (server.data() / "node").rename(server.directory / "old")
    replace(server, first)
    change = {"token": log_in(server, "ada", "planox2"), "password": PASSWORD, "new_password": "another-good-password"}
    assert sensitive(server.port, "users/change_password", change).json["code"] == 200
    replace(server, back_up(server), "--keep-tokens", "--old-store", old)
    assert roles(server, "ada") == [] and logs_in(server, "ada", "another-good-password")


def test_a_person_who_was_created_twice_stays_deleted(server):
    first = back_up(server)
    create_user(server, "dan")
    second = back_up(server)
    replace(server, first)
    create_user(server, "dan")
    third = back_up(server)
    replace(server, second)
    api(server, "users/delete", id="dan@example.com")
    assert "Deleted users: dan@example.com." in replace(server, third)
    assert not logs_in(server, "dan")


def test_an_old_store_of_another_daybook_is_refused(server, start_cluster):
    other = start_cluster(serve=True)
    other.stop()
    words = ("restore", back_up(server), "--data", server.directory / "new", "--old-store", other.data())
    assert "a store of another Daybook" in server.offline(*words, code=1).stderr


def test_setup_repeats_an_erasure_and_does_not_advise_recovering_it(server):
    server.append([event("erased")], server.token)
    first = back_up(server)
    server.run("erase", "erased", "--reason", "request", "--wait")
    back_up(server)
    said = server.offline("setup", "--hosts", "a.test,b.test,c.test", "--restore", first, "--out", server.directory / "setup").stdout
    assert "[x] 1 erasure" in said and "daybook recover" not in said


def test_a_case_whose_scope_was_changed_holds_both(server):
    server.run("hold", "add", "--case", "tax", "--script", "Invoices", "--reason", "audit")
    first = back_up(server)
    server.run("hold", "delete", "--case", "tax")
    server.run("hold", "add", "--case", "tax", "--script", "Payroll", "--reason", "audit")
    for _ in range(2):
        replace(server, first)
        cases = server.run("hold", "list", "--cases", "--json").rows
        assert {row["name"]: row["script_name"] for row in cases} == {"tax": "Invoices", "tax-2": "Payroll"}


@pytest.mark.parametrize("is_used", [False, True])
def test_tokens_that_a_restore_ended_stay_so_once_its_cluster_has_taken_an_event(server, is_used):
    first = back_up(server)
    replace(server, first, "--keep-tokens=false")
    if is_used:
        server.append([event("new")], (server.data() / "admin-token").read_text().strip())
    replace(server, first)
    assert works(server, server.token) != is_used


def test_an_erasure_after_a_backup_whose_last_segment_has_no_event_stands(server):
    server.append([event("erased"), event("kept")], server.token)
    replace(server, back_up(server))
    second = back_up(server)
    replace(server, second)
    server.run("erase", "erased", "--reason", "request")
    assert "has undone" not in replace(server, second)
    assert [row["unique_id"] for row in server.replay() if "script_name" in row] == ["kept"]


def test_each_of_three_nodes_repeats_what_an_old_store_has(start_cluster):
    cluster = start_cluster()
    leaked = create_token(cluster, "planox2", name="leaked")
    cluster.append(event(name, application="planox2") for name in ("erased", "kept"))
    backup, old = back_up(cluster), cluster.directory / "old"
    cluster.run("token", "delete", "leaked")
    cluster.run("erase", "erased", "--reason", "request", "--wait")
    cluster.until_equal()
    cluster.stop_all()
    shutil.copytree(cluster.data(), old)
    genesis = cluster.directory / "genesis"
    for path in cluster.directory.glob("genesis*"):
        path.unlink()
    members = ",".join(f"{node}={cluster.address(node)}" for node in cluster.founders)
    cluster.offline("init", "cluster", "--genesis", genesis, "--admin-token-file", cluster.directory / "new-token", "--members", members)
    for node in cluster.founders:
        shutil.rmtree(cluster.data(node))
        flags = ("--genesis", genesis, "--node", str(node), "--keep-tokens", "--old-store", old)
        cluster.offline("restore", backup, "--data", cluster.data(node), *flags)
    cluster.start_all()
    assert [row["unique_id"] for row in cluster.replay() if "script_name" in row] == ["kept"]
    assert not works(cluster, leaked)
    cluster.until_equal()
