"""Clusters from the files in cluster/containers, run by the guide's commands, and their clients."""

import contextlib
import http.client
import itertools
import json
import shutil
import socket
import ssl
import time
from collections.abc import Iterator
from functools import partial
from pathlib import Path
from urllib.parse import quote

from support.buckets import s3_server
from support.engine import NAME_SERVER, Engine
from support.guides import guide, replaced
from support.harness import ROOT, require, until
from support.load import PAUSE_SECONDS, Load
from support.minio import KEY, SECRET
from support.wire import CREATE, JSON_TYPE, event

SHIPPED = Path(ROOT, "cluster", "containers")
# A developer's own cluster leaves these beside the shipped files.
NOT_SHIPPED = shutil.ignore_patterns("*.env", "*.override.yaml", "backups", "ca.pem", "token")
PORTS = {"db1": 7400, "db2": 7410, "db3": 7420}
DEADLINE_SECONDS = 240
GUIDES_BUCKET = "s3://daybook-backups/daybook"


def block(words: str) -> str:
    return guide(words, ("containers", "restore#in-containers"))


def curl() -> str:
    """The guide's post of an event."""
    return "curl" + block("curl").partition("curl")[2]


def eventually(condition, what: str):
    """Each look may start a process in a container, so they are rare."""
    return until(condition, DEADLINE_SECONDS, what, 0.5)


@contextlib.contextmanager
def guides_bucket(engine: Engine) -> Iterator[str]:
    """Runs MinIO in the engine's network, with the guide's bucket. Yields the guide's block that sets its variables."""
    with contextlib.ExitStack() as stack:
        with engine.network():
            store = stack.enter_context(s3_server(engine.directory / "minio", host=NAME_SERVER))
            store.call("PUT", "/daybook-backups")
        details = {"https://s3.example.com": store.endpoint, "your-access-key": KEY, "your-secret-key": SECRET}
        yield replaced(block("AWS_ENDPOINT_URL"), details)


class Hosts:
    """What Compose and Kubernetes have in common. Commands run in a copy of the shipped folder."""

    names: tuple[str, ...]
    # The name that clients ask for, which the certificates must have.
    client_name: str

    def __init__(self, engine: Engine, directory: Path) -> None:
        self.engine = engine
        self.folder = directory / "cluster" / "containers"
        shutil.copytree(SHIPPED, self.folder, ignore=NOT_SHIPPED, dirs_exist_ok=True)
        self.acknowledged: dict[str, int] = {}
        self.loads = itertools.count(1)

    def run(self, script: str, **options):
        __tracebackhide__ = True
        return self.engine.run(script, inside=self.folder, **options)

    def daybook(self, host: str, words: str, code: int | None = 0):
        """Runs a command in a host's container."""
        raise NotImplementedError

    def log(self, host: str) -> str:
        raise NotImplementedError

    def addresses(self) -> list[tuple[str, int]]:
        """Where clients connect."""
        raise NotImplementedError

    def succeeds(self, host: str, words: str) -> bool:
        return self.daybook(host, words, code=None).returncode == 0

    def is_healthy(self, host: str) -> bool:
        return self.succeeds(host, "health")

    def status(self, host: str) -> dict:
        """Empty while the host gives none."""
        done = self.daybook(host, "status --json", code=None)
        return done.json if done.stdout.startswith("{") else {}

    def voters(self, host: str) -> dict[str, int]:
        """The numbers of the reachable voters, by their hosts."""
        done = self.daybook(host, "member list --json", code=None)
        members = done.json["members"] if done.returncode == 0 else []
        return {
            row["address"].partition(":")[0].partition(".")[0]: row["id"]
            for row in members
            if row["member"] == "voter" and row["reachable"]
        }

    def until_whole(self) -> dict[str, int]:
        """Waits until every host is a healthy voter, and returns their numbers."""

        def whole():
            voters = self.voters(self.names[0]) if all(map(self.is_healthy, self.names)) else {}
            return voters if set(voters) == set(self.names) else None

        return eventually(whole, "all hosts are healthy voters")

    def findings(self, host: str) -> list[str]:
        return [row["finding"] for row in self.status(host).get("findings", [])]

    def until_finding(self, host: str, name: str) -> None:
        eventually(lambda: name in self.findings(host), f"{host} has the finding {name}")

    def until_backed_up(self) -> None:
        for host in self.names:
            eventually(partial(self.succeeds, host, "verify /var/backups/daybook"), f"{host} has a backup")

    def until_copied(self) -> None:
        """Waits until `status` says that the bucket has each acknowledged event."""

        def copied():
            copies = self.status(self.names[0]).get("backups", {}).get("copies", [])
            return max((copy.get("last_sequence", -1) for copy in copies), default=-1)

        eventually(lambda: copied() >= max(self.acknowledged.values()), "the bucket has all events")

    def until_well(self) -> None:
        """Findings of the start may take a moment to end."""
        for host in self.names:
            try:
                eventually(partial(self.succeeds, host, "doctor"), f"doctor finds nothing on {host}")
            except AssertionError:
                self.daybook(host, "doctor")
            assert "volume-temporary" not in self.findings(host)

    def until_logged(self, host: str, words: str) -> None:
        eventually(lambda: words in self.log(host), f"the log of {host} has {words!r}")

    @contextlib.contextmanager
    def clients(self):
        """Clients post before, during and after the block. `assert_nothing_lost` checks their receipts."""
        with Clients(self, f"load-{next(self.loads)}") as load:
            load.until_more(10, DEADLINE_SECONDS)
            yield load
            load.until_more(10, DEADLINE_SECONDS)
        assert load.errors == []
        self.acknowledged |= {sent.unique_id: sent.sequence for sent in load.acknowledged}

    def post(self) -> None:
        with self.clients():
            pass

    def assert_nothing_lost(self) -> None:
        """Every host replays each acknowledged event once, at the sequence of its receipt."""
        assert self.acknowledged
        for host in self.names:
            rows = self.daybook(host, "replay --from 0").rows
            found = [
                (row["unique_id"], row["sequence"]) for row in rows if row["unique_id"] in self.acknowledged
            ]
            assert sorted(found) == sorted(self.acknowledged.items()), host


