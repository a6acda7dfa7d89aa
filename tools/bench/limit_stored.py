"""The counted limits of what a cluster stores: how each is filled, counted and exceeded."""

import base64
import json
import sys
from abc import ABC, abstractmethod
from pathlib import Path
from typing import Any

from limit_client import Request, api
from limit_servers import APPLICATION, Servers, event
from measuring import Failure

sys.path.append(str(Path(__file__).resolve().parents[1]))
from compressed_segments import scan_frames


class Limit(ABC):
    """Items are numbered by how many there were before them."""

    limit: int
    survives_restart = True

    def __init__(self, servers: Servers) -> None:
        self.servers = servers

    def prepare(self, items: range) -> None:
        """Makes what these items need. It is not measured."""

    @abstractmethod
    def add(self, items: range) -> None: ...

    @abstractmethod
    def count(self) -> int:
        """How many items the cluster shows."""

    @abstractmethod
    def exceed(self) -> str:
        """Adds an item at the limit, and says what happened. Fails unless the manual says the same."""

    def close(self) -> None:
        """Releases what the benchmark itself holds."""


class Commands(Limit):
    """Each item is one request, and the one past the limit is refused."""

    @abstractmethod
    def request(self, number: int) -> Request: ...

    def add(self, items: range) -> None:
        self.servers.client.call_all(map(self.request, items))

    def exceed(self) -> str:
        self.prepare(range(self.limit, self.limit + 1))
        response = self.servers.client.send(self.request(self.limit))
        if response.status not in (400, 409, 422) or self.count() != self.limit:
            raise Failure(f"the item past the limit got {response}")
        return "refused"

    def listed(self, resource: str) -> int:
        return int(self.servers.client.json(api(f"{resource}/index", count=True))["data"]["count"])


class Tokens(Commands):
    limit = 10_000

    def request(self, number: int) -> Request:
        return api("tokens/create", application=APPLICATION, name=f"token {number}")

    def count(self) -> int:
        return self.listed("tokens")


class RevokedTokens(Tokens):
    """Each item is created and revoked. At the limit no token is created."""

    limit = 100_000
    AT_ONCE = 1_000

    def add(self, items: range) -> None:
        client = self.servers.client
        for first in range(0, len(items), self.AT_ONCE):
            created = client.call_all(map(self.request, items[first : first + self.AT_ONCE]))
            client.call_all(api("tokens/revoke", id=json.loads(body)["data"]["id"]) for body in created)

    def count(self) -> int:
        return self.servers.used("revoked_tokens")


class Users(Commands):
    """Without passwords, so that nothing is hashed."""

    limit = 20_000

    def request(self, number: int) -> Request:
        return api("users/create", email=f"user{number}@example.com", records=["client"])

    def count(self) -> int:
        return self.listed("users")


class Applications(Commands):
    limit = 100

    def request(self, number: int) -> Request:
        return api("applications/create", slug=f"application_{number}", name=f"Application {number}")

    def count(self) -> int:
        return self.listed("applications")


class Roles(Commands):
    limit = 1_000

    def request(self, number: int) -> Request:
        names = {"application": APPLICATION, "slug": f"role_{number}", "name": f"Role {number}"}
        return api("roles/create", **names, permissions=["audit_events_fmp/read"])

    def count(self) -> int:
        return self.listed("roles")


class Subscriptions(Commands):
    limit = 10_000

    def request(self, number: int) -> Request:
        return Request("POST", "/v1/subscriptions", {"name": f"subscription-{number}"})

    def count(self) -> int:
        return len(self.servers.client.json(Request("GET", "/v1/subscriptions"))["subscriptions"])


def webhook(servers: Servers, name: str, **parameters: Any) -> Request:
    address = f"http://{servers.receiver_address}/"
    return Request("POST", "/v1/sinks", {"name": name, "kind": "webhook", "address": address, **parameters})


class Sinks(Commands):
    """The gateway reads for all of them, and their filters select nothing."""

    limit = 100

    def prepare(self, items: range) -> None:
        for number in items:
            secret = "127.0.0.1\nwhsec_" + base64.b64encode(bytes(32)).decode()
            (self.servers.secrets / f"sink-{number}").write_text(secret + "\n")

    def request(self, number: int) -> Request:
        return webhook(self.servers, f"sink-{number}", filters=[f"host_name:other-{number}"])

    def states(self) -> list[str]:
        return [sink["state"] for sink in self.servers.client.json(Request("GET", "/v1/sinks"))["sinks"]]

    def count(self) -> int:
        self.servers.wait_until(lambda: "waiting" not in self.states())
        return self.states().count("delivering")


class SkippedRanges(Commands):
    """Of a sink that no gateway delivers to. Each resume passes one event, and records another."""

    limit = 1_000

    def __init__(self, servers: Servers) -> None:
        super().__init__(servers)
        servers.client.call(webhook(servers, "skipping", **{"from": 0}))

    def request(self, number: int) -> Request:
        return Request("POST", f"/v1/sinks/skipping/resume?from={number + 1}")

    def count(self) -> int:
        return len(self.servers.client.json(Request("GET", "/v1/sinks/skipping/skipped"))["skipped"])


class Holds(Commands):
    limit = 10_000

    def prepare(self, items: range) -> None:
        self.servers.append(event(f"held-{number}") for number in items)

    def request(self, number: int) -> Request:
        return Request("POST", "/v1/holds", {"unique_id": f"held-{number}", "reason": "a lawsuit"})

    def count(self) -> int:
        total, after = 0, ""
        while True:
            page = self.servers.client.json(Request("GET", f"/v1/holds{after}"))
            total += len(page["holds"])
            if not page["more"]:
                return total
            after = f"?after={page['holds'][-1]['unique_id']}"


