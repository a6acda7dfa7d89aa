"""A year of script runs for tools/bench/search: as events for Daybook, and as a table in ClickHouse and DuckDB."""

import json
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import duckdb  # type: ignore[import-not-found]
from chdb.session import Session  # type: ignore[import-not-found]

YEAR_MILLISECONDS: int = 365 * 86_400_000
NAMES: str = "unique_id, script_name, host_name, file_name"
TIME_FORMAT: str = "'%Y-%m-%dT%H:%M:%S.%gZ'"


@dataclass(frozen=True)
class Year:
    """Equal values give equal events."""

    runs: int
    seed: int
    # So many script names, used in turn. With 0 there are 300, some common and some rare.
    scripts: int

    @property
    def name(self) -> str:
        return f"runs-{self.runs}-seed-{self.seed}-scripts-{self.scripts}"


def literal(path: Path) -> str:
    return "'" + str(path).replace("'", "''") + "'"


class Peers:
    """Both run in this process, on the table `runs`: the newest revisions, without an index."""

    def __init__(self, folder: Path, year: Year) -> None:
        self.year: Year = year
        self.events: Path = folder / "events.ndjson"
        self.files: dict[str, Path] = {"ClickHouse": folder / "clickhouse", "DuckDB": folder / "duck.db"}
        self.duckdb: Any = duckdb.connect(str(self.files["DuckDB"]))
        self.duckdb.execute("set enable_progress_bar = false")
        self.clickhouse: Any = Session(str(self.files["ClickHouse"]))
        self.clickhouse.query("create database if not exists year")
        self.clickhouse.query("use year")
        self.clickhouse.query("set use_query_condition_cache = 0")
        if not (folder / "generated").exists():
            self._generate()
            self._write_events()
            self._load_clickhouse(folder / "runs.parquet")
            (folder / "generated").touch()

    def close(self) -> None:
        self.clickhouse.close()
        self.duckdb.close()

    def ask_clickhouse(self, sql: str) -> list[int]:
        """The first column."""
        return [int(row.split(",")[0]) for row in str(self.clickhouse.query(sql, "CSV")).splitlines()]

    def ask_duckdb(self, sql: str) -> list[int]:
        """The first column."""
        return [row[0] for row in self.duckdb.execute(sql).fetchall()]

    def order_number(self) -> str:
        """One from a third into the year."""
        sql: str = f"select notes from runs where notes is not null limit 1 offset {self.year.runs // 3}"
        return str(json.loads(self.duckdb.execute(sql).fetchone()[0])[0]["order"])

    def unique_ids(self, condition: str) -> list[str]:
        """`rowid` numbers the runs in the order of their starts."""
        rows: list[Any] = self.duckdb.execute(f"select unique_id from runs where {condition}").fetchall()
        return [row[0] for row in rows]

    def _generate(self) -> None:
        runs, seed, scripts = self.year.runs, self.year.seed, self.year.scripts
        script: str = f"i % {scripts}" if scripts else "draw(i, 2, 1 + draw(i, 3, 300))"
        # The k-th random number below n of run i.
        self.duckdb.execute(
            f"create or replace macro draw(i, k, n) as (md5_number_lower(i || '/' || k || '/{seed}') % n)::bigint"
        )
        self.duckdb.execute(f"""
            create or replace table runs as with starts as (
                select i, timestamp '2025-12-01' + to_milliseconds(i * {YEAR_MILLISECONDS // runs}) t,
                    draw(i, 1, 100) = 0 hangs
                from range({runs}) x(i))
            select upper(md5(i || '/{seed}')::uuid::text) unique_id,
                'Orders | Step ' || ({script}) script_name,
                'fms-' || draw(i, 4, 12) || '.example.net' host_name,
                'Sales' || draw(i, 5, 20) || '.fmp12' file_name,
                t start_time,
                if(hangs, null, t + to_milliseconds(draw(i, 6, 1 + draw(i, 7, 90000)))) stop_time,
                if(hangs, null, '[{{"order":"SO-' || (10000000 + draw(i, 8, 90000000))
                    || '","rows":' || draw(i, 9, 5000) || ',"account":"user' || draw(i, 10, 400) || '"}},"'
                    || if(draw(i, 11, 50) = 0, 'Error 301: record is in use', 'records written to the ledger')
                    || '"]') notes
            from starts order by i""")
        self.duckdb.execute("checkpoint")

    def _write_events(self) -> None:
        """Each run at its start, and again at its stop."""
        self.duckdb.execute(f"""
            copy (
                select {NAMES}, strftime(start_time, {TIME_FORMAT}) start_time,
                    strftime(stop_time, {TIME_FORMAT}) stop_time, notes::json notes
                from (
                    select {NAMES}, start_time, null::timestamp stop_time, null notes,
                        start_time posted, 1 revision from runs
                    union all select *, stop_time, 2 from runs where stop_time is not null)
                order by posted, revision)
            to {literal(self.events)} (format json)""")

    def _load_clickhouse(self, parquet: Path) -> None:
        self.duckdb.execute(f"copy runs to {literal(parquet)}")
        self.clickhouse.query("""
            create or replace table runs (
                unique_id String, script_name LowCardinality(String), host_name LowCardinality(String),
                file_name LowCardinality(String), start_time DateTime64(3, 'UTC'),
                stop_time Nullable(DateTime64(3, 'UTC')), notes String)
            engine MergeTree order by start_time""")
        self.clickhouse.query(f"insert into runs select * from file({literal(parquet)})")
        parquet.unlink()
