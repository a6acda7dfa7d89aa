"""Stored targets: their commands and key, delivery through failovers and restores, and where no secret is."""

import json
import os
import pty
import re
import shlex
import shutil
import tarfile

import pytest
from support.chat_services import ChatServices, Hook
from support.harness import until
from support.ports import allocate
from support.releases import BY_VERSION
from support.restoring import restore
from support.smtp_mock import server_context
from support.stored_files import holding
from support.stores import RecordedStore
from support.wire import event

SECRET = "T0psecret7Xq"
KEY = "genesis.target-key"


class Receivers:
    """Webhooks on loopback, each with `SECRET` in its URL."""

    def __init__(self, tls):
        self.services = ChatServices(allocate(1), server_context(tls), "https://daybook.example.com/")
        self.flags = ("--sink-ca", str(tls.authority), "--sink-allow", "127.0.0.1")

    def hook(self, name, kind="json"):
        """A new webhook, and the text of its secret."""
        path = f"/{name}/{SECRET}"
        self.services.hooks[path] = hook = Hook(kind)
        return hook, f"https://127.0.0.1:{self.services.port}{path}\nAuthorization: Bearer {SECRET}\n"

    def store(self, cluster, name, kind="json"):
        hook, text = self.hook(name, kind)
        cluster.run("target", "create", name, "--kind", kind, input=text)
        return hook


@pytest.fixture(scope="class")
def receivers(tls):
    made = Receivers(tls)
    yield made
    made.services.stop()
    assert made.services.faults == []


def listed(cluster, to="a"):
    return {row["name"]: row for row in cluster.call("GET", "/v1/targets", to=to)["details"]}


def restored_key(server):
    return server.data().with_name(f"{server.data().name}.target-key")


def findings(cluster, to="a"):
    return [row["finding"] for row in cluster.status(to)["findings"]]


def alert(cluster, hook, unique_id):
    """Posts an event that the rules send to `hook`, and waits for it."""
    cluster.append([event(unique_id, script_name="loud", application="planox2")])
    until(lambda: unique_id in hook.ids(), 90, f"the alert about {unique_id} arrives")


def set_rule(cluster, recipient):
    cluster.call("POST", "/api/v1/alerts/update", {"rules": f'alert = script_name is "loud" -> {recipient}'})


def stored_ciphertext(directory, name):
    """The first bytes of the newest one. In a command they follow the name, kind, key id and length."""
    data = b"".join(path.read_bytes() for path in sorted(directory.glob("*.segment*")))
    marker = len(name).to_bytes(4, "little") + name.encode() + b"\x07"
    start = data.rindex(marker) + len(marker) + 8 + 4
    return data[start : start + 40]


@pytest.fixture(scope="class")
def server(start_cluster, receivers, scratch):
    (scratch / "secrets").mkdir()
    flags = ("--sink-secrets", scratch / "secrets", "--access-log", scratch / "access.log")
    return start_cluster(serve=True, gateway_flags=(*receivers.flags, *flags))


@pytest.fixture(scope="class")
def cluster(start_cluster, receivers):
    return start_cluster(gateway_flags=(*receivers.flags, "--loops", "2"))


@pytest.fixture(scope="class")
def hook(receivers):
    return receivers.hook("ops")


