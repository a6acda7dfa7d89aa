"""Erasure leaves no copy: not in the cluster's own records, and not in the buffer of a sink."""

import json
import tempfile
import threading
from urllib.parse import quote

import pytest
from support.cluster import GATEWAY
from support.dated_backups import undated
from support.files import holds_text
from support.harness import until
from support.signed_backups import FREQUENT_CHECKPOINTS
from support.tar_exports import expect_strict
from support.wire import event, post

TERM = "erika@example.com"
HOST = "laptop-of-erika"


def succeed(cluster, method, path, body=None, token=None):
    response = cluster.ask(method, path, body, token)
    assert response.status == 200, f"the status of {path}: {response.body!r}"
    return response


def records(cluster):
    return list(succeed(cluster, "GET", "/v1/events?resource=administration").lines)


def quoting(cluster, text):
    return [row for row in records(cluster) if text in json.dumps(row).lower()]


def erase(cluster, text, *flags, reason="request 12"):
    words = ("erase", "--search", text, "--at-most", "5", "--reason", reason, "--wait")
    return cluster.run(*words, *flags).stdout


def check_gone(cluster, text, scratch):
    for node in (1, 2, 3):
        assert not holds_text(cluster.data(node), text), f"node {node} has no file with {text}"
    for member in (1, 2, 3, GATEWAY):
        assert text not in cluster.log(member), f"the log of {member} does not have {text}"
    backup = tempfile.mkdtemp(dir=scratch)
    cluster.run("backup", undated(backup))
    assert not holds_text(backup, text), f"a new backup does not have {text}"
    cluster.offline("verify", backup)


def quote_everywhere(cluster, hook_url):
    """Eleven records with the term, and earlier alert rules."""
    cluster.append([event("order-1", notes=[TERM]), event("order-2")], token=cluster.token)
    succeed(cluster, "GET", f"/v1/export?search.term={TERM}")
    succeed(cluster, "GET", f"/v1/events?search.term=mail+to+{TERM.upper()}", token=cluster.token)
    succeed(cluster, "GET", f"/v1/events?file_name={TERM}")
    succeed(cluster, "POST", "/api/v1/audit_events_fmp/index", {"search": {"term": TERM}})
    counted = {"filters": [f"script_name:{TERM}"], "by": "host_name"}
    succeed(cluster, "POST", "/api/v1/audit_events_fmp/counts", counted)
    succeed(cluster, "POST", "/v1/subscriptions", {"name": "watch", "search.term": TERM})
    succeed(cluster, "DELETE", "/v1/subscriptions/watch")
    create_sink(cluster, hook_url, "old", {"search.term": TERM})
    succeed(cluster, "DELETE", "/v1/sinks/old")
    set_alert(cluster, TERM)
    set_alert(cluster, "other")


def create_sink(cluster, hook_url, name, more):
    address = f"{hook_url}/{name}"
    succeed(cluster, "POST", "/v1/sinks", {"name": name, "kind": "webhook", "address": address, **more})


def set_alert(cluster, text):
    rules = f'from = daybook@example.com\nalert = notes contains "{text}" -> ops@example.com\n'
    succeed(cluster, "POST", "/api/v1/alerts/update", {"rules": rules})


@pytest.fixture(scope="class")
def cluster(start_cluster):
    """It records reads."""
    cluster = start_cluster(flags=FREQUENT_CHECKPOINTS)
    cluster.run("settings", "record_reads=true")
    return cluster


@pytest.fixture(scope="class")
def quotes(cluster, hook_url):
    """The records with the term, as they were before its erasure."""
    quote_everywhere(cluster, hook_url)
    return quoting(cluster, TERM)


@pytest.fixture(scope="class")
def hook(cluster, hook_url, start_hook):
    receiver = start_hook(lambda _, body: [body.decode()])
    create_sink(cluster, hook_url, "hook", {})
    return receiver


def check_not_sent(cluster, hook, name, resume):
    cluster.run("erase", name, "--reason", "request 12", "--wait")
    hook.answer = lambda _: 200
    resume()
    cluster.append([event(f"after-{name}")], token=cluster.token)
    until(lambda: any(f"after-{name}" in body for body in hook.taken), 60, "the next event")
    assert [body for body in hook.taken if f"notes of {name}" in body] == []


