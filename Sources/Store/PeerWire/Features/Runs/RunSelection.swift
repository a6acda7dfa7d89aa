import Bytes
package import Records

/// Which runs a `RunTable` lists: the options of a slice in the form `runs`. A *series* is the runs of one
/// script on one host.
package struct RunSelection: Equatable, Sendable {
    /// The runs of one series that started in a period.
    package struct Period: Equatable, Sendable {
        package let series: RevisionKey
        package let starts: Range<Timestamp>

        package init(series: RevisionKey, starts: Range<Timestamp>) {
            self.series = series
            self.starts = starts
        }
    }

    /// More periods make the request malformed.
    package static let periodLimit: Int = 50_000

    /// The hash seed for the keys of series. Writers do not know it, so they cannot choose names
    /// with the same key.
    package var seed: UInt64 = 0
    /// Without `periods`: the earliest start that is listed, for every series.
    package var since: Timestamp = .absent
    /// If there are any, other series are left out. Of two for one series the last counts.
    package var periods: [Period] = []

    package init() {}

    init(_ cursor: inout ByteCursor, _ bytes: Span<UInt8>) throws(ByteDefect) {
        seed = try cursor.integer(bytes)
        since = Timestamp(microseconds: try cursor.integer(bytes))
        let count: UInt32 = try cursor.integer(bytes)
        guard count <= Self.periodLimit else { throw ByteDefect(offset: cursor.offset - 4) }
        periods.reserveCapacity(Int(count))
        for _ in 0..<count {
            let high: UInt64 = try cursor.integer(bytes)
            let series = RevisionKey(high: high, low: try cursor.integer(bytes))
            let start = Timestamp(microseconds: try cursor.integer(bytes))
            let end = Timestamp(microseconds: try cursor.integer(bytes))
            guard start <= end else { throw ByteDefect(offset: cursor.offset - 8) }
            periods.append(Period(series: series, starts: start..<end))
        }
    }

    func append(to bytes: inout [UInt8]) {
        bytes.append(littleEndian: seed)
        bytes.append(littleEndian: since.microseconds)
        bytes.append(littleEndian: UInt32(periods.count))
        // Posts wait for this loop, so the bytes are appended at once and then overwritten.
        var offset: Int = bytes.count
        bytes.append(contentsOf: repeatElement(0, count: periods.count * 32))
        for period in periods {
            bytes.put(littleEndian: period.series.high, at: offset)
            bytes.put(littleEndian: period.series.low, at: offset + 8)
            bytes.put(littleEndian: period.starts.lowerBound.microseconds, at: offset + 16)
            bytes.put(littleEndian: period.starts.upperBound.microseconds, at: offset + 24)
            offset += 32
        }
    }
}
