"""FileMaker calculations, as a file of some region evaluates them.

By Claris' documentation, and only what docs/guides/filemaker.md uses. Anything else is an error, and so is a
text that is read as a date: that depends on the region.
"""

import base64
import json
import re
from collections.abc import Callable
from dataclasses import dataclass
from datetime import date
from decimal import Decimal
from typing import Any

Value = str | int | Decimal | date
Expression = Callable[["Scope"], Any]

TOKEN = re.compile(r'\s*("(?:\\.|[^"\\])*"|\d+|\$?\$?[A-Za-z]\w*(?:::\w+)?|[-+*/&=≠<>≤≥();\[\]])', re.DOTALL)
# From the loosest to the tightest.
OPERATORS = [("or",), ("and",), ("=", "≠", "<", ">", "≤", "≥"), ("&",), ("+", "-"), ("*", "/")]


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
        if isinstance(value, date):
            return value.toordinal()
        if isinstance(value, str):
            digits = re.sub(rf"[^\d{re.escape(self.decimal)}-]", "", value, flags=re.ASCII)
            return Decimal(digits.replace(self.decimal, ".") or 0)
        return value


class Scope:
    """What a calculation sees: variables, fields, and what `Get` tells."""

    def __init__(self, region: Region) -> None:
        self.region = region
        self.variables: dict[str, Value] = {}

    def get(self, name: str) -> Value:
        raise NotImplementedError(name)

    def field(self, name: str) -> Value:
        raise NotImplementedError(name)

    def value(self, name: str) -> Value:
        return self.field(name) if "::" in name else self.variables.get(name, "")


def evaluate(text: str, scope: Scope) -> Value:
    parser = Parser(text)
    expression = parser.binary(0)
    if parser.tokens:
        raise SyntaxError(f"{parser.tokens} is left of {text!r}")
    return expression(scope)


class Parser:
    def __init__(self, text: str) -> None:
        self.tokens: list[str] = []
        place = 0
        while text[place:].strip():
            found = TOKEN.match(text, place)
            if not found:
                raise SyntaxError(f"no calculation: {text[place:]!r}")
            self.tokens.append(found[1])
            place = found.end()

    def take(self, expected: str | None = None) -> str:
        token = self.tokens.pop(0)
        if expected and token != expected:
            raise SyntaxError(f"{token} in place of {expected}")
        return token

    def binary(self, level: int) -> Expression:
        if level == len(OPERATORS):
            return self.single()
        left = self.binary(level + 1)
        while self.tokens and self.tokens[0] in OPERATORS[level]:
            left = combined(self.take(), left, self.binary(level + 1))
        return left

    def single(self) -> Expression:
        token = self.take()
        if token == "(":
            inner = self.binary(0)
            self.take(")")
            return inner
        if token == "not":
            operand = self.single()
            return lambda scope: int(not scope.region.number(operand(scope)))
        if token.startswith('"'):
            text = re.sub(r"\\(.)", r"\1", token[1:-1])
            return lambda _: text
        if token.isdigit():
            return lambda _: int(token)
        if self.tokens and self.tokens[0] == "(":
            return self.call(token)
        if token.startswith("JSON"):
            return lambda _: token
        return lambda scope: scope.value(token)

    def call(self, name: str) -> Expression:
        self.take("(")
        if name == "Get":
            what = self.take()
            self.take(")")
            return lambda scope: scope.get(what)
        if name == "Let":
            return self.let()
        arguments = self.listed(")")
        return lambda scope: FUNCTIONS[name](scope.region, *[argument(scope) for argument in arguments])

    def listed(self, end: str) -> list[Expression]:
        """Expressions between semicolons; one in brackets is a list itself."""
        found: list[Expression] = []
        while True:
            if self.tokens[0] == "[":
                self.take()
                inner = self.listed("]")
                found.append(lambda scope, inner=inner: [part(scope) for part in inner])
            else:
                found.append(self.binary(0))
            if self.take() == end:
                return found

    def let(self) -> Expression:
        self.take("[")
        bound: list[tuple[str, Expression]] = []
        while not bound or self.take() == ";":
            name = self.take()
            self.take("=")
            bound.append((name, self.binary(0)))
        self.take(";")
        result = self.binary(0)
        self.take(")")

        def expression(scope: Scope) -> Value:
            for name, value in bound:
                scope.variables[name] = value(scope)
            return result(scope)

        return expression


def combined(operator: str, left: Expression, right: Expression) -> Expression:
    def expression(scope: Scope) -> Value:
        one, other = left(scope), right(scope)
        if operator == "&":
            return scope.region.text(one) + scope.region.text(other)
        if isinstance(one, str) and isinstance(other, str) and operator in ("=", "≠"):
            return int((one.casefold() == other.casefold()) == (operator == "="))
        return ARITHMETIC[operator](scope.region.number(one), scope.region.number(other))

    return expression


ARITHMETIC: dict[str, Callable[[Any, Any], Any]] = {
    "or": lambda one, other: int(bool(one or other)),
    "and": lambda one, other: int(bool(one and other)),
    "=": lambda one, other: int(one == other),
    "≠": lambda one, other: int(one != other),
    "<": lambda one, other: int(one < other),
    ">": lambda one, other: int(one > other),
    "≤": lambda one, other: int(one <= other),
    "≥": lambda one, other: int(one >= other),
    "+": lambda one, other: one + other,
    "-": lambda one, other: one - other,
    "*": lambda one, other: one * other,
    "/": lambda one, other: Decimal(one) / Decimal(other),
}


def get_as_date(_: Region, value: Value) -> date:
    if isinstance(value, str):
        raise TypeError(f"{value!r} is a date in some files only")
    return date.fromordinal(int(value))


def json_set(region: Region, text: str, *elements: Any) -> str:
    found = json.loads(text or "{}")
    for name, value, kind in elements if isinstance(elements[0], list) else [elements]:
        found[name] = {"JSONString": region.text, "JSONNumber": region.number}[kind](value)
    return json.dumps(found, ensure_ascii=False)


def json_get(_: Region, text: str, path: str) -> Value:
    try:
        found = json.loads(text) if text else {}
        for name in re.findall(r"[^.\[\]]+", path):
            found = found[int(name)] if isinstance(found, list) else found[name]
    except ValueError:
        return "? * Line 1, Column 1\n  Syntax error: value, object or array expected."
    except (KeyError, IndexError, TypeError):
        return ""
    return found if isinstance(found, str | int) else json.dumps(found)


def case(_: Region, *parts: Any) -> Value:
    tests = zip(parts[::2], parts[1::2], strict=False)
    return next((value for test, value in tests if test), parts[-1] if len(parts) % 2 else "")


FUNCTIONS: dict[str, Callable[..., Any]] = {
    "Base64EncodeRFC": lambda region, _, value: base64.b64encode(region.text(value).encode()).decode(),
    "Case": case,
    "Day": lambda _, value: value.day,
    "Div": lambda _, one, other: int(one // other),
    "GetAsDate": get_as_date,
    "GetAsNumber": lambda region, value: region.number(value),
    "IsEmpty": lambda region, value: int(not region.text(value)),
    "JSONGetElement": json_get,
    "JSONSetElement": json_set,
    "Left": lambda region, value, count: region.text(value)[:count],
    "Mod": lambda _, one, other: one % other,
    "Month": lambda _, value: value.month,
    "Right": lambda region, value, count: region.text(value)[-count:],
    "Year": lambda _, value: value.year,
}
