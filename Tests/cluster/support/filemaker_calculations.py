"""FileMaker calculations: their syntax, operators, `Let` and `Case`.

Only what the guide's scripts use. An unknown function or name is an error, as in FileMaker's editor.
"""

import functools
import operator
import re
from collections.abc import Callable
from typing import Any, Protocol

from support.filemaker_functions import FUNCTIONS, JSON_TYPES
from support.filemaker_guide import STRING
from support.filemaker_values import COMPARISONS, Region, Value

TOKEN = re.compile(rf"\s*({STRING}|\d+|\$?\$?[A-Za-z]\w*(?:::\w+)?|<[>=]|>=|[-+*&=≠<>≤≥();\[\]])", re.DOTALL)
# From the loosest to the tightest. `not` is tighter than all of them.
OPERATORS = [("or",), ("and",), tuple(COMPARISONS), ("&",), ("+", "-"), ("*",)]
ARITHMETIC = {"+": operator.add, "-": operator.sub, "*": operator.mul}


class Scope(Protocol):
    """What a calculation sees of the script that evaluates it."""

    region: Region

    def get(self, name: str) -> Value: ...

    def variable(self, name: str) -> Value: ...

    def field(self, name: str) -> Value: ...

    def sql(self, query: str, arguments: list[Value]) -> str: ...


# The second parameter has the names that `Let` has bound.
Expression = Callable[[Scope, dict[str, Value]], Any]


def evaluate(text: str, scope: Scope) -> Value:
    return compiled(text)(scope, {})


@functools.cache
def compiled(text: str) -> Expression:
    parser = Parser(text)
    expression = parser.binary(0)
    if parser.tokens:
        raise SyntaxError(f"{parser.tokens} is left of {text!r}")
    return expression


class Parser:
    def __init__(self, text: str) -> None:
        self.tokens: list[str] = []
        offset = 0
        while text[offset:].strip():
            found = TOKEN.match(text, offset)
            if not found:
                raise SyntaxError(f"no calculation: {text[offset:]!r}")
            self.tokens.append(found[1])
            offset = found.end()

    def take(self, *expected: str) -> str:
        token = self.tokens.pop(0)
        if expected and token not in expected:
            raise SyntaxError(f"{token} in place of {' or '.join(expected)}")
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
        if token in ("not", "-"):
            operand = self.single()
            if token == "-":
                return lambda scope, names: -scope.region.number(operand(scope, names))
            return lambda scope, names: int(not scope.region.is_true(operand(scope, names)))
        if token.startswith('"'):
            text = re.sub(r"\\(.)", r"\1", token[1:-1])
            return lambda *_: text
        if token.isdigit() or token in JSON_TYPES:
            return lambda *_: JSON_TYPES.get(token) or int(token)
        if self.tokens and self.tokens[0] == "(":
            return self.call(token)
        if token == "WindowNames":
            return lambda scope, _: scope.get(token)
        if token.startswith("$"):
            return lambda scope, _: scope.variable(token)
        return lambda scope, names: scope.field(token) if "::" in token else names[token]

    def call(self, name: str) -> Expression:
        self.take("(")
        if name == "Get":
            what = self.take()
            self.take(")")
            return lambda scope, _: scope.get(what)
        if name == "Let":
            return self.let()
        arguments = self.listed(")")
        if name == "Case":
            return functools.partial(case, arguments)
        values = all_of(arguments)
        if name == "ExecuteSQL":
            return lambda scope, names: execute_sql(scope, *values(scope, names))
        function = FUNCTIONS[name]
        return lambda scope, names: function(scope.region, *values(scope, names))

    def listed(self, end: str) -> list[Expression]:
        """Expressions between semicolons; one in brackets is a list itself."""
        found: list[Expression] = []
        while True:
            if self.tokens[0] == "[":
                self.take()
                found.append(all_of(self.listed("]")))
            else:
                found.append(self.binary(0))
            if self.take(";", end) == end:
                return found

    def let(self) -> Expression:
        self.take("[")
        bound: list[tuple[str, Expression]] = []
        while not bound or self.take(";", "]") == ";":
            name = self.take()
            self.take("=")
            bound.append((name, self.binary(0)))
        self.take(";")
        result = self.binary(0)
        self.take(")")

        def expression(scope: Scope, outer: dict[str, Value]) -> Value:
            names = dict(outer)
            for name, value in bound:
                names[name] = value(scope, names)
            return result(scope, names)

        return expression


def all_of(expressions: list[Expression]) -> Expression:
    return lambda scope, names: [expression(scope, names) for expression in expressions]


def execute_sql(scope: Scope, query: str, _columns: str, _rows: str, *arguments: Value) -> str:
    """The separators do not matter, since every query returns one count."""
    return scope.sql(query, list(arguments))


def case(arguments: list[Expression], scope: Scope, names: dict[str, Value]) -> Value:
    for test, result in zip(arguments[::2], arguments[1::2], strict=False):
        if scope.region.is_true(test(scope, names)):
            return result(scope, names)
    return arguments[-1](scope, names) if len(arguments) % 2 else ""


def combined(symbol: str, left: Expression, right: Expression) -> Expression:
    def expression(scope: Scope, names: dict[str, Value]) -> Value:
        region, one = scope.region, left(scope, names)
        if symbol == "and":
            return int(region.is_true(one) and region.is_true(right(scope, names)))
        if symbol == "or":
            return int(region.is_true(one) or region.is_true(right(scope, names)))
        other = right(scope, names)
        if symbol == "&":
            return region.text(one) + region.text(other)
        if symbol in COMPARISONS:
            return region.compare(one, symbol, other)
        return "" if one == other == "" else ARITHMETIC[symbol](region.number(one), region.number(other))

    return expression
