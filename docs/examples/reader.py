"""Keeps the table `events` of ./events.db equal to Daybook's events. You can kill it at any time."""

import sqlite3

import daybook

db = sqlite3.connect("events.db")
db.executescript("""
    PRAGMA journal_mode = WAL; PRAGMA synchronous = NORMAL;
    CREATE TABLE IF NOT EXISTS events (sequence INTEGER PRIMARY KEY, unique_id TEXT UNIQUE, json TEXT);
    CREATE TABLE IF NOT EXISTS set_aside (json TEXT UNIQUE);
    CREATE TABLE IF NOT EXISTS position AS SELECT '' AS cursor;""")
(cursor,) = db.execute("SELECT cursor FROM position").fetchone()

for row in daybook.Client().replay(after=cursor, follow=True):
    with db:  # One transaction stores the change and its cursor.
        match row:
            case daybook.Event(current=True):
                db.execute("REPLACE INTO events VALUES (?, ?, ?)", (row.sequence, row.unique_id, row.json))
            case daybook.Removal():
                db.executemany("DELETE FROM events WHERE sequence BETWEEN ? AND ?", row.ranges)
            case daybook.Restart():  # The table may be the only copy of what a restore lost.
                db.execute("INSERT OR IGNORE INTO set_aside SELECT json FROM events")
                db.execute("DELETE FROM events")
        db.execute("UPDATE position SET cursor = ?", [row.cursor])