class IdempotencyKeys(Commands):
    """Renames of one application. The creation of the benchmark's token is item 0."""

    limit = 10_000
    total = 1

    def request(self, number: int) -> Request:
        body = {"slug": APPLICATION, "name": f"Name {number}"}
        return Request("POST", "/api/v1/applications/update", body, (f"Idempotency-Key: key-{number}",))

    def add(self, items: range) -> None:
        super().add(items)
        self.total += len(items)

    def remembers_oldest(self) -> bool:
        self.servers.client.call(self.request(1))
        application = self.servers.client.json(api("applications/read", slug=APPLICATION))["data"]
        return bool(application["name"] != "Name 1")

    def count(self) -> int:
        if self.total > 2 and not self.remembers_oldest():
            raise Failure(f"the oldest of {self.total} keys is forgotten")
        return self.total

    def exceed(self) -> str:
        self.add(range(self.limit, self.limit + 1))
        if self.remembers_oldest():
            raise Failure("the oldest key is remembered past the limit")
        return "oldest forgotten"


class Alerts(Limit):
    """Each item is an event that a rule matches, and the one past the limit brings a notification."""

    def __init__(self, servers: Servers) -> None:
        super().__init__(servers)
        self.set_rules()

    def set_rules(self) -> None:
        rules = ["from = audit@example.com", *(f"alert = {rule}" for rule in self.rules())]
        self.servers.client.call(api("alerts/update", rules="\n".join(rules)))

    @abstractmethod
    def rules(self) -> list[str]: ...

    @abstractmethod
    def event(self, number: int) -> dict[str, Any]: ...

    def add(self, items: range) -> None:
        self.servers.append(map(self.event, items))

    def warnings(self) -> int:
        """Notifications other than those of failed attempts."""
        page = self.servers.client.json(api("notifications/index", page={"size": 1_000}))
        return sum(row["state"] != "retrying" for row in page["data"]["results"])

    def exceed(self) -> str:
        before = self.warnings()
        self.add(range(self.limit, self.limit + 1))
        after, count = self.warnings(), self.count()
        if before or not after or count != self.limit:
            raise Failure(f"past the limit: {count} items, {before} and then {after} notifications")
        return "notification"


class WatchedRuns(Alerts):
    limit = 10_000

    def rules(self) -> list[str]:
        return ["no stop_time after 1 d -> ops@example.com"]

    def event(self, number: int) -> dict[str, Any]:
        return event(f"run-{number}", stop_time=None)

    def count(self) -> int:
        return self.servers.used("watched_runs")


class RunsWatchedByTenRules(WatchedRuns):
    """This reaches the limit of watches, the pairs of run and rule."""

    RULES = 10
    edits = 0

    def rules(self) -> list[str]:
        first = self.edits * self.RULES + 1
        return [f"no stop_time after {first + days} d -> ops@example.com" for days in range(self.RULES)]

    def edit(self) -> None:
        """Gives every rule another time, so that all watches move."""
        self.edits += 1
        self.set_rules()

    def count(self) -> int:
        return self.servers.used("watches") // self.RULES


class WaitingMail(Alerts):
    """The mail server refuses connections, so the mail is being retried."""

    limit = 1_000
    # The quota of one script under one rule.
    OF_RULE = 100

    def recipient(self, rule: int) -> str:
        return "ops@example.com"

    def rules(self) -> list[str]:
        numbers = range(self.limit // self.OF_RULE + 1)
        return [f'host_name is "failing-{rule}" -> {self.recipient(rule)}' for rule in numbers]

    def event(self, number: int) -> dict[str, Any]:
        return event(f"alert-{number}", host_name=f"failing-{number // self.OF_RULE}")

    def count(self) -> int:
        return int(self.servers.status()["mail"]["owed"])


class WaitingChat(WaitingMail):
    limit = 2_000
    OF_TARGET = 500

    def __init__(self, servers: Servers) -> None:
        for target in range(self.limit // self.OF_TARGET + 1):
            (servers.secrets / f"target-{target}").write_text(f"http://{servers.receiver_address}/\n")
        super().__init__(servers)

    def recipient(self, rule: int) -> str:
        return f"json:target-{rule * self.OF_RULE // self.OF_TARGET}"


class ErasedEvents(Limit):
    """Each step is one `daybook erase --search`, which waits until the bytes have left the files."""

    # Nothing limits them; this is the size of a large erasure.
    limit = 100_000

    @staticmethod
    def address(items: range) -> str:
        return f"person-{items.start}@example.com"

    def prepare(self, items: range) -> None:
        notes = [f"The invoices of the last quarter were exported and sent to {self.address(items)}"]
        self.servers.append(event(f"erased-{number}", notes=notes) for number in items)

    def add(self, items: range) -> None:
        selection = ["--search", self.address(items), "--at-most", str(len(items))]
        self.servers.command("erase", *selection, "--reason", "a request", "--wait")

    def count(self) -> int:
        """Fails if a file still has an address."""
        for path in self.servers.directory.glob("node-*/*.segment"):
            try:
                stored: bytes = path.read_bytes()
                if b"sent to person-" in stored + b"".join(scan_frames(stored)):
                    raise Failure(f"{path.name} still has erased text")
            except FileNotFoundError:
                continue
        rows = self.servers.client.call(Request("GET", "/v1/events?include_removed=true"))
        return rows.count(b'"erased"')

    def exceed(self) -> str:
        return "no limit"
