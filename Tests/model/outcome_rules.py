"""The outcome of a revision, as docs/reference/outcome.md defines it. The word lists are read from there."""

import re
import unicodedata
from pathlib import Path
from typing import Any, NamedTuple

OUTCOMES: tuple[str, ...] = ("ok", "failed", "running")
MEMBERS: tuple[str, ...] = ("outcome", "outcome_note", "outcome_rule")
MANUAL: str = (Path(__file__).resolve().parents[2] / "docs/reference/outcome.md").read_text()


def listed(kind: str) -> list[str]:
    return list(re.findall(rf"^\| {kind} \| (.*) \|$", MANUAL, re.MULTILINE)[0].split())


WORDS: dict[str, list[str]] = {
    kind: listed(kind) for kind in ("failure", "negation", "wide negation", "trailing negation", "filler")
}
BAD_STATUSES: list[str] = listed("bad status")
NO_ERRORS: list[str] = ["", *listed("no error")]
KINDS: dict[str, str] = {word: kind for kind, words in WORDS.items() for word in words}

LETTER: str = "A-Za-z\u00c0-\u00d6\u00d8-\u00f6\u00f8-\u024f"
ASIAN_WORDS: str = "|".join(sorted((word for word in KINDS if not word.isascii()), key=len, reverse=True))
PIECE: re.Pattern[str] = re.compile(
    rf"(?P<word>[{LETTER}][{LETTER}\u0300-\u036f]*|{ASIAN_WORDS}|[\u3040-\ud7a3\uff66-\uff9f])"
    rf"|(?P<zero>0(?![0-9{LETTER}]|[.,:][0-9]))|(?P<number>[0-9]+(?:[.,:][0-9]+)*)"
    rf"|(?P<space>[ \u00a0\u202f\u3000'’_]|-(?=[{LETTER}]))"
    r'|(?P<bracket>[()\[\]"#])|(?P<colon>[:=])|(?P<separator>.)',
    re.DOTALL,
)
GAPS: tuple[str, ...] = ("space", "bracket", "colon", "separator")
FULL_WIDTH: dict[int, int] = {code: code - 0xFEE0 for code in range(0xFF01, 0xFF5F)}
NUMBERS: tuple[str, ...] = ("zero", "number")


class Token(NamedTuple):
    # A kind of word, "zero", "number" or "other".
    kind: str
    gap_before: str


def plain_word(word: str) -> str:
    letters: str = "".join(unicodedata.normalize("NFD", c) if c <= "\u00ff" else c for c in word)
    return re.sub("[\u0300-\u036f]", "", letters).lower()


def tokens(text: str) -> list[Token]:
    found: list[Token] = []
    gap: str = "separator"
    for piece in PIECE.finditer(text.translate(FULL_WIDTH)):
        kind: str = piece.lastgroup or ""
        if kind == "word":
            kind = KINDS.get(plain_word(piece[0]), "other")
        if kind in GAPS:
            gap = max(gap, kind, key=GAPS.index)
        elif kind != "filler":
            found.append(Token(kind, gap))
            gap = "space"
    return found


def failure_counts(found: list[Token], index: int) -> bool:
    start: int = max(at for at in range(index + 1) if found[at].gap_before != "space")
    before: list[str] = [token.kind for token in found[start:index]]
    previous: str | None = before[-1] if before else None
    (following, gap), after, *_ = (*found[index + 1 :], *[Token("other", "separator")] * 2)
    ends_phrase: bool = after.gap_before != "space"
    if previous in ("negation", "wide negation") or (following, gap) == ("trailing negation", "space"):
        return False
    if following.endswith("negation") and gap == "colon" and ends_phrase:
        return False
    is_number: bool = following in NUMBERS and gap != "separator"
    if is_number and (gap == "colon" or ends_phrase or previous not in NUMBERS):
        return following != "zero"
    if previous in NUMBERS:
        return previous != "zero"
    return not {"wide negation", "zero"} & set(before[-3:])


def text_reports_failure(text: str) -> bool:
    found: list[Token] = tokens(text)
    return any(token.kind == "failure" and failure_counts(found, at) for at, token in enumerate(found))


def members(note: Any) -> list[tuple[str, Any]]:
    """Names without underscores, and names and strings without ASCII case."""

    def lower(value: Any) -> Any:
        return value.encode().lower().decode() if isinstance(value, str) else value

    pairs: Any = note.items() if isinstance(note, dict) else ()
    return [(lower(name.replace("_", "")), lower(value)) for name, value in pairs]


def status_reports_failure(text: str) -> bool:
    words: list[str] = re.split("[ _-]", re.split("[^a-z _-]", text)[0])
    beginnings: list[str] = ["".join(words[: count + 1]) for count in range(len(words))]
    return text_reports_failure(text) or any(each in BAD_STATUSES for each in beginnings)


def member_reports_failure(name: str, value: Any) -> bool:
    if name in ("status", "state", "result", "level", "conclusion", "outcome"):
        return isinstance(value, str) and status_reports_failure(value)
    if name in ("success", "ok"):
        return value is False
    is_set: bool = bool(value)
    if isinstance(value, str):
        is_set = re.sub(r"0x|[0 .,:/\\()\[\]{}-]", "", value) not in NO_ERRORS
    return is_set and name in ("error", "errors", "errorcode", "lasterror", "exitcode")


def row_members(content: dict[str, Any]) -> dict[str, Any]:
    """What a row says about the outcome of this revision."""
    notes: list[tuple[int, Any]] = list(enumerate(content.get("notes", [])))
    named: list[tuple[int, str, Any]] = [(at, *member) for at, note in notes for member in members(note)]
    for at, name, value in reversed(named):
        if name == "outcome" and value in ("ok", "failed"):
            return dict(zip(MEMBERS, (value, at, "stated")))
    for at, name, value in named:
        if member_reports_failure(name, value):
            return dict(zip(MEMBERS, ("failed", at, "member")))
    for at, note in notes:
        if isinstance(note, str) and text_reports_failure(note):
            return dict(zip(MEMBERS, ("failed", at, "text")))
    return {"outcome": "ok" if "stop_time" in content else "running"}
