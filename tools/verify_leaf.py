#!/usr/bin/env python3
"""Recomputes the leaf hash of a replayed row from nothing but the row and its salt.

    verify_leaf.py SALT_HEX [--strict] < row.json

Reads one JSON line as `GET /v1/events` gives it. Prints `ok` and the hash, then the members that the hash
does not cover. The outcome is covered if it follows from the notes by docs/reference/outcome.md.
verify_proof.py shows that this hash is in the log.
Exit codes: 0 the same hash; 1 another hash, no row, or with --strict a member that is not covered; 2 usage.
The layout is docs/reference/record-format.md. This file needs no other, and shares no code with the server.
"""

import argparse
import base64
import contextlib
import hashlib
import json
import re
import struct
import sys
import unicodedata
from dataclasses import dataclass
from datetime import datetime, timedelta

EPOCH = datetime(1970, 1, 1)
MICROSECOND = timedelta(microseconds=1)
# The years 1 to 9999, in microseconds.
WRITABLE = range((datetime.min - EPOCH) // MICROSECOND, (datetime.max - EPOCH) // MICROSECOND + 1)
EXACT_TIME = re.compile(
    r"(\d{4})-(\d\d)-(\d\d)[Tt ](\d\d):(\d\d):(\d\d)(?:\.(\d{1,9}))?(?:[Zz]|([+-])([01]\d|2[0-3]):([0-5]\d))",
    re.ASCII,
)
WHITE_SPACE = re.compile(r"[ \t\r\n]*")
# Bytes of a row. The longest record makes a quarter of that; a longer row is malformed.
LINE_BYTES = 1024 * 1024

AUDIT_EVENT, ADMINISTRATION = 1, 2
# The fields of a canonical record in their order, and the bits of those that may be absent.
FIELDS = {
    AUDIT_EVENT: (
        *("application", "written_by", "unique_id", "script_name", "host_name", "file_name"),
        *("start_time", "stop_time", "updated_in", "notes"),
    ),
    ADMINISTRATION: ("application", "written_by", "action", "subject", "details"),
}
PRESENCE = {"stop_time": 1, "notes": 2, "updated_in": 4}
# These hold JSON as it was sent, and have a length of 32 bits.
JSON_FIELDS = ("notes", "details")

# The vocabulary of docs/reference/outcome.md.
WORD_LISTS = {
    "failure": """
        error errors errored errorcode lasterror fail fails failed failure failures fatal fehler fehlern
        fehlercode fehlernummer fehlerhaft fehlschlag fehlgeschlagen gescheitert erreur erreurs echec
        echecs echoue echouee echoues echouees errore errori fallito fallita falliti fallite fallimento
        errores fallo fallos falla fallas fallado fallido fallida fallidos fallidas erro erros falha
        falhas falhou falharam fout fouten foutcode foutmelding mislukt mislukte fel felet felkod
        misslyckades misslyckad misslyckat misslyckade エラー ｴﾗｰ 失敗 错误 錯誤 失败 出错 오류 에러
        실패
    """,
    "negation": """
        not never none null false nicht nein non nao niet inte ej 无 無 未 没 没有 沒有
    """,
    "wide negation": """
        no without zero kein keine keinen keinem keiner ohne aucun aucune sans pas nessun nessuno nessuna
        senza sin ningun ninguno ninguna sem nenhum nenhuma geen zonder inga inget ingen utan
    """,
    "trailing negation": """
        free なし 無し ない ありません しません していません 없 없음 않
    """,
    "filler": """
        code count number nr is was any は が も の 件 数 個 コード 番号 発生 个 条 码 代码 发生 发现 出现
        任何 가 는 이 의 개 건 코드 발생 하지
    """,
}
BAD_STATUSES = """
    abort aborted abend abended crash crashed killed timeout timedout outofmemory critical exception
    unsuccessful notok nok abgebrochen abbruch
"""
NO_ERRORS = "n na nan nil null none no false ok success successful noerror noerrors keinfehler keinefehler"
WORD_KINDS = {word: kind for kind, words in WORD_LISTS.items() for word in words.split()}
LETTERS = "A-Za-z\u00c0-\u00d6\u00d8-\u00f6\u00f8-\u024f"
CJK_WORDS = sorted((word for word in WORD_KINDS if not word.isascii()), key=len, reverse=True)
TOKEN = re.compile(
    f"(?P<word>[{LETTERS}][{LETTERS}\u0300-\u036f]*)"
    f"|(?P<zero>0(?![.,:]?[0-9]|[{LETTERS}]))|(?P<number>[0-9]+(?:[.,:][0-9]+)*)"
    f"|(?P<cjk>{'|'.join(CJK_WORDS)}|[\u3040-\ud7a3\uff66-\uff9f])"
    f"|(?P<space>[ \u00a0\u202f\u3000'\u2019_]|-(?=[{LETTERS}]))"
    r'|(?P<bracket>[()\[\]"#])|(?P<colon>[:=])|(?P<separator>.)',
    re.DOTALL,
)
GAPS = ("space", "bracket", "colon", "separator")
FULL_WIDTH = {code: code - 0xFEE0 for code in range(0xFF01, 0xFF5F)}
UNACCENTED = {code: unicodedata.normalize("NFD", chr(code))[0] for code in range(0xC0, 0x100)} | {
    code: "" for code in range(0x300, 0x370)
}

# The members of a JSON object: each name with the text of its value.
Members = dict[str, str]


def time_text(microseconds: int) -> str:
    """RFC 3339 in UTC; the nearest time within the years 1 to 9999."""
    nearest = min(max(microseconds, WRITABLE[0]), WRITABLE[-1])
    return (EPOCH + nearest * MICROSECOND).isoformat(timespec="microseconds") + "Z"


def exact_time(text: str) -> int | None:
    """Microseconds since 1970, if the text is RFC 3339 and so means the same in every application."""
    found = EXACT_TIME.fullmatch(text)
    if not found:
        return None
    year, month, day, hour, minute, second = map(int, found.groups()[:6])
    fraction, sign, hours, minutes = found.groups("0")[6:]
    try:
        local = datetime(year, month, day, hour, minute, second, int(fraction[:6].ljust(6, "0")))
    except ValueError:
        return None
    offset = timedelta(hours=int(hours), minutes=int(minutes)) * (-1 if sign == "-" else 1)
    moment = (local - EPOCH - offset) // MICROSECOND
    return moment if moment in WRITABLE else None


def time_members(start: int | None, stop: int | None) -> Members:
    """How a row shows these moments."""
    if start is None:
        return {}
    members = {"start_time_utc": quoted(time_text(start))}
    if stop is not None:
        seconds, rest = divmod(abs(stop - start), 1_000_000)
        duration = "-" * (stop < start) + f"{seconds}.{rest:06}".rstrip("0").rstrip(".")
        members |= {"stop_time_utc": quoted(time_text(stop)), "duration_seconds": duration}
    return members


def quoted(text: str) -> str:
    """A JSON string as the server writes it."""
    escaped = text.replace("\\", "\\\\").replace('"', '\\"')
    if not escaped.isprintable():
        escaped = re.sub(r"[\x00-\x1f]", lambda control: f"\\u{ord(control[0]):04x}", escaped)
    return f'"{escaped}"'


def raw_members(text: str) -> Members:
    """Parses one object strictly. ValueError for anything else, and for a repeated name."""
    # Numbers in notes may have more digits than Python converts.
    decoder, members = json.JSONDecoder(parse_int=str), Members()

    def skip(offset: int) -> int:
        space = WHITE_SPACE.match(text, offset)
        return space.end() if space else offset

    offset, separator = skip(0), "{"
    try:
        if type(decoder.decode(text)) is not dict:
            raise ValueError("it is no JSON object")
        while text[offset] == separator and text[skip(offset + 1)] != "}":
            name, offset = decoder.raw_decode(text, skip(offset + 1))
            if name in members:
                raise ValueError("a member is repeated")
            start = skip(skip(offset) + 1)
            _, end = decoder.raw_decode(text, start)
            members[name], offset, separator = text[start:end], skip(end), ","
    except RecursionError:
        raise ValueError("it is nested too deeply") from None
    return members


def as_text(value: object) -> str:
    if type(value) is not str:
        raise ValueError("a text is missing")
    return value


def as_count(value: object) -> int:
    if type(value) is not int or not 0 <= value < 2**63:
        raise ValueError("a number is missing")
    return value


def as_time(value: object) -> int:
    """Only the spelling of `time_text`."""
    moment = exact_time(as_text(value))
    if moment is None or time_text(moment) != value:
        raise ValueError("a time is missing")
    return moment


@dataclass(frozen=True)
class Record:
    """A canonical record: all that a leaf commits to besides the salt, the sequence and the time."""

    resource: int
    revision: int
    fields: dict[str, str]

    @staticmethod
    def decode(record: bytes) -> "Record":
        if len(record) < 8 or record[0] != 1 or record[1] not in FIELDS:
            raise ValueError("no record")
        _, resource, presence, _, revision = struct.unpack_from("<BBBBI", record)
        fields, offset = {}, 8
        for name in FIELDS[resource]:
            if name not in PRESENCE or presence & PRESENCE[name]:
                start = offset + (4 if name in JSON_FIELDS else 2)
                offset = start + int.from_bytes(record[offset:start], "little")
                fields[name] = record[start:offset].decode()
        if offset != len(record):
            raise ValueError("no record")
        return Record(resource, revision, fields)

    @staticmethod
    def of_row(row: Members) -> "Record":
        resource = ADMINISTRATION if "action" in row else AUDIT_EVENT
        fields = {
            name: row[name] if name in JSON_FIELDS else as_text(json.loads(row[name]))
            for name in FIELDS[resource]
            if name in row or name not in PRESENCE
        }
        return Record(resource, as_count(json.loads(row["revision"])), fields)

    def encode(self) -> bytes:
        presence = sum(PRESENCE.get(name, 0) for name in self.fields)
        record = struct.pack("<BBBBI", 1, self.resource, presence, 0, self.revision)
        for name, text in self.fields.items():
            record += struct.pack("<I" if name in JSON_FIELDS else "<H", len(text.encode())) + text.encode()
        return record

    def exact_times(self) -> tuple[int | None, int | None]:
        """Start and stop, where the record alone determines them."""
        return exact_time(self.fields.get("start_time", "")), exact_time(self.fields.get("stop_time", ""))


def leaf_entry(sequence: int, recorded_at: int, salt: bytes, record: bytes) -> bytes:
    return struct.pack("<BQq", 1, sequence, recorded_at) + hashlib.sha256(salt + record).digest()


def leaf_hash(entry: bytes) -> bytes:
    return hashlib.sha256(b"\x00" + entry).digest()


def derived_members(record: Record, salt: bytes) -> Members:
    """What a row may have besides its fields, and what must then be there."""
    start, stop = record.exact_times()
    members = time_members(start, stop)
    if stop is not None:
        members["stop_time_utc"] = quoted(time_text(stop))
    # The lines of an export have these.
    return members | {
        "salt": quoted(salt.hex()),
        "record": quoted(base64.b64encode(record.encode()).decode()),
    }


def tokens(text: str) -> list[tuple[str, str]]:
    """The kind of each token, and the gap in front of it."""
    found, gap = [], "space"
    for match in TOKEN.finditer(text.translate(FULL_WIDTH)):
        kind = str(match.lastgroup)
        if kind in GAPS:
            gap = max(gap, kind, key=GAPS.index)
            continue
        kind = WORD_KINDS.get(match[0].translate(UNACCENTED).lower(), kind)
        if kind != "filler":
            found.append((kind, gap))
            gap = "space"
    return found


def text_reports_failure(text: str) -> bool:
    found = tokens(text) + [("word", "separator")] * 2
    phrase: list[str] = []
    for (kind, gap), (following, next_gap), (_, last_gap) in zip(found, found[1:], found[2:], strict=False):
        phrase = phrase[-3:] if gap == "space" else []
        previous, ends_phrase = phrase[-1] if phrase else "", last_gap != "space"
        has_count = previous in ("zero", "number")
        has_code = following in ("zero", "number") and next_gap != "separator"
        if (
            kind != "failure"
            or previous in ("negation", "wide negation")
            or (next_gap == "space" and following == "trailing negation")
            or (next_gap == "colon" and following.endswith("negation") and ends_phrase)
        ):
            counts = False
        elif has_code and (next_gap == "colon" or ends_phrase or not has_count):
            counts = following == "number"
        else:
            counts = previous == "number" if has_count else not {"wide negation", "zero"} & set(phrase)
        if counts:
            return True
        phrase.append(kind)
    return False


def status_reports_failure(text: str) -> bool:
    words = re.split("[ _-]", re.split("[^A-Za-z _-]", text)[0].lower())
    beginnings = {"".join(words[: count + 1]) for count in range(len(words))}
    return not beginnings.isdisjoint(BAD_STATUSES.split()) or text_reports_failure(text)


def member_reports_failure(name: str, value: object) -> bool:
    if name in ("status", "state", "result", "level", "conclusion", "outcome"):
        return isinstance(value, str) and status_reports_failure(value)
    if name in ("success", "ok"):
        return value is False
    is_blank = not value
    if isinstance(value, str):
        letters = re.sub(r"0[xX]|[0 .,:/\\()\[\]{}-]", "", value)
        is_blank = letters.isascii() and letters.lower() in ("", *NO_ERRORS.split())
    return name in ("error", "errors", "errorcode", "lasterror", "exitcode") and not is_blank


def outcome_members(fields: dict[str, str]) -> Members:
    """How a row shows the outcome of an audit event with these fields."""

    def is_nonzero(number: str) -> int:
        return int(bool(re.match(r"[-0.]*[1-9]", number)))

    # Objects become tuples of their members, and numbers 0 or 1.
    text = fields.get("notes", "[]")
    notes = json.loads(text, object_pairs_hook=tuple, parse_int=is_nonzero, parse_float=is_nonzero)
    notes = list(enumerate(notes if isinstance(notes, list) else []))
    members = [
        (index, name.replace("_", "").lower(), value)
        for index, note in notes
        if isinstance(note, tuple)
        for name, value in note
        if name.isascii()
    ]
    stated = [
        (value.lower(), index, "stated")
        for index, name, value in members
        if name == "outcome"
        and isinstance(value, str)
        and value.isascii()
        and value.lower() in ("ok", "failed")
    ]
    decisions = stated[-1:]
    decisions += [
        ("failed", index, "member") for index, *member in members if member_reports_failure(*member)
    ]
    decisions += [
        ("failed", index, "text")
        for index, note in notes
        if isinstance(note, str) and text_reports_failure(note)
    ]
    if not decisions:
        return {"outcome": quoted("ok" if "stop_time" in fields else "running")}
    outcome, index, rule = decisions[0]
    return {"outcome": quoted(outcome), "outcome_note": str(index), "outcome_rule": quoted(rule)}


def verify_row(row: Members, salt: bytes) -> tuple[str, list[str]]:
    """The leaf hash, and the members that it does not cover. ValueError if the row contradicts itself."""
    record = Record.of_row(row)
    sequence, recorded_at = as_count(json.loads(row["sequence"])), as_time(json.loads(row["recorded_at"]))
    found = leaf_hash(leaf_entry(sequence, recorded_at, salt, record.encode())).hex()
    claimed = as_text(json.loads(row["leaf_hash"]))
    if claimed != found:
        raise ValueError(f"it makes the hash {found}, but says {claimed[:64]!a}")
    derived = derived_members(record, salt)
    for name, value in derived.items():
        if row.get(name, value) != value:
            raise ValueError(f"its {name} is not what its record says")
    covered = {*record.fields, *derived, "sequence", "revision", "recorded_at", "leaf_hash"}
    if record.resource == AUDIT_EVENT:
        # Another outcome is no contradiction: a later release may have other rules.
        covered |= {name for name, value in outcome_members(record.fields).items() if row.get(name) == value}
    return found, [name for name in row if name not in covered]


def salt_argument(text: str) -> bytes:
    with contextlib.suppress(ValueError):
        if len(salt := bytes.fromhex(text)) == 16:
            return salt
    raise argparse.ArgumentTypeError("give the salt as 32 hexadecimal digits")


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("salt", type=salt_argument, help="from the response to the post")
    parser.add_argument("--strict", action="store_true", help="fail if the hash does not cover a member")
    arguments = parser.parse_args()
    try:
        line = sys.stdin.buffer.read(LINE_BYTES + 1)
        if len(line) > LINE_BYTES:
            raise ValueError("it is too long")
        found, uncovered = verify_row(raw_members(line.decode()), arguments.salt)
    except KeyError as name:
        print(f"the row proves nothing: it has no member {name}")
        return 1
    except (OSError, ValueError, RecursionError, struct.error) as error:
        print(f"the row proves nothing: {error}")
        return 1
    print(f"ok {found}")
    if uncovered:
        print(f"not proven: {', '.join(ascii(name[:64]) for name in uncovered)}")
    return int(arguments.strict and bool(uncovered))


if __name__ == "__main__":
    sys.exit(main())
