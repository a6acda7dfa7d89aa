"""Prints what four programs read from the Parquet files in its arguments, as JSON: rows, or null for an error.

It runs in the environment that tools/setup makes for them. Times are microseconds since 1970.
"""

import json
import sys

import chdb
import duckdb
import polars
import pyarrow.parquet

TIMES = ("recorded_at", "start_time_utc", "stop_time_utc")


def with_pyarrow(path):
    table = pyarrow.parquet.ParquetFile(path).read()
    table.validate(full=True)
    times = pyarrow.timestamp("us", "UTC")
    assert all(field.type == times for field in table.schema if field.name in TIMES)
    return table.cast(
        pyarrow.schema(
            field.with_type(pyarrow.int64()) if field.type == times else field for field in table.schema
        )
    ).to_pylist()


def with_duckdb(path):
    table = duckdb.read_parquet(path)
    columns = [f"epoch_us({name})" if name in TIMES else f'"{name}"' for name in table.columns]
    return [
        dict(zip(table.columns, row, strict=True)) for row in table.project(", ".join(columns)).fetchall()
    ]


def with_polars(path):
    return polars.read_parquet(path).with_columns(polars.col(polars.Datetime).dt.epoch("us")).to_dicts()


def with_chdb(path):
    times = "COLUMNS('^(recorded_at|.*_utc)$')"
    query = f"SELECT * EXCEPT ('^(recorded_at|.*_utc)$'), {times} APPLY toUnixTimestamp64Micro FROM file('{path}', Parquet)"
    text = chdb.query(
        f"{query} SETTINGS max_threads = 1, input_format_parquet_preserve_order = 1", "JSONEachRow"
    ).bytes()
    rows = map(json.loads, text.split(b"\n")[:-1])
    return [
        {name.removeprefix("toUnixTimestamp64Micro(").rstrip(")"): row[name] for name in row} for row in rows
    ]


def attempt(reader, path):
    try:
        return reader(path)
    except Exception as error:  # noqa: BLE001 - each reader has errors of its own
        print(f"{reader.__name__} {path}: {error}", file=sys.stderr)
        return None


if __name__ == "__main__":
    readers = (with_pyarrow, with_duckdb, with_polars, with_chdb)
    print(
        json.dumps([{reader.__name__: attempt(reader, path) for reader in readers} for path in sys.argv[1:]])
    )
