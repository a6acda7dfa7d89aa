#!/usr/bin/env python3
"""Erasure leaves no copy: not in the cluster's own records, and not in the buffer of a sink.

Needs the packages of tools/requirements.txt.
"""

import json
import os
import subprocess
import sys
import tempfile
import threading
from collections.abc import Callable
from pathlib import Path
from typing import Any
from urllib.parse import quote

from support.files import holds_text
from support.harness import BINARY, ROOT, Cluster, Daybook, Suite, is_ready, until
from support.operations import append, daybook
from support.ports import allocate
from support.receivers import SECRET, Receiver
from support.stores import Store
from support.tar_exports import expect_strict
from support.wire import Answer, ask, bearer, equal, event, holds, post

PORT = allocate(12)
SENDER, HOOK = PORT + 9, PORT + 10
TERM = "erika@example.com"
HOST = "laptop-of-erika"


def call(cluster: Cluster, method: str, path: str, body: object = None, token: str = "") -> Answer:
    headers = [*bearer(token or cluster.admin_token), ("Content-Type", "application/json")]
    return ask(PORT, method, path, b"" if body is None else json.dumps(body).encode(), headers)


def succeed(cluster: Cluster, method: str, path: str, body: object = None, token: str = "") -> Answer:
    response = call(cluster, method, path, body, token)
    equal(response.status, 200, f"the status of {path}: {response.body!r}")
    return response


def records(cluster: Cluster) -> list[dict[str, Any]]:
    return list(succeed(cluster, "GET", "/v1/events?resource=administration").lines)


def quoting(cluster: Cluster, text: str) -> list[dict[str, Any]]:
    return [row for row in records(cluster) if text in json.dumps(row).lower()]


def erase(cluster: Cluster, text: str, *flags: str) -> str:
    words = ("erase", "--search", text, "--at-most", "5", "--reason", "request 12", "--wait")
    return str(daybook(cluster, *words, *flags))


def warnings(cluster: Cluster, words: list[str]) -> str:
    """The standard error of a command that succeeds."""
    where = ["--to", f"http://127.0.0.1:{PORT}", "--token-file", f"{cluster.directory}/admin-token"]
    return subprocess.run([BINARY, *words, *where], capture_output=True, text=True, check=True).stderr


def check_gone(cluster: Cluster, text: str, scratch: Path) -> None:
    for node in (1, 2, 3):
        holds(not holds_text(cluster.data(node), text), f"node {node} has no file with {text}")
    for member in (1, 2, 3, "gateway"):
        holds(text not in cluster.log(member), f"the log of {member} does not have {text}")
    backup = tempfile.mkdtemp(dir=scratch)
    daybook(cluster, "backup", backup)
    holds(not holds_text(backup, text), f"a new backup does not have {text}")
    verdict = subprocess.run([BINARY, "verify", backup], capture_output=True, text=True, check=False)
    equal(verdict.returncode, 0, f"the backup verifies: {verdict.stdout}{verdict.stderr}")


def quote_everywhere(cluster: Cluster) -> None:
    """Seven records with the term, and earlier alert rules."""
    append(cluster, [event("order-1", notes=[TERM]), event("order-2")])
    succeed(cluster, "GET", f"/v1/export?search.term={TERM}")
    succeed(cluster, "GET", f"/v1/events?search.term=mail+to+{TERM.upper()}", token=cluster.token)
    succeed(cluster, "GET", f"/v1/events?file_name={TERM}")
    succeed(cluster, "POST", "/api/v1/audit_events_fmp/index", {"search": {"term": TERM}})
    counted = {"filters": [f"script_name:{TERM}"], "by": "host_name"}
    succeed(cluster, "POST", "/api/v1/audit_events_fmp/counts", counted)
    succeed(cluster, "POST", "/v1/subscriptions", {"name": "watch", "search.term": TERM})
    succeed(cluster, "DELETE", "/v1/subscriptions/watch")
    create_sink(cluster, "old", {"search.term": TERM})
    succeed(cluster, "DELETE", "/v1/sinks/old")
    set_alert(cluster, TERM)
    set_alert(cluster, "other")


