"""An export taken apart, and put together again as by a forger who has everything but the signing key.

It shares no code with the verifiers.
"""

import base64
import functools
import hashlib
import io
import json
import re
import struct
import tarfile
from collections import Counter
from dataclasses import dataclass, field

LABELS = ("other", "administration", "compacted", "erased", "outside")
AUDIT_COLUMNS = (
    *("sequence", "revision", "recorded_at_utc", "application", "script_name", "host_name", "file_name"),
    *("start_time", "start_time_utc", "stop_time", "stop_time_utc", "duration_seconds", "unique_id"),
    *("updated_in", "written_by", "written_by_name", "notes", "notes_cut", "removed", "leaf_hash"),
)
ADMINISTRATION_COLUMNS = (
    *("sequence", "recorded_at_utc", "action", "subject", "details", "details_cut", "application"),
    *("written_by", "written_by_name", "leaf_hash"),
)
JSON_STRING = re.compile(r'"(?:[^"\\]|\\.)*"')
CELL_UNITS = 32_000
# What Python raises for values of the wrong form.
MALFORMED = (ValueError, LookupError, TypeError, AttributeError, OverflowError, RecursionError, struct.error)


def members_of(line: bytes) -> dict[str, str]:
    """The members of a JSON object, each value as its text. ValueError for anything else, and for repeats."""
    return dict(_members(line))


@functools.lru_cache(maxsize=512)
def _members(line: bytes) -> dict[str, str]:
    text, decoder = line.decode().strip(), json.JSONDecoder(parse_int=str)
    pairs = json.loads(text, object_pairs_hook=list, parse_int=str)
    if not text.startswith("{") or len(dict(pairs)) != len(pairs):
        raise ValueError("no object with distinct members")
    members, offset = {}, 1
    for name, _ in pairs:
        _, offset = decoder.raw_decode(text, text.index('"', offset))
        start = len(text) - len(text[text.index(":", offset) + 1 :].lstrip())
        _, offset = decoder.raw_decode(text, start)
        members[name] = text[start:offset]
    return members


def line_of(members: dict[str, str]) -> bytes:
    return ("{" + ",".join(f'"{name}":{value}' for name, value in members.items()) + "}\n").encode()


def quoted(text: str) -> str:
    """A JSON string as the server writes it."""
    escaped = re.sub(r'["\\]', r"\\\g<0>", text)
    return '"' + re.sub(r"[\x00-\x1f]", lambda found: f"\\u{ord(found[0]):04x}", escaped) + '"'


def encoded(data: bytes) -> str:
    return quoted(base64.b64encode(data).decode())


def leaf_entry(members: dict[str, str], recorded_at: int) -> bytes:
    salt, record = bytes.fromhex(json.loads(members["salt"])), base64.b64decode(members["record"])
    sequence = int(members["sequence"])
    return struct.pack("<BQq", 1, sequence, recorded_at) + hashlib.sha256(salt + record).digest()


def left_out(label: str, sequence: int, entry: bytes) -> bytes:
    return line_of({"left_out": quoted(label), "sequence": str(sequence), "leaf": encoded(entry)})


def split_lines(contents: bytes) -> list[bytes]:
    return re.findall(rb"[^\n]*\n|[^\n]+", contents)


# Tables


def _readable(value: str) -> str:
    if value.startswith('"'):
        return str(json.loads(value))
    short = {"\\u0009": "\\t", "\\u000a": "\\n", "\\u000d": "\\r"}

    def respelled(string: re.Match[str]) -> str:
        spelled = quoted(json.loads(string[0]))
        return re.sub(r"\\u....|\\.", lambda escape: short.get(escape[0], escape[0]), spelled)

    return JSON_STRING.sub(respelled, value)


@functools.lru_cache(maxsize=512)
def _row(line: bytes, columns: tuple[str, ...]) -> tuple[str, str, int, int]:
    """The sequence and the row of a line, and how many of its cells are changed and cut."""
    members = members_of(line)
    cells, changed, cut, is_cut = [], 0, 0, False
    for column in columns:
        value = members.get("recorded_at" if column == "recorded_at_utc" else column)
        if value is None:
            cells.append("1" if is_cut and column.endswith("_cut") else "")
        elif column in ("sequence", "revision", "duration_seconds"):
            cells.append(value)
        elif column.endswith("_utc"):
            cells.append(value[1:24].replace("T", " "))
        else:
            text = _readable(value)
            kept = text.encode("utf-16-le")[: 2 * CELL_UNITS].decode("utf-16-le", "ignore")
            shown = re.sub(r"[\x00-\x08\x0b-\x1f]", " ", re.sub(r"\r\n?", "\n", kept))
            if re.match(r"[-=+@\x00-\x1f\uff0b\uff0d\uff1d\uff20]", text):
                shown = f"'{shown}"
            is_cut = kept != text
            changed, cut = changed + (shown != text), cut + is_cut
            cells.append('"' + shown.replace('"', '""') + '"')
    return members["sequence"], ",".join(cells), changed, cut


def table(lines: list[bytes], columns: tuple[str, ...]) -> bytes:
    """The CSV of those lines that have content."""
    rows = [_row(line, columns) for line in lines if not line.startswith(b'{"left_out"')]
    changed, cut = sum(row[2] for row in rows), sum(row[3] for row in rows)
    summary = f"End of the export: {len(rows)} row{'' if len(rows) == 1 else 's'}"
    summary += f", sequences {rows[0][0]} to {rows[-1][0]}" if rows else ""
    summary += f"; texts changed for spreadsheets: {changed}, of these cut: {cut}" if changed else ""
    texts = [",".join(columns), *(row[1] for row in rows), f'"{summary}"' + "," * (len(columns) - 1)]
    return ("\ufeff" + "".join(f"{text}\r\n" for text in texts)).encode()