class TestOneServer:
    def test_a_fresh_server_has_a_private_key_outside_its_node(self, server):
        assert server.call("GET", "/v1/targets")["has_key"]
        assert (server.data() / KEY).stat().st_mode & 0o777 == 0o600
        assert holding(server.files(), (server.data() / KEY).read_bytes().strip()) == []

    def test_a_target_is_created_tested_and_listed(self, server, receivers):
        hook = receivers.store(server, "ops", "slack")
        assert "HTTP 200" in server.run("target", "test", "ops").stdout
        assert hook.taken[0].startswith("Test message from Daybook\n")
        assert hook.requests[0][0]["authorization"] == f"Bearer {SECRET}"
        assert until(lambda: listed(server)["ops"].get("last_delivery"), 60, "it is recorded")["ok"]
        assert server.call("GET", "/v1/targets")["targets"] == ["ops"]
        assert "delivered" in server.run("target", "list").stdout

    def test_a_failed_test_shows_the_status_and_not_the_body(self, server, receivers):
        receivers.store(server, "broken").standing = (500, f"private words {SECRET}", 0)
        done = server.run("target", "test", "broken", "--json", code=1)
        assert done.json == {"ok": False, "status": 500, "text": "HTTP 500"}
        until(lambda: "failed: HTTP 500" in server.run("target", "list").stdout, 60, "the error is listed")

    def test_the_list_has_the_outcome_of_a_test_at_once(self, server, receivers):
        hook = receivers.store(server, "flapping")
        for is_good in (False, True) * 5:
            hook.standing = None if is_good else (500, "", 0)
            assert server.call("POST", "/v1/targets/flapping/test", {})["ok"] == is_good
            assert listed(server)["flapping"]["last_delivery"]["ok"] == is_good

    def test_the_prompt_does_not_show_what_is_typed(self, server, receivers):
        hook, text = receivers.hook("typed")
        own, other = pty.openpty()
        words = ("target", "create", "typed", "--kind", "json")
        with server.spawn(*words, stdin=other, stderr=other, start_new_session=True) as command:
            shown = b""
            for count, line in enumerate([*text.splitlines(), ""], 1):
                while shown.count(b"shown): ") + shown.count(b"finish: ") < count:
                    shown += os.read(own, 4096)
                os.write(own, line.encode() + b"\n")
            assert command.wait() == 0
        shown += os.read(own, 4096)
        os.close(own)
        os.close(other)
        assert SECRET.encode() not in shown
        server.run("target", "test", "typed")
        assert hook.requests[0][0]["authorization"] == f"Bearer {SECRET}"

    def test_mistakes_are_refused_without_the_secret(self, server, receivers):
        _, text = receivers.hook("refused")
        good = {"name": "new", "kind": "json", "secret": text}
        for change, status in (
            ({"name": "ops"}, 409),
            ({"name": text[:60]}, 400),
            ({"kind": "splunk"}, 400),
            ({"secret": SECRET}, 400),
            ({"secret": f"{text}Host: {SECRET}"}, 400),
            ({"secret": text + "X: " + "y" * 16_384}, 400),
        ):
            response = server.ask("POST", "/v1/targets", good | change)
            assert (response.status, SECRET.encode() in response.body) == (status, False), change
        assert "missing" in server.run("target", "create", "new", "--kind", "json", code=2).stderr
        assert SECRET not in server.run("target", "test", text, code=2).stderr
        for verb in ("update", "test", "delete"):
            assert "No target" in server.run("target", verb, "new", input=text, code=1).stderr

    def test_a_repeated_request_has_its_first_result(self, server, receivers):
        body = {"name": "twice", "kind": "json", "secret": receivers.hook("twice")[1]}
        for request in [("POST", "/v1/targets", body)] * 2 + [("DELETE", "/v1/targets/twice")] * 2:
            server.call(*request, headers=[("Idempotency-Key", "once")])

    def test_only_the_clusters_administrators_change_targets(self, server):
        body = {"kind": "admin", "permissions": ["monitors/*", "sinks/*"]}
        token = server.call("POST", "/api/v1/tokens/create", body)["data"]["token"]
        assert not server.call("GET", "/v1/targets", token=token)["can_change"]
        for method, path in (("POST", ""), ("PUT", "/ops"), ("DELETE", "/ops"), ("POST", "/ops/test")):
            assert server.ask(method, f"/v1/targets{path}", {}, token).status == 403

    def test_a_file_is_listed_and_tested_and_keeps_its_name(self, server, receivers, scratch):
        hook, text = receivers.hook("filed")
        (scratch / "secrets" / "filed").write_text(text)
        assert listed(server)["filed"]["source"] == "file"
        for words in (("create", "filed", "--kind", "json"), ("update", "filed"), ("delete", "filed")):
            assert "A file in this gateway's" in server.run("target", *words, input=text, code=1).stderr
        server.run("target", "test", "filed", "--kind", "json")
        assert len(hook.taken) == 1

    def test_rules_monitors_and_sinks_deliver_and_keep_their_target(self, server, receivers):
        hooks = {name: receivers.store(server, name) for name in ("ruled", "watched", "fed")}
        set_rule(server, "json:ruled")
        server.call("POST", "/v1/monitors", {"name": "jobs", "targets": ["json:watched"]})
        server.run("sink", "create", "fed", "--kind", "json")
        server.call("POST", "/v1/monitors/jobs/test", {})
        alert(server, hooks["ruled"], "first")
        until(lambda: hooks["watched"].taken and "first" in hooks["fed"].ids(), 90, "all have arrived")
        for name, use in (("ruled", "alert rules"), ("watched", "monitor jobs"), ("fed", "sink fed")):
            assert until(lambda name=name: listed(server)[name].get("last_delivery"), 60, name)["ok"]
            assert listed(server)[name]["used_by"] == [use]
            assert use in server.run("target", "delete", name, code=1).stderr

    def test_another_kind_is_refused_with_the_right_spelling(self, server):
        done = server.run("monitor", "create", "odd", "--all-scripts", "--notify", "teams:ops", code=1)
        assert "write slack:ops" in done.stderr
        rules = {"rules": 'alert = script_name is "loud" -> teams:ops'}
        response = server.ask("POST", "/api/v1/alerts/update", rules)
        assert (response.status, b"write slack:ops" in response.body) == (400, True)
        server.run("target", "test", "ops", "--kind", "teams")

    def test_a_replaced_or_deleted_ciphertext_leaves_the_files(self, server, receivers):
        old, deleted, kept = (stored_ciphertext(server.files(), name) for name in ("ruled", "broken", "fed"))
        hook, text = receivers.hook("moved")
        server.run("target", "update", "ruled", input=text)
        server.run("target", "delete", "broken")
        until(lambda: not holding(server.files(), old, deleted), 120, "the ciphertexts are gone", 0.5)
        assert holding(server.files(), kept)
        server.restart()
        alert(server, hook, "second")
        assert "broken" not in listed(server)

    def test_the_heartbeat_and_the_address_check_apply(self, server, receivers):
        hook, text = receivers.hook("pulse", "heartbeat")
        server.restart(1, "--heartbeat", "pulse", "--heartbeat-every-s", "1")
        until(lambda: "target-unreadable" in findings(server), 60, "the missing target is a finding")
        assert "no json target pulse" in " ".join(server.run("doctor", code=1).stdout.split())
        server.run("target", "create", "pulse", "--kind", "json", input=text)
        until(lambda: listed(server)["pulse"].get("last_delivery", {}).get("ok"), 60, "it is listed")
        assert "target-unreadable" not in findings(server)
        assert "heartbeat" in server.run("target", "test", "pulse", code=1).stderr
        until(lambda: hook.taken, 60, "a heartbeat")
        assert "heartbeat" in server.run("target", "delete", "pulse", code=1).stderr
        usual, server.gateway_flags = server.gateway_flags, []
        server.restart()
        assert "--sink-allow" in server.run("target", "test", "typed", code=1).stderr
        server.gateway_flags = usual
        server.restart()

    def test_no_file_backup_log_or_response_has_a_secret(self, server, scratch):
        body = {"kind": "admin", "permissions": ["cluster/backup"]}
        token = server.call("POST", "/api/v1/tokens/create", body)["data"]["token"]
        assert KEY in server.run("backup", scratch / "backup", token=token).stdout
        assert server.run("backup", scratch / "backup", "--json", token=token).json["needs_target_key"]
        assert holding(scratch / "backup", SECRET.encode(), (server.data() / KEY).read_bytes()[-65:-1]) == []
        assert holding(server.directory, SECRET.encode()) == []
        paths = ("/v1/targets", "/v1/cluster", "/v1/sinks", "/metrics", "/v1/events?resource=administration")
        told = b"".join(server.ask("GET", path).body for path in paths)
        assert SECRET.encode() not in told + (scratch / "access.log").read_bytes()

    def test_a_restore_with_the_key_delivers(self, server, receivers, scratch):
        shutil.copy(server.data() / KEY, scratch / "key")
        restore(server, scratch / "backup", "--target-key", scratch / "key")
        told = server.offline("restore", scratch / "backup", "--data", scratch / "without-tokens").stdout
        for words in ("ping URLs get 404", "--keep-tokens", "--sink-allow"):
            assert words in " ".join(told.split())
        assert holding(server.data(), (scratch / "key").read_bytes().strip()) == []
        alert(server, receivers.services.hooks[f"/moved/{SECRET}"], "restored")
        assert "target-unreadable" not in findings(server)
        server.offline("verify", scratch / "backup")
        server.offline("segment", "verify", "--data", server.data())

    def test_a_second_node_keeps_the_key_out_of_the_first_ones_directory(self, server, scratch):
        words, first = ("restore", scratch / "backup", "--data"), scratch / "d1"
        server.offline(*words, first, "--members", "1=127.0.0.1:7401,2=127.0.0.1:7402,3=127.0.0.1:7403")
        flags = ("--genesis", first / "genesis", "--node", "2", "--target-key", scratch / "key")
        server.offline(*words, scratch / "d2", *flags)
        assert not (first / KEY).exists()
        assert (scratch / "d1.target-key").read_bytes() == (scratch / "key").read_bytes()

    def test_setup_restores_with_the_key_and_says_if_it_is_missing_or_wrong(self, server, scratch):
        (scratch / "wrong").write_text("daybook-target-key-1:" + "1" * 64)
        words = ("setup", "--hosts", "127.0.0.1,127.0.0.2,127.0.0.3", "--restore", scratch / "backup")
        for name in ("key", "wrong", "none"):
            flags = () if name == "none" else ("--target-key", scratch / name)
            done = server.offline(*words, "--out", scratch / f"setup-{name}", *flags)
            assert ("The key of stored targets" in done.stdout) == (name != "key")
            assert ("is not the key" in done.stderr) == (name == "wrong")
            with tarfile.open(scratch / f"setup-{name}" / "127.0.0.2.tar") as archive:
                keys = [archive.extractfile(each).read() for each in archive.getnames() if each == KEY]
            assert keys == [(scratch / "key").read_bytes()] * (name == "key")

    def test_without_the_key_there_is_a_finding_and_no_new_key(self, server, receivers, scratch):
        restored_key(server).unlink()
        restore(server, scratch / "backup")
        assert not listed(server)["ruled"]["readable"]
        assert "target-unreadable" in findings(server)
        assert b'daybook_findings{finding="target-unreadable"} 1' in server.ask("GET", "/metrics").body
        assert "its URL again" in " ".join(server.run("doctor", code=1).stdout.split())
        assert "URL again" in server.run("target", "test", "ruled", code=1).stderr
        text = receivers.hook("again")[1]
        assert "no target key" in server.run("target", "update", "ruled", input=text, code=1).stderr
        assert not restored_key(server).exists()

    def test_a_new_key_and_the_urls_mend_it(self, server, receivers):
        names = [name for name, row in listed(server).items() if not row["readable"]]
        hook, text = receivers.hook("again")
        server.run("target", "update", "ruled", "--new-key", input=text)
        assert restored_key(server).exists() and not (server.data() / KEY).exists()
        for name in names:
            server.run("target", "update", name, input=text if name == "ruled" else receivers.hook(name)[1])
        alert(server, hook, "mended")
        assert "target-unreadable" not in findings(server)