def create_sink(cluster: Cluster, name: str, more: dict[str, str]) -> None:
    address = f"http://127.0.0.1:{HOOK}/{name}"
    succeed(cluster, "POST", "/v1/sinks", {"name": name, "kind": "webhook", "address": address, **more})


def set_alert(cluster: Cluster, text: str) -> None:
    rules = f'from = daybook@example.com\nalert = notes contains "{text}" -> ops@example.com\n'
    succeed(cluster, "POST", "/api/v1/alerts/update", {"rules": rules})


def own_records(suite: Suite, cluster: Cluster, scratch: Path) -> None:
    with suite.check("after erase --search --wait no file of a node, and no new backup, has the term"):
        quote_everywhere(cluster)
        before = quoting(cluster, TERM)
        equal(len(before), 7, "records with the term")
        preview = json.loads(daybook(cluster, "erase", "--search", TERM, "--dry-run", "--json"))
        said = erase(cluster, TERM)
        check_gone(cluster, TERM, scratch)
        holds("no file of a node that answers has the bytes" in said, said)
        equal([row["sequence"] for row in preview["records"]], [row["sequence"] for row in before], "dry run")
    with suite.check("the erasure's record names the erased records, and who made them when"):
        details = [row for row in records(cluster) if "records" in row["details"]][-1]["details"]
        equal(details["sequences"], [row["sequence"] for row in before], "the sequences")
        for name in ("action", "written_by", "recorded_at"):
            equal([row[name] for row in details["records"]], [row[name] for row in before], name)
        stubs = {row["sequence"]: row for row in succeed(cluster, "GET", "/v1/events?resource=all").lines}
        for row in before:
            stub = stubs[row["sequence"]]
            equal((stub.get("erased"), stub["leaf_hash"]), (True, row["leaf_hash"]), "the stub")
    with suite.check("a complete export proves that they were erased"):
        daybook(cluster, "export", "--complete", "--out", str(scratch / "all.tar"))
        expect_strict(scratch / "all.tar", succeed(cluster, "GET", "/tlog/vkey").body.decode().strip())
    with suite.check("a live subscription, sink or alert rule is named, and goes once it is deleted"):
        text = "franz@example.com"
        succeed(cluster, "POST", "/v1/subscriptions", {"name": "live", "search.term": text})
        create_sink(cluster, "feed", {"search.term": text})
        set_alert(cluster, text)
        for said in (daybook(cluster, "erase", "--search", text, "--dry-run"), erase(cluster, text)):
            for name in ("the subscription live", "the sink feed", "the alert rules"):
                holds(f"the text stays in {name}" in said, said)
            holds("no file" not in said, said)
        succeed(cluster, "DELETE", "/v1/subscriptions/live")
        succeed(cluster, "DELETE", "/v1/sinks/feed")
        set_alert(cluster, "other")
        holds("no file" in erase(cluster, text), "the repeated command")
        check_gone(cluster, text, scratch)
    with suite.check("a text that updates gave to a sink and took away again goes, and the sink stays"):
        text = "gerda@example.com"
        create_sink(cluster, "changed", {})
        succeed(cluster, "POST", "/v1/sinks/changed/update", {"search.term": text})
        holds("the text stays in the sink changed" in erase(cluster, text), "while it has the text")
        succeed(cluster, "POST", "/v1/sinks/changed/update", {"filters": [f"host_name:{text}"]})
        succeed(cluster, "POST", "/v1/sinks/changed/update", {"search.term": "", "filters": []})
        holds("no file" in erase(cluster, text), "the repeated command")
        check_gone(cluster, text, scratch)
        succeed(cluster, "DELETE", "/v1/sinks/changed")


