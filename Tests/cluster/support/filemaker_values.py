"""FileMaker's values, and how a file of some region converts and compares them."""

import operator
import re
from collections.abc import Callable
from dataclasses import dataclass
from datetime import date
from decimal import Decimal
from typing import Any

Value = str | int | Decimal | date

COMPARISONS: dict[str, Callable[[Any, Any], bool]] = {
    "=": operator.eq,
    "<>": operator.ne,
    "≠": operator.ne,
    "<": operator.lt,
    ">": operator.gt,
    "<=": operator.le,
    "≤": operator.le,
    ">=": operator.ge,
    "≥": operator.ge,
}


@dataclass(frozen=True)
class Region:
    """How a file writes numbers and dates, since the day it was made."""

    name: str
    decimal: str
    date: Callable[[date], str]

    def text(self, value: Value) -> str:
        if isinstance(value, date):
            return self.date(value)
        return str(value).replace(".", self.decimal) if isinstance(value, Decimal) else str(value)

    def number(self, value: Value) -> int | Decimal:
        """Of a text all digits count, wherever they stand: "error 3 in line 1" is 31."""
        if isinstance(value, date):
            return value.toordinal()
        if not isinstance(value, str):
            return value
        if value == "?":
            raise ArithmeticError('"?" is not a number: it is true, and spoils every sum')
        whole, _, fraction = (re.sub(r"[^0-9]", "", part) for part in value.partition(self.decimal))
        sign = -1 if re.match(r"[^0-9]*-", value) else 1
        return sign * (Decimal(f"{whole}.{fraction}") if fraction else int(whole or 0))

    def is_true(self, value: Value) -> bool:
        return value == "?" or self.number(value) != 0

    def compare(self, one: Value, relation: str, other: Value) -> int:
        """If either side is a text, both are compared as texts, without case. So "" = 0 is false."""
        if isinstance(one, str) or isinstance(other, str):
            return int(COMPARISONS[relation](self.text(one).casefold(), self.text(other).casefold()))
        return int(COMPARISONS[relation](self.number(one), self.number(other)))
