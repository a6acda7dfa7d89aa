"""`subscription create` and `subscription reset`, as an operator uses them. Tests/model draws the rest."""

import pytest
from support import readers
from support.cluster import USUAL_TOKEN
from support.wire import event

PATH = "/v1/subscriptions"
LEASE, OTHER_LEASE = "ab" * 16, "cd" * 16


def run(server, *words, **options):
    return server.run("subscription", *words, token=server.token, **options)


def page(server, name, lease=LEASE):
    return server.call("GET", f"{PATH}/{name}/events?lease={lease}", token=server.token)


def acknowledge(server, name, read):
    body = {member: read[member] for member in ("sequence", "lease", "generation")}
    return server.ask("POST", f"{PATH}/{name}/acknowledge", body, server.token)


def resets(server):
    return [row for row in server.replay("resource=administration") if row["action"] == "subscriptions/reset"]


@pytest.mark.cluster(token_flags=USUAL_TOKEN)
class TestResets:
    def test_create_takes_what_the_route_takes(self, server):
        events = [event(name, notes=["error"]) for name in ("kept", "revised", "erased")]
        events += [event("quiet"), event("elsewhere", host_name="fms-02", notes=["error"])]
        server.append([*events, event("revised", notes=["error", "again"])], server.token)
        flags = ("--filter", "host_name:fms-01", "--search", "error", "--query", "script:Nightly")
        assert run(server, "create", "errors", *flags, "--from", "0", "--json").json["next_sequence"] == 0
        read = page(server, "errors")
        assert [row["unique_id"] for row in read["events"]] == ["kept", "revised", "erased", "revised"]
        assert read["caught_up"]
        assert acknowledge(server, "errors", read).status == 200

    def test_a_dry_run_counts_what_remains_says_what_is_gone_and_changes_nothing(self, server):
        words = ("reset", "errors", "--from", "0", "--dry-run")
        before = run(server, *words, "--json").json
        assert (before["read_again"], before["skipped"], before["may_lack"]) == (4, 0, [])
        server.run("erase", "erased", "--reason", "request")
        server.run("compact", "--wait")
        after = run(server, *words, "--json").json
        assert (after["read_again"], sorted(after["may_lack"])) == (2, ["compacted", "erased"])
        text = run(server, *words).output
        assert all(part in text for part in ("2 revisions", "compacted", "erased")), text
        assert readers.subscription(server, "errors")["next_sequence"] == before["previous_sequence"]
        assert resets(server) == []

    def test_a_reset_is_on_record_and_ends_the_lease(self, server):
        page(server, "errors")
        assert "2 revisions" in server.run("subscription", "reset", "planox2/errors", "--from", "0").output
        assert [row["subject"] for row in resets(server)] == ["errors"]
        rows = page(server, "errors", OTHER_LEASE)["events"]
        assert [row["unique_id"] for row in rows if "unique_id" in row] == ["kept", "revised"]

    def test_a_subscription_that_is_made_again_has_another_generation(self, server):
        earlier = page(server, "errors", OTHER_LEASE)
        server.run("subscription", "delete", "errors")
        run(server, "create", "errors", "--from", "0")
        page(server, "errors", OTHER_LEASE)
        response = acknowledge(server, "errors", earlier)
        assert (response.status, response.json["title"]) == (409, "subscription-reset")
        assert readers.subscription(server, "errors")["next_sequence"] == 0

    def test_a_subscription_with_removals_does_not_move_forward(self, server):
        assert run(server, "create", "copy", "--removals", "--from", "0", "--json").json["removals"]
        for flags in ((), ("--dry-run",)):
            assert "removals" in run(server, "reset", "copy", "--from", "now", *flags, code=1).stderr
        assert run(server, "reset", "errors", "--from", "now", "--json").json["skipped"] == 4

    def test_bad_arguments_are_refused(self, server):
        assert "--from" in run(server, "reset", "errors", code=2).stderr
        run(server, "reset", "errors", "--from", str(10**12), code=1)
        run(server, "reset", "unknown", "--from", "0", code=1)
        for body in ({}, {"from": -1}, {"from": True}, {"from": 0, "dry_run": "perhaps"}):
            assert server.ask("POST", f"{PATH}/errors/reset", body, server.token).status == 400, body