def host_names(suite: Suite, cluster: Cluster, scratch: Path) -> None:
    with suite.check("the name of a host leaves the notifications of wrong settings"):
        late = event("order-3", host_name=HOST, start_time="24/11/2026 15:11:25", token=cluster.token)
        equal(post(PORT, "/api/v1/audit_events_fmp/create", late).status, 200, "the post")
        until(lambda: HOST in daybook(cluster, "notification", "list"), 60, "the notification")
        said = daybook(cluster, "erase", "--filter", f"host_name:{HOST}", "--dry-run")
        erase(cluster, HOST)
        check_gone(cluster, HOST, scratch)
        holds(HOST not in daybook(cluster, "notification", "list") + daybook(cluster, "status"), "status")
        holds("1 notification: only --search erases these" in said, said)


def limits(suite: Suite, cluster: Cluster) -> None:
    with suite.check("a term that merely matches the trail of changes erases none of it"):
        succeed(cluster, "POST", "/api/v1/tokens/create", {"name": "csv robot", "kind": "admin"})
        succeed(cluster, "GET", "/v1/export?format=csv")
        before = records(cluster)
        for text in ("csv", "request 12"):
            report = json.loads(erase(cluster, text, "--json"))
            equal(report["records_erased"], 0, f"records erased for {text}")
            holds(report["remaining"], f"what keeps {text} is named")
        equal(records(cluster)[: len(before)], before, "the records")
    with suite.check("a reason that has the text gets a warning"):
        words = ["erase", "--search", "nobody", "--dry-run", "--reason", "Nobody asked"]
        said = warnings(cluster, words)
        holds("--reason contains the text" in said, said)
    with suite.check("records about a held event stay"):
        append(cluster, [event("held-1", notes=["gustav"])])
        daybook(cluster, "hold", "add", "held-1", "--reason", "case 4711")
        succeed(cluster, "GET", "/v1/export?search.term=gustav")
        daybook(cluster, "erase", "--search", "gustav", "--at-most", "1", "--reason", "r", code=1)
        equal(len(quoting(cluster, "gustav")), 1, "records of searches that find the event")
        succeed(cluster, "GET", "/v1/export?unique_id=held-1&search.term=hilde")
        holds("under a legal hold" in erase(cluster, "hilde"), "the hold is named")
        equal(len(quoting(cluster, "hilde")), 1, "records of reads of the event")
    with suite.check("purpose=erasure hides no ordinary search, and applications erase no records"):
        target = "/v1/events?purpose=erasure&search.term=gustav"
        rows = succeed(cluster, "GET", target).lines
        equal([row["unique_id"] for row in rows], ["held-1"], "the listing")
        equal(set(rows[0]), {"unique_id", "sequence", "revision", "recorded_at", "leaf_hash"}, "its members")
        holds({"purpose": "erasure"} in [row["details"] for row in records(cluster)[-2:]], "its record")
        succeed(cluster, "GET", target, token=cluster.token)
        equal(len(quoting(cluster, "gustav")), 2, "records, after a reader's search")
        order = {"search.term": "gustav", "reason": "r"}
        equal(call(cluster, "POST", "/v1/erasures/records", order, cluster.token).status, 403, "the status")
    with suite.check("more records than fit into one entry are all erased"):
        # The erasure's record restates the address of a sink.
        sink = {"search.term": "ingrid", "address": f"http://127.0.0.1:{HOOK}/{'a' * 2000}"}
        for _ in range(20):
            create_sink(cluster, "long", sink)
            succeed(cluster, "DELETE", "/v1/sinks/long")
        equal(json.loads(erase(cluster, "ingrid", "--json"))["records_erased"], 20, "erased records")
        entries = [row for row in records(cluster) if "aaaa" in json.dumps(row["details"].get("records"))]
        equal(len(entries), 2, "entries that erased them")
        equal(quoting(cluster, "ingrid"), [], "records with the term")