def test_a_replay_of_an_erased_id_has_its_stubs_with_every_resource(cluster):
    events = [event("gone-1", notes=[str(number)]) for number in range(2)] + [event("gone-2")]
    receipts = cluster.append(events, token=cluster.token)
    cluster.run("erase", "gone-1", "gone-2", "--at-most", "2", "--reason", "request 13", "--wait")
    for query in ("", "&resource=all"):
        rows = succeed(cluster, "GET", f"/v1/events?unique_id=gone-1{query}").lines
        assert [(row["sequence"], row["erased"]) for row in rows] == [
            (receipt["sequence"], True) for receipt in receipts[:2]
        ], query


class TestOwnRecords:
    def test_no_file_and_no_new_backup_has_an_erased_term(self, cluster, scratch, quotes):
        assert len(quotes) == 11
        preview = cluster.run("erase", "--search", TERM, "--dry-run", "--json").json
        said = erase(cluster, TERM)
        check_gone(cluster, TERM, scratch)
        assert "no file of a node that answers has the bytes" in said, said
        assert [row["sequence"] for row in preview["records"]] == [row["sequence"] for row in quotes]

    def test_the_record_of_the_erasure_names_the_erased_records(self, cluster, quotes):
        """The erasure's record names the erased records, and who made them when."""
        details = [row for row in records(cluster) if "records" in row["details"]][-1]["details"]
        assert details["sequences"] == [row["sequence"] for row in quotes]
        for name in ("action", "written_by", "recorded_at"):
            assert [row[name] for row in details["records"]] == [row[name] for row in quotes], name
        stubs = {row["sequence"]: row for row in succeed(cluster, "GET", "/v1/events?resource=all").lines}
        for row in quotes:
            stub = stubs[row["sequence"]]
            assert (stub.get("erased"), stub["leaf_hash"]) == (True, row["leaf_hash"])

    def test_a_complete_export_proves_that_they_were_erased(self, cluster, scratch):
        cluster.run("export", "--complete", "--out", str(scratch / "all.tar"))
        expect_strict(scratch / "all.tar", succeed(cluster, "GET", "/tlog/vkey").body.decode().strip())

    def test_a_live_subscription_sink_or_rule_is_named_until_it_is_deleted(self, cluster, scratch, hook_url):
        text = "franz@example.com"
        succeed(cluster, "POST", "/v1/subscriptions", {"name": "live", "search.term": text})
        create_sink(cluster, hook_url, "feed", {"search.term": text})
        set_alert(cluster, text)
        for said in (cluster.run("erase", "--search", text, "--dry-run").stdout, erase(cluster, text)):
            for name in ("the subscription live", "the sink feed", "the alert rules"):
                assert f"the text stays in {name}" in said, said
            assert "no file" not in said, said
        succeed(cluster, "DELETE", "/v1/subscriptions/live")
        succeed(cluster, "DELETE", "/v1/sinks/feed")
        set_alert(cluster, "other")
        assert "no file" in erase(cluster, text)
        check_gone(cluster, text, scratch)

    def test_a_text_that_updates_took_from_a_sink_goes(self, cluster, scratch, hook_url):
        """A text that updates gave to a sink and took away again goes, and the sink stays."""
        text = "gerda@example.com"
        create_sink(cluster, hook_url, "changed", {})
        succeed(cluster, "POST", "/v1/sinks/changed/update", {"search.term": text})
        assert "the text stays in the sink changed" in erase(cluster, text)
        succeed(cluster, "POST", "/v1/sinks/changed/update", {"filters": [f"host_name:{text}"]})
        succeed(cluster, "POST", "/v1/sinks/changed/update", {"search.term": "", "filters": []})
        assert "no file" in erase(cluster, text)
        check_gone(cluster, text, scratch)
        succeed(cluster, "DELETE", "/v1/sinks/changed")

    def test_the_name_of_a_host_leaves_the_notifications(self, cluster, scratch):
        application = cluster.call("GET", "/v1/self", token=cluster.token)["application"]
        cluster.run("application", "update", application, "--date-order", "mdy")
        late = event("order-3", host_name=HOST, start_time="24/11/2026 15:11:25", token=cluster.token)
        assert post(cluster.port, "/api/v1/audit_events_fmp/create", late).status == 200
        until(lambda: HOST in cluster.run("notification", "list").stdout, 60, "the notification")
        said = cluster.run("erase", "--filter", f"host_name:{HOST}", "--dry-run").stdout
        erase(cluster, HOST)
        check_gone(cluster, HOST, scratch)
        assert HOST not in cluster.run("notification", "list").stdout + cluster.run("status").stdout
        assert "1 notification: only --search erases these" in said, said

    def test_a_term_that_matches_the_trail_of_changes_erases_none_of_it(self, cluster):
        succeed(cluster, "POST", "/api/v1/tokens/create", {"name": "csv robot", "kind": "admin"})
        succeed(cluster, "GET", "/v1/export?format=csv")
        before = records(cluster)
        for text in ("csv", "request 12"):
            report = json.loads(erase(cluster, text, "--json", reason="asked"))
            assert report["records_erased"] == 0, f"records erased for {text}"
            assert report["remaining"], f"what keeps {text} is named"
        assert records(cluster)[: len(before)] == before

    def test_a_reason_that_has_the_text_is_refused_also_in_a_dry_run(self, cluster):
        words = ["erase", "--search", "nobody", "--dry-run", "--reason", "Nobody asked"]
        said = cluster.run(*words, code=1).stderr
        assert "--reason contains the text" in said, said

    def test_records_about_a_held_event_stay(self, cluster):
        cluster.append([event("held-1", notes=["gustav"])], token=cluster.token)
        cluster.run("hold", "add", "held-1", "--reason", "case 4711")
        succeed(cluster, "GET", "/v1/export?search.term=gustav")
        cluster.run("erase", "--search", "gustav", "--at-most", "1", "--reason", "r", code=1)
        assert len(quoting(cluster, "gustav")) == 1, "records of searches that find the event"
        succeed(cluster, "GET", "/v1/export?unique_id=held-1&search.term=hilde")
        assert "under a legal hold" in erase(cluster, "hilde")
        assert len(quoting(cluster, "hilde")) == 1, "records of reads of the event"

    def test_the_purpose_erasure_hides_no_ordinary_search(self, cluster):
        """Purpose=erasure hides no ordinary search, and applications erase no records."""
        target = "/v1/events?purpose=erasure&search.term=gustav"
        rows = succeed(cluster, "GET", target).lines
        assert [row["unique_id"] for row in rows] == ["held-1"]
        assert set(rows[0]) == {"unique_id", "sequence", "revision", "recorded_at", "leaf_hash"}
        assert {"purpose": "erasure"} in [row["details"] for row in records(cluster)[-2:]]
        succeed(cluster, "GET", target, token=cluster.token)
        assert len(quoting(cluster, "gustav")) == 2
        order = {"search.term": "gustav", "reason": "r"}
        assert cluster.ask("POST", "/v1/erasures/records", order, cluster.token).status == 403

    def test_more_records_than_fit_into_one_entry_are_erased(self, cluster, hook_url):
        # The erasure's record restates the address of a sink.
        sink = {"search.term": "ingrid", "address": f"{hook_url}/{'a' * 2000}"}
        for _ in range(20):
            create_sink(cluster, hook_url, "long", sink)
            succeed(cluster, "DELETE", "/v1/sinks/long")
        assert json.loads(erase(cluster, "ingrid", "--json"))["records_erased"] == 40
        entries = [row for row in records(cluster) if "aaaa" in json.dumps(row["details"].get("records"))]
        assert len(entries) >= 2
        assert quoting(cluster, "ingrid") == []

    def test_the_secret_of_a_token_reaches_no_record_and_no_tar(self, cluster):
        token, secret = cluster.token, cluster.token[-43:]
        for path in ("events?until=1", "events/order-2?history=true", "export?format=tar&until=1"):
            for more in (f"&token={token}", f"&search.term=x?token={token}", f"&{token}"):
                body = cluster.ask("GET", f"/v1/{path}{more}").body
                assert secret.encode() not in body, f"the response to {path} has no secret"
        search = {"token": token, "search": {"term": token}, "filters": [f"host_name:{token}"]}
        succeed(cluster, "POST", "/api/v1/audit_events_fmp/index", search, token)
        assert secret not in json.dumps(records(cluster))
        assert len(quoting(cluster, f"{token[:-43]}[redacted]")) == 3

    def test_refused_parameters_are_not_recorded_and_a_mistaken_application_is_erased(self, cluster):
        for path in ("export", "events"):
            assert cluster.ask("GET", f"/v1/{path}?until=1&query=jutta").status == 400
            for name in ("application", "not_application"):
                succeed(cluster, "GET", f"/v1/{path}?until=1&{name}=jutta")
        succeed(cluster, "GET", "/v1/export?until=1&application=planox2")
        assert len(quoting(cluster, "jutta")) == 4
        report = json.loads(erase(cluster, "jutta", "--json"))
        assert (report["records_erased"], report["remaining"]) == (4, [])
        preview = cluster.run("erase", "--search", "planox2", "--dry-run", "--json").json
        assert preview["records"] == [], "erasable records with the name of an application"


