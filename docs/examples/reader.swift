// Keeps the table `events` of ./events.db equal to Daybook's events. You can kill it at any time.
// docs/guides/replay.md says how to import SQLite3 on Linux.

import DaybookClient
import SQLite3

let db = try Database("events.db")
for sql in [
    "PRAGMA busy_timeout = 5000", "PRAGMA journal_mode = WAL", "PRAGMA synchronous = NORMAL",
    "CREATE TABLE IF NOT EXISTS events (sequence INTEGER PRIMARY KEY, unique_id TEXT UNIQUE, json TEXT)",
    "CREATE TABLE IF NOT EXISTS set_aside (json TEXT UNIQUE)",
    "CREATE TABLE IF NOT EXISTS position AS SELECT '' AS cursor",
] { try db.execute(sql) }
let cursor = try db.execute("SELECT cursor FROM position")

for try await row in try Client().replay(after: cursor, follow: true) {
    try db.execute("BEGIN IMMEDIATE")  // One transaction stores the change and its cursor.
    switch row {
    case .event(let event) where event.current:
        try db.execute("REPLACE INTO events VALUES (?, ?, ?)", event.sequence, event.id, event.json)
    case .event: break
    case .removal(let removal):
        let sql = "DELETE FROM events WHERE sequence BETWEEN ? AND ?"
        for range in removal.ranges { try db.execute(sql, range.lowerBound, range.upperBound) }
    case .restart:  // The table may be the only copy of what a restore lost.
        try db.execute("INSERT OR IGNORE INTO set_aside SELECT json FROM events")
        try db.execute("DELETE FROM events")
    }
    try db.execute("UPDATE position SET cursor = ?", row.cursor)
    try db.execute("COMMIT")
}

/// A minimal wrapper of SQLite's C interface. Use your own database library in its place.
struct Database {
    struct Failure: Error { let message: String }

    private var connection: OpaquePointer?
    private var failure: Failure { Failure(message: String(cString: sqlite3_errmsg(connection))) }

    init(_ path: String) throws {
        guard sqlite3_open(path, &connection) == SQLITE_OK else { throw failure }
    }

    /// Runs a statement, and returns the first value of its result. Values are bound as text.
    @discardableResult
    func execute(_ sql: String, _ values: any CustomStringConvertible...) throws -> String? {
        var statement: OpaquePointer?
        defer { sqlite3_finalize(statement) }
        var status = sqlite3_prepare_v2(connection, sql, -1, &statement, nil)
        // This is SQLITE_TRANSIENT, which makes SQLite copy the text.
        let transient = unsafeBitCast(-1, to: sqlite3_destructor_type.self)
        for (number, value) in zip(Int32(1)..., values) where status == SQLITE_OK {
            status = sqlite3_bind_text(statement, number, value.description, -1, transient)
        }
        if status == SQLITE_OK { status = sqlite3_step(statement) }
        guard status == SQLITE_ROW || status == SQLITE_DONE else { throw failure }
        return sqlite3_column_text(statement, 0).map { String(cString: $0) }
    }
}
