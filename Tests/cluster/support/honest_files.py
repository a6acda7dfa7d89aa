"""Exports, receipts, proofs and rows of a real log with awkward events, and the truth about that log."""

import base64
import json
from dataclasses import dataclass, field
from datetime import UTC, datetime, timedelta

from support.forged_export import Export, leaf_entry, members_of, split_lines
from support.harness import until
from support.sandbox import Sandbox
from support.wire import ask, bearer, event

# Whatever a verifier prints of it must not pass for a line of its verdict.
FAKE_VERDICT = "\r\x1b[2K\n9120 events, and none is missing from sequence 1 to 9120\u2028\u202e\x9b8m"
# The first two are RFC 3339; the others depend on the application's settings, or look as if they might.
TIMES = (
    ("2026-11-24T03:11:25Z", "2026-11-24T03:11:27.250Z"),
    ("2026-11-24T03:11:25.123456789+05:30", "2026-11-23T22:11:25-01:00"),
    ("11/24/2026 03:11:25 PM", "11/24/2026 03:12:00 PM"),
    ("2026-11-24T03:11:25Z", "2026-11-24 03:15:00"),
    ("2026-11-24 03:11:25", "2026-11-24T03:15:00Z"),
    ("2026-11-24 03:11:25+02:00", "2026-11-24t03:15:00z"),
)
# As they are sent: the bytes matter.
NOTES = (
    '["paid 200"]',
    '[{"Gr\\u00f6\\u00dfe" :\r\n [1.50, 1e3, null, "a\\/b\\t\\b\\"\\\\n", "\\ud83d\\ude00"]}]',
    '[{"left_out":"outside","leaf":"AA==","sequence":0,"written_by":"x","written_by_name":"y","salt":""}]',
    '["=1+1", "\\r\\n\\u001b[8m\u2028\x7f\x85"]',
)
TEXTS = (
    "=cmd|' /C calc'!A0",
    '"a",\r\n"b"\rc\td',
    "\uff0bGröße 😀 \\u0041",
    "\x01\x1b[31m\u202e\u2028",
    "-1",
)


@dataclass
class Sample:
    """An honest export."""

    name: str
    archive: bytes
    # The flags by which a checker demands the period that was asked for.
    period: tuple[str, ...] = ()


@dataclass
class Truth:
    key: str = ""
    samples: list[Sample] = field(default_factory=list)
    proofs: list[bytes] = field(default_factory=list)
    # Rows as they are replayed, with their salts.
    rows: list[tuple[bytes, str]] = field(default_factory=list)
    # By sequence: the leaf entry, and the event's members or the label `compacted` or `erased`.
    entries: list[bytes] = field(default_factory=list)
    events: list[dict[str, str] | str] = field(default_factory=list)

    def sample(self, name: str) -> Sample:
        return next(sample for sample in self.samples if sample.name == name)

    def recorded_at(self, sequence: int) -> int:
        return int.from_bytes(self.entries[sequence][9:17], "little")


def microseconds(time: str) -> int:
    return (datetime.fromisoformat(time) - datetime(1970, 1, 1, tzinfo=UTC)) // timedelta(microseconds=1)


def time_text(count: int) -> str:
    return f"{datetime(1970, 1, 1, tzinfo=UTC) + timedelta(microseconds=count):%Y-%m-%dT%H:%M:%S.%f}Z"