class TestHoldersOfAText:
    def test_an_alert_rule_is_named_whatever_it_escapes(self, cluster):
        for text in (r"C:\Users\pmoser", 'Sepp "Seppi" Z'):
            set_alert(cluster, json.dumps(text)[1:-1])
            said = cluster.run("erase", "--search", text, "--dry-run").stdout
            assert "the text stays in the alert rules" in said, said
        set_alert(cluster, "other")

    def test_a_role_is_named_also_after_its_deletion(self, cluster):
        cluster.run("role", "create", "planox2/r", "--name", "Xanthos", "--permission", "events/replay")
        said = erase(cluster, "xanthos")
        assert "the role planox2/r" in said and "no file" not in said, said
        cluster.run("role", "delete", "planox2/r")
        said = erase(cluster, "xanthos")
        assert "record of roles/create" in said and "no file" not in said, said

    def test_a_user_is_named_until_deleted(self, cluster):
        user = {"email": "karla@example.com", "records": ["employee"]}
        user_id = succeed(cluster, "POST", "/api/v1/users/create", user).json["data"]["id"]
        said = erase(cluster, "karla@example.com")
        assert f"daybook user delete {user_id}" in said and "no file" not in said, said
        cluster.run("user", "delete", user_id, "--wait")
        assert "no file" in erase(cluster, "karla@example.com")

    def test_json_inside_a_note_is_erased_by_its_own_spelling(self, cluster):
        spelling = r"j\u00fcrgen@example.de"
        cluster.append([event("nested", notes=[f'{{"m": "{spelling}"}}'])], token=cluster.token)
        succeed(cluster, "GET", f"/v1/export?search.term={quote(spelling)}")
        report = json.loads(erase(cluster, spelling, "--json"))
        assert (report["erased"], report["records_erased"]) == (1, 1)
        assert not any(holds_text(cluster.data(node), "rgen@example.de") for node in (1, 2, 3))

    def test_no_receipt_is_written_if_nothing_matched(self, cluster, scratch):
        receipt = scratch / "none.tar"
        words = ["erase", "--search", "nobody", "--at-most", "1", "--reason", "r", "--receipt", str(receipt)]
        said = cluster.run(*words).stderr
        assert "no receipt was written" in said and not receipt.exists(), said


