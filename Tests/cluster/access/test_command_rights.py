"""Each command works with a token that has only the permissions of the routes which do its work."""

import re
import shlex

import pytest
from support import readers
from support.wire import event, json_lines

# Commands that ask no gateway, or work on a host's own files with its own token.
LOCAL = """filemaker scripts, monitor due, logout, token reset, target create-key, alert check, restore, recover,
repair, verify, segment list, segment inspect, segment verify, tlog create-key, tlog rotate-key, health,
host invite, host join, setup, serve, node, gateway, init cluster, init node, config serve, config node,
config gateway, tls make-ca, tls issue, tls renew, tls show-ca, tls unpack, tls replace-peer-ca, demo,
completion, version"""

# In order: the permissions, the command line, and for a command that its route refuses here, a part of the
# refusal. Routes with `*` are only for the cluster's administrators, or touch permissions of others.
# Where no permission is needed, the token gets one that no command uses.
STEPS = """
 | doctor
audit_events_fmp/create | append {events} --application planox2
audit_events_fmp/create | run --script Job --file Jobs --application planox2 -- true
audit_events_fmp/create | collect filemaker {folder} --application planox2 | Event.log
events/replay | replay
events/export | export --since 2020-01-01
audit_events_fmp/read audit_events_fmp/history | history failed
audit_events_fmp/index | search
audit_events_fmp/index | report
events/replay | report recorded
audit_events_fmp/index | scripts
audit_events_fmp/index | scripts show Backup
audit_events_fmp/index scripts/dismiss | scripts dismiss Backup
audit_events_fmp/index scripts/dismiss | scripts retire Backup
targets/create | target create ops --kind json
targets/update | target update ops
monitors/index | target list
monitors/index | target show ops
targets/test | target test ops | the test failed
monitors/create audit_events_fmp/index | monitor create nightly --query script:Backup --notify json:ops
monitors/create audit_events_fmp/index | monitor preview --query script:Backup
monitors/update audit_events_fmp/index | monitor update nightly --cron '0 3 * * *' --time-zone Europe/Berlin
monitors/index | monitor list
monitors/index | monitor show nightly
monitors/mute | monitor mute nightly --until 1h
monitors/mute | monitor unmute nightly
monitors/update audit_events_fmp/index | monitor test nightly --no-wait
monitors/index | incidents
monitors/index | incident show 99 | no incident
monitors/delete | monitor delete nightly
targets/delete | target delete ops
applications/create | application create billing
applications/index | application list
applications/read | application show billing
applications/index | application show billing
applications/update | application update billing --name Billing
roles/create roles/index | role create billing/clerk --permission roles/index
roles/index | role list
roles/index | role show clerk
roles/update roles/index | role update billing/clerk --name Clerk
roles/index | can clerk
roles/delete roles/index | role delete billing/clerk
* | application delete billing
users/create | user create ada@example.com --record none
users/index | user list
users/read | user show ada@example.com
users/index | user show ada@example.com
users/read | can ada@example.com
users/update | user update ada@example.com --first-name Ada
users/delete | user delete ada@example.com --wait
tokens/create | token create --kind admin --permission tokens/create
tokens/index | token list
tokens/index | token show spare
tokens/index | can spare
tokens/revoke | token delete {spare}
* | sso show
* | sso set --label Company | not set up
* | sso test | No provider
* | sso delete
* | mail set --smtp-server smtp://127.0.0.1:{port} --from ops@example.com
* | mail show
* | mail test ops@example.com | the test failed
* | mail delete
alerts/update | alert set {rules}
alerts/read | alert show
notifications/index | notification list
notifications/index | notification show 99 | no notification
notifications/read | notification read 99 | no such notification
sinks/create events/replay | sink create hook http://127.0.0.1:{port}/ --kind webhook
sinks/index | sink list
sinks/index | sink show hook
sinks/test | sink test hook | secret
sinks/update | sink pause hook
sinks/update | sink resume hook
sinks/update events/replay | sink update hook --query host:fm1
sinks/index | sink skipped hook
sinks/update | sink resend hook
sinks/update | sink dismiss hook
sinks/delete | sink delete hook
events/subscribe | subscription create copy
events/subscribe | subscription list
cluster/subscriptions | subscription list
events/subscribe | subscription show copy
events/subscribe | subscription reset copy --from 0
events/subscribe events/replay | replay --subscription copy --dry-run
events/subscribe | replay --subscription copy
events/subscribe | subscription delete copy
compactions/create | retention set --policy expire:900
compactions/create | retention set --policy expire:900 --confirm
compactions/index | retention show
compactions/create | retention clear
compactions/create | compact --dry-run
compactions/create | compact --wait
compactions/index | compaction list
compactions/index | compaction show 0 | no compaction
compactions/create | compaction stop | under way
holds/create | hold add failed --reason audit
holds/create | hold add --case audit --reason audit
holds/index | hold list
holds/index | hold show failed
holds/index | hold count audit
holds/delete | hold delete failed
holds/delete | hold delete --case audit
audit_events_fmp/erase | erase one --reason request --wait
audit_events_fmp/erase | erase two three --at-most 2 --reason request --wait
audit_events_fmp/erase | erase two three --at-most 2 --reason request --wait
audit_events_fmp/erase events/replay | erase --query id:four --at-most 1 --reason request --wait
cluster/backup | backup {folder}/backup
* | retire-backup nowhere:/backup | backup
members/index | member list
members/index | member show 1
members/create | member add 1 --address 127.0.0.1:{port} | already-member
members/update | member move 9 --address 127.0.0.1:{port} | 9
members/promote | member promote 9 | 9
members/delete | member delete 9 | 9
cluster/transfer | transfer 1
cluster/settings | settings record_reads=false
cluster/upgrade | upgrade finish
 | upgrade status
 | status
 | login work
"""
ROWS = [[cell.strip() for cell in (line + "|").split("|")][:3] for line in STEPS.strip("\n").splitlines()]


