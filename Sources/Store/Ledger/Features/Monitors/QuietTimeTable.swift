import Bytes
package import Records

package struct QuietTimeRow: Equatable, Identifiable, Sendable {
    /// From 1, never given twice.
    package let id: UInt64
    package let monitor: UInt64
    package fileprivate(set) var createdAt: Timestamp
    package let time: QuietTime

    /// A quiet time excuses nothing from before it was added.
    package var period: UnjudgedPeriod {
        var period = UnjudgedPeriod(
            .quiet, from: max(createdAt, time.from ?? .absent),
            until: time.until ?? Timestamp(microseconds: .max))
        period.host = NameHash.of(time.hostName) ?? 0
        period.script = NameHash.of(time.scriptName) ?? 0
        period.repetition = time.repetition
        return period
    }
}

/// The quiet times of all monitors. One that is over stays until a report says so.
package struct QuietTimeTable: Equatable, Sendable {
    /// In ascending order of ids.
    package private(set) var rows: [QuietTimeRow] = []
    /// Quiet times that were ever added.
    private var count: UInt64 = 0

    /// The id that it has, or would get: a monitor has the same quiet time only once.
    func id(of time: QuietTime, monitor: UInt64) -> UInt64 {
        rows.first { $0.monitor == monitor && $0.time == time }?.id ?? count + 1
    }

    mutating func add(_ time: QuietTime, monitor: UInt64, at now: Timestamp) {
        guard id(of: time, monitor: monitor) > count else { return }
        count += 1
        rows.append(QuietTimeRow(id: count, monitor: monitor, createdAt: now, time: time))
    }

    mutating func mapTimes(_ transform: (Timestamp) -> Timestamp) {
        for offset in rows.indices { rows[offset].createdAt = transform(rows[offset].createdAt) }
    }

    @discardableResult
    mutating func remove(where isGone: (QuietTimeRow) -> Bool) -> [QuietTimeRow] {
        let gone = rows.filter(isGone)
        if !gone.isEmpty { rows.removeAll(where: isGone) }
        return gone
    }

    /// The section exists only after the first quiet time.
    func appendSection(to bytes: inout [UInt8]) {
        guard count > 0 else { return }
        bytes.append(StateSection.quietTimes.rawValue)
        bytes.append(littleEndian: count)
        bytes.append(littleEndian: UInt32(rows.count))
        for row in rows {
            bytes.append(littleEndian: row.id)
            bytes.append(littleEndian: row.monitor)
            bytes.append(littleEndian: row.createdAt.microseconds)
            row.time.append(to: &bytes)
        }
    }

    mutating func readSection(_ cursor: inout ByteCursor, _ bytes: Span<UInt8>) throws(ByteDefect) {
        guard cursor.remaining > 0, bytes[cursor.offset] == StateSection.quietTimes.rawValue else {
            return
        }
        _ = try cursor.take(1)
        count = try cursor.counter(bytes)
        for _ in 0..<(try cursor.integer(bytes, as: UInt32.self)) {
            let row = QuietTimeRow(
                id: try cursor.integer(bytes), monitor: try cursor.integer(bytes),
                createdAt: try cursor.time(bytes), time: try QuietTime(&cursor, bytes))
            guard row.id <= count, row.id > rows.last?.id ?? 0 else {
                throw ByteDefect(offset: cursor.offset)
            }
            rows.append(row)
        }
    }
}
