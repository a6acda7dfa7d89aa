import Bytes
import Records
import Times

/// Compares a record's stored UTC times, which no signature covers, with the sender's signed text.
struct StoredTimeCheck {
    enum Result: Comparable {
        /// The text determines the time, and the stored one is equal.
        case exact
        /// The text needs its application's zone or date order, and some setting gives this time.
        case possible
        /// No setting gives this time.
        case implausible
        /// The text determines another time.
        case wrong
    }

    /// No zone has ever been 16 hours from UTC, and every offset is a whole number of seconds.
    private static let offsetLimitMicroseconds: UInt64 = 16 * 3_600 * 1_000_000

    private let readings: [TimeReading] = TimeConventions.DateOrder.allCases.map { order in
        var conventions = TimeConventions()
        conventions.dateOrder = order
        return TimeReading(conventions)
    }

    func check(_ record: RecordView, in bytes: Span<UInt8>) -> Result {
        let start: Range<Int>? = record.resource == .administration ? nil : record.startTime
        return max(
            check(record.startedAt, start, bytes), check(record.stoppedAt, record.stopTime, bytes))
    }

    private func check(_ stored: Timestamp, _ text: Range<Int>?, _ bytes: Span<UInt8>) -> Result {
        guard let text, !text.isEmpty else { return stored == .absent ? .exact : .wrong }
        guard let written = try? readings[0].written(bytes, text) else { return .possible }
        if !written.dependsOnConventions, let exact = ExactTime.timestamp(bytes.copy(text)) {
            return exact == stored ? .exact : .wrong
        }
        let limit: UInt64 = written.namesZone ? 0 : Self.offsetLimitMicroseconds
        for reading in readings {
            guard let time = try? reading.moment(reading.written(bytes, text)) else { continue }
            let (offset, overflow) = stored.microseconds.subtractingReportingOverflow(
                time.microseconds)
            if !overflow, offset.magnitude <= limit, offset % 1_000_000 == 0 { return .possible }
        }
        return .implausible
    }
}
