"""The sites of docs/guides/cluster.md, after `daybook setup`: a remote copy, and the loss of a minority and a majority."""

import contextlib
import json

import pytest
from support.guides import guide, replaced
from support.harness import until
from support.loopback_site import Site
from support.ports import allocate
from support.wire import event

NAMES = ("db1", "db2", "db3", "copy", "db5", "new1", "new2", "new3")
ADDRESSES = {name: f"127.0.0.{number}" for number, name in enumerate(NAMES, 1)}
MAIN_SITE, NEW_SITE = NAMES[:3], NAMES[5:]


@pytest.fixture(scope="class")
def site(scratch):
    hosts = {f"{name}.example.com": address for name, address in ADDRESSES.items()}
    site = Site(scratch, allocate(10), {}, hosts)
    with site.servers:
        yield site


def step(site, words):
    """A block of the guide, as if it ran on a host of the new cluster."""
    block = guide(words, "restore#when-the-old-hosts-return")
    settings = "export DAYBOOK_TO=https://new1.example.com:7400 DAYBOOK_CA=new-setup/ca.pem\n"
    return settings + "export DAYBOOK_TOKEN_FILE=new-setup/admin-token\n" + block


def add_learner(site, host):
    changes = {"db4": host, ":7401": f":{site.port + 1}", "daybook member promote": "#"}
    site.run(replaced(guide("--add-host db4"), changes))


def client(host, setup="setup", token=None):
    token = token or f"{setup}/admin-token"
    return f"--to https://{host}.example.com:7400 --ca {setup}/ca.pem --token-file {token}"


def until_done(site, script):
    with contextlib.suppress(AssertionError):
        until(lambda: site.attempt(script).returncode == 0, 120, script, 0.2)
        return
    # Fails with the command's output.
    site.run(script)


def until_serving(site, hosts, setup="setup"):
    for host in hosts:
        until_done(site, f"daybook status {client(host, setup)}")


def batch(name):
    return [f"{name}-{number}" for number in range(50)]


def append(site, host, name, setup="setup"):
    lines = [json.dumps(event(unique_id, notes=[unique_id])) + "\n" for unique_id in batch(name)]
    (site.desk / "events.ndjson").write_text("".join(lines))
    site.run(f"daybook append events.ndjson {client(host, setup, 'token')}")


def expect_events(site, host, names, setup="setup", erased=None):
    site.run(f"daybook replay {client(host, setup)} > rows")
    rows = [json.loads(line) for line in (site.desk / "rows").read_text().splitlines()]
    expected = [(unique_id, [unique_id]) for name in names for unique_id in batch(name) if unique_id != erased]
    assert [(row["unique_id"], row["notes"]) for row in rows if not row.get("erased")] == expected, f"the events at {host}"


def status(site):
    """The nodes by number; empty while the cluster does not serve."""
    done = site.attempt(f"daybook status --json {client('db1')} 2> /dev/null")
    return {} if done.returncode else {node["id"]: node for node in json.loads(done.stdout)["nodes"]}


def stop(site, *hosts):
    for host in hosts:
        site.stop_servers(ADDRESSES[host])


def start(site, *hosts):
    for host in hosts:
        site.start_servers(ADDRESSES[host])


def found(site):
    site.replace_everything()
    site.run(guide("setup --hosts db1"))
    for host in MAIN_SITE:
        site.run(guide("scp setup/db1.example.com.tar").replace("db1", host))
    until_serving(site, MAIN_SITE)
    site.run(f"daybook token create --application planox2 --out token {client('db1')}")
    append(site, "db1", "first")


def test_a_lost_node_is_replaced_and_does_no_harm_when_it_returns(site):
    found(site)
    stop(site, "db3")
    append(site, "db2", "without")
    # A new leader refuses changes of members until it has heard from the voters.
    until_done(site, f"daybook member delete 3 {client('db1')}")
    add_learner(site, "db5")
    until_done(site, f"daybook member promote 4 {client('db1')}")
    start(site, "db3")
    stop(site, "db1")
    append(site, "db5", "replaced")
    expect_events(site, "db2", ["first", "without", "replaced"])


class TestLossOfTheMainSite:
    def test_a_learner_at_a_second_site_has_the_log_and_no_vote(self, site):
        found(site)
        add_learner(site, "copy")
        append(site, "copy", "copied")
        rows = site.run(f"daybook replay --resource all {client('db1')} > rows; wc -l < rows")
        until(
            lambda: status(site).get(4, {}).get("next_sequence", 0) >= int(rows),
            120,
            "the copy is level",
            0.2,
        )
        members = json.loads(site.run(f"daybook member list --json {client('db1')} 2> /dev/null"))["members"]
        assert [row["member"] for row in members] == ["voter"] * 3 + ["learner"]

    def test_a_new_cluster_from_the_learner_has_all_that_reached_it(self, site):
        stop(site, "copy")
        append(site, "db1", "stranded")
        stop(site, *MAIN_SITE)
        changes = {
            "backup.tar": f"{site.host(ADDRESSES['copy'])}/var/lib/daybook/node",
            "--out setup": "--out new-setup",
            "setup/": "new-setup/",
            **dict(zip((f"{name}." for name in MAIN_SITE), (f"{name}." for name in NEW_SITE), strict=True)),
        }
        output = site.run(replaced(guide("setup --restore") + guide("restored.tar"), changes))
        assert "the log of node 4 ends at" in output, output
        until_serving(site, NEW_SITE, "new-setup")
        append(site, "new2", "later", "new-setup")
        expect_events(site, "new3", ["first", "copied", "later"], "new-setup")

    def test_the_old_site_does_not_serve_clients_of_the_new_authority(self, site):
        start(site, *MAIN_SITE)
        until_serving(site, MAIN_SITE)
        append(site, "db2", "astray")
        site.run(f"daybook erase first-7 --reason request {client('db2')}")
        done = site.attempt(f"daybook status {client('db1', 'new-setup', 'token')}")
        assert done.returncode != 0 and "certificate" in done.stdout, done.stdout
        site.run(step(site, "disable --now"))
        assert not status(site)

    def test_what_only_the_old_site_has_is_recovered_once(self, site):
        data = site.host(ADDRESSES["new1"]) / "var/lib/daybook"
        (site.desk / "new-data").symlink_to(data)
        block = replaced(step(site, "daybook recover"), {"/var/lib/daybook --token-file /var/lib/daybook/": "new-data --token-file new-setup/"})
        site.run(block)
        expect_events(site, "new1", ["first", "copied", "later", "stranded", "astray"], "new-setup", erased="first-7")
