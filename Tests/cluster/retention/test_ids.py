"""Ids and values are bytes: two spellings of an accent stay apart, and a leading accent is data."""

import hmac
import json
import re
import subprocess
from urllib.parse import quote

from support.dated_backups import undated
from support.harness import until
from support.restoring import restore
from support.wire import event

COMPOSED, DECOMPOSED = "M\u00fcller-17", "Mu\u0308ller-17"
STOPPED = {"stop_time": "2026-11-24T03:12:00Z"}


def post(server, *ids, **more):
    server.append([event(unique_id, application="planox2", **more) for unique_id in ids])


def visible(server):
    return [row["unique_id"] for row in server.ask("GET", "/v1/events").lines if not row.get("erased")]


def owed_mail(server):
    found = re.search(rb"^daybook_mail_owed (\d+)", server.ask("GET", "/metrics").body, re.MULTILINE)
    assert found
    return int(found[1])


def set_rule(server, condition):
    rules = server.directory / "rules"
    rules.write_text(f"from = a@example.com\nalert = {condition} -> b@example.com\n", encoding="utf-8")
    server.run("alert", "set", str(rules))


def test_an_erasure_by_search_takes_both_spellings_of_an_id(server):
    post(server, COMPOSED, DECOMPOSED, notes=["ada@example.com"])
    preview = server.run("erase", "--search", "ada@example.com", "--dry-run", "--json").json
    assert preview["unique_ids"] == [COMPOSED, DECOMPOSED]
    server.run("erase", "--search", "ada@example.com", "--at-most", "2", "--reason", "asked", "--wait")
    assert visible(server) == []


def test_an_erasure_and_a_hold_take_one_spelling_only(server):
    post(server, COMPOSED, DECOMPOSED)
    server.call("POST", "/v1/holds", {"unique_id": COMPOSED, "reason": "case 4"})
    server.run("erase", DECOMPOSED, "--reason", "asked", "--wait")
    assert visible(server) == [COMPOSED]


def test_the_stop_of_one_spelling_leaves_the_alert_of_the_other(server):
    set_rule(server, "no stop_time after 1 s")
    # One request, so that the stop is recorded before the second has passed.
    runs = [event(COMPOSED), event(DECOMPOSED), event(DECOMPOSED, **STOPPED)]
    server.append([{**row, "application": "planox2"} for row in runs])
    until(lambda: owed_mail(server) >= 1, 60, "mail about the run that did not stop")


def test_the_erasure_of_one_spelling_leaves_the_mail_about_the_other(server):
    set_rule(server, "no stop_time after 1 s")
    post(server, COMPOSED, DECOMPOSED)
    until(lambda: owed_mail(server) == 2, 60, "mail about both")
    server.run("erase", DECOMPOSED, "--reason", "asked", "--wait")
    until(lambda: owed_mail(server) < 2, 60, "the erased event's mail is gone")
    assert owed_mail(server) == 1


def test_a_subscription_with_another_spelling_is_another_one(server):
    token = server.run(
        "token", "create", "--application", "planox2", "--permission", "events/subscribe"
    ).stdout.strip()
    server.call("POST", "/v1/subscriptions", {"name": "s", "filters": [f"host_name:{COMPOSED}"]}, token=token)
    again = server.ask(
        "POST", "/v1/subscriptions", {"name": "s", "filters": [f"host_name:{DECOMPOSED}"]}, token=token
    )
    assert b"there is another one of this name" in again.body, f"{again.status} {again.body!r}"


def test_a_value_that_begins_with_an_accent_can_be_selected(server):
    value = "\u0301x"
    post(server, "plain")
    post(server, "marked", host_name=value)
    for words in (["--filter", f"host_name:{value}"], [f"--search={value}-absent"]):
        rows = [json.loads(line)["unique_id"] for line in server.run("replay", *words).stdout.splitlines()]
        assert rows == (["marked"] if len(words) == 2 else []), f"the events of {words}"
    rows = server.ask("GET", f"/v1/events?host_name={quote(value)}").lines
    assert [row["unique_id"] for row in rows] == ["marked"]


def test_a_quote_with_an_accent_stays_quoted_in_a_suggested_command(server, scratch):
    token = scratch / "it'\u0301s"
    token.write_text(server.admin_token, encoding="ascii")
    done = server.offline("doctor", "--json", "--to", server.url, "--token-file", token, code=None)
    commands = [part for warning in json.loads(done.stdout)["warnings"] for part in warning.split("`")]
    command = next(command for command in commands if "--token-file" in command)
    listed = subprocess.run(["sh", "-c", f"printf '%s\\n' {command}"], capture_output=True, check=False)
    assert str(token) in listed.stdout.decode().splitlines(), f"{command}: {listed}"


def test_records_about_an_id_cannot_confirm_a_guess_with_the_cluster_id(server):
    post(server, "guessed")
    server.call("POST", "/v1/holds", {"unique_id": "guessed", "reason": "case 4"})
    server.call("DELETE", "/v1/holds/guessed")
    server.ask("GET", "/v1/export?unique_id=guessed&format=ndjson")
    server.run("erase", "guessed", "--reason", "asked", "--wait")
    key = bytes.fromhex(server.status()["cluster_id"].replace("-", ""))
    records = server.run("replay", "--resource", "administration").stdout
    subjects = re.findall(r'"subject":"([0-9a-f]{32,})"', records)
    assert len(subjects) >= 4
    assert len(set(subjects[-4:])) == 1, "records about one id still name the same subject"
    assert hmac.digest(key, b"guessed", "sha256").hex()[:32] not in records


def test_an_erasure_names_the_host_that_only_a_notification_still_has(server):
    for row in server.run("application", "list", "--json").rows:
        server.run("application", "update", row["slug"], "--date-order", "mdy")
    misdated = {"host_name": "zqdoubt", "start_time": "25/11/2026 08:00", "notes": ["dates"]}
    post(server, *(f"doubt-{number}" for number in range(12)), **misdated)
    until(lambda: server.status()["doubted_settings"], 60, "the date order is doubted")
    done = server.run("erase", "--search", "dates", "--at-most", "20", "--reason", "asked", "--wait")
    assert "daybook erase --search zqdoubt --dry-run" in done.stderr


def test_a_hold_protects_the_records_about_its_id_from_before_a_restore(server, scratch):
    post(server, "kept")
    server.run("hold", "add", "kept", "--reason", "case 4")
    server.ask("GET", "/v1/export?unique_id=kept&search.term=hilde")
    for generation in ("first", "second"):
        server.run("backup", undated(scratch / generation))
        restore(server, scratch / generation)
    server.run("erase", "--search", "hilde", "--at-most", "1", "--reason", "asked", code=None)
    assert "hilde" in server.run("replay", "--resource", "administration").stdout
