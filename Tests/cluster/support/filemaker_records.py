"""A FileMaker file's tables, and the windows through which sessions use them.

The methods of a window are script steps, and return FileMaker's error number. A change is visible to other
windows after its commit; until then the record is locked.
"""

from __future__ import annotations

import contextlib
import sqlite3
from dataclasses import dataclass, field

from support.filemaker_values import Value

BROWSE, FIND = 0, 1
UNAVAILABLE_COMMAND, RECORD_MISSING, FIELD_MISSING, RELATIONSHIP_MISSING, LAYOUT_MISSING = (
    3,
    101,
    102,
    103,
    105,
)
ACCESS_DENIED, FIELD_NOT_MODIFIABLE, RECORD_IN_USE, VALIDATION_FAILED = 200, 201, 301, 509


@dataclass(eq=False)
class Record:
    values: dict[str, Value]
    locked_by: Window | None = None


@dataclass(eq=False)
class Table:
    """A table, with a layout of the same name."""

    name: str
    fields: list[str]
    records: list[Record] = field(default_factory=list)
    fails_validation: bool = False

    def count(self, query: str, arguments: list[Value]) -> str:
        """ExecuteSQL: a text, and "?" for any error. Empty fields are NULL."""
        with contextlib.closing(sqlite3.connect(":memory:")) as database:
            database.execute("PRAGMA case_sensitive_like = ON")
            database.execute(f"CREATE TABLE {self.name} ({', '.join(self.fields)})")
            rows = [[record.values.get(name) or None for name in self.fields] for record in self.records]
            insert = f"INSERT INTO {self.name} VALUES ({', '.join('?' * len(self.fields))})"
            database.executemany(insert, rows)
            try:
                return str(database.execute(query, arguments).fetchone()[0])
            except sqlite3.Error:
                return "?"


class Window:
    """`denied` has what the account may not do with the table: view, create, edit, modify, delete."""

    def __init__(self, name: str, table: Table, mode: int, denied: set[str]) -> None:
        self.name, self.table, self.mode, self.denied = name, table, mode, denied
        self.found = list(table.records)
        # A window opens on any record; the last one shows whether a script goes to the first.
        self.index = max(len(self.found) - 1, 0)
        self.changes: dict[str, Value] | None = None
        self.requests = 1
        self.style = "Document"

    def current(self) -> Record | None:
        """Drops what other windows have deleted. The next record takes the place of a deleted one."""
        existing = set(self.table.records)
        kept = [record in existing or record.locked_by is self for record in self.found]
        self.found = [record for record, is_kept in zip(self.found, kept, strict=True) if is_kept]
        self.index = max(min(sum(kept[: self.index]), len(self.found) - 1), 0)
        return self.found[self.index] if self.found and self.mode == BROWSE else None

    def found_count(self) -> int:
        self.current()
        return len(self.found)

    def record_number(self) -> int:
        return self.index + 1 if self.current() else 0

    def read(self, table: str, name: str) -> Value:
        record = self.current()
        if not record or table != self.table.name or "view" in self.denied:
            return ""
        return {**record.values, **(self.changes or {})}.get(name, "")

    def state(self) -> tuple[object, ...]:
        """All that a user would notice a change of."""
        changes = None if self.changes is None else dict(self.changes)
        return (self, self.table.name, self.mode, self.requests, list(self.found), self.index, changes)

    # Steps

    def show(self, table: Table, denied: set[str]) -> int:
        """Go to Layout."""
        error = self.commit()
        if not error and table is not self.table:
            self.table, self.denied, self.found, self.index = table, denied, list(table.records), 0
        return error

    def browse(self) -> int:
        self.mode = BROWSE
        return self.commit()

    def show_all(self) -> int:
        if error := self.browse():
            return error
        current = self.current()
        self.found = list(self.table.records)
        self.index = self.found.index(current) if current else 0
        return 0

    def go_to(self, number: int) -> int:
        if error := self.commit():
            return error
        if not 1 <= number <= self.found_count():
            return RECORD_MISSING
        self.index = number - 1
        return 0

    def new_record(self) -> int:
        if self.mode == FIND:
            self.requests += 1
            return 0
        if error := self.commit() or ("create" in self.denied and ACCESS_DENIED):
            return error
        self.found.append(Record({}, locked_by=self))
        self.index, self.changes = len(self.found) - 1, {}
        return 0

    def open_record(self) -> int:
        record = self.current()
        if not record:
            return RECORD_MISSING if self.mode == BROWSE else 0
        if record.locked_by:
            return 0 if record.locked_by is self else RECORD_IN_USE
        if self.denied & {"edit", "view"}:
            return ACCESS_DENIED
        record.locked_by, self.changes = self, {}
        return 0

    def set_field(self, table: str, name: str, value: Value) -> int:
        """In Find mode it succeeds, and only sets a criterion."""
        if table != self.table.name:
            return RELATIONSHIP_MISSING
        if name not in self.table.fields:
            return FIELD_MISSING
        error = FIELD_NOT_MODIFIABLE if "modify" in self.denied else self.open_record()
        if not error and self.changes is not None:
            self.changes[name] = value
        return error

    def commit(self) -> int:
        record = self.current()
        if not record or self.changes is None:
            return 0
        if self.table.fails_validation:
            return VALIDATION_FAILED
        record.values.update(self.changes)
        if record not in self.table.records:
            self.table.records.append(record)
        return self.revert()

    def revert(self) -> int:
        record = self.current()
        if record and record.locked_by is self:
            record.locked_by = self.changes = None
        return 0

    def delete(self) -> int:
        record = self.current()
        if not record:
            return 0
        if "delete" in self.denied:
            return ACCESS_DENIED
        if record.locked_by not in (None, self):
            return RECORD_IN_USE
        self.revert()
        if record in self.table.records:
            self.table.records.remove(record)
        return 0
