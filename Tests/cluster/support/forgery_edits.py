"""Random edits of honest files. Tables, counts, checksums and hashes are made right again wherever a
forger without the signing key can do that."""

import base64
import hashlib
import json
import random
import re
from collections.abc import Callable

from support import mutations
from support.forged_export import (
    ADMINISTRATION_COLUMNS,
    AUDIT_COLUMNS,
    LABELS,
    MALFORMED,
    Export,
    encoded,
    halves,
    leaf_entry,
    left_out,
    line_of,
    members_of,
    pack,
    quoted,
    run_proof,
    signed_size,
    split_lines,
    table,
    tar_entry,
    tree_hash,
)
from support.honest_files import FAKE_VERDICT, Truth, microseconds, time_text

Files = list[tuple[str, bytes]]
VALUES = (
    *(quoted(text) for text in ("paid 999", "", FAKE_VERDICT, "2027-12-29T03:11:25.000000Z", "outside")),
    *('["paid 999"]', "0", "1", "-1", "1.0", "1e400", "true", "null", "{}", '"\\ud800"', "9" * 5000),
    *(str(2**63), str(2**64), "[" * 2000 + "]" * 2000, '"0000-00-00T00:00:00.000000Z"'),
)
NAMES = (
    *("stop_time", "notes", "updated_in", "start_time_utc", "stop_time_utc", "duration_seconds", "action"),
    *("written_by_name", "left_out", "leaf", "erased", "compacted", "approved_by", "complete", "events"),
)
FILE_NAMES = (
    *("events-00001.csv", "events-00002.csv", "events-00001.ndjson", "events-00000.ndjson", "README.txt"),
    *("administration-00001.csv", "removals-00001.ndjson", "manifest.json", "proof.txt", "verdict.txt"),
    *("./events-00001.csv", "../events-00001.csv", "events-00001.csv x", "events-1.csv", FAKE_VERDICT),
)
# Offsets in a tar header: name, mode, size, time, type, link, magic, user, group, prefix and the spare end.
HEADER_FIELDS = (
    *((0, name.encode() + b"\0") for name in FILE_NAMES),
    *((100, b"0004755"), (100, b"0000000"), (136, b"00000000001"), (257, b"ustar  \0")),
    *((124, size) for size in (b"77777777777", b"00000000000", b"-0000000001", b"\x80" + b"\xff" * 11)),
    *((156, bytes([kind])) for kind in b"\x001235xgLS"),
    *((offset, b"paid 999") for offset in (60, 157, 265, 297, 345, 500)),
)
# Edits that often leave nothing false, so that all depends on the words of the verdict. They are tried more.
PLAUSIBLE = ("edit_hide_event", "edit_label", "edit_shorten_run", "edit_times")


