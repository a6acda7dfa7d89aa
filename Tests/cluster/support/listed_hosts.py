"""Hosts of `serve --cluster-hosts`, each on a loopback address of its own."""

import errno
import http.client
import json
import shutil
import signal
import socket
import ssl
from pathlib import Path

from support.harness import BINARY, until
from support.ports import allocate
from support.program import Daybook, daybook
from support.wire import CREATE, event

SECRET = "5a" * 32
SECONDS = 120


def name(host):
    return f"127.0.0.{10 + host}"


def names(*hosts):
    return ",".join(map(name, hosts))


class ListedHosts:
    def __init__(self, directory: Path):
        self.directory = directory
        self.port = allocate(2)
        self.processes = {}
        self.posted = []
        self.token = None
        (directory / "logs").mkdir(parents=True)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.kill(*self.processes)

    def data(self, host):
        return self.directory / f"data-{host}"

    def backups(self, host):
        return self.directory / f"backups-{host}"

    def variables(self, host):
        return {"DAYBOOK_ADDRESS_FILE": str(self.directory / f"address-{host}")}

    def settings(self, host):
        """The variables of the host's server, which the commands in a container share."""
        return self.variables(host) | {
            "DAYBOOK_DATA": str(self.data(host)),
            "DAYBOOK_LISTEN": f"{name(host)}:{self.port}",
            "DAYBOOK_HOST_NAME": name(host),
            "DAYBOOK_CLUSTER_HOSTS": names(1, 2, 3),
            "DAYBOOK_CLUSTER_SECRET": SECRET,
        }

    def spawn(self, host, binary=BINARY, **changes):
        """`changes` are variables; None removes one. The secret goes with the list."""
        variables = self.settings(host)
        if changes.get("DAYBOOK_CLUSTER_HOSTS", "") is None:
            del variables["DAYBOOK_CLUSTER_SECRET"]
        log = self.directory / "logs" / f"host-{host}.log"
        self.processes[host] = Daybook("serve", binary=binary, environment=variables | changes, log=log)
        return self.processes[host]

    def start(self, *hosts, backs_up=False, **changes):
        for host in hosts:
            backups = {"DAYBOOK_BACKUP_DIRECTORY": str(self.backups(host))} if backs_up else {}
            self.spawn(host, **backups | changes)

    def kill(self, *hosts):
        for host in hosts:
            self.processes.pop(host).end(signal.SIGKILL)

    def lose_volume(self, host):
        """Returns the place of the old volume."""
        self.kill(host)
        return Path(shutil.move(self.data(host), self.directory / f"old-{host}"))

    def ask(self, host, method, path, body=None, context=None, *, waiting=False):
        """The status and the body; status 0 if the host does not answer. A `waiting` host uses its node's port."""
        if not context:
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
            context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
        connection = http.client.HTTPSConnection(name(host), self.port + waiting, timeout=60, context=context)
        try:
            connection.request(method, path, body, {"Content-Type": "application/json"})
            response = connection.getresponse()
            return response.status, response.read()
        except (OSError, http.client.HTTPException) as error:
            return 0, str(error).encode()
        finally:
            connection.close()

    def until_members(self, *hosts):
        def are_members():
            for host in hosts:
                assert not self.processes[host].has_exited(), self.processes[host].said()
            return all(self.ask(host, "GET", "/health/member")[0] == 200 for host in hosts)

        until(are_members, SECONDS, f"hosts {hosts} vote", pause=0.1)

    def until_unready(self, host, text):
        """Returns the reasons."""

        def says():
            status, body = self.ask(host, "GET", "/health/member")
            if status == 0:
                status, body = self.ask(host, "GET", "/health/member", waiting=True)
            return status == 503 and text in body.decode() and body.decode()

        return until(says, SECONDS, f"host {host} is unready with {text!r}", pause=0.1)

    def is_closed(self, host):
        """Whether clients get no connection, and so go on to the next address."""
        with socket.socket() as client:
            return client.connect_ex((name(host), self.port)) == errno.ECONNREFUSED

    def run(self, host, *words, **options):
        token = {"DAYBOOK_TOKEN_FILE": str(self.data(host) / "admin-token")}
        return daybook(*words, environment=self.variables(host) | token, **options)

    def status(self, host):
        """Empty while the host gives none."""
        done = self.run(host, "status", "--json", code=None)
        return done.json if done.stdout else {}

    def until_finding(self, host, kind, text=""):
        def found():
            findings = self.status(host).get("findings", [])
            return next(
                (each for each in findings if each["finding"] == kind and text in json.dumps(each)), None
            )

        return until(found, SECONDS, f"host {host} finds {kind} with {text!r}", pause=0.2)

    def voters(self, host):
        return {
            node["address"].split(":")[0]: node["id"]
            for node in self.status(host)["nodes"]
            if node.get("member") == "voter"
        }

    def post(self, host, count=5):
        self.token = (
            self.token or self.run(host, "token", "create", "--application", "planox2").stdout.strip()
        )
        for _ in range(count):
            unique_id = f"run-{len(self.posted)}"
            body = json.dumps(event(unique_id, token=self.token))
            until(
                lambda body=body: self.ask(host, "POST", CREATE, body)[0] == 200, SECONDS, "a post succeeds"
            )
            self.posted.append(unique_id)

    def assert_has_all_events(self, host):
        rows = self.run(host, "replay", "--from", "0").rows
        assert [row["unique_id"] for row in rows] == self.posted