def tables(lines: list[bytes], is_complete: bool, columns: tuple[str, ...]) -> dict[str, bytes]:
    """The tables of a part, by the first word of their names."""
    if not is_complete:
        return {"events": table(lines, columns)}
    administrative = [line for line in lines if line.startswith(b'{"action"')]
    return {
        "events": table([line for line in lines if line not in administrative], AUDIT_COLUMNS),
        "administration": table(administrative, ADMINISTRATION_COLUMNS),
    }


# The tree


def halves(leaves: range) -> tuple[range, range]:
    split = 1 << (len(leaves) - 1).bit_length() - 1
    return leaves[:split], leaves[split:]


def tree_hash(entries: list[bytes], leaves: range) -> bytes:
    if len(leaves) == 1:
        return hashlib.sha256(b"\0" + entries[leaves[0]]).digest()
    return hashlib.sha256(b"\1" + b"".join(tree_hash(entries, half) for half in halves(leaves))).digest()


def _outside(entries: list[bytes], leaves: range, run: range) -> list[bytes]:
    if leaves.stop <= run.start or leaves.start >= run.stop:
        return [tree_hash(entries, leaves)]
    if len(leaves) == 1:
        return []
    return [digest for half in halves(leaves) for digest in _outside(entries, half, run)]


def run_proof(entries: list[bytes], run: range, note: bytes) -> bytes:
    """proof.txt for any run: the leaf entries are public."""
    hashes = _outside(entries, range(signed_size(note)), run)
    head = f"daybook/run-proof@v1\nfirst {run.start}\ncount {len(run)}\n".encode()
    return head + b"".join(base64.b64encode(digest) + b"\n" for digest in hashes) + b"\n" + note


def signed_size(note: bytes) -> int:
    return int(note.split(b"\n")[1])


# The archive


def tar_entry(name: str, contents: bytes, fields: dict[int, bytes] | None = None) -> bytes:
    """A member as the server writes it, but with `fields` at their offsets of the header."""
    header = bytearray(512)
    usual = {0: name.encode()[:100], 100: b"0000644", 108: b"0000000", 116: b"0000000"}
    usual |= {124: b"%011o" % len(contents), 136: b"15000000000", 156: b"0", 257: b"ustar\x0000"}
    for offset, value in (*usual.items(), *(fields or {}).items(), (148, b" " * 8)):
        header[offset : offset + len(value)] = value
    header[148:155] = b"%06o\0" % sum(header)
    return bytes(header) + contents + bytes(-len(contents) % 512)


def pack(files: list[tuple[str, bytes]]) -> bytes:
    return b"".join(tar_entry(name, contents) for name, contents in files) + bytes(1024)


def unpack(archive: bytes) -> dict[str, bytes]:
    """What `tar x` leaves: of two members with one name, the later. ValueError for what is no plain file."""
    files = {}
    with tarfile.open(fileobj=io.BytesIO(archive), mode="r:", ignore_zeros=True) as opened:
        for member in opened:
            file = opened.extractfile(member) if member.isreg() and 0 <= member.size < len(archive) else None
            if file is None:
                raise ValueError(f"{member.name!a} is no plain file")
            files[member.name] = file.read()
    return files


@dataclass
class Export:
    """What a forger edits. `files` derives tables and counts from it."""

    readme: bytes
    proof: bytes
    removals: list[bytes]
    lines: list[bytes]
    manifest: dict[str, str]
    columns: tuple[str, ...]
    # Indexes of the lines that begin another part.
    breaks: list[int] = field(default_factory=list)

    @staticmethod
    def read(archive: bytes) -> "Export":
        files = unpack(archive)

        def lines(kind: str) -> list[bytes]:
            names = [name for name in files if re.fullmatch(rf"{kind}-\d+\.ndjson", name)]
            return [line for name in names for line in split_lines(files[name])]

        is_audit = b",script_name," in files["events-00001.csv"].partition(b"\n")[0]
        return Export(
            *(files["README.txt"], files["proof.txt"], lines("removals"), lines("events")),
            *(members_of(files["manifest.json"]), AUDIT_COLUMNS if is_audit else ADMINISTRATION_COLUMNS),
        )

    @property
    def note(self) -> bytes:
        return self.proof.partition(b"\n\n")[2]

    def files(self) -> list[tuple[str, bytes]]:
        files = [("README.txt", self.readme), ("proof.txt", self.proof)]
        if self.removals:
            files.append(("removals-00001.ndjson", b"".join(self.removals)))
        bounds = zip([0, *self.breaks], [*self.breaks, len(self.lines)], strict=True)
        parts = [self.lines[start:end] for start, end in bounds if self.lines[start:end]]
        for number, lines in enumerate(parts, 1):
            files.append((f"events-{number:05}.ndjson", b"".join(lines)))
            readable = [line for line in lines if _has_row(line)]
            for kind, contents in tables(readable, "complete" in self.manifest, self.columns).items():
                files.append((f"{kind}-{number:05}.csv", contents))
        return [*files, ("manifest.json", line_of(self.manifest | counts(self.lines, len(parts))))]


def _has_row(line: bytes) -> bool:
    try:
        table([line], AUDIT_COLUMNS)
        table([line], ADMINISTRATION_COLUMNS)
    except MALFORMED:
        return False
    return True


def counts(lines: list[bytes], parts: int) -> dict[str, str]:
    """The members of a manifest that follow from the lines."""
    labels = Counter(found[1].decode() for line in lines if (found := re.match(rb'{"left_out":"(\w+)', line)))
    numbers = line_of({label: str(labels[label]) for label in LABELS}).decode().strip()
    return {"events": str(len(lines) - labels.total()), "left_out": numbers, "parts": str(parts)}
