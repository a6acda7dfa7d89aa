#!/usr/bin/env python3
"""The command line with several gateways, saved connections, and erasures by what events say."""

import json
import os
import shutil
import signal
import stat
import subprocess
import sys
import tempfile
import time
from pathlib import Path

from support.harness import BINARY, Cluster, Daybook, Suite, is_ready, until
from support.offline import daybook
from support.ports import allocate
from support.wire import ask, bearer, equal, event, holds, json_lines, replay

BASE = allocate(10)
OTHER = BASE + 8
DEAD = f"http://127.0.0.1:{BASE + 9}"
ALSO_DEAD = f"http://127.0.0.1:{BASE + 7}"
EVENTS = 3_000


def record(cluster: Cluster, events: list[dict[str, object]]) -> None:
    kind = [("Content-Type", "application/x-ndjson")]
    answer = ask(cluster.base, "POST", "/v1/events", json_lines(events), [*bearer(cluster.token), *kind])
    equal([line["code"] for line in answer.lines], [200] * len(events), "the codes")


def gateways(suite: Suite, cluster: Cluster, place: Path) -> None:
    """Two gateways, of which one ends in the middle of commands."""
    genesis = shutil.copy(os.path.join(cluster.directory, "genesis"), place / "genesis")
    first, second = f"http://127.0.0.1:{cluster.base}", f"http://127.0.0.1:{OTHER}"
    environment = {**os.environ, "DAYBOOK_TOKEN": cluster.admin_token}

    def other() -> Daybook:
        gateway = Daybook("gateway", "--genesis", str(genesis), "--listen", f"127.0.0.1:{OTHER}")

        until(lambda: is_ready(OTHER), 60, "the other gateway is ready")
        return gateway

    with suite.check("a gateway that does not answer is passed over; if none does, all are named"):
        daybook("status", "--to", f"{DEAD},{first}", environment=environment)
        _, said = daybook("status", "--to", f"{DEAD},{ALSO_DEAD}", expected=3, environment=environment)
        holds(str(BASE + 9) in said and str(BASE + 7) in said, said)
        _, said = daybook("status", "--to", f"{first},gateway", expected=2, environment=environment)
        holds("is not a URL" in said, said)
    with suite.check("an append goes on at the next gateway, and each event is recorded once"):
        gateway = other()
        with subprocess.Popen(
            [BINARY, "append", "-", "--to", f"{second},{first}", "--json"],
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            env={**environment, "DAYBOOK_TOKEN": cluster.token},
        ) as command:
            assert command.stdin
            assert command.stdout
            for number in range(EVENTS):
                command.stdin.write(json_lines([event(f"many-{number}")]))
                if number == EVENTS // 2:
                    command.stdin.flush()
                    until(lambda: replay(cluster.base, cluster.token, "newest=1"), 60, "some are there")
                    gateway.end(signal.SIGKILL)
            command.stdin.close()
            result = json.loads(command.stdout.read())
            equal(command.wait(60), 0, f"the exit code of {result}")
        names = [row["unique_id"] for row in replay(cluster.base, cluster.token)]
        equal(names, [f"many-{number}" for number in range(EVENTS)], "the events, in their order")
    with suite.check("a gateway without a cluster behind it is passed over"):
        lonely = place / "lonely"
        daybook(
            *("init", "cluster", "--genesis", str(lonely), "--admin-token-file", f"{lonely}-token"),
            *("--members", f"1=127.0.0.1:{BASE + 7}"),
        )
        flags = ("--listen", f"127.0.0.1:{OTHER}", "--request-deadline-ms", "500")
        with Daybook("gateway", "--genesis", str(lonely), *flags) as gateway:
            until(lambda: "listen" in gateway.said(), 60, f"it listens: {gateway.said()}")
            daybook("search", "many-7", "--to", f"{second},{first}", environment=environment)


