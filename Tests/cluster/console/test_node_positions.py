"""While nodes are killed and restarted, what Daybook says of a node's position is true of its disk, or marked unknown."""

import random
import re
import shutil
import time
from dataclasses import dataclass

import pytest
from read_segments import Log
from support.amounts import sample_begin, scaled
from support.harness import until
from support.load import Load
from support.outages import follower
from support.wire import event

# A killed node may have stored so many entries without having acknowledged them.
IN_FLIGHT = 20
CURRENT = re.compile(r"(Has|Have) (all events|missed no event)|up to date", re.IGNORECASE)


@dataclass
class Disk:
    index: int
    sequence: int


def read_disk(cluster, node):
    def end():
        log = Log(cluster.files(node))
        return not log.problems and Disk(log.segments[-1].end.index, log.segments[-1].end.sequence)

    return until(end, 60, f"the files of node {node} can be read")


def table_lags(text):
    """The column LAG by node, without its dashes."""
    assert "NODE " in text, text
    head, *rows = text[text.index("NODE ") :].splitlines()
    end = head.index("LAG") + 3
    cells = {int(row.split()[0]): row[:end].split()[-1] for row in rows if row.split()[0].isdigit()}
    return {node: int(cell) for node, cell in cells.items() if cell != "-"}


def stated_lags(cluster, has_majority):
    """The lags that each place states as known, by node."""
    metrics = cluster.ask("GET", "/metrics").body.decode()
    samples = re.findall(r'^daybook_member_lag_entries{node="(\d+)"} (\d+)', metrics, re.MULTILINE)
    rows = {"/v1/cluster": cluster.status()["nodes"]}
    lags = {"metrics": {int(node): int(lag) for node, lag in samples}}
    lags["status"] = table_lags(cluster.run("status", code=None).output)
    if has_majority:
        lags["member list"] = table_lags(cluster.run("member", "list").stdout)
        rows["its JSON"] = cluster.run("member", "list", "--json").json["members"]
    for place, nodes in rows.items():
        known = [row for row in nodes if row.get("position_known", "lag_entries" in row)]
        assert known == [row for row in nodes if row.get("lag_entries") is not None], place
        lags[place] = {row["id"]: row["lag_entries"] for row in known}
    return lags


def tab_claims(page):
    """The texts of the cards and lanes by node, after the tab has drawn a status that was requested from now on."""
    for _ in range(2):
        with page.expect_request("**/v1/cluster") as request:
            pass
        request.value.response().finished()
    page.locator("#log .lanes .node").first.wait_for()
    nodes = {}
    for text in page.locator("#hosts .card, #log .lanes .node").all_inner_texts():
        name = text.partition("\n")[0]
        for node in (1, 2, 3) if name == "All nodes" else map(int, re.findall(r"\d", name)):
            nodes[node] = f"{nodes.get(node, '')} {text}"
    return nodes


def settle(cluster, has_majority):
    """Waits until the gateway has noticed the last step. Under a leader, each running node has to catch up."""

    def has_noticed():
        status = cluster.status()
        running = [row for row in status["nodes"] if row["reachable"]]
        if [row["id"] for row in running] != sorted(cluster.running_nodes()) or status["serves"] != has_majority:
            return False
        return not has_majority or all(row["lag_entries"] == 0 for row in running)

    until(has_noticed, 120, "the gateway has noticed the step")


