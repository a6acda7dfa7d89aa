"""Wherever a sink is waiting, the reader is told for what."""

import json

import pytest
from support import readers
from support.cluster import TIMEOUT
from support.guides import guide, replaced
from support.harness import until
from support.program import daybook
from support.receivers import SECRET, Receiver, wait_for, webhook
from support.terminal import Terminal
from support.wire import event

REMEDY = "--sink-secrets"


class TestWaitingSink:
    def test_its_creation_names_what_is_missing(self, server):
        assert REMEDY in readers.create_waiting_sink(server, "hook").output

    def test_the_lists_and_the_status_name_it_too(self, server):
        server.append([event("first")])
        row = readers.sink(server, "hook")
        assert row["state"] == "waiting"
        assert REMEDY in row["reason"]
        for words in (("sink", "list"), ("sink", "show", "hook"), ("status",)):
            assert REMEDY in server.run(*words, code=None).stdout, words

    def test_the_reason_goes_once_it_delivers(self, server, scratch):
        secrets = scratch / "secrets"
        secrets.mkdir(mode=0o700)
        (secrets / "hook").write_text(f"127.0.0.1\n{SECRET}\n")
        with Receiver(readers.sink_port(server), webhook) as receiver:
            server.restart(1, "--sink-secrets", secrets, "--sink-allow", "127.0.0.1")
            wait_for(receiver, ["first"], TIMEOUT, "the receiver")
            until(lambda: not readers.sink(server, "hook").get("reason"), TIMEOUT, "the reason is gone")
            server.run("sink", "delete", "hook")


def of_the_help():
    examples = daybook("sink", "create", "--help").stdout.partition("examples:\n")[2]
    return "\n".join(line for line in examples.splitlines() if "splunk" not in line)


def of_the_guide():
    return guide("sink create", "replay")


@pytest.mark.parametrize("recipe", [of_the_help, of_the_guide])
@pytest.mark.cluster(flags=("--sink-allow", "127.0.0.1"))
def test_the_recipe_delivers_on_a_new_server(server, scratch, recipe):
    """Only the receiver's address differs, which is a private one here."""
    terminal = Terminal(scratch, server.port)
    terminal.variables |= server.client_variables()
    server.append([event("failed", notes=["error"])])
    with Receiver(readers.sink_port(server), lambda _, body: [json.loads(body)["unique_id"]]) as receiver:
        terminal.run(replaced(recipe(), {"https://example.com": f"http://127.0.0.1:{receiver.port}"}))
        wait_for(receiver, ["failed"], TIMEOUT, "the receiver")