def connections(suite: Suite, cluster: Cluster, place: Path) -> None:
    to = f"http://127.0.0.1:{cluster.base}"
    environment = {"XDG_CONFIG_HOME": str(place / "config"), "DAYBOOK_TOKEN": ""}
    token_file = os.path.join(cluster.directory, "admin-token")
    path = place / "config" / "daybook" / "connections"
    with suite.check("a saved connection stands for gateway and token, and only its owner reads it"):
        daybook("login", "here", "--to", to, "--token-file", token_file, environment=environment)
        equal(stat.S_IMODE(path.stat().st_mode), 0o600, "the mode")
        daybook("status", "--as", "here", environment=environment)
        daybook("status", environment={**environment, "DAYBOOK_AS": "here"})
        out, _ = daybook("login", environment=environment)
        holds("here" in out and to in out and cluster.admin_token not in out, out)
    with suite.check("a wrong token is not kept, an unknown name is refused, and so is an open file"):
        wrong = place / "wrong"
        wrong.write_text("dbk_admin_0011223344556677_wrong\n")
        daybook("login", "bad", "--to", to, "--token-file", str(wrong), expected=1, environment=environment)
        _, said = daybook("status", "--as", "bad", expected=2, environment=environment)
        holds("choose one of here" in said, said)
        path.chmod(0o644)
        _, said = daybook("status", "--as", "here", expected=4, environment=environment)
        holds("chmod 600" in said, said)
        path.chmod(0o600)
        daybook("logout", "here", environment=environment)
        _, said = daybook("status", "--as", "here", expected=2, environment=environment)
        holds("daybook login here" in said, said)


def erasures(suite: Suite, cluster: Cluster) -> None:
    """A person's events: in some, only the first revision has the name."""
    to = ("--to", f"http://127.0.0.1:{cluster.base}")
    environment = {"DAYBOOK_TOKEN": cluster.admin_token}
    names = [f"ada-{number}" for number in range(200)]
    select = ("erase", "--search", "ada@example.com")
    record(cluster, [event(name, notes=["for ada@example.com"]) for name in names])
    record(cluster, [event(name, notes=["no name"]) for name in names[:50]])
    with suite.check("a dry run names the events that match, and changes nothing"):
        out, _ = daybook(*select, "--dry-run", "--json", *to, environment=environment)
        equal(json.loads(out)["unique_ids"], names, "the unique_ids")
        out, _ = daybook(*select, "--dry-run", *to, environment=environment)
        holds("--at-most 200" in out, out[-200:])
        _, said = daybook(*select, "--reason", "r", *to, expected=2, environment=environment)
        holds("--at-most is missing" in said, said)
        _, said = daybook(
            *select, "--at-most", "199", "--reason", "r", *to, expected=1, environment=environment
        )
        holds("nothing was erased" in said, said)
        equal(len(replay(cluster.base, cluster.token, "search.term=ada")), 250, "revisions that are there")
    with suite.check("flags that seem to limit the erasure of one event are refused, not ignored"):
        for flag, value in (("--attribute", "notes"), ("--at-most", "0")):
            one = ("erase", names[0], flag, value, "--reason", "r")
            _, said = daybook(*one, *to, expected=2, environment=environment)
            holds(flag in said, said)
        equal(len(replay(cluster.base, cluster.token, "search.term=ada")), 250, "revisions that are there")
        _, said = daybook("erase", "--search", "", "--dry-run", *to, environment=environment)
        holds("matches every event" in said, said)
    with suite.check("they are erased together; one under a legal hold stays and is named"):
        daybook("hold", "add", names[7], "--reason", "r", *to, environment=environment)
        begun = time.monotonic()
        flags = ("--at-most", "200", "--reason", "r", "--wait", "--json")
        out, said = daybook(*select, *flags, *to, expected=1, environment=environment)
        suite.note(f"{time.monotonic() - begun:.1f} s")
        result = json.loads(out)
        equal((result["erased"], result["refused"]), (199, [names[7]]), "the result")
        holds(names[7] in said, said)
        left = {row["unique_id"] for row in replay(cluster.base, cluster.token, "search.term=ada")}
        equal(left, {names[7]}, "what is left")
    with suite.check("the same command goes on with what is left"):
        daybook("hold", "remove", names[7], *to, environment=environment)
        daybook(*select, "--at-most", "200", "--reason", "r", *to, environment=environment)
        equal(replay(cluster.base, cluster.token, "search.term=ada"), [], "what is left")


def main() -> int:
    suite = Suite()
    with (
        tempfile.TemporaryDirectory(prefix="daybook-commands-") as name,
        Cluster(BASE, suite=suite) as cluster,
    ):
        gateways(suite, cluster, Path(name))
        connections(suite, cluster, Path(name))
        erasures(suite, cluster)
    return int(suite.finish())


if __name__ == "__main__":
    sys.exit(main())