def token_with(server, *permissions):
    flags = [word for name in permissions or ["routes/index"] for word in ("--permission", name)]
    return server.run("token", "create", "--kind", "admin", *flags, "--json").json["token"]


def test_every_command_has_a_step(server):
    commands = re.findall(r"^  (\S+(?: \S+)?)  ", server.run("help", "all").stdout, re.MULTILINE)
    covered = {" ".join(line.split()[:count]) for _, line, _ in ROWS for count in (1, 2)}
    assert len(commands) > 100
    assert sorted(set(commands) - covered) == sorted(re.split(r",\s", LOCAL))


def test_no_command_needs_more_than_its_routes(server, scratch):
    failed = event("failed", application="planox2", script_name="Backup", notes=[{"outcome": "failed"}])
    server.append([failed, *(event(name, application="planox2") for name in ("one", "two", "three", "four"))])
    (scratch / "events.ndjson").write_bytes(json_lines([event("imported")]))
    (scratch / "rules.conf").write_text("# none\n")
    spare = ("--kind", "admin", "--name", "spare", "--permission", "tokens/revoke")
    values = {
        "events": scratch / "events.ndjson",
        "rules": scratch / "rules.conf",
        "folder": scratch,
        "port": readers.sink_port(server),
        "spare": server.run("token", "create", *spare, "--json").json["id"],
    }
    # In UTC, commands need not ask for a monitor's zone.
    environment = {"TZ": "Europe/Berlin", "HOME": str(scratch), "XDG_CONFIG_HOME": str(scratch)}
    tokens = {names: token_with(server, *names.split()) for names in dict.fromkeys(row[0] for row in ROWS)}
    wrong = []
    for permissions, line, refusal in ROWS:
        done = server.run(
            *shlex.split(line.format(**values)),
            token=tokens[permissions],
            environment=environment,
            input=f"http://127.0.0.1:{values['port']}/\n" if line.startswith("target") else "",
            code=None,
        )
        is_right = refusal in done.output and "does not hold" not in done.output
        if not (is_right if refusal else done.returncode == 0):
            wrong.append(f"{line}: {done.returncode} {done.output}")
    assert not wrong, "\n".join(wrong)


class TestLookUps:
    """Where a command has to look something up, a token that may not do so is told what to give instead."""

    def test_a_name_needs_the_id(self, server):
        done = server.run("token", "delete", "spare", token=token_with(server, "tokens/revoke"), code=1)
        assert "give the id" in done.stderr

    def test_a_name_is_not_said_to_be_unknown(self, server):
        done = server.run("user", "show", "Ada Lovelace", token=token_with(server, "users/read"), code=1)
        assert "users/index" in done.stderr

    def test_a_schedule_needs_its_zone(self, server):
        token = token_with(server, "monitors/update", "monitors/mute")
        for words in (("update", "nightly"), ("mute", "nightly", "--for", "1h")):
            assert "--time-zone" in server.run("monitor", *words, "--cron", "0 3 * * *", token=token, code=2).stderr

    def test_a_partial_list_says_so(self, server):
        done = server.run("subscription", "list", token=token_with(server, "events/subscribe"))
        assert "only subscriptions without an application" in done.stderr

    def test_access_needs_its_application(self, server):
        server.run("user", "create", "ada@example.com")
        words = ("user", "update", "ada@example.com", "--access", "viewer")
        assert "--application" in server.run(*words, token=token_with(server, "users/update"), code=2).stderr

    def test_periods_that_the_token_cannot_read_are_not_lost(self, server):
        server.run("retention", "set", "--policy", "expire:900", "--period", "planox2:800", "--confirm")
        token = token_with(server, "compactions/create")
        done = server.run("retention", "set", "--policy", "expire:950", "--confirm", token=token, code=1)
        assert "compactions/index" in done.stderr
        assert server.call("GET", "/v1/retention")["periods"] == ["planox2:800"]
        server.run("retention", "clear", token=token)
        assert server.call("GET", "/v1/retention")["periods"] == []


@pytest.mark.parametrize("name", ["copy", "planox2/copy"])
def test_an_application_handles_its_own_subscriptions_and_sees_no_other(server, name):
    own, other = (
        server.run("token", "create", "--application", slug, "--json").json["token"]
        for slug in ("planox2", "planoorder")
    )
    for token in (own, other):
        server.run("subscription", "create", "copy", token=token)

    def owners(token=None):
        rows = server.run("subscription", "list", "--json", token=token).json["subscriptions"]
        return [row["application"] for row in rows]

    assert owners(own) == ["planox2"]
    assert "planoorder" not in server.run("subscription", "list", token=own).stdout
    assert server.run("subscription", "show", name, "--json", token=own).json["application"] == "planox2"
    server.run("subscription", "reset", name, "--from", "0", token=own)
    assert readers.subscription(server, "copy")["next_sequence"] > 0, "that of planoorder"
    server.run("subscription", "delete", "planoorder/copy", token=own, code=1)
    server.run("subscription", "delete", name, token=own)
    assert owners() == ["planoorder"]
