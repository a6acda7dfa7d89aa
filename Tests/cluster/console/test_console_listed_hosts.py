"""The Cluster tab calls listed hosts by their names, and words warnings like findings."""

import re

from playwright.sync_api import expect
from support.listed_hosts import ListedHosts, name


def test_each_host_has_one_card_and_one_finding(browsing, scratch):
    with ListedHosts(scratch / "hosts") as hosts:
        hosts.start(1, 2, 3, backs_up=True, DAYBOOK_CONTAINER="true")
        hosts.until_members(1, 2, 3)
        token = (hosts.data(3) / "admin-token").read_text().strip()
        with browsing.page(token, ignore_https_errors=True) as page:
            page.goto(f"https://{name(3)}:{hosts.port}/console/#/cluster")
            expect(page.locator("#hosts article")).to_have_count(3)
            for host in (1, 2):
                hosts.lose_volume(host)
            hosts.start(1, 2, backs_up=True, DAYBOOK_CONTAINER="true")
            expect(page.locator("[data-finding=no-majority]")).to_contain_text("Copies of the log")
            expect(page.locator("[data-finding=host-not-joined]")).to_have_count(2)
            expect(page.locator("[data-finding=node-silent]")).to_have_count(0)
            for host, state in ((1, "Empty"), (2, "Empty"), (3, "Running")):
                expect(page.locator("#hosts h2", has_text=name(host))).to_have_text(name(host) + state)
            expect(page.locator("main")).not_to_contain_text("Nodes ")
            browsing.take(page, "cluster-empty-hosts", full_page=True)


def test_a_restored_server_names_other_hosts_and_commands_as_they_are(console):
    status = console.cluster.run("status", "--json").json
    old = "The old cluster has connected from 10.78.1.2 (its node 1)."
    status["nodes"] = status["nodes"][:1]
    status["findings"] = [
        {"finding": "old-cluster-runs", "problem": old, "meaning": "", "command": ""},
        {"finding": "host-not-joined", "subject": "db2", "problem": "db2 takes no part.", "command": ""},
    ]
    status["warnings"] = ["A restore moved the store to /data/set-aside. Run `daybook recover` first."]
    with console.page(console.cluster.token) as page:
        page.route("**/v1/cluster", lambda route: route.fulfill(json=status))
        page.goto(f"{console.url}#/cluster")
        problems = [old, "db2 takes no part.", "A restore moved the store to /data/set-aside."]
        expect(page.locator("#status .tasks b")).to_have_text(problems)
        expect(page.locator("#status .tasks code")).to_have_text(re.compile(r"daybook\srecover"))
        expect(page.locator("#hosts h2").last).to_have_text("db2Not a member")
        console.take(page, "cluster-restored", full_page=True)