def requests(suite: Suite, cluster: Cluster) -> None:
    with suite.check("the secret of a token reaches no record and no tar"):
        token, secret = cluster.token, cluster.token[-43:]
        for path in ("events?until=1", "events/order-2?history=true", "export?format=tar&until=1"):
            for more in (f"&token={token}", f"&search.term=x?token={token}", f"&{token}"):
                body = succeed(cluster, "GET", f"/v1/{path}{more}").body
                holds(secret.encode() not in body, f"the response to {path} has no secret")
        search = {"token": token, "search": {"term": token}, "filters": [f"host_name:{token}"]}
        succeed(cluster, "POST", "/api/v1/audit_events_fmp/index", search, token)
        holds(secret not in json.dumps(records(cluster)), "no record has the secret")
        equal(len(quoting(cluster, f"{token[:-43]}[redacted]")), 3, "records with the token's id")
    with suite.check("ignored parameters are not recorded, and a mistaken application is erased"):
        for path in ("export", "events"):
            for name in ("query", "application", "not_application"):
                succeed(cluster, "GET", f"/v1/{path}?until=1&{name}=jutta")
        succeed(cluster, "GET", "/v1/export?until=1&application=planox2")
        equal(len(quoting(cluster, "jutta")), 4, "records with the text")
        report = json.loads(erase(cluster, "jutta", "--json"))
        equal((report["records_erased"], report["remaining"]), (4, []), "erased and remaining records")
        preview = json.loads(daybook(cluster, "erase", "--search", "planox2", "--dry-run", "--json"))
        equal(preview["records"], [], "erasable records with the name of an application")


def holders(suite: Suite, cluster: Cluster, scratch: Path) -> None:
    with suite.check("an alert rule is named whatever it escapes"):
        for text in (r"C:\Users\pmoser", 'Sepp "Seppi" Z'):
            set_alert(cluster, json.dumps(text)[1:-1])
            said = daybook(cluster, "erase", "--search", text, "--dry-run")
            holds("the text stays in the alert rules" in said, said)
        set_alert(cluster, "other")
    with suite.check("the name of a role is named, also after the role is deleted"):
        daybook(cluster, "role", "create", "planox2/r", "--name", "Xanthos", "--permission", "events/replay")
        said = erase(cluster, "xanthos")
        holds("the role planox2/r" in said and "no file" not in said, said)
        daybook(cluster, "role", "delete", "planox2/r")
        said = erase(cluster, "xanthos")
        holds("record of roles/create" in said and "no file" not in said, said)
    with suite.check("a user is named until deleted"):
        user = {"email": "karla@example.com", "records": ["employee"]}
        user_id = succeed(cluster, "POST", "/api/v1/users/create", user).json["data"]["id"]
        said = erase(cluster, "karla@example.com")
        holds(f"daybook user delete {user_id}" in said and "no file" not in said, said)
        daybook(cluster, "user", "delete", user_id, "--wait")
        holds("no file" in erase(cluster, "karla@example.com"), "the repeated command")
    with suite.check("JSON text inside a note is erased by its own spelling"):
        spelling = r"j\u00fcrgen@example.de"
        append(cluster, [event("nested", notes=[f'{{"m": "{spelling}"}}'])])
        succeed(cluster, "GET", f"/v1/export?search.term={quote(spelling)}")
        report = json.loads(erase(cluster, spelling, "--json"))
        equal((report["erased"], report["records_erased"]), (1, 1), "erased events and records")
        holds(not any(holds_text(cluster.data(node), "rgen@example.de") for node in (1, 2, 3)), "the files")
    with suite.check("--receipt says that there is none if nothing matched"):
        receipt = scratch / "none.tar"
        words = ["erase", "--search", "nobody", "--at-most", "1", "--reason", "r", "--receipt", str(receipt)]
        said = warnings(cluster, words)
        holds("no receipt was written" in said and not receipt.exists(), said)


