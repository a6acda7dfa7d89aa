"""The Cluster tab fits one screen, keeps itself up to date cheaply, and acts on readers and compactions."""

import re
from collections import Counter

import pytest
from playwright.sync_api import expect
from support.console_visit import DESKTOP, Visit, press, row_with
from support.harness import until
from support.outages import paused
from support.wire import event


def position(cluster, name):
    rows = cluster.call("GET", "/v1/cluster/subscriptions")["subscriptions"]
    return next(row["next_sequence"] for row in rows if row["name"] == name)


def await_refreshes(page, count):
    for _ in range(count):
        with page.expect_response("**/v1/cluster"):
            pass


class TestThreeNodes:
    """The tests share one open tab, and each goes on from the one before."""

    @pytest.fixture(scope="class")
    @staticmethod
    def visit(browsing, cluster):
        """Two compactions and two readers, of which `warehouse` lacks the last 30 events."""
        for run in range(2):
            for more in ({}, {"stop_time": "2030-01-01T00:00:00Z"}):
                cluster.append([event(f"run-{run}-{number}", **more) for number in range(150)], cluster.token)
            cluster.run("compact", "--wait")
        cluster.run("backup", cluster.directory / "backup")
        cluster.call("POST", "/v1/subscriptions", {"name": "warehouse"})
        cluster.append([event(f"late-{number}") for number in range(30)], cluster.token)
        cluster.call("POST", "/v1/subscriptions", {"name": "billing"}, token=cluster.token)
        cluster.until_equal()
        cluster.until_settled()
        until(lambda: len({row["archived_through"] for row in cluster.running_rows()}) == 1, 60, "the archives are equal")
        return Visit(browsing, cluster)

    @pytest.fixture(scope="class")
    @staticmethod
    def page(visit):
        with visit.page(visit.server.admin_token, "#/cluster") as page:
            expect(page.locator("#compaction tbody tr")).to_have_count(2)
            expect(page.locator("#readers tbody tr")).to_have_count(2)
            expect(page.locator(".segment.open").first).to_be_attached()
            yield page

    def test_it_fits_one_screen_and_has_the_figures_of_the_commands(self, visit, page, cluster):
        expect(page.locator("#event-count strong")).to_have_text("330")
        expect(page.locator("#volume strong")).to_have_text(f"{cluster.status()['next_sequence']:,}")
        expect(page.locator("#last-backup strong")).to_contain_text(" ago")
        expect(page.locator(f"[data-node='{cluster.leader()}'] .role")).to_have_text("Leader")
        listed = re.findall(r"completed +(\d+) +(.+)", cluster.run("compaction", "list").stdout)
        rows = [re.compile(f"current revisions{count} revisions{freed}") for count, freed in listed]
        expect(page.locator("#compaction tbody tr")).to_have_text(rows)
        assert page.evaluate("document.documentElement.scrollHeight") == DESKTOP[1]
        visit.look_twice(page, "cluster-healthy")

    def test_a_bar_ends_at_its_share_of_the_sequences(self, page, cluster):
        status = cluster.status()
        start, end = status["retention"]["oldest_event"]["sequence"], status["next_sequence"]
        axis = page.locator(".segments").bounding_box()

        def share(locator):
            box = locator.bounding_box()
            return (box["x"] + box["width"] - axis["x"]) / axis["width"]

        archived = cluster.call("GET", "/v1/cluster/segments")["segments"][-1]["next_sequence"]
        for part, sequence in (
            (page.locator(".lanes li", has_text="warehouse").locator("i"), position(cluster, "warehouse")),
            (page.locator(".segments .segment:not(.open)").last, archived),
        ):
            assert share(part) == pytest.approx((sequence - start) / (end - start), abs=0.005)

    def test_refreshes_do_not_read_the_log(self, page, cluster):
        paths = Counter()
        page.on("request", lambda request: paths.update([request.url.partition("?")[0].removeprefix(cluster.url)]))
        for number in range(3):
            cluster.post(f"while-open-{number}")
            await_refreshes(page, 1)
        expect(page.locator("#event-count")).to_contain_text("counted at")
        # The volume is a lookup for each hour. The header's count of problems belongs to every page.
        assert set(paths) <= {"/v1/cluster", "/v1/sinks", "/v1/cluster/subscriptions", "/v1/volume", "/v1/scripts", "/console/"}

    def test_readers_are_added_and_moved(self, visit, page, cluster):
        press(row_with(page.locator("#readers"), "billing"), "Replay from …")
        page.get_by_label(re.compile(r"^From \(.*\)$")).fill("2020-01-01")
        visit.look(page, "replay-from")
        before = position(cluster, "billing")
        press(page, "Preview")
        expect(page.locator("#preview")).to_contain_text(re.compile(r"^[\d,]+ revisions would be read again"))
        assert position(cluster, "billing") == before
        visit.look(page, "replay-preview")
        press(page, "Move it back")
        expect(page.get_by_role("dialog")).to_have_count(0)
        assert position(cluster, "billing") == 0
        press(page, "Add …")
        page.get_by_label("Name").fill("archive")
        page.get_by_role("radio", name="The beginning").check()
        visit.look(page, "add-subscription")
        press(page, "Add")
        expect(page.locator("#readers tbody tr")).to_have_count(3)
        assert position(cluster, "archive") == 0

    def test_a_running_compaction_is_stopped_and_is_unknown_without_a_leader(self, visit, cluster):
        status = cluster.status()
        status["compaction"]["run"] |= {"state": "under-way", "done_segments": 1, "segments": 4}
        with visit.page(cluster.admin_token, "#/settings") as page:
            page.route("**/v1/cluster", lambda route: route.fulfill(json=status))
            page.goto(visit.address("#/cluster"))
            expect(page.locator("#compaction")).to_contain_text("1 of 4 segments done")
            press(page, "Stop …")
            with page.expect_response("**/v1/compactions/stop") as stopping:
                press(page.get_by_role("dialog"), "Stop")
            assert "no-compaction" in stopping.value.text()
            status["serves"] = False
            expect(page.locator("#compaction")).to_contain_text("unknown without a leader")
            expect(page.locator("main")).not_to_contain_text(re.compile(r"segments done|has done|revisions behind"))

    def test_fifteen_nodes_stay_readable(self, visit, cluster):
        status = cluster.status()
        follower = next(row for row in status["nodes"] if row["role"] == "follower")
        down = {"reachable": False, "summary": {"state": "Down", "position": "Position unknown", "note": "Last heard 4 min ago."}}
        status["nodes"] += [follower | {"id": node, "address": f"db{node}.eu-central.example.com:7401"} for node in range(4, 15)]
        status["nodes"].append({"id": 15, "address": "db15.example.com:7401", **down})
        with visit.page(cluster.admin_token, "#/settings") as page:
            page.route("**/v1/cluster", lambda route: route.fulfill(json=status))
            page.goto(visit.address("#/cluster"))
            expect(page.locator("#hosts .card")).to_have_count(15)
            expect(page.locator(".lanes .node > :first-child")).to_have_text(["14 nodes", "Node 15"])
            visit.look_twice(page, "cluster-fifteen")

    def test_a_gateway_that_hangs_is_not_shown_as_healthy(self, page, cluster):
        with paused(cluster, "a"):
            expect(page.get_by_role("heading", level=1)).to_contain_text("has not responded since")
            expect(page.locator("#hosts")).to_be_hidden()
        expect(page.locator("#hosts")).to_be_visible()

    def test_a_change_of_health_keeps_selection_and_focus_and_waits_for_neither(self, page, cluster):
        leader = cluster.leader()
        node = leader % 3 + 1
        page.locator("#last-backup button").focus()
        page.locator(f"[data-node='{leader}'] h2").evaluate("title => getSelection().selectAllChildren(title)")
        cluster.kill(node)
        expect(page.get_by_role("heading", level=1)).to_have_text(f"Accepting events, but node {node} is down")
        expect(page.locator(f"[data-node='{node}']")).to_contain_text(re.compile(r"Down.*Last heard \d+ s ago"))
        expect(page.locator("#last-backup button")).to_be_focused()
        assert f"Node {leader}" in page.evaluate("getSelection().toString()")