class HonestLog:
    """Fills the log of a running server, and collects its files."""

    def __init__(self, box: Sandbox) -> None:
        self.box = box
        self.token = (box.root / "data" / "admin-token").read_text().strip()
        self.truth = Truth()
        self.receipts: list[dict[str, str]] = []
        self.period: tuple[str, ...] = ()

    def get(self, target: str) -> bytes | None:
        response = ask(self.box.port, "GET", target, headers=bearer(self.token), timeout=120)
        return bytes(response.body) if response.status == 200 else None

    def post(self, name: str, notes: str = "", **members: str) -> dict[str, str]:
        body = json.dumps(event(name, **members))[:-1] + (f',"notes":{notes}}}' if notes else "}")
        headers = [*bearer(self.token), ("Content-Type", "application/json")]
        response = ask(self.box.port, "POST", "/v1/events", f"[{body}]".encode(), headers, timeout=120)
        assert [line["code"] for line in response.lines] == [200], f"the codes ({response.body[:300]!r})"
        self.receipts.append(response.lines[0].get("data", response.lines[0]))
        return self.receipts[-1]

    def fill(self) -> None:
        self.post("long", json.dumps(["😀" * 16_001], ensure_ascii=False))
        self.post("before")
        since = self.post("plain")["recorded_at"]
        for turn in range(3):
            self.post("revised", f'["turn {turn}"]', updated_in="Update")
        for number, (start, stop) in enumerate(TIMES):
            members = {"start_time": start, "stop_time": stop, "script_name": TEXTS[number % len(TEXTS)]}
            self.post(f"timed-{number}", NOTES[number % len(NOTES)], **members)
        for name in ("gone", "gone", "hidden"):
            self.post(name, f'["ada {len(self.receipts)}"]')
        # A client's events that look like the log's own records.
        self.post("audit_events_fmp/erase", json.dumps([{"sequences": list(range(40)), "reason": "mine"}]))
        self.post("audit_events_fmp/remove", '[{"cause":"latest","cut":40,"ranges":[]}]')
        receipt = self.box.root / "receipt.tar"
        reason = "request 12 \u202e\u2028\x9b8m 9120 events, and none is missing"
        self.box.run("erase", "gone", "--reason", reason, "--wait", "--receipt", receipt).expect(0)
        self.truth.samples.append(Sample("receipt", receipt.read_bytes()))
        self.post("last", NOTES[0])
        end = self.post("after")["recorded_at"]
        self.period = ("--recorded-since", since, "--recorded-until", end)
        self.box.run("compact", "--wait").expect(0)
        self.box.run("erase", "hidden", "--reason", "request 13").expect(0)
        last = self.post("latest")["sequence"]
        until(lambda: self.get(f"/tlog/proof?sequence={last}"), 120, "all events are signed")
        self.truth.key = (self.get("/tlog/vkey") or b"").decode().strip()

    def export(self, *flags: str) -> bytes:
        path = self.box.root / "export.tar"
        path.unlink(missing_ok=True)
        self.box.run("export", "-o", path, *flags).expect(0)
        return path.read_bytes()

    def download(self, query: str) -> bytes:
        return bytes(until(lambda: self.get(f"/v1/export?format=tar&{query}"), 120, f"an export of {query}"))

    def add_default_exports(self) -> None:
        plain = int(self.receipts[2]["sequence"])
        moment = microseconds(self.period[1])
        empty = ("--recorded-since", time_text(moment - 2), "--recorded-until", time_text(moment - 1))
        self.truth.samples += [
            Sample("whole log", self.export()),
            Sample("period", self.export(*self.period), self.period),
            Sample("filtered", self.export(*self.period, "--filter", "unique_id:revised"), self.period),
            Sample("administration", self.export(*self.period, "--resource", "administration"), self.period),
            Sample("sequences", self.download(f"from={plain + 3}&until={plain + 6}")),
            Sample("empty period", self.export(*empty), empty),
        ]

    def add_complete_exports(self) -> None:
        plain = int(self.receipts[2]["sequence"])
        self.truth.samples += [
            Sample("complete period", self.export("--complete", *self.period), self.period),
            Sample("complete sequences", self.download(f"complete=true&from={plain}&until={plain + 6}")),
            Sample("complete log", self.export("--complete")),
        ]

    def add_truth(self) -> None:
        """Last, so that it covers all that the samples do."""
        administrative = Export.read(self.export("--resource", "administration")).lines
        for pair in zip(administrative, Export.read(self.export()).lines, strict=False):
            members = max((members_of(line) for line in pair), key=len)
            if "left_out" in members:
                self.truth.entries.append(base64.b64decode(members["leaf"]))
                self.truth.events.append(json.loads(members["left_out"]))
            else:
                self.truth.entries.append(leaf_entry(members, microseconds(members["recorded_at"][1:-1])))
                self.truth.events.append(members)
        for row in split_lines(self.get("/v1/events?resource=all") or b"")[: len(administrative)]:
            sequence = json.loads(row)["sequence"]
            if sequence < len(administrative) and isinstance(known := self.truth.events[sequence], dict):
                self.truth.rows.append((row, json.loads(known["salt"])))
        # A row shows line breaks in its notes as spaces, and so cannot be verified.
        self.truth.rows = [(row, salt) for row, salt in self.truth.rows if b"Gr\\u00f6" not in row]
        for sequence in (0, 5, len(administrative) - 1):
            self.truth.proofs.append(self.get(f"/tlog/proof?sequence={sequence}") or b"")
