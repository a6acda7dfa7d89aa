import Bytes
import Records

/// The runs that stopped last, so that a start which arrives after its stop is not watched.
///
/// A run is a unique_id with a start_time: an id that is used again is a new run.
struct RecentStops: Equatable, Sendable {
    private struct Run: Equatable, Sendable {
        /// The first bytes of the unique_id's `ClosedMark`.
        let id: UInt64
        let startedAt: Timestamp
    }

    /// Oldest first; fewer than twice `AlertLimits.stops`.
    private var runs: [Run] = []

    init() {}

    mutating func insert(id: UInt64, startedAt: Timestamp) {
        runs.append(Run(id: id, startedAt: startedAt))
        if runs.count >= 2 * AlertLimits.stops { runs.removeFirst(AlertLimits.stops) }
    }

    func contains(id: UInt64, startedAt: Timestamp) -> Bool {
        runs.contains(Run(id: id, startedAt: startedAt))
    }

    mutating func remove(id: UInt64) { runs.removeAll { $0.id == id } }

    init(_ cursor: inout ByteCursor, _ bytes: Span<UInt8>) throws(ByteDefect) {
        for _ in 0..<(try cursor.integer(bytes, as: UInt32.self)) {
            let id: UInt64 = try cursor.integer(bytes)
            runs.append(Run(id: id, startedAt: try cursor.time(bytes)))
        }
    }

    func append(to bytes: inout [UInt8]) {
        bytes.append(littleEndian: UInt32(runs.count))
        for run in runs {
            bytes.append(littleEndian: run.id)
            bytes.append(littleEndian: run.startedAt.microseconds)
        }
    }
}