def check(cluster, page, acknowledged):
    """`acknowledged` is the sequence after the last acknowledged event."""
    has_majority = len(cluster.running_nodes()) >= 2
    settle(cluster, has_majority)
    before = {node: read_disk(cluster, node) for node in cluster.founders}
    lags, claims = stated_lags(cluster, has_majority), tab_claims(page)
    after = {node: read_disk(cluster, node) for node in cluster.founders}
    ends = [max(disks[node].index for node in cluster.running_nodes() or [1]) for disks in (before, after)]
    for node in cluster.founders:
        least, most = ends[0] - after[node].index, ends[1] - before[node].index + IN_FLIGHT
        stated = {place: found[node] for place, found in lags.items() if node in found}
        if behind := re.search(r"([\d,]+) log entr\w+ behind", claims[node]):
            stated["tab"] = int(behind[1].replace(",", ""))
        assert has_majority or not stated, f"without a leader, node {node} has the lags {stated}"
        assert all(least <= lag <= most for lag in stated.values()), f"node {node} lacks {least} entries: {stated}"
        if CURRENT.search(claims[node]):
            assert after[node].sequence >= acknowledged, f"node {node} lacks events: {claims[node]!r}"
        if has_majority and node in cluster.running_nodes():
            assert set(stated) >= set(lags) and "unknown" not in claims[node], f"node {node} runs: {stated}"
        elif not stated:
            assert "Position unknown" in claims[node]


def steps(seed):
    """The nodes to kill or restart. Each story loses its leader, and leaves a node alone that has missed events."""
    rng = random.Random(seed)
    first, second, third = rng.sample([1, 2, 3], 3)
    opening = [[first], [second, third], [first], [rng.choice([second, third])]]
    return first, opening + [rng.sample([1, 2, 3], rng.choice([1, 1, 2])) for _ in range(scaled(32))]


@pytest.mark.parametrize("seed", range(sample_begin(4), sample_begin(4) + scaled(4)))
def test_a_stated_position_is_true_of_the_disk(start_cluster, browsing, seed):
    cluster = start_cluster(flags=("--segment-bytes", "65536"))
    leader, story = steps(seed)
    cluster.make_leader(leader)
    acknowledged = 0
    with browsing.page(cluster.admin_token) as page:
        page.goto(f"{cluster.url}/console/#/cluster")
        for number, nodes in enumerate(story):
            had_majority = len(cluster.running_nodes()) >= 2
            with Load(cluster.port, cluster.token, f"step-{number}", clients=2) as load:
                if had_majority:
                    load.until_more(3 * IN_FLIGHT)
                for node in nodes:
                    (cluster.kill if node in cluster.running_nodes() else cluster.start)(node)
                if len(cluster.running_nodes()) >= 2:
                    load.until_more(3 * IN_FLIGHT)
            if len(cluster.running_nodes()) >= 2:
                acknowledged = cluster.append([event(f"last-{number}")], cluster.token)[0]["sequence"] + 1
            check(cluster, page, acknowledged)


def test_a_node_on_an_empty_disk_has_no_position_and_is_named_as_replaced(start_cluster):
    cluster = start_cluster(flags=("--segment-bytes", "65536"))
    cluster.append([event("first")], cluster.token)
    cluster.until_equal()
    node = follower(cluster)
    cluster.kill(node)
    shutil.rmtree(cluster.data(node))
    cluster.init_node(node)
    cluster.start(node)
    until(lambda: cluster.view()[node].get("disk_went_back"), 60, "the other disk is noticed")
    assert [place for place, lags in stated_lags(cluster, True).items() if node in lags] == []
    status = cluster.status()
    assert status["findings"][0]["finding"] == "disk-went-back"
    assert status["critical_nodes"] == sorted(set(cluster.founders) - {node})


def test_nodes_that_fail_together_were_last_heard_together(start_cluster):
    cluster = start_cluster()
    until(lambda: min(row.get("uptime_ms", 0) for row in cluster.running_rows()) > 6000, 60, "the nodes have run for a while")
    cluster.append([event("last")], cluster.token)
    before = time.monotonic()
    cluster.until_equal()
    for node in cluster.founders:
        cluster.kill(node)
    until(lambda: not any(row["reachable"] for row in cluster.view().values()), 60, "the gateway misses all nodes")
    silences = [row["silent_ms"] for row in cluster.view().values()]
    assert max(silences) <= 1000 * (time.monotonic() - before) + 3000
