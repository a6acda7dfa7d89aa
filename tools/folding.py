#!/usr/bin/env python3
"""Writes Sources/Store/Records/Text/FoldingTables.swift from the Unicode tables of this Python.

Texts are compared without regard to case (full case folding) and to how accents are written
(canonical decomposition). Alert rules judge by the tables, so other ones need new rules of the log
(docs/guides/upgrading.md); a test holds their digest.
"""

import argparse
import textwrap
import unicodedata
from collections.abc import Iterable
from pathlib import Path

SWIFT = Path(__file__).resolve().parent.parent / "Sources/Store/Records/Text/FoldingTables.swift"
SURROGATES = range(0xD800, 0xE000)
# Hangul syllables, which are decomposed by arithmetic.
SYLLABLES = range(0xAC00, 0xD7A4)

FORM = '''\
// Written by tools/folding.py, for Unicode {version}. Alert rules judge by it: another table needs new
// rules of the log.
//
// Derived from the Unicode Character Database, © 1991-2021 Unicode, Inc. All rights reserved.
// Terms of use: https://www.unicode.org/copyright.html

/// What characters are without their case and apart from their accents. All numbers are hexadecimal.
enum FoldingTables {{
    /// `41:61 62`: U+0041 is read as U+0061, and the next one as U+0062; `61.300`: as two characters.
    static let letters = """
{letters}
        """

    /// `300+15:e6`: the 15 characters from U+0300 on have the canonical combining class E6.
    static let classes = """
{classes}
        """
}}
'''


def folded(scalar: int) -> list[int]:
    """The character decomposed, each part in the case that all cases are compared in."""
    parts = unicodedata.normalize("NFD", chr(scalar))
    # An iota below is an accent until all accents are in order; the program folds it then.
    return [ord(f) for part in parts for f in (part if part == "\u0345" else part.casefold())]


def letters(scalars: Iterable[int]) -> list[str]:
    words: list[str] = []
    last = None
    for scalar in scalars:
        parts = folded(scalar)
        if parts == [scalar]:
            continue
        word = ".".join(f"{part:x}" for part in parts)
        words.append(word if last == scalar - 1 else f"{scalar:x}:{word}")
        last = scalar
    return words


def classes(scalars: Iterable[int]) -> list[str]:
    runs: list[tuple[int, int, int]] = []
    for scalar in scalars:
        number = unicodedata.combining(chr(scalar))
        if number == 0:
            continue
        if runs and runs[-1][0] + runs[-1][1] == scalar and runs[-1][2] == number:
            runs[-1] = (runs[-1][0], runs[-1][1] + 1, number)
        else:
            runs.append((scalar, 1, number))
    return [f"{first:x}+{count:x}:{number:x}" for first, count, number in runs]


def lines(words: list[str]) -> str:
    indent = " " * 8
    return textwrap.fill(" ".join(words), 100, initial_indent=indent, subsequent_indent=indent)


def main() -> None:
    argparse.ArgumentParser(description=__doc__).parse_args()
    scalars = [s for s in range(0x110000) if s not in SURROGATES and s not in SYLLABLES]
    SWIFT.write_text(
        FORM.format(
            version=unicodedata.unidata_version,
            letters=lines(letters(scalars)),
            classes=lines(classes(scalars)),
        )
    )


if __name__ == "__main__":
    main()