class Forger:
    """Each method that begins with `edit_` or `forge_` is one kind of forgery."""

    def __init__(self, truth: Truth, source: random.Random) -> None:
        self.truth = truth
        self.source = source

    def export(self, archive: bytes) -> tuple[bytes, str]:
        """One to three edits of an export, and their names."""
        export, names = Export.read(archive), []
        for _ in range(self.source.choice((0, 1, 1, 1, 1, 1, 2, 3))):
            names.append(name := self._kind("edit_"))
            try:
                getattr(self, name)(export)
            except MALFORMED:
                # It has nothing to work on in this file, or after the edits before it.
                names.pop()
        files = export.files()
        if names:
            return pack(files), " ".join(names)
        name = self._kind("forge_")
        return getattr(self, name)(files), name

    def _kind(self, prefix: str) -> str:
        kinds = [name for name in dir(self) if name.startswith(prefix)]
        return self.source.choices(kinds, [3 if kind in PLAUSIBLE else 1 for kind in kinds])[0]

    def _index(self, lines: list[bytes], has: bytes = b"") -> int:
        return self.source.choice([index for index, line in enumerate(lines) if has in line])

    def _change(self, lines: list[bytes], has: bytes, change: Callable[[dict[str, str]], object]) -> None:
        index = self._index(lines, has)
        change(members := members_of(lines[index]))
        lines[index] = line_of(members)

    def _hidden(self, line: bytes, label: str) -> bytes:
        sequence = int(members_of(line)["sequence"])
        return left_out(label, sequence, self.truth.entries[sequence])

    def members(self, line: bytes) -> bytes:
        """A JSON object with a member changed, added, repeated, moved or removed."""
        members = members_of(line)
        name, value = self.source.choice(list(members)), self.source.choice(VALUES)
        pairs = list(members.items())
        position = self.source.randrange(len(pairs) + 1)
        match self.source.randrange(6):
            case 0:
                pairs.insert(position, (self.source.choice(NAMES), value))
            case 1:
                pairs.insert(position, (name, value))
            case 2:
                pairs.insert(position, pairs.pop(self.source.randrange(len(pairs))))
            case 3:
                pairs.remove((name, members[name]))
            case 4:
                pairs = list((members | {name: value}).items())
            case _:
                pairs = list((members | {name: self.digit(members[name].encode()).decode()}).items())
        return ("{" + ",".join(f'"{name}":{value}' for name, value in pairs) + "}\n").encode()

    def digit(self, text: bytes) -> bytes:
        """Another digit or letter in place of one, which keeps most formats well-formed."""
        found = list(re.finditer(self.source.choice((rb"[0-8]", rb"[0-8a-yA-Y]")), text))
        if not found:
            return text + b"1"
        offset = self.source.choice(found).start()
        return text[:offset] + bytes([text[offset] + 1]) + text[offset + 1 :]

    def text(self, contents: bytes) -> bytes:
        """A text with a line or some bytes changed."""
        lines = split_lines(contents) or [b""]
        index, other = (self.source.randrange(len(lines)) for _ in range(2))
        match self.source.randrange(7):
            case 0:
                del lines[index]
            case 1:
                lines.insert(other, lines[index])
            case 2:
                lines.insert(other, lines.pop(index))
            case 3:
                lines.insert(index + 1, self.source.choice((FAKE_VERDICT, "paid 999", "")).encode() + b"\n")
            case 4:
                lines[index] = mutations.mutate(lines[index], self.source)
            case _:
                lines[index] = self.digit(lines[index])
        return b"".join(lines)

    def signed_text(self, proof: bytes) -> bytes:
        """proof.txt or an inclusion proof, changed."""
        signature = base64.b64encode(self.source.randbytes(self.source.choice((68, 76))))
        signer = self.source.choice(("witness.example/w1", self.truth.key.split("+")[0], "\x9b8m\u202e"))
        number = self.source.choice((0, 1, 7, 1000, 2**63, 2**64 - 1, 2**64, -1, "+1", "01", "1_0", "\u0661"))
        word = self.source.choice((b"first", b"count", b"index"))
        return self.source.choice(
            (
                *(self.text(proof) for _ in range(4)),
                proof + f"\N{EM DASH} {signer} ".encode() + signature + b"\n",
                re.sub(rb"(?m)^%s .*" % word, word + f" {number}".encode(), proof),
                proof.replace(*self.source.choice(((b"=\n", b"\n"), (b"+", b"-"), (b"\n", b"\r\n"))), 1),
                proof[: proof.rfind(b"\n\n") + 2],
            )
        )

    # Lines

    def edit_hide_event(self, export: Export) -> None:
        index = self._index(export.lines, b'"record"')
        export.lines[index] = self._hidden(export.lines[index], self.source.choice(LABELS))

    def edit_label(self, export: Export) -> None:
        index = self._index(export.lines, b'{"left_out"')
        label = self.source.choice((*LABELS, "expired", "vanished", FAKE_VERDICT))
        export.lines[index] = self._hidden(export.lines[index], label)

    def edit_members(self, export: Export) -> None:
        index = self._index(export.lines)
        export.lines[index] = self.members(export.lines[index])

    def edit_lines(self, export: Export) -> None:
        export.lines = split_lines(self.text(b"".join(export.lines)))

    def edit_record(self, export: Export) -> None:
        """The text, its record and its leaf hash agree."""

        def change(members: dict[str, str]) -> None:
            record = base64.b64decode(members["record"]).replace(b"fms-01", b"fms-02")
            members |= {"host_name": '"fms-02"', "record": encoded(record)}
            entry = leaf_entry(members, microseconds(members["recorded_at"][1:-1]))
            members["leaf_hash"] = quoted(hashlib.sha256(b"\0" + entry).hexdigest())

        self._change(export.lines, b"fms-01", change)

    def edit_behind_label(self, export: Export) -> None:
        """A rewritten event, with the true leaf at the end of its line."""
        index = self._index(export.lines, b"fms-01")
        label = members_of(self._hidden(export.lines[index], self.source.choice(LABELS)))
        export.lines[index] = line_of(members_of(export.lines[index]) | {"host_name": '"fms-02"'} | label)

    def edit_times(self, export: Export) -> None:
        """A UTC time moves, and the duration with it."""

        def change(members: dict[str, str]) -> None:
            name, shift = self.source.choice((("start_time_utc", -3600), ("stop_time_utc", 86_400)))
            members[name] = quoted(time_text(microseconds(members[name][1:-1]) + shift * 10**6))
            start, stop = (microseconds(members[f"{end}_time_utc"][1:-1]) for end in ("start", "stop"))
            members["duration_seconds"] = f"{(stop - start) / 10**6:.6f}".rstrip("0").rstrip(".")

        self._change(export.lines, b'"stop_time_utc"', change)

    def edit_unsigned_members(self, export: Export) -> None:
        """Times or a name are added where a default export has them, or removed."""
        index = self._index(export.lines, b'"record"')
        name, follower, value = self.source.choice(
            (
                ("written_by_name", "salt", quoted(self.source.choice(("The auditor", FAKE_VERDICT)))),
                ("start_time_utc", "sequence", '"2020-01-01T00:00:00.000000Z"'),
            )
        )
        pairs = [pair for pair in members_of(export.lines[index]).items() if pair[0] != name]
        if self.source.randrange(4):
            pairs.insert([pair[0] for pair in pairs].index(follower), (name, value))
        export.lines[index] = line_of(dict(pairs))

    def edit_parts(self, export: Export) -> None:
        export.breaks = [self.source.randrange(len(export.lines))]

    def edit_columns(self, export: Export) -> None:
        export.columns = ADMINISTRATION_COLUMNS if export.columns == AUDIT_COLUMNS else AUDIT_COLUMNS

    # The run

    def edit_shorten_run(self, export: Export) -> None:
        """Events at an end are dropped, under the same checkpoint or an older one."""
        first = int(members_of(export.lines[0])["sequence"])
        run, note = range(first, first + len(export.lines)), export.note
        cut = self.source.randint(0, min(3, len(run) - 1))
        match self.source.randrange(3):
            case 0:
                run, end = run[cut:], 0
            case 1:
                run, end = run[: len(run) - cut], -1
            case _:
                note = Export.read(self.truth.sample("receipt").archive).note
                run, end = range(first, min(run.stop, signed_size(note))), -1
        lines = export.lines[run[0] - first : run.stop - first]
        time = self.truth.recorded_at(run[end])
        if self.source.randrange(3):
            lines[end] = self._hidden(lines[end], "outside")
        export.lines, export.proof = lines, run_proof(self.truth.entries, run, note)
        if self.source.randrange(2):
            bounds = {"recorded_until": time_text(time), "until": str(run.stop)}
            if end == 0:
                bounds = {"recorded_since": time_text(time + 1), "from": str(run.start)}
            request = json.loads(export.manifest["request"])
            request |= {name: bounds[name] for name in request.keys() & bounds.keys()}
            export.manifest["request"] = json.dumps(request, separators=(",", ":"))

    def edit_proof(self, export: Export) -> None:
        export.proof = self.signed_text(export.proof)

    # Removal records

    def edit_removals(self, export: Export) -> None:
        index = self._index(export.removals)
        if self.source.randrange(2):
            export.removals[index] = self.members(export.removals[index])
        else:
            export.removals = split_lines(self.text(b"".join(export.removals)))

    def edit_drop_removal(self, export: Export) -> None:
        start = self._index(export.removals, b'{"action"')
        del export.removals[start]
        while export.removals[start:] and not export.removals[start].startswith(b'{"action"'):
            del export.removals[start]

    def edit_bitmap(self, export: Export) -> None:
        """An event is hidden, and marked as removed: in the bitmap alone, or in its record too."""
        index, label = self._index(export.lines, b'"record"'), self.source.choice(("compacted", "erased"))
        sequence = int(members_of(export.lines[index])["sequence"])
        position = self._index(export.removals, b'{"first"')
        members = members_of(export.removals[position])
        old = base64.b64decode(members[label])
        bits = int.from_bytes(old, "little") | 1 << sequence - int(members["first"])
        new = bits.to_bytes(max(len(old), (bits.bit_length() + 7) // 8), "little")
        export.lines[index] = self._hidden(export.lines[index], label)
        export.removals[position] = line_of(members | {label: encoded(new)})
        if self.source.randrange(2):
            digests = [hashlib.sha256(bitmap).hexdigest().encode() for bitmap in (old, new)]
            export.removals = [self._rewritten(line, *digests) for line in export.removals]

    @staticmethod
    def _rewritten(line: bytes, old: bytes, new: bytes) -> bytes:
        if old not in line:
            return line
        members = members_of(line.replace(old, new))
        members["record"] = encoded(base64.b64decode(members["record"]).replace(old, new))
        entry = leaf_entry(members, microseconds(members["recorded_at"][1:-1]))
        return line_of(members | {"leaf_hash": quoted(hashlib.sha256(b"\0" + entry).hexdigest())})

    def edit_swap_bitmaps(self, export: Export) -> None:
        def change(members: dict[str, str]) -> None:
            members["compacted"], members["erased"] = members["erased"], members["compacted"]

        self._change(export.removals, b'{"first"', change)
        export.lines = [
            line.replace(b'{"left_out":"erased', b'{"left_out":"compacted') for line in export.lines
        ]

    def edit_imitate_erasure(self, export: Export) -> None:
        """A client's event, with its true path, stands in for the record of an erasure."""
        members = next(
            dict(event)
            for event in self.truth.events
            if isinstance(event, dict) and event.get("unique_id") == '"audit_events_fmp/erase"'
        )
        members.pop("written_by_name", None)
        hashes = inclusion_path(self.truth.entries, int(members["sequence"]), signed_size(export.note))
        path = line_of({"inclusion": f"[{','.join(map(encoded, hashes))}]"})
        index = self._index(export.lines[:8], b'"record"')
        export.lines[index] = self._hidden(export.lines[index], "erased")
        export.removals = [line_of(members), path, *export.removals]

    # What describes the file

    def edit_readme(self, export: Export) -> None:
        export.readme = self.text(export.readme)

    def edit_origin(self, export: Export) -> None:
        name = self.source.choice(("made_at", "made_by", "version", "request"))
        export.manifest[name] = self.digit(export.manifest[name].encode()).decode()

    def edit_request(self, export: Export) -> None:
        export.manifest["request"] = self.members(export.manifest["request"].encode()).decode().strip()

    def edit_completeness(self, export: Export) -> None:
        """A default export poses as a complete one, or the reverse."""
        is_complete = export.manifest.pop("complete", None) is None
        if is_complete:
            export.manifest["complete"] = "true"
        for sample in self.truth.samples:
            if sample.name.startswith("complete") == is_complete:
                export.readme = Export.read(sample.archive).readme
        if self.source.randrange(2):
            export.removals = []

    # Finished files, and the tar itself

    def _replaced(self, files: Files, suffix: str, change: Callable[[bytes], bytes]) -> bytes:
        chosen = self.source.choice([name for name, _ in files if name.endswith(suffix)])
        return pack([(name, change(contents) if name == chosen else contents) for name, contents in files])

    def forge_table(self, files: Files) -> bytes:
        return self._replaced(files, ".csv", self.text)

    def forge_empty_table(self, files: Files) -> bytes:
        columns = self.source.choice((AUDIT_COLUMNS, ADMINISTRATION_COLUMNS))
        return self._replaced(files, ".csv", lambda _: table([], columns))

    def forge_manifest(self, files: Files) -> bytes:
        return self._replaced(files, ".json", self.source.choice((self.members, self.digit)))

    def forge_file_bytes(self, files: Files) -> bytes:
        return self._replaced(files, "", lambda contents: mutations.mutate(contents, self.source))

    def forge_entries(self, files: Files) -> bytes:
        index, other = self.source.randrange(len(files)), self.source.randrange(len(files) + 1)
        match self.source.randrange(4):
            case 0:
                del files[index]
            case 1:
                files.insert(other, files.pop(index))
            case _:
                name = self.source.choice((files[index][0], self.source.choice(FILE_NAMES)))
                files.insert(other, (name, self.source.choice((self.digit(files[index][1]), b""))))
        return pack(files)

    def forge_header(self, files: Files) -> bytes:
        entries = [tar_entry(*file) for file in files]
        index = self.source.randrange(len(files))
        entries[index] = tar_entry(*files[index], dict([self.source.choice(HEADER_FIELDS)]))
        return b"".join(entries) + bytes(1024)

    def forge_archive_bytes(self, files: Files) -> bytes:
        archive, more = pack(files), tar_entry("events-00001.csv", b"paid 999\r\n")
        padded = tar_entry(*files[0])[:-8] + b"paid 999"
        return self.source.choice(
            (
                mutations.mutate(archive, self.source),
                archive[: self.source.randrange(len(archive) // 512) * 512],
                archive + bytes(self.source.choice((0, 512, 10240))) + more + bytes(1024),
                archive[:-512] + more,
                padded + archive[len(padded) :],
            )
        )


def inclusion_path(entries: list[bytes], sequence: int, size: int) -> list[bytes]:
    """RFC 6962, section 2.1.1."""
    leaves, path = range(size), []
    while len(leaves) > 1:
        left, right = halves(leaves)
        leaves, other = (left, right) if sequence in left else (right, left)
        path.append(tree_hash(entries, other))
    return path[::-1]
