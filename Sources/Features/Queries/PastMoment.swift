package import Records
package import Times

/// The value of `as_of`: the last point of the log that a read sees.
package enum PastMoment: Equatable, Sendable {
    case sequence(Sequence)
    /// An instant, or all of a day or month. The read sees everything recorded through its end.
    case time(ClosedRange<Timestamp>)

    /// Digits alone are a sequence, never a year. Relative times count back from `now`.
    package init(_ text: String, now: Timestamp, times: TimeReading) throws(QueryError) {
        if !text.isEmpty, text.utf8.allSatisfy({ (0x30...0x39).contains($0) }) {
            // No log reaches a number that overflows.
            self = .sequence(UInt64(text).map(Sequence.init) ?? .greatest)
            return
        }
        let time = (try? DurationText.parse(text)) == nil ? text : "-" + text
        let month = CalendarPeriod(text)
        var parser = RangeParser(now: now, times: times)
        let first = try parser.instants(.greaterOrEqual, Self.value(month?.firstDay ?? time))
        let last = try parser.instants(.lessOrEqual, Self.value(month?.lastDay ?? time))
        guard let start = first?.lowerBound, let end = last?.upperBound, start <= end else {
            throw QueryError(at: 0, "this time is out of range")
        }
        self = .time(Timestamp(microseconds: start)...Timestamp(microseconds: end))
    }

    private static func value(_ text: String) throws(QueryError) -> QueryScanner.Value {
        var scanner = try QueryScanner(EventQuery.quote(text))
        return try scanner.timeValue()
    }
}
