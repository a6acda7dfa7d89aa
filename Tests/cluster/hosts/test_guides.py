"""Runs the blocks of the guides that need only one machine, as they are printed."""

import json
import re
from contextlib import ExitStack
from datetime import UTC, datetime
from pathlib import Path

import pytest
from support import receivers
from support.guides import BY_HAND, Pages, guide, replaced
from support.harness import BINARY, ROOT, until
from support.local_cluster import RUN, LocalCluster
from support.ports import allocate
from support.terminal import Terminal
from support.wire import event, json_lines

START = "docs/start.md"
LOOPBACK = "cluster/README.md"
EVENTS = ["nightly-import-17", *(f"event-{number}" for number in range(10))]


@pytest.fixture(scope="class")
def terminal(scratch):
    """No server runs at its port yet. Nodes get the port after it."""
    return Terminal(scratch / "desk", allocate(2))


@pytest.fixture
def servers():
    with ExitStack() as stack:
        yield stack


class TestLocalCluster:
    @pytest.fixture(scope="class")
    @classmethod
    def local(cls):
        with LocalCluster() as local:
            yield local

    @pytest.fixture(scope="class")
    @classmethod
    def terminal(cls, scratch, local):
        terminal = Terminal(scratch, local.port)
        run = f'#!/bin/sh\nDAYBOOK_TEST_BINARY="{BINARY}" exec "{RUN}" "$@" --ports {local.port}\n'
        terminal.write("cluster/run", run).chmod(0o755)
        terminal.link(".cluster/7400", local.directory)
        local.start()
        return terminal

    def test_the_cluster_guide_repeats_a_post_and_loses_nodes(self, terminal):
        post = terminal.run(guide("cluster/run start", LOOPBACK)).splitlines()[-1]
        terminal.run(post, '"duplicate":false')
        terminal.run(post, '"duplicate":true')
        terminal.run(replaced(guide("kill 1", LOOPBACK), {"daybook": "retry daybook"}), "first-event")
        terminal.run("cluster/run restart 1")
        terminal.run_until_done(post)


def test_first_steps_record_a_job_and_report_its_failure(scratch):
    terminal = Terminal(scratch / "first-steps", allocate(2), is_interactive=True)
    serve = replaced(guide("daybook serve", START), {"--data": "--sink-allow 127.0.0.1 --data"})
    ntfy = receivers.Receiver(allocate(1), lambda _, body: [body.decode()])
    with ntfy, terminal.serving(serve, terminal.port):
        terminal.run(guide("--out jobs.token", START), "Disk report")
        terminal.variables["DAYBOOK_TOKEN_FILE"] = "daybook-data/admin-token"
        terminal.run("daybook search --json", "Mounted on")
        terminal.run(
            replaced(guide("target create", START), {"https://ntfy.sh": f"http://127.0.0.1:{ntfy.port}"})
        )
        assert terminal.exit_code(guide("/missing", START)) == 1
        until(lambda: "Monitor: everything" in "".join(ntfy.taken), 60, "the failure is reported")
    # The reader types these commands in the repository, and could commit the tokens.
    terminal.run(f"git init -q . && cp '{ROOT}/.gitignore' .")
    assert terminal.run("git ls-files --others --exclude-standard --exclude='.*'") == ""


def on_loopback(words: str, page: Pages, port: int) -> str:
    """A block with loopback addresses in place of its hosts, and nodes at the port after the gateway's."""
    block = guide(words, page).replace("10.0.0.9", "127.0.0.1").replace(":7401", f":{port + 1}")
    return re.sub(r"\b10\.(\d)\.0\.", r"127.0.\1.", block).replace("/var/lib/daybook/", "node-")


def test_servers_and_members_by_hand(terminal, servers):
    def block(words: str, page: Pages = BY_HAND) -> str:
        return on_loopback(words, page, terminal.port)

    def until_reachable(nodes: list[int]) -> None:
        def reachable() -> list[int]:
            if terminal.exit_code("daybook member list --json 2>/dev/null"):
                return []
            members = json.loads(terminal.output)["members"]
            return [member["id"] for member in members if member["member"] == "voter" and member["reachable"]]

        until(lambda: reachable() == nodes, 60, f"the reachable voters are {nodes}", 0.2)

    terminal.variables["DAYBOOK_TOKEN_FILE"] = "admin-token"
    terminal.run(block("init cluster"))
    start = block("init node --genesis genesis --node 1")
    nodes = {node: servers.enter_context(ExitStack()) for node in (1, 2, 3)}
    for node, stack in nodes.items():
        stack.enter_context(terminal.started(re.sub(r"(?<=node[ -])1", str(node), start)))
    servers.enter_context(terminal.serving(block("gateway --genesis genesis --listen"), terminal.port))
    terminal.run(block("member list"))
    until_reachable([1, 2, 3])
    terminal.run_until_done(block("--address 10.0.0.4:7401\n"))
    servers.enter_context(terminal.started(block("/4 --join")))
    terminal.run_until_done(block("promote 4", "runbooks"))
    terminal.run_until_done(block("transfer 2", "cluster"))
    nodes[2].close()
    until_reachable([1, 3, 4])
    move = replaced(block("--listen 10.1.0.2"), {"daybook member": "retry daybook member"})
    servers.enter_context(terminal.started(move))
    until_reachable([1, 2, 3, 4])
    servers.enter_context(terminal.serving(block("5=10.0.0.5"), allocate(1)))