def test_an_address_that_needs_sink_allow_is_a_finding(start_cluster, receivers):
    server = start_cluster(serve=True)
    receivers.store(server, "near")
    told = " ".join(server.run("doctor", code=1).stdout.split())
    assert "is not allowed to send to 1 target: near" in told and "--sink-allow" in told


def test_the_printed_steps_replace_the_lost_key_of_a_cluster(start_cluster, receivers):
    cluster = start_cluster(gateway_flags=receivers.flags)
    cluster.offline("target", "create-key", "--genesis", cluster.genesis)
    receivers.store(cluster, "lost")
    os.remove(f"{cluster.genesis}.target-key")
    assert not listed(cluster)["lost"]["readable"]
    update, text = ("target", "update", "lost", "--new-key"), receivers.hook("found")[1]
    refusal = " ".join(cluster.run(*update, input=text, code=1).stderr.split())
    cluster.offline(*shlex.split(re.findall("`daybook (target create-key[^`]*)`", refusal)[0]))
    cluster.run(*update, input=text)
    cluster.run("target", "test", "lost")


class TestCluster:
    def test_a_cluster_gets_its_key_without_a_restart(self, cluster, hook):
        words = ("target", "create", "ops", "--kind", "json")
        assert "create-key" in cluster.run(*words, input=hook[1], code=1).stderr
        cluster.offline("target", "create-key", "--genesis", cluster.genesis)
        assert (
            "exists"
            in cluster.offline("target", "create-key", "--genesis", cluster.genesis, code=None).stderr
        )
        cluster.run(*words, input=hook[1])
        set_rule(cluster, "json:ops")

    def test_a_gateway_with_another_key_neither_stores_nor_delivers(self, cluster, hook, scratch):
        (scratch / "other").write_text("daybook-target-key-1:" + "2" * 64)
        cluster.restart("c", "--target-key", scratch / "other")
        for words in (("create", "more", "--kind", "json"), ("update", "ops")):
            assert "is not that of" in cluster.run("target", *words, input=hook[1], to="c", code=1).stderr
        assert "target-unreadable" not in findings(cluster)
        assert f"{cluster.urls('c')} cannot decrypt" in json.dumps(
            cluster.run("doctor", "--json", to="ac", code=1).json
        )
        alert(cluster, hook[0], "before")

    def test_a_file_hides_a_stored_target_only_on_its_gateway(self, cluster, receivers, scratch):
        filed, text = receivers.hook("local")
        (scratch / "files").mkdir()
        (scratch / "files" / "both").write_text(text)
        cluster.restart("b", "--sink-secrets", scratch / "files")
        stored = receivers.store(cluster, "both")
        for gateway in "ab":
            cluster.run("target", "test", "both", "--kind", "json", to=gateway)
        assert (len(filed.taken), len(stored.taken)) == (1, 1)

    def test_a_damaged_key_file_is_named_in_the_log(self, cluster, scratch):
        (scratch / "other").write_text("damaged")
        until(lambda: "is not a key" in cluster.log("c"), 60, "the gateway says why it has no key")

    def test_another_leader_and_gateway_deliver(self, cluster, hook):
        cluster.seal()
        cluster.kill_leader()
        cluster.restart("b")
        until(lambda: listed(cluster, "b")["ops"].get("last_delivery"), 60, "gateway b knows the delivery")
        cluster.stop("a")
        assert cluster.post("after", to="b", script_name="loud").status == 200
        until(lambda: "after" in hook[0].ids(), 90, "gateway b delivers")

    def test_a_restart_from_state_tables_keeps_it(self, cluster, hook):
        cluster.stop_all()
        cluster.start_all()
        alert(cluster, hook[0], "restarted")
        assert holding(cluster.directory, SECRET.encode()) == []