class TestBuffersOfSinks:
    """The erasures go through another gateway than the one that delivers."""

    def test_a_paused_sink_does_not_send_an_erased_event(self, cluster, hook):
        hook.answer = lambda _: 401
        cluster.append([event("paused", notes=["notes of paused"])], token=cluster.token)
        until(
            lambda: cluster.call("GET", "/v1/sinks")["sinks"][0]["state"] == "paused", 60, "the sink pauses"
        )
        check_not_sent(cluster, hook, "paused", lambda: cluster.run("sink", "resume", "hook").stdout)

    def test_a_retrying_sink_does_not_send_an_erased_event(self, cluster, hook):
        posts, hook.answer = hook.posts, lambda _: 503
        cluster.append([event("retried", notes=["notes of retried"])], token=cluster.token)
        until(lambda: hook.posts > posts, 60, "the first attempt")
        check_not_sent(cluster, hook, "retried", lambda: None)

    def test_a_sink_with_a_busy_receiver_does_not_send_an_erased_event(self, cluster, hook):
        arrived, released = threading.Event(), threading.Event()

        def slowly(_):
            arrived.set()
            released.wait(120)
            return 200

        hook.answer = slowly
        cluster.append([event("first"), event("queued", notes=["notes of queued"])], token=cluster.token)
        assert arrived.wait(60)
        check_not_sent(cluster, hook, "queued", released.set)


def test_an_old_log_loses_the_term(old_store):
    words = ("erase", "--search", TERM, "--at-most", "1", "--reason", "request 12", "--wait")
    old_store.run("export", "--search", TERM, "--format", "ndjson")
    old_store.call("POST", "/v1/subscriptions", {"name": "other", "search.term": "kept"})
    said = old_store.run(*words).stdout
    assert "erased 1 administrative record" in said and "no file" in said, said
    assert not holds_text(old_store.files(), TERM)
    old_store.stop()
    old_store.start_all()
    rows = old_store.call("GET", "/v1/subscriptions")["subscriptions"]
    assert "kept" in [row.get("search.term") for row in rows], "a live term stays, after a restart"