def buffered(suite: Suite, cluster: Cluster, hook: Receiver) -> None:
    """The erasures go through another gateway than the one that delivers."""

    def check(name: str, resume: Callable[[], object]) -> None:
        daybook(cluster, "erase", name, "--reason", "request 12", "--wait")
        hook.answer = lambda _: 200
        resume()
        append(cluster, [event(f"after-{name}")])
        until(lambda: any(f"after-{name}" in body for body in hook.taken), 60, "the next event")
        equal([body for body in hook.taken if f"notes of {name}" in body], [], "requests with the event")

    create_sink(cluster, "hook", {})
    with suite.check("a paused sink does not send an event that was erased meanwhile"):
        hook.answer = lambda _: 401
        append(cluster, [event("paused", notes=["notes of paused"])])
        until(lambda: "paused" in daybook(cluster, "sink", "list"), 60, "the sink pauses")
        check("paused", lambda: daybook(cluster, "sink", "resume", "hook"))
    with suite.check("nor does a sink that retries"):
        posts, hook.answer = hook.posts, lambda _: 503
        append(cluster, [event("retried", notes=["notes of retried"])])
        until(lambda: hook.posts > posts, 60, "the first attempt")
        check("retried", lambda: None)
    with suite.check("nor one whose receiver is still busy with an earlier event"):
        arrived, released = threading.Event(), threading.Event()

        def slowly(_: list[str]) -> int:
            arrived.set()
            released.wait(120)
            return 200

        hook.answer = slowly
        append(cluster, [event("first"), event("queued", notes=["notes of queued"])])
        holds(arrived.wait(60), "the first event arrives")
        check("queued", released.set)


def older_rules(suite: Suite, scratch: Path) -> None:
    with suite.check("a log of release 0.2.0 says that the term stays, and erases it after its upgrade"):
        store = Store(Path(tempfile.mkdtemp(dir=scratch)))
        store.unpack(Path(ROOT) / "Tests/Recorded/released/eb5b249")
        words = ("erase", "--search", TERM, "--at-most", "1", "--reason", "request 12", "--wait")
        with store.served():
            store.run("export", "--search", TERM, "--format", "ndjson")
            said = store.run(*words).stdout
            holds("record of events/export" in said and "upgrade finish" in said, said)
            holds("no file" not in said and "cannot be erased" not in said, said)
            store.request("POST", "/v1/subscriptions", {"name": "other", "search.term": "kept"})
            store.run("upgrade", "finish")
            said = store.run(*words).stdout
            holds("erased 1 administrative record" in said and "no file" in said, said)
            holds(not holds_text(store.path("data/node"), TERM), "no file has the term")
        with store.served():
            rows = store.request("GET", "/v1/subscriptions").json["subscriptions"]
            holds("kept" in [row.get("search.term") for row in rows], "a live term stays, after a restart")


def main() -> int:
    os.environ["DAYBOOK_CHECKPOINT_EVERY_S"] = "1"
    suite = Suite()
    with Cluster(PORT, suite=suite) as cluster, tempfile.TemporaryDirectory() as directory:
        scratch = Path(directory)
        daybook(cluster, "settings", "record_reads=true")
        own_records(suite, cluster, scratch)
        host_names(suite, cluster, scratch)
        limits(suite, cluster)
        requests(suite, cluster)
        holders(suite, cluster, scratch)
        (scratch / "hook").write_text(f"127.0.0.1\n{SECRET}\n")
        hook = Receiver(HOOK, lambda _, body: [body.decode()])
        hook.start()
        where = ("--genesis", f"{cluster.directory}/genesis", "--listen", f"127.0.0.1:{SENDER}")
        with Daybook("gateway", *where, "--sink-secrets", directory, "--sink-allow", "127.0.0.1"):
            until(lambda: is_ready(SENDER), 60, "the second gateway")
            buffered(suite, cluster, hook)
        hook.stop()
        older_rules(suite, scratch)
    return int(suite.finish())


if __name__ == "__main__":
    sys.exit(main())
