package import Records
import Times

/// A stop after midnight, in a table that has one date for start and stop.
package enum OvernightStop {
    /// A longer run is more likely a mistake, or the hour that a clock change repeats.
    private static let longestMicroseconds: Int64 = 12 * 3_600 * 1_000_000
    private static let dayMicroseconds: Int = 24 * 3_600 * 1_000_000

    /// The stop on the next day: as `2026-11-25 00:10:00`, or in UTC if it has an offset. nil unless it
    /// is before the start, both or neither have an offset, and the run then takes at most 12 hours.
    package static func moved(
        start: [UInt8], stop: [UInt8], order: TimeConventions.DateOrder
    ) -> String? {
        var conventions = TimeConventions()
        conventions.dateOrder = order
        let reading = TimeReading(conventions)
        guard let first = try? WrittenTime(start.span, 0..<start.count),
            let last = try? WrittenTime(stop.span, 0..<stop.count),
            first.namesZone == last.namesZone,
            let begin: Timestamp = try? reading.moment(first, beside: last),
            let end: Timestamp = try? reading.moment(last, beside: first), end < begin
        else { return nil }
        let moved: Timestamp = end.advanced(byMicroseconds: dayMicroseconds)
        guard begin < moved, moved.microseconds - begin.microseconds <= longestMicroseconds else {
            return nil
        }
        return RunDuration.time(
            stop, plus: dayMicroseconds, order: reading.order(of: last.date, beside: first.date))
    }
}
