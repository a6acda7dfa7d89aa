"""Follows the README at a terminal, with the Cluster tab open: post, lose the leader, replay, compact."""

import contextlib
import itertools
import json
import re
import threading
from datetime import UTC, datetime, timedelta
from pathlib import Path

import pytest
from playwright.sync_api import expect
from support.demo import running_demo
from support.guides import guide
from support.harness import BINARY, ROOT, until
from support.ports import allocate
from support.terminal import Terminal
from support.wire import JSON_TYPE, ask, event

HEALTHY = "Accepting events, with no known problem"


@contextlib.contextmanager
def posting(demo):
    """Yields the ids that have been acknowledged so far."""
    acknowledged, ending = [], threading.Event()

    def post():
        for number in itertools.takewhile(lambda _: not ending.wait(0.05), itertools.count()):
            body = json.dumps(event(f"during-{number}", token=demo.token)).encode()
            if ask(demo.port, "POST", "/api/v1/audit_events_fmp/create", body, JSON_TYPE).status == 200:
                acknowledged.append(f"during-{number}")

    thread = threading.Thread(target=post)
    thread.start()
    try:
        yield acknowledged
    finally:
        ending.set()
        thread.join()


def drawn_segments(page):
    return page.locator("#segments tbody tr").evaluate_all("rows => rows.map(row => [...row.cells].map(cell => cell.textContent))")