def test_certificates_by_hand(terminal, servers):
    def lines(words: str) -> list[str]:
        block = on_loopback(words, BY_HAND, terminal.port).replace("audit.example.com", "localhost")
        return block.replace(":7400", f":{terminal.port}").replace("\\\n", "").splitlines()

    node, gateway = lines("--peer-ca")
    issue, https, *requests = lines("--web")
    terminal.run(
        guide("make-ca --dir tls")
        + f"""{issue}
        cp tls/* .
        daybook init cluster --genesis genesis --admin-token-file admin-token \\
            --members 1=127.0.0.1:{terminal.port + 1}
        daybook init node --genesis genesis --node 1 --data node-1
        """
    )
    servers.enter_context(terminal.started(node))
    servers.enter_context(terminal.started(replaced(https, {"daybook gateway …": gateway})))
    terminal.run_until_done("\n".join(requests))


@pytest.fixture
def server(scratch, start_cluster, terminal):
    """A new `daybook serve` with a few events. The terminal is its administrator's."""
    secrets = scratch / "secrets"
    secrets.mkdir(mode=0o700)
    flags = ("--checkpoint-every-s", "1", "--sink-secrets", str(secrets), "--sink-allow", "127.0.0.1")
    server = start_cluster(serve=True, flags=flags)
    terminal.port = server.port
    terminal.variables |= {**server.client_variables(), "TOKEN": server.admin_token, "SECRETS": str(secrets)}
    terminal.write("admin-token", server.admin_token).chmod(0o600)
    terminal.write("events.ndjson", json_lines([event("from-file", start_time="2026-11-24")]).decode())
    notes = {"event-0": ["Error 301"], "event-1": ["ada@example.com"]}
    server.append([event(name, application="planox2", notes=notes.get(name, [])) for name in EVENTS])
    yield server
    server.assert_healthy()


def use_application_token(terminal, server):
    response = server.call("POST", "/api/v1/tokens/create", {"application": "planox2"})
    terminal.variables["DAYBOOK_TOKEN"] = response["data"]["token"]


def period(block, server):
    """The block with a period that has the server's events, in place of November."""
    end = f"{datetime.now(UTC):%Y-%m-%dT%H:%M:%S.%fZ}"
    server.append([event(f"after-{end}", application="planox2")])
    return re.sub(r"2026-12-01(T00:00:00Z)?", end, replaced(block, {"2026-11-01": "2020-01-01"}))


def test_the_commands_for_first_setup(terminal, server):
    terminal.variables.pop("DAYBOOK_TOKEN", None)
    setup = guide("export DAYBOOK_TOKEN_FILE", "first-setup")
    terminal.link("daybook-data/admin-token", terminal.directory / "admin-token")
    terminal.run(setup + guide("--cluster-administrator", "first-setup"))
    terminal.run(setup + guide("--access viewer", "first-setup"), "audit_events_fmp/index")
    terminal.run(setup + guide("--access none", "first-setup"))
    login = guide("sessions/create", "first-setup")
    terminal.run(login, "dbk_ses_")
    terminal.run(setup + guide("token create", "first-setup") + "cat filemaker-01.token", "dbk_app_")
    terminal.write("password", "another long password\n")
    terminal.run(setup + guide("user update ada", "first-setup"))
    assert terminal.exit_code(login) != 0, "the old password still works"


def test_the_commands_for_clients(terminal, server):
    use_application_token(terminal, server)
    row = ",Import,fm1,A.fmp12,11/24/2026 08:15:30\n"
    terminal.write("events.csv", f"unique_id,script_name,host_name,file_name,start_time\ncsv-1{row}")
    terminal.write("scripts.csv", f"UUID,Script,Server,file_name,start_time\ncsv-2{row}")
    terminal.run(guide("events.csv --application planox2 --dry-run", "importing"), "2026-11-24T08:15:30")
    terminal.run(
        guide("append events.csv --application planox2\n", "importing") + guide("scripts.csv", "importing")
    )
    terminal.run(guide("@events.ndjson", "clients"), '"duplicate":false')
    terminal.run(guide("gzip -c", "docs/reference/http-api.md"), '"duplicate":true')
    read = replaced(guide("NEXT", "clients"), {"&follow=true": ""})
    rows = [json.loads(line) for line in terminal.run(read).splitlines()]
    assert [row["unique_id"] for row in rows[-3:]] == ["csv-1", "csv-2", "from-file"]
    log = server.ask("GET", "/health/live").header("daybook-log")
    assert json.loads(terminal.run(f"LOG={log} NEXT={rows[-2]['sequence'] + 1}\n{read}")) == rows[-1]
    terminal.run(guide('"running"', "clients"), "from-file")
    terminal.run(guide("application update", "filemaker"))


