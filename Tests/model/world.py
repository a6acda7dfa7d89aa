"""One run: the cluster, the model of it, and the client that talks to the cluster."""

import collections
import contextlib
import json
import random
import shutil
import tempfile
import time
import urllib.parse
from pathlib import Path

import times
from clock import Clock
from model import APPLICATIONS, Credential, Entry, Model
from processes import Cluster
from receiver import Receiver
from rows import compare_row
from support import wire
from support.mock_provider import MockProvider
from violations import Violation, brief, expect, expect_status

EVENTS = "/api/v1/audit_events_fmp"


def target(path, parameters):
    texts = {
        name: json.dumps(value) if isinstance(value, bool) else value for name, value in parameters.items()
    }
    return f"{path}?{urllib.parse.urlencode(texts, quote_via=urllib.parse.quote)}" if texts else path


def quote(text):
    return urllib.parse.quote(text, safe="")


class World:
    def __init__(self, record, port, timeout):
        self.record = record
        self.port = port
        # How long anything may take. It only ends a run that has failed already.
        self.timeout = timeout
        self.directory = Path(tempfile.mkdtemp(prefix="daybook-model-"))
        self.clock = Clock(self.directory)
        self.receiver = Receiver()
        self.resources = contextlib.ExitStack()
        self.provider = self.resources.enter_context(MockProvider(self.directory))
        self.model = Model()
        self.random = random.Random()
        self.cluster = None
        # Those of all clusters, which a restore may still read.
        self.disks = []
        self.routes = {}
        self.counters = collections.Counter()
        # Counts requests that were sent again, whose first attempt may have taken effect.
        self.retries = 0
        self.backups = {}
        self.tables = None
        # The Daybook-Log of each cluster that was launched, oldest first.
        self.log_names = []
        self.open_search = None
        self.checkpoint_size = 0
        # The cluster, its running nodes and the number of expired events when their files were last searched.
        self.searched_for_expired = None

    def close(self):
        if self.cluster:
            self.cluster.stop_all()
        for disk in self.disks:
            disk.close()
        self.receiver.close()
        self.resources.close()
        shutil.rmtree(self.directory)

    def next_number(self, kind):
        self.counters[kind] += 1
        return self.counters[kind]

    def note(self, text):
        """Adds a line to the steps that a failure prints."""
        self.record.steps.append("    " + brief(text, 330))

    def report(self, violation):
        """Raises the violation, unless it is expected or the run is to keep going."""
        if not self.record.tolerate(violation):
            raise violation

    # The cluster

    def launch(self, settings, source=None, options=()):
        directory = self.directory / f"cluster-{self.next_number('cluster')}"
        self.note(f"{directory.name}: {settings}")
        self.cluster = Cluster(directory, self.port, self.clock, settings, self.timeout, self.record.seed)
        self.disks += self.cluster.disks.values()
        self.open_search, self.checkpoint_size = None, 0
        self.cluster.create(source, options)
        self.start_processes()
        self.log_names.append(self.request(None, "GET", "/health/live").header("daybook-log"))

    def start_processes(self):
        self.cluster.start()
        expect_status(self.request(None, "GET", "/health/ready"), 200)

    def has_lost_node(self):
        return self.cluster.node_was_stopped or self.cluster.lost_links() > 0

    def recover(self):
        """Continues after a crash or a hang."""
        self.cluster.stop_all()
        self.start_processes()

    def create_credentials(self):
        admin = Credential("admin", self.cluster.token_file.read_text().strip(), None, True)
        self.model.credentials = {"admin": admin}
        for slug in APPLICATIONS:
            # 400 after a restore, which has kept the application.
            expect_status(
                self.request(admin, "POST", "/api/v1/applications/create", {"slug": slug}), 200, 400
            )
        kinds = {slug: {"application": slug} for slug in APPLICATIONS}
        kinds["auditor"] = {"application": APPLICATIONS[1], "reach": "all", "permissions": ["*"]}
        for name, parameters in kinds.items():
            token = None
            while not token:
                # A repeated response leaves out the secret.
                response = self.request(admin, "POST", "/api/v1/tokens/create", parameters)
                token = expect_status(response, 200).json["data"].get("token")
            self.model.credentials[name] = Credential(
                name, token, parameters["application"], name == "auditor"
            )
        self.sync()

    @property
    def admin(self):
        return self.model.credentials["admin"]

    def any_credential(self):
        return self.random.choice(list(self.model.credentials.values()))

    # Requests and commands

    def wait(self, condition, violation, seconds=None):
        """Returns the first true result of `condition`; raises `violation` after the timeout."""
        deadline = time.monotonic() + (seconds or self.timeout)
        pause = 0.005
        while True:
            self.cluster.check_alive()
            is_last_try = time.monotonic() > deadline
            if result := condition():
                return result
            if is_last_try:
                violation.detail += "".join(
                    f"\n{self.cluster.log_tail(name)}" for name in self.cluster.running
                )
                raise violation
            time.sleep(pause)
            pause = min(2 * pause, 0.1)

    def request(self, credential, method, path, body=None, headers=(), accept=lambda response: False):
        """Sends a request until it gets a complete response other than 503, or one that `accept` takes."""
        headers = [*headers, *(wire.bearer(credential.token) if credential else [])]
        if isinstance(body, dict):
            body = json.dumps(body, ensure_ascii=False).encode()
            headers += wire.JSON_TYPE
        violation = Violation("alive", "a request keeps failing")

        def attempt():
            try:
                response = wire.ask(self.port, method, path, body or b"", headers, self.timeout)
            except TimeoutError:
                self.cluster.check_alive()
                raise Violation("alive", "a request does not end", brief(f"{method} {path}")) from None
            except (OSError, wire.Closed) as error:
                outcome = repr(error)
            else:
                if response.status != 503 or accept(response):
                    return response
                outcome = response.body
            self.retries += 1
            violation.detail = f"{method} {brief(path)}: {brief(outcome)}"
            return None

        return self.wait(attempt, violation)

    def get(self, path, credential=None):
        return expect_status(self.request(credential or self.admin, "GET", path), 200)

    def change(self, method, path, body=None, credential=None):
        """A request that changes something: it is noted, and has its effect only once."""
        credential = credential or self.admin
        key = [("Idempotency-Key", f"model-{self.next_number('request')}")]
        response = self.request(credential, method, path, body, key)
        self.note(
            f"{credential.name}: {method} {path} {json.dumps(body) if body else ''} -> {response.status}"
        )
        return response

    def command(self, *arguments, codes=(0,)):
        """Runs a command as the administrator, again while the cluster is not ready."""
        self.note("daybook " + " ".join(map(str, arguments)).replace(f"{self.directory}/", ""))

        def attempt():
            done = self.cluster.command(*arguments, token=self.admin.token)
            # An erasure that could not check every node prints its result, and exits with 3 too.
            is_unready = done.returncode == 3 and not (3 in codes and done.stdout)
            self.retries += is_unready
            return not is_unready and done

        done = self.wait(attempt, Violation("alive", f"`{arguments[0]}` keeps failing"))
        if done.returncode not in codes:
            problem = f"`{arguments[0]}` exits with {done.returncode}"
            raise Violation("equal", problem, brief(done.stdout + done.stderr))
        return done

    def status(self):
        """The status of the cluster, once it includes everything that the model knows."""

        def current():
            status = self.get("/v1/cluster").json
            return status["serves"] and status["next_sequence"] >= self.model.end and status

        return self.wait(current, Violation("truthful", "the status lags behind the log"))

    def epoch(self):
        """Changes whenever a request may have been sent twice, by this client or by the gateway."""
        return self.retries, self.status()["term"], self.cluster.lost_links()

    def sync(self, posted=()):
        """Extends the model's log by the `posted` entries and by the administrative events around them."""
        model = self.model
        rows = {row["sequence"]: row for row in self.get(f"/v1/events?resource=all&from={model.end}").lines}
        entries = {entry.sequence: entry for entry in posted}
        expect(len(entries), len(posted), "two revisions have one sequence")
        for sequence in range(model.end, max([*rows, *entries], default=-1) + 1):
            row, entry = rows.get(sequence), entries.pop(sequence, None)
            if entry is None:
                if "action" not in (row or {}):
                    problem = "the log has an entry that nobody posted" if row else "the log has a gap"
                    raise Violation("equal", problem, f"sequence {sequence}: {brief(row)}")
                entry = Entry(sequence, times.parse(row["recorded_at"]), row)
                if row["action"] == "audit_events_fmp/erase":
                    for record in row["details"].get("records", []):
                        model.log[record["sequence"]].state = "erased"
            elif row:
                # A missing row is found, or explained by a compaction, when the whole log is compared.
                compare_row(row, entry)
            if model.log and entry.recorded_at <= model.log[-1].recorded_at:
                raise Violation("equal", "recorded_at does not rise", brief(entry.row))
            model.log.append(entry)
        expect(list(entries), [], "a new revision has an old sequence")
