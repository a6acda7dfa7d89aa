/// What an import may correct of a stored revision that has the same content. The gateway marks it in
/// the flags of a submitted record, and the leader clears it there: it is never stored.
package struct TimeCorrection: OptionSet, Sendable {
    package static let dateOrder: Self = .init(rawValue: 16)
    package static let timeZone: Self = .init(rawValue: 32)

    /// Zones differ by less than this, and orders of dates by more.
    private static let zoneMicroseconds: Int64 = 2 * CivilTime.microsecondsPerDay

    package let rawValue: UInt8

    package init(rawValue: UInt8) { self.rawValue = rawValue }

    package init(of record: RecordView, in bytes: Span<UInt8>) {
        let flags = bytes[record.range.lowerBound + RecordLayout.flagsOffset]
        self = Self(rawValue: flags).intersection([.dateOrder, .timeZone])
    }

    /// Marks the record at `offset`.
    package func mark(at offset: Int, in bytes: inout [UInt8]) {
        bytes[offset + RecordLayout.flagsOffset] |= rawValue
    }

    /// Whether the moments differ, and by something that the import has stated.
    package func replaces(_ stored: RecordView, by posted: RecordView) -> Bool {
        let distance = max(
            stored.startedAt.microseconds(until: posted.startedAt).magnitude,
            stored.stoppedAt.microseconds(until: posted.stoppedAt).magnitude)
        return distance > 0 && contains(distance > Self.zoneMicroseconds ? .dateOrder : .timeZone)
    }
}