@pytest.mark.parametrize("is_writable", [True, False])
def test_a_restored_server_makes_its_key_outside_or_starts_without(start_cluster, tmp_path, is_writable):
    server = start_cluster(serve=True)
    server.run("backup", tmp_path / "backup")
    if not is_writable:
        # The key's name is then too long for a file, which stops root too.
        long = server.data().with_name("d" * 250)
        server.stop()
        shutil.rmtree(server.data())
        server.offline("restore", tmp_path / "backup", "--data", long, "--keep-tokens")
        server.data().symlink_to(long)
        server.start_all()
    else:
        restore(server, tmp_path / "backup")
    assert server.call("GET", "/v1/targets")["has_key"] == is_writable
    assert restored_key(server).exists() == is_writable
    assert not (server.data() / KEY).exists()


def test_an_old_store_gets_its_key_and_keeps_its_file_targets(start_cluster, receivers):
    store = start_cluster(RecordedStore, release=BY_VERSION["0.3.0"].recording, flags=receivers.flags[:2])
    hook, text = receivers.hook("filed")
    (store.sink_secrets / "filed").write_text(text)
    stored = receivers.store(store, "phone")
    set_rule(store, "json:filed, json:phone")
    store.restart()
    alert(store, stored, "upgraded")
    until(lambda: "upgraded" in hook.ids(), 60, "the file still works")
