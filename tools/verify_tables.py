"""Part of verify_export.py: the CSV tables of an export, made again from its verified lines."""

import hashlib
import json
import re

from verify_leaf import ADMINISTRATION, AUDIT_EVENT, JSON_FIELDS, Members

COLUMNS = {
    AUDIT_EVENT: (
        *("sequence", "revision", "recorded_at_utc", "application", "script_name", "host_name", "file_name"),
        *("start_time", "start_time_utc", "stop_time", "stop_time_utc", "duration_seconds", "unique_id"),
        *("updated_in", "written_by", "written_by_name", "notes", "notes_cut", "removed", "leaf_hash"),
    ),
    ADMINISTRATION: (
        *("sequence", "recorded_at_utc", "action", "subject", "details", "details_cut", "application"),
        *("written_by", "written_by_name", "leaf_hash"),
    ),
}
NUMBERS = ("sequence", "revision", "duration_seconds")
# UTF-16 code units of a cell; a longer text is cut.
CELL_UNITS = 32_000
# What a spreadsheet might take for the beginning of a formula, also in full width.
FORMULA = re.compile(r"[-=+@\x00-\x1f\uff0b\uff0d\uff1d\uff20]")
CONTROLS = dict.fromkeys(range(0x20), " ") | {0x09: "\t", 0x0A: "\n", 0x0D: "\n"}
JSON_STRING = re.compile(r'"[^"\\]*(?:\\.[^"\\]*)*"')
ESCAPES = {code: f"\\u{code:04x}" for code in range(0x20)}
ESCAPES |= {0x09: "\\t", 0x0A: "\\n", 0x0D: "\\r", 0x22: '\\"', 0x5C: "\\\\"}


class Table:
    """The table of one part. Only its hash is kept."""

    def __init__(self, resource: int) -> None:
        self.columns = COLUMNS[resource]
        self.hash = hashlib.sha256(f"\ufeff{','.join(self.columns)}\r\n".encode())
        self.rows = self.changed_cells = self.cut_cells = 0
        self.first = self.last = ""

    def append(self, row: Members) -> None:
        cells, is_cut = [], False
        for column in self.columns:
            value = row.get("recorded_at" if column == "recorded_at_utc" else column)
            if value is None:
                cell = "1" if is_cut and column.endswith("_cut") else ""
            elif column in NUMBERS:
                cell = value
            elif column.endswith("_utc"):
                cell = value[1:24].replace("T", " ")
            else:
                cell, is_cut = self._cell(_readable(value))
                is_cut &= column in JSON_FIELDS
            cells.append(cell)
        self.hash.update(f"{','.join(cells)}\r\n".encode())
        self.rows += 1
        self.first, self.last = self.first or row["sequence"], row["sequence"]

    def _cell(self, text: str) -> tuple[str, bool]:
        """The cell, and whether its text was cut."""
        kept = text
        if len(text) > CELL_UNITS // 2:
            kept = text.encode("utf-16-le")[: 2 * CELL_UNITS].decode("utf-16-le", "ignore")
        shown = kept if kept.isprintable() else kept.replace("\r\n", "\n").translate(CONTROLS)
        if FORMULA.match(text):
            shown = f"'{shown}"
        self.changed_cells += shown != text
        self.cut_cells += kept != text
        return '"' + shown.replace('"', '""') + '"', kept != text

    def digest(self) -> bytes:
        """SHA-256 of the whole table, with its last line."""
        summary = f"End of the export: {self.rows} {'row' if self.rows == 1 else 'rows'}"
        if self.rows:
            summary += f", sequences {self.first} to {self.last}"
        if self.changed_cells:
            summary += (
                f"; texts changed for spreadsheets: {self.changed_cells}, of these cut: {self.cut_cells}"
            )
        whole = self.hash.copy()
        whole.update(f'"{summary}"{"," * (len(self.columns) - 1)}\r\n'.encode())
        return whole.digest()


def _readable(value: str) -> str:
    """A string without its quotes; other JSON with its letters unescaped."""
    if value.startswith('"'):
        return str(json.loads(value)) if "\\" in value else value[1:-1]
    if "\\" not in value:
        return value
    return JSON_STRING.sub(lambda string: f'"{json.loads(string[0]).translate(ESCAPES)}"', value)
