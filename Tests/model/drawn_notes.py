"""Draws notes that meet each rule of the outcome, narrowly miss it, or have members to query."""

import unicodedata
from random import Random
from typing import Any

from outcome_rules import WORDS

# The query language reads these as words, in spite of their colons.
PASTED: tuple[str, ...] = (
    *("12:30", "C:\\Data", "fm1:80", "Orders::Total", "https://example.com/a"),
    *("Error:", "Get(LastError)"),
)
SENTENCES: tuple[str, ...] = (
    *("ok", "Error 401", "order 48213 shipped", 'Müller said "OR not" (twice)', "5 * 3\n-1", "no errors"),
    *("0 failed", "Last error: 0", "finished with 3 errors", "Fehler 301", "Import failed: 0 rows"),
    *("error: none", "error-free", "without further new errors", "3 errors 0 warnings", "エラーはありません"),
)
NUMBERS: tuple[Any, ...] = (48213, 48213.0, 1200, 999, 0, -0.0, -1, 0.25, 1e22, 1e-07, 10**22, 10**22 + 1)
SCALARS: tuple[Any, ...] = (
    *NUMBERS,
    *("48213", "048213", "4.8213e4", "-1", "12 rows", "Müller", "MU\u0308LLER Straße", "a*b", "", "null"),
    *(True, False, None),
)
NAMES: tuple[str, ...] = ("order", "Order", "rows", "customer", "name", "first name", "a.b", "Größe")
# Names that the rules know, with values on both sides of each rule.
OUTCOME_MEMBERS: tuple[tuple[tuple[str, ...], tuple[Any, ...]], ...] = (
    (("outcome", "outcome", "Outcome", "out_come"), ("ok", "ok", "OK", "failed", "Failed", "running", False)),
    (("status", "Result", "level"), ("error", "FAILED", "failure", "fatal", "ok", "errors", ["error"], 500)),
    (
        ("state", "Conclusion", "outcome", "status"),
        (
            "Fehler 301",
            "TIMED_OUT",
            "Aborted by user",
            "not ok",
            "no errors",
            "timeouts",
            "cancelled",
            "a crash",
        ),
    ),
    (
        ("error", "exit_code"),
        ("0:0", "0x0", "x", "N/A", "[0] No error.", "0:15", "(null)", "sda0", "OK", "\\N"),
    ),
    (("success", "OK"), (False, False, True, "false", 0, None)),
    (
        ("error", "errors", "error_code", "lastError", "EXIT_CODE", "error_text"),
        (
            301,
            -1,
            1e-07,
            "locked",
            "01",
            True,
            [0],
            {"code": 0},
            0,
            -0.0,
            "0",
            "-0.0 ",
            "",
            None,
            False,
            [],
            {},
        ),
    ),
)
GAPS: tuple[str, ...] = (
    *" " * 9,
    ": ",
    ": ",
    "=",
    "：",
    " (",
    '"',
    " #",
    ", ",
    "\t",
    "-",
    "_",
    "’",
    "\u00a0",
    "",
)
OTHER_TOKENS: tuple[str, ...] = ("0", "0", "0", "０", "3", "301", "00", "0.5", "0:00", "rows", "terror", "行")


def spell(random: Random, word: str) -> str:
    accented: str = word.replace("e", "é", 1)
    full_width: str = "".join(chr(ord(c) + 0xFEE0) if c.isascii() else c for c in word)
    others: tuple[str, ...] = (word.upper(), accented, unicodedata.normalize("NFD", accented), full_width)
    return random.choice(others) if random.random() < 0.3 else word


def sentence(random: Random) -> str:
    """A word for a failure between the tokens that can take it back."""
    kinds: tuple[Any, ...] = (*WORDS.values(), *[OTHER_TOKENS] * 4)
    words: list[str] = [random.choice(random.choice(kinds)) for _ in range(random.randint(1, 4))]
    words.insert(random.randint(0, len(words)), random.choice(WORDS["failure"]))
    return "".join(spell(random, word) + random.choice(GAPS) for word in words)


def outcome_object(random: Random) -> dict[str, Any]:
    kinds: list[Any] = random.choices(OUTCOME_MEMBERS, (3, 2, 1, 1, 1, 3), k=random.choice((1, 1, 2)))
    return {random.choice(names): random.choice(values) for names, values in kinds}


def value(random: Random, depth: int) -> Any:
    kind: float = random.random() if depth else 1
    if kind < 0.2:
        return [value(random, depth - 1) for _ in range(random.randint(0, 2))]
    return data_object(random, depth - 1) if kind < 0.4 else random.choice(SCALARS)


def data_object(random: Random, depth: int = 2) -> dict[str, Any]:
    return {name: value(random, depth) for name in random.sample(NAMES, random.randint(1, 2))}


def note(random: Random) -> Any:
    kind: float = random.random()
    if kind < 0.3:
        return data_object(random)
    if kind < 0.55:
        return outcome_object(random)
    if kind < 0.75:
        return sentence(random)
    if kind < 0.92:
        return random.choice(SENTENCES if kind < 0.87 else PASTED)
    # Queries find these, and the outcome ignores them.
    return random.choice(([outcome_object(random), "failed"], {"step": outcome_object(random)}, 401, None))


def draw(random: Random) -> list[Any]:
    return [note(random) for _ in range(random.choice((1, 1, 2, 3)))]