class TestDemo:
    @pytest.fixture(scope="class")
    @staticmethod
    def terminal(scratch):
        return Terminal(scratch / "desk", allocate(1), is_interactive=True)

    @pytest.fixture(scope="class")
    @staticmethod
    def demo(terminal):
        lines = [line.partition("#")[0].strip() for line in guide("tools/demo", "README.md").splitlines()]
        assert lines == ["tools/demo", "tools/test"]
        terminal.link("tools", Path(ROOT, "tools"))
        variables = {**terminal.variables, "DAYBOOK_TEST_BINARY": BINARY}
        with running_demo([lines[0], "--port", str(terminal.port)], terminal.directory, variables) as demo:
            yield demo

    @pytest.fixture(scope="class")
    @staticmethod
    def run(demo, terminal):
        """Runs a block in a terminal that knows only the demo's `export` line."""
        terminal.variables = {"PATH": "/usr/bin:/bin", "HOME": str(terminal.directory)}
        export = re.search(r"export .*\n", demo.output)[0]
        return lambda block, prints="": terminal.run(export + block, prints)

    @pytest.fixture(scope="class")
    @staticmethod
    def page(demo, browsing):
        with browsing.page() as page:
            page.goto(demo.link)
            page.locator("#nav").get_by_role("link", name="Cluster").click()
            yield page

    def test_the_samples_were_recorded_at_their_own_times(self, demo):
        rows = demo.ask("/v1/events").lines
        for row in rows:
            if "updated_in" not in row and (row["revision"] == 1 or "stop_time" in row):
                happened = datetime.fromisoformat(row.get("stop_time") or row["start_time"])
                assert timedelta(0) <= datetime.fromisoformat(row["recorded_at"]) - happened < timedelta(minutes=5), row
        assert not any("stop_time" in row for row in rows if row["revision"] == 1)
        assert {row["revision"] for row in rows if "updated_in" in row} == {3}

    def test_the_tab_has_the_figures_of_the_commands(self, run, page, browsing):
        expect(page.get_by_role("heading", level=1)).to_have_text(HEALTHY)
        expect(page.locator(".lanes li")).to_have_count(3)
        run("daybook doctor", "Found no problem.")
        browsing.take(page, "demo-cluster", full_page=True)
        (reader,) = json.loads(run("daybook subscription list --json"))["subscriptions"]
        assert reader["behind"] > 1000

        def shows_lag():
            behind = json.loads(run("daybook subscription list --json"))["subscriptions"][0]["behind"]
            return f"{behind:,} revisions behind" in page.locator(".lanes .reader").inner_text()

        until(shows_lag, 60, "the picture has the command's lag", 0.5)
        expect(page.locator("#reader-details")).to_contain_text(str(reader["next_sequence"]))
        self.compare_segments(run, page)

    @staticmethod
    def compare_segments(run, page):
        def are_equal():
            listed = run("daybook segment list --data data/*/node-1")
            rows = re.findall(r"archive +(\d+) +(\S+) +([\d.]+ \w+)", listed)
            shown = [(count, span, size) for span, _, size, _, count in drawn_segments(page)]
            total = f"{len(rows)} archived segments"
            return len(rows) > 5 and shown == rows and total in page.locator("#log-caption").inner_text()

        until(are_equal, 60, "the picture has the command's segments", 0.5)

    def test_a_post_and_a_replay_from_its_page(self, run, demo, browsing):
        response = json.loads(run(guide("audit_events_fmp/create", "README.md"), "action-successful"))
        shown = json.loads(guide("action-successful", "README.md"))
        posted = response["data"]
        assert (list(shown), list(shown["data"]), shown["message"]) == (list(response), list(posted), response["message"])
        with browsing.page(demo.token) as page:
            page.goto(f"{demo.url}/console/#/event/import-17")
            expect(page.locator("#sequence")).to_have_text(str(posted["sequence"]))
            command, url = (page.locator(f"#replay-{part}").text_content() for part in ("command", "url"))
            page.goto(f"{demo.url}/console/#/connect")
            expect(page.locator(".connect h2").first).to_contain_text("audit_events_fmp/create")
            post = page.locator("#post-command").text_content().replace("PASTE-TOKEN-HERE", demo.token)
        for block in (command, f'curl -sS -H "Authorization: Bearer $DAYBOOK_TOKEN" \'{url}\''):
            assert json.loads(run(block).splitlines()[0])["unique_id"] == "import-17"
        run(post, '"revision":2')

    def test_the_leader_is_killed_and_no_acknowledged_event_is_lost(self, run, demo, page):
        leader = re.search(r"(?m)^ *(\d) .* Leader ", run(guide("names the node that leads", "README.md")))[1]
        card = page.locator("#hosts .card").filter(has=page.get_by_role("heading", name=f"Node {leader}"))
        expect(card).to_contain_text("Leader")
        with posting(demo) as acknowledged:
            until(lambda: len(acknowledged) > 10, 60, "posts before the failure")
            demo.type(leader)
            expect(card).to_contain_text(re.compile("Down.*Position unknown"))
            expect(page.locator("#hosts .card small", has_text="Leader")).to_have_count(1)
            expect(page.locator(".lanes")).to_contain_text(f"Node {leader}Position unknown")
            expect(page.locator("[data-finding=node-silent]")).to_contain_text("type its number")
            expect(page.locator("[data-finding=node-silent]")).not_to_contain_text("systemctl")
            count = len(acknowledged)
            until(lambda: len(acknowledged) > count + 10, 60, "posts after the failure")
        replayed = {json.loads(line)["unique_id"] for line in run("daybook replay --from 0").splitlines()}
        assert replayed >= set(acknowledged)
        demo.type(leader)
        expect(page.get_by_role("heading", level=1)).to_have_text(HEALTHY)

    def test_last_tuesday_has_events_and_a_compaction_frees_space(self, run, page, browsing):
        before = drawn_segments(page)
        output = run(guide("daybook replay", "README.md"), "compaction completed")
        today = datetime.now(UTC).date()
        tuesday = today - timedelta(days=(today.weekday() - 2) % 7 + 1)
        assert f"{tuesday} 09:00" in output and f"{tuesday + timedelta(days=1)} 09:00" not in output
        expect(page.locator("#last-compaction")).to_contain_text(re.compile(r"outdated revisions, is complete: [\d,]{5} revisions removed.*The removal freed [\d.]+ KiB"))
        self.compare_segments(run, page)
        assert {row[4] for row in before} == {"0"} and drawn_segments(page)[0][4] == "1"
        assert drawn_segments(page)[0][2] != before[0][2], "the first segment's size"
        browsing.take(page, "demo-compacted", full_page=True)
        assert "[y/n] y" in output and "warning" not in output
        expect(page.get_by_role("heading", level=1)).to_have_text(HEALTHY)
        run("daybook doctor", "Found no problem.")
