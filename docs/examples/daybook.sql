CREATE DATABASE daybook;

-- One row for each revision. Rows that were loaded twice are merged by their sequence.
CREATE TABLE daybook.revisions (
    sequence UInt64,
    revision UInt32,
    current Bool DEFAULT true,
    recorded_at DateTime64(6, 'UTC'),
    unique_id String,
    application LowCardinality(String),
    script_name LowCardinality(String),
    host_name LowCardinality(String),
    file_name LowCardinality(String),
    updated_in LowCardinality(String),
    start_time_utc Nullable(DateTime64(6, 'UTC')),
    stop_time_utc Nullable(DateTime64(6, 'UTC')),
    duration_seconds Nullable(Float64),
    outcome LowCardinality(String),
    notes String,
    written_by LowCardinality(String),
    INDEX recorded recorded_at TYPE minmax
) ENGINE = ReplacingMergeTree PARTITION BY intDiv(sequence, 10000000) ORDER BY sequence
SETTINGS fsync_after_insert = 1, fsync_part_directory = 1, min_rows_to_fsync_after_merge = 1,
    old_parts_lifetime = 0, cleanup_delay_period = 1, max_cleanup_delay_period = 2,
    cleanup_delay_period_random_add = 0;

-- The current revision of each event, as a search in Daybook shows it.
CREATE VIEW daybook.events AS SELECT * FROM daybook.revisions FINAL
WHERE sequence IN (SELECT max(sequence) FROM daybook.revisions WHERE current GROUP BY unique_id);
CREATE VIEW daybook.recent AS SELECT * FROM daybook.revisions FINAL
WHERE sequence IN (SELECT max(sequence) FROM daybook.revisions
                   WHERE current AND recorded_at >= {since:DateTime64(6, 'UTC')} GROUP BY unique_id);

-- Exports also have rows for erased events, and totals. These are dropped on the way in.
CREATE TABLE daybook.incoming AS daybook.revisions ENGINE = Null;
CREATE MATERIALIZED VIEW daybook.keep_events TO daybook.revisions AS
SELECT * FROM daybook.incoming WHERE unique_id != '';

-- The name of Daybook's log, and the sequence before which everything is loaded.
CREATE TABLE daybook.position (log String, next UInt64) ENGINE = ReplacingMergeTree(next) ORDER BY log;

-- The ranges of sequences that Daybook has removed, and the loaded revisions within them.
CREATE TABLE daybook.removed (
    sequence UInt64, first_sequence UInt64 DEFAULT sequence,
    erased Bool, compacted Bool, expired Bool, export String
) ENGINE = MergeTree ORDER BY sequence;
CREATE VIEW daybook.stale AS SELECT loaded.sequence AS sequence
FROM (SELECT materialize(0) AS key, sequence FROM daybook.revisions) AS loaded
ASOF JOIN (SELECT materialize(0) AS key, first_sequence, sequence AS last_sequence
           FROM daybook.removed WHERE erased OR compacted OR expired) AS ranges
ON loaded.key = ranges.key AND loaded.sequence >= ranges.first_sequence
WHERE loaded.sequence <= ranges.last_sequence;