class Clients(Load):
    """They trust only `ca.pem`, and go to the next address after a failure."""

    def __init__(self, hosts: Hosts, name: str) -> None:
        super().__init__(None, (hosts.folder / "token").read_text().strip(), name, clients=2)
        self.hosts, self.addresses = hosts, hosts.addresses()
        self.context = ssl.create_default_context(cafile=hosts.folder / "ca.pem")

    def until_more(self, count, seconds=DEADLINE_SECONDS):
        goal = self.count() + count
        until(lambda: self.count() >= goal or self.errors, seconds, f"{count} more acknowledgements")
        assert self.errors == []

    def ask(self, address: tuple[str, int], posted: dict) -> tuple[int, bytes]:
        with (
            socket.create_connection(address, timeout=5) as plain,
            contextlib.closing(http.client.HTTPConnection(self.hosts.client_name, address[1])) as connection,
        ):
            connection.sock = self.context.wrap_socket(plain, server_hostname=self.hosts.client_name)
            connection.request("POST", CREATE, json.dumps(posted), dict(JSON_TYPE))
            response = connection.getresponse()
            return response.status, response.read()

    def post_all(self, name):
        addresses, number, begun = itertools.cycle(self.addresses), 1, time.monotonic()
        with self.hosts.engine.network():
            while not self.stopping.wait(PAUSE_SECONDS):
                posted = event(f"{name}-{number}", token=self.token)
                try:
                    status, body = self.ask(next(addresses), posted)
                # An empty host's throwaway certificate ends here too.
                except (OSError, http.client.HTTPException):
                    status, body = 503, b""
                if status == 200:
                    self.took(posted, json.loads(body)["data"], begun)
                    number, begun = number + 1, time.monotonic()
                elif status == 503:
                    self.again()
                else:
                    self.errors.append(body.decode(errors="replace"))
                    return


class Compose(Hosts):
    names = tuple(PORTS)
    client_name = "localhost"

    def daybook(self, host, words, code=0):
        __tracebackhide__ = True
        return self.run(f"docker exec daybook-{host}-1 daybook {words}", code=code)

    def log(self, host):
        return self.run(f"docker logs daybook-{host}-1").output

    def addresses(self):
        return [("127.0.0.1", port) for port in PORTS.values()]

    def start(self, settings: str = "") -> dict[str, int]:
        """Follows the guide up to the first event, and posts some more. Returns the hosts' numbers.

        `settings` are commands that add to `.env`.
        """
        secret, _, rest = block("umask").partition("\n")
        self.run(f"{secret}\n{settings}{rest}")
        self.run(block("curl"))
        self.until_acknowledged(curl())
        self.post()
        return self.until_whole()

    def until_acknowledged(self, post: str) -> None:
        """Repeats a command that posts, as a client would during an election."""
        eventually(lambda: "action-successful" in self.run(post, code=None).stdout, f"success of {post}")

    def empty(self, *hosts: str) -> None:
        """The guide's commands, each for all these hosts before the next."""
        for line in block("docker compose rm").splitlines():
            for host in hosts:
                self.run(line.replace("db2", host))

    def containers(self) -> set[str]:
        return set(self.run("docker compose ps --quiet").stdout.split())

    def roll_out(self) -> None:
        """The guide's loop, which must replace each container."""
        before = self.containers()
        said = self.run(block("--can-stop"), seconds=900).output
        assert not before & self.containers(), said

    def assert_no_alert(self) -> None:
        """Prometheus has the guide's job and the shipped rules. An alert that still waits counts too."""
        shipped = Path(ROOT, "cluster", "monitoring")
        settings = (shipped / "prometheus.yml").read_text().partition("scrape_configs:")[0]
        (self.folder / "prometheus.yml").write_text(replaced(settings, {"15s": "1s"}) + block("scrape_configs"))
        shutil.copy(shipped / "alerts.yml", self.folder)
        flags = ("--config.file=prometheus.yml", "--storage.tsdb.path=series", "--web.enable-lifecycle")
        self.engine.start(require("prometheus"), *flags, "--web.listen-address=127.0.0.1:9090", inside=self.folder)

        def query(text):
            done = self.run(f"curl -fsS 'http://127.0.0.1:9090/api/v1/query?query={quote(text)}'", code=None)
            return done.json["data"]["result"] if done.returncode == 0 else None

        # The hosts probe each other every five seconds, so these scrapes span two rounds.
        scraped = "count(sum_over_time(up[5m]) > 12) == 3 and count(daybook_node_up) == 9"
        eventually(lambda: query(scraped), "Prometheus has scraped each host 13 times")
        try:
            # Those of the start may take a moment to end.
            eventually(lambda: query("ALERTS") == [], "no alert is pending")
        except AssertionError:
            assert query("ALERTS") == []
        self.run("curl -fsS http://127.0.0.1:9090/-/quit -X POST")

    def volume(self, name: str) -> Path:
        """The directory that holds a volume's files."""
        return Path(self.run(f"docker volume inspect --format '{{{{.Mountpoint}}}}' {name}").stdout.strip())