def test_the_commands_for_exports(terminal, server):
    use_application_token(terminal, server)
    terminal.run(period(guide("-o november.csv", "exports"), server) + "cat november.csv", EVENTS[0])
    terminal.run(guide("--revisions history", "exports") + "cat errors.csv", "Error 301")
    terminal.run(guide("/tlog/vkey", "proofs"))
    terminal.run(period(guide("--complete", "exports"), server), "none is missing")
    terminal.run(guide("record_reads", "exports") + "daybook replay")
    terminal.run(guide("-o administration.csv", "exports") + "cat administration.csv", "events/replay")


def test_the_commands_for_proofs(terminal, server):
    terminal.run(guide("/tlog/vkey", "proofs"))
    terminal.run_until_done(guide("/tlog/proof", "proofs"))
    terminal.run(guide("verify event.tlog-proof", "proofs"), "event 7 is in the log")
    terminal.run(guide("--receipt", "proofs"), "request 12")


def test_the_commands_for_backup(terminal, server):
    page = "docs/reference/backups.md"

    def local(words: str, page: str) -> str:
        return replaced(guide(words, page), {"/backup/daybook": "backup"})

    terminal.run(guide("/tlog/vkey", "proofs"))
    terminal.run(local("daybook verify /backup", page))
    # `--strict` needs a backup whose checkpoint covers the last event.
    check = local("verify /backup/daybook", "proofs").partition("\n")[0].removeprefix("$ ")
    terminal.run_until_done(local("daybook verify /backup", page) + check)
    port = allocate(1)
    restore = replaced(local("daybook serve", "restore#without-the-package"), {":7500": f":{port}"})
    with terminal.serving(restore, port):
        terminal.run(
            f"daybook replay --to http://127.0.0.1:{port} --token-file restored/admin-token", EVENTS[0]
        )


def test_the_commands_for_retention(terminal, server):
    terminal.run(guide("365 --dry-run", "compaction"), "the data would")
    terminal.run(guide("365 --wait", "compaction"), "(all events remain)")
    terminal.run(guide("compaction list", "compaction"), "completed")
    terminal.run(guide("365 --dry-run", "runbooks"))
    terminal.run(guide("hold add nightly", "retention"), "case 4711")
    terminal.run(guide("erase nightly-import-17", "erasure") + guide("erase --search", "erasure"))
    assert re.findall(r"nightly-import-17|ada@example", terminal.run("daybook replay", "event-9")) == []
    terminal.run(guide("retention show", "retention"), "the cluster's setting")
    terminal.run(guide("--period planox2", "retention") + "daybook retention clear\n", "planox2:30")
    port = allocate(1)
    with terminal.serving(guide("--compact-every", "retention"), port):
        status = f"daybook status --to http://127.0.0.1:{port} --token-file data/admin-token"
        terminal.run_until_done(f"{status} | grep newer-than:365")


def test_the_commands_for_alerts(terminal, server):
    """No event is posted, so nothing is sent."""
    for kind, name in (("slack", "ops"), ("teams", "night-shift"), ("json", "pager")):
        terminal.run(f"echo https://127.0.0.1:9/hook | daybook target create {name} --kind {kind}")
    terminal.link("sample.ndjson", Path("events.ndjson"))
    for page, words in (("alerts", "devs@example.com"), ("chat", "teams:night-shift")):
        terminal.write("rules.conf", guide(words, page))
        terminal.run(guide("alert set", page))
        terminal.run("daybook alert show", words)


def test_the_commands_for_sinks(terminal, server):
    secret = {
        "mkdir -m 700 /etc/daybook/sinks": "",
        "chown -R daybook /etc/daybook/sinks": "",
        "/etc/daybook/sinks": "$SECRETS",
        "splunk.example.com": "127.0.0.1",
        "00000000-0000-0000-0000-000000000000": receivers.TOKEN,
    }
    terminal.run(replaced(guide("/sinks/siem", "sinks"), secret))
    with receivers.Receiver(allocate(1), receivers.splunk) as receiver:
        address = f"http://127.0.0.1:{receiver.port}"
        terminal.run(replaced(guide("create siem", "sinks"), {"https://splunk.example.com:8088": address}))
        server.append([event("new", application="planox2")])
        receivers.wait_for(receiver, ["new"], 60, "the receiver")
        rewind = {"https://splunk.example.com:8089": f"{address}/services/collector/event", "2026-03-01": "0"}
        terminal.run(replaced(guide("resume siem", "sinks"), rewind))
        receivers.wait_for(receiver, EVENTS, 60, "the receiver")


def test_the_commands_for_revocation(terminal, server):
    use_application_token(terminal, server)
    token_id = terminal.variables["DAYBOOK_TOKEN"].split("_")[2]
    block = replaced(guide("0123456789abcdef", "first-setup"), {"0123456789abcdef": token_id})
    terminal.run("export DAYBOOK_TOKEN_FILE=admin-token\n" + block, token_id)
    assert terminal.exit_code("daybook append events.ndjson") == 1, "the exit code with the revoked token"
